//! Builds the system table rows that describe relations, types and schemas.

use sextant_values::{Datum, FormatContext, SqlType, oids, row, to_text};

use super::types::{domain_check_row, enum_label_row};
use crate::model::{CheckInfo, ColumnInfo, ForeignKeyInfo, SequenceInfo, TableInfo};
use crate::objects::index::{IndexColumn, IndexInfo};
use crate::objects::stored_type::to_stored_type;
use crate::objects::types::{TypeInfo, TypeKind};
use crate::objects::view::{ViewDefinition, ViewInfo};
use crate::objects::{collation, index_method};
use crate::partition::{PartitionOf, Partitioning, bound};
use crate::stored_expr::{list_to_stored, to_stored};
use crate::system_tables::SystemTable;
use crate::{CatalogSnapshot, IndexClauses, PG_CATALOG, TEMP_SCHEMA_PREFIX, system_tables};

/// The OID written to the owner columns of catalog rows, which is that of PostgreSQL's bootstrap superuser.
pub const BOOTSTRAP_OWNER: u32 = 10;

/// A row and the system table it belongs to.
pub type CatalogRow = (&'static SystemTable, Vec<Datum>);

fn class(
    oid: u32,
    name: &str,
    namespace: u32,
    kind: &str,
    columns: usize,
    root: u64,
) -> Vec<(&'static str, Datum)> {
    vec![
        ("oid", Datum::Oid(oid)),
        ("relname", Datum::text(name)),
        ("relnamespace", Datum::Oid(namespace)),
        ("relowner", Datum::Oid(BOOTSTRAP_OWNER)),
        (
            "relam",
            Datum::Oid(match kind {
                "r" | "m" => 2,
                "i" => 403,
                _ => 0,
            }),
        ),
        ("relfilenode", Datum::Oid(oid)),
        ("reltuples", Datum::Float4(-1.0)),
        ("relpersistence", Datum::text("p")),
        ("relkind", Datum::text(kind)),
        ("relnatts", Datum::Int2(columns as i16)),
        ("relispopulated", Datum::Bool(true)),
        ("relreplident", Datum::text(if namespace == PG_CATALOG || kind == "f" { "n" } else { "d" })),
        ("relroot", Datum::Int8(root as i64)),
    ]
}

/// Returns the pg_class row of a table.
pub fn table_pg_class_row(table: &TableInfo) -> CatalogRow {
    let root = table.store.tree.root.0;
    let kind = match (&table.partitioning, &table.materialized) {
        (Some(_), _) => "p",
        (None, Some(_)) => "m",
        (None, None) if table.is_foreign => "f",
        (None, None) => "r",
    };
    let mut set = class(table.oid, &table.name, table.namespace, kind, table.columns.len(), root);
    set.push(("reloftype", Datum::Oid(table.of_type)));
    set.push(("relispartition", Datum::Bool(table.partition_of.is_some())));
    set.push(("relrowsecurity", Datum::Bool(table.security.enabled)));
    set.push(("relforcerowsecurity", Datum::Bool(table.security.forced)));
    set.push(("relhasindex", Datum::Bool(!table.indexes.is_empty())));
    set.push(("relchecks", Datum::Int2(table.checks.len() as i16)));
    if let Some(of) = &table.materialized {
        set.push(("relhasrules", Datum::Bool(true)));
        set.push(("relispopulated", Datum::Bool(of.populated)));
    }
    if table.schema.starts_with(TEMP_SCHEMA_PREFIX) {
        set.push(("relpersistence", Datum::text("t")));
    }
    set.extend(options(&table.options));
    (&system_tables::PG_CLASS, system_tables::PG_CLASS.build_row(&set))
}

fn options(options: &[String]) -> Option<(&'static str, Datum)> {
    (!options.is_empty()).then(|| ("reloptions", Datum::text(format!("{{{}}}", options.join(",")))))
}

/// Returns the pg_class row of an index.
pub fn index_pg_class_row(index: &IndexInfo, clauses: &IndexClauses) -> CatalogRow {
    let root = index.store.tree.root.0;
    let mut set = class(index.oid, &index.name, index.namespace, "i", index.columns.len(), root);
    set.push(("relam", Datum::Oid(index.method.oid())));
    set.extend(options(&clauses.to_stored()));
    (&system_tables::PG_CLASS, system_tables::PG_CLASS.build_row(&set))
}

/// Returns the catalog rows of a table, including its indexes and constraints.
pub(crate) fn all_table_rows(table: &TableInfo, view: &CatalogSnapshot) -> Vec<CatalogRow> {
    let mut rows = table_rows(table);
    rows.extend(
        table.indexes.iter().flat_map(|index| index_rows(index, view.index_definition_clauses(index.oid))),
    );
    rows.extend(table.checks.iter().map(|check| check_constraint_row(table, check)));
    rows.extend(table.foreign_keys.iter().map(|key| foreign_key_row(table, key)));
    rows
}

/// Returns the catalog rows of a table, its columns and their defaults, without its indexes.
pub fn table_rows(table: &TableInfo) -> Vec<CatalogRow> {
    let mut rows = vec![table_pg_class_row(table)];
    rows.extend(table.partitioning.as_ref().map(|by| of_partitioning(table, by)));
    rows.extend(table.partition_of.as_ref().map(|of| of_partition(table, of)));
    rows.extend(table.inherits.iter().enumerate().map(|(n, parent)| inherits_row(table, n, *parent)));
    rows.extend(table.materialized.as_ref().map(|of| view_query_row(table.oid, &of.definition)));
    for (n, column) in table.columns.iter().enumerate() {
        rows.extend(column_rows(table.oid, n, column));
    }
    rows
}

fn of_partitioning(table: &TableInfo, by: &Partitioning) -> CatalogRow {
    let row = system_tables::PG_PARTITIONED_TABLE.build_row(&[
        ("partrelid", Datum::Oid(table.oid)),
        ("partstrat", Datum::text(by.stored_letter())),
        ("partnatts", Datum::Int2(by.keys.len() as i16)),
        ("partattrs", vector(by.keys.iter().map(|key| key.column().map_or(0, |n| n as i64 + 1)))),
        ("partexprs", key_expressions(&by.keys)),
    ]);
    (&system_tables::PG_PARTITIONED_TABLE, row)
}

fn of_partition(table: &TableInfo, of: &PartitionOf) -> CatalogRow {
    let row = system_tables::PG_INHERITS.build_row(&[
        ("inhrelid", Datum::Oid(table.oid)),
        ("inhparent", Datum::Oid(of.parent)),
        ("inhseqno", Datum::Int4(1)),
        ("inhbound", Datum::text(bound::encode(of))),
    ]);
    (&system_tables::PG_INHERITS, row)
}

/// Returns the pg_inherits row for the table's `n`th parent, counted from 0.
fn inherits_row(table: &TableInfo, n: usize, parent: u32) -> CatalogRow {
    let row = system_tables::PG_INHERITS.build_row(&[
        ("inhrelid", Datum::Oid(table.oid)),
        ("inhparent", Datum::Oid(parent)),
        ("inhseqno", Datum::Int4(n as i32 + 1)),
    ]);
    (&system_tables::PG_INHERITS, row)
}

/// Returns the pg_attribute row of the zero-based column `n`, and its pg_attrdef row if it has a default.
pub(crate) fn column_rows(table: u32, n: usize, column: &ColumnInfo) -> Vec<CatalogRow> {
    let number = Datum::Int2(n as i16 + 1);
    let mut rows = vec![attribute(table, n, column)];
    if let Some(default) = &column.default {
        // A default needs no OID, because nothing refers to it.
        let row = system_tables::PG_ATTRDEF.build_row(&[
            ("oid", Datum::Oid(0)),
            ("adrelid", Datum::Oid(table)),
            ("adnum", number),
            ("adbin", Datum::text(to_stored(default))),
        ]);
        rows.push((&system_tables::PG_ATTRDEF, row));
    }
    rows
}

/// Returns the pg_attribute row of the zero-based column `n`.
pub(crate) fn attribute(table: u32, n: usize, column: &ColumnInfo) -> CatalogRow {
    let missing = match &column.missing {
        Datum::Null => Datum::Null,
        // Store the label's OID, because the label may be renamed.
        Datum::Enum(label) => Datum::text(label.oid.to_string()),
        value if column.declared.is_some() && (column.ty.is_array() || column.ty.is_row()) => {
            let bytes = row::encode_value(value, column.ty);
            Datum::text(to_text(&Datum::Bytea(bytes.into()), SqlType::BYTEA, &FormatContext::default()))
        }
        value => Datum::text(to_text(value, to_stored_type(column.ty), &FormatContext::default())),
    };
    let kept = to_stored_type(column.ty);
    let ty = column.declared_type_oid().unwrap_or(kept.oid);
    let identity = column.identity.map_or(String::new(), String::from);
    let row = system_tables::PG_ATTRIBUTE.build_row(&[
        ("attrelid", Datum::Oid(table)),
        ("attname", Datum::text(column.name.as_str())),
        ("atttypid", Datum::Oid(ty)),
        ("attstattarget", Datum::Int4(-1)),
        ("attlen", Datum::Int2(column.ty.len())),
        ("attnum", Datum::Int2(n as i16 + 1)),
        ("atttypmod", Datum::Int4(if column.domain().is_some() { -1 } else { kept.typmod })),
        ("attbyval", Datum::Bool((1..=8).contains(&column.ty.len()))),
        ("attalign", Datum::text(alignment(column.ty))),
        ("attstorage", Datum::text(toast_strategy(column.ty))),
        ("attnotnull", Datum::Bool(column.not_null)),
        ("atthasdef", Datum::Bool(column.default.is_some())),
        ("atthasmissing", Datum::Bool(!column.missing.is_null())),
        ("attidentity", Datum::text(identity)),
        ("attgenerated", Datum::text(if column.generated { "s" } else { "" })),
        ("attisdropped", Datum::Bool(column.dropped)),
        ("attislocal", Datum::Bool(true)),
        // `attinhcount` stores only the `merged` flag. The real count is computed when pg_attribute is
        // queried.
        ("attinhcount", Datum::Int4(column.merged.into())),
        ("attcollation", stored_collation(column.ty, column.declared.as_deref())),
        ("attmissingval", missing),
    ]);
    (&system_tables::PG_ATTRIBUTE, row)
}

/// Returns the collation OID to store for a type. The default collation is stored as 0, so that it remains the default in a copy
/// of the database, unless it overrides the collation of the domain that the type is `declared` as.
fn stored_collation(ty: SqlType, declared: Option<&TypeInfo>) -> Datum {
    let domain = declared.filter(|domain| !domain.value_type().collation.is_default());
    Datum::Oid(match domain {
        _ if !ty.collation.is_default() => ty.collation.oid,
        Some(domain) if !domain.is_element_of(ty) => sextant_values::collation::DEFAULT_COLLATION,
        Some(_) => ty.collation.oid,
        None => 0,
    })
}

/// Returns the TOAST storage strategy (`attstorage`) that PostgreSQL would use for a type.
pub fn toast_strategy(ty: SqlType) -> &'static str {
    match ty.oid {
        _ if ty.len() > 0 => "p",
        oids::NUMERIC | oids::INET | oids::CIDR => "m",
        _ => "x",
    }
}

