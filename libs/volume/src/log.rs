//! The append path. Under one short lock it allocates LSNs, links the volume, group and page chains, and gives each record its
//! place in its protection group's open batch. The record is encoded afterwards, into the thread's [stripe](crate::log_stripes).
//! An append never waits.
//!
//! A batch is available to the sender from its first record and keeps filling until the sender takes it. The sender always takes
//! everything, and waits for the appends in progress. The taken log is therefore always a prefix that ends at a consistency point.
//!
//! The sender is woken when the first unsent record is appended, when the first commit starts waiting, when
//! much log has accumulated, and when the waiting commits reach both the expected number and the number of
//! open transactions. It is not woken while a round is in flight, because it checks the log when the round
//! ends. [`crate::group_commit`] decides when it takes the log.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::SeqCst};

use parking_lot::Mutex;
use sextant_redo::batch_layout::BatchLayout;
use sextant_redo::{BatchBuilder, Geometry, Lsn, Mtr, RecordLinks, SegmentId, VolumeEpoch};
use tokio::sync::Notify;

use crate::Reservation;
use crate::group_commit::{GATHERED_BYTES, PendingLog};
use crate::log_quota::LogQuota;
use crate::log_stripes::{LogStripes, PlacedRecord};
use crate::metrics::METRICS;

pub(crate) struct Log {
    /// A stripe is locked before this.
    inner: Mutex<Inner>,
    stripes: LogStripes,
    pub(crate) quota: Arc<LogQuota>,
    /// A copy of the next LSN that can be read without the lock.
    next: AtomicU64,
    epoch: VolumeEpoch,
    geometry: Geometry,
    /// A batch that exceeds this size is closed, and a new one is started.
    batch_bytes: usize,
    /// The number of open transactions, which may commit.
    pub(crate) open: Arc<AtomicUsize>,
    wake: Wake,
}

/// The state that decides when to wake the sender after it has taken a round of log.
struct Wake {
    /// The next LSN at the time when the sender last took log.
    taken: AtomicU64,
    /// The number of commits that wait for a record which the sender has not taken yet.
    waiting: AtomicUsize,
    /// The number of waiting commits that the sender expects.
    expected: AtomicUsize,
    /// Whether a round is in flight. The sender need not be woken meanwhile, because it checks the log when
    /// the round ends.
    busy: AtomicBool,
    notify: Notify,
}

struct Inner {
    next: Lsn,
    last: Lsn,
    groups: Vec<Group>,
    /// The unsent batches, ordered by first LSN.
    batches: Vec<PlannedBatch>,
}

struct Group {
    segment: SegmentId,
    last: Lsn,
    /// The index in [`Inner::batches`] of the batch that takes the group's next record.
    open: Option<usize>,
}

/// A batch whose records are still in the stripes.
struct PlannedBatch {
    segment: SegmentId,
    start: BatchStart,
    layout: BatchLayout,
}

/// The first LSN of a batch and its links to earlier records.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct BatchStart {
    pub(crate) first: Lsn,
    /// The volume's record that precedes `first`.
    pub(crate) prev_volume: Lsn,
    /// Last consistency point below `first`.
    pub(crate) cpl_before: Lsn,
    /// The protection group's record that precedes `first`.
    pub(crate) prev_pg: Lsn,
}

/// A batch that accepts no more records, but whose checksum is not computed yet.
pub(crate) struct ClosedBatch {
    pub(crate) group: usize,
    pub(crate) start: BatchStart,
    pub(crate) builder: BatchBuilder,
}

/// All log written since the previous round.
pub(crate) struct Round {
    /// The batches, ordered by first LSN.
    pub(crate) batches: Vec<ClosedBatch>,
    /// The last LSN of the volume's log, which is a consistency point.
    pub(crate) last: Lsn,
}

impl Log {
    /// Creates a log whose newest record is `last` and whose new LSNs start above `base`. LSNs are limited to `base` + `lal`.
    pub(crate) fn new(
        epoch: VolumeEpoch,
        geometry: Geometry,
        last: Lsn,
        base: Lsn,
        lal: u64,
        batch_bytes: usize,
    ) -> Log {
        let next = base.advance(1);
        Log {
            inner: Mutex::new(Inner { next, last, groups: Vec::new(), batches: Vec::new() }),
            stripes: LogStripes::default(),
            quota: LogQuota::new(next, base, lal),
            next: AtomicU64::new(next.0),
            epoch,
            geometry,
            batch_bytes,
            open: Arc::default(),
            wake: Wake {
                taken: AtomicU64::new(next.0),
                waiting: AtomicUsize::new(0),
                expected: AtomicUsize::new(0),
                busy: AtomicBool::new(false),
                notify: Notify::new(),
            },
        }
    }

