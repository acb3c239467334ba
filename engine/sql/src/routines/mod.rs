//! Functions, procedures, triggers and DO being run.
//!
//! An expression that calls a routine asks for it, and is evaluated again when that has run ([`crate::expr::Callee`]). A routine runs
//! statements as a session does, in the transaction around it: each is planned once a session and sees what came before it. One that
//! is not volatile sees what the statement sees that calls it.
//!
//! What must hold: whoever runs a routine leaves the statement that calls it first ([`sextant_tables::txn::Transaction::suspend`]), so
//! that statement goes on where it was; and gives way as all long work does.
//!
//! | module | job |
//! | --- | --- |
//! | `program` | bodies, read once for each definition |
//! | `check` | what is wrong with a block whoever runs it |
//! | `choice` | blocks that are one expression |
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
mod choice;
mod conditions;
mod cursor;
mod ending;
mod evaluate;
mod frame;
mod loops;
mod parts;
mod plans;
mod procedure;
mod program;
mod queries;
mod raise;
mod runner;
mod settings;
mod sql;
mod statement;
mod trigger;

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, sqlstate};
use sextant_volume::BoxFuture;

use crate::exec::{Cx, ReturnedRows};
use crate::expr::Callee;
use crate::{Database, SessionContext};

pub(crate) use plans::Plans;
pub(crate) use program::{Program, check_body};
pub(crate) use settings::{ChangedSettings, UndoneSettings, own_path, take_path};
pub(crate) use sql::check_result;
pub(crate) use trigger::{Fired, fire, fire_event};

/// Calls within calls. Each takes stack for all that is between one and the next.
pub(crate) const CALL_DEPTH_MAX: u32 = 200;

/// What a function gives for its arguments.
pub(crate) fn call<'a>(
    callee: &'a Arc<Callee>,
    args: &'a [Datum],
    cx: &'a mut Cx<'_>,
) -> BoxFuture<'a, SqlResult<Datum>> {
    Box::pin(async move { Ok(runner::run(callee, args.to_vec(), None, cx).await?.value) })
}

/// The rows that a function gives, of the columns that the statement declares if it does.
pub(crate) fn rows<'a>(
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

/// Runs the block of DO.
pub(crate) fn run_block<'a>(
    db: &'a Arc<Database>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    program: &'a Program,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(runner::run_block(db, ctx, txn, program))
}

/// A statement that only the session can run.
fn refused(what: &str) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("{what} is not supported in a function"))
}
