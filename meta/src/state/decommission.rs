//! Decommissioning of storage nodes: a node is first drained, so that it gets no new segments, and is removed once it has none.
//!
//! Invariants:
//! - A node is removed only when it is not a member of any protection group.
//! - A removed node's data folder can never rejoin, since it would appear as a new node with long-obsolete segments.
//! - A volume can always grow: a draining node still gets a new group if its zone has no other node.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sextant_redo::{Feature, NodeId};

use super::{Applied, MetaState, NodeRecord};
use crate::{MetaError, Result};

/// The maximum number of segments listed in an error message.
const NAMED: usize = 5;

/// The storage nodes that are draining or were removed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DecommissionedNodes {
    /// The nodes that get no new segments.
    pub draining: BTreeSet<NodeId>,
    /// The removed nodes, with the UUIDs of their data folders.
    pub removed: BTreeMap<NodeId, String>,
}

impl DecommissionedNodes {
    /// Whether no node is draining or removed, so that serialization can omit this value.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.draining.is_empty() && self.removed.is_empty()
    }
}

impl MetaState {
    /// Looks up a storage node by id. For a removed node, the error tells that node to stop.
    pub(crate) fn node(&self, node: NodeId) -> Result<&NodeRecord> {
        self.nodes.get(&node).ok_or_else(|| match self.leaving.removed.contains_key(&node) {
            true => was_removed(node),
            false => MetaError::UnknownNode { node },
        })
    }

    /// Rejects the data folder of a removed node.
    pub(super) fn check_not_removed(&self, uuid: &str) -> Result<()> {
        match self.leaving.removed.iter().find(|(_, removed)| *removed == uuid) {
            Some((node, _)) => Err(was_removed(*node)),
            None => Ok(()),
        }
    }

    pub(super) fn drain_node(&mut self, node: NodeId, drains: bool) -> Result<Applied> {
        self.node(node)?;
        match drains {
            true => self.leaving.draining.insert(node),
            false => self.leaving.draining.remove(&node),
        };
        self.members_level = self.members_level.max(Feature::NodesLeave.level());
        Ok(Applied::Done)
    }

    pub(super) fn remove_node(&mut self, node: NodeId) -> Result<Applied> {
        if self.leaving.removed.contains_key(&node) {
            return Ok(Applied::Done);
        }
        let uuid = self.node(node)?.uuid.clone();
        let mut copies = Vec::new();
        for volume in self.volumes.values() {
            let has = volume.pgs.iter().map(|pg| pg.members.iter().any(|member| member.node == node));
            let groups = has.enumerate().filter(|(_, has)| *has);
            copies.extend(groups.map(|(pg, _)| format!("group {pg} of volume \"{}\"", volume.name)));
        }
        if !copies.is_empty() {
            let more = match copies.len().saturating_sub(NAMED) {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            copies.truncate(NAMED);
            return Err(MetaError::refused(format!(
                "storage node {node} holds copies: {}{more}; nothing was changed. Move them to other nodes first: `sextant node drain {node}`",
                copies.join(", ")
            )));
        }
        self.nodes.remove(&node);
        self.encryption.nodes.remove(&node);
        self.leaving.draining.remove(&node);
        self.maintenance.remove(&node);
        self.folders.remove(&node);
        self.spread.forget_node(node, &uuid);
        for group in self.volumes.values_mut().flat_map(|volume| &mut volume.pgs) {
            group.former.remove(&node);
            group.left.remove(&node);
        }
        self.leaving.removed.insert(node, uuid);
        self.members_level = self.members_level.max(Feature::NodesLeave.level());
        Ok(Applied::Done)
    }
}

fn was_removed(node: NodeId) -> MetaError {
    MetaError::refused(format!(
        "storage node {node} was removed from this cluster, which no longer needs its data folder; nothing was changed. Stop its \
         process, or give it an empty folder: then it joins as a new node"
    ))
}
