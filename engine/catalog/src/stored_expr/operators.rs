//! Stores each use of a user-defined operator as a call of the operator by OID: `a === b` becomes `pg_proc."16400"(a, b)`.

use sextant_parser::ast::{Argument, Expr, ExprKind, FunctionCall, Literal, ObjectName, SourcePosition};

use super::{BinderResolutions, stored_routine_name};

/// Replaces the user-defined operators at the top of `expr` with calls. Its operands are left unchanged.
pub(super) fn replace_user_operators(expr: &mut Expr, resolutions: &BinderResolutions) {
    let resolved =
        |symbol: &str, at| resolutions.resolved_routine(&ObjectName { parts: vec![symbol.to_owned()], at });
    match &mut expr.kind {
        ExprKind::Unary { op, arg } => {
            if let Some(oid) = resolved(&op.symbol, expr.at) {
                *expr = call(oid, expr.at, vec![take(arg)]);
            }
        }
        ExprKind::Infix { first, rest }
            if rest.iter().any(|one| resolved(&one.op.symbol, one.at).is_some()) =>
        {
            let mut left = take(first);
            for one in std::mem::take(rest) {
                left = match resolved(&one.op.symbol, one.at) {
                    Some(oid) => call(oid, one.at, vec![left, one.right]),
                    None => {
                        Expr { at: one.at, kind: ExprKind::Infix { first: Box::new(left), rest: vec![one] } }
                    }
                };
            }
            *expr = left;
        }
        _ => {}
    }
}

fn take(expr: &mut Expr) -> Expr {
    let at = expr.at;
    std::mem::replace(expr, Expr { kind: ExprKind::Literal(Literal::Null), at })
}

fn call(oid: u32, at: SourcePosition, operands: Vec<Expr>) -> Expr {
    let args = operands.into_iter().map(|value| Argument { name: None, at: value.at, value }).collect();
    let call = FunctionCall {
        name: ObjectName { parts: stored_routine_name(oid), at },
        args,
        star: false,
        variadic: false,
        distinct: false,
        order_by: Vec::new(),
        within_group: Vec::new(),
        filter: None,
        over: None,
        spelled: None,
    };
    Expr { kind: ExprKind::Call(Box::new(call)), at }
}
