//! ALTER TABLE ADD COLUMN and ALTER COLUMN.
//!
//! Adding a column usually touches no rows. Each row records its number of columns, and the catalog stores the value that older
//! rows have in the new column: the default, evaluated once, as in PostgreSQL. If the value differs between rows, the table is
//! rewritten (see `rewrite`).

use std::sync::Arc;

use sextant_catalog::stored_expr::BinderResolutions;
use sextant_catalog::{ColumnInfo, NewColumn, TableInfo, stored_expr};
use sextant_expr::Expr;
use sextant_parser::ast;
use sextant_parser::ast::ObjectName;
use sextant_session::Notice;
use sextant_tables::table::{RowBatch, TableScan};
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::alter::contains_nulls_error;
use super::create::{COLUMNS_MAX, several_primary_keys};
use crate::ddl::Ddl;
use crate::routines::plain_cx;

impl Ddl<'_> {
    pub(crate) async fn add_column(
        &mut self,
        name: &ObjectName,
        column: &ast::ColumnDefinition,
        if_not_exists: bool,
    ) -> SqlResult<()> {
        let mut table = self.lock(name, TableLock::AccessExclusive).await?;
        let (definition, is_virtual) = (self.definition(column, &table.name)?, self.defines_virtual(column));
        let not_nulls: Vec<_> =
            column.constraints.iter().filter_map(|one| one.as_not_null(&column.name)).collect();
        self.lock_used_type(definition.column.declared.as_ref()).await?;
        self.lock_collation(definition.column.ty).await?;
        let (mut new, properties) = (definition.column, column.storage_and_compression());
        if table.column_position(&new.name).is_some() {
            let message = format!("column \"{}\" of relation \"{}\" already exists", new.name, table.name);
            if if_not_exists {
                self.notices.push(Notice::already_exists(format!("{message}, skipping")));
                return Ok(());
            }
            return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
        }
        if table.columns.len() >= COLUMNS_MAX {
            let message = format!("tables can have at most {COLUMNS_MAX} columns");
            return Err(SqlError::new(sqlstate::TOO_MANY_COLUMNS, message));
        }
        let primary = definition.keys.iter().any(|key| key.primary);
        if primary && table.primary_constraint().is_some() {
            return Err(several_primary_keys(&table.name));
        }
        let sequence = match definition.sequence {
            Some(options) => {
                let (default, sequence) = self.added_column_sequence(&table, &new, options).await?;
                new.default = Some(default);
                Some(sequence)
            }
            None => None,
        };
        let mut column = ColumnInfo {
            name: new.name,
            ty: new.ty,
            declared: new.declared,
            not_null: new.not_null || primary,
            default: new.default,
            generated: new.generated,
            identity: new.identity,
            missing: Datum::Null,
            dropped: false,
            merged: false,
        };
        if column.generated {
            let mut wider = (*table).clone();
            wider.columns.push(column.clone());
            column.default = Some(self.generation_expression_text(&wider, &column, true)?);
        }
        if column.name == table.name {
            table = self.spell_out_whole_rows(&table).await?;
        }
        let before = self.view();
        let n = table.columns.len();
        if is_virtual {
            table = self.db.catalog.add_column(self.txn, &table, column).await?;
            self.make_virtual(&table, n).await?;
            if table.columns[n].not_null {
                self.validate_virtual_not_null(&table, n).await?;
            }
        } else {
            table = self.with_column(table, column).await?;
        }
        if !self.view().is_inherited_column(&table, &table.columns[n].name) {
            self.describe_new_not_nulls(&table, &not_nulls).await?;
        }
        self.move_row_fields(before, table.oid).await?;
        table = self.view().table(table.oid).cloned().unwrap_or(table);
        self.init_column_properties(&table, table.columns.len() - 1, properties).await?;
        if let Some(sequence) = sequence {
            let last = table.columns.len() - 1;
            self.db.catalog.set_sequence_owned_by(self.txn, &sequence, table.oid, last).await?;
        }
        for key in definition.keys {
            self.require_create_for_index(&table)?;
            table = self.add_index(&table, key).await?;
        }
        for (name, condition) in definition.checks {
            table = self.add_check(table, name, condition, (true, false)).await?;
        }
        for (name, condition) in definition.no_inherit_checks {
            table = self.add_check(table, name, condition, (true, true)).await?;
        }
        for key in definition.foreign_keys {
            table = self.add_foreign_key(table, key, true).await?;
        }
        Ok(())
    }

    /// Validates and stores the generation expressions of a new table. This must wait until all of its columns exist.
    /// `written` has the columns that the statement defines itself. The others are copies, whose names are already resolved.
    pub(crate) async fn store_generation_expressions(
        &mut self,
        mut table: Arc<TableInfo>,
        written: &[usize],
    ) -> SqlResult<Arc<TableInfo>> {
        let given = table.clone();
        for (n, column) in given.live_columns().filter(|(_, column)| column.generated) {
            let text = Some(self.generation_expression_text(&given, column, written.contains(&n))?);
            if text != column.default {
                table = self.db.catalog.set_default(self.txn, &table, n, text).await?;
            }
        }
        Ok(table)
    }

    /// Validates the generation expression of a new column and returns the text to store.
    pub(super) fn generation_expression_text(
        &mut self,
        table: &TableInfo,
        column: &ColumnInfo,
        is_written: bool,
    ) -> SqlResult<String> {
        let text = column.default.as_deref().unwrap_or("NULL");
        let value = match sextant_parser::parse_expression(text) {
            Ok(value) if is_written => value,
            _ => stored_expr::parse_stored_expression(text)?,
        };
        let mut binder = self.binder()?.with_source(text);
        binder.resolutions = Some(BinderResolutions::default());
        binder.bind_generation_expr(table, column, &value, true)?;
        binder.stored_expr_text(&value)
    }

    /// Locks a table, and returns it with the number of the named column.
    pub(crate) async fn lock_column(
        &mut self,
        name: &ObjectName,
        column: &str,
    ) -> SqlResult<(Arc<TableInfo>, usize)> {
        self.lock_column_in(name, column, TableLock::AccessExclusive).await
    }

    pub(super) async fn lock_column_in(
        &mut self,
        name: &ObjectName,
        column: &str,
        mode: TableLock,
    ) -> SqlResult<(Arc<TableInfo>, usize)> {
        let table = self.lock(name, mode).await?;
        match table.column_position(column) {
            Some(n) => Ok((table, n)),
            None => {
                let message = format!("column \"{column}\" of relation \"{}\" does not exist", table.name);
                Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message))
            }
        }
    }

    pub(crate) async fn drop_not_null(&mut self, name: &ObjectName, column: &str) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, column).await?;
        if table.primary_constraint().is_some_and(|key| key.has_column(n)) {
            let message = format!("column \"{column}\" is in a primary key");
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let identity = self.view().replica_identity_index(table.oid);
        if table.indexes.iter().any(|index| Some(index.oid) == identity && index.has_column(n)) {
            let message = format!("column \"{column}\" is in index used as replica identity");
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        if table.columns[n].identity.is_some() {
            let message = format!("column \"{column}\" of relation \"{}\" is an identity column", table.name);
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        self.db.catalog.set_not_null(self.txn, &table, &[n], false).await.map(|_| ())
    }

    /// Executes SET DEFAULT, or DROP DEFAULT if `value` is `None`.
    pub(crate) async fn set_default(
        &mut self,
        name: &ObjectName,
        column: &str,
        value: Option<&ast::Expr>,
    ) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, column).await?;
        let info = &table.columns[n];
        if info.identity.is_some() || info.generated {
            let kind = if info.generated { "a generated" } else { "an identity" };
            let message = format!("column \"{column}\" of relation \"{}\" is {kind} column", table.name);
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        let text = match value {
            Some(value) => {
                let new = NewColumn {
                    name: column.to_owned(),
                    ty: info.ty,
                    declared: info.declared.clone(),
                    not_null: info.not_null,
                    default: None,
                    generated: false,
                    identity: None,
                };
                Some(self.default_expression_text(&new, value)?)
            }
            None => None,
        };
        self.db.catalog.set_default(self.txn, &table, n, text).await.map(|_| ())
    }

    /// Appends a column, gives existing rows their value for it, and returns the updated table.
    async fn with_column(
        &mut self,
        table: Arc<TableInfo>,
        mut column: ColumnInfo,
    ) -> SqlResult<Arc<TableInfo>> {
        let n = table.columns.len();
        let value = self.binder()?.bind_column_default(&column)?;
        if column.generated || value.is_volatile() {
            let mut changed = (*table).clone();
            changed.columns.push(column);
            let value = match &changed.columns[n] {
                column if column.generated => self.binder()?.bind_stored_generation_expr(&changed, column)?,
                _ => value,
            };
            return self.rewrite(&table, changed, &[(n, value)]).await;
        }
        // For a domain column of an empty table, do not evaluate the default: no row receives it, so it must not cause a domain
        // violation.
        let is_checked =
            value.any_subexpr(&mut |part| matches!(part, Expr::Domain(_, rules) if !rules.is_empty()));
        if column.domain().is_none() || !is_checked || self.has_rows(&table).await? {
            self.binder()?.require_calls(&value)?;
            let snapshot = self.txn.snapshot();
            let mut cx = plain_cx(self.db, self.ctx, self.txn, &snapshot);
            column.missing = cx.value(&value, &[]).await?;
        }
        if column.not_null && column.missing.is_null() && self.has_rows(&table).await? {
            let mut changed = (*table).clone();
            changed.columns.push(column);
            return Err(contains_nulls_error(&changed, n));
        }
        if let Some(queued) = self.validations.as_mut().filter(|_| column.missing.is_null()) {
            queued.note_null_column(&table);
        }
        self.db.catalog.add_column(self.txn, &table, column).await
    }

    pub(super) async fn has_rows(&mut self, table: &TableInfo) -> SqlResult<bool> {
        let mut scan = TableScan::new(self.txn.unbounded_snapshot());
        let mut batch = RowBatch::new();
        while scan.next_batch(&table.store, &mut batch).await? {
            if !batch.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
