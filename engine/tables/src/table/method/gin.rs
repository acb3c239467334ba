//! Inverted (GIN) indexes, which have one entry for each element inside a row's values.
//!
//! A key consists of the index column number and a hash of the element ([`sextant_values::inverted`]). The entries of a key are its
//! posting list, in row id order, so a scan evaluates AND and OR by merging lists. It holds one leaf of each in memory.

use std::sync::Arc;

use sextant_values::inverted::{GinOperatorClass, GinStrategy, KeyCondition};
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::super::index::entry_key;
use super::super::{BuildError, PostingCursor, RowId, SeekResult};
use super::{
    BuildOptions, Candidate, Candidates, IndexCondition, IndexMethod, IndexQuery, IndexStorage, Pending,
    ScanCost, Vacuum,
};
use crate::txn::{KeyPredicate, Snapshot, TxnError};

/// The only key of a row with a value that is too long for key extraction. Every search also looks it up.
pub const OVERSIZED_VALUE_KEY: [u8; 9] = [255, 0, 0, 0, 0, 0, 0, 0, 0];
/// A search key is dropped from an AND if it matches over this many times as many rows as the most selective key.
const MANY_MORE: u64 = 32;
/// In a table with at most this many rows, the index is used without estimating the number of matches.
const ALWAYS_FEW: u64 = 1000;
const BATCH_ROWS: usize = 64;

/// Returns the key for an element's hash in the zero-based index column.
#[must_use]
pub fn gin_key(column: usize, hash: u64) -> Vec<u8> {
    let mut key = Vec::with_capacity(OVERSIZED_VALUE_KEY.len() + 8);
    key.push(column as u8);
    key.extend_from_slice(&hash.to_be_bytes());
    key
}

/// The method `gin`, with the operator class of each column. A column without one has no entries.
pub struct Gin(pub Vec<Option<GinOperatorClass>>);

impl Gin {
    fn key_condition(
        &self,
        condition: &IndexCondition<Datum>,
        query: &IndexQuery<'_>,
    ) -> SqlResult<KeyCondition<Vec<u8>>> {
        let each = |parts: &[_]| {
            parts.iter().map(|part| self.key_condition(part, query)).collect::<SqlResult<Vec<_>>>()
        };
        Ok(match condition {
            IndexCondition::One(one) => match (self.0[one.column], GinStrategy::from_symbol(one.operator)) {
                // With a threshold of 0, even strings without a common trigram match.
                (_, Some(GinStrategy::IsAlike)) if (query.threshold)(one.operator)? <= 0.0 => {
                    KeyCondition::Everything
                }
                (Some(class), Some(strategy)) => {
                    class.extract_query(strategy, &one.operand).map(&|hash| gin_key(one.column, hash))
                }
                _ => KeyCondition::Everything,
            },
            IndexCondition::All(parts) => KeyCondition::all(each(parts)?),
            IndexCondition::Any(ways) => KeyCondition::any(each(ways)?),
        })
    }
}

impl IndexMethod for Gin {
    fn keys(&self, values: Option<&[Datum]>) -> Vec<Vec<u8>> {
        let Some(values) = values else { return vec![OVERSIZED_VALUE_KEY.to_vec()] };
        let (mut keys, mut hashes) = (Vec::new(), Vec::new());
        for (column, (class, value)) in self.0.iter().zip(values).enumerate() {
            class.iter().for_each(|class| class.extract_keys(value, &mut hashes));
            hashes.sort_unstable();
            hashes.dedup();
            keys.extend(hashes.drain(..).map(|hash| gin_key(column, hash)));
        }
        keys
    }

