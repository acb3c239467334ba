//! DDL on a table for which the transaction has queued deferred constraint checks or trigger events.

use sextant_catalog::TableInfo;
use sextant_catalog::deferred::DeferredChecks;
use sextant_executor::modify::deferred::run_checks;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;
use crate::routines::plain_cx;

impl Ddl<'_> {
    /// Rejects the statement `what` if the table has pending checks or trigger events. Exclusion checks are run now, and count as
    /// pending only if they fail.
    pub(super) async fn refuse_pending(&mut self, what: &str, table: &TableInfo) -> SqlResult<()> {
        let Some(queue) = self.txn.attached_mut::<DeferredChecks>() else { return Ok(()) };
        if !queue.has_pending_checks(table.oid) {
            return Ok(());
        }
        let exclusions = queue.take_exclusion_checks(table.oid);
        if !queue.has_pending_checks(table.oid) {
            let snapshot = self.txn.snapshot();
            match run_checks(exclusions, &mut plain_cx(self.db, self.ctx, self.txn, &snapshot)).await {
                Err(error) if error.sqlstate == sqlstate::EXCLUSION_VIOLATION => {}
                checked => return checked,
            }
        }
        let message = format!("cannot {what} \"{}\" because it has pending trigger events", table.name);
        Err(SqlError::new(sqlstate::OBJECT_IN_USE, message))
    }
}
