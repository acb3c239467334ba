//! Aggregates that keep their input values: array_agg, string_agg, xmlagg and any_value.

use sextant_values::{Array, Datum, Dimension, SqlError, SqlResult, function, oids, sqlstate};

use super::{Aggregate, AggregateContext, TransitionState, in_order};

pub(super) const ALL: &[Aggregate] = &[
    function!(nullable "array_agg", [ANYNONARRAY] -> ANYARRAY, in_order(|| Box::new(Items(Vec::new())))),
    function!(nullable "array_agg", [ANYARRAY] -> ANYARRAY, in_order(|| Box::<Arrays>::default())),
    function!(nullable "string_agg", [TEXT, TEXT] -> TEXT, in_order(|| Box::new(Joined(None)))),
    function!(nullable "string_agg", [BYTEA, BYTEA] -> BYTEA, in_order(|| Box::new(Joined(None)))),
    function!("xmlagg", [XML] -> XML, in_order(|| Box::new(Fragments(Items(Vec::new()))))),
    function!("any_value", [ANYELEMENT] -> ANYELEMENT, in_order(|| Box::new(First(Datum::Null)))),
];

fn retained_bytes(value: &Datum) -> usize {
    size_of::<Datum>() + value.heap_bytes()
}

struct Items(Vec<Datum>);

impl TransitionState for Items {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        self.0.extend_from_slice(args);
        Ok(args.iter().map(retained_bytes).sum())
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        let (Some(ty), false) = (cx.types.first(), self.0.is_empty()) else { return Ok(Datum::Null) };
        let dim = Dimension { len: i32::try_from(self.0.len()).unwrap_or(i32::MAX), lower: 1 };
        Array::with_dims(*ty, vec![dim], self.0.clone()).map(Datum::array)
    }
}

/// The state of `xmlagg`.
struct Fragments(Items);

impl TransitionState for Fragments {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        self.0.add(args, cx)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(sextant_values::xml::concatenate(&self.0.0))
    }
}

/// The state of `any_value`.
struct First(Datum);

impl TransitionState for First {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        let Some(value) = args.first().filter(|_| self.0.is_null()) else { return Ok(0) };
        self.0 = value.clone();
        Ok(value.heap_bytes())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.clone())
    }
}

/// The state of `array_agg` over arrays, which must all have the same dimensions.
#[derive(Default)]
struct Arrays {
    /// The dimensions of the result, whose first counts the arrays.
    dims: Vec<Dimension>,
    items: Vec<Datum>,
}

impl TransitionState for Arrays {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        let Some(value) = args.first() else { return Ok(0) };
        let refuse = |code, what| Err(SqlError::new(code, format!("cannot accumulate {what}")));
        let Some(array) = value.as_array() else { return refuse(sqlstate::NULL_NOT_ALLOWED, "null arrays") };
        match self.dims.split_first_mut() {
            Some((outer, inner)) if *inner == *array.dims => outer.len = outer.len.saturating_add(1),
            Some(_) => return refuse(sqlstate::ARRAY_SUBSCRIPT_ERROR, "arrays of different dimensionality"),
            None if array.dims.is_empty() => return refuse(sqlstate::ARRAY_SUBSCRIPT_ERROR, "empty arrays"),
            None => self.dims = [&[Dimension { len: 1, lower: 1 }][..], &array.dims[..]].concat(),
        }
        self.items.extend_from_slice(&array.items);
        Ok(array.items.iter().map(retained_bytes).sum())
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        match cx.result.element() {
            Some(element) if !self.dims.is_empty() => {
                Array::with_dims(element, self.dims.clone(), self.items.clone()).map(Datum::array)
            }
            _ => Ok(Datum::Null),
        }
    }
}

/// The state of `string_agg`: the values so far, joined by their delimiters.
struct Joined(Option<Vec<u8>>);

fn bytes(value: &Datum) -> &[u8] {
    match value {
        Datum::Text(text) => text.as_bytes(),
        Datum::Bytea(bytes) => bytes,
        _ => &[],
    }
}

impl TransitionState for Joined {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        let [value, between] = args else { return Ok(0) };
        if value.is_null() {
            return Ok(0);
        }
        let before = self.0.as_ref().map_or(0, Vec::len);
        let all = match &mut self.0 {
            Some(all) => {
                all.extend_from_slice(bytes(between));
                all
            }
            None => self.0.insert(Vec::new()),
        };
        all.extend_from_slice(bytes(value));
        Ok(all.len() - before)
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        let Some(all) = &self.0 else { return Ok(Datum::Null) };
        if cx.result.oid == oids::BYTEA {
            return Ok(Datum::Bytea(all.as_slice().into()));
        }
        let text = std::str::from_utf8(all)
            .map_err(|_| SqlError::internal("the concatenated strings are not valid UTF-8"))?;
        Ok(Datum::text(text))
    }
}
