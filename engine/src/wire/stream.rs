//! A socket with one read buffer and one write buffer.
//!
//! Rules: a frame is cut out whole before it is looked at; the buffer grows with the bytes that arrive, never with the
//! length that a client claims; nothing is sent before [`Wire::flush`], or before the write buffer is [`FULL_BYTES`] long
//! ([`Wire::is_full`]).

use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use rustls::pki_types::CertificateDer;
use rustls::{CipherSuite, ProtocolVersion};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

use super::socket::Socket;
use super::startup;

/// The write buffer is sent when it is this long, so that a large result is streamed and its client sets the pace.
pub const FULL_BYTES: usize = 64 * 1024;
const READ_BYTES: usize = 8 * 1024;
/// The first byte of a TLS handshake. A startup packet begins with its length, which is too short for that.
const HANDSHAKE: u8 = 0x16;

/// Why a connection ends.
#[derive(Debug, thiserror::Error)]
pub enum WireError {
    /// The socket failed.
    #[error("connection lost: {0}")]
    Io(#[from] std::io::Error),
    /// End of file in the middle of a message, or where none was expected.
    #[error("unexpected end of file on client connection")]
    Closed,
    /// A length that no message can have: the stream is not this protocol, or no longer in step.
    #[error("invalid message length {0}")]
    Length(i64),
    /// A message above the limit.
    #[error("message of {bytes} bytes is longer than the limit of {limit} bytes")]
    TooLong {
        /// What the client wants to send.
        bytes: usize,
        /// What is allowed.
        limit: usize,
    },
}

/// What a socket does about a peer that falls silent; `None` leaves it to the system. The names are those of PostgreSQL's settings
/// `tcp_keepalives_*` and `tcp_user_timeout`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Keepalive {
    /// Silence after which the peer is asked whether it is there.
    pub idle: Option<Duration>,
    /// Between two questions.
    pub interval: Option<Duration>,
    /// So many questions without an answer end the connection.
    pub count: Option<u32>,
    /// Data that was sent may wait so long for being received.
    pub user_timeout: Option<Duration>,
}

/// A message as it came: its type, and its content without the length.
#[derive(Debug, Clone)]
pub struct Frame {
    /// The message's type byte.
    pub tag: u8,
    /// Its content.
    pub body: Bytes,
}

/// How messages are changed on their way out.
pub type Recode = Box<dyn Fn(&[u8], &mut BytesMut) + Send + Sync>;

/// See the module.
pub struct Wire {
    stream: Socket,
    input: BytesMut,
    /// What is to be sent. Written by [`super::backend`].
    pub out: BytesMut,
    /// What goes before that, as it is.
    ready: BytesMut,
    recode: Option<Recode>,
    frame_bytes_max: usize,
    binding: Option<Vec<u8>>,
    bytes_in: u64,
    bytes_out: u64,
}

impl Wire {
    /// Takes a socket; no frame may be longer than `frame_bytes_max`.
    #[must_use]
    pub fn new(stream: TcpStream, frame_bytes_max: usize) -> Wire {
        Wire {
            stream: Socket::Plain(stream),
            input: BytesMut::with_capacity(READ_BYTES),
            out: BytesMut::with_capacity(READ_BYTES),
            ready: BytesMut::new(),
            recode: None,
            frame_bytes_max,
            binding: None,
            bytes_in: 0,
            bytes_out: 0,
        }
    }

    /// Lets frames be so long from now on.
    pub fn allow(&mut self, frame_bytes_max: usize) {
        self.frame_bytes_max = frame_bytes_max;
    }

    /// Whether a new client begins with a TLS handshake at once, as PostgreSQL's do with `sslnegotiation=direct`. Takes nothing of
    /// what it sends.
    ///
    /// # Errors
    /// [`WireError::Io`].
    pub async fn begins_encrypted(&self) -> Result<bool, WireError> {
        let Some(stream) = self.stream.tcp() else { return Ok(false) };
        let mut first = [0];
        Ok(stream.peek(&mut first).await? == 1 && first[0] == HANDSHAKE)
    }

    /// Encrypts what follows. Nothing may have been read or be waiting to be sent; when this fails the connection is closed.
    /// `binding` tells the certificate that is used: see [`Wire::binding`].
    ///
    /// # Errors
    /// [`WireError::Io`], for all that can go wrong in a handshake.
    pub async fn encrypt(
        &mut self,
        acceptor: &TlsAcceptor,
        binding: Option<Vec<u8>>,
    ) -> Result<(), WireError> {
        self.stream.encrypt(acceptor).await?;
        self.binding = binding;
        Ok(())
    }

    /// What a password can be bound to, so that it is good on this connection alone.
    #[must_use]
    pub fn binding(&self) -> Option<&[u8]> {
        self.binding.as_deref()
    }

