//! Parses table constraints and the clauses that they share with column constraints.

use crate::ast::{
    AlterTableAction, ConstraintChange, ConstraintTiming, ForeignKeyAction, ForeignKeyMatch, IndexParameters,
    NotNull, References, TableConstraint, TableConstraintKind,
};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

/// The constraint attributes that were written, such as DEFERRABLE (the `CAS_*` flags in PostgreSQL's
/// `gram.y`).
#[derive(Clone, Copy, Default)]
pub(crate) struct Attributes {
    deferrable: bool,
    not_deferrable: bool,
    initially_immediate: bool,
    initially_deferred: bool,
    not_valid: bool,
    no_inherit: bool,
    is_enforced: Option<bool>,
}

/// The set of attributes that a kind of constraint accepts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum AllowedAttributes {
    /// NOT VALID and NO INHERIT.
    NotNull,
    /// Only DEFERRABLE.
    Deferrable,
    /// NOT VALID, DEFERRABLE and ENFORCED.
    ForeignKey,
    /// NOT VALID, NO INHERIT and ENFORCED.
    Check,
}

impl Attributes {
    /// Validates the attributes for a constraint of kind `of`. Returns its timing and whether NO INHERIT was specified.
    pub(crate) fn timing(self, of: &str, allowed: AllowedAttributes) -> Parse<(ConstraintTiming, bool)> {
        let deferrable = self.deferrable || self.initially_deferred;
        let is_of_one_row = matches!(allowed, AllowedAttributes::Check | AllowedAttributes::NotNull);
        let is_always_enforced =
            matches!(allowed, AllowedAttributes::Deferrable | AllowedAttributes::NotNull);
        for (refused, words) in [
            (deferrable && is_of_one_row, "DEFERRABLE"),
            (self.not_valid && allowed == AllowedAttributes::Deferrable, "NOT VALID"),
            (self.no_inherit && !is_of_one_row, "NO INHERIT"),
            (self.is_enforced == Some(false) && is_always_enforced, "NOT ENFORCED"),
            (self.is_enforced == Some(true) && is_always_enforced, "ENFORCED"),
        ] {
            if refused {
                let message = format!("{of} constraints cannot be marked {words}");
                return Err(SyntaxError::new(message, SyntaxErrorCode::Unsupported));
            }
        }
        let timing = ConstraintTiming {
            deferrable,
            initially_deferred: self.initially_deferred,
            not_valid: self.not_valid,
        };
        Ok((timing, self.no_inherit))
    }
}

