//! The contents of a page's slots: its compressed image, and a delta of later redo. This is purely CPU work,
//! so it can run on any thread. `docs/formats/page-store.md` has the bytes.
//!
//! A packed slot ends with a checksum, so that damaged bytes never reach the decompressor and a slot can be
//! moved without decoding it. The decoded page is then verified against its own checksum and the page map.

use std::cell::RefCell;

use bytes::Bytes;
use sextant_redo::codec::{Reader, put_byte_string, put_varint};
use sextant_redo::wire::SegmentError;
use sextant_redo::{Lsn, PAGE_SIZE, Page, PageId, Record, RecordLinks, apply, page};
use zstd::bulk::{Compressor, Decompressor};

use crate::core::PageBase;

use super::columns;
use super::page_buf::PageBuf;

/// Level 3 takes a quarter longer and saves about 2 %.
const ZSTD_LEVEL: i32 = 1;
/// An image that compresses to more than this is stored as it is, which makes its reads cheaper.
const COMPRESSED_MAX: usize = PAGE_SIZE / 8 * 7;
/// For a page that zstd brings down to this size, setting up zstd's tables would dominate each read. LZ4 is
/// used instead if it needs at most [`LZ4_EXTRA_MAX`] more bytes.
const SMALL_MAX: usize = 1024;
const LZ4_EXTRA_MAX: usize = 128;

const PLAIN: u8 = 1;
const ZSTD: u8 = 2;
const ZSTD_COLUMNS: u8 = 3;
const DELTA: u8 = 4;
const LZ4_COLUMNS: u8 = 5;

thread_local! {
    static COMPRESSOR: RefCell<Option<Compressor<'static>>> = RefCell::new(Compressor::new(ZSTD_LEVEL).ok());
    static DECOMPRESSOR: RefCell<Decompressor<'static>> = RefCell::new(Decompressor::default());
    /// A rearranged page between its decompression and [`columns::join`].
    static SPLIT: RefCell<Vec<u8>> = RefCell::new(vec![0; columns::BYTES_MAX]);
}

/// The result of reading the two slots of a page or of a map block.
pub(super) type StoredBytes = std::io::Result<[Bytes; 2]>;

fn checksum(number: PageId, bytes: &[u8]) -> [u8; 4] {
    crc32c::crc32c_append(crc32c::crc32c(&number.0.to_le_bytes()), bytes).to_le_bytes()
}

fn seal(number: PageId, kind: u8, mut payload: Vec<u8>) -> Vec<u8> {
    payload.push(kind);
    let crc = checksum(number, &payload);
    payload.extend(crc);
    payload
}

/// Returns the kind and payload of a packed slot of page `number`, or `None` if its checksum is wrong.
pub(super) fn unseal(number: PageId, bytes: &[u8]) -> Option<(u8, &[u8])> {
    let (checked, crc) = bytes.split_last_chunk::<4>()?;
    let (kind, payload) = checked.split_last()?;
    (checksum(number, checked) == *crc).then_some((*kind, payload))
}

/// Encodes an image, whose checksum is set, for a packed slot.
pub(super) fn compress(image: &[u8; PAGE_SIZE]) -> Vec<u8> {
    // A fault in the rearrangement would destroy the page on all six copies, so it is undone once as a check.
    let mut joined = [0; PAGE_SIZE];
    let split =
        columns::split(image).filter(|bytes| columns::join(bytes, &mut joined).is_some() && joined == *image);
    let (kind, input) = split.as_deref().map_or((ZSTD, &image[..]), |bytes| (ZSTD_COLUMNS, bytes));
    match COMPRESSOR.with_borrow_mut(|zstd| zstd.as_mut()?.compress(input).ok()) {
        Some(payload) if kind == ZSTD_COLUMNS && payload.len() <= SMALL_MAX => {
            let fast = lz4_flex::block::compress(input);
            match fast.len() <= payload.len() + LZ4_EXTRA_MAX {
                true => seal(page::id(image), LZ4_COLUMNS, fast),
                false => seal(page::id(image), kind, payload),
            }
        }
        Some(payload) if payload.len() <= COMPRESSED_MAX => seal(page::id(image), kind, payload),
        _ => seal(page::id(image), PLAIN, image.to_vec()),
    }
}

