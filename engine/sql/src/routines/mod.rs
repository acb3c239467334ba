//! Runs SQL and PL/pgSQL functions, procedures, triggers and DO blocks, by driving the machine of
//! `sextant_plpgsql`.
//!
//! A call starts inside the calling expression, without a transaction. It pauses when it needs one, and then
//! runs its statements as a session does: each sees the effects of earlier ones, but those of a non-volatile
//! routine use the snapshot of the calling statement.
//!
//! Invariant: the calling statement is suspended before a routine uses the transaction
//! ([`sextant_tables::txn::Transaction::suspend`]), so that it resumes where it was.
//!
//! | module | job |
//! | --- | --- |
//! | `cache` | a session's compiled routines, and calls without a transaction |
//! | `call`, `trigger`, `keys` | calls from statements, from triggers, and for index and partition keys |
//! | `check` | the checks of new code |
//! | `runner` | the exits of the machine, and savepoints |
//! | `plans`, `evaluate` | the plans of instructions; the steps that need the transaction |
//! | `queries`, `dynamic`, `procedure`, `utility` | SQL statements, EXECUTE, CALL, and statements without a plan |
//! | `inserts` | plain INSERTs, and when their rows are written |
//! | `cursor`, `session_objects` | cursors; the session's prepared statements and cursors |
//! | `results`, `sql`, `open_set` | returned rows; SQL-language functions, and those that run on demand |
//! | `notices` | notices and the call stack |
//! | `altered_rows`, `settings` | row types and settings that change during the call |
//! | `transaction_control` | COMMIT, ROLLBACK and SET TRANSACTION |
//! | `internal`, `tablefunc`, `foreign_data`, `packages` | the functions of extensions that are implemented in Rust |

mod altered_rows;
mod cache;
mod call;
mod check;
mod cursor;
mod dynamic;
mod evaluate;
mod foreign_data;
mod inserts;
mod internal;
mod keys;
mod notices;
mod open_set;
mod packages;
mod plans;
mod procedure;
mod queries;
mod results;
mod runner;
mod session_objects;
mod settings;
mod sql;
mod statistics;
mod tablefunc;
mod transaction_control;
mod trigger;
mod utility;
mod xml_mapping;

use std::sync::Arc;

use call::WantedRows;
pub(crate) use check::{DoBlock, check_body};
pub(crate) use internal::implementation;
pub(crate) use keys::SqlLayer;
pub(crate) use queries::shape_of;
use sextant_executor::routines::{ChangedForeignRows, PartialSet, Routines, TriggerCall};
use sextant_executor::{ExecCx, ReturnedRows};
use sextant_expr::Callee;
use sextant_expr::foreign::{ForeignRelation, ForeignScan};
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
    fn reads_spilled_transition_tables(&self) -> bool {
        true
    }

    fn call<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: &'a [Datum],
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Datum>> {
        Box::pin(async move { Ok(call::call(callee, args.to_vec(), None, cx).await?.value) })
    }

    fn resume<'a>(
        &self,
        paused: Box<dyn std::any::Any + Send + Sync>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Datum>> {
        Box::pin(call::resume(paused, cx))
    }

    fn rows<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: Vec<Datum>,
        declared: Option<&'a Arc<RowShape>>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<ReturnedRows>> {
        Box::pin(call::rows(callee, args, WantedRows { declared, columns: None }, cx))
    }

    fn rows_for_columns<'a>(
        &self,
        (callee, columns): (&'a Arc<Callee>, &'a Arc<[usize]>),
        args: Vec<Datum>,
        declared: Option<&'a Arc<RowShape>>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<ReturnedRows>> {
        Box::pin(call::rows(callee, args, WantedRows { declared, columns: Some(columns) }, cx))
    }

    fn first_rows<'a>(
        &self,
        callee: &'a Arc<Callee>,
        args: Vec<Datum>,
        declared: Option<&'a Arc<RowShape>>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<PartialSet>> {
        Box::pin(open_set::first_rows(callee, args, declared, cx))
    }

    fn foreign_rows<'a>(
        &self,
        scan: &'a ForeignScan,
        args: Vec<Datum>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<PartialSet>> {
        Box::pin(crate::foreign::scan(scan, args, cx))
    }

    fn change_foreign_rows<'a>(
        &self,
        relation: &'a ForeignRelation,
        statements: (&'a str, &'a [usize]),
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Vec<ChangedForeignRows>>> {
        Box::pin(crate::foreign::change_rows(relation, statements, cx))
    }

    fn open_cursors(&self, txn: &Transaction) -> Option<Vec<CursorInfo>> {
        Some(crate::cursors::routine_cursors(txn))
    }

    fn cursor(&self, txn: &Transaction, name: &str) -> Option<CursorInfo> {
        crate::cursors::find_for_current_of(txn, name)
    }

    fn fire<'a>(
        &self,
        fired: TriggerCall<'a>,
        cx: &'a mut ExecCx<'_>,
    ) -> BoxFuture<'a, SqlResult<Option<Vec<Datum>>>> {
        trigger::fire(fired, cx)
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
    code: &'a DoBlock,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(call::run_block(db, ctx, txn, code))
}

/// Returns the error for a statement that is not supported inside a function.
fn refused(what: &str) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("{what} is not supported in a function"))
}
