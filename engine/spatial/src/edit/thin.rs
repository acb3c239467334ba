//! Functions that remove the vertices that matter least.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use sextant_resources::{checkpoint, checkpoint_after};

use super::paths::{Role, change_paths, drop_collapsed, is_closed_2d, squared_distance};
use crate::{Coord, Geometry, Shape};

/// Simplifies by the method of Douglas and Peucker. Returns `None` if the whole shape collapses.
#[must_use]
pub fn simplify(geometry: &Geometry, tolerance: f64, preserves_collapsed: bool) -> Option<Geometry> {
    let mut shape = geometry.shape.clone();
    change_paths(&mut shape, &mut |path, role| {
        if path.len() > 2 {
            let vertices_min =
                if preserves_collapsed && role == Role::Shell { role.vertices_min() } else { 2 };
            douglas_peucker(path, tolerance, vertices_min);
        }
    });
    // PostGIS returns a shape from which no vertex is removed as it is, even with segments without length.
    if shape.vertex_count() < geometry.shape.vertex_count() {
        change_paths(&mut shape, &mut |path, _| {
            if !preserves_collapsed && path.len() == 2 && is_closed_2d(path) {
                path.clear();
            }
        });
        drop_collapsed(&mut shape);
        if shape.is_empty() {
            return None;
        }
    }
    Some(geometry.with_shape(shape))
}

/// Thins a path of more than two vertices. The tolerance is ignored until `vertices_min` vertices are kept.
fn douglas_peucker(path: &mut Vec<Coord>, tolerance: f64, vertices_min: usize) {
    let mut kept = vec![path[0]];
    let (mut start, mut ends) = (0, vec![path.len() - 1]);
    while let Some(&end) = ends.last() {
        checkpoint_after((end - start) * size_of::<Coord>());
        let limit = if kept.len() + ends.len() < vertices_min { -1.0 } else { tolerance * tolerance };
        if let Some(offset) = farthest(&path[start + 1..end], path[start], path[end], limit) {
            ends.push(start + 1 + offset);
        } else {
            kept.push(path[end]);
            start = end;
            ends.pop();
        }
    }
    *path = kept;
}

/// Returns the first of the vertices that are farthest from a segment, if its squared distance exceeds the limit.
fn farthest(vertices: &[Coord], start: Coord, end: Coord, limit: f64) -> Option<usize> {
    let (dx, dy, squared_length) = (end.x - start.x, end.y - start.y, squared_distance(start, end));
    // All distances are multiplied by this factor. A division would break ties by its rounding.
    let factor = if squared_length > 0.0 { squared_length } else { 1.0 };
    let (mut found, mut greatest) = (None, limit * factor);
    for (index, at) in vertices.iter().enumerate() {
        let along = (at.x - start.x) * dx + (at.y - start.y) * dy;
        let distance = if along <= 0.0 {
            squared_distance(*at, start) * factor
        } else if along >= squared_length {
            squared_distance(*at, end) * factor
        } else {
            let across = (at.x - start.x) * dy - (at.y - start.y) * dx;
            across * across
        };
        if distance > greatest {
            (found, greatest) = (Some(index), distance);
        }
    }
    found
}

/// Simplifies by the method of Visvalingam and Whyatt: removes vertices while one spans less than this area with its neighbours.
pub fn simplify_by_area(shape: &mut Shape, area_min: f64) {
    let before = shape.vertex_count();
    change_paths(shape, &mut |path, role| {
        visvalingam(path, area_min, if role == Role::Shell { role.vertices_min() } else { 2 })
    });
    if shape.vertex_count() < before {
        drop_collapsed(shape);
    }
}

fn visvalingam(path: &mut Vec<Coord>, area_min: f64, vertices_min: usize) {
    struct Link {
        previous: usize,
        next: usize,
        /// The area with the neighbours. It is `None` for a removed vertex.
        area: Option<f64>,
    }
    let count = path.len();
    sextant_resources::reserve(count * 2 * size_of::<Link>());
    let area_at = |previous: usize, index: usize, next: usize| match (path.get(previous), path.get(next)) {
        (Some(previous), Some(next)) => triangle_area(*previous, path[index], *next),
        _ => f64::INFINITY,
    };
    let mut links = Vec::with_capacity(count);
    // The bits of numbers that are not negative sort as the numbers do.
    let mut queue = BinaryHeap::with_capacity(count);
    for index in 0..count {
        checkpoint();
        let (previous, next) = (index.wrapping_sub(1), index + 1);
        let area = area_at(previous, index, next);
        links.push(Link { previous, next, area: Some(area) });
        queue.push(Reverse((area.to_bits(), index)));
    }
    let mut remaining = count;
    while let Some(Reverse((bits, index))) = queue.pop() {
        checkpoint();
        let Link { previous, next, area } = links[index];
        if remaining <= vertices_min || !area.is_some_and(|area| area.to_bits() == bits && area < area_min) {
            continue;
        }
        // The ends have an infinite area, so that this vertex has both neighbours.
        links[index].area = None;
        links[previous].next = next;
        links[next].previous = previous;
        remaining -= 1;
        for neighbour in [previous, next] {
            let area = area_at(links[neighbour].previous, neighbour, links[neighbour].next);
            links[neighbour].area = Some(area);
            queue.push(Reverse((area.to_bits(), neighbour)));
        }
    }
    *path = path.iter().zip(&links).filter(|(_, link)| link.area.is_some()).map(|(at, _)| *at).collect();
}