fn decompress(kind: u8, payload: &[u8]) -> Option<PageBuf> {
    let mut image = PageBuf::for_overwrite();
    DECOMPRESSOR.with_borrow_mut(|zstd| match kind {
        PLAIN => (payload.len() == PAGE_SIZE).then(|| image.copy_from_slice(payload)),
        ZSTD => (zstd.decompress_to_buffer(payload, &mut image[..]).ok()? == PAGE_SIZE).then_some(()),
        ZSTD_COLUMNS | LZ4_COLUMNS => SPLIT.with_borrow_mut(|split| {
            let len = match kind {
                ZSTD_COLUMNS => zstd.decompress_to_buffer(payload, &mut split[..]).ok()?,
                _ => lz4_flex::block::decompress_into(payload, &mut split[..]).ok()?,
            };
            columns::join(&split[..len], &mut image)
        }),
        _ => None,
    })?;
    Some(image)
}

/// Decodes the records of a delta. Returns `None` if it is damaged.
fn delta_records(number: PageId, delta: &[u8]) -> Option<Vec<Record<'_>>> {
    let (_, payload) = unseal(number, delta).filter(|(kind, _)| *kind == DELTA)?;
    let (mut reader, mut records) = (Reader::new(payload), Vec::new());
    let mut prev_page = Lsn(reader.varint().ok()?);
    while !reader.is_empty() {
        let lsn = Lsn(prev_page.0.checked_add(reader.varint().ok()?)?);
        let patches = reader.byte_string(PAGE_SIZE, "patches").ok()?;
        records.push(Record {
            links: RecordLinks { lsn, ..RecordLinks::default() },
            prev_page,
            page: number,
            patches,
        });
        prev_page = lsn;
    }
    Some(records)
}

