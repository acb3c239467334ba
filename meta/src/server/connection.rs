//! Connection handling for the single port that serves clients and peers, with limits on connections, requests and time.
//!
//! Input that is not a valid frame closes its connection with one log line, and has no other effect.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_node::cluster_transport;
use sextant_node::cluster_transport::{ReadHalf, WriteHalf};
use sextant_node::logging::SLOW_OPERATION_THRESHOLD;
use sextant_node::net::{AcceptOutcome, Acceptor, FrameReader, NetError};
use sextant_redo::frame::Frame;
use sextant_redo::{Feature, StatementId, frame};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::{Caller, Member};
use crate::api::{KIND_REPLY, KIND_REPLY_PART, KIND_REQUEST, LaterRequest, REPLY_PART_BYTES, Reply};
use crate::metrics::METRICS;
use crate::raft::{COMMAND_MAX, KIND_RAFT_REPLY, SNAPSHOT_MAX, is_rpc, is_snapshot_part, starting_reply};
use crate::{MetaError, Result};

/// The maximum number of open connections. Further connections are closed immediately.
const CONNECTIONS_MAX: usize = 4096;
/// The maximum number of concurrent requests per connection. Further requests wait in the socket.
const IN_WORK_MAX: usize = 64;
/// The time after which an idle connection is closed.
const IDLE: Duration = Duration::from_secs(300);
/// The timeout for writing a reply, after which the peer is considered gone.
const WRITE_LIMIT: Duration = Duration::from_secs(10);
/// The timeout for processing one request.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);

