//! Parses object kinds and object references, and the statements COMMENT and SECURITY LABEL.

use crate::ast::{Comment, ObjectKind, ObjectReference, SecurityLabel, Statement};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign, TokenKind};

impl Parser<'_> {
    /// Parses the keywords of an object kind that `allowed` accepts. An error points at the first word that matches no kind.
    pub(crate) fn object_kind(&mut self, allowed: impl Fn(ObjectKind) -> bool) -> Parse<ObjectKind> {
        if self.is(K::Procedural) && allowed(ObjectKind::Language) {
            self.expect_all(&[K::Procedural, K::Language])?;
            return Ok(ObjectKind::Language);
        }
        let (mut found, mut fitting) = (None, 0);
        for kind in ObjectKind::all().filter(|&kind| allowed(kind)) {
            let words = kind.sql_keywords().split(' ');
            let count = words.clone().count();
            let fit = words.enumerate().take_while(|&(ahead, word)| self.is_word(ahead, word)).count();
            // In `OPERATOR class.+`, `class` is the schema of an operator and not part of OPERATOR CLASS.
            let whole = fit == count && !(kind != ObjectKind::Operator && self.is_sign_at(count, Sign::Dot));
            if whole && found.is_none_or(|(_, longest)| count > longest) {
                found = Some((kind, count));
            }
            fitting = fitting.max(fit);
        }
        (0..found.map_or(fitting, |(_, count)| count)).for_each(|_| self.advance());
        found.map(|(kind, _)| kind).ok_or_else(|| self.unexpected())
    }

    /// Whether the token at lookahead `ahead` is the keyword spelled `word`.
    fn is_word(&self, ahead: usize, word: &str) -> bool {
        self.keyword_at(ahead).is_some_and(|keyword| keyword.word().eq_ignore_ascii_case(word))
    }

    /// Parses a reference to an object of `kind`, as in DROP or COMMENT.
    pub(crate) fn object(&mut self, kind: ObjectKind) -> Parse<ObjectReference> {
        Ok(match kind {
            ObjectKind::AccessMethod
            | ObjectKind::Database
            | ObjectKind::EventTrigger
            | ObjectKind::Extension
            | ObjectKind::ForeignDataWrapper
            | ObjectKind::Language
            | ObjectKind::Publication
            | ObjectKind::Role
            | ObjectKind::Schema
            | ObjectKind::Server
            | ObjectKind::Subscription
            | ObjectKind::Tablespace => ObjectReference::Name(self.single_name()?),
            ObjectKind::Domain | ObjectKind::Type => ObjectReference::Type(self.type_name()?),
            ObjectKind::Function | ObjectKind::Procedure | ObjectKind::Routine => {
                ObjectReference::Function(self.function_signature()?)
            }
            ObjectKind::Aggregate => ObjectReference::Function(self.aggregate_signature()?),
            ObjectKind::Operator => ObjectReference::Operator(self.operator_signature()?),
            ObjectKind::OperatorClass | ObjectKind::OperatorFamily => {
                let name = self.object_name()?;
                self.expect(K::Using)?;
                ObjectReference::Using(name, self.identifier()?)
            }
            ObjectKind::Constraint
            | ObjectKind::DomainConstraint
            | ObjectKind::Policy
            | ObjectKind::Rule
            | ObjectKind::Trigger => {
                let name = self.identifier()?;
                self.expect(K::On)?;
                ObjectReference::On { name, relation: self.object_name()? }
            }
            ObjectKind::Cast => {
                let (from, to) = self.cast_types()?;
                ObjectReference::Cast(from, to)
            }
            ObjectKind::Transform => {
                self.expect(K::For)?;
                let ty = self.type_name()?;
                self.expect(K::Language)?;
                ObjectReference::Transform(ty, self.identifier()?)
            }
            ObjectKind::LargeObject => ObjectReference::LargeObject(self.large_object()?),
            ObjectKind::Column => ObjectReference::Name(self.column_path(Self::identifier)?),
            _ => ObjectReference::Name(self.object_name()?),
        })
    }

    /// Parses the OID of a large object.
    pub(crate) fn large_object(&mut self) -> Parse<u32> {
        let written = self.signed_number()?;
        // As in PostgreSQL, negative OIDs wrap around, so -1 is the highest OID.
        let signed = written.parse::<i32>().map(|number| number as u32);
        written.parse().or(signed).or_else(|_| {
            let message = format!("invalid input syntax for type oid: \"{written}\"");
            self.defer_error(SyntaxError::new(message, SyntaxErrorCode::Other("22P02")));
            Ok(0)
        })
    }

    /// Parses COMMENT ON.
    pub(crate) fn comment(&mut self) -> Parse<Statement> {
        self.expect_all(&[K::Comment, K::On])?;
        let mut kind = self.object_kind(|kind| {
            !matches!(kind, ObjectKind::Attribute | ObjectKind::DomainConstraint | ObjectKind::Parameter)
        })?;
        let object = if kind == ObjectKind::Constraint {
            let name = self.identifier()?;
            self.expect(K::On)?;
            if self.is(K::Domain) && self.is_identifier_at(1) {
                self.advance();
                kind = ObjectKind::DomainConstraint;
            }
            ObjectReference::On { name, relation: self.object_name()? }
        } else {
            self.object(kind)?
        };
        Ok(Statement::Comment(Box::new(Comment { kind, object, text: self.text_or_null()? })))
    }

    /// Parses `IS 'text'` or `IS NULL`.
    fn text_or_null(&mut self) -> Parse<Option<String>> {
        self.expect(K::Is)?;
        if self.kind() != TokenKind::String && self.eat(K::Null) {
            Ok(None)
        } else {
            Ok(Some(self.string()?))
        }
    }

    /// Parses SECURITY LABEL.
    pub(crate) fn security_label(&mut self) -> Parse<Statement> {
        self.expect_all(&[K::Security, K::Label])?;
        let provider = if self.eat(K::For) { Some(self.word_or_string()?) } else { None };
        self.expect(K::On)?;
        let kind = self.object_kind(|kind| {
            !matches!(
                kind,
                ObjectKind::Attribute
                    | ObjectKind::Cast
                    | ObjectKind::Constraint
                    | ObjectKind::DomainConstraint
                    | ObjectKind::Operator
                    | ObjectKind::OperatorClass
                    | ObjectKind::OperatorFamily
                    | ObjectKind::Parameter
                    | ObjectKind::Policy
                    | ObjectKind::Rule
                    | ObjectKind::Transform
                    | ObjectKind::Trigger
            )
        })?;
        let object = self.object(kind)?;
        Ok(Statement::SecurityLabel(Box::new(SecurityLabel {
            provider,
            kind,
            object,
            label: self.text_or_null()?,
        })))
    }
}
