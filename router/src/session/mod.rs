//! Proxies one client session to an engine. When the engine is lost, the session continues on another engine if possible.
//!
//! Invariants: no client request is lost or executed twice; the client learns of a rolled-back transaction, or of a commit with an
//! unknown outcome, before anything else; a session that cannot be moved ends with an explanatory error.

mod pooling;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use sextant_node::client_switch::{self, POOL_PARAMETER};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use crate::backend::{Authenticator, Backend, StartupOutcome, is_engine_shutdown, is_fatal};
use crate::conn::Conn;
use crate::cycles::{Cycles, Disposition, EngineLoss, commit_outcome_unknown};
use crate::engines::{Advice, Engine, State};
use crate::keys::{CancelTarget, Key};
use crate::login::Login;
use crate::opening::Opening;
use crate::packet::{HEADER, InvalidMessage, RouterError};
use crate::run::{Route, Router, RouterPort};
use crate::session_state::{ParameterKind, SessionState};
use crate::volumes::Volume;
use crate::{login, metrics, packet, session_state};

/// Client messages longer than this are forwarded in parts and cannot be resent to another engine.
const CLIENT_PART: usize = 1 << 20;
/// Engine messages longer than this are forwarded in parts. A session cannot survive losing its engine in the middle of one.
const ENGINE_PART: usize = 64 << 10;
/// How long the router still waits for responses from an engine that has been replaced.
const LAST_WORDS: Duration = Duration::from_millis(25);
/// Delay between attempts to connect to a writer that appears to be available.
const AGAIN: Duration = Duration::from_millis(5);
/// Timeout for moving an idle session whose current engine is still usable.
const MOVE: Duration = Duration::from_secs(1);

/// How long a login keeps others waiting. A client that is slow to answer must not stop them.
const LOGIN_TURN: Duration = Duration::from_millis(250);

/// The reason why a session ends.
pub(crate) enum SessionEnd {
    /// One side closed its connection or violated the protocol.
    Disconnected,
    /// The session ends with this ErrorResponse to the client.
    WithError(Bytes),
}

impl From<io::Error> for SessionEnd {
    fn from(_: io::Error) -> SessionEnd {
        SessionEnd::Disconnected
    }
}

impl From<InvalidMessage> for SessionEnd {
    fn from(garbage: InvalidMessage) -> SessionEnd {
        fatal("08P01", garbage.to_string(), "")
    }
}

fn fatal(code: &'static str, message: String, hint: &'static str) -> SessionEnd {
    SessionEnd::WithError(RouterError { code, message, hint }.response("FATAL"))
}

/// Ends a session whose engine is gone, because its state `what` cannot be recreated on another engine.
fn cannot_move(what: &str) -> SessionEnd {
    let message = format!(
        "terminating connection because its engine is gone, and {what} cannot be moved to another one"
    );
    fatal("57P01", message, "Connect again. Commits that were acknowledged are safe.")
}

/// A client's session and its current engine connection.
pub(crate) struct Session {
    router: Arc<Router>,
    side: RouterPort,
    client: Conn,
    volume: Arc<Volume>,
    opening: Opening,
    backend: Option<Box<Backend>>,
    session_state: SessionState,
    cycles: Cycles,
    key: Key,
    /// The bytes still to come of a long client message, and whether to forward them.
    client_rest: (usize, bool),
    /// The bytes still to come of a long engine message.
    engine_rest: usize,
    /// The newest commit LSN that the current replica was told to wait for.
    awaited: u64,
    /// The deadline for responses from a superseded engine.
    last_words: Option<Instant>,
    /// Whether the session should move to another engine as soon as it is idle.
    is_moving: bool,
    /// Whether the client has sent Terminate. It may wait for the router to close the connection.
    has_terminated: bool,
    pooling: Option<pooling::Pooling>,
    /// The pooled connection that the session used last.
    last_connection: Option<CancelTarget>,
    /// Counts a session that cannot use its pool.
    unpooled: Option<metrics::GaugeGuard>,
}

/// The event that woke the session's loop.
enum Event {
    Client,
    Engine,
    Engines,
    Over,
}

