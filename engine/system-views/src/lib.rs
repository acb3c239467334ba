//! The system catalogs and views, with PostgreSQL's tables and columns. Their rows are computed from the catalog snapshot when
//! they are read.
//!
//! The stored catalog (`catalog::system`) has its own format, so the two can change independently. A transaction sees its own
//! catalog changes.
//!
//! Each version of PostgreSQL has its own relations and columns. A column that not all versions have is followed by their range, as in
//! `relallfrozen int4 18..`. One row function serves all versions, and sets its columns by name.
//!
//! Conditions on OIDs and names select the objects whose rows are computed: `keys` finds them, and `sources` passes them to the
//! row functions of the modules below.
//!
//! | module | shows |
//! | --- | --- |
//! | `relations` | tables, columns, indexes, constraints |
//! | `later_constraints` | the constraints and generated columns of PostgreSQL 18 |
//! | `descriptions` | comments on objects |
//! | `locked_classes` | `pg_class` under a locking clause |
//! | `properties` | storage parameters and other properties of relations and columns |
//! | `types` | types, enum labels, operator classes |
//! | `type_facts` | the layout and operators of a type, for several catalogs |
//! | `casts` | casts |
//! | `procedures`, `aggregates` | functions, aggregates, operators |
//! | `dependencies` | dependencies between objects |
//! | `extensions` | extensions |
//! | `cluster` | databases, sessions, settings |
//! | `load_history` | what sessions were doing during the last day |
//! | `purge_holders` | what holds purge back |
//! | `connections` | connection encryption |
//! | `host_rules`, `file_settings` | client authentication rules, and the settings of ALTER SYSTEM |
//! | `roles`, `policies` | roles and row security policies |
//! | `ownership` | ownership and privileges |
//! | `replication` | replicas, replication slots and their lag |
//! | `publications`, `subscriptions` | logical replication |
//! | `locks` | locks, prepared transactions and statement statistics |
//! | `foreign_data` | foreign-data wrappers, servers, user mappings and foreign tables |
//! | `text_search` | text search configurations and dictionaries |
//! | `statistics` | the planner's statistics |
//! | `activity_counters`, `progress`, `wait_events` | cumulative statistics, the progress of long commands, and what sessions can wait for |
//! | `views`, `fragments` | the system views defined in SQL; the pieces of SQL that they share |
//! | `typed_views`, `privilege_views`, `usage_views`, `dependency_views` | more `information_schema` views: data types, privileges, usage |
//! | `empty` | empty relations for features that Sextant lacks |

#[macro_use]
mod fragments;

mod activity_counters;
pub mod aggregates;
pub mod casts;
mod cluster;
mod connections;
mod dependencies;
pub mod dependency_views;
mod descriptions;
mod empty;
mod events;
mod extensions;
mod file_settings;
mod foreign_data;
mod host_rules;
mod joint_statistics;
pub(crate) mod keys;
mod later_constraints;
mod load_history;
mod locked_classes;
mod locks;
mod node_tree;
mod ownership;
mod policies;
pub mod privilege_views;
pub mod procedures;
mod progress;
mod properties;
pub mod publications;
mod purge_holders;
mod relations;
mod replication;
mod roles;
mod security_labels;
mod sources;
mod statistics;
mod subscriptions;
mod text_search;
mod type_facts;
pub mod typed_views;
mod types;
pub mod usage_views;
pub mod views;
mod wait_events;

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use sextant_catalog::CatalogSnapshot;
use sextant_expr::EvalCx;
pub use sextant_expr::rel::SystemRelationSize;
use sextant_expr::rel::{SystemHeading, SystemKey, SystemSource};
use sextant_resources::Lazy;
use sextant_values::{Datum, FormatContext, PostgresVersion, SqlResult, SqlType, decode_text, oids};

use self::keys::Keys;
use self::sources::BuiltinRows;

/// A system relation whose rows are computed when it is read.
pub struct SystemRelation {
    heading: SystemHeading,
    /// The version whose shape the relation has.
    version: PostgresVersion,
    /// The number of columns that `*` lists. Only [`find_for_old_definition`] returns a relation with more.
    listed_width: usize,
    rows: Rows,
    keys: Keys,
    builtin: OnceLock<BuiltinRows>,
    /// The position of each column in the stored system table of the same name.
    stored_positions: OnceLock<Vec<Option<usize>>>,
}

