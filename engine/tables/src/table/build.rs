//! Builds an index over the existing rows of a table.

use std::ops::{Bound, ControlFlow};
use std::sync::atomic::Ordering;

use sextant_pages::btree::{Direction, Resume, RunEntry};
use sextant_values::{SqlError, SqlResult};

use super::index::{entry_key, split_entry};
use super::leaves::copy_rows;
use super::method::{BuildOptions, IndexStorage};
use super::prefetch::TreePrefetch;
use super::run::put_run;
use super::scan::row_of;
use super::values::{FetchedValues, is_value};
use super::{Index, IndexKey, KeyBuffer, KeyExtractor, PostingBuffer, RowId, Table, paced};
use crate::spill::{Budget, Payload, SortedReader, Sorter};
use crate::stats::progress::{self, Command};
use crate::txn::version::Header;
use crate::txn::{Outcome, Transaction, TxId, TxnError};
use crate::yielding;

const SCANNING: &str = "building index: scanning table";
pub(super) const LOADING: &str = "building index: loading tuples in tree";

/// An index entry that is waiting to be written.
struct Entry {
    key: Vec<u8>,
    /// Whether the key takes part in the uniqueness check, which is the case if it belongs to the row's
    /// newest version and has no NULL that exempts it.
    claims: bool,
}

/// The number of entries written at a time.
const WRITE_BATCH_ENTRIES: usize = 4096;

/// The sort payload of an index entry: whether its key takes part in the uniqueness check.
pub(super) struct NeedsUniqueCheck(pub(super) bool);

impl Payload for NeedsUniqueCheck {
    fn held(&self) -> usize {
        1
    }

    fn encode(&self, out: &mut Vec<u8>) {
        out.push(u8::from(self.0));
    }

    fn decode(bytes: &[u8]) -> SqlResult<NeedsUniqueCheck> {
        Ok(NeedsUniqueCheck(bytes == [1]))
    }
}

/// An error from building an index.
#[derive(Debug)]
pub enum BuildError {
    /// A transaction or storage error.
    Txn(TxnError),
    /// The local disk failed or is full.
    Spill(SqlError),
}

impl From<TxnError> for BuildError {
    fn from(error: TxnError) -> BuildError {
        BuildError::Txn(error)
    }
}

impl From<SqlError> for BuildError {
    fn from(error: SqlError) -> BuildError {
        BuildError::Spill(error)
    }
}

impl Index {
    /// Fills a new index with entries for every row version that may still be visible to a snapshot. Returns the number of
    /// entries. The caller must block writers with at least [`crate::txn::TableLock::Share`]. Sorting uses at most `memory` bytes.
    pub async fn build(
        &self,
        txn: &mut Transaction,
        table: &Table,
        memory: usize,
    ) -> Result<u64, BuildError> {
        table.system.check_size_limit(table.oid).await?;
        txn.pinned();
        let command = Command::CreateIndex { index: self.oid, is_concurrent: false };
        let _reporting = progress::begin(command, table.system.database_oid(), table.oid, SCANNING);
        self.without_purge(
            txn,
            table,
            self.build_in_bulk(table, BuildOptions { memory, is_concurrent: false }),
        )
        .await
    }

    /// Runs a build while purge is paused. If it has indexed keys of older row versions, which no purge note names, it asks for
    /// a vacuum of the index.
    async fn without_purge<T, E: From<TxnError>>(
        &self,
        txn: &mut Transaction,
        table: &Table,
        build: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        let _pause = table.pause_purge().await;
        let before = table.shared.old_keys_indexed.load(Ordering::Relaxed);
        let built = build.await?;
        if table.shared.old_keys_indexed.load(Ordering::Relaxed) != before {
            txn.write_notes(table, |notes| notes.stale_entries(self.tree.root)).await?;
        }
        Ok(built)
    }

