//! Parses a SELECT without set operations (simple_select), and TABLE.

use crate::ast::{
    Distinct, Expr, ExprKind, FromItem, GroupBy, GroupingItem, IntoTable, Persistence, QueryBody, Select,
    Target, Window,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::grammar::expr::Precedence;

impl Parser<'_> {
    /// Parses a SELECT up to its WINDOW clause. The node is built on the heap to save stack in deeply nested queries.
    #[inline(never)]
    pub(super) fn select(&mut self) -> Parse<Box<Select>> {
        self.expect(K::Select)?;
        let mut select = Box::<Select>::default();
        select.distinct = self.distinct()?;
        if select.distinct.is_none() {
            self.eat(K::All);
        }
        // PostgreSQL allows an empty select list, but not after DISTINCT.
        if select.distinct.is_some() || !self.is_target_end() {
            select.targets = self.comma_list(Self::target)?;
        }
        if self.eat(K::Into) {
            select.into = Some(self.select_into()?);
        }
        if self.eat(K::From) {
            select.from = self.comma_list(Self::table_reference)?;
        }
        select.filter = self.where_clause()?;
        if self.eat(K::Group) {
            select.group_by = Some(self.group_by()?);
        }
        if self.eat(K::Having) {
            select.having = Some(self.expression()?);
        }
        if self.eat(K::Window) {
            select.windows = self.windows()?;
        }
        Ok(select)
    }

    /// Parses `a AS (...), b AS (...)` after WINDOW.
    #[inline(never)]
    fn windows(&mut self) -> Parse<Vec<(String, Box<Window>)>> {
        self.comma_list(|p| {
            let name = p.identifier()?;
            p.expect(K::As)?;
            Ok((name, p.window()?))
        })
    }

    /// Parses DISTINCT, DISTINCT ON (...), if present.
    #[inline(never)]
    fn distinct(&mut self) -> Parse<Option<Distinct>> {
        if !self.eat(K::Distinct) {
            return Ok(None);
        }
        if !self.eat(K::On) {
            return Ok(Some(Distinct::Rows));
        }
        Ok(Some(Distinct::On(self.parenthesised_list(Self::expression)?)))
    }

    /// Whether a select list that begins here is empty.
    fn is_target_end(&self) -> bool {
        match self.kind() {
            TokenKind::End => true,
            TokenKind::Sign(sign) => matches!(sign, Sign::Semicolon | Sign::RightParen),
            TokenKind::Keyword(word) => word.ends_target(),
            _ => false,
        }
    }

    /// Parses a select-list item: `*`, `value`, `value AS name` or `value name` (target_el).
    pub(crate) fn target(&mut self) -> Parse<Target> {
        let at = self.next_token_position();
        if self.eat_sign(Sign::Star) {
            return Ok(Target { value: Expr { kind: ExprKind::Star(Vec::new()), at }, alias: None });
        }
        let value = self.operation(Precedence::Target, false)?;
        let alias = if self.eat(K::As) { Some(self.column_label()?) } else { self.bare_label() };
        Ok(Target { value, alias })
    }

    /// Parses `[TEMPORARY | UNLOGGED] [TABLE] name` after INTO (OptTempTableName).
    #[inline(never)]
    fn select_into(&mut self) -> Parse<IntoTable> {
        // TEMPORARY, UNLOGGED and the like may be the table's name instead.
        let scope = usize::from(self.is(K::Local) || self.is(K::Global));
        let persistence = match self.keyword_at(scope) {
            Some(K::Temporary | K::Temp) => Persistence::Temporary,
            Some(K::Unlogged) if scope == 0 => Persistence::Unlogged,
            _ => Persistence::Permanent,
        };
        let named = scope == 1 || self.is_identifier_at(1) || self.is_at(1, K::Table);
        let persistence = if named { persistence } else { Persistence::Permanent };
        if persistence != Persistence::Permanent {
            (0..=scope).for_each(|_| self.advance());
        }
        self.eat(K::Table);
        Ok(IntoTable { name: self.relation_path()?, persistence })
    }

    /// Parses WHERE, if present.
    pub(crate) fn where_clause(&mut self) -> Parse<Option<Expr>> {
        if self.eat(K::Where) { self.expression().map(Some) } else { Ok(None) }
    }

    /// Parses `BY a, ROLLUP (b, c)` after GROUP.
    #[inline(never)]
    fn group_by(&mut self) -> Parse<GroupBy> {
        self.expect(K::By)?;
        let distinct = self.eat(K::Distinct);
        if !distinct {
            self.eat(K::All);
        }
        Ok(GroupBy { distinct, items: self.comma_list(Self::grouping_item)? })
    }

    /// Parses a grouping item: `a`, `()`, `CUBE (a, b)` or `GROUPING SETS (...)` (group_by_item).
    fn grouping_item(&mut self) -> Parse<GroupingItem> {
        let opens = self.is_sign_at(1, Sign::LeftParen);
        match self.kind() {
            TokenKind::Sign(Sign::LeftParen) if self.is_sign_at(1, Sign::RightParen) => {
                self.advance();
                self.advance();
                Ok(GroupingItem::Empty)
            }
            TokenKind::Keyword(K::Rollup) if opens => {
                self.advance();
                Ok(GroupingItem::Rollup(self.parenthesised_list(Self::expression)?))
            }
            TokenKind::Keyword(K::Cube) if opens => {
                self.advance();
                Ok(GroupingItem::Cube(self.parenthesised_list(Self::expression)?))
            }
            TokenKind::Keyword(K::Grouping) if self.is_at(1, K::Sets) => {
                self.advance();
                self.advance();
                let sets = self.nested(|p| p.parenthesised_list(Self::grouping_item))?;
                Ok(GroupingItem::Sets(sets))
            }
            _ => Ok(GroupingItem::Expr(self.expression()?)),
        }
    }

    /// Parses `TABLE t`, which is `SELECT * FROM t`.
    #[inline(never)]
    pub(super) fn table_command(&mut self) -> Parse<QueryBody> {
        self.expect(K::Table)?;
        let star = Expr { kind: ExprKind::Star(Vec::new()), at: self.next_token_position() };
        let relation = self.relation()?;
        Ok(QueryBody::Select(Box::new(Select {
            targets: vec![Target { value: star, alias: None }],
            from: vec![FromItem::Table { relation, alias: None, sample: None }],
            ..Select::default()
        })))
    }
}
