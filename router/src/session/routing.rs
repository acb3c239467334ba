//! The part of a session that offers requests to a replica, under `sextant.route_reads`. The decisions are in
//! [`crate::conversation::placement`].
//!
//! Connections to replicas are always pooled. Once a replica has accepted a request, its connection is the session's until the
//! transaction ends. An unpooled session parks its connection to the writer meanwhile, and updates it before its next use.
//!
//! Invariant: no failure of a replica ends a session or fails a request whose client has seen no reply to it.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes};
use sextant_node::client_switch::POOL_PARAMETER;
use sextant_node::router_protocol::{OFFERS, Offer};
use sextant_pgwire::packet::{self, HEADER};
use sextant_pgwire::password::Key;
use tokio::time::{Instant, timeout};

use super::pooling::Connection;
use super::{CLIENT_PART, Session, SessionEnd};
use crate::backend::{Authenticator, Backend, StartupOutcome};
use crate::conversation::cannot_move;
use crate::conversation::placement::{
    Judge, Reason, Scan, Span, Verdict, begins_block, declining, messages, scan, span,
};
use crate::engines::{Advice, Engine};
use crate::errors::is_engine_end;
use crate::metrics::count_placement;
use crate::opening::Opening;
use crate::pool::{Group, Place, Pool, PoolLimits, Shared};
use crate::run::RouterPort;
use crate::session_state::{Digests, SessionState};
use crate::volumes::Volume;

/// How long a replica that was behind gets no offers.
const BEHIND_PAUSE: Duration = Duration::from_millis(250);
/// The same after a replica has failed, or has refused a session's login.
const FAILURE_PAUSE: Duration = Duration::from_secs(2);
/// The time limit for the router's own work on a replica, while the writer could serve the client.
const TIMEOUT: Duration = Duration::from_millis(500);

/// What has become of the request at the start of the client's input.
pub(super) enum Placed {
    /// It is still there, and goes to the session's present engine, or else to the writer.
    NotOffered,
    Taken,
    /// It must wait for more input, or for the end of the request before it.
    Waiting,
}

/// Whether a whole request may run on a replica, and whether it may move from there.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Terms {
    /// It may do both. Its fingerprint stands for equal requests.
    Free(u64),
    WriterOnly,
    /// It ends a block that has run on the replica, and goes on. It can move unless that block has changed the session.
    EndsUsedBlock,
}

/// An unpooled session's connection to the writer, and the state that it has.
struct Parked {
    backend: Box<Backend>,
    held: Digests,
}

pub(super) struct Routing {
    pool: Arc<Pool>,
    group: Arc<Group>,
    opening: Opening,
    /// Present while the session's connection is one to a replica.
    borrowed: Option<(Box<Shared>, Place)>,
    parked: Option<Parked>,
    /// The settings of the parked connection, and their digest.
    parked_settings: (Key, SessionState),
    /// The time until which the session opens no connection to a replica.
    paused_until: Option<Instant>,
    /// The fingerprint of the last accepted offer.
    accepted: u64,
    /// Whether the next block is the retry of a transaction that a replica has declined too late.
    is_retry: bool,
}

impl Drop for Routing {
    fn drop(&mut self) {
        self.parked.iter_mut().for_each(|parked| parked.backend.terminate());
    }
}

impl Routing {
    pub(super) fn forget_connection(&mut self) {
        self.borrowed = None;
    }

    /// Follows an error that the client is about to be sent. If it declines the transaction, the retry must reach the writer, also
    /// on another connection.
    pub(super) fn follow_error(&mut self, body: &[u8], volume: &Volume) {
        if declining(body).is_some() {
            self.is_retry = true;
            volume.reads.refusals.lock().insert(self.accepted);
        }
    }
}

fn send_offer(backend: &mut Backend, position: u64, can_move: bool) {
    backend
        .conn
        .send(packet::message(Offer::TAG, |out| out.put_slice(&Offer::new(position, can_move).encode())));
}

