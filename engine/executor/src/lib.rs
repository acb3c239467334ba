//! The executor, which runs a plan as a tree of nodes that pull batches of rows from their children. Any node can
//! wait in the middle of an expression, for a routine, a subquery or a lock.
//!
//! Invariant: every loop whose length depends on the data checks its time slice ([`sextant_tables::yielding`]), between rows too, and yields when the
//! slice ends. Yielding lets other sessions use the thread, and is where timeouts and cancellations stop the statement.
//!
//! | module | purpose |
//! | --- | --- |
//! | `node` | the node tree, and simple nodes such as VALUES and append |
//! | `eval` | expressions, and the calls for which they wait |
//! | `filter` | conditions above scans and joins; DISTINCT ON |
//! | `projection`, `limit`, `choice` | select lists; LIMIT and OFFSET; a choice between two plans at run time |
//! | `postponed_error` | errors in the middle of a batch |
//! | `scan` | table and index scans |
//! | `first_row` | queries of which only one row is kept |
//! | `functions`, `used_columns` | set-returning functions; the columns of their results that are read |
//! | `join`, `apply` | joins; LATERAL joins |
//! | `aggregate`, `window` | aggregation; window functions |
//! | `distinct`, `set`, `key_index` | duplicate elimination; set operations; their hash table |
//! | `sort`, `small_sort`, `ties` | sorting; sorting of small inputs; `FETCH ... WITH TIES` |
//! | `first_of_group` | the rows that a sort below DISTINCT ON keeps |
//! | `incremental`, `merge_append` | sorting and grouping of presorted rows; merging of sorted inputs |
//! | `pruned_append` | partitions that are pruned at run time |
//! | `cte`, `recursive`, `recursive_inline` | shared CTEs; recursive CTEs; those that need no nodes |
//! | `rescan`, `dependence` | running a tree again, and what its rows depend on |
//! | `subquery`, `subplan_cache` | uncorrelated subqueries; cached results of correlated subqueries |
//! | `lock`, `row_mark_copy` | row locking above joins and sorts, with EvalPlanQual rechecks |
//! | `modify` | INSERT, UPDATE, DELETE and MERGE, with constraints, triggers and policies |
//! | `vectorized` | vectorized scans, joins and aggregation |
//! | `spill`, `cursor_rows` | rows that exceed `work_mem`; rows retained for cursors |
//! | `routines` | the interface for calling user-defined functions |
//! | `explain`, `instrument` | EXPLAIN; instrumentation for EXPLAIN ANALYZE |
//! | `analyze` | ANALYZE |
//! | `large_objects` | large objects |

mod aggregate;
pub mod analyze;
mod apply;
mod choice;
mod cte;
mod cursor_rows;
mod dependence;
mod deprecated;
mod distinct;
mod eval;
pub mod explain;
mod filter;
mod first_of_group;
mod first_row;
mod functions;
mod hashed_exists;
mod incremental;
mod instrument;
mod join;
mod key_index;
pub mod large_objects;
mod limit;
mod lock;
mod merge_append;
pub mod modify;
mod node;
mod postponed_error;
mod projection;
mod pruned_append;
mod recursive;
mod recursive_inline;
mod rescan;
pub mod routines;
mod row_mark_copy;
mod scan;
mod set;
mod short_bytes;
mod small_sort;
mod sort;
mod spill;
mod subplan_cache;
pub mod subquery;
mod ties;
mod used_columns;
pub mod vectorized;
mod window;

use std::sync::Arc;

pub use cursor_rows::{CursorRetention, CursorRows};
pub use first_row::FirstRow;
pub use modify::constraints::{EnforceConstraints, check_not_null, enforce_check_constraints};
pub use modify::dml::ModifyTable;
pub use modify::foreign_keys::{ForeignKeyPrefetch, check_key_visible, check_not_referenced, referenced_key};
pub use modify::hierarchy::OpenedTables;
pub use modify::instead::InsteadOfPlan;
pub use modify::plain_insert::PlainInsert;
pub use modify::refresh::refresh_concurrently;
pub use modify::returned::{ReturnedRows, ReturnedRowsBuilder};
pub use modify::statement::PendingCteEvents;
pub use modify::triggers::{AfterRowEvent, FireTriggers};
pub use node::Node;
use sextant_expr::rel::Cte;
use sextant_expr::{EvalCx, SubplanResults, SubquerySlot};
use sextant_planner::{NodeCounter, NodeStatistics};
use sextant_query::bind::{Binder, LateBound};
use sextant_session::session::fast_paths::FastPath;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::spill::Spill;
use sextant_tables::table::RowId;
use sextant_tables::txn::{Snapshot, TableLock, Transaction};
use sextant_values::{Datum, SqlError, SqlResult};
pub(crate) use spill::hash_budget;
pub use subplan_cache::SubplanCache;
pub use vectorized::set_max_processors;

use self::cte::CteRows;
use self::routines::Routines;

