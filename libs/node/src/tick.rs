//! Timers for periodic work. They fire at the multiples of their interval on the host's monotonic clock, so that the tasks and processes
//! of a host wake together. Waking an idle processor costs more than most of this work does.

use std::time::Duration;

use tokio::time::Sleep;

/// Returns the time until the next tick, which is more than a quarter of `interval` and at most five quarters.
#[must_use]
pub fn until_next(interval: Duration) -> Duration {
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call writes only to `now`. It cannot fail for this clock.
    unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC, &raw mut now) };
    pause_at(Duration::new(now.tv_sec.unsigned_abs(), now.tv_nsec as u32), interval)
}

/// Resolves at the next tick.
pub fn next(interval: Duration) -> Sleep {
    tokio::time::sleep(until_next(interval))
}

fn pause_at(now: Duration, interval: Duration) -> Duration {
    let Some(passed) = now.as_nanos().checked_rem(interval.as_nanos()) else { return Duration::ZERO };
    let rest = interval.saturating_sub(Duration::from_nanos(passed as u64));
    if rest > interval / 4 { rest } else { rest + interval }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_ends_at_a_multiple_of_the_interval_and_is_never_very_short() {
        let ms = Duration::from_millis;
        let pauses = [7000, 7001, 7374, 7375, 7499].map(|now| pause_at(ms(now), ms(500)));
        assert_eq!(pauses, [500, 499, 126, 625, 501].map(ms));
        assert_eq!(pause_at(ms(7), Duration::ZERO), Duration::ZERO);
    }
}
