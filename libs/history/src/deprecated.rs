//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::ops::Range;

use bytes::Bytes;
use sextant_redo::{Batch, Lsn, Page, PageId, PgId, Truncations};

use crate::archive::{Archive, ArchiveError, EncryptedArchive, MemoryArchive};
use crate::fold::{Fold, FoldError};
use crate::list::{RunInfo, RunList, Sweep, VolumeDescription};
use crate::log::ArchivedRecord;
use crate::page::{ChainError, GroupHistory, PageChain, PageHistoryError};
use crate::run::{
    Entry, Merge, ReadError, Run, RunBuilder, RunError, RunHeader, RunWriter, TimeTableEntry, WriteError,
};
use crate::volume::{VolumeHistory, VolumeHistoryError};

#[rustfmt::skip]
impl ArchiveError {
    #[deprecated(since = "0.3.0", note = "renamed to `is_key_error`")]
    pub fn is_locked(&self) -> bool { self.is_key_error() }
}

#[rustfmt::skip]
impl EncryptedArchive {
    #[deprecated(since = "0.3.0", note = "renamed to `is_encrypted`")]
    pub async fn protects(&self, volume: (sextant_redo::ClusterId, sextant_redo::VolumeId)) -> Result<bool, ArchiveError> { self.is_encrypted(volume).await }
}

#[rustfmt::skip]
impl Fold {
    #[deprecated(since = "0.3.0", note = "renamed to `supply_input`")]
    pub fn give(&mut self, run: usize, bytes: &Bytes) -> Result<(), FoldError> { self.supply_input(run, bytes) }
}

#[rustfmt::skip]
impl GroupHistory<'_> {
    #[deprecated(since = "0.3.0", note = "renamed to `reconstruct_page`")]
    pub async fn page(&self, page: PageId, point: Lsn, last: Lsn) -> Result<crate::page::PastPage, PageHistoryError> { self.reconstruct_page(page, point, last).await }
    #[deprecated(since = "0.3.0", note = "renamed to `own_copy_of_origin_page`")]
    pub async fn before_branch(&self, page: PageId, point: Lsn) -> Result<Option<Page>, PageHistoryError> { self.own_copy_of_origin_page(page, point).await }
    #[deprecated(since = "0.3.0", note = "renamed to `lsns_at_second`")]
    pub async fn points_at(&self, second: u32) -> Result<Vec<Lsn>, ReadError> { self.lsns_at_second(second).await }
}

#[rustfmt::skip]
impl<'a> GroupHistory<'a> {
    #[deprecated(since = "0.3.0", note = "renamed to `check_restorable`")]
    pub fn check(&self, point: Lsn) -> Result<(), PageHistoryError> { self.check_restorable(point) }
}

#[rustfmt::skip]
impl MemoryArchive {
    #[deprecated(since = "0.3.0", note = "renamed to `corrupt`")]
    pub fn spoil(&self, object: &str, how: impl FnOnce(&mut Vec<u8>)) { self.corrupt(object, how) }
}

#[rustfmt::skip]
impl Merge {
    #[deprecated(since = "0.3.0", note = "renamed to `next_step`")]
    pub fn pull(&mut self) -> Result<crate::run::MergeStep, RunError> { self.next_step() }
    #[deprecated(since = "0.3.0", note = "renamed to `supply_input`")]
    pub fn give(&mut self, run: usize, bytes: &Bytes) -> Result<Option<RunHeader>, RunError> { self.supply_input(run, bytes) }
    #[deprecated(since = "0.3.0", note = "renamed to `time_table`")]
    pub fn seconds(&self) -> Vec<TimeTableEntry> { self.time_table() }
}

#[rustfmt::skip]
impl PageChain {
    #[deprecated(since = "0.3.0", note = "renamed to `has_base`")]
    pub fn is_grounded(&self) -> bool { self.has_base() }
    #[deprecated(since = "0.3.0", note = "renamed to `add_older_entries`")]
    pub fn take(&mut self, entries: &[Entry]) -> Result<(), ChainError> { self.add_older_entries(entries) }
}

