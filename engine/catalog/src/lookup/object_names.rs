//! Reads the text of `regtype`, `regproc`, `regoperator` and `regclass` values, and writes that of operators.

use sextant_parser::ast::TypeName;
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

use super::{NameResolver, is_composite};
use crate::identifiers::{name_parts, quote_if_needed, resolve_builtin_type, split_signature};
use crate::{CatalogSnapshot, Extension, LocalName, PG_CATALOG, Relation, operators};

impl<'a> NameResolver<'a> {
    pub(super) fn type_named(&self, view: &'a CatalogSnapshot, text: &str) -> SqlResult<u32> {
        let invalid = || SqlError::syntax(format!("invalid type name \"{text}\""));
        let named = sextant_parser::parse_types(text).map_err(|_| invalid())?;
        let [name] = &named[..] else { return Err(invalid()) };
        let local = self.usable(self.local_name(&name.name.parts)?)?;
        match self.type_with_name(view, name, local) {
            Ok(found) => found.ok_or_else(|| no_type(text)),
            // The catalog does not list a type that is not supported.
            Err(error) if error.sqlstate == sqlstate::FEATURE_NOT_SUPPORTED => {
                Err(no_type(text).detail(format!("{}.", error.message)))
            }
            Err(error) => Err(error),
        }
    }

    fn type_with_name(
        &self,
        view: &'a CatalogSnapshot,
        name: &TypeName,
        local: LocalName<'_>,
    ) -> SqlResult<Option<u32>> {
        if let Some(ty) = resolve_builtin_type(name)? {
            return Ok(Some(ty.oid));
        }
        let bare = local.name();
        self.require_schema(local.schema())?;
        if let Some((extension, schema)) =
            Extension::providing_type_name(bare).zip(local.schema().and_then(|schema| self.qualifier(schema)))
            && let Some(ty) =
                SqlType::from_name(bare).filter(|_| view.accepts_extension_qualifier(extension, schema))
        {
            return Ok(Some(crate::identifiers::apply_array_bounds(ty, name)?.oid));
        }
        let installed = Extension::installable_type(bare)
            .and_then(|(extension, ty)| Some((view.extension_schema(extension)?, ty)));
        if let Some((own, ty)) = installed {
            let has_other = |n: u32| {
                view.find_type(n, bare).is_some()
                    || view.find_relation(n, bare).is_some_and(Relation::has_row_type)
            };
            let found_in = match local.schema() {
                Some(schema) => self.qualifier(schema),
                None => self.namespaces(view).find(|n| *n == own || has_other(*n)),
            };
            if found_in == Some(own) {
                return Ok(Some(crate::identifiers::apply_array_bounds(ty, name)?.oid));
            }
        }
        if let Some(row) = view.builtin_row_type(local.schema(), bare) {
            return Ok(Some(crate::identifiers::apply_array_bounds(row, name)?.oid));
        }
        let in_schema = |n: u32, bare: &str| {
            // Each relation has a row type of the same name.
            let row = || {
                view.find_relation(n, bare)
                    .filter(|found| found.has_row_type())
                    .map(Relation::oid)
                    .map(|oid| oid + ROW_TYPE_OID_OFFSET)
            };
            view.find_type(n, bare).map(|info| info.oid).or_else(row)
        };
        let find = |bare: &str| self.find_in_schemas(local.schema(), |_, n| in_schema(n, bare));
        if let Some(found) = find(bare)? {
            return Ok(Some(if name.array_bounds.is_empty() {
                found
            } else {
                found + ARRAY_TYPE_OID_OFFSET
            }));
        }
        // An array type is named like its element type, with a leading underscore.
        let element = bare.strip_prefix('_').map_or(Ok(None), find)?;
        Ok(element.map(|element| element + ARRAY_TYPE_OID_OFFSET))
    }

