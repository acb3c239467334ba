//! The terms of a search in a GIN index, and the keys that store a lexeme as text.

use std::ops::Bound;

use sextant_pages::btree::Direction;
use sextant_values::inverted::KeyCondition;

use super::IndexStorage;
use crate::table::{IndexScan, RowBatch, RowId};
use crate::txn::{KeyPredicate, Snapshot, TxnError};

/// The most bytes of a lexeme in its key. Longer lexemes that begin alike share a key.
const LEXEME_BYTES_MAX: usize = 64;

/// Returns the part of a lexeme that its key stores. Keys sort as these parts do.
pub(super) fn stored_lexeme(lexeme: &str) -> &[u8] {
    &lexeme.as_bytes()[..lexeme.len().min(LEXEME_BYTES_MAX)]
}

/// Puts the key of a [stored lexeme](stored_lexeme) in `key`, for the zero-based index column. It ends with a zero byte, which no
/// lexeme has.
pub(super) fn write_lexeme_key(column: usize, stored: &[u8], key: &mut Vec<u8>) {
    key.clear();
    key.push(column as u8);
    key.extend_from_slice(stored);
    key.push(0);
}

/// A test of a row's keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Term {
    Key(Vec<u8>),
    /// One of the keys begins with these bytes.
    Prefix(Vec<u8>),
    /// The row has at least this many of the keys. The number is positive.
    AtLeast(usize, Vec<Vec<u8>>),
}

impl Term {
    pub(super) fn lexeme(column: usize, lexeme: &str, is_prefix: bool) -> Term {
        let mut key = Vec::new();
        write_lexeme_key(column, stored_lexeme(lexeme), &mut key);
        if !is_prefix {
            return Term::Key(key);
        }
        key.pop();
        Term::Prefix(key)
    }

    /// Tests the sorted keys of a row.
    fn matches(&self, keys: &[Vec<u8>]) -> bool {
        let has = |key: &Vec<u8>| keys.binary_search(key).is_ok();
        match self {
            Term::Key(key) => has(key),
            Term::Prefix(prefix) => {
                keys.get(keys.partition_point(|key| key < prefix)).is_some_and(|key| key.starts_with(prefix))
            }
            Term::AtLeast(least, wanted) => wanted.iter().filter(|key| has(key)).count() >= *least,
        }
    }
}

impl KeyPredicate for KeyCondition<Term> {
    fn matches(&self, keys: &[Vec<u8>]) -> bool {
        match self {
            KeyCondition::Everything => true,
            KeyCondition::Nothing => false,
            KeyCondition::Key(term) => term.matches(keys),
            KeyCondition::All(parts) => parts.iter().all(|part| part.matches(keys)),
            KeyCondition::Any(ways) => ways.iter().any(|way| way.matches(keys)),
        }
    }

    fn memory_bytes(&self) -> usize {
        size_of::<Self>()
            + match self {
                KeyCondition::Everything | KeyCondition::Nothing => 0,
                KeyCondition::Key(Term::Key(bytes) | Term::Prefix(bytes)) => bytes.len(),
                KeyCondition::Key(Term::AtLeast(_, keys)) => {
                    keys.iter().map(|key| size_of_val(key) + key.len()).sum()
                }
                KeyCondition::All(parts) | KeyCondition::Any(parts) => {
                    parts.iter().map(Self::memory_bytes).sum()
                }
            }
    }
}

/// Returns the sorted rows that have a key with the prefix, or `None` if there are more than `most` such entries.
pub(super) async fn rows_with_prefix(
    at: IndexStorage<'_>,
    snapshot: &Snapshot,
    prefix: &[u8],
    most: usize,
) -> Result<Option<Vec<RowId>>, TxnError> {
    let bound = || Bound::Included(prefix.to_vec());
    let mut scan = IndexScan::new(snapshot, at.index, bound(), bound(), Direction::Forward);
    scan.continue_earlier_scan(at.table);
    let (mut batch, mut rows) = (RowBatch::new(), Vec::new());
    while scan.next_batch(at.table, &mut batch).await? {
        rows.extend(batch.iter().map(|(row, _)| row));
        if rows.len() > most {
            return Ok(None);
        }
    }
    rows.sort_unstable();
    rows.dedup();
    Ok(Some(rows))
}