#[rustfmt::skip]
impl Run {
    #[deprecated(since = "0.3.0", note = "renamed to `verify_chunks`")]
    pub async fn check(&self, archive: &dyn Archive, chunks: Range<usize>) -> Result<(), ReadError> { self.verify_chunks(archive, chunks).await }
    #[deprecated(since = "0.3.0", note = "renamed to `chunk_count`")]
    pub fn chunks(&self) -> usize { self.chunk_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `chunks_for_page`")]
    pub fn chunks_of(&self, page: PageId, point: Lsn) -> Range<usize> { self.chunks_for_page(page, point) }
    #[deprecated(since = "0.3.0", note = "renamed to `read_entries`")]
    pub async fn entries(&self, archive: &dyn Archive, chunks: Range<usize>) -> Result<Vec<Entry>, ReadError> { self.read_entries(archive, chunks).await }
    #[deprecated(since = "0.3.0", note = "renamed to `contains_page`")]
    pub fn has(&self, page: PageId) -> bool { self.contains_page(page) }
    #[deprecated(since = "0.3.0", note = "renamed to `memory_bytes`")]
    pub fn memory(&self) -> u64 { self.memory_bytes() }
    #[deprecated(since = "0.3.0", note = "renamed to `byte_range`")]
    pub fn place_of(&self, chunks: Range<usize>) -> Range<u64> { self.byte_range(chunks) }
    #[deprecated(since = "0.3.0", note = "renamed to `time_table`")]
    pub fn seconds(&self) -> &[TimeTableEntry] { self.time_table() }
}

#[rustfmt::skip]
impl RunBuilder {
    #[deprecated(since = "0.3.0", note = "renamed to `add_batch`")]
    pub fn batch(&mut self, batch: &Batch, to: Lsn, void: &Truncations) { self.add_batch(batch, to, void) }
    #[deprecated(since = "0.3.0", note = "renamed to `pages_needing_image`")]
    pub fn busy_pages(&self, bytes: usize) -> Vec<PageId> { self.pages_needing_image(bytes) }
    #[deprecated(since = "0.3.0", note = "renamed to `add_image`")]
    pub fn image(&mut self, image: &Page, complete: Lsn) -> Result<(), WriteError> { self.add_image(image, complete) }
    #[deprecated(since = "0.3.0", note = "renamed to `add_record`")]
    pub fn record(&mut self, page: PageId, lsn: Lsn, bytes: Bytes) { self.add_record(page, lsn, bytes) }
    #[deprecated(since = "0.3.0", note = "renamed to `add_second`")]
    pub fn second(&mut self, second: u32, cpl: Lsn) { self.add_second(second, cpl) }
}

#[rustfmt::skip]
impl RunInfo {
    #[deprecated(since = "0.3.0", note = "renamed to `is_needed_at`")]
    pub fn serves(&self, point: Lsn) -> bool { self.is_needed_at(point) }
}

#[rustfmt::skip]
impl RunList {
    #[deprecated(since = "0.3.0", note = "renamed to `restorable_from_lsn`")]
    pub fn complete_from(&self) -> Option<Lsn> { self.restorable_from_lsn() }
    #[deprecated(since = "0.3.0", note = "renamed to `contiguous_from`")]
    pub fn joined_from(&self) -> Lsn { self.contiguous_from() }
}

#[rustfmt::skip]
impl RunWriter {
    #[deprecated(since = "0.3.0", note = "renamed to `ready_bytes`")]
    pub fn ready(&self) -> usize { self.ready_bytes() }
    #[deprecated(since = "0.3.0", note = "renamed to `take_output`")]
    pub fn take(&mut self, bytes: usize) -> Bytes { self.take_output(bytes) }
}

#[rustfmt::skip]
impl Sweep {
    #[deprecated(since = "0.3.0", note = "renamed to `is_complete_at`")]
    pub fn complete_at(&self, point: Lsn) -> bool { self.is_complete_at(point) }
    #[deprecated(since = "0.3.0", note = "renamed to `overlaps_run`")]
    pub fn reaches(&self, run: &RunInfo) -> bool { self.overlaps_run(run) }
}

#[rustfmt::skip]
impl VolumeHistory<'_> {
    #[deprecated(since = "0.3.0", note = "renamed to `reconstruct_page`")]
    pub async fn page(&self, page: PageId, point: Lsn) -> Result<crate::page::PastPage, PageHistoryError> { self.reconstruct_page(page, point).await }
    #[deprecated(since = "0.3.0", note = "renamed to `contiguous_from`")]
    pub fn joined_from(&self) -> Lsn { self.contiguous_from() }
    #[deprecated(since = "0.3.0", note = "renamed to `log_after`")]
    pub async fn log_behind(&self, after: Lsn, bytes: usize) -> Result<Vec<ArchivedRecord>, VolumeHistoryError> { self.log_after(after, bytes).await }
    #[deprecated(since = "0.3.0", note = "renamed to `newest_point_within_budget`")]
    pub async fn newest_within(&self, bytes: u64) -> Result<Lsn, VolumeHistoryError> { self.newest_point_within_budget(bytes).await }
    #[deprecated(since = "0.3.0", note = "renamed to `written_pages`")]
    pub async fn pages(&self, point: Lsn) -> Result<Vec<(Lsn, PageId)>, VolumeHistoryError> { self.written_pages(point).await }
}

#[rustfmt::skip]
impl<'a> VolumeHistory<'a> {
    #[deprecated(since = "0.3.0", note = "renamed to `description`")]
    pub fn about(&self) -> &VolumeDescription { self.description() }
    #[deprecated(since = "0.3.0", note = "renamed to `archived_lsn`")]
    pub fn archived(&self, pg: PgId) -> Lsn { self.archived_lsn(pg) }
    #[deprecated(since = "0.3.0", note = "renamed to `own_copy_of_origin_page`")]
    pub async fn before_branch(&self, page: PageId, point: Lsn) -> Result<Option<Page>, PageHistoryError> { self.own_copy_of_origin_page(page, point).await }
    #[deprecated(since = "0.3.0", note = "renamed to `check_restorable`")]
    pub fn check(&self, point: Lsn) -> Result<(), VolumeHistoryError> { self.check_restorable(point) }
    #[deprecated(since = "0.3.0", note = "renamed to `lsn_at_second`")]
    pub async fn point_at(&self, second: u32) -> Result<Lsn, VolumeHistoryError> { self.lsn_at_second(second).await }
    #[deprecated(since = "0.3.0", note = "renamed to `time_range_seconds`")]
    pub fn seconds(&self) -> Option<[u32; 2]> { self.time_range_seconds() }
}

#[rustfmt::skip]
impl crate::archive::StoredArchive {
    #[deprecated(since = "0.3.0", note = "renamed to `open_folder`")]
    pub fn folder(folder: &std::path::Path) -> Result<Self, ArchiveError> { Self::open_folder(folder) }
}

#[rustfmt::skip]
impl PageHistoryError {
    #[deprecated(since = "0.3.0", note = "renamed to `is_run_list_stale`")]
    pub fn is_stale(&self) -> bool { self.is_run_list_stale() }
}

#[rustfmt::skip]
impl crate::run::FinishedRun {
    #[deprecated(since = "0.3.0", note = "renamed to `run_list_entry`")]
    pub fn info(&self, number: u64, random: u64) -> RunInfo { self.run_list_entry(number, random) }
}
