//! The pure state machine of a storage node: segment state, request admission and replies. It uses no clock, socket, file or
//! randomness. Requests and durable log entries go in and [`Action`]s come out, so a simulator can drive it.
//!
//! State changes in two steps, and only the second is visible to readers:
//! 1. [`Store::on_request`] *admits* a request: it checks the epochs and returns what must be logged as an [`Action::Write`].
//! 2. [`Store::on_durable`] *applies* an entry once it is durable in the log. Recovery calls the same function for the entries it
//!    finds, so the state after a restart is by construction the result of replaying the durable log.
//!
//! Applying is idempotent: a segment's state does not depend on how often its entries are replayed over a checkpoint.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod chain;
mod chains;
mod copying;
mod coverage;
mod entry;
pub mod gossip;
mod image;
mod index;
mod map;
mod segment;
mod store;
pub mod tail;
mod totals;
mod written;

pub use chain::{BatchTruncation, Chain, ChainError, StoredBatch};
pub use copying::{CopyPlan, CopyProgress, CopyRequest, Copying};
pub use coverage::Coverage;
pub use entry::{Entry, EntryError, LogAddress};
pub use image::{ImageError, ImageReader, ImageWriter};
pub use index::{PageBase, PageIndex, PagePlan, PendingRecord, Slot, records_up_to};
pub use map::{BLOCK_PAGES, BlockBytes, BlockOut, MapBlock, MapLookup, PageMap, WrongBlock};
pub use segment::{Admission, Segment, SegmentParts};
pub use store::{Action, Answer, LogPlan, LogReadLimit, PageWanted, PagesWanted, SegmentSlot, Store, Ticket};
pub use written::WrittenLog;

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BatchTruncation`")]
pub use self::BatchTruncation as Cut;
#[deprecated(since = "0.3.0", note = "renamed to `CopyProgress`")]
pub use self::CopyProgress as Copied;
#[deprecated(since = "0.3.0", note = "renamed to `CopyRequest`")]
pub use self::CopyRequest as CopyWanted;
#[deprecated(since = "0.3.0", note = "renamed to `LogReadLimit`")]
pub use self::LogReadLimit as Wanted;
#[deprecated(since = "0.3.0", note = "renamed to `MapLookup`")]
pub use self::MapLookup as Looked;
#[deprecated(since = "0.3.0", note = "renamed to `records_up_to`")]
pub use self::records_up_to as up_to;
