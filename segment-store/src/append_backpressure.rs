//! Back-pressure for appends. An in-memory index of fixed capacity tracks every record that is not yet in a page image. An append
//! whose records do not fit is held here and acknowledged later. Reads, volume opens, truncations and gossip are not affected.
//!
//! Invariants:
//! - Indexed records plus records queued for the log never exceed `max`. The exceptions are single batches that materialization
//!   needs to make progress ([`AppendBackpressure::take_required`]) and log sent while opening a volume.
//! - A *light* volume, which has at most half as many records as another, may use an eighth more than `max`.
//!   Only its appends overtake held ones, so the volume that fills the index is the one that waits.
//! - A segment's appends are admitted in arrival order, except for a batch that the others depend on.
//! - A batch that is resent while held is stored only once, and each sender gets a reply.

use std::collections::{BTreeMap, VecDeque};
use std::ops::{Bound, RangeInclusive};
use std::time::Duration;

use sextant_redo::wire::Append;
use sextant_redo::{BatchHeader, PgId, SegmentId, VolumeId};

use crate::core::ReplyAddress;

/// A number of records for each volume.
type RecordCounts = BTreeMap<VolumeId, usize>;

/// Whether a volume has at most half as many records as another.
pub(crate) fn is_light(records: &RecordCounts, volume: VolumeId) -> bool {
    let own = records.get(&volume).copied().unwrap_or(0);
    records.values().any(|other| own <= other / 2)
}

fn segments_of(volume: VolumeId) -> RangeInclusive<SegmentId> {
    SegmentId { volume, pg: PgId(0) }..=SegmentId { volume, pg: PgId(u32::MAX) }
}

/// An append that is delayed until the record index has room.
#[derive(Debug)]
pub(crate) struct HeldAppend {
    /// The requests waiting for the reply: the latest from each connection that sent this batch. The writer and a peer may both
    /// send it.
    pub(crate) tickets: Vec<ReplyAddress>,
    pub(crate) append: Append,
    pub(crate) header: BatchHeader,
    /// The arrival time, by the host's clock.
    pub(crate) since: Duration,
}

impl HeldAppend {
    /// Merges a duplicate of this append into it.
    fn join(&mut self, again: HeldAppend) {
        self.append.epochs = again.append.epochs;
        for ticket in again.tickets {
            self.forget_connection(ticket.connection);
            self.tickets.push(ticket);
        }
    }

    /// Removes a connection's request. Returns false if no other request is waiting for the reply.
    fn forget_connection(&mut self, connection: u64) -> bool {
        self.tickets.retain(|ticket| ticket.connection != connection);
        !self.tickets.is_empty()
    }
}

/// The delayed appends of each segment, and the record counts that decide when to admit them.
#[derive(Debug)]
pub(crate) struct AppendBackpressure {
    max: usize,
    /// Records queued for the log, by segment.
    queued: BTreeMap<SegmentId, usize>,
    queued_records: usize,
    held: BTreeMap<SegmentId, VecDeque<HeldAppend>>,
    held_bytes: u64,
    /// The volume whose append was admitted last, for round-robin admission.
    last_admitted: Option<VolumeId>,
    /// The same for the segments of each volume.
    last_segments: BTreeMap<VolumeId, SegmentId>,
}

impl AppendBackpressure {
    pub(crate) fn new(max: usize) -> AppendBackpressure {
        AppendBackpressure {
            max,
            queued: BTreeMap::new(),
            queued_records: 0,
            held: BTreeMap::new(),
            held_bytes: 0,
            last_admitted: None,
            last_segments: BTreeMap::new(),
        }
    }

    /// Whether `records` more records fit in the index in addition to the `pending` ones. An empty index accepts a batch of any
    /// size.
    fn has_room(&self, pending: usize, records: usize) -> bool {
        let taken = pending + self.queued_records;
        taken == 0 || taken.saturating_add(records) <= self.max
    }

    /// Whether a batch with `records` records may be queued now.
    pub(crate) fn admits(&self, pending: usize, records: usize) -> bool {
        self.held.is_empty() && self.has_room(pending, records)
    }

    fn with_queued(&self, mut pending: RecordCounts) -> RecordCounts {
        for (segment, records) in &self.queued {
            *pending.entry(segment.volume).or_default() += records;
        }
        pending
    }