/// The execution context of a running statement.
pub struct ExecCx<'a> {
    pub db: &'a Arc<OpenDatabase>,
    pub ctx: &'a SessionContext,
    pub txn: &'a mut Transaction,
    pub snapshot: &'a Snapshot,
    pub routines: &'static dyn Routines,
    pub params: &'a [Datum],
    /// The results of the uncorrelated subqueries, each of which runs when it is first needed.
    pub subquery_results: &'a [SubquerySlot],
    /// The values of the outer references of the subquery being executed.
    pub outer_values: &'a [Datum],
    /// The statement's cache of subquery and CTE results, or `None` if it has no subqueries.
    pub subplan_cache: Option<&'a SubplanCache>,
    /// The temporary storage for rows that do not fit in memory.
    pub spill: &'a Arc<Spill>,
    /// The rows that replace whole tables while a concurrently updated row is rechecked (EvalPlanQual).
    pub epq_rows: &'a [EpqRow],
    /// Whether the statement has a data-modifying CTE. If so, other parts of the statement may encounter rows that the CTE has
    /// changed.
    pub has_modifying_cte: bool,
    /// The statistics of the running node, under EXPLAIN ANALYZE.
    pub statistics: Option<&'a NodeStatistics>,
}

/// The single row that replaces the FROM item `alias` during an EvalPlanQual recheck.
pub struct EpqRow {
    pub alias: String,
    pub row: EpqTuple,
}

/// The row that an EvalPlanQual recheck uses for a FROM item. `None` means that the item contributed no row.
pub enum EpqTuple {
    /// A table row: the table's OID, the row id and the encoded row version.
    Version(Option<(u32, RowId, Vec<u8>)>),
    /// A copy of the row of a FROM item that has no row ids, such as a function.
    Copy(Option<Vec<Datum>>),
}

impl<'a> ExecCx<'a> {
    /// Creates the context for a statement without parameters or subqueries.
    pub fn new(
        db: &'a Arc<OpenDatabase>,
        ctx: &'a SessionContext,
        txn: &'a mut Transaction,
        snapshot: &'a Snapshot,
        routines: &'static dyn Routines,
    ) -> ExecCx<'a> {
        txn.set_default_compression(ctx.default_compression());
        snapshot.allow_version_shortcuts(ctx.allows_fast_path(FastPath::VersionShortcuts));
        ExecCx {
            db,
            ctx,
            txn,
            snapshot,
            routines,
            params: &[],
            subquery_results: &[],
            outer_values: &[],
            subplan_cache: None,
            spill: &db.spill,
            epq_rows: &[],
            has_modifying_cte: false,
            statistics: None,
        }
    }

    /// Reborrows the context, so that a part of the statement can override some of its fields.
    pub fn reborrow(&mut self) -> ExecCx<'_> {
        ExecCx {
            db: self.db,
            ctx: self.ctx,
            txn: self.txn,
            snapshot: self.snapshot,
            routines: self.routines,
            params: self.params,
            subquery_results: self.subquery_results,
            outer_values: self.outer_values,
            subplan_cache: self.subplan_cache,
            spill: self.spill,
            epq_rows: self.epq_rows,
            has_modifying_cte: self.has_modifying_cte,
            statistics: self.statistics,
        }
    }

    /// Returns a context for evaluating expressions.
    #[inline]
    pub fn eval_context(&self) -> EvalCx<'a> {
        EvalCx {
            subquery_results: self.subquery_results,
            outer_values: self.outer_values,
            subplan_cache: self.subplan_cache.map(|cache| cache as &dyn SubplanResults),
            ..EvalCx::new(self.db, self.ctx, self.params)
        }
    }

    /// Counts events of the running node for EXPLAIN ANALYZE.
    #[inline]
    pub(crate) fn count(&self, counter: NodeCounter, count: usize) {
        if let Some(seen) = self.statistics {
            seen.add(counter, count as u64);
        }
    }

    /// Counts rows that the running node's filter has removed.
    #[inline]
    pub(crate) fn count_removed(&self, rows: usize) {
        self.count(NodeCounter::RemovedByFilter, rows);
    }

    /// Calls [`LateBound::get`] for the running statement.
    pub(crate) async fn lock_and_bind<T: Send + Sync>(
        &mut self,
        cell: &LateBound<T>,
        lock: (u32, TableLock),
        bind: impl Fn(&mut Binder<'_>) -> SqlResult<T> + Send + Sync,
    ) -> SqlResult<Arc<T>> {
        cell.get((&**self.db, self.ctx, &mut *self.txn), lock, bind).await
    }

    /// Stores the source of the rows that a data-modifying CTE returns, for the CTE's readers.
    pub(crate) fn store_cte_rows(&self, reader: &Arc<Cte>, rows: Node) -> SqlResult<()> {
        self.subplan_cache()?.put_cte_rows(reader, CteRows::new(rows, Vec::new()));
        Ok(())
    }

    /// Returns the statement's subquery cache, or an internal error if it has none.
    pub fn subplan_cache(&self) -> SqlResult<&'a SubplanCache> {
        self.subplan_cache.ok_or_else(|| SqlError::internal("subquery executed without a subquery cache"))
    }
}
