//! Parses column definitions and column constraints in CREATE TABLE and ALTER TABLE.

use crate::ast::{
    ColumnConstraint, ColumnConstraintKind, ColumnDefinition, ConstraintTiming, IndexParameters, ObjectName,
    SourcePosition,
};
use crate::error::{BoxedSyntaxError, SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

/// Whether a constraint list belongs to a column or to a domain.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConstraintOwner {
    Column,
    Domain,
}

/// A deferrability attribute after a column constraint.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Timing {
    Deferrable,
    NotDeferrable,
    InitiallyDeferred,
    InitiallyImmediate,
}

/// The attributes already seen for the current constraint.
#[derive(Clone, Copy, Default)]
struct Seen {
    deferrable: bool,
    initially: bool,
    enforcement: bool,
}

impl Parser<'_> {
    /// Parses `name type constraints` (columnDef).
    pub(crate) fn column_definition(&mut self) -> Parse<ColumnDefinition> {
        let at = self.next_token_position();
        let name = self.identifier()?;
        let ty = Some(self.type_name()?);
        let storage = if self.eat(K::Storage) { Some(self.identifier_or_default()?) } else { None };
        let compression = if self.eat(K::Compression) { Some(self.identifier_or_default()?) } else { None };
        let foreign_options = self.foreign_options()?;
        let (constraints, collation) = self.column_constraints(ConstraintOwner::Column)?;
        Ok(ColumnDefinition { name, ty, compression, foreign_options, collation, constraints, at }
            .with_storage(storage))
    }

    /// Parses `name [WITH OPTIONS] constraints` for a column whose type is already known (columnOptions).
    pub(crate) fn typed_column(&mut self) -> Parse<ColumnDefinition> {
        let at = self.next_token_position();
        let name = self.identifier()?;
        if self.eat_plain_keyword(K::With) {
            self.expect(K::Options)?;
        }
        let (constraints, collation) = self.column_constraints(ConstraintOwner::Column)?;
        Ok(ColumnDefinition {
            name,
            ty: None,
            compression: None,
            foreign_options: Vec::new(),
            collation,
            constraints,
            at,
        })
    }

    /// Parses an identifier or the keyword DEFAULT, as in a compression method.
    pub(crate) fn identifier_or_default(&mut self) -> Parse<String> {
        if self.eat(K::Default) { Ok("default".to_owned()) } else { self.identifier() }
    }

    /// Parses constraints and COLLATE, in any order (ColQualList).
    pub(crate) fn column_constraints(
        &mut self,
        of: ConstraintOwner,
    ) -> Parse<(Vec<ColumnConstraint>, Option<ObjectName>)> {
        let mut constraints: Vec<ColumnConstraint> = Vec::new();
        let mut collation = None;
        let mut seen = Seen::default();
        // PostgreSQL reports a duplicate COLLATE only after it has parsed the whole list.
        let mut error: Option<BoxedSyntaxError> = None;
        loop {
            let at = self.next_token_position();
            if self.eat(K::Collate) {
                let name = self.object_name()?;
                if collation.is_some() {
                    error.get_or_insert_with(|| self.error_at("multiple COLLATE clauses not allowed", at));
                }
                collation = Some(name);
            } else if let Some(timing) = self.column_timing()? {
                if let Err(refusal) = self.set_timing(of, constraints.last_mut(), &mut seen, timing, at) {
                    self.defer_error(refusal);
                }
            } else if let Some(is_enforced) = self.enforcement() {
                let last = constraints.last_mut().filter(|_| of == ConstraintOwner::Column);
                if let Err(refusal) = self.set_enforcement(last, &mut seen, is_enforced, at) {
                    self.defer_error(refusal);
                }
            } else if let Some(mut constraint) = self.column_constraint()? {
                if constraint.kind == ColumnConstraintKind::NotNull && self.eat_all(&[K::No, K::Inherit]) {
                    constraint.set_not_null_no_inherit();
                }
                constraints.push(constraint);
                seen = Seen::default();
            } else {
                return error.map_or(Ok((constraints, collation)), Err);
            }
        }
    }

    /// Parses [NOT] DEFERRABLE or INITIALLY ..., if present (ConstraintAttr).
    fn column_timing(&mut self) -> Parse<Option<Timing>> {
        if self.eat(K::Deferrable) {
            return Ok(Some(Timing::Deferrable));
        }
        if self.eat_all(&[K::Not, K::Deferrable]) {
            return Ok(Some(Timing::NotDeferrable));
        }
        if !self.eat(K::Initially) {
            return Ok(None);
        }
        if self.eat(K::Deferred) {
            return Ok(Some(Timing::InitiallyDeferred));
        }
        self.expect(K::Immediate)?;
        Ok(Some(Timing::InitiallyImmediate))
    }

    /// Applies a deferrability attribute to the preceding constraint.
    fn set_timing(
        &self,
        of: ConstraintOwner,
        constraint: Option<&mut ColumnConstraint>,
        seen: &mut Seen,
        timing: Timing,
        at: SourcePosition,
    ) -> Parse<()> {
        if of == ConstraintOwner::Domain {
            let message = "specifying constraint deferrability not supported for domains";
            return Err(SyntaxError::new(message, SyntaxErrorCode::Unsupported));
        }
        let words = match timing {
            Timing::Deferrable => "DEFERRABLE",
            Timing::NotDeferrable => "NOT DEFERRABLE",
            Timing::InitiallyDeferred => "INITIALLY DEFERRED",
            Timing::InitiallyImmediate => "INITIALLY IMMEDIATE",
        };
        let Some(constraint) = constraint.filter(|constraint| may_be_deferred(&constraint.kind)) else {
            return Err(self.error_at(format!("misplaced {words} clause"), at));
        };
        let (twice, message) = match timing {
            Timing::Deferrable | Timing::NotDeferrable => {
                (&mut seen.deferrable, "multiple DEFERRABLE/NOT DEFERRABLE clauses not allowed")
            }
            _ => (&mut seen.initially, "multiple INITIALLY IMMEDIATE/DEFERRED clauses not allowed"),
        };
        if std::mem::replace(twice, true) {
            return Err(self.error_at(message, at));
        }
        let result = &mut constraint.timing;
        match timing {
            Timing::Deferrable => result.deferrable = true,
            Timing::NotDeferrable => result.deferrable = false,
            Timing::InitiallyDeferred => {
                result.initially_deferred = true;
                result.deferrable |= !seen.deferrable;
            }
            Timing::InitiallyImmediate => {}
        }
        if result.initially_deferred && !result.deferrable {
            return Err(self.error_at("constraint declared INITIALLY DEFERRED must be DEFERRABLE", at));
        }
        Ok(())
    }

    /// Applies ENFORCED or NOT ENFORCED to the preceding constraint.
    fn set_enforcement(
        &self,
        constraint: Option<&mut ColumnConstraint>,
        seen: &mut Seen,
        is_enforced: bool,
        at: SourcePosition,
    ) -> Parse<()> {
        match constraint.map(|constraint| &mut constraint.kind) {
            _ if std::mem::replace(&mut seen.enforcement, true) => {
                return Err(self.error_at("multiple ENFORCED/NOT ENFORCED clauses not allowed", at));
            }
            Some(ColumnConstraintKind::Check { condition, .. }) => {
                *condition = condition.clone().with_enforcement(is_enforced);
            }
            Some(ColumnConstraintKind::References(references)) => references.set_enforced(is_enforced),
            _ => {
                let words = if is_enforced { "ENFORCED" } else { "NOT ENFORCED" };
                return Err(self.error_at(format!("misplaced {words} clause"), at));
            }
        }
        Ok(())
    }

    /// Parses a constraint of a column, if present.
    fn column_constraint(&mut self) -> Parse<Option<ColumnConstraint>> {
        let at = self.next_token_position();
        let name = if self.eat(K::Constraint) { Some(self.identifier()?) } else { None };
        match self.column_constraint_kind()? {
            Some(kind) => Ok(Some(ColumnConstraint { name, kind, timing: ConstraintTiming::default(), at })),
            None if name.is_some() => Err(self.unexpected()),
            None => Ok(None),
        }
    }

    /// Parses the body of a column constraint, if present (ColConstraintElem).
    fn column_constraint_kind(&mut self) -> Parse<Option<ColumnConstraintKind>> {
        let Some(word) = self.keyword() else { return Ok(None) };
        if !matches!(
            word,
            K::Not | K::Null | K::Unique | K::Primary | K::Check | K::Default | K::Generated | K::References
        ) {
            return Ok(None);
        }
        if word == K::Not {
            self.expect_not_null()?;
            return Ok(Some(ColumnConstraintKind::NotNull));
        }
        self.advance();
        Ok(Some(match word {
            K::Null => ColumnConstraintKind::Null,
            K::Unique => {
                let nulls_not_distinct = self.nulls_not_distinct()?;
                ColumnConstraintKind::Unique {
                    nulls_not_distinct,
                    parameters: self.column_index_parameters()?,
                }
            }
            K::Primary => {
                self.expect(K::Key)?;
                ColumnConstraintKind::PrimaryKey(self.column_index_parameters()?)
            }
            K::Check => {
                let condition = self.parenthesised(Self::expression)?;
                let no_inherit = self.eat(K::No);
                if no_inherit {
                    self.expect(K::Inherit)?;
                }
                ColumnConstraintKind::Check { condition, no_inherit }
            }
            K::Default => ColumnConstraintKind::Default(self.restricted_expression()?),
            K::Generated => self.generated()?,
            _ => ColumnConstraintKind::References(self.references()?),
        }))
    }

    /// Parses the index options of a column constraint: WITH and USING INDEX TABLESPACE.
    fn column_index_parameters(&mut self) -> Parse<IndexParameters> {
        let options = if self.eat_plain_keyword(K::With) { self.definition_options()? } else { Vec::new() };
        Ok(IndexParameters { include: Vec::new(), options, tablespace: self.index_tablespace()? })
    }

    /// Parses an identity or generation expression after GENERATED.
    fn generated(&mut self) -> Parse<ColumnConstraintKind> {
        let at = self.next_token_position();
        let always = self.always_or_by_default()?;
        self.expect(K::As)?;
        if self.eat(K::Identity) {
            let options = self.optional_sequence_options()?;
            return Ok(ColumnConstraintKind::Identity { always, options });
        }
        let value = self.parenthesised(Self::expression)?;
        let is_stored = !self.eat_word("virtual") && self.eat(K::Stored);
        if !always {
            return Err(self.error_at("for a generated column, GENERATED ALWAYS must be specified", at));
        }
        Ok(if is_stored {
            ColumnConstraintKind::Generated(value)
        } else {
            ColumnConstraintKind::VirtualGenerated(value)
        })
    }

    /// Parses ALWAYS (true) or BY DEFAULT (generated_when).
    pub(crate) fn always_or_by_default(&mut self) -> Parse<bool> {
        if self.eat(K::Always) {
            return Ok(true);
        }
        self.expect_all(&[K::By, K::Default])?;
        Ok(false)
    }

    /// Parses an identity column's sequence options, such as `(START 5)`, if present.
    pub(crate) fn optional_sequence_options(&mut self) -> Parse<Vec<crate::ast::SequenceOption>> {
        if !self.is_sign(Sign::LeftParen) {
            return Ok(Vec::new());
        }
        self.parenthesised(|p| {
            let first = p.sequence_option()?;
            p.sequence_options(vec![first])
        })
    }
}

/// Whether a constraint of this kind can be DEFERRABLE.
fn may_be_deferred(kind: &ColumnConstraintKind) -> bool {
    matches!(
        kind,
        ColumnConstraintKind::PrimaryKey(_)
            | ColumnConstraintKind::Unique { .. }
            | ColumnConstraintKind::References(_)
    )
}
