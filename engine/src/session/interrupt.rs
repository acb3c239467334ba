//! Signals that stop a session from outside: a CancelRequest, engine shutdown, loss of the volume, or a client disconnect.
//!
//! As in PostgreSQL, a cancel request that arrives while the session is idle is discarded by the next statement. A termination
//! request is never discarded. [`super::guard`] stops the running statement.

use std::sync::atomic::{AtomicU8, Ordering};

use sextant_values::{SqlError, sqlstate};
use tokio::sync::Notify;

use super::codes;

const CANCEL: u8 = 1;
const DRAIN: u8 = 2;
const STOP: u8 = 4;
const LOST: u8 = 8;
const GONE: u8 = 16;
const HAND_OVER: u8 = 32;
const TERMINATE: u8 = 64;
const LEAVE: u8 = 128;

/// The value of the ErrorResponse field "routine" in errors that end a session because its engine stops. It
/// tells a router that the session can continue elsewhere. [`super::outcomes`] tells it what has committed.
const ENGINE_SHUTDOWN_ROUTINE: &str = "EngineEnds";

/// Why a session must end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TerminationReason {
    /// A switchover is in progress. An open transaction may commit, but no new one starts.
    HandOver,
    /// This replica is shutting down. An open transaction may continue, but no new one starts.
    Leave,
    /// The engine is shutting down. A running statement may finish.
    Drain,
    /// The engine is stopping immediately.
    Stop,
    /// This engine has lost the volume and can no longer commit.
    Lost,
    /// The client closed its connection while its statement ran.
    Gone,
    /// This particular session was terminated on request.
    Terminate,
}

impl TerminationReason {
    /// Whether the running statement may finish.
    #[must_use]
    pub fn can_finish_statement(self) -> bool {
        matches!(self, TerminationReason::Drain | TerminationReason::Leave | TerminationReason::HandOver)
    }

    /// Whether the whole engine stops serving, and not only this session.
    pub(super) fn stops_engine(self) -> bool {
        !matches!(self, TerminationReason::Gone | TerminationReason::Terminate)
    }

    /// Returns the error to send to the client.
    #[must_use]
    pub fn error(self) -> SqlError {
        match self {
            TerminationReason::HandOver => SqlError::new(
                codes::ADMIN_SHUTDOWN,
                "terminating connection because another engine is taking over the volume",
            )
            .hint("Reconnect to the new writer.")
            .routine(ENGINE_SHUTDOWN_ROUTINE),
            TerminationReason::Leave | TerminationReason::Drain | TerminationReason::Stop => {
                TerminationReason::Terminate.error().routine(ENGINE_SHUTDOWN_ROUTINE)
            }
            TerminationReason::Terminate => {
                SqlError::new(codes::ADMIN_SHUTDOWN, "terminating connection due to administrator command")
            }
            TerminationReason::Lost => SqlError::new(
                codes::ADMIN_SHUTDOWN,
                "terminating connection because this engine no longer owns its volume",
            )
            .hint("Commits that were acknowledged are safe. Reconnect to the current writer.")
            .routine(ENGINE_SHUTDOWN_ROUTINE),
            TerminationReason::Gone => SqlError::new(codes::CONNECTION_FAILURE, "connection to client lost"),
        }
    }
}

/// A session's pending cancel and termination signals, shared with the tasks that may stop it.
#[derive(Debug, Default)]
pub struct Interrupt {
    state: AtomicU8,
    notify: Notify,
}

impl Interrupt {
    fn raise(&self, flag: u8) {
        self.state.fetch_or(flag, Ordering::Release);
        self.notify.notify_waiters();
    }

    /// Cancels the running statement.
    pub fn cancel(&self) {
        self.raise(CANCEL);
    }

    /// Ends the session.
    pub fn terminate(&self, end: TerminationReason) {
        self.raise(match end {
            TerminationReason::HandOver => HAND_OVER,
            TerminationReason::Leave => LEAVE,
            TerminationReason::Drain => DRAIN,
            TerminationReason::Stop => STOP,
            TerminationReason::Lost => LOST,
            TerminationReason::Gone => GONE,
            TerminationReason::Terminate => TERMINATE,
        });
    }

