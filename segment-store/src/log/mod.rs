//! The hot log of a node, shared by all its segments: preallocated files of write groups. The log writer gathers all queued
//! entries into one group and makes it durable with one direct write before it acknowledges any of them.
//!
//! | module | purpose |
//! | --- | --- |
//! | `hot_log` | files and positions; turns queued entries into groups |
//! | `node_log` | the log state shared by a node's tasks, and log reads |
//! | `cache` | the newest groups in memory |
//! | `runs` | coalesces nearby records into one read |
//! | `layout` | the on-disk format |
//!
//! Invariants:
//! - Only one group is in flight at a time. No acknowledged group can therefore follow an invalid one, and recovery can
//!   distinguish a torn tail (normal) from corruption.
//! - Groups have consecutive sequence numbers, also across files.
//! - The file number and sequence number distinguish the groups of a recycled file from those of its earlier use.

mod cache;
mod damage;
mod hot_log;
pub(crate) mod layout;
mod node_log;
pub(crate) mod runs;

pub use cache::LogCache;
pub(crate) use hot_log::GROUP_BYTES_MAX;
pub use hot_log::{HotLog, LogFull, LogPosition, PreparedWrite, QueuedWrite, WriteGroup};
pub use layout::{FileHeader, GroupHeader, LayoutError, LogIdentity};
pub(crate) use node_log::NodeLog;

/// Returns the name of log file `number`.
#[must_use]
pub fn file_name(number: u32) -> String {
    format!("log-{number:06}.sxl")
}

/// Parses the number from a log file's name. Returns `None` for other names.
#[must_use]
pub fn file_number(name: &str) -> Option<u32> {
    let digits = name.strip_prefix("log-")?.strip_suffix(".sxl")?;
    let number = digits.parse().ok()?;
    (digits.len() >= 6 && digits.bytes().all(|b| b.is_ascii_digit())).then_some(number)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `PreparedWrite`")]
pub use self::PreparedWrite as Prepared;
#[deprecated(since = "0.3.0", note = "renamed to `QueuedWrite`")]
pub use self::QueuedWrite as Queued;
#[deprecated(since = "0.3.0", note = "renamed to `WriteGroup`")]
pub use self::WriteGroup as Group;
