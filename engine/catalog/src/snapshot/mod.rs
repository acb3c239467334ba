//! The immutable in-memory snapshot of a database's catalog.
//!
//! | module | purpose |
//! | --- | --- |
//! | `apply` | applies one change to a snapshot |
//! | `for_keys` | the snapshot that the functions in an index or partition key see |
//! | `hierarchies` | caches the partitions of each partitioned table |
//! | `holders` | updates the definitions that hold a copy of a changed one |
//! | `maps` | the persistent indexes that a snapshot consists of |
//! | `overlay` | the snapshot that a transaction with uncommitted changes sees |
//! | `restructured` | the tables that a replica must not read with an older snapshot |
//! | `validity` | decides whether a plan still holds in a later snapshot |
//!
//! Invariant: every map is persistent, so copying a snapshot takes constant time, and a change copies only the paths to the entries
//! that it touches.

mod apply;
mod declared_keys;
mod for_keys;
mod hierarchies;
mod holders;
mod maps;
mod merge;
mod overlay;
mod restructured;
mod validity;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

pub(crate) use apply::Change;
use imbl::{HashMap, OrdMap, OrdSet};
pub(crate) use maps::{Groups, LinkKind, name_hash};
use maps::{Links, Names};
pub(crate) use overlay::{Overlay, RecentCommits};
pub(crate) use restructured::RestructuredTables;
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{Collation, SqlType};
pub(crate) use validity::Lookup;
use validity::Stamps;
pub use validity::{LookupRecorder, PlanValidity};

use crate::broken::LoadFailures;
use crate::dependency::DependencyIndex;
use crate::object_tables::COLLATIONS;
use crate::objects::comment::Comments;
use crate::objects::database::Databases;
use crate::objects::object_row::ObjectRows;
use crate::objects::text_search::UserTextSearch;
use crate::privileges::ownership::Ownership;
use crate::privileges::role::Roles;
use crate::query_layer::QueryLayer;
use crate::{
    ForeignKeyInfo, IndexClauses, ObjectId, PolicyInfo, Relation, RoutineInfo, TableInfo, TriggerInfo,
    TypeInfo,
};

/// An immutable in-memory snapshot of a database's catalog.
#[derive(Debug, Clone, Default)]
pub struct CatalogSnapshot {
    /// A number that differs between any two snapshots.
    pub version: u64,
    /// Whether `object_rows` has a publication.
    pub(crate) has_publications: bool,
    relations: OrdMap<u32, Relation>,
    relation_names: Names,
    /// The names of the relations in all schemas, sorted for searches by prefix.
    sorted_relation_names: OrdSet<(Arc<str>, u32)>,
    namespaces: HashMap<Arc<str>, u32>,
    namespace_names: OrdMap<u32, Arc<str>>,
    types: OrdMap<u32, Arc<TypeInfo>>,
    type_names: Names,
    pub(crate) links: Links,
    pub(crate) routines: OrdMap<u32, Arc<RoutineInfo>>,
    pub(crate) routines_by_name: Groups<Arc<str>, RoutineInfo>,
    /// The rewrite rules, which are routines, by relation OID.
    pub(crate) rules: Groups<u32, RoutineInfo>,
    pub(crate) triggers: OrdMap<u32, Arc<TriggerInfo>>,
    pub(crate) triggers_by_relation: Groups<u32, TriggerInfo>,
    pub(crate) policies: OrdMap<u32, Arc<PolicyInfo>>,
    pub(crate) policies_by_table: Groups<u32, PolicyInfo>,
    pub(crate) comments: Comments,
    pub(crate) object_rows: ObjectRows,
    /// The text search objects among `object_rows`, decoded.
    pub(crate) text_search: Arc<UserTextSearch>,
    /// The storage parameters, collations and operator classes of the indexes that specify any, by index OID.
    pub(crate) index_clauses: OrdMap<u32, Arc<IndexClauses>>,
    pub(crate) roles: Arc<Roles>,
    pub(crate) ownership: Arc<Ownership>,
    /// The present catalog, if this snapshot is a past version. It decides all privileges.
    pub(crate) present: Option<Arc<CatalogSnapshot>>,
    /// This snapshot without `present`, if it is older only because a running transaction has pinned it.
    pub(crate) pinned: Option<Arc<CatalogSnapshot>>,
    /// The OID of the database that this catalog describes.
    pub(crate) database: u32,
    pub(crate) databases: Arc<Databases>,
    /// The database's default collation, which never changes.
    pub(crate) default_collation: Collation,
    /// Whether the database's locale provider is ICU.
    pub(crate) has_icu_provider: bool,
    /// The definitions that could not be loaded.
    pub(crate) load_failures: Arc<LoadFailures>,
    pub(crate) dependencies: DependencyIndex,
    pub(crate) query_layer: Option<&'static dyn QueryLayer>,
    /// The transaction system of the database that the snapshot describes.
    pub(crate) system: std::sync::Weak<sextant_tables::txn::TransactionSystem>,
    pub(crate) stamps: Stamps,
    pub(crate) dropped_fields: crate::objects::dropped_fields::DroppedFieldsHash,
    hierarchies: OrdMap<u32, Arc<hierarchies::HierarchyCache>>,
    /// See [`crate::Catalog::work_count`]. All snapshots of a catalog share the counter.
    pub(crate) work: Arc<AtomicU64>,
}

