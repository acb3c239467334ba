//! Test support for this crate and the layers above it: a store with latency and injected failures, and invariant checks for
//! pages.

mod check;
mod store;

pub use check::{CheckedTree, check, check_cache, check_space, free_pages, page};
pub use store::{ReadFailureMode, TestStore};
