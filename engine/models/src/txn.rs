//! The engine's lock queues and shards, with the few names that they import from their crate.

#[path = "../../tables/src/txn/lock/block.rs"]
mod block;
#[path = "../../tables/src/txn/lock/holders.rs"]
mod holders;
#[path = "../../tables/src/txn/lock/mode.rs"]
mod mode;
#[path = "../../tables/src/txn/lock/queue.rs"]
mod queue;
#[path = "../../tables/src/txn/lock/shard.rs"]
mod shard;
#[path = "../../tables/src/txn/lock/waiters.rs"]
mod waiters;

pub(crate) use block::{Block, BlockLocks, BlockRow};
pub(crate) use mode::{DatabaseNumber, LockKey, LockWait, Mode, RowLock};
pub(crate) use shard::{Answer, Request, Shard};

pub(crate) const FIRST_USER_OID: u32 = 16_384;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct LockOwner(pub(crate) u64);
