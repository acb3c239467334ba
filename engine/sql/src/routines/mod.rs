//! Functions, procedures, triggers and DO being run.
//!
//! An expression that calls a routine asks for it, and is evaluated again when that has run ([`sextant_query::expr::Callee`]). A routine runs
//! statements as a session does, in the transaction around it: each is planned once a session and sees what came before it. One that
//! is not volatile sees what the statement sees that calls it.
//!
//! What must hold: whoever runs a routine leaves the statement that calls it first ([`sextant_tables::txn::Transaction::suspend`]), so
//! that statement goes on where it was; and gives way as all long work does.
//!
//! | module | job |
//! | --- | --- |
//! | `check` | what is wrong with a block whoever runs it |
//! | `plans` | what a session keeps of their statements |
//! | `sql` | functions in SQL |
//! | `runner` | calls, their results, and errors' context |
//! | `frame` | variables |
//! | `evaluate` | expressions and queries over variables |
//! | `block`, `statement`, `loops`, `queries`, `cursor` | PL/pgSQL |
//! | `settings` | SET of a routine, and within one |
//! | `ending` | COMMIT, ROLLBACK and SET TRANSACTION |
//! | `raise`, `conditions` | errors that are raised and caught |
//! | `procedure` | where CALL puts what it gives |
//! | `trigger` | calls of trigger functions |

mod block;
mod check;
mod conditions;
mod cursor;
mod ending;
mod evaluate;
mod frame;
mod loops;
mod parts;
mod plans;
mod procedure;
mod queries;
mod raise;
mod runner;
mod settings;
mod sql;
mod statement;
mod trigger;

use std::sync::Arc;

pub(crate) use check::{check_body, checked_block};
use sextant_executor::routines::{Fired, Routines};
use sextant_executor::{Cx, ReturnedRows};
use sextant_query::expr::Callee;
use sextant_query::routine_body::Code;
pub(crate) use sextant_query::session::changed_settings::take_path;
use sextant_query::{CursorInfo, OpenDatabase, SessionContext};
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, sqlstate};
use sextant_volume::BoxFuture;
pub(crate) use sql::check_result;
pub(crate) use trigger::fire_event;

/// The interpreter for SQL and PL/pgSQL routines, as the executor sees it.
struct Interpreter;

impl Routines for Interpreter {
    fn call<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: &'a [Datum],
        cx: &'a mut Cx<'_>,
    ) -> BoxFuture<'a, SqlResult<Datum>> {
        Box::pin(async move { Ok(runner::run(callee, args.to_vec(), None, cx).await?.value) })
    }

    fn rows<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: Vec<Datum>,
        declared: Option<&'a Arc<RowShape>>,
        cx: &'a mut Cx<'_>,
    ) -> BoxFuture<'a, SqlResult<ReturnedRows>> {
        Box::pin(async move {
            let outcome = runner::run(callee, args, Some(declared), cx).await?;
            outcome.rows.ok_or_else(|| SqlError::internal("a function without its rows"))
        })
    }

    fn cursor(&self, txn: &Transaction, name: &str) -> Option<CursorInfo> {
        crate::cursors::named(txn, name)
    }

    fn fire<'a>(&self, fired: Fired<'a>, cx: &'a mut Cx<'_>) -> BoxFuture<'a, SqlResult<Option<Vec<Datum>>>> {
        Box::pin(trigger::run(fired, cx))
    }
}

/// Returns an execution context without parameters or subqueries, in which expressions can call routines.
pub(crate) fn plain_cx<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    snapshot: &'a Snapshot,
) -> Cx<'a> {
    Cx::new(db, ctx, txn, snapshot, &Interpreter)
}

/// Runs the block of DO.
pub(crate) fn run_block<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    code: &'a Arc<Code>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(runner::run_block(db, ctx, txn, code))
}

/// A statement that only the session can run.
fn refused(what: &str) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("{what} is not supported in a function"))
}
