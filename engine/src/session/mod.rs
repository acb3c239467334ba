//! A client session: the transaction block, prepared statements, portals, settings, COPY.
//!
//! | file | idea |
//! | --- | --- |
//! | [`Session`] (here) | one message in, its answer into the write buffer |
//! | `block`, `savepoint` | the transaction block: idle, implicit, open, failed; its savepoints |
//! | `simple`, `extended` | the two query protocols |
//! | `function_call` | functions by their OIDs |
//! | `portal`, `run`, `rows` | a statement with its parameters, running it, writing its rows |
//! | `steer`, `cursors`, `settings` | statements about the session itself |
//! | `copy_in`, `copy_out`, `copy` | COPY |
//! | `channels` | LISTEN and NOTIFY |
//! | `encoding`, `binary_text` | clients that do not speak UTF-8 |
//! | `plans` | plans by the text of their statement |
//! | `guard`, `interrupt` | timeouts and cancellation |
//! | `report`, `codes`, `metrics` | errors, SQLSTATEs, counters |
//! | `slow`, `audit` | the log of slow statements; who hears of changes |
//! | `consistency` | statements of a replica that wait for commits |
//! | `travel` | sessions that see the database as it was |
//! | `routed` | what a router is told, to move the session to another engine |
//!
//! What must hold: ReadyForQuery says the truth about the block; a commit is answered only when it is durable at a write
//! quorum, or with an error that says the outcome is unknown; after an error in the extended protocol everything is
//! skipped up to Sync; nothing is collected that can be streamed.

mod audit;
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
mod metrics;
mod plans;
mod portal;
pub mod report;
mod routed;
mod rows;
mod run;
mod savepoint;
mod settings;
mod simple;
mod slow;
mod steer;
mod travel;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use sextant_sql::{AuditTrail, CopyEncoding, Database, Login, SessionContext, Sessions};
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

pub use channels::Hub;
pub use interrupt::{End, Interrupt};
pub(crate) use metrics::register as register_metrics;
pub use report::Failure;
use settings::SharedSettings;
pub use settings::{SERVER_VERSION, Settings};

use crate::server::activity::Activity;
use crate::wire::backend::{self, Status};
use crate::wire::frontend::{self, Frontend, MessageError};
use crate::wire::{Frame, Recode, Wire};
use block::Block;
use channels::Mailbox;
use guard::Guard;
use plans::Plans;
use portal::{Portals, Statements};
use routed::Routed;
use run::Derived;
use slow::{Part, Stopwatch};
use travel::Travel;

/// How long the end of a session waits for its temporary tables to go.
const TEMPORARY: Duration = Duration::from_secs(5);

/// Whether the connection goes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flow {
    /// Wait for the next message.
    Continue,
    /// The client said goodbye.
    End,
}

/// See the module.
pub struct Session {
    db: Arc<Database>,
    context: SessionContext,
    settings: Arc<SharedSettings>,
    /// The generation of the settings that `context` was made from.
    settings_in_context: u64,
    guard: Guard,
    block: Block,
    derived: Derived,
    statements: Statements,
    portals: Portals,
    plans: Plans,
    mailbox: Arc<Mailbox>,
    /// After an error in the extended protocol: skip to Sync.
    skipping: bool,
    /// Where it says what it runs.
    activity: Arc<Activity>,
    stopwatch: Stopwatch,
    /// Whether it is in the present.
    travel: Travel,
    /// For a session that a router asks about.
    routed: Option<Box<Routed>>,
    /// The client has begun something of the extended protocol, and Sync is to come.
    in_cycle: bool,
}

