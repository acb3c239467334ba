//! Arrays: constructors, subscripts, functions and operators.

use smallvec::SmallVec;

use super::{CallContext, Function, Rows, ScalarBody, SetReturningFunction, one_column};
use crate::array::Dimension;
use crate::text::output;
use crate::{
    Array, Datum, SqlError, SqlResult, SqlType, Text, compare, compare_nulls_last, function, sqlstate,
};

/// The `ARRAY[a, b]` constructor. The arguments are scalars, or arrays of the same shape.
pub static ARRAY: Function<ScalarBody> = function!("array", variadic [ANY] -> ANYARRAY, |cx, a| {
    let element = cx.result.element().unwrap_or(SqlType::TEXT);
    if cx.types.first().is_some_and(|ty| ty.is_array() && ty.oid != element.oid) {
        let parts = if a.iter().all(|part| part.as_array().is_none_or(|array| array.items.is_empty())) { &[] } else { a };
        return Array::from_subarrays(element, parts).map(Datum::array);
    }
    Ok(Datum::array(Array::from_items(element, a.to_vec())))
});

/// The subscript operation `a[1][2]`. The arguments are the array and then the subscripts. An out-of-bounds subscript yields NULL.
pub static SUBSCRIPT: Function<ScalarBody> = function!("subscript", variadic [ANYARRAY, INT4] -> ANYELEMENT, |_, a| {
    let found = a[0].as_array().and_then(|array| array.get_by_values(&a[1..]));
    Ok(found.cloned().unwrap_or_default())
});

/// The slice operation `a[1:2][:3]`. The arguments are the array and then two bounds per dimension. An omitted bound has type
/// `void`.
pub static SLICE: Function<ScalarBody> = function!("slice", variadic [ANYARRAY, ANY] -> ANYARRAY, |cx, a| {
    let Some(array) = a[0].as_array() else { return Ok(Datum::Null) };
    let mut bounds = Vec::with_capacity(a.len() / 2);
    for (pair, types) in a[1..].chunks_exact(2).zip(cx.types[1..].chunks_exact(2)) {
        let mut ends = [None; 2];
        for n in 0..2 {
            if types[n].oid == SqlType::VOID.oid {
                continue;
            }
            let Some(bound) = number(&pair[n]) else { return Ok(Datum::Null) };
            ends[n] = Some(bound);
        }
        bounds.push((ends[0], ends[1]));
    }
    Ok(Datum::array(array.slice(&bounds)))
});

fn number(datum: &Datum) -> Option<i32> {
    datum.as_i64().and_then(|n| i32::try_from(n).ok())
}

fn count(n: usize) -> Datum {
    Datum::Int4(n as i32)
}

fn array(datum: &Datum) -> SqlResult<&Array> {
    datum.as_array().ok_or_else(|| SqlError::internal("array function called with a non-array argument"))
}

fn element_of(cx: &CallContext<'_>) -> SqlType {
    cx.result.element().unwrap_or(SqlType::TEXT)
}

fn only_one_dimension(array: &Array, message: &str) -> SqlResult<()> {
    match array.dims.len() {
        0 | 1 => Ok(()),
        _ => Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)),
    }
}

/// Appends or prepends an element. The array keeps its lower bound.
fn put(cx: &CallContext<'_>, to: &Datum, item: &Datum, in_front: bool) -> SqlResult<Datum> {
    let Some(array) = to.as_array().filter(|array| !array.items.is_empty()) else {
        return Ok(Datum::array(Array::from_items(element_of(cx), vec![item.clone()])));
    };
    let mut array = array.copy_with_room(1);
    array.push(item.clone())?;
    array.items.rotate_right(usize::from(in_front));
    Ok(Datum::array(array))
}

/// Implements `array_cat`: concatenates two arrays with matching inner dimensions. One may have one dimension fewer than the
/// other.
fn join(a: &Datum, b: &Datum) -> SqlResult<Datum> {
    let (Some(left), Some(right)) = (a.as_array(), b.as_array()) else {
        return Ok(if a.is_null() { b.clone() } else { a.clone() });
    };
    if left.items.is_empty() || right.items.is_empty() {
        return Ok(if left.items.is_empty() { b.clone() } else { a.clone() });
    }
    let mut both = left.copy_with_room(right.items.len());
    both.append(right)?;
    Ok(Datum::array(both))
}

