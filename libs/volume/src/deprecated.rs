//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use sextant_meta::{PgInfo, VolumeInfo};
use sextant_redo::{ClusterId, Geometry, Lsn, MembershipEpoch, Mtr, NodeId, Origin, VolumeId};

use crate::directory::MetadataService;
use crate::follow::{DurablePoint, PageReader};
use crate::host::Host;
use crate::membership::{Membership, MembershipChange};
use crate::past::{ArchiveResolver, PointInTimeReader};
use crate::quorum::{MemberSet, MemberSlot, Quorum, QuorumSet};
use crate::{Candidacy, Tuning, Volume, VolumeError};

#[rustfmt::skip]
impl Candidacy {
    #[deprecated(since = "0.3.0", note = "renamed to `status`")]
    pub fn standing(&self) -> sextant_meta::promotion::CandidateStatus { self.status() }
    #[deprecated(since = "0.3.0", note = "renamed to `record_progress`")]
    pub fn note(&self, received: Lsn, unheard: Option<Duration>) { self.record_progress(received, unheard) }
    #[deprecated(since = "0.3.0", note = "renamed to `without_writer`")]
    pub fn waiting(tier: u8, capacity: u64) -> Candidacy { Self::without_writer(tier, capacity) }
}

#[rustfmt::skip]
impl crate::recovery::Outcome {
    #[deprecated(since = "0.3.0", note = "renamed to `truncation_end`")]
    pub fn base(&self) -> Lsn { self.truncation_end() }
}

#[rustfmt::skip]
impl MemberSet {
    #[deprecated(since = "0.3.0", note = "renamed to `intersection`")]
    pub fn and(self, other: MemberSet) -> MemberSet { self.intersection(other) }
    #[deprecated(since = "0.3.0", note = "renamed to `first_n`")]
    pub fn first(n: usize) -> MemberSet { Self::first_n(n) }
}

