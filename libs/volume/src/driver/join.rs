//! Prepares a segment to receive new batches. It creates the segment if it never existed, opens it under the volume epoch, sends
//! it the truncation ranges, and copies from a peer any log that the writer no longer retains. Every step is idempotent.

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use sextant_redo::wire::{Reply, Request, SegmentError, SegmentState};
use sextant_redo::{BatchHeader, Lsn};

use super::Driver;
use super::state::Core;
use crate::calls::CallError;
use crate::recovery::SegmentIndex;

/// The initial and maximum pause before retrying a segment.
const PAUSE: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));

impl Core {
    /// Marks a member as joining (being brought up to date). Returns false if it already receives new
    /// batches, is already joining, or has left its group.
    fn begin_join(&mut self, at: SegmentIndex) -> bool {
        let is_member = self.groups[at.group].membership.is_member(at.member);
        let member = self.member(at);
        is_member && !member.live && !std::mem::replace(&mut member.joining, true)
    }

    /// Returns the number of the node's current connection, if it is ready.
    fn connection(&self, node: usize) -> Option<u64> {
        self.nodes[node].is_ready().then_some(self.nodes[node].generation)
    }

    /// Starts sending to a segment that was prepared over `connection`. Returns false if it first needs log from a peer.
    fn complete_join(
        &mut self,
        at: SegmentIndex,
        connection: Option<u64>,
        scl: Lsn,
    ) -> Result<bool, CallError> {
        if connection.is_none() || self.connection(self.node_of(at)) != connection {
            return Err(CallError::Down);
        }
        let membership = &self.groups[at.group].membership;
        if !membership.is_member(at.member) || !membership.has_recorded(at.member) {
            return Err(CallError::Unexpected("the group's members changed meanwhile".to_owned()));
        }
        Ok(self.go_live(at, scl))
    }
}

impl Driver {
    /// Starts bringing a segment up to date, unless that is already in progress.
    pub(crate) fn spawn_join(self: &Rc<Self>, at: SegmentIndex) {
        if self.core.borrow_mut().begin_join(at) {
            self.host.spawn(Box::pin(Rc::clone(self).join(at)));
        }
    }

    /// Like [`Driver::spawn_join`] for many segments, in batches. Segments of a disconnected node join when it connects.
    pub(crate) fn spawn_joins(self: &Rc<Self>, mut places: Vec<SegmentIndex>) {
        let mut core = self.core.borrow_mut();
        places.retain(|at| core.nodes[core.node_of(*at)].is_ready() && core.begin_join(*at));
        places.iter().for_each(|at| core.member(*at).is_opening = true);
        for (node, batch) in core.batches(places) {
            self.host.spawn(Box::pin(Rc::clone(self).join_batch(node, batch)));
        }
    }

    /// Brings several segments of one node up to date together, if they lack only the epochs and the
    /// truncation ranges. A segment that needs more gets its own task.
    async fn join_batch(self: Rc<Self>, node: usize, places: Vec<SegmentIndex>) {
        let connection = self.core.borrow().connection(node);
        let states = self.prepare_segments(node, &places).await;
        let mut core = self.core.borrow_mut();
        for (at, state) in places.into_iter().zip(states) {
            core.member(at).is_opening = false;
            let state = state.ok().filter(|_| !core.member(at).refused);
            match state.map(|state| core.complete_join(at, connection, state.scl)) {
                Some(Ok(true)) => core.member(at).joining = false,
                _ => self.host.spawn(Box::pin(Rc::clone(&self).join(at))),
            }
        }
        core.flush(node);
        drop(core);
        self.publish_points();
        self.changed.notify_waiters();
    }

    async fn join(self: Rc<Self>, at: SegmentIndex) {
        let mut pause = PAUSE.0 / 2;
        let mut failures = 0;
        loop {
            let node = self.core.borrow().node_of(at);
            if self.core.borrow().stopped || !self.core.borrow().nodes[node].is_ready() {
                break; // the next connection starts it again
            }
            if !self.core.borrow().groups[at.group].membership.is_member(at.member) {
                break;
            }
            match self.try_join(at, failures).await {
                Ok(()) => break,
                // Do not retry or warn: the request failed because the volume is closing.
                Err(_) if self.core.borrow().stopped => break,
                // The segment is copying pages by itself, and a replacement may be waiting for it.
                Err(CallError::NeedsPages { .. }) if pause < PAUSE.1 => pause += pause / 2,
                Err(error) => {
                    tracing::warn!(group = at.group, member = at.member, %error, "cannot bring a segment up to date; retrying");
                    pause *= 2;
                }
            }
            pause = pause.min(PAUSE.1);
            self.host.sleep(pause).await;
            failures += 1;
        }
        self.core.borrow_mut().member(at).joining = false;
        self.changed.notify_waiters();
    }

    async fn try_join(self: &Rc<Self>, at: SegmentIndex, failures: usize) -> Result<(), CallError> {
        let node = self.core.borrow().node_of(at);
        let connection = self.core.borrow().connection(node);
        let state = self.prepare_segments(node, &[at]).await.remove(0)?;
        let mut scl = self.probe_with_one_batch(at, state.scl).await?;
        while !self.core.borrow_mut().complete_join(at, connection, scl)? {
            scl = self.catch_up(at, scl, failures).await?;
        }
        self.core.borrow_mut().flush(node);
        self.publish_points();
        Ok(())
    }

