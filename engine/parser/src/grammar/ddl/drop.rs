//! Parses DROP statements.

use crate::ast::{Drop, DropDatabase, DropOwned, DropRole, ObjectKind, Statement};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses any DROP statement.
    pub(crate) fn drop_statement(&mut self) -> Parse<Statement> {
        self.expect(K::Drop)?;
        match self.keyword() {
            Some(K::User) if self.is_user_mapping() => self.drop_user_mapping(),
            Some(K::Role | K::User | K::Group) => {
                self.advance();
                let if_exists = self.if_exists();
                Ok(Statement::DropRole(DropRole { if_exists, roles: self.roles()? }))
            }
            Some(K::Owned) => {
                self.expect_all(&[K::Owned, K::By])?;
                let roles = self.roles()?;
                Ok(Statement::DropOwned(DropOwned { roles, cascade: self.cascade() }))
            }
            Some(K::Database) => {
                self.advance();
                let if_exists = self.if_exists();
                let name = self.identifier()?;
                Ok(Statement::DropDatabase(DropDatabase { if_exists, name, force: self.force()? }))
            }
            _ => self.drop_objects(),
        }
    }

    /// Parses `[WITH] (FORCE)`, if present.
    fn force(&mut self) -> Parse<bool> {
        if !self.eat_plain_keyword(K::With) && !self.is_sign(crate::grammar::cursor::Sign::LeftParen) {
            return Ok(false);
        }
        self.parenthesised_list(|p| p.expect(K::Force))?;
        Ok(true)
    }

    /// Parses DROP for object kinds other than roles and databases.
    fn drop_objects(&mut self) -> Parse<Statement> {
        let kind = self.object_kind(|kind| {
            !matches!(
                kind,
                ObjectKind::Attribute
                    | ObjectKind::Column
                    | ObjectKind::Constraint
                    | ObjectKind::DomainConstraint
                    | ObjectKind::Database
                    | ObjectKind::LargeObject
                    | ObjectKind::Parameter
                    | ObjectKind::Role
            )
        })?;
        let concurrently = kind == ObjectKind::Index && self.eat(K::Concurrently);
        let is_named = !matches!(kind, ObjectKind::Cast | ObjectKind::Transform);
        let if_exists = if is_named { self.if_exists() } else { self.only_if_exists()? };
        let objects = match kind {
            ObjectKind::Cast
            | ObjectKind::OperatorClass
            | ObjectKind::OperatorFamily
            | ObjectKind::Policy
            | ObjectKind::Rule
            | ObjectKind::Subscription
            | ObjectKind::Tablespace
            | ObjectKind::Transform
            | ObjectKind::Trigger => vec![self.object(kind)?],
            _ => self.comma_list(|p| p.object(kind))?,
        };
        let cascade = kind != ObjectKind::Tablespace && self.cascade();
        Ok(Statement::Drop(Box::new(Drop { kind, concurrently, if_exists, objects, cascade })))
    }
}
