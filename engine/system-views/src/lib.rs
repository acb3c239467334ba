//! The system catalogs and views, with PostgreSQL's tables and columns. Their rows are computed from the catalog snapshot when
//! they are read.
//!
//! The stored catalog (`catalog::system`) has its own format, so the two can change independently. A transaction sees its own
//! catalog changes.
//!
//! Conditions on OIDs and names select the objects whose rows are computed: `keys` finds them, and `sources` passes them to the
//! row functions of the modules below.
//!
//! | module | shows |
//! | --- | --- |
//! | `relations` | tables, columns, indexes, constraints |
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
//! | `activity_counters`, `progress` | cumulative statistics, and the progress of long commands |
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
mod sources;
mod statistics;
mod subscriptions;
mod text_search;
mod type_facts;
pub mod typed_views;
mod types;
pub mod usage_views;
pub mod views;

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use sextant_catalog::CatalogSnapshot;
use sextant_expr::EvalCx;
pub use sextant_expr::rel::SystemRelationSize;
use sextant_expr::rel::{SystemHeading, SystemKey, SystemSource};
use sextant_resources::Lazy;
use sextant_values::{Datum, FormatContext, SqlResult, SqlType, decode_text, oids};

use self::keys::Keys;
use self::sources::BuiltinRows;

/// A system relation whose rows are computed when it is read.
pub struct SystemRelation {
    heading: SystemHeading,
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

static ALL: Lazy<BTreeMap<&'static str, SystemRelation>> = Lazy::new(|| {
    let defined = [
        relations::ALL,
        descriptions::ALL,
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
    ];
    let defined = defined.into_iter().flatten().copied();
    let empty = empty::ALL
        .iter()
        .map(|(oid, name, columns)| -> Definition { (*oid, name, columns, |_, _| Ok(Vec::new())) });
    let relation = |(oid, name, columns, rows): Definition| SystemRelation {
        heading: SystemHeading { oid, name, columns: columns.split(", ").map(column).collect() },
        rows,
        keys: Keys::default(),
        builtin: OnceLock::new(),
        stored_positions: OnceLock::new(),
    };
    let keyed =
        defined.map(relation).map(|relation| SystemRelation { keys: Keys::of(&relation), ..relation });
    keyed.chain(empty.map(relation)).map(|relation| (relation.name, relation)).collect()
});

fn column(text: &'static str) -> (&'static str, SqlType) {
    let (name, ty) = text.split_once(' ').unwrap_or((text, "text"));
    // Types that occur only in system columns are shown as text.
    let array = || {
        if ty == "_regtype" { SqlType::from_oid_unchecked(2211) } else { SqlType::from_oid_unchecked(1009) }
    };
    let other = || if ty.starts_with('_') { array() } else { SqlType::TEXT };
    (name, SqlType::from_name(ty).unwrap_or_else(other))
}

/// Looks up a system relation by name.
pub fn find(schema: Option<&str>, name: &str) -> Option<&'static SystemRelation> {
    if matches!(schema, None | Some("pg_catalog")) { ALL.get(name) } else { None }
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

/// Returns all system relations.
pub fn all() -> impl Iterator<Item = &'static SystemRelation> {
    ALL.values()
}

impl std::fmt::Debug for SystemRelation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// Sets the column `name` of a row.
fn put(relation: &SystemRelation, row: &mut [Datum], name: &str, value: Datum) {
    if let Some(n) = relation.position(name) {
        row[n] = value;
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
    fn position(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|(name, _)| *name == column)
    }

    /// Builds a row from the given columns. The others get their type's neutral value: false, zero, an empty `"char"` or NULL.
    fn row(&self, set: &[(&str, Datum)]) -> Vec<Datum> {
        let value = |(name, ty): &(&str, SqlType)| {
            let given = set.iter().find(|(given, _)| given == name);
            given.map_or_else(|| nothing(*ty), |(_, datum)| datum.clone())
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
        other => Ok(other.clone()),
    }
}

fn char(c: &str) -> Datum {
    Datum::text(c)
}
