//! Log that is kept only because the archive may lack it. Log files that no page and no tail needs any more are *released*; they
//! are freed once the archive has what they hold.
//!
//! What must hold:
//! - a full copy frees no log above the point that it knows to be archived, unless it holds too much: more bytes than it may, more
//!   batches than memory has room for, or anything while the device is short of space. Commits go on in any case;
//! - released log does not count for the log's budget: pages would be made of newer log for nothing.
//!
//! Without an archive nothing is held, and released log is freed at once.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use sextant_redo::{Lsn, SegmentId};
use tokio::sync::Notify;

use super::report::Report;
use crate::core::Store;
use crate::node::NodeOptions;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct ArchiveHold {
    /// Bytes of released log that may be held; 0 without an archive.
    bytes_max: Cell<u64>,
    /// The device is short of space.
    no_space: Cell<bool>,
    /// Log files below this one are released.
    released: Cell<u32>,
    /// Batches in them, of which memory holds an entry each.
    batches: Cell<usize>,
    /// Up to where groups are archived, as far as is known here.
    archived: RefCell<BTreeMap<SegmentId, Lsn>>,
    /// What may be freed was not looked at since something changed.
    is_changed: Cell<bool>,
    /// Groups whose log somebody waits for.
    wanted: RefCell<BTreeSet<SegmentId>>,
    asked: Notify,
    /// What operators are told.
    pub(crate) report: RefCell<Report>,
}

impl ArchiveHold {
    /// From now on there is an archive, and so much released log is held for it.
    pub(crate) fn begin(&self, bytes_max: u64) {
        self.bytes_max.set(bytes_max);
    }

    /// True while log is held for an archive.
    pub(crate) fn is_on(&self) -> bool {
        self.bytes_max.get() > 0
    }

    /// Log files below this one are held for the archive alone, as far as they are still there.
    pub(crate) fn released(&self) -> u32 {
        self.released.get()
    }

    /// Batches in released files.
    pub(crate) fn batches(&self) -> usize {
        self.batches.get()
    }

    /// Nothing else here needs the log below `file`.
    pub(crate) fn release(&self, file: u32, store: &Store) {
        self.released.set(self.released.get().max(file));
        self.count(store);
        self.is_changed.set(true);
    }

    /// Released log was freed.
    pub(crate) fn count(&self, store: &Store) {
        self.batches.set(store.batches_below(self.released.get()));
    }

    /// Somebody waits until the archive has what there is of a group's log.
    pub(crate) fn ask(&self, segment: SegmentId) {
        if self.is_on() {
            self.wanted.borrow_mut().insert(segment);
            self.asked.notify_one();
        }
    }

    /// Resolves when somebody has asked since the last call.
    pub(crate) async fn asked(&self) {
        self.asked.notified().await;
    }

    /// Whether somebody waits for this group's log.
    pub(crate) fn is_wanted(&self, segment: SegmentId) -> bool {
        self.wanted.borrow().contains(&segment)
    }

    /// What there was of a group's log is archived: nobody waits for it any more.
    pub(crate) fn served(&self, segment: SegmentId) {
        self.wanted.borrow_mut().remove(&segment);
    }

    /// The archive has a group's log up to here.
    pub(crate) fn archived(&self, segment: SegmentId, point: Lsn) {
        if self.archived.borrow_mut().insert(segment, point) != Some(point) {
            self.is_changed.set(true);
        }
    }

    /// Whether the device is short of space.
    pub(crate) fn set_no_space(&self, no_space: bool) {
        self.no_space.set(no_space);
    }

    /// True while so much is held that it is worth knowing soon what is archived. `first` is the first log file that is there.
    pub(crate) fn is_pressed(&self, first: u32, options: &NodeOptions) -> bool {
        self.files_held(first) > self.files_max(options) / 4
            || self.batches.get() > options.pending_records_max / 4
    }

    fn files_held(&self, first: u32) -> u32 {
        self.released.get().saturating_sub(first)
    }

    fn files_max(&self, options: &NodeOptions) -> u32 {
        u32::try_from(self.bytes_max.get() / options.log_file_bytes).unwrap_or(u32::MAX)
    }

    /// Log files below this one may be freed, of which `first` is the first that is there.
    pub(crate) fn free_to(&self, first: u32, store: &Store, options: &NodeOptions) -> u32 {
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
        archived.min(released).max(too_much).max(first)
    }

    /// What may be freed is to be looked at again: it could not be freed.
    pub(crate) fn look_again(&self) {
        self.is_changed.set(true);
    }

    /// The first log file, not below `first`, with something that the archive may lack.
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
