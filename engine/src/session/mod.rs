//! A client session: the transaction block, prepared statements, portals, settings and COPY.
//!
//! | file | purpose |
//! | --- | --- |
//! | [`Session`] (here) | handles one message and buffers the response |
//! | `block`, `savepoint` | the transaction block and its savepoints |
//! | `simple`, `extended` | the two query protocols |
//! | `function_call` | fast-path function calls by OID |
//! | `portal`, `run`, `rows` | binds and runs statements, and writes their rows |
//! | `utility`, `cursors`, `settings` | utility statements, cursors and settings |
//! | `copy_in`, `copy_out`, `copy` | COPY |
//! | `channels` | LISTEN and NOTIFY |
//! | `encoding`, `binary_text` | client encodings other than UTF-8 |
//! | `plans` | the plan cache, keyed by statement text |
//! | `guard`, `interrupt`, `resources` | timeouts, cancellation and memory limits |
//! | `report`, `codes`, `metrics` | errors, SQLSTATEs, counters |
//! | `log`, `slow`, `audit` | the server log, the times of slow statements, and auditing |
//! | `alter_system` | ALTER SYSTEM |
//! | `lock_waits` | the time limits and the log of lock waits |
//! | `consistency` | waits for commits before reading on a replica |
//! | `shared_plans` | runs statements that differ only in their literals with one plan |
//! | `replica_start` | starts queries on a replica |
//! | `replication` | the commands of the replication protocol |
//! | `background` | statements without a client, for the workers of subscriptions |
//! | `renames` | follows the renames of the session's roles and database |
//! | `travel` | time travel (`sextant.as_of`) |
//! | `routed` | reports session state to a router, so that it can move the session |
//! | `outcomes` | tells a router what has committed, so that it can answer an interrupted request |
//! | `pooled` | switches between the clients of a router's pool |
//! | `offers` | runs the reads that a router offers to a replica |
//! | `response_limit` | limits the replies for a router's HTTP clients |
//!
//! Invariants: ReadyForQuery reports the true transaction status. A commit is answered only when it is durable on a write quorum,
//! or with an error that says its outcome is unknown. After an error in the extended protocol, messages are skipped until Sync.
//! Data that can be streamed is never buffered in full.

mod alter_system;
mod audit;
mod background;
mod binary_text;
mod block;
mod channels;
pub mod codes;
mod consistency;
mod copy;
mod copy_in;
mod copy_out;
mod cursors;
mod encoding;
mod extended;
mod function_call;
mod guard;
mod interrupt;
mod lock_waits;
mod log;
mod metrics;
mod offers;
mod outcomes;
pub(crate) mod panics;
mod plans;
mod pooled;
mod portal;
mod renames;
mod replica_start;
mod replication;
pub mod report;
mod resources;
mod response_limit;
mod routed;
mod rows;
mod run;
mod savepoint;
mod settings;
mod shared_plans;
mod simple;
mod slow;
mod timeouts;
mod travel;
mod two_phase;
mod utility;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use self::settings::canonical_reported;
pub use self::settings::{check_session_default, conf_line};
use block::Block;
use bytes::BytesMut;
use channels::Mailbox;
pub use channels::NotificationHub;
pub(crate) use channels::{RelayMessage, Tap, Upstream};
use guard::Guard;
pub use interrupt::{Interrupt, TerminationReason};
use log::{Attempt, SessionLog, StatementLog};
pub(crate) use log::{Refusal, log_refusal};
pub(crate) use metrics::register as register_metrics;
use plans::Plans;
use portal::{Portals, Statements};
pub use report::Failure;
pub(crate) use resources::accounted;
use routed::Routed;
use run::DerivedSettings;
use settings::SharedSettings;
pub use settings::{SERVER_VERSION, Settings};
pub(crate) use settings::{SettingsLoader, printable_ascii};
use sextant_resources::sync::LocalArc;
use sextant_sql::{AuditTrail, CopyEncoding, Database, LoginInfo, SessionContext, Sessions, SettingSource};
use sextant_tables::stats::DatabaseCounter;
use sextant_tables::txn::{LockWaitReporter, Transaction};
use sextant_values::{SqlError, SqlResult, sqlstate};
use slow::{Part, Stopwatch};
use travel::Travel;

