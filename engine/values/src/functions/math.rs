//! Floating-point math functions. An infinite input may yield an infinite result; any other overflow raises 22003.

use super::args::{float, int};
use super::{Function, ScalarBody};
use crate::datum::checked_float8;
use crate::{Datum, SqlError, SqlResult, function, sqlstate};

/// Checks a result for overflow: it must be finite unless the argument was infinite. Zero is allowed.
fn real(f: f64, arg: &Datum) -> SqlResult<Datum> {
    checked_float8(f, float(arg).is_infinite(), true)
}

fn domain(message: &str) -> SqlError {
    SqlError::new("2201F", message)
}

/// Raises "input is out of range" unless the argument is in the function's domain (`exists`) or is NaN.
fn within(f: f64, exists: bool) -> SqlResult<f64> {
    let out = || SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, "input is out of range");
    if exists || f.is_nan() { Ok(f) } else { Err(out()) }
}

fn angle(d: &Datum) -> SqlResult<f64> {
    within(float(d), float(d).is_finite())
}

fn ln(x: f64) -> SqlResult<f64> {
    let refuse = |message| Err(SqlError::new("2201E", message));
    if x == 0.0 {
        return refuse("cannot take logarithm of zero");
    }
    if x < 0.0 {
        return refuse("cannot take logarithm of a negative number");
    }
    Ok(x.ln())
}

fn sign(f: f64) -> f64 {
    if f == 0.0 || f.is_nan() { 0.0 } else { f.signum() }
}

fn sqrt(d: &Datum) -> SqlResult<Datum> {
    match float(d) {
        x if x < 0.0 => Err(domain("cannot take square root of a negative number")),
        x => real(x.sqrt(), d),
    }
}

fn cot(x: f64) -> f64 {
    1.0 / x.tan()
}

fn power(a: &[Datum]) -> SqlResult<Datum> {
    let (x, y) = (float(&a[0]), float(&a[1]));
    if x == 0.0 && y < 0.0 {
        return Err(domain("zero raised to a negative power is undefined"));
    }
    if x < 0.0 && y.is_finite() && y.fract() != 0.0 {
        return Err(domain("a negative number raised to a non-integer power yields a complex result"));
    }
    let infinite = x.is_infinite() || y.is_infinite();
    checked_float8(x.powf(y), infinite, infinite || x == 0.0)
}

/// Trigonometric functions in degrees, which return exact results where the true result is representable.
mod degrees {
    use std::f64::consts::PI;

    const RADIANS: f64 = PI / 180.0;

    /// Returns the sine of 0 to 30 degrees, scaled so that sin(30) is exactly 0.5.
    fn low_sin(x: f64) -> f64 {
        (x * RADIANS).sin() / (30.0 * RADIANS).sin() / 2.0
    }

    /// Returns the cosine of 0 to 60 degrees, scaled so that cos(60) is exactly 0.5.
    fn low_cos(x: f64) -> f64 {
        1.0 - (1.0 - (x * RADIANS).cos()) / (1.0 - (60.0 * RADIANS).cos()) / 2.0
    }

    fn sin_of_quadrant(x: f64) -> f64 {
        if x <= 30.0 { low_sin(x) } else { low_cos(90.0 - x) }
    }

    fn cos_of_quadrant(x: f64) -> f64 {
        if x <= 60.0 { low_cos(x) } else { low_sin(90.0 - x) }
    }

    /// Reduces an angle to the first quadrant, and returns it with the signs of its sine and cosine.
    fn quadrant(x: f64) -> (f64, f64, f64) {
        let (mut x, mut sin, mut cos) = (x % 360.0, 1.0, 1.0);
        if x < 0.0 {
            (x, sin) = (-x, -sin);
        }
        if x > 180.0 {
            (x, sin) = (360.0 - x, -sin);
        }
        if x > 90.0 {
            (x, cos) = (180.0 - x, -cos);
        }
        (x, sin, cos)
    }

