//! Lock keys, lock modes and their conflicts, following tables 13.2 and 13.3 of the PostgreSQL manual.

use std::hash::{Hash, Hasher};

use crate::txn::FIRST_USER_OID;

/// The number that identifies an open database in the lock table. It is needed because table OIDs are unique only within a
/// database.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct DatabaseNumber(u16);

impl DatabaseNumber {
    /// The number for catalogs that all databases share.
    pub(crate) const SHARED: DatabaseNumber = DatabaseNumber(0);
    /// The number of the first database that an engine opens.
    pub(crate) const FIRST: DatabaseNumber = DatabaseNumber(1);

    /// Returns the number under which this database locks the rows of a table.
    pub(crate) fn of_rows(self, table: u32) -> DatabaseNumber {
        // Only catalog tables can be shared, so user tables skip the list lookup.
        if table < FIRST_USER_OID && SHARED.contains(&table) { DatabaseNumber::SHARED } else { self }
    }

    /// Returns the lowest number that is not in use.
    pub(crate) fn first_free(is_taken: impl Fn(DatabaseNumber) -> bool) -> Option<DatabaseNumber> {
        (DatabaseNumber::FIRST.0..=u16::MAX).map(DatabaseNumber).find(|number| !is_taken(*number))
    }
}

/// The OIDs of the catalogs that all databases share: databases, roles, memberships, and their settings and comments.
const SHARED: [u32; 5] = [1260, 1261, 1262, 2396, 2964];

/// The identity of a lockable object.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum LockKey {
    /// A table, identified by its OID.
    Table(DatabaseNumber, u32),
    /// A row, identified by its table's OID and its row id.
    Row(DatabaseNumber, u32, u64),
    /// A place among those who want a row that its newest version may lock.
    Turn(DatabaseNumber, u32, u64),
    /// An advisory lock key. The flag is true for a pair of 32-bit keys.
    Advisory(DatabaseNumber, bool, u64),
}

/// A key is hashed as one number, because each lock and each release hashes it.
impl Hash for LockKey {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        let (kind, database, high, low) = match *self {
            LockKey::Table(database, oid) => (0_u64, database, 0, u64::from(oid)),
            LockKey::Row(database, table, row) => (1, database, table, row),
            LockKey::Turn(database, table, row) => (2, database, table, row),
            LockKey::Advisory(database, is_pair, key) => (3, database, u32::from(is_pair), key),
        };
        let high = (kind << 48) | (u64::from(database.0) << 32) | u64::from(high);
        state.write_u128((u128::from(high) << 64) | u128::from(low));
    }
}

impl LockKey {
    /// Returns the lock key of a table. A shared catalog has the same key in every database.
    pub(crate) fn table(database: DatabaseNumber, oid: u32) -> LockKey {
        LockKey::Table(if SHARED.contains(&oid) { DatabaseNumber::SHARED } else { database }, oid)
    }

    /// Returns the lock key of a row. A row of a shared catalog has the same key in every database.
    pub(crate) fn row(database: DatabaseNumber, table: u32, row: u64) -> LockKey {
        LockKey::Row(database.of_rows(table), table, row)
    }
}

/// A row lock mode, from weakest to strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RowLock {
    /// FOR KEY SHARE, which prevents deletion and key changes. Foreign key checks take it.
    KeyShare,
    /// FOR SHARE, which prevents any change to the row.
    Share,
    /// Taken by FOR NO KEY UPDATE, and by an UPDATE that changes no key column.
    NoKeyUpdate,
    /// Taken by FOR UPDATE, by DELETE, and by an UPDATE of a key column.
    Update,
}

/// A table lock mode, from weakest to strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum TableLock {
    /// Taken by SELECT.
    AccessShare,
    /// Taken by SELECT FOR UPDATE and the other locking clauses.
    RowShare,
    /// Taken by INSERT, UPDATE and DELETE.
    RowExclusive,
    /// Taken by VACUUM and CREATE INDEX CONCURRENTLY.
    ShareUpdateExclusive,
    /// Taken by CREATE INDEX.
    Share,
    /// Taken by CREATE TRIGGER.
    ShareRowExclusive,
    /// Taken by REFRESH MATERIALIZED VIEW CONCURRENTLY.
    Exclusive,
    /// Taken by ALTER TABLE, DROP and TRUNCATE.
    AccessExclusive,
}

/// The behavior when a lock is not immediately available.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum LockWait {
    /// Wait, up to the transaction's lock timeout.
    #[default]
    Block,
    /// Fail at once with [`crate::txn::TxnError::LockNotAvailable`]. NOWAIT reports this error, and SKIP LOCKED skips the row.
    NoWait,
}

