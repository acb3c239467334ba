//! The system tables that format 16 added, one for each kind of object that earlier formats stored in pg_description or pg_proc.
//!
//! | module | purpose |
//! | --- | --- |
//! | `legacy` | decides where a row is stored, and converts rows from and to the earlier formats |
//! | `migration` | creates these tables in a volume and moves the rows into them |
//!
//! Invariants: all other code builds and reads only rows of these tables, whether or not the volume has them. Either all databases
//! of a volume have the tables, or none does.
//!
//! A table without an equivalent in PostgreSQL has an OID from 9100 on, which PostgreSQL's releases do not assign.

pub(crate) mod legacy;
pub(crate) mod migration;

use crate::objects::collation::PG_COLLATION;
use crate::objects::event_trigger::PG_EVENT_TRIGGER;
use crate::system_tables::{BOOL, CHAR, INT2, NAME, OID, SystemTable, TEXT, index};
use crate::{CatalogSnapshot, PG_EXTENSION, PG_STATISTIC_EXT};

/// The user-defined collations. `colliculocale` is NULL for byte order.
pub(crate) static COLLATIONS: SystemTable = SystemTable {
    oid: PG_COLLATION,
    name: "pg_collation",
    columns: &[
        ("oid", OID),
        ("collname", NAME),
        ("collnamespace", OID),
        ("colliculocale", TEXT),
        ("collisdeterministic", BOOL),
        ("collversion", TEXT),
    ],
    indexes: &[index(3085, "pg_collation_oid_index", &["oid"])],
};

/// The installed extensions. An empty `extcomment` stands for no comment.
pub(crate) static EXTENSIONS: SystemTable = SystemTable {
    oid: PG_EXTENSION,
    name: "pg_extension",
    columns: &[("oid", OID), ("extnamespace", OID), ("extcomment", TEXT)],
    indexes: &[index(3080, "pg_extension_oid_index", &["oid"])],
};

/// The event triggers. `evttags` is a JSON list.
pub(crate) static EVENT_TRIGGERS: SystemTable = SystemTable {
    oid: PG_EVENT_TRIGGER,
    name: "pg_event_trigger",
    columns: &[
        ("oid", OID),
        ("evtname", NAME),
        ("evtevent", NAME),
        ("evttags", TEXT),
        ("evtfoid", OID),
        ("evtenabled", CHAR),
    ],
    indexes: &[index(3468, "pg_event_trigger_oid_index", &["oid"])],
};

/// The extended statistics objects. `stxkeys` and `stxexprs` are JSON lists.
pub(crate) static STATISTICS_OBJECTS: SystemTable = SystemTable {
    oid: PG_STATISTIC_EXT,
    name: "pg_statistic_ext",
    columns: &[
        ("oid", OID),
        ("stxrelid", OID),
        ("stxnamespace", OID),
        ("stxname", NAME),
        ("stxkind", TEXT),
        ("stxkeys", TEXT),
        ("stxexprs", TEXT),
    ],
    indexes: &[index(3379, "pg_statistic_ext_relid_index", &["stxrelid", "oid"])],
};

/// The user-defined operators. `oprleft` is 0 for a prefix operator, and `oprcall` is the stored call of its function.
pub(crate) static OPERATORS: SystemTable = SystemTable {
    oid: 2617,
    name: "pg_operator",
    columns: &[
        ("oid", OID),
        ("oprname", NAME),
        ("oprnamespace", OID),
        ("oprleft", OID),
        ("oprright", OID),
        ("oprresult", OID),
        ("oprvolatile", CHAR),
        ("oprcall", TEXT),
        ("oprcom", TEXT),
        ("oprnegate", TEXT),
        ("oprrest", TEXT),
        ("oprjoin", TEXT),
        ("oprcanmerge", BOOL),
        ("oprcanhash", BOOL),
    ],
    indexes: &[
        index(2688, "pg_operator_oid_index", &["oid"]),
        index(2689, "pg_operator_oprname_l_r_n_index", &["oprname", "oprleft", "oprright", "oprnamespace"]),
    ],
};

/// The user-defined casts. `castcall` is the stored call of the function, and `castbinary` means WITHOUT FUNCTION.
pub(crate) static CASTS: SystemTable = SystemTable {
    oid: 2605,
    name: "pg_cast",
    columns: &[
        ("oid", OID),
        ("castsource", OID),
        ("casttarget", OID),
        ("castvolatile", CHAR),
        ("castcall", TEXT),
        ("castbinary", BOOL),
        ("castcontext", CHAR),
    ],
    indexes: &[
        index(2660, "pg_cast_oid_index", &["oid"]),
        index(2661, "pg_cast_source_target_index", &["castsource", "casttarget"]),
    ],
};

