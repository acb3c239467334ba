//! Decides which queued entries the next log write takes, so that a volume that floods the node delays only
//! itself. It does no I/O, and takes the time as an argument.
//!
//! Each volume has a lane. The lane with the lowest usage goes first. After a write, a lane may
//! rest while the others continue: because materialization lags ([`crate::pages::write_throttle`]), or
//! because it writes in bulk while another volume commits.
//!
//! Invariant: the entries and replies of one volume keep their order.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use sextant_redo::VolumeId;

use crate::core::{DeferredReply, Entry};
use crate::disk::align_up;
use crate::log::{GROUP_BYTES_MAX, QueuedWrite};

/// The most that a lane adds to one write while another volume commits, unless one entry is larger.
const TURN_BYTES: usize = 256 << 10;
/// A lane that adds this much to one write is writing in bulk.
const BULK_BYTES: usize = 128 << 10;
/// A volume counts as committing for this long after a small write. It must outlast a slow commit, or the
/// flood would resume just when the commits suffer.
const COMMITTING_FOR: Duration = Duration::from_millis(80);
/// Beside a committing volume, a bulk writer rests this many times as long as its write took. Most commits
/// then find the device and the thread free.
const REST_PER_WRITE: u32 = 4;
/// The longest such rest per [`TURN_BYTES`], which leaves a bulk writer about 8 MiB/s.
const REST_MAX: Duration = Duration::from_millis(30);
/// The throttle's longest pause after one write.
const PAUSE_MAX: Duration = Duration::from_millis(200);
/// Shorter rests are accumulated, because this is the timer resolution.
const REST_MIN: Duration = Duration::from_millis(1);
const USAGE_HALF_LIFE: Duration = Duration::from_millis(250);
/// The cost of indexing and applying one record, in bytes of log.
const RECORD_COST: u64 = 128;

#[derive(Debug, Default)]
struct Lane {
    /// The waiting items, each with its arrival time.
    items: VecDeque<(QueuedWrite, Duration)>,
    /// How many items change epochs. The lane does not rest before them, because a failover may be waiting.
    urgent: usize,
    /// The cost of the recent writes, which decays.
    usage: u64,
    owed: Duration,
    rests_until: Duration,
    bulk_until: Duration,
    commits_until: Duration,
    /// The connection that sent the newest batch.
    sender: Option<u64>,
}

/// The entries and replies that wait for the log writer, by volume. A quiet volume has no lane.
#[derive(Debug, Default)]
pub(crate) struct FairQueue {
    lanes: BTreeMap<VolumeId, Lane>,
    len: usize,
    decayed_at: Duration,
}

fn volume_of(item: &QueuedWrite) -> Option<VolumeId> {
    let answered = item.answer.map(|(_, answer)| match answer {
        DeferredReply::Appended(id) | DeferredReply::State(id) | DeferredReply::ObsoleteRanges(id) => id,
    });
    item.entry.as_ref().map(Entry::segment).or(answered).map(|segment| segment.volume)
}

fn bytes_of(item: &QueuedWrite) -> usize {
    item.entry.as_ref().map_or(0, Entry::encoded_len)
}

fn is_batch(item: &QueuedWrite) -> bool {
    matches!(item.entry, Some(Entry::Batch(_)))
}

fn is_urgent(item: &QueuedWrite) -> bool {
    matches!(item.entry, Some(Entry::Epochs(..) | Entry::Truncations(..)))
}

