//! The columns and predicates that a scan pushes down to storage. Predicates only reduce the rows sent: the engine still evaluates
//! all its conditions on the rows that it receives.
//!
//! ```text
//! varint  columns, and for each a byte: its size << 1 | wanted
//! ..      predicates: varint column, tag, operands
//! ```

use std::ops::RangeInclusive;

use super::shape::Shape;
use crate::codec::{DecodeError, Reader, put_byte_string, put_varint};

/// The maximum number of columns, which is more than any table has.
const COLUMNS_MAX: usize = 2048;
/// The maximum fixed column size, which is encoded in seven bits.
const SIZE_MAX: u8 = 127;
/// The maximum number of predicates per selection. This limit and the next two bound a storage node's work
/// per row.
const TESTS_MAX: usize = 16;
const VALUES_MAX: usize = 16;
const TEXT_MAX: usize = 256;

const NULL: u8 = 0;
const NOT_NULL: u8 = 1;
const WITHIN: u8 = 2;
const AMONG: u8 = 3;
const STARTS_WITH: u8 = 4;
const ENDS_WITH: u8 = 5;
const CONTAINS: u8 = 6;

/// A column of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Column {
    /// The size of each value in bytes, or zero for a variable-length column.
    pub size: u8,
    /// Whether the scan needs this column.
    pub is_wanted: bool,
}

/// A predicate on one column. NULL satisfies only `Null`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Predicate {
    /// The value is NULL.
    Null,
    /// The value is not NULL.
    NotNull,
    /// The value is a signed integer of 1, 2, 4 or 8 bytes in one of these ranges.
    Within(Vec<RangeInclusive<i64>>),
    /// The variable-length value equals one of these byte strings.
    Among(Vec<Vec<u8>>),
    /// The variable-length value starts with these bytes.
    StartsWith(Vec<u8>),
    /// The variable-length value ends with these bytes.
    EndsWith(Vec<u8>),
    /// The variable-length value contains these bytes.
    Contains(Vec<u8>),
}

/// The projection and predicates that a scan pushes down to storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selection {
    columns: Vec<Column>,
    pub(super) shape: Shape,
    /// The predicates, each with its column index.
    pub(super) tests: Vec<(usize, Predicate)>,
}

impl Selection {
    /// Creates a selection of all rows of a table with these columns. Returns `None` if the columns cannot be encoded.
    #[must_use]
    pub fn new(columns: Vec<Column>) -> Option<Selection> {
        let fits = columns.len() <= COLUMNS_MAX && columns.iter().all(|column| column.size <= SIZE_MAX);
        fits.then(|| Selection { shape: Shape::new(&columns), columns, tests: Vec::new() })
    }

    /// Adds a predicate. Returns false and changes nothing if it does not suit the column's type or exceeds the limits.
    pub fn add_predicate(&mut self, column: usize, test: Predicate) -> bool {
        let Some(Column { size, .. }) = self.columns.get(column) else { return false };
        let is_text = |text: &Vec<u8>| *size == 0 && text.len() <= TEXT_MAX;
        let suits = match &test {
            Predicate::Null | Predicate::NotNull => true,
            Predicate::Within(ranges) => matches!(size, 1 | 2 | 4 | 8) && ranges.len() <= VALUES_MAX,
            Predicate::Among(texts) => texts.iter().all(is_text) && (1..=VALUES_MAX).contains(&texts.len()),
            Predicate::StartsWith(text) | Predicate::EndsWith(text) | Predicate::Contains(text) => {
                is_text(text)
            }
        };
        let is_taken = suits && self.tests.len() < TESTS_MAX;
        self.tests.extend(is_taken.then_some((column, test)));
        is_taken
    }

    /// Whether the selection includes all rows and columns.
    #[must_use]
    pub fn is_unfiltered(&self) -> bool {
        self.tests.is_empty() && self.columns.iter().all(|column| column.is_wanted)
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        put_varint(out, self.columns.len() as u64);
        out.extend(self.columns.iter().map(|column| column.size << 1 | u8::from(column.is_wanted)));
        for (column, test) in &self.tests {
            put_varint(out, *column as u64);
            test.encode(out);
        }
    }

    /// Decodes a selection from all remaining bytes.
    pub(crate) fn decode(r: &mut Reader<'_>) -> Result<Selection, DecodeError> {
        let what = "columns of a selection";
        let column = |byte: &u8| Column { size: byte >> 1, is_wanted: byte & 1 == 1 };
        let columns = r.byte_string(COLUMNS_MAX, what)?.iter().map(column).collect();
        let mut selection = Selection::new(columns).ok_or(DecodeError::OutOfRange { what })?;
        while !r.is_empty() {
            let what = "pushdown predicate";
            if !selection.add_predicate(r.varint_at_most(COLUMNS_MAX, what)?, Predicate::decode(r)?) {
                return Err(DecodeError::OutOfRange { what });
            }
        }
        Ok(selection)
    }
}

impl Predicate {
    fn encode(&self, out: &mut Vec<u8>) {
        let mut with_text = |tag, text| {
            out.push(tag);
            put_byte_string(out, text);
        };
        match self {
            Predicate::StartsWith(text) => with_text(STARTS_WITH, text),
            Predicate::EndsWith(text) => with_text(ENDS_WITH, text),
            Predicate::Contains(text) => with_text(CONTAINS, text),
            Predicate::Null => out.push(NULL),
            Predicate::NotNull => out.push(NOT_NULL),
            Predicate::Within(ranges) => {
                out.extend([WITHIN, ranges.len() as u8]);
                let ends = ranges.iter().flat_map(|range| [range.start(), range.end()]);
                out.extend(ends.flat_map(|end| end.to_le_bytes()));
            }
            Predicate::Among(texts) => {
                out.extend([AMONG, texts.len() as u8]);
                texts.iter().for_each(|text| put_byte_string(out, text));
            }
        }
    }

    fn decode(r: &mut Reader<'_>) -> Result<Predicate, DecodeError> {
        let text = |r: &mut Reader<'_>| r.byte_string(TEXT_MAX, "predicate value").map(<[u8]>::to_vec);
        let range = |r: &mut Reader<'_>| Ok(r.u64()?.cast_signed()..=r.u64()?.cast_signed());
        Ok(match r.u8()? {
            NULL => Predicate::Null,
            NOT_NULL => Predicate::NotNull,
            WITHIN => Predicate::Within((0..r.u8()?).map(|_| range(r)).collect::<Result<_, DecodeError>>()?),
            AMONG => Predicate::Among((0..r.u8()?).map(|_| text(r)).collect::<Result<_, _>>()?),
            STARTS_WITH => Predicate::StartsWith(text(r)?),
            ENDS_WITH => Predicate::EndsWith(text(r)?),
            CONTAINS => Predicate::Contains(text(r)?),
            tag => return Err(DecodeError::UnknownTag { what: "test", tag: tag.into() }),
        })
    }
}
