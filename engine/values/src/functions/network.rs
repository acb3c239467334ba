//! Functions and operators for inet, cidr, macaddr and macaddr8.

use super::{Function, ScalarBody};
use crate::network::{Inet, abbreviated, write};
use crate::{Datum, SqlError, SqlResult, function};

fn wrong() -> SqlError {
    SqlError::internal("network function called with an argument of the wrong type")
}

fn inet(datum: &Datum) -> SqlResult<Inet> {
    match datum {
        Datum::Inet(inet) => Ok(*inet),
        _ => Err(wrong()),
    }
}

fn made(inet: Inet) -> SqlResult<Datum> {
    Ok(Datum::Inet(inet))
}

fn truth(is_so: bool) -> SqlResult<Datum> {
    Ok(Datum::Bool(is_so))
}

fn shown(inet: Inet, full: bool) -> SqlResult<Datum> {
    let mut text = String::new();
    write(inet, full, &mut text);
    Ok(Datum::text(text))
}

fn number(datum: &Datum) -> i64 {
    datum.as_i64().unwrap_or_default()
}

/// Applies a bitwise operator to one or two MAC addresses, octet by octet.
fn octets(a: &[Datum], join: fn(u8, u8) -> u8) -> SqlResult<Datum> {
    match (&a[0], a.last()) {
        (Datum::MacAddr(x), Some(Datum::MacAddr(y))) => {
            Ok(Datum::MacAddr(std::array::from_fn(|n| join(x[n], y[n]))))
        }
        (Datum::MacAddr8(x), Some(Datum::MacAddr8(y))) => {
            Ok(Datum::MacAddr8(std::array::from_fn(|n| join(x[n], y[n]))))
        }
        _ => Err(wrong()),
    }
}

/// Implements `trunc(macaddr)`: keeps the manufacturer prefix and zeroes the rest.
fn maker(a: &[Datum]) -> SqlResult<Datum> {
    match a[0] {
        Datum::MacAddr([a, b, c, ..]) => Ok(Datum::MacAddr([a, b, c, 0, 0, 0])),
        Datum::MacAddr8([a, b, c, ..]) => Ok(Datum::MacAddr8([a, b, c, 0, 0, 0, 0, 0])),
        _ => Err(wrong()),
    }
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("host", [INET] -> TEXT, |_, a| shown(inet(&a[0])?.as_host(), false)),
    function!("text", [INET] -> TEXT, |_, a| shown(inet(&a[0])?, true)),
    function!("abbrev", [CIDR] -> TEXT, |_, a| Ok(Datum::text(abbreviated(inet(&a[0])?)))),
    function!("abbrev", [INET] -> TEXT, |_, a| shown(inet(&a[0])?, false)),
    function!("broadcast", [INET] -> INET, |_, a| made(inet(&a[0])?.broadcast())),
    function!("netmask", [INET] -> INET, |_, a| made(inet(&a[0])?.netmask())),
    function!("hostmask", [INET] -> INET, |_, a| made(inet(&a[0])?.hostmask())),
    function!("network", [INET] -> CIDR, |_, a| made(inet(&a[0])?.network())),
    function!("cidr", [INET] -> CIDR, |_, a| made(inet(&a[0])?.network())),
    function!("masklen", [INET] -> INT4, |_, a| Ok(Datum::Int4(inet(&a[0])?.bits().into()))),
    function!("family", [INET] -> INT4, |_, a| Ok(Datum::Int4(inet(&a[0])?.family()))),
    function!("set_masklen", [INET, INT4] -> INET, |_, a| made(inet(&a[0])?.with_bits(number(&a[1]))?)),
    function!("set_masklen", [CIDR, INT4] -> CIDR, |_, a| made(inet(&a[0])?.with_bits(number(&a[1]))?.network())),
    function!("inet_same_family", [INET, INET] -> BOOL, |_, a| truth(inet(&a[0])?.family() == inet(&a[1])?.family())),
    function!("inet_merge", [INET, INET] -> CIDR, |_, a| made(inet(&a[0])?.merged(inet(&a[1])?)?)),
    function!("<<", [INET, INET] -> BOOL, |_, a| {
        let (a, b) = (inet(&a[0])?, inet(&a[1])?);
        truth(b.contains(a) && a.bits() > b.bits())
    }),
    function!("<<=", [INET, INET] -> BOOL, |_, a| truth(inet(&a[1])?.contains(inet(&a[0])?))),
    function!(">>", [INET, INET] -> BOOL, |_, a| {
        let (a, b) = (inet(&a[0])?, inet(&a[1])?);
        truth(a.contains(b) && b.bits() > a.bits())
    }),
    function!(">>=", [INET, INET] -> BOOL, |_, a| truth(inet(&a[0])?.contains(inet(&a[1])?))),
    function!("&&", [INET, INET] -> BOOL, |_, a| {
        let (a, b) = (inet(&a[0])?, inet(&a[1])?);
        truth(a.contains(b) || b.contains(a))
    }),
    function!("~", [INET] -> INET, |_, a| made(inet(&a[0])?.complement())),
    function!("&", [INET, INET] -> INET, |_, a| made(inet(&a[0])?.bitwise_combine(inet(&a[1])?, "AND", |a, b| a & b)?)),
    function!("|", [INET, INET] -> INET, |_, a| made(inet(&a[0])?.bitwise_combine(inet(&a[1])?, "OR", |a, b| a | b)?)),
    function!("+", [INET, INT8] -> INET, |_, a| made(inet(&a[0])?.plus(number(&a[1]))?)),
    function!("+", [INT8, INET] -> INET, |_, a| made(inet(&a[1])?.plus(number(&a[0]))?)),
    function!("-", [INET, INT8] -> INET, |_, a| made(inet(&a[0])?.plus(number(&a[1]).saturating_neg())?)),
    function!("-", [INET, INET] -> INT8, |_, a| Ok(Datum::Int8(inet(&a[0])?.minus(inet(&a[1])?)?))),
    function!("~", [MACADDR] -> MACADDR, |_, a| octets(a, |a, _| !a)),
    function!("&", [MACADDR, MACADDR] -> MACADDR, |_, a| octets(a, |a, b| a & b)),
    function!("|", [MACADDR, MACADDR] -> MACADDR, |_, a| octets(a, |a, b| a | b)),
    function!("~", [MACADDR8] -> MACADDR8, |_, a| octets(a, |a, _| !a)),
    function!("&", [MACADDR8, MACADDR8] -> MACADDR8, |_, a| octets(a, |a, b| a & b)),
    function!("|", [MACADDR8, MACADDR8] -> MACADDR8, |_, a| octets(a, |a, b| a | b)),
    function!("trunc", [MACADDR] -> MACADDR, |_, a| maker(a)),
    function!("trunc", [MACADDR8] -> MACADDR8, |_, a| maker(a)),
    function!("macaddr8_set7bit", [MACADDR8] -> MACADDR8, |_, a| match a[0] {
        Datum::MacAddr8([first, rest @ ..]) => {
            let mut address = [first | 2; 8];
            address[1..].copy_from_slice(&rest);
            Ok(Datum::MacAddr8(address))
        }
        _ => Err(wrong()),
    }),
];
