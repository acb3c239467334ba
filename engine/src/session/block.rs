//! The transaction block.
//!
//! | state | entered by | ReadyForQuery |
//! | --- | --- | --- |
//! | idle | start, COMMIT, ROLLBACK, the end of an implicit transaction | `I` |
//! | implicit | the first statement outside a block; ends with its query string, or at Sync | (never seen) |
//! | open | BEGIN; before the first statement there is no transaction below it yet | `T` |
//! | failed | an error in an open block; what it did since its last savepoint, or all of it, is rolled back at once | `E` |

use std::pin::pin;
use std::time::Instant;

use sextant_sql::{Channels, IsolationLevel, TransactionModes};
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::channels::Outgoing;
use super::savepoint::Savepoint;
use super::slow::Part;
use super::{Failure, Session, metrics};
use crate::wire::Wire;
use crate::wire::backend::Status;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum State {
    #[default]
    Idle,
    Implicit,
    Open,
    Failed,
}

/// See the module.
#[derive(Default)]
pub(super) struct Block {
    pub(super) state: State,
    pub(super) txn: Option<Transaction>,
    /// What BEGIN or SET TRANSACTION said; else the session's default counts.
    isolation: Option<IsolationLevel>,
    pub(super) read_only: Option<bool>,
    deferrable: Option<bool>,
    /// A statement has run: the isolation level stands.
    pub(super) used: bool,
    /// The transaction was begun only to hold the locks of planning; no statement has run in it.
    pub(super) only_planned: bool,
    /// Its statements come in one query string.
    pub(super) is_of_several: bool,
    /// The outermost first; each has its number in the transaction below.
    pub(super) savepoints: Vec<Savepoint>,
    /// Savepoints set so far: what is made behind one has a higher number than it.
    pub(super) serial: u64,
}

impl Block {
    /// As ReadyForQuery says it.
    pub(super) fn status(&self) -> Status {
        match self.state {
            State::Idle | State::Implicit => Status::Idle,
            State::Open => Status::InBlock,
            State::Failed => Status::Failed,
        }
    }

    /// True between BEGIN and its end.
    pub(super) fn is_explicit(&self) -> bool {
        matches!(self.state, State::Open | State::Failed)
    }
}

/// The error for anything but the end of a failed block.
pub(super) fn in_failed_block() -> SqlError {
    SqlError::new(
        sqlstate::IN_FAILED_TRANSACTION,
        "current transaction is aborted, commands ignored until end of transaction block",
    )
}

impl Session {
    fn warn(&self, code: &'static str, message: &str, wire: &mut Wire) {
        self.notify("WARNING", &SqlError::new(code, message), wire);
    }

    fn warn_no_transaction(&self, wire: &mut Wire) {
        self.warn(sqlstate::NO_ACTIVE_TRANSACTION, "there is no transaction in progress", wire);
    }

    /// Whether the transaction lasts beyond the statement: behind BEGIN, or in a query string of several.
    pub(super) fn is_in_block(&self) -> bool {
        self.block.is_explicit() || self.block.is_of_several
    }

    /// Warns that `what` does nothing outside a block.
    pub(super) fn warn_no_block(&self, what: &str, wire: &mut Wire) {
        let message = format!("{what} can only be used in transaction blocks");
        self.warn(sqlstate::NO_ACTIVE_TRANSACTION, &message, wire);
    }

    /// Makes sure that a statement has a transaction to run in.
    pub(super) fn ensure_transaction(&mut self) -> SqlResult<()> {
        if self.block.state == State::Failed {
            return Err(in_failed_block());
        }
        if self.block.txn.is_none() {
            self.start_transaction();
        }
        if self.block.state == State::Idle {
            self.block.state = State::Implicit;
        }
        Ok(())
    }

    fn start_transaction(&mut self) {
        // Defaults that are set meanwhile count for the next one.
        let modes = self.modes();
        (self.block.isolation, self.block.read_only) = (modes.isolation, modes.read_only);
        self.block.deferrable = modes.deferrable;
        self.block.txn = Some(modes.begin(|isolation| match self.context.shared_locks() {
            Some(locks) => self.db.txns.begin_in(locks, isolation),
            None => self.db.txns.begin(isolation),
        }));
        self.show_modes();
        self.context.start_transaction();
    }

    /// Those of this transaction, or of the next when there is none.
    fn modes(&self) -> TransactionModes {
        TransactionModes {
            isolation: Some(self.isolation()),
            read_only: Some(self.read_only()),
            deferrable: Some(self.deferrable()),
        }
    }

    /// Lets the settings say what the modes are, for SHOW and `current_setting`.
    pub(super) fn show_modes(&self) {
        self.settings.lock().show_modes(self.modes());
    }

    /// The level of this transaction, or of the next when there is none.
    pub(super) fn isolation(&self) -> IsolationLevel {
        self.block.isolation.unwrap_or(self.derived.isolation)
    }

    /// When the transaction that is open began: what 'now' means in it.
    pub(super) fn began(&self) -> Option<i64> {
        self.block.txn.as_ref().map(|_| self.context.transaction_start)
    }

