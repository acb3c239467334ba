//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::sync::Arc;

use sextant_redo::excerpt::{FilteredPage, Selection};
use sextant_redo::{Lsn, PageId};
use sextant_volume_interface::LogStore;

use crate::btree::free::FreeProgress;
use crate::btree::{PositionHint, RunEntry, RunFilter, Tree};
use crate::buffer::{BufferPool, FrameLocation, PendingFilteredPages, Step, StorageError};
use crate::mtr::{MiniTxn, PageHandle};

#[rustfmt::skip]
impl BufferPool {
    #[deprecated(since = "0.3.0", note = "renamed to `write_with_lsn_callback`")]
    pub fn write_with<T>(&self, step: impl FnMut(&mut MiniTxn<'_>) -> Step<T> + Send, on_lsn: impl FnMut(Lsn) + Send) -> impl Future<Output = Result<(T, Lsn), StorageError>> { self.write_with_lsn_callback(step, on_lsn) }
    #[deprecated(since = "0.3.0", note = "renamed to `prewarm`")]
    pub async fn fetch_ahead(self: &Arc<Self>, pages: &[PageId]) -> Result<usize, StorageError> { self.prewarm(pages).await }
    #[deprecated(since = "0.3.0", note = "renamed to `clear_leaf_hints`")]
    pub fn forget_hints(&self) { self.clear_leaf_hints() }
    #[deprecated(since = "0.3.0", note = "renamed to `has_free_frame`")]
    pub fn has_room(&self) -> bool { self.has_free_frame() }
    #[deprecated(since = "0.3.0", note = "renamed to `release_bulk_read_frame`")]
    pub fn let_go(&self, spot: FrameLocation) { self.release_bulk_read_frame(spot) }
    #[deprecated(since = "0.3.0", note = "renamed to `rebind_store`")]
    pub fn moved_to(self, store: Arc<dyn LogStore>) -> Arc<BufferPool> { self.rebind_store(store) }
    #[deprecated(since = "0.3.0", note = "renamed to `request_filtered_pages`")]
    pub fn order_excerpts(self: &Arc<Self>, leaves: &[PageId], in_all: usize, selection: &Arc<Selection>) -> PendingFilteredPages { self.request_filtered_pages(leaves, in_all, selection) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_leaf_hints_paused`")]
    pub fn pause_hints(&self, paused: bool) { self.set_leaf_hints_paused(paused) }
    #[deprecated(since = "0.3.0", note = "renamed to `prefetch`")]
    pub fn read_ahead(self: &Arc<Self>, pages: &[PageId], in_all: usize) { self.prefetch(pages, in_all) }
    #[deprecated(since = "0.3.0", note = "renamed to `take_referenced_page_count`")]
    pub fn take_references(&self) -> usize { self.take_referenced_page_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `page_hit_counts`")]
    pub fn uses(&self) -> impl Iterator<Item = (Option<PageId>, u64)> { self.page_hit_counts() }
    #[deprecated(since = "0.3.0", note = "renamed to `write_with_reservation`")]
    pub fn write_much<T>(&self, bytes: u64, step: impl FnMut(&mut MiniTxn<'_>) -> Step<T> + Send) -> impl Future<Output = Result<(T, Lsn), StorageError>> { self.write_with_reservation(bytes, step) }
}

#[rustfmt::skip]
impl<'a> MiniTxn<'a> {
    #[deprecated(since = "0.3.0", note = "renamed to `make_staged_visible`")]
    pub fn refresh(&mut self, h: PageHandle) { self.make_staged_visible(h) }
    #[deprecated(since = "0.3.0", note = "renamed to `copy_from_origin`")]
    pub fn bring(&mut self, h: PageHandle) { self.copy_from_origin(h) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_image`")]
    pub fn image(&mut self, h: PageHandle, body: &[u8]) { self.set_image(h, body) }
}

#[rustfmt::skip]
impl PendingFilteredPages {
    #[deprecated(since = "0.3.0", note = "renamed to `wait`")]
    pub async fn arrive(self, pool: &BufferPool) -> Vec<(PageId, Option<FilteredPage>)> { self.wait(pool).await }
}

#[rustfmt::skip]
impl PositionHint {
    #[deprecated(since = "0.3.0", note = "renamed to `is_scattered`")]
    pub fn is_apart(&self) -> bool { self.is_random_access() }
}

#[rustfmt::skip]
impl Tree {
    #[deprecated(since = "0.3.0", note = "renamed to `insert_sorted`")]
    pub fn insert_run(&self, mtr: &mut MiniTxn<'_>, run: &[RunEntry<'_>], admit: &mut RunFilter<'_>) -> Step<usize> { self.insert_sorted(mtr, run, admit) }
    #[deprecated(since = "0.3.0", note = "renamed to `free_page_batch`")]
    pub fn free_some(&self, mtr: &mut MiniTxn<'_>) -> Step<FreeProgress> { self.free_page_batch(mtr) }
}
