//! The session's part of PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED.

use std::pin::pin;

use sextant_redo::Lsn;
use sextant_tables::stats::DatabaseCounter;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Session;
use super::block::State;
use super::codes::TRANSACTION_RESOLUTION_UNKNOWN;
use super::utility::not_in_block;
use crate::wire::Wire;

impl Session {
    /// Executes PREPARE TRANSACTION and returns its command tag. The transaction block ends whether or not that succeeds.
    pub(super) async fn prepare_transaction(
        &mut self,
        gid: &str,
        wire: &mut Wire,
    ) -> SqlResult<&'static str> {
        if self.block.state == State::Failed || !self.is_in_block() {
            self.commit_block(false, wire).await?;
            return Ok("ROLLBACK");
        }
        if !self.block.is_explicit() {
            self.warn_no_transaction(wire);
        }
        let prepared = self.hand_over_transaction(gid, wire).await;
        self.block.txn = None;
        self.publish_lock_owner();
        self.leave(prepared.is_ok());
        prepared.map(|_| "PREPARE TRANSACTION")
    }

    async fn hand_over_transaction(&mut self, gid: &str, wire: &Wire) -> SqlResult<Lsn> {
        self.refuse_on_replica("PREPARE TRANSACTION")?;
        self.ensure_transaction()?;
        self.run_deferred(wire).await?;
        let refused = |what: &str| {
            SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("cannot PREPARE a transaction that has {what}"),
            )
        };
        if self.mailbox.has_pending_actions() {
            return Err(refused("executed LISTEN, UNLISTEN, or NOTIFY"));
        }
        if self.block.txn.as_ref().is_some_and(sextant_sql::has_foreign_transactions) {
            return Err(refused("operated on postgres_fdw foreign tables"));
        }
        if !self.portals.to_hold().is_empty() {
            return Err(refused("created a cursor WITH HOLD"));
        }
        self.guard.check()?;
        let txn =
            self.block.txn.take().ok_or_else(|| SqlError::internal("there is no transaction to prepare"))?;
        let work = self.db.prepare_transaction(txn, gid.to_owned(), self.context.role());
        self.wait_for_outcome(work, wire).await
    }

    /// Executes COMMIT PREPARED or ROLLBACK PREPARED, and returns its command tag.
    pub(super) async fn finish_prepared(
        &mut self,
        gid: &str,
        commits: bool,
        wire: &Wire,
    ) -> SqlResult<&'static str> {
        let tag = if commits { "COMMIT PREPARED" } else { "ROLLBACK PREPARED" };
        if self.is_in_block() {
            return Err(not_in_block(tag));
        }
        self.refuse_on_replica(tag)?;
        self.refresh();
        self.guard.check()?;
        let work = self.db.finish_prepared(gid, commits, self.context.role())?;
        let lsn = self.wait_for_outcome(work, wire).await?;
        self.context.record_commit(lsn);
        if !commits {
            self.db.txns.stats().add(DatabaseCounter::Rollbacks, 1);
        }
        Ok(tag)
    }

    fn refuse_on_replica(&self, command: &str) -> SqlResult<()> {
        match self.db.is_replica() {
            true => Err(SqlError::new(
                sqlstate::READ_ONLY_TRANSACTION,
                format!("cannot execute {command} during recovery"),
            )),
            false => Ok(()),
        }
    }

    /// Waits for an operation that goes on even if the session is interrupted.
    async fn wait_for_outcome(
        &self,
        work: impl Future<Output = SqlResult<Lsn>>,
        wire: &Wire,
    ) -> SqlResult<Lsn> {
        self.guard.run(wire, pin!(async { Ok(work.await) })).await.unwrap_or_else(|interrupt| {
            let message = format!("the outcome of the statement is unknown: {}", interrupt.message);
            Err(SqlError::new(TRANSACTION_RESOLUTION_UNKNOWN, message)
                .hint("Look for the transaction in pg_prepared_xacts."))
        })
    }
}
