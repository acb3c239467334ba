//! Encodes grouping keys as sequences of words, which are hashed and compared without regard to their types.
//!
//! ```text
//! header    the number of words in header and identity (low half); one NULL flag for each column (high half)
//! identity  for each column that is not NULL, words that are the same exactly for equal values
//! spelling  for each such column, what tells equal values apart: the sign of a zero, a display scale, a whole Datum
//! ```

use sextant_expr::row_codec::{decode_row, encode_row};
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, key};

use super::code::Typed;
use super::vector::{
    Values, Vector, VectorKind, VectorRef, float_datum, int_datum, numeric_of, place, text_datum,
};
use super::{RowFallback, VectorResult};

pub(super) type Word = [u8; 8];

/// The number of NULL flags in a header.
pub(super) const COLUMNS_MAX: usize = 32;
/// A chunk whose keys take more words than this falls back to the row executor.
const CHUNK_WORDS_MAX: usize = 2 << 20;

/// A list of encoded keys.
pub(super) struct Keys {
    words: Vec<Word>,
    /// The start of each key in `words`, and the end of the last.
    bounds: Vec<u32>,
}

impl Default for Keys {
    fn default() -> Keys {
        Keys { words: Vec::new(), bounds: vec![0] }
    }
}

/// Returns the header and identity of a key, which decide its equality.
#[inline]
pub(super) fn identity(key: &[Word]) -> &[Word] {
    let len = key.first().map_or(0, |header| u64::from_le_bytes(*header) as u32 as usize);
    &key[..len.min(key.len())]
}

/// A part of the keys of a chunk, for all rows or as one value that they share.
enum Part<'v> {
    Ints(&'v [i64]),
    Numbers(Vec<i64>),
    Texts(&'v [&'v [u8]]),
    /// Concatenated byte strings and their bounds.
    Strings(Vec<u8>, Vec<usize>),
}

impl Part<'_> {
    fn strings(values: &[Datum], write: impl Fn(&Datum, &mut Vec<u8>)) -> Self {
        let (mut bytes, mut bounds) = (Vec::new(), vec![0]);
        for value in values {
            write(value, &mut bytes);
            bounds.push(bytes.len());
        }
        Part::Strings(bytes, bounds)
    }

    /// Calls `f` for each row in which `of` is not NULL, with the row's counter, the part's first word and the bytes after it.
    #[inline]
    fn each(&self, of: &Vector<'_>, counters: &mut [usize], mut f: impl FnMut(&mut usize, i64, &[u8])) {
        let rows = counters.iter_mut().enumerate().filter(|(n, _)| !of.is_null(*n));
        match self {
            Part::Ints(values) => rows.for_each(|(n, at)| f(at, values[place(values.len(), n)], &[])),
            Part::Numbers(values) => rows.for_each(|(n, at)| f(at, values[place(values.len(), n)], &[])),
            Part::Texts(values) => rows.for_each(|(n, at)| {
                let (first, rest) = split_string(values[place(values.len(), n)]);
                f(at, first, rest);
            }),
            Part::Strings(bytes, bounds) => rows.for_each(|(n, at)| {
                let n = place(bounds.len() - 1, n);
                let (first, rest) = split_string(&bytes[bounds[n]..bounds[n + 1]]);
                f(at, first, rest);
            }),
        }
    }
}

/// Returns the first word of a string, which holds its length and up to four bytes, and the remaining bytes.
#[inline]
fn split_string(bytes: &[u8]) -> (i64, &[u8]) {
    let (start, rest) = match bytes.split_first_chunk() {
        Some((start, rest)) => (u32::from_le_bytes(*start), rest),
        None => (bytes.iter().rfold(0, |start, byte| start << 8 | u32::from(*byte)), &[][..]),
    };
    (i64::from(start) << 32 | bytes.len() as i64, rest)
}

