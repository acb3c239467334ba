//! Parses MERGE.

use super::cursor::{Keyword as K, Parse, Parser, Sign};
use crate::ast::{Merge, MergeAction, MergeWhen, With};

impl Parser<'_> {
    /// Parses MERGE (MergeStmt).
    #[inline(never)]
    pub(super) fn merge(&mut self, with: Option<With>) -> Parse<Merge> {
        self.expect_all(&[K::Merge, K::Into])?;
        let (table, alias) = self.written_table()?;
        self.expect(K::Using)?;
        let source = self.table_reference()?;
        self.expect(K::On)?;
        let on = self.expression()?;
        let mut whens = vec![self.merge_when()?];
        while self.is(K::When) {
            whens.push(self.merge_when()?);
        }
        let (returning_names, returning) = self.returning()?;
        Ok(Merge { with, table, alias, source, on, whens, returning, returning_names })
    }

    /// Parses `WHEN [NOT] MATCHED [BY SOURCE | BY TARGET] [AND condition] THEN action` (merge_when_clause).
    fn merge_when(&mut self) -> Parse<MergeWhen> {
        self.expect(K::When)?;
        let matched = !self.eat(K::Not);
        self.expect(K::Matched)?;
        let by_source = !matched
            && self.eat(K::By)
            && (self.eat_word("source") || self.expect_word("target").map(|()| false)?);
        let has_target = matched || by_source;
        let condition = if self.eat(K::And) { Some(self.expression()?) } else { None };
        self.expect(K::Then)?;
        let action = if self.eat(K::Do) {
            self.expect(K::Nothing)?;
            MergeAction::Nothing
        } else if has_target && self.eat(K::Delete) {
            MergeAction::Delete
        } else if has_target {
            self.expect_all(&[K::Update, K::Set])?;
            MergeAction::Update(self.comma_list(Self::assignment)?)
        } else {
            self.expect(K::Insert)?;
            self.merge_insert()?
        };
        Ok(MergeWhen { matched, by_source, condition, action })
    }

    /// Parses the rest of a MERGE action after INSERT.
    fn merge_insert(&mut self) -> Parse<MergeAction> {
        if self.eat(K::Default) {
            self.expect(K::Values)?;
            return Ok(MergeAction::Insert { columns: Vec::new(), overriding_system: None, values: None });
        }
        let columns = if self.is_sign(Sign::LeftParen) { self.column_targets()? } else { Vec::new() };
        let overriding_system = self.overriding()?;
        self.expect(K::Values)?;
        let values = Some(self.parenthesised_list(Self::expression)?);
        Ok(MergeAction::Insert { columns, overriding_system, values })
    }
}
