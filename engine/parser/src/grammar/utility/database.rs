//! Parses CREATE DATABASE and ALTER DATABASE.

use crate::ast::{AlterDatabase, CreateDatabase, DatabaseChange, DefinitionOption, OptionValue, Statement};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE DATABASE.
    pub(crate) fn create_database(&mut self) -> Parse<Statement> {
        let name = self.identifier()?;
        self.eat_plain_keyword(K::With);
        Ok(Statement::CreateDatabase(Box::new(CreateDatabase { name, options: self.database_options()? })))
    }

    /// Parses `name [=] value ...` (createdb_opt_list).
    fn database_options(&mut self) -> Parse<Vec<DefinitionOption>> {
        let mut options = Vec::new();
        loop {
            let at = self.next_token_position();
            let name = match self.keyword() {
                Some(K::Connection) => {
                    self.advance();
                    self.expect(K::Limit)?;
                    "connection_limit".to_owned()
                }
                Some(word @ (K::Encoding | K::Location | K::Owner | K::Tablespace | K::Template)) => {
                    self.advance();
                    word.word().to_owned()
                }
                None if matches!(self.kind(), TokenKind::Identifier | TokenKind::QuotedIdentifier) => {
                    self.identifier()?
                }
                _ => return Ok(options),
            };
            self.eat_sign(Sign::Equal);
            let value = if self.eat(K::Default) {
                None
            } else {
                Some(self.command_option_value()?.ok_or_else(|| self.unexpected())?)
            };
            options.push(DefinitionOption { name, value, at });
        }
    }

    /// Parses the rest of `ALTER DATABASE name`. The caller handles RENAME and OWNER TO.
    pub(crate) fn alter_database(&mut self, name: String) -> Parse<Statement> {
        let is_tablespace = self.is_all(&[K::Set, K::Tablespace]) && self.is_identifier_at(2);
        let change = if self.eat(K::Refresh) {
            self.expect_all(&[K::Collation, K::Version])?;
            DatabaseChange::RefreshCollationVersion
        } else if is_tablespace {
            self.advance();
            let at = self.next_token_position();
            self.advance();
            let value = Some(OptionValue::Word(self.identifier()?));
            DatabaseChange::Options(vec![DefinitionOption { name: "tablespace".to_owned(), value, at }])
        } else if self.is(K::Set) || self.is(K::Reset) {
            self.set_or_reset()?.map_or(DatabaseChange::ResetAll, DatabaseChange::Set)
        } else {
            self.eat_plain_keyword(K::With);
            DatabaseChange::Options(self.database_options()?)
        };
        Ok(Statement::AlterDatabase(Box::new(AlterDatabase { name, change })))
    }
}
