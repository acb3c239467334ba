//! Cooperative yielding for CPU-bound work.
//!
//! A task holds its thread until it awaits something. Work on cached pages never waits, so it checks the clock between steps and
//! yields after a time slice of [`TIME_SLICE`]. Timeouts and cancellations take effect at these yields.
//!
//! | function | call it between |
//! | --- | --- |
//! | [`yield_if_due`] | steps that may be slow, such as a leaf or a batch of rows |
//! | [`yield_if_due_between_batches`] | steps that are often short, and stop at a [`YieldCheck`] if they are not |
//! | [`yield_if_due_amortized`] | steps of a few microseconds, such as one row |
//! | [`YieldCheck::should_yield`] | rows of a synchronous loop, which then returns so that its caller can yield |

use std::cell::Cell;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

/// The time slice for which a task may run before it yields.
pub const TIME_SLICE: Duration = Duration::from_millis(1);

/// The clock is read only once per this many short steps, because reading it can cost as much as a step.
const STEPS: u32 = 16;
/// The number of short steps that a batch counts for.
const STEPS_PER_BATCH: u32 = 4;

thread_local! {
    /// The start of the current task's time slice, or `None` until the first check.
    static BEGAN: Cell<Option<Instant>> = const { Cell::new(None) };
    /// Whether the current task has yielded since [`begin_time_slice`].
    static USED: Cell<bool> = const { Cell::new(false) };
    /// Whether the current task has become idle since [`begin_time_slice`].
    static RESTS: Cell<bool> = const { Cell::new(false) };
    static STEPS_LEFT: Cell<u32> = const { Cell::new(STEPS) };
}

/// Starts a new time slice. The scheduler calls this before it polls a task.
pub fn begin_time_slice() {
    BEGAN.set(None);
    USED.set(false);
    RESTS.set(false);
}

/// Whether the task that just ran used up its time slice. The scheduler calls this.
#[must_use]
pub fn was_time_slice_exhausted() -> bool {
    USED.get()
}

/// Marks the current task as idle: it has finished its work and is waiting for more.
pub fn mark_idle() {
    RESTS.set(true);
}

/// Whether the task that just ran became idle. The scheduler calls this.
#[must_use]
pub fn is_idle() -> bool {
    RESTS.get()
}

/// Whether the current time slice has ended, so that the task should yield.
#[must_use]
pub fn should_yield() -> bool {
    let now = Instant::now();
    match BEGAN.get() {
        Some(began) if now.saturating_duration_since(began) < TIME_SLICE => false,
        Some(_) => {
            // A loop that stops now relies on the next check to yield, so that one must read the clock.
            STEPS_LEFT.set(0);
            true
        }
        None => {
            BEGAN.set(Some(now));
            false
        }
    }
}

/// Yields to other tasks if the time slice has ended.
pub async fn yield_if_due() {
    if should_yield() {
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

/// Like [`yield_if_due`], but checks the clock only at every fifth call, or once a [`YieldCheck`] has stopped a loop. A plan that
/// runs for each outer row passes batches of one row through several nodes.
pub async fn yield_if_due_between_batches() {
    match STEPS_LEFT.get().checked_sub(STEPS_PER_BATCH) {
        Some(left) => STEPS_LEFT.set(left),
        None => {
            STEPS_LEFT.set(STEPS);
            yield_if_due().await;
        }
    }
}

/// Runs `work` from synchronous code, and calls `check` whenever it yields. Returns `None` if it waits for
/// something else.
pub fn run_without_waiting<T, E>(
    work: impl Future<Output = Result<T, E>>,
    mut check: impl FnMut() -> Result<(), E>,
) -> Result<Option<T>, E> {
    let (began, was_used) = (BEGAN.take(), USED.take());
    let mut work = std::pin::pin!(tokio::task::unconstrained(work));
    let outcome = loop {
        match work.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(result) => break result.map(Some),
            Poll::Pending if !USED.take() => break Ok(None),
            Poll::Pending => {
                if let Err(error) = check() {
                    break Err(error);
                }
            }
        }
    };
    BEGAN.set(began);
    USED.set(was_used);
    outcome
}

/// Checks the time slice in a synchronous loop, after steps 1, 2, 4 and so on, and after every 64th. Short steps pay little for
/// the checks, and a loop of slow steps still stops in time.
#[derive(Debug, Default)]
pub struct YieldCheck {
    steps: u32,
}

impl YieldCheck {
    /// Whether the loop should stop so that its caller can yield. Call this before each step. The first call returns false, so the
    /// loop always makes progress.
    #[must_use]
    #[inline]
    pub fn should_yield(&mut self) -> bool {
        let done = self.steps;
        self.steps = done.wrapping_add(1);
        done > 0 && (done.is_power_of_two() || done.is_multiple_of(64)) && should_yield()
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `TIME_SLICE`")]
pub use self::TIME_SLICE as TURN;
#[deprecated(since = "0.3.0", note = "renamed to `YieldCheck`")]
pub use self::YieldCheck as Pace;
#[deprecated(since = "0.3.0", note = "renamed to `begin_time_slice`")]
pub use self::begin_time_slice as begin;
#[deprecated(since = "0.3.0", note = "renamed to `is_idle`")]
pub use self::is_idle as rests;
#[deprecated(since = "0.3.0", note = "renamed to `mark_idle`")]
pub use self::mark_idle as rest;
#[deprecated(since = "0.3.0", note = "renamed to `should_yield`")]
pub use self::should_yield as is_over;
#[deprecated(since = "0.3.0", note = "renamed to `was_time_slice_exhausted`")]
pub use self::was_time_slice_exhausted as was_used_up;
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
        begin_time_slice();
        // Any number of steps may run without a yield until the time slice ends.
        while !should_yield() {
            assert!(!was_time_slice_exhausted());
        }
        assert!(gives_way(yield_if_due()) && was_time_slice_exhausted());
        begin_time_slice();
        assert!(!was_time_slice_exhausted() && !gives_way(yield_if_due()));
        sleep(TIME_SLICE);
        let steps = (0..=STEPS).find(|_| gives_way(yield_if_due_amortized()));
        assert!(steps.is_some(), "short steps look now and then");
    }

    #[test]
    fn batches_yield_soon_and_at_once_after_a_loop_has_stopped() {
        for has_loop in [false, true] {
            begin_time_slice();
            STEPS_LEFT.set(STEPS);
            assert!(!should_yield());
            sleep(TIME_SLICE);
            assert!(!has_loop || should_yield());
            let skipped = (0..=STEPS).find(|_| gives_way(yield_if_due_between_batches()));
            assert_eq!(skipped, Some(if has_loop { 0 } else { STEPS / STEPS_PER_BATCH }));
        }
    }

    #[test]
    fn a_loop_of_long_steps_stops_after_few_and_gets_somewhere() {
        begin_time_slice();
        sleep(TIME_SLICE);
        assert!(!should_yield(), "the turn begins with the first look");
        let mut pace = YieldCheck::default();
        assert!(!pace.should_yield());
        sleep(TIME_SLICE);
        assert!(pace.should_yield());
        assert!(!YieldCheck::default().should_yield());
    }
}
