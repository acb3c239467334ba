//! A streaming JSON parser with PostgreSQL's error messages. It tracks open containers in a vector instead of recursing.

use std::borrow::Cow;

use smallvec::SmallVec;

use super::check_depth;
use super::string::{EscapeError, unescape};
use crate::{SqlError, SqlResult, sqlstate};

/// The maximum number of input bytes shown in an error's context line.
const CONTEXT_BYTES_MAX: usize = 50;

/// A parser event. Strings are the raw text between the quotes, with escapes intact.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Event<'t> {
    ObjectStart,
    ObjectEnd,
    ArrayStart,
    ArrayEnd,
    /// An object key. The member's value is the next event.
    Key(&'t str),
    String(&'t str),
    Number(&'t str),
    Bool(bool),
    Null,
}

#[derive(Clone, Copy, PartialEq)]
enum Token<'t> {
    ObjectStart,
    ObjectEnd,
    ArrayStart,
    ArrayEnd,
    Comma,
    Colon,
    String(&'t str),
    Number(&'t str),
    Bool(bool),
    Null,
    End,
}

/// The parser state: which tokens are valid next.
#[derive(Clone, Copy, PartialEq)]
enum Expected {
    Value,
    FirstElement,
    FirstKey,
    Key,
    /// A comma, or the end of the current container.
    Next,
}

/// A pull parser for exactly one JSON value. Trailing input is an error.
pub(crate) struct Scanner<'t> {
    text: &'t str,
    /// The byte offset at which the last token starts.
    start: usize,
    /// The byte offset after the last token.
    end: usize,
    /// The stack of open containers: true for an object, false for an array.
    open: SmallVec<[bool; 16]>,
    expected: Expected,
}

/// Checks that the text is valid JSON.
pub(crate) fn validate_json(text: &str) -> SqlResult<()> {
    let mut scanner = Scanner::new(text);
    while scanner.event()?.is_some() {}
    Ok(())
}

impl<'t> Scanner<'t> {
    pub(crate) fn new(text: &'t str) -> Scanner<'t> {
        Scanner { text, start: 0, end: 0, open: SmallVec::new(), expected: Expected::Value }
    }

    /// Returns the byte offset at which the last event's token starts.
    pub(crate) fn start(&self) -> usize {
        self.start
    }

    /// Returns the byte offset at which the last event's token ends.
    pub(crate) fn end(&self) -> usize {
        self.end
    }

    /// Returns the next event, or `None` after the end of the value.
    pub(crate) fn event(&mut self) -> SqlResult<Option<Event<'t>>> {
        loop {
            let token = self.token()?;
            self.expected = match (self.expected, token) {
                (Expected::FirstElement, Token::ArrayEnd) | (Expected::FirstKey, Token::ObjectEnd) => {
                    return Ok(Some(self.close(token)));
                }
                (Expected::Value | Expected::FirstElement, _) => return self.value(token).map(Some),
                (Expected::FirstKey | Expected::Key, Token::String(key)) => {
                    return self.colon(key).map(Some);
                }
                (Expected::FirstKey, _) => return Err(self.unexpected(token, "string or \"}\"")),
                (Expected::Key, _) => return Err(self.unexpected(token, "string")),
                (Expected::Next, _) => match (self.open.last(), token) {
                    (None, Token::End) => return Ok(None),
                    (Some(true), Token::ObjectEnd) | (Some(false), Token::ArrayEnd) => {
                        return Ok(Some(self.close(token)));
                    }
                    (Some(true), Token::Comma) => Expected::Key,
                    (Some(false), Token::Comma) => Expected::Value,
                    (None, _) => return Err(self.unexpected(token, "end of input")),
                    (Some(true), _) => return Err(self.unexpected(token, "\",\" or \"}\"")),
                    (Some(false), _) => return Err(self.unexpected(token, "\",\" or \"]\"")),
                },
            };
        }
    }

    /// Decodes the escapes of a raw string that this scanner returned.
    pub(crate) fn unescaped(&self, raw: &'t str) -> SqlResult<Cow<'t, str>> {
        if !raw.bytes().any(|byte| byte == b'\\') {
            return Ok(Cow::Borrowed(raw));
        }
        unescape(raw).map(Cow::Owned).map_err(|(end, fault)| {
            let start = raw.as_ptr() as usize - self.text.as_ptr() as usize;
            let (code, message, detail) = match fault {
                EscapeError::Zero => {
                    ("22P05", "unsupported Unicode escape sequence", "\\u0000 cannot be converted to text.")
                }
                EscapeError::HighSurrogate => (
                    sqlstate::INVALID_TEXT,
                    INVALID,
                    "Unicode high surrogate must not follow a high surrogate.",
                ),
                EscapeError::LoneSurrogate => {
                    (sqlstate::INVALID_TEXT, INVALID, "Unicode low surrogate must follow a high surrogate.")
                }
            };
            SqlError::new(code, message).detail(detail).context(self.context(start + end))
        })
    }

    fn value(&mut self, token: Token<'t>) -> SqlResult<Event<'t>> {
        let (event, expected) = match token {
            Token::ObjectStart => (Event::ObjectStart, Expected::FirstKey),
            Token::ArrayStart => (Event::ArrayStart, Expected::FirstElement),
            Token::String(raw) => (Event::String(raw), Expected::Next),
            Token::Number(digits) => (Event::Number(digits), Expected::Next),
            Token::Bool(b) => (Event::Bool(b), Expected::Next),
            Token::Null => (Event::Null, Expected::Next),
            _ => return Err(self.unexpected(token, "JSON value")),
        };
        if expected != Expected::Next {
            self.open.push(event == Event::ObjectStart);
            check_depth(self.open.len())?;
        }
        self.expected = expected;
        Ok(event)
    }

    fn close(&mut self, token: Token<'t>) -> Event<'t> {
        self.open.pop();
        self.expected = Expected::Next;
        if token == Token::ObjectEnd { Event::ObjectEnd } else { Event::ArrayEnd }
    }

    fn colon(&mut self, key: &'t str) -> SqlResult<Event<'t>> {
        let token = self.token()?;
        if !matches!(token, Token::Colon) {
            return Err(self.unexpected(token, "\":\""));
        }
        self.expected = Expected::Value;
        Ok(Event::Key(key))
    }

    #[inline(always)]
    fn token(&mut self) -> SqlResult<Token<'t>> {
        sextant_resources::checkpoint();
        let bytes = self.text.as_bytes();
        let mut at = self.end;
        while matches!(bytes.get(at), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            at += 1;
        }
        (self.start, self.end) = (at, at);
        let Some(first) = bytes.get(at) else { return Ok(Token::End) };
        self.end = at + 1;
        Ok(match first {
            b'{' => Token::ObjectStart,
            b'}' => Token::ObjectEnd,
            b'[' => Token::ArrayStart,
            b']' => Token::ArrayEnd,
            b',' => Token::Comma,
            b':' => Token::Colon,
            b'"' => Token::String(self.string()?),
            b'-' | b'0'..=b'9' => Token::Number(self.number()?),
            _ => self.word()?,
        })
    }

    #[inline]
    fn string(&mut self) -> SqlResult<&'t str> {
        let bytes = self.text.as_bytes();
        let mut at = self.start + 1;
        loop {
            match bytes.get(at) {
                None => return Err(self.invalid_token(at)),
                Some(b'"') => {
                    self.end = at + 1;
                    return Ok(&self.text[self.start + 1..at]);
                }
                Some(b'\\') => at = self.escape(at)?,
                Some(control @ 0..=31) => {
                    self.end = at;
                    return Err(self.error(format!("Character with value 0x{control:02x} must be escaped.")));
                }
                Some(_) => at += 1,
            }
        }
    }

    /// Validates the escape sequence at `at` and returns the offset after it.
    fn escape(&mut self, at: usize) -> SqlResult<usize> {
        let bytes = self.text.as_bytes();
        // Returns the offset after the character at `at`. The preceding byte is ASCII, so `at` is a character boundary.
        let behind = |at: usize| at + self.text[at..].chars().next().map_or(0, char::len_utf8);
        match bytes.get(at + 1) {
            None => Err(self.invalid_token(at + 1)),
            Some(b'u') => {
                for at in at + 2..at + 6 {
                    match bytes.get(at) {
                        None => return Err(self.invalid_token(at)),
                        Some(digit) if digit.is_ascii_hexdigit() => {}
                        Some(_) => {
                            self.end = behind(at);
                            let detail = "\"\\u\" must be followed by four hexadecimal digits.";
                            return Err(self.error(detail.to_owned()));
                        }
                    }
                }
                Ok(at + 6)
            }
            Some(b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't') => Ok(at + 2),
            Some(_) => {
                self.end = behind(at + 1);
                let sequence = &self.text[at..self.end];
                Err(self.error(format!("Escape sequence \"{sequence}\" is invalid.")))
            }
        }
    }

    fn number(&mut self) -> SqlResult<&'t str> {
        let bytes = self.text.as_bytes();
        let digits = |mut at: usize| {
            while bytes.get(at).is_some_and(u8::is_ascii_digit) {
                at += 1;
            }
            at
        };
        let first = self.start + usize::from(bytes[self.start] == b'-');
        let mut at = if bytes.get(first) == Some(&b'0') { first + 1 } else { digits(first) };
        let mut is_valid = at > first;
        if bytes.get(at) == Some(&b'.') {
            let end = digits(at + 1);
            is_valid &= end > at + 1;
            at = end;
        }
        if let Some(b'e' | b'E') = bytes.get(at) {
            let first = at + 1 + usize::from(matches!(bytes.get(at + 1), Some(b'+' | b'-')));
            at = digits(first);
            is_valid &= at > first;
        }
        let end = self.word_end(at);
        if !is_valid || end > at {
            return Err(self.invalid_token(end));
        }
        self.end = end;
        Ok(&self.text[self.start..end])
    }

    fn word(&mut self) -> SqlResult<Token<'t>> {
        let end = self.word_end(self.start);
        match &self.text[self.start..end] {
            "null" => self.end = end,
            "true" | "false" => {
                self.end = end;
                return Ok(Token::Bool(end - self.start == 4));
            }
            _ => return Err(self.invalid_token(end.max(self.start + 1))),
        }
        Ok(Token::Null)
    }

    fn word_end(&self, mut at: usize) -> usize {
        let bytes = self.text.as_bytes();
        while bytes.get(at).is_some_and(|b| b.is_ascii_alphanumeric() || *b == b'_' || !b.is_ascii()) {
            at += 1;
        }
        at
    }

    fn invalid_token(&mut self, end: usize) -> SqlError {
        self.end = end;
        self.error(format!("Token \"{}\" is invalid.", &self.text[self.start..end]))
    }

    fn unexpected(&self, token: Token<'_>, expected: &str) -> SqlError {
        self.error(match token {
            Token::End => "The input string ended unexpectedly.".to_owned(),
            _ => format!("Expected {expected}, but found \"{}\".", &self.text[self.start..self.end]),
        })
    }

    fn error(&self, detail: String) -> SqlError {
        SqlError::new(sqlstate::INVALID_TEXT, INVALID).detail(detail).context(self.context(self.end))
    }

    /// Builds the error context: the current line up to `end`, with its start elided if it is long.
    fn context(&self, end: usize) -> String {
        let end = end.min(self.text.len());
        let before = &self.text[..end];
        let line = before.rfind('\n').map_or(0, |at| at + 1);
        let mut start = line;
        while end - start >= CONTEXT_BYTES_MAX {
            start += self.text[start..].chars().next().map_or(1, char::len_utf8);
        }
        if start - line <= 3 {
            start = line;
        }
        let in_front = if start > line { "..." } else { "" };
        let behind = match self.text.as_bytes().get(end) {
            None | Some(b'\n' | b'\r') => "",
            Some(_) => "...",
        };
        let number = 1 + before.matches('\n').count();
        format!("JSON data, line {number}: {in_front}{}{behind}", &self.text[start..end])
    }
}

const INVALID: &str = "invalid input syntax for type json";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_those_of_postgresql() {
        let long = format!("{{\"{}\":1, *, \"b\":2}}", "a".repeat(66));
        let long_context = format!("JSON data, line 1: ...{}\":1, *...", "a".repeat(43));
        for (text, detail, context) in [
            ("", "The input string ended unexpectedly.", "JSON data, line 1: "),
            ("[1", "The input string ended unexpectedly.", "JSON data, line 1: [1"),
            ("\"abc", "Token \"\"abc\" is invalid.", "JSON data, line 1: \"abc"),
            ("\"abc\\x\"", "Escape sequence \"\\x\" is invalid.", "JSON data, line 1: \"abc\\x..."),
            (
                "\"\\u12\"",
                "\"\\u\" must be followed by four hexadecimal digits.",
                "JSON data, line 1: \"\\u12\"",
            ),
            ("{\"a\":tru, \"b\":2}", "Token \"tru\" is invalid.", "JSON data, line 1: {\"a\":tru..."),
            ("{\"a\":\n 1, 2}", "Expected string, but found \"2\".", "JSON data, line 2:  1, 2..."),
            (&long, "Token \"*\" is invalid.", &long_context),
            ("01", "Token \"01\" is invalid.", "JSON data, line 1: 01"),
            ("-", "Token \"-\" is invalid.", "JSON data, line 1: -"),
            ("1 2", "Expected end of input, but found \"2\".", "JSON data, line 1: 1 2"),
            ("{\"a\" 1}", "Expected \":\", but found \"1\".", "JSON data, line 1: {\"a\" 1..."),
            ("{1}", "Expected string or \"}\", but found \"1\".", "JSON data, line 1: {1..."),
            ("[1 2]", "Expected \",\" or \"]\", but found \"2\".", "JSON data, line 1: [1 2..."),
            ("[1,]", "Expected JSON value, but found \"]\".", "JSON data, line 1: [1,]"),
        ] {
            let error = validate_json(text).unwrap_err();
            assert_eq!(error.message, INVALID, "{text}");
            assert_eq!((error.detail.as_deref(), error.context.as_deref()), (Some(detail), Some(context)));
        }
    }

    #[test]
    fn depth_has_a_limit_that_is_not_the_stack() {
        let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
        assert!(validate_json(&nested(super::super::DEPTH_MAX)).is_ok());
        let error = validate_json(&"[".repeat(10_000_000)).unwrap_err();
        assert_eq!(error.sqlstate, sqlstate::STATEMENT_TOO_COMPLEX);
    }
}
