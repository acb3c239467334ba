//! The synchronization primitives that the page cache uses.
//!
//! The modules `buffer`, `mtr`, `space` and `btree` import all their locks, atomics and timers from here, and nothing else from
//! outside their layer. `engine/models` can therefore compile the same files with its own `sync`, whose scheduler chooses the next
//! thread at each of these operations (decision 22). In normal builds, this file only re-exports names.

pub(crate) use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, AtomicU64, AtomicUsize, Ordering};
pub(crate) use std::time::Instant;

pub(crate) use sextant_resources::sync::{Mutex, MutexGuard, RawRwLock};
pub(crate) use tokio::task::yield_now;
pub(crate) use tokio::time::{sleep, timeout};

pub(crate) use crate::waits::WaitTimer;
