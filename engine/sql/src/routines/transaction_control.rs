//! COMMIT, ROLLBACK and SET TRANSACTION in procedures and DO blocks.
//!
//! The session's transaction ends, and the statement continues in a new one. This is allowed only in a standalone statement, not
//! inside a transaction block, a function, or a block with an EXCEPTION clause.

use std::sync::atomic::Ordering::Relaxed;

use sextant_session::TransactionModes;
use sextant_values::{SqlError, SqlResult, now_micros, sqlstate};

use super::runner::Runner;
use crate::{cursors, run_local_pre_commit};

impl Runner<'_> {
    pub(super) async fn end_transaction(&mut self, commit: bool, chain: bool) -> SqlResult<()> {
        let refused = |message: &str| Err(SqlError::new(sqlstate::INVALID_TRANSACTION_END, message));
        if !self.ctx.may_end_transaction() {
            return refused("invalid transaction termination");
        }
        if self.txn.has_savepoint() {
            let what = if commit { "commit" } else { "roll back" };
            return refused(&format!("cannot {what} while a subtransaction is active"));
        }
        if !commit && cursors::has_loop_over_changes(self.txn) {
            let message = "cannot perform transaction commands inside a cursor loop that is not read-only";
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        cursors::materialize(&self.ctx, self.txn, |cursor| cursor.is_pinned).await?;
        if commit {
            run_local_pre_commit(self.db, &self.ctx, self.txn).await?;
            // The queries of the cursors may write rows, whose deferred checks are then pending.
            if cursors::materialize(&self.ctx, self.txn, |cursor| cursor.options.hold).await? {
                run_local_pre_commit(self.db, &self.ctx, self.txn).await?;
            }
            Box::pin(crate::commit_foreign_transactions(self.txn)).await?;
            // The commit delivers notifications even if it writes no record.
            if self.txn.id().is_none() && self.ctx.channels().is_some_and(|channels| channels.mark() > 0) {
                self.txn.record_lasting_effect().await?;
            }
        }
        let chained = if chain { self.modes("") } else { TransactionModes::default() };
        // Start a placeholder transaction. The modes of the next transaction are known only after the
        // session's settings have been committed or rolled back.
        let next = self.txn.begin_next_in_session(self.txn.isolation());
        let mut ended = std::mem::replace(self.txn, next);
        cursors::carry_over(&mut ended, self.txn, |cursor| {
            cursor.is_held || cursor.is_pinned || commit && cursor.options.hold
        });
        if commit {
            if let Some(channels) = self.ctx.channels() {
                channels.before_commit(&mut ended).await?;
            }
            let committed = Box::pin(async { Ok(ended.commit().await?) });
            let lsn = match self.ctx.channels() {
                Some(channels) => channels.with_commit(committed).await?,
                None => committed.await?,
            };
            self.ctx.record_commit(lsn);
        } else {
            ended.rollback();
            self.ctx.channels().inspect(|channels| channels.rollback_to(0));
        }
        cursors::mark_held(self.txn);
        self.end_settings(commit);
        self.ctx.transaction_start = now_micros();
        self.instance.progress.transaction_start.store(self.ctx.transaction_start, Relaxed);
        self.ctx.transaction_timer.iter().for_each(|timer| timer.restart());
        self.restart_with_modes(chained.or(self.modes("default_")))
    }

    /// Executes SET TRANSACTION, or SET SESSION CHARACTERISTICS if `session` is set.
    pub(super) fn set_transaction(&mut self, session: bool, modes: TransactionModes) -> SqlResult<()> {
        let view = self.db.catalog.view(Some(self.txn));
        let prefix = if session { "default_" } else { "" };
        let set = |(name, value)| {
            self.ctx.apply_set(&view, &format!("{prefix}{name}"), Some(value), false).map(drop)
        };
        modes.settings().try_for_each(set)
    }

    /// Reads the transaction modes from the settings whose names start with `prefix`.
    pub(super) fn modes(&self, prefix: &str) -> TransactionModes {
        TransactionModes::from_settings(|name| self.ctx.setting(&format!("{prefix}{name}")))
    }

    /// Replaces the current transaction, which must not have done anything yet, with one that has these modes.
    pub(super) fn restart_with_modes(&mut self, mut modes: TransactionModes) -> SqlResult<()> {
        if self.db.is_replica() {
            modes.read_only = Some(true);
        }
        let next = modes.begin(|isolation| self.txn.begin_next_in_session(isolation));
        let mut unused = std::mem::replace(self.txn, next);
        cursors::carry_over(&mut unused, self.txn, |cursor| cursor.is_held);
        unused.rollback();
        for (name, value) in modes.settings() {
            self.ctx.settings().map(|settings| settings.set(name, Some(value), true)).transpose()?;
            self.ctx.changed_settings().record_change(name, value);
        }
        self.unused_transaction_at = Some(self.address() + 1);
        self.txn.begin_statement();
        Ok(())
    }
}
