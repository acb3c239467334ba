//! Makes shapes valid without losing a vertex.

use std::collections::HashSet;

use super::edges::EdgeList;
use super::faces::enclosed_area;
use super::fill::combine;
use super::lines::{fully_noded, merged};
use super::noding::Noded;
use super::segment::{by_position, key, segment_key};
use super::{Operation, Parts, Rings, check_coordinates, find_defect, without_m, without_repeats};
use crate::{Coord, Geometry, Kind, Result, Shape};

/// Rebuilds invalid polygons from their noded rings. What encloses no area remains as lines and points.
pub fn make_valid(input: &Geometry) -> Result<Geometry> {
    check_coordinates(&input.shape)?;
    Ok(without_m(input, repaired(&input.shape)?))
}

fn repaired(shape: &Shape) -> Result<Shape> {
    if find_defect(shape, false)?.is_none() {
        return Ok(shape.clone());
    }
    if let Shape::Collection(all) = shape {
        return Ok(Shape::Collection(all.iter().map(repaired).collect::<Result<_>>()?));
    }
    let Parts { lines, polygons, .. } = Parts::of(shape);
    let mut members = Vec::new();
    if polygons.is_empty() {
        let (points, lines): (Vec<_>, Vec<_>) =
            lines.into_iter().partition(|line| without_repeats(line).len() < 2);
        members.push(Parts { points: points.iter().map(|line| line[0]).collect(), ..Parts::default() });
        members.push(Parts { lines, ..Parts::default() });
    } else {
        let Parts { points, lines, polygons } = rebuilt(polygons)?;
        members.push(Parts { polygons, ..Parts::default() });
        members.push(Parts { lines, ..Parts::default() });
        members.push(Parts { points, ..Parts::default() });
    }
    let mut members: Vec<Shape> =
        members.into_iter().map(|parts| parts.into_shape(Kind::Collection)).collect();
    members.retain(|member| !member.is_empty());
    if members.len() > 1 {
        return Ok(Shape::Collection(members));
    }
    let only = members.pop().unwrap_or(Shape::empty(shape.kind()));
    Ok(if shape.kind() >= Kind::MultiPoint { Shape::collect(only.into_members()) } else { only })
}

/// Peels the areas off the linework from the outside. Each layer inverts what is inside it.
fn rebuilt(polygons: Vec<Rings>) -> Result<Parts> {
    let mut rings: Vec<Vec<Coord>> = polygons.into_iter().flatten().filter(|ring| !ring.is_empty()).collect();
    rings.iter_mut().for_each(|ring| ring.push(ring[0]));
    let mut pieces = fully_noded(&rings)?;
    let on_pieces: HashSet<_> = pieces.iter().flatten().map(|at| key(*at)).collect();
    let mut parts = Parts::default();
    parts.points.extend(rings.iter().map(|ring| ring[0]).filter(|at| !on_pieces.contains(&key(*at))));
    parts.points.sort_by(by_position);
    parts.points.dedup_by(|next, kept| next.equals_2d(*kept));
    loop {
        let layer = enclosed_area(&merged(&pieces, false, &HashSet::new()))?;
        let edges = layer.iter().flatten().flat_map(|ring| ring.windows(2));
        let outline: HashSet<_> = edges.map(|ends| segment_key(ends[0], ends[1])).collect();
        let before = pieces.len();
        pieces.retain(|ends| !outline.contains(&segment_key(ends[0], ends[1])));
        if pieces.len() == before {
            break;
        }
        parts.polygons = combine([&parts.polygons, &layer], Operation::SymmetricDifference)?;
    }
    if !pieces.is_empty() {
        let mut list = EdgeList::default();
        rings.iter().for_each(|ring| list.add_path(ring, 0));
        let mut stops = Noded::new(list)?.nodes;
        stops.extend(rings.iter().map(|ring| key(ring[0])));
        parts.lines = merged(&pieces, false, &stops);
    }
    Ok(parts)
}
