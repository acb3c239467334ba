//! Calls of trigger functions.

use std::future::ready;
use std::sync::Arc;

use sextant_catalog::{CatalogEvent, RoutineInfo, TriggerFiringTime};
use sextant_executor::ExecCx;
use sextant_executor::routines::TriggerCall;
use sextant_expr::EvalCx;
use sextant_plpgsql::CallTypes;
use sextant_query::bind::passes_transition_rows;
use sextant_session::SessionContext;
use sextant_values::{Array, Datum, SqlResult, SqlType};
use sextant_volume_interface::BoxFuture;

use super::cache::{Instance, SessionRoutines};
use super::call::{self, Request, Start};
use super::plans::StatementPlans;

/// The row that a trigger function returns, or `None` for NULL.
type TriggerResult = SqlResult<Option<Vec<Datum>>>;

/// Calls the function of a trigger. A function that only computes has finished when this returns.
pub(super) fn fire<'a>(fired: TriggerCall<'a>, cx: &'a mut ExecCx<'_>) -> BoxFuture<'a, TriggerResult> {
    if super::internal::implementation(fired.routine) == Some("moddatetime") {
        return Box::pin(ready(super::internal::moddatetime(&fired, cx.ctx).map(Some)));
    }
    let (instance, ctx) = match enter(&fired, cx.ctx) {
        Ok(entered) => entered,
        Err(error) => return Box::pin(ready(Err(error))),
    };
    let mut paused = None;
    if !instance.reads_system_columns
        && let Some(mut call) = instance.ready(&ctx)
    {
        match instance.reads_trigger_variables {
            true => call.machine.start(variables(&fired)),
            false => call.machine.start(rows(&fired)),
        }
        match instance.run_alone(call, &EvalCx::new(cx.db, &ctx, &[])) {
            Ok(result) => return Box::pin(ready(result.map(|value| result_row(&instance, value)))),
            Err(call) => paused = Some(call),
        }
    }
    Box::pin(async move {
        let start = match paused {
            Some(call) => Start::Paused(call),
            None => {
                let mut inputs = Vec::from(variables(&fired));
                if instance.reads_system_columns {
                    inputs.extend(Box::pin(system_columns(&fired, cx)).await?);
                }
                Start::Inputs(inputs)
            }
        };
        let holds_rows = fired.trigger.each_row && !passes_transition_rows(&fired.transition_tables);
        let cache = fired.statement_cache.filter(|_| holds_rows);
        let statement_plans = cache.map(|cache| cache.get_or_init(StatementPlans::default));
        let request = Request {
            transition_tables: fired.transition_tables,
            statement_plans,
            is_after_row_trigger: fired.trigger.each_row && fired.trigger.time == TriggerFiringTime::After,
            ..Request::new(start, ctx)
        };
        Ok(result_row(&instance, call::run(&instance, request, cx).await?.value))
    })
}

/// Returns the instance of a trigger's function, and the context in which it runs.
fn enter(fired: &TriggerCall<'_>, ctx: &SessionContext) -> SqlResult<(Arc<Instance>, SessionContext)> {
    let uses_result = fired.trigger.each_row && fired.trigger.time != TriggerFiringTime::After;
    let types = CallTypes {
        columns: uses_result.then(|| fired.row_shape.clone()),
        trigger_row: Some(fired.row_shape.clone()),
        ..CallTypes::returning(SqlType::TRIGGER)
    };
    Ok((SessionRoutines::of(ctx).instance(fired.routine, fired.trigger.oid, types, ctx)?, ctx.for_trigger()?))
}

fn result_row(instance: &Instance, value: Datum) -> Option<Vec<Datum>> {
    match value {
        Datum::Record(row) if instance.types.columns.is_some() => Some(Arc::unwrap_or_clone(row).values),
        _ => None,
    }
}

/// Whether a body can name a TG_ variable, which needs that prefix or an identifier with Unicode escapes.
pub(super) fn may_name_variables(body: &str) -> bool {
    body.as_bytes().windows(3).any(|part| part.eq_ignore_ascii_case(b"tg_") || part.starts_with(b"&\""))
}