/// Returns the type for comparing the array's elements, with the collation of the first argument.
fn compared(cx: &CallContext<'_>, array: &Array) -> SqlType {
    SqlType { collation: cx.types.first().map(|ty| ty.collation).unwrap_or_default(), ..array.element }
}

#[inline]
fn same(a: &Datum, b: &Datum, ty: SqlType) -> bool {
    match (a, b) {
        (Datum::Int4(a), Datum::Int4(b)) => a == b,
        _ => compare_nulls_last(a, b, ty).is_eq(),
    }
}

/// Whether the array has an element equal to `item`.
fn has(cx: &CallContext<'_>, whole: &Array, item: &Datum) -> bool {
    sextant_resources::checkpoint_after(size_of_val(&whole.items[..]));
    if let (Datum::Int4(n), crate::oids::INT4) = (item, whole.element.oid) {
        return whole.items.iter().any(|other| matches!(other, Datum::Int4(other) if other == n));
    }
    let element = compared(cx, whole);
    if let (Datum::Text(text), crate::oids::TEXT | crate::oids::VARCHAR) = (item, element.oid)
        && element.text_order().is_deterministic()
    {
        return whole.items.iter().any(|other| other.as_str() == Some(text.as_str()));
    }
    whole.items.iter().any(|other| compare(item, other, element).is_some_and(|o| o.is_eq()))
}

/// Whether every element of `part` is in `whole`. A NULL element never matches.
fn contains(cx: &CallContext<'_>, whole: &Array, part: &Array) -> bool {
    let is_in = |item: &Datum| has(cx, whole, item);
    part.items.iter().all(is_in)
}

fn dims_text(array: &Array) -> Datum {
    if array.dims.is_empty() {
        return Datum::Null;
    }
    Datum::text(array.dims.iter().map(|dim| format!("[{}:{}]", dim.lower, dim.upper())).collect::<String>())
}

fn dimension(a: &[Datum]) -> SqlResult<Option<&Dimension>> {
    let n = number(&a[1]).and_then(|n| usize::try_from(n).ok()).and_then(|n| n.checked_sub(1));
    Ok(n.and_then(|n| array(&a[0]).ok()?.dims.get(n)))
}

fn of_dimension(a: &[Datum], what: fn(&Dimension) -> i32) -> SqlResult<Datum> {
    Ok(dimension(a)?.map_or(Datum::Null, |dim| Datum::Int4(what(dim))))
}

fn position(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Some(array) = a[0].as_array() else { return Ok(Datum::Null) };
    only_one_dimension(array, "searching for elements in multidimensional arrays is not supported")?;
    let start = match a.get(2) {
        None => 0,
        Some(_) if array.items.is_empty() || a[1].is_null() && !array.items.iter().any(Datum::is_null) => {
            return Ok(Datum::Null);
        }
        Some(Datum::Null) => {
            return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, "initial position must not be null"));
        }
        Some(start) => {
            let lower = array.dims.first().map_or(1, |dim| dim.lower);
            number(start).map_or(0, |start| start.saturating_sub(lower).max(0) as usize)
        }
    };
    let found = (start..array.items.len()).find(|n| same(&array.items[*n], &a[1], compared(cx, array)));
    Ok(found.map_or(Datum::Null, |n| Datum::Int4(array.dims[0].lower + n as i32)))
}

fn positions(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Some(array) = a[0].as_array() else { return Ok(Datum::Null) };
    only_one_dimension(array, "searching for elements in multidimensional arrays is not supported")?;
    let lower = array.dims.first().map_or(1, |dim| dim.lower);
    let found = array.items.iter().enumerate().filter(|(_, item)| same(item, &a[1], compared(cx, array)));
    Ok(Datum::array(Array::from_items(
        SqlType::INT4,
        found.map(|(n, _)| Datum::Int4(lower + n as i32)).collect(),
    )))
}

