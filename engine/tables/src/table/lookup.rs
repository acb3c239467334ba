//! Finds the rows with one index key in cached pages, without the state of a scan.

use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, PositionHint, Resume};

use super::index::split_entry;
use super::long_key::stored_key;
use super::{Index, RowId, Table};
use crate::stats::RelationCounter;
use crate::txn::Snapshot;

/// A key with more entries is left to a scan, which can prefetch and yield.
const ENTRIES_MAX: usize = 16;

impl Index {
    /// Passes `visit` the visible version of each row that has an entry with the complete `key`, in row id
    /// order. As in a scan, the version may have another key.
    ///
    /// Returns `None` if `visit` does, or if the lookup needs an [`IndexScan`](super::IndexScan): to read a
    /// page, to report an error or to track the reads. The caller must then discard the rows.
    pub fn lookup_cached(
        &self,
        of: (&Table, &Snapshot),
        key: &[u8],
        visit: &mut dyn FnMut(RowId, &[u8]) -> Option<()>,
    ) -> Option<()> {
        self.lookup_cached_up_to(of, key, usize::MAX, visit)
    }

    /// Like [`Index::lookup_cached`], for only the first `most` entries of the key.
    pub fn lookup_cached_up_to(
        &self,
        (table, snapshot): (&Table, &Snapshot),
        key: &[u8],
        most: usize,
        visit: &mut dyn FnMut(RowId, &[u8]) -> Option<()>,
    ) -> Option<()> {
        if snapshot.is_tracked() {
            return None;
        }
        let key = &*stored_key(key);
        let (mut rows, mut count) = ([RowId(0); ENTRIES_MAX + 1], 0);
        let mut collect = |entry: &[u8], _: &[u8]| match split_entry(entry) {
            Some((own, row)) if count < most.min(ENTRIES_MAX + 1) && own == key => {
                rows[count] = row;
                count += 1;
                ControlFlow::Continue(())
            }
            _ => ControlFlow::Break(()),
        };
        let from = Bound::Included(key);
        let resume = self.tree.scan_leaf(table.system.pool(), from, Direction::Forward, &mut collect).ok()?;
        let continues = matches!(&resume, Resume::Continue(Bound::Included(next)) if next.starts_with(key));
        if continues || count > ENTRIES_MAX {
            return None;
        }
        let (rows, mut bytes, mut fetched) = (&rows[..count], Vec::new(), 0);
        if count > 1 {
            rows.iter().for_each(|row| table.prefetch(Some(*row), None));
            rows.iter().for_each(|row| table.prefetch(None, Some(*row)));
        }
        let (mut near, mut previous) = (PositionHint::default(), RowId(0));
        for row in rows {
            if row.0 != previous.0 + 1 {
                near = PositionHint::default();
            }
            previous = *row;
            if table.read_visible(snapshot, *row, &mut near, &mut None, &mut bytes).ok()?.visible.is_some() {
                fetched += 1;
                visit(*row, &bytes)?;
            }
        }
        table.stats.table.add(RelationCounter::BlocksHit, count as u64);
        let counts = [
            (RelationCounter::Scans, 1),
            (RelationCounter::BlocksHit, 1),
            (RelationCounter::RowsRead, count as u64),
            (RelationCounter::RowsFetched, fetched),
        ];
        table.stats.add_to_index(self.oid, &counts);
        Some(())
    }
}
