//! Cooperative yielding for CPU-bound work.
//!
//! A task holds its thread until it awaits something. Work on cached pages never waits, so it checks the clock between steps and
//! yields after a time slice of [`TURN`]. Timeouts and cancellations take effect at these yields.
//!
//! | function | call it between |
//! | --- | --- |
//! | [`yield_if_due`] | steps that may be slow, such as a leaf or a batch of rows |
//! | [`yield_if_due_amortized`] | steps of a few microseconds, such as one row |
//! | [`Pace::is_over`] | rows of a synchronous loop, which then returns so that its caller can yield |

use std::cell::Cell;
use std::time::{Duration, Instant};

/// The time slice for which a task may run before it yields.
pub const TURN: Duration = Duration::from_millis(1);

/// The number of short steps per clock check, since reading the clock costs as much as some steps.
const STEPS: u32 = 16;

thread_local! {
    /// The start of the current task's time slice, or `None` until the first check.
    static BEGAN: Cell<Option<Instant>> = const { Cell::new(None) };
    /// Whether the current task has yielded since [`begin`].
    static USED: Cell<bool> = const { Cell::new(false) };
    /// Whether the current task has become idle since [`begin`].
    static RESTS: Cell<bool> = const { Cell::new(false) };
    static STEPS_LEFT: Cell<u32> = const { Cell::new(STEPS) };
}

/// Starts a new time slice. The scheduler calls this before it polls a task.
pub fn begin() {
    BEGAN.set(None);
    USED.set(false);
    RESTS.set(false);
}

/// Whether the task that just ran used up its time slice. The scheduler calls this.
#[must_use]
pub fn was_used_up() -> bool {
    USED.get()
}

/// Marks the current task as idle: it has finished its work and is waiting for more.
pub fn rest() {
    RESTS.set(true);
}

/// Whether the task that just ran became idle. The scheduler calls this.
#[must_use]
pub fn rests() -> bool {
    RESTS.get()
}

/// Whether the current time slice has ended, so that the task should yield.
#[must_use]
pub fn is_over() -> bool {
    let now = Instant::now();
    match BEGAN.get() {
        Some(began) => now.saturating_duration_since(began) >= TURN,
        None => {
            BEGAN.set(Some(now));
            false
        }
    }
}

/// Yields to other tasks if the time slice has ended.
pub async fn yield_if_due() {
    if is_over() {
        USED.set(true);
        BEGAN.set(None);
        tokio::task::yield_now().await;
    }
}

/// Like [`yield_if_due`], but checks the clock only occasionally. Use it between very short steps.
pub async fn yield_if_due_amortized() {
    match STEPS_LEFT.get() {
        0 => {
            STEPS_LEFT.set(STEPS);
            yield_if_due().await;
        }
        left => STEPS_LEFT.set(left - 1),
    }
}

/// Checks the time slice in a synchronous loop, after steps 1, 2, 4 and so on, and after every 64th. Short steps pay little for
/// the checks, and a loop of slow steps still stops in time.
#[derive(Debug, Default)]
pub struct Pace {
    steps: u32,
}

impl Pace {
    /// Whether the loop should stop so that its caller can yield. Call this before each step. The first call returns false, so the
    /// loop always makes progress.
    #[must_use]
    pub fn is_over(&mut self) -> bool {
        let done = self.steps;
        self.steps = done.wrapping_add(1);
        done > 0 && (done.is_power_of_two() || done.is_multiple_of(64)) && is_over()
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `yield_if_due`")]
pub use self::yield_if_due as give_way;
#[deprecated(since = "0.3.0", note = "renamed to `yield_if_due_amortized`")]
pub use self::yield_if_due_amortized as give_way_often;

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Waker};
    use std::thread::sleep;

    use super::*;

    fn gives_way(work: impl Future<Output = ()>) -> bool {
        pin!(work).poll(&mut Context::from_waker(Waker::noop())).is_pending()
    }

    #[test]
    fn a_task_gives_way_by_time_and_not_by_steps() {
        begin();
        // Any number of steps may run without a yield until the time slice ends.
        while !is_over() {
            assert!(!was_used_up());
        }
        assert!(gives_way(yield_if_due()) && was_used_up());
        begin();
        assert!(!was_used_up() && !gives_way(yield_if_due()));
        sleep(TURN);
        let steps = (0..=STEPS).find(|_| gives_way(yield_if_due_amortized()));
        assert!(steps.is_some(), "short steps look now and then");
    }

    #[test]
    fn a_loop_of_long_steps_stops_after_few_and_gets_somewhere() {
        begin();
        sleep(TURN);
        assert!(!is_over(), "the turn begins with the first look");
        let mut pace = Pace::default();
        assert!(!pace.is_over());
        sleep(TURN);
        assert!(pace.is_over());
        assert!(!Pace::default().is_over());
    }
}
