//! Range scans of an index.

use std::ops::{Bound, ControlFlow};
use std::sync::Arc;

use sextant_pages::btree::{Direction, Resume, Tree};
use sextant_pages::buffer::{BufferPool, PrefetchWindow};
use sextant_values::key::prefix_successor;

use super::index::{entry_key, split_entry};
use super::long_key::{PREFIX_BYTES, stored_key};
use super::long_key_scan::{KeyRestorer, has_long_entry};
use super::prefetch::leaves_from;
use super::{Index, RowBatch, Table};
use crate::stats::{RelationCounter, RelationStats};
use crate::txn::{KeyRange, Snapshot, SsiHandle, TxnError};
use crate::yielding;

/// The factor by which a limited batch exceeds the one before.
const BATCH_GROWTH: usize = 4;
/// A batch is not extended once its keys take this many bytes.
const BATCH_BYTES: usize = 512 << 10;

/// A forward or backward scan of the index entries in a key range. Entries may be stale: the caller must fetch each row with a
/// snapshot taken *before* the scan began, and recheck its key.
pub struct IndexScan {
    oid: u32,
    tree: Tree,
    direction: Direction,
    from: Option<Bound<Vec<u8>>>,
    /// The bound at which the scan ends.
    until: Bound<Vec<u8>>,
    /// The serializable transaction whose reads are tracked, if any.
    tracked: Option<Arc<SsiHandle>>,
    /// The most entries in the next batch.
    batch_entries: usize,
    /// The statistics of the index, from the first batch on.
    stats: Option<Arc<RelationStats>>,
    prefetch: PrefetchWindow,
    /// What is needed to compute whole keys from rows. An index method has no shortened keys.
    key_source: Option<(Index, Snapshot)>,
    /// Created for a long bound, or at the first long entry.
    restorer: Option<Box<KeyRestorer>>,
    /// The key of all entries, if the scan looks up one long key.
    only_key: Option<Vec<u8>>,
    /// Whether the last batch came from `restorer`, and so may have been read from the tree earlier.
    is_batch_restored: bool,
}

/// What an index-only scan knows about the entries of a batch, besides their keys.
#[derive(Debug, Default)]
pub struct EntryValues {
    values: RowBatch,
    is_all_visible: Vec<bool>,
}

impl EntryValues {
    /// Returns the value of the `n`-th entry, which holds its INCLUDE columns, or `None` if the entry's row must be fetched.
    #[must_use]
    #[inline]
    pub fn get(&self, n: usize) -> Option<&[u8]> {
        (*self.is_all_visible.get(n)?)
            .then(|| if self.values.is_empty() { &[] } else { self.values.get(n).1 })
    }
}

/// Returns the bound just above all keys that start with `prefix`, or `Unbounded` if no key is greater.
fn bound_after_prefix(prefix: &[u8], bound: fn(Vec<u8>) -> Bound<Vec<u8>>) -> Bound<Vec<u8>> {
    prefix_successor(prefix).map_or(Bound::Unbounded, bound)
}

/// Returns the prefix of a bound that is too long to be compared with shortened keys.
fn prefix_of_long(bound: &Bound<Vec<u8>>) -> Option<&[u8]> {
    let (Bound::Included(key) | Bound::Excluded(key)) = bound else { return None };
    (key.len() > PREFIX_BYTES).then(|| &key[..PREFIX_BYTES])
}

