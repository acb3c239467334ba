//! Runs a routine's plain INSERTs, and keeps the invariants of [`insert_series`] for their buffered rows.

use std::sync::Arc;

use sextant_executor::modify::insert_series;
use sextant_plpgsql::Exit;
use sextant_session::session::fast_paths::FastPath;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::plans::{Plan, Work};
use super::queries::within_statement;
use super::runner::Runner;

impl Runner<'_> {
    /// Returns the plan of the current command, if that is a plain INSERT which needs no preparation.
    pub(super) fn ready_insert(&mut self) -> Option<Arc<Plan>> {
        self.call.plans[self.address()].as_ref()?.plain_insert.as_ref()?;
        if !self.ctx.allows_fast_path(FastPath::PlainInsert) {
            return None;
        }
        // A cancellation during a later flush would pass the handler.
        if self.call.machine.catching_block(sqlstate::QUERY_CANCELED).is_some() {
            return None;
        }
        let plan = self.locked_plan()?;
        let Work::Query(query) = &plan.work else { return None };
        query.prepared.can_run_nested(self.db, &self.ctx, self.txn).then_some(plan)
    }

    /// Whether buffered rows must be written before an exit is served.
    pub(super) fn needs_flush(&mut self, exit: &Exit, is_plain_insert: bool) -> bool {
        let frame = &self.call.machine.frame;
        match exit {
            Exit::Returned => !self.is_after_row_trigger && insert_series::leave_routine(self.txn),
            Exit::Command if is_plain_insert && frame.savepoint_count >= frame.block_count() => false,
            Exit::Command | Exit::NoStep | Exit::Waiting(_) | Exit::NoRows(_) => {
                insert_series::interrupt(self.txn)
            }
            Exit::Failed(_) | Exit::Yield | Exit::Notice(_) | Exit::OutputFull | Exit::ReleaseSavepoint => {
                false
            }
        }
    }

    /// Runs the result of [`Runner::ready_insert`].
    pub(super) async fn run_insert(&mut self, plan: &Plan) -> SqlResult<()> {
        let (Work::Query(query), Some(insert)) = (&plan.work, &plan.plain_insert) else {
            return Err(SqlError::internal("INSERT has no plan"));
        };
        let (prepared, code, address) = (&query.prepared, self.code, self.address());
        let within = move |error| within_statement(error, &code.statement_at(address).unwrap_or_default());
        let mut params = self.values(&prepared.used);
        self.check_statement(prepared, &mut params).map_err(within)?;
        let context = (self.db, &self.ctx, &mut *self.txn);
        prepared.run_plain_insert(context, insert, &params).await.map_err(within)?;
        self.frame().row_count = 1;
        self.set_found(true);
        Ok(())
    }
}
