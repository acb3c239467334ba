//! Parses expressions (a_expr and b_expr) by precedence climbing.
//!
//! The parser reads an operand, then the following operators while their precedence is higher than that of the operator before the
//! operand. The functions here and in `operand.rs` are on the stack for every nesting level, so rarely used branches are separate,
//! never-inlined functions. This keeps the recursive stack frames small.

mod call;
mod conditions;
mod json;
mod names;
mod operand;
mod parentheses;
mod patterns;
mod special;
mod xml;

use super::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::ast::{Expr, ExprKind, InfixOperation};

/// Operator precedence, lowest first, as declared at the top of PostgreSQL's grammar.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Precedence {
    /// The start of a select-list item. A keyword such as IS after the item may be a column label rather than
    /// an operator.
    Target,
    /// The start of SUBSTRING's first argument. A following SIMILAR may belong to SUBSTRING rather than be an operator.
    Substring,
    /// The start of any other expression, with no preceding operator.
    Nothing,
    Or,
    And,
    Not,
    /// IS, ISNULL, NOTNULL.
    Is,
    Comparison,
    /// BETWEEN, IN, LIKE, ILIKE, SIMILAR TO.
    Pattern,
    /// Any operator that has no level of its own.
    Operator,
    Sum,
    Product,
    Power,
    TimeZone,
    Collation,
    /// Unary `+` and `-`.
    Sign,
    Cast,
}

impl Precedence {
    /// Whether the level is non-associative, so that `a op b op c` is an error.
    fn is_non_associative(self) -> bool {
        matches!(self, Precedence::Is | Precedence::Comparison | Precedence::Pattern)
    }
}

impl Parser<'_> {
    /// Parses any expression (a_expr).
    pub(crate) fn expression(&mut self) -> Parse<Expr> {
        self.operation(Precedence::Nothing, false)
    }

    /// Parses an expression that has no AND, OR, NOT, IN, LIKE and BETWEEN outside parentheses (b_expr).
    pub(crate) fn restricted_expression(&mut self) -> Parse<Expr> {
        self.operation(Precedence::Nothing, true)
    }

    /// Parses an operand and the following operators whose precedence is higher than `before`.
    pub(super) fn operation(&mut self, before: Precedence, restricted: bool) -> Parse<Expr> {
        let beside = self.enter(2)?;
        let operand = self.operand(restricted)?;
        let operation = self.operators(operand, before, restricted)?;
        self.leave(beside);
        Ok(operation)
    }

    /// Parses the operators after `left` whose precedence is higher than `before`.
    pub(super) fn operators(&mut self, mut left: Expr, before: Precedence, restricted: bool) -> Parse<Expr> {
        while let Some(binding) = self.binding(restricted) {
            if binding <= before {
                if binding == before && binding.is_non_associative() {
                    return Err(self.unexpected());
                }
                break;
            }
            if before < Precedence::Nothing && self.is_no_operator(before) {
                break;
            }
            left = match self.kind() {
                TokenKind::Sign(Sign::Typecast) => self.cast(left)?,
                TokenKind::Keyword(word) if word != K::Operator => {
                    self.keyword_operator(left, word, restricted)?
                }
                _ => self.infix_operator(left, binding, restricted)?,
            };
        }
        Ok(left)
    }

    /// Returns the precedence of the next token, if it is an infix or postfix operator.
    fn binding(&self, restricted: bool) -> Option<Precedence> {
        Some(match self.kind() {
            TokenKind::Operator => Precedence::Operator,
            TokenKind::Sign(sign) => match sign {
                Sign::Plus | Sign::Minus => Precedence::Sum,
                Sign::Star | Sign::Slash | Sign::Percent => Precedence::Product,
                Sign::Caret => Precedence::Power,
                Sign::Less | Sign::Greater | Sign::Equal => Precedence::Comparison,
                Sign::LessEqual | Sign::GreaterEqual | Sign::NotEqual => Precedence::Comparison,
                Sign::Typecast => Precedence::Cast,
                _ => return None,
            },
            TokenKind::Keyword(word) => match word {
                K::Operator => Precedence::Operator,
                K::Is => Precedence::Is,
                _ if restricted => return None,
                K::Or => Precedence::Or,
                K::And => Precedence::And,
                K::Isnull | K::Notnull => Precedence::Is,
                K::Between | K::In | K::Like | K::Ilike | K::Similar => Precedence::Pattern,
                K::Not if self.is_lookahead_keyword(0, word) => Precedence::Pattern,
                K::At => Precedence::TimeZone,
                K::Collate => Precedence::Collation,
                _ => return None,
            },
            _ => return None,
        })
    }

    /// Whether the next keyword, normally an operator, is instead a column label as in `SELECT a is, b`, or part of `SUBSTRING(a
    /// SIMILAR b ESCAPE c)`.
    #[inline(never)]
    fn is_no_operator(&self, before: Precedence) -> bool {
        let TokenKind::Keyword(word) = self.kind() else { return false };
        if before == Precedence::Substring {
            return word == K::Similar && !self.is_at(1, K::To);
        }
        let ends = match self.kind_at(1) {
            TokenKind::End => true,
            TokenKind::Sign(sign) => matches!(sign, Sign::Comma | Sign::Semicolon | Sign::RightParen),
            TokenKind::Keyword(next) => next.ends_target(),
            _ => false,
        };
        ends && word.is_bare_label()
    }

    /// Parses an infix operator and its right side, as in `left + right` or `left = ANY (...)`.
    #[inline(never)]
    fn infix_operator(&mut self, left: Expr, binding: Precedence, restricted: bool) -> Parse<Expr> {
        let at = self.next_token_position();
        let op = self.qualified_operator()?;
        if !restricted && self.is_quantifier() {
            return self.quantified(left, op, at);
        }
        if !matches!(left.kind, ExprKind::Infix { .. }) {
            self.deepen_subtree()?;
        }
        let right = self.operation(binding, restricted)?;
        Ok(join_operation(left, InfixOperation { op, at, right }))
    }

    /// Parses `left::type`.
    #[inline(never)]
    fn cast(&mut self, left: Expr) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect_sign(Sign::Typecast)?;
        let ty = Box::new(self.type_name()?);
        self.deepen_subtree()?;
        Ok(Expr { kind: ExprKind::Cast { arg: Box::new(left), ty }, at })
    }
}

/// Appends an operation to the infix chain `left`, or starts a new chain.
fn join_operation(mut left: Expr, operation: InfixOperation) -> Expr {
    let at = operation.at;
    if let ExprKind::Infix { rest, .. } = &mut left.kind {
        rest.push(operation);
        left.at = at;
        return left;
    }
    Expr { kind: ExprKind::Infix { first: Box::new(left), rest: vec![operation] }, at }
}
