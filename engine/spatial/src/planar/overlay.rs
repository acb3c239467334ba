//! Intersection, union and differences of shapes of any type.

use std::collections::HashSet;

use sextant_resources::checkpoint;

use super::arrangement::{Arrangement, Link};
use super::edges::{EdgeIndex, EdgeList};
use super::fill::{combine, combine_noded, dissolve};
use super::noding::Crossings;
use super::segment::{by_position, key};
use super::snapping::Grid;
use super::validity::polygons_defect;
use super::{Location, Parts, check_coordinates, common_srid, dimension, shared_edges, vertices, without_m};
use crate::{Coord, Dimensions, Geometry, Kind, Result, Shape};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Operation {
    Intersection,
    Union,
    Difference,
    SymmetricDifference,
}

impl Operation {
    /// Whether the result has a point that is, or is not, in each of the two shapes.
    fn keeps(self, [one, other]: [bool; 2]) -> bool {
        match self {
            Operation::Intersection => one && other,
            Operation::Union => one || other,
            Operation::Difference => one && !other,
            Operation::SymmetricDifference => one != other,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Operation::Intersection => "lwgeom_intersection_prec",
            Operation::Union => "lwgeom_union_prec",
            Operation::Difference => "lwgeom_difference_prec",
            Operation::SymmetricDifference => "lwgeom_symdifference_prec",
        }
    }
}

pub fn intersection(one: &Geometry, other: &Geometry) -> Result<Geometry> {
    overlay(one, other, Operation::Intersection, -1.0)
}

/// Overlays two shapes. A positive `grid_size` rounds the result to a grid.
pub fn overlay(one: &Geometry, other: &Geometry, operation: Operation, grid_size: f64) -> Result<Geometry> {
    let srid = common_srid(operation.name(), &[one, other])?;
    let (own, theirs) = match (dimension(&one.shape), dimension(&other.shape), operation) {
        (Some(own), Some(theirs), _) => (own, theirs),
        (_, None, Operation::Intersection) | (None, _, Operation::Union | Operation::SymmetricDifference) => {
            return Ok(other.clone());
        }
        _ => return Ok(one.clone()),
    };
    let (mut shapes, dimensions) = (
        [parts_beside(one, other)?, parts_beside(other, one)?],
        Dimensions { has_z: one.dimensions.has_z || other.dimensions.has_z, has_m: false },
    );
    let may_overlap = [(one, &shapes[0]), (other, &shapes[1])]
        .map(|(input, parts)| input.shape.kind() == Kind::Collection && parts.polygons.len() > 1);
    // As in PostGIS, the parts of shapes that are apart are only put together, unless the polygons of one overlap.
    let are_apart = grid_size < 0.0
        && one.shape.envelope().zip(other.shape.envelope()).is_some_and(|(a, b)| !a.intersects_2d(b))
        && (0..2).all(|at| !may_overlap[at] || polygons_defect(&shapes[at].polygons, false).is_none());
    let is_merged = may_overlap.map(|may| may && (!are_apart || operation == Operation::Difference));
    shared_edges::cut(&mut shapes, is_merged)?;
    for (parts, _) in shapes.iter_mut().zip(is_merged).filter(|(_, is_merged)| *is_merged) {
        parts.polygons = dissolve(std::mem::take(&mut parts.polygons))?;
    }
    let [mut first, second] = shapes;
    let empty_dimension = match operation {
        Operation::Intersection => own.min(theirs),
        Operation::Difference => own,
        _ => own.max(theirs),
    };
    let parts = match operation {
        _ if !are_apart => overlay_parts([first, second], operation, grid_size)?,
        Operation::Intersection => Parts::default(),
        Operation::Difference => overlay_parts([first, Parts::default()], operation, grid_size)?,
        Operation::Union | Operation::SymmetricDifference => {
            first.points.extend(second.points);
            first.lines.extend(second.lines);
            first.polygons.extend(second.polygons);
            first
        }
    };
    Ok(Geometry { srid, dimensions, shape: parts.into_shape(Kind::ALL[usize::from(empty_dimension)]) })
}

/// Returns the parts of a shape without M. If only the other shape has Z, they get its mean height.
fn parts_beside(own: &Geometry, other: &Geometry) -> Result<Parts> {
    check_coordinates(&own.shape)?;
    let mut shape = without_m(own, own.shape.clone()).shape;
    if other.dimensions.has_z && !own.dimensions.has_z {
        let all = vertices(&other.shape);
        let height = all.iter().map(|at| at.z).sum::<f64>() / all.len() as f64;
        shape.for_each_vertex_mut(&mut |at| at.z = height);
    }
    Ok(Parts::of(&shape))
}

/// Returns the union of a shape's own parts.
pub fn unary_union(input: &Geometry, grid_size: f64) -> Result<Geometry> {
    if input.shape.is_empty() {
        return Ok(input.clone());
    }
    union_of(&[input], grid_size)
}

/// Returns the union of all shapes, or `None` if there are none.
pub fn union_all(all: &[&Geometry], grid_size: f64) -> Result<Option<Geometry>> {
    common_srid("ST_Union", all)?;
    if all.iter().all(|one| one.shape.is_empty()) {
        return Ok(all.iter().max_by_key(|one| one.shape.kind()).map(|one| (*one).clone()));
    }
    union_of(all, grid_size).map(Some)
}

