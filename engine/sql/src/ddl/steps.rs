//! The transactions of a statement that commits in several steps, such as those with CONCURRENTLY.

use std::sync::Arc;
use std::time::Duration;

use sextant_parser::ast::Statement;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::{Isolation, Transaction};
use sextant_values::SqlResult;

use super::event_trigger::{self, EventTriggerState};
use crate::run_pre_commit;

/// Starts a step. Its locks and waits count as the session's. It has no snapshot yet, so its waits hold nothing back.
pub(crate) fn begin(db: &OpenDatabase, ctx: &SessionContext, lock_timeout: Option<Duration>) -> Transaction {
    let mut txn = ctx.begin_inner(&db.txns, Isolation::ReadCommitted);
    txn.set_lock_timeout(lock_timeout);
    txn
}

/// The event triggers of a statement that runs as several transactions. They fire in its first and last transaction.
pub(crate) struct Events<'a> {
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    triggers: Option<EventTriggerState>,
}

impl<'a> Events<'a> {
    /// Starts the statement's first transaction, and fires the `ddl_command_start` triggers in it.
    pub(crate) async fn begin(
        db: &'a Arc<OpenDatabase>,
        ctx: &'a SessionContext,
        statement: &Statement,
        lock_timeout: Option<Duration>,
    ) -> SqlResult<(Events<'a>, Transaction)> {
        let mut txn = begin(db, ctx, lock_timeout);
        let triggers = event_trigger::begin(db, ctx, &mut txn, statement).await?;
        txn.end_statement();
        Ok((Events { db, ctx, triggers }, txn))
    }

    /// Runs the deferred constraint checks for rows that the event triggers wrote, and then commits the
    /// transaction.
    pub(crate) async fn commit(&self, mut txn: Transaction) -> SqlResult<()> {
        if self.triggers.is_some() {
            run_pre_commit(self.db, self.ctx, &mut txn).await?;
        }
        self.db.catalog.commit_ddl_step(txn).await
    }

    /// Fires the remaining triggers for the relation that was changed, if any, and commits the last transaction.
    pub(crate) async fn finish(self, mut txn: Transaction, relation: Option<u32>) -> SqlResult<()> {
        if let Some(triggers) = &self.triggers {
            triggers.end_for_objects(self.db, self.ctx, &mut txn, relation.into_iter().collect()).await?;
        }
        self.commit(txn).await
    }
}
