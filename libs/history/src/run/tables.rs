//! The index tables at the end of a run.
//!
//! | table | entry layout |
//! | --- | --- |
//! | chunks | first page u64, first LSN u64, offset u64, bytes u32, CRC32C of these bytes u32 |
//! | pages | per 680 pages: block number u32 (page id / 680); 85-byte bitmap of pages with records; 85-byte bitmap of pages with images |
//! | times | group 0 only, in log order: second u32, first CPL in that second u64 |
//!
//! The header, chunks, tables and 44-byte trailer follow one another without gaps. All offsets and counts are validated before
//! memory is allocated for them.

use sextant_redo::codec::Reader;
use sextant_redo::{DecodeError, Lsn, PageId};

use super::entry::{CHUNK_MAX, EntryKind};
use super::{RUN_HEADER_SIZE, RUN_MAGIC, RunFault, RunId};

/// The size in bytes of the trailer that follows the tables.
pub(super) const TRAILER: usize = 44;
/// The maximum total size of the tables that a reader accepts. A 1 GiB run has about 2 MiB of tables.
pub(super) const TABLES_MAX: u64 = 64 * 1024 * 1024;
const CHUNK_ENTRY: usize = 32;
const PAGE_ENTRY: usize = 174;
const TIME_ENTRY: usize = 12;
/// The number of pages that one page table entry covers.
const BLOCK: u64 = 680;
const BLOCK_BYTES: usize = 85;

/// A chunk table entry: the chunk's first page and LSN, its location, and its checksum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ChunkIndexEntry {
    pub(super) page: PageId,
    pub(super) lsn: Lsn,
    pub(super) offset: u64,
    pub(super) bytes: u32,
    pub(super) crc: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct PageBlock {
    number: u32,
    /// One bitmap per [`EntryKind`], marking the pages that have entries of that kind.
    pages: [[u8; BLOCK_BYTES]; 2],
}

/// An entry of a run's time-to-LSN index (time table): a second (Unix time, by the writer's clock) and the
/// first consistency point written in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeTableEntry {
    pub second: u32,
    /// The first CPL written in that second.
    pub cpl: Lsn,
}

/// The chunk, page and time tables of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Tables {
    pub(super) chunks: Vec<ChunkIndexEntry>,
    pages: Vec<PageBlock>,
    pub(super) times: Vec<TimeTableEntry>,
}

impl Tables {
    /// Records that the run has an entry of this kind for `page`. Pages must be marked in ascending order. Returns false if the
    /// page id is too large for the table.
    pub(super) fn mark(&mut self, page: PageId, kind: EntryKind) -> bool {
        let Ok(number) = u32::try_from(page.0 / BLOCK) else { return false };
        if self.pages.last().is_none_or(|last| last.number != number) {
            self.pages.push(PageBlock { number, pages: [[0; BLOCK_BYTES]; 2] });
        }
        if let Some(block) = self.pages.last_mut() {
            let bit = (page.0 % BLOCK) as usize;
            block.pages[kind as usize][bit / 8] |= 1 << (bit % 8);
        }
        true
    }

    /// Whether the run has entries for this page.
    pub(super) fn has(&self, page: PageId) -> bool {
        let block = self.pages.binary_search_by_key(&(page.0 / BLOCK), |block| u64::from(block.number));
        block.is_ok_and(|at| {
            let bit = (page.0 % BLOCK) as usize;
            self.pages[at].pages.iter().any(|kind| kind[bit / 8] & (1 << (bit % 8)) != 0)
        })
    }

    /// Returns the encoded size of the tables in bytes.
    pub(super) fn len(&self) -> u64 {
        let (chunks, pages) = (self.chunks.len() * CHUNK_ENTRY, self.pages.len() * PAGE_ENTRY);
        (chunks + pages + self.times.len() * TIME_ENTRY) as u64
    }

