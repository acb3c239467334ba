//! Object addresses, and the comments stored under them in pg_description.

use std::sync::Arc;

use imbl::OrdMap;

use super::collation::PG_COLLATION;
use super::event_trigger::PG_EVENT_TRIGGER;
use super::extended_statistics::PG_STATISTIC_EXT;
use super::extension::PG_EXTENSION;
use super::property::Property;
use crate::model::CatalogSnapshot;
use crate::snapshot::Lookup;
use crate::system_tables;
use crate::system_tables::SystemTable;

/// The key of an object: system table OID, object OID, and sub-object number from 1, or 0 for the whole object.
pub type ObjectKey = (u32, u32, i32);

/// The comments by object key.
pub(crate) type Comments = OrdMap<ObjectKey, Arc<str>>;

/// The OID of a volume's initial database.
pub(crate) const INITIAL_DATABASE_OID: u32 = 5;

/// The OID of pg_language.
const LANGUAGES: u32 = 2612;

/// The address of a catalog object that can have a comment, an owner or privileges. Some variants address definitions that are
/// stored like comments.
#[derive(Debug, Clone, Copy)]
pub enum ObjectAddress {
    /// A relation's OID and a column number, or 0 for the whole relation.
    Relation(u32, i32),
    Schema(u32),
    Type(u32),
    Constraint(u32),
    Routine(u32),
    Trigger(u32),
    Role(u32),
    Policy(u32),
    Language(u32),
    /// An extension's OID and the OID of the schema that it was created in.
    Extension(u32, u32),
    /// An extended statistics object: the OID of its table, then its own OID.
    Statistics(u32, u32),
    Database(u32),
    Collation(u32),
    LargeObject(u32),
    EventTrigger(u32),
    /// The stored definition of an event trigger.
    EventTriggerDefinition(u32),
    /// The stored definition of a collation: its OID and that of its schema.
    CollationDefinition(u32, u32),
    /// The stored locale of a database.
    Locale(u32),
    /// The stored collations of an index.
    IndexCollations(u32),
    /// The enabled state of a foreign key for changes to one table: constraint OID and table OID.
    ForeignKeyState(u32, u32),
    /// The enabled state of a trigger on one partition: trigger OID and partition OID.
    TriggerState(u32, u32),
    /// A stored property: the OID of a relation, and a column number or 0 for the whole relation.
    Property(u32, u16, Property),
}

impl ObjectAddress {
    /// Converts a key back to an address, for the kinds of objects that have an owner.
    pub fn from_object_key((class, oid, part): ObjectKey) -> Option<ObjectAddress> {
        let all = [
            ObjectAddress::Relation(oid, part),
            ObjectAddress::Schema(oid),
            ObjectAddress::Type(oid),
            ObjectAddress::Routine(oid),
            ObjectAddress::Language(oid),
            ObjectAddress::Database(oid),
            ObjectAddress::Collation(oid),
        ];
        all.into_iter().find(|on| on.object_key() == (class, oid, part))
    }

