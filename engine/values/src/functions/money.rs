//! Arithmetic operators for the money type.

use super::args::{float, int, raw_integer};
use super::{Function, ScalarBody};
use crate::{Datum, SqlError, SqlResult, function};

fn checked(cents: Option<i64>) -> SqlResult<Datum> {
    cents.map(Datum::Money).ok_or_else(|| SqlError::out_of_range("money"))
}

/// Rounds a floating-point number of cents to the nearest money value.
fn rounded(cents: f64) -> SqlResult<Datum> {
    let cents = cents.round_ties_even();
    let fits = cents >= i64::MIN as f64 && cents < -(i64::MIN as f64);
    checked(fits.then_some(cents as i64))
}

/// Multiplies money by a number. The operands may be in either order.
fn product(a: &[Datum]) -> SqlResult<Datum> {
    let (amount, factor) = if matches!(a[0], Datum::Money(_)) { (&a[0], &a[1]) } else { (&a[1], &a[0]) };
    match factor {
        Datum::Float4(_) | Datum::Float8(_) => rounded(raw_integer(amount) as f64 * float(factor)),
        _ => checked(raw_integer(amount).checked_mul(int(factor))),
    }
}

/// Divides money by a number. An integer divisor truncates fractional cents, and a float divisor rounds them.
fn quotient(a: &[Datum]) -> SqlResult<Datum> {
    match &a[1] {
        Datum::Float4(_) | Datum::Float8(_) if float(&a[1]) == 0.0 => Err(SqlError::division_by_zero()),
        Datum::Float4(_) | Datum::Float8(_) => rounded(raw_integer(&a[0]) as f64 / float(&a[1])),
        _ if int(&a[1]) == 0 => Err(SqlError::division_by_zero()),
        _ => checked(raw_integer(&a[0]).checked_div(int(&a[1]))),
    }
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("+", [MONEY, MONEY] -> MONEY, |_, a| checked(raw_integer(&a[0]).checked_add(raw_integer(&a[1])))),
    function!("-", [MONEY, MONEY] -> MONEY, |_, a| checked(raw_integer(&a[0]).checked_sub(raw_integer(&a[1])))),
    function!("/", [MONEY, MONEY] -> FLOAT8, |_, a| match raw_integer(&a[1]) {
        0 => Err(SqlError::division_by_zero()),
        by => Ok(Datum::Float8(raw_integer(&a[0]) as f64 / by as f64)),
    }),
    function!("*", [MONEY, FLOAT8] -> MONEY, |_, a| product(a)),
    function!("*", [MONEY, FLOAT4] -> MONEY, |_, a| product(a)),
    function!("*", [MONEY, INT8] -> MONEY, |_, a| product(a)),
    function!("*", [MONEY, INT4] -> MONEY, |_, a| product(a)),
    function!("*", [MONEY, INT2] -> MONEY, |_, a| product(a)),
    function!("*", [FLOAT8, MONEY] -> MONEY, |_, a| product(a)),
    function!("*", [FLOAT4, MONEY] -> MONEY, |_, a| product(a)),
    function!("*", [INT8, MONEY] -> MONEY, |_, a| product(a)),
    function!("*", [INT4, MONEY] -> MONEY, |_, a| product(a)),
    function!("*", [INT2, MONEY] -> MONEY, |_, a| product(a)),
    function!("/", [MONEY, FLOAT8] -> MONEY, |_, a| quotient(a)),
    function!("/", [MONEY, FLOAT4] -> MONEY, |_, a| quotient(a)),
    function!("/", [MONEY, INT8] -> MONEY, |_, a| quotient(a)),
    function!("/", [MONEY, INT4] -> MONEY, |_, a| quotient(a)),
    function!("/", [MONEY, INT2] -> MONEY, |_, a| quotient(a)),
];
