//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use sextant_redo::wire::{Epochs, Reply, SegmentError, SegmentState};
use sextant_redo::{
    BatchHeader, Lsn, MembershipEpoch, NodeId, PageId, SegmentId, SegmentKind, TruncationRange, VolumeEpoch,
};

use crate::NodeError;
use crate::core::gossip::{Gossip, LocalState, Step};
use crate::core::tail::PeerReports;
use crate::core::{
    BatchTruncation, BlockBytes, BlockMismatchError, BlockWrite, Chain, CopyProgress, Coverage,
    DeferredReply, Entry, EpochLogIndex, LogAddress, MapBlock, PageBase, PageCopyState, PageIndex, PageMap,
    PagePlan, PageReadRequest, PendingRecord, Segment, SegmentCheckpoint, Slot, Store, StoredBatch,
};
use crate::disk::{AlignedBuf, SlabAllocator, ZeroFillLimit, ZeroFillPacer};
use crate::log::{GroupHeader, HotLog, LogCache};
use crate::node::Node;
use crate::recovery::{LogScan, RecoveryError};

#[rustfmt::skip]
impl BlockBytes {
    #[deprecated(since = "0.3.0", note = "renamed to `from_bytes_checked`")]
    pub fn check(bytes: &[u8], wanted: MapBlock) -> Result<BlockBytes, BlockMismatchError> { Self::from_bytes_checked(bytes, wanted) }
}

