//! Writes a run from sorted entries incrementally, so that a merged run of 1 GiB is never held in memory at once.

use bytes::Bytes;
use sextant_redo::{Lsn, PageId};

use super::entry::CHUNK;
use super::tables::{ChunkIndexEntry, TABLES_MAX, Tables};
use super::{Entry, EntryKind, RUN_HEADER_SIZE, RunHeader, RunId, SealTimes, TimeTableEntry, WriteError};
use crate::list::RunInfo;
use crate::name::ObjectName;

/// zstd's default compression level, because runs are written once and retained for weeks.
const LEVEL: i32 = zstd::DEFAULT_COMPRESSION_LEVEL;

/// The compression level for newly archived log, which must keep up with a bulk load. The data is recompressed when runs are
/// merged.
const FAST_LEVEL: i32 = 1;

/// An incremental encoder for one run.
pub struct RunWriter {
    id: RunId,
    tables: Tables,
    /// Encoded bytes that the caller has not taken yet.
    out: Vec<u8>,
    /// The number of encoded bytes that the caller has already taken.
    taken: u64,
    chunk: Vec<u8>,
    last: Option<(PageId, Lsn, EntryKind)>,
    compressor: zstd::bulk::Compressor<'static>,
}

/// The metadata of a finished run, from which its run list entry is built.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FinishedRun {
    pub id: RunId,
    /// The object's size, excluding the batch timestamps ([`SealTimes`]) appended to it.
    pub bytes: u64,
    /// The earliest and the latest second in the run, as Unix time.
    pub seconds: Option<[u32; 2]>,
}

impl FinishedRun {
    /// Returns the run's list entry. `number` and `random` are the parts of its object name.
    #[must_use]
    pub fn run_list_entry(&self, number: u64, random: u64) -> RunInfo {
        let RunId { from, to, .. } = self.id;
        let object = ObjectName::Run { number, from, to, random }.to_string();
        RunInfo { object, from, to, seconds: self.seconds, bytes: self.bytes, folds: 0 }
    }
}

impl std::fmt::Debug for RunWriter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "RunWriter({} at byte {})", self.id, self.taken + self.out.len() as u64)
    }
}

impl RunWriter {
    /// Starts a run with this header, at the default compression level.
    pub fn new(header: &RunHeader) -> Result<RunWriter, WriteError> {
        RunWriter::at_level(header, LEVEL)
    }

    /// Like [`RunWriter::new`], but with faster and weaker compression.
    pub fn with_fast_compression(header: &RunHeader) -> Result<RunWriter, WriteError> {
        RunWriter::at_level(header, FAST_LEVEL)
    }

    fn at_level(header: &RunHeader, level: i32) -> Result<RunWriter, WriteError> {
        let compressor = zstd::bulk::Compressor::new(level).map_err(compression)?;
        let (chunk, out) = (Vec::with_capacity(CHUNK), header.encode().to_vec());
        let tables = Tables::default();
        Ok(RunWriter { id: header.id, tables, out, taken: 0, chunk, last: None, compressor })
    }

    /// Adds an entry. Entries must be sorted by page, LSN and kind.
    pub fn push(&mut self, entry: &Entry) -> Result<(), WriteError> {
        self.check(entry)?;
        if !self.chunk.is_empty() && self.chunk.len() + entry.len_max() > CHUNK {
            self.end_chunk()?;
        }
        let begins = self.chunk.is_empty();
        if begins {
            let (page, lsn, offset) = (entry.page, entry.lsn, self.taken + self.out.len() as u64);
            self.tables.chunks.push(ChunkIndexEntry { page, lsn, offset, bytes: 0, crc: 0 });
        }
        let before = self.last.filter(|_| !begins).map_or(PageId(0), |(page, ..)| page);
        entry.put(before, &mut self.chunk);
        if !self.tables.mark(entry.page, entry.kind) || self.tables.len() > TABLES_MAX {
            return Err(WriteError::TooLarge { bytes: self.tables.len(), limit: TABLES_MAX });
        }
        self.last = Some(entry.key());
        Ok(())
    }

