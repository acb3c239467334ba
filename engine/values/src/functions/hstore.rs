//! Functions and operators of hstore.

use std::sync::Arc;

use super::args::text;
use super::{CallContext, Function, ScalarBody, SetReturningFunction, one_column};
use crate::hstore::{Pairs, from_text_array, json, key_value_pair, normalize_pairs, parse, text as written};
use crate::{
    Array, Datum, Dimension, RowField, SqlError, SqlResult, SqlType, decode_text, function, sqlstate, to_text,
};

fn pairs(datum: &Datum) -> SqlResult<Pairs> {
    parse(text(datum))
}

fn hstore_datum(pairs: Pairs) -> SqlResult<Datum> {
    Ok(Datum::text(written(&normalize_pairs(pairs))))
}

fn texts(datum: &Datum) -> Vec<Option<String>> {
    let items = datum.as_array().map(|array| &array.items[..]).unwrap_or_default();
    items.iter().map(|item| item.as_str().map(str::to_owned)).collect()
}

fn text_or_null(value: Option<&str>) -> Datum {
    value.map_or(Datum::Null, Datum::text)
}

fn list(values: impl Iterator<Item = Datum>) -> SqlResult<Datum> {
    Ok(Datum::array(Array::from_items(SqlType::TEXT, values.collect())))
}

fn get<'p>(pairs: &'p Pairs, name: &str) -> Option<&'p Option<String>> {
    sextant_resources::checkpoint();
    let at = pairs.binary_search_by(|(own, _)| (own.len(), own.as_str()).cmp(&(name.len(), name)));
    at.ok().map(|at| &pairs[at].1)
}

/// Keeps the pairs whose keys are in `names`, or those whose keys are not if `among` is false.
fn chosen(of: &Datum, names: &[Option<String>], among: bool) -> SqlResult<Datum> {
    let mut all = pairs(of)?;
    all.retain(|(name, _)| names.iter().flatten().any(|one| one == name) == among);
    hstore_datum(all)
}

fn has(of: &Datum, names: &Datum, every: bool) -> SqlResult<Datum> {
    let (all, names) = (pairs(of)?, texts(names));
    let mut names = names.iter().flatten();
    let is_there = |name: &String| get(&all, name).is_some();
    Ok(Datum::Bool(if every { names.all(is_there) } else { names.any(is_there) }))
}

fn contains(of: &Datum, other: &Datum) -> SqlResult<Datum> {
    let all = pairs(of)?;
    Ok(Datum::Bool(pairs(other)?.iter().all(|(name, value)| get(&all, name) == Some(value))))
}

/// Implements `hstore(keys, values)`. If the values array is NULL, every value is NULL.
fn of_arrays(a: &[Datum]) -> SqlResult<Datum> {
    let Some(names) = a[0].as_array() else { return Ok(Datum::Null) };
    let wrong = |message| Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
    let values = a[1].as_array();
    if names.dims.len() > 1 || values.is_some_and(|values| values.dims.len() > 1) {
        return wrong("wrong number of array subscripts");
    }
    if values.is_some_and(|values| values.dims != names.dims) {
        return wrong("arrays must have same bounds");
    }
    let value = |n: usize| values.map_or(&Datum::Null, |values| &values.items[n]);
    hstore_datum(
        names
            .items
            .iter()
            .enumerate()
            .map(|(n, name)| key_value_pair(name, value(n)))
            .collect::<SqlResult<_>>()?,
    )
}

fn without_pairs(a: &[Datum]) -> SqlResult<Datum> {
    let gone = pairs(&a[1])?;
    hstore_datum(pairs(&a[0])?.into_iter().filter(|(name, value)| get(&gone, name) != Some(value)).collect())
}

/// Returns the values for an array of keys, as an array with the same dimensions.
fn values_of(a: &[Datum]) -> SqlResult<Datum> {
    let (all, Some(names)) = (pairs(&a[0])?, a[1].as_array()) else { return Ok(Datum::Null) };
    let value = |name: &Datum| text_or_null(name.as_str().and_then(|name| get(&all, name)?.as_deref()));
    let items = names.items.iter().map(value).collect();
    Ok(Datum::array(Array { element: SqlType::TEXT, dims: names.dims.clone(), items }))
}

