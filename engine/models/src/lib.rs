//! Model checking of the engine's page cache, mini-transactions and B+trees under many thread interleavings.
//!
//! The modules below are the engine's own source files, compiled again against a different [`sync`]. Their locks, atomics, sleeps
//! and timeouts come from shuttle, which runs all threads as coroutines on one thread and chooses the next thread at each such
//! operation. The models therefore test production code, and no engine build contains model code (decision 22).
//!
//! | file | models |
//! | --- | --- |
//! | `cache` | pinning against eviction; concurrent, failed and cancelled fetches; stale page images |
//! | `latches` | reads during writes, latches in opposite order, page allocation without a storage read |
//! | `row_locks` | a row lock that moves between a bitmap, a queue and the row version |
//! | `trees` | splits, merges and leaf removal during concurrent access |
//!
//! `store` is the model volume, and `explore` runs a model under the schedulers. The models do not cover memory orderings weaker
//! than sequential consistency, or the internals of tokio's and the volume's channels, whose operations count as one step.

// Cargo ignores `test = false` when it is given a test name, and the unit tests of these files compile only in their own crate.
#![cfg(not(test))]

#[allow(dead_code, unreachable_pub, unused_imports, reason = "layers above use what the models do not")]
#[path = "../../pages/src/btree/mod.rs"]
mod btree;
#[allow(dead_code, unreachable_pub, unused_imports, reason = "layers above use what the models do not")]
#[path = "../../pages/src/buffer/mod.rs"]
mod buffer;
#[allow(dead_code, unreachable_pub, unused_imports, reason = "layers above use what the models do not")]
#[path = "../../pages/src/mtr.rs"]
mod mtr;
#[allow(dead_code, unreachable_pub, unused_imports, reason = "layers above use what the models do not")]
#[path = "../../pages/src/space.rs"]
mod space;

pub mod cache;
pub mod explore;
pub mod latches;
pub mod row_locks;
mod store;
mod sync;
pub mod trees;
#[allow(dead_code, unreachable_pub, reason = "layers above use what the models do not")]
mod txn;
