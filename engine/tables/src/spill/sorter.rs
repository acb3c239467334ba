//! A stable sort by byte keys. It sorts in memory if the input fits, and otherwise writes sorted runs to disk and merges them.

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;

use sextant_values::{SqlError, SqlResult};

use super::{Budget, Run, RunReader, SpillFile};

/// The data that accompanies a sort key.
pub trait Payload: Sized + Send + 'static {
    /// Returns the approximate size in memory, in bytes.
    fn held(&self) -> usize;
    /// Appends the serialized payload to `out`.
    fn encode(&self, out: &mut Vec<u8>);
    /// Deserializes a payload that `encode` wrote.
    fn decode(bytes: &[u8]) -> SqlResult<Self>;
}

type Entry<P> = (Vec<u8>, P);

/// The memory overhead of an entry, in bytes.
const OVERHEAD: usize = 64;

/// With more entries than this, the sort runs on a blocking thread, because it cannot yield and would exceed
/// a [time slice](crate::yielding).
const SORTED_HERE: usize = 4096;

fn held<P: Payload>((key, payload): &Entry<P>) -> usize {
    key.len() + payload.held() + OVERHEAD
}

/// Compares like `a.cmp(b)`, but without a call if the keys differ early.
#[inline]
fn compare_keys(a: &[u8], b: &[u8]) -> Ordering {
    let word = |key: &[u8], at: usize| key[at..].first_chunk().map_or(0, |word| u64::from_be_bytes(*word));
    if let Some(last) = a.len().min(b.len()).checked_sub(8) {
        // A word may overlap the one before it, whose bytes were equal.
        for at in [0, last.min(8), last.min(16)] {
            let order = word(a, at).cmp(&word(b, at));
            if order.is_ne() {
                return order;
            }
        }
    }
    a.cmp(b)
}

/// An external merge sorter for pairs of byte key and payload.
pub struct Sorter<P> {
    entries: Vec<Entry<P>>,
    budget: Budget,
    /// The N of a top-N sort: only this many of the smallest entries are returned.
    keep: usize,
    /// The top-N cutoff. `keep` entries sort at or before this key, so later entries with an equal or greater key are discarded.
    last: Option<Vec<u8>>,
    file: Option<SpillFile>,
    runs: Vec<Run>,
}

impl<P: Payload> Sorter<P> {
    /// Creates a sorter that stays within `budget` and needs to return only the first `keep` entries.
    #[must_use]
    pub fn new(budget: Budget, keep: usize) -> Sorter<P> {
        Sorter { entries: Vec::new(), budget, keep, last: None, file: None, runs: Vec::new() }
    }

    /// Whether the sorter holds no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.runs.is_empty()
    }

    /// Adds an entry. Returns true if [`Sorter::prune_or_spill`] must be called before the next one.
    pub fn push(&mut self, key: Vec<u8>, payload: P) -> bool {
        if self.last.as_ref().is_some_and(|last| key >= *last) {
            return false;
        }
        let entry = (key, payload);
        self.budget.charge(held(&entry));
        self.entries.push(entry);
        // In a top-N sort, periodically discard the entries that cannot be among the first `keep`.
        self.budget.is_full() || self.entries.len() / 2 > self.keep.saturating_add(256)
    }

    /// Returns the payload of the greatest retained entry, if exactly `keep` sorted entries are in memory.
    #[must_use]
    pub fn top_n_cutoff(&self) -> Option<&P> {
        let is_known = self.last.is_some() && self.entries.len() == self.keep;
        self.entries.last().filter(|_| is_known).map(|(_, payload)| payload)
    }

    /// Frees memory by discarding entries beyond `keep` and, if that is not enough, by writing a sorted run to disk.
    pub async fn prune_or_spill(&mut self) -> SqlResult<()> {
        self.sort().await?;
        if self.budget.is_full() {
            self.write_run().await?;
        }
        Ok(())
    }

    async fn sort(&mut self) -> SqlResult<()> {
        let mut entries = std::mem::take(&mut self.entries);
        let is_long = entries.len() > SORTED_HERE;
        let sort = move || {
            entries.sort_by(|a, b| compare_keys(&a.0, &b.0));
            entries
        };
        self.entries = if is_long {
            let sorted = tokio::task::spawn_blocking(sort).await;
            sorted.map_err(|_| SqlError::internal("a sort was interrupted"))?
        } else {
            sort()
        };
        if self.entries.len() > self.keep {
            self.budget.release(self.entries[self.keep..].iter().map(held).sum());
            self.entries.truncate(self.keep);
        }
        // The sort is stable, so a later entry that equals the cutoff key is not needed either.
        if self.entries.len() == self.keep
            && let Some((last, _)) = self.entries.last()
            && self.last.as_ref().is_none_or(|before| last < before)
        {
            self.last = Some(last.clone());
        }
        Ok(())
    }

    async fn write_run(&mut self) -> SqlResult<()> {
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(self.budget.create_file()?),
        };
        let mut writer = file.writer();
        for entry in self.entries.drain(..) {
            self.budget.release(held(&entry));
            if writer.push(|out| put(&entry.0, &entry.1, out)) {
                writer.flush().await?;
            }
        }
        self.runs.push(writer.finish().await?);
        Ok(())
    }

    /// Ends the input and returns the entries in sorted order.
    pub async fn finish(mut self) -> SqlResult<SortedReader<P>> {
        self.sort().await?;
        if self.runs.is_empty() {
            return Ok(SortedReader(Source::Memory(self.entries.into_iter())));
        }
        self.write_run().await?;
        let Some(file) = self.file.take() else {
            return Err(SqlError::internal("an external sort has spilled runs but no temporary file"));
        };
        let fan_in = self.budget.fan_in();
        let mut runs = self.runs;
        while runs.len() > fan_in {
            let mut merged = Vec::with_capacity(runs.len().div_ceil(fan_in));
            // Merge adjacent runs, which keeps the sort stable.
            for group in runs.chunks(fan_in) {
                let mut merge = Merge::<P>::new(&file, group, &self.budget).await?;
                let (mut writer, mut left) = (file.writer(), self.keep);
                while left > 0
                    && let Some((key, payload)) = merge.next().await?
                {
                    left -= 1;
                    if writer.push(|out| put(&key, &payload, out)) {
                        writer.flush().await?;
                    }
                }
                merged.push(writer.finish().await?);
            }
            runs = merged;
        }
        Ok(SortedReader(Source::Merge(Merge::new(&file, &runs, &self.budget).await?)))
    }
}

