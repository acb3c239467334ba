//! Runs: immutable archive objects that hold all records of a protection group in an LSN range, sorted by page, and images of some
//! of its pages.
//!
//! ```text
//! 0..4    magic "SXH1"
//! 4..8    version 1, u32
//! 8..24   cluster, u128
//! 24..32  volume, u64
//! 32..36  protection group, u32
//! 36..40  CRC32C of bytes 0..36 and 40..72, u32
//! 40..56  from, to: u64; equal if the run has only images
//! 56..72  the sweep's page range: start, exclusive end: u64
//! 72..    chunks: up to 64 KiB of entries each, or a single longer entry, compressed separately (zstd)
//! then    chunk table, page table, time table (see `tables`)
//! last 44 offset u64 and count u32 of each table; CRC32C u32 of the header's bytes 8..36 and 40..56, of the tables
//!         and of these 36 bytes; magic "SXH1"
//! ```
//!
//! Invariants: a run has **every** record of its group in (from, to]; an image includes every record of its page up to `from`, and
//! may include later ones. A page therefore needs no run older than the one that holds its image. [`RunWriter`] rejects entries
//! that violate this, as far as the page's own record chain reveals it.
//!
//! The trailer's checksum also covers the run's identity, which the reader knows from the run list. A reader can thus verify that
//! it has the right run without reading the header.

mod builder;
mod entry;
mod error;
mod header;
mod merge;
mod reader;
mod replay;
mod tables;
mod times;
mod writer;

pub use builder::RunBuilder;
pub use entry::{Entry, EntryKind};
pub use error::{RunError, RunFault, WriteError};
pub use header::{RUN_HEADER_SIZE, RunHeader, RunId};
pub use merge::{Merge, MergeStep, ReadRequest};
pub use reader::{ReadError, Run};
pub(crate) use replay::Replay;
pub use tables::TimeTableEntry;
pub use times::{MICROS_PER_SECOND, SealTime, SealTimes};
pub use writer::{FinishedRun, RunWriter};

/// The magic at the start and the end of every run.
pub const RUN_MAGIC: [u8; 4] = *b"SXH1";
/// The run format version that this build writes, and the only one that it reads.
pub const RUN_VERSION: u32 = 1;

/// The size in bytes of a run that has neither records nor images.
pub(crate) const EMPTY_RUN: u64 = (RUN_HEADER_SIZE + tables::TRAILER) as u64;

#[cfg(test)]
mod tests;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `MergeStep`")]
pub use self::MergeStep as Next;
#[deprecated(since = "0.3.0", note = "renamed to `RUN_HEADER_SIZE`")]
pub use self::RUN_HEADER_SIZE as RUN_HEADER;
#[deprecated(since = "0.3.0", note = "renamed to `ReadRequest`")]
pub use self::ReadRequest as Wanted;
#[deprecated(since = "0.3.0", note = "renamed to `TimeTableEntry`")]
pub use self::TimeTableEntry as SecondAt;
