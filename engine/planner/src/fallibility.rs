//! Determines whether an expression can raise an error for some rows. A rewrite may evaluate an expression for rows that the query
//! does not need only if it cannot fail. Anything not recognized here is assumed to be able to fail.

use sextant_expr::rel::{AggregateCall, Rel};
use sextant_expr::{Cast, Expr};
use sextant_values::operators::{ADD, MUL, SUB};
use sextant_values::{SqlType, oids};

/// Text functions that never fail.
const TOTAL_FUNCTIONS: [&str; 6] = ["lower", "upper", "length", "btrim", "ltrim", "rtrim"];

pub(super) fn may_fail(expr: &Expr) -> bool {
    may_fail_as(expr, None)
}

/// Whether `expr` can fail. `ty` is its type, if known.
fn may_fail_as(expr: &Expr, ty: Option<SqlType>) -> bool {
    let is_numeric = ty.is_some_and(|ty| ty.oid == oids::NUMERIC);
    match expr {
        // A stable expression has the same result for all rows, so evaluating it for additional rows cannot cause a new error.
        // A routine is excepted, because raising an error may be its purpose in a branch that no row takes.
        _ if expr.is_runtime_constant() => expr.is_costly(),
        Expr::Column(_) => false,
        Expr::Compare(_, ty, pair) | Expr::Distinct(_, ty, pair) => {
            may_fail_as(&pair.0, Some(*ty)) || may_fail_as(&pair.1, Some(*ty))
        }
        // Treat this numeric arithmetic as unable to fail, because it overflows only beyond 131,072 digits.
        Expr::Binary(operator, pair)
            if is_numeric && [&ADD, &SUB, &MUL].iter().any(|op| std::ptr::eq(*op, *operator)) =>
        {
            may_fail_as(&pair.0, ty) || may_fail_as(&pair.1, ty)
        }
        Expr::Cast(cast) => !widens(cast) || may_fail_as(&cast.expr, Some(cast.source_type)),
        Expr::Coalesce(parts) => parts.iter().any(|part| may_fail_as(part, ty)),
        Expr::Case(whens, otherwise) => {
            whens.iter().any(|(when, then)| may_fail(when) || may_fail_as(then, ty))
                || may_fail_as(otherwise, ty)
        }
        Expr::Call(call) => {
            let is_total = match (call.function.name, &call.args[..]) {
                ("~~" | "!~~" | "~~*" | "!~~*", [_, pattern]) => pattern.is_runtime_constant(),
                (name, [_]) => TOTAL_FUNCTIONS.contains(&name),
                _ => false,
            };
            !is_total || call.args.iter().any(may_fail)
        }
        Expr::Quantified(of) if of.membership_test_type().is_some() => {
            may_fail(&of.left_operand) || may_fail(&of.array)
        }
        Expr::And(_)
        | Expr::Or(_)
        | Expr::Not(_)
        | Expr::IsNull(..)
        | Expr::IsBool(..)
        | Expr::In(..)
        | Expr::InSubquery(..)
        | Expr::MinMax(..)
        | Expr::Row(..)
        | Expr::Field(..) => {
            let mut found = false;
            expr.for_each_child(&mut |part| found = found || may_fail(part));
            found
        }
        _ => true,
    }
}

fn is_integer(ty: SqlType) -> bool {
    matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8)
}

/// Whether the target type has room for every value of the source type.
fn widens(cast: &Cast) -> bool {
    let (from, to) = (cast.source_type, cast.target_type);
    let fits = match to.oid {
        oids::INT4 | oids::INT8 => is_integer(from) && from.len() <= to.len(),
        oids::NUMERIC | oids::FLOAT8 => is_integer(from) || from.oid == to.oid || from.oid == oids::FLOAT4,
        oids::TEXT | oids::VARCHAR | oids::BPCHAR => true,
        // Treat a cast from date as safe, because only dates after the year 294,276 are out of range.
        oids::TIMESTAMP | oids::TIMESTAMPTZ => from.oid == oids::DATE,
        _ => false,
    };
    fits && to.typmod < 0
}

/// Whether an aggregate call or its arguments can fail. Sums of floats, intervals and money can overflow.
pub(super) fn call_may_fail(call: &AggregateCall) -> bool {
    let ty = call.arg_types.first().copied();
    let is_total = match call.aggregate.name {
        "count" | "min" | "max" | "bool_and" | "bool_or" | "every" => true,
        "sum" | "avg" => ty.is_some_and(|ty| is_integer(ty) || ty.oid == oids::NUMERIC),
        _ => false,
    };
    !is_total
        || call.user_defined.is_some()
        || call.args.iter().any(|arg| may_fail_as(arg, ty))
        || call.filter.iter().chain(call.sort_keys.iter().map(|by| &by.expr)).any(may_fail)
}

/// Whether reading all rows of a relation can fail when reading only some of them would not.
pub(super) fn rel_may_fail(rel: &Rel) -> bool {
    let mut found = false;
    match rel {
        // A materialized CTE computes all of its rows in any case.
        Rel::CteScan(query, _) => found = query.inlined().is_some_and(rel_may_fail),
        Rel::Aggregate { keys, calls, .. } => {
            found = keys.iter().any(|(key, _)| may_fail(key)) || calls.iter().any(call_may_fail);
        }
        Rel::Functions(..) | Rel::ProjectSet(..) | Rel::Window { .. } => found = true,
        _ => rel.each_expr(&mut |expr| found = found || may_fail(expr)),
    }
    rel.each_input(&mut |input| found = found || rel_may_fail(input));
    found
}
