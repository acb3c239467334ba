//! Visibility maps, which let a scan trust an index entry without reading its row.
//!
//! The map of an index lists the rows that have exactly one entry in it, whose entry matches the row, and whose newest version
//! every snapshot sees. Vacuum builds a map in the writer's memory, by checking each entry against its row. Other
//! engines use its copy in the volume (`stored_visibility`).
//!
//! Invariants:
//! - A writer removes a row from the maps after it has written the row's new version, and before it inserts index entries. A build
//!   that read the old version was registered by then, so it learns of the change.
//! - A finished map only loses rows. A scan uses a map only if it was finished before the scan copied its entries.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::HashMap;
use sextant_pages::buffer::StorageError;
use sextant_pages::space::{self, RootSlots};
use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::{Mutex, RwLock};

use super::stored_visibility::StoredMaps;
use super::{Index, RowBatch, RowId, Table};
use crate::txn::{SystemTree, TransactionSystem};

/// The number of 64-bit words in a chunk of a map. It is part of the stored format.
pub(super) const CHUNK_WORDS: usize = 128;

/// A bitmap of row ids, which allocates only the chunks that have had members.
#[derive(Debug, Default)]
pub(super) struct RowSet {
    chunks: HashMap<u64, Box<[u64; CHUNK_WORDS]>>,
}

impl RowSet {
    /// Returns the chunk, the word and the bit of a row.
    pub(super) fn position(row: RowId) -> (u64, usize, u64) {
        let word = row.0 / 64;
        (word / CHUNK_WORDS as u64, word as usize % CHUNK_WORDS, 1 << (row.0 % 64))
    }

    fn contains(&self, row: RowId) -> bool {
        let (chunk, word, bit) = RowSet::position(row);
        self.chunks.get(&chunk).is_some_and(|words| words[word] & bit != 0)
    }

    pub(super) fn insert(&mut self, row: RowId) {
        let (chunk, word, bit) = RowSet::position(row);
        self.chunks.entry(chunk).or_insert_with(|| Box::new([0; CHUNK_WORDS]))[word] |= bit;
    }

    fn remove(&mut self, row: RowId) {
        let (chunk, word, bit) = RowSet::position(row);
        if let Some(words) = self.chunks.get_mut(&chunk) {
            words[word] &= !bit;
        }
    }

    fn subtract(&mut self, other: &RowSet) {
        for (chunk, gone) in &other.chunks {
            if let Some(words) = self.chunks.get_mut(chunk) {
                words.iter_mut().zip(gone.iter()).for_each(|(word, gone)| *word &= !gone);
            }
        }
    }
}

/// An index's OID and root page. A rebuilt index has another root.
pub(super) type IndexId = (u32, PageId);

fn id_of(index: &Index) -> IndexId {
    (index.oid, index.tree.root)
}

/// The state that the visibility maps of a volume share.
pub(crate) struct VolumeVisibility {
    pub(super) tree: SystemTree,
    /// The table's root for the root of each index that may have a map in memory.
    pub(super) table_of_index: Mutex<HashMap<PageId, PageId>>,
    /// Whether this is a replica that tells its writer which rows it has had to fetch.
    reports_fetches: AtomicBool,
    /// The counts that it has not reported yet, by table root and index.
    unreported: Mutex<HashMap<(PageId, IndexId), u64>>,
}

impl Default for VolumeVisibility {
    fn default() -> VolumeVisibility {
        VolumeVisibility {
            tree: SystemTree::new(RootSlots::VISIBILITY_MAPS),
            table_of_index: Mutex::default(),
            reports_fetches: AtomicBool::new(false),
            unreported: Mutex::default(),
        }
    }
}

/// The number of a map. It is not reused within a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MapNumber(u64);

#[derive(Debug)]
struct Map {
    number: MapNumber,
    index: IndexId,
    /// The rows' versions were committed at or below this LSN.
    horizon: Lsn,
    /// The end of the log after the build had changed its last entry.
    built_at: Lsn,
    rows: RowSet,
    unsaved: BTreeSet<u64>,
    next_to_save: u64,
}

#[derive(Debug, Default)]
struct Maps {
    finished: Vec<Map>,
    /// For each build in progress, the rows that its map must not have.
    excluded: Vec<(MapNumber, RowSet)>,
    next_number: u64,
}

impl Maps {
    fn of(&self, index: IndexId) -> Option<&Map> {
        self.finished.iter().find(|map| map.index == index)
    }
}

