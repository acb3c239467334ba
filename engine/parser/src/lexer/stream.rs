//! The tokens of SQL text, for callers outside the parser that have no syntax tree to ask.

use std::borrow::Cow;
use std::ops::Range;

use super::{TokenKind, Tokens};

/// What a [`SqlToken`] is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenClass {
    /// A keyword or an unquoted identifier.
    Word,
    /// A quoted identifier.
    QuotedName,
    /// A character string in any quoting style.
    String,
    /// A number or a bit string.
    Number,
    /// A parameter, such as `$1`.
    Parameter,
    /// An operator or punctuation.
    Symbol,
    /// All the text that follows the last valid token, if there is a lexical error.
    Invalid,
}

/// One token of SQL text. Comments and whitespace are not tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SqlToken<'a> {
    /// What the token is.
    pub class: TokenClass,
    /// The token's bytes in the text.
    pub range: Range<usize>,
    /// The decoded contents of a string or quoted identifier, or else the token as it was written.
    pub value: Cow<'a, str>,
}

impl SqlToken<'_> {
    /// Whether the token is the keyword or identifier `name`, which must be in lower case.
    pub fn is_name(&self, name: &str) -> bool {
        match self.class {
            TokenClass::Word => self.value.eq_ignore_ascii_case(name),
            TokenClass::QuotedName => self.value == name,
            _ => false,
        }
    }
}

/// Returns the tokens of `text`. If `backslashes` is set, plain strings have backslash escapes.
pub fn tokens(text: &str, backslashes: bool) -> impl Iterator<Item = SqlToken<'_>> {
    let Tokens { list, mut values, .. } = Tokens::tokenize(text, backslashes);
    let mut previous_end = 0;
    list.into_iter().filter_map(move |token| {
        let class = match token.kind {
            TokenKind::Keyword(_) | TokenKind::Identifier => TokenClass::Word,
            TokenKind::QuotedIdentifier => TokenClass::QuotedName,
            TokenKind::String => TokenClass::String,
            TokenKind::Bits | TokenKind::HexBits | TokenKind::Integer | TokenKind::Number => {
                TokenClass::Number
            }
            TokenKind::Parameter => TokenClass::Parameter,
            TokenKind::Sign(_) | TokenKind::Operator | TokenKind::Other => TokenClass::Symbol,
            TokenKind::Invalid => TokenClass::Invalid,
            TokenKind::End => return None,
        };
        let range = match class {
            TokenClass::Invalid => text.len() - text[previous_end..].trim_start().len()..text.len(),
            _ => token.start as usize..token.end as usize,
        };
        previous_end = range.end;
        let is_quoted = matches!(class, TokenClass::String | TokenClass::QuotedName);
        let value = match token.value.checked_sub(1) {
            _ if !is_quoted => Cow::Borrowed(&text[range.clone()]),
            Some(place) => Cow::Owned(std::mem::take(&mut values[place as usize])),
            None => Cow::Borrowed(&text[range.start + 1..range.end - 1]),
        };
        Some(SqlToken { class, range, value })
    })
}

/// Whether `text` has a token that passes `test`, under either value of `standard_conforming_strings`.
pub fn has_token(text: &str, test: impl Fn(&SqlToken<'_>) -> bool) -> bool {
    let passes = |backslashes| tokens(text, backslashes).any(|token| test(&token));
    passes(false) || text.contains('\\') && passes(true)
}
