//! Distances in three dimensions.

use sextant_resources::{checkpoint, reserve};

use super::distance::best_points;
use super::edges::{Edge, EdgeIndex, EdgeList};
use super::tree::Bounds;
use super::{Location, Parts, Prepared, check_coordinates, distance};
use crate::{Coord, Result, Shape};

fn dot_3d([a, b]: [Coord; 2], [c, d]: [Coord; 2]) -> f64 {
    (b.x - a.x) * (d.x - c.x) + (b.y - a.y) * (d.y - c.y) + (b.z - a.z) * (d.z - c.z)
}

fn span_3d(points: [Coord; 2]) -> f64 {
    dot_3d(points, points).sqrt()
}

fn nearest_of_segments_3d(one: [Coord; 2], other: [Coord; 2]) -> [Coord; 2] {
    let along = |[from, to]: [Coord; 2], fraction: f64| match fraction {
        1.0.. => to,
        0.0.. => from.towards(to, fraction),
        _ => from,
    };
    let project = |on: [Coord; 2], at: Coord| along(on, dot_3d(on, [on[0], at]) / dot_3d(on, on));
    // The nearest points are either those of the two infinite lines, or one of them is an end.
    let (own, mixed, theirs) = (dot_3d(one, one), dot_3d(one, other), dot_3d(other, other));
    let (own_gap, their_gap) = (dot_3d(one, [other[0], one[0]]), dot_3d(other, [other[0], one[0]]));
    let determinant = own * theirs - mixed * mixed;
    let inner = [
        along(one, (mixed * their_gap - theirs * own_gap) / determinant),
        along(other, (own * their_gap - mixed * own_gap) / determinant),
    ];
    let ends =
        one.map(|at| [at, project(other, at)]).into_iter().chain(other.map(|at| [project(one, at), at]));
    ends.fold(inner, |best, next| if span_3d(next) < span_3d(best) { next } else { best })
}

/// Unlike the index of a prepared shape, this one has the vertical edges.
fn edges_in_space(shape: &Shape) -> Result<EdgeIndex> {
    check_coordinates(shape)?;
    reserve(shape.vertex_count() * size_of::<Edge>());
    let mut list = EdgeList::default();
    shape.for_each_path(&mut |path| {
        checkpoint();
        let ends = path.iter().zip(path.iter().skip(usize::from(path.len() > 1)));
        list.edges.extend(ends.map(|(&from, &to)| Edge { from, to, path: 0, winding: 0 }));
    });
    Ok(list.indexed())
}

/// Returns the distance in space. A shape without Z extends over all heights.
pub fn distance_3d(one: &Prepared, other: &Prepared) -> Result<Option<f64>> {
    if !(one.geometry().dimensions.has_z && other.geometry().dimensions.has_z) {
        return distance(one, other);
    }
    let indexes = [edges_in_space(&one.geometry().shape)?, edges_in_space(&other.geometry().shape)?];
    let points =
        best_points(indexes.each_ref(), nearest_of_segments_3d, span_3d, Bounds::least_distance, 0.0);
    let Some(mut least) = points.map(span_3d) else { return Ok(None) };
    for (own, theirs) in
        [(one, &indexes[1]), (other, &indexes[0])].into_iter().filter(|(own, _)| own.dimension == Some(2))
    {
        for rings in &Parts::of(&own.geometry().shape).polygons {
            least = distance_from_interior(rings, theirs, least);
        }
    }
    Ok(Some(least))
}

/// Returns the distance of edges from the interior of a polygon, if it is below `least`. The polygon is taken to be flat.
fn distance_from_interior(rings: &[Vec<Coord>], index: &EdgeIndex, mut least: f64) -> f64 {
    let (shell, mut normal) = (&rings[0], Coord::default());
    let offset = |at: Coord| [at.x - shell[0].x, at.y - shell[0].y, at.z - shell[0].z];
    for ends in shell.windows(2) {
        checkpoint();
        let (a, b) = (offset(ends[0]), offset(ends[1]));
        normal.x += a[1] * b[2] - a[2] * b[1];
        normal.y += a[2] * b[0] - a[0] * b[2];
        normal.z += a[0] * b[1] - a[1] * b[0];
    }
    let size = normal.x.hypot(normal.y).hypot(normal.z);
    if !size.is_normal() {
        return least;
    }
    // The polygon is seen along the axis that is nearest to its normal.
    let flat = |at: Coord| match [normal.x, normal.y, normal.z].map(f64::abs) {
        [x, y, z] if z >= x.max(y) => Coord::xy(at.x, at.y),
        [x, y, _] if y >= x => Coord::xy(at.x, at.z),
        _ => Coord::xy(at.y, at.z),
    };
    let mut list = EdgeList::default();
    list.add_polygon(&rings.iter().map(|ring| ring.iter().copied().map(flat).collect()).collect::<Vec<_>>());
    let area = list.indexed();
    let is_inside = |at: Coord| area.locate_in_area(flat(at)) != Location::Exterior;
    let height = |at: Coord| dot_3d([Coord::default(), normal], [shell[0], at]) / size;
    let Bounds { low, high } = Bounds::around(shell);
    let near = Bounds { low: low.map(|low| low - least), high: high.map(|high| high + least) };
    index.tree.for_each(&near, &mut |edge| {
        let ends = index.edges[edge].ends();
        let [from, to] = ends.map(height);
        if from * to < 0.0 && is_inside(ends[0].towards(ends[1], from / (from - to))) {
            least = 0.0;
        }
        for (at, height) in ends.into_iter().zip([from, to]) {
            let down = |ordinate: f64, normal: f64| ordinate - normal / size * height;
            let foot =
                Coord { x: down(at.x, normal.x), y: down(at.y, normal.y), z: down(at.z, normal.z), m: 0.0 };
            if height.abs() < least && is_inside(foot) {
                least = height.abs();
            }
        }
    });
    least
}