impl Session {
    pub(super) fn is_on_replica(&self) -> bool {
        self.routing.as_ref().is_some_and(|routing| routing.borrowed.is_some())
    }

    pub(super) fn has_parked_writer(&self) -> bool {
        self.routing.as_ref().is_some_and(|routing| routing.parked.is_some())
    }

    /// Whether [`Session::place_request`] must see the client's next message.
    pub(super) fn may_place_request(&self) -> bool {
        match self.is_on_replica() {
            true => self.conversation.has_nothing_in_flight() || self.conversation.awaits_request_end(),
            false => {
                self.conversation.state.routes_reads
                    && self.side == RouterPort::Writer
                    && self.conversation.is_idle()
            }
        }
    }

    /// Offers the request at the start of the client's input to a replica, if it can still move to the writer.
    pub(super) async fn place_request(&mut self) -> Result<Placed, SessionEnd> {
        if self.conversation.awaits_request_end() {
            self.is_holding = true;
            return Ok(Placed::Waiting);
        }
        self.check_parked_writer()?;
        let (is_in_block, state) = (self.is_on_replica(), &mut self.conversation.state);
        let database = crate::choice::parameter(&self.opening.packet, "database");
        let context = (state.digests().settings, is_in_block, database);
        let is_block_used = is_in_block && state.unused_block.is_none();
        match scan(&self.client.input, state, context) {
            Scan::Incomplete => return Ok(Placed::Waiting),
            Scan::Request { len, fingerprint } => {
                let span = span(&self.client.input[..len], state, is_in_block);
                if !is_block_used || span == Span::AfterBlock {
                    let terms = match span {
                        _ if is_block_used => Terms::EndsUsedBlock,
                        Span::One => Terms::Free(fingerprint),
                        _ => Terms::WriterOnly,
                    };
                    return self.offer_request(len, terms).await.map(|()| Placed::Taken);
                }
            }
            Scan::Unmovable => {}
        }
        match &mut self.backend {
            Some(backend) if is_in_block => {
                send_offer(backend, self.volume.reads.position_in(backend.link.volume).unwrap_or(0), false);
            }
            _ if self.client.input[0] == b'X' => {}
            _ => count_placement(Reason::Unmovable),
        }
        Ok(Placed::NotOffered)
    }

    async fn offer_request(&mut self, len: usize, terms: Terms) -> Result<(), SessionEnd> {
        let (request, is_in_block) = (self.client.input.split_to(len).freeze(), self.is_on_replica());
        let reason = self.try_replica(&request, terms).await?;
        // A block counts when it begins, and again if it moves.
        if !is_in_block || reason != Reason::Accepted {
            count_placement(reason);
        }
        if reason == Reason::Accepted {
            self.conversation.record_accepted(&request);
            let loss = self.process_engine_input()?;
            return self.settle(loss).await;
        }
        if is_in_block {
            self.conversation.move_block();
        }
        for message in messages(&request) {
            self.conversation.on_client_message(request.slice_ref(message));
            self.take_steps().await?;
        }
        Ok(())
    }

