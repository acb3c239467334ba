//! Dropped volumes, and stale segments on nodes that left a protection group. Storage nodes poll for both and free the segments.
//!
//! Invariants:
//! - A drop names the epoch on which it is based, so a concurrent grant wins.
//! - A node is removed from a group's former members only when it reports, under the group's current membership epoch, that it has
//!   no segment. It left under a lower epoch, so the report cannot refer to a segment that it was assigned since.
//! - A node that left under the current writer may return only after that writer has confirmed the group's current members.

use sextant_redo::{MembershipEpoch, NodeId, PgId, VolumeEpoch, VolumeId};

use super::{Applied, MetaState, check_epoch};
use crate::Result;

impl MetaState {
    pub(super) fn drop_volume(&mut self, index: u64, id: VolumeId, expected: VolumeEpoch) -> Result<Applied> {
        if !self.dropped.contains(&id) {
            check_epoch(self.volume(id)?, expected)?;
            self.unmanage_volume(index, id)?;
            if let Some(volume) = self.volumes.remove(&id) {
                self.limits.remove(&volume.name);
            }
            self.encryption.volumes.remove(&id);
            self.spread.forget_volume(id);
            self.followed.remove(&id);
            self.dropped.insert(id);
        }
        Ok(Applied::Done)
    }

    pub(super) fn copy_gone(
        &mut self,
        at: (VolumeId, PgId),
        membership: MembershipEpoch,
        node: NodeId,
    ) -> Result<Applied> {
        let group = self.group_mut(at)?;
        if group.former.contains(&node) {
            group.check_membership(membership)?;
            group.former.remove(&node);
        }
        Ok(Applied::Done)
    }

    pub(super) fn members_known(
        &mut self,
        at: (VolumeId, PgId),
        epoch: VolumeEpoch,
        membership: MembershipEpoch,
    ) -> Result<Applied> {
        check_epoch(self.volume(at.0)?, epoch)?;
        let group = self.group_mut(at)?;
        group.check_membership(membership)?;
        group.left.clear();
        Ok(Applied::Done)
    }
}
