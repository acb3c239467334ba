//! SQL types, identified by PostgreSQL's OIDs, names and type modifiers.
//!
//! The OID of a user-defined type encodes its kind, so no catalog lookup is needed:
//!
//! | OID | type |
//! | --- | --- |
//! | [`FIRST_USER_OID`] and above | an enum type |
//! | [`FIRST_USER_RANGE_OID`] + (subtype << 15) + (serial << 1) | a range type; the next OID is its multirange type |
//! | the OID of a relation + [`ROW_TYPE_OID_OFFSET`] | the relation's row type, or a composite type |
//! | any of these + [`ARRAY_TYPE_OID_OFFSET`] | the corresponding array type |
//!
//! A value of a domain has the domain's base type. An array of a domain over an array is therefore a nested
//! array, whose OID is that of the inner array type plus [`ARRAY_TYPE_OID_OFFSET`].

pub use crate::oid_ranges::{
    ARRAY_TYPE_OID_OFFSET, FIRST_USER_OID, FIRST_USER_RANGE_OID, ROW_TYPE_OID_OFFSET,
};
use crate::{Collation, IntervalFields, TextOrder, extensions};

/// A SQL type with its modifier and collation. The modifier holds the length limit of `varchar(n)` and `char(n)` (as n + 4, like
/// PostgreSQL) or the precision and scale of `numeric(p, s)`, and is -1 if there is none. An array type has the modifier and
/// collation of its elements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct SqlType {
    /// The type OID: one of [`oids`], or the OID of a user-defined type.
    pub oid: u32,
    /// The type modifier, or -1 for none.
    pub typmod: i32,
    /// The collation, which matters only for collatable types.
    pub collation: Collation,
}

/// The type category (`pg_type.typcategory`), which guides implicit conversion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TypeCategory {
    Boolean,
    /// The integer types, floats, numeric and oid.
    Number,
    /// The string types: text, varchar, char(n) and name.
    String,
    /// Dates, times and timestamps.
    DateTime,
    /// The interval type.
    Timespan,
    /// The bit and varbit types.
    BitString,
    /// The inet and cidr types.
    Network,
    /// Range and multirange types.
    Range,
    Enum,
    Array,
    /// Named composite types, including the row types of tables.
    Composite,
    /// Pseudo-types, such as anyelement and record, which appear only in function signatures.
    Pseudo,
    /// The type of a literal whose actual type is not yet resolved.
    Unknown,
    /// The geometric types, such as point and box.
    Geometric,
    /// All other types, such as bytea, uuid and json.
    Other,
}

impl TypeCategory {
    /// Returns the category letter shown in `pg_type.typcategory`.
    #[must_use]
    pub fn letter(self) -> &'static str {
        match self {
            TypeCategory::Boolean => "B",
            TypeCategory::Number => "N",
            TypeCategory::String => "S",
            TypeCategory::DateTime => "D",
            TypeCategory::Timespan => "T",
            TypeCategory::BitString => "V",
            TypeCategory::Network => "I",
            TypeCategory::Range => "R",
            TypeCategory::Enum => "E",
            TypeCategory::Array => "A",
            TypeCategory::Composite => "C",
            TypeCategory::Pseudo => "P",
            TypeCategory::Unknown => "X",
            TypeCategory::Geometric => "G",
            TypeCategory::Other => "U",
        }
    }
}

/// The description of a built-in type and its array type.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BuiltinType {
    pub(crate) oid: u32,
    /// The name in `pg_type.typname`.
    name: &'static str,
    array_name: &'static str,
    /// The name that format_type() prints.
    spelled: &'static str,
    array_spelled: &'static str,
    /// The value of `pg_type.typlen`.
    len: i16,
    class: TypeCategory,
    /// The value of `pg_type.typispreferred`: whether this is the preferred conversion target in its category.
    preferred: bool,
    /// The OID of the array type, or 0 if there is none.
    array: u32,
}