/// The rules of CREATE RULE. The stored pg_rewrite holds only the queries of views. `ev_event` has the bits of `tgtype`.
/// `ev_action` and `ev_columns` are JSON lists.
pub(crate) static RULES: SystemTable = SystemTable {
    oid: 9100,
    name: "pg_rule",
    columns: &[
        ("oid", OID),
        ("rulename", NAME),
        ("ev_class", OID),
        ("ev_event", INT2),
        ("is_instead", BOOL),
        ("ev_qual", TEXT),
        ("ev_action", TEXT),
        ("ev_enabled", CHAR),
        ("ev_columns", TEXT),
    ],
    indexes: &[
        index(9101, "pg_rule_oid_index", &["oid"]),
        index(9102, "pg_rule_rel_rulename_index", &["ev_class", "rulename"]),
    ],
};

/// The statistics that ANALYZE collected. `stadata` is JSON ([`crate::TableStatistics`]).
pub(crate) static TABLE_STATISTICS: SystemTable = SystemTable {
    oid: 9103,
    name: "pg_table_statistic",
    columns: &[("starelid", OID), ("stadata", TEXT)],
    indexes: &[index(9104, "pg_table_statistic_relid_index", &["starelid"])],
};

/// The versions of the rules with which an index was built, and the explicit collation of each of its columns as a JSON list.
pub(crate) static INDEX_COLLATIONS: SystemTable = SystemTable {
    oid: 9105,
    name: "pg_index_collation",
    columns: &[("indexrelid", OID), ("indcollversion", TEXT), ("indcollation", TEXT)],
    indexes: &[index(9106, "pg_index_collation_indexrelid_index", &["indexrelid"])],
};

/// The locale of each database whose locale is not "C". All databases share this table.
pub(crate) static DATABASE_LOCALES: SystemTable = SystemTable {
    oid: 9107,
    name: "pg_database_locale",
    columns: &[
        ("datid", OID),
        ("datlocprovider", CHAR),
        ("datcollate", TEXT),
        ("datctype", TEXT),
        ("daticulocale", TEXT),
        ("datcollversion", TEXT),
    ],
    indexes: &[index(9108, "pg_database_locale_datid_index", &["datid"])],
};

/// The enabled state of a foreign key for changes to one table. The default state has no row.
pub(crate) static FOREIGN_KEY_STATES: SystemTable = SystemTable {
    oid: 9109,
    name: "pg_constraint_state",
    columns: &[("objid", OID), ("relid", OID), ("enabled", CHAR)],
    indexes: &[index(9110, "pg_constraint_state_objid_relid_index", &["objid", "relid"])],
};

/// The enabled state of a trigger on one partition. A row exists only if it differs from the trigger's own
/// state.
pub(crate) static TRIGGER_STATES: SystemTable = SystemTable {
    oid: 9111,
    name: "pg_trigger_state",
    columns: FOREIGN_KEY_STATES.columns,
    indexes: &[index(9112, "pg_trigger_state_objid_relid_index", &["objid", "relid"])],
};

/// The properties of relations and columns ([`crate::Property`]). `propattnum` is 0 for the whole relation.
pub(crate) static PROPERTIES: SystemTable = SystemTable {
    oid: 9113,
    name: "pg_relation_property",
    columns: &[("proprelid", OID), ("propattnum", INT2), ("propkind", INT2), ("propvalue", TEXT)],
    indexes: &[index(9114, "pg_relation_property_relid_index", &["proprelid", "propattnum", "propkind"])],
};

/// All tables of this module.
pub(crate) static ALL: [&SystemTable; 13] = [
    &COLLATIONS,
    &EXTENSIONS,
    &EVENT_TRIGGERS,
    &STATISTICS_OBJECTS,
    &OPERATORS,
    &CASTS,
    &RULES,
    &TABLE_STATISTICS,
    &INDEX_COLLATIONS,
    &DATABASE_LOCALES,
    &FOREIGN_KEY_STATES,
    &TRIGGER_STATES,
    &PROPERTIES,
];

impl CatalogSnapshot {
    /// Whether the volume has a system table for each kind of object (format 16). Older builds do not write
    /// to such a volume.
    pub fn has_object_tables(&self) -> bool {
        self.table(COLLATIONS.oid).is_some()
    }
}