    /// Encodes the tables and the trailer of a run whose chunks end at `offset`.
    pub(super) fn encode(&self, id: &RunId, offset: u64) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.len() as usize + TRAILER);
        let mut ends = [0; 2];
        for chunk in &self.chunks {
            for number in [chunk.page.0, chunk.lsn.0, chunk.offset] {
                out.extend_from_slice(&number.to_le_bytes());
            }
            out.extend_from_slice(&chunk.bytes.to_le_bytes());
            out.extend_from_slice(&chunk.crc.to_le_bytes());
        }
        ends[0] = out.len() as u64;
        for block in &self.pages {
            out.extend_from_slice(&block.number.to_le_bytes());
            block.pages.iter().for_each(|kind| out.extend_from_slice(kind));
        }
        ends[1] = out.len() as u64;
        for time in &self.times {
            out.extend_from_slice(&time.second.to_le_bytes());
            out.extend_from_slice(&time.cpl.0.to_le_bytes());
        }
        let tables = [(0, self.chunks.len()), (ends[0], self.pages.len()), (ends[1], self.times.len())];
        for (start, count) in tables {
            out.extend_from_slice(&(offset + start).to_le_bytes());
            out.extend_from_slice(&(count as u32).to_le_bytes());
        }
        let crc = crc32c::crc32c_append(id.checksum(), &out);
        out.extend_from_slice(&crc.to_le_bytes());
        out.extend_from_slice(&RUN_MAGIC);
        out
    }

    /// Decodes the tables from `end`, the run's bytes from the offset that [`tables_at`] returned.
    pub(super) fn decode(id: &RunId, end: &[u8], size: u64) -> Result<Tables, RunFault> {
        let offset = size - end.len() as u64;
        let malformed = |_: DecodeError| RunFault::damaged(offset, "its tables are malformed");
        let body = end.len().saturating_sub(8);
        let mut trailer = Reader::new(&end[body..]);
        if trailer.u32().map_err(malformed)? != crc32c::crc32c_append(id.checksum(), &end[..body]) {
            return Err(RunFault::damaged(offset, "the checksum of its tables does not match their bytes"));
        }
        let [chunks, pages, times] = counts(&end[end.len().saturating_sub(TRAILER)..]).map_err(malformed)?;
        let mut reader = Reader::new(end);
        let tables = Tables {
            chunks: read(&mut reader, chunks, |r| {
                let (page, lsn, offset) = (PageId(r.u64()?), Lsn(r.u64()?), r.u64()?);
                Ok(ChunkIndexEntry { page, lsn, offset, bytes: r.u32()?, crc: r.u32()? })
            })
            .map_err(malformed)?,
            pages: read(&mut reader, pages, |r| {
                let mut block = PageBlock { number: r.u32()?, pages: [[0; BLOCK_BYTES]; 2] };
                for kind in &mut block.pages {
                    kind.copy_from_slice(r.bytes(BLOCK_BYTES)?);
                }
                Ok(block)
            })
            .map_err(malformed)?,
            times: read(&mut reader, times, |r| Ok(TimeTableEntry { second: r.u32()?, cpl: Lsn(r.u64()?) }))
                .map_err(malformed)?,
        };
        tables.check(offset)?;
        Ok(tables)
    }

    /// Checks that the chunks are sorted and contiguous from the header up to the tables.
    fn check(&self, tables_at: u64) -> Result<(), RunFault> {
        let (mut offset, mut before) = (RUN_HEADER_SIZE as u64, (PageId(0), Lsn::ZERO));
        for chunk in &self.chunks {
            let first = (chunk.page, chunk.lsn);
            let stored_max = zstd::zstd_safe::compress_bound(CHUNK_MAX);
            if chunk.offset != offset || first < before || chunk.bytes as usize > stored_max {
                return Err(RunFault::damaged(tables_at, "its chunk index is inconsistent"));
            }
            (offset, before) = (offset + u64::from(chunk.bytes), first);
        }
        let ascending = self.pages.windows(2).all(|pair| pair[0].number < pair[1].number);
        if offset != tables_at || !ascending {
            return Err(RunFault::damaged(tables_at, "its index tables are inconsistent"));
        }
        Ok(())
    }
}

fn read<T>(
    reader: &mut Reader<'_>,
    count: usize,
    mut one: impl FnMut(&mut Reader<'_>) -> Result<T, DecodeError>,
) -> Result<Vec<T>, DecodeError> {
    // `count` is safe to allocate: `tables_at` has checked that all tables fit in the bytes that were read.
    (0..count).map(|_| one(reader)).collect()
}

/// Returns the number of entries in each table, from the trailer.
fn counts(trailer: &[u8]) -> Result<[usize; 3], DecodeError> {
    let mut reader = Reader::new(trailer);
    let mut counts = [0; 3];
    for count in &mut counts {
        reader.u64()?;
        *count = reader.u32()? as usize;
    }
    Ok(counts)
}

/// Validates the trailer of a run of `size` bytes, and returns the offset at which its tables begin.
pub(super) fn tables_at(end: &[u8], size: u64) -> Result<u64, RunFault> {
    let short = || RunFault::damaged(size, "it is shorter than the minimum size of a run");
    let trailer = &end[end.len().checked_sub(TRAILER).ok_or_else(short)?..];
    let limit =
        size.checked_sub((TRAILER + RUN_HEADER_SIZE) as u64).ok_or_else(short)? + RUN_HEADER_SIZE as u64;
    let magic = [trailer[40], trailer[41], trailer[42], trailer[43]];
    if magic != RUN_MAGIC {
        return Err(RunFault::Magic { at: size - 4, found: magic });
    }
    let bad = |_: DecodeError| RunFault::damaged(limit, "its trailer is malformed");
    let mut reader = Reader::new(trailer);
    let (mut start, mut next) = (None, None);
    for entry in [CHUNK_ENTRY, PAGE_ENTRY, TIME_ENTRY] {
        let (offset, count) = (reader.u64().map_err(bad)?, reader.u32().map_err(bad)?);
        start = start.or(Some(offset));
        if next.is_some_and(|next| next != offset) {
            return Err(RunFault::damaged(limit, "its trailer has table offsets that are not contiguous"));
        }
        next = offset.checked_add(u64::from(count) * entry as u64);
    }
    match start {
        Some(at) if at >= RUN_HEADER_SIZE as u64 && next == Some(limit) && limit - at <= TABLES_MAX => Ok(at),
        _ => Err(RunFault::damaged(limit, "its trailer has table offsets that are out of range")),
    }
}
