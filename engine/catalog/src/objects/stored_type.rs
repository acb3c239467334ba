//! The types of columns and domains as the catalog keeps them. An engine cannot read a catalog with a type in it that it does not know, and
//! there are such engines while a cluster is upgraded. So some types are kept as what their values are stored as, with a modifier that this
//! one never has: the type's own OID.

use sextant_values::SqlType;

/// Those, and what their values are stored as.
const MARKED: [(SqlType, SqlType); 5] = [
    (SqlType::PG_LSN, SqlType::INT8),
    (SqlType::XID8, SqlType::INT8),
    (SqlType::PG_SNAPSHOT, SqlType::TEXT),
    (SqlType::TXID_SNAPSHOT, SqlType::TEXT),
    (SqlType::REFCURSOR, SqlType::TEXT),
];

/// What is kept for a type.
pub(crate) fn to_kept(ty: SqlType) -> SqlType {
    let of = ty.element().unwrap_or(ty).oid;
    let Some((marked, kept)) = MARKED.iter().find(|(marked, _)| marked.oid == of) else { return ty };
    let kept = if ty.is_array() { kept.array().unwrap_or(*kept) } else { *kept };
    SqlType { typmod: marked.oid as i32, ..kept }
}

/// The type that is kept so.
pub fn from_kept(ty: SqlType) -> SqlType {
    let of = ty.element().unwrap_or(ty).oid;
    let is_it = |(marked, kept): &&(SqlType, SqlType)| marked.oid as i32 == ty.typmod && kept.oid == of;
    match (MARKED.iter().find(is_it), ty.is_array()) {
        (None, _) => ty,
        (Some((marked, _)), true) => marked.array().unwrap_or(ty),
        (Some((marked, _)), false) => *marked,
    }
}

#[cfg(test)]
mod tests {
    use sextant_values::oids;

    use super::*;

    #[test]
    fn types_come_back() {
        let marked = MARKED.iter().flat_map(|(ty, _)| [*ty, ty.array().unwrap()]);
        for ty in marked.chain([SqlType::INT8, SqlType::TEXT, SqlType::VARCHAR.with_length(9)]) {
            assert_eq!(from_kept(to_kept(ty)), ty);
        }
        assert_eq!(to_kept(SqlType::PG_LSN).oid, oids::INT8);
        assert_eq!(to_kept(SqlType::REFCURSOR.array().unwrap()).oid, SqlType::TEXT_ARRAY.oid);
    }
}
