//! The modes of a transaction, and the settings that show them.

use sextant_tables::txn::{Isolation, Transaction};

/// The setting that shows the level; with `default_` before it, that of transactions to come. So are the next two.
pub(crate) const ISOLATION: &str = "transaction_isolation";
pub(crate) const READ_ONLY: &str = "transaction_read_only";
pub(crate) const DEFERRABLE: &str = "transaction_deferrable";

/// Transaction modes that were named; `None` where not.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TransactionModes {
    /// ISOLATION LEVEL.
    pub isolation: Option<IsolationLevel>,
    /// READ ONLY (true) or READ WRITE.
    pub read_only: Option<bool>,
    /// DEFERRABLE (true) or NOT DEFERRABLE.
    pub deferrable: Option<bool>,
}

/// The isolation levels of SQL, as asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IsolationLevel {
    /// Runs as READ COMMITTED, as in PostgreSQL.
    ReadUncommitted,
    /// The default.
    ReadCommitted,
    /// One snapshot for the transaction.
    RepeatableRead,
    /// Serializable snapshots.
    Serializable,
}

impl TransactionModes {
    /// As settings have them; `value` gives one by its name, `transaction_isolation`.
    pub fn of_settings<T: AsRef<str>>(value: impl Fn(&str) -> Option<T>) -> TransactionModes {
        let is_on = |name| value(name).map(|value| value.as_ref() == "on");
        TransactionModes {
            isolation: value(ISOLATION).and_then(|name| IsolationLevel::named(name.as_ref())),
            read_only: is_on(READ_ONLY),
            deferrable: is_on(DEFERRABLE),
        }
    }

    /// Those that were named, as settings with their values.
    pub fn settings(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let word = |is_on| if is_on { "on" } else { "off" };
        let values = [
            (ISOLATION, self.isolation.map(IsolationLevel::name)),
            (READ_ONLY, self.read_only.map(word)),
            (DEFERRABLE, self.deferrable.map(word)),
        ];
        values.into_iter().filter_map(|(name, value)| Some((name, value?)))
    }

    /// These, and of others what these leave open.
    pub fn or(self, others: TransactionModes) -> TransactionModes {
        TransactionModes {
            isolation: self.isolation.or(others.isolation),
            read_only: self.read_only.or(others.read_only),
            deferrable: self.deferrable.or(others.deferrable),
        }
    }

    /// A transaction with them, which `begin` begins at a level.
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
    /// As SHOW spells it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            IsolationLevel::ReadUncommitted => "read uncommitted",
            IsolationLevel::ReadCommitted => "read committed",
            IsolationLevel::RepeatableRead => "repeatable read",
            IsolationLevel::Serializable => "serializable",
        }
    }

    /// The level that a setting's value spells.
    #[must_use]
    pub fn named(name: &str) -> Option<IsolationLevel> {
        use IsolationLevel as L;
        let all = [L::ReadUncommitted, L::ReadCommitted, L::RepeatableRead, L::Serializable];
        all.into_iter().find(|level| level.name().eq_ignore_ascii_case(name.trim()))
    }
}

/// Why a setting that shows a mode cannot get another value once its transaction has run a statement, if it is one and cannot.
pub(crate) fn too_late(setting: &str, before: &str, new: &str) -> Option<&'static str> {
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
