//! GIN keys for jsonb (`jsonb_ops` and `jsonb_path_ops`).

use super::{KeyKind, key};
use crate::json::{Json, Number};
use crate::key::encode_numeric;

/// Returns the index key for an object key or a string array element.
pub(crate) fn name_key(name: &str) -> u64 {
    key(0, KeyKind::Name, name.as_bytes())
}

/// Extends the path hash `behind` with one more object key.
pub(crate) fn path_key(behind: u64, name: &str) -> u64 {
    key(behind, KeyKind::Name, name.as_bytes())
}

/// Returns the index key for a JSON scalar under the path hash `behind`. Equal numbers have equal keys, however they are written.
pub(crate) fn scalar_key(behind: u64, scalar: Json<'_>) -> u64 {
    match scalar {
        Json::String(text) => key(behind, KeyKind::String, text.as_bytes()),
        Json::Bool(b) => key(behind, KeyKind::Bool, &[u8::from(b)]),
        Json::Number(Number::Integer(n)) => key(behind, KeyKind::Integer, &n.to_le_bytes()),
        Json::Number(number) => {
            let number = number.numeric();
            if let Some(n) = number.to_i64().filter(|n| number.compare(&(*n).into()).is_eq()) {
                return key(behind, KeyKind::Integer, &n.to_le_bytes());
            }
            let mut bytes = Vec::new();
            encode_numeric(&number, &mut bytes);
            key(behind, KeyKind::Number, &bytes)
        }
        Json::Null | Json::Array(_) | Json::Object(_) => key(behind, KeyKind::Null, &[]),
    }
}

/// Returns the index key for a scalar that is an array element or the whole document.
pub(crate) fn element_key(scalar: Json<'_>) -> u64 {
    match scalar {
        Json::String(text) => name_key(text),
        other => scalar_key(0, other),
    }
}

/// Appends the `jsonb_ops` keys: one for every object key and every scalar.
pub(super) fn keys(json: Json<'_>, out: &mut Vec<u64>) {
    match json {
        Json::Object(members) => {
            for (name, value) in members.iter() {
                out.push(name_key(name));
                if value.is_container() {
                    keys(value, out);
                } else {
                    out.push(scalar_key(0, value));
                }
            }
        }
        Json::Array(items) => items.iter().for_each(|item| keys(item, out)),
        scalar => out.push(element_key(scalar)),
    }
}

/// Appends the `jsonb_path_ops` keys: one for every scalar, hashed with its path.
pub(super) fn path_keys(json: Json<'_>, out: &mut Vec<u64>) {
    fn inner(behind: u64, json: Json<'_>, out: &mut Vec<u64>) {
        match json {
            Json::Object(members) => {
                members.iter().for_each(|(name, value)| inner(path_key(behind, name), value, out));
            }
            Json::Array(items) => items.iter().for_each(|item| inner(behind, item, out)),
            scalar => out.push(scalar_key(behind, scalar)),
        }
    }
    inner(0, json, out);
}