fn remove(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Some(array) = a[0].as_array() else { return Ok(Datum::Null) };
    only_one_dimension(array, "removing elements from multidimensional arrays is not supported")?;
    let element = compared(cx, array);
    let mut kept = Vec::with_capacity(array.items.len());
    kept.extend(array.items.iter().filter(|item| !same(item, &a[1], element)).cloned());
    if kept.len() == array.items.len() {
        return Ok(a[0].clone());
    }
    let dims = array.dims.iter().map(|dim| Dimension { len: kept.len() as i32, lower: dim.lower }).collect();
    Array::with_dims(array.element, dims, kept).map(Datum::array)
}

fn replace(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let Some(array) = a[0].as_array() else { return Ok(Datum::Null) };
    let by = |item: &Datum| if same(item, &a[1], compared(cx, array)) { a[2].clone() } else { item.clone() };
    let items = array.items.iter().map(by).collect();
    Ok(Datum::array(Array { element: array.element, dims: array.dims.clone(), items }))
}

fn fill(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let null = || {
        let message = "dimension array or low bound array cannot be null";
        SqlError::new(sqlstate::NULL_NOT_ALLOWED, message)
    };
    let numbers = |datum: &Datum| -> SqlResult<SmallVec<[i32; 6]>> {
        let array = datum.as_array().ok_or_else(null)?;
        array
            .items
            .iter()
            .map(|n| {
                number(n).ok_or_else(|| {
                    SqlError::new(sqlstate::NULL_NOT_ALLOWED, "dimension values cannot be null")
                })
            })
            .collect()
    };
    let lens = numbers(&a[1])?;
    let lowers = a.get(2).map_or_else(|| Ok(SmallVec::from_elem(1, lens.len())), numbers)?;
    if lowers.len() != lens.len() {
        let message = "wrong number of array subscripts";
        let detail = "Low bound array has different size than dimensions array.";
        return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message).detail(detail));
    }
    if lens.iter().any(|len| *len < 0) {
        return Err(SqlError::new(
            sqlstate::PROGRAM_LIMIT,
            "array size exceeds the maximum allowed (134217727)",
        ));
    }
    let dims: Vec<Dimension> =
        lens.iter().zip(lowers).map(|(len, lower)| Dimension { len: *len, lower }).collect();
    let size = lens.iter().fold(u64::from(!lens.is_empty()), |size, len| size.saturating_mul(*len as u64));
    if size == 0 {
        return Ok(Datum::array(Array::from_items(element_of(cx), Vec::new())));
    }
    if size > 1 << 26 {
        return Err(SqlError::new(
            sqlstate::PROGRAM_LIMIT,
            "array size exceeds the maximum allowed (134217727)",
        ));
    }
    sextant_resources::reserve(size as usize * (size_of::<Datum>() + a[0].heap_bytes()));
    Array::with_dims(element_of(cx), dims, vec![a[0].clone(); size as usize]).map(Datum::array)
}

fn to_string(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (Some(array), Some(separator)) = (a[0].as_array(), a[1].as_str()) else { return Ok(Datum::Null) };
    let null = a.get(2).and_then(Datum::as_str);
    let shown = |item: &Datum| match item {
        Datum::Null => null.map(Text::from),
        item => Some(output(item, array.element, cx)),
    };
    let shown = |item| shown(item).inspect(|_| sextant_resources::checkpoint());
    super::strings::joined(&array.items.iter().filter_map(shown).collect::<Vec<_>>(), separator)
}

/// Splits a string for `string_to_array`. A NULL separator splits it into characters.
fn split(a: &[Datum]) -> Option<Vec<Datum>> {
    let text = a[0].as_str()?;
    let null = a.get(2).and_then(Datum::as_str);
    let part = |part: &str| if Some(part) == null { Datum::Null } else { Datum::text(part) };
    Some(match a[1].as_str() {
        _ if text.is_empty() => Vec::new(),
        None => text.chars().map(|c| part(c.encode_utf8(&mut [0; 4]))).collect(),
        Some("") => vec![part(text)],
        Some(separator) => super::strings::split(text, separator).map(part).collect(),
    })
}

