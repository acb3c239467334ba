//! A non-blocking socket with input and output buffers, and with TLS if that has been started. The client side and the engine side of a session each have one, so a
//! client that sends while its engine replies cannot deadlock the session.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::task::{Context, Poll};

use bytes::{Buf, Bytes, BytesMut};
use sextant_pgwire::packet::{self, InvalidMessage};
use tokio::io::Interest;
use tokio::net::TcpStream;

use crate::pipe::Pipe;

/// The least and the most buffer space reserved for a read, in bytes. Most clients never need more than the least.
const READ_MIN: usize = 1024;
const READ_CHUNK: usize = 16 * 1024;
/// Maximum number of buffers in one vectored write.
const SLICES: usize = 16;

#[derive(Debug)]
enum Transport {
    Socket(TcpStream),
    Pipe(Pipe),
}

/// A buffered, non-blocking connection to a client or an engine.
#[derive(Debug)]
pub(crate) struct Conn {
    transport: Transport,
    /// Bytes received but not yet consumed.
    pub(crate) input: BytesMut,
    /// The space to reserve for the next read. It grows when a read fills it.
    read_size: usize,
    output: VecDeque<Bytes>,
    /// Whether output is discarded, because a write has failed.
    is_write_closed: bool,
    tls: Option<Box<rustls::Connection>>,
}

/// Lets rustls write to a socket without blocking.
struct Socket<'a>(&'a TcpStream);

impl Write for Socket<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.try_write_vectored(slices)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Maps the error of a socket that is not ready to `None`.
fn unless_blocked(result: io::Result<usize>) -> io::Result<Option<usize>> {
    match result {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        other => other.map(Some),
    }
}

/// Reads into a buffer of `space` bytes. A read that does not fill it has drained the socket, which is then marked as not readable.
/// That saves the system call that would find it empty.
fn read_available(
    stream: &TcpStream,
    space: usize,
    read: impl FnOnce() -> io::Result<usize>,
) -> io::Result<Option<usize>> {
    let mut short = None;
    let full = unless_blocked(stream.try_io(Interest::READABLE, || match read()? {
        count if 0 < count && count < space => {
            short = Some(count);
            Err(ErrorKind::WouldBlock.into())
        }
        count => Ok(count),
    }))?;
    Ok(full.or(short))
}

