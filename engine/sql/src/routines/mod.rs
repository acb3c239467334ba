//! The interpreter for SQL and PL/pgSQL functions, procedures, triggers and DO blocks.
//!
//! An expression that calls a routine requests the call, and is evaluated again once the result is available
//! ([`sextant_query::expr::Callee`]). A routine runs its statements as a session does, in the surrounding transaction: each is
//! planned once per session and sees the effects of earlier ones. A non-volatile routine uses the snapshot of the calling
//! statement.
//!
//! Invariants: the calling statement is suspended before a routine runs ([`sextant_tables::txn::Transaction::suspend`]), so that
//! it resumes where it was. A routine yields regularly, like all long-running work.
//!
//! | module | job |
//! | --- | --- |
//! | `runner` | calls, their results, and error context |
//! | `sql` | SQL-language functions |
//! | `trigger` | calls of trigger and event trigger functions |
//! | `internal`, `tablefunc` | the functions of extensions that are implemented in Rust |
//! | `check` | static checks of PL/pgSQL code |
//! | `plans` | the per-session plan cache |
//! | `frame` | variables and scopes |
//! | `altered_rows` | variables whose row type is altered during the call |
//! | `evaluate`, `parts` | expressions, and assignment to variables and their elements |
//! | `domains` | domain constraints of parameters, row variables and results |
//! | `block`, `statement`, `loops` | PL/pgSQL blocks and control flow |
//! | `queries`, `cursor` | SQL statements and cursors in PL/pgSQL |
//! | `session_objects` | the session's prepared statements and cursors |
//! | `procedure` | the OUT parameters of CALL |
//! | `raise`, `conditions` | raising and catching errors |
//! | `settings` | settings changed while a routine runs |
//! | `transaction_control` | COMMIT, ROLLBACK and SET TRANSACTION |

mod altered_rows;
mod block;
mod check;
mod conditions;
mod cursor;
mod domains;
mod evaluate;
mod frame;
mod internal;
mod loops;
mod parts;
mod plans;
mod procedure;
mod queries;
mod raise;
mod runner;
mod session_objects;
mod settings;
mod sql;
mod statement;
mod tablefunc;
mod transaction_control;
mod trigger;

use std::sync::Arc;

pub(crate) use check::{check_body, checked_block};
use sextant_executor::routines::{Routines, TriggerCall};
use sextant_executor::{ExecCx, ReturnedRows};
use sextant_expr::Callee;
use sextant_session::routine_body::ParsedBody;
pub(crate) use sextant_session::session::changed_settings::apply_routine_search_path;
use sextant_session::{CursorInfo, OpenDatabase, SessionContext};
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;
pub(crate) use sql::check_result;
pub(crate) use trigger::fire_event;

/// The executor's interface to the interpreter for SQL and PL/pgSQL routines.
struct Interpreter;

impl Routines for Interpreter {
    fn call<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: &'a [Datum],
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Datum>> {
        Box::pin(async move { Ok(runner::run(callee, args.to_vec(), None, cx).await?.value) })
    }

    fn resume<'a>(
        &self,
        _paused: Box<dyn std::any::Any + Send + Sync>,
        _cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Datum>> {
        Box::pin(async { Err(SqlError::internal("a routine that had not paused was resumed")) })
    }

    fn rows<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: Vec<Datum>,
        declared: Option<&'a Arc<RowShape>>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<ReturnedRows>> {
        Box::pin(async move {
            let outcome = runner::run(callee, args, Some(declared), cx).await?;
            outcome.rows.ok_or_else(|| SqlError::internal("a set-returning function produced no result set"))
        })
    }

    fn cursor(&self, txn: &Transaction, name: &str) -> Option<CursorInfo> {
        crate::cursors::find_for_current_of(txn, name)
    }

    fn fire<'a>(
        &self,
        fired: TriggerCall<'a>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Option<Vec<Datum>>>> {
        Box::pin(trigger::run(fired, cx))
    }
}

/// Returns an execution context without parameters or subqueries, in which expressions can call routines.
pub(crate) fn plain_cx<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    snapshot: &'a Snapshot,
) -> ExecCx<'a> {
    ExecCx::new(db, ctx, txn, snapshot, &Interpreter)
}

/// Runs a DO block.
pub(crate) fn run_block<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    code: &'a Arc<ParsedBody>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(runner::run_block(db, ctx, txn, code))
}

/// Returns the error for a statement that is not supported inside a function.
fn refused(what: &str) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("{what} is not supported in a function"))
}
