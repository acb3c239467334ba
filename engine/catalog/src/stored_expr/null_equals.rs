//! Rewrites `x = NULL` as `x IS NULL`, for the setting `transform_null_equals`.

use sextant_parser::ast::{Expr, ExprKind, InfixOperation, Literal};

fn is_null(expr: &Expr) -> bool {
    matches!(expr.kind, ExprKind::Literal(Literal::Null))
}

/// Whether a chain of infix operators ends in an unqualified `=` that has the literal NULL on either side.
pub fn is_null_equality(first: &Expr, rest: &[InfixOperation]) -> bool {
    rest.split_last().is_some_and(|(last, before)| {
        (is_null(&last.right) || before.is_empty() && is_null(first))
            && &*last.op.symbol == "="
            && last.op.qualifier.is_empty()
    })
}

/// Returns the IS NULL test for a chain that satisfies [`is_null_equality`].
pub fn rewrite_as_null_test(first: &Expr, rest: &[InfixOperation]) -> Option<ExprKind> {
    let (last, before) = rest.split_last().filter(|_| is_null_equality(first, rest))?;
    let arg = match before {
        [] if is_null(first) => last.right.clone(),
        [] => first.clone(),
        _ => Expr {
            kind: ExprKind::Infix { first: first.clone().into(), rest: before.to_vec() },
            at: first.at,
        },
    };
    Some(ExprKind::IsNull { arg: arg.into(), negated: false })
}
