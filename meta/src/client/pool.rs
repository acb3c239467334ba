//! The client's connection pool, which also tracks the last known leader and each member's feature level.
//!
//! A member is never sent a request that its build cannot parse. If a request needs a feature level, the connection first learns the
//! member's level with a request that every build answers.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::AtomicU16;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use sextant_node::cluster_transport::{ReadHalf, WriteHalf};
use sextant_node::net::FrameReader;
use sextant_node::{BoxFuture, cluster_transport, statement};
use sextant_redo::statement::request_id;
use sextant_redo::{FeatureLevel, NodeId, VolumeId, frame};
use tokio::io::AsyncWriteExt;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::Instant;

use crate::api::{KIND_REPLY, KIND_REPLY_PART, KIND_REQUEST, LaterRequest, Reply, Request};
use crate::{MetaError, Result};

/// The timeout for establishing a TCP connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of connections to one member that are being opened at a time.
const OPENING_MAX: usize = 2;
/// The maximum size of a reply, in bytes.
const ANSWER_MAX: usize = 256 << 20;
/// The maximum number of idle connections.
const IDLE_MAX: usize = 8;
/// How long an idle connection is retained. It is short because the members serve many processes, most of which rarely send
/// requests.
const IDLE_FOR: Duration = Duration::from_secs(10);

/// How long an unanswered attempt is awaited before it is abandoned and its connection closed. It is longer
/// while connections are slow to open.
const OVERDUE_FOR: Duration = Duration::from_secs(3);

type Exchange = BoxFuture<'static, Result<Result<Reply>, String>>;

/// The requests of one call that timed out but may still get a reply, keyed by member address, with their
/// deadlines. Dropping this value closes their connections.
#[derive(Default)]
pub(super) struct TimedOutAttempts(BTreeMap<SocketAddr, (Instant, Exchange)>);

impl TimedOutAttempts {
    /// Lets the attempts finish in the background, so that their connections return to the pool.
    pub(super) fn finish_later(self) {
        for (deadline, exchange) in self.0.into_values() {
            tokio::spawn(tokio::time::timeout_at(deadline, exchange));
        }
    }
}

/// The outcome of sending a request once to one member.
#[expect(clippy::large_enum_variant, reason = "values are short-lived and stay on the stack")]
pub(super) enum Attempt {
    /// The member replied, and the connection is still usable.
    Answered(Result<Reply>),
    /// The member did not reply; the request may or may not have taken effect.
    Failed(String),
}

#[derive(Debug)]
pub(super) struct Pool {
    /// The configured member addresses.
    addrs: Vec<SocketAddr>,
    /// The highest cluster feature level seen in a reply.
    pub(super) cluster_level: AtomicU16,
    /// The storage nodes that were registered through this client.
    pub(super) registered: Mutex<BTreeMap<NodeId, Registered>>,
    /// The name under which each volume was looked up.
    names: Mutex<BTreeMap<VolumeId, String>>,
    /// When a storage node in this process last reported its disk usage.
    last_disk_report: Mutex<Option<Instant>>,
    state: Mutex<State>,
}

/// A storage node that this process has registered.
#[derive(Debug)]
pub(super) struct Registered {
    pub(super) addr: SocketAddr,
    /// The last reported address of another process that claims to be this node, stored so that the warning is logged only once.
    pub(super) rival: Option<SocketAddr>,
}

#[derive(Debug, Default)]
struct State {
    /// The presumed leader: either a hint from another member, or the last member that answered.
    leader: Option<SocketAddr>,
    /// The round-robin index of the member to try when no leader is known.
    next: usize,
    /// The member addresses last reported by the group, in case all configured members have left.
    members: Vec<SocketAddr>,
    idle: Vec<Connection>,
    /// The permits to open a connection to each member.
    opening: BTreeMap<SocketAddr, Arc<Semaphore>>,
    /// How long the newest connection took to open.
    last_opening: Duration,
}

#[derive(Debug)]
struct Connection {
    addr: SocketAddr,
    reader: FrameReader<ReadHalf>,
    writer: WriteHalf,
    requests: u32,
    /// When the connection was last used.
    used: Instant,
    /// The member's feature level, known after its first reply.
    level: Option<FeatureLevel>,
}

impl State {
    /// Returns a connection to the idle list, and closes connections that have been idle too long.
    fn keep(&mut self, connection: Connection) {
        self.idle.retain(|idle| idle.used.elapsed() < IDLE_FOR);
        if self.idle.len() >= IDLE_MAX {
            self.idle.remove(0);
        }
        self.idle.push(Connection { used: Instant::now(), ..connection });
    }
}

