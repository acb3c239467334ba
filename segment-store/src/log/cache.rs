//! An in-memory cache of the log's newest write groups, since most requested pages were modified recently.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::core::LogAddress;

/// A FIFO cache of log write groups, keyed by start address.
#[derive(Debug)]
pub struct LogCache {
    groups: BTreeMap<LogAddress, Bytes>,
    bytes: usize,
    budget: usize,
}

impl LogCache {
    /// Creates a cache that holds at most `budget` bytes.
    #[must_use]
    pub fn new(budget: usize) -> LogCache {
        LogCache { groups: BTreeMap::new(), bytes: 0, budget }
    }

    /// Adds a group, evicting the oldest ones to stay within the budget.
    pub fn insert(&mut self, at: LogAddress, group: Bytes) {
        self.bytes += group.len();
        self.groups.insert(at, group);
        while self.bytes > self.budget
            && let Some((_, oldest)) = self.groups.pop_first()
        {
            self.bytes -= oldest.len();
        }
    }

    /// Returns the last cached group that starts at or before `at`, with its start address.
    #[must_use]
    pub fn group(&self, at: LogAddress) -> Option<(LogAddress, &Bytes)> {
        self.groups.range(..=at).next_back().map(|(start, group)| (*start, group))
    }

    /// Returns the `len` bytes at `at`, if they are cached.
    #[must_use]
    pub fn get(&self, at: LogAddress, len: u32) -> Option<Bytes> {
        let (start, group) = self.group(at)?;
        let from = usize::try_from(at.0 - start.0).ok()?;
        let end = from.checked_add(len as usize)?;
        (end <= group.len()).then(|| group.slice(from..end))
    }

    /// Returns the address from which all log is cached.
    #[must_use]
    pub fn oldest_address(&self) -> Option<LogAddress> {
        self.groups.first_key_value().map(|(at, _)| *at)
    }

    /// Returns the log address at which the oldest quarter of the cache ends. Log below it is evicted next.
    #[must_use]
    pub fn eviction_horizon(&self) -> LogAddress {
        let mut left = self.bytes.saturating_sub(self.budget / 4 * 3);
        for (at, group) in &self.groups {
            if left == 0 {
                return *at;
            }
            left = left.saturating_sub(group.len());
        }
        LogAddress(u64::MAX)
    }

    /// Returns the number of cached bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_leave_first_and_ranges_stay_inside_a_group() {
        let mut cache = LogCache::new(10);
        cache.insert(LogAddress::new(1, 100), Bytes::from_static(b"abcdef"));
        assert_eq!(cache.get(LogAddress::new(1, 102), 3), Some(Bytes::from_static(b"cde")));
        assert_eq!(cache.get(LogAddress::new(1, 102), 5), None);
        assert_eq!(cache.get(LogAddress::new(1, 99), 1), None);
        cache.insert(LogAddress::new(2, 0), Bytes::from_static(b"ghijkl"));
        assert_eq!(cache.get(LogAddress::new(1, 102), 3), None);
        assert_eq!(cache.bytes(), 6);
    }

    #[test]
    fn only_the_oldest_quarter_leaves_soon() {
        let at = |n: u32| LogAddress::new(1, n * 10);
        let mut cache = LogCache::new(40);
        assert_eq!(
            cache.eviction_horizon(),
            LogAddress(u64::MAX),
            "an empty one holds nothing that could stay"
        );
        for n in 0..3 {
            cache.insert(at(n), Bytes::from_static(b"0123456789"));
            assert_eq!(cache.eviction_horizon(), at(0), "there is room");
        }
        cache.insert(at(3), Bytes::from_static(b"0123456789"));
        assert_eq!(cache.eviction_horizon(), at(1));
        cache.insert(at(4), Bytes::from_static(b"0123456789"));
        assert_eq!((cache.oldest_address(), cache.eviction_horizon()), (Some(at(1)), at(2)));
    }
}
