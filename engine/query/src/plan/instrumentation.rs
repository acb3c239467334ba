//! Run-time statistics for EXPLAIN ANALYZE, keyed by the identity of each plan node.

use std::collections::HashMap;
use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sextant_tables::spill::Spill;

use super::explain::{Field, Value};

/// The collector of EXPLAIN ANALYZE statistics for one execution. Clones share the same counters.
#[derive(Clone)]
pub struct Instrumentation {
    timing: bool,
    spill: Arc<Spill>,
    seen: Arc<Mutex<HashMap<usize, Arc<NodeStatistics>>>>,
}

/// The run-time statistics of one plan node.
pub struct NodeStatistics {
    timing: bool,
    /// The accounting of the node's memory use and temporary files.
    spill: Arc<Spill>,
    began: AtomicBool,
    rows: AtomicU64,
    /// The time until the first row, in nanoseconds.
    first: AtomicU64,
    /// The total time, in nanoseconds.
    all: AtomicU64,
}

impl Instrumentation {
    pub fn new(timing: bool, spill: &Arc<Spill>) -> Instrumentation {
        Instrumentation { timing, spill: spill.clone(), seen: Arc::default() }
    }

    /// Returns the statistics of the plan node whose ID is `place`, creating them on first use.
    pub fn node_statistics(&self, place: usize) -> Arc<NodeStatistics> {
        let new = || {
            Arc::new(NodeStatistics {
                timing: self.timing,
                spill: self.spill.child_with_own_counters(),
                began: AtomicBool::new(false),
                rows: AtomicU64::new(0),
                first: AtomicU64::new(0),
                all: AtomicU64::new(0),
            })
        };
        self.seen.lock().entry(place).or_insert_with(new).clone()
    }
}

impl NodeStatistics {
    pub fn spill(&self) -> &Arc<Spill> {
        &self.spill
    }

    /// Records the start of a call that fetches rows from the node.
    pub fn begin_call(&self) -> Option<Instant> {
        self.began.store(true, Ordering::Relaxed);
        self.timing.then(Instant::now)
    }

    /// Records the end of a call that returned `rows` rows.
    pub fn end_call(&self, began: Option<Instant>, rows: usize) {
        let before = self.rows.fetch_add(rows as u64, Ordering::Relaxed);
        let Some(took) = began.map(|began| began.elapsed().as_nanos() as u64) else { return };
        let all = self.all.fetch_add(took, Ordering::Relaxed) + took;
        if before == 0 {
            self.first.store(all, Ordering::Relaxed);
        }
    }

    /// Formats the `(actual ...)` suffix that follows the node's name.
    pub(super) fn actual(&self) -> String {
        if !self.began.load(Ordering::Relaxed) {
            return " (never executed)".to_owned();
        }
        let mut text = String::from(" (actual ");
        if self.timing {
            let of = |nanos: &AtomicU64| format_millis(Duration::from_nanos(nanos.load(Ordering::Relaxed)));
            // Writing to a String cannot fail.
            let _ = write!(text, "time={}..{} ", of(&self.first), of(&self.all));
        }
        let _ = write!(text, "rows={} loops=1)", self.rows.load(Ordering::Relaxed));
        text
    }

    /// Formats the node's peak memory and disk usage, if it used any.
    pub(super) fn memory(&self) -> Option<String> {
        match self.kilobytes() {
            (0, 0) => None,
            (held, 0) => Some(format!("Memory: {held}kB")),
            (held, written) => Some(format!("Memory: {held}kB  Disk: {written}kB")),
        }
    }

    fn kilobytes(&self) -> (usize, usize) {
        (self.spill.peak_memory_bytes().div_ceil(1024), self.spill.bytes_written().div_ceil(1024))
    }

    /// Returns the figures of [`NodeStatistics::memory`] as fields for the structured formats.
    pub(super) fn memory_fields(&self) -> Vec<Field> {
        let (held, written) = self.kilobytes();
        let mut fields = Vec::new();
        if held + written > 0 {
            fields.push(("Peak Memory Usage", Value::Unquoted(held.to_string())));
        }
        if written > 0 {
            fields.push(("Disk Usage", Value::Unquoted(written.to_string())));
        }
        fields
    }

    /// Returns all statistics as fields for the structured formats.
    pub(super) fn fields(&self) -> Vec<Field> {
        let mut fields = Vec::new();
        if self.timing {
            let of = |nanos: &AtomicU64| format_millis(Duration::from_nanos(nanos.load(Ordering::Relaxed)));
            fields.push(("Actual Startup Time", Value::Unquoted(of(&self.first))));
            fields.push(("Actual Total Time", Value::Unquoted(of(&self.all))));
        }
        fields.push(("Actual Rows", Value::Unquoted(self.rows.load(Ordering::Relaxed).to_string())));
        let loops = u64::from(self.began.load(Ordering::Relaxed));
        fields.push(("Actual Loops", Value::Unquoted(loops.to_string())));
        fields.extend(self.memory_fields());
        fields
    }
}

/// Formats a duration in milliseconds with three decimals, as PostgreSQL does.
pub fn format_millis(time: Duration) -> String {
    format!("{:.3}", time.as_secs_f64() * 1000.0)
}
