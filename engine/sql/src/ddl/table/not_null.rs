//! NOT NULL constraints with names, NOT VALID and NO INHERIT. [`NotNullConstraint`] says how the catalog derives and records them.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, NotNullConstraint, TableInfo};
use sextant_parser::ast::{AlterTableAction as Action, CreateTable, NotNull, ObjectName, TableElement};
use sextant_tables::txn::TableLock;
use sextant_values::{PostgresVersion, SqlError, SqlResult, sqlstate};

use super::partition::name_of;
use crate::ddl::Ddl;

fn constraints_of(view: &CatalogSnapshot, owner: u32) -> Vec<NotNullConstraint> {
    match view.table(owner) {
        Some(table) => view.not_null_constraints(table),
        None => Vec::from_iter(view.type_info(owner).and_then(|info| view.domain_not_null(info))),
    }
}

fn duplicate(name: &str, table: &TableInfo) -> SqlError {
    let message = format!("constraint \"{name}\" for relation \"{}\" already exists", table.name);
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

fn refuse_no_inherit_if_partitioned(table: &TableInfo, no_inherit: bool) -> SqlResult<()> {
    if no_inherit && table.partitioning.is_some() {
        let message =
            format!("not-null constraints on partitioned table \"{}\" cannot be NO INHERIT", table.name);
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    }
    Ok(())
}

/// Returns the NOT NULL constraints that CREATE TABLE writes out.
pub(super) fn declared_not_nulls(create: &CreateTable) -> Vec<NotNull<'_>> {
    let mut all = Vec::new();
    for element in &create.elements {
        match element {
            TableElement::Column(column) => {
                all.extend(column.constraints.iter().filter_map(|one| one.as_not_null(&column.name)));
            }
            TableElement::Constraint(constraint) => all.extend(constraint.as_not_null()),
            TableElement::NotNull(column) => all.push(NotNull::on(column)),
            TableElement::Like(_) => {}
        }
    }
    all
}

