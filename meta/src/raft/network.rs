//! Raft RPCs to other members: frames over one TCP connection per purpose (replication, heartbeats, votes,
//! snapshots). A connection is opened on first use, survives timed-out calls ([`super::link`]), and is reused
//! by the next RPC client for that member.
//!
//! Every call has a timeout, which includes connecting. Once the cluster's feature level has been raised, a new connection starts
//! by requesting the peer's level, so that nothing is sent to a member whose build would skip the parts that it does not
//! understand.

use std::collections::BTreeMap;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable};
use openraft::network::{RPCOption, RPCTypes};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{BasicNode, OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sextant_redo::{FeatureLevel, frame};
use tokio::task::JoinHandle;

use super::acknowledgements::Acknowledgements;
use super::directory::Directory;
use super::disk_health::DiskHealth;
use super::group::too_old;
use super::levels::PeerLevels;
use super::link::Link;
use super::machine::{Machine, SnapshotBytes};
use super::wire::{
    APPEND, Envelope, KIND_RAFT_REPLY, PRE_VOTE, Refusal, SNAPSHOT, SnapshotEnd, TRANSFER, VOTE,
};
use super::{Types, Vote};
use crate::api::{KIND_REPLY, KIND_REQUEST, Request};
use crate::state::MetaState;

/// The timeout for a member to store log entries. openraft's own timeout is meant for heartbeats, which write nothing.
const APPEND_LIMIT: Duration = Duration::from_secs(2);
/// The maximum number of idle connections retained per member.
const IDLE_MAX: usize = 3;

/// The idle connections, by member. openraft creates a new client for each vote and each term, so the clients
/// share these connections.
type Idle = Arc<Mutex<BTreeMap<u64, Vec<Connection>>>>;

/// The factory for the RPC clients of the other members.
pub(super) struct Network {
    pub(super) id: u64,
    pub(super) directory: Directory,
    pub(super) levels: PeerLevels,
    pub(super) acknowledgements: Acknowledgements,
    pub(super) idle: Idle,
    pub(super) disk: DiskHealth,
}

/// A connection to a member.
pub(super) enum Connection {
    /// The connection is being established in the background, because a handshake may outlast the call that started it.
    Opening(JoinHandle<Result<Link, String>>),
    /// An open connection, with the member's feature level once it has replied.
    Open(Box<Link>, Option<FeatureLevel>),
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, node: &BasicNode) -> Peer {
        let kept =
            self.idle.lock().unwrap_or_else(PoisonError::into_inner).get_mut(&target).and_then(Vec::pop);
        Peer {
            from: self.id,
            to: target,
            noted: node.addr.clone(),
            failures: 0,
            addr: None,
            directory: self.directory.clone(),
            machine: self.directory.machine.clone(),
            levels: self.levels.clone(),
            acknowledgements: self.acknowledgements.clone(),
            is_inherited: kept.is_some(),
            connection: kept,
            idle: Arc::clone(&self.idle),
            disk: self.disk.clone(),
            refused: None,
        }
    }
}

/// An RPC client for one member, with one connection.
pub(super) struct Peer {
    from: u64,
    to: u64,
    /// The address stored in the Raft configuration when the peer became a member.
    noted: String,
    /// The number of calls that failed to reach the peer. Each failure moves on to the next candidate address.
    failures: usize,
    /// The address of the last connection.
    addr: Option<SocketAddr>,
    directory: Directory,
    /// The state machine, from which the cluster's id and feature level are read.
    machine: Machine,
    levels: PeerLevels,
    acknowledgements: Acknowledgements,
    connection: Option<Connection>,
    /// Whether the connection was taken from the idle pool, and so may have broken while it was unused.
    is_inherited: bool,
    idle: Idle,
    disk: DiskHealth,
    /// The reason for the last rejection, stored so that it is logged only once.
    refused: Option<String>,
}

