//! Exact tests on segments, and the points where they meet.

use std::cmp::Ordering;

use crate::Coord;

/// The identity of a position in the plane.
pub(super) type Key = (u64, u64);

pub(super) fn key(at: Coord) -> Key {
    // Adding zero turns a negative zero into a positive one.
    ((at.x + 0.0).to_bits(), (at.y + 0.0).to_bits())
}

/// The identity of a segment in either direction.
pub(super) fn segment_key(a: Coord, b: Coord) -> (Key, Key) {
    (key(a).min(key(b)), key(a).max(key(b)))
}

/// Orders by X, and then by Y.
pub(super) fn by_position(a: &Coord, b: &Coord) -> Ordering {
    (a.x + 0.0).total_cmp(&(b.x + 0.0)).then((a.y + 0.0).total_cmp(&(b.y + 0.0)))
}

/// Returns 1 if `at` is to the left of the line from `a` to `b`, -1 if it is to the right, and 0 if it is on it.
pub(super) fn side(a: Coord, b: Coord, at: Coord) -> i8 {
    let plain = |at: Coord| robust::Coord { x: at.x, y: at.y };
    let area = robust::orient2d(plain(a), plain(b), plain(at));
    i8::from(area > 0.0) - i8::from(area < 0.0)
}

fn is_in_box(a: Coord, b: Coord, at: Coord) -> bool {
    a.x.min(b.x) <= at.x && at.x <= a.x.max(b.x) && a.y.min(b.y) <= at.y && at.y <= a.y.max(b.y)
}

pub(super) fn is_on_segment(a: Coord, b: Coord, at: Coord) -> bool {
    is_in_box(a, b, at) && side(a, b, at) == 0
}

/// Whether `at` is strictly to the left of the path from `before` through `corner` to `after`, as seen from the corner.
pub(super) fn is_left_of_corner([before, corner, after]: [Coord; 3], at: Coord) -> bool {
    let (first, second) = (side(before, corner, at) > 0, side(corner, after, at) > 0);
    if side(before, corner, after) > 0 { first && second } else { first || second }
}

/// How two segments meet.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Meeting {
    /// In an end of one of them.
    Touch(Coord),
    /// In a point within both.
    Cross,
    /// Along the stretch between two ends.
    Overlap(Coord, Coord),
}

/// Either segment may be a single point.
pub(super) fn meeting([a, b]: [Coord; 2], [c, d]: [Coord; 2]) -> Option<Meeting> {
    let (side_c, side_d) = (side(a, b, c), side(a, b, d));
    if side_c * side_d > 0 {
        return None;
    }
    let (side_a, side_b) = (side(c, d, a), side(c, d, b));
    if side_c * side_d < 0 && side_a * side_b < 0 {
        return Some(Meeting::Cross);
    }
    let mut ends = [(a, side_a, c, d), (b, side_b, c, d), (c, side_c, a, b), (d, side_d, a, b)]
        .into_iter()
        .filter(|(end, side, from, to)| *side == 0 && is_in_box(*from, *to, *end))
        .map(|(end, ..)| end);
    let first = ends.next()?;
    Some(
        ends.find(|end| !end.equals_2d(first))
            .map_or(Meeting::Touch(first), |last| Meeting::Overlap(first, last)),
    )
}

/// A number with twice the precision of a float, as an unevaluated sum.
#[derive(Clone, Copy)]
struct Wide(f64, f64);

impl Wide {
    fn sum(a: f64, b: f64) -> Wide {
        let sum = a + b;
        let share = sum - a;
        Wide(sum, (a - (sum - share)) + (b - share))
    }

    fn minus(self, other: Wide) -> Wide {
        let high = Wide::sum(self.0, -other.0);
        Wide::sum(high.0, high.1 + (self.1 - other.1))
    }

    fn times(self, other: Wide) -> Wide {
        let high = self.0 * other.0;
        Wide::sum(high, self.0.mul_add(other.0, -high) + (self.0 * other.1 + self.1 * other.0))
    }

    fn over(self, other: Wide) -> f64 {
        let first = self.0 / other.0;
        first + self.minus(other.times(Wide(first, 0.0))).0 / other.0
    }
}

/// Returns the point where two segments cross, with the mean of their heights there. It is computed with extra precision, so that
/// all segments through one point agree on its coordinates.
pub(super) fn crossing([a, b]: [Coord; 2], [c, d]: [Coord; 2]) -> Coord {
    let vector = |from: Coord, to: Coord| (Wide::sum(to.x, -from.x), Wide::sum(to.y, -from.y));
    let cross = |u: (Wide, Wide), v: (Wide, Wide)| u.0.times(v.1).minus(u.1.times(v.0));
    let (one, other) = (vector(a, b), vector(c, d));
    let (whole, share) = (cross(one, other), cross(vector(c, a), other));
    let ordinate = |step: Wide, [a, b, c, d]: [f64; 4]| {
        let value = Wide(a, 0.0).times(whole).minus(step.times(share)).over(whole);
        value.max(a.min(b).max(c.min(d))).min(a.max(b).min(c.max(d))) + 0.0
    };
    let at = Coord::xy(ordinate(one.0, [a.x, b.x, c.x, d.x]), ordinate(one.1, [a.y, b.y, c.y, d.y]));
    Coord { z: (nearest_on_segment(a, b, at).z + nearest_on_segment(c, d, at).z) / 2.0, ..at }
}

pub(super) fn nearest_on_segment(a: Coord, b: Coord, at: Coord) -> Coord {
    let (dx, dy) = (b.x - a.x, b.y - a.y);
    match ((at.x - a.x) * dx + (at.y - a.y) * dy) / (dx * dx + dy * dy) {
        fraction if fraction >= 1.0 => b,
        fraction if fraction > 0.0 => a.towards(b, fraction),
        _ => a,
    }
}

pub(super) fn distance_to_segment(a: Coord, b: Coord, at: Coord) -> f64 {
    nearest_on_segment(a, b, at).distance_2d(at)
}
