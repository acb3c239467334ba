//! The jsonpath lexer.

use crate::{SqlError, SqlResult, sqlstate};

/// A token, with the text that a syntax error shows for it.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Token<'t> {
    pub(super) kind: Kind,
    pub(super) shown: &'t str,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Kind {
    /// Punctuation and operators.
    Symbol(&'static str),
    /// A name or a keyword.
    Word(String),
    String(String),
    /// A variable reference, `$name`.
    Variable(String),
    /// A numeric literal, as written.
    Number(String),
    End,
}

/// The operator and punctuation symbols, longest first so that the longest match wins.
const SYMBOLS: [&str; 32] = [
    "**", "&&", "||", "==", "!=", "<>", "<=", ">=", "<", ">", "!", "$", "@", "?", "*", "+", "-", "/", "%",
    "(", ")", "[", "]", "{", "}", ",", ".", "&", "|", "=", "#", ":",
];

/// Returns a syntax error at the token text `shown`, which is empty at the end of input.
pub(super) fn error(message: &str, shown: &str) -> SqlError {
    SqlError::syntax(match shown {
        "" => format!("{message} at end of jsonpath input"),
        shown => format!("{message} at or near \"{shown}\" of jsonpath input"),
    })
}

fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r' | '\u{c}')
}

/// Whether the character may appear in an unquoted name.
fn is_plain(c: char) -> bool {
    !is_blank(c) && !"?%$.[]{}()|&!=<>@#,*:-+/\\\"".contains(c)
}

/// Splits a jsonpath into tokens.
pub(super) fn tokens(text: &str) -> SqlResult<Vec<Token<'_>>> {
    let (mut rest, mut tokens) = (text, Vec::new());
    loop {
        sextant_resources::checkpoint();
        rest = rest.trim_start_matches(is_blank);
        if let Some(comment) = rest.strip_prefix("/*") {
            let end = comment.find("*/").ok_or_else(|| error("unexpected end of comment", ""))?;
            rest = &comment[end + 2..];
            continue;
        }
        let Some(first) = rest.chars().next() else {
            tokens.push(Token { kind: Kind::End, shown: "" });
            return Ok(tokens);
        };
        let start = rest;
        let kind = match first {
            '"' => Kind::String(quoted(&mut rest)?),
            '$' if rest[1..].starts_with('"') => {
                rest = &rest[1..];
                Kind::Variable(quoted(&mut rest)?)
            }
            '$' if rest[1..].starts_with(|c| is_plain(c) || c == '\\') => {
                rest = &rest[1..];
                Kind::Variable(word(&mut rest)?)
            }
            _ => match number(rest)? {
                Some(digits) => {
                    rest = &rest[digits.len()..];
                    Kind::Number(digits.to_owned())
                }
                None if is_plain(first) || first == '\\' => Kind::Word(word(&mut rest)?),
                None => {
                    let symbol = SYMBOLS.into_iter().find(|symbol| rest.starts_with(symbol));
                    let symbol = symbol.ok_or_else(|| error("syntax error", &rest[..first.len_utf8()]))?;
                    rest = &rest[symbol.len()..];
                    Kind::Symbol(symbol)
                }
            },
        };
        let shown = match kind {
            // For a name, PostgreSQL's error shows the whitespace that ended it.
            Kind::Word(_) => &rest[..usize::from(rest.starts_with(is_blank))],
            Kind::String(_) => "\"",
            _ => &start[..start.len() - rest.len()],
        };
        tokens.push(Token { kind, shown });
    }
}

/// Returns the numeric literal at the start of `text`, if any. Digits that continue as a name are lexed as a name instead.
fn number(text: &str) -> SqlResult<Option<&str>> {
    let bytes = text.as_bytes();
    let digits = |mut at: usize| {
        while bytes.get(at).is_some_and(u8::is_ascii_digit) {
            at += 1;
        }
        at
    };
    let whole = if bytes.first() == Some(&b'0') { 1 } else { digits(0) };
    let mut end = whole;
    if bytes.get(end) == Some(&b'.') {
        let fraction = digits(end + 1);
        if whole > 0 || fraction > end + 1 {
            end = fraction;
        }
    }
    if end == 0 {
        return Ok(None);
    }
    if let Some(b'e' | b'E') = bytes.get(end) {
        let first = end + 1 + usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-')));
        let exponent = digits(first);
        end = if exponent > first { exponent } else { end };
    }
    let word: usize = text.chars().take_while(|c| is_plain(*c)).map(char::len_utf8).sum();
    match text[end..].chars().next().filter(|c| is_plain(*c)) {
        Some(next) if end + next.len_utf8() >= word => {
            Err(error("trailing junk after numeric literal", &text[..end + next.len_utf8()]))
        }
        Some(_) => Ok(None),
        None => Ok(Some(&text[..end])),
    }
}