impl IndexScan {
    /// Starts a scan. The bounds are key *prefixes*: an upper `Included(p)` includes every key that starts with `p`, and a lower
    /// `Excluded(p)` excludes them all. A range over an index's leading columns therefore needs only those columns.
    #[must_use]
    pub fn new(
        snapshot: &Snapshot,
        index: &Index,
        lower: Bound<Vec<u8>>,
        upper: Bound<Vec<u8>>,
        direction: Direction,
    ) -> IndexScan {
        let mut empty = false;
        let lower = match lower {
            Bound::Excluded(prefix) => {
                let start = bound_after_prefix(&prefix, Bound::Included);
                empty = start == Bound::Unbounded;
                start
            }
            other => other,
        };
        let upper = match upper {
            Bound::Included(prefix) => bound_after_prefix(&prefix, Bound::Excluded),
            other => other,
        };
        let key_source = index.method().is_none().then(|| (index.clone(), snapshot.clone()));
        let (lower, upper, restorer) = match (prefix_of_long(&lower), prefix_of_long(&upper)) {
            (first, last) if key_source.is_some() && first.or(last).is_some() => (
                first.map_or_else(|| lower.clone(), |prefix| Bound::Included(prefix.to_vec())),
                last.map_or_else(|| upper.clone(), |prefix| bound_after_prefix(prefix, Bound::Excluded)),
                Some(KeyRestorer::new((lower, upper), direction)),
            ),
            _ => (lower, upper, None),
        };
        let (from, until) = match direction {
            Direction::Forward => (lower, upper),
            Direction::Backward => (upper, lower),
        };
        IndexScan {
            oid: index.oid,
            tree: index.tree,
            direction,
            from: (!empty).then_some(from),
            until,
            tracked: snapshot.tracked.clone(),
            batch_entries: usize::MAX,
            stats: None,
            prefetch: PrefetchWindow::default(),
            key_source,
            restorer,
            only_key: None,
            is_batch_restored: false,
        }
    }

    /// Tells a new scan whether its bounds have all columns of the index. A long key is then found by its digest, without reading
    /// the rows of other keys that begin alike.
    #[must_use]
    #[inline]
    pub fn with_complete_bounds(mut self, are_complete: bool) -> IndexScan {
        if are_complete
            && let Some((Bound::Included(key), upper)) = self.restorer.as_ref().map(|long| &long.bounds)
            && *upper == bound_after_prefix(key, Bound::Excluded)
        {
            let stored = stored_key(key).into_owned();
            let (upper, lower) = (bound_after_prefix(&stored, Bound::Excluded), Bound::Included(stored));
            (self.from, self.until) = match self.direction {
                Direction::Forward => (Some(lower), upper),
                Direction::Backward => (Some(upper), lower),
            };
            self.only_key = Some(key.clone());
        }
        self
    }

    /// Makes a new scan return long keys as they are stored, and so also for invisible rows. Their order is then inexact, and some
    /// may lie outside the bounds.
    #[must_use]
    pub fn with_stored_keys(self) -> IndexScan {
        IndexScan { key_source: None, restorer: None, ..self }
    }

    /// Limits the first batch to `count` entries, for a caller that may need no more. Later batches grow to whole leaves.
    #[must_use]
    pub fn starting_with_at_most(self, count: usize) -> IndexScan {
        IndexScan { batch_entries: if self.tracked.is_some() { usize::MAX } else { count.max(1) }, ..self }
    }

    /// Reads the entries of the next leaf into `out`, as row ids with their keys. Returns false at the end; earlier batches may be
    /// empty.
    pub async fn next_batch(&mut self, table: &Table, out: &mut RowBatch) -> Result<bool, TxnError> {
        self.read_batch(table, out, None).await
    }

    /// Appends the entries of further leaves to `out`, until it has `enough` or the scan ends.
    pub async fn extend_batch(
        &mut self,
        table: &Table,
        out: &mut RowBatch,
        enough: usize,
    ) -> Result<(), TxnError> {
        let mut more = RowBatch::new();
        while out.len() < enough && out.arena_len() < BATCH_BYTES && self.next_batch(table, &mut more).await?
        {
            more.iter().for_each(|(row, key)| out.push(row, key));
        }
        Ok(())
    }