fn alignment(ty: SqlType) -> &'static str {
    match ty.len() {
        1 | 64 => "c",
        2 => "s",
        8 => "d",
        _ => "i",
    }
}

fn vector(numbers: impl Iterator<Item = i64>) -> Datum {
    Datum::text(numbers.map(|n| n.to_string()).collect::<Vec<_>>().join(" "))
}

/// Returns the `indexprs` or `partexprs` value of these keys, which is NULL if none of them is an expression.
fn key_expressions(keys: &[IndexColumn]) -> Datum {
    let texts: Vec<String> =
        keys.iter().filter_map(|key| Some(key.expression()?.text().to_owned())).collect();
    if texts.is_empty() { Datum::Null } else { Datum::text(list_to_stored(&texts)) }
}

/// Returns the pg_class and pg_index rows of an index, and the pg_constraint row of its constraint, if any.
pub fn index_rows(index: &IndexInfo, clauses: &IndexClauses) -> Vec<CatalogRow> {
    // Attribute number 0 stands for an expression.
    let keys = || vector(index.columns.iter().map(|c| c.column().map_or(0, |n| n as i64 + 1)));
    let predicate = index.predicate.as_ref();
    let count = index.columns.len();
    let included = index.include.iter().map(|n| *n as i64 + 1);
    let all = vector(index.columns.iter().map(|c| c.column().map_or(0, |n| n as i64 + 1)).chain(included));
    let option = |part: &IndexColumn| {
        let order = i64::from(part.order.descending) | i64::from(part.order.nulls_first) << 1;
        order | index_method::option(index, part)
    };
    let row = system_tables::PG_INDEX.build_row(&[
        ("indexrelid", Datum::Oid(index.oid)),
        ("indrelid", Datum::Oid(index.table)),
        ("indnatts", Datum::Int2((count + index.include.len()) as i16)),
        ("indnkeyatts", Datum::Int2(count as i16)),
        ("indisunique", Datum::Bool(index.unique)),
        ("indnullsnotdistinct", Datum::Bool(index.nulls_equal)),
        ("indisprimary", Datum::Bool(index.primary)),
        ("indimmediate", Datum::Bool(!index.timing.is_deferrable())),
        ("indisclustered", Datum::Bool(index.clustered)),
        ("indisvalid", Datum::Bool(index.valid)),
        ("indisready", Datum::Bool(index.ready)),
        ("indislive", Datum::Bool(true)),
        ("indkey", all),
        ("indoption", vector(index.columns.iter().map(option))),
        ("indexprs", key_expressions(&index.columns)),
        ("indpred", predicate.map_or(Datum::Null, |predicate| Datum::text(to_stored(predicate.text())))),
    ]);
    let mut rows = vec![index_pg_class_row(index, clauses), (&system_tables::PG_INDEX, row)];
    rows.extend(collation::index_collations_row(index));
    if index.constraint {
        let kind = match (index.primary, &index.exclusion) {
            (true, _) => "p",
            (false, Some(_)) => "x",
            (false, None) => "u",
        };
        let exclusion = index.exclusion.as_ref();
        let row = system_tables::PG_CONSTRAINT.build_row(&[
            // The constraint reuses the index's OID. OIDs need to be unique only within one system table.
            ("oid", Datum::Oid(index.oid)),
            ("conname", Datum::text(index.name.as_str())),
            ("connamespace", Datum::Oid(index.namespace)),
            ("contype", Datum::text(kind)),
            ("condeferrable", Datum::Bool(index.timing.is_deferrable())),
            ("condeferred", Datum::Bool(index.timing.is_deferred())),
            ("convalidated", Datum::Bool(true)),
            ("conrelid", Datum::Oid(index.table)),
            ("conindid", Datum::Oid(index.oid)),
            ("confupdtype", Datum::text(" ")),
            ("confdeltype", Datum::text(" ")),
            ("confmatchtype", Datum::text(" ")),
            ("conislocal", Datum::Bool(true)),
            ("connoinherit", Datum::Bool(true)),
            ("conkey", keys()),
            ("conbin", exclusion.map_or(Datum::Null, |of| Datum::text(of.to_json()))),
        ]);
        rows.push((&system_tables::PG_CONSTRAINT, row));
    }
    rows
}

