//! A client socket with one read buffer and one write buffer.
//!
//! Invariants: a frame is parsed only when it is complete. The read buffer grows with the bytes received, never with the length
//! that a client claims. Nothing is sent until [`Wire::flush`], which callers also invoke once the write buffer reaches
//! [`FLUSH_THRESHOLD_BYTES`] ([`Wire::needs_flush`]).

use std::future::poll_fn;
use std::pin::pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use rustls::pki_types::CertificateDer;
use rustls::{CipherSuite, ProtocolVersion};
pub use sextant_pgwire::frame::Frame;
use sextant_pgwire::frame::{self, LengthError, TLS_HANDSHAKE};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

use super::socket::Socket;

/// The write buffer size that triggers a flush, so that large results are streamed at the client's pace.
pub const FLUSH_THRESHOLD_BYTES: usize = 64 * 1024;
const READ_BYTES: usize = 8 * 1024;
/// The size from which a message counts toward the memory limits while it arrives, and its buffer is not kept.
const LARGE_FRAME_BYTES: usize = 1 << 20;

/// An error that ends the connection.
#[derive(Debug, thiserror::Error)]
pub enum WireError {
    /// The socket failed.
    #[error("connection lost: {0}")]
    Io(#[from] std::io::Error),
    /// End of file in the middle of a message, or where none was expected.
    #[error("unexpected end of file on client connection")]
    Closed,
    /// An impossible message length: the stream is out of sync or is not the PostgreSQL protocol.
    #[error("invalid message length {0}")]
    Length(i64),
    /// The session has no memory for the rest of a message.
    #[error("{0}")]
    OutOfMemory(sextant_values::SqlError),
    /// A message exceeds the size limit.
    #[error("message of {bytes} bytes is longer than the limit of {limit} bytes")]
    TooLong {
        /// The message's declared size.
        bytes: usize,
        /// The maximum allowed size.
        limit: usize,
    },
}

impl From<LengthError> for WireError {
    fn from(error: LengthError) -> WireError {
        match error {
            LengthError::Impossible(claimed) => WireError::Length(claimed.into()),
            LengthError::TooLong { bytes, limit } => WireError::TooLong { bytes, limit },
        }
    }
}

/// The TCP keepalive options, named after PostgreSQL's `tcp_keepalives_*` and `tcp_user_timeout` settings. `None` uses the system
/// default.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Keepalive {
    /// The idle time before the first keepalive probe.
    pub idle: Option<Duration>,
    /// The interval between keepalive probes.
    pub interval: Option<Duration>,
    /// The number of unanswered probes after which the connection is closed.
    pub count: Option<u32>,
    /// How long sent data may remain unacknowledged.
    pub user_timeout: Option<Duration>,
}

/// A function that converts outgoing messages to the client encoding.
pub type EncodingConverter = Box<dyn Fn(&[u8], &mut BytesMut) + Send + Sync>;

/// A buffered client connection that speaks the PostgreSQL protocol.
pub struct Wire {
    stream: Socket,
    input: BytesMut,
    /// The write buffer, which [`super::backend`] appends messages to.
    pub out: BytesMut,
    /// Whether the client has no use for notices.
    pub(crate) omits_notices: bool,
    /// Output that is already in its final encoding and is sent before `out`.
    ready: BytesMut,
    recode: Option<EncodingConverter>,
    frame_bytes_max: usize,
    channel_binding: Option<Vec<u8>>,
    bytes_in: u64,
    bytes_out: u64,
    /// The part of the sent bytes that `bytes_out` no longer includes.
    bytes_counted: u64,
}

impl Wire {
    /// Wraps a socket, limiting frames to `frame_bytes_max` bytes.
    #[must_use]
    pub fn new(stream: TcpStream, frame_bytes_max: usize) -> Wire {
        Wire::over(Socket::Plain(stream), frame_bytes_max)
    }

    /// Like [`Wire::new`], for a Unix-domain socket.
    pub(crate) fn over_unix_socket(stream: tokio::net::UnixStream, frame_bytes_max: usize) -> Wire {
        Wire::over(Socket::Unix(stream), frame_bytes_max)
    }

    /// Whether the client has connected through a Unix-domain socket.
    pub(crate) fn is_local(&self) -> bool {
        matches!(self.stream, Socket::Unix(_))
    }

