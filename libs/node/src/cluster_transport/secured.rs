//! TLS over a socket, with non-blocking calls like the socket's own.
//!
//! Invariants: bytes are reported as written only once the socket has accepted all their ciphertext, so callers never need to
//! flush. Until then, the caller must offer the same bytes again.

use std::cell::RefCell;
use std::io;
use std::io::{BufRead, ErrorKind, IoSlice, Read, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use rustls::Connection;
use rustls::pki_types::CertificateDer;
use tokio::net::TcpStream;

use super::stream::receive;

/// The maximum number of bytes read from the socket at once.
const CHUNK: usize = 64 * 1024;

thread_local! {
    /// A per-thread receive buffer, so that idle connections need none of their own.
    static ARRIVED: RefCell<Vec<u8>> = RefCell::new(vec![0; CHUNK]);
}

/// A TLS connection. One task may read while another writes.
#[derive(Debug)]
pub struct TlsConnection {
    socket: TcpStream,
    session: Mutex<Session>,
}

#[derive(Debug)]
struct Session {
    tls: Connection,
    /// Ciphertext that was read from the socket but not decrypted yet, because the caller's buffer was full.
    rest: Vec<u8>,
    /// Whether the last read filled the caller's buffer, so that data may be available without a readiness event.
    more: bool,
    /// The number of bytes that are encrypted but not yet reported as written.
    owed: usize,
}

impl TlsConnection {
    /// Wraps a socket whose handshake is complete.
    pub(super) fn new(socket: TcpStream, tls: Connection) -> TlsConnection {
        let session = Session { tls, rest: Vec::new(), more: true, owed: 0 };
        TlsConnection { socket, session: Mutex::new(session) }
    }

    pub(super) fn socket(&self) -> &TcpStream {
        &self.socket
    }

    fn session(&self) -> MutexGuard<'_, Session> {
        self.session.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn peer_certificate(&self) -> Option<CertificateDer<'static>> {
        self.session().tls.peer_certificates()?.first().cloned()
    }

    /// Polls until [`TlsConnection::read`] may have data.
    pub(super) fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.session().more { Poll::Ready(Ok(())) } else { self.socket.poll_read_ready(cx) }
    }

    /// Passes up to `room` received bytes to `put` and returns their count. Returns zero if the peer closed the connection, even
    /// without close_notify, because frames carry their own length.
    pub(super) fn read(&self, room: usize, mut put: impl FnMut(&[u8])) -> io::Result<usize> {
        let mut session = self.session();
        let mut taken = 0;
        session.more = false;
        loop {
            let is_over = session.take(room, &mut taken, &mut put)?;
            if taken == room {
                session.more = true;
                return Ok(taken);
            }
            if is_over {
                return Ok(taken);
            }
            if session.rest.is_empty() {
                if taken > 0 {
                    return Ok(taken);
                }
                if !session.fill(&self.socket, room, &mut taken, &mut put)? {
                    return Ok(taken);
                }
            } else {
                let rest = std::mem::take(&mut session.rest);
                session.decrypt(&rest, room, &mut taken, &mut put)?;
            }
        }
    }

    /// Writes a prefix of `parts` and returns its length, or [`ErrorKind::WouldBlock`] while the socket is full.
    pub(super) fn write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        let mut session = self.session();
        session.flush(&self.socket)?;
        if session.owed > 0 {
            let owed = std::mem::take(&mut session.owed);
            let offered: usize = parts.iter().map(|part| part.len()).sum();
            return if owed <= offered {
                Ok(owed)
            } else {
                Err(io::Error::other("an earlier TLS write was abandoned before it completed"))
            };
        }
        let written = session.tls.writer().write_vectored(parts)?;
        match session.flush(&self.socket) {
            Ok(()) => Ok(written),
            Err(error) => {
                session.owed = written;
                Err(error)
            }
        }
    }

    /// Sends close_notify, if the socket accepts it without blocking.
    pub(super) fn close(&self) {
        let mut session = self.session();
        session.tls.send_close_notify();
        // Errors do not matter, because the connection is closing.
        let _ = session.flush(&self.socket);
    }
}

impl Session {
    /// Writes the pending ciphertext to the socket.
    fn flush(&mut self, socket: &TcpStream) -> io::Result<()> {
        while self.tls.wants_write() {
            if self.tls.write_tls(&mut Out(socket))? == 0 {
                return Err(ErrorKind::WriteZero.into());
            }
        }
        Ok(())
    }

    /// Reads from the socket and decrypts the data. Returns false at the end of the stream.
    fn fill(
        &mut self,
        socket: &TcpStream,
        room: usize,
        taken: &mut usize,
        put: &mut impl FnMut(&[u8]),
    ) -> io::Result<bool> {
        ARRIVED.with_borrow_mut(|arrived| {
            match receive(socket, arrived.len(), |mut socket| socket.read(arrived))? {
                0 => Ok(false),
                n => self.decrypt(&arrived[..n], room, taken, put).map(|()| true),
            }
        })
    }

    /// Decrypts `bytes` and delivers as much plaintext as the caller has room for. The remaining ciphertext is stored in `rest`.
    fn decrypt(
        &mut self,
        mut bytes: &[u8],
        room: usize,
        taken: &mut usize,
        put: &mut impl FnMut(&[u8]),
    ) -> io::Result<()> {
        while !bytes.is_empty() && *taken < room {
            if self.tls.read_tls(&mut bytes)? == 0 {
                // The peer sent close_notify, so any following data is ignored.
                return Ok(());
            }
            self.tls.process_new_packets().map_err(io::Error::other)?;
            self.take(room, taken, put)?;
        }
        self.rest = bytes.to_vec();
        Ok(())
    }

    /// Passes decrypted data to `put`. Returns true if the peer sent close_notify.
    fn take(&mut self, room: usize, taken: &mut usize, put: &mut impl FnMut(&[u8])) -> io::Result<bool> {
        let mut reader = self.tls.reader();
        while *taken < room {
            match reader.fill_buf() {
                Ok([]) => return Ok(true),
                Ok(chunk) => {
                    let n = chunk.len().min(room - *taken);
                    put(&chunk[..n]);
                    reader.consume(n);
                    *taken += n;
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }
}

/// A `Write` adapter for non-blocking writes to a socket.
struct Out<'a>(&'a TcpStream);

impl Write for Out<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn write_vectored(&mut self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.try_write_vectored(parts)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads into `buf` when data is available.
pub(super) fn poll_read(
    secured: &TlsConnection,
    cx: &mut Context<'_>,
    buf: &mut tokio::io::ReadBuf<'_>,
) -> Poll<io::Result<()>> {
    loop {
        match secured.read(buf.remaining(), |bytes| buf.put_slice(bytes)) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                ready!(secured.socket.poll_read_ready(cx))?
            }
            done => return Poll::Ready(done.map(drop)),
        }
    }
}

/// Writes `parts` when the socket has room.
pub(super) fn poll_write(
    secured: &TlsConnection,
    cx: &mut Context<'_>,
    parts: &[IoSlice<'_>],
) -> Poll<io::Result<usize>> {
    loop {
        match secured.write(parts) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                ready!(secured.socket.poll_write_ready(cx))?;
            }
            done => return Poll::Ready(done),
        }
    }
}
