//! Catalog changes that create, alter and drop routines and triggers.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::rows::{BOOTSTRAP_OWNER, CatalogRow};
use crate::model::Change;
use crate::objects::routine_row::{self, catalog_row, volatility_letter};
use crate::stored_expr::to_stored;
use crate::{Catalog, ObjectAddress, RoutineBody, RoutineInfo, TriggerInfo, system_tables};

impl Catalog {
    /// Creates a routine and returns its new OID.
    pub async fn create_routine(&self, txn: &mut Transaction, new: RoutineInfo) -> SqlResult<u32> {
        let new = RoutineInfo { oid: self.allocate_oid(), ..new };
        let (oid, namespace) = (new.oid, new.namespace);
        let added = self.add(txn, vec![catalog_row(&new)]).await;
        added.map_err(|error| routine_taken(error, &new.name))?;
        self.change(txn, Change::PutRoutine(Arc::new(new)));
        txn.begin_statement();
        self.init_owner_and_acl(txn, ObjectAddress::Routine(oid), namespace).await?;
        Ok(oid)
    }

    /// Replaces the definition of a routine with `new`.
    pub async fn alter_routine(&self, txn: &mut Transaction, new: RoutineInfo) -> SqlResult<()> {
        let written = self.replace_row(txn, catalog_row(&new)).await;
        written.map_err(|error| routine_taken(error, &new.name))?;
        let (oid, name) = (new.oid, new.name.clone());
        self.change(txn, Change::PutRoutine(Arc::new(new)));
        txn.begin_statement();
        let view = self.view(Some(txn));
        for table in view.tables_bound_with(oid).into_iter().filter_map(|table| view.table(table)) {
            table.with_current_routines(&view).map_err(|cause| {
                let message = format!("cannot change function {name}, because an index or the partition key of table \"{}\" uses it", table.name);
                SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                    .detail(format!("With the new definition: {}.", cause.message))
                    .hint("Keep the function IMMUTABLE and free of tables, or drop the index first.")
            })?;
        }
        Ok(())
    }

    /// Removes a routine that nothing depends on.
    pub async fn drop_routine(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        self.drop_comments_and_privileges(txn, ObjectAddress::Routine(oid)).await?;
        let row = self.view(Some(txn)).routine(oid).map(|routine| catalog_row(routine));
        if let Some(row) = row {
            self.delete_row(txn, row).await?;
        }
        self.change(txn, Change::RemoveRoutine(oid));
        txn.begin_statement();
        Ok(())
    }

    /// Creates a trigger, or replaces the trigger with OID `old`.
    pub async fn put_trigger(
        &self,
        txn: &mut Transaction,
        new: TriggerInfo,
        old: Option<u32>,
    ) -> SqlResult<()> {
        let new = TriggerInfo { oid: old.unwrap_or_else(|| self.allocate_oid()), ..new };
        let row = pg_trigger_row(&new);
        let written = match old {
            Some(oid) => self.replace(txn, 0, &[Datum::Oid(oid)], row).await,
            None => self.add(txn, vec![row]).await,
        };
        written.map_err(|error| trigger_taken(error, &new.name))?;
        self.change(txn, Change::PutTrigger(Arc::new(new)));
        txn.begin_statement();
        Ok(())
    }

    pub async fn drop_trigger(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        self.drop_comments_and_privileges(txn, ObjectAddress::Trigger(oid)).await?;
        self.delete(txn, &system_tables::PG_TRIGGER, 0, &[Datum::Oid(oid)]).await?;
        self.change(txn, Change::RemoveTrigger(oid));
        txn.begin_statement();
        Ok(())
    }

    /// Drops the triggers and rules of a relation that is being dropped.
    pub(super) async fn drop_triggers(&self, txn: &mut Transaction, relation: u32) -> SqlResult<()> {
        let view = self.view(Some(txn));
        for trigger in view.triggers_on(relation) {
            self.drop_trigger(txn, trigger.oid).await?;
        }
        for rule in view.rules_on(relation) {
            self.drop_routine(txn, rule.oid).await?;
        }
        Ok(())
    }
}

fn routine_taken(error: SqlError, name: &str) -> SqlError {
    let mut tables = routine_row::TABLES.into_iter().chain([&system_tables::PG_PROC]);
    if tables.any(|table| error.constraint.as_deref() == Some(table.indexes[1].name)) {
        let message = format!("function \"{name}\" already exists with same argument types");
        return SqlError::new(sqlstate::DUPLICATE_FUNCTION, message);
    }
    error
}

fn trigger_taken(error: SqlError, name: &str) -> SqlError {
    if error.constraint.as_deref() == Some(system_tables::PG_TRIGGER.indexes[1].name) {
        return SqlError::new(sqlstate::DUPLICATE_OBJECT, format!("trigger \"{name}\" already exists"));
    }
    error
}

