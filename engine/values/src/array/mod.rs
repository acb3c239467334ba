//! Arrays: values of one type in up to six dimensions, each with a lower bound of its own.

mod binary;
mod edit;
mod text;

use std::cmp::Ordering;
use std::sync::Arc;

use crate::compare::compare_by_ref;
use crate::{Collation, Datum, SqlError, SqlResult, SqlType, sqlstate};

pub(crate) use binary::{decode, encode, put_length_prefixed};
pub(crate) use text::{parse, parse_vector, write, write_vector};

/// The maximum number of array dimensions.
pub(crate) const DIMENSIONS_MAX: usize = 6;
/// The maximum number of array elements, as in PostgreSQL.
const ELEMENTS_MAX: usize = (1 << 27) - 1;

/// One dimension of an array.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dimension {
    /// The number of elements along this dimension.
    pub len: i32,
    /// The lower bound: the subscript of the first element.
    pub lower: i32,
}

impl Dimension {
    /// Returns the upper bound: the subscript of the last element.
    #[must_use]
    pub fn upper(self) -> i32 {
        self.lower + self.len - 1
    }
}

/// A SQL array value. An empty array has no dimensions.
#[derive(Debug, Clone, PartialEq)]
pub struct Array {
    /// The element type, without a type modifier or a collation.
    pub element: SqlType,
    /// The dimensions, outermost first. Empty for an empty array.
    pub dims: Vec<Dimension>,
    /// The elements in row-major order.
    pub items: Vec<Datum>,
}

impl Array {
    /// Creates a one-dimensional array with lower bound 1.
    #[inline]
    #[must_use]
    pub fn from_items(element: SqlType, items: Vec<Datum>) -> Array {
        let dims = match items.len() {
            0 => Vec::new(),
            len => vec![Dimension { len: len as i32, lower: 1 }],
        };
        Array { element: SqlType::from_oid_unchecked(element.oid), dims, items }
    }

    /// Creates an array with the given dimensions. The product of their lengths must equal the number of items.
    pub fn with_dims(element: SqlType, dims: Vec<Dimension>, items: Vec<Datum>) -> SqlResult<Array> {
        check_dimensions(dims.len())?;
        let count =
            dims.iter().try_fold(1usize, |count, dim| count.checked_mul(usize::try_from(dim.len).ok()?));
        let fits = dims.iter().all(|dim| dim.lower.checked_add(dim.len).is_some());
        if !fits || count.is_none_or(|count| count > ELEMENTS_MAX) {
            return Err(too_large());
        }
        if items.is_empty() {
            return Ok(Array::from_items(element, items));
        }
        if count != Some(items.len()) {
            return Err(SqlError::internal(
                "the number of array elements does not match the array's dimensions",
            ));
        }
        Ok(Array { element: SqlType::from_oid_unchecked(element.oid), dims, items })
    }

