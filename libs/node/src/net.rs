//! Frames ([`sextant_redo::frame`]) over TCP: bind, connect and read.
//!
//! A reader returns complete, checksummed frames and is cancel-safe. Invalid data ends the connection, because the start of the
//! next frame cannot be found.

use std::collections::VecDeque;
use std::fs::File;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::BytesMut;
use sextant_redo::frame::{self, Frame, FrameError};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::net::{TcpListener, TcpStream};

/// The buffer space reserved before a read: enough for many small frames per system call, but little for an idle connection to
/// hold.
const READ_CHUNK: usize = 64 * 1024;

/// An error that ends a connection. Frames received before it are intact.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NetError {
    #[error("connection failed: {0}")]
    Io(#[from] std::io::Error),
    /// The received bytes are not a valid frame.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The peer closed the connection between two frames.
    #[error("the peer closed the connection")]
    Closed,
    /// The peer closed the connection in the middle of a frame.
    #[error("the peer closed the connection after {received} bytes of an unfinished frame")]
    Truncated {
        /// The number of bytes of the incomplete frame that were received.
        received: usize,
    },
    /// The peer did not prove that it belongs to the cluster.
    #[error("the peer is not authenticated as a member of this cluster: {why}")]
    Stranger {
        /// The reason why authentication failed.
        why: String,
    },
    /// The peer did not answer in time.
    #[error("no answer within {after:?}")]
    TimedOut {
        /// The timeout that expired.
        after: Duration,
    },
}

impl NetError {
    /// Whether retrying on a new connection may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        !matches!(self, NetError::Frame(_))
    }
}

/// A port that could not be opened.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {addr} for {what}: {}", self.reason())]
pub struct BindError {
    /// The address that could not be bound.
    pub addr: SocketAddr,
    /// The purpose of the port, for the error message.
    pub what: String,
    #[source]
    pub source: std::io::Error,
}

impl BindError {
    fn reason(&self) -> String {
        match self.source.kind() {
            std::io::ErrorKind::AddrInUse => {
                "the port is in use by another process; stop it or choose another port".to_owned()
            }
            _ => self.source.to_string(),
        }
    }
}

impl From<BindError> for std::io::Error {
    fn from(error: BindError) -> Self {
        std::io::Error::new(error.source.kind(), error)
    }
}

/// The result of accepting a connection.
#[derive(Debug)]
pub enum AcceptOutcome {
    /// A connection to serve.
    Connection(TcpStream, SocketAddr),
    /// A connection accepted while the process is out of file descriptors. It must be refused and closed before the next accept.
    TooMany(TcpStream, SocketAddr),
}

/// A listener that keeps accepting when the process is out of file descriptors, so that clients get an error
/// instead of hanging. It holds one descriptor in reserve, and closes that descriptor when it needs one to
/// accept and refuse a connection.
#[derive(Debug)]
pub struct Acceptor {
    listener: TcpListener,
    /// Connections that were accepted earlier and are not served yet.
    came: VecDeque<(TcpStream, SocketAddr)>,
    reserve: Option<File>,
}

impl Acceptor {
    #[must_use]
    pub fn new(listener: TcpListener) -> Acceptor {
        Acceptor { listener, came: VecDeque::new(), reserve: None }
    }

    /// Queues connections that were already accepted, to be returned first.
    #[must_use]
    pub fn with_pending(self, came: impl IntoIterator<Item = (TcpStream, SocketAddr)>) -> Acceptor {
        Acceptor { came: came.into_iter().collect(), ..self }
    }