impl Pool {
    pub(super) fn new(addrs: Vec<SocketAddr>) -> Pool {
        Pool {
            addrs,
            cluster_level: AtomicU16::default(),
            registered: Mutex::default(),
            names: Mutex::default(),
            last_disk_report: Mutex::default(),
            state: Mutex::default(),
        }
    }

    pub(super) fn names(&self) -> MutexGuard<'_, BTreeMap<VolumeId, String>> {
        self.names.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn last_disk_report(&self) -> MutexGuard<'_, Option<Instant>> {
        self.last_disk_report.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the configured addresses and those that the group has reported, possibly twice.
    pub(super) fn known_addresses(&self) -> Vec<SocketAddr> {
        [&self.addrs[..], &self.state().members[..]].concat()
    }

    /// Returns the address of the member to try next.
    pub(super) fn target(&self) -> Result<SocketAddr> {
        let mut state = self.state();
        if let Some(leader) = state.leader {
            return Ok(leader);
        }
        if self.addrs.is_empty() {
            return Err(MetaError::refused("no address of a metadata member was given"));
        }
        let known: Vec<SocketAddr> =
            state.members.iter().copied().filter(|addr| !self.addrs.contains(addr)).collect();
        let at = state.next % (self.addrs.len() + known.len());
        state.next = state.next.wrapping_add(1);
        Ok(self.addrs.get(at).copied().unwrap_or_else(|| known[at - self.addrs.len()]))
    }

    /// Records that `asked` is not the leader, and stores the `leader` that it named, if any. If it named
    /// none, a newer leader hint that points to another member is kept.
    pub(super) fn record_leader_hint(&self, asked: SocketAddr, leader: Option<SocketAddr>) {
        let mut state = self.state();
        if leader.is_some() || state.leader == Some(asked) {
            state.leader = leader;
        }
    }

    /// Returns a pool with the same members and leader that shares no connections with this one.
    pub(super) fn detached(&self) -> Pool {
        let (pool, ours) = (Pool::new(self.addrs.clone()), self.state());
        *pool.state() = State { leader: ours.leader, members: ours.members.clone(), ..State::default() };
        pool
    }

    /// Sends `request` to `addr` and waits for the reply until `limit`. If `overdue` holds an earlier attempt of the same call at
    /// that member, waits for that attempt instead. An attempt that times out is stored in `overdue`.
    pub(super) async fn attempt(
        self: &Arc<Self>,
        addr: SocketAddr,
        request: &dyn Encode,
        limit: Instant,
        overdue: &mut TimedOutAttempts,
    ) -> Attempt {
        let earlier = overdue.0.remove(&addr).filter(|(deadline, _)| Instant::now() < *deadline);
        let (deadline, mut exchange) = match earlier {
            Some(earlier) => earlier,
            None => match request.encode() {
                Ok(message) => {
                    let pool = Arc::clone(self);
                    let patience = OVERDUE_FOR + cluster_transport::extra_patience(self.state().last_opening);
                    (
                        Instant::now() + patience,
                        Box::pin(async move { pool.exchange(addr, &message).await }) as Exchange,
                    )
                }
                Err(error) => return Attempt::Answered(Err(error)),
            },
        };
        match tokio::time::timeout_at(limit, &mut exchange).await {
            Ok(Ok(answer)) => {
                if !matches!(
                    answer,
                    Err(MetaError::NotLeader { .. } | MetaError::Unavailable { .. })
                        | Ok(Reply::Hello(_) | Reply::State(_) | Reply::Committed(_) | Reply::Clock(_))
                ) {
                    self.state().leader = Some(addr);
                }
                Attempt::Answered(answer)
            }
            Ok(Err(reason)) => Attempt::Failed(reason),
            Err(_) => {
                overdue.0.insert(addr, (deadline, exchange));
                Attempt::Failed("no answer in time".to_owned())
            }
        }
    }

    async fn exchange(
        self: &Arc<Self>,
        addr: SocketAddr,
        message: &Message,
    ) -> Result<Result<Reply>, String> {
        if let Some(pooled) = self.take(addr) {
            if let Ok(answer) = self.exchange_on(pooled, message).await {
                return Ok(answer);
            }
            // The pooled connections may have died while idle. Requests are idempotent, so retry on a new one.
            self.state().idle.retain(|idle| idle.addr != addr);
        }
        let fresh = self.connect(addr, Connection::open(addr)).await?;
        self.exchange_on(fresh, message).await
    }