impl Session {
    /// A session of `user` in `database`, known to the client as `process`.
    #[must_use]
    pub fn new(
        db: Arc<Database>,
        user: &str,
        database: &str,
        process: i32,
        interrupt: Arc<Interrupt>,
        hub: Arc<Hub>,
    ) -> Session {
        let mut context = SessionContext::new(user, database);
        context.change(|session| {
            session.backend_pid = process;
            session.in_recovery = db.is_replica();
        });
        context.set_locks(db.txns.session());
        let settings = Arc::<SharedSettings>::default();
        settings.lock().fix("session_authorization", user);
        if db.is_replica() {
            // By this clients tell a replica from the writer.
            settings.lock().fix("in_hot_standby", "on");
        }
        context.set_settings(settings.clone());
        let derived = Derived::of(&settings.lock());
        let mailbox = Arc::new(Mailbox::new(hub, db.catalog.view(None).own_database(), process));
        context.set_channels(mailbox.clone());
        Session {
            mailbox,
            statements: Statements::listed_in(context.prepared()),
            guard: Guard::new(interrupt, Arc::clone(db.txns.pool().store())),
            context,
            db,
            settings,
            settings_in_context: u64::MAX,
            block: Block::default(),
            derived,
            portals: Portals::default(),
            plans: Plans::default(),
            skipping: false,
            activity: Arc::default(),
            stopwatch: Stopwatch::default(),
            travel: Travel::default(),
            routed: None,
            in_cycle: false,
        }
    }

    /// Says where the client came to.
    pub fn came_to(&mut self, server: Option<SocketAddr>) {
        self.context.change(|session| session.server = server);
    }

    /// Says what a setting of the server is.
    pub fn fix(&mut self, name: &str, value: &str) {
        self.settings.lock().fix(name, value);
    }

    /// Makes it the session of who logged in, with the settings that were made for that role.
    ///
    /// # Errors
    /// 28000 for a role that may have no sessions.
    pub fn enter(&mut self, login: &Login) -> SqlResult<()> {
        login.admit()?;
        sextant_sql::may_connect(&self.db, login.role)?;
        self.context.belong_to(login);
        let mut settings = self.settings.lock();
        settings.know_role(&login.name, login.identity());
        settings.fix("session_authorization", &login.name);
        settings.fix("is_superuser", if login.superuser { "on" } else { "off" });
        drop(settings);
        for (name, value) in &login.settings {
            // What was allowed when it was set may not be now: the session begins without it.
            if let Err(error) = self.start_with(name, value) {
                tracing::warn!(role = login.name, setting = name, %error, "a role's setting was passed over");
            }
        }
        Ok(())
    }

    /// Says from now on what it runs.
    pub fn show_in(&mut self, activity: Arc<Activity>) {
        if let Some(locks) = self.context.shared_locks() {
            activity.belongs_to(locks.owner());
        }
        self.activity = activity;
    }

    /// Says who hears of what it changes in the catalog.
    pub fn note_to(&mut self, trail: Arc<dyn AuditTrail>) {
        self.context.set_audit(trail);
    }

    /// Lets it see the sessions beside it.
    pub fn join(&mut self, sessions: Arc<dyn Sessions>) {
        self.context.set_sessions(sessions);
    }

    /// How many locks its transaction block holds; `None` outside of one.
    #[must_use]
    pub fn locks_in_block(&self) -> Option<usize> {
        let locks = || self.block.txn.as_ref().map_or(0, Transaction::locks_taken);
        self.block.is_explicit().then(locks)
    }

    /// Whether the client is in the midst of something: a transaction block, or messages that one Sync ends.
    #[must_use]
    pub fn is_amid(&self) -> bool {
        self.block.is_explicit() || self.in_cycle
    }

    /// Whether a message only asks for ReadyForQuery. It is answered even if the session must end, because drivers take a COMMIT for
    /// failed until they get that.
    pub(crate) fn is_bare_sync(&self, frame: &Frame) -> bool {
        frame.tag == b'S' && self.in_cycle && self.block.txn.is_none()
    }

    /// Takes a setting of the startup packet.
    ///
    /// # Errors
    /// 42704, 22023, 55P02: the session is refused.
    pub fn start_with(&mut self, name: &str, value: &str) -> SqlResult<()> {
        self.ask_for_role(name, value)?;
        self.settings.lock().start_with(name, value)
    }

    /// Finds out whether the session may be the role that a setting is to name.
    fn ask_for_role(&mut self, setting: &str, value: &str) -> SqlResult<()> {
        let txn = self.block.txn.as_mut();
        if let Some(identity) = sextant_sql::identity(&self.db, &self.context, txn, setting, value)? {
            self.settings.lock().know_role(value, identity);
        }
        Ok(())
    }