/// The visibility maps of one table's indexes.
#[derive(Debug, Default)]
pub(super) struct VisibilityMaps {
    /// Whether a build has ever begun. Until then, writers skip the lock.
    is_used: AtomicBool,
    maps: RwLock<Maps>,
    pub(super) stored: StoredMaps,
    /// For each index, the rows that index-only scans have had to fetch since its last build began.
    fetched_rows: Mutex<HashMap<IndexId, u64>>,
}

impl VisibilityMaps {
    fn remove(&self, row: RowId) {
        if !self.is_used.load(Ordering::Acquire) {
            return;
        }
        // Most changes of a busy table are to rows that have changed before, and need no exclusive lock.
        let maps = self.maps.read();
        if maps.excluded.is_empty() && !maps.finished.iter().any(|map| map.rows.contains(row)) {
            return;
        }
        drop(maps);
        let mut maps = self.maps.write();
        maps.finished.iter_mut().for_each(|map| map.rows.remove(row));
        maps.excluded.iter_mut().for_each(|(_, rows)| rows.insert(row));
    }

    /// Returns the map that a scan with a snapshot at `lsn` can use for the entries that it copies next.
    pub(super) fn current(&self, index: IndexId, lsn: Lsn) -> Option<MapNumber> {
        let maps = self.maps.read();
        maps.finished.iter().find(|map| map.index == index && map.horizon <= lsn).map(|map| map.number)
    }

    /// Sets `out` to whether each entry's row is in a map.
    pub(super) fn look_up(&self, number: Option<MapNumber>, entries: &RowBatch, out: &mut Vec<bool>) {
        out.clear();
        let maps = self.maps.read();
        let map = maps.finished.iter().find(|map| Some(map.number) == number);
        out.extend(entries.iter().map(|(row, _)| map.is_some_and(|map| map.rows.contains(row))));
    }

    /// Registers a build, which must then check every entry of the index.
    pub(super) fn begin_build(&self, index: &Index) -> MapBuild<'_> {
        self.fetched_rows.lock().remove(&id_of(index));
        self.is_used.store(true, Ordering::Release);
        let mut maps = self.maps.write();
        let number = MapNumber(maps.next_number);
        maps.next_number += 1;
        maps.excluded.push((number, RowSet::default()));
        MapBuild {
            maps: self,
            number,
            index: id_of(index),
            passed: RowSet::default(),
            failed: RowSet::default(),
        }
    }

    /// Discards the maps in memory of all other indexes than these.
    pub(super) fn retain(&self, indexes: &[Index]) {
        self.discard(|id| indexes.iter().all(|index| id_of(index) != id));
    }

    pub(super) fn discard(&self, is_gone: impl Fn(IndexId) -> bool) {
        self.maps.write().finished.retain(|map| !is_gone(map.index));
        self.fetched_rows.lock().retain(|id, _| !is_gone(*id));
    }

    pub(super) fn indexes(&self) -> Vec<IndexId> {
        self.maps.read().finished.iter().map(|map| map.index).collect()
    }

    /// Returns up to `most` chunks of a map whose stored copies lack rows. The chunks take turns.
    pub(super) fn next_unsaved(&self, index: IndexId, most: usize) -> Vec<u64> {
        let maps = self.maps.read();
        let Some(map) = maps.of(index) else { return Vec::new() };
        let in_turn = map.unsaved.range(map.next_to_save..).chain(map.unsaved.range(..map.next_to_save));
        in_turn.take(most).copied().collect()
    }

    pub(super) fn read_chunk<R>(
        &self,
        index: IndexId,
        chunk: u64,
        f: impl FnOnce(Lsn, &[u64]) -> R,
    ) -> Option<R> {
        let maps = self.maps.read();
        let map = maps.of(index)?;
        Some(f(map.built_at, map.rows.chunks.get(&chunk)?.as_slice()))
    }

    pub(super) fn mark_saved(&self, index: IndexId, chunk: u64) {
        for map in self.maps.write().finished.iter_mut().filter(|map| map.index == index) {
            map.unsaved.remove(&chunk);
            map.next_to_save = chunk + 1;
        }
    }

    pub(super) fn mark_unsaved(&self, chunk: u64) {
        for map in self.maps.write().finished.iter_mut().filter(|map| map.rows.chunks.contains_key(&chunk)) {
            map.unsaved.insert(chunk);
        }
    }
}

/// A visibility map that is being built.
pub(super) struct MapBuild<'a> {
    maps: &'a VisibilityMaps,
    number: MapNumber,
    index: IndexId,
    /// The rows with an entry that a scan can trust.
    pub(super) passed: RowSet,
    /// The rows with any other entry.
    pub(super) failed: RowSet,
}