impl Drop for Peer {
    fn drop(&mut self) {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let kept = idle.entry(self.to).or_default();
        kept.extend(self.connection.take());
        if kept.len() > IDLE_MAX {
            kept.remove(0);
        }
    }
}

/// The reason why an RPC got no reply.
enum Failure {
    /// The peer is unreachable; openraft backs off before retrying.
    Unreachable(String),
    /// The connection broke.
    Broken(String),
    /// The call timed out.
    Late,
}

impl Peer {
    /// Sends the snapshot data `bulk` in parts, then `body`, and waits for the reply, all within `limit`.
    async fn call<A: DeserializeOwned>(
        &mut self,
        kind: u8,
        body: impl Serialize,
        bulk: &[u8],
        limit: Duration,
    ) -> Result<A, Failure> {
        if self.disk.is_hung() {
            return Err(Failure::Unreachable("this member's disk does not complete writes".to_owned()));
        }
        let cluster = self.machine.read(|state| state.cluster);
        let generation = super::generation::position_of(self.machine.applied()).generation();
        let envelope = Envelope { from: self.from, to: self.to, cluster, generation, body };
        let payload = serde_json::to_vec(&envelope).map_err(|error| Failure::Broken(error.to_string()))?;
        if payload.len() > frame::MAX_PAYLOAD {
            return Err(Failure::Broken(format!(
                "a message of {} bytes is too long for a frame",
                payload.len()
            )));
        }
        let exchange = async {
            let is_inherited = std::mem::take(&mut self.is_inherited);
            match self.exchange(kind, &payload, bulk).await {
                Err(_) if is_inherited => {
                    self.connection = None;
                    self.exchange(kind, &payload, bulk).await
                }
                answer => answer,
            }
        };
        let answer = tokio::time::timeout(limit, exchange).await.map_err(|_| Failure::Late)?;
        let answer = answer.inspect_err(|_| self.connection = None)?;
        let answer: Result<A, Refusal> =
            serde_json::from_slice(&answer).map_err(|error| Failure::Broken(error.to_string()))?;
        match answer {
            Ok(answer) => {
                self.refused = None;
                Ok(answer)
            }
            Err(refusal) => {
                self.failures += 1;
                // Drop the connection, because a different member may be listening at this address.
                self.connection = None;
                let reason = refusal.to_string();
                if refusal != Refusal::Starting && self.refused.as_ref() != Some(&reason) {
                    tracing::warn!(peer = self.to, addr = ?self.addr, %reason, "a metadata peer refuses this member's messages");
                    self.refused = Some(reason.clone());
                }
                Err(Failure::Unreachable(reason))
            }
        }
    }

    async fn exchange(&mut self, kind: u8, payload: &[u8], bulk: &[u8]) -> Result<Vec<u8>, Failure> {
        self.connect().await?;
        let Some(Connection::Open(link, known)) = &mut self.connection else {
            return Err(Failure::Broken("there is no connection".to_owned()));
        };
        self.addr = Some(link.addr);
        let used = self.machine.read(MetaState::required_member_feature_level);
        if known.is_none() && !used.is_zero() {
            *known = Some(ask_level(link, self.from).await.map_err(Failure::Broken)?);
        }
        if let Some(known) = known.filter(|known| *known < used) {
            let reason = too_old(known, used);
            if self.refused.as_ref() != Some(&reason) {
                tracing::warn!(peer = self.to, addr = ?self.addr, %reason, "not sending messages to a metadata peer");
                self.refused = Some(reason.clone());
            }
            return Err(Failure::Unreachable(reason));
        }
        let reply = link.exchange(kind, payload, bulk).await.map_err(Failure::Broken)?;
        if reply.kind != KIND_RAFT_REPLY {
            return Err(Failure::Broken(format!(
                "unexpected reply of kind {} to request {}",
                reply.kind, reply.request
            )));
        }
        *known = Some(reply.level);
        self.levels.record_reply(self.to, reply.level);
        Ok(reply.payload.to_vec())
    }