impl CatalogSnapshot {
    #[must_use]
    pub fn relation(&self, oid: u32) -> Option<&Relation> {
        Lookup::Relation(oid).record();
        self.relations.get(&oid)
    }

    pub(crate) fn relation_mut(&mut self, oid: u32) -> Option<&mut Relation> {
        self.relations.get_mut(&oid)
    }

    #[must_use]
    pub fn table(&self, oid: u32) -> Option<&Arc<TableInfo>> {
        match self.relation(oid) {
            Some(Relation::Table(table)) => Some(table),
            _ => None,
        }
    }

    /// Looks up a relation by schema OID and name.
    #[must_use]
    pub fn find_relation(&self, namespace: u32, name: &str) -> Option<&Relation> {
        Lookup::RelationName(namespace, name).record();
        self.relation(self.relation_names.find(namespace, name)?)
    }

    /// Returns all relations, oldest first.
    pub fn relations(&self) -> impl Iterator<Item = &Relation> {
        self.count_scan(self.relations.len());
        self.relations.values()
    }

    /// Returns all tables, for periodic background tasks. This scan delays no statement, so it is not counted
    /// in [`crate::Catalog::work_count`].
    pub fn tables_for_maintenance(&self) -> impl Iterator<Item = &Arc<TableInfo>> {
        Lookup::Everything.record();
        self.relations.values().filter_map(|relation| match relation {
            Relation::Table(table) => Some(table),
            _ => None,
        })
    }

    /// Returns the keys of all sequences' counters, for a background task.
    pub(crate) fn sequence_counters(&self) -> impl Iterator<Item = u32> {
        self.relations.values().filter_map(|relation| match relation {
            Relation::Sequence(sequence) => Some(sequence.file),
            _ => None,
        })
    }

    /// Returns the relations in a schema, including indexes, oldest first.
    pub fn relations_in(&self, namespace: u32) -> impl Iterator<Item = &Relation> {
        self.linked(LinkKind::RelationInSchema, namespace).filter_map(|oid| self.relation(oid))
    }

    /// Returns the relations with this name in any schema, oldest first.
    pub fn relations_named(&self, name: &str) -> Vec<&Relation> {
        let own = self.relation_names_from(name).take_while(|(own, _)| *own == name);
        own.filter_map(|(_, oid)| self.relation(oid)).collect()
    }

