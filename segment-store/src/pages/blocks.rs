//! Stores page map blocks and the checkpoint's list of pending records in page store slots.
//!
//! A plan (`PagePlan`) names the image and the records from which a page is built. Invariant: a plan that refers to an uncached
//! block is made under a pin, so the block's slot is not reused before it has been read. The plan describes the page as of
//! planning time, even if the map has changed since.

use std::cell::RefCell;

use sextant_redo::wire::SegmentError;
use sextant_redo::{PAGE_SIZE, PageId, SegmentId};

use crate::NodeError;
use crate::core::{
    BlockBytes, BlockMismatchError, BlockWrite, MapBlock, MapLookup, PageBase, PagePlan, Slot, Store,
};
use crate::disk::{Disk, LocalFuture, join_all};
use crate::metrics::METRICS;
use crate::recovery::RecoveryError;

use super::PageStoreEvent;
use super::node_pages::NodePages;
use super::store::{self, PageStore, Priority};

/// The maximum number of blocks or list pieces transferred concurrently.
const AT_ONCE: usize = 128;

/// One piece, of up to 8 KiB, of the checkpoint's list of pending records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PendingListPiece {
    pub(crate) slot: Slot,
    pub(crate) crc: u32,
}

impl NodePages {
    /// Reads a block of the page map and verifies it.
    pub(crate) async fn read_block(&self, block: MapBlock) -> Result<BlockBytes, SegmentError> {
        let damaged = |what: String| SegmentError::Damaged {
            what: format!("offset {} of the page store: {what}", block.slot.offset()),
        };
        let [base, delta] =
            self.read_pair(block.slots()).await.map_err(|error| damaged(error.to_string()))?;
        BlockBytes::decode(&base, &delta, block).map_err(|error| damaged(error.to_string()))
    }

    /// Completes a page's build plan by reading its page map block, which is not in memory. The caller must hold a pin taken
    /// before the plan was made.
    pub(crate) async fn resolve_plan(
        &self,
        segment: SegmentId,
        plan: &mut PagePlan,
    ) -> Result<(), SegmentError> {
        if let Some(block) = plan.block {
            let bytes = self.read_block(block).await?;
            plan.resolve(&bytes);
            self.cache_block(segment, block, bytes);
        }
        Ok(())
    }

    /// Completes several plans, reading each map block once for adjacent plans. Plans whose block cannot be read are left
    /// unchanged.
    pub(crate) async fn resolve_plans(&self, segment: SegmentId, plans: &mut [PagePlan]) {
        for some in plans.chunk_by_mut(|plan, next| plan.block == next.block) {
            let Some(block) = some.first().and_then(|plan| plan.block) else { continue };
            if let Ok(bytes) = self.read_block(block).await {
                some.iter_mut().for_each(|plan| plan.resolve(&bytes));
                self.cache_block(segment, block, bytes);
            }
        }
    }

    /// Caches a page map block, evicting others to stay within the budget.
    fn cache_block(&self, segment: SegmentId, block: MapBlock, bytes: BlockBytes) {
        let mut segments = self.segments.borrow_mut();
        // Evict first, so that the new block is not the one evicted.
        segments.evict_map_blocks(self.context.options.map_blocks_max.saturating_sub(1));
        if let Some(slot) = segments.segment_mut(segment) {
            slot.pages.load_block(block, bytes);
        }
    }

    /// Loads the map block that covers `page`.
    pub(crate) async fn load_block_of(&self, segment: SegmentId, page: PageId) -> Result<(), SegmentError> {
        let _pin = self.pins.pin();
        let looked = {
            let segments = self.segments.borrow();
            segments.segments().get(&segment).map(|slot| slot.pages.map().get(page))
        };
        if let Some(MapLookup::InBlock(block)) = looked {
            let bytes =
                self.read_block(block).await.inspect_err(|_| self.log.damage.add_page(segment, page))?;
            self.cache_block(segment, block, bytes);
        }
        Ok(())
    }

