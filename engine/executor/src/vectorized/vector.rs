//! Column vectors, which hold the values of one column for a chunk of rows.

use std::borrow::Cow;

use sextant_values::{Datum, Numeric, SqlType, as_utf8, coerce_length, oids};

use super::decimal::Decimals;
use super::{RowFallback, VectorResult};

/// The in-memory representation of a vector's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VectorKind {
    /// Integers, dates, times and OIDs.
    Int,
    Float,
    Decimal,
    Bool,
    Text,
    /// Values of any type, as the row executor holds them.
    Datum,
    /// A value of any type that is only tested for NULL.
    NullFlagOnly,
}

impl VectorKind {
    /// Returns the representation of a type, or `None` if it can only be held as a `Datum`.
    pub(super) fn of(ty: SqlType) -> Option<VectorKind> {
        Some(match ty.oid {
            oids::INT2 | oids::INT4 | oids::INT8 | oids::OID => VectorKind::Int,
            oids::DATE | oids::TIMESTAMP | oids::TIMESTAMPTZ | oids::TIME | oids::MONEY => VectorKind::Int,
            oids::FLOAT4 | oids::FLOAT8 => VectorKind::Float,
            oids::NUMERIC => VectorKind::Decimal,
            oids::BOOL => VectorKind::Bool,
            oids::TEXT | oids::VARCHAR | oids::BPCHAR => VectorKind::Text,
            _ => return None,
        })
    }

    /// Returns the representation of a column. Vectors hold `bpchar` values without trailing blanks, so such a column needs a
    /// declared length from which to restore the padding.
    pub(super) fn of_column(ty: SqlType) -> Option<VectorKind> {
        VectorKind::of(ty).filter(|_| ty.oid != oids::BPCHAR || ty.is_blank_padded())
    }
}

/// The values of a vector: one per row, or a single value shared by all rows.
#[derive(Debug, Clone)]
pub(crate) enum Values<'a> {
    Ints(Vec<i64>),
    Floats(Vec<f64>),
    Decimals(Decimals),
    Bools(Vec<bool>),
    /// Text values. char(n) is held without its padding.
    Texts(Vec<&'a [u8]>),
    Datums(Vec<Datum>),
    NullFlagOnly,
}

/// A column of values with their NULL flags. A NULL entry holds an arbitrary value.
#[derive(Debug, Clone)]
pub(crate) struct Vector<'a> {
    pub(super) values: Values<'a>,
    /// The NULL flags. Empty if no value is NULL.
    pub(super) nulls: Vec<bool>,
}

/// Returns the index of row `n` in a vector of length `len`, which is 0 for a constant vector.
#[inline]
pub(super) fn place(len: usize, n: usize) -> usize {
    if len == 1 { 0 } else { n }
}

