//! Temporary storage on local disk for sorts and hashes that exceed their memory, and for temporary tables. Files are
//! unnamed from their creation, so neither an error nor a crash leaves any behind.
//!
//! | file | purpose |
//! | --- | --- |
//! | `cipher` | encryption of temporary files |
//! | `file` | runs of records in one file, written once and read sequentially |
//! | `page_file`, `disk_space` | the evicted pages of temporary tables, and their space on the disk |
//! | `sorter`, `records`, `key_sort`, `merge` | external merge sort, its entries in memory, their sort, and the merge of its runs |
//! | `set` | a set of keys that can spill to disk |
//!
//! Invariant: an operator's memory use is limited to its [`Budget`] plus the blocks of the runs that it reads
//! or writes. Together, those blocks take about as much memory as the budget.

mod cipher;
mod disk_space;
mod file;
mod key_sort;
mod merge;
mod page_file;
mod records;
mod set;
mod sorter;
#[cfg(test)]
mod tests;

use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

use prometheus::{IntCounter, IntGauge, register_int_counter, register_int_gauge};
use sextant_values::{SqlError, sqlstate};

use crate::stats::{DatabaseCounter, DatabaseStats};

pub use file::{Run, RunReader, RunWriter, SpillFile};
pub(crate) use page_file::PageFile;
pub use set::{InsertOutcome, KeySet, KeySetBuilder};
pub use sorter::{Payload, SortedReader, Sorter};

static BYTES: LazyLock<IntCounter> = LazyLock::new(|| {
    let help = "Bytes that sorts and hashes wrote to the local disk because they did not fit work_mem";
    register_int_counter!("sextant_sql_spilled_bytes_total", help).expect("registered once")
});

static FILES: LazyLock<IntCounter> = LazyLock::new(|| {
    let help = "Temporary files created";
    register_int_counter!("sextant_sql_temp_files_total", help).expect("registered once")
});

static FILES_NOW: LazyLock<IntGauge> = LazyLock::new(|| {
    let help = "Temporary files that currently exist";
    register_int_gauge!("sextant_sql_temp_files", help).expect("registered once")
});

static BYTES_NOW: LazyLock<IntGauge> = LazyLock::new(|| {
    let help = "Bytes in the temporary files that currently exist";
    register_int_gauge!("sextant_sql_temp_file_bytes", help).expect("registered once")
});

/// A directory for temporary files, with usage counters.
#[derive(Debug)]
pub struct Spill {
    dir: PathBuf,
    /// The parent `Spill`, whose counters include this one's usage.
    whole: Option<Arc<Spill>>,
    /// The statistics of the database that this `Spill` serves.
    stats: Option<Arc<DatabaseStats>>,
    /// The most memory that any one operator has used so far, in bytes.
    peak: AtomicUsize,
    bytes: AtomicUsize,
    /// The number of temporary files that currently exist.
    files_now: AtomicUsize,
    /// The total size of the existing temporary files, in bytes.
    bytes_now: AtomicUsize,
    /// For tests: the file size in bytes beyond which writes fail as if the disk were full.
    #[cfg(any(test, feature = "testing"))]
    pub room: AtomicUsize,
}

impl Spill {
    /// Creates temporary storage in `dir`, which must exist.
    #[must_use]
    pub fn new(dir: PathBuf) -> Arc<Spill> {
        // Register the metrics now, so that they are exported before their first use.
        LazyLock::force(&BYTES);
        LazyLock::force(&FILES);
        LazyLock::force(&FILES_NOW);
        LazyLock::force(&BYTES_NOW);
        Arc::new(Spill::counting(dir, None))
    }

    /// Creates a `Spill` in the same directory with its own counters, to measure one operator. Its usage also
    /// counts toward `self`.
    #[must_use]
    pub fn child_with_own_counters(self: &Arc<Spill>) -> Arc<Spill> {
        Arc::new(Spill::counting(self.dir.clone(), Some(self.clone())))
    }

    /// Like [`Spill::child_with_own_counters`], for a database whose statistics count the files.
    pub(crate) fn for_database(self: &Arc<Spill>, stats: &Arc<DatabaseStats>) -> Arc<Spill> {
        Arc::new(Spill {
            stats: Some(stats.clone()),
            ..Spill::counting(self.dir.clone(), Some(self.clone()))
        })
    }

    fn counting(dir: PathBuf, whole: Option<Arc<Spill>>) -> Spill {
        Spill {
            dir,
            whole,
            stats: None,
            peak: AtomicUsize::new(0),
            bytes: AtomicUsize::new(0),
            files_now: AtomicUsize::new(0),
            bytes_now: AtomicUsize::new(0),
            #[cfg(any(test, feature = "testing"))]
            room: AtomicUsize::new(usize::MAX),
        }
    }

    /// Returns the peak memory use of any finished sort or hash, in bytes.
    #[must_use]
    pub fn peak_memory_bytes(&self) -> usize {
        self.peak.load(Ordering::Relaxed)
    }

    /// Resets the peak memory use and the number of bytes written.
    #[cfg(any(test, feature = "testing"))]
    pub fn reset_counters(&self) {
        self.peak.store(0, Ordering::Relaxed);
        self.bytes.store(0, Ordering::Relaxed);
    }

