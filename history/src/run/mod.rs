//! A run: an immutable object with all records of a protection group above one LSN and up to another, sorted by page,
//! and images of some of its pages.
//!
//! ```text
//! 0..4    magic "SXH1"
//! 4..8    version 1, u32
//! 8..24   cluster, u128
//! 24..32  volume, u64
//! 32..36  protection group, u32
//! 36..40  CRC32C of bytes 0..36 and 40..72, u32
//! 40..56  from, to: u64; equal where it has images alone
//! 56..72  the sweep's pages: the first one, the first one behind them: u64
//! 72..    chunks: up to 64 KiB of entries each, or a single longer one, compressed by itself (zstd)
//! then    chunk table, page table, time table (see `tables`)
//! last 44 offset u64 and count u32 of each table; CRC32C u32 of the header's bytes 8..36 and 40..56, of the tables
//!         and of these 36 bytes; magic "SXH1"
//! ```
//!
//! What must hold: a run has **every** record of its group in (from, to]; an image has every record of its page up to
//! `from`, and may have later ones. So a page needs no run below the one that its image is in. [`RunWriter`] refuses
//! entries that break this where the page's own chain of records shows it.
//!
//! The last checksum also covers what the run is of, which its reader knows from the list: the right run is told from
//! any other without a read of its first bytes.

mod builder;
mod entry;
mod error;
mod header;
mod merge;
mod reader;
mod tables;
mod times;
mod writer;

pub use builder::RunBuilder;
pub use entry::{Entry, EntryKind};
pub use error::{RunError, RunFault, WriteError};
pub use header::{RUN_HEADER, RunHeader, RunId};
pub use merge::{Merge, Next, Wanted};
pub use reader::{ReadError, Run};
pub use tables::SecondAt;
pub use times::{MICROS, SealTime, SealTimes};
pub use writer::{FinishedRun, RunWriter};

/// First and last bytes of every run.
pub const RUN_MAGIC: [u8; 4] = *b"SXH1";
/// The version of the format that this build writes, and the only one that it reads.
pub const RUN_VERSION: u32 = 1;

/// Bytes of a run that has neither records nor images.
pub(crate) const EMPTY_RUN: u64 = (RUN_HEADER + tables::TRAILER) as u64;

#[cfg(test)]
mod tests;
