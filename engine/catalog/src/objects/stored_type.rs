//! Encodes column and domain types for storage in the catalog.
//!
//! An engine cannot load a catalog that names a type it does not know, and older engines run during a rolling upgrade. Some newer
//! types are therefore stored as their underlying storage type, with their real OID as a type modifier that the storage type never
//! has.

use sextant_values::SqlType;

/// The types that older engines do not know, each with the type that is stored in its place.
const MARKED: [(SqlType, SqlType); 8] = [
    (SqlType::PG_LSN, SqlType::INT8),
    (SqlType::XID8, SqlType::INT8),
    (SqlType::PG_SNAPSHOT, SqlType::TEXT),
    (SqlType::TXID_SNAPSHOT, SqlType::TEXT),
    (SqlType::REFCURSOR, SqlType::TEXT),
    (SqlType::XML, SqlType::TEXT),
    (SqlType::ACLITEM, SqlType::TEXT),
    (SqlType::PG_NODE_TREE, SqlType::TEXT),
];

/// Returns the type to store in the catalog for `ty`.
pub(crate) fn to_stored_type(ty: SqlType) -> SqlType {
    let of = ty.element().unwrap_or(ty).oid;
    let Some((marked, kept)) = MARKED.iter().find(|(marked, _)| marked.oid == of) else { return ty };
    let kept = if ty.is_array() { kept.array().unwrap_or(*kept) } else { *kept };
    SqlType { typmod: marked.oid as i32, ..kept }
}

/// Returns the real type for a type stored in the catalog.
pub fn from_stored_type(ty: SqlType) -> SqlType {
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
        let marked = MARKED.iter().flat_map(|(ty, _)| [Some(*ty), ty.array()]).flatten();
        for ty in marked.chain([SqlType::INT8, SqlType::TEXT, SqlType::VARCHAR.with_length(9)]) {
            assert_eq!(from_stored_type(to_stored_type(ty)), ty);
        }
        assert_eq!(to_stored_type(SqlType::PG_LSN).oid, oids::INT8);
        assert_eq!(to_stored_type(SqlType::REFCURSOR.array().unwrap()).oid, SqlType::TEXT_ARRAY.oid);
    }
}
