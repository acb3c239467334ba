//! Binds the built-in trigger functions. `tsvector_update_trigger` in particular is common in dumps.

use sextant_catalog::{TableInfo, TriggerFiringTime, TriggerInfo, quote_if_needed, stored_expr};
use sextant_functions::SystemTrigger;
use sextant_values::cast::Context;
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use super::{Binder, Scope, TriggerAction};

impl Binder<'_> {
    /// Validates the arguments of a built-in trigger and binds its action for `table`.
    pub(super) fn system_trigger(
        &mut self,
        of: SystemTrigger,
        info: &TriggerInfo,
        table: &TableInfo,
    ) -> SqlResult<TriggerAction> {
        if of == SystemTrigger::SuppressRedundantUpdates {
            return Ok(TriggerAction::SkipRedundant);
        }
        let refused = |code, message: String| Err(SqlError::new(code, message));
        if !info.each_row || info.time != TriggerFiringTime::Before {
            let message = "tsvector_update_trigger: must be fired BEFORE event, for each row";
            return refused(sqlstate::FEATURE_NOT_SUPPORTED, message.to_owned());
        }
        let [vector, configuration, texts @ ..] = &info.args[..] else {
            let message =
                "tsvector_update_trigger: arguments must be tsvector_field, ts_config, text_field1, ...)";
            return refused(sqlstate::FEATURE_NOT_SUPPORTED, message.to_owned());
        };
        let Some(n) = table.column_position(vector) else {
            return refused(
                sqlstate::UNDEFINED_COLUMN,
                format!("tsvector column \"{vector}\" does not exist"),
            );
        };
        if table.columns[n].ty.oid != oids::TSVECTOR {
            let message = format!("column \"{vector}\" is not of tsvector type");
            return refused(sqlstate::DATATYPE_MISMATCH, message);
        }
        for text in texts {
            match table.column_position(text).map(|n| table.columns[n].ty) {
                None => {
                    return refused(sqlstate::UNDEFINED_COLUMN, format!("column \"{text}\" does not exist"));
                }
                Some(ty) if !ty.is_string() => {
                    let message = format!("column \"{text}\" is not of a character type");
                    return refused(sqlstate::DATATYPE_MISMATCH, message);
                }
                Some(_) => {}
            }
        }
        let configuration = match of {
            SystemTrigger::TsvectorUpdateColumn => quote_if_needed(configuration),
            _ => format!("'{}'::regconfig", configuration.replace('\'', "''")),
        };
        let texts: Vec<String> = texts.iter().map(|text| quote_if_needed(text)).collect();
        let made = format!("to_tsvector({configuration}, concat_ws(' ', {}))", texts.join(", "));
        let tree = stored_expr::parse_stored_expression(&made)?;
        let scope = Scope::for_table(table, &table.name);
        let value = self.bind_stored(|binder| {
            let typed = binder.expr(&tree, &scope)?;
            binder.coerce(typed, SqlType::TSVECTOR, Context::Assignment)
        })?;
        Ok(TriggerAction::Set(n, value.expr))
    }
}
