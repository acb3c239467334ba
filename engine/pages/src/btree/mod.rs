//! Concurrent B+trees with variable-length keys and values, implemented as B-link trees (Lehman and Yao 1981). Any number of
//! readers and writers can use a tree at once. Each latches one node at a time while descending, so there is no tree-wide lock,
//! and a split blocks only access to the nodes that it changes.
//!
//! | file | purpose |
//! | --- | --- |
//! | `node` | reads the node format |
//! | `change`, `diff` | modifies one node with small patches |
//! | `build` | writes a whole node |
//! | `descend` | finds a leaf during concurrent splits, merges and unlinks |
//! | `hint` | decides which keys share a hint to their leaf |
//! | `read` | lookups and scans |
//! | `leaf` | copies whole leaves for sequential scans |
//! | `edit`, `append` | changes one entry; inserts a sorted run of entries |
//! | `adjacent`, `delete` | reads, replaces or removes several entries of one leaf |
//! | `shape` | measures a tree by its inner nodes |
//! | `split`, `unlink`, `free` | adds and removes nodes |
//! | `sparse`, `merge` | chooses sparse siblings; merges them |
//! | `verify` | validates nodes read from storage |
//!
//! Invariants:
//! - A node holds the keys from its low fence (inclusive) to its high fence (exclusive). Its right sibling's low fence is its high
//!   fence. The last node of a level has neither a high fence nor a right sibling.
//! - Each child has exactly one entry in its parent, whose key is the child's low fence.
//! - The root's page number never changes.
//! - Each structural change is a single MTR, so these invariants hold at every VDL.

mod adjacent;
mod append;
mod build;
mod change;
mod delete;
mod descend;
mod diff;
mod edit;
pub(crate) mod free;
mod hint;
mod leaf;
mod merge;
pub(crate) mod node;
mod read;
mod shape;
mod sparse;
mod split;
#[cfg(test)]
mod tests;
mod unlink;
mod verify;

use std::ops::{Bound, ControlFlow};

use sextant_redo::PageId;

pub use append::{RunEntry, RunFilter, max_run_log_bytes};
pub(crate) use build::empty_root;
pub use delete::Deleted;
pub use descend::PositionHint;
pub use diff::{common_prefix, common_suffix};
pub use free::LEAVES_FREED_PER_MTR;
pub use leaf::{CopiedLeaf, Leaf, UpcomingLeaves};
pub use shape::Child;
pub(crate) use verify::verify;

/// The maximum key length in bytes.
pub const MAX_KEY: usize = 2000;

/// Returns the maximum value length in bytes for a key of `key_len` bytes, chosen so that two such entries and their fences fit in
/// a page.
///
/// A smaller value may still be rejected if a tree mixes entries that are near the limit in very different ways, such as
/// 2,000-byte keys with short values and 4,000-byte values with short keys.
#[must_use]
pub const fn max_value(key_len: usize) -> usize {
    // A page must hold two entries and two separators, each at most as long as the key.
    (node::CAPACITY / 2 - node::ENTRY - 1).saturating_sub(2 * key_len)
}

/// A B+tree, identified by its root page, which never moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Tree {
    pub root: PageId,
}

/// The change that [`Tree::edit`] makes to a key's entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Edit {
    /// Leaves the entry unchanged.
    Keep,
    /// Inserts the entry or replaces its value. Only the differing bytes are logged.
    Put(Vec<u8>),
    /// Removes the entry if it exists.
    Remove,
}

/// The direction of a scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// Scans in ascending key order.
    Forward,
    /// Scans in descending key order.
    Backward,
}

/// The callback that a scan invokes with each entry's key and value.
pub type ScanCallback<'f> = dyn FnMut(&[u8], &[u8]) -> ControlFlow<()> + 'f;

/// Specifies how a scan continues after one leaf.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Resume {
    /// The scan has reached the end of the tree.
    Done,
    /// The scan continues with another call from this bound.
    Continue(Bound<Vec<u8>>),
    /// The callback stopped the scan. To resume, call again with `Excluded` of the last key that it consumed.
    Stopped,
}

// Aliases for the names that release 0.2.0 exported, kept for compatibility.
#[deprecated(since = "0.3.0", note = "renamed to `CopiedLeaf`")]
pub use self::CopiedLeaf as Copied;
#[deprecated(since = "0.3.0", note = "renamed to `LEAVES_FREED_PER_MTR`")]
pub use self::LEAVES_FREED_PER_MTR as FREED_AT_ONCE;
#[deprecated(since = "0.3.0", note = "renamed to `PositionHint`")]
pub use self::PositionHint as Near;
#[deprecated(since = "0.3.0", note = "renamed to `RunFilter`")]
pub use self::RunFilter as Admit;
#[deprecated(since = "0.3.0", note = "renamed to `ScanCallback`")]
pub use self::ScanCallback as OnEntry;
#[deprecated(since = "0.3.0", note = "renamed to `UpcomingLeaves`")]
pub use self::UpcomingLeaves as Leaves;
#[deprecated(since = "0.3.0", note = "renamed to `max_run_log_bytes`")]
pub use self::max_run_log_bytes as run_log;
