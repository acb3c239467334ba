//! Virtual time: a heap of events ordered by time, with ties broken by order of creation.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

pub use sextant_invariants::time::{MS, SECOND, Time};

struct Entry<E> {
    key: Reverse<(Time, u64)>,
    /// Events are large, and the heap moves its entries often.
    event: Box<E>,
}

impl<E> PartialEq for Entry<E> {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key
    }
}

impl<E> Eq for Entry<E> {}

impl<E> PartialOrd for Entry<E> {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<E> Ord for Entry<E> {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.key.cmp(&other.key)
    }
}

/// The event queue and the current virtual time.
pub struct EventQueue<E> {
    heap: BinaryHeap<Entry<E>>,
    now: Time,
    created: u64,
}

impl<E> Default for EventQueue<E> {
    fn default() -> Self {
        EventQueue { heap: BinaryHeap::new(), now: 0, created: 0 }
    }
}

impl<E> EventQueue<E> {
    /// Returns the current virtual time, which is the time of the last event popped.
    #[must_use]
    pub fn now(&self) -> Time {
        self.now
    }

    /// Schedules `event` for time `at`, or for now if that is in the past.
    pub fn schedule_at(&mut self, at: Time, event: E) {
        self.created += 1;
        self.heap.push(Entry { key: Reverse((at.max(self.now), self.created)), event: Box::new(event) });
    }

    /// Schedules `event` for `after` from now.
    pub fn schedule_after(&mut self, after: Time, event: E) {
        self.schedule_at(self.now + after, event);
    }

    /// Removes the next event and advances the time to it.
    pub fn pop(&mut self) -> Option<E> {
        let entry = self.heap.pop()?;
        self.now = entry.key.0.0;
        Some(*entry.event)
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `EventQueue`")]
pub use self::EventQueue as Schedule;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_by_time_and_then_in_order() {
        let mut schedule = EventQueue::default();
        schedule.schedule_at(5, "c");
        schedule.schedule_at(1, "a");
        schedule.schedule_at(5, "d");
        schedule.schedule_at(2, "b");
        let order: Vec<_> = std::iter::from_fn(|| schedule.pop()).collect();
        assert_eq!(order, ["a", "b", "c", "d"]);
        assert_eq!(schedule.now(), 5);
    }
}
