//! Functions that take shapes apart or regroup their members.

use std::collections::HashMap;

use sextant_resources::{checkpoint, checkpoint_after};

use super::inspect::dimension;
use super::paths::segments;
use crate::{Coord, Error, Geometry, Kind, Result, Shape};

/// A piece of a shape, after the positions that lead to it.
pub type Piece = (Vec<i32>, Shape);

/// Visits each point, line and polygon, even an empty one, with its position in each collection around it.
fn for_each_single(shape: Shape, path: &mut Vec<i32>, visit: &mut dyn FnMut(&[i32], Shape)) {
    checkpoint();
    if shape.kind() <= Kind::Polygon {
        visit(path, shape);
        return;
    }
    for (one, position) in shape.into_members().into_iter().zip(1..) {
        path.push(position);
        for_each_single(one, path, visit);
        path.pop();
    }
}

/// Returns the points, the lines and the polygons.
fn singles_by_dimension(shape: Shape) -> [Vec<Shape>; 3] {
    let mut groups = [Vec::new(), Vec::new(), Vec::new()];
    for_each_single(shape, &mut Vec::new(), &mut |_, one| groups[dimension(&one) as usize].push(one));
    groups
}

/// Turns a point, line or polygon into its multi-shape.
#[must_use]
pub fn to_multi(mut geometry: Geometry) -> Geometry {
    geometry.shape = match geometry.shape {
        Shape::Point(None) => Shape::MultiPoint(Vec::new()),
        Shape::LineString(line) if line.is_empty() => Shape::MultiLineString(Vec::new()),
        Shape::Polygon(rings) if rings.is_empty() => Shape::MultiPolygon(Vec::new()),
        single if single.kind() <= Kind::Polygon => Shape::collect(vec![single]),
        multi => multi,
    };
    geometry
}

/// Returns the members of the type with this WKB number, or for zero those of the highest dimension.
pub fn extract(shape: Shape, type_number: i64) -> Result<Shape> {
    let wanted = match type_number {
        0 => None,
        1..=3 => Some(type_number as usize - 1),
        _ => {
            return Err(Error::invalid(
                "ST_CollectionExtract: only point, linestring and polygon may be extracted",
            ));
        }
    };
    if shape.kind() <= Kind::Polygon {
        return Ok(wanted
            .map(|index| Kind::ALL[index])
            .filter(|kind| *kind != shape.kind())
            .map_or(shape, Shape::empty));
    }
    let mut groups = singles_by_dimension(shape);
    let Some(index) = wanted.or_else(|| groups.iter().rposition(|group| !group.is_empty())) else {
        return Ok(Shape::Collection(Vec::new()));
    };
    let mut members = std::mem::take(&mut groups[index]);
    members.retain(|one| !one.is_empty());
    Ok(if members.is_empty() { Shape::empty(Kind::ALL[index + 3]) } else { Shape::collect(members) })
}

/// Returns the simplest form of a shape: one single shape or multi-shape for each dimension.
#[must_use]
pub fn homogenize(mut shape: Shape) -> Shape {
    fn drop_empty_groups(shape: &mut Shape) {
        if let Shape::Collection(all) = shape {
            all.retain(|one| one.kind() <= Kind::Polygon || !one.is_empty());
            all.iter_mut().for_each(drop_empty_groups);
        }
    }
    fn joined(members: Vec<Shape>) -> Shape {
        <[Shape; 1]>::try_from(members).map_or_else(Shape::collect, |[only]| only)
    }
    if shape.is_empty() {
        return Shape::empty(shape.kind());
    }
    drop_empty_groups(&mut shape);
    joined(singles_by_dimension(shape).into_iter().filter(|group| !group.is_empty()).map(joined).collect())
}

/// Returns the ends of lines and the rings of polygons.
#[must_use]
pub fn boundary(shape: Shape) -> Shape {
    checkpoint();
    match shape {
        Shape::Point(_) | Shape::MultiPoint(_) => Shape::empty(shape.kind()),
        Shape::LineString(line) => unpaired_ends(&[line]),
        Shape::MultiLineString(lines) => unpaired_ends(&lines),
        Shape::Polygon(rings) => <[Vec<Coord>; 1]>::try_from(rings)
            .map_or_else(Shape::MultiLineString, |[shell]| Shape::LineString(shell)),
        Shape::MultiPolygon(_) | Shape::Collection(_) => {
            homogenize(Shape::Collection(shape.into_members().into_iter().map(boundary).collect()))
        }
    }
}