#[rustfmt::skip]
impl MemberSlot {
    #[deprecated(since = "0.3.0", note = "renamed to `new`")]
    pub fn held_by(holder: usize) -> MemberSlot { Self::new(holder) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_holder`")]
    pub fn taken_by(self, holder: usize) -> MemberSlot { self.with_holder(holder) }
}

#[rustfmt::skip]
impl Membership {
    #[deprecated(since = "0.3.0", note = "renamed to `index_count`")]
    pub fn indices(&self) -> usize { self.index_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `update`")]
    pub fn learn(&mut self, info: &PgInfo, busy: impl Fn(usize) -> bool) -> Option<MembershipChange> { self.update(info, busy) }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_epoch_recorded`")]
    pub fn recorded(&mut self, member: usize, epoch: MembershipEpoch) -> bool { self.mark_epoch_recorded(member, epoch) }
}

#[rustfmt::skip]
impl PageReader {
    #[deprecated(since = "0.3.0", note = "renamed to `start_on_host`")]
    pub fn on(host: &Rc<dyn Host>, directory: Rc<dyn MetadataService>, cluster: ClusterId, volume: (VolumeId, String), geometry: Geometry, tuning: Tuning) -> PageReader { Self::start_on_host(host, directory, cluster, volume, geometry, tuning) }
}

#[rustfmt::skip]
impl PointInTimeReader {
    #[deprecated(since = "0.3.0", note = "renamed to `read_page`")]
    pub async fn page(&self, page: sextant_redo::PageId) -> Result<sextant_redo::Page, VolumeError> { self.read_page(page).await }
    #[deprecated(since = "0.3.0", note = "renamed to `on_host`")]
    pub fn beside(origin: Origin, geometry: Geometry, host: &Rc<dyn Host>, archives: &ArchiveResolver) -> Arc<PointInTimeReader> { Self::on_host(origin, geometry, host, archives) }
    #[deprecated(since = "0.3.0", note = "renamed to `needs_full_copy`")]
    pub fn is_copied(&self) -> bool { self.needs_full_copy() }
    #[deprecated(since = "0.3.0", note = "renamed to `for_branch`")]
    pub fn of_branch(volume: &VolumeInfo) -> Option<Arc<PointInTimeReader>> { Self::for_branch(volume) }
}

#[rustfmt::skip]
impl Quorum {
    #[deprecated(since = "0.3.0", note = "renamed to `is_met_by`")]
    pub fn met(&self, by: MemberSet) -> bool { self.is_met_by(by) }
    #[deprecated(since = "0.3.0", note = "renamed to `quorum_lsn`")]
    pub fn point(&self, scls: &[Lsn]) -> Lsn { self.quorum_lsn(scls) }
    #[deprecated(since = "0.3.0", note = "renamed to `min_member_count`")]
    pub fn size(&self) -> usize { self.min_member_count() }
}

#[rustfmt::skip]
impl QuorumSet {
    #[deprecated(since = "0.3.0", note = "renamed to `for_group`")]
    pub fn of_group(info: &PgInfo, index: impl Fn(NodeId) -> usize) -> QuorumSet { Self::for_group(info, index) }
    #[deprecated(since = "0.3.0", note = "renamed to `from_slots`")]
    pub fn of_seats(seats: &[MemberSlot]) -> QuorumSet { Self::from_slots(seats) }
}

#[rustfmt::skip]
impl Volume {
    #[deprecated(since = "0.3.0", note = "renamed to `append_preserving_lsns`")]
    pub fn append_kept(&self, mtr: &mut Mtr) -> Lsn { self.append_preserving_lsns(mtr) }
    #[deprecated(since = "0.3.0", note = "renamed to `lsn_limit`")]
    pub fn reach(&self) -> Lsn { self.lsn_limit() }
    #[deprecated(since = "0.3.0", note = "renamed to `relay_durable_point`")]
    pub fn relay(&self, said: DurablePoint) { self.relay_durable_point(said) }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_locally_durable`")]
    pub async fn settled(&self, lsn: Lsn) -> Result<(), VolumeError> { self.wait_locally_durable(lsn).await }
    #[deprecated(since = "0.3.0", note = "renamed to `set_batch_timestamps`")]
    pub fn tell_seconds(&self, tells: bool) { self.set_batch_timestamps(tells) }
}

#[rustfmt::skip]
impl crate::recovery::Action {
    #[deprecated(since = "0.3.0", note = "renamed to `target_segment`")]
    pub fn place(&self) -> crate::recovery::SegmentIndex { self.target_segment() }
}

#[rustfmt::skip]
impl crate::recovery::Recovery {
    #[deprecated(since = "0.3.0", note = "renamed to `take_actions`")]
    pub fn actions(&mut self) -> Vec<crate::recovery::Action> { self.take_actions() }
    #[deprecated(since = "0.3.0", note = "renamed to `with_branch_point`")]
    pub fn above(self, begins: Lsn) -> Self { self.with_branch_point(begins) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_truncation_beyond`")]
    pub fn reaching(self, reach: Lsn) -> Self { self.with_truncation_beyond(reach) }
    #[deprecated(since = "0.3.0", note = "renamed to `handle_event`")]
    pub fn on(&mut self, event: crate::recovery::Event) -> Result<(), crate::recovery::RecoveryError> { self.handle_event(event) }
    #[deprecated(since = "0.3.0", note = "renamed to `awaits_obsolete_range_reports`")]
    pub fn waits_for_obsolete(&self) -> bool { self.awaits_obsolete_range_reports() }
    #[deprecated(since = "0.3.0", note = "renamed to `keep_all_truncation_ranges`")]
    pub fn keep_ranges(&mut self) -> Result<(), crate::recovery::RecoveryError> { self.keep_all_truncation_ranges() }
    #[deprecated(since = "0.3.0", note = "renamed to `needs_unreachable_segment`")]
    pub fn stuck(&self) -> bool { self.needs_unreachable_segment() }
    #[deprecated(since = "0.3.0", note = "renamed to `first_group_without_quorum`")]
    pub fn lacking(&self) -> Option<(usize, usize, usize)> { self.first_group_without_quorum() }
}

#[rustfmt::skip]
impl crate::tracker::Tracker {
    #[deprecated(since = "0.3.0", note = "renamed to `record_ack`")]
    pub fn ack(&mut self, index: usize, member: usize, scl: Lsn) -> bool { self.record_ack(index, member, scl) }
    #[deprecated(since = "0.3.0", note = "renamed to `add_sealed_batch`")]
    pub fn sealed(&mut self, batch: crate::tracker::SealedBatch) { self.add_sealed_batch(batch) }
    #[deprecated(since = "0.3.0", note = "renamed to `finish_round`")]
    pub fn round_end(&mut self, last: Lsn) { self.finish_round(last) }
    #[deprecated(since = "0.3.0", note = "renamed to `reset_member`")]
    pub fn reuse(&mut self, group: usize, member: usize) { self.reset_member(group, member) }
    #[deprecated(since = "0.3.0", note = "renamed to `pending_batch_count`")]
    pub fn pending(&self) -> usize { self.pending_batch_count() }
}
