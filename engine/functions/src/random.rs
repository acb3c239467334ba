//! Random numbers in a range or of the normal distribution, and random parts of arrays.

use sextant_expr::EvalCx;
use sextant_values::{Datum, Numeric, SqlError, SqlResult, function, sqlstate};

use super::SessionFunction;

/// The number of decimal digits that one draw yields.
const DIGITS_PER_DRAW: usize = 16;

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn reversed_bounds() -> SqlError {
    invalid("lower bound must be less than or equal to upper bound")
}

fn integer(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<i64> {
    let [least, most] = [&a[0], &a[1]].map(|bound| bound.as_i64().unwrap_or_default());
    if least > most {
        return Err(reversed_bounds());
    }
    Ok(least.wrapping_add_unsigned(cx.ctx.random_up_to(most.abs_diff(least))))
}

/// Draws a number that has as many decimal places as the bounds.
fn numeric(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (Datum::Numeric(least), Datum::Numeric(most)) = (&a[0], &a[1]) else { return Ok(Datum::Null) };
    for (bound, name) in [(least, "lower"), (most, "upper")] {
        if bound.is_nan() || bound.is_infinite() {
            return Err(invalid(format!(
                "{name} bound cannot be {}",
                if bound.is_nan() { "NaN" } else { "infinity" }
            )));
        }
    }
    let span = most.sub(least);
    if span.is_negative() {
        return Err(reversed_bounds());
    }
    let digits = span.to_string().replace('.', "");
    let digits = digits.trim_start_matches('0');
    let (head, tail) = digits.split_at(digits.len().min(DIGITS_PER_DRAW));
    // Few draws exceed the span, because the first digits are drawn within those of the span.
    loop {
        let mut drawn = cx.ctx.random_up_to(head.parse().unwrap_or(0)).to_string();
        for width in tail.as_bytes().chunks(DIGITS_PER_DRAW).map(<[u8]>::len) {
            drawn += &format!("{:0width$}", cx.ctx.random_up_to(10_u64.pow(width as u32) - 1));
        }
        let offset = Numeric::parse(&format!("{drawn}e-{}", span.scale()))?;
        if offset.compare(&span).is_le() {
            return Ok(Datum::numeric(least.add(&offset)));
        }
    }
}

/// Draws from the normal distribution with the Box-Muller transform.
fn normal(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (Datum::Float8(mean), Datum::Float8(deviation)) = (&a[0], &a[1]) else { return Ok(Datum::Null) };
    let radius = (-2.0 * (1.0 - cx.ctx.random()).ln()).sqrt();
    let standard = radius * (std::f64::consts::TAU * (1.0 - cx.ctx.random())).sin();
    Ok(Datum::Float8(deviation * standard + mean))
}

/// Implements `array_sample`, or `array_shuffle` if there is no second argument.
fn sample(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Some(array) = a[0].as_array() else { return Ok(Datum::Null) };
    let len = array.outer_len();
    let count = match a.get(1).and_then(Datum::as_i64).map(usize::try_from) {
        None if len < 2 => return Ok(a[0].clone()),
        None => len,
        Some(Ok(count)) if count <= len => count,
        Some(_) => return Err(invalid(format!("sample size must be between 0 and {len}"))),
    };
    let mut positions: Vec<usize> = (0..len).collect();
    for at in 0..count {
        positions.swap(at, at + cx.ctx.random_up_to((len - 1 - at) as u64) as usize);
    }
    array.with_outer_parts(&positions[..count], a.len() == 1).map(Datum::array)
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(volatile "random", [INT4, INT4] -> INT4, |cx, a| integer(cx, a).map(|n| Datum::Int4(n as i32))),
    function!(volatile "random", [INT8, INT8] -> INT8, |cx, a| integer(cx, a).map(Datum::Int8)),
    function!(volatile "random", [NUMERIC, NUMERIC] -> NUMERIC, numeric),
    function!(volatile "random_normal", [FLOAT8, FLOAT8] -> FLOAT8, normal),
    function!(volatile "array_sample", [ANYARRAY, INT4] -> ANYARRAY, sample),
    function!(volatile "array_shuffle", [ANYARRAY] -> ANYARRAY, sample),
];
