//! Parses queries (SelectStmt): WITH, set operations and their operands.

mod clauses;
mod from;
mod select;
mod tables;
mod with;

use super::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};
use crate::ast::{Query, QueryBody, SetOperation, SetOperator, SourcePosition, With};

impl Parser<'_> {
    /// Whether the next token starts an unparenthesized query.
    pub(crate) fn is_query_start(&self) -> bool {
        match self.keyword() {
            Some(K::Select | K::Table | K::With) => true,
            // Without a following parenthesis, VALUES may be a column name.
            Some(K::Values) => self.is_sign_at(1, Sign::LeftParen),
            _ => false,
        }
    }

    /// Whether the next token continues the preceding query, with a set operation or a clause such as ORDER BY or LIMIT.
    pub(crate) fn is_query_continued(&self) -> bool {
        let clauses = [K::Order, K::Limit, K::Offset, K::Fetch, K::For];
        set_operator(self.kind()).is_some() || self.keyword().is_some_and(|word| clauses.contains(&word))
    }

    /// Parses a query, with or without parentheses around it (SelectStmt).
    pub(crate) fn query(&mut self) -> Parse<Box<Query>> {
        // A query counts as two nesting levels, because parsing it needs twice as much stack as parsing an expression.
        let beside = self.enter(2)?;
        let with = if self.is(K::With) { Some(self.with()?) } else { None };
        let query = self.query_after_with(with)?;
        self.leave(beside);
        Ok(query)
    }

    /// Parses a query in parentheses, which must be next (select_with_parens).
    pub(crate) fn query_in_parentheses(&mut self) -> Parse<Box<Query>> {
        self.parenthesised(Self::query)
    }

    /// Parses a query whose WITH clause, if any, has already been parsed.
    pub(crate) fn query_after_with(&mut self, with: Option<With>) -> Parse<Box<Query>> {
        let first = self.query_operand()?;
        let mut query = self.continued_query(first)?;
        if let Some(with) = with {
            if query.with.is_some() {
                return Err(self.error_at("multiple WITH clauses not allowed", with.at));
            }
            query.with = Some(with);
        }
        Ok(query)
    }

    /// Parses the rest of a query whose first operand has been read.
    pub(crate) fn continued_query(&mut self, first: Box<Query>) -> Parse<Box<Query>> {
        let mut query = self.set_operations(first, 0)?;
        self.query_clauses(&mut query)?;
        Ok(query)
    }

    /// Parses the set operations after `left` whose precedence is higher than `before`.
    fn set_operations(&mut self, mut left: Box<Query>, before: u8) -> Parse<Box<Query>> {
        while let Some((op, binding)) = set_operator(self.kind()).filter(|&(_, binding)| binding > before) {
            self.advance();
            let all = self.eat(K::All);
            if !all {
                self.eat(K::Distinct);
            }
            if !left.has_operations() {
                self.deepen_subtree()?;
            }
            let right = self.nested(|p| {
                let right = p.query_operand()?;
                p.set_operations(right, binding)
            })?;
            left = left.with_operation(SetOperation { op, all, right });
        }
        Ok(left)
    }

    /// Parses one operand of a set operation (select_clause).
    fn query_operand(&mut self) -> Parse<Box<Query>> {
        let at = self.next_token_position();
        let body = match self.keyword() {
            Some(K::Select) => QueryBody::Select(self.select()?),
            Some(K::Values) => self.values()?,
            Some(K::Table) => self.table_command()?,
            _ => return self.query_in_parentheses(),
        };
        Ok(Query::bare(body, at))
    }

    /// Parses `VALUES (a, b), (c, d)`.
    #[inline(never)]
    fn values(&mut self) -> Parse<QueryBody> {
        self.expect(K::Values)?;
        Ok(QueryBody::Values(self.comma_list(|p| p.parenthesised_list(Self::expression))?))
    }
}

/// Returns the set operator for `token` with its precedence, if it is one.
fn set_operator(token: TokenKind) -> Option<(SetOperator, u8)> {
    match token {
        TokenKind::Keyword(K::Union) => Some((SetOperator::Union, 1)),
        TokenKind::Keyword(K::Except) => Some((SetOperator::Except, 1)),
        TokenKind::Keyword(K::Intersect) => Some((SetOperator::Intersect, 2)),
        _ => None,
    }
}

impl Query {
    /// Builds a query with no WITH, ORDER BY, LIMIT or locking clauses.
    pub(crate) fn bare(body: QueryBody, at: SourcePosition) -> Box<Query> {
        let query = Query {
            with: None,
            body,
            order_by: Vec::new(),
            limit: None,
            offset: None,
            locking: Vec::new(),
            at,
        };
        Box::new(query)
    }

    /// Whether the query is a chain of set operations with no clause that applies to the whole result.
    fn has_operations(&self) -> bool {
        matches!(self.body, QueryBody::SetOperations { .. })
            && self.with.is_none()
            && self.order_by.is_empty()
            && self.limit.is_none()
            && self.offset.is_none()
            && self.locking.is_empty()
    }

    /// Appends a set operation to the query's chain, or starts a new chain.
    fn with_operation(mut self: Box<Self>, operation: SetOperation) -> Box<Query> {
        let goes_on = self.has_operations();
        match &mut self.body {
            QueryBody::SetOperations { rest, .. } if goes_on => {
                rest.push(operation);
                self
            }
            _ => {
                let at = self.at;
                Query::bare(QueryBody::SetOperations { first: self, rest: vec![operation] }, at)
            }
        }
    }
}
