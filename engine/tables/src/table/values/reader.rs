//! Reads a large value or parts of it, fetching and decompressing only the blocks that hold them.

use std::ops::Range;
use std::sync::Arc;

use sextant_pages::btree::Tree;
use sextant_pages::buffer::BufferPool;
use sextant_redo::PageId;
use sextant_values::SqlResult;
use sextant_values::large::{ByteSource, Compression, DeferredValue, LargeRef, LargeSource};

use super::chunks::ChunkRead;
use super::damaged_value;
use super::packed::{self, BLOCK_BYTES, ENTRY_BYTES, Entry, HEADER_BYTES, Header};
use crate::table::RowId;
use crate::txn::TxnError;
use crate::yielding;

/// The number of runs of chunks that a reader keeps. A search in a jsonb object alternates between the directory, offsets and keys.
const WINDOWS: usize = 4;
/// The most bytes of an uncompressed value that are fetched at a time.
const PIECE_BYTES: usize = 256 << 10;

/// A reader of one large value. A snapshot or a row lock must keep the value from being purged.
pub struct ValueReader<'a> {
    pool: &'a BufferPool,
    tree: Tree,
    row: RowId,
    at: LargeRef,
    /// The stored bytes, if the value is compressed in its row.
    inline: &'a [u8],
    header: Option<Header>,
    /// Runs of chunks with their offsets, the most recently used first.
    windows: Vec<(usize, Vec<u8>)>,
    /// The last block that was read in part, with its number.
    block: Option<(usize, Arc<[u8]>)>,
    /// The result of [`ByteSource::bytes`].
    result: Vec<u8>,
}

impl<'a> ValueReader<'a> {
    pub(super) fn new(
        pool: &'a BufferPool,
        tree: Tree,
        row: RowId,
        at: LargeRef,
        inline: &'a [u8],
    ) -> ValueReader<'a> {
        ValueReader {
            pool,
            tree,
            row,
            at,
            inline,
            header: None,
            windows: Vec::new(),
            block: None,
            result: Vec::new(),
        }
    }

    #[must_use]
    pub fn open(pool: &'a BufferPool, value: DeferredValue<'a>) -> ValueReader<'a> {
        ValueReader::new(pool, Tree { root: PageId(value.root) }, RowId(value.row), value.at, value.inline)
    }

    /// Returns a range of the stored bytes.
    pub(super) async fn stored(&mut self, range: Range<usize>) -> Result<&[u8], TxnError> {
        if self.at.is_inline() {
            return Ok(self.inline.get(range).ok_or(damaged_value(&self.tree))?);
        }
        let covers =
            |(start, bytes): &(usize, Vec<u8>)| *start <= range.start && range.end <= start + bytes.len();
        let found = self.windows.iter().position(covers);
        let window = match found {
            Some(n) => self.windows.remove(n),
            None => {
                let (pool, mut read) =
                    (self.pool, ChunkRead::new(self.tree, self.row, self.at, range.clone()));
                let (start, mut bytes) = (read.offset, Vec::new());
                while !read.is_done() {
                    yielding::yield_if_due_amortized().await;
                    pool.run(|| read.step(pool, &mut bytes)).await?;
                }
                (start, bytes)
            }
        };
        self.windows.truncate(WINDOWS - 1);
        self.windows.insert(0, window);
        let (start, bytes) = &self.windows[0];
        Ok(&bytes[range.start - start..range.end - start])
    }

    /// Returns `None` if the value is not packed.
    pub(super) async fn header(&mut self) -> Result<Option<Header>, TxnError> {
        if self.at.is_packed() && self.header.is_none() {
            let len = self.byte_count();
            let header = Header::decode(self.stored(0..HEADER_BYTES).await?, len);
            self.header = Some(header.ok_or(damaged_value(&self.tree))?);
        }
        Ok(self.header)
    }

    /// Returns the stored bytes and the characters that precede block `n`.
    async fn before_block(&mut self, header: Header, n: usize) -> Result<Entry, TxnError> {
        let at = 1 + n * ENTRY_BYTES;
        let entry = match n {
            0 => Some(Entry::default()),
            _ if at >= header.blocks_at => Some(header.total),
            _ => Entry::decode(self.stored(at..at + ENTRY_BYTES).await?),
        };
        Ok(entry.ok_or(damaged_value(&self.tree))?)
    }

    async fn stored_block(&mut self, header: Header, n: usize) -> Result<&[u8], TxnError> {
        let start = self.before_block(header, n).await?.offset;
        let end = self.before_block(header, n + 1).await?.offset;
        if !(start..=start + BLOCK_BYTES).contains(&end) {
            return Err(damaged_value(&self.tree).into());
        }
        self.stored(header.blocks_at + start..header.blocks_at + end).await
    }

    fn block_range(&self, n: usize) -> Range<usize> {
        n * BLOCK_BYTES..self.byte_count().min((n + 1) * BLOCK_BYTES)
    }

    /// Appends a range of the value.
    pub(super) async fn read(&mut self, range: Range<usize>, into: &mut Vec<u8>) -> Result<(), TxnError> {
        let Range { mut start, end } = range;
        if start > end || end > self.byte_count() {
            return Err(damaged_value(&self.tree).into());
        }
        let header = self.header().await?;
        let Some(header) = header.filter(|header| header.method.is_some()) else {
            let base = header.map_or(0, |header| header.blocks_at);
            for from in (start..end).step_by(PIECE_BYTES) {
                into.extend_from_slice(self.stored(base + from..base + end.min(from + PIECE_BYTES)).await?);
            }
            return Ok(());
        };
        while start < end {
            let n = start / BLOCK_BYTES;
            let whole = self.block_range(n);
            let part = start - whole.start..end.min(whole.end) - whole.start;
            start = whole.end;
            if part.len() == whole.len() {
                yielding::yield_if_due().await;
                let stored = self.stored_block(header, n).await?;
                packed::unpack_block(header.method, stored, whole.len(), into)
                    .ok_or(damaged_value(&self.tree))?;
                continue;
            }
            if self.block.as_ref().is_none_or(|(number, _)| *number != n) {
                let block =
                    packed::shared_block(header.method, self.stored_block(header, n).await?, whole.len());
                self.block = block.map(|bytes| (n, bytes));
            }
            into.extend_from_slice(&self.block.as_ref().ok_or(damaged_value(&self.tree))?.1[part]);
        }
        Ok(())
    }
}

