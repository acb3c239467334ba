//! The extended query protocol: Parse, Bind, Describe, Execute, Close, and Sync, which ends the implicit transaction. Responses
//! are buffered until Sync or Flush.

use std::sync::Arc;
use std::time::Instant;

use sextant_sql::catalog::NameResolver;
use sextant_sql::{CopyEncoding, StatementKind};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, decode_binary, decode_text, sqlstate};

use super::block::State;
use super::encoding::decode_value;
use super::portal::{Portal, Progress, Statement};
use super::rows::Formats;
use super::run::{DerivedSettings, PortalOutcome};
use super::simple::complete;
use super::{Attempt, Failure, Session, codes, metrics, rows};
use crate::wire::frontend::{Bind, FrontendMessage, Target};
use crate::wire::{Wire, backend};

impl Session {
    /// Handles an extended-protocol message other than Sync and Flush.
    pub(super) async fn extended(
        &mut self,
        message: &FrontendMessage<'_>,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        match *message {
            FrontendMessage::Parse { name, sql, types } => {
                self.parse(name, sql, types.iter().collect(), wire).await
            }
            FrontendMessage::Bind(ref bind) => self.bind(bind, wire).await,
            FrontendMessage::Describe(Target::Statement, name) => self.describe_statement(name, wire).await,
            FrontendMessage::Describe(Target::Portal, name) => Ok(self.describe_portal(name, wire)?),
            FrontendMessage::Execute { portal, max_rows } => {
                let started = Instant::now();
                self.execute(portal, u64::try_from(max_rows).unwrap_or(0), wire).await?;
                metrics::EXTENDED.observe(started.elapsed().as_secs_f64());
                Ok(())
            }
            FrontendMessage::Close(target, name) => {
                match target {
                    Target::Statement => self.statements.remove(name),
                    Target::Portal => self.portals.remove(name),
                };
                backend::close_complete(&mut wire.out);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Handles Sync, which ends a pipeline.
    pub(super) async fn sync(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        // The client may have paused for longer than the last statement's timeout.
        self.restart_statement_timeout();
        if let Err(error) = self.finish_implicit(wire).await {
            self.send_error(&error, Attempt::Running, wire)?;
        }
        self.finish(wire).await
    }

    async fn parse(
        &mut self,
        name: &str,
        text: &str,
        declared: Box<[u32]>,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        self.statements.check_free(name)?;
        let known = self.known_plan(text, &declared).filter(|_| !self.waits_for_commits());
        known.iter().for_each(|statement| self.announce(statement));
        let statement = match known {
            Some(statement) if self.lock_cached(&statement, wire).await? => statement,
            _ if name.is_empty() && declared.is_empty() => Box::pin(self.parse_unnamed(text, wire)).await?,
            _ => Box::pin(self.parse_anew(text, declared, wire)).await?,
        };
        if !name.is_empty() {
            sextant_resources::check_memory(name.len()).map_err(SqlError::from)?;
        }
        self.record_reply_about(statement.kind());
        self.is_unnamed_statement_new |= name.is_empty();
        self.statements.list(name, text, &statement, false);
        self.statements.put(name, statement);
        backend::parse_complete(&mut wire.out);
        Ok(())
    }

    /// Prepares the unnamed statement, which may share a plan if it has no parameters.
    async fn parse_unnamed(&mut self, text: &str, wire: &Wire) -> Result<Arc<Statement>, Failure> {
        let Some(template) = self.template_of(text) else {
            return self.parse_anew(text, Box::new([]), wire).await;
        };
        if let Some(statement) = self.with_shared_plan(text, &template, wire).await? {
            return Ok(statement);
        }
        let statement = self.parse_anew(text, Box::new([]), wire).await?;
        self.note_planned(&template, &statement).await?;
        Ok(statement)
    }

    pub(super) async fn parse_anew(
        &mut self,
        text: &str,
        declared: Box<[u32]>,
        wire: &Wire,
    ) -> Result<Arc<Statement>, Failure> {
        let mut parsed = self.derived.parse(text)?;
        if parsed.len() > 1 {
            return Err(SqlError::syntax("cannot insert multiple commands into a prepared statement").into());
        }
        let Some(one) = parsed.pop() else { return Ok(Arc::new(Statement::empty())) };
        self.check_allowed(&one.kind)?;
        self.await_commits(&one.kind, wire).await?;
        self.activity.mark_running(one.shown_source());
        let statement = self.statement_of(one, declared).await?;
        if statement.plan.is_some() {
            // Cache the plan for clients that parse the same text for every execution (pgbench -M extended, ORMs).
            self.plans.put(text, &statement);
        }
        Ok(statement)
    }

    async fn bind(&mut self, bind: &Bind<'_>, wire: &mut Wire) -> Result<(), Failure> {
        // A future that has nothing to do costs more than the test for that, here and below.
        let mut statement = match self.statements.has_unprepared() {
            true => self.prepared_statement(bind.statement, wire).await?,
            false => Arc::clone(self.statements.get(bind.statement)?),
        };
        self.check_allowed(statement.kind())?;
        self.record_reply_about(statement.kind());
        self.portals.check_free(bind.portal)?;
        if self.waits_for_commits() {
            self.await_commits(statement.kind(), wire).await?;
        }
        let is_new = bind.statement.is_empty() && std::mem::take(&mut self.is_unnamed_statement_new);
        let starts_now = is_new
            && bind.portal.is_empty()
            && self.is_query_on_replica(&statement)
            && statement.plan.as_ref().is_some_and(|plan| !plan.has_stale_settings(&self.context));
        let mut portal = if starts_now {
            Box::pin(self.start_on_replica(statement, |session, one| session.bound_portal(bind, one), wire))
                .await?
        } else {
            if statement.plan.as_ref().is_some_and(|plan| self.is_stale(plan)) {
                statement = self.replan_if_stale(bind.statement, statement).await?;
            }
            self.bound_portal(bind, &statement)?
        };
        if !bind.portal.is_empty() {
            sextant_resources::check_memory(bind.portal.len()).map_err(SqlError::from)?;
            Box::pin(self.open_portal(&mut portal, wire)).await?;
        }
        self.portals.put(bind.portal, portal);
        backend::bind_complete(&mut wire.out);
        Ok(())
    }

    fn bound_portal(&self, bind: &Bind<'_>, statement: &Arc<Statement>) -> SqlResult<Portal> {
        let parameters = self.decode_parameters(bind, statement)?;
        let columns = match &statement.plan {
            Some(plan) => plan.columns.len(),
            None => self.columns_of(statement).map_or(0, |columns| columns.len()),
        };
        let formats = Formats::read(bind.result_formats, columns, "result")?;
        let mut portal = Portal::new(statement, parameters, formats);
        portal.serial = self.block.serial;
        Ok(portal)
    }

    /// Decodes the parameter values of a Bind message, within the session's limits on time and memory.
    pub(super) fn decode_parameters(&self, bind: &Bind<'_>, statement: &Statement) -> SqlResult<Vec<Datum>> {
        if bind.parameters.is_empty()
            && bind.parameter_formats.is_empty()
            && statement.parameters().is_empty()
        {
            return Ok(Vec::new());
        }
        let view = statement.with_parameters().map(|plan| plan.local_catalog_snapshot());
        let names = NameResolver::new(view.as_deref().map(Arc::as_ref), &self.context.session().search_path)
            .for_role(self.context.role());
        let formatting = FormatContext { styles: &self.derived.styles, catalog: &names, began: self.began() };
        sextant_resources::interruptible(|| parameters(bind, statement, &self.derived, &formatting))?
    }

    /// Returns the statement, replanned if the catalog or the settings have changed. The result columns must stay the same,
    /// because the client already knows them.
    pub(super) async fn replan_if_stale(
        &mut self,
        name: &str,
        statement: Arc<Statement>,
    ) -> Result<Arc<Statement>, Failure> {
        let (Some(plan), Some(parsed)) = (&statement.plan, &statement.parsed) else {
            return Ok(statement);
        };
        if !self.is_stale(plan) {
            return Ok(statement);
        }
        if !statement.literals.is_empty() {
            let made = Box::pin(self.with_own_plan(parsed)).await?;
            made.plan.iter().try_for_each(|newer| plan.check_same_columns(newer))?;
            self.statements.put(name, Arc::clone(&made));
            return Ok(made);
        }
        // The parameters keep the types that were reported to the client.
        let types = plan.parameter_types_for_replanning();
        let newer = Box::pin(self.replan(parsed, &types, Some(plan))).await?;
        plan.check_same_result_columns(&newer)?;
        let (parsed, declared) = (Some(parsed.clone()), statement.declared.clone());
        let made = Arc::new(Statement { parsed, plan: Some(newer), declared, ..Statement::empty() });
        self.statements.put(name, Arc::clone(&made));
        Ok(made)
    }

    async fn describe_statement(&mut self, name: &str, wire: &mut Wire) -> Result<(), Failure> {
        let statement = self.prepared_statement(name, wire).await?;
        self.check_allowed(statement.kind())?;
        self.record_reply_about(statement.kind());
        self.is_unnamed_statement_new &= !name.is_empty();
        let statement = self.replan_if_stale(name, statement).await?;
        let own = statement.plan.iter().filter(|_| statement.literals.is_empty());
        let types: Vec<u32> = own.flat_map(|plan| plan.parameter_oids()).collect();
        if name.is_empty() {
            self.report_unnamed_description(&statement, &mut wire.out);
        }
        backend::parameter_description(&mut wire.out, types.into_iter());
        self.describe_columns(&statement, &Formats::Text, wire);
        Ok(())
    }

    fn describe_portal(&mut self, name: &str, wire: &mut Wire) -> SqlResult<()> {
        let portal = self.portals.get(name)?;
        self.check_allowed(portal.kind())?;
        self.describe_columns(&portal.statement, &portal.formats, wire);
        self.record_reply_about(Arc::clone(&portal.statement).kind());
        Ok(())
    }

    fn describe_columns(&self, statement: &Statement, formats: &Formats, wire: &mut Wire) {
        match self.columns_of(statement) {
            Some(columns) => rows::describe(&mut wire.out, &columns, formats),
            None => backend::no_data(&mut wire.out),
        }
    }

    async fn execute(&mut self, name: &str, limit: u64, wire: &mut Wire) -> Result<(), Failure> {
        // A portal that failed is gone, but its transaction block still decides the error.
        let taken = self.portals.take(name);
        self.check_allowed(taken.as_ref().map_or(&StatementKind::Query, |portal| portal.kind()))?;
        let mut portal = taken?;
        let statement = Arc::clone(&portal.statement);
        self.check_fits_response(statement.kind())?;
        self.announce(&statement);
        self.record_reply_about(statement.kind());
        let ran = match statement.kind() {
            StatementKind::Empty => {
                backend::empty_query(&mut wire.out);
                self.portals.put(name, portal);
                return Ok(());
            }
            StatementKind::CopyTo(_) => {
                PortalOutcome::Done(Box::pin(self.copy_out(&mut portal, wire)).await?)
            }
            _ if portal.cursor().is_some() => Box::pin(self.run_cursor(&mut portal, limit, wire)).await?,
            _ if portal.plan.is_some() => self.run_planned(&mut portal, limit, wire).await?,
            _ if matches!(portal.progress, Progress::Done) => {
                PortalOutcome::Done(super::run::finished(&portal)?)
            }
            kind => {
                if let Some(what) = kind.non_transactional_command_name()
                    && self.block.state == State::Implicit
                    && !self.block.only_planned
                {
                    return Err(super::utility::not_in_block(what).into());
                }
                let tag = Box::pin(self.run_utility(&portal, false, wire)).await?;
                portal.progress = Progress::Done;
                PortalOutcome::Done(tag)
            }
        };
        // COMMIT and ROLLBACK close all portals, including this one.
        if self.block.state != State::Idle {
            self.portals.put(name, portal);
        }
        self.send_pending_notices(wire);
        self.check_response(wire)?;
        match ran {
            PortalOutcome::Done(tag) => {
                self.report_completion(false, &mut wire.out);
                complete(statement.kind(), Some(tag), wire);
            }
            PortalOutcome::Suspended => backend::portal_suspended(&mut wire.out),
        }
        if wire.needs_flush() { self.guard.send(wire).await } else { Ok(()) }
    }
}

fn parameters(
    bind: &Bind<'_>,
    statement: &Statement,
    derived: &DerivedSettings,
    formatting: &FormatContext<'_>,
) -> SqlResult<Vec<Datum>> {
    let types = statement.parameters();
    if bind.parameters.len() != types.len() {
        let (got, name, needed) = (bind.parameters.len(), bind.statement, types.len());
        return Err(SqlError::new(
            codes::PROTOCOL_VIOLATION,
            format!(
                "bind message supplies {got} parameters, but prepared statement \"{name}\" requires {needed}"
            ),
        ));
    }
    let formats = Formats::read(bind.parameter_formats, types.len(), "parameter")?;
    let mut values = Vec::with_capacity(types.len());
    for bytes in bind.parameters.iter() {
        let Some(bytes) = bytes else {
            values.push(Datum::Null);
            continue;
        };
        let (ty, is_binary) = (types[values.len()], formats.binary(values.len()));
        let decode = |bytes: &[u8]| match is_binary {
            true => decode_binary(bytes, ty, formatting),
            false => decode_text(utf8(bytes)?, ty, formatting),
        };
        values.push(match derived.encoding {
            CopyEncoding::Utf8 => decode(bytes)?,
            other => decode(&decode_value(bytes, is_binary, ty, (formatting.catalog, other))?)?,
        });
    }
    Ok(values)
}

fn utf8(bytes: &[u8]) -> SqlResult<&str> {
    std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0')).ok_or_else(|| {
        SqlError::new(
            sqlstate::CHARACTER_NOT_IN_REPERTOIRE,
            "invalid byte sequence for encoding \"UTF8\" in a parameter",
        )
    })
}
