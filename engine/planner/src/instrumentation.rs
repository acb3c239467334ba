//! Run-time statistics for EXPLAIN ANALYZE, keyed by the identity of each plan node.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_pages::buffer::PageUsage;
use sextant_pages::waits::session_wait_times;
use sextant_resources::sync::Mutex;
use sextant_tables::spill::Spill;

use super::explain::{Field, Value};

/// The collector of EXPLAIN ANALYZE statistics for one execution. Clones share the same counters.
#[derive(Clone)]
pub struct Instrumentation {
    timing: bool,
    buffers: bool,
    has_fractional_rows: bool,
    spill: Arc<Spill>,
    seen: Arc<Mutex<HashMap<usize, Arc<NodeStatistics>>>>,
}

/// The run-time statistics of one plan node.
pub struct NodeStatistics {
    timing: bool,
    buffers: bool,
    has_fractional_rows: bool,
    /// The accounting of the node's memory use and temporary files.
    spill: Arc<Spill>,
    counts: Mutex<Counts>,
}

/// An event that EXPLAIN ANALYZE counts for a node.
#[derive(Debug, Clone, Copy)]
pub enum NodeCounter {
    /// A row failed the node's filter, or a pair of rows failed the join filter.
    RemovedByFilter,
    /// A row that an index method found failed the index conditions.
    RemovedByRecheck,
    /// A scan used its fallback instead of the planned access path.
    Fallbacks,
    /// A scan evaluated its filter on vectors, and returned rows to the row executor.
    VectorizedFilters,
    /// A join sent left rows to index lookups.
    Lookups,
    /// A join loaded its right rows.
    HashBuilds,
    /// A join used a hash table of an earlier run.
    HashReuses,
}

/// The totals of all runs of a node.
#[derive(Clone, Copy, Default)]
struct Counts {
    loops: u64,
    rows: u64,
    /// The time until the first row of each run.
    startup: Duration,
    work: Work,
    /// Whether the current run has returned no row yet.
    is_starting: bool,
    /// The rows that an index-only scan fetched from the table.
    fetched_rows: u64,
    /// The value of each [`NodeCounter`].
    events: [u64; NodeCounter::HashReuses as usize + 1],
    /// The most additional workers with which the node ran in a vectorized pipeline, if it did.
    vectorized: Option<usize>,
}

/// The time and the pages that a node used, including its inputs.
#[derive(Clone, Copy, Default)]
pub struct Work {
    time: Duration,
    pages: PageUsage,
    /// The time spent waiting for storage.
    read_time: Duration,
}

impl Work {
    /// Runs a future and measures it.
    pub async fn of<T>(work: impl Future<Output = T>) -> (T, Work) {
        let (began, waited) = (Instant::now(), session_wait_times());
        let (result, pages) = PageUsage::of(work).await;
        (result, Work { time: began.elapsed(), pages, read_time: session_wait_times().since(waited).pages })
    }

    pub fn plus(self, more: Work) -> Work {
        Work {
            time: self.time + more.time,
            pages: self.pages + more.pages,
            read_time: self.read_time + more.read_time,
        }
    }
}

impl Instrumentation {
    pub fn new(timing: bool, spill: &Arc<Spill>) -> Instrumentation {
        Instrumentation {
            timing,
            buffers: false,
            has_fractional_rows: false,
            spill: spill.clone(),
            seen: Arc::default(),
        }
    }

    /// Sets whether page accesses are reported.
    #[must_use]
    pub fn with_buffers(self, buffers: bool) -> Instrumentation {
        Instrumentation { buffers, ..self }
    }

    /// Sets whether the rows of an average run are shown with two decimals, as in PostgreSQL 18.
    #[must_use]
    pub fn with_fractional_rows(self, has_fractional_rows: bool) -> Instrumentation {
        Instrumentation { has_fractional_rows, ..self }
    }

    /// Returns the statistics of the plan node whose ID is `place`, creating them on first use.
    pub fn node_statistics(&self, place: usize) -> Arc<NodeStatistics> {
        let new = || {
            Arc::new(NodeStatistics {
                timing: self.timing,
                buffers: self.buffers,
                has_fractional_rows: self.has_fractional_rows,
                spill: self.spill.child_with_own_counters(),
                counts: Mutex::default(),
            })
        };
        self.seen.lock().entry(place).or_insert_with(new).clone()
    }
}

impl NodeStatistics {
    pub fn spill(&self) -> &Arc<Spill> {
        &self.spill
    }

    /// Records the start of a run of the node.
    pub fn begin_loop(&self) {
        let mut counts = self.counts.lock();
        counts.loops += 1;
        counts.is_starting = true;
    }

    /// Records a call that returned `rows` rows.
    pub fn record_call(&self, work: Work, rows: usize) {
        let mut counts = self.counts.lock();
        counts.rows += rows as u64;
        counts.work = counts.work.plus(work);
        if counts.is_starting {
            counts.startup += work.time;
            counts.is_starting = rows == 0;
        }
    }

