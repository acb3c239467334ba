//! Builds pages from the log: on demand for reads, and in the background when a page has many pending records or the log is too
//! large. Materialization is never needed for correctness, because a page always equals its base image plus its pending records.

mod allocator;
pub(crate) mod blocks;
pub(crate) mod checkpoint;
pub(crate) mod checkpointer;
mod codec;
mod columns;
mod compaction;
mod events;
pub(crate) mod failed_pages;
#[cfg(test)]
mod hold_tests;
pub(crate) mod hot;
pub(crate) mod images;
#[cfg(test)]
mod log_budget_tests;
mod log_reclaim;
mod materialize_batch;
pub(crate) mod materializer;
pub(crate) mod node_pages;
#[cfg(test)]
mod packed_tests;
mod packing;
pub(crate) mod page_buf;
pub(crate) mod page_cache;
mod pins;
pub(crate) mod read;
pub(crate) mod read_many;
pub(crate) mod record_readback;
mod records;
mod replay;
#[cfg(test)]
mod restart_tests;
#[cfg(test)]
mod room_tests;
pub(crate) mod store;
#[cfg(test)]
mod tests;
mod upkeep;
pub(crate) mod write_throttle;

pub use events::PageStoreEvent;
