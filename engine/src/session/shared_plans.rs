//! Runs statements that differ only in their literals with one plan, so that they are neither parsed nor planned.

use std::sync::Arc;

use sextant_sql::{FastPath, ParsedStatement, PreparedPlan, Template};
use sextant_values::{SqlError, SqlResult};

use super::block::State;
use super::plans::SHARED_TEXT_BYTES_MAX;
use super::portal::Statement;
use super::{Failure, Session, metrics};
use crate::wire::Wire;

impl Session {
    /// Returns the template of a statement that may share a plan.
    pub(super) fn template_of<'t>(&self, sql: &'t str) -> Option<Template<'t>> {
        // Logged statements and plans must show the client's values.
        let is_logged = self.statement_log.is_some() || self.context.execution_paths().auto_explain.is_some();
        let may_share = sql.len() <= SHARED_TEXT_BYTES_MAX
            && self.block.state != State::Failed
            && !is_logged
            && !self.derived.backslashes
            && self.context.allows_fast_path(FastPath::SharedPlan);
        may_share.then(|| sextant_resources::interruptible(|| Template::of(sql)).ok()?).flatten()
    }

    /// Returns `sql` with the plan of its template, if there is a current one, and locks its tables.
    pub(super) async fn with_shared_plan(
        &mut self,
        sql: &str,
        template: &Template<'_>,
        wire: &Wire,
    ) -> SqlResult<Option<Arc<Statement>>> {
        let Some(shared) = self.plans.shared(template, self.context.role()) else { return Ok(None) };
        let is_current = |plan: &&Arc<PreparedPlan>| !self.is_stale(plan) && plan.fits_session(&self.context);
        let Some(plan) = shared.plan_for(template).filter(is_current).cloned() else { return Ok(None) };
        let Some(literals) =
            sextant_resources::interruptible(|| shared.values(template, &plan, &self.context))?
        else {
            return Ok(None);
        };
        let source: Arc<str> = sql.into();
        let parsed = ParsedStatement { text: source.clone(), source, tree: None, ..plan.statement().clone() };
        let statement = Statement { parsed: Some(parsed), plan: Some(plan), literals, ..Statement::empty() };
        self.await_commits(statement.kind(), wire).await?;
        self.announce(&statement);
        // The wait for commits may have changed the catalog.
        let is_current = self.lock_cached(&statement, wire).await?
            && !statement.plan.iter().any(|plan| self.is_stale(plan));
        Ok(is_current.then(|| metrics::PLANS_REUSED.inc()).map(|()| Arc::new(statement)))
    }

    /// Plans a statement with its literals, after its shared plan has become stale.
    pub(super) async fn with_own_plan(
        &mut self,
        shared: &ParsedStatement,
    ) -> Result<Arc<Statement>, Failure> {
        let parsed = sextant_sql::parse(shared.source())?.pop();
        self.statement_of(
            parsed.ok_or_else(|| SqlError::internal("a statement has lost its text"))?,
            Box::new([]),
        )
        .await
    }

    /// Notes a statement that was planned with its literals, and plans its template when enough have been.
    pub(super) async fn note_planned(
        &mut self,
        template: &Template<'_>,
        statement: &Statement,
    ) -> SqlResult<()> {
        let Some(own) = &statement.plan else { return Ok(()) };
        let (role, bytes) = (self.context.role(), own.text().len());
        let Some(general) = self.plans.shared_or_new(template, role, bytes).note_planned(template, own)
        else {
            return Ok(());
        };
        match Box::pin(self.plan(&general.parsed, &general.types)).await {
            Ok(plan) => {
                self.plans.shared_or_new(template, role, bytes).offer(&general, (&plan, plan.clone()), own)
            }
            Err(error) if !error.is_about_data() => Err(error),
            // Any other error means that the statement needs its literals.
            Err(_) => Ok(()),
        }
    }
}