/// Returns the parts of a column's identity, and its spelling.
fn parts<'v>(column: &Typed, vector: &'v Vector<'_>) -> VectorResult<(Vec<Part<'v>>, Option<Part<'v>>)> {
    fn numbers<'v, T>(values: &[T], f: impl Fn(&T) -> i64) -> Part<'v> {
        Part::Numbers(values.iter().map(f).collect())
    }
    Ok(match &vector.values {
        Values::Ints(values) => (vec![Part::Ints(values)], None),
        Values::Bools(values) => (vec![numbers(values, |b| (*b).into())], None),
        Values::Texts(values) => (vec![Part::Texts(values)], None),
        Values::Floats(values) => {
            // Adding zero turns -0 into 0.
            let same = numbers(values, |f| if f.is_nan() { -1 } else { (f + 0.0).to_bits().cast_signed() });
            (vec![same], Some(numbers(values, |f| f.to_bits().cast_signed())))
        }
        Values::Decimals(values) => {
            let len = values.values.len().max(values.display_scale.len());
            let all: Vec<_> = (0..len).map(|n| values.get(n).normalized()).collect();
            let (low, high) = (numbers(&all, |d| d.value as i64), numbers(&all, |d| (d.value >> 64) as i64));
            (
                vec![low, high, numbers(&all, |d| d.scale.into())],
                Some(numbers(&all, |d| d.display_scale.into())),
            )
        }
        Values::Datums(values) => (
            vec![Part::strings(values, |value, out| key::encode(value, column.ty, KeyOrder::default(), out))],
            Some(Part::strings(values, |value, out| encode_row(std::slice::from_ref(value), out))),
        ),
        Values::NullFlagOnly => return Err(RowFallback),
    })
}

impl Keys {
    /// Encodes the keys of `len` rows, column by column.
    pub(super) fn encode(columns: &[Typed], vectors: &[VectorRef<'_, '_>], len: usize) -> VectorResult<Keys> {
        let (mut identities, mut spellings) = (Vec::new(), Vec::new());
        for (column, vector) in columns.iter().zip(vectors) {
            let (identity, spelling) = parts(column, vector)?;
            identities.extend(identity.into_iter().map(|part| (part, &**vector)));
            spellings.extend(spelling.map(|part| (part, &**vector)));
        }
        let measure = |size: &mut usize, _, rest: &[u8]| *size += 1 + rest.len().div_ceil(8);
        let mut sizes = vec![1; len];
        identities.iter().for_each(|(part, of)| part.each(of, &mut sizes, measure));
        let mut headers: Vec<u64> = sizes.iter().map(|size| *size as u64).collect();
        spellings.iter().for_each(|(part, of)| part.each(of, &mut sizes, measure));
        for (column, vector) in vectors.iter().enumerate().filter(|(_, vector)| !vector.nulls.is_empty()) {
            headers
                .iter_mut()
                .enumerate()
                .for_each(|(n, header)| *header |= u64::from(vector.is_null(n)) << (32 + column));
        }
        let total = Some(sizes.iter().sum()).filter(|total| *total <= CHUNK_WORDS_MAX).ok_or(RowFallback)?;
        let (mut words, mut bounds, mut end) = (vec![[0; 8]; total], vec![0; len + 1], 0);
        // From here on, `sizes` holds the position of each key's next word.
        for ((size, header), bound) in sizes.iter_mut().zip(headers).zip(&mut bounds[1..]) {
            words[end] = header.to_le_bytes();
            end += std::mem::replace(size, end + 1);
            *bound = end as u32;
        }
        for (part, of) in identities.iter().chain(&spellings) {
            part.each(of, &mut sizes, |at, first, rest| {
                words[*at] = first.to_le_bytes();
                if !rest.is_empty() {
                    words[*at + 1..].as_flattened_mut()[..rest.len()].copy_from_slice(rest);
                }
                measure(at, first, rest);
            });
        }
        Ok(Keys { words, bounds })
    }

