//! The executor, which runs a plan as a tree of nodes that pull batches of rows from their children. Expressions are evaluated
//! synchronously; a node awaits only to read rows, to wait for a lock or to pull from a child.
//!
//! Invariant: every loop whose length depends on the data checks its time slice ([`turn`]), between rows too, and yields when the
//! slice ends. Yielding lets other sessions use the thread, and is where timeouts and cancellations stop the statement.
//!
//! | module | purpose |
//! | --- | --- |
//! | `node` | the node tree, and simple nodes such as filter, projection and limit |
//! | `scan` | table and index scans |
//! | `functions` | set-returning functions in FROM and in select lists |
//! | `join`, `apply` | joins; LATERAL joins |
//! | `aggregate`, `window` | aggregation; window functions |
//! | `distinct`, `set` | duplicate elimination; set operations |
//! | `sort`, `few`, `ties` | sorting; sorting of small inputs; `FETCH ... WITH TIES` |
//! | `common`, `recursive` | shared CTEs; recursive CTEs |
//! | `subquery`, `remembered` | uncorrelated subqueries; cached results of correlated subqueries |
//! | `lock`, `copied` | row locking above joins and sorts, with EvalPlanQual rechecks |
//! | `modify` | INSERT, UPDATE, DELETE and MERGE, with constraints, triggers and policies |
//! | `vectorized` | vectorized scans, joins and aggregation |
//! | `spill`, `kept_rows` | rows that exceed `work_mem`; rows retained for cursors |
//! | `routines` | the interface for calling user-defined functions |
//! | `explain`, `watched` | EXPLAIN; instrumentation for EXPLAIN ANALYZE |
//! | `analyze` | ANALYZE |
//! | `large_objects` | large objects |

mod aggregate;
pub mod analyze;
mod apply;
mod common;
mod copied;
mod distinct;
pub mod explain;
mod few;
mod functions;
mod join;
mod kept_rows;
pub mod large_objects;
mod lock;
pub mod modify;
mod node;
mod recursive;
mod remembered;
pub mod routines;
mod scan;
mod set;
mod sort;
mod spill;
pub mod subquery;
mod ties;
pub mod vectorized;
mod watched;
mod window;

use std::cell::RefCell;
use std::sync::Arc;

pub use kept_rows::{Keeping, KeptRows};
pub use modify::constraints::{ApplyRules, check_not_null, check_row};
pub use modify::dml::Change;
pub use modify::foreign_keys::{is_there, key_to_ask, must_not_be_needed};
pub use modify::instead::InsteadOf;
pub use modify::refresh::become_rows;
pub use modify::returned::{Returned, ReturnedRows};
pub use modify::statement::Unsettled;
pub use modify::triggers::{ChangedRow, FireTriggers};
pub use node::Node;
pub use remembered::Remembered;
use sextant_query::bind::CommonQuery;
use sextant_query::expr::{
    Answer, CALL_OF_EXPORT, CALL_OF_ID, CALL_OF_RUNNING, Drawn, EvalCx, SubplanResults, Wanted, bytes_of,
    call_of_crypt, call_of_object,
};
use sextant_query::{OpenDatabase, SessionContext};
use sextant_tables::spill::Spill;
use sextant_tables::table::RowId;
use sextant_tables::turn;
use sextant_tables::txn::{Running, Snapshot, Transaction};
use sextant_values::crypt::crypt;
use sextant_values::xid::{SeenIds, xid8};
use sextant_values::{Datum, Record, SqlError, SqlResult};
use sextant_volume::BoxFuture;
pub(crate) use spill::hash_budget;
pub use vectorized::allow_processors;

use self::common::SharedRows;
use self::routines::Routines;

/// The execution context of a running statement.
pub struct Cx<'a> {
    pub db: &'a Arc<OpenDatabase>,
    pub ctx: &'a SessionContext,
    pub txn: &'a mut Transaction,
    pub snapshot: &'a Snapshot,
    pub routines: &'static dyn Routines,
    pub params: &'a [Datum],
    /// The results of the uncorrelated subqueries, which ran before the main plan.
    pub subqueries: &'a [Answer],
    /// The values of the outer references of the subquery being executed.
    pub outer: &'a [Datum],
    /// The statement's cache of subquery and CTE results, or `None` if it has no subqueries.
    pub remembered: Option<&'a Remembered>,
    /// The temporary storage for rows that do not fit in memory.
    pub spill: &'a Arc<Spill>,
    /// The rows that replace whole tables while a concurrently updated row is rechecked (EvalPlanQual).
    pub instead: &'a [Instead],
    /// Whether the statement has a data-modifying CTE, whose changed rows other parts of the statement may encounter.
    pub changes_in_with: bool,
}

