//! Looks up many keys of an index at once. The keys are visited in index order and their rows in row id order, so that each search
//! starts where the previous one ended, and the leaves of later searches are requested together when one is not cached.

use std::ops::{Bound, ControlFlow, Range};

use sextant_pages::btree::{PositionHint, Resume};

use super::index::split_entry;
use super::long_key::PREFIX_BYTES;
use super::long_key_scan::has_long_entry;
use super::{Index, RowBatch, RowId, SortedPrefetch, Table, row_key};
use crate::stats::RelationCounter;
use crate::txn::{Snapshot, TxnError};
use crate::yielding;

/// The two CPU prefetches for a scattered row are issued this many rows ahead.
const FAR: usize = 8;
const SOON: usize = 4;
/// A batch counts toward building a visibility map if at least this many of its rows are not in the map.
const UNMAPPED_ROWS_MIN: usize = 8;
/// The size of all rows of a batch is estimated from at least this many.
const SAMPLE_ROWS: usize = 8;

/// What a batch of lookups reads.
#[derive(Debug, Clone, Copy)]
pub struct KeyBatchOptions {
    /// The most entries that are read for one key.
    pub entries_per_key: usize,
    /// The most entries of all keys together.
    pub entries_max: usize,
    /// The most bytes of all fetched rows together.
    pub bytes_max: usize,
    /// Whether an entry can stand for its row if the visibility map allows that.
    pub is_index_only: bool,
    /// Whether such an entry must hold its INCLUDE columns.
    pub needs_values: bool,
}

/// The reason why a batch of lookups has no result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyBatchRefusal {
    /// The keys have more entries or bytes than the options allow.
    TooLarge,
    /// The lookups need an [`IndexScan`](super::IndexScan), because a key is long or the reads must be tracked.
    NeedsScan,
}