    /// Returns the user and the process that have connected to a Unix-domain socket.
    pub(crate) fn peer_credentials(&self) -> Option<tokio::net::unix::UCred> {
        let Socket::Unix(stream) = &self.stream else { return None };
        stream.peer_cred().ok()
    }

    /// Like [`Wire::new`], for a client within this process.
    pub(crate) fn in_memory(stream: tokio::io::DuplexStream, frame_bytes_max: usize) -> Wire {
        Wire::over(Socket::InMemory(stream), frame_bytes_max)
    }

    fn over(stream: Socket, frame_bytes_max: usize) -> Wire {
        Wire {
            stream,
            input: BytesMut::with_capacity(READ_BYTES),
            out: BytesMut::with_capacity(READ_BYTES),
            omits_notices: false,
            ready: BytesMut::new(),
            recode: None,
            frame_bytes_max,
            channel_binding: None,
            bytes_in: 0,
            bytes_out: 0,
            bytes_counted: 0,
        }
    }

    /// Changes the maximum frame size.
    pub fn set_max_frame_bytes(&mut self, frame_bytes_max: usize) {
        self.frame_bytes_max = frame_bytes_max;
    }

    /// Whether a new client starts directly with a TLS handshake (`sslnegotiation=direct`). Consumes no input.
    ///
    /// # Errors
    /// [`WireError::Io`].
    pub async fn is_direct_tls(&self) -> Result<bool, WireError> {
        let Some(stream) = self.stream.tcp() else { return Ok(false) };
        let mut first = [0];
        Ok(stream.peek(&mut first).await? == 1 && first[0] == TLS_HANDSHAKE)
    }

    /// Performs the TLS handshake. Both buffers must be empty, and a failure closes the connection. `binding` is the certificate's
    /// channel binding data; see [`Wire::channel_binding`].
    ///
    /// # Errors
    /// [`WireError::Io`] for any handshake failure.
    pub async fn accept_tls(
        &mut self,
        acceptor: &TlsAcceptor,
        binding: Option<Vec<u8>>,
    ) -> Result<(), WireError> {
        self.stream.encrypt(acceptor).await?;
        self.channel_binding = binding;
        Ok(())
    }

    /// Returns the connection's SCRAM channel binding data.
    #[must_use]
    pub fn channel_binding(&self) -> Option<&[u8]> {
        self.channel_binding.as_deref()
    }

    pub(crate) fn disable_channel_binding(&mut self) {
        self.channel_binding = None;
    }

