//! Functions that build JSON objects and arrays from their arguments.

use std::borrow::Cow;

use super::{CallContext, Function, ScalarBody};
use crate::json::{Node, append_json, datum_to_node, json_key, quote};
use crate::{Array, Datum, SqlError, SqlResult, SqlType, function, oids, sqlstate};

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn is_jsonb(cx: &CallContext<'_>) -> bool {
    cx.result.oid == oids::JSONB
}

/// Implements json_build_array() and jsonb_build_array().
fn build_array(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let items = a.iter().enumerate().map(|(n, item)| (item, type_of(cx, n)));
    if is_jsonb(cx) {
        let nodes = items.map(|(item, ty)| datum_to_node(item, ty, cx)).collect::<SqlResult<_>>()?;
        return Node::Array(nodes).encode().map(Datum::Jsonb);
    }
    let mut text = "[".to_owned();
    for (n, (item, ty)) in items.enumerate() {
        text.push_str(if n > 0 { ", " } else { "" });
        append_json(item, ty, cx, &mut text)?;
    }
    text.push(']');
    Ok(Datum::text(text))
}

/// Returns the type of argument `n`. Arguments expanded from a VARIADIC array all have its element type.
fn type_of(cx: &CallContext<'_>, n: usize) -> SqlType {
    let last = cx.types.last().copied().unwrap_or(SqlType::TEXT);
    cx.types.get(n).copied().unwrap_or(last)
}

/// Implements json_build_object() and jsonb_build_object().
fn build_object(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let name = if is_jsonb(cx) { "jsonb_build_object" } else { "json_build_object" };
    if a.len() % 2 == 1 {
        let hint = format!("The arguments of {name}() must consist of alternating keys and values.");
        return Err(invalid("argument list must have even number of elements").hint(hint));
    }
    let key = |n: usize| match &a[n] {
        Datum::Null if is_jsonb(cx) => Err(invalid(format!("argument {}: key must not be null", n + 1))),
        Datum::Null => {
            let message = format!("argument {} cannot be null", n + 1);
            Err(invalid(message).hint("Object keys should be text."))
        }
        Datum::Text(key) if type_of(cx, n).oid == oids::TEXT => Ok(Cow::Borrowed(key.as_str())),
        key => json_key(key, type_of(cx, n), cx).map(Cow::Owned),
    };
    if is_jsonb(cx) {
        let mut members = Vec::with_capacity(a.len() / 2);
        for n in (0..a.len()).step_by(2) {
            members.push((key(n)?, datum_to_node(&a[n + 1], type_of(cx, n + 1), cx)?));
        }
        return Node::Object(members).encode().map(Datum::Jsonb);
    }
    let mut text = "{".to_owned();
    for n in (0..a.len()).step_by(2) {
        text.push_str(if n > 0 { ", " } else { "" });
        quote(&key(n)?, &mut text);
        text.push_str(" : ");
        append_json(&a[n + 1], type_of(cx, n + 1), cx, &mut text)?;
    }
    text.push('}');
    Ok(Datum::text(text))
}

fn subscript_error(message: &str) -> SqlError {
    SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message)
}

fn array(datum: &Datum) -> SqlResult<&Array> {
    datum.as_array().ok_or_else(|| SqlError::internal("json_object() called with a non-array argument"))
}

/// Implements json_object() and jsonb_object(), with keys and values in one array or in two.
fn object(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let first = array(&a[0])?;
    let pairs: Vec<(&Datum, &Datum)> = match a.get(1) {
        Some(values) => {
            let values = array(values)?;
            if first.dims.len() > 1 || first.dims.len() != values.dims.len() {
                return Err(subscript_error("wrong number of array subscripts"));
            }
            if first.items.len() != values.items.len() {
                return Err(subscript_error("mismatched array dimensions"));
            }
            first.items.iter().zip(&values.items).collect()
        }
        None => {
            match first.dims[..] {
                [] => {}
                [dim] if dim.len % 2 == 1 => {
                    return Err(subscript_error("array must have even number of elements"));
                }
                [_] => {}
                [_, pair] if pair.len != 2 => return Err(subscript_error("array must have two columns")),
                [_, _] => {}
                _ => return Err(subscript_error("wrong number of array subscripts")),
            }
            first.items.chunks_exact(2).map(|pair| (&pair[0], &pair[1])).collect()
        }
    };
    let key = |key: &Datum| {
        let null = || SqlError::new(sqlstate::NULL_NOT_ALLOWED, "null value not allowed for object key");
        key.as_str().map(str::to_owned).ok_or_else(null)
    };
    if is_jsonb(cx) {
        let member = |(name, value): &(&Datum, &'_ Datum)| {
            let value = value.as_str().map_or(Node::Null, |text| Node::String(text.to_owned().into()));
            Ok((key(name)?.into(), value))
        };
        return Node::Object(pairs.iter().map(member).collect::<SqlResult<_>>()?).encode().map(Datum::Jsonb);
    }
    let mut text = "{".to_owned();
    for (n, (name, value)) in pairs.into_iter().enumerate() {
        text.push_str(if n > 0 { ", " } else { "" });
        quote(&key(name)?, &mut text);
        text.push_str(" : ");
        append_json(value, SqlType::TEXT, cx, &mut text)?;
    }
    text.push('}');
    Ok(Datum::text(text))
}

/// Marks a builder function as stable, because its result depends on the session's time zone.
const fn build(function: Function<ScalarBody>) -> Function<ScalarBody> {
    Function { volatility: super::Volatility::Stable, ..function }
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    build(function!(nullable "json_build_array", [] -> JSON, build_array)),
    build(function!("json_build_array", variadic [ANY] -> JSON, build_array)),
    build(function!(nullable "jsonb_build_array", [] -> JSONB, build_array)),
    build(function!("jsonb_build_array", variadic [ANY] -> JSONB, build_array)),
    build(function!(nullable "json_build_object", [] -> JSON, build_object)),
    build(function!("json_build_object", variadic [ANY] -> JSON, build_object)),
    build(function!(nullable "jsonb_build_object", [] -> JSONB, build_object)),
    build(function!("jsonb_build_object", variadic [ANY] -> JSONB, build_object)),
    function!("json_object", [TEXT_ARRAY] -> JSON, object),
    function!("json_object", [TEXT_ARRAY, TEXT_ARRAY] -> JSON, object),
    function!("jsonb_object", [TEXT_ARRAY] -> JSONB, object),
    function!("jsonb_object", [TEXT_ARRAY, TEXT_ARRAY] -> JSONB, object),
];
