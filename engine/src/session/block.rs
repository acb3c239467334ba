//! The state machine of a session's transaction block.
//!
//! | state | entered by | ReadyForQuery |
//! | --- | --- | --- |
//! | idle | session start, COMMIT, ROLLBACK, the end of an implicit transaction | `I` |
//! | implicit | the first statement outside a block; ends with its query string, or at Sync | (never seen) |
//! | open | BEGIN | `T` |
//! | failed | an error in an open block; the work since the last savepoint, or all of it, is rolled back immediately | `E` |

use std::pin::pin;
use std::time::Instant;

use sextant_sql::{IsolationLevel, NotifyChannels, TransactionModes};
use sextant_tables::stats::DatabaseCounter;
use sextant_tables::txn::{Isolation, Transaction};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::savepoint::Savepoint;
use super::slow::Part;
use super::{Session, metrics};
use crate::wire::Wire;
use crate::wire::backend::TransactionStatus;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum State {
    #[default]
    Idle,
    Implicit,
    Open,
    Failed,
}

/// The state of a session's transaction block.
#[derive(Default)]
pub(super) struct Block {
    pub(super) state: State,
    pub(super) txn: Option<Transaction>,
    /// The isolation level from BEGIN or SET TRANSACTION. `None` means the session's default.
    isolation: Option<IsolationLevel>,
    pub(super) read_only: Option<bool>,
    deferrable: Option<bool>,
    /// Whether a statement has run, after which the isolation level cannot change.
    pub(super) used: bool,
    /// Whether the transaction was started only to hold the locks taken during planning, and no statement has run in it yet.
    pub(super) only_planned: bool,
    /// Whether the next transaction has its start time already, because a replica has planned a statement of this request.
    pub(super) has_start_time: bool,
    /// Whether the transaction comes from a query string with several statements.
    pub(super) is_of_several: bool,
    /// Whether a utility statement other than those for the modes has run.
    pub(super) has_run_utility: bool,
    /// The savepoints, outermost first. A savepoint's index is its number in the underlying transaction.
    pub(super) savepoints: Vec<Savepoint>,
    /// The number of savepoints set so far. A portal created after a savepoint has a higher serial than that savepoint.
    pub(super) serial: u64,
}

impl Block {
    /// Returns the transaction status for ReadyForQuery.
    pub(super) fn status(&self) -> TransactionStatus {
        match self.state {
            State::Idle | State::Implicit => TransactionStatus::Idle,
            State::Open => TransactionStatus::InBlock,
            State::Failed => TransactionStatus::Failed,
        }
    }

    /// Whether the session is inside a transaction block started by BEGIN.
    pub(super) fn is_explicit(&self) -> bool {
        matches!(self.state, State::Open | State::Failed)
    }
}

