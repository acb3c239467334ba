//! Decodes escape sequences in strings and identifiers.

use super::{Lexer, TokenKind, keywords::Keyword};
use crate::error::{BoxedSyntaxError, SyntaxError, SyntaxErrorCode};

/// The error message for an incomplete surrogate pair.
const LONE_SURROGATE: &str = "invalid Unicode surrogate pair";

impl Lexer<'_> {
    /// Returns the error for `U&'x'` when `standard_conforming_strings` is off.
    pub(super) fn unsafe_unicode(&self, start: usize) -> BoxedSyntaxError {
        let mut error = SyntaxError::at("unsafe use of string constant with Unicode escapes", start);
        error.code = SyntaxErrorCode::Other("0A000");
        error
    }

    /// Scans an escape string such as `E'x\n'`, whose opening quote is at offset `open`.
    pub(super) fn escaped_string(&mut self, start: usize, open: usize) -> Result<(), BoxedSyntaxError> {
        let mut value = Vec::new();
        let mut from = open + 1;
        loop {
            let Some(length) = self.bytes[from..].iter().position(|byte| matches!(byte, b'\'' | b'\\'))
            else {
                return Err(self.error("unterminated quoted string", start, self.bytes.len()));
            };
            value.extend_from_slice(&self.bytes[from..from + length]);
            let at = from + length;
            if self.bytes[at] == b'\\' {
                from = self.unescape(at, start, &mut value)?;
            } else if self.byte(at + 1) == b'\'' {
                value.push(b'\'');
                from = at + 2;
            } else if let Some(open) = self.continued(at + 1) {
                from = open + 1;
            } else {
                self.at = at + 1;
                self.push_value(TokenKind::String, start, into_text(value)?);
                return Ok(());
            }
        }
    }

    /// Decodes the backslash escape at offset `at` into `value`. Returns the offset after it.
    fn unescape(&self, at: usize, start: usize, value: &mut Vec<u8>) -> Result<usize, BoxedSyntaxError> {
        let digits = |radix: u32, longest: usize| {
            let rest = &self.bytes[at + 2..];
            rest.iter().take(longest).take_while(|&&byte| char::from(byte).is_digit(radix)).count()
        };
        let byte = match self.byte(at + 1) {
            b'b' => 0x08,
            b'f' => 0x0c,
            b'n' => b'\n',
            b'r' => b'\r',
            b't' => b'\t',
            b'v' => 0x0b,
            b'u' | b'U' => return self.unescape_code_point(at, value),
            b'x' if digits(16, 2) > 0 => {
                let end = at + 2 + digits(16, 2);
                value.push(u8::from_str_radix(&self.text[at + 2..end], 16).unwrap_or_default());
                return Ok(end);
            }
            b'0'..=b'7' => {
                let end = at + 2 + digits(8, 2);
                // `\777` does not fit into a byte. PostgreSQL keeps the low eight bits.
                value.push(u16::from_str_radix(&self.text[at + 1..end], 8).unwrap_or_default() as u8);
                return Ok(end);
            }
            _ if at + 1 >= self.bytes.len() => {
                return Err(self.error("unterminated quoted string", start, self.bytes.len()));
            }
            other => other,
        };
        value.push(byte);
        Ok(at + 2)
    }

    /// Decodes `\u0041`, `\U00000041` or a surrogate pair into `value`. Returns the offset after it.
    fn unescape_code_point(&self, at: usize, value: &mut Vec<u8>) -> Result<usize, BoxedSyntaxError> {
        let (mut code, mut end) = self.code_point(at)?;
        let mut last = at;
        if is_high_surrogate(code) {
            if self.byte(end) != b'\\' || !matches!(self.byte(end + 1), b'u' | b'U') {
                return Err(self.error(LONE_SURROGATE, end, self.text.ceil_char_boundary(end + 1)));
            }
            let (low, behind) = self.code_point(end)?;
            if !is_low_surrogate(low) {
                return Err(self.error(LONE_SURROGATE, end, behind));
            }
            (code, last, end) = (join_surrogates(code, low), end, behind);
        } else if is_low_surrogate(code) {
            return Err(self.error(LONE_SURROGATE, at, end));
        }
        let Some(character) = char::from_u32(code).filter(|&character| character != '\0') else {
            return Err(self.error("invalid Unicode escape value", last, end));
        };
        value.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        Ok(end)
    }

    /// Returns the code point of `\u0041` or `\U00000041`, and the offset after it.
    fn code_point(&self, at: usize) -> Result<(u32, usize), BoxedSyntaxError> {
        let end = at + if self.byte(at + 1) == b'u' { 6 } else { 10 };
        let digits = self.text.get(at + 2..end).filter(|digits| is_hexadecimal(digits));
        let code = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        code.map(|code| (code, end)).ok_or_else(|| {
            let mut error = SyntaxError::at("invalid Unicode escape", at);
            error.code = SyntaxErrorCode::Other("22025");
            error.hint = Some("Unicode escapes must be \\uXXXX or \\UXXXXXXXX.".into());
            error
        })
    }

    /// Scans an optional UESCAPE clause and returns its escape character, by default a backslash.
    pub(super) fn unicode_escape_character(&mut self) -> Result<u8, BoxedSyntaxError> {
        let word = self.skip_blank(self.at)?;
        let end = self.end_of_word(word);
        if Keyword::find(&self.text[word..end]) != Some(Keyword::Uescape) {
            return Ok(b'\\');
        }
        self.at = end;
        let known = self.tokens.list.len();
        self.next()?;
        let token = self.tokens.list[known];
        self.tokens.list.truncate(known);
        let (start, end) = (token.start as usize, token.end as usize);
        if token.kind != TokenKind::String {
            return Err(self.error("UESCAPE must be followed by a simple string literal", start, end));
        }
        match self.tokens.value(token, self.text).as_bytes() {
            &[escape] if !escape.is_ascii_hexdigit() && !b"+'\" \t\n\r\x0c".contains(&escape) => Ok(escape),
            _ => Err(self.error("invalid Unicode escape character", start, end)),
        }
    }

    /// Decodes the contents of a `U&` string or identifier. `start` is the source offset of `raw`, for error positions.
    pub(super) fn unescape_unicode(
        &self,
        raw: &str,
        escape: u8,
        start: usize,
    ) -> Result<String, BoxedSyntaxError> {
        let place = |at: usize| self.text.floor_char_boundary(start + at);
        let escape = char::from(escape);
        let mut value = String::with_capacity(raw.len());
        let mut high = None;
        let mut at = 0;
        while let Some(character) = raw[at..].chars().next() {
            let behind = at + character.len_utf8();
            let (code, end) = if character != escape {
                (u32::from(character), behind)
            } else if raw[behind..].starts_with(escape) {
                (u32::from(escape), behind + 1)
            } else {
                escaped_code(raw, behind).ok_or_else(|| {
                    let mut error = SyntaxError::at("invalid Unicode escape", place(at));
                    error.hint = Some("Unicode escapes must be \\XXXX or \\+XXXXXX.".into());
                    error
                })?
            };
            if high.is_some() != is_low_surrogate(code) {
                return Err(SyntaxError::at(LONE_SURROGATE, place(at)));
            }
            if is_high_surrogate(code) {
                high = Some(code);
            } else {
                let code = high.take().map_or(code, |high| join_surrogates(high, code));
                let character = char::from_u32(code).filter(|&character| character != '\0');
                value.push(
                    character.ok_or_else(|| SyntaxError::at("invalid Unicode escape value", place(at)))?,
                );
            }
            at = end;
        }
        if high.is_some() {
            return Err(SyntaxError::at(LONE_SURROGATE, place(at)));
        }
        Ok(value)
    }
}