/// The function that computes the rows of a system relation.
type Rows = fn(&SystemRelation, &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>>;

/// The catalog snapshot and evaluation context from which system rows are computed.
pub struct SystemScanContext<'a> {
    view: Arc<CatalogSnapshot>,
    cx: &'a EvalCx<'a>,
    relation: &'a SystemRelation,
    /// The OIDs of the objects whose rows are wanted, in ascending order, or `None` for all objects.
    sources: Option<&'a [u32]>,
    /// The columns that the query reads.
    wanted: &'a [bool],
}

/// A system relation's OID, name, columns (as `name type, name type`) and row function.
type Definition = (u32, &'static str, &'static str, Rows);

fn definitions() -> impl Iterator<Item = Definition> {
    let defined = [
        relations::ALL,
        descriptions::ALL,
        security_labels::ALL,
        dependencies::ALL,
        ownership::ALL,
        types::ALL,
        casts::ALL,
        procedures::ALL,
        aggregates::ALL,
        cluster::ALL,
        connections::ALL,
        load_history::ALL,
        purge_holders::ALL,
        extensions::ALL,
        foreign_data::ALL,
        roles::ALL,
        policies::ALL,
        text_search::ALL,
        statistics::ALL,
        activity_counters::ALL,
        progress::ALL,
        locks::ALL,
        replication::ALL,
        publications::ALL,
        subscriptions::ALL,
        host_rules::ALL,
        file_settings::ALL,
        events::ALL,
        wait_events::ALL,
    ];
    let defined = defined.into_iter().flatten().copied();
    let empty = empty::ALL
        .iter()
        .map(|(oid, name, columns)| -> Definition { (*oid, name, columns, |_, _| Ok(Vec::new())) });
    defined.chain(empty)
}

type Relations = BTreeMap<&'static str, SystemRelation>;

/// Returns the relations that a version has, which are those with a column. With `adds_later`, the columns and relations that only later
/// versions have follow as unlisted ones.
fn relations_of(version: PostgresVersion, adds_later: bool) -> Relations {
    let relation = |(oid, name, columns, rows): Definition| {
        let all = columns.split(", ").map(column);
        let mut columns: Vec<_> =
            all.clone().filter(|(_, range)| version.is_in(range)).map(|(own, _)| own).collect();
        let listed_width = columns.len();
        for (later, _) in all.filter(|_| adds_later) {
            if columns.iter().all(|(name, _)| *name != later.0) {
                columns.push(later);
            }
        }
        let relation = SystemRelation {
            listed_width: if listed_width == 0 { columns.len() } else { listed_width },
            heading: SystemHeading { oid, name, columns },
            version,
            rows,
            keys: Keys::default(),
            builtin: OnceLock::new(),
            stored_positions: OnceLock::new(),
        };
        let is_empty = empty::ALL.iter().any(|(own, ..)| *own == oid);
        (relation.listed_width > 0).then(|| {
            (name, if is_empty { relation } else { SystemRelation { keys: Keys::of(&relation), ..relation } })
        })
    };
    definitions().filter_map(relation).collect()
}

fn in_version(version: PostgresVersion) -> &'static Relations {
    static ALL: [OnceLock<Relations>; PostgresVersion::ALL.len()] = [const { OnceLock::new() }; _];
    ALL[version_index(version)].get_or_init(|| relations_of(version, false))
}

fn version_index(version: PostgresVersion) -> usize {
    PostgresVersion::ALL.iter().take_while(|earlier| **earlier < version).count()
}

/// Reads `name type range`, and returns the column and its range of versions.
fn column(text: &'static str) -> ((&'static str, SqlType), &'static str) {
    let mut words = text.split(' ');
    let (name, ty) = (words.next().unwrap_or_default(), words.next().unwrap_or("text"));
    // Types that occur only in system columns are shown as text.
    let array = || {
        if ty == "_regtype" { SqlType::from_oid_unchecked(2211) } else { SqlType::from_oid_unchecked(1009) }
    };
    let other = || if ty.starts_with('_') { array() } else { SqlType::TEXT };
    ((name, SqlType::from_name(ty).unwrap_or_else(other)), words.next().unwrap_or_default())
}

/// Looks up a system relation of PostgreSQL 15 by name.
pub fn find(schema: Option<&str>, name: &str) -> Option<&'static SystemRelation> {
    find_in(PostgresVersion::V15, schema, name)
}

