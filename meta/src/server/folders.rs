//! The leader's handlers for the generations of storage nodes' data folders.

use std::net::SocketAddr;

use sextant_redo::{ClusterId, FeatureLevel, NodeId};

use super::Member;
use crate::api::Reply;
use crate::raft::Group;
use crate::state::{Command, FolderReport};
use crate::{MetaError, Result};

impl Member {
    /// Records a node's report, and replies with the resulting record. A second process on a copy of the
    /// folder is refused, because its generations would make the original look stale.
    pub(super) async fn report_folder(
        &self,
        group: &Group,
        (theirs, node, addr): (ClusterId, NodeId, SocketAddr),
        report: FolderReport,
    ) -> Result<Reply> {
        group.read_barrier().await?;
        let known = self.store.read(|state| {
            let (ours, level) = (state.cluster()?, FeatureLevel::DISASTER_RECOVERY);
            if ours != theirs {
                return Err(MetaError::WrongCluster { ours, theirs });
            }
            if state.level < level {
                let who = format!("the cluster is still at feature level {}", state.level);
                return Err(MetaError::NotKnownYet { level, who });
            }
            if state.node(node)?.addr != addr {
                return Err(MetaError::refused(format!("storage node {node} is not registered at {addr}")));
            }
            Ok(state.folder(node))
        })?;
        if known.after(report) != known {
            group.propose(Command::Folder { node, report }).await?;
        }
        Ok(Reply::Folder(self.store.read(|state| state.folder(node))))
    }

    /// Lets a node's stale copies count as they are, and replies with the record before that.
    pub(super) async fn accept_rollback(&self, group: &Group, node: NodeId, dry_run: bool) -> Result<Reply> {
        group.read_barrier().await?;
        let record = self.store.read(|state| state.stale_folder(node))?;
        if !dry_run {
            group.propose(Command::AcceptRollback { node }).await?;
        }
        Ok(Reply::Folder(record))
    }
}