/// Returns the error for a statement that is not allowed in a failed block.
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

    pub(super) fn warn_no_transaction(&self, wire: &mut Wire) {
        self.warn(sqlstate::NO_ACTIVE_TRANSACTION, "there is no transaction in progress", wire);
    }

    /// Whether the transaction outlasts the statement: after BEGIN, or in a multi-statement query string.
    pub(super) fn is_in_block(&self) -> bool {
        self.block.is_explicit() || self.block.is_of_several
    }

    /// Warns that the command `what` has no effect outside a transaction block.
    pub(super) fn warn_no_block(&self, what: &str, wire: &mut Wire) {
        let message = format!("{what} can only be used in transaction blocks");
        self.warn(sqlstate::NO_ACTIVE_TRANSACTION, &message, wire);
    }

    /// Starts an implicit transaction if none is open. Fails in a failed block.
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
        // Capture the transaction modes now, so that changed defaults apply only to the next transaction.
        let modes = self.modes();
        (self.block.isolation, self.block.read_only) = (modes.isolation, modes.read_only);
        self.block.deferrable = modes.deferrable;
        self.block.txn = Some(modes.begin(|isolation| match self.context.advisory_locks_arc() {
            Some(locks) => self.db.txns.begin_in_session(locks, isolation),
            None => self.db.txns.begin(isolation),
        }));
        self.attach_receipt();
        self.show_modes();
        if !std::mem::take(&mut self.block.has_start_time) {
            self.context.record_transaction_start_time();
        }
    }

    /// Returns the modes of the current transaction, or of the next one if none is open.
    fn modes(&self) -> TransactionModes {
        TransactionModes {
            isolation: Some(self.isolation()),
            // A replica that stands in for the writer shows the mode that the writer would have.
            read_only: Some(if self.context.takes_offers() {
                self.is_declared_read_only()
            } else {
                self.read_only()
            }),
            deferrable: Some(self.deferrable()),
        }
    }

    /// Publishes the transaction modes in the settings, for SHOW and `current_setting`.
    pub(super) fn show_modes(&self) {
        self.settings.lock().set_transaction_modes(self.modes());
    }

    /// Returns the isolation level of the current transaction, or of the next one if none is open.
    pub(super) fn isolation(&self) -> IsolationLevel {
        self.block.isolation.unwrap_or(self.derived.isolation)
    }

    /// Returns the start time of the open transaction, which is its value of 'now'.
    pub(super) fn began(&self) -> Option<i64> {
        self.block.txn.as_ref().map(|_| self.context.transaction_start)
    }

    /// Whether the current or next transaction is read-only.
    pub(super) fn read_only(&self) -> bool {
        self.db.is_replica() || self.is_declared_read_only()
    }

    /// Whether the client has made the current or next transaction read-only.
    pub(super) fn is_declared_read_only(&self) -> bool {
        self.block.read_only.unwrap_or(self.derived.read_only)
    }

    /// Whether the current or next transaction is DEFERRABLE, and so waits for a safe snapshot if it is serializable and
    /// read-only.
    pub(super) fn deferrable(&self) -> bool {
        self.block.deferrable.unwrap_or(self.derived.deferrable)
    }

    /// Executes BEGIN.
    pub(super) fn begin(&mut self, modes: TransactionModes, wire: &mut Wire) -> SqlResult<()> {
        match self.block.state {
            State::Failed => return Err(in_failed_block()),
            State::Open => {
                self.warn(sqlstate::ACTIVE_TRANSACTION, "there is already a transaction in progress", wire)
            }
            State::Idle | State::Implicit => {}
        }
        // As in PostgreSQL, statements before BEGIN in the same query string become part of the block.
        self.set_modes(modes)?;
        self.block.state = State::Open;
        if self.block.txn.is_none() {
            self.start_transaction();
        }
        Ok(())
    }

    /// Applies the modes of SET TRANSACTION or BEGIN to the current transaction.
    pub(super) fn set_modes(&mut self, modes: TransactionModes) -> SqlResult<()> {
        self.check_offered_modes(modes)?;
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
            // No statement has run yet, so restart the transaction with the new modes.
            if let Some(txn) = self.block.txn.take() {
                txn.rollback();
            }
            self.start_transaction();
        }
        self.show_modes();
        Ok(())
    }

    /// Executes SET TRANSACTION SNAPSHOT, which imports the snapshot that another transaction exported.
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
                Some("a serializable transaction cannot import a snapshot: use REPEATABLE READ")
            }
            _ => Some(
                "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ",
            ),
        };
        if let Some(message) = message {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        self.ensure_transaction()?;
        if !self.block.txn.as_mut().is_some_and(|txn| self.db.catalog.import_snapshot(txn, name)) {
            let message = format!("invalid snapshot identifier: \"{name}\"");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        // Freeze the modes, because changing them would restart the transaction and lose the snapshot.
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

    /// Executes COMMIT and returns its command tag, which is ROLLBACK in a failed block.
    pub(super) async fn commit_block(&mut self, chain: bool, wire: &mut Wire) -> SqlResult<&'static str> {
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

    /// Executes ROLLBACK.
    pub(super) fn rollback_block(&mut self, chain: bool, wire: &mut Wire) -> SqlResult<()> {
        let next = self.chained(chain)?;
        if !self.block.is_explicit() {
            self.warn_no_transaction(wire);
        }
        self.rollback();
        self.chain(next, wire)
    }

    /// Returns the modes that AND CHAIN carries over to the next transaction.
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
        let Some(modes) = modes else { return Ok(()) };
        self.context.transaction_timer.iter().for_each(|timer| timer.restart());
        self.begin(modes, wire)
    }

    /// Commits the open transaction, if any, and waits until it is durable. The block ends whether or not the commit succeeds.
    pub(super) async fn commit(&mut self, wire: &Wire) -> SqlResult<()> {
        if self.commit_at_once() {
            return Ok(());
        }
        // Box this large future, because the futures that contain it are moved several times for each message.
        Box::pin(self.commit_and_wait(wire)).await
    }

    /// Commits without waiting if the transaction wrote nothing. Returns false if a full commit is needed.
    fn commit_at_once(&mut self) -> bool {
        if self.block.txn.as_ref().is_some_and(|txn| !txn.has_nothing_to_commit()) || self.has_to_prepare() {
            return false;
        }
        self.block.txn = None;
        self.leave(true);
        true
    }

    /// Whether the commit must first prepare notifications or materialize WITH HOLD cursors.
    pub(super) fn has_to_prepare(&self) -> bool {
        self.mailbox.mark() > 0 || self.portals.has_cursors()
    }

    async fn commit_and_wait(&mut self, wire: &Wire) -> SqlResult<()> {
        // Run deferred triggers first, so that their notifications are sent too.
        let ready = match self.run_deferred(wire).await {
            Ok(()) if self.has_to_prepare() => Box::pin(self.before_commit(wire)).await,
            settled => settled,
        };
        let ready = match (ready, self.block.txn.as_mut()) {
            (Ok(()), Some(txn)) if sextant_sql::has_foreign_transactions(txn) => {
                let mut remote = Box::pin(sextant_sql::commit_foreign_transactions(txn));
                self.guard.run(wire, remote.as_mut()).await
            }
            (ready, _) => ready,
        };
        let result = match (ready, self.block.txn.take()) {
            (Ok(()), txn) => {
                let committed = match txn {
                    Some(txn) => self.commit_below(txn, wire).await,
                    None => Ok(()),
                };
                if committed.is_ok() {
                    self.mailbox.committed().await;
                }
                committed
            }
            (Err(error), txn) => {
                txn.into_iter().for_each(Transaction::rollback);
                Err(error)
            }
        };
        self.leave(result.is_ok());
        result
    }

    /// Runs the deferred constraint checks and triggers.
    pub(super) async fn run_deferred(&mut self, wire: &Wire) -> SqlResult<()> {
        self.refresh();
        self.publish_transaction_settings();
        let lent = self.lend_cursors();
        let Some(txn) = self.block.txn.as_mut() else { return Ok(()) };
        let settled = {
            let asked = pin!(sextant_sql::run_local_pre_commit(&self.db, &self.context, txn));
            self.guard.run(wire, asked).await
        };
        self.follow_routines(lent);
        settled
    }

    /// Materializes WITH HOLD cursors and prepares notifications. Both can still fail the commit.
    async fn before_commit(&mut self, wire: &Wire) -> SqlResult<()> {
        if !self.portals.to_hold().is_empty() {
            self.hold_cursors(wire).await?;
            // The cursors' queries may have written rows, whose deferred checks are still pending.
            self.run_deferred(wire).await?;
        }
        let txn = self.block.txn.get_or_insert_with(|| self.db.txns.begin(Isolation::ReadCommitted));
        let ready = pin!(self.mailbox.prepare(txn));
        self.guard.run(wire, ready).await
    }

    async fn commit_below(&mut self, txn: Transaction, wire: &Wire) -> SqlResult<()> {
        let wrote = txn.id().is_some();
        let started = Instant::now();
        let result = self.guard.commit(wire, txn).await;
        if wrote {
            metrics::COMMIT.observe(started.elapsed().as_secs_f64());
        }
        self.stopwatch.count(Part::Commit, self.stopwatch.is_on().then_some(started));
        let lsn = result?;
        self.stopwatch.committed(lsn);
        self.context.record_commit(lsn);
        Ok(())
    }

    /// Rolls back the open transaction, if any.
    pub(super) fn rollback(&mut self) {
        if let Some(txn) = self.block.txn.take() {
            txn.rollback();
        }
        self.leave(false);
    }

    /// Ends the part of an implicit transaction that belongs to the database that the session is leaving. Pending changes of
    /// settings and channels remain until the implicit transaction ends.
    pub(super) fn detach_transaction(&mut self) {
        if let Some(txn) = self.block.txn.take() {
            txn.rollback();
        }
        self.portals.end_transaction(false);
        self.block =
            Block { state: self.block.state, is_of_several: self.block.is_of_several, ..Block::default() };
    }

    /// Handles a failed statement. An implicit transaction is rolled back; an explicit block enters the failed state until it ends
    /// or rolls back to a savepoint.
    pub(super) fn fail(&mut self) {
        if !self.block.is_explicit() {
            return self.rollback();
        }
        if let Some(last) = self.block.savepoints.len().checked_sub(1) {
            self.undo_to_savepoint(last);
        } else {
            if let Some(txn) = self.block.txn.take() {
                txn.rollback();
            }
            self.portals.end_transaction(false);
        }
        self.block.state = State::Failed;
    }

    pub(super) fn leave(&mut self, committed: bool) {
        self.statements.follow_routines();
        self.portals.end_transaction(committed);
        self.mailbox.rollback_to(0);
        if self.block.is_explicit() {
            self.activity.end_block();
        }
        if self.block.state != State::Idle {
            self.settings.lock().end_transaction(committed);
            self.db
                .txns
                .stats()
                .add(if committed { DatabaseCounter::Commits } else { DatabaseCounter::Rollbacks }, 1);
        }
        self.block = Block::default();
    }
}
