//! Converts instants to timestamps. An instant gets the same timestamp each time, unless the clock is set.

use std::time::Instant;

use sextant_resources::sync::Mutex;
use sextant_values::now_micros;

/// The system clock counts as set if it differs by more than this from the kept reading.
const STEP_MICROS: i64 = 2000;

/// An instant and its timestamp, in microseconds since 2000-01-01 UTC.
#[derive(Clone, Copy)]
pub(super) struct WallClock(Instant, i64);

impl WallClock {
    pub(super) fn current() -> WallClock {
        static KEPT: Mutex<Option<WallClock>> = Mutex::new(None);
        // The instant lies between the two timestamps, however long the thread is preempted. With the
        // earlier one, nothing seems to have happened later than it did.
        let (before, instant, after) = (now_micros(), Instant::now(), now_micros());
        let is_right =
            |kept: &WallClock| (before - STEP_MICROS..=after + STEP_MICROS).contains(&kept.time_of(instant));
        let mut kept = KEPT.lock();
        let clock = kept.filter(is_right).unwrap_or(WallClock(instant, before));
        *kept = Some(clock);
        clock
    }

    pub(super) fn time_of(self, instant: Instant) -> i64 {
        let WallClock(known, time) = self;
        let (later, earlier) =
            (instant.saturating_duration_since(known), known.saturating_duration_since(instant));
        time + later.as_micros() as i64 - earlier.as_micros() as i64
    }
}
