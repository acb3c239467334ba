//! The horizon of each table. Only snapshots that can read a table keep its old versions.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_pages::btree::Tree;
use sextant_redo::Lsn;

use super::{DatabaseNumber, LockKey, LockOwner, Transaction, TransactionSystem};

/// Identifies a session while it lasts. Its lock owner would not, because PREPARE TRANSACTION changes that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct SessionKey(usize);

/// The user of a snapshot.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct SnapshotHolder {
    pub(super) session: Option<SessionKey>,
    /// The identity under which others see the session.
    pub(super) owner: Option<LockOwner>,
    pub(super) is_awaited: bool,
}

impl SnapshotHolder {
    /// Returns the session for which [`Transaction::wait_for_older_snapshots`] waits, unless it ignores the snapshot.
    pub(super) fn awaited_as(self) -> Option<LockOwner> {
        self.owner.filter(|_| self.is_awaited)
    }
}

/// A set of snapshots.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Readers {
    Volume,
    /// Those of one database, and those of replicas, which report only their oldest.
    Database(DatabaseNumber),
    /// Those of one session, and those of its database that belong to no session.
    Session(DatabaseNumber, SessionKey),
}

impl Readers {
    /// Whether the set has the snapshots that are taken in this database and session.
    pub(super) fn include(self, database: DatabaseNumber, session: Option<SessionKey>) -> bool {
        match self {
            Readers::Volume => true,
            Readers::Database(own) => own == database,
            Readers::Session(own, key) => own == database && session.is_none_or(|session| session == key),
        }
    }
}

/// The table to which a tree belongs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TreeOwner {
    pub(crate) oid: u32,
    pub(crate) database: DatabaseNumber,
    /// The session of a temporary table, once it has written to it.
    pub(crate) session: Option<SessionKey>,
}

impl Default for TreeOwner {
    fn default() -> TreeOwner {
        TreeOwner { oid: 0, database: DatabaseNumber::SHARED, session: None }
    }
}

impl TreeOwner {
    pub(super) fn set(&mut self, database: DatabaseNumber, oid: u32) {
        let is_shared = LockKey::table(database, oid) == LockKey::Table(DatabaseNumber::SHARED, oid);
        (self.oid, self.database) = (oid, if is_shared { DatabaseNumber::SHARED } else { database });
    }

    pub(crate) fn readers(self) -> Readers {
        match self.session {
            _ if self.database == DatabaseNumber::SHARED => Readers::Volume,
            None => Readers::Database(self.database),
            Some(session) => Readers::Session(self.database, session),
        }
    }
}

impl Transaction {
    pub(super) fn snapshot_holder(&self) -> SnapshotHolder {
        let is_awaited = !self.is_exempt_from_snapshot_waits;
        SnapshotHolder { session: self.session_key(), owner: Some(self.session_owner()), is_awaited }
    }

    pub(super) fn session_key(&self) -> Option<SessionKey> {
        self.session.as_ref().map(|session| SessionKey(Arc::as_ptr(session).addr()))
    }
}

impl TransactionSystem {
    /// Returns the LSN at or below which all commits are visible to every current and future snapshot of `readers`.
    pub(crate) fn horizon_for(&self, readers: Readers) -> Lsn {
        let own = self.snapshots.horizon(&**self.pool().store(), readers);
        match readers {
            Readers::Volume => {
                let horizon = self.replica_registry().horizon(own);
                self.known_horizon.fetch_max(horizon.0, Ordering::AcqRel);
                horizon
            }
            Readers::Database(_) => self.replica_registry().horizon(own),
            Readers::Session(..) => own,
        }
    }

    /// Whether a walk along a row's versions must end at this commit, because older versions may be gone. That is so at or
    /// below [`TransactionSystem::horizon_of`] the tree and, while that is unknown, for the commits of earlier writers.
    /// An old commit needs no lock.
    pub(super) fn is_within_horizon(&self, commit: Lsn, tree: &Tree) -> bool {
        commit.0 <= self.known_horizon.load(Ordering::Acquire)
            || self.replica_registry().unknown_up_to().is_some_and(|opened| commit <= opened)
            || commit <= self.horizon_of(tree)
    }

    /// Returns the horizon for the snapshots that can read a table's tree.
    pub(crate) fn horizon_of(&self, tree: &Tree) -> Lsn {
        self.horizon_for(self.tree_owner(tree.root).map_or(Readers::Volume, TreeOwner::readers))
    }
}
