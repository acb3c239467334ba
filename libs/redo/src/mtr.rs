//! A mini-transaction (MTR) under construction: the pages that it changes and their patches. It becomes a run of consecutive
//! records, one per page, of which the last is a consistency point (CPL). Neither readers nor recovery ever see a partial MTR.

use crate::patch::Patch;
use crate::{Lsn, PageId, Record};

/// One MTR's changes to one page, which become one record.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PageChange {
    pub page: PageId,
    /// The page's LSN before the change, which links the record to the page's previous record.
    pub prev_page: Lsn,
    /// Encoded patches, in order.
    pub patches: Vec<u8>,
    /// The record's own LSN, set when the log allocates it.
    pub lsn: Lsn,
}

/// The changes of one mini-transaction, in the order of each page's first change. Reusable: [`Mtr::clear`] keeps the
/// buffers.
#[derive(Debug, Default)]
pub struct Mtr {
    changes: Vec<PageChange>,
    used: usize,
}

impl Mtr {
    #[must_use]
    pub fn new() -> Mtr {
        Mtr::default()
    }

    /// Removes all changes but keeps the allocated buffers.
    pub fn clear(&mut self) {
        self.used = 0;
    }

    /// Whether no page has been added.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.used == 0
    }

    /// Starts the record for `page`, whose current LSN is `prev_page`, and returns its index. Each page may be added only once.
    pub fn add_page(&mut self, page: PageId, prev_page: Lsn) -> usize {
        debug_assert!(self.changes().iter().all(|c| c.page != page));
        if self.used == self.changes.len() {
            self.changes.push(PageChange::default());
        }
        let change = &mut self.changes[self.used];
        change.page = page;
        change.prev_page = prev_page;
        change.patches.clear();
        change.lsn = Lsn::ZERO;
        self.used += 1;
        self.used - 1
    }

    /// Records a patch of the page at `index`.
    pub fn patch(&mut self, index: usize, patch: Patch<'_>) {
        debug_assert!(patch.check().is_ok(), "{patch:?}");
        patch.encode(&mut self.changes[index].patches);
    }

    /// Adds a record from another volume's log, preserving its LSN.
    pub fn add_record(&mut self, record: &Record<'_>) {
        let index = self.add_page(record.page, record.prev_page);
        let change = &mut self.changes[index];
        change.patches.extend_from_slice(record.patches);
        change.lsn = record.links.lsn;
    }

    /// Returns the recorded page changes.
    #[must_use]
    pub fn changes(&self) -> &[PageChange] {
        &self.changes[..self.used]
    }

    /// Returns the page changes mutably, so that the log can assign their LSNs.
    pub fn changes_mut(&mut self) -> &mut [PageChange] {
        &mut self.changes[..self.used]
    }

    /// Returns an upper bound on the log bytes that this MTR needs.
    #[must_use]
    pub fn max_log_bytes(&self) -> usize {
        self.changes().iter().map(|c| c.patches.len() + crate::record::MAX_RECORD_OVERHEAD).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffers_are_reused_without_leaking_old_changes() {
        let mut mtr = Mtr::new();
        let a = mtr.add_page(PageId(1), Lsn(5));
        mtr.patch(a, Patch::Set { offset: 30, bytes: b"abc" });
        mtr.clear();
        assert!(mtr.is_empty());
        mtr.add_page(PageId(2), Lsn(6));
        assert_eq!(mtr.changes().len(), 1);
        assert!(mtr.changes()[0].patches.is_empty());
        assert_eq!(mtr.changes()[0].prev_page, Lsn(6));
    }
}
