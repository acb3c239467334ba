//! Maintains one connection per storage node: connects, performs the handshake, reads, writes when the socket has room, and
//! reconnects after a failure. All requests but page reads share the connection, and are distinguished by ID.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use sextant_redo::frame::{self, Frame};
use sextant_redo::statement::request_id;
use sextant_redo::wire::round::{KIND_ACKS, batch_group, decode_acks};
use sextant_redo::wire::{Append, Reply, Request, SegmentError};
use tokio::sync::{Notify, oneshot};

use super::Driver;
use super::state::Link;
use crate::VolumeError;
use crate::calls::{self, CallError, LinkOwner};
use crate::host::Connection;
use crate::recovery::SegmentIndex;

/// The pause before resynchronizing a segment that rejected a batch.
const REFUSED_PAUSE: Duration = Duration::from_millis(200);
/// When a node has more outstanding requests than this, further requests are coalesced into one write.
const CALLS_FEW: usize = 16;

impl LinkOwner for Driver {
    fn wanted_address(&self, node: usize) -> Option<SocketAddr> {
        let core = self.core.borrow();
        (!core.stopped && core.nodes[node].is_used).then_some(core.nodes[node].addr)
    }

    async fn serve_link(self: &Rc<Self>, node: usize, connection: Rc<dyn Connection>) -> String {
        if self.core.borrow().nodes[node].generation > 0 {
            self.core.borrow().nodes[node].counters.reconnects.inc();
        }
        let want_write = Rc::new(Notify::new());
        let link = Link::new(Rc::clone(&connection), Rc::clone(&want_write));
        self.core.borrow_mut().nodes[node].connect(link);
        tokio::select! {
            biased;
            ended = self.read_frames(node, &*connection) => ended,
            ended = self.write_more(node, &*connection, &want_write) => ended,
            ended = self.introduce(node) => ended,
        }
    }

    fn link_down(&self, node: usize, why: String) -> u64 {
        let mut core = self.core.borrow_mut();
        let state = &mut core.nodes[node];
        let (was_ready, frames) = state.link.take().map_or((false, 0), |l| (l.ready, l.frames_received));
        state.dirty.clear();
        if was_ready && self.lost.reason().is_none() {
            tracing::warn!(node = %state.id, addr = %state.addr, why, "lost the connection to a storage node");
        }
        state.last_error = Some(why);
        for at in core.places_on(node) {
            core.mark_not_live(at);
            core.member(at).queued = false;
        }
        drop(core);
        self.publish_routes();
        self.changed.notify_waiters();
        frames
    }
}

impl Driver {
    /// Keeps a node connected while the driver runs and the node hosts a member.
    pub(crate) async fn run_link(self: Rc<Self>, node: usize) {
        calls::stay_connected(&self, node, &*self.host, self.setup.tuning.call_timeout, &Notify::new()).await;
        self.core.borrow_mut().nodes[node].linked = false;
    }

    async fn introduce(self: &Rc<Self>, node: usize) -> String {
        let id = self.core.borrow().nodes[node].id;
        let cluster = self.setup.cluster;
        if let Err(why) = calls::check_hello(cluster, id, self.call(node, &calls::hello(cluster, id)).await) {
            return why;
        }
        self.publish_nodes();
        {
            let mut core = self.core.borrow_mut();
            core.nodes[node].last_error = None;
            if let Some(link) = &mut core.nodes[node].link {
                link.ready = true;
            }
        }
        self.changed.notify_waiters();
        if self.is_serving() {
            let places = self.core.borrow().places_on(node);
            self.spawn_joins(places);
        }
        self.vouch_for(node).await;
        std::future::pending().await
    }

    async fn read_frames(self: &Rc<Self>, node: usize, connection: &dyn Connection) -> String {
        let mut buffer = BytesMut::new();
        loop {
            if let Err(why) =
                calls::receive(connection, &mut buffer, |frame| self.on_frame(node, frame)).await
            {
                return why;
            }
            self.publish_points();
        }
    }

    async fn write_more(&self, node: usize, connection: &dyn Connection, want_write: &Notify) -> String {
        loop {
            want_write.notified().await;
            if let Err(error) = poll_fn(|context| connection.poll_writable(context)).await {
                return error.to_string();
            }
            let mut core = self.core.borrow_mut();
            if core.nodes[node].link.as_ref().is_none_or(|l| l.broken) {
                return core.nodes[node]
                    .last_error
                    .clone()
                    .unwrap_or_else(|| "the connection broke".to_owned());
            }
            core.flush(node);
        }
    }

