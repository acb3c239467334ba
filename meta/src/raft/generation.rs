//! Reads the state of a stopped member, and writes the first state of a rebuilt group.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use openraft::BasicNode;
use openraft::storage::{RaftLogStorage, RaftStateMachine};
use openraft::vote::RaftLeaderId;

use super::{LogId, Membership, SnapshotMeta, Store, Types, Vote};
use crate::backup::{LogPosition, MetadataBackup};
use crate::state::MetaState;
use crate::{MetaConfig, MetaError, Result};

type LeaderId = openraft::type_config::alias::CommittedLeaderIdOf<Types>;

pub(super) fn position_of(id: Option<LogId>) -> LogPosition {
    id.map(|id| LogPosition { term: id.committed_leader_id().term, index: id.index }).unwrap_or_default()
}

/// Returns the error with which a member of an earlier generation stops.
pub(crate) fn superseded() -> MetaError {
    MetaError::fatal(
        "the metadata group was rebuilt, and this data folder belongs to the group that it replaced. The \
         rebuilt group does not need the folder: start this member with an empty one",
    )
}

impl Store {
    /// Returns the last entry that this member knows to be committed.
    pub(crate) fn committed(&self) -> LogPosition {
        position_of(self.log.committed().max(self.machine.applied()))
    }

    /// Applies the whole log. Entries that are not known to be committed count too, because the lost leader
    /// may have acknowledged them.
    pub(crate) fn into_latest_state(self) -> Result<(MetaState, MetadataBackup)> {
        if self.gap().is_some() {
            return Err(MetaError::fatal("entries are missing between its snapshot and its Raft log"));
        }
        self.machine.replay(&self.log.entries());
        Ok((self.read(MetaState::clone), self.backup()))
    }

    /// Fills an empty store with `state`, as if the configured members had committed it at `position`.
    pub(crate) async fn begin_generation(
        mut self,
        state: &MetaState,
        position: LogPosition,
        config: &MetaConfig,
    ) -> io::Result<()> {
        let last = LogId::new(LeaderId::new(position.term, config.id), position.index);
        let voters: BTreeSet<u64> = config.peers.keys().copied().collect();
        let nodes: BTreeMap<u64, BasicNode> =
            config.peers.iter().map(|(id, addr)| (*id, BasicNode::new(addr))).collect();
        let members = openraft::Membership::<u64, BasicNode>::new(vec![voters], nodes)
            .map_err(|error| io::Error::other(error.to_string()))?;
        let last_membership = Membership::new(Some(last), members);
        let meta = SnapshotMeta { last_log_id: Some(last), last_membership };
        let snapshot = serde_json::to_vec(state)?;
        self.machine.install_snapshot(&meta, snapshot).await?;
        self.log.purge(last).await?;
        self.log.save_vote(&Vote::new(position.term + 1, config.id)).await
    }
}
