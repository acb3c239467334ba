//! Retains log that may not be archived yet. A log file is *released* when no page and no log-only (tail)
//! segment needs it, and is freed once its contents are archived.
//!
//! Invariants:
//! - A full segment frees no log above the LSN that it knows to be archived, unless it holds too much: more bytes than allowed,
//!   or more batches than fit in memory.
//! - On a disk without space, appends wait for a working archive. The log of a group that the node has
//!   [given up on](super::patience) is freed, so that commits continue.
//! - Released log does not count toward the log budget, since that would needlessly materialize newer log.
//!
//! Without an archive, released log is freed immediately.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use sextant_redo::{Lsn, SegmentId};
use tokio::sync::Notify;

use super::patience::Patience;
use super::report::Report;
use crate::core::{Segment, Store};
use crate::node::NodeOptions;

/// The archive counts as working for this long after it let a log file go. That covers several of the
/// intervals at which a node reads the progress of the other nodes.
const WORKING_FOR: Duration = Duration::from_secs(45);

/// While space is tight, a file is released as soon as it is full, so even a prompt archive lags by this many.
pub(crate) const RECENT_FILES: u32 = 2;

/// How much disk space there is for log that only the archive needs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum HoldSpace {
    #[default]
    Ample,
    Tight,
    Exhausted,
}

/// Tracks which log files are retained only for the archive.
#[derive(Debug, Default)]
pub(crate) struct ArchiveHold {
    /// The maximum bytes of released log to retain for the archive, or 0 if there is no archive.
    bytes_max: Cell<u64>,
    space: Cell<HoldSpace>,
    patience: RefCell<Patience>,
    /// Log files below this number are released: only the archive can still need them.
    released: Cell<u32>,
    /// The number of batches in files that only the archive still needs. Each batch has an entry in memory.
    batches: Cell<usize>,
    /// The LSN up to which each group is known to be archived.
    archived: RefCell<BTreeMap<SegmentId, Lsn>>,
    /// Whether the first log file that must be retained for the archive has to be recomputed.
    is_changed: Cell<bool>,
    /// When the archive's progress last allowed a log file to be freed.
    freed_at: Cell<Option<Duration>>,
    /// The groups for which a client is waiting until their log is archived.
    wanted: RefCell<BTreeSet<SegmentId>>,
    archiving_requested: Notify,
    /// Tells the archive thread to postpone large merges. Each request sets it, and a waiting client repeats its request.
    is_hurried: Arc<AtomicBool>,
    /// The archive status reported to operators.
    pub(crate) report: RefCell<Report>,
}

impl ArchiveHold {
    /// Enables retention of up to `bytes_max` bytes of released log for the archive.
    pub(crate) fn begin(&self, bytes_max: u64) {
        self.bytes_max.set(bytes_max);
    }

    /// Whether archiving is enabled, so that log is retained for it.
    pub(crate) fn is_on(&self) -> bool {
        self.bytes_max.get() > 0
    }

    /// Returns the file number below which any remaining log is retained only for the archive.
    pub(crate) fn released(&self) -> u32 {
        self.released.get()
    }

    /// Returns the number of batches in files that only the archive still needs.
    pub(crate) fn batches(&self) -> usize {
        self.batches.get()
    }

    /// Records that only the archive can still need the log below `file`.
    pub(crate) fn release(&self, file: u32, store: &Store) {
        self.released.set(self.released.get().max(file));
        self.recount_batches(store);
        self.is_changed.set(true);
    }

    /// Recounts the batches in files that only the archive still needs.
    pub(crate) fn recount_batches(&self, store: &Store) {
        self.batches.set(store.batch_count_below(self.released.get()));
    }

    /// Requests that a group's current log be archived now, because a client is waiting.
    pub(crate) fn request_archiving(&self, segment: SegmentId) {
        if self.is_on() {
            self.wanted.borrow_mut().insert(segment);
            self.postpone_merges();
            self.archiving_requested.notify_one();
        }
    }

    /// Interrupts the large merge in progress, whose group archives no log meanwhile.
    pub(super) fn postpone_merges(&self) {
        self.is_hurried.store(true, Relaxed);
    }

