//! The leader's side of [`crate::witness`]: it sends backups to the storage nodes, and obeys their verdicts.

use std::sync::PoisonError;
use std::time::Duration;

use sextant_node::conditions::{self, Kind};
use sextant_node::tick;
use sextant_redo::{ClusterId, FeatureLevel};

use super::Member;
use crate::api::{Reply, Request};
use crate::backup::MetadataBackup;
use crate::raft::Group;
use crate::state::MetaState;
use crate::witness::{LeaderId, WitnessPoll, WitnessReply};
use crate::{MetaError, Result};

/// A long poll ends at the next tick of this interval, so that the node notices an unresponsive leader.
const HANG: Duration = Duration::from_millis(500);
/// The age at which a backup is renewed after mere bookkeeping, which includes the generations of folders.
const RENEWAL: Duration = Duration::from_secs(2);

impl Member {
    /// Records a node's verdict, and replies with a backup as soon as the node needs one.
    pub(super) async fn witness(&self, group: &Group, poll: WitnessPoll) -> Result<Reply> {
        let now = group.leadership();
        self.require_leader(&now)?;
        let ours = self.store.read(MetaState::cluster)?;
        if ours != poll.cluster {
            if self.store.read(|state| state.nodes.is_empty()) {
                let what = format!(
                    "this group has formed a new cluster, but the storage nodes belong to cluster {}. Stop \
                     the members, empty their new folders, and run `sextant meta rebuild`",
                    poll.cluster
                );
                conditions::raise_for(Kind::OldMetadata, "", what, Duration::from_secs(30));
            }
            return Err(MetaError::WrongCluster { ours, theirs: poll.cluster });
        }
        let leader = LeaderId { process: self.process, term: now.term };
        if let Some(verdict) = poll.verdict.filter(|verdict| verdict.leader == leader) {
            let (was_trusted, confirms) = (group.objection().is_none(), verdict.objection.is_none());
            if self.store.read(|state| !state.leaving.removed.contains_key(&poll.node)) {
                group.record_verdict(now.term, poll.node, verdict.objection);
            }
            if let Some(objection) = group.objection() {
                if was_trusted {
                    tracing::error!("{objection}");
                }
                conditions::raise_for(Kind::OldMetadata, "", objection.clone(), Duration::from_secs(30));
                // The node may since have copied an objector's newer log, so it must judge again.
                if confirms {
                    tokio::time::sleep(HANG).await;
                    return self.offer_backup(group).await;
                }
                return Err(MetaError::unavailable(objection));
            }
            if !was_trusted {
                tracing::warn!("the objecting storage nodes have stopped and are outvoted; resuming");
                conditions::clear(Kind::OldMetadata, "");
            }
            if !now.confirmed {
                // A leader that is cut off must not keep the node from finding the next one.
                group.read_barrier().await?;
            }
            let (mut progress, deadline) =
                (self.store.progress(), tokio::time::Instant::now() + tick::until_next(HANG));
            while !(poll.wants_changes && self.is_outdated(verdict.index)) {
                if !matches!(tokio::time::timeout_at(deadline, progress.changed()).await, Ok(Ok(()))) {
                    return Ok(Reply::Witness(WitnessReply::Unchanged));
                }
            }
        }
        self.offer_backup(group).await
    }

    async fn offer_backup(&self, group: &Group) -> Result<Reply> {
        let leader = LeaderId { process: self.process, term: group.read_barrier().await? };
        Ok(Reply::Witness(WitnessReply::Backup(leader, Box::new(self.with_backup(MetadataBackup::clone)))))
    }

    /// Tells a starting peer of this cluster how far the log is committed.
    pub(super) fn report_committed(&self, theirs: ClusterId) -> Result<Reply> {
        match self.store.read(MetaState::cluster)? {
            ours if ours != theirs => Err(MetaError::WrongCluster { ours, theirs }),
            _ => Ok(Reply::Committed(self.store.committed())),
        }
    }

    fn is_outdated(&self, index: u64) -> bool {
        self.with_backup(|backup| index < backup.position.index)
    }

    fn with_backup<T>(&self, read: impl FnOnce(&MetadataBackup) -> T) -> T {
        let (applied, now) = (*self.store.progress().borrow(), self.now());
        let mut cached = self.backup.lock().unwrap_or_else(PoisonError::into_inner);
        cached.take_if(|(backup, at)| {
            backup.position.index < if now >= *at + RENEWAL { applied } else { self.store.last_change() }
        });
        read(&cached.get_or_insert_with(|| (self.store.backup(), now)).0)
    }

    /// Refuses a request if this leader's state is known to be old. The error makes clients try other
    /// members, and lets open volumes go on as if the group were down.
    pub(super) async fn check_trusted(&self, group: &Group, request: &Request) -> Result<()> {
        if matches!(request, Request::Witness(_) | Request::State | Request::JoinMember { .. }) {
            return Ok(());
        }
        if let Some(objection) = group.objection() {
            return Err(MetaError::unavailable(objection));
        }
        let Request::Renew { volume, epoch, .. } = request else { return Ok(()) };
        let is_ahead = |state: &MetaState| match state.volumes.get(volume) {
            Some(known) => state.level >= FeatureLevel::DISASTER_RECOVERY && known.epoch < *epoch,
            None => !state.dropped.contains(volume),
        };
        if self.store.read(is_ahead) {
            group.read_barrier().await?;
            if self.store.read(is_ahead) {
                return Err(MetaError::unavailable("the metadata is older than this writer's epoch"));
            }
        }
        Ok(())
    }
}
