//! The Douglas-Peucker simplification, restricted to shortcuts that change no topology.

use sextant_resources::checkpoint_after;

use super::edges::Windings;
use super::segment::{Meeting, distance_to_segment, meeting};
use super::tree::{Bounds, Tree};
use super::{Location, Parts, check_coordinates, without_m};
use crate::{Coord, Error, Geometry, Result, Shape};

/// All paths of a shape while they are simplified.
struct Network {
    vertices: Vec<Coord>,
    /// For each vertex, the vertex at the end of the current segment from it. The last of a path, and a removed one, have none.
    next: Vec<Option<usize>>,
    /// For each original segment, the start of the current segment that stands for it.
    owners: Vec<usize>,
    /// The original segments, by their first vertices.
    segments: Tree,
    /// The second vertex of each path, which shows on which side of a shortcut the path is.
    witnesses: Vec<usize>,
    witness_tree: Tree,
    tolerance: f64,
}

impl Network {
    /// Whether the segment between two vertices meets no other, and moves no path to its other side.
    fn allows_shortcut(&self, first: usize, last: usize) -> bool {
        let (shortcut, section) = ([self.vertices[first], self.vertices[last]], &self.vertices[first..=last]);
        // A current segment is within the tolerance of the original ones that it stands for.
        let Bounds { low, high } = Bounds::between(shortcut[0], shortcut[1]);
        let near =
            Bounds { low: low.map(|low| low - self.tolerance), high: high.map(|high| high + self.tolerance) };
        let is_blocked = self.segments.any(&near, &mut |segment| {
            let owner = self.owners[segment];
            let Some(end) = self.next[owner].filter(|_| !(first..last).contains(&owner)) else {
                return false;
            };
            let other = [self.vertices[owner], self.vertices[end]];
            let is_shared =
                |at: Coord| [shortcut, other].iter().all(|ends| ends.iter().any(|end| end.equals_2d(at)));
            match meeting(shortcut, other) {
                None => false,
                Some(Meeting::Touch(at)) => !is_shared(at),
                Some(Meeting::Overlap(from, to)) => !(is_shared(from) && is_shared(to)),
                Some(Meeting::Cross) => true,
            }
        });
        !is_blocked
            && !self.witness_tree.any(&Bounds::around(section), &mut |path| {
                let witness = self.witnesses[path];
                if (first..=last).contains(&witness) {
                    return false;
                }
                checkpoint_after(size_of_val(section));
                let (at, mut windings) = (self.vertices[witness], Windings::default());
                section.windows(2).for_each(|ends| windings.add(ends[0], ends[1], 1, at));
                windings.add(shortcut[1], shortcut[0], 1, at);
                windings.location() == Location::Interior
            })
    }

    /// Simplifies the path between two vertices to no fewer than `least` vertices.
    fn simplify(&mut self, start: usize, end: usize, least: usize) -> Vec<Coord> {
        let (mut kept, mut pending) = (vec![self.vertices[start]], vec![(start, end, 1)]);
        while let Some((first, last, depth)) = pending.pop() {
            checkpoint_after((last - first) * size_of::<Coord>());
            let (from, to) = (self.vertices[first], self.vertices[last]);
            let distances =
                (first + 1..last).map(|at| (distance_to_segment(from, to, self.vertices[at]), at));
            if let Some((distance, farthest)) =
                distances.reduce(|best, next| if next.0 > best.0 { next } else { best })
            {
                // Each level of the division keeps at least one vertex.
                let keeps_enough = kept.len() >= least || depth + 1 >= least;
                if !(keeps_enough && distance <= self.tolerance && self.allows_shortcut(first, last)) {
                    pending.extend([(farthest, last, depth + 1), (first, farthest, depth + 1)]);
                    continue;
                }
                self.next[first] = Some(last);
                self.owners[first..last].fill(first);
            }
            if last > first {
                kept.push(to);
            }
        }
        kept
    }
}

/// Visits each line and ring that has vertices, with the least number that it must keep.
fn for_each_path_mut(shape: &mut Shape, visit: &mut dyn FnMut(&mut Vec<Coord>, usize)) {
    let mut each = |paths: &mut [Vec<Coord>], is_ring: bool| {
        for path in paths.iter_mut().filter(|path| !path.is_empty()) {
            let is_closed = is_ring || path[0].equals_2d(path[path.len() - 1]);
            visit(path, if is_closed { 4 } else { 2 });
        }
    };
    match shape {
        Shape::Point(_) | Shape::MultiPoint(_) => {}
        Shape::LineString(line) => each(std::slice::from_mut(line), false),
        Shape::MultiLineString(lines) => each(lines, false),
        Shape::Polygon(rings) => each(rings, true),
        Shape::MultiPolygon(all) => all.iter_mut().for_each(|rings| each(rings, true)),
        Shape::Collection(all) => all.iter_mut().for_each(|one| for_each_path_mut(one, visit)),
    }
}

pub fn simplify_preserving_topology(input: &Geometry, tolerance: f64) -> Result<Geometry> {
    if input.shape.is_empty() {
        return Ok(input.clone());
    }
    if tolerance < 0.0 {
        return Err(Error::invalid("GEOSSimplify: IllegalArgumentException: Tolerance must be non-negative"));
    }
    check_coordinates(&input.shape)?;
    let (mut shape, mut vertices, mut next, mut witnesses) =
        (input.shape.clone(), Vec::new(), Vec::new(), Vec::new());
    for_each_path_mut(&mut shape, &mut |path, _| {
        witnesses.push(vertices.len() + usize::from(path.len() > 1));
        next.extend((vertices.len() + 1..vertices.len() + path.len()).map(Some).chain([None]));
        vertices.extend_from_slice(path);
    });
    let between = |from: usize, to: usize| Bounds::between(vertices[from], vertices[to]);
    let segments =
        Tree::new(next.iter().enumerate().map(|(from, to)| between(from, to.unwrap_or(from))).collect());
    let witness_tree = Tree::new(witnesses.iter().map(|at| between(*at, *at)).collect());
    let owners = (0..vertices.len()).collect();
    let (mut network, mut start) =
        (Network { vertices, next, owners, segments, witnesses, witness_tree, tolerance }, 0);
    for_each_path_mut(&mut shape, &mut |path, least| {
        let end = start + path.len();
        *path = network.simplify(start, end - 1, least);
        start = end;
    });
    Ok(without_m(input, unwrapped(shape)))
}

/// As in PostGIS, a multi-shape with one member becomes that member.
fn unwrapped(shape: Shape) -> Shape {
    match shape {
        Shape::Collection(all) => Shape::Collection(all.into_iter().map(unwrapped).collect()),
        _ => Parts::of(&shape).into_shape(shape.kind()),
    }
}