    /// Stacks arrays of the same shape into an array with one more outer dimension.
    pub fn from_subarrays(element: SqlType, parts: &[Datum]) -> SqlResult<Array> {
        let mismatch = || {
            let message = "multidimensional arrays must have array expressions with matching dimensions";
            SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message)
        };
        let arrays = parts.iter().map(|part| part.as_array().ok_or_else(mismatch));
        let arrays = arrays.collect::<SqlResult<Vec<&Array>>>()?;
        let Some(first) = arrays.first() else { return Ok(Array::from_items(element, Vec::new())) };
        if arrays.iter().any(|array| array.dims != first.dims) {
            return Err(mismatch());
        }
        let mut dims = vec![Dimension { len: arrays.len() as i32, lower: 1 }];
        dims.extend(&first.dims);
        let items = arrays.iter().flat_map(|array| array.items.iter().cloned()).collect();
        Array::with_dims(element, dims, items)
    }

    /// Returns the element at the given subscripts, or `None` if they are out of bounds.
    #[inline]
    #[must_use]
    pub fn get(&self, subscripts: &[i32]) -> Option<&Datum> {
        self.items.get(self.position(subscripts)?)
    }

    /// Like [`Array::get`], for subscripts that are SQL integers. NULL selects no element.
    #[inline(always)]
    #[must_use]
    pub fn get_by_values(&self, subscripts: &[Datum]) -> Option<&Datum> {
        let mut numbers = [0; DIMENSIONS_MAX];
        let numbers = numbers.get_mut(..subscripts.len())?;
        for (number, subscript) in numbers.iter_mut().zip(subscripts) {
            *number = i32::try_from(subscript.as_i64()?).ok()?;
        }
        self.get(numbers)
    }

    /// Returns the index in `items` of the element at the given subscripts.
    #[inline]
    fn position(&self, subscripts: &[i32]) -> Option<usize> {
        if subscripts.len() != self.dims.len() || self.dims.is_empty() {
            return None;
        }
        let mut at = 0;
        for (dim, subscript) in self.dims.iter().zip(subscripts) {
            let offset = subscript.checked_sub(dim.lower).filter(|offset| (0..dim.len).contains(offset))?;
            at = at * dim.len as usize + offset as usize;
        }
        Some(at)
    }

    /// Returns the slice within `bounds`, where `None` is an omitted bound. Dimensions without an entry in `bounds` are taken
    /// whole. The lower bounds of the result are 1.
    #[must_use]
    pub fn slice(&self, bounds: &[(Option<i32>, Option<i32>)]) -> Array {
        let nothing = || Array::from_items(self.element, Vec::new());
        if bounds.len() > self.dims.len() {
            return nothing();
        }
        let mut ranges = Vec::with_capacity(self.dims.len());
        for (n, dim) in self.dims.iter().enumerate() {
            let (low, high) = bounds.get(n).copied().unwrap_or_default();
            let from = low.unwrap_or(dim.lower).max(dim.lower);
            let to = high.unwrap_or(dim.upper()).min(dim.upper());
            if from > to {
                return nothing();
            }
            ranges.push(((from - dim.lower) as usize, (to - from) as usize + 1));
        }
        let mut items = Vec::new();
        self.copy(&ranges, 0, &mut items);
        let dims = ranges.iter().map(|(_, len)| Dimension { len: *len as i32, lower: 1 }).collect();
        Array { element: self.element, dims, items }
    }

    fn copy(&self, ranges: &[(usize, usize)], start: usize, out: &mut Vec<Datum>) {
        let depth = self.dims.len() - ranges.len();
        let Some(((from, len), inner)) = ranges.split_first() else { return };
        let size: usize = self.dims[depth + 1..].iter().map(|dim| dim.len as usize).product();
        if inner.is_empty() {
            out.extend_from_slice(&self.items[start + from..start + from + len]);
            return;
        }
        for n in *from..from + len {
            self.copy(inner, start + n * size, out);
        }
    }

    /// Compares arrays like `btarraycmp`: by elements (NULL sorts last), then by element count, then by dimensions.
    #[must_use]
    pub fn compare(&self, other: &Array, collation: Collation) -> Ordering {
        let element = SqlType { collation, ..self.element };
        let pairs = self.items.iter().zip(&other.items);
        let by_items = pairs.map(|(a, b)| compare_nulls_last(a, b, element)).find(|order| order.is_ne());
        by_items
            .unwrap_or(Ordering::Equal)
            .then_with(|| self.items.len().cmp(&other.items.len()))
            .then_with(|| self.dims.len().cmp(&other.dims.len()))
            .then_with(|| self.dims.cmp(&other.dims))
    }
}

/// Compares two values, treating NULL as equal to NULL and greater than every other value.
#[inline]
#[must_use]
pub fn compare_nulls_last(a: &Datum, b: &Datum, ty: SqlType) -> Ordering {
    compare_by_ref(a, b, &ty).unwrap_or_else(|| a.is_null().cmp(&b.is_null()))
}

fn too_large() -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT, format!("array size exceeds the maximum allowed ({ELEMENTS_MAX})"))
}

