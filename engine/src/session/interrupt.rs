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

/// The routine field of errors that end a session because its engine stops. It tells a router that the session can continue
/// elsewhere and that unanswered requests had no effect.
const ENGINE_ENDS: &str = "EngineEnds";

/// Why a session must end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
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

impl End {
    /// Whether the running statement may finish.
    #[must_use]
    pub fn lets_finish(self) -> bool {
        matches!(self, End::Drain | End::Leave | End::HandOver)
    }

    /// Returns the error to send to the client.
    #[must_use]
    pub fn error(self) -> SqlError {
        match self {
            End::HandOver => SqlError::new(
                codes::ADMIN_SHUTDOWN,
                "terminating connection because another engine is taking over the volume",
            )
            .hint("Reconnect to the new writer.")
            .routine(ENGINE_ENDS),
            End::Leave | End::Drain | End::Stop => End::Terminate.error().routine(ENGINE_ENDS),
            End::Terminate => {
                SqlError::new(codes::ADMIN_SHUTDOWN, "terminating connection due to administrator command")
            }
            End::Lost => SqlError::new(
                codes::ADMIN_SHUTDOWN,
                "terminating connection because this engine no longer owns its volume",
            )
            .hint("Commits that were acknowledged are safe. Reconnect to the current writer.")
            .routine(ENGINE_ENDS),
            End::Gone => SqlError::new(codes::CONNECTION_FAILURE, "connection to client lost"),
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
    pub fn end(&self, end: End) {
        self.raise(match end {
            End::HandOver => HAND_OVER,
            End::Leave => LEAVE,
            End::Drain => DRAIN,
            End::Stop => STOP,
            End::Lost => LOST,
            End::Gone => GONE,
            End::Terminate => TERMINATE,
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
    pub fn ended(&self) -> Option<End> {
        let state = self.state.load(Ordering::Acquire);
        let ends = [
            (TERMINATE, End::Terminate),
            (LOST, End::Lost),
            (STOP, End::Stop),
            (GONE, End::Gone),
            (DRAIN, End::Drain),
            (LEAVE, End::Leave),
            (HAND_OVER, End::HandOver),
        ];
        ends.into_iter().find(|(flag, _)| state & flag != 0).map(|(_, end)| end)
    }

    /// Like [`Interrupt::ended`], but lets a transaction block continue during a switchover or a replica's shutdown.
    #[must_use]
    pub fn ended_between(&self, in_block: bool) -> Option<End> {
        self.ended().filter(|end| !(in_block && matches!(end, End::HandOver | End::Leave)))
    }

    /// Returns the error with which a running statement must stop, if any.
    #[must_use]
    pub fn stopped(&self) -> Option<SqlError> {
        match self.state.load(Ordering::Acquire) & !(DRAIN | HAND_OVER | LEAVE) {
            0 => None,
            state if state & TERMINATE != 0 => Some(End::Terminate.error()),
            state if state & LOST != 0 => Some(End::Lost.error()),
            state if state & STOP != 0 => Some(End::Stop.error()),
            state if state & GONE != 0 => Some(End::Gone.error()),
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
    pub async fn wait_stopped(&self) -> SqlError {
        self.until(|| self.stopped()).await
    }

    /// Waits until an idle session must end, according to [`Interrupt::ended_between`].
    pub async fn wait_ended(&self, in_block: bool) -> End {
        self.until(|| self.ended_between(in_block)).await
    }

    /// Waits until the session must end even in the middle of a statement.
    pub async fn wait_forced(&self) -> End {
        self.until(|| self.ended().filter(|end| !end.lets_finish())).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cancellation_is_forgotten_and_an_end_is_not() {
        let interrupt = Interrupt::default();
        interrupt.cancel();
        assert_eq!(interrupt.stopped().unwrap().sqlstate, "57014");
        interrupt.clear_cancel();
        assert!(interrupt.stopped().is_none());
        interrupt.end(End::HandOver);
        assert!(interrupt.stopped().is_none(), "what runs may finish");
        assert_eq!(
            (interrupt.ended_between(true), interrupt.ended_between(false)),
            (None, Some(End::HandOver))
        );
        interrupt.end(End::Leave);
        assert!(interrupt.stopped().is_none(), "what runs on a replica that leaves may finish");
        interrupt.end(End::Drain);
        assert_eq!(interrupt.ended_between(true), Some(End::Drain));
        assert!(interrupt.stopped().is_none(), "what runs may finish");
        assert_eq!(interrupt.ended(), Some(End::Drain));
        interrupt.end(End::Lost);
        interrupt.clear_cancel();
        assert_eq!(interrupt.stopped().unwrap().sqlstate, "57P01");
    }
}