impl<'a> Vector<'a> {
    pub(super) fn new(values: Values<'a>, nulls: Vec<bool>) -> Vector<'a> {
        Vector { values, nulls }
    }

    #[inline]
    pub(super) fn is_null(&self, n: usize) -> bool {
        !self.nulls.is_empty() && self.nulls[place(self.nulls.len(), n)]
    }

    /// Keeps only the values at these positions, which may repeat. A constant vector is unchanged.
    pub(super) fn pick(&mut self, kept: &[u32]) {
        fn some<T: Clone>(values: &mut Vec<T>, kept: &[u32]) {
            if values.len() > 1 {
                *values = kept.iter().map(|n| values[*n as usize].clone()).collect();
            }
        }
        match &mut self.values {
            Values::Ints(values) => some(values, kept),
            Values::Floats(values) => some(values, kept),
            Values::Decimals(values) => {
                some(&mut values.values, kept);
                some(&mut values.display_scale, kept);
            }
            Values::Bools(values) => some(values, kept),
            Values::Texts(values) => some(values, kept),
            Values::Datums(values) => some(values, kept),
            Values::NullFlagOnly => {}
        }
        some(&mut self.nulls, kept);
    }

    /// Converts the value of row `n` to a `Datum` of type `ty`.
    pub(super) fn datum(&self, n: usize, ty: SqlType) -> VectorResult<Datum> {
        if self.is_null(n) {
            return Ok(Datum::Null);
        }
        Ok(match &self.values {
            Values::Ints(values) => int_datum(values[place(values.len(), n)], ty)?,
            Values::Floats(values) => float_datum(values[place(values.len(), n)], ty),
            Values::Decimals(values) => Datum::numeric(values.numeric(n)),
            Values::Bools(values) => Datum::Bool(values[place(values.len(), n)]),
            Values::Texts(values) => text_datum(values[place(values.len(), n)], ty)?,
            Values::Datums(values) => values[place(values.len(), n)].clone(),
            Values::NullFlagOnly => return Err(RowFallback),
        })
    }
}

/// Converts a text from a vector to a `Datum` of type `ty`.
pub(super) fn text_datum(bytes: &[u8], ty: SqlType) -> VectorResult<Datum> {
    let text = Datum::text(as_utf8(bytes).ok_or(RowFallback)?);
    if ty.oid == oids::BPCHAR { coerce_length(text, ty, true).map_err(|_| RowFallback) } else { Ok(text) }
}

/// Converts a float from a vector to a `Datum` of type `ty`.
pub(super) fn float_datum(f: f64, ty: SqlType) -> Datum {
    if ty.oid == oids::FLOAT4 { Datum::Float4(f as f32) } else { Datum::Float8(f) }
}

/// Converts an integer from a vector to a `Datum` of type `ty`.
pub(super) fn int_datum(n: i64, ty: SqlType) -> VectorResult<Datum> {
    Ok(match ty.oid {
        oids::BOOL => Datum::Bool(n != 0),
        oids::INT2 => Datum::Int2(n as i16),
        oids::INT4 => Datum::Int4(n as i32),
        oids::INT8 => Datum::Int8(n),
        oids::OID => Datum::Oid(n as u32),
        oids::DATE => Datum::Date(n as i32),
        oids::TIMESTAMP => Datum::Timestamp(n),
        oids::TIMESTAMPTZ => Datum::TimestampTz(n),
        oids::TIME => Datum::Time(n),
        oids::MONEY => Datum::Money(n),
        _ => return Err(RowFallback),
    })
}

/// Returns the integer that represents a value in a vector, and the value's type.
#[inline]
pub(super) fn int_of(datum: &Datum) -> Option<(i64, SqlType)> {
    Some(match *datum {
        Datum::Int2(n) => (n.into(), SqlType::INT2),
        Datum::Int4(n) => (n.into(), SqlType::INT4),
        Datum::Int8(n) => (n, SqlType::INT8),
        Datum::Oid(n) => (n.into(), SqlType::OID),
        Datum::Date(n) => (n.into(), SqlType::DATE),
        Datum::Timestamp(n) => (n, SqlType::TIMESTAMP),
        Datum::TimestampTz(n) => (n, SqlType::TIMESTAMPTZ),
        Datum::Time(n) => (n, SqlType::TIME),
        Datum::Money(n) => (n, SqlType::MONEY),
        _ => return None,
    })
}

/// Converts a value to a constant vector, and returns that with its type.
pub(super) fn constant(datum: &Datum) -> Option<(SqlType, Vector<'static>)> {
    let (ty, values) = match datum {
        Datum::Float4(f) => (SqlType::FLOAT4, Values::Floats(vec![(*f).into()])),
        Datum::Float8(f) => (SqlType::FLOAT8, Values::Floats(vec![*f])),
        Datum::Bool(b) => (SqlType::BOOL, Values::Bools(vec![*b])),
        Datum::Numeric(n) => (SqlType::NUMERIC, Values::Decimals(Decimals::of(n)?)),
        other => int_of(other).map(|(n, ty)| (ty, Values::Ints(vec![n])))?,
    };
    Some((ty, Vector::new(values, Vec::new())))
}

/// Combines two sets of NULL flags for an operation that is NULL if either operand is.
pub(super) fn either(a: &[bool], b: &[bool]) -> Vec<bool> {
    match (a, b) {
        ([] | [false], other) | (other, [] | [false]) => other.to_vec(),
        ([true], _) | (_, [true]) => vec![true],
        (a, b) => a.iter().zip(b).map(|(a, b)| a | b).collect(),
    }
}

/// Applies `f` to two vectors element by element. A one-element vector is treated as a constant.
pub(super) fn zip<A: Copy, B: Copy, T>(a: &[A], b: &[B], f: impl Fn(A, B) -> T) -> Vec<T> {
    match (a, b) {
        ([a], [b]) => vec![f(*a, *b)],
        ([a], b) => b.iter().map(|b| f(*a, *b)).collect(),
        (a, [b]) => a.iter().map(|a| f(*a, *b)).collect(),
        (a, b) => a.iter().zip(b).map(|(a, b)| f(*a, *b)).collect(),
    }
}

/// A vector that is either computed or borrowed from a chunk's loaded columns.
pub(crate) type VectorRef<'v, 'a> = Cow<'v, Vector<'a>>;

/// Builds a numeric from an unscaled integer, its scale and its display scale.
pub(super) fn numeric_of(unscaled: i128, scale: u32, shown: u32) -> Numeric {
    let exact = Numeric::from_parts(unscaled, scale);
    if scale == shown { exact } else { exact.round(shown as i32) }
}
