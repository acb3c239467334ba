//! Resolves the operator classes named in index definitions.
//!
//! Each type has a single ordering, so most classes are only stored and displayed. The `pattern` classes order strings bytewise,
//! and the class of an index method decides which keys a value has.

use sextant_catalog::{AccessMethod, CatalogSnapshot, KeyClauses, OperatorClass};
use sextant_parser::ast::{DefinitionOption, ObjectName};
use sextant_session::SessionContext;
use sextant_values::inverted::GinOperatorClass;
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use crate::ddl::table::options::{ParameterOwner, merge_storage_options};

/// Whether an operator class can be used. Those of `btree_gin` require it to be installed, because they are its only contents.
fn is_available(view: &CatalogSnapshot, class: &OperatorClass) -> bool {
    class.extension.is_none_or(|extension| {
        view.has_members_of(extension)
            && (extension.name != "btree_gin" || view.has_extension(extension.name))
    })
}

/// Rejects a type without a default operator class.
pub(crate) fn check_default_class(
    view: &CatalogSnapshot,
    method: AccessMethod,
    ty: SqlType,
) -> SqlResult<()> {
    let is_sortable_with = |extension| ty.is_comparable() && view.has_extension(extension);
    let has_default = method.has_default_opclass(ty)
        || match method {
            AccessMethod::Gist if is_sortable_with("btree_gist") => true,
            AccessMethod::Gin if is_sortable_with("btree_gin") => true,
            AccessMethod::Gist
            | AccessMethod::Spgist
            | AccessMethod::Gin
            | AccessMethod::Bloom
            | AccessMethod::Ivfflat => {
                OperatorClass::default_for(method, ty).is_some_and(|class| is_available(view, class))
            }
            _ => false,
        };
    if has_default {
        return Ok(());
    }
    let (ty, method) = (ty.name(), method.name());
    let message = format!("data type {ty} has no default operator class for access method \"{method}\"");
    Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        .hint("You must specify an operator class for the index or define a default operator class for the data type."))
}

/// Resolves the operator class of an index column of type `ty`, and returns the clauses to store for it.
pub(super) fn class_clauses(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    method: AccessMethod,
    (name, options): (Option<&ObjectName>, &[DefinitionOption]),
    ty: SqlType,
) -> SqlResult<KeyClauses> {
    let Some(name) = name else {
        return check_default_class(view, method, ty).map(|()| KeyClauses::default());
    };
    let local = ctx.local_name(name)?;
    let is_in_schema = |class: &OperatorClass| match (local.schema(), class.extension) {
        (None | Some("pg_catalog"), _) => true,
        (Some(schema), Some(extension)) => {
            view.namespace(schema).is_some_and(|schema| view.accepts_extension_qualifier(extension, schema))
        }
        (Some(_), None) => false,
    };
    let shown = name.parts.join(".");
    let class = OperatorClass::by_name(method, local.name())
        .filter(|class| is_available(view, class) && is_in_schema(class));
    let class = class.ok_or_else(|| {
        let message =
            format!("operator class \"{shown}\" does not exist for access method \"{}\"", method.name());
        SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
    })?;
    if !class.accepts_type(ty) {
        return Err(wrong_type(&shown, ty));
    }
    let class_options = merge_storage_options(Vec::new(), options, ParameterOwner::OperatorClass(class))?;
    let is_default = OperatorClass::default_for(method, ty).is_some_and(|default| default.oid == class.oid);
    Ok(KeyClauses {
        collation_oid: None,
        opclass: (!is_default || !class_options.is_empty()).then_some(class),
        opclass_options: class_options,
    })
}

/// Returns the class that extracts keys from a column's values for a GIN index, or `None` if there is none.
pub(super) fn inverted_class(
    method: AccessMethod,
    class: Option<&OperatorClass>,
    ty: SqlType,
) -> Option<GinOperatorClass> {
    match class {
        _ if method != AccessMethod::Gin => None,
        Some(class) if ty.is_array() && class.extension.is_some() => Some(GinOperatorClass::Array),
        Some(class) => GinOperatorClass::from_name(class.name, ty),
        None => GinOperatorClass::default_for_type(ty),
    }
}

/// Rejects an operator class for `what`, a unique index or a partition key, if it defines equality differently from the column's
/// type. The type's equality would apply, not that of the class.
pub(crate) fn refuse_other_equality(what: &str, class: Option<&OperatorClass>, ty: SqlType) -> SqlResult<()> {
    let Some(class) = class else { return Ok(()) };
    let is_special = |ty: SqlType| ty.is_bpchar_or_citext();
    let differs =
        ty.is_string() && class.input_type.oid != ty.oid && (is_special(ty) || is_special(class.input_type));
    if differs || class.name == "record_image_ops" {
        return Err(SqlError::unsupported(format!(
            "{what} on type {} with operator class {}",
            ty.name(),
            class.name
        ))
        .hint("Use an expression that casts the column to the type of the operator class."));
    }
    Ok(())
}

/// Checks that an index column's operator class, or else the default one, exists for the column's new type.
pub(crate) fn check_retyped_class(
    view: &CatalogSnapshot,
    method: AccessMethod,
    class: Option<&OperatorClass>,
    ty: SqlType,
) -> SqlResult<()> {
    match class {
        Some(class) if !class.accepts_type(ty) => Err(wrong_type(class.name, ty)),
        Some(_) => Ok(()),
        None => check_default_class(view, method, ty),
    }
}

fn wrong_type(class: &str, ty: SqlType) -> SqlError {
    let message = format!("operator class \"{class}\" does not accept data type {}", ty.name());
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}
