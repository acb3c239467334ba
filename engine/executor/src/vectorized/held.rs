//! The right rows of a join in memory, column by column, found by their keys.
//!
//! A key is one integer: the value itself, or the hash of the bytes of several values or of texts, which are compared then. Rows whose
//! keys fall together are chained, in the order in which they came. So a look-up touches one word of the heads and one of the keys.

use std::hash::BuildHasher;

use bytes::BytesMut;
use foldhash::fast::FixedState;
use sextant_catalog::RowBatch;
use sextant_values::{Datum, SqlType, encode_binary};

use super::decimal::Decimals;
use super::load::bare;
use super::vector::{Kind, Values, Vector, constant};
use super::{Odd, Usual};

/// No row.
pub(super) const NONE: u32 = u32::MAX;
/// Bytes of a row beside those of its values: key, chain and its part of the heads.
const ROW: usize = 8 + 4 + 12;

/// What is known of a column before rows are seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Typed {
    /// It is NULL in all rows: nobody looks at it.
    Unused,
    Of(SqlType),
}

/// A column of the rows.
struct Column {
    ty: SqlType,
    kind: Kind,
    values: Values<'static>,
    /// Empty as long as none is NULL.
    nulls: Vec<bool>,
    /// Texts one behind the other, and where each ends.
    texts: Vec<u8>,
    ends: Vec<u32>,
}

/// See the module.
#[derive(Default)]
pub(crate) struct Held {
    /// `None` for those that nobody looks at.
    columns: Vec<Option<Column>>,
    len: usize,
    keys: Vec<i64>,
    /// Where keys are hashes: their bytes, and where each ends.
    key_bytes: Vec<u8>,
    key_ends: Vec<u32>,
    heads: Vec<u32>,
    next: Vec<u32>,
}

/// The key of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Key<'k> {
    Int(i64),
    Bytes(&'k [u8]),
}

impl Key<'_> {
    fn hash(&self) -> i64 {
        match self {
            Key::Int(key) => *key,
            Key::Bytes(bytes) => FixedState::with_seed(0x5e87_a417).hash_one(bytes) as i64,
        }
    }
}

impl Column {
    fn new(ty: SqlType) -> Option<Column> {
        let kind = Kind::of_column(ty)?;
        let values = match kind {
            Kind::Int => Values::Ints(Vec::new()),
            Kind::Float => Values::Floats(Vec::new()),
            Kind::Bool => Values::Bools(Vec::new()),
            Kind::Decimal => Values::Decimals(Decimals::default()),
            Kind::Text | Kind::Presence => Values::Presence,
        };
        Some(Column { ty, kind, values, nulls: Vec::new(), texts: Vec::new(), ends: Vec::new() })
    }

    /// Takes the value of the `n`-th row.
    fn push(&mut self, n: usize, value: &Datum) -> Usual<()> {
        let is_null = value.is_null();
        match &mut self.values {
            Values::Ints(values) => values.push(match constant(value) {
                Some((_, _, Vector { values: Values::Ints(one), .. })) => one[0],
                _ if is_null => 0,
                _ => return Err(Odd),
            }),
            Values::Floats(values) => values.push(match value {
                Datum::Float8(f) => *f,
                _ if is_null => 0.0,
                _ => return Err(Odd),
            }),
            Values::Bools(values) => values.push(match value {
                Datum::Bool(b) => *b,
                _ if is_null => false,
                _ => return Err(Odd),
            }),
            Values::Decimals(values) if is_null => values.push_null(),
            Values::Decimals(values) => {
                let mut bytes = BytesMut::new();
                encode_binary(value, SqlType::NUMERIC, &mut bytes);
                values.push(&bytes)?;
            }
            Values::Texts(_) | Values::Presence => {
                match value {
                    Datum::Text(text) => self.texts.extend_from_slice(bare(text, self.ty.is_loose_string())),
                    _ if is_null => {}
                    _ => return Err(Odd),
                }
                self.ends.push(u32::try_from(self.texts.len()).map_err(|_| Odd)?);
            }
        }
        if is_null || !self.nulls.is_empty() {
            self.nulls.resize(n, false);
            self.nulls.push(is_null);
        }
        Ok(())
    }

