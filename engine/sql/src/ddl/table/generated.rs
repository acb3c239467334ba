//! Virtual generated columns, and ALTER COLUMN ... SET EXPRESSION.
//!
//! A generated column has the same expression in a table and in all its descendants.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, Relation, TableInfo};
use sextant_expr::Expr;
use sextant_parser::ast::{
    self, ColumnConstraintKind, ColumnDefinition, CreateTable, ObjectName, TableElement,
};
use sextant_query::bind::BoundCheck;
use sextant_values::{PostgresVersion, SqlError, SqlResult, sqlstate};

use super::alter::contains_nulls_error;
use crate::ddl::Ddl;

fn unsupported(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}

impl Ddl<'_> {
    /// Whether a definition gives a virtual column. Before version 18, such a column is stored.
    pub(super) fn defines_virtual(&mut self, column: &ColumnDefinition) -> bool {
        column.constraints.iter().any(|one| matches!(one.kind, ColumnConstraintKind::VirtualGenerated(_)))
            && self.view().follows(PostgresVersion::V18)
    }

    /// Returns the names of the columns of a new table that are virtual if they are generated.
    pub(super) fn virtual_column_names(&mut self, create: &CreateTable) -> SqlResult<Vec<String>> {
        let (view, mut names, mut stored) = (self.view(), Vec::new(), Vec::new());
        let mut sources: Vec<_> =
            create.partition_of.iter().map(|(parent, _)| parent).chain(&create.inherits).collect();
        for element in &create.elements {
            match element {
                TableElement::Column(column) if self.defines_virtual(column) => {
                    names.push(column.name.clone())
                }
                TableElement::Column(column)
                    if column
                        .constraints
                        .iter()
                        .any(|one| matches!(one.kind, ColumnConstraintKind::Generated(_))) =>
                {
                    stored.push(column.name.clone());
                }
                TableElement::Like(like) => sources.push(&like.table),
                _ => {}
            }
        }
        for source in sources {
            let Some(Relation::Table(source)) = self.find(source)? else { continue };
            for (n, column) in source.live_columns().filter(|(_, column)| column.generated) {
                if view.is_virtual_column(&source, n) { &mut names } else { &mut stored }
                    .push(column.name.clone());
            }
        }
        match stored.iter().find(|name| names.contains(name)) {
            Some(name) => Err(SqlError::new(
                sqlstate::DATATYPE_MISMATCH,
                format!("inherited column \"{name}\" has a generation conflict"),
            )),
            None => Ok(names),
        }
    }

    /// Marks the generated column `n` as virtual. Its expression runs with the privileges of each reader, so it cannot use the owner's code.
    pub(super) async fn make_virtual(&mut self, table: &TableInfo, n: usize) -> SqlResult<()> {
        let column = &table.columns[n];
        if column.declared.is_some() {
            let kind = if column.domain().is_some() { "domain" } else { "user-defined" };
            return Err(unsupported(format!(
                "virtual generated column \"{}\" cannot have a {kind} type",
                column.name
            )));
        }
        let value = self.binder()?.bind_stored_generation_expr(table, column)?;
        for (kind, is_used) in [
            (
                "function",
                value.any_subexpr(
                    &mut |part| matches!(part, Expr::Routine(call) if !call.callee.routine.is_builtin()),
                ),
            ),
            ("type", value.any_subexpr(&mut |part| matches!(part, Expr::Domain(..)))),
        ] {
            if is_used {
                return Err(unsupported(format!("generation expression uses user-defined {kind}"))
                    .detail(format!("Virtual generated columns that make use of user-defined {kind}s are not yet supported."))
                    .hint("Make the column STORED."));
            }
        }
        self.db.catalog.mark_virtual_column(self.txn, table.oid, n).await
    }

    /// Fails with 23502 if the virtual column `n` is NULL in some row.
    pub(super) async fn validate_virtual_not_null(&mut self, table: &TableInfo, n: usize) -> SqlResult<()> {
        let value = self.binder()?.bind_stored_generation_expr(table, &table.columns[n])?;
        let check = BoundCheck { name: String::new(), condition: Expr::IsNull(true, Box::new(value)) };
        match self.validate_check(table, &check).await {
            Err(error) if error.sqlstate == sqlstate::CHECK_VIOLATION => Err(contains_nulls_error(table, n)),
            other => other,
        }
    }

    /// Fails with 0A000 if one of `columns` is virtual. `place` is where it cannot be, such as "indexes".
    pub(crate) fn refuse_virtual(
        &mut self,
        table: &TableInfo,
        columns: impl IntoIterator<Item = usize>,
        place: &str,
    ) -> SqlResult<()> {
        let all = Expr::And(columns.into_iter().map(Expr::Column).collect());
        self.binder()?.refuse_virtual_columns(table, &all, place)
    }

    /// Executes SET EXPRESSION on one table. Only a stored column makes it rewrite the rows.
    pub(super) async fn set_expression(
        &mut self,
        name: &ObjectName,
        column: &str,
        value: &ast::Expr,
    ) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, column).await?;
        if !table.columns[n].generated {
            let message =
                format!("column \"{column}\" of relation \"{}\" is not a generated column", table.name);
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        let written =
            ColumnInfo { default: Some(self.binder()?.stored_expr_text(value)?), ..table.columns[n].clone() };
        let text = Some(self.generation_expression_text(&table, &written, true)?);
        if self.view().is_virtual_column(&table, n) {
            let table = self.db.catalog.set_default(self.txn, &table, n, text).await?;
            self.make_virtual(&table, n).await?;
            if self.view().has_valid_not_null(&table, n) {
                self.validate_virtual_not_null(&table, n).await?;
            }
            for check in table.checks.iter().filter(|check| check.valid) {
                self.validate_stored_check(&table, &check.name).await?;
            }
            return Ok(());
        }
        let mut changed = (*table).clone();
        changed.columns[n].default = text;
        let value = self.binder()?.bind_stored_generation_expr(&changed, &changed.columns[n])?;
        let table = self.rewrite(&table, changed, &[(n, value)]).await?;
        self.validate_keys_with_column(&table, n).await
    }

    /// Validates the foreign keys that have the rewritten column `n` on either side.
    async fn validate_keys_with_column(&mut self, table: &Arc<TableInfo>, n: usize) -> SqlResult<()> {
        let view = self.view();
        let outgoing = table
            .foreign_keys
            .iter()
            .filter(|key| key.columns.contains(&n))
            .map(|key| (table.clone(), key.clone()));
        let incoming = view.referencing_foreign_keys(table.oid).into_iter().filter(|(_, key)| {
            let referenced = view.table(key.parent);
            referenced.is_some_and(|own| {
                key.parent_columns.iter().any(|at| own.columns[*at].name == table.columns[n].name)
            })
        });
        for (child, key) in outgoing.chain(incoming).filter(|(_, key)| key.valid).collect::<Vec<_>>() {
            self.validate_foreign_key(&child, &key).await?;
        }
        Ok(())
    }
}
