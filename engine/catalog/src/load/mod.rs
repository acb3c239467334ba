//! Builds the in-memory catalog from the rows of the system tables.
//!
//! | module | purpose |
//! | --- | --- |
//! | `stored_catalog` | loads a whole catalog, or the objects that have changed since it was loaded |
//! | `written` | loads the objects that a DDL statement has written |
//! | `leaves` | finds the changed rows of a system table |
//! | `owner` | assigns each row to an object |
//! | `compare` | checks a snapshot against the stored rows |
//! | the others | build the objects of one kind from their rows |
//!
//! Invariant: a definition that cannot be loaded does not prevent others from loading. It gets a placeholder and is recorded
//! ([`super::broken`]). Only damage to the system tables themselves, which no statement can cause, keeps a database from opening.

mod attributes;
mod compare;
mod constraints;
mod indexes;
mod leaves;
mod owner;
mod partitions;
mod roles;
pub(crate) mod routines;
mod stored_catalog;
mod types;
mod value_types;
mod written;

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::sync::Arc;

use attributes::Attributes;
use constraints::{checks, foreign_keys};
use indexes::indexes;
use partitions::{inheritance_parents, partitionings, partitions};
use roles::{ownership, roles};
use routines::{routines, triggers};
use sextant_pages::btree::Tree;
use sextant_redo::PageId;
use sextant_tables::txn::TransactionSystem;
use sextant_values::collation::DEFAULT_COLLATION;
use sextant_values::types::FIRST_USER_RANGE_OID;
use sextant_values::{Collation, Datum, SqlError, SqlResult, SqlType, sqlstate};
pub(crate) use stored_catalog::StoredCatalog;
use types::{domains_and_composites, enum_types};
pub(crate) use written::with_runtime_state;

use super::broken::{DefinitionId, LoadFailures};
use super::long_names::ShortNames;
use super::model::{CatalogSnapshot, Change, ColumnInfo, Relation, SequenceInfo, TableInfo};
use crate::object_tables::legacy;
use crate::objects::database::{DatabaseChange, DatabaseInfo};
use crate::objects::index::IndexInfo;
use crate::objects::object_row::{self, RowKey};
use crate::objects::policy::{PolicyInfo, RowSecurity};
use crate::objects::view::{MaterializedViewState, ViewDefinition, ViewInfo};
use crate::privileges::ownership::OwnershipChange;
use crate::privileges::role::RoleChange;
use crate::rows::CatalogRow;
use crate::system_tables::{SystemRow, SystemTable};
use crate::{object_tables, system_tables};

type Rows = Vec<Vec<Datum>>;

/// Builds the `TableInfo` of a system table, without its indexes.
pub(super) fn system_table(system: &Arc<TransactionSystem>, def: &SystemTable, root: PageId) -> TableInfo {
    let columns: Vec<ColumnInfo> = def
        .columns
        .iter()
        .map(|(name, ty)| ColumnInfo {
            not_null: !matches!(*ty, SqlType::TEXT | SqlType::TIMESTAMPTZ),
            ..ColumnInfo::new(name, *ty)
        })
        .collect();
    TableInfo {
        oid: def.oid,
        namespace: super::PG_CATALOG,
        schema: "pg_catalog".to_owned(),
        name: def.name.to_owned(),
        layout: TableInfo::row_layout_for(&columns),
        columns,
        store: system.table(def.oid, Tree { root }),
        indexes: Vec::new(),
        checks: Vec::new(),
        foreign_keys: Vec::new(),
        options: Vec::new(),
        partitioning: None,
        partition_of: None,
        inherits: Vec::new(),
        materialized: None,
        is_foreign: false,
        of_type: 0,
        security: RowSecurity::default(),
        statistics: None,
        activity: Arc::default(),
    }
}

/// The catalog rows of the objects to load, which are the input of [`build`].
struct Loader<'a> {
    system: &'a Arc<TransactionSystem>,
    roots: HashMap<u32, PageId>,
    rows: HashMap<u32, Rows>,
    failures: RefCell<LoadFailures>,
    has_long_names: Cell<bool>,
    /// The changes that add the objects to a snapshot, in order, if the caller needs them.
    applied: Option<RefCell<Vec<Change>>>,
}

