//! A block of the page map, and its two encodings: fixed entries for a whole slot, and varints for a packed
//! one. A packed block may have a delta, which lists the entries that changed since the block was written.
//! `docs/formats/page-store.md` has the bytes.

use sextant_redo::codec::{DecodeError, Reader, put_varint, put_varints};
use sextant_redo::{Lsn, PAGE_SIZE, PageId};

use super::{PageBase, Slot};

const MAGIC: [u8; 4] = *b"SXM1";
const CHECKED_FROM: usize = 8;
const HEADER: usize = 32;
/// The number of pages that one map block covers.
pub const PAGES_PER_BLOCK: u64 = 680;
const ENTRIES: usize = PAGES_PER_BLOCK as usize;
/// The memory that a cached block takes.
pub(crate) const CACHED_BLOCK_BYTES: u64 = (ENTRIES * size_of::<PageBase>()).next_power_of_two() as u64;

/// The location and checksum of a page map block on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MapBlock {
    /// The block number: a page number divided by [`PAGES_PER_BLOCK`].
    pub number: u64,
    /// The page store slot that holds the block.
    pub slot: Slot,
    /// The slot of the entries that changed later, or [`Slot::EMPTY`].
    pub delta: Slot,
    /// The CRC32C of the block followed by its delta.
    pub crc: u32,
}

impl MapBlock {
    pub(crate) fn slots(self) -> [Slot; 2] {
        [self.slot, self.delta]
    }
}

/// The error for a map block with an unexpected checksum, magic or block number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "block {} of the page map has checksum {computed:#010x}, not {:#010x}, or is the wrong block",
    wanted.number,
    wanted.crc
)]
pub struct BlockMismatchError {
    wanted: MapBlock,
    pub(super) computed: u32,
}

/// The contents of a page map block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockBytes {
    number: u64,
    /// A page without an image has LSN zero.
    entries: Vec<PageBase>,
    /// One bit for each entry that belongs in the delta.
    changed: [u64; ENTRIES.div_ceil(64)],
    /// The checksum of the block on disk without its delta.
    base_crc: u32,
}

impl BlockBytes {
    pub(super) fn new(number: u64) -> BlockBytes {
        let entries = vec![PageBase::new(Lsn::ZERO, Slot(0)); ENTRIES];
        BlockBytes { number, entries, changed: Default::default(), base_crc: 0 }
    }

    /// Verifies that `bytes` are the block `wanted`, which has no delta.
    pub fn from_bytes_checked(bytes: &[u8], wanted: MapBlock) -> Result<BlockBytes, BlockMismatchError> {
        BlockBytes::decode(bytes, &[], wanted)
    }

    /// Verifies and decodes the contents of the two slots of `wanted`.
    pub(crate) fn decode(
        base: &[u8],
        delta: &[u8],
        wanted: MapBlock,
    ) -> Result<BlockBytes, BlockMismatchError> {
        let is_whole = wanted.slot.is_whole();
        let base_crc = crc32c::crc32c(if is_whole { base.get(CHECKED_FROM..).unwrap_or(base) } else { base });
        let wrong = BlockMismatchError { wanted, computed: crc32c::crc32c_append(base_crc, delta) };
        if wrong.computed != wanted.crc {
            return Err(wrong);
        }
        let mut block = BlockBytes::new(wanted.number);
        let read = if is_whole { block.read_whole(base) } else { block.read_packed(base) };
        read.map_err(|_| wrong)?;
        block.mark_rewritten(base_crc);
        if !delta.is_empty() {
            block.read_packed(delta).map_err(|_| wrong)?;
        }
        Ok(block)
    }

    fn read_whole(&mut self, bytes: &[u8]) -> Result<(), DecodeError> {
        let mut reader = Reader::new(bytes);
        let header = reader.bytes(HEADER)?;
        if header[..4] != MAGIC || header[8..16] != self.number.to_le_bytes() {
            return Err(DecodeError::OutOfRange { what: "block header" });
        }
        for entry in &mut self.entries {
            *entry = PageBase::new(Lsn(reader.u64()?), Slot(reader.u32()?.into()));
        }
        reader.finish()
    }