    /// Points the page map at a newly stored version, unless a newer one was installed meanwhile. A version that
    /// is derived from the entry `origin` may share a slot with it, so it replaces only that entry, and the caller
    /// must have held a pin since looking it up. New slots that end up unused are freed, also if the map cannot be
    /// read.
    pub(super) async fn switch_to_image(
        &self,
        segment: SegmentId,
        page: PageId,
        base: PageBase,
        origin: Option<PageBase>,
    ) -> Result<(), SegmentError> {
        let only_in = |one: PageBase, other: Option<PageBase>| {
            one.slots()
                .into_iter()
                .filter(move |slot| other.is_none_or(|other| !other.slots().contains(slot)))
        };
        let unused = loop {
            let switched = {
                let mut segments = self.segments.borrow_mut();
                let Some(slot) = segments.segment_mut(segment) else { break Ok(()) };
                if let MapLookup::Known(known) = slot.pages.map().get(page)
                    && (known.is_some_and(|known| known.lsn > base.lsn)
                        || origin.is_some() && known != origin)
                {
                    break Ok(());
                }
                slot.pages.mark_materialized(page, base)
            };
            if let Ok(before) = switched {
                let replaced = before.into_iter().flat_map(|before| only_in(before, Some(base)));
                let space = &mut self.store.borrow_mut().space;
                if base.slot.is_empty() {
                    space.delete(replaced);
                } else {
                    space.supersede(replaced);
                }
                return Ok(());
            }
            if let Err(error) = self.load_block_of(segment, page).await {
                break Err(error);
            }
        };
        self.release(only_in(base, origin));
        unused
    }

    /// Whether dirty blocks, which cannot be evicted, fill half of the page map's cache.
    pub(super) fn has_many_dirty_blocks(&self) -> bool {
        self.segments.borrow().map_block_counts().1 > self.context.options.map_blocks_max / 2
    }

    /// Writes the dirty blocks if there are many. Only the materializer's task may write blocks.
    pub(super) async fn limit_dirty_blocks(&self) -> Result<(), NodeError> {
        if self.has_many_dirty_blocks() {
            self.write_changed_blocks().await?;
        }
        Ok(())
    }

    /// Returns up to [`AT_ONCE`] dirty page map blocks.
    fn changed_blocks(&self) -> Vec<(SegmentId, BlockWrite)> {
        let mut segments = self.segments.borrow_mut();
        let dirty = segments.segments().iter().filter(|(_, slot)| slot.pages.map().dirty_block_count() > 0);
        let ids: Vec<SegmentId> = dirty.map(|(id, _)| *id).take(AT_ONCE).collect();
        let mut changed = Vec::new();
        for id in ids {
            let map = segments.segment_mut(id).map(|slot| slot.pages.map_mut());
            let blocks = map.map_or_else(Vec::new, |map| {
                map.encode_dirty_blocks(AT_ONCE - changed.len(), self.is_packed())
            });
            changed.extend(blocks.into_iter().map(|block| (id, block)));
        }
        changed
    }

    /// Writes every dirty page map block, or its delta, to a new slot. Returns false if the device is full.
    pub(super) async fn write_changed_blocks(&self) -> Result<bool, NodeError> {
        loop {
            let changed = self.changed_blocks();
            if changed.is_empty() {
                self.segments.borrow_mut().evict_map_blocks(self.context.options.map_blocks_max);
                return Ok(true);
            }
            let bytes: Vec<&[u8]> = changed.iter().map(|(_, block)| &block.encoded[..]).collect();
            let Some(slots) = self.write_slots(&bytes).await? else {
                return Ok(false);
            };
            let mut segments = self.segments.borrow_mut();
            let mut store = self.store.borrow_mut();
            for ((segment, block), slot) in changed.iter().zip(slots) {
                let map = segments.segment_mut(*segment).map(|found| found.pages.map_mut());
                match map.and_then(|map| map.record_write(block, slot)) {
                    Some(replaced) => store.space.supersede(replaced),
                    // The block changed or its segment was dropped, so nothing refers to the new slot.
                    None => store.space.release([slot]),
                }
                if block.is_delta {
                    self.count(PageStoreEvent::MapDelta);
                }
            }
        }
    }

    /// Frees the slots of dropped segments. They become reusable after the next checkpoint. Slots listed in an unreadable map
    /// block are freed at the next startup.
    pub(super) async fn free_dropped_segments(&self) {
        let dropped = self.segments.borrow_mut().take_dropped();
        for pages in dropped {
            let map = pages.map();
            for number in map.block_numbers_from(0) {
                let place = map.block_location(number);
                let mut slots: Vec<Slot> = map.images(number).flat_map(|(_, base)| base.slots()).collect();
                if let Some(block) = place.filter(|_| !map.is_loaded(number)) {
                    match self.read_block(block).await {
                        Ok(bytes) => slots.extend(bytes.images(number).flat_map(|(_, base)| base.slots())),
                        Err(error) => {
                            tracing::warn!(%error, "cannot free some pages of a dropped segment; their space is reclaimed at the next restart")
                        }
                    }
                }
                slots.extend(place.into_iter().flat_map(MapBlock::slots));
                self.store.borrow_mut().space.delete(slots);
            }
        }
    }