    /// What follows the authentication: the reported settings, and the first ReadyForQuery.
    pub fn greet(&mut self, out: &mut BytesMut) {
        self.refresh();
        self.ask_routed();
        self.ready(out);
    }

    /// How long the client may be idle now; only inside a transaction block is there a limit.
    #[must_use]
    pub fn idle_limit(&self) -> Option<Duration> {
        match self.block.status() {
            Status::Idle => None,
            _ => self.derived.idle_timeout,
        }
    }

    /// Resolves when there are notifications for the client.
    pub fn news(&self) -> impl Future<Output = ()> + Send + use<> {
        let mailbox = Arc::clone(&self.mailbox);
        async move { mailbox.news().await }
    }

    /// Whether the client may be told of them now: in no transaction block.
    #[must_use]
    pub fn takes_news(&self) -> bool {
        self.block.status() == Status::Idle
    }

    /// Tells the client what it listens to.
    pub fn tell_news(&self, out: &mut BytesMut) {
        for one in self.mailbox.take() {
            backend::notification(out, one.process, &one.channel, &one.payload);
        }
    }

    /// Tells a new connection what the settings want of it.
    pub fn tune(&self, wire: &mut Wire) {
        wire.set_keepalive(&self.derived.keepalive);
        self.recode(wire);
    }

    fn recode(&self, wire: &mut Wire) {
        let encoding = self.derived.encoding;
        let recode = move |messages: &[u8], out: &mut BytesMut| {
            encoding::encode_messages(messages, encoding, out);
        };
        wire.set_recode((encoding != CopyEncoding::Utf8).then(|| Box::new(recode) as Recode));
    }

    /// The end: what is not committed never happened.
    pub fn close(&mut self) {
        self.rollback();
        self.go_home();
    }

    /// Drops the temporary tables of a session that is closed. What cannot be dropped now is when the engine starts again.
    pub async fn drop_temporary(&mut self) {
        let dropped = sextant_sql::drop_temporary(&self.db, &self.context);
        if let Ok(Err(error)) = tokio::time::timeout(TEMPORARY, dropped).await {
            tracing::warn!(%error, "temporary tables stay until the engine starts again");
        }
    }

    /// Handles one message; the answer is in `wire`, sent when the protocol says so.
    ///
    /// # Errors
    /// What ends the connection. Errors of statements are answered, not returned.
    pub async fn handle(&mut self, frame: Frame, wire: &mut Wire) -> Result<Flow, Failure> {
        let (start, is_last) = (self.stopwatch.start(), matches!(frame.tag, b'Q' | b'S'));
        let flow = self.answer(frame, wire).await?;
        if start.is_some() {
            self.stopwatch.handled(start);
            if is_last {
                let query = self.activity.query();
                let store = self.db.txns.pool().store();
                self.stopwatch.ready(self.context.session().backend_pid, query.as_deref(), &**store);
            }
        }
        Ok(flow)
    }

    async fn answer(&mut self, frame: Frame, wire: &mut Wire) -> Result<Flow, Failure> {
        let tag = frame.tag;
        let frame = match encoding::decode_frame(frame, self.derived.encoding) {
            Ok(frame) => frame,
            Err(error) => return Box::pin(self.refuse_frame(tag, &error, wire)).await,
        };
        let message = match frontend::decode(frame.tag, &frame.body) {
            Ok(message) => message,
            Err(error) => return Box::pin(self.misunderstood(frame.tag, error, wire)).await,
        };
        match message {
            Frontend::Query(_) | Frontend::FunctionCall(_) if self.skipping => {}
            Frontend::Query(sql) => {
                Box::pin(self.simple_query(sql, wire)).await?;
            }
            Frontend::Sync => {
                self.skipping = false;
                self.sync(wire).await?;
            }
            Frontend::Terminate => return Ok(Flow::End),
            Frontend::FunctionCall(call) => Box::pin(self.function_call(&call, wire)).await?,
            Frontend::Password => return Err(violation("unexpected authentication message")),
            // What is left of a COPY that failed: the client had not read of it yet.
            Frontend::CopyData(_) | Frontend::CopyDone | Frontend::CopyFail(_) => {}
            _ if self.skipping => {}
            Frontend::Flush => wire.flush().await?,
            message => self.extended_step(message, wire).await?,
        }
        Ok(Flow::Continue)
    }

