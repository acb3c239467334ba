//! Filters a table leaf (`docs/formats/engine-pages.md`) down to the rows and columns that a scan needs. Other pages and damaged
//! leaves produce no result, and the engine then reads and checks the whole page.

use memchr::memmem::Finder;
use sextant_layout::node::{
    Cell, ENTRY_COUNT_OFFSET, HIGH_FENCE_OFFSET, LEVEL_OFFSET, LOW_FENCE_OFFSET, PAGE_TYPE_BTREE,
    PAGE_TYPE_OFFSET, PREFIX_LEN_OFFSET, ROOT_PAGE_OFFSET, SLOTS_OFFSET, fence_key, u16_at,
};
use sextant_layout::row::is_null;
use sextant_layout::version::{FLAG_DELETED, HEADER_SIZE, TRANSACTION_ID_OFFSET};

use super::{Predicate, ROWS_END, Selection, row_id_lower_bound};
use crate::codec::{put_byte_string, put_varint};
use crate::{PAGE_SIZE, page};

/// A filter that applies one `Selection` to table leaves.
pub struct PageFilter<'s> {
    selection: &'s Selection,
    /// The substring searcher for each `Contains` predicate, by position.
    finders: Vec<Option<Finder<'s>>>,
    writers: Vec<[u8; 8]>,
}

impl<'s> PageFilter<'s> {
    /// Creates a filter that can be reused for any number of pages.
    #[must_use]
    pub fn new(selection: &'s Selection) -> PageFilter<'s> {
        let finder = |(_, test): &'s (usize, Predicate)| match test {
            Predicate::Contains(text) => Some(Finder::new(text)),
            _ => None,
        };
        PageFilter { selection, finders: selection.tests.iter().map(finder).collect(), writers: Vec::new() }
    }

    /// Returns the encoded filtered page. Returns `None` if the page is not a valid leaf or the result would be larger than a
    /// page.
    pub fn apply(&mut self, page: &[u8; PAGE_SIZE]) -> Option<Vec<u8>> {
        if page[PAGE_TYPE_OFFSET] != PAGE_TYPE_BTREE || page[LEVEL_OFFSET] != 0 {
            return None;
        }
        let (low, is_last) = (fence_key(page, LOW_FENCE_OFFSET)?, u16_at(page, HIGH_FENCE_OFFSET) == 0);
        let (first, end) = (
            row_id_lower_bound(low),
            if is_last { ROWS_END } else { row_id_lower_bound(fence_key(page, HIGH_FENCE_OFFSET)?) },
        );
        let mut out = Vec::with_capacity(PAGE_SIZE / 4);
        out.extend(page::lsn(page).0.to_le_bytes());
        out.extend_from_slice(&page[ROOT_PAGE_OFFSET..SLOTS_OFFSET]);
        out.extend(first.to_le_bytes());
        out.extend(end.to_le_bytes());
        out.extend([0; 2]);
        let rows = out.len();
        self.writers.clear();
        self.cut_rows(page, (low.get(..u16_at(page, PREFIX_LEN_OFFSET))?, first), &mut out)?;
        let len = (out.len() - rows) as u16;
        out[rows - 2..rows].copy_from_slice(&len.to_le_bytes());
        out.extend_from_slice(self.writers.as_flattened());
        (out.len() <= PAGE_SIZE).then_some(out)
    }

    fn cut_rows(&mut self, page: &[u8], (prefix, mut before): (&[u8], u64), out: &mut Vec<u8>) -> Option<()> {
        let more_digits =
            |id: u64, bytes: &[u8]| bytes.iter().fold(id, |id, byte| id << 8 | u64::from(*byte));
        let (base, shape) = (more_digits(0, prefix), &self.selection.shape);
        // Limit the total bytes processed, because the cells of a damaged page may overlap and add up to many
        // times the page size.
        let mut room = PAGE_SIZE;
        for slot in 0..u16_at(page, ENTRY_COUNT_OFFSET) {
            let cell = Cell::locate(page, slot);
            let (suffix, rest) = page.get(cell.key_offset()..)?.split_at_checked(cell.key_len)?;
            if *prefix.first().or(suffix.first())? >= ROWS_END.to_be_bytes()[0] {
                break;
            }
            let (version, row) = rest.get(..cell.value_len)?.split_first_chunk::<HEADER_SIZE>()?;
            room = room.checked_sub(HEADER_SIZE + row.len())?;
            if prefix.len() + suffix.len() != size_of::<u64>() {
                return None;
            }
            let writer = version[TRANSACTION_ID_OFFSET..].first_chunk()?;
            if self.writers.last() != Some(writer) {
                self.writers.push(*writer);
            }
            let is_plain = shape.offsets.is_plain_row(row);
            if version[0] & FLAG_DELETED != 0 || is_plain && !self.passes(row)? {
                continue;
            }
            let id = more_digits(base, suffix);
            put_varint(out, id.checked_sub(before)? << 1 | u64::from(!is_plain));
            before = id;
            match is_plain {
                true => shape.pack(row, out)?,
                false => put_byte_string(out, row),
            }
        }
        Some(())
    }

    /// Whether a plain row (one with all columns present and stored inline) satisfies all predicates. Returns `None` if the row is
    /// damaged.
    #[inline]
    fn passes(&self, row: &[u8]) -> Option<bool> {
        for ((column, test), finder) in self.selection.tests.iter().zip(&self.finders) {
            let (is_null, value) =
                (is_null(row, *column)?, self.selection.shape.offsets.plain_row_column_bytes(row, *column)?);
            let passes = match test {
                Predicate::Null => is_null,
                _ if is_null => false,
                Predicate::NotNull => true,
                Predicate::Within(ranges) => {
                    let value = signed(value)?;
                    ranges.iter().any(|range| range.contains(&value))
                }
                Predicate::Among(texts) => texts.iter().any(|text| text == value),
                Predicate::StartsWith(text) => value.starts_with(text),
                Predicate::EndsWith(text) => value.ends_with(text),
                Predicate::Contains(_) => finder.as_ref()?.find(value).is_some(),
            };
            if !passes {
                return Some(false);
            }
        }
        Some(true)
    }
}

#[inline]
fn signed(value: &[u8]) -> Option<i64> {
    match *value {
        [a] => Some(a.cast_signed().into()),
        [a, b] => Some(i16::from_le_bytes([a, b]).into()),
        [a, b, c, d] => Some(i32::from_le_bytes([a, b, c, d]).into()),
        _ => value.try_into().ok().map(i64::from_le_bytes),
    }
}
