//! Applies one change to a catalog snapshot. The cost is proportional to the number of changed objects and of
//! objects that embed their definitions.

use std::sync::Arc;

use sextant_values::Datum;

use super::holders::{Cascade, held_by};
use super::maps::Link;
use super::{CatalogSnapshot, LinkKind, Lookup, name_hash};
use crate::object_tables::{
    FOREIGN_KEY_STATES, PROPERTIES, STATISTICS_OBJECTS, TABLE_STATISTICS, TRIGGER_STATES,
};
use crate::objects::database::DatabaseChange;
use crate::objects::dropped_fields::KEPT_SLOT_KIND;
use crate::objects::object_row::RowKey;
use crate::objects::text_search::{PG_TS_CONFIG, PG_TS_DICT, UserTextSearch};
use crate::partition::detach::PENDING_KIND;
use crate::privileges::ownership::OwnershipChange;
use crate::privileges::role::RoleChange;
use crate::system_tables::{PG_CLASS, SystemRow};
use crate::{
    FIRST_USER_OID, IndexClauses, ObjectKey, PolicyInfo, Property, Relation, RoutineInfo, TEMP_SCHEMA_PREFIX,
    TriggerInfo, TypeInfo, TypeKind,
};

/// A single change to a catalog snapshot.
#[derive(Debug, Clone)]
pub(crate) enum Change {
    Put(Relation),
    Remove(u32),
    /// Replaces the storage parameters, collations and operator classes of the index with this OID.
    IndexClauses(u32, Arc<IndexClauses>),
    IndexName(u32, String),
    /// Creates or renames the schema with this OID.
    PutNamespace(String, u32),
    RemoveNamespace(String),
    Comment(ObjectKey, Option<Arc<str>>),
    /// Adds, replaces or removes an object that the snapshot stores as a raw catalog row, such as a
    /// collation.
    ObjectRow(RowKey, Option<Arc<[Datum]>>),
    PutType(Arc<TypeInfo>),
    RemoveType(u32),
    PutRoutine(Arc<RoutineInfo>),
    RemoveRoutine(u32),
    PutTrigger(Arc<TriggerInfo>),
    RemoveTrigger(u32),
    PutPolicy(Arc<PolicyInfo>),
    RemovePolicy(u32),
    Role(RoleChange),
    Ownership(OwnershipChange),
    Database(DatabaseChange),
}

impl Change {
    /// Returns the change as other transactions see it after the commit.
    pub(crate) fn as_committed(&self) -> Change {
        match self {
            Change::PutType(info) => Change::PutType(Arc::new(info.to_committed())),
            other => other.clone(),
        }
    }

    /// Returns the OID or name hash of the changed object. Changes with different subjects can be applied in
    /// either order.
    pub(crate) fn subject(&self) -> u32 {
        match self {
            Change::Put(relation) => relation.oid(),
            Change::ObjectRow(key, _) => key.ids[0],
            Change::PutType(info) => info.oid,
            Change::PutRoutine(routine) => routine.oid,
            Change::PutTrigger(trigger) => trigger.oid,
            Change::PutPolicy(policy) => policy.oid,
            Change::PutNamespace(name, _) | Change::RemoveNamespace(name) => name_hash(name),
            Change::Role(RoleChange::Put(role)) => role.oid,
            Change::Role(RoleChange::Grant(membership)) => membership.role,
            Change::Database(DatabaseChange::Put(database)) => database.oid,
            Change::Remove(oid)
            | Change::IndexClauses(oid, _)
            | Change::IndexName(oid, _)
            | Change::RemoveType(oid)
            | Change::RemoveRoutine(oid)
            | Change::RemoveTrigger(oid)
            | Change::RemovePolicy(oid)
            | Change::Comment((_, oid, _), _)
            | Change::Role(
                RoleChange::Remove(oid) | RoleChange::Revoke(oid, _) | RoleChange::Settings((_, oid), _),
            )
            | Change::Ownership(
                OwnershipChange::Object((_, oid, _), ..) | OwnershipChange::Default((oid, ..), _),
            )
            | Change::Database(DatabaseChange::Remove(oid)) => *oid,
        }
    }
}