    /// Sends a request to a replica. If that accepts it, its connection is the session's. Otherwise the session has none to a replica.
    async fn try_replica(&mut self, request: &Bytes, terms: Terms) -> Result<Reason, SessionEnd> {
        let is_in_block = self.is_on_replica();
        // A pool of the client may test its connection before the retry.
        let retrying = self.routing.as_mut().filter(|routing| {
            routing.is_retry && !is_in_block && begins_block(request, &self.conversation.state)
        });
        let is_retry = retrying.is_some_and(|routing| std::mem::take(&mut routing.is_retry));
        let fingerprint = if let Terms::Free(fingerprint) = terms { Some(fingerprint) } else { None };
        let is_remembered =
            is_retry || fingerprint.is_some_and(|one| self.volume.reads.refusals.lock().contains(one));
        let kept = (terms == Terms::WriterOnly)
            .then_some(Reason::Unmovable)
            .or(is_remembered.then_some(Reason::Remembered));
        let held = self.routing.as_mut().and_then(|routing| routing.borrowed.take());
        let (mut backend, (mut shared, place)) =
            match held.and_then(|held| Some((self.backend.take()?, held))) {
                Some(held) => held,
                None if let Some(reason) = kept => return Ok(reason),
                None => match self.borrow_replica(request).await {
                    Ok(((backend, shared), place)) => (backend, (shared, place)),
                    Err(reason) => return Ok(reason),
                },
            };
        self.key.set_target(Some(backend.target.clone()));
        let verdict = match (self.volume.reads.position_in(backend.link.volume), kept) {
            (None, _) if terms != Terms::EndsUsedBlock => Verdict::Lost,
            (_, Some(reason)) => Verdict::Declined { reason, is_in_block, has_changes: true },
            (position, None) => {
                send_offer(&mut backend, position.unwrap_or(0), true);
                backend.conn.send(request.clone());
                match self.await_verdict(&mut backend).await? {
                    // The client gets the error, or learns of the loss as of any other.
                    Verdict::Declined { has_changes: true, .. } | Verdict::Lost
                        if terms == Terms::EndsUsedBlock =>
                    {
                        Verdict::Accepted
                    }
                    verdict => verdict,
                }
            }
        };
        if verdict == Verdict::Accepted {
            if !is_in_block {
                self.park_writer();
                self.conversation.attach(backend.link);
            }
            (self.backend, self.last_connection) = (Some(backend), None);
            if let Some(routing) = &mut self.routing {
                (routing.borrowed, routing.accepted) =
                    (Some((shared, place)), fingerprint.unwrap_or(routing.accepted));
            }
            return Ok(Reason::Accepted);
        }
        let was_cancelled = self.key.set_target(self.backend.as_ref().map(|writer| writer.target.clone()));
        self.last_words = self.last_words.filter(|_| !is_in_block);
        let Verdict::Declined { reason, is_in_block: has_block, has_changes } = verdict else {
            self.volume.reads.avoid(&backend.engine, FAILURE_PAUSE);
            return Ok(Reason::NoReplica);
        };
        match reason {
            Reason::Behind => self.volume.reads.avoid(&backend.engine, BEHIND_PAUSE),
            Reason::NeedsWriter if let Some(fingerprint) = fingerprint => {
                self.volume.reads.refusals.lock().insert(fingerprint)
            }
            _ => {}
        }
        backend.conn.input.clear();
        let is_clean =
            !has_block || matches!(timeout(TIMEOUT, backend.query_values("rollback")).await, Ok(Ok(Some(_))));
        if let Some(routing) = self.routing.as_ref().filter(|_| is_clean && !was_cancelled) {
            shared.held =
                if has_changes || has_block { Digests::UNKNOWN } else { self.conversation.state.digests() };
            shared.commit = self.conversation.state.commit;
            routing.pool.put(backend, shared, place);
        }
        Ok(reason)
    }

    /// Reads a replica's replies until they decide the offer. They stay in the connection's buffer.
    async fn await_verdict(&mut self, backend: &mut Backend) -> Result<Verdict, SessionEnd> {
        let (volume, engine) = (Arc::clone(&self.volume), Arc::clone(&backend.engine));
        let mut unresponsive = pin!(volume.reads.until_unresponsive(&volume.engines, &engine));
        let (mut judge, mut is_client_open) = (Judge::default(), true);
        loop {
            if let Some(verdict) = judge.follow(&backend.conn.input) {
                return Ok(verdict);
            }
            self.client.try_flush()?;
            let reads_client = is_client_open && self.client.input.len() < CLIENT_PART;
            tokio::select! {
                biased;
                read = backend.conn.read() => if read.is_err() {
                    return Ok(Verdict::Lost);
                },
                _ = self.client.ready(reads_client) => {
                    is_client_open &= !reads_client || self.client.try_read().is_ok_and(|read| read != Some(0));
                    // After Terminate, the client may shut down its sending side and still wait for replies.
                    if !is_client_open && self.client.input.is_empty() {
                        backend.target.cancel().await;
                        return Err(SessionEnd::Disconnected);
                    }
                }
                () = &mut unresponsive => return Ok(Verdict::Lost),
            }
        }
    }

