//! Finds the objects that a statement changed, for event triggers, by comparing the catalog before and after the statement.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::TypeCatalog;

use super::model::{CatalogSnapshot, Change, Relation};
use crate::lookup::NameResolver;
use crate::{
    Catalog, ColumnInfo, ObjectId, ObjectIdentity, Overlay, TEMP_SCHEMA_PREFIX, quote_if_needed, signature,
    system_tables,
};

/// The DDL event for which an event trigger fires.
#[derive(Debug, Default)]
pub struct CatalogEvent {
    /// The event name, such as `ddl_command_end`.
    pub name: String,
    /// The command tag, such as `CREATE TABLE`.
    pub tag: String,
    /// The created or altered objects, each with the command tag that describes its own change.
    pub changed_objects: Vec<(String, EventObject)>,
    pub dropped_objects: Vec<EventObject>,
}

/// A catalog object as reported to an event trigger.
#[derive(Debug, Clone)]
pub struct EventObject {
    /// The object's address: system table OID, object OID and column number.
    pub object_key: (u32, u32, i32),
    /// The object type, such as `table`.
    pub object_type: &'static str,
    /// The schema name, the object name and, for a column, the column name.
    pub address_names: Vec<String>,
    /// The fully qualified name in SQL syntax.
    pub identity: String,
    /// The types of a function's arguments.
    pub argument_types: Vec<String>,
}

impl EventObject {
    fn new(place: (u32, u32, i32), kind: &'static str, address: Vec<String>) -> EventObject {
        let identity = address.iter().map(|part| quote_if_needed(part)).collect::<Vec<_>>().join(".");
        EventObject {
            object_key: place,
            object_type: kind,
            address_names: address,
            identity,
            argument_types: Vec::new(),
        }
    }

    /// Returns the object's schema, or `None` if it is in none.
    pub fn schema(&self) -> Option<&str> {
        self.address_names
            .first()
            .filter(|_| !matches!(self.object_type, "schema" | "extension"))
            .map(String::as_str)
    }

    pub fn is_temporary(&self) -> bool {
        self.schema().is_some_and(|schema| schema.starts_with(TEMP_SCHEMA_PREFIX))
    }
}

fn is_same(one: &Relation, other: &Relation) -> bool {
    match (one, other) {
        (Relation::Table(one), Relation::Table(other)) => Arc::ptr_eq(one, other),
        (Relation::Index(one), Relation::Index(other)) => Arc::ptr_eq(one, other),
        (Relation::Sequence(one), Relation::Sequence(other)) => Arc::ptr_eq(one, other),
        (Relation::View(one), Relation::View(other)) => Arc::ptr_eq(one, other),
        _ => false,
    }
}

impl Catalog {
    /// Returns the OIDs of the objects affected by a transaction's catalog changes, starting at change number
    /// `first`. `before` is the snapshot that precedes those changes.
    pub fn changed_oids(&self, txn: &Transaction, first: usize, before: &CatalogSnapshot) -> BTreeSet<u32> {
        let changes = txn.attached::<Overlay>().and_then(|overlay| overlay.changes.get(first..));
        let oid = |change: &Change| match change {
            Change::PutNamespace(_, oid) => Some(*oid),
            Change::RemoveNamespace(name) => before.namespace(name),
            other => Some(other.subject()),
        };
        changes.unwrap_or_default().iter().filter_map(oid).collect()
    }
}

impl CatalogSnapshot {
    /// Returns the objects in this snapshot that are missing in `now`, among those with the given OIDs and their parts.
    pub fn objects_dropped_among(&self, now: &CatalogSnapshot, oids: &BTreeSet<u32>) -> Vec<EventObject> {
        let changed = self.objects_changed_among(now, oids).into_iter();
        let mut dropped: Vec<_> = changed.filter_map(|(is_gone, object)| is_gone.then_some(object)).collect();
        dropped.extend(self.parts_missing_in(now, oids).filter_map(|part| self.part_for_event(part)));
        for oid in oids {
            dropped.extend(self.dropped_attributes(now, *oid).into_iter().flatten());
        }
        let is_gone = |key| now.default_acls().all(|(known, _)| known != key);
        for ((role, ..), _) in self.default_acls().filter(|(key, _)| oids.contains(&key.0) && is_gone(*key)) {
            let role = self.role(*role).map_or("", |role| &role.name);
            let object =
                EventObject::new((system_tables::PG_DEFAULT_ACL.oid, 0, 0), "default acl", Vec::new());
            dropped.push(EventObject { identity: format!("for role {}", quote_if_needed(role)), ..object });
        }
        dropped
    }

