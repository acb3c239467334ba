//! Applies operators, comparisons and casts to operands that have been evaluated.

use std::cmp::Ordering;

use sextant_values::functions::CallContext;
use sextant_values::operators::{ADD, Binary, DIV, MUL, REM, SUB};
use sextant_values::{Datum, Numeric, SqlResult, SqlType, cast, compare, oids};

use crate::eval::{Value, owned};
use crate::suspend::Step;
use crate::{Cast, EvalCx, pure_call};

/// Applies an arithmetic operator to integers. Returns `None` for any other operator, and for an error.
#[inline(always)]
pub(crate) fn arithmetic(operator: &'static Binary, a: i64, b: i64) -> Option<i64> {
    match () {
        () if std::ptr::eq(operator, &ADD) => a.checked_add(b),
        () if std::ptr::eq(operator, &SUB) => a.checked_sub(b),
        () if std::ptr::eq(operator, &MUL) => a.checked_mul(b),
        () if std::ptr::eq(operator, &REM) => a.checked_rem(b),
        () if std::ptr::eq(operator, &DIV) => a.checked_div(b),
        () => None,
    }
}

/// Like [`arithmetic`]. It also returns `None` for zero and infinity, which may be an underflow or overflow.
#[inline(always)]
fn float_arithmetic(operator: &'static Binary, a: f64, b: f64) -> Option<f64> {
    let result = match () {
        () if std::ptr::eq(operator, &ADD) => a + b,
        () if std::ptr::eq(operator, &SUB) => a - b,
        () if std::ptr::eq(operator, &MUL) => a * b,
        () if std::ptr::eq(operator, &DIV) => a / b,
        () => return None,
    };
    result.is_normal().then_some(result)
}

/// Like [`arithmetic`], for numerics that fit in 128 bits.
#[inline(always)]
fn numeric_arithmetic(operator: &'static Binary, a: &Numeric, b: &Numeric) -> Option<Numeric> {
    match () {
        () if std::ptr::eq(operator, &ADD) => a.small_sum(b),
        () if std::ptr::eq(operator, &SUB) => a.small_difference(b),
        () if std::ptr::eq(operator, &MUL) => a.small_product(b),
        () => None,
    }
}

#[inline(never)]
pub(crate) fn apply<'a>(operator: &'static Binary, a: &Datum, b: &Datum, cx: &EvalCx<'_>) -> Step<Value<'a>> {
    match (a, b) {
        (Datum::Float8(a), Datum::Float8(b)) if let Some(result) = float_arithmetic(operator, *a, *b) => {
            owned(Datum::Float8(result))
        }
        (Datum::Numeric(a), Datum::Numeric(b)) if let Some(result) = numeric_arithmetic(operator, a, b) => {
            owned(Datum::Numeric(result))
        }
        (Datum::Null, _) | (_, Datum::Null) => owned(Datum::Null),
        _ if a.estimated_bytes() + b.estimated_bytes() < SHORT_OPERAND_BYTES => owned((operator.run)(a, b)?),
        _ => owned(pure_call::binary(operator, cx, &[a.clone(), b.clone()])?),
    }
}

/// Compares two values, so that the comparison of large ones can be interrupted.
#[inline(always)]
pub(crate) fn order(a: &Datum, b: &Datum, ty: &SqlType, cx: &EvalCx<'_>) -> SqlResult<Option<Ordering>> {
    match (a, b) {
        (Datum::Int4(a), Datum::Int4(b)) => Ok(Some(a.cmp(b))),
        (Datum::Int8(a), Datum::Int8(b)) if ty.oid == oids::INT8 => Ok(Some(a.cmp(b))),
        (Datum::Int8(a), Datum::Int4(b)) => Ok(Some(a.cmp(&i64::from(*b)))),
        (Datum::Date(a), Datum::Date(b)) => Ok(Some(a.cmp(b))),
        (Datum::Numeric(a), Datum::Numeric(b)) => Ok(Some(a.compare(b))),
        (Datum::Float8(a), Datum::Float8(b)) if let Some(order) = a.partial_cmp(b) => Ok(Some(order)),
        _ => order_of_any(a, b, *ty, cx),
    }
}

#[inline(never)]
fn order_of_any(a: &Datum, b: &Datum, ty: SqlType, cx: &EvalCx<'_>) -> SqlResult<Option<Ordering>> {
    match (a, b) {
        (Datum::Jsonb(_) | Datum::Array(_), _) => pure_call::compare(ty, cx, a, b),
        (Datum::Text(left), Datum::Text(right)) if left.len() + right.len() > 64 * SHORT_OPERAND_BYTES => {
            pure_call::compare(ty, cx, a, b)
        }
        _ => try_compare(a, b, ty),
    }
}