    /// Lets go of all but the first rows.
    fn truncate(&mut self, len: usize) {
        match &mut self.values {
            Values::Ints(values) => values.truncate(len),
            Values::Floats(values) => values.truncate(len),
            Values::Bools(values) => values.truncate(len),
            Values::Decimals(values) => {
                values.values.truncate(len);
                if values.shown.len() > 1 {
                    values.shown.truncate(len.max(1));
                }
            }
            Values::Texts(_) | Values::Presence => {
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

    /// The values of rows; NULL where there is no row.
    fn gather(&self, rows: &[u32]) -> Vector<'_> {
        fn some<T: Copy + Default>(values: &[T], rows: &[u32]) -> Vec<T> {
            rows.iter().map(|row| values.get(*row as usize).copied().unwrap_or_default()).collect()
        }
        let values = match &self.values {
            Values::Ints(values) => Values::Ints(some(values, rows)),
            Values::Floats(values) => Values::Floats(some(values, rows)),
            Values::Bools(values) => Values::Bools(some(values, rows)),
            Values::Decimals(values) => Values::Decimals(Decimals {
                values: some(&values.values, rows),
                scale: values.scale,
                shown: if values.shown.len() == 1 { values.shown.clone() } else { some(&values.shown, rows) },
            }),
            Values::Texts(_) | Values::Presence => Values::Texts(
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

    fn datum(&self, n: usize) -> Usual<Datum> {
        match self.kind {
            _ if self.is_null(n) => Ok(Datum::Null),
            Kind::Text => Vector::new(Values::Texts(vec![self.text(n)]), Vec::new()).datum(0, self.ty),
            _ => self.gather(&[n as u32]).datum(0, self.ty),
        }
    }
}

impl Held {
    /// For rows with such columns; `None` where one has a type that is not kept so.
    pub(super) fn new(types: &[Typed]) -> Option<Held> {
        let columns = types.iter().map(|typed| match typed {
            Typed::Unused => Some(None),
            Typed::Of(ty) => Column::new(*ty).map(Some),
        });
        Some(Held { columns: columns.collect::<Option<_>>()?, ..Held::default() })
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Bytes in memory.
    pub(super) fn bytes(&self) -> usize {
        let of_column = |column: &Column| {
            let each = match column.kind {
                Kind::Int | Kind::Float => 8,
                Kind::Decimal => 18,
                Kind::Text => 4,
                Kind::Bool | Kind::Presence => 1,
            };
            self.len * each + column.texts.len() + column.nulls.len()
        };
        let values: usize = self.columns.iter().flatten().map(of_column).sum();
        values + self.len * ROW + self.key_bytes.len() + size_of_val(&self.key_ends[..])
    }

    /// Takes a row over, or nothing of it.
    pub(super) fn push(&mut self, row: &[Datum], key: Key<'_>) -> Usual<()> {
        let columns = self.columns.iter_mut().zip(row);
        let pushed = columns.filter_map(|(column, value)| Some((column.as_mut()?, value)));
        if pushed.map(|(column, value)| column.push(self.len, value)).collect::<Usual<Vec<()>>>().is_err()
            || u32::try_from(self.len + 1).is_err()
        {
            self.columns.iter_mut().flatten().for_each(|column| column.truncate(self.len));
            return Err(Odd);
        }
        if let Key::Bytes(bytes) = key {
            self.key_bytes.extend_from_slice(bytes);
            self.key_ends.push(self.key_bytes.len() as u32);
        }
        self.keys.push(key.hash());
        self.len += 1;
        Ok(())
    }

    fn head(&self, key: i64) -> usize {
        // Integers come in runs: the product spreads them.
        let product = (key as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (product >> 32) as usize & (self.heads.len() - 1)
    }

    /// All rows are there: from now on they are found.
    pub(super) fn finish(&mut self) {
        self.heads = vec![NONE; (self.len * 2).next_power_of_two()];
        self.next = vec![NONE; self.len];
        // The last first, so that chains begin with the row that came first.
        for n in (0..self.len).rev() {
            let head = self.head(self.keys[n]);
            self.next[n] = std::mem::replace(&mut self.heads[head], n as u32);
        }
    }

    /// Calls `f` with each row of a key.
    #[inline]
    pub(super) fn each(&self, key: Key<'_>, mut f: impl FnMut(u32)) {
        let hash = key.hash();
        let mut row = self.heads[self.head(hash)];
        while row != NONE {
            let n = row as usize;
            if self.keys[n] == hash && self.has_bytes(n, &key) {
                f(row);
            }
            row = self.next[n];
        }
    }

    #[inline]
    fn has_bytes(&self, n: usize, key: &Key<'_>) -> bool {
        let Key::Bytes(bytes) = key else { return true };
        let start = if n == 0 { 0 } else { self.key_ends[n - 1] as usize };
        self.key_bytes[start..self.key_ends[n] as usize] == **bytes
    }

    /// A column's values of rows; NULL where there is no row.
    pub(super) fn gather(&self, column: usize, rows: &[u32]) -> Usual<Vector<'_>> {
        self.columns.get(column).and_then(Option::as_ref).map(|column| column.gather(rows)).ok_or(Odd)
    }

    /// Rows as others take them, from one on.
    pub(super) fn rows(&self, from: usize, most: usize) -> Usual<RowBatch> {
        let mut out = RowBatch::new(self.columns.len());
        for n in from..self.len.min(from + most) {
            out.push_with(|data| {
                for column in &self.columns {
                    data.push(column.as_ref().map_or(Ok(Datum::Null), |column| column.datum(n))?);
                }
                Ok::<_, Odd>(true)
            })?;
        }
        Ok(out)
    }
}
