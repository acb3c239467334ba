//! Functions for numeric and the integer types, including bitwise operators.

use super::args::{self, int, numeric};
use super::{CallContext, Function, ScalarBody};
use crate::operators::REM;
use crate::{
    Datum, FormatContext, Numeric, SqlError, SqlResult, SqlType, compare, function, oids, row, sqlstate,
    to_text,
};

fn on_numeric(d: &Datum, f: impl FnOnce(&Numeric) -> Numeric) -> SqlResult<Datum> {
    numeric(d).map(|n| Datum::numeric(f(n)))
}

fn digits(d: &Datum) -> i32 {
    int(d) as i32
}

/// Implements `pg_size_bytes`: parses a size such as `1.5 GB` into bytes.
fn bytes_of_size(text: &str) -> SqlResult<Datum> {
    const UNITS: [&str; 6] = ["bytes", "kB", "MB", "GB", "TB", "PB"];
    let invalid = || SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("invalid size: \"{text}\""));
    let given = text.trim_matches(|c: char| c.is_ascii_whitespace());
    let is_number = |end: &usize| given.is_char_boundary(*end) && Numeric::parse(&given[..*end]).is_ok();
    // The number may have an exponent, as in `1e3`.
    let digits = given.find(|c: char| !(c.is_ascii_digit() || "+-.eE".contains(c))).unwrap_or(given.len());
    let end = (1..=digits).rev().find(is_number).ok_or_else(invalid)?;
    let (number, unit) = (Numeric::parse(&given[..end])?, given[end..].trim_start());
    let step = match unit {
        "" => 0,
        unit => UNITS.iter().position(|known| known.eq_ignore_ascii_case(unit)).ok_or_else(|| {
            invalid()
                .detail(format!("Invalid size unit: \"{unit}\"."))
                .hint("Valid units are \"bytes\", \"kB\", \"MB\", \"GB\", \"TB\", and \"PB\".")
        })?,
    };
    let bytes = number.mul(&Numeric::from_parts(1 << (10 * step), 0))?.round(0);
    bytes.to_i64().map(Datum::Int8).ok_or_else(|| SqlError::out_of_range("bigint"))
}

/// Converts `n` to the integer type `ty`, checking its range.
fn integer(n: i128, ty: SqlType) -> SqlResult<Datum> {
    let range = |_| SqlError::out_of_range(ty.name());
    match ty.oid {
        oids::INT2 => i16::try_from(n).map(Datum::Int2).map_err(range),
        oids::INT4 => i32::try_from(n).map(Datum::Int4).map_err(range),
        _ => i64::try_from(n).map(Datum::Int8).map_err(range),
    }
}

fn absolute(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    integer(i128::from(int(&a[0])).abs(), cx.result)
}

/// Implements `pg_column_size`. A variable-length value counts a 1-byte header, or a 4-byte header if it is long.
fn column_size(value: &Datum, ty: SqlType) -> SqlResult<Datum> {
    if ty.is_fixed_length() {
        return Ok(Datum::Int4(i32::from(ty.len())));
    }
    size_with_header(row::encode_value(value, ty).len())
}

pub(super) fn size_with_header(len: usize) -> SqlResult<Datum> {
    args::int4_from_usize(len + if len < 127 { 1 } else { 4 })
}

/// Implements the transition functions `int2_sum` and `int4_sum`: adds a value to the running sum, skipping NULLs.
fn summed(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    match a {
        [before, Datum::Null] => Ok(before.clone()),
        [Datum::Null, first] => Ok(Datum::Int8(int(first))),
        _ => integer(i128::from(int(&a[0])) + i128::from(int(&a[1])), cx.result),
    }
}

fn divisor(a: &[Datum]) -> i128 {
    let (mut a, mut b) = (i128::from(int(&a[0])).abs(), i128::from(int(&a[1])).abs());
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}

fn gcd(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    integer(divisor(a), cx.result)
}

