//! jsonb ordering (`compareJsonbContainers`) and containment (`JsonbDeepContains`).

use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::{Elements, Json, Number};
use crate::TextOrder;
use crate::key::encode_numeric;

/// If more than this many scalars are looked up in an array, its elements are first put into a sorted set.
const LINEAR_SEARCH_MAX: usize = 16;

/// Returns the sort rank of a JSON type: object > array > boolean > number > string > null.
fn rank(json: Json<'_>) -> u8 {
    match json {
        Json::Null => 1,
        Json::String(_) => 2,
        Json::Number(_) => 3,
        Json::Bool(_) => 4,
        Json::Array(_) => 5,
        Json::Object(_) => 6,
    }
}

/// Whether the value is an empty array, which at the top level sorts before everything else.
fn is_least(json: Json<'_>) -> bool {
    matches!(json, Json::Array(items) if items.len() == 0)
}

/// Compares two jsonb values. Strings and keys are compared with the collation order given in `text`.
pub(crate) fn compare(a: Json<'_>, b: Json<'_>, text: TextOrder) -> Ordering {
    is_least(b).cmp(&is_least(a)).then_with(|| compare_inner(a, b, text))
}

fn compare_inner(a: Json<'_>, b: Json<'_>, text: TextOrder) -> Ordering {
    sextant_resources::checkpoint();
    match (a, b) {
        (Json::String(a), Json::String(b)) => text.compare(a, b),
        (Json::Number(a), Json::Number(b)) => compare_numbers(a, b),
        (Json::Bool(a), Json::Bool(b)) => a.cmp(&b),
        (Json::Array(a), Json::Array(b)) => a.len().cmp(&b.len()).then_with(|| {
            let pairs = a.iter().zip(b.iter());
            pairs
                .map(|(a, b)| compare_inner(a, b, text))
                .find(|order| order.is_ne())
                .unwrap_or(Ordering::Equal)
        }),
        (Json::Object(a), Json::Object(b)) => a.len().cmp(&b.len()).then_with(|| {
            let pairs = a.iter().zip(b.iter());
            let compare = |((a, x), (b, y)): ((&str, _), (&str, _))| {
                text.compare(a, b).then_with(|| compare_inner(x, y, text))
            };
            pairs.map(compare).find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
        }),
        _ => rank(a).cmp(&rank(b)),
    }
}

fn are_equal(a: Json<'_>, b: Json<'_>) -> bool {
    compare_inner(a, b, TextOrder::BYTES).is_eq()
}

pub(crate) fn compare_numbers(a: Number<'_>, b: Number<'_>) -> Ordering {
    match (a, b) {
        (Number::Integer(a), Number::Integer(b)) => a.cmp(&b),
        _ => a.numeric().compare(&b.numeric()),
    }
}

/// Appends a sort key whose byte order matches [`compare`].
pub(crate) fn encode_key(json: Json<'_>, text: TextOrder, out: &mut Vec<u8>) {
    if is_least(json) {
        out.push(0);
    } else {
        encode_inner(json, text, out);
    }
}

fn encode_inner(json: Json<'_>, text: TextOrder, out: &mut Vec<u8>) {
    out.push(rank(json));
    match json {
        Json::Null => {}
        Json::Bool(b) => out.push(u8::from(b)),
        Json::Number(n) => encode_numeric(&n.numeric(), out),
        Json::String(string) => text.encode(string, out),
        Json::Array(items) => {
            out.extend_from_slice(&(items.len() as u32).to_be_bytes());
            items.iter().for_each(|item| encode_inner(item, text, out));
        }
        Json::Object(members) => {
            out.extend_from_slice(&(members.len() as u32).to_be_bytes());
            for (key, value) in members.iter() {
                text.encode(key, out);
                encode_inner(value, text, out);
            }
        }
    }
}

