//! The `*larger` and `*smaller` functions, such as `int4larger`, which serve as transition functions of max and min aggregates.

use std::cmp::Ordering;

use super::{CallContext, Function, ScalarBody};
use crate::{Datum, SqlResult, compare, function};

/// Returns the larger argument, or the second if they are equal.
fn larger(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let is_first = compare(&a[0], &a[1], cx.types[0]) == Some(Ordering::Greater);
    Ok(a[usize::from(!is_first)].clone())
}

fn smaller(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let is_first = compare(&a[0], &a[1], cx.types[0]) == Some(Ordering::Less);
    Ok(a[usize::from(!is_first)].clone())
}

macro_rules! extremes {
    ($($larger:literal $smaller:literal $ty:ident;)*) => {
        &[$(
            function!($larger, [$ty, $ty] -> $ty, larger),
            function!($smaller, [$ty, $ty] -> $ty, smaller),
        )*]
    };
}

pub(super) static ALL: &[Function<ScalarBody>] = extremes! {
    "int2larger" "int2smaller" INT2;
    "int4larger" "int4smaller" INT4;
    "int8larger" "int8smaller" INT8;
    "oidlarger" "oidsmaller" OID;
    "tidlarger" "tidsmaller" TID;
    "float4larger" "float4smaller" FLOAT4;
    "float8larger" "float8smaller" FLOAT8;
    "cashlarger" "cashsmaller" MONEY;
    "numeric_larger" "numeric_smaller" NUMERIC;
    "text_larger" "text_smaller" TEXT;
    "bpchar_larger" "bpchar_smaller" BPCHAR;
    "date_larger" "date_smaller" DATE;
    "time_larger" "time_smaller" TIME;
    "timetz_larger" "timetz_smaller" TIMETZ;
    "timestamp_larger" "timestamp_smaller" TIMESTAMP;
    "timestamptz_larger" "timestamptz_smaller" TIMESTAMPTZ;
    "interval_larger" "interval_smaller" INTERVAL;
    "network_larger" "network_smaller" INET;
    "pg_lsn_larger" "pg_lsn_smaller" PG_LSN;
    "xid8_larger" "xid8_smaller" XID8;
    "array_larger" "array_smaller" ANYARRAY;
    "enum_larger" "enum_smaller" ANYENUM;
};
