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
mod map_block;
mod segment;
mod slot;
mod store;
pub mod tail;
mod totals;
pub(crate) mod trust;
mod written;

pub use chain::{BatchTruncation, Chain, ChainError, StoredBatch};
pub use copying::{CopyPlan, CopyProgress, CopyRequest, PageCopyState};
pub use coverage::Coverage;
pub use entry::{Entry, EntryError, LogAddress};
pub use image::{PendingListError, PendingListReader, PendingListWriter};
pub use index::{PageBase, PageIndex, PagePlan, PendingRecord, records_up_to};
pub use map::{BlockWrite, MapLookup, PageMap};
pub(crate) use map_block::CACHED_BLOCK_BYTES;
pub use map_block::{BlockBytes, BlockMismatchError, MapBlock, PAGES_PER_BLOCK};
pub use segment::{Admission, Segment, SegmentCheckpoint};
pub use slot::Slot;
pub use store::{
    Action, DeferredReply, LogPlan, LogReadLimit, MultiPageReadRequest, PageReadRequest, ReplyAddress,
    SegmentSlot, Store,
};
pub use trust::Trust;
pub use written::EpochLogIndex;

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BatchTruncation`")]
pub use self::BatchTruncation as Cut;
#[deprecated(since = "0.3.0", note = "renamed to `BlockMismatchError`")]
pub use self::BlockMismatchError as WrongBlock;
#[deprecated(since = "0.3.0", note = "renamed to `BlockWrite`")]
pub use self::BlockWrite as BlockOut;
#[deprecated(since = "0.3.0", note = "renamed to `CopyProgress`")]
pub use self::CopyProgress as Copied;
#[deprecated(since = "0.3.0", note = "renamed to `CopyRequest`")]
pub use self::CopyRequest as CopyWanted;
#[deprecated(since = "0.3.0", note = "renamed to `DeferredReply`")]
pub use self::DeferredReply as Answer;
#[deprecated(since = "0.3.0", note = "renamed to `EpochLogIndex`")]
pub use self::EpochLogIndex as WrittenLog;
#[deprecated(since = "0.3.0", note = "renamed to `LogReadLimit`")]
pub use self::LogReadLimit as Wanted;
#[deprecated(since = "0.3.0", note = "renamed to `MapLookup`")]
pub use self::MapLookup as Looked;
#[deprecated(since = "0.3.0", note = "renamed to `MultiPageReadRequest`")]
pub use self::MultiPageReadRequest as PagesWanted;
#[deprecated(since = "0.3.0", note = "renamed to `PAGES_PER_BLOCK`")]
pub use self::PAGES_PER_BLOCK as BLOCK_PAGES;
#[deprecated(since = "0.3.0", note = "renamed to `PageCopyState`")]
pub use self::PageCopyState as Copying;
#[deprecated(since = "0.3.0", note = "renamed to `PageReadRequest`")]
pub use self::PageReadRequest as PageWanted;
#[deprecated(since = "0.3.0", note = "renamed to `PendingListError`")]
pub use self::PendingListError as ImageError;
#[deprecated(since = "0.3.0", note = "renamed to `PendingListReader`")]
pub use self::PendingListReader as ImageReader;
#[deprecated(since = "0.3.0", note = "renamed to `PendingListWriter`")]
pub use self::PendingListWriter as ImageWriter;
#[deprecated(since = "0.3.0", note = "renamed to `ReplyAddress`")]
pub use self::ReplyAddress as Ticket;
#[deprecated(since = "0.3.0", note = "renamed to `SegmentCheckpoint`")]
pub use self::SegmentCheckpoint as SegmentParts;
#[deprecated(since = "0.3.0", note = "renamed to `records_up_to`")]
pub use self::records_up_to as up_to;
