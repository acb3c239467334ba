//! Parses operands (c_expr): handles prefix operators and constants, and dispatches all other kinds.

use super::Precedence;
use crate::ast::{Expr, ExprKind, Literal, Operator, SourcePosition};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::lexer::numbers::decimal_text;

impl Parser<'_> {
    /// Parses one operand, including any prefix operators.
    pub(crate) fn operand(&mut self, restricted: bool) -> Parse<Expr> {
        let at = self.next_token_position();
        match self.kind() {
            TokenKind::Sign(Sign::LeftParen) => self.in_parentheses(restricted),
            TokenKind::Sign(Sign::Minus | Sign::Plus) | TokenKind::Operator => {
                self.prefix_operator(restricted)
            }
            TokenKind::Keyword(K::Operator) if self.is_sign_at(1, Sign::LeftParen) => {
                self.prefix_operator(restricted)
            }
            TokenKind::Keyword(K::Not) if !restricted => {
                self.advance();
                let arg = Box::new(self.operation(Precedence::Not, false)?);
                Ok(Expr { kind: ExprKind::Not(arg), at })
            }
            TokenKind::Keyword(word) => self.keyword_operand(word, restricted),
            TokenKind::Identifier if self.is_json_function() => self.json_function(false),
            TokenKind::Identifier | TokenKind::QuotedIdentifier => self.named_operand(),
            TokenKind::Parameter => self.parameter(),
            _ => Ok(Expr { kind: ExprKind::Literal(self.literal()?), at }),
        }
    }

    /// Parses an operand without a prefix operator (c_expr).
    pub(crate) fn primary(&mut self) -> Parse<Expr> {
        if self.is_operator() || self.is(K::Operator) && self.is_sign_at(1, Sign::LeftParen) {
            return Err(self.unexpected());
        }
        let beside = self.enter(2)?;
        let operand = self.operand(true)?;
        self.leave(beside);
        Ok(operand)
    }

    /// Parses a prefix operator and its operand.
    fn prefix_operator(&mut self, restricted: bool) -> Parse<Expr> {
        let at = self.next_token_position();
        let signed = matches!(self.kind(), TokenKind::Sign(_));
        let op = self.qualified_operator()?;
        let binding = if signed { Precedence::Sign } else { Precedence::Operator };
        let arg = self.operation(binding, restricted)?;
        Ok(if signed && op.symbol == "-" { negated(op, arg, at) } else { prefixed(op, arg, at) })
    }

    /// Parses a number or a string.
    #[inline(never)]
    fn literal(&mut self) -> Parse<Literal> {
        let token = self.token();
        let value = || self.tokens.value(token, self.text).to_owned();
        let text = || &self.text[token.start as usize..token.end as usize];
        let literal = match token.kind {
            TokenKind::Integer => Literal::Integer(decimal_text(text()).parse().unwrap_or_default()),
            TokenKind::Number => Literal::Number(decimal_text(text()).into_owned()),
            TokenKind::String => Literal::String(value()),
            TokenKind::Bits => Literal::Bits(value()),
            TokenKind::HexBits => Literal::HexBits(value()),
            _ => return Err(self.unexpected()),
        };
        self.advance();
        Ok(literal)
    }

    /// Parses `$1`, `$1.field`, `$1[2]`.
    #[inline(never)]
    fn parameter(&mut self) -> Parse<Expr> {
        let token = self.token();
        let digits = &self.text[token.start as usize + 1..token.end as usize];
        // An overflowing number becomes `u32::MAX`, which is rejected later as an undefined parameter.
        let kind = ExprKind::Parameter(digits.parse().unwrap_or(u32::MAX));
        let at = self.next_token_position();
        self.advance();
        self.indirection(Expr { kind, at })
    }
}

/// Builds a prefix operator node.
fn prefixed(op: Operator, arg: Expr, at: SourcePosition) -> Expr {
    Expr { kind: ExprKind::Unary { op, arg: Box::new(arg) }, at }
}

/// Builds a negation. A minus before a numeric literal is folded into the literal.
fn negated(op: Operator, mut arg: Expr, at: SourcePosition) -> Expr {
    match &mut arg.kind {
        ExprKind::Literal(Literal::Integer(value)) => *value = value.wrapping_neg(),
        ExprKind::Literal(Literal::Number(digits)) => match digits.strip_prefix('-') {
            Some(positive) => *digits = positive.to_owned(),
            None => digits.insert(0, '-'),
        },
        _ => return prefixed(op, arg, at),
    }
    arg.at = at;
    arg
}
