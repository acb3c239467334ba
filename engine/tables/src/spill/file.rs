//! Temporary files that hold runs of records. All runs of an operator share one file. Each run lists its blocks, and a record
//! never spans two blocks.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use sextant_resources::TempFileUsage;
use sextant_values::{SqlError, SqlResult};
use tokio::runtime::{Handle, RuntimeFlavor};

use super::cipher::Cipher;
use super::{Spill, failed};

/// An unnamed temporary file, which is deleted when its last handle is dropped.
#[derive(Debug, Clone)]
pub struct SpillFile {
    inner: Arc<Inner>,
    block: usize,
}

#[derive(Debug)]
struct Inner {
    file: File,
    cipher: Cipher,
    /// The offset at which the next block is written.
    end: AtomicU64,
    /// The number of bytes written.
    len: AtomicUsize,
    spill: Arc<Spill>,
    usage: TempFileUsage,
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.spill.gone(*self.len.get_mut());
    }
}

#[derive(Debug, Clone, Copy)]
struct Block {
    at: u64,
    len: usize,
}

/// A sequence of records in a temporary file.
#[derive(Debug, Clone, Default)]
pub struct Run {
    blocks: Vec<Block>,
    record_count: u64,
}

impl Run {
    /// Returns the number of records in the run.
    #[must_use]
    pub fn record_count(&self) -> u64 {
        self.record_count
    }
}

/// Runs file I/O on a blocking thread, so that it does not stall the threads that run statements.
async fn blocking<T: Send + 'static>(
    what: &'static str,
    f: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> SqlResult<T> {
    match tokio::task::spawn_blocking(f).await {
        Ok(done) => done.map_err(|error| failed(what, &error)),
        Err(_) => Err(SqlError::internal("I/O on a temporary file was interrupted")),
    }
}

impl SpillFile {
    pub(super) fn new(spill: &Arc<Spill>, block: usize) -> SqlResult<SpillFile> {
        let file = tempfile::tempfile_in(&spill.dir).map_err(|error| failed("make", &error))?;
        let cipher = Cipher::new().map_err(|error| failed("make", &error))?;
        spill.made();
        let inner = Inner {
            file,
            cipher,
            end: AtomicU64::new(0),
            len: AtomicUsize::new(0),
            spill: spill.clone(),
            usage: TempFileUsage::of_current_session(),
        };
        Ok(SpillFile { inner: Arc::new(inner), block })
    }

    /// Starts a new run. Several runs may be written to one file at the same time.
    #[must_use]
    pub fn writer(&self) -> RunWriter {
        RunWriter { file: self.clone(), buffer: Vec::new(), run: Run::default() }
    }

    /// Writes a run with the record that `encode` appends for each item.
    pub async fn write_run<T>(
        &self,
        items: &[T],
        mut encode: impl FnMut(&T, &mut Vec<u8>),
    ) -> SqlResult<Run> {
        let mut writer = self.writer();
        for item in items {
            if writer.push(|out| encode(item, out)) {
                writer.flush().await?;
            }
        }
        writer.finish().await
    }

    /// Returns a reader positioned at the start of `run`.
    #[must_use]
    pub fn reader(&self, run: Run) -> RunReader {
        RunReader { file: self.clone(), run, next: 0, buffer: Vec::new(), at: 0 }
    }

    /// Encrypts and appends a block. Returns its location, and the buffer for reuse with unspecified contents.
    async fn write(&self, mut bytes: Vec<u8>) -> SqlResult<(Block, Vec<u8>)> {
        let len = bytes.len();
        self.inner.usage.grow(len)?;
        let at = self.inner.end.fetch_add(len as u64, Ordering::Relaxed);
        let inner = self.inner.clone();
        let write = move || {
            #[cfg(any(test, feature = "testing"))]
            inner.spill.has_room(at + len as u64)?;
            inner.cipher.apply(at, &mut bytes)?;
            inner.file.write_all_at(&bytes, at)?;
            inner.spill.wrote(len);
            inner.len.fetch_add(len, Ordering::Relaxed);
            Ok(bytes)
        };
        Ok((Block { at, len }, blocking("write", write).await?))
    }