    /// Returns a flag that each request to archive any group sets.
    pub(crate) fn hurry_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.is_hurried)
    }

    /// Resolves when archiving has been requested since the last call.
    pub(crate) async fn archiving_requested(&self) {
        self.archiving_requested.notified().await;
    }

    /// Whether a client is waiting for this group's log to be archived.
    pub(crate) fn is_wanted(&self, segment: SegmentId) -> bool {
        self.wanted.borrow().contains(&segment)
    }

    /// Clears a group's archiving request, once its backlog is archived.
    pub(crate) fn clear_request(&self, segment: SegmentId) {
        self.wanted.borrow_mut().remove(&segment);
    }

    /// Records that a group's log is archived up to `point`.
    pub(crate) fn archived(&self, segment: SegmentId, point: Lsn) {
        if self.archived.borrow_mut().insert(segment, point).unwrap_or_default() != point {
            self.on_progress(segment);
        }
    }

    /// Records that less of a group's log has to be retained.
    pub(crate) fn on_progress(&self, segment: SegmentId) {
        self.patience.borrow_mut().on_progress(segment);
        self.is_changed.set(true);
    }

    /// Records the state of the disk. The caller repeats this, so that waits for the archive can expire.
    pub(crate) fn set_space(&self, space: HoldSpace) {
        self.space.set(space);
        match space {
            HoldSpace::Ample => self.patience.borrow_mut().on_ample_space(),
            HoldSpace::Tight | HoldSpace::Exhausted => self.is_changed.set(true),
        }
    }

    pub(super) fn is_short_of_space(&self) -> bool {
        self.space.get() != HoldSpace::Ample
    }

    /// Returns the number of log files that a disk which is short of space can expect the archive to free.
    pub(crate) fn files_awaited(&self, now: Duration, first: u32) -> u32 {
        let is_awaited = self.is_short_of_space()
            && !self.report.borrow().is_failing()
            && !self.patience.borrow().has_given_up(now);
        if is_awaited { self.files_held(first) } else { 0 }
    }

    /// Whether log must be archived before any other work on the archive.
    pub(super) fn is_urgent(&self, first: u32, options: &NodeOptions) -> bool {
        self.is_short_of_space() && self.files_held(first) > 0 || self.holds_much_log(first, options)
    }

    /// Whether so much log is retained for the archive that the node should check soon how much of it has
    /// been archived. `first` is the oldest existing log file.
    pub(crate) fn holds_much_log(&self, first: u32, options: &NodeOptions) -> bool {
        self.files_held(first) > self.files_max(options) / 4
            || u64::from(self.files_held(first)) * options.log_file_bytes > options.log_budget_bytes
            || self.batches.get() > options.pending_records_max / 4
    }

    /// Returns the share of its limit that the retained log takes while the archive works. It is zero during
    /// an outage, which slower writes would not end.
    pub(crate) fn backlog_share(&self, now: Duration, first: u32, options: &NodeOptions) -> f64 {
        if self.freed_at.get().is_none_or(|at| now > at + WORKING_FOR) {
            return 0.0;
        }
        f64::from(self.files_held(first)) / f64::from(self.files_max(options).max(1))
    }

    pub(crate) fn files_held(&self, first: u32) -> u32 {
        self.released.get().saturating_sub(first)
    }

    fn files_max(&self, options: &NodeOptions) -> u32 {
        u32::try_from(self.bytes_max.get() / options.log_file_bytes).unwrap_or(u32::MAX)
    }

    /// Returns the file number below which log may be freed. `first` is the oldest existing log file.
    pub(crate) fn free_to(&self, now: Duration, first: u32, store: &Store, options: &NodeOptions) -> u32 {
        let (released, held) = (self.released.get(), self.files_held(first));
        let may_hold =
            if self.batches.get() > options.pending_records_max { held / 2 } else { self.files_max(options) };
        let too_much = released.saturating_sub(may_hold.min(held));
        let (archived, given_up) = match held > 0 && self.is_changed.take() {
            true => (self.first_held(first, store), self.given_up_below(now, store)),
            false => (first, first),
        };
        if archived > first {
            self.freed_at.set(Some(now));
        }
        archived.max(given_up).min(released).max(too_much).max(first)
    }

    /// Forces the freeable range to be recomputed, after an attempt to free it failed.
    pub(crate) fn mark_changed(&self) {
        self.is_changed.set(true);
    }

    /// Returns the first log file, at or after `first`, that may hold unarchived log.
    fn first_held(&self, first: u32, store: &Store) -> u32 {
        let mut held = u32::MAX;
        for (id, slot) in store.segments() {
            held = held.min(self.first_held_for(*id, &slot.segment));
            if held <= first {
                return first;
            }
        }
        held
    }

    /// Returns the first log file that is retained for a segment, or `u32::MAX` if none is.
    fn first_held_for(&self, id: SegmentId, segment: &Segment) -> u32 {
        if !segment.kind().is_full() {
            return u32::MAX;
        }
        let archived = self.archived.borrow().get(&id).copied().unwrap_or_default();
        // A segment archives nothing during a page copy, and afterwards its log starts at the copy point.
        let above = segment.copy_in_progress().map_or(archived, |copy| copy.point.max(archived));
        segment.chain().first_file_above(above).unwrap_or(u32::MAX)
    }

    /// Starts to wait for the groups that hold released log on a disk that is short of space. Returns the file
    /// number below which log must be freed although it is not archived.
    fn given_up_below(&self, now: Duration, store: &Store) -> u32 {
        if !self.is_short_of_space() {
            return 0;
        }
        let (mut patience, report) = (self.patience.borrow_mut(), self.report.borrow());
        patience.retain(|id| store.segments().contains_key(id));
        let mut awaited = u32::MAX;
        for (id, slot) in store.segments() {
            let file = self.first_held_for(*id, &slot.segment);
            if file < self.released.get() && patience.waits_for(*id, now, report.failing_since(*id)) {
                awaited = awaited.min(file);
            }
        }
        if self.space.get() == HoldSpace::Exhausted { awaited } else { 0 }
    }
}
