//! Enters and leaves a routine within a transaction: its role and settings, its snapshot and its result.

use std::any::Any;
use std::sync::Arc;

use sextant_catalog::{ObjectAddress, ReplicationFunction, RoutineInfo};
use sextant_executor::modify::bulk_insert;
use sextant_executor::{ExecCx, ReturnedRows};
use sextant_expr::Callee;
use sextant_plpgsql::CallTypes;
use sextant_query::bind::{body_text, call_types};
use sextant_session::routine_body::BodyKind;
use sextant_session::session::changed_settings::{SavedSettings, apply_routine_settings, run_set_clauses};
use sextant_session::{OpenDatabase, SessionContext, TransitionTable};
use sextant_tables::txn::Transaction;
use sextant_values::functions::Volatility;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType};

use super::altered_rows::{adapt_result, refuse_unknown_slots};
use super::cache::{Activation, Instance, SessionRoutines};
use super::check::{DoBlock, compilation_error, in_statement, recompilation_error};
use super::open_set::OpenQuery;
use super::plans::StatementPlans;
use super::runner::Runner;
use crate::{check, cursors, replication_functions};

/// The result of a routine call.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) value: Datum,
    pub(super) rows: Option<ReturnedRows>,
}

/// The state from which a call runs.
pub(super) enum Start {
    Inputs(Vec<Datum>),
    Paused(Box<Activation>),
}

pub(super) struct Request<'a> {
    pub(super) start: Start,
    /// The routine's context, before its own role and settings apply.
    pub(super) ctx: SessionContext,
    pub(super) wants_rows: bool,
    pub(super) used_columns: Option<&'a Arc<[usize]>>,
    pub(super) is_after_row_trigger: bool,
    /// Where an SQL function keeps its last query between batches, if it runs on demand.
    pub(super) open_query: Option<&'a mut Option<Box<OpenQuery>>>,
    pub(super) transition_tables: Vec<TransitionTable>,
    pub(super) statement_plans: Option<&'a StatementPlans>,
}

impl Request<'_> {
    pub(super) fn new(start: Start, ctx: SessionContext) -> Self {
        Request {
            start,
            ctx,
            wants_rows: false,
            used_columns: None,
            is_after_row_trigger: false,
            open_query: None,
            transition_tables: Vec::new(),
            statement_plans: None,
        }
    }
}

/// What a statement says about the rows that it wants from a routine.
#[derive(Clone, Copy, Default)]
pub(super) struct WantedRows<'a> {
    /// The column definition list, if any.
    pub(super) declared: Option<&'a Arc<RowShape>>,
    /// The only columns that are read, if they are known.
    pub(super) columns: Option<&'a Arc<[usize]>>,
}

/// Calls a routine for its rows.
pub(super) async fn rows(
    callee: &Callee,
    args: Vec<Datum>,
    wanted: WantedRows<'_>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<ReturnedRows> {
    let outcome = call(callee, args, Some(wanted), cx).await?;
    outcome.rows.ok_or_else(|| SqlError::internal("a set-returning function produced no result set"))
}

/// Calls a routine. If `rows` is `Some`, the result is returned as rows.
pub(super) async fn call(
    callee: &Callee,
    args: Vec<Datum>,
    rows: Option<WantedRows<'_>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Outcome> {
    let routine = &callee.routine;
    if check::implements(routine) {
        bulk_insert::flush_pending_keys(cx.txn).await?;
        let rows = Box::pin(check::run(routine, &args, cx)).await?;
        return Ok(Outcome { value: Datum::Null, rows: Some(rows) });
    }
    if let Some(function) = ReplicationFunction::of(routine) {
        bulk_insert::flush_pending_keys(cx.txn).await?;
        let result = Box::pin(replication_functions::run(function, &args, cx)).await?;
        let outcome = Box::pin(result.into_outcome(callee.result_shape.as_ref(), rows.is_some(), cx));
        return outcome.await.map(|(value, rows)| Outcome { value, rows });
    }
    let WantedRows { declared, columns: used_columns } = rows.unwrap_or_default();
    let (instance, start) = start_at_call_site(callee, args, declared, cx)?;
    let request = Request::new(start, cx.ctx.for_nested_call()?);
    let wants_rows = rows.is_some() || routine.gives_rows;
    run(&instance, Request { wants_rows, used_columns, ..request }, cx).await
}

