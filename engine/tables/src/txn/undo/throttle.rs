//! Back-pressure on the writers of a table whose purge falls ever further behind.
//!
//! Only tasks that purge could do count. A backlog that waits for a snapshot therefore delays no writer, and neither does a large one
//! that shrinks.

use std::time::Duration;

/// The number of due tasks that is always tolerated. A task covers at most one undo page.
const DUE_MAX: usize = 4096;
/// The number of samples in which the backlog may grow before writers are delayed.
const GRACE: u32 = 10;
/// The number of times that the delay of one millisecond can double.
const DOUBLINGS_MAX: u32 = 8;

#[derive(Debug, Default)]
pub(super) struct Throttle {
    tasks: usize,
    due: usize,
    pressure: u32,
}

impl Throttle {
    /// Takes a sample of the number of all tasks and of the due ones. Call it once a second.
    pub(super) fn observe(&mut self, tasks: usize, due: usize) {
        self.pressure = match (due > DUE_MAX, tasks > self.tasks && due > self.due) {
            (false, _) => 0,
            (true, true) => (self.pressure + 1).min(GRACE + DOUBLINGS_MAX),
            (true, false) => self.pressure.saturating_sub(1),
        };
        (self.tasks, self.due) = (tasks, due);
    }

    /// Returns how long a writer waits before it starts an undo page.
    pub(super) fn delay(&self) -> Option<Duration> {
        self.pressure.checked_sub(GRACE).map(|doublings| Duration::from_millis(1 << doublings))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_and_its_aftermath_delay_nobody() {
        let mut throttle = Throttle::default();
        let (held, draining) = ((0..100).map(|n| (n, 0)), (0..=100).rev().map(|n| (n, n)));
        for (tasks, due) in held.chain(draining) {
            throttle.observe(tasks * DUE_MAX, due * DUE_MAX);
            assert_eq!(throttle.delay(), None);
        }
    }

    #[test]
    fn writers_wait_while_due_work_keeps_growing() {
        let mut throttle = Throttle::default();
        (1..100).for_each(|n| throttle.observe(DUE_MAX + n, DUE_MAX + n));
        assert_eq!(throttle.delay(), Some(Duration::from_millis(256)));
        (80..90).rev().for_each(|n| throttle.observe(DUE_MAX + n, DUE_MAX + n));
        assert_eq!(throttle.delay(), None);
    }
}
