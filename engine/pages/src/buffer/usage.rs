//! Counts the pages that a future uses, for EXPLAIN (BUFFERS). The counters belong to the thread, so a future is charged for their
//! change during each of its polls.

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::ops::{Add, Sub};
use std::pin::pin;

/// Numbers of page accesses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PageUsage {
    /// The accesses to pages in the cache. They include the first access to a page that had to be read.
    pub hits: u64,
    /// The whole pages requested from storage, including prefetched ones.
    pub reads: u64,
    /// The filtered pages received from storage.
    pub filtered: u64,
}

thread_local! {
    static HITS: Cell<u64> = const { Cell::new(0) };
    static READS: Cell<u64> = const { Cell::new(0) };
    static FILTERED: Cell<u64> = const { Cell::new(0) };
}

#[inline]
pub(super) fn count_hit() {
    HITS.with(|hits| hits.set(hits.get() + 1));
}

pub(super) fn count_read() {
    READS.set(READS.get() + 1);
}

#[inline]
pub(super) fn reads_of_thread() -> u64 {
    READS.get()
}

impl PageUsage {
    fn of_thread() -> PageUsage {
        PageUsage { hits: HITS.get(), reads: READS.get(), filtered: FILTERED.get() }
    }

    /// Charges this usage to the future that is being polled.
    pub fn charge(self) {
        let total = PageUsage::of_thread() + self;
        HITS.set(total.hits);
        READS.set(total.reads);
        FILTERED.set(total.filtered);
    }

    /// Runs a future and returns the pages that it used.
    pub async fn of<T>(work: impl Future<Output = T>) -> (T, PageUsage) {
        let (mut work, mut used) = (pin!(work), PageUsage::default());
        let result = poll_fn(|cx| {
            let before = PageUsage::of_thread();
            let poll = work.as_mut().poll(cx);
            used = used + (PageUsage::of_thread() - before);
            poll
        })
        .await;
        (result, used)
    }
}

impl Add for PageUsage {
    type Output = PageUsage;

    fn add(self, other: PageUsage) -> PageUsage {
        let (hits, reads) = (self.hits + other.hits, self.reads + other.reads);
        PageUsage { hits, reads, filtered: self.filtered + other.filtered }
    }
}

impl Sub for PageUsage {
    type Output = PageUsage;

    fn sub(self, other: PageUsage) -> PageUsage {
        let (hits, reads) = (self.hits - other.hits, self.reads - other.reads);
        PageUsage { hits, reads, filtered: self.filtered - other.filtered }
    }
}