    /// Whether `records` more records fit in the room for light volumes. A volume gets less of that room the
    /// more it has `taken`, so a second flood leaves some for the others.
    fn has_room_if_light(&self, taken: &RecordCounts, volume: VolumeId, records: usize) -> bool {
        let own = taken.get(&volume).copied().unwrap_or(0) + records;
        let largest = taken.values().copied().max().unwrap_or(0).max(1);
        let extra = (self.max / 8).saturating_mul(largest.saturating_sub(own)) / largest;
        own <= largest / 2 && taken.values().sum::<usize>() + records <= self.max + extra
    }

    /// Whether a batch that [`AppendBackpressure::admits`] refuses may be queued because its volume is light.
    pub(crate) fn lets_pass(&self, pending: RecordCounts, volume: VolumeId, records: usize) -> bool {
        self.held.range(segments_of(volume)).next().is_none()
            && self.has_room_if_light(&self.with_queued(pending), volume, records)
    }

    /// Returns the first volume after `volume` that has delayed appends.
    fn held_volume_after(&self, volume: Option<VolumeId>) -> Option<VolumeId> {
        let from = volume.map_or(Bound::Unbounded, |volume| Bound::Excluded(*segments_of(volume).end()));
        self.held.range((from, Bound::Unbounded)).next().map(|(segment, _)| segment.volume)
    }

    pub(crate) fn held_volumes(&self) -> impl Iterator<Item = VolumeId> {
        std::iter::successors(self.held_volume_after(None), move |volume| {
            self.held_volume_after(Some(*volume))
        })
    }

    pub(crate) fn held_bytes_of(&self, volume: VolumeId) -> u64 {
        let held = self.held.range(segments_of(volume)).flat_map(|(_, line)| line);
        held.map(|waiting| waiting.append.batch.len() as u64).sum()
    }

    /// Whether any append is being delayed.
    pub(crate) fn is_holding(&self) -> bool {
        !self.held.is_empty()
    }

    /// Returns the arrival time of the oldest delayed append, by the host's clock.
    pub(crate) fn oldest_since(&self) -> Option<Duration> {
        self.held.values().filter_map(|line| line.front()).map(|append| append.since).min()
    }

    /// Returns the total size of the delayed appends, in bytes.
    pub(crate) fn held_bytes(&self) -> u64 {
        self.held_bytes
    }

    /// Delays an append. A duplicate keeps the queue position of the original.
    pub(crate) fn hold_back(&mut self, new: HeldAppend) {
        let line = self.held.entry(new.header.segment).or_default();
        let of = |header: &BatchHeader| (header.epoch, header.prev_pg, header.first, header.last);
        match line.iter_mut().find(|known| of(&known.header) == of(&new.header)) {
            Some(known) => known.join(new),
            None => {
                self.held_bytes += new.append.batch.len() as u64;
                line.push_back(new);
            }
        }
    }

    /// Returns the header of a volume's next delayed append. Its segments take turns.
    fn next_of(&self, volume: VolumeId) -> Option<BatchHeader> {
        let from = self.last_segments.get(&volume).map(|last| (Bound::Excluded(*last), Bound::Unbounded));
        let later = from.and_then(|from| self.held.range(from).next()).filter(|(id, _)| id.volume == volume);
        let (_, line) = later.or_else(|| self.held.range(segments_of(volume)).next())?;
        Some(line.front()?.header)
    }

    /// Removes and returns the next delayed append if it fits. Volumes are served round-robin.
    pub(crate) fn next_admissible(&mut self, pending: usize) -> Option<HeldAppend> {
        let volume = self.held_volume_after(self.last_admitted).or_else(|| self.held_volume_after(None))?;
        let next = self.next_of(volume).filter(|next| self.has_room(pending, next.records as usize))?;
        self.last_admitted = Some(volume);
        self.take(next.segment, 0)
    }

    /// Removes and returns a delayed append of a light volume, which need not wait for its turn.
    pub(crate) fn next_light(&mut self, pending: RecordCounts) -> Option<HeldAppend> {
        let taken = self.with_queued(pending);
        let fits =
            |next: &BatchHeader| self.has_room_if_light(&taken, next.segment.volume, next.records as usize);
        let next = self.held_volumes().filter_map(|volume| self.next_of(volume)).find(fits)?;
        self.take(next.segment, 0)
    }

