//! Reports the contents of the lock table, for views such as `pg_locks`.

use std::collections::{BTreeSet, HashMap};

use super::lock::{Awaited, LockKey};
use super::{DatabaseNumber, LockOwner, TransactionSystem, TxId};

/// The object of a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum LockTarget {
    /// A table, identified by its OID.
    Table(u32),
    /// A row, identified by its table's OID and its row id.
    Row(u32, u64),
    /// An advisory lock key. The flag is true for a pair of 32-bit keys.
    Advisory(bool, u64),
}

/// A lock that is held or awaited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LockEntry {
    /// The OID of the lock's database, or 0 for a shared catalog.
    pub database: u32,
    /// The locked object.
    pub on: LockTarget,
    /// The session or transaction that holds or awaits the lock.
    pub owner: LockOwner,
    /// PostgreSQL's name for the lock mode.
    pub mode: &'static str,
    /// True if the lock is held, and false if it is awaited.
    pub granted: bool,
}

/// Anything for which a session can wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum LockObject {
    /// An object of the database with this OID, which is 0 for a shared catalog.
    InDatabase(u32, LockTarget),
    /// A transaction or subtransaction that has written.
    Transaction(TxId),
    /// A session whose table lock or snapshot another session waits out.
    Session(LockOwner),
}

impl LockObject {
    /// Returns PostgreSQL's name for the lock type, which is also that of the wait event.
    #[must_use]
    pub fn type_name(self) -> &'static str {
        match self {
            LockObject::InDatabase(_, LockTarget::Table(_)) => "relation",
            LockObject::InDatabase(_, LockTarget::Row(..)) => "tuple",
            LockObject::InDatabase(_, LockTarget::Advisory(..)) => "advisory",
            LockObject::Transaction(_) => "transactionid",
            LockObject::Session(_) => "virtualxid",
        }
    }
}

/// A row of `pg_locks`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct LockStatus {
    pub object: LockObject,
    /// The session, or the transaction without one, that holds or awaits the lock.
    pub owner: LockOwner,
    /// PostgreSQL's name for the lock mode.
    pub mode: &'static str,
    pub granted: bool,
    pub is_fast_path: bool,
    /// The start of the wait, as a SQL timestamp.
    pub waiting_since: Option<i64>,
}

impl LockStatus {
    /// Describes the lock that a query holds on a relation.
    #[must_use]
    pub fn of_reader(owner: LockOwner, database: u32, relation: u32) -> LockStatus {
        let object = LockObject::InDatabase(database, LockTarget::Table(relation));
        LockStatus {
            object,
            owner,
            mode: OF_TABLES[0],
            granted: true,
            is_fast_path: true,
            waiting_since: None,
        }
    }
}

/// The names of the table lock modes, from weakest to strongest.
const OF_TABLES: [&str; 8] = [
    "AccessShareLock",
    "RowShareLock",
    "RowExclusiveLock",
    "ShareUpdateExclusiveLock",
    "ShareLock",
    "ShareRowExclusiveLock",
    "ExclusiveLock",
    "AccessExclusiveLock",
];
const OF_ROWS: [&str; 4] = ["AccessShareLock", "RowShareLock", "ExclusiveLock", "AccessExclusiveLock"];
const ADVISORY: [&str; 2] = ["ShareLock", "ExclusiveLock"];

/// Returns a key's database and object, and the names of its modes.
fn describe(key: LockKey) -> (DatabaseNumber, LockTarget, &'static [&'static str]) {
    match key {
        LockKey::Table(database, oid) => (database, LockTarget::Table(oid), &OF_TABLES),
        LockKey::Row(database, oid, row) | LockKey::Turn(database, oid, row) => {
            (database, LockTarget::Row(oid, row), &OF_ROWS)
        }
        LockKey::Advisory(database, is_pair, number) => {
            (database, LockTarget::Advisory(is_pair, number), &ADVISORY)
        }
    }
}

/// Returns PostgreSQL's name for the mode that a wait asks for.
pub(super) fn awaited_mode(awaited: &Awaited) -> &'static str {
    match awaited {
        Awaited::Grant(key, _, mode) => {
            describe(*key).2.get(mode.bit.trailing_zeros() as usize).copied().unwrap_or("ExclusiveLock")
        }
        Awaited::End(..) | Awaited::Release(_) => "ShareLock",
    }
}

