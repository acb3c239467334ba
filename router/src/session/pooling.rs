//! The part of a session that borrows a [pooled](crate::pool) connection for each transaction.
//!
//! Invariants: a connection returns to its pool only between transactions, with nothing in flight and no state that must stay. A client's
//! request is sent only once the connection has that client's settings, roles, prepared statements and sequence values.

use std::sync::{Arc, Once};
use std::time::Duration;

use sextant_node::router_protocol::IDENTITY_TAG;
use sextant_pgwire::packet::{self, HEADER};
use tokio::time::{Instant, sleep};

use super::{Session, SessionEnd, fatal};
use crate::backend::Backend;
use crate::engines::Advice;
use crate::errors::{RouterError, is_too_many_connections};
use crate::metrics::{self, GaugeGuard};
use crate::pool::{Group, Place, Pool, Shared, exhausted};

/// While an engine refuses further connections, how often a client looks for an idle one, and asks again.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(2);
const REOPEN_INTERVAL: Duration = Duration::from_millis(200);

pub(super) type Connection = (Box<Backend>, Box<Shared>);

/// A session's membership in a pool.
pub(super) struct Pooling {
    pool: Arc<Pool>,
    pub(super) group: Arc<Group>,
    /// The pool's record of the session's connection, and the session's place. A pinned session is counted instead.
    borrowed: Option<(Box<Shared>, Result<Place, GaugeGuard>)>,
}

fn cannot_switch(what: &str) -> SessionEnd {
    let message = format!("terminating connection because {what} cannot be restored on a pooled connection");
    fatal("57P01", message, "Connect again. Commits that were acknowledged are safe.")
}

impl Pooling {
    /// Returns the membership of another session of the same login.
    pub(super) fn another(&self) -> Pooling {
        Pooling { pool: Arc::clone(&self.pool), group: Arc::clone(&self.group), borrowed: None }
    }

    /// Gives up the place of a connection that is gone.
    pub(super) fn forget_connection(&mut self) {
        self.borrowed = None;
    }
}

impl Session {
    /// Makes a client that has just logged in a member of its pool, and closes its own connection. A client keeps that connection if
    /// the engine cannot switch clients, or if the router could not log in for it.
    pub(super) fn join_pool(&mut self) {
        let (Some(limits), Some(backend)) = (self.pool_limits(), &mut self.backend) else { return };
        let state = &mut self.conversation.state;
        let key = state.login().and_then(|sealed| self.router.recipient.open(sealed));
        if state.pool_secret.is_none() {
            static WARNING: Once = Once::new();
            WARNING.call_once(|| {
                tracing::warn!(instance = backend.engine.instance, "an engine does not allow pooling; upgrade it, or add the router to its proxy_protocol_networks");
            });
        }
        if state.pool_secret.is_none()
            || state.is_pinned()
            || backend.was_challenged && key.is_none() && state.grant().is_none()
        {
            self.unpooled = Some(GaugeGuard::new(&metrics::POOL_PINNED));
            return;
        }
        backend.terminate();
        self.backend = None;
        self.key.set_target(None);
        let settings = state.digests().settings;
        let (pool, group) =
            self.volume.pools.join(self.side.name(), (&self.opening, state, settings), limits);
        self.conversation.detach();
        *group.key.lock() = key;
        self.pooling = Some(Pooling { pool, group, borrowed: None });
    }

    /// Borrows a connection for a request that starts with the message `next`. The inner error fails only that request.
    pub(super) async fn borrow_connection(
        &mut self,
        next: &[u8],
    ) -> Result<Result<(), RouterError>, SessionEnd> {
        let Some(Pooling { pool, .. }) = &self.pooling else { return Ok(Ok(())) };
        let place = match pool.free_place() {
            Some(place) => place,
            None => match pool.wait_for_place().await {
                Ok(place) => place,
                Err(error) => return Ok(Err(error)),
            },
        };
        let began = Instant::now();
        let (mut backend, shared, is_as_left) = loop {
            let (mut backend, mut shared) = match self.idle_connection() {
                Some(idle) => idle,
                None => match Box::pin(self.new_or_returned_connection(began)).await? {
                    Ok(connection) => connection,
                    Err(error) => return Ok(Err(error)),
                },
            };
            let is_as_left = shared.last_client == Some((self.key.process, self.key.secret))
                && self.last_connection.as_ref() == Some(&backend.target);
            if is_as_left || self.switch_connection(&mut backend, &mut shared).await? {
                break (backend, shared, is_as_left);
            }
        };
        if !is_as_left {
            self.restore_unnamed_statement(&mut backend, next);
        }
        self.use_backend(backend);
        if let Some(pooling) = &mut self.pooling {
            pooling.borrowed = Some((shared, Ok(place)));
        }
        Ok(Ok(()))
    }

