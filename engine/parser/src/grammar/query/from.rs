//! Parses joins and parenthesized items in FROM (table_ref, joined_table).

use crate::ast::{FromItem, JoinCondition, JoinKind, Query, SourcePosition};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

/// The contents of a parenthesized FROM item.
enum Inside {
    /// A subquery, which requires an alias.
    Query(Box<Query>),
    /// A join, whose alias is optional.
    Join(FromItem),
}

/// How a join's condition is specified.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    /// A CROSS JOIN, which has no condition.
    None,
    /// A NATURAL join, which matches columns by name.
    Natural,
    /// An ON or USING clause after the right input.
    Written,
}

impl Parser<'_> {
    /// Parses a FROM item and all joins that follow it (table_ref).
    pub(crate) fn table_reference(&mut self) -> Parse<FromItem> {
        let beside = self.enter(2)?;
        let first = self.joined_operand()?;
        let item = self.joins(first)?;
        self.leave(beside);
        Ok(item)
    }

    /// Parses one input of a join: a table, function, subquery or parenthesized join.
    fn joined_operand(&mut self) -> Parse<FromItem> {
        if !self.is_sign(Sign::LeftParen) {
            return self.table_or_function();
        }
        let at = self.next_token_position();
        match self.tables_in_parentheses()? {
            Inside::Query(query) => self.aliased_query(query, false, at),
            Inside::Join(join) => self.aliased_join(join),
        }
    }

    /// Parses `(SELECT ...)`, `((SELECT ...) UNION ...)`, `(a JOIN b ON c)`.
    fn tables_in_parentheses(&mut self) -> Parse<Inside> {
        self.expect_sign(Sign::LeftParen)?;
        if self.is_query_start() {
            let query = self.query()?;
            self.expect_sign(Sign::RightParen)?;
            return Ok(Inside::Query(query));
        }
        let at = self.next_token_position();
        let first = if !self.is_sign(Sign::LeftParen) {
            self.table_or_function()?
        } else {
            let beside = self.enter(1)?;
            let inside = self.tables_in_parentheses()?;
            self.leave(beside);
            match inside {
                inside if self.eat_sign(Sign::RightParen) => return Ok(inside),
                Inside::Query(query) if self.is_query_continued() => {
                    let query = self.continued_query(query)?;
                    self.expect_sign(Sign::RightParen)?;
                    return Ok(Inside::Query(query));
                }
                Inside::Query(_) if !self.is(K::As) && !self.is_identifier() && !self.is_join() => {
                    return Err(self.unexpected());
                }
                Inside::Query(query) => self.aliased_query(query, false, at)?,
                Inside::Join(join) => self.aliased_join(join)?,
            }
        };
        if self.is_sign(Sign::RightParen) {
            // A single table must not be parenthesized.
            return Err(self.unexpected());
        }
        let join = self.joins(first)?;
        self.expect_sign(Sign::RightParen)?;
        Ok(Inside::Join(join))
    }

    /// Parses the joins that follow the FROM item `left`.
    fn joins(&mut self, mut left: FromItem) -> Parse<FromItem> {
        loop {
            let at = self.next_token_position();
            let Some((kind, condition)) = self.join_words()? else { return Ok(left) };
            // `a JOIN b JOIN c ON x ON y` joins b and c first, on the condition x.
            let right = if condition == Condition::Written {
                self.table_reference()?
            } else {
                let beside = self.enter(2)?;
                let right = self.joined_operand()?;
                self.leave(beside);
                right
            };
            let condition = match condition {
                Condition::None => JoinCondition::None,
                Condition::Natural => JoinCondition::Natural,
                Condition::Written => self.join_condition()?,
            };
            self.deepen_subtree()?;
            let (left_side, right) = (Box::new(left), Box::new(right));
            left = FromItem::Join { kind, left: left_side, right, condition, alias: None, at };
        }
    }

    /// Whether a join follows.
    fn is_join(&self) -> bool {
        let words = [K::Join, K::Inner, K::Left, K::Right, K::Full, K::Cross, K::Natural];
        self.keyword().is_some_and(|word| words.contains(&word))
    }

    /// Parses the keywords of a join, such as `LEFT OUTER JOIN`, if present.
    fn join_words(&mut self) -> Parse<Option<(JoinKind, Condition)>> {
        let condition = if self.eat(K::Cross) {
            Condition::None
        } else if self.eat(K::Natural) {
            Condition::Natural
        } else {
            Condition::Written
        };
        let outer = match self.keyword() {
            _ if condition == Condition::None => None,
            Some(K::Left) => Some(JoinKind::Left),
            Some(K::Right) => Some(JoinKind::Right),
            Some(K::Full) => Some(JoinKind::Full),
            Some(K::Inner | K::Join) => None,
            _ if condition == Condition::Written => return Ok(None),
            _ => None,
        };
        if outer.is_some() {
            self.advance();
            self.eat(K::Outer);
        } else if condition != Condition::None {
            self.eat(K::Inner);
        }
        self.expect(K::Join)?;
        Ok(Some((outer.unwrap_or(JoinKind::Inner), condition)))
    }

    /// Parses `ON condition`, `USING (columns) [AS name]` (join_qual).
    fn join_condition(&mut self) -> Parse<JoinCondition> {
        if !self.eat(K::Using) {
            self.expect(K::On)?;
            return Ok(JoinCondition::On(self.expression()?));
        }
        let columns = self.parenthesised_list(Self::identifier)?;
        let alias = if self.eat(K::As) { Some(self.identifier()?) } else { None };
        Ok(JoinCondition::Using(columns, alias))
    }

    /// Parses the optional alias of a subquery in FROM.
    pub(super) fn aliased_query(
        &mut self,
        query: Box<Query>,
        lateral: bool,
        at: SourcePosition,
    ) -> Parse<FromItem> {
        Ok(FromItem::Query { lateral, query, alias: self.alias()?, at })
    }

    /// Parses the optional alias of a parenthesized join.
    fn aliased_join(&mut self, mut join: FromItem) -> Parse<FromItem> {
        if let FromItem::Join { alias, .. } = &mut join {
            *alias = self.alias()?;
        }
        Ok(join)
    }
}
