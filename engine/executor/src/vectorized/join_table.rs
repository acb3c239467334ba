//! The hash table of a vectorized join, which stores the right rows column by column.
//!
//! Each key is reduced to one integer: the value itself, or a hash of the encoded bytes for text and multi-column keys, whose
//! bytes are then compared as well. The entries of a bucket are adjacent and in insertion order. A lookup therefore usually touches
//! one cache line of `starts` and one of `entries`, even if its key has several rows.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;
use sextant_catalog::RowBatch;
use sextant_values::{Datum, SqlType};

use super::decimal::Decimals;
use super::load::bare;
use super::vector::{Values, Vector, VectorKind, int_of};
use super::{RowFallback, VectorResult};
use crate::short_bytes::are_equal;

/// The row index that means "no row".
pub(super) const NONE: u32 = u32::MAX;
/// The memory overhead per row, in bytes: its entry, and its share of the buckets and key bits.
const ROW: usize = size_of::<Entry>() + 12 + 3;
/// The least number of bits in the Bloom filter for each row.
const FILTER_BITS: usize = 16;
/// Up to this many buckets, most are kept empty, so that a probe without a match takes a predictable branch.
const SPARSE_BUCKETS_MAX: usize = 1 << 15;

/// The type of a pipeline column, if the column is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PipelineColumn {
    /// The column is never read, and is NULL in all rows.
    Unused,
    Used(SqlType),
}

impl PipelineColumn {
    /// A column whose type is not known. Its values are held as `Datum`s, and may be composite.
    pub(super) const OPAQUE: PipelineColumn = PipelineColumn::Used(SqlType::RECORD);
}

/// The values of one column for all right rows.
struct Column {
    ty: SqlType,
    kind: VectorKind,
    values: Values<'static>,
    /// The NULL flags. Empty while no value is NULL.
    nulls: Vec<bool>,
    /// The concatenated text values.
    texts: Vec<u8>,
    /// The end offset of each value in `texts`.
    ends: Vec<u32>,
    /// The memory that `Datum`s own, in bytes.
    heap_bytes: usize,
}

/// A columnar hash table of a join's right rows.
#[derive(Default)]
pub(crate) struct ColumnarJoinTable {
    /// The stored columns, with `None` for unused ones.
    columns: Vec<Option<Column>>,
    len: usize,
    /// The integer of each row's key, until the entries are built.
    hashes: Vec<i64>,
    /// For hashed keys, the concatenated key bytes.
    key_bytes: Vec<u8>,
    /// The end offset of each key in `key_bytes`.
    key_ends: Vec<u32>,
    /// The start of each bucket in `entries`, and the end of the last.
    starts: Vec<u32>,
    entries: Vec<Entry>,
    /// A Bloom filter of the keys with one hash function, which fits in the CPU cache when `starts` does not.
    key_bits: Vec<u64>,
}

/// A row in its bucket.
#[derive(Clone, Copy, Default)]
struct Entry {
    hash: i64,
    row: u32,
    /// Whether the entry before it has the same key, so that a lookup need not compare that again.
    is_repeat: bool,
}

/// The join key of a row.
#[derive(Debug, Clone, Copy)]
pub(super) struct Key<'k> {
    hash: i64,
    /// The encoded values. They are empty for all rows of a join that has a single integer key, or no key.
    bytes: &'k [u8],
}

impl<'k> Key<'k> {
    #[inline]
    pub(super) fn int(value: i64) -> Key<'k> {
        Key { hash: value, bytes: &[] }
    }

    #[inline]
    pub(super) fn encoded(bytes: &'k [u8]) -> Key<'k> {
        Key { hash: FixedState::with_seed(0x5e87_a417).hash_one(bytes) as i64, bytes }
    }
}

