//! The system catalogs for tables, columns, indexes and constraints.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sextant_catalog::rows::CatalogRow;
use sextant_catalog::shown_oids::shown_oid;
use sextant_catalog::stored_expr::to_stored;
use sextant_catalog::{
    AccessMethod, FIRST_USER_OID, ForeignKeyInfo, IndexClauses, IndexInfo, ObjectAddress, OperatorClass,
    PG_CATALOG, PartitionBound, Relation, Strategy, TEMP_SCHEMA_PREFIX, TableInfo, TypeKind, ViewInfo,
    attrdef_oid, from_stored_type, rows,
};
use sextant_functions::{
    FIRST_MULTIXACT_ID, binder_of, derived_columns, frozen_id, shown_default, with_declared_literal_type,
};
use sextant_resources::Lazy;
use sextant_resources::sync::Mutex;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Array, Datum, PostgresVersion, SqlResult, SqlType, to_text};

use super::type_facts::{alignment, by_value, operator_oid};
use super::types::collation_of;
use super::{
    Definition, SystemRelation, SystemScanContext, all, all_in, char, later_constraints, node_tree,
    properties, put,
};

pub(super) const ALL: &[Definition] = &[
    (
        1259,
        "pg_class",
        "oid oid, relname name, relnamespace oid, reltype oid, reloftype oid, relowner oid, relam oid, relfilenode oid, \
         reltablespace oid, relpages int4, reltuples float4, relallvisible int4, relallfrozen int4 18.., \
         reltoastrelid oid, relhasindex bool, \
         relisshared bool, relpersistence char, relkind char, relnatts int2, relchecks int2, relhasrules bool, \
         relhastriggers bool, relhassubclass bool, relrowsecurity bool, relforcerowsecurity bool, relispopulated bool, \
         relreplident char, relispartition bool, relrewrite oid, relfrozenxid xid, relminmxid xid, relacl _aclitem, \
         reloptions _text, relpartbound pg_node_tree",
        classes,
    ),
    (
        1249,
        "pg_attribute",
        "attrelid oid, attname name, atttypid oid, attstattarget int4 ..15, attlen int2, attnum int2, \
         attndims int4 ..15, attcacheoff int4 ..17, atttypmod int4, attndims int2 17.., attbyval bool, attalign char, \
         attstorage char, attcompression char, \
         attnotnull bool, atthasdef bool, atthasmissing bool, attidentity char, attgenerated char, attisdropped bool, \
         attislocal bool, attinhcount int4 ..15, attinhcount int2 17.., attcollation oid, attstattarget int2 17.., \
         attacl _aclitem, attoptions _text, attfdwoptions _text, attmissingval _text",
        attributes,
    ),
    (2604, "pg_attrdef", "oid oid, adrelid oid, adnum int2, adbin pg_node_tree", defaults),
    (
        2610,
        "pg_index",
        "indexrelid oid, indrelid oid, indnatts int2, indnkeyatts int2, indisunique bool, indnullsnotdistinct bool, \
         indisprimary bool, indisexclusion bool, indimmediate bool, indisclustered bool, indisvalid bool, \
         indcheckxmin bool, indisready bool, indislive bool, indisreplident bool, indkey int2vector, \
         indcollation oidvector, indclass oidvector, indoption int2vector, indexprs pg_node_tree, indpred pg_node_tree",
        indexes,
    ),
    (
        2606,
        "pg_constraint",
        "oid oid, conname name, connamespace oid, contype char, condeferrable bool, condeferred bool, conenforced bool 18.., \
         convalidated bool, conrelid oid, contypid oid, conindid oid, conparentid oid, confrelid oid, confupdtype char, confdeltype char, \
         confmatchtype char, conislocal bool, coninhcount int4 ..15, coninhcount int2 17.., connoinherit bool, \
         conperiod bool 18.., conkey _int2, confkey _int2, \
         conpfeqop _oid, conppeqop _oid, conffeqop _oid, confdelsetcols _int2, conexclop _oid, conbin pg_node_tree",
        constraints,
    ),
    (
        2224,
        "pg_sequence",
        "seqrelid oid, seqtypid oid, seqstart int8, seqincrement int8, seqmax int8, seqmin int8, seqcache int8, \
         seqcycle bool",
        |relation, seen| stored(relation, seen),
    ),
    (
        2618,
        "pg_rewrite",
        "oid oid, rulename name, ev_class oid, ev_type char, ev_enabled char, is_instead bool, ev_qual pg_node_tree, \
         ev_action pg_node_tree",
        rules,
    ),
    (2615, "pg_namespace", "oid oid, nspname name, nspowner oid, nspacl _aclitem", namespaces),
    (2611, "pg_inherits", "inhrelid oid, inhparent oid, inhseqno int4, inhdetachpending bool", inheritance),
    (
        3350,
        "pg_partitioned_table",
        "partrelid oid, partstrat char, partnatts int2, partdefid oid, partattrs int2vector, partclass oidvector, \
         partcollation oidvector, partexprs pg_node_tree",
        partitioned_tables,
    ),
];

