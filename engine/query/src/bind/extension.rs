//! Resolves the names of the types, functions and operators of extensions.

use std::sync::Arc;

use sextant_catalog::stored_expr::is_from_stored_text;
use sextant_catalog::{
    Extension, LocalName, PG_CATALOG, Relation, TypeInfo, ViewReference, identifiers, operators,
};
use sextant_expr::FunctionImpl;
use sextant_parser::ast::{ObjectName, Operator, SourcePosition, TypeName};
use sextant_values::cast::Context;
use sextant_values::extensions::{self, Member};
use sextant_values::functions::resolve::{OverloadError, ResolvedBuiltin};
use sextant_values::{SqlError, SqlResult, SqlType};

use super::operator::symbol_of;
use super::{Binder, TypedExpr};

impl Binder<'_> {
    /// Whether `schema`, written at position `at`, is a valid qualifier for an extension's members. Any
    /// qualifier in stored text is valid, because the extension may have moved since release 0.2.0 stored it.
    pub(super) fn finds_extension(&self, extension: &Extension, schema: &str, at: SourcePosition) -> bool {
        let namespace = self.catalog_snapshot.namespace(self.ctx.resolve_schema_alias(schema));
        is_from_stored_text(at)
            || schema == Extension::QUALIFIER
            || namespace.is_some_and(|namespace| {
                self.catalog_snapshot.accepts_extension_qualifier(extension, namespace)
            })
    }

    /// Records that the name at `at` is that of an extension's member, so that a definition is stored without its qualifier.
    fn note_extension_member(&self, name: &str, at: SourcePosition) {
        if let (Some(spellings), Some(_)) = (&self.resolutions, self.source) {
            spellings.record_extension_member(name, at);
        }
    }

    /// Records the qualifier to store for a call of an extension's function whose name another function also has.
    pub(super) fn note_shadowed_function(&self, name: &ObjectName, qualifier: &str) {
        if let (Some(spellings), Some(_)) = (&self.resolutions, self.source) {
            spellings.record_extension_member(name.name(), name.at);
            spellings.record_shadowed_function(name, qualifier);
        }
    }

    /// Records that a new view, policy or function body uses an operator of an extension. An extension with a type needs no record, because
    /// the definition depends on that type.
    pub(super) fn note_extension_operator(&self, symbol: &str, operands: &[SqlType]) {
        if self.recorder.is_some()
            && let Some(operator) = operators::resolve_in_extensions(symbol, operands)
            && let Some(extension) = operator.extension.filter(|_| !operator.depends_through_type())
            && self.catalog_snapshot.has_members_of(extension)
        {
            self.note(format!("{}{}", ViewReference::EXTENSION, extension.name), 0);
        }
    }

    /// Whether an extension is installed in a schema that the search path lists before `schema`.
    pub(super) fn extension_precedes(&self, extension: &Extension, schema: u32) -> bool {
        let path = std::iter::once(PG_CATALOG).chain(self.ctx.effective_search_path(&self.catalog_snapshot));
        self.catalog_snapshot
            .extension_schema(extension)
            .is_some_and(|own| path.take_while(|one| *one != schema).any(|one| one == own))
    }

    /// Returns the user-defined type that hides an extension's type of this name. Stored text names such a type by OID.
    pub(super) fn shadowing_type(&self, name: &ObjectName, local: LocalName<'_>) -> Option<Arc<TypeInfo>> {
        let extension = Extension::providing_type_name(name.name())?;
        if is_from_stored_text(name.at) || !self.within.is_empty() {
            return None;
        }
        let found = super::lookup_type(&self.catalog_snapshot, self.ctx, local).ok()??;
        if !name.is_qualified() && self.extension_precedes(extension, found.namespace) {
            return None;
        }
        if let (Some(spellings), Some(_)) = (&self.resolutions, self.source) {
            spellings.record_shadowing_type(name, found.oid);
        }
        Some(found)
    }

    /// Resolves the name of a type that exists only while its extension is installed. Returns `None` if the name means another type.
    pub(super) fn installed_type(&self, name: &TypeName, local: LocalName<'_>) -> SqlResult<Option<SqlType>> {
        let (view, schema, bare) = (&self.catalog_snapshot, local.schema(), local.name());
        let Some((extension, ty)) =
            Extension::installable_type(bare).filter(|(extension, _)| view.has_members_of(extension))
        else {
            return Ok(None);
        };
        let is_stored = is_from_stored_text(name.name.at) || !self.within.is_empty();
        let is_meant = match schema {
            _ if self.recorded_type(schema, bare).is_some()
                || self.recorded_row_type(schema, bare).is_some() =>
            {
                false
            }
            _ if is_stored => true,
            Some(schema) => self.finds_extension(extension, schema, name.name.at),
            None => {
                let has_other = |n: &u32| {
                    view.find_type(*n, bare).is_some()
                        || view.find_relation(*n, bare).is_some_and(Relation::has_row_type)
                };
                self.ctx
                    .effective_search_path(view)
                    .find(has_other)
                    .is_none_or(|other| self.extension_precedes(extension, other))
            }
        };
        if !is_meant {
            return Ok(None);
        }
        self.note_extension_member(bare, name.name.at);
        identifiers::apply_array_bounds(identifiers::with_modifiers(ty, &name.modifiers)?, name).map(Some)
    }

    /// Resolves a built-in function or operator, unless it belongs to an extension that is not installed.
    pub(super) fn find_builtin(
        &self,
        name: &str,
        given: &[SqlType],
    ) -> Result<ResolvedBuiltin<'static, FunctionImpl>, OverloadError> {
        let is_installed = |member: &Member| self.catalog_snapshot.has_extension(member.extension.name);
        match sextant_functions::find(name, given) {
            Ok(call)
                if extensions::member(name, call.function.args)
                    .is_some_and(|member| !is_installed(member)) =>
            {
                Err(OverloadError::None)
            }
            Err(_)
                if !sextant_functions::exists(name)
                    && !extensions::members_named(name).iter().any(is_installed) =>
            {
                Err(OverloadError::None)
            }
            found => found,
        }
    }

    /// Whether an operator with an operand of an extension's type is one of that extension.
    pub(super) fn is_extension_operator(&self, symbol: &str, operands: &[SqlType]) -> bool {
        sextant_expr::has_extension_type(operands)
            && self
                .find_builtin(symbol, operands)
                .is_ok_and(|call| extensions::member(symbol, call.function.args).is_some())
    }

    /// Whether a schema-qualified function name is that of a function of an extension.
    pub(super) fn names_extension_function(&self, name: &ObjectName, local: LocalName<'_>) -> bool {
        // The name of a type stands for the cast to it.
        let of_type = || Extension::installable_type(name.name()).map(|(extension, _)| extension);
        let extension = Extension::providing_any_overload_of(name.name())
            .or_else(|| Extension::providing_catalog_object(name.name()))
            .or_else(of_type)
            .zip(local.schema());
        let is_member =
            extension.is_some_and(|(extension, schema)| self.finds_extension(extension, schema, name.at));
        let is_copy = Extension::providing_copy_of(name.name()).is_some();
        if is_member && is_copy && self.catalog_snapshot.has_object_tables() {
            self.note_shadowed_function(name, Extension::QUALIFIER);
        } else if is_member && self.catalog_snapshot.routines_named(name.name()).is_empty() {
            self.note_extension_member(name.name(), name.at);
        } else if is_member {
            self.note_shadowed_function(name, "pg_catalog");
        }
        is_member
    }

    /// Selects the `citext` overload of a built-in function that is called by the extension's schema with untyped literals, as in
    /// `public.strpos('A', 'a')`. A definition would be stored without that schema, so it must cast the argument itself.
    pub(super) fn arguments_of_extension_overload(
        &mut self,
        name: &ObjectName,
        local: LocalName<'_>,
        mut args: Vec<TypedExpr>,
    ) -> SqlResult<Vec<TypedExpr>> {
        let is_overload = local.schema().is_some_and(|schema| schema != "pg_catalog")
            && !is_from_stored_text(name.at)
            && self.within.is_empty()
            && Extension::providing_function(name.name(), &[]).is_none()
            && Extension::providing_function(name.name(), &[SqlType::CITEXT]).is_some()
            && args.first().is_some_and(|first| first.ty == SqlType::UNKNOWN)
            && args.iter().all(|arg| arg.ty.oid != SqlType::CITEXT.oid);
        if !is_overload {
            return Ok(args);
        }
        if self.resolutions.is_some() || self.recorder.is_some() {
            let call =
                format!("a call of {} without a citext argument in a definition", name.parts.join("."));
            return Err(SqlError::unsupported(call).hint("Cast the first argument to citext."));
        }
        let first = self.coerce(args.remove(0), SqlType::CITEXT, Context::Implicit)?;
        args.insert(0, first);
        Ok(args)
    }

    /// Returns the symbol of a built-in operator, which may be qualified by the schema of its extension. If the operands are not
    /// bound yet, `operands` is empty.
    pub(super) fn builtin_symbol<'o>(
        &self,
        op: &'o Operator,
        at: SourcePosition,
        operands: &[SqlType],
    ) -> SqlResult<&'o str> {
        let Some(schema) = self.local_operator_name(op, at)?.schema() else { return Ok(&op.symbol) };
        let is_in_schema = |operator: &operators::Operator| {
            operator.extension.is_some_and(|extension| self.finds_extension(extension, schema, at))
        };
        let is_member = match operands {
            [] => operators::extension_operators()
                .iter()
                .any(|operator| operator.symbol == op.symbol && is_in_schema(operator)),
            _ => operators::resolve_in_extensions(&op.symbol, operands).is_some_and(is_in_schema),
        };
        if !is_member {
            return if schema == "pg_catalog" { Ok(&op.symbol) } else { symbol_of(op) };
        }
        if !operands.is_empty() {
            self.note_extension_member(&op.symbol, at);
        }
        Ok(&op.symbol)
    }
}