/// Returns the pg_constraint row of a CHECK constraint.
pub fn check_constraint_row(table: &TableInfo, check: &CheckInfo) -> CatalogRow {
    let row = system_tables::PG_CONSTRAINT.build_row(&[
        ("oid", Datum::Oid(check.oid)),
        ("conname", Datum::text(check.name.as_str())),
        ("connamespace", Datum::Oid(table.namespace)),
        ("contype", Datum::text("c")),
        ("convalidated", Datum::Bool(check.valid)),
        ("conrelid", Datum::Oid(table.oid)),
        ("confupdtype", Datum::text(" ")),
        ("confdeltype", Datum::text(" ")),
        ("confmatchtype", Datum::text(" ")),
        ("conislocal", Datum::Bool(true)),
        ("coninhcount", Datum::Int4(check.merged.into())),
        ("connoinherit", Datum::Bool(check.alone)),
        ("conbin", Datum::text(to_stored(&check.condition))),
    ]);
    (&system_tables::PG_CONSTRAINT, row)
}

/// Returns the pg_constraint row of a foreign key.
pub fn foreign_key_row(table: &TableInfo, key: &ForeignKeyInfo) -> CatalogRow {
    let numbers = |columns: &[usize]| vector(columns.iter().map(|n| *n as i64 + 1));
    let row = system_tables::PG_CONSTRAINT.build_row(&[
        ("oid", Datum::Oid(key.oid)),
        ("conname", Datum::text(key.name.as_str())),
        ("connamespace", Datum::Oid(table.namespace)),
        ("contype", Datum::text("f")),
        ("condeferrable", Datum::Bool(key.timing.is_deferrable())),
        ("condeferred", Datum::Bool(key.timing.is_deferred())),
        ("convalidated", Datum::Bool(key.valid)),
        ("conrelid", Datum::Oid(table.oid)),
        ("conindid", Datum::Oid(key.index)),
        ("confrelid", Datum::Oid(key.parent)),
        ("confupdtype", Datum::text(key.on_update.letter())),
        ("confdeltype", Datum::text(key.on_delete.letter())),
        ("confmatchtype", Datum::text(if key.full { "f" } else { "s" })),
        ("conislocal", Datum::Bool(true)),
        ("connoinherit", Datum::Bool(true)),
        ("conkey", numbers(&key.columns)),
        ("confkey", numbers(&key.parent_columns)),
        ("conbin", if key.set_on_delete.is_empty() { Datum::Null } else { numbers(&key.set_on_delete) }),
    ]);
    (&system_tables::PG_CONSTRAINT, row)
}

