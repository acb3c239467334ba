//! The GiST operator class of `cube`. It bounds the first dimensions of each cube.

use super::Cube;
use crate::gist::{Bounds, BoundsDistance, BoundsTest, GistClass, Norm, Operation};

fn extents(cube: &Cube) -> Vec<[f64; 2]> {
    (0..cube.0.len()).map(|n| cube.extent(n)).collect()
}

fn test(query: &Operation<'_>) -> BoundsTest {
    match (query.operand.downcast().map(extents), query.operator) {
        (None, _) => BoundsTest::Always,
        (Some(extents), "@>" | "=") => BoundsTest::Box(extents),
        (Some(extents), _) => BoundsTest::Box(extents.into_iter().map(|[low, high]| [high, low]).collect()),
    }
}

fn distance(query: &Operation<'_>) -> BoundsDistance {
    if let Some(n) = query.operand.as_i64() {
        let dimension = (n.unsigned_abs().saturating_sub(1) / 2) as usize;
        return BoundsDistance::Coordinate { dimension, is_negated: n < 0 };
    }
    let norm = match query.operator {
        "<#>" => Norm::Taxicab,
        "<=>" => Norm::Chebyshev,
        _ => Norm::Euclidean,
    };
    BoundsDistance::Box(query.operand.downcast().map(extents).unwrap_or_default(), norm)
}

pub(super) static CUBES: GistClass = GistClass {
    operators: &["&&", "@>", "<@", "="],
    distance_operators: &["<->", "<#>", "<=>", "~>"],
    bounds: |value, _| value.downcast().map_or(Bounds::UNKNOWN, |cube| Bounds::of_box(&extents(cube))),
    test,
    distance,
};
