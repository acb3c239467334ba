//! The copies of visibility maps in the volume, which serve replicas and later writers.
//!
//! One tree holds them in chunks; docs/formats/engine-versions.md has the layout. A copy loses rows more coarsely
//! than the map in memory, so that few changes have to log anything. The writer restores it in the background.
//!
//! Invariants:
//! - A changed row leaves every stored chunk before its index entries and its commit are logged.
//! - A chunk records the end of the log after its map's build. A scan whose snapshot is at least that has copied
//!   its entries after the build, also on a replica.
//! - The chunks of a table or index are removed before its root page is freed.

use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::HashMap;
use sextant_pages::btree::Tree;
use sextant_pages::buffer::{Step, StorageError};
use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::RwLock;

use super::index::entry_key;
use super::values::FetchedValues;
use super::visibility_map::{CHUNK_WORDS, IndexId, RowSet};
use super::{CoveringIndex, RowBatch, RowId, Table};
use crate::txn::visibility::split;
use crate::txn::{Outcome, Snapshot, TransactionSystem, TxnError};

/// The first byte of a chunk's key, and of the key that names an index's table.
const CHUNK: u8 = 0;
const OWNER: u8 = 1;
/// The offset of the index's root page in a chunk's key.
const INDEX_AT: usize = 17;
/// The length of the LSN that precedes a chunk's bitmap.
const LSN_BYTES: usize = 8;

/// After this many changes, a chunk is removed whole. That bounds the log for random updates of a large table.
const CLEARED_WORDS_MAX: u8 = 8;
/// The number of summaries of one table above which they are all read again.
const SUMMARIES_MAX: usize = 1 << 18;
/// The number of chunks of one map that a background pass restores.
const RESTORED_AT_ONCE: usize = 32;
const REMOVED_AT_ONCE: usize = 256;

/// What the stored chunks of all indexes have in one range of rows.
#[derive(Debug, Default, Clone, Copy)]
struct Summary {
    /// One bit for each word that is not zero in some chunk.
    words: u128,
    cleared_words: u8,
}

/// What the writer knows about the stored maps of a table.
#[derive(Debug, Default)]
pub(super) struct StoredMaps {
    is_known_empty: AtomicBool,
    summaries: RwLock<HashMap<u64, Summary>>,
    /// Held while the chunks or the other fields are changed.
    changing: tokio::sync::Mutex<()>,
}

impl StoredMaps {
    #[inline]
    pub(super) fn may_contain(&self, row: RowId) -> bool {
        let (chunk, word, _) = RowSet::position(row);
        !self.is_known_empty.load(Ordering::Acquire)
            && self.summaries.read().get(&chunk).is_none_or(|summary| (summary.words >> word) & 1 == 1)
    }
}

fn chunk_key(table: PageId, chunk: u64, (oid, root): IndexId) -> [u8; INDEX_AT + 12] {
    let mut key = [CHUNK; INDEX_AT + 12];
    key[1..9].copy_from_slice(&table.0.to_be_bytes());
    key[9..INDEX_AT].copy_from_slice(&chunk.to_be_bytes());
    key[INDEX_AT..INDEX_AT + 8].copy_from_slice(&root.0.to_be_bytes());
    key[INDEX_AT + 8..].copy_from_slice(&oid.to_be_bytes());
    key
}

/// Returns a key that is just below the keys of all indexes for a chunk.
fn chunk_start(table: PageId, chunk: u64) -> Vec<u8> {
    chunk_key(table, chunk, (0, PageId(0))).to_vec()
}

fn owner_key(index: PageId) -> [u8; 9] {
    let mut key = [OWNER; 9];
    key[1..].copy_from_slice(&index.0.to_be_bytes());
    key
}

fn number_at(value: &[u8], at: usize) -> u64 {
    value.get(at..).and_then(|rest| rest.first_chunk()).map_or(0, |raw| u64::from_le_bytes(*raw))
}

fn word_of(value: &[u8], word: usize) -> u64 {
    number_at(value, LSN_BYTES + 8 * word)
}

/// Encodes a chunk without its last words that are zero. Returns `None` if it has no rows.
fn encode(built_at: Lsn, words: &[u64]) -> Option<Vec<u8>> {
    let last = words.iter().rposition(|word| *word != 0)?;
    Some(std::iter::once(&built_at.0).chain(&words[..=last]).flat_map(|n| n.to_le_bytes()).collect())
}