    /// Writes a list of pending records across as many slots as needed. Returns `None` if the disk is full.
    pub(super) async fn write_list(&self, list: &[u8]) -> Result<Option<Vec<PendingListPiece>>, NodeError> {
        let mut pieces = Vec::new();
        let parts: Vec<&[u8]> = list.chunks(PAGE_SIZE).collect();
        for parts in parts.chunks(AT_ONCE) {
            let Some(slots) = self.write_slots(parts).await? else {
                self.release(pieces.into_iter().map(|piece: PendingListPiece| piece.slot));
                return Ok(None);
            };
            let checksums = parts.iter().map(|part| crc32c::crc32c(part));
            pieces.extend(slots.into_iter().zip(checksums).map(|(slot, crc)| PendingListPiece { slot, crc }));
        }
        Ok(Some(pieces))
    }

    /// Writes each of `parts` to a free slot, concurrently. Returns `None` if the device is full.
    async fn write_slots(&self, parts: &[&[u8]]) -> Result<Option<Vec<Slot>>, NodeError> {
        let writes = parts.iter().map(|part| -> LocalFuture<'_, _> { Box::pin(self.write_part(part)) });
        let mut slots: Vec<Slot> = Vec::new();
        for written in join_all(writes.collect()).await {
            slots.extend(written?);
        }
        if slots.len() < parts.len() {
            self.release(slots);
            return Ok(None);
        }
        Ok(Some(slots))
    }
}

/// Reads back a list of pending records of `len` bytes.
pub(crate) async fn read_list(
    disk: &dyn Disk,
    pages: &RefCell<PageStore>,
    pieces: &[PendingListPiece],
    len: u64,
) -> Result<Vec<u8>, RecoveryError> {
    let mut list = Vec::with_capacity(pieces.len() * PAGE_SIZE);
    for some in pieces.chunks(AT_ONCE) {
        let slots: Vec<[Slot; 2]> = some.iter().map(|piece| [piece.slot, Slot::EMPTY]).collect();
        for (piece, read) in
            some.iter().zip(store::read_slots(disk, pages, &slots, Priority::Foreground).await)
        {
            let [bytes, _] = read.map_err(|source| pages.borrow().unreadable_slot(piece.slot, source))?;
            let left = len.saturating_sub(list.len() as u64).min(bytes.len() as u64) as usize;
            if crc32c::crc32c(&bytes[..left]) != piece.crc {
                let what = "a piece of the list of pending records has a wrong checksum".into();
                return Err(pages.borrow().damaged_slot(piece.slot, what));
            }
            list.extend_from_slice(&bytes[..left]);
        }
    }
    Ok(list)
}

fn report_lost_block(store: &mut Store, segment: SegmentId, block: MapBlock, error: &BlockMismatchError) {
    METRICS.scrub_bad.with_label_values(&["map"]).inc();
    tracing::error!(
        ?segment, %error,
        "a block of the page map is damaged; its pages are not served here until it is rebuilt from a peer's pages"
    );
    if let Some(slot) = store.segment_mut(segment) {
        slot.pages.map_mut().invalidate_checksum(block, error);
    }
}

/// Reads every page map block at startup, marks the slots in use, and drops pending records that are already in images. Blocks
/// stay cached up to the budget. A damaged block is skipped, together with the images that it lists.
pub(crate) async fn load_page_maps(
    disk: &dyn Disk,
    pages: &RefCell<PageStore>,
    store: &mut Store,
    blocks_max: usize,
) -> Result<(), RecoveryError> {
    let ids: Vec<SegmentId> = store.segments().keys().copied().collect();
    for id in ids {
        let blocks: Vec<MapBlock> = store.segments()[&id].pages.map().blocks().collect();
        for some in blocks.chunks(AT_ONCE) {
            let slots: Vec<[Slot; 2]> = some.iter().map(|block| block.slots()).collect();
            let reads = store::read_slots(disk, pages, &slots, Priority::Foreground).await;
            let mut pages = pages.borrow_mut();
            for (&block, read) in some.iter().zip(reads) {
                let [base, delta] = read.map_err(|source| pages.unreadable_slot(block.slot, source))?;
                pages.mark_used(block.slots())?;
                let bytes = match BlockBytes::decode(&base, &delta, block) {
                    Ok(bytes) => bytes,
                    Err(error) => {
                        report_lost_block(store, id, block, &error);
                        continue;
                    }
                };
                for (_, base) in bytes.images(block.number) {
                    pages.mark_used(base.slots())?;
                }
                let keep = store.map_block_counts().0 < blocks_max;
                if let Some(slot) = store.segment_mut(id) {
                    slot.pages.restore_block(block, bytes, keep);
                }
            }
        }
    }
    Ok(())
}