/// Returns the stored catalog rows of the selected user-defined relations and types. Rows that do not belong to the scanned
/// relation are omitted where that saves work.
fn described(seen: &SystemScanContext<'_>) -> impl Iterator<Item = CatalogRow> {
    let of = move |relation: &Relation| match (relation, seen.relation.name) {
        (Relation::Table(table), "pg_class") => vec![rows::table_pg_class_row(table)],
        (Relation::Table(table), "pg_constraint") => {
            let checks = table.checks.iter().map(|check| rows::check_constraint_row(table, check));
            checks.chain(table.foreign_keys.iter().map(|key| rows::foreign_key_row(table, key))).collect()
        }
        (Relation::Table(table), "pg_attribute") => rows::table_rows(table),
        (Relation::Table(table), "pg_rewrite") if table.materialized.is_some() => rows::table_rows(table),
        (Relation::Table(table), "pg_partitioned_table") if table.partitioning.is_some() => {
            rows::table_rows(table)
        }
        (Relation::Table(table), "pg_inherits")
            if table.partition_of.is_some() || !table.inherits.is_empty() =>
        {
            rows::table_rows(table)
        }
        (Relation::Index(index), "pg_class") => {
            vec![rows::index_pg_class_row(index, &IndexClauses::default())]
        }
        (Relation::Index(index), "pg_index" | "pg_constraint") => {
            rows::index_rows(index, &IndexClauses::default())
        }
        (Relation::Sequence(sequence), "pg_class" | "pg_sequence") => rows::sequence_rows(sequence),
        (Relation::View(view), "pg_class" | "pg_attribute" | "pg_rewrite") => rows::view_rows(view),
        _ => Vec::new(),
    };
    // The stored system tables are skipped, because they are shown with PostgreSQL's definitions instead.
    let is_own = |relation: &&Relation| match relation {
        Relation::Table(table) => table.namespace != PG_CATALOG,
        Relation::View(view) => view.oid >= FIRST_USER_OID,
        Relation::Index(index) => is_shown(index),
        Relation::Sequence(_) => true,
    };
    let relations = seen.relations().filter(is_own).flat_map(of);
    let types = seen.types().flat_map(|info| rows::type_rows(info));
    relations.chain(types)
}

/// Whether the system relations list an index. They omit those of stored tables that PostgreSQL does not have.
fn is_shown(index: &IndexInfo) -> bool {
    static SHOWN: Lazy<BTreeSet<u32>> = Lazy::new(|| all().map(|shown| shown.oid).collect());
    index.table >= FIRST_USER_OID || SHOWN.contains(&index.table)
}

fn stored(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = Vec::new();
    for of in seen.relations() {
        if let Relation::View(view) = of
            && view.oid < FIRST_USER_OID
        {
            rows.extend(of_system_view(relation, view)?.iter().cloned());
        }
    }
    rows.extend(among(relation, described(seen))?);
    Ok(rows)
}

/// Selects the stored rows that belong to `relation` and converts them to its columns.
fn among(relation: &SystemRelation, rows: impl Iterator<Item = CatalogRow>) -> SqlResult<Vec<Vec<Datum>>> {
    rows.filter(|(table, _)| table.oid == relation.oid)
        .map(|(table, row)| relation.shown(table.columns, &row))
        .collect()
}

/// Returns the rows of `relation` that describe a system view. They are cached, because system views never change and have more
/// columns than many user databases.
fn of_system_view(relation: &SystemRelation, view: &ViewInfo) -> SqlResult<Arc<[Vec<Datum>]>> {
    /// The cache, keyed by the address of the system relation, and the OIDs of the view and its schema.
    type Made = BTreeMap<(usize, u32, u32), Arc<[Vec<Datum>]>>;
    static MADE: Mutex<Made> = Mutex::new(BTreeMap::new());
    Ok(match MADE.lock().entry((std::ptr::from_ref(relation).addr(), view.oid, view.namespace)) {
        Entry::Occupied(known) => known.get().clone(),
        Entry::Vacant(place) => {
            place.insert(among(relation, rows::view_rows(view).into_iter())?.into()).clone()
        }
    })
}

