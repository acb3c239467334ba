//! Splits SQL text into tokens, as PostgreSQL 15's scanner does.
//!
//! The whole text is tokenized up front. On a lexical error the list ends with a [`TokenKind::Invalid`] token. As in PostgreSQL,
//! that error is reported only if the parser reaches the token.

mod escapes;
mod identifiers;
mod keyword_table;
pub(crate) mod keywords;
pub(crate) mod numbers;
mod operators;
pub(crate) mod stream;
mod strings;
pub(crate) mod text;

pub use identifiers::truncate_identifier;
pub(crate) use identifiers::{fold_identifier, is_identifier_part, is_identifier_start};
pub(crate) use operators::Sign;

use crate::error::{BoxedSyntaxError, SyntaxError, SyntaxErrorCode};
use keywords::Keyword;

/// A token and its byte range in the source.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Token {
    pub(crate) kind: TokenKind,
    /// The offset of the token's first byte.
    pub(crate) start: u32,
    /// The offset after the token's last byte.
    pub(crate) end: u32,
    /// The index into [`Tokens::values`] plus one, or 0 if the value is the text between the quotes.
    value: u32,
}

/// The kinds of tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TokenKind {
    /// An unquoted word that is a keyword.
    Keyword(Keyword),
    /// An unquoted word that is not a keyword.
    Identifier,
    /// `"x"`, `U&"x"`.
    QuotedIdentifier,
    /// A string constant in any quoting style, except bit strings.
    String,
    /// `B'01'`
    Bits,
    /// `X'1F'`
    HexBits,
    /// An integer that fits into 32 bits.
    Integer,
    /// Any other number.
    Number,
    /// `$1`
    Parameter,
    /// Punctuation, or an operator that the grammar treats specially.
    Sign(Sign),
    /// Any other operator.
    Operator,
    /// A character that cannot start any token.
    Other,
    /// The position of a lexical error; see [`Tokens::error`].
    Invalid,
    /// The end of the input.
    End,
}

/// The tokens of one SQL text.
#[derive(Debug)]
pub(crate) struct Tokens {
    /// The tokens in source order. The last one is `End` or `Invalid`.
    pub(crate) list: Vec<Token>,
    /// The decoded values of strings and identifiers that have escapes, doubled quotes or continuation lines.
    values: Vec<String>,
    /// The lexical error that stopped tokenizing, if any.
    pub(crate) error: Option<BoxedSyntaxError>,
}

impl Tokens {
    /// Tokenizes `text`. If `backslashes` is set, plain strings also have escapes (`standard_conforming_strings` is off).
    pub(crate) fn tokenize(text: &str, backslashes: bool) -> Tokens {
        let mut tokens = Tokens {
            list: Vec::with_capacity(text.len().min(1 << 14) / 4 + 2),
            values: Vec::new(),
            error: None,
        };
        if u32::try_from(text.len()).is_err() {
            tokens.stop(0, SyntaxError::new("SQL text is longer than 4 GB", SyntaxErrorCode::Other("54000")));
            return tokens;
        }
        let mut lexer = Lexer { text, bytes: text.as_bytes(), at: 0, backslashes, tokens };
        loop {
            match lexer.next() {
                Ok(true) => {}
                Ok(false) => return lexer.tokens,
                Err(error) => {
                    lexer.tokens.stop(lexer.at, error);
                    return lexer.tokens;
                }
            }
        }
    }

    /// Returns the decoded value of a string or quoted identifier.
    pub(crate) fn value<'a>(&'a self, token: Token, text: &'a str) -> &'a str {
        match token.value.checked_sub(1) {
            Some(place) => &self.values[place as usize],
            None => &text[token.start as usize + 1..token.end as usize - 1],
        }
    }

    /// Ends the list with an `Invalid` token at offset `at` and records the error.
    fn stop(&mut self, at: usize, error: BoxedSyntaxError) {
        self.error = Some(error);
        let at = u32::try_from(at).unwrap_or(u32::MAX);
        self.list.push(Token { kind: TokenKind::Invalid, start: at, end: at, value: 0 });
    }
}

/// The scanner's state while it tokenizes a text.
struct Lexer<'a> {
    text: &'a str,
    bytes: &'a [u8],
    /// The offset of the next byte.
    at: usize,
    backslashes: bool,
    tokens: Tokens,
}

