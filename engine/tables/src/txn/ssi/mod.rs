//! Serializable snapshot isolation (SSI), which implements SERIALIZABLE.
//!
//! It follows Cahill, Röhm, Fekete, "Serializable isolation for snapshot databases" (SIGMOD 2008), and Ports, Grittner,
//! "Serializable snapshot isolation in PostgreSQL" (VLDB 2012). SSI adds no blocking. Each transaction reads its snapshot, and an
//! edge (an rw-antidependency) is recorded whenever it does not see a concurrent transaction's write. Every non-serializable
//! history under snapshot isolation has two consecutive edges, `T1 -> T2 -> T3`, where T3 committed first. One of these
//! transactions fails with 40001 before the structure is complete.
//!
//! An edge is detected from either side:
//! - A reader registers a range *before* it reads (a SIREAD lock), and a writer looks for readers *after* it has written. If a
//!   read and a write race, either the reader sees the version or the writer sees the lock.
//! - A reader that skips a version invisible to its snapshot reports that version's transaction.
//!
//! Invariants: a transaction takes its snapshot and registers under the same mutex, so no transaction that commits after the
//! snapshot is discarded first. A transaction id is registered before anything is written with it.
//!
//! A READ ONLY DEFERRABLE transaction waits for a safe snapshot, and is not tracked.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`core`] | the deterministic state machine: reads, conflicts and aborts |
//! | `tracked` | the mutex around the core, and each transaction's handle |
//! | `deferred` | waiting for a safe snapshot |

pub(super) mod core;
mod deferred;
mod tracked;

pub(crate) use self::core::{KeyPredicate, KeyRange};
pub(crate) use tracked::{SsiHandle, SsiManager};
