//! The simulator's record of each volume of a run. The volume under test has its writer restarted automatically and is verified at
//! the end. The others are its origins and the volumes that a rewind replaced.

use std::collections::BTreeMap;

use sextant_history::list::RunList;
use sextant_redo::{Lsn, Origin, Page, PageId, PgId, VolumeId};

use super::World;
use crate::invariants::i08_membership::Membership;
use crate::invariants::i10_metadata::EpochOperation;
use crate::invariants::i12_currency::FirstAck;
use crate::model::Model;

/// The origin and initial pages of a branch.
#[derive(Debug)]
pub(super) struct BranchBase {
    pub(super) origin: Origin,
    /// The origin's pages at the branch point, each verified against its model. Missing pages were never written.
    pub(super) pages: BTreeMap<PageId, Page>,
}

/// The model and observed history of one volume.
#[derive(Default)]
pub(super) struct VolumeRecord {
    pub(super) model: Model,
    pub(super) ground: Option<BranchBase>,
    /// The source volume and start LSN of a follower, until it writes log of its own.
    pub(super) source: Option<(VolumeId, Lsn)>,
    /// The highest VDL that a writer has reported.
    pub(super) vdl: Lsn,
    /// Samples of the VDL, each with its wall-clock second.
    pub(super) moments: Vec<(u64, Lsn)>,
    /// The newest archive run list of group 0, as of the last check.
    pub(super) list: Option<RunList>,
    /// The metadata responses that revealed this volume's epoch.
    pub(super) epochs: Vec<EpochOperation>,
    /// The first acknowledgement of each writer.
    pub(super) first_acks: Vec<FirstAck>,
    /// The last observed membership of each group.
    pub(super) memberships: BTreeMap<PgId, Membership>,
}

impl VolumeRecord {
    /// Creates the record of a branch that starts from `ground`.
    pub(super) fn for_branch(ground: BranchBase) -> VolumeRecord {
        let mut model = Model::default();
        model.record_branch_point(ground.origin.lsn);
        VolumeRecord { model, vdl: ground.origin.lsn, ground: Some(ground), ..VolumeRecord::default() }
    }

    /// Returns the LSN at which the volume's own log begins.
    pub(super) fn begins(&self) -> Lsn {
        self.ground.as_ref().map_or(Lsn::ZERO, |ground| ground.origin.lsn)
    }

    /// Returns the origin's version of a page at the branch point.
    pub(super) fn origin_page(&self, page: PageId) -> Option<&Page> {
        self.ground.as_ref()?.pages.get(&page)
    }
}

impl World {
    /// Returns the record of the volume under test.
    pub(super) fn tested_volume(&self) -> &VolumeRecord {
        &self.lines[&self.meta.volume]
    }

    pub(super) fn line_mut(&mut self, volume: VolumeId) -> &mut VolumeRecord {
        self.lines.get_mut(&volume).expect("every volume has a record")
    }
}