impl Table {
    /// Removes a row, and the others in its word, from the stored maps.
    pub(super) async fn remove_from_stored_maps(&self, row: RowId) -> Result<(), StorageError> {
        let (pool, tree, maps) = (self.system.pool(), &self.system.visibility.tree, &self.shared.visibility);
        let (root, stored, (chunk, word, _)) = (self.tree.root, &maps.stored, RowSet::position(row));
        let first = chunk_start(root, chunk);
        // Other writers of the table should not wait while the leaf is fetched.
        pool.run(|| tree.get(pool, &first, |_| ())).await?;
        let _one = stored.changing.lock().await;
        if !stored.may_contain(row) {
            return Ok(());
        }
        let chunks = tree.range(pool, &first, &chunk_start(root, chunk + 1), usize::MAX).await?;
        if chunks.is_empty()
            && tree.range(pool, &chunk_start(root, 0), &chunk_start(root, u64::MAX), 1).await?.is_empty()
        {
            stored.is_known_empty.store(true, Ordering::Release);
            return Ok(());
        }
        let before = stored.summaries.read().get(&chunk).map_or(0, |summary| summary.cleared_words);
        let mut summary = Summary { words: 0, cleared_words: before + 1 };
        maps.mark_unsaved(chunk);
        for (key, mut value) in chunks {
            if before == CLEARED_WORDS_MAX {
                value.clear();
            }
            value.iter_mut().skip(LSN_BYTES + 8 * word).take(8).for_each(|byte| *byte = 0);
            let words: u128 = (0..CHUNK_WORDS).map(|n| u128::from(word_of(&value, n) != 0) << n).sum();
            tree.set(pool, &key, (words != 0).then_some(value.as_slice())).await?;
            summary.words |= words;
        }
        let mut summaries = stored.summaries.write();
        if summaries.len() >= SUMMARIES_MAX {
            summaries.clear();
        }
        summaries.insert(chunk, summary);
        Ok(())
    }

    /// Copies up to `most` chunks of an index's map from memory to the volume.
    pub(super) async fn store_map(&self, index: IndexId, most: usize) -> Result<(), StorageError> {
        let (pool, tree, maps) = (self.system.pool(), &self.system.visibility.tree, &self.shared.visibility);
        if !pool.has_aging_format() || self.tree.is_local() {
            return Ok(());
        }
        for chunk in maps.next_unsaved(index, most) {
            crate::yielding::yield_if_due().await;
            let _one = maps.stored.changing.lock().await;
            // A writer that changes a row after the map has been read must wait for the lock, and then finds the chunk.
            maps.stored.is_known_empty.store(false, Ordering::Release);
            maps.stored.summaries.write().remove(&chunk);
            let Some(value) = maps.read_chunk(index, chunk, encode) else { break };
            let table = self.tree.root.0.to_le_bytes();
            let written = async {
                tree.set(pool, &owner_key(index.1), Some(table.as_slice())).await?;
                tree.set(pool, &chunk_key(self.tree.root, chunk, index), value.as_deref()).await
            };
            match written.await {
                // VACUUM must work on a full volume. A background pass stores the rest later.
                Err(StorageError::VolumeFull) => break,
                other => other?,
            }
            maps.mark_saved(index, chunk);
        }
        Ok(())
    }

    /// Gives the stored visibility maps back some of the unchanged rows that they have lost with changed ones.
    pub async fn restore_stored_visibility(&self) -> Result<(), TxnError> {
        for index in self.shared.visibility.indexes() {
            self.store_map(index, RESTORED_AT_ONCE).await?;
        }
        Ok(())
    }

    /// Sets `out` to whether the stored map of an index has each entry's row, for a snapshot at `lsn`.
    pub(super) async fn look_up_stored(
        &self,
        (index, lsn): (IndexId, Lsn),
        entries: &RowBatch,
        out: &mut [bool],
    ) -> Result<(), StorageError> {
        let (pool, tree) = (self.system.pool(), &self.system.visibility.tree);
        let mut rows: Vec<_> =
            entries.iter().enumerate().map(|(n, (row, _))| (RowSet::position(row), n)).collect();
        rows.sort_unstable_by_key(|((chunk, ..), _)| *chunk);
        let mut rest = rows.as_slice();
        while let Some(((chunk, ..), _)) = rest.first() {
            let (same, later) = rest.split_at(rest.partition_point(|((other, ..), _)| other == chunk));
            let key = chunk_key(self.tree.root, *chunk, index);
            let step = || {
                tree.get(pool, &key, |value| {
                    for ((_, word, bit), n) in same {
                        out[*n] = number_at(value, 0) <= lsn.0 && word_of(value, *word) & bit != 0;
                    }
                })
            };
            pool.run(step).await?;
            rest = later;
        }
        Ok(())
    }