fn union_of(all: &[&Geometry], grid_size: f64) -> Result<Geometry> {
    let (mut parts, mut greatest) = (Parts::default(), 0);
    for one in all {
        checkpoint();
        check_coordinates(&one.shape)?;
        greatest = greatest.max(dimension(&one.shape).unwrap_or(0));
        parts.add(&one.shape);
    }
    if parts.polygons.len() > 1 {
        parts.polygons = dissolve(parts.polygons)?;
    }
    if grid_size > 0.0 || !(parts.points.is_empty() && parts.lines.is_empty()) {
        parts = overlay_parts([parts, Parts::default()], Operation::Union, grid_size)?;
    }
    let mut shape = parts.into_shape(Kind::ALL[usize::from(greatest)]);
    shape.for_each_vertex_mut(&mut |at| at.m = 0.0);
    let has_z = all.iter().any(|one| one.dimensions.has_z);
    Ok(Geometry {
        srid: all.first().map_or(0, |one| one.srid),
        dimensions: Dimensions { has_z, has_m: false },
        shape,
    })
}

/// The polygons of one shape must not overlap.
pub(super) fn overlay_parts(mut shapes: [Parts; 2], operation: Operation, grid_size: f64) -> Result<Parts> {
    let grid = Grid::new(grid_size, &mut shapes);
    if let Some(grid) = grid {
        grid.snap(&mut shapes)?;
    }
    let [one, other] = &shapes;
    let mut result = Parts::default();
    if operation == Operation::Intersection
        || grid.is_some()
        || !(one.lines.is_empty() && other.lines.is_empty())
    {
        let arrangement = Arrangement::new([one, other], Crossings::Cut)?;
        if arrangement.links.iter().any(|link| is_in_area(link, operation)) {
            result.polygons = combine_noded(&arrangement.noded, arrangement.second_start, operation)?;
        }
        add_lines_and_contacts(&arrangement, operation, &mut result);
    } else if !(one.polygons.is_empty() && other.polygons.is_empty()) {
        result.polygons = combine([&one.polygons, &other.polygons], operation)?;
    }
    if !(one.points.is_empty() && other.points.is_empty()) {
        let covers = [Cover::new(one), Cover::new(other)];
        let points =
            shapes.each_ref().map(|parts| parts.points.iter().map(|at| key(*at)).collect::<HashSet<_>>());
        let higher = Cover::new(&result);
        result.points.extend(one.points.iter().chain(&other.points).filter(|&&at| {
            operation.keeps([0, 1].map(|shape| points[shape].contains(&key(at)) || covers[shape].has(at)))
                && !(higher.has(at) || operation.keeps([covers[0].has(at), covers[1].has(at)]))
        }));
    }
    result.points.sort_by(by_position);
    result.points.dedup_by(|next, kept| next.equals_2d(*kept));
    if let Some(grid) = grid {
        grid.restore(&mut result);
    }
    Ok(result)
}

fn is_in_area(link: &Link, operation: Operation) -> bool {
    (0..2).any(|side| operation.keeps(link.places.map(|place| place.sides[side])))
}

/// Adds the lines of the result, and the points in which the shapes' edges merely meet.
fn add_lines_and_contacts(arrangement: &Arrangement, operation: Operation, result: &mut Parts) {
    let is_kept = |link: &Link| {
        operation.keeps(link.places.map(|place| place.is_covered()))
            && (operation == Operation::Intersection || link.places.iter().any(|place| place.is_on_line))
    };
    let kept = arrangement.links.iter().filter(|link| is_kept(link) && !is_in_area(link, operation));
    result.lines = arrangement.noded.lines(&mut kept.map(|link| &link.edge));
    if operation == Operation::Intersection {
        let mut nodes = arrangement.vertices(&|at| arrangement.noded.is_node(at));
        for at in arrangement.links.iter().filter(|link| is_kept(link)).flat_map(|link| link.edge.ends()) {
            nodes.remove(&key(at));
        }
        let contacts =
            nodes.into_values().filter(|(_, places)| places.iter().all(|place| place.is_covered()));
        result.points.extend(contacts.map(|(at, _)| at));
    }
}

/// The points on a shape's lines and polygons.
struct Cover(EdgeIndex);

impl Cover {
    fn new(parts: &Parts) -> Cover {
        let mut list = EdgeList::default();
        parts.lines.iter().for_each(|line| list.add_path(line, 0));
        parts.polygons.iter().for_each(|rings| list.add_polygon(rings));
        // A path that has collapsed to a point is not in the result, and so must not hide a point.
        list.edges.retain(|edge| !edge.from.equals_2d(edge.to));
        Cover(EdgeList { edges: list.edges, starts: Vec::new() }.indexed())
    }

    fn has(&self, at: Coord) -> bool {
        self.0.has_edge_at(at) || self.0.locate_in_area(at) != Location::Exterior
    }
}

/// Returns polygons as the simplest shape.
pub(super) fn polygonal(polygons: Vec<super::Rings>) -> Shape {
    Parts { polygons, ..Parts::default() }.into_shape(Kind::Polygon)
}
