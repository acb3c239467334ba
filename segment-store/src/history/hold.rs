//! Retains log that may not be archived yet. A log file is *released* when no page and no log-only (tail)
//! segment needs it, and is freed once its contents are archived.
//!
//! Invariants:
//! - A full segment frees no log above the LSN that it knows to be archived, unless it holds too much: more bytes than allowed,
//!   more batches than fit in memory, or any at all while the disk is short of space. Commits continue in every case.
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

use super::report::Report;
use crate::core::Store;
use crate::node::NodeOptions;

/// The archive counts as working for this long after it let a log file go. That covers several of the
/// intervals at which a node reads the progress of the other nodes.
const WORKING_FOR: Duration = Duration::from_secs(45);

/// Tracks which log files are retained only for the archive.
#[derive(Debug, Default)]
pub(crate) struct ArchiveHold {
    /// The maximum bytes of released log to retain for the archive, or 0 if there is no archive.
    bytes_max: Cell<u64>,
    /// Whether the disk is short of space.
    no_space: Cell<bool>,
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
            self.is_hurried.store(true, Relaxed);
            self.archiving_requested.notify_one();
        }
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
        if self.archived.borrow_mut().insert(segment, point) != Some(point) {
            self.is_changed.set(true);
        }
    }

    /// Sets whether the disk is short of space.
    pub(crate) fn set_no_space(&self, no_space: bool) {
        self.no_space.set(no_space);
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

    fn files_held(&self, first: u32) -> u32 {
        self.released.get().saturating_sub(first)
    }

    fn files_max(&self, options: &NodeOptions) -> u32 {
        u32::try_from(self.bytes_max.get() / options.log_file_bytes).unwrap_or(u32::MAX)
    }

    /// Returns the file number below which log may be freed. `first` is the oldest existing log file.
    pub(crate) fn free_to(&self, now: Duration, first: u32, store: &Store, options: &NodeOptions) -> u32 {
        let (released, held) = (self.released.get(), self.files_held(first));
        let may_hold = if self.no_space.get() {
            0
        } else if self.batches.get() > options.pending_records_max {
            held / 2
        } else {
            self.files_max(options)
        };
        let too_much = released.saturating_sub(may_hold.min(held));
        let archived = if held > 0 && self.is_changed.take() { self.first_held(first, store) } else { first };
        if archived > first {
            self.freed_at.set(Some(now));
        }
        archived.min(released).max(too_much).max(first)
    }

    /// Forces the freeable range to be recomputed, after an attempt to free it failed.
    pub(crate) fn mark_changed(&self) {
        self.is_changed.set(true);
    }

    /// Returns the first log file, at or after `first`, that may hold unarchived log.
    fn first_held(&self, first: u32, store: &Store) -> u32 {
        let archived = self.archived.borrow();
        let mut held = u32::MAX;
        for (id, slot) in store.segments() {
            if slot.segment.kind().is_full() {
                let above = archived.get(id).copied().unwrap_or(Lsn::ZERO);
                held = held.min(slot.segment.chain().first_file_above(above).unwrap_or(u32::MAX));
            }
            if held <= first {
                return first;
            }
        }
        held
    }
}