/// What is known about the row of an index entry.
#[derive(Debug, Clone, Copy)]
pub enum EntryRow<'a> {
    /// The snapshot sees no version of the row.
    Invisible,
    /// The visible version. It may have another key than the entry, which the caller must check.
    Fetched(&'a [u8]),
    /// The row is visible and has the entry's key. These are the entry's INCLUDE columns.
    Covered(&'a [u8]),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RowPlace {
    Nowhere,
    Entry,
    /// The position among the fetched rows.
    Fetched(u32),
}

/// The entries and rows that a batch of lookups has found.
#[derive(Debug, Default)]
pub struct KeyMatches {
    entries: RowBatch,
    values: RowBatch,
    /// For each key, the end of its entries and whether it may have further ones.
    keys: Vec<(usize, bool)>,
    places: Vec<RowPlace>,
    /// The positions of the entries in the order in which they are returned.
    order: Vec<u32>,
    rows: RowBatch,
}

impl KeyMatches {
    #[inline]
    fn range(&self, key: usize) -> Range<usize> {
        key.checked_sub(1).map_or(0, |before| self.keys[before].0)..self.keys[key].0
    }

    /// Returns the number of entries that were read for key number `key`.
    #[must_use]
    #[inline]
    pub fn entry_count_of(&self, key: usize) -> usize {
        self.range(key).len()
    }

    /// Returns the row id, the whole key and the row of entry `n` of key number `key`.
    #[must_use]
    #[inline]
    pub fn entry(&self, key: usize, n: usize) -> (RowId, &[u8], EntryRow<'_>) {
        let n = self.order[self.range(key).start + n] as usize;
        let row = match self.places[n] {
            RowPlace::Nowhere => EntryRow::Invisible,
            RowPlace::Entry if self.values.is_empty() => EntryRow::Covered(&[]),
            RowPlace::Entry => EntryRow::Covered(self.values.get(n).1),
            RowPlace::Fetched(at) => EntryRow::Fetched(self.rows.get(at as usize).1),
        };
        let (id, key) = self.entries.get(n);
        (id, key, row)
    }

    /// Whether key number `key` has more entries than were read.
    #[must_use]
    pub fn is_truncated(&self, key: usize) -> bool {
        self.keys[key].1
    }

    /// Returns the number of entries of all keys.
    #[must_use]
    pub fn entry_count(&self) -> usize {
        self.entries.len()
    }

    /// Returns the size of the fetched rows, in bytes.
    #[must_use]
    pub fn fetched_bytes(&self) -> usize {
        self.rows.arena_len()
    }

    /// Orders the entries of each key as an index scan does that may fetch its rows in table order.
    fn order_entries(&mut self) {
        let mut order: Vec<u32> = (0..self.entries.len() as u32).collect();
        for range in (0..self.keys.len()).map(|key| self.range(key)).filter(|range| range.len() > 1) {
            if self.places[range.clone()].iter().filter(|place| **place != RowPlace::Entry).count() > 1 {
                order[range].sort_by_key(|n| self.entries.id(*n as usize));
            }
        }
        self.order = order;
    }
}

impl Index {
    /// Finds the entries that start with each of `keys`, and their rows. The keys must be sorted and distinct.
    pub async fn look_up_batch(
        &self,
        (table, snapshot): (&Table, &Snapshot),
        keys: &[&[u8]],
        options: KeyBatchOptions,
    ) -> Result<Result<KeyMatches, KeyBatchRefusal>, TxnError> {
        if snapshot.is_tracked() || keys.iter().any(|key| key.len() > PREFIX_BYTES) {
            return Ok(Err(KeyBatchRefusal::NeedsScan));
        }
        // A map vouches only for entries that are read after it was finished.
        let (id, maps) = ((self.oid, self.tree.root), &table.shared.visibility);
        let map = options.is_index_only.then(|| maps.current(id, snapshot.lsn)).flatten();
        let mut found = KeyMatches { keys: Vec::with_capacity(keys.len()), ..KeyMatches::default() };
        if !self.read_entries(table, keys, options, &mut found).await? {
            return Ok(Err(KeyBatchRefusal::TooLarge));
        }
        if has_long_entry(&found.entries) {
            return Ok(Err(KeyBatchRefusal::NeedsScan));
        }
        let mut is_mapped = vec![false; found.entries.len()];
        if map.is_some() {
            maps.look_up(map, &found.entries, &mut is_mapped);
        } else if options.is_index_only && table.may_have_stored_map(self.tree.root) {
            Box::pin(table.look_up_stored((id, snapshot.lsn), &found.entries, &mut is_mapped)).await?;
        }
        let place = |(n, is_mapped): (usize, &bool)| {
            let is_covered = *is_mapped && !(options.needs_values && found.values.get(n).1.is_empty());
            if is_covered { RowPlace::Entry } else { RowPlace::Nowhere }
        };
        found.places = is_mapped.iter().enumerate().map(place).collect();
        found.order_entries();
        if !table.fetch_rows_of_entries(snapshot, options.bytes_max, &mut found).await? {
            return Ok(Err(KeyBatchRefusal::TooLarge));
        }
        let unmapped = is_mapped.iter().filter(|is_mapped| !**is_mapped).count();
        if options.is_index_only && unmapped >= UNMAPPED_ROWS_MIN {
            table.record_fetched_rows(self, unmapped as u64);
        }
        let counts = [
            (RelationCounter::Scans, keys.len() as u64),
            (RelationCounter::RowsRead, found.entries.len() as u64),
            (RelationCounter::RowsFetched, found.rows.len() as u64),
        ];
        table.stats.add_to_index(self.oid, &counts);
        Ok(Ok(found))
    }

    /// Reads the entries of all keys. Returns false if they are too many.
    async fn read_entries(
        &self,
        table: &Table,
        keys: &[&[u8]],
        options: KeyBatchOptions,
        found: &mut KeyMatches,
    ) -> Result<bool, TxnError> {
        let (pool, mut near) = (table.system.pool(), PositionHint::default());
        let (mut prefetch, mut leaves, mut misses) = (SortedPrefetch::new(&table.system, self.tree), 0, 0);
        for (n, key) in keys.iter().enumerate() {
            if near.is_random_access() {
                self.tree.prefetch(pool, keys.get(n + FAR).copied(), keys.get(n + SOON).copied());
            }
            let end =
                found.entries.len().saturating_add(options.entries_per_key).min(options.entries_max + 1);
            let (mut next_leaf, mut is_truncated): (Option<Vec<u8>>, bool) = (None, false);
            loop {
                let from: &[u8] = next_leaf.as_deref().unwrap_or(key);
                // A search fails before it visits an entry, so a repeated step adds none twice.
                let mut visit = |entry: &[u8], value: &[u8]| {
                    let Some((own, row)) = split_entry(entry).filter(|(own, _)| own.starts_with(key)) else {
                        return ControlFlow::Break(());
                    };
                    is_truncated = found.entries.len() == end;
                    if is_truncated {
                        return ControlFlow::Break(());
                    }
                    found.entries.push(row, own);
                    if options.needs_values {
                        found.values.push(row, value);
                    }
                    ControlFlow::Continue(())
                };
                let step = || {
                    let resume = self.tree.scan_leaf_near(pool, from, &mut near, &mut visit);
                    misses += u64::from(resume.is_err());
                    prefetch.on_miss(resume, &keys[n..])
                };
                let resume = pool.run(step).await?;
                leaves += 1;
                match resume {
                    Resume::Continue(Bound::Included(next)) if next.starts_with(key) => {
                        next_leaf = Some(next)
                    }
                    _ => break,
                }
            }
            if found.entries.len() > options.entries_max {
                return Ok(false);
            }
            found.keys.push((found.entries.len(), is_truncated));
            yielding::yield_if_due_amortized().await;
        }
        let hits = u64::saturating_sub(leaves, misses);
        table.stats.add_to_index(
            self.oid,
            &[(RelationCounter::BlocksHit, hits), (RelationCounter::BlocksRead, misses)],
        );
        Ok(true)
    }
}

impl Table {
    /// Fetches the row of each entry that does not stand for it. Returns false if the rows exceed `bytes_max`.
    async fn fetch_rows_of_entries(
        &self,
        snapshot: &Snapshot,
        bytes_max: usize,
        found: &mut KeyMatches,
    ) -> Result<bool, TxnError> {
        let entries = found.entries.iter().zip(&found.places).enumerate();
        let unplaced = entries.filter(|(_, (_, place))| **place == RowPlace::Nowhere);
        let mut wanted: Vec<(RowId, usize)> = Vec::with_capacity(found.places.len());
        wanted.extend(unplaced.map(|(n, ((row, _), _))| (row, n)));
        wanted.sort_unstable_by_key(|(row, _)| *row);
        let mut rows: Vec<RowId> = wanted.iter().map(|(row, _)| *row).collect();
        rows.dedup();
        if !self.fetch_sorted(snapshot, &rows, bytes_max, &mut found.rows).await? {
            return Ok(false);
        }
        let mut at = 0;
        for (row, entry) in wanted {
            while found.rows.id(at).is_some_and(|fetched| fetched < row) {
                at += 1;
            }
            if found.rows.id(at) == Some(row) {
                found.places[entry] = RowPlace::Fetched(at as u32);
            }
        }
        Ok(true)
    }

    /// Appends the visible versions of ascending `rows` to `out`. Returns false if they exceed `bytes_max`.
    async fn fetch_sorted(
        &self,
        snapshot: &Snapshot,
        rows: &[RowId],
        bytes_max: usize,
        out: &mut RowBatch,
    ) -> Result<bool, TxnError> {
        let keys: Vec<[u8; 8]> = rows.iter().map(|row| row_key(row.0)).collect();
        let (pool, mut prefetch) = (self.system.pool(), SortedPrefetch::new(&self.system, self.tree));
        let (mut near, mut version, mut at, mut misses) = (PositionHint::default(), Vec::new(), 0, 0);
        let mut is_reserved = false;
        while at < rows.len() && out.arena_len() <= bytes_max {
            yielding::yield_if_due_amortized().await;
            if near.is_random_access() {
                self.prefetch(rows.get(at + FAR).copied(), rows.get(at + SOON).copied());
            }
            let before = out.len();
            if !is_reserved && before >= SAMPLE_ROWS {
                // Growing step by step would copy the rows several times, each time to fresh memory.
                let expected = out.arena_len() / before * (rows.len() - at);
                out.arena().reserve((expected + expected / 4).min(bytes_max));
                is_reserved = true;
            }
            self.append_rows_of_leaf(snapshot, keys[at..].iter().copied(), &mut near, out);
            if out.len() > before {
                at += out.len() - before;
                continue;
            }
            let mut walk = None;
            let step = || {
                let seen = self.read_visible(snapshot, rows[at], &mut near, &mut walk, &mut version);
                misses += u64::from(seen.is_err());
                prefetch.on_miss(seen, &keys[at..])
            };
            if pool.run(step).await?.visible.is_some() {
                out.push(rows[at], &version);
            }
            at += 1;
        }
        self.stats.table.add(RelationCounter::BlocksHit, (at as u64).saturating_sub(misses));
        self.stats.table.add(RelationCounter::BlocksRead, misses);
        Ok(at == rows.len())
    }
}
