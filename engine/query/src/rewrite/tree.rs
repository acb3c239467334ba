//! Builds the casts with which the rewriter gives a value the type of a column.

use sextant_catalog::ColumnInfo;
use sextant_parser::ast::{Expr, ExprKind, TypeName};
use sextant_parser::build::cast;
use sextant_values::{SqlType, oids};

use crate::bind::ASSIGNMENT_CAST;

/// Casts a value to a column's type, so that expressions that use it see that type.
pub(super) fn typed(value: Expr, column: &ColumnInfo) -> Expr {
    match type_of(column) {
        Some(ty) => cast(value, ty),
        None => value,
    }
}

/// Coerces a value as an assignment to the column would, except for the column's type modifier.
pub(super) fn assignment_cast(value: Expr, column: &ColumnInfo) -> Expr {
    let mut cast = typed(value, column);
    if let (ExprKind::Cast { ty, .. }, Some(_)) = (&mut cast.kind, &column.declared) {
        ty.name.parts.insert(0, ASSIGNMENT_CAST.to_owned());
    }
    cast
}

fn type_of(column: &ColumnInfo) -> Option<TypeName> {
    let text = match &column.declared {
        Some(info) if info.is_element_of(column.ty) => format!("pg_type.\"{}\"[]", info.oid),
        Some(info) => format!("pg_type.\"{}\"", info.oid),
        // Use the type names that imply no length: plain `character` would mean `character(1)`.
        None => match (column.ty.element().unwrap_or(column.ty).oid, column.ty.is_array()) {
            (oids::BPCHAR, false) => "bpchar".to_owned(),
            (oids::BPCHAR, true) => "bpchar[]".to_owned(),
            (oids::BIT, false) => "pg_catalog.\"bit\"".to_owned(),
            (oids::BIT, true) => "pg_catalog.\"bit\"[]".to_owned(),
            _ if SqlType::from_oid(column.ty.oid).is_some() => {
                column.ty.without_modifier().name_with_modifier()
            }
            _ => return None,
        },
    };
    sextant_parser::parse_types(&text).ok()?.into_iter().next()
}
