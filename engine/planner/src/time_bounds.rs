//! Derives key ranges from comparisons of a `date` or `timestamp` with a wider type, as in `day > now() - interval '1 week'`.
//!
//! Such a comparison casts the key. A cast to `timestamptz` does not keep the order where the UTC offset changes, so a range may be
//! wider than the comparison, which must still be evaluated.

use sextant_expr::{Call, Expr, Function, FunctionImpl, immutable};
use sextant_values::{Comparison, Datum, FormatContext, SqlType, USECS_PER_DAY, function, oids};

use crate::access::Bounds;

// Each function takes a value and the symbol of an inequality, and returns the first or last key that may satisfy it.
static DATE_BOUND: Function =
    function!("date_bound", [TIMESTAMP, TEXT] -> DATE, FunctionImpl::Values(|cx, a| Ok(date_bound(cx, a))));
static LOCAL_DATE_BOUND: Function = function!(stable "local_date_bound", [TIMESTAMPTZ, TEXT] -> DATE,
    FunctionImpl::Values(|cx, a| Ok(date_bound(cx, a))));
static LOCAL_TIME_BOUND: Function = function!(stable "local_time_bound", [TIMESTAMPTZ, TEXT] -> TIMESTAMP,
    FunctionImpl::Values(|cx, a| Ok(time_bound(cx, a).map_or(Datum::Null, |(time, _)| Datum::Timestamp(time)))));

/// Returns the bound in local time, and whether it is a lower one.
fn time_bound(cx: &FormatContext<'_>, args: &[Datum]) -> Option<(i64, bool)> {
    let (step, is_lower) = match args.get(1)?.as_str()? {
        ">" => (1, true),
        ">=" => (0, true),
        "<" => (-1, false),
        _ => (0, false),
    };
    let time = match args[0] {
        Datum::Timestamp(at) | Datum::TimestampTz(at) if at == i64::MIN || at == i64::MAX => at,
        Datum::Timestamp(at) => at + step,
        Datum::TimestampTz(at) => {
            // A local time near the bound is cast with one of the offsets of these days.
            let offsets =
                (-2..=2_i64).map(|day| cx.styles.timezone.offset_at(at.saturating_add(day * USECS_PER_DAY)));
            let offset = if is_lower { offsets.min()? } else { offsets.max()? };
            at.saturating_add(i64::from(offset) * 1_000_000 + step)
        }
        _ => return None,
    };
    Some((time, is_lower))
}

fn date_bound(cx: &FormatContext<'_>, args: &[Datum]) -> Datum {
    Datum::Date(match time_bound(cx, args) {
        None => return Datum::Null,
        Some((i64::MIN, _)) => i32::MIN,
        Some((i64::MAX, _)) => i32::MAX,
        Some((time, true)) => (time - 1).div_euclid(USECS_PER_DAY) as i32 + 1,
        Some((time, false)) => time.div_euclid(USECS_PER_DAY) as i32,
    })
}

/// A `date` or `timestamp` that is cast to a wider type.
pub(crate) struct WidenedTime<'a> {
    pub(crate) key: &'a Expr,
    bound: &'static Function,
}

impl<'a> WidenedTime<'a> {
    pub(crate) fn of(expr: &'a Expr) -> Option<WidenedTime<'a>> {
        let Expr::Cast(cast) = expr else { return None };
        let bound = match (cast.source_type.oid, cast.target_type.oid) {
            (oids::DATE, oids::TIMESTAMP) => &DATE_BOUND,
            (oids::DATE, oids::TIMESTAMPTZ) => &LOCAL_DATE_BOUND,
            // A cast with a precision rounds.
            (oids::TIMESTAMP, oids::TIMESTAMPTZ) if cast.target_type.typmod < 0 => &LOCAL_TIME_BOUND,
            _ => return None,
        };
        Some(WidenedTime { key: &cast.expr, bound })
    }

    pub(crate) fn key_type(&self) -> SqlType {
        self.bound.result
    }

    /// Returns a range with all keys for which `key op value` holds.
    pub(crate) fn range(&self, op: Comparison, value: &Expr) -> Bounds {
        let end = |op: Comparison| {
            let call = Expr::Call(Box::new(Call {
                function: self.bound,
                args: vec![value.clone(), Expr::Const(Datum::text(op.symbol()))],
                arg_types: self.bound.args.to_vec(),
                result_type: self.bound.result,
                expands_variadic: false,
            }));
            Some((immutable::constant(&call).map_or(call, Expr::Const), true))
        };
        match op {
            Comparison::Eq => Bounds { lower: end(Comparison::Ge), upper: end(Comparison::Le) },
            Comparison::Gt | Comparison::Ge => Bounds { lower: end(op), upper: None },
            Comparison::Lt | Comparison::Le => Bounds { lower: None, upper: end(op) },
            Comparison::Ne => Bounds::default(),
        }
    }
}