/// Resolves when the engine's socket is readable, or writable while output is pending.
async fn engine_ready(backend: Option<&Backend>, reads: bool) -> io::Result<()> {
    let Some(Backend { conn, .. }) = backend else { return std::future::pending().await };
    conn.ready(reads).await
}

async fn until(time: Option<Instant>) {
    match time {
        Some(time) => sleep_until(time).await,
        None => std::future::pending().await,
    }
}

impl Session {
    /// Serves a client that has sent its startup packet, until the session ends.
    pub(crate) async fn serve(Route { router, side, volume }: Route, client: Conn, mut opening: Opening) {
        for (name, value) in
            [(session_state::ROUTER_SETTING, "on"), (login::ROUTER_KEY_PARAMETER, &router.recipient.public)]
        {
            opening.packet = packet::with_setting(&opening.packet, name, value);
        }
        if router.options.pool.is_some() {
            opening.packet = packet::with_setting(&opening.packet, POOL_PARAMETER, "on");
        }
        let mut session = Session {
            side,
            client,
            volume,
            opening,
            backend: None,
            session_state: SessionState::default(),
            cycles: Cycles::default(),
            key: router.keys.allocate(),
            client_rest: (0, true),
            engine_rest: 0,
            awaited: 0,
            last_words: None,
            is_moving: false,
            has_terminated: false,
            pooling: None,
            last_connection: None,
            unpooled: None,
            router,
        };
        let _counted = metrics::session(side);
        let mut owes_output = false;
        if let Err(SessionEnd::WithError(error)) = session.run().await {
            session.client.send(error);
            owes_output = true;
        }
        if owes_output || session.has_terminated {
            let _ = timeout(Duration::from_secs(5), session.client.flush()).await;
        }
        // Deliver the client's last messages to the engine even though the client is gone.
        if let Some(backend) = &mut session.backend {
            let _ = timeout(Duration::from_secs(1), backend.conn.flush()).await;
        }
    }

    async fn run(&mut self) -> Result<(), SessionEnd> {
        Box::pin(self.begin()).await?;
        // The wait for changes lasts across iterations, because starting it takes locks that all sessions share.
        let watched = |(mut engines, mut stop): (watch::Receiver<State>, watch::Receiver<bool>)| async move {
            tokio::select! {
                _ = engines.changed() => {}
                _ = stop.changed() => {}
            }
            (engines, stop)
        };
        let stop = self.router.stopping();
        let mut is_stopping = *stop.borrow();
        let mut changes = std::pin::pin!(watched((self.volume.engines.watch(), stop)));
        loop {
            if self.backend.is_none() && self.cycles.unanswered().next().is_some() {
                self.attach().await?;
            }
            if self.is_moving && self.cycles.is_idle() && self.pooling.is_none() {
                Box::pin(self.change_engine()).await;
            }
            if is_stopping && self.cycles.has_nothing_in_flight() {
                return Err(fatal(
                    "57P01",
                    "terminating connection because the router is shutting down".to_owned(),
                    "",
                ));
            }
            self.client.try_flush()?;
            if let Some(backend) = &mut self.backend
                && backend.conn.try_flush().is_err()
            {
                // Read first, because the engine may have sent a shutdown error.
                self.process_engine_input()?;
                self.lose(EngineLoss::Broken)?;
                continue;
            }
            let engine_is_behind =
                self.backend.as_ref().is_some_and(|backend| backend.conn.has_pending_output());
            // After Terminate, the client may shut down its sending side and still wait for replies.
            let reads_client = !engine_is_behind && !self.has_terminated;
            let event = tokio::select! {
                biased;
                ready = engine_ready(self.backend.as_deref(), !self.client.has_pending_output()) => {
                    // Ignore a socket error here, because the following read reports it again.
                    let _ = ready;
                    Event::Engine
                }
                ready = self.client.ready(reads_client) => {
                    ready?;
                    Event::Client
                }
                receivers = &mut changes => {
                    is_stopping = *receivers.1.borrow();
                    changes.set(watched(receivers));
                    Event::Engines
                }
                () = until(self.last_words) => Event::Over,
            };
            match event {
                Event::Engine if !self.client.has_pending_output() => {
                    self.process_engine_input()?;
                    // The engine is about to close a connection on which it was sent Terminate.
                    if !self.has_terminated {
                        self.return_connection();
                    }
                }
                Event::Client if reads_client => {
                    if self.client.try_read()? == Some(0) {
                        return Err(SessionEnd::Disconnected);
                    }
                    self.process_client_input().await?;
                }
                Event::Engine | Event::Client => {}
                Event::Engines => self.on_engines_changed()?,
                Event::Over => self.lose(EngineLoss::Broken)?,
            }
        }
    }