    /// Returns the attributes that the composite type `oid` has lost in `now`.
    fn dropped_attributes(&self, now: &CatalogSnapshot, oid: u32) -> Option<Vec<EventObject>> {
        let info = self.type_info(oid)?;
        let (old, new) = (self.fields_of(oid), now.fields_of(now.type_info(oid)?.oid));
        // Before format 26, a dropped attribute leaves no slot.
        let is_gone = |n: usize, name: &str| match new.len() < old.len() {
            true => new.iter().all(|field| field.name != name),
            false => new[n].dropped,
        };
        let gone = old.iter().enumerate().filter(|(n, field)| !field.dropped && is_gone(*n, &field.name));
        let object = |(n, field): (usize, &crate::ColumnInfo)| {
            let address = vec![info.schema.clone(), info.name.clone(), field.name.clone()];
            EventObject::new(
                (system_tables::PG_CLASS.oid, oid, n as i32 + 1),
                "composite type column",
                address,
            )
        };
        Some(gone.map(object).collect())
    }

    /// Returns the policies, statistics objects, collations and extensions with the given OIDs that `before` lacks.
    pub fn parts_created_among(&self, before: &CatalogSnapshot, oids: &BTreeSet<u32>) -> Vec<EventObject> {
        let own = |part: &ObjectId| !matches!(part, ObjectId::Default(..) | ObjectId::Constraint(..));
        self.parts_missing_in(before, oids).filter(own).filter_map(|part| self.part_for_event(part)).collect()
    }

    fn parts_missing_in(
        &self,
        other: &CatalogSnapshot,
        oids: &BTreeSet<u32>,
    ) -> impl Iterator<Item = ObjectId> {
        let parts = |view: &CatalogSnapshot| -> BTreeSet<ObjectId> {
            oids.iter().flat_map(|oid| view.droppable_parts(*oid)).collect()
        };
        let others = parts(other);
        parts(self).into_iter().filter(move |part| !others.contains(part))
    }

    /// Returns the defaults, constraints, policies, statistics objects, collation and extension that the definition `oid` holds.
    fn droppable_parts(&self, oid: u32) -> Vec<ObjectId> {
        let mut parts = Vec::new();
        let columns = self.relation(oid).map_or(&[][..], Relation::columns).iter().enumerate();
        let has_default =
            |column: &ColumnInfo| !column.dropped && column.identity.is_none() && column.default.is_some();
        parts.extend(
            columns.filter(|(_, column)| has_default(column)).map(|(n, _)| ObjectId::Default(oid, n)),
        );
        if let Some(table) = self.table(oid) {
            parts.extend(table.constraints().map(|(own, _)| ObjectId::Constraint(oid, own)));
            let dependents = self.dependents(ObjectId::Relation(oid)).into_iter().map(|edge| edge.dependent);
            parts.extend(dependents.filter(|part| matches!(part, ObjectId::Statistics(..))));
        }
        let checks =
            self.type_info(oid).and_then(|info| info.domain()).map_or(&[][..], |domain| &domain.checks);
        parts.extend(checks.iter().map(|check| ObjectId::Constraint(oid, check.oid)));
        let own =
            ObjectId::CLASSES.into_iter().filter_map(|class| self.dependencies.definition((class, oid)));
        parts.extend(own.filter(|part| {
            matches!(
                part,
                ObjectId::Policy(..)
                    | ObjectId::Statistics(..)
                    | ObjectId::Collation(_)
                    | ObjectId::TextSearch(..)
                    | ObjectId::Foreign(..)
                    | ObjectId::Extension(_)
                    | ObjectId::Publication(_)
            )
        }));
        parts
    }

    fn part_for_event(&self, part: ObjectId) -> Option<EventObject> {
        let ObjectIdentity { identity, .. } = self.identify_object(part)?;
        let kind = match part {
            ObjectId::Default(..) => "default value",
            ObjectId::Constraint(owner, _) if self.table(owner).is_some() => "table constraint",
            ObjectId::Constraint(..) => "domain constraint",
            ObjectId::Policy(..) => "policy",
            ObjectId::Statistics(..) => "statistics object",
            ObjectId::Collation(_) => "collation",
            ObjectId::TextSearch(kind, _) => kind.name(),
            ObjectId::Foreign(kind, _) => kind.name(),
            ObjectId::Publication(_) => "publication",
            _ => "extension",
        };
        let address = self.address_names(part)?;
        Some(EventObject { identity, ..EventObject::new(part.object_key(), kind, address) })
    }