    /// Probes a segment that rejected a batch by sending it a single batch, so that an overloaded or full node does not get its
    /// whole backlog on every retry. Returns the segment's SCL.
    async fn probe_with_one_batch(&self, at: SegmentIndex, scl: Lsn) -> Result<Lsn, CallError> {
        let batch = {
            let core = self.core.borrow();
            let refused = core.groups[at.group].members[at.member].refused;
            refused.then(|| core.retained_batch_after(at.group, scl)).flatten()
        };
        let scl = match batch {
            Some(batch) => match self.call_append(at, batch).await? {
                Reply::Appended { scl, .. } => scl,
                other => return Err(unexpected(&other)),
            },
            // The segment's next log comes from a peer, in small pieces, so no probe is needed.
            None => scl,
        };
        self.core.borrow_mut().member(at).refused = false;
        Ok(scl)
    }

    /// Copies from a peer one piece of the log that the writer no longer retains. Returns the segment's new SCL.
    async fn catch_up(&self, at: SegmentIndex, scl: Lsn, failures: usize) -> Result<Lsn, CallError> {
        let (from, up_to) = {
            let core = self.core.borrow();
            let group = &core.groups[at.group];
            let peers = group.members.iter().enumerate().filter(|(n, m)| m.live && *n != at.member);
            let Some((member, up_to)) = choose_peer(peers.map(|(n, m)| (n, m.scl)), scl, failures) else {
                return Err(CallError::Unexpected("no peer has the log that the segment lacks".to_owned()));
            };
            (SegmentIndex { group: at.group, member }, up_to)
        };
        let reached = self.copy_step(from, at, scl, up_to).await?;
        if reached <= scl {
            return Err(CallError::Unexpected(format!(
                "the segment did not advance past {scl} although log was copied to it"
            )));
        }
        Ok(reached)
    }

    /// Copies all log in `(after, up_to]` from one segment to another, and returns the target's SCL.
    pub(crate) async fn copy_log(
        &self,
        from: SegmentIndex,
        to: SegmentIndex,
        after: Lsn,
        up_to: Lsn,
    ) -> Result<Lsn, CallError> {
        let mut reached = after;
        while reached < up_to {
            let scl = self.copy_step(from, to, reached, up_to).await?;
            if scl <= reached {
                return Err(CallError::Unexpected(format!(
                    "the segment did not advance past {scl} although log was copied to it"
                )));
            }
            reached = scl;
        }
        Ok(reached)
    }

    async fn copy_step(
        &self,
        from: SegmentIndex,
        to: SegmentIndex,
        after: Lsn,
        up_to: Lsn,
    ) -> Result<Lsn, CallError> {
        let permits = {
            let core = self.core.borrow();
            Rc::clone(&core.nodes[core.node_of(to)].copy_permits)
        };
        let _permit = permits.acquire().await;
        let (node, request) = {
            let core = self.core.borrow();
            let epochs = core.epochs(from.group, self.epoch.get());
            let segment = core.groups[from.group].segment;
            (
                core.node_of(from),
                Request::ReadLog { segment, epochs, after, up_to, max_bytes: self.setup.tuning.copy_bytes },
            )
        };
        let mut batches = match self.call(node, &request).await {
            Ok(Reply::Log { batches, .. }) => batches,
            Ok(other) => return Err(unexpected(&other)),
            Err(CallError::Refused(SegmentError::ReadPointTooOld { pgmrpl })) => {
                return Err(CallError::NeedsPages { log_start: pgmrpl });
            }
            Err(error) => return Err(error),
        };
        // Send all batches before waiting for the first, so that the node can persist them in few writes.
        let mut replies = Vec::new();
        while !batches.is_empty() {
            replies.push(self.start_append(to, next_batch(&mut batches)?)?);
        }
        let mut reached = after;
        for reply in replies {
            match self.await_reply(reply).await? {
                Reply::Appended { scl, .. } => reached = reached.max(scl),
                other => return Err(unexpected(&other)),
            }
        }
        Ok(reached)
    }
}

/// Chooses the peer to copy from and returns its SCL. It picks the most complete peer above `scl`, and the next one after each
/// failure, because retrying a damaged peer would never let the segment catch up.
fn choose_peer(peers: impl Iterator<Item = (usize, Lsn)>, scl: Lsn, failures: usize) -> Option<(usize, Lsn)> {
    let mut able: Vec<(usize, Lsn)> = peers.filter(|(_, theirs)| *theirs > scl).collect();
    able.sort_by_key(|(_, theirs)| std::cmp::Reverse(*theirs));
    able.get(failures % able.len().max(1)).copied()
}

fn next_batch(batches: &mut Bytes) -> Result<Bytes, CallError> {
    let header = BatchHeader::decode(batches).map_err(|e| CallError::Unexpected(e.to_string()))?;
    if batches.len() < header.total_len() {
        return Err(CallError::Unexpected("a batch in the log is truncated".to_owned()));
    }
    Ok(batches.split_to(header.total_len()))
}

pub(crate) fn state_of(reply: Reply) -> Result<SegmentState, CallError> {
    match reply {
        Reply::State(state) => Ok(state),
        other => Err(unexpected(&other)),
    }
}

fn unexpected(reply: &Reply) -> CallError {
    CallError::Unexpected(format!("unexpected reply of kind {}", reply.kind()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_that_fails_is_not_asked_for_ever() {
        let peers = [(0, Lsn(50)), (1, Lsn(90)), (2, Lsn(10)), (3, Lsn(70))];
        let choice = |failures| choose_peer(peers.into_iter(), Lsn(10), failures).map(|(peer, _)| peer);
        let order: Vec<_> = (0..4).map(choice).collect();
        assert_eq!(order, [Some(1), Some(3), Some(0), Some(1)]);
        assert_eq!(choose_peer(peers.into_iter(), Lsn(90), 3), None);
    }
}
