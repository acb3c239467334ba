//! Parses the WITH clause and its CTEs (with_clause).

use crate::ast::{CommonTableExpr, CteCycleClause, CteSearchClause, Expr, ExprKind, With};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses `WITH [RECURSIVE] name AS (...), ...`.
    #[inline(never)]
    pub(crate) fn with(&mut self) -> Parse<With> {
        let at = self.next_token_position();
        self.expect(K::With)?;
        // Look ahead, because `recursive` may be the name of the first CTE rather than the keyword.
        let is_name = self.is_at(1, K::As) || self.is_sign_at(1, Sign::LeftParen);
        let recursive = !is_name && self.eat(K::Recursive);
        Ok(With { recursive, queries: self.comma_list(Self::common_table)?, at })
    }

    /// Parses `name (columns) AS [NOT] MATERIALIZED (...) SEARCH ... CYCLE ...` (common_table_expr).
    fn common_table(&mut self) -> Parse<CommonTableExpr> {
        let at = self.next_token_position();
        let name = self.identifier()?;
        let columns = self.optional_column_names()?;
        self.expect(K::As)?;
        let materialized = if self.eat_plain_keyword(K::Not) {
            self.expect(K::Materialized)?;
            Some(false)
        } else {
            self.eat(K::Materialized).then_some(true)
        };
        let statement = Box::new(self.parenthesised(Self::preparable)?);
        let search = self.search()?;
        let cycle = self.cycle()?;
        Ok(CommonTableExpr { name, columns, materialized, statement, search, cycle, at })
    }

    /// Parses `SEARCH DEPTH FIRST BY a, b SET c`, if present.
    fn search(&mut self) -> Parse<Option<CteSearchClause>> {
        let at = self.next_token_position();
        if !self.eat(K::Search) {
            return Ok(None);
        }
        let breadth = self.eat(K::Breadth);
        if !breadth {
            self.expect(K::Depth)?;
        }
        self.expect_all(&[K::First, K::By])?;
        let columns = self.comma_list(Self::identifier)?;
        self.expect(K::Set)?;
        Ok(Some(CteSearchClause { breadth, columns, sequence: self.identifier()?, at }))
    }

    /// Parses `CYCLE a, b SET c TO x DEFAULT y USING d`, if present.
    fn cycle(&mut self) -> Parse<Option<CteCycleClause>> {
        let at = self.next_token_position();
        if !self.eat(K::Cycle) {
            return Ok(None);
        }
        let columns = self.comma_list(Self::identifier)?;
        self.expect(K::Set)?;
        let mark = self.identifier()?;
        let values = if self.eat(K::To) {
            let marked = self.constant()?;
            self.expect(K::Default)?;
            Some(Box::new((marked, self.constant()?)))
        } else {
            None
        };
        self.expect(K::Using)?;
        Ok(Some(CteCycleClause { columns, mark, values, path: self.identifier()?, at }))
    }

    /// Parses a constant, optionally preceded by its type (AexprConst).
    fn constant(&mut self) -> Parse<Expr> {
        if self.is_sign(Sign::LeftParen) || self.is(K::Cast) {
            return Err(self.unexpected());
        }
        let value = self.primary()?;
        if matches!(value.kind, ExprKind::Literal(_) | ExprKind::Cast { .. }) {
            return Ok(value);
        }
        Err(self.unexpected())
    }
}