/// A lock mode of any kind, represented as bit masks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Mode {
    /// The single bit that represents this mode.
    pub(crate) bit: u8,
    /// The modes that conflict with this one when another owner holds them.
    pub(crate) conflicts: u8,
    /// The modes that imply this one: an owner that holds any of them need not acquire it.
    pub(crate) implied_by: u8,
}

/// The largest number of modes that a kind of lock has.
pub(super) const MODES: usize = 8;

/// Iterates over the numbers of the modes in a mask.
pub(super) fn mode_numbers(mut modes: u8) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = modes.trailing_zeros() as usize;
        modes &= modes.checked_sub(1)?;
        Some(lowest)
    })
}

impl Mode {
    pub(super) fn number(self) -> usize {
        self.bit.trailing_zeros() as usize
    }

    /// Returns an advisory lock mode. Neither mode implies the other, because each is released separately.
    pub(crate) fn advisory(shared: bool) -> Mode {
        match shared {
            true => Mode { bit: 0b01, conflicts: 0b10, implied_by: 0b01 },
            false => Mode { bit: 0b10, conflicts: 0b11, implied_by: 0b10 },
        }
    }
}

impl From<RowLock> for Mode {
    fn from(lock: RowLock) -> Mode {
        let n = lock as u8;
        let conflicts = match lock {
            RowLock::KeyShare => 0b1000,
            RowLock::Share => 0b1100,
            RowLock::NoKeyUpdate => 0b1110,
            RowLock::Update => 0b1111,
        };
        Mode { bit: 1 << n, conflicts, implied_by: 0b1111 & !((1 << n) - 1) }
    }
}

impl From<TableLock> for Mode {
    fn from(lock: TableLock) -> Mode {
        let n = lock as u8;
        let conflicts = match lock {
            TableLock::AccessShare => 0b1000_0000,
            TableLock::RowShare => 0b1100_0000,
            TableLock::RowExclusive => 0b1111_0000,
            TableLock::ShareUpdateExclusive => 0b1111_1000,
            TableLock::Share => 0b1110_1100,
            TableLock::ShareRowExclusive => 0b1111_1100,
            TableLock::Exclusive => 0b1111_1110,
            TableLock::AccessExclusive => 0b1111_1111,
        };
        Mode {
            bit: 1 << n,
            conflicts,
            // No mode implies another, because different transactions of a session may hold them.
            implied_by: 1 << n,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn databases_share_the_locks_of_what_they_share_and_no_others() {
        let (one, other) = (DatabaseNumber::FIRST, DatabaseNumber(7));
        for (oid, is_shared) in [(1260, true), (1259, false), (20_000, false)] {
            assert_eq!(LockKey::table(one, oid) == LockKey::table(other, oid), is_shared);
            assert_eq!(LockKey::row(one, oid, 1) == LockKey::row(other, oid, 1), is_shared);
        }
        assert_eq!(DatabaseNumber::first_free(|number| number.0 < 3), Some(DatabaseNumber(3)));
        assert_eq!(DatabaseNumber::first_free(|_| true), None);
        assert_eq!(size_of::<LockKey>(), 16);
    }

    #[test]
    fn a_mask_gives_its_modes_in_ascending_order() {
        for modes in 0..=u8::MAX {
            let wanted = (0..MODES).filter(|n| modes & (1 << n) != 0);
            assert!(mode_numbers(modes).eq(wanted), "{modes:08b}");
        }
    }

    fn symmetric(modes: &[Mode]) {
        for a in modes {
            for b in modes {
                assert_eq!(a.conflicts & b.bit != 0, b.conflicts & a.bit != 0, "{a:?} against {b:?}");
            }
        }
    }

    #[test]
    fn conflicts_are_mutual() {
        use RowLock::{KeyShare, NoKeyUpdate, Share, Update};
        symmetric(&[KeyShare, Share, NoKeyUpdate, Update].map(Mode::from));
        use TableLock::{
            AccessExclusive, AccessShare, Exclusive, RowExclusive, RowShare, Share as TableShare,
            ShareRowExclusive, ShareUpdateExclusive,
        };
        let tables = [
            AccessShare,
            RowShare,
            RowExclusive,
            ShareUpdateExclusive,
            TableShare,
            ShareRowExclusive,
            Exclusive,
            AccessExclusive,
        ];
        symmetric(&tables.map(Mode::from));
    }

    #[test]
    fn a_foreign_key_check_does_not_stop_an_update_of_other_columns() {
        let (share, update) = (Mode::from(RowLock::KeyShare), Mode::from(RowLock::NoKeyUpdate));
        assert_eq!(share.conflicts & update.bit, 0);
        assert_ne!(Mode::from(RowLock::Update).conflicts & share.bit, 0);
    }
}
