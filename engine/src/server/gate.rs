//! Limits how many session threads run at once, for when the engine has a CPU limit that the operating system
//! does not enforce. A thread takes a permit (a "pass") before it runs a session. It returns the pass when it
//! is idle, or after a time slice if other threads are waiting. Passes are granted in FIFO order.
//!
//! Sessions stay on their threads when the limit changes. No thread waits for a pass while it holds a latch, because latches are
//! released before a session yields.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use sextant_resources::sync::{Condvar, Mutex};

/// The time slice of a thread while other threads are waiting.
const TURN: Duration = Duration::from_millis(1);

/// A FIFO semaphore that limits the number of running session threads.
#[derive(Debug, Default)]
pub(super) struct Gate {
    /// Whether a limit is in effect.
    is_closed: AtomicBool,
    /// Whether a thread is waiting for a permit to run.
    is_wanted: AtomicBool,
    queue: Mutex<Queue>,
    moved: Condvar,
    /// The total time that threads have waited, in microseconds.
    waited: AtomicU64,
}

#[derive(Debug, Default)]
struct Queue {
    allowed: usize,
    working: usize,
    /// The next ticket number to give to a waiting thread.
    drawn: u64,
    /// The ticket number of the thread to admit next.
    next: u64,
}

impl Gate {
    /// Sets the number of threads that may run at once. `None` means no limit.
    pub(super) fn allow(&self, threads: Option<usize>) {
        self.queue.lock().allowed = threads.unwrap_or(usize::MAX);
        self.is_closed.store(threads.is_some(), Relaxed);
        self.moved.notify_all();
    }

    /// Returns the total time that threads have waited.
    pub(super) fn waited(&self) -> Duration {
        Duration::from_micros(self.waited.load(Relaxed))
    }

    fn enter(&self) {
        let came = Instant::now();
        let mut queue = self.queue.lock();
        let number = queue.drawn;
        queue.drawn += 1;
        while queue.next != number || queue.working >= queue.allowed {
            self.is_wanted.store(true, Relaxed);
            self.moved.wait(&mut queue);
        }
        queue.next += 1;
        queue.working += 1;
        self.is_wanted.store(queue.next != queue.drawn, Relaxed);
        drop(queue);
        self.waited.fetch_add(came.elapsed().as_micros() as u64, Relaxed);
        // Wake the other waiters, because the limit may allow the next one to run too.
        self.moved.notify_all();
    }

    fn leave(&self) {
        self.queue.lock().working -= 1;
        self.moved.notify_all();
    }
}

/// One thread's permit to run.
#[derive(Debug)]
pub(super) struct Pass {
    gate: Arc<Gate>,
    /// The time at which the thread acquired its permit to run.
    since: Mutex<Option<Instant>>,
    is_held: AtomicBool,
}

impl Pass {
    pub(super) fn new(gate: &Arc<Gate>) -> Pass {
        Pass { gate: Arc::clone(gate), since: Mutex::new(None), is_held: AtomicBool::new(false) }
    }

    /// Acquires this thread's permit to run sessions, blocking until one is free.
    pub(super) fn take(&self) {
        if !self.gate.is_closed.load(Relaxed) {
            return;
        }
        if self.is_held.load(Relaxed) {
            let is_over = self.since.lock().is_some_and(|since| since.elapsed() >= TURN);
            if !(self.gate.is_wanted.load(Relaxed) && is_over) {
                return;
            }
            self.give_back();
        }
        self.gate.enter();
        *self.since.lock() = Some(Instant::now());
        self.is_held.store(true, Relaxed);
    }

    /// Releases this thread's permit to run sessions, if it holds one.
    pub(super) fn give_back(&self) {
        if self.is_held.swap(false, Relaxed) {
            self.gate.leave();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use super::*;

    #[test]
    fn so_many_work_at_a_time_and_all_have_their_turn() {
        let gate = Arc::<Gate>::default();
        gate.allow(Some(2));
        let (working, most) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let turns = [(); 5].map(|()| AtomicUsize::new(0));
        let is_over = AtomicBool::new(false);
        let deadline = Instant::now() + Duration::from_secs(60);
        let work = |own: &AtomicUsize| {
            let pass = Pass::new(&gate);
            // No thread stops before all have had their turns, so an unfair gate runs into the deadline.
            while !is_over.load(Relaxed) && Instant::now() < deadline {
                pass.take();
                most.fetch_max(working.fetch_add(1, Relaxed) + 1, Relaxed);
                std::thread::sleep(Duration::from_micros(200));
                working.fetch_sub(1, Relaxed);
                own.fetch_add(1, Relaxed);
                is_over.fetch_or(turns.iter().all(|turns| turns.load(Relaxed) >= 100), Relaxed);
            }
            pass.give_back();
        };
        std::thread::scope(|scope| {
            for own in &turns {
                scope.spawn(move || work(own));
            }
        });
        assert_eq!(most.load(Relaxed), 2);
        assert!(is_over.load(Relaxed), "{turns:?}");
        assert_eq!(gate.queue.lock().working, 0);
    }

    #[test]
    fn who_waits_goes_on_when_more_are_allowed() {
        let gate = Arc::<Gate>::default();
        gate.allow(Some(1));
        let (one, other) = (Pass::new(&gate), Pass::new(&gate));
        one.take();
        std::thread::scope(|scope| {
            let waits = scope.spawn(|| other.take());
            sextant_testkit::wait_until("the thread queues", || gate.is_wanted.load(Relaxed));
            std::thread::sleep(Duration::from_millis(20));
            assert!(!waits.is_finished());
            gate.allow(None);
            waits.join().expect("ends");
            assert!(gate.waited() >= Duration::from_millis(10));
        });
        one.give_back();
        other.give_back();
        assert_eq!(gate.queue.lock().working, 0);
    }
}
