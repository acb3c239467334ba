//! Distances and predicates between shapes on the sphere and the spheroid.

use std::f64::consts::PI;

use sextant_resources::checkpoint;

use super::sphere::{Arc, Bounds, TOLERANCE, Vector};
use super::tree::{Branch, Search};
use super::{Prepared, SPHERE_RADIUS, Spheroid, check_finite};
use crate::{Coord, Result};

/// The distance from an edge at which its two sides are sampled. It is some micrometres on the Earth.
const SIDE_OFFSET: f64 = 100.0 * TOLERANCE;

fn chord_of(angle: f64) -> f64 {
    if angle >= PI { f64::INFINITY } else { (2.0 * (angle / 2.0).sin()).max(TOLERANCE) }
}

/// Returns the nearest points of two shapes, if their chord is at most `limit`, or any points whose chord is at most `sufficient`.
fn nearest(one: &Prepared, other: &Prepared, limit: f64, sufficient: f64) -> Option<(Vector, Vector)> {
    if one.tight_bounds()?.gap(&other.tight_bounds()?) > limit + TOLERANCE {
        return None;
    }
    for (outer, inner) in [(one, other), (other, one)].into_iter().filter(|(outer, _)| outer.has_polygons()) {
        if let Some(inside) =
            inner.anchors().iter().inspect(|_| checkpoint()).find(|anchor| outer.encloses(**anchor))
        {
            return Some((*inside, *inside));
        }
    }
    let mut search = Search { limit, sufficient, found: None };
    one.root()?.search(other.root()?, &mut search);
    search.found
}

fn length_of((from, to): (Vector, Vector), spheroid: &Spheroid) -> f64 {
    if from.chord(to) <= TOLERANCE { 0.0 } else { spheroid.distance(from.to_degrees(), to.to_degrees()) }
}

/// Returns the distance between the points that are nearest on the sphere, or `None` if a shape is empty.
#[must_use]
pub fn distance(one: &Prepared, other: &Prepared, spheroid: &Spheroid) -> Option<f64> {
    match one.as_point().zip(other.as_point()) {
        Some((from, to)) => Some(spheroid.distance(from, to)),
        None => nearest(one, other, f64::INFINITY, TOLERANCE).map(|pair| length_of(pair, spheroid)),
    }
}

/// Returns the distance in metres on the sphere of [`SPHERE_RADIUS`], or `None` if a shape is empty.
pub fn sphere_distance(one: &Prepared, other: &Prepared) -> Result<Option<f64>> {
    let angle = |(from, to): (Vector, Vector)| if from.chord(to) <= TOLERANCE { 0.0 } else { from.angle(to) };
    Ok(nearest(one, other, f64::INFINITY, TOLERANCE).map(|pair| angle(pair) * SPHERE_RADIUS))
}

/// Whether two points are at most this far apart. Only a pair near the limit needs the geodesic.
pub fn are_points_within(from: Coord, to: Coord, limit: f64, spheroid: &Spheroid) -> Result<bool> {
    let (from, to) = (check_finite(from)?, check_finite(to)?);
    let (certain, possible) = spheroid.angles_of(limit);
    let rise = (to.y - from.y).to_radians();
    if limit.is_nan() || limit < 0.0 || rise.abs() > possible + TOLERANCE {
        return Ok(false);
    }
    let half_sine = |angle: f64| (angle / 2.0).sin();
    let parallels = from.y.to_radians().cos() * to.y.to_radians().cos();
    let chord =
        2.0 * (half_sine(rise).powi(2) + parallels * half_sine((to.x - from.x).to_radians()).powi(2)).sqrt();
    Ok(chord <= chord_of(certain) || (chord <= chord_of(possible) && spheroid.distance(from, to) <= limit))
}

/// Whether two shapes are at most this far apart.
#[must_use]
pub fn is_within(one: &Prepared, other: &Prepared, limit: f64, spheroid: &Spheroid) -> bool {
    let (certain, possible) = spheroid.angles_of(limit);
    limit >= 0.0
        && nearest(one, other, chord_of(possible) + TOLERANCE, chord_of(certain))
            .is_some_and(|pair| length_of(pair, spheroid) <= limit)
}

#[must_use]
pub fn intersects(one: &Prepared, other: &Prepared) -> bool {
    nearest(one, other, TOLERANCE, TOLERANCE).is_some()
}

fn covers_point(shape: &Prepared, point: Vector) -> bool {
    let mut is_on_edge = false;
    if let Some(root) = shape.root() {
        root.for_each_near(&Arc::point(point), &Bounds::of(point), &mut |edge| {
            is_on_edge |= edge.arc.nearest_to(point).chord(point) <= TOLERANCE;
        });
    }
    is_on_edge || shape.encloses(point)
}

/// Divides an arc wherever it meets other edges, and returns the middle of each piece.
fn middles(arc: &Arc, others: Branch<'_>) -> Vec<Vector> {
    if arc.is_point() {
        return Vec::new();
    }
    let mut cuts = vec![arc.start, arc.end];
    others.for_each_near(arc, &arc.bounds(), &mut |edge| {
        cuts.extend(arc.crossing(&edge.arc));
        cuts.extend(
            [edge.arc.start, edge.arc.end]
                .into_iter()
                .filter(|end| arc.nearest_to(*end).chord(*end) <= TOLERANCE),
        );
    });
    cuts.sort_unstable_by(|a, b| arc.start.chord(*a).total_cmp(&arc.start.chord(*b)));
    cuts.windows(2)
        .filter(|ends| ends[0].chord(ends[1]) > SIDE_OFFSET)
        .map(|ends| Arc::between(ends[0], ends[1]).middle())
        .collect()
}

/// Whether no point of `inner` is outside `outer`. It is false if either is empty.
#[must_use]
pub fn covers(outer: &Prepared, inner: &Prepared) -> bool {
    let Some((outer_root, inner_root)) = outer.root().zip(inner.root()) else { return false };
    let are_edges_covered = inner_root.edges().iter().all(|edge| {
        checkpoint();
        let ends = [edge.arc.start, edge.arc.end];
        let ends = &ends[..if edge.arc.is_point() { 1 } else { 2 }];
        ends.iter().all(|end| covers_point(outer, *end))
            && middles(&edge.arc, outer_root).into_iter().all(|at| covers_point(outer, at))
    });
    // An area of `inner` that is outside `outer` borders on an edge of one of them.
    let has_uncovered_side = |own: Branch<'_>, others: Branch<'_>| {
        own.edges().iter().filter(|edge| edge.polygon.is_some()).any(|edge| {
            checkpoint();
            let sides = |middle: Vector| {
                [SIDE_OFFSET, -SIDE_OFFSET].map(|offset| (middle + edge.arc.normal * offset).unit())
            };
            middles(&edge.arc, others)
                .into_iter()
                .flat_map(sides)
                .any(|side| inner.encloses(side) && !covers_point(outer, side))
        })
    };
    are_edges_covered
        && !(inner.has_polygons()
            && (has_uncovered_side(inner_root, outer_root) || has_uncovered_side(outer_root, inner_root)))
}
