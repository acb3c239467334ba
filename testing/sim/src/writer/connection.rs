//! A writer's end of a simulated connection, which converts between the driver's bytes and the simulated
//! network's messages.

use std::cell::{Cell, RefCell};
use std::io::{self, ErrorKind, IoSlice};
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use bytes::{BufMut, BytesMut};
use sextant_redo::FeatureLevel;
use sextant_redo::frame::{self, Frame};
use sextant_redo::wire::round::{AckBuilder, KIND_ROUND, decode_round};
use sextant_redo::wire::{Reply, Request};
use sextant_volume::host::Connection;

use super::machine::Sent;
use crate::stats::DriverStats;

/// The send buffer size. It is small so that the driver encounters a full buffer and partial writes.
const BUFFER: usize = 64 << 10;
/// On one in this many connections, the node claims to run a build without frames for rounds.
const OLDER_EVERY: u64 = 13;

/// A writer's end of a simulated connection.
pub(super) struct Link {
    number: u64,
    sent: Rc<RefCell<Vec<Sent>>>,
    stats: Rc<RefCell<DriverStats>>,
    level: FeatureLevel,
    /// Set once the driver has sent a round.
    acks: RefCell<Option<AckBuilder>>,
    /// Bytes received but not yet read.
    received: RefCell<BytesMut>,
    /// Bytes written that do not form a complete frame yet.
    written: RefCell<BytesMut>,
    /// The number of bytes in flight.
    waiting: Cell<usize>,
    is_reset: Cell<bool>,
    reader: RefCell<Option<Waker>>,
    writer: RefCell<Option<Waker>>,
}

impl Link {
    pub(super) fn new(number: u64, sent: Rc<RefCell<Vec<Sent>>>, stats: Rc<RefCell<DriverStats>>) -> Link {
        let is_older = number.is_multiple_of(OLDER_EVERY);
        Link {
            number,
            sent,
            stats,
            level: if is_older { FeatureLevel::DISASTER_RECOVERY } else { FeatureLevel::CURRENT },
            acks: RefCell::default(),
            received: RefCell::default(),
            written: RefCell::default(),
            waiting: Cell::new(0),
            is_reset: Cell::new(false),
            reader: RefCell::default(),
            writer: RefCell::default(),
        }
    }

    pub(super) fn receive(&self, id: u64, reply: &Reply) {
        let (mut frames, mut acks) = (Vec::new(), self.acks.borrow_mut());
        if !acks.as_mut().is_some_and(|acks| acks.collect(&mut frames, id, reply)) {
            frame::encode_with_level(self.level, &mut frames, reply.kind(), id, &reply.payload());
        }
        acks.iter_mut().for_each(|acks| acks.finish(&mut frames));
        self.received.borrow_mut().put_slice(&frames);
        wake(&self.reader);
    }

    pub(super) fn reset(&self) {
        self.is_reset.set(true);
        wake(&self.reader);
        wake(&self.writer);
    }

    /// Frees `bytes` of the send buffer. Returns whether a task was waiting for space.
    pub(super) fn delivered(&self, bytes: usize) -> bool {
        self.waiting.set(self.waiting.get().saturating_sub(bytes));
        wake(&self.writer)
    }

    fn check(&self) -> io::Result<()> {
        if self.is_reset.get() { Err(ErrorKind::ConnectionReset.into()) } else { Ok(()) }
    }

    /// Passes all complete frames to the network.
    fn send_whole_frames(&self) {
        let mut written = self.written.borrow_mut();
        while let Some(frame) = frame::decode(&mut written).expect("the driver writes frames") {
            let mut bytes = frame::FRAME_HEADER_SIZE + frame.payload.len();
            self.waiting.set(self.waiting.get() + bytes);
            for (id, request) in self.requests_in(&frame) {
                let bytes = std::mem::take(&mut bytes);
                self.sent.borrow_mut().push(Sent::Frame { link: self.number, id, request, bytes });
            }
        }
    }

    /// Decodes a frame as a node does. The batches of a round then travel singly, so that faults can part them.
    fn requests_in(&self, frame: &Frame) -> Vec<(u64, Request)> {
        if frame.kind != KIND_ROUND || self.level < FeatureLevel::LARGE_VOLUMES {
            let request = Request::decode(frame.kind, &frame.payload).expect("the node knows the request");
            return vec![(frame.request, request)];
        }
        self.acks.borrow_mut().get_or_insert_default();
        let (appends, mut stats) = (decode_round(frame).expect("a valid round"), self.stats.borrow_mut());
        let log_bytes: usize = appends.iter().map(|(_, append)| append.batch.len()).sum();
        stats.shared_frames += u64::from(appends.len() > 1);
        stats.compressed_frames += u64::from(log_bytes > frame.payload.len());
        appends.into_iter().map(|(id, append)| (id, Request::Append(append))).collect()
    }
}

fn wake(waker: &RefCell<Option<Waker>>) -> bool {
    let waker = waker.borrow_mut().take();
    waker.inspect(Waker::wake_by_ref).is_some()
}

fn wait(waker: &RefCell<Option<Waker>>, context: &Context<'_>) -> Poll<io::Result<()>> {
    waker.replace(Some(context.waker().clone()));
    Poll::Pending
}

impl Connection for Link {
    fn poll_readable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_reset.get() || !self.received.borrow().is_empty() {
            return Poll::Ready(Ok(()));
        }
        wait(&self.reader, context)
    }

    fn try_read(&self, buffer: &mut BytesMut) -> io::Result<usize> {
        let mut received = self.received.borrow_mut();
        if received.is_empty() {
            self.check()?;
            return Err(ErrorKind::WouldBlock.into());
        }
        let len = received.len().min(buffer.capacity() - buffer.len());
        buffer.put_slice(&received.split_to(len));
        Ok(len)
    }

    fn poll_writable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_reset.get() || self.waiting.get() < BUFFER {
            return Poll::Ready(Ok(()));
        }
        wait(&self.writer, context)
    }

    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        self.check()?;
        let mut room = BUFFER.saturating_sub(self.waiting.get());
        if room == 0 {
            return Err(ErrorKind::WouldBlock.into());
        }
        let mut taken = 0;
        for part in parts {
            let len = part.len().min(room);
            self.written.borrow_mut().put_slice(&part[..len]);
            (room, taken) = (room - len, taken + len);
        }
        self.send_whole_frames();
        Ok(taken)
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.sent.borrow_mut().push(Sent::Close { link: self.number });
    }
}