    /// Whether the connection uses TLS.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        self.stream.is_encrypted()
    }

    /// Returns the protocol negotiated with ALPN.
    #[must_use]
    pub fn alpn_protocol(&self) -> Option<&[u8]> {
        self.stream.protocol()
    }

    /// Returns the TLS version and cipher suite, if the connection uses TLS.
    #[must_use]
    pub fn tls_version_and_cipher(&self) -> Option<(ProtocolVersion, CipherSuite)> {
        self.stream.suite()
    }

    /// Returns the client's certificate, which a trusted authority has signed.
    #[must_use]
    pub fn client_certificate(&self) -> Option<&CertificateDer<'static>> {
        self.stream.certificate()
    }

    /// Applies the TCP keepalive options. If the system rejects them, its defaults stay in effect.
    pub fn set_keepalive(&self, keepalive: &Keepalive) {
        let mut params = TcpKeepalive::new();
        if let Some(idle) = keepalive.idle {
            params = params.with_time(idle);
        }
        if let Some(interval) = keepalive.interval {
            params = params.with_interval(interval);
        }
        if let Some(count) = keepalive.count {
            params = params.with_retries(count);
        }
        let Some(stream) = self.stream.tcp() else { return };
        let socket = SockRef::from(stream);
        let set = socket.set_tcp_keepalive(&params);
        if let Err(error) = set.and_then(|()| socket.set_tcp_user_timeout(keepalive.user_timeout)) {
            tracing::debug!("cannot set TCP keepalive: {error}");
        }
    }

    /// Sets the encoding conversion for messages written from now on.
    pub fn set_encoding_converter(&mut self, recode: Option<EncodingConverter>) {
        self.make_ready();
        let rest = self.out.split();
        self.ready.extend_from_slice(&rest);
        self.recode = recode;
    }

    fn make_ready(&mut self) {
        if let Some(recode) = &self.recode {
            recode(&self.out, &mut self.ready);
            self.out.clear();
        }
    }

    /// Returns the bytes received and sent since the last call.
    pub fn take_byte_counts(&mut self) -> (u64, u64) {
        self.bytes_counted += self.bytes_out;
        (std::mem::take(&mut self.bytes_in), std::mem::take(&mut self.bytes_out))
    }

    /// Returns the size of all output so far, whether or not it has been sent.
    pub(crate) fn bytes_written(&self) -> u64 {
        self.bytes_counted + self.bytes_out + (self.ready.len() + self.out.len()) as u64
    }

    /// Returns the next frame if it is already completely buffered.
    ///
    /// # Errors
    /// [`WireError::Length`] or [`WireError::TooLong`], after which the stream cannot be resynchronized.
    pub fn take_buffered_frame(&mut self) -> Result<Option<Frame>, WireError> {
        let buffered = self.input.len();
        if buffered == 0 {
            return Ok(None);
        }
        let frame = frame::split(&mut self.input, self.frame_bytes_max);
        if buffered - self.input.len() > frame::HEADER + LARGE_FRAME_BYTES {
            // The rest of the input would keep the whole buffer allocated.
            self.input = BytesMut::from(&self.input[..]);
        }
        frame.map_err(WireError::from)
    }

    /// Reads the next frame, or returns `None` if the client closed the connection between frames. Cancel-safe.
    ///
    /// # Errors
    /// See [`WireError`].
    pub async fn next(&mut self) -> Result<Option<Frame>, WireError> {
        poll_fn(|cx| self.poll_frame(cx)).await?;
        self.take_buffered_frame()
    }

    /// Reads until a whole frame is buffered. Returns false if the client closed the connection between frames.
    pub(crate) fn poll_frame(&mut self, cx: &mut Context<'_>) -> Poll<Result<bool, WireError>> {
        while self.input.is_empty() || frame::complete(&self.input, self.frame_bytes_max)?.is_none() {
            if !ready!(self.poll_fill(cx))? {
                return Poll::Ready(Ok(false));
            }
        }
        Poll::Ready(Ok(true))
    }

    /// Reads the body of the next startup packet, or returns `None` if the client closed the connection.
    ///
    /// # Errors
    /// See [`WireError`].
    pub async fn read_startup_packet(&mut self) -> Result<Option<Bytes>, WireError> {
        loop {
            if let Some(packet) = split_startup_packet(&mut self.input)? {
                return Ok(Some(packet));
            }
            if !poll_fn(|cx| self.poll_fill(cx)).await? {
                return Ok(None);
            }
        }
    }

    /// Whether the read buffer has unconsumed bytes. There must be none when an encryption request is answered, because a man in
    /// the middle could have injected them (CVE-2021-23214).
    #[must_use]
    pub fn has_unread(&self) -> bool {
        !self.input.is_empty()
    }

    /// Whether the client is known to have closed its side. Data that it sent earlier can still be read.
    pub async fn is_closed(&self) -> bool {
        let readiness = async {
            match (&self.stream, self.stream.tcp()) {
                (_, Some(stream)) => Some(stream.ready(Interest::READABLE).await),
                (Socket::Unix(stream), _) => Some(stream.ready(Interest::READABLE).await),
                _ => None,
            }
        };
        tokio::select! {
            biased;
            ready = readiness => match ready {
                Some(ready) => ready.is_ok_and(|ready| ready.is_read_closed()),
                None => matches!(self.stream, Socket::Closed),
            },
            () = std::future::ready(()) => false,
        }
    }

    fn poll_fill(&mut self, cx: &mut Context<'_>) -> Poll<Result<bool, WireError>> {
        if self.input.len() > LARGE_FRAME_BYTES {
            sextant_resources::check_memory(0).map_err(|stop| WireError::OutOfMemory(stop.into()))?;
        }
        self.input.reserve(READ_BYTES);
        let read = ready!(pin!(self.stream.read_buf(&mut self.input)).poll(cx))?;
        Poll::Ready(match read {
            0 if self.input.is_empty() => Ok(false),
            0 => Err(WireError::Closed),
            read => {
                self.bytes_in += read as u64;
                Ok(true)
            }
        })
    }

    /// Sends the write buffer. If the future is dropped, unsent data stays in the buffer.
    ///
    /// # Errors
    /// [`WireError::Io`].
    pub async fn flush(&mut self) -> Result<(), WireError> {
        self.make_ready();
        if !self.ready.is_empty() {
            let len = self.ready.len() as u64;
            self.stream.write_all_buf(&mut self.ready).await?;
            self.bytes_out += len;
            self.ready = BytesMut::new();
        }
        if self.out.is_empty() {
            // Flush the stream too, because the TLS layer may still have buffered data.
            return Ok(self.stream.flush().await?);
        }
        let len = self.out.len() as u64;
        self.stream.write_all_buf(&mut self.out).await?;
        self.stream.flush().await?;
        self.bytes_out += len;
        if self.out.capacity() > 4 * FLUSH_THRESHOLD_BYTES || self.out.capacity() == 0 {
            // Replace an oversized buffer, so that one huge row does not hold memory for the rest of the
            // session.
            self.out = BytesMut::with_capacity(READ_BYTES);
        }
        Ok(())
    }

    /// Whether the write buffer should be flushed before the response is complete. This is where a slow client applies
    /// backpressure.
    #[must_use]
    pub fn needs_flush(&self) -> bool {
        self.out.len() >= FLUSH_THRESHOLD_BYTES
    }

    /// Flushes and closes the connection. Errors are ignored, because the client may be gone.
    pub async fn close(mut self) {
        if self.flush().await.is_ok() {
            self.stream.shutdown().await.ok();
        }
    }
}

