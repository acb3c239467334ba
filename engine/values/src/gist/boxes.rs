//! The operator classes whose bounds are boxes: geometric types in two dimensions, and numbers and times in one.

use super::{Bounds, BoundsDistance, BoundsTest, GistClass, Norm, Operation};
use crate::geometry::EPSILON;
use crate::{Datum, Shape, SqlType, oids};

const UNLIMITED: [f64; 2] = [f64::INFINITY, f64::NEG_INFINITY];

/// Returns the extents of a shape's bounding box, widened by `margin`. A line has none.
fn shape_extents(value: &Datum, margin: f64) -> Option<[[f64; 2]; 2]> {
    let [high, low] = value.downcast::<Shape>()?.bounds()?;
    Some([[low.x - margin, high.x + margin], [low.y - margin, high.y + margin]])
}

fn shape_test(query: &Operation<'_>) -> BoundsTest {
    let Some([x, y]) = shape_extents(query.operand, 2.0 * EPSILON) else { return BoundsTest::Always };
    let not_after = |[_, high]: [f64; 2]| [high, f64::NEG_INFINITY];
    let not_before = |[low, _]: [f64; 2]| [f64::INFINITY, low];
    BoundsTest::Box(match query.operator {
        "<<" | "&<" => vec![not_after(x)],
        ">>" | "&>" => vec![not_before(x)],
        "<<|" | "&<|" | "<^" => vec![UNLIMITED, not_after(y)],
        "|>>" | "|&>" | ">^" => vec![UNLIMITED, not_before(y)],
        _ => vec![[x[1], x[0]], [y[1], y[0]]],
    })
}

pub(super) static SHAPES: GistClass = GistClass {
    operators: &["&&", "@>", "<@", "~=", "<<", "&<", ">>", "&>", "<<|", "&<|", "|>>", "|&>", "<^", ">^"],
    distance_operators: &["<->"],
    bounds: |value, _| shape_extents(value, 0.0).map_or(Bounds::UNKNOWN, |extents| Bounds::of_box(&extents)),
    test: shape_test,
    distance: |query| {
        BoundsDistance::Box(
            shape_extents(query.operand, 2.0 * EPSILON).map(Vec::from).unwrap_or_default(),
            Norm::Euclidean,
        )
    },
};

pub(super) fn is_number(ty: SqlType) -> bool {
    use oids::{DATE, FLOAT4, FLOAT8, INT2, INT4, INT8, INTERVAL, MONEY, OID, TIME, TIMESTAMP, TIMESTAMPTZ};
    [INT2, INT4, INT8, OID, FLOAT4, FLOAT8, MONEY, DATE, TIME, TIMESTAMP, TIMESTAMPTZ, INTERVAL]
        .contains(&ty.oid)
}

impl Datum {
    /// Maps a number, a time or an interval to a double, preserving `<=`. NULL, NaN and other values are infinite.
    #[must_use]
    pub fn magnitude(&self) -> f64 {
        match self {
            Datum::Float4(n) => f64::from(*n).min(f64::INFINITY),
            Datum::Float8(n) => n.min(f64::INFINITY),
            Datum::Date(n) => f64::from(*n),
            Datum::Money(n) | Datum::Time(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) => *n as f64,
            Datum::Interval(interval) => interval.total_micros() as f64,
            other => other.as_i64().map_or(f64::INFINITY, |n| n as f64),
        }
    }
}

pub(super) static NUMBERS: GistClass = GistClass {
    operators: &["=", "<", "<=", ">", ">="],
    distance_operators: &["<->"],
    bounds: |value, _| Bounds::of_box(&[[value.magnitude(); 2]]),
    test: |query| {
        let unless = |symbol, otherwise| {
            if query.operator.starts_with(symbol) { otherwise } else { query.operand.magnitude() }
        };
        BoundsTest::Box(vec![[unless('>', f64::INFINITY), unless('<', f64::NEG_INFINITY)]])
    },
    distance: |query| {
        // A large integer is rounded on both sides of the subtraction.
        let (value, margin) =
            (query.operand.magnitude(), query.operand.magnitude().abs() * 4.0 * f64::EPSILON);
        BoundsDistance::Box(vec![[value - margin, value + margin]], Norm::Taxicab)
    },
};