impl Ddl<'_> {
    /// Keeps the names of NOT NULL constraints through the transaction's catalog changes from index `first` on, and removes the properties
    /// of dropped constraints.
    pub(crate) async fn follow_constraint_changes(
        &mut self,
        first: usize,
        before: &CatalogSnapshot,
    ) -> SqlResult<()> {
        let view = self.view();
        let mut pending = Vec::from_iter(self.db.catalog.changed_oids(self.txn, first, before));
        let mut seen = BTreeSet::from_iter(pending.clone());
        while let Some(owner) = pending.pop() {
            self.forget_enforcement(before, owner).await?;
            let (old, new) = (constraints_of(before, owner), constraints_of(&view, owner));
            if let Some(table) = view.table(owner) {
                self.refuse_duplicate_names(table, &old, &new)?;
            }
            if old == new {
                continue;
            }
            pending.extend(
                view.partitions_and_children(owner).iter().map(|one| one.oid).filter(|oid| seen.insert(*oid)),
            );
            let has_names = view.follows(if view.table(owner).is_some() {
                PostgresVersion::V18
            } else {
                PostgresVersion::V17
            });
            for old in old {
                match new.iter().find(|new| new.column == old.column) {
                    None => self.db.catalog.forget_not_null(self.txn, &old).await?,
                    Some(new) if has_names && !view.has_not_null_record(owner, old.column) => {
                        if new.name != old.name || old.is_local && !new.is_local {
                            self.db.catalog.record_not_null(self.txn, &old).await?;
                        }
                    }
                    Some(_) => {}
                }
            }
        }
        Ok(())
    }

    /// Fails with 42710 if another constraint has taken the name of a NOT NULL constraint.
    fn refuse_duplicate_names(
        &mut self,
        table: &TableInfo,
        old: &[NotNullConstraint],
        new: &[NotNullConstraint],
    ) -> SqlResult<()> {
        let view = self.view();
        for own in new {
            let name = match view.has_not_null_record(table.oid, own.column) {
                true => &own.name,
                false if !view.follows(PostgresVersion::V18) => continue,
                false => &old.iter().find(|old| old.column == own.column).unwrap_or(own).name,
            };
            if table.has_constraint(name)
                || new.iter().any(|other| other.column != own.column && other.name == *name)
            {
                return Err(duplicate(name, table));
            }
        }
        Ok(())
    }

    /// Gives the constraints of new columns the names and attributes with which they are `declared`.
    pub(super) async fn describe_new_not_nulls(
        &mut self,
        table: &TableInfo,
        declared: &[NotNull<'_>],
    ) -> SqlResult<()> {
        let (view, has_parents) = (self.view(), table.partition_of.is_some() || !table.inherits.is_empty());
        let has_names = view.follows(PostgresVersion::V18);
        if !declared.iter().any(|one| one.no_inherit || has_names && (one.name.is_some() || has_parents)) {
            return Ok(());
        }
        for mut own in view.not_null_constraints(table) {
            let column = &table.columns[own.column];
            let given: Vec<_> = declared.iter().filter(|one| one.column == column.name).collect();
            let Some(no_inherit) = given.first().map(|one| one.no_inherit) else { continue };
            let mut names = given.iter().filter_map(|one| one.name);
            let name = names.next();
            if let Some((first, second)) = name.zip(names.find(|other| Some(*other) != name)) {
                return Err(SqlError::syntax(format!(
                    "conflicting not-null constraint names \"{first}\" and \"{second}\""
                )));
            }
            let is_implied = column.identity.is_some()
                || table.primary_constraint().is_some_and(|key| key.has_column(own.column));
            if no_inherit && is_implied || given.iter().any(|one| one.no_inherit != no_inherit) {
                let message = format!(
                    "conflicting NO INHERIT declarations for not-null constraints on column \"{}\"",
                    column.name
                );
                return Err(SqlError::syntax(message));
            }
            if no_inherit && own.parent_count > 0 {
                let message = format!(
                    "cannot define not-null constraint with NO INHERIT on column \"{}\"",
                    column.name
                );
                return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
                    .detail("The column has an inherited not-null constraint."));
            }
            refuse_no_inherit_if_partitioned(table, no_inherit)?;
            if no_inherit || has_names && (name.is_some() || own.parent_count > 0) {
                let mut usual = sextant_catalog::identifiers::default_name_candidates(
                    &table.name,
                    &column.name,
                    "not_null",
                );
                let usual = usual.find(|name| !table.has_constraint(name)).filter(|_| own.parent_count > 0);
                own.name = name.map(str::to_owned).or(usual).unwrap_or(own.name);
                (own.no_inherit, own.is_local) = (no_inherit, true);
                self.db.catalog.record_not_null(self.txn, &own).await?;
            }
        }
        Ok(())
    }

    /// Gives the constraints that LIKE has copied from `source` their names, as PostgreSQL 18 does.
    pub(super) async fn copy_not_null_names(
        &mut self,
        source: &TableInfo,
        table: &TableInfo,
    ) -> SqlResult<()> {
        let view = self.view();
        let mut taken = view.not_null_constraints(table);
        for original in view.not_null_constraints(source) {
            let n = table.column_position(&source.columns[original.column].name);
            let is_taken =
                taken.iter().any(|own| own.name == original.name) || table.has_constraint(&original.name);
            let Some(own) = taken.iter_mut().find(|own| Some(own.column) == n) else { continue };
            let no_inherit = original.no_inherit && own.parent_count == 0;
            if !view.has_not_null_record(table.oid, own.column)
                && !is_taken
                && (no_inherit || view.follows(PostgresVersion::V18))
            {
                (own.name, own.no_inherit, own.is_local) = (original.name, no_inherit, true);
                self.db.catalog.record_not_null(self.txn, own).await?;
            }
        }
        Ok(())
    }

    /// Executes ADD CONSTRAINT ... NOT NULL on a table and its descendants.
    pub(super) async fn add_not_null(&mut self, name: &ObjectName, given: NotNull<'_>) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, given.column).await?;
        refuse_no_inherit_if_partitioned(&table, given.no_inherit)?;
        let view = self.view();
        let has_names = view.follows(PostgresVersion::V18) || given.no_inherit || given.not_valid;
        if let Some(own) = view.not_null_constraint(&table, n).filter(|_| has_names) {
            return self.merge_not_null(&table, own, given, true).await;
        }
        let mut pending = vec![table.oid];
        while let Some(oid) = pending.pop() {
            let Some(one) = self.view().table(oid).cloned() else { continue };
            let (one, n) = self.lock_column(&name_of(&one), given.column).await?;
            if let Some(own) = self.view().not_null_constraint(&one, n) {
                self.merge_not_null(&one, own, given, false).await?;
                continue;
            }
            let one = match given.not_valid {
                true => self.db.catalog.set_not_null(self.txn, &one, &[n], true).await?,
                false => self.set_columns_not_null(one, std::iter::once(given.column)).await?,
            };
            if let Some(mut own) = self.view().not_null_constraint(&one, n)
                && has_names
                && (oid == table.oid || given.not_valid)
            {
                own.name = given.name.filter(|_| oid == table.oid).map_or(own.name, str::to_owned);
                (own.is_valid, own.no_inherit) = (!given.not_valid, given.no_inherit);
                self.db.catalog.record_not_null(self.txn, &own).await?;
            }
            pending.extend(
                self.view()
                    .partitions_and_children(oid)
                    .iter()
                    .filter(|_| !given.no_inherit)
                    .map(|one| one.oid),
            );
        }
        Ok(())
    }

    /// Checks that an existing constraint can stand for a new one. `is_named` says whether the statement names this table.
    async fn merge_not_null(
        &mut self,
        table: &TableInfo,
        mut own: NotNullConstraint,
        given: NotNull<'_>,
        is_named: bool,
    ) -> SqlResult<()> {
        let (name, of) = (&own.name, &table.name);
        let refusal = match given.name {
            _ if own.no_inherit != given.no_inherit => {
                format!(
                    "cannot change NO INHERIT status of NOT NULL constraint \"{name}\" on relation \"{of}\""
                )
            }
            _ if !own.is_valid && !given.not_valid => {
                format!("incompatible NOT VALID constraint \"{name}\" on relation \"{of}\"")
            }
            Some(new) if is_named && new != name => {
                format!(
                    "cannot create not-null constraint \"{new}\" on column \"{}\" of table \"{of}\"",
                    given.column
                )
            }
            _ if !is_named || own.is_local => return Ok(()),
            _ => {
                own.is_local = true;
                return self.db.catalog.record_not_null(self.txn, &own).await;
            }
        };
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, refusal))
    }

    /// Executes VALIDATE CONSTRAINT on a NOT NULL constraint of a table and its descendants.
    pub(super) async fn validate_not_null(
        &mut self,
        table: &TableInfo,
        own: &NotNullConstraint,
    ) -> SqlResult<()> {
        let view = self.view();
        let all = if own.no_inherit || own.is_valid {
            vec![table.oid]
        } else {
            view.table_and_descendants(table.oid)
        };
        if self.only && all.len() > 1 {
            return Err(SqlError::new(
                sqlstate::INVALID_TABLE_DEFINITION,
                "constraint must be validated on child tables too",
            ));
        }
        let column = table.columns[own.column].name.as_str();
        for one in all.into_iter().filter_map(|oid| view.table(oid)) {
            // This lock does not block writers, which already enforce the constraint.
            let (one, _) =
                self.lock_column_in(&name_of(one), column, TableLock::ShareUpdateExclusive).await?;
            self.set_columns_not_null(one, std::iter::once(column)).await?;
        }
        Ok(())
    }

    /// Executes ALTER CONSTRAINT with INHERIT or NO INHERIT.
    pub(super) async fn set_not_null_inherited(
        &mut self,
        table: &TableInfo,
        mut own: NotNullConstraint,
        is_inherited: bool,
    ) -> SqlResult<()> {
        refuse_no_inherit_if_partitioned(table, !is_inherited)?;
        if !is_inherited && own.parent_count > 0 {
            let message =
                format!("cannot alter inherited constraint \"{}\" on relation \"{}\"", own.name, table.name);
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        if std::mem::replace(&mut own.no_inherit, !is_inherited) != is_inherited {
            return Ok(());
        }
        self.db.catalog.record_not_null(self.txn, &own).await?;
        let action = Action::SetNotNull { column: table.columns[own.column].name.clone() };
        for child in self.view().partitions_and_children(table.oid).iter().filter(|_| is_inherited) {
            self.alter_recursively(&name_of(child), &action, true).await?;
        }
        Ok(())
    }

    /// Executes RENAME CONSTRAINT on a NOT NULL constraint, and on those that inherit its name.
    pub(crate) async fn rename_not_null(
        &mut self,
        table: &Arc<TableInfo>,
        own: NotNullConstraint,
        to: &str,
    ) -> SqlResult<()> {
        if own.parent_count > 0 {
            let message = format!("cannot rename inherited constraint \"{}\"", own.name);
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let view = self.view();
        let all = if own.no_inherit { vec![table.oid] } else { view.table_and_descendants(table.oid) };
        for one in all.into_iter().filter_map(|oid| view.table(oid)) {
            if let Some(mut renamed) = view.not_null_named(one, &own.name) {
                self.lock(&name_of(one), TableLock::AccessExclusive).await?;
                to.clone_into(&mut renamed.name);
                self.db.catalog.record_not_null(self.txn, &renamed).await?;
            }
        }
        Ok(())
    }
}