/// Converts an hstore to an array of alternating keys and values, or to a two-column matrix.
fn as_array(of: &Datum, is_matrix: bool) -> SqlResult<Datum> {
    let all = pairs(of)?;
    let items =
        all.iter().flat_map(|(name, value)| [Datum::text(name.as_str()), text_or_null(value.as_deref())]);
    if !is_matrix || all.is_empty() {
        return list(items);
    }
    let dims = [all.len() as i32, 2].map(|len| Dimension { lower: 1, len });
    Array::with_dims(SqlType::TEXT, dims.into(), items.collect()).map(Datum::array)
}

/// Implements `hstore(record)`, keyed by field name. A NULL record yields a NULL value for every field.
fn of_row(cx: &CallContext<'_>, row: &Datum) -> SqlResult<Datum> {
    let Some(row) = row.as_record() else {
        let shape = cx.row_shape(cx.types[0]);
        return shape.map_or(Ok(Datum::Null), |shape| {
            hstore_datum(shape.fields.iter().map(|field| (field.name.clone(), None)).collect())
        });
    };
    let pair = |(field, value): (&RowField, &Datum)| {
        (field.name.clone(), (!value.is_null()).then(|| to_text(value, field.ty, cx)))
    };
    hstore_datum(row.shape.fields.iter().zip(&row.values).map(pair).collect())
}

/// Implements `populate_record`: replaces the fields of a record that match keys of the hstore.
fn populated(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    if !cx.result.is_row() {
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, "first argument must be a rowtype"));
    }
    if a[1].is_null() {
        return Ok(a[0].clone());
    }
    let (base, all) = (a[0].as_record(), pairs(&a[1])?);
    let shape = base.map_or_else(|| cx.row_shape(cx.result), |base| Ok(Arc::clone(&base.shape)))?;
    let value = |(n, field): (usize, &RowField)| match get(&all, &field.name) {
        Some(Some(text)) => decode_text(text, field.ty, cx),
        Some(None) => Ok(Datum::Null),
        None => Ok(base.map_or(Datum::Null, |base| base.values[n].clone())),
    };
    let values = shape.fields.iter().enumerate().map(value).collect::<SqlResult<_>>()?;
    Ok(Datum::record(shape, values))
}

/// Implements the subscript assignment `h[key] = value`.
fn assigned(a: &[Datum]) -> SqlResult<Datum> {
    let Some(name) = a[1].as_str() else {
        return Err(SqlError::new(
            sqlstate::NULL_NOT_ALLOWED,
            "hstore subscript in assignment must not be null",
        ));
    };
    let mut all = pairs(&a[0])?;
    all.insert(0, (name.to_owned(), a[2].as_str().map(str::to_owned)));
    hstore_datum(all)
}

