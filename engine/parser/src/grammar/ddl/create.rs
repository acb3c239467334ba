//! Dispatches CREATE statements by object kind.

use crate::ast::{Persistence, Statement};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

impl Parser<'_> {
    /// Parses any CREATE statement.
    pub(crate) fn create(&mut self) -> Parse<Statement> {
        self.expect(K::Create)?;
        self.create_object()
    }

    /// Parses the rest of the statement after CREATE.
    pub(crate) fn create_object(&mut self) -> Parse<Statement> {
        let Some(word) = self.keyword() else { return Err(self.unexpected()) };
        match word {
            K::Or => {
                self.expect_all(&[K::Or, K::Replace])?;
                return self.create_or_replace();
            }
            K::Global | K::Local | K::Temp | K::Temporary | K::Unlogged => return self.create_relation(),
            K::Materialized => return self.create_materialized_view(Persistence::Permanent),
            K::Recursive | K::View => return self.create_view(false, Persistence::Permanent),
            _ => {}
        }
        if let Some(statement) = self.create_foreign_object()? {
            return Ok(statement);
        }
        if let Some(statement) = self.create_text_search()? {
            return Ok(statement);
        }
        if let Some(statement) = self.skip_unparsed_create()? {
            return Ok(statement);
        }
        let create: fn(&mut Self) -> Parse<Statement> = match word {
            K::Aggregate => |p| p.create_aggregate(false),
            K::Assertion => Self::create_assertion,
            K::Cast => Self::create_cast,
            K::Collation => Self::create_collation,
            K::Constraint => |p| p.create_constraint_trigger(false),
            K::Database => Self::create_database,
            K::Domain => Self::create_domain,
            K::Event => Self::create_event_trigger,
            K::Extension => Self::create_extension,
            K::Function => |p| p.create_function(false, false),
            K::Procedure => |p| p.create_function(false, true),
            K::Group | K::Role => |p| p.create_role(false),
            K::User => |p| p.create_role(true),
            K::Index => |p| p.create_index(false),
            K::Unique => |p| {
                p.expect(K::Index)?;
                p.create_index(true)
            },
            K::Operator => Self::create_operator,
            K::Policy => Self::create_policy,
            K::Publication => Self::create_publication,
            K::Subscription => Self::create_subscription,
            K::Rule => |p| p.create_rule(false),
            K::Schema => Self::create_schema,
            K::Sequence => |p| p.create_sequence(Persistence::Permanent),
            K::Statistics => Self::create_statistics,
            K::Table => |p| p.create_table(Persistence::Permanent),
            K::Trigger => |p| p.create_trigger(false, false),
            K::Type => Self::create_type,
            _ => return Err(self.unexpected()),
        };
        self.advance();
        create(self)
    }

    /// Parses the rest of the statement after CREATE OR REPLACE.
    fn create_or_replace(&mut self) -> Parse<Statement> {
        let Some(word) = self.keyword() else { return Err(self.unexpected()) };
        match word {
            K::Language | K::Procedural | K::Transform | K::Trusted => {
                return self.skip_unparsed_create()?.ok_or_else(|| self.unexpected());
            }
            K::Aggregate | K::Constraint | K::Function | K::Procedure | K::Rule | K::Trigger => {
                self.advance()
            }
            _ => {
                let persistence = self.persistence()?;
                return self.create_view(true, persistence);
            }
        }
        match word {
            K::Aggregate => self.create_aggregate(true),
            K::Constraint => self.create_constraint_trigger(true),
            K::Rule => self.create_rule(true),
            K::Trigger => self.create_trigger(true, false),
            _ => self.create_function(true, word == K::Procedure),
        }
    }

    /// Parses the rest of a CREATE statement that continues with TEMPORARY or UNLOGGED.
    fn create_relation(&mut self) -> Parse<Statement> {
        let persistence = self.persistence()?;
        match self.keyword() {
            Some(K::Table) => {
                self.advance();
                self.create_table(persistence)
            }
            Some(K::Sequence) => {
                self.advance();
                self.create_sequence(persistence)
            }
            Some(K::Materialized) if persistence == Persistence::Unlogged => {
                self.create_materialized_view(persistence)
            }
            _ => self.create_view(false, persistence),
        }
    }

    /// Parses [GLOBAL | LOCAL] TEMPORARY, UNLOGGED, or nothing (OptTemp).
    pub(crate) fn persistence(&mut self) -> Parse<Persistence> {
        if self.eat(K::Unlogged) {
            return Ok(Persistence::Unlogged);
        }
        let scope = self.eat(K::Global) || self.eat(K::Local);
        if self.eat(K::Temporary) || self.eat(K::Temp) {
            return Ok(Persistence::Temporary);
        }
        if scope { Err(self.unexpected()) } else { Ok(Persistence::Permanent) }
    }

    /// Parses CREATE ASSERTION and rejects it as unimplemented, as PostgreSQL does.
    fn create_assertion(&mut self) -> Parse<Statement> {
        self.object_name()?;
        self.expect(K::Check)?;
        self.parenthesised(Self::expression)?;
        self.constraint_attributes()?;
        Err(SyntaxError::new("CREATE ASSERTION is not yet implemented", SyntaxErrorCode::Unsupported))
    }
}
