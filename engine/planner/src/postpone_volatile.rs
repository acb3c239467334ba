//! Postpones volatile select list expressions until after the sort, so that they are not evaluated for rows that LIMIT discards.

use sextant_expr::rel::Rel;
use sextant_expr::{Expr, SortKey};
use sextant_values::Datum;

/// Builds a sort, moving the input's volatile columns above it unless they are sort keys.
pub(super) fn above_sort(input: Rel, keys: Vec<SortKey>) -> Rel {
    let Rel::Project(inner, mut exprs) = input else { return Rel::Sort(Box::new(input), keys) };
    let inner = match sort_below(inner, &exprs, &keys) {
        Ok(sorted) => return Rel::Project(sorted, exprs),
        Err(inner) => inner,
    };
    let mut sorted_by = Vec::new();
    keys.iter().for_each(|key| key.expr.collect_columns(&mut sorted_by));
    let width = exprs.len();
    let (mut late, mut looked_at) = (Vec::new(), Vec::new());
    for (n, expr) in exprs.iter_mut().enumerate() {
        if expr.is_volatile() && !sorted_by.contains(&n) {
            expr.collect_columns(&mut looked_at);
            late.push((n, std::mem::replace(expr, Expr::Const(Datum::Null))));
        }
    }
    if late.is_empty() {
        return Rel::Sort(Box::new(Rel::Project(inner, exprs)), keys);
    }
    looked_at.sort_unstable();
    looked_at.dedup();
    exprs.extend(looked_at.iter().copied().map(Expr::Column));
    let mut all: Vec<Expr> = (0..width).map(Expr::Column).collect();
    for (n, mut expr) in late {
        expr.shift_columns(&|column| width + looked_at.partition_point(|known| *known < column));
        all[n] = expr;
    }
    Rel::Project(Box::new(Rel::Sort(Box::new(Rel::Project(inner, exprs)), keys)), all)
}

/// Moves the sort below set-returning functions if its keys do not use their results.
fn sort_below(inner: Box<Rel>, exprs: &[Expr], keys: &[SortKey]) -> Result<Box<Rel>, Box<Rel>> {
    let Rel::ProjectSet(input, sets) = *inner else { return Err(inner) };
    let width = input.width();
    let mut below = keys.to_vec();
    below.iter_mut().for_each(|key| key.expr.substitute_columns(exprs));
    let is_below = |key: &SortKey| {
        let mut columns = Vec::new();
        key.expr.collect_columns(&mut columns);
        columns.iter().all(|n| *n < width) && !key.expr.is_volatile() && !key.expr.may_suspend()
    };
    match below.iter().all(is_below) {
        true => Ok(Box::new(Rel::ProjectSet(Box::new(Rel::Sort(input, below)), sets))),
        false => Err(Box::new(Rel::ProjectSet(input, sets))),
    }
}

/// Builds a LIMIT below a projection with volatile expressions.
pub(super) fn above_limit(input: Rel, limit: Option<Expr>, offset: Option<Expr>) -> Rel {
    let input = match input {
        Rel::Sort(inner, keys) => above_sort(*inner, keys),
        other => other,
    };
    let known = |count: &Option<Expr>| match count {
        Some(Expr::Const(Datum::Int8(count))) => Some(*count),
        _ => None,
    };
    if let (Some(count), Some(skipped)) = (known(&limit), known(&offset)) {
        return match input {
            // The expressions are still evaluated for the rows that OFFSET skips.
            Rel::Project(inner, exprs)
                if exprs.iter().any(Expr::is_volatile) && !matches!(*inner, Rel::Limit { .. }) =>
            {
                let most = Some(Expr::Const(Datum::Int8(count.saturating_add(skipped))));
                let inner = Box::new(Rel::Limit { input: inner, limit: most, offset: None });
                Rel::Limit { input: Box::new(Rel::Project(inner, exprs)), limit, offset }
            }
            input => Rel::Limit { input: Box::new(input), limit, offset },
        };
    }
    match input {
        Rel::Project(inner, exprs) if offset.is_none() && exprs.iter().any(Expr::is_volatile) => {
            Rel::Project(Box::new(Rel::Limit { input: inner, limit, offset }), exprs)
        }
        input => Rel::Limit { input: Box::new(input), limit, offset },
    }
}