impl CatalogSnapshot {
    pub(crate) fn apply(&mut self, change: &Change) {
        self.count_work(1);
        self.stamp_change(change);
        let mut cascade = Cascade::default();
        match change {
            Change::Put(relation) => {
                self.put_relation(relation, &mut cascade);
                // Another transaction may have altered a routine after this definition was bound.
                self.rebind_expressions(relation.oid());
                if relation.has_row_type() {
                    self.rebind_tables_bound_with(relation.oid());
                    self.rebind_tables_naming(relation.name().1);
                }
            }
            Change::Remove(oid) => {
                self.store_relation(*oid, None);
                self.index_clauses.remove(oid);
            }
            Change::IndexClauses(oid, clauses) => self.put_index_clauses(*oid, clauses),
            Change::IndexName(oid, name) => self.put_index_name(*oid, name),
            Change::PutNamespace(name, oid) => self.put_namespace(name, *oid, &mut cascade),
            Change::RemoveNamespace(name) => {
                if let Some(oid) = self.namespaces.remove(name.as_str()) {
                    self.namespace_names.remove(&oid);
                }
            }
            Change::Comment(key, Some(text)) => _ = self.comments.insert(*key, text.clone()),
            Change::Comment(key, None) => _ = self.comments.remove(key),
            Change::ObjectRow(key, row) => self.put_object_row(*key, row.as_ref()),
            Change::PutType(info) => match self.new_schema_name(info.namespace, &info.schema) {
                Some(schema) => {
                    self.put_type(
                        &info.with_qualified_name((info.namespace, &schema), &info.name),
                        &mut cascade,
                    );
                }
                None => self.put_type(info, &mut cascade),
            },
            Change::RemoveType(oid) => _ = self.store_type(*oid, None),
            Change::PutRoutine(routine) => {
                self.put_routine(routine);
                self.rebind_tables_bound_with(routine.oid);
                self.rebind_tables_naming(&routine.name);
            }
            Change::RemoveRoutine(oid) => self.remove_routine(*oid),
            Change::PutTrigger(trigger) => self.put_trigger(trigger),
            Change::RemoveTrigger(oid) => self.remove_trigger(*oid),
            Change::PutPolicy(policy) => self.put_policy(policy),
            Change::RemovePolicy(oid) => self.remove_policy(*oid),
            Change::Role(change) => Arc::make_mut(&mut self.roles).apply(change),
            Change::Ownership(change) => Arc::make_mut(&mut self.ownership).apply(change),
            Change::Database(change) => self.apply_to_databases(change),
        }
        cascade.altered_types.into_iter().for_each(|oid| self.rebind_tables_bound_with(oid));
        if let Change::PutType(info) = change {
            self.rebind_tables_naming(&info.name);
        }
        self.index_dependencies(change);
        self.forget_repaired(change);
    }

    /// Invalidates the plans that a change may affect, which is all plans unless it concerns one relation or a temporary schema.
    fn stamp_change(&mut self, change: &Change) {
        match change {
            // `store_relation` invalidates the plans for these changes, because it has both the old and the
            // new definition.
            Change::Put(_) | Change::Remove(_) | Change::IndexName(..) => {}
            Change::IndexClauses(oid, _) => self.stamps.touch(Lookup::Relation(*oid)),
            Change::Comment((class, oid, _), _)
            | Change::Ownership(OwnershipChange::Object((class, oid, _), ..))
                if *class == PG_CLASS.oid && *oid >= FIRST_USER_OID =>
            {
                self.touch_relation(*oid);
            }
            Change::ObjectRow(key, _) if key.class() == PG_CLASS.oid && key.ids[0] >= FIRST_USER_OID => {
                self.touch_relation(key.ids[0]);
            }
            Change::PutNamespace(name, _) | Change::RemoveNamespace(name)
                if name.starts_with(TEMP_SCHEMA_PREFIX) =>
            {
                self.stamps.touch(Lookup::SchemaName(name));
            }
            _ => self.stamps.touch(Lookup::Everything),
        }
    }

    /// Adds, replaces or removes a relation, and updates the snapshot's lookup maps.
    pub(super) fn store_relation(&mut self, oid: u32, new: Option<Relation>) {
        let old = match &new {
            Some(relation) => self.relations.insert(oid, relation.clone()),
            None => self.relations.remove(&oid),
        };
        let (old, new) = (old.as_ref(), new.as_ref());
        self.relation_names.rename(oid, old.map(Relation::name), new.map(Relation::name));
        let [before, after] = [old, new].map(|relation| relation.map(|relation| relation.name().1));
        if before != after {
            before
                .into_iter()
                .for_each(|name| _ = self.sorted_relation_names.remove(&(Arc::from(name), oid)));
            self.sorted_relation_names.extend(after.map(|name| (Arc::<str>::from(name), oid)));
        }
        self.links.replace(relation_links(old), relation_links(new));
        self.index_declared_keys(oid, old, new);
        match oid < FIRST_USER_OID {
            true => self.stamps.touch(Lookup::Everything),
            false => self.touch_relation(oid),
        }
        for relation in old.into_iter().chain(new) {
            let (namespace, name) = relation.name();
            self.stamps.touch(Lookup::RelationName(namespace, name));
            parents(relation).into_iter().for_each(|parent| self.touch_relation(parent));
        }
    }

