//! The OIDs and columns of the system tables, which use PostgreSQL's names wherever it has an equivalent.
//!
//! These columns do not exist in PostgreSQL: `pg_class.relroot` (the root page of the relation's tree), `pg_sequence.seqowner` and
//! `seqownatt` (the column that owns the sequence, which PostgreSQL records in pg_depend), and `pg_enum.enumkey` (a label's
//! encoding in index keys). Columns that are arrays in PostgreSQL are stored as text, and `sextant_system_views` presents them as
//! PostgreSQL does. The tables that format 16 added are in `object_tables`.

use sextant_values::{Datum, SqlType};

use crate::{object_tables, replication_tables};

/// The static definition of a system table.
#[derive(Debug)]
pub struct SystemTable {
    pub oid: u32,
    pub name: &'static str,
    pub columns: &'static [(&'static str, SqlType)],
    pub indexes: &'static [SystemIndex],
}

/// The static definition of an index on a system table. All such indexes are unique.
#[derive(Debug)]
pub struct SystemIndex {
    pub oid: u32,
    pub name: &'static str,
    pub column_names: &'static [&'static str],
}

pub(crate) const fn index(oid: u32, name: &'static str, columns: &'static [&'static str]) -> SystemIndex {
    SystemIndex { oid, name, column_names: columns }
}

pub(crate) const BOOL: SqlType = SqlType::BOOL;
pub(crate) const CHAR: SqlType = SqlType::CHAR;
pub(crate) const NAME: SqlType = SqlType::NAME;
pub(crate) const OID: SqlType = SqlType::OID;
pub(crate) const INT2: SqlType = SqlType::INT2;
const INT4: SqlType = SqlType::INT4;
const INT8: SqlType = SqlType::INT8;
pub(crate) const TEXT: SqlType = SqlType::TEXT;

pub static PG_CLASS: SystemTable = SystemTable {
    oid: 1259,
    name: "pg_class",
    columns: &[
        ("oid", OID),
        ("relname", NAME),
        ("relnamespace", OID),
        ("reltype", OID),
        ("reloftype", OID),
        ("relowner", OID),
        ("relam", OID),
        ("relfilenode", OID),
        ("reltablespace", OID),
        ("relpages", INT4),
        ("reltuples", SqlType::FLOAT4),
        ("reltoastrelid", OID),
        ("relhasindex", BOOL),
        ("relisshared", BOOL),
        ("relpersistence", CHAR),
        ("relkind", CHAR),
        ("relnatts", INT2),
        ("relchecks", INT2),
        ("relhasrules", BOOL),
        ("relhastriggers", BOOL),
        ("relhassubclass", BOOL),
        ("relrowsecurity", BOOL),
        ("relforcerowsecurity", BOOL),
        ("relispopulated", BOOL),
        ("relreplident", CHAR),
        ("relispartition", BOOL),
        ("reloptions", TEXT),
        ("relroot", INT8),
    ],
    indexes: &[
        index(2662, "pg_class_oid_index", &["oid"]),
        index(2663, "pg_class_relname_nsp_index", &["relname", "relnamespace"]),
    ],
};

pub(crate) static PG_ATTRIBUTE: SystemTable = SystemTable {
    oid: 1249,
    name: "pg_attribute",
    columns: &[
        ("attrelid", OID),
        ("attname", NAME),
        ("atttypid", OID),
        ("attstattarget", INT4),
        ("attlen", INT2),
        ("attnum", INT2),
        ("attndims", INT4),
        ("atttypmod", INT4),
        ("attbyval", BOOL),
        ("attalign", CHAR),
        ("attstorage", CHAR),
        ("attcompression", CHAR),
        ("attnotnull", BOOL),
        ("atthasdef", BOOL),
        ("atthasmissing", BOOL),
        ("attidentity", CHAR),
        ("attgenerated", CHAR),
        ("attisdropped", BOOL),
        ("attislocal", BOOL),
        ("attinhcount", INT4),
        ("attcollation", OID),
        ("attmissingval", TEXT),
    ],
    indexes: &[index(2659, "pg_attribute_relid_attnum_index", &["attrelid", "attnum"])],
};

pub(crate) static PG_NAMESPACE: SystemTable = SystemTable {
    oid: 2615,
    name: "pg_namespace",
    columns: &[("oid", OID), ("nspname", NAME), ("nspowner", OID), ("nspacl", TEXT)],
    indexes: &[
        index(2684, "pg_namespace_nspname_index", &["nspname"]),
        index(2685, "pg_namespace_oid_index", &["oid"]),
    ],
};

pub(crate) static PG_INDEX: SystemTable = SystemTable {
    oid: 2610,
    name: "pg_index",
    columns: &[
        ("indexrelid", OID),
        ("indrelid", OID),
        ("indnatts", INT2),
        ("indnkeyatts", INT2),
        ("indisunique", BOOL),
        ("indnullsnotdistinct", BOOL),
        ("indisprimary", BOOL),
        ("indisexclusion", BOOL),
        ("indimmediate", BOOL),
        ("indisclustered", BOOL),
        ("indisvalid", BOOL),
        ("indcheckxmin", BOOL),
        ("indisready", BOOL),
        ("indislive", BOOL),
        ("indisreplident", BOOL),
        ("indkey", TEXT),
        ("indoption", TEXT),
        ("indexprs", TEXT),
        ("indpred", TEXT),
    ],
    indexes: &[index(2679, "pg_index_indexrelid_index", &["indexrelid"])],
};

pub(crate) static PG_CONSTRAINT: SystemTable = SystemTable {
    oid: 2606,
    name: "pg_constraint",
    columns: &[
        ("oid", OID),
        ("conname", NAME),
        ("connamespace", OID),
        ("contype", CHAR),
        ("condeferrable", BOOL),
        ("condeferred", BOOL),
        ("convalidated", BOOL),
        ("conrelid", OID),
        ("contypid", OID),
        ("conindid", OID),
        ("conparentid", OID),
        ("confrelid", OID),
        ("confupdtype", CHAR),
        ("confdeltype", CHAR),
        ("confmatchtype", CHAR),
        ("conislocal", BOOL),
        ("coninhcount", INT4),
        ("connoinherit", BOOL),
        ("conkey", TEXT),
        ("confkey", TEXT),
        ("conbin", TEXT),
    ],
    indexes: &[
        index(2667, "pg_constraint_oid_index", &["oid"]),
        index(2665, "pg_constraint_conrelid_contypid_conname_index", &["conrelid", "contypid", "conname"]),
    ],
};

pub(crate) static PG_ATTRDEF: SystemTable = SystemTable {
    oid: 2604,
    name: "pg_attrdef",
    columns: &[("oid", OID), ("adrelid", OID), ("adnum", INT2), ("adbin", TEXT)],
    indexes: &[index(2656, "pg_attrdef_adrelid_adnum_index", &["adrelid", "adnum"])],
};

pub(crate) static PG_SEQUENCE: SystemTable = SystemTable {
    oid: 2224,
    name: "pg_sequence",
    columns: &[
        ("seqrelid", OID),
        ("seqtypid", OID),
        ("seqstart", INT8),
        ("seqincrement", INT8),
        ("seqmax", INT8),
        ("seqmin", INT8),
        ("seqcache", INT8),
        ("seqcycle", BOOL),
        ("seqowner", OID),
        ("seqownatt", INT2),
    ],
    indexes: &[index(5002, "pg_sequence_seqrelid_index", &["seqrelid"])],
};

pub(crate) static PG_TYPE: SystemTable = SystemTable {
    oid: 1247,
    name: "pg_type",
    columns: &[
        ("oid", OID),
        ("typname", NAME),
        ("typnamespace", OID),
        ("typowner", OID),
        ("typlen", INT2),
        ("typbyval", BOOL),
        ("typtype", CHAR),
        ("typcategory", CHAR),
        ("typispreferred", BOOL),
        ("typisdefined", BOOL),
        ("typdelim", CHAR),
        ("typrelid", OID),
        ("typelem", OID),
        ("typarray", OID),
        ("typnotnull", BOOL),
        ("typbasetype", OID),
        ("typtypmod", INT4),
        ("typndims", INT4),
        ("typcollation", OID),
        ("typdefault", TEXT),
    ],
    indexes: &[
        index(2703, "pg_type_oid_index", &["oid"]),
        index(2704, "pg_type_typname_nsp_index", &["typname", "typnamespace"]),
    ],
};

pub(crate) static PG_REWRITE: SystemTable = SystemTable {
    oid: 2618,
    name: "pg_rewrite",
    columns: &[
        ("oid", OID),
        ("rulename", NAME),
        ("ev_class", OID),
        ("ev_type", CHAR),
        ("ev_enabled", CHAR),
        ("is_instead", BOOL),
        ("ev_qual", TEXT),
        ("ev_action", TEXT),
    ],
    indexes: &[index(2693, "pg_rewrite_rel_rulename_index", &["ev_class", "rulename"])],
};

pub(crate) static PG_ENUM: SystemTable = SystemTable {
    oid: 3501,
    name: "pg_enum",
    columns: &[
        ("oid", OID),
        ("enumtypid", OID),
        ("enumsortorder", SqlType::FLOAT4),
        ("enumlabel", NAME),
        ("enumkey", SqlType::BYTEA),
    ],
    indexes: &[
        index(3502, "pg_enum_oid_index", &["oid"]),
        index(3503, "pg_enum_typid_label_index", &["enumtypid", "enumlabel"]),
    ],
};

pub(crate) static PG_DESCRIPTION: SystemTable = SystemTable {
    oid: 2609,
    name: "pg_description",
    columns: &[("objoid", OID), ("classoid", OID), ("objsubid", INT4), ("description", TEXT)],
    indexes: &[index(2675, "pg_description_o_c_o_index", &["objoid", "classoid", "objsubid"])],
};

pub(crate) static PG_PARTITIONED_TABLE: SystemTable = SystemTable {
    oid: 3350,
    name: "pg_partitioned_table",
    columns: &[
        ("partrelid", OID),
        ("partstrat", CHAR),
        ("partnatts", INT2),
        ("partattrs", TEXT),
        ("partexprs", TEXT),
    ],
    indexes: &[index(3351, "pg_partitioned_table_partrelid_index", &["partrelid"])],
};

/// The parents of child tables and partitions. `inhbound` is the partition bound, which PostgreSQL stores in pg_class.
pub(crate) static PG_INHERITS: SystemTable = SystemTable {
    oid: 2611,
    name: "pg_inherits",
    columns: &[
        ("inhrelid", OID),
        ("inhparent", OID),
        ("inhseqno", INT4),
        ("inhdetachpending", BOOL),
        ("inhbound", TEXT),
    ],
    indexes: &[index(2680, "pg_inherits_relid_seqno_index", &["inhrelid", "inhseqno"])],
};

/// The user-defined routines. `proargmodes` has one letter per parameter. Parameter names, defaults and settings are JSON lists,
/// as is `prosqlbody`, which holds the statements parsed at creation.
pub(crate) static PG_PROC: SystemTable = SystemTable {
    oid: 1255,
    name: "pg_proc",
    columns: &[
        ("oid", OID),
        ("proname", NAME),
        ("pronamespace", OID),
        ("proowner", OID),
        ("prolang", OID),
        ("procost", SqlType::FLOAT4),
        ("prorows", SqlType::FLOAT4),
        ("prokind", CHAR),
        ("prosecdef", BOOL),
        ("proleakproof", BOOL),
        ("proisstrict", BOOL),
        ("proretset", BOOL),
        ("provolatile", CHAR),
        ("proparallel", CHAR),
        ("pronargs", INT2),
        ("pronargdefaults", INT2),
        ("prorettype", OID),
        ("proargtypes", TEXT),
        ("proallargtypes", TEXT),
        ("proargmodes", TEXT),
        ("proargnames", TEXT),
        ("proargdefaults", TEXT),
        ("prosrc", TEXT),
        ("prosqlbody", TEXT),
        ("proconfig", TEXT),
    ],
    indexes: &[
        index(2690, "pg_proc_oid_index", &["oid"]),
        index(2691, "pg_proc_proname_args_nsp_index", &["proname", "proargtypes", "pronamespace"]),
    ],
};

/// The triggers. `tgargs` is a JSON list.
pub(crate) static PG_TRIGGER: SystemTable = SystemTable {
    oid: 2620,
    name: "pg_trigger",
    columns: &[
        ("oid", OID),
        ("tgrelid", OID),
        ("tgparentid", OID),
        ("tgname", NAME),
        ("tgfoid", OID),
        ("tgtype", INT2),
        ("tgenabled", CHAR),
        ("tgisinternal", BOOL),
        ("tgconstrrelid", OID),
        ("tgconstrindid", OID),
        ("tgconstraint", OID),
        ("tgdeferrable", BOOL),
        ("tginitdeferred", BOOL),
        ("tgnargs", INT2),
        ("tgattr", TEXT),
        ("tgargs", TEXT),
        ("tgqual", TEXT),
        ("tgoldtable", TEXT),
        ("tgnewtable", TEXT),
    ],
    indexes: &[
        index(2702, "pg_trigger_oid_index", &["oid"]),
        index(2701, "pg_trigger_tgrelid_tgname_index", &["tgrelid", "tgname"]),
    ],
};

pub static PG_AUTHID: SystemTable = SystemTable {
    oid: 1260,
    name: "pg_authid",
    columns: &[
        ("oid", OID),
        ("rolname", NAME),
        ("rolsuper", BOOL),
        ("rolinherit", BOOL),
        ("rolcreaterole", BOOL),
        ("rolcreatedb", BOOL),
        ("rolcanlogin", BOOL),
        ("rolreplication", BOOL),
        ("rolbypassrls", BOOL),
        ("rolconnlimit", INT4),
        ("rolpassword", TEXT),
        ("rolvaliduntil", SqlType::TIMESTAMPTZ),
    ],
    indexes: &[
        index(2677, "pg_authid_oid_index", &["oid"]),
        index(2676, "pg_authid_rolname_index", &["rolname"]),
    ],
};

pub(crate) static PG_AUTH_MEMBERS: SystemTable = SystemTable {
    oid: 1261,
    name: "pg_auth_members",
    columns: &[("roleid", OID), ("member", OID), ("grantor", OID), ("admin_option", BOOL)],
    indexes: &[index(2694, "pg_auth_members_role_member_index", &["roleid", "member"])],
};

/// The session defaults per role and database. `setconfig` is a JSON list.
pub(crate) static PG_DB_ROLE_SETTING: SystemTable = SystemTable {
    oid: 2964,
    name: "pg_db_role_setting",
    columns: &[("setdatabase", OID), ("setrole", OID), ("setconfig", TEXT)],
    indexes: &[index(2965, "pg_db_role_setting_databaseid_rol_index", &["setdatabase", "setrole"])],
};

/// Each object's owner (0 if none is stored) and its ACL, in the format of [`crate::privileges::acl::Acl::to_stored`]. PostgreSQL
/// stores both with the object, and uses this table only for dependencies on roles.
pub(crate) static PG_SHDEPEND: SystemTable = SystemTable {
    oid: 1214,
    name: "pg_shdepend",
    columns: &[("classid", OID), ("objid", OID), ("objsubid", INT4), ("owner", OID), ("acl", TEXT)],
    indexes: &[index(1232, "pg_shdepend_depender_index", &["objid", "classid", "objsubid"])],
};

/// The default privileges. `defaclacl` has the same format as the ACLs in pg_shdepend.
pub(crate) static PG_DEFAULT_ACL: SystemTable = SystemTable {
    oid: 826,
    name: "pg_default_acl",
    columns: &[("defaclrole", OID), ("defaclnamespace", OID), ("defaclobjtype", CHAR), ("defaclacl", TEXT)],
    indexes: &[index(
        827,
        "pg_default_acl_role_nsp_obj_index",
        &["defaclrole", "defaclnamespace", "defaclobjtype"],
    )],
};

/// The row-level security policies. Their conditions are stored like view queries.
pub(crate) static PG_POLICY: SystemTable = SystemTable {
    oid: 3256,
    name: "pg_policy",
    columns: &[
        ("oid", OID),
        ("polname", NAME),
        ("polrelid", OID),
        ("polcmd", CHAR),
        ("polpermissive", BOOL),
        ("polroles", TEXT),
        ("polqual", TEXT),
        ("polwithcheck", TEXT),
    ],
    indexes: &[
        index(3257, "pg_policy_oid_index", &["oid"]),
        index(3258, "pg_policy_polrelid_polname_index", &["polrelid", "polname"]),
    ],
};

/// The data of large objects, in chunks of 2 KiB.
pub(crate) static PG_LARGEOBJECT: SystemTable = SystemTable {
    oid: 2613,
    name: "pg_largeobject",
    columns: &[("loid", OID), ("pageno", INT4), ("data", SqlType::BYTEA)],
    indexes: &[index(2683, "pg_largeobject_loid_pn_index", &["loid", "pageno"])],
};

/// The owner of each large object, and its ACL in the format of [`crate::privileges::acl::Acl::to_stored`].
pub(crate) static PG_LARGEOBJECT_METADATA: SystemTable = SystemTable {
    oid: 2995,
    name: "pg_largeobject_metadata",
    columns: &[("oid", OID), ("lomowner", OID), ("lomacl", TEXT)],
    indexes: &[index(2996, "pg_largeobject_metadata_oid_index", &["oid"])],
};

/// Whether a system table holds user data, and so is read on demand instead of being loaded with the catalog.
pub fn is_read_on_demand(oid: u32) -> bool {
    [
        &PG_LARGEOBJECT,
        &PG_LARGEOBJECT_METADATA,
        &replication_tables::SUBSCRIPTION_PROGRESS,
        &crate::packages::SCRIPTS,
    ]
    .iter()
    .any(|table| table.oid == oid)
}

/// The databases of a volume that has had more than one. Each row has the owner, the ACL in the format of
/// [`crate::privileges::acl::Acl::to_stored`], and the root pages of the database's pg_class and sequence values.
pub(crate) static PG_DATABASE: SystemTable = SystemTable {
    oid: 1262,
    name: "pg_database",
    columns: &[
        ("oid", OID),
        ("datname", NAME),
        ("datdba", OID),
        ("datistemplate", BOOL),
        ("datallowconn", BOOL),
        ("datconnlimit", INT4),
        ("datacl", TEXT),
        ("datroot", INT8),
        ("datsequences", INT8),
    ],
    indexes: &[
        index(2672, "pg_database_oid_index", &["oid"]),
        index(2671, "pg_database_datname_index", &["datname"]),
    ],
};

/// The comments on databases and roles. While the volume has only one database, they are in pg_description instead.
pub(crate) static PG_SHDESCRIPTION: SystemTable = SystemTable {
    oid: 2396,
    name: "pg_shdescription",
    columns: PG_DESCRIPTION.columns,
    indexes: &[index(2397, "pg_shdescription_o_c_index", &["objoid", "classoid", "objsubid"])],
};

/// The system tables that are created together with a volume's second database.
pub(crate) static MULTI_DATABASE_TABLES: [&SystemTable; 2] = [&PG_DATABASE, &PG_SHDESCRIPTION];

/// The system tables that all databases share. Every database's catalog points to the same trees for them.
pub(crate) static SHARED: [&SystemTable; 6] = [
    &PG_AUTHID,
    &PG_AUTH_MEMBERS,
    &PG_DB_ROLE_SETTING,
    &PG_DATABASE,
    &PG_SHDESCRIPTION,
    &object_tables::DATABASE_LOCALES,
];

pub(crate) fn is_shared_table(oid: u32) -> bool {
    SHARED.iter().any(|shared| shared.oid == oid)
}

/// Returns the system tables of which each database has its own copy.
pub(crate) fn per_database_tables(has_object_tables: bool) -> Vec<&'static SystemTable> {
    let later = object_tables::ALL.into_iter().filter(|_| has_object_tables);
    ALL.into_iter().chain(later).filter(|table| !is_shared_table(table.oid)).collect()
}

