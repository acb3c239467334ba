//! Event triggers: functions that are called when a statement changes the catalog. They are kept in `pg_description`, under the
//! catalog's table of them.

use serde_json::{from_str, json};

use super::comment::{Commented, Place};
use crate::model::CatalogView;

/// The catalog's table of them.
pub(crate) const PG_EVENT_TRIGGER: u32 = 3466;

/// One of them.
#[derive(Debug, Clone)]
pub struct EventTrigger {
    pub oid: u32,
    pub name: String,
    /// `ddl_command_start`, `ddl_command_end` or `sql_drop`.
    pub event: String,
    /// The commands that it is for; all when there are none.
    pub tags: Vec<String>,
    pub function: u32,
    /// `O` enabled, `D` disabled, `R` for replicas, `A` always.
    pub state: String,
}

impl EventTrigger {
    /// What it is kept under.
    pub fn place(&self) -> Commented {
        Commented::KeptEventTrigger(self.oid)
    }

    /// What is kept there.
    pub fn text(&self) -> String {
        json!([self.name, self.event, self.tags, self.function, self.state]).to_string()
    }

    fn read(oid: u32, text: &str) -> Option<EventTrigger> {
        let (name, event, tags, function, state) = from_str(text).ok()?;
        Some(EventTrigger { oid, name, event, tags, function, state })
    }

    /// Whether it is one for a command.
    pub fn is_for(&self, event: &str, tag: &str) -> bool {
        self.event == event && (self.tags.is_empty() || self.tags.iter().any(|one| one == tag))
    }
}

/// Whether a place has what one is, not a comment on it.
pub(crate) fn is_kept((class, _, part): Place) -> bool {
    class == PG_EVENT_TRIGGER && part != 0
}

impl CatalogView {
    /// All of them, in the order in which they are called: that of their names.
    pub fn event_triggers(&self) -> Vec<EventTrigger> {
        let kept = self.comments_of(PG_EVENT_TRIGGER).filter(|(place, _)| is_kept(**place));
        let mut all: Vec<_> = kept.filter_map(|((_, oid, _), text)| EventTrigger::read(*oid, text)).collect();
        all.sort_by(|a, b| a.name.cmp(&b.name));
        all
    }
}