/// Accepts and serves connections forever.
pub(super) async fn accept(listener: TcpListener, member: Arc<Member>) {
    let mut connections = JoinSet::new();
    let mut acceptor = Acceptor::new(listener);
    loop {
        while connections.try_join_next().is_some() {}
        match acceptor.accept().await {
            Ok(AcceptOutcome::TooMany(_, peer)) => {
                tracing::warn!(%peer, "connection closed: this process has run out of file descriptors; raise its limit (ulimit -n)");
            }
            Ok(AcceptOutcome::Connection(_, peer)) if connections.len() >= CONNECTIONS_MAX => {
                tracing::warn!(%peer, "connection closed: the limit of {CONNECTIONS_MAX} connections is reached");
            }
            Ok(AcceptOutcome::Connection(stream, peer)) => {
                connections.spawn(Connection::serve(stream, peer, Arc::clone(&member)));
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

struct Connection {
    member: Arc<Member>,
    peer: SocketAddr,
    reader: FrameReader<ReadHalf>,
    writer: WriteHalf,
    /// The requests in progress. Each yields the reply's frame kind, request id and payload.
    in_work: JoinSet<(u8, u64, Vec<u8>)>,
    /// The parts of the snapshot that is being received.
    bulk: Vec<u8>,
}

/// The reason why a connection ended.
enum End {
    /// The connection was closed normally.
    Closed,
    /// The peer or the network failed.
    Lost(String),
    /// The peer violated the protocol.
    Garbage(String),
}

impl From<NetError> for End {
    fn from(error: NetError) -> End {
        match error {
            NetError::Frame(_) | NetError::Stranger { .. } => End::Garbage(error.to_string()),
            NetError::Closed => End::Closed,
            _ => End::Lost(error.to_string()),
        }
    }
}

impl Connection {
    async fn serve(stream: TcpStream, peer: SocketAddr, member: Arc<Member>) {
        if let Err(error) = stream.set_nodelay(true) {
            tracing::debug!(%peer, %error, "no TCP_NODELAY");
        }
        let end = match cluster_transport::accept(stream).await {
            Ok(stream) => {
                let (reader, writer) = stream.into_split();
                let reader = FrameReader::new(reader);
                let (in_work, bulk) = (JoinSet::new(), Vec::new());
                Connection { member, peer, reader, writer, in_work, bulk }.run().await
            }
            Err(error) => error.into(),
        };
        match end {
            End::Closed => {}
            End::Lost(reason) => tracing::debug!(%peer, %reason, "connection lost"),
            End::Garbage(reason) => {
                METRICS.invalid_frame_connections.inc();
                tracing::warn!(%peer, %reason, "connection closed: the data received is not the metadata protocol");
            }
        }
    }

    async fn run(&mut self) -> End {
        loop {
            let step = tokio::select! {
                frame = tokio::time::timeout(IDLE, self.reader.next()), if self.in_work.len() < IN_WORK_MAX => {
                    match frame {
                        Ok(Ok(Some(frame))) => self.dispatch(frame),
                        Ok(Ok(None)) => Err(End::Closed),
                        Ok(Err(error)) => Err(error.into()),
                        Err(_) => Err(End::Closed),
                    }
                }
                Some(done) = self.in_work.join_next() => match done {
                    Ok((kind, request, payload)) => self.reply(kind, request, &payload).await,
                    Err(error) => Err(End::Lost(format!("a request could not be answered: {error}"))),
                },
            };
            if let Err(end) = step {
                return end;
            }
        }
    }

    /// Starts processing a received frame.
    fn dispatch(&mut self, frame: Frame) -> Result<(), End> {
        if self.member.store.is_disk_hung() {
            return Err(End::Lost("this member's disk does not complete writes".to_owned()));
        }
        let Frame { kind, level, request, payload } = frame;
        let member = Arc::clone(&self.member);
        if kind == KIND_REQUEST {
            let caller = Caller { addr: self.peer, level };
            let statement = StatementId::from_request_id(request);
            self.in_work.spawn(async move {
                let began = Instant::now();
                let answer = client(&member, caller, &payload).await;
                if let Some(statement) = statement {
                    log_statement_wait(statement, &payload, began.elapsed());
                }
                (KIND_REPLY, request, answer)
            });
        } else if is_snapshot_part(kind) {
            if self.bulk.len() + payload.len() > SNAPSHOT_MAX {
                return Err(End::Garbage(format!("the snapshot exceeds {SNAPSHOT_MAX} bytes")));
            }
            self.bulk.extend_from_slice(&payload);
        } else if is_rpc(kind) {
            let bulk = std::mem::take(&mut self.bulk);
            member.record_peer_contact();
            self.in_work.spawn(async move {
                let answer = match member.group.get().cloned() {
                    Some(group) => group.handle_rpc(kind, level, &payload, bulk).await,
                    None => starting_reply(),
                };
                (KIND_RAFT_REPLY, request, answer)
            });
        } else {
            return Err(End::Garbage(format!("received a frame of unknown kind {kind}")));
        }
        Ok(())
    }

    async fn reply(&mut self, kind: u8, request: u64, payload: &[u8]) -> Result<(), End> {
        let mut out = Vec::with_capacity(payload.len() + frame::FRAME_HEADER_SIZE);
        let mut rest = payload;
        if kind == KIND_REPLY {
            while let Some((part, more)) = rest.split_at_checked(REPLY_PART_BYTES) {
                frame::encode(&mut out, KIND_REPLY_PART, request, part);
                rest = more;
            }
        }
        frame::encode(&mut out, kind, request, rest);
        match tokio::time::timeout(WRITE_LIMIT, self.writer.write_all(&out)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(error)) => Err(End::Lost(error.to_string())),
            Err(_) => Err(End::Lost("timed out sending the reply".to_owned())),
        }
    }
}

/// Logs the duration of a metadata request made on behalf of a SQL statement.
fn log_statement_wait(statement: StatementId, payload: &[u8], time: Duration) {
    // The first JSON string in a request is its name.
    let name = payload.split(|byte| *byte == b'"').nth(1).unwrap_or_default();
    let (request, ms) = (String::from_utf8_lossy(name), time.as_millis() as u64);
    if time >= SLOW_OPERATION_THRESHOLD {
        tracing::warn!(%statement, %request, ms, "slow response from the metadata group");
    } else {
        tracing::debug!(%statement, %request, ms, "the metadata group answered");
    }
}

async fn client(member: &Member, caller: Caller, payload: &[u8]) -> Vec<u8> {
    let answer: Result<Reply> = if payload.len() > COMMAND_MAX {
        Err(MetaError::refused(format!(
            "a request may have at most {COMMAND_MAX} bytes, but this one has {}",
            payload.len()
        )))
    } else {
        let answer = async {
            match serde_json::from_slice(payload) {
                Ok(request) => member.handle_request(request, caller).await,
                Err(error) => match serde_json::from_slice(payload) {
                    Ok(LaterRequest::Registry(request)) => member.registry_request(request, caller).await,
                    Ok(LaterRequest::BranchJobs(change)) => member.branch_jobs(change).await,
                    Err(_) => Err(MetaError::refused(format!("not a request: {error}"))),
                },
            }
        };
        let answer = tokio::time::timeout(ANSWER_LIMIT, answer).await;
        answer.unwrap_or_else(|_| Err(MetaError::unavailable("the request timed out in the metadata group")))
    };
    let answer = answer.and_then(|reply| match caller.level.supports(Feature::HeavyLoad) {
        true => Ok(reply.packed()),
        false => reply
            .unpacked()
            .ok_or_else(|| MetaError::refused("a volume has too many protection groups to list")),
    });
    // Serialization cannot fail for these plain types with string keys. At worst the payload is empty, which no client accepts.
    serde_json::to_vec(&answer).unwrap_or_default()
}
