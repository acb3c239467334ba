//! Vectorized comparisons in SQL order, in which NaN equals itself and is greater than every other value.

use std::cmp::Ordering;

use sextant_values::{Comparison, SqlType};

use super::vector::{Values, Vector, place, zip};
use super::{RowFallback, VectorResult};
use crate::short_bytes::are_equal;

/// Up to this many texts are searched one by one.
const LINEAR_SEARCH_MAX: usize = 12;

pub(super) fn compare(op: Comparison, a: &Vector<'_>, b: &Vector<'_>) -> VectorResult<Vec<bool>> {
    match (&a.values, &b.values) {
        (Values::Ints(a), Values::Ints(b)) => Ok(ordered(op, a, b)),
        (Values::Texts(a), Values::Texts(b)) => Ok(ordered(op, a, b)),
        (Values::Bools(a), Values::Bools(b)) => Ok(ordered(op, a, b)),
        (Values::Floats(a), Values::Floats(b)) => Ok(zip(a, b, |a, b| op.is_satisfied_by(order_of(a, b)))),
        (Values::Decimals(a), Values::Decimals(b)) if a.scale == b.scale => {
            Ok(ordered(op, &a.values, &b.values))
        }
        (Values::Decimals(a), Values::Decimals(b)) => {
            let (a, b, _) = a.aligned(b)?;
            Ok(ordered(op, &a, &b))
        }
        _ => Err(RowFallback),
    }
}

/// Compares two vectors, with a specialized loop for each operator.
fn ordered<T: Ord + Copy>(op: Comparison, a: &[T], b: &[T]) -> Vec<bool> {
    match op {
        Comparison::Eq => zip(a, b, |a, b| a == b),
        Comparison::Ne => zip(a, b, |a, b| a != b),
        Comparison::Lt => zip(a, b, |a, b| a < b),
        Comparison::Le => zip(a, b, |a, b| a <= b),
        Comparison::Gt => zip(a, b, |a, b| a > b),
        Comparison::Ge => zip(a, b, |a, b| a >= b),
    }
}

pub(super) fn order_of(a: f64, b: f64) -> Ordering {
    a.partial_cmp(&b).unwrap_or_else(|| a.is_nan().cmp(&b.is_nan()))
}

/// Compares two text vectors for bytewise equality, or for inequality if `not` is set.
pub(super) fn is_text(not: bool, a: &Vector<'_>, b: &Vector<'_>) -> VectorResult<Vec<bool>> {
    match (&a.values, &b.values) {
        (Values::Texts(a), Values::Texts(b)) => Ok(zip(a, b, |a, b| are_equal(a, b) != not)),
        _ => Err(RowFallback),
    }
}

/// Whether a text is one of `items`, which are sorted by length and then by bytes.
#[inline]
pub(super) fn is_among(text: &[u8], items: &[Vec<u8>]) -> bool {
    match items.len() {
        ..=LINEAR_SEARCH_MAX => items.iter().any(|item| are_equal(text, item)),
        _ => items.binary_search_by(|item| (item.len(), &item[..]).cmp(&(text.len(), text))).is_ok(),
    }
}

/// Compares two texts by the collation of `ty`.
#[inline]
pub(super) fn order_of_texts(a: &[u8], b: &[u8], ty: SqlType) -> Ordering {
    let order = ty.collation.order;
    if order.is_byte_order() {
        a.cmp(b)
    } else {
        order.compare(&String::from_utf8_lossy(a), &String::from_utf8_lossy(b))
    }
}

/// Compares one value of each of two vectors of type `ty`. Neither may be NULL.
#[inline]
pub(super) fn order_at((a, m): (&Vector<'_>, usize), (b, n): (&Vector<'_>, usize), ty: SqlType) -> Ordering {
    fn at<T>(values: &[T], n: usize) -> &T {
        &values[place(values.len(), n)]
    }
    match (&a.values, &b.values) {
        (Values::Ints(a), Values::Ints(b)) => at(a, m).cmp(at(b, n)),
        (Values::Bools(a), Values::Bools(b)) => at(a, m).cmp(at(b, n)),
        (Values::Floats(a), Values::Floats(b)) => order_of(*at(a, m), *at(b, n)),
        (Values::Decimals(a), Values::Decimals(b)) => a.get(m).compare(b.get(n)),
        (Values::Texts(a), Values::Texts(b)) => order_of_texts(at::<&[u8]>(a, m), at::<&[u8]>(b, n), ty),
        (Values::Datums(a), Values::Datums(b)) => {
            sextant_values::compare(at(a, m), at(b, n), ty).unwrap_or(Ordering::Equal)
        }
        _ => Ordering::Equal,
    }
}
