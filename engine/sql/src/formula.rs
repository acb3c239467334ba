//! What the catalog keeps of SQL and binds for no session: expressions that look at nothing but a row, as the columns and the
//! predicate of an index, and the system's own views.

use std::sync::{Arc, LazyLock};

use sextant_parser::ast::Query;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::bind::{Binder, Scope};
use super::ddl::columns_of_view;
use super::deparse::{self, Over};
use super::expr::{EvalCx, Expr};
use super::{SessionContext, kept};
use crate::catalog::{CatalogView, ColumnInfo};

/// The session of expressions that look at none.
static NOBODY: LazyLock<SessionContext> = LazyLock::new(|| SessionContext::new("", ""));

/// An expression over the columns of one table, bound. It is the same whenever it is computed from the same row.
#[derive(Debug)]
pub struct Formula {
    text: String,
    expr: Expr,
    ty: SqlType,
    inputs: Vec<usize>,
    shown: String,
    /// Why the text could not be bound; `expr` is only a placeholder then.
    failure: Option<SqlError>,
}

/// The columns of a view of the system's own.
pub(crate) fn view_columns(query: &Query, view: &Arc<CatalogView>) -> SqlResult<Vec<ColumnInfo>> {
    let bound = Binder::detached(&NOBODY, view.clone()).query(query)?;
    columns_of_view(&bound.columns, &[])
}

/// The value of an expression that has the same one whoever asks, and when.
pub(crate) fn constant(expr: &Expr) -> Option<Datum> {
    match expr {
        Expr::Const(value) => Some(value.clone()),
        _ if !expr.is_immutable() || !expr.is_stable() => None,
        _ => value(expr, &[]),
    }
}

/// The value of an immutable expression over a row; `None` where that fails.
pub(crate) fn value(expr: &Expr, row: &[Datum]) -> Option<Datum> {
    expr.eval(row, &EvalCx::detached(&NOBODY)).ok().map(std::borrow::Cow::into_owned)
}

/// Whether a row passes an immutable condition; `None` where that fails.
pub(crate) fn holds(condition: &Expr, row: &[Datum]) -> Option<bool> {
    condition.is_true(row, &EvalCx::detached(&NOBODY)).ok()
}

/// An operator over a value (column 0) and another one of its type (column 1). Of `view` only types and functions count.
pub(crate) fn test(symbol: &str, ty: SqlType, view: &Arc<CatalogView>) -> SqlResult<Expr> {
    let call = kept::expression(&format!("$1 {symbol} $2"))?;
    let mut binder = Binder::detached(&NOBODY, Arc::new(view.types_alone()));
    let (step, result) = binder.step(&call, &[ty, ty])?;
    match result.oid {
        oids::BOOL => Ok(step.expr),
        _ => {
            let message = format!("operator {symbol} does not say whether rows exclude each other");
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
    }
}

impl Formula {
    /// What the catalog keeps of one, over the columns of `table`. Of `view` only the types count.
    pub(crate) fn of_text(
        text: &str,
        table: &str,
        columns: &[ColumnInfo],
        view: &Arc<CatalogView>,
    ) -> SqlResult<Formula> {
        let types = Arc::new(view.types_alone());
        let mut binder = Binder::detached(&NOBODY, types.clone());
        let (expr, ty) = binder.over_row(&kept::expression(text)?, &Scope::of_columns(columns, table, 0))?;
        let ty = binder.with_default_collation(ty)?;
        let mut inputs = Vec::new();
        expr.columns(&mut inputs);
        inputs.sort_unstable();
        inputs.dedup();
        let cx = EvalCx::detached(&NOBODY).with_view(&types);
        let shown = deparse::key(&cx, &types, Over::Columns(0, table, columns), text, true)?;
        Ok(Formula { text: text.to_owned(), expr, ty, inputs, shown, failure: None })
    }

    /// The placeholder for a stored text that could not be bound. It reads the columns that the text names, and has no value.
    pub(crate) fn broken(text: &str, columns: &[ColumnInfo], failure: SqlError) -> Formula {
        let named = kept::column_names(text);
        let inputs = (0..columns.len()).filter(|n| named.contains(&columns[*n].name)).collect();
        let (expr, shown) = (Expr::Const(Datum::Null), format!("({text})"));
        Formula { text: text.to_owned(), expr, ty: SqlType::TEXT, inputs, shown, failure: Some(failure) }
    }

    /// As SQL text.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The type of its values.
    #[must_use]
    pub fn ty(&self) -> SqlType {
        self.ty
    }

    /// The columns that it looks at, from 0, in order.
    #[must_use]
    pub fn inputs(&self) -> &[usize] {
        &self.inputs
    }

    /// As errors show it among the columns of a key.
    #[must_use]
    pub fn shown(&self) -> &str {
        &self.shown
    }

    pub(crate) fn expr(&self) -> &Expr {
        &self.expr
    }

    /// Whether it is the placeholder for a text that could not be bound.
    pub(crate) fn is_broken(&self) -> bool {
        self.failure.is_some()
    }

    /// Its value for a row of the table.
    pub fn value(&self, row: &[Datum]) -> SqlResult<Datum> {
        if let Some(failure) = &self.failure {
            return Err(failure.clone());
        }
        let cx = EvalCx::detached(&NOBODY);
        Ok(self.expr.eval(row, &cx)?.into_owned())
    }
}