impl BuiltinType {
    pub(crate) const fn of_extension(
        oid: u32,
        [name, array_name, array_spelled]: [&'static str; 3],
    ) -> BuiltinType {
        let class = TypeCategory::Other;
        BuiltinType {
            oid,
            name,
            array_name,
            spelled: name,
            array_spelled,
            len: -1,
            class,
            preferred: false,
            array: oid + 1,
        }
    }
}

macro_rules! types {
    ($($name:ident = $oid:literal $called:literal $spelled:literal $len:literal $class:ident $preferred:literal [$array:literal];)*) => {
        /// The OIDs of the built-in types that Sextant supports, from `pg_type.dat`.
        pub mod oids {
            $(#[doc = concat!("`", $called, "`.")] pub const $name: u32 = $oid;)*
        }

        const KNOWN: &[BuiltinType] = &[$(BuiltinType {
            oid: $oid,
            name: $called,
            array_name: concat!("_", $called),
            spelled: $spelled,
            array_spelled: concat!($spelled, "[]"),
            len: $len,
            class: TypeClass::$class,
            preferred: $preferred,
            array: $array,
        }),*];

        impl SqlType {
            $(#[doc = concat!("The type `", $called, "`, without a modifier.")]
            pub const $name: SqlType = SqlType::from_oid_unchecked($oid);)*
        }
    };
}

types! {
    BOOL = 16 "bool" "boolean" 1 Boolean true [1000];
    BYTEA = 17 "bytea" "bytea" -1 Other false [1001];
    CHAR = 18 "char" "\"char\"" 1 String false [1002];
    NAME = 19 "name" "name" 64 String false [1003];
    INT8 = 20 "int8" "bigint" 8 Number false [1016];
    INT2 = 21 "int2" "smallint" 2 Number false [1005];
    INT2VECTOR = 22 "int2vector" "int2vector" -1 Array false [1006];
    INT4 = 23 "int4" "integer" 4 Number false [1007];
    REGPROC = 24 "regproc" "regproc" 4 Number false [1008];
    TEXT = 25 "text" "text" -1 String true [1009];
    OID = 26 "oid" "oid" 4 Number true [1028];
    TID = 27 "tid" "tid" 6 Other false [1010];
    XID = 28 "xid" "xid" 4 Other false [1011];
    CID = 29 "cid" "cid" 4 Other false [1012];
    OIDVECTOR = 30 "oidvector" "oidvector" -1 Array false [1013];
    JSON = 114 "json" "json" -1 Other false [199];
    XML = 142 "xml" "xml" -1 Other false [143];
    PG_NODE_TREE = 194 "pg_node_tree" "pg_node_tree" -1 String false [0];
    ACLITEM = 1033 "aclitem" "aclitem" -1 Other false [1034];
    CIDR = 650 "cidr" "cidr" -1 Network false [651];
    POINT = 600 "point" "point" 16 Geometric false [1017];
    LSEG = 601 "lseg" "lseg" 32 Geometric false [1018];
    PATH = 602 "path" "path" -1 Geometric false [1019];
    BOX = 603 "box" "box" 32 Geometric false [1020];
    POLYGON = 604 "polygon" "polygon" -1 Geometric false [1027];
    LINE = 628 "line" "line" 24 Geometric false [629];
    CIRCLE = 718 "circle" "circle" 24 Geometric false [719];
    FLOAT4 = 700 "float4" "real" 4 Number false [1021];
    FLOAT8 = 701 "float8" "double precision" 8 Number true [1022];
    MONEY = 790 "money" "money" 8 Number false [791];
    UNKNOWN = 705 "unknown" "unknown" -2 Unknown false [0];
    MACADDR8 = 774 "macaddr8" "macaddr8" 8 Other false [775];
    MACADDR = 829 "macaddr" "macaddr" 6 Other false [1040];
    INET = 869 "inet" "inet" -1 Network true [1041];
    BPCHAR = 1042 "bpchar" "character" -1 String false [1014];
    VARCHAR = 1043 "varchar" "character varying" -1 String false [1015];
    DATE = 1082 "date" "date" 4 DateTime false [1182];
    TIME = 1083 "time" "time without time zone" 8 DateTime false [1183];
    TIMESTAMP = 1114 "timestamp" "timestamp without time zone" 8 DateTime false [1115];
    TIMESTAMPTZ = 1184 "timestamptz" "timestamp with time zone" 8 DateTime true [1185];
    INTERVAL = 1186 "interval" "interval" 16 Timespan true [1187];
    TIMETZ = 1266 "timetz" "time with time zone" 12 DateTime false [1270];
    BIT = 1560 "bit" "bit" -1 BitString false [1561];
    VARBIT = 1562 "varbit" "bit varying" -1 BitString true [1563];
    NUMERIC = 1700 "numeric" "numeric" -1 Number false [1231];
    REFCURSOR = 1790 "refcursor" "refcursor" -1 Other false [2201];
    REGPROCEDURE = 2202 "regprocedure" "regprocedure" 4 Number false [2207];
    REGOPER = 2203 "regoper" "regoper" 4 Number false [2208];
    REGOPERATOR = 2204 "regoperator" "regoperator" 4 Number false [2209];
    REGCLASS = 2205 "regclass" "regclass" 4 Number false [2210];
    REGTYPE = 2206 "regtype" "regtype" 4 Number false [2211];
    RECORD = 2249 "record" "record" -1 Pseudo false [2287];
    CSTRING = 2275 "cstring" "cstring" -2 Pseudo false [1263];
    ANY = 2276 "any" "\"any\"" 4 Pseudo false [0];
    ANYARRAY = 2277 "anyarray" "anyarray" -1 Pseudo false [0];
    VOID = 2278 "void" "void" 4 Pseudo false [0];
    TRIGGER = 2279 "trigger" "trigger" 4 Pseudo false [0];
    LANGUAGE_HANDLER = 2280 "language_handler" "language_handler" 4 Pseudo false [0];
    INTERNAL = 2281 "internal" "internal" 8 Pseudo false [0];
    ANYELEMENT = 2283 "anyelement" "anyelement" 4 Pseudo false [0];
    ANYNONARRAY = 2776 "anynonarray" "anynonarray" 4 Pseudo false [0];
    UUID = 2950 "uuid" "uuid" 16 Other false [2951];
    TXID_SNAPSHOT = 2970 "txid_snapshot" "txid_snapshot" -1 Other false [2949];
    PG_LSN = 3220 "pg_lsn" "pg_lsn" 8 Other false [3221];
    ANYENUM = 3500 "anyenum" "anyenum" 4 Pseudo false [0];
    JSONB = 3802 "jsonb" "jsonb" -1 Other false [3807];
    TSVECTOR = 3614 "tsvector" "tsvector" -1 Other false [3643];
    TSQUERY = 3615 "tsquery" "tsquery" -1 Other false [3645];
    REGCONFIG = 3734 "regconfig" "regconfig" 4 Number false [3735];
    REGDICTIONARY = 3769 "regdictionary" "regdictionary" 4 Number false [3770];
    EVENT_TRIGGER = 3838 "event_trigger" "event_trigger" 4 Pseudo false [0];
    FDW_HANDLER = 3115 "fdw_handler" "fdw_handler" 4 Pseudo false [0];
    ANYRANGE = 3831 "anyrange" "anyrange" -1 Pseudo false [0];
    INT4RANGE = 3904 "int4range" "int4range" -1 Range false [3905];
    NUMRANGE = 3906 "numrange" "numrange" -1 Range false [3907];
    TSRANGE = 3908 "tsrange" "tsrange" -1 Range false [3909];
    TSTZRANGE = 3910 "tstzrange" "tstzrange" -1 Range false [3911];
    DATERANGE = 3912 "daterange" "daterange" -1 Range false [3913];
    INT8RANGE = 3926 "int8range" "int8range" -1 Range false [3927];
    JSONPATH = 4072 "jsonpath" "jsonpath" -1 Other false [4073];
    REGNAMESPACE = 4089 "regnamespace" "regnamespace" 4 Number false [4090];
    REGROLE = 4096 "regrole" "regrole" 4 Number false [4097];
    INT4MULTIRANGE = 4451 "int4multirange" "int4multirange" -1 Range false [6150];
    NUMMULTIRANGE = 4532 "nummultirange" "nummultirange" -1 Range false [6151];
    TSMULTIRANGE = 4533 "tsmultirange" "tsmultirange" -1 Range false [6152];
    TSTZMULTIRANGE = 4534 "tstzmultirange" "tstzmultirange" -1 Range false [6153];
    DATEMULTIRANGE = 4535 "datemultirange" "datemultirange" -1 Range false [6155];
    INT8MULTIRANGE = 4536 "int8multirange" "int8multirange" -1 Range false [6157];
    ANYMULTIRANGE = 4537 "anymultirange" "anymultirange" -1 Pseudo false [0];
    HSTORE = 6196 "hstore" "hstore" -1 Other false [6197];
    CITEXT = 6198 "citext" "citext" -1 String false [6199];
    PG_SNAPSHOT = 5038 "pg_snapshot" "pg_snapshot" -1 Other false [5039];
    XID8 = 5069 "xid8" "xid8" 8 Other false [271];
    ANYCOMPATIBLE = 5077 "anycompatible" "anycompatible" 4 Pseudo false [0];
    ANYCOMPATIBLEARRAY = 5078 "anycompatiblearray" "anycompatiblearray" -1 Pseudo false [0];
    ANYCOMPATIBLENONARRAY = 5079 "anycompatiblenonarray" "anycompatiblenonarray" 4 Pseudo false [0];
    ANYCOMPATIBLERANGE = 5080 "anycompatiblerange" "anycompatiblerange" -1 Pseudo false [0];
    ANYCOMPATIBLEMULTIRANGE = 4538 "anycompatiblemultirange" "anycompatiblemultirange" -1 Pseudo false [0];
}

/// The entries of `KNOWN`, followed by the types of [`extensions::ALL`].
static WITH_EXTENSIONS: [BuiltinType; KNOWN.len() + extensions::TYPE_COUNT] = {
    let mut all = [KNOWN[0]; KNOWN.len() + extensions::TYPE_COUNT];
    let mut n = 0;
    while n < all.len() {
        all[n] = if n < KNOWN.len() { KNOWN[n] } else { extensions::nth_type(n - KNOWN.len()).names };
        n += 1;
    }
    all
};

/// Maps a type's OID to its 1-based index in `WITH_EXTENSIONS`. The top bit is set for array types.
static BUILTIN_INDEX_BY_OID: [u8; FIRST_USER_OID as usize] = {
    assert!(WITH_EXTENSIONS.len() < 0x80);
    let mut places = [0; FIRST_USER_OID as usize];
    let mut n = 0;
    while n < WITH_EXTENSIONS.len() {
        let BuiltinType { oid, array, .. } = WITH_EXTENSIONS[n];
        assert!(places[oid as usize] == 0, "two types have the same OID");
        places[oid as usize] = n as u8 + 1;
        if array != 0 {
            places[array as usize] = (n as u8 + 1) | 0x80;
        }
        n += 1;
    }
    places
};

/// Looks up a built-in type by OID. The flag is true if the OID is that of the entry's array type.
#[inline]
fn known(oid: u32) -> Option<(&'static BuiltinType, bool)> {
    let place = *BUILTIN_INDEX_BY_OID.get(oid as usize)?;
    let n = usize::from(place & 0x7f).checked_sub(1)?;
    Some((&WITH_EXTENSIONS[n], place & 0x80 != 0))
}

impl SqlType {
    /// The type `text[]`.
    pub const TEXT_ARRAY: SqlType = SqlType::from_oid_unchecked(1009);

    /// The type `aclitem[]`.
    pub const ACLITEM_ARRAY: SqlType = SqlType::from_oid_unchecked(1034);
    /// The type `integer[]`.
    pub const INT4_ARRAY: SqlType = SqlType::from_oid_unchecked(1007);
    /// The type `real[]`.
    pub const FLOAT4_ARRAY: SqlType = SqlType::from_oid_unchecked(1021);
    /// The type `double precision[]`.
    pub const FLOAT8_ARRAY: SqlType = SqlType::from_oid_unchecked(1022);
    /// The type `numeric[]`.
    pub const NUMERIC_ARRAY: SqlType = SqlType::from_oid_unchecked(1231);
    /// The type `xml[]`.
    pub const XML_ARRAY: SqlType = SqlType::from_oid_unchecked(143);

    /// Returns the type with the given OID and no modifier.
    #[inline]
    #[must_use]
    pub const fn from_oid_unchecked(oid: u32) -> SqlType {
        SqlType { oid, typmod: -1, collation: Collation::NONE }
    }

    /// Returns the built-in type with the given OID, if Sextant supports it.
    #[must_use]
    pub fn from_oid(oid: u32) -> Option<SqlType> {
        known(oid).map(|_| SqlType::from_oid_unchecked(oid))
    }

    /// Like [`SqlType::from_oid`], but also accepts the OIDs of user-defined composite and array types.
    #[must_use]
    pub fn from_stored_oid(oid: u32) -> Option<SqlType> {
        SqlType::from_oid(oid).or((ROW_TYPE_OID_OFFSET..2 * ARRAY_TYPE_OID_OFFSET)
            .contains(&oid)
            .then_some(SqlType::from_oid_unchecked(oid)))
    }

    /// Looks up a built-in type by its `pg_type` name, such as `int4`, `bpchar` or `_int4`. The types of [`extensions::ALL`] are
    /// not found, because their names are free until the extension is installed.
    #[must_use]
    pub fn from_name(name: &str) -> Option<SqlType> {
        let by_name = |k: &&BuiltinType| k.name == name || (k.array != 0 && k.array_name == name);
        let found = KNOWN.iter().find(by_name)?;
        Some(SqlType::from_oid_unchecked(if found.name == name { found.oid } else { found.array }))
    }

    /// Iterates over all built-in types with their `pg_type` names.
    pub fn all() -> impl Iterator<Item = (SqlType, &'static str)> {
        let arrays = KNOWN
            .iter()
            .filter(|k| k.array != 0)
            .map(|k| (SqlType::from_oid_unchecked(k.array), k.array_name));
        KNOWN.iter().map(|k| (SqlType::from_oid_unchecked(k.oid), k.name)).chain(arrays)
    }

    /// Like [`SqlType::all`], followed by the types of [`extensions::ALL`].
    pub fn all_with_extensions() -> impl Iterator<Item = (SqlType, &'static str)> {
        let defined =
            extensions::types().flat_map(|(_, ty)| [Some(ty.sql_type()), ty.sql_type().array()]).flatten();
        SqlType::all().chain(defined.map(|ty| (ty, ty.catalog_name())))
    }

    /// Returns the type without its modifier.
    #[inline]
    #[must_use]
    pub const fn without_modifier(self) -> SqlType {
        SqlType { typmod: -1, ..self }
    }

    /// Whether the type supports collations, as string types and their arrays do.
    #[must_use]
    pub fn is_collatable(self) -> bool {
        self.oid != oids::CHAR && self.category() == TypeCategory::String
            || self.element().is_some_and(SqlType::is_collatable)
    }

    /// Returns the type with the given collation. A non-collatable type is returned unchanged.
    #[must_use]
    pub fn with_collation(self, collation: Collation) -> SqlType {
        if collation == self.collation || !self.is_collatable() {
            self
        } else {
            SqlType { collation, ..self }
        }
    }

    /// Returns the type to use for equality tests. A deterministic collation is dropped, because a byte comparison has the same
    /// result.
    #[inline]
    #[must_use]
    pub fn for_equality_comparison(self) -> SqlType {
        match self.collation.order.is_deterministic() {
            true => SqlType { collation: Collation::NONE, ..self },
            false => self,
        }
    }

    /// Whether the collations of both types consider the same pairs of strings equal.
    #[must_use]
    pub fn has_same_equality(self, other: SqlType) -> bool {
        let (own, other) = (self.collation.order, other.collation.order);
        own == other || (own.is_deterministic() && other.is_deterministic())
    }

    /// Returns the sort order of the type's collation.
    #[inline]
    #[must_use]
    pub fn text_order(self) -> TextOrder {
        self.collation.order
    }

    /// Returns the array type with this element type, or `None` if this is an array or has no array type.
    #[must_use]
    pub fn array(self) -> Option<SqlType> {
        let oid = match known(self.oid) {
            Some((of, false)) if of.array != 0 => of.array,
            None if (FIRST_USER_OID..ARRAY_TYPE_OID_OFFSET).contains(&self.oid) => {
                self.oid + ARRAY_TYPE_OID_OFFSET
            }
            _ => return None,
        };
        Some(SqlType { oid, ..self })
    }

    /// Like [`SqlType::array`], for a domain with this base type, which may itself be an array.
    #[must_use]
    pub fn array_of_domain(self) -> Option<SqlType> {
        if self.is_array() && self.array().is_none() && !self.is_nested_array() {
            return Some(SqlType { oid: self.oid.checked_add(ARRAY_TYPE_OID_OFFSET)?, ..self });
        }
        self.array()
    }

    /// Whether this is an array of a domain over an array.
    #[must_use]
    pub fn is_nested_array(self) -> bool {
        self.oid >= ARRAY_TYPE_OID_OFFSET && self.element().is_some_and(SqlType::is_array)
    }

    /// Returns the element type, or `None` if this is not an array type.
    #[must_use]
    pub fn element(self) -> Option<SqlType> {
        let oid = match known(self.oid) {
            Some((of, true)) => of.oid,
            Some((of, false)) if of.oid == oids::INT2VECTOR => oids::INT2,
            Some((of, false)) if of.oid == oids::OIDVECTOR => oids::OID,
            None if self.oid >= ARRAY_TYPE_OID_OFFSET => self.oid - ARRAY_TYPE_OID_OFFSET,
            _ => return None,
        };
        Some(SqlType { oid, ..self })
    }

    /// Whether this is int2vector or oidvector, which are 0-based arrays written without braces.
    #[must_use]
    pub fn is_int2vector_or_oidvector(self) -> bool {
        matches!(self.oid, oids::INT2VECTOR | oids::OIDVECTOR)
    }

    #[inline]
    #[must_use]
    pub fn is_array(self) -> bool {
        self.element().is_some()
    }

    /// Returns the type with the length modifier of `varchar(n)` or `char(n)`.
    #[must_use]
    pub fn with_length(self, characters: u32) -> SqlType {
        SqlType { typmod: i32::try_from(characters).map_or(i32::MAX, |n| n.saturating_add(4)), ..self }
    }

    /// Returns the type with the modifier of `numeric(precision, scale)`. As in PostgreSQL, the scale is packed as a signed 11-bit
    /// field.
    #[must_use]
    pub fn with_precision(self, precision: u16, scale: i16) -> SqlType {
        SqlType { typmod: ((i32::from(precision) << 16) | (i32::from(scale) & 0x7ff)) + 4, ..self }
    }

    /// Returns the length limit of `varchar(n)` or `char(n)`, in characters.
    #[must_use]
    pub fn max_characters(self) -> Option<usize> {
        match self.oid {
            oids::VARCHAR | oids::BPCHAR => usize::try_from(self.typmod.checked_sub(4)?).ok(),
            _ => None,
        }
    }

    /// Whether this is `char(n)`, whose values are stored without their padding. `bpchar` without a length keeps its trailing blanks.
    #[inline]
    #[must_use]
    pub fn is_blank_padded(self) -> bool {
        self.oid == oids::BPCHAR && self.typmod >= 0
    }

    /// Returns the precision and scale of `numeric(p, s)`.
    #[must_use]
    pub fn precision_and_scale(self) -> Option<(u16, i16)> {
        if self.oid != oids::NUMERIC || self.typmod < 4 {
            return None;
        }
        let packed = self.typmod - 4;
        let scale = ((packed & 0x7ff) ^ 1024) - 1024;
        Some((((packed >> 16) & 0xffff) as u16, scale as i16))
    }

    /// Returns the type with a fractional-second precision, as in `timestamp(digits)`. The precision is capped at 6.
    #[must_use]
    pub fn with_time_precision(self, digits: u64) -> SqlType {
        SqlType { typmod: digits.min(6) as i32, ..self }
    }

    /// Returns the fractional-second precision of a time or timestamp type, if it has one.
    #[must_use]
    pub fn time_precision(self) -> Option<u32> {
        match self.oid {
            oids::TIMESTAMP | oids::TIMESTAMPTZ | oids::TIME | oids::TIMETZ => {
                u32::try_from(self.typmod).ok()
            }
            _ => None,
        }
    }

    /// Returns the length of `bit(n)`, or the maximum length of `varbit(n)`.
    #[must_use]
    pub fn bit_length(self) -> Option<u32> {
        match self.oid {
            oids::BIT | oids::VARBIT => u32::try_from(self.typmod).ok(),
            _ => None,
        }
    }

    /// Whether this is an enum type. Domains share the OID range but do not occur here, because their values have the base type.
    #[inline]
    #[must_use]
    pub fn is_enum(self) -> bool {
        (FIRST_USER_OID..FIRST_USER_RANGE_OID).contains(&self.oid)
    }

    /// Whether this is a user-defined range or multirange type.
    #[inline]
    #[must_use]
    pub fn is_user_range(self) -> bool {
        (FIRST_USER_RANGE_OID..ROW_TYPE_OID_OFFSET).contains(&self.oid)
    }

    /// Whether this is a named composite type, including the row type of a relation.
    #[inline]
    #[must_use]
    pub fn is_composite(self) -> bool {
        (ROW_TYPE_OID_OFFSET..ARRAY_TYPE_OID_OFFSET).contains(&self.oid)
    }

    /// Whether this is a composite type or `record`.
    #[inline]
    #[must_use]
    pub fn is_row(self) -> bool {
        self.oid == oids::RECORD || self.is_composite()
    }

    /// Whether values are held as an OID, which is true of oid, xid, cid and the reg* types.
    #[must_use]
    pub fn is_oid(self) -> bool {
        matches!(self.oid, oids::OID | oids::XID | oids::CID) || self.is_oid_alias()
    }

    /// Whether this is `cstring`, its array type or `internal`. They exist for the input and output functions of types,
    /// and no stored definition may have them.
    #[must_use]
    pub fn is_for_type_functions(self) -> bool {
        matches!(self.element().unwrap_or(self).oid, oids::CSTRING | oids::INTERNAL)
    }

    /// Whether this is `pg_snapshot` or `txid_snapshot`.
    #[must_use]
    pub fn is_snapshot(self) -> bool {
        matches!(self.oid, oids::PG_SNAPSHOT | oids::TXID_SNAPSHOT)
    }

    /// Returns the character that separates values of this type in the text of an array, as in `typdelim`.
    #[must_use]
    pub fn array_delimiter(self) -> char {
        match self.oid {
            oids::BOX => ';',
            oid if oid == SqlType::GEOMETRY.oid || oid == SqlType::GEOGRAPHY.oid => ':',
            _ => ',',
        }
    }

    /// Whether this is regclass or another reg* type, which displays an OID as a name.
    #[must_use]
    pub fn is_oid_alias(self) -> bool {
        matches!(
            self.oid,
            oids::REGCLASS
                | oids::REGPROC
                | oids::REGTYPE
                | oids::REGPROCEDURE
                | oids::REGOPER
                | oids::REGOPERATOR
                | oids::REGNAMESPACE
                | oids::REGROLE
                | oids::REGCONFIG
                | oids::REGDICTIONARY
        )
    }

    /// Whether this is regoper or regoperator, for which `-` is an operator name rather than OID 0.
    #[must_use]
    pub fn is_operator_oid_alias(self) -> bool {
        matches!(self.oid, oids::REGOPER | oids::REGOPERATOR)
    }

    /// Returns `pg_type.typlen`, as needed for RowDescription: the size of a value in bytes, or -1 if it varies.
    #[inline]
    #[must_use]
    #[allow(clippy::len_without_is_empty, reason = "it is the size of a value, not of a collection")]
    pub fn len(self) -> i16 {
        match known(self.oid) {
            Some((of, false)) => of.len,
            None if self.is_enum() => 4,
            _ => -1,
        }
    }

    /// Whether the type is stored as a fixed-size column.
    #[inline]
    #[must_use]
    pub fn is_fixed_length(self) -> bool {
        match known(self.oid) {
            Some((of, false)) if of.len > 0 => {
                of.class != TypeCategory::Geometric
                    && !matches!(self.oid, oids::NAME | oids::CHAR | oids::TID)
            }
            Some(_) => false,
            None => self.is_enum(),
        }
    }

    /// Returns the type category.
    #[must_use]
    pub fn category(self) -> TypeCategory {
        match known(self.oid) {
            Some((of, false)) => of.class,
            Some((_, true)) => TypeCategory::Array,
            None if self.is_enum() => TypeCategory::Enum,
            None if self.is_user_range() => TypeCategory::Range,
            None if self.is_composite() => TypeCategory::Composite,
            None => TypeCategory::Array,
        }
    }

    /// Whether this is the preferred type of its category (`pg_type.typispreferred`).
    #[must_use]
    pub fn is_preferred(self) -> bool {
        known(self.oid).is_some_and(|(of, is_array)| of.preferred && !is_array)
    }

    /// Returns the name in `pg_type.typname`, such as `int4`.
    #[must_use]
    pub fn catalog_name(self) -> &'static str {
        match known(self.oid) {
            Some((of, true)) => of.array_name,
            Some((of, false)) => of.name,
            None => "???",
        }
    }

    /// Returns the name without a modifier, as in error messages and format_type(), such as `integer`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match known(self.oid) {
            Some((of, true)) => of.array_spelled,
            Some((of, false)) => of.spelled,
            None => "???",
        }
    }

    /// Returns the name with its modifier, as format_type() does, such as `character(84)`.
    #[must_use]
    pub fn name_with_modifier(self) -> String {
        if let Some(element) = self.element().filter(|_| !self.is_int2vector_or_oidvector()) {
            return element.name_with_modifier() + "[]";
        }
        if let Some(n) = self.max_characters() {
            return format!("{}({n})", self.name());
        }
        if let Some(n) = self.bit_length() {
            return format!("{}({n})", self.name());
        }
        if let Some(modifiers) = self.named_modifiers() {
            return self.name().to_owned() + &(modifiers.show)(self);
        }
        if self.typmod >= 0 && self.descriptor().is_some() {
            return format!("{}({})", self.name(), self.typmod);
        }
        if self.oid == oids::INTERVAL {
            return format!("interval{}", IntervalFields::of(self).type_name_suffix());
        }
        if let Some(digits) = self.time_precision() {
            let (word, rest) = self.name().split_once(' ').unwrap_or((self.name(), ""));
            return format!("{word}({digits}) {rest}");
        }
        match self.precision_and_scale() {
            Some((p, s)) => format!("numeric({p},{s})"),
            None => self.name().to_owned(),
        }
    }

    /// Whether this is a string type, such as text, varchar, char(n), name or "char".
    #[must_use]
    pub fn is_string(self) -> bool {
        self.category() == TypeCategory::String
    }

    /// Whether this is char(n) or citext, whose comparison ignores trailing spaces or letter case.
    #[must_use]
    pub fn is_bpchar_or_citext(self) -> bool {
        matches!(self.oid, oids::BPCHAR | oids::CITEXT)
    }

    /// Whether the type supports comparison. json and some other types have no equality operator.
    #[must_use]
    pub fn is_comparable(self) -> bool {
        match self.element() {
            Some(element) => element.is_comparable(),
            None => {
                let has_none = matches!(self.oid, oids::JSON | oids::JSONPATH | oids::REFCURSOR | oids::XML)
                    || self.is_for_type_functions()
                    || self.is_snapshot()
                    || extensions::type_by_oid(self.oid).is_some_and(|(_, ty)| !ty.is_comparable);
                !has_none && self.category() != TypeCategory::Geometric
            }
        }
    }

    /// Whether binary data that names the type `sent` may be read as this type. Only built-in types have the same OID in all servers.
    pub(crate) fn accepts_binary_oid(self, sent: u32) -> bool {
        sent == self.oid || sent.max(self.oid) >= extensions::FIRST_TYPE_OID
    }
}

