//! Computes virtual generated columns when they are read.
//!
//! A scan in FROM is followed by a projection that fills them in, so that an outer join can make them NULL. Where an expression reads a
//! stored row directly, as in a CHECK constraint or the WHERE clause of an UPDATE, the scope replaces each reference by the expression.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Binder, Scope};

/// The expression of a virtual column.
#[derive(Debug)]
pub(super) struct VirtualValue {
    /// The position of the column in its table.
    column: usize,
    /// The expression over the table's row.
    expr: Expr,
}

impl VirtualValue {
    /// Returns the expression for a row in which the column is at `position`.
    pub(super) fn at(&self, position: usize) -> Expr {
        let mut expr = self.expr.clone();
        expr.shift_columns(&|n| n + position - self.column);
        expr
    }
}

impl Binder<'_> {
    fn virtual_values(&mut self, table: &TableInfo) -> SqlResult<Vec<VirtualValue>> {
        let mut values = Vec::new();
        for (n, column) in table.live_columns() {
            if self.catalog_snapshot.is_virtual_column(table, n) {
                values
                    .push(VirtualValue { column: n, expr: self.bind_stored_generation_expr(table, column)? });
            }
        }
        Ok(values)
    }

    /// Returns the scope of a stored row of `table`.
    pub fn scope_of_stored_row(&mut self, table: &TableInfo, alias: &str) -> SqlResult<Scope> {
        let mut scope = Scope::for_table(table, alias);
        self.add_virtual_values(&mut scope, table)?;
        Ok(scope)
    }

    /// Makes the virtual columns of a scope stand for their expressions. The scope has stored rows of `table` side by side.
    pub(super) fn add_virtual_values(&mut self, scope: &mut Scope, table: &TableInfo) -> SqlResult<()> {
        for value in self.virtual_values(table)?.into_iter().map(Arc::new) {
            let name = &table.columns[value.column].name;
            for column in scope.columns.iter_mut().filter(|column| column.name == *name) {
                column.virtual_value = Some(value.clone());
            }
        }
        Ok(())
    }

    /// Fills in the virtual columns of `rows`, which start with stored rows of `table`.
    pub(super) fn with_virtual_values(&mut self, rows: Rel, table: &TableInfo) -> SqlResult<Rel> {
        let values = self.virtual_values(table)?;
        if values.is_empty() {
            return Ok(rows);
        }
        let mut columns: Vec<Expr> = (0..rows.width()).map(Expr::Column).collect();
        values.into_iter().for_each(|value| columns[value.column] = value.expr);
        Ok(Rel::Project(Box::new(rows), columns))
    }

    /// Fails with 0A000 if an expression over the table's row reads a virtual column. `place` is where it cannot, such as "indexes".
    pub fn refuse_virtual_columns(&self, table: &TableInfo, expr: &Expr, place: &str) -> SqlResult<()> {
        let is_virtual = |n: usize| self.catalog_snapshot.is_virtual_column(table, n);
        if expr.any_subexpr(&mut |part| matches!(part, Expr::Column(n) if is_virtual(*n))) {
            let message = format!("{place} on virtual generated columns are not supported");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        Ok(())
    }
}
