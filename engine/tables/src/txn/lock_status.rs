//! Reports the contents of the lock table, for views such as `pg_locks`.

use super::lock::LockKey;
use super::{LockOwner, TransactionSystem};

/// The object of a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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

impl TransactionSystem {
    /// Returns the locks that are held or awaited, with one entry per mode. It omits the row locks that large transactions hold in
    /// bitmaps and versions.
    #[must_use]
    pub fn lock_entries(&self) -> Vec<LockEntry> {
        let databases = self.databases.lock().clone();
        let mut entries = Vec::new();
        for (key, owner, modes, granted) in self.locks.all() {
            let (database, on, names) = match key {
                LockKey::Table(database, oid) => (database, LockTarget::Table(oid), &OF_TABLES[..]),
                LockKey::Row(database, oid, row) | LockKey::Turn(database, oid, row) => {
                    (database, LockTarget::Row(oid, row), &OF_ROWS[..])
                }
                LockKey::Advisory(database, is_pair, number) => {
                    (database, LockTarget::Advisory(is_pair, number), &ADVISORY[..])
                }
            };
            let database = databases.get(&database).copied().unwrap_or_default();
            // The holder of a turn is still waiting for the row.
            let granted = granted && !matches!(key, LockKey::Turn(..));
            let held = names.iter().enumerate().filter(|(n, _)| modes & 1 << n != 0);
            entries.extend(held.map(|(_, mode)| LockEntry { database, on, owner, mode, granted }));
        }
        entries
    }

    /// Returns the owners that block `owner`, whether it waits for a lock or for a transaction to end.
    #[must_use]
    pub fn blocking_owners(&self, owner: LockOwner) -> Vec<LockOwner> {
        self.locks.blocking(owner)
    }
}
