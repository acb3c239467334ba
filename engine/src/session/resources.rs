//! Connects a session to the accounting of memory and temporary files in [`sextant_resources`].

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use sextant_resources::sync::Mutex;
use sextant_resources::{Account, Host, Limits};
use sextant_sql::NotifyChannels;
use tokio::runtime::{Handle, RuntimeFlavor};

use super::guard::Deadlines;
use super::{Interrupt, Session, Settings};

/// How long a session waits for a new thread to take over the other sessions of its thread. It notices no interrupt meanwhile.
const HAND_OVER_TIMEOUT: Duration = Duration::from_millis(200);

/// Upper estimates of the memory that a session keeps between transactions.
const BYTES_PER_STATEMENT: usize = 64 << 10;
const BYTES_PER_TEXT_BYTE: usize = 512;
const BYTES_PER_LOCK_OR_CHANNEL: usize = 512;

/// What can interrupt a session's statement, for code that cannot await.
pub(super) struct SessionHost {
    pub(super) interrupt: Arc<Interrupt>,
    pub(super) deadlines: Mutex<Deadlines>,
    closed_files: Mutex<ClosedFiles>,
}

/// The sizes of the temporary files that `log_temp_files` has yet to log.
#[derive(Default)]
struct ClosedFiles {
    bytes_min: Option<usize>,
    sizes: Vec<usize>,
}

impl SessionHost {
    pub(super) fn new(interrupt: Arc<Interrupt>) -> SessionHost {
        SessionHost { interrupt, deadlines: Mutex::default(), closed_files: Mutex::default() }
    }

    /// Records the temporary files of at least `bytes_min` from now on, or none.
    pub(super) fn record_files_from(&self, bytes_min: Option<usize>) {
        self.closed_files.lock().bytes_min = bytes_min;
    }

    pub(super) fn take_closed_files(&self) -> Vec<usize> {
        std::mem::take(&mut self.closed_files.lock().sizes)
    }
}

impl Host for SessionHost {
    fn temp_file_closed(&self, bytes: usize) {
        let mut closed = self.closed_files.lock();
        if closed.bytes_min.is_some_and(|least| bytes >= least) {
            closed.sizes.push(bytes);
        }
    }

    fn is_interrupted(&self) -> bool {
        self.interrupt.pending_error().is_some() || self.deadlines.lock().have_passed()
    }

    fn hand_over_thread(&self) {
        self.try_hand_over_thread();
    }

    fn try_hand_over_thread(&self) -> bool {
        let runtime = Handle::try_current()
            .ok()
            .filter(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread);
        let Some(runtime) = runtime else { return true };
        // `block_in_place` offers the runtime to a new thread, and takes it back unless that thread has started. A task that has
        // run shows that it has. A runtime that is stopping drops the task.
        tokio::task::block_in_place(|| {
            let (started, wait) = mpsc::sync_channel(1);
            runtime.spawn(async move { started.send(()) });
            wait.recv_timeout(HAND_OVER_TIMEOUT) != Err(mpsc::RecvTimeoutError::Timeout)
        })
    }
}

/// Returns the limits that a session's settings give.
pub(super) fn limits(settings: &Settings) -> Limits {
    Limits {
        statement: settings.size_limit("sextant.statement_memory_limit"),
        session: settings.size_limit("sextant.session_memory_limit"),
        temp_files: settings.size_limit("temp_file_limit"),
    }
}

/// Runs a session's work and attributes its memory to `account`.
pub(crate) async fn accounted<F: Future>(account: Arc<Account>, work: F) -> F::Output {
    let mut work = pin!(work);
    poll_fn(|context| account.enter(|| work.as_mut().poll(context))).await
}

impl Session {
    pub(crate) fn account(&self) -> Arc<Account> {
        self.guard.account().clone()
    }

    /// Ends the session, and waits for a function call that it has abandoned, so that reconnecting does not multiply such calls.
    pub(crate) async fn wait_for_abandoned_call(self) {
        let (account, interrupt) = (self.account(), self.guard.interrupt().clone());
        drop(self);
        while account.has_running_call()
            && interrupt.termination_reason().is_none_or(|end| !end.stops_engine())
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Corrects the session's balance if no transaction is open.
    pub(super) fn settle_memory(&self) {
        if self.block.txn.is_some() {
            return;
        }
        self.guard.account().settle(|| {
            if self.portals.has_named() {
                return usize::MAX;
            }
            let (statements, text_bytes) = self.context.prepared_statements().count_and_bytes();
            let locks = self.context.advisory_locks().map_or(0, |locks| locks.held_count());
            statements * BYTES_PER_STATEMENT
                + text_bytes * BYTES_PER_TEXT_BYTE
                + (locks + self.mailbox.listening().len()) * BYTES_PER_LOCK_OR_CHANNEL
                + self.settings.lock().memory_bytes()
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicBool;
    use std::sync::atomic::Ordering::Relaxed;

    use sextant_testkit::wait_until;

    use super::*;

    #[test]
    fn a_hand_over_is_repeated_until_a_thread_takes_it() {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(1)
            .build()
            .unwrap();
        // No thread is free until `release` is dropped.
        let (release, held) = mpsc::channel::<()>();
        runtime.spawn_blocking(move || held.recv());
        let host = SessionHost::new(Arc::default());
        let busy = runtime.spawn(accounted(Account::new(Arc::new(host)), async move {
            let has_run = Arc::<AtomicBool>::default();
            let neighbour = has_run.clone();
            tokio::spawn(async move { neighbour.store(true, Relaxed) });
            let work = || {
                std::thread::sleep(Duration::from_millis(10));
                sextant_resources::checkpoint_after(1 << 20);
                has_run.load(Relaxed)
            };
            assert_eq!([work(), work()], [false; 2]);
            drop(release);
            wait_until("the neighbour runs", work);
        }));
        runtime.block_on(busy).unwrap();
    }
}
