//! Serves one connection: a Hello, followed by any number of pipelined requests. An invalid frame or request closes the
//! connection, because the peer's intent cannot be known.

use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use sextant_node::cluster_transport;
use sextant_node::cluster_transport::{ReadHalf, Stream};
use sextant_node::net::{FrameReader, NetError};
use sextant_redo::frame::Frame;
use sextant_redo::wire::round::{KIND_ROUND, decode_round};
use sextant_redo::wire::{PeerKind, Reply, Request, SegmentError};
use sextant_redo::{DecodeError, FeatureLevel};
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::{Outbox, ReplySink};
use crate::core::ReplyAddress;
use crate::metrics::METRICS;
use crate::node::Node;

/// The number of bytes to process from one connection before yielding to other tasks.
const TURN_BYTES: usize = 64 * 1024;
/// What a request counts at least towards a turn. A page read is short, but its work is not.
const REQUEST_BYTES_MIN: usize = 512;
/// The time allowed for the handshake and the Hello, after which the connection is closed.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

/// Why serving a connection ended early.
enum CloseReason {
    /// The peer disconnected or the network failed.
    Gone,
    /// The peer violated the protocol.
    Refused(String),
}

impl From<NetError> for CloseReason {
    fn from(error: NetError) -> Self {
        match error {
            NetError::Frame(error) => CloseReason::Refused(error.to_string()),
            NetError::Stranger { .. } => CloseReason::Refused(error.to_string()),
            NetError::Truncated { received } => CloseReason::Refused(format!(
                "the peer closed in the middle of a frame, after {received} bytes"
            )),
            _ => CloseReason::Gone,
        }
    }
}

/// Serves the connection until it ends.
pub(super) async fn run(node: Rc<Node>, id: u64, stream: TcpStream, peer: SocketAddr) {
    // Without `TCP_NODELAY`, a reply may wait for the peer's delayed ACK. A socket error here shows up at the first write.
    let _ = stream.set_nodelay(true);
    METRICS.connections.inc();
    let hello_until = Instant::now() + HELLO_TIMEOUT;
    let ended = match cluster_transport::accept(stream).await {
        Ok(stream) => serve(&node, id, stream, hello_until).await,
        Err(error) => Err(error.into()),
    };
    if let Err(CloseReason::Refused(why)) = ended {
        METRICS.error("garbage");
        tracing::warn!(%peer, why, "connection closed: the peer violated the protocol");
    }
    METRICS.connections.dec();
}

async fn serve(node: &Rc<Node>, id: u64, stream: Stream, hello_until: Instant) -> Result<(), CloseReason> {
    let (read, write) = stream.into_split();
    let outbox = Rc::new(Outbox::new(write));
    node.connect(id, outbox.clone());
    let pusher = {
        let outbox = outbox.clone();
        tokio::task::spawn_local(async move { outbox.send_remaining().await })
    };
    let mut reader = FrameReader::new(read);
    let ended = match hello(node, id, &mut reader, hello_until).await {
        Ok(wants_room) => {
            let reporter =
                wants_room.then(|| tokio::task::spawn_local(report_room(node.clone(), outbox.clone())));
            let ended = requests(node, id, &outbox, &mut reader).await;
            reporter.iter().for_each(JoinHandle::abort);
            ended
        }
        Err(ended) => Err(ended),
    };
    node.disconnect(id);
    outbox.flush();
    outbox.close();
    pusher.abort();
    ended
}

/// Tells an engine how much room the node has whenever that changes. The engine assumes at first that it is ample.
async fn report_room(node: Rc<Node>, outbox: Rc<Outbox>) {
    let (mut room, mut told) = (node.context.space.room.subscribe(), u64::MAX);
    while let Ok(bytes) = room.wait_for(move |bytes| *bytes != told).await.map(|bytes| *bytes) {
        outbox.push(0, &Reply::Room { bytes });
        outbox.flush();
        told = bytes;
    }
}

