//! Parses all forms of SET, RESET and SHOW.

use crate::ast::{
    Expr, ExprKind, IntervalFields, Literal, ObjectName, SetTransaction, SetValue, SetVariable, Statement,
    TypeName,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Parses SET.
    pub(crate) fn set(&mut self) -> Parse<Statement> {
        self.expect(K::Set)?;
        if self.is(K::Constraints) && !self.is_variable() {
            self.advance();
            return self.set_constraints();
        }
        let mut local = false;
        if !self.is_variable() {
            local = self.eat(K::Local);
            if !local && self.is(K::Session) && !self.begins_session_setting() {
                self.advance();
            }
        }
        if self.is_variable() {
            return Ok(Statement::Set(Box::new(SetVariable { local, ..self.set_variable()? })));
        }
        if self.eat_all(&[K::Session, K::Characteristics]) {
            self.expect_all(&[K::As, K::Transaction])?;
            return self.set_transaction(true);
        }
        if self.eat(K::Transaction) {
            if !self.eat(K::Snapshot) {
                return self.set_transaction(false);
            }
            let snapshot = Some(self.string()?);
            let modes = crate::ast::TransactionModes::default();
            return Ok(Statement::SetTransaction(Box::new(SetTransaction {
                session: false,
                modes,
                snapshot,
            })));
        }
        Ok(Statement::Set(Box::new(SetVariable { local, ..self.set_variable()? })))
    }

    /// Whether SESSION starts SESSION AUTHORIZATION or SESSION CHARACTERISTICS, rather than being the scope of the setting.
    fn begins_session_setting(&self) -> bool {
        let is_variable = matches!(
            self.kind_at(2),
            TokenKind::Sign(Sign::Equal | Sign::Dot) | TokenKind::Keyword(K::To | K::From)
        );
        self.is_at(1, K::Authorization) || self.is_at(1, K::Characteristics) && !is_variable
    }

    /// Parses SET or RESET after ALTER ROLE and ALTER DATABASE (SetResetClause); `None` for RESET ALL.
    pub(crate) fn set_or_reset(&mut self) -> Parse<Option<SetVariable>> {
        if self.eat(K::Reset) {
            return self.reset_variable();
        }
        self.expect(K::Set)?;
        // The grammar also accepts transaction modes here. PostgreSQL later rejects them as an unknown setting.
        if !self.is_variable() && self.is(K::Transaction) && !self.is_at(1, K::Snapshot) {
            self.advance();
            self.set_transaction(false)?;
            return Ok(Some(variable("transaction", SetValue::Default)));
        }
        if self.eat_all(&[K::Session, K::Characteristics]) {
            self.expect_all(&[K::As, K::Transaction])?;
            self.set_transaction(true)?;
            return Ok(Some(variable("session characteristics", SetValue::Default)));
        }
        self.set_variable().map(Some)
    }

    /// Whether the next word is a setting's name. Keywords that start special forms of SET can also be names.
    fn is_variable(&self) -> bool {
        self.is_name_before(&[Sign::Equal, Sign::Dot], &[K::To, K::From])
    }

    /// Parses a setting and its value, after SET (set_rest_more).
    pub(crate) fn set_variable(&mut self) -> Parse<SetVariable> {
        if !self.is_variable()
            && let Some(variable) = self.spelled_variable()?
        {
            return Ok(variable);
        }
        if !self.is_variable_from_current() {
            return self.plain_variable();
        }
        let name = self.variable_name()?;
        self.expect_all(&[K::From, K::Current])?;
        Ok(variable(name, SetValue::Current))
    }

    /// Whether `name FROM` follows.
    fn is_variable_from_current(&self) -> bool {
        let mut end = 1;
        while self.is_sign_at(end, Sign::Dot) {
            end += 2;
        }
        self.is_at(end, K::From)
    }

    /// Parses `name TO value, ...` (generic_set).
    fn plain_variable(&mut self) -> Parse<SetVariable> {
        let name = self.variable_name()?;
        if !self.eat(K::To) {
            self.expect_sign(Sign::Equal)?;
        }
        if self.eat(K::Default) {
            return Ok(variable(name, SetValue::Default));
        }
        let values = self.comma_list(|p| {
            let value = p.command_option_value()?;
            value.and_then(|value| value.text().map(str::to_owned)).ok_or_else(|| p.unexpected())
        })?;
        Ok(variable(name, SetValue::Values(values)))
    }

    /// Parses `a`, `a.b` (var_name).
    pub(crate) fn variable_name(&mut self) -> Parse<String> {
        let mut name = self.identifier()?;
        while self.eat_sign(Sign::Dot) {
            name = format!("{name}.{}", self.identifier()?);
        }
        Ok(name.to_ascii_lowercase())
    }

    /// Parses a setting with special syntax, such as TIME ZONE or ROLE, if present.
    fn spelled_variable(&mut self) -> Parse<Option<SetVariable>> {
        let Some(word) = self.keyword() else { return Ok(None) };
        if !matches!(
            word,
            K::Catalog | K::Names | K::Role | K::Schema | K::Session | K::Time | K::Transaction | K::Xml
        ) {
            return Ok(None);
        }
        self.advance();
        let (name, value) = match word {
            K::Time => {
                self.expect(K::Zone)?;
                ("timezone", self.time_zone()?)
            }
            K::Catalog => {
                let at = self.next_token_position();
                self.string()?;
                return Err(self.unsupported("current database cannot be changed", at));
            }
            K::Schema => ("search_path", one(self.string()?)),
            K::Names if self.kind() == TokenKind::String => ("client_encoding", one(self.string()?)),
            K::Names => {
                self.eat(K::Default);
                ("client_encoding", SetValue::Default)
            }
            K::Role => ("role", one(self.word_or_string()?)),
            K::Session => {
                self.expect(K::Authorization)?;
                let default = self.eat(K::Default);
                (
                    "session_authorization",
                    if default { SetValue::Default } else { one(self.word_or_string()?) },
                )
            }
            K::Xml => {
                self.expect(K::Option)?;
                let document = self.eat(K::Document);
                if !document {
                    self.expect(K::Content)?;
                }
                ("xmloption", one(if document { "DOCUMENT" } else { "CONTENT" }.to_owned()))
            }
            _ => {
                // The only form of SET TRANSACTION allowed in a function's SET clause is SNAPSHOT.
                self.expect(K::Snapshot)?;
                ("transaction snapshot", one(self.string()?))
            }
        };
        Ok(Some(variable(name, value)))
    }

    /// Parses the value after SET TIME ZONE (zone_value).
    fn time_zone(&mut self) -> Parse<SetValue> {
        match self.kind() {
            TokenKind::String => Ok(one(self.string()?)),
            TokenKind::Identifier | TokenKind::QuotedIdentifier => Ok(one(self.identifier()?)),
            TokenKind::Keyword(K::Default | K::Local) => {
                self.advance();
                Ok(SetValue::Default)
            }
            TokenKind::Keyword(K::Interval) => self.time_zone_interval(),
            _ => Ok(one(self.signed_number()?)),
        }
    }

    /// Parses `INTERVAL '...' [HOUR [TO MINUTE]]`, `INTERVAL(p) '...'`.
    fn time_zone_interval(&mut self) -> Parse<SetValue> {
        let start = self.next_token_position();
        self.expect(K::Interval)?;
        let integer = |number, at| Expr { kind: ExprKind::Literal(Literal::Integer(number)), at };
        let modifiers = if self.is_sign(Sign::LeftParen) {
            vec![self.parenthesised(|p| {
                let at = p.next_token_position();
                Ok(integer(p.integer()?, at))
            })?]
        } else {
            Vec::new()
        };
        let at = self.next_token_position();
        let text = self.string()?;
        let fields_at = self.next_token_position();
        let name = ObjectName { parts: vec!["pg_catalog".to_owned(), "interval".to_owned()], at: start };
        let mut ty = Box::new(TypeName {
            name,
            modifiers,
            interval: None,
            array_bounds: Vec::new(),
            set_of: false,
            of_column: false,
        });
        if ty.modifiers.is_empty() {
            ty.interval = self.interval_fields()?;
        }
        if !matches!(ty.interval, None | Some(IntervalFields::Hour | IntervalFields::HourToMinute)) {
            return Err(self.error_at("time zone interval must be HOUR or HOUR TO MINUTE", fields_at));
        }
        let arg = Box::new(Expr { kind: ExprKind::Literal(Literal::String(text)), at });
        Ok(SetValue::Interval(Box::new(Expr { kind: ExprKind::Cast { arg, ty }, at: start })))
    }

    /// Parses the setting after RESET and returns it as SET ... TO DEFAULT, or `None` for RESET ALL.
    pub(crate) fn reset_variable(&mut self) -> Parse<Option<SetVariable>> {
        if self.eat(K::All) {
            return Ok(None);
        }
        Ok(Some(variable(self.shown_variable()?, SetValue::Default)))
    }

    /// Parses SHOW.
    pub(crate) fn show(&mut self) -> Parse<Statement> {
        self.expect(K::Show)?;
        let all = self.eat(K::All);
        Ok(Statement::Show(if all { None } else { Some(self.shown_variable()?) }))
    }

    /// Parses a setting's name in SHOW or RESET, including special forms such as TIME ZONE.
    fn shown_variable(&mut self) -> Parse<String> {
        if self.eat_all(&[K::Time, K::Zone]) {
            return Ok("timezone".to_owned());
        }
        if self.eat_all(&[K::Transaction, K::Isolation]) {
            self.expect(K::Level)?;
            return Ok("transaction_isolation".to_owned());
        }
        if self.eat_all(&[K::Session, K::Authorization]) {
            return Ok("session_authorization".to_owned());
        }
        self.variable_name()
    }

    /// Parses ALTER SYSTEM, starting at SYSTEM.
    pub(crate) fn alter_system(&mut self) -> Parse<Statement> {
        self.expect(K::System)?;
        if self.eat(K::Reset) {
            let all = self.eat(K::All);
            let reset =
                if all { None } else { Some(Box::new(variable(self.variable_name()?, SetValue::Default))) };
            return Ok(Statement::AlterSystem(reset));
        }
        self.expect(K::Set)?;
        Ok(Statement::AlterSystem(Some(Box::new(self.plain_variable()?))))
    }
}

/// Builds a non-local SET of `name` to `value`.
fn variable(name: impl Into<String>, value: SetValue) -> SetVariable {
    SetVariable { name: name.into(), value, local: false }
}

/// Builds a setting value that has a single item.
fn one(value: String) -> SetValue {
    SetValue::Values(vec![value])
}
