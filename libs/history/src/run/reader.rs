//! Reads a run: the index tables at its end once, and then the chunks that a page needs.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use sextant_redo::{Lsn, PageId};

use super::entry::{self, CHUNK_MAX};
use super::tables::{self, ChunkIndexEntry, TRAILER, Tables};
use super::{Entry, RUN_HEADER_SIZE, RunError, RunFault, RunHeader, RunId, TimeTableEntry};
use crate::archive::{Archive, ArchiveError};

/// The number of bytes that the first read fetches from the end of a run. This covers the tables of any run that was not merged.
const END: u64 = 64 * 1024;
/// A run of at most this size stays in memory once it is open, so that reading it takes one request.
const RETAINED_MAX: u64 = 16 * 1024;

/// An error while reading a run.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The archive operation failed.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// The run's contents are invalid.
    #[error(transparent)]
    Run(#[from] RunError),
}

impl ReadError {
    /// Whether the object is missing or corrupt. False if the archive was unreachable, or if the run has an unknown format
    /// version.
    #[must_use]
    pub fn is_missing_or_corrupt(&self) -> bool {
        use ArchiveError::{Damaged, Missing, Short};
        match self {
            ReadError::Archive(error) => matches!(error, Missing { .. } | Short { .. } | Damaged { .. }),
            ReadError::Run(error) => !matches!(error.fault, RunFault::Version { .. }),
        }
    }
}

/// An open run, with its index tables in memory.
#[derive(Debug, Clone)]
pub struct Run {
    object_name: String,
    id: RunId,
    tables: Tables,
    /// All bytes of a small run, or none.
    retained: Bytes,
}

impl Run {
    /// Opens a run. `id` and `size` come from the run list.
    pub async fn open(archive: &dyn Archive, object: &str, id: RunId, size: u64) -> Result<Run, ReadError> {
        let fault = |fault: RunFault| fault.of(object);
        if size < (RUN_HEADER_SIZE + TRAILER) as u64 {
            return Err(fault(RunFault::damaged(size, "it is shorter than the minimum size of a run")).into());
        }
        let start = size.saturating_sub(END);
        let mut end = archive.read(object, start..size).await?;
        let retained = if size <= RETAINED_MAX { end.clone() } else { Bytes::new() };
        let tables_at = match tables::tables_at(&end, size) {
            Ok(at) => at,
            Err(why) => return Err(fault(why).into()),
        };
        if tables_at < start {
            let mut whole = BytesMut::from(&archive.read(object, tables_at..start).await?[..]);
            whole.extend_from_slice(&end);
            end = whole.freeze();
        } else {
            end = end.slice((tables_at - start) as usize..);
        }
        match Tables::decode(&id, &end, size) {
            Ok(tables) => Ok(Run { object_name: object.to_owned(), id, tables, retained }),
            Err(why) => Err(fault(Run::another(archive, object, &id).await.unwrap_or(why)).into()),
        }
    }

    /// Reads the header of a run whose trailer failed validation, to report a more precise fault, such as the object being a
    /// different run.
    async fn another(archive: &dyn Archive, object: &str, wanted: &RunId) -> Option<RunFault> {
        let header = archive.read(object, 0..RUN_HEADER_SIZE as u64).await.ok()?;
        match RunHeader::decode(&header) {
            Ok(RunHeader { id, .. }) if id == *wanted => None,
            Ok(RunHeader { id, .. }) => {
                Some(RunFault::Another { found: Box::new(id), wanted: Box::new(*wanted) })
            }
            Err(fault) => Some(fault),
        }
    }

    /// Returns the run's protection group and LSN range.
    #[must_use]
    pub fn id(&self) -> &RunId {
        &self.id
    }

    /// Returns the run's per-second time table, in log order.
    #[must_use]
    pub fn time_table(&self) -> &[TimeTableEntry] {
        &self.tables.times
    }

    /// Whether the run has records or images of this page.
    #[must_use]
    pub fn contains_page(&self, page: PageId) -> bool {
        self.tables.has(page)
    }