/// Looks up a system relation of a version by name.
pub fn find_in(
    version: PostgresVersion,
    schema: Option<&str>,
    name: &str,
) -> Option<&'static SystemRelation> {
    in_version(version).get(name).filter(|_| matches!(schema, None | Some("pg_catalog")))
}

/// Looks up a system relation for a stored definition that has recorded no version. It lists the columns of version 15, and has the later
/// ones too, because the session that created the definition may have named them.
pub fn find_for_old_definition(schema: Option<&str>, name: &str) -> Option<&'static SystemRelation> {
    static ALL: Lazy<Relations> = Lazy::new(|| relations_of(PostgresVersion::V15, true));
    ALL.get(name).filter(|_| matches!(schema, None | Some("pg_catalog")))
}

/// Looks up a system relation by OID. If `version` lacks it, it is that of the latest version.
pub fn by_oid(version: PostgresVersion, oid: u32) -> Option<&'static SystemRelation> {
    [version, PostgresVersion::LATEST]
        .into_iter()
        .find_map(|version| all_in(version).find(|own| own.oid == oid))
}

/// Set-returning functions that are implemented as scans of a system relation, as (function, relation) pairs.
const AS_FUNCTIONS: [(&str, &str); 6] = [
    ("pg_event_trigger_ddl_commands", "pg_event_trigger_ddl_commands"),
    ("pg_event_trigger_dropped_objects", "pg_event_trigger_dropped_objects"),
    ("pg_show_all_settings", "pg_settings"),
    ("pg_cursor", "pg_cursors"),
    ("pg_prepared_statement", "pg_prepared_statements"),
    ("pg_lock_status", "pg_locks"),
];

/// Returns the system relation that supplies the rows of the function `name`.
pub fn relation_of_function(schema: Option<&str>, name: &str) -> Option<&'static SystemRelation> {
    let (_, relation) = AS_FUNCTIONS.iter().find(|(function, _)| *function == name)?;
    find(schema, relation)
}

/// Returns all system relations of PostgreSQL 15.
pub fn all() -> impl Iterator<Item = &'static SystemRelation> {
    all_in(PostgresVersion::V15)
}

fn all_in(version: PostgresVersion) -> impl Iterator<Item = &'static SystemRelation> {
    in_version(version).values()
}

impl std::fmt::Debug for SystemRelation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// Sets the column `name` of a row.
fn put(relation: &SystemRelation, row: &mut [Datum], name: &str, value: Datum) {
    if let Some(n) = relation.position(name) {
        row[n] = in_width(value, relation.columns[n].1);
    }
}

/// Narrows an `integer` for a column that is a `smallint` in later versions.
fn in_width(value: Datum, ty: SqlType) -> Datum {
    match value {
        Datum::Int4(n) if ty.oid == oids::INT2 => Datum::Int2(n as i16),
        other => other,
    }
}

impl SystemScanContext<'_> {
    /// Whether the session reports `version` or a later one. This decides which rows exist, even in a view of an earlier version.
    fn reports(&self, version: PostgresVersion) -> bool {
        self.cx.ctx.reported_version() >= version
    }
}

impl Deref for SystemRelation {
    type Target = SystemHeading;

    #[inline]
    fn deref(&self) -> &SystemHeading {
        &self.heading
    }
}

impl SystemSource for SystemRelation {
    fn key(&self, column: usize) -> Option<&dyn SystemKey> {
        self.keys.on(column)
    }

    fn reads_cursors(&self) -> bool {
        self.oid == cluster::PG_CURSORS
    }

    fn compute_rows(
        &self,
        view: Arc<CatalogSnapshot>,
        cx: &EvalCx<'_>,
        sources: Option<&[u32]>,
        wanted: &[bool],
    ) -> SqlResult<Vec<Vec<Datum>>> {
        if sources.is_some_and(<[u32]>::is_empty) {
            return Ok(Vec::new());
        }
        (self.rows)(self, &SystemScanContext { view, cx, relation: self, sources, wanted })
    }
}

impl SystemRelation {
    /// Returns the number of columns that `*` lists.
    #[must_use]
    pub fn listed_width(&self) -> usize {
        self.listed_width
    }

