//! Counts the work that the current thread has done in vectorized code, for the tests of the `sextant.debug_*` settings.

use std::cell::Cell;

thread_local! {
    /// The number of batches that vectorized code has evaluated.
    pub static VECTORIZED_BATCHES: Cell<usize> = const { Cell::new(0) };
    /// The number of parallel workers started.
    pub static PARALLEL_WORKERS_STARTED: Cell<usize> = const { Cell::new(0) };
}
