//! Prepares the defaults of columns, domains and parameters for deparsing. They are stored as they were written, whereas
//! PostgreSQL gives a literal the type that it is assigned to.

use sextant_catalog::identifiers::resolve_builtin_type;
use sextant_catalog::{CatalogSnapshot, ColumnInfo, NameResolver, stored_expr};
use sextant_parser::ast::{ExprKind, Literal};
use sextant_values::types::ARRAY_TYPE_OID_OFFSET;
use sextant_values::{SqlType, TypeCatalog, TypeCategory, oids};

/// Returns the stored expression `text`, with a cast to `ty` if it is an untyped literal. The literals of a row constructor get the types
/// of their fields.
pub fn with_literal_type(view: &CatalogSnapshot, text: &str, ty: SqlType) -> String {
    with_declared_literal_type(view, text, ty, None)
}

/// Like [`with_literal_type`]. `declared` is the OID of the declared type. A literal for an array of a domain over an array
/// stays untyped without it, because `ty` does not show the domain.
pub fn with_declared_literal_type(
    view: &CatalogSnapshot,
    text: &str,
    ty: SqlType,
    declared: Option<u32>,
) -> String {
    if ty.is_composite()
        && let Ok(tree) = sextant_parser::parse_expression(text)
        && let ExprKind::Row { fields, .. } = &tree.kind
        && let Some(shape) = NameResolver::new(Some(view), &[]).row_shape(ty.oid)
    {
        let field = |n: usize| fields.get(n).map_or_else(|| "NULL".to_owned(), ToString::to_string);
        let declared = NameResolver::new(Some(view), &[]).declared_field_oids(ty);
        let typed = shape
            .fields
            .iter()
            .enumerate()
            .map(|(n, of)| with_declared_literal_type(view, &field(n), of.ty, declared.get(n).copied()));
        return format!("ROW({})", typed.collect::<Vec<_>>().join(", "));
    }
    let is_string = || {
        sextant_parser::parse_expression(text)
            .is_ok_and(|tree| matches!(tree.kind, ExprKind::Literal(Literal::String(_))))
    };
    let is_untyped = text == "NULL" || text.ends_with('\'') && is_string();
    if !is_untyped || ty.category() == TypeCategory::Pseudo {
        return text.to_owned();
    }
    if ty.is_nested_array() {
        return match declared.and_then(|array| view.type_info(array.checked_sub(ARRAY_TYPE_OID_OFFSET)?)) {
            Some(domain) => format!("{text}::{}[]", stored_expr::stored_type_name(domain.oid)),
            None => text.to_owned(),
        };
    }
    match ty.element() {
        _ if SqlType::from_oid(ty.oid).is_some() => format!("{text}::pg_catalog.\"{}\"", ty.catalog_name()),
        Some(element) => format!("{text}::{}[]", stored_expr::stored_type_name(view.type_oid(element))),
        None => format!("{text}::{}", stored_expr::stored_type_name(view.type_oid(ty))),
    }
}

/// Returns a column's default or generation expression if PostgreSQL would list it in `pg_attrdef`.
/// PostgreSQL omits identity columns, and NULL defaults that need no cast.
pub fn shown_default(column: &ColumnInfo) -> Option<&str> {
    let text = column.default.as_deref().filter(|_| !column.dropped && column.identity.is_none())?;
    let is_converted = column.domain().is_some() || column.ty.typmod >= 0 && column.ty.oid != oids::INTERVAL;
    (column.generated || is_converted || !is_null_of_column_type(text, column)).then_some(text)
}

fn is_null_of_column_type(text: &str, column: &ColumnInfo) -> bool {
    let Some(name) = text.strip_prefix("NULL::") else { return text == "NULL" };
    let Ok([name]) = <[_; 1]>::try_from(sextant_parser::parse_types(name).unwrap_or_default()) else {
        return false;
    };
    match &column.declared {
        Some(declared) => stored_expr::type_oid_in_name(&name.name) == Some(declared.oid),
        None => resolve_builtin_type(&name)
            .ok()
            .flatten()
            .is_some_and(|ty| ty.oid == column.ty.oid && ty.typmod < 0),
    }
}
