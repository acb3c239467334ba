//! The simple query protocol: runs the statements of a query string in order. Statements outside an explicit block form one
//! implicit transaction, which commits before the last CommandComplete is sent.

use std::sync::Arc;
use std::time::Instant;

use sextant_sql::{ParsedStatement, PreparedPlan, StatementKind};
use sextant_values::{SqlError, sqlstate};

use super::block::{State, in_failed_block};
use super::portal::{Portal, Statement};
use super::rows::Formats;
use super::run::{PortalOutcome, Tag};
use super::{Attempt, Failure, Session, metrics, rows};
use crate::wire::{Wire, backend};

impl Session {
    /// Handles a Query message.
    pub(super) async fn simple_query(&mut self, sql: &str, wire: &mut Wire) -> Result<(), Failure> {
        let started = Instant::now();
        self.statements.remove("");
        self.portals.remove("");
        self.begin_request();
        match self.run_string(sql, wire).await {
            Err(Failure::Sql(error)) => self.send_error(&error, Attempt::Text(sql), wire)?,
            other => other?,
        }
        metrics::SIMPLE.observe(started.elapsed().as_secs_f64());
        self.finish(wire).await
    }

    async fn run_string(&mut self, sql: &str, wire: &mut Wire) -> Result<(), Failure> {
        if self.replication.is_some() && Box::pin(self.run_replication_command(sql, wire)).await? {
            return Ok(());
        }
        if let Some(statement) = self.known_plan(sql, &[])
            && !self.waits_for_commits()
        {
            self.announce(&statement);
            if self.statement_log.is_some() {
                self.log_query(sql, statement.parsed.as_slice());
            }
            if self.lock_cached(&statement, wire).await? {
                return self.run_one(&statement, true, wire).await;
            }
        }
        let template = self.template_of(sql);
        if let Some(template) = &template
            && let Some(statement) = self.with_shared_plan(sql, template, wire).await?
        {
            return self.run_one(&statement, true, wire).await;
        }
        let parsed = self.derived.parse(sql)?;
        if self.statement_log.is_some() {
            self.log_query(sql, &parsed);
        }
        let (count, is_masked) = (parsed.len(), parsed.iter().any(ParsedStatement::is_masked));
        if count == 0 {
            self.finish_implicit(wire).await?;
            backend::empty_query(&mut wire.out);
        }
        for (n, one) in parsed.into_iter().enumerate() {
            if n > 0 {
                // Apply any settings that the previous statement changed.
                self.follow_renames();
                self.refresh();
                self.restart_statement_timeout();
            }
            self.check_allowed(&one.kind)?;
            self.await_commits(&one.kind, wire).await?;
            if n == 0 || is_masked {
                self.activity.mark_running(if is_masked { &one.text } else { &one.source });
            }
            let statement = self.statement_of(one, Box::new([])).await?;
            if count == 1 && (statement.plan.is_some() || begins_or_ends_block(statement.kind())) {
                self.plans.put(sql, &statement);
            }
            if let Some(template) = &template {
                self.note_planned(template, &statement).await?;
            }
            if count > 1 {
                refuse_in_string(statement.kind())?;
                self.block.is_of_several = true;
            }
            self.run_one(&statement, n + 1 == count, wire).await?;
        }
        Ok(())
    }

    /// Returns the cached statement for this text and these declared parameter types, if its plan is still valid.
    pub(super) fn known_plan(&mut self, sql: &str, declared: &[u32]) -> Option<Arc<Statement>> {
        if self.block.state == State::Failed {
            return None;
        }
        let statement = self.plans.get(sql, &self.context)?;
        if statement.plan.as_ref().is_some_and(|plan| self.is_stale(plan)) {
            self.plans.forget(sql);
            return None;
        }
        if *statement.declared != *declared {
            return None;
        }
        if statement.plan.is_some() {
            metrics::PLANS_REUSED.inc();
        }
        Some(statement)
    }

    /// Whether the catalog, or a setting that the plan depends on, has changed since planning.
    pub(super) fn is_stale(&self, plan: &Arc<PreparedPlan>) -> bool {
        plan.is_stale(&self.db, self.block.txn.as_ref()) || plan.has_stale_settings(&self.context)
    }