/// Returns the area of a triangle in space.
fn triangle_area(a: Coord, b: Coord, c: Coord) -> f64 {
    let (u, v) = ([a.x - b.x, a.y - b.y, a.z - b.z], [c.x - b.x, c.y - b.y, c.z - b.z]);
    let [x, y, z] = [u[1] * v[2] - u[2] * v[1], u[2] * v[0] - u[0] * v[2], u[0] * v[1] - u[1] * v[0]];
    x.hypot(y).hypot(z) / 2.0
}

/// Removes the vertices within the tolerance of the one before, and the points of a multipoint within the tolerance of another.
pub fn remove_repeated_points(shape: &mut Shape, tolerance: f64) {
    match shape {
        Shape::MultiPoint(all) => thin_points(all, tolerance.max(0.0)),
        Shape::Collection(all) => all.iter_mut().for_each(|one| remove_repeated_points(one, tolerance)),
        _ => change_paths(shape, &mut |path, role| thin_path(path, tolerance, role.vertices_min())),
    }
}

fn thin_path(path: &mut Vec<Coord>, tolerance: f64, vertices_min: usize) {
    let mut kept: Vec<Coord> = Vec::with_capacity(path.len());
    for (index, at) in path.iter().enumerate() {
        let remaining = path.len() - index;
        let repeats = |last: &Coord| {
            if tolerance > 0.0 { squared_distance(*last, *at) <= tolerance * tolerance } else { last == at }
        };
        if kept.len() + remaining > vertices_min && kept.last().is_some_and(repeats) {
            if remaining > 1 {
                continue;
            }
            // The path keeps its end, so the vertex before that gives way.
            kept.pop();
        }
        kept.push(*at);
    }
    *path = kept;
}

/// As in PostGIS, the lowest of near points stays, and the points are sorted if any is removed.
fn thin_points(all: &mut Vec<Option<Coord>>, tolerance: f64) {
    let mut points: Vec<Coord> = all.iter().flatten().copied().collect();
    let count = points.len();
    sextant_resources::reserve(count * 6 * size_of::<Coord>());
    points.sort_by(|one, other| one.y.total_cmp(&other.y));
    let limit = tolerance * tolerance;
    let steps: &[f64] = if limit > 0.0 { &[-1.0, 0.0, 1.0] } else { &[0.0] };
    let cell = |value: f64, step: f64| {
        (step + if limit > 0.0 { (value / tolerance).floor() } else { value }).to_bits()
    };
    // The kept points are farther apart than a cell is wide, so that each cell has only a few.
    let mut cells: HashMap<(u64, u64), Vec<Coord>> = HashMap::new();
    points.retain(|at| {
        checkpoint();
        if !(at.x.is_finite() && at.y.is_finite()) {
            return true;
        }
        let around = steps.iter().flat_map(|dx| steps.iter().map(move |dy| (*dx, *dy)));
        let is_repeated = around
            .filter_map(|(dx, dy)| cells.get(&(cell(at.x, dx), cell(at.y, dy))))
            .flatten()
            .any(|other| squared_distance(*at, *other) <= limit);
        if !is_repeated {
            cells.entry((cell(at.x, 0.0), cell(at.y, 0.0))).or_default().push(*at);
        }
        !is_repeated
    });
    if points.len() < count {
        points.sort_by(|one, other| one.x.total_cmp(&other.x));
        *all = points.into_iter().map(Some).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::super::paths::path;
    use super::*;

    #[test]
    fn a_preserved_shell_keeps_four_vertices() {
        let mut ring = path(&[(0, 0), (2, 0), (3, 1), (3, 3), (1, 4), (0, 2), (0, 0)]);
        douglas_peucker(&mut ring, 10.0, 4);
        assert_eq!(ring, path(&[(0, 0), (2, 0), (3, 3), (0, 0)]));
    }

    #[test]
    fn areas_are_recomputed_after_each_removal() {
        let mut line = path(&[(0, 0), (1, 1), (2, 0), (3, 1), (4, 0), (5, 1)]);
        visvalingam(&mut line, 1.0, 2);
        assert_eq!(line.len(), 6);
        visvalingam(&mut line, 1.5, 2);
        assert_eq!(line, path(&[(0, 0), (5, 1)]));
    }

    #[test]
    fn near_vertices_are_removed_but_the_ends_stay() {
        let mut line = path(&[(0, 0), (1, 0), (2, 0), (3, 0), (4, 0), (5, 0)]);
        thin_path(&mut line, 1.0, 2);
        assert_eq!(line, path(&[(0, 0), (2, 0), (5, 0)]));
        let mut points: Vec<_> = path(&[(3, 0), (2, 0), (1, 0), (0, 0)]).into_iter().map(Some).collect();
        thin_points(&mut points, 1.1);
        assert_eq!(points, [Some(Coord::xy(1.0, 0.0)), Some(Coord::xy(3.0, 0.0))]);
    }
}
