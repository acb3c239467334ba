//! Reads large values inside a step, which cannot await. The chunks that have been read survive the step's attempts, so the
//! values may be larger than the cache.

use sextant_pages::buffer::Step;
use sextant_values::large::LargeRef;

use super::chunks::{ChunkRead, PACKED_CHUNK_BYTES};
use super::damaged_value;
use super::packed::{self, HEADER_BYTES, Header};
use crate::table::{RowId, Table};

struct Fetched {
    name: (RowId, LargeRef),
    read: ChunkRead,
    stored: Vec<u8>,
    /// Whether `read` covers only the header of a packed value, which tells the length of the rest.
    is_reading_header: bool,
    is_used: bool,
}

/// The large values that a step has read, wholly or in part, for the keys of one index. Create it outside the step's closure.
#[derive(Default)]
pub(in crate::table) struct FetchedValues(Vec<Fetched>);

impl FetchedValues {
    /// Appends a large value of the row version `bytes`.
    pub(super) fn read(
        &mut self,
        table: &Table,
        (row, bytes): (RowId, &[u8]),
        at: LargeRef,
        into: &mut Vec<u8>,
    ) -> Step<()> {
        let stored = match at.is_packed() && at.is_inline() {
            true => at.inline_bytes(bytes),
            false => self.stored(table, row, at)?,
        };
        if !at.is_packed() {
            into.extend_from_slice(stored);
            return Ok(());
        }
        Ok(packed::unpack(stored, at.len as usize, into).ok_or(damaged_value(&table.tree))?)
    }

    fn stored(&mut self, table: &Table, row: RowId, at: LargeRef) -> Step<&[u8]> {
        let len = at.len as usize;
        let n = self.0.iter().position(|value| value.name == (row, at)).unwrap_or_else(|| {
            let is_reading_header = at.is_packed();
            let read =
                ChunkRead::new(table.tree, row, at, 0..if is_reading_header { HEADER_BYTES } else { len });
            self.0.push(Fetched {
                name: (row, at),
                read,
                stored: Vec::new(),
                is_reading_header,
                is_used: true,
            });
            self.0.len() - 1
        });
        let value = &mut self.0[n];
        value.is_used = true;
        value.read.finish(table, &mut value.stored)?;
        if value.is_reading_header {
            let end = Header::decode(&value.stored, len).ok_or(damaged_value(&table.tree))?.stored_len();
            value.is_reading_header = false;
            if value.stored.len() < end {
                value.read = ChunkRead::new(table.tree, row, at, PACKED_CHUNK_BYTES..end);
                value.read.finish(table, &mut value.stored)?;
            }
        }
        Ok(&value.stored)
    }

    /// Discards the values that the version which has just been read does not share with earlier ones.
    pub(super) fn end_version(&mut self) {
        self.0.retain_mut(|value| std::mem::take(&mut value.is_used));
    }
}