    /// Resolves the comma-separated type names of a signature.
    fn types_named(&self, view: &'a CatalogSnapshot, list: &str) -> SqlResult<Vec<u32>> {
        if list.trim().is_empty() {
            return Ok(Vec::new());
        }
        let invalid = |_| SqlError::syntax(format!("invalid type name \"{list}\""));
        let named = sextant_parser::parse_types(list).map_err(invalid)?;
        named.iter().map(|ty| self.type_named(view, &ty.to_string())).collect()
    }

    /// Returns the schemas in which a routine or operator of this name may be.
    fn namespaces_of_routine(&self, view: &'a CatalogSnapshot, name: LocalName<'_>) -> Vec<u32> {
        match name.schema() {
            Some(schema) => self.qualifier(schema).into_iter().collect(),
            None => self.permanent_namespaces(view).collect(),
        }
    }

    /// Looks up a user-defined routine by name, or by name and argument types if `signed` is set.
    pub(super) fn routine_named(
        &self,
        view: &'a CatalogSnapshot,
        text: &str,
        signed: bool,
    ) -> SqlResult<Option<u32>> {
        let (name, args) = split_signature(text);
        let Ok(parts) = name_parts(name) else { return Ok(None) };
        let name = self.usable(self.local_name(&parts)?)?;
        let bare = name.name();
        let namespaces = self.namespaces_of_routine(view, name);
        let of = |n: &u32| view.routines_named(bare).iter().filter(|r| r.namespace == *n).collect::<Vec<_>>();
        let found: Vec<_> = namespaces.iter().flat_map(of).collect();
        if !signed {
            return match found[..] {
                [] => Ok(None),
                [one] => Ok(Some(one.oid)),
                _ => Err(ambiguous_function(text)),
            };
        }
        let types = self.types_named(view, args)?;
        Ok(found.into_iter().find(|routine| routine.input_oids() == types).map(|routine| routine.oid))
    }

    /// Like [`NameResolver::routine_named`], for a built-in function, which must exist.
    pub(super) fn builtin_function_named(
        &self,
        view: &'a CatalogSnapshot,
        text: &str,
        signed: bool,
    ) -> SqlResult<u32> {
        let (name, args) = split_signature(text);
        let parts = name_parts(name)?;
        let is_its_schema = |schema: &str, bare: &str| {
            let of_extension = Extension::providing_all_overloads_of(bare).zip(self.qualifier(schema));
            schema == "pg_catalog"
                || of_extension.is_some_and(|(extension, n)| view.accepts_extension_qualifier(extension, n))
        };
        let name = self.local_name(&parts)?;
        let bare = name.name();
        if name.schema().is_some_and(|schema| !is_its_schema(schema, bare)) {
            return Err(no_function(text));
        }
        let builtins = view.query_layer()?;
        let mut found = builtins.functions_named(bare);
        if signed {
            let types = self.types_named(view, args)?;
            let types: Vec<&str> = types.iter().map(|oid| SqlType::from_oid_unchecked(*oid).name()).collect();
            let wanted = format!("{}({})", quote_if_needed(bare), types.join(","));
            found.retain(|oid| builtins.function_signature(*oid).is_some_and(|own| own == wanted));
            found.truncate(1);
        } else if !found.iter().all(|oid| builtins.is_later_function(*oid)) {
            // A new overload must not make a name ambiguous.
            found.retain(|oid| !builtins.is_later_function(*oid));
        }
        match found[..] {
            [] => Err(no_function(text)),
            [one] => Ok(one),
            _ => Err(ambiguous_function(text)),
        }
    }

