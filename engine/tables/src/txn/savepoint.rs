//! Savepoints and subtransactions.
//!
//! Writes after a savepoint carry the id of a *subtransaction*. Rolling back to the savepoint marks that id as aborted in memory
//! and touches no page; readers skip its versions like those of any aborted transaction. The commit record commits all remaining
//! ids (`commit_table`).
//!
//! Invariant: each level gets its id at its first write, after the top-level transaction has got its own. The list of
//! subtransaction ids is therefore ascending, and a savepoint covers a suffix of it. Locks and catalog changes are also lists, so
//! a savepoint is just a set of list lengths.

use std::any::Any;

use super::{METRICS, Transaction, TransactionAttachment, TxId};

/// A savepoint, stored as the lengths that the transaction's lists of locks and other
/// changes had when it was set.
pub(super) struct Savepoint {
    /// The subtransaction that writes use while this is the innermost savepoint.
    pub(super) id: Option<TxId>,
    /// The savepoint covers the subtransactions from this id on.
    first_sub: TxId,
    locks: usize,
    advisory: usize,
    /// The result of `TransactionAttachment::mark` for each attachment, taken when the savepoint was set.
    attached: Vec<usize>,
}

impl Transaction {
    /// Sets a new innermost savepoint, and returns its zero-based nesting depth.
    pub fn set_savepoint(&mut self) -> usize {
        self.savepoints.push(Savepoint {
            id: None,
            first_sub: TxId(self.system.commits.next_id()),
            locks: self.locks.count(),
            advisory: self.session.as_ref().map_or(0, |session| session.mark()),
            attached: self.attached.iter().map(|attached| attached.mark()).collect(),
        });
        self.locks.set_savepoint(self.locks.count());
        self.savepoints.len() - 1
    }

    /// Attaches state that no rollback to a savepoint removes. The savepoints that are set now get the mark 0.
    pub fn attach_below_savepoints(&mut self, attached: Box<dyn TransactionAttachment>) {
        self.attached.insert(0, attached);
        self.savepoints.iter_mut().for_each(|savepoint| savepoint.attached.insert(0, 0));
    }

    /// Returns the marks that the savepoints have of the attached state of type `T`, outermost first.
    #[must_use]
    pub fn savepoint_marks<T: TransactionAttachment>(&self) -> Vec<usize> {
        let position = self.attached.iter().position(|one| (&**one as &dyn Any).is::<T>());
        self.savepoints.iter().filter_map(|savepoint| savepoint.attached.get(position?).copied()).collect()
    }

    /// Returns the id from which on an error now would roll back the transaction's writes.
    pub(crate) fn first_id_undone_by_error(&self) -> TxId {
        self.savepoints.last().map_or(TxId(0), |innermost| innermost.first_sub)
    }

    /// Releases a savepoint and those nested in it. Their changes become part of the enclosing level.
    pub fn release_savepoint(&mut self, number: usize) {
        self.savepoints.truncate(number);
        self.locks.set_savepoint(self.savepoints.last().map_or(0, |outer| outer.locks));
    }

    /// Like [`Transaction::rollback_to_savepoint`], but keeps the locks in the lock table, for a statement that is retried.
    pub fn retry_from_savepoint(&mut self, number: usize) {
        if let Some(to) = self.savepoints.get_mut(number) {
            to.locks = self.locks.count();
        }
        self.rollback_to_savepoint(number);
    }

    /// Rolls back everything done since a savepoint. The savepoint stays, and those nested in it are removed. This also recovers
    /// from an error or cancellation in work that started after the savepoint.
    pub fn rollback_to_savepoint(&mut self, number: usize) {
        self.savepoints.truncate(number + 1);
        let owners = (self.owner, self.session_owner());
        let Some(to) = self.savepoints.get_mut(number) else {
            return;
        };
        to.id = None;
        // As at the end of a transaction, abort the subtransactions before releasing their locks.
        if let Some(top) = &self.active {
            self.own_ids.remove_from(to.first_sub);
            self.system.commits.abort_subs(top, to.first_sub);
        }
        METRICS.savepoint_rollbacks.inc();
        self.attached.truncate(to.attached.len());
        for (attached, mark) in self.attached.iter_mut().zip(&to.attached) {
            attached.rollback_to(*mark);
        }
        self.fresh = None;
        self.locks.release_since(&self.system.locks, owners, to.locks);
        self.locks.set_savepoint(to.locks);
        if let Some(session) = &self.session {
            session.rollback_to(to.advisory);
        }
    }
}
