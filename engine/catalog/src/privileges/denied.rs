//! Builds permission errors (`42501`) with PostgreSQL's wording for each kind of object.

use sextant_values::{SqlError, sqlstate};

use crate::model::CatalogView;
use crate::objects::comment::Commented;
use crate::objects::extension::EXTENSIONS;
use crate::objects::routine::Language;
use crate::objects::types::TypeInfo;
use crate::query_layer::FIRST_VIEW;

impl CatalogView {
    /// Returns an object's kind and name for use in messages.
    pub fn called(&self, on: Commented) -> (&'static str, String) {
        match on {
            Commented::Relation(oid, _) | Commented::OfIndex(oid) => match self.relation(oid) {
                Some(relation) => (relation.word(), relation.name().1.to_owned()),
                None => {
                    let known = self.builtin_relation_name(oid);
                    let word = if oid >= FIRST_VIEW { "view" } else { "table" };
                    (word, known.map_or_else(|| oid.to_string(), str::to_owned))
                }
            },
            Commented::Schema(oid) => ("schema", self.namespace_name(oid).unwrap_or_default().to_owned()),
            Commented::Type(oid) => {
                let name = |info: &std::sync::Arc<TypeInfo>| TypeInfo::spelled(&info.schema, &info.name);
                ("type", self.type_info(oid).map_or_else(|| oid.to_string(), name))
            }
            Commented::Routine(oid) => match self.routine(oid) {
                Some(routine) => (routine.word(), routine.name.clone()),
                None => ("function", oid.to_string()),
            },
            Commented::Language(oid) => {
                ("language", Language::of_oid(oid).map_or("internal", Language::name).to_owned())
            }
            Commented::Extension(oid, _) => {
                let known = EXTENSIONS.iter().find(|extension| extension.oid == oid);
                ("extension", known.map_or("", |extension| extension.name).to_owned())
            }
            Commented::Statistics(_, oid) => ("statistics object", oid.to_string()),
            Commented::Collation(oid) | Commented::KeptCollation(oid, _) => {
                ("collation", self.collation_name(oid).map_or_else(|| oid.to_string(), |(_, name)| name))
            }
            Commented::Database(oid) | Commented::Locale(oid) => {
                ("database", self.database(oid).map(|database| database.name.clone()).unwrap_or_default())
            }
            Commented::Role(oid) => {
                ("role", self.role(oid).map_or_else(|| oid.to_string(), |role| role.name.clone()))
            }
            Commented::LargeObject(oid) => ("large object", oid.to_string()),
            Commented::EventTrigger(oid) | Commented::KeptEventTrigger(oid) => {
                let all = self.event_triggers();
                let found = all.into_iter().find(|one| one.oid == oid);
                ("event trigger", found.map_or_else(|| oid.to_string(), |one| one.name))
            }
            Commented::Constraint(oid) | Commented::KeyState(oid, _) => ("constraint", oid.to_string()),
            Commented::Trigger(oid) | Commented::TriggerState(oid, _) => ("trigger", oid.to_string()),
            Commented::Policy(oid) => ("policy", oid.to_string()),
        }
    }

    /// Returns an error such as `permission denied for table t`.
    pub fn denied(&self, on: Commented) -> SqlError {
        let (word, name) = self.called(on);
        SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, format!("permission denied for {word} {name}"))
    }

    /// Returns an error such as `must be owner of table t`.
    pub fn not_owner(&self, on: Commented) -> SqlError {
        let (word, name) = self.called(on);
        SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, format!("must be owner of {word} {name}"))
    }
}