/// Returns the catalog rows of a view, its columns and its query.
pub fn view_rows(view: &ViewInfo) -> Vec<CatalogRow> {
    let mut set = class(view.oid, &view.name, view.namespace, "v", view.columns.len(), 0);
    set.push(("relhasrules", Datum::Bool(true)));
    set.push(("relfilenode", Datum::Oid(0)));
    set.push(("relreplident", Datum::text("n")));
    set.extend(options(&view.options));
    let mut rows = vec![(&system_tables::PG_CLASS, system_tables::PG_CLASS.build_row(&set))];
    rows.extend(view.columns.iter().enumerate().flat_map(|(n, column)| column_rows(view.oid, n, column)));
    rows.push(view_query_row(view.oid, &view.definition));
    rows
}

/// Returns the pg_rewrite row that stores the query of a view or materialized view.
fn view_query_row(view: u32, definition: &ViewDefinition) -> CatalogRow {
    let rule = system_tables::PG_REWRITE.build_row(&[
        // The rule reuses the view's OID. OIDs need to be unique only within one system table.
        ("oid", Datum::Oid(view)),
        ("rulename", Datum::text("_RETURN")),
        ("ev_class", Datum::Oid(view)),
        ("ev_type", Datum::text("1")),
        ("ev_enabled", Datum::text("O")),
        ("is_instead", Datum::Bool(true)),
        ("ev_action", Datum::text(definition.to_stored())),
    ]);
    (&system_tables::PG_REWRITE, rule)
}

