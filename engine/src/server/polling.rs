//! Busy polling: an idle session thread polls briefly for work before it sleeps.
//!
//! Waking a sleeping thread takes the kernel 5 us if its CPU is awake, and ten times as long on a virtual CPU that has been
//! returned to its host. A client's next statement arrives in 10 to 20 us. A thread therefore polls for up to [`WINDOW`], as the
//! kernel does in guests with `guest_halt_poll_ns` set. Invariants:
//! - Polling takes no CPU from other work. The thread yields between polls, and sleeps as soon as another thread takes the CPU.
//! - If polling finds nothing or meets contention, it backs off, down to one attempt in 128.
//!
//! Rationale and measurements: docs/decisions/0029.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use sextant_node::tries::AttemptBackoff;
use sextant_resources::sync::Mutex;
use tokio::sync::Notify;

use super::metrics;

/// How long a thread polls for work.
const WINDOW: Duration = Duration::from_micros(50);
/// A yield that takes longer than this means that another thread used the CPU.
const OFFERED: Duration = Duration::from_micros(4);

/// The outcome of one polling period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    /// A session had work to do.
    Found,
    /// Another thread wanted the CPU.
    Contended,
    /// No work arrived in time.
    Nothing,
}

impl Outcome {
    /// Counts the outcome in the metrics.
    fn count(self) {
        let [found, contended, nothing] = &*metrics::POLLS;
        match self {
            Outcome::Found => found.inc(),
            Outcome::Contended => contended.inc(),
            Outcome::Nothing => nothing.inc(),
        }
    }
}

/// The busy-polling state of one session thread.
#[derive(Debug, Default)]
pub(super) struct Poller {
    /// Notified when the thread is about to sleep and should poll first.
    idle: Notify,
    tries: Mutex<AttemptBackoff>,
    /// Whether the current polling period has ended. The thread does not poll again until it has slept.
    over: AtomicBool,
    /// The number of times that a session has been run on this thread.
    runs: AtomicU64,
}

impl Poller {
    /// Called before the runtime parks its thread. A task that is woken here runs before the thread parks. That costs a whole
    /// round of the scheduler, so the backoff is applied here and not in the task.
    pub(super) fn before_sleep(&self) {
        if self.over.load(Relaxed) {
            return;
        }
        let mut tries = self.tries.lock();
        if tries.is_due() {
            self.idle.notify_one();
        } else {
            tries.record_opportunity();
        }
    }

    /// Called after the runtime unparks.
    pub(super) fn after_sleep(&self) {
        self.over.store(false, Relaxed);
    }

    /// Records that a session is being run.
    pub(super) fn count_run(&self) {
        self.runs.fetch_add(1, Relaxed);
    }

    /// The polling task, which runs for the lifetime of the thread's runtime.
    pub(super) async fn run(&self) {
        loop {
            self.idle.notified().await;
            let outcome = self.poll().await;
            let found = outcome == Outcome::Found;
            self.tries.lock().record_attempt(found);
            outcome.count();
            self.over.store(!found, Relaxed);
        }
    }

    async fn poll(&self) -> Outcome {
        let (start, runs) = (Instant::now(), self.runs.load(Relaxed));
        let mut now = start;
        while now - start < WINDOW {
            std::thread::yield_now();
            let offered = now;
            now = Instant::now();
            if now - offered > OFFERED {
                return Outcome::Contended;
            }
            // Yielding lets the runtime poll for I/O and run the sessions that are ready.
            tokio::task::yield_now().await;
            if self.runs.load(Relaxed) != runs {
                return Outcome::Found;
            }
            now = Instant::now();
        }
        Outcome::Nothing
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;

    #[test]
    fn the_task_is_woken_only_when_it_is_to_poll() {
        let poller = Poller::default();
        let wakes_task = || {
            poller.before_sleep();
            let notified = pin!(poller.idle.notified());
            notified.poll(&mut Context::from_waker(Waker::noop())).is_ready()
        };
        assert!(wakes_task());
        for _ in 0..2 {
            poller.tries.lock().record_attempt(false);
        }
        assert_eq!([(); 4].map(|()| wakes_task()), [false, false, false, true]);
        poller.over.store(true, Relaxed);
        assert!(!wakes_task());
        poller.after_sleep();
        assert!(wakes_task());
    }

    #[test]
    fn polling_ends_by_itself_and_finds_what_runs() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        runtime.block_on(async {
            let poller = Poller::default();
            assert_ne!(poller.poll().await, Outcome::Found);
            // Retry, because polling stops early whenever another thread wants the CPU.
            let found = async {
                for _ in 0..1000 {
                    let run = async { poller.count_run() };
                    if tokio::join!(poller.poll(), run).0 == Outcome::Found {
                        return true;
                    }
                }
                false
            };
            assert!(found.await);
        });
    }
}