/// Computes `pg_rewrite`: the rules that define views, and user-defined rules.
fn rules(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = stored(relation, seen)?;
    if seen.reads("ev_action") {
        for row in &mut rows {
            // The rule of a view is stored under the view's OID.
            let Datum::Oid(oid) = row[0] else { continue };
            let view = match seen.view.relation(oid) {
                Some(Relation::View(view)) => Some(view.clone()),
                Some(Relation::Table(table)) => table.as_view(),
                _ => None,
            };
            if let Some(view) = &view {
                let columns = binder_of(&seen.view)?.view_column_origins(seen.cx, &seen.view, view);
                put(relation, row, "ev_action", Datum::text(node_tree::query(&seen.view, oid, &columns)));
            }
        }
    }
    for routine in seen.rules() {
        let Some(rule) = routine.rule() else { continue };
        rows.push(relation.row(&[
            ("oid", Datum::Oid(routine.oid)),
            ("rulename", Datum::text(routine.rule_name())),
            ("ev_class", Datum::Oid(rule.relation)),
            ("ev_type", char(rule.ev_type())),
            ("ev_enabled", char(&rule.state)),
            ("is_instead", Datum::Bool(rule.instead)),
        ]));
    }
    Ok(with_shown_oids(relation, rows, &["oid"]))
}

/// Replaces the stored OIDs of constraints or rules in `columns` by those that clients see.
pub(super) fn with_shown_oids(
    relation: &SystemRelation,
    mut rows: Vec<Vec<Datum>>,
    columns: &[&str],
) -> Vec<Vec<Datum>> {
    for n in columns.iter().filter_map(|column| relation.position(column)) {
        for row in &mut rows {
            if let Datum::Oid(oid) = &mut row[n] {
                *oid = shown_oid(*oid);
            }
        }
    }
    rows
}

fn classes(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = stored(relation, seen)?;
    for row in &mut rows {
        let Datum::Oid(oid) = row[0] else { continue };
        match seen.view.relation(oid) {
            Some(Relation::Table(table)) => {
                put(relation, row, "reltype", Datum::Oid(oid + ROW_TYPE_OID_OFFSET));
                if let Some(known) = table.table_statistics() {
                    put(relation, row, "reltuples", Datum::Float4(known.rows as f32));
                    let pages = if table.partitioning.is_some() { -1 } else { known.block_count() };
                    put(relation, row, "relpages", Datum::Int4(pages));
                }
                put(relation, row, "relhasindex", Datum::Bool(!table.indexes.is_empty()));
                let has_triggers = !table.foreign_keys.is_empty()
                    || !seen.view.triggers_on(oid).is_empty()
                    || seen.view.inherited_triggers(oid).next().is_some()
                    || seen.reads("relhastriggers") && !seen.view.referencing_foreign_keys(oid).is_empty();
                put(relation, row, "relhastriggers", Datum::Bool(has_triggers));
                let has_rules = table.materialized.is_some() || !seen.view.rules_on(oid).is_empty();
                put(relation, row, "relhasrules", Datum::Bool(has_rules));
                let is_parent =
                    seen.reads("relhassubclass") && !seen.view.partitions_and_children(oid).is_empty();
                put(relation, row, "relhassubclass", Datum::Bool(is_parent));
                let of = table.partition_of.as_ref().filter(|_| seen.reads("relpartbound"));
                let parent = of.and_then(|of| seen.view.table(of.parent)?.partitioning.clone());
                if let (Some(of), Some(by)) = (of, parent) {
                    put(
                        relation,
                        row,
                        "relpartbound",
                        Datum::text(to_stored(&of.bound.to_sql(&by, &seen.cx.format_context()))),
                    );
                }
            }
            Some(Relation::View(_)) => {
                put(relation, row, "reltype", Datum::Oid(oid + ROW_TYPE_OID_OFFSET));
                put(relation, row, "relhastriggers", Datum::Bool(!seen.view.triggers_on(oid).is_empty()));
            }
            Some(Relation::Index(index)) => {
                put(relation, row, "relam", Datum::Oid(index.display_method().oid()));
                put(relation, row, "relreplident", char("n"));
                put(relation, row, "relispartition", Datum::Bool(seen.view.partition_parent(oid).is_some()));
                if seen.view.is_partitioned(oid) {
                    put(relation, row, "relkind", char("I"));
                    put(
                        relation,
                        row,
                        "relhassubclass",
                        Datum::Bool(
                            seen.reads("relhassubclass") && !seen.view.partition_children(oid).is_empty(),
                        ),
                    );
                }
            }
            _ => put(relation, row, "relreplident", char("n")),
        }
    }
    // A composite type has its own `pg_class` entry, which holds its attributes.
    for info in seen.types().filter(|info| {
        info.domain().is_none()
            && info.enum_type().is_none()
            && !SqlType::from_oid_unchecked(info.oid).is_user_range()
    }) {
        let fields = match &info.kind {
            TypeKind::Composite(fields) => fields.len(),
            _ => 0,
        };
        rows.push(relation.row(&[
            ("relnatts", Datum::Int2(fields as i16)),
            ("relispopulated", Datum::Bool(true)),
            ("oid", Datum::Oid(info.oid)),
            ("relname", Datum::text(info.name.as_str())),
            ("relnamespace", Datum::Oid(info.namespace)),
            ("reltype", Datum::Oid(info.oid)),
            ("relpersistence", char("p")),
            ("relkind", char("c")),
            ("relreplident", char("n")),
        ]));
    }
    for row in &mut rows {
        if let Datum::Oid(oid) = row[0] {
            if seen.view.relation(oid).is_some_and(|of| {
                seen.view
                    .namespace_name(of.name().0)
                    .is_some_and(|schema| schema.starts_with(TEMP_SCHEMA_PREFIX))
            }) {
                put(relation, row, "relpersistence", char("t"));
            }
            properties::complete_class(relation, row, &seen.view, oid);
            let on = ObjectAddress::Relation(oid, 0);
            put(relation, row, "relowner", Datum::Oid(seen.view.owner_of(on)));
            let is_system = seen.view.relation(oid).is_some_and(super::ownership::is_system_view);
            put(relation, row, "relacl", if is_system { seen.system_acl(oid) } else { seen.acl(on) });
        }
    }
    for mut row in seen.builtin_rows(builtin_classes) {
        let Datum::Oid(oid) = row[0] else { continue };
        put(relation, &mut row, "relacl", seen.system_acl(oid));
        if seen.reads("relhasindex")
            && let Some(stored) = seen.view.table(oid)
        {
            put(relation, &mut row, "relhasindex", Datum::Bool(!stored.indexes.is_empty()));
        }
        rows.push(row);
    }
    let (frozen, kind) = (frozen_id(seen.cx)?, relation.position("relkind"));
    for row in &mut rows {
        let has_rows = kind.is_some_and(|kind| matches!(row[kind].as_str(), Some("r" | "m")));
        put(relation, row, "relfrozenxid", Datum::Oid(if has_rows { frozen } else { 0 }));
        put(relation, row, "relminmxid", Datum::Oid(if has_rows { FIRST_MULTIXACT_ID } else { 0 }));
    }
    Ok(rows)
}

