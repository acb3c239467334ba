//! The executor, which runs a plan as a tree of nodes that pull batches of rows from their children. Expressions are evaluated
//! synchronously; a node awaits only to read rows, to wait for a lock or to pull from a child.
//!
//! Invariant: every loop whose length depends on the data checks its time slice ([`sextant_tables::yielding`]), between rows too, and yields when the
//! slice ends. Yielding lets other sessions use the thread, and is where timeouts and cancellations stop the statement.
//!
//! | module | purpose |
//! | --- | --- |
//! | `node` | the node tree, and simple nodes such as filter and append |
//! | `projection`, `limit`, `choice` | select lists; LIMIT and OFFSET; a choice between two plans at run time |
//! | `scan` | table and index scans |
//! | `functions` | set-returning functions in FROM and in select lists |
//! | `join`, `apply` | joins; LATERAL joins |
//! | `aggregate`, `window` | aggregation; window functions |
//! | `distinct`, `set` | duplicate elimination; set operations |
//! | `sort`, `small_sort`, `ties` | sorting; sorting of small inputs; `FETCH ... WITH TIES` |
//! | `incremental`, `merge_append` | sorting and grouping of presorted rows; merging of sorted inputs |
//! | `cte`, `recursive` | shared CTEs; recursive CTEs |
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
mod deprecated;
mod distinct;
pub mod explain;
mod functions;
mod hashed_exists;
mod incremental;
mod instrument;
mod join;
pub mod large_objects;
mod limit;
mod lock;
mod merge_append;
pub mod modify;
mod node;
mod projection;
mod recursive;
pub mod routines;
mod row_mark_copy;
mod scan;
mod set;
mod small_sort;
mod sort;
mod spill;
mod subplan_cache;
pub mod subquery;
mod ties;
mod transaction_status;
pub mod vectorized;
mod window;

use std::cell::RefCell;
use std::sync::Arc;

pub use cursor_rows::{CursorRetention, CursorRows};
pub use modify::constraints::{EnforceConstraints, check_not_null, enforce_check_constraints};
pub use modify::dml::ModifyTable;
pub use modify::foreign_keys::{ForeignKeyPrefetch, check_key_visible, check_not_referenced, referenced_key};
pub use modify::instead::InsteadOfPlan;
pub use modify::refresh::refresh_concurrently;
pub use modify::returned::{ReturnedRows, ReturnedRowsBuilder};
pub use modify::statement::PendingCteEvents;
pub use modify::triggers::{AfterRowEvent, FireTriggers};
pub use node::Node;
use sextant_expr::rel::Cte;
use sextant_expr::{
    ASSIGNED_XID_MEMO_KEY, CURRENT_SNAPSHOT_MEMO_KEY, EXPORT_SNAPSHOT_MEMO_KEY, EvalCx, PendingCall,
    SubplanResults, SubqueryResult, VolatileMemo, crypt_memo_key, encode_values, large_object_memo_key,
    transaction_status_memo_key,
};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::spill::Spill;
use sextant_tables::table::RowId;
use sextant_tables::txn::{RunningTransactions, Snapshot, Transaction};
use sextant_tables::yielding;
use sextant_values::crypt::crypt;
use sextant_values::xid::{PgSnapshot, xid8_to_datum};
use sextant_values::{Datum, SqlError, SqlResult};
use sextant_volume_interface::BoxFuture;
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
    /// The results of the uncorrelated subqueries, which ran before the main plan.
    pub subquery_results: &'a [SubqueryResult],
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

