//! What all connections to storage nodes have in common, whether they carry log or page reads. A `String` error
//! is the reason why a connection must end.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::future::poll_fn;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use bytes::BytesMut;
use sextant_redo::frame::{self, Frame};
use sextant_redo::wire::{PeerKind, Reply, Request, SegmentError};
use sextant_redo::{ClusterId, DecodeError, Lsn, NodeId};
use tokio::sync::{Notify, oneshot};

use crate::host::{Connection, Host, timeout};

/// The initial and maximum pause before reconnecting.
const RECONNECT_PAUSE: (Duration, Duration) = (Duration::from_millis(20), Duration::from_secs(1));
/// A connection that delivered this many replies before it broke resets the reconnect backoff.
const USEFUL_FRAMES: u64 = 8;
const READ_BYTES: usize = 64 * 1024;

pub(crate) type InFlightRequest = (usize, oneshot::Receiver<Reply>);

/// The reason why a request to a node failed.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum CallError {
    #[error("no connection")]
    Down,
    #[error("no answer in time")]
    TimedOut,
    #[error("{0}")]
    Refused(SegmentError),
    /// No peer's log has the missing records any more, so the segment must first copy a peer's pages.
    #[error(
        "the peers' log starts at {log_start}, after the end of the segment's log: it cannot be brought up to date from log alone"
    )]
    NeedsPages { log_start: Lsn },
    #[error("{0}")]
    Unexpected(String),
}

/// The owner of connections to storage nodes, which it knows by their indexes.
pub(crate) trait LinkOwner {
    /// Returns the node's address, or `None` if no connection is wanted any more.
    fn wanted_address(&self, node: usize) -> Option<SocketAddr>;

    /// Uses a connection until it ends.
    async fn serve_link(self: &Rc<Self>, node: usize, connection: Rc<dyn Connection>) -> String;

    /// Handles a lost connection or a failed attempt, and returns how many replies it had delivered.
    fn link_down(&self, node: usize, why: String) -> u64;
}

/// Keeps a node connected while it is wanted. An attempt may take `limit`, and `retry` ends a pause early.
pub(crate) async fn stay_connected(
    owner: &Rc<impl LinkOwner>,
    node: usize,
    host: &dyn Host,
    limit: Duration,
    retry: &Notify,
) {
    let mut pause = RECONNECT_PAUSE.0;
    while let Some(addr) = owner.wanted_address(node) {
        let retry = retry.notified();
        let why = match connect(host, addr, limit).await {
            Ok(_) if owner.wanted_address(node) != Some(addr) => continue,
            Ok(connection) => owner.serve_link(node, connection).await,
            Err(why) => why,
        };
        if owner.link_down(node, why) >= USEFUL_FRAMES {
            pause = RECONNECT_PAUSE.0;
        }
        timeout(host, pause, retry).await;
        pause = (pause * 2).min(RECONNECT_PAUSE.1);
    }
}

async fn connect(host: &dyn Host, addr: SocketAddr, limit: Duration) -> Result<Rc<dyn Connection>, String> {
    match timeout(host, limit, host.connect(addr)).await {
        Some(connected) => connected.map_err(|error| format!("connection failed: {error}")),
        None => Err(format!("no answer within {limit:?}")),
    }
}

pub(crate) fn hello(cluster: ClusterId, node: NodeId) -> Request {
    Request::Hello { cluster, node, peer: PeerKind::Engine }
}

/// Checks that the expected node has answered [`hello`].
pub(crate) fn check_hello(
    cluster: ClusterId,
    node: NodeId,
    answer: Result<Reply, CallError>,
) -> Result<(), String> {
    match answer {
        Ok(reply) if reply == (Reply::Hello { cluster, node }) => Ok(()),
        Ok(other) => Err(format!("unexpected handshake reply from the node: {other:?}")),
        Err(error) => Err(format!("the handshake with the node failed: {error}")),
    }
}

pub(crate) fn unreadable(error: DecodeError) -> String {
    format!("unreadable reply: {error}")
}

/// Waits for bytes, and passes on the frames that they complete.
pub(crate) async fn receive(
    connection: &dyn Connection,
    buffer: &mut BytesMut,
    on_frame: impl Fn(&Frame) -> Result<(), String>,
) -> Result<(), String> {
    loop {
        poll_fn(|context| connection.poll_readable(context)).await.map_err(|error| error.to_string())?;
        // Grow the buffer only if needed. Space for the rest of a long frame is already reserved, and
        // growing would copy the part that has arrived.
        if buffer.capacity() - buffer.len() < READ_BYTES / 4 && buffer.len() < READ_BYTES {
            buffer.reserve(READ_BYTES);
        }
        match connection.try_read(buffer) {
            Ok(0) => return Err("the node closed the connection".to_owned()),
            Ok(_) => break,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error.to_string()),
        }
    }
    while let Some(frame) = frame::decode(buffer).map_err(|error| error.to_string())? {
        on_frame(&frame)?;
    }
    Ok(())
}

/// Waits for the reply to a request. An error reply is returned as `Err`.
pub(crate) async fn await_reply(
    host: &dyn Host,
    limit: Duration,
    reply: oneshot::Receiver<Reply>,
) -> Result<Reply, CallError> {
    match timeout(host, limit, reply).await {
        Some(Ok(Reply::Error(error))) => Err(CallError::Refused(error)),
        Some(Ok(reply)) => Ok(reply),
        Some(Err(_)) => Err(CallError::Down),
        None => Err(CallError::TimedOut),
    }
}

/// Waits for the first reply among the in-flight requests and removes that request from the list.
pub(crate) async fn next_reply(flying: &mut Vec<InFlightRequest>) -> (usize, Result<Reply, CallError>) {
    poll_fn(|cx| {
        for at in 0..flying.len() {
            let (node, reply) = &mut flying[at];
            if let Poll::Ready(reply) = Pin::new(reply).poll(cx) {
                let node = *node;
                flying.swap_remove(at);
                return Poll::Ready((node, reply.map_err(|_| CallError::Down)));
            }
        }
        Poll::Pending
    })
    .await
}