    async fn build_in_bulk(&self, table: &Table, options: BuildOptions) -> Result<u64, BuildError> {
        if let Some(method) = self.method() {
            return method.build(IndexStorage { index: self, table }, options).await;
        }
        let memory = options.memory;
        match self.build_in_memory(table, memory).await? {
            Some(count) => Ok(count),
            None => self.build_by_sorting(table, memory).await,
        }
    }

    /// Builds an inverted index from posting lists in memory, or else by sorting its entries on disk.
    pub(super) async fn build_inverted(&self, table: &Table, memory: usize) -> Result<u64, BuildError> {
        let mut scan = KeyScan::new(IndexStorage { index: self, table }).await?;
        let (mut postings, mut entries) = (PostingBuffer::default(), Vec::new());
        let most = memory.min(sextant_resources::operator_limit());
        while scan.next_row(&mut entries).await? {
            for Entry { mut key, .. } in entries.drain(..) {
                let Some((len, row)) = split_entry(&key).map(|(own, row)| (own.len(), row)) else { continue };
                key.truncate(len);
                postings.push(row, key);
            }
            if postings.memory_bytes() >= most {
                drop(postings);
                return self.build_by_sorting(table, memory).await;
            }
        }
        progress::enter_phase(LOADING);
        Ok(self.put_postings(table, postings).await?)
    }

    /// Writes an entry for each key in key order, sorting on disk if necessary.
    pub(super) async fn build_by_sorting(&self, table: &Table, memory: usize) -> Result<u64, BuildError> {
        let mut sorted = self.sorted_entries(table, memory).await?;
        progress::enter_phase(LOADING);
        let mut entries = Vec::new();
        let (mut count, mut last, mut claimed) = (0, Vec::new(), None);
        loop {
            let more = fill(self, &mut sorted, &mut entries, &mut last, &mut claimed).await?;
            let run: Vec<RunEntry<'_>> = entries.iter().map(|e| (&e.key[..], &[][..])).collect();
            table.system.check_size_limit(table.oid).await?;
            put_run(table.system.pool(), &self.tree, &run).await?;
            count += run.len() as u64;
            entries.clear();
            if !more {
                return Ok(count);
            }
        }
    }

    /// Returns the sorted entries, possibly with duplicates, of every row version that may still be visible. The caller must hold
    /// a snapshot.
    pub(super) async fn sorted_entries(
        &self,
        table: &Table,
        memory: usize,
    ) -> Result<SortedReader<NeedsUniqueCheck>, BuildError> {
        let mut scan = KeyScan::new(IndexStorage { index: self, table }).await?;
        let mut sorter = Sorter::new(Budget::new(&table.system.spill, memory), usize::MAX);
        let mut entries = Vec::new();
        while scan.next_row(&mut entries).await? {
            for Entry { key, claims } in entries.drain(..) {
                if sorter.push(key, NeedsUniqueCheck(claims)) {
                    sorter.prune_or_spill().await?;
                }
            }
        }
        Ok(sorter.finish().await?)
    }

    /// Inserts an entry for every row version that may still be visible, one at a time, while concurrent writers maintain the
    /// index. [`Index::build_beside_writers`] is much faster.
    pub async fn build_concurrently(&self, txn: &mut Transaction, table: &Table) -> Result<(), TxnError> {
        txn.pinned();
        self.without_purge(txn, table, self.build_by_insertion(table)).await.map(drop)
    }

    /// Like [`Index::build`], while writers maintain the index: the sorted entries are merged with theirs. A unique index
    /// needs [`Index::validate_uniqueness`] afterwards.
    pub async fn build_beside_writers(
        &self,
        txn: &mut Transaction,
        table: &Table,
        memory: usize,
    ) -> Result<(), BuildError> {
        table.system.check_size_limit(table.oid).await?;
        let command = Command::CreateIndex { index: self.oid, is_concurrent: true };
        let _reporting = progress::begin(command, table.system.database_oid(), table.oid, SCANNING);
        txn.pinned();
        // Rows are read at different times, so two of them may show a key that they never had at once.
        let unchecked = Index { unique: false, ..self.clone() };
        let build = unchecked.build_in_bulk(table, BuildOptions { memory, is_concurrent: true });
        self.without_purge(txn, table, paced(Box::pin(build))).await.map(drop)
    }

