//! CREATE, ALTER and DROP TRIGGER.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, ColumnInfo, ObjectAddress, ObjectId, PrivilegeSet, Relation, TRIGGER_FIRES_ON_ORIGIN,
    TableInfo, TriggerEventSet, TriggerFiringTime, TriggerInfo,
};
use sextant_functions::SystemTrigger;
use sextant_parser::ast::{CreateTrigger, FiringState, ObjectName, TriggerEvent, TriggerTime};
use sextant_query::bind::undefined_table;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::cascade::DropBehavior;
use super::table::create::duplicate_column_error;

fn invalid(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

impl Ddl<'_> {
    /// Resolves and locks the relation of a trigger or rule. Requires the TRIGGER privilege if `is_new` is set, and ownership
    /// otherwise.
    pub(super) async fn lock_trigger_relation(
        &mut self,
        name: &ObjectName,
        is_new: bool,
        mode: TableLock,
    ) -> SqlResult<Relation> {
        loop {
            let found = self.find(name)?.ok_or_else(|| undefined_table(name))?;
            if let Relation::Table(table) = &found {
                super::refuse_system(table)?;
            }
            if !found.has_row_type() {
                let message = format!("\"{}\" is not a table or view", found.name().1);
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
            match is_new {
                true => {
                    self.require_privilege(ObjectAddress::Relation(found.oid(), 0), PrivilegeSet::TRIGGER)?
                }
                false => self.must_own(ObjectAddress::Relation(found.oid(), 1))?,
            }
            self.lock_oid(found.oid(), mode).await?;
            // Look the relation up again now that the lock is held.
            match self.find(name)? {
                Some(again) if again.oid() == found.oid() => return Ok(again),
                _ => {}
            }
        }
    }

    pub(super) async fn create_trigger(&mut self, create: &CreateTrigger) -> SqlResult<()> {
        let relation = self.lock_trigger_relation(&create.table, true, TableLock::ShareRowExclusive).await?;
        // The trigger that is replaced may be a row trigger.
        let is_replaced = |old: &Arc<TriggerInfo>| old.name == create.name && old.each_row;
        if create.each_row || self.view().triggers_on(relation.oid()).iter().any(is_replaced) {
            self.lock_with_partitions(relation.oid(), TableLock::ShareRowExclusive).await?;
        }
        // A row trigger also fires on the partitions.
        let mut others = if create.each_row { self.partitions_below(relation.oid()) } else { Vec::new() };
        if let Some(from) = &create.from {
            others.push(ObjectAddress::Relation(
                self.find(from)?.ok_or_else(|| undefined_table(from))?.oid(),
                0,
            ));
        }
        others.into_iter().try_for_each(|other| self.require_privilege(other, PrivilegeSet::TRIGGER))?;
        let time = match create.time {
            TriggerTime::Before => TriggerFiringTime::Before,
            TriggerTime::After => TriggerFiringTime::After,
            TriggerTime::InsteadOf => TriggerFiringTime::Instead,
        };
        let columns: Arc<[ColumnInfo]> = match &relation {
            Relation::Table(table) => table.columns.clone().into(),
            Relation::View(view) => view.columns.clone().into(),
            _ => Arc::new([]),
        };
        check_place(create, time, &relation)?;
        let (old_table, new_table) = transition_tables(create, time, &relation)?;
        let (mut events, mut set) = (TriggerEventSet::default(), Vec::new());
        for event in &create.events {
            events.0 |= match event {
                TriggerEvent::Insert => TriggerEventSet::INSERT.0,
                TriggerEvent::Delete => TriggerEventSet::DELETE.0,
                TriggerEvent::Truncate => TriggerEventSet::TRUNCATE.0,
                TriggerEvent::Update(names) => {
                    for name in names {
                        let n = columns.iter().position(|column| column.name == *name && !column.dropped);
                        let n = n.ok_or_else(|| {
                            let on = relation.name().1;
                            let message = format!("column \"{name}\" of relation \"{on}\" does not exist");
                            SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
                        })?;
                        if set.contains(&n) {
                            return Err(duplicate_column_error(name));
                        }
                        set.push(n);
                    }
                    TriggerEventSet::UPDATE.0
                }
            };
        }
        let mut binder = self.binder()?;
        let made = match SystemTrigger::oid_by_name(&create.function) {
            Some(_) if !binder.routines_by_name(&create.function).is_empty() => None,
            systems => systems,
        };
        let function = match made {
            Some(_) => None,
            None => Some(binder.resolve_trigger_function(&create.function)?),
        };
        let condition = match &create.condition {
            Some(condition) => {
                let bound = binder.bind_trigger_condition(relation.oid(), condition)?;
                let (mut used, width) = (Vec::new(), columns.len());
                bound.collect_columns(&mut used);
                check_condition(create, events, &used, width)?;
                let is_generated = |n: &usize| {
                    n.checked_sub(width)
                        .and_then(|n| columns.get(n))
                        .is_some_and(|column| column.generated && !column.dropped)
                };
                if create.time == TriggerTime::Before && used.iter().any(is_generated) {
                    return Err(invalid(
                        "BEFORE trigger's WHEN condition cannot reference NEW generated columns",
                    ));
                }
                Some(binder.stored_expr_text(condition)?)
            }
            None => None,
        };
        if let Some(function) = &function {
            self.check_execute_privilege(function, &create.function)?;
        }
        let routine = function.map(|function| function.oid).or(made).unwrap_or_default();
        let view = self.view();
        let old = view.triggers_on(relation.oid()).iter().find(|other| other.name == create.name);
        if old.is_some() && !create.or_replace {
            return Err(duplicate(&create.name, relation.name().1));
        }
        if view.inherited_triggers(relation.oid()).any(|other| other.name == create.name) {
            let (name, on) = (&create.name, relation.name().1);
            let message =
                format!("trigger \"{name}\" for relation \"{on}\" is an internal or a child trigger");
            let error = SqlError::new(sqlstate::DUPLICATE_OBJECT, message);
            return Err(if create.or_replace { error } else { duplicate(name, on) });
        }
        let mut replaced = Vec::new();
        for (partition, own) in
            triggers_below(&view, relation.oid(), &create.name).filter(|_| create.each_row)
        {
            if !create.or_replace {
                return Err(duplicate(&create.name, partition));
            }
            replaced.push(ObjectId::Trigger(own.relation, own.oid));
        }
        if !replaced.is_empty() {
            self.drop_objects(&replaced, DropBehavior::of(false)).await?;
        }
        let new = TriggerInfo {
            oid: 0,
            name: create.name.clone(),
            relation: relation.oid(),
            routine,
            time,
            each_row: create.each_row,
            events,
            columns: set,
            args: create.args.clone(),
            condition,
            old_table,
            new_table,
            constraint: create
                .constraint
                .then_some((create.timing.deferrable, create.timing.initially_deferred)),
            state: "O".to_owned(),
        };
        self.db.catalog.put_trigger(self.txn, new, old.map(|old| old.oid)).await?;
        if let Some(old) = old {
            for member in view.partition_tree(old.relation) {
                let enabled = TRIGGER_FIRES_ON_ORIGIN;
                self.db.catalog.set_trigger_state(self.txn, (old.oid, member.oid), enabled, enabled).await?;
            }
        }
        Ok(())
    }

    /// Returns the named trigger of a relation. Fails with 42704 if it does not exist.
    pub(super) async fn trigger_on(&mut self, name: &str, on: &ObjectName) -> SqlResult<Arc<TriggerInfo>> {
        let relation = self.lock_trigger_relation(on, false, TableLock::ShareRowExclusive).await?;
        let found = self.view().triggers_on(relation.oid()).iter().find(|one| one.name == name).cloned();
        found.ok_or_else(|| missing(name, relation.name().1))
    }

    pub(super) async fn rename_trigger(&mut self, name: &str, on: &ObjectName, to: &str) -> SqlResult<()> {
        let old = self.trigger_on(name, on).await?;
        if old.each_row {
            self.lock_with_partitions(old.relation, TableLock::ShareRowExclusive).await?;
        }
        let view = self.view();
        let mut others = view.triggers_on(old.relation).iter().chain(view.inherited_triggers(old.relation));
        if others.any(|other| other.name == to) {
            return Err(duplicate(to, on.name()));
        }
        if let Some((partition, _)) = triggers_below(&view, old.relation, to).find(|_| old.each_row) {
            return Err(duplicate(to, partition));
        }
        let new = TriggerInfo { name: to.to_owned(), ..TriggerInfo::clone(&old) };
        self.db.catalog.put_trigger(self.txn, new, Some(old.oid)).await
    }

    /// Fails with 42710 if attaching `table` to `parent` would cause a trigger name conflict: `table` or one
    /// of its partitions already has a trigger with the same name as an inherited one.
    pub(super) fn refuse_duplicate_triggers(
        &mut self,
        parent: &TableInfo,
        table: &TableInfo,
    ) -> SqlResult<()> {
        let view = self.view();
        let of_parent = view.triggers_on(parent.oid).iter().filter(|one| one.each_row);
        for TriggerInfo { name, .. } in of_parent.chain(view.inherited_triggers(parent.oid)).map(Arc::as_ref)
        {
            if view.triggers_on(table.oid).iter().any(|own| own.name == *name) {
                return Err(duplicate(name, &table.name));
            }
            if let Some((partition, _)) = triggers_below(&view, table.oid, name).next() {
                return Err(duplicate(name, partition));
            }
        }
        Ok(())
    }
}

/// Returns the triggers called `name` on all levels of a table's partitions, each with the name of its partition.
fn triggers_below<'v>(
    view: &'v CatalogSnapshot,
    table: u32,
    name: &'v str,
) -> impl Iterator<Item = (&'v str, &'v Arc<TriggerInfo>)> {
    view.partition_tree(table).into_iter().skip(1).filter_map(move |member| {
        let trigger = view.triggers_on(member.oid).iter().find(|one| one.name == name)?;
        Some((view.table(member.oid)?.name.as_str(), trigger))
    })
}