/// Returns the system relations that `pg_class` lists, which excludes those that only supply the rows of a function.
pub(super) fn listed(version: PostgresVersion) -> impl Iterator<Item = &'static SystemRelation> {
    all_in(version).filter(|system| super::relation_of_function(None, system.name).is_none())
}

/// The catalogs whose rows belong to no single database.
const SHARED_CATALOGS: &str = "pg_auth_members pg_authid pg_database pg_db_role_setting pg_parameter_acl \
    pg_replication_origin pg_shdepend pg_shdescription pg_shseclabel pg_subscription pg_tablespace";

/// The columns of catalogs that can be NULL. In PostgreSQL, `ev_action` and `ev_qual` cannot.
const NULLABLE_COLUMNS: &str = "agginitval aggminitval attacl attfdwoptions attmissingval attoptions \
    collicurules colllocale daticurules datlocale suborigin \
    collcollate collctype colliculocale collversion conbin conexclop confdelsetcols conffeqop confkey conkey \
    conpfeqop conppeqop datacl datcollversion daticulocale dictinitoption ev_action ev_qual evttags \
    extcondition extconfig fdwacl fdwoptions ftoptions indexprs indpred lanacl lomacl nspacl paracl partexprs \
    polqual polwithcheck prattrs proacl proallargtypes proargdefaults proargmodes proargnames probin proconfig \
    prosqlbody protrftypes prqual relacl reloptions relpartbound rolpassword rolvaliduntil setconfig spcacl \
    spcoptions srsublsn srvacl srvoptions srvtype srvversion stanumbers1 stanumbers2 stanumbers3 stanumbers4 \
    stanumbers5 stavalues1 stavalues2 stavalues3 stavalues4 stavalues5 stxddependencies stxdexpr stxdmcv \
    stxdndistinct stxexprs subslotname tgnewtable tgoldtable tgqual typacl typdefault typdefaultbin umoptions";

fn is_listed(list: &str, name: &str) -> bool {
    list.split(' ').any(|one| one == name)
}

fn is_nullable(system: &SystemRelation, column: &str) -> bool {
    is_listed(NULLABLE_COLUMNS, column)
        || column.ends_with("stattarget") && system.statistics_target(-1).is_null()
}

/// Whether a system relation is shown as a view instead of a table.
fn is_view(system: &SystemRelation) -> bool {
    system.oid >= 12_000
}

