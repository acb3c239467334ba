//! COPY's CSV format, in which quoted fields may contain line ends and delimiters.

use memchr::{memchr2, memchr3};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Fields;

/// The special characters, each one byte.
#[derive(Debug, Clone, Copy)]
pub(super) struct Syntax {
    pub(super) delimiter: u8,
    pub(super) quote: u8,
    pub(super) escape: u8,
}

/// Splits a line into fields. A quoted field is never NULL.
pub(super) fn fields(line: &str, syntax: Syntax, null: &str, out: &mut Fields) -> SqlResult<()> {
    let mut rest = line;
    loop {
        let (start, written) = (out.text.len(), rest);
        let mut was_quoted = false;
        let is_last = loop {
            let Some(at) = memchr2(syntax.delimiter, syntax.quote, rest.as_bytes()) else {
                out.text.push_str(rest);
                break true;
            };
            out.text.push_str(&rest[..at]);
            let is_quote = rest.as_bytes()[at] == syntax.quote;
            rest = &rest[at + 1..];
            if !is_quote {
                break false;
            }
            was_quoted = true;
            rest = quoted(rest, syntax, &mut out.text)?;
        };
        let is_null = !was_quoted
            && (&out.text[start..] == null || out.takes_default(&written[..out.text.len() - start]));
        if is_null {
            out.text.truncate(start);
        }
        out.end(is_null);
        if is_last {
            return Ok(());
        }
    }
}

/// Appends the text up to the closing quote to `out`, and returns the rest of the line.
fn quoted<'l>(mut rest: &'l str, syntax: Syntax, out: &mut String) -> SqlResult<&'l str> {
    loop {
        let Some(at) = memchr2(syntax.quote, syntax.escape, rest.as_bytes()) else {
            return Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, "unterminated CSV quoted field"));
        };
        out.push_str(&rest[..at]);
        let (byte, next) = (rest.as_bytes()[at], rest.as_bytes().get(at + 1).copied());
        if byte == syntax.escape && next.is_some_and(|next| next == syntax.quote || next == syntax.escape) {
            out.push_str(&rest[at + 1..at + 2]);
            rest = &rest[at + 2..];
        } else {
            rest = &rest[at + 1..];
            if byte == syntax.quote {
                return Ok(rest);
            }
            out.push(char::from(byte));
        }
    }
}

/// Writes one field, with quotes if they are needed to read it back or if `forced` is set.
pub(super) fn write(out: &mut String, text: &str, syntax: Syntax, null: &str, forced: bool) {
    let is_special = memchr3(syntax.delimiter, syntax.quote, b'\n', text.as_bytes()).is_some()
        || memchr::memchr(b'\r', text.as_bytes()).is_some();
    if !forced && !is_special && text != null {
        out.push_str(text);
        return;
    }
    let (quote, escape) = (char::from(syntax.quote), char::from(syntax.escape));
    out.push(quote);
    for c in text.chars() {
        if c == quote || c == escape {
            out.push(escape);
        }
        out.push(c);
    }
    out.push(quote);
}