/// Hashes a key by multiplication, which spreads runs of consecutive integers.
#[inline]
fn spread(key: i64) -> usize {
    ((key as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as usize
}

impl Column {
    fn new(ty: SqlType) -> Column {
        let kind = VectorKind::of_column(ty).unwrap_or(VectorKind::Datum);
        let values = match kind {
            VectorKind::Int => Values::Ints(Vec::new()),
            VectorKind::Float => Values::Floats(Vec::new()),
            VectorKind::Bool => Values::Bools(Vec::new()),
            VectorKind::Decimal => Values::Decimals(Decimals::default()),
            VectorKind::Text | VectorKind::NullFlagOnly => Values::NullFlagOnly,
            VectorKind::Datum => Values::Datums(Vec::new()),
        };
        Column { ty, kind, values, nulls: Vec::new(), texts: Vec::new(), ends: Vec::new(), heap_bytes: 0 }
    }

    /// Appends the value of row `n`.
    fn push(&mut self, n: usize, value: &Datum) -> VectorResult<()> {
        let is_null = value.is_null();
        match &mut self.values {
            Values::Ints(values) => values.push(match int_of(value) {
                Some((n, _)) => n,
                _ if is_null => 0,
                _ => return Err(RowFallback),
            }),
            Values::Floats(values) => values.push(match value {
                Datum::Float4(f) => (*f).into(),
                Datum::Float8(f) => *f,
                _ if is_null => 0.0,
                _ => return Err(RowFallback),
            }),
            Values::Bools(values) => values.push(match value {
                Datum::Bool(b) => *b,
                _ if is_null => false,
                _ => return Err(RowFallback),
            }),
            Values::Decimals(values) if is_null => values.push_null(),
            Values::Decimals(values) => {
                let Datum::Numeric(value) = value else { return Err(RowFallback) };
                values.push_numeric(value)?;
            }
            Values::Datums(_) if matches!(value, Datum::Large(_)) => return Err(RowFallback),
            Values::Datums(values) => {
                self.heap_bytes += value.heap_bytes();
                values.push(value.clone());
            }
            Values::Texts(_) | Values::NullFlagOnly => {
                match value {
                    Datum::Text(text) => {
                        self.texts.extend_from_slice(bare(text, self.ty.is_bpchar_or_citext()))
                    }
                    _ if is_null => {}
                    _ => return Err(RowFallback),
                }
                self.ends.push(u32::try_from(self.texts.len()).map_err(|_| RowFallback)?);
            }
        }
        if is_null || !self.nulls.is_empty() {
            self.nulls.resize(n, false);
            self.nulls.push(is_null);
        }
        Ok(())
    }

    /// Discards all but the first `len` rows.
    fn truncate(&mut self, len: usize) {
        match &mut self.values {
            Values::Ints(values) => values.truncate(len),
            Values::Floats(values) => values.truncate(len),
            Values::Bools(values) => values.truncate(len),
            Values::Decimals(values) => {
                values.values.truncate(len);
                if values.display_scale.len() > 1 {
                    values.display_scale.truncate(len.max(1));
                }
            }
            Values::Datums(values) => values.truncate(len),
            Values::Texts(_) | Values::NullFlagOnly => {
                self.ends.truncate(len);
                self.texts.truncate(self.ends.last().map_or(0, |end| *end as usize));
            }
        }
        self.nulls.truncate(len);
    }

    fn text(&self, n: usize) -> &[u8] {
        let start = if n == 0 { 0 } else { self.ends[n - 1] as usize };
        &self.texts[start..self.ends[n] as usize]
    }

    fn is_null(&self, n: usize) -> bool {
        !self.nulls.is_empty() && self.nulls[n]
    }

    /// Returns the values of the given rows as a vector, with NULL for `NONE`.
    fn gather(&self, rows: &[u32]) -> Vector<'_> {
        fn some<T: Clone + Default>(values: &[T], rows: &[u32]) -> Vec<T> {
            rows.iter().map(|row| values.get(*row as usize).cloned().unwrap_or_default()).collect()
        }
        let values = match &self.values {
            Values::Ints(values) => Values::Ints(some(values, rows)),
            Values::Floats(values) => Values::Floats(some(values, rows)),
            Values::Bools(values) => Values::Bools(some(values, rows)),
            Values::Decimals(values) => Values::Decimals(Decimals {
                values: some(&values.values, rows),
                scale: values.scale,
                display_scale: if values.display_scale.len() == 1 {
                    values.display_scale.clone()
                } else {
                    some(&values.display_scale, rows)
                },
            }),
            Values::Datums(values) => Values::Datums(some(values, rows)),
            Values::Texts(_) | Values::NullFlagOnly => Values::Texts(
                rows.iter()
                    .map(|row| if *row == NONE { &[][..] } else { self.text(*row as usize) })
                    .collect(),
            ),
        };
        if self.nulls.is_empty() && !rows.contains(&NONE) {
            return Vector::new(values, Vec::new());
        }
        let nulls: Vec<bool> = rows.iter().map(|row| *row == NONE || self.is_null(*row as usize)).collect();
        Vector::new(values, if nulls.contains(&true) { nulls } else { Vec::new() })
    }

    fn datum(&self, n: usize) -> VectorResult<Datum> {
        match self.kind {
            _ if self.is_null(n) => Ok(Datum::Null),
            VectorKind::Text => Vector::new(Values::Texts(vec![self.text(n)]), Vec::new()).datum(0, self.ty),
            _ => self.gather(&[n as u32]).datum(0, self.ty),
        }
    }
}

impl ColumnarJoinTable {
    /// Creates an empty table with these columns.
    pub(super) fn new(types: &[PipelineColumn]) -> ColumnarJoinTable {
        let columns = types.iter().map(|typed| match typed {
            PipelineColumn::Unused => None,
            PipelineColumn::Used(ty) => Some(Column::new(*ty)),
        });
        ColumnarJoinTable { columns: columns.collect(), ..ColumnarJoinTable::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the memory in use, in bytes.
    pub(super) fn bytes(&self) -> usize {
        let of_column = |column: &Column| {
            let each = match column.kind {
                VectorKind::Int | VectorKind::Float => 8,
                VectorKind::Decimal => 18,
                VectorKind::Text => 4,
                VectorKind::Datum => size_of::<Datum>(),
                VectorKind::Bool | VectorKind::NullFlagOnly => 1,
            };
            self.len * each + column.texts.len() + column.nulls.len() + column.heap_bytes
        };
        let values: usize = self.columns.iter().flatten().map(of_column).sum();
        values + self.len * ROW + self.key_bytes.len() + size_of_val(&self.key_ends[..])
    }

    /// Adds a row. On failure, the table is unchanged.
    pub(super) fn push(&mut self, row: &[Datum], key: Key<'_>) -> VectorResult<()> {
        let columns = self.columns.iter_mut().zip(row);
        let mut pushed = columns.filter_map(|(column, value)| Some((column.as_mut()?, value)));
        if pushed.any(|(column, value)| column.push(self.len, value).is_err())
            || u32::try_from(self.len + 1).is_err()
        {
            self.columns.iter_mut().flatten().for_each(|column| column.truncate(self.len));
            return Err(RowFallback);
        }
        if !key.bytes.is_empty() {
            self.key_bytes.extend_from_slice(key.bytes);
            self.key_ends.push(self.key_bytes.len() as u32);
        }
        self.hashes.push(key.hash);
        self.len += 1;
        Ok(())
    }

    #[inline]
    fn bucket(&self, hash: i64) -> usize {
        // The number of buckets is a power of two.
        spread(hash) & (self.starts.len() - 2)
    }

    /// Returns the word and the bit of a key in `key_bits`.
    #[inline]
    fn key_bit(&self, key: i64) -> (usize, u64) {
        let bit = spread(key);
        ((bit / 64) & (self.key_bits.len() - 1), 1 << (bit % 64))
    }

    /// Whether a row may have this integer key. The test has no branch.
    #[inline]
    pub(super) fn may_have(&self, key: i64) -> bool {
        let (word, bit) = self.key_bit(key);
        self.key_bits[word] & bit != 0
    }

    /// Sorts the rows into buckets after the last one has been added. Lookups work only after this call.
    pub(super) fn finish(&mut self) {
        let buckets = (self.len * 16).min(SPARSE_BUCKETS_MAX).max(self.len * 2).next_power_of_two();
        let hashes = std::mem::take(&mut self.hashes);
        self.starts = vec![0; buckets + 1];
        self.key_bits = vec![0; (self.len * FILTER_BITS / 64).next_power_of_two()];
        for hash in &hashes {
            let (bucket, (word, bit)) = (self.bucket(*hash), self.key_bit(*hash));
            self.starts[bucket] += 1;
            self.key_bits[word] |= bit;
        }
        let mut end = 0;
        for start in &mut self.starts {
            end += *start;
            *start = end;
        }
        // Each bucket fills from its end, which leaves `starts` at its first entry.
        self.entries = vec![Entry::default(); self.len];
        for (row, hash) in hashes.into_iter().enumerate().rev() {
            let bucket = self.bucket(hash);
            self.starts[bucket] -= 1;
            self.entries[self.starts[bucket] as usize] = Entry { hash, row: row as u32, is_repeat: false };
        }
        for n in 1..self.len {
            let (before, own) = (self.entries[n - 1], self.entries[n]);
            self.entries[n].is_repeat =
                before.hash == own.hash && are_equal(self.bytes_of(before.row), self.bytes_of(own.row));
        }
    }

    /// Appends the index of each row that has this key to `found`, or only the first if `is_one_enough`.
    #[inline]
    pub(super) fn find(&self, key: Key<'_>, is_one_enough: bool, found: &mut Vec<u32>) {
        let (bucket, mut is_match) = (self.bucket(key.hash), false);
        for entry in &self.entries[self.starts[bucket] as usize..self.starts[bucket + 1] as usize] {
            if !entry.is_repeat {
                is_match = entry.hash == key.hash && are_equal(self.bytes_of(entry.row), key.bytes);
            }
            if is_match {
                found.push(entry.row);
                if is_one_enough {
                    return;
                }
            }
        }
    }

    /// Returns the encoded values of a row's key.
    #[inline]
    fn bytes_of(&self, row: u32) -> &[u8] {
        let Some(end) = self.key_ends.get(row as usize) else { return &[] };
        let start = if row == 0 { 0 } else { self.key_ends[row as usize - 1] };
        &self.key_bytes[start as usize..*end as usize]
    }

    /// Returns one column of the given rows as a vector, with NULL for `NONE`.
    pub(super) fn gather(&self, column: usize, rows: &[u32]) -> VectorResult<Vector<'_>> {
        self.columns.get(column).and_then(Option::as_ref).map(|column| column.gather(rows)).ok_or(RowFallback)
    }

    /// Converts at most `most` rows, starting at `from`, to a batch for the row executor.
    pub(super) fn rows(&self, from: usize, most: usize) -> VectorResult<RowBatch> {
        let mut out = RowBatch::new(self.columns.len());
        for n in from..self.len.min(from + most) {
            out.push_with(|data| {
                for column in &self.columns {
                    data.push(column.as_ref().map_or(Ok(Datum::Null), |column| column.datum(n))?);
                }
                Ok::<_, RowFallback>(true)
            })?;
        }
        Ok(out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_found_in_insertion_order_among_others_with_their_hash() {
        let keys: [&[u8]; 3] = [b"a", b"b", b"a longer key"];
        let key_of = |n: u32| Key { hash: (n % 50).into(), bytes: keys[(n / 100 % 3) as usize] };
        let mut table = ColumnarJoinTable::new(&[]);
        (0..1000).for_each(|n| table.push(&[], key_of(n)).unwrap());
        table.finish();
        let find = |key, is_one_enough| {
            let mut found = Vec::new();
            table.find(key, is_one_enough, &mut found);
            found
        };
        for n in 0..300 {
            let wanted: Vec<u32> = (0..1000).filter(|m| m % 50 == n % 50 && m / 100 % 3 == n / 100).collect();
            assert_eq!(find(key_of(n), false), wanted);
            assert_eq!(find(key_of(n), true), [wanted[0]]);
        }
        assert!(find(Key { hash: 7, bytes: b"c" }, false).is_empty());
        assert!(find(Key { hash: 50, bytes: b"a" }, false).is_empty());
    }

    #[test]
    fn an_empty_table_has_no_key() {
        let (mut table, mut found) = (ColumnarJoinTable::new(&[]), Vec::new());
        table.finish();
        table.find(Key::int(0), false, &mut found);
        assert!(found.is_empty() && !table.may_have(0));
    }
}