impl Loader<'_> {
    /// Creates a loader for stored rows of any catalog format.
    fn new(system: &Arc<TransactionSystem>, stored: impl IntoIterator<Item = CatalogRow>) -> Loader<'_> {
        let mut rows: HashMap<u32, Rows> = HashMap::new();
        for (table, values) in stored {
            let (table, values) =
                legacy::upgrade(&SystemRow { table, row: &values }).unwrap_or((table, values));
            rows.entry(table.oid).or_default().push(values);
        }
        let (failures, has_long_names) = (RefCell::default(), Cell::new(false));
        let mut loader =
            Loader { system, roots: HashMap::new(), rows, failures, has_long_names, applied: None };
        let classes = loader.rows(&system_tables::PG_CLASS);
        loader.roots = classes.map(|row| (row.oid("oid"), PageId(row.number("relroot") as u64))).collect();
        loader
    }

    /// Returns the truncations of the overlong names in a system table. `scope` is the column within which a name is unique.
    fn short_names(&self, table: &'static SystemTable, scope: &str, name: &str) -> ShortNames {
        let is_long = |name: &str| sextant_parser::truncate_identifier(name) != name;
        if !self.rows(table).any(|row| row.get(name).as_str().is_some_and(is_long)) {
            return ShortNames::default();
        }
        self.has_long_names.set(true);
        ShortNames::of(|| self.rows(table).map(|row| (row.oid(scope), row.text(name))))
    }

    fn rows(&self, def: &'static SystemTable) -> impl Iterator<Item = SystemRow<'_>> {
        self.rows.get(&def.oid).into_iter().flatten().map(move |row| SystemRow { table: def, row })
    }

    fn apply(&self, view: &mut CatalogSnapshot, change: Change) {
        view.apply(&change);
        if let Some(applied) = &self.applied {
            applied.borrow_mut().push(change);
        }
    }

    /// Records that a definition could not be loaded. Only its first failure is stored.
    fn fail(&self, definition: DefinitionId, cause: SqlError) {
        self.failures.borrow_mut().entry(definition).or_insert(cause);
    }

    /// Returns the loaded value, or records the failure and returns `None`.
    fn attempt<T>(&self, definition: DefinitionId, loaded: SqlResult<T>) -> Option<T> {
        loaded.map_err(|cause| self.fail(definition, cause)).ok()
    }

    fn has_failed(&self, definition: DefinitionId) -> bool {
        self.failures.borrow().contains_key(&definition)
    }
}