use crate::server::activity::Activity;
use crate::wire::backend::TransactionStatus;
use crate::wire::frontend::{FrontendMessage, MessageError};
use crate::wire::{EncodingConverter, Frame, Wire, backend, frontend};

/// How long a closing session waits for its temporary tables to be dropped.
const TEMP_TABLE_DROP_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether the connection continues after a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flow {
    /// Wait for the next message.
    Continue,
    /// The client sent Terminate.
    End,
}

/// The state of one client session.
pub struct Session {
    db: Arc<Database>,
    /// The reference to `db` that statements clone.
    local_db: LocalArc<sextant_sql::OpenDatabase>,
    context: SessionContext,
    settings: Arc<SharedSettings>,
    /// The value of `Settings::generation` when the settings were last copied into `context`.
    settings_in_context: u64,
    /// The catalog's version and the database's rename count when the session last looked up its own names.
    names_version: Option<(u64, u64)>,
    guard: Guard,
    block: Block,
    derived: DerivedSettings,
    statements: Statements,
    portals: Portals,
    plans: Plans,
    mailbox: Arc<Mailbox>,
    /// Whether messages are being skipped until Sync, after an error in the extended protocol.
    skipping: bool,
    /// Whether the unnamed statement has been neither described nor bound, so that the client cannot know its columns.
    is_unnamed_statement_new: bool,
    /// The session's pg_stat_activity record.
    activity: Arc<Activity>,
    wait_reporter: Option<Arc<dyn LockWaitReporter>>,
    stopwatch: Stopwatch,
    log: Arc<SessionLog>,
    /// Present while a setting asks to log statements.
    statement_log: Option<Box<StatementLog>>,
    /// Whether the keepalive or encoding settings have changed since the connection was configured.
    has_stale_connection: bool,
    /// Where ALTER SYSTEM stores the settings of the server.
    auto_conf_file: Option<Arc<std::path::Path>>,
    /// The time travel state (`sextant.as_of`).
    travel: Travel,
    /// The state last reported to a router, if one requested reports.
    routed: Option<Box<Routed>>,
    /// The receipt of a router's session.
    outcomes: Option<Box<outcomes::Outcomes>>,
    /// The state of a connection that belongs to a router's pool.
    pooled: Option<Box<pooled::Pooled>>,
    offers: offers::Offers,
    response_limit: Option<response_limit::ResponseLimit>,
    /// Whether an extended-protocol sequence has started and awaits its Sync.
    in_cycle: bool,
    /// The state of a replication connection.
    replication: Option<Box<replication::ReplicationState>>,
}

impl Session {
    /// Creates a session for `user` in `database`, with the process ID `process`.
    #[must_use]
    pub fn new(
        db: Arc<Database>,
        user: &str,
        database: &str,
        process: i32,
        interrupt: Arc<Interrupt>,
        hub: Arc<NotificationHub>,
    ) -> Session {
        let mut context = SessionContext::new(user, database);
        context.update_session_info(|session| {
            session.backend_pid = process;
            session.in_recovery = db.is_replica();
        });
        let settings = Arc::<SharedSettings>::default();
        context.set_advisory_locks(lock_waits::new_session_locks(&db, &settings));
        settings.lock().set_server_setting("session_authorization", user);
        settings.lock().set_volume_version(db.catalog.view(None).postgres_version());
        if db.is_replica() {
            // Clients use this setting to distinguish a replica from the writer.
            settings.lock().set_server_setting("in_hot_standby", "on");
        }
        context.set_settings(settings.clone());
        let log = Arc::new(SessionLog::new(settings.clone(), process, user, database));
        context.set_server_log(log.clone());
        let derived = DerivedSettings::of(&settings.lock());
        let mailbox = Mailbox::new(hub, db.catalog.view(None).current_database_oid(), process);
        let mailbox = Arc::new(if db.is_replica() { mailbox.on_replica() } else { mailbox });
        context.set_channels(mailbox.clone());
        Session {
            mailbox,
            statements: Statements::listed_in(context.prepared_statements()),
            guard: Guard::new(interrupt, Arc::clone(db.txns.pool().store()), context.cancel_trap().clone()),
            context,
            local_db: LocalArc::of(&db),
            db,
            settings,
            settings_in_context: u64::MAX,
            names_version: None,
            block: Block::default(),
            derived,
            portals: Portals::default(),
            plans: Plans::default(),
            skipping: false,
            is_unnamed_statement_new: false,
            activity: Arc::default(),
            wait_reporter: None,
            stopwatch: Stopwatch::default(),
            log,
            statement_log: None,
            auto_conf_file: None,
            has_stale_connection: false,
            travel: Travel::default(),
            routed: None,
            outcomes: None,
            pooled: None,
            offers: offers::Offers::default(),
            response_limit: None,
            in_cycle: false,
            replication: None,
        }
    }

