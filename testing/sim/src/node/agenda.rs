//! The simulated [`Host`] of a process. Each timer and disk operation that the process waits for becomes an
//! event in the simulator's queue.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use sextant_segment_store::disk::LocalFuture;
use sextant_segment_store::host::{Host, Job};
use tokio::sync::oneshot;

use crate::executor::Executor;
use crate::schedule::Time;

/// A request to the simulator's event loop (the world) to fire event `number` after a delay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EventRequest {
    pub(crate) number: u64,
    pub(crate) after: Time,
    /// True for a disk operation and false for a timer. Only disk operations are delayed by the slow-disk
    /// fault.
    pub(crate) by_disk: bool,
}

/// The event requests that the simulator's event loop has not collected yet. Event numbers are never reused,
/// even across node restarts.
#[derive(Default)]
pub(crate) struct Agenda {
    next: Cell<u64>,
    wanted: RefCell<Vec<EventRequest>>,
}

impl Agenda {
    fn want(&self, after: Time, by_disk: bool) -> u64 {
        let number = self.next.get();
        self.next.set(number + 1);
        self.wanted.borrow_mut().push(EventRequest { number, after, by_disk });
        number
    }

    /// Requests an event for a disk operation that takes `after`, and returns its number.
    pub(crate) fn disk_event(&self, after: Time) -> u64 {
        self.want(after, true)
    }

    /// Removes and returns the pending event requests.
    pub(crate) fn take(&self) -> Vec<EventRequest> {
        self.wanted.take()
    }
}

/// The simulated machine of one node: its executor, timers and clock.
pub(crate) struct SimHost {
    pub(crate) executor: Executor,
    agenda: Rc<Agenda>,
    timers: RefCell<BTreeMap<u64, oneshot::Sender<()>>>,
    now: Cell<Time>,
}

impl SimHost {
    pub(crate) fn new(agenda: Rc<Agenda>) -> SimHost {
        SimHost { executor: Executor::default(), agenda, timers: RefCell::default(), now: Cell::new(0) }
    }

    pub(crate) fn set_now(&self, now: Time) {
        self.now.set(now);
    }

    /// Fires timer `number`. Returns false if this host has no such timer.
    pub(crate) fn fire(&self, number: u64) -> bool {
        let Some(timer) = self.timers.borrow_mut().remove(&number) else { return false };
        // Ignore a send error: the task may have stopped waiting.
        let _ = timer.send(());
        true
    }

    /// Kills the process, dropping its tasks and timers.
    pub(crate) fn kill(&self) {
        self.executor.kill();
        self.timers.borrow_mut().clear();
    }
}

impl Host for SimHost {
    fn now(&self) -> Duration {
        Duration::from_micros(self.now.get())
    }

    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()> {
        let (tell, done) = oneshot::channel();
        // Round up: a task whose deadline is between two microseconds would otherwise wake early and sleep again forever.
        let number = self.agenda.want(time.as_nanos().div_ceil(1000) as Time, false);
        self.timers.borrow_mut().insert(number, tell);
        Box::pin(async move {
            let _ = done.await;
        })
    }

    fn spawn(&self, task: LocalFuture<'static, ()>) {
        self.executor.spawn(task);
    }

    fn work(&self, job: Job) {
        job()();
    }
}
