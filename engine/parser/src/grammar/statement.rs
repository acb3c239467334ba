//! Dispatches on the kind of statement (stmt).

use super::cursor::{Keyword as K, Parse, Parser, Sign};
use crate::ast::Statement;

impl Parser<'_> {
    /// Parses a top-level statement (toplevel_stmt).
    pub(crate) fn toplevel_statement(&mut self) -> Parse<Statement> {
        if self.is(K::Begin) || self.is(K::End) { self.begin_or_end() } else { self.statement() }
    }

    /// Parses any statement except BEGIN and END, which delimit SQL function bodies (stmt).
    pub(crate) fn statement(&mut self) -> Parse<Statement> {
        let changes_rows = matches!(self.keyword(), Some(K::Insert | K::Update | K::Delete | K::Merge));
        if changes_rows || self.is_query_start() || self.is(K::Values) || self.is_sign(Sign::LeftParen) {
            return self.preparable();
        }
        // Utility statements can nest through function bodies and use more stack than others, so they count as eight levels.
        let beside = self.enter(8)?;
        let statement = self.utility()?;
        self.leave(beside);
        Ok(statement)
    }

    /// Parses a query, INSERT, UPDATE, DELETE or MERGE, as allowed in PREPARE, EXPLAIN, WITH and rules (PreparableStmt).
    pub(crate) fn preparable(&mut self) -> Parse<Statement> {
        let beside = self.enter(3)?;
        let with = if self.is(K::With) { Some(self.with()?) } else { None };
        let statement = match self.keyword() {
            Some(K::Insert) => Statement::Insert(Box::new(self.insert(with)?)),
            Some(K::Update) => Statement::Update(Box::new(self.update(with)?)),
            Some(K::Delete) => Statement::Delete(Box::new(self.delete(with)?)),
            Some(K::Merge) => Statement::Merge(Box::new(self.merge(with)?)),
            _ => Statement::Query(self.query_after_with(with)?),
        };
        self.leave(beside);
        Ok(statement)
    }
}