/// Decrypts `received`, and appends the plaintext to `input`. Returns whether the peer has ended the connection.
fn decrypt(tls: &mut rustls::Connection, mut received: &[u8], input: &mut BytesMut) -> io::Result<bool> {
    while !received.is_empty() {
        tls.read_tls(&mut received)?;
        let state =
            tls.process_new_packets().map_err(|error| io::Error::new(ErrorKind::InvalidData, error))?;
        let start = input.len();
        input.resize(start + state.plaintext_bytes_to_read(), 0);
        tls.reader().read_exact(&mut input[start..])?;
        if state.peer_has_closed() {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Drop for Conn {
    fn drop(&mut self) {
        if let (Some(tls), Transport::Socket(stream)) = (&mut self.tls, &self.transport) {
            tls.send_close_notify();
            // This also sends the alert of a failed handshake. The peer may be gone already.
            let _ = tls.write_tls(&mut Socket(stream));
        }
    }
}

impl Conn {
    pub(crate) fn new(stream: TcpStream) -> Conn {
        Conn::over(Transport::Socket(stream))
    }

    /// Wraps a pipe, on which TLS cannot be started.
    pub(crate) fn of_pipe(pipe: Pipe) -> Conn {
        Conn::over(Transport::Pipe(pipe))
    }

    fn over(transport: Transport) -> Conn {
        Conn {
            transport,
            input: BytesMut::new(),
            read_size: READ_MIN,
            output: VecDeque::new(),
            is_write_closed: false,
            tls: None,
        }
    }

    /// Performs a TLS handshake, whose first bytes may be in `input`. All later data is encrypted.
    pub(crate) async fn start_tls(&mut self, tls: rustls::Connection) -> io::Result<()> {
        let received = self.input.split();
        decrypt(self.tls.insert(Box::new(tls)), &received, &mut self.input)?;
        loop {
            self.flush().await?;
            if !self.tls().is_some_and(|tls| tls.is_handshaking()) {
                return Ok(());
            }
            self.ready(true).await?;
            if self.try_read()? == Some(0) {
                return Err(ErrorKind::UnexpectedEof.into());
            }
        }
    }

    pub(crate) fn tls(&self) -> Option<&rustls::Connection> {
        self.tls.as_deref()
    }

    /// Resolves when the socket is readable and `reads` is set, or when it is writable and output is pending.
    pub(crate) async fn ready(&self, reads: bool) -> io::Result<()> {
        std::future::poll_fn(|cx| self.poll_ready(cx, reads)).await
    }

    fn poll_ready(&self, cx: &mut Context<'_>, reads: bool) -> Poll<io::Result<()>> {
        let readable = match &self.transport {
            _ if !reads => Poll::Pending,
            Transport::Socket(stream) => stream.poll_read_ready(cx),
            Transport::Pipe(pipe) => pipe.poll_read_ready(cx).map(Ok),
        };
        match &self.transport {
            _ if readable.is_ready() || !self.has_pending_output() => readable,
            Transport::Socket(stream) => stream.poll_write_ready(cx),
            Transport::Pipe(pipe) => pipe.poll_write_ready(cx).map(Ok),
        }
    }

    /// Appends `bytes` to the output queue.
    pub(crate) fn send(&mut self, bytes: Bytes) {
        if !bytes.is_empty() && !self.is_write_closed {
            self.output.push_back(bytes);
        }
    }

    /// Whether output is waiting to be sent.
    pub(crate) fn has_pending_output(&self) -> bool {
        !self.output.is_empty() || !self.is_write_closed && self.tls().is_some_and(|tls| tls.wants_write())
    }

    /// Discards all output from now on. What the peer has sent can still be read.
    pub(crate) fn stop_writing(&mut self) {
        self.output.clear();
        self.is_write_closed = true;
    }

    /// Sends as much queued output as the socket accepts without blocking.
    pub(crate) fn try_flush(&mut self) -> io::Result<()> {
        while self.has_pending_output() {
            let stream = match &self.transport {
                Transport::Socket(stream) => stream,
                Transport::Pipe(pipe) => return pipe.try_write(&mut self.output),
            };
            if let Some(tls) = self.tls.as_mut().filter(|tls| tls.wants_write()) {
                match unless_blocked(tls.write_tls(&mut Socket(stream)))? {
                    Some(_) => continue,
                    None => return Ok(()),
                }
            }
            let mut slices = [IoSlice::new(&[]); SLICES];
            let filled = self
                .output
                .iter()
                .zip(&mut slices)
                .map(|(bytes, slice)| *slice = IoSlice::new(bytes))
                .count();
            let written = match &mut self.tls {
                Some(tls) => tls.writer().write_vectored(&slices[..filled]),
                None => stream.try_write_vectored(&slices[..filled]),
            };
            let mut sent = match unless_blocked(written)? {
                Some(0) => return Err(ErrorKind::WriteZero.into()),
                Some(sent) => sent,
                None => return Ok(()),
            };
            while let Some(first) = self.output.front_mut() {
                if sent < first.len() {
                    first.advance(sent);
                    break;
                }
                sent -= first.len();
                self.output.pop_front();
            }
        }
        Ok(())
    }

    /// Waits until all queued output is sent.
    pub(crate) async fn flush(&mut self) -> io::Result<()> {
        loop {
            self.try_flush()?;
            if !self.has_pending_output() {
                return Ok(());
            }
            self.ready(false).await?;
        }
    }

    /// Reads without blocking. Returns the byte count, 0 at end of stream, or `None` if no data is available.
    pub(crate) fn try_read(&mut self) -> io::Result<Option<usize>> {
        let Conn { transport, input, read_size, tls, .. } = self;
        let stream = match transport {
            Transport::Socket(stream) => &*stream,
            Transport::Pipe(pipe) => return Ok(pipe.try_read(input)),
        };
        let Some(tls) = tls else {
            if input.capacity() - input.len() < *read_size / 4 {
                input.reserve(*read_size);
            }
            let space = input.capacity() - input.len();
            let count = read_available(stream, space, || stream.try_read_buf(input))?;
            if count == Some(space) {
                *read_size = READ_CHUNK.min(*read_size * 4);
            }
            return Ok(count);
        };
        let (mut received, before) = ([0; READ_CHUNK], input.len());
        let Some(count) = read_available(stream, READ_CHUNK, || stream.try_read(&mut received))? else {
            return Ok(None);
        };
        let is_over = count == 0 || decrypt(tls, &received[..count], input)?;
        Ok(Some(input.len() - before).filter(|plaintext| *plaintext > 0 || is_over))
    }

    /// Waits for more input, and fails at end of stream. Queued output is sent meanwhile, because the peer may
    /// read no more of it until its replies are read. This is cancel-safe.
    pub(crate) async fn read(&mut self) -> io::Result<()> {
        loop {
            self.try_flush()?;
            self.ready(true).await?;
            match self.try_read()? {
                Some(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Some(_) => return Ok(()),
                None => {}
            }
        }
    }

    /// Reads the next complete message, which must be at most `longest` bytes.
    pub(crate) async fn message(&mut self, longest: usize) -> io::Result<Bytes> {
        loop {
            match packet::head(&self.input).map_err(garbage)? {
                Some((_, len)) if len > longest => return Err(garbage(InvalidMessage)),
                Some((_, len)) if len <= self.input.len() => return Ok(self.input.split_to(len).freeze()),
                _ => self.read().await?,
            }
        }
    }
}

fn garbage(garbage: InvalidMessage) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, garbage)
}
