//! Interrupts a statement on timeout, cancellation, lack of memory, engine shutdown or client disconnect.
//!
//! A statement is stopped by dropping its future at an await point. CPU-bound work yields every millisecond
//! ([`sextant_tables::yielding`]), so a statement can be stopped anywhere. Code that cannot yield is stopped by
//! [`sextant_resources`].
//!
//! Invariants: a commit's outcome is reported truthfully. If its record is not in the log yet, it is rolled back and reported as
//! failed. Otherwise the session waits briefly for it to become durable and reports success, or reports an unknown outcome
//! (08007).

use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use sextant_pages::wait_events::WaitEvent;
use sextant_redo::Lsn;
use sextant_resources::Account;
use sextant_sql::{CancelTrap, TransactionTimer};
use sextant_tables::txn::{Transaction, poll_with_commit_lsn};
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::LogStore;
use tokio::task::unconstrained;
use tokio::time::Instant;

use super::panics::catch_panic;
use super::resources::SessionHost;
use super::{Interrupt, TerminationReason, codes};
use crate::wire::Wire;

/// How long an interrupted statement keeps waiting for its commit to become durable, if the commit record is
/// already in the log.
const COMMIT_GRACE: Duration = Duration::from_secs(1);

/// What an interrupted statement does after its pending commit has become durable.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AfterCommit {
    /// The statement stops, because the commit was inside a procedure that has more work to do.
    Stop,
    /// The statement returns its result, if it can do so without waiting again.
    Finish,
}

/// What a waiting statement does with its client's connection.
pub(super) enum Client<'a> {
    Ignored,
    /// The connection is checked for a disconnect.
    Watched(&'a Wire),
    /// The connection is also sent the notices that this function writes to it. The function returns whether there were any.
    Notified(&'a mut Wire, &'a (dyn Fn(&mut Wire) -> bool + Sync)),
}

impl Client<'_> {
    fn is_closed(&self, cx: &mut Context<'_>) -> bool {
        let wire = match self {
            Client::Ignored => return false,
            Client::Watched(wire) => *wire,
            Client::Notified(wire, _) => &**wire,
        };
        pin!(wire.is_closed()).poll(cx) == Poll::Ready(true)
    }

    /// Sends the queued notices as far as that needs no wait, because the statement may hold what other sessions need. `is_sending`
    /// tells whether some are still in the write buffer. Returns false if the connection has failed.
    fn send_notices(&mut self, is_sending: &mut bool, cx: &mut Context<'_>) -> bool {
        let Client::Notified(wire, write) = self else { return true };
        while *is_sending || write(wire) {
            match pin!(wire.flush()).poll(cx) {
                Poll::Ready(Ok(())) => *is_sending = false,
                Poll::Ready(Err(_)) => return false,
                Poll::Pending => {
                    *is_sending = true;
                    break;
                }
            }
        }
        true
    }
}

/// The deadlines of a running statement and of its transaction.
#[derive(Clone, Default)]
pub(super) struct Deadlines {
    statement: Option<Instant>,
    transaction: Option<Arc<TransactionTimer>>,
    /// Whether a routine has caught the statement's timeout, which expires only once.
    is_caught: Arc<AtomicBool>,
}

impl Deadlines {
    fn earliest(&self) -> Option<Instant> {
        let transaction = self.transaction.as_ref().map(|timer| Instant::from_std(timer.deadline()));
        self.statement.filter(|_| !self.is_caught.load(Relaxed)).into_iter().chain(transaction).min()
    }

    fn is_set(&self) -> bool {
        self.statement.is_some() || self.transaction.is_some()
    }

    pub(super) fn have_passed(&self) -> bool {
        self.is_set() && self.earliest().is_some_and(|deadline| deadline <= Instant::now())
    }
}

/// A session's statement timeout and interrupt handling.
pub(super) struct Guard {
    interrupt: Arc<Interrupt>,
    host: Arc<SessionHost>,
    account: Arc<Account>,
    /// The log store to which commit records are written.
    store: Arc<dyn LogStore>,
    deadlines: Deadlines,
    /// The interval for checking that the client is still connected during a long statement.
    client_check: Option<Duration>,
    /// The LSN of the last commit whose outcome was reported as unknown, or 0.
    unresolved_commit: AtomicU64,
    cancel_trap: Arc<CancelTrap>,
    has_panicked: AtomicBool,
}

impl Guard {
    pub(super) fn new(
        interrupt: Arc<Interrupt>,
        store: Arc<dyn LogStore>,
        cancel_trap: Arc<CancelTrap>,
    ) -> Guard {
        let host = Arc::new(SessionHost::new(interrupt.clone()));
        Guard {
            interrupt,
            account: Account::new(host.clone()),
            host,
            store,
            deadlines: Deadlines::default(),
            client_check: None,
            unresolved_commit: AtomicU64::new(0),
            cancel_trap,
            has_panicked: AtomicBool::new(false),
        }
    }

    /// Whether a statement has panicked since the last call.
    pub(super) fn take_panic(&self) -> bool {
        self.has_panicked.swap(false, Relaxed)
    }