    /// Whether it is encrypted.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        self.stream.is_encrypted()
    }

    /// The protocol that the client named in its handshake (ALPN).
    #[must_use]
    pub fn protocol(&self) -> Option<&[u8]> {
        self.stream.protocol()
    }

    /// The version of TLS and the cipher suite, where it is encrypted.
    #[must_use]
    pub fn suite(&self) -> Option<(ProtocolVersion, CipherSuite)> {
        self.stream.suite()
    }

    /// The client's certificate, which a trusted authority has signed.
    #[must_use]
    pub fn certificate(&self) -> Option<&CertificateDer<'static>> {
        self.stream.certificate()
    }

    /// Says what to do when the client falls silent. A system that refuses keeps its own ways.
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

    /// Says how whatever is written from now on is changed when it leaves.
    pub fn set_recode(&mut self, recode: Option<Recode>) {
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

    /// Bytes received and sent since the last call.
    pub fn take_counts(&mut self) -> (u64, u64) {
        (std::mem::take(&mut self.bytes_in), std::mem::take(&mut self.bytes_out))
    }

    /// A frame that has already arrived.
    ///
    /// # Errors
    /// [`WireError::Length`] or [`WireError::TooLong`]: the stream is out of step for good.
    pub fn buffered(&mut self) -> Result<Option<Frame>, WireError> {
        cut_frame(&mut self.input, self.frame_bytes_max)
    }

    /// The next frame; `None` when the client closed between two. Dropping the future loses nothing.
    ///
    /// # Errors
    /// See [`WireError`].
    pub async fn next(&mut self) -> Result<Option<Frame>, WireError> {
        loop {
            if let Some(frame) = self.buffered()? {
                return Ok(Some(frame));
            }
            if !self.fill().await? {
                return Ok(None);
            }
        }
    }

    /// The next startup packet's content after its length; `None` when the client closed instead.
    ///
    /// # Errors
    /// See [`WireError`].
    pub async fn startup(&mut self) -> Result<Option<Bytes>, WireError> {
        loop {
            if let Some(packet) = cut_startup(&mut self.input)? {
                return Ok(Some(packet));
            }
            if !self.fill().await? {
                return Ok(None);
            }
        }
    }

    /// True when bytes have arrived that no frame was made of. After a plain-text answer to a request for encryption
    /// there must be none, or somebody in between could have put them there (CVE-2021-23214).
    #[must_use]
    pub fn has_unread(&self) -> bool {
        !self.input.is_empty()
    }

    /// Whether the client has closed its side, as far as the system has told. What it sent before can still be read.
    pub async fn is_closed(&self) -> bool {
        let Some(stream) = self.stream.tcp() else { return true };
        tokio::select! {
            biased;
            ready = stream.ready(Interest::READABLE) => ready.is_ok_and(|ready| ready.is_read_closed()),
            () = std::future::ready(()) => false,
        }
    }

    async fn fill(&mut self) -> Result<bool, WireError> {
        self.input.reserve(READ_BYTES);
        match self.stream.read_buf(&mut self.input).await? {
            0 if self.input.is_empty() => Ok(false),
            0 => Err(WireError::Closed),
            read => {
                self.bytes_in += read as u64;
                Ok(true)
            }
        }
    }

    /// Sends what is in the write buffer. Dropping the future keeps what was not sent yet in the buffer.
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
            // What TLS has taken may still be on its way.
            return Ok(self.stream.flush().await?);
        }
        let len = self.out.len() as u64;
        self.stream.write_all_buf(&mut self.out).await?;
        self.stream.flush().await?;
        self.bytes_out += len;
        if self.out.capacity() > 4 * FULL_BYTES || self.out.capacity() == 0 {
            // One huge row must not keep its memory for the rest of the session.
            self.out = BytesMut::with_capacity(READ_BYTES);
        }
        Ok(())
    }

    /// Whether the write buffer is long enough to be sent before the answer is whole. There a client that does not read holds its
    /// statement back.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.out.len() >= FULL_BYTES
    }

    /// Sends what is left and closes. Errors do not matter any more: the client may be gone.
    pub async fn close(mut self) {
        if self.flush().await.is_ok() {
            self.stream.shutdown().await.ok();
        }
    }
}

/// Takes the next whole frame off the front of `input`; `None` when more bytes are needed.
///
/// # Errors
/// [`WireError::Length`] or [`WireError::TooLong`]: the stream is out of step for good.
pub fn cut_frame(input: &mut BytesMut, frame_bytes_max: usize) -> Result<Option<Frame>, WireError> {
    let Some((head, _)) = input.split_first_chunk::<5>() else {
        return Ok(None);
    };
    let tag = head[0];
    let claimed = i32::from_be_bytes([head[1], head[2], head[3], head[4]]);
    let len = length(claimed, frame_bytes_max)?;
    if input.len() < 1 + len {
        return Ok(None);
    }
    let mut body = input.split_to(1 + len);
    body.advance(5);
    Ok(Some(Frame { tag, body: body.freeze() }))
}

/// Takes a whole startup packet off the front of `input`: its content behind the length.
///
/// # Errors
/// As [`cut_frame`].
pub fn cut_startup(input: &mut BytesMut) -> Result<Option<Bytes>, WireError> {
    let Some((head, _)) = input.split_first_chunk::<4>() else {
        return Ok(None);
    };
    let len = length(i32::from_be_bytes(*head), startup::PACKET_BYTES_MAX)?;
    if input.len() < len {
        return Ok(None);
    }
    Ok(Some(input.split_to(len).freeze().slice(4..)))
}

fn length(claimed: i32, limit: usize) -> Result<usize, WireError> {
    let len =
        usize::try_from(claimed).ok().filter(|len| *len >= 4).ok_or(WireError::Length(i64::from(claimed)))?;
    if len > limit {
        return Err(WireError::TooLong { bytes: len, limit });
    }
    Ok(len)
}

#[cfg(test)]
mod tests {
    use super::*;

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