fn numbers(oids: impl Iterator<Item = u32>) -> Datum {
    Datum::text(oids.map(|oid| oid.to_string()).collect::<Vec<_>>().join(" "))
}

/// Encodes a list of strings as a JSON array in a text datum.
fn texts<'t>(all: impl Iterator<Item = &'t str>) -> Datum {
    Datum::text(serde_json::Value::from(all.collect::<Vec<&str>>()).to_string())
}

/// Returns the pg_proc row of a routine.
pub fn pg_proc_row(routine: &RoutineInfo) -> CatalogRow {
    let inputs = routine.input_oids();
    let defaults: Vec<String> =
        routine.inputs().filter_map(|parameter| parameter.default.as_deref()).map(to_stored).collect();
    let (source, statements) = match &routine.body {
        RoutineBody::Text(text) => (text.clone(), Datum::Null),
        RoutineBody::Aggregate(of) => (of.to_json(), Datum::Null),
        // Operators, casts and rules store their definitions in their own system tables.
        RoutineBody::Operator(_) | RoutineBody::Cast(_) | RoutineBody::Rule(_) => {
            (String::new(), Datum::Null)
        }
        RoutineBody::Statements(all, is_return) => {
            let all: Vec<String> = all.iter().map(|text| to_stored(text)).collect();
            (String::new(), Datum::text(serde_json::json!([all, is_return]).to_string()))
        }
    };
    let row = system_tables::PG_PROC.build_row(&[
        ("oid", Datum::Oid(routine.oid)),
        ("proname", Datum::text(routine.name.as_str())),
        ("pronamespace", Datum::Oid(routine.namespace)),
        ("proowner", Datum::Oid(BOOTSTRAP_OWNER)),
        ("prolang", Datum::Oid(routine.language.oid())),
        ("procost", Datum::Float4(routine.cost)),
        ("prorows", Datum::Float4(routine.rows)),
        ("prokind", Datum::text(routine.prokind())),
        ("prosecdef", Datum::Bool(routine.definer)),
        ("proleakproof", Datum::Bool(routine.leakproof)),
        ("proisstrict", Datum::Bool(routine.strict)),
        ("proretset", Datum::Bool(routine.gives_rows)),
        ("provolatile", Datum::text(volatility_letter(routine.volatility))),
        ("proparallel", Datum::text(routine.parallel.as_str())),
        ("pronargs", Datum::Int2(inputs.len() as i16)),
        ("pronargdefaults", Datum::Int2(defaults.len() as i16)),
        ("prorettype", Datum::Oid(routine.result.oid)),
        ("proargtypes", numbers(inputs.into_iter())),
        ("proallargtypes", numbers(routine.parameters.iter().map(|parameter| parameter.of.oid))),
        ("proargmodes", Datum::text(routine.parameters.iter().map(|p| p.way.letter()).collect::<String>())),
        ("proargnames", texts(routine.parameters.iter().map(|p| p.name.as_deref().unwrap_or_default()))),
        ("proargdefaults", texts(defaults.iter().map(String::as_str))),
        ("prosrc", Datum::text(source.as_str())),
        ("prosqlbody", statements),
        ("proconfig", texts(routine.settings.iter().map(String::as_str))),
    ]);
    (&system_tables::PG_PROC, row)
}

/// Returns the pg_trigger row of a trigger.
pub fn pg_trigger_row(trigger: &TriggerInfo) -> CatalogRow {
    let text = |text: &Option<String>| text.as_deref().map_or(Datum::Null, Datum::text);
    let (deferrable, deferred) = trigger.constraint.unwrap_or_default();
    let columns: Vec<String> = trigger.columns.iter().map(|n| (n + 1).to_string()).collect();
    let row = system_tables::PG_TRIGGER.build_row(&[
        ("oid", Datum::Oid(trigger.oid)),
        ("tgrelid", Datum::Oid(trigger.relation)),
        ("tgname", Datum::text(trigger.name.as_str())),
        ("tgfoid", Datum::Oid(trigger.routine)),
        ("tgtype", Datum::Int2(trigger.tgtype())),
        ("tgenabled", Datum::text(trigger.state.as_str())),
        ("tgconstraint", Datum::Oid(if trigger.constraint.is_some() { trigger.oid } else { 0 })),
        ("tgdeferrable", Datum::Bool(deferrable)),
        ("tginitdeferred", Datum::Bool(deferred)),
        ("tgnargs", Datum::Int2(trigger.args.len() as i16)),
        ("tgattr", Datum::text(columns.join(" "))),
        ("tgargs", texts(trigger.args.iter().map(String::as_str))),
        ("tgqual", trigger.condition.as_deref().map_or(Datum::Null, |text| Datum::text(to_stored(text)))),
        ("tgoldtable", text(&trigger.old_table)),
        ("tgnewtable", text(&trigger.new_table)),
    ]);
    (&system_tables::PG_TRIGGER, row)
}