impl FairQueue {
    pub(crate) fn push(&mut self, item: QueuedWrite, now: Duration) {
        let Some(volume) = volume_of(&item) else { return };
        let lane = self.lanes.entry(volume).or_default();
        if let Some((ticket, _)) = item.answer.filter(|_| is_batch(&item)) {
            lane.sender = Some(ticket.connection);
        }
        lane.urgent += usize::from(is_urgent(&item));
        lane.items.push_back((item, now));
        self.len += 1;
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    fn committing_count(&self, now: Duration) -> usize {
        self.lanes.values().filter(|lane| now < lane.commits_until).count()
    }

    /// Moves the items of the next write to `out`. Returns since when the first of them has been due.
    pub(crate) fn take_turns(&mut self, now: Duration, out: &mut VecDeque<QueuedWrite>) -> Duration {
        let committing = self.committing_count(now);
        let mut waiting: Vec<&mut Lane> =
            self.lanes.values_mut().filter(|lane| !lane.items.is_empty()).collect();
        waiting.sort_by_key(|lane| lane.usage);
        let (mut since, mut total, is_contended) = (now, 0, waiting.len() > 1);
        for lane in waiting {
            let is_shared = is_contended || committing > usize::from(now < lane.commits_until);
            let (most, mut taken) = (if is_shared { TURN_BYTES } else { GROUP_BYTES_MAX }, 0);
            while let Some((item, arrived)) = lane.items.front() {
                let bytes = bytes_of(item);
                let must_rest = is_batch(item) && now < lane.rests_until && lane.urgent == 0;
                if must_rest || (taken > 0 && taken + bytes > most) {
                    break;
                }
                taken += bytes;
                lane.urgent -= usize::from(is_urgent(item));
                since = since.min(lane.rests_until.max(*arrived));
                out.extend(lane.items.pop_front().map(|(item, _)| item));
                self.len -= 1;
            }
            total += taken;
            if total >= GROUP_BYTES_MAX {
                break;
            }
        }
        since
    }

    pub(crate) fn take_all(&mut self) -> impl Iterator<Item = QueuedWrite> {
        self.len = 0;
        self.lanes.values_mut().for_each(|lane| lane.urgent = 0);
        self.lanes.values_mut().flat_map(|lane| lane.items.drain(..)).map(|(item, _)| item)
    }

    /// Returns when the first lane with waiting items may write again.
    pub(crate) fn next_due(&self) -> Option<Duration> {
        self.lanes.values().filter(|lane| !lane.items.is_empty()).map(|lane| lane.rests_until).min()
    }

    /// Returns how long the node should not read from a connection, because its volume rests while another
    /// one commits. Receiving and checking batches costs as much as writing them.
    pub(crate) fn rest_of_sender(&self, connection: u64, now: Duration) -> Option<Duration> {
        let is_resting = |lane: &&Lane| now < lane.rests_until && now < lane.bulk_until;
        let lane = self.lanes.values().filter(is_resting).find(|lane| lane.sender == Some(connection))?;
        (self.committing_count(now) > 0).then(|| (lane.rests_until - now).min(REST_MAX))
    }

    /// Charges the volumes for a write that ended at `now`, and returns the sum of the rests that begin.
    /// `pause_per_mib` gives the throttle's pause for a volume, if it were the only writer.
    pub(crate) fn charge<'a>(
        &mut self,
        written: impl Iterator<Item = &'a QueuedWrite>,
        (now, took): (Duration, Duration),
        pause_per_mib: impl Fn(VolumeId) -> Duration,
    ) -> Duration {
        self.decay(now);
        let mut turns: BTreeMap<VolumeId, usize> = BTreeMap::new();
        for header in written.filter_map(|item| item.entry.as_ref()?.batch_header()) {
            let (volume, bytes) = (header.segment.volume, header.total_len());
            *turns.entry(volume).or_default() += bytes;
            let lane = self.lanes.entry(volume).or_default();
            lane.usage += bytes as u64 + u64::from(header.records) * RECORD_COST;
        }
        for (volume, bytes) in &turns {
            let lane = self.lanes.entry(*volume).or_default();
            if *bytes >= BULK_BYTES {
                (lane.bulk_until, lane.commits_until) = (now + USAGE_HALF_LIFE, Duration::ZERO);
            } else if now >= lane.bulk_until {
                lane.commits_until = now + COMMITTING_FOR;
            }
        }
        let usages = self.lanes.values().map(|lane| lane.usage as f64);
        let (total, heaviest) = (usages.clone().sum::<f64>(), usages.fold(1.0, f64::max));
        let (is_shared, mut rests) = (self.committing_count(now) > 0, Duration::ZERO);
        for (volume, bytes) in turns {
            let lane = self.lanes.entry(volume).or_default();
            // Lanes rest concurrently, so N equal writers must each pause N times as long as one alone.
            let weight = (total / heaviest) * (lane.usage as f64 / heaviest);
            let pause = pause_per_mib(volume).mul_f64(weight * align_up(bytes) as f64 / f64::from(1 << 20));
            lane.owed += pause;
            if is_shared && bytes >= BULK_BYTES {
                let longest = REST_MAX.mul_f64(bytes as f64 / TURN_BYTES as f64);
                lane.owed += (took * REST_PER_WRITE).min(longest).saturating_sub(pause);
            }
            if lane.owed >= REST_MIN {
                let rest = std::mem::take(&mut lane.owed).min(PAUSE_MAX);
                lane.rests_until = now + rest;
                rests += rest;
            }
        }
        rests
    }