    async fn read(&self, block: Block, mut into: Vec<u8>) -> SqlResult<Vec<u8>> {
        // Handing the read to another thread takes longer than copying a cached block.
        if block.len <= 2 * self.block {
            crate::yielding::yield_if_due().await;
            into.resize(block.len, 0);
            if read_cached(&self.inner.file, &mut into, block.at) {
                self.inner.cipher.apply(block.at, &mut into).map_err(|error| failed("read", &error))?;
                return Ok(into);
            }
        }
        let inner = self.inner.clone();
        blocking("read", move || {
            into.resize(block.len, 0);
            inner.file.read_exact_at(&mut into, block.at)?;
            inner.cipher.apply(block.at, &mut into).map(|()| into)
        })
        .await
    }

    /// Reads block `n` of a run synchronously, for a caller that cannot await. Data in the operating system's page cache is
    /// returned at once. Before a disk read, the thread's other tasks move to other threads, if the runtime has any.
    pub(super) fn read_now(&self, run: &Run, n: usize, into: &mut Vec<u8>) -> SqlResult<()> {
        let block = run
            .blocks
            .get(n)
            .ok_or_else(|| SqlError::internal("block number out of range in a temporary file"))?;
        into.resize(block.len, 0);
        self.fill_now(into, block.at)?;
        self.inner.cipher.apply(block.at, into).map_err(|error| failed("read", &error))
    }

    fn fill_now(&self, into: &mut [u8], at: u64) -> SqlResult<()> {
        let file = &self.inner.file;
        if read_cached(file, into, at) {
            return Ok(());
        }
        let mut read = || file.read_exact_at(into, at);
        let flavor = Handle::try_current().map(|handle| handle.runtime_flavor());
        let done = match flavor {
            Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(read),
            _ => read(),
        };
        done.map_err(|error| failed("read", &error))
    }
}

/// Reads from the operating system's page cache without blocking. Returns false unless all the data was cached.
pub(super) fn read_cached(file: &File, into: &mut [u8], at: u64) -> bool {
    let Ok(at) = libc::off_t::try_from(at) else { return false };
    let part = libc::iovec { iov_base: into.as_mut_ptr().cast(), iov_len: into.len() };
    // SAFETY: the descriptor is open, and the single iovec points to a buffer that is borrowed exclusively for the duration of the
    // call.
    let read = unsafe { libc::preadv2(file.as_raw_fd(), &part, 1, at, libc::RWF_NOWAIT) };
    usize::try_from(read).is_ok_and(|read| read == into.len())
}

/// Returns the record at offset `at` of a block, and advances `at` past it.
#[inline]
pub(super) fn take_record<'b>(block: &'b [u8], at: &mut usize) -> SqlResult<&'b [u8]> {
    let damaged = || SqlError::corrupt("a temporary file is corrupt");
    let rest = block.get(*at..).ok_or_else(damaged)?;
    let (head, rest) = rest.split_first_chunk().ok_or_else(damaged)?;
    let len = u32::from_le_bytes(*head) as usize;
    let record = rest.get(..len).ok_or_else(damaged)?;
    *at += 4 + len;
    Ok(record)
}

/// A writer that appends records to a run.
pub struct RunWriter {
    file: SpillFile,
    buffer: Vec<u8>,
    run: Run,
}

impl RunWriter {
    /// Appends a record, which `f` writes to the end of the buffer. Returns true when [`RunWriter::flush`] should be called.
    pub fn push(&mut self, f: impl FnOnce(&mut Vec<u8>)) -> bool {
        let start = self.buffer.len();
        self.buffer.extend_from_slice(&[0; 4]);
        f(&mut self.buffer);
        let len = (self.buffer.len() - start - 4) as u32;
        self.buffer[start..start + 4].copy_from_slice(&len.to_le_bytes());
        self.run.record_count += 1;
        self.buffer.len() >= self.file.block
    }

