//! Binds subqueries in expressions, and row comparisons.

use std::sync::Arc;

use sextant_expr::rel::{CorrelatedSubquery, Rel, SubPlan, Subquery, SubqueryKind};
use sextant_expr::{Arm, Expr, InListId, Quantified, SimpleCase};
use sextant_parser::ast;
use sextant_parser::ast::ExprKind;
use sextant_planner::{is_worth_looking_up, share_fixed_keys};
use sextant_session::session::debug_switches::RewriteMode;
use sextant_values::cast::Context;
use sextant_values::{Comparison, Datum, RowShape, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::{Binder, BoundQuery, Scope, TypedExpr};

impl Binder<'_> {
    /// Binds a subquery with `scope` as its enclosing query level. Also returns its outer references.
    pub(super) fn subquery(
        &mut self,
        query: &ast::Query,
        scope: &Scope,
    ) -> SqlResult<(BoundQuery, Vec<Expr>)> {
        self.within_expressions += 1;
        let bound = self.with_outer_scope(scope, |binder| binder.nested(|binder| binder.bind_query(query)));
        self.within_expressions -= 1;
        if let Ok((bound, _)) = &bound {
            self.note_in(|notes| {
                notes.subquery_types.extend(bound.columns.first().map(|first| (query.at.0, first.ty)))
            });
        }
        bound
    }

    /// Returns the expression that evaluates a subquery. An uncorrelated subquery runs at most once.
    pub(super) fn subquery_expr(&mut self, subquery: Subquery, args: Vec<Expr>) -> Expr {
        let is_list = subquery.kind == SubqueryKind::List;
        if args.is_empty() && (is_list || subquery.rel.working_tables().is_empty()) {
            self.subqueries.push(subquery);
            return Expr::Subquery(self.subqueries.len() - 1);
        }
        let query = Arc::new(CorrelatedSubquery::new(subquery, self.ctx.execution_paths().rewrites));
        Expr::SubPlan(Box::new(SubPlan { query, outer_refs: args }))
    }

    /// Runs `bind` for an expression that may never be evaluated, such as a CASE branch.
    pub(super) fn conditionally<T>(&mut self, bind: impl FnOnce(&mut Self) -> T) -> T {
        let before = std::mem::replace(&mut self.is_conditional, true);
        let bound = bind(self);
        self.is_conditional = before;
        bound
    }

    /// Binds a scalar subquery, `(SELECT ...)`.
    pub(super) fn scalar_subquery(&mut self, query: &ast::Query, scope: &Scope) -> SqlResult<TypedExpr> {
        let (bound, args) = self.subquery(query, scope)?;
        let [column] = &bound.columns[..] else {
            return Err(SqlError::syntax("subquery must return only one column"));
        };
        let (ty, domain) = (column.ty, bound.domain(0));
        let scalar = Subquery { rel: bound.rel, kind: SubqueryKind::Scalar, ty };
        Ok(TypedExpr::new(self.subquery_expr(scalar, args), ty).with_domain(domain))
    }

    /// Binds `ARRAY(SELECT ...)`.
    pub(super) fn array_of_query(&mut self, query: &ast::Query, scope: &Scope) -> SqlResult<TypedExpr> {
        let (bound, args) = self.subquery(query, scope)?;
        let [column] = &bound.columns[..] else {
            return Err(SqlError::syntax("subquery must return only one column"));
        };
        let ty = column.ty;
        if let Some(nested) = self.nested_array_type(ty, bound.domain(0)) {
            let domain = bound.domain(0);
            let elements = Subquery { rel: bound.rel, kind: SubqueryKind::Elements, ty };
            return Ok(TypedExpr::new(self.subquery_expr(elements, args), nested).with_domain(domain));
        }
        let result = if ty.is_array() { Some(ty) } else { ty.without_modifier().array() };
        let result = result.ok_or_else(|| {
            let message = format!("could not find array type for data type {}", self.type_display_name(ty));
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })?;
        let domain = self.element_domain(bound.domain(0));
        let array = Subquery { rel: bound.rel, kind: SubqueryKind::Array, ty };
        Ok(TypedExpr::new(self.subquery_expr(array, args), result).with_domain(domain))
    }

    /// Binds a single-row subquery and returns one expression per column. The subquery runs once for all of them.
    pub(super) fn row_subquery(&mut self, query: &ast::Query, scope: &Scope) -> SqlResult<Vec<TypedExpr>> {
        let (bound, args) = self.subquery(query, scope)?;
        let types: Vec<SqlType> = bound.columns.iter().map(|column| column.ty).collect();
        let subquery = Subquery { rel: as_rows(bound), kind: SubqueryKind::Scalar, ty: SqlType::RECORD };
        let row = self.subquery_expr(subquery, args);
        Ok(fields_of(&row, &types))
    }

    /// Binds `value IN (SELECT ...)`, with one or several columns.
    pub(super) fn in_subquery(
        &mut self,
        needle: &ast::Expr,
        query: &ast::Query,
        not: bool,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        if let ExprKind::Row { fields, .. } = &needle.kind {
            let op = if not { Comparison::Ne } else { Comparison::Eq };
            return self.row_quantified(fields, op, not, query, scope);
        }
        let needle = self.expr(needle, scope)?;
        let (bound, args) = self.subquery(query, scope)?;
        let [column] = &bound.columns[..] else {
            return Err(SqlError::syntax("subquery has too many columns"));
        };
        let element = TypedExpr::new(Expr::Column(0), column.ty).with_domain(bound.domain(0));
        if self.implied_operator("=", [&needle, &element]).is_some() {
            let any = self.quantified_rows(("=", false), needle, (bound, args))?;
            return Ok(if not { condition(Expr::Not(Box::new(any.expr))) } else { any });
        }
        let (needle, element, ty) = self.coerce_for_comparison("=", needle, element)?;
        // The subquery's values are looked up with the collation of the comparison.
        let column = SqlType { collation: ty.collation, ..column.ty };
        // A cast of the subquery's values is evaluated inside the subquery.
        let (rel, column) = match element {
            Expr::Column(0) => (bound.rel, column),
            element => (Rel::Project(Box::new(bound.rel), vec![element]), ty),
        };
        if args.is_empty() {
            self.subqueries.push(Subquery { rel, kind: SubqueryKind::List, ty: column });
            let list = self.subqueries.len() - 1;
            return Ok(condition(Expr::InSubquery(Box::new(needle), list, ty, not)));
        }
        let elements = Subquery { rel, kind: SubqueryKind::Elements, ty: column };
        let array = self.subquery_expr(elements, args);
        let any = equals_any(needle, array, ty);
        Ok(condition(if not { Expr::Not(Box::new(any)) } else { any }))
    }

    /// Applies [`share_fixed_keys`] to a condition whose subqueries begin at number `first`.
    pub(super) fn with_fixed_keys(&mut self, condition: Expr, first: usize) -> Expr {
        if self.db.is_none() || self.describe_only || self.ctx.execution_paths().rewrites == RewriteMode::Off
        {
            return condition;
        }
        share_fixed_keys(condition, &mut self.subqueries, first)
    }

    /// Turns the uncorrelated IN subqueries among the conjuncts of a WHERE clause into subplans if they are large and indexed. The
    /// planner then joins them instead of reading all their rows.
    pub(super) fn prefer_semi_joins(&mut self, condition: &mut Expr) {
        let rewrites = self.ctx.execution_paths().rewrites;
        // A subplan inside another subquery would keep that one from becoming a join.
        if self.db.is_none()
            || self.describe_only
            || self.within_expressions > 0
            || rewrites == RewriteMode::Off
        {
            return;
        }
        let conjuncts = match condition {
            Expr::And(parts) => &mut parts[..],
            one => std::slice::from_mut(one),
        };
        for conjunct in conjuncts.iter_mut().rev() {
            let Expr::InSubquery(needle, n, ty, false) = conjunct else { continue };
            let (n, list) = (*n, &mut self.subqueries[*n]);
            if needle.is_runtime_constant() || needle.is_costly() || needle.is_volatile() {
                continue;
            }
            let mut rel = list.rel.clone();
            if let Rel::Distinct(input, types) = &rel
                && types.iter().all(|distinct| distinct.oid == ty.oid && distinct.has_same_equality(*ty))
            {
                rel = (**input).clone();
            }
            if !is_worth_looking_up(&rel, *ty, rewrites) {
                continue;
            }
            // Later subqueries keep their numbers, so an empty one takes this one's place.
            list.rel = Rel::Values { rows: Vec::new(), width: 1 };
            let elements = Subquery { rel, kind: SubqueryKind::Elements, ty: list.ty };
            self.subqueries.truncate(if n + 1 == self.subqueries.len() { n } else { usize::MAX });
            let query = Arc::new(CorrelatedSubquery::new(elements, rewrites));
            let array = Expr::SubPlan(Box::new(SubPlan { query, outer_refs: Vec::new() }));
            *conjunct = equals_any((**needle).clone(), array, *ty);
        }
    }

    /// Binds `left op ANY (SELECT ...)` and `left op ALL (SELECT ...)`.
    pub(super) fn quantified_subquery(
        &mut self,
        (symbol, all): (&str, bool),
        left: &ast::Expr,
        query: &ast::Query,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        if let (ExprKind::Row { fields, .. }, Some(op)) = (&left.kind, Comparison::from_symbol(symbol)) {
            return self.row_quantified(fields, op, all, query, scope);
        }
        let left = self.expr(left, scope)?;
        let rows = self.subquery(query, scope)?;
        self.quantified_rows((symbol, all), left, rows)
    }

    /// Compares a value with each row of a bound subquery.
    fn quantified_rows(
        &mut self,
        (symbol, all): (&str, bool),
        left: TypedExpr,
        (bound, args): (BoundQuery, Vec<Expr>),
    ) -> SqlResult<TypedExpr> {
        let [column] = &bound.columns[..] else {
            return Err(SqlError::syntax("subquery has too many columns"));
        };
        let (ty, domain) = (column.ty, bound.domain(0));
        let left = match left.ty.oid {
            oids::UNKNOWN => self.coerce(left, ty.without_modifier(), Context::Implicit)?.with_domain(domain),
            _ => left,
        };
        let test = self.implied_comparison(
            symbol,
            TypedExpr::new(Expr::Column(0), left.ty).with_domain(left.domain),
            TypedExpr::new(Expr::Column(1), ty).with_domain(domain),
        )?;
        let test = self.condition(test, "ANY/ALL")?;
        let elements = Subquery { rel: bound.rel, kind: SubqueryKind::Elements, ty };
        let array = self.subquery_expr(elements, args);
        Ok(condition(Expr::Quantified(Box::new(Quantified {
            in_list_id: InListId::generate(),
            requires_all: all,
            is_subquery: true,
            left_operand: left.expr,
            array,
            comparison: test,
        }))))
    }

    /// Binds ANY or ALL with a row on the left. The subquery is always a subplan, so the planner can turn the condition into a
    /// join.
    fn row_quantified(
        &mut self,
        fields: &[ast::Expr],
        op: Comparison,
        all: bool,
        query: &ast::Query,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let left = self.fields(fields, scope)?;
        let (bound, args) = self.subquery(query, scope)?;
        if left.len() != bound.columns.len() {
            let what = if left.len() > bound.columns.len() { "few" } else { "many" };
            return Err(SqlError::syntax(format!("subquery has too {what} columns")));
        }
        let types: Vec<SqlType> = bound.columns.iter().map(|column| column.ty).collect();
        let settle = |(value, ty): (TypedExpr, &SqlType)| match value.ty.oid {
            oids::UNKNOWN => self.coerce(value, ty.without_modifier(), Context::Implicit),
            _ => Ok(value),
        };
        let left = left.into_iter().zip(&types).map(settle).collect::<SqlResult<Vec<TypedExpr>>>()?;
        let left_types: Vec<SqlType> = left.iter().map(|value| value.ty).collect();
        let test = self.compare_rows(
            op,
            fields_of(&Expr::Column(0), &left_types),
            fields_of(&Expr::Column(1), &types),
        )?;
        let elements = Subquery { rel: as_rows(bound), kind: SubqueryKind::Elements, ty: SqlType::RECORD };
        let query = Arc::new(CorrelatedSubquery::new(elements, self.ctx.execution_paths().rewrites));
        let left = Expr::Row(
            Arc::new(RowShape::anonymous(&left_types)),
            left.into_iter().map(|value| value.expr).collect(),
        );
        let array = Expr::SubPlan(Box::new(SubPlan { query, outer_refs: args }));
        let test = test.expr;
        Ok(condition(Expr::Quantified(Box::new(Quantified {
            in_list_id: InListId::generate(),
            requires_all: all,
            is_subquery: true,
            left_operand: left,
            array,
            comparison: test,
        }))))
    }

    /// Binds one side of a row comparison, `(a, b)` or a subquery, and returns its fields.
    pub(super) fn row_fields(&mut self, row: &ast::Expr, scope: &Scope) -> SqlResult<Option<Vec<TypedExpr>>> {
        match &row.kind {
            ExprKind::Row { fields, .. } => self.fields(fields, scope).map(Some),
            ExprKind::Subquery(query) => self.row_subquery(query, scope).map(Some),
            _ => Ok(None),
        }
    }

    /// Binds the row comparison `(a, b) op (c, d)`, which is decided by the first pair that differs.
    pub(super) fn compare_rows(
        &mut self,
        op: Comparison,
        left: Vec<TypedExpr>,
        right: Vec<TypedExpr>,
    ) -> SqlResult<TypedExpr> {
        if left.len() != right.len() {
            return Err(SqlError::syntax("unequal number of entries in row expressions"));
        }
        if left.is_empty() {
            let message = "cannot compare rows of zero length";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let pairs: Vec<(TypedExpr, TypedExpr)> = left.into_iter().zip(right).collect();
        if matches!(op, Comparison::Eq | Comparison::Ne) {
            let parts = pairs
                .into_iter()
                .map(|(a, b)| self.implied_comparison(op.symbol(), a, b).map(|typed| typed.expr));
            let mut parts = parts.collect::<SqlResult<Vec<Expr>>>()?;
            return Ok(condition(match (parts.len(), op) {
                (1, _) => parts.remove(0),
                (_, Comparison::Eq) => Expr::And(parts),
                _ => Expr::Or(parts),
            }));
        }
        // a < c OR a = c AND (b < d OR ...)
        let strict = match op {
            Comparison::Le => Comparison::Lt,
            Comparison::Ge => Comparison::Gt,
            strict => strict,
        };
        self.tree_depth.add_expression_levels(2 * pairs.len())?;
        let mut result: Option<Expr> = None;
        for (a, b) in pairs.into_iter().rev() {
            result = Some(match result {
                None => self.implied_comparison(op.symbol(), a, b)?.expr,
                Some(rest) if a.expr.is_volatile() || b.expr.is_volatile() => {
                    self.compare_fields_once(strict, [a, b], rest)?
                }
                Some(rest) => {
                    let first = self.implied_comparison(strict.symbol(), a.clone(), b.clone())?.expr;
                    let same = self.implied_comparison("=", a, b)?.expr;
                    let mut both = vec![same];
                    rest.collect_conjuncts(&mut both);
                    Expr::Or(vec![first, Expr::And(both)])
                }
            });
        }
        result.map(condition).ok_or_else(|| SqlError::internal("cannot compare rows of zero length"))
    }

    /// Binds `a op b OR a = b AND rest` so that `a` and `b` are evaluated once.
    fn compare_fields_once(&mut self, op: Comparison, pair: [TypedExpr; 2], rest: Expr) -> SqlResult<Expr> {
        let [a, b] = [0, 1].map(|n| match pair[n].ty.oid {
            oids::UNKNOWN => pair[n].clone(),
            _ => TypedExpr { expr: Expr::Field(Box::new(Expr::Column(0)), n), ..pair[n].clone() },
        });
        let holds = self.implied_comparison(op.symbol(), a.clone(), b.clone())?.expr;
        let equal = self.implied_comparison("=", a, b)?.expr;
        let boolean = |value| Expr::Const(Datum::Bool(value));
        let arm = |converted, when, then| Arm { converted, ty: SqlType::BOOL, when: boolean(when), then };
        let shape = Arc::new(RowShape::anonymous(&[pair[0].ty, pair[1].ty]));
        Ok(Expr::Switch(Box::new(SimpleCase {
            operand: Expr::Row(shape, pair.map(|field| field.expr).into()),
            arms: vec![
                arm(holds, true, boolean(true)),
                arm(equal.clone(), true, rest),
                arm(equal, false, boolean(false)),
            ],
            else_result: Some(Expr::Const(Datum::Null)),
        })))
    }
}

fn condition(expr: Expr) -> TypedExpr {
    TypedExpr::new(expr, SqlType::BOOL)
}

/// Wraps each output row of a query in a single record value.
fn as_rows(bound: BoundQuery) -> Rel {
    let types: Vec<SqlType> = bound.columns.iter().map(|column| column.ty).collect();
    let fields = (0..types.len()).map(Expr::Column).collect();
    let row = Expr::Row(Arc::new(RowShape::anonymous(&types)), fields);
    Rel::Project(Box::new(bound.rel), vec![row])
}

fn fields_of(row: &Expr, types: &[SqlType]) -> Vec<TypedExpr> {
    let field = |(n, ty): (usize, &SqlType)| TypedExpr::new(Expr::Field(Box::new(row.clone()), n), *ty);
    types.iter().enumerate().map(field).collect()
}

/// Returns the condition that `needle` equals one of the `elements` of a subquery, compared as type `ty`.
fn equals_any(needle: Expr, elements: Expr, ty: SqlType) -> Expr {
    Expr::Quantified(Box::new(Quantified {
        in_list_id: InListId::generate(),
        requires_all: false,
        is_subquery: true,
        left_operand: needle,
        array: elements,
        comparison: Expr::Compare(Comparison::Eq, ty, Box::new((Expr::Column(0), Expr::Column(1)))),
    }))
}