    fn put_object_row(&mut self, key: RowKey, row: Option<&Arc<[Datum]>>) {
        let old = match row {
            Some(row) => self.object_rows.insert(key, row.clone()),
            None => self.object_rows.remove(&key),
        };
        let [first, second, third] = key.ids;
        if key.table == FOREIGN_KEY_STATES.oid || key.table == TRIGGER_STATES.oid {
            self.links.set((LinkKind::EnabledState, second, first), row.is_some());
        } else if key.table == STATISTICS_OBJECTS.oid {
            self.links.set((LinkKind::StatisticsTable, second, first), row.is_some());
        } else if key.table == PROPERTIES.oid && third == Property::ArraysInSignatures as u32 {
            let row = row.map(|row| SystemRow { table: &PROPERTIES, row: &row[..] });
            let is_nested = row.is_some_and(|row| row.text("propvalue") == Property::NESTED_ARRAYS);
            self.links.set((LinkKind::NestedArrays, first, first), is_nested);
        } else if key.table == PROPERTIES.oid && third == Property::PLACEMENT_VERSIONS as u32 {
            self.touch_relation(first);
        } else if key.table == PROPERTIES.oid && third == u32::from(PENDING_KIND) {
            self.links.set((LinkKind::DetachPending, first, first), row.is_some());
            self.stamps.touch(Lookup::Everything);
        } else if key.table == PROPERTIES.oid && third == u32::from(KEPT_SLOT_KIND) {
            if old.is_some() != row.is_some() {
                self.dropped_fields.toggle(first, second as usize);
            }
        } else if key.table == TABLE_STATISTICS.oid {
            self.refresh_statistics(first);
        } else if key.table == crate::PG_PUBLICATION {
            let has_any = self.publications().next().is_some();
            self.has_publications = has_any;
        } else if matches!(key.table, PG_TS_CONFIG | PG_TS_DICT) {
            self.set_text_search(self.text_search.with_row(key, row.map(|row| &row[..])));
        }
    }

    /// Replaces the text search objects, and rebinds the index expressions that hold the former ones.
    fn set_text_search(&mut self, objects: UserTextSearch) {
        self.text_search = Arc::new(objects);
        self.rebind_tables_bound_with(PG_TS_CONFIG);
    }

    /// Returns the tables whose index expressions or partition key were bound with the definition of a routine or type.
    pub(crate) fn tables_bound_with(&self, oid: u32) -> Vec<u32> {
        self.links.targets(LinkKind::BoundWith, oid).collect()
    }

    /// Rebinds the expressions that call a function whose body may now mean the object called `name`.
    fn rebind_tables_naming(&mut self, name: &str) {
        let tables: Vec<u32> = self.links.targets(LinkKind::BoundName, name_hash(name)).collect();
        tables.into_iter().for_each(|table| self.rebind_expressions(table));
    }

    fn rebind_tables_bound_with(&mut self, oid: u32) {
        self.tables_bound_with(oid).into_iter().for_each(|table| self.rebind_expressions(table));
    }

    /// Binds a table's index expressions and partition key again if a routine or type that they use has been altered. If that
    /// fails, they stay as they are, and [`crate::Catalog::alter_routine`] rejects the change.
    fn rebind_expressions(&mut self, oid: u32) {
        let Some(Ok(Some(table))) = self.table(oid).map(|table| table.with_current_routines(self)) else {
            return;
        };
        for index in &table.indexes {
            // The removal of an index may be applied before the change of its table.
            if self.relation(index.oid).is_some() {
                self.store_relation(index.oid, Some(Relation::Index(index.clone())));
            }
        }
        self.store_relation(oid, Some(Relation::Table(Arc::new(table))));
    }

    /// Creates or renames a schema, and updates the schema name cached in its tables, views and types, and in index expressions.
    fn put_namespace(&mut self, name: &str, oid: u32, cascade: &mut Cascade) {
        let old = self.namespace_names.insert(oid, name.into());
        if let Some(old) = old.as_deref().filter(|old| self.namespace(old) == Some(oid)) {
            self.namespaces.remove(old);
        }
        self.namespaces.insert(name.into(), oid);
        if old.is_none_or(|old| *old == *name) {
            return;
        }
        self.stamps.touch(Lookup::Everything);
        for relation in self.relations_in(oid).cloned().collect::<Vec<_>>() {
            self.put_relation(&relation, cascade);
        }
        for info in self.types_in(oid).cloned().collect::<Vec<_>>() {
            self.put_type(&info.with_qualified_name((oid, name), &info.name), cascade);
        }
        // An index expression caches its display text, which includes its functions' schemas. Replace each
        // routine with a copy to force rebinding.
        for routine in self.routines_in(oid).cloned().collect::<Vec<_>>() {
            self.put_routine(&Arc::new(RoutineInfo::clone(&routine)));
            self.rebind_tables_bound_with(routine.oid);
        }
        self.set_text_search(UserTextSearch::clone(&self.text_search));
    }

