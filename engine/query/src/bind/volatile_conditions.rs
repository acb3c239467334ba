//! Gives conditions with volatile calls the form that they have in PostgreSQL, which decides how often the
//! calls run.

use sextant_expr::Expr;
use sextant_values::{Datum, RowShape, SqlResult, SqlType};

use super::{Binder, TypedExpr};

fn collect_disjuncts(expr: Expr, all: &mut Vec<Expr>) {
    match expr {
        Expr::Or(parts) => parts.into_iter().for_each(|part| collect_disjuncts(part, all)),
        other => all.push(other),
    }
}

/// Rewrites a volatile `a AND b OR a AND c` in WHERE, ON or HAVING as `a AND (b OR c)`.
pub(super) fn factor_volatile_or(condition: Expr) -> Expr {
    let mut branches = Vec::new();
    match condition {
        Expr::And(parts) => return Expr::And(parts.into_iter().map(factor_volatile_or).collect()),
        Expr::Or(_) if condition.is_volatile() => collect_disjuncts(condition, &mut branches),
        other => return other,
    }
    let conjuncts = |branch: Expr| {
        let mut parts = Vec::new();
        factor_volatile_or(branch).collect_conjuncts(&mut parts);
        parts
    };
    let branches: Vec<Vec<Expr>> = branches.into_iter().map(conjuncts).collect();
    let mut shared: Vec<Expr> = Vec::new();
    for part in branches.iter().min_by_key(|parts| parts.len()).into_iter().flatten() {
        if !shared.contains(part) && branches.iter().all(|parts| parts.contains(part)) {
            shared.push(part.clone());
        }
    }
    // A branch that has nothing else makes the rest true.
    let rest: Option<Vec<Expr>> = branches
        .into_iter()
        .map(|parts| Expr::from_conjuncts(parts.into_iter().filter(|part| !shared.contains(part)).collect()))
        .collect();
    shared.extend(rest.map(Expr::Or));
    shared.sort_by_key(Expr::is_costly);
    Expr::from_conjuncts(shared).unwrap_or(Expr::Const(Datum::Bool(true)))
}

/// Builds IS NULL or IS NOT NULL. The test of a volatile row constructor stops at the field that decides it.
pub(super) fn null_test(value: Expr, not: bool) -> Expr {
    match value {
        Expr::Row(shape, fields) if fields.iter().any(Expr::is_volatile) => {
            // Each field stays in a row, so that a composite one is not itself tested field by field.
            let tests = fields.into_iter().zip(&shape.fields).map(|(value, field)| {
                let row = Expr::Row(RowShape::anonymous(&[field.ty]).into(), vec![value]);
                Expr::IsNull(not, Box::new(row))
            });
            Expr::And(tests.collect())
        }
        value => Expr::IsNull(not, Box::new(value)),
    }
}

impl Binder<'_> {
    /// Binds `needle IN (items)`. A volatile `needle` is evaluated again for each item that reads a column.
    pub(super) fn written_in_list(
        &mut self,
        needle: TypedExpr,
        items: Vec<TypedExpr>,
        not: bool,
    ) -> SqlResult<TypedExpr> {
        let is_fixed = |item: &TypedExpr| !item.expr.any_subexpr(&mut |part| matches!(part, Expr::Column(_)));
        if self.notes.is_some() || !needle.expr.is_volatile() || items.iter().all(is_fixed) {
            return self.in_list(needle, items, not);
        }
        let has_list = items.iter().filter(|item| is_fixed(item)).count() > 1;
        let (list, single): (Vec<_>, Vec<_>) = items.into_iter().partition(|item| has_list && is_fixed(item));
        let mut parts = Vec::new();
        for items in has_list.then_some(list).into_iter().chain(single.into_iter().map(|item| vec![item])) {
            parts.push(self.in_list(needle.clone(), items, not)?.expr);
        }
        Ok(TypedExpr::new(if not { Expr::And(parts) } else { Expr::Or(parts) }, SqlType::BOOL))
    }
}
