//! Counts the work that the current thread has done in vectorized code, for the tests of the `sextant.debug_*` settings.

use std::cell::Cell;

thread_local! {
    /// Batches that vectorized code has evaluated.
    pub static VECTORIZED: Cell<usize> = const { Cell::new(0) };
    /// Parallel workers that were started.
    pub static WORKERS: Cell<usize> = const { Cell::new(0) };
}