    fn read_packed(&mut self, bytes: &[u8]) -> Result<(), DecodeError> {
        let mut reader = Reader::new(bytes);
        if reader.varint()? != self.number {
            return Err(DecodeError::OutOfRange { what: "block number" });
        }
        let (mut at, mut lsn, mut ends) = (0, 0, [0, 0]);
        while !reader.is_empty() {
            at += reader.varint_at_most(ENTRIES - 1 - at, "map entry")?;
            lsn = add_difference(lsn, reader.varint()?);
            let slot = read_slot(&mut reader, &mut ends[0])?;
            let delta = read_slot(&mut reader, &mut ends[1])?;
            self.set_entry(at, PageBase { lsn: Lsn(lsn), slot, delta });
        }
        Ok(())
    }

    /// Returns the newest image of `page`, which must belong to this block.
    #[must_use]
    pub fn get(&self, page: PageId) -> Option<PageBase> {
        self.entry((page.0 % PAGES_PER_BLOCK) as usize)
    }

    fn entry(&self, at: usize) -> Option<PageBase> {
        self.entries.get(at).copied().filter(|base| base.lsn != Lsn::ZERO)
    }

    pub(super) fn set(&mut self, page: PageId, base: PageBase) {
        self.set_entry((page.0 % PAGES_PER_BLOCK) as usize, base);
    }

    fn set_entry(&mut self, at: usize, base: PageBase) {
        self.entries[at] = base;
        self.changed[at / 64] |= 1 << (at % 64);
    }

    /// Records that all entries are on disk in one slot with the checksum `crc`.
    pub(super) fn mark_rewritten(&mut self, crc: u32) {
        self.changed.fill(0);
        self.base_crc = crc;
    }

    /// Iterates over the images that this block lists, in page order. `number` is the block's number.
    pub fn images(&self, number: u64) -> impl Iterator<Item = (PageId, PageBase)> + '_ {
        let page = move |at: usize| PageId(number.saturating_mul(PAGES_PER_BLOCK).saturating_add(at as u64));
        (0..ENTRIES).filter_map(move |at| Some((page(at), self.entry(at)?)))
    }

    /// Returns the block's representation in a whole slot. All its images must be in whole slots too.
    #[must_use]
    pub fn bytes(&self) -> Vec<u8> {
        self.encode_whole().0
    }

    /// Returns the bytes for a whole slot, and their checksum.
    pub(super) fn encode_whole(&self) -> (Vec<u8>, u32) {
        let mut out = Vec::with_capacity(PAGE_SIZE);
        out.resize(HEADER, 0);
        out[..4].copy_from_slice(&MAGIC);
        out[8..16].copy_from_slice(&self.number.to_le_bytes());
        for entry in &self.entries {
            let slot = u32::try_from(entry.slot.0).expect("only a packed store has other slots");
            out.extend_from_slice(&entry.lsn.0.to_le_bytes());
            out.extend_from_slice(&slot.to_le_bytes());
        }
        let crc = crc32c::crc32c(&out[CHECKED_FROM..]);
        out[4..CHECKED_FROM].copy_from_slice(&crc.to_le_bytes());
        (out, crc)
    }

    /// Returns the bytes for a packed slot, and their checksum.
    pub(super) fn encode_packed(&self) -> (Vec<u8>, u32) {
        self.encode_entries(0..ENTRIES, 0)
    }

    /// Returns the delta, and the checksum of the block on disk followed by it.
    pub(super) fn encode_delta(&self) -> (Vec<u8>, u32) {
        let changed = (0..ENTRIES).filter(|at| self.changed[at / 64] & (1u64 << (at % 64)) != 0);
        self.encode_entries(changed, self.base_crc)
    }

    fn encode_entries(&self, positions: impl Iterator<Item = usize>, crc: u32) -> (Vec<u8>, u32) {
        let mut out = Vec::new();
        put_varint(&mut out, self.number);
        let (mut before, mut lsn, mut ends) = (0, 0, [0, 0]);
        for (at, base) in positions.filter_map(|at| Some((at, self.entry(at)?))) {
            put_varints(&mut out, [(at - before) as u64, difference(lsn, base.lsn.0)]);
            put_slot(&mut out, base.slot, &mut ends[0]);
            put_slot(&mut out, base.delta, &mut ends[1]);
            (before, lsn) = (at, base.lsn.0);
        }
        let crc = crc32c::crc32c_append(crc, &out);
        (out, crc)
    }
}