    /// Like [`IndexScan::next_batch`], and finds the entries that `snapshot` can trust. `has_values` tells whether the index has
    /// INCLUDE columns. A serializable transaction trusts none, because its reads of rows must be tracked.
    pub async fn next_batch_with_values(
        &mut self,
        (table, snapshot): (&Table, &Snapshot),
        out: &mut RowBatch,
        (found, has_values): (&mut EntryValues, bool),
    ) -> Result<bool, TxnError> {
        let maps = &table.shared.visibility;
        let map = maps.current((self.oid, self.tree.root), snapshot.lsn).filter(|_| self.tracked.is_none());
        let has_more = self.read_batch(table, out, has_values.then_some(&mut found.values)).await?;
        maps.look_up(map, out, &mut found.is_all_visible);
        if self.is_batch_restored {
            found.is_all_visible.fill(false);
        } else if map.is_none() && self.tracked.is_none() && table.may_have_stored_map(self.tree.root) {
            let wanted = ((self.oid, self.tree.root), snapshot.lsn);
            Box::pin(table.look_up_stored(wanted, out, &mut found.is_all_visible)).await?;
        }
        Ok(has_more)
    }

    async fn read_batch(
        &mut self,
        table: &Table,
        out: &mut RowBatch,
        values: Option<&mut RowBatch>,
    ) -> Result<bool, TxnError> {
        out.clear();
        let needs_input = self.restorer.as_ref().is_none_or(|long| long.needs_input());
        let has_read = needs_input && self.read_stored_batch(table, out, values).await?;
        if let Some(key) = &self.only_key {
            (0..out.len()).for_each(|n| out.replace(n, key));
            return Ok(has_read);
        }
        let Some(source) = &self.key_source else { return Ok(has_read) };
        self.is_batch_restored = self.holds_entries() || has_long_entry(out);
        if !self.is_batch_restored {
            return Ok(has_read);
        }
        let (all, direction) = ((Bound::Unbounded, Bound::Unbounded), self.direction);
        let restorer = self.restorer.get_or_insert_with(|| KeyRestorer::new(all, direction));
        Box::pin(restorer.exchange(table, source, out, self.from.is_none())).await?;
        Ok(true)
    }

    fn holds_entries(&self) -> bool {
        self.restorer.as_ref().is_some_and(|long| !long.is_empty())
    }

    async fn read_stored_batch(
        &mut self,
        table: &Table,
        out: &mut RowBatch,
        mut values: Option<&mut RowBatch>,
    ) -> Result<bool, TxnError> {
        let Some(from) = self.from.take() else {
            return Ok(false);
        };
        self.stats.get_or_insert_with(|| {
            let stats = table.stats.index(self.oid);
            stats.add(RelationCounter::Scans, 1);
            stats
        });
        self.prefetch_leaves(table, &from);
        let mut resume = self.read_leaf(table.system.pool(), &from, out, values.as_deref_mut()).await?;
        if let Some(tracked) = &self.tracked {
            // SSI requires a key range to be registered before it is read, but a leaf's range is known only
            // afterward. So register the range and reread the leaf, until the range stops changing.
            loop {
                tracked.reads(self.oid, &self.covered(&from, &resume))?;
                let before = resume;
                resume = self.read_leaf(table.system.pool(), &from, out, values.as_deref_mut()).await?;
                if resume == before {
                    break;
                }
            }
        }
        self.count(RelationCounter::RowsRead, out.len() as u64);
        yielding::yield_if_due_between_batches().await;
        self.from = match resume {
            Resume::Continue(next) => Some(next),
            Resume::Stopped if out.len() == self.batch_entries => {
                let (row, key) = out.get(out.len() - 1);
                Some(Bound::Excluded(entry_key(key, row)))
            }
            Resume::Stopped | Resume::Done => None,
        };
        self.batch_entries = self.batch_entries.saturating_mul(BATCH_GROWTH);
        Ok(true)
    }