fn to_array(a: &[Datum]) -> SqlResult<Datum> {
    Ok(split(a).map_or(Datum::Null, |parts| Datum::array(Array::from_items(SqlType::TEXT, parts))))
}

fn trim(a: &[Datum]) -> SqlResult<Datum> {
    let (array, n) = (array(&a[0])?, number(&a[1]).unwrap_or(-1));
    let len = array.dims.first().map_or(0, |dim| dim.len);
    if !(0..=len).contains(&n) {
        let message = format!("number of elements to trim must be between 0 and {len}");
        return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
    }
    let upper = array.dims.first().map_or(0, |dim| dim.upper());
    Ok(Datum::array(match upper.checked_sub(n) {
        Some(upper) => array.slice(&[(None, Some(upper))]),
        None => Array::from_items(array.element, Vec::new()),
    }))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!(nullable "array_append", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE] -> ANYCOMPATIBLEARRAY, |cx, a| put(cx, &a[0], &a[1], false)),
    function!(nullable "array_prepend", [ANYCOMPATIBLE, ANYCOMPATIBLEARRAY] -> ANYCOMPATIBLEARRAY, |cx, a| put(cx, &a[1], &a[0], true)),
    function!(nullable "array_cat", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLEARRAY] -> ANYCOMPATIBLEARRAY, |_, a| join(&a[0], &a[1])),
    function!(nullable "||", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLEARRAY] -> ANYCOMPATIBLEARRAY, |_, a| join(&a[0], &a[1])),
    function!(nullable "||", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE] -> ANYCOMPATIBLEARRAY, |cx, a| put(cx, &a[0], &a[1], false)),
    function!(nullable "||", [ANYCOMPATIBLE, ANYCOMPATIBLEARRAY] -> ANYCOMPATIBLEARRAY, |cx, a| put(cx, &a[1], &a[0], true)),
    function!("@>", [ANYARRAY, ANYARRAY] -> BOOL, |cx, a| Ok(Datum::Bool(contains(cx, array(&a[0])?, array(&a[1])?)))),
    function!("<@", [ANYARRAY, ANYARRAY] -> BOOL, |cx, a| Ok(Datum::Bool(contains(cx, array(&a[1])?, array(&a[0])?)))),
    function!("&&", [ANYARRAY, ANYARRAY] -> BOOL, |cx, a| {
        let (a, b) = (array(&a[0])?, array(&a[1])?);
        let is_in_b = |item: &Datum| has(cx, b, item);
        Ok(Datum::Bool(a.items.iter().any(is_in_b)))
    }),
    function!("array_ndims", [ANYARRAY] -> INT4, |_, a| {
        Ok(match array(&a[0])?.dims.len() {
            0 => Datum::Null,
            n => count(n),
        })
    }),
    function!("array_dims", [ANYARRAY] -> TEXT, |_, a| array(&a[0]).map(dims_text)),
    function!("array_length", [ANYARRAY, INT4] -> INT4, |_, a| of_dimension(a, |dim| dim.len)),
    function!("array_lower", [ANYARRAY, INT4] -> INT4, |_, a| of_dimension(a, |dim| dim.lower)),
    function!("array_upper", [ANYARRAY, INT4] -> INT4, |_, a| of_dimension(a, |dim| dim.upper())),
    function!("cardinality", [ANYARRAY] -> INT4, |_, a| Ok(count(array(&a[0])?.items.len()))),
    function!(nullable "array_position", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE] -> INT4, position),
    function!(nullable "array_position", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE, INT4] -> INT4, position),
    Function {
        result: SqlType::from_oid_unchecked(1007),
        ..function!(nullable "array_positions", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE] -> ANYARRAY, positions)
    },
    function!(nullable "array_remove", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE] -> ANYCOMPATIBLEARRAY, remove),
    function!(nullable "array_replace", [ANYCOMPATIBLEARRAY, ANYCOMPATIBLE, ANYCOMPATIBLE] -> ANYCOMPATIBLEARRAY, replace),
    Function {
        args: &[SqlType::ANYELEMENT, SqlType::from_oid_unchecked(1007)],
        ..function!(nullable "array_fill", [] -> ANYARRAY, fill)
    },
    Function {
        args: &[SqlType::ANYELEMENT, SqlType::from_oid_unchecked(1007), SqlType::from_oid_unchecked(1007)],
        ..function!(nullable "array_fill", [] -> ANYARRAY, fill)
    },
    function!(stable "array_to_string", [ANYARRAY, TEXT] -> TEXT, to_string),
    Function {
        strict: false,
        ..function!(stable "array_to_string", [ANYARRAY, TEXT, TEXT] -> TEXT, to_string)
    },
    Function {
        result: SqlType::from_oid_unchecked(1009),
        ..function!(nullable "string_to_array", [TEXT, TEXT] -> ANYARRAY, |_, a| to_array(a))
    },
    Function {
        result: SqlType::from_oid_unchecked(1009),
        ..function!(nullable "string_to_array", [TEXT, TEXT, TEXT] -> ANYARRAY, |_, a| to_array(a))
    },
    function!("trim_array", [ANYARRAY, INT4] -> ANYARRAY, |_, a| trim(a)),
];

