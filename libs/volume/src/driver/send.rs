//! The send path. Rounds of batches are taken from the log, sealed once, retained for segments that lack them, and written to the
//! connections in vectored writes.
//!
//! A node gets its batches of a round in one frame, or in several if they are large. Large batches are compressed,
//! except for nodes in the engine's own zone. A node of an older build gets a plain frame for each batch.
//!
//! One round is in flight at a time. Log written meanwhile goes into the next round ([`crate::group_commit`] decides when), so the
//! busier the engine, the more commits each storage flush covers. A round's size is limited only by the amount logged in that
//! time.
//!
//! There is no per-node queue of batches. Each member has a position in its group's retained log, so a slow or dead node falls
//! behind without delaying the others. When the retained log exceeds its budget, durable batches are dropped, and members that
//! still lacked them catch up from a peer.

use std::cell::OnceCell;
use std::io::{ErrorKind, IoSlice};
use std::rc::Rc;

use bytes::Bytes;
use sextant_redo::compression::compress;
use sextant_redo::wire::round::{RoundBuilder, batch_request};
use sextant_redo::wire::{Append, Epochs, Request};
use sextant_redo::{BatchName, FeatureLevel, PgId, frame};

use super::state::{Core, Link, OutBatch, Outgoing};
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
        core.seal_round(micros, round, shared);
        let nodes = core.nodes.len();
        (0..nodes).for_each(|node| core.flush(node));
        // The feed retains the same buffers, and its limit is what the engine's memory allows.
        let lagging = core.keep_to_budget(self.setup.tuning.retained_bytes.min(shared.feed.bytes_max()));
        drop(core);
        lagging.into_iter().for_each(|at| self.spawn_join(at));
    }
}

impl Core {
    /// Finishes the round's batches (header and checksum), registers them with the tracker, and queues them
    /// for the members.
    fn seal_round(&mut self, micros: u64, round: Round, shared: &Shared) {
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
            self.undurable.push_back((start.first, group));
            self.retained_bytes += bytes.len();
            METRICS.batches.inc();
            sealed.push((group, bytes.clone(), header.last));
            let batch =
                OutBatch { bytes, compressed: OnceCell::new(), prev_pg: start.prev_pg, last: header.last };
            to.log.push_back(batch);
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
        let Core { nodes, groups, epoch, own_zone, compress_bytes_min, .. } = self;
        let node_state = &mut nodes[node];
        let Some(link) = node_state.link.as_mut().filter(|l| l.ready) else { return };
        let (is_remote, mut round) = (*own_zone != Some(node_state.az), None::<RoundBuilder>);
        while link.out_bytes < OUT_BYTES
            && let Some(&index) = node_state.dirty.front()
        {
            let group = &mut groups[index];
            let (base, end) = (group.log_base, group.log_end());
            let (segment, membership) = (group.segment, group.membership.epoch());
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
                if let Some(full) = round.take_if(|round| !round.has_room_for(&batch.bytes)) {
                    link.push_round(full);
                    continue;
                }
                if round.is_none() {
                    node_state.counters.frames.inc();
                }
                if link.level >= FeatureLevel::LARGE_VOLUMES {
                    let compresses = is_remote && batch.bytes.len() >= *compress_bytes_min;
                    let compressed = if compresses { batch.compress_once() } else { None };
                    let round = round.get_or_insert_with(|| RoundBuilder::new(segment.volume, *epoch));
                    round.push(segment.pg, membership, &batch.bytes, compressed);
                } else {
                    let prefix = Append::encode_prefix(segment, Epochs { volume: *epoch, membership });
                    let id = batch_request(segment.pg, member.next);
                    let header = frame::header(Request::KIND_APPEND, id, &[&prefix, &batch.bytes]);
                    link.push_frame([&header, &prefix], batch.bytes.clone());
                }
                member.sent_to = batch.last;
                node_state.counters.sends.inc();
                if member.next < member.sent {
                    node_state.counters.resends.inc();
                }
            }
            member.next += 1;
            member.sent = member.sent.max(member.next);
        }
        if let Some(round) = round {
            link.push_round(round);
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

impl OutBatch {
    /// Returns the compressed form for one more node, and counts what that saves.
    fn compress_once(&self) -> Option<&Bytes> {
        let compressed = self.compressed.get_or_init(|| compress(&self.bytes)).as_ref()?;
        METRICS.saved_bytes.inc_by((self.bytes.len() - compressed.len()) as u64);
        Some(compressed)
    }
}

impl Link {
    pub(crate) fn push(&mut self, outgoing: Outgoing) {
        self.out_bytes += outgoing.len();
        self.out.push_back(outgoing);
    }

    fn push_round(&mut self, round: RoundBuilder) {
        self.rounds += 1;
        for (copied, shared) in round.finish(self.rounds) {
            self.push(Outgoing(copied, shared));
        }
    }

    /// Queues a frame that consists of `front` and `body`. If the queue already exceeds one vectored write,
    /// small frames are coalesced into a shared buffer.
    pub(crate) fn push_frame(&mut self, front: [&[u8]; 2], body: Bytes) {
        let is_long = self.out.len() > SLICES;
        match self.out.back_mut() {
            Some(Outgoing(shared, end)) if is_long && end.is_empty() && shared.len() < SHARED_BYTES => {
                self.out_bytes += front[0].len() + front[1].len() + body.len();
                front.iter().for_each(|part| shared.extend_from_slice(part));
                *end = body;
            }
            _ => self.push(Outgoing(front.concat(), body)),
        }
    }

    fn write(&self) -> std::io::Result<usize> {
        let mut slices = [IoSlice::new(&[]); SLICES];
        let mut used = 0;
        let mut skip = self.written;
        let parts = self.out.iter().flat_map(|o| [&o.0[..], &o.1[..]]);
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