/// Returns the points at which an odd number of lines end. Ends that differ in Z or M are different points.
fn unpaired_ends(lines: &[Vec<Coord>]) -> Shape {
    let key_of = |end: Coord| end.ordinates().map(|value| (value + 0.0).to_bits());
    let mut ends: Vec<Option<Coord>> = Vec::new();
    let mut positions: HashMap<[u64; 4], usize> = HashMap::new();
    for (first, last) in lines.iter().filter_map(|line| line.first().zip(line.last())) {
        checkpoint();
        if first.equals_2d(*last) && first.z == last.z {
            continue;
        }
        for end in [first, last] {
            let key = key_of(*end);
            if let Some(position) = positions.remove(&key) {
                // As in PostGIS, the last end takes the place of one that is paired.
                ends.swap_remove(position);
                positions
                    .extend(ends.get(position).copied().flatten().map(|moved| (key_of(moved), position)));
            } else {
                positions.insert(key, ends.len());
                ends.push(Some(*end));
            }
        }
    }
    Shape::MultiPoint(ends)
}

/// Returns all vertices as a multipoint.
#[must_use]
pub fn points(shape: &Shape) -> Shape {
    let mut all = Vec::new();
    shape.for_each_path(&mut |path| all.extend(path.iter().copied().map(Some)));
    Shape::MultiPoint(all)
}

/// Returns each point, line and polygon. An empty shape has none, but the empty members of another one count.
#[must_use]
pub fn dump(shape: Shape) -> Vec<Piece> {
    let mut pieces = Vec::new();
    if !shape.is_empty() {
        for_each_single(shape, &mut Vec::new(), &mut |path, one| pieces.push((path.to_vec(), one)));
    }
    pieces
}

/// Returns each ring of a polygon as a polygon. The shell has the position zero.
pub fn dump_rings(shape: Shape) -> Result<Vec<Piece>> {
    let Shape::Polygon(rings) = shape else { return Err(Error::invalid("Input is not a polygon")) };
    Ok(rings
        .into_iter()
        .zip(0..)
        .map(|(ring, position)| (vec![position], Shape::Polygon(vec![ring])))
        .collect())
}

#[must_use]
pub fn dump_points(shape: Shape) -> Vec<Piece> {
    dump_paths(shape, |path| path.iter().map(|at| Shape::Point(Some(*at))).collect())
}

#[must_use]
pub fn dump_segments(shape: Shape) -> Vec<Piece> {
    dump_paths(shape, |path| segments(path).map(|(start, end)| Shape::LineString(vec![start, end])).collect())
}

fn dump_paths(shape: Shape, split: fn(&[Coord]) -> Vec<Shape>) -> Vec<Piece> {
    let mut pieces: Vec<Piece> = Vec::new();
    let mut add = |outer: &[i32], vertices: &[Coord]| {
        sextant_resources::reserve(vertices.len() * (size_of::<Piece>() + size_of_val(outer)));
        for (piece, position) in split(vertices).into_iter().zip(1..) {
            checkpoint_after(size_of::<Piece>());
            pieces.push((outer.iter().copied().chain([position]).collect(), piece));
        }
    };
    for_each_single(shape, &mut Vec::new(), &mut |path, one| match one {
        Shape::Point(at) => add(path, at.as_slice()),
        Shape::LineString(line) => add(path, &line),
        Shape::Polygon(rings) => {
            for (ring, position) in rings.iter().zip(1..) {
                add(&path.iter().copied().chain([position]).collect::<Vec<i32>>(), ring);
            }
        }
        _ => {}
    });
    pieces
}

#[cfg(test)]
mod tests {
    use super::super::paths::path;
    use super::*;

    #[test]
    fn an_end_that_an_odd_number_of_lines_share_is_on_the_boundary() {
        let lines = [[(3, 3), (1, 1)], [(1, 1), (2, 0)], [(1, 1), (7, 7)]].map(|line| path(&line));
        let ends = path(&[(3, 3), (2, 0), (1, 1), (7, 7)]).into_iter().map(Some).collect();
        assert_eq!(boundary(Shape::MultiLineString(lines.to_vec())), Shape::MultiPoint(ends));
    }

    #[test]
    fn a_vertex_has_a_position_for_each_level() {
        let polygons = Shape::MultiPolygon(vec![vec![path(&[(0, 0), (1, 0), (0, 1), (0, 0)])]]);
        let pieces = dump_points(Shape::Collection(vec![Shape::Point(None), polygons]));
        assert_eq!(pieces.len(), 4);
        assert_eq!(pieces[2].0, [2, 1, 1, 3]);
    }
}
