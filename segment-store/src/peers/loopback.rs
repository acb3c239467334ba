//! The node's connection to itself. Data that gossip and repair fetch from peers takes the normal request path: it is admitted,
//! written to the log, and acknowledged once durable.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use sextant_redo::wire::{Reply, Request, SegmentError};
use tokio::sync::oneshot;

use crate::admission::Admission;
use crate::core::{DeferredReply, Entry, ReplyAddress};
use crate::server::ReplySink;

/// The loopback's connection ID, which the listener never assigns.
const CONNECTION: u64 = u64::MAX;

/// Sends requests to the local node and awaits the replies.
pub(crate) struct Loopback {
    admission: Rc<Admission>,
    replies: Rc<Pending>,
}

/// Requests that were not answered yet.
#[derive(Debug, Default)]
struct Pending {
    waiting: RefCell<BTreeMap<u64, oneshot::Sender<Reply>>>,
    next: Cell<u64>,
}

/// A request that awaits its reply. Dropping this guard removes the request from [`Pending`]. Otherwise
/// entries would pile up, because an append can be delayed for hours and is resent every second.
struct Waiting {
    request: u64,
    reply: oneshot::Receiver<Reply>,
    of: Weak<Pending>,
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if let Some(of) = self.of.upgrade() {
            of.waiting.borrow_mut().remove(&self.request);
        }
    }
}

impl Waiting {
    fn begin(of: &Rc<Pending>) -> Waiting {
        let request = of.next.get();
        of.next.set(request + 1);
        let (sender, reply) = oneshot::channel();
        of.waiting.borrow_mut().insert(request, sender);
        Waiting { request, reply, of: Rc::downgrade(of) }
    }

    fn ticket(&self) -> ReplyAddress {
        ReplyAddress { connection: CONNECTION, request: self.request }
    }

    async fn answered(mut self) -> Result<Reply, SegmentError> {
        match (&mut self.reply).await {
            Ok(Reply::Error(error)) => Err(error),
            Ok(reply) => Ok(reply),
            Err(_) => Err(SegmentError::Stopping { what: "the node is shutting down".into() }),
        }
    }
}

impl Loopback {
    pub(crate) fn connect(admission: Rc<Admission>) -> Loopback {
        let replies = Rc::new(Pending::default());
        admission.replies.open(CONNECTION, replies.clone());
        Loopback { admission, replies }
    }

    /// Sends the node a request. It is admitted before the returned future is first polled.
    pub(crate) fn send_request(
        &self,
        request: Request,
    ) -> impl Future<Output = Result<Reply, SegmentError>> + use<> {
        let waiting = Waiting::begin(&self.replies);
        self.admission.on_request(waiting.ticket(), request);
        waiting.answered()
    }

    /// Writes a log entry that has no corresponding request, and resolves when it is durable.
    pub(crate) fn write(&self, entry: Entry) -> impl Future<Output = Result<Reply, SegmentError>> + use<> {
        let (waiting, answer) = (Waiting::begin(&self.replies), DeferredReply::State(entry.segment()));
        self.admission.queue.push(Some(entry), Some((waiting.ticket(), answer)));
        waiting.answered()
    }
}

impl ReplySink for Pending {
    fn push(&self, request: u64, reply: &Reply) {
        if let Some(waiting) = self.waiting.borrow_mut().remove(&request) {
            // Sending fails only if the caller has stopped waiting.
            let _ = waiting.send(reply.clone());
        }
    }

    fn flush(&self) {}
}