/// Adds the loader's objects to `view`, in place of their older definitions. Returns the highest OID in their rows.
fn build(loader: &Loader<'_>, pg_class: PageId, view: &mut CatalogSnapshot) -> SqlResult<u32> {
    let mut last_oid = super::FIRST_USER_OID - 1;
    for row in loader.rows(&system_tables::PG_DATABASE) {
        last_oid = last_oid.max(row.oid("oid"));
        loader.apply(view, Change::Database(DatabaseChange::Put(Arc::new(DatabaseInfo::from_row(&row)))));
    }
    view.database = view.database_at(pg_class);
    for row in loader.rows(&system_tables::PG_NAMESPACE) {
        last_oid = last_oid.max(row.oid("oid"));
        loader.apply(view, Change::PutNamespace(row.text("nspname"), row.oid("oid")));
    }
    last_oid = last_oid.max(add_missing_schemas(loader, view));
    for change in roles(loader) {
        if let RoleChange::Put(role) = &change {
            last_oid = last_oid.max(role.oid);
        }
        loader.apply(view, Change::Role(change));
    }
    for change in ownership(loader) {
        let change = change?;
        // Another build may have dropped the object but left its ownership row. Count its OID as used, so
        // that no new object inherits the privileges. Extensions and range types are skipped, because their OIDs are
        // above the allocated range.
        if let OwnershipChange::Object((_, oid, _), ..) = &change
            && *oid < FIRST_USER_RANGE_OID
        {
            last_oid = last_oid.max(*oid);
        }
        loader.apply(view, Change::Ownership(change));
    }
    for row in loader.rows(&system_tables::PG_POLICY) {
        last_oid = last_oid.max(row.oid("oid"));
        let policy = PolicyInfo::from_row(&row);
        for condition in policy.conditions() {
            loader.attempt(
                DefinitionId::Policy(policy.table, policy.oid),
                condition.definition.policy_condition(),
            );
        }
        loader.apply(view, Change::PutPolicy(Arc::new(policy)));
    }
    for row in
        loader.rows(&system_tables::PG_DESCRIPTION).chain(loader.rows(&system_tables::PG_SHDESCRIPTION))
    {
        let place = (row.oid("classoid"), row.oid("objoid"), row.number("objsubid") as i32);
        loader.apply(view, Change::Comment(place, Some(row.text("description").into())));
    }
    for row in object_row::KINDS.iter().flat_map(|(table, _)| loader.rows(table)) {
        let Some(key) = RowKey::of(&row) else { continue };
        loader.apply(view, Change::ObjectRow(key, Some(row.row.into())));
    }
    let order = view.database_locale(view.database).sort_order()?;
    view.has_icu_provider = view.database_locale(view.database).provider == 'i';
    if !order.is_byte_order() {
        view.default_collation = Collation { oid: DEFAULT_COLLATION, order };
    }
    for info in enum_types(loader, view) {
        last_oid =
            info.enum_type().into_iter().flat_map(|of| of.labels()).fold(last_oid, |n, l| n.max(l.oid));
        last_oid = last_oid.max(info.oid);
        loader.apply(view, Change::PutType(Arc::new(info)));
    }
    let relations = loader.short_names(&system_tables::PG_CLASS, "relnamespace", "relname");
    let constraints = loader.short_names(&system_tables::PG_CONSTRAINT, "conrelid", "conname");
    let attributes =
        Attributes::new(loader, loader.short_names(&system_tables::PG_ATTRIBUTE, "attrelid", "attname"));
    domains_and_composites(loader, &attributes, view);
    for routine in routines(loader, view) {
        last_oid = last_oid.max(routine.oid);
        loader.apply(view, Change::PutRoutine(Arc::new(routine)));
    }
    for trigger in triggers(loader) {
        last_oid = last_oid.max(trigger.oid);
        loader.apply(view, Change::PutTrigger(Arc::new(trigger)));
    }
    let mut columns = attributes.columns(loader, view)?;
    let for_keys = Arc::new(with_row_types(loader, &columns, view, &relations));
    let mut partitionings = partitionings(loader, &columns, &for_keys, &relations)?;
    let mut partitions =
        partitions(loader, &partitionings, &value_types::ValueTypes { columns: &columns, view });
    let mut parents_by_child = inheritance_parents(loader);
    let mut indexes = indexes(loader, &columns, &for_keys, &relations)?;
    let of_indexes = loader.rows(&system_tables::PG_CLASS).filter(|row| row.text("relkind") == "i");
    let mut index_options: HashMap<u32, Vec<String>> =
        of_indexes.map(|row| (row.oid("oid"), options(&row))).collect();
    let mut checks = checks(loader, &constraints);
    let mut foreign_keys = foreign_keys(loader, &constraints)?;
    let sequences: HashMap<u32, SystemRow<'_>> =
        loader.rows(&system_tables::PG_SEQUENCE).map(|r| (r.oid("seqrelid"), r)).collect();
    let rules: HashMap<u32, String> = loader
        .rows(&system_tables::PG_REWRITE)
        .map(|row| (row.oid("ev_class"), row.text("ev_action")))
        .collect();
    // A broken column may still refer to the OID of a missing type. A new type must not reuse that OID.
    let types = loader.rows(&system_tables::PG_ATTRIBUTE).map(|row| row.oid("atttypid"));
    last_oid = types.filter(|oid| *oid < FIRST_USER_RANGE_OID).fold(last_oid, u32::max);
    for row in loader.rows(&system_tables::PG_CONSTRAINT) {
        last_oid = last_oid.max(row.oid("oid"));
    }
    for row in loader.rows(&system_tables::PG_CLASS) {
        let oid = row.oid("oid");
        last_oid = last_oid.max(oid).max(row.oid("relfilenode"));
        match row.text("relkind").as_str() {
            kind @ ("r" | "p" | "f" | "m") => {
                let columns = columns.remove(&oid).unwrap_or_default();
                let mut own: Vec<Arc<IndexInfo>> = indexes.remove(&oid).unwrap_or_default();
                own.sort_by_key(|i| (!i.primary, i.oid));
                for index in &own {
                    loader.apply(view, Change::Put(Relation::Index(index.clone())));
                    let stored = index_options.remove(&index.oid).unwrap_or_default();
                    if !stored.is_empty() || view.index_clauses.contains_key(&index.oid) {
                        let clauses = crate::IndexClauses::from_stored(stored, &index.columns);
                        loader.apply(view, Change::IndexClauses(index.oid, Arc::new(clauses)));
                    }
                }
                let materialized = match kind {
                    "m" => {
                        let definition = Arc::new(definition(loader, &rules, oid));
                        Some(MaterializedViewState { definition, populated: row.flag("relispopulated") })
                    }
                    _ => None,
                };
                let namespace = row.oid("relnamespace");
                let table = TableInfo {
                    oid,
                    namespace,
                    schema: view.namespace_name(namespace).unwrap_or_default().to_owned(),
                    name: relations.short(namespace, row.text("relname")),
                    layout: TableInfo::row_layout_for(&columns),
                    columns,
                    store: loader.system.table(oid, Tree { root: loader.roots[&oid] }),
                    indexes: own,
                    checks: checks.remove(&oid).unwrap_or_default(),
                    foreign_keys: foreign_keys.remove(&oid).unwrap_or_default(),
                    options: options(&row),
                    partitioning: partitionings.remove(&oid),
                    partition_of: partitions.remove(&oid),
                    inherits: parents_by_child.remove(&oid).unwrap_or_default(),
                    materialized,
                    is_foreign: row.text("relkind") == "f",
                    of_type: row.oid("reloftype"),
                    security: RowSecurity {
                        enabled: row.flag("relrowsecurity"),
                        forced: row.flag("relforcerowsecurity"),
                    },
                    statistics: view.stored_statistics(oid),
                    activity: Arc::default(),
                };
                table.store.forget_dropped_indexes(|oid| table.indexes.iter().all(|index| index.oid != oid));
                loader.apply(view, Change::Put(Relation::Table(Arc::new(table))));
            }
            "S" => {
                let s = sequences.get(&oid).ok_or_else(|| {
                    SqlError::corrupt(format!("sequence {oid} is not listed in pg_sequence"))
                })?;
                let sequence = sequence(&row, s, &relations);
                loader.apply(view, Change::Put(Relation::Sequence(Arc::new(sequence))));
            }
            "v" => {
                let namespace = row.oid("relnamespace");
                let info = ViewInfo {
                    oid,
                    namespace,
                    schema: view.namespace_name(namespace).unwrap_or_default().to_owned(),
                    name: relations.short(namespace, row.text("relname")),
                    columns: columns.remove(&oid).unwrap_or_default(),
                    definition: Arc::new(definition(loader, &rules, oid)),
                    options: options(&row),
                };
                loader.apply(view, Change::Put(Relation::View(Arc::new(info))));
            }
            _ => {}
        }
    }
    view.load_failures = Arc::new(loader.failures.take());
    Ok(last_oid)
}

