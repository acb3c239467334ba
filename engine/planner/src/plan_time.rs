//! The values that estimates assume for expressions over the clock, such as `now() - interval '1 day'`.
//!
//! Only estimates may use them, because a plan outlives its transaction. They are computed in UTC. Other stable expressions, such
//! as `current_setting`, stay unknown, so that a plan does not favour the tenant for whom it happened to be made.

use sextant_expr::immutable::{self, DETACHED_SESSION};
use sextant_expr::{EvalCx, Expr};
use sextant_session::SessionContext;
use sextant_values::functions::Volatility;
use sextant_values::{Datum, SqlType, now_micros, oids};

pub(super) fn is_point_in_time(ty: SqlType) -> bool {
    matches!(ty.oid, oids::DATE | oids::TIMESTAMP | oids::TIMESTAMPTZ)
}

/// Whether a part of an expression needs more than the clock and the time zone.
fn is_unknown(part: &Expr) -> bool {
    match part {
        Expr::Const(_) | Expr::Cast(_) | Expr::Unary(..) | Expr::Binary(..) => false,
        Expr::Call(call) => match call.function.volatility {
            Volatility::Immutable => false,
            Volatility::Stable => !is_point_in_time(call.result_type),
            Volatility::Volatile => true,
        },
        _ => true,
    }
}

/// Returns the value of a constant or of an expression over the clock, if it can be computed.
pub(super) fn assumed_value(expr: &Expr) -> Option<Datum> {
    immutable::constant(expr).or_else(|| {
        if expr.any_subexpr(&mut is_unknown) {
            return None;
        }
        let (mut session, now) = (SessionContext::clone(&DETACHED_SESSION), now_micros());
        (session.transaction_start, session.statement_start) = (now, now);
        expr.eval(&[], &EvalCx::detached(&session)).ok().map(std::borrow::Cow::into_owned)
    })
}
