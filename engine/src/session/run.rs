//! Runs a planned statement: starts its transaction, sends its rows and finishes it.

use std::borrow::Cow;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use sextant_sql::{
    CopyEncoding, IsolationLevel, ParsedStatement, PreparedPlan, RowBatch, SessionContext, StatementKind,
};
use sextant_tables::yielding;
use sextant_values::{Datum, FormatSettings, SqlError, SqlResult, sqlstate};

use super::block::State;
use super::consistency::Consistency;
use super::guard::Client;
use super::offers::RouteReads;
use super::portal::{Portal, Progress, Running, Statement};
use super::slow::Part;
use super::{Failure, Session, StatementLog, metrics, report, rows};
use crate::wire::{Keepalive, Wire};

/// A command tag: `INSERT 0 1`.
pub(super) type Tag = Cow<'static, str>;

/// The result of running a portal.
pub(super) enum PortalOutcome {
    /// The portal completed with this command tag.
    Done(Tag),
    /// The row limit was reached first.
    Suspended,
}

/// Values parsed from the settings. They are recomputed when a setting changes, not for each statement.
pub(super) struct DerivedSettings {
    pub(super) isolation: IsolationLevel,
    pub(super) read_only: bool,
    pub(super) deferrable: bool,
    pub(super) statement_timeout: Option<Duration>,
    pub(super) transaction_timeout: Option<Duration>,
    pub(super) lock_timeout: Option<Duration>,
    pub(super) idle_timeout: Option<Duration>,
    pub(super) idle_session_timeout: Option<Duration>,
    pub(super) client_check: Option<Duration>,
    pub(super) keepalive: Keepalive,
    /// Whether NOTICE messages are sent.
    notices: bool,
    /// Whether WARNING messages are sent.
    warnings: bool,
    pub(super) styles: FormatSettings,
    /// Whether backslashes are escapes in ordinary string literals (`standard_conforming_strings` is off).
    pub(super) backslashes: bool,
    /// The client encoding.
    pub(super) encoding: CopyEncoding,
    pub(super) consistency: Consistency,
    pub(super) route_reads: RouteReads,
}

impl DerivedSettings {
    pub(super) fn of(settings: &super::Settings) -> DerivedSettings {
        DerivedSettings {
            isolation: IsolationLevel::from_name(settings.get("default_transaction_isolation"))
                .unwrap_or(IsolationLevel::ReadCommitted),
            read_only: settings.get("default_transaction_read_only") == "on",
            deferrable: settings.get("default_transaction_deferrable") == "on",
            statement_timeout: settings.timeout("statement_timeout"),
            transaction_timeout: settings.timeout("transaction_timeout"),
            lock_timeout: settings.timeout("lock_timeout"),
            idle_timeout: settings.timeout("idle_in_transaction_session_timeout"),
            idle_session_timeout: settings.timeout("idle_session_timeout"),
            client_check: settings.timeout("client_connection_check_interval"),
            keepalive: Keepalive {
                idle: settings.get_seconds("tcp_keepalives_idle"),
                interval: settings.get_seconds("tcp_keepalives_interval"),
                count: settings.get_count("tcp_keepalives_count"),
                user_timeout: settings.timeout("tcp_user_timeout"),
            },
            notices: !matches!(settings.get("client_min_messages"), "warning" | "error"),
            warnings: settings.get("client_min_messages") != "error",
            styles: settings.format_settings(),
            backslashes: settings.get("standard_conforming_strings") == "off",
            encoding: CopyEncoding::from_name(settings.get("client_encoding")).unwrap_or(CopyEncoding::Utf8),
            consistency: Consistency::of(settings),
            route_reads: RouteReads::of(settings),
        }
    }

    /// Writes the notices that a running statement has queued, and returns whether it wrote any.
    pub(super) fn write_queued_notices(&self, context: &SessionContext, wire: &mut Wire) -> bool {
        let notices = context.take_notices();
        notices.iter().for_each(|notice| log_notice(context, notice.severity, &notice.fields));
        notices.iter().filter(|notice| self.write_notice(notice.severity, &notice.fields, wire)).count() > 0
    }

