//! Transaction modes (isolation level, read-only, deferrable), and the settings that expose them.

use sextant_tables::txn::{Isolation, Transaction};

/// The names of the settings for the current transaction's modes. With the prefix `default_`, each applies to future transactions.
pub(crate) const ISOLATION: &str = "transaction_isolation";
pub(crate) const READ_ONLY: &str = "transaction_read_only";
pub(crate) const DEFERRABLE: &str = "transaction_deferrable";

/// The transaction modes that a statement specifies. Unspecified modes are `None`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TransactionModes {
    pub isolation: Option<IsolationLevel>,
    /// `Some(true)` for READ ONLY, `Some(false)` for READ WRITE.
    pub read_only: Option<bool>,
    /// `Some(true)` for DEFERRABLE, `Some(false)` for NOT DEFERRABLE.
    pub deferrable: Option<bool>,
}

/// A SQL isolation level, as the client requested it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IsolationLevel {
    /// Runs as READ COMMITTED, as in PostgreSQL.
    ReadUncommitted,
    /// One snapshot per statement. This is the default.
    ReadCommitted,
    /// One snapshot for the whole transaction.
    RepeatableRead,
    /// Serializable snapshot isolation.
    Serializable,
}

impl TransactionModes {
    /// Reads the modes from settings. `value` looks up a setting by name, such as `transaction_isolation`.
    pub fn from_settings<T: AsRef<str>>(value: impl Fn(&str) -> Option<T>) -> TransactionModes {
        let is_on = |name| value(name).map(|value| value.as_ref() == "on");
        TransactionModes {
            isolation: value(ISOLATION).and_then(|name| IsolationLevel::from_name(name.as_ref())),
            read_only: is_on(READ_ONLY),
            deferrable: is_on(DEFERRABLE),
        }
    }

    /// Returns the specified modes as pairs of setting name and value.
    pub fn settings(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let word = |is_on| if is_on { "on" } else { "off" };
        let values = [
            (ISOLATION, self.isolation.map(IsolationLevel::name)),
            (READ_ONLY, self.read_only.map(word)),
            (DEFERRABLE, self.deferrable.map(word)),
        ];
        values.into_iter().filter_map(|(name, value)| Some((name, value?)))
    }

    /// Fills the unspecified modes from `others`.
    pub fn or(self, others: TransactionModes) -> TransactionModes {
        TransactionModes {
            isolation: self.isolation.or(others.isolation),
            read_only: self.read_only.or(others.read_only),
            deferrable: self.deferrable.or(others.deferrable),
        }
    }

    /// Starts a transaction with these modes. `begin` creates the transaction at a given isolation level.
    pub fn begin(self, begin: impl FnOnce(Isolation) -> Transaction) -> Transaction {
        let mut txn = begin(match self.isolation {
            Some(IsolationLevel::Serializable) => Isolation::Serializable,
            Some(IsolationLevel::RepeatableRead) => Isolation::RepeatableRead,
            _ => Isolation::ReadCommitted,
        });
        if self.read_only == Some(true) {
            txn.declare_read_only();
        }
        if self.deferrable == Some(true) {
            txn.declare_deferrable();
        }
        txn
    }
}

impl IsolationLevel {
    /// Returns the level's name as SHOW displays it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            IsolationLevel::ReadUncommitted => "read uncommitted",
            IsolationLevel::ReadCommitted => "read committed",
            IsolationLevel::RepeatableRead => "repeatable read",
            IsolationLevel::Serializable => "serializable",
        }
    }

    /// Parses the value of an isolation level setting.
    #[must_use]
    pub fn from_name(name: &str) -> Option<IsolationLevel> {
        use IsolationLevel as L;
        let all = [L::ReadUncommitted, L::ReadCommitted, L::RepeatableRead, L::Serializable];
        all.into_iter().find(|level| level.name().eq_ignore_ascii_case(name.trim()))
    }
}

/// Returns the error message if this change of a transaction mode is not allowed after the transaction's first query.
pub(crate) fn late_mode_change_error(setting: &str, before: &str, new: &str) -> Option<&'static str> {
    let is = |name: &str| setting.eq_ignore_ascii_case(name);
    match () {
        () if is(DEFERRABLE) => Some("SET TRANSACTION [NOT] DEFERRABLE must be called before any query"),
        () if before == new => None,
        () if is(ISOLATION) => Some("SET TRANSACTION ISOLATION LEVEL must be called before any query"),
        () if is(READ_ONLY) && new == "off" => {
            Some("transaction read-write mode must be set before any query")
        }
        () => None,
    }
}