impl Parser<'_> {
    /// Whether a table constraint follows, rather than a column definition.
    pub(crate) fn is_table_constraint(&self) -> bool {
        match self.keyword() {
            Some(K::Constraint | K::Check | K::Unique | K::Primary | K::Foreign | K::Not) => true,
            // `exclude` can also be a column name, so the token after it decides.
            Some(K::Exclude) => self.is_at(1, K::Using) || self.is_sign_at(1, Sign::LeftParen),
            _ => false,
        }
    }

    /// Parses a table constraint with its optional name (TableConstraint).
    pub(crate) fn table_constraint(&mut self) -> Parse<TableConstraint> {
        let at = self.next_token_position();
        let name = if self.eat(K::Constraint) { Some(self.identifier()?) } else { None };
        let (kind, timing) = match self.keyword() {
            Some(K::Not) => {
                self.expect_not_null()?;
                let column = &self.identifier()?;
                let (timing, no_inherit) = self.constraint_timing("NOT NULL", AllowedAttributes::NotNull)?;
                let own = NotNull { name: name.as_deref(), column, no_inherit, not_valid: timing.not_valid };
                return Ok(own.to_constraint(at));
            }
            Some(K::Check) => self.check()?,
            Some(K::Unique | K::Primary) => self.key()?,
            Some(K::Exclude) => self.exclude()?,
            Some(K::Foreign) => self.foreign_key()?,
            _ => return Err(self.unexpected()),
        };
        Ok(TableConstraint { name, kind, timing, at })
    }

    fn foreign_key(&mut self) -> Parse<(TableConstraintKind, ConstraintTiming)> {
        self.expect_all(&[K::Foreign, K::Key])?;
        let (columns, has_period) = self.columns_and_period()?;
        self.expect(K::References)?;
        let mut references = self.references()?;
        references.set_periods((has_period, false));
        let attributes = self.constraint_attributes()?;
        references.set_enforced(attributes.is_enforced != Some(false));
        let timing = attributes.timing("FOREIGN KEY", AllowedAttributes::ForeignKey)?.0;
        Ok((TableConstraintKind::ForeignKey { columns, references }, timing))
    }

    /// Parses `(a, b [, PERIOD c])`. Returns the columns, and whether the last is a period.
    fn columns_and_period(&mut self) -> Parse<(Vec<String>, bool)> {
        self.parenthesised(|p| {
            let mut columns = vec![p.identifier()?];
            while p.eat_sign(Sign::Comma) {
                // A column may be called `period`.
                let is_last_word = p.is_sign_at(1, Sign::Comma) || p.is_sign_at(1, Sign::RightParen);
                let is_period = !is_last_word && p.eat_word("period");
                columns.push(p.identifier()?);
                if is_period {
                    return Ok((columns, true));
                }
            }
            Ok((columns, false))
        })
    }

    /// Parses what follows ALTER CONSTRAINT.
    pub(crate) fn constraint_change(&mut self) -> Parse<AlterTableAction> {
        let name = &self.identifier()?;
        if self.eat(K::Inherit) {
            let change = ConstraintChange { name, timing: None, is_enforced: None, is_inherited: Some(true) };
            return Ok(change.to_action());
        }
        let given = self.constraint_attributes()?;
        let of_timing = Attributes { no_inherit: false, is_enforced: None, ..given };
        let timing = of_timing.timing("FOREIGN KEY", AllowedAttributes::Deferrable)?.0;
        let has_timing = timing.deferrable || given.not_deferrable || given.initially_immediate;
        let (timing, is_inherited) = (has_timing.then_some(timing), given.no_inherit.then_some(false));
        Ok(ConstraintChange { name, timing, is_enforced: given.is_enforced, is_inherited }.to_action())
    }

    /// Parses ENFORCED or NOT ENFORCED, if present.
    pub(crate) fn enforcement(&mut self) -> Option<bool> {
        let is_negated = self.is(K::Not);
        if !self.is_word_at(usize::from(is_negated), "enforced") {
            return None;
        }
        self.eat(K::Not);
        self.advance();
        Some(!is_negated)
    }

    /// Parses CHECK (condition).
    fn check(&mut self) -> Parse<(TableConstraintKind, ConstraintTiming)> {
        self.expect(K::Check)?;
        let condition = self.parenthesised(Self::expression)?;
        let attributes = self.constraint_attributes()?;
        let (timing, no_inherit) = attributes.timing("CHECK", AllowedAttributes::Check)?;
        let condition = condition.with_enforcement(attributes.is_enforced != Some(false));
        Ok((TableConstraintKind::Check { condition, no_inherit }, timing))
    }

    /// Parses UNIQUE or PRIMARY KEY, with a column list or USING INDEX.
    fn key(&mut self) -> Parse<(TableConstraintKind, ConstraintTiming)> {
        let primary = self.eat(K::Primary);
        self.expect(if primary { K::Key } else { K::Unique })?;
        let words = if primary { "PRIMARY KEY" } else { "UNIQUE" };
        if self.eat(K::Using) {
            self.expect(K::Index)?;
            let index = self.identifier()?;
            let timing = self.constraint_timing(words, AllowedAttributes::Deferrable)?.0;
            return Ok((TableConstraintKind::KeyUsingIndex { primary, index }, timing));
        }
        let nulls_not_distinct = !primary && self.nulls_not_distinct()?;
        self.expect_sign(Sign::LeftParen)?;
        let (columns, at) = (self.comma_list(Self::identifier)?, self.next_token_position());
        let is_temporal = self.eat_all(&[K::Without, K::Overlaps]);
        self.expect_sign(Sign::RightParen)?;
        let mut parameters = self.index_parameters()?;
        if is_temporal {
            parameters.set_without_overlaps(at);
        }
        let timing = self.constraint_timing(words, AllowedAttributes::Deferrable)?.0;
        Ok((TableConstraintKind::Key { primary, nulls_not_distinct, columns, parameters }, timing))
    }

    /// Parses EXCLUDE [USING method] (element WITH operator, ...).
    fn exclude(&mut self) -> Parse<(TableConstraintKind, ConstraintTiming)> {
        self.expect(K::Exclude)?;
        let access_method = self.access_method()?;
        let elements = self.parenthesised_list(|p| {
            let element = p.index_column()?;
            p.expect_plain_keyword(K::With)?;
            let operator = if p.is(K::Operator) { p.qualified_operator()? } else { p.any_operator()? };
            Ok((element, operator))
        })?;
        let parameters = self.index_parameters()?;
        let filter = if self.eat(K::Where) { Some(self.parenthesised(Self::expression)?) } else { None };
        let timing = self.constraint_timing("EXCLUDE", AllowedAttributes::Deferrable)?.0;
        Ok((TableConstraintKind::Exclude { access_method, elements, parameters, filter }, timing))
    }

    /// Parses NULLS [NOT] DISTINCT, if present. Returns true for NULLS NOT DISTINCT.
    pub(crate) fn nulls_not_distinct(&mut self) -> Parse<bool> {
        if !self.eat_plain_keyword(K::Nulls) {
            return Ok(false);
        }
        let not = self.eat_plain_keyword(K::Not);
        self.expect(K::Distinct)?;
        Ok(not)
    }

    /// Parses USING method, if present.
    pub(crate) fn access_method(&mut self) -> Parse<Option<String>> {
        if self.eat(K::Using) { Ok(Some(self.identifier()?)) } else { Ok(None) }
    }

    /// Parses INCLUDE, WITH, USING INDEX TABLESPACE.
    fn index_parameters(&mut self) -> Parse<IndexParameters> {
        let include = if self.eat(K::Include) { self.column_names()? } else { Vec::new() };
        let options = if self.eat_plain_keyword(K::With) { self.definition_options()? } else { Vec::new() };
        Ok(IndexParameters { include, options, tablespace: self.index_tablespace()? })
    }

    /// Parses USING INDEX TABLESPACE name, if present.
    pub(crate) fn index_tablespace(&mut self) -> Parse<Option<String>> {
        if !self.eat(K::Using) {
            return Ok(None);
        }
        self.expect_all(&[K::Index, K::Tablespace])?;
        Ok(Some(self.identifier()?))
    }

    /// Parses the referenced table, columns and actions after REFERENCES.
    pub(crate) fn references(&mut self) -> Parse<References> {
        let table = self.relation_path()?;
        let (columns, has_period) =
            if self.is_sign(Sign::LeftParen) { self.columns_and_period()? } else { Default::default() };
        let matching = self.foreign_key_match()?;
        let (mut on_delete, mut on_update) = (None, None);
        while on_delete.is_none() || on_update.is_none() {
            let at = self.next_token_position();
            if !self.eat(K::On) {
                break;
            }
            if on_update.is_none() && self.eat(K::Update) {
                let action = self.foreign_key_action()?;
                if let ForeignKeyAction::SetNull(columns) | ForeignKeyAction::SetDefault(columns) = &action
                    && !columns.is_empty()
                {
                    let words = if matches!(action, ForeignKeyAction::SetNull(_)) {
                        "SET NULL"
                    } else {
                        "SET DEFAULT"
                    };
                    let message =
                        format!("a column list with {words} is only supported for ON DELETE actions");
                    return Err(self.unsupported(&message, at));
                }
                on_update = Some(action);
            } else if on_delete.is_none() && self.eat(K::Delete) {
                on_delete = Some(self.foreign_key_action()?);
            } else {
                return Err(self.unexpected());
            }
        }
        let mut references = References {
            table,
            columns,
            matching,
            on_delete: on_delete.unwrap_or_default(),
            on_update: on_update.unwrap_or_default(),
        };
        references.set_periods((false, has_period));
        Ok(references)
    }

    /// Parses MATCH, if present.
    fn foreign_key_match(&mut self) -> Parse<ForeignKeyMatch> {
        let at = self.next_token_position();
        if !self.eat(K::Match) {
            return Ok(ForeignKeyMatch::Simple);
        }
        if self.eat(K::Full) {
            return Ok(ForeignKeyMatch::Full);
        }
        if self.eat(K::Partial) {
            return Err(self.unsupported("MATCH PARTIAL not yet implemented", at));
        }
        self.expect(K::Simple)?;
        Ok(ForeignKeyMatch::Simple)
    }

    /// Parses the action of ON DELETE or ON UPDATE (key_action).
    fn foreign_key_action(&mut self) -> Parse<ForeignKeyAction> {
        if self.eat(K::Restrict) {
            return Ok(ForeignKeyAction::Restrict);
        }
        if self.eat(K::Cascade) {
            return Ok(ForeignKeyAction::Cascade);
        }
        if self.eat(K::No) {
            self.expect(K::Action)?;
            return Ok(ForeignKeyAction::NoAction);
        }
        self.expect(K::Set)?;
        if self.eat(K::Null) {
            return Ok(ForeignKeyAction::SetNull(self.optional_column_names()?));
        }
        self.expect(K::Default)?;
        Ok(ForeignKeyAction::SetDefault(self.optional_column_names()?))
    }

    /// Parses and validates the attributes after a table constraint (ConstraintAttributeSpec). Returns the timing and whether NO
    /// INHERIT was specified.
    pub(crate) fn constraint_timing(
        &mut self,
        of: &str,
        allowed: AllowedAttributes,
    ) -> Parse<(ConstraintTiming, bool)> {
        self.constraint_attributes()?.timing(of, allowed)
    }

    /// Parses the attributes after a table constraint. They may be repeated but must not conflict.
    pub(crate) fn constraint_attributes(&mut self) -> Parse<Attributes> {
        let mut written = Attributes::default();
        loop {
            let at = self.next_token_position();
            if let Some(is_enforced) = self.enforcement() {
                if written.is_enforced.replace(is_enforced) == Some(!is_enforced) {
                    return Err(self.error_at("conflicting constraint properties", at));
                }
                continue;
            }
            match self.keyword() {
                Some(K::Deferrable) => {
                    self.advance();
                    written.deferrable = true;
                }
                Some(K::Initially) => {
                    self.advance();
                    if self.eat(K::Deferred) {
                        written.initially_deferred = true;
                    } else {
                        self.expect(K::Immediate)?;
                        written.initially_immediate = true;
                    }
                }
                Some(K::Not) => {
                    self.expect_plain_keyword(K::Not)?;
                    if self.eat(K::Valid) {
                        written.not_valid = true;
                    } else {
                        self.expect(K::Deferrable)?;
                        written.not_deferrable = true;
                    }
                }
                Some(K::No) => {
                    self.expect_all(&[K::No, K::Inherit])?;
                    written.no_inherit = true;
                }
                _ => return Ok(written),
            }
            if written.not_deferrable && written.initially_deferred {
                return Err(self.error_at("constraint declared INITIALLY DEFERRED must be DEFERRABLE", at));
            }
            if written.deferrable && written.not_deferrable
                || written.initially_immediate && written.initially_deferred
            {
                return Err(self.error_at("conflicting constraint properties", at));
            }
        }
    }
}
