//! Vectorized execution, the fast path for plans that read many rows. It processes about a thousand rows at a time, column by
//! column, in vectors of plain numbers instead of [`Datum`](sextant_values::Datum)s.
//!
//! Common types and operators have vectorized code, and the others run the row executor's scalar code.
//! This path never raises an evaluation error itself: on
//! anything unexpected in a batch (an overflow, a division by zero, an out-of-line value) it returns [`RowFallback`], and the row executor
//! processes the batch again. A batch has no effect until all its expressions are evaluated, so both paths produce the same
//! results and errors.
//!
//! | module | purpose |
//! | --- | --- |
//! | `vector`, `decimal` | column vectors |
//! | `load`, `datums` | making vectors from stored rows, and from `Datum`s |
//! | `code`, `compile` | compiled expressions |
//! | `semantics` | which types and collations vectors may compare |
//! | `eval`, `calculate`, `compare`, `choose`, `functions` | expression evaluation |
//! | `scalar`, `per_row` | expressions that have no vectorized form |
//! | `stored_order` | comparisons of values whose stored bytes sort like them |
//! | `documents` | calls that read `jsonb` values inside the rows |
//! | `pattern` | LIKE |
//! | `filter` | the filter of a scan |
//! | `pushdown` | filter and column pushdown to storage nodes |
//! | `keys`, `key_table` | encoded grouping keys, and the hash table that numbers them |
//! | `calls`, `totals`, `sums` | aggregate calls and their accumulators |
//! | `groups`, `codec` | tables of groups, which can be merged and spilled |
//! | `join_table`, `build`, `probe` | the hash table of a join, filling it, and probing it |
//! | `join_filters` | the keys of hash tables as filters of the source |
//! | `nested_loop` | joins without an equality |
//! | `lookup_plan`, `lookup_slice`, `lookups` | the index lookups of a join, in batches |
//! | `pipeline`, `stages` | a sequential scan, and the filters and joins above it |
//! | `stream`, `rounds` | the rows of any other node as the source of such stages, and their workers |
//! | `tree` | converting a tree of executor nodes to a pipeline |
//! | `subqueries` | running the subqueries whose results a pipeline needs |
//! | `parallel`, `drive` | parallel workers, and running a pipeline on them |
//! | `aggregate`, `merge` | aggregation by each worker, and merging their groups |
//! | `gather`, `streamed_join` | the output of a pipeline or a stream as rows |
//! | `top_n` | finding the rows for ORDER BY with LIMIT |

mod aggregate;
mod build;
mod calculate;
mod calls;
mod choose;
mod code;
mod codec;
mod compare;
mod compile;
#[cfg(feature = "testing")]
pub mod counters;
mod datums;
mod decimal;
mod documents;
mod drive;
mod eval;
mod filter;
mod functions;
mod gather;
mod groups;
mod join_filters;
mod join_table;
mod key_table;
mod keys;
mod load;
mod lookup_plan;
mod lookup_slice;
mod lookups;
mod merge;
mod nested_loop;
mod parallel;
mod pattern;
mod per_row;
mod pipeline;
mod probe;
mod pushdown;
mod rounds;
mod scalar;
mod semantics;
mod stages;
mod stored_order;
mod stream;
mod streamed_join;
mod subqueries;
mod sums;
mod top_n;
mod totals;
pub(super) mod tree;
mod vector;

pub(super) use aggregate::VectorAggregation;
pub(super) use build::run_ahead;
pub(super) use filter::VectorFilter;
pub(super) use gather::PausedPipeline;
pub(super) use join_table::{ColumnarJoinTable, PipelineColumn};
pub(super) use lookups::BatchedLookups;
pub(super) use merge::MergedGroups;
pub use parallel::set_max_processors;
pub(super) use pipeline::Pipeline;
pub(super) use pushdown::{count_omitted_rows, storage_pushdown};
pub(super) use stream::may_stream;
pub(super) use subqueries::run_needed_subqueries;
pub(super) use top_n::{Cutoff, preselect_top_rows};

/// The number of rows processed at a time, chosen so that their vectors fit in the CPU cache.
pub(super) const ROWS: usize = 1024;

/// Signals that the vectorized path cannot handle a batch, so the row executor must process it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RowFallback;

type VectorResult<T> = Result<T, RowFallback>;