    /// Opens a connection. If a limit of the engine or the role forbids that, the client has been admitted all
    /// the same, and waits for one that another client returns.
    async fn new_or_returned_connection(
        &mut self,
        began: Instant,
    ) -> Result<Result<Connection, RouterError>, SessionEnd> {
        let mut attempt = began;
        loop {
            let refusal = match self.open_pooled_connection(attempt).await {
                Err(SessionEnd::WithError(error)) if is_too_many_connections(&error[HEADER..]) => error,
                opened => return opened.map(Ok),
            };
            let Some(Pooling { pool, group, .. }) = &self.pooling else {
                return Err(SessionEnd::WithError(refusal));
            };
            pool.close_one_outside(group);
            attempt = Instant::now() + REOPEN_INTERVAL;
            loop {
                if !self.volume.pools.has_waiting_login() {
                    if let Some(idle) = self.idle_connection() {
                        return Ok(Ok(idle));
                    }
                    if Instant::now() >= attempt {
                        break;
                    }
                }
                if began.elapsed() >= pool.limits.wait_max {
                    let cause = packet::field(&refusal[HEADER..], b'M');
                    return Ok(Err(exhausted(
                        "timeout",
                        format!("the pool could not open a connection: {cause}"),
                    )));
                }
                sleep(POLL_INTERVAL).await;
            }
            attempt = Instant::now();
        }
    }

    /// Takes an idle connection that is still open, and whose engine is still the right one.
    fn idle_connection(&self) -> Option<Connection> {
        let Pooling { pool, group, .. } = self.pooling.as_ref()?;
        let engines = &self.volume.engines;
        std::iter::from_fn(|| pool.take(group, |_| true)).find_map(|(mut backend, shared)| {
            let is_usable = !self.should_move(&backend, false)
                && engines.advice(&backend.engine) == Advice::Stay
                && matches!(backend.conn.try_read(), Ok(None));
            is_usable.then_some((backend, shared))
        })
    }

    async fn open_pooled_connection(&mut self, began: Instant) -> Result<Connection, SessionEnd> {
        let (backend, initial, _) = self.find_engine(self.side, began, false).await?;
        let group = self
            .pooling
            .as_ref()
            .filter(|_| initial.pool_secret.is_some())
            .map(|pooling| Arc::clone(&pooling.group));
        let group =
            group.ok_or_else(|| cannot_switch("a session on an engine that does not support pooling"))?;
        Ok((backend, Shared::new(group, initial)))
    }

    /// Gives a connection this session's state. Returns false if the connection has failed.
    pub(super) async fn switch_connection(
        &mut self,
        backend: &mut Backend,
        shared: &mut Shared,
    ) -> Result<bool, SessionEnd> {
        let state = &mut self.conversation.state;
        let secret = shared.initial.pool_secret.as_deref().unwrap_or_default();
        backend.conn.send(state.switch_message(secret, self.opening.client, shared.held, backend.link));
        if state.identity != shared.identity {
            // A connection that cannot be rid of another client's identity is not used.
            let Some(identity) = &state.identity else { return Ok(false) };
            backend.conn.send(packet::message(IDENTITY_TAG, |out| {
                [secret, identity].into_iter().for_each(|text| packet::put_text(out, text))
            }));
            shared.identity = Some(identity.clone());
        }
        if state.commit != shared.commit {
            backend.set_commit_position(state.commit);
        }
        self.awaited = 0;
        let own = state.digests().settings;
        if own == shared.held.settings || own == shared.initial.digests().settings {
            return Ok(true);
        }
        // Boxed, so that the future of every transaction does not include copies of the state.
        Box::pin(self.restore_settings(backend, shared)).await
    }

    /// Gives a connection with its initial settings those of this session. Returns false if it has failed.
    async fn restore_settings(&self, backend: &mut Backend, shared: &Shared) -> Result<bool, SessionEnd> {
        let wanted = self.conversation.state.settings_only();
        let Ok(restored) = backend.restore_session(&wanted, shared.initial.settings_only()).await else {
            self.volume.engines.report_unreachable(&backend.engine);
            return Ok(false);
        };
        wanted.lost_in(&restored).map_or(Ok(true), |what| Err(cannot_switch(&what)))
    }

    /// Returns the session's connection to its pool if the session is between transactions, unless the session must keep it.
    pub(super) fn return_connection(&mut self) {
        if self.is_on_replica() {
            return;
        }
        let (Some(Pooling { pool, borrowed, .. }), Some(backend)) = (&mut self.pooling, &self.backend) else {
            return;
        };
        let is_quiet = backend.conn.input.is_empty() && !backend.conn.has_pending_output();
        if !self.conversation.is_idle() || !is_quiet || self.engine_rest > 0 || self.client_rest.0 > 0 {
            return;
        }
        if self.conversation.state.is_pinned() {
            if let Some((_, place @ Ok(_))) = borrowed {
                *place = Err(GaugeGuard::new(&metrics::POOL_PINNED));
            }
            return;
        }
        let (Some(mut backend), Some((mut shared, place))) = (self.backend.take(), borrowed.take()) else {
            return;
        };
        (backend.link, shared.commit) = (self.conversation.detach(), self.conversation.state.commit);
        // A cancel request that is still on its way would hit the next client.
        let was_cancelled = self.key.set_target(None);
        self.last_words = None;
        if let Some(place) = place.ok().or_else(|| pool.free_place()).filter(|_| !was_cancelled) {
            (shared.held, shared.last_client) =
                (self.conversation.state.digests(), Some((self.key.process, self.key.secret)));
            self.last_connection = Some(backend.target.clone());
            pool.put(backend, shared, place);
        }
    }
}