/// Returns the `pg_type.typcategory` letter of a type.
pub(crate) fn category(ty: SqlType) -> &'static str {
    ty.category().letter()
}

/// Returns the `pg_type.typtype` letter of a range or multirange type.
pub fn range_kind(ty: SqlType) -> &'static str {
    if ty.range_element().is_some() { "r" } else { "m" }
}

/// Returns the catalog rows of a user-defined type, including its enum labels, domain constraints or fields.
pub fn type_rows(info: &TypeInfo) -> Vec<CatalogRow> {
    let mut set = vec![
        ("oid", Datum::Oid(info.oid)),
        ("typname", Datum::text(info.name.as_str())),
        ("typnamespace", Datum::Oid(info.namespace)),
        ("typowner", Datum::Oid(BOOTSTRAP_OWNER)),
        ("typisdefined", Datum::Bool(true)),
        ("typdelim", Datum::text(",")),
        ("typtypmod", Datum::Int4(-1)),
    ];
    let mut rows = Vec::new();
    match &info.kind {
        TypeKind::Enum(of) => {
            set.push(("typlen", Datum::Int2(4)));
            set.push(("typbyval", Datum::Bool(true)));
            set.push(("typtype", Datum::text("e")));
            set.push(("typcategory", Datum::text("E")));
            rows.extend(of.labels().iter().map(|label| enum_label_row(of, label)));
        }
        TypeKind::Domain(domain) => {
            let base = domain.base;
            let kept = to_stored_type(base);
            let below = domain.below.as_ref().map_or(kept.oid, |below| below.oid);
            let typmod = if domain.below.is_some() { -1 } else { kept.typmod };
            set.push(("typlen", Datum::Int2(base.len())));
            set.push(("typbyval", Datum::Bool((1..=8).contains(&base.len()))));
            set.push(("typtype", Datum::text("d")));
            set.push(("typcategory", Datum::text(category(base))));
            set.push(("typbasetype", Datum::Oid(below)));
            set.push(("typtypmod", Datum::Int4(typmod)));
            set.push(("typnotnull", Datum::Bool(domain.not_null)));
            set.push(("typcollation", stored_collation(base, domain.below.as_deref())));
            set.push((
                "typdefault",
                domain.default.as_deref().map_or(Datum::Null, |text| Datum::text(to_stored(text))),
            ));
            rows.extend(domain.checks.iter().map(|check| domain_check_row(info, check)));
        }
        TypeKind::Range => {
            set.push(("typlen", Datum::Int2(-1)));
            set.push(("typtype", Datum::text(range_kind(info.value_type()))));
            set.push(("typcategory", Datum::text("R")));
        }
        TypeKind::Composite(fields) => {
            set.push(("typlen", Datum::Int2(-1)));
            set.push(("typtype", Datum::text("c")));
            set.push(("typcategory", Datum::text("C")));
            set.push(("typrelid", Datum::Oid(info.oid)));
            rows.extend(fields.iter().enumerate().map(|(n, field)| attribute(info.oid, n, field)));
        }
    }
    rows.push((&system_tables::PG_TYPE, system_tables::PG_TYPE.build_row(&set)));
    rows
}

