//! Runs the server's side of TLS handshakes on a thread of its own.
//!
//! A metadata member and a storage node each serve on one thread. When many peers connect at once, their key
//! exchanges and signatures would delay its heartbeats and replies, and so cause still more peers to reconnect.

use std::io::{self, ErrorKind};
use std::sync::LazyLock;

use rustls::ServerConnection;
use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Handle};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::Stream;
use crate::net::NetError;

/// The thread's runtime, or `None` if it could not be started.
static RUNTIME: LazyLock<Option<Handle>> = LazyLock::new(|| {
    let runtime = Builder::new_current_thread().enable_io().build().ok()?;
    let handle = runtime.handle().clone();
    let run = move || runtime.block_on(std::future::pending::<()>());
    std::thread::Builder::new().name("handshakes".to_owned()).spawn(run).ok().map(|_| handle)
});

/// Completes the handshake that a peer has begun. Dropping the future abandons it.
pub(super) async fn accept(acceptor: TlsAcceptor, socket: TcpStream) -> Result<Stream, NetError> {
    let mut task = JoinSet::new();
    task.spawn_on(handshake(acceptor, socket.into_std()?), &RUNTIME.clone().unwrap_or_else(Handle::current));
    let (socket, session) = task.join_next().await.ok_or(NetError::Closed)?.map_err(io::Error::other)??;
    Ok(Stream::secured(TcpStream::from_std(socket)?, session.into()))
}

async fn handshake(
    acceptor: TlsAcceptor,
    socket: std::net::TcpStream,
) -> Result<(std::net::TcpStream, ServerConnection), NetError> {
    let socket = TcpStream::from_std(socket)?;
    // After a stall, most peers in the backlog have given up. Answering them would make the others late too.
    if socket.ready(Interest::READABLE).await?.is_read_closed() {
        return Err(NetError::Closed);
    }
    let stream = acceptor.accept(socket).await.map_err(|error| match error.kind() {
        // A peer that exits during the handshake has not been refused.
        ErrorKind::ConnectionReset | ErrorKind::BrokenPipe | ErrorKind::UnexpectedEof => NetError::Io(error),
        _ => NetError::Stranger { why: error.to_string() },
    })?;
    let (socket, session) = stream.into_inner();
    Ok((socket.into_std()?, session))
}