/// Encodes a delta with the records of the delta `before`, which may be empty, and then `later`. Returns
/// `None` unless all are intact and `later` continues the page's chain at `lsn`.
pub(super) fn extend_delta(number: PageId, lsn: Lsn, before: &[u8], later: &[Record<'_>]) -> Option<Vec<u8>> {
    let earlier = if before.is_empty() { Vec::new() } else { delta_records(number, before)? };
    if later.first()?.prev_page != lsn {
        return None;
    }
    let (mut out, mut last) = (Vec::new(), earlier.first().map_or(lsn, |record| record.prev_page));
    put_varint(&mut out, last.0);
    for record in earlier.iter().chain(later) {
        if record.page != number || record.prev_page != last || record.patches().any(|patch| patch.is_err()) {
            return None;
        }
        put_varint(&mut out, record.links.lsn.0.checked_sub(last.0)?);
        put_byte_string(&mut out, record.patches);
        last = record.links.lsn;
    }
    Some(seal(number, DELTA, out))
}

/// Decodes a stored page and verifies its checksum, page ID and page LSN against the page map.
pub(super) fn decode(read: StoredBytes, number: PageId, base: PageBase) -> Result<PageBuf, SegmentError> {
    if base.slot.is_empty() {
        return Ok(PageBuf::copy_of(&Page::deallocated(number, base.lsn)));
    }
    let damaged = |what: &str| SegmentError::Damaged {
        what: format!("page {number} at offset {} of the page store: {what}", base.slot.offset()),
    };
    let [stored, delta] = read.map_err(|error| damaged(&error.to_string()))?;
    let unsealed = if base.slot.is_whole() { Some((PLAIN, &stored[..])) } else { unseal(number, &stored) };
    let (kind, payload) = unsealed.ok_or_else(|| damaged("the slot has a wrong checksum"))?;
    let mut image = decompress(kind, payload).ok_or_else(|| damaged("the data is not a page image"))?;
    page::verify(&image, number).map_err(|error| damaged(&error.to_string()))?;
    if !base.delta.is_empty() {
        let unreadable = || damaged(&format!("its delta at offset {} is damaged", base.delta.offset()));
        for record in delta_records(number, &delta).ok_or_else(unreadable)? {
            apply(&record, &mut image).map_err(|error| damaged(&error.to_string()))?;
        }
        page::set_checksum(&mut image);
    }
    match page::lsn(&image) {
        lsn if lsn == base.lsn => Ok(image),
        lsn => Err(damaged(&format!("the image has LSN {lsn}, expected {}", base.lsn))),
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::patch::Patch;

    use super::*;
    use crate::core::Slot;

    const NUMBER: PageId = PageId(7);

    fn image() -> [u8; PAGE_SIZE] {
        let rows: Vec<Vec<u8>> =
            (0..200u32).map(|n| format!("account {n:08} is open").into_bytes()).collect();
        let mut image = columns::tests::leaf(&rows);
        page::set_lsn_and_id(&mut image, NUMBER, Lsn(10));
        page::set_checksum(&mut image);
        image
    }

    fn decoded(stored: &[u8], delta: &[u8], lsn: u64) -> Option<Page> {
        let slot = |bytes: &[u8]| Slot::packed(0, bytes.len() as u64).unwrap_or(Slot::EMPTY);
        let base = PageBase { lsn: Lsn(lsn), slot: slot(stored), delta: slot(delta) };
        decode(Ok([stored, delta].map(Bytes::copy_from_slice)), NUMBER, base).ok().map(|page| page.to_page())
    }

    #[test]
    fn similar_rows_compress_well_and_any_damage_is_found() {
        let stored = compress(&image());
        assert!(stored.len() < PAGE_SIZE / 30, "{}", stored.len());
        assert_eq!(decoded(&stored, &[], 10), Some(Page::from_bytes(&image())));
        assert_eq!(decoded(&stored, &[], 11), None, "an older version");
        assert_eq!(unseal(PageId(8), &stored), None, "another page");
        for at in 0..stored.len() {
            let mut damaged = stored.clone();
            damaged[at] ^= 4;
            assert_eq!(decoded(&damaged, &[], 10), None, "byte {at}");
        }
    }

    #[test]
    fn only_very_small_images_use_lz4() {
        let kind = |stored: &[u8]| unseal(NUMBER, stored).map(|(kind, _)| kind);
        assert_eq!(kind(&compress(&image())), Some(LZ4_COLUMNS));
        let row = |n: u64| n.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_pow(3).to_string().into_bytes();
        let mut varied = columns::tests::leaf(&Vec::from_iter((1..250).map(row)));
        page::set_lsn_and_id(&mut varied, NUMBER, Lsn(10));
        page::set_checksum(&mut varied);
        let stored = compress(&varied);
        assert_eq!(kind(&stored), Some(ZSTD_COLUMNS));
        assert_eq!(decoded(&stored, &[], 10), Some(Page::from_bytes(&varied)));
    }

    #[test]
    fn a_delta_counts_only_as_an_unbroken_chain_from_its_image() {
        let mut patches = Vec::new();
        Patch::Stamp { offset: 600 }.encode(&mut patches);
        let extend = |before: &[u8], at: u64, prev: u64, lsn: u64| {
            let links = RecordLinks { lsn: Lsn(lsn), ..RecordLinks::default() };
            let record = Record { links, prev_page: Lsn(prev), page: NUMBER, patches: &patches };
            extend_delta(NUMBER, Lsn(at), before, &[record])
        };
        let (stored, first) = (compress(&image()), extend(&[], 10, 10, 20).expect("a chain"));
        let second = extend(&first, 20, 20, 30).expect("a chain");
        assert_eq!(decoded(&stored, &second, 30).expect("intact").0[600], 30);
        assert_eq!(decoded(&stored, &first, 30), None, "the write of the second delta was lost");
        assert_eq!(decoded(&stored, &extend(&[], 20, 20, 30).expect("a chain"), 30), None, "an older image");
        assert_eq!((extend(&first, 30, 30, 40), extend(&[], 10, 15, 20)), (None, None));
    }
}
