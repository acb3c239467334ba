//! A connection within the process, between a session and the task that serves its client over HTTP or WebSocket.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;

/// How much one direction holds before its writer must wait.
const CAPACITY: usize = 64 << 10;

#[derive(Debug, Default)]
struct Direction {
    chunks: VecDeque<Bytes>,
    bytes: usize,
    /// Whether either end has been dropped.
    is_closed: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

/// One end of the connection. The other end reads all that was written before it sees the end of the stream.
#[derive(Debug)]
pub(crate) struct Pipe {
    incoming: Arc<Mutex<Direction>>,
    outgoing: Arc<Mutex<Direction>>,
}

impl Drop for Pipe {
    fn drop(&mut self) {
        for mut direction in [self.incoming.lock(), self.outgoing.lock()] {
            direction.is_closed = true;
            [direction.reader.take(), direction.writer.take()].into_iter().flatten().for_each(Waker::wake);
        }
    }
}

impl Pipe {
    pub(crate) fn pair() -> (Pipe, Pipe) {
        let (one, other): (Arc<_>, Arc<_>) = Default::default();
        (
            Pipe { incoming: Arc::clone(&one), outgoing: Arc::clone(&other) },
            Pipe { incoming: other, outgoing: one },
        )
    }

    pub(crate) fn poll_read_ready(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut incoming = self.incoming.lock();
        if incoming.bytes > 0 || incoming.is_closed {
            return Poll::Ready(());
        }
        incoming.reader = Some(cx.waker().clone());
        Poll::Pending
    }

    pub(crate) fn poll_write_ready(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut outgoing = self.outgoing.lock();
        if outgoing.bytes < CAPACITY || outgoing.is_closed {
            return Poll::Ready(());
        }
        outgoing.writer = Some(cx.waker().clone());
        Poll::Pending
    }

    /// Appends all waiting bytes to `input`. Returns their number, 0 at the end of the stream, or `None` if there are none yet.
    pub(crate) fn try_read(&self, input: &mut BytesMut) -> Option<usize> {
        let mut incoming = self.incoming.lock();
        let count = std::mem::take(&mut incoming.bytes);
        input.reserve(count);
        incoming.chunks.drain(..).for_each(|chunk| input.extend_from_slice(&chunk));
        incoming.writer.take().into_iter().for_each(Waker::wake);
        (count > 0 || incoming.is_closed).then_some(count)
    }

    /// Moves as much of `output` as fits.
    pub(crate) fn try_write(&self, output: &mut VecDeque<Bytes>) -> io::Result<()> {
        let mut outgoing = self.outgoing.lock();
        if outgoing.is_closed {
            return Err(ErrorKind::BrokenPipe.into());
        }
        while outgoing.bytes < CAPACITY
            && let Some(mut first) = output.pop_front()
        {
            if first.len() > CAPACITY {
                output.push_front(first.split_off(CAPACITY));
            }
            outgoing.bytes += first.len();
            outgoing.chunks.push_back(first);
        }
        outgoing.reader.take().into_iter().for_each(Waker::wake);
        Ok(())
    }

    /// Waits for bytes, and appends them to `input`. Returns false at the end of the stream.
    pub(crate) async fn read(&self, input: &mut BytesMut) -> bool {
        std::future::poll_fn(|cx| self.poll_read_ready(cx)).await;
        self.try_read(input) != Some(0)
    }

    pub(crate) async fn write(&self, bytes: Bytes) -> io::Result<()> {
        let mut output = VecDeque::from([bytes]);
        while !output.is_empty() {
            std::future::poll_fn(|cx| self.poll_write_ready(cx)).await;
            self.try_write(&mut output)?;
        }
        Ok(())
    }
}