impl Lexer<'_> {
    /// Scans the next token, or two tokens for input such as `N'x'` that PostgreSQL splits. Returns false at the end of the input.
    fn next(&mut self) -> Result<bool, BoxedSyntaxError> {
        self.at = self.skip_blank(self.at)?;
        let start = self.at;
        let Some(&first) = self.bytes.get(start) else {
            self.push(TokenKind::End, start);
            return Ok(false);
        };
        let second = self.byte(start + 1);
        match first {
            b'\'' if self.backslashes => self.escaped_string(start, start)?,
            b'\'' => self.string(start)?,
            b'"' => self.quoted_identifier(start)?,
            b'e' | b'E' if second == b'\'' => self.escaped_string(start, start + 1)?,
            b'b' | b'B' if second == b'\'' => self.bit_string(TokenKind::Bits, start)?,
            b'x' | b'X' if second == b'\'' => self.bit_string(TokenKind::HexBits, start)?,
            b'n' | b'N' if second == b'\'' => {
                // `N'x'` is scanned as the keyword NCHAR followed by a string.
                self.at += 1;
                self.push(TokenKind::Keyword(Keyword::Nchar), start);
            }
            b'u' | b'U' if second == b'&' && self.byte(start + 2) == b'\'' && self.backslashes => {
                return Err(self.unsafe_unicode(start));
            }
            b'u' | b'U' if second == b'&' && matches!(self.byte(start + 2), b'\'' | b'"') => {
                self.unicode(start)?
            }
            b'0'..=b'9' => self.number(start)?,
            b'.' if second.is_ascii_digit() => self.number(start)?,
            b'$' => self.dollar(start)?,
            _ if is_identifier_start(first) => self.word(start),
            _ => self.sign_or_operator(start)?,
        }
        Ok(true)
    }

    /// Returns the byte at offset `at`, or 0 past the end.
    fn byte(&self, at: usize) -> u8 {
        self.bytes.get(at).copied().unwrap_or(0)
    }

    /// Appends a token that ends at the current offset.
    fn push(&mut self, kind: TokenKind, start: usize) {
        sextant_resources::checkpoint();
        self.tokens.list.push(Token { kind, start: start as u32, end: self.at as u32, value: 0 });
    }

    /// Appends a string or identifier token whose decoded value differs from its source text.
    fn push_value(&mut self, kind: TokenKind, start: usize, value: String) {
        sextant_resources::checkpoint();
        self.tokens.values.push(value);
        let value = self.tokens.values.len() as u32;
        self.tokens.list.push(Token { kind, start: start as u32, end: self.at as u32, value });
    }

    /// Scans a keyword or unquoted identifier.
    fn word(&mut self, start: usize) {
        self.at = self.end_of_word(start);
        let kind =
            Keyword::find(&self.text[start..self.at]).map_or(TokenKind::Identifier, TokenKind::Keyword);
        self.push(kind, start);
    }

    /// Returns the offset after the identifier characters that start at `from`.
    fn end_of_word(&self, from: usize) -> usize {
        let length = self.bytes[from..].iter().position(|&byte| !is_identifier_part(byte));
        length.map_or(self.bytes.len(), |length| from + length)
    }

    /// Returns the first offset from `at` that is not in whitespace or a comment.
    fn skip_blank(&self, mut at: usize) -> Result<usize, BoxedSyntaxError> {
        loop {
            match self.byte(at) {
                b' ' | b'\t' | b'\n' | b'\r' | 0x0c => at += 1,
                b'-' if self.byte(at + 1) == b'-' => at = self.end_of_line(at),
                b'/' if self.byte(at + 1) == b'*' => at = self.end_of_comment(at)?,
                _ => return Ok(at),
            }
        }
    }

    /// Returns the offset of the end of the current line.
    fn end_of_line(&self, from: usize) -> usize {
        let length = self.bytes[from..].iter().position(|byte| matches!(byte, b'\n' | b'\r'));
        length.map_or(self.bytes.len(), |length| from + length)
    }

    /// Returns the offset after the block comment at `start`, including nested comments.
    fn end_of_comment(&self, start: usize) -> Result<usize, BoxedSyntaxError> {
        let (mut depth, mut at) = (1_u32, start + 2);
        while depth > 0 {
            match (self.byte(at), self.byte(at + 1)) {
                (b'/', b'*') => (depth, at) = (depth + 1, at + 2),
                (b'*', b'/') => (depth, at) = (depth - 1, at + 2),
                _ if at >= self.bytes.len() => {
                    return Err(self.error("unterminated /* comment", start, at));
                }
                _ => at += 1,
            }
        }
        Ok(at)
    }

    /// Returns an "at or near" error that quotes the text from `start` to `end`.
    fn error(&self, message: &str, start: usize, end: usize) -> BoxedSyntaxError {
        SyntaxError::near(message, self.text, start, end)
    }
}

#[cfg(test)]
mod tests;