    pub(super) fn len(&self) -> usize {
        self.bounds.len() - 1
    }

    /// Returns the memory in use, in bytes.
    pub(super) fn held(&self) -> usize {
        size_of_val(&self.words[..]) + size_of_val(&self.bounds[..])
    }

    #[inline]
    pub(super) fn get(&self, n: usize) -> &[Word] {
        &self.words[self.bounds[n] as usize..self.bounds[n + 1] as usize]
    }

    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = &[Word]> {
        self.bounds.windows(2).map(|bounds| &self.words[bounds[0] as usize..bounds[1] as usize])
    }

    #[inline]
    pub(super) fn push(&mut self, key: &[Word]) {
        self.words.extend_from_slice(key);
        self.bounds.push(self.words.len() as u32);
    }

    /// Appends the key for a DISTINCT argument in a group: a header, the argument's identity, and the group's whole key. The high
    /// half of the header is the position of the last.
    #[inline]
    pub(super) fn push_pair(&mut self, argument: &[Word], group: &[Word]) {
        let (argument, start) = (identity(argument), self.words.len());
        self.words.extend_from_slice(argument);
        self.words[start] =
            ((argument.len() as u64) << 32 | (argument.len() + identity(group).len()) as u64).to_le_bytes();
        self.push(group);
    }

    pub(super) fn clear(&mut self) {
        self.words.clear();
        self.bounds.truncate(1);
    }
}

/// Returns the group's key in a key from [`Keys::push_pair`].
pub(super) fn group_of_pair(pair: &[Word]) -> &[Word] {
    pair.first()
        .and_then(|header| pair.get((u64::from_le_bytes(*header) >> 32) as usize..))
        .unwrap_or_default()
}

/// Decodes the column `wanted` of a key. Returns `None` if the key is damaged.
pub(super) fn decode(key: &[Word], columns: &[Typed], wanted: usize) -> Option<Datum> {
    let (mut same, mut spelling) = key.split_at(identity(key).len());
    let (same, spelling) = (&mut same, &mut spelling);
    let nulls = number(same)? >> 32;
    if nulls >> wanted & 1 == 1 {
        return Some(Datum::Null);
    }
    for (_, column) in columns[..wanted].iter().enumerate().filter(|(n, _)| nulls >> n & 1 == 0) {
        match column.kind {
            VectorKind::Int | VectorKind::Bool | VectorKind::NullFlagOnly => _ = number(same)?,
            VectorKind::Text => _ = string(same)?,
            VectorKind::Float => _ = (number(same)?, number(spelling)?),
            VectorKind::Decimal => _ = (same.split_off(..3)?, number(spelling)?),
            VectorKind::Datum => _ = (string(same)?, string(spelling)?),
        }
    }
    let Typed { ty, kind, .. } = columns[wanted];
    match kind {
        VectorKind::Int | VectorKind::Bool | VectorKind::NullFlagOnly => {
            int_datum(number(same)?.cast_signed(), ty).ok()
        }
        VectorKind::Text => text_datum(string(same)?, ty).ok(),
        VectorKind::Float => Some(float_datum(f64::from_bits(number(spelling)?), ty)),
        VectorKind::Decimal => {
            let value = i128::from(number(same)?) | i128::from(number(same)?) << 64;
            Some(Datum::numeric(numeric_of(value, number(same)? as u32, number(spelling)? as u32)))
        }
        VectorKind::Datum => decode_row(string(spelling)?).ok()?.pop(),
    }
}

fn number(words: &mut &[Word]) -> Option<u64> {
    words.split_off_first().map(|word| u64::from_le_bytes(*word))
}

fn string<'k>(words: &mut &'k [Word]) -> Option<&'k [u8]> {
    let end = 4 + u64::from_le_bytes(*words.first()?) as u32 as usize;
    words.split_off(..end.div_ceil(8))?.as_flattened().get(4..end)
}
