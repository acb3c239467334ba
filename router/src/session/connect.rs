//! Finds an engine for a session: at its start, after the loss of its engine, and to balance the replicas.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use sextant_pgwire::packet;
use tokio::time::{Instant, timeout};

use super::{Session, SessionEnd, fatal};
use crate::backend::{Authenticator, Backend, StartupOutcome};
use crate::conversation::{IDLE, cannot_move};
use crate::errors::RouterError;
use crate::login::Login;
use crate::metrics;
use crate::run::RouterPort;
use crate::session_state::SessionState;

/// Delay between attempts to connect to a writer that appears to be available.
const AGAIN: Duration = Duration::from_millis(5);
/// Timeout for moving an idle session whose current engine is still usable.
const MOVE: Duration = Duration::from_secs(1);

/// How long a login keeps others waiting. A client that is slow to answer must not stop them.
const LOGIN_TURN: Duration = Duration::from_millis(250);

fn cancelled() -> RouterError {
    RouterError { code: "57014", message: "canceling statement due to user request".to_owned(), hint: "" }
}

impl Session {
    /// Connects to the session's first engine. Returns the startup messages for the client.
    pub(crate) async fn log_in(&mut self) -> Result<Vec<Bytes>, SessionEnd> {
        let volume = Arc::clone(&self.volume);
        let turn = match self.pool_limits() {
            Some(_) => volume.pools.logins.acquire().await.ok(),
            None => None,
        };
        let end_turn = async move {
            tokio::time::sleep(LOGIN_TURN).await;
            drop(turn);
            std::future::pending().await
        };
        let (backend, session_state, mut greeting) = tokio::select! {
            found = self.find_engine(self.side, Instant::now(), true) => found?,
            never = end_turn => never,
        };
        self.credentials = None;
        self.use_backend(backend);
        self.conversation.state = session_state;
        self.join_pool();
        greeting.extend([packet::key(self.key.process, self.key.secret), packet::ready(IDLE)]);
        Ok(greeting)
    }

    pub(super) fn use_backend(&mut self, backend: Box<Backend>) {
        self.key.set_target(Some(backend.target.clone()));
        self.conversation.attach(backend.link);
        self.backend = Some(backend);
    }

    /// Gives a connection the unnamed statement, unless the client's `next` message replaces it.
    pub(super) fn restore_unnamed_statement(&mut self, backend: &mut Backend, next: &[u8]) {
        let state = &self.conversation.state;
        if let Some(message) = backend.link.volume.and_then(|_| state.hand_over_unnamed(next)) {
            backend.conn.send(message);
        } else if let Some(messages) = state.unnamed_statement_for(next) {
            self.conversation.push_internal_request();
            backend.conn.send(messages);
        }
    }

    /// Finds a connection for a request that starts with the message `next`, or refuses that request.
    pub(super) async fn attach(&mut self, next: &[u8]) -> Result<(), SessionEnd> {
        // Earlier replies must not wait too.
        self.client.try_flush()?;
        let held_since = std::mem::take(&mut self.has_lost_engine).then(Instant::now);
        let connected = {
            // The futures are pinned in place, because `select!` would move them for each transaction.
            let cancel = pin!(self.key.cancelled());
            // Until its last step, this changes nothing of the session, so it can be abandoned.
            let connecting = pin!(async {
                match self.pooling {
                    Some(_) => self.borrow_connection(next).await,
                    None => {
                        if !(self.has_parked_writer() && Box::pin(self.unpark_writer(next)).await?) {
                            Box::pin(self.reconnect_and_restore(next)).await?;
                        }
                        Ok(Ok(()))
                    }
                }
            });
            tokio::select! {
                biased;
                () = cancel => Err(cancelled()),
                connected = connecting => connected?,
            }
        };
        if let Err(error) = connected {
            self.conversation.refuse(error);
        }
        if let Some(began) = held_since {
            metrics::HELD.observe(began.elapsed().as_secs_f64());
        }
        Ok(())
    }

