//! The reverse index of the dependency graph. It maps an OID to the definitions that mention it, so that finding an object's
//! dependents reads only those definitions.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use super::ObjectId;
use super::edges::Detail;
use crate::model::Change;
use crate::objects::collation::PG_COLLATION;
use crate::objects::event_trigger::PG_EVENT_TRIGGER;
use crate::objects::text_search::{PG_TS_CONFIG, PG_TS_DICT, TextSearchKind};
use crate::packages::installed::PG_INSTALLED_EXTENSION;
use crate::{CatalogSnapshot, PG_EXTENSION, PG_STATISTIC_EXT, Relation};

/// The placeholder OID under which the index lists definitions that refer to a sequence by name instead of by
/// OID.
pub(super) const BY_NAME: u32 = 0;

/// The class and OID of a stored definition.
type DefinitionKey = (u32, u32);

#[derive(Debug, Clone, Default)]
pub(crate) struct DependencyIndex {
    /// Each user-defined definition, with the sorted OIDs that it mentions.
    definitions: OrdMap<DefinitionKey, (ObjectId, Arc<[u32]>)>,
    mentions: OrdSet<(u32, DefinitionKey)>,
}

fn key_of(definition: ObjectId) -> DefinitionKey {
    let (class, oid, _) = definition.object_key();
    (class, oid)
}

/// Returns the definition that a change creates, alters or removes.
pub(crate) fn changed_definition(change: &Change) -> Option<ObjectId> {
    Some(match change {
        Change::Put(relation) => ObjectId::Relation(relation.oid()),
        Change::Remove(oid) => ObjectId::Relation(*oid),
        Change::PutType(info) => ObjectId::Type(info.oid),
        Change::RemoveType(oid) => ObjectId::Type(*oid),
        Change::PutRoutine(routine) => ObjectId::Routine(routine.oid),
        Change::RemoveRoutine(oid) => ObjectId::Routine(*oid),
        Change::PutTrigger(trigger) => ObjectId::Trigger(trigger.relation, trigger.oid),
        Change::PutPolicy(policy) => ObjectId::Policy(policy.table, policy.oid),
        // A `DefinitionKey` does not include the trigger's relation, so 0 will do.
        Change::RemoveTrigger(oid) => ObjectId::Trigger(0, *oid),
        Change::RemovePolicy(oid) => ObjectId::Policy(0, *oid),
        Change::ObjectRow(key, _) => match key.table {
            PG_COLLATION => ObjectId::Collation(key.ids[0]),
            PG_TS_CONFIG => ObjectId::TextSearch(TextSearchKind::Configuration, key.ids[0]),
            PG_TS_DICT => ObjectId::TextSearch(TextSearchKind::Dictionary, key.ids[0]),
            PG_EXTENSION | PG_INSTALLED_EXTENSION => ObjectId::Extension(key.ids[0]),
            PG_EVENT_TRIGGER => ObjectId::EventTrigger(key.ids[0]),
            PG_STATISTIC_EXT => ObjectId::Statistics(key.ids[0], key.ids[1]),
            crate::PG_PUBLICATION => ObjectId::Publication(key.ids[0]),
            crate::PG_PUBLICATION_REL => ObjectId::PublishedTable(key.ids[0], key.ids[1]),
            crate::PG_PUBLICATION_NAMESPACE => ObjectId::PublishedSchema(key.ids[0]),
            class => ObjectId::Foreign(crate::ForeignKind::from_class(class)?, key.ids[0]),
        },
        _ => return None,
    })
}

impl DependencyIndex {
    pub(crate) fn definition(&self, key: DefinitionKey) -> Option<ObjectId> {
        self.definitions.get(&key).map(|(definition, _)| *definition)
    }

    /// Returns all user-defined definitions.
    pub(super) fn definitions(&self) -> impl Iterator<Item = ObjectId> {
        self.definitions.values().map(|(definition, _)| *definition)
    }

    /// Returns the definitions that mention an OID.
    pub(crate) fn mentioning(&self, oid: u32) -> impl Iterator<Item = ObjectId> {
        self.mentions
            .range((oid, (0, 0))..=(oid, (u32::MAX, u32::MAX)))
            .filter_map(|(_, key)| self.definition(*key))
    }

    /// Returns the OIDs of the other objects that a definition mentions, ascending.
    pub(crate) fn mentioned_by(&self, definition: ObjectId) -> &[u32] {
        self.definitions.get(&key_of(definition)).map_or(&[], |(_, oids)| oids)
    }

    /// Replaces the entry of a definition, or removes it if `oids` is `None`.
    fn set(&mut self, definition: ObjectId, oids: Option<Vec<u32>>) {
        let key = key_of(definition);
        let old = self.definitions.get(&key).map(|(_, oids)| oids.clone());
        if old.as_deref() == oids.as_deref() {
            return;
        }
        for oid in old.as_deref().unwrap_or_default() {
            self.mentions.remove(&(*oid, key));
        }
        self.mentions.extend(oids.iter().flatten().map(|oid| (*oid, key)));
        match oids {
            Some(oids) => self.definitions.insert(key, (definition, oids.into())),
            None => self.definitions.remove(&key),
        };
    }
}

impl CatalogSnapshot {
    /// Updates the reverse index for a change that has just been applied.
    pub(crate) fn index_dependencies(&mut self, change: &Change) {
        let definition = match change {
            // An index is part of its table's definition.
            Change::IndexClauses(index, _) => match self.relation(*index) {
                Some(Relation::Index(index)) => Some(ObjectId::Relation(index.table)),
                _ => None,
            },
            _ => changed_definition(change),
        };
        let Some(definition) = definition else { return };
        let oids = self.edges_of(definition, Detail::Mentions).map(|edges| {
            let all = edges.iter().map(|edge| edge.referenced.base_oid());
            let mut oids: Vec<u32> = all.filter(|oid| *oid != definition.object_key().1).collect();
            oids.sort_unstable();
            oids.dedup();
            oids
        });
        self.dependencies.set(definition, oids);
    }
}
