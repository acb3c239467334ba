//! Starts queries on a replica, where no lock keeps the writer from changing a table between planning and execution.
//!
//! A query whose columns the client does not know yet takes its snapshot before it is described. If its columns have changed by
//! then, it is planned again.

use std::pin::pin;
use std::sync::Arc;

use sextant_sql::StatementKind;
use sextant_values::{SqlError, SqlResult};

use super::portal::{Portal, Progress, Statement};
use super::{Failure, Session};
use crate::wire::Wire;

impl Session {
    /// Whether a statement is a query that [`Session::start_on_replica`] should start.
    pub(super) fn is_query_on_replica(&self, statement: &Statement) -> bool {
        self.db.is_replica() && matches!(statement.kind(), StatementKind::Query)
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
            let has_other_columns =
                |error: &SqlError| error.routine.as_deref() == Some("RevalidateCachedQuery");
            match started {
                Err(error) if has_other_columns(&error) && self.is_stale(plan) => {
                    statement = self.statement_of(parsed.clone(), statement.declared.clone()).await?;
                }
                started => return Ok(started.map(|()| portal)?),
            }
        }
    }

    async fn take_snapshot(&mut self, portal: &mut Portal, wire: &Wire) -> SqlResult<()> {
        let (Some(plan), Progress::Ready(parameters)) = (&portal.plan, &mut portal.progress) else {
            return Ok(());
        };
        let mut running = self.start(plan, &StatementKind::Query, std::mem::take(parameters))?;
        if let Some(txn) = self.block.txn.as_mut() {
            self.guard.run(wire, pin!(running.execution.begin_query(txn))).await?;
        }
        self.end_statement();
        portal.progress = Progress::Running(Box::new(running));
        Ok(())
    }
}
