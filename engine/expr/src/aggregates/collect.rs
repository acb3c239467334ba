//! Aggregates that keep their input values: array_agg, string_agg, xmlagg and any_value.
//!
//! An array or a string grows in place, and the result shares it. It is copied only if a window adds rows after that.

use sextant_values::{Array, Datum, SqlError, SqlResult, function, sqlstate};

use super::{Aggregate, AggregateContext, TransitionState, in_order};

pub(super) const ALL: &[Aggregate] = &[
    function!(nullable "array_agg", [ANYNONARRAY] -> ANYARRAY, in_order(|| Box::new(Items(Datum::Null)))),
    function!(nullable "array_agg", [ANYARRAY] -> ANYARRAY, in_order(|| Box::new(Arrays(Datum::Null)))),
    function!(nullable "string_agg", [TEXT, TEXT] -> TEXT, in_order(|| Box::new(JoinedText(Datum::Null)))),
    function!(nullable "string_agg", [BYTEA, BYTEA] -> BYTEA, in_order(|| Box::new(JoinedBytes(None)))),
    function!("xmlagg", [XML] -> XML, in_order(|| Box::new(Fragments(Vec::new())))),
    function!("any_value", [ANYELEMENT] -> ANYELEMENT, in_order(|| Box::new(First(Datum::Null)))),
];

fn retained_bytes(value: &Datum) -> usize {
    size_of::<Datum>() + value.heap_bytes()
}

/// The state of `array_agg`: the array so far, or NULL.
struct Items(Datum);

impl TransitionState for Items {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let (Some(value), Some(ty)) = (args.first(), cx.types.first()) else { return Ok(0) };
        match self.0.array_mut() {
            Some(all) => all.push(value.clone())?,
            None => self.0 = Datum::array(Array::from_items(*ty, vec![value.clone()])),
        }
        Ok(retained_bytes(value))
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.clone())
    }
}

/// The state of `xmlagg`.
struct Fragments(Vec<Datum>);

impl TransitionState for Fragments {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        self.0.extend_from_slice(args);
        Ok(args.iter().map(retained_bytes).sum())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(sextant_values::xml::concatenate(&self.0))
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

/// The state of `array_agg` over arrays, which must all have the same dimensions. The first dimension of the result counts them.
struct Arrays(Datum);

impl TransitionState for Arrays {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let Some(value) = args.first() else { return Ok(0) };
        let refuse = |code, what| Err(SqlError::new(code, format!("cannot accumulate {what}")));
        let Some(array) = value.as_array() else { return refuse(sqlstate::NULL_NOT_ALLOWED, "null arrays") };
        match self.0.array_mut() {
            Some(all) if all.dims[1..] == array.dims[..] => all.append(array)?,
            Some(_) => return refuse(sqlstate::ARRAY_SUBSCRIPT_ERROR, "arrays of different dimensionality"),
            None if array.dims.is_empty() => return refuse(sqlstate::ARRAY_SUBSCRIPT_ERROR, "empty arrays"),
            None => {
                let element = cx.result.element().unwrap_or(array.element);
                self.0 = Datum::array(Array::from_subarrays(element, std::slice::from_ref(value))?);
            }
        }
        Ok(array.items.iter().map(retained_bytes).sum())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.clone())
    }
}

/// The state of `string_agg` over text: the values so far, joined by their delimiters, or NULL.
struct JoinedText(Datum);

impl TransitionState for JoinedText {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        let [Datum::Text(value), between] = args else { return Ok(0) };
        let Datum::Text(all) = &mut self.0 else {
            self.0 = Datum::Text(value.clone());
            return Ok(value.len());
        };
        let between = between.as_str().unwrap_or_default();
        all.append(between)?;
        all.append(value)?;
        Ok(between.len() + value.len())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.clone())
    }
}

/// The state of `string_agg` over bytea.
struct JoinedBytes(Option<Vec<u8>>);

impl TransitionState for JoinedBytes {
    fn add(&mut self, args: &[Datum], _: &AggregateContext<'_>) -> SqlResult<usize> {
        let [Datum::Bytea(value), between] = args else { return Ok(0) };
        let between: &[u8] = match between {
            Datum::Bytea(between) if self.0.is_some() => between,
            _ => &[],
        };
        let all = self.0.get_or_insert_default();
        all.extend_from_slice(between);
        all.extend_from_slice(value);
        Ok(between.len() + value.len())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.as_deref().map_or(Datum::Null, |all| Datum::Bytea(all.into())))
    }
}