    /// Returns a connection to a current replica that has the session's state, for a request that starts with `next`.
    async fn borrow_replica(&mut self, next: &[u8]) -> Result<(Connection, Place), Reason> {
        let state = &self.conversation.state;
        let unnamed = state.hand_over_unnamed(next);
        let keeps_connection = self.pooling.is_some() && self.backend.is_some();
        if state.is_pinned()
            || keeps_connection
            || unnamed.is_none() && state.unnamed_statement_for(next).is_some()
        {
            return Err(Reason::Pinned);
        }
        let volume = Arc::clone(&self.volume);
        let least_used =
            volume.engines.least_used_replica(|one| !volume.reads.avoids(one)).ok_or(Reason::NoReplica)?;
        let is_usable = |engine: &Engine| {
            let is_current =
                || volume.engines.least_used_replica(|one| one.instance == engine.instance).is_some();
            engine.instance == least_used.instance || !volume.reads.avoids(engine) && is_current()
        };
        let routing = self.join_replica_pool();
        let place = routing.pool.free_place().ok_or(Reason::NoReplica)?;
        let idle = std::iter::from_fn(|| routing.pool.take(&routing.group, is_usable)).find_map(
            |(mut backend, shared)| {
                (!backend.engine.claim_rebalance_move() && matches!(backend.conn.try_read(), Ok(None)))
                    .then_some((backend, shared))
            },
        );
        let (mut backend, mut shared) = match idle {
            Some(idle) => idle,
            None => Box::pin(self.open_replica(&least_used)).await.ok_or(Reason::NoReplica)?,
        };
        match timeout(TIMEOUT, self.switch_connection(&mut backend, &mut shared)).await {
            Ok(Ok(true)) => {}
            // The replica may not have seen the commit that has created the session's role.
            Ok(Err(_)) => return Err(self.pause_routing()),
            Ok(Ok(false)) | Err(_) => {
                volume.reads.avoid(&backend.engine, FAILURE_PAUSE);
                return Err(Reason::NoReplica);
            }
        }
        unnamed.into_iter().for_each(|message| backend.conn.send(message));
        Ok(((backend, shared), place))
    }

    fn join_replica_pool(&mut self) -> &Routing {
        self.routing.get_or_insert_with(|| {
            let packet = packet::with_setting(
                &packet::with_setting(&self.opening.packet, POOL_PARAMETER, "on"),
                OFFERS,
                "on",
            );
            let (opening, limits) = (
                Opening { packet, ..self.opening.clone() },
                self.router.options.pool.unwrap_or(PoolLimits::IMPLIED),
            );
            // The startup packet and the grant determine the initial settings.
            let (pool, group) = self.volume.pools.join(
                "replicas",
                (&opening, &self.conversation.state, Key::default()),
                limits,
            );
            let parked_settings = Default::default();
            Box::new(Routing {
                pool,
                group,
                opening,
                borrowed: None,
                parked: None,
                parked_settings,
                paused_until: None,
                accepted: 0,
                is_retry: false,
            })
        })
    }

    fn pause_routing(&mut self) -> Reason {
        self.routing
            .iter_mut()
            .for_each(|routing| routing.paused_until = Some(Instant::now() + FAILURE_PAUSE));
        Reason::NoReplica
    }

