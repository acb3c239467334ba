//! Scans strings and quoted identifiers.

use super::{Lexer, TokenKind, truncate_identifier};
use crate::error::BoxedSyntaxError;

impl Lexer<'_> {
    /// Scans a plain string, `'x'`.
    pub(super) fn string(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        match self.quoted(start, start, "unterminated quoted string")? {
            None => self.push(TokenKind::String, start),
            Some(value) => self.push_value(TokenKind::String, start, value),
        }
        Ok(())
    }

    /// Scans `B'01'` or `X'1F'`. The digits are validated later, as in PostgreSQL.
    pub(super) fn bit_string(&mut self, kind: TokenKind, start: usize) -> Result<(), BoxedSyntaxError> {
        let unterminated = match kind {
            TokenKind::Bits => "unterminated bit string literal",
            _ => "unterminated hexadecimal string literal",
        };
        let value = self.quoted(start, start + 1, unterminated)?;
        let value = value.unwrap_or_else(|| self.text[start + 2..self.at - 1].to_owned());
        self.push_value(kind, start, value);
        Ok(())
    }

    /// Scans a quoted identifier, `"x"`.
    pub(super) fn quoted_identifier(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        match self.quoted_name(start, start)? {
            None => self.push(TokenKind::QuotedIdentifier, start),
            Some(value) => {
                let value = truncate_identifier(&value).to_owned();
                self.push_value(TokenKind::QuotedIdentifier, start, value);
            }
        }
        Ok(())
    }

    /// Scans `U&'x'` or `U&"x"` and an optional UESCAPE clause.
    pub(super) fn unicode(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        let is_name = self.byte(start + 2) == b'"';
        let raw = if is_name {
            self.quoted_name(start, start + 2)?
        } else {
            self.quoted(start, start + 2, "unterminated quoted string")?
        };
        let raw = raw.unwrap_or_else(|| self.text[start + 3..self.at - 1].to_owned());
        let escape = self.unicode_escape_character()?;
        let value = self.unescape_unicode(&raw, escape, start + 3)?;
        if is_name {
            self.push_value(TokenKind::QuotedIdentifier, start, truncate_identifier(&value).to_owned());
        } else {
            self.push_value(TokenKind::String, start, value);
        }
        Ok(())
    }

    /// Scans a parameter reference, a dollar-quoted string, or a lone `$`.
    pub(super) fn dollar(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        if self.byte(start + 1).is_ascii_digit() {
            return self.parameter(start);
        }
        let tag =
            self.bytes[start + 1..].iter().position(|&byte| byte == b'$' || !super::is_identifier_part(byte));
        let body = tag.map_or(self.bytes.len(), |length| start + length + 2);
        if tag.is_none() || self.bytes[body - 1] != b'$' {
            self.at = start + 1;
            self.push(TokenKind::Other, start);
            return Ok(());
        }
        let Some(length) = self.text[body..].find(&self.text[start..body]) else {
            return Err(self.error("unterminated dollar-quoted string", start, self.bytes.len()));
        };
        self.at = body + length + (body - start);
        self.push_value(TokenKind::String, start, self.text[body..body + length].to_owned());
        Ok(())
    }

    /// Reads a quoted name, which must not be empty.
    fn quoted_name(&mut self, start: usize, open: usize) -> Result<Option<String>, BoxedSyntaxError> {
        let value = self.quoted(start, open, "unterminated quoted identifier")?;
        if value.is_none() && self.at == open + 2 {
            return Err(self.error("zero-length delimited identifier", start, self.at));
        }
        Ok(value)
    }

    /// Scans quoted text and returns its decoded value. Returns `None` if the source between the quotes is already the value,
    /// because it has no doubled quote and no continuation line.
    fn quoted(
        &mut self,
        start: usize,
        open: usize,
        unterminated: &str,
    ) -> Result<Option<String>, BoxedSyntaxError> {
        let quote = self.bytes[open];
        let mut value: Option<String> = None;
        let mut from = open + 1;
        loop {
            let Some(length) = self.bytes[from..].iter().position(|&byte| byte == quote) else {
                return Err(self.error(unterminated, start, self.bytes.len()));
            };
            let part = &self.text[from..from + length];
            self.at = from + length + 1;
            if self.byte(self.at) == quote {
                value.get_or_insert_default().push_str(&self.text[from..self.at]);
                from = self.at + 1;
            } else if let Some(open) = self.continued(self.at).filter(|_| quote == b'\'') {
                value.get_or_insert_default().push_str(part);
                from = open + 1;
            } else {
                if let Some(value) = &mut value {
                    value.push_str(part);
                }
                return Ok(value);
            }
        }
    }

    /// Returns the offset of the quote that continues a string, if there is one. The whitespace and comments before it must
    /// include a newline.
    pub(super) fn continued(&self, mut at: usize) -> Option<usize> {
        let mut other_line = false;
        loop {
            match self.byte(at) {
                b' ' | b'\t' | 0x0c => at += 1,
                b'\n' | b'\r' => (other_line, at) = (true, at + 1),
                b'-' if self.byte(at + 1) == b'-' => at = self.end_of_line(at),
                b'\'' if other_line => return Some(at),
                _ => return None,
            }
        }
    }
}
