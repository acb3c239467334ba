//! The page cache (buffer pool): 8 KiB frames in one memory-mapped arena of bounded size. Synchronous steps read and modify pages
//! in place. If a step needs a missing page, the page is fetched with no latches held and the step is retried.
//!
//! | file | purpose |
//! | --- | --- |
//! | `frame` | the arena, latches, pins and claims; all `unsafe` code |
//! | `table` | the sharded map from pages to frames, and the fetches in flight |
//! | `pool` | lookup, latching, and CLOCK eviction of durable pages |
//! | `fetch` | loads pages, with one request per page and never a stale image |
//! | `hold` | keeps a page in or out of the cache, so that it can be changed without a read |
//! | `local` | the unlogged pages of temporary tables |
//! | `prefetch` | prefetches pages for scans in batches |
//! | `prefetch_window` | decides when a sequence of lookups prefetches |
//! | `secondary` | the interface of a second cache for evicted pages |
//! | `bulk_read` | bulk-read pages of large scans, which do not evict the working set |
//! | `excerpts` | scan pushdown, in which storage returns filtered pages |
//! | `replay` | applies the writer's log to a replica's resident pages |
//! | `size` | resizes the cache while it is in use |
//! | `ghost_list` | the ghost list of recently evicted pages |
//! | `hints`, `entry_hints` | cache the leaves in which searches ended, and the places of single entries |
//! | `run` | retries steps, reserves log space and commits |
//! | `undurable`, `reserve` | keep writers from taking all frames, and the last disk space |
//! | `step`, `error`, `metrics` | the reasons why a step stops; errors; statistics |

mod bulk_read;
mod entry_hints;
mod error;
mod excerpts;
mod fetch;
mod frame;
mod ghost_list;
mod hints;
mod hold;
mod local;
mod metrics;
mod pool;
mod prefetch;
mod prefetch_window;
mod replay;
mod reserve;
mod run;
mod secondary;
mod size;
mod step;
mod table;
#[cfg(test)]
mod tests;
mod thread_counter;
mod undurable;
mod usage;

pub use error::StorageError;
pub use excerpts::PendingFilteredPages;
pub(crate) use frame::Exclusive;
pub use frame::prefetch_slice;
pub(crate) use hold::PageHold;
pub(crate) use local::DIRTY;
pub use local::LocalPageFile;
pub use metrics::PoolStats;
pub(crate) use pool::Wait;
pub use pool::{BufferPool, FrameLocation, Pin, ReadGuard};
pub use prefetch_window::PrefetchWindow;
pub use reserve::{beyond_size_limit, using_reserve};
pub(crate) use run::LogSpace;
pub use secondary::SecondaryCache;
pub use step::{Step, StepInterruption};
pub use usage::PageUsage;

// Aliases for the names that release 0.2.0 exported, kept for compatibility.
#[deprecated(since = "0.3.0", note = "renamed to `FrameLocation`")]
pub use self::FrameLocation as Spot;
#[deprecated(since = "0.3.0", note = "renamed to `PendingFilteredPages`")]
pub use self::PendingFilteredPages as Ordered;
#[deprecated(since = "0.3.0", note = "renamed to `StepInterruption`")]
pub use self::StepInterruption as Stop;