fn put<P: Payload>(key: &[u8], payload: &P, out: &mut Vec<u8>) {
    out.extend_from_slice(&(key.len() as u32).to_le_bytes());
    out.extend_from_slice(key);
    payload.encode(out);
}

fn take<P: Payload>(record: &[u8]) -> SqlResult<Entry<P>> {
    let damaged = || SqlError::corrupt("a temporary file is corrupt");
    let (len, rest) = record.split_first_chunk().ok_or_else(damaged)?;
    let (key, payload) = rest.split_at_checked(u32::from_le_bytes(*len) as usize).ok_or_else(damaged)?;
    Ok((key.to_vec(), P::decode(payload)?))
}

/// A reader of sorted entries.
pub struct SortedReader<P>(Source<P>);

enum Source<P> {
    Memory(std::vec::IntoIter<Entry<P>>),
    Merge(Merge<P>),
}

impl<P: Payload> SortedReader<P> {
    /// Returns the next entry in key order, or `None` at the end.
    pub async fn next(&mut self) -> SqlResult<Option<(Vec<u8>, P)>> {
        match &mut self.0 {
            Source::Memory(entries) => Ok(entries.next()),
            Source::Merge(merge) => merge.next().await,
        }
    }
}

/// A multi-way merge of sorted runs.
struct Merge<P> {
    readers: Vec<RunReader>,
    payloads: Vec<Option<P>>,
    /// A min-heap of each run's next key. Ties go to the earliest run.
    heads: BinaryHeap<Reverse<(Vec<u8>, usize)>>,
    _budget: Budget,
}

impl<P: Payload> Merge<P> {
    async fn new(file: &SpillFile, runs: &[Run], budget: &Budget) -> SqlResult<Merge<P>> {
        let mut budget = budget.empty_with_same_limit();
        budget.charge(runs.len() * budget.block_size());
        let readers: Vec<RunReader> = runs.iter().map(|run| file.reader(run.clone())).collect();
        let payloads = readers.iter().map(|_| None).collect();
        let mut merge = Merge { readers, payloads, heads: BinaryHeap::new(), _budget: budget };
        for n in 0..merge.readers.len() {
            merge.advance(n).await?;
        }
        Ok(merge)
    }

    async fn advance(&mut self, n: usize) -> SqlResult<()> {
        if let Some(record) = self.readers[n].next().await? {
            let (key, payload) = take(record)?;
            self.payloads[n] = Some(payload);
            self.heads.push(Reverse((key, n)));
        }
        Ok(())
    }

    async fn next(&mut self) -> SqlResult<Option<Entry<P>>> {
        let Some(Reverse((key, n))) = self.heads.pop() else {
            return Ok(None);
        };
        let Some(payload) = self.payloads[n].take() else {
            return Err(SqlError::internal("a run of an external sort has no current entry to merge"));
        };
        self.advance(n).await?;
        Ok(Some((key, payload)))
    }
}