    /// Removes and returns each segment's first append that satisfies `needs`, skipping segments that have
    /// records queued. This breaks a deadlock: the record index is full, but no page can be materialized
    /// until these batches are written.
    pub(crate) fn take_required(&mut self, needs: impl Fn(&BatchHeader) -> bool) -> Vec<HeldAppend> {
        let free = self.held.iter().filter(|(segment, _)| !self.queued.contains_key(*segment));
        let find = |line: &VecDeque<HeldAppend>| line.iter().position(|waiting| needs(&waiting.header));
        let found: Vec<(SegmentId, usize)> =
            free.filter_map(|(segment, line)| Some((*segment, find(line)?))).collect();
        found.into_iter().filter_map(|(segment, at)| self.take(segment, at)).collect()
    }

    fn take(&mut self, segment: SegmentId, at: usize) -> Option<HeldAppend> {
        let line = self.held.get_mut(&segment)?;
        let taken = line.remove(at)?;
        if line.is_empty() {
            self.held.remove(&segment);
        }
        self.last_segments.insert(segment.volume, segment);
        if self.held.is_empty() {
            self.last_segments.clear();
        }
        self.held_bytes -= taken.append.batch.len() as u64;
        Some(taken)
    }

    /// Removes and returns all delayed appends.
    pub(crate) fn take_all(&mut self) -> Vec<HeldAppend> {
        self.held_bytes = 0;
        std::mem::take(&mut self.held).into_values().flatten().collect()
    }

    /// Drops the delayed appends that only this closed connection had sent. The sender will resend them.
    pub(crate) fn forget_connection(&mut self, connection: u64) {
        self.held.retain(|_, line| {
            line.retain_mut(|waiting| waiting.forget_connection(connection));
            !line.is_empty()
        });
        let bytes = self.held.values().flatten().map(|waiting| waiting.append.batch.len() as u64);
        self.held_bytes = bytes.sum();
    }

    /// Counts the records of a batch that is queued for the log.
    pub(crate) fn on_enqueued(&mut self, header: &BatchHeader) {
        self.queued_records += header.records as usize;
        *self.queued.entry(header.segment).or_default() += header.records as usize;
    }

