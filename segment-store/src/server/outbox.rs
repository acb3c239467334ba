//! The send buffer of one connection. Replies are gathered in memory and sent with one system call if the socket accepts them, and
//! a background task sends the rest when it can. That task also performs deferred flushes. It runs after the other tasks woken in
//! the same event loop iteration, so pages whose reads completed together are sent together.
//!
//! The images of a multi-page read are not copied into the buffer, but sent directly from their disk read buffers.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;
use std::io::IoSlice;

use bytes::{Buf, Bytes};
use sextant_node::cluster_transport::WriteHalf;
use sextant_redo::frame;
use sextant_redo::wire::round::AckBuilder;
use sextant_redo::wire::{PageResult, Reply};
use tokio::sync::Notify;

use super::ReplySink;

/// The node stops reading from a peer while more than this many reply bytes are waiting for it.
const HIGH_WATER: usize = 16 << 20;

/// The maximum number of buffers in one vectored write.
const PARTS_AT_ONCE: usize = 128;

/// The unsent data of a connection: first `parts`, then `gathered`.
#[derive(Debug, Default)]
struct Waiting {
    parts: VecDeque<Bytes>,
    parts_bytes: usize,
    gathered: Vec<u8>,
    /// The number of bytes of `gathered` that have been sent.
    sent: usize,
    /// The acknowledgements that follow `gathered`, if the peer takes several in a frame.
    acks: Option<AckBuilder>,
}

impl Waiting {
    fn len(&self) -> usize {
        self.parts_bytes + self.gathered.len() - self.sent
    }

    /// Appends images to the unsent data without copying them.
    fn push_images<'a>(&mut self, images: impl Iterator<Item = &'a Bytes>) {
        let mut gathered = Bytes::from(std::mem::take(&mut self.gathered));
        gathered.advance(std::mem::take(&mut self.sent));
        for part in std::iter::once(gathered).chain(images.cloned()) {
            self.parts_bytes += part.len();
            self.parts.push_back(part);
        }
    }

    /// Makes one non-blocking write and returns the number of bytes sent.
    fn send(&mut self, socket: &WriteHalf) -> io::Result<usize> {
        if self.parts.is_empty() {
            let sent = socket.try_write(&self.gathered[self.sent..])?;
            self.sent += sent;
            return Ok(sent);
        }
        let parts: Vec<IoSlice<'_>> =
            self.parts.iter().take(PARTS_AT_ONCE).map(|part| IoSlice::new(part)).collect();
        let sent = socket.try_write_vectored(&parts)?;
        self.parts_bytes -= sent;
        let mut left = sent;
        while let Some(part) = self.parts.front_mut() {
            if left < part.len() {
                part.advance(left);
                break;
            }
            left -= part.len();
            self.parts.pop_front();
        }
        Ok(sent)
    }
}

/// The send side of a connection, with its buffered replies.
#[derive(Debug)]
pub(crate) struct Outbox {
    socket: WriteHalf,
    waiting: RefCell<Waiting>,
    /// Notified when the background task has data to send.
    left: Notify,
    drained: Notify,
    closed: Cell<bool>,
}

impl Outbox {
    pub(crate) fn new(socket: WriteHalf) -> Outbox {
        Outbox {
            socket,
            waiting: RefCell::default(),
            left: Notify::new(),
            drained: Notify::new(),
            closed: Cell::new(false),
        }
    }

    /// Combines acknowledgements into one frame from now on. A peer that sends rounds understands that.
    pub(crate) fn combine_acks(&self) {
        self.waiting.borrow_mut().acks.get_or_insert_default();
    }

    /// Sends as much as possible without blocking. Returns true if everything was sent.
    fn try_send(&self) -> io::Result<bool> {
        let mut waiting = self.waiting.borrow_mut();
        if let Waiting { acks: Some(acks), gathered, .. } = &mut *waiting {
            acks.finish(gathered);
        }
        while waiting.len() > 0 {
            match waiting.send(&self.socket) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
        waiting.gathered.clear();
        // Shrink the buffer, so that one large reply does not hold its memory forever.
        waiting.gathered.shrink_to(1 << 20);
        waiting.sent = 0;
        self.drained.notify_one();
        Ok(true)
    }

    /// Sends deferred and leftover data until the connection is closed.
    pub(crate) async fn send_remaining(&self) {
        while !self.closed.get() {
            self.left.notified().await;
            while !self.closed.get() {
                match self.try_send() {
                    Ok(true) => break,
                    Ok(false) if self.socket.writable().await.is_ok() => {}
                    _ => self.close(),
                }
            }
        }
    }

    /// Resolves when the unsent data is small enough to accept more requests.
    pub(crate) async fn room(&self) {
        while !self.closed.get() && self.waiting.borrow().len() > HIGH_WATER {
            self.drained.notified().await;
        }
    }

    /// Stops sending on this connection.
    pub(crate) fn close(&self) {
        self.closed.set(true);
        self.left.notify_one();
        self.drained.notify_one();
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.get()
    }
}

impl ReplySink for Outbox {
    fn push(&self, request: u64, reply: &Reply) {
        let mut waiting = self.waiting.borrow_mut();
        let Waiting { acks, gathered, .. } = &mut *waiting;
        if acks.as_mut().is_some_and(|acks| acks.collect(gathered, request, reply)) {
            return;
        }
        match reply {
            Reply::Page { image } => frame::encode(gathered, reply.kind(), request, image),
            Reply::PageResults(results) => {
                let (head, images) = (PageResult::encode_header(results), PageResult::images(results));
                let count = images.clone().count() as u8;
                gathered.extend_from_slice(&frame::header_for_pages(reply.kind(), request, &head, count));
                gathered.extend_from_slice(&head);
                if count > 0 {
                    waiting.push_images(images);
                }
            }
            reply => frame::encode(gathered, reply.kind(), request, &reply.payload()),
        }
    }

    /// Sends as much as the socket accepts without blocking.
    fn flush(&self) {
        match self.try_send() {
            Ok(true) => {}
            Ok(false) => self.left.notify_one(),
            Err(_) => self.close(),
        }
    }

    fn flush_soon(&self) {
        self.left.notify_one();
    }
}