/// The system tables that every volume has, starting with pg_class, in the order in which they were introduced.
pub static ALL: [&SystemTable; 23] = [
    &PG_CLASS,
    &PG_ATTRIBUTE,
    &PG_NAMESPACE,
    &PG_INDEX,
    &PG_CONSTRAINT,
    &PG_ATTRDEF,
    &PG_SEQUENCE,
    &PG_TYPE,
    &PG_REWRITE,
    &PG_ENUM,
    &PG_DESCRIPTION,
    &PG_PARTITIONED_TABLE,
    &PG_INHERITS,
    &PG_PROC,
    &PG_TRIGGER,
    &PG_AUTHID,
    &PG_AUTH_MEMBERS,
    &PG_DB_ROLE_SETTING,
    &PG_SHDEPEND,
    &PG_DEFAULT_ACL,
    &PG_POLICY,
    &PG_LARGEOBJECT,
    &PG_LARGEOBJECT_METADATA,
];

/// Returns the system tables that were added after the first format version, and that an older volume may lack. They are at the
/// end of [`ALL`].
pub(crate) fn added_after_first_format() -> &'static [&'static SystemTable] {
    &ALL[8..]
}

impl SystemTable {
    /// Returns the zero-based position of a column.
    pub fn column_position(&self, name: &str) -> usize {
        self.columns
            .iter()
            .position(|(n, _)| *n == name)
            .expect("the system table must have a column with this name")
    }