    /// Formats an operator as its symbol, followed by the operand types if `signed` is set (`regoperator`). The schema is added if
    /// the search path does not find the operator.
    pub(super) fn operator_name(&self, view: &'a CatalogSnapshot, oid: u32, signed: bool) -> Option<String> {
        let (namespace, symbol, sides) = match view.routine(oid) {
            Some(routine) => (routine.namespace, routine.name.as_str(), routine.input_oids()),
            None => {
                let known = operators::by_oid(oid)?;
                (
                    view.builtin_schema(known.extension).unwrap_or(PG_CATALOG),
                    known.symbol,
                    known.operand_types.iter().map(|side| side.oid).collect(),
                )
            }
        };
        // Without operand types, the bare symbol is enough only if it identifies a single operator.
        let is_found = match signed {
            true => namespace == PG_CATALOG || self.searches(namespace),
            false => self.operator_named(view, symbol, false).is_ok_and(|found| found == oid),
        };
        let schema = match is_found {
            true => String::new(),
            false => format!("{}.", quote_if_needed(view.namespace_name(namespace).unwrap_or_default())),
        };
        if !signed {
            return Some(format!("{schema}{symbol}"));
        }
        let mut types: Vec<String> =
            sides.iter().map(|side| self.object_name(SqlType::REGTYPE, *side)).collect::<Option<_>>()?;
        if types.len() == 1 {
            types.insert(0, "NONE".to_owned());
        }
        Some(format!("{schema}{symbol}({})", types.join(",")))
    }

    /// Looks up an operator by a name in the format of [`NameResolver::operator_name`].
    pub(super) fn operator_named(
        &self,
        view: &'a CatalogSnapshot,
        text: &str,
        signed: bool,
    ) -> SqlResult<u32> {
        let (name, sides) = text.split_once('(').map_or((text, None), |(name, sides)| (name, Some(sides)));
        let name = name.trim();
        let (qualifier, symbol) = match name.rsplit_once('.') {
            Some((qualifier, symbol)) => (name_parts(qualifier)?, symbol),
            None => (Vec::new(), name),
        };
        let namespaces =
            self.namespaces_of_routine(view, self.usable(self.checked((&qualifier, symbol), "")?)?);
        let mut wanted = Vec::new();
        for side in sides.into_iter().flat_map(|sides| sides.trim_end().trim_end_matches(')').split(',')) {
            if !side.trim().eq_ignore_ascii_case("none") {
                wanted.push(self.type_named(view, side)?);
            }
        }
        let has = |sides: &[u32]| !signed || sides == wanted;
        let systems = operators::all().iter().chain(operators::extension_operators()).filter(|known| {
            let sides: Vec<u32> = known.operand_types.iter().map(|side| side.oid).collect();
            known.symbol == symbol
                && view.builtin_schema(known.extension).is_some_and(|own| namespaces.contains(&own))
                && has(&sides)
        });
        let made = view.routines_named(symbol).iter().filter(|one| {
            one.operator().is_some() && namespaces.contains(&one.namespace) && has(&one.input_oids())
        });
        let found: Vec<u32> = systems.map(|known| known.oid).chain(made.map(|one| one.oid)).collect();
        match found[..] {
            [] => {
                let message = format!("operator does not exist: {text}");
                Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message))
            }
            [first, ..] if signed || found.len() == 1 => Ok(first),
            _ => {
                let message = format!("more than one operator named {text}");
                Err(SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, message))
            }
        }
    }

    pub(super) fn relation_named(&self, view: &'a CatalogSnapshot, text: &str) -> SqlResult<u32> {
        let parts = name_parts(text)?;
        let name = self.usable(self.local_relation_name(&parts)?)?;
        let version = self.reported_version.unwrap_or_else(|| view.postgres_version());
        if let Some(oid) =
            view.query_layer()?.relation_oid_in(version, view.system_relation_schema(name), name.name())
        {
            return Ok(oid);
        }
        if let Some(relation) = self.lookup_relation(name)? {
            return Ok(relation.oid());
        }
        // A composite type also counts as a relation, which holds its fields.
        let composite = self.lookup_type(name)?.filter(|info| is_composite(info));
        composite.map(|info| info.oid).ok_or_else(|| {
            SqlError::new(
                sqlstate::UNDEFINED_TABLE,
                format!("relation \"{}\" does not exist", parts.join(".")),
            )
        })
    }
}

fn no_type(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type \"{name}\" does not exist"))
}

fn ambiguous_function(name: &str) -> SqlError {
    SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, format!("more than one function named \"{name}\""))
}

fn no_function(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("function \"{name}\" does not exist"))
}
