//! Parses DDL for schemas, extensions and collations.

use crate::ast::{
    AlterExtension, CreateCollation, CreateExtension, CreateSchema, ExtensionChange, ObjectKind, Statement,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE SCHEMA.
    pub(crate) fn create_schema(&mut self) -> Parse<Statement> {
        let if_not_exists = self.if_not_exists()?;
        let name = if self.is(K::Authorization) { None } else { Some(self.identifier()?) };
        let owner = if self.eat(K::Authorization) { Some(self.role()?) } else { None };
        let at = self.next_token_position();
        let mut elements = Vec::new();
        while self.is(K::Create) || self.is(K::Grant) {
            elements.push(self.schema_element()?);
        }
        if if_not_exists && !elements.is_empty() {
            let message = "CREATE SCHEMA IF NOT EXISTS cannot include schema elements";
            return Err(self.unsupported(message, at));
        }
        Ok(Statement::CreateSchema(Box::new(CreateSchema { if_not_exists, name, owner, elements })))
    }

    /// Parses CREATE TABLE, INDEX, SEQUENCE, TRIGGER, VIEW or GRANT (schema_stmt).
    fn schema_element(&mut self) -> Parse<Statement> {
        if self.is(K::Grant) {
            return self.grant();
        }
        self.expect(K::Create)?;
        match self.keyword() {
            Some(K::Index | K::Unique | K::Trigger | K::Constraint) => self.create_object(),
            Some(K::Or) if matches!(self.keyword_at(2), Some(K::Trigger | K::Constraint)) => {
                self.create_object()
            }
            Some(K::Or) => {
                self.expect_all(&[K::Or, K::Replace])?;
                let persistence = self.persistence()?;
                self.create_view(true, persistence)
            }
            _ => {
                let persistence = self.persistence()?;
                match self.keyword() {
                    Some(K::Table) => {
                        self.advance();
                        let if_not_exists = self.if_not_exists()?;
                        let name = self.relation_path()?;
                        let table = self.table_definition(persistence, if_not_exists, name)?;
                        Ok(Statement::CreateTable(Box::new(table)))
                    }
                    Some(K::Sequence) => {
                        self.advance();
                        self.create_sequence(persistence)
                    }
                    _ => self.create_view(false, persistence),
                }
            }
        }
    }

    /// Parses the rest of the statement after CREATE EXTENSION.
    pub(crate) fn create_extension(&mut self) -> Parse<Statement> {
        let if_not_exists = self.if_not_exists()?;
        let name = self.identifier()?;
        self.eat_plain_keyword(K::With);
        let mut extension =
            CreateExtension { if_not_exists, name, schema: None, version: None, cascade: false };
        loop {
            let at = self.next_token_position();
            let twice = if self.eat(K::Schema) {
                extension.schema.replace(self.identifier()?).is_some()
            } else if self.eat(K::Version) {
                extension.version.replace(self.word_or_string()?).is_some()
            } else if self.eat(K::From) {
                self.word_or_string()?;
                return Err(self.unsupported("CREATE EXTENSION ... FROM is no longer supported", at));
            } else if self.eat(K::Cascade) {
                std::mem::replace(&mut extension.cascade, true)
            } else {
                return Ok(Statement::CreateExtension(Box::new(extension)));
            };
            if twice {
                self.defer_error(self.error_at("conflicting or redundant options", at));
            }
        }
    }

    /// Parses the rest of `ALTER EXTENSION name`, except for SET SCHEMA.
    pub(crate) fn alter_extension(&mut self, name: String) -> Parse<Statement> {
        let change = if self.eat(K::Update) {
            let mut version = None;
            loop {
                let at = self.next_token_position();
                if !self.eat(K::To) {
                    break;
                }
                if version.replace(self.word_or_string()?).is_some() {
                    self.defer_error(self.error_at("conflicting or redundant options", at));
                }
            }
            ExtensionChange::Update(version)
        } else {
            let add = self.eat(K::Add);
            if !add {
                self.expect(K::Drop)?;
            }
            let kind = self.object_kind(|kind| {
                !matches!(
                    kind,
                    ObjectKind::Attribute
                        | ObjectKind::Column
                        | ObjectKind::Constraint
                        | ObjectKind::DomainConstraint
                        | ObjectKind::LargeObject
                        | ObjectKind::Parameter
                        | ObjectKind::Policy
                        | ObjectKind::Rule
                        | ObjectKind::Trigger
                )
            })?;
            let object = self.object(kind)?;
            if add { ExtensionChange::Add(kind, object) } else { ExtensionChange::Drop(kind, object) }
        };
        Ok(Statement::AlterExtension(Box::new(AlterExtension { name, change })))
    }

    /// Parses the rest of the statement after CREATE COLLATION.
    pub(crate) fn create_collation(&mut self) -> Parse<Statement> {
        let if_not_exists = self.if_not_exists()?;
        let name = self.object_name()?;
        let from = if self.eat(K::From) { Some(self.object_name()?) } else { None };
        let options = if from.is_none() { self.definition_options()? } else { Vec::new() };
        Ok(Statement::CreateCollation(Box::new(CreateCollation { if_not_exists, name, from, options })))
    }
}