    /// Inserts the keys of the rows as writers do, and returns their number.
    async fn build_by_insertion(&self, table: &Table) -> Result<u64, TxnError> {
        let at = IndexStorage { index: self, table };
        let (mut scan, mut count) = (KeyScan::new(at).await?, 0);
        while let Some(keys) = scan.next().await? {
            table.system.check_size_limit(table.oid).await?;
            count += keys.len() as u64;
            if let Some(method) = self.method() {
                method.insert(at, &keys).await?;
                continue;
            }
            for (row, key) in keys {
                self.put_entry(table, &entry_key(&key, row)).await?;
            }
        }
        Ok(count)
    }

    /// Builds the index without temporary files, and returns the number of entries. Returns `None` if that needs more than
    /// `memory` bytes, or if rows can have several keys. Entries already written may stay, because the caller's external sort
    /// writes them again.
    async fn build_in_memory(&self, table: &Table, memory: usize) -> Result<Option<u64>, BuildError> {
        let KeyExtractor::One(key_of) = &self.key_of else { return Ok(None) };
        table.begin_reported_scan(SCANNING).await?;
        let (mut leaf, mut from) = (LeafRows::default(), Some(Bound::Unbounded));
        let (mut keys, mut ordered, mut found) =
            (KeyBuffer::default(), OrderedWriteProgress::default(), Vec::new());
        let bytes_max = KeyBuffer::full_size(memory);
        // The transaction that wrote the previous row, which usually wrote the next one too.
        let mut writer = None;
        while let Some(start) = from {
            from = leaf.read(table, start).await?;
            table.report_leaf(leaf.rows().map(|(row, _)| row));
            for (row, value) in leaf.rows() {
                yielding::yield_if_due_amortized().await;
                if let Some((header, bytes)) = Header::split(value)
                    && Some(header.txid) == writer
                    && header.undo.is_none()
                    && !header.deleted
                    && !header.large
                {
                    if let Some(key) = key_of(bytes) {
                        keys.add(row, &table.key_to_write(&key.bytes).map_err(TxnError::from)?, key.distinct);
                    }
                    continue;
                }
                writer = self.keys_of(table, row, value, &mut found).await?;
                for Entry { key, claims } in found.drain(..) {
                    keys.add_entry(&key, claims);
                }
            }
            if keys.memory_bytes() >= bytes_max {
                // Rows that were loaded in key order need no sorting, however many there are.
                if !keys.is_sorted() || !ordered.precedes(&keys) {
                    return Ok(None);
                }
                self.put_ordered(table, &std::mem::take(&mut keys), &mut ordered).await?;
            }
        }
        progress::enter_phase("building index: sorting live tuples");
        keys.sort().await;
        if !ordered.precedes(&keys) {
            return Ok(None);
        }
        progress::enter_phase(LOADING);
        self.put_ordered(table, &keys, &mut ordered).await?;
        Ok(Some(ordered.count))
    }

    /// Writes sorted keys, which must not precede any key written so far.
    async fn put_ordered(
        &self,
        table: &Table,
        keys: &KeyBuffer,
        ordered: &mut OrderedWriteProgress,
    ) -> Result<(), BuildError> {
        let mut run: Vec<RunEntry<'_>> = Vec::with_capacity(WRITE_BATCH_ENTRIES);
        for (entry, claims) in keys.entries() {
            if self.unique && claims {
                check_duplicate_key(self, entry, &mut ordered.claimed)?;
            }
            if run.last().is_some_and(|(last, _)| *last == entry) || ordered.last == entry {
                continue;
            }
            run.push((entry, &[]));
            if run.len() == WRITE_BATCH_ENTRIES {
                ordered.record_written_run(&run);
                table.system.check_size_limit(table.oid).await?;
                put_run(table.system.pool(), &self.tree, &run).await?;
                run.clear();
            }
        }
        ordered.record_written_run(&run);
        table.system.check_size_limit(table.oid).await?;
        put_run(table.system.pool(), &self.tree, &run).await?;
        Ok(())
    }

