//! The shell around a [`Conversation`]: moves bytes between a client's socket and an engine's, and watches for
//! changes of the engines.

mod connect;
mod inquiry;
mod pooling;
mod request;
mod routing;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use sextant_node::client_switch::{self, POOL_PARAMETER};
use sextant_node::router_protocol::{
    COMMIT_POSITION_TAG, EXTENSIONS, IDENTITY_TAG, LISTINGS_TAG, OUTCOMES, Offer,
};
use sextant_pgwire::packet::{self, HEADER, InvalidMessage};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

pub(crate) use self::request::Admission;
use self::routing::Placed;
use crate::backend::Backend;
use crate::conn::Conn;
use crate::conversation::{Answer, Conversation, OUTCOME_UNKNOWN, Relay, Resolution, Step};
use crate::engines::{Advice, State};
use crate::errors::RouterError;
use crate::keys::{CancelTarget, Key};
use crate::login::Credentials;
use crate::opening::Opening;
use crate::pool::PoolLimits;
use crate::run::{Route, Router, RouterPort};
use crate::volumes::Volume;
use crate::{login, metrics, session_state};

/// Client messages longer than this are forwarded in parts and cannot be resent to another engine.
const CLIENT_PART: usize = 1 << 20;
/// Engine messages longer than this are forwarded in parts. A session cannot survive losing its engine in the middle of one.
const ENGINE_PART: usize = 64 << 10;
/// How long the router still waits for responses from an engine that has been replaced.
const LAST_WORDS: Duration = Duration::from_millis(25);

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

impl From<RouterError> for SessionEnd {
    fn from(error: RouterError) -> SessionEnd {
        SessionEnd::WithError(error.response("FATAL"))
    }
}

fn fatal(code: &'static str, message: String, hint: &'static str) -> SessionEnd {
    RouterError { code, message, hint }.into()
}

/// How an engine was lost.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Loss {
    /// The engine has announced that it stops, or has been replaced.
    Ended,
    /// The connection broke without notice.
    Broken,
}

/// How a client reaches the router.
pub(crate) enum Access {
    /// The client answers the engine's challenges itself.
    Socket,
    WebSocket(Credentials),
    /// The session serves one HTTP request.
    Request(Credentials),
}

/// A client's session and its current engine connection.
pub(crate) struct Session {
    router: Arc<Router>,
    side: RouterPort,
    client: Conn,
    volume: Arc<Volume>,
    opening: Opening,
    backend: Option<Box<Backend>>,
    conversation: Conversation,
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
    /// Whether the session has had no connection since it lost its engine.
    has_lost_engine: bool,
    /// Whether the client has sent Terminate. It may wait for the router to close the connection.
    has_terminated: bool,
    pooling: Option<pooling::Pooling>,
    /// The pooled connection that the session used last.
    last_connection: Option<CancelTarget>,
    /// Counts a session that cannot use its pool.
    unpooled: Option<metrics::GaugeGuard>,
    /// What a web client has given the router, until its login.
    credentials: Option<Credentials>,
    /// Whether the session serves one HTTP request.
    is_request: bool,
    /// Present once the session has had a request under `sextant.route_reads`.
    routing: Option<Box<routing::Routing>>,
    /// Whether the client's input waits for the end of a request on a replica.
    is_holding: bool,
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
    /// Creates the session of a client that has sent its startup packet.
    pub(crate) fn new(route: Route, client: Conn, mut opening: Opening, access: Access) -> Session {
        for (name, value) in [
            (session_state::ROUTER_SETTING, "on"),
            (OUTCOMES, "on"),
            (EXTENSIONS, "on"),
            (login::ROUTER_KEY_PARAMETER, &route.router.recipient.public),
        ] {
            opening.packet = packet::with_setting(&opening.packet, name, value);
        }
        let mut session = Session::with_opening(route, client, opening);
        (session.is_request, session.credentials) = match access {
            Access::Socket => (false, None),
            Access::WebSocket(credentials) => (false, Some(credentials)),
            Access::Request(credentials) => (true, Some(credentials)),
        };
        if session.pool_limits().is_some() {
            session.opening.packet = packet::with_setting(&session.opening.packet, POOL_PARAMETER, "on");
        }
        session
    }

    fn with_opening(Route { router, side, volume }: Route, client: Conn, opening: Opening) -> Session {
        Session {
            side,
            client,
            volume,
            opening,
            backend: None,
            conversation: Conversation::default(),
            key: router.keys.allocate(),
            client_rest: (0, true),
            engine_rest: 0,
            awaited: 0,
            last_words: None,
            is_moving: false,
            has_lost_engine: false,
            has_terminated: false,
            pooling: None,
            last_connection: None,
            unpooled: None,
            credentials: None,
            is_request: false,
            routing: None,
            is_holding: false,
            router,
        }
    }

    fn pool_limits(&self) -> Option<PoolLimits> {
        self.router.options.pool.or(self.is_request.then_some(PoolLimits::IMPLIED))
    }

