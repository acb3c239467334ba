//! Chooses the type to which values of different types are converted when they meet.

use sextant_values::{SqlType, cast, oids};

/// Releases up to 0.2.0 showed privileges as text, so the queries and views written for them mix the two.
pub fn privileges_as_text(ty: SqlType) -> SqlType {
    match ty.oid {
        oids::ACLITEM => SqlType::TEXT,
        _ if ty.oid == SqlType::ACLITEM_ARRAY.oid => SqlType::TEXT_ARRAY,
        _ => ty,
    }
}

/// Returns the type for the branches of UNION, CASE and similar constructs.
pub fn common_type(types: &[SqlType]) -> Option<SqlType> {
    cast::common_type(types)
        .or_else(|| cast::common_type(&types.iter().copied().map(privileges_as_text).collect::<Vec<_>>()))
}