impl MapBuild<'_> {
    /// Replaces the index's map, and stores it.
    pub(super) async fn finish(self, table: &Table, horizon: Lsn) -> Result<(), StorageError> {
        let index = self.index;
        if !table.tree.is_local() {
            table.system.visibility.table_of_index.lock().insert(index.1, table.tree.root);
        }
        self.publish(horizon, table.system.pool().store().last());
        table.store_map(index, usize::MAX).await
    }

    fn publish(mut self, horizon: Lsn, built_at: Lsn) {
        let mut rows = std::mem::take(&mut self.passed);
        rows.subtract(&self.failed);
        let mut maps = self.maps.maps.write();
        for (_, changed) in maps.excluded.iter().filter(|(number, _)| *number == self.number) {
            rows.subtract(changed);
        }
        maps.finished.retain(|map| map.index.0 != self.index.0);
        let (number, index, unsaved) = (self.number, self.index, rows.chunks.keys().copied().collect());
        maps.finished.push(Map { number, index, horizon, built_at, rows, unsaved, next_to_save: 0 });
    }
}

impl Drop for MapBuild<'_> {
    fn drop(&mut self) {
        self.maps.maps.write().excluded.retain(|(number, _)| *number != self.number);
    }
}

impl Table {
    /// Removes a row whose new version has just been written from the maps in memory and in the volume.
    pub(super) async fn remove_from_visibility_maps(&self, row: RowId) -> Result<(), StorageError> {
        self.shared.visibility.remove(row);
        if self.shared.visibility.stored.may_contain(row) {
            Box::pin(self.remove_from_stored_maps(row)).await?;
        }
        Ok(())
    }

    /// Whether a visibility map gets built when the scans of this process need it.
    #[must_use]
    pub fn supports_visibility_maps(&self) -> bool {
        !self.system.is_replica || self.system.visibility.reports_fetches.load(Ordering::Relaxed)
    }

    /// Records that an index-only scan had to fetch `rows` rows.
    pub fn record_fetched_rows(&self, index: &Index, rows: u64) {
        if !self.system.is_replica {
            *self.shared.visibility.fetched_rows.lock().entry(id_of(index)).or_default() += rows;
        } else if self.supports_visibility_maps() {
            *self.system.visibility.unreported.lock().entry((self.tree.root, id_of(index))).or_default() +=
                rows;
        }
    }

    /// Discards the statistics of the indexes for whose OID `is_dropped` returns true.
    pub fn forget_dropped_indexes(&self, is_dropped: impl Fn(u32) -> bool) {
        self.shared.visibility.fetched_rows.lock().retain(|(oid, _), _| !is_dropped(*oid));
        self.stats.forget_indexes(is_dropped);
    }

    /// Returns the number of rows that index-only scans have had to fetch since the index's visibility map was built.
    #[must_use]
    pub fn fetched_row_count(&self, index: &Index) -> u64 {
        self.shared.visibility.fetched_rows.lock().get(&id_of(index)).copied().unwrap_or(0)
    }
}

impl TransactionSystem {
    /// Keeps rows whose rolled-back versions are about to be overwritten out of the maps that are being built. Such
    /// a version may be older than a build, and its index entry in a leaf that the build had already passed.
    pub(crate) fn exclude_from_map_builds(&self, table: PageId, rows: impl Iterator<Item = u64>) {
        if let Some(shared) = self.shared_state_of(table) {
            rows.for_each(|row| shared.visibility.remove(RowId(row)));
        }
    }

    /// On a replica, returns what index-only scans have fetched since the last call: each index's table root, OID
    /// and root, and the number of rows. There is nothing while the writer may be too old to understand it.
    #[must_use]
    pub fn take_fetch_reports(&self) -> Vec<[u64; 4]> {
        let VolumeVisibility { reports_fetches, unreported, .. } = &self.visibility;
        if !reports_fetches.load(Ordering::Relaxed)
            && space::format_version(self.pool()).is_ok_and(|format| format >= space::FORMAT_WITH_AGING)
        {
            reports_fetches.store(true, Ordering::Relaxed);
        }
        unreported
            .lock()
            .drain()
            .map(|((table, (oid, root)), rows)| [table.0, oid.into(), root.0, rows])
            .collect()
    }

    /// Counts one of a replica's [reports](TransactionSystem::take_fetch_reports) toward the next build of a map.
    pub fn add_fetch_report(&self, [table, oid, root, rows]: [u64; 4]) {
        let Some(shared) = self.shared_state_of(PageId(table)) else { return };
        let mut fetched = shared.visibility.fetched_rows.lock();
        let count = fetched.entry((oid as u32, PageId(root))).or_default();
        *count = count.saturating_add(rows);
    }
}