    /// Logs the client in, and serves it until the session ends.
    pub(crate) async fn serve(mut self) {
        let _counted = metrics::session(self.side);
        let end = match Box::pin(self.log_in()).await {
            Ok(greeting) => {
                greeting.into_iter().for_each(|message| self.client.send(message));
                self.run().await
            }
            Err(end) => Err(end),
        };
        self.close(end).await;
    }

    /// Delivers the last messages to both sides.
    async fn close(&mut self, end: Result<(), SessionEnd>) {
        let mut owes_output = false;
        if let Err(SessionEnd::WithError(error)) = end {
            self.client.send(error);
            owes_output = true;
        }
        if owes_output || self.has_terminated {
            let _ = timeout(Duration::from_secs(5), self.client.flush()).await;
        }
        // Deliver the client's last messages to the engine even though the client is gone.
        if let Some(backend) = self.backend.as_mut().filter(|_| !self.is_request) {
            let _ = timeout(Duration::from_secs(1), backend.conn.flush()).await;
        }
    }

    async fn run(&mut self) -> Result<(), SessionEnd> {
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
        let mut idle_deadline = None;
        // A client may have sent its first request without waiting for its login.
        self.process_client_input().await?;
        loop {
            let idle_limit = self.conversation.state.idle_limit.filter(|_| self.conversation.is_idle());
            idle_deadline = idle_limit.map(|limit| idle_deadline.unwrap_or_else(|| Instant::now() + limit));
            if self.is_moving && self.conversation.is_idle() && self.pooling.is_none() {
                Box::pin(self.change_engine()).await;
            }
            if is_stopping && self.conversation.has_nothing_in_flight() {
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
                // The engine's last messages may still wait to be read.
                backend.conn.stop_writing();
                self.last_words.get_or_insert_with(|| Instant::now() + LAST_WORDS);
            }
            let engine_is_behind =
                self.backend.as_ref().is_some_and(|backend| backend.conn.has_pending_output());
            // After Terminate, the client may shut down its sending side and still wait for replies.
            let is_full = self.is_holding && self.client.input.len() >= CLIENT_PART;
            let reads_client = !engine_is_behind && !self.has_terminated && !is_full;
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
                () = until(self.last_words.or(idle_deadline)) => Event::Over,
            };
            let loss = match event {
                Event::Engine if !self.client.has_pending_output() => self.process_engine_input()?,
                Event::Client if reads_client => {
                    if self.client.try_read()? == Some(0) {
                        return Err(SessionEnd::Disconnected);
                    }
                    idle_deadline = None;
                    self.process_client_input().await?;
                    None
                }
                Event::Engine | Event::Client => None,
                Event::Engines => self.on_engines_changed()?,
                Event::Over if self.last_words.is_some() => Some(Loss::Broken),
                Event::Over => {
                    return Err(fatal(
                        "57P05",
                        "terminating connection due to idle-session timeout".to_owned(),
                        "",
                    ));
                }
            };
            self.settle(loss).await?;
            if self.is_holding && !self.conversation.awaits_request_end() {
                Box::pin(self.process_client_input()).await?;
            }
        }
    }

    /// Handles the loss of the engine, or else gives up a connection that the session no longer needs.
    async fn settle(&mut self, loss: Option<Loss>) -> Result<(), SessionEnd> {
        match loss {
            Some(loss) => Box::pin(self.lose(loss)).await,
            // The engine is about to close a connection on which it was sent Terminate.
            None if self.has_terminated => Ok(()),
            None => {
                self.return_connection();
                self.release_replica()
            }
        }
    }

    /// Reacts to a change of engines: a new writer, or a replica that joined or is shutting down.
    fn on_engines_changed(&mut self) -> Result<Option<Loss>, SessionEnd> {
        self.check_not_deleted()?;
        let Some(backend) = &self.backend else { return Ok(None) };
        match self.volume.engines.advice(&backend.engine) {
            Advice::Leave => {}
            // A session that cannot be moved stays until its engine is gone.
            _ if self.conversation.state.unmovable_state().is_some() => return Ok(None),
            Advice::Move => {
                self.is_moving = true;
                return Ok(None);
            }
            Advice::Stay => {
                self.is_moving = self.should_move(backend, self.is_moving);
                return Ok(None);
            }
        }
        if self.conversation.has_nothing_in_flight() {
            return Ok(Some(Loss::Ended));
        }
        self.last_words.get_or_insert_with(|| Instant::now() + LAST_WORDS);
        Ok(None)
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

    /// Processes the client's buffered messages.
    async fn process_client_input(&mut self) -> Result<(), SessionEnd> {
        self.is_holding = false;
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
            if self.may_place_request() {
                match Box::pin(self.place_request()).await? {
                    Placed::NotOffered => {}
                    Placed::Taken => continue,
                    Placed::Waiting => return Ok(()),
                }
            }
            let message = self.client.input.split_to(len.min(there)).freeze();
            if matches!(
                tag,
                client_switch::TAG | COMMIT_POSITION_TAG | IDENTITY_TAG | LISTINGS_TAG | Offer::TAG
            ) {
                return Err(InvalidMessage.into());
            }
            self.client_rest = (len - message.len(), false);
            self.has_terminated |= tag == b'X';
            self.conversation.on_client_message(message);
            self.take_steps().await?;
        }
    }

    /// Does what the conversation asks for, until it waits for further messages.
    async fn take_steps(&mut self) -> Result<(), SessionEnd> {
        loop {
            self.await_own_commits();
            match self.conversation.step() {
                None => return Ok(()),
                Some(Step::Forward(message)) => {
                    self.client_rest.1 = !packet::is_whole(&message);
                    self.backend.as_mut().ok_or(SessionEnd::Disconnected)?.conn.send(message);
                }
                Some(Step::Reply(messages)) => {
                    // The session's state may now differ from that in which it left a pooled connection.
                    self.last_connection = None;
                    self.client.send(messages);
                }
                Some(Step::NeedEngine(next)) => self.attach(&next).await?,
                Some(Step::End(None)) => return Err(SessionEnd::Disconnected),
                Some(Step::End(Some(error))) => {
                    if error.code == OUTCOME_UNKNOWN {
                        metrics::count_interrupted(Resolution::Unknown);
                    }
                    return Err(error.into());
                }
            }
        }
    }

    /// Before a transaction with `sextant.read_consistency = session`, makes the replica wait for the newest
    /// acknowledged commit.
    fn await_own_commits(&mut self) {
        let Some(backend) = self
            .backend
            .as_mut()
            .filter(|backend| backend.engine.epoch.is_none() && !backend.link.takes_offers)
        else {
            return;
        };
        let lsn = self.volume.acknowledged();
        if lsn > self.awaited
            && self.conversation.starts_transaction()
            && self.conversation.state.setting("sextant.read_consistency") == Some("session")
        {
            self.awaited = lsn;
            self.conversation.push_internal_request();
            backend.conn.send(session_state::await_commit(lsn));
        }
    }

    /// Reads from the engine and processes its messages.
    fn process_engine_input(&mut self) -> Result<Option<Loss>, SessionEnd> {
        let Some(backend) = &mut self.backend else { return Ok(None) };
        let (conn, link) = (&mut backend.conn, backend.link);
        let is_over = match conn.try_read() {
            Ok(read) => read == Some(0),
            Err(_) => true,
        };
        // The number of bytes at the start of the buffer to forward to the client unchanged.
        let mut passed = 0;
        let mut loss = is_over.then_some(Loss::Broken);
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
                    self.conversation.on_engine_message(tag, &[]);
                    (passed, self.engine_rest) = (passed + rest.len(), len - rest.len());
                }
                break;
            }
            if let Some(routing) = self.routing.as_mut().filter(|_| tag == b'E' && link.takes_offers) {
                routing.follow_error(&rest[HEADER..len], &self.volume);
            }
            match self.conversation.on_engine_message(tag, &rest[HEADER..len]) {
                Relay::Pass => {
                    passed += len;
                    continue;
                }
                Relay::Hide => {}
                Relay::Commit(lsn) => self.volume.saw_commit(link.volume, lsn),
                Relay::Position(lsn) => self.volume.reads.observe(link.volume, lsn),
                Relay::EngineEnds => {
                    loss = Some(Loss::Ended);
                    break;
                }
                Relay::Fatal => {
                    return Err(SessionEnd::WithError(conn.input.split_to(passed + len).freeze()));
                }
            }
            self.client.send(conn.input.split_to(passed).freeze());
            conn.input.advance(len);
            passed = 0;
        }
        self.client.send(conn.input.split_to(passed).freeze());
        Ok(loss)
    }

    /// Handles the loss of the engine, and answers or resends what was in flight.
    async fn lose(&mut self, loss: Loss) -> Result<(), SessionEnd> {
        let Some(backend) = self.backend.take() else { return Ok(()) };
        // A client that has received part of a message would misread an error as its remainder.
        if self.has_terminated || self.engine_rest > 0 {
            return Err(SessionEnd::Disconnected);
        }
        self.key.set_target(None);
        (self.last_words, self.client_rest.1, self.is_moving) = (None, false, false);
        self.has_lost_engine = true;
        self.routing.iter_mut().for_each(|routing| routing.forget_connection());
        if loss == Loss::Broken {
            self.volume.engines.report_unreachable(&backend.engine);
        }
        // An engine that still runs gives a final answer only once the connection is closed.
        drop(backend);
        let resolution = match self.conversation.lose_engine() {
            Ok(resolution) => resolution,
            Err(question) => {
                self.client.try_flush()?;
                let answer = self.inquire(question).await;
                if let Answer::BlockCommitted(lsn) = answer {
                    self.volume.saw_commit(Some(question.volume), lsn);
                }
                self.conversation.resolve(answer)
            }
        };
        // An unknown outcome is counted when it ends the session, which can also follow an answered COMMIT.
        if resolution != Resolution::Unknown {
            metrics::count_interrupted(resolution);
        }
        self.pooling.iter_mut().for_each(pooling::Pooling::forget_connection);
        self.take_steps().await
    }
}