    /// Builds a row with the given column values. Other columns get their type's zero value, or NULL if nullable.
    pub fn build_row(&self, set: &[(&str, Datum)]) -> Vec<Datum> {
        let mut row: Vec<Datum> = self.columns.iter().map(|(_, ty)| nothing(*ty)).collect();
        for (name, datum) in set {
            row[self.column_position(name)] = datum.clone();
        }
        row
    }
}

fn nothing(ty: SqlType) -> Datum {
    match ty {
        BOOL => Datum::Bool(false),
        OID => Datum::Oid(0),
        INT2 => Datum::Int2(0),
        INT4 => Datum::Int4(0),
        INT8 => Datum::Int8(0),
        CHAR => Datum::text(""),
        _ => Datum::Null,
    }
}

/// Converts an optional string to a text datum or NULL.
pub(crate) fn optional_text(text: &Option<String>) -> Datum {
    text.as_deref().map_or(Datum::Null, Datum::text)
}

/// Serializes a value as JSON in a text datum.
pub(crate) fn json_text(value: impl Into<serde_json::Value>) -> Datum {
    Datum::text(value.into().to_string())
}

/// A system table row with access to its columns by name.
pub(crate) struct SystemRow<'a> {
    pub(crate) table: &'static SystemTable,
    pub(crate) row: &'a [Datum],
}

