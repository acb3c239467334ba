//! The GiST operator class of `ltree` and its arrays. A path is bounded by the interval that its descendants occupy in sort order.

use super::path::Path;
use super::pattern::PathPattern;
use crate::Datum;
use crate::gist::{Bounds, BoundsTest, GistClass};

/// Returns the first and last possible descendant of a path, as sort bytes.
fn subtree(path: &Path) -> (Vec<u8>, Vec<u8>) {
    let first: Vec<u8> = path.sort_bytes().collect();
    let last = [&first[..], if first.is_empty() { &[0xff] } else { &[2] }].concat();
    (first, last)
}

fn overlapping(path: &Path) -> BoundsTest {
    let (first, last) = subtree(path);
    BoundsTest::interval(Some(&last), Some(&first))
}

fn bounds(value: &Datum) -> Bounds {
    let values = value.as_array().map_or(std::slice::from_ref(value), |array| &array.items);
    let subtrees = || values.iter().filter_map(Datum::downcast).map(subtree);
    match (subtrees().map(|(first, _)| first).min(), subtrees().map(|(_, last)| last).max()) {
        (Some(first), Some(last)) => Bounds::interval(&first, &last),
        _ => Bounds::EMPTY,
    }
}

fn test(operator: &str, operand: &Datum) -> BoundsTest {
    if let Some(patterns) = operand.as_array().filter(|_| operator == "?") {
        return BoundsTest::Any(patterns.items.iter().map(|pattern| test("~", pattern)).collect());
    }
    if let Some(pattern) = operand.downcast::<PathPattern>() {
        return pattern.fixed_prefix().map_or(BoundsTest::Always, |prefix| overlapping(&prefix));
    }
    let Some(path) = operand.downcast::<Path>() else { return BoundsTest::Always };
    let (first, last) = subtree(path);
    match operator {
        "@>" | "=" => BoundsTest::interval(Some(&first), Some(&last)),
        "<" | "<=" => BoundsTest::interval(Some(&first), None),
        ">" | ">=" => BoundsTest::interval(None, Some(&first)),
        _ => overlapping(path),
    }
}

pub(super) static PATHS: GistClass = GistClass {
    operators: &["@>", "<@", "~", "?", "=", "<", "<=", ">", ">="],
    bounds: |value, _| bounds(value),
    test: |query| test(query.operator, query.operand),
    ..GistClass::UNORDERED
};