    async fn open_replica(&mut self, replica: &Arc<Engine>) -> Option<Connection> {
        let routing = self
            .routing
            .as_ref()
            .filter(|routing| routing.paused_until.is_none_or(|until| until <= Instant::now()))?;
        let who = Authenticator::Router(self.relogin_credentials());
        match timeout(TIMEOUT, Backend::begin(replica, &routing.opening, false, who)).await {
            Ok(Ok(StartupOutcome::Started(backend, initial, _)))
                if backend.link.takes_offers && initial.pool_secret.is_some() =>
            {
                return Some((backend, Shared::new(Arc::clone(&routing.group), *initial)));
            }
            Ok(Ok(StartupOutcome::Refused(error))) => {
                tracing::debug!(
                    instance = replica.instance,
                    error = packet::field(&error[HEADER..], b'M'),
                    "a replica refused a session"
                );
                self.pause_routing();
            }
            _ => self.volume.reads.avoid(replica, FAILURE_PAUSE),
        }
        None
    }

    /// Returns the replica's connection to its pool once the transaction has ended.
    pub(super) fn release_replica(&mut self) -> Result<(), SessionEnd> {
        let is_done = self.is_on_replica() && self.conversation.is_idle() && self.client_rest.0 == 0;
        let Some(routing) = self.routing.as_mut().filter(|_| is_done) else { return Ok(()) };
        let (Some(backend), Some((mut shared, place))) = (self.backend.take(), routing.borrowed.take())
        else {
            return Ok(());
        };
        self.conversation.detach();
        let state = &mut self.conversation.state;
        if let Some(what) = state.unmovable_state() {
            return Err(cannot_move(what).into());
        }
        (self.last_words, self.is_moving) = (None, false);
        let is_quiet = backend.conn.input.is_empty() && !backend.conn.has_pending_output();
        // A cancel request that is still on its way would hit the next client.
        if !self.key.set_target(None) && is_quiet {
            (shared.held, shared.commit) = (state.digests(), state.commit);
            routing.pool.put(backend, shared, place);
        }
        Ok(())
    }

    fn park_writer(&mut self) {
        let (Some(routing), Some(mut backend)) = (&mut self.routing, self.backend.take()) else { return };
        backend.link = self.conversation.detach();
        let state = &mut self.conversation.state;
        let held = state.digests();
        if routing.parked_settings.0 != held.settings {
            routing.parked_settings = (held.settings, state.settings_only());
        }
        (routing.parked, self.last_words) = (Some(Parked { backend, held }), None);
    }

    /// Drops a parked connection whose engine is gone. Fails if the writer has ended only this session.
    fn check_parked_writer(&mut self) -> Result<(), SessionEnd> {
        let is_over = |Parked { backend, .. }: &mut Parked| {
            !matches!(backend.conn.try_read(), Ok(None))
                || self.volume.engines.advice(&backend.engine) != Advice::Stay
        };
        let Some(parked) = self.routing.as_mut().and_then(|routing| routing.parked.take_if(is_over)) else {
            return Ok(());
        };
        self.has_lost_engine = true;
        match messages(&parked.backend.conn.input)
            .find(|message| message[0] == b'E' && !is_engine_end(&message[HEADER..]))
        {
            Some(error) => Err(SessionEnd::WithError(Bytes::copy_from_slice(error))),
            None => Ok(()),
        }
    }

    /// Continues on the parked connection, with what the session has changed on replicas. Returns false if that connection has failed.
    pub(super) async fn unpark_writer(&mut self, next: &[u8]) -> Result<bool, SessionEnd> {
        self.check_parked_writer()?;
        let Some(routing) = &mut self.routing else { return Ok(false) };
        let Some(Parked { mut backend, held }) = routing.parked.take() else { return Ok(false) };
        let state = &mut self.conversation.state;
        let own = state.digests();
        if own.statements != held.statements {
            backend.conn.send(state.hand_over_statements(&mut SessionState::default(), backend.link));
        }
        if own.settings != held.settings {
            let wanted = state.settings_only();
            let Ok(restored) = backend.restore_session(&wanted, routing.parked_settings.1.clone()).await
            else {
                return Ok(false);
            };
            if let Some(what) = wanted.lost_in(&restored) {
                return Err(cannot_move(&what).into());
            }
        }
        self.restore_unnamed_statement(&mut backend, next);
        self.use_backend(backend);
        Ok(true)
    }
}
