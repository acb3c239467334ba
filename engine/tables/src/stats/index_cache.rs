//! Each thread's cache of the counters of indexes, with which a lookup locks no list and clones no `Arc`.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::{RelationCounter, RelationStats, TableStats};

const SLOTS: usize = 64;

/// Identifies a table's list of indexes until an index is removed from it. No value is used twice in a process.
#[derive(Debug)]
pub(super) struct ListVersion(AtomicU64);

fn unused_version() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

impl ListVersion {
    pub(super) fn unused() -> ListVersion {
        ListVersion(AtomicU64::new(unused_version()))
    }

    /// Invalidates the cached entries. Call this under the list's write lock.
    pub(super) fn renew(&self) {
        self.0.store(unused_version(), Ordering::Release);
    }
}

struct Cached {
    /// The version of the list, and the OID of the index.
    key: (u64, u32),
    stats: Arc<RelationStats>,
}

thread_local! {
    static CACHE: RefCell<[Option<Cached>; SLOTS]> = const { RefCell::new([const { None }; SLOTS]) };
}

impl TableStats {
    /// Adds to the counters of an index of the table.
    pub(crate) fn add_to_index(&self, oid: u32, counts: &[(RelationCounter, u64)]) {
        let key = (self.index_list.0.load(Ordering::Acquire), oid);
        CACHE.with_borrow_mut(|cache| {
            let slot = &mut cache[oid as usize % SLOTS];
            if slot.as_ref().is_some_and(|cached| cached.key != key) {
                *slot = None;
            }
            let cached = slot.get_or_insert_with(|| Cached { key, stats: self.index(oid) });
            for (counter, count) in counts {
                cached.stats.add(*counter, *count);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::RelationCounter::Scans;
    use crate::stats::DatabaseStats;

    #[test]
    fn an_oid_that_is_used_again_gets_its_own_counts() {
        let database = DatabaseStats::new();
        let (one, other) = (database.table(1), database.table(2));
        one.add_to_index(7, &[(Scans, 1)]);
        other.add_to_index(7, &[(Scans, 10)]);
        assert_eq!((one.index(7).get(Scans), other.index(7).get(Scans)), (1, 10));
        other.forget_indexes(|oid| oid == 7);
        other.add_to_index(7, &[(Scans, 100)]);
        assert_eq!((other.index(7).get(Scans), database.relation_totals().get(Scans)), (100, 111));
    }
}
