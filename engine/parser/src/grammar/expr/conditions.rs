//! Parses operators that are keywords: AND, OR, IS, IN, BETWEEN, COLLATE and AT TIME ZONE.

use super::Precedence;
use crate::ast::{
    Expr, ExprKind, FunctionCall, Operator, QuantifiedComparison, QuantifiedOperand, SourcePosition,
    SpecialCallSyntax,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::grammar::types::system_name;

impl Parser<'_> {
    /// Parses the keyword operator `word` applied to the operand `left`.
    #[inline(never)]
    pub(super) fn keyword_operator(&mut self, left: Expr, word: K, restricted: bool) -> Parse<Expr> {
        match word {
            K::And => self.and(left),
            K::Or => self.or(left),
            K::Is | K::Isnull | K::Notnull => self.is_condition(left, word, restricted),
            K::At => self.at_time_zone(left),
            K::Collate => self.collate(left),
            _ => self.pattern_condition(left),
        }
    }

    /// Parses `left AND right`.
    fn and(&mut self, left: Expr) -> Parse<Expr> {
        let at = self.next_token_position();
        self.advance();
        if !matches!(left.kind, ExprKind::And(_)) {
            self.deepen_subtree()?;
        }
        let right = self.operation(Precedence::And, false)?;
        let (mut conditions, at) = match left.kind {
            ExprKind::And(conditions) => (conditions, left.at),
            _ => (vec![left], at),
        };
        conditions.push(right);
        Ok(Expr { kind: ExprKind::And(conditions), at })
    }

    /// Parses `left OR right`.
    fn or(&mut self, left: Expr) -> Parse<Expr> {
        let at = self.next_token_position();
        self.advance();
        if !matches!(left.kind, ExprKind::Or(_)) {
            self.deepen_subtree()?;
        }
        let right = self.operation(Precedence::Or, false)?;
        let (mut conditions, at) = match left.kind {
            ExprKind::Or(conditions) => (conditions, left.at),
            _ => (vec![left], at),
        };
        conditions.push(right);
        Ok(Expr { kind: ExprKind::Or(conditions), at })
    }

    /// Parses `left IS ...`, `left ISNULL`, `left NOTNULL`.
    #[inline(never)]
    fn is_condition(&mut self, left: Expr, word: K, restricted: bool) -> Parse<Expr> {
        let at = self.next_token_position();
        self.advance();
        let negated = word == K::Notnull || word == K::Is && self.eat(K::Not);
        if word == K::Is && self.eat(K::Distinct) {
            self.expect(K::From)?;
            let right = Box::new(self.operation(Precedence::Is, restricted)?);
            self.deepen_subtree()?;
            return Ok(Expr { kind: ExprKind::IsDistinct { left: Box::new(left), right, negated }, at });
        }
        self.deepen_subtree()?;
        if word == K::Is && self.eat(K::Document) {
            let spelling =
                if negated { SpecialCallSyntax::IsNotDocument } else { SpecialCallSyntax::IsDocument };
            return Ok(FunctionCall::spelled("xml_is_document", vec![left], spelling, at).into_expr());
        }
        let null = word != K::Is || !restricted && self.eat(K::Null);
        if null {
            return Ok(Expr { kind: ExprKind::IsNull { arg: Box::new(left), negated }, at });
        }
        if restricted {
            return Err(self.unexpected());
        }
        let value = match self.keyword() {
            Some(K::True) => Some(true),
            Some(K::False) => Some(false),
            Some(K::Unknown) => None,
            _ if self.is_word_at(0, "json") => return self.is_json(left, negated, at),
            _ => return self.is_normalized(left, negated, at),
        };
        self.advance();
        Ok(Expr { kind: ExprKind::IsBool { arg: Box::new(left), value, negated }, at })
    }

    /// Parses `[NFC] NORMALIZED` after IS.
    fn is_normalized(&mut self, left: Expr, negated: bool, at: SourcePosition) -> Parse<Expr> {
        let mut args = vec![left];
        args.extend(self.normal_form());
        self.expect(K::Normalized)?;
        let spelling =
            if negated { SpecialCallSyntax::IsNotNormalized } else { SpecialCallSyntax::IsNormalized };
        Ok(FunctionCall::spelled("is_normalized", args, spelling, at).into_expr())
    }

    /// Parses `left AT TIME ZONE right` or `left AT LOCAL`.
    #[inline(never)]
    fn at_time_zone(&mut self, left: Expr) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect(K::At)?;
        let zone = if self.eat(K::Local) {
            let setting =
                Expr { kind: ExprKind::Literal(crate::ast::Literal::String("TimeZone".to_owned())), at };
            FunctionCall::plain(system_name("current_setting", at), vec![setting]).into_expr()
        } else {
            self.expect_all(&[K::Time, K::Zone])?;
            self.operation(Precedence::TimeZone, false)?
        };
        self.deepen_subtree()?;
        Ok(FunctionCall::spelled("timezone", vec![zone, left], SpecialCallSyntax::AtTimeZone, at).into_expr())
    }

    /// Parses `left COLLATE name`.
    #[inline(never)]
    fn collate(&mut self, left: Expr) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect(K::Collate)?;
        let collation = self.object_name()?;
        self.deepen_subtree()?;
        Ok(Expr { kind: ExprKind::Collate { arg: Box::new(left), collation }, at })
    }

    /// Whether ANY, SOME or ALL follows.
    pub(super) fn is_quantifier(&self) -> bool {
        matches!(self.kind(), TokenKind::Keyword(K::Any | K::Some | K::All))
    }

    /// Parses `ANY (...)` after an operator.
    #[inline(never)]
    pub(super) fn quantified(&mut self, left: Expr, op: Operator, at: SourcePosition) -> Parse<Expr> {
        let all = self.is(K::All);
        self.advance();
        self.expect_sign(Sign::LeftParen)?;
        let beside = self.enter(2)?;
        let first = self.first_in_parentheses()?;
        self.leave(beside);
        self.expect_sign(Sign::RightParen)?;
        let right = match first.kind {
            ExprKind::Subquery(query) => QuantifiedOperand::Query(query),
            _ => QuantifiedOperand::Array(Box::new(first)),
        };
        self.deepen_subtree()?;
        Ok(Expr { kind: ExprKind::Quantified(Box::new(QuantifiedComparison { left, op, all, right })), at })
    }

    /// Parses `IN (...)` after an operand.
    #[inline(never)]
    pub(super) fn in_condition(&mut self, left: Expr, negated: bool, at: SourcePosition) -> Parse<Expr> {
        let arg = Box::new(left);
        self.expect(K::In)?;
        self.expect_sign(Sign::LeftParen)?;
        let beside = self.enter(2)?;
        let first = self.first_in_parentheses()?;
        self.leave(beside);
        let kind = match first.kind {
            ExprKind::Subquery(query) if self.is_sign(Sign::RightParen) => {
                ExprKind::InQuery { arg, query, negated }
            }
            _ => {
                let mut list = vec![first];
                while self.eat_sign(Sign::Comma) {
                    list.push(self.expression()?);
                }
                ExprKind::InList { arg, list, negated }
            }
        };
        self.expect_sign(Sign::RightParen)?;
        self.deepen_subtree()?;
        Ok(Expr { kind, at })
    }
}
