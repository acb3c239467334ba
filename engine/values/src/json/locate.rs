//! Finds a part of a stored jsonb value by reading only the offsets and keys on the way to it.

use std::cmp::Ordering;
use std::ops::Range;

use super::Jsonb;
use super::encoded::{ARRAY, CONTAINER_HEADER_BYTES, OBJECT};
use crate::SqlResult;
use crate::large::ByteSource;
use crate::stored::{corrupt_row_error, head};

/// A part of a stored value.
#[derive(Clone, Copy)]
pub(crate) struct Located {
    start: usize,
    end: usize,
    kind: u8,
    /// The number of elements or members.
    pub(crate) count: usize,
}

impl Located {
    pub(crate) async fn at(
        source: &mut impl ByteSource,
        Range { start, end }: Range<usize>,
    ) -> SqlResult<Located> {
        let (kind, count) = match *source.bytes(start..end.min(start + CONTAINER_HEADER_BYTES)).await? {
            [kind @ (ARRAY | OBJECT), _, _, a, b, c, d] => (kind, u32::from_le_bytes([a, b, c, d]) as usize),
            [kind, ..] if kind < ARRAY => (kind, 0),
            _ => return Err(corrupt_row_error()),
        };
        Ok(Located { start, end, kind, count })
    }

    pub(crate) fn is_array(self) -> bool {
        self.kind == ARRAY
    }

    pub(crate) fn is_object(self) -> bool {
        self.kind == OBJECT
    }

    /// Returns the bytes of entry `n` of the container's offset table.
    async fn entry(self, source: &mut impl ByteSource, n: usize) -> SqlResult<Range<usize>> {
        let table = self.start + CONTAINER_HEADER_BYTES;
        let data = table + self.count * if self.is_object() { 8 } else { 4 };
        let ends = source.bytes(table + 4 * n.saturating_sub(1)..table + 4 * (n + 1)).await?;
        let offset = |at: usize| head(&ends[at..]).map(|word| data + u32::from_le_bytes(word) as usize);
        let (start, end) = if n == 0 { (data, offset(0)?) } else { (offset(0)?, offset(4)?) };
        if start <= end && end <= self.end { Ok(start..end) } else { Err(corrupt_row_error()) }
    }

    /// Returns the position of a key in an object.
    pub(crate) async fn find_key(self, source: &mut impl ByteSource, key: &str) -> SqlResult<Option<usize>> {
        let (mut low, mut high) = (0usize, if self.is_object() { self.count } else { 0 });
        while low < high {
            let middle = low.midpoint(high);
            let found = self.entry(source, middle).await?;
            let order = match found.len().cmp(&key.len()) {
                Ordering::Equal => source.bytes(found).await?.cmp(key.as_bytes()),
                unequal => unequal,
            };
            match order {
                Ordering::Less => low = middle + 1,
                Ordering::Greater => high = middle,
                Ordering::Equal => return Ok(Some(middle)),
            }
        }
        Ok(None)
    }

    pub(crate) async fn member(self, source: &mut impl ByteSource, key: &str) -> SqlResult<Option<Located>> {
        let Some(n) = self.find_key(source, key).await? else { return Ok(None) };
        let range = self.entry(source, self.count + n).await?;
        Located::at(source, range).await.map(Some)
    }

    /// Returns an element of an array. A negative index counts from the end.
    pub(crate) async fn element(self, source: &mut impl ByteSource, n: i64) -> SqlResult<Option<Located>> {
        let n = usize::try_from(if n < 0 { n + self.count as i64 } else { n }).ok();
        let Some(n) = n.filter(|n| self.is_array() && *n < self.count) else { return Ok(None) };
        let range = self.entry(source, n).await?;
        Located::at(source, range).await.map(Some)
    }

    /// Reads the part.
    pub(crate) async fn decode(self, source: &mut impl ByteSource) -> SqlResult<Jsonb> {
        Jsonb::from_stored(source.bytes(self.start..self.end).await?).ok_or_else(corrupt_row_error)
    }
}
