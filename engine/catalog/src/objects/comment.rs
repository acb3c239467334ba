//! Object addresses, and the comments stored under them in pg_description.

use std::sync::Arc;

use imbl::OrdMap;
use sextant_values::Datum;

use super::collation::PG_COLLATION;
use super::event_trigger::PG_EVENT_TRIGGER;
use super::extension::PG_EXTENSION;
use super::foreign_data::ForeignKind;
use super::text_search::TextSearchKind;
use crate::model::CatalogSnapshot;
use crate::rows::CatalogRow;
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

/// The address of a catalog object that can have a comment, an owner or privileges.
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
    Extension(u32),
    Database(u32),
    Collation(u32),
    LargeObject(u32),
    EventTrigger(u32),
    Statistics(u32),
    Publication(u32),
    Subscription(u32),
    TextSearch(TextSearchKind, u32),
    /// A foreign-data wrapper, a server or a user mapping.
    Foreign(ForeignKind, u32),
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
            ObjectAddress::Extension(oid),
            ObjectAddress::EventTrigger(oid),
            ObjectAddress::Publication(oid),
            ObjectAddress::Subscription(oid),
            ObjectAddress::TextSearch(TextSearchKind::Configuration, oid),
            ObjectAddress::TextSearch(TextSearchKind::Dictionary, oid),
            ObjectAddress::Foreign(ForeignKind::Wrapper, oid),
            ObjectAddress::Foreign(ForeignKind::Server, oid),
            ObjectAddress::Foreign(ForeignKind::UserMapping, oid),
        ];
        all.into_iter().find(|on| on.object_key() == (class, oid, part))
    }

    pub fn object_key(self) -> ObjectKey {
        match self {
            ObjectAddress::Relation(oid, column) => (system_tables::PG_CLASS.oid, oid, column),
            ObjectAddress::Schema(oid) => (system_tables::PG_NAMESPACE.oid, oid, 0),
            ObjectAddress::Type(oid) => (system_tables::PG_TYPE.oid, oid, 0),
            ObjectAddress::Constraint(oid) => (system_tables::PG_CONSTRAINT.oid, oid, 0),
            ObjectAddress::Routine(oid) => (system_tables::PG_PROC.oid, oid, 0),
            ObjectAddress::Trigger(oid) => (system_tables::PG_TRIGGER.oid, oid, 0),
            ObjectAddress::Role(oid) => (system_tables::PG_AUTHID.oid, oid, 0),
            ObjectAddress::Policy(oid) => (system_tables::PG_POLICY.oid, oid, 0),
            ObjectAddress::Language(oid) => (LANGUAGES, oid, 0),
            ObjectAddress::Extension(oid) => (PG_EXTENSION, oid, 0),
            ObjectAddress::Database(oid) => (system_tables::PG_DATABASE.oid, oid, 0),
            ObjectAddress::Collation(oid) => (PG_COLLATION, oid, 0),
            ObjectAddress::LargeObject(oid) => (system_tables::PG_LARGEOBJECT.oid, oid, 0),
            ObjectAddress::EventTrigger(oid) => (PG_EVENT_TRIGGER, oid, 0),
            ObjectAddress::Statistics(oid) => (crate::PG_STATISTIC_EXT, oid, 0),
            ObjectAddress::Publication(oid) => (crate::PG_PUBLICATION, oid, 0),
            ObjectAddress::Subscription(oid) => (crate::PG_SUBSCRIPTION, oid, 0),
            ObjectAddress::TextSearch(kind, oid) => (kind.class(), oid, 0),
            ObjectAddress::Foreign(kind, oid) => (kind.class(), oid, 0),
        }
    }
}

/// Returns the system table that stores the comments for objects of this class.
pub(crate) fn description_table_for(view: &CatalogSnapshot, class: u32) -> &'static SystemTable {
    match view.has_database_list() && is_shared_class(class) {
        true => &system_tables::PG_SHDESCRIPTION,
        false => &system_tables::PG_DESCRIPTION,
    }
}

/// Returns the row that stores `text` under a key.
pub(crate) fn description_row(
    view: &CatalogSnapshot,
    (class, oid, part): ObjectKey,
    text: &str,
) -> CatalogRow {
    let table = description_table_for(view, class);
    let row = table.build_row(&[
        ("objoid", Datum::Oid(oid)),
        ("classoid", Datum::Oid(class)),
        ("objsubid", Datum::Int4(part)),
        ("description", Datum::text(text)),
    ]);
    (table, row)
}

/// Whether objects of this class, namely roles and databases, are shared by all databases.
pub fn is_shared_class(class: u32) -> bool {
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