fn lcm(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    match divisor(a) {
        0 => integer(0, cx.result),
        common => integer((i128::from(int(&a[0])) / common * i128::from(int(&a[1]))).abs(), cx.result),
    }
}

fn invert(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    Ok(match &a[0] {
        Datum::Int2(n) => Datum::Int2(!n),
        Datum::Int4(n) => Datum::Int4(!n),
        other => Datum::Int8(!int(other)),
    })
}

/// Shifts an integer. Only the low bits of the shift count are used, as in hardware.
fn shift(a: &[Datum], left: bool) -> Datum {
    let by = int(&a[1]) as u32;
    match (&a[0], left) {
        (Datum::Int2(n), true) => Datum::Int2(i32::from(*n).wrapping_shl(by) as i16),
        (Datum::Int2(n), false) => Datum::Int2(i32::from(*n).wrapping_shr(by) as i16),
        (Datum::Int4(n), true) => Datum::Int4(n.wrapping_shl(by)),
        (Datum::Int4(n), false) => Datum::Int4(n.wrapping_shr(by)),
        (n, true) => Datum::Int8(int(n).wrapping_shl(by)),
        (n, false) => Datum::Int8(int(n).wrapping_shr(by)),
    }
}

/// Implements `width_bucket` for numeric: returns the 1-based bucket of the value.
fn width_bucket(a: &[Datum]) -> SqlResult<Datum> {
    let (value, low, high) = (numeric(&a[0])?, numeric(&a[1])?, numeric(&a[2])?);
    let count = int(&a[3]);
    let refuse = |message: &str| Err(SqlError::new("2201G", message));
    if count <= 0 {
        return refuse("count must be greater than zero");
    }
    if value.is_nan() || low.is_nan() || high.is_nan() {
        return refuse("operand, lower bound, and upper bound cannot be NaN");
    }
    if low.is_infinite() || high.is_infinite() {
        return refuse("lower and upper bounds must be finite");
    }
    let up = match low.compare(high) {
        std::cmp::Ordering::Equal => return refuse("lower bound cannot equal upper bound"),
        order => order.is_lt(),
    };
    let is_before = |a: &Numeric, b: &Numeric| if up { a.compare(b).is_lt() } else { a.compare(b).is_gt() };
    let bucket = if is_before(value, low) {
        0
    } else if !is_before(value, high) {
        count + 1
    } else {
        let part = value.sub(low).mul(&Numeric::from(count))?.div_trunc(&high.sub(low))?;
        part.to_i64().unwrap_or(0) + 1
    };
    integer(bucket.into(), SqlType::INT4)
}

/// Implements `width_bucket` with a sorted array: returns the number of thresholds that are at most the value.
fn bucket_of_thresholds(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Datum::Array(thresholds) = &a[1] else { return Ok(Datum::Null) };
    if thresholds.dims.len() > 1 {
        let message = "thresholds must be one-dimensional array";
        return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
    }
    if thresholds.items.iter().any(Datum::is_null) {
        let message = "thresholds array must not contain NULLs";
        return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message));
    }
    let reached = |item: &Datum| compare(item, &a[0], cx.types[0]).is_some_and(|order| order.is_le());
    integer(thresholds.items.partition_point(reached) as i128, SqlType::INT4)
}

