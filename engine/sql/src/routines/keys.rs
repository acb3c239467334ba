//! Runs the functions in index expressions, index predicates and partition keys.
//!
//! Readers and vacuum compute a row's key again and must get the same one. A function therefore runs in a
//! context and a database of its own, which have default settings and no rows, and it cannot wait.

use std::any::Any;
use std::sync::Arc;

use sextant_catalog::query_layer::{
    BoundRowExpr, BoundUses, ExpressionScope, QueryLayer, RowExpr, SystemView,
};
use sextant_catalog::{CatalogSnapshot, ColumnInfo, Extension, RoutineInfo, RuleInfo};
use sextant_expr::immutable::row_expr_tree;
use sextant_expr::{CallOutcome, Callee, CompiledRoutine, EvalCx, Expr, any_evaluated, any_in_key};
use sextant_parser::ast::Query;
use sextant_query::BuiltinQueryLayer;
use sextant_query::bind::Binder;
use sextant_resources::sync::Mutex;
use sextant_session::{OpenDatabase, ParsedStatement, SessionContext};
use sextant_tables::txn::Isolation;
use sextant_tables::yielding::run_without_waiting;
use sextant_values::{Datum, PostgresVersion, SqlError, SqlResult, SqlType};

use super::cache::SessionRoutines;
use super::runner::Runner;
use super::{call, plain_cx};

/// A call site in a key. Any number of threads may use it at once.
struct KeyFunction {
    view: Arc<CatalogSnapshot>,
    /// The function and those that it is known to call.
    routines: Arc<[u32]>,
    #[expect(clippy::vec_box, reason = "a call takes its worker without copying it")]
    idle: Mutex<Vec<Box<Worker>>>,
}

/// What one thread needs to call the function. The context holds the compiled code.
struct Worker {
    db: Arc<OpenDatabase>,
    ctx: SessionContext,
    callee: Callee,
}

impl CompiledRoutine for KeyFunction {
    fn call(&self, callee: &Callee, args: &[Datum], _: &EvalCx<'_>) -> CallOutcome {
        let idle = self.idle.lock().pop();
        CallOutcome::Done(idle.map_or_else(|| Worker::new(callee, self), Ok).and_then(|mut worker| {
            let value = worker.call(args);
            self.idle.lock().push(worker);
            value
        }))
    }
}

impl Worker {
    fn new(callee: &Callee, KeyFunction { view, routines, .. }: &KeyFunction) -> SqlResult<Box<Worker>> {
        let db = OpenDatabase::for_keys(view)?;
        let mut ctx = SessionContext::for_keys(db.catalog.view(None), routines.clone());
        ctx.enter_routine_in_key(&callee.routine, view);
        let callee = Callee { compiled: Default::default(), body_in_index: None, ..callee.clone() };
        Ok(Box::new(Worker { db, ctx, callee }))
    }

    fn call(&mut self, args: &[Datum]) -> SqlResult<Datum> {
        self.ctx.record_transaction_start_time();
        let Worker { db, ctx, callee } = &*self;
        let paused =
            match callee.compiled.get().map(|code| code.call(callee, args, &EvalCx::new(db, ctx, &[]))) {
                Some(CallOutcome::Done(result)) => return result,
                Some(CallOutcome::Paused(paused)) => Some(paused),
                Some(CallOutcome::NotStarted) | None => None,
            };
        let mut txn = db.txns.begin(Isolation::ReadCommitted);
        let snapshot = txn.snapshot();
        let mut cx = plain_cx(db, ctx, &mut txn, &snapshot);
        let work = async {
            match paused {
                Some(paused) => call::resume(paused, &mut cx).await,
                None => Ok(call::call(callee, args.to_vec(), None, &mut cx).await?.value),
            }
        };
        let value = run_without_waiting(work, || {
            sextant_resources::check_memory(0)?;
            Ok(sextant_resources::count_call()?)
        });
        drop(ctx.take_notices());
        SessionRoutines::of(ctx).progress.key_refusal.lock().take().map_or(Ok(()), Err)?;
        value?.ok_or_else(|| SqlError::unsupported("a function that waits, in an index or partition key,"))
    }
}