    /// Records the server address that the client connected to.
    pub fn set_server_address(&mut self, server: Option<SocketAddr>) {
        if let Some(address) = server {
            self.set_server_setting("port", &address.port().to_string());
        }
        self.context.update_session_info(|session| session.server = server);
    }

    pub(crate) fn database_oid(&self) -> u32 {
        self.db.catalog.view(None).current_database_oid()
    }

    /// Records who the client is. The audit log shows an identity that `is_provided` in place of the role.
    pub(crate) fn set_login_identity(&mut self, identity: sextant_sql::LoginIdentity, is_provided: bool) {
        if is_provided {
            self.activity.set_provided_identity(identity.system_user.clone());
        }
        self.context.set_login_identity(identity);
    }

    /// Sets a server-defined setting, such as `ssl`.
    pub fn set_server_setting(&mut self, name: &str, value: &str) {
        self.settings.lock().set_server_setting(name, value);
    }

    /// Assigns the authenticated role to the session and applies that role's settings.
    ///
    /// # Errors
    /// 28000 if the role may not log in.
    pub fn log_in(&mut self, login: &LoginInfo) -> SqlResult<()> {
        login.check_can_login()?;
        sextant_sql::check_connect_privilege(&self.db, login.role)?;
        self.context.apply_login(login);
        let mut settings = self.settings.lock();
        settings.register_role(&login.name, login.identity());
        settings.set_server_setting("session_authorization", &login.name);
        settings.set_server_setting("is_superuser", if login.superuser { "on" } else { "off" });
        drop(settings);
        let view = self.catalog_snapshot();
        for (name, value) in &login.settings {
            // The privilege for a superuser-only setting was checked when it was stored.
            let allowed = match self.context.is_superuser_only(name) {
                true => Ok(()),
                false => self.check_role_setting(name, value),
            };
            let source = login.setting_source(&view, name);
            let applied = allowed.and_then(|()| self.settings.lock().apply_initial(name, value, source));
            // A stored setting may have become invalid. The session then starts without it.
            if let Err(error) = applied {
                tracing::warn!(role = login.name, setting = name, %error, "ignoring an invalid role setting");
            }
        }
        Ok(())
    }

    /// Sets the record in which the session publishes its activity.
    pub fn set_activity(&mut self, activity: Arc<Activity>) {
        activity.count_in(self.db.txns.stats().clone());
        self.activity = activity;
        self.publish_lock_owner();
    }

    /// Counts the errors that `pg_stat_database` shows.
    fn count_error(&self, error: &SqlError) {
        let counter = match error.sqlstate {
            sqlstate::DEADLOCK => DatabaseCounter::Deadlocks,
            sqlstate::SERIALIZATION_FAILURE if self.db.is_replica() => DatabaseCounter::Conflicts,
            _ => return,
        };
        self.db.txns.stats().add(counter, 1);
    }