    /// Reacts to a change of engines: a new writer, or a replica that joined or is shutting down.
    fn on_engines_changed(&mut self) -> Result<(), SessionEnd> {
        self.check_not_deleted()?;
        let Some(backend) = &self.backend else { return Ok(()) };
        match self.volume.engines.advice(&backend.engine) {
            Advice::Leave => {}
            // A session that cannot be moved stays until its engine is gone.
            _ if self.session_state.unmovable_state().is_some() => return Ok(()),
            Advice::Move => {
                self.is_moving = true;
                return Ok(());
            }
            Advice::Stay => {
                self.is_moving = self.should_move(backend, self.is_moving);
                return Ok(());
            }
        }
        if self.cycles.has_nothing_in_flight() {
            return self.lose(EngineLoss::Ended);
        }
        self.last_words.get_or_insert_with(|| Instant::now() + LAST_WORDS);
        Ok(())
    }

    /// Whether a connection to a healthy engine should give way to one to a replica. One that `is_moving` claims no second move.
    fn should_move(&self, backend: &Backend, is_moving: bool) -> bool {
        match (self.side, backend.engine.epoch) {
            // A read-only session is on the writer only because no replica was available.
            (RouterPort::Reader, Some(_)) => self.volume.engines.has_replica(),
            (RouterPort::Reader, None) => is_moving || backend.engine.claim_rebalance_move(),
            (RouterPort::Writer, _) => is_moving,
        }
    }

    fn check_not_deleted(&self) -> Result<(), SessionEnd> {
        match self.volume.engines.is_deleted() {
            true => Err(fatal(
                "57P04",
                format!("terminating connection because volume \"{}\" was deleted", self.volume.name),
                "",
            )),
            false => Ok(()),
        }
    }

    /// Moves an idle session to another engine, transparently to the client. If no other engine accepts it, the session stays
    /// where it is.
    async fn change_engine(&mut self) {
        self.is_moving = false;
        if self.session_state.unmovable_state().is_some() || self.engine_rest > 0 {
            return;
        }
        let Some(mut former) = self.backend.take() else { return };
        if let Ok(Ok(())) = timeout(MOVE, self.reconnect_and_restore(Instant::now())).await {
            former.conn.send(packet::message(b'X', |_| {}));
            // Ignore a send error: the old engine ends the session anyway when the connection closes.
            let _ = former.conn.try_flush();
            return;
        }
        tracing::debug!(
            instance = former.engine.instance,
            "no other engine accepted the session; it stays on its current engine"
        );
        self.key.set_target(Some(former.target.clone()));
        self.backend = Some(former);
    }