    pub(super) fn interrupt(&self) -> &Arc<Interrupt> {
        &self.interrupt
    }

    pub(super) fn host(&self) -> &SessionHost {
        &self.host
    }

    pub(super) fn account(&self) -> &Arc<Account> {
        &self.account
    }

    /// Returns the LSN of the last commit whose outcome was reported as unknown. It takes effect if it becomes durable.
    pub(super) fn unresolved_commit(&self) -> Lsn {
        Lsn(self.unresolved_commit.load(Relaxed))
    }

    fn unknown_outcome(&self, commit: Lsn, why: &SqlError) -> SqlError {
        self.unresolved_commit.store(commit.0, Relaxed);
        SqlError::new(
            codes::TRANSACTION_RESOLUTION_UNKNOWN,
            format!("{} while a commit was being written to storage: its outcome is unknown", why.message),
        )
        .hint("The transaction may have been committed. Check whether it was before retrying it.")
    }

    /// Discards a cancel request that arrived before the current message.
    pub(super) fn forget_cancel(&self) {
        self.interrupt.clear_cancel();
    }

    /// Starts the timeout `limit` for a new statement, which the timer of its transaction also bounds.
    #[inline]
    pub(super) fn start(
        &mut self,
        (limit, transaction): (Option<Duration>, Option<&Arc<TransactionTimer>>),
        client_check: Option<Duration>,
    ) {
        if limit.is_some() || transaction.is_some() || self.deadlines.is_set() {
            self.set_deadlines(limit, transaction);
        }
        self.account.begin_statement();
        self.client_check = client_check;
    }

    #[inline(never)]
    fn set_deadlines(&mut self, limit: Option<Duration>, transaction: Option<&Arc<TransactionTimer>>) {
        self.deadlines = Deadlines {
            statement: limit.map(|limit| Instant::now() + limit),
            transaction: transaction.cloned(),
            is_caught: Arc::default(),
        };
        self.host.deadlines.lock().clone_from(&self.deadlines);
    }