    /// Appends the keys of a row's versions to `out`, and returns the transaction that wrote the newest version. Yields first,
    /// because an index expression may be slow.
    async fn keys_of(
        &self,
        table: &Table,
        row: RowId,
        value: &[u8],
        out: &mut Vec<Entry>,
    ) -> Result<Option<TxId>, TxnError> {
        yielding::yield_if_due().await;
        let horizon = table.system.horizon();
        let (mut found, mut fetched) = (Vec::<Entry>::new(), FetchedValues::default());
        let (mut newest, mut writer) = (true, None);
        let visit = |header: &Header, outcome, bytes: &[u8]| {
            let keys = match header.deleted {
                true => Vec::new(),
                false => self.keys_to_write(table, row, header, bytes, &mut fetched)?,
            };
            let is_known = |(n, key): (usize, &IndexKey)| {
                found.get(n).is_some_and(|known| split_entry(&known.key) == Some((&key.bytes[..], row)))
            };
            if !newest && !keys.iter().enumerate().all(is_known) {
                table.shared.old_keys_indexed.fetch_add(1, Ordering::Relaxed);
            }
            for key in keys {
                let (mut entry, claims) = (key.bytes, newest && key.distinct);
                entry.extend_from_slice(&row.0.to_be_bytes());
                found.push(Entry { key: entry, claims });
            }
            writer = writer.or(Some(header.txid));
            newest = false;
            Ok(!matches!(outcome, Outcome::Committed(lsn) if lsn <= horizon))
        };
        table.system.each_version(&table.tree, row.0, value, visit).await?;
        out.extend(found);
        Ok(writer)
    }
}

/// Reads the keys of all row versions that may still be visible, in row order. The caller must hold a snapshot.
pub(super) struct KeyScan<'a> {
    at: IndexStorage<'a>,
    /// The unread rows of the current leaf.
    rows: std::vec::IntoIter<(Vec<u8>, Vec<u8>)>,
    next_leaf: Option<Bound<Vec<u8>>>,
    prefetch: TreePrefetch,
}

impl<'a> KeyScan<'a> {
    pub(super) async fn new(at: IndexStorage<'a>) -> Result<KeyScan<'a>, TxnError> {
        at.table.begin_reported_scan(SCANNING).await?;
        Ok(KeyScan {
            at,
            rows: Vec::new().into_iter(),
            next_leaf: Some(Bound::Unbounded),
            prefetch: TreePrefetch::default(),
        })
    }

    /// Appends the entries of the next row. Returns false after the last.
    async fn next_row(&mut self, out: &mut Vec<Entry>) -> Result<bool, TxnError> {
        let IndexStorage { index, table } = self.at;
        loop {
            if let Some((row, value)) = self.rows.find_map(|(key, value)| Some((row_of(&key)?, value))) {
                return index.keys_of(table, row, &value, out).await.map(|_| true);
            }
            let Some(start) = self.next_leaf.take() else { return Ok(false) };
            self.prefetch.next(&table.system, &table.tree, &start);
            let (rows, next) = copy_rows(table.system.pool(), &table.tree, start).await?;
            table.report_leaf(rows.iter().filter_map(|(key, _)| row_of(key)));
            (self.rows, self.next_leaf) = (rows.into_iter(), next);
        }
    }

    /// Returns the keys of some rows, sorted by row and key, or `None` after the last.
    pub(super) async fn next(&mut self) -> Result<Option<Vec<(RowId, Vec<u8>)>>, TxnError> {
        let mut entries = Vec::new();
        while entries.len() < 64 && self.next_row(&mut entries).await? {}
        let mut keys: Vec<_> = entries
            .iter()
            .filter_map(|entry| split_entry(&entry.key))
            .map(|(key, row)| (row, key.to_vec()))
            .collect();
        keys.sort_unstable();
        keys.dedup();
        Ok(Some(keys).filter(|keys| !keys.is_empty()))
    }
}

/// The progress of writing index entries in key order.
#[derive(Default)]
struct OrderedWriteProgress {
    count: u64,
    last: Vec<u8>,
    claimed: Option<Vec<u8>>,
}

impl OrderedWriteProgress {
    /// Whether the entries written so far sort at or before the first of `keys`.
    fn precedes(&self, keys: &KeyBuffer) -> bool {
        keys.entries().next().is_none_or(|(first, _)| self.last.as_slice() <= first)
    }