    /// Returns the names and OIDs of the relations in all schemas, in byte order, beginning at the name `start`.
    pub fn relation_names_from(&self, start: &str) -> impl Iterator<Item = (&str, u32)> + use<'_> {
        Lookup::Everything.record();
        self.sorted_relation_names.range((Arc::<str>::from(start), 0)..).map(|(name, oid)| (&**name, *oid))
    }

    /// Returns the number of relations and the number of schemas. They are used only for estimates, so a
    /// change does not invalidate plans.
    pub fn relation_and_schema_counts(&self) -> (usize, usize) {
        (self.relations.len(), self.namespaces.len())
    }

    /// Looks up a user-defined type by OID.
    #[must_use]
    pub fn type_info(&self, oid: u32) -> Option<&Arc<TypeInfo>> {
        self.types.get(&oid)
    }

    /// Returns the user-defined type for values of type `ty`. Domains are never found, because their values have the base type.
    #[must_use]
    pub fn user_type_info(&self, ty: SqlType) -> Option<&Arc<TypeInfo>> {
        self.types.get(&if ty.is_composite() { ty.oid - ROW_TYPE_OID_OFFSET } else { ty.oid })
    }

    /// Returns the `pg_type` OID of a type. It differs from `ty.oid` for a composite type, where `ty.oid`
    /// includes `ROW_TYPE_OID_OFFSET`.
    #[must_use]
    pub fn type_oid(&self, ty: SqlType) -> u32 {
        let of = ty.element().unwrap_or(ty);
        match self.user_type_info(of).filter(|_| of.is_composite()) {
            Some(info) if of == ty => info.oid,
            Some(info) => info.oid + ARRAY_TYPE_OID_OFFSET,
            None => ty.oid,
        }
    }

    /// Returns the type of the values of a user-defined type or its array type, given the `pg_type` OID.
    #[must_use]
    pub fn user_value_type(&self, oid: u32) -> Option<SqlType> {
        let ty = self.type_info(oid & !ARRAY_TYPE_OID_OFFSET)?.value_type();
        if oid & ARRAY_TYPE_OID_OFFSET == 0 { Some(ty) } else { ty.array_of_domain() }
    }

    /// Whether this is a domain over an array whose own arrays have its values as elements. Those of a domain from
    /// an earlier release are multidimensional instead, so that the definitions that use it keep their meaning.
    #[must_use]
    pub fn has_nested_arrays(&self, domain: u32) -> bool {
        self.links.targets(LinkKind::NestedArrays, domain).next().is_some()
    }

    /// Looks up a user-defined type by schema OID and name.
    #[must_use]
    pub fn find_type(&self, namespace: u32, name: &str) -> Option<&Arc<TypeInfo>> {
        self.type_info(self.type_names.find(namespace, name)?)
    }

    /// Returns all user-defined types, oldest first.
    pub fn types(&self) -> impl Iterator<Item = &Arc<TypeInfo>> {
        self.count_scan(self.types.len());
        self.types.values()
    }

    /// Returns the user-defined types in a schema, oldest first.
    pub fn types_in(&self, namespace: u32) -> impl Iterator<Item = &Arc<TypeInfo>> {
        self.linked(LinkKind::TypeInSchema, namespace).filter_map(|oid| self.type_info(oid))
    }

    /// Returns the user-defined types with this name in any schema, oldest first.
    pub fn types_named(&self, name: &str) -> Vec<&Arc<TypeInfo>> {
        let candidates = self.linked(LinkKind::TypeNamed, name_hash(name));
        candidates.filter_map(|oid| self.type_info(oid)).filter(|one| one.name == name).collect()
    }

    /// Returns the OID of the table or domain that has a constraint. A constraint trigger is found by [`CatalogSnapshot::trigger`].
    pub fn constraint_owner(&self, constraint: u32) -> Option<u32> {
        self.linked(LinkKind::ConstraintOwner, constraint).next()
    }

    /// Returns the OIDs of the tables and domains that have a constraint with this name, oldest first.
    pub fn owners_of_constraints_named(&self, name: &str) -> Vec<u32> {
        let has_it = |owner: &u32| match self.table(*owner) {
            Some(table) => table.has_constraint(name),
            None => {
                let domain = self.type_info(*owner).and_then(|info| info.domain());
                domain.is_some_and(|domain| domain.checks.iter().any(|check| check.name == name))
            }
        };
        self.linked(LinkKind::ConstraintNamed, name_hash(name)).filter(has_it).collect()
    }

    /// Returns a copy of the snapshot with only its schemas, types, routines, collations, text search objects and installable
    /// extensions, and no relations.
    #[must_use]
    pub fn without_relations(&self) -> CatalogSnapshot {
        CatalogSnapshot {
            namespaces: self.namespaces.clone(),
            namespace_names: self.namespace_names.clone(),
            types: self.types.clone(),
            type_names: self.type_names.clone(),
            links: self.links.clone(),
            routines: self.routines.clone(),
            routines_by_name: self.routines_by_name.clone(),
            rules: self.rules.clone(),
            object_rows: self.object_rows_of_table(&COLLATIONS).union(self.rows_of_installable_extensions()),
            text_search: self.text_search.clone(),
            default_collation: self.default_collation,
            has_icu_provider: self.has_icu_provider,
            query_layer: self.query_layer,
            system: self.system.clone(),
            ..CatalogSnapshot::default()
        }
    }

    /// Returns a snapshot with nothing but the text search objects, with which an index expression is evaluated.
    #[must_use]
    pub fn only_text_search(&self) -> CatalogSnapshot {
        CatalogSnapshot { text_search: self.text_search.clone(), ..CatalogSnapshot::default() }
    }

    /// Returns the OID of the named schema.
    #[must_use]
    pub fn namespace(&self, name: &str) -> Option<u32> {
        Lookup::SchemaName(name).record();
        self.namespaces.get(name).copied()
    }

    /// Returns the name and OID of every schema, oldest first.
    pub fn namespaces(&self) -> impl Iterator<Item = (&str, u32)> {
        self.count_scan(self.namespace_names.len());
        self.namespace_names.iter().map(|(oid, name)| (&**name, *oid))
    }

    #[must_use]
    pub fn namespace_name(&self, oid: u32) -> Option<&str> {
        self.namespace_names.get(&oid).map(|name| &**name)
    }

    /// Returns the foreign keys that reference a table or one of its partition ancestors, oldest first, each with its referencing
    /// table.
    #[must_use]
    pub fn referencing_foreign_keys(&self, parent: u32) -> Vec<(Arc<TableInfo>, Arc<ForeignKeyInfo>)> {
        let (mut keys, mut level) = (Vec::new(), Some(parent));
        while let Some(parent) = level {
            let tables = self.linked(LinkKind::Referrer, parent).filter_map(|oid| self.table(oid));
            let all = tables.flat_map(|table| table.foreign_keys.iter().map(move |key| (table, key)));
            let own = all.filter(|(_, key)| key.parent == parent);
            keys.extend(own.map(|(table, key)| (table.clone(), key.clone())));
            level = self.table(parent).and_then(|table| table.partition_of.as_ref()).map(|of| of.parent);
        }
        keys.sort_by_key(|(_, key)| key.oid);
        keys
    }

    /// Returns the direct partitions of a table, oldest first.
    #[must_use]
    pub fn direct_partitions(&self, table: u32) -> Vec<Arc<TableInfo>> {
        self.linked(LinkKind::Partition, table).filter_map(|oid| self.table(oid)).cloned().collect()
    }

    /// Returns the relations whose definitions mention an OID, oldest first. An index counts as part of its table.
    pub fn relations_mentioning(&self, oid: u32) -> impl Iterator<Item = &Relation> {
        Lookup::Everything.record();
        self.dependencies.mentioning(oid).filter_map(|definition| match definition {
            ObjectId::Relation(oid) => self.relation(oid),
            _ => None,
        })
    }

    /// Returns the OIDs of the definitions that mention an OID directly or through other definitions, and that OID itself.
    pub fn transitive_dependent_oids(&self, oid: u32) -> BTreeSet<u32> {
        let (mut found, mut pending) = (BTreeSet::from([oid]), vec![oid]);
        while let Some(used) = pending.pop() {
            let users = self.dependencies.mentioning(used).map(|user| user.object_key().1);
            pending.extend(users.filter(|user| found.insert(*user)));
        }
        self.count_scan(found.len());
        found
    }

    /// Returns the views that depend on the relation or type `oid`, or on the given zero-based column, oldest first.
    #[must_use]
    pub fn dependent_views(&self, oid: u32, column: Option<usize>) -> Vec<Relation> {
        self.relations_mentioning(oid).filter(|one| one.view_depends_on(oid, column)).cloned().collect()
    }

    /// Returns the targets of the links of one kind from `from`, ascending.
    pub(crate) fn linked(&self, kind: LinkKind, from: u32) -> impl Iterator<Item = u32> {
        match kind {
            LinkKind::Referrer | LinkKind::Partition | LinkKind::Child => Lookup::Relation(from).record(),
            _ => Lookup::Everything.record(),
        }
        self.links.targets(kind, from)
    }

    /// Records that the caller lists all `count` objects of one kind.
    pub(crate) fn count_scan(&self, count: usize) {
        Lookup::Everything.record();
        self.count_work(count);
    }

    pub(crate) fn count_work(&self, count: usize) {
        self.work.fetch_add(count as u64, Ordering::Relaxed);
    }
}