    /// Returns a connection from `open`, or one that has become idle while others were being opened. If the caller
    /// gives up, the connection is still completed and pooled. Otherwise a member that is too slow for its callers
    /// would do nothing but handshakes that they abandon.
    async fn connect(
        self: &Arc<Self>,
        addr: SocketAddr,
        open: impl Future<Output = Result<Connection, String>> + Send + 'static,
    ) -> Result<Connection, String> {
        let permits = Arc::clone(
            self.state().opening.entry(addr).or_insert_with(|| Arc::new(Semaphore::new(OPENING_MAX))),
        );
        let permit = permits.acquire_owned().await.map_err(|error| error.to_string())?;
        if let Some(idle) = self.take(addr) {
            return Ok(idle);
        }
        let (pool, began, (sender, opened)) = (Arc::clone(self), Instant::now(), oneshot::channel());
        tokio::spawn(async move {
            let outcome = open.await.inspect(|_| pool.state().last_opening = began.elapsed());
            if let Err(Ok(unclaimed)) = sender.send(outcome) {
                pool.state().keep(unclaimed);
            }
            drop(permit);
        });
        opened.await.map_err(|error| error.to_string())?
    }

    async fn exchange_on(
        &self,
        mut connection: Connection,
        message: &Message,
    ) -> Result<Result<Reply>, String> {
        let answer = match message.needs {
            Some(level) if self.level_of(&mut connection).await? < level => match &message.plain {
                Some(plain) => connection.exchange(plain).await?,
                None => Err(MetaError::NotKnownYet {
                    level,
                    who: format!("the metadata member at {} runs an older build", connection.addr),
                }),
            },
            _ => connection.exchange(&message.payload).await?,
        };
        self.state().keep(connection);
        Ok(answer)
    }

    /// Returns the member's feature level, sending a `Hello` if it is unknown. The reply also updates the member addresses.
    async fn level_of(&self, connection: &mut Connection) -> Result<FeatureLevel, String> {
        if connection.level.is_none() {
            let hello = Request::Hello { from: 0 }.encode().map_err(|error| error.to_string())?;
            // Any reply reveals the feature level, because every frame carries it.
            if let Ok(Reply::Hello(hello)) = connection.exchange(&hello.payload).await?
                && !hello.members.is_empty()
            {
                self.state().members = hello.members;
            }
        }
        Ok(connection.level.unwrap_or_default())
    }

    fn take(&self, addr: SocketAddr) -> Option<Connection> {
        let mut state = self.state();
        let at = state.idle.iter().rposition(|idle| idle.addr == addr)?;
        Some(state.idle.remove(at))
    }
}

/// An encoded request.
pub(super) struct Message {
    payload: Vec<u8>,
    /// The feature level that a member must support to parse `payload`.
    needs: Option<FeatureLevel>,
    /// The fallback payload for a member that lacks the feature.
    plain: Option<Vec<u8>>,
}

/// A request of either kind.
pub(super) trait Encode: Sync {
    fn encode(&self) -> Result<Message>;
}

impl Encode for Request {
    fn encode(&self) -> Result<Message> {
        let needs = self.required_level();
        let plain = needs.and_then(|_| self.legacy_equivalent());
        Ok(Message { payload: payload_of(self)?, needs, plain: plain.as_ref().map(payload_of).transpose()? })
    }
}

impl Encode for LaterRequest {
    fn encode(&self) -> Result<Message> {
        Ok(Message { payload: payload_of(self)?, needs: Some(self.required_level()), plain: None })
    }
}

fn payload_of<T: serde::Serialize>(request: &T) -> Result<Vec<u8>> {
    let payload = serde_json::to_vec(request).map_err(MetaError::refused)?;
    if payload.len() > frame::MAX_PAYLOAD {
        return Err(MetaError::refused("the request is too long"));
    }
    Ok(payload)
}

impl Connection {
    async fn open(addr: SocketAddr) -> Result<Connection, String> {
        let stream = cluster_transport::connect_patiently(addr, CONNECT_TIMEOUT)
            .await
            .map_err(|error| error.to_string())?;
        let (reader, writer) = stream.into_split();
        Ok(Connection {
            addr,
            reader: FrameReader::new(reader),
            writer,
            requests: 0,
            used: Instant::now(),
            level: None,
        })
    }