    /// Moves an idle session to another engine, transparently to the client. If no other engine accepts it, the
    /// session stays where it is.
    pub(super) async fn change_engine(&mut self) {
        self.is_moving = false;
        if self.conversation.state.unmovable_state().is_some() || self.engine_rest > 0 {
            return;
        }
        let Some(mut former) = self.backend.take() else { return };
        // The next message is not known yet. A Flush stands for one that keeps the unnamed statement.
        if let Ok(Ok(())) = timeout(MOVE, self.reconnect_and_restore(b"H")).await {
            return former.terminate();
        }
        tracing::debug!(
            instance = former.engine.instance,
            "no other engine accepted the session; it stays on its current engine"
        );
        self.backend = Some(former);
    }

    async fn reconnect_and_restore(&mut self, next: &[u8]) -> Result<(), SessionEnd> {
        let began = Instant::now();
        loop {
            let (mut backend, mut fresh, _) = self.find_engine(self.side, began, false).await?;
            let state = &mut self.conversation.state;
            backend.set_commit_position(state.commit);
            // An engine of release 0.3.0 must prepare them all now, which waits for the locks on their tables.
            if backend.link.reports_outcomes() {
                backend.conn.send(state.hand_over_statements(&mut fresh, backend.link));
            }
            let restored = match backend.restore_session(state, fresh).await {
                Ok(restored) => restored,
                Err(error) => {
                    tracing::debug!(%error, "could not move a session to another engine yet");
                    self.volume.engines.report_unreachable(&backend.engine);
                    continue;
                }
            };
            if let Some(what) = state.lost_in(&restored) {
                return Err(cannot_move(&what).into());
            }
            state.replace(restored).into_iter().for_each(|news| self.client.send(news));
            self.awaited = 0;
            self.restore_unnamed_statement(&mut backend, next);
            self.use_backend(backend);
            metrics::MOVED.inc();
            return Ok(());
        }
    }

    /// Returns the credentials for authenticating the session without its client.
    pub(super) fn relogin_credentials(&self) -> Login {
        let (state, recipient, mut chance) = (&self.conversation.state, &self.router.recipient, [0; 18]);
        let key = match &self.pooling {
            Some(pooling) => *pooling.group.key.lock(),
            None => state.login().and_then(|sealed| recipient.open(sealed)),
        };
        let is_random = getrandom::fill(&mut chance).is_ok();
        if let Some(credentials) = self.credentials.clone().filter(|_| is_random) {
            return Login::with_credentials(credentials, chance);
        }
        let key = key.filter(|_| is_random);
        let grant = state.grant().and_then(|(text, sealed)| Some((text.to_owned(), recipient.open(sealed)?)));
        Login::new(key, grant, chance)
    }

    /// Opens a session on an engine for the port `side`, waiting for one until `RouterConfig::hold` has passed since
    /// `began`. The client takes part in authentication only if `is_new`.
    pub(super) async fn find_engine(
        &mut self,
        side: RouterPort,
        began: Instant,
        is_new: bool,
    ) -> Result<(Box<Backend>, SessionState, Vec<Bytes>), SessionEnd> {
        let hold = self.router.config.hold;
        let (mut engines, mut tried, mut why) = (self.volume.engines.watch(), Vec::new(), String::new());
        while let Some(left) = hold.checked_sub(began.elapsed()) {
            self.check_not_deleted()?;
            let engine = side.engine(&engines.borrow_and_update(), &self.router.config, &tried);
            let Some(engine) = engine else {
                let _waits = self.volume.engines.register_waiter();
                // The result is ignored: a timeout is expected, and the channel cannot close because the
                // router owns the sender.
                let _ = timeout(left, engines.changed()).await;
                continue;
            };
            let who = match is_new && self.credentials.is_none() {
                true => Authenticator::Client(&mut self.client),
                false => Authenticator::Router(self.relogin_credentials()),
            };
            let begun = Backend::begin(&engine, &self.opening, side == RouterPort::Writer, who).await;
            why = match begun {
                Ok(StartupOutcome::Started(backend, ..))
                    if self.is_request && !backend.link.has_extensions =>
                {
                    let message =
                        format!("SQL over HTTP needs version 0.5.0 or later on engine {}", engine.instance);
                    return Err(fatal("0A000", message, "Upgrade the engines, or use a WebSocket."));
                }
                Ok(StartupOutcome::Started(backend, session_state, greeting)) => {
                    self.volume.reads.observe(backend.link.volume, session_state.position);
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
            if side == RouterPort::Writer { "writes" } else { "reads" },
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
