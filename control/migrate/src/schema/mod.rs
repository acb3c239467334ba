//! Creates the source's schema in the target.
//!
//! | module | purpose |
//! | --- | --- |
//! | `dump`, `split` | run `pg_dump`, and split its output into objects |
//! | `rehearsal` | tries the restore, and reports what does not come out equal |
//! | `restore` | runs statements in batches |
//! | `event_triggers` | keeps event triggers from firing on the side that follows |

mod dump;
mod event_triggers;
mod rehearsal;
mod restore;
mod split;

pub(crate) use dump::complaint;
pub(crate) use restore::{BATCH_STATEMENTS, Effects};
pub(crate) use split::{Entry, split_dump, without_psql_commands};

/// The statements that create one object.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Definition {
    /// The kind and the name of the object, such as `TABLE public.orders`.
    pub(crate) object: String,
    pub(crate) sql: String,
}

impl Definition {
    fn is_table(&self) -> bool {
        self.object.starts_with("TABLE ") && !self.object.starts_with("TABLE ATTACH ")
    }

    /// Whether it creates or describes an event trigger. Such statements fire none, so they go last.
    fn is_of_event_trigger(&self) -> bool {
        self.object.trim_start_matches("COMMENT ").starts_with("EVENT TRIGGER ")
    }
}
