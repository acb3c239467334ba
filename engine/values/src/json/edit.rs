//! jsonb modification: changes at a path (`setPath`), concatenation and null stripping.

use super::document::text_without_nulls;
use super::{Document, Json, Jsonb, Node};
use crate::{Datum, SqlError, SqlResult, sqlstate};

/// The operation to apply at the end of a path.
#[derive(Clone, Copy)]
pub(crate) enum Change<'a> {
    /// Replaces the existing value. With `or_create`, also adds a missing member or element.
    Replace { by: Json<'a>, or_create: bool },
    /// Inserts an array element before the target, or after it if `behind` is set. In an object, adds a new member.
    Insert { new: Json<'a>, behind: bool },
    /// Removes the target.
    Delete,
}

impl<'a> Change<'a> {
    /// Returns the value to add if the target does not exist.
    fn created(self) -> Option<Json<'a>> {
        match self {
            Change::Replace { by, or_create: true } => Some(by),
            Change::Insert { new, .. } => Some(new),
            _ => None,
        }
    }
}

/// One step of a path. `None` is a NULL path element.
pub(crate) type Step<'p> = Option<&'p str>;

/// Returns a copy of `json` with `change` applied at `path`.
pub(crate) fn set_path(json: Json<'_>, path: &[Step<'_>], change: Change<'_>) -> SqlResult<Jsonb> {
    if !json.is_container() {
        let what = if matches!(change, Change::Delete) { "delete" } else { "set" };
        return Err(invalid(format!("cannot {what} path in scalar")));
    }
    at(json, path, 0, change)?.encode()
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// Parses a path step as an array index.
pub(super) fn index(step: &str, level: usize) -> SqlResult<i32> {
    step.trim_start().parse().map_err(|_| {
        let message = format!("path element at position {} is not an integer: \"{step}\"", level + 1);
        SqlError::new(sqlstate::INVALID_TEXT, message)
    })
}

fn at<'a>(json: Json<'a>, path: &[Step<'_>], level: usize, change: Change<'a>) -> SqlResult<Node<'a>> {
    let Some(step) = path.get(level).filter(|_| json.is_container()) else { return Ok(json.into()) };
    let null = || {
        let message = format!("path element at position {} is null", level + 1);
        SqlError::new(sqlstate::NULL_NOT_ALLOWED, message)
    };
    let (step, is_last) = (step.ok_or_else(null)?, level + 1 == path.len());
    match json {
        Json::Object(members) => {
            let mut kept = Vec::with_capacity(members.len() + 1);
            let mut is_there = false;
            for (key, value) in members.iter() {
                let is_meant = key == step;
                is_there |= is_meant;
                let value = match change {
                    _ if !is_meant => value.into(),
                    _ if !is_last => at(value, path, level + 1, change)?,
                    Change::Replace { by, .. } => by.into(),
                    Change::Delete => continue,
                    Change::Insert { .. } => {
                        let hint = "Try using the function jsonb_set to replace key value.";
                        return Err(invalid("cannot replace existing key").hint(hint));
                    }
                };
                kept.push((key.into(), value));
            }
            if let (true, false, Some(new)) = (is_last, is_there, change.created()) {
                kept.push((step.to_owned().into(), new.into()));
            }
            Ok(Node::Object(kept))
        }
        Json::Array(items) => {
            let n = index(step, level)?;
            let len = items.len() as i64;
            let place = if n < 0 { i64::from(n) + len } else { i64::from(n) };
            let mut kept: Vec<Node<'a>> = items.iter().map(Node::from).collect();
            match usize::try_from(place).ok().filter(|place| *place < kept.len()) {
                Some(place) if !is_last => {
                    if let Some(item) = items.get(place) {
                        kept[place] = at(item, path, level + 1, change)?;
                    }
                }
                Some(place) => match change {
                    Change::Replace { by, .. } => kept[place] = by.into(),
                    Change::Insert { new, behind } => kept.insert(place + usize::from(behind), new.into()),
                    Change::Delete => drop(kept.remove(place)),
                },
                // An out-of-range index prepends if it is negative, and appends otherwise.
                None if is_last => {
                    let end = if place < 0 { 0 } else { kept.len() };
                    if let Some(new) = change.created() {
                        kept.insert(end, new.into());
                    }
                }
                None => {}
            }
            Ok(Node::Array(kept))
        }
        scalar => Ok(scalar.into()),
    }
}

/// Implements `a || b`: merges two objects, or otherwise concatenates as arrays, treating a non-array as a one-element array.
pub(crate) fn concatenated(a: Json<'_>, b: Json<'_>) -> SqlResult<Jsonb> {
    if let (Json::Object(a), Json::Object(b)) = (a, b) {
        let members = a.iter().chain(b.iter()).map(|(key, value)| (key.into(), value.into()));
        return Node::Object(members.collect()).encode();
    }
    let mut all = Vec::new();
    for side in [a, b] {
        match side {
            Json::Array(items) => all.extend(items.iter().map(Node::from)),
            one => all.push(one.into()),
        }
    }
    Node::Array(all).encode()
}

/// Implements `json_strip_nulls` and `jsonb_strip_nulls`.
pub(crate) fn without_nulls(document: Document<'_>, in_arrays: bool) -> SqlResult<Datum> {
    match document {
        Document::JsonText(text) => text_without_nulls(text, in_arrays).map(Datum::text),
        Document::Encoded(json) => stripped(json, in_arrays).encode().map(Datum::Jsonb),
    }
}

fn stripped(json: Json<'_>, in_arrays: bool) -> Node<'_> {
    match json {
        Json::Array(items) => {
            let there = items.iter().filter(|item| !(in_arrays && matches!(item, Json::Null)));
            Node::Array(there.map(|item| stripped(item, in_arrays)).collect())
        }
        Json::Object(members) => {
            let there = members.iter().filter(|(_, value)| !matches!(value, Json::Null));
            Node::Object(there.map(|(key, value)| (key.into(), stripped(value, in_arrays))).collect())
        }
        scalar => scalar.into(),
    }
}
