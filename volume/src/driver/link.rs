//! Maintains one connection per storage node: connects, performs the handshake, reads, writes when the socket has room, and
//! reconnects after a failure. All requests share the connection and are distinguished by ID.

use std::future::poll_fn;
use std::io::ErrorKind;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use sextant_redo::frame::{self, Frame};
use sextant_redo::statement::request_id;
use sextant_redo::wire::{Append, PeerKind, Reply, Request, SegmentError};
use sextant_redo::{Lsn, StatementId};
use tokio::sync::{Notify, oneshot};

use super::Driver;
use super::copies::pages_read;
use super::send::batch_group;
use super::state::{Call, Link};
use crate::VolumeError;
use crate::host::{Connection, timeout};
use crate::recovery::SegmentIndex;

/// The initial and maximum pause before reconnecting.
const PAUSE: (Duration, Duration) = (Duration::from_millis(20), Duration::from_secs(1));
/// A connection that delivered this many replies before it broke resets the reconnect backoff.
const USEFUL_FRAMES: u64 = 8;
/// The pause before resynchronizing a segment that rejected a batch.
const REFUSED_PAUSE: Duration = Duration::from_millis(200);
/// When a node has more outstanding requests than this, further requests are coalesced into one write.
const CALLS_FEW: usize = 16;
const READ_BYTES: usize = 64 * 1024;

/// The reason why a request to a node failed.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum CallError {
    #[error("no connection")]
    Down,
    #[error("no answer in time")]
    TimedOut,
    #[error("{0}")]
    Refused(SegmentError),
    /// No peer's log has the missing records any more, so the segment must first copy a peer's pages.
    #[error(
        "the peers' log starts at {log_start}, after the end of the segment's log: it cannot be brought up to date from log alone"
    )]
    NeedsPages { log_start: Lsn },
    #[error("{0}")]
    Unexpected(String),
}

impl Driver {
    /// Keeps a node connected while the driver runs and the node hosts a member.
    pub(crate) async fn run_link(self: Rc<Self>, node: usize) {
        let mut pause = PAUSE.0;
        loop {
            {
                let mut core = self.core.borrow_mut();
                if core.stopped || !core.is_used(node) {
                    core.nodes[node].linked = false;
                    return;
                }
            }
            let addr = self.core.borrow().nodes[node].addr;
            let limit = self.setup.tuning.call_timeout;
            let ended = match timeout(&*self.host, limit, self.host.connect(addr)).await {
                Some(Ok(connection)) => {
                    if self.core.borrow().nodes[node].generation > 0 {
                        self.core.borrow().nodes[node].counters.reconnects.inc();
                    }
                    self.serve_link(node, connection).await
                }
                Some(Err(error)) => format!("connection failed: {error}"),
                None => format!("no answer within {limit:?}"),
            };
            if self.link_down(node, ended) >= USEFUL_FRAMES {
                pause = PAUSE.0;
            }
            self.host.sleep(pause).await;
            pause = (pause * 2).min(PAUSE.1);
        }
    }

