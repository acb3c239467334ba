//! Binds UNION, INTERSECT, EXCEPT and VALUES.

use sextant_catalog::limits;
use sextant_expr::rel::{Rel, SetOperation};
use sextant_expr::{Cast, Expr};
use sextant_parser::ast;
use sextant_parser::ast::{QueryBody, SetOperator};
use sextant_session::Column;
use sextant_values::cast::Context;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::locking::Locks;
use super::select::TrailingClauses;
use super::{Binder, BoundQuery, Scope, TypedExpr};

pub(super) const NO_SETS: &str = "set-returning functions are not allowed in VALUES";

impl Binder<'_> {
    /// Binds a query body without its WITH and trailing clauses. `part` means that it is a branch of a set operation, so the other
    /// branches determine the types of its literals.
    pub(super) fn bare_body(&mut self, query: &ast::Query, part: bool) -> SqlResult<BoundQuery> {
        match &query.body {
            QueryBody::Select(select) => {
                let tail = TrailingClauses { order: &[], limit: None, offset: None, ties: false, open: part };
                self.select(select, &tail, &Locks::none())
            }
            QueryBody::Values(rows) => self.values(rows),
            QueryBody::SetOperations { first, rest } => {
                let count = rest.len();
                limits::check_limit(
                    count,
                    limits::SET_OPERATIONS_MAX,
                    "too many set operations in one query",
                )?;
                let mut bound = self.set_operation_branch(first)?;
                for operation in rest {
                    let right = self.set_operation_branch(&operation.right)?;
                    if !(operation.all && operation.op == SetOperator::Union) {
                        self.tree_depth.add_relation_levels(1)?;
                    }
                    bound = self.set_operation(
                        operation.op,
                        operation.all,
                        (bound, first),
                        (right, &operation.right),
                    )?;
                }
                Ok(bound)
            }
        }
    }

    pub(super) fn set_operation_branch(&mut self, query: &ast::Query) -> SqlResult<BoundQuery> {
        self.nested(|binder| match is_bare(query) {
            true => binder.bare_body(query, true),
            false => binder.bind_query(query),
        })
    }

    fn values(&mut self, values: &[Vec<ast::Expr>]) -> SqlResult<BoundQuery> {
        let mut by_column: Vec<Vec<TypedExpr>> = Vec::new();
        for (n, row) in values.iter().enumerate() {
            let fields = self.without_sets(NO_SETS, |binder| binder.fields(row, &Scope::default()))?;
            if n == 0 {
                by_column.resize_with(fields.len(), Vec::new);
            } else if fields.len() != by_column.len() {
                return Err(self.values_length_error(row));
            }
            by_column.iter_mut().zip(fields).for_each(|(column, field)| column.push(field));
        }
        let width = by_column.len();
        let domains = by_column.iter().map(|column| TypedExpr::common_domain(column)).collect();
        let mut columns = Vec::with_capacity(width);
        let mut rows: Vec<Vec<Expr>> = values.iter().map(|_| Vec::with_capacity(width)).collect();
        for (n, column) in by_column.into_iter().enumerate() {
            let (exprs, ty) = self.unify(column, "VALUES")?;
            columns.push(Column::new(format!("column{}", n + 1), ty));
            for (row, expr) in rows.iter_mut().zip(exprs) {
                row.push(expr);
            }
        }
        Ok(BoundQuery { rel: Rel::Values { rows, width }, columns, domains })
    }

    /// Returns the error for a VALUES row whose length differs from that of the first row.
    pub(super) fn values_length_error(&self, row: &[ast::Expr]) -> SqlError {
        self.with_position(
            SqlError::syntax("VALUES lists must all be the same length"),
            row.first().map(ast::Expr::start_position),
        )
    }

    pub(super) fn set_operation(
        &mut self,
        op: SetOperator,
        all: bool,
        (left, left_text): (BoundQuery, &ast::Query),
        (right, right_text): (BoundQuery, &ast::Query),
    ) -> SqlResult<BoundQuery> {
        let (operation, word) = match op {
            SetOperator::Union => (SetOperation::Union, "UNION"),
            SetOperator::Intersect => (SetOperation::Intersect, "INTERSECT"),
            SetOperator::Except => (SetOperation::Except, "EXCEPT"),
        };
        if left.columns.len() != right.columns.len() {
            return Err(SqlError::syntax(format!("each {word} query must have the same number of columns")));
        }
        let mut types = Vec::new();
        for (a, b) in left.columns.iter().zip(&right.columns) {
            let ty = sextant_functions::common_type(&[a.ty, b.ty]).ok_or_else(|| {
                SqlError::new(
                    sqlstate::DATATYPE_MISMATCH,
                    format!(
                        "{word} types {} and {} cannot be matched",
                        self.type_display_name(a.ty),
                        self.type_display_name(b.ty)
                    ),
                )
            })?;
            let compares = !(all && operation == SetOperation::Union);
            types.push(ty.with_collation(self.collation_of_columns(a.ty, b.ty, compares)?));
        }
        let domains = (0..types.len()).map(|n| left.domain(n).merge(right.domain(n))).collect();
        let columns = left.columns.iter().zip(&types).map(|(c, ty)| Column::new(&c.name, *ty)).collect();
        let (left, right) =
            (self.settled(left, left_text, &types)?, self.settled(right, right_text, &types)?);
        let (left, right) = (converted(left, &types), converted(right, &types));
        let types =
            if all && operation == SetOperation::Union { types } else { self.equality_types(&types)? };
        let rel = match operation {
            SetOperation::Union if all => append(left, right),
            SetOperation::Union => Rel::Distinct(Box::new(append(undistinct(left, &types), right)), types),
            _ => Rel::SetOp { operation, all, left: Box::new(left), right: Box::new(right), types },
        };
        Ok(BoundQuery { rel, columns, domains })
    }

    /// Coerces the untyped literals and parameters in a query's output to `types`.
    fn settled(
        &mut self,
        mut query: BoundQuery,
        text: &ast::Query,
        types: &[SqlType],
    ) -> SqlResult<BoundQuery> {
        let Rel::Project(_, exprs) = &mut query.rel else { return Ok(query) };
        for (n, ((column, expr), ty)) in query.columns.iter_mut().zip(exprs).zip(types).enumerate() {
            if column.ty.oid == oids::UNKNOWN {
                let literal = TypedExpr::new(std::mem::replace(expr, Expr::Const(Datum::Null)), column.ty);
                let literal = TypedExpr { at: output_position(text, n, types.len()), ..literal };
                *expr = self.coerce(literal, *ty, Context::Implicit)?.expr;
                column.ty = *ty;
            }
        }
        Ok(query)
    }
}