/// Finds the instance for a call, which the call site keeps for later ones.
pub(super) fn start_at_call_site(
    callee: &Callee,
    args: Vec<Datum>,
    declared: Option<&Arc<RowShape>>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<(Arc<Instance>, Start)> {
    if let Some(known) = callee.compiled.get().cloned()
        && let Ok(instance) = (known as Arc<dyn Any + Send + Sync>).downcast::<Instance>()
        && callee.result_shape.as_ref().or(declared).is_none_or(|wanted| {
            instance.types.columns.as_ref().is_some_and(|own| Arc::ptr_eq(own, wanted) || own == wanted)
        })
        && let Some(mut call) = instance.ready(cx.ctx)
    {
        call.machine.start(args);
        return Ok((instance, Start::Paused(call)));
    }
    let view = cx.ctx.catalog_snapshot().cloned().unwrap_or_else(|| cx.db.catalog.view(Some(cx.txn)));
    let instance = SessionRoutines::of(cx.ctx).instance(
        &callee.routine,
        0,
        call_types(callee, declared, &view),
        cx.ctx,
    )?;
    if callee.compiled.get().is_none() && super::internal::implementation(&callee.routine).is_none() {
        callee.compiled.set(instance.clone());
    }
    Ok((instance, Start::Inputs(args)))
}

/// Continues a call that began without a transaction.
pub(super) async fn resume(paused: Box<dyn Any + Send + Sync>, cx: &mut ExecCx<'_>) -> SqlResult<Datum> {
    let lost = || SqlError::internal("a paused routine has lost its code");
    let call = paused.downcast::<Activation>().map_err(|_| lost())?;
    let instance = call.instance.upgrade().ok_or_else(lost)?;
    Ok(run(&instance, Request::new(Start::Paused(call), cx.ctx.for_nested_call()?), cx).await?.value)
}

pub(super) async fn run(
    instance: &Arc<Instance>,
    request: Request<'_>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Outcome> {
    let Request { start, mut ctx, wants_rows, open_query, transition_tables, statement_plans, .. } = request;
    let routine = instance.routine.as_deref().ok_or_else(|| SqlError::internal("a DO block was called"))?;
    // The routine may read rows that a bulk load of the calling statement has inserted.
    if bulk_insert::has_unchecked_rows(cx.txn) {
        bulk_insert::flush_pending_keys(cx.txn).await?;
    }
    let is_block = matches!(instance.body.kind, BodyKind::Block(_));
    if !routine.is_procedure || routine.definer || !routine.settings.is_empty() || !is_block {
        ctx.set_may_end_transaction(false);
    }
    let saved = enter_context(instance, routine, &mut ctx, cx)?;
    let mut call = match start {
        Start::Paused(call) => call,
        Start::Inputs(inputs) => match instance.activate(body_text(routine), (cx.db, &ctx, cx.txn)) {
            Ok(mut call) => {
                call.machine.start(inputs);
                call
            }
            Err(error) => {
                saved.restore(cx.ctx);
                return Err(match instance.first_catalog(None) {
                    Some(_) => recompilation_error(error, routine),
                    None => compilation_error(error, routine),
                });
            }
        },
    };
    let (suspended, code) = (cx.txn.suspend(), call.program.code.clone());
    let first_cursor = (!transition_tables.is_empty()).then(|| cursors::opened_count(cx.txn));
    let mut runner = Runner::new((cx.db, ctx, cx.txn), instance, &code, &mut call);
    let only_reads = routine.volatility != Volatility::Volatile
        || super::implementation(routine) == Some(super::xml_mapping::IMPLEMENTATION);
    if only_reads && !code.is_writing_trigger {
        runner.caller_snapshot = Some(cx.snapshot.clone());
    }
    runner.open_query = open_query;
    runner.used_columns = request.used_columns;
    runner.is_after_row_trigger = request.is_after_row_trigger;
    runner.statement_plans = statement_plans.map(|plans| plans.of(&runner.call.program));
    runner.set_transition_tables(transition_tables);
    let outcome = runner.run(wants_rows).await;
    let ctx = runner.into_context();
    if let Some(first) = first_cursor {
        cursors::close_over_transition_tables(cx.txn, first);
    }
    instance.keep_if_current(call, cx.db, &ctx, cx.txn);
    cx.txn.resume(suspended);
    saved.restore(cx.ctx);
    let mut outcome = outcome.map_err(SqlError::without_position)?;
    if let (Some(bound), Some(now)) = (cx.ctx.catalog_snapshot(), ctx.catalog_snapshot()) {
        if bound.version != now.version && !request.is_after_row_trigger {
            refuse_unknown_slots(&instance.types, bound, now)?;
        }
        if !bound.has_same_dropped_fields(now) {
            adapt_result(&mut outcome.value, &instance.types, [bound, now, &cx.db.catalog.view(None)])?;
        }
    }
    Ok(outcome)
}

/// Runs a DO block.
pub(super) async fn run_block(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    block: &DoBlock,
) -> SqlResult<()> {
    let ctx = ctx.for_nested_call()?;
    let instance =
        SessionRoutines::of(&ctx).new_instance(None, block.body.clone(), CallTypes::returning(SqlType::VOID));
    let call = instance.activate(&block.text, (db, &ctx, txn));
    let mut call = call.map_err(|error| in_statement(error, &block.text, block.offset))?;
    let code = call.program.code.clone();
    let mut runner = Runner::new((db, ctx, txn), &instance, &code, &mut call);
    runner.run(false).await.map(drop).map_err(SqlError::without_position)
}

/// Applies a routine's SECURITY DEFINER role and SET clauses. Returns the settings to restore afterwards.
fn enter_context(
    instance: &Instance,
    routine: &RoutineInfo,
    ctx: &mut SessionContext,
    cx: &mut ExecCx<'_>,
) -> SqlResult<SavedSettings> {
    let sets_nothing = routine.settings.is_empty() || ctx.computes_key();
    if sets_nothing && !routine.definer && !ctx.computes_key() {
        return Ok(SavedSettings::default());
    }
    let (caller, version) = (ctx.session_info_arc().clone(), cx.db.catalog.version(Some(cx.txn)));
    if let Some((known, at, identity)) = &*instance.identity.lock()
        && Arc::ptr_eq(known, &caller)
        && *at == version
    {
        let saved = match (sets_nothing, instance.changes_session) {
            (true, _) => SavedSettings::default(),
            (false, false) => SavedSettings::of_search_path(ctx),
            (false, true) => {
                let saved = run_set_clauses(ctx, routine, &cx.db.catalog.view(Some(cx.txn)))?;
                ctx.applied_setting_changes = ctx.changed_settings().change_count();
                saved
            }
        };
        ctx.assume_identity(identity);
        return Ok(saved);
    }
    let view = cx.db.catalog.view(Some(cx.txn));
    if ctx.computes_key() {
        ctx.enter_routine_in_key(routine, &view);
    } else if routine.definer {
        ctx.become_owner_of(&view, ObjectAddress::Routine(routine.oid))?;
    }
    let saved =
        if sets_nothing { SavedSettings::default() } else { apply_routine_settings(ctx, routine, &view)? };
    *instance.identity.lock() = Some((caller, view.version, ctx.routine_identity(routine)));
    Ok(saved)
}
