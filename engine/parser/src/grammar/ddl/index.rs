//! Parses CREATE INDEX and CREATE STATISTICS.

use crate::ast::{CreateIndex, CreateStatistics, ObjectName, Statement};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE [UNIQUE] INDEX.
    pub(crate) fn create_index(&mut self, unique: bool) -> Parse<Statement> {
        let concurrently = self.eat(K::Concurrently);
        let if_not_exists = self.if_not_exists()?;
        let name = if if_not_exists || !self.is(K::On) { Some(self.identifier()?) } else { None };
        self.expect(K::On)?;
        let table = self.relation()?;
        let access_method = self.access_method()?;
        let columns = self.index_columns()?;
        let include = if self.eat(K::Include) { self.index_columns()? } else { Vec::new() };
        let nulls_not_distinct = self.nulls_not_distinct()?;
        let options = self.with_storage_options()?;
        let tablespace = self.tablespace()?;
        let filter = if self.eat(K::Where) { Some(self.expression()?) } else { None };
        Ok(Statement::CreateIndex(Box::new(CreateIndex {
            unique,
            concurrently,
            if_not_exists,
            name,
            table,
            access_method,
            columns,
            include,
            nulls_not_distinct,
            options,
            tablespace,
            filter,
        })))
    }

    /// Parses the rest of the statement after CREATE STATISTICS.
    pub(crate) fn create_statistics(&mut self) -> Parse<Statement> {
        let if_not_exists = self.if_not_exists()?;
        let is_unnamed = !if_not_exists && (self.is(K::On) || self.is_sign(Sign::LeftParen));
        let name = match is_unnamed {
            true => ObjectName { parts: Vec::new(), at: self.next_token_position() },
            false => self.object_name()?,
        };
        let kinds = self.optional_column_names()?;
        self.expect(K::On)?;
        let columns = self.comma_list(Self::index_value)?;
        self.expect(K::From)?;
        let from = self.comma_list(Self::table_reference)?;
        Ok(Statement::CreateStatistics(Box::new(CreateStatistics {
            if_not_exists,
            name,
            kinds,
            columns,
            from,
        })))
    }
}
