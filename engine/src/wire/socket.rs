//! The socket under a [`Wire`](super::Wire): plain, or encrypted by TLS.

use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::task::{Context, Poll};

use rustls::pki_types::CertificateDer;
use rustls::{CipherSuite, ProtocolVersion};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::net::{TcpStream, UnixStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// A client socket, with or without TLS.
pub(super) enum Socket {
    Plain(TcpStream),
    Encrypted(Box<TlsStream<TcpStream>>),
    /// A Unix-domain socket, which is never encrypted.
    Unix(UnixStream),
    /// A connection within this process.
    InMemory(DuplexStream),
    /// The TLS handshake failed or was cancelled.
    Closed,
}

impl Socket {
    /// Upgrades a plain socket to TLS. The socket is closed if the handshake fails or the future is dropped.
    pub(super) async fn encrypt(&mut self, acceptor: &TlsAcceptor) -> io::Result<()> {
        match std::mem::replace(self, Socket::Closed) {
            Socket::Plain(stream) => {
                *self = Socket::Encrypted(Box::new(acceptor.accept(stream).await?));
                Ok(())
            }
            other => {
                *self = other;
                Err(io::Error::new(ErrorKind::InvalidInput, "the connection is encrypted already"))
            }
        }
    }

    /// Returns the underlying TCP stream.
    pub(super) fn tcp(&self) -> Option<&TcpStream> {
        match self {
            Socket::Plain(stream) => Some(stream),
            Socket::Encrypted(stream) => Some(stream.get_ref().0),
            Socket::Unix(_) | Socket::InMemory(_) | Socket::Closed => None,
        }
    }

    pub(super) fn is_encrypted(&self) -> bool {
        matches!(self, Socket::Encrypted(_))
    }

    /// Returns the protocol negotiated with ALPN.
    pub(super) fn protocol(&self) -> Option<&[u8]> {
        match self {
            Socket::Encrypted(stream) => stream.get_ref().1.alpn_protocol(),
            _ => None,
        }
    }

    /// Returns the TLS version and cipher suite.
    pub(super) fn suite(&self) -> Option<(ProtocolVersion, CipherSuite)> {
        let Socket::Encrypted(stream) = self else { return None };
        let tls = stream.get_ref().1;
        Some((tls.protocol_version()?, tls.negotiated_cipher_suite()?.suite()))
    }

    /// Returns the client's certificate, which the handshake has verified.
    pub(super) fn certificate(&self) -> Option<&CertificateDer<'static>> {
        match self {
            Socket::Encrypted(stream) => stream.get_ref().1.peer_certificates()?.first(),
            _ => None,
        }
    }
}

impl AsyncRead for Socket {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Socket::Plain(stream) => Pin::new(stream).poll_read(cx, buf),
            Socket::Unix(stream) => Pin::new(stream).poll_read(cx, buf),
            Socket::InMemory(stream) => Pin::new(stream).poll_read(cx, buf),
            Socket::Encrypted(stream) => match Pin::new(stream).poll_read(cx, buf) {
                // Clients often disconnect without close_notify. That is safe, because every message has a length, so truncation
                // is detected.
                Poll::Ready(Err(error)) if error.kind() == ErrorKind::UnexpectedEof => Poll::Ready(Ok(())),
                other => other,
            },
            Socket::Closed => Poll::Ready(Ok(())),
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Socket::Plain(stream) => Pin::new(stream).poll_write(cx, buf),
            Socket::Unix(stream) => Pin::new(stream).poll_write(cx, buf),
            Socket::InMemory(stream) => Pin::new(stream).poll_write(cx, buf),
            Socket::Encrypted(stream) => Pin::new(stream).poll_write(cx, buf),
            Socket::Closed => Poll::Ready(Err(ErrorKind::BrokenPipe.into())),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Socket::Plain(stream) => Pin::new(stream).poll_flush(cx),
            Socket::Unix(stream) => Pin::new(stream).poll_flush(cx),
            Socket::InMemory(stream) => Pin::new(stream).poll_flush(cx),
            Socket::Encrypted(stream) => Pin::new(stream).poll_flush(cx),
            Socket::Closed => Poll::Ready(Ok(())),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Socket::Plain(stream) => Pin::new(stream).poll_shutdown(cx),
            Socket::Unix(stream) => Pin::new(stream).poll_shutdown(cx),
            Socket::InMemory(stream) => Pin::new(stream).poll_shutdown(cx),
            Socket::Encrypted(stream) => Pin::new(stream).poll_shutdown(cx),
            Socket::Closed => Poll::Ready(Ok(())),
        }
    }
}