/// Returns `view` with the row types of the loader's relations, which the functions in their keys may use.
fn with_row_types(
    loader: &Loader<'_>,
    columns: &HashMap<u32, Vec<ColumnInfo>>,
    view: &CatalogSnapshot,
    names: &ShortNames,
) -> CatalogSnapshot {
    let mut view = view.clone();
    if view.routines.is_empty() {
        return view;
    }
    for row in loader.rows(&system_tables::PG_CLASS) {
        if matches!(row.text("relkind").as_str(), "r" | "p" | "f" | "m" | "v") {
            let (oid, namespace) = (row.oid("oid"), row.oid("relnamespace"));
            let name = names.short(namespace, row.text("relname"));
            view.put_stand_in(oid, (namespace, &name), columns.get(&oid).map_or(&[][..], Vec::as_slice));
        }
    }
    view
}

/// Gives a name to each schema that was dropped with objects left in it, so that these can be moved or dropped. Returns the highest OID.
fn add_missing_schemas(loader: &Loader<'_>, view: &mut CatalogSnapshot) -> u32 {
    let places = [
        (&system_tables::PG_CLASS, "relnamespace"),
        (&system_tables::PG_TYPE, "typnamespace"),
        (&system_tables::PG_PROC, "pronamespace"),
        (&object_tables::OPERATORS, "oprnamespace"),
    ];
    let mut highest = 0;
    for (table, column) in places {
        for oid in loader.rows(table).map(|row| row.oid(column)) {
            if oid >= super::FIRST_USER_OID && view.namespace_name(oid).is_none() {
                loader.apply(view, Change::PutNamespace(format!("dropped_schema_{oid}"), oid));
                let cause = "it was dropped while another transaction created objects in it";
                loader.fail(DefinitionId::Schema(oid), SqlError::new(sqlstate::DATA_CORRUPTED, cause));
                highest = highest.max(oid);
            }
        }
    }
    highest
}

/// Loads the query of a view, and records a failure if it cannot be parsed.
fn definition(loader: &Loader<'_>, rules: &HashMap<u32, String>, view: u32) -> ViewDefinition {
    let definition = ViewDefinition::from_stored(rules.get(&view).map_or("", String::as_str));
    loader.attempt(DefinitionId::View(view), definition.query());
    definition
}

/// Parses the storage parameters in `reloptions`, such as `{a=1,b=2}`.
fn options(class: &SystemRow<'_>) -> Vec<String> {
    let text = class.text("reloptions");
    let inner = text.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')).unwrap_or_default();
    inner.split(',').filter(|option| !option.is_empty()).map(str::to_owned).collect()
}

fn sequence(class: &SystemRow<'_>, row: &SystemRow<'_>, names: &ShortNames) -> SequenceInfo {
    let (owner, namespace) = (row.oid("seqowner"), class.oid("relnamespace"));
    SequenceInfo {
        oid: class.oid("oid"),
        file: class.oid("relfilenode"),
        namespace,
        name: names.short(namespace, class.text("relname")),
        ty: SqlType::from_oid(row.oid("seqtypid")).unwrap_or(SqlType::INT8),
        start: row.number("seqstart"),
        increment: row.number("seqincrement"),
        min: row.number("seqmin"),
        max: row.number("seqmax"),
        cycle: row.flag("seqcycle"),
        cache: row.number("seqcache"),
        owner: (owner != 0).then(|| (owner, row.number("seqownatt") as i16)),
    }
}
