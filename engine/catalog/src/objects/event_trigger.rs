//! Event triggers, which call a function when a statement changes the catalog.

use sextant_values::Datum;

use crate::model::CatalogSnapshot;
use crate::object_tables::EVENT_TRIGGERS;
use crate::rows::CatalogRow;
use crate::system_tables::{SystemRow, json_text};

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
    pub command_tags: Vec<String>,
    pub function_oid: u32,
    /// The enabled state: `O` enabled, `D` disabled, `R` replica only, `A` always.
    pub enabled_state: String,
}

impl EventTrigger {
    /// Returns the row for [`crate::Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let row = EVENT_TRIGGERS.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("evtname", Datum::text(self.name.as_str())),
            ("evtevent", Datum::text(self.event.as_str())),
            ("evttags", json_text(self.command_tags.clone())),
            ("evtfoid", Datum::Oid(self.function_oid)),
            ("evtenabled", Datum::text(self.enabled_state.as_str())),
        ]);
        (&EVENT_TRIGGERS, row)
    }

    fn from_row(row: SystemRow<'_>) -> EventTrigger {
        EventTrigger {
            oid: row.oid("oid"),
            name: row.text("evtname"),
            event: row.text("evtevent"),
            command_tags: row.texts("evttags"),
            function_oid: row.oid("evtfoid"),
            enabled_state: row.text("evtenabled"),
        }
    }

    /// Whether the trigger applies to this event and command tag.
    pub fn applies_to(&self, event: &str, tag: &str) -> bool {
        self.event == event
            && (self.command_tags.is_empty() || self.command_tags.iter().any(|one| one == tag))
    }
}

impl CatalogSnapshot {
    /// Returns all event triggers in firing order, which is by name.
    pub fn event_triggers(&self) -> Vec<EventTrigger> {
        let mut all: Vec<_> =
            self.object_rows_from(&EVENT_TRIGGERS, &[]).map(EventTrigger::from_row).collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        all
    }
}