    /// Like [`CatalogSnapshot::objects_changed_from`], but considers only the objects with the given OIDs.
    pub fn objects_changed_among(
        &self,
        other: &CatalogSnapshot,
        oids: &BTreeSet<u32>,
    ) -> Vec<(bool, EventObject)> {
        let schema = |oid: u32| self.namespace_name(oid).unwrap_or_default().to_owned();
        let mut found = Vec::new();
        let schemas = oids.iter().filter_map(|oid| Some((self.namespace_name(*oid)?, *oid)));
        for (name, oid) in schemas.filter(|(_, oid)| other.namespace_name(*oid).is_none()) {
            let place = (system_tables::PG_NAMESPACE.oid, oid, 0);
            found.push((true, EventObject::new(place, "schema", vec![name.to_owned()])));
        }
        for object in oids.iter().filter_map(|oid| self.text_search_object(*oid)) {
            if other.text_search_object(object.oid).is_some_and(|old| old != object) {
                found.extend(
                    self.part_for_event(ObjectId::TextSearch(object.kind(), object.oid))
                        .map(|one| (false, one)),
                );
            }
        }
        for relation in oids.iter().filter_map(|oid| self.relation(*oid)) {
            let (namespace, name) = relation.name();
            let place = (system_tables::PG_CLASS.oid, relation.oid(), 0);
            let whole =
                || EventObject::new(place, relation.kind_name(), vec![schema(namespace), name.to_owned()]);
            let known = other.relation(relation.oid());
            match known {
                Some(known) if is_same(relation, known) => {}
                known => found.push((known.is_none(), whole())),
            }
            let Some(known) = known.filter(|known| !is_same(relation, known)) else { continue };
            for (n, column) in relation.columns().iter().enumerate().filter(|(_, column)| !column.dropped) {
                if known.columns().get(n).is_some_and(|known| known.dropped) {
                    let place = (place.0, place.1, n as i32 + 1);
                    let address = vec![schema(namespace), name.to_owned(), column.name.clone()];
                    found.push((true, EventObject::new(place, "table column", address)));
                }
            }
        }
        for info in oids.iter().filter_map(|oid| self.type_info(*oid)) {
            let known = other.type_info(info.oid);
            if known.is_none_or(|known| !Arc::ptr_eq(known, info)) {
                let kind = if info.domain().is_some() { "domain" } else { "type" };
                let place = (system_tables::PG_TYPE.oid, info.oid, 0);
                let address = vec![info.schema.clone(), info.name.clone()];
                found.push((known.is_none(), EventObject::new(place, kind, address)));
            }
        }
        let names = NameResolver::new(Some(self), &[]);
        for routine in oids.iter().filter_map(|oid| self.routine(*oid)) {
            let known = other.routine(routine.oid);
            if known.is_none_or(|known| !Arc::ptr_eq(known, routine)) {
                let place = (system_tables::PG_PROC.oid, routine.oid, 0);
                let address = vec![schema(routine.namespace), routine.name.clone()];
                let object = EventObject::new(place, routine.kind_name(), address);
                let shown = |of: u32| names.object_name(sextant_values::SqlType::REGTYPE, of);
                let args = routine.inputs().filter_map(|input| shown(input.of.oid)).collect();
                let identity = signature(&names, routine);
                found.push((known.is_none(), EventObject { identity, argument_types: args, ..object }));
            }
        }
        for trigger in oids.iter().filter_map(|oid| self.trigger(*oid)) {
            let known = other.trigger(trigger.oid);
            if known.is_none_or(|known| !Arc::ptr_eq(known, trigger))
                && let Some(on) = self.relation(trigger.relation)
            {
                let place = (system_tables::PG_TRIGGER.oid, trigger.oid, 0);
                let (namespace, relation) = on.name();
                let address = vec![schema(namespace), relation.to_owned(), trigger.name.clone()];
                let object = EventObject::new(place, "trigger", address);
                let on = format!("{}.{}", quote_if_needed(&schema(namespace)), quote_if_needed(relation));
                let identity = format!("{} on {on}", quote_if_needed(&trigger.name));
                found.push((known.is_none(), EventObject { identity, ..object }));
            }
        }
        // Sorting by OID yields the order of creation.
        found.sort_by_key(|(_, object)| object.object_key.1);
        found
    }
}