fn duplicate(name: &str, on: &str) -> SqlError {
    let message = format!("trigger \"{name}\" for relation \"{on}\" already exists");
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

/// Returns the code for a firing state, as in `tgenabled` and `ev_enabled`.
pub(super) fn firing_state_code(state: FiringState) -> &'static str {
    match state {
        FiringState::Enabled => "O",
        FiringState::Disabled => "D",
        FiringState::Replica => "R",
        FiringState::Always => "A",
    }
}

pub(super) fn missing(name: &str, on: &str) -> SqlError {
    let message = format!("trigger \"{name}\" for table \"{on}\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

impl Ddl<'_> {
    /// Fails with 0A000 if `table`, which is about to become a partition or child table, has a row-level trigger with transition
    /// tables.
    pub(super) fn refuse_transitions(
        &mut self,
        table: &TableInfo,
        (kind, places): (&str, &str),
    ) -> SqlResult<()> {
        let view = self.view();
        let wants = |info: &&Arc<TriggerInfo>| {
            info.each_row && (info.old_table.is_some() || info.new_table.is_some())
        };
        let Some(info) = view.triggers_on(table.oid).iter().find(wants) else { return Ok(()) };
        let message =
            format!("trigger \"{}\" prevents table \"{}\" from becoming {kind}", info.name, table.name);
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .detail(format!("ROW triggers with transition tables are not supported {places}.")))
    }
}