    /// Adds, replaces or removes a type, and updates the snapshot's lookup maps. Returns whether the type
    /// existed before.
    pub(super) fn store_type(&mut self, oid: u32, new: Option<Arc<TypeInfo>>) -> bool {
        let old = match &new {
            Some(info) => self.types.insert(oid, info.clone()),
            None => self.types.remove(&oid),
        };
        let (old, new) = (old.as_deref(), new.as_deref());
        let [before, after] = [old, new].map(|info| info.map(|info| (info.namespace, info.name.as_str())));
        self.type_names.rename(oid, before, after);
        self.links.replace(type_links(old), type_links(new));
        for slot in old.into_iter().chain(new).flat_map(TypeInfo::dropped_slots) {
            self.dropped_fields.toggle(oid, slot);
        }
        old.is_some()
    }
}

/// Returns the relations through which a plan can use `relation` without naming it, such as a partition's
/// parent.
fn parents(relation: &Relation) -> Vec<u32> {
    match relation {
        Relation::Table(table) => {
            let referenced = table.foreign_keys.iter().map(|key| key.parent);
            let partitioned = table.partition_of.iter().map(|of| of.parent);
            referenced.chain(partitioned).chain(table.inherits.iter().copied()).collect()
        }
        Relation::Index(index) => vec![index.table],
        Relation::Sequence(sequence) => sequence.owner.iter().map(|(table, _)| *table).collect(),
        Relation::View(_) => Vec::new(),
    }
}

fn relation_links(relation: Option<&Relation>) -> Vec<Link> {
    let Some(relation) = relation else { return Vec::new() };
    let (oid, namespace) = (relation.oid(), relation.name().0);
    let mut links = vec![(LinkKind::RelationInSchema, namespace, oid)];
    links.extend(relation.columns().iter().filter_map(held_by).map(|held| (LinkKind::HeldBy, held, oid)));
    let Relation::Table(table) = relation else { return links };
    links.extend(table.foreign_keys.iter().map(|key| (LinkKind::Referrer, key.parent, oid)));
    if let Some(of) = &table.partition_of {
        links.push((LinkKind::Partition, of.parent, oid));
        if of.bound == crate::PartitionBound::Default {
            links.push((LinkKind::DefaultPartition, of.parent, oid));
        }
        if table.partitioning.is_some() {
            links.push((LinkKind::PartitionedPartition, of.parent, oid));
        }
    }
    links.extend(table.inherits.iter().map(|parent| (LinkKind::Child, *parent, oid)));
    let keys = table.indexes.iter().flat_map(|index| &index.columns);
    let keys = keys.chain(table.partitioning.iter().flat_map(|by| &by.keys));
    let predicates = table.indexes.iter().filter_map(|index| index.predicate.as_ref());
    for expr in keys.filter_map(|key| key.expression()).chain(predicates) {
        links.extend(expr.bound_with().map(|used| (LinkKind::BoundWith, used, oid)));
        links.extend(expr.bound_names().map(|name| (LinkKind::BoundName, name_hash(name), oid)));
    }
    links.extend(table.constraints().flat_map(|(own, name)| constraint_links(own, name, oid)));
    links
}

fn type_links(info: Option<&TypeInfo>) -> Vec<Link> {
    let Some(info) = info else { return Vec::new() };
    let mut links = vec![
        (LinkKind::TypeInSchema, info.namespace, info.oid),
        (LinkKind::TypeNamed, name_hash(&info.name), info.oid),
    ];
    let held: Vec<u32> = match &info.kind {
        TypeKind::Enum(_) | TypeKind::Range => Vec::new(),
        TypeKind::Domain(domain) => domain.below.iter().map(|below| below.oid).collect(),
        TypeKind::Composite(fields) => fields.iter().filter_map(held_by).collect(),
    };
    links.extend(held.into_iter().map(|held| (LinkKind::HeldBy, held, info.oid)));
    let checks = info.domain().into_iter().flat_map(|domain| &domain.checks);
    links.extend(checks.flat_map(|check| constraint_links(check.oid, &check.name, info.oid)));
    links
}

fn constraint_links(oid: u32, name: &str, owner: u32) -> [Link; 2] {
    [(LinkKind::ConstraintOwner, oid, owner), (LinkKind::ConstraintNamed, name_hash(name), owner)]
}
