//! Writes a run from sorted entries, piece by piece: a folded run of 1 GiB is never in memory as a whole.

use bytes::Bytes;
use sextant_redo::{Lsn, PageId};

use super::entry::CHUNK;
use super::tables::{ChunkAt, TABLES_MAX, Tables};
use super::{Entry, EntryKind, RUN_HEADER, RunHeader, RunId, SealTimes, SecondAt, WriteError};
use crate::list::RunInfo;
use crate::name::ObjectName;

/// As zstd itself chooses: runs are written once and kept for weeks.
const LEVEL: i32 = zstd::DEFAULT_COMPRESSION_LEVEL;

/// For the first writing of log, which has to keep up with a load. It is compressed again when runs are folded.
const FAST_LEVEL: i32 = 1;

/// A run being written.
pub struct RunWriter {
    id: RunId,
    tables: Tables,
    /// Bytes of the object that were not taken yet.
    out: Vec<u8>,
    /// Bytes of the object that were.
    taken: u64,
    chunk: Vec<u8>,
    last: Option<(PageId, Lsn, EntryKind)>,
    compressor: zstd::bulk::Compressor<'static>,
}

/// What a finished run is, for the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FinishedRun {
    /// What it is of.
    pub id: RunId,
    /// Bytes of the object, without its seal times.
    pub bytes: u64,
    /// The first and the last of its seconds, by their number.
    pub seconds: Option<[u32; 2]>,
}

impl FinishedRun {
    /// Its line in a list, under the name that it was given.
    #[must_use]
    pub fn info(&self, number: u64, random: u64) -> RunInfo {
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
    /// A run that begins with this header.
    pub fn new(header: &RunHeader) -> Result<RunWriter, WriteError> {
        RunWriter::at_level(header, LEVEL)
    }

    /// The same with less compression, in less time.
    pub fn fast(header: &RunHeader) -> Result<RunWriter, WriteError> {
        RunWriter::at_level(header, FAST_LEVEL)
    }

    fn at_level(header: &RunHeader, level: i32) -> Result<RunWriter, WriteError> {
        let compressor = zstd::bulk::Compressor::new(level).map_err(compression)?;
        let (chunk, out) = (Vec::with_capacity(CHUNK), header.encode().to_vec());
        let tables = Tables::default();
        Ok(RunWriter { id: header.id, tables, out, taken: 0, chunk, last: None, compressor })
    }

    /// Adds the next entry by page, LSN and kind.
    pub fn push(&mut self, entry: &Entry) -> Result<(), WriteError> {
        self.check(entry)?;
        if !self.chunk.is_empty() && self.chunk.len() + entry.len_max() > CHUNK {
            self.end_chunk()?;
        }
        let begins = self.chunk.is_empty();
        if begins {
            let (page, lsn, offset) = (entry.page, entry.lsn, self.taken + self.out.len() as u64);
            self.tables.chunks.push(ChunkAt { page, lsn, offset, bytes: 0, crc: 0 });
        }
        let before = self.last.filter(|_| !begins).map_or(PageId(0), |(page, ..)| page);
        entry.put(before, &mut self.chunk);
        if !self.tables.mark(entry.page, entry.kind) || self.tables.len() > TABLES_MAX {
            return Err(WriteError::TooLarge { bytes: self.tables.len(), limit: TABLES_MAX });
        }
        self.last = Some(entry.key());
        Ok(())
    }

    /// What a reader relies on: order, whole entries, and that each page's records and images follow one another.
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
                // An image from inside the run is what one of its records led to; one from before it is the only one.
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

    /// Bytes that [`RunWriter::take`] can give.
    #[must_use]
    pub fn ready(&self) -> usize {
        self.out.len()
    }

    /// The next `bytes` of the object, or all that are ready.
    pub fn take(&mut self, bytes: usize) -> Bytes {
        let rest = self.out.split_off(bytes.min(self.out.len()));
        let taken = std::mem::replace(&mut self.out, rest);
        self.taken += taken.len() as u64;
        Bytes::from(taken)
    }

    /// Ends the run with the seconds of its log, in log order: what [`RunWriter::take`] then gives is its rest.
    pub fn finish(&mut self, seconds: Vec<SecondAt>) -> Result<FinishedRun, WriteError> {
        if !self.chunk.is_empty() {
            self.end_chunk()?;
        }
        self.tables.times = seconds;
        let offset = self.taken + self.out.len() as u64;
        debug_assert!(offset >= RUN_HEADER as u64);
        if self.tables.len() > TABLES_MAX {
            return Err(WriteError::TooLarge { bytes: self.tables.len(), limit: TABLES_MAX });
        }
        self.out.extend_from_slice(&self.tables.encode(&self.id, offset));
        let all = || self.tables.times.iter().map(|time| time.second);
        let seconds = all().min().zip(all().max()).map(|(first, last)| [first, last]);
        Ok(FinishedRun { id: self.id, bytes: self.taken + self.out.len() as u64, seconds })
    }

    /// Adds the seal times after the finished run, if there are any.
    pub fn add_times(&mut self, finished: FinishedRun, times: &SealTimes) -> FinishedRun {
        if !times.batches.is_empty() {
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