fn builtin_classes(relation: &SystemRelation) -> Vec<Vec<Datum>> {
    let row = |system: &SystemRelation| {
        relation.row(&[
            ("oid", Datum::Oid(system.oid)),
            ("relname", Datum::text(system.name)),
            ("relnamespace", Datum::Oid(PG_CATALOG)),
            ("relowner", Datum::Oid(rows::BOOTSTRAP_OWNER)),
            ("reltype", Datum::Oid(system.oid + ROW_TYPE_OID_OFFSET)),
            ("relam", Datum::Oid(if is_view(system) { 0 } else { 2 })),
            ("relisshared", Datum::Bool(is_listed(SHARED_CATALOGS, system.name))),
            ("reltuples", Datum::Float4(-1.0)),
            ("relpersistence", char("p")),
            ("relkind", char(if is_view(system) { "v" } else { "r" })),
            ("relnatts", Datum::Int2(system.columns.len() as i16)),
            ("relispopulated", Datum::Bool(true)),
            ("relreplident", char("n")),
        ])
    };
    listed(relation.version).map(row).collect()
}

fn attributes(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = stored(relation, seen)?;
    let place = |name: &str| relation.position(name).unwrap_or(0);
    let (ty, collation) = (place("atttypid"), place("attcollation"));

    let (of, number, acl) = (place("attrelid"), place("attnum"), place("attacl"));
    let (modifier, missing) = (place("atttypmod"), place("attmissingval"));
    let (byval, align) = (place("attbyval"), place("attalign"));
    let (name, local, target) = (place("attname"), place("attislocal"), place("attstattarget"));
    for row in &mut rows {
        if let (&Datum::Oid(oid), &Datum::Int2(n)) = (&row[of], &row[number]) {
            row[acl] = seen.acl(ObjectAddress::Relation(oid, i32::from(n)));
            put(relation, row, "attinhcount", Datum::Int4(0));
            put(relation, row, "attcacheoff", Datum::Int4(-1));
            if relation.version >= PostgresVersion::V17 {
                row[target] = Datum::Null;
            }
            later_constraints::complete_attribute(relation, row, seen, (oid, n as usize))?;
            properties::complete_attribute(relation, row, &seen.view, (oid, n as usize));
            let column =
                seen.view.table(oid).and_then(|table| table.columns.get(usize::try_from(n - 1).ok()?));
            if let Some(column) = column.filter(|column| !column.missing.is_null()) {
                let text = to_text(&column.missing, column.ty, &seen.cx.format_context());
                row[missing] = Datum::array(Array::from_items(SqlType::TEXT, vec![Datum::text(text)]));
            }
            if let Some(table) = seen.view.table(oid)
                && (table.partition_of.is_some() || !table.inherits.is_empty())
                && let Some(name) = row[name].as_str()
            {
                let parents = seen.view.parents_of(table);
                let from = parents.iter().filter(|parent| parent.column_position(name).is_some()).count();
                let is_local = seen.view.is_local_column(table, name);
                row[local] = Datum::Bool(is_local);
                put(relation, row, "attinhcount", Datum::Int4(from as i32));
            }
        }
        let (Datum::Oid(oid), Datum::Int4(typmod)) = (&row[ty], &row[modifier]) else { continue };
        let type_oid = *oid;
        let of =
            SqlType::from_stored_oid(type_oid).map(|of| from_stored_type(SqlType { typmod: *typmod, ..of }));
        put(relation, row, "attndims", Datum::Int4(i32::from(of.is_some_and(SqlType::is_array))));
        let of_values = seen.view.user_value_type(type_oid).or(of);
        if let Some(laid_out) = of_values {
            (row[byval], row[align]) = (by_value(laid_out), alignment(laid_out));
        }
        if let Some(of) = of {
            row[ty] = Datum::Oid(seen.view.type_oid(of));
            row[modifier] = Datum::Int4(of.typmod);
        }

        // The default collation is stored as 0.
        if let (Some(of), Datum::Oid(0)) = (of_values, &row[collation]) {
            row[collation] = collation_of(of);
        }
    }
    // The columns of indexes and sequences are not stored.
    for of in seen.relations() {
        if matches!(of, Relation::Index(index) if !is_shown(index)) {
            continue;
        }
        let columns = derived_columns(&seen.view, of);
        for (n, (name, ty)) in columns.into_iter().enumerate() {
            let domain = sextant_functions::index_column_domain(&seen.view, of, n);
            let mut row = relation.row(&[
                ("attrelid", Datum::Oid(of.oid())),
                ("attnotnull", Datum::Bool(matches!(of, Relation::Sequence(_)))),
                ("attname", Datum::text(name)),
                ("atttypid", Datum::Oid(domain.unwrap_or_else(|| seen.view.type_oid(ty)))),
                ("atttypmod", Datum::Int4(if domain.is_some() { -1 } else { ty.typmod })),
                ("attlen", Datum::Int2(ty.len())),
                ("attnum", Datum::Int2(n as i16 + 1)),
                ("attcacheoff", Datum::Int4(-1)),
                ("attbyval", by_value(ty)),
                ("attalign", alignment(ty)),
                ("attcollation", key_collation(seen, of, n).unwrap_or_else(|| collation_of(ty))),
                ("attstorage", char(rows::toast_strategy(ty))),
                ("attstattarget", relation.statistics_target(-1)),
                ("attislocal", Datum::Bool(true)),
            ]);
            properties::complete_attribute(relation, &mut row, &seen.view, (of.oid(), n + 1));
            rows.push(row);
        }
    }
    rows.extend(seen.builtin_rows(builtin_attributes));
    Ok(rows)
}