    /// Discards a pending cancel request before a new statement starts.
    pub fn clear_cancel(&self) {
        // Load first, because that is cheaper than a write and the flag is almost never set.
        if self.state.load(Ordering::Relaxed) & CANCEL != 0 {
            self.state.fetch_and(!CANCEL, Ordering::AcqRel);
        }
    }

    /// Returns the reason why an idle session must end, if any.
    #[must_use]
    pub fn termination_reason(&self) -> Option<TerminationReason> {
        let state = self.state.load(Ordering::Acquire);
        let ends = [
            (TERMINATE, TerminationReason::Terminate),
            (LOST, TerminationReason::Lost),
            (STOP, TerminationReason::Stop),
            (GONE, TerminationReason::Gone),
            (DRAIN, TerminationReason::Drain),
            (LEAVE, TerminationReason::Leave),
            (HAND_OVER, TerminationReason::HandOver),
        ];
        ends.into_iter().find(|(flag, _)| state & flag != 0).map(|(_, end)| end)
    }

    /// Like [`Interrupt::termination_reason`], but lets a transaction block continue during a switchover or a replica's shutdown.
    #[must_use]
    pub fn termination_between_statements(&self, in_block: bool) -> Option<TerminationReason> {
        self.termination_reason().filter(|end| {
            !(in_block && matches!(end, TerminationReason::HandOver | TerminationReason::Leave))
        })
    }

    /// Returns the error with which a running statement must stop, if any.
    #[must_use]
    pub fn pending_error(&self) -> Option<SqlError> {
        match self.state.load(Ordering::Acquire) & !(DRAIN | HAND_OVER | LEAVE) {
            0 => None,
            state if state & TERMINATE != 0 => Some(TerminationReason::Terminate.error()),
            state if state & LOST != 0 => Some(TerminationReason::Lost.error()),
            state if state & STOP != 0 => Some(TerminationReason::Stop.error()),
            state if state & GONE != 0 => Some(TerminationReason::Gone.error()),
            _ => Some(SqlError::new(sqlstate::QUERY_CANCELED, "canceling statement due to user request")),
        }
    }

    async fn until<T>(&self, mut found: impl FnMut() -> Option<T>) -> T {
        loop {
            let notified = self.notify.notified();
            tokio::pin!(notified);
            notified.as_mut().enable();
            if let Some(value) = found() {
                return value;
            }
            notified.await;
        }
    }

    /// Waits until a running statement must stop.
    pub async fn wait_for_statement_interrupt(&self) -> SqlError {
        self.until(|| self.pending_error()).await
    }

    /// Waits until an idle session must end, according to [`Interrupt::termination_between_statements`].
    pub async fn wait_for_termination(&self, in_block: bool) -> TerminationReason {
        self.until(|| self.termination_between_statements(in_block)).await
    }

    /// Waits until the session must end even in the middle of a statement.
    pub async fn wait_for_forced_termination(&self) -> TerminationReason {
        self.until(|| self.termination_reason().filter(|end| !end.can_finish_statement())).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cancellation_is_forgotten_and_an_end_is_not() {
        let interrupt = Interrupt::default();
        interrupt.cancel();
        assert_eq!(interrupt.pending_error().unwrap().sqlstate, "57014");
        interrupt.clear_cancel();
        assert!(interrupt.pending_error().is_none());
        interrupt.terminate(TerminationReason::HandOver);
        assert!(interrupt.pending_error().is_none(), "what runs may finish");
        assert_eq!(
            (interrupt.termination_between_statements(true), interrupt.termination_between_statements(false)),
            (None, Some(TerminationReason::HandOver))
        );
        interrupt.terminate(TerminationReason::Leave);
        assert!(interrupt.pending_error().is_none(), "what runs on a replica that leaves may finish");
        interrupt.terminate(TerminationReason::Drain);
        assert_eq!(interrupt.termination_between_statements(true), Some(TerminationReason::Drain));
        assert!(interrupt.pending_error().is_none(), "what runs may finish");
        assert_eq!(interrupt.termination_reason(), Some(TerminationReason::Drain));
        interrupt.terminate(TerminationReason::Lost);
        interrupt.clear_cancel();
        assert_eq!(interrupt.pending_error().unwrap().sqlstate, "57P01");
    }
}