    /// Starts to read the next leaves of a forward scan that has missed the cache.
    fn prefetch_leaves(&mut self, table: &Table, from: &Bound<Vec<u8>>) {
        if self.direction == Direction::Forward
            && let Some(leaves) = self.prefetch.advance(0..usize::MAX)
        {
            let end = match &self.until {
                Bound::Included(end) | Bound::Excluded(end) => Some(&end[..]),
                Bound::Unbounded => None,
            };
            let leaves = leaves_from(&table.system, &self.tree, (from, end), leaves.len());
            table.system.shared_pool().prefetch(&leaves.pages, 0);
        }
    }

    /// Whether the whole range has been read.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.from.is_none() && !self.holds_entries()
    }

    /// Adds to a statistic of the index.
    #[inline]
    pub fn count(&self, counter: RelationCounter, count: u64) {
        self.stats.iter().for_each(|stats| stats.add(counter, count));
    }

    /// Makes this the continuation of an earlier scan, so that the statistics count no new one.
    pub(super) fn continue_earlier_scan(&mut self, table: &Table) {
        self.stats = Some(table.stats.index(self.oid));
    }

    async fn read_leaf(
        &self,
        pool: &BufferPool,
        from: &Bound<Vec<u8>>,
        out: &mut RowBatch,
        mut values: Option<&mut RowBatch>,
    ) -> Result<Resume, TxnError> {
        let (tree, direction, until) = (self.tree, self.direction, &self.until);
        let within = |entry: &[u8]| match (until, direction) {
            (Bound::Unbounded, _) => true,
            (Bound::Excluded(end), Direction::Forward) => entry < end.as_slice(),
            (Bound::Included(end), Direction::Forward) => entry <= end.as_slice(),
            (Bound::Included(end), Direction::Backward) => entry >= end.as_slice(),
            (Bound::Excluded(end), Direction::Backward) => entry > end.as_slice(),
        };
        let mut attempts = 0;
        let resume = pool
            .run(|| {
                attempts += 1;
                out.clear();
                values.iter_mut().for_each(|values| values.clear());
                let from = from.as_ref().map(Vec::as_slice);
                tree.scan_leaf(pool, from, direction, &mut |entry, value| {
                    if out.len() == self.batch_entries || !within(entry) {
                        return ControlFlow::Break(());
                    }
                    if let Some((key, row)) = split_entry(entry) {
                        out.push(row, key);
                        if let Some(values) = &mut values {
                            values.push(row, value);
                        }
                    }
                    ControlFlow::Continue(())
                })
            })
            .await?;
        self.stats.iter().for_each(|stats| stats.count_block(attempts == 1));
        Ok(resume)
    }

    /// Returns the key range that a leaf read covered, including its gaps.
    fn covered(&self, from: &Bound<Vec<u8>>, resume: &Resume) -> KeyRange {
        fn slice(bound: &Bound<Vec<u8>>) -> Bound<&[u8]> {
            bound.as_ref().map(Vec::as_slice)
        }
        let (from, until) = (slice(from), slice(&self.until));
        // This leaf ends where the next one begins. Keys beyond the scan's end are not registered as read.
        let to = match resume {
            Resume::Continue(next) => match slice(next) {
                Bound::Included(next) if self.direction == Direction::Forward => Bound::Excluded(next),
                Bound::Excluded(next) if self.direction == Direction::Backward => Bound::Included(next),
                other => other,
            },
            Resume::Done | Resume::Stopped => until,
        };
        match self.direction {
            Direction::Forward => KeyRange::between(from, to).intersection(&KeyRange::between(from, until)),
            Direction::Backward => KeyRange::between(to, from).intersection(&KeyRange::between(until, from)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn behind_a_prefix_is_above_all_that_begin_with_it() {
        assert_eq!(bound_after_prefix(&[1, 2], Bound::Excluded), Bound::Excluded(vec![1, 3]));
        assert_eq!(bound_after_prefix(&[1, 255, 255], Bound::Included), Bound::Included(vec![2]));
        assert_eq!(bound_after_prefix(&[255, 255], Bound::Excluded), Bound::Unbounded);
        assert_eq!(bound_after_prefix(&[], Bound::Excluded), Bound::Unbounded);
    }
}
