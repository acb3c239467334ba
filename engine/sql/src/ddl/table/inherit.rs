//! Table inheritance: CREATE TABLE ... INHERITS, and ALTER TABLE ... INHERIT and NO INHERIT.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::stored_expr::{Renaming, rename};
use sextant_catalog::{CatalogSnapshot, NewColumn, TableInfo};
use sextant_parser::ast::ObjectName;
use sextant_query::bind::undefined_table;
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{PostgresVersion, SqlError, SqlResult, sqlstate};

use super::create::NewTableParts;
use crate::ddl::Ddl;

fn mismatch(message: String) -> SqlError {
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

impl Ddl<'_> {
    /// Adds the columns and CHECK constraints of a new table's parents to `pieces`. Returns the parents' OIDs.
    pub(crate) async fn add_parents(
        &mut self,
        names: &[ObjectName],
        (schema, name): (u32, &str),
        pieces: &mut NewTableParts<'_>,
    ) -> SqlResult<Vec<u32>> {
        let mut parents: Vec<u32> = Vec::new();
        for parent in names {
            let table = self.lock(parent, TableLock::ShareUpdateExclusive).await?;
            let refused = |message: String| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            if table.partitioning.is_some() {
                return refused(format!("cannot inherit from partitioned table \"{}\"", table.name));
            }
            if table.partition_of.is_some() {
                return refused(format!("cannot inherit from partition \"{}\"", table.name));
            }
            if table.materialized.is_some() {
                return refused(format!(
                    "inherited relation \"{}\" is not a table or foreign table",
                    table.name
                ));
            }
            self.refuse_temporary_parent(schema, &table)?;
            if parents.contains(&table.oid) {
                let message = format!("relation \"{}\" would be inherited from more than once", table.name);
                return Err(SqlError::new(sqlstate::DUPLICATE_TABLE, message));
            }
            let view = self.view();
            for (n, column) in table.live_columns() {
                let generated = |text: &str| rename(text, Renaming::Table { from: &table.name, to: name });
                let default = match &column.default {
                    Some(text) if column.generated => Some(generated(text)?),
                    Some(text) if column.identity.is_none() => Some(text.clone()),
                    _ => None,
                };
                let new = NewColumn {
                    name: column.name.clone(),
                    ty: column.ty,
                    declared: column.declared.clone(),
                    not_null: view.passes_on_not_null(&table, n)
                        && (column.identity.is_none() || view.follows(PostgresVersion::V18)),
                    default,
                    generated: column.generated,
                    identity: None,
                };
                self.merge_inherited(new, pieces)?;
            }
            for check in table.checks.iter().filter(|check| !check.alone) {
                let condition = Cow::Owned(self.copied_condition(&table, check, name)?);
                match pieces.checks.iter().any(|(known, _)| known.as_ref() == Some(&check.name)) {
                    true => pieces.repeated_checks.push((check.name.clone(), condition)),
                    false => pieces.checks.push((Some(check.name.clone()), condition)),
                }
            }
            parents.push(table.oid);
        }
        pieces.inherited = pieces.columns.iter().map(|column| column.name.clone()).collect();
        Ok(parents)
    }

    /// Adds an inherited column, merging it with a column of the same name from another parent.
    fn merge_inherited(&mut self, new: NewColumn, pieces: &mut NewTableParts<'_>) -> SqlResult<()> {
        let name = &new.name;
        let Some(known) = pieces.columns.iter_mut().find(|known| known.name == *name) else {
            pieces.columns.push(new);
            return Ok(());
        };
        self.notices
            .push(Notice::new(format!("merging multiple inherited definitions of column \"{name}\"")));
        if known.ty != new.ty {
            let detail = format!("{} versus {}", known.ty.name_with_modifier(), new.ty.name_with_modifier());
            return Err(mismatch(format!("inherited column \"{name}\" has a type conflict")).detail(detail));
        }
        if known.generated != new.generated {
            return Err(mismatch(format!("inherited column \"{name}\" has a generation conflict")));
        }
        known.not_null |= new.not_null;
        match (&known.default, new.default) {
            (Some(one), Some(other)) if *one != other => pieces.conflicting_defaults.push(name.clone()),
            (None, other) => known.default = other,
            _ => {}
        }
        Ok(())
    }

    /// Merges a locally defined column with an inherited one of the same name and type. Returns its position, or `None` if it is
    /// not inherited.
    pub(crate) fn merge_local_column(
        &mut self,
        own: &NewColumn,
        pieces: &mut NewTableParts<'_>,
    ) -> SqlResult<Option<usize>> {
        let Some(before) = pieces.inherited.iter().position(|known| *known == own.name) else {
            return Ok(None);
        };
        pieces.inherited.swap_remove(before);
        let at = pieces.columns.iter().position(|known| known.name == own.name).unwrap_or_default();
        let name = &own.name;
        self.notices.push(Notice::new(format!("merging column \"{name}\" with inherited definition")));
        let inherited = pieces.columns[at].ty;
        if inherited != own.ty {
            let detail = format!("{} versus {}", inherited.name_with_modifier(), own.ty.name_with_modifier());
            return Err(mismatch(format!("column \"{name}\" has a type conflict")).detail(detail));
        }
        Ok(Some(at))
    }

    /// Stores a table's list of inheritance parents.
    pub(crate) async fn set_parents(
        &mut self,
        table: &Arc<TableInfo>,
        inherits: Vec<u32>,
    ) -> SqlResult<Arc<TableInfo>> {
        self.db.catalog.enable_inheritance().await?;
        let changed = TableInfo { inherits, ..(**table).clone() };
        self.db.catalog.alter_table(self.txn, table, changed).await
    }

    /// Marks the selected columns and CHECK constraints as locally defined, so that they remain when a parent drops them.
    pub(crate) async fn mark_as_local(
        &mut self,
        table: &Arc<TableInfo>,
        is_column: impl Fn(&str) -> bool,
        is_check: impl Fn(&str) -> bool,
    ) -> SqlResult<Arc<TableInfo>> {
        let mut changed = (**table).clone();
        changed
            .columns
            .iter_mut()
            .for_each(|column| column.merged |= !column.dropped && is_column(&column.name));
        changed.checks.iter_mut().for_each(|check| check.merged |= is_check(&check.name));
        self.db.catalog.alter_table(self.txn, table, changed).await
    }

    /// Executes ALTER TABLE ... INHERIT.
    pub(crate) async fn inherit(&mut self, name: &ObjectName, parent: &ObjectName) -> SqlResult<()> {
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        let parent = self.lock(parent, TableLock::ShareUpdateExclusive).await?;
        crate::ddl::refuse_materialized(&parent)?;
        self.refuse_temporary_parent(table.namespace, &parent)?;
        let wrong = |message: String| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        match () {
            () if table.partition_of.is_some() => {
                return wrong("cannot change inheritance of a partition".to_owned());
            }
            () if table.partitioning.is_some() => {
                return wrong("cannot change inheritance of partitioned table".to_owned());
            }
            () if parent.partitioning.is_some() => {
                return wrong(format!("cannot inherit from partitioned table \"{}\"", parent.name));
            }
            () if parent.partition_of.is_some() => {
                return wrong("cannot inherit from a partition".to_owned());
            }
            () if table.inherits.contains(&parent.oid) => {
                let message = format!("relation \"{}\" would be inherited from more than once", parent.name);
                return Err(SqlError::new(sqlstate::DUPLICATE_TABLE, message));
            }
            () => {}
        }
        let view = self.view();
        let below = view.expand_hierarchy(&table);
        let is_below = |part: &sextant_catalog::PartitionEntry| part.table.oid == parent.oid;
        if table.oid == parent.oid || below.is_some_and(|below| below.children.iter().any(is_below)) {
            let detail = format!("\"{}\" is already a child of \"{}\".", parent.name, table.name);
            return Err(
                SqlError::new(sqlstate::DUPLICATE_TABLE, "circular inheritance not allowed").detail(detail)
            );
        }
        self.refuse_transitions(&table, ("an inheritance child", "in inheritance hierarchies"))?;
        check_child_columns(&self.view(), &parent, &table)?;
        self.require_parent_checks(&parent, &table)?;
        let is_column = |name: &str| view.is_local_column(&table, name);
        let table = self.mark_as_local(&table, is_column, |name| view.is_local_check(&table, name)).await?;
        let mut inherits = table.inherits.clone();
        inherits.push(parent.oid);
        self.set_parents(&table, inherits).await.map(|_| ())
    }

    /// Executes ALTER TABLE ... NO INHERIT. The table keeps its columns.
    pub(crate) async fn disinherit(&mut self, name: &ObjectName, parent: &ObjectName) -> SqlResult<()> {
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        if table.partition_of.is_some() {
            let message = "cannot change inheritance of a partition";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        let found = self.find(parent)?.ok_or_else(|| undefined_table(parent))?;
        let mut inherits = table.inherits.clone();
        inherits.retain(|oid| *oid != found.oid());
        if inherits.len() == table.inherits.len() {
            let (parent, table) = (found.name().1, &table.name);
            let message = format!("relation \"{parent}\" is not a parent of relation \"{table}\"");
            return Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message));
        }
        self.keep_inherited_labels(&table, found.oid()).await?;
        self.set_parents(&table, inherits).await.map(|_| ())
    }

    /// Fails with 42P16 if a column is inherited. `verb` names the attempted operation.
    pub(crate) fn refuse_inherited(&mut self, table: &TableInfo, column: &str, verb: &str) -> SqlResult<()> {
        if !self.view().is_inherited_column(table, column) {
            return Ok(());
        }
        let message = format!("cannot {verb} inherited column \"{column}\"");
        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
    }
}

