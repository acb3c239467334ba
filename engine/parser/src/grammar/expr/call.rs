//! Parses function calls (func_application) and the WITHIN GROUP, FILTER and OVER clauses.

use super::Precedence;
use crate::ast::{
    Argument, Expr, ExprKind, Frame, FrameBound, FrameExclusion, FrameUnits, FunctionCall, ObjectName,
    OverClause, SourcePosition, SpecialCallSyntax, Window,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::grammar::types::system_name;
use crate::lexer::keywords::Category;

impl FunctionCall {
    /// Builds an ordinary call, `name(args)`.
    pub(crate) fn plain(name: ObjectName, args: Vec<Expr>) -> Box<FunctionCall> {
        let args = args.into_iter().map(|value| Argument { name: None, at: value.at, value }).collect();
        Box::new(FunctionCall {
            name,
            args,
            star: false,
            variadic: false,
            distinct: false,
            order_by: Vec::new(),
            within_group: Vec::new(),
            filter: None,
            over: None,
            spelled: None,
        })
    }

    /// Builds a call of a `pg_catalog` function that was written in special SQL syntax.
    pub(super) fn spelled(
        name: &str,
        args: Vec<Expr>,
        spelling: SpecialCallSyntax,
        at: SourcePosition,
    ) -> Box<FunctionCall> {
        let mut call = FunctionCall::plain(system_name(name, at), args);
        call.spelled = Some(spelling);
        call
    }

    /// Wraps the call in an expression positioned at the function name.
    pub(super) fn into_expr(self: Box<Self>) -> Expr {
        Expr { at: self.name.at, kind: ExprKind::Call(self) }
    }
}

/// A parsed `name(args)`, which may still turn out to be a type name with modifiers.
pub(super) struct Arguments {
    pub(super) call: Box<FunctionCall>,
    /// Whether `name(args)` can be the type of a constant, as in `numeric(3) '1'`. False if the arguments are `()` or `(*)`, or
    /// use ALL, DISTINCT or VARIADIC.
    pub(super) may_be_type: bool,
    /// The source position after the last argument.
    pub(super) end_at: SourcePosition,
}

impl Parser<'_> {
    /// Parses a function name and its arguments (func_application).
    pub(crate) fn function_call(&mut self) -> Parse<Box<FunctionCall>> {
        let name = self.function_name()?;
        Ok(self.arguments(name)?.call)
    }

    /// Parses a function's name (func_name).
    pub(crate) fn function_name(&mut self) -> Parse<ObjectName> {
        let at = self.next_token_position();
        let category = self.keyword().map(K::category);
        if category == Some(Category::TypeOrFunctionName) {
            return Ok(ObjectName { parts: vec![self.type_function_name()?], at });
        }
        let name = self.indirect_name()?;
        // `int(x)` is not a function call, but `public.int(x)` is.
        if name.parts.len() == 1 && category == Some(Category::ColumnName) {
            return Err(self.unexpected());
        }
        Ok(name)
    }

    /// Parses `(args)` after a function's name.
    pub(super) fn arguments(&mut self, name: ObjectName) -> Parse<Arguments> {
        let mut call = FunctionCall::plain(name, Vec::new());
        self.expect_sign(Sign::LeftParen)?;
        if self.is_sign(Sign::Star) || self.is_sign(Sign::RightParen) {
            call.star = self.eat_sign(Sign::Star);
            self.expect_sign(Sign::RightParen)?;
            return Ok(Arguments { call, may_be_type: false, end_at: self.next_token_position() });
        }
        call.distinct = self.eat(K::Distinct);
        let quantified = call.distinct || self.eat(K::All);
        loop {
            call.variadic = !quantified && self.eat(K::Variadic);
            call.args.push(self.argument(Precedence::Nothing)?);
            if call.variadic || !self.eat_sign(Sign::Comma) {
                break;
            }
        }
        let end_at = self.next_token_position();
        call.order_by = self.order_by()?;
        self.expect_sign(Sign::RightParen)?;
        let may_be_type = !quantified && !call.variadic;
        Ok(Arguments { call, may_be_type, end_at })
    }

    /// Parses an argument: `value` or `name => value` (func_arg_expr).
    pub(super) fn argument(&mut self, before: Precedence) -> Parse<Argument> {
        let at = self.next_token_position();
        let arrow = self.is_sign_at(1, Sign::EqualsGreater) || self.is_sign_at(1, Sign::ColonEquals);
        let mut name = None;
        if arrow && self.is_type_function_name() {
            name = Some(self.type_function_name()?);
            self.advance();
        }
        Ok(Argument { name, value: self.operation(before, false)?, at })
    }

    /// Parses WITHIN GROUP, FILTER and OVER after a call.
    pub(super) fn call_clauses(&mut self, mut call: Box<FunctionCall>) -> Parse<Expr> {
        if self.is(K::Within) {
            self.within_group(&mut call)?;
        }
        if self.eat(K::Filter) {
            call.filter = Some(self.parenthesised(|p| {
                p.expect(K::Where)?;
                p.expression()
            })?);
        }
        if self.eat(K::Over) {
            call.over = Some(if self.is_sign(Sign::LeftParen) {
                OverClause::Window(self.window()?)
            } else {
                OverClause::Name(self.identifier()?)
            });
        }
        Ok(call.into_expr())
    }

    /// Parses `WITHIN GROUP (ORDER BY a)`.
    #[inline(never)]
    fn within_group(&mut self, call: &mut FunctionCall) -> Parse<()> {
        let at = self.next_token_position();
        self.expect_all(&[K::Within, K::Group])?;
        self.expect_sign(Sign::LeftParen)?;
        if !self.is(K::Order) {
            return Err(self.unexpected());
        }
        call.within_group = self.order_by()?;
        self.expect_sign(Sign::RightParen)?;
        let conflict = match () {
            () if !call.order_by.is_empty() => "cannot use multiple ORDER BY clauses with WITHIN GROUP",
            () if call.distinct => "cannot use DISTINCT with WITHIN GROUP",
            () if call.variadic => "cannot use VARIADIC with WITHIN GROUP",
            () => "",
        };
        if conflict.is_empty() { Ok(()) } else { Err(self.error_at(conflict, at)) }
    }

    /// Parses `(PARTITION BY a ORDER BY b ROWS ...)` (window_specification).
    #[inline(never)]
    pub(crate) fn window(&mut self) -> Parse<Box<Window>> {
        let at = self.next_token_position();
        self.parenthesised(|p| {
            // These four keywords start a clause here, although they can be names elsewhere.
            let clause = [K::Partition, K::Range, K::Rows, K::Groups];
            let is_clause = p.keyword().is_some_and(|word| clause.contains(&word));
            let mut window = Box::<Window>::default();
            window.at = at;
            if p.is_identifier() && !is_clause {
                window.base = Some(p.identifier()?);
            }
            if p.eat(K::Partition) {
                p.expect(K::By)?;
                window.partition_by = p.comma_list(Self::expression)?;
            }
            window.order_by = p.order_by()?;
            window.frame = p.frame()?;
            Ok(window)
        })
    }

    /// Parses `ROWS BETWEEN a AND b EXCLUDE c`, if present (opt_frame_clause).
    #[inline(never)]
    fn frame(&mut self) -> Parse<Option<Frame>> {
        let units = match self.keyword() {
            Some(K::Range) => FrameUnits::Range,
            Some(K::Rows) => FrameUnits::Rows,
            Some(K::Groups) => FrameUnits::Groups,
            _ => return Ok(None),
        };
        self.advance();
        // BETWEEN is a column name if an operator follows it. BETWEEN BETWEEN is an error, because the operator is
        // non-associative.
        let is_name = match self.kind_at(1) {
            TokenKind::Sign(sign) => !matches!(sign, Sign::LeftParen | Sign::Plus | Sign::Minus),
            TokenKind::Keyword(K::And | K::Or | K::Is | K::In | K::Like) => true,
            _ => false,
        };
        let between = !is_name && self.eat(K::Between);
        if between && self.is(K::Between) {
            return Err(self.unexpected());
        }
        let start_at = self.next_token_position();
        let start = self.frame_bound()?;
        let mut end = FrameBound::CurrentRow;
        let mut end_at = start_at;
        if between {
            self.expect(K::And)?;
            end_at = self.next_token_position();
            end = self.frame_bound()?;
        }
        if let Some(message) = misplaced_bounds(&start, &end, between) {
            let at = if matches!(start, FrameBound::UnboundedFollowing) { start_at } else { end_at };
            let mut error = self.error_at(message, at);
            error.code = crate::SyntaxErrorCode::Other("42P20");
            return Err(error);
        }
        Ok(Some(Frame { units, start, end, exclude: self.frame_exclusion()? }))
    }

    /// Parses a frame bound such as `UNBOUNDED PRECEDING`, `1 FOLLOWING` or `CURRENT ROW`.
    fn frame_bound(&mut self) -> Parse<FrameBound> {
        if self.eat_all(&[K::Current, K::Row]) {
            return Ok(FrameBound::CurrentRow);
        }
        let unbounded = self.is(K::Unbounded) && (self.is_at(1, K::Preceding) || self.is_at(1, K::Following));
        let value = if unbounded { None } else { Some(Box::new(self.expression()?)) };
        if unbounded {
            self.advance();
        }
        if !self.is(K::Preceding) && !self.is(K::Following) {
            return Err(self.unexpected());
        }
        let preceding = self.is(K::Preceding);
        self.advance();
        Ok(match (value, preceding) {
            (None, true) => FrameBound::UnboundedPreceding,
            (None, false) => FrameBound::UnboundedFollowing,
            (Some(value), true) => FrameBound::Preceding(value),
            (Some(value), false) => FrameBound::Following(value),
        })
    }

    /// Parses a frame's EXCLUDE clause, if present.
    fn frame_exclusion(&mut self) -> Parse<FrameExclusion> {
        if !self.eat(K::Exclude) {
            return Ok(FrameExclusion::NoOthers);
        }
        let exclusion = match self.keyword() {
            Some(K::Current) if self.is_at(1, K::Row) => FrameExclusion::CurrentRow,
            Some(K::No) if self.is_at(1, K::Others) => FrameExclusion::NoOthers,
            Some(K::Group) => FrameExclusion::Group,
            Some(K::Ties) => FrameExclusion::Ties,
            Some(K::Current | K::No) => {
                self.advance();
                return Err(self.unexpected());
            }
            _ => return Err(self.unexpected()),
        };
        self.advance();
        if self.kind() == TokenKind::Keyword(K::Row) || self.is(K::Others) {
            self.advance();
        }
        Ok(exclusion)
    }
}

/// Returns the error message for an invalid combination of frame bounds, or `None` if it is valid.
fn misplaced_bounds(start: &FrameBound, end: &FrameBound, between: bool) -> Option<&'static str> {
    use FrameBound::{CurrentRow, Following, Preceding, UnboundedFollowing, UnboundedPreceding};
    match (start, end) {
        (UnboundedFollowing, _) => Some("frame start cannot be UNBOUNDED FOLLOWING"),
        (Following(_), CurrentRow) if !between => {
            Some("frame starting from following row cannot end with current row")
        }
        (_, UnboundedPreceding) => Some("frame end cannot be UNBOUNDED PRECEDING"),
        (CurrentRow, Preceding(_)) => Some("frame starting from current row cannot have preceding rows"),
        (Following(_), Preceding(_) | CurrentRow) => {
            Some("frame starting from following row cannot have preceding rows")
        }
        _ => None,
    }
}
