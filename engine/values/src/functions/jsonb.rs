//! Functions and operators that exist for jsonb but not for json.

use std::borrow::Cow;

use super::{Function, ScalarBody};
use crate::json::{Change, Json, Jsonb, Node, Step, concatenated, contains, pretty, set_path};
use crate::{Datum, SqlError, SqlResult, function, sqlstate};

fn json(datum: &Datum) -> SqlResult<Json<'_>> {
    match datum {
        Datum::Jsonb(json) => Ok(json.root()),
        _ => Err(SqlError::internal("jsonb function called with a non-jsonb argument")),
    }
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn made(json: SqlResult<Jsonb>) -> SqlResult<Datum> {
    json.map(Datum::Jsonb)
}

/// Converts a text array argument to path steps.
fn steps(datum: &Datum) -> SqlResult<Vec<Step<'_>>> {
    match datum.as_array() {
        Some(path) if path.dims.len() > 1 => {
            Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts"))
        }
        Some(path) => Ok(path.items.iter().map(Datum::as_str).collect()),
        None => Ok(Vec::new()),
    }
}

fn change(a: &[Datum], change: Change<'_>) -> SqlResult<Datum> {
    made(set_path(json(&a[0])?, &steps(&a[1])?, change))
}

fn replace(a: &[Datum]) -> SqlResult<Datum> {
    change(a, Change::Replace { by: json(&a[2])?, or_create: a.get(3).is_none_or(Datum::is_true) })
}

fn insert(a: &[Datum]) -> SqlResult<Datum> {
    change(a, Change::Insert { new: json(&a[2])?, behind: a.get(3).is_some_and(Datum::is_true) })
}

/// Implements `jsonb_set_lax`, where `null_value_treatment` decides what a NULL new value means.
fn replace_lax(a: &[Datum]) -> SqlResult<Datum> {
    if [Some(&a[0]), Some(&a[1]), a.get(3)].into_iter().flatten().any(Datum::is_null) {
        return Ok(Datum::Null);
    }
    if !a[2].is_null() {
        return replace(&a[..a.len().min(4)]);
    }
    match a.get(4).map_or(Some("use_json_null"), Datum::as_str) {
        Some("use_json_null") => {
            change(a, Change::Replace { by: Json::Null, or_create: a.get(3).is_none_or(Datum::is_true) })
        }
        Some("delete_key") => change(a, Change::Delete),
        Some("return_target") => Ok(a[0].clone()),
        Some("raise_exception") => {
            let detail = "Exception was raised because null_value_treatment is \"raise_exception\".";
            let hint = "To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.";
            Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, "JSON value must not be null")
                .detail(detail)
                .hint(hint))
        }
        _ => Err(invalid(
            "null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or \"raise_exception\"",
        )),
    }
}

/// Implements `jsonb - text` and `jsonb - text[]`: removes the matching object keys or string array elements.
fn without_names(a: &[Datum], names: &[&str]) -> SqlResult<Datum> {
    made(match json(&a[0])? {
        Json::Object(members) => {
            let kept = members.iter().filter(|(key, _)| !names.contains(key));
            let mut nodes = Vec::with_capacity(members.len());
            nodes.extend(kept.map(|(key, value)| (Cow::Borrowed(key), Node::from(value))));
            Node::Object(nodes).encode()
        }
        Json::Array(items) => {
            let kept =
                items.iter().filter(|item| !matches!(item, Json::String(text) if names.contains(text)));
            Node::Array(kept.map(Node::from).collect()).encode()
        }
        _ => Err(invalid("cannot delete from scalar")),
    })
}

fn without_element(a: &[Datum]) -> SqlResult<Datum> {
    match json(&a[0])? {
        Json::Object(_) => Err(invalid("cannot delete from object using integer index")),
        Json::Array(items) => {
            let n = a[1].as_i64().unwrap_or_default();
            let place = usize::try_from(if n < 0 { n + items.len() as i64 } else { n });
            let kept = items.iter().enumerate().filter(|(n, _)| Ok(*n) != place);
            made(Node::Array(kept.map(|(_, item)| item.into()).collect()).encode())
        }
        _ => Err(invalid("cannot delete from scalar")),
    }
}

/// Implements `?`: whether the string is an object key, an array element, or the scalar itself.
pub(super) fn has(json: Json<'_>, name: &str) -> bool {
    let is_it = |json: Json<'_>| matches!(json, Json::String(text) if text == name);
    match json {
        Json::Object(members) => members.get(name).is_some(),
        Json::Array(items) => items.iter().any(is_it),
        scalar => is_it(scalar),
    }
}

