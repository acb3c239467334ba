//! The page cache: 8 KiB frames in one mapped arena, bounded in bytes. Pages are read and changed in place by
//! synchronous steps; what a step misses is fetched between its tries, when no latch is held.
//!
//! | file | idea |
//! | --- | --- |
//! | `frame` | the arena, latches, pins, claims: who may touch which bytes; all `unsafe` |
//! | `table` | page -> frame, sharded; which pages are being fetched |
//! | `pool` | look-up, latching, CLOCK eviction of durable pages |
//! | `fetch` | one request a page however many ask; why no stale image is ever installed |
//! | `ahead` | pages that a scan will want, asked for together |
//! | `guests` | pages of scans that are too large for the cache: they push nobody out |
//! | `excerpts` | what storage cuts out of such pages, instead of sending them |
//! | `replay` | another engine's log, applied to what is resident |
//! | `size` | more frames or fewer while the cache is in use |
//! | `left` | which pages left a short time ago |
//! | `hints` | where searches ended, for the next one |
//! | `run` | steps redone until done; log space; commit |
//! | `step`, `error`, `metrics` | why a step stopped; what can go wrong; figures |

mod ahead;
mod error;
mod excerpts;
mod fetch;
mod frame;
mod guests;
mod hints;
mod left;
mod metrics;
mod pool;
mod replay;
mod run;
mod size;
mod step;
mod table;
#[cfg(test)]
mod tests;

pub use error::StorageError;
pub use excerpts::Ordered;
pub(crate) use frame::Exclusive;
pub use metrics::PoolStats;
pub(crate) use pool::Wait;
pub use pool::{BufferPool, Pin, ReadGuard, Spot};
pub(crate) use run::LogSpace;
pub use step::{Step, Stop};
