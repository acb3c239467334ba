//! The aggregates that build JSON arrays and objects.

use std::collections::HashSet;

use sextant_values::functions::sql_json::duplicate_key;
use sextant_values::json::{append_json, json_key};
use sextant_values::{Datum, Jsonb, SqlError, SqlResult, SqlType, decode_text, function, sqlstate};

use super::{Aggregate, AggregateContext, TransitionState, in_order};

pub(super) const ALL: &[Aggregate] = &[
    function!(nullable "json_agg", [ANYELEMENT] -> JSON, in_order(|| Box::new(Text(String::new())))),
    function!(nullable "jsonb_agg", [ANYELEMENT] -> JSONB, in_order(|| Box::new(Items(Vec::new())))),
    function!(nullable "json_object_agg", [ANY, ANY] -> JSON, in_order(|| Box::new(ObjectText(String::new())))),
    function!(nullable "jsonb_object_agg", [ANY, ANY] -> JSONB, in_order(|| Box::new(Members(Vec::new())))),
    function!(nullable "json_agg_strict", [ANYELEMENT] -> JSON, in_order(|| Filtered::start(Text(String::new()), true, false))),
    function!(nullable "jsonb_agg_strict", [ANYELEMENT] -> JSONB, in_order(|| Filtered::start(Items(Vec::new()), true, false))),
    function!(nullable "json_arrayagg", [ANYELEMENT] -> JSON, in_order(|| Filtered::start(Text(String::new()), true, false))),
    function!(nullable "json_arrayagg", [JSONB] -> JSONB, in_order(|| Filtered::start(Items(Vec::new()), true, false))),
    function!(nullable "json_object_agg_strict", [ANY, ANY] -> JSON, in_order(|| Filtered::start(ObjectText(String::new()), true, false))),
    function!(nullable "json_object_agg_unique", [ANY, ANY] -> JSON, in_order(|| Filtered::start(ObjectText(String::new()), false, true))),
    function!(nullable "json_object_agg_unique_strict", [ANY, ANY] -> JSON, in_order(|| Filtered::start(ObjectText(String::new()), true, true))),
    function!(nullable "jsonb_object_agg_strict", [ANY, ANY] -> JSONB, in_order(|| Filtered::start(Members(Vec::new()), true, false))),
    function!(nullable "jsonb_object_agg_unique", [ANY, ANY] -> JSONB, in_order(|| Filtered::start(Members(Vec::new()), false, true))),
    function!(nullable "jsonb_object_agg_unique_strict", [ANY, ANY] -> JSONB, in_order(|| Filtered::start(Members(Vec::new()), true, true))),
];

fn type_of(cx: &AggregateContext<'_>, n: usize) -> SqlType {
    cx.types.get(n).copied().unwrap_or(SqlType::TEXT)
}

/// Returns the text of an array or object with its end, or NULL if no row has begun it.
fn closed(text: &str, end: &str) -> Datum {
    if text.is_empty() { Datum::Null } else { Datum::text(sextant_values::Text::concat(&[text, end])) }
}

/// The state of `json_agg`: the array's text without the closing bracket.
struct Text(String);

impl TransitionState for Text {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let (Some(value), before) = (args.first(), self.0.len()) else { return Ok(0) };
        self.0.push_str(if before == 0 { "[" } else { ", " });
        if before > 0 && matches!(value, Datum::Array(_) | Datum::Record(_)) {
            self.0.push_str("\n ");
        }
        append_json(value, type_of(cx, 0), cx, &mut self.0)?;
        Ok(self.0.len() - before)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(closed(&self.0, "]"))
    }
}

/// The state of `jsonb_agg`.
struct Items(Vec<Jsonb>);

impl TransitionState for Items {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let Some(value) = args.first() else { return Ok(0) };
        self.0.push(Jsonb::from_datum(value, type_of(cx, 0), cx)?);
        Ok(size_of::<Jsonb>() + value.heap_bytes())
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        if self.0.is_empty() { Ok(Datum::Null) } else { Jsonb::array(&self.0).map(Datum::Jsonb) }
    }
}

fn key(args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<String> {
    match args.first() {
        None | Some(Datum::Null) => {
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "field name must not be null"))
        }
        Some(key) => json_key(key, type_of(cx, 0), cx),
    }
}

/// The state of `json_object_agg`: the object's text without the closing brace.
struct ObjectText(String);

impl TransitionState for ObjectText {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let before = self.0.len();
        self.0.push_str(if before == 0 { "{ " } else { ", " });
        append_json(&Datum::text(key(args, cx)?), SqlType::TEXT, cx, &mut self.0)?;
        self.0.push_str(" : ");
        append_json(args.get(1).unwrap_or(&Datum::Null), type_of(cx, 1), cx, &mut self.0)?;
        Ok(self.0.len() - before)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        Ok(closed(&self.0, " }"))
    }
}

/// The state of `jsonb_object_agg`. Among duplicate keys the last one wins.
struct Members(Vec<(String, Jsonb)>);

impl TransitionState for Members {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        let (key, value) = (key(args, cx)?, args.get(1).unwrap_or(&Datum::Null));
        let kept = size_of::<(String, Jsonb)>() + key.len() + value.heap_bytes();
        self.0.push((key, Jsonb::from_datum(value, type_of(cx, 1), cx)?));
        Ok(kept)
    }

    fn result(&self, _: &AggregateContext<'_>) -> SqlResult<Datum> {
        if self.0.is_empty() { Ok(Datum::Null) } else { Jsonb::object(&self.0).map(Datum::Jsonb) }
    }
}

/// The state of the `_strict` and `_unique` variants, which skip NULL values and reject duplicate keys.
struct Filtered<S> {
    state: S,
    skips_null: bool,
    /// The keys so far, if they must be unique.
    keys: Option<HashSet<String>>,
    has_rows: bool,
}

impl<S: TransitionState + 'static> Filtered<S> {
    fn start(state: S, skips_null: bool, unique_keys: bool) -> Box<dyn TransitionState> {
        Box::new(Filtered { state, skips_null, keys: unique_keys.then(HashSet::new), has_rows: false })
    }
}

impl<S: TransitionState> TransitionState for Filtered<S> {
    fn add(&mut self, args: &[Datum], cx: &AggregateContext<'_>) -> SqlResult<usize> {
        self.has_rows = true;
        let mut kept = 0;
        if let Some(keys) = &mut self.keys {
            let key = key(args, cx)?;
            kept = size_of::<String>() + key.len();
            keys.replace(key).map_or(Ok(()), |key| Err(duplicate_key(&key)))?;
        }
        match self.skips_null && args.last().is_some_and(Datum::is_null) {
            true => Ok(kept),
            false => Ok(kept + self.state.add(args, cx)?),
        }
    }

    fn result(&self, cx: &AggregateContext<'_>) -> SqlResult<Datum> {
        match self.state.result(cx)? {
            Datum::Null if self.has_rows => {
                decode_text(if cx.types.len() == 1 { "[]" } else { "{  }" }, cx.result, cx)
            }
            result => Ok(result),
        }
    }
}