    async fn exchange(&mut self, payload: &[u8]) -> Result<Result<Reply>, String> {
        self.requests = self.requests.wrapping_add(1);
        let request = request_id(statement::current_id(), self.requests);
        let mut out = Vec::with_capacity(frame::FRAME_HEADER_SIZE + payload.len());
        frame::encode(&mut out, KIND_REQUEST, request, payload);
        self.writer.write_all(&out).await.map_err(|error| error.to_string())?;
        let mut answer = Vec::new();
        loop {
            let reply = self.reader.expect_next().await.map_err(|error| self.describe_failed_read(&error))?;
            if reply.request != request {
                return Err(format!("received a reply to request {}, expected {request}", reply.request));
            }
            self.level = Some(reply.level);
            answer.extend_from_slice(&reply.payload);
            match reply.kind {
                KIND_REPLY => break,
                KIND_REPLY_PART if answer.len() <= ANSWER_MAX => {}
                kind => return Err(format!("unexpected frame of kind {kind}, or the reply is too long")),
            }
        }
        match serde_json::from_slice::<Result<Reply>>(&answer).map_err(|error| error.to_string())? {
            Ok(reply) => reply.unpacked().map(Ok).ok_or_else(|| "malformed protection groups".to_owned()),
            Err(error) => Ok(Err(error)),
        }
    }

    /// Describes a failed read. A member that requires TLS closes an unencrypted connection before its first reply.
    fn describe_failed_read(&self, error: &impl std::fmt::Display) -> String {
        match self.level.is_none() && !cluster_transport::is_tls_enabled() {
            true => format!("{error} (if the cluster uses TLS, give its certificate with --tls-dir)"),
            false => error.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_member_is_asked_once_on_one_connection() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let client = crate::MetaClient::new(vec![listener.local_addr().expect("bound")]);
        // The fake member accepts one connection and numbers its replies.
        tokio::spawn(async move {
            let (read, mut write) = listener.accept().await.expect("accepted").0.into_split();
            let mut reader = FrameReader::new(read);
            for lease_ms in 1.. {
                let Ok(Some(request)) = reader.next().await else { break };
                tokio::time::sleep(Duration::from_millis(150)).await;
                let answer: Result<Reply> = Ok(Reply::Renewed { lease_ms, successor: None });
                let mut out = Vec::new();
                frame::encode(
                    &mut out,
                    KIND_REPLY,
                    request.request,
                    &serde_json::to_vec(&answer).expect("JSON"),
                );
                write.write_all(&out).await.expect("sent");
            }
        });
        let client = client.with_attempt_timeout(Duration::from_millis(20));
        let renew =
            async |client: &crate::MetaClient| client.renew_lease(VolumeId(1), "w", Default::default()).await;
        assert_eq!(renew(&client).await.expect("late, but answered").lease_ms, 1);
        assert!(renew(&client.with_call_timeout(Duration::from_millis(30))).await.is_err());
        while client.pool.state().idle.is_empty() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(renew(&client).await.expect("the connection was kept").lease_ms, 3);
    }

    #[tokio::test]
    async fn impatient_callers_share_a_few_slow_handshakes() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let addr = listener.local_addr().expect("bound");
        let pool = Arc::new(Pool::new(vec![addr]));
        let ((answer, answered), (begin, begun)) =
            (tokio::sync::watch::channel(false), std::sync::mpsc::channel());
        let handshake = || {
            let (mut answered, begin) = (answered.clone(), begin.clone());
            async move {
                begin.send(()).expect("counted");
                answered.changed().await.expect("answered");
                Connection::open(addr).await
            }
        };
        for _ in 0..20 {
            assert!(
                tokio::time::timeout(Duration::from_millis(1), pool.connect(addr, handshake()))
                    .await
                    .is_err()
            );
        }
        answer.send_replace(true);
        pool.connect(addr, handshake()).await.expect("a connection that an earlier caller began");
        assert_eq!(begun.try_iter().count(), OPENING_MAX);
    }

    #[tokio::test]
    async fn connections_that_nobody_uses_are_closed() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let addr = listener.local_addr().expect("bound");
        let mut state = State::default();
        for _ in 0..3 {
            state.keep(Connection::open(addr).await.expect("connected"));
        }
        assert_eq!(state.idle.len(), 3);
        state.idle[..2].iter_mut().for_each(|idle| idle.used -= IDLE_FOR);
        state.keep(Connection::open(addr).await.expect("connected"));
        assert_eq!(state.idle.len(), 2);
    }
}