/// Splits the next complete frame off `input`, or returns `None` if more bytes are needed.
///
/// # Errors
/// [`WireError::Length`] or [`WireError::TooLong`], after which the stream cannot be resynchronized.
pub fn split_frame(input: &mut BytesMut, frame_bytes_max: usize) -> Result<Option<Frame>, WireError> {
    Ok(frame::split(input, frame_bytes_max)?)
}

/// Splits a complete startup packet off `input` and returns its body without the length.
///
/// # Errors
/// As [`split_frame`].
pub fn split_startup_packet(input: &mut BytesMut) -> Result<Option<Bytes>, WireError> {
    Ok(frame::split_startup(input)?.map(|packet| packet.slice(4..)))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `EncodingConverter`")]
pub use self::EncodingConverter as Recode;
#[deprecated(since = "0.3.0", note = "renamed to `FLUSH_THRESHOLD_BYTES`")]
pub use self::FLUSH_THRESHOLD_BYTES as FULL_BYTES;
#[deprecated(since = "0.3.0", note = "renamed to `split_frame`")]
pub use self::split_frame as cut_frame;
#[deprecated(since = "0.3.0", note = "renamed to `split_startup_packet`")]
pub use self::split_startup_packet as cut_startup;

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn frames_that_arrive_byte_by_byte_are_returned_whole() {
        for (end, is_clean) in [(&b""[..], true), (&b"Q\0"[..], false)] {
            let (mut client, server) = tokio::io::duplex(1);
            let mut wire = Wire::in_memory(server, 1024);
            let send = async move {
                for part in [&b"Q\0\0\0\x06a\0S\0\0\0\x04"[..], end] {
                    client.write_all(part).await.expect("sent");
                }
            };
            let receive = async {
                for (tag, body) in [(b'Q', &b"a\0"[..]), (b'S', &b""[..])] {
                    let frame = wire.next().await.expect("read").expect("a frame");
                    assert_eq!((frame.tag, &frame.body[..]), (tag, body));
                }
                let last = wire.next().await;
                assert!(matches!((last, is_clean), (Ok(None), true) | (Err(WireError::Closed), false)));
            };
            tokio::join!(send, receive);
        }
    }

    #[tokio::test]
    async fn a_socket_asks_whether_its_peer_is_there() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let client = TcpStream::connect(listener.local_addr().expect("bound")).await.expect("connects");
        let wire = Wire::new(listener.accept().await.expect("accepted").0, 1024);
        let seconds = |n| Some(Duration::from_secs(n));
        wire.set_keepalive(&Keepalive {
            idle: seconds(60),
            interval: seconds(10),
            count: Some(6),
            user_timeout: seconds(90),
        });
        let socket = SockRef::from(wire.stream.tcp().expect("open"));
        assert!(socket.keepalive().expect("told"));
        assert_eq!(socket.tcp_keepalive_time().ok(), seconds(60));
        assert_eq!(socket.tcp_keepalive_interval().ok(), seconds(10));
        assert_eq!(socket.tcp_keepalive_retries().ok(), Some(6));
        assert_eq!(socket.tcp_user_timeout().expect("told"), seconds(90));
        assert!(!wire.is_closed().await);
        drop(client);
        while !wire.is_closed().await {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}
