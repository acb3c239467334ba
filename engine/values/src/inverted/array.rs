//! GIN keys for array elements (`array_ops`).

use super::{GinStrategy, KeyCondition, KeyKind, key};
use crate::key::{KeyOrder, encode};
use crate::{Array, Datum, SqlType};

fn item_key(item: &Datum, ty: SqlType, bytes: &mut Vec<u8>) -> u64 {
    if item.is_null() {
        return key(0, KeyKind::Null, &[]);
    }
    bytes.clear();
    encode(item, ty, KeyOrder::default(), bytes);
    key(0, KeyKind::Element, bytes)
}

pub(crate) fn integer_element_key(element: i32) -> u64 {
    item_key(&Datum::Int4(element), SqlType::INT4, &mut Vec::new())
}

/// Appends one key per element, or a special key for an empty array.
pub(super) fn keys(array: &Array, out: &mut Vec<u64>) {
    if array.items.is_empty() {
        out.push(key(0, KeyKind::Empty, &[]));
        return;
    }
    let mut bytes = Vec::new();
    out.extend(array.items.iter().map(|item| item_key(item, array.element, &mut bytes)));
}

pub(super) fn search(question: GinStrategy, asked: &Array) -> KeyCondition {
    let mut bytes = Vec::new();
    let mut keys = |items: &mut dyn Iterator<Item = &Datum>| -> Vec<KeyCondition> {
        items.map(|item| KeyCondition::Key(item_key(item, asked.element, &mut bytes))).collect()
    };
    let is_known = |item: &&Datum| !item.is_null();
    let empty = || KeyCondition::Key(key(0, KeyKind::Empty, &[]));
    match question {
        // NULL equals no element, so no array can contain it.
        GinStrategy::Contains if asked.items.iter().any(Datum::is_null) => KeyCondition::Nothing,
        GinStrategy::Contains => KeyCondition::all(keys(&mut asked.items.iter())),
        GinStrategy::IsContained => {
            let mut ways = keys(&mut asked.items.iter().filter(is_known));
            ways.push(empty());
            KeyCondition::any(ways)
        }
        GinStrategy::Overlaps => KeyCondition::any(keys(&mut asked.items.iter().filter(is_known))),
        GinStrategy::Equals if asked.items.is_empty() => empty(),
        GinStrategy::Equals => KeyCondition::all(keys(&mut asked.items.iter())),
        _ => KeyCondition::Everything,
    }
}
