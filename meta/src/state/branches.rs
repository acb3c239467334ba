//! Branches (volumes that start as a copy of another volume), and the name swap by which a branch replaces another volume.
//!
//! Invariants:
//! - An origin is set when the volume is created. Its only later change is the current writer's report that the branch has copied
//!   all pages.
//! - A swap names the epochs on which it is based, so a concurrent grant wins. Both volumes get the same new epoch, above both old
//!   ones. This fences their writers, and ensures that the epoch seen under a *name* never decreases.
//! - The fenced writers have not released their leases, so no other engine is granted the volumes until the leases expire
//!   ([`VolumeRecord::lease_holder`]).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sextant_redo::{BranchCopyMode, Geometry, NodeId, SegmentLayout, VolumeEpoch, VolumeId};

use super::{Applied, MetaState, VolumeRecord, check_epoch};
use crate::{MetaError, Origin, Result, VolumeInfo};

/// The maximum length in bytes of an archive's path or address.
const ARCHIVE_MAX: usize = 1000;

/// A volume and the epoch that the caller believes to be its current one.
pub(crate) type VolumeAtEpoch = (VolumeId, VolumeEpoch);

/// The record of a volume's most recent name swap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameSwap {
    /// The volume with which the name was swapped.
    pub with: VolumeId,
    /// This volume's epoch before the swap.
    pub before: VolumeEpoch,
    /// The epoch that both volumes received.
    pub epoch: VolumeEpoch,
    /// The instance that was this volume's writer and was fenced by the swap.
    pub fenced: Option<String>,
}

impl VolumeRecord {
    /// Returns the instance whose lease blocks other grants: the writer, or the former writer that a name swap has fenced.
    #[must_use]
    pub fn lease_holder(&self) -> Option<&str> {
        let exchange = self.exchange.as_ref().filter(|exchange| exchange.epoch == self.epoch);
        let writer = self.writer.as_ref().map(|writer| &writer.instance);
        writer.or(exchange.and_then(|exchange| exchange.fenced.as_ref())).map(String::as_str)
    }
}

impl MetaState {
    /// Returns the existing branch with this name and origin, or `None` if the name is free. Fails if a different volume has the
    /// name.
    pub(crate) fn branch_named(&self, name: &str, origin: &Origin) -> Result<Option<VolumeInfo>> {
        let Some(id) = self.volume_id_by_name(name) else { return Ok(None) };
        let known = self.volume_info(id)?;
        // The existing branch may have finished copying its pages since it was created, so its copy mode may
        // differ from the requested one.
        let is_asked = |theirs: &Origin| match theirs.copying {
            BranchCopyMode::Done => *theirs == Origin { copying: BranchCopyMode::Done, ..origin.clone() },
            _ => theirs == origin,
        };
        let created = match &known.origin {
            Some(theirs) if is_asked(theirs) => return Ok(Some(known)),
            Some(theirs) => format!(", created from volume {} at LSN {}", theirs.volume, theirs.lsn),
            None => String::new(),
        };
        Err(MetaError::refused(format!(
            "volume \"{name}\" already exists{created}; it was not changed. Choose another name"
        )))
    }

    /// Like [`MetaState::create_with_encryption`], but creates a branch of `origin`.
    pub(super) fn create_branch(
        &mut self,
        id: VolumeId,
        name: &str,
        shape: (Geometry, SegmentLayout, bool),
        origin: &Origin,
        alive: &BTreeSet<NodeId>,
    ) -> Result<Applied> {
        if let Some(known) = self.branch_named(name, origin)? {
            return Ok(Applied::Volume(known));
        }
        if origin.archive.is_empty() || origin.archive.len() > ARCHIVE_MAX {
            return Err(MetaError::refused(format!(
                "the archive of a branch's origin must have a name of 1 to {ARCHIVE_MAX} bytes, and this one has {}",
                origin.archive.len()
            )));
        }
        self.create_with_encryption(id, name, shape, alive)?;
        self.volume_mut(id)?.origin = Some(origin.clone());
        self.inherit_limits(name, origin);
        self.volume_info(id).map(Applied::Volume)
    }

    /// Returns the volume if it no longer depends on an origin for any page. Fails unless `epoch` is current.
    pub(crate) fn without_origin(&self, (id, epoch): VolumeAtEpoch) -> Result<Option<VolumeInfo>> {
        let volume = self.volume(id)?;
        check_epoch(volume, epoch)?;
        let needs = volume.origin.as_ref().is_some_and(|origin| origin.copying != BranchCopyMode::Done);
        if needs { Ok(None) } else { self.volume_info(id).map(Some) }
    }

    pub(super) fn forget_origin(&mut self, id: VolumeId, epoch: VolumeEpoch) -> Result<Applied> {
        let volume = self.volume_mut(id)?;
        check_epoch(volume, epoch)?;
        if let Some(origin) = &mut volume.origin {
            origin.copying = BranchCopyMode::Done;
        }
        self.volume_info(id).map(Applied::Volume)
    }

    /// Whether this name swap has already been applied to both volumes, that is, whether the request is a
    /// retry.
    pub(crate) fn names_exchanged(&self, a: VolumeAtEpoch, b: VolumeAtEpoch) -> Result<bool> {
        let (one, other) = (self.volume(a.0)?, self.volume(b.0)?);
        let has = |volume: &VolumeRecord, before: VolumeEpoch, with: VolumeId| {
            volume.exchange.as_ref().is_some_and(|last| (last.before, last.with) == (before, with))
        };
        Ok(has(one, a.1, b.0) && has(other, b.1, a.0))
    }

    pub(super) fn exchange_names(
        &mut self,
        index: u64,
        a: VolumeAtEpoch,
        b: VolumeAtEpoch,
    ) -> Result<Applied> {
        if self.names_exchanged(a, b)? {
            return Ok(Applied::Done);
        }
        if a.0 == b.0 {
            return Err(MetaError::refused("a volume cannot exchange names with itself"));
        }
        for (id, epoch) in [a, b] {
            check_epoch(self.volume(id)?, epoch)?;
        }
        let next = a.1.max(b.1).0.checked_add(1).map(VolumeEpoch);
        let epoch = next.ok_or_else(|| MetaError::refused("a volume has reached the maximum epoch"))?;
        let name = self.volume(a.0)?.name.clone();
        let other = std::mem::replace(&mut self.volume_mut(b.0)?.name, name);
        self.volume_mut(a.0)?.name = other;
        // A paused engine reopens its volume by name, so swap the `paused` fields along with the names.
        let paused = self.volume_mut(a.0)?.paused.take();
        let paused = std::mem::replace(&mut self.volume_mut(b.0)?.paused, paused);
        self.volume_mut(a.0)?.paused = paused;
        // The name still needs a follower, although the present one stays with the replaced volume.
        let (is_a_followed, is_b_followed) = (self.followed.contains(&a.0), self.followed.contains(&b.0));
        self.set_followed(a.0, is_b_followed)?;
        self.set_followed(b.0, is_a_followed)?;
        for ((id, before), with) in [(a, b.0), (b, a.0)] {
            let volume = self.volume_mut(id)?;
            let fenced = volume.lease_holder().map(ToOwned::to_owned);
            volume.exchange = Some(NameSwap { with, before, epoch, fenced });
            volume.epoch = epoch;
            volume.writer = None;
            self.stop_endpoint(index, id, None)?;
        }
        Ok(Applied::Done)
    }
}
