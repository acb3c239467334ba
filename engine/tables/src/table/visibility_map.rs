//! Visibility maps, which let a scan trust an index entry without reading its row.
//!
//! The map of an index lists the rows that have exactly one entry in it, whose entry matches the row, and whose newest version
//! every snapshot sees. Maps exist only in the writer's memory. Vacuum builds them by checking each entry against its row.
//!
//! Invariants:
//! - A writer removes a row from the maps after it has written the row's new version, and before it inserts index entries. A build
//!   that read the old version was registered by then, so it learns of the change.
//! - A finished map only loses rows. A scan uses a map only if it was finished before the scan copied its entries.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{Mutex, RwLock};
use sextant_redo::{Lsn, PageId};

use super::{Index, RowBatch, RowId, Table};

/// The number of 64-bit words in a block of a [`RowSet`].
const BLOCK_WORDS: usize = 512;

/// A bitmap of row ids, which allocates only the blocks that have had members.
#[derive(Debug, Default)]
pub(super) struct RowSet {
    blocks: Vec<Option<Box<[u64; BLOCK_WORDS]>>>,
}

impl RowSet {
    /// Returns the block, the word and the bit of a row.
    fn position(row: RowId) -> (usize, usize, u64) {
        let word = (row.0 / 64) as usize;
        (word / BLOCK_WORDS, word % BLOCK_WORDS, 1 << (row.0 % 64))
    }

    fn contains(&self, row: RowId) -> bool {
        let (block, word, bit) = RowSet::position(row);
        matches!(self.blocks.get(block), Some(Some(words)) if words[word] & bit != 0)
    }

    pub(super) fn insert(&mut self, row: RowId) {
        let (block, word, bit) = RowSet::position(row);
        if self.blocks.len() <= block {
            self.blocks.resize(block + 1, None);
        }
        self.blocks[block].get_or_insert_with(|| Box::new([0; BLOCK_WORDS]))[word] |= bit;
    }

    fn remove(&mut self, row: RowId) {
        let (block, word, bit) = RowSet::position(row);
        if let Some(Some(words)) = self.blocks.get_mut(block) {
            words[word] &= !bit;
        }
    }

    fn subtract(&mut self, other: &RowSet) {
        for pair in self.blocks.iter_mut().zip(&other.blocks) {
            if let (Some(words), Some(gone)) = pair {
                words.iter_mut().zip(gone.iter()).for_each(|(word, gone)| *word &= !gone);
            }
        }
    }
}

/// An index's OID and root page. A rebuilt index has another root.
type IndexId = (u32, PageId);

fn id_of(index: &Index) -> IndexId {
    (index.oid, index.tree.root)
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
    rows: RowSet,
}

#[derive(Debug, Default)]
struct Maps {
    finished: Vec<Map>,
    /// For each build in progress, the rows that its map must not have.
    excluded: Vec<(MapNumber, RowSet)>,
    next_number: u64,
}

/// The visibility maps of one table's indexes.
#[derive(Debug, Default)]
pub(super) struct VisibilityMaps {
    /// Whether a build has ever begun. Until then, writers skip the lock.
    is_used: AtomicBool,
    maps: RwLock<Maps>,
    /// For each index, the rows that index-only scans have had to fetch since its last build began.
    fetched_rows: Mutex<HashMap<IndexId, u64>>,
}

impl VisibilityMaps {
    /// Removes a row whose new version has just been written.
    pub(super) fn on_row_change(&self, row: RowId) {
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

    /// Discards the maps of all other indexes than these.
    pub(super) fn retain(&self, indexes: &[Index]) {
        let exists = |id: &IndexId| indexes.iter().any(|index| id_of(index) == *id);
        self.maps.write().finished.retain(|map| exists(&map.index));
        self.fetched_rows.lock().retain(|id, _| exists(id));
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
    /// Replaces the index's map.
    pub(super) fn finish(mut self, horizon: Lsn) {
        let mut rows = std::mem::take(&mut self.passed);
        rows.subtract(&self.failed);
        let mut maps = self.maps.maps.write();
        for (_, changed) in maps.excluded.iter().filter(|(number, _)| *number == self.number) {
            rows.subtract(changed);
        }
        maps.finished.retain(|map| map.index.0 != self.index.0);
        maps.finished.push(Map { number: self.number, index: self.index, horizon, rows });
    }
}

impl Drop for MapBuild<'_> {
    fn drop(&mut self) {
        self.maps.maps.write().excluded.retain(|(number, _)| *number != self.number);
    }
}

impl Table {
    /// Whether this process can have visibility maps. A replica cannot, because it does not see which rows the writer changes.
    #[must_use]
    pub fn supports_visibility_maps(&self) -> bool {
        !self.system.is_replica
    }

    /// Records that an index-only scan had to fetch `rows` rows.
    pub fn record_fetched_rows(&self, index: &Index, rows: u64) {
        *self.shared.visibility.fetched_rows.lock().entry(id_of(index)).or_default() += rows;
    }

    /// Returns the number of rows that index-only scans have had to fetch since the index's visibility map was built.
    #[must_use]
    pub fn fetched_row_count(&self, index: &Index) -> u64 {
        self.shared.visibility.fetched_rows.lock().get(&id_of(index)).copied().unwrap_or(0)
    }
}
