//! Stores page map blocks and the checkpoint's list of pending records in page store slots.
//!
//! A plan (`PagePlan`) names the image and the records from which a page is built. Invariant: a plan that refers to an uncached
//! block is made under a pin, so the block's slot is not reused before it has been read. The plan describes the page as of
//! planning time, even if the map has changed since.

use sextant_redo::wire::SegmentError;
use sextant_redo::{PAGE_SIZE, PageId, SegmentId};

use crate::NodeError;
use crate::core::{
    BlockBytes, BlockMismatchError, BlockWrite, MapBlock, MapLookup, PageBase, PagePlan, Slot, Store,
};
use crate::disk::{AlignedBuf, Disk, FileId, LocalFuture, join_all};
use crate::metrics::METRICS;
use crate::recovery::RecoveryError;

use super::node_pages::NodePages;
use super::store::{self, PageStore};

/// The maximum number of blocks or list pieces transferred concurrently.
const AT_ONCE: usize = 128;

/// One slot-sized piece of the checkpoint's list of pending records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PendingListPiece {
    pub(crate) slot: Slot,
    pub(crate) crc: u32,
}

impl NodePages {
    /// Reads a block of the page map and verifies it.
    pub(crate) async fn read_block(&self, block: MapBlock) -> Result<BlockBytes, SegmentError> {
        let damaged = |what: String| SegmentError::Damaged {
            what: format!("slot {} of the page store: {what}", block.slot.0),
        };
        let read = store::read_slot(&*self.context.disk, self.file(), block.slot).await;
        let bytes = read.map_err(|error| damaged(error.to_string()))?;
        BlockBytes::from_bytes_checked(&bytes, block).map_err(|error| damaged(error.to_string()))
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

    /// Points the page map at a newly written image, unless a newer image was installed meanwhile. Fails without changing anything
    /// if the page map cannot be read.
    pub(super) async fn switch_to_image(
        &self,
        segment: SegmentId,
        page: PageId,
        base: PageBase,
    ) -> Result<(), SegmentError> {
        loop {
            let switched = {
                let mut segments = self.segments.borrow_mut();
                let Some(slot) = segments.segment_mut(segment) else {
                    self.release([base.slot]);
                    return Ok(());
                };
                if let MapLookup::Known(Some(known)) = slot.pages.map().get(page)
                    && known.lsn > base.lsn
                {
                    self.release([base.slot]);
                    return Ok(());
                }
                slot.pages.mark_materialized(page, base)
            };
            match switched {
                Ok(before) => {
                    self.store.borrow_mut().supersede(before.map(|before| before.slot));
                    return Ok(());
                }
                Err(_) => self.load_block_of(segment, page).await?,
            }
        }
    }

    /// Returns up to [`AT_ONCE`] dirty page map blocks.
    fn changed_blocks(&self) -> Vec<(SegmentId, BlockWrite)> {
        let mut segments = self.segments.borrow_mut();
        let dirty = segments.segments().iter().filter(|(_, slot)| slot.pages.map().dirty_block_count() > 0);
        let ids: Vec<SegmentId> = dirty.map(|(id, _)| *id).take(AT_ONCE).collect();
        let mut changed = Vec::new();
        for id in ids {
            let map = segments.segment_mut(id).map(|slot| slot.pages.map_mut());
            let blocks = map.map_or_else(Vec::new, |map| map.copy_dirty_blocks(AT_ONCE - changed.len()));
            changed.extend(blocks.into_iter().map(|block| (id, block)));
        }
        changed
    }

    /// Writes every dirty page map block to a new slot. Returns false if the device is full.
    pub(super) async fn write_changed_blocks(&self) -> Result<bool, NodeError> {
        loop {
            let changed = self.changed_blocks();
            if changed.is_empty() {
                self.segments.borrow_mut().evict_map_blocks(self.context.options.map_blocks_max);
                return Ok(true);
            }
            let bytes: Vec<&[u8]> = changed.iter().map(|(_, block)| &block.bytes.bytes()[..]).collect();
            let Some(slots) = self.write_slots(&bytes).await? else {
                return Ok(false);
            };
            let mut segments = self.segments.borrow_mut();
            let mut store = self.store.borrow_mut();
            for ((segment, block), slot) in changed.iter().zip(slots) {
                match segments
                    .segment_mut(*segment)
                    .map(|found| found.pages.map_mut().mark_written(block, slot))
                {
                    // The segment was dropped, so nothing refers to the new slot.
                    None => store.release([slot]),
                    Some(Some(unused)) if unused == slot => store.release([slot]),
                    Some(before) => store.supersede(before),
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
                let mut slots: Vec<Slot> = map.images(number).map(|(_, base)| base.slot).collect();
                if let Some(block) = place.filter(|_| !map.is_loaded(number)) {
                    match self.read_block(block).await {
                        Ok(bytes) => slots.extend(bytes.images(number).map(|(_, base)| base.slot)),
                        Err(error) => {
                            tracing::warn!(%error, "cannot free some pages of a dropped segment; their space is reclaimed at the next restart")
                        }
                    }
                }
                slots.extend(place.map(|block| block.slot));
                self.store.borrow_mut().supersede(slots);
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
        let (mut slots, mut writes) = (Vec::new(), Vec::new());
        for part in parts {
            let Some((file, slot)) = self.allocate_slot().await? else {
                self.release(slots);
                return Ok(None);
            };
            slots.push(slot);
            let mut buffer = AlignedBuf::zeroed(PAGE_SIZE);
            buffer[..part.len()].copy_from_slice(part);
            let write: LocalFuture<'_, _> =
                Box::pin(store::write_slot(&*self.context.disk, file, slot, buffer));
            writes.push(write);
        }
        for written in join_all(writes).await {
            written?;
        }
        Ok(Some(slots))
    }
}

/// Reads back a list of pending records of `len` bytes.
pub(crate) async fn read_list(
    disk: &dyn Disk,
    file: Option<FileId>,
    pieces: &[PendingListPiece],
    len: u64,
) -> Result<Vec<u8>, RecoveryError> {
    let mut list = Vec::with_capacity(pieces.len() * PAGE_SIZE);
    for some in pieces.chunks(AT_ONCE) {
        let reads = some.iter().map(|piece| -> LocalFuture<'_, _> {
            Box::pin(async move { (piece, store::read_slot(disk, file, piece.slot).await) })
        });
        for (piece, bytes) in join_all(reads.collect()).await {
            let bytes = bytes.map_err(|source| store::unreadable_slot(piece.slot, source))?;
            let left = len.saturating_sub(list.len() as u64).min(PAGE_SIZE as u64) as usize;
            if crc32c::crc32c(&bytes[..left]) != piece.crc {
                let what = "a piece of the list of pending records has a wrong checksum".into();
                return Err(store::damaged_slot(piece.slot, what));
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
    pages: &mut PageStore,
    store: &mut Store,
    blocks_max: usize,
) -> Result<(), RecoveryError> {
    let ids: Vec<SegmentId> = store.segments().keys().copied().collect();
    let file = pages.file();
    for id in ids {
        let blocks: Vec<MapBlock> = store.segments()[&id].pages.map().blocks().collect();
        for some in blocks.chunks(AT_ONCE) {
            let reads = some.iter().map(|block| -> LocalFuture<'_, _> {
                Box::pin(async move { (*block, store::read_slot(disk, file, block.slot).await) })
            });
            for (block, bytes) in join_all(reads.collect()).await {
                let bytes = bytes.map_err(|source| store::unreadable_slot(block.slot, source))?;
                pages.mark_used(block.slot)?;
                let bytes = match BlockBytes::from_bytes_checked(&bytes, block) {
                    Ok(bytes) => bytes,
                    Err(error) => {
                        report_lost_block(store, id, block, &error);
                        continue;
                    }
                };
                for (_, base) in bytes.images(block.number) {
                    pages.mark_used(base.slot)?;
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
