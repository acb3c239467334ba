//! The network side of a storage node: connections, read requests and replies.

mod connection;
mod log_reads;
mod outbox;
mod page_copies;
mod page_lsns;
mod page_reads;
mod read_server;
mod read_slots;
mod replies;
#[cfg(test)]
mod tests;

use std::rc::Rc;

use sextant_node::net::{AcceptOutcome, Acceptor};
use sextant_redo::wire::Reply;
use tokio::net::TcpListener;

use crate::metrics::METRICS;
use crate::node::Node;

use outbox::Outbox;
pub(crate) use read_server::ReadServer;
pub(crate) use replies::Replies;

/// The destination for one connection's replies.
pub trait ReplySink {
    /// Buffers the reply to request `request`. [`ReplySink::flush`] sends it.
    fn push(&self, request: u64, reply: &Reply);

    /// Sends the buffered replies.
    fn flush(&self);

    /// Sends the buffered replies at the end of this event loop iteration, together with any added until then.
    fn flush_soon(&self) {
        self.flush();
    }
}

/// Accepts connections until dropped. Connections beyond `connections_max` are closed immediately, so that file descriptors remain
/// for the log and the page store.
pub async fn serve(node: Rc<Node>, listener: TcpListener, connections_max: usize) {
    let mut acceptor = Acceptor::new(listener);
    let (mut next, open) = (0, Rc::new(()));
    loop {
        match acceptor.accept().await {
            Ok(AcceptOutcome::Connection(stream, peer)) if Rc::strong_count(&open) <= connections_max => {
                next += 1;
                let (node, counted) = (node.clone(), open.clone());
                tokio::task::spawn_local(async move {
                    connection::run(node, next, stream, peer).await;
                    drop(counted);
                });
            }
            Ok(AcceptOutcome::Connection(_, peer) | AcceptOutcome::TooMany(_, peer)) => {
                METRICS.error("too_many_connections");
                tracing::warn!(
                    %peer, connections_max,
                    "connection rejected: the remaining file descriptors are reserved for data files; raise the limit (ulimit -n)"
                );
            }
            Err(error) => {
                METRICS.error("accept");
                tracing::warn!(%error, "a connection could not be accepted");
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
            }
        }
    }
}
