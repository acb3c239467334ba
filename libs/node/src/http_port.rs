//! The HTTP listener. It accepts any client, and also accepts TLS once the process has a cluster certificate. A [`Caller`] that
//! presents a cluster certificate has full access.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;

use axum::extract::connect_info::Connected;
use axum::serve::{IncomingStream, Listener};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;

use crate::cluster_transport;
use crate::cluster_transport::Stream;

/// The maximum number of connections waiting for their first byte. Beyond it the oldest is dropped, since real clients send
/// promptly.
const WAITING_MAX: usize = 512;
/// The maximum number of accepted connections queued for the HTTP server.
const READY_MAX: usize = 64;

/// The client of an HTTP request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Caller {
    /// The client's address.
    pub addr: SocketAddr,
    /// Whether the client presented a cluster certificate.
    pub is_member: bool,
}

/// An HTTP listener that accepts both plain and TLS connections.
pub(crate) struct HttpPort {
    local: SocketAddr,
    ready: mpsc::Receiver<(Stream, Caller)>,
}

impl HttpPort {
    /// Serves `listener` until dropped.
    pub(crate) fn open(listener: TcpListener, local: SocketAddr) -> HttpPort {
        let (found, ready) = mpsc::channel(READY_MAX);
        tokio::spawn(accept(listener, found));
        HttpPort { local, ready }
    }
}

async fn accept(mut listener: TcpListener, found: mpsc::Sender<(Stream, Caller)>) {
    let mut waiting: VecDeque<AbortHandle> = VecDeque::new();
    while !found.is_closed() {
        // This call waits and retries if the process is out of file descriptors.
        let (stream, addr) = Listener::accept(&mut listener).await;
        // Replicas receive the log on an upgraded connection, where Nagle's algorithm would hold a commit until the previous
        // message is acknowledged. A socket error here shows up at the first write.
        let _ = stream.set_nodelay(true);
        if !cluster_transport::is_tls_enabled() {
            let _ = found.send((Stream::Plain(stream), Caller { addr, is_member: false })).await;
            continue;
        }
        waiting.push_back(tokio::spawn(learn(stream, addr, found.clone())).abort_handle());
        if waiting.len() > WAITING_MAX
            && let Some(oldest) = waiting.pop_front()
        {
            oldest.abort();
        }
    }
}

async fn learn(stream: TcpStream, addr: SocketAddr, found: mpsc::Sender<(Stream, Caller)>) {
    match cluster_transport::accept_public(stream).await {
        Ok(stream) => {
            let is_member = stream.has_peer_certificate();
            // An error only means that the server has stopped.
            let _ = found.send((stream, Caller { addr, is_member })).await;
        }
        Err(error) => tracing::debug!(peer = %addr, %error, "could not accept an HTTP connection"),
    }
}

impl Listener for HttpPort {
    type Io = Stream;
    type Addr = Caller;

    async fn accept(&mut self) -> (Stream, Caller) {
        match self.ready.recv().await {
            Some(found) => found,
            None => std::future::pending().await,
        }
    }

    fn local_addr(&self) -> io::Result<Caller> {
        Ok(Caller { addr: self.local, is_member: false })
    }
}

impl Connected<IncomingStream<'_, HttpPort>> for Caller {
    fn connect_info(stream: IncomingStream<'_, HttpPort>) -> Caller {
        *stream.remote_addr()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_accepted_connection_sends_without_delay() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        let mut port = HttpPort::open(listener, address);
        let _client = TcpStream::connect(address).await.expect("connects");
        assert!(
            matches!(port.accept().await.0, Stream::Plain(stream) if stream.nodelay().expect("an option"))
        );
    }
}
