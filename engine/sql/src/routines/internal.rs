//! Functions in the language `internal`, which only the scripts of extensions create. The body of each names its implementation.

use sextant_catalog::{Language, RoutineBody, RoutineInfo, TriggerEventSet, TriggerFiringTime};
use sextant_executor::routines::TriggerCall;
use sextant_session::SessionContext;
use sextant_values::xml::table::TableStyle;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::evaluate::coerce_value;
use super::runner::Runner;
use crate::cron;

/// Returns the name of a routine's implementation, if its language is `internal`.
pub(crate) fn implementation(routine: &RoutineInfo) -> Option<&str> {
    match (&routine.body, routine.language) {
        (RoutineBody::Text(name), Language::Internal) => Some(name),
        _ => None,
    }
}

impl Runner<'_> {
    pub(super) async fn run_internal(&mut self, name: &str, args: &[Datum]) -> SqlResult<()> {
        match (name, args) {
            ("crosstab", [Datum::Text(source), ..]) => self.crosstab(source).await,
            ("crosstab_by_category", [Datum::Text(source), Datum::Text(categories)]) => {
                self.crosstab_by_category(source, categories).await
            }
            (super::xml_mapping::IMPLEMENTATION, [source, nulls, forest, Datum::Text(namespace)]) => {
                let style =
                    TableStyle { shows_nulls: nulls.is_true(), is_forest: forest.is_true(), namespace };
                Box::pin(self.map_to_xml(source, style)).await
            }
            ("connectby", _) => self.connectby(args).await,
            ("normal_rand", [Datum::Int4(count), Datum::Float8(mean), Datum::Float8(deviation)]) => {
                self.normal_rand(*count, *mean, *deviation).await
            }
            _ if let Some(name) = name.strip_prefix("postgres_fdw_") => {
                self.run_postgres_fdw(name, args).await
            }
            ("sextant_add_extension", [Datum::Text(name), Datum::Text(files)]) => {
                Box::pin(self.add_extension(name, files)).await
            }
            ("sextant_set_postgres_version", [Datum::Int4(number)]) => {
                Box::pin(self.set_postgres_version(*number)).await
            }
            _ if name.ends_with("_stats") => Box::pin(self.change_statistics(name, args)).await,
            ("sextant_remove_extension", [Datum::Text(name)]) => Box::pin(self.remove_extension(name)).await,
            ("pg_extension_config_dump", [Datum::Oid(relation), Datum::Text(condition)]) => {
                Box::pin(self.mark_for_dumps(*relation, condition)).await
            }
            ("pg_extension_update_paths", [Datum::Text(name)]) => self.update_paths(name).await,
            ("moddatetime", _) => Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                "trigger functions can only be called as triggers",
            )),
            _ => {
                let value = cron::call(name, args, self.db, &self.ctx, self.txn).await?;
                self.call.machine.frame.slots[self.code.result] = value;
                Ok(())
            }
        }
    }

    async fn set_postgres_version(&mut self, number: i32) -> SqlResult<()> {
        let version = number.to_string().parse()?;
        if !self.db.catalog.view(Some(self.txn)).is_superuser(self.ctx.role()) {
            let message = "must be superuser to change the volume's PostgreSQL version";
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        self.ctx.refuse_if_read_only("sextant_set_postgres_version()")?;
        self.db.catalog.set_postgres_version(self.txn, version).await
    }
}

/// The trigger function `moddatetime`: returns the new row with the transaction's start time in the column that the trigger names.
pub(super) fn moddatetime(fired: &TriggerCall<'_>, ctx: &SessionContext) -> SqlResult<Vec<Datum>> {
    const TRIGGERED_ACTION_EXCEPTION: &str = "09000";
    let misused = |message: &str| Err(SqlError::new(sqlstate::INTERNAL, format!("moddatetime: {message}")));
    let (trigger, (_, table, _)) = (fired.trigger, fired.relation_identity);
    if !trigger.each_row {
        return misused("must be fired for row");
    }
    if trigger.time != TriggerFiringTime::Before {
        return misused("must be fired before event");
    }
    let Some(new) = fired.new_row else { return misused("cannot process DELETE events") };
    if fired.event != TriggerEventSet::UPDATE {
        return misused("cannot process INSERT events");
    }
    let [column] = &trigger.args[..] else {
        let message = format!("moddatetime ({table}): A single argument was expected");
        return Err(SqlError::new(sqlstate::INTERNAL, message));
    };
    let Some((n, field)) = fired.row_shape.fields.iter().enumerate().find(|(_, field)| field.name == *column)
    else {
        let message = format!("\"{table}\" has no attribute \"{column}\"");
        return Err(SqlError::new(TRIGGERED_ACTION_EXCEPTION, message));
    };
    if !matches!(field.ty.oid, oids::TIMESTAMP | oids::TIMESTAMPTZ) {
        let message = format!("attribute \"{column}\" of \"{table}\" must be type TIMESTAMP or TIMESTAMPTZ");
        return Err(SqlError::new(TRIGGERED_ACTION_EXCEPTION, message));
    }
    let mut row = new.to_vec();
    row[n] = coerce_value(Datum::TimestampTz(ctx.transaction_start), SqlType::TIMESTAMPTZ, field.ty, ctx)?;
    Ok(row)
}