/// The single row that replaces the FROM item `alias` during an EvalPlanQual recheck.
pub struct Instead {
    pub alias: String,
    pub row: StandIn,
}

/// The row that an EvalPlanQual recheck uses for a FROM item. `None` means that the item contributed no row.
pub enum StandIn {
    /// A table row: the table's OID, the row id and the encoded row version.
    Version(Option<(u32, RowId, Vec<u8>)>),
    /// A copy of the row of a FROM item that has no row ids, such as a function.
    Copy(Option<Arc<Record>>),
}

/// The outcome of one attempt to evaluate an expression.
enum Attempt<T> {
    Done(T),
    /// The evaluation needs this asynchronous call and must then be retried.
    Wait(Wanted),
}

impl<'a> Cx<'a> {
    /// Creates the context for a statement without parameters or subqueries.
    pub fn new(
        db: &'a Arc<OpenDatabase>,
        ctx: &'a SessionContext,
        txn: &'a mut Transaction,
        snapshot: &'a Snapshot,
        routines: &'static dyn Routines,
    ) -> Cx<'a> {
        Cx {
            db,
            ctx,
            txn,
            snapshot,
            routines,
            params: &[],
            subqueries: &[],
            outer: &[],
            remembered: None,
            spill: &db.spill,
            instead: &[],
            changes_in_with: false,
        }
    }

    /// Reborrows the context, so that a part of the statement can override some of its fields.
    pub fn part(&mut self) -> Cx<'_> {
        Cx {
            db: self.db,
            ctx: self.ctx,
            txn: self.txn,
            snapshot: self.snapshot,
            routines: self.routines,
            params: self.params,
            subqueries: self.subqueries,
            outer: self.outer,
            remembered: self.remembered,
            spill: self.spill,
            instead: self.instead,
            changes_in_with: self.changes_in_with,
        }
    }

    /// Returns a context for evaluating expressions. It must not be held across an await.
    pub fn eval(&self) -> EvalCx<'_> {
        EvalCx {
            subqueries: self.subqueries,
            outer: self.outer,
            remembered: self.remembered.map(|cache| cache as &dyn SubplanResults),
            ..EvalCx::new(self.db, self.ctx, self.params)
        }
    }

    fn attempt<T>(
        &self,
        drawn: &mut Drawn,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<Attempt<T>> {
        let cx = EvalCx { drawn: RefCell::new(std::mem::take(drawn)), ..self.eval() };
        match f(&cx) {
            Ok(value) => Ok(Attempt::Done(value)),
            Err(error) => match cx.wanted.take() {
                Some(wanted) => {
                    *drawn = cx.drawn.take();
                    drawn.repeat();
                    Ok(Attempt::Wait(wanted))
                }
                None => Err(error),
            },
        }
    }

    /// Stores the rows that a data-modifying CTE returned, for the CTE's readers.
    pub(crate) fn put_rows(&self, reader: &Arc<CommonQuery>, rows: ReturnedRows) -> SqlResult<()> {
        self.remembered()?.put_common(reader, SharedRows::new(Node::Returned(Box::new(rows)), Vec::new()));
        Ok(())
    }

    /// Returns the statement's subquery cache, or an internal error if it has none.
    pub fn remembered(&self) -> SqlResult<&'a Remembered> {
        self.remembered.ok_or_else(|| SqlError::internal("subquery executed without a subquery cache"))
    }

    /// Runs the evaluation `f`, retrying it after each asynchronous call that it needs, such as a correlated subquery. Most
    /// evaluations need none, so the future of the slow path is boxed.
    pub async fn compute<T>(
        &mut self,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<T> {
        turn::give_way_often().await;
        let mut drawn = Drawn::default();
        match self.attempt(&mut drawn, f)? {
            Attempt::Done(value) => Ok(value),
            Attempt::Wait(wanted) => Box::pin(self.compute_with(drawn, wanted, f)).await,
        }
    }

    /// Continues an evaluation that was suspended for the asynchronous call `wanted`.
    async fn compute_with<T>(
        &mut self,
        mut drawn: Drawn,
        wanted: Wanted,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<T> {
        let mut first = Some(Attempt::Wait(wanted));
        loop {
            match self.evaluate_up_to_run(&mut drawn, first.take(), f).await? {
                Attempt::Done(value) => return Ok(value),
                Attempt::Wait(Wanted::Subquery(query, args)) => {
                    let run: BoxFuture<'_, _> = Box::pin(remembered::run(query, args, self));
                    run.await?;
                }
                Attempt::Wait(Wanted::Id) => drawn.got_id(self.txn.assign_id().await?.0),
                Attempt::Wait(Wanted::WriteId) => drawn.got_write_id(self.txn.write_id().await?.0),
                Attempt::Wait(Wanted::Snapshot) => {
                    let name = self.txn.export_snapshot();
                    drawn.was_called(CALL_OF_EXPORT, Datum::text(name));
                }
                Attempt::Wait(Wanted::LargeObject(wish)) => {
                    let call = call_of_object(&wish);
                    let run: BoxFuture<'_, _> =
                        Box::pin(large_objects::run(wish, self.db, self.ctx, self.txn));
                    drawn.was_called(call, run.await?);
                }
                Attempt::Wait(Wanted::Routine(callee, args)) => {
                    let value = self.routines.call(&callee, &args, self).await?;
                    drawn.was_called((callee.routine.oid, bytes_of(&args)), value);
                }
                Attempt::Wait(_) => {
                    return Err(SqlError::internal("unexpected pending call during expression evaluation"));
                }
            }
        }
    }

    /// Retries an evaluation until it finishes or needs a call that requires `&mut self`, and performs all other calls itself.
    /// `first` is the outcome of the previous attempt, if it has not been handled yet.
    async fn evaluate_up_to_run<T>(
        &self,
        drawn: &mut Drawn,
        mut first: Option<Attempt<T>>,
        f: &mut (dyn FnMut(&EvalCx<'_>) -> SqlResult<T> + Send),
    ) -> SqlResult<Attempt<T>> {
        turn::give_way_often().await;
        loop {
            let attempt = match first.take() {
                Some(attempt) => attempt,
                None => self.attempt(drawn, f)?,
            };
            match attempt {
                done @ (Attempt::Done(_)
                | Attempt::Wait(
                    Wanted::Subquery(..)
                    | Wanted::Id
                    | Wanted::WriteId
                    | Wanted::Snapshot
                    | Wanted::LargeObject(_)
                    | Wanted::Routine(..),
                )) => return Ok(done),
                Attempt::Wait(Wanted::Crypt(password, salt)) => {
                    let call = call_of_crypt(&password, &salt);
                    let work = tokio::task::spawn_blocking(move || crypt(&password, &salt));
                    let hash = work
                        .await
                        .map_err(|_| SqlError::internal("the task running crypt() did not finish"))??;
                    drawn.was_called(call, Datum::text(hash));
                }
                Attempt::Wait(Wanted::Writer(table, row)) => {
                    let writer = table.store.writer(self.txn, self.snapshot, RowId(row as u64)).await?;
                    let writer = writer.map_or((0, 0), |(id, command)| (id.0, command));
                    drawn.got_writer((table.oid, row), writer);
                }
                Attempt::Wait(Wanted::KnownId) => {
                    let id = self.txn.id().map_or(Datum::Null, |id| xid8(id.0));
                    drawn.was_called(CALL_OF_ID, id);
                }
                Attempt::Wait(Wanted::Running) => {
                    let Running { xmin, xmax, others } = self.db.txns.running(self.snapshot).await?;
                    let seen = SeenIds { xmin, xmax, running: others };
                    drawn.was_called(CALL_OF_RUNNING, Datum::text(seen.to_string()));
                }
                Attempt::Wait(Wanted::Values(sequence)) => {
                    self.db.catalog.sequences.refill(&sequence).await?
                }
                Attempt::Wait(Wanted::Position(sequence)) => {
                    self.db.catalog.sequences.find_position(&sequence).await?
                }
                Attempt::Wait(Wanted::Set(sequence, value, is_called)) => {
                    let logged = self.db.catalog.sequences.set_value(&sequence, value, is_called).await?;
                    self.ctx.gave(logged);
                    drawn.was_set(sequence.oid, value);
                }
                Attempt::Wait(Wanted::Sleep(time)) => {
                    tokio::time::sleep(time).await;
                    drawn.slept();
                }
                Attempt::Wait(Wanted::Size(what, trees)) => {
                    let mut bytes = 0;
                    for tree in trees {
                        bytes += self.db.txns.bytes_of(tree).await?;
                    }
                    drawn.was_measured(what, bytes);
                }
                Attempt::Wait(Wanted::DatabaseSize(database)) => {
                    let bytes = self.db.size_of(database).await?;
                    drawn.was_measured_whole(database, bytes);
                }
                Attempt::Wait(Wanted::Lock(wish)) => {
                    if let Some(locks) = self.ctx.locks() {
                        locks.wait(wish, self.txn.lock_timeout()).await?;
                    }
                }
            }
        }
    }
}