    async fn extended_step(&mut self, message: Frontend<'_>, wire: &mut Wire) -> Result<(), Failure> {
        self.in_cycle = true;
        self.prologue();
        match self.extended(message, wire).await {
            Err(Failure::Sql(error)) => {
                self.skipping = true;
                self.answer_error(&error, wire)?;
                // A client that uses Flush in place of Sync waits for this.
                wire.flush().await?;
                Ok(())
            }
            other => other,
        }
    }

    /// Something begins: an old cancellation is forgotten, the settings of now count, and so does time.
    fn prologue(&mut self) {
        self.guard.forget_cancel();
        self.refresh();
        self.start_clock();
    }

    /// Each statement of a string has all of `statement_timeout`.
    fn start_clock(&mut self) {
        self.guard.start(self.derived.statement_timeout, self.derived.client_check);
    }

    /// A frame that cannot be read. Its neighbours can, unless its type is unknown.
    async fn misunderstood(
        &mut self,
        tag: u8,
        error: MessageError,
        wire: &mut Wire,
    ) -> Result<Flow, Failure> {
        let code = match error {
            MessageError::UnknownType(_) => return Err(violation(&error.to_string())),
            MessageError::Malformed(_) => codes::PROTOCOL_VIOLATION,
            MessageError::Encoding(_) => sqlstate::CHARACTER_NOT_IN_REPERTOIRE,
        };
        self.refuse_frame(tag, &SqlError::new(code, error.to_string()), wire).await
    }

    async fn refuse_frame(&mut self, tag: u8, error: &SqlError, wire: &mut Wire) -> Result<Flow, Failure> {
        if !self.skipping {
            self.answer_error(error, wire)?;
            self.skipping = !matches!(tag, b'Q' | b'F');
        }
        if tag == b'S' || !self.skipping {
            self.finish(wire).await?;
        }
        Ok(Flow::Continue)
    }

    /// Tells the client, and fails the transaction.
    fn answer_error(&mut self, error: &SqlError, wire: &mut Wire) -> Result<(), Failure> {
        self.fail();
        // Drivers report the last error before ReadyForQuery. If the session must end, it therefore says so only afterwards.
        let is_unknown = error.sqlstate == codes::TRANSACTION_RESOLUTION_UNKNOWN;
        let end = self.guard.ended().filter(|end| !end.lets_finish() && !is_unknown);
        if end != Some(End::Terminate) {
            report::error(&mut wire.out, "ERROR", error);
        }
        end.map_or(Ok(()), |end| Err(Failure::Fatal(end.error())))
    }

    fn ready(&mut self, out: &mut BytesMut) {
        if self.takes_news() {
            self.tell_news(out);
        }
        self.settings.lock().report(|name, value| backend::parameter_status(out, name, value));
        self.tell_router(out);
        backend::ready(out, self.block.status());
    }

    /// ReadyForQuery, and the one flush.
    async fn finish(&mut self, wire: &mut Wire) -> Result<(), Failure> {
        (self.skipping, self.in_cycle) = (false, false);
        let before = (self.derived.keepalive, self.derived.encoding);
        self.refresh();
        if self.derived.keepalive != before.0 {
            wire.set_keepalive(&self.derived.keepalive);
        }
        if self.derived.encoding != before.1 {
            self.recode(wire);
        }
        self.ready(&mut wire.out);
        // Before the client can know: it may ask another session at once.
        self.activity.waits(self.locks_in_block());
        let start = self.stopwatch.start();
        wire.flush().await?;
        self.stopwatch.count(Part::Client, start);
        Ok(())
    }
}

fn violation(message: &str) -> Failure {
    Failure::Fatal(SqlError::new(codes::PROTOCOL_VIOLATION, message))
}
