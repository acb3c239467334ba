//! pgcrypto's `armor` and `dearmor`: OpenPGP ASCII armor (RFC 4880, section 6).

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::args::{bytes, text};
use super::{Function, ScalarBody, SetReturningFunction, one_column};
use crate::cipher::pgcrypto_error;
use crate::{Datum, SqlError, SqlResult, SqlType, function, sqlstate};

/// The number of bytes that encode to one 76-character base64 line.
const LINE_BYTES: usize = 57;

/// Returns the CRC-24 of `data`, encoded in base64.
fn checksum(data: &[u8]) -> String {
    let shifted = |crc: u32, _| if crc & 0x80_0000 == 0 { crc << 1 } else { crc << 1 ^ 0x186_4cfb };
    let crc = data.iter().fold(0xb7_04ce, |crc, byte| (0..8).fold(crc ^ u32::from(*byte) << 16, shifted));
    BASE64.encode(&crc.to_be_bytes()[1..])
}

/// Validates and returns an armor header's key or value.
fn header_part<'d>(item: &'d Datum, what: &str) -> SqlResult<&'d str> {
    let null =
        || SqlError::new(sqlstate::NULL_NOT_ALLOWED, format!("null value not allowed for header {what}"));
    let wrong = match item.as_str().ok_or_else(null)? {
        text if !text.is_ascii() => "non-ASCII characters",
        text if what == "key" && text.contains(": ") => "\": \"",
        text if text.contains('\n') => "newlines",
        text => return Ok(text),
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("header {what} must not contain {wrong}")))
}

fn armor(a: &[Datum]) -> SqlResult<Datum> {
    let mut out = String::from("-----BEGIN PGP MESSAGE-----\n");
    if let [_, Datum::Array(keys), Datum::Array(values)] = a {
        let wrong = |message| Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
        if keys.dims.len() > 1 || keys.dims.len() != values.dims.len() {
            return wrong("wrong number of array subscripts");
        }
        if keys.items.len() != values.items.len() {
            return wrong("mismatched array dimensions");
        }
        for (key, value) in keys.items.iter().zip(&values.items) {
            out.extend([header_part(key, "key")?, ": ", header_part(value, "value")?, "\n"]);
        }
    }
    out.push('\n');
    let data = bytes(&a[0]);
    for line in data.chunks(LINE_BYTES) {
        BASE64.encode_string(line, &mut out);
        out.push('\n');
    }
    out.extend(["=", &checksum(data), "\n-----END PGP MESSAGE-----\n"]);
    Ok(Datum::text(out))
}

fn corrupt() -> SqlError {
    pgcrypto_error("Corrupt ascii-armor")
}

/// Returns the header lines and the body lines of the first armored message in `text`.
fn lines(text: &str) -> SqlResult<(Vec<&str>, Vec<&str>)> {
    let is_mark = |line: &str, mark: &str| line.starts_with(mark) && line.trim_end().ends_with("-----");
    let mut all: Vec<&str> = text.lines().skip_while(|line| !is_mark(line, "-----BEGIN")).skip(1).collect();
    all.truncate(all.iter().position(|line| is_mark(line, "-----END")).ok_or_else(corrupt)?);
    let blank = all.iter().position(|line| line.is_empty()).ok_or_else(corrupt)?;
    let body = all.split_off(blank);
    Ok((all, body))
}

fn dearmor(text: &str) -> SqlResult<Datum> {
    let body: String = lines(text)?.1.into_iter().flat_map(str::split_ascii_whitespace).collect();
    let (data, sum) = body.rsplit_once('=').ok_or_else(corrupt)?;
    let data = BASE64.decode(data).ok().filter(|data| checksum(data) == sum).ok_or_else(corrupt)?;
    Ok(Datum::Bytea(data.into()))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("armor", [BYTEA] -> TEXT, |_, a| armor(a)),
    function!("armor", [BYTEA, TEXT_ARRAY, TEXT_ARRAY] -> TEXT, |_, a| armor(a)),
    function!("dearmor", [TEXT] -> BYTEA, |_, a| dearmor(text(&a[0]))),
];

pub(super) static ROWS: &[SetReturningFunction] = &[SetReturningFunction {
    columns: &[("key", SqlType::TEXT), ("value", SqlType::TEXT)],
    ..one_column(function!("pgp_armor_headers", [TEXT] -> RECORD, |_, a| {
        let row = |line: &str| {
            let (key, value) = line.split_once(": ").ok_or_else(corrupt)?;
            Ok(vec![Datum::text(key), Datum::text(value)])
        };
        let rows: Vec<_> = lines(text(&a[0]))?.0.into_iter().map(row).collect();
        Ok(Box::new(rows.into_iter()))
    }))
}];
