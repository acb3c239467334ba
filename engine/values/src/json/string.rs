//! Quoting and unescaping of JSON strings.

use std::fmt::Write;

/// Appends `text` as a quoted and escaped JSON string.
pub(crate) fn quote(text: &str, out: &mut String) {
    out.push('"');
    let mut rest = text;
    while !rest.is_empty() {
        let piece;
        (piece, rest) = rest.split_at(rest.floor_char_boundary(PIECE_BYTES));
        sextant_resources::checkpoint_after(piece.len());
        escape(piece, out);
    }
    out.push('"');
}

/// A long string is escaped in pieces of this size, between which it can be interrupted.
const PIECE_BYTES: usize = 64 << 10;

fn escape(mut rest: &str, out: &mut String) {
    while let Some(at) = rest.bytes().position(|b| b < b' ' || matches!(b, b'"' | b'\\')) {
        out.push_str(&rest[..at]);
        match rest.as_bytes()[at] {
            b'"' => out.push_str("\\\""),
            b'\\' => out.push_str("\\\\"),
            b'\n' => out.push_str("\\n"),
            b'\r' => out.push_str("\\r"),
            b'\t' => out.push_str("\\t"),
            8 => out.push_str("\\b"),
            12 => out.push_str("\\f"),
            // Writing to a String cannot fail.
            control => drop(write!(out, "\\u{control:04x}")),
        }
        rest = &rest[at + 1..];
    }
    out.push_str(rest);
}

/// The reason why a Unicode escape is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EscapeError {
    /// The escape `\u0000`, which text cannot hold.
    Zero,
    /// A high surrogate that follows another high surrogate.
    HighSurrogate,
    /// An unpaired surrogate.
    LoneSurrogate,
}

/// Decodes the raw contents of a string whose escapes are syntactically valid. An error includes the byte offset after the invalid
/// escape.
pub(super) fn unescape(raw: &str) -> Result<String, (usize, EscapeError)> {
    let mut out = String::with_capacity(raw.len());
    let mut high = None;
    let mut at = 0;
    while at < raw.len() {
        let rest = &raw[at..];
        let plain = rest.find('\\').unwrap_or(rest.len());
        if plain > 0 {
            if high.is_some() {
                let first = rest.chars().next().map_or(1, char::len_utf8);
                return Err((at + first, EscapeError::LoneSurrogate));
            }
            out.push_str(&rest[..plain]);
            at += plain;
            continue;
        }
        let code = match rest.as_bytes().get(1) {
            Some(b'u') => u32::from_str_radix(rest.get(2..6).unwrap_or_default(), 16).unwrap_or_default(),
            Some(b'b') => 8,
            Some(b'f') => 12,
            Some(b'n') => 10,
            Some(b'r') => 13,
            Some(b't') => 9,
            Some(other) => u32::from(*other),
            None => break,
        };
        at += if rest.as_bytes()[1] == b'u' { 6 } else { 2 };
        let code = match (code, high.take()) {
            (0xd800..0xdc00, None) => {
                high = Some(code);
                continue;
            }
            (0xd800..0xdc00, Some(_)) => return Err((at, EscapeError::HighSurrogate)),
            (0xdc00..0xe000, Some(high)) => 0x10000 + ((high - 0xd800) << 10) + (code - 0xdc00),
            (0xdc00..0xe000, None) | (_, Some(_)) => return Err((at, EscapeError::LoneSurrogate)),
            (0, None) => return Err((at, EscapeError::Zero)),
            (code, None) => code,
        };
        out.extend(char::from_u32(code));
    }
    match high {
        Some(_) => Err((raw.len() + 1, EscapeError::LoneSurrogate)),
        None => Ok(out),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_come_back() {
        for text in ["", "plain", "a\"b\\c/\n\r\t\u{8}\u{c}\u{1}", "ä😀"] {
            let mut quoted = String::new();
            quote(text, &mut quoted);
            assert_eq!(unescape(&quoted[1..quoted.len() - 1]).unwrap(), text);
        }
        assert_eq!(unescape(r"\ud83d\ude00\u00e4\/").unwrap(), "😀ä/");
    }

    #[test]
    fn halves_of_pairs_are_no_characters() {
        for (raw, end, fault) in [
            (r"a\u0000b", 7, EscapeError::Zero),
            (r"\ud800", 7, EscapeError::LoneSurrogate),
            (r"\ud800x", 7, EscapeError::LoneSurrogate),
            (r"\ud800\n", 8, EscapeError::LoneSurrogate),
            (r"\ud800\ud800", 12, EscapeError::HighSurrogate),
            (r"\udc00", 6, EscapeError::LoneSurrogate),
        ] {
            assert_eq!(unescape(raw), Err((end, fault)), "{raw}");
        }
    }
}
