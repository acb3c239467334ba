//! The append path. Under one short lock it allocates LSNs, encodes records into their protection group's open batch, and links
//! the volume, group and page chains. An append never waits.
//!
//! A batch is available to the sender from its first record and keeps filling until the sender takes it. The sender always takes
//! everything, and mini-transactions are appended atomically under the lock. The taken log is therefore always a prefix that ends
//! at a consistency point.
//!
//! The sender is woken when the first unsent record is appended, when the first commit starts waiting, when
//! much log has accumulated, and when the waiting commits reach both the expected number and the number of
//! open transactions. It is not woken while a round is in flight, because it checks the log when the round
//! ends. [`crate::group_commit`] decides when it takes the log.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::SeqCst};

use parking_lot::Mutex;
use sextant_redo::{BatchBuilder, Geometry, Lsn, Mtr, RecordLinks, SegmentId, VolumeEpoch};
use tokio::sync::Notify;

use crate::Reservation;
use crate::group_commit::{GATHERED_BYTES, PendingLog};
use crate::log_quota::LogQuota;
use crate::metrics::METRICS;

pub(crate) struct Log {
    inner: Mutex<Inner>,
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
    /// The groups with an open batch, ordered by the batch's first LSN.
    open: Vec<usize>,
    full: Vec<ClosedBatch>,
}

struct Group {
    segment: SegmentId,
    last: Lsn,
    start: BatchStart,
    builder: BatchBuilder,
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
            inner: Mutex::new(Inner { next, last, groups: Vec::new(), open: Vec::new(), full: Vec::new() }),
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
        inner.groups.push(Group {
            segment,
            last,
            start: BatchStart::default(),
            builder: BatchBuilder::new(segment, self.epoch),
        });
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
        let (lsn, gathered, bytes) = {
            let mut inner = self.inner.lock();
            let before = inner.next;
            let gathered = before.bytes_since(Lsn(self.wake.taken.load(SeqCst)));
            inner.append(self.geometry, self.epoch, self.batch_bytes, mtr, false);
            self.next.store(inner.next.0, SeqCst);
            let lsn = inner.last;
            on_lsn(lsn);
            (lsn, gathered, inner.next.bytes_since(before))
        };
        self.quota.return_unused(&reservation, bytes);
        METRICS.log_bytes.inc_by(bytes);
        METRICS.mtrs.inc();
        if gathered == 0 || (gathered < GATHERED_BYTES && gathered + bytes >= GATHERED_BYTES) {
            self.wake_idle_sender();
        }
        lsn
    }

    /// Appends a mini-transaction from another region's log. Its changes already have LSNs, above all existing ones. No space is
    /// reserved, so the caller must respect [`LogQuota::limit`].
    pub(crate) fn append_with_lsns(&self, mtr: &mut Mtr) -> Lsn {
        let (lsn, gathered, bytes) = {
            let mut inner = self.inner.lock();
            let before = inner.next;
            let gathered = before.bytes_since(Lsn(self.wake.taken.load(SeqCst)));
            inner.append(self.geometry, self.epoch, self.batch_bytes, mtr, true);
            self.next.store(inner.next.0, SeqCst);
            (inner.last, gathered, inner.next.bytes_since(before))
        };
        METRICS.log_bytes.inc_by(bytes);
        METRICS.mtrs.inc();
        if gathered == 0 || (gathered < GATHERED_BYTES && gathered + bytes >= GATHERED_BYTES) {
            self.wake_idle_sender();
        }
        lsn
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
        let mut inner = self.inner.lock();
        let inner = &mut *inner;
        for group in std::mem::take(&mut inner.open) {
            inner.full.push(inner.groups[group].close(group, self.epoch));
        }
        let mut batches = std::mem::take(&mut inner.full);
        batches.sort_unstable_by_key(|b| b.start.first);
        self.wake.taken.store(inner.next.0, SeqCst);
        (!batches.is_empty()).then_some(Round { batches, last: inner.last })
    }
}

impl Inner {
    /// Appends a mini-transaction. If `keeps` is set, its changes keep the LSNs that they already have, and
    /// `next` serves only to count the log's bytes.
    fn append(
        &mut self,
        geometry: Geometry,
        epoch: VolumeEpoch,
        batch_bytes: usize,
        mtr: &mut Mtr,
        keeps: bool,
    ) {
        let cpl_before = self.last;
        let count = mtr.changes().len();
        let groups = self.groups.len();
        assert!(
            mtr.changes().iter().all(|c| (geometry.pg_for_page(c.page).0 as usize) < groups),
            "every page of a mini-transaction has a protection group: ensure_pages comes first"
        );
        for (n, change) in mtr.changes_mut().iter_mut().enumerate() {
            let index = geometry.pg_for_page(change.page).0 as usize;
            let group = &mut self.groups[index];
            if !keeps {
                change.lsn = self.next;
            }
            assert!(change.lsn > self.last, "log only grows");
            let links = RecordLinks {
                lsn: change.lsn,
                prev_volume: self.last,
                prev_pg: group.last,
                is_cpl: n + 1 == count,
            };
            if group.builder.is_empty() {
                group.start = BatchStart {
                    first: links.lsn,
                    prev_volume: links.prev_volume,
                    cpl_before,
                    prev_pg: links.prev_pg,
                };
                self.open.push(index);
            }
            let len = group.builder.push(links, change);
            (group.last, self.last) = (links.lsn, links.lsn);
            self.next = self.next.advance(len as u64);
            if group.builder.len() >= batch_bytes {
                self.full.push(group.close(index, epoch));
                self.open.retain(|open| *open != index);
            }
        }
    }
}

impl Group {
    /// Closes the open batch without sealing it, because sealing computes a checksum, which should not happen under the lock.
    fn close(&mut self, index: usize, epoch: VolumeEpoch) -> ClosedBatch {
        let empty = BatchBuilder::new(self.segment, epoch);
        ClosedBatch { group: index, start: self.start, builder: std::mem::replace(&mut self.builder, empty) }
    }
}