    /// Accepts the next connection. Cancel-safe.
    pub async fn accept(&mut self) -> std::io::Result<AcceptOutcome> {
        if let Some((stream, peer)) = self.came.pop_front() {
            return Ok(AcceptOutcome::Connection(stream, peer));
        }
        self.hold_reserve();
        loop {
            match self.listener.accept().await {
                Ok((stream, peer)) if self.hold_reserve() => {
                    return Ok(AcceptOutcome::Connection(stream, peer));
                }
                Ok((stream, peer)) => return Ok(AcceptOutcome::TooMany(stream, peer)),
                // Close the reserve descriptor and retry, because the connection is still in the listen backlog.
                Err(error) if is_out_of_files(&error) && self.reserve.take().is_some() => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Opens the reserve descriptor if necessary. Returns false if the process is out of file descriptors.
    fn hold_reserve(&mut self) -> bool {
        if self.reserve.is_none() {
            self.reserve = File::open("/dev/null").ok();
        }
        self.reserve.is_some()
    }
}

fn is_out_of_files(error: &std::io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EMFILE | libc::ENFILE))
}

/// Opens a listening port. The error names the address and the purpose `what`.
pub async fn bind(listen: SocketAddr, what: &str) -> Result<TcpListener, BindError> {
    TcpListener::bind(listen).await.map_err(|source| BindError {
        addr: listen,
        what: what.to_owned(),
        source,
    })
}

/// Connects within `timeout`, with Nagle's algorithm disabled because every message is latency-sensitive.
pub async fn connect(addr: SocketAddr, timeout: Duration) -> Result<TcpStream, NetError> {
    let stream = tokio::time::timeout(timeout, TcpStream::connect(addr))
        .await
        .map_err(|_| NetError::TimedOut { after: timeout })??;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Reads frames off a byte stream.
#[derive(Debug)]
pub struct FrameReader<R> {
    inner: R,
    buffer: BytesMut,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    /// Creates a reader for a stream that is positioned at the start of a frame.
    pub fn new(inner: R) -> Self {
        FrameReader { inner, buffer: BytesMut::new() }
    }

    /// Reads the next frame, or returns `None` if the peer closed between frames. Cancel-safe, because partial data stays in the
    /// buffer.
    pub async fn next(&mut self) -> Result<Option<Frame>, NetError> {
        loop {
            if let Some(frame) = self.next_buffered()? {
                return Ok(Some(frame));
            }
            if self.buffer.capacity() - self.buffer.len() < READ_CHUNK / 4 {
                self.buffer.reserve(READ_CHUNK);
            }
            if self.inner.read_buf(&mut self.buffer).await? == 0 {
                return match self.buffer.len() {
                    0 => Ok(None),
                    received => Err(NetError::Truncated { received }),
                };
            }
        }
    }

    /// Reads the next frame and treats a closed connection as an error, for callers that await a reply.
    pub async fn expect_next(&mut self) -> Result<Frame, NetError> {
        self.next().await?.ok_or(NetError::Closed)
    }

    /// Returns the next frame if it is already completely buffered.
    pub fn next_buffered(&mut self) -> Result<Option<Frame>, NetError> {
        Ok(frame::decode(&mut self.buffer)?)
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `AcceptOutcome`")]
pub use self::AcceptOutcome as Accepted;

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    fn wire(frames: &[(u8, u64, &[u8])]) -> Vec<u8> {
        let mut out = Vec::new();
        for (kind, request, payload) in frames {
            frame::encode(&mut out, *kind, *request, payload);
        }
        out
    }

    #[tokio::test]
    async fn frames_arrive_in_order_then_the_end() {
        let bytes = wire(&[(1, 10, b"first"), (2, 11, b"")]);
        let mut reader = FrameReader::new(&bytes[..]);
        let first = reader.next().await.expect("ok").expect("frame");
        assert_eq!((first.kind, first.request, &first.payload[..]), (1, 10, &b"first"[..]));
        let second = reader.next_buffered().expect("ok").expect("already in the buffer");
        assert_eq!(second.request, 11);
        assert!(reader.next().await.expect("clean end").is_none());
        assert!(matches!(reader.expect_next().await, Err(NetError::Closed)));
    }

    #[tokio::test]
    async fn a_large_frame_arrives_in_pieces() {
        let payload = vec![7; 300_000];
        let bytes = wire(&[(1, 1, &payload)]);
        let (mut tx, rx) = tokio::io::duplex(1000);
        let sender = tokio::spawn(async move { tx.write_all(&bytes).await });
        let frame = FrameReader::new(rx).next().await.expect("ok").expect("frame");
        assert_eq!(frame.payload.len(), payload.len());
        sender.await.expect("joined").expect("sent");
    }

    #[tokio::test]
    async fn a_cancelled_read_loses_nothing() {
        let bytes = wire(&[(1, 42, b"slow")]);
        let (mut tx, rx) = tokio::io::duplex(1000);
        let mut reader = FrameReader::new(rx);
        for part in bytes.chunks(5) {
            let cancelled = tokio::time::timeout(Duration::from_millis(1), reader.next()).await;
            assert!(cancelled.is_err(), "the frame is not whole yet");
            tx.write_all(part).await.expect("sent");
        }
        assert_eq!(reader.next().await.expect("ok").expect("frame").request, 42);
    }

    #[tokio::test]
    async fn garbage_and_torn_frames_are_told_apart() {
        let mut garbage = FrameReader::new(&b"GET / HTTP/1.1\r\n"[..]);
        assert!(matches!(garbage.next().await, Err(NetError::Frame(FrameError::Magic { .. }))));
        let bytes = wire(&[(1, 1, b"torn")]);
        let mut torn = FrameReader::new(&bytes[..bytes.len() - 1]);
        assert!(
            matches!(torn.next().await, Err(NetError::Truncated { received }) if received == bytes.len() - 1)
        );
    }

    #[tokio::test]
    async fn bind_names_the_port_and_who_wanted_it() {
        let taken = bind("127.0.0.1:0".parse().expect("address"), "a test").await.expect("free");
        let addr = taken.local_addr().expect("address");
        let error = bind(addr, "storage RPC").await.expect_err("taken").to_string();
        assert!(error.contains(&addr.to_string()) && error.contains("storage RPC"), "{error}");
        assert!(error.contains("in use"), "{error}");
    }

    #[tokio::test]
    async fn connect_is_refused_by_a_closed_port() {
        let listener = bind(crate::testing::reserve_address(), "a test").await.expect("free");
        let addr = listener.local_addr().expect("address");
        assert!(connect(addr, Duration::from_secs(5)).await.expect("open").nodelay().expect("option"));
        drop(listener);
        assert!(matches!(connect(addr, Duration::from_secs(5)).await, Err(NetError::Io(_))));
    }
}
