//! Parses DDL for triggers and event triggers.

use super::constraint::AllowedAttributes;
use crate::ast::{
    AlterEventTrigger, CreateEventTrigger, CreateTrigger, FiringState, Statement, TriggerEvent, TriggerTime,
};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE [OR REPLACE] [CONSTRAINT] TRIGGER.
    pub(crate) fn create_trigger(&mut self, or_replace: bool, constraint: bool) -> Parse<Statement> {
        let name = self.identifier()?;
        let time = self.trigger_time(constraint)?;
        let events = self.trigger_events()?;
        self.expect(K::On)?;
        let table = self.relation_path()?;
        let (mut from, mut attributes, mut transition_tables) = (None, None, Vec::new());
        let each_row;
        if constraint {
            if self.eat(K::From) {
                from = Some(self.relation_path()?);
            }
            attributes = Some(self.constraint_attributes()?);
            self.expect_all(&[K::For, K::Each, K::Row])?;
            each_row = true;
        } else {
            if self.eat(K::Referencing) {
                while self.is(K::New) || self.is(K::Old) {
                    transition_tables.push(self.transition_table()?);
                }
                if transition_tables.is_empty() {
                    return Err(self.unexpected());
                }
            }
            each_row = self.for_each_row()?;
        }
        let condition = if self.eat(K::When) { Some(self.parenthesised(Self::expression)?) } else { None };
        self.execute_function()?;
        let function = self.function_name()?;
        let args = self.parenthesised(|p| {
            if p.is_sign(Sign::RightParen) {
                return Ok(Vec::new());
            }
            // PostgreSQL's grammar allows a leading comma, because its argument list starts out empty.
            p.eat_sign(Sign::Comma);
            p.comma_list(Self::trigger_argument)
        })?;
        if constraint && or_replace {
            let message = "CREATE OR REPLACE CONSTRAINT TRIGGER is not supported";
            return Err(SyntaxError::new(message, SyntaxErrorCode::Unsupported));
        }
        let timing = attributes.unwrap_or_default().timing("TRIGGER", AllowedAttributes::Deferrable)?.0;
        Ok(Statement::CreateTrigger(Box::new(CreateTrigger {
            or_replace,
            constraint,
            name,
            time,
            events,
            table,
            from,
            timing,
            transition_tables,
            each_row,
            condition,
            function,
            args,
        })))
    }

    /// Parses the rest of the statement after CREATE [OR REPLACE] CONSTRAINT.
    pub(crate) fn create_constraint_trigger(&mut self, or_replace: bool) -> Parse<Statement> {
        self.expect(K::Trigger)?;
        self.create_trigger(or_replace, true)
    }

    /// Parses BEFORE, AFTER or INSTEAD OF. A constraint trigger allows only AFTER.
    fn trigger_time(&mut self, constraint: bool) -> Parse<TriggerTime> {
        if !constraint && self.eat(K::Before) {
            return Ok(TriggerTime::Before);
        }
        if !constraint && self.eat(K::Instead) {
            self.expect(K::Of)?;
            return Ok(TriggerTime::InsteadOf);
        }
        self.expect(K::After)?;
        Ok(TriggerTime::After)
    }

    /// Parses trigger events such as `INSERT OR UPDATE OF a`, and rejects duplicates.
    fn trigger_events(&mut self) -> Parse<Vec<TriggerEvent>> {
        let mut events: Vec<TriggerEvent> = Vec::new();
        loop {
            let is_twice = events.iter().any(|event| match event {
                TriggerEvent::Insert => self.is(K::Insert),
                TriggerEvent::Update(_) => self.is(K::Update),
                TriggerEvent::Delete => self.is(K::Delete),
                TriggerEvent::Truncate => self.is(K::Truncate),
            });
            let mut refusal = None;
            if is_twice {
                refusal = Some(self.error_at_next_token("duplicate trigger events specified"));
            }
            events.push(if self.eat(K::Insert) {
                TriggerEvent::Insert
            } else if self.eat(K::Delete) {
                TriggerEvent::Delete
            } else if self.eat(K::Truncate) {
                TriggerEvent::Truncate
            } else {
                self.expect(K::Update)?;
                let of = self.eat(K::Of);
                let columns = if of { self.comma_list(Self::identifier)? } else { Vec::new() };
                if is_twice {
                    refusal = Some(self.error_at_next_token("duplicate trigger events specified"));
                }
                TriggerEvent::Update(columns)
            });
            if let Some(refusal) = refusal {
                return Err(refusal);
            }
            if !self.eat(K::Or) {
                return Ok(events);
            }
        }
    }

    /// Parses `{NEW | OLD} TABLE [AS] name` in REFERENCING. Returns whether it is NEW, and the name.
    fn transition_table(&mut self) -> Parse<(bool, String)> {
        let new = self.eat(K::New) || !self.eat(K::Old);
        if self.eat(K::Row) {
            let message = "ROW variable naming in the REFERENCING clause is not supported";
            let mut error = SyntaxError::new(message, SyntaxErrorCode::Unsupported);
            error.hint = Some("Use OLD TABLE or NEW TABLE for naming transition tables.".to_owned());
            self.defer_error(error);
        } else {
            self.expect(K::Table)?;
        }
        self.eat(K::As);
        Ok((new, self.identifier()?))
    }

    /// Parses FOR [EACH] ROW (true), FOR [EACH] STATEMENT, or nothing.
    fn for_each_row(&mut self) -> Parse<bool> {
        if !self.eat(K::For) {
            return Ok(false);
        }
        self.eat(K::Each);
        let row = self.eat(K::Row);
        if !row {
            self.expect(K::Statement)?;
        }
        Ok(row)
    }

    /// Parses EXECUTE FUNCTION or PROCEDURE.
    fn execute_function(&mut self) -> Parse<()> {
        self.expect(K::Execute)?;
        if self.eat(K::Function) { Ok(()) } else { self.expect(K::Procedure) }
    }

    /// Parses a number, string or word, each as text (TriggerFuncArg).
    fn trigger_argument(&mut self) -> Parse<String> {
        match self.kind() {
            TokenKind::Integer => Ok(self.integer()?.to_string()),
            TokenKind::Number => self.signed_number(),
            TokenKind::String => self.string(),
            _ => self.column_label(),
        }
    }

    /// Parses the rest of the statement after CREATE EVENT.
    pub(crate) fn create_event_trigger(&mut self) -> Parse<Statement> {
        self.expect(K::Trigger)?;
        let name = self.identifier()?;
        self.expect(K::On)?;
        let event = self.column_label()?;
        let mut conditions = Vec::new();
        if self.eat(K::When) {
            loop {
                let variable = self.identifier()?;
                self.expect(K::In)?;
                conditions.push((variable, self.parenthesised_list(Self::string)?));
                if !self.eat(K::And) {
                    break;
                }
            }
        }
        self.execute_function()?;
        let function = self.function_name()?;
        self.expect_sign(Sign::LeftParen)?;
        self.expect_sign(Sign::RightParen)?;
        Ok(Statement::CreateEventTrigger(Box::new(CreateEventTrigger { name, event, conditions, function })))
    }

    /// Parses ENABLE or DISABLE after `ALTER EVENT TRIGGER name`.
    pub(crate) fn alter_event_trigger(&mut self, name: String) -> Parse<Statement> {
        let state = if self.eat(K::Disable) {
            FiringState::Disabled
        } else {
            self.expect(K::Enable)?;
            if self.eat(K::Replica) {
                FiringState::Replica
            } else if self.eat(K::Always) {
                FiringState::Always
            } else {
                FiringState::Enabled
            }
        };
        Ok(Statement::AlterEventTrigger(Box::new(AlterEventTrigger { name, state })))
    }
}
