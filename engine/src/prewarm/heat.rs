//! Tracks how often cached pages are used, which decides the order in which a restarted engine prewarms them. This module does no
//! I/O.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::cmp::Reverse;

use sextant_redo::PageId;

/// The usage scores of the pages in a cache.
#[derive(Debug, Default)]
pub(super) struct Heat {
    /// The statistics, indexed by frame.
    frames: Vec<Known>,
}

/// The usage statistics of one frame.
#[derive(Debug, Clone, Copy, Default)]
struct Known {
    page: Option<PageId>,
    /// The frame's cumulative hit count at the last sample.
    found: u64,
    heat: u64,
}

impl Heat {
    /// Samples all frames, given as their page and cumulative hit count. Earlier usage decays by half with each sample.
    pub(super) fn sample(&mut self, frames: impl Iterator<Item = (Option<PageId>, u64)>) {
        for (at, (page, found)) in frames.enumerate() {
            if at == self.frames.len() {
                self.frames.push(Known::default());
            }
            let known = &mut self.frames[at];
            let before = if known.page == page { known.heat / 2 } else { 0 };
            *known = Known { page, found, heat: before + found.saturating_sub(known.found) };
        }
    }

    /// Returns the cached pages, most used first.
    pub(super) fn hottest(&self) -> Vec<PageId> {
        let mut pages: Vec<_> =
            self.frames.iter().filter_map(|known| Some((Reverse(known.heat), known.page?))).collect();
        // The sort is stable, so pages without hits stay in the order in which they were prewarmed, which
        // reflects their usage before the restart.
        pages.sort_by_key(|(heat, _)| *heat);
        pages.into_iter().map(|(_, page)| page).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_used_now_comes_before_what_was_used_once() {
        let mut heat = Heat::default();
        let page = |n| Some(PageId(n));
        heat.sample([(page(1), 900), (page(2), 10), (None, 5), (page(4), 0)].into_iter());
        assert_eq!(heat.hottest(), [PageId(1), PageId(2), PageId(4)]);
        // Page 1 is no longer used, and page 5 has replaced page 4.
        for round in 1..=6 {
            heat.sample([(page(1), 900), (page(2), 10 + 100 * round), (None, 5), (page(5), 0)].into_iter());
        }
        assert_eq!(heat.hottest(), [PageId(2), PageId(1), PageId(5)]);
        // A page does not inherit the score of the frame's previous page.
        heat.sample([(page(7), 901), (page(2), 610), (page(3), 7), (page(5), 0)].into_iter());
        assert_eq!(heat.hottest(), [PageId(2), PageId(3), PageId(7), PageId(5)]);
    }
}