impl ByteSource for ValueReader<'_> {
    fn byte_count(&self) -> usize {
        self.at.len as usize
    }

    async fn bytes(&mut self, range: Range<usize>) -> SqlResult<&[u8]> {
        let mut result = std::mem::take(&mut self.result);
        result.clear();
        self.read(range, &mut result).await?;
        self.result = result;
        Ok(&self.result)
    }
}

impl LargeSource for ValueReader<'_> {
    async fn char_count(&mut self) -> SqlResult<usize> {
        if let Some(header) = self.header().await? {
            return Ok(header.total.chars);
        }
        let mut chars = 0;
        for n in 0..self.byte_count().div_ceil(BLOCK_BYTES) {
            chars += packed::count_chars(self.bytes(self.block_range(n)).await?);
        }
        Ok(chars)
    }

    async fn char_offset(&mut self, n: usize) -> SqlResult<usize> {
        let len = self.byte_count();
        if n == 0 || n >= len {
            return Ok(n.min(len));
        }
        // The search ends at the last block that at most `n` characters precede. Without a directory, all blocks are candidates.
        let (mut low, mut high, mut before) = (0usize, len.div_ceil(BLOCK_BYTES), 0);
        if let Some(header) = self.header().await? {
            if header.total.chars == len {
                return Ok(n);
            }
            while high - low > 1 {
                let middle = low.midpoint(high);
                match self.before_block(header, middle).await?.chars {
                    chars if chars <= n => (low, before) = (middle, chars),
                    _ => high = middle,
                }
            }
        }
        for block in low..high {
            let bytes = self.bytes(self.block_range(block)).await?;
            let chars = packed::count_chars(bytes);
            if n < before + chars {
                let mut starts = (0..bytes.len()).filter(|at| packed::starts_char(bytes[*at]));
                return Ok(starts.nth(n - before).map_or(len, |at| block * BLOCK_BYTES + at));
            }
            before += chars;
        }
        Ok(len)
    }

    async fn compression(&mut self) -> SqlResult<Option<(Compression, usize)>> {
        Ok(self.header().await?.and_then(|header| Some((header.method?, header.stored_len()))))
    }
}
