//! Parses LIKE, ILIKE, SIMILAR TO, BETWEEN and IN, each with an optional NOT.

use super::Precedence;
use crate::ast::{Expr, ExprKind, Operator, PatternOperator, SourcePosition};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses [NOT] IN, BETWEEN, LIKE, ILIKE or SIMILAR TO after the operand `left`.
    #[inline(never)]
    pub(super) fn pattern_condition(&mut self, left: Expr) -> Parse<Expr> {
        let at = self.next_token_position();
        let negated = self.eat(K::Not);
        match self.keyword() {
            Some(K::In) => self.in_condition(left, negated, at),
            Some(K::Between) => self.between(left, negated, at),
            Some(K::Like) => self.like(left, PatternOperator::Like, negated, at),
            Some(K::Ilike) => self.like(left, PatternOperator::ILike, negated, at),
            Some(K::Similar) => self.like(left, PatternOperator::Similar, negated, at),
            _ => Err(self.unexpected()),
        }
    }

    /// Parses `BETWEEN [SYMMETRIC] low AND high`.
    fn between(&mut self, left: Expr, negated: bool, at: SourcePosition) -> Parse<Expr> {
        self.expect(K::Between)?;
        let symmetric = self.eat(K::Symmetric);
        if !symmetric {
            self.eat(K::Asymmetric);
        }
        let low = Box::new(self.restricted_expression()?);
        self.expect(K::And)?;
        let high = Box::new(self.operation(Precedence::Pattern, false)?);
        self.deepen_subtree()?;
        Ok(Expr { kind: ExprKind::Between { arg: Box::new(left), low, high, symmetric, negated }, at })
    }

    /// Parses `LIKE pattern [ESCAPE x]`, `LIKE ANY (...)`.
    fn like(
        &mut self,
        left: Expr,
        matching: PatternOperator,
        negated: bool,
        at: SourcePosition,
    ) -> Parse<Expr> {
        self.advance();
        if matching == PatternOperator::Similar {
            self.expect(K::To)?;
        } else if self.is_quantifier() {
            let symbol = match (matching, negated) {
                (PatternOperator::Like, false) => "~~",
                (PatternOperator::Like, true) => "!~~",
                (_, false) => "~~*",
                (_, true) => "!~~*",
            };
            return self.quantified(left, Operator { qualifier: Vec::new(), symbol: symbol.into() }, at);
        }
        let pattern = Box::new(self.operation(Precedence::Pattern, false)?);
        let escape = if self.eat(K::Escape) {
            Some(Box::new(self.operation(Precedence::Pattern, false)?))
        } else {
            None
        };
        self.deepen_subtree()?;
        Ok(Expr { kind: ExprKind::Like { matching, arg: Box::new(left), pattern, escape, negated }, at })
    }
}
