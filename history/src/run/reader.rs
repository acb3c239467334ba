//! Reads a run: its tables once, from its last bytes, then the chunks that a page needs.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use sextant_redo::{Lsn, PageId};

use super::entry::{self, CHUNK_MAX};
use super::tables::{self, ChunkAt, TRAILER, Tables};
use super::{Entry, RUN_HEADER, RunError, RunFault, RunHeader, RunId, SecondAt};
use crate::archive::{Archive, ArchiveError};

/// Bytes that the first read takes from the end: all tables of all but folded runs.
const END: u64 = 64 * 1024;

/// Why nothing could be read of a run.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The archive does not give it.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    /// What it gives is wrong.
    #[error(transparent)]
    Run(#[from] RunError),
}

impl ReadError {
    /// True when the object is missing or is not what was written. False when the archive did not answer, or another build wrote it.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        use ArchiveError::{Damaged, Missing, Short};
        match self {
            ReadError::Archive(error) => matches!(error, Missing { .. } | Short { .. } | Damaged { .. }),
            ReadError::Run(error) => !matches!(error.fault, RunFault::Version { .. }),
        }
    }
}

/// An open run.
#[derive(Debug, Clone)]
pub struct Run {
    object: String,
    id: RunId,
    tables: Tables,
}

impl Run {
    /// Opens a run that the list gives as this one and as `size` bytes long.
    pub async fn open(archive: &dyn Archive, object: &str, id: RunId, size: u64) -> Result<Run, ReadError> {
        let fault = |fault: RunFault| fault.of(object);
        if size < (RUN_HEADER + TRAILER) as u64 {
            return Err(fault(RunFault::damaged(size, "it is shorter than any run")).into());
        }
        let start = size.saturating_sub(END);
        let mut end = archive.read(object, start..size).await?;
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
            Ok(tables) => Ok(Run { object: object.to_owned(), id, tables }),
            Err(why) => Err(fault(Run::another(archive, object, &id).await.unwrap_or(why)).into()),
        }
    }

    /// Whether a run whose last bytes do not fit is a whole one, but another.
    async fn another(archive: &dyn Archive, object: &str, wanted: &RunId) -> Option<RunFault> {
        let header = archive.read(object, 0..RUN_HEADER as u64).await.ok()?;
        match RunHeader::decode(&header) {
            Ok(RunHeader { id, .. }) if id == *wanted => None,
            Ok(RunHeader { id, .. }) => {
                Some(RunFault::Another { found: Box::new(id), wanted: Box::new(*wanted) })
            }
            Err(fault) => Some(fault),
        }
    }

    /// What the run has.
    #[must_use]
    pub fn id(&self) -> &RunId {
        &self.id
    }

    /// The seconds of its log, in log order.
    #[must_use]
    pub fn seconds(&self) -> &[SecondAt] {
        &self.tables.times
    }

    /// True when it has records or images of this page.
    #[must_use]
    pub fn has(&self, page: PageId) -> bool {
        self.tables.has(page)
    }

    /// Bytes of memory that it takes, about.
    #[must_use]
    pub fn memory(&self) -> u64 {
        self.tables.len() + self.object.len() as u64
    }

    /// How many chunks it has.
    #[must_use]
    pub fn chunks(&self) -> usize {
        self.tables.chunks.len()
    }

    /// The chunks that have the entries of `page` up to `point`.
    #[must_use]
    pub fn chunks_of(&self, page: PageId, point: Lsn) -> Range<usize> {
        if !self.has(page) {
            return 0..0;
        }
        let chunks = &self.tables.chunks;
        let end = chunks.partition_point(|chunk| (chunk.page, chunk.lsn) <= (page, point));
        // What begins with an earlier page may go on with this one.
        chunks.partition_point(|chunk| chunk.page < page).saturating_sub(1).min(end)..end
    }

    /// The chunks that begin in the same stretch of `bytes` bytes of the object as this one.
    #[must_use]
    pub fn span_of(&self, chunk: usize, bytes: u64) -> Range<usize> {
        let chunks = &self.tables.chunks;
        let span = chunks.get(chunk).map_or(u64::MAX, |chunk| chunk.offset / bytes);
        chunks.partition_point(|chunk| chunk.offset / bytes < span)
            ..chunks.partition_point(|chunk| chunk.offset / bytes <= span)
    }

    /// The bytes of these chunks in the object.
    #[must_use]
    pub fn place_of(&self, chunks: Range<usize>) -> Range<u64> {
        let chunks = self.tables.chunks.get(chunks).unwrap_or(&[]);
        let end = chunks.last().map_or(0, |last| last.offset + u64::from(last.bytes));
        chunks.first().map_or(0, |first| first.offset)..end
    }

    /// The entries of these chunks, in order, from the bytes that lie at their place.
    pub fn decode(&self, chunks: Range<usize>, bytes: &Bytes) -> Result<Vec<Entry>, RunError> {
        let place = self.place_of(chunks.clone());
        let (mut entries, mut offset) = (Vec::new(), 0);
        for chunk in self.tables.chunks.get(chunks).unwrap_or(&[]) {
            let end = offset + chunk.bytes as usize;
            let fault = |what| RunFault::damaged(place.start + offset as u64, what).of(&self.object);
            let packed = bytes.get(offset..end).ok_or_else(|| fault("a chunk is cut short"))?;
            entries.extend(unpack(chunk, packed).map_err(fault)?);
            offset = end;
        }
        Ok(entries)
    }

    /// Reads the entries of these chunks.
    pub async fn entries(
        &self,
        archive: &dyn Archive,
        chunks: Range<usize>,
    ) -> Result<Vec<Entry>, ReadError> {
        let place = self.place_of(chunks.clone());
        if place.is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.decode(chunks, &archive.read(&self.object, place).await?)?)
    }

    /// Reads these chunks and compares their checksums, without unpacking them.
    pub async fn check(&self, archive: &dyn Archive, chunks: Range<usize>) -> Result<(), ReadError> {
        let place = self.place_of(chunks.clone());
        let start = if chunks.start == 0 { 0 } else { place.start };
        let bytes = archive.read(&self.object, start..place.end.max(RUN_HEADER as u64)).await?;
        if start == 0 {
            RunHeader::decode(&bytes).map_err(|fault| fault.of(&self.object))?;
        }
        for chunk in self.tables.chunks.get(chunks).unwrap_or(&[]) {
            let at = (chunk.offset - start) as usize;
            if bytes.get(at..at + chunk.bytes as usize).map(crc32c::crc32c) != Some(chunk.crc) {
                let fault = RunFault::damaged(chunk.offset, "a chunk's checksum does not match its bytes");
                return Err(fault.of(&self.object).into());
            }
        }
        Ok(())
    }

    /// The object's name.
    #[must_use]
    pub fn object(&self) -> &str {
        &self.object
    }
}

/// The entries of one chunk.
fn unpack(chunk: &ChunkAt, packed: &[u8]) -> Result<Vec<Entry>, &'static str> {
    if crc32c::crc32c(packed) != chunk.crc {
        return Err("a chunk's checksum does not match its bytes");
    }
    let plain = zstd::bulk::decompress(packed, CHUNK_MAX).map_err(|_| "a chunk cannot be unpacked")?;
    let entries = entry::entries(&Bytes::from(plain)).map_err(|_| "an entry is malformed")?;
    match entries.first() {
        Some(first) if (first.page, first.lsn) == (chunk.page, chunk.lsn) => Ok(entries),
        _ => Err("a chunk does not begin as the chunk table says"),
    }
}