    /// Returns the deadline of the running statement.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.deadlines.earliest()
    }

    /// Returns the reason why the session must end, if any.
    pub(super) fn ended(&self) -> Option<TerminationReason> {
        self.interrupt.termination_reason()
    }

    /// Returns an error if the statement was interrupted or has timed out.
    pub(super) fn check(&self) -> SqlResult<()> {
        match self.interrupt.pending_error() {
            Some(error) => Err(error),
            None if self.deadlines.have_passed() => Err(timed_out()),
            None => Ok(()),
        }
    }

    /// Awaits part of a statement unless it is interrupted. Work that completes without waiting has no overhead. The future is
    /// passed pinned, because executor state is too large to move.
    pub(super) async fn run<T>(
        &self,
        client: &Wire,
        work: Pin<&mut impl Future<Output = SqlResult<T>>>,
    ) -> SqlResult<T> {
        self.run_for(Client::Watched(client), work).await
    }

    /// Like `run`, with a choice of what to do with the connection meanwhile.
    pub(super) fn run_for<T>(
        &self,
        client: Client<'_>,
        work: Pin<&mut impl Future<Output = SqlResult<T>>>,
    ) -> impl Future<Output = SqlResult<T>> {
        self.run_beside(client, work, AfterCommit::Stop)
    }

    /// Like `run`, but for a statement that ends by committing its own transaction, such as CREATE DATABASE.
    pub(super) async fn run_to_commit<T>(
        &self,
        client: &Wire,
        work: Pin<&mut impl Future<Output = SqlResult<T>>>,
    ) -> SqlResult<T> {
        self.run_beside(Client::Watched(client), work, AfterCommit::Finish).await
    }

    /// Like `run`, but without checking the connection, for work that is short or detects a disconnect itself.
    pub(super) async fn run_alone<T>(
        &self,
        work: Pin<&mut impl Future<Output = SqlResult<T>>>,
    ) -> SqlResult<T> {
        self.run_beside(Client::Ignored, work, AfterCommit::Stop).await
    }

    async fn run_beside<T>(
        &self,
        mut client: Client<'_>,
        mut work: Pin<&mut impl Future<Output = SqlResult<T>>>,
        after: AfterCommit,
    ) -> SqlResult<T> {
        // Most work completes on the first poll, so the interrupt future is created lazily.
        let (mut stopped, mut is_sending) = (None, false);
        let ran = poll_fn(|cx| {
            let (poll, commit) =
                catch_panic(|| poll_with_commit_lsn(work.as_mut(), cx)).unwrap_or_else(|error| {
                    self.has_panicked.store(true, Relaxed);
                    (Poll::Ready(Err(error)), None)
                });
            if let Poll::Ready(result) = poll {
                return Poll::Ready(Ok(result));
            }
            if let (None, Err(stop)) = (commit, sextant_resources::check_memory(0)) {
                return Poll::Ready(Err((stop.into(), None)));
            }
            if !client.send_notices(&mut is_sending, cx) {
                self.interrupt.terminate(TerminationReason::Gone);
            }
            loop {
                let wait = stopped.get_or_insert_with(|| Box::pin(unconstrained(self.stopped())));
                if let Some(error) = ready!(wait.as_mut().poll(cx)) {
                    if commit.is_none() && self.hand_to_routine(&error) {
                        stopped = None;
                        cx.waker().wake_by_ref();
                        return Poll::Pending;
                    }
                    return Poll::Ready(Err((error, commit)));
                }
                stopped = None;
                if client.is_closed(cx) {
                    self.interrupt.terminate(TerminationReason::Gone);
                }
            }
        });
        match ran.await {
            Ok(result) => result,
            Err((error, None)) => Err(error),
            Err((error, Some(commit))) => Box::pin(self.stop_in_commit(work, commit, error, after)).await,
        }
    }

    /// Passes a cancellation or statement timeout to a handler for `query_canceled`, if there is one.
    fn hand_to_routine(&self, error: &SqlError) -> bool {
        let now = Instant::now();
        let ends_session =
            self.deadlines.transaction.as_ref().is_some_and(|timer| timer.deadline() <= now.into_std());
        if error.sqlstate != sqlstate::QUERY_CANCELED || ends_session || !self.cancel_trap.offer(error) {
            return false;
        }
        self.interrupt.clear_cancel();
        self.deadlines.is_caught.store(self.deadlines.statement.is_some_and(|at| at <= now), Relaxed);
        true
    }

    /// Finishes a statement that `error` interrupted while it was waiting for the commit at LSN `commit` to become durable.
    async fn stop_in_commit<T>(
        &self,
        mut work: Pin<&mut impl Future<Output = SqlResult<T>>>,
        mut commit: Lsn,
        error: SqlError,
        after: AfterCommit,
    ) -> SqlResult<T> {
        let is_urgent = matches!(
            self.ended(),
            Some(TerminationReason::Lost | TerminationReason::Stop | TerminationReason::Gone)
        );
        let limit = Instant::now() + if is_urgent { Duration::ZERO } else { COMMIT_GRACE };
        loop {
            let durable = tokio::time::timeout_at(limit, self.store.durable(commit)).await;
            if !matches!(durable, Ok(Ok(_))) {
                return Err(self.unknown_outcome(commit, &error));
            }
            if after == AfterCommit::Stop {
                return Err(error);
            }
            // The commit is durable, but its future may not have been woken yet. Yield so that the task that
            // wakes it can run.
            tokio::task::yield_now().await;
            match poll_fn(|cx| Poll::Ready(poll_with_commit_lsn(work.as_mut(), cx))).await {
                (Poll::Ready(result), _) => return result,
                (Poll::Pending, None) => return Err(error),
                (Poll::Pending, Some(next)) if Instant::now() > limit => {
                    return Err(self.unknown_outcome(next, &error));
                }
                (Poll::Pending, Some(next)) => commit = next,
            }
        }
    }

    /// Commits and waits for durability. Returns the commit LSN, or zero if nothing was written.
    pub(super) async fn commit(&self, client: &Wire, txn: Transaction) -> SqlResult<Lsn> {
        if let Some(end) = self.ended().filter(|end| !end.can_finish_statement()) {
            return Err(end.error());
        }
        let work = pin!(async { txn.commit().await.map_err(SqlError::from) });
        self.run_to_commit(client, work).await
    }

    /// Flushes the write buffer if it is full. As in PostgreSQL, a client that does not read blocks its statement, and only a
    /// forced termination interrupts that wait.
    pub(super) async fn send_if_full(&self, wire: &mut Wire) -> Result<(), super::Failure> {
        if wire.needs_flush() { self.send(wire).await } else { Ok(()) }
    }

    /// Flushes the write buffer in the middle of a statement.
    pub(super) async fn send(&self, wire: &mut Wire) -> Result<(), super::Failure> {
        let _waits = WaitEvent::ClientWrite.begin();
        tokio::select! {
            biased;
            sent = wire.flush() => Ok(sent?),
            end = self.interrupt.wait_for_forced_termination() => Err(super::Failure::Fatal(end.error())),
        }
    }

    /// Waits until the statement must stop, or returns `None` when it is time to check the connection. Must be polled outside
    /// Tokio's cooperative scheduling budget, which the statement may have exhausted.
    async fn stopped(&self) -> Option<SqlError> {
        tokio::select! {
            biased;
            error = self.interrupt.wait_for_statement_interrupt() => Some(error),
            // A procedure may have restarted the timer of its transaction meanwhile.
            () = until(self.deadline()) => self.deadlines.have_passed().then(timed_out),
            () = until(self.client_check.map(|every| Instant::now() + every)) => None,
        }
    }
}

async fn until(time: Option<Instant>) {
    match time {
        Some(time) => tokio::time::sleep_until(time).await,
        None => std::future::pending().await,
    }
}

fn timed_out() -> SqlError {
    SqlError::new(sqlstate::QUERY_CANCELED, "canceling statement due to statement timeout")
}