    async fn serve_link(self: &Rc<Self>, node: usize, connection: Rc<dyn Connection>) -> String {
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

    async fn introduce(self: &Rc<Self>, node: usize) -> String {
        let id = self.core.borrow().nodes[node].id;
        let hello = Request::Hello { cluster: self.setup.cluster, node: id, peer: PeerKind::Engine };
        match self.call(node, &hello).await {
            Ok(Reply::Hello { cluster, node: answered })
                if (cluster, answered) == (self.setup.cluster, id) => {}
            Ok(other) => return format!("unexpected handshake reply from the node: {other:?}"),
            Err(error) => return format!("the handshake with the node failed: {error}"),
        }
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
        let mut buffer = BytesMut::with_capacity(READ_BYTES);
        loop {
            if let Err(error) = poll_fn(|context| connection.poll_readable(context)).await {
                return error.to_string();
            }
            // Grow the buffer only if needed. Space for the rest of a long frame is already reserved, and
            // growing would copy the part that has arrived.
            if buffer.capacity() - buffer.len() < READ_BYTES / 4 && buffer.len() < READ_BYTES {
                buffer.reserve(READ_BYTES);
            }
            match connection.try_read(&mut buffer) {
                Ok(0) => return "the node closed the connection".to_owned(),
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => continue,
                Err(error) => return error.to_string(),
            }
            loop {
                match frame::decode(&mut buffer) {
                    Ok(Some(frame)) => {
                        if let Err(error) = self.on_frame(node, &frame) {
                            return error;
                        }
                    }
                    Ok(None) => break,
                    Err(error) => return error.to_string(),
                }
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
        let reply =
            Reply::decode(frame.kind, &frame.payload).map_err(|e| format!("unreadable reply: {e}"))?;
        if let Some(link) = &mut self.core.borrow_mut().nodes[node].link {
            link.level = frame.level;
            link.is_vouched |= matches!(reply, Reply::Vouched(true));
        }
        if let Reply::Room { bytes } = reply {
            self.on_room(node, bytes);
            return Ok(());
        }
        let call = self.core.borrow_mut().take_call(self.host.now(), node, frame.request);
        match &reply {
            Reply::Appended { segment, scl } => self.core.borrow_mut().on_appended(node, *segment, *scl)?,
            // A read-only instance is not fenced: it learns the new epoch from the next writer.
            Reply::Error(SegmentError::Fenced { current })
                if *current > self.epoch.get() && !self.setup.reads_only =>
            {
                self.lose(VolumeError::Fenced { ours: self.epoch.get(), current: *current });
            }
            Reply::Error(error) => {
                if matches!(error, SegmentError::StaleMembership { .. }) {
                    // Ignore a rejection of a request that an earlier attempt to open the volume sent.
                    let concerns_us = call.as_ref().is_some_and(|call| !call.reply.is_closed());
                    self.outdated.set(self.outdated.get() || concerns_us);
                    self.ask_members.notify_one();
                }
                self.on_refused(node, frame.request, error);
            }
            _ => {}
        }
        if let Some(call) = call {
            // Sending fails if the caller has stopped waiting, for example because another copy answered a hedged read.
            let _ = call.reply.send(reply);
        }
        Ok(())
    }

    /// Handles a rejected batch. After a pause, the driver asks the segment for its state and resynchronizes
    /// it.
    fn on_refused(self: &Rc<Self>, node: usize, request: u64, error: &SegmentError) {
        let Some(group) = batch_group(request) else { return };
        let mut core = self.core.borrow_mut();
        let Some(member) = core.groups.get(group).and_then(|group| group.member_on(node)) else { return };
        let at = SegmentIndex { group, member };
        if std::mem::take(&mut core.member(at).live) {
            tracing::warn!(node = %core.nodes[node].id, group, %error, "a segment rejected a batch; resynchronizing it");
            core.nodes[node].last_error = Some(error.to_string());
            core.mark_not_live(at);
            core.member(at).refused = true;
            let driver = Rc::clone(self);
            self.host.spawn(Box::pin(async move {
                driver.host.sleep(REFUSED_PAUSE).await;
                driver.spawn_join(at);
            }));
        }
    }

    /// Handles a lost connection and returns how many replies it had delivered.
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
        self.changed.notify_waiters();
        frames
    }

    /// Sends a request and returns the receiver for its reply.
    pub(crate) fn start_call(
        &self,
        node: usize,
        request: &Request,
    ) -> Result<oneshot::Receiver<Reply>, CallError> {
        self.start_call_for(None, node, request)
    }

    /// Like `start_call`, but tags the request with a statement ID for the node's log.
    pub(crate) fn start_call_for(
        &self,
        statement: Option<StatementId>,
        node: usize,
        request: &Request,
    ) -> Result<oneshot::Receiver<Reply>, CallError> {
        let payload = request.payload();
        self.send_frame(node, request.kind(), &payload, Bytes::new(), pages_read(request), statement)
    }

    fn send_frame(
        &self,
        node: usize,
        kind: u8,
        head: &[u8],
        body: Bytes,
        pages: usize,
        statement: Option<StatementId>,
    ) -> Result<oneshot::Receiver<Reply>, CallError> {
        let mut core = self.core.borrow_mut();
        let id = request_id(statement, core.next_request);
        core.next_request = core.next_request.wrapping_add(1);
        let link = core.nodes[node].link.as_mut().filter(|l| !l.broken).ok_or(CallError::Down)?;
        link.push_frame([&frame::header(kind, id, &[head, &body]), head], body);
        let (reply, wait) = oneshot::channel();
        let read = (pages > 0).then(|| (self.host.now(), pages));
        link.calls.insert(id, Call { reply, read });
        if pages > 0 || link.calls.len() > CALLS_FEW {
            // Let the write task coalesce the requests: page reads, and requests to all of a node's segments, come in bursts.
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
        self.send_frame(node, Request::KIND_APPEND, &prefix, batch, 0, None)
    }

    /// Waits for the reply to a request. An error reply is returned as `Err`.
    pub(crate) async fn await_reply(&self, reply: oneshot::Receiver<Reply>) -> Result<Reply, CallError> {
        match timeout(&*self.host, self.setup.tuning.call_timeout, reply).await {
            Some(Ok(Reply::Error(error))) => Err(CallError::Refused(error)),
            Some(Ok(reply)) => Ok(reply),
            Some(Err(_)) => Err(CallError::Down),
            None => Err(CallError::TimedOut),
        }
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
