//! Starts queries on a replica, where no lock keeps the writer from changing a table between planning and execution.
//!
//! A query whose columns the client does not know yet takes its snapshot before it is described. If its columns have changed by
//! then, it is planned again.

use std::pin::pin;
use std::sync::Arc;

use sextant_sql::{PreparedPlan, StatementKind};
use sextant_values::{SqlError, SqlResult};

use super::portal::{Portal, Progress, Statement};
use super::{Failure, Session};
use crate::wire::Wire;

impl Session {
    /// Whether a statement is a query that [`Session::start_on_replica`] should start.
    pub(super) fn is_query_on_replica(&self, statement: &Statement) -> bool {
        self.db.is_replica() && matches!(statement.kind(), StatementKind::Query | StatementKind::CopyTo(_))
    }

    /// Returns a started portal of `statement`, or of a newer plan for it. `portal_of` builds the portal.
    pub(super) async fn start_on_replica(
        &mut self,
        mut statement: Arc<Statement>,
        portal_of: impl Fn(&Session, &Arc<Statement>) -> SqlResult<Portal>,
        wire: &Wire,
    ) -> Result<Portal, Failure> {
        loop {
            let mut portal = portal_of(self, &statement)?;
            let started = self.take_snapshot(&mut portal, wire).await;
            let (Some(plan), Some(parsed)) = (&statement.plan, &statement.parsed) else { return Ok(portal) };
            match started {
                // The literals may have other types now.
                Err(error)
                    if !statement.literals.is_empty() && error.is_about_data() && self.is_stale(plan) =>
                {
                    statement = self.with_own_plan(parsed).await?;
                }
                Err(error) if self.has_other_columns(plan, &error) => {
                    // The parameters keep their types, because their values may be in binary format.
                    let types = plan.parameter_types_for_replanning().into();
                    statement = self.statement_of(parsed.clone(), types).await?;
                }
                started => return Ok(started.map(|()| portal)?),
            }
        }
    }

    /// Whether a query failed to start because its columns have changed since it was planned.
    pub(super) fn has_other_columns(&self, plan: &Arc<PreparedPlan>, error: &SqlError) -> bool {
        error.routine.as_deref() == Some("RevalidateCachedQuery") && self.is_stale(plan)
    }

    async fn take_snapshot(&mut self, portal: &mut Portal, wire: &Wire) -> SqlResult<()> {
        let (Some(plan), Progress::Ready(parameters)) = (&portal.plan, &mut portal.progress) else {
            return Ok(());
        };
        let mut running = self.start(plan, portal.statement.kind(), std::mem::take(parameters))?;
        if let Some(txn) = self.block.txn.as_mut() {
            self.guard.run(wire, pin!(running.execution.begin_query(txn))).await?;
        }
        self.end_statement();
        portal.progress = Progress::Running(Box::new(running));
        Ok(())
    }
}
