//! The direction of lines and rings, and the canonical order of a shape.

use std::cmp::Ordering;

use sextant_resources::checkpoint;

use super::paths::{Role, change_paths, is_closed_2d};
use crate::planar::signed_area;
use crate::{Coord, Geometry, Part, Shape};

/// Reverses each line and ring. Members keep their order.
pub fn reverse(shape: &mut Shape) {
    change_paths(shape, &mut |path, _| path.reverse());
}

/// Tells whether a ring with this area runs as in a clockwise polygon. A ring without area counts as counter-clockwise.
fn suits_clockwise_polygon(area: f64, role: Role) -> bool {
    (area < 0.0) == (role == Role::Shell)
}

/// Tells whether all shells run in the given direction, and all holes against it.
#[must_use]
pub fn is_oriented(shape: &Shape, is_clockwise: bool) -> bool {
    let sign = if is_clockwise { 1.0 } else { -1.0 };
    let mut holds = true;
    shape.for_each_part(&mut |part| {
        if let Part::Polygon(rings) = part {
            holds &= rings
                .iter()
                .enumerate()
                .all(|(index, ring)| suits_clockwise_polygon(sign * signed_area(ring), Role::of_ring(index)));
        }
    });
    holds
}

/// Makes shells clockwise and holes counter-clockwise.
pub fn force_clockwise(shape: &mut Shape) {
    change_paths(shape, &mut |path, role| {
        if role != Role::Line && !suits_clockwise_polygon(signed_area(path), role) {
            path.reverse();
        }
    });
}

/// Puts vertices, rings and members into a canonical order. As in PostGIS, M is lost, and so is the Z of an empty shape.
pub fn normalize(geometry: &mut Geometry) {
    geometry.dimensions.has_m = false;
    geometry.dimensions.has_z &= !geometry.shape.is_empty();
    geometry.shape.for_each_vertex_mut(&mut |at| at.m = 0.0);
    change_paths(&mut geometry.shape, &mut normalize_path);
    sort_members(&mut geometry.shape);
}

fn normalize_path(path: &mut Vec<Coord>, role: Role) {
    if path.len() < 2 || !is_closed_2d(path) {
        if first_difference(
            path.iter().zip(path.iter().rev()).map(|(one, other)| compare_vertices(one, other)),
        )
        .is_gt()
        {
            path.reverse();
        }
        return;
    }
    path.pop();
    let least = path
        .iter()
        .enumerate()
        .min_by(|one, other| compare_vertices(one.1, other.1))
        .map_or(0, |(index, _)| index);
    path.rotate_left(least);
    path.extend_from_within(..1);
    if (signed_area(path) > 0.0) != (role == Role::Hole) {
        path.reverse();
    }
}

/// Sorts holes and members, the greatest first.
fn sort_members(shape: &mut Shape) {
    fn sort_holes(rings: &mut [Vec<Coord>]) {
        if let [_, holes @ ..] = rings {
            holes.sort_by(|one, other| compare_paths(other, one));
        }
    }
    match shape {
        Shape::Point(_) | Shape::LineString(_) => {}
        Shape::Polygon(rings) => sort_holes(rings),
        Shape::MultiPoint(all) => all.sort_by(|one, other| compare_paths(other.as_slice(), one.as_slice())),
        Shape::MultiLineString(all) => all.sort_by(|one, other| compare_paths(other, one)),
        Shape::MultiPolygon(all) => {
            all.iter_mut().for_each(|rings| sort_holes(rings));
            all.sort_by(|one, other| compare_polygons(other, one));
        }
        Shape::Collection(all) => {
            all.iter_mut().for_each(sort_members);
            all.sort_by(|one, other| compare_shapes(other, one));
        }
    }
}

fn first_difference(mut orderings: impl Iterator<Item = Ordering>) -> Ordering {
    orderings.find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
}

/// Compares member by member. A prefix is the lesser list.
fn compare_lists<T>(one: &[T], other: &[T], compare: fn(&T, &T) -> Ordering) -> Ordering {
    first_difference(one.iter().zip(other).map(|(one, other)| compare(one, other)))
        .then(one.len().cmp(&other.len()))
}

/// Compares X and then Y. The order is total, as sorting requires, and adding zero makes both zeros equal.
fn compare_vertices(one: &Coord, other: &Coord) -> Ordering {
    (one.x + 0.0).total_cmp(&(other.x + 0.0)).then((one.y + 0.0).total_cmp(&(other.y + 0.0)))
}

fn compare_paths(one: &[Coord], other: &[Coord]) -> Ordering {
    checkpoint();
    one.len().cmp(&other.len()).then_with(|| compare_lists(one, other, compare_vertices))
}

fn compare_polygons(one: &[Vec<Coord>], other: &[Vec<Coord>]) -> Ordering {
    let shells =
        one.first().zip(other.first()).map_or(Ordering::Equal, |(one, other)| compare_paths(one, other));
    shells
        .then(one.len().cmp(&other.len()))
        .then_with(|| compare_lists(one, other, |one, other| compare_paths(one, other)))
}

fn compare_shapes(one: &Shape, other: &Shape) -> Ordering {
    let rank = |shape: &Shape| match shape {
        Shape::Point(_) => 0,
        Shape::MultiPoint(_) => 1,
        Shape::LineString(_) => 2,
        Shape::MultiLineString(_) => 3,
        Shape::Polygon(_) => 4,
        Shape::MultiPolygon(_) => 5,
        Shape::Collection(_) => 6,
    };
    match (one, other) {
        (Shape::Point(one), Shape::Point(other)) => compare_paths(one.as_slice(), other.as_slice()),
        (Shape::LineString(one), Shape::LineString(other)) => compare_paths(one, other),
        (Shape::Polygon(one), Shape::Polygon(other)) => compare_polygons(one, other),
        (Shape::MultiPoint(one), Shape::MultiPoint(other)) => {
            compare_lists(one, other, |one, other| compare_paths(one.as_slice(), other.as_slice()))
        }
        (Shape::MultiLineString(one), Shape::MultiLineString(other)) => {
            compare_lists(one, other, |one, other| compare_paths(one, other))
        }
        (Shape::MultiPolygon(one), Shape::MultiPolygon(other)) => {
            compare_lists(one, other, |one, other| compare_polygons(one, other))
        }
        (Shape::Collection(one), Shape::Collection(other)) => compare_lists(one, other, compare_shapes),
        _ => rank(one).cmp(&rank(other)),
    }
}

#[cfg(test)]
mod tests {
    use super::super::paths::path;
    use super::*;

    #[test]
    fn a_normal_ring_starts_at_its_least_vertex() {
        let mut ring = path(&[(1, 1), (0, 0), (1, 0), (1, 1)]);
        normalize_path(&mut ring, Role::Shell);
        assert_eq!(ring, path(&[(0, 0), (1, 1), (1, 0), (0, 0)]));
        normalize_path(&mut ring, Role::Hole);
        assert_eq!(ring, path(&[(0, 0), (1, 0), (1, 1), (0, 0)]));
    }
}