/// Returns the collation of the zero-based key column `n` of an index, as `pg_index` and `pg_attribute` show it.
fn key_collation(seen: &SystemScanContext<'_>, of: &Relation, n: usize) -> Option<Datum> {
    let Relation::Index(index) = of else { return None };
    let stored = *index.declared_column_order().get(n)?;
    let explicit = seen.view.index_definition_clauses(index.oid).for_key_column(stored).collation_oid;
    Some(explicit.map_or_else(|| collation_of(index.columns[stored].ty), Datum::Oid))
}

fn builtin_attributes(relation: &SystemRelation) -> Vec<Vec<Datum>> {
    let mut rows = Vec::new();
    for system in listed(relation.version) {
        rows.extend(system.columns.iter().enumerate().map(|(n, (name, ty))| {
            relation.row(&[
                ("attrelid", Datum::Oid(system.oid)),
                ("attname", Datum::text(*name)),
                ("attnotnull", Datum::Bool(!is_view(system) && !is_nullable(system, name))),
                ("atttypid", Datum::Oid(ty.oid)),
                ("atttypmod", Datum::Int4(-1)),
                ("attlen", Datum::Int2(ty.len())),
                ("attnum", Datum::Int2(n as i16 + 1)),
                ("attcacheoff", Datum::Int4(-1)),
                ("attbyval", by_value(*ty)),
                ("attalign", alignment(*ty)),
                ("attcollation", collation_of(*ty)),
                ("attstorage", char(rows::toast_strategy(*ty))),
                ("attstattarget", relation.statistics_target(-1)),
                ("attislocal", Datum::Bool(true)),
            ])
        }));
    }
    rows
}

/// Computes `pg_attrdef`: column defaults and generation expressions. Identity columns have no row, and a string literal gets a
/// cast to its column's type.
fn defaults(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = Vec::new();
    for of in seen.relations() {
        if !matches!(of, Relation::Table(_) | Relation::View(_)) {
            continue;
        }
        let own = of.columns().iter().enumerate();
        for (n, column) in own {
            let Some(text) = shown_default(column) else { continue };
            let text = with_declared_literal_type(&seen.view, text, column.ty, column.declared_type_oid());
            rows.push(relation.row(&[
                ("oid", Datum::Oid(attrdef_oid(of.oid(), n))),
                ("adrelid", Datum::Oid(of.oid())),
                ("adnum", Datum::Int2(n as i16 + 1)),
                ("adbin", Datum::text(to_stored(&text))),
            ]));
        }
    }
    Ok(rows)
}

