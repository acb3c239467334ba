//! The properties of a type that several catalogs show: how PostgreSQL lays its values out, and its operators.

use sextant_catalog::operators;
use sextant_values::{Datum, SqlType, TypeCategory, image, oids};

/// Returns `typbyval` and `attbyval`.
pub(super) fn by_value(ty: SqlType) -> Datum {
    Datum::Bool(image::is_passed_by_value(ty))
}

/// Returns `typalign` and `attalign`.
pub(super) fn alignment(ty: SqlType) -> Datum {
    Datum::text(match image::alignment(ty) {
        1 => "c",
        2 => "s",
        4 => "i",
        _ => "d",
    })
}

/// Returns the OID of the built-in operator for two operands, which may be declared for all types of their kind.
pub(super) fn operator_oid(symbol: &str, operands: [SqlType; 2]) -> Option<u32> {
    let declared = |ty: SqlType| match ty.category() {
        TypeCategory::Array => SqlType::ANYARRAY,
        TypeCategory::Enum => SqlType::ANYENUM,
        TypeCategory::Composite => SqlType::RECORD,
        TypeCategory::Range if ty.range_element().is_some() => SqlType::ANYRANGE,
        TypeCategory::Range => SqlType::ANYMULTIRANGE,
        _ if ty.oid == oids::VARCHAR => SqlType::TEXT,
        _ if ty.oid == oids::CIDR => SqlType::INET,
        _ if ty.is_oid_alias() => SqlType::OID,
        _ => ty,
    };
    let found = operators::find_exact(symbol, &operands)
        .or_else(|| operators::find_exact(symbol, &operands.map(declared)));
    found.or_else(|| operators::resolve_in_extensions(symbol, &operands)).map(|operator| operator.oid)
}