    /// Sets the audit trail for the session's catalog changes.
    pub fn set_audit_trail(&mut self, trail: Arc<dyn AuditTrail>) {
        self.context.set_audit_trail(trail);
    }

    /// Gives the session access to the engine's other sessions.
    pub fn set_session_registry(&mut self, sessions: Arc<dyn Sessions>) {
        self.report_lock_waits(sessions.clone());
        self.context.set_sessions(sessions);
    }

    /// Returns the number of locks that the transaction block holds, or `None` outside a block.
    #[must_use]
    pub fn transaction_lock_count(&self) -> Option<usize> {
        let locks = || self.block.txn.as_ref().map_or(0, Transaction::lock_count);
        self.block.is_explicit().then(locks)
    }

    /// Whether the session is in a transaction block or in an extended-protocol sequence that awaits Sync.
    #[must_use]
    pub fn is_in_block_or_pipeline(&self) -> bool {
        self.block.is_explicit() || self.in_cycle
    }

    /// Whether a message is a Sync that only requests ReadyForQuery. It is answered even if the session must end, because drivers
    /// treat a COMMIT as failed until they receive ReadyForQuery.
    pub(crate) fn is_bare_sync(&self, frame: &Frame) -> bool {
        frame.tag == b'S' && self.in_cycle && self.block.txn.is_none()
    }

    /// Applies a setting from the startup packet.
    ///
    /// # Errors
    /// 42704, 22023 or 55P02, in which case the session is refused.
    pub fn apply_startup_setting(&mut self, name: &str, value: &str) -> SqlResult<()> {
        self.check_role_setting(name, value)?;
        self.settings.lock().apply_startup_setting(name, value)
    }

    /// Sets the initial value of a setting without checking the privileges of the session's role.
    pub(crate) fn apply_server_default(&mut self, name: &str, value: &str) -> SqlResult<()> {
        self.settings.lock().apply_initial(name, value, SettingSource::Override)
    }

    /// Warns a client whose user name is no role that it is a superuser.
    pub(crate) fn warn_if_unlisted(&mut self, wire: &mut Wire) {
        self.refresh();
        let session = self.context.session();
        // A replica of a writer that stores no roles lists none, not even the bootstrap superuser.
        if session.is_unlisted && self.db.catalog.view(None).roles().next().is_some() {
            let message = format!("role \"{}\" does not exist, so this session is a superuser", session.user);
            let warning = SqlError::new(sqlstate::WARNING, message)
                .detail("Authentication is not configured, so any user name is accepted.")
                .hint("Create the role, or set a password for a superuser to turn authentication on.");
            self.notify("WARNING", &warning, wire);
        }
    }

    /// If `setting` is `role` or `session_authorization`, checks that the session may assume that role.
    fn check_role_setting(&mut self, setting: &str, value: &str) -> SqlResult<()> {
        let txn = self.block.txn.as_mut();
        if let Some(identity) = sextant_sql::resolve_identity(&self.db, &self.context, txn, setting, value)? {
            self.settings.lock().register_role(value, identity);
        }
        Ok(())
    }

    /// Writes the messages that follow authentication: the reported settings and the first ReadyForQuery.
    pub fn write_startup_response(&mut self, out: &mut BytesMut) {
        self.refresh();
        // The caller configures the connection before the first message.
        self.has_stale_connection = false;
        self.start_router_reports();
        self.ready(out);
    }

    /// Returns a future that completes when there are notifications for the client.
    pub fn wait_for_notifications(&self) -> impl Future<Output = ()> + Send + use<> {
        let mailbox = Arc::clone(&self.mailbox);
        async move { mailbox.wait_for_notification().await }
    }

    /// Whether notifications may be sent now, which is only outside a transaction block.
    #[must_use]
    pub fn can_send_notifications(&self) -> bool {
        self.block.status() == TransactionStatus::Idle
    }

    /// Writes the pending notifications to `out`. Those that cannot be read from their file stay pending.
    pub fn write_notifications(&self, out: &mut BytesMut) {
        (0..self.mailbox.part_count()).try_for_each(|_| self.write_some_notifications(out)).ok();
    }

