//! Scans punctuation and operators.

use super::{Lexer, TokenKind};
use crate::error::BoxedSyntaxError;

/// Generates the `Sign` enum and its lookup function.
macro_rules! signs {
    ($($variant:ident $text:literal,)*) => {
        /// A punctuation token, or an operator that the grammar treats specially.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum Sign {
            $($variant,)*
        }

        impl Sign {
            /// Returns the token spelled `text`, if there is one.
            fn find(text: &[u8]) -> Option<Sign> {
                match text {
                    $($text => Some(Sign::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

signs! {
    LeftParen b"(",
    RightParen b")",
    LeftBracket b"[",
    RightBracket b"]",
    Comma b",",
    Semicolon b";",
    Dot b".",
    DotDot b"..",
    Colon b":",
    Typecast b"::",
    ColonEquals b":=",
    EqualsGreater b"=>",
    Plus b"+",
    Minus b"-",
    Star b"*",
    Slash b"/",
    Percent b"%",
    Caret b"^",
    Less b"<",
    Greater b">",
    Equal b"=",
    LessEqual b"<=",
    GreaterEqual b">=",
    NotEqual b"<>",
}

/// The maximum length of an operator. PostgreSQL truncates overlong names but rejects overlong operators.
const LONGEST_OPERATOR_BYTES: usize = 63;

impl Lexer<'_> {
    /// Scans punctuation, an operator, or an unrecognized character.
    pub(super) fn sign_or_operator(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        let length = self.operator_length(start);
        if length == 0 {
            return self.sign(start);
        }
        self.at = start + length;
        if length > LONGEST_OPERATOR_BYTES {
            return Err(self.error("operator too long", start, self.at));
        }
        let text = &self.bytes[start..self.at];
        let sign = if text == b"!=" { Some(Sign::NotEqual) } else { Sign::find(text) };
        self.push(sign.map_or(TokenKind::Operator, TokenKind::Sign), start);
        Ok(())
    }

    /// Scans punctuation that cannot be part of an operator, or an unrecognized character.
    fn sign(&mut self, start: usize) -> Result<(), BoxedSyntaxError> {
        let two = self.bytes.get(start..start + 2).and_then(Sign::find);
        if let Some(sign) = two {
            self.at = start + 2;
            self.push(TokenKind::Sign(sign), start);
            return Ok(());
        }
        self.at = self.text.ceil_char_boundary(start + 1);
        let one = Sign::find(&self.bytes[start..self.at]);
        self.push(one.map_or(TokenKind::Other, TokenKind::Sign), start);
        Ok(())
    }

    /// Returns the length of the operator at `start`, or 0 if there is none.
    fn operator_length(&self, start: usize) -> usize {
        let rest = &self.bytes[start..];
        let mut length = 0;
        while let Some(&byte) = rest.get(length) {
            // A comment ends an operator.
            if !is_operator_part(byte) || matches!(&rest[length..], [b'-', b'-', ..] | [b'/', b'*', ..]) {
                break;
            }
            length += 1;
        }
        // A run of signs is scanned again for each of its operators.
        sextant_resources::checkpoint_after(length);
        // An operator can end in + or - only if it contains a character that standard SQL operators do not use. So `1*-2` has no
        // operator `*-`.
        let signs =
            rest[..length].iter().rposition(|&byte| !matches!(byte, b'+' | b'-')).map_or(1, |last| last + 1);
        let foreign = rest[..signs.min(length)].iter().any(|byte| b"~!@#^&|`?%".contains(byte));
        if foreign { length } else { length.min(signs) }
    }
}

/// Whether this character can be part of an operator.
fn is_operator_part(byte: u8) -> bool {
    matches!(byte, b'~' | b'!' | b'@' | b'#' | b'^' | b'&' | b'|' | b'`' | b'?')
        || matches!(byte, b'+' | b'-' | b'*' | b'/' | b'%' | b'<' | b'>' | b'=')
}
