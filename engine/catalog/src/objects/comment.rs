//! Comments: what has them, and where pg_description keeps them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::collation::PG_COLLATION;
use super::event_trigger::PG_EVENT_TRIGGER;
use super::extended_statistics::PG_STATISTIC_EXT;
use super::extension::PG_EXTENSION;
use crate::model::CatalogView;
use crate::system_tables;
use crate::system_tables::SystemTable;

/// The catalog's table, the object's OID there, and its part from 1 (0: all of it).
pub type Place = (u32, u32, i32);

/// Comments by what they are on.
pub(crate) type Comments = BTreeMap<Place, Arc<str>>;

/// The OID of the database that a volume begins with.
pub(crate) const DATABASE: u32 = 5;

/// The catalog's table of languages.
const LANGUAGES: u32 = 2612;

/// Something that can have a comment.
#[derive(Debug, Clone, Copy)]
pub enum Commented {
    /// A relation, or one of its columns from 1.
    Relation(u32, i32),
    Schema(u32),
    Type(u32),
    Constraint(u32),
    Routine(u32),
    Trigger(u32),
    Role(u32),
    Policy(u32),
    Language(u32),
    /// An extension, and the schema that it was made in.
    Extension(u32, u32),
    /// Extended statistics: their table, and their OID.
    Statistics(u32, u32),
    Database(u32),
    Collation(u32),
    LargeObject(u32),
    EventTrigger(u32),
    /// What an event trigger is.
    KeptEventTrigger(u32),
    /// What a collation is, and the schema that it is in.
    KeptCollation(u32, u32),
    /// What a database orders text by.
    Locale(u32),
    /// What the text in an index is ordered by.
    OfIndex(u32),
    /// Whether a foreign key is enabled, and the table for whose changes.
    KeyState(u32, u32),
    /// Whether a trigger is enabled, and the partition for which.
    TriggerState(u32, u32),
}

impl Commented {
    /// What a place is of that has an owner.
    pub fn of_place((class, oid, part): Place) -> Option<Commented> {
        let all = [
            Commented::Relation(oid, part),
            Commented::Schema(oid),
            Commented::Type(oid),
            Commented::Routine(oid),
            Commented::Language(oid),
            Commented::Database(oid),
            Commented::Collation(oid),
        ];
        all.into_iter().find(|on| on.place() == (class, oid, part))
    }

    pub fn place(self) -> Place {
        match self {
            Commented::Relation(oid, column) => (system_tables::PG_CLASS.oid, oid, column),
            Commented::Schema(oid) => (system_tables::PG_NAMESPACE.oid, oid, 0),
            Commented::Type(oid) => (system_tables::PG_TYPE.oid, oid, 0),
            Commented::Constraint(oid) => (system_tables::PG_CONSTRAINT.oid, oid, 0),
            Commented::Routine(oid) => (system_tables::PG_PROC.oid, oid, 0),
            Commented::Trigger(oid) => (system_tables::PG_TRIGGER.oid, oid, 0),
            Commented::Role(oid) => (system_tables::PG_AUTHID.oid, oid, 0),
            Commented::Policy(oid) => (system_tables::PG_POLICY.oid, oid, 0),
            Commented::Language(oid) => (LANGUAGES, oid, 0),
            Commented::Extension(oid, namespace) => (PG_EXTENSION, oid, namespace as i32),
            Commented::Statistics(table, oid) => (PG_STATISTIC_EXT, table, oid as i32),
            Commented::Database(oid) => (system_tables::PG_DATABASE.oid, oid, 0),
            Commented::Collation(oid) => (PG_COLLATION, oid, 0),
            Commented::LargeObject(oid) => (system_tables::PG_LARGEOBJECT.oid, oid, 0),
            Commented::EventTrigger(oid) => (PG_EVENT_TRIGGER, oid, 0),
            Commented::KeptEventTrigger(oid) => (PG_EVENT_TRIGGER, oid, Commented::KEPT_PART),
            Commented::KeptCollation(oid, namespace) => (PG_COLLATION, oid, namespace as i32),
            Commented::OfIndex(oid) => (system_tables::PG_INDEX.oid, oid, Commented::KEPT_PART),
            Commented::KeyState(oid, table) => (system_tables::PG_CONSTRAINT.oid, oid, table as i32),
            Commented::TriggerState(oid, table) => (system_tables::PG_TRIGGER.oid, oid, table as i32),
            Commented::Locale(oid) => (system_tables::PG_DATABASE.oid, oid, Commented::KEPT_PART),
        }
    }
}

/// Where a comment on something of a class is kept.
pub(crate) fn table_of(view: &CatalogView, class: u32) -> &'static SystemTable {
    match view.has_several_databases() && is_shared(class) {
        true => &system_tables::PG_SHDESCRIPTION,
        false => &system_tables::PG_DESCRIPTION,
    }
}

/// Whether what a class has is the same in all databases.
pub fn is_shared(class: u32) -> bool {
    class == system_tables::PG_AUTHID.oid || class == system_tables::PG_DATABASE.oid
}

impl CatalogView {
    /// A comment.
    #[must_use]
    pub fn comment(&self, place: Place) -> Option<&Arc<str>> {
        self.comments.get(&place)
    }

    /// All of them.
    pub fn comments(&self) -> impl Iterator<Item = (&Place, &Arc<str>)> {
        self.comments.iter()
    }

    /// Those on all that a table of the catalog lists.
    pub(crate) fn comments_of(&self, class: u32) -> impl Iterator<Item = (&Place, &Arc<str>)> {
        self.comments.range((class, 0, i32::MIN)..=(class, u32::MAX, i32::MAX))
    }

    /// A comment on an object of that OID, whatever it is.
    #[must_use]
    pub fn comment_on(&self, oid: u32) -> Option<&Arc<str>> {
        self.comments.iter().find(|((_, on, part), _)| (*on, *part) == (oid, 0)).map(|(_, text)| text)
    }

    /// The parts of an object that have comments.
    pub(crate) fn comments_on(&self, class: u32, oid: u32) -> Vec<i32> {
        let all = (class, oid, i32::MIN)..=(class, oid, i32::MAX);
        self.comments.range(all).map(|((.., part), _)| *part).collect()
    }
}
