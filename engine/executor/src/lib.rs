//! Running plans: nodes that are asked for batches of rows, from the top down. Expressions are synchronous; a node
//! awaits only where it reads rows, waits for a lock, or asks the node below.
//!
//! What must hold: a loop whose length is the data's looks at the clock ([`turn`]), between rows too, and gives way. There others
//! get the thread, and timeouts and cancellations stop the statement.
//!
//! | module | runs |
//! | --- | --- |
//! | `scan`, `range` | tables and indexes |
//! | `node` | filter, project, limit and the like, and the tree itself |
//! | `apply` | LATERAL |
//! | `common`, `recursive` | queries of WITH |
//! | `remembered` | what sub-queries came to |
//! | `functions` | functions that give rows, in FROM and in select lists |
//! | `lock` | rows above joins and sorts |
//! | `vectorized` | scans and aggregations by columns, where that goes |
//! | `join`, `aggregate`, `window`, `distinct`, `sort`, `few`, `set` | what has to remember rows |
//! | `spill`, `kept_rows` | rows that do not fit `work_mem`; those that a cursor may go back to |
//! | `dml`, `conflict`, `merge`, `copy`, `refresh`, `returned` | changes of rows |
//! | `statement` | what comes around and behind all of them |
//! | `target`, `leaves`, `moving` | the rows that are changed, and where new ones go |
//! | `loading` | index entries of many new rows |
//! | `rules`, `foreign`, `deferred` | what a table's constraints want of them |
//! | `policies` | what row-level security wants of them |
//! | `triggers` | functions that are called when rows change |
//! | `watched` | any of these, under EXPLAIN ANALYZE |
//! | `vacuum` | cleaning up |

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

/// What a running statement has at hand.
pub struct Cx<'a> {
    pub db: &'a Arc<OpenDatabase>,
    pub ctx: &'a SessionContext,
    pub txn: &'a mut Transaction,
    pub snapshot: &'a Snapshot,
    pub routines: &'static dyn Routines,
    pub params: &'a [Datum],
    /// Results of the subqueries that were run before.
    pub subqueries: &'a [Answer],
    /// The arguments of the sub-query that this runs.
    pub outer: &'a [Datum],
    /// What the statement remembers; `None` where it has no sub-queries.
    pub remembered: Option<&'a Remembered>,
    /// Where what does not fit goes.
    pub spill: &'a Arc<Spill>,
    /// Rows that stand for whole tables while a row that somebody changed is judged again.
    pub instead: &'a [Instead],
    /// Its WITH changes rows, which other parts of it may meet again.
    pub changes_in_with: bool,
}

/// What stands for all rows of that name in FROM.
pub struct Instead {
    pub alias: String,
    pub row: StandIn,
}

/// A row; `None` in place of none.
pub enum StandIn {
    /// The version of a table's, which is named by its OID.
    Version(Option<(u32, RowId, Vec<u8>)>),
    /// Of what has none, the same again.
    Copy(Option<Arc<Record>>),
}

/// What an evaluation came to.
enum Attempt<T> {
    Done(T),
    /// This first, then again.
    Wait(Wanted),
}

impl<'a> Cx<'a> {
    /// Of a statement without parameters and subqueries.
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

    /// The same, as seen by a part of the statement.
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

    /// For evaluating expressions; not to be held across an await.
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

    /// Keeps rows for the readers of a query of WITH.
    pub(crate) fn put_rows(&self, reader: &Arc<CommonQuery>, rows: ReturnedRows) -> SqlResult<()> {
        self.remembered()?.put_common(reader, SharedRows::new(Node::Returned(Box::new(rows)), Vec::new()));
        Ok(())
    }

    /// What the statement remembers.
    pub fn remembered(&self) -> SqlResult<&'a Remembered> {
        self.remembered.ok_or_else(|| SqlError::internal("a sub-query in a statement that has none"))
    }

    /// Evaluates anything: what may have sub-queries in it that look at the row, too. Most of it waits for nothing, so the state of
    /// what does is in a box.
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

    /// Goes on with an evaluation that wants something first.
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
                Attempt::Wait(_) => return Err(SqlError::internal("an evaluation that waits for nothing")),
            }
        }
    }

    /// Evaluates up to what has to be run first; what can be waited for without that was waited for. `first` is what the attempt before
    /// came to, if nobody has seen to it yet.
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
                    let hash = work.await.map_err(|_| SqlError::internal("crypt did not end"))??;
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