/// Returns the source position of the select list item for output column `n`. `width` is the number of output
/// columns.
pub(super) fn output_position(query: &ast::Query, n: usize, width: usize) -> Option<ast::SourcePosition> {
    output_expr(query, n, width).map(ast::Expr::start_position)
}

/// Returns the select list expression for output column `n`, or `None` if a `*` hides it. `width` is the
/// number of output columns.
pub(super) fn output_expr(query: &ast::Query, n: usize, width: usize) -> Option<&ast::Expr> {
    let QueryBody::Select(select) = &query.body else { return None };
    let is_single = |target: &&ast::Target| {
        !matches!(target.value.kind, ast::ExprKind::Star(_) | ast::ExprKind::AllFields(_))
    };
    // A `*` shifts the items after it, so those are counted from the end.
    let from_end = || select.targets.iter().rev().take_while(is_single).nth(width.checked_sub(n + 1)?);
    let target = select.targets.iter().take_while(is_single).nth(n).or_else(from_end)?;
    Some(&target.value)
}

/// Whether a query has no WITH, ORDER BY, LIMIT, OFFSET or locking clause.
pub(super) fn is_bare(query: &ast::Query) -> bool {
    let ast::Query { with, body: _, order_by, limit, offset, locking, at: _ } = query;
    with.is_none() && order_by.is_empty() && limit.is_none() && offset.is_none() && locking.is_empty()
}

/// Appends `right` to `left`, flattening a chain of unions into one node.
fn append(left: Rel, right: Rel) -> Rel {
    match left {
        Rel::Append(mut inputs) => {
            inputs.push(right);
            Rel::Append(inputs)
        }
        left => Rel::Append(vec![left, right]),
    }
}

/// Drops a `Distinct` node that an enclosing UNION makes redundant.
fn undistinct(rel: Rel, types: &[SqlType]) -> Rel {
    match rel {
        Rel::Distinct(input, of) if of == types => *input,
        other => other,
    }
}

/// Casts a query's output columns to `types`.
fn converted(query: BoundQuery, types: &[SqlType]) -> Rel {
    if query.columns.iter().zip(types).all(|(c, ty)| c.ty.oid == ty.oid) {
        return query.rel;
    }
    let exprs = query
        .columns
        .iter()
        .zip(types)
        .enumerate()
        .map(|(n, (c, ty))| {
            if c.ty.oid == ty.oid {
                return Expr::Column(n);
            }
            Expr::Cast(Box::new(Cast {
                expr: Expr::Column(n),
                source_type: c.ty,
                target_type: *ty,
                explicit: false,
                is_compared: false,
                has_session_format: false,
                enum_type: None,
            }))
        })
        .collect();
    Rel::Project(Box::new(query.rel), exprs)
}
