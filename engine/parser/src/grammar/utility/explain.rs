//! Parses the EXPLAIN statement.

use crate::ast::{DefinitionOption, Explain, Statement};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses EXPLAIN.
    pub(crate) fn explain(&mut self) -> Parse<Statement> {
        self.expect(K::Explain)?;
        let options = if self.is_sign(Sign::LeftParen) && !self.is_query_behind_parenthesis() {
            self.command_options()?
        } else {
            self.plain_options(&[K::Analyze, K::Verbose])
        };
        let at = self.next_token_position();
        let statement = self.explainable()?;
        let text = self.source_from(at);
        Ok(Statement::Explain(Box::new(Explain { options, statement, text })))
    }

    /// Whether the next parenthesis opens a query rather than an option list.
    fn is_query_behind_parenthesis(&self) -> bool {
        matches!(self.keyword_at(1), Some(K::Select | K::Table | K::With))
            || self.is_sign_at(1, Sign::LeftParen)
            // VALUES starts a query only if a parenthesis follows; otherwise it is the name of an option.
            || self.is_at(1, K::Values) && self.is_sign_at(2, Sign::LeftParen)
    }

    /// Parses legacy options without parentheses. Each of `words` may appear at most once, in the given order.
    pub(crate) fn plain_options(&mut self, words: &[K]) -> Vec<DefinitionOption> {
        let mut options = Vec::new();
        for &word in words {
            let at = self.next_token_position();
            if self.eat(word) || word == K::Analyze && self.eat(K::Analyse) {
                options.push(DefinitionOption { name: word.word().to_owned(), value: None, at });
            }
        }
        options
    }

    /// Parses a statement that can be explained (ExplainableStmt).
    fn explainable(&mut self) -> Parse<Statement> {
        match self.keyword() {
            Some(K::Create) => self.create_from_query(),
            Some(K::Declare) => self.declare_cursor(),
            Some(K::Execute) => Ok(Statement::Execute(Box::new(self.execute()?))),
            Some(K::Refresh) => self.refresh(),
            _ => self.preparable(),
        }
    }

    /// Parses CREATE TABLE AS or CREATE MATERIALIZED VIEW, the only CREATE statements that EXPLAIN accepts.
    fn create_from_query(&mut self) -> Parse<Statement> {
        self.expect(K::Create)?;
        if self.is_all(&[K::Unlogged, K::Materialized]) || self.is(K::Materialized) {
            let persistence = self.persistence()?;
            return self.create_materialized_view(persistence);
        }
        let persistence = self.persistence()?;
        self.expect(K::Table)?;
        let if_not_exists = self.if_not_exists()?;
        let name = self.relation_path()?;
        self.create_table_as(persistence, if_not_exists, name)
    }
}