    /// Writes a notice and returns true, unless `client_min_messages` suppresses it.
    fn write_notice(&self, severity: &str, notice: &SqlError, wire: &mut Wire) -> bool {
        let wanted = match severity {
            _ if wire.omits_notices => false,
            // A routine queues LOG and DEBUG only if the client wants them.
            "INFO" | "LOG" | "DEBUG" => true,
            "WARNING" => self.warnings,
            _ => self.notices,
        };
        if wanted {
            report::write_notice(&mut wire.out, severity, notice);
        }
        wanted
    }

    /// Parses a client's query string into statements.
    pub(super) fn parse(&self, text: &str) -> SqlResult<Vec<ParsedStatement>> {
        if self.backslashes { sextant_sql::parse_with_backslashes(text) } else { sextant_sql::parse(text) }
    }
}

impl Session {
    /// Recomputes the derived settings if any setting has changed.
    pub(crate) fn refresh(&mut self) {
        self.context.changed_settings().settle();
        if self.settings.lock().generation() != self.settings_in_context {
            self.derive_settings();
        }
    }

    #[cold]
    fn derive_settings(&mut self) {
        let mut settings = self.settings.lock();
        settings.apply_reload(self.pooled.is_some());
        let since = std::mem::replace(&mut self.settings_in_context, settings.generation());
        if settings.has_only_request_changes_since(since) {
            return self.context.update_session_info(|session| settings.copy_identity_to(session));
        }
        self.plans.follow_settings(&settings);
        let before = std::mem::replace(&mut self.derived, DerivedSettings::of(&settings));
        self.has_stale_connection |=
            before.keepalive != self.derived.keepalive || before.encoding != self.derived.encoding;
        self.guard.account().set_limits(super::resources::limits(&settings));
        self.activity.set_application(settings.get("application_name"));
        let temp_file_bytes = StatementLog::update(&mut self.statement_log, &settings);
        self.guard.host().record_files_from(temp_file_bytes);
        self.stopwatch.switch(self.statement_log.is_some());
        self.settings.set_watched(self.statement_log.is_some());
        if self.block.txn.is_some() && settings.get("transaction_read_only") == "on" {
            // A function may have set `transaction_read_only`, so copy that setting to the transaction block.
            self.block.read_only = Some(true);
        }
        drop(settings);
        self.share_settings();
    }

    /// Begins a statement: ensures a transaction, sets the statement time and enforces read-only mode.
    pub(super) fn begin_statement(&mut self, kind: &StatementKind) -> SqlResult<()> {
        self.begin_planned(kind, None)
    }

    fn begin_planned(&mut self, kind: &StatementKind, plan: Option<&PreparedPlan>) -> SqlResult<()> {
        if matches!(kind, StatementKind::Lock) && !self.is_in_block() {
            let message = "LOCK TABLE can only be used in transaction blocks";
            return Err(SqlError::new(sqlstate::NO_ACTIVE_TRANSACTION, message));
        }
        // A transaction's first statement uses the transaction's start time, so only later statements read the clock.
        if !std::mem::take(&mut self.block.only_planned) && self.block.txn.is_some() {
            self.context.record_statement_start_time();
        }
        self.ensure_transaction()?;
        self.guard.account().forget_quick_calls();
        if self.read_only()
            && (self.db.is_replica() || !plan.is_some_and(PreparedPlan::modifies_only_temporary_tables))
        {
            let what = plan
                .and_then(PreparedPlan::write_command_name)
                .or_else(|| kind.write_command_name().map(str::to_owned));
            what.map_or(Ok(()), |what| Err(read_only(&what)))?;
        }
        let is_routine = matches!(kind, StatementKind::Call | StatementKind::Do);
        self.context.set_may_end_transaction(is_routine && !self.is_in_block() && !self.block.used);
        self.context.is_in_block = self.is_in_block() || self.block.used;
        self.block.used = true;
        if self.portals.has_named()
            || !self.context.cursors().is_empty()
            || self.block.txn.as_ref().is_some_and(sextant_sql::may_have_cursors)
        {
            let mut cursors = self.portals.cursors();
            cursors.extend(self.block.txn.iter().flat_map(sextant_sql::routine_cursors));
            self.context.set_cursors(cursors);
        }
        self.publish_transaction_settings();
        Ok(())
    }

