//! The properties of a type that several catalogs show: how PostgreSQL lays its values out, and its operators.

use sextant_catalog::operators;
use sextant_values::{Datum, SqlType, TypeCategory, oids};

/// Returns `typbyval` and `attbyval`.
pub(super) fn by_value(ty: SqlType) -> Datum {
    Datum::Bool(matches!(ty.len(), 1 | 2 | 4 | 8) && ty.oid != oids::MACADDR8)
}

fn alignment_letter(ty: SqlType) -> &'static str {
    if matches!(ty.category(), TypeCategory::Array | TypeCategory::Range)
        && let Some(inner) = ty.element().or_else(|| Some(ty.range_family()?.2))
    {
        return if alignment_letter(inner) == "d" { "d" } else { "i" };
    }
    match (ty.oid, ty.len()) {
        (oids::MACADDR8, _) => "i",
        (oids::UUID, _) | (_, 1 | 64 | -2) => "c",
        (oids::TID, _) | (_, 2) => "s",
        (_, 8 | 12 | 16) => "d",
        _ if ty.is_row() || ty.is_snapshot() || ty.category() == TypeCategory::Geometric => "d",
        _ => "i",
    }
}

/// Returns `typalign` and `attalign`.
pub(super) fn alignment(ty: SqlType) -> Datum {
    Datum::text(alignment_letter(ty))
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
