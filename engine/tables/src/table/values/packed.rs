//! The packed form of a large value. Its blocks are compressed independently, so that a part can be read without the rest.
//!
//! ```text
//! header     u8 method (0 none, 1 Zstandard, 2 LZ4), then the last entry of the directory
//! directory  for each block but the last: u32 LE end offset, counted from the first block; u32 LE characters up to that end
//! blocks     each holds 32 KiB of the value; one that compression does not shorten is stored as it is
//! ```

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::sync::Arc;

use sextant_values::large::Compression;
use zstd::bulk::{Compressor, Decompressor};

use crate::yielding;

pub(super) const BLOCK_BYTES: usize = 32 << 10;
pub(super) const ENTRY_BYTES: usize = 8;
pub(super) const HEADER_BYTES: usize = 1 + ENTRY_BYTES;
/// The methods, by their stored number.
const METHODS: [Option<Compression>; 3] = [None, Some(Compression::Zstd), Some(Compression::Lz4)];
const ZSTD_LEVEL: i32 = 1;
/// Compression is abandoned if it does not pay for this many leading blocks.
const TRIAL_BLOCKS: usize = 8;
const RECENT_BLOCKS: usize = 4;

struct RecentBlock {
    method: Option<Compression>,
    stored: Vec<u8>,
    bytes: Arc<[u8]>,
}

thread_local! {
    static COMPRESSOR: RefCell<Option<Compressor<'static>>> = RefCell::new(Compressor::new(ZSTD_LEVEL).ok());
    static DECOMPRESSOR: RefCell<Decompressor<'static>> = RefCell::default();
    /// The blocks that partial reads decompressed last, because a query often reads several parts of one value.
    static RECENT: RefCell<VecDeque<RecentBlock>> = const { RefCell::new(VecDeque::new()) };
}

pub(super) fn starts_char(byte: u8) -> bool {
    byte & 0xC0 != 0x80
}

pub(super) fn count_chars(bytes: &[u8]) -> usize {
    if bytes.is_ascii() { bytes.len() } else { bytes.iter().filter(|byte| starts_char(**byte)).count() }
}

/// The stored bytes and the characters up to the end of a block.
#[derive(Clone, Copy, Default)]
pub(super) struct Entry {
    pub(super) offset: usize,
    pub(super) chars: usize,
}

impl Entry {
    pub(super) fn decode(bytes: &[u8]) -> Option<Entry> {
        let word = |at: usize| Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?) as usize);
        Some(Entry { offset: word(0)?, chars: word(4)? })
    }
}

#[derive(Clone, Copy)]
pub(super) struct Header {
    pub(super) method: Option<Compression>,
    pub(super) total: Entry,
    /// The offset of the first block.
    pub(super) blocks_at: usize,
}

impl Header {
    /// Decodes the header of a value of `len` bytes.
    pub(super) fn decode(bytes: &[u8], len: usize) -> Option<Header> {
        let (method, total) = bytes.split_first()?;
        let (method, total) = (*METHODS.get(usize::from(*method))?, Entry::decode(total)?);
        let blocks_at = 1 + ENTRY_BYTES * len.div_ceil(BLOCK_BYTES).max(1);
        (total.offset <= len && total.chars <= len).then_some(Header { method, total, blocks_at })
    }

    pub(super) fn stored_len(self) -> usize {
        self.blocks_at + self.total.offset
    }
}

/// A value that is ready to be stored.
pub struct PackedValue<'a> {
    /// The header and the directory.
    pub(super) head: Vec<u8>,
    pub(super) blocks: Cow<'a, [u8]>,
    pub(super) value_len: usize,
}

impl<'a> PackedValue<'a> {
    /// Compresses a value. Returns `None` if that saves less than an eighth.
    pub async fn compress(value: &[u8], method: Compression) -> Option<PackedValue<'a>> {
        let pays = |stored: usize, len: usize| stored < len - len / 8;
        let (mut blocks, mut entries, mut chars) = (Vec::new(), Vec::new(), 0);
        for block in value.chunks(BLOCK_BYTES) {
            yielding::yield_if_due().await;
            let compressed = match method {
                Compression::Zstd => {
                    COMPRESSOR.with_borrow_mut(|zstd| zstd.as_mut()?.compress(block).ok())?
                }
                Compression::Lz4 => lz4_flex::block::compress(block),
            };
            blocks.extend_from_slice(if compressed.len() < block.len() { &compressed[..] } else { block });
            chars += count_chars(block);
            entries.push(Entry { offset: blocks.len(), chars });
            if entries.len() == TRIAL_BLOCKS && !pays(blocks.len(), TRIAL_BLOCKS * BLOCK_BYTES) {
                return None;
            }
        }
        let packed =
            PackedValue { head: head(Some(method), entries), blocks: blocks.into(), value_len: value.len() };
        pays(packed.stored_len(), value.len()).then_some(packed)
    }

    pub(super) async fn uncompressed(value: &'a [u8]) -> PackedValue<'a> {
        let (mut entries, mut end) = (Vec::new(), Entry::default());
        for block in value.chunks(BLOCK_BYTES) {
            yielding::yield_if_due().await;
            end = Entry { offset: end.offset + block.len(), chars: end.chars + count_chars(block) };
            entries.push(end);
        }
        PackedValue { head: head(None, entries), blocks: value.into(), value_len: value.len() }
    }

    /// Packs a copy of a value without compressing it.
    pub async fn copy_of(value: &[u8]) -> PackedValue<'a> {
        let PackedValue { head, blocks, value_len } = PackedValue::uncompressed(value).await;
        PackedValue { head, blocks: blocks.into_owned().into(), value_len }
    }

    /// Wraps the result of [`PackedValue::to_bytes`].
    #[must_use]
    pub fn from_bytes(stored: &'a [u8], value_len: usize) -> PackedValue<'a> {
        PackedValue { head: Vec::new(), blocks: stored.into(), value_len }
    }

    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        [&self.head[..], &self.blocks[..]].concat()
    }

    #[must_use]
    pub fn stored_len(&self) -> usize {
        self.head.len() + self.blocks.len()
    }

    #[must_use]
    pub fn value_len(&self) -> usize {
        self.value_len
    }
}