/// Compares two values like [`compare`], but rejects records whose field types turn out to differ at run time.
#[inline]
pub(crate) fn try_compare(a: &Datum, b: &Datum, ty: SqlType) -> SqlResult<Option<Ordering>> {
    match (a, b) {
        (Datum::Record(a), Datum::Record(b)) => a.try_compare(b).map(Some),
        _ => Ok(compare(a, b, ty)),
    }
}

/// An operator or cast cannot take long for smaller operands.
pub(crate) const SHORT_OPERAND_BYTES: usize = 256;

/// Returns the length to which a cast to `ty` pads a value or each of its elements, or 0 if it does not pad.
fn padded_length(ty: SqlType) -> usize {
    let Ok(length) = usize::try_from(ty.typmod) else { return 0 };
    let oid = ty.element().unwrap_or(ty).oid;
    if matches!(oid, oids::BIT | oids::BPCHAR) { length } else { 0 }
}

impl Cast {
    #[inline(always)]
    pub(crate) fn apply<'a>(&self, value: &Datum, cx: &EvalCx<'_>) -> Step<Value<'a>> {
        let to = &self.target_type;
        match (value, to.oid) {
            (Datum::Null, _) => owned(Datum::Null),
            (Datum::Int4(n), oids::INT8) => owned(Datum::Int8(i64::from(*n))),
            (Datum::Int4(n), oids::FLOAT8) => owned(Datum::Float8(f64::from(*n))),
            (Datum::Numeric(n), oids::FLOAT8) if let Some(n) = n.short_to_f64() => owned(Datum::Float8(n)),
            (Datum::Int4(n), oids::NUMERIC) if to.typmod < 0 => owned(Datum::Numeric(i64::from(*n).into())),
            (Datum::Int8(n), oids::INT4) if let Ok(n) = i32::try_from(*n) => owned(Datum::Int4(n)),
            (Datum::Int8(n), oids::NUMERIC) if to.typmod < 0 => owned(Datum::Numeric((*n).into())),
            (Datum::Bool(truth), oids::INT4) => owned(Datum::Int4(i32::from(*truth))),
            (Datum::Int2(n), oids::INT4) => owned(Datum::Int4(i32::from(*n))),
            (Datum::Text(text), oids::INT4)
                if self.source_type.oid == oids::TEXT
                    && text.len() < SHORT_OPERAND_BYTES
                    && let Ok(n) = text.parse::<i32>() =>
            {
                owned(Datum::Int4(n))
            }
            _ if crate::repeated_shapes::is_shape(*to) => {
                let convert = || {
                    self.convert(value, cx)
                        .map(Value::into_owned)
                        .map_err(crate::suspend::Interrupt::into_error)
                };
                owned(self.apply_for_shape(value, cx, convert)?)
            }
            _ => self.convert(value, cx),
        }
    }

    #[inline(never)]
    fn convert<'a>(&self, value: &Datum, cx: &EvalCx<'_>) -> Step<Value<'a>> {
        if let Some(of) = &self.enum_type {
            return owned(of.parse_value(value.as_str().unwrap_or_default())?);
        }
        let (from, to, explicit) = (self.source_type, self.target_type, self.explicit);
        let result = if value.estimated_bytes().max(padded_length(to)) < SHORT_OPERAND_BYTES {
            let result = cast::cast(value, from, to, explicit, &cx.format_context());
            if result.as_ref().is_ok_and(|result| result.estimated_bytes() >= SHORT_OPERAND_BYTES) {
                sextant_resources::count_call()?;
            }
            result
        } else {
            let run = move |cx: &CallContext<'_>, args: &[Datum]| {
                let count = args[0].as_array().map_or(1, |array| array.items.len());
                sextant_resources::reserve(padded_length(to).saturating_mul(count));
                cast::cast(&args[0], from, to, explicit, cx)
            };
            let id = (from.oid as usize) << 32 | to.oid as usize;
            let signature = pure_call::Signature { types: &[], result: to, declared: None };
            pure_call::call((id, run), cx, signature, std::slice::from_ref(value))
        };
        match result {
            // A value beyond the range of timestamps becomes `i64::MAX - 1`, which sorts just before infinity (`i64::MAX`).
            Err(_) if self.is_compared => owned(match self.target_type.oid {
                oids::TIMESTAMP => Datum::Timestamp(i64::MAX - 1),
                _ => Datum::TimestampTz(i64::MAX - 1),
            }),
            result => owned(result?),
        }
    }
}