    /// Whether this transaction, or the next, may not write.
    pub(super) fn read_only(&self) -> bool {
        self.db.is_replica() || self.block.read_only.unwrap_or(self.derived.read_only)
    }

    /// Whether this transaction, or the next, waits for a safe snapshot if it is serializable and may not write.
    pub(super) fn deferrable(&self) -> bool {
        self.block.deferrable.unwrap_or(self.derived.deferrable)
    }

    /// BEGIN.
    pub(super) fn begin(&mut self, modes: TransactionModes, wire: &mut Wire) -> SqlResult<()> {
        match self.block.state {
            State::Failed => return Err(in_failed_block()),
            State::Open => {
                self.warn(sqlstate::ACTIVE_TRANSACTION, "there is already a transaction in progress", wire)
            }
            State::Idle | State::Implicit => {}
        }
        // What ran before BEGIN in the same string belongs to the block, as in PostgreSQL.
        self.set_modes(modes)?;
        self.block.state = State::Open;
        if self.block.txn.is_none() {
            self.start_transaction();
        }
        Ok(())
    }

    /// SET TRANSACTION, and the modes of BEGIN: for this transaction only.
    pub(super) fn set_modes(&mut self, modes: TransactionModes) -> SqlResult<()> {
        if let Some(level) = modes.isolation {
            if self.block.used && self.isolation() != level {
                return Err(SqlError::new(
                    sqlstate::ACTIVE_TRANSACTION,
                    "SET TRANSACTION ISOLATION LEVEL must be called before any query",
                ));
            }
            if !self.block.savepoints.is_empty() && self.isolation() != level {
                return Err(SqlError::new(
                    sqlstate::ACTIVE_TRANSACTION,
                    "SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction",
                ));
            }
            self.block.isolation = Some(level);
        }
        if modes.read_only == Some(false) && self.db.is_replica() {
            let message = "cannot set transaction read-write mode during recovery";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        if let Some(read_only) = modes.read_only {
            let fixed = self.block.used || !self.block.savepoints.is_empty();
            if fixed && self.read_only() && !read_only {
                let message = match self.block.savepoints.is_empty() {
                    true => "transaction read-write mode must be set before any query",
                    false => "cannot set transaction read-write mode inside a read-only transaction",
                };
                return Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, message));
            }
            self.block.read_only = Some(read_only);
        }
        if let Some(deferrable) = modes.deferrable {
            self.set_deferrable(deferrable)?;
        }
        if !self.block.used && self.block.savepoints.is_empty() && self.block.txn.is_some() {
            // Nothing has run: begin anew with the new modes.
            if let Some(txn) = self.block.txn.take() {
                txn.rollback();
            }
            self.start_transaction();
        }
        self.show_modes();
        Ok(())
    }

    /// SET TRANSACTION SNAPSHOT: this transaction sees what the one sees that exported it.
    pub(super) fn import_snapshot(&mut self, name: &str) -> SqlResult<()> {
        let refused = if self.block.used {
            Some("SET TRANSACTION SNAPSHOT must be called before any query")
        } else if !self.block.savepoints.is_empty() {
            Some("SET TRANSACTION SNAPSHOT must not be called in a subtransaction")
        } else {
            None
        };
        if let Some(message) = refused {
            return Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, message));
        }
        let message = match self.isolation() {
            IsolationLevel::RepeatableRead => None,
            IsolationLevel::Serializable => {
                Some("a serializable transaction cannot see what another one sees: use REPEATABLE READ")
            }
            _ => Some(
                "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ",
            ),
        };
        if let Some(message) = message {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        self.ensure_transaction()?;
        if !self.block.txn.as_mut().is_some_and(|txn| txn.import_snapshot(name)) {
            let message = format!("invalid snapshot identifier: \"{name}\"");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        // Other modes would need another transaction.
        self.block.used = true;
        Ok(())
    }

    fn set_deferrable(&mut self, deferrable: bool) -> SqlResult<()> {
        let refused = if !self.block.savepoints.is_empty() {
            "SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction"
        } else if self.block.used {
            "SET TRANSACTION [NOT] DEFERRABLE must be called before any query"
        } else {
            self.block.deferrable = Some(deferrable);
            return Ok(());
        };
        Err(SqlError::new(sqlstate::ACTIVE_TRANSACTION, refused))
    }

    /// COMMIT. Its command tag: a failed block answers ROLLBACK.
    pub(super) async fn commit_block(
        &mut self,
        chain: bool,
        wire: &mut Wire,
    ) -> Result<&'static str, Failure> {
        let next = self.chained(chain)?;
        let tag = match self.block.state {
            State::Failed => {
                self.rollback();
                "ROLLBACK"
            }
            State::Idle | State::Implicit => {
                self.warn_no_transaction(wire);
                self.commit(wire).await?;
                "COMMIT"
            }
            State::Open => {
                self.commit(wire).await?;
                "COMMIT"
            }
        };
        self.chain(next, wire)?;
        Ok(tag)
    }

    /// ROLLBACK.
    pub(super) fn rollback_block(&mut self, chain: bool, wire: &mut Wire) -> SqlResult<()> {
        let next = self.chained(chain)?;
        if !self.block.is_explicit() {
            self.warn_no_transaction(wire);
        }
        self.rollback();
        self.chain(next, wire)
    }

    /// AND CHAIN: the modes of this transaction for the next.
    fn chained(&self, chain: bool) -> SqlResult<Option<TransactionModes>> {
        if chain && !self.block.is_explicit() {
            return Err(SqlError::new(
                sqlstate::NO_ACTIVE_TRANSACTION,
                "AND CHAIN can only be used in transaction blocks",
            ));
        }
        Ok(chain.then(|| self.modes()))
    }

    fn chain(&mut self, modes: Option<TransactionModes>, wire: &mut Wire) -> SqlResult<()> {
        modes.map_or(Ok(()), |modes| self.begin(modes, wire))
    }

    /// Commits whatever transaction there is, and waits until it is durable. Whatever comes of it, the block is over.
    pub(super) async fn commit(&mut self, wire: &Wire) -> SqlResult<()> {
        if self.commit_at_once() {
            return Ok(());
        }
        // Its state is by far the largest, and that of what waits for it is moved several times for each message.
        Box::pin(self.commit_and_wait(wire)).await
    }

    /// Ends a transaction that wrote nothing; false when there is more to a commit.
    fn commit_at_once(&mut self) -> bool {
        if self.has_to_prepare() {
            return false;
        }
        self.block.txn = self.block.txn.take().and_then(Transaction::end_unwritten);
        if self.block.txn.is_some() {
            return false;
        }
        self.leave(true);
        true
    }

    /// Whether notifications or cursors want something of a commit.
    fn has_to_prepare(&self) -> bool {
        self.mailbox.mark() > 0 || self.portals.has_cursors()
    }

    async fn commit_and_wait(&mut self, wire: &Wire) -> SqlResult<()> {
        // First, for what a deferred trigger says is heard, too.
        let ready = match self.settle(wire).await {
            Ok(()) if self.has_to_prepare() => Box::pin(self.before_commit(wire)).await,
            settled => settled.map(|()| None),
        };
        let result = match (ready, self.block.txn.take()) {
            (Ok(outgoing), txn) => {
                let committed = match txn {
                    Some(txn) => self.commit_below(txn, wire).await,
                    None => Ok(()),
                };
                committed.map(|()| self.mailbox.committed(outgoing))
            }
            (Err(error), txn) => {
                txn.into_iter().for_each(Transaction::rollback);
                Err(error)
            }
        };
        self.leave(result.is_ok());
        result
    }

    /// Asks and runs what was deferred to the end of the transaction.
    async fn settle(&mut self, wire: &Wire) -> SqlResult<()> {
        let Some(mut txn) = self.block.txn.take() else { return Ok(()) };
        let settled = {
            let asked = pin!(sextant_sql::settle(&self.db, &self.context, &mut txn));
            self.guard.run(wire, asked).await
        };
        self.block.txn = Some(txn);
        settled
    }

    /// What may still fail and is wanted of a commit.
    async fn before_commit(&mut self, wire: &Wire) -> SqlResult<Option<Outgoing>> {
        self.hold_cursors(wire).await?;
        let ready = pin!(self.mailbox.prepare());
        self.guard.run(wire, ready).await
    }

    async fn commit_below(&mut self, txn: Transaction, wire: &Wire) -> SqlResult<()> {
        let wrote = txn.id().is_some();
        let started = Instant::now();
        let result = self.guard.commit(wire, txn).await;
        if wrote {
            metrics::COMMIT.observe(started.elapsed().as_secs_f64());
        }
        self.stopwatch.count(Part::Commit, self.stopwatch.limit.map(|_| started));
        let lsn = result?;
        self.stopwatch.committed(lsn);
        self.context.committed(lsn);
        Ok(())
    }

    /// Rolls back whatever transaction there is.
    pub(super) fn rollback(&mut self) {
        if let Some(txn) = self.block.txn.take() {
            txn.rollback();
        }
        self.leave(false);
    }

    /// A statement failed: an implicit transaction is over, an open block waits for its end or for a way back to a
    /// savepoint.
    pub(super) fn fail(&mut self) {
        if !self.block.is_explicit() {
            return self.rollback();
        }
        if let Some(last) = self.block.savepoints.len().checked_sub(1) {
            self.take_back(last);
        } else {
            if let Some(txn) = self.block.txn.take() {
                txn.rollback();
            }
            self.portals.end_transaction(false);
        }
        self.block.state = State::Failed;
    }

    fn leave(&mut self, committed: bool) {
        self.portals.end_transaction(committed);
        self.mailbox.rollback_to(0);
        if self.block.state != State::Idle {
            self.settings.lock().end_transaction(committed);
        }
        self.block = Block::default();
    }
}
