//! The leader's handlers for creating branches and swapping volume names.

use sextant_redo::{Feature, Geometry, SegmentLayout};

use super::Member;
use super::requests::volume;
use crate::api::Reply;
use crate::raft::Group;
use crate::state::{Command, VolumeAtEpoch};
use crate::{Origin, Result};

impl Member {
    pub(super) async fn create_branch(
        &self,
        group: &Group,
        name: String,
        (geometry, segments, encrypted): (Geometry, SegmentLayout, bool),
        origin: Origin,
    ) -> Result<Reply> {
        group.read_barrier().await?;
        if let Some(known) = self.store.read(|state| state.branch_named(&name, &origin))? {
            return Ok(Reply::Volume(known));
        }
        let alive = self.best_nodes_for_branch(encrypted);
        let command = Command::CreateBranch { name, geometry, segments, origin, alive, encrypted };
        self.adopt(group, command.required_level()).await?;
        volume(group.propose(command).await?)
    }

    pub(super) async fn forget_origin(&self, group: &Group, at: VolumeAtEpoch) -> Result<Reply> {
        group.read_barrier().await?;
        match self.store.read(|state| state.without_origin(at))? {
            Some(known) => Ok(Reply::Volume(known)),
            None => volume(group.propose(Command::ForgetOrigin { volume: at.0, epoch: at.1 }).await?),
        }
    }

    pub(super) async fn exchange_names(
        &self,
        group: &Group,
        a: VolumeAtEpoch,
        b: VolumeAtEpoch,
    ) -> Result<Reply> {
        let term = group.read_barrier().await?;
        if self.store.read(|state| state.names_exchanged(a, b))? {
            return Ok(Reply::Done);
        }
        self.adopt(group, Feature::Branches.level()).await?;
        let now = self.now();
        {
            // Restart both writers' leases from now, so that the next writer of each volume waits for them to expire.
            let mut leases = self.leases();
            leases.become_leader(term, now);
            for (volume, epoch) in [a, b] {
                leases.begin_grant(volume, epoch, now);
            }
        }
        let exchanged = group.propose(Command::ExchangeNames { a, b }).await;
        if let Err(error) = &exchanged {
            self.cancel_pending_grant(a, now, error);
            self.cancel_pending_grant(b, now, error);
        }
        self.attending.notify_waiters();
        exchanged?;
        tracing::warn!(one = %a.0, other = %b.0, "two volumes have exchanged their names; their writers are fenced");
        Ok(Reply::Done)
    }
}
