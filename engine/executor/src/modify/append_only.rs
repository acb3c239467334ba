//! A list that grows through a shared reference, and whose items never move.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

type Chunk<T> = Box<[OnceLock<Box<T>>]>;

/// Chunk `n` has room for 2ⁿ items.
#[derive(Debug)]
pub(super) struct AppendOnly<T> {
    chunks: [OnceLock<Chunk<T>>; 32],
    len: AtomicUsize,
}

impl<T> Default for AppendOnly<T> {
    fn default() -> AppendOnly<T> {
        AppendOnly { chunks: Default::default(), len: AtomicUsize::new(0) }
    }
}

impl<T> AppendOnly<T> {
    fn slot(&self, index: usize) -> &OnceLock<Box<T>> {
        let chunk = (index + 1).ilog2() as usize;
        let size = 1_usize << chunk;
        &self.chunks[chunk].get_or_init(|| (0..size).map(|_| OnceLock::new()).collect())[index + 1 - size]
    }

    /// Adds an item and returns its index.
    pub(super) fn push(&self, item: T) -> usize {
        let index = self.len.fetch_add(1, Ordering::Relaxed);
        self.slot(index).get_or_init(|| Box::new(item));
        index
    }

    pub(super) fn get(&self, index: usize) -> &T {
        self.slot(index).get().expect("an index must come from `push`")
    }
}
