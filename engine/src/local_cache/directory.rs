//! Records which pages the local cache holds, and where.
//!
//! The file is a ring of page slots. Each stored page gets the next *position*, which never repeats; its slot is the position modulo
//! the number of slots, and the page that was there is forgotten.

use foldhash::HashMap;
use sextant_redo::{Lsn, PageId};

/// A stored version of a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) position: u64,
    pub(super) lsn: Lsn,
}

pub(super) struct Directory {
    entries: HashMap<PageId, Entry>,
    /// The page that was last stored in each slot used so far.
    owners: Vec<PageId>,
    slots: u64,
    next_position: u64,
}

impl Directory {
    /// Reserves all memory at once, because growing a large map would stall evictions.
    pub(super) fn new(slots: u64) -> Result<Directory, std::collections::TryReserveError> {
        let (mut entries, mut owners) = (HashMap::default(), Vec::new());
        entries.try_reserve(slots as usize)?;
        owners.try_reserve_exact(slots as usize)?;
        Ok(Directory { entries, owners, slots, next_position: 0 })
    }

    pub(super) fn next_position(&self) -> u64 {
        self.next_position
    }

    pub(super) fn get(&self, page: PageId) -> Option<Entry> {
        self.entries.get(&page).copied()
    }

    /// Assigns the next position to a page, and returns it.
    pub(super) fn append(&mut self, page: PageId, lsn: Lsn) -> u64 {
        let position = self.next_position;
        self.next_position += 1;
        match position.checked_sub(self.slots) {
            None => self.owners.push(page),
            Some(overwritten) => {
                self.remove_at(overwritten);
                self.owners[(position % self.slots) as usize] = page;
            }
        }
        self.entries.insert(page, Entry { position, lsn });
        position
    }

    /// Forgets a page unless it is stored with the LSN `newest`. Returns whether it is.
    pub(super) fn retain_current(&mut self, page: PageId, newest: Lsn) -> bool {
        let is_current = self.get(page).is_some_and(|entry| entry.lsn == newest);
        if !is_current {
            self.entries.remove(&page);
        }
        is_current
    }

    /// Forgets all pages.
    pub(super) fn clear(&mut self) {
        self.entries.clear();
    }

    /// Forgets the page at an assigned position, unless it has been stored again since.
    pub(super) fn remove_at(&mut self, position: u64) {
        let page = self.owners[(position % self.slots) as usize];
        if self.get(page).is_some_and(|entry| entry.position == position) {
            self.entries.remove(&page);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reused_slot_forgets_its_page_but_not_a_later_version() {
        let mut directory = Directory::new(3).unwrap();
        for (page, lsn) in [(1, 10), (2, 20), (1, 30), (3, 40), (4, 50)] {
            directory.append(PageId(page), Lsn(lsn));
        }
        assert_eq!(directory.get(PageId(1)), Some(Entry { position: 2, lsn: Lsn(30) }));
        assert_eq!(directory.get(PageId(2)), None);
        assert!(directory.retain_current(PageId(3), Lsn(40)));
        assert!(!directory.retain_current(PageId(3), Lsn(60)));
        assert_eq!(directory.get(PageId(3)), None);
    }
}
