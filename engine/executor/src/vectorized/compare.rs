//! Vectorized comparisons in SQL order, in which NaN equals itself and is greater than every other value.

use std::cmp::Ordering;

use sextant_values::Comparison;

use super::vector::{Values, Vector, zip};
use super::{RowFallback, VectorResult};

pub(super) fn compare(op: Comparison, a: &Vector<'_>, b: &Vector<'_>) -> VectorResult<Vec<bool>> {
    match (&a.values, &b.values) {
        (Values::Ints(a), Values::Ints(b)) => Ok(ordered(op, a, b)),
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
        (Values::Texts(a), Values::Texts(b)) => Ok(zip(a, b, |a, b| (a == b) != not)),
        _ => Err(RowFallback),
    }
}
