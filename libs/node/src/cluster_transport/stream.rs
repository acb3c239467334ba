//! A connection between two cluster processes: a plain socket or TLS.

use std::io;
use std::io::IoSlice;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::SystemTime;

use bytes::{BufMut, BytesMut};
use rustls::pki_types::CertificateDer;
use socket2::{SockRef, Socket};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

use super::secured;
use super::secured::TlsConnection;
use crate::pem;

/// A connection between two cluster processes.
#[derive(Debug)]
pub enum Stream {
    /// An unencrypted socket.
    Plain(TcpStream),
    /// A TLS connection.
    Secured(Arc<TlsConnection>),
}

/// The read half of a [`Stream`].
#[derive(Debug)]
pub enum ReadHalf {
    Plain(OwnedReadHalf),
    /// The read half of a TLS connection.
    Secured(Arc<TlsConnection>),
}

/// The write half of a [`Stream`].
#[derive(Debug)]
pub enum WriteHalf {
    Plain(OwnedWriteHalf),
    /// The write half of a TLS connection.
    Secured(Arc<TlsConnection>),
}

impl Stream {
    /// Wraps a socket whose TLS handshake is complete.
    pub(super) fn secured(socket: TcpStream, session: rustls::Connection) -> Stream {
        Stream::Secured(Arc::new(TlsConnection::new(socket, session)))
    }

    /// Splits the stream, so that two tasks can read and write independently.
    #[must_use]
    pub fn into_split(self) -> (ReadHalf, WriteHalf) {
        match self {
            Stream::Plain(stream) => {
                let (read, write) = stream.into_split();
                (ReadHalf::Plain(read), WriteHalf::Plain(write))
            }
            Stream::Secured(stream) => (ReadHalf::Secured(Arc::clone(&stream)), WriteHalf::Secured(stream)),
        }
    }

    /// Whether the peer presented a cluster certificate.
    #[must_use]
    pub fn has_peer_certificate(&self) -> bool {
        self.peer_certificate().is_some()
    }

    /// Returns the peer's certificate, if it presented one.
    #[must_use]
    pub fn peer_certificate(&self) -> Option<CertificateDer<'static>> {
        match self {
            Stream::Plain(_) => None,
            Stream::Secured(stream) => stream.peer_certificate(),
        }
    }

    /// Returns the expiry time of the peer's certificate.
    #[must_use]
    pub fn peer_certificate_expiry(&self) -> Option<SystemTime> {
        self.peer_certificate().as_ref().and_then(pem::certificate_expiry)
    }

    /// Polls until [`Stream::try_read`] may have data.
    pub fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self {
            Stream::Plain(stream) => stream.poll_read_ready(cx),
            Stream::Secured(stream) => stream.poll_readable(cx),
        }
    }

    /// Appends received data to `buffer`, up to its spare capacity. Returns zero if the peer closed the connection, and
    /// [`io::ErrorKind::WouldBlock`] if no data is available.
    pub fn try_read(&self, buffer: &mut BytesMut) -> io::Result<usize> {
        match self {
            Stream::Plain(stream) => {
                let room = buffer.spare_capacity_mut();
                let read = receive(stream, room.len(), |socket| socket.recv(room))?;
                // SAFETY: the kernel has initialized the first `read` bytes of the spare capacity.
                unsafe { buffer.set_len(buffer.len() + read) };
                Ok(read)
            }
            Stream::Secured(stream) => {
                stream.read(buffer.capacity() - buffer.len(), |bytes| buffer.put_slice(bytes))
            }
        }
    }

    /// Polls until [`Stream::try_write`] may make progress.
    pub fn poll_writable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self {
            Stream::Plain(stream) => stream.poll_write_ready(cx),
            Stream::Secured(stream) => stream.socket().poll_write_ready(cx),
        }
    }

    /// Writes a prefix of `parts` and returns its length. After [`io::ErrorKind::WouldBlock`], the caller must offer the same
    /// bytes again.
    pub fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        match self {
            Stream::Plain(stream) => stream.try_write_vectored(parts),
            Stream::Secured(stream) => stream.write(parts),
        }
    }
}

/// Reads up to `room` bytes. A short read means that the socket is drained, so it clears the runtime's readiness flag, as tokio's
/// own `poll_read` does. That saves a second system call.
pub(super) fn receive(
    socket: &TcpStream,
    room: usize,
    read: impl FnOnce(&Socket) -> io::Result<usize>,
) -> io::Result<usize> {
    let mut received = None;
    let outcome = socket.try_io(Interest::READABLE, || {
        let bytes = *received.insert(read(&SockRef::from(socket))?);
        if (1..room).contains(&bytes) { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(()) }
    });
    received.map_or_else(|| outcome.map(|()| 0), Ok)
}

impl WriteHalf {
    /// Writes as much of `bytes` as fits. After [`io::ErrorKind::WouldBlock`], the caller must offer the same bytes again.
    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            WriteHalf::Plain(half) => half.try_write(bytes),
            WriteHalf::Secured(stream) => stream.write(&[IoSlice::new(bytes)]),
        }
    }

    /// Like [`WriteHalf::try_write`], but for several buffers in order.
    pub fn try_write_vectored(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        match self {
            WriteHalf::Plain(half) => half.try_write_vectored(parts),
            WriteHalf::Secured(stream) => stream.write(parts),
        }
    }

    /// Waits until [`WriteHalf::try_write`] may make progress.
    pub async fn writable(&self) -> io::Result<()> {
        match self {
            WriteHalf::Plain(half) => half.writable().await,
            WriteHalf::Secured(stream) => stream.socket().writable().await,
        }
    }
}

impl AsyncRead for ReadHalf {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            ReadHalf::Plain(half) => Pin::new(half).poll_read(cx, buf),
            ReadHalf::Secured(stream) => secured::poll_read(stream, cx, buf),
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Plain(stream) => Pin::new(stream).poll_read(cx, buf),
            Stream::Secured(stream) => secured::poll_read(stream, cx, buf),
        }
    }
}

/// Implements `AsyncWrite` for `Stream` and `WriteHalf`.
macro_rules! written {
    ($type:ident) => {
        impl AsyncWrite for $type {
            fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
                match self.get_mut() {
                    $type::Plain(plain) => Pin::new(plain).poll_write(cx, buf),
                    $type::Secured(stream) => secured::poll_write(stream, cx, &[IoSlice::new(buf)]),
                }
            }

            fn poll_write_vectored(
                self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                parts: &[IoSlice<'_>],
            ) -> Poll<io::Result<usize>> {
                match self.get_mut() {
                    $type::Plain(plain) => Pin::new(plain).poll_write_vectored(cx, parts),
                    $type::Secured(stream) => secured::poll_write(stream, cx, parts),
                }
            }

            fn is_write_vectored(&self) -> bool {
                true
            }

            fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
                match self.get_mut() {
                    $type::Plain(plain) => Pin::new(plain).poll_flush(cx),
                    // There is nothing to flush: bytes are reported as written only once they have reached
                    // the socket.
                    $type::Secured(_) => Poll::Ready(Ok(())),
                }
            }

            fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
                match self.get_mut() {
                    $type::Plain(plain) => Pin::new(plain).poll_shutdown(cx),
                    $type::Secured(stream) => {
                        stream.close();
                        Poll::Ready(Ok(()))
                    }
                }
            }
        }
    };
}

written!(Stream);
written!(WriteHalf);