/// Returns the rank of a numeric type. A type is implicitly castable to any type of higher rank.
pub fn numeric_promotion_rank(oid: u32) -> Option<u8> {
    Some(match oid {
        oids::INT2 => 1,
        oids::INT4 => 2,
        oids::INT8 => 3,
        oids::NUMERIC => 4,
        oids::FLOAT4 => 5,
        oids::FLOAT8 => 6,
        _ => return None,
    })
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `ARRAY_TYPE_OID_OFFSET`")]
pub use self::ARRAY_TYPE_OID_OFFSET as ARRAY_OF;
#[deprecated(since = "0.3.0", note = "renamed to `ROW_TYPE_OID_OFFSET`")]
pub use self::ROW_TYPE_OID_OFFSET as ROW_OF;
#[deprecated(since = "0.3.0", note = "renamed to `TypeCategory`")]
pub use self::TypeCategory as TypeClass;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modifiers_are_packed_as_postgresql_packs_them() {
        assert_eq!(SqlType::VARCHAR.with_length(10).typmod, 14);
        assert_eq!(SqlType::BPCHAR.with_length(84).name_with_modifier(), "character(84)");
        let n = SqlType::NUMERIC.with_precision(10, 2);
        assert_eq!(n.typmod, 655_366);
        assert_eq!(n.precision_and_scale(), Some((10, 2)));
        assert_eq!(n.name_with_modifier(), "numeric(10,2)");
        assert_eq!(SqlType::NUMERIC.with_precision(3, -6).precision_and_scale(), Some((3, -6)));
        assert_eq!(SqlType::TIMESTAMP.with_time_precision(3).typmod, 3);
        assert_eq!(
            SqlType::TIMESTAMPTZ.with_time_precision(9).name_with_modifier(),
            "timestamp(6) with time zone"
        );
        assert_eq!(SqlType::INT4.max_characters(), None);
        assert_eq!(SqlType::TEXT.name_with_modifier(), "text");
    }

    #[test]
    fn arrays_know_their_elements() {
        let texts = SqlType::VARCHAR.with_length(3).array().unwrap();
        assert_eq!((texts.oid, texts.name_with_modifier().as_str()), (1015, "character varying(3)[]"));
        assert_eq!(texts.element(), Some(SqlType::VARCHAR.with_length(3)));
        assert_eq!(texts.array(), None, "arrays of arrays are arrays of several dimensions");
        assert_eq!(SqlType::from_name("_int4"), SqlType::INT4.array());
        for oid in [20_000, 20_000 + ROW_TYPE_OID_OFFSET] {
            let (of, array) =
                (SqlType::from_oid_unchecked(oid), SqlType::from_oid_unchecked(oid + ARRAY_TYPE_OID_OFFSET));
            assert_eq!((of.array(), array.element()), (Some(array), Some(of)));
            assert_eq!(array.category(), TypeCategory::Array);
        }
        for (ty, name) in SqlType::all() {
            assert_eq!(SqlType::from_name(name), Some(ty));
            assert_eq!(ty.array().and_then(SqlType::element).unwrap_or(ty), ty);
        }
    }
}