impl TransactionSystem {
    /// Returns the locks that are held or awaited, with one entry per mode. It omits the row locks that large transactions hold in
    /// bitmaps and versions.
    #[must_use]
    pub fn lock_status(&self) -> Vec<LockStatus> {
        let (sessions, waits) = (self.locks.inner_owners(), self.locks.current_waits());
        let mut all = Vec::new();
        let mut add = |object, owner: LockOwner, mode, granted: bool, is_fast_path| {
            let owner = sessions.get(&owner).copied().unwrap_or(owner);
            let waiting_since = waits.get(&owner).filter(|_| !granted).map(|wait| wait.since);
            all.push(LockStatus { object, owner, mode, granted, is_fast_path, waiting_since });
        };
        let fast = self
            .locks
            .fast_path_locks()
            .into_iter()
            .map(|(key, owner, modes)| ((key, owner, modes, true), true));
        for ((key, owner, modes, granted), is_fast_path) in
            fast.chain(self.locks.all().into_iter().map(|lock| (lock, false)))
        {
            // The holder of a turn is still waiting for the row.
            let granted = granted && !matches!(key, LockKey::Turn(..));
            for (_, mode) in describe(key).2.iter().enumerate().filter(|(n, _)| modes & 1 << n != 0) {
                add(self.lock_object(key), owner, *mode, granted, is_fast_path);
            }
        }
        // As in PostgreSQL, a transaction holds an exclusive lock on itself, and others ask for a share of it.
        let mut ids: BTreeSet<TxId> = self.commits.active.ids().into_iter().collect();
        let mut awaited_sessions = BTreeSet::new();
        for (session, wait) in &waits {
            match &wait.awaited {
                Awaited::Grant(..) => continue,
                Awaited::End(_, id) => ids.insert(*id),
                Awaited::Release(release) => awaited_sessions.insert(release.session),
            };
            add(self.awaited_object(&wait.awaited), *session, awaited_mode(&wait.awaited), false, false);
        }
        let writers =
            ids.into_iter().filter_map(|id| Some((LockObject::Transaction(id), self.owner_of(id)?)));
        for (object, owner) in
            writers.chain(awaited_sessions.into_iter().map(|owner| (LockObject::Session(owner), owner)))
        {
            add(object, owner, "ExclusiveLock", true, false);
        }
        all
    }

    /// Returns the part of [`TransactionSystem::lock_status`] that concerns tables, rows and advisory locks.
    #[must_use]
    pub fn lock_entries(&self) -> Vec<LockEntry> {
        let entry = |LockStatus { object, owner, mode, granted, .. }| match object {
            LockObject::InDatabase(database, on) => Some(LockEntry { database, on, owner, mode, granted }),
            _ => None,
        };
        self.lock_status().into_iter().filter_map(entry).collect()
    }

    /// Returns the ID of each session's transaction, if it has written.
    #[must_use]
    pub fn writing_sessions(&self) -> HashMap<LockOwner, TxId> {
        let sessions = self.locks.inner_owners();
        let session_of = |id: TxId| self.owner_of(id).map(|owner| *sessions.get(&owner).unwrap_or(&owner));
        // Subtransactions have higher IDs, so the transaction's own replaces them.
        let ids: BTreeSet<TxId> = self.commits.active.ids().into_iter().collect();
        ids.into_iter().rev().filter_map(|id| Some((session_of(id)?, id))).collect()
    }

    /// Returns the object for which each blocked session waits.
    #[must_use]
    pub fn awaited_objects(&self) -> HashMap<LockOwner, LockObject> {
        self.locks
            .current_waits()
            .into_iter()
            .map(|(session, wait)| (session, self.awaited_object(&wait.awaited)))
            .collect()
    }

    /// Like [`TransactionSystem::waiter_count`], but without the lock waits that have not passed their deadlock check yet.
    #[must_use]
    pub fn checked_waiter_count(&self) -> usize {
        self.locks.current_waits().values().filter(|wait| wait.is_checked).count()
            + self.serializable.waiting()
    }

    fn lock_object(&self, key: LockKey) -> LockObject {
        let (database, target, _) = describe(key);
        LockObject::InDatabase(self.databases.lock().get(&database).copied().unwrap_or_default(), target)
    }

    pub(super) fn awaited_object(&self, awaited: &Awaited) -> LockObject {
        match awaited {
            Awaited::Grant(key, ..) => self.lock_object(*key),
            Awaited::End(_, id) => LockObject::Transaction(*id),
            Awaited::Release(release) => LockObject::Session(release.session),
        }
    }

    /// Returns the owners that block `owner`, whether it waits for a lock or for a transaction to end.
    #[must_use]
    pub fn blocking_owners(&self, owner: LockOwner) -> Vec<LockOwner> {
        self.locks.blocking(owner)
    }
}
