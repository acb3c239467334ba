//! COMMIT and ROLLBACK in procedures and DO.
//!
//! The session's transaction is ended, and another one takes its place, in which the statement goes on. That is for statements that stand
//! alone: within a transaction block, a function or a block with EXCEPTION it is refused.

use sextant_values::{SqlError, SqlResult, sqlstate};

use super::runner::Runner;
use crate::exec::settle;

impl Runner<'_> {
    pub(super) async fn end_transaction(&mut self, commit: bool) -> SqlResult<()> {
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
        let next = self.txn.successor();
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
        self.txn.begin_statement();
        Ok(())
    }
}
