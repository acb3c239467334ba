//! COPY's text format: one row per line, with delimited fields and backslash escapes.

use memchr::memchr2;
use sextant_values::SqlResult;

use super::{Fields, encoding::utf8};

/// Splits a line into fields.
pub(super) fn fields(line: &str, delimiter: u8, null: &str, out: &mut Fields) -> SqlResult<()> {
    let mut at = 0;
    loop {
        let (start, before) = (at, out.text.len());
        // Holds the field as raw bytes once it has an octal or hex escape, which need not be valid UTF-8 on its own.
        let mut bytes: Option<Vec<u8>> = None;
        let is_last = loop {
            let Some(found) = memchr2(delimiter, b'\\', &line.as_bytes()[at..]) else {
                push(&line[at..], &mut bytes, out);
                at = line.len();
                break true;
            };
            push(&line[at..at + found], &mut bytes, out);
            at += found;
            if line.as_bytes()[at] == delimiter {
                break false;
            }
            at += 1;
            match escape(&line.as_bytes()[at..]) {
                // The backslash is at the end of the line, or precedes a character that stands for itself.
                Escape::Itself => {
                    let len = line[at..].chars().next().map_or(0, char::len_utf8);
                    push(&line[at..at + len], &mut bytes, out);
                    at += len;
                }
                Escape::Character(c) => {
                    push(c, &mut bytes, out);
                    at += 1;
                }
                Escape::Byte(byte, len) => {
                    let bytes = bytes.get_or_insert_with(|| out.text.split_off(before).into_bytes());
                    bytes.push(byte);
                    at += len;
                }
            }
        };
        let is_null = &line[start..at] == null || out.takes_default(&line[start..at]);
        match bytes {
            _ if is_null => out.text.truncate(before),
            Some(bytes) => out.text.push_str(utf8(&bytes)?),
            None => {}
        }
        out.end(is_null);
        if is_last {
            return Ok(());
        }
        at += 1;
    }
}

fn push(text: &str, bytes: &mut Option<Vec<u8>>, out: &mut Fields) {
    match bytes {
        Some(bytes) => bytes.extend_from_slice(text.as_bytes()),
        None => out.text.push_str(text),
    }
}

/// The meaning of the text after a backslash.
enum Escape {
    Itself,
    Character(&'static str),
    /// An octal or hex escape: the byte and the length of its digits, including any `x`.
    Byte(u8, usize),
}

fn escape(behind: &[u8]) -> Escape {
    match behind.first() {
        Some(b'b') => Escape::Character("\u{8}"),
        Some(b'f') => Escape::Character("\u{c}"),
        Some(b'n') => Escape::Character("\n"),
        Some(b'r') => Escape::Character("\r"),
        Some(b't') => Escape::Character("\t"),
        Some(b'v') => Escape::Character("\u{b}"),
        Some(b'0'..=b'7') => number(behind, 3, 8),
        Some(b'x') if behind.get(1).is_some_and(u8::is_ascii_hexdigit) => match number(&behind[1..], 2, 16) {
            Escape::Byte(byte, len) => Escape::Byte(byte, len + 1),
            other => other,
        },
        _ => Escape::Itself,
    }
}

fn number(digits: &[u8], digits_max: usize, radix: u32) -> Escape {
    let (mut value, mut len) = (0, 0);
    while len < digits_max
        && let Some(digit) = digits.get(len).and_then(|byte| char::from(*byte).to_digit(radix))
    {
        value = value * radix + digit;
        len += 1;
    }
    Escape::Byte((value & 0xff) as u8, len)
}

/// Writes one field with its special characters escaped.
pub(super) fn write(out: &mut String, text: &str, delimiter: u8) {
    if text.bytes().all(|byte| byte >= b' ' && byte != b'\\' && byte != delimiter) {
        return out.push_str(text);
    }
    for c in text.chars() {
        match c {
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            '\u{8}' => out.push_str("\\b"),
            '\u{b}' => out.push_str("\\v"),
            '\u{c}' => out.push_str("\\f"),
            c => {
                if c == char::from(delimiter) {
                    out.push('\\');
                }
                out.push(c);
            }
        }
    }
}
