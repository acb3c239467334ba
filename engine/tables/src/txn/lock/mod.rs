//! Blocking locks on rows and tables. They exist only in memory, because no transaction that holds one survives a crash.

mod manager;
mod mode;
mod queue;

pub(crate) use manager::{AcquiredLock, LockManager};
pub(crate) use mode::{DatabaseNumber, LockKey, Mode};
pub use mode::{LockWait, RowLock, TableLock};
