//! Transaction ids, lock owners and isolation levels.

use std::fmt;

/// The id of a transaction that has written. Ids are assigned in order and never reused within a volume; 0 is invalid.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct TxId(pub u64);

impl fmt::Debug for TxId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "tx:{}", self.0)
    }
}

impl fmt::Display for TxId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// The first OID for user objects. As in PostgreSQL, lower OIDs belong to the system catalogs.
pub const FIRST_USER_OID: u32 = 16_384;

/// A transaction isolation level.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Isolation {
    /// Each statement sees the data committed before it began.
    #[default]
    ReadCommitted,
    /// Each statement sees the data committed before the first statement began. Writing a row that another transaction has changed
    /// since then fails with 40001.
    RepeatableRead,
    /// Like REPEATABLE READ, but committed transactions are equivalent to some serial order. A transaction that would violate this
    /// fails with 40001.
    Serializable,
}

impl Isolation {
    /// Whether the whole transaction uses a single snapshot.
    #[must_use]
    pub fn uses_transaction_snapshot(self) -> bool {
        self != Isolation::ReadCommitted
    }
}

/// The identity of a lock holder or waiter. Every transaction has one from its start, even if it never writes. It exists only in
/// memory.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LockOwner(pub u64);