    /// Returns the work recorded so far.
    pub fn work(&self) -> Work {
        self.counts.lock().work
    }

    /// Records that the node was part of a vectorized pipeline, in which it produced `rows` rows. The pipeline's `work` replaces
    /// what was recorded since the node's work was `before`, because it includes that.
    pub fn record_pipeline(&self, (before, work): (Work, Work), rows: u64, workers: usize) {
        let mut counts = self.counts.lock();
        counts.rows += rows;
        counts.work = before.plus(work);
        counts.is_starting = false;
        counts.vectorized = counts.vectorized.max(Some(workers));
    }

    /// Records `loops` runs of a scan that were done in one batch, and that produced `rows` rows together.
    pub fn record_batch(&self, loops: u64, work: Work, rows: u64, workers: usize) {
        let mut counts = self.counts.lock();
        counts.loops += loops;
        counts.rows += rows;
        counts.startup += work.time;
        counts.work = counts.work.plus(work);
        counts.vectorized = counts.vectorized.max(Some(workers));
    }

    /// Records rows that an index-only scan fetched from the table.
    pub fn record_fetched_rows(&self, rows: u64) {
        self.counts.lock().fetched_rows += rows;
    }

    pub(super) fn fetched_rows(&self) -> u64 {
        self.counts.lock().fetched_rows
    }

    pub fn add(&self, counter: NodeCounter, count: u64) {
        self.counts.lock().events[counter as usize] += count;
    }

    pub(super) fn count(&self, counter: NodeCounter) -> u64 {
        self.counts.lock().events[counter as usize]
    }

    pub(super) fn loops(&self) -> u64 {
        self.counts.lock().loops
    }

    /// Returns the startup time, the total time and the rows of an average run, and the number of runs.
    fn averages(&self) -> (String, String, String, u64) {
        let Counts { loops, rows, startup, work, .. } = *self.counts.lock();
        let runs = loops.max(1);
        let time = |total: Duration| format_millis(total.div_f64(runs as f64));
        let rows = match self.has_fractional_rows {
            true => format!("{:.2}", rows as f64 / runs as f64),
            false => ((rows + runs / 2) / runs).to_string(),
        };
        (time(startup), time(work.time), rows, loops)
    }

    /// Formats the `(actual ...)` suffix that follows the node's name.
    pub(super) fn actual(&self) -> String {
        match self.averages() {
            (.., 0) => " (never executed)".to_owned(),
            (first, all, rows, loops) if self.timing => {
                format!(" (actual time={first}..{all} rows={rows} loops={loops})")
            }
            (_, _, rows, loops) => format!(" (actual rows={rows} loops={loops})"),
        }
    }

    /// Formats the lines that follow the node's details.
    pub(super) fn closing_lines(&self) -> Vec<String> {
        let Counts { work: Work { pages, read_time, .. }, vectorized, .. } = *self.counts.lock();
        let mut lines: Vec<String> = vectorized.map(|_| "Vectorized: true".to_owned()).into_iter().collect();
        lines.extend(
            vectorized.filter(|workers| *workers > 0).map(|workers| format!("Workers Launched: {workers}")),
        );
        if self.buffers && pages != PageUsage::default() {
            let counts = [("hit", pages.hits), ("read", pages.reads), ("filtered", pages.filtered)];
            let counts =
                counts.iter().filter(|(_, count)| *count > 0).map(|(name, count)| format!(" {name}={count}"));
            lines.push(format!("Buffers: shared{}", counts.collect::<String>()));
        }
        if self.buffers && self.timing && !read_time.is_zero() {
            lines.push(format!("I/O Timings: shared read={}", format_millis(read_time)));
        }
        lines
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
        let (first, all, rows, loops) = self.averages();
        let Counts { work: Work { pages, read_time, .. }, vectorized, .. } = *self.counts.lock();
        let (has_workers, has_read_time) =
            (vectorized.is_some_and(|count| count > 0), self.buffers && self.timing);
        let fields = [
            (self.timing, "Actual Startup Time", first),
            (self.timing, "Actual Total Time", all),
            (true, "Actual Rows", rows),
            (true, "Actual Loops", loops.to_string()),
            (vectorized.is_some(), "Vectorized", "true".to_owned()),
            (has_workers, "Workers Launched", vectorized.unwrap_or(0).to_string()),
            (self.buffers, "Shared Hit Blocks", pages.hits.to_string()),
            (self.buffers, "Shared Read Blocks", pages.reads.to_string()),
            (self.buffers, "Shared Filtered Blocks", pages.filtered.to_string()),
            (has_read_time, "I/O Read Time", format_millis(read_time)),
        ];
        let shown = fields.into_iter().filter(|(is_shown, ..)| *is_shown);
        shown.map(|(_, name, value)| (name, Value::Unquoted(value))).chain(self.memory_fields()).collect()
    }
}

/// Formats a duration in milliseconds with three decimals, as PostgreSQL does.
pub fn format_millis(time: Duration) -> String {
    format!("{:.3}", time.as_secs_f64() * 1000.0)
}
