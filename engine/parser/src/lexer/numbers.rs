//! Scans numbers and parameter references.

use super::{Lexer, TokenKind, is_identifier_start};
use crate::error::BoxedSyntaxError;

impl Lexer<'_> {
    /// Scans a number such as `1`, `1.5`, `1.`, `.5` or `1e10`.
    pub(super) fn number(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        self.at = self.end_of_digits(start);
        let mut kind = TokenKind::Integer;
        // `1..2` is scanned as `1`, `..` and `2`.
        if self.byte(self.at) == b'.' && self.byte(self.at + 1) != b'.' {
            kind = TokenKind::Number;
            self.at = self.end_of_digits(self.at + 1);
        }
        if matches!(self.byte(self.at), b'e' | b'E') {
            let signed = matches!(self.byte(self.at + 1), b'+' | b'-');
            let digits = self.at + 1 + usize::from(signed);
            if self.byte(digits).is_ascii_digit() {
                kind = TokenKind::Number;
                self.at = self.end_of_digits(digits);
            } else if signed {
                return Err(self.error("trailing junk after numeric literal", start, digits));
            }
        }
        self.refuse_junk("trailing junk after numeric literal", start)?;
        if kind == TokenKind::Integer && self.text[start..self.at].parse::<i32>().is_err() {
            kind = TokenKind::Number;
        }
        self.push(kind, start);
        Ok(())
    }

    /// Scans a parameter reference such as `$1`.
    pub(super) fn parameter(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        self.at = self.end_of_digits(start + 1);
        self.refuse_junk("trailing junk after parameter", start)?;
        self.push(TokenKind::Parameter, start);
        Ok(())
    }

    /// Fails if an identifier starts immediately after the number.
    fn refuse_junk(&self, message: &str, start: usize) -> Result<(), BoxedSyntaxError> {
        if is_identifier_start(self.byte(self.at)) {
            return Err(self.error(message, start, self.end_of_word(self.at)));
        }
        Ok(())
    }

    /// Returns the offset after the digits that start at `from`.
    fn end_of_digits(&self, from: usize) -> usize {
        let length = self.bytes[from..].iter().position(|byte| !byte.is_ascii_digit());
        length.map_or(self.bytes.len(), |length| from + length)
    }
}
