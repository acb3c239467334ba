//! Splits lines and polygons with another shape, the blade.

use std::collections::{BTreeSet, HashSet};

use sextant_resources::checkpoint;

use super::centre::widest_stretch;
use super::edges::{Edge, EdgeIndex};
use super::faces::faces;
use super::lines::fully_noded;
use super::noding::progress;
use super::overlay::overlay_parts;
use super::segment::{Meeting, key, meeting, nearest_on_segment, side};
use super::tree::Bounds;
use super::{Location, Operation, Parts, Rings, check_coordinates, common_srid, without_m};
use crate::{Coord, Error, Geometry, Kind, Result, Shape};

/// Returns the collection of the pieces.
pub fn split(input: &Geometry, blade: &Geometry) -> Result<Geometry> {
    common_srid("ST_Split", &[input, blade])?;
    check_coordinates(&input.shape).and(check_coordinates(&blade.shape))?;
    let (parts, kind) = (Parts::of(&input.shape), blade.shape.kind());
    let refused =
        |what: &str| Err(Error::invalid(format!("Splitting a {what} by a {} is unsupported", kind.name())));
    if !parts.points.is_empty() {
        return Err(Error::invalid("Splitting of Point geometries is unsupported"));
    }
    if !parts.lines.is_empty() && kind == Kind::Collection {
        return refused("Line");
    }
    if !parts.polygons.is_empty() && !matches!(kind, Kind::LineString | Kind::MultiLineString) {
        return refused("Polygon");
    }
    let (index, mut pieces) = (EdgeIndex::of_shape(&blade.shape), Vec::new());
    let is_by_points = matches!(kind, Kind::Point | Kind::MultiPoint);
    for line in &parts.lines {
        let lines = if is_by_points { split_at_points(line, &index) } else { split_at_edges(line, &index)? };
        pieces.extend(lines.into_iter().map(Shape::LineString));
    }
    for rings in parts.polygons {
        pieces.extend(split_polygon(rings, &blade.shape)?.into_iter().map(Shape::Polygon));
    }
    // Only points leave the measures of a line intact.
    Ok(if is_by_points {
        input.with_shape(Shape::Collection(pieces))
    } else {
        without_m(input, Shape::Collection(pieces))
    })
}

/// Each point cuts the line once, where the line first reaches it.
fn split_at_points(line: &[Coord], points: &EdgeIndex) -> Vec<Vec<Coord>> {
    let (mut pieces, mut piece, mut used) = (Vec::new(), vec![line[0]], HashSet::new());
    for ends in line.windows(2) {
        checkpoint();
        let (edge, mut cuts) = (Edge { from: ends[0], to: ends[1], path: 0, winding: 0 }, Vec::new());
        points.tree.for_each(&edge.bounds(), &mut |point| {
            let at = points.edges[point].from;
            // A point that was interpolated on the edge is rarely exactly on it.
            let nearest = nearest_on_segment(edge.from, edge.to, at);
            if (nearest.equals_2d(at) || side(edge.from, edge.to, at) == 0) && used.insert(key(at)) {
                cuts.push(Coord { x: at.x, y: at.y, ..nearest });
            }
        });
        cuts.sort_by(|a, b| progress(&edge, *a, *b));
        let ends_in_cut = cuts.last().is_some_and(|at| at.equals_2d(edge.to));
        for at in cuts.into_iter().filter(|at| !at.equals_2d(edge.from)) {
            piece.push(at);
            pieces.push(std::mem::replace(&mut piece, vec![at]));
        }
        piece.extend((!ends_in_cut).then_some(edge.to));
    }
    pieces.extend(Some(piece).filter(|piece| piece.len() > 1));
    pieces
}

fn split_at_edges(line: &[Coord], blade: &EdgeIndex) -> Result<Vec<Vec<Coord>>> {
    let mut near = BTreeSet::new();
    for ends in line.windows(2) {
        checkpoint();
        let overlaps = blade.tree.any(&Bounds::between(ends[0], ends[1]), &mut |edge| {
            let how = meeting([ends[0], ends[1]], blade.edges[edge].ends());
            near.extend(how.map(|_| edge));
            matches!(how, Some(Meeting::Overlap(..)))
        });
        if overlaps {
            return Err(Error::invalid("Splitter line has linear intersection with input"));
        }
    }
    let cutting = near.into_iter().map(|edge| blade.edges[edge].ends().to_vec()).collect();
    let shapes = [vec![line.to_vec()], cutting].map(|lines| Parts { lines, ..Parts::default() });
    Ok(overlay_parts(shapes, Operation::Difference, -1.0)?.lines)
}

fn split_polygon(rings: Rings, blade: &Shape) -> Result<Vec<Rings>> {
    let area = EdgeIndex::of_polygons(std::slice::from_ref(&rings));
    let mut paths = rings;
    paths.extend(Parts::of(blade).lines);
    let mut pieces = faces(&fully_noded(&paths)?);
    pieces.retain(|piece| area.locate_in_area(widest_stretch(piece).1) != Location::Exterior);
    Ok(pieces)
}
