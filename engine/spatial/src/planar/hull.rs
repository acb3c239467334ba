//! The convex hull, and the smallest rectangle and circle around a shape.

use std::f64::consts::{PI, TAU};

use sextant_resources::{checkpoint, checkpoint_after};

use super::segment::{by_position, key, side};
use super::{check_coordinates, vertices, without_m};
use crate::{Coord, Error, Geometry, Result, Shape, reserve_vertices};

/// Returns the corners of the hull, clockwise from the lowest, without repeating it.
fn corners(shape: &Shape) -> Result<Vec<Coord>> {
    check_coordinates(shape)?;
    let mut all = vertices(shape);
    checkpoint_after(size_of_val(&all[..]));
    let first = all.first().copied();
    all.sort_by(by_position);
    all.dedup_by(|next, kept| next.equals_2d(*kept));
    if all.len() < 3 {
        all.sort_by_key(|at| Some(key(*at)) != first.map(key));
        return Ok(all);
    }
    let mut hull: Vec<Coord> = Vec::new();
    for _ in 0..2 {
        let start = hull.len();
        for &at in &all {
            checkpoint();
            while matches!(hull[start..], [.., a, b] if side(a, b, at) >= 0) {
                hull.pop();
            }
            hull.push(at);
        }
        hull.pop();
        all.reverse();
    }
    let transposed = |position: &usize| Coord::xy(hull[*position].y, hull[*position].x);
    let lowest = (0..hull.len()).min_by(|a, b| by_position(&transposed(a), &transposed(b)));
    hull.rotate_left(lowest.unwrap_or(0));
    Ok(hull)
}

fn shape_with_corners(mut corners: Vec<Coord>) -> Shape {
    match corners[..] {
        [] => Shape::Polygon(Vec::new()),
        [at] => Shape::Point(Some(at)),
        [_, _] => Shape::LineString(corners),
        [first, ..] => {
            corners.push(first);
            Shape::Polygon(vec![corners])
        }
    }
}

pub fn convex_hull(input: &Geometry) -> Result<Geometry> {
    if input.shape.is_empty() {
        return Ok(input.clone());
    }
    Ok(without_m(input, shape_with_corners(corners(&input.shape)?)))
}

/// Returns the narrowest rectangle of any direction around a shape, or a line or point if it has no width.
pub fn oriented_envelope(input: &Geometry) -> Result<Geometry> {
    let hull = corners(&input.shape)?;
    if hull.len() < 3 {
        return Ok(input.with_flat_shape(shape_with_corners(hull)));
    }
    let corner = |position: usize| hull[position % hull.len()];
    // Returns the distances of a point along an edge and to its right, times the edge's length.
    let measure = |edge: usize, at: Coord| {
        let (from, to) = (corner(edge), corner(edge + 1));
        let (dx, dy, x, y) = (to.x - from.x, to.y - from.y, at.x - from.x, at.y - from.y);
        (x * dx + y * dy, x * dy - y * dx)
    };
    let (mut opposite, mut narrowest) = (1, (f64::INFINITY, 0));
    for edge in 0..hull.len() {
        checkpoint();
        opposite = opposite.max(edge + 1);
        while opposite < edge + hull.len()
            && measure(edge, corner(opposite + 1)).1 >= measure(edge, corner(opposite)).1
        {
            opposite += 1;
        }
        let width = measure(edge, corner(opposite)).1 / corner(edge).distance_2d(corner(edge + 1));
        if width < narrowest.0 {
            narrowest = (width, edge);
        }
    }
    let (from, to) = (corner(narrowest.1), corner(narrowest.1 + 1));
    let (dx, dy) = (to.x - from.x, to.y - from.y);
    let (least, most, width) = hull
        .iter()
        .map(|at| measure(narrowest.1, *at))
        .fold((0.0_f64, 0.0_f64, 0.0_f64), |(least, most, width), (along, across)| {
            (least.min(along), most.max(along), width.max(across))
        });
    let square = dx * dx + dy * dy;
    let rectangle = [(least, width), (least, 0.0), (most, 0.0), (most, width)].map(|(along, across)| {
        Coord::xy(from.x + (along * dx + across * dy) / square, from.y + (along * dy - across * dx) / square)
    });
    Ok(input.with_flat_shape(shape_with_corners(rectangle.to_vec())))
}

fn circumcentre(a: Coord, b: Coord, c: Coord) -> Coord {
    let (bx, by, cx, cy) = (b.x - a.x, b.y - a.y, c.x - a.x, c.y - a.y);
    let (to_b, to_c, divisor) = (bx * bx + by * by, cx * cx + cy * cy, 2.0 * (bx * cy - by * cx));
    Coord::xy(a.x + (cy * to_b - by * to_c) / divisor, a.y + (bx * to_c - cx * to_b) / divisor)
}

/// Returns the centre and radius of the smallest circle around `points` that passes through all of `fixed`.
fn smallest_circle(points: &[Coord], fixed: &[Coord]) -> (Coord, f64) {
    let mut circle = match *fixed {
        [] => (Coord::default(), f64::NEG_INFINITY),
        [a] => (a, 0.0),
        [a, b] => (a.towards(b, 0.5), a.distance_2d(b) / 2.0),
        [a, b, c, ..] => return (circumcentre(a, b, c), circumcentre(a, b, c).distance_2d(a)),
    };
    for (position, at) in points.iter().enumerate() {
        checkpoint();
        if circle.0.distance_2d(*at) > circle.1 * (1.0 + 1e-12) {
            circle = smallest_circle(&points[..position], &[fixed, &[*at]].concat());
        }
    }
    circle
}

/// Returns a regular polygon around the smallest circle that contains a shape.
pub fn bounding_circle(input: &Geometry, quarter_segments: i64) -> Result<Geometry> {
    let mut hull = corners(&input.shape)?;
    if hull.len() < 2 {
        return Ok(input.with_flat_shape(Shape::Point(hull.pop())));
    }
    if quarter_segments < 1 {
        return Err(Error::invalid("Need at least one segment per quarter-circle."));
    }
    let segments = quarter_segments as f64 * 4.0;
    reserve_vertices(segments)?;
    // The expected time is linear only in an order that is unrelated to the positions.
    hull.sort_by_cached_key(|at| {
        let mix = |bits: u64| (bits ^ bits >> 32).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        mix(mix(key(*at).0) ^ mix(mix(key(*at).1)))
    });
    let (centre, radius) = smallest_circle(&hull, &[]);
    let reach = radius / (PI / segments).cos();
    let ring = (0..segments as usize).map(|number| {
        checkpoint();
        let (sine, cosine) = (number as f64 * (TAU / segments)).sin_cos();
        Coord::xy(centre.x + reach * sine, centre.y + reach * cosine)
    });
    Ok(input.with_flat_shape(shape_with_corners(ring.collect())))
}