/// Implements `pg_size_pretty`: uses the largest unit in which the size is at least 10.
fn size(bytes: i64) -> String {
    let half = |n: i64| (n + n.signum()) / 2;
    if bytes.unsigned_abs() < 10 << 10 {
        return format!("{bytes} bytes");
    }
    // Compute twice the size in each unit, which keeps one extra bit for rounding.
    let mut twice = bytes / (1 << 9);
    for unit in ["kB", "MB", "GB", "TB"] {
        if twice.unsigned_abs() < (20 << 10) - 1 {
            return format!("{} {unit}", half(twice));
        }
        twice /= 1 << 10;
    }
    format!("{} PB", half(twice))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("pg_size_bytes", [TEXT] -> INT8, |_, a| bytes_of_size(a[0].as_str().unwrap_or_default())),
    function!("pg_size_pretty", [INT8] -> TEXT, |_, a| Ok(Datum::text(size(a[0].as_i64().unwrap_or_default())))),
    function!("pg_size_pretty", [NUMERIC] -> TEXT, |_, a| {
        let Datum::Numeric(bytes) = &a[0] else { return Ok(Datum::Null) };
        let whole = bytes.to_i64().unwrap_or(i64::MAX);
        if whole.unsigned_abs() < 10 << 10 {
            return Ok(Datum::text(to_text(&a[0], SqlType::NUMERIC, &FormatContext::default()) + " bytes"));
        }
        Ok(Datum::text(size(whole)))
    }),
    function!(stable "pg_column_size", [ANY] -> INT4, |cx, a| column_size(&a[0], cx.types[0])),
    // A compressed value is described by a partial read, and never gets here.
    function!(stable "pg_column_compression", [ANY] -> TEXT, |_, _| Ok(Datum::Null)),
    function!("numeric_inc", [NUMERIC] -> NUMERIC, |_, a| {
        numeric(&a[0]).map(|n| Datum::numeric(n.add(&Numeric::from_parts(1, 0))))
    }),
    function!("booland_statefunc", [BOOL, BOOL] -> BOOL, |_, a| Ok(Datum::Bool(a[0].is_true() && a[1].is_true()))),
    function!("boolor_statefunc", [BOOL, BOOL] -> BOOL, |_, a| Ok(Datum::Bool(a[0].is_true() || a[1].is_true()))),
    function!("int4inc", [INT4] -> INT4, |cx, a| integer(i128::from(int(&a[0])) + 1, cx.result)),
    function!("int8inc", [INT8] -> INT8, |cx, a| integer(i128::from(int(&a[0])) + 1, cx.result)),
    function!(nullable "int2_sum", [INT8, INT2] -> INT8, summed),
    function!(nullable "int4_sum", [INT8, INT4] -> INT8, summed),
    function!("abs", [INT2] -> INT2, absolute),
    function!("abs", [INT4] -> INT4, absolute),
    function!("abs", [INT8] -> INT8, absolute),
    function!("abs", [NUMERIC] -> NUMERIC, |_, a| on_numeric(&a[0], Numeric::abs)),
    function!("ceil", [NUMERIC] -> NUMERIC, |_, a| on_numeric(&a[0], Numeric::ceil)),
    function!("ceiling", [NUMERIC] -> NUMERIC, |_, a| on_numeric(&a[0], Numeric::ceil)),
    function!("floor", [NUMERIC] -> NUMERIC, |_, a| on_numeric(&a[0], Numeric::floor)),
    function!("round", [NUMERIC] -> NUMERIC, |_, a| on_numeric(&a[0], |n| n.round(0))),
    function!("round", [NUMERIC, INT4] -> NUMERIC, |_, a| on_numeric(&a[0], |n| n.round(digits(&a[1])))),
    function!("trunc", [NUMERIC] -> NUMERIC, |_, a| on_numeric(&a[0], |n| n.trunc(0))),
    function!("trunc", [NUMERIC, INT4] -> NUMERIC, |_, a| on_numeric(&a[0], |n| n.trunc(digits(&a[1])))),
    function!("sign", [NUMERIC] -> NUMERIC, |_, a| on_numeric(&a[0], Numeric::signum)),
    function!("scale", [NUMERIC] -> INT4, |_, a| {
        let n = numeric(&a[0])?;
        Ok(n.min_scale().map_or(Datum::Null, |_| Datum::Int4(n.scale() as i32)))
    }),
    function!("min_scale", [NUMERIC] -> INT4, |_, a| {
        Ok(numeric(&a[0])?.min_scale().map_or(Datum::Null, |scale| Datum::Int4(scale as i32)))
    }),
    function!("trim_scale", [NUMERIC] -> NUMERIC, |_, a| on_numeric(&a[0], |n| n.clone().trim_scale())),
    function!("div", [NUMERIC, NUMERIC] -> NUMERIC, |_, a| {
        numeric(&a[0])?.div_trunc(numeric(&a[1])?).map(Datum::numeric)
    }),
    function!("sqrt", [NUMERIC] -> NUMERIC, |_, a| numeric(&a[0])?.sqrt().map(Datum::numeric)),
    function!("exp", [NUMERIC] -> NUMERIC, |_, a| numeric(&a[0])?.exp().map(Datum::numeric)),
    function!("ln", [NUMERIC] -> NUMERIC, |_, a| numeric(&a[0])?.ln().map(Datum::numeric)),
    function!("log", [NUMERIC] -> NUMERIC, |_, a| numeric(&a[0])?.log(&Numeric::from(10i64)).map(Datum::numeric)),
    function!("log10", [NUMERIC] -> NUMERIC, |_, a| numeric(&a[0])?.log(&Numeric::from(10i64)).map(Datum::numeric)),
    function!("log", [NUMERIC, NUMERIC] -> NUMERIC, |_, a| {
        numeric(&a[1])?.log(numeric(&a[0])?).map(Datum::numeric)
    }),
    function!("power", [NUMERIC, NUMERIC] -> NUMERIC, |_, a| {
        numeric(&a[0])?.power(numeric(&a[1])?).map(Datum::numeric)
    }),
    function!("pow", [NUMERIC, NUMERIC] -> NUMERIC, |_, a| {
        numeric(&a[0])?.power(numeric(&a[1])?).map(Datum::numeric)
    }),
    function!("factorial", [INT8] -> NUMERIC, |_, a| Numeric::factorial(int(&a[0])).map(Datum::numeric)),
    function!("mod", [INT2, INT2] -> INT2, |_, a| (REM.run)(&a[0], &a[1])),
    function!("mod", [INT4, INT4] -> INT4, |_, a| (REM.run)(&a[0], &a[1])),
    function!("mod", [INT8, INT8] -> INT8, |_, a| (REM.run)(&a[0], &a[1])),
    function!("mod", [NUMERIC, NUMERIC] -> NUMERIC, |_, a| (REM.run)(&a[0], &a[1])),
    function!("gcd", [INT4, INT4] -> INT4, gcd),
    function!("gcd", [INT8, INT8] -> INT8, gcd),
    function!("gcd", [NUMERIC, NUMERIC] -> NUMERIC, |_, a| {
        let (x, y) = (numeric(&a[0])?, numeric(&a[1])?);
        Ok(Datum::numeric(x.gcd(y)))
    }),
    function!("lcm", [INT4, INT4] -> INT4, lcm),
    function!("lcm", [INT8, INT8] -> INT8, lcm),
    function!("lcm", [NUMERIC, NUMERIC] -> NUMERIC, |_, a| numeric(&a[0])?.lcm(numeric(&a[1])?).map(Datum::numeric)),
    function!("~", [INT2] -> INT2, invert),
    function!("~", [INT4] -> INT4, invert),
    function!("~", [INT8] -> INT8, invert),
    function!("<<", [INT2, INT4] -> INT2, |_, a| Ok(shift(a, true))),
    function!("<<", [INT4, INT4] -> INT4, |_, a| Ok(shift(a, true))),
    function!("<<", [INT8, INT4] -> INT8, |_, a| Ok(shift(a, true))),
    function!(">>", [INT2, INT4] -> INT2, |_, a| Ok(shift(a, false))),
    function!(">>", [INT4, INT4] -> INT4, |_, a| Ok(shift(a, false))),
    function!(">>", [INT8, INT4] -> INT8, |_, a| Ok(shift(a, false))),
    function!("width_bucket", [NUMERIC, NUMERIC, NUMERIC, INT4] -> INT4, |_, a| width_bucket(a)),
    function!("width_bucket", [ANYCOMPATIBLE, ANYCOMPATIBLEARRAY] -> INT4, bucket_of_thresholds),
];