/// Returns NEW and OLD.
fn rows(fired: &TriggerCall<'_>) -> [Datum; 2] {
    let row = |row: Option<&[Datum]>| {
        row.map_or(Datum::Null, |row| Datum::record(fired.row_shape.clone(), row.to_vec()))
    };
    [row(fired.new_row), row(fired.old_row)]
}

/// Returns NEW, OLD and the TG_ variables, in the order in which the compiler declares them.
fn variables(fired: &TriggerCall<'_>) -> [Datum; 12] {
    let [new, old] = rows(fired);
    let (trigger, (schema, table, oid)) = (fired.trigger, fired.relation_identity);
    let arguments = (!trigger.args.is_empty()).then(|| {
        let mut all = Array::from_items(
            SqlType::TEXT,
            trigger.args.iter().map(|arg| Datum::text(arg.as_str())).collect(),
        );
        all.dims.iter_mut().for_each(|dimension| dimension.lower = 0);
        Datum::array(all)
    });
    let table = Datum::text(table.as_str());
    [
        new,
        old,
        Datum::text(trigger.name.as_str()),
        Datum::text(match trigger.time {
            TriggerFiringTime::Before => "BEFORE",
            TriggerFiringTime::After => "AFTER",
            TriggerFiringTime::Instead => "INSTEAD OF",
        }),
        Datum::text(if trigger.each_row { "ROW" } else { "STATEMENT" }),
        Datum::text(fired.event.name()),
        table.clone(),
        table,
        Datum::text(schema.as_str()),
        Datum::Oid(*oid),
        Datum::Int4(trigger.args.len() as i32),
        arguments.unwrap_or_default(),
    ]
}

/// Returns the [`sextant_plpgsql::SYSTEM_COLUMNS`] of NEW and of OLD. A row that is not stored has only
/// `tableoid`.
async fn system_columns(fired: &TriggerCall<'_>, cx: &mut ExecCx<'_>) -> SqlResult<Vec<Datum>> {
    let oid = fired.relation_identity.2;
    let stored = cx.db.catalog.view(Some(cx.txn)).table(oid).cloned().zip(fired.row_id);
    let mut all = Vec::new();
    for (row, is_new) in [(fired.new_row, true), (fired.old_row, false)] {
        all.push(row.map_or(Datum::Null, |_| Datum::Oid(oid)));
        let is_stored = row.is_some() && (!is_new || fired.trigger.time == TriggerFiringTime::After);
        let Some((table, id)) = stored.as_ref().filter(|_| is_stored) else {
            all.extend([Datum::Null, Datum::Null, Datum::Null]);
            continue;
        };
        let writer = match is_new {
            true => Some(cx.txn.id_for_write().await?),
            false => table.store.version_writer(cx.txn, cx.snapshot, *id).await?.map(|(writer, _)| writer),
        };
        let ctid = match is_new || fired.trigger.time != TriggerFiringTime::After {
            true => table.store.working_ctid(cx.txn, cx.snapshot, *id).await?,
            false => table.store.replaced_ctid(cx.snapshot, *id).await?,
        };
        all.extend([
            Datum::Int8(ctid),
            writer.map_or(Datum::Null, |writer| Datum::Oid(writer.0 as u32)),
            Datum::Oid(0),
        ]);
    }
    Ok(all)
}

/// Calls the function of an event trigger.
pub(crate) fn fire_event<'a>(
    routine: &'a Arc<RoutineInfo>,
    event: Arc<CatalogEvent>,
    cx: &'a mut ExecCx<'_>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let instance =
            SessionRoutines::of(cx.ctx).instance(routine, 0, CallTypes::returning(SqlType::VOID), cx.ctx)?;
        let inputs = vec![Datum::text(event.name.as_str()), Datum::text(event.tag.as_str())];
        let request = Request::new(Start::Inputs(inputs), cx.ctx.for_event_trigger(event)?);
        call::run(&instance, request, cx).await.map(drop)
    })
}
