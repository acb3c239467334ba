//! Gathers the entries of an inverted index by key, so that each leaf is written once for many rows.

use foldhash::HashMap;
use sextant_pages::btree::RunEntry;

use super::run::{AT_ONCE, put_run, sort_in_pieces};
use super::{Index, RowId, Table};
use crate::txn::{Transaction, TxnError};
use crate::yielding;

/// The memory that a key takes apart from its bytes: its place in a map that doubles, and two allocations.
const KEY_OVERHEAD_BYTES: usize = 144;
/// The average memory that a row id takes in a list that doubles.
const ROW_BYTES: usize = 12;

/// The posting lists that are not yet in their index. Rows share most keys, so only the distinct keys are sorted.
#[derive(Debug, Default)]
pub struct PostingBuffer {
    lists: HashMap<Vec<u8>, Vec<RowId>>,
    bytes: usize,
}

impl PostingBuffer {
    /// Adds a key of a row.
    pub fn push(&mut self, row: RowId, key: Vec<u8>) {
        let len = key.len();
        let rows = self.lists.entry(key).or_default();
        self.bytes += if rows.is_empty() { KEY_OVERHEAD_BYTES + len } else { ROW_BYTES };
        rows.push(row);
    }

    /// Like [`PostingBuffer::push`], but copies the key only if it is new.
    pub fn add(&mut self, row: RowId, key: &[u8]) {
        let Some(rows) = self.lists.get_mut(key) else { return self.push(row, key.to_vec()) };
        rows.push(row);
        self.bytes += ROW_BYTES;
    }

    /// Returns the approximate memory in use, in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.lists.is_empty()
    }
}

/// Consecutive entries in one arena.
#[derive(Default)]
struct Entries {
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl Entries {
    /// Inserts the entries into the index, and forgets them.
    async fn write(&mut self, index: &Index, table: &Table) -> Result<(), TxnError> {
        let (mut run, mut start) = (Vec::<RunEntry<'_>>::with_capacity(self.ends.len()), 0);
        for end in &self.ends {
            run.push((&self.bytes[start..*end], &[]));
            start = *end;
        }
        table.system.check_size_limit(table.oid).await?;
        put_run(table.system.pool(), &index.tree, &run).await?;
        self.bytes.clear();
        self.ends.clear();
        Ok(())
    }
}

impl Index {
    /// Inserts the keys of rows that were just inserted or updated into an inverted index. It does not report them to SSI, so a
    /// serializable transaction must use [`Index::insert_keys`].
    pub async fn insert_postings(
        &self,
        txn: &mut Transaction,
        table: &Table,
        postings: PostingBuffer,
    ) -> Result<(), TxnError> {
        debug_assert!(!txn.is_tracked(), "a serializable transaction reports the keys of each row");
        if table.coordinates_with_purge(txn) {
            for (key, rows) in &postings.lists {
                for row in rows {
                    yielding::yield_if_due_amortized().await;
                    self.before_insertion(txn, table, key, *row).await?;
                }
            }
        }
        self.put_postings(table, postings).await.map(drop)
    }

    /// Writes the entries in index order, and returns their number.
    pub(super) async fn put_postings(&self, table: &Table, postings: PostingBuffer) -> Result<u64, TxnError> {
        let mut lists: Vec<_> = postings.lists.into_iter().collect();
        sort_in_pieces(&mut lists[..], by_key).await;
        let (mut entries, mut count) = (Entries::default(), 0);
        for (key, mut rows) in lists {
            rows.sort_unstable();
            rows.dedup();
            count += rows.len() as u64;
            for RowId(row) in rows {
                entries.bytes.extend_from_slice(&key);
                entries.bytes.extend_from_slice(&row.to_be_bytes());
                entries.ends.push(entries.bytes.len());
                if entries.ends.len() == AT_ONCE {
                    entries.write(self, table).await?;
                }
            }
        }
        entries.write(self, table).await?;
        Ok(count)
    }
}

fn by_key(a: &(Vec<u8>, Vec<RowId>), b: &(Vec<u8>, Vec<RowId>)) -> std::cmp::Ordering {
    a.0.cmp(&b.0)
}