    /// Lets the usage fade, and forgets the volumes that have become quiet.
    fn decay(&mut self, now: Duration) {
        let halvings = now.saturating_sub(self.decayed_at).as_millis() / USAGE_HALF_LIFE.as_millis();
        if halvings > 0 {
            self.decayed_at = now;
            self.lanes.retain(|_, lane| {
                lane.usage >>= halvings.min(63);
                lane.usage > 0 || !lane.items.is_empty()
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::patch::Patch;
    use sextant_redo::{Batch, BatchBuilder, Lsn, Mtr, PageId, PgId, RecordLinks, SegmentId, VolumeEpoch};

    use super::*;
    use crate::core::ReplyAddress;

    const MS: Duration = Duration::from_millis(1);

    /// Returns an append of `kib` KiB, from the connection that has the number of its volume.
    fn append(volume: u64, kib: u64) -> QueuedWrite {
        let segment = SegmentId { volume: VolumeId(volume), pg: PgId(0) };
        let (mut builder, mut mtr) = (BatchBuilder::new(segment, VolumeEpoch(1)), Mtr::new());
        for n in 0..kib {
            mtr.clear();
            let page = mtr.add_page(PageId(n), Lsn::ZERO);
            mtr.patch(page, Patch::Set { offset: 24, bytes: &[7; 1000] });
            let links = RecordLinks { lsn: Lsn(n + 1), prev_volume: Lsn(n), prev_pg: Lsn(n), is_cpl: true };
            builder.push(links, &mtr.changes()[0]);
        }
        let batch = Batch::decode(&builder.seal(Lsn::ZERO, Lsn::ZERO).1).expect("valid");
        let answer = (ReplyAddress { connection: volume, request: 0 }, DeferredReply::Appended(segment));
        QueuedWrite { entry: Some(Entry::Batch(batch)), answer: Some(answer) }
    }

    /// Performs a write of one millisecond, and returns the volumes of its items.
    fn write(queue: &mut FairQueue, at_ms: u32, pause_per_mib: Duration) -> Vec<u64> {
        let mut group = VecDeque::new();
        queue.take_turns(MS * at_ms, &mut group);
        queue.charge(group.iter(), (MS * (at_ms + 1), MS), |_| pause_per_mib);
        group.iter().filter_map(volume_of).map(|volume| volume.0).collect()
    }

    #[test]
    fn a_flood_yields_only_while_another_volume_commits() {
        let (mut queue, zero) = (FairQueue::default(), Duration::ZERO);
        (0..15).for_each(|_| queue.push(append(1, 230), zero));
        assert_eq!([0, 1].map(|at| write(&mut queue, at, zero)), [[1; 4], [1; 4]]);
        queue.push(append(2, 1), zero);
        assert_eq!(write(&mut queue, 2, zero), [2, 1]);
        assert_eq!([1, 2].map(|sender| queue.rest_of_sender(sender, MS * 3)), [Some(MS * 4), None]);
        queue.push(append(2, 1), zero);
        assert_eq!((write(&mut queue, 3, zero), queue.next_due()), (vec![2], Some(MS * 7)));
        assert_eq!(write(&mut queue, 7, zero), [1]);
        assert_eq!(write(&mut queue, 100, zero), [1; 4]);
        assert_eq!(write(&mut queue, 101, zero), [1]);
        write(&mut queue, 60_000, zero);
        assert!(queue.lanes.is_empty() && queue.len() == 0);
    }

    #[test]
    fn the_throttle_limits_the_sum_of_the_floods_and_spares_a_light_volume() {
        let flooded = [1, 3].map(|floods| {
            let (mut queue, mut written) = (FairQueue::default(), Vec::new());
            (0..90).for_each(|n| queue.push(append(1 + n % floods, 200), Duration::ZERO));
            for at in 0..500 {
                queue.push(append(9, 1), MS * at);
                written.extend(write(&mut queue, at, MS * 60));
                assert!(queue.lanes[&VolumeId(9)].items.len() <= 2);
            }
            written.iter().filter(|volume| **volume != 9).count()
        });
        assert!(flooded.iter().all(|batches| (30..50).contains(batches)), "{flooded:?}");
    }

    #[test]
    fn a_reply_stays_after_the_batches_of_its_own_volume() {
        let (mut queue, zero) = (FairQueue::default(), Duration::ZERO);
        queue.push(append(1, 200), zero);
        write(&mut queue, 0, MS * 60);
        queue.push(append(1, 1), zero);
        for volume in [1, 2] {
            queue.push(QueuedWrite { entry: None, ..append(volume, 1) }, zero);
        }
        assert_eq!(write(&mut queue, 1, zero), [2]);
        let segment = SegmentId { volume: VolumeId(1), pg: PgId(0) };
        let entry = Some(Entry::Epochs(segment, crate::testing::epochs(2)));
        queue.push(QueuedWrite { entry, answer: None }, zero);
        assert_eq!(write(&mut queue, 2, zero), [1, 1, 1], "an opening ends the rest");
    }
}