    /// Applies the current read-only mode and lock timeout to the work that the transaction does next.
    pub(super) fn publish_transaction_settings(&mut self) {
        let read_only = self.read_only();
        if self.context.session().read_only != read_only {
            // Publish the read-only flag in the context, where statements inside functions check it.
            self.context.update_session_info(|session| session.read_only = read_only);
        }
        if let Some(txn) = self.block.txn.as_mut() {
            txn.use_session_lock_timeout();
        }
    }

    /// Begins a transaction before planning, to hold the locks that planning takes.
    fn begin_planning(&mut self) -> SqlResult<()> {
        if self.db.is_replica() {
            // A replica takes no locks, but literals such as 'today' need the start time.
            if self.block.txn.is_none() && !std::mem::replace(&mut self.block.has_start_time, true) {
                self.context.record_transaction_start_time();
            }
            return Ok(());
        }
        self.block.only_planned |= self.block.state == State::Idle;
        self.ensure_transaction()?;
        if let Some(txn) = self.block.txn.as_mut() {
            txn.use_session_lock_timeout();
        }
        Ok(())
    }

    /// Takes the locks of a cached plan. Returns false if the catalog has changed meanwhile, in which case the statement must be
    /// planned again.
    pub(super) async fn lock_cached(&mut self, statement: &Statement, wire: &Wire) -> SqlResult<bool> {
        let Some(plan) = &statement.plan else { return Ok(true) };
        self.begin_planning()?;
        let Some(txn) = self.block.txn.as_mut() else { return Ok(true) };
        let work = pin!(plan.lock(&self.db, txn));
        self.guard.run(wire, work).await
    }

    /// Plans a statement and locks its tables, so that the plan stays valid until the transaction ends.
    pub(super) async fn plan(
        &mut self,
        parsed: &sextant_sql::ParsedStatement,
        declared: &[u32],
    ) -> SqlResult<Arc<PreparedPlan>> {
        self.replan(parsed, declared, None).await
    }

    /// Plans a statement. `stale` is its previous plan, if it is a prepared statement.
    pub(super) async fn replan(
        &mut self,
        parsed: &ParsedStatement,
        declared: &[u32],
        stale: Option<&PreparedPlan>,
    ) -> SqlResult<Arc<PreparedPlan>> {
        self.begin_planning()?;
        let first = stale.map(PreparedPlan::first_catalog);
        metrics::PLANS_MADE.inc();
        let start = self.stopwatch.start();
        let txn = self.block.txn.as_mut();
        let mut work =
            Box::pin(sextant_sql::prepare_again(&self.db, &self.context, txn, parsed, declared, first));
        let plan = self.guard.run_alone(work.as_mut()).await;
        drop(work);
        self.stopwatch.count(Part::Plan, start);
        plan
    }

    /// Starts executing a plan without pulling any rows.
    pub(super) fn start(
        &mut self,
        plan: &Arc<PreparedPlan>,
        kind: &StatementKind,
        parameters: Vec<Datum>,
    ) -> SqlResult<Running> {
        self.begin_planned(kind, Some(plan))?;
        Ok(self.running(plan, parameters))
    }

    #[inline]
    fn running(&self, plan: &Arc<PreparedPlan>, parameters: Vec<Datum>) -> Running {
        Running {
            execution: sextant_sql::Execution::new(self.local_db.clone(), &self.context, plan, parameters),
            batch: RowBatch::default(),
            next: 0,
        }
    }

