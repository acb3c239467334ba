//! Maintains a lane's connection to one storage node. Dropping its [`ReadLink`] closes the connection and fails
//! the outstanding calls.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io::{ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::rc::Rc;

use bytes::BytesMut;
use sextant_redo::frame::{self, Frame};
use sextant_redo::statement::request_id;
use sextant_redo::wire::{Reply, Request, SegmentError};
use sextant_redo::{FeatureLevel, StatementId};
use tokio::sync::{Notify, oneshot};

use super::copies::pages_read;
use super::lane::Lane;
use crate::calls::{self, CallError, LinkOwner};
use crate::host::{Connection, Moment};

/// A request that waits for its reply.
struct Call {
    reply: oneshot::Sender<Reply>,
    sent: Moment,
    pages: usize,
}

#[derive(Default)]
pub(super) struct ReadLink {
    /// The requests that are not written yet. Reads come in bursts, which then share a write.
    out: Vec<u8>,
    calls: BTreeMap<u64, Call>,
    want_write: Rc<Notify>,
    closed: Rc<Notify>,
    /// Whether the handshake has completed.
    is_ready: bool,
    /// The node's feature level, from its last frame.
    level: FeatureLevel,
    frames: u64,
    /// The number of checks since the last frame that found calls outstanding.
    silent_checks: u32,
}

impl ReadLink {
    /// Whether the node can be sent requests that need `level`.
    pub(super) fn serves(&self, level: FeatureLevel) -> bool {
        self.is_ready && self.level >= level
    }
}

impl Drop for ReadLink {
    fn drop(&mut self) {
        self.closed.notify_one();
    }
}

impl LinkOwner for Lane {
    fn wanted_address(&self, node: usize) -> Option<SocketAddr> {
        let core = self.core.borrow();
        core.nodes[node].is_wanted.then_some(core.nodes[node].route.addr)
    }

    async fn serve_link(self: &Rc<Self>, node: usize, connection: Rc<dyn Connection>) -> String {
        let link = ReadLink::default();
        let (want_write, closed) = (Rc::clone(&link.want_write), Rc::clone(&link.closed));
        self.core.borrow_mut().nodes[node].link = Some(link);
        tokio::select! {
            biased;
            () = closed.notified() => "the connection was closed".to_owned(),
            ended = self.write_requests(node, &*connection, &want_write) => ended,
            ended = self.read_replies(node, &*connection) => ended,
            ended = self.introduce(node) => ended,
        }
    }

    fn link_down(&self, node: usize, why: String) -> u64 {
        let mut core = self.core.borrow_mut();
        let Some(link) = core.nodes[node].link.take() else { return 0 };
        if link.is_ready && self.setup.lost.reason().is_none() {
            let (node, addr) = (core.nodes[node].route.id, core.nodes[node].route.addr);
            tracing::warn!(%node, %addr, why, "lost the connection for page reads to a storage node");
        }
        link.frames
    }
}

impl Lane {
    /// Keeps a node connected while it is wanted.
    pub(super) async fn run_link(self: Rc<Self>, node: usize) {
        calls::stay_connected(&self, node, &*self.host, self.setup.tuning.call_timeout, &self.nodes_set)
            .await;
        self.core.borrow_mut().nodes[node].has_task = false;
    }

    async fn introduce(&self, node: usize) -> String {
        let (cluster, id) = (self.setup.cluster, self.core.borrow().nodes[node].route.id);
        if let Err(why) = calls::check_hello(cluster, id, self.call(node, &calls::hello(cluster, id)).await) {
            return why;
        }
        self.core.borrow_mut().nodes[node].link.iter_mut().for_each(|link| link.is_ready = true);
        self.connected.notify_waiters();
        std::future::pending().await
    }

    async fn write_requests(&self, node: usize, connection: &dyn Connection, want_write: &Notify) -> String {
        loop {
            want_write.notified().await;
            if let Err(error) = poll_fn(|context| connection.poll_writable(context)).await {
                return error.to_string();
            }
            let mut core = self.core.borrow_mut();
            let Some(link) = core.nodes[node].link.as_mut().filter(|link| !link.out.is_empty()) else {
                continue;
            };
            let written = match connection.try_write(&[IoSlice::new(&link.out)]) {
                Ok(written) => written,
                Err(error) if error.kind() == ErrorKind::WouldBlock => 0,
                Err(error) => return error.to_string(),
            };
            link.out.drain(..written);
            if !link.out.is_empty() {
                want_write.notify_one();
            }
        }
    }

