//! Undo storage. Older row versions are stored as undo records in dedicated pages, to which one transaction at a time appends.

mod page;
mod reclaim;
mod record;
mod space;

pub(crate) use page::{append, next_location, read_record};
pub(crate) use reclaim::ReclaimReport;
pub(crate) use record::{NewerVersion, encode};
pub(crate) use space::{UndoSlot, UndoSpace};