/// Converts values to single-column rows.
fn column(values: Vec<Datum>) -> Rows {
    Box::new(values.into_iter().map(|value| Ok(vec![value])))
}

fn subscripts(a: &[Datum]) -> SqlResult<Rows> {
    let Some(dim) = dimension(a)? else { return Ok(column(Vec::new())) };
    let range = dim.lower..=dim.upper();
    Ok(match a.get(2).is_some_and(Datum::is_true) {
        true => Box::new(range.rev().map(|n| Ok(vec![Datum::Int4(n)]))),
        false => Box::new(range.map(|n| Ok(vec![Datum::Int4(n)]))),
    })
}

/// Implements `information_schema._pg_expandarray`, which drivers use to list key columns. Returns each element with its 1-based
/// position.
fn numbered(array: &Array) -> Rows {
    let pair = |(n, item): (usize, &Datum)| Ok(vec![item.clone(), Datum::Int4(n as i32 + 1)]);
    Box::new(array.items.iter().enumerate().map(pair).collect::<Vec<_>>().into_iter())
}

/// Implements `pg_options_to_table`: splits each `name=value` element into two columns.
fn options(texts: &Array) -> Rows {
    let pair = |item: &Datum| {
        let text = item.as_str().unwrap_or_default();
        Ok(match text.split_once('=') {
            Some((name, value)) => vec![Datum::text(name), Datum::text(value)],
            None => vec![Datum::text(text), Datum::Null],
        })
    };
    Box::new(texts.items.iter().map(pair).collect::<Vec<_>>().into_iter())
}

pub(super) static ROWS: &[SetReturningFunction] = &[
    SetReturningFunction {
        columns: &[("x", SqlType::INT2), ("n", SqlType::INT4)],
        ..one_column(function!("_pg_expandarray", [ANYARRAY] -> RECORD, |_, a| Ok(numbered(array(&a[0])?))))
    },
    SetReturningFunction {
        columns: &[("option_name", SqlType::TEXT), ("option_value", SqlType::TEXT)],
        ..one_column(
            function!("pg_options_to_table", [TEXT_ARRAY] -> RECORD, |_, a| Ok(options(array(&a[0])?))),
        )
    },
    one_column(function!("unnest", [ANYARRAY] -> ANYELEMENT, |_, a| Ok(column(array(&a[0])?.items.clone())))),
    one_column(function!("generate_subscripts", [ANYARRAY, INT4] -> INT4, |_, a| subscripts(a))),
    one_column(function!("generate_subscripts", [ANYARRAY, INT4, BOOL] -> INT4, |_, a| subscripts(a))),
    one_column(
        function!(nullable "string_to_table", [TEXT, TEXT] -> TEXT, |_, a| Ok(column(split(a).unwrap_or_default()))),
    ),
    one_column(function!(nullable "string_to_table", [TEXT, TEXT, TEXT] -> TEXT, |_, a| {
        Ok(column(split(a).unwrap_or_default()))
    })),
];
