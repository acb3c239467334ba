//! What is known of each volume of a run. One of them is played: it has a supervisor, and is compared in the end. The others are those
//! that it began from, and those that a rewind left behind.

use std::collections::BTreeMap;

use sextant_history::list::List;
use sextant_redo::{Lsn, Origin, Page, PageId, PgId, VolumeId};

use super::World;
use crate::invariants::i08_membership::Membership;
use crate::invariants::i10_metadata::Asked;
use crate::invariants::i12_currency::FirstAck;
use crate::model::Model;

/// What a branch begins from.
#[derive(Debug)]
pub(super) struct Ground {
    pub(super) origin: Origin,
    /// The pages that the origin had then, each compared with its model; others were never written.
    pub(super) pages: BTreeMap<PageId, Page>,
}

/// See the module.
#[derive(Default)]
pub(super) struct Line {
    pub(super) model: Model,
    pub(super) ground: Option<Ground>,
    /// The volume that it follows and from which point on, until it has log of its own.
    pub(super) source: Option<(VolumeId, Lsn)>,
    /// The highest VDL that a writer has told.
    pub(super) vdl: Lsn,
    /// That at seconds of the calendar.
    pub(super) moments: Vec<(u64, Lsn)>,
    /// The newest list of group 0 when the archive was last looked at.
    pub(super) list: Option<List>,
    /// What the metadata service has said of its epoch.
    pub(super) epochs: Vec<Asked>,
    /// Of each writer that has acknowledged a commit.
    pub(super) first_acks: Vec<FirstAck>,
    /// Members of each group when they last changed.
    pub(super) memberships: BTreeMap<PgId, Membership>,
}

impl Line {
    /// That of a branch.
    pub(super) fn on(ground: Ground) -> Line {
        let mut model = Model::default();
        model.begins(ground.origin.lsn);
        Line { model, vdl: ground.origin.lsn, ground: Some(ground), ..Line::default() }
    }

    /// Where its log begins.
    pub(super) fn begins(&self) -> Lsn {
        self.ground.as_ref().map_or(Lsn::ZERO, |ground| ground.origin.lsn)
    }

    /// A page as its origin had it.
    pub(super) fn origin_page(&self, page: PageId) -> Option<&Page> {
        self.ground.as_ref()?.pages.get(&page)
    }
}

impl World {
    /// That of the volume that is played.
    pub(super) fn played(&self) -> &Line {
        &self.lines[&self.meta.volume]
    }

    pub(super) fn line_mut(&mut self, volume: VolumeId) -> &mut Line {
        self.lines.get_mut(&volume).expect("every volume has a line from its creation on")
    }
}
