//! Event triggers, which call a function when a statement changes the catalog. Their definitions are stored in `pg_description`,
//! with the class OID of pg_event_trigger.

use serde_json::{from_str, json};

use super::comment::{ObjectAddress, ObjectKey};
use crate::model::CatalogSnapshot;

/// The OID of pg_event_trigger.
pub(crate) const PG_EVENT_TRIGGER: u32 = 3466;

/// The definition of an event trigger.
#[derive(Debug, Clone)]
pub struct EventTrigger {
    pub oid: u32,
    pub name: String,
    /// The event: `ddl_command_start`, `ddl_command_end` or `sql_drop`.
    pub event: String,
    /// The command tags for which the trigger fires. An empty list means all commands.
    pub tags: Vec<String>,
    pub function: u32,
    /// The enabled state: `O` enabled, `D` disabled, `R` replica only, `A` always.
    pub state: String,
}

impl EventTrigger {
    /// Returns the address under which the definition is stored.
    pub fn storage_address(&self) -> ObjectAddress {
        ObjectAddress::EventTriggerDefinition(self.oid)
    }

    /// Serializes the definition as JSON for storage.
    pub fn to_json(&self) -> String {
        json!([self.name, self.event, self.tags, self.function, self.state]).to_string()
    }

    fn read(oid: u32, text: &str) -> Option<EventTrigger> {
        let (name, event, tags, function, state) = from_str(text).ok()?;
        Some(EventTrigger { oid, name, event, tags, function, state })
    }

    /// Whether the trigger applies to this event and command tag.
    pub fn applies_to(&self, event: &str, tag: &str) -> bool {
        self.event == event && (self.tags.is_empty() || self.tags.iter().any(|one| one == tag))
    }
}

/// Whether a `pg_description` row stores an event trigger's definition rather than a comment on it.
pub(crate) fn is_event_trigger_definition((class, _, part): ObjectKey) -> bool {
    class == PG_EVENT_TRIGGER && part != 0
}

impl CatalogSnapshot {
    /// Returns all event triggers in firing order, which is by name.
    pub fn event_triggers(&self) -> Vec<EventTrigger> {
        let kept = self
            .comments_in_class(PG_EVENT_TRIGGER)
            .filter(|(place, _)| is_event_trigger_definition(**place));
        let mut all: Vec<_> = kept.filter_map(|((_, oid, _), text)| EventTrigger::read(*oid, text)).collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        all
    }
}
