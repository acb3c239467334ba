//! Maintenance windows of storage nodes, during which their segments are not replaced.
//!
//! Invariant: every window expires. A node that never returns is replaced like any other, only later.

use sextant_redo::{Feature, NodeId};

use super::{Applied, MetaState};
use crate::Result;

impl MetaState {
    /// Starts a node's maintenance window, which lasts until `until_ms` (Unix time in milliseconds, by the leader's clock). `None`
    /// ends it.
    pub(super) fn pause_node(&mut self, node: NodeId, until_ms: Option<u64>) -> Result<Applied> {
        self.node(node)?;
        match until_ms {
            Some(until_ms) => self.maintenance.insert(node, until_ms),
            None => self.maintenance.remove(&node),
        };
        self.members_level = self.members_level.max(Feature::Maintenance.level());
        Ok(Applied::Done)
    }
}