/// Answers the Hello. Returns whether the peer is an engine that understands [`Reply::Room`].
async fn hello(
    node: &Rc<Node>,
    id: u64,
    reader: &mut FrameReader<ReadHalf>,
    until: Instant,
) -> Result<bool, CloseReason> {
    let first = tokio::time::timeout_at(until, reader.next()).await;
    let frame = match first {
        Ok(frame) => frame?.ok_or(CloseReason::Gone)?,
        Err(_) => return Err(CloseReason::Refused("the peer sent no Hello in time".into())),
    };
    let ticket = ReplyAddress { connection: id, request: frame.request };
    let (ours, cluster) = (node.identity.node, node.identity.cluster);
    let (reply, ended) = match Request::decode(frame.kind, &frame.payload) {
        Ok(Request::Hello { cluster: wanted, .. }) if wanted != cluster => {
            let error = SegmentError::WrongCluster { ours: cluster };
            (Reply::Error(error), Err(CloseReason::Refused(format!("the peer expects cluster {wanted}"))))
        }
        Ok(Request::Hello { node: wanted, .. }) if wanted != ours => {
            let error = SegmentError::WrongNode { ours };
            (Reply::Error(error), Err(CloseReason::Refused(format!("the peer expects node {wanted}"))))
        }
        Ok(Request::Hello { peer, .. }) => {
            let wants_room = peer == PeerKind::Engine && frame.level >= FeatureLevel::DISASTER_RECOVERY;
            (Reply::Hello { cluster, node: ours }, Ok(wants_room))
        }
        Ok(_) => {
            let what = "Hello must be the first request on a connection".to_owned();
            (Reply::Error(SegmentError::BadRequest { what: what.clone() }), Err(CloseReason::Refused(what)))
        }
        Err(error) => return Err(CloseReason::Refused(error.to_string())),
    };
    node.replies.push(ticket, &reply);
    node.flush_replies(id);
    ended
}

async fn requests(
    node: &Rc<Node>,
    id: u64,
    outbox: &Outbox,
    reader: &mut FrameReader<ReadHalf>,
) -> Result<(), CloseReason> {
    let mut taken = 0;
    while let Some(frame) = reader.next().await? {
        taken += handle(node, id, outbox, &frame)?.max(REQUEST_BYTES_MIN);
        // Handle the frames from the same socket read before flushing, so that they share one log group and one write.
        while taken < TURN_BYTES
            && let Some(frame) = reader.next_buffered()?
        {
            taken += handle(node, id, outbox, &frame)?.max(REQUEST_BYTES_MIN);
        }
        outbox.flush();
        if taken >= TURN_BYTES {
            taken = 0;
            node.admission.queue.end_turn(id).await;
        }
        outbox.room().await;
        if outbox.is_closed() {
            return Err(CloseReason::Gone);
        }
    }
    Ok(())
}

/// Passes a frame's requests to the node, and returns their size after decompression.
fn handle(node: &Rc<Node>, id: u64, outbox: &Outbox, frame: &Frame) -> Result<usize, CloseReason> {
    let ticket = ReplyAddress { connection: id, request: frame.request };
    let refuse = |error: DecodeError| {
        let what = error.to_string();
        node.replies.push(ticket, &Reply::Error(SegmentError::BadRequest { what: what.clone() }));
        CloseReason::Refused(what)
    };
    let mut bytes = 0;
    if frame.kind == KIND_ROUND {
        let appends = decode_round(frame).map_err(refuse)?;
        outbox.combine_acks();
        METRICS.append_requests.inc_by(appends.len() as u64);
        for (request, append) in appends {
            bytes += append.batch.len();
            node.on_request(ReplyAddress { connection: id, request }, Request::Append(append));
        }
    } else {
        let request = Request::decode(frame.kind, &frame.payload).map_err(refuse)?;
        METRICS.requests.with_label_values(&[kind(&request)]).inc();
        node.on_request(ticket, request);
    }
    node.poll_log_writer();
    Ok(frame.payload.len().max(bytes))
}

fn kind(request: &Request) -> &'static str {
    match request {
        Request::Hello { .. } => "hello",
        Request::Append(_) => "append",
        Request::ReadPage { .. } => "read_page",
        Request::ReadPages { selection: None, .. } => "read_pages",
        Request::ReadPages { selection: Some(_), .. } => "read_excerpts",
        Request::ReadPageLsns { .. } => "read_page_lsns",
        Request::CreateSegment { .. } => "create_segment",
        Request::OpenSegment { .. } => "open_segment",
        Request::ReadChain { .. } => "read_chain",
        Request::ReadLog { .. } => "read_log",
        Request::Truncate { .. } => "truncate",
        Request::Status => "status",
        Request::Gossip { .. } => "gossip",
        Request::CopyPages { .. } => "copy_pages",
        Request::CopyChanges { .. } => "copy_changes",
        Request::Advance { .. } => "advance",
        Request::ObsoleteRanges { .. } => "obsolete_ranges",
        Request::Archive { .. } => "archive",
        Request::IsVouched { .. } => "is_vouched",
        Request::Vouch { .. } => "vouch",
    }
}
