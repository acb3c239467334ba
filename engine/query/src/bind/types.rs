//! Resolves and displays type names, including user-defined types.

use std::sync::Arc;

use sextant_catalog::stored_expr::{OidResolvers, type_oid_in_name};
use sextant_catalog::{
    CatalogSnapshot, ColumnInfo, Extension, FIRST_USER_OID, LocalName, NameResolver, TypeInfo, identifiers,
    stored_expr,
};
use sextant_expr::Expr;
use sextant_parser::ast::{Expr as Tree, ObjectName, Statement, TypeName};
use sextant_session::SessionContext;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Array, Datum, EnumType, TypeCatalog, sqlstate};

use super::collation::lookup_collation;
use super::{Binder, SqlError, SqlResult, SqlType, TypedExpr};

/// A resolved type name.
#[derive(Debug, Clone)]
pub struct ResolvedType {
    /// The type of the values. For a domain, this is the base type.
    pub ty: SqlType,
    /// The type's definition, if it is user-defined.
    pub user_type: Option<Arc<TypeInfo>>,
}

/// Looks up a user-defined type in the named schema, or else along the search path.
pub fn lookup_type(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    name: LocalName<'_>,
) -> SqlResult<Option<Arc<TypeInfo>>> {
    Ok(ctx.names_in(Some(view)).lookup_type(name)?.cloned())
}

pub fn undefined_type(schema: Option<&str>, name: &str) -> SqlError {
    let shown = schema.map_or_else(|| name.to_owned(), |schema| format!("{schema}.{name}"));
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type \"{shown}\" does not exist"))
}