    /// Builds a prepared statement, planning it if its kind needs a plan.
    pub(super) async fn statement_of(
        &mut self,
        parsed: ParsedStatement,
        declared: Box<[u32]>,
    ) -> Result<Arc<Statement>, Failure> {
        let plan =
            if parsed.kind.needs_executor() { Some(self.plan(&parsed, &declared).await?) } else { None };
        let of_cursor = match &parsed.kind {
            StatementKind::Declare { query, .. } => Some(Box::pin(self.plan(query, &declared)).await?),
            _ => None,
        };
        Ok(Arc::new(Statement { parsed: Some(parsed), plan, of_cursor, declared, literals: Vec::new() }))
    }

    /// Refuses a statement that the state of the block, or a router's offer, does not allow.
    pub(super) fn check_allowed(&self, kind: &StatementKind) -> Result<(), SqlError> {
        if self.block.state == State::Failed && !kind.is_transaction_exit() {
            return Err(in_failed_block());
        }
        self.check_offer(kind)
    }

    async fn run_one(
        &mut self,
        statement: &Arc<Statement>,
        last: bool,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        if !statement.parameters().is_empty() {
            return Err(SqlError::new(sqlstate::UNDEFINED_PARAMETER, "there is no parameter $1").into());
        }
        let kind = statement.kind();
        self.check_offer(kind)?;
        let portal_of = |statement: &Arc<Statement>| Portal::new(statement, Vec::new(), Formats::Text);
        let mut portal = match self.is_query_on_replica(statement) {
            true => {
                Box::pin(self.start_on_replica(statement.clone(), |_, one| Ok(portal_of(one)), wire)).await?
            }
            false => portal_of(statement),
        };
        let tag = match kind {
            StatementKind::Empty => None,
            StatementKind::CopyTo(_) => Some(Box::pin(self.copy_out(&mut portal, wire)).await?),
            _ if statement.plan.is_some() => {
                if !portal.columns().is_empty() || matches!(kind, StatementKind::Query) {
                    rows::describe(&mut wire.out, portal.columns(), &portal.formats);
                }
                match self.run_planned(&mut portal, 0, wire).await? {
                    PortalOutcome::Done(tag) => Some(tag),
                    PortalOutcome::Suspended => None,
                }
            }
            _ => Some(self.run_utility(&portal, true, wire).await?),
        };
        if last {
            if let (State::Implicit, Some(txn)) = (&self.block.state, &mut self.block.txn) {
                sextant_sql::commit_within_statement(txn, kind);
            }
            self.finish_implicit(wire).await?;
        }
        self.send_pending_notices(wire);
        self.report_completion(last, &mut wire.out);
        complete(kind, tag, wire);
        Ok(())
    }

    /// Publishes the statement as the session's current query.
    pub(super) fn announce(&self, statement: &Statement) {
        if let Some(parsed) = &statement.parsed {
            self.activity.mark_running(parsed.shown_source());
        }
    }

    /// Commits the implicit transaction, if there is one.
    pub(super) async fn finish_implicit(&mut self, wire: &Wire) -> Result<(), SqlError> {
        match self.block.state {
            State::Implicit => self.commit(wire).await,
            _ => Ok(()),
        }
    }
}

/// Whether a statement is cached although it has no plan. Drivers send these as text even if they prepare all others.
fn begins_or_ends_block(kind: &StatementKind) -> bool {
    matches!(kind, StatementKind::Begin(..) | StatementKind::Commit { .. } | StatementKind::Rollback { .. })
}

/// Writes CommandComplete, or EmptyQueryResponse if there is no tag.
pub(super) fn complete(kind: &StatementKind, tag: Option<Tag>, wire: &mut Wire) {
    match tag {
        Some(tag) => {
            metrics::statement(kind);
            backend::command_complete(&mut wire.out, &tag);
        }
        None => backend::empty_query(&mut wire.out),
    }
}

/// Rejects a statement that runs its own transactions, which is not allowed in a multi-statement query string.
fn refuse_in_string(kind: &StatementKind) -> Result<(), SqlError> {
    match kind.non_transactional_command_name() {
        Some(what) => Err(super::utility::not_in_block(what)),
        None => Ok(()),
    }
}