    /// Writes a bounded part of the pending notifications to `out`. A failure ends the session, so that the client knows of the loss.
    pub(crate) fn write_some_notifications(&self, out: &mut BytesMut) -> Result<(), Failure> {
        self.mailbox.write_part(out, |out| self.report_position(out)).map_err(Failure::Fatal)
    }

    /// Writes the pending notifications, and sends them as the buffer fills.
    async fn send_notifications(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        for _ in 0..self.mailbox.part_count() {
            self.write_some_notifications(&mut wire.out)?;
            self.guard.send_if_full(wire).await?;
            sextant_tables::yielding::yield_if_due().await;
        }
        Ok(())
    }

    /// Applies the session's keepalive and encoding settings to a new connection.
    pub fn configure_connection(&self, wire: &mut Wire) {
        wire.set_keepalive(&self.derived.keepalive);
        self.recode(wire);
    }

    fn recode(&self, wire: &mut Wire) {
        let encoding = self.derived.encoding;
        let recode = move |messages: &[u8], out: &mut BytesMut| {
            encoding::encode_messages(messages, encoding, out);
        };
        wire.set_encoding_converter(
            (encoding != CopyEncoding::Utf8).then(|| Box::new(recode) as EncodingConverter),
        );
    }

    /// Closes the session and rolls back any open transaction.
    pub fn close(&mut self) {
        self.rollback();
        self.return_to_present();
        self.replication = None;
        self.db.changes.log.drop_temporary_slots(self.context.session().backend_pid);
    }

    /// Drops a closed session's temporary tables. Tables that cannot be dropped now are dropped at the next engine start.
    pub async fn drop_temporary_tables(&mut self) {
        let dropped = sextant_sql::drop_temporary_tables(&self.db, &self.context);
        if let Ok(Err(error)) = tokio::time::timeout(TEMP_TABLE_DROP_TIMEOUT, dropped).await {
            tracing::warn!(%error, "could not drop temporary tables; they will be dropped at the next engine start");
        }
    }

    /// Handles one message. The response is buffered in `wire` and flushed when the protocol requires it.
    ///
    /// # Errors
    /// A failure that ends the connection. Statement errors are sent to the client instead.
    pub async fn handle(&mut self, frame: Frame, wire: &mut Wire) -> Result<Flow, Failure> {
        if self.settings.is_watched() {
            return Box::pin(self.handle_logged(frame, wire)).await;
        }
        let is_last = matches!(frame.tag, b'Q' | b'S');
        let flow = self.answer(&frame, wire).await?;
        if is_last {
            sextant_node::statement::reset_id();
        }
        Ok(flow)
    }