/// Consumes an unquoted name, decoding its escapes.
fn word(rest: &mut &str) -> SqlResult<String> {
    let (mut name, mut halves) = (String::new(), SurrogateDecoder::default());
    while let Some(c) = rest.chars().next() {
        if c == '\\' {
            halves.put(escape(rest)?, &mut name)?;
        } else if is_plain(c) {
            halves.put(c.into(), &mut name)?;
            *rest = &rest[c.len_utf8()..];
        } else {
            break;
        }
    }
    halves.finish()?;
    Ok(name)
}

/// Consumes a double-quoted string, decoding its escapes.
fn quoted(rest: &mut &str) -> SqlResult<String> {
    let (mut text, mut halves) = (String::new(), SurrogateDecoder::default());
    *rest = &rest[1..];
    loop {
        match rest.chars().next() {
            None => return Err(error("unexpected end of quoted string", "")),
            Some('"') => break,
            Some('\\') => halves.put(escape(rest)?, &mut text)?,
            Some(c) => {
                halves.put(c.into(), &mut text)?;
                *rest = &rest[c.len_utf8()..];
            }
        }
    }
    *rest = &rest[1..];
    halves.finish()?;
    Ok(text)
}

/// Consumes a backslash escape and returns its code point.
fn escape(rest: &mut &str) -> SqlResult<u32> {
    let text = *rest;
    let Some(c) = text[1..].chars().next() else { return Err(error("unexpected end after backslash", "")) };
    let behind = 1 + c.len_utf8();
    let (code, end) = match c {
        'b' => (8, behind),
        'f' => (12, behind),
        'n' => (10, behind),
        'r' => (13, behind),
        't' => (9, behind),
        'v' => (11, behind),
        'x' | 'u' => {
            let (digits, end) = match text[behind..].strip_prefix('{') {
                Some(inner) if c == 'u' => {
                    let end = inner.find('}').unwrap_or(0);
                    (&inner[..end], behind + end + 2)
                }
                _ => {
                    let end = behind + if c == 'x' { 2 } else { 4 };
                    (text.get(behind..end).unwrap_or_default(), end)
                }
            };
            let is_valid = (1..=6).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_hexdigit());
            let Some(code) = u32::from_str_radix(digits, 16).ok().filter(|_| is_valid) else {
                let what =
                    if c == 'x' { "invalid hex character sequence" } else { "invalid unicode sequence" };
                let shown = text[behind..].bytes().take_while(u8::is_ascii_hexdigit).count();
                return Err(error(what, &text[..behind + shown]));
            };
            (code, end)
        }
        c => (c.into(), behind),
    };
    *rest = &text[end..];
    Ok(code)
}

/// Combines UTF-16 surrogate pairs. It holds the pending high surrogate, if any.
#[derive(Default)]
struct SurrogateDecoder(Option<u32>);

impl SurrogateDecoder {
    fn put(&mut self, code: u32, out: &mut String) -> SqlResult<()> {
        let invalid = |detail: &str| {
            SqlError::new(sqlstate::INVALID_TEXT, "invalid input syntax for type jsonpath").detail(detail)
        };
        let code = match (code, self.0.take()) {
            (0xd800..0xdc00, None) => {
                self.0 = Some(code);
                return Ok(());
            }
            (0xd800..0xdc00, Some(_)) => {
                return Err(invalid("Unicode high surrogate must not follow a high surrogate."));
            }
            (0xdc00..0xe000, Some(high)) => 0x10000 + ((high - 0xd800) << 10) + (code - 0xdc00),
            (0xdc00..0xe000, None) | (_, Some(_)) => {
                return Err(invalid("Unicode low surrogate must follow a high surrogate."));
            }
            (0, None) => {
                let error = SqlError::new("22P05", "unsupported Unicode escape sequence");
                return Err(error.detail("\\u0000 cannot be converted to text."));
            }
            (code, None) => code,
        };
        out.push(char::from_u32(code).ok_or_else(|| invalid("There is no such Unicode character."))?);
        Ok(())
    }

    /// Checks that no unpaired high surrogate remains.
    fn finish(mut self) -> SqlResult<()> {
        if self.0.is_some() { self.put('x'.into(), &mut String::new()) } else { Ok(()) }
    }
}
