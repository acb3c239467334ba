//! Binds the built-in trigger functions. `tsvector_update_trigger` in particular is common in dumps.

use sextant_catalog::{TableInfo, TriggerFiringTime, TriggerInfo};
use sextant_functions::SystemTrigger;
use sextant_parser::ast::ExprKind;
use sextant_parser::build;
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
        let column = |name: &String| build::expr(ExprKind::Column(vec![name.clone()]));
        let configuration = match of {
            SystemTrigger::TsvectorUpdateColumn => column(configuration),
            _ => build::cast(build::string(configuration), build::type_name(&["pg_catalog", "regconfig"])),
        };
        let words = std::iter::once(build::string(" ")).chain(texts.iter().map(column)).collect();
        let tree =
            build::builtin_call("to_tsvector", vec![configuration, build::builtin_call("concat_ws", words)]);
        let scope = Scope::for_table(table, &table.name);
        let value = self.bind_stored(|binder| {
            let typed = binder.expr(&tree, &scope)?;
            binder.coerce(typed, SqlType::TSVECTOR, Context::Assignment)
        })?;
        Ok(TriggerAction::Set(n, value.expr))
    }
}
