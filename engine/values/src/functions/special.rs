//! The error and gamma functions.

use super::args::float;
use super::{Function, ScalarBody};
use crate::{Datum, SqlError, SqlResult, function, sqlstate};

fn out_of_range(how: &str) -> SqlResult<Datum> {
    Err(SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, format!("value out of range: {how}")))
}

fn gamma(x: f64) -> SqlResult<Datum> {
    match libm::tgamma(x) {
        _ if x.is_nan() || x == f64::INFINITY => Ok(Datum::Float8(x)),
        result if !result.is_finite() => out_of_range("overflow"),
        0.0 => out_of_range("underflow"),
        result => Ok(Datum::Float8(result)),
    }
}

fn log_gamma(x: f64) -> SqlResult<Datum> {
    let result = libm::lgamma(x);
    if result.is_infinite() && x.is_finite() { out_of_range("overflow") } else { Ok(Datum::Float8(result)) }
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("erf", [FLOAT8] -> FLOAT8, |_, a| Ok(Datum::Float8(libm::erf(float(&a[0]))))),
    function!("erfc", [FLOAT8] -> FLOAT8, |_, a| Ok(Datum::Float8(libm::erfc(float(&a[0]))))),
    function!("gamma", [FLOAT8] -> FLOAT8, |_, a| gamma(float(&a[0]))),
    function!("lgamma", [FLOAT8] -> FLOAT8, |_, a| log_gamma(float(&a[0]))),
];
