//! The sessions of HTTP requests. Each starts with the state that a remembered login had, so nothing of an earlier request is left.

use std::net::SocketAddr;
use std::sync::Arc;

use super::Session;
use super::pooling::Pooling;
use crate::conn::Conn;
use crate::opening::Opening;
use crate::run::Route;
use crate::session_state::SessionState;

/// A login that further sessions can continue. It counts as a client of its pool.
pub(crate) struct Admission {
    route: Route,
    opening: Opening,
    state: SessionState,
    pooling: Pooling,
}

impl Admission {
    /// Whether the login's volume still exists.
    pub(crate) fn is_current(&self) -> bool {
        !self.route.volume.engines.is_deleted()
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
