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
    /// Notified when the thread is about to sleep.
    idle: Notify,
    /// Whether the current polling period has ended. The thread does not poll again until it has slept.
    over: AtomicBool,
    /// The number of times that a session has been run on this thread.
    runs: AtomicU64,
}

impl Poller {
    /// Called before the runtime parks its thread. A task that is woken here runs before the thread parks.
    pub(super) fn before_sleep(&self) {
        if !self.over.load(Relaxed) {
            self.idle.notify_one();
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
        let mut tries = AttemptBackoff::default();
        loop {
            self.idle.notified().await;
            let mut found = false;
            if tries.is_due() {
                let outcome = self.poll().await;
                found = outcome == Outcome::Found;
                tries.record_attempt(found);
                outcome.count();
            } else {
                tries.record_opportunity();
            }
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
    use super::*;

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
