//! Parses RAISE, ASSERT and GET DIAGNOSTICS.

use super::fragment::Reader;
use super::{Condition, Level, Raise, RaiseOption, StatementKind};
use crate::error::SyntaxError;
use crate::grammar::cursor::{Parse, Sign, TokenKind};

impl Reader<'_> {
    /// Parses the rest of the statement after RAISE.
    pub(super) fn raise(&mut self) -> Parse<StatementKind> {
        let at = self.p.next_token_position();
        let level = match self.word().as_str() {
            "exception" => Some(Level::Exception),
            "warning" => Some(Level::Warning),
            "notice" => Some(Level::Notice),
            "info" => Some(Level::Info),
            "log" => Some(Level::Log),
            "debug" => Some(Level::Debug),
            _ => None,
        };
        if level.is_some() {
            self.p.advance();
        }
        let mut raise = Raise {
            level: level.unwrap_or(Level::Exception),
            condition: None,
            format: None,
            args: Vec::new(),
            options: Vec::new(),
        };
        let is_next = |r: &Self| r.p.is_sign(Sign::Comma) || r.p.is_sign(Sign::Semicolon) || r.is("using");
        if self.p.kind() == TokenKind::String {
            raise.format = Some(self.p.string()?);
            while self.p.eat_sign(Sign::Comma) {
                let text = self.text_until(is_next)?;
                raise.args.push(self.expression(text)?);
            }
            let wanted = places(raise.format.as_deref().unwrap_or_default());
            if wanted != raise.args.len() {
                let which = if wanted > raise.args.len() { "few" } else { "many" };
                return Err(SyntaxError::at(
                    format!("too {which} parameters specified for RAISE"),
                    at.0 as usize,
                ));
            }
        } else if !self.p.is_sign(Sign::Semicolon) && !self.is("using") {
            raise.condition = Some(self.condition()?);
        }
        if self.eat("using") {
            raise.options = self.options_of_raise()?;
        }
        self.semicolon()?;
        Ok(StatementKind::Raise(Box::new(raise)))
    }

    fn options_of_raise(&mut self) -> Parse<Vec<(RaiseOption, super::SqlFragment)>> {
        let mut options = Vec::new();
        loop {
            let option = match self.word().as_str() {
                "errcode" => RaiseOption::ErrCode,
                "message" => RaiseOption::Message,
                "detail" => RaiseOption::Detail,
                "hint" => RaiseOption::Hint,
                "column" => RaiseOption::Column,
                "constraint" => RaiseOption::Constraint,
                "datatype" => RaiseOption::DataType,
                "table" => RaiseOption::Table,
                "schema" => RaiseOption::Schema,
                _ => return Err(self.p.error_at_next_token("unrecognized RAISE statement option")),
            };
            self.p.advance();
            if !self.p.eat_sign(Sign::Equal) {
                self.p.expect_sign(Sign::ColonEquals)?;
            }
            let text = self.text_until(|r| r.p.is_sign(Sign::Comma) || r.p.is_sign(Sign::Semicolon))?;
            options.push((option, self.expression(text)?));
            if !self.p.eat_sign(Sign::Comma) {
                return Ok(options);
            }
        }
    }

    /// Parses the rest of the statement after ASSERT.
    pub(super) fn assert(&mut self) -> Parse<StatementKind> {
        let mut parts = self.expressions(|r| r.p.is_sign(Sign::Semicolon))?.into_iter();
        let condition = parts.next().ok_or_else(|| self.p.unexpected())?;
        let message = parts.next();
        if parts.next().is_some() {
            return Err(self.p.unexpected());
        }
        self.semicolon()?;
        Ok(StatementKind::Assert { condition, message })
    }

    /// Parses the rest of GET DIAGNOSTICS after GET.
    pub(super) fn diagnostics(&mut self) -> Parse<StatementKind> {
        let stacked = self.eat("stacked");
        if !stacked {
            self.eat("current");
        }
        self.expect("diagnostics")?;
        let mut items = Vec::new();
        loop {
            let target = self.target()?;
            if !self.p.eat_sign(Sign::Equal) {
                self.p.expect_sign(Sign::ColonEquals)?;
            }
            let item = self.word();
            let of_stack = !matches!(item.as_str(), "row_count" | "pg_context" | "pg_routine_oid");
            let known = matches!(
                item.as_str(),
                "row_count"
                    | "pg_context"
                    | "pg_routine_oid"
                    | "returned_sqlstate"
                    | "message_text"
                    | "pg_exception_detail"
                    | "pg_exception_hint"
                    | "pg_exception_context"
                    | "column_name"
                    | "constraint_name"
                    | "pg_datatype_name"
                    | "table_name"
                    | "schema_name"
            );
            if !known {
                return Err(self.p.error_at_next_token("unrecognized GET DIAGNOSTICS item"));
            }
            if of_stack != stacked && item != "pg_context" {
                let which = if stacked { "GET STACKED DIAGNOSTICS" } else { "GET CURRENT DIAGNOSTICS" };
                let message =
                    format!("diagnostics item {} is not allowed in {which}", item.to_ascii_uppercase());
                return Err(self.p.error_at(message, self.p.next_token_position()));
            }
            self.p.advance();
            items.push((target, item));
            if !self.p.eat_sign(Sign::Comma) {
                break;
            }
        }
        self.semicolon()?;
        Ok(StatementKind::Diagnostics { stacked, items })
    }
}

/// Counts the `%` placeholders in a RAISE format. `%%` is a literal percent sign.
fn places(format: &str) -> usize {
    format.replace("%%", "").matches('%').count()
}

impl Condition {
    /// Interprets `text` as a SQLSTATE if it has that form, and otherwise as a condition name.
    #[must_use]
    pub fn from_text(text: &str) -> Condition {
        let is_code = text.len() == 5 && text.bytes().all(|b| b.is_ascii_digit() || b.is_ascii_uppercase());
        if is_code { Condition::Code(text.to_owned()) } else { Condition::Name(text.to_owned()) }
    }
}
