//! The send path. Rounds of batches are taken from the log, sealed once, retained for segments that lack them, and written to the
//! connections in vectored writes.
//!
//! One round is in flight at a time. Log written meanwhile goes into the next round ([`crate::group_commit`] decides when), so the
//! busier the engine, the more commits each storage flush covers. A round's size is limited only by the amount logged in that
//! time.
//!
//! There is no per-node queue of batches. Each member has a position in its group's retained log, so a slow or dead node falls
//! behind without delaying the others. When the retained log exceeds its budget, durable batches are dropped, and members that
//! still lacked them catch up from a peer.

use std::io::{ErrorKind, IoSlice};
use std::rc::Rc;

use bytes::Bytes;
use sextant_redo::statement::BATCH_REQUEST_FLAG;
use sextant_redo::wire::{Append, Epochs, Request};
use sextant_redo::{BatchName, PgId, VolumeEpoch, frame};

use super::state::{BATCH_HEAD, Core, Group, Link, OutBatch, Outgoing};
use super::{Driver, Shared};
use crate::group_commit::SendDecision;
use crate::log::{ClosedBatch, Round};
use crate::metrics::METRICS;
use crate::recovery::SegmentIndex;
use crate::tracker::SealedBatch;

/// The maximum number of bytes queued on a connection beyond what its socket has accepted.
const OUT_BYTES: usize = 1024 * 1024;
/// The maximum number of slices in one vectored write.
const SLICES: usize = 64;
/// The maximum size of a buffer into which small frames are coalesced.
const SHARED_BYTES: usize = 16 * 1024;

/// Returns the group encoded in a batch's request ID, which is the same for all six copies.
pub(crate) fn batch_group(request: u64) -> Option<usize> {
    (request & BATCH_REQUEST_FLAG != 0).then_some(((request & !BATCH_REQUEST_FLAG) >> 31) as usize)
}

impl Driver {
    /// Takes a round from the log and sends it, unless a round is in flight or group commit decides to wait.
    pub(crate) fn send_round(self: &Rc<Self>) {
        let Some(shared) = self.shared.get() else { return };
        let mut core = self.core.borrow_mut();
        core.round_due = None;
        if core.stopped || core.round_in_flight.is_some() {
            return;
        }
        let (now, why, waiting) = loop {
            let (now, gathered) = (self.host.now(), shared.log.gathered());
            match core.commits.next(now, gathered) {
                SendDecision::Nothing => return,
                SendDecision::At(then) => {
                    if !shared.log.expect_commits(core.commits.expected(now)) {
                        return core.round_due = Some(then);
                    }
                }
                SendDecision::Now(why) => break (now, why, gathered.waiting),
            }
        };
        let Some(round) = shared.log.take() else { return };
        core.commits.send(now, waiting);
        shared.log.set_busy(true);
        METRICS.rounds.with_label_values(&[why.name()]).inc();
        let micros = if shared.second() > 0 { self.stamp_round() } else { 0 };
        core.seal_round(self.epoch.get(), micros, round, shared);
        let nodes = core.nodes.len();
        (0..nodes).for_each(|node| core.flush(node));
        let lagging = core.keep_to_budget(self.setup.tuning.retained_bytes);
        drop(core);
        lagging.into_iter().for_each(|at| self.spawn_join(at));
    }
}

impl Core {
    /// Finishes the round's batches (header and checksum), registers them with the tracker, and queues them
    /// for the members.
    fn seal_round(&mut self, epoch: VolumeEpoch, micros: u64, round: Round, shared: &Shared) {
        let Some(tracker) = &mut self.tracker else { return };
        let vdl = tracker.vdl();
        let read_floor = shared.read_floor().min(vdl);
        let mut grown = Vec::with_capacity(round.batches.len());
        let mut sealed = Vec::with_capacity(round.batches.len());
        for ClosedBatch { group, start, mut builder } in round.batches {
            let (header, bytes) = builder.seal_at(micros, vdl, read_floor);
            tracker.add_sealed_batch(SealedBatch {
                group,
                first: start.first,
                prev_volume: start.prev_volume,
                cpl_before: start.cpl_before,
                last: header.last,
            });
            let to = &mut self.groups[group];
            let head = to.batch_head(group, to.log_end(), epoch, &bytes);
            self.retained_bytes += bytes.len();
            METRICS.batches.inc();
            sealed.push((group, bytes.clone(), header.last));
            let batch = OutBatch { head, bytes, prev_pg: start.prev_pg, last: header.last };
            to.log.push_back(Rc::new(batch));
            to.last = header.last;
            grown.push(group);
        }
        let names = sealed.iter().map(|(pg, _, last)| BatchName { pg: PgId(*pg as u32), last: *last });
        shared.rounds.sent(round.last, names);
        shared.feed.publish_round(sealed, round.last);
        tracker.finish_round(round.last);
        self.round_in_flight = Some(round.last);
        for group in grown {
            for member in 0..self.groups[group].members.len() {
                self.enqueue(SegmentIndex { group, member });
            }
        }
    }

    /// Re-encodes the headers of retained batches with the new membership epoch.
    pub(crate) fn encode_heads_again(&mut self, index: usize, volume: VolumeEpoch) {
        let group = &mut self.groups[index];
        let mut log = std::mem::take(&mut group.log);
        for (seq, batch) in (group.log_base..).zip(&mut log) {
            let OutBatch { ref bytes, prev_pg, last, .. } = **batch;
            let head = group.batch_head(index, seq, volume, bytes);
            *batch = Rc::new(OutBatch { head, bytes: bytes.clone(), prev_pg, last });
        }
        group.log = log;
    }

