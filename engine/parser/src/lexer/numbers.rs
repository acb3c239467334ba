//! Scans numbers and parameter references.

use std::borrow::Cow;

use super::{Lexer, TokenKind, is_identifier_start};
use crate::error::BoxedSyntaxError;

/// The most digits of a hexadecimal, octal or binary integer. Its conversion takes quadratic time.
const PREFIXED_DIGITS_MAX: usize = 4096;

/// Returns the base and its name if `text` starts with `0x`, `0o` or `0b`.
fn base_of(text: &[u8]) -> Option<(u32, &'static str)> {
    match text {
        [b'0', b'x' | b'X', ..] => Some((16, "hexadecimal")),
        [b'0', b'o' | b'O', ..] => Some((8, "octal")),
        [b'0', b'b' | b'B', ..] => Some((2, "binary")),
        _ => None,
    }
}

/// Returns the text of a numeric token in decimal digits, without underscores.
pub(crate) fn decimal_text(token: &str) -> Cow<'_, str> {
    let Some((base, _)) = base_of(token.as_bytes()) else {
        return if token.contains('_') { token.replace('_', "").into() } else { token.into() };
    };
    // The decimal digits, lowest first.
    let mut digits = vec![0];
    for mut carry in token[2..].chars().filter_map(|digit| digit.to_digit(base)) {
        for digit in &mut digits {
            carry += *digit * base;
            (*digit, carry) = (carry % 10, carry / 10);
        }
        while carry > 0 {
            digits.push(carry % 10);
            carry /= 10;
        }
    }
    digits.into_iter().rev().filter_map(|digit| char::from_digit(digit, 10)).collect()
}

impl Lexer<'_> {
    /// Scans a number such as `1`, `1.5`, `1.`, `.5`, `1e10`, `1_000` or `0xFF`.
    pub(super) fn number(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        let mut kind = match base_of(&self.bytes[start..]) {
            Some(base) => self.prefixed_integer(start, base)?,
            None => self.decimal_number(start)?,
        };
        self.refuse_junk("trailing junk after numeric literal", start)?;
        if kind == TokenKind::Integer && decimal_text(&self.text[start..self.at]).parse::<i32>().is_err() {
            kind = TokenKind::Number;
        }
        self.push(kind, start);
        Ok(())
    }

    fn prefixed_integer(
        &mut self,
        start: usize,
        (base, name): (u32, &str),
    ) -> Result<TokenKind, BoxedSyntaxError> {
        let first = start + 2 + usize::from(self.byte(start + 2) == b'_');
        self.at = self.end_of_digits(first, base);
        if self.at == first && self.end_of_word(first) == first {
            return Err(self.error(&format!("invalid {name} integer"), start, first));
        }
        if self.at - first > PREFIXED_DIGITS_MAX {
            return Err(self.error(
                &format!("{name} integer has more than {PREFIXED_DIGITS_MAX} digits"),
                start,
                first,
            ));
        }
        if self.at == first || self.byte(self.at).is_ascii_digit() {
            return Err(self.error("trailing junk after numeric literal", start, self.end_of_word(self.at)));
        }
        Ok(TokenKind::Integer)
    }

    fn decimal_number(&mut self, start: usize) -> Result<TokenKind, BoxedSyntaxError> {
        self.at = self.end_of_digits(start, 10);
        let mut kind = TokenKind::Integer;
        // `1..2` is scanned as `1`, `..` and `2`.
        if self.byte(self.at) == b'.' && self.byte(self.at + 1) != b'.' {
            kind = TokenKind::Number;
            self.at = self.end_of_digits(self.at + 1, 10);
        }
        if matches!(self.byte(self.at), b'e' | b'E') {
            let signed = matches!(self.byte(self.at + 1), b'+' | b'-');
            let digits = self.at + 1 + usize::from(signed);
            if self.byte(digits).is_ascii_digit() {
                kind = TokenKind::Number;
                self.at = self.end_of_digits(digits, 10);
            } else if signed {
                return Err(self.error("trailing junk after numeric literal", start, digits));
            }
        }
        Ok(kind)
    }

    /// Scans a parameter reference such as `$1`.
    pub(super) fn parameter(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        self.at = start + 1 + self.bytes[start + 1..].iter().take_while(|byte| byte.is_ascii_digit()).count();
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

    /// Returns the offset after the digits that start at `from`. A single underscore may stand between two digits.
    fn end_of_digits(&self, from: usize, base: u32) -> usize {
        let is_digit = |at: usize| char::from(self.byte(at)).is_digit(base);
        let mut end = from;
        while is_digit(end) || end > from && self.byte(end) == b'_' && is_digit(end + 1) {
            end += 1;
        }
        end
    }
}