    /// Opens a connection unless a working one exists. Cancel-safe.
    async fn connect(&mut self) -> Result<(), Failure> {
        if matches!(&self.connection, Some(Connection::Open(link, _)) if link.is_stalled()) {
            self.connection = None;
        }
        if self.connection.is_none() {
            let addresses = self.directory.addresses(self.to, Some(&self.noted));
            let Some(addr) = addresses.get(self.failures % addresses.len().max(1)).copied() else {
                return Err(Failure::Unreachable(format!(
                    "\"{}\" is not a valid member address",
                    self.noted
                )));
            };
            self.connection = Some(Connection::Opening(tokio::spawn(Link::open(addr))));
        }
        if let Some(Connection::Opening(opening)) = &mut self.connection {
            let opened = opening.await.unwrap_or_else(|error| Err(error.to_string()));
            self.connection = None;
            let link = opened.inspect_err(|_| self.failures += 1).map_err(Failure::Unreachable)?;
            self.connection = Some(Connection::Open(Box::new(link), None));
        }
        Ok(())
    }

    fn error(&self, failure: Failure, action: RPCTypes, limit: Duration) -> RPCError<Types> {
        match failure {
            Failure::Unreachable(reason) => RPCError::Unreachable(Unreachable::from_string(reason)),
            Failure::Broken(reason) => RPCError::Network(NetworkError::from_string(reason)),
            Failure::Late => {
                RPCError::Timeout(Timeout { action, id: self.from, target: self.to, timeout: limit })
            }
        }
    }
}

/// Requests a member's feature level.
async fn ask_level(link: &mut Link, from: u64) -> Result<FeatureLevel, String> {
    let hello = serde_json::to_vec(&Request::Hello { from }).map_err(|error| error.to_string())?;
    let reply = link.exchange(KIND_REQUEST, &hello, &[]).await?;
    if reply.kind != KIND_REPLY {
        return Err(format!("unexpected reply of kind {} to a feature level request", reply.kind));
    }
    Ok(reply.level)
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = SnapshotBytes;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        let limit = option.soft_ttl().max(APPEND_LIMIT);
        // A heartbeat names what the member already has, so one that cannot store the rest accepts it too.
        let is_proof = !rpc.entries.is_empty() || rpc.prev_log_id >= self.machine.applied();
        let answer = self.call(APPEND, rpc, &[], limit).await;
        if is_proof && matches!(answer, Ok(AppendEntriesResponse::Success)) {
            self.acknowledgements.record(self.to);
        }
        answer.map_err(|failure| self.error(failure, RPCTypes::AppendEntries, limit))
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let limit = option.soft_ttl();
        let answer = self.call(VOTE, rpc, &[], limit).await;
        answer.map_err(|failure| self.error(failure, RPCTypes::Vote, limit))
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let limit = option.soft_ttl();
        let answer = self.call(PRE_VOTE, rpc, &[], limit).await;
        answer.map_err(|failure| self.error(failure, RPCTypes::Vote, limit))
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: openraft::type_config::alias::SnapshotOf<Types, SnapshotBytes>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let limit = option.soft_ttl();
        let end = SnapshotEnd { vote, meta: snapshot.meta, bytes: snapshot.snapshot.len() };
        let sent = tokio::select! {
            closed = cancel => return Err(closed.into()),
            sent = self.call(SNAPSHOT, end, &snapshot.snapshot, limit) => sent,
        };
        if matches!(&sent, Ok(SnapshotResponse { vote: theirs }) if *theirs == vote) {
            self.acknowledgements.record(self.to);
        }
        sent.map_err(|failure| self.error(failure, RPCTypes::InstallSnapshot, limit).into())
    }

    async fn transfer_leader(
        &mut self,
        rpc: TransferLeaderRequest<Types>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        let limit = option.soft_ttl();
        let answer = self.call(TRANSFER, rpc, &[], limit).await;
        answer.map_err(|failure| self.error(failure, RPCTypes::TransferLeader, limit))
    }
}