    /// Processes the client's buffered messages.
    async fn process_client_input(&mut self) -> Result<(), SessionEnd> {
        loop {
            if self.client_rest.0 > 0 {
                let part = self.client.input.len().min(self.client_rest.0);
                if part == 0 {
                    return Ok(());
                }
                let bytes = self.client.input.split_to(part).freeze();
                self.client_rest.0 -= part;
                if let Some(backend) = self.backend.as_mut().filter(|_| self.client_rest.1) {
                    backend.conn.send(bytes);
                }
                continue;
            }
            let Some((tag, len)) = packet::head(&self.client.input)? else { return Ok(()) };
            let there = self.client.input.len();
            if there < len && there < CLIENT_PART {
                return Ok(());
            }
            let message = self.client.input.split_to(len.min(there)).freeze();
            let is_whole = message.len() == len;
            if tag == client_switch::TAG {
                return Err(InvalidMessage.into());
            }
            if self.pooling.is_some() && self.backend.is_none() && self.cycles.needs_engine(tag) {
                // Earlier replies must not wait in the queue too.
                self.client.try_flush()?;
                if let Err(error) = self.borrow_connection(&message).await? {
                    self.cycles.refuse(tag, &error).into_iter().for_each(|reply| self.client.send(reply));
                    self.client_rest = (len - message.len(), false);
                    continue;
                }
            }
            self.await_own_commits(tag);
            let way = self.cycles.on_client_message(&message, is_whole, &self.session_state);
            self.client_rest = (len - message.len(), way == Disposition::Forward);
            self.has_terminated |= tag == b'X';
            match way {
                _ if self.has_terminated && (self.backend.is_none() || way != Disposition::Forward) => {
                    return Err(SessionEnd::Disconnected);
                }
                Disposition::Answer(messages) => {
                    messages.into_iter().for_each(|message| self.client.send(message))
                }
                Disposition::Forward => {
                    self.session_state.on_client_message(tag, &message);
                    match &mut self.backend {
                        Some(backend) => backend.conn.send(message),
                        None => {
                            // `attach` does not resend a message that was too long to retain, so send it here.
                            let is_kept = self.cycles.unanswered().next().is_some();
                            self.attach().await?;
                            if let Some(backend) = self.backend.as_mut().filter(|_| !is_kept) {
                                backend.conn.send(message);
                            }
                        }
                    }
                }
            }
        }
    }

    /// Returns the commit LSN that a replica must have applied before it serves this session, if the session uses
    /// `sextant.read_consistency = session`.
    fn own_commits(&self, engine: &Engine) -> Option<u64> {
        let is_wanted = self.session_state.setting("sextant.read_consistency") == Some("session");
        (is_wanted && engine.epoch.is_none()).then(|| self.volume.acknowledged())
    }

    /// Before the client's next request, makes the replica wait for the newest acknowledged commit if the session requires that.
    fn await_own_commits(&mut self, tag: u8) {
        if !self.cycles.is_idle() || !matches!(tag, b'Q' | b'P' | b'B' | b'D' | b'E') {
            return;
        }
        let Some(backend) = &self.backend else { return };
        if let Some(lsn) = self.own_commits(&backend.engine).filter(|lsn| *lsn > self.awaited) {
            self.awaited = lsn;
            self.cycles.push_internal_request();
            if let Some(backend) = &mut self.backend {
                backend.conn.send(session_state::await_commit(lsn));
            }
        }
    }

    /// Reads from the engine and processes its messages.
    fn process_engine_input(&mut self) -> Result<(), SessionEnd> {
        let Some(backend) = &mut self.backend else { return Ok(()) };
        let conn = &mut backend.conn;
        let is_over = match conn.try_read() {
            Ok(read) => read == Some(0),
            Err(_) => true,
        };
        // The number of bytes at the start of the buffer to forward to the client unchanged.
        let mut passed = 0;
        let mut loss = is_over.then_some(EngineLoss::Broken);
        loop {
            let rest = &conn.input[passed..];
            if self.engine_rest > 0 {
                let part = rest.len().min(self.engine_rest);
                (passed, self.engine_rest) = (passed + part, self.engine_rest - part);
                if part == 0 {
                    break;
                }
                continue;
            }
            let Some((tag, len)) = packet::head(rest)? else { break };
            if rest.len() < len {
                // Stream a long message in parts, unless it is ParameterStatus or ErrorResponse, which must be inspected whole.
                if rest.len() >= ENGINE_PART && !matches!(tag, b'S' | b'E') {
                    self.cycles.on_engine_message(tag, &[]);
                    (passed, self.engine_rest) = (passed + rest.len(), len - rest.len());
                }
                break;
            }
            let body = &rest[HEADER..len];
            let is_heard = match tag {
                b'S' => match self.session_state.record_parameter_status(body) {
                    ParameterKind::ForClient => true,
                    ParameterKind::ForRouter => false,
                    ParameterKind::Commit(lsn) => {
                        self.volume.saw_commit(lsn);
                        false
                    }
                },
                b'E' if is_fatal(body) && is_engine_shutdown(body) => {
                    loss = Some(EngineLoss::Ended);
                    break;
                }
                // Hide this error. The engine repeats it as FATAL when it ends the session, and the interrupted work had no
                // effect.
                b'E' if is_engine_shutdown(body) => false,
                b'E' if is_fatal(body) => {
                    let error = Bytes::copy_from_slice(&rest[..len]);
                    self.client.send(conn.input.split_to(passed).freeze());
                    return Err(SessionEnd::WithError(error));
                }
                _ => self.cycles.on_engine_message(tag, body),
            };
            if is_heard {
                passed += len;
            } else {
                self.client.send(conn.input.split_to(passed).freeze());
                conn.input.advance(len);
                passed = 0;
            }
        }
        self.client.send(conn.input.split_to(passed).freeze());
        loss.map_or(Ok(()), |loss| self.lose(loss))
    }

