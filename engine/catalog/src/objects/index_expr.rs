//! Expressions that the catalog holds in bound form: index keys, index predicates and partition keys.

use std::sync::Arc;

use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use crate::query_layer::{BoundRowExpr, RowExpr};
use crate::{
    CatalogSnapshot, ColumnInfo, IndexColumn, IndexInfo, KeySource, RoutineInfo, TableInfo, stored_expr,
};

/// A bound expression over the columns of one table. Its value depends on the row alone.
#[derive(Debug)]
pub struct IndexExpr {
    text: String,
    /// The bound expression, or the reason why the stored text could not be bound.
    expr: SqlResult<Box<dyn RowExpr>>,
    ty: SqlType,
    input_columns: Vec<usize>,
    display_text: String,
    /// The definitions of the routines that `expr` was bound with.
    routines: Vec<Arc<RoutineInfo>>,
}

impl IndexExpr {
    /// Binds stored text over the columns of `table`. The expression may use the types and routines of `view`, but no relation.
    pub fn from_text(
        text: &str,
        table: &str,
        columns: &[ColumnInfo],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<IndexExpr> {
        let BoundRowExpr { expr, ty, inputs, display_text: shown, routines } =
            view.query_layer()?.bind_row_expr(text, table, columns, view)?;
        Ok(IndexExpr {
            text: text.to_owned(),
            expr: Ok(expr),
            ty,
            input_columns: inputs,
            display_text: shown,
            routines,
        })
    }

    /// Creates the placeholder for a stored expression that could not be bound. It lists the columns named in the text as inputs,
    /// and evaluating it fails.
    pub fn broken_placeholder(text: &str, columns: &[ColumnInfo], failure: SqlError) -> IndexExpr {
        let named = stored_expr::column_names(text);
        let inputs = (0..columns.len()).filter(|n| named.contains(&columns[*n].name)).collect();
        IndexExpr {
            text: text.to_owned(),
            expr: Err(failure),
            ty: SqlType::TEXT,
            input_columns: inputs,
            display_text: format!("({text})"),
            routines: Vec::new(),
        }
    }

    /// Returns the stored SQL text.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the result type.
    #[must_use]
    pub fn ty(&self) -> SqlType {
        self.ty
    }

    /// Returns the positions of the columns that the expression reads, ascending.
    #[must_use]
    pub fn input_columns(&self) -> &[usize] {
        &self.input_columns
    }

    /// Returns the expression as error messages print it in a key.
    #[must_use]
    pub fn display_text(&self) -> &str {
        &self.display_text
    }

    /// Returns the bound expression, or `None` if the stored text could not be bound.
    pub fn bound_expr(&self) -> Option<&dyn RowExpr> {
        self.expr.as_deref().ok()
    }

    /// Whether this is the placeholder for a text that could not be bound.
    pub fn is_broken(&self) -> bool {
        self.expr.is_err()
    }

    /// Whether a routine that the expression calls has been altered since the expression was bound.
    fn is_stale(&self, view: &CatalogSnapshot) -> bool {
        self.routines.iter().any(|bound| view.routine(bound.oid).is_some_and(|now| !Arc::ptr_eq(bound, now)))
    }

    /// Evaluates the expression for a row of the table.
    pub fn eval(&self, row: &[Datum]) -> SqlResult<Datum> {
        self.expr.as_ref().map_err(Clone::clone)?.value(row)
    }
}

impl TableInfo {
    /// Returns the table with its index expressions and partition key bound to the routines of `view`, as a restart would bind
    /// them. Returns `None` if none of these routines has been altered.
    pub(crate) fn with_current_routines(&self, view: &CatalogSnapshot) -> SqlResult<Option<TableInfo>> {
        let is_stale_index = |index: &IndexInfo| {
            index
                .columns
                .iter()
                .filter_map(IndexColumn::expression)
                .chain(&index.predicate)
                .any(|expr| expr.is_stale(view))
        };
        let is_stale_key = |key: &IndexColumn| key.expression().is_some_and(|expr| expr.is_stale(view));
        let has_stale_key = self.partitioning.iter().flat_map(|by| &by.keys).any(is_stale_key);
        if !has_stale_key && !self.indexes.iter().any(|index| is_stale_index(index)) {
            return Ok(None);
        }
        let (mut table, routines) = (self.clone(), Arc::new(view.without_relations()));
        for index in table.indexes.iter_mut().filter(|index| is_stale_index(index)) {
            *index = index.rebind(&self.name, &self.columns, &routines, &|text| Ok(text.to_owned()))?;
        }
        for key in
            table.partitioning.iter_mut().filter(|_| has_stale_key).flat_map(|by| &mut Arc::make_mut(by).keys)
        {
            if let KeySource::Expr(expr) = &mut key.source {
                *expr = Arc::new(IndexExpr::from_text(expr.text(), &self.name, &self.columns, &routines)?);
            }
        }
        Ok(Some(table))
    }
}