#[rustfmt::skip]
impl Chain {
    #[deprecated(since = "0.3.0", note = "renamed to `batches_after`")]
    pub fn above(&self, after: Lsn) -> impl Iterator<Item = &StoredBatch> + '_ { self.batches_after(after) }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_copied_up_to`")]
    pub fn copied(&mut self, point: Lsn) { self.mark_copied_up_to(point) }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_below`")]
    pub fn forget_below(&mut self, floor: LogAddress) -> Lsn { self.discard_below(floor) }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_up_to_lsn`")]
    pub fn give_up(&mut self, point: Lsn) { self.discard_up_to_lsn(point) }
    #[deprecated(since = "0.3.0", note = "renamed to `highest_lsn`")]
    pub fn highest(&self) -> Lsn { self.highest_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `highest_lsn_below`")]
    pub fn highest_below(&self, floor: LogAddress) -> Lsn { self.highest_lsn_below(floor) }
    #[deprecated(since = "0.3.0", note = "renamed to `restore_batch`")]
    pub fn put_back(&mut self, batch: StoredBatch, fresh: Vec<Lsn>) { self.restore_batch(batch, fresh) }
    #[deprecated(since = "0.3.0", note = "renamed to `checkpoint_batches`")]
    pub fn stored(&self) -> impl Iterator<Item = (&StoredBatch, &[Lsn])> + '_ { self.checkpoint_batches() }
    #[deprecated(since = "0.3.0", note = "renamed to `on_vdl_advanced`")]
    pub fn vdl_moved(&mut self, vdl: Lsn) { self.on_vdl_advanced(vdl) }
}

#[rustfmt::skip]
impl Coverage {
    #[deprecated(since = "0.3.0", note = "renamed to `complete_lsn`")]
    pub fn complete_to(&self) -> Lsn { self.complete_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `highest_lsn`")]
    pub fn highest(&self) -> Lsn { self.highest_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `hole_count`")]
    pub fn holes(&self) -> usize { self.hole_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `contiguous_end`")]
    pub fn reaches(&self, from: Lsn) -> Lsn { self.contiguous_end(from) }
}

#[rustfmt::skip]
impl Entry {
    #[deprecated(since = "0.3.0", note = "renamed to `HEADER_SIZE`")]
    pub const HEADER: usize = Self::HEADER_SIZE;
}

#[rustfmt::skip]
impl EpochLogIndex {
    #[deprecated(since = "0.3.0", note = "renamed to `set_replay_start`")]
    pub fn begin_at(&mut self, from: LogAddress) { self.set_replay_start(from) }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_below`")]
    pub fn forget_below(&mut self, floor: LogAddress) { self.discard_below(floor) }
    #[deprecated(since = "0.3.0", note = "renamed to `obsolete_epochs`")]
    pub fn obsolete(&self, ranges: &[TruncationRange]) -> Vec<VolumeEpoch> { self.obsolete_epochs(ranges) }
}

#[rustfmt::skip]
impl Gossip {
    #[deprecated(since = "0.3.0", note = "renamed to `on_no_progress`")]
    pub fn on_rest(&mut self, now: Duration) { self.on_no_progress(now) }
    #[deprecated(since = "0.3.0", note = "renamed to `on_peer_state`")]
    pub fn on_state(&mut self, mine: &LocalState, theirs: &SegmentState, peer: SegmentKind, peers: usize) -> Step { self.on_peer_state(mine, theirs, peer, peers) }
    #[deprecated(since = "0.3.0", note = "renamed to `next_peer`")]
    pub fn peer(&self, peers: usize) -> usize { self.next_peer(peers) }
}

#[rustfmt::skip]
impl GroupHeader {
    #[deprecated(since = "0.3.0", note = "renamed to `has_group_prefix`")]
    pub fn looks_begun(bytes: &[u8], sequence: u64) -> bool { Self::has_group_prefix(bytes, sequence) }
    #[deprecated(since = "0.3.0", note = "renamed to `size_on_disk`")]
    pub fn space(&self) -> usize { self.size_on_disk() }
}

#[rustfmt::skip]
impl HotLog {
    #[deprecated(since = "0.3.0", note = "renamed to `bytes_used_from_file`")]
    pub fn bytes_from(&self, first: u32) -> u64 { self.bytes_used_from_file(first) }
    #[deprecated(since = "0.3.0", note = "renamed to `remove_file`")]
    pub fn forget_file(&mut self, number: u32) { self.remove_file(number) }
    #[deprecated(since = "0.3.0", note = "renamed to `next_file_number`")]
    pub fn next_number(&self) -> u32 { self.next_file_number() }
    #[deprecated(since = "0.3.0", note = "renamed to `zero_fill_target`")]
    pub fn spare_due(&self) -> u64 { self.zero_fill_target() }
    #[deprecated(since = "0.3.0", note = "renamed to `spare_file_count`")]
    pub fn spares(&self) -> usize { self.spare_file_count() }
}

#[rustfmt::skip]
impl LocalState {
    #[deprecated(since = "0.3.0", note = "renamed to `is_missing_data`")]
    pub fn is_wanting(&self) -> bool { self.is_missing_data() }
    #[deprecated(since = "0.3.0", note = "renamed to `from_segment`")]
    pub fn of(segment: &Segment) -> LocalState { Self::from_segment(segment) }
}

#[rustfmt::skip]
impl LogCache {
    #[deprecated(since = "0.3.0", note = "renamed to `eviction_horizon`")]
    pub fn leaves_soon(&self) -> LogAddress { self.eviction_horizon() }
    #[deprecated(since = "0.3.0", note = "renamed to `oldest_address`")]
    pub fn oldest(&self) -> Option<LogAddress> { self.oldest_address() }
}

#[rustfmt::skip]
impl LogScan {
    #[deprecated(since = "0.3.0", note = "renamed to `scan_file`")]
    pub fn file(&mut self, number: u32, bytes: &Bytes, apply: &mut (dyn FnMut(&crate::core::Entry, crate::core::LogAddress) -> Result<(), RecoveryError> + '_)) -> Result<(), RecoveryError> { self.scan_file(number, bytes, apply) }
}

#[rustfmt::skip]
impl Node {
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_failure`")]
    pub async fn failed(&self) -> NodeError { self.wait_for_failure().await }
    #[deprecated(since = "0.3.0", note = "renamed to `flush_replies`")]
    pub fn send(&self, connection: u64) { self.flush_replies(connection) }
}

#[rustfmt::skip]
impl PageIndex {
    #[deprecated(since = "0.3.0", note = "renamed to `pending_summary`")]
    pub fn chain(&self, page: PageId) -> Option<(LogAddress, usize)> { self.pending_summary(page) }
    #[deprecated(since = "0.3.0", note = "renamed to `truncate`")]
    pub fn cut(&mut self, cuts: &[BatchTruncation]) { self.truncate(cuts) }
    #[deprecated(since = "0.3.0", note = "renamed to `load_block`")]
    pub fn load(&mut self, block: MapBlock, bytes: BlockBytes) -> bool { self.load_block(block, bytes) }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_materialized`")]
    pub fn materialized(&mut self, page: PageId, base: PageBase) -> Result<Option<PageBase>, MapBlock> { self.mark_materialized(page, base) }
    #[deprecated(since = "0.3.0", note = "renamed to `pending_record_count`")]
    pub fn pending_records(&self) -> usize { self.pending_record_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `restore_pending`")]
    pub fn put_back(&mut self, page: PageId, chain: Vec<PendingRecord>) { self.restore_pending(page, chain) }
    #[deprecated(since = "0.3.0", note = "renamed to `pending_up_to`")]
    pub fn ready(&self, page: PageId, lsn: Lsn) -> &[PendingRecord] { self.pending_up_to(page, lsn) }
    #[deprecated(since = "0.3.0", note = "renamed to `rebuild_block`")]
    pub fn rebuild(&mut self, lost: MapBlock, images: &[(PageId, PageBase)]) -> bool { self.rebuild_block(lost, images) }
    #[deprecated(since = "0.3.0", note = "renamed to `pages_pending_in_batch`")]
    pub fn waiting_for(&self, at: LogAddress) -> Vec<(PageId, Lsn)> { self.pages_pending_in_batch(at) }
}

#[rustfmt::skip]
impl PageMap {
    #[deprecated(since = "0.3.0", note = "renamed to `cached_block_count`")]
    pub fn cached_blocks(&self) -> usize { self.cached_block_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `copy_dirty_blocks`")]
    pub fn changed(&mut self, limit: usize) -> Vec<BlockWrite> { self.copy_dirty_blocks(limit) }
    #[deprecated(since = "0.3.0", note = "renamed to `dirty_block_count`")]
    pub fn dirty_blocks(&self) -> usize { self.dirty_block_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `invalidate_checksum`")]
    pub fn disbelieve(&mut self, lost: MapBlock, error: &BlockMismatchError) { self.invalidate_checksum(lost, error) }
    #[deprecated(since = "0.3.0", note = "renamed to `evict_one`")]
    pub fn give_up_one(&mut self) -> bool { self.evict_one() }
    #[deprecated(since = "0.3.0", note = "renamed to `block_numbers_from`")]
    pub fn numbers_from(&self, number: u64) -> impl Iterator<Item = u64> + '_ { self.block_numbers_from(number) }
    #[deprecated(since = "0.3.0", note = "renamed to `block_location`")]
    pub fn place(&self, number: u64) -> Option<MapBlock> { self.block_location(number) }
    #[deprecated(since = "0.3.0", note = "renamed to `evict`")]
    pub fn unload(&mut self, number: u64) { self.evict(number) }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_for_rewrite`")]
    pub fn write_again(&mut self, number: u64) -> bool { self.mark_for_rewrite(number) }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_written`")]
    pub fn written(&mut self, out: &BlockWrite, slot: Slot) -> Option<Slot> { self.mark_written(out, slot) }
}

#[rustfmt::skip]
impl PeerReports {
    #[deprecated(since = "0.3.0", note = "renamed to `restart_lsn`")]
    pub fn beginning(&self, membership: MembershipEpoch, full: &[NodeId], reach: Lsn) -> Option<Lsn> { self.restart_lsn(membership, full, reach) }
    #[deprecated(since = "0.3.0", note = "renamed to `safe_discard_lsn`")]
    pub fn safe(&self, membership: MembershipEpoch, full: &[NodeId]) -> Lsn { self.safe_discard_lsn(membership, full) }
}

#[rustfmt::skip]
impl PendingRecord {
    #[deprecated(since = "0.3.0", note = "renamed to `address`")]
    pub fn at(&self) -> LogAddress { self.address() }
}

#[rustfmt::skip]
impl Segment {
    #[deprecated(since = "0.3.0", note = "renamed to `accept_vdl_and_pgmrpl`")]
    pub fn advance(&mut self, epochs: Epochs, vdl: Lsn, pgmrpl: Lsn) -> Result<bool, SegmentError> { self.accept_vdl_and_pgmrpl(epochs, vdl, pgmrpl) }
    #[deprecated(since = "0.3.0", note = "renamed to `apply_copy_progress`")]
    pub fn apply_copied(&mut self, copied: &CopyProgress) { self.apply_copy_progress(copied) }
    #[deprecated(since = "0.3.0", note = "renamed to `check_current_writer`")]
    pub fn check_current(&self, epochs: Epochs) -> Result<(), SegmentError> { self.check_current_writer(epochs) }
    #[deprecated(since = "0.3.0", note = "renamed to `copy_in_progress`")]
    pub fn copying(&self) -> Option<PageCopyState> { self.copy_in_progress() }
    #[deprecated(since = "0.3.0", note = "renamed to `admission_epochs`")]
    pub fn door(&self) -> Epochs { self.admission_epochs() }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_below`")]
    pub fn forget_below(&mut self, floor: LogAddress) { self.discard_below(floor) }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_unwritten`")]
    pub fn forget_waiting(&mut self) { self.discard_unwritten() }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_tail_log`")]
    pub fn give_up(&mut self, safe: Lsn) { self.discard_tail_log(safe) }
    #[deprecated(since = "0.3.0", note = "renamed to `has_current_truncations`")]
    pub fn is_cleared(&self) -> bool { self.has_current_truncations() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_needed_for_recovery`")]
    pub fn is_needed_by_opening(&self, header: &BatchHeader) -> bool { self.is_needed_for_recovery(header) }
    #[deprecated(since = "0.3.0", note = "renamed to `must_bypass_backpressure`")]
    pub fn is_required(&self, header: &BatchHeader, vdl_stands_still: bool) -> bool { self.must_bypass_backpressure(header, vdl_stands_still) }
    #[deprecated(since = "0.3.0", note = "renamed to `gc_horizon`")]
    pub fn last_collected(&self) -> Lsn { self.gc_horizon() }
    #[deprecated(since = "0.3.0", note = "renamed to `last_file_pinning_truncations`")]
    pub fn last_file_of_many_ranges(&self) -> Option<u32> { self.last_file_pinning_truncations() }
    #[deprecated(since = "0.3.0", note = "renamed to `raise_vdl_and_pgmrpl`")]
    pub fn learn(&mut self, vdl: Lsn, pgmrpl: Lsn) { self.raise_vdl_and_pgmrpl(vdl, pgmrpl) }
    #[deprecated(since = "0.3.0", note = "renamed to `raise_vdl_and_pgmrpl_from_header`")]
    pub fn learn_points(&mut self, header: &BatchHeader) { self.raise_vdl_and_pgmrpl_from_header(header) }
    #[deprecated(since = "0.3.0", note = "renamed to `materialize_limit`")]
    pub fn materialize_cap(&self) -> Lsn { self.materialize_limit() }
    #[deprecated(since = "0.3.0", note = "renamed to `to_checkpoint`")]
    pub fn parts(&self, floor: LogAddress) -> SegmentCheckpoint { self.to_checkpoint(floor) }
    #[deprecated(since = "0.3.0", note = "renamed to `restore_batch`")]
    pub fn put_back(&mut self, batch: StoredBatch, fresh: Vec<Lsn>) { self.restore_batch(batch, fresh) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_replay_start`")]
    pub fn read_log_from(&mut self, from: LogAddress) { self.set_replay_start(from) }
    #[deprecated(since = "0.3.0", note = "renamed to `adopt_membership_epoch`")]
    pub fn take_over(&mut self, epochs: Epochs) -> Option<Epochs> { self.adopt_membership_epoch(epochs) }
}

#[rustfmt::skip]
impl SlabAllocator {
    #[deprecated(since = "0.3.0", note = "renamed to `allocate`")]
    pub fn buffer(&mut self, len: usize) -> AlignedBuf { self.allocate(len) }
}

#[rustfmt::skip]
impl Store {
    #[deprecated(since = "0.3.0", note = "renamed to `first_file_with_pending_records`")]
    pub fn first_file_pending(&self, from: u32) -> Option<u32> { self.first_file_with_pending_records(from) }
    #[deprecated(since = "0.3.0", note = "renamed to `build_reply`")]
    pub fn answer(&self, answer: DeferredReply) -> Reply { self.build_reply(answer) }
    #[deprecated(since = "0.3.0", note = "renamed to `batch_count`")]
    pub fn batches(&self) -> usize { self.batch_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `batch_count_below`")]
    pub fn batches_below(&self, file: u32) -> usize { self.batch_count_below(file) }
    #[deprecated(since = "0.3.0", note = "renamed to `creation_address`")]
    pub fn birth(&self, id: SegmentId) -> Option<LogAddress> { self.creation_address(id) }
    #[deprecated(since = "0.3.0", note = "renamed to `truncation_generation`")]
    pub fn cuts(&self) -> u64 { self.truncation_generation() }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_below`")]
    pub fn forget_below(&mut self, floor: LogAddress) { self.discard_below(floor) }
    #[deprecated(since = "0.3.0", note = "renamed to `discard_unwritten`")]
    pub fn forget_waiting(&mut self) { self.discard_unwritten() }
    #[deprecated(since = "0.3.0", note = "renamed to `evict_map_blocks`")]
    pub fn give_up_blocks(&mut self, max: usize) { self.evict_map_blocks(max) }
    #[deprecated(since = "0.3.0", note = "renamed to `is_current_incarnation`")]
    pub fn is_of_now(&self, id: SegmentId, at: LogAddress) -> bool { self.is_current_incarnation(id, at) }
    #[deprecated(since = "0.3.0", note = "renamed to `last_file_pinning_truncations`")]
    pub fn last_file_of_many_ranges(&self) -> Option<u32> { self.last_file_pinning_truncations() }
    #[deprecated(since = "0.3.0", note = "renamed to `map_block_counts`")]
    pub fn map_blocks(&self) -> (usize, usize) { self.map_block_counts() }
    #[deprecated(since = "0.3.0", note = "renamed to `pending_record_count`")]
    pub fn pending_records(&self) -> usize { self.pending_record_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `replan_read`")]
    pub fn plan_again(&self, wanted: PageReadRequest) -> Option<PagePlan> { self.replan_read(wanted) }
}

#[rustfmt::skip]
impl ZeroFillPacer {
    #[deprecated(since = "0.3.0", note = "renamed to `raise_target`")]
    pub fn due(&self, bytes: u64) { self.raise_target(bytes) }
    #[deprecated(since = "0.3.0", note = "renamed to `limit_handle`")]
    pub fn pace(&self) -> Arc<ZeroFillLimit> { self.limit_handle() }
}