/// Implements `whole @> part`. As a special case, a top-level array contains its scalar elements.
pub(crate) fn contains(whole: Json<'_>, part: Json<'_>) -> bool {
    match whole {
        Json::Array(items) if !part.is_container() => {
            items.iter().any(|item| !item.is_container() && are_equal(item, part))
        }
        _ => contains_inner(whole, part),
    }
}

fn scalars(items: Elements<'_>) -> impl Iterator<Item = Json<'_>> {
    items.iter().filter(|item| !item.is_container())
}

fn contains_inner(whole: Json<'_>, part: Json<'_>) -> bool {
    sextant_resources::checkpoint();
    match (whole, part) {
        (Json::String(whole), Json::String(part)) => whole == part,
        (Json::Object(whole), Json::Object(part)) => whole.covers(part, contains_inner),
        (Json::Array(whole), Json::Array(part)) => {
            let key = |json: Json<'_>| {
                let mut key = Vec::new();
                encode_inner(json, TextOrder::BYTES, &mut key);
                key
            };
            let has_many = part.len() > LINEAR_SEARCH_MAX && scalars(part).nth(LINEAR_SEARCH_MAX).is_some();
            let known: Option<BTreeSet<Vec<u8>>> = has_many.then(|| scalars(whole).map(key).collect());
            part.iter().all(|item| match &known {
                Some(known) if !item.is_container() => known.contains(&key(item)),
                _ => whole.iter().any(|own| contains_inner(own, item)),
            })
        }
        _ => !whole.is_container() && !part.is_container() && are_equal(whole, part),
    }
}

#[cfg(test)]
mod tests {
    use super::super::Node;
    use super::*;

    #[test]
    fn order_is_that_of_postgresql_also_as_bytes() {
        let ascending = [
            "[]",
            "null",
            "\"\"",
            "\"a\"",
            "\"b\"",
            "-1.5",
            "0",
            "1",
            "1.5",
            "10",
            "12345678901234567890",
            "false",
            "true",
            "[null]",
            "[1]",
            "[[]]",
            "[{}]",
            "[1, 1]",
            "[1, 2]",
            "{}",
            "{\"a\": 1}",
            "{\"a\": 2}",
            "{\"b\": 1}",
            "{\"a\": 1, \"b\": 1}",
        ];
        let values: Vec<_> = ascending.iter().map(|text| Node::parse(text).unwrap()).collect();
        let key = |json| {
            let mut key = Vec::new();
            encode_key(json, TextOrder::BYTES, &mut key);
            key
        };
        for (m, a) in values.iter().enumerate() {
            for (n, b) in values.iter().enumerate() {
                assert_eq!(compare(a.root(), b.root(), TextOrder::BYTES), m.cmp(&n), "{a:?} {b:?}");
                assert_eq!(key(a.root()).cmp(&key(b.root())), m.cmp(&n), "{a:?} {b:?}");
            }
        }
        let (a, b) = (Node::parse("1.0").unwrap(), Node::parse("1.00").unwrap());
        assert_eq!(
            (compare(a.root(), b.root(), TextOrder::BYTES), key(a.root())),
            (Ordering::Equal, key(b.root()))
        );
    }

    #[test]
    fn containment_looks_inside() {
        let is_in = |whole: &str, part: &str| {
            contains(Node::parse(whole).unwrap().root(), Node::parse(part).unwrap().root())
        };
        assert!(is_in(r#"{"a": [1, {"b": 2, "c": 3}], "d": 1}"#, r#"{"a": [{"b": 2}]}"#));
        assert!(is_in("[1, 2, [3]]", "[2, 2, [3]]"));
        assert!(is_in("[1, 2]", "1") && !is_in("1", "[1]") && !is_in("[[1]]", "[1]"));
        assert!(!is_in("[]", "{}") && is_in("[1]", "[]"));
        let many: Vec<String> = (0..40).map(|n| n.to_string()).collect();
        let many = format!("[{}]", many.join(", "));
        assert!(is_in(&many, &many) && !is_in(&many, &many.replace("39", "40")));
    }
}
