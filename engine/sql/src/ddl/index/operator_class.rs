//! Validation of the operator classes named in index definitions.
//!
//! For B-tree indexes the name is only checked, because each type has a single ordering. The `pattern` classes order strings
//! bytewise.

use sextant_catalog::{AccessMethod, IndexColumn};
use sextant_parser::ast::{ObjectName, SourcePosition};
use sextant_values::inverted::GinOperatorClass;
use sextant_values::{SqlError, SqlResult, SqlType, TypeCategory, sqlstate};

/// The operator classes for strings. Each accepts any string type.
const OF_STRINGS: [&str; 6] = [
    "text_ops",
    "varchar_ops",
    "bpchar_ops",
    "text_pattern_ops",
    "varchar_pattern_ops",
    "bpchar_pattern_ops",
];

/// The operator classes of the non-B-tree access methods.
const OF_OTHERS: [(AccessMethod, &[&str]); 4] = [
    (AccessMethod::Gin, &["array_ops", "jsonb_ops", "jsonb_path_ops", "tsvector_ops", "gin_trgm_ops"]),
    (
        AccessMethod::Gist,
        &[
            "inet_ops",
            "range_ops",
            "multirange_ops",
            "tsvector_ops",
            "tsquery_ops",
            "point_ops",
            "box_ops",
            "poly_ops",
            "circle_ops",
            "gist_trgm_ops",
        ],
    ),
    (
        AccessMethod::Spgist,
        &["inet_ops", "range_ops", "text_ops", "quad_point_ops", "kd_point_ops", "box_ops", "poly_ops"],
    ),
    (AccessMethod::Brin, &["inet_inclusion_ops", "range_inclusion_ops"]),
];

/// Rejects an operator class that does not exist or does not accept `ty`. If no class is given, rejects a type without a default
/// class.
pub(crate) fn check_operator_class(
    method: AccessMethod,
    class: Option<&ObjectName>,
    ty: SqlType,
) -> SqlResult<()> {
    let Some(class) = class else {
        if method.has_default_opclass(ty) {
            return Ok(());
        }
        let (ty, method) = (ty.name_with_modifier(), method.name());
        let message = format!("data type {ty} has no default operator class for access method \"{method}\"");
        return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message).hint(
            "You must specify an operator class for the index or define a default operator class for the data type.",
        ));
    };
    let name = class.name();
    let of_method = OF_OTHERS.iter().find(|(of, _)| *of == method).map_or(&[][..], |(_, names)| names);
    // BRIN class names include the kind of block summary, which is stripped here.
    let name = match method {
        AccessMethod::Gin if of_method.contains(&name) && GinOperatorClass::from_name(name, ty).is_none() => {
            return Err(not_for(name, ty));
        }
        _ if of_method.contains(&name) => return Ok(()),
        AccessMethod::Brin => &name
            .replace("_minmax_multi_ops", "_ops")
            .replace("_minmax_ops", "_ops")
            .replace("_bloom_ops", "_ops"),
        AccessMethod::Btree | AccessMethod::Hash => name,
        _ => return Err(unknown_class(name, method)),
    };
    let base = name.strip_suffix("_ops").unwrap_or_default();
    let accepts = match base {
        _ if OF_STRINGS.contains(&name) => ty.category() == TypeCategory::String,
        "array" => ty.is_array(),
        "enum" => ty.is_enum(),
        "record" => ty.is_row(),
        "range" => ty.category() == TypeCategory::Range,
        _ => match SqlType::from_name(base) {
            Some(of) => of.oid == ty.oid,
            None => return Err(unknown_class(name, method)),
        },
    };
    if accepts {
        return Ok(());
    }
    Err(not_for(name, ty))
}

fn not_for(name: &str, ty: SqlType) -> SqlError {
    let message = format!("operator class \"{name}\" does not accept data type {}", ty.name());
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

/// Returns the class that extracts keys from a column's values for a GIN index, or `None` if there is none.
pub(crate) fn inverted_class(
    method: AccessMethod,
    class: Option<&ObjectName>,
    ty: SqlType,
) -> Option<GinOperatorClass> {
    let of_method = (method == AccessMethod::Gin).then_some(ty)?;
    match class {
        Some(class) => GinOperatorClass::from_name(class.name(), of_method),
        None => GinOperatorClass::default_for_type(of_method),
    }
}

/// Returns the name of an index column's operator class, or `None` if it is the default for the type.
pub(crate) fn explicit_class_name(part: &IndexColumn) -> Option<ObjectName> {
    Some(ObjectName { parts: vec![part.non_default_opclass()?.to_owned()], at: SourcePosition(0) })
}

fn unknown_class(name: &str, method: AccessMethod) -> SqlError {
    let method = method.name();
    let message = format!("operator class \"{name}\" does not exist for access method \"{method}\"");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