    fn on_frame(self: &Rc<Self>, node: usize, frame: &Frame) -> Result<(), String> {
        if frame.kind == KIND_ACKS {
            let (acks, mut core) =
                (decode_acks(&frame.payload).map_err(calls::unreadable)?, self.core.borrow_mut());
            core.nodes[node].link.iter_mut().for_each(|link| link.frames_received += 1);
            return acks.into_iter().try_for_each(|(segment, scl)| core.on_appended(node, segment, scl));
        }
        let reply = Reply::decode(frame.kind, &frame.payload).map_err(calls::unreadable)?;
        if let Some(link) = &mut self.core.borrow_mut().nodes[node].link {
            link.level = frame.level;
            link.is_vouched |= matches!(reply, Reply::Vouched(true));
        }
        if let Reply::Room { bytes } = reply {
            self.on_room(node, bytes);
            return Ok(());
        }
        let call = self.core.borrow_mut().take_call(node, frame.request);
        match &reply {
            Reply::Appended { segment, scl } => self.core.borrow_mut().on_appended(node, *segment, *scl)?,
            Reply::Error(SegmentError::Fenced { current }) if *current > self.epoch.get() => {
                self.lose(VolumeError::Fenced { ours: self.epoch.get(), current: *current });
            }
            Reply::Error(error) => {
                if matches!(error, SegmentError::StaleMembership { .. }) {
                    // Ignore a rejection of a request that an earlier attempt to open the volume sent.
                    let concerns_us = call.as_ref().is_some_and(|call| !call.is_closed());
                    self.outdated.set(self.outdated.get() || concerns_us);
                    self.ask_members.notify_one();
                }
                self.on_refused(node, frame.request, error);
            }
            _ => {}
        }
        if let Some(call) = call {
            // Sending fails if the caller has stopped waiting.
            let _ = call.send(reply);
        }
        Ok(())
    }

    /// Handles a rejected batch. After a pause, the driver asks the segment for its state and resynchronizes
    /// it.
    fn on_refused(self: &Rc<Self>, node: usize, request: u64, error: &SegmentError) {
        let Some(group) = batch_group(request).map(|pg| pg.0 as usize) else { return };
        let mut core = self.core.borrow_mut();
        let Some(member) = core.groups.get(group).and_then(|group| group.member_on(node)) else { return };
        let at = SegmentIndex { group, member };
        if std::mem::take(&mut core.member(at).live) {
            tracing::warn!(node = %core.nodes[node].id, group, %error, "a segment rejected a batch; resynchronizing it");
            core.nodes[node].last_error = Some(error.to_string());
            core.mark_not_live(at);
            core.member(at).refused = true;
            // If a page read has overtaken the batch with an epoch that is known here, nothing needs time.
            let known = core.groups[group].membership.epoch();
            let is_overtaken =
                matches!(error, SegmentError::StaleMembership { current } if *current <= known);
            let pause = if is_overtaken { Duration::ZERO } else { REFUSED_PAUSE };
            let driver = Rc::clone(self);
            self.host.spawn(Box::pin(async move {
                driver.host.sleep(pause).await;
                driver.spawn_join(at);
            }));
        }
    }

    /// Sends a request and returns the receiver for its reply.
    pub(crate) fn start_call(
        &self,
        node: usize,
        request: &Request,
    ) -> Result<oneshot::Receiver<Reply>, CallError> {
        self.send_frame(node, request.kind(), &request.payload(), Bytes::new())
    }

    fn send_frame(
        &self,
        node: usize,
        kind: u8,
        head: &[u8],
        body: Bytes,
    ) -> Result<oneshot::Receiver<Reply>, CallError> {
        let mut core = self.core.borrow_mut();
        let id = request_id(None, core.next_request);
        core.next_request = core.next_request.wrapping_add(1);
        let link = core.nodes[node].link.as_mut().filter(|l| !l.broken).ok_or(CallError::Down)?;
        link.push_frame([&frame::header(kind, id, &[head, &body]), head], body);
        let (reply, wait) = oneshot::channel();
        link.calls.insert(id, reply);
        if link.calls.len() > CALLS_FEW {
            // Let the write task coalesce the requests, because those to all of a node's segments come in bursts.
            link.want_write.notify_one();
        } else {
            core.flush(node);
        }
        Ok(wait)
    }

    /// Sends a request and waits for the reply. An error reply is returned as `Err`.
    pub(crate) async fn call(&self, node: usize, request: &Request) -> Result<Reply, CallError> {
        self.await_reply(self.start_call(node, request)?).await
    }

    /// Appends a batch outside the regular stream of new batches, and waits for the reply.
    pub(crate) async fn call_append(&self, at: SegmentIndex, batch: Bytes) -> Result<Reply, CallError> {
        self.await_reply(self.start_append(at, batch)?).await
    }

    /// Sends a batch outside the regular stream, and returns the receiver for its reply.
    pub(crate) fn start_append(
        &self,
        at: SegmentIndex,
        batch: Bytes,
    ) -> Result<oneshot::Receiver<Reply>, CallError> {
        let (node, prefix) = {
            let core = self.core.borrow();
            let epochs = core.epochs(at.group, self.epoch.get());
            (core.node_of(at), Append::encode_prefix(core.groups[at.group].segment, epochs))
        };
        self.send_frame(node, Request::KIND_APPEND, &prefix, batch)
    }

    /// Waits for the reply to a request. An error reply is returned as `Err`.
    pub(crate) async fn await_reply(&self, reply: oneshot::Receiver<Reply>) -> Result<Reply, CallError> {
        calls::await_reply(&*self.host, self.setup.tuning.call_timeout, reply).await
    }

    /// Resolves when the node is connected.
    pub(crate) async fn connected(&self, node: usize) {
        loop {
            let changed = self.changed.notified();
            if self.core.borrow().nodes[node].is_ready() {
                return;
            }
            changed.await;
        }
    }
}
