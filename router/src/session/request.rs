//! The sessions of HTTP requests. Each starts with the state that a remembered login had, so nothing of an earlier request is left.

use std::net::SocketAddr;
use std::sync::Arc;

use sextant_pgwire::packet::HEADER;
use sextant_redo::VolumeEpoch;
use tokio::time::{Instant, sleep};

use super::pooling::{POLL_INTERVAL, Pooling};
use super::{Session, SessionEnd};
use crate::choice::parameter;
use crate::conn::Conn;
use crate::errors::is_too_many_connections;
use crate::opening::Opening;
use crate::run::Route;
use crate::session_state::SessionState;

/// A login that further sessions can continue. It counts as a client of its pool.
pub(crate) struct Admission {
    route: Route,
    opening: Opening,
    state: SessionState,
    pooling: Pooling,
    epoch: VolumeEpoch,
}

impl Admission {
    /// Whether the login's volume still exists and has the same epoch. After a reset or a rewind, the login's grant is not valid.
    pub(crate) fn is_current(&self) -> bool {
        let engines = &self.route.volume.engines;
        !engines.is_deleted() && engines.epoch() == self.epoch
    }

    /// Starts a session for a request from the address `from`.
    pub(crate) fn resume(&self, client: Conn, from: SocketAddr) -> Session {
        let opening = Opening { client: self.opening.client.map(|_| from), ..self.opening.clone() };
        let mut session = Session::with_opening(self.route.clone(), client, opening);
        (session.is_request, session.pooling) = (true, Some(self.pooling.another()));
        session.conversation.state = self.state.clone();
        session
    }
}

impl Session {
    /// Logs the client of a request in. If pooled connections have used up a limit of the engine or the role, one of them is closed.
    pub(crate) async fn log_in_for_request(&mut self) -> Result<(), SessionEnd> {
        let (volume, mut waiter) = (Arc::clone(&self.volume), None);
        let deadline = Instant::now() + self.pool_limits().map(|limits| limits.wait_max).unwrap_or_default();
        loop {
            let refusal = match self.log_in().await {
                Err(SessionEnd::WithError(error)) if is_too_many_connections(&error[HEADER..]) => error,
                outcome => return outcome.map(drop),
            };
            waiter.get_or_insert_with(|| volume.pools.wait_as_login());
            let (user, mut has_closed) = (parameter(&self.opening.packet, "user").unwrap_or_default(), false);
            while !has_closed {
                match volume.pools.close_one_for(self.side.name(), user) {
                    Some(was_idle) if Instant::now() < deadline => has_closed = was_idle,
                    _ => return Err(SessionEnd::WithError(refusal)),
                }
                // After a close, the engine needs a moment to end the session.
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Returns the admission of a session that has just logged in, unless it cannot use a pool.
    pub(crate) fn admission(&self) -> Option<Admission> {
        Some(Admission {
            route: Route {
                router: Arc::clone(&self.router),
                side: self.side,
                volume: Arc::clone(&self.volume),
            },
            opening: self.opening.clone(),
            state: self.conversation.state.clone(),
            pooling: self.pooling.as_ref()?.another(),
            epoch: self.volume.engines.epoch(),
        })
    }

    /// Serves a request until its client leaves, and cancels the statement that is running then.
    pub(crate) async fn serve_request(mut self: Box<Session>) {
        let end = self.run().await;
        if let Some(backend) = self.backend.take_if(|_| !self.conversation.has_nothing_in_flight()) {
            backend.target.cancel().await;
        }
        self.close(end).await;
    }
}
