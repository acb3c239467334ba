//! Builds permission errors (`42501`) with PostgreSQL's wording for each kind of object.

use sextant_values::{SqlError, sqlstate};

use crate::model::CatalogSnapshot;
use crate::objects::comment::ObjectAddress;
use crate::objects::extension::EXTENSIONS;
use crate::objects::routine::Language;
use crate::objects::types::TypeInfo;
use crate::query_layer::FIRST_SYSTEM_VIEW_OID;

impl CatalogSnapshot {
    /// Returns an object's kind and name for use in messages.
    pub fn kind_and_name(&self, on: ObjectAddress) -> (&'static str, String) {
        match on {
            ObjectAddress::Relation(oid, _) => match self.relation(oid) {
                Some(relation) => (relation.kind_name(), relation.name().1.to_owned()),
                None => {
                    let known = self.builtin_relation_name(oid);
                    let word = if oid >= FIRST_SYSTEM_VIEW_OID { "view" } else { "table" };
                    (word, known.map_or_else(|| oid.to_string(), str::to_owned))
                }
            },
            ObjectAddress::Schema(oid) => ("schema", self.namespace_name(oid).unwrap_or_default().to_owned()),
            ObjectAddress::Type(oid) => {
                let name = |info: &std::sync::Arc<TypeInfo>| TypeInfo::format_name(&info.schema, &info.name);
                ("type", self.type_info(oid).map_or_else(|| oid.to_string(), name))
            }
            ObjectAddress::Routine(oid) => match self.routine(oid) {
                Some(routine) => (routine.kind_name(), routine.name.clone()),
                None => {
                    let builtin = self.query_layer.and_then(|layer| layer.function_name(oid));
                    ("function", builtin.unwrap_or_else(|| oid.to_string()))
                }
            },
            ObjectAddress::Language(oid) => {
                ("language", Language::from_oid(oid).map_or("internal", Language::name).to_owned())
            }
            ObjectAddress::Extension(oid) => {
                let known = EXTENSIONS.iter().find(|extension| extension.oid == oid);
                let name =
                    known.map(|extension| extension.name.to_owned()).or_else(|| self.extension_name(oid));
                ("extension", name.unwrap_or_default())
            }
            ObjectAddress::Foreign(kind, oid) => {
                let word = if kind == crate::ForeignKind::Server { "foreign server" } else { kind.name() };
                (word, self.foreign_object_name(kind, oid).unwrap_or_else(|| oid.to_string()))
            }
            ObjectAddress::TextSearch(kind, oid) => {
                (kind.name(), self.text_search_object(oid).map_or_else(|| oid.to_string(), |one| one.name))
            }
            ObjectAddress::Collation(oid) => {
                ("collation", self.collation_name(oid).map_or_else(|| oid.to_string(), |(_, name)| name))
            }
            ObjectAddress::Database(oid) => {
                ("database", self.database(oid).map(|database| database.name.clone()).unwrap_or_default())
            }
            ObjectAddress::Role(oid) => {
                ("role", self.role(oid).map_or_else(|| oid.to_string(), |role| role.name.clone()))
            }
            ObjectAddress::LargeObject(oid) => ("large object", oid.to_string()),
            ObjectAddress::EventTrigger(oid) => {
                let all = self.event_triggers();
                let found = all.into_iter().find(|one| one.oid == oid);
                ("event trigger", found.map_or_else(|| oid.to_string(), |one| one.name))
            }
            ObjectAddress::Statistics(oid) => (
                "statistics object",
                self.statistics_object(oid).map_or_else(|| oid.to_string(), |one| one.name),
            ),
            ObjectAddress::Publication(oid) => {
                ("publication", self.publication(oid).map_or_else(|| oid.to_string(), |one| one.name))
            }
            ObjectAddress::Subscription(oid) => {
                ("subscription", self.subscription(oid).map_or_else(|| oid.to_string(), |one| one.name))
            }
            ObjectAddress::Constraint(oid) => ("constraint", oid.to_string()),
            ObjectAddress::Trigger(oid) => ("trigger", oid.to_string()),
            ObjectAddress::Policy(oid) => ("policy", oid.to_string()),
        }
    }

    /// Returns an error such as `permission denied for table t`.
    pub fn permission_denied(&self, on: ObjectAddress) -> SqlError {
        let (word, name) = self.kind_and_name(on);
        SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, format!("permission denied for {word} {name}"))
    }

    /// Returns an error such as `must be owner of table t`.
    pub fn not_owner_error(&self, on: ObjectAddress) -> SqlError {
        let (word, name) = self.kind_and_name(on);
        SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, format!("must be owner of {word} {name}"))
    }
}
