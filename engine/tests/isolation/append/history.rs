//! The types of a history: the clients' operations and the results that they saw.

/// The identifier of a list.
pub(super) type Key = u32;
/// An appended value, unique within a history.
pub(super) type Value = u64;

/// A step of a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Op {
    Append(Key, Value),
    Read(Key, Vec<Value>),
}

/// How a transaction ended, as far as its client knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Committed,
    Aborted,
    /// The connection was lost during the commit.
    Unknown,
}

#[derive(Debug, Clone)]
pub(super) struct Txn {
    pub(super) ops: Vec<Op>,
    pub(super) end: End,
    /// The time at which the transaction began, on a clock shared by all clients.
    pub(super) invoked: u64,
    /// The time at which the transaction's outcome was known.
    pub(super) completed: u64,
}

/// The isolation levels that a history can be checked against.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    ReadCommitted,
    RepeatableRead,
    Serializable,
}

/// A violation of an isolation level.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Anomaly {
    pub(super) name: &'static str,
    pub(super) what: String,
}

impl Anomaly {
    pub(super) fn new(name: &'static str, what: String) -> Anomaly {
        Anomaly { name, what }
    }
}
