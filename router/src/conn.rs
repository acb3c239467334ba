//! A non-blocking socket with input and output buffers. The client side and the engine side of a session each have one, so a
//! client that sends while its engine replies cannot deadlock the session.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, IoSlice};

use bytes::{Buf, Bytes, BytesMut};
use tokio::net::TcpStream;

use crate::packet::{self, InvalidMessage};

/// Buffer space reserved for a read, in bytes.
const READ_CHUNK: usize = 16 * 1024;
/// Maximum number of buffers in one vectored write.
const SLICES: usize = 16;

/// A buffered, non-blocking connection to a client or an engine.
#[derive(Debug)]
pub(crate) struct Conn {
    pub(crate) stream: TcpStream,
    /// Bytes received but not yet consumed.
    pub(crate) input: BytesMut,
    output: VecDeque<Bytes>,
}

impl Conn {
    pub(crate) fn new(stream: TcpStream) -> Conn {
        Conn { stream, input: BytesMut::new(), output: VecDeque::new() }
    }

    /// Appends `bytes` to the output queue.
    pub(crate) fn send(&mut self, bytes: Bytes) {
        if !bytes.is_empty() {
            self.output.push_back(bytes);
        }
    }

    /// Whether output is waiting to be sent.
    pub(crate) fn has_pending_output(&self) -> bool {
        !self.output.is_empty()
    }

    /// Sends as much queued output as the socket accepts without blocking.
    pub(crate) fn try_flush(&mut self) -> io::Result<()> {
        while !self.output.is_empty() {
            let mut slices = [IoSlice::new(&[]); SLICES];
            let filled = self
                .output
                .iter()
                .zip(&mut slices)
                .map(|(bytes, slice)| *slice = IoSlice::new(bytes))
                .count();
            let mut sent = match self.stream.try_write_vectored(&slices[..filled]) {
                Ok(sent) => sent,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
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
            self.stream.writable().await?;
        }
    }

    /// Reads without blocking. Returns the byte count, 0 at end of stream, or `None` if no data is available.
    pub(crate) fn try_read(&mut self) -> io::Result<Option<usize>> {
        if self.input.capacity() - self.input.len() < READ_CHUNK / 4 {
            self.input.reserve(READ_CHUNK);
        }
        match self.stream.try_read_buf(&mut self.input) {
            Ok(read) => Ok(Some(read)),
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Waits for more input, and fails at end of stream. This is cancel-safe.
    pub(crate) async fn read(&mut self) -> io::Result<()> {
        loop {
            self.stream.readable().await?;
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
