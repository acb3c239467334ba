//! Puts the values of a statement's parameters into its conditions, for a custom plan. The values replace the parameters only after
//! a condition has been bound, so they cannot change how names and types are resolved.

use sextant_expr::{Expr, immutable};
use sextant_values::Datum;

use super::Binder;

impl Binder<'_> {
    /// Replaces the parameters in a condition or row count with their values, if these are known.
    pub(super) fn with_parameter_values(&self, mut expr: Expr) -> Expr {
        let is_inlined = self.inlined_arguments.is_some();
        // In stored text, parameters are not those of the statement.
        if (is_inlined || !self.parameter_values.is_empty()) && self.source.is_some() {
            substitute(&mut expr, self.parameter_values, is_inlined);
        }
        expr
    }
}

/// Replaces parameters and simplifies the expressions around them. Returns whether there were any.
/// In the body of an inlined function, any constant may have been a parameter.
fn substitute(expr: &mut Expr, values: &[Datum], is_inlined: bool) -> bool {
    if matches!(expr, Expr::Const(_)) {
        return is_inlined;
    }
    if let Expr::Param(n) = expr
        && let Some(value) = values.get(*n)
    {
        *expr = Expr::Const(value.clone());
        return true;
    }
    let (mut has_changed, mut is_constant) = (false, true);
    expr.for_each_child_mut(&mut |part| {
        has_changed |= substitute(part, values, is_inlined);
        is_constant &= matches!(part, Expr::Const(_));
    });
    if !has_changed {
        return false;
    }
    let simplified = match expr {
        Expr::And(parts) => without_constants(parts, false),
        Expr::Or(parts) => without_constants(parts, true),
        Expr::Coalesce(parts) => without_leading_nulls(parts),
        Expr::Case(arms, otherwise) => decided_branch(arms, otherwise),
        Expr::InSubquery(..) | Expr::Row(..) => None,
        _ if is_constant => immutable::constant(expr).map(Expr::Const),
        _ => None,
    };
    if let Some(simplified) = simplified {
        *expr = simplified;
    }
    true
}

/// Removes the boolean constants from an AND or OR, whose result is `decisive` if any operand is. Returns the expression that
/// replaces the whole, if any.
fn without_constants(parts: &mut Vec<Expr>, decisive: bool) -> Option<Expr> {
    let constant = |value| Expr::Const(Datum::Bool(value));
    if parts.contains(&constant(decisive)) {
        return Some(constant(decisive));
    }
    parts.retain(|part| *part != constant(!decisive));
    (parts.len() <= 1).then(|| parts.pop().unwrap_or(constant(!decisive)))
}

/// Returns the branch of a CASE that its constant conditions select, if they do.
fn decided_branch(arms: &[(Expr, Expr)], otherwise: &Expr) -> Option<Expr> {
    match arms.iter().find(|(when, _)| !matches!(when, Expr::Const(Datum::Null | Datum::Bool(false)))) {
        Some((Expr::Const(_), then)) => Some(then.clone()),
        Some(_) => None,
        None => Some(otherwise.clone()),
    }
}

fn without_leading_nulls(parts: &[Expr]) -> Option<Expr> {
    let first = parts.iter().position(|part| *part != Expr::Const(Datum::Null))?;
    (first + 1 == parts.len() || matches!(parts[first], Expr::Const(_))).then(|| parts[first].clone())
}