/// Validates the REFERENCING clause and returns the names of the OLD and NEW transition tables.
fn transition_tables(
    create: &CreateTrigger,
    time: TriggerFiringTime,
    relation: &Relation,
) -> SqlResult<(Option<String>, Option<String>)> {
    let named = |new: bool| {
        let found = create.transition_tables.iter().find(|(of_new, _)| *of_new == new);
        found.map(|(_, name)| name.clone())
    };
    let (old, new) = (named(false), named(true));
    if old.is_none() && new.is_none() {
        return Ok((None, None));
    }
    let has = |wanted: fn(&TriggerEvent) -> bool| create.events.iter().any(wanted);
    let changes = has(|event| matches!(event, TriggerEvent::Update(_)));
    let message = match () {
        () if time != TriggerFiringTime::After => {
            "transition table name can only be specified for an AFTER trigger"
        }
        () if has(|event| matches!(event, TriggerEvent::Truncate)) => {
            "TRUNCATE triggers with transition tables are not supported"
        }
        () if create.events.len() > 1 => {
            let message = "transition tables cannot be specified for triggers with more than one event";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        () if has(|event| matches!(event, TriggerEvent::Update(names) if !names.is_empty())) => {
            let message = "transition tables cannot be specified for triggers with column lists";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        () if old.is_some() && !changes && !has(|event| matches!(event, TriggerEvent::Delete)) => {
            "OLD TABLE can only be specified for a DELETE or UPDATE trigger"
        }
        () if new.is_some() && !changes && !has(|event| matches!(event, TriggerEvent::Insert)) => {
            "NEW TABLE can only be specified for an INSERT or UPDATE trigger"
        }
        () if old == new => "OLD TABLE name and NEW TABLE name cannot be the same",
        () => {
            let Relation::Table(table) = relation else { return Ok((old, new)) };
            if !create.each_row {
                return Ok((old, new));
            }
            let refuse = |message: String| SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message);
            let rows = "ROW triggers with transition tables are not supported";
            return match () {
                () if table.partitioning.is_some() => {
                    let detail = format!("{rows} on partitioned tables.");
                    Err(refuse(format!("\"{}\" is a partitioned table", table.name)).detail(detail))
                }
                () if table.partition_of.is_some() => Err(refuse(format!("{rows} on partitions"))),
                () if !table.inherits.is_empty() => Err(refuse(format!("{rows} on inheritance children"))),
                () => Ok((old, new)),
            };
        }
    };
    Err(invalid(message))
}

/// Checks that the trigger's timing, level and events are valid for the kind of relation.
fn check_place(create: &CreateTrigger, time: TriggerFiringTime, relation: &Relation) -> SqlResult<()> {
    let name = relation.name().1;
    let wrong = |kind: &str, detail: &str| {
        let message = format!("\"{name}\" is a {kind}");
        Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).detail(detail))
    };
    let truncates = create.events.contains(&TriggerEvent::Truncate);
    match relation {
        Relation::Table(table) if table.materialized.is_some() => {
            let message = format!("relation \"{name}\" cannot have triggers");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                .detail("This operation is not supported for materialized views."));
        }
        Relation::Table(table) if table.is_foreign => {
            let refused = [
                (time == TriggerFiringTime::Instead, "Foreign tables cannot have INSTEAD OF triggers."),
                (truncates, "Foreign tables cannot have TRUNCATE triggers."),
                (create.constraint, "Foreign tables cannot have constraint triggers."),
                (
                    !create.transition_tables.is_empty(),
                    "Triggers on foreign tables cannot have transition tables.",
                ),
            ];
            if let Some((_, detail)) = refused.into_iter().find(|(applies, _)| *applies) {
                return wrong("foreign table", detail);
            }
        }
        Relation::Table(_) if time == TriggerFiringTime::Instead => {
            return wrong("table", "Tables cannot have INSTEAD OF triggers.");
        }
        Relation::View(_) if time != TriggerFiringTime::Instead && create.each_row => {
            return wrong("view", "Views cannot have row-level BEFORE or AFTER triggers.");
        }
        Relation::View(_) if !create.transition_tables.is_empty() => {
            return wrong("view", "Triggers on views cannot have transition tables.");
        }
        Relation::View(_) if truncates => return wrong("view", "Views cannot have TRUNCATE triggers."),
        _ => {}
    }
    if truncates && create.each_row {
        let message = "TRUNCATE FOR EACH ROW triggers are not supported";
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    }
    if time == TriggerFiringTime::Instead {
        let message = match () {
            () if !create.each_row => "INSTEAD OF triggers must be FOR EACH ROW",
            () if create.condition.is_some() => "INSTEAD OF triggers cannot have WHEN conditions",
            () if create
                .events
                .iter()
                .any(|e| matches!(e, TriggerEvent::Update(names) if !names.is_empty())) =>
            {
                "INSTEAD OF triggers cannot have column lists"
            }
            () => return Ok(()),
        };
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    }
    Ok(())
}

/// Checks that a WHEN condition references OLD and NEW only where those rows exist.
fn check_condition(
    create: &CreateTrigger,
    events: TriggerEventSet,
    used: &[usize],
    width: usize,
) -> SqlResult<()> {
    if !create.each_row && !used.is_empty() {
        return Err(invalid("statement trigger's WHEN condition cannot reference column values"));
    }
    if events.contains(TriggerEventSet::INSERT) && used.iter().any(|n| *n < width) {
        return Err(invalid("INSERT trigger's WHEN condition cannot reference OLD values"));
    }
    if events.contains(TriggerEventSet::DELETE) && used.iter().any(|n| *n >= width) {
        return Err(invalid("DELETE trigger's WHEN condition cannot reference NEW values"));
    }
    Ok(())
}