pub(crate) fn check_dimensions(count: usize) -> SqlResult<()> {
    if count > DIMENSIONS_MAX {
        let message =
            format!("number of array dimensions ({count}) exceeds the maximum allowed ({DIMENSIONS_MAX})");
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
    }
    Ok(())
}

impl Datum {
    #[must_use]
    pub fn array(array: Array) -> Datum {
        Datum::Array(Arc::new(array))
    }

    /// Returns the array for a change in place, after copying it if it is shared.
    #[inline]
    pub fn array_mut(&mut self) -> Option<&mut Array> {
        match self {
            Datum::Array(array) => Some(Arc::make_mut(array)),
            _ => None,
        }
    }

    /// Returns the array, or `None` if the datum is not an array.
    #[inline]
    #[must_use]
    pub fn as_array(&self) -> Option<&Array> {
        match self {
            Datum::Array(array) => Some(array),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FormatContext, decode_text, to_text};

    fn numbers(text: &str) -> Array {
        let ty = SqlType::INT4.array().unwrap();
        let datum = decode_text(text, ty, &FormatContext::default()).unwrap();
        datum.as_array().unwrap().clone()
    }

    fn shown(array: Array) -> String {
        to_text(&Datum::array(array), SqlType::INT4.array().unwrap(), &FormatContext::default())
    }

    #[test]
    fn elements_and_slices_are_found_by_their_subscripts() {
        let matrix = numbers("{{1,2,3},{4,5,6}}");
        assert_eq!(matrix.get(&[2, 1]), Some(&Datum::Int4(4)));
        assert_eq!(matrix.get(&[3, 1]), None);
        assert_eq!(matrix.get(&[1]), None, "a part of a matrix is no element");
        assert_eq!(shown(matrix.slice(&[(Some(2), None), (None, Some(2))])), "{{4,5}}");
        assert_eq!(shown(matrix.slice(&[(Some(1), Some(9))])), "{{1,2,3},{4,5,6}}");
        assert_eq!(shown(matrix.slice(&[(Some(3), None)])), "{}");
        let shifted = numbers("[-1:1]={7,8,9}");
        assert_eq!(shifted.get(&[-1]), Some(&Datum::Int4(7)));
        assert_eq!(shown(shifted.slice(&[(Some(0), Some(1))])), "{8,9}");
    }

    #[test]
    fn arrays_change_in_place_as_in_postgresql() {
        let mut list = numbers("{}");
        for at in [3, 5, 1, 3] {
            list.set(&[at], Datum::Int4(at)).unwrap();
        }
        list.push(Datum::Int4(6)).unwrap();
        for at in [&[i32::MAX][..], &[i32::MIN], &[1, 1]] {
            assert!(list.set(at, Datum::Null).is_err());
        }
        assert!(list.append(&numbers("{{1}}")).is_err());
        assert_eq!(shown(list), "{1,NULL,3,NULL,5,6}");
        for (a, b, both) in [
            ("[0:0]={1}", "{2,3}", "[0:2]={1,2,3}"),
            ("{}", "[0:0]={1}", "[0:0]={1}"),
            ("{{1,2}}", "{3,4}", "{{1,2},{3,4}}"),
            ("{1,2}", "{{3,4},{5,6}}", "{{1,2},{3,4},{5,6}}"),
        ] {
            let mut array = numbers(a);
            array.append(&numbers(b)).unwrap();
            assert_eq!(shown(array), both);
        }
    }

    #[test]
    fn arrays_are_ordered_as_in_postgresql() {
        for (a, b, order) in [
            ("{1,2}", "{1,3}", Ordering::Less),
            ("{1,2}", "{1}", Ordering::Greater),
            ("{1,2,3,4}", "{{1,2},{3,4}}", Ordering::Less),
            ("{1,NULL}", "{1,2}", Ordering::Greater),
            ("{NULL}", "{NULL}", Ordering::Equal),
            ("[0:1]={1,2}", "{1,2}", Ordering::Less),
        ] {
            assert_eq!(numbers(a).compare(&numbers(b), Collation::NONE), order, "{a} {b}");
        }
    }
}