    /// Whether the stored map of an index has a row that has changed since the map was built, or whose entry has
    /// other INCLUDE columns. That is corruption. `reencode` returns an entry's value as it would be encoded now.
    pub async fn is_wrongly_trusted(
        &self,
        snapshot: &Snapshot,
        CoveringIndex { index, included_values }: &CoveringIndex,
        row: RowId,
        reencode: impl Fn(&[u8]) -> Option<Vec<u8>> + Send + Sync,
    ) -> Result<bool, TxnError> {
        if !self.may_have_stored_map(index.tree.root) {
            return Ok(false);
        }
        // The row is read before the map, which a change leaves before it commits.
        let Some(stored) = self.stored(row).await? else { return Ok(false) };
        let (pool, (chunk, word, bit)) = (self.system.pool(), RowSet::position(row));
        let mut fetched = FetchedValues::default();
        let step = || {
            let (header, bytes) = split(&self.tree, &stored)?;
            let Outcome::Committed(commit) = self.system.outcome(header.txid)? else { return Ok(false) };
            let mut differs = false;
            if let Some(value) = included_values.as_ref().and_then(|encode| encode(bytes))
                && let Some(key) = index.key(self, row, &header, bytes, &mut fetched)?
            {
                let entry = entry_key(&key.bytes, row);
                let is_other = |found: &[u8]| found != value && reencode(found).as_ref() != Some(&value);
                differs = index.tree.lookup(pool, &entry, |found| found.is_some_and(is_other))?;
            }
            let is_wrong = |value: &[u8]| {
                let built_at = Lsn(number_at(value, 0));
                built_at <= snapshot.lsn && word_of(value, word) & bit != 0 && (differs || commit > built_at)
            };
            let key = chunk_key(self.tree.root, chunk, (index.oid, index.tree.root));
            Ok(self.system.visibility.tree.get(pool, &key, is_wrong)? == Some(true))
        };
        Ok(pool.run(step).await?)
    }

    /// Whether an index may have a stored map, as far as cached pages show.
    pub(super) fn may_have_stored_map(&self, index: PageId) -> bool {
        !self.shared.visibility.stored.is_known_empty.load(Ordering::Acquire)
            && !matches!(self.system.table_of_stored_map(index), Ok(None))
    }
}

impl TransactionSystem {
    fn table_of_stored_map(&self, index: PageId) -> Step<Option<PageId>> {
        self.visibility.tree.get(self.pool(), &owner_key(index), |value| PageId(number_at(value, 0)))
    }

    /// Removes the visibility maps of a table or index that is about to be freed.
    pub(crate) async fn remove_visibility_maps(&self, freed: Tree) -> Result<(), StorageError> {
        let (pool, tree) = (self.pool(), &self.visibility.tree);
        let in_memory = self.visibility.table_of_index.lock().get(&freed.root).copied();
        let owner = pool.run(|| self.table_of_stored_map(freed.root)).await?.or(in_memory);
        let table = owner.unwrap_or(freed.root);
        let shared = self.shared_state_of(table).unwrap_or_default();
        let (mut from, end) = (chunk_start(table, 0), chunk_start(table, u64::MAX));
        loop {
            let _one = shared.visibility.stored.changing.lock().await;
            shared.visibility.discard(|(_, root)| owner.is_none() || root == freed.root);
            let chunks = tree.range(pool, &from, &end, REMOVED_AT_ONCE).await?;
            let Some((last, _)) = chunks.last() else { break };
            from = [last.as_slice(), &[0]].concat();
            for (key, _) in &chunks {
                if owner.is_none() || number_at(key, INDEX_AT).swap_bytes() == freed.root.0 {
                    tree.set(pool, key, None).await?;
                }
            }
        }
        self.visibility.table_of_index.lock().remove(&freed.root);
        if pool.run(|| self.table_of_stored_map(freed.root)).await?.is_some() {
            tree.set(pool, &owner_key(freed.root), None).await?;
        }
        Ok(())
    }
}