/// Returns `to - from` in zigzag encoding.
fn difference(from: u64, to: u64) -> u64 {
    let signed = to.wrapping_sub(from) as i64;
    ((signed << 1) ^ (signed >> 63)) as u64
}

fn add_difference(from: u64, zigzag: u64) -> u64 {
    from.wrapping_add((zigzag >> 1) ^ (zigzag & 1).wrapping_neg())
}

/// Encodes a slot relative to the `end` of the previous one, because neighbouring pages are often adjacent.
fn put_slot(out: &mut Vec<u8>, slot: Slot, end: &mut u64) {
    if slot.is_empty() {
        put_varint(out, 0);
    } else if slot.is_whole() {
        put_varints(out, [1, slot.0]);
    } else {
        put_varints(out, [slot.len() as u64 + 1, difference(*end, slot.offset())]);
        *end = slot.end();
    }
}

fn read_slot(reader: &mut Reader<'_>, end: &mut u64) -> Result<Slot, DecodeError> {
    match reader.varint()? {
        0 => Ok(Slot::EMPTY),
        1 => Ok(Slot(reader.varint()?)),
        tag => {
            Slot::packed(add_difference(*end, reader.varint()?), tag - 1).inspect(|slot| *end = slot.end())
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn slot() -> impl Strategy<Value = Slot> {
        let packed =
            (0..Slot::OFFSET_END, 1u64..9000).prop_map(|(at, len)| Slot::packed(at, len).expect("valid"));
        prop_oneof![Just(Slot::EMPTY), (0u64..1 << 32).prop_map(Slot), packed]
    }

    fn place(crc: u32) -> MapBlock {
        let slot = Slot::packed(0, 1).expect("valid");
        MapBlock { number: 0, slot, delta: slot, crc }
    }

    proptest! {
        #[test]
        fn a_block_and_its_delta_give_the_entries_back(
            entries in vec((0..PAGES_PER_BLOCK, 1..u64::MAX, slot(), slot()), 0..60),
        ) {
            let (mut block, middle) = (BlockBytes::new(0), entries.len() / 2);
            let set = |block: &mut BlockBytes, some: &[(u64, u64, Slot, Slot)]| {
                for &(page, lsn, slot, delta) in some {
                    block.set(PageId(page), PageBase { lsn: Lsn(lsn), slot, delta });
                }
            };
            set(&mut block, &entries[..middle]);
            let (base, crc) = block.encode_packed();
            block.mark_rewritten(crc);
            set(&mut block, &entries[middle..]);
            let (delta, crc) = block.encode_delta();
            prop_assert_eq!(BlockBytes::decode(&base, &delta, place(crc)), Ok(block));
            prop_assert!(BlockBytes::decode(&base, &[], place(crc)).is_err());
        }

        #[test]
        fn any_bytes_with_a_checksum_cause_no_panic(mut bytes in vec(any::<u8>(), 1..60)) {
            bytes[0] = 0;
            let _ = BlockBytes::decode(&bytes, &[], place(crc32c::crc32c(&bytes)));
        }
    }
}