    /// Takes the locks and the snapshot of a query, whose rows are pulled later.
    pub(super) async fn open(&mut self, running: &mut Running, wire: &Wire) -> SqlResult<()> {
        let lent = self.lend_cursors();
        let txn = self.block.txn.as_mut().ok_or_else(no_transaction)?;
        let opened = self.guard.run(wire, pin!(running.execution.open(txn))).await;
        self.follow_routines(lent);
        opened
    }

    /// Takes the snapshot of a portal's query, so that its rows do not depend on what runs between Bind and Execute.
    pub(super) async fn open_portal(&mut self, portal: &mut Portal, wire: &Wire) -> SqlResult<()> {
        let (Some(plan), Progress::Ready(parameters)) = (&portal.plan, &mut portal.progress) else {
            return Ok(());
        };
        if !matches!(portal.statement.kind(), StatementKind::Query) || plan.has_modifying_cte() {
            return Ok(());
        }
        let mut running = self.start(plan, &StatementKind::Query, std::mem::take(parameters))?;
        self.open(&mut running, wire).await?;
        self.end_statement();
        portal.progress = Progress::Running(Box::new(running));
        Ok(())
    }

    /// Pulls the next batch of rows, and returns false at the end. Yields regularly, even if all pages are cached.
    pub(super) async fn pull(&mut self, running: &mut Running, wire: &Wire) -> SqlResult<bool> {
        self.pull_for(running, Connection::Shared(wire)).await
    }

    async fn pull_for(&mut self, running: &mut Running, client: Connection<'_>) -> SqlResult<bool> {
        yielding::yield_if_due_amortized().await;
        self.guard.check()?;
        let lent = self.lend_cursors();
        let txn = self.block.txn.as_mut().ok_or_else(no_transaction)?;
        let (context, derived) = (&self.context, &self.derived);
        let write_notices = |wire: &mut Wire| derived.write_queued_notices(context, wire);
        let client = match client {
            Connection::Shared(wire) => Client::Watched(wire),
            Connection::Exclusive(wire) => Client::Notified(wire, &write_notices),
        };
        context.set_streams_notices(matches!(client, Client::Notified(..)));
        let batch = self.guard.run_for(client, pin!(running.execution.next_batch(txn))).await;
        context.set_streams_notices(false);
        self.follow_routines(lent);
        match batch? {
            Some(batch) => {
                running.batch = batch;
                running.next = 0;
                Ok(true)
            }
            None => Ok(false),
        }
    }

    /// Runs a planned statement's portal and writes at most `limit` rows (0 for all) to the write buffer.
    pub(super) async fn run_planned(
        &mut self,
        portal: &mut Portal,
        limit: u64,
        wire: &mut Wire,
    ) -> Result<PortalOutcome, Failure> {
        let plan = portal.plan.as_ref().ok_or_else(no_transaction)?;
        let mut running = match std::mem::replace(&mut portal.progress, Progress::Done) {
            Progress::Ready(parameters) => {
                self.begin_planned(portal.kind(), Some(plan))?;
                Box::new(self.running(plan, parameters))
            }
            Progress::Running(mut running) => {
                running.execution.continue_as(&self.context);
                running
            }
            Progress::Cursor(_) => {
                return Err(SqlError::internal("cannot run a cursor as a statement").into());
            }
            Progress::Done => return finished(portal).map(PortalOutcome::Done).map_err(Failure::Sql),
        };
        let sent = self.send(&mut running, portal, limit, wire).await;
        // Send the notices even if the statement failed afterwards.
        self.notices(&mut running, wire);
        let sent = sent?;
        metrics::ROWS.inc_by(portal.sent);
        // The statement can end even if the portal is only suspended, because the portal holds its own
        // snapshot.
        self.end_statement();
        match sent {
            Sent::All => {
                let count = match portal.kind() {
                    // The count covers this Execute only, not the portal's whole life.
                    StatementKind::Query => portal.sent,
                    _ => running.execution.count(),
                };
                Ok(PortalOutcome::Done(running.execution.command_tag_with(count)))
            }
            Sent::Limit => {
                portal.progress = Progress::Running(running);
                Ok(PortalOutcome::Suspended)
            }
        }
    }