    /// Returns the total number of bytes written so far.
    #[must_use]
    pub fn bytes_written(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the current number of temporary files and their total size in bytes.
    #[must_use]
    pub fn current_files_and_bytes(&self) -> (usize, usize) {
        (self.files_now.load(Ordering::Relaxed), self.bytes_now.load(Ordering::Relaxed))
    }

    fn made(&self) {
        self.files_now.fetch_add(1, Ordering::Relaxed);
        self.stats.iter().for_each(|stats| stats.add(DatabaseCounter::TempFiles, 1));
        if let Some(whole) = &self.whole {
            return whole.made();
        }
        FILES.inc();
        FILES_NOW.inc();
    }

    fn wrote(&self, bytes: usize) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        self.bytes_now.fetch_add(bytes, Ordering::Relaxed);
        self.stats.iter().for_each(|stats| stats.add(DatabaseCounter::TempBytes, bytes as u64));
        if let Some(whole) = &self.whole {
            return whole.wrote(bytes);
        }
        BYTES.inc_by(bytes as u64);
        BYTES_NOW.add(bytes as i64);
    }

    fn gone(&self, bytes: usize) {
        self.files_now.fetch_sub(1, Ordering::Relaxed);
        self.bytes_now.fetch_sub(bytes, Ordering::Relaxed);
        if let Some(whole) = &self.whole {
            return whole.gone(bytes);
        }
        FILES_NOW.dec();
        BYTES_NOW.sub(bytes as i64);
    }

    fn held(&self, most: usize) {
        self.peak.fetch_max(most, Ordering::Relaxed);
        if let Some(whole) = &self.whole {
            whole.held(most);
        }
    }

    /// Simulates a full disk in tests by failing if `end` exceeds the configured file size.
    #[cfg(any(test, feature = "testing"))]
    fn has_room(&self, end: u64) -> io::Result<()> {
        match end > self.room.load(Ordering::Relaxed) as u64 {
            true => Err(io::ErrorKind::StorageFull.into()),
            false => Ok(()),
        }
    }
}

/// The memory limit and current memory use of one operator.
#[derive(Debug)]
pub struct Budget {
    spill: Arc<Spill>,
    limit: usize,
    held: usize,
    /// The peak memory use. It is published only on drop, to avoid contention on a shared cache line.
    peak: usize,
    /// The total number of bytes ever charged. It is `Some` only if spilling is forced.
    eager: Option<usize>,
}

impl Budget {
    /// Creates an empty budget of `limit` bytes, or of less if the session's memory limits would not allow that many.
    #[must_use]
    pub fn new(spill: &Arc<Spill>, limit: usize) -> Budget {
        let limit = limit.min(sextant_resources::operator_limit());
        Budget { spill: spill.clone(), limit, held: 0, peak: 0, eager: None }
    }

    /// Makes the budget count as full from its first byte, so that tests spill to disk with only a few rows. The effective limit
    /// then grows to a quarter of all bytes charged so far, so the number of runs is logarithmic in the input size.
    #[must_use]
    pub fn with_forced_spilling(mut self) -> Budget {
        self.eager = Some(0);
        self
    }

    /// Creates an empty budget with the same limit.
    #[must_use]
    pub fn empty_with_same_limit(&self) -> Budget {
        Budget {
            spill: self.spill.clone(),
            limit: self.limit,
            held: 0,
            peak: 0,
            eager: self.eager.map(|_| 0),
        }
    }

    /// Creates an empty budget whose limit is this one's divided by `of`.
    #[must_use]
    pub fn divided_by(&self, of: usize) -> Budget {
        Budget::new(&self.spill, self.limit / of)
    }

    /// Charges `bytes` of memory to the budget.
    #[inline]
    pub fn charge(&mut self, bytes: usize) {
        self.held += bytes;
        self.eager = self.eager.map(|taken| taken + bytes);
        self.peak = self.peak.max(self.held);
    }

    /// Releases `bytes` of memory from the budget.
    pub fn release(&mut self, bytes: usize) {
        self.held = self.held.saturating_sub(bytes);
    }

    /// Whether the memory limit has been reached.
    #[must_use]
    #[inline]
    pub fn is_full(&self) -> bool {
        self.held >= self.limit || self.eager.is_some_and(|taken| self.held > taken / 4)
    }

    /// Returns the block size for reading and writing runs, in bytes.
    #[must_use]
    pub fn block_size(&self) -> usize {
        (self.limit / 16).clamp(4 << 10, 64 << 10)
    }

    /// Returns the maximum number of runs to merge at once.
    #[must_use]
    pub fn fan_in(&self) -> usize {
        (self.limit / self.block_size()).clamp(2, 64)
    }

    /// Returns the memory limit, in bytes.
    #[must_use]
    #[inline]
    pub fn limit(&self) -> usize {
        self.limit
    }

    /// Creates a temporary file with this budget's block size.
    pub fn create_file(&self) -> Result<SpillFile, SqlError> {
        self.create_file_with_block_size(self.block_size())
    }

    /// Creates a temporary file with the given block size.
    pub fn create_file_with_block_size(&self, block: usize) -> Result<SpillFile, SqlError> {
        SpillFile::new(&self.spill, block)
    }
}

impl Drop for Budget {
    fn drop(&mut self) {
        self.spill.held(self.peak);
    }
}

/// Converts an I/O error on a temporary file to a SQL error.
fn failed(what: &str, error: &io::Error) -> SqlError {
    let full = matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded);
    let code = if full { sqlstate::DISK_FULL } else { sqlstate::IO_ERROR };
    let reported = SqlError::new(code, format!("could not {what} a temporary file: {error}"));
    match full {
        true => reported.hint(
            "The local disk is full. Free some space, set temp_dir to a larger disk, or raise work_mem.",
        ),
        false => reported,
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `InsertOutcome`")]
pub use self::InsertOutcome as Inserted;
#[deprecated(since = "0.3.0", note = "renamed to `KeySetBuilder`")]
pub use self::KeySetBuilder as SetBuilder;
#[deprecated(since = "0.3.0", note = "renamed to `SortedReader`")]
pub use self::SortedReader as Sorted;
