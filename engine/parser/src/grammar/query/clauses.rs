//! Parses the clauses that apply to a query's whole result: ORDER BY, LIMIT, OFFSET and FOR UPDATE.

use crate::ast::{Expr, Limit, LockStrength, LockWait, LockingClause, Query, SortBy, SourcePosition};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::grammar::expr::Precedence;
use crate::grammar::types::integer_literal;

/// The clauses that follow a query's body.
#[derive(Default)]
struct Clauses {
    order_by: Vec<SortBy>,
    limit: Option<Limit>,
    /// The source position of the row count, if one was written.
    limit_at: Option<SourcePosition>,
    offset: Option<Expr>,
    locking: Vec<LockingClause>,
}

impl Parser<'_> {
    /// Parses ORDER BY, LIMIT, OFFSET and FOR UPDATE into `query`. A parenthesized query may already have some of them, and
    /// duplicates are errors.
    #[inline(never)]
    pub(super) fn query_clauses(&mut self, query: &mut Query) -> Parse<()> {
        let mut clauses = Clauses { order_by: self.order_by()?, ..Clauses::default() };
        let is_locked = self.is(K::For);
        clauses.locking = self.locking_clauses()?;
        self.limits(&mut clauses)?;
        if !is_locked {
            clauses.locking = self.locking_clauses()?;
        }
        let refuse = |what, at| Err(self.error_at(format!("multiple {what} clauses not allowed"), at));
        if let Some(first) = clauses.order_by.first() {
            if !query.order_by.is_empty() {
                return refuse("ORDER BY", first.value.start_position());
            }
            query.order_by = clauses.order_by;
        }
        query.locking.extend(clauses.locking);
        if let Some(offset) = clauses.offset {
            if query.offset.is_some() {
                return refuse("OFFSET", offset.start_position());
            }
            query.offset = Some(Box::new(offset));
        }
        let Some(limit) = clauses.limit else { return Ok(()) };
        if query.limit.is_some() {
            let mut error = self.error_at("multiple LIMIT clauses not allowed", SourcePosition(0));
            error.at = clauses.limit_at.map(|at| at.0 as usize);
            return Err(error);
        }
        let skips = query.locking.iter().any(|clause| clause.wait == LockWait::Skip);
        let conflict = match limit.with_ties {
            true if query.order_by.is_empty() => "WITH TIES cannot be specified without ORDER BY clause",
            true if skips => "SKIP LOCKED and WITH TIES options cannot be used together",
            _ => {
                query.limit = Some(Box::new(limit));
                return Ok(());
            }
        };
        Err(crate::SyntaxError::new(conflict, crate::SyntaxErrorCode::Syntax))
    }

    /// Parses ORDER BY, if present (opt_sort_clause).
    pub(crate) fn order_by(&mut self) -> Parse<Vec<SortBy>> {
        if !self.eat(K::Order) {
            return Ok(Vec::new());
        }
        self.expect(K::By)?;
        self.comma_list(Self::sort_by)
    }

    /// Parses `a DESC NULLS LAST` (sortby).
    fn sort_by(&mut self) -> Parse<SortBy> {
        let value = self.expression()?;
        let using = if self.eat(K::Using) { Some(self.qualified_operator()?) } else { None };
        let descending = using.is_none() && self.eat(K::Desc);
        if using.is_none() && !descending {
            self.eat(K::Asc);
        }
        Ok(SortBy { value, descending, using, nulls_first: self.nulls_order() })
    }

    /// Parses NULLS FIRST (true) or NULLS LAST (false), if present.
    pub(crate) fn nulls_order(&mut self) -> Option<bool> {
        if self.eat_all(&[K::Nulls, K::First]) {
            return Some(true);
        }
        self.eat_all(&[K::Nulls, K::Last]).then_some(false)
    }

    /// Parses LIMIT and OFFSET in either order, each at most once.
    fn limits(&mut self, clauses: &mut Clauses) -> Parse<()> {
        loop {
            let at = self.next_token_position();
            if clauses.limit.is_none() && self.eat(K::Limit) {
                clauses.limit_at = Some(self.next_token_position());
                let count = if self.eat(K::All) { None } else { Some(self.expression()?) };
                clauses.limit = Some(Limit { count, with_ties: false });
                if self.eat_sign(Sign::Comma) {
                    self.expression()?;
                    let mut error = self.error_at("LIMIT #,# syntax is not supported", at);
                    error.hint = Some("Use separate LIMIT and OFFSET clauses.".to_owned());
                    return Err(error);
                }
            } else if clauses.limit.is_none() && self.eat(K::Fetch) {
                clauses.limit = Some(self.fetch_first(&mut clauses.limit_at)?);
            } else if clauses.offset.is_none() && self.eat(K::Offset) {
                clauses.offset = Some(self.offset()?);
            } else {
                return Ok(());
            }
        }
    }

    /// Parses `FIRST 3 ROWS WITH TIES` after FETCH.
    fn fetch_first(&mut self, count_at: &mut Option<SourcePosition>) -> Parse<Limit> {
        if !self.eat(K::First) {
            self.expect(K::Next)?;
        }
        let at = self.next_token_position();
        let is_counted = !self.is_at(1, K::Only) && !self.is_at(1, K::With);
        let count = if !is_counted && (self.is(K::Row) || self.is(K::Rows)) {
            integer_literal(1, at)
        } else {
            *count_at = Some(at);
            if self.is_sign_and_number() {
                self.operand(true)?
            } else {
                if self.eat_sign(Sign::Plus) || self.eat_sign(Sign::Minus) {
                    return Err(self.unexpected());
                }
                self.primary()?
            }
        };
        if !self.eat(K::Rows) {
            self.expect(K::Row)?;
        }
        let with_ties = self.eat(K::With);
        self.expect(if with_ties { K::Ties } else { K::Only })?;
        Ok(Limit { count: Some(count), with_ties })
    }

    /// Parses the value after OFFSET. ROW or ROWS may follow only a simple operand or a signed number (offset_clause).
    fn offset(&mut self) -> Parse<Expr> {
        let is_operation = self.is_operator() || self.is(K::Not) || self.is(K::Default);
        let may_name_rows = !is_operation || self.is_sign_and_number();
        let first = self.operand(false)?;
        if may_name_rows && (self.eat(K::Rows) || self.eat(K::Row)) {
            return Ok(first);
        }
        self.operators(first, Precedence::Nothing, false)
    }

    /// Whether a sign and a number follow.
    fn is_sign_and_number(&self) -> bool {
        let signed = self.is_sign(Sign::Plus) || self.is_sign(Sign::Minus);
        signed && matches!(self.kind_at(1), TokenKind::Integer | TokenKind::Number)
    }

    /// Parses any row-locking clauses such as FOR UPDATE. FOR READ ONLY is accepted and has no effect.
    fn locking_clauses(&mut self) -> Parse<Vec<LockingClause>> {
        let mut clauses = Vec::new();
        while self.is(K::For) {
            let at = self.next_token_position();
            self.advance();
            if clauses.is_empty() && self.eat(K::Read) {
                self.expect(K::Only)?;
                break;
            }
            let strength = self.lock_strength()?;
            let of = if self.eat(K::Of) { self.comma_list(Self::relation_path)? } else { Vec::new() };
            let wait = if self.eat(K::Nowait) {
                LockWait::Error
            } else if self.eat(K::Skip) {
                self.expect(K::Locked)?;
                LockWait::Skip
            } else {
                LockWait::Block
            };
            clauses.push(LockingClause { strength, of, wait, at });
        }
        Ok(clauses)
    }

    /// Parses UPDATE, NO KEY UPDATE, SHARE, KEY SHARE.
    fn lock_strength(&mut self) -> Parse<LockStrength> {
        if self.eat(K::Update) {
            return Ok(LockStrength::Update);
        }
        if self.eat(K::No) {
            self.expect_all(&[K::Key, K::Update])?;
            return Ok(LockStrength::NoKeyUpdate);
        }
        let key = self.eat(K::Key);
        self.expect(K::Share)?;
        Ok(if key { LockStrength::KeyShare } else { LockStrength::Share })
    }
}
