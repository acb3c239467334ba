//! Compares two catalog snapshots object by object. The writer and a replica each load only what has changed, so tests
//! check after each statement that both have the definitions that a restart loads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sextant_values::SqlResult;

use super::StoredCatalog;
use crate::system_tables::PG_CLASS;
use crate::{
    Catalog, CatalogSnapshot, ColumnInfo, DomainInfo, FIRST_USER_OID, IndexColumn, IndexExpr, IndexInfo,
    KeySource, Relation, TableInfo, TypeInfo, TypeKind,
};

/// The number of characters that a report shows on each side of the first difference.
const CONTEXT: usize = 90;

impl Catalog {
    /// Reloads the in-memory catalog incrementally, as a replica does. Returns a description of each object
    /// for which the old or the reloaded catalog differs from a full load. For tests only: no DDL may commit
    /// meanwhile.
    pub async fn reload_and_compare(&self) -> SqlResult<Vec<String>> {
        let (written, at) = (self.view(None), self.system.pool().store().vdl());
        self.reload_at(&[], at, || ()).await?;
        let Some(class) = written.table(PG_CLASS.oid) else { return Ok(Vec::new()) };
        let stored =
            StoredCatalog::load(&self.system, class.store.tree.root, Some(at), written.query_layer()?)
                .await?;
        let stored = describe(&stored.view);
        let mut found = differences("DDL", &describe(&written), &stored);
        found.extend(differences("replica", &describe(&self.view(None)), &stored));
        Ok(found)
    }

    /// Describes each object in which the catalog differs from `other`, which is the same database after a restart. For tests only.
    pub fn compare_with(&self, other: &Catalog) -> Vec<String> {
        differences("before", &describe(&self.view(None)), &describe(&other.view(None)))
    }
}

/// The description of each object, by its kind and key.
type Descriptions = BTreeMap<String, String>;

fn differences(source: &str, memory: &Descriptions, stored: &Descriptions) -> Vec<String> {
    let objects: BTreeSet<&String> = memory.keys().chain(stored.keys()).collect();
    let report = |object: &String| {
        let [one, other] = [memory, stored].map(|all| all.get(object).map_or("nothing", String::as_str));
        let excerpt = |text: &str| -> String {
            let same = one.chars().zip(other.chars()).take_while(|(a, b)| a == b).count();
            text.chars().skip(same.saturating_sub(CONTEXT)).take(2 * CONTEXT).collect()
        };
        (one != other)
            .then(|| format!("{object} differs\n  {source}: {}\n  restart: {}", excerpt(one), excerpt(other)))
    };
    objects.into_iter().filter_map(report).collect()
}

/// Describes every object that DDL can change, without the caches and counters that it holds.
fn describe(view: &CatalogSnapshot) -> Descriptions {
    let mut all = BTreeMap::new();
    let mut add =
        |kind: &str, key: &dyn std::fmt::Debug, text: String| _ = all.insert(format!("{kind} {key:?}"), text);
    for (name, oid) in view.namespaces() {
        add("schema", &oid, format!("{name} {:?}", view.namespace(name)));
    }
    for one in view.relations().filter(|one| one.oid() >= FIRST_USER_OID) {
        let (namespace, name) = one.name();
        let found = view.find_relation(namespace, name).map(Relation::oid);
        add("relation", &(one.oid(), name), format!("{found:?} {}", relation(one)));
    }
    for info in view.types() {
        let found = view.find_type(info.namespace, &info.name).map(|found| found.oid);
        add("type", &(info.oid, &info.name), format!("{found:?} {}", user_type(info)));
    }
    view.index_clauses.iter().for_each(|(oid, clauses)| add("clauses", oid, clauses.to_stored().join(",")));
    view.routines().for_each(|routine| add("routine", &routine.oid, format!("{routine:?}")));
    view.triggers().for_each(|trigger| add("trigger", &trigger.oid, format!("{trigger:?}")));
    view.policies().for_each(|policy| add("policy", &policy.oid, format!("{:?}", policy.to_catalog_row().1)));
    view.comments().for_each(|(key, text)| add("comment", key, text.to_string()));
    // Skip the properties of pg_class, because opening the database writes one
    // (`Property::DefinitionsBound`).
    for (key, row) in view.object_rows.iter().filter(|(key, _)| key.ids[0] != PG_CLASS.oid) {
        add("row", key, format!("{row:?}"));
    }
    // Skip the default owner, because the first database has no stored owner until `pg_database` lists it.
    for (object, owner) in view.owners().filter(|(_, owner)| *owner != crate::BOOTSTRAP_SUPERUSER_OID) {
        add("owner", &object, owner.to_string());
    }
    view.acls().for_each(|(key, acl)| add("privileges", key, acl.to_stored()));
    view.default_acls().for_each(|(key, acl)| add("default privileges", key, acl.to_stored()));
    for role in view.roles() {
        add("role", &role.oid, format!("{:?} {role:?}", view.role_named(&role.name).map(|found| found.oid)));
    }
    view.memberships().for_each(|one| add("membership", &(one.role, one.member), format!("{one:?}")));
    view.all_role_settings().for_each(|(key, settings)| add("settings", &key, format!("{settings:?}")));
    view.databases().for_each(|database| add("database", &database.oid, format!("{database:?}")));
    view.broken_definitions()
        .into_iter()
        .for_each(|broken| add("broken", &broken.object_description, broken.cause.clone()));
    all
}

