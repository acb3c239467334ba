//! Functions for bytea: substrings, bit access, encodings and digests.

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use md5::{Digest, Md5};
use sha2::{Sha224, Sha256, Sha384, Sha512};

use super::args::{bytes, int, int4_from_usize, text};
use super::bits::new_bit;
use super::{Function, ScalarBody};
use crate::binary::utf8;
use crate::string::{as_utf8, is_ascii};
use crate::{Datum, SqlError, SqlResult, SqlType, decode_text, function, sqlstate};

/// The bytes in a full line of 76 characters. PostgreSQL ends each full line with a newline, even the last.
const BASE64_LINE_BYTES: usize = 57;

fn bytea(bytes: impl AsRef<[u8]>) -> Datum {
    Datum::Bytea(bytes.as_ref().into())
}

fn refused(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn hex(bytes: &[u8]) -> String {
    let mut digits = String::new();
    crate::ascii_digits::write_hex(bytes, &mut digits);
    digits
}

fn substring(of: &[u8], start: i64, len: Option<i64>) -> SqlResult<Datum> {
    let range = super::strings::substring_range(start, len)?;
    Ok(bytea(&of[range.start.min(of.len())..range.end.min(of.len())]))
}

fn overlay(a: &[Datum]) -> SqlResult<Datum> {
    let (of, new, start) = (bytes(&a[0]), bytes(&a[1]), int(&a[2]));
    let len = a.get(3).map_or(new.len() as i64, int);
    super::strings::check_overlay(start, len)?;
    let place = |n: i64| (n.max(1) - 1).min(of.len() as i64) as usize;
    Ok(bytea([&of[..place(start)], new, &of[place(start.saturating_add(len))..]].concat()))
}

/// Returns the 1-based position of `what` in `of`, or 0 if it does not occur.
/// Extends the first argument with leading zeros to the size of an integer type.
fn padded<const N: usize>(a: &[Datum], type_name: &str) -> SqlResult<[u8; N]> {
    let (given, mut all) = (bytes(&a[0]), [0; N]);
    let start = N.checked_sub(given.len()).ok_or_else(|| SqlError::out_of_range(type_name))?;
    all[start..].copy_from_slice(given);
    Ok(all)
}

fn position(of: &[u8], what: &[u8]) -> usize {
    if what.is_empty() {
        return 1;
    }
    of.windows(what.len()).position(|part| part == what).map_or(0, |at| at + 1)
}

fn trimmed(a: &[Datum], start: bool, end: bool) -> Datum {
    let (mut of, set) = (bytes(&a[0]), bytes(&a[1]));
    while let (true, Some((first, rest))) = (start, of.split_first()) {
        if !set.contains(first) {
            break;
        }
        of = rest;
    }
    while let (true, Some((last, rest))) = (end, of.split_last()) {
        if !set.contains(last) {
            break;
        }
        of = rest;
    }
    bytea(of)
}

/// Checks that a byte or bit index is in range.
pub(super) fn index(n: i64, len: usize) -> SqlResult<usize> {
    usize::try_from(n).ok().filter(|n| *n < len).ok_or_else(|| {
        let message = format!("index {n} out of valid range, 0..{}", len as i64 - 1);
        SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message)
    })
}

/// Implements `set_bit`. Within a byte, bits are numbered from the least significant.
fn set_bit(a: &[Datum]) -> SqlResult<Datum> {
    let mut of = bytes(&a[0]).to_vec();
    let at = index(int(&a[1]), of.len() * 8)?;
    let mask = 1 << (at % 8);
    of[at / 8] = if new_bit(&a[2])? { of[at / 8] | mask } else { of[at / 8] & !mask };
    Ok(bytea(of))
}

/// Returns the name of a format in lower case, or an empty one if it is unknown.
fn known_format(name: &str) -> &'static str {
    ["hex", "base64", "escape"].into_iter().find(|known| known.eq_ignore_ascii_case(name)).unwrap_or_default()
}

fn encode(of: &[u8], format: &str) -> SqlResult<String> {
    Ok(match known_format(format) {
        "hex" => hex(of),
        "base64" => {
            let mut out = String::new();
            for line in of.chunks(BASE64_LINE_BYTES) {
                BASE64.encode_string(line, &mut out);
                out.extend((line.len() == BASE64_LINE_BYTES).then_some('\n'));
            }
            out
        }
        "escape" => {
            let mut out = String::with_capacity(of.len());
            for &byte in of {
                match byte {
                    b'\\' => out.push_str("\\\\"),
                    0 | 0x80.. => out.push_str(&format!("\\{byte:03o}")),
                    _ => out.push(char::from(byte)),
                }
            }
            out
        }
        _ => return Err(refused(format!("unrecognized encoding: \"{format}\""))),
    })
}