    async fn read_replies(&self, node: usize, connection: &dyn Connection) -> String {
        let mut buffer = BytesMut::new();
        loop {
            if let Err(why) =
                calls::receive(connection, &mut buffer, |frame| self.on_frame(node, frame)).await
            {
                return why;
            }
        }
    }

    fn on_frame(&self, node: usize, frame: &Frame) -> Result<(), String> {
        let reply = Reply::decode(frame.kind, &frame.payload).map_err(calls::unreadable)?;
        if let Reply::Error(error) = &reply {
            self.report_refusal(error);
        }
        let mut core = self.core.borrow_mut();
        let node = &mut core.nodes[node];
        let Some(link) = &mut node.link else { return Ok(()) };
        (link.level, link.frames, link.silent_checks) = (frame.level, link.frames + 1, 0);
        // A report of the node's room answers no call.
        if !matches!(reply, Reply::Room { .. })
            && let Some(call) = link.calls.remove(&frame.request)
        {
            if call.pages > 0 {
                node.record_read_latency(self.since(call.sent), call.pages);
            }
            // Sending fails if another copy has answered a hedged read.
            let _ = call.reply.send(reply);
        }
        Ok(())
    }

    /// Tells a writer's driver if a node knows a newer writer or membership.
    fn report_refusal(&self, error: &SegmentError) {
        let Some(refusals) = &self.setup.refusals else { return };
        let is_fenced =
            matches!(error, SegmentError::Fenced { current } if *current > self.routes.read().epoch);
        self.core.borrow_mut().is_fenced |= is_fenced;
        if is_fenced || matches!(error, SegmentError::StaleMembership { .. }) {
            // An error only means that the driver has stopped.
            let _ = refusals.send(error.clone());
        }
    }

    /// Closes the connections that have outstanding calls but receive nothing. Call it once a second.
    pub(super) fn close_silent_links(&self) {
        for node in &mut self.core.borrow_mut().nodes {
            let Some(link) = &mut node.link else { continue };
            link.silent_checks += u32::from(link.is_ready && !link.calls.is_empty());
            if link.silent_checks > self.setup.tuning.stalled_ticks {
                tracing::warn!(node = %node.route.id, "a storage node stopped responding to page reads; reconnecting");
                node.link = None;
            }
        }
    }

    /// Sends a request, tagged with a statement ID for the node's log, and returns the receiver for its reply.
    pub(super) fn start_call_for(
        &self,
        statement: Option<StatementId>,
        node: usize,
        request: &Request,
    ) -> Result<oneshot::Receiver<Reply>, CallError> {
        let mut core = self.core.borrow_mut();
        let (id, is_fenced) = (request_id(statement, core.next_request), core.is_fenced);
        core.next_request = core.next_request.wrapping_add(1);
        // The connection may have been replaced since the caller chose this node.
        let link = core.nodes[node]
            .link
            .as_mut()
            .filter(|link| link.is_ready || matches!(request, Request::Hello { .. }));
        let link = link.filter(|_| !is_fenced).ok_or(CallError::Down)?;
        frame::encode(&mut link.out, request.kind(), id, &request.payload());
        let (reply, wait) = oneshot::channel();
        link.calls.insert(id, Call { reply, sent: self.host.now(), pages: pages_read(request) });
        link.want_write.notify_one();
        Ok(wait)
    }

    /// Sends a request and waits for the reply. An error reply is returned as `Err`.
    pub(super) async fn call(&self, node: usize, request: &Request) -> Result<Reply, CallError> {
        let reply = self.start_call_for(None, node, request)?;
        let limit = self.setup.tuning.call_timeout;
        let answer = calls::await_reply(&*self.host, limit, reply).await;
        if matches!(answer, Err(CallError::TimedOut)) && !matches!(request, Request::Hello { .. }) {
            self.core.borrow_mut().nodes[node].record_read_latency(limit, 1);
        }
        answer
    }
}
