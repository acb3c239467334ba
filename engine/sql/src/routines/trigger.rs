//! Calls of trigger functions.

use std::sync::Arc;

use sextant_catalog::{CatalogEvent, RoutineInfo, TriggerFiringTime, signature};
use sextant_executor::ExecCx;
use sextant_executor::modify::bulk_insert;
use sextant_executor::routines::TriggerCall;
use sextant_session::routine_body::{BodyKind, parsed_body};
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::frame::{Slot, SlotType};
use super::runner::{ResultSpec, Runner, apply_role_and_settings};

/// Calls the function of a trigger and returns its row, or `None` for NULL.
pub(super) async fn run(fired: TriggerCall<'_>, cx: &mut ExecCx<'_>) -> SqlResult<Option<Vec<Datum>>> {
    if super::internal::implementation(fired.routine) == Some("moddatetime") {
        return super::internal::moddatetime(&fired, cx.ctx).map(Some);
    }
    // Finish any pending bulk load, because the trigger may read rows that the statement has inserted.
    bulk_insert::flush_pending_keys(cx.txn).await?;
    let code = parsed_body(fired.routine)?;
    let BodyKind::Block(function) = &code.kind else {
        return Err(SqlError::internal("the trigger function is not written in PL/pgSQL"));
    };
    let mut ctx = cx.ctx.for_trigger()?;
    let before = apply_role_and_settings(&mut ctx, fired.routine, cx)?;
    let suspended = cx.txn.suspend();
    let wanted = ResultSpec::untyped(SqlType::TRIGGER, true);
    let result = {
        let mut runner = Runner::new(cx.db, ctx, cx.txn, code.clone(), wanted);
        runner.name = signature(&cx.ctx.name_resolver(), fired.routine);
        runner.frame.conflict = function.conflict;
        runner.frame.open(Some(&fired.routine.name));
        runner.declare_found();
        runner.declare_fired(&fired);
        runner.frame.tables = fired.transition_tables.clone();
        match Box::pin(runner.run_function(function)).await {
            Ok(()) => {
                let value = std::mem::take(&mut runner.value);
                runner.given_row(value, &fired).await
            }
            Err(error) => Err(error),
        }
    };
    cx.txn.resume(suspended);
    before.restore(cx.ctx);
    result.map_err(SqlError::without_position)
}

/// Calls the function of an event trigger.
pub(crate) fn fire_event<'a>(
    routine: &'a Arc<RoutineInfo>,
    event: Arc<CatalogEvent>,
    cx: &'a mut ExecCx<'_>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(run_event(routine, event, cx))
}

async fn run_event(
    routine: &Arc<RoutineInfo>,
    event: Arc<CatalogEvent>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let code = parsed_body(routine)?;
    let BodyKind::Block(function) = &code.kind else {
        return Err(SqlError::internal("the trigger function is not written in PL/pgSQL"));
    };
    let mut ctx = cx.ctx.for_event_trigger(event.clone())?;
    let before = apply_role_and_settings(&mut ctx, routine, cx)?;
    let suspended = cx.txn.suspend();
    let wanted = ResultSpec::untyped(SqlType::VOID, true);
    let result = {
        let mut runner = Runner::new(cx.db, ctx, cx.txn, code.clone(), wanted);
        runner.name = signature(&cx.ctx.name_resolver(), routine);
        runner.frame.conflict = function.conflict;
        runner.frame.open(Some(&routine.name));
        runner.declare_found();
        for (name, text) in [("tg_event", &event.name), ("tg_tag", &event.tag)] {
            let value = Datum::text(text.as_str());
            runner.frame.declare(Slot::new(name, SlotType::Value(SqlType::TEXT, None), value));
        }
        Box::pin(runner.run_function(function)).await
    };
    cx.txn.resume(suspended);
    before.restore(cx.ctx);
    result.map_err(SqlError::without_position)
}

impl Runner<'_> {
    /// Declares NEW, OLD and the TG_ variables.
    fn declare_fired(&mut self, fired: &TriggerCall<'_>) {
        let row = |row: Option<&[Datum]>| {
            row.map_or(Datum::Null, |row| Datum::record(fired.row_shape.clone(), row.to_vec()))
        };
        let holds = |row: Option<&[Datum]>| match row {
            Some(_) => SlotType::Row(fired.row_shape.clone()),
            None => SlotType::Record,
        };
        self.frame.declare(Slot::new("new", holds(fired.new_row), row(fired.new_row)));
        self.frame.declare(Slot::new("old", holds(fired.old_row), row(fired.old_row)));
        // An absent NEW or OLD is NULL rather than an unassigned record.
        for slot in self.frame.slots.iter_mut().filter(|slot| matches!(slot.holds, SlotType::Record)) {
            slot.shape = Some(fired.row_shape.clone());
        }
        let trigger = fired.trigger;
        let when = match trigger.time {
            TriggerFiringTime::Before => "BEFORE",
            TriggerFiringTime::After => "AFTER",
            TriggerFiringTime::Instead => "INSTEAD OF",
        };
        let (schema, table, oid) = fired.relation_identity;
        let texts = [
            ("tg_name", trigger.name.as_str()),
            ("tg_when", when),
            ("tg_level", if trigger.each_row { "ROW" } else { "STATEMENT" }),
            ("tg_op", fired.event.name()),
            ("tg_relname", table.as_str()),
            ("tg_table_name", table.as_str()),
            ("tg_table_schema", schema.as_str()),
        ];
        for (name, text) in texts {
            self.frame.declare(Slot::new(name, SlotType::Value(SqlType::TEXT, None), Datum::text(text)));
        }
        self.frame.declare(Slot::new("tg_relid", SlotType::Value(SqlType::OID, None), Datum::Oid(*oid)));
        let count = Datum::Int4(trigger.args.len() as i32);
        self.frame.declare(Slot::new("tg_nargs", SlotType::Value(SqlType::INT4, None), count));
        let mut args = Array::from_items(
            SqlType::TEXT,
            trigger.args.iter().map(|arg| Datum::text(arg.as_str())).collect(),
        );
        args.dims.iter_mut().for_each(|dim| dim.lower = 0);
        let holds = SlotType::Value(SqlType::TEXT_ARRAY, None);
        let args = if trigger.args.is_empty() { Datum::Null } else { Datum::array(args) };
        self.frame.declare(Slot::new("tg_argv", holds, args));
    }

    /// Converts the returned value to a row of the trigger's relation.
    async fn given_row(&mut self, value: Datum, fired: &TriggerCall<'_>) -> SqlResult<Option<Vec<Datum>>> {
        // The return value of statement-level and AFTER triggers is ignored.
        if !fired.trigger.each_row || fired.trigger.time == TriggerFiringTime::After {
            return Ok(None);
        }
        match value {
            Datum::Null => Ok(None),
            Datum::Record(record) if Arc::ptr_eq(&record.shape, fired.row_shape) => {
                Ok(Some(record.values.clone()))
            }
            Datum::Record(record) => {
                let row = self.as_row(&record.shape, &record.values, fired.row_shape)?;
                if record.shape.ty.oid != fired.row_shape.ty.oid {
                    let rules = self.field_rules(fired.row_shape.ty)?;
                    self.check_fields(&rules, &row).await?;
                }
                Ok(Some(row))
            }
            _ => {
                let message = "cannot return non-composite value from function returning composite type";
                Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
            }
        }
    }
}