    fn record_written_run(&mut self, run: &[RunEntry<'_>]) {
        if let Some((last, _)) = run.last() {
            self.last.clear();
            self.last.extend_from_slice(last);
        }
        self.count += run.len() as u64;
    }
}

/// The rows of one leaf, copied into a buffer that is reused for the next leaf.
#[derive(Default)]
struct LeafRows {
    bytes: Vec<u8>,
    /// The id of each row and its end offset in `bytes`.
    ends: Vec<(RowId, usize)>,
    prefetch: TreePrefetch,
}

impl LeafRows {
    /// Reads the rows of one leaf, starting at `from`. Returns the start of the next leaf, or `None` after the last row.
    async fn read(
        &mut self,
        table: &Table,
        from: Bound<Vec<u8>>,
    ) -> Result<Option<Bound<Vec<u8>>>, TxnError> {
        yielding::yield_if_due().await;
        self.prefetch.next(&table.system, &table.tree, &from);
        let pool = table.system.pool();
        let step = || {
            self.bytes.clear();
            self.ends.clear();
            let from = from.as_ref().map(Vec::as_slice);
            table.tree.scan_leaf(pool, from, Direction::Forward, &mut |key, value| match row_of(key) {
                Some(row) if !is_value(key) => {
                    self.bytes.extend_from_slice(value);
                    self.ends.push((row, self.bytes.len()));
                    ControlFlow::Continue(())
                }
                // Stop at the first out-of-line value: those are stored after all rows.
                _ => ControlFlow::Break(()),
            })
        };
        Ok(match pool.run(step).await? {
            Resume::Continue(Bound::Included(next)) if is_value(&next) => None,
            Resume::Continue(next) => Some(next),
            Resume::Done | Resume::Stopped => None,
        })
    }

    fn rows(&self) -> impl Iterator<Item = (RowId, &[u8])> {
        let starts = std::iter::once(0).chain(self.ends.iter().map(|(_, end)| *end));
        starts.zip(&self.ends).map(|(start, (row, end))| (*row, &self.bytes[start..*end]))
    }
}

/// Appends the next sorted entries to `out`, without duplicates. Returns false at the end. `last` is the previous entry, and
/// `claimed` is the last entry checked for uniqueness.
async fn fill(
    index: &Index,
    sorted: &mut SortedReader<NeedsUniqueCheck>,
    out: &mut Vec<Entry>,
    last: &mut Vec<u8>,
    claimed: &mut Option<Vec<u8>>,
) -> Result<bool, BuildError> {
    while let Some((key, NeedsUniqueCheck(claims))) = sorted.next().await? {
        if index.unique && claims {
            check_duplicate_key(index, &key, claimed)?;
        }
        if *last == key {
            continue;
        }
        last.clone_from(&key);
        out.push(Entry { key, claims });
        if out.len() >= WRITE_BATCH_ENTRIES {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Fails with a unique violation if `entry` has the same key as `claimed` but a different row. Versions of one row may share a
/// key.
fn check_duplicate_key(index: &Index, entry: &[u8], claimed: &mut Option<Vec<u8>>) -> Result<(), TxnError> {
    let Some((key, row)) = split_entry(entry) else {
        return Ok(());
    };
    if claimed.as_deref().and_then(split_entry).is_some_and(|(other, by)| other == key && by != row) {
        return Err(TxnError::UniqueViolation { index: index.oid, row: row.0 });
    }
    let claimed = claimed.get_or_insert_default();
    claimed.clear();
    claimed.extend_from_slice(entry);
    Ok(())
}
