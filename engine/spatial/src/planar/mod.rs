//! Predicates, measures and overlays in the plane.
//!
//! Predicates rest on exact orientation tests. Overlays first cut all edges where they meet (`noding`), so that a crossing has the
//! same coordinates in the polygons, lines and points of a result. Only the polygons are then assembled by a library (`fill`).

mod arrangement;
mod buffer;
mod centre;
mod distance;
mod edges;
mod faces;
mod fill;
mod hull;
mod lines;
mod measures;
mod noding;
mod overlay;
mod predicates;
mod prepared;
mod relate;
mod repair;
mod segment;
mod shared_edges;
mod simplify;
mod snapping;
mod space;
mod split;
mod subdivide;
mod tree;
mod validity;

pub use buffer::buffer;
pub use centre::{centroid, point_on_surface};
pub use distance::{
    closest_points, distance, farthest_points, frechet_distance, hausdorff_distance, is_within_distance,
};
pub use faces::{build_area, polygonize};
pub use fill::clip_to_grid;
pub use hull::{bounding_circle, convex_hull, oriented_envelope};
pub use lines::{merge_lines, node_lines};
pub use measures::{area, azimuth, length, perimeter, signed_area};
pub use overlay::{Operation, intersection, overlay, unary_union, union_all};
pub use predicates::Predicate;
pub use prepared::{Location, Prepared};
pub use relate::{BoundaryRule, Matrix, relate};
pub use repair::make_valid;
pub use simplify::simplify_preserving_topology;
pub use space::distance_3d;
pub use split::split;
pub use subdivide::{clip_by_box, subdivide};
pub use validity::{Defect, find_defect, is_simple};

use crate::{Coord, Error, Geometry, Kind, Part, Result, Shape};

/// A polygon's shell and holes.
type Rings = Vec<Vec<Coord>>;

/// The greatest magnitude of a coordinate. Products of three coordinates must not overflow.
const MAGNITUDE_MAX: f64 = 1e100;

fn check_coordinate(at: Coord) -> Result<()> {
    if at.x.abs() <= MAGNITUDE_MAX && at.y.abs() <= MAGNITUDE_MAX {
        return Ok(());
    }
    Err(Error::invalid("this function needs finite coordinates between -1e100 and 1e100"))
}

fn check_coordinates(shape: &Shape) -> Result<()> {
    shape.envelope().map_or(Ok(()), |all| check_coordinate(all.low).and(check_coordinate(all.high)))
}

/// Returns the SRID that all geometries share.
fn common_srid(function: &str, all: &[&Geometry]) -> Result<i32> {
    let srid = all.first().map_or(0, |first| first.srid);
    match all.iter().find(|one| one.srid != srid) {
        None => Ok(srid),
        Some(other) => Err(Error::invalid(format!(
            "{function}: Operation on mixed SRID geometries ({srid} != {})",
            other.srid
        ))),
    }
}

/// Returns a result that keeps the SRID and Z of its input, but not M.
fn without_m(input: &Geometry, mut shape: Shape) -> Geometry {
    shape.for_each_vertex_mut(&mut |at| at.m = 0.0);
    let mut result = input.with_shape(shape);
    result.dimensions.has_m = false;
    result
}

fn vertices(shape: &Shape) -> Vec<Coord> {
    let mut all = Vec::new();
    shape.for_each_path(&mut |path| all.extend_from_slice(path));
    all
}

fn without_repeats(path: &[Coord]) -> Vec<Coord> {
    let mut path = path.to_vec();
    path.dedup_by(|next, kept| next.equals_2d(*kept));
    path
}

/// Returns the greatest dimension of a shape's parts, or `None` if it is empty.
fn dimension(shape: &Shape) -> Option<u8> {
    let mut greatest = None;
    shape.for_each_part(&mut |part| {
        greatest = greatest.max(Some(match part {
            Part::Point(_) => 0,
            Part::Line(_) => 1,
            Part::Polygon(_) => 2,
        }));
    });
    greatest
}

/// The parts of a shape, by dimension.
#[derive(Debug, Default)]
struct Parts {
    points: Vec<Coord>,
    lines: Vec<Vec<Coord>>,
    polygons: Vec<Rings>,
}

impl Parts {
    fn of(shape: &Shape) -> Parts {
        let mut parts = Parts::default();
        parts.add(shape);
        parts
    }

    fn add(&mut self, shape: &Shape) {
        shape.for_each_part(&mut |part| match part {
            Part::Point(at) => self.points.push(*at),
            Part::Line(line) => self.lines.push(line.to_vec()),
            Part::Polygon(rings) => self.polygons.push(rings.to_vec()),
        });
    }

    /// Returns the simplest shape that holds the parts, or an empty one of the given type.
    fn into_shape(self, if_empty: Kind) -> Shape {
        let mut members: Vec<Shape> = (self.polygons.into_iter().map(Shape::Polygon))
            .chain(self.lines.into_iter().map(Shape::LineString))
            .chain(self.points.into_iter().map(|at| Shape::Point(Some(at))))
            .collect();
        if members.len() > 1 {
            Shape::collect(members)
        } else {
            members.pop().unwrap_or(Shape::empty(if_empty))
        }
    }
}

#[cfg(test)]
mod tests;
