//! A stable sort by byte keys. It sorts in memory if the input fits, and otherwise writes sorted runs to disk and merges them.
//!
//! Entries are held as the records of a run, in one buffer, so that adding, spilling and merging them allocates nothing.

use std::marker::PhantomData;

use sextant_values::{SqlError, SqlResult};

use super::merge::Merge;
use super::records::{Records, split};
use super::{Budget, Run, SpillFile};

/// The data that accompanies a sort key.
pub trait Payload: Sized + Send + 'static {
    /// Returns the approximate size in memory, in bytes.
    fn held(&self) -> usize;
    /// Appends the serialized payload to `out`.
    fn encode(&self, out: &mut Vec<u8>);
    /// Deserializes a payload that `encode` wrote.
    fn decode(bytes: &[u8]) -> SqlResult<Self>;
}

/// With more entries than this, the sort runs on a blocking thread, because it cannot yield and would exceed
/// a [time slice](crate::yielding).
const SORTED_HERE: usize = 4096;

/// An external merge sorter for pairs of byte key and payload.
pub struct Sorter<P> {
    records: Records,
    budget: Budget,
    /// The N of a top-N sort: only this many of the smallest entries are returned.
    keep: usize,
    /// The top-N cutoff. `keep` entries sort at or before this one, so later entries with an equal or greater key are discarded.
    last: Option<(Vec<u8>, P)>,
    file: Option<SpillFile>,
    runs: Vec<Run>,
}

impl<P: Payload> Sorter<P> {
    /// Creates a sorter that stays within `budget` and needs to return only the first `keep` entries.
    #[must_use]
    pub fn new(budget: Budget, keep: usize) -> Sorter<P> {
        Sorter { records: Records::default(), budget, keep, last: None, file: None, runs: Vec::new() }
    }

    /// Whether the sorter holds no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.records.len() == 0 && self.runs.is_empty()
    }

    /// Adds an entry. Returns true if [`Sorter::prune_or_spill`] must be called before the next one.
    pub fn push(&mut self, key: Vec<u8>, payload: P) -> bool {
        self.push_with(&key, |out| payload.encode(out))
    }

    /// Like [`Sorter::push`], for a payload that `encode` appends in its serialized form.
    #[inline]
    pub fn push_with(&mut self, key: &[u8], encode: impl FnOnce(&mut Vec<u8>)) -> bool {
        if self.last.as_ref().is_some_and(|(last, _)| key >= last.as_slice()) {
            return false;
        }
        self.budget.charge(self.records.push(key, encode, self.budget.limit()));
        // In a top-N sort, periodically discard the entries that cannot be among the first `keep`.
        self.budget.is_full() || self.records.len() / 2 > self.keep.saturating_add(256)
    }

    /// Returns the payload of an entry at or before which `keep` entries sort, once one is known.
    #[must_use]
    pub fn top_n_cutoff(&self) -> Option<&P> {
        self.last.as_ref().map(|(_, payload)| payload)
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
        let (mut records, keep) = (std::mem::take(&mut self.records), self.keep);
        let (is_long, held) = (records.len() > SORTED_HERE, records.held());
        let sort = move || {
            records.sort_and_truncate(keep);
            records
        };
        self.records = if is_long {
            let sorted = tokio::task::spawn_blocking(sort).await;
            sorted.map_err(|_| SqlError::internal("a sort was interrupted"))?
        } else {
            sort()
        };
        self.budget.release(held - self.records.held());
        // The sort is stable, so a later entry that equals the cutoff key is not needed either.
        if let Some(record) = keep.checked_sub(1).and_then(|last| self.records.get(last)) {
            let (key, payload) = split(record)?;
            if self.last.as_ref().is_none_or(|(before, _)| key < before.as_slice()) {
                self.last = Some((key.to_vec(), P::decode(payload)?));
            }
        }
        Ok(())
    }

    async fn write_run(&mut self) -> SqlResult<()> {
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(self.budget.create_file()?),
        };
        let (mut writer, mut at) = (file.writer(), 0);
        while let Some(record) = self.records.get(at) {
            self.records.warm(at);
            at += 1;
            if writer.push(|out| out.extend_from_slice(record)) {
                writer.flush().await?;
            }
        }
        self.budget.release(self.records.held());
        self.records.clear(self.budget.limit());
        self.runs.push(writer.finish().await?);
        Ok(())
    }

    /// Ends the input and returns the entries in sorted order.
    pub async fn finish(mut self) -> SqlResult<SortedReader<P>> {
        self.sort().await?;
        if self.runs.is_empty() {
            return Ok(SortedReader(Source::Memory(self.records, 0), PhantomData));
        }
        self.write_run().await?;
        self.records = Records::default();
        let Some(file) = self.file.take() else {
            return Err(SqlError::internal("an external sort has spilled runs but no temporary file"));
        };
        let fan_in = self.budget.fan_in();
        let mut runs = self.runs;
        while runs.len() > fan_in {
            let mut merged = Vec::with_capacity(runs.len().div_ceil(fan_in));
            // Merge adjacent runs, which keeps the sort stable.
            for group in runs.chunks(fan_in) {
                let mut merge = Merge::new(&file, group, &self.budget).await?;
                let (mut writer, mut left) = (file.writer(), self.keep);
                while left > 0
                    && let Some(record) = merge.next().await?
                {
                    left -= 1;
                    if writer.push(|out| out.extend_from_slice(record)) {
                        writer.flush().await?;
                    }
                }
                merged.push(writer.finish().await?);
            }
            runs = merged;
        }
        Ok(SortedReader(Source::Merge(Merge::new(&file, &runs, &self.budget).await?), PhantomData))
    }
}

/// A reader of sorted entries.
pub struct SortedReader<P>(Source, PhantomData<fn() -> P>);

enum Source {
    /// The sorted records, and the position of the next.
    Memory(Records, usize),
    Merge(Merge),
}

impl<P: Payload> SortedReader<P> {
    /// Returns the next entry in key order, or `None` at the end.
    pub async fn next(&mut self) -> SqlResult<Option<(Vec<u8>, P)>> {
        let Some((key, payload)) = self.next_encoded().await? else { return Ok(None) };
        Ok(Some((key.to_vec(), P::decode(payload)?)))
    }

    /// Like [`SortedReader::next`], with the payload in its serialized form.
    #[inline]
    pub async fn next_encoded(&mut self) -> SqlResult<Option<(&[u8], &[u8])>> {
        if self.needs_read() {
            Box::pin(self.read()).await?;
        }
        self.next_buffered()
    }

    /// Whether [`SortedReader::read`] must precede the next call of [`SortedReader::next_buffered`].
    #[inline]
    #[must_use]
    pub fn needs_read(&self) -> bool {
        matches!(&self.0, Source::Merge(merge) if merge.needs_read())
    }

    /// Reads the block that the next entry depends on.
    pub async fn read(&mut self) -> SqlResult<()> {
        match &mut self.0 {
            Source::Memory(..) => Ok(()),
            Source::Merge(merge) => merge.read().await,
        }
    }

    /// Like [`SortedReader::next_encoded`], for a caller that has checked [`SortedReader::needs_read`].
    #[inline]
    pub fn next_buffered(&mut self) -> SqlResult<Option<(&[u8], &[u8])>> {
        let record = match &mut self.0 {
            Source::Memory(records, at) => {
                records.warm(*at);
                *at += 1;
                records.get(*at - 1)
            }
            Source::Merge(merge) => merge.next_buffered()?,
        };
        record.map(split).transpose()
    }
}
