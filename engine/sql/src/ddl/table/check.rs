//! Adding CHECK constraints, and dropping constraints of any kind. Writers enforce CHECK constraints with
//! [`sextant_executor::enforce_check_constraints`].

use std::sync::Arc;

use sextant_catalog::{ObjectId, TableInfo, identifiers, stored};
use sextant_executor::enforce_check_constraints;
use sextant_expr::RowFacts;
use sextant_parser::ast;
use sextant_query::bind::{BoundCheck, Scope};
use sextant_session::Notice;
use sextant_tables::table::{RowBatch, TableScan};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::cascade::DropBehavior;
use crate::routines::plain_cx;

impl Ddl<'_> {
    /// Adds a CHECK constraint to a locked or new table. If `valid` is set, fails with 23514 when an existing row violates it.
    /// `alone` means NO INHERIT.
    pub(crate) async fn add_check(
        &mut self,
        table: Arc<TableInfo>,
        name: Option<String>,
        condition: &ast::Expr,
        (valid, alone): (bool, bool),
    ) -> SqlResult<Arc<TableInfo>> {
        if alone && table.partitioning.is_some() {
            let message = format!("cannot add NO INHERIT constraint to partitioned table \"{}\"", table.name);
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let (condition, is_enforced) = condition.split_enforcement();
        let (valid, bound) = (valid && is_enforced, self.binder()?.bind_check_condition(&table, condition)?);
        let mut columns = Vec::new();
        match table.live_columns().any(|(_, column)| column.generated) {
            // `bound` has the expressions of virtual columns in their place.
            true => self
                .binder()?
                .bind_row_expression(condition, &Scope::for_table(&table, &table.name))?
                .0
                .collect_columns(&mut columns),
            false => bound.collect_columns(&mut columns),
        }
        let name = name_of_constraint(&table, name, || (column_of_check(&table, &columns), "check"))?;
        let check = BoundCheck { name, condition: bound };
        if valid {
            self.validate_check(&table, &check).await?;
        }
        let text = self.binder()?.stored_expr_text(condition)?;
        let table =
            self.db.catalog.add_check(self.txn, &table, (check.name.clone(), text), (valid, alone)).await?;
        if let Some(own) = table.checks.iter().find(|own| own.name == check.name) {
            self.db.catalog.set_enforced(self.txn, own.oid, is_enforced).await?;
        }
        Ok(table)
    }

    /// Returns what the NOT NULL and valid CHECK constraints of a locked table prove about its rows.
    pub(super) fn row_facts(&mut self, table: &TableInfo) -> SqlResult<RowFacts> {
        let view = self.view();
        let mut binder = self.binder()?;
        let valid = table.checks.iter().filter(|check| check.valid);
        // A constraint that cannot be bound proves nothing.
        let checks: Vec<_> = valid.filter_map(|check| binder.bind_stored_check(table, check).ok()).collect();
        let not_null: Vec<_> =
            table.live_columns().map(|(n, _)| n).filter(|n| view.stores_no_null(table, *n)).collect();
        Ok(RowFacts::new(&checks, &not_null))
    }

    /// Validates the existing rows against the table's CHECK constraint called `name`.
    pub(crate) async fn validate_stored_check(&mut self, table: &TableInfo, name: &str) -> SqlResult<()> {
        let rules = self.binder()?.bind_row_constraints(table)?;
        match rules.checks.iter().find(|check| check.name == name) {
            Some(check) => self.validate_check(table, check).await,
            None => Ok(()),
        }
    }

    /// Scans the table and fails with 23514 if a committed row violates `check`.
    pub(crate) async fn validate_check(&mut self, table: &TableInfo, check: &BoundCheck) -> SqlResult<()> {
        let allowed = self.binder()?.require_calls(&check.condition);
        if allowed.is_err() && self.has_rows(table).await? {
            return allowed;
        }
        let snapshot = self.txn.latest_snapshot();
        let mut scan = TableScan::new(snapshot.clone());
        let mut cx = plain_cx(self.db, self.ctx, self.txn, &snapshot);
        let (mut batch, mut wanted) = (RowBatch::new(), Vec::new());
        check.condition.collect_columns(&mut wanted);
        while scan.next_batch(&table.store, &mut batch).await? {
            for (id, bytes) in batch.iter() {
                let row = stored::decode(table, id, bytes, |n| wanted.contains(&n)).await?;
                let asked =
                    enforce_check_constraints(table, std::slice::from_ref(check), &row, &mut cx).await;
                asked.map_err(|error| existing_row_violation(error, table, check))?;
            }
        }
        Ok(())
    }

    pub(crate) async fn drop_constraint(
        &mut self,
        table: &ast::ObjectName,
        name: &str,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let table = self.lock(table, TableLock::AccessExclusive).await?;
        if table.checks.iter().any(|check| check.name == name) {
            self.db.catalog.drop_check(self.txn, &table, name).await?;
        } else if let Some(key) = table.foreign_keys.iter().find(|key| key.name == name) {
            self.db.catalog.drop_foreign_key(self.txn, &table, key).await?;
        } else if let Some(index) = table.indexes.iter().find(|i| i.constraint && i.name == name) {
            self.drop_objects(&[ObjectId::Constraint(table.oid, index.oid)], DropBehavior::of(cascade))
                .await?;
        } else {
            let message = format!("constraint \"{name}\" of relation \"{}\" does not exist", table.name);
            if !if_exists {
                return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
            }
            self.notices.push(Notice::new(format!("{message}, skipping")));
        }
        Ok(())
    }
}

/// Converts a check violation to PostgreSQL's error for an existing row that violates a new constraint.
pub(crate) fn existing_row_violation(error: SqlError, table: &TableInfo, check: &BoundCheck) -> SqlError {
    if error.sqlstate != sqlstate::CHECK_VIOLATION {
        return error;
    }
    let message =
        format!("check constraint \"{}\" of relation \"{}\" is violated by some row", check.name, table.name);
    SqlError::new(sqlstate::CHECK_VIOLATION, message)
        .schema(table.schema.clone())
        .table(table.name.clone())
        .constraint(check.name.clone())
}

/// Returns the given constraint name, or fails with 42710 if the table already uses it. Without a given name, generates one from
/// the columns and suffix that `usual` returns.
pub(crate) fn name_of_constraint(
    table: &TableInfo,
    given: Option<String>,
    usual: impl FnOnce() -> (String, &'static str),
) -> SqlResult<String> {
    match given {
        Some(name) if table.has_constraint(&name) => {
            let message = format!("constraint \"{name}\" for relation \"{}\" already exists", table.name);
            Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message))
        }
        Some(name) => Ok(name),
        None => {
            let (columns, label) = usual();
            let mut names = identifiers::default_name_candidates(&table.name, &columns, label);
            Ok(names.find(|name| !table.has_constraint(name)).unwrap_or_default())
        }
    }
}

/// Returns the column part of a generated constraint name: `t_a_check` for a condition on column `a` alone, `t_check` for one on
/// several columns.
pub(super) fn column_of_check(table: &TableInfo, columns: &[usize]) -> String {
    match columns {
        [first, rest @ ..] if rest.iter().all(|column| column == first) => table.columns[*first].name.clone(),
        _ => String::new(),
    }
}
