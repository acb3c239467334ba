//! Binds the expressions that ALTER TABLE evaluates for existing rows.

use sextant_catalog::{ColumnInfo, TableInfo};
use sextant_expr::Expr;
use sextant_parser::ast;
use sextant_values::cast::Context;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Binder, ResolvedType, TypedExpr};

fn mismatch(message: String) -> SqlError {
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

impl Binder<'_> {
    /// Binds the expression with which ALTER COLUMN TYPE computes the new value of column `n` from the old row.
    pub fn bind_column_type_conversion(
        &mut self,
        table: &TableInfo,
        n: usize,
        to: &ResolvedType,
        using: Option<&ast::Expr>,
    ) -> SqlResult<Expr> {
        let ResolvedType { ty: to, user_type: user } = to;
        let to = *to;
        let column = &table.columns[n];
        let scope = self.scope_of_stored_row(table, &table.name)?;
        let subqueries = self.subqueries.len();
        self.no_aggregate = "aggregate functions are not allowed in transform expressions";
        let value = match using {
            Some(expr) => self.expr(expr, &scope)?,
            None => TypedExpr::new(Expr::Column(n), column.ty),
        };
        self.reject_subqueries_and_params(subqueries, &value.expr, "transform expression")?;
        let shown = self.type_display_name(to);
        let spelled =
            if to.is_enum() || to.is_user_range() { shown.clone() } else { to.name_with_modifier() };
        let cannot = |_| {
            let name = &column.name;
            match using {
                Some(_) => mismatch(format!(
                    "result of USING clause for column \"{name}\" cannot be cast automatically to type {shown}"
                ))
                .hint("You might need to add an explicit cast."),
                None => {
                    mismatch(format!("column \"{name}\" cannot be cast automatically to type {shown}"))
                        .hint(format!("You might need to specify \"USING {name}::{spelled}\"."))
                }
            }
        };
        match self.coerce(value, to, Context::Assignment) {
            Ok(typed) => Ok(self.coerce_to_domain(typed, user.as_deref())?.expr),
            Err(error) if error.sqlstate == sqlstate::CANNOT_COERCE => Err(cannot(error)),
            Err(error) => Err(error),
        }
    }

    /// Checks that a column's DEFAULT can be cast to the column's new type.
    pub fn check_default_for_new_type(&mut self, column: &ColumnInfo, to: &ResolvedType) -> SqlResult<()> {
        if column.default.is_none() {
            return Ok(());
        }
        let shown = self.type_display_name(to.ty);
        let cannot = || {
            mismatch(format!(
                "default for column \"{}\" cannot be cast automatically to type {shown}",
                column.name
            ))
        };
        let new = ColumnInfo { ty: to.ty, declared: to.user_type.clone(), ..column.clone() };
        self.bind_column_default(&new).map(|_| ()).map_err(|_| cannot())
    }
}