/// Computes `pg_constraint` from the stored rows, adding derived columns such as those that a CHECK refers to.
fn constraints(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = stored(relation, seen)?;
    for trigger in seen.triggers().filter(|trigger| trigger.constraint.is_some()) {
        let Some(of) = seen.view.relation(trigger.relation) else { continue };
        rows.push(relation.row(&[
            ("oid", Datum::Oid(trigger.oid)),
            ("conname", Datum::text(trigger.name.as_str())),
            ("connamespace", Datum::Oid(of.name().0)),
            ("contype", char("t")),
            ("condeferrable", Datum::Bool(trigger.deferral_mode().is_deferrable())),
            ("condeferred", Datum::Bool(trigger.deferral_mode().is_deferred())),
            ("convalidated", Datum::Bool(true)),
            ("conrelid", Datum::Oid(trigger.relation)),
            ("conislocal", Datum::Bool(true)),
            ("connoinherit", Datum::Bool(true)),
        ]));
    }
    let place = |name: &str| relation.position(name).unwrap_or(0);
    let (kind, expression, on) = (place("contype"), place("conbin"), place("conrelid"));
    for row in &mut rows {
        let Datum::Oid(oid) = row[0] else { continue };
        later_constraints::complete_constraint(relation, row, &seen.view, oid);
        if row[kind].as_str() == Some("f") {
            // For a foreign key, the stored `conbin` holds the columns that ON DELETE sets.
            if let Some(set) = std::mem::replace(&mut row[expression], Datum::Null).as_str() {
                let numbers = set.split(' ').filter_map(|n| n.parse().ok()).map(Datum::Int2).collect();
                put(relation, row, "confdelsetcols", Datum::array(Array::from_items(SqlType::INT2, numbers)));
            }
            if let Datum::Oid(table) = row[on]
                && let Some(table) = seen.view.table(table)
                && let Some(key) = table.foreign_keys.iter().find(|key| key.oid == oid)
            {
                put_equality_operators(relation, row, seen, (table, key));
            }
            // Mark a foreign key that a partition inherits from its parent, so that dumps omit it.
            if let Datum::Oid(table) = row[on]
                && let Some(above) = seen.view.parent_foreign_key(table, oid)
            {
                put(relation, row, "conparentid", Datum::Oid(above));
                put(relation, row, "conislocal", Datum::Bool(false));
                put(relation, row, "coninhcount", Datum::Int4(1));
            }
            continue;
        }
        if matches!(row[kind].as_str(), Some("p" | "u"))
            && let Some(Relation::Index(above)) =
                seen.view.partition_parent(oid).and_then(|above| seen.view.relation(above))
            && above.constraint
        {
            put(relation, row, "conparentid", Datum::Oid(above.oid));
            put(relation, row, "connoinherit", Datum::Bool(false));
            put(relation, row, "conislocal", Datum::Bool(false));
            put(relation, row, "coninhcount", Datum::Int4(1));
        }
        if let Some(Relation::Index(index)) = seen.view.relation(oid)
            && let Some(of) = &index.exclusion
        {
            let operator = |n: &usize| {
                let ty = index.columns[*n].ty;
                Datum::Oid(operator_oid(&of.operators[*n], [ty, ty]).unwrap_or(0))
            };
            let all = of.written.iter().map(operator).collect();
            put(relation, row, "conexclop", Datum::array(Array::from_items(SqlType::OID, all)));
            put(relation, row, "conbin", Datum::Null);
            continue;
        }
        let Datum::Oid(of) = row[on] else { continue };
        let Some(table) = seen.view.table(of) else { continue };
        if row[kind].as_str() != Some("c") {
            continue;
        }
        let name = table.checks.iter().find(|check| check.oid == oid).map_or("", |check| &check.name);
        put(
            relation,
            row,
            "coninhcount",
            Datum::Int4(seen.view.check_constraint_parent_count(table, name) as i32),
        );
        put(relation, row, "conislocal", Datum::Bool(seen.view.is_local_check(table, name)));
        if seen.reads("conkey")
            && let Some(columns) = checked_columns(table, oid, seen)?
        {
            let numbers = columns.into_iter().map(|n| Datum::Int2(n as i16 + 1)).collect();
            put(relation, row, "conkey", Datum::array(Array::from_items(SqlType::INT2, numbers)));
        }
    }
    rows.extend(later_constraints::not_null_rows(relation, seen));
    Ok(with_shown_oids(relation, rows, &["oid", "conparentid"]))
}

/// Sets the operators that compare the referenced and the referencing columns of a foreign key.
fn put_equality_operators(
    relation: &SystemRelation,
    row: &mut [Datum],
    seen: &SystemScanContext<'_>,
    (table, key): (&TableInfo, &ForeignKeyInfo),
) {
    let Some(parent) = seen.view.table(key.parent) else { return };
    let columns = ["conpfeqop", "conppeqop", "conffeqop"];
    for (n, column) in columns.into_iter().enumerate().filter(|(_, column)| seen.reads(column)) {
        let operator = |(own, referenced): (&usize, &usize)| {
            let (own, referenced) = (table.columns.get(*own)?.ty, parent.columns.get(*referenced)?.ty);
            // Without an operator for both types, the referencing value is cast.
            let own = if operator_oid("=", [referenced, own]).is_some() { own } else { referenced };
            operator_oid("=", [[referenced, own], [referenced; 2], [own; 2]][n]).map(Datum::Oid)
        };
        if let Some(all) = key.columns.iter().zip(&key.parent_columns).map(operator).collect() {
            put(relation, row, column, Datum::array(Array::from_items(SqlType::OID, all)));
        }
    }
}

/// Returns the columns that a CHECK constraint refers to, or `None` if the table has no CHECK with this OID.
fn checked_columns(
    table: &TableInfo,
    oid: u32,
    seen: &SystemScanContext<'_>,
) -> SqlResult<Option<Vec<usize>>> {
    let Some(check) = table.checks.iter().find(|check| check.oid == oid) else { return Ok(None) };
    let condition = binder_of(&seen.view)?.bind_check(seen.cx, &seen.view, table, &check.condition)?;
    let mut columns = Vec::new();
    condition.collect_columns(&mut columns);
    columns.sort_unstable();
    columns.dedup();
    Ok(Some(columns))
}