impl Binder<'_> {
    fn array_type_of(&self, user: &TypeInfo) -> Option<SqlType> {
        let array = user.value_type().array_of_domain()?;
        (!array.is_nested_array() || self.catalog_snapshot.has_nested_arrays(user.oid)).then_some(array)
    }

    /// Returns the type of the values of a user-defined type, or of its array type if `name` has brackets.
    pub(super) fn value_type_as_named(&self, user: &TypeInfo, name: &TypeName) -> SqlResult<SqlType> {
        match self.array_type_of(user).filter(|_| !name.array_bounds.is_empty()) {
            Some(array) => Ok(array),
            None => identifiers::apply_array_bounds(user.value_type(), name),
        }
    }

    /// Resolves a type name in the statement. Errors carry the name's position.
    pub fn resolve_type_name(&self, name: &TypeName) -> SqlResult<ResolvedType> {
        self.local_type(name, self.local_name(&name.name)?)
    }

    /// Like [`Binder::resolve_type_name`], for a name that has been converted to `local`.
    pub(super) fn local_type(&self, name: &TypeName, local: LocalName<'_>) -> SqlResult<ResolvedType> {
        let resolved =
            self.declared_type(name, local).map_err(|error| self.with_position(error, name.name.at))?;
        self.use_row_types(resolved.ty);
        if let (Some(resolutions), Some(user)) = (&self.resolutions, &resolved.user_type)
            && type_oid_in_name(&name.name).is_none()
        {
            resolutions.record_named_type(user.oid);
        }
        Ok(resolved)
    }

    /// Resolves a type name without adding a position to errors.
    pub(super) fn declared_type(&self, name: &TypeName, local: LocalName<'_>) -> SqlResult<ResolvedType> {
        if let Some(oid) =
            type_oid_in_name(&name.name).or_else(|| Some(self.shadowing_type(&name.name, local)?.oid))
        {
            if let Some(info) = self.row_type(oid) {
                return Ok(ResolvedType {
                    ty: identifiers::apply_array_bounds(info.value_type(), name)?,
                    user_type: Some(info),
                });
            }
            // Keys are loaded before relations, and are bound without them.
            if oid >= ROW_TYPE_OID_OFFSET && self.db.is_none() {
                return Err(SqlError::unsupported(
                    "a cast to a table's row type in an index or partition key",
                )
                .hint("Use the columns themselves, or a type from CREATE TYPE."));
            }
            let user = self.catalog_snapshot.type_info(oid).cloned();
            let user = user.ok_or_else(|| {
                SqlError::corrupt("a stored definition references a type that no longer exists")
            })?;
            return Ok(ResolvedType { ty: self.value_type_as_named(&user, name)?, user_type: Some(user) });
        }
        if let Some(ty) = self.installed_type(name, local)? {
            return Ok(ResolvedType { ty, user_type: None });
        }
        if let Some(ty) = identifiers::resolve_builtin_type(name)? {
            return Ok(ResolvedType { ty, user_type: None });
        }
        let (schema, bare) = (local.schema(), local.name());
        if let Some(schema) = schema
            && Extension::providing_type_name(bare)
                .is_some_and(|extension| self.finds_extension(extension, schema, name.name.at))
        {
            let mut own = name.clone();
            own.name.parts.drain(..own.name.parts.len() - 1);
            return Ok(ResolvedType {
                ty: identifiers::resolve_builtin_type(&own)?.unwrap_or(SqlType::CITEXT),
                user_type: None,
            });
        }
        if let Some(row) = self.catalog_snapshot.builtin_row_type(schema, bare)
            && self.recorded_type(schema, bare).is_none()
        {
            return Ok(ResolvedType { ty: identifiers::apply_array_bounds(row, name)?, user_type: None });
        }
        let find = |name: LocalName<'_>| lookup_type(&self.catalog_snapshot, self.ctx, name);
        if let Some(info) = self.row_type_named(local)? {
            self.note_type(schema, bare, info.oid);
            return Ok(ResolvedType {
                ty: identifiers::apply_array_bounds(info.value_type(), name)?,
                user_type: Some(info),
            });
        }
        let user = match self.recorded_type(schema, bare) {
            Some(meant) => meant,
            None => match find(local)?.or_else(|| self.renamed_type(local)) {
                Some(found) => found,
                // `_name` is the name of the array type of `name`.
                None => {
                    let element = match bare.strip_prefix('_').map(|element| LocalName::new(schema, element))
                    {
                        Some(element) => match find(element)? {
                            Some(found) => Some(found),
                            None => self.row_type_named(element)?,
                        },
                        None => None,
                    };
                    let user = element.ok_or_else(|| undefined_type(schema, bare))?;
                    self.note_type(schema, &user.name, user.oid);
                    let ty = self.array_type_of(&user).ok_or_else(|| undefined_type(schema, bare))?;
                    return Ok(ResolvedType { ty, user_type: Some(user) });
                }
            },
        };
        if !name.modifiers.is_empty() {
            return Err(identifiers::modifier_not_allowed_error(bare));
        }
        self.note_type(schema, bare, user.oid);
        Ok(ResolvedType { ty: self.value_type_as_named(&user, name)?, user_type: Some(user) })
    }

    /// Resolves a type that an expression names, and records it for the deparser.
    pub(super) fn written_type(&self, name: &TypeName) -> SqlResult<ResolvedType> {
        let resolved = self.resolve_type_or_row_type(name)?;
        self.note_in(|notes| _ = notes.declared.insert(name.name.at.0, resolved.clone()));
        Ok(resolved)
    }

    /// Returns a relation's row type, given the OID of that type.
    fn row_type(&self, oid: u32) -> Option<Arc<TypeInfo>> {
        self.catalog_snapshot.row_type(oid.checked_sub(ROW_TYPE_OID_OFFSET)?)
    }

    /// Looks up a relation's row type by name, unless the search path finds another type of that name first.
    fn row_type_named(&self, local: LocalName<'_>) -> SqlResult<Option<Arc<TypeInfo>>> {
        let (schema, name) = (local.schema(), local.name());
        if let Some(info) = self.recorded_row_type(schema, name).and_then(|oid| self.row_type(oid)) {
            return Ok(Some(info));
        }
        if self.recorded_type(schema, name).is_some() {
            return Ok(None);
        }
        let other = lookup_type(&self.catalog_snapshot, self.ctx, local)?;
        let found = super::lookup_relation(&self.catalog_snapshot, self.ctx, local)?.filter(|relation| {
            other.is_none_or(|other| {
                let mut before = self
                    .ctx
                    .effective_search_path(&self.catalog_snapshot)
                    .take_while(|one| *one != other.namespace);
                before.any(|one| one == relation.name().0)
            })
        });
        Ok(found.and_then(|of| self.row_type(of.oid() + ROW_TYPE_OID_OFFSET)))
    }

    /// Looks up a type from CREATE TYPE ... AS, unless the search path finds a relation of that name first.
    pub(super) fn composite_type_named(&self, name: LocalName<'_>) -> Option<SqlType> {
        let found = lookup_type(&self.catalog_snapshot, self.ctx, name).ok()??;
        let is_composite = found.domain().is_none() && found.value_type().is_composite();
        (is_composite && self.row_type_named(name).ok()?.is_none()).then(|| found.value_type())
    }

    /// Returns a type's name as error messages spell it.
    pub fn type_display_name(&self, ty: SqlType) -> String {
        if let Some(inner) = ty.element().filter(|_| ty.is_nested_array()) {
            return self.type_display_name(inner) + "[]";
        }
        let of_user = |ty: &SqlType| ty.oid >= FIRST_USER_OID;
        let of = ty.element().filter(of_user).unwrap_or(ty);
        let brackets = if of == ty { "" } else { "[]" };
        if self.catalog_snapshot.builtin_row_fields(ty).is_some() {
            return self.name_resolver().object_name(SqlType::REGTYPE, ty.oid).unwrap_or_default();
        }
        match self.catalog_snapshot.user_type_info(of) {
            Some(info) => self.user_type_display_name(info) + brackets,
            None => match of
                .oid
                .checked_sub(ROW_TYPE_OID_OFFSET)
                .and_then(|relation| self.catalog_snapshot.row_type(relation))
            {
                Some(info) => self.user_type_display_name(&info) + brackets,
                None => ty.name().to_owned(),
            },
        }
    }

    /// Returns a user-defined type's name as error messages spell it.
    pub(super) fn user_type_display_name(&self, info: &TypeInfo) -> String {
        let names = NameResolver::new(Some(&self.catalog_snapshot), &self.ctx.session().search_path);
        let name = names.object_name(SqlType::REGTYPE, info.oid);
        name.unwrap_or_else(|| TypeInfo::format_name(&info.schema, &info.name))
    }

    /// Returns the name of a column's declared type as error messages spell it.
    pub(super) fn column_type_display_name(&self, column: &ColumnInfo) -> String {
        match &column.declared {
            Some(info) if info.is_element_of(column.ty) => self.user_type_display_name(info) + "[]",
            Some(info) => self.user_type_display_name(info),
            None => column.ty.name().to_owned(),
        }
    }

    /// Returns the definition of an enum type.
    pub(crate) fn enum_type(&self, ty: SqlType) -> SqlResult<Arc<EnumType>> {
        let of = self.catalog_snapshot.type_info(ty.oid).and_then(|info| info.enum_type()).cloned();
        of.ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type with OID {} does not exist", ty.oid))
        })
    }

    /// Returns an expression as the SQL text that the catalog stores, in which user-defined objects are named by OID.
    pub fn stored_expr_text(&self, expr: &Tree) -> SqlResult<String> {
        self.with_meanings(|meanings| stored_expr::expr_to_stored_text(expr, meanings))
    }

    /// Returns a data-modifying statement as the SQL text that the catalog stores.
    pub fn stored_statement_text(&self, statement: &Statement) -> SqlResult<String> {
        self.with_meanings(|meanings| stored_expr::statement_to_stored_text(statement, meanings))
    }

    /// Returns the OID of the user-defined relation that a name refers to, unless a CTE shadows it.
    fn stored_relation_oid(&self, name: &ObjectName) -> Option<u32> {
        if self.resolutions.as_ref().is_some_and(|spellings| spellings.is_cte_reference(name)) {
            return None;
        }
        self.find_relation(name).ok()?.map(|found| found.oid()).filter(|oid| *oid >= FIRST_USER_OID)
    }

    fn with_meanings<T>(&self, f: impl FnOnce(&OidResolvers<'_>) -> T) -> T {
        let literal = |name: &str| self.relation_in_text(name).ok()?;
        f(&OidResolvers {
            resolve_type: &|name| Ok(self.resolve_type_or_row_type(name)?.user_type.map(|user| user.oid)),
            resolve_regclass_literal: &literal,
            resolve_routine: &|call| self.stored_routine_oid(call),
            resolve_relation: &|name| self.stored_relation_oid(name),
            binder_resolutions: self.resolutions.as_ref(),
            resolve_collation: &|name| {
                let local = self.local_name(name).ok()?;
                let found = lookup_collation(&self.catalog_snapshot, self.ctx, name, local).ok();
                found.map(|found| found.oid).filter(|oid| *oid >= FIRST_USER_OID)
            },
        })
    }

    /// Binds `enum_first(e)` or `enum_last(e)` to a constant of the type of `e`.
    pub(super) fn enum_first_or_last(&mut self, name: &str, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let types: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let [ty] = types[..] else { return Err(self.undefined_function(name, &types)) };
        if !ty.is_enum() {
            return Err(self.undefined_function(name, &types));
        }
        let of = self.enum_type(ty)?;
        let label = if name == "enum_first" { of.labels().first() } else { of.labels().last() };
        let label = label.ok_or_else(|| {
            let message = format!("enum {} contains no values", of.name());
            SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
        })?;
        self.call("_from_catalog", vec![TypedExpr::new(Expr::Const(of.value_if_committed(label)?), ty)])
    }

    /// Binds `enum_range(e)` or `enum_range(from, to)` to a constant array of labels. The bounds must be literals.
    pub(super) fn enum_range(&mut self, args: Vec<TypedExpr>) -> SqlResult<TypedExpr> {
        let types: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let ty = types.iter().copied().find(|ty| ty.is_enum());
        let ty = ty.filter(|ty| {
            let fits = |other: &SqlType| other.oid == ty.oid || *other == SqlType::UNKNOWN;
            types.iter().all(fits) && types.len() <= 2
        });
        let ty = ty.ok_or_else(|| self.undefined_function("enum_range", &types))?;
        let of = self.enum_type(ty)?;
        let mut ends = Vec::new();
        for arg in &args {
            // A bound may itself be `enum_first` or `enum_last`.
            let value = match &arg.expr {
                Expr::Call(call) if call.function.name == "_from_catalog" => &call.args[0],
                other => other,
            };
            ends.push(match value {
                Expr::Const(Datum::Null) => None,
                Expr::Const(Datum::Enum(label)) => of.labels().iter().position(|one| one.oid == label.oid),
                // With a single argument, only its type matters.
                _ if args.len() == 1 => None,
                _ => return Err(SqlError::unsupported("enum_range() between values that are not literals")),
            });
        }
        let (first, last) = match ends[..] {
            [first, last] => (first.unwrap_or(0), last.map_or(of.labels().len(), |last| last + 1)),
            _ => (0, of.labels().len()),
        };
        let labels = of.labels().get(first..last).unwrap_or_default();
        let labels =
            labels.iter().map(|label| of.value_if_committed(label)).collect::<SqlResult<Vec<Datum>>>()?;
        let array = ty.array().ok_or_else(|| self.undefined_function("enum_range", &types))?;
        self.call(
            "_from_catalog",
            vec![TypedExpr::new(Expr::Const(Datum::array(Array::from_items(ty, labels))), array)],
        )
    }
}
