//! Parses operands that start with a parenthesis: expressions, row constructors and subqueries.

use super::Precedence;
use crate::ast::{Expr, ExprKind, FunctionCall, Query, SourcePosition, SpecialCallSyntax};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses `(a + b)`, `(a, b)` or `(SELECT ...)`, and suffixes such as `(a).field` and `(a, b) OVERLAPS (c, d)`.
    ///
    /// Consecutive opening parentheses are handled in a loop, so they use no stack. This matters because a tree may be rendered
    /// with more parentheses than its original text had.
    pub(super) fn in_parentheses(&mut self, restricted: bool) -> Parse<Expr> {
        let outermost = self.tokens_read();
        while self.eat_sign(Sign::LeftParen) {}
        let mut open = self.tokens_read() - outermost;
        let mut expr = self.innermost()?;
        loop {
            open -= 1;
            let at = self.token_position(outermost + open);
            expr = if self.is_sign(Sign::Comma) {
                self.row(expr, at, restricted && open == 0)?
            } else {
                self.closed(expr, at)?
            };
            if open == 0 {
                return Ok(expr);
            }
            expr = self.behind_parentheses(expr)?;
        }
    }

    /// Parses the first item after an opening parenthesis. If the result is an [`ExprKind::Subquery`] and the closing parenthesis
    /// is next, the parentheses contain only a query.
    pub(super) fn first_in_parentheses(&mut self) -> Parse<Expr> {
        if !self.is_sign(Sign::LeftParen) {
            return self.innermost();
        }
        let inner = self.in_parentheses(false)?;
        self.behind_parentheses(inner)
    }

    /// Parses a query or expression inside the innermost of several opening parentheses.
    fn innermost(&mut self) -> Parse<Expr> {
        if self.is_query_start() {
            return self.subquery();
        }
        let operand = self.operand(false)?;
        self.operators(operand, Precedence::Nothing, false)
    }

    /// Parses the continuation after an inner parenthesized item. This is where `((SELECT 1) UNION SELECT 2)` and `((SELECT 1) +
    /// 2)` diverge.
    fn behind_parentheses(&mut self, inner: Expr) -> Parse<Expr> {
        if matches!(inner.kind, ExprKind::Subquery(_)) && self.is_query_continued() {
            return self.continued_subquery(inner);
        }
        self.operators(inner, Precedence::Nothing, false)
    }

    /// Parses the closing parenthesis and any subscripts or field selections after it.
    fn closed(&mut self, mut expr: Expr, at: SourcePosition) -> Parse<Expr> {
        self.expect_sign(Sign::RightParen)?;
        if matches!(expr.kind, ExprKind::Subquery(_)) {
            expr.at = at;
        }
        if self.is_sign(Sign::Dot) || self.is_sign(Sign::LeftBracket) {
            self.indirection(expr)
        } else {
            Ok(expr)
        }
    }

    /// Parses a subquery up to its closing parenthesis.
    #[inline(never)]
    fn subquery(&mut self) -> Parse<Expr> {
        let at = self.next_token_position();
        let query = self.query()?;
        self.whole_subquery(query, at)
    }

    /// Parses the rest of a subquery whose first operand was a parenthesized query.
    #[inline(never)]
    fn continued_subquery(&mut self, inner: Expr) -> Parse<Expr> {
        let ExprKind::Subquery(query) = inner.kind else { return Ok(inner) };
        let query = self.continued_query(query)?;
        self.whole_subquery(query, inner.at)
    }

    /// Checks that the closing parenthesis follows `query` and wraps it as an expression. A query can be an operand only inside
    /// its own parentheses.
    fn whole_subquery(&mut self, query: Box<Query>, at: SourcePosition) -> Parse<Expr> {
        if !self.is_sign(Sign::RightParen) {
            return Err(self.unexpected());
        }
        Ok(Expr { kind: ExprKind::Subquery(query), at })
    }

    /// Parses the rest of the row constructor `(first, ...)`, starting at the first comma.
    #[inline(never)]
    fn row(&mut self, first: Expr, at: SourcePosition, restricted: bool) -> Parse<Expr> {
        let mut fields = vec![first];
        while self.eat_sign(Sign::Comma) {
            fields.push(self.expression()?);
        }
        self.expect_sign(Sign::RightParen)?;
        self.overlaps(Expr { kind: ExprKind::Row { fields, explicit: false }, at }, restricted)
    }

    /// Parses `ROW (a, b)`.
    #[inline(never)]
    pub(super) fn explicit_row(&mut self, restricted: bool) -> Parse<Expr> {
        let at = self.next_token_position();
        self.expect(K::Row)?;
        self.expect_sign(Sign::LeftParen)?;
        let fields =
            if self.is_sign(Sign::RightParen) { Vec::new() } else { self.comma_list(Self::expression)? };
        self.expect_sign(Sign::RightParen)?;
        self.overlaps(Expr { kind: ExprKind::Row { fields, explicit: true }, at }, restricted)
    }

    /// Parses `OVERLAPS row` after the row `left`, if present.
    fn overlaps(&mut self, left: Expr, restricted: bool) -> Parse<Expr> {
        if restricted || !self.is(K::Overlaps) {
            return Ok(left);
        }
        let at = self.next_token_position();
        self.advance();
        let right_at = self.next_token_position();
        let right = if self.is(K::Row) { self.explicit_row(true)?.kind } else { self.implicit_row()? };
        let mut args = Vec::with_capacity(4);
        for (side, row, place) in [("left", left.kind, left.at), ("right", right, right_at)] {
            let fields = if let ExprKind::Row { fields, .. } = row { fields } else { Vec::new() };
            if fields.len() != 2 {
                let message = format!("wrong number of parameters on {side} side of OVERLAPS expression");
                return Err(self.error_at(message, place));
            }
            args.extend(fields);
        }
        let call = FunctionCall::spelled("overlaps", args, SpecialCallSyntax::Overlaps, at);
        Ok(call.into_expr())
    }

    /// Parses `(a, b)` in a position where only a row is allowed.
    fn implicit_row(&mut self) -> Parse<ExprKind> {
        self.expect_sign(Sign::LeftParen)?;
        let mut fields = vec![self.expression()?];
        self.expect_sign(Sign::Comma)?;
        fields.extend(self.comma_list(Self::expression)?);
        self.expect_sign(Sign::RightParen)?;
        Ok(ExprKind::Row { fields, explicit: false })
    }
}
