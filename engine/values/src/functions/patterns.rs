//! to_char(), to_date(), to_timestamp() and to_number().

use super::args::{float, int, interval, numeric, raw_integer, text};
use super::{CallContext, Function, ScalarBody};
use crate::datetime::{date_to_timestamp, is_infinite};
use crate::patterns::{
    BrokenDownTime, NumberToFormat, parse_date_with_template, read_number, write_date, write_number,
};
use crate::{Datum, SqlResult, TimeZone, function};

fn of_moment(at: &BrokenDownTime<'_>, pattern: &Datum) -> SqlResult<Datum> {
    match text(pattern) {
        "" => Ok(Datum::Null),
        pattern => write_date(at, pattern).map(Datum::text),
    }
}

/// Implements to_char() for timestamps. An infinite timestamp yields NULL.
fn of_timestamp(a: &[Datum], zone: Option<&TimeZone>) -> SqlResult<Datum> {
    match raw_integer(&a[0]) {
        us if is_infinite(us) => Ok(Datum::Null),
        us => of_moment(&BrokenDownTime::of_timestamp(us, zone), &a[1]),
    }
}

fn of_number(figure: NumberToFormat, pattern: &Datum) -> SqlResult<Datum> {
    write_number(&figure, text(pattern)).map(Datum::text)
}

fn to_timestamp(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let parsed = parse_date_with_template(text(&a[0]), text(&a[1]))?;
    let local = crate::datetime::date_plus_time(parsed.date, parsed.time)?;
    Ok(Datum::TimestampTz(match parsed.offset {
        Some(offset) => local - i64::from(offset) * 1_000_000,
        None => cx.timezone().to_utc(local),
    }))
}

fn to_date(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let date = parse_date_with_template(text(&a[0]), text(&a[1]))?.date;
    date_to_timestamp(date).map(|_| Datum::Date(date))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!(stable "to_char", [TIMESTAMP, TEXT] -> TEXT, |_, a| of_timestamp(a, None)),
    function!(stable "to_char", [TIMESTAMPTZ, TEXT] -> TEXT, |cx, a| of_timestamp(a, Some(cx.timezone()))),
    function!(stable "to_char", [INTERVAL, TEXT] -> TEXT, |_, a| {
        match interval(&a[0]).infinite_sign() {
            Some(_) => Ok(Datum::Null),
            None => of_moment(&BrokenDownTime::of_interval(interval(&a[0])), &a[1]),
        }
    }),
    function!(stable "to_char", [INT4, TEXT] -> TEXT, |_, a| of_number(NumberToFormat::Integer(int(&a[0])), &a[1])),
    function!(stable "to_char", [INT8, TEXT] -> TEXT, |_, a| of_number(NumberToFormat::Integer(int(&a[0])), &a[1])),
    function!(stable "to_char", [NUMERIC, TEXT] -> TEXT, |_, a| {
        of_number(NumberToFormat::Numeric(numeric(&a[0])?.clone()), &a[1])
    }),
    function!(stable "to_char", [FLOAT4, TEXT] -> TEXT, |_, a| of_number(NumberToFormat::Float(float(&a[0]), 6), &a[1])),
    function!(stable "to_char", [FLOAT8, TEXT] -> TEXT, |_, a| of_number(NumberToFormat::Float(float(&a[0]), 15), &a[1])),
    function!(stable "to_date", [TEXT, TEXT] -> DATE, to_date),
    function!(stable "to_timestamp", [TEXT, TEXT] -> TIMESTAMPTZ, to_timestamp),
    function!(stable "to_number", [TEXT, TEXT] -> NUMERIC, |_, a| {
        match text(&a[1]) {
            "" => Ok(Datum::Null),
            pattern => read_number(text(&a[0]), pattern).map(Datum::numeric),
        }
    }),
];
