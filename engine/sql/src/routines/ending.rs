//! COMMIT, ROLLBACK and SET TRANSACTION in procedures and DO.
//!
//! The session's transaction is ended, and another one takes its place, in which the statement goes on. That is for statements that stand
//! alone: within a transaction block, a function or a block with EXCEPTION it is refused.

use crate::settle;
use sextant_query::TransactionModes;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::runner::Runner;

impl Runner<'_> {
    pub(super) async fn end_transaction(&mut self, commit: bool, chain: bool) -> SqlResult<()> {
        let refused = |message: &str| Err(SqlError::new(sqlstate::INVALID_TRANSACTION_END, message));
        if !self.ctx.may_end() {
            return refused("invalid transaction termination");
        }
        if self.txn.has_savepoint() {
            let what = if commit { "commit" } else { "roll back" };
            return refused(&format!("cannot {what} while a subtransaction is active"));
        }
        if commit {
            settle(self.db, &self.ctx, self.txn).await?;
        }
        let chained = if chain { self.modes("") } else { TransactionModes::default() };
        // Its modes are known once the settings are those of after the end.
        let next = self.txn.successor(self.txn.isolation());
        let ended = std::mem::replace(self.txn, next);
        if commit {
            let committed = Box::pin(async { Ok(ended.commit().await?) });
            let lsn = match self.ctx.channels() {
                Some(channels) => channels.with_commit(committed).await?,
                None => committed.await?,
            };
            self.ctx.committed(lsn);
        } else {
            ended.rollback();
            self.ctx.channels().inspect(|channels| channels.rollback_to(0));
        }
        self.end_settings(commit);
        self.ctx.start_transaction();
        self.begin_anew(chained.or(self.modes("default_")))
    }

    /// SET TRANSACTION; for the `session`, SET SESSION CHARACTERISTICS.
    pub(super) fn set_transaction(&mut self, session: bool, modes: TransactionModes) -> SqlResult<()> {
        if self.has_just_begun && !session {
            return self.begin_anew(modes.or(self.modes("")));
        }
        let view = self.db.catalog.view(Some(self.txn));
        let prefix = if session { "default_" } else { "" };
        let set =
            |(name, value)| self.ctx.set(&view, &format!("{prefix}{name}"), Some(value), false).map(drop);
        modes.settings().try_for_each(set)
    }

    /// What the settings say whose names begin so.
    fn modes(&self, prefix: &str) -> TransactionModes {
        TransactionModes::of_settings(|name| self.ctx.setting(&format!("{prefix}{name}")))
    }

    /// Puts a transaction with these modes in the place of one that has done nothing.
    fn begin_anew(&mut self, mut modes: TransactionModes) -> SqlResult<()> {
        if self.db.is_replica() {
            modes.read_only = Some(true);
        }
        let next = modes.begin(|isolation| self.txn.successor(isolation));
        std::mem::replace(self.txn, next).rollback();
        for (name, value) in modes.settings() {
            self.ctx.settings().map(|settings| settings.set(name, Some(value), true)).transpose()?;
            self.ctx.changed_settings().note(name, value);
        }
        self.has_just_begun = true;
        self.txn.begin_statement();
        Ok(())
    }
}
