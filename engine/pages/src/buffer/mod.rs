//! The page cache (buffer pool): 8 KiB frames in one memory-mapped arena of bounded size. Synchronous steps read and modify pages
//! in place. If a step needs a missing page, the page is fetched with no latches held and the step is retried.
//!
//! | file | purpose |
//! | --- | --- |
//! | `frame` | the arena, latches, pins and claims; all `unsafe` code |
//! | `table` | the sharded map from pages to frames, and the fetches in flight |
//! | `pool` | lookup, latching, and CLOCK eviction of durable pages |
//! | `fetch` | loads pages, with one request per page and never a stale image |
//! | `ahead` | prefetches pages for scans in batches |
//! | `guests` | bulk-read pages of large scans, which do not evict the working set |
//! | `excerpts` | scan pushdown, in which storage returns filtered pages |
//! | `replay` | applies the writer's log to a replica's resident pages |
//! | `size` | resizes the cache while it is in use |
//! | `left` | the ghost list of recently evicted pages |
//! | `hints` | caches the leaves in which searches ended |
//! | `run` | retries steps, reserves log space and commits |
//! | `step`, `error`, `metrics` | the reasons why a step stops; errors; statistics |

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
pub use excerpts::PendingFilteredPages;
pub(crate) use frame::Exclusive;
pub use metrics::PoolStats;
pub(crate) use pool::Wait;
pub use pool::{BufferPool, FrameLocation, Pin, ReadGuard};
pub(crate) use run::LogSpace;
pub use step::{Step, Stop};
