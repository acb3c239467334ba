//! Shows what PostgreSQL 18 added to tables: NOT NULL constraints with names, constraints that are not enforced, keys with periods, and
//! virtual generated columns.

use sextant_catalog::{
    CatalogSnapshot, Dependency, DependencyKind, NotNullConstraint, ObjectId, Relation, TableInfo,
    TemporalKey,
};
use sextant_values::{Array, Datum, PostgresVersion, SqlError, SqlResult, SqlType, sqlstate};

use super::{SystemRelation, SystemScanContext, char, put};

/// A NOT NULL constraint that the catalogs show.
struct ShownNotNull {
    own: NotNullConstraint,
    namespace: u32,
    /// The column or domain that it constrains.
    subject: ObjectId,
}

/// Returns the NOT NULL constraints that the scan selects. Domains show them from version 17 on, and tables from version 18 on.
fn shown_not_nulls(seen: &SystemScanContext<'_>) -> Vec<ShownNotNull> {
    let mut shown = Vec::new();
    if seen.reports(PostgresVersion::V17) {
        shown.extend(seen.types().filter_map(|info| {
            let own = seen.view.domain_not_null(info)?;
            Some(ShownNotNull { own, namespace: info.namespace, subject: ObjectId::Type(info.oid) })
        }));
    }
    if seen.reports(PostgresVersion::V18) {
        for of in seen.relations() {
            let Relation::Table(table) = of else { continue };
            if table.is_system() {
                continue;
            }
            for own in seen.view.not_null_constraints(table) {
                let subject = ObjectId::Column(table.oid, own.column);
                shown.push(ShownNotNull { own, namespace: table.namespace, subject });
            }
        }
    }
    shown
}

/// Returns the `pg_constraint` rows of NOT NULL constraints.
pub(super) fn not_null_rows(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> Vec<Vec<Datum>> {
    let row = |ShownNotNull { own, namespace, subject }| {
        let mut set = vec![
            ("oid", Datum::Oid(own.oid())),
            ("conname", Datum::text(own.name)),
            ("connamespace", Datum::Oid(namespace)),
            ("contype", char("n")),
            ("conenforced", Datum::Bool(true)),
            ("convalidated", Datum::Bool(own.is_valid)),
            ("confupdtype", char(" ")),
            ("confdeltype", char(" ")),
            ("confmatchtype", char(" ")),
            ("conislocal", Datum::Bool(own.is_local)),
            ("coninhcount", Datum::Int4(own.parent_count as i32)),
            ("connoinherit", Datum::Bool(own.no_inherit)),
        ];
        if let ObjectId::Column(table, n) = subject {
            let key = Array::from_items(SqlType::INT2, vec![Datum::Int2(n as i16 + 1)]);
            set.extend([("conrelid", Datum::Oid(table)), ("conkey", Datum::array(key))]);
        } else {
            set.push(("contypid", Datum::Oid(own.owner)));
        }
        relation.row(&set)
    };
    shown_not_nulls(seen).into_iter().map(row).collect()
}

/// Returns the `pg_depend` edges of NOT NULL constraints. A parallel `pg_restore` needs them to add a NOT VALID constraint after its table's
/// rows. DROP needs none, because the constraint is an attribute of its column or domain.
pub(super) fn not_null_dependencies(seen: &SystemScanContext<'_>) -> impl Iterator<Item = Dependency> {
    shown_not_nulls(seen).into_iter().map(|ShownNotNull { own, subject, .. }| Dependency {
        dependent: ObjectId::Constraint(own.owner, own.oid()),
        referenced: subject,
        kind: DependencyKind::Auto,
    })
}

/// Completes the `pg_constraint` row of any other constraint.
pub(super) fn complete_constraint(
    relation: &SystemRelation,
    row: &mut [Datum],
    view: &CatalogSnapshot,
    oid: u32,
) {
    put(relation, row, "conenforced", Datum::Bool(view.is_enforced(oid)));
    let Some(&Datum::Oid(index)) = relation.position("conindid").map(|n| &row[n]) else { return };
    let Some(Relation::Index(index)) = view.relation(index) else { return };
    let Some(key) = index.temporal_key() else { return };
    put(relation, row, "conperiod", Datum::Bool(true));
    if index.oid == oid {
        put(relation, row, "contype", char(if key == TemporalKey::Primary { "p" } else { "u" }));
    }
}

/// Completes the `pg_attribute` row of the column with the attribute number `number`.
pub(super) fn complete_attribute(
    relation: &SystemRelation,
    row: &mut [Datum],
    seen: &SystemScanContext<'_>,
    (oid, number): (u32, usize),
) -> SqlResult<()> {
    let Some((table, n)) = seen.view.table(oid).zip(number.checked_sub(1)) else { return Ok(()) };
    if seen.view.is_virtual_column(table, n) {
        put(relation, row, "attgenerated", char("v"));
    }
    // Only a program that rebuilds a table's definition needs to know which columns the table defines itself.
    let is_rebuilt =
        seen.reads("attislocal") && seen.reads("attnotnull") && !seen.reports(PostgresVersion::V18);
    match is_rebuilt.then(|| feature_of_version_18(&seen.view, table, n)).flatten() {
        None => Ok(()),
        Some(feature) => {
            let (column, version) = (&table.columns[n].name, seen.cx.ctx.reported_version());
            let message = format!(
                "column \"{column}\" of relation \"{}\" {feature}, which PostgreSQL {version} cannot describe",
                table.name
            );
            Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .hint("Use pg_dump 18, in a session with sextant.postgres_version = 18."))
        }
    }
}

/// Describes the property of the zero-based column `n` that the catalogs of earlier versions would show as something else.
fn feature_of_version_18(view: &CatalogSnapshot, table: &TableInfo, n: usize) -> Option<&'static str> {
    let is_in_temporal_key = |index: &std::sync::Arc<sextant_catalog::IndexInfo>| {
        index.temporal_key_columns().is_some_and(|columns| columns.last() == Some(&n))
    };
    let not_null = table.columns.get(n)?.not_null;
    Some(match () {
        () if view.is_virtual_column(table, n) => "is a virtual generated column",
        () if not_null && !view.has_valid_not_null(table, n) => "has a NOT NULL constraint that is NOT VALID",
        () if not_null && !view.passes_on_not_null(table, n) => {
            "has a NOT NULL constraint that is NO INHERIT"
        }
        () if table.indexes.iter().any(is_in_temporal_key) => "is in a key WITHOUT OVERLAPS",
        () => return None,
    })
}