    /// Subtracts a batch's records from the queued count after the batch was applied or rejected.
    pub(crate) fn on_dequeued(&mut self, header: &BatchHeader) {
        let records = header.records as usize;
        self.queued_records -= records;
        if let Some(left) = self.queued.get_mut(&header.segment) {
            *left -= records;
            if *left == 0 {
                self.queued.remove(&header.segment);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use sextant_redo::{Lsn, VolumeEpoch};

    use super::*;
    use crate::testing::epochs;

    fn segment(pg: u32) -> SegmentId {
        SegmentId { volume: VolumeId(1), pg: PgId(pg) }
    }

    fn header(pg: u32, first: u64, records: u32) -> BatchHeader {
        BatchHeader {
            segment: segment(pg),
            epoch: VolumeEpoch(1),
            prev_pg: Lsn(first - 1),
            first: Lsn(first),
            last: Lsn(first + u64::from(records) - 1),
            vdl: Lsn::ZERO,
            pgmrpl: Lsn::ZERO,
            second: 0,
            records,
            body_len: 0,
        }
    }

    fn waiting(connection: u64, header: BatchHeader) -> HeldAppend {
        let ticket = ReplyAddress { connection, request: header.first.0 };
        let batch = Bytes::from(vec![0; 100]);
        let append = Append { segment: header.segment, epochs: epochs(1), batch };
        HeldAppend { tickets: vec![ticket], append, header, since: Duration::ZERO }
    }

    fn firsts(waiting: &[HeldAppend]) -> Vec<u64> {
        waiting.iter().map(|waiting| waiting.header.first.0).collect()
    }

    #[test]
    fn records_in_no_page_and_those_on_their_way_share_the_room() {
        let mut backpressure = AppendBackpressure::new(10);
        assert!(backpressure.admits(4, 6) && !backpressure.admits(4, 7));
        backpressure.on_enqueued(&header(1, 1, 3));
        assert!(backpressure.admits(4, 3) && !backpressure.admits(4, 4));
        backpressure.on_dequeued(&header(1, 1, 3));
        assert!(backpressure.admits(4, 6));
        assert!(backpressure.admits(0, 11), "it would never be taken");
        assert!(!backpressure.admits(1, 11));
    }

    #[test]
    fn nothing_overtakes_and_segments_take_turns() {
        let mut backpressure = AppendBackpressure::new(10);
        for of in [header(1, 1, 5), header(1, 6, 2), header(2, 1, 2), header(3, 1, 1)] {
            backpressure.hold_back(waiting(1, of));
        }
        assert!(!backpressure.admits(0, 1), "others came first");
        assert_eq!(backpressure.held_bytes(), 400);
        assert!(backpressure.next_admissible(6).is_none(), "the third would fit, but it is not its turn");
        let order = std::iter::from_fn(|| backpressure.next_admissible(5))
            .map(|w| (w.header.segment.pg.0, w.header.first.0));
        assert_eq!(order.collect::<Vec<_>>(), [(1, 1), (2, 1), (3, 1), (1, 6)]);
        assert!(backpressure.admits(0, 1) && backpressure.held_bytes() == 0);
    }

    #[test]
    fn volumes_take_turns_however_many_segments_they_have() {
        let mut backpressure = AppendBackpressure::new(10);
        let other = SegmentId { volume: VolumeId(2), pg: PgId(0) };
        (1..4).for_each(|pg| backpressure.hold_back(waiting(1, header(pg, pg.into(), 1))));
        for first in [8, 9] {
            backpressure.hold_back(waiting(2, BatchHeader { segment: other, ..header(0, first, 1) }));
        }
        let order: Vec<_> = std::iter::from_fn(|| backpressure.next_admissible(0)).collect();
        assert_eq!(firsts(&order), [1, 8, 2, 9, 3]);
    }

    #[test]
    fn light_volumes_pass_a_full_index_within_a_bound() {
        let mut backpressure = AppendBackpressure::new(800);
        let pending = |second| RecordCounts::from([(VolumeId(2), 800), (VolumeId(3), second)]);
        let passes = |second| [1, 2, 3].map(|id| backpressure.lets_pass(pending(second), VolumeId(id), 5));
        assert_eq!(passes(1), [true, false, true]);
        assert_eq!(passes(88), [true, false, false]);
        assert_eq!(passes(96), [false; 3]);
        backpressure.hold_back(waiting(1, header(1, 1, 5)));
        assert!(!backpressure.lets_pass(pending(1), VolumeId(1), 1), "a volume does not overtake itself");
        assert!(backpressure.next_light(pending(96)).is_none());
        assert!(backpressure.next_light(pending(1)).is_some());
    }

    #[test]
    fn what_comes_again_does_not_wait_twice_and_each_sender_is_answered() {
        let mut backpressure = AppendBackpressure::new(10);
        for (connection, first) in [(1, 1), (1, 6), (2, 1), (1, 1), (2, 11)] {
            backpressure.hold_back(waiting(connection, header(1, first, 5)));
        }
        assert_eq!(backpressure.held_bytes(), 300);
        let first = backpressure.next_admissible(0).expect("room");
        let senders: Vec<u64> = first.tickets.iter().map(|ticket| ticket.connection).collect();
        assert_eq!((first.header.first, senders), (Lsn(1), vec![2, 1]));
        backpressure.forget_connection(1);
        assert_eq!((backpressure.held_bytes(), firsts(&backpressure.take_all())), (100, vec![11]));
    }

    #[test]
    fn what_is_needed_is_taken_without_room_once_a_segment() {
        let mut backpressure = AppendBackpressure::new(10);
        for of in [header(1, 9, 5), header(1, 1, 5), header(2, 1, 5), header(3, 1, 5)] {
            backpressure.hold_back(waiting(1, of));
        }
        backpressure.on_enqueued(&header(3, 50, 1));
        let needs = |header: &BatchHeader| header.first == Lsn(1);
        let taken = backpressure.take_required(needs);
        assert_eq!(firsts(&taken), [1, 1], "not the third: one of its batches is on the way");
        assert!(backpressure.take_required(needs).is_empty());
        assert_eq!(firsts(&backpressure.take_all()), [9, 1]);
    }
}