    /// Returns the positions of the columns in the primary key of a catalog. A view has none.
    #[must_use]
    pub fn primary_key(&self) -> Option<Vec<usize>> {
        let names = match self.name {
            "pg_aggregate" => "aggfnoid",
            "pg_attribute" => "attrelid attnum",
            "pg_auth_members" if self.version == PostgresVersion::V15 => "roleid member",
            "pg_db_role_setting" => "setdatabase setrole",
            "pg_description" | "pg_init_privs" => "objoid classoid objsubid",
            "pg_foreign_table" => "ftrelid",
            "pg_index" => "indexrelid",
            "pg_inherits" => "inhrelid inhseqno",
            "pg_largeobject" => "loid pageno",
            "pg_partitioned_table" => "partrelid",
            "pg_range" => "rngtypid",
            "pg_replication_origin" => "roident",
            "pg_seclabel" => "objoid classoid objsubid provider",
            "pg_sequence" => "seqrelid",
            "pg_shdescription" => "objoid classoid",
            "pg_shseclabel" => "objoid classoid provider",
            "pg_statistic" => "starelid staattnum stainherit",
            "pg_statistic_ext_data" => "stxoid stxdinherit",
            "pg_subscription_rel" => "srrelid srsubid",
            "pg_ts_config_map" => "mapcfg maptokentype mapseqno",
            _ if self.oid < sextant_catalog::query_layer::FIRST_SYSTEM_VIEW_OID => "oid",
            _ => return None,
        };
        names.split(' ').map(|name| self.position(name)).collect()
    }

    /// Returns a statistics target, whose default is -1 up to version 16, and NULL from then on.
    fn statistics_target(&self, target: i32) -> Datum {
        if target < 0 && self.version >= PostgresVersion::V17 { Datum::Null } else { Datum::Int4(target) }
    }

    fn position(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|(name, _)| *name == column)
    }

    /// Builds a row from the given columns. The others get their type's neutral value: false, zero, an empty `"char"` or NULL.
    fn row(&self, set: &[(&str, Datum)]) -> Vec<Datum> {
        let value = |(name, ty): &(&str, SqlType)| {
            let given = set.iter().find(|(given, _)| given == name);
            given.map_or_else(|| nothing(*ty), |(_, datum)| in_width(datum.clone(), *ty))
        };
        self.columns.iter().map(value).collect()
    }

    /// Converts a stored catalog row to this relation's PostgreSQL columns.
    fn shown(&self, stored: &[(&str, SqlType)], row: &[Datum]) -> SqlResult<Vec<Datum>> {
        // `attmissingval` is skipped because its stored text is not an array. `relations::attributes` fills it in.
        let position = |(name, _): &(&str, SqlType)| {
            stored.iter().position(|(stored, _)| stored == name).filter(|_| *name != "attmissingval")
        };
        let positions = self.stored_positions.get_or_init(|| self.columns.iter().map(position).collect());
        // Preallocate the row, because `collect` on `Result` items would reallocate it several times.
        let mut shown = Vec::with_capacity(self.columns.len());
        for (position, (_, ty)) in positions.iter().zip(&self.columns) {
            shown.push(match position {
                Some(n) => converted(&row[*n], *ty)?,
                None => nothing(*ty),
            });
        }
        Ok(shown)
    }
}

fn nothing(ty: SqlType) -> Datum {
    match ty.oid {
        oids::BOOL => Datum::Bool(false),
        oids::INT2 => Datum::Int2(0),
        oids::INT4 => Datum::Int4(0),
        oids::INT8 => Datum::Int8(0),
        oids::FLOAT4 => Datum::Float4(0.0),
        oids::FLOAT8 => Datum::Float8(0.0),
        oids::CHAR => Datum::text(""),
        oids::XID => Datum::Null,
        _ if ty.is_oid() => Datum::Oid(0),
        _ => Datum::Null,
    }
}

/// Converts a stored list to an array. Lists are stored as text, either space-separated numbers or an array literal.
fn converted(datum: &Datum, ty: SqlType) -> SqlResult<Datum> {
    match datum {
        Datum::Text(text) if ty.is_array() && !text.starts_with('{') && ty.oid != oids::INT2VECTOR => {
            let array = format!("{{{}}}", text.replace(' ', ","));
            decode_text(&array, ty, &FormatContext::default())
        }
        Datum::Text(text) if ty.is_array() => decode_text(text, ty, &FormatContext::default()),
        other => Ok(in_width(other.clone(), ty)),
    }
}

fn char(c: &str) -> Datum {
    Datum::text(c)
}
