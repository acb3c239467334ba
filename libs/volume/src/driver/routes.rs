//! Tells the [read lanes](crate::reads) what the driver knows, and acts on what they hear from storage. The work
//! depends only on the groups that have changed.

use std::rc::Rc;
use std::sync::Arc;

use sextant_redo::wire::SegmentError;
use tokio::sync::mpsc;

use super::Driver;
use super::state::{Core, Node};
use crate::VolumeError;
use crate::reads::{GroupRoute, NodeRoute};

impl Driver {
    /// Publishes the VDL and the changed groups. This must happen before the engine sees that VDL.
    pub(super) fn publish_routes(&self) {
        let mut core = self.core.borrow_mut();
        let Core { tracker: Some(tracker), groups, nodes, unpublished, undurable, .. } = &mut *core else {
            return;
        };
        let mut routes = self.reads.routes.write();
        (routes.epoch, routes.vdl) = (self.epoch.get(), Some(tracker.vdl()));
        routes.groups.resize_with(groups.len(), GroupRoute::default);
        // An acknowledgement in one group can make the batches of others durable.
        while let Some((_, index)) = undurable.pop_front_if(|(first, _)| *first <= tracker.vcl()) {
            routes.groups[index].durable_last = tracker.durable_last(index);
        }
        for index in unpublished.drain(..) {
            let (group, route) = (&mut groups[index], &mut routes.groups[index]);
            group.is_unpublished = false;
            (route.membership, route.durable_last) = (group.membership.epoch(), tracker.durable_last(index));
            let usable = group.members.iter().filter(|member| member.live && member.kind.is_full());
            route.copies.clear();
            route.copies.extend(usable.map(|member| (nodes[member.node].id, member.scl)));
        }
    }

    /// Publishes the nodes that host a member.
    pub(super) fn publish_nodes(&self) {
        let route = |node: &Node| NodeRoute {
            id: node.id,
            az: node.az,
            addr: node.addr,
            latency_us: Arc::clone(&node.read_latency_us),
        };
        let nodes: Vec<NodeRoute> =
            self.core.borrow().nodes.iter().filter(|node| node.is_used).map(route).collect();
        self.reads.set_nodes(&nodes);
    }

    /// Handles the refusals of reads that name a newer writer or membership.
    pub(super) async fn follow_refusals(self: Rc<Self>, mut refusals: mpsc::UnboundedReceiver<SegmentError>) {
        while let Some(refusal) = refusals.recv().await {
            match refusal {
                SegmentError::Fenced { current } => {
                    return self.lose(VolumeError::Fenced { ours: self.epoch.get(), current });
                }
                _ => self.ask_members.notify_one(),
            }
        }
    }
}