    /// Writes the buffered records to the file as one block.
    pub async fn flush(&mut self) -> SqlResult<()> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        let (block, mut buffer) = self.file.write(std::mem::take(&mut self.buffer)).await?;
        self.run.blocks.push(block);
        buffer.clear();
        // Shrink the buffer, in case a record was much larger than a block.
        buffer.shrink_to(2 * self.file.block);
        self.buffer = buffer;
        Ok(())
    }

    /// Flushes the remaining records and returns the finished run.
    pub async fn finish(mut self) -> SqlResult<Run> {
        self.flush().await?;
        Ok(self.run)
    }
}

/// A sequential reader of a run's records.
pub struct RunReader {
    file: SpillFile,
    run: Run,
    next: usize,
    buffer: Vec<u8>,
    at: usize,
}

impl RunReader {
    /// Like [`RunReader::next`], for a caller that cannot await.
    pub fn next_now(&mut self) -> SqlResult<Option<&[u8]>> {
        if self.at == self.buffer.len() {
            if self.next == self.run.blocks.len() {
                return Ok(None);
            }
            self.file.read_now(&self.run, self.next, &mut self.buffer)?;
            (self.next, self.at) = (self.next + 1, 0);
        }
        take_record(&self.buffer, &mut self.at).map(Some)
    }

    /// Returns the next record, or `None` at the end of the run.
    pub async fn next(&mut self) -> SqlResult<Option<&[u8]>> {
        if self.needs_read() {
            Box::pin(self.read()).await?;
        }
        Ok(self.advance()?.map(|place| &self.buffer[place]))
    }

    /// Whether the next record is in a block that has not been read.
    #[inline]
    pub(super) fn needs_read(&self) -> bool {
        self.at == self.buffer.len() && self.next < self.run.blocks.len()
    }

    /// Reads the next block, if the next record is in it.
    pub(super) async fn read(&mut self) -> SqlResult<()> {
        if self.needs_read() {
            self.at = 0;
            self.buffer =
                self.file.read(self.run.blocks[self.next], std::mem::take(&mut self.buffer)).await?;
            self.next += 1;
        }
        Ok(())
    }

    /// Returns the place of the next record in [`RunReader::block`], or `None` at the end of the block.
    #[inline]
    pub(super) fn advance(&mut self) -> SqlResult<Option<Range<usize>>> {
        if self.at == self.buffer.len() {
            return Ok(None);
        }
        let len = take_record(&self.buffer, &mut self.at)?.len();
        Ok(Some(self.at - len..self.at))
    }

    /// Returns the block that was read last.
    #[inline]
    pub(super) fn block(&self) -> &[u8] {
        &self.buffer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_record_is_read_back_and_cannot_be_seen_in_the_file() {
        const RECORD: &[u8] = b"a row that only its statement may see";
        let spill = Spill::new(std::env::temp_dir());
        let file = SpillFile::new(&spill, 4096).unwrap();
        let mut writer = file.writer();
        for _ in 0..1000 {
            if writer.push(|out| out.extend_from_slice(RECORD)) {
                writer.flush().await.unwrap();
            }
        }
        let run = writer.finish().await.unwrap();
        let mut bytes = vec![0; file.inner.end.load(Ordering::Relaxed) as usize];
        file.inner.file.read_exact_at(&mut bytes, 0).unwrap();
        assert!(bytes.len() > 1000 * RECORD.len());
        let mut parts: Vec<&[u8]> = bytes.chunks_exact(16).collect();
        parts.sort_unstable();
        assert!(parts.windows(2).all(|two| two[0] != two[1]), "what is equal does not look so");
        assert!(!bytes.windows(RECORD.len()).any(|part| part == RECORD));
        let mut block = Vec::new();
        file.read_now(&run, 1, &mut block).unwrap();
        assert_eq!(take_record(&block, &mut 0).unwrap(), RECORD);
        let mut reader = file.reader(run);
        for _ in 0..1000 {
            assert_eq!(reader.next().await.unwrap(), Some(RECORD));
        }
        assert_eq!(reader.next().await.unwrap(), None);
    }
}
