//! Dispatches ALTER statements by object kind, and parses the actions that most kinds share.

use crate::ast::{
    AlterOperator, AlterStatistics, DependsOnExtension, ObjectKind, ObjectName, ObjectReference, Rename,
    SetOwner, SetSchema, Statement,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

/// The first keywords of the generic actions RENAME TO, OWNER TO and SET SCHEMA.
const ALL: &[K] = &[K::Rename, K::Owner, K::Set];

impl Parser<'_> {
    /// Parses any ALTER statement.
    pub(crate) fn alter(&mut self) -> Parse<Statement> {
        self.expect(K::Alter)?;
        match self.keyword() {
            Some(K::Default) => return self.alter_default_privileges(),
            Some(K::Group) => return self.alter_group(),
            Some(K::Role | K::User) => return self.alter_role(),
            Some(K::System) => return self.alter_system(),
            _ => {}
        }
        let kind = self.object_kind(|kind| {
            !matches!(
                kind,
                ObjectKind::AccessMethod
                    | ObjectKind::Attribute
                    | ObjectKind::Cast
                    | ObjectKind::Column
                    | ObjectKind::Constraint
                    | ObjectKind::DomainConstraint
                    | ObjectKind::Parameter
                    | ObjectKind::Role
                    | ObjectKind::Transform
            )
        })?;
        match kind {
            ObjectKind::Table
            | ObjectKind::ForeignTable
            | ObjectKind::Index
            | ObjectKind::MaterializedView
            | ObjectKind::Sequence
            | ObjectKind::View => self.alter_relation(kind),
            ObjectKind::Aggregate | ObjectKind::Conversion => {
                let object = self.object(kind)?;
                self.common_change(kind, object, ALL)
            }
            _ if is_routine(kind) => self.alter_routine(kind),
            ObjectKind::Operator => self.alter_operator(),
            ObjectKind::OperatorClass => {
                let object = self.object(kind)?;
                self.common_change(kind, object, ALL)
            }
            ObjectKind::OperatorFamily => {
                let object = self.object(kind)?;
                self.common_change_or_other(kind, object, ALL, "ALTER OPERATOR FAMILY")
            }
            ObjectKind::Policy | ObjectKind::Rule | ObjectKind::Trigger => self.alter_on_relation(kind),
            ObjectKind::LargeObject => {
                let object = self.object(kind)?;
                self.common_change(kind, object, &[K::Owner])
            }
            ObjectKind::Language | ObjectKind::Schema => {
                let object = self.object(kind)?;
                self.common_change(kind, object, &[K::Rename, K::Owner])
            }
            ObjectKind::Collation
            | ObjectKind::Database
            | ObjectKind::Domain
            | ObjectKind::EventTrigger
            | ObjectKind::Extension
            | ObjectKind::Statistics
            | ObjectKind::TextSearchConfiguration
            | ObjectKind::TextSearchDictionary
            | ObjectKind::Type => self.alter_named(kind),
            ObjectKind::Publication | ObjectKind::Subscription => self.alter_replication_object(kind),
            ObjectKind::ForeignDataWrapper | ObjectKind::Server => self.alter_foreign_object(kind),
            _ => self.alter_other(kind),
        }
    }

    /// Parses RENAME TO, OWNER TO or SET SCHEMA, if its first keyword is in `allowed`.
    pub(crate) fn common_change(
        &mut self,
        kind: ObjectKind,
        object: ObjectReference,
        allowed: &[K],
    ) -> Parse<Statement> {
        let Some(word) = self.keyword().filter(|word| allowed.contains(word)) else {
            return Err(self.unexpected());
        };
        self.advance();
        match word {
            K::Rename => {
                self.expect(K::To)?;
                let new_name = self.identifier()?;
                Ok(rename(kind, object, new_name))
            }
            K::Owner => {
                self.expect(K::To)?;
                Ok(Statement::SetOwner(Box::new(SetOwner {
                    kind,
                    if_exists: false,
                    object,
                    owner: self.role()?,
                })))
            }
            _ => {
                self.expect(K::Schema)?;
                let schema = self.identifier()?;
                Ok(Statement::SetSchema(Box::new(SetSchema { kind, if_exists: false, object, schema })))
            }
        }
    }

    /// Whether RENAME, OWNER TO or SET SCHEMA follows, rather than another action that starts with the same keyword.
    fn is_common_change(&self, kind: ObjectKind, allowed: &[K]) -> bool {
        match self.keyword().filter(|word| allowed.contains(word)) {
            Some(K::Set) if kind == ObjectKind::Extension => true,
            Some(K::Set) => self.is_at(1, K::Schema) && !(is_routine(kind) && self.is_value_at(2)),
            // Without TO, OWNER is an option of ALTER DATABASE.
            Some(K::Owner) => kind != ObjectKind::Database || self.is_at(1, K::To),
            word => word.is_some(),
        }
    }

    /// Whether the token at lookahead `ahead` continues the SET of a configuration parameter. In ALTER
    /// FUNCTION, this distinguishes `SET schema = x` and `SET SCHEMA 'x'` from `SET SCHEMA name`.
    fn is_value_at(&self, ahead: usize) -> bool {
        matches!(
            self.kind_at(ahead),
            TokenKind::String
                | TokenKind::Sign(Sign::Equal | Sign::Dot)
                | TokenKind::Keyword(K::To | K::From)
        )
    }

    /// Parses RENAME TO, OWNER TO or SET SCHEMA. Any other action is skipped and returned as `Statement::Other` with `tag`.
    fn common_change_or_other(
        &mut self,
        kind: ObjectKind,
        object: ObjectReference,
        allowed: &[K],
        tag: &'static str,
    ) -> Parse<Statement> {
        if self.is_common_change(kind, allowed) {
            self.common_change(kind, object, allowed)
        } else {
            self.skip_statement(tag)
        }
    }

    /// Parses ALTER for object kinds that have specific actions in addition to the generic ones.
    fn alter_named(&mut self, kind: ObjectKind) -> Parse<Statement> {
        let statistics_exist = kind == ObjectKind::Statistics && self.if_exists();
        let name = match kind {
            ObjectKind::Database | ObjectKind::EventTrigger | ObjectKind::Extension => self.single_name()?,
            _ => self.object_name()?,
        };
        let allowed: &[K] = match kind {
            ObjectKind::Database | ObjectKind::EventTrigger => &[K::Rename, K::Owner],
            ObjectKind::Extension => &[K::Set],
            _ => ALL,
        };
        if !statistics_exist && self.is_common_change(kind, allowed) && !self.is_part_renamed(kind) {
            return self.common_change(kind, ObjectReference::Name(name), allowed);
        }
        match kind {
            ObjectKind::Collation => {
                self.expect_all(&[K::Refresh, K::Version])?;
                Ok(Statement::RefreshCollationVersion(name))
            }
            ObjectKind::Database => self.alter_database(name.name().to_owned()),
            ObjectKind::Domain if self.is(K::Rename) => self.rename_domain_constraint(name),
            ObjectKind::Domain => self.alter_domain(name),
            ObjectKind::EventTrigger => self.alter_event_trigger(name.name().to_owned()),
            ObjectKind::Extension => self.alter_extension(name.name().to_owned()),
            ObjectKind::Statistics => {
                self.expect_all(&[K::Set, K::Statistics])?;
                let target = self.statistics_target()?;
                Ok(Statement::AlterStatistics(Box::new(AlterStatistics {
                    if_exists: statistics_exist,
                    name,
                    target,
                })))
            }
            ObjectKind::TextSearchConfiguration => self.alter_text_search_mapping(name),
            ObjectKind::TextSearchDictionary => self.alter_text_search_dictionary(name),
            _ if self.is(K::Rename) => self.rename_part_of_type(name),
            _ => self.alter_type(name),
        }
    }

    /// Whether the next RENAME applies to an enum label, a type attribute or a domain constraint.
    fn is_part_renamed(&self, kind: ObjectKind) -> bool {
        self.is(K::Rename)
            && match kind {
                ObjectKind::Domain => self.is_at(1, K::Constraint),
                ObjectKind::Type => self.is_at(1, K::Attribute) || self.is_at(1, K::Value),
                _ => false,
            }
    }

    /// Parses RENAME CONSTRAINT in ALTER DOMAIN.
    fn rename_domain_constraint(&mut self, domain: ObjectName) -> Parse<Statement> {
        self.expect_all(&[K::Rename, K::Constraint])?;
        let constraint = self.identifier()?;
        self.expect(K::To)?;
        let new_name = self.identifier()?;
        Ok(Statement::Rename(Box::new(Rename {
            kind: ObjectKind::DomainConstraint,
            of: ObjectKind::Domain,
            if_exists: false,
            only: false,
            object: ObjectReference::Name(domain),
            part: Some(constraint),
            new_name,
            cascade: false,
        })))
    }

    /// Parses ALTER FUNCTION, PROCEDURE, ROUTINE.
    fn alter_routine(&mut self, kind: ObjectKind) -> Parse<Statement> {
        let function = self.function_signature()?;
        if self.is_common_change(kind, ALL) {
            return self.common_change(kind, ObjectReference::Function(function), ALL);
        }
        if self.is(K::No) || self.is(K::Depends) {
            return self.dependency(kind, ObjectReference::Function(function));
        }
        self.alter_function(kind, function)
    }

    /// Parses ALTER OPERATOR.
    fn alter_operator(&mut self) -> Parse<Statement> {
        let operator = self.operator_signature()?;
        if self.is_common_change(ObjectKind::Operator, ALL) {
            let allowed = &[K::Owner, K::Set];
            return self.common_change(ObjectKind::Operator, ObjectReference::Operator(operator), allowed);
        }
        self.expect(K::Set)?;
        let options = self.changed_definition()?;
        Ok(Statement::AlterOperator(Box::new(AlterOperator { operator, options })))
    }

    /// Parses ALTER POLICY, ALTER RULE or ALTER TRIGGER.
    fn alter_on_relation(&mut self, kind: ObjectKind) -> Parse<Statement> {
        let if_exists = kind == ObjectKind::Policy && self.if_exists();
        let name = self.identifier()?;
        self.expect(K::On)?;
        let relation = self.relation_path()?;
        if kind == ObjectKind::Policy && !if_exists && !self.is(K::Rename) {
            return self.alter_policy(name, relation);
        }
        let object = ObjectReference::On { name, relation };
        if kind == ObjectKind::Trigger && !self.is(K::Rename) {
            return self.dependency(kind, object);
        }
        let mut statement = self.common_change(kind, object, &[K::Rename])?;
        if let Statement::Rename(rename) = &mut statement {
            rename.if_exists = if_exists;
        }
        Ok(statement)
    }

    /// Parses [NO] DEPENDS ON EXTENSION.
    pub(crate) fn dependency(&mut self, kind: ObjectKind, object: ObjectReference) -> Parse<Statement> {
        let no = self.eat(K::No);
        self.expect_all(&[K::Depends, K::On, K::Extension])?;
        let extension = self.identifier()?;
        Ok(Statement::DependsOnExtension(Box::new(DependsOnExtension { kind, object, no, extension })))
    }

    /// Parses ALTER for object kinds of which only the generic actions are parsed. Other actions become `Statement::Other`.
    fn alter_other(&mut self, kind: ObjectKind) -> Parse<Statement> {
        let allowed: &[K] = match kind {
            ObjectKind::TextSearchParser | ObjectKind::TextSearchTemplate => &[K::Rename, K::Set],
            _ => &[K::Rename, K::Owner],
        };
        let tag = match kind {
            ObjectKind::Tablespace => "ALTER TABLESPACE",
            _ => {
                let object = self.object(kind)?;
                return self.common_change(kind, object, allowed);
            }
        };
        let object = self.object(kind)?;
        self.common_change_or_other(kind, object, allowed, tag)
    }
}

/// Whether `kind` is FUNCTION, PROCEDURE or ROUTINE.
fn is_routine(kind: ObjectKind) -> bool {
    matches!(kind, ObjectKind::Function | ObjectKind::Procedure | ObjectKind::Routine)
}

/// Builds an ALTER ... RENAME TO statement for a whole object.
pub(crate) fn rename(kind: ObjectKind, object: ObjectReference, new_name: String) -> Statement {
    Statement::Rename(Box::new(Rename {
        kind,
        of: kind,
        if_exists: false,
        only: false,
        object,
        part: None,
        new_name,
        cascade: false,
    }))
}
