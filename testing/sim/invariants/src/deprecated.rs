//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use sextant_meta::PgInfo;
use sextant_redo::{Lsn, PageId, PgId, VolumeEpoch};

use crate::i08_membership::Membership;
use crate::model::Model;

#[rustfmt::skip]
impl Membership {
    #[deprecated(since = "0.3.0", note = "renamed to `from_pg_info`")]
    pub fn of(info: &PgInfo) -> Membership { Self::from_pg_info(info) }
}

#[rustfmt::skip]
impl Model {
    #[deprecated(since = "0.3.0", note = "renamed to `record_branch_point`")]
    pub fn begins(&mut self, point: Lsn) { self.record_branch_point(point) }
    #[deprecated(since = "0.3.0", note = "renamed to `highest_consistency_point`")]
    pub fn end(&self) -> Lsn { self.highest_consistency_point() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_visible`")]
    pub fn is_live(&self, epoch: VolumeEpoch, lsn: Lsn, reader: VolumeEpoch) -> bool { self.is_visible(epoch, lsn, reader) }
    #[deprecated(since = "0.3.0", note = "renamed to `last_record_lsn`")]
    pub fn last_record(&self, pg: PgId, at: Lsn, reader: VolumeEpoch) -> Lsn { self.last_record_lsn(pg, at, reader) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_mtr`")]
    pub fn logged(&mut self, epoch: VolumeEpoch, cpl: Lsn, pages_per_pg: u64, changes: &[(PageId, Lsn, u32)]) { self.record_mtr(epoch, cpl, pages_per_pg, changes) }
    #[deprecated(since = "0.3.0", note = "renamed to `expected_page_version`")]
    pub fn page(&self, page: PageId, read_point: Lsn, reader: VolumeEpoch) -> (Lsn, u32) { self.expected_page_version(page, read_point, reader) }
    #[deprecated(since = "0.3.0", note = "renamed to `consistency_points`")]
    pub fn points(&self) -> Vec<Lsn> { self.consistency_points() }
}
