//! The interface through which a node's repair tasks reach other storage nodes. Requests and responses are simulated messages,
//! which may be lost.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use sextant_history::list::VolumeDescription;
use sextant_redo::wire::{Reply, Request};
use sextant_redo::{FeatureLevel, MembershipEpoch, NodeId, SegmentId, VolumeId};
use sextant_segment_store::disk::LocalFuture;
use sextant_segment_store::host;
use sextant_segment_store::peers::{Membership, PeerError, Peers};
use tokio::sync::oneshot;

use super::agenda::SimHost;
use super::sabotage;
use crate::mutant::Mutant;

/// The timeout for a peer's response.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A request to another node.
pub(crate) struct Call {
    pub(crate) id: u64,
    pub(crate) to: NodeId,
    pub(crate) request: Request,
}

/// The cluster state that a node last received from the metadata service.
#[derive(Debug, Clone, Default)]
pub(crate) struct MetaSnapshot {
    /// The members of each group.
    pub(crate) groups: BTreeMap<SegmentId, Membership>,
    /// Former members that may still have a copy.
    pub(crate) former: BTreeMap<SegmentId, Vec<NodeId>>,
    /// The description of each volume.
    pub(crate) volumes: Rc<BTreeMap<VolumeId, VolumeDescription>>,
    /// Volumes that were dropped.
    pub(crate) dropped: BTreeSet<VolumeId>,
}

/// The simulated implementation of `Peers` for one node.
pub(crate) struct SimPeers {
    host: Rc<SimHost>,
    mutant: Option<Mutant>,
    told: RefCell<Rc<MetaSnapshot>>,
    /// The copies that the node has deleted, with their membership epochs. The simulator reports them to the
    /// metadata service.
    gone: RefCell<Vec<(SegmentId, MembershipEpoch)>>,
    /// The next call ID. IDs are not reused across restarts, so a response to an earlier incarnation matches no call.
    next: Cell<u64>,
    waiting: RefCell<BTreeMap<u64, oneshot::Sender<Reply>>>,
    asked: RefCell<Vec<Call>>,
}

impl SimPeers {
    pub(crate) fn new(host: Rc<SimHost>, mutant: Option<Mutant>) -> SimPeers {
        SimPeers {
            host,
            mutant,
            told: RefCell::default(),
            gone: RefCell::default(),
            next: Cell::new(0),
            waiting: RefCell::default(),
            asked: RefCell::default(),
        }
    }

    /// Stores an update from the metadata service.
    pub(crate) fn learn(&self, told: Rc<MetaSnapshot>) {
        self.told.replace(told);
    }

    /// Returns the last received description of a volume.
    pub(crate) fn about(&self, volume: VolumeId) -> Option<VolumeDescription> {
        self.told.borrow().volumes.get(&volume).cloned()
    }

    /// Removes and returns the deleted copies that must be reported to the metadata service.
    pub(crate) fn take_gone(&self) -> Vec<(SegmentId, MembershipEpoch)> {
        self.gone.take()
    }

    /// Removes and returns the requests that have not been sent yet.
    pub(crate) fn take(&self) -> Vec<Call> {
        self.asked.take()
    }

    /// Delivers a response to its waiting task. A late response is dropped.
    pub(crate) fn answer(&self, id: u64, mut reply: Reply) {
        let waiting = self.waiting.borrow_mut().remove(&id);
        if let Some(waiting) = waiting {
            if let Some(mutant) = self.mutant {
                sabotage::answer(mutant, &mut reply);
            }
            // Ignore a send error: the task may have timed out.
            let _ = waiting.send(reply);
        }
    }

    /// Clears the state when the process dies. The next incarnation knows nothing until its first metadata update.
    pub(crate) fn kill(&self) {
        self.told.take();
        self.waiting.borrow_mut().clear();
        self.asked.borrow_mut().clear();
        self.gone.borrow_mut().clear();
    }

    fn ask(&self, to: NodeId, request: Request) -> (u64, oneshot::Receiver<Reply>) {
        let id = self.next.get();
        self.next.set(id + 1);
        let (tell, told) = oneshot::channel();
        self.waiting.borrow_mut().insert(id, tell);
        self.asked.borrow_mut().push(Call { id, to, request });
        (id, told)
    }
}

impl Peers for SimPeers {
    fn members(&self, segment: SegmentId) -> Option<Membership> {
        let mut told = self.told.borrow().groups.get(&segment).cloned();
        if let (Some(Mutant::TailFreesEarly), Some(told)) = (self.mutant, &mut told) {
            told.full.truncate(1);
        }
        told
    }

    fn dropped(&self, volumes: Vec<VolumeId>) -> LocalFuture<'_, Vec<VolumeId>> {
        let told = self.told.borrow();
        let unnamed = self.mutant == Some(Mutant::DropUnnamed);
        let is_dropped = |volume: &VolumeId| unnamed || told.dropped.contains(volume);
        let dropped = volumes.into_iter().filter(is_dropped).collect();
        Box::pin(std::future::ready(dropped))
    }

    fn left(&self, node: NodeId) -> Vec<(SegmentId, MembershipEpoch)> {
        let told = self.told.borrow();
        let groups = told.former.iter().filter(|(_, nodes)| nodes.contains(&node));
        groups.filter_map(|(id, _)| Some((*id, told.groups.get(id)?.epoch))).collect()
    }

    fn copy_is_gone(&self, _: NodeId, segment: SegmentId, epoch: MembershipEpoch) -> LocalFuture<'_, ()> {
        self.gone.borrow_mut().push((segment, epoch));
        Box::pin(std::future::ready(()))
    }

    /// Treats every fifth node as one of an older build, so that both ways of copying pages run side by side.
    fn level_of(&self, node: NodeId) -> FeatureLevel {
        if node.0.is_multiple_of(5) { FeatureLevel::DISASTER_RECOVERY } else { FeatureLevel::CURRENT }
    }

    /// Does nothing, because the simulated metadata service updates every node ten times a second.
    fn refresh(&self) {}

    fn call(&self, node: NodeId, request: Request) -> LocalFuture<'_, Result<Reply, PeerError>> {
        Box::pin(async move {
            let (id, told) = self.ask(node, request);
            let came = host::timeout(&*self.host, TIMEOUT, told).await;
            self.waiting.borrow_mut().remove(&id);
            match came {
                Some(Ok(Reply::Error(error))) => Err(PeerError::Refused { node, error }),
                Some(Ok(reply)) => Ok(reply),
                _ => Err(PeerError::TimedOut { node }),
            }
        })
    }
}
