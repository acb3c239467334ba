//! Changes to an array in place. Growth at the end takes amortised constant time for each element, and an
//! error leaves the array unchanged.

use std::iter::repeat_n;

use super::{Array, Dimension, ELEMENTS_MAX, too_large};
use crate::growth::check_growth;
use crate::{Datum, SqlError, SqlResult, sqlstate};

fn subscript_error(message: &str) -> SqlError {
    SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message)
}

impl Array {
    /// Assigns an element, like `a[i] := value`. An empty or one-dimensional array grows as needed.
    pub fn set(&mut self, subscripts: &[i32], value: Datum) -> SqlResult<()> {
        if self.dims.is_empty() {
            let dims = subscripts.iter().map(|lower| Dimension { len: 1, lower: *lower }).collect();
            *self = Array::with_dims(self.element, dims, vec![value])?;
            return Ok(());
        }
        if subscripts.len() != self.dims.len() {
            return Err(subscript_error("wrong number of array subscripts"));
        }
        self.extend_to(subscripts[0], subscripts[0])?;
        let item = self.position(subscripts).and_then(|at| self.items.get_mut(at));
        *item.ok_or_else(|| subscript_error("array subscript out of range"))? = value;
        Ok(())
    }

    /// Pads a one-dimensional array with NULLs so that it covers `low..=high`. Other arrays are unchanged.
    #[inline]
    pub fn extend_to(&mut self, low: i32, high: i32) -> SqlResult<()> {
        let [dim] = self.dims[..] else { return Ok(()) };
        let lower = dim.lower.min(low);
        let len = dim.upper().max(high).abs_diff(lower) as usize + 1;
        if len > self.items.len() {
            self.grow(lower, len, len)?;
            if lower < dim.lower {
                self.items.splice(..0, repeat_n(Datum::Null, dim.lower.abs_diff(lower) as usize));
            }
            self.items.resize_with(len, Datum::default);
        }
        Ok(())
    }

    /// Appends an element, like `array_append`.
    pub fn push(&mut self, value: Datum) -> SqlResult<()> {
        let len = self.items.len() + 1;
        match self.dims[..] {
            [] => self.dims.push(Dimension { len: 1, lower: 1 }),
            [dim] => self.grow(dim.lower, len, len)?,
            _ => {
                let message = "argument must be empty or one-dimensional array";
                return Err(SqlError::new(sqlstate::DATA_EXCEPTION, message));
            }
        }
        self.items.push(value);
        Ok(())
    }

    /// Appends an array with matching inner dimensions, like `array_cat`. Either may have one dimension fewer
    /// than the other.
    pub fn append(&mut self, other: &Array) -> SqlResult<()> {
        let Some((other_outer, other_inner)) = other.dims.split_first() else { return Ok(()) };
        let Some((&outer, inner)) = self.dims.split_first() else {
            self.clone_from(other);
            return Ok(());
        };
        let count = self.items.len() + other.items.len();
        if inner == other_inner {
            self.grow(outer.lower, outer.len as usize + other_outer.len as usize, count)?;
        } else if inner == other.dims.as_slice() {
            self.grow(outer.lower, outer.len as usize + 1, count)?;
        } else if self.dims.as_slice() == other_inner {
            self.grow(other_outer.lower, other_outer.len as usize + 1, count)?;
            self.dims.insert(1, outer);
        } else {
            return Err(subscript_error("cannot concatenate incompatible arrays")
                .detail("Arrays with differing dimensions are not compatible for concatenation."));
        }
        self.items.extend_from_slice(&other.items);
        Ok(())
    }

    /// Returns a copy that can take `extra` more elements without another allocation.
    pub(crate) fn copy_with_room(&self, extra: usize) -> Array {
        let mut items = Vec::with_capacity(self.items.len() + extra);
        items.extend_from_slice(&self.items);
        Array { element: self.element, dims: self.dims.clone(), items }
    }

    /// Sets the outermost dimension, if the limits allow it and `count` elements. The caller adds the elements.
    fn grow(&mut self, lower: i32, len: usize, count: usize) -> SqlResult<()> {
        if count > ELEMENTS_MAX || lower.checked_add(len as i32).is_none() {
            return Err(too_large());
        }
        check_growth(self.items.capacity() * size_of::<Datum>(), count * size_of::<Datum>())?;
        self.dims[0] = Dimension { len: len as i32, lower };
        Ok(())
    }
}
