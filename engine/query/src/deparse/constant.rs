//! Deparses literals and type names.

use sextant_functions::system::builtin_type_name;
use sextant_values::{Datum, SqlType, TypeCatalog, decode_text, oids, to_text};

use super::Deparser;
use super::term::{Kind, Term};
use crate::bind::ResolvedType;

/// Whether a literal is written with a `::type` cast.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LiteralCast {
    /// Never, because the caller appends its own cast.
    None,
    /// Only if the literal would otherwise be parsed as another type.
    Needed,
    Always,
}

impl Deparser<'_> {
    /// Parses `text` as a value of type `ty`. Returns it as a text value if parsing fails.
    pub(super) fn value_of_text(&self, text: &str, ty: SqlType) -> Datum {
        decode_text(text, ty, &self.cx.format_context()).unwrap_or_else(|_| Datum::text(text))
    }

    pub(super) fn value_text(&self, value: &Datum, ty: SqlType) -> String {
        to_text(value, ty, &self.cx.format_context())
    }

    pub(super) fn constant(&mut self, value: &Datum, ty: SqlType, label: LiteralCast) {
        self.constant_with_typmod(value, ty.without_modifier(), label);
    }

    /// Writes a literal, including the type modifier (such as a length) in its cast.
    pub(super) fn constant_with_typmod(&mut self, value: &Datum, ty: SqlType, label: LiteralCast) {
        let text = self.value_text(value, ty);
        let is_number = text.starts_with(|c: char| c.is_ascii_digit());
        let quoted = || sextant_parser::quote_literal(&text);
        let (shown, is_clear) = match (value, ty.oid) {
            (Datum::Null, _) => ("NULL".to_owned(), false),
            (_, oids::BOOL) => (if value.is_true() { "true" } else { "false" }.to_owned(), true),
            (_, oids::INT4) if is_number => (text, true),
            (_, oids::NUMERIC) if is_number && text.contains(['.', 'e', 'E']) => (text, true),

            _ => (quoted(), false),
        };
        self.text.push_str(&shown);
        // The type of a nested array does not show its domain. The literal takes it from its context again.
        if ty.oid != oids::UNKNOWN
            && !ty.is_nested_array()
            && (label == LiteralCast::Always || label == LiteralCast::Needed && !is_clear)
        {
            self.text.push_str("::");
            self.text.push_str(&self.type_shown(ty));
        }
    }

    /// Writes a constant where the grammar accepts no cast, so its type comes first: `date '2020-01-01'`.
    pub(super) fn grammar_constant(&mut self, term: &Term<'_>) {
        match &term.kind {
            Kind::Constant(Datum::Null, _) => self.text.push_str("NULL"),
            Kind::Constant(value, _) => {
                let start = self.text.len();
                self.constant(value, term.ty, LiteralCast::None);
                if self.text[start..].starts_with('\'') && !matches!(term.ty.oid, oids::TEXT | oids::UNKNOWN)
                {
                    let name = self.type_shown(term.ty.without_modifier());
                    self.text.insert_str(start, &format!("{name} "));
                }
            }
            Kind::Cast(constant, _) if matches!(constant.kind, Kind::Constant(..)) => {
                self.grammar_constant(constant)
            }
            _ => self.write(term, false),
        }
    }

    /// Returns the name of a type as it is written in a cast.
    pub(super) fn type_shown(&self, ty: SqlType) -> String {
        match ty.oid {
            _ if SqlType::from_oid(ty.oid).is_some() => builtin_type_name(&self.cx.name_resolver, ty),
            _ => self
                .cx
                .name_resolver
                .object_name(SqlType::REGTYPE, ty.oid)
                .unwrap_or_else(|| ty.name_with_modifier()),
        }
    }

    pub(super) fn declared_shown(&self, of: &ResolvedType) -> String {
        let Some(user) = &of.user_type else { return self.type_shown(of.ty) };
        let name = self.cx.name_resolver.object_name(SqlType::REGTYPE, user.oid).unwrap_or_default();
        if user.is_element_of(of.ty) { name + "[]" } else { name }
    }
}