    fn build<'a>(
        &'a self,
        at: IndexStorage<'a>,
        options: BuildOptions,
    ) -> BoxFuture<'a, Result<u64, BuildError>> {
        Box::pin(at.index.build_by_sorting(at.table, options.memory))
    }

    fn insert<'a>(&'a self, at: IndexStorage<'a>, keys: &'a [(RowId, Vec<u8>)]) -> Pending<'a, ()> {
        Box::pin(async move { at.insert_row_keys(keys).await.map(drop) })
    }

    fn has_plain_entries(&self) -> bool {
        true
    }

    fn remove<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool> {
        Box::pin(async move { at.delete(&entry_key(key, row)).await })
    }

    fn contains<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool> {
        Box::pin(async move { Ok(at.get(&entry_key(key, row)).await?.is_some()) })
    }

    fn vacuum<'a>(&'a self, at: IndexStorage<'a>, vacuum: Vacuum<'a>) -> Pending<'a, ()> {
        Box::pin(vacuum.sweep.surplus_entries(at.index, u8::MAX, vacuum.report))
    }

    fn supports(&self, column: usize, operator: &str) -> bool {
        self.0[column]
            .zip(GinStrategy::from_symbol(operator))
            .is_some_and(|(class, strategy)| class.supports(strategy))
    }

    fn cost(&self) -> ScanCost {
        ScanCost { startup: 1.0, per_row: 1.0 }
    }

    fn scan<'a>(
        &'a self,
        at: IndexStorage<'a>,
        snapshot: &'a Snapshot,
        query: &'a IndexQuery<'a>,
    ) -> BoxFuture<'a, SqlResult<Option<Box<dyn Candidates>>>> {
        Box::pin(async move {
            let wanted = match self.key_condition(&query.condition, query)? {
                KeyCondition::Nothing => KeyCondition::Nothing,
                wanted => KeyCondition::any([wanted, KeyCondition::Key(OVERSIZED_VALUE_KEY.to_vec())]),
            };
            if wanted == KeyCondition::Everything {
                return Ok(None);
            }
            // The lock on the whole condition replaces those on its posting lists.
            let mut untracked = snapshot.clone();
            if let Some(tracked) = untracked.tracked.take() {
                tracked.searches(at.index.oid, Arc::new(wanted.clone()))?;
            }
            let mut scan = GinScan { rows: PostingTree::new(wanted), from: RowId(0), snapshot: untracked };
            scan.read(at).await?;
            // A serializable transaction would conflict with the writers of all the rows that these shortcuts read.
            if !snapshot.is_tracked() {
                let ids = at.table.row_count_upper_bound().await?;
                if ids > ALWAYS_FEW && scan.rows.about(ids) > ids / 3 {
                    return Ok(None);
                }
                scan.rows.simplify(ids);
            }
            at.count_scan();
            Ok(Some(Box::new(scan) as Box<dyn Candidates>))
        })
    }
}

/// Returns the number of keys in a condition.
pub(super) fn key_count<K>(condition: &KeyCondition<K>) -> usize {
    match condition {
        KeyCondition::Everything | KeyCondition::Nothing => 0,
        KeyCondition::Key(_) => 1,
        KeyCondition::All(parts) | KeyCondition::Any(parts) => parts.iter().map(key_count).sum(),
    }
}

impl KeyPredicate for KeyCondition<Vec<u8>> {
    fn matches(&self, keys: &[Vec<u8>]) -> bool {
        match self {
            KeyCondition::Everything => true,
            KeyCondition::Nothing => false,
            KeyCondition::Key(key) => keys.binary_search(key).is_ok(),
            KeyCondition::All(parts) => parts.iter().all(|part| part.matches(keys)),
            KeyCondition::Any(ways) => ways.iter().any(|way| way.matches(keys)),
        }
    }

    fn memory_bytes(&self) -> usize {
        key_count(self) * (size_of::<Self>() + OVERSIZED_VALUE_KEY.len())
    }
}

struct GinScan {
    rows: PostingTree,
    /// The row id at which the scan resumes.
    from: RowId,
    snapshot: Snapshot,
}

impl GinScan {
    /// Reads the next leaf of each posting list that needs one. The first call reads the first leaf of every list.
    async fn read(&mut self, at: IndexStorage<'_>) -> Result<(), TxnError> {
        let mut unread = Vec::new();
        self.rows.unread(&mut unread);
        for postings in unread {
            postings.read(&self.snapshot, at.index, at.table).await?;
        }
        Ok(())
    }
}

