//! Splits a date, time or interval literal into tokens, using the same delimiters as PostgreSQL.

use super::fields::{is_weekday, month_of};

/// The lexical class of a token. Its meaning depends on the preceding tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Number,
    /// Numbers and month names joined by `-`, `/` or `.`, or the name of a time zone.
    Date,
    Time,
    /// A signed offset.
    Offset,
    Word,
}

/// Keywords that may be directly followed by a digit.
const PREFIXES: &[&str] =
    &["t", "j", "jd", "am", "pm", "ad", "bc", "y", "m", "d", "h", "mm", "s", "at", "on"];

fn may_touch_digits(word: &str) -> bool {
    PREFIXES.contains(&word) || month_of(word).is_some() || is_weekday(word)
}

/// Removes the whitespace after a standalone sign, so that `1 month - 1 day` becomes `1 month -1 day`.
pub(super) fn attach_signs(text: &str) -> String {
    let mut joined = String::with_capacity(text.len());
    let mut after_sign = false;
    for c in text.chars() {
        if after_sign && c.is_ascii_whitespace() {
            continue;
        }
        after_sign = matches!(c, '+' | '-') && joined.chars().last().is_none_or(char::is_whitespace);
        joined.push(c);
    }
    joined
}

/// Tokenizes lowercase input. Returns `None` if it contains a character that is invalid in a date.
pub(super) fn tokens(text: &str) -> Option<Vec<(Kind, &str)>> {
    let mut found = Vec::with_capacity(4);
    let mut rest = text;
    while let Some(&first) = rest.as_bytes().first() {
        let (kind, len) = match first {
            b'0'..=b'9' => numeric(rest),
            b'a'..=b'z' => word(rest),
            b'+' | b'-' => signed(rest)?,
            b'.' if rest.len() > 1 => (Kind::Number, 1 + run(&rest[1..], |b| b.is_ascii_digit())),
            _ if first.is_ascii_whitespace() || first.is_ascii_punctuation() => {
                rest = &rest[1..];
                continue;
            }
            _ => return None,
        };
        found.push((kind, &rest[..len]));
        rest = &rest[len..];
    }
    Some(found)
}

fn run(text: &str, belongs: impl Fn(u8) -> bool) -> usize {
    text.bytes().position(|b| !belongs(b)).unwrap_or(text.len())
}

fn numeric(text: &str) -> (Kind, usize) {
    let digits = run(text, |b| b.is_ascii_digit());
    let Some(&delimiter) = text.as_bytes().get(digits) else { return (Kind::Number, digits) };
    match delimiter {
        b':' => (Kind::Time, run(text, |b| b.is_ascii_digit() || b == b':' || b == b'.')),
        b'-' | b'/' | b'.' => {
            let second = digits + 1 + run(&text[digits + 1..], |b| b.is_ascii_digit());
            if second == digits + 1 {
                let rest = run(&text[second..], |b| b.is_ascii_alphanumeric() || b == delimiter);
                (Kind::Date, second + rest)
            } else if text.as_bytes().get(second) == Some(&delimiter) {
                (Kind::Date, second + run(&text[second..], |b| b.is_ascii_digit() || b == delimiter))
            } else {
                (if delimiter == b'.' { Kind::Number } else { Kind::Date }, second)
            }
        }
        _ => (Kind::Number, digits),
    }
}

fn word(text: &str) -> (Kind, usize) {
    let letters = run(text, |b| b.is_ascii_alphabetic());
    let joined = match text.as_bytes().get(letters) {
        Some(b'-' | b'/' | b'.') => true,
        Some(b'+' | b'0'..=b'9') => !may_touch_digits(&text[..letters]),
        _ => false,
    };
    if joined {
        (Kind::Date, run(text, |b| b.is_ascii_alphanumeric() || b"+-/_.:".contains(&b)))
    } else {
        (Kind::Word, letters)
    }
}

fn signed(text: &str) -> Option<(Kind, usize)> {
    match text.as_bytes().get(1)? {
        b'0'..=b'9' => {
            Some((Kind::Offset, 1 + run(&text[1..], |b| b.is_ascii_digit() || b":.-".contains(&b))))
        }
        b'a'..=b'z' => Some((Kind::Word, 1 + run(&text[1..], |b| b.is_ascii_alphabetic()))),
        _ => None,
    }
}