fn as_json(cx: &CallContext<'_>, of: &Datum, is_loose: bool) -> SqlResult<Datum> {
    decode_text(&json(&pairs(of)?, is_loose), cx.result, cx)
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("->", [HSTORE, TEXT] -> TEXT, |_, a| {
        Ok(text_or_null(get(&pairs(&a[0])?, text(&a[1])).and_then(|value| value.as_deref())))
    }),
    function!("||", [HSTORE, HSTORE] -> HSTORE, |_, a| hstore_datum([pairs(&a[1])?, pairs(&a[0])?].concat())),
    function!("?", [HSTORE, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(get(&pairs(&a[0])?, text(&a[1])).is_some()))),
    function!("?&", [HSTORE, TEXT_ARRAY] -> BOOL, |_, a| has(&a[0], &a[1], true)),
    function!("?|", [HSTORE, TEXT_ARRAY] -> BOOL, |_, a| has(&a[0], &a[1], false)),
    function!("@>", [HSTORE, HSTORE] -> BOOL, |_, a| contains(&a[0], &a[1])),
    function!("<@", [HSTORE, HSTORE] -> BOOL, |_, a| contains(&a[1], &a[0])),
    function!("-", [HSTORE, TEXT] -> HSTORE, |_, a| chosen(&a[0], &[Some(text(&a[1]).to_owned())], false)),
    function!("-", [HSTORE, TEXT_ARRAY] -> HSTORE, |_, a| chosen(&a[0], &texts(&a[1]), false)),
    function!("-", [HSTORE, HSTORE] -> HSTORE, |_, a| without_pairs(a)),
    function!("->", [HSTORE, TEXT_ARRAY] -> TEXT_ARRAY, |_, a| values_of(a)),
    function!("%%", [HSTORE] -> TEXT_ARRAY, |_, a| as_array(&a[0], false)),
    function!("%#", [HSTORE] -> TEXT_ARRAY, |_, a| as_array(&a[0], true)),
    function!(stable nullable "#=", [ANYELEMENT, HSTORE] -> ANYELEMENT, populated),
    function!(stable nullable "populate_record", [ANYELEMENT, HSTORE] -> ANYELEMENT, populated),
    function!(nullable "_hstore_assign", [HSTORE, TEXT, TEXT] -> HSTORE, |_, a| assigned(a)),
    function!(stable nullable "hstore", [RECORD] -> HSTORE, |cx, a| of_row(cx, &a[0])),
    Function {
        strict: false,
        ..function!("hstore", [TEXT, TEXT] -> HSTORE, |_, a| match a[0].as_str() {
            Some(name) => hstore_datum(vec![(name.to_owned(), a[1].as_str().map(str::to_owned))]),
            None => Ok(Datum::Null),
        })
    },
    function!(nullable "hstore", [TEXT_ARRAY, TEXT_ARRAY] -> HSTORE, |_, a| of_arrays(a)),
    function!("hstore", [TEXT_ARRAY] -> HSTORE, |_, a| a[0].as_array().map_or(Ok(Datum::Null), from_text_array)),
    function!("hstore_to_array", [HSTORE] -> TEXT_ARRAY, |_, a| as_array(&a[0], false)),
    function!("hstore_to_matrix", [HSTORE] -> TEXT_ARRAY, |_, a| as_array(&a[0], true)),
    function!("exists_all", [HSTORE, TEXT_ARRAY] -> BOOL, |_, a| has(&a[0], &a[1], true)),
    function!("exists_any", [HSTORE, TEXT_ARRAY] -> BOOL, |_, a| has(&a[0], &a[1], false)),
    function!("delete", [HSTORE, HSTORE] -> HSTORE, |_, a| without_pairs(a)),
    function!("akeys", [HSTORE] -> TEXT_ARRAY, |_, a| list(pairs(&a[0])?.into_iter().map(|(name, _)| Datum::text(name)))),
    function!("avals", [HSTORE] -> TEXT_ARRAY, |_, a| list(pairs(&a[0])?.iter().map(|(_, value)| text_or_null(value.as_deref())))),
    function!("exist", [HSTORE, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(get(&pairs(&a[0])?, text(&a[1])).is_some()))),
    function!("defined", [HSTORE, TEXT] -> BOOL, |_, a| {
        Ok(Datum::Bool(get(&pairs(&a[0])?, text(&a[1])).is_some_and(Option::is_some)))
    }),
    function!("delete", [HSTORE, TEXT] -> HSTORE, |_, a| chosen(&a[0], &[Some(text(&a[1]).to_owned())], false)),
    function!("delete", [HSTORE, TEXT_ARRAY] -> HSTORE, |_, a| chosen(&a[0], &texts(&a[1]), false)),
    function!("slice", [HSTORE, TEXT_ARRAY] -> HSTORE, |_, a| chosen(&a[0], &texts(&a[1]), true)),
    function!("hstore_to_json", [HSTORE] -> JSON, |cx, a| as_json(cx, &a[0], false)),
    function!("hstore_to_jsonb", [HSTORE] -> JSONB, |cx, a| as_json(cx, &a[0], false)),
    function!("hstore_to_json_loose", [HSTORE] -> JSON, |cx, a| as_json(cx, &a[0], true)),
    function!("hstore_to_jsonb_loose", [HSTORE] -> JSONB, |cx, a| as_json(cx, &a[0], true)),
];

pub(super) static ROWS: &[SetReturningFunction] = &[
    one_column(function!("skeys", [HSTORE] -> TEXT, |_, a| {
        Ok(Box::new(pairs(&a[0])?.into_iter().map(|(name, _)| Ok(vec![Datum::text(name)]))))
    })),
    one_column(function!("svals", [HSTORE] -> TEXT, |_, a| {
        Ok(Box::new(pairs(&a[0])?.into_iter().map(|(_, value)| Ok(vec![text_or_null(value.as_deref())]))))
    })),
    SetReturningFunction {
        columns: &[("key", SqlType::TEXT), ("value", SqlType::TEXT)],
        ..one_column(function!("each", [HSTORE] -> RECORD, |_, a| {
            let row = |(name, value): (String, Option<String>)| Ok(vec![Datum::text(name), text_or_null(value.as_deref())]);
            Ok(Box::new(pairs(&a[0])?.into_iter().map(row)))
        }))
    },
];
