//! Throttles appends so that materialization keeps up. The pause grows as the record index and the log approach their limits, and
//! with the backlog of hot pages ([`super::hot`]). Short pauses replace the long stalls that occur at the limit
//! ([`crate::append_backpressure`]).
//! The same pause keeps a long bulk load from outrunning the archive, which would leave a gap in the backup.
//!
//! The materializer's speed is not measured. The pause settles by itself at the length where log arrives as fast as it is
//! materialized. [`crate::fair_queue`] gives the pauses to the volumes that write most.

use std::rc::Rc;
use std::time::Duration;

use sextant_redo::VolumeId;

use crate::append_backpressure::is_light;
use crate::append_queue::AppendQueue;
use crate::log::NodeLog;
use crate::node::{NodeOptions, Segments};

use super::hot::HotPages;
use super::node_pages::NodePages;

/// The log size, as a multiple of its budget, at which throttling starts and at which it is strongest.
const LOG: (f64, f64) = (1.5, 3.0);
/// The fill level of the record index at which throttling starts and at which it is strongest.
const RECORD_INDEX: (f64, f64) = (0.75, 1.0);
/// The backlog of frequently modified (hot) pages at which throttling starts, and at which it is strongest.
/// It is measured as the fraction of the log cache overwritten since those pages were last scanned. Records
/// evicted from that cache cost ten times as much to apply.
const HOT_PAGES: (f64, f64) = (0.2, 0.6);
/// The share of `archive_hold_bytes` at which throttling starts and at which it is strongest.
const ARCHIVE: (f64, f64) = (0.5, 0.9);
/// The pause per MiB of log written, at maximum pressure.
const PAUSE_PER_MIB: Duration = Duration::from_millis(60);

/// Maps `now` linearly so that `start` is 0 and `end` is 1. A negative result means no pressure.
fn pressure(now: f64, (start, end): (f64, f64)) -> f64 {
    (now - start) / (end - start)
}

/// Measures how close the log, the record index and the hot page backlog are to their limits.
pub(crate) struct WritePressure {
    pub(crate) options: NodeOptions,
    pub(crate) segments: Segments,
    pub(crate) log: Rc<NodeLog>,
    pub(crate) queue: Rc<AppendQueue>,
    pub(crate) pages: Rc<NodePages>,
    pub(crate) hot_pages: Rc<HotPages>,
}

impl WritePressure {
    fn of_log(&self) -> f64 {
        let used = self.log.bytes_needed() as f64;
        pressure(used / (self.options.log_budget_bytes as f64).max(1.0), LOG)
    }

    fn of_record_index(&self) -> f64 {
        let pending = self.segments.borrow().pending_record_count() as f64;
        pressure(pending / (self.options.pending_records_max as f64).max(1.0), RECORD_INDEX)
    }

    fn of_hot_pages(&self) -> f64 {
        pressure(self.hot_pages.scan_lag(), HOT_PAGES)
    }

    fn of_archive(&self) -> f64 {
        let (now, first) = (self.pages.context.host.now(), self.log.hot.borrow().first_file());
        pressure(self.log.hold.backlog_share(now, first, &self.options), ARCHIVE)
    }

    /// Whether appends are being throttled or delayed because materialization lags.
    pub(super) fn is_urgent(&self) -> bool {
        self.of_log() > 0.0 || self.of_record_index() > 0.0 || self.queue.backpressure.borrow().is_holding()
    }

    /// Returns the pressure of the record index, unless other volumes have filled it.
    fn of_records_of(&self, volume: VolumeId) -> f64 {
        let pressure = self.of_record_index();
        let is_spared = || {
            let pending = self.segments.borrow().pending_records_by_volume();
            let has_few = pending.get(&volume).is_none_or(|own| *own < self.options.pending_records_max / 16);
            has_few && is_light(&pending, volume)
        };
        if pressure > 0.0 && is_spared() { 0.0 } else { pressure }
    }

    /// Returns a volume's pause per MiB of log. It ignores what a pause cannot relieve: a full disk, where no
    /// image can be written, and old log that cannot be freed yet.
    pub(crate) fn pause_per_mib(&self, volume: VolumeId) -> Duration {
        let pressure: f64 = if self.pages.is_device_full() {
            0.0
        } else if self.log.pinned_until.get().is_some() {
            self.of_records_of(volume)
        } else {
            self.of_log().max(self.of_records_of(volume)).max(self.of_hot_pages()).max(self.of_archive())
        };
        PAUSE_PER_MIB.mul_f64(pressure.clamp(0.0, 1.0))
    }
}
