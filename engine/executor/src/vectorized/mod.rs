//! Vectorized execution, the fast path for plans that read many rows. It processes about a thousand rows at a time, column by
//! column, in vectors of plain numbers instead of [`Datum`](sextant_values::Datum)s.
//!
//! It supports the types and operators that are common in analytical queries. It never raises an evaluation error itself: on
//! anything unexpected in a batch (an overflow, a division by zero, an out-of-line value) it returns [`RowFallback`], and the row executor
//! processes the batch again. A batch has no effect until all its expressions are evaluated, so both paths produce the same
//! results and errors.
//!
//! | module | purpose |
//! | --- | --- |
//! | `vector`, `decimal` | column vectors |
//! | `load` | loading vectors from stored rows |
//! | `code`, `compile` | compiled expressions |
//! | `semantics` | which types and collations vectors may compare |
//! | `eval`, `calculate`, `compare`, `choose` | expression evaluation |
//! | `pattern` | LIKE |
//! | `filter` | the filter of a scan |
//! | `pushdown` | filter and column pushdown to storage nodes |
//! | `groups`, `totals`, `sums` | grouping, and the accumulators of aggregates |
//! | `join_table`, `probe` | the hash table of a join, and probing it |
//! | `pipeline` | a scan with joins |
//! | `tree` | converting a tree of executor nodes to a pipeline |
//! | `aggregate`, `parallel` | aggregation over a pipeline, by one or several workers |

mod aggregate;
mod calculate;
mod choose;
mod code;
mod compare;
mod compile;
#[cfg(feature = "testing")]
pub mod counters;
mod decimal;
mod eval;
mod filter;
mod groups;
mod join_table;
mod load;
pub(super) mod parallel;
mod pattern;
mod pipeline;
mod probe;
mod pushdown;
mod semantics;
mod sums;
mod totals;
pub(super) mod tree;
mod vector;

pub(super) use aggregate::{BatchOutcome, PartialAggregation, PartialGroup, VectorAggregation};
pub(super) use filter::VectorFilter;
pub(super) use join_table::{ColumnarJoinTable, PipelineColumn};
pub use parallel::set_max_processors;
pub(super) use pipeline::Pipeline;
pub(super) use pushdown::storage_pushdown;

/// The number of rows processed at a time, chosen so that their vectors fit in the CPU cache.
pub(super) const ROWS: usize = 1024;

/// Signals that the vectorized path cannot handle a batch, so the row executor must process it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RowFallback;

type VectorResult<T> = Result<T, RowFallback>;