    /// Checks what readers rely on: entries are sorted and well-formed, and each page's records and images form an unbroken chain.
    fn check(&self, entry: &Entry) -> Result<(), WriteError> {
        let (page, lsn, RunId { from, to, .. }) = (entry.page, entry.lsn, self.id);
        if self.last.is_some_and(|last| last >= entry.key()) {
            return Err(WriteError::Order { page, lsn });
        }
        let before = self.last.filter(|last| last.0 == page).map(|last| last.1);
        let hole = |at, needs| Err(WriteError::Hole { page, lsn, at, needs });
        match entry.kind {
            EntryKind::Record => {
                let record = entry.record().map_err(|source| WriteError::Record { page, lsn, source })?;
                if lsn <= from || lsn > to {
                    return Err(WriteError::Outside { page, lsn, from, to });
                }
                match before {
                    Some(before) if before != record.prev_page => hole(before, record.prev_page),
                    None if record.prev_page > from => hole(from, record.prev_page),
                    _ => Ok(()),
                }
            }
            EntryKind::Image => {
                entry.image().map_err(|source| WriteError::Image { page, lsn, source })?;
                // An image whose LSN is inside the run must follow the record with that LSN. A page may have at most one image
                // whose LSN precedes the run.
                match before {
                    Some(before) if before != lsn && lsn <= to => hole(before, lsn),
                    None if lsn > from && lsn <= to => hole(from, lsn),
                    _ => Ok(()),
                }
            }
        }
    }

    fn end_chunk(&mut self) -> Result<(), WriteError> {
        let packed = self.compressor.compress(&self.chunk).map_err(compression)?;
        if let Some(chunk) = self.tables.chunks.last_mut() {
            chunk.bytes = packed.len() as u32;
            chunk.crc = crc32c::crc32c(&packed);
        }
        self.out.extend_from_slice(&packed);
        self.chunk.clear();
        Ok(())
    }

    /// Returns the number of bytes that [`RunWriter::take_output`] can return now.
    #[must_use]
    pub fn ready_bytes(&self) -> usize {
        self.out.len()
    }

    /// Removes and returns up to `bytes` of the encoded object.
    pub fn take_output(&mut self, bytes: usize) -> Bytes {
        let rest = self.out.split_off(bytes.min(self.out.len()));
        let taken = std::mem::replace(&mut self.out, rest);
        self.taken += taken.len() as u64;
        Bytes::from(taken)
    }

    /// Finishes the run with its per-second time table, which must be in log order. [`RunWriter::take_output`] then returns the remaining
    /// bytes.
    pub fn finish(&mut self, seconds: Vec<TimeTableEntry>) -> Result<FinishedRun, WriteError> {
        if !self.chunk.is_empty() {
            self.end_chunk()?;
        }
        self.tables.times = seconds;
        let offset = self.taken + self.out.len() as u64;
        debug_assert!(offset >= RUN_HEADER_SIZE as u64);
        if self.tables.len() > TABLES_MAX {
            return Err(WriteError::TooLarge { bytes: self.tables.len(), limit: TABLES_MAX });
        }
        self.out.extend_from_slice(&self.tables.encode(&self.id, offset));
        let all = || self.tables.times.iter().map(|time| time.second);
        let seconds = all().min().zip(all().max()).map(|(first, last)| [first, last]);
        Ok(FinishedRun { id: self.id, bytes: self.taken + self.out.len() as u64, seconds })
    }

    /// Appends the seal times, if there are any, after the finished run.
    pub fn add_seal_times(&mut self, finished: FinishedRun, times: &SealTimes) -> FinishedRun {
        if !times.batch_times.is_empty() {
            self.out.extend_from_slice(&times.encode(&self.id));
        }
        let all: Vec<u32> = finished.seconds.into_iter().flatten().chain(times.seconds()).collect();
        let seconds = all.iter().min().zip(all.iter().max()).map(|(first, last)| [*first, *last]);
        FinishedRun { seconds, ..finished }
    }
}

fn compression(error: std::io::Error) -> WriteError {
    WriteError::Compression { why: error.to_string() }
}
