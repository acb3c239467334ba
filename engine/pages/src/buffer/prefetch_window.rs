//! Decides when a sequence of lookups prefetches, and how far.

use std::ops::Range;

use super::usage::reads_of_thread;

/// The number of lookups in the first prefetch, which is small because the consumer may stop early.
const FIRST: usize = 8;
/// The maximum number of lookups in one prefetch.
const MOST: usize = 64;

/// The prefetch state of a sequence of lookups. Nothing is prefetched until a page is missed, so lookups in cached data pay only for
/// one comparison. Misses are counted per thread: another session's miss may cause a prefetch that finds its pages cached.
#[derive(Debug, Default)]
pub struct PrefetchWindow {
    /// The thread's count of page reads at the last decision.
    reads: Option<u64>,
    /// The number of further lookups that the last prefetch covers.
    covered: usize,
    size: usize,
}

impl PrefetchWindow {
    /// Returns the lookups to prefetch now, if any. Call it before each lookup, with the positions of that lookup and of the known
    /// later ones.
    #[inline]
    pub fn advance(&mut self, upcoming: Range<usize>) -> Option<Range<usize>> {
        if self.covered > 0 {
            self.covered -= 1;
            return None;
        }
        let reads = reads_of_thread();
        if upcoming.len() < 2 || self.reads.replace(reads)? == reads {
            return None;
        }
        self.size = (self.size * 4).clamp(FIRST, MOST);
        let count = self.size.min(upcoming.len());
        self.covered = count - 1;
        Some(upcoming.start..upcoming.start + count)
    }
}

#[cfg(test)]
mod tests {
    use super::super::usage::count_read;
    use super::*;

    #[test]
    fn the_window_opens_at_a_miss_grows_and_closes_when_pages_are_cached() {
        let (mut window, mut prefetched) = (PrefetchWindow::default(), Vec::new());
        for at in 0..1000 {
            prefetched.extend(window.advance(at..1000));
            if (9..100).contains(&at) || at == 989 {
                count_read();
            }
        }
        assert_eq!(prefetched, [10..18, 18..50, 50..114, 114..178, 990..1000]);
    }
}
