//! Subscripted assignment to arrays and jsonb: `SET a[1] = x`, `SET a[1:2] = x` and `SET j['x'] = y`.

use sextant_expr::{Function, FunctionImpl};
use sextant_values::functions::CallContext;
use sextant_values::{Array, Datum, Dimension, SqlError, SqlResult, SqlType, function, json, sqlstate};

/// Assigns an array element. The arguments are the array, the new element and the subscripts.
pub static ASSIGN_ELEMENT: Function =
    function!("array_set_element", variadic [ANYARRAY, ANY] -> ANYARRAY, FunctionImpl::Values(set_element));

/// Assigns an array slice. The arguments are the array, the new values and two bounds per dimension. An omitted bound has the type
/// `void`.
pub static ASSIGN_SLICE: Function =
    function!("array_set_slice", variadic [ANYARRAY, ANY] -> ANYARRAY, FunctionImpl::Values(set_slice));

/// Assigns into a jsonb value. The arguments are the value, the new member and the subscripts, each either an integer or text.
pub static ASSIGN_MEMBER: Function =
    function!("jsonb_set_element", variadic [JSONB, ANY] -> JSONB, FunctionImpl::Values(set_member));

fn set_member(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let step =
        |step: &Datum| step.as_i64().map(|n| n.to_string()).or_else(|| step.as_str().map(str::to_owned));
    let path: Vec<Option<String>> = a[2..].iter().map(step).collect();
    let begins_with_number = cx.types.get(2).is_some_and(|ty| ty.oid == SqlType::INT4.oid);
    json::assign_subscript(&a[0], &path, begins_with_number, &a[1])
}

fn wrong(message: &str) -> SqlError {
    SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message)
}

fn number(datum: &Datum) -> SqlResult<i32> {
    let message = "array subscript in assignment must not be null";
    let null = || SqlError::new(sqlstate::NULL_NOT_ALLOWED, message);
    datum.as_i64().and_then(|n| i32::try_from(n).ok()).ok_or_else(null)
}

/// Returns the array being assigned to, treating NULL as an empty array.
fn array(cx: &CallContext<'_>, datum: &Datum) -> Array {
    let element = cx.result.element().unwrap_or(SqlType::TEXT);
    datum.as_array().cloned().unwrap_or_else(|| Array::from_items(element, Vec::new()))
}

fn set_element(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let mut array = array(cx, &a[0]);
    let at = a[2..].iter().map(number).collect::<SqlResult<Vec<i32>>>()?;
    array.set(&at, a[1].clone())?;
    Ok(Datum::array(array))
}

fn set_slice(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let mut array = array(cx, &a[0]);
    let mut bounds = Vec::with_capacity(a.len() / 2);
    for (pair, types) in a[2..].chunks_exact(2).zip(cx.types[2..].chunks_exact(2)) {
        let bound = |n: usize| match types[n].oid == SqlType::VOID.oid {
            true => Ok(None),
            false => number(&pair[n]).map(Some),
        };
        bounds.push((bound(0)?, bound(1)?));
    }
    let Some(source) = a[1].as_array() else { return Ok(Datum::array(array)) };
    if array.dims.is_empty() {
        if bounds
            .iter()
            .any(|bound| matches!(*bound, (Some(low), Some(high)) if high.checked_add(1) == Some(low)))
        {
            return Ok(Datum::array(array));
        }
        let dims = bounds.iter().map(|bound| {
            let (Some(low), Some(high)) = *bound else {
                return Err(wrong("array slice subscript must provide both boundaries").detail(
                    "When assigning to a slice of an empty array value, slice boundaries must be fully specified.",
                ));
            };
            Ok(Dimension { len: len_of(low, high)?, lower: low })
        });
        let dims = dims.collect::<SqlResult<Vec<Dimension>>>()?;
        let count = dims.iter().fold(1usize, |count, dim| count.saturating_mul(dim.len as usize));
        let items = taken(source, count)?;
        return Array::with_dims(array.element, dims, items).map(Datum::array);
    }
    if bounds.len() > array.dims.len() {
        return Err(wrong("wrong number of array subscripts"));
    }
    let mut ranges = Vec::with_capacity(array.dims.len());
    for (n, dim) in array.dims.iter().enumerate() {
        let (low, high) = bounds.get(n).copied().unwrap_or_default();
        let (low, high) = (low.unwrap_or(dim.lower), high.unwrap_or_else(|| dim.upper()));
        len_of(low, high)?;
        ranges.push((low, high));
    }
    if let [(low, high)] = ranges[..] {
        array.extend_to(low, high)?;
    }
    let outside = |(dim, range): (&Dimension, &(i32, i32))| range.0 < dim.lower || range.1 > dim.upper();
    if array.dims.iter().zip(&ranges).any(outside) {
        return Err(wrong("array subscript out of range"));
    }
    let count = ranges.iter().map(|(low, high)| (high - low) as usize + 1).product();
    let mut at: Vec<i32> = ranges.iter().map(|(low, _)| *low).collect();
    for item in taken(source, count)? {
        array.set(&at, item)?;
        // The innermost subscript varies fastest.
        for (at, (low, high)) in at.iter_mut().zip(&ranges).rev() {
            if *at < *high {
                *at += 1;
                break;
            }
            *at = *low;
        }
    }
    Ok(Datum::array(array))
}

fn len_of(low: i32, high: i32) -> SqlResult<i32> {
    match high.checked_sub(low).and_then(|len| len.checked_add(1)) {
        Some(len) if len > 0 => Ok(len),
        _ => Err(wrong("upper bound cannot be less than lower bound")),
    }
}

fn taken(source: &Array, count: usize) -> SqlResult<Vec<Datum>> {
    match source.items.get(..count) {
        Some(items) => Ok(items.to_vec()),
        None => Err(wrong("source array too small")),
    }
}