/// Returns the pg_namespace row of a schema.
pub(crate) fn namespace_row(name: &str, oid: u32) -> CatalogRow {
    let row = system_tables::PG_NAMESPACE.build_row(&[
        ("oid", Datum::Oid(oid)),
        ("nspname", Datum::text(name)),
        ("nspowner", Datum::Oid(BOOTSTRAP_OWNER)),
    ]);
    (&system_tables::PG_NAMESPACE, row)
}

/// Returns the pg_class and pg_sequence rows of a sequence.
pub fn sequence_rows(s: &SequenceInfo) -> Vec<CatalogRow> {
    let (owner, column) = s.owner.unwrap_or((0, 0));
    let row = system_tables::PG_SEQUENCE.build_row(&[
        ("seqrelid", Datum::Oid(s.oid)),
        ("seqtypid", Datum::Oid(s.ty.oid)),
        ("seqstart", Datum::Int8(s.start)),
        ("seqincrement", Datum::Int8(s.increment)),
        ("seqmax", Datum::Int8(s.max)),
        ("seqmin", Datum::Int8(s.min)),
        ("seqcache", Datum::Int8(s.cache)),
        ("seqcycle", Datum::Bool(s.cycle)),
        ("seqowner", Datum::Oid(owner)),
        ("seqownatt", Datum::Int2(column)),
    ]);
    let mut set = class(s.oid, &s.name, s.namespace, "S", 3, 0);
    set.push(("relfilenode", Datum::Oid(s.file)));
    vec![
        (&system_tables::PG_CLASS, system_tables::PG_CLASS.build_row(&set)),
        (&system_tables::PG_SEQUENCE, row),
    ]
}