fn decode(of: &str, format: &str) -> SqlResult<Datum> {
    match known_format(format) {
        "hex" => decode_text(&format!("\\x{of}"), SqlType::BYTEA, &crate::FormatContext::default()),
        "base64" if let Ok(decoded) = BASE64.decode(of) => Ok(bytea(decoded)),
        "base64" => {
            let is_blank = |c: &char| matches!(c, ' ' | '\t' | '\n' | '\r');
            let digits: String = of.chars().filter(|c| !is_blank(c)).collect();
            let known = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '=');
            if let Some(other) = digits.chars().find(|c| !known(*c)) {
                let message = format!("invalid symbol \"{other}\" found while decoding base64 sequence");
                return Err(refused(message));
            }
            BASE64.decode(&digits).map(bytea).map_err(|_| {
                let hint = "Input data is missing padding, is truncated, or is otherwise corrupted.";
                refused("invalid base64 end sequence".to_owned()).hint(hint)
            })
        }
        // bytea input would read a leading \x as the hex format, so such text is rejected.
        "escape" if !of.starts_with("\\x") => {
            decode_text(of, SqlType::BYTEA, &crate::FormatContext::default())
        }
        "escape" => Err(SqlError::invalid_text("bytea", of)),
        _ => Err(refused(format!("unrecognized encoding: \"{format}\""))),
    }
}

/// A supported character encoding. All but UTF-8 are single-byte encodings.
#[derive(Clone, Copy, PartialEq)]
enum Charset {
    Utf8,
    Ascii,
    Latin1,
}

fn charset(name: &str, what: &str) -> SqlResult<Charset> {
    let plain: String = name.chars().filter(char::is_ascii_alphanumeric).collect();
    Ok(match plain.to_ascii_lowercase().as_str() {
        "utf8" | "unicode" => Charset::Utf8,
        "sqlascii" => Charset::Ascii,
        "latin1" | "iso88591" => Charset::Latin1,
        "latin2" | "latin9" | "win1252" | "win1251" | "win1250" | "eucjp" | "sjis" | "big5" | "gbk" => {
            return Err(SqlError::unsupported(format!("encoding \"{name}\"")));
        }
        _ => return Err(refused(format!("invalid {what} encoding name \"{name}\""))),
    })
}

fn to_text(of: &[u8], from: Charset) -> SqlResult<String> {
    match from {
        Charset::Latin1 => Ok(of.iter().map(|byte| char::from(*byte)).collect()),
        _ => utf8(of).map(str::to_owned),
    }
}

fn from_text(of: &str, to: Charset) -> SqlResult<Datum> {
    if to != Charset::Latin1 {
        return Ok(bytea(of));
    }
    let byte = |c: char| {
        u8::try_from(u32::from(c)).map_err(|_| {
            let encoded: Vec<String> =
                c.encode_utf8(&mut [0; 4]).bytes().map(|byte| format!("0x{byte:02x}")).collect();
            let message = format!(
                "character with byte sequence {} in encoding \"UTF8\" has no equivalent in encoding \"LATIN1\"",
                encoded.join(" ")
            );
            SqlError::new("22P05", message)
        })
    };
    of.chars().map(byte).collect::<SqlResult<Vec<u8>>>().map(bytea)
}

/// Returns a string with one character for each byte.
fn chars(datum: &Datum) -> Cow<'_, str> {
    match Some(bytes(datum)).filter(|all| is_ascii(all)).and_then(as_utf8) {
        Some(text) => Cow::Borrowed(text),
        None => bytes(datum).iter().map(|byte| char::from(*byte)).collect(),
    }
}