fn relation(relation: &Relation) -> String {
    let columns: Vec<String> = relation.columns().iter().map(column).collect();
    let query = relation.view_definition().map(|definition| definition.to_stored());
    let rest = match relation {
        Relation::Table(one) => table(one),
        Relation::Index(one) => index(one),
        Relation::Sequence(sequence) => format!("{sequence:?}"),
        Relation::View(view) => format!("{:?}", (view.namespace, &view.schema, &view.options)),
    };
    format!("{} {query:?} {rest}", columns.join(", "))
}

fn table(table: &TableInfo) -> String {
    let plain = TableInfo {
        columns: Vec::new(),
        layout: TableInfo::row_layout_for(&[]),
        indexes: Vec::new(),
        partitioning: None,
        materialized: None,
        statistics: None,
        activity: Arc::default(),
        ..table.clone()
    };
    let indexes: Vec<String> = table.indexes.iter().map(|one| index(one)).collect();
    let partitioning = table.partitioning.as_ref().map(|by| (by.strategy, keys(&by.keys)));
    let is_populated = table.materialized.as_ref().map(|state| state.populated);
    let statistics = table.statistics.as_ref().map(|stored| stored.text());
    format!("{plain:?} {} {partitioning:?} {is_populated:?} {statistics:?}", indexes.join(", "))
}

fn index(index: &IndexInfo) -> String {
    let plain = IndexInfo { columns: Vec::new(), predicate: None, exclusion: None, ..index.clone() };
    let exclusion = index.exclusion.as_ref().map(|one| one.to_json());
    let predicate = index.predicate.as_deref().map(expression);
    format!("{plain:?} {} {predicate:?} {exclusion:?} {:?}", keys(&index.columns), index.store.reads)
}

fn keys(keys: &[IndexColumn]) -> String {
    let key = |key: &IndexColumn| match &key.source {
        KeySource::Column(_) => format!("{key:?}"),
        KeySource::Expr(expr) => {
            format!("{} {:?}", expression(expr), IndexColumn { source: KeySource::Column(0), ..key.clone() })
        }
    };
    keys.iter().map(key).collect::<Vec<_>>().join(", ")
}

fn expression(expr: &IndexExpr) -> String {
    format!("{:?}", (expr.text(), expr.ty(), expr.input_columns(), expr.display_text(), expr.is_broken()))
}

fn column(column: &ColumnInfo) -> String {
    // The type of a dropped column may no longer exist. Only its width matters.
    if column.dropped {
        return format!("dropped, width {}", column.ty.len());
    }
    let declared = column.declared.as_deref().map(user_type).unwrap_or_default();
    format!("{:?} {declared}", ColumnInfo { declared: None, ..column.clone() })
}

fn user_type(info: &TypeInfo) -> String {
    let definition = match &info.kind {
        TypeKind::Enum(of) => {
            let labels = of
                .labels()
                .iter()
                .map(|one| (one.oid, &one.name, &one.key, one.sort_order, &one.of, one.fresh));
            format!("{:?}", labels.collect::<Vec<_>>())
        }
        TypeKind::Domain(domain) => {
            let below = domain.below.as_deref().map(user_type).unwrap_or_default();
            format!("{:?} over {below}", DomainInfo { below: None, ..DomainInfo::clone(domain) })
        }
        TypeKind::Range => String::new(),
        TypeKind::Composite(fields) => fields.iter().map(column).collect::<Vec<_>>().join(", "),
    };
    format!("{} {}.{} ({definition})", info.oid, info.schema, info.name)
}
