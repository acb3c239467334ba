//! The functions that rearrange the first dimension of an array.

use super::{CallContext, Function, ScalarBody};
use crate::array::Dimension;
use crate::{Array, Datum, SqlError, SqlResult, SqlType, compare_nulls_last, function, sqlstate};

impl Array {
    /// Returns the length of the first dimension.
    #[must_use]
    pub fn outer_len(&self) -> usize {
        self.dims.first().map_or(0, |dim| dim.len as usize)
    }

    /// Returns the elements at a zero-based position of the first dimension.
    fn outer_part(&self, position: usize) -> &[Datum] {
        let width = self.items.len() / self.outer_len();
        &self.items[position * width..][..width]
    }

    /// Returns the array of the parts at these zero-based positions of the first dimension. Its lower bound is 1 unless `keeps_bound`.
    pub fn with_outer_parts(&self, positions: &[usize], keeps_bound: bool) -> SqlResult<Array> {
        let mut dims = self.dims.to_vec();
        match dims.first_mut().filter(|_| !positions.is_empty()) {
            Some(first) => {
                *first = Dimension {
                    len: positions.len() as i32,
                    lower: if keeps_bound { first.lower } else { 1 },
                }
            }
            None => dims.clear(),
        }
        Array::with_dims(
            self.element,
            dims,
            positions.iter().flat_map(|at| self.outer_part(*at)).cloned().collect(),
        )
    }
}

fn reverse(a: &[Datum]) -> SqlResult<Datum> {
    let Some(array) = a[0].as_array() else { return Ok(Datum::Null) };
    array.with_outer_parts(&(0..array.outer_len()).rev().collect::<Vec<_>>(), true).map(Datum::array)
}

fn sort(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Some(array) = a[0].as_array() else { return Ok(Datum::Null) };
    let ty = SqlType { collation: cx.types[0].collation, ..array.element };
    if array.outer_len() > 1 && !ty.is_comparable() {
        let message = format!("could not identify a comparison function for type {}", ty.name());
        return Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message));
    }
    let is_descending = a.get(1).is_some_and(Datum::is_true);
    let has_nulls_first = a.get(2).map_or(is_descending, Datum::is_true);
    let mut positions: Vec<usize> = (0..array.outer_len()).collect();
    positions.sort_by(|left, right| {
        sextant_resources::checkpoint();
        let (left, right) = (array.outer_part(*left), array.outer_part(*right));
        let mut orders = left.iter().zip(right).map(|(left, right)| compare_nulls_last(left, right, ty));
        let order = orders.find(|order| order.is_ne()).unwrap_or(std::cmp::Ordering::Equal);
        let has_null = array.dims.len() == 1 && (left[0].is_null() || right[0].is_null());
        if if has_null { has_nulls_first } else { is_descending } { order.reverse() } else { order }
    });
    array.with_outer_parts(&positions, true).map(Datum::array)
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("array_reverse", [ANYARRAY] -> ANYARRAY, |_, a| reverse(a)),
    function!("array_sort", [ANYARRAY] -> ANYARRAY, sort),
    function!("array_sort", [ANYARRAY, BOOL] -> ANYARRAY, sort),
    function!("array_sort", [ANYARRAY, BOOL, BOOL] -> ANYARRAY, sort),
];