/// Evaluates LIKE on bytea, byte by byte.
fn is_like(a: &[Datum]) -> SqlResult<Datum> {
    let escape = a.get(2).map_or(Some('\\'), |escape| chars(escape).chars().next());
    crate::like(&chars(&a[0]), &chars(&a[1]), escape, false).map(Datum::Bool)
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("reverse", [BYTEA] -> BYTEA, |_, a| Ok(Datum::Bytea(bytes(&a[0]).iter().rev().copied().collect::<Vec<u8>>().into()))),
    function!("~~", [BYTEA, BYTEA] -> BOOL, |_, a| is_like(a)),
    function!("~~", [BYTEA, BYTEA, BYTEA] -> BOOL, |_, a| is_like(a)),
    function!("like_escape", [BYTEA, BYTEA] -> BYTEA, |_, a| {
        let pattern = super::strings::with_backslash_escapes(&chars(&a[0]), &chars(&a[1]))?;
        if pattern.is_ascii() {
            return Ok(bytea(pattern));
        }
        Ok(bytea(pattern.chars().map(|c| c as u8).collect::<Vec<u8>>()))
    }),
    function!("bit_length", [BYTEA] -> INT4, |_, a| int4_from_usize(8 * bytes(&a[0]).len())),
    function!("bit_count", [BYTEA] -> INT8, |_, a| {
        let (words, rest) = bytes(&a[0]).as_chunks::<8>();
        let in_words: i64 = words.iter().map(|word| i64::from(u64::from_ne_bytes(*word).count_ones())).sum();
        Ok(Datum::Int8(in_words + rest.iter().map(|byte| i64::from(byte.count_ones())).sum::<i64>()))
    }),
    function!("position", [BYTEA, BYTEA] -> INT4, |_, a| int4_from_usize(position(bytes(&a[0]), bytes(&a[1])))),
    function!("substring", [BYTEA, INT4] -> BYTEA, |_, a| substring(bytes(&a[0]), int(&a[1]), None)),
    function!("substring", [BYTEA, INT4, INT4] -> BYTEA, |_, a| substring(bytes(&a[0]), int(&a[1]), Some(int(&a[2])))),
    function!("substr", [BYTEA, INT4] -> BYTEA, |_, a| substring(bytes(&a[0]), int(&a[1]), None)),
    function!("substr", [BYTEA, INT4, INT4] -> BYTEA, |_, a| substring(bytes(&a[0]), int(&a[1]), Some(int(&a[2])))),
    function!("_int2_to_bytea", [INT2] -> BYTEA, |_, a| Ok(bytea(&int(&a[0]).to_be_bytes()[6..]))),
    function!("_int4_to_bytea", [INT4] -> BYTEA, |_, a| Ok(bytea(&int(&a[0]).to_be_bytes()[4..]))),
    function!("_int8_to_bytea", [INT8] -> BYTEA, |_, a| Ok(bytea(int(&a[0]).to_be_bytes()))),
    function!("_bytea_to_int2", [BYTEA] -> INT2, |_, a| Ok(Datum::Int2(i16::from_be_bytes(padded(a, "smallint")?)))),
    function!("_bytea_to_int4", [BYTEA] -> INT4, |_, a| Ok(Datum::Int4(i32::from_be_bytes(padded(a, "integer")?)))),
    function!("_bytea_to_int8", [BYTEA] -> INT8, |_, a| Ok(Datum::Int8(i64::from_be_bytes(padded(a, "bigint")?)))),
    function!("overlay", [BYTEA, BYTEA, INT4] -> BYTEA, |_, a| overlay(a)),
    function!("overlay", [BYTEA, BYTEA, INT4, INT4] -> BYTEA, |_, a| overlay(a)),
    function!("btrim", [BYTEA, BYTEA] -> BYTEA, |_, a| Ok(trimmed(a, true, true))),
    function!("ltrim", [BYTEA, BYTEA] -> BYTEA, |_, a| Ok(trimmed(a, true, false))),
    function!("rtrim", [BYTEA, BYTEA] -> BYTEA, |_, a| Ok(trimmed(a, false, true))),
    function!("get_byte", [BYTEA, INT4] -> INT4, |_, a| {
        index(int(&a[1]), bytes(&a[0]).len()).map(|n| Datum::Int4(bytes(&a[0])[n].into()))
    }),
    function!("set_byte", [BYTEA, INT4, INT4] -> BYTEA, |_, a| {
        let mut of = bytes(&a[0]).to_vec();
        let at = index(int(&a[1]), of.len())?;
        of[at] = int(&a[2]) as u8;
        Ok(bytea(of))
    }),
    function!("get_bit", [BYTEA, INT8] -> INT4, |_, a| {
        let of = bytes(&a[0]);
        index(int(&a[1]), of.len() * 8).map(|n| Datum::Int4((of[n / 8] >> (n % 8) & 1).into()))
    }),
    function!("set_bit", [BYTEA, INT8, INT4] -> BYTEA, |_, a| set_bit(a)),
    function!("encode", [BYTEA, TEXT] -> TEXT, |_, a| encode(bytes(&a[0]), text(&a[1])).map(Datum::text)),
    function!("decode", [TEXT, TEXT] -> BYTEA, |_, a| decode(text(&a[0]), text(&a[1]))),
    function!("convert_from", [BYTEA, NAME] -> TEXT, |_, a| {
        to_text(bytes(&a[0]), charset(text(&a[1]), "source")?).map(Datum::text)
    }),
    function!("convert_to", [TEXT, NAME] -> BYTEA, |_, a| from_text(text(&a[0]), charset(text(&a[1]), "destination")?)),
    function!("convert", [BYTEA, NAME, NAME] -> BYTEA, |_, a| {
        let (from, to) = (charset(text(&a[1]), "source")?, charset(text(&a[2]), "destination")?);
        from_text(&to_text(bytes(&a[0]), from)?, to)
    }),
    function!("length", [BYTEA, NAME] -> INT4, |_, a| {
        int4_from_usize(to_text(bytes(&a[0]), charset(text(&a[1]), "source")?)?.chars().count())
    }),
    function!("md5", [TEXT] -> TEXT, |_, a| Ok(Datum::text(hex(&Md5::digest(text(&a[0]).as_bytes()))))),
    function!("md5", [BYTEA] -> TEXT, |_, a| Ok(Datum::text(hex(&Md5::digest(bytes(&a[0])))))),
    function!("sha224", [BYTEA] -> BYTEA, |_, a| Ok(bytea(Sha224::digest(bytes(&a[0]))))),
    function!("sha256", [BYTEA] -> BYTEA, |_, a| Ok(bytea(Sha256::digest(bytes(&a[0]))))),
    function!("sha384", [BYTEA] -> BYTEA, |_, a| Ok(bytea(Sha384::digest(bytes(&a[0]))))),
    function!("sha512", [BYTEA] -> BYTEA, |_, a| Ok(bytea(Sha512::digest(bytes(&a[0]))))),
];
