//! Inverted (GIN) indexes, which have one entry for each element inside a row's values.
//!
//! A key consists of the index column number and a hash of the element ([`sextant_values::inverted`]), or the text of a lexeme.

use std::sync::Arc;

use sextant_values::inverted::{GinOperatorClass, GinStrategy, KeyCondition, lexeme_condition, lexemes_of};
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

use super::super::index::entry_key;
use super::super::{BuildError, RowId};
use super::gin_scan::GinScan;
use super::gin_terms::{Term, stored_lexeme, write_lexeme_key};
use super::{
    BuildOptions, Candidates, IndexCondition, IndexMethod, IndexOperation, IndexQuery, IndexStorage, Pending,
    ScanCost, Vacuum,
};
use crate::txn::Snapshot;

/// The only key of a row with a value that is too long for key extraction. Every search also looks it up.
pub const OVERSIZED_VALUE_KEY: [u8; 9] = [255, 0, 0, 0, 0, 0, 0, 0, 0];
/// The most trigrams that a similarity search looks up.
const TRIGRAMS_MAX: usize = 1000;

/// Returns the key for an element's hash in the zero-based index column.
#[must_use]
pub fn gin_key(column: usize, hash: u64) -> Vec<u8> {
    hash_key(column, hash).to_vec()
}

fn hash_key(column: usize, hash: u64) -> [u8; 9] {
    let mut key = [column as u8; 9];
    key[1..].copy_from_slice(&hash.to_be_bytes());
    key
}

/// The method `gin`, with the operator class of each column. A column without one has no entries.
pub struct Gin(pub Vec<Option<GinOperatorClass>>);

impl Gin {
    fn key_condition(
        &self,
        condition: &IndexCondition<Datum>,
        query: &IndexQuery<'_>,
    ) -> SqlResult<KeyCondition<Term>> {
        let each = |parts: &[_]| {
            parts.iter().map(|part| self.key_condition(part, query)).collect::<SqlResult<Vec<_>>>()
        };
        Ok(match condition {
            IndexCondition::One(IndexOperation { column, operator, operand }) => {
                match (self.0[*column], GinStrategy::from_symbol(operator), operand) {
                    (Some(GinOperatorClass::LexemeTexts), _, Datum::TsQuery(words)) => {
                        lexeme_condition(words, &|word, is_prefix| {
                            Some(Term::lexeme(*column, word, is_prefix))
                        })
                    }
                    (_, Some(GinStrategy::IsAlike), _) => {
                        similar(*column, operand, (query.threshold)(operator)?)
                    }
                    (Some(class), Some(strategy), _) => {
                        class.extract_query(strategy, operand).map(&|hash| Term::Key(gin_key(*column, hash)))
                    }
                    _ => KeyCondition::Everything,
                }
            }
            IndexCondition::All(parts) => KeyCondition::all(each(parts)?),
            IndexCondition::Any(ways) => KeyCondition::any(each(ways)?),
        })
    }
}

/// Returns the condition for a similarity of at least `threshold`. No kind of similarity exceeds the share of the operand's
/// trigrams that a value has.
fn similar(column: usize, operand: &Datum, threshold: f64) -> KeyCondition<Term> {
    let mut hashes = Vec::new();
    GinOperatorClass::Trigrams.extract_keys(operand, &mut hashes);
    if threshold <= 0.0 || hashes.len() > TRIGRAMS_MAX {
        return KeyCondition::Everything;
    }
    // Similarities are rounded to single precision.
    let least = (threshold * hashes.len() as f64 * (1.0 - 1e-6)).ceil().max(1.0) as usize;
    KeyCondition::Key(Term::AtLeast(least, hashes.into_iter().map(|hash| gin_key(column, hash)).collect()))
}

impl IndexMethod for Gin {
    fn keys(&self, values: Option<&[Datum]>) -> Vec<Vec<u8>> {
        let mut keys = Vec::new();
        self.visit_keys(values, &mut |key| {
            // The spare room is for the row id of the key's entry.
            let mut own = Vec::with_capacity(key.len() + size_of::<RowId>());
            own.extend_from_slice(key);
            keys.push(own);
        });
        keys
    }

    fn visit_keys(&self, values: Option<&[Datum]>, visit: &mut dyn FnMut(&[u8])) {
        let Some(values) = values else { return visit(&OVERSIZED_VALUE_KEY) };
        for (column, (class, value)) in self.0.iter().zip(values).enumerate() {
            match class {
                None => {}
                Some(GinOperatorClass::LexemeTexts) => {
                    let mut texts: Vec<&[u8]> = lexemes_of(value).map(stored_lexeme).collect();
                    texts.sort_unstable();
                    texts.dedup();
                    let mut key = Vec::with_capacity(32);
                    for text in texts {
                        write_lexeme_key(column, text, &mut key);
                        visit(&key);
                    }
                }
                Some(class) => {
                    let mut hashes = Vec::with_capacity(32);
                    class.extract_keys(value, &mut hashes);
                    hashes.sort_unstable();
                    hashes.dedup();
                    hashes.into_iter().for_each(|hash| visit(&hash_key(column, hash)));
                }
            }
        }
    }

    fn build<'a>(
        &'a self,
        at: IndexStorage<'a>,
        options: BuildOptions,
    ) -> BoxFuture<'a, Result<u64, BuildError>> {
        Box::pin(at.index.build_inverted(at.table, options.memory))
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
                wanted => {
                    KeyCondition::any([wanted, KeyCondition::Key(Term::Key(OVERSIZED_VALUE_KEY.to_vec()))])
                }
            };
            if wanted == KeyCondition::Everything {
                return Ok(None);
            }
            // The lock on the whole condition replaces those on its posting lists.
            let mut untracked = snapshot.clone();
            if let Some(tracked) = untracked.tracked.take() {
                tracked.searches(at.index.oid, Arc::new(wanted.clone()))?;
            }
            let Some(scan) = GinScan::start(at, untracked, wanted, snapshot.is_tracked()).await? else {
                return Ok(None);
            };
            at.count_scan();
            Ok(Some(Box::new(scan) as Box<dyn Candidates>))
        })
    }
}
