//! The operator classes whose bounds are intervals of index keys.

use super::{Bounds, BoundsTest, GistClass, Operation};
use crate::key::{KeyOrder, encode};
use crate::{Datum, Inet, Range, SqlType};

fn key(value: &Datum, ty: SqlType) -> Vec<u8> {
    let mut key = Vec::new();
    encode(value, ty, KeyOrder::default(), &mut key);
    key
}

/// Returns the keys of the lowest and highest bound of a range, a multirange or an element. Returns `None` for an empty one.
fn range_ends(value: &Datum, element: SqlType) -> Option<[Vec<u8>; 2]> {
    let ranges: &[Range] = match value {
        Datum::Range(range) => range.parts(),
        Datum::Multirange(ranges) => ranges.ranges(),
        _ => return Some([key(value, element), key(value, element)]),
    };
    let (lower, upper) = (&ranges.first()?.bounds.as_ref()?.0, &ranges.last()?.bounds.as_ref()?.1);
    let end = |value: &Option<Datum>, infinite: u8| {
        value.as_ref().map_or_else(|| vec![infinite], |value| key(value, element))
    };
    Some([end(&lower.value, 0), end(&upper.value, u8::MAX)])
}

fn element_type(ty: SqlType) -> SqlType {
    ty.range_family().map_or(ty, |(.., element)| element)
}

fn range_test(query: &Operation<'_>) -> BoundsTest {
    let Some([low, high]) = range_ends(query.operand, element_type(query.ty)) else {
        return if query.operator == "@>" { BoundsTest::Always } else { BoundsTest::HasEmpty };
    };
    let (low, high) = (Some(&low[..]), Some(&high[..]));
    match query.operator {
        "@>" | "=" => BoundsTest::interval(low, high),
        "<@" => BoundsTest::Any(vec![BoundsTest::interval(high, low), BoundsTest::HasEmpty]),
        "<<" => BoundsTest::interval(low, None),
        "&<" => BoundsTest::interval(high, None),
        ">>" => BoundsTest::interval(None, high),
        "&>" => BoundsTest::interval(None, low),
        _ => BoundsTest::interval(high, low),
    }
}

pub(super) static RANGES: GistClass = GistClass {
    operators: &["&&", "@>", "<@", "=", "<<", ">>", "&<", "&>", "-|-"],
    bounds: |value, ty| match range_ends(value, element_type(ty)) {
        Some([low, high]) => Bounds::interval(&low, &high).in_group(u8::from(high == [u8::MAX])),
        None => Bounds::EMPTY,
    },
    test: range_test,
    ..GistClass::UNORDERED
};

/// Returns the first and last address of a network, each after its family.
fn network_ends(inet: Inet) -> [Vec<u8>; 2] {
    [inet.network(), inet.broadcast()].map(|address| [&[inet.family() as u8], address.bytes()].concat())
}

pub(super) static NETWORKS: GistClass = GistClass {
    operators: &["&&", "<<", "<<=", ">>", ">>=", "="],
    bounds: |value, _| match value {
        Datum::Inet(inet) => {
            let [first, last] = network_ends(*inet);
            Bounds::interval(&first, &last)
        }
        _ => Bounds::UNKNOWN,
    },
    test: |query| {
        let Datum::Inet(inet) = query.operand else { return BoundsTest::Always };
        let [first, last] = network_ends(*inet);
        match query.operator {
            ">>" | ">>=" | "=" => BoundsTest::interval(Some(&first), Some(&last)),
            _ => BoundsTest::interval(Some(&last), Some(&first)),
        }
    },
    ..GistClass::UNORDERED
};

/// The class of all other types that have an order.
pub(super) static ORDERED: GistClass = GistClass {
    operators: &["=", "<", "<=", ">", ">="],
    bounds: |value, ty| {
        let key = key(value, ty);
        Bounds::interval(&key, &key)
    },
    test: |query| {
        let key = key(query.operand, query.ty);
        let unless = |symbol| (!query.operator.starts_with(symbol)).then_some(&key[..]);
        BoundsTest::interval(unless('>'), unless('<'))
    },
    ..GistClass::UNORDERED
};
