//! Inner transactions, which a statement such as VACUUM or CREATE INDEX CONCURRENTLY runs beside its session's transaction.
//!
//! An inner transaction ends on its own, but its locks and waits count as the session's. The table locks of one session never
//! conflict with each other, so an inner transaction that stays open holds a table lock across the others. Row locks do conflict.
//! A session must wait for only one lock at a time.

use std::sync::Arc;

use super::{Isolation, LockOwner, SessionLocks, Transaction, TransactionSystem};

/// An inner transaction's membership of its session.
pub(super) struct Membership {
    system: Arc<TransactionSystem>,
    owner: LockOwner,
    session: LockOwner,
    locks: Option<Arc<SessionLocks>>,
}

impl Drop for Membership {
    fn drop(&mut self) {
        self.system.locks.leave_session(self.owner);
    }
}

impl TransactionSystem {
    /// Begins an inner transaction of a session.
    #[must_use]
    pub fn begin_inner(self: &Arc<Self>, session: &Arc<SessionLocks>, isolation: Isolation) -> Transaction {
        self.begin(isolation).joined_to(session.owner(), Some(session.clone()))
    }
}

impl Transaction {
    /// Begins an inner transaction of this transaction's session, with the same rules for waiting.
    #[must_use]
    pub fn begin_inner(&self, isolation: Isolation) -> Transaction {
        let mut inner =
            self.system.begin(isolation).joined_to(self.session_owner(), self.session_locks().cloned());
        (inner.lock_timeout, inner.has_locked) = (self.lock_timeout, self.has_locked);
        inner.yields_in_deadlocks = self.yields_in_deadlocks;
        inner
    }

    fn joined_to(mut self, session: LockOwner, locks: Option<Arc<SessionLocks>>) -> Transaction {
        self.system.locks.join_session(self.owner, session);
        self.membership =
            Some(Arc::new(Membership { system: self.system().clone(), owner: self.owner, session, locks }));
        self
    }

    /// Returns the identity under which the transaction holds table locks and appears to other sessions.
    pub(super) fn session_owner(&self) -> LockOwner {
        self.membership.as_ref().map_or(self.owner, |membership| membership.session)
    }

    pub(super) fn session_locks(&self) -> Option<&Arc<SessionLocks>> {
        self.membership.as_ref().map_or(&self.session, |membership| &membership.locks).as_ref()
    }
}