    /// Adds the next protection group, whose newest record is `last`.
    pub(crate) fn add_group(&self, segment: SegmentId, last: Lsn) {
        let mut inner = self.inner.lock();
        debug_assert_eq!(inner.groups.len(), segment.pg.0 as usize);
        inner.groups.push(Group { segment, last, open: None });
    }

    /// Returns the number of writable protection groups.
    pub(crate) fn groups(&self) -> usize {
        self.inner.lock().groups.len()
    }

    pub(crate) fn next_lsn(&self) -> Lsn {
        Lsn(self.next.load(SeqCst))
    }

    /// Returns the LSN of the last record.
    pub(crate) fn last(&self) -> Lsn {
        self.inner.lock().last
    }

    /// Appends a mini-transaction; see [`crate::LogStore::append`].
    pub(crate) fn append(&self, reservation: Reservation, mtr: &mut Mtr, on_lsn: &mut dyn FnMut(Lsn)) -> Lsn {
        assert!(
            !mtr.is_empty() && mtr.max_log_bytes() as u64 <= reservation.bytes,
            "the reservation covers the mini-transaction"
        );
        let (lsn, bytes) = self.place_and_encode(mtr, false, on_lsn);
        self.quota.return_unused(&reservation, bytes);
        lsn
    }

    /// Appends a mini-transaction from another region's log. Its changes already have LSNs, above all existing ones. No space is
    /// reserved, so the caller must respect [`LogQuota::limit`].
    pub(crate) fn append_with_lsns(&self, mtr: &mut Mtr) -> Lsn {
        self.place_and_encode(mtr, true, &mut |_| {}).0
    }

    /// Returns the mini-transaction's last LSN and its bytes. `keeps` is as in [`Inner::place`].
    fn place_and_encode(&self, mtr: &mut Mtr, keeps: bool, on_lsn: &mut dyn FnMut(Lsn)) -> (Lsn, u64) {
        let mut stripe = self.stripes.lock_own();
        let placed = stripe.reserve(mtr.changes().len());
        let (lsn, gathered, bytes) = {
            let mut inner = self.inner.lock();
            let before = inner.next;
            let gathered = before.bytes_since(Lsn(self.wake.taken.load(SeqCst)));
            inner.place(self.geometry, self.batch_bytes, mtr, keeps, placed);
            self.next.store(inner.next.0, SeqCst);
            on_lsn(inner.last);
            (inner.last, gathered, inner.next.bytes_since(before))
        };
        stripe.encode(mtr.changes());
        drop(stripe);
        METRICS.log_bytes.inc_by(bytes);
        METRICS.mtrs.inc();
        if gathered == 0 || (gathered < GATHERED_BYTES && gathered + bytes >= GATHERED_BYTES) {
            self.wake_idle_sender();
        }
        (lsn, bytes)
    }

    /// Counts a commit that waits for `lsn`, unless that record was already taken for sending.
    pub(crate) fn count_waiting_commit(&self, lsn: Lsn) {
        if lsn.0 < self.wake.taken.load(SeqCst) {
            return;
        }
        let waiting = self.wake.waiting.fetch_add(1, SeqCst) + 1;
        if waiting == 1 || self.are_enough(waiting) {
            self.wake_idle_sender();
        }
    }

    fn are_enough(&self, waiting: usize) -> bool {
        waiting >= self.open.load(SeqCst) && waiting >= self.wake.expected.load(SeqCst)
    }

    /// Sets the minimum number of waiting commits that wakes the sender. Returns true if that number may
    /// already have been reached, in which case the sender must check the log again. The commits must also be
    /// at least as many as the open transactions.
    pub(crate) fn expect_commits(&self, waiting: usize) -> bool {
        let before = self.wake.expected.swap(waiting, SeqCst);
        before > waiting && self.are_enough(self.wake.waiting.load(SeqCst))
    }

    /// Wakes the sender unless a round is in flight. An appender changes the log before it reads `busy`, and the sender reads the
    /// log after it clears `busy`, so at least one of them sees the other.
    fn wake_idle_sender(&self) {
        if !self.wake.busy.load(SeqCst) {
            self.wake_sender();
        }
    }

    /// Sets whether a round is in flight. The sender must check the log after clearing this.
    pub(crate) fn set_busy(&self, busy: bool) {
        self.wake.busy.store(busy, SeqCst);
    }

    pub(crate) fn wake_sender(&self) {
        self.wake.notify.notify_one();
    }

    /// Resolves when the sender should check the log.
    pub(crate) async fn sender_woken(&self) {
        self.wake.notify.notified().await;
    }

    /// Returns the amount of unsent log and the numbers of waiting commits and open transactions.
    pub(crate) fn gathered(&self) -> PendingLog {
        let taken = Lsn(self.wake.taken.load(SeqCst));
        let bytes = self.next_lsn().bytes_since(taken);
        PendingLog { bytes, waiting: self.wake.waiting.load(SeqCst), open: self.open.load(SeqCst) }
    }

