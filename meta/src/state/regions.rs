//! State changes for cross-region replication.
//!
//! Invariants: a follower volume is never written locally, so its log is always a prefix of the upstream's log. An engine that
//! opens it learns from the grant that it is a follower, and an engine that already has it open hands it over. The follower
//! detaches only when its engine reports the final LSN, under the current epoch.

use std::collections::BTreeSet;

use sextant_redo::{BranchCopyMode, Geometry, NodeId, SegmentLayout, VolumeId};

use super::{Applied, MetaState, check_epoch};
use crate::region::{FormerUpstream, RegionChange, RegionState, Upstream};
use crate::{MetaError, Result, VolumeInfo};

/// The maximum length in bytes of an archive's address.
const ARCHIVE_MAX: usize = 1000;
/// The maximum number of upstream metadata addresses.
const META_MAX: usize = 16;

fn check(follows: &Upstream) -> Result<()> {
    if follows.archive.is_empty() || follows.archive.len() > ARCHIVE_MAX {
        return Err(MetaError::refused(format!("the archive's name must have 1 to {ARCHIVE_MAX} bytes")));
    }
    if follows.meta.is_empty() || follows.meta.len() > META_MAX {
        return Err(MetaError::refused(format!(
            "specify 1 to {META_MAX} metadata processes of the other region"
        )));
    }
    Ok(())
}

impl MetaState {
    /// Returns the existing volume with this name if it follows the same upstream from the same LSN, or `None` if the name is
    /// free.
    pub(crate) fn follower_named(&self, name: &str, follows: &Upstream) -> Result<Option<VolumeInfo>> {
        let Some(id) = self.volume_id_by_name(name) else { return Ok(None) };
        let known = self.volume_info(id)?;
        match &known.region.follows {
            Some(theirs) if theirs == follows => Ok(Some(known)),
            _ => Err(MetaError::refused(format!(
                "volume \"{name}\" already exists; it was not changed. Choose another name"
            ))),
        }
    }

    /// Like [`MetaState::create_with_encryption`], but creates a follower of an upstream volume.
    pub(super) fn create_follower(
        &mut self,
        id: VolumeId,
        name: &str,
        shape: (Geometry, SegmentLayout, bool),
        follows: &Upstream,
        alive: &BTreeSet<NodeId>,
    ) -> Result<Applied> {
        if let Some(known) = self.follower_named(name, follows)? {
            return Ok(Applied::Volume(known));
        }
        check(follows)?;
        if follows.begins.is_none() {
            return Err(MetaError::refused(
                "a new follower volume needs a starting point, but none was specified",
            ));
        }
        self.create_with_encryption(id, name, shape, alive)?;
        self.volume_mut(id)?.region.follows = Some(follows.clone());
        self.volume_info(id).map(Applied::Volume)
    }

    pub(super) fn set_followed(&mut self, id: VolumeId, is_followed: bool) -> Result<Applied> {
        self.volume(id)?;
        match is_followed {
            true => self.followed.insert(id),
            false => self.followed.remove(&id),
        };
        Ok(Applied::Done)
    }

    pub(super) fn change_region(&mut self, id: VolumeId, change: &RegionChange) -> Result<Applied> {
        let volume = self.volume_mut(id)?;
        let name = &volume.name;
        match change {
            RegionChange::Follow(follows) => {
                check(follows)?;
                let whom = |upstream: &Upstream| (upstream.cluster, upstream.volume);
                let begins = match &volume.region.follows {
                    Some(now) if whom(now) == whom(follows) => now.begins,
                    Some(now) => {
                        return Err(MetaError::refused(format!(
                            "volume \"{name}\" follows volume \"{}\" of cluster {}; promote it first",
                            now.name, now.cluster
                        )));
                    }
                    None => None,
                };
                if volume.origin.as_ref().is_some_and(|origin| origin.copying != BranchCopyMode::Done) {
                    return Err(MetaError::refused(format!(
                        "volume \"{name}\" has not yet copied all pages from its origin volume, so it cannot follow another region"
                    )));
                }
                let follows = Some(Upstream { begins, ends: false, ..follows.clone() });
                volume.region = RegionState { follows, left: None, ..volume.region };
            }
            RegionChange::Begins { epoch, lsn } => {
                check_epoch(volume, *epoch)?;
                if let Some(follows) = &mut volume.region.follows {
                    follows.begins.get_or_insert(*lsn);
                }
            }
            RegionChange::Promote => match &mut volume.region.follows {
                Some(follows) => follows.ends = true,
                None if volume.region.left.is_some() => {}
                None => {
                    return Err(MetaError::refused(format!(
                        "volume \"{name}\" does not follow another volume"
                    )));
                }
            },
            RegionChange::Leave { epoch, lsn } => {
                check_epoch(volume, *epoch)?;
                if let Some(Upstream { cluster, volume: whom, .. }) = volume.region.follows.take() {
                    volume.region.left = Some(FormerUpstream { cluster, volume: whom, lsn: *lsn });
                    // A promoted volume has no follower until one connects.
                    self.followed.remove(&id);
                }
            }
            RegionChange::Bound { rpo_ms } => volume.region.rpo_ms = *rpo_ms,
        }
        self.volume_info(id).map(Applied::Volume)
    }
}
