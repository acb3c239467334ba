//! Functions and operators for bit and varbit.

use sextant_resources::Lazy;

use super::args::{int, int4_from_usize};
use super::{Function, ScalarBody};
use crate::{Bits, Datum, SqlError, SqlResult, function, sqlstate};

static EMPTY: Lazy<Bits> = Lazy::new(|| Bits::from_bools([]));

fn bits(d: &Datum) -> &Bits {
    match d {
        Datum::Bits(bits) => bits,
        _ => &EMPTY,
    }
}

fn pairwise(a: &[Datum], symbol: &str, f: impl Fn(u8, u8) -> u8) -> SqlResult<Datum> {
    let (a, b) = (bits(&a[0]), bits(&a[1]));
    if a.len() != b.len() {
        let message = format!("cannot {symbol} bit strings of different sizes");
        return Err(SqlError::new("22026", message));
    }
    Ok(Datum::bits(Bits::from_fn(a.len(), |n| f(a.bytes()[n], b.bytes()[n]))))
}

/// Shifts left by `by` bits, or right if `by` is negative, filling with zeros.
fn shift(d: &Datum, by: i64) -> Datum {
    let of = bits(d);
    Datum::bits(of.window(by, of.len()))
}

fn substring(d: &Datum, start: i64, len: Option<i64>) -> SqlResult<Datum> {
    if len.is_some_and(|len| len < 0) {
        return Err(SqlError::new("22011", "negative substring length not allowed"));
    }
    let of = bits(d);
    let end = len.map_or(i64::MAX, |len| start.saturating_add(len)).min(i64::from(of.len()) + 1);
    let start = start.max(1);
    Ok(Datum::bits(of.window(start - 1, end.saturating_sub(start).max(0) as u32)))
}

fn overlay(a: &[Datum]) -> SqlResult<Datum> {
    let (of, new, start) = (bits(&a[0]), bits(&a[1]), int(&a[2]));
    let len = a.get(3).map_or(i64::from(new.len()), int);
    super::strings::check_overlay(start, len)?;
    let (head, tail) = (start - 1, start.saturating_add(len) - 1);
    let [head, tail] = [head, tail].map(|n| n.clamp(0, of.len().into()) as u32);
    Ok(Datum::bits(of.window(0, head).followed_by(new).followed_by(&of.window(tail.into(), of.len() - tail))))
}

/// Returns the 1-based position of `what` in `of`, or 0 if it does not occur.
fn position(of: &Bits, what: &Bits) -> usize {
    if what.len() == 0 {
        return usize::from(of.len() > 0);
    }
    let is_at = |at: u32| (0..what.len()).all(|n| of.get(at + n) == what.get(n));
    let last = of.len().checked_sub(what.len());
    last.and_then(|last| (0..=last).find(|at| is_at(*at))).map_or(0, |at| at as usize + 1)
}

fn checked_index(n: i64, len: u32) -> SqlResult<u32> {
    u32::try_from(n).ok().filter(|n| *n < len).ok_or_else(|| {
        let message = format!("bit index {n} out of valid range (0..{})", i64::from(len) - 1);
        SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message)
    })
}

/// Validates the new value for `set_bit`, which must be 0 or 1.
pub(super) fn new_bit(d: &Datum) -> SqlResult<bool> {
    match int(d) {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "new bit must be 0 or 1")),
    }
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("||", [VARBIT, VARBIT] -> VARBIT, |_, a| Ok(Datum::bits(bits(&a[0]).followed_by(bits(&a[1]))))),
    function!("&", [BIT, BIT] -> BIT, |_, a| pairwise(a, "AND", |a, b| a & b)),
    function!("|", [BIT, BIT] -> BIT, |_, a| pairwise(a, "OR", |a, b| a | b)),
    function!("#", [BIT, BIT] -> BIT, |_, a| pairwise(a, "XOR", |a, b| a ^ b)),
    function!("~", [BIT] -> BIT, |_, a| {
        let of = bits(&a[0]);
        Ok(Datum::bits(Bits::from_fn(of.len(), |n| !of.bytes()[n])))
    }),
    function!("<<", [BIT, INT4] -> BIT, |_, a| Ok(shift(&a[0], int(&a[1])))),
    function!(">>", [BIT, INT4] -> BIT, |_, a| Ok(shift(&a[0], -int(&a[1])))),
    function!("length", [BIT] -> INT4, |_, a| int4_from_usize(bits(&a[0]).len() as usize)),
    function!("bit_length", [BIT] -> INT4, |_, a| int4_from_usize(bits(&a[0]).len() as usize)),
    function!("octet_length", [BIT] -> INT4, |_, a| int4_from_usize(bits(&a[0]).bytes().len())),
    function!("bit_count", [BIT] -> INT8, |_, a| {
        Ok(Datum::Int8(bits(&a[0]).bytes().iter().map(|byte| i64::from(byte.count_ones())).sum()))
    }),
    function!("position", [BIT, BIT] -> INT4, |_, a| int4_from_usize(position(bits(&a[0]), bits(&a[1])))),
    function!("substring", [BIT, INT4] -> BIT, |_, a| substring(&a[0], int(&a[1]), None)),
    function!("substring", [BIT, INT4, INT4] -> BIT, |_, a| substring(&a[0], int(&a[1]), Some(int(&a[2])))),
    function!("overlay", [BIT, BIT, INT4] -> BIT, |_, a| overlay(a)),
    function!("overlay", [BIT, BIT, INT4, INT4] -> BIT, |_, a| overlay(a)),
    function!("get_bit", [BIT, INT4] -> INT4, |_, a| {
        let of = bits(&a[0]);
        checked_index(int(&a[1]), of.len()).map(|n| Datum::Int4(of.get(n).into()))
    }),
    function!("set_bit", [BIT, INT4, INT4] -> BIT, |_, a| {
        let of = bits(&a[0]);
        let (at, new) = (checked_index(int(&a[1]), of.len())?, new_bit(&a[2])?);
        let changed = if of.get(at) == new { 0 } else { 0x80u8 >> (at % 8) };
        Ok(Datum::bits(Bits::from_fn(of.len(), |n| of.bytes()[n] ^ if n == at as usize / 8 { changed } else { 0 })))
    }),
];