    async fn answer(&mut self, frame: &Frame, wire: &mut Wire) -> Result<Flow, Failure> {
        let tag = frame.tag;
        if tag == sextant_node::client_switch::TAG && (self.pooled.is_some() || self.reports_outcomes()) {
            return self.switch_client(&frame.body, wire);
        }
        if tag == sextant_node::router_protocol::LISTINGS_TAG && self.statements.reports_listings {
            self.restore_listings(&frame.body);
            return Ok(Flow::Continue);
        }
        if tag == sextant_node::router_protocol::COMMIT_POSITION_TAG && self.reports_outcomes() {
            return self.set_commit_position(&frame.body);
        }
        if tag == sextant_node::router_protocol::Offer::TAG && self.context.takes_offers() {
            return self.take_offer(&frame.body);
        }
        if tag == sextant_node::router_protocol::IDENTITY_TAG && self.pooled.is_some() {
            return self.switch_identity(&frame.body);
        }
        let converted = match self.derived.encoding {
            CopyEncoding::Utf8 => None,
            other => match encoding::decode_frame(frame.clone(), other) {
                Ok(converted) => Some(converted),
                Err(error) => return Box::pin(self.refuse_frame(tag, &error, wire)).await,
            },
        };
        let frame = converted.as_ref().unwrap_or(frame);
        let message = match frontend::decode(frame.tag, &frame.body) {
            Ok(message) => message,
            Err(error) => return Box::pin(self.handle_decode_error(frame.tag, error, wire)).await,
        };
        if self.portals.is_unnamed_ready() && !self.skipping && delays_unnamed_portal(&message) {
            Box::pin(self.open_unnamed_portal(wire)).await?;
        }
        match &message {
            FrontendMessage::Query(_) | FrontendMessage::FunctionCall(_) if self.skipping => {}
            FrontendMessage::Query(sql) => {
                Box::pin(self.simple_query(sql, wire)).await?;
            }
            FrontendMessage::Sync => {
                self.skipping = false;
                self.sync(wire).await?;
            }
            FrontendMessage::Terminate => return Ok(Flow::End),
            FrontendMessage::FunctionCall(call) => Box::pin(self.function_call(call, wire)).await?,
            FrontendMessage::Password => return Err(protocol_violation("unexpected authentication message")),
            // Ignore the rest of a failed COPY, which the client sent before it saw the error.
            FrontendMessage::CopyData(_) | FrontendMessage::CopyDone | FrontendMessage::CopyFail(_) => {}
            _ if self.skipping => {}
            FrontendMessage::Flush => wire.flush().await?,
            message => {
                self.in_cycle = true;
                self.begin_request();
                match self.extended(message, wire).await {
                    Ok(()) => {}
                    Err(Failure::Sql(error)) => {
                        Box::pin(self.fail_pipeline(&error, Attempt::Message(frame), wire)).await?;
                    }
                    Err(failure) => return Err(failure),
                }
            }
        }
        Ok(Flow::Continue)
    }

    /// Reports an error, and skips the messages up to the next Sync.
    async fn fail_pipeline(
        &mut self,
        error: &SqlError,
        attempt: Attempt<'_>,
        wire: &mut Wire,
    ) -> Result<(), Failure> {
        self.skipping = true;
        self.send_error(error, attempt, wire)?;
        // Send the error now, because a client that uses Flush instead of Sync is waiting for it.
        Ok(wire.flush().await?)
    }

    /// Takes the snapshot of the unnamed portal. Bind leaves that to Execute, which nearly always follows at once.
    async fn open_unnamed_portal(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        let mut portal = self.portals.take("")?;
        self.restart_statement_timeout();
        if let Err(error) = self.open_portal(&mut portal, wire).await {
            let text = portal.statement.parsed.as_ref().map(|parsed| Arc::clone(parsed.shown_source()));
            let attempt = text.as_deref().map_or(Attempt::Unknown, Attempt::Text);
            return self.fail_pipeline(&error, attempt, wire).await;
        }
        self.portals.put("", portal);
        Ok(())
    }

    /// Prepares for a new request: clears a stale cancel request, applies changed settings and starts the timeout.
    fn begin_request(&mut self) {
        self.block.has_start_time = false;
        self.guard.forget_cancel();
        self.settle_memory();
        self.follow_renames();
        self.refresh();
        self.restart_statement_timeout();
    }

    /// Handles a message that cannot be decoded. The session continues unless the message type is unknown.
    async fn handle_decode_error(
        &mut self,
        tag: u8,
        error: MessageError,
        wire: &mut Wire,
    ) -> Result<Flow, Failure> {
        let code = match error {
            MessageError::UnknownType(_) => return Err(protocol_violation(&error.to_string())),
            MessageError::Malformed(_) => codes::PROTOCOL_VIOLATION,
            MessageError::Encoding(_) => sqlstate::CHARACTER_NOT_IN_REPERTOIRE,
        };
        self.refuse_frame(tag, &SqlError::new(code, error.to_string()), wire).await
    }

    async fn refuse_frame(&mut self, tag: u8, error: &SqlError, wire: &mut Wire) -> Result<Flow, Failure> {
        if !self.skipping {
            self.send_error(error, Attempt::Unknown, wire)?;
            self.skipping = !matches!(tag, b'Q' | b'F');
        }
        if tag == b'S' || !self.skipping {
            self.finish(wire).await?;
        }
        Ok(Flow::Continue)
    }