pub(super) fn has_any(json: Json<'_>, keys: &Datum) -> bool {
    names(keys).any(|name| has(json, name))
}

pub(super) fn has_all(json: Json<'_>, keys: &Datum) -> bool {
    names(keys).all(|name| has(json, name))
}

fn names(datum: &Datum) -> impl Iterator<Item = &str> {
    datum.as_array().into_iter().flat_map(|array| array.items.iter().filter_map(Datum::as_str))
}

fn truth(is_so: bool) -> SqlResult<Datum> {
    Ok(Datum::Bool(is_so))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("@>", [JSONB, JSONB] -> BOOL, |_, a| truth(contains(json(&a[0])?, json(&a[1])?))),
    function!("<@", [JSONB, JSONB] -> BOOL, |_, a| truth(contains(json(&a[1])?, json(&a[0])?))),
    function!("jsonb_contains", [JSONB, JSONB] -> BOOL, |_, a| truth(contains(json(&a[0])?, json(&a[1])?))),
    function!("jsonb_contained", [JSONB, JSONB] -> BOOL, |_, a| truth(contains(json(&a[1])?, json(&a[0])?))),
    function!("?", [JSONB, TEXT] -> BOOL, |_, a| truth(has(json(&a[0])?, a[1].as_str().unwrap_or_default()))),
    function!("jsonb_exists", [JSONB, TEXT] -> BOOL, |_, a| truth(has(json(&a[0])?, a[1].as_str().unwrap_or_default()))),
    function!("?|", [JSONB, TEXT_ARRAY] -> BOOL, |_, a| truth(has_any(json(&a[0])?, &a[1]))),
    function!("?&", [JSONB, TEXT_ARRAY] -> BOOL, |_, a| truth(has_all(json(&a[0])?, &a[1]))),
    function!("_jsonb_unless_null", [JSONB] -> JSONB, |_, a| {
        Ok(if matches!(json(&a[0])?, Json::Null) { Datum::Null } else { a[0].clone() })
    }),
    function!("||", [JSONB, JSONB] -> JSONB, |_, a| made(concatenated(json(&a[0])?, json(&a[1])?))),
    function!("jsonb_concat", [JSONB, JSONB] -> JSONB, |_, a| made(concatenated(json(&a[0])?, json(&a[1])?))),
    function!("-", [JSONB, TEXT] -> JSONB, |_, a| without_names(a, &[a[1].as_str().unwrap_or_default()])),
    function!("-", [JSONB, TEXT_ARRAY] -> JSONB, |_, a| without_names(a, &steps(&a[1])?.into_iter().flatten().collect::<Vec<_>>())),
    function!("-", [JSONB, INT4] -> JSONB, |_, a| without_element(a)),
    function!("#-", [JSONB, TEXT_ARRAY] -> JSONB, |_, a| change(a, Change::Delete)),
    function!("jsonb_delete_path", [JSONB, TEXT_ARRAY] -> JSONB, |_, a| change(a, Change::Delete)),
    function!("jsonb_set", [JSONB, TEXT_ARRAY, JSONB] -> JSONB, |_, a| replace(a)),
    function!("jsonb_set", [JSONB, TEXT_ARRAY, JSONB, BOOL] -> JSONB, |_, a| replace(a)),
    function!(nullable "jsonb_set_lax", [JSONB, TEXT_ARRAY, JSONB] -> JSONB, |_, a| replace_lax(a)),
    function!(nullable "jsonb_set_lax", [JSONB, TEXT_ARRAY, JSONB, BOOL] -> JSONB, |_, a| replace_lax(a)),
    function!(nullable "jsonb_set_lax", [JSONB, TEXT_ARRAY, JSONB, BOOL, TEXT] -> JSONB, |_, a| replace_lax(a)),
    function!("jsonb_insert", [JSONB, TEXT_ARRAY, JSONB] -> JSONB, |_, a| insert(a)),
    function!("jsonb_insert", [JSONB, TEXT_ARRAY, JSONB, BOOL] -> JSONB, |_, a| insert(a)),
    function!("jsonb_pretty", [JSONB] -> TEXT, |_, a| {
        let mut text = String::new();
        pretty(json(&a[0])?, 0, &mut text);
        Ok(Datum::text(text))
    }),
];
