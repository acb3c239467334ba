//! The timeouts of statements, transactions and idle sessions.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_sql::TransactionTimer;
use sextant_values::SqlError;

use super::{Session, codes};
use crate::wire::backend::TransactionStatus;

impl Session {
    /// Restarts `statement_timeout`, which applies separately to each statement of a query string. The first statement of a
    /// transaction also starts `transaction_timeout`.
    pub(super) fn restart_statement_timeout(&mut self) {
        self.follow_present();
        let limit = match (&self.derived.transaction_timeout, &self.context.transaction_timer) {
            (None, None) => self.derived.statement_timeout,
            _ => self.follow_transaction_timeout(),
        };
        self.guard.start((limit, self.context.transaction_timer.as_ref()), self.derived.client_check);
    }

    /// Starts or ends the timer of the transaction, and returns the `statement_timeout` that applies beside it.
    #[inline(never)]
    fn follow_transaction_timeout(&mut self) -> Option<Duration> {
        let is_open = self.block.status() != TransactionStatus::Idle || self.block.txn.is_some();
        let running = self.context.transaction_timer.take().filter(|_| is_open);
        let start = |limit| running.unwrap_or_else(|| Arc::new(TransactionTimer::start(limit)));
        self.context.transaction_timer = self.derived.transaction_timeout.map(start);
        // As in PostgreSQL, only a `statement_timeout` that is shorter than `transaction_timeout` applies.
        let is_shorter =
            |limit: &Duration| self.derived.transaction_timeout.is_none_or(|other| *limit < other);
        self.derived.statement_timeout.filter(is_shorter)
    }

    fn transaction_deadline(&self) -> Option<Instant> {
        self.context.transaction_timer.as_ref().map(|timer| timer.deadline())
    }

    /// Shortens a limit to the time that the transaction has left.
    fn within_transaction_timeout(&self, limit: Option<Duration>) -> Option<Duration> {
        let left =
            self.transaction_deadline().map(|deadline| deadline.saturating_duration_since(Instant::now()));
        limit.into_iter().chain(left).min()
    }

    /// Returns the error that ends the session if `transaction_timeout` has expired.
    pub(super) fn expired_transaction(&self) -> Option<SqlError> {
        self.transaction_deadline().filter(|deadline| *deadline <= Instant::now())?;
        Some(SqlError::new(codes::TRANSACTION_TIMEOUT, "terminating connection due to transaction timeout"))
    }

    /// Whether the router applies `idle_session_timeout`. A pooled connection is idle at other times than its
    /// clients.
    pub(super) fn leaves_idle_timeout_to_router(&self) -> bool {
        (self.pooled.is_some() || self.routes_reads()) && self.reports_outcomes()
    }

    /// Returns how long the session may wait for the client's next message.
    #[must_use]
    pub fn idle_timeout(&self) -> Option<Duration> {
        match self.block.status() {
            TransactionStatus::Idle if self.leaves_idle_timeout_to_router() => None,
            TransactionStatus::Idle => self.derived.idle_session_timeout,
            _ => self.within_transaction_timeout(self.derived.idle_timeout),
        }
    }

    /// Returns the error that ends the session when its idle timeout expires.
    pub(crate) fn idle_timeout_error(&self) -> SqlError {
        let (code, timeout) = match (self.block.status(), self.expired_transaction()) {
            (TransactionStatus::Idle, _) => (codes::IDLE_SESSION_TIMEOUT, "idle-session"),
            (_, Some(error)) => return error,
            _ => (codes::IDLE_IN_TRANSACTION_TIMEOUT, "idle-in-transaction"),
        };
        SqlError::new(code, format!("terminating connection due to {timeout} timeout"))
    }
}
