//! The functions that generate UUIDs, and those that take them apart.

use std::sync::atomic::{AtomicI64, Ordering};

use sextant_expr::EvalCx;
use sextant_values::{
    Datum, SqlError, SqlResult, SqlType, function, now_micros, sqlstate, unix_to_pg_micros,
};

use super::SessionFunction;
use super::clock::random;

/// Microseconds from the start of the Gregorian calendar to 2000-01-01.
const GREGORIAN: i64 = 13_165_977_600_000_000;

fn with_version(mut id: [u8; 16], version: u8) -> Datum {
    id[6] = id[6] & 0x0f | version << 4;
    id[8] = id[8] & 0x3f | 0x80;
    Datum::Uuid(id)
}

/// Generates a version 1 UUID from the current time, with random bytes in place of a MAC address.
fn time_uuid() -> SqlResult<Datum> {
    let mut id = [0; 16];
    random(&mut id)?;
    let time = (now_micros() + GREGORIAN) as u64 * 10 + u64::from(id[0] % 10);
    id[..4].copy_from_slice(&(time as u32).to_be_bytes());
    id[4..6].copy_from_slice(&((time >> 32) as u16).to_be_bytes());
    id[6..8].copy_from_slice(&((time >> 48) as u16).to_be_bytes());
    id[10] |= 1;
    Ok(with_version(id, 1))
}

/// Generates a version 4 (random) UUID.
fn random_uuid() -> SqlResult<Datum> {
    let mut id = [0; 16];
    random(&mut id)?;
    Ok(with_version(id, 4))
}

/// Returns the current time in microseconds, but later than at any earlier call.
fn ascending_micros() -> i64 {
    static LAST: AtomicI64 = AtomicI64::new(i64::MIN);
    LAST.fetch_max(now_micros() - 1, Ordering::Relaxed);
    LAST.fetch_add(1, Ordering::Relaxed) + 1
}

/// Generates a version 7 UUID (RFC 9562): 48 bits of Unix milliseconds, 12 bits for their fraction, and random bits.
fn ordered_uuid(cx: &EvalCx<'_>, shift: Option<&Datum>) -> SqlResult<Datum> {
    let mut time = Datum::TimestampTz(ascending_micros());
    if let Some(shift) = shift {
        let types = [SqlType::TIMESTAMPTZ, SqlType::INTERVAL];
        let add = super::find("+", &types)
            .map_err(|_| SqlError::internal("could not find the operator that adds an interval"))?;
        time = add.function.run.call(cx, (&types, SqlType::TIMESTAMPTZ), &[time, shift.clone()])?;
    }
    let Datum::TimestampTz(time) = time else { return Ok(Datum::Null) };
    let micros = time.checked_sub(unix_to_pg_micros(0)).filter(|micros| (0..1000 << 48).contains(micros));
    let micros = micros.ok_or_else(|| {
        SqlError::new(sqlstate::DATETIME_OVERFLOW, "timestamp out of range for UUID version 7")
    })?;
    let mut id = [0; 16];
    random(&mut id[8..])?;
    id[..6].copy_from_slice(&(micros / 1000).to_be_bytes()[2..]);
    id[6..8].copy_from_slice(&((micros % 1000 * 4096 / 1000) as u16).to_be_bytes());
    Ok(with_version(id, 7))
}

/// Returns the bits and the version of a UUID of the variant that RFC 9562 describes.
fn versioned(value: &Datum) -> Option<(u128, u8)> {
    let Datum::Uuid(id) = value else { return None };
    (id[8] & 0xc0 == 0x80).then(|| (u128::from_be_bytes(*id), id[6] >> 4))
}

fn extract_timestamp(value: &Datum) -> Datum {
    match versioned(value) {
        Some((id, 1)) => {
            let time = (id >> 64 & 0x0fff) << 48 | (id >> 80 & 0xffff) << 32 | id >> 96;
            Datum::TimestampTz((time / 10) as i64 - GREGORIAN)
        }
        Some((id, 7)) => Datum::TimestampTz(unix_to_pg_micros((id >> 80) as i64 * 1000)),
        _ => Datum::Null,
    }
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(volatile "uuidv4", [] -> UUID, |_, _| random_uuid()),
    function!(volatile "uuidv7", [] -> UUID, |cx, _| ordered_uuid(cx, None)),
    function!(volatile "uuidv7", [INTERVAL] -> UUID, |cx, a| ordered_uuid(cx, a.first())),
    function!("uuid_extract_version", [UUID] -> INT2, |_, a| Ok(versioned(&a[0]).map_or(Datum::Null, |(_, version)| Datum::Int2(version.into())))),
    function!("uuid_extract_timestamp", [UUID] -> TIMESTAMPTZ, |_, a| Ok(extract_timestamp(&a[0]))),
    function!(volatile "gen_random_uuid", [] -> UUID, |_, _| random_uuid()),
    // These functions belong to the uuid-ossp and pgcrypto extensions, which frameworks expect to be available.
    function!(volatile "uuid_generate_v4", [] -> UUID, |_, _| random_uuid()),
    function!(volatile "uuid_generate_v1", [] -> UUID, |_, _| time_uuid()),
    function!(volatile "uuid_generate_v1mc", [] -> UUID, |_, _| time_uuid()),
];
