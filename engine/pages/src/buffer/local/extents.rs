//! Allocates local pages. An extent is a run of page numbers that belongs to one tree. A page gets a slot in the
//! file when it is first allocated, and the extent keeps it. Extent numbers are never reused, but slots are.

use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::PageId;

use crate::space::LOCAL_SHARED;

/// The number of pages in an extent.
pub(super) const LOCAL_EXTENT_PAGES: u64 = u8::BITS as u64;

struct Extent {
    /// The root of the tree, or [`LOCAL_SHARED`].
    owner: PageId,
    /// The slots of the first pages. The others have never been allocated.
    slots: Vec<u32>,
    /// A bit for each page that is allocated.
    used: u8,
    /// A bit for each allocated page that the file has a version of.
    written: u8,
}

/// The extents in use.
pub(super) struct Extents {
    by_number: BTreeMap<u64, Extent>,
    /// Each extent's owner, whether it is full, and its number.
    by_owner: BTreeSet<(PageId, bool, u64)>,
    next: u64,
    slot_count: u64,
}

/// Returns a page's extent number and its bit.
fn locate(page: PageId) -> (u64, u8) {
    (page.0 / LOCAL_EXTENT_PAGES, 1 << (page.0 % LOCAL_EXTENT_PAGES))
}

impl Extent {
    fn key(&self, number: u64) -> (PageId, bool, u64) {
        (self.owner, self.used == u8::MAX, number)
    }

    fn position(&self, page: PageId) -> u64 {
        u64::from(self.slots[(page.0 % LOCAL_EXTENT_PAGES) as usize])
    }
}

impl Extents {
    /// Creates an allocator whose pages all follow `last`.
    pub(super) fn after(last: PageId) -> Extents {
        Extents {
            by_number: BTreeMap::new(),
            by_owner: BTreeSet::new(),
            next: locate(last).0 + 1,
            slot_count: 0,
        }
    }

    pub(super) fn pages(&self) -> u64 {
        self.slot_count
    }

    pub(super) fn owner_of(&self, page: PageId) -> Option<PageId> {
        let found = self.by_number.get(&locate(page).0).map(|extent| extent.owner);
        found.or((page == LOCAL_SHARED).then_some(page))
    }

    /// Allocates a page for an owner, or else a root. Returns `None` if that needs a slot and `take_slot` has none.
    pub(super) fn allocate(
        &mut self,
        owner: Option<PageId>,
        take_slot: impl FnOnce() -> Option<u32>,
    ) -> Option<PageId> {
        let with_room =
            owner.and_then(|owner| self.by_owner.range((owner, false, 0)..(owner, true, 0)).next().copied());
        let Some((_, _, number)) = with_room else { return Some(self.extend(owner, take_slot()?)) };
        let extent = self.by_number.get_mut(&number)?;
        let at = extent.used.trailing_ones();
        if at as usize == extent.slots.len() {
            extent.slots.push(take_slot()?);
            self.slot_count += 1;
        }
        self.update(number, |used| used | (1 << at));
        Some(PageId(number * LOCAL_EXTENT_PAGES + u64::from(at)))
    }

    /// Adds an extent and allocates its first page, which becomes the owner if none is given.
    fn extend(&mut self, owner: Option<PageId>, slot: u32) -> PageId {
        let page = PageId(self.next * LOCAL_EXTENT_PAGES);
        let extent = Extent { owner: owner.unwrap_or(page), slots: vec![slot], used: 1, written: 0 };
        self.by_owner.insert(extent.key(self.next));
        self.by_number.insert(self.next, extent);
        self.next += 1;
        self.slot_count += 1;
        page
    }

    fn update(&mut self, number: u64, change: impl FnOnce(u8) -> u8) {
        let Some(extent) = self.by_number.get_mut(&number) else { return };
        self.by_owner.remove(&extent.key(number));
        extent.used = change(extent.used);
        extent.written &= extent.used;
        self.by_owner.insert(extent.key(number));
    }

    /// Frees a page, but keeps its extent.
    pub(super) fn free(&mut self, page: PageId) {
        let (number, bit) = locate(page);
        self.update(number, |used| used & !bit);
    }

    /// Removes a page's extent if it is unused, and returns its slots.
    pub(super) fn remove_if_unused(&mut self, page: PageId) -> Option<Vec<u32>> {
        let number = locate(page).0;
        if self.by_number.get(&number)?.used == 0 { self.remove(number) } else { None }
    }

    /// Removes one of the owner's extents, beginning with that of the root. Returns its first page and its slots.
    pub(super) fn remove_one_of(&mut self, owner: PageId) -> Option<(PageId, Vec<u32>)> {
        let any = self.by_owner.range((owner, false, 0)..=(owner, true, u64::MAX)).next()?.2;
        let number = Some(locate(owner).0).filter(|root| self.by_number.contains_key(root)).unwrap_or(any);
        Some((PageId(number * LOCAL_EXTENT_PAGES), self.remove(number)?))
    }

    fn remove(&mut self, number: u64) -> Option<Vec<u32>> {
        let extent = self.by_number.remove(&number)?;
        self.by_owner.remove(&extent.key(number));
        self.slot_count -= extent.slots.len() as u64;
        Some(extent.slots)
    }

    /// Returns the position at which the file has a page.
    pub(super) fn written_position(&self, page: PageId) -> Option<u64> {
        let (number, bit) = locate(page);
        let extent = self.by_number.get(&number)?;
        (extent.written & bit != 0).then(|| extent.position(page))
    }

    /// Calls `write` with the position of a page, unless the page is free. Returns false if `write` does.
    pub(super) fn write(&mut self, page: PageId, write: impl FnOnce(u64) -> bool) -> bool {
        let (number, bit) = locate(page);
        if let Some(extent) = self.by_number.get_mut(&number).filter(|extent| extent.used & bit != 0) {
            if !write(extent.position(page)) {
                return false;
            }
            extent.written |= bit;
        }
        true
    }
}