fn indexes(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = stored(relation, seen)?;
    for row in &mut rows {
        let Datum::Oid(oid) = row[0] else { continue };
        let Some(Relation::Index(index)) = seen.view.relation(oid) else { continue };
        let clauses = seen.view.index_definition_clauses(oid);
        let vector = |element: SqlType, of: &dyn Fn(usize) -> Datum| {
            let mut array =
                Array::from_items(element, index.declared_column_order().into_iter().map(of).collect());
            array.dims.iter_mut().for_each(|dim| dim.lower = 0);
            Datum::array(array)
        };
        let class = |n: usize| {
            let part = &index.columns[n];
            let default = || OperatorClass::default_for(index.display_method(), part.ty);
            clauses
                .for_key_column(n)
                .explicit_operator_class(part)
                .or_else(default)
                .map_or(0, |class| class.oid)
        };
        let collation = |n: usize| {
            clauses
                .for_key_column(n)
                .collation_oid
                .map_or_else(|| collation_of(index.columns[n].ty), Datum::Oid)
        };
        put(
            relation,
            row,
            "indisreplident",
            Datum::Bool(seen.view.replica_identity_index(index.table) == Some(oid)),
        );
        put(relation, row, "indisexclusion", Datum::Bool(index.exclusion.is_some()));
        if let Some(key) = index.temporal_key() {
            put(relation, row, "indisunique", Datum::Bool(true));
            put(relation, row, "indisprimary", Datum::Bool(key == sextant_catalog::TemporalKey::Primary));
        }
        if seen.reads("indclass") {
            put(relation, row, "indclass", vector(SqlType::OID, &|n| Datum::Oid(class(n))));
        }
        put(relation, row, "indcollation", vector(SqlType::OID, &collation));
        if index.method.entry_kind().has_method() {
            // For these methods, the stored `indoption` holds internal flags that mean nothing to clients.
            put(relation, row, "indoption", vector(SqlType::INT2, &|_| Datum::Int2(0)));
        }
    }
    Ok(rows)
}

/// Computes `pg_inherits`, including the indexes of partitions as children of their parent indexes.
fn inheritance(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = stored(relation, seen)?;
    for row in &mut rows {
        if matches!(row[0], Datum::Oid(oid) if seen.view.is_detach_pending(oid)) {
            put(relation, row, "inhdetachpending", Datum::Bool(true));
        }
    }
    for of in seen.relations() {
        if let (Relation::Index(index), Some(parent)) = (of, seen.view.partition_parent(of.oid())) {
            rows.push(relation.row(&[
                ("inhrelid", Datum::Oid(index.oid)),
                ("inhparent", Datum::Oid(parent)),
                ("inhseqno", Datum::Int4(1)),
            ]));
        }
    }
    Ok(rows)
}

/// Computes `pg_partitioned_table`, including each table's default partition.
fn partitioned_tables(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = stored(relation, seen)?;
    for row in &mut rows {
        let Datum::Oid(oid) = row[0] else { continue };
        if let Some(table) = seen.view.table(oid)
            && let Some(by) = &table.partitioning
        {
            put(relation, row, "partstrat", Datum::text(by.strategy.letter()));
            let clauses = seen.view.partition_key_clauses(table);
            let method =
                if matches!(by.strategy, Strategy::Hash) { AccessMethod::Hash } else { AccessMethod::Btree };
            let (mut classes, mut collations) = (Vec::new(), Vec::new());
            for (n, key) in by.keys.iter().enumerate() {
                let own = clauses.for_key_column(n);
                let class =
                    own.explicit_operator_class(key).or_else(|| OperatorClass::default_for(method, key.ty));
                classes.push(Datum::Oid(class.map_or(0, |class| class.oid)));
                collations.push(own.collation_oid.map_or_else(|| collation_of(key.ty), Datum::Oid));
            }
            for (column, items) in [("partclass", classes), ("partcollation", collations)] {
                let mut vector = Array::from_items(SqlType::OID, items);
                vector.dims.iter_mut().for_each(|dim| dim.lower = 0);
                put(relation, row, column, Datum::array(vector));
            }
        }
        let is_default = |part: &TableInfo| {
            part.partition_of.as_ref().is_some_and(|of| matches!(of.bound, PartitionBound::Default))
        };
        if let Some(part) = seen.view.direct_partitions(oid).iter().find(|part| is_default(part)) {
            put(relation, row, "partdefid", Datum::Oid(part.oid));
        }
    }
    Ok(rows)
}

fn namespaces(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |(name, oid): (&str, u32)| {
        relation.row(&[
            ("oid", Datum::Oid(oid)),
            ("nspname", Datum::text(name)),
            ("nspowner", Datum::Oid(seen.view.owner_of(ObjectAddress::Schema(oid)))),
            ("nspacl", seen.acl(ObjectAddress::Schema(oid))),
        ])
    };
    Ok(seen.namespaces().map(row).collect())
}