/// The outcome of one attempt to evaluate an expression.
enum Attempt<T> {
    Done(T),
    /// The evaluation needs this asynchronous call and must then be retried.
    Wait(PendingCall),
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
        }
    }

    /// Returns a context for evaluating expressions. It must not be held across an await.
    pub fn eval_context(&self) -> EvalCx<'_> {
        EvalCx {
            subquery_results: self.subquery_results,
            outer_values: self.outer_values,
            subplan_cache: self.subplan_cache.map(|cache| cache as &dyn SubplanResults),
            ..EvalCx::new(self.db, self.ctx, self.params)
        }
    }

    fn attempt<T>(
        &self,
        drawn: &mut VolatileMemo,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<Attempt<T>> {
        let cx = EvalCx { volatile_memo: RefCell::new(std::mem::take(drawn)), ..self.eval_context() };
        match f(&cx) {
            Ok(value) => Ok(Attempt::Done(value)),
            Err(error) => match cx.pending_call.take() {
                Some(wanted) => {
                    *drawn = cx.volatile_memo.take();
                    drawn.prepare_retry();
                    Ok(Attempt::Wait(wanted))
                }
                None => Err(error),
            },
        }
    }

    /// Stores the rows that a data-modifying CTE returned, for the CTE's readers.
    pub(crate) fn store_cte_rows(&self, reader: &Arc<Cte>, rows: ReturnedRows) -> SqlResult<()> {
        self.subplan_cache()?.put_cte_rows(reader, CteRows::new(Node::Returned(Box::new(rows)), Vec::new()));
        Ok(())
    }

    /// Returns the statement's subquery cache, or an internal error if it has none.
    pub fn subplan_cache(&self) -> SqlResult<&'a SubplanCache> {
        self.subplan_cache.ok_or_else(|| SqlError::internal("subquery executed without a subquery cache"))
    }

    /// Runs the evaluation `f`, retrying it after each asynchronous call that it needs, such as a correlated subquery. Most
    /// evaluations need none, so the future of the slow path is boxed.
    pub async fn eval_with_retry<T>(
        &mut self,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<T> {
        yielding::yield_if_due_amortized().await;
        let mut drawn = VolatileMemo::default();
        match self.attempt(&mut drawn, f)? {
            Attempt::Done(value) => Ok(value),
            Attempt::Wait(wanted) => Box::pin(self.compute_with(drawn, wanted, f)).await,
        }
    }

    /// Continues an evaluation that was suspended for the asynchronous call `wanted`.
    async fn compute_with<T>(
        &mut self,
        mut drawn: VolatileMemo,
        wanted: PendingCall,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<T> {
        let mut first = Some(Attempt::Wait(wanted));
        loop {
            match self.evaluate_up_to_run(&mut drawn, first.take(), f).await? {
                Attempt::Done(value) => return Ok(value),
                Attempt::Wait(PendingCall::Subquery(query, args)) => {
                    let run: BoxFuture<'_, _> = Box::pin(subplan_cache::run(query, args, self));
                    run.await?;
                }
                Attempt::Wait(PendingCall::TransactionId) => {
                    drawn.record_transaction_id(self.txn.assign_id().await?.0)
                }
                Attempt::Wait(PendingCall::TransactionStatus(id)) => {
                    let status =
                        Box::pin(transaction_status::transaction_status(id, self.db, self.txn)).await?;
                    drawn.record_call_result(transaction_status_memo_key(id), status);
                }
                Attempt::Wait(PendingCall::WriteId) => {
                    drawn.record_new_row_xmin(self.txn.id_for_write().await?.0)
                }
                Attempt::Wait(PendingCall::ExportSnapshot) => {
                    let name = self.db.catalog.export_snapshot(self.txn);
                    drawn.record_call_result(EXPORT_SNAPSHOT_MEMO_KEY, Datum::text(name));
                }
                Attempt::Wait(PendingCall::LargeObject(request)) => {
                    let call = large_object_memo_key(&request);
                    let run: BoxFuture<'_, _> =
                        Box::pin(large_objects::run(request, self.db, self.ctx, self.txn));
                    drawn.record_call_result(call, run.await?);
                }
                Attempt::Wait(PendingCall::Routine(callee, args)) => {
                    let value = self.routines.call(&callee, &args, self).await?;
                    drawn.record_call_result((callee.routine.oid, encode_values(&args)), value);
                }
                Attempt::Wait(_) => {
                    return Err(SqlError::internal(
                        "an expression requested an unexpected asynchronous call",
                    ));
                }
            }
        }
    }

    /// Retries an evaluation until it finishes, and performs the asynchronous calls that it requests. Stops
    /// early at a call that needs `&mut self`. `first` is the outcome of the previous attempt, if the caller
    /// has not handled it yet.
    async fn evaluate_up_to_run<T>(
        &self,
        drawn: &mut VolatileMemo,
        mut first: Option<Attempt<T>>,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<Attempt<T>> {
        yielding::yield_if_due_amortized().await;
        loop {
            let attempt = match first.take() {
                Some(attempt) => attempt,
                None => self.attempt(drawn, f)?,
            };
            match attempt {
                done @ (Attempt::Done(_)
                | Attempt::Wait(
                    PendingCall::Subquery(..)
                    | PendingCall::TransactionId
                    | PendingCall::TransactionStatus(_)
                    | PendingCall::WriteId
                    | PendingCall::ExportSnapshot
                    | PendingCall::LargeObject(_)
                    | PendingCall::Routine(..),
                )) => return Ok(done),
                Attempt::Wait(PendingCall::Crypt(password, salt)) => {
                    let call = crypt_memo_key(&password, &salt);
                    let work = tokio::task::spawn_blocking(move || crypt(&password, &salt));
                    let hash = work
                        .await
                        .map_err(|_| SqlError::internal("the task running crypt() did not finish"))??;
                    drawn.record_call_result(call, Datum::text(hash));
                }
                Attempt::Wait(PendingCall::RowWriter(table, row)) => {
                    let writer =
                        table.store.version_writer(self.txn, self.snapshot, RowId(row as u64)).await?;
                    let writer = writer.map_or((0, 0), |(id, command)| (id.0, command));
                    drawn.record_row_writer((table.oid, row), writer);
                }
                Attempt::Wait(PendingCall::TransactionIdIfAssigned) => {
                    let id = self.txn.id().map_or(Datum::Null, |id| xid8_to_datum(id.0));
                    drawn.record_call_result(ASSIGNED_XID_MEMO_KEY, id);
                }
                Attempt::Wait(PendingCall::CurrentSnapshot) => {
                    let RunningTransactions { xmin, xmax, others } =
                        self.db.txns.running_transactions(self.snapshot).await?;
                    let seen = PgSnapshot { xmin, xmax, running: others };
                    drawn.record_call_result(CURRENT_SNAPSHOT_MEMO_KEY, Datum::text(seen.to_string()));
                }
                Attempt::Wait(PendingCall::ReserveSequenceValues(sequence)) => {
                    self.db.catalog.sequences.reserve_values(&sequence).await?
                }
                Attempt::Wait(PendingCall::SequencePosition(sequence)) => {
                    self.db.catalog.sequences.load_position(&sequence).await?
                }
                Attempt::Wait(PendingCall::SetVal(sequence, value, is_called)) => {
                    let logged = self.db.catalog.sequences.set_value(&sequence, value, is_called).await?;
                    self.ctx.record_sequence_lsn(logged);
                    drawn.record_setval(sequence.oid, value);
                }
                Attempt::Wait(PendingCall::Sleep(time)) => {
                    tokio::time::sleep(time).await;
                    drawn.record_sleep();
                }
                Attempt::Wait(PendingCall::RelationSize(what, trees)) => {
                    let mut bytes = 0;
                    for tree in trees {
                        bytes += self.db.txns.tree_size_bytes(tree).await?;
                    }
                    drawn.record_relation_size(what, bytes);
                }
                Attempt::Wait(PendingCall::DatabaseSize(database)) => {
                    let bytes = self.db.database_size(database).await?;
                    drawn.record_database_size(database, bytes);
                }
                Attempt::Wait(PendingCall::Lock(request)) => {
                    if let Some(locks) = self.ctx.advisory_locks() {
                        locks.wait(request, self.txn.lock_timeout()).await?;
                    }
                }
            }
        }
    }
}
