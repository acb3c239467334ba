//! Calls of trigger functions.

use std::sync::Arc;

use sextant_catalog::{CatalogEvent, RoutineInfo, TriggerFiringTime};
use sextant_executor::ExecCx;
use sextant_executor::routines::TriggerCall;
use sextant_expr::EvalCx;
use sextant_plpgsql::CallTypes;
use sextant_query::bind::passes_transition_rows;
use sextant_values::{Array, Datum, SqlResult, SqlType};
use sextant_volume_interface::BoxFuture;

use super::cache::SessionRoutines;
use super::call::{self, Request, Start};
use super::plans::StatementPlans;

/// Calls the function of a trigger and returns its row, or `None` for NULL.
pub(super) async fn run(fired: TriggerCall<'_>, cx: &mut ExecCx<'_>) -> SqlResult<Option<Vec<Datum>>> {
    if super::internal::implementation(fired.routine) == Some("moddatetime") {
        return super::internal::moddatetime(&fired, cx.ctx).map(Some);
    }
    let uses_result = fired.trigger.each_row && fired.trigger.time != TriggerFiringTime::After;
    let types = CallTypes {
        columns: uses_result.then(|| fired.row_shape.clone()),
        trigger_row: Some(fired.row_shape.clone()),
        ..CallTypes::returning(SqlType::TRIGGER)
    };
    let instance = SessionRoutines::of(cx.ctx).instance(fired.routine, fired.trigger.oid, types, cx.ctx)?;
    let system_columns = match instance.reads_system_columns {
        true => Box::pin(system_columns(&fired, cx)).await?,
        false => Vec::new(),
    };
    let (ctx, inputs) = (cx.ctx.for_trigger()?, variables(&fired).into_iter().chain(system_columns));
    let started = match instance.ready(&ctx) {
        Some(mut call) => {
            call.machine.start(inputs);
            instance.run_alone(call, &EvalCx::new(cx.db, &ctx, &[])).map_err(Start::Paused)
        }
        None => Err(Start::Inputs(inputs.collect())),
    };
    let value = match started {
        Ok(result) => result?,
        Err(start) => {
            let holds_rows = fired.trigger.each_row && !passes_transition_rows(&fired.transition_tables);
            let cache = fired.statement_cache.filter(|_| holds_rows);
            let statement_plans = cache.map(|cache| cache.get_or_init(StatementPlans::default));
            let request = Request {
                transition_tables: fired.transition_tables,
                statement_plans,
                ..Request::new(start, ctx)
            };
            Box::pin(call::run(&instance, request, cx)).await?.value
        }
    };
    Ok(match value {
        Datum::Record(row) if uses_result => Some(Arc::unwrap_or_clone(row).values),
        _ => None,
    })
}

/// Returns NEW, OLD and the TG_ variables, in the order in which the compiler declares them.
fn variables(fired: &TriggerCall<'_>) -> [Datum; 12] {
    let row = |row: Option<&[Datum]>| {
        row.map_or(Datum::Null, |row| Datum::record(fired.row_shape.clone(), row.to_vec()))
    };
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
        row(fired.new_row),
        row(fired.old_row),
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
        all.extend([
            Datum::Int8(id.0 as i64),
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
