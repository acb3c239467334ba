//! Binds whole queries: WITH, the body, and the trailing ORDER BY, LIMIT and locking clauses.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast;
use sextant_parser::ast::QueryBody;
use sextant_session::parse::spelled_lock;
use sextant_values::{SqlError, SqlResult};

use super::from::scope_from_columns;
use super::locking::Locks;
use super::select::{Output, TrailingClauses, find_or_add_output, key_order, ordered_by, sort_key};
use super::{Binder, BoundQuery, TypedExpr};

impl Binder<'_> {
    pub fn bind_query(&mut self, query: &ast::Query) -> SqlResult<BoundQuery> {
        self.with(query.with.as_ref(), |binder| binder.body(query))
    }

    /// Binds the query of a cursor. Where possible, the IDs of the underlying table rows follow the output columns.
    pub fn bind_cursor_query(&mut self, query: &ast::Query) -> SqlResult<BoundQuery> {
        let QueryBody::Select(select) = &query.body else { return self.bind_query(query) };
        self.note_whole_rows(query);
        self.with(query.with.as_ref(), |binder| {
            let tail = TrailingClauses::of(query)?;
            let locks = Locks::of_select(&query.locking, select)?;
            binder.select(select, &tail, &locks.with_cursor_row_ids())
        })
    }

    /// Binds a query but leaves untyped literals and parameters in its select list as type unknown, for the caller to resolve.
    pub(super) fn query_with_unknowns(&mut self, query: &ast::Query) -> SqlResult<BoundQuery> {
        self.with(query.with.as_ref(), |binder| binder.open_body(query, true))
    }

    fn body(&mut self, query: &ast::Query) -> SqlResult<BoundQuery> {
        self.open_body(query, false)
    }

    fn open_body(&mut self, query: &ast::Query, open: bool) -> SqlResult<BoundQuery> {
        let tail = TrailingClauses { open, ..TrailingClauses::of(query)? };
        if let QueryBody::Select(select) = &query.body {
            self.note_whole_rows(query);
            let locks = Locks::of_select(&query.locking, select)?;
            return self.select(select, &tail, &locks);
        }
        if let Some(clause) = query.locking.first() {
            let with = match query.body {
                QueryBody::Values(_) => "VALUES",
                _ => "UNION/INTERSECT/EXCEPT",
            };
            let message = format!("{} is not allowed with {with}", spelled_lock(clause.strength));
            return Err(SqlError::new(sextant_values::sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let bound = self.bare_body(query, false)?;
        self.tail(bound, &tail, matches!(query.body, QueryBody::Values(_)))
    }

    /// Binds the ORDER BY and LIMIT of a set operation or VALUES, which can reference only the output columns.
    fn tail(
        &mut self,
        bound: BoundQuery,
        tail: &TrailingClauses<'_>,
        is_values: bool,
    ) -> SqlResult<BoundQuery> {
        let mut outputs: Vec<Output> = bound
            .columns
            .iter()
            .enumerate()
            .map(|(n, c)| Output { typed: TypedExpr::new(Expr::Column(n), c.ty), name: c.name.clone() })
            .collect();
        let shown = outputs.len();
        let scope = scope_from_columns(&bound.columns, &bound.domains, "");
        let mut keys = Vec::new();
        for item in tail.order {
            let (n, ty) = match self.output_reference(&item.value, &outputs[..shown], "ORDER BY")? {
                Some(n) => (n, outputs[n].typed.ty),
                None if is_values => {
                    let typed = self.expr(&item.value, &scope)?;
                    let typed = self.unknown_to_text(typed)?;
                    let ty = typed.ty;
                    (find_or_add_output(typed, &mut outputs), ty)
                }
                None => return Err(self.with_position(only_columns(), item.value.at)),
            };
            let ty = self.comparison_type(ty).map_err(|error| self.with_position(error, item.value.at))?;
            keys.push(sort_key(n, ordered_by(item, ty), key_order(item)?));
        }
        let mut rel = bound.rel;
        let is_wider = outputs.len() > shown;
        if is_wider {
            rel = Rel::Project(Box::new(rel), outputs.into_iter().map(|output| output.typed.expr).collect());
        }
        if !keys.is_empty() {
            rel = Rel::Sort(Box::new(rel), keys);
        }
        let mut rel = self.limit(rel, tail)?;
        if is_wider {
            rel = Rel::Project(Box::new(rel), (0..shown).map(Expr::Column).collect());
        }
        Ok(BoundQuery { rel, columns: bound.columns, domains: bound.domains })
    }
}

/// Returns the error for an ORDER BY item of a set operation that is not an output column.
fn only_columns() -> SqlError {
    let message = "invalid UNION/INTERSECT/EXCEPT ORDER BY clause";
    SqlError::new(sextant_values::sqlstate::FEATURE_NOT_SUPPORTED, message)
        .detail("Only result column names can be used, not expressions or functions.")
        .hint("Add the expression/function to every SELECT, or move the UNION into a FROM clause.")
}