    /// Handles the loss of the engine. Fails if the session cannot continue on another one.
    fn lose(&mut self, loss: EngineLoss) -> Result<(), SessionEnd> {
        let Some(backend) = self.backend.take() else { return Ok(()) };
        if self.has_terminated {
            return Err(SessionEnd::Disconnected);
        }
        let loss = if loss == EngineLoss::Broken && backend.engine.epoch.is_none() {
            EngineLoss::ReplicaBroken
        } else {
            loss
        };
        self.key.set_target(None);
        self.pooling.iter_mut().for_each(pooling::Pooling::forget_connection);
        (self.last_words, self.client_rest.1, self.is_moving) = (None, false, false);
        if loss == EngineLoss::Broken {
            self.volume.engines.report_unreachable(&backend.engine);
        }
        if self.engine_rest > 0 {
            // Disconnect without an error message: the client has received part of a message, and would
            // misread anything sent now as its remainder.
            return Err(SessionEnd::Disconnected);
        }
        if let Some(kept) = self.session_state.unmovable_state() {
            if loss == EngineLoss::Broken && !self.cycles.has_nothing_in_flight() {
                return Err(SessionEnd::WithError(commit_outcome_unknown().response("FATAL")));
            }
            return Err(cannot_move(kept));
        }
        let after = self.cycles.on_engine_lost(loss, &self.session_state);
        after.client_messages.into_iter().for_each(|message| self.client.send(message));
        after.fatal_error.map_or(Ok(()), |why| Err(SessionEnd::WithError(why.response("FATAL"))))
    }

    /// Connects to the session's first engine and forwards the startup messages to the client.
    async fn begin(&mut self) -> Result<(), SessionEnd> {
        let volume = Arc::clone(&self.volume);
        let turn = match self.router.options.pool {
            Some(_) => volume.pools.logins.acquire().await.ok(),
            None => None,
        };
        let end_turn = async move {
            tokio::time::sleep(LOGIN_TURN).await;
            drop(turn);
            std::future::pending().await
        };
        let (backend, session_state, greeting) = tokio::select! {
            found = self.find_engine(Instant::now(), true) => found?,
            never = end_turn => never,
        };
        self.key.set_target(Some(backend.target.clone()));
        self.backend = Some(backend);
        self.session_state = session_state;
        self.join_pool();
        greeting.into_iter().for_each(|message| self.client.send(message));
        self.client.send(packet::key(self.key.process, self.key.secret));
        self.client.send(packet::ready(crate::cycles::IDLE));
        Ok(())
    }

    /// Moves the session to another engine and resends the requests that the previous one never started.
    async fn attach(&mut self) -> Result<(), SessionEnd> {
        let began = Instant::now();
        if self.pooling.is_some() {
            // The unnamed statement is always restored, because a Flush does not replace it.
            let borrowed = Box::pin(self.borrow_connection(b"H")).await?;
            borrowed.map_err(|error| SessionEnd::WithError(error.response("FATAL")))?;
        } else {
            Box::pin(self.reconnect_and_restore(began)).await?;
        }
        metrics::HELD.observe(began.elapsed().as_secs_f64());
        Ok(())
    }