    async fn send(
        &mut self,
        running: &mut Running,
        portal: &mut Portal,
        limit: u64,
        wire: &mut Wire,
    ) -> Result<Sent, Failure> {
        portal.sent = 0;
        loop {
            // The rows of a batch may share one large value, so the buffer is also flushed between them.
            if running.next < running.batch.len() {
                let formatting = running.execution.formatting();
                let how = (&formatting, self.derived.encoding);
                let mut count = running.batch.len() - running.next;
                if limit > 0 {
                    count = count.min(usize::try_from(limit - portal.sent).unwrap_or(usize::MAX));
                }
                let wanted = (&running.batch, running.next..running.next + count);
                let written =
                    rows::write_until_full(&mut wire.out, wanted, portal.columns(), &portal.formats, how)?;
                running.next += written;
                portal.sent += written as u64;
                if limit > 0 && portal.sent == limit {
                    // Like PostgreSQL, suspend at the limit without checking for more rows.
                    return Ok(Sent::Limit);
                }
            }
            if wire.needs_flush() {
                let start = self.stopwatch.start();
                self.guard.send(wire).await?;
                self.stopwatch.count(Part::Client, start);
            }
            if running.next < running.batch.len() {
                yielding::yield_if_due().await;
                self.guard.check()?;
            } else if running.execution.is_exhausted()
                || !self.pull_for(running, Connection::Exclusive(wire)).await?
            {
                return Ok(Sent::All);
            }
        }
    }

    /// Ends the statement, so that an idle READ COMMITTED transaction holds no snapshot.
    pub(super) fn end_statement(&mut self) {
        if let Some(txn) = self.block.txn.as_mut() {
            txn.end_statement();
        }
    }

    /// Sends the notices that the statement has raised.
    pub(super) fn notices(&mut self, running: &mut Running, wire: &mut Wire) {
        if !running.execution.has_notices() {
            return;
        }
        for notice in running.execution.take_notices() {
            self.notify(notice.severity, &notice.fields, wire);
        }
    }

    /// Sends the notices that were raised outside a planned statement, as by FETCH, COPY or a deferred trigger.
    pub(super) fn send_pending_notices(&self, wire: &mut Wire) {
        if !self.context.has_notices() {
            return;
        }
        for notice in self.context.take_notices() {
            self.notify(notice.severity, &notice.fields, wire);
        }
    }

    /// Sends a notice if `client_min_messages` allows its severity. INFO is always sent.
    pub(super) fn notify(&self, severity: &str, notice: &SqlError, wire: &mut Wire) {
        log_notice(&self.context, severity, notice);
        self.derived.write_notice(severity, notice, wire);
    }
}

/// Offers a notice to the server log. One with a context comes from RAISE, which has done so already.
fn log_notice(context: &SessionContext, severity: &str, notice: &SqlError) {
    if let Some(log) = context.server_log().filter(|_| notice.context.is_none()) {
        log.notice(severity, notice, None);
    }
}

/// A statement's access to its connection. With exclusive access, it sends its notices as they arise.
enum Connection<'a> {
    Shared(&'a Wire),
    Exclusive(&'a mut Wire),
}

enum Sent {
    All,
    Limit,
}

/// Returns the result of executing a portal that has already completed.
pub(super) fn finished(portal: &Portal) -> SqlResult<Tag> {
    match portal.kind() {
        StatementKind::Query | StatementKind::Explain(_) => Ok(Cow::Borrowed("SELECT 0")),
        _ => {
            Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, "portal cannot be run: it has been run already"))
        }
    }
}

fn no_transaction() -> SqlError {
    SqlError::internal("the statement has no plan or no transaction")
}

fn read_only(name: &str) -> SqlError {
    let message = format!("cannot execute {name} in a read-only transaction");
    SqlError::new(sqlstate::READ_ONLY_TRANSACTION, message)
}
