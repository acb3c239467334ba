//! The ranges of the OIDs of user-defined objects. [`types`](crate::types) describes how a type's OID encodes its kind.

/// The first OID of user-defined objects, like PostgreSQL's `FirstNormalObjectId`.
pub const FIRST_USER_OID: u32 = 16_384;
/// The first OID of user-defined range types. The catalog allocates only lower OIDs.
pub const FIRST_USER_RANGE_OID: u32 = 1 << 28;
/// The offset added to a relation's OID to form the OID of its row type.
pub const ROW_TYPE_OID_OFFSET: u32 = 1 << 29;
/// The offset added to a user-defined type's OID to form the OID of its array type.
pub const ARRAY_TYPE_OID_OFFSET: u32 = 1 << 30;