    async fn reconnect_and_restore(&mut self, began: Instant) -> Result<(), SessionEnd> {
        loop {
            let (mut backend, fresh, _) = self.find_engine(began, false).await?;
            let after = self.own_commits(&backend.engine);
            let block = (self.cycles.in_failed_block(), after);
            let restored = match backend.restore_session(&self.session_state, fresh, block).await {
                Ok(restored) => restored,
                Err(error) => {
                    tracing::debug!(%error, "could not move a session to another engine yet");
                    self.volume.engines.report_unreachable(&backend.engine);
                    continue;
                }
            };
            if let Some(what) = self.session_state.lost_in(&restored) {
                return Err(cannot_move(&what));
            }
            self.awaited = after.unwrap_or(0);
            self.session_state.replace(restored).into_iter().for_each(|news| self.client.send(news));
            self.cycles.unanswered().for_each(|message| backend.conn.send(message));
            self.key.set_target(Some(backend.target.clone()));
            self.backend = Some(backend);
            metrics::MOVED.inc();
            return Ok(());
        }
    }

    /// Returns the credentials for authenticating the session without its client, if available.
    fn relogin_credentials(&self) -> Option<Login> {
        let mut chance = [0; 18];
        getrandom::fill(&mut chance).ok()?;
        let key = match &self.pooling {
            Some(pooling) => *pooling.group.key.lock(),
            None => self.router.recipient.open(self.session_state.login()?),
        };
        Some(Login::new(key?, chance))
    }

    /// Opens a session on a suitable engine, waiting for one until `RouterConfig::hold` has passed since
    /// `began`. The client takes part in authentication only if `is_new`.
    async fn find_engine(
        &mut self,
        began: Instant,
        is_new: bool,
    ) -> Result<(Box<Backend>, SessionState, Vec<Bytes>), SessionEnd> {
        let hold = self.router.config.hold;
        let (mut engines, mut tried, mut why) = (self.volume.engines.watch(), Vec::new(), String::new());
        while let Some(left) = hold.checked_sub(began.elapsed()) {
            self.check_not_deleted()?;
            let engine = self.side.engine(&engines.borrow_and_update(), &self.router.config, &tried);
            let Some(engine) = engine else {
                let _waits = self.volume.engines.register_waiter();
                // The result is ignored: a timeout is expected, and the channel cannot close because the
                // router owns the sender.
                let _ = timeout(left, engines.changed()).await;
                continue;
            };
            let who = match is_new {
                true => Authenticator::Client(&mut self.client),
                false => Authenticator::Router(self.relogin_credentials()),
            };
            let begun = Backend::begin(&engine, &self.opening, self.side == RouterPort::Writer, who).await;
            why = match begun {
                Ok(StartupOutcome::Started(backend, session_state, greeting)) => {
                    return Ok((backend, *session_state, greeting));
                }
                Ok(StartupOutcome::Refused(error)) => return Err(SessionEnd::WithError(error)),
                Ok(StartupOutcome::ClientGone) => return Err(SessionEnd::Disconnected),
                Ok(StartupOutcome::Unavailable(why)) => why,
                Err(error) => error.to_string(),
            };
            why = format!(" {} at {}: {why}", engine.instance, engine.address);
            match engine.epoch {
                None => tried.push(engine.instance.clone()),
                Some(_) => {
                    self.volume.engines.report_unreachable(&engine);
                    tried.clear();
                    tokio::time::sleep(AGAIN).await;
                }
            }
        }
        metrics::GIVEN_UP.inc();
        let message = format!(
            "no engine was available for {} on volume \"{}\" within {} s.{why}",
            if self.side == RouterPort::Writer { "writes" } else { "reads" },
            self.volume.name,
            hold.as_secs_f32()
        );
        Err(fatal(
            "57P03",
            message,
            "No acknowledged commit is lost. See `sextant status`, start an engine or check the controller if the volume has none, and connect again.",
        ))
    }
}
