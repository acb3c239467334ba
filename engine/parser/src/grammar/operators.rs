//! Parses operator names: all_Op, any_operator and qual_Op.

use std::borrow::Cow;

use super::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::ast::Operator;

impl Parser<'_> {
    /// Whether the next token is an operator symbol (all_Op).
    pub(crate) fn is_operator(&self) -> bool {
        match self.kind() {
            TokenKind::Operator => true,
            TokenKind::Sign(sign) => is_operator_sign(sign),
            _ => false,
        }
    }

    /// Parses an unqualified operator symbol (all_Op).
    pub(crate) fn operator_symbol(&mut self) -> Parse<Operator> {
        if !self.is_operator() {
            return Err(self.unexpected());
        }
        let token = self.token();
        let symbol = symbol(&self.text[token.start as usize..token.end as usize]);
        self.advance();
        Ok(Operator { qualifier: Vec::new(), symbol })
    }

    /// Parses an operator name in DDL: `+` or `schema.+` (any_operator).
    pub(crate) fn any_operator(&mut self) -> Parse<Operator> {
        let (at, mut qualifier) = (self.next_token_position(), Vec::new());
        while !self.is_operator() {
            qualifier.push(self.identifier()?);
            self.expect_sign(Sign::Dot)?;
        }
        let operator = Operator { qualifier, ..self.operator_symbol()? };
        self.qualified_name([&operator.qualifier[..], &[operator.symbol.to_string()]].concat(), at);
        Ok(operator)
    }

    /// Parses an operator in an expression: `+`, `OPERATOR(schema.+)` (qual_all_Op).
    pub(crate) fn qualified_operator(&mut self) -> Parse<Operator> {
        if self.eat(K::Operator) { self.parenthesised(Self::any_operator) } else { self.operator_symbol() }
    }
}

/// Whether the punctuation token `sign` is also an operator (MathOp).
fn is_operator_sign(sign: Sign) -> bool {
    match sign {
        Sign::Plus | Sign::Minus | Sign::Star | Sign::Slash | Sign::Percent | Sign::Caret => true,
        Sign::Less | Sign::Greater | Sign::Equal => true,
        Sign::LessEqual | Sign::GreaterEqual | Sign::NotEqual => true,
        Sign::LeftParen | Sign::RightParen | Sign::LeftBracket | Sign::RightBracket => false,
        Sign::Comma | Sign::Semicolon | Sign::Dot | Sign::DotDot | Sign::Colon => false,
        Sign::Typecast | Sign::ColonEquals | Sign::EqualsGreater => false,
    }
}

/// Common operators, most frequent first.
const FREQUENT: [&str; 24] = [
    "=", "+", "-", "<>", "<", ">", "<=", ">=", "*", "/", "||", "->>", "->", "%", "^", "#>>", "#>", "@>",
    "<@", "&&", "~", "~*", "!~", "!~*",
];

/// Returns the normalized operator symbol, without allocating for common operators.
fn symbol(text: &str) -> Cow<'static, str> {
    let text = if text == "!=" { "<>" } else { text };
    match FREQUENT.iter().find(|&&frequent| frequent == text) {
        Some(frequent) => Cow::Borrowed(frequent),
        None => Cow::Owned(text.to_owned()),
    }
}