/// Returns the code point of `0041` or `+000041`, and the offset after it.
fn escaped_code(raw: &str, at: usize) -> Option<(u32, usize)> {
    let (start, end) = if raw[at..].starts_with('+') { (at + 1, at + 7) } else { (at, at + 4) };
    let digits = raw.get(start..end).filter(|digits| is_hexadecimal(digits))?;
    Some((u32::from_str_radix(digits, 16).ok()?, end))
}

/// Whether all characters are hexadecimal digits.
fn is_hexadecimal(digits: &str) -> bool {
    digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}

fn is_high_surrogate(code: u32) -> bool {
    (0xd800..0xdc00).contains(&code)
}

fn is_low_surrogate(code: u32) -> bool {
    (0xdc00..0xe000).contains(&code)
}

fn join_surrogates(high: u32, low: u32) -> u32 {
    0x1_0000 + ((high - 0xd800) << 10) + (low - 0xdc00)
}

/// Converts a decoded string to text. Octal and hexadecimal escapes can produce invalid UTF-8 or zero bytes, which are errors.
fn into_text(value: Vec<u8>) -> Result<String, BoxedSyntaxError> {
    let zero = value.iter().position(|&byte| byte == 0);
    let text = String::from_utf8(value);
    let bad = text.as_ref().err().map(|error| error.utf8_error().valid_up_to());
    let Some(bad) = bad.into_iter().chain(zero).min() else {
        return Ok(text.unwrap_or_default());
    };
    let value = text.map_or_else(|error| error.into_bytes(), String::into_bytes);
    let length = match value[bad] {
        0xc0..0xe0 => 2,
        0xe0..0xf0 => 3,
        0xf0..0xf8 => 4,
        _ => 1,
    };
    let bytes: Vec<String> = value[bad..].iter().take(length).map(|byte| format!("0x{byte:02x}")).collect();
    let message = format!("invalid byte sequence for encoding \"UTF8\": {}", bytes.join(" "));
    Err(SyntaxError::new(message, SyntaxErrorCode::Other("22021")))
}