    /// Logs the error, sends it to the client and fails the transaction.
    fn send_error(&mut self, error: &SqlError, attempt: Attempt<'_>, wire: &mut Wire) -> Result<(), Failure> {
        // A deferred trigger may have raised notices before it failed the commit.
        self.send_pending_notices(wire);
        if self.guard.take_panic() {
            // The state that a savepoint would restore cannot be trusted.
            self.block.savepoints.clear();
        }
        self.fail();
        if let Some(declining) = self.declining_error(error).filter(|_| self.guard.ended().is_none()) {
            self.report_block(&mut wire.out);
            report::write_unreported_error(&mut wire.out, "ERROR", &declining);
            return Ok(());
        }
        self.count_error(error);
        let cause = error.is_unspecified_interrupt().then(|| self.guard.check().err()).flatten();
        let error = cause.as_ref().unwrap_or(error);
        if error.sqlstate == sqlstate::QUERY_CANCELED
            && let Some(expired) = self.expired_transaction()
        {
            return Err(Failure::Fatal(expired));
        }
        if let Some(end) = self.engine_end_behind(error) {
            return Err(Failure::Fatal(end.error()));
        }
        self.report_block(&mut wire.out);
        // Drivers report the last error before ReadyForQuery. So after a commit with an unknown outcome, termination is postponed
        // until ReadyForQuery is sent.
        let is_unknown = error.sqlstate == codes::TRANSACTION_RESOLUTION_UNKNOWN;
        let end = self.guard.ended().filter(|end| !end.can_finish_statement() && !is_unknown);
        if end != Some(TerminationReason::Terminate) {
            self.log_error("ERROR", error, attempt);
            report::write_error(&mut wire.out, "ERROR", error);
        }
        end.map_or(Ok(()), |end| Err(Failure::Fatal(end.error())))
    }

    fn ready(&mut self, out: &mut BytesMut) {
        self.settings.lock().report_changed_parameters(|name, value| {
            if name == "application_name" {
                self.activity.set_application(value);
            }
            backend::parameter_status(out, name, value);
        });
        self.report_placement(out);
        self.report_to_router(out);
        self.report_request_end(out);
        backend::ready_for_query(out, self.block.status());
    }

    /// Writes ReadyForQuery and flushes the response.
    async fn finish(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        (self.skipping, self.in_cycle) = (false, false);
        self.refresh();
        if self.has_stale_connection {
            self.has_stale_connection = false;
            self.configure_connection(wire);
        }
        self.send_pending_notices(wire);
        if self.can_send_notifications() && self.mailbox.part_count() > 0 {
            Box::pin(self.send_notifications(wire)).await?;
        }
        self.renew_receipt(false, &mut wire.out);
        if self.outcomes.is_some() {
            self.await_reportable_ids().await;
        }
        self.ready(&mut wire.out);
        self.response_limit.iter_mut().for_each(|limit| limit.start = wire.bytes_written());
        // Update the activity before the flush, because the client may immediately query it from another session.
        self.activity.mark_waiting(self.transaction_lock_count(), self.block.state == block::State::Failed);
        let start = self.stopwatch.start();
        wire.flush().await?;
        self.stopwatch.count(Part::Client, start);
        Ok(())
    }
}

fn protocol_violation(message: &str) -> Failure {
    Failure::Fatal(SqlError::new(codes::PROTOCOL_VIOLATION, message))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `NotificationHub`")]
pub use self::NotificationHub as Hub;
#[deprecated(since = "0.3.0", note = "renamed to `TerminationReason`")]
pub use self::TerminationReason as End;

/// Whether other statements can run between this message and the Execute of the unnamed portal.
fn delays_unnamed_portal(message: &FrontendMessage<'_>) -> bool {
    match message {
        FrontendMessage::Execute { portal, .. } => !portal.is_empty(),
        _ => matches!(
            message,
            FrontendMessage::Sync | FrontendMessage::Flush | FrontendMessage::FunctionCall(_)
        ),
    }
}
