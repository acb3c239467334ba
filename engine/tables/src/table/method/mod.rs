//! Index methods other than the B-tree. Each implements [`IndexMethod`], and keeps its structure as entries of the index's B+tree. It
//! is therefore logged, replicated, cloned and freed like any other index.
//!
//! | module | purpose |
//! | --- | --- |
//! | `gin`, `gin_terms`, `gin_scan` | inverted indexes: their keys, what a search asks of them, and the merging of posting lists |
//! | `gist` | trees of bounds, for ranges, shapes and signatures |
//! | `hnsw`, `ivfflat` | approximate nearest neighbours of vectors |
//! | `points` | the stored vectors of both |
//! | `storage` | access to the B+tree |
//! | `parallel` | threads for index builds |
//!
//! A method yields candidates. The caller checks each row's visibility and conditions, and computes its exact distance.

mod gin;
mod gin_scan;
pub(crate) mod gin_terms;
mod gist;
mod hnsw;
mod ivfflat;
mod parallel;
pub(super) mod points;
mod storage;

use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::BoxFuture;

pub use self::gin::{Gin, OVERSIZED_VALUE_KEY, gin_key};
pub use self::gist::Gist;
pub use self::hnsw::Hnsw;
pub use self::ivfflat::IvfFlat;
pub use self::storage::IndexStorage;
use super::purge::Sweep;
use super::{BuildError, RowId, VacuumReport};
use crate::txn::{Snapshot, TxnError};

/// The result of an index method's operation.
pub type Pending<'a, T> = BoxFuture<'a, Result<T, TxnError>>;

/// An index method, configured for one index.
pub trait IndexMethod: Send + Sync {
    /// Returns the keys of a row, sorted and without duplicates. `values` are those of the index's columns, or `None` if one is longer
    /// than [`super::MAX_INDEXED_VALUE_BYTES`].
    fn keys(&self, values: Option<&[Datum]>) -> Vec<Vec<u8>>;

    /// Calls `visit` with each of the row's [keys](IndexMethod::keys), in order.
    fn visit_keys(&self, values: Option<&[Datum]>, visit: &mut dyn FnMut(&[u8])) {
        self.keys(values).iter().for_each(|key| visit(key));
    }

    /// Adds the keys of all row versions that may be visible, and returns their number.
    fn build<'a>(
        &'a self,
        at: IndexStorage<'a>,
        options: BuildOptions,
    ) -> BoxFuture<'a, Result<u64, BuildError>>;

    /// Adds keys, some of which may exist.
    fn insert<'a>(&'a self, at: IndexStorage<'a>, keys: &'a [(RowId, Vec<u8>)]) -> Pending<'a, ()>;

    /// Whether the tree holds nothing but keys followed by row ids, so that purge can remove them in bulk.
    fn has_plain_entries(&self) -> bool {
        false
    }

    /// Removes a key that no writer inserts meanwhile. Returns whether it existed.
    fn remove<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool>;

    /// Whether a scan can find this key of a row.
    fn contains<'a>(&'a self, at: IndexStorage<'a>, row: RowId, key: &'a [u8]) -> Pending<'a, bool>;

    /// Removes all keys that no possibly visible row version has.
    fn vacuum<'a>(&'a self, at: IndexStorage<'a>, vacuum: Vacuum<'a>) -> Pending<'a, ()>;

    /// Whether a scan can search for the condition `column operator value`.
    fn supports(&self, _column: usize, _operator: &str) -> bool {
        false
    }

    /// Whether a scan can order rows by the distance `column operator value`.
    fn orders_by(&self, _column: usize, _operator: &str) -> bool {
        false
    }

    fn cost(&self) -> ScanCost;

    /// Starts a scan. Returns `None` if it has no order and reading the whole table is faster.
    fn scan<'a>(
        &'a self,
        at: IndexStorage<'a>,
        snapshot: &'a Snapshot,
        query: &'a IndexQuery<'a>,
    ) -> BoxFuture<'a, SqlResult<Option<Box<dyn Candidates>>>>;
}

#[derive(Debug, Clone, Copy)]
pub struct BuildOptions {
    /// The memory limit in bytes.
    pub memory: usize,
    /// Whether writers maintain the index meanwhile.
    pub is_concurrent: bool,
}

/// The vacuum of one index.
pub struct Vacuum<'a> {
    pub(super) sweep: &'a Sweep<'a>,
    pub(super) report: &'a mut VacuumReport,
}

/// The cost of a scan, in lookups of one row.
#[derive(Debug, Clone, Copy)]
pub struct ScanCost {
    pub startup: f64,
    /// The cost of finding and fetching a row, less the cost of the distance that a sequential scan would compute for it.
    pub per_row: f64,
}

/// The expression `column operator operand`, where the column is a zero-based position in the index.
#[derive(Debug, Clone)]
pub struct IndexOperation<V> {
    pub column: usize,
    pub operator: &'static str,
    pub operand: V,
}

/// A condition that an index supports.
#[derive(Debug, Clone)]
pub enum IndexCondition<V> {
    One(IndexOperation<V>),
    All(Vec<IndexCondition<V>>),
    Any(Vec<IndexCondition<V>>),
}

/// What a scan searches for.
pub struct IndexQuery<'a> {
    pub condition: IndexCondition<Datum>,
    /// The distance to order by.
    pub order: Option<IndexOperation<Datum>>,
    /// The number of rows that the consumer probably needs, or `usize::MAX` if it needs all.
    pub wanted_rows: usize,
    /// Returns the value of a setting in the session.
    pub setting: &'a (dyn Fn(&str) -> Option<String> + Sync),
    /// Returns the least similarity that satisfies a trigram operator.
    pub threshold: &'a (dyn Fn(&str) -> SqlResult<f64> + Sync),
}

impl IndexQuery<'_> {
    fn number(&self, setting: &str, default: usize) -> usize {
        (self.setting)(setting).and_then(|value| value.parse().ok()).unwrap_or(default)
    }
}

/// A row that may satisfy a query, with a lower bound of its distance.
#[derive(Debug, Clone, Copy)]
pub struct Candidate {
    pub row: RowId,
    pub distance: f64,
}

/// How well the batches of a scan follow the order of distance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Accuracy {
    Exact,
    /// A later batch may have nearer rows. Those that are nearer than a row already returned must be left out.
    Approximate,
    /// Like `Approximate`, but the session accepts such rows out of order.
    Relaxed,
}

/// A running scan.
pub trait Candidates: Send + Sync {
    /// Appends some candidates, nearest first. Returns the distance below which no later ones are expected, or `None` after the last.
    fn next_batch<'a>(
        &'a mut self,
        at: IndexStorage<'a>,
        out: &'a mut Vec<Candidate>,
    ) -> Pending<'a, Option<f64>>;

    /// Whether a row may be yielded more than once, for different versions.
    fn may_repeat_rows(&self) -> bool {
        true
    }

    fn accuracy(&self) -> Accuracy {
        Accuracy::Exact
    }

    /// Returns the distance with which an approximate scan yields the entry of this indexed value. A candidate with a smaller one
    /// comes from another version of the row.
    fn distance_of_entry(&self, _value: &Datum) -> Option<f64> {
        None
    }
}

/// Returns a number whose bits all depend on all bits of `n`.
fn scrambled(n: u64) -> u64 {
    let mix = |n: u64| (n ^ n >> 31).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let n = mix(mix(n.wrapping_add(1)));
    n ^ n >> 32
}