fn head(method: Option<Compression>, mut entries: Vec<Entry>) -> Vec<u8> {
    let mut head = vec![METHODS.iter().position(|known| *known == method).unwrap_or(0) as u8];
    for entry in std::iter::once(entries.pop().unwrap_or_default()).chain(entries) {
        head.extend_from_slice(&(entry.offset as u32).to_le_bytes());
        head.extend_from_slice(&(entry.chars as u32).to_le_bytes());
    }
    head
}

/// Appends the `len` bytes of a block. Returns `None` if the block is corrupt.
pub(super) fn unpack_block(
    method: Option<Compression>,
    stored: &[u8],
    len: usize,
    into: &mut Vec<u8>,
) -> Option<()> {
    if stored.len() == len {
        into.extend_from_slice(stored);
        return Some(());
    }
    let start = into.len();
    into.resize(start + len, 0);
    let room = &mut into[start..];
    let written = match method? {
        Compression::Zstd => {
            DECOMPRESSOR.with_borrow_mut(|zstd| zstd.decompress_to_buffer(stored, room)).ok()?
        }
        Compression::Lz4 => lz4_flex::block::decompress_into(stored, room).ok()?,
    };
    (written == len).then_some(())
}

/// Like [`unpack_block`], but reuses a recent result.
pub(super) fn shared_block(method: Option<Compression>, stored: &[u8], len: usize) -> Option<Arc<[u8]>> {
    RECENT.with_borrow_mut(|recent| {
        let is_same = |block: &RecentBlock| {
            block.method == method && block.bytes.len() == len && block.stored == stored
        };
        let block = match recent.iter().position(is_same) {
            Some(n) => recent.remove(n)?,
            None => {
                let mut bytes = Vec::new();
                unpack_block(method, stored, len, &mut bytes)?;
                RecentBlock { method, stored: stored.to_vec(), bytes: bytes.into() }
            }
        };
        let bytes = block.bytes.clone();
        recent.truncate(RECENT_BLOCKS - 1);
        recent.push_front(block);
        Some(bytes)
    })
}

/// Appends a whole value of `len` bytes. Returns `None` if it is corrupt.
pub(super) fn unpack(stored: &[u8], len: usize, into: &mut Vec<u8>) -> Option<()> {
    let header = Header::decode(stored, len)?;
    let (head, blocks) = stored.split_at_checked(header.blocks_at)?;
    let entries = head[HEADER_BYTES..].chunks(ENTRY_BYTES).filter_map(Entry::decode).chain([header.total]);
    let mut start = 0;
    for (n, end) in entries.enumerate() {
        unpack_block(
            header.method,
            blocks.get(start..end.offset)?,
            BLOCK_BYTES.min(len - n * BLOCK_BYTES),
            into,
        )?;
        start = end.offset;
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unpacked(stored: &[u8], len: usize) -> Option<Vec<u8>> {
        let mut value = Vec::new();
        unpack(stored, len, &mut value).map(|()| value)
    }

    #[tokio::test]
    async fn values_around_the_block_size_are_restored() {
        for len in [500, BLOCK_BYTES - 1, BLOCK_BYTES, BLOCK_BYTES + 1, 3 * BLOCK_BYTES] {
            let value: Vec<u8> = "größe".bytes().cycle().take(len).collect();
            for method in METHODS {
                let packed = match method {
                    Some(method) => PackedValue::compress(&value, method).await.unwrap(),
                    None => PackedValue::uncompressed(&value).await,
                };
                assert_eq!(unpacked(&packed.to_bytes(), len).as_ref(), Some(&value), "{method:?} {len}");
            }
        }
    }

    #[tokio::test]
    async fn a_damaged_value_fails_or_has_its_length() {
        let value = b"0123456789".repeat(4000);
        for method in [Compression::Zstd, Compression::Lz4] {
            let stored = PackedValue::compress(&value, method).await.unwrap().to_bytes();
            for n in 0..stored.len() {
                assert_eq!(unpacked(&stored[..n], value.len()), None);
                let mut damaged = stored.clone();
                damaged[n] ^= 0x55;
                assert!(unpacked(&damaged, value.len()).is_none_or(|bytes| bytes.len() == value.len()));
            }
        }
    }
}
