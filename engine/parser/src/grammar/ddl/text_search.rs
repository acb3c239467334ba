//! Parses CREATE and ALTER for text search configurations and dictionaries.

use crate::ast::{
    AlterTextSearchDictionary, AlterTextSearchMapping, CreateTextSearch, MappingChange, ObjectKind,
    ObjectName, Statement,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE, if it creates a text search configuration or dictionary.
    pub(crate) fn create_text_search(&mut self) -> Parse<Option<Statement>> {
        let kind = if self.eat_all(&[K::Text, K::Search, K::Configuration]) {
            ObjectKind::TextSearchConfiguration
        } else if self.eat_all(&[K::Text, K::Search, K::Dictionary]) {
            ObjectKind::TextSearchDictionary
        } else {
            return Ok(None);
        };
        let (name, options) = (self.object_name()?, self.definition_options()?);
        Ok(Some(Statement::CreateTextSearch(Box::new(CreateTextSearch { kind, name, options }))))
    }

    /// Parses the options after ALTER TEXT SEARCH DICTIONARY and its name.
    pub(crate) fn alter_text_search_dictionary(&mut self, name: ObjectName) -> Parse<Statement> {
        let options = self.definition_options()?;
        Ok(Statement::AlterTextSearchDictionary(Box::new(AlterTextSearchDictionary { name, options })))
    }

    /// Parses ADD, ALTER or DROP MAPPING after ALTER TEXT SEARCH CONFIGURATION and its name.
    pub(crate) fn alter_text_search_mapping(&mut self, name: ObjectName) -> Parse<Statement> {
        let Some(action @ (K::Add | K::Alter | K::Drop)) = self.keyword() else {
            return Err(self.unexpected());
        };
        self.advance();
        self.expect(K::Mapping)?;
        let if_exists = action == K::Drop && self.if_exists();
        let mut token_types = Vec::new();
        if action != K::Alter || !self.is(K::Replace) {
            self.expect(K::For)?;
            token_types = self.comma_list(Self::identifier)?;
        }
        let change = if action == K::Drop {
            MappingChange::Drop { if_exists }
        } else if action == K::Alter && self.eat(K::Replace) {
            let old = self.object_name()?;
            self.expect(K::With)?;
            MappingChange::Replace { old, new: self.object_name()? }
        } else {
            self.expect(K::With)?;
            let dictionaries = self.comma_list(Self::object_name)?;
            if action == K::Add { MappingChange::Add(dictionaries) } else { MappingChange::Set(dictionaries) }
        };
        Ok(Statement::AlterTextSearchMapping(Box::new(AlterTextSearchMapping { name, token_types, change })))
    }
}