impl Runner<'_> {
    /// Checks a dynamic statement with parameters of these types, if the routine computes a key.
    pub(super) fn check_command_in_key(&self, statement: &ParsedStatement, types: &[u32]) -> SqlResult<()> {
        let Some(routine) = self.instance.routine.as_ref().filter(|_| self.ctx.computes_key()) else {
            return Ok(());
        };
        Binder::new(self.db, &self.ctx, self.catalog(), types)?
            .check_dynamic_command_in_key(statement.tree.as_deref(), routine)
            .inspect_err(|error| *self.instance.progress.key_refusal.lock() = Some(error.clone()))
    }
}

fn called_routines(expr: &Expr) -> Vec<Arc<RoutineInfo>> {
    let mut all = Vec::new();
    any_in_key(expr, &mut |part| {
        if let Expr::Routine(call) = part {
            all.push(call.callee.routine.clone());
        }
        false
    });
    all
}

/// Lets the interpreter run the calls in a bound key that are not inlined.
fn attach_interpreter(key: &dyn RowExpr, view: &CatalogSnapshot) {
    any_evaluated(row_expr_tree(key), &mut |part| {
        if let Expr::Routine(call) = part
            && call.callee.body_in_index.is_some()
        {
            let called = called_routines(part);
            let view = Arc::new(view.for_keys(&called));
            let routines = called.iter().map(|routine| routine.oid).collect();
            call.callee.compiled.set(Arc::new(KeyFunction { view, routines, idle: Mutex::default() }));
        }
        false
    });
}

/// The binder and the interpreter, as the catalog uses them.
#[derive(Debug)]
pub(crate) struct SqlLayer;

impl QueryLayer for SqlLayer {
    fn bind_row_expr(
        &self,
        text: &str,
        table: &str,
        columns: &[ColumnInfo],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<BoundRowExpr> {
        BuiltinQueryLayer
            .bind_row_expr(text, table, columns, view)
            .inspect(|bound| attach_interpreter(&*bound.expr, view))
    }

    fn bind_operator(
        &self,
        symbol: &str,
        ty: SqlType,
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<Box<dyn RowExpr>> {
        BuiltinQueryLayer.bind_operator(symbol, ty, view).inspect(|bound| attach_interpreter(&**bound, view))
    }

    fn expression_uses(&self, text: &str, scope: ExpressionScope<'_>, view: &CatalogSnapshot) -> BoundUses {
        BuiltinQueryLayer.expression_uses(text, scope, view)
    }

    fn rule_uses(&self, rule: &RuleInfo, view: &CatalogSnapshot) -> BoundUses {
        BuiltinQueryLayer.rule_uses(rule, view)
    }

    fn view_columns(&self, query: &Query, view: &Arc<CatalogSnapshot>) -> SqlResult<Vec<ColumnInfo>> {
        BuiltinQueryLayer.view_columns(query, view)
    }

    fn system_views(&self) -> Vec<&'static SystemView> {
        BuiltinQueryLayer.system_views()
    }

    fn relation_name(&self, oid: u32) -> Option<&'static str> {
        BuiltinQueryLayer.relation_name(oid)
    }

    fn relation_columns(&self, oid: u32) -> Option<&'static [(&'static str, SqlType)]> {
        BuiltinQueryLayer.relation_columns(oid)
    }

    fn relation_columns_in(
        &self,
        version: PostgresVersion,
        oid: u32,
    ) -> Option<&'static [(&'static str, SqlType)]> {
        BuiltinQueryLayer.relation_columns_in(version, oid)
    }

    fn relation_oid_in(&self, version: PostgresVersion, schema: Option<&str>, name: &str) -> Option<u32> {
        BuiltinQueryLayer.relation_oid_in(version, schema, name)
    }

    fn relation_oid(&self, schema: Option<&str>, name: &str) -> Option<u32> {
        BuiltinQueryLayer.relation_oid(schema, name)
    }

    fn function_name(&self, oid: u32) -> Option<String> {
        BuiltinQueryLayer.function_name(oid)
    }

    fn function_signature(&self, oid: u32) -> Option<String> {
        BuiltinQueryLayer.function_signature(oid)
    }

    fn functions_named(&self, name: &str) -> Vec<u32> {
        BuiltinQueryLayer.functions_named(name)
    }

    fn is_later_function(&self, oid: u32) -> bool {
        BuiltinQueryLayer.is_later_function(oid)
    }

    fn functions_of(&self, extension: &Extension) -> Vec<u32> {
        BuiltinQueryLayer.functions_of(extension)
    }

    fn definition_binder(&self) -> &'static dyn Any {
        BuiltinQueryLayer.definition_binder()
    }
}