    pub(super) fn sin(x: f64) -> f64 {
        let (x, sign, _) = quadrant(x);
        sign * sin_of_quadrant(x)
    }

    pub(super) fn cos(x: f64) -> f64 {
        let (x, _, sign) = quadrant(x);
        sign * cos_of_quadrant(x)
    }

    pub(super) fn tan(x: f64) -> f64 {
        let (x, sin, cos) = quadrant(x);
        let of_45 = sin_of_quadrant(45.0) / cos_of_quadrant(45.0);
        // Adding zero turns -0 into 0.
        sin * cos * (sin_of_quadrant(x) / cos_of_quadrant(x) / of_45) + 0.0
    }

    pub(super) fn cot(x: f64) -> f64 {
        let (x, sin, cos) = quadrant(x);
        let of_45 = cos_of_quadrant(45.0) / sin_of_quadrant(45.0);
        sin * cos * (cos_of_quadrant(x) / sin_of_quadrant(x) / of_45) + 0.0
    }

    pub(super) fn asin(x: f64) -> f64 {
        let of = |x: f64| match x <= 0.5 {
            true => x.asin() / 0.5f64.asin() * 30.0,
            false => 90.0 - x.acos() / 0.5f64.acos() * 60.0,
        };
        if x >= 0.0 { of(x) } else { -of(-x) }
    }

    pub(super) fn acos(x: f64) -> f64 {
        let of = |x: f64| match x <= 0.5 {
            true => 90.0 - x.asin() / 0.5f64.asin() * 30.0,
            false => x.acos() / 0.5f64.acos() * 60.0,
        };
        if x >= 0.0 { of(x) } else { 90.0 + asin(-x) }
    }

    pub(super) fn of_tangent(radians: f64) -> f64 {
        radians / 1f64.atan() * 45.0
    }
}

/// Implements `width_bucket`: returns the 1-based bucket of the value, 0 below the range, and `count + 1` above it.
fn width_bucket(a: &[Datum]) -> SqlResult<Datum> {
    let (value, low, high, count) = (float(&a[0]), float(&a[1]), float(&a[2]), int(&a[3]));
    let refuse = |message: &str| Err(SqlError::new("2201G", message));
    if count <= 0 {
        return refuse("count must be greater than zero");
    }
    if value.is_nan() || low.is_nan() || high.is_nan() {
        return refuse("operand, lower bound, and upper bound cannot be NaN");
    }
    if !low.is_finite() || !high.is_finite() {
        return refuse("lower and upper bounds must be finite");
    }
    if low == high {
        return refuse("lower bound cannot equal upper bound");
    }
    // Halve the operands so that the subtractions cannot overflow.
    let part = (value / 2.0 - low / 2.0) / (high / 2.0 - low / 2.0);
    let bucket = match part {
        _ if (low < high && value < low) || (low > high && value > low) => 0,
        _ if (low < high && value >= high) || (low > high && value <= high) => count + 1,
        part => ((count as f64 * part) as i64).min(count - 1) + 1,
    };
    i32::try_from(bucket).map(Datum::Int4).map_err(|_| SqlError::out_of_range("integer"))
}

