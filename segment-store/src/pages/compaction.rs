//! Compaction empties chosen runs, the *victims*, by moving their current slots elsewhere. Whole slots are
//! compressed on the way, which empties the staging area and converts a store of the earlier format.
//!
//! A pass finds the slots by walking the page map, so runs need no index of their own. A move is an ordinary
//! change of the map: the victim is free only after the next checkpoint, and a crash merely loses the move.

use bytes::Bytes;
use sextant_redo::{PageId, SegmentId};

use crate::NodeError;
use crate::core::{PAGES_PER_BLOCK, PageBase, Slot};
use crate::disk::{LocalFuture, join_all};

use super::PageStoreEvent;
use super::allocator::run_of;
use super::codec::{self, StoredBytes};
use super::node_pages::NodePages;
use super::packing::Lifetime;
use super::store::Priority;

/// The number of pages that are read and moved concurrently.
const MOVED_AT_ONCE: usize = 64;

/// The segment and map block at which a pass continues.
pub(super) type Cursor = (SegmentId, u64);

/// The state of a pass after a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    More,
    Done,
    NoSpace,
}

impl NodePages {
    pub(super) fn is_in_victim(&self, slot: Slot) -> bool {
        !slot.is_empty() && self.store.borrow().space.victims.contains(&run_of(slot))
    }

    /// Moves the next map block and its pages out of the victims. Whatever is damaged stays, and is reported
    /// for repair.
    pub(super) async fn compact_block(&self, cursor: &mut Cursor) -> Result<Progress, NodeError> {
        let next = self.segments.borrow().segments().range(cursor.0..).find_map(|(id, slot)| {
            let from = if *id == cursor.0 { cursor.1 } else { 0 };
            let number = slot.pages.map().block_numbers_from(from).next()?;
            Some((*id, number, slot.pages.map().is_loaded(number)))
        });
        let Some((segment, number, was_loaded)) = next else { return Ok(Progress::Done) };
        *cursor = (segment, number + 1);
        if self.load_block_of(segment, PageId(number * PAGES_PER_BLOCK)).await.is_err() {
            return Ok(Progress::More);
        }
        let must_move = |slots: [Slot; 2]| slots.into_iter().any(|slot| self.is_in_victim(slot));
        let _pin = self.pins.pin();
        let pages: Vec<(PageId, PageBase)> = {
            let mut segments = self.segments.borrow_mut();
            let Some(slot) = segments.segment_mut(segment) else { return Ok(Progress::More) };
            let map = slot.pages.map_mut();
            if map.block_location(number).is_some_and(|block| must_move(block.slots())) {
                map.mark_for_rewrite(number);
            }
            let pages: Vec<_> = map.images(number).filter(|(_, base)| must_move(base.slots())).collect();
            if pages.is_empty() && !was_loaded {
                // The walk must not displace the blocks that clients use.
                map.evict(number);
            }
            pages
        };
        for some in pages.chunks(MOVED_AT_ONCE) {
            let moving = |slot| if self.is_in_victim(slot) { slot } else { Slot::EMPTY };
            let to_read =
                |base: PageBase| if base.slot.is_whole() { base.slots() } else { base.slots().map(moving) };
            let slots: Vec<[Slot; 2]> = some.iter().map(|(_, base)| to_read(*base)).collect();
            let read = self.read_slots(&slots, Priority::Background).await;
            let moves = some.iter().zip(read).map(|(&(page, base), read)| -> LocalFuture<'_, _> {
                Box::pin(self.move_page(segment, page, base, read))
            });
            let mut has_space = true;
            for moved in join_all(moves.collect()).await {
                has_space &= moved?;
            }
            if !has_space {
                return Ok(Progress::NoSpace);
            }
        }
        Ok(Progress::More)
    }

    /// Stores the slots that were read of a page again. Returns false if the disk is full.
    async fn move_page(
        &self,
        segment: SegmentId,
        page: PageId,
        base: PageBase,
        read: StoredBytes,
    ) -> Result<bool, NodeError> {
        let mut moved = base;
        let mut has_space = true;
        if base.slot.is_whole() {
            let Ok(image) = codec::decode(read, page, base) else {
                self.log.damage.add_page(segment, page);
                return Ok(true);
            };
            let Some(slot) = self.pack_image(image, Lifetime::Long).await? else { return Ok(false) };
            moved = PageBase::new(base.lsn, slot);
            self.count(PageStoreEvent::Converted);
        } else {
            let is_intact = |bytes: &Bytes| bytes.is_empty() || codec::unseal(page, bytes).is_some();
            let Some(parts) = read.ok().filter(|parts| parts.iter().all(is_intact)) else {
                self.log.damage.add_page(segment, page);
                return Ok(true);
            };
            let places = [&mut moved.slot, &mut moved.delta];
            for (bytes, place) in parts.iter().zip(places).filter(|(bytes, _)| !bytes.is_empty()) {
                match self.append(bytes, Lifetime::Long).await? {
                    Some(slot) => *place = slot,
                    None => has_space = false,
                }
            }
            self.count(PageStoreEvent::Moved);
        }
        // An unreadable map block has been reported for repair, and the page stays where it is.
        let _ = self.switch_to_image(segment, page, moved, Some(base)).await;
        Ok(has_space)
    }
}