    /// Drops retained batches that exceed the budget and are durable in their group. Returns the live members that still lacked
    /// them.
    fn keep_to_budget(&mut self, budget: usize) -> Vec<SegmentIndex> {
        let mut lagging = Vec::new();
        let Some(tracker) = &self.tracker else { return lagging };
        for &index in &self.active {
            if self.retained_bytes <= budget {
                break;
            }
            let (group, durable) = (&mut self.groups[index], tracker.pgcl(index));
            while self.retained_bytes > budget
                && let Some(batch) = group.log.pop_front_if(|b| b.last <= durable)
            {
                group.log_base += 1;
                self.retained_bytes -= batch.bytes.len();
                for (member, m) in group.members.iter_mut().enumerate() {
                    if m.live && m.next < group.log_base && m.scl < batch.last {
                        m.live = false;
                        lagging.push(SegmentIndex { group: index, member });
                    }
                }
            }
        }
        lagging
    }

    /// Queues batches on the node's connection until its queue is full.
    fn refill(&mut self, node: usize) {
        let Core { nodes, groups, .. } = self;
        let node_state = &mut nodes[node];
        let Some(link) = node_state.link.as_mut().filter(|l| l.ready) else { return };
        while link.out_bytes < OUT_BYTES
            && let Some(&index) = node_state.dirty.front()
        {
            let group = &mut groups[index];
            let (base, end) = (group.log_base, group.log_end());
            let Some(member) = group.member_on(node).map(|member| &mut group.members[member]) else {
                node_state.dirty.pop_front();
                continue;
            };
            // Skip the batches that were dropped meanwhile: the segment has already received them from a
            // peer.
            member.next = member.next.max(base);
            if !member.live || member.next >= end {
                member.queued = false;
                node_state.dirty.pop_front();
                continue;
            }
            let batch = &group.log[(member.next - base) as usize];
            if batch.last > member.scl {
                link.push(Outgoing::Batch(Rc::clone(batch)));
                member.sent_to = batch.last;
                node_state.counters.sends.inc();
                if member.next < member.sent {
                    node_state.counters.resends.inc();
                }
            }
            member.next += 1;
            member.sent = member.sent.max(member.next);
        }
    }

    /// Writes as much of a node's queued data as its connection accepts.
    pub(crate) fn flush(&mut self, node: usize) {
        loop {
            self.refill(node);
            let node = &mut self.nodes[node];
            let Some(link) = node.link.as_mut().filter(|l| !l.broken && !l.out.is_empty()) else { return };
            match link.write() {
                Ok(written) => {
                    node.counters.writes.inc();
                    node.counters.sent_bytes.inc_by(written as u64);
                    link.wrote(written);
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    link.want_write.notify_one();
                    return;
                }
                Err(error) => {
                    node.last_error = Some(error.to_string());
                    link.broken = true;
                    link.want_write.notify_one();
                    return;
                }
            }
        }
    }
}

impl Group {
    /// Returns the frame header and request prefix for batch `seq`, which are the same for every member.
    fn batch_head(&self, index: usize, seq: u64, volume: VolumeEpoch, bytes: &Bytes) -> [u8; BATCH_HEAD] {
        let id = BATCH_REQUEST_FLAG | (index as u64) << 31 | (seq & 0x7fff_ffff);
        let prefix =
            Append::encode_prefix(self.segment, Epochs { volume, membership: self.membership.epoch() });
        let mut head = [0; BATCH_HEAD];
        head[..frame::FRAME_HEADER_SIZE].copy_from_slice(&frame::header(
            Request::KIND_APPEND,
            id,
            &[&prefix, bytes],
        ));
        head[frame::FRAME_HEADER_SIZE..].copy_from_slice(&prefix);
        head
    }
}

impl Link {
    pub(crate) fn push(&mut self, outgoing: Outgoing) {
        self.out_bytes += outgoing.len();
        self.out.push_back(outgoing);
    }

    /// Queues a frame that consists of `front` and `body`. If the queue already exceeds one vectored write,
    /// small frames are coalesced into a shared buffer.
    pub(crate) fn push_frame(&mut self, front: [&[u8]; 2], body: Bytes) {
        let is_long = self.out.len() > SLICES;
        match self.out.back_mut() {
            Some(Outgoing::Frame(shared, end))
                if is_long && end.is_empty() && shared.len() < SHARED_BYTES =>
            {
                self.out_bytes += front[0].len() + front[1].len() + body.len();
                front.iter().for_each(|part| shared.extend_from_slice(part));
                *end = body;
            }
            _ => self.push(Outgoing::Frame(front.concat(), body)),
        }
    }

    fn write(&self) -> std::io::Result<usize> {
        let mut slices = [IoSlice::new(&[]); SLICES];
        let mut used = 0;
        let mut skip = self.written;
        let parts = self.out.iter().flat_map(|o| <[&[u8]; 2]>::from(o.parts()));
        for part in parts {
            let rest = part.get(skip..).unwrap_or(&[]);
            skip -= part.len() - rest.len();
            if !rest.is_empty() {
                slices[used] = IoSlice::new(rest);
                used += 1;
            }
            if used == SLICES {
                break;
            }
        }
        self.stream.try_write(&slices[..used])
    }

    fn wrote(&mut self, written: usize) {
        self.out_bytes -= written;
        self.written += written;
        while let Some(done) = self.out.pop_front_if(|o| o.len() <= self.written) {
            self.written -= done.len();
        }
    }
}