impl Candidates for GinScan {
    fn next_batch<'a>(
        &'a mut self,
        at: IndexStorage<'a>,
        out: &'a mut Vec<Candidate>,
    ) -> Pending<'a, Option<f64>> {
        Box::pin(async move {
            while out.len() < BATCH_ROWS {
                match self.rows.seek(self.from) {
                    SeekResult::Row(row) => {
                        self.from = RowId(row.0 + 1);
                        out.push(Candidate { row, distance: 0.0 });
                    }
                    SeekResult::End => return Ok(None),
                    SeekResult::Unread if out.is_empty() => self.read(at).await?,
                    SeekResult::Unread => break,
                }
            }
            Ok(Some(0.0))
        })
    }

    fn may_repeat_rows(&self) -> bool {
        false
    }
}

/// A tree of posting lists, combined with AND and OR.
enum PostingTree {
    None,
    With(PostingCursor),
    All(Vec<PostingTree>),
    Any(Vec<PostingTree>),
}

impl PostingTree {
    fn new(search: KeyCondition<Vec<u8>>) -> PostingTree {
        let each = |parts: Vec<_>| parts.into_iter().map(PostingTree::new).collect();
        match search {
            KeyCondition::Everything | KeyCondition::Nothing => PostingTree::None,
            KeyCondition::Key(key) => PostingTree::With(PostingCursor::new(key)),
            KeyCondition::All(parts) => PostingTree::All(each(parts)),
            KeyCondition::Any(ways) => PostingTree::Any(each(ways)),
        }
    }

    /// Returns the first matching row id at or after `from`.
    fn seek(&mut self, from: RowId) -> SeekResult {
        match self {
            PostingTree::None => SeekResult::End,
            PostingTree::With(postings) => postings.seek(from),
            PostingTree::All(parts) => {
                let mut row = from;
                loop {
                    let before = row;
                    for part in &mut *parts {
                        match part.seek(row) {
                            SeekResult::Row(found) => row = found,
                            other => return other,
                        }
                    }
                    if row == before {
                        return SeekResult::Row(row);
                    }
                }
            }
            PostingTree::Any(ways) => {
                let (mut first, mut is_read) = (None, true);
                for way in ways {
                    match way.seek(from) {
                        SeekResult::Row(row) => {
                            first = Some(first.map_or(row, |first: RowId| first.min(row)))
                        }
                        SeekResult::End => {}
                        SeekResult::Unread => is_read = false,
                    }
                }
                match first {
                    _ if !is_read => SeekResult::Unread,
                    Some(row) => SeekResult::Row(row),
                    None => SeekResult::End,
                }
            }
        }
    }

    /// Collects the posting lists that need their next leaf read.
    fn unread<'r>(&'r mut self, out: &mut Vec<&'r mut PostingCursor>) {
        match self {
            PostingTree::None => {}
            PostingTree::With(postings) if postings.needs_read() => out.push(postings),
            PostingTree::With(_) => {}
            PostingTree::All(parts) | PostingTree::Any(parts) => {
                parts.iter_mut().for_each(|part| part.unread(out))
            }
        }
    }

    /// Estimates the number of matching rows in a table with `ids` row ids.
    fn about(&self, ids: u64) -> u64 {
        match self {
            PostingTree::None => 0,
            PostingTree::With(postings) => postings.estimate_row_count(ids),
            PostingTree::All(parts) => parts.iter().map(|part| part.about(ids)).min().unwrap_or(0),
            PostingTree::Any(ways) => ways.iter().map(|way| way.about(ids)).sum(),
        }
    }

    /// Drops keys from an AND if they match most rows, or far more rows than its rarest key. Rechecking the few rows of the rare
    /// key is cheaper than merging with a long list.
    fn simplify(&mut self, ids: u64) {
        match self {
            PostingTree::None | PostingTree::With(_) => {}
            PostingTree::All(parts) => {
                parts.iter_mut().for_each(|part| part.simplify(ids));
                let rarest = parts.iter().map(|part| part.about(ids)).min().unwrap_or(0);
                let most = rarest.saturating_mul(MANY_MORE).min(ids / 2).max(rarest);
                parts.retain(|part| part.about(ids) <= most);
            }
            PostingTree::Any(ways) => ways.iter_mut().for_each(|way| way.simplify(ids)),
        }
    }
}
