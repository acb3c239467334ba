//! Checksums, and the hash functions of numbers, which give PostgreSQL's values.

use super::args::{bytes, float, int};
use super::{Function, ScalarBody};
use crate::hash::{float_hash, integer_hash};
use crate::{Datum, SqlResult, function};

fn of_integer(a: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::Int8(integer_hash(int(&a[0]), int(&a[1]).cast_unsigned()).cast_signed()))
}

fn of_float(value: &Datum, seed: i64) -> i64 {
    let number = if let Datum::Float4(number) = value { f64::from(*number) } else { float(value) };
    float_hash(number, seed.cast_unsigned()).cast_signed()
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("crc32", [BYTEA] -> INT8, |_, a| Ok(Datum::Int8(crc32fast::hash(bytes(&a[0])).into()))),
    function!("crc32c", [BYTEA] -> INT8, |_, a| Ok(Datum::Int8(crc32c::crc32c(bytes(&a[0])).into()))),
    function!("hashint2extended", [INT2, INT8] -> INT8, |_, a| of_integer(a)),
    function!("hashint4extended", [INT4, INT8] -> INT8, |_, a| of_integer(a)),
    function!("hashint8extended", [INT8, INT8] -> INT8, |_, a| of_integer(a)),
    function!("hashoidextended", [OID, INT8] -> INT8, |_, a| of_integer(a)),
    function!("hashfloat4", [FLOAT4] -> INT4, |_, a| Ok(Datum::Int4(of_float(&a[0], 0) as i32))),
    function!("hashfloat8", [FLOAT8] -> INT4, |_, a| Ok(Datum::Int4(of_float(&a[0], 0) as i32))),
    function!("hashfloat4extended", [FLOAT4, INT8] -> INT8, |_, a| Ok(Datum::Int8(of_float(&a[0], int(&a[1]))))),
    function!("hashfloat8extended", [FLOAT8, INT8] -> INT8, |_, a| Ok(Datum::Int8(of_float(&a[0], int(&a[1]))))),
];
