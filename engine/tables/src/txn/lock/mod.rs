//! Blocking locks on rows and tables.
//!
//! A row lock has one of three forms:
//! - An entry in the row's **queue**, for the first locks of a transaction and for rows that have waiters.
//! - A bit in a **bitmap**, for the further locks of a large transaction.
//! - The **version** that a large transaction has written. The lock table knows only the blocks of row ids that have such versions.

mod block;
mod deadlock;
mod fast_path;
mod held;
mod holders;
mod manager;
mod mode;
mod queue;
mod shard;
#[cfg(test)]
mod tests;
mod wait;
mod waiters;

pub(crate) use block::{Block, BlockLocks, BlockRow};
pub(crate) use held::HeldLocks;
pub(crate) use manager::{AcquiredLock, LockManager};
pub(crate) use mode::{DatabaseNumber, LockKey, Mode};
pub use mode::{LockWait, RowLock, TableLock};
pub(crate) use shard::{Answer, Request};
pub use wait::LockTimeouts;
pub(crate) use wait::{Awaited, Release, WaitLimits};
