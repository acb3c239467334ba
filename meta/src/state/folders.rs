//! The generation of each storage node's data folder, by which a node notices that its folder was restored
//! from an old copy (protocol.md, "Stale folders").
//!
//! Invariant: a recorded generation never decreases, and the folder had it durably before it was recorded.

use serde::{Deserialize, Serialize};
use sextant_redo::NodeId;

use super::{Applied, MetaState};
use crate::{MetaError, Result};

/// What a storage node reports about its data folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FolderReport {
    /// The generation that the folder has stored.
    pub generation: u64,
    /// The number of copies that went back to an old state and are not repaired yet.
    pub stale_copies: u64,
}

/// What the metadata group remembers about a data folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderRecord {
    /// The highest generation that the node has reported.
    pub generation: u64,
    /// The number of stale copies in the last report.
    pub stale_copies: u64,
    /// Whether an operator has decided that these copies count as they are.
    pub accepted: bool,
}

impl FolderRecord {
    /// Returns the record after `report`. An operator's decision never extends to a later rollback.
    #[must_use]
    pub fn after(self, report: FolderReport) -> FolderRecord {
        FolderRecord {
            generation: self.generation.max(report.generation),
            stale_copies: report.stale_copies,
            accepted: self.accepted && report.stale_copies > 0 && report.generation >= self.generation,
        }
    }
}

impl MetaState {
    /// Returns the record of a node's folder, which is at generation 0 until the node's first report.
    #[must_use]
    pub fn folder(&self, node: NodeId) -> FolderRecord {
        self.folders.get(&node).copied().unwrap_or_default()
    }

    pub(super) fn report_folder(&mut self, node: NodeId, report: FolderReport) -> Result<Applied> {
        self.node(node)?;
        let record = self.folder(node).after(report);
        self.folders.insert(node, record);
        Ok(Applied::Done)
    }

    /// Returns the record of a folder, or fails if it has no stale copies.
    pub(crate) fn stale_folder(&self, node: NodeId) -> Result<FolderRecord> {
        self.node(node)?;
        Some(self.folder(node)).filter(|record| record.stale_copies > 0).ok_or_else(|| {
            MetaError::refused(format!(
                "storage node {node} has reported no stale copies; nothing was changed. `sextant health` \
                 names the nodes that run on an old folder"
            ))
        })
    }

    pub(super) fn accept_rollback(&mut self, node: NodeId) -> Result<Applied> {
        let record = FolderRecord { accepted: true, ..self.stale_folder(node)? };
        self.folders.insert(node, record);
        Ok(Applied::Done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_accepted_rollback_ends_with_its_repair_or_with_another_rollback() {
        let record = FolderRecord { generation: 9, stale_copies: 2, accepted: true };
        let after = |generation, stale_copies| {
            let after = record.after(FolderReport { generation, stale_copies });
            (after.generation, after.accepted)
        };
        assert_eq!([after(10, 1), after(10, 0), after(4, 2)], [(10, true), (10, false), (9, false)]);
    }
}
