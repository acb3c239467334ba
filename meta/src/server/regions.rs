//! The leader's handlers for cross-region replication.

use sextant_redo::{Feature, Geometry, SegmentLayout, VolumeId};

use super::Member;
use super::requests::volume;
use crate::Result;
use crate::api::Reply;
use crate::raft::Group;
use crate::region::{RegionChange, Upstream};
use crate::state::Command;

impl Member {
    pub(super) async fn create_follower(
        &self,
        group: &Group,
        name: String,
        (geometry, segments, encrypted): (Geometry, SegmentLayout, bool),
        follows: Upstream,
    ) -> Result<Reply> {
        group.read_barrier().await?;
        if let Some(known) = self.store.read(|state| state.follower_named(&name, &follows))? {
            return Ok(Reply::Volume(known));
        }
        let alive = self.best_nodes_for_new(encrypted);
        let command = Command::CreateFollower { name, geometry, segments, follows, alive, encrypted };
        self.adopt(group, command.required_level()).await?;
        volume(group.propose(command).await?)
    }

    /// Never raises the cluster's feature level, because engines send this request unasked.
    pub(super) async fn set_followed(&self, group: &Group, id: VolumeId, is_followed: bool) -> Result<Reply> {
        group.read_barrier().await?;
        if self.store.read(|state| state.followed.contains(&id)) != is_followed {
            group.propose(Command::Followed { volume: id, is_followed }).await?;
        }
        Ok(Reply::Done)
    }

    pub(super) async fn change_region(
        &self,
        group: &Group,
        id: VolumeId,
        change: RegionChange,
    ) -> Result<Reply> {
        self.adopt(group, Feature::Regions.level()).await?;
        volume(group.propose(Command::Region { volume: id, change }).await?)
    }
}