    /// Returns the approximate memory use in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> u64 {
        self.tables.len() + (self.object_name.len() + self.retained.len()) as u64
    }

    /// Returns the number of chunks.
    #[must_use]
    pub fn chunk_count(&self) -> usize {
        self.tables.chunks.len()
    }

    /// Returns the range of chunks that hold the entries of `page` up to `point`.
    #[must_use]
    pub fn chunks_for_page(&self, page: PageId, point: Lsn) -> Range<usize> {
        if !self.contains_page(page) {
            return 0..0;
        }
        let chunks = &self.tables.chunks;
        let end = chunks.partition_point(|chunk| (chunk.page, chunk.lsn) <= (page, point));
        // Start one chunk earlier: a chunk that begins with a lower page may also hold entries of this page.
        chunks.partition_point(|chunk| chunk.page < page).saturating_sub(1).min(end)..end
    }

    /// Whether a chunk starts with one of these pages. If not, all entries of the pages are in at most one chunk.
    pub(crate) fn has_chunk_in(&self, pages: &Range<PageId>) -> bool {
        let chunks = &self.tables.chunks;
        chunks
            .get(chunks.partition_point(|chunk| chunk.page < pages.start))
            .is_some_and(|chunk| chunk.page < pages.end)
    }

    /// Divides the object into sections of `bytes` bytes, and returns all chunks that start in the same
    /// section as `chunk`.
    #[must_use]
    pub fn aligned_chunk_range(&self, chunk: usize, bytes: u64) -> Range<usize> {
        let chunks = &self.tables.chunks;
        let span = chunks.get(chunk).map_or(u64::MAX, |chunk| chunk.offset / bytes);
        chunks.partition_point(|chunk| chunk.offset / bytes < span)
            ..chunks.partition_point(|chunk| chunk.offset / bytes <= span)
    }

    /// Returns the byte range of these chunks in the object.
    #[must_use]
    pub fn byte_range(&self, chunks: Range<usize>) -> Range<u64> {
        let chunks = self.tables.chunks.get(chunks).unwrap_or(&[]);
        let end = chunks.last().map_or(0, |last| last.offset + u64::from(last.bytes));
        chunks.first().map_or(0, |first| first.offset)..end
    }

    /// Decodes the entries of these chunks, in order. `bytes` is the object's byte range that holds the chunks.
    pub fn decode(&self, chunks: Range<usize>, bytes: &Bytes) -> Result<Vec<Entry>, RunError> {
        let place = self.byte_range(chunks.clone());
        let (mut entries, mut offset) = (Vec::new(), 0);
        for chunk in self.tables.chunks.get(chunks).unwrap_or(&[]) {
            let end = offset + chunk.bytes as usize;
            let fault = |what| RunFault::damaged(place.start + offset as u64, what).of(&self.object_name);
            let packed = bytes.get(offset..end).ok_or_else(|| fault("a chunk is truncated"))?;
            entries.extend(unpack(chunk, packed).map_err(fault)?);
            offset = end;
        }
        Ok(entries)
    }

    pub(crate) async fn read_bytes(
        &self,
        archive: &dyn Archive,
        range: Range<u64>,
    ) -> Result<Bytes, ArchiveError> {
        if range.end <= self.retained.len() as u64 {
            return Ok(self.retained.slice(range.start as usize..range.end as usize));
        }
        archive.read(&self.object_name, range).await
    }

    /// Reads and decodes the entries of these chunks.
    pub async fn read_entries(
        &self,
        archive: &dyn Archive,
        chunks: Range<usize>,
    ) -> Result<Vec<Entry>, ReadError> {
        let place = self.byte_range(chunks.clone());
        if place.is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.decode(chunks, &self.read_bytes(archive, place).await?)?)
    }

    /// Reads these chunks and verifies their checksums, without decompressing them.
    pub async fn verify_chunks(&self, archive: &dyn Archive, chunks: Range<usize>) -> Result<(), ReadError> {
        let place = self.byte_range(chunks.clone());
        let start = if chunks.start == 0 { 0 } else { place.start };
        let bytes = self.read_bytes(archive, start..place.end.max(RUN_HEADER_SIZE as u64)).await?;
        if start == 0 {
            RunHeader::decode(&bytes).map_err(|fault| fault.of(&self.object_name))?;
        }
        for chunk in self.tables.chunks.get(chunks).unwrap_or(&[]) {
            let at = (chunk.offset - start) as usize;
            if bytes.get(at..at + chunk.bytes as usize).map(crc32c::crc32c) != Some(chunk.crc) {
                let fault = RunFault::damaged(chunk.offset, "a chunk's checksum does not match its bytes");
                return Err(fault.of(&self.object_name).into());
            }
        }
        Ok(())
    }

    /// Returns the run's object name.
    #[must_use]
    pub fn object(&self) -> &str {
        &self.object_name
    }
}

/// Verifies, decompresses and decodes one chunk.
fn unpack(chunk: &ChunkIndexEntry, packed: &[u8]) -> Result<Vec<Entry>, &'static str> {
    if crc32c::crc32c(packed) != chunk.crc {
        return Err("a chunk's checksum does not match its bytes");
    }
    let size = zstd::zstd_safe::get_frame_content_size(packed).ok().flatten();
    let room = size.map_or(CHUNK_MAX, |size| size.min(CHUNK_MAX as u64) as usize);
    let plain = zstd::bulk::decompress(packed, room).map_err(|_| "a chunk cannot be decompressed")?;
    let entries = entry::entries(&Bytes::from(plain)).map_err(|_| "an entry is malformed")?;
    match entries.first() {
        Some(first) if (first.page, first.lsn) == (chunk.page, chunk.lsn) => Ok(entries),
        _ => Err("a chunk's first entry does not match the chunk table"),
    }
}