/// Checks that a future partition or child table has all columns of its parent, with matching definitions.
pub(crate) fn check_child_columns(
    view: &CatalogSnapshot,
    parent: &TableInfo,
    table: &TableInfo,
) -> SqlResult<()> {
    for (above, column) in parent.live_columns() {
        let name = &column.name;
        let Some((n, own)) = table.column_position(name).map(|n| (n, &table.columns[n])) else {
            return Err(mismatch(format!("child table is missing column \"{name}\"")));
        };
        check_child_type(&table.name, own, column.ty)?;
        let is_not_null = view.passes_on_not_null(parent, above);
        let lacking = match () {
            () if is_not_null && !own.not_null => "must be marked NOT NULL",
            () if is_not_null && !view.passes_on_not_null(table, n) => {
                "must not have a NOT NULL constraint that is NO INHERIT"
            }
            () if is_not_null
                && view.has_valid_not_null(parent, above)
                && !view.has_valid_not_null(table, n) =>
            {
                "must not have a NOT NULL constraint that is NOT VALID"
            }
            () if own.generated && !column.generated && view.follows(PostgresVersion::V17) => {
                "must not be a generated column"
            }
            () if own.generated
                && view.is_virtual_column(parent, above) != view.is_virtual_column(table, n) =>
            {
                "is a generated column of a different kind"
            }
            () if column.generated && !own.generated => "must be a generated column",
            () if column.generated
                && own.default != column.default
                && !view.follows(PostgresVersion::V17) =>
            {
                "has a conflicting generation expression"
            }
            () => continue,
        };
        return Err(mismatch(format!("column \"{name}\" in child table {lacking}")));
    }
    Ok(())
}

/// Checks that a column of the child table `table` has the type and collation of its parent's column.
pub(super) fn check_child_type(
    table: &str,
    own: &sextant_catalog::ColumnInfo,
    parent: sextant_values::SqlType,
) -> SqlResult<()> {
    const COLLATION_MISMATCH: &str = "42P21";
    let (code, what) = match own.ty {
        ty if ty == parent => return Ok(()),
        ty if ty.with_collation(parent.collation) == parent => (COLLATION_MISMATCH, "collation"),
        _ => (sqlstate::DATATYPE_MISMATCH, "type"),
    };
    Err(SqlError::new(
        code,
        format!("child table \"{table}\" has different {what} for column \"{}\"", own.name),
    ))
}