macro_rules! of_float {
    ($name:literal, $f:expr) => {
        function!($name, [FLOAT8] -> FLOAT8, |_, a| {
            let f: fn(f64) -> f64 = $f;
            real(f(float(&a[0])), &a[0])
        })
    };
    ($name:literal, angle $f:expr) => {
        function!($name, [FLOAT8] -> FLOAT8, |_, a| {
            let f: fn(f64) -> f64 = $f;
            Ok(Datum::Float8(f(angle(&a[0])?)))
        })
    };
    ($name:literal, sine $f:expr) => {
        function!($name, [FLOAT8] -> FLOAT8, |_, a| {
            let f: fn(f64) -> f64 = $f;
            within(float(&a[0]), float(&a[0]).abs() <= 1.0).map(|x| Datum::Float8(f(x)))
        })
    };
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("abs", [FLOAT8] -> FLOAT8, |_, a| Ok(Datum::Float8(float(&a[0]).abs()))),
    function!("abs", [FLOAT4] -> FLOAT4, |_, a| Ok(Datum::Float4(float(&a[0]).abs() as f32))),
    of_float!("ceil", f64::ceil),
    of_float!("ceiling", f64::ceil),
    of_float!("floor", f64::floor),
    of_float!("round", f64::round_ties_even),
    of_float!("trunc", f64::trunc),
    of_float!("sign", sign),
    of_float!("cbrt", f64::cbrt),
    of_float!("||/", f64::cbrt),
    of_float!("degrees", f64::to_degrees),
    of_float!("radians", f64::to_radians),
    function!("power", [FLOAT8, FLOAT8] -> FLOAT8, |_, a| power(a)),
    function!("pow", [FLOAT8, FLOAT8] -> FLOAT8, |_, a| power(a)),
    function!("sqrt", [FLOAT8] -> FLOAT8, |_, a| sqrt(&a[0])),
    function!("|/", [FLOAT8] -> FLOAT8, |_, a| sqrt(&a[0])),
    function!("exp", [FLOAT8] -> FLOAT8, |_, a| {
        let infinite = float(&a[0]).is_infinite();
        checked_float8(float(&a[0]).exp(), infinite, infinite)
    }),
    function!("ln", [FLOAT8] -> FLOAT8, |_, a| real(ln(float(&a[0]))?, &a[0])),
    function!("log", [FLOAT8] -> FLOAT8, |_, a| ln(float(&a[0])).and_then(|_| real(float(&a[0]).log10(), &a[0]))),
    function!("log10", [FLOAT8] -> FLOAT8, |_, a| ln(float(&a[0])).and_then(|_| real(float(&a[0]).log10(), &a[0]))),
    function!("pi", [] -> FLOAT8, |_, _| Ok(Datum::Float8(std::f64::consts::PI))),
    of_float!("sin", angle f64::sin),
    of_float!("cos", angle f64::cos),
    of_float!("tan", angle f64::tan),
    of_float!("cot", angle cot),
    of_float!("sind", angle degrees::sin),
    of_float!("cosd", angle degrees::cos),
    of_float!("tand", angle degrees::tan),
    of_float!("cotd", angle degrees::cot),
    of_float!("asin", sine f64::asin),
    of_float!("acos", sine f64::acos),
    of_float!("asind", sine degrees::asin),
    of_float!("acosd", sine degrees::acos),
    of_float!("atan", f64::atan),
    of_float!("atand", |x| degrees::of_tangent(x.atan())),
    function!("atan2", [FLOAT8, FLOAT8] -> FLOAT8, |_, a| Ok(Datum::Float8(float(&a[0]).atan2(float(&a[1]))))),
    function!("atan2d", [FLOAT8, FLOAT8] -> FLOAT8, |_, a| {
        Ok(Datum::Float8(degrees::of_tangent(float(&a[0]).atan2(float(&a[1])))))
    }),
    function!("sinh", [FLOAT8] -> FLOAT8, |_, a| Ok(Datum::Float8(float(&a[0]).sinh()))),
    function!("cosh", [FLOAT8] -> FLOAT8, |_, a| Ok(Datum::Float8(float(&a[0]).cosh()))),
    of_float!("tanh", f64::tanh),
    of_float!("asinh", libm::asinh),
    function!("acosh", [FLOAT8] -> FLOAT8, |_, a| {
        within(float(&a[0]), float(&a[0]) >= 1.0).map(|x| Datum::Float8(libm::acosh(x)))
    }),
    of_float!("atanh", sine f64::atanh),
    function!("width_bucket", [FLOAT8, FLOAT8, FLOAT8, INT4] -> INT4, |_, a| width_bucket(a)),
];