    pub fn object_key(self) -> ObjectKey {
        match self {
            ObjectAddress::Relation(oid, column) => (system_tables::PG_CLASS.oid, oid, column),
            ObjectAddress::Property(oid, column, property) => {
                (system_tables::PG_CLASS.oid, oid, property.subid(column))
            }
            ObjectAddress::Schema(oid) => (system_tables::PG_NAMESPACE.oid, oid, 0),
            ObjectAddress::Type(oid) => (system_tables::PG_TYPE.oid, oid, 0),
            ObjectAddress::Constraint(oid) => (system_tables::PG_CONSTRAINT.oid, oid, 0),
            ObjectAddress::Routine(oid) => (system_tables::PG_PROC.oid, oid, 0),
            ObjectAddress::Trigger(oid) => (system_tables::PG_TRIGGER.oid, oid, 0),
            ObjectAddress::Role(oid) => (system_tables::PG_AUTHID.oid, oid, 0),
            ObjectAddress::Policy(oid) => (system_tables::PG_POLICY.oid, oid, 0),
            ObjectAddress::Language(oid) => (LANGUAGES, oid, 0),
            ObjectAddress::Extension(oid, namespace) => (PG_EXTENSION, oid, namespace as i32),
            ObjectAddress::Statistics(table, oid) => (PG_STATISTIC_EXT, table, oid as i32),
            ObjectAddress::Database(oid) => (system_tables::PG_DATABASE.oid, oid, 0),
            ObjectAddress::Collation(oid) => (PG_COLLATION, oid, 0),
            ObjectAddress::LargeObject(oid) => (system_tables::PG_LARGEOBJECT.oid, oid, 0),
            ObjectAddress::EventTrigger(oid) => (PG_EVENT_TRIGGER, oid, 0),
            ObjectAddress::EventTriggerDefinition(oid) => {
                (PG_EVENT_TRIGGER, oid, ObjectAddress::DEFINITION_SUBID)
            }
            ObjectAddress::CollationDefinition(oid, namespace) => (PG_COLLATION, oid, namespace as i32),
            ObjectAddress::IndexCollations(oid) => {
                (system_tables::PG_INDEX.oid, oid, ObjectAddress::DEFINITION_SUBID)
            }
            ObjectAddress::ForeignKeyState(oid, table) => {
                (system_tables::PG_CONSTRAINT.oid, oid, table as i32)
            }
            ObjectAddress::TriggerState(oid, table) => (system_tables::PG_TRIGGER.oid, oid, table as i32),
            ObjectAddress::Locale(oid) => {
                (system_tables::PG_DATABASE.oid, oid, ObjectAddress::DEFINITION_SUBID)
            }
        }
    }
}

/// Returns the system table that stores the comments for objects of this class.
pub(crate) fn description_table_for(view: &CatalogSnapshot, class: u32) -> &'static SystemTable {
    match view.has_database_list() && is_shared(class) {
        true => &system_tables::PG_SHDESCRIPTION,
        false => &system_tables::PG_DESCRIPTION,
    }
}

/// Whether objects of this class, namely roles and databases, are shared by all databases.
pub fn is_shared(class: u32) -> bool {
    class == system_tables::PG_AUTHID.oid || class == system_tables::PG_DATABASE.oid
}

impl CatalogSnapshot {
    /// Returns the comment stored under a key.
    #[must_use]
    pub fn comment(&self, place: ObjectKey) -> Option<&Arc<str>> {
        Lookup::Relation(place.1).record();
        self.comments.get(&place)
    }

    /// Returns all `pg_description` rows with their keys.
    pub fn comments(&self) -> impl Iterator<Item = (&ObjectKey, &Arc<str>)> {
        self.count_scan(self.comments.len());
        self.comments.iter()
    }

    /// Returns the `pg_description` rows of all objects in the system table `class`.
    pub(crate) fn comments_in_class(&self, class: u32) -> impl Iterator<Item = (&ObjectKey, &Arc<str>)> {
        self.comments.range((class, 0, i32::MIN)..=(class, u32::MAX, i32::MAX))
    }

    /// Returns the comment on the object with this OID, in any system table.
    #[must_use]
    pub fn comment_on(&self, oid: u32) -> Option<&Arc<str>> {
        self.comments_on(oid).find(|((.., part), _)| *part == 0).map(|(_, text)| text)
    }

    /// Returns the `pg_description` rows of the objects with this OID, in all system tables.
    pub fn comments_on(&self, oid: u32) -> impl Iterator<Item = (&ObjectKey, &Arc<str>)> {
        Lookup::Relation(oid).record();
        let class_from =
            move |class: u32| self.comments.range((class, 0, i32::MIN)..).next().map(|(key, _)| key.0);
        let classes = std::iter::successors(class_from(0), move |class| class_from(class.checked_add(1)?));
        classes.flat_map(move |class| self.comments.range((class, oid, i32::MIN)..=(class, oid, i32::MAX)))
    }

    /// Returns the sub-object numbers of an object that have comments.
    pub(crate) fn commented_subids(&self, class: u32, oid: u32) -> Vec<i32> {
        let all = (class, oid, i32::MIN)..=(class, oid, i32::MAX);
        self.comments.range(all).map(|((.., part), _)| *part).collect()
    }
}