impl<'a> SystemRow<'a> {
    pub(crate) fn get(&self, name: &str) -> &'a Datum {
        self.row.get(self.table.column_position(name)).unwrap_or(&Datum::Null)
    }

    pub(crate) fn text(&self, name: &str) -> String {
        self.get(name).as_str().unwrap_or_default().to_owned()
    }

    pub(crate) fn optional_text(&self, name: &str) -> Option<String> {
        self.get(name).as_str().map(str::to_owned)
    }

    /// Decodes a column that stores a list of strings as JSON.
    pub(crate) fn texts(&self, name: &str) -> Vec<String> {
        serde_json::from_str(self.get(name).as_str().unwrap_or_default()).unwrap_or_default()
    }

    pub(crate) fn oid(&self, name: &str) -> u32 {
        match self.get(name) {
            Datum::Oid(oid) => *oid,
            _ => 0,
        }
    }

    pub(crate) fn number(&self, name: &str) -> i64 {
        self.get(name).as_i64().unwrap_or(0)
    }

    pub(crate) fn flag(&self, name: &str) -> bool {
        self.get(name).is_true()
    }

    /// Parses an int2vector column.
    pub(crate) fn numbers(&self, name: &str) -> Vec<i16> {
        let text = self.text(name);
        text.split_ascii_whitespace().filter_map(|n| n.parse().ok()).collect()
    }
}
