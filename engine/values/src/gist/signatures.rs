//! The operator classes whose bounds are signatures: one bit for each of the keys that a GIN index would store.

use super::{Bounds, BoundsDistance, BoundsTest, GistClass, Operation};
use crate::inverted::{GinOperatorClass, GinStrategy, KeyCondition, name_key};
use crate::{Datum, hstore};

/// The size of a signature in bytes, for short values and for documents.
const SHORT: usize = 32;
const LONG: usize = 124;

/// Returns the byte and the bit of a key in a signature of `len` bytes.
#[inline]
fn position(key: u64, len: usize) -> (usize, u8) {
    ((((key >> 32) * len as u64) >> 32) as usize, 1 << (key & 7))
}

#[inline]
pub(super) fn has_key(signature: &[u8], key: u64) -> bool {
    let (byte, bit) = position(key, signature.len());
    signature.get(byte).is_none_or(|bits| bits & bit != 0)
}

fn signature(keys: &[u64], len: usize) -> Bounds {
    let mut bits = vec![0; len];
    keys.iter().map(|key| position(*key, len)).for_each(|(byte, bit)| bits[byte] |= bit);
    Bounds::signature(bits, keys.len())
}

fn keys(class: GinOperatorClass, value: &Datum) -> Vec<u64> {
    let mut keys = Vec::new();
    class.extract_keys(value, &mut keys);
    keys
}

fn key_test(class: GinOperatorClass, query: &Operation<'_>) -> BoundsTest {
    let strategy = GinStrategy::from_symbol(query.operator);
    strategy
        .map_or(BoundsTest::Always, |strategy| BoundsTest::Keys(class.extract_query(strategy, query.operand)))
}

fn trigram_distance(query: &Operation<'_>) -> BoundsDistance {
    BoundsDistance::Trigrams {
        keys: keys(GinOperatorClass::Trigrams, query.operand),
        is_to_whole: matches!(query.operator, "%" | "<->"),
    }
}

pub(super) static TRIGRAMS: GistClass = GistClass {
    operators: &["%", "%>", "%>>", "~~", "~~*", "~", "~*"],
    distance_operators: &["<->", "<->>", "<->>>"],
    bounds: |value, _| signature(&keys(GinOperatorClass::Trigrams, value), SHORT),
    test: |query| match query.operator {
        "~~" | "~~*" | "~" | "~*" => key_test(GinOperatorClass::Trigrams, query),
        _ => BoundsTest::Within(trigram_distance(query), 1.0 - query.threshold),
    },
    distance: trigram_distance,
};

pub(super) static LEXEMES: GistClass = GistClass {
    operators: &["@@"],
    bounds: |value, _| signature(&keys(GinOperatorClass::Lexemes, value), LONG),
    test: |query| key_test(GinOperatorClass::Lexemes, query),
    ..GistClass::UNORDERED
};

pub(crate) static ARRAYS: GistClass = GistClass {
    operators: &["&&", "@>", "<@", "=", "@@"],
    bounds: |value, _| signature(&keys(GinOperatorClass::Array, value), LONG),
    test: |query| key_test(GinOperatorClass::Array, query),
    ..GistClass::UNORDERED
};

/// Returns the index keys of an hstore's keys and values.
fn hstore_keys(value: &Datum) -> Vec<u64> {
    let pairs = hstore::parse(value.as_str().unwrap_or_default()).unwrap_or_default();
    pairs
        .iter()
        .flat_map(|(key, value)| std::iter::once(key).chain(value))
        .map(|text| name_key(text))
        .collect()
}

pub(super) static HSTORE_KEYS: GistClass = GistClass {
    operators: &["@>", "?", "?|", "?&"],
    bounds: |value, _| signature(&hstore_keys(value), SHORT),
    test: |query| match query.operator {
        "@>" => {
            BoundsTest::Keys(KeyCondition::all(hstore_keys(query.operand).into_iter().map(KeyCondition::Key)))
        }
        // These operators take the same operands as those of jsonb.
        _ => key_test(GinOperatorClass::Document, query),
    },
    ..GistClass::UNORDERED
};
