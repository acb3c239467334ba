//! Functions that depend on the clock or on random numbers.

use sextant_expr::{EvalCx, Step, wait};
use sextant_values::{
    Datum, SqlError, SqlResult, SqlType, TimeTz, TimeZone, USECS_PER_DAY, age, crypt, function, now_micros,
    pgp, sqlstate,
};

use super::{SessionFunction, WaitingFunction};

fn zone<'a>(cx: &'a EvalCx<'_>) -> &'a TimeZone {
    &cx.ctx.session().styles.timezone
}

/// Implements the one-argument `age`: the interval from `since` to today's midnight.
fn until_today(cx: &EvalCx<'_>, since: &Datum) -> Datum {
    let midnight = zone(cx).to_local(cx.ctx.transaction_start).div_euclid(USECS_PER_DAY) * USECS_PER_DAY;
    match since {
        Datum::Timestamp(us) => Datum::Interval(age(midnight, *us)),
        Datum::TimestampTz(us) => Datum::Interval(age(midnight, zone(cx).to_local(*us))),
        _ => Datum::Null,
    }
}

/// Fills `bytes` from the operating system's random number generator.
pub(super) fn random(bytes: &mut [u8]) -> SqlResult<&[u8]> {
    getrandom::fill(bytes)
        .map_err(|error| SqlError::internal(format!("could not generate random values: {error}")))?;
    Ok(bytes)
}

/// Implements `pgp_sym_encrypt`. The arguments are the text or bytes, a password and, optionally, a string of options.
fn encrypted(cx: &sextant_expr::EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let mut chance = [0; pgp::RANDOM_BYTES];
    random(&mut chance)?;
    sextant_expr::pure_part("pgp_sym_encrypt", cx, a, move |a| {
        let text = |n: usize| a.get(n).and_then(Datum::as_str).unwrap_or_default();
        pgp::encrypt(&a[0], text(1), text(2), &chance)
    })
}

/// Implements `crypt`, which may take seconds and therefore runs on another thread.
fn hash_password(a: &[Datum]) -> Step<Datum> {
    let [password, salt] = [0, 1].map(|n| a[n].as_str().unwrap_or_default().to_owned());
    wait(move |_| {
        let work = tokio::task::spawn_blocking(move || crypt::crypt(&password, &salt));
        Box::pin(async move {
            let hash =
                work.await.map_err(|_| SqlError::internal("the task running crypt() did not finish"))?;
            hash.map(Datum::text)
        })
    })
}

/// Implements `gen_salt`.
fn salt(kind: &Datum, rounds: Option<i64>) -> SqlResult<Datum> {
    let mut bytes = [0; 16];
    random(&mut bytes)?;
    crypt::gen_salt(kind.as_str().unwrap_or_default(), rounds, &bytes).map(Datum::text)
}

/// Implements `timeofday`, which returns the current time as text.
fn time_of_day(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let types = [SqlType::TIMESTAMPTZ, SqlType::TEXT];
    let shown = super::find("to_char", &types)
        .map_err(|_| SqlError::internal("could not find the built-in function to_char"))?;
    let args = [Datum::TimestampTz(now_micros()), Datum::text("Dy Mon DD HH24:MI:SS.US YYYY TZ")];
    shown.function.run.call(cx, (&types, SqlType::TEXT), &args)
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "now", [] -> TIMESTAMPTZ, |cx, _| Ok(Datum::TimestampTz(cx.ctx.transaction_start))),
    function!(stable "transaction_timestamp", [] -> TIMESTAMPTZ, |cx, _| Ok(Datum::TimestampTz(cx.ctx.transaction_start))),
    function!(stable "statement_timestamp", [] -> TIMESTAMPTZ, |cx, _| Ok(Datum::TimestampTz(cx.ctx.statement_start))),
    function!(volatile "clock_timestamp", [] -> TIMESTAMPTZ, |_, _| Ok(Datum::TimestampTz(now_micros()))),
    function!(volatile "timeofday", [] -> TEXT, |cx, _| time_of_day(cx)),
    function!(stable "localtimestamp", [] -> TIMESTAMP, |cx, _| {
        Ok(Datum::Timestamp(zone(cx).to_local(cx.ctx.transaction_start)))
    }),
    function!(stable "current_date", [] -> DATE, |cx, _| {
        let days = zone(cx).to_local(cx.ctx.transaction_start).div_euclid(USECS_PER_DAY);
        Ok(Datum::Date(days as i32))
    }),
    function!(stable "localtime", [] -> TIME, |cx, _| {
        Ok(Datum::Time(zone(cx).to_local(cx.ctx.transaction_start).rem_euclid(USECS_PER_DAY)))
    }),
    function!(stable "current_time", [] -> TIMETZ, |cx, _| {
        let now = cx.ctx.transaction_start;
        let time = zone(cx).to_local(now).rem_euclid(USECS_PER_DAY);
        Ok(Datum::TimeTz(TimeTz { time, west: -zone(cx).offset_at(now) }))
    }),
    function!(stable "age", [TIMESTAMP] -> INTERVAL, |cx, a| Ok(until_today(cx, &a[0]))),
    function!(stable "age", [TIMESTAMPTZ] -> INTERVAL, |cx, a| Ok(until_today(cx, &a[0]))),
    function!(volatile "gen_random_bytes", [INT4] -> BYTEA, |_, a| match a[0].as_i64() {
        Some(count @ 1..=1024) => Ok(Datum::Bytea(random(&mut vec![0; count as usize])?.into())),
        _ => Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "Length not in range")),
    }),
    function!(volatile "pgp_sym_encrypt", [TEXT, TEXT] -> BYTEA, encrypted),
    function!(volatile "pgp_sym_encrypt", [TEXT, TEXT, TEXT] -> BYTEA, encrypted),
    function!(volatile "pgp_sym_encrypt_bytea", [BYTEA, TEXT] -> BYTEA, encrypted),
    function!(volatile "pgp_sym_encrypt_bytea", [BYTEA, TEXT, TEXT] -> BYTEA, encrypted),
    function!(volatile "gen_salt", [TEXT] -> TEXT, |_, a| salt(&a[0], None)),
    function!(volatile "gen_salt", [TEXT, INT4] -> TEXT, |_, a| salt(&a[0], a[1].as_i64())),
];

pub(super) static WAITING: &[WaitingFunction] =
    &[function!(volatile "crypt", [TEXT, TEXT] -> TEXT, |_, a| hash_password(a))];
