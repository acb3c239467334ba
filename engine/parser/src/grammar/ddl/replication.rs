//! Parses CREATE and ALTER for publications and subscriptions.

use crate::ast::{
    AlterPublication, AlterSubscription, CreatePublication, CreateSubscription, DefinitionOption, ListChange,
    ObjectKind, ObjectReference, PublicationChange, PublishedObject, Statement, SubscriptionChange,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE PUBLICATION.
    pub(crate) fn create_publication(&mut self) -> Parse<Statement> {
        let name = self.identifier()?;
        let (mut all_tables, mut objects) = (false, Vec::new());
        if self.eat(K::For) {
            all_tables = self.eat(K::All);
            match all_tables {
                true => self.expect(K::Tables)?,
                false => objects = self.published_objects()?,
            }
        }
        let options = self.optional_definition()?;
        Ok(Statement::CreatePublication(Box::new(CreatePublication { name, all_tables, objects, options })))
    }

    /// Parses `WITH (options)`, if present.
    fn optional_definition(&mut self) -> Parse<Vec<DefinitionOption>> {
        if self.eat_plain_keyword(K::With) { self.definition_options() } else { Ok(Vec::new()) }
    }

    /// Parses a list of tables and schemas. An entry without keywords is of the same kind as the one before it.
    fn published_objects(&mut self) -> Parse<Vec<PublishedObject>> {
        let mut is_schema = None;
        self.comma_list(|p| {
            if p.eat(K::Table) {
                is_schema = Some(false);
            } else if p.eat_all(&[K::Tables, K::In]) {
                p.expect(K::Schema)?;
                is_schema = Some(true);
            }
            match is_schema {
                None if p.is_identifier() => {
                    let mut error = p.error_at("invalid publication object list", p.next_token_position());
                    error.hint = Some("Write TABLE or TABLES IN SCHEMA before the first name.".to_owned());
                    Err(error)
                }
                None => Err(p.unexpected()),
                Some(true) if p.eat(K::CurrentSchema) => Ok(PublishedObject::Schema(None)),
                Some(true) => Ok(PublishedObject::Schema(Some(p.identifier()?))),
                Some(false) => {
                    let (relation, columns) = (p.relation()?, p.optional_column_names()?);
                    let filter =
                        if p.eat(K::Where) { Some(p.parenthesised(Self::expression)?) } else { None };
                    Ok(PublishedObject::Table { relation, columns, filter })
                }
            }
        })
    }

    fn list_change(&mut self) -> Parse<ListChange> {
        let change = match self.keyword() {
            Some(K::Add) => ListChange::Add,
            Some(K::Set) => ListChange::Set,
            Some(K::Drop) => ListChange::Drop,
            _ => return Err(self.unexpected()),
        };
        self.advance();
        Ok(change)
    }

    /// Parses `SET (options)`, if it follows.
    fn changed_options(&mut self) -> Parse<Option<Vec<DefinitionOption>>> {
        if !self.is(K::Set) || !self.is_sign_at(1, Sign::LeftParen) {
            return Ok(None);
        }
        self.advance();
        self.definition_options().map(Some)
    }

    /// Parses the rest of the statement after ALTER PUBLICATION or ALTER SUBSCRIPTION.
    pub(crate) fn alter_replication_object(&mut self, kind: ObjectKind) -> Parse<Statement> {
        let object = self.single_name()?;
        if self.is(K::Rename) || self.is(K::Owner) {
            return self.common_change(kind, ObjectReference::Name(object), &[K::Rename, K::Owner]);
        }
        let (name, options) = (object.name().to_owned(), self.changed_options()?);
        if kind == ObjectKind::Publication {
            let change = match options {
                Some(options) => PublicationChange::Options(options),
                None => PublicationChange::Objects(self.list_change()?, self.published_objects()?),
            };
            return Ok(Statement::AlterPublication(Box::new(AlterPublication { name, change })));
        }
        let change = match options {
            Some(options) => SubscriptionChange::Options(options),
            None => self.subscription_change()?,
        };
        Ok(Statement::AlterSubscription(Box::new(AlterSubscription { name, change })))
    }

    fn subscription_change(&mut self) -> Parse<SubscriptionChange> {
        Ok(if self.eat(K::Connection) {
            SubscriptionChange::Connection(self.string()?)
        } else if self.eat(K::Refresh) {
            self.expect(K::Publication)?;
            SubscriptionChange::Refresh(self.optional_definition()?)
        } else if self.eat(K::Enable) {
            SubscriptionChange::Enable(true)
        } else if self.eat(K::Disable) {
            SubscriptionChange::Enable(false)
        } else if self.eat(K::Skip) {
            SubscriptionChange::Skip(self.definition_options()?)
        } else {
            SubscriptionChange::Publications(
                self.list_change()?,
                self.publication_names()?,
                self.optional_definition()?,
            )
        })
    }

    fn publication_names(&mut self) -> Parse<Vec<String>> {
        self.expect(K::Publication)?;
        self.comma_list(Self::identifier)
    }

    /// Parses the rest of the statement after CREATE SUBSCRIPTION.
    pub(crate) fn create_subscription(&mut self) -> Parse<Statement> {
        let name = self.identifier()?;
        self.expect(K::Connection)?;
        let (connection, publications) = (self.string()?, self.publication_names()?);
        let options = self.optional_definition()?;
        Ok(Statement::CreateSubscription(Box::new(CreateSubscription {
            name,
            connection,
            publications,
            options,
        })))
    }
}
