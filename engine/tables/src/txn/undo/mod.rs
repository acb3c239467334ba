//! The undo log. Its pages hold older row versions, and notes of what becomes garbage if a transaction commits or aborts.
//!
//! | module | purpose |
//! | --- | --- |
//! | `page`, `record`, `note` | the stored formats |
//! | `space`, `writer` | the pages, and how a transaction appends to them |
//! | `survey` | turns the records of ended transactions into tasks |
//! | `backlog`, `throttle` | the tasks of each table, and back-pressure on its writers |
//! | `unfinished` | the oldest task of a table that is waiting, running or has failed |
//! | `repair` | restores the versions that a rollback left hidden |
//! | `reclaim` | the background pass, which ends by reusing pages |
//!
//! Invariant: a page is emptied only after all its tasks are done. Tasks can be repeated, so a new writer rebuilds everything
//! that is in memory here by surveying the pages again.

mod backlog;
mod note;
mod page;
mod reclaim;
mod record;
mod repair;
mod space;
mod survey;
mod throttle;
mod unfinished;
mod writer;

pub(crate) use backlog::{Backlog, Batch, DamagedRows, Queue};
pub(crate) use note::{Garbage, Notes};
pub(crate) use page::{append, end_location, read_record};
#[cfg(test)]
pub(crate) use reclaim::ReclaimReport;
pub(crate) use record::{NewerVersion, encode};
pub(crate) use space::{UndoSlot, UndoSpace};
pub(super) use writer::UndoWriter;