    /// Takes all unsent log, or returns `None` if there is none.
    pub(crate) fn take(&self) -> Option<Round> {
        // Reset the count before locking: every commit counted so far has already logged its record, so this round includes it.
        self.wake.waiting.store(0, SeqCst);
        let ((planned, last), records) = self.stripes.take_after(|| {
            let mut inner = self.inner.lock();
            let planned = std::mem::take(&mut inner.batches);
            for batch in &planned {
                inner.groups[batch.segment.pg.0 as usize].open = None;
            }
            self.wake.taken.store(inner.next.0, SeqCst);
            (planned, inner.last)
        });
        let close = |PlannedBatch { segment, start, layout }| ClosedBatch {
            group: segment.pg.0 as usize,
            start,
            builder: BatchBuilder::with_layout(segment, self.epoch, layout),
        };
        let mut batches: Vec<ClosedBatch> = planned.into_iter().map(close).collect();
        records.drain(|placed, record| batches[placed.batch].builder.fill(&placed.slot, record));
        (!batches.is_empty()).then_some(Round { batches, last })
    }
}

impl Inner {
    /// Gives the records of a mini-transaction their LSNs and places. If `keeps` is set, its changes keep the LSNs
    /// that they already have, and `next` serves only to count the log's bytes.
    fn place(
        &mut self,
        geometry: Geometry,
        batch_bytes: usize,
        mtr: &mut Mtr,
        keeps: bool,
        placed: &mut Vec<PlacedRecord>,
    ) {
        let cpl_before = self.last;
        let count = mtr.changes().len();
        let groups = self.groups.len();
        assert!(
            mtr.changes().iter().all(|c| (geometry.pg_for_page(c.page).0 as usize) < groups),
            "every page of a mini-transaction has a protection group: ensure_pages comes first"
        );
        for (n, change) in mtr.changes_mut().iter_mut().enumerate() {
            let group = &mut self.groups[geometry.pg_for_page(change.page).0 as usize];
            if !keeps {
                change.lsn = self.next;
            }
            assert!(change.lsn > self.last, "log only grows");
            let (lsn, prev_volume, prev_pg) = (change.lsn, self.last, group.last);
            let batch = group.open.unwrap_or_else(|| {
                let start = BatchStart { first: lsn, prev_volume, cpl_before, prev_pg };
                self.batches.push(PlannedBatch {
                    segment: group.segment,
                    start,
                    layout: BatchLayout::default(),
                });
                self.batches.len() - 1
            });
            let layout = &mut self.batches[batch].layout;
            let slot =
                layout.place(RecordLinks { lsn, prev_volume, prev_pg, is_cpl: n + 1 == count }, change);
            group.open = (layout.bytes() < batch_bytes).then_some(batch);
            (group.last, self.last) = (lsn, lsn);
            self.next = self.next.advance(slot.bytes() as u64);
            placed.push(PlacedRecord { batch, slot });
        }
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::patch::Patch;
    use sextant_redo::{Batch, PageId, PgId, VolumeId};

    use super::*;

    const PAGES: u64 = 4;
    const APPENDS: u64 = 2000;

    fn append_many(log: &Log, thread: u8) {
        let mut mtr = Mtr::new();
        for n in 0..APPENDS {
            mtr.clear();
            for page in 0..PAGES {
                let record = mtr.add_page(PageId(page), Lsn::ZERO);
                mtr.patch(record, Patch::Set { offset: 100, bytes: &[thread; 200][..=(n % 200) as usize] });
            }
            let reservation = log.quota.try_reserve(mtr.max_log_bytes() as u64).expect("room");
            log.append(reservation, &mut mtr, &mut |_| {});
        }
    }

    #[test]
    fn rounds_taken_beside_appends_are_an_unbroken_log_of_whole_mini_transactions() {
        let log = Log::new(VolumeEpoch(1), Geometry::default(), Lsn::ZERO, Lsn::ZERO, 1 << 30, 4096);
        log.add_group(SegmentId { volume: VolumeId(1), pg: PgId(0) }, Lsn::ZERO);
        let (mut last, mut records) = (Lsn::ZERO, 0);
        std::thread::scope(|scope| {
            for thread in 1..=4 {
                let log = &log;
                scope.spawn(move || append_many(log, thread));
            }
            while records < 4 * APPENDS * PAGES {
                let Some(round) = log.take() else { continue };
                for mut closed in round.batches {
                    let batch = Batch::decode(&closed.builder.seal(Lsn::ZERO, Lsn::ZERO).1).expect("a batch");
                    for (_, record) in batch.records().map(|record| record.expect("a record")) {
                        assert_eq!((record.links.prev_volume, record.page.0), (last, records % PAGES));
                        (last, records) = (record.links.lsn, records + 1);
                    }
                }
                assert_eq!((round.last, records % PAGES), (last, 0));
            }
        });
    }
}
