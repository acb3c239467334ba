//! The edges of a shape, and an index of them.

use sextant_resources::{checkpoint_after, reserve};

use super::segment::{Meeting, is_on_segment, meeting, side};
use super::tree::{Bounds, Tree};
use super::{Location, Rings, signed_area};
use crate::{Coord, Part, Shape};

/// A segment of a line or ring. A point, or a path without length, is one edge with equal ends.
#[derive(Debug, Clone, Copy)]
pub(super) struct Edge {
    pub(super) from: Coord,
    pub(super) to: Coord,
    /// The number of its point, line or ring.
    pub(super) path: usize,
    /// 1 if a polygon's interior is on the left, -1 if it is on the right, and 0 for a point or line.
    pub(super) winding: i8,
}

impl Edge {
    pub(super) fn ends(&self) -> [Coord; 2] {
        [self.from, self.to]
    }

    pub(super) fn bounds(&self) -> Bounds {
        Bounds::between(self.from, self.to)
    }
}

/// Edges in the order of their paths.
#[derive(Debug, Default)]
pub(super) struct EdgeList {
    pub(super) edges: Vec<Edge>,
    /// The position of each path's first edge.
    pub(super) starts: Vec<usize>,
}

/// Returns the [`Edge::winding`] of a polygon's ring.
pub(super) fn ring_winding(ring: &[Coord], is_shell: bool) -> i8 {
    if (signed_area(ring) > 0.0) == is_shell { 1 } else { -1 }
}

impl EdgeList {
    pub(super) fn add_path(&mut self, vertices: &[Coord], winding: i8) {
        let Some(&(mut from)) = vertices.first() else { return };
        reserve(vertices.len() * size_of::<Edge>());
        checkpoint_after(size_of_val(vertices));
        let (path, start) = (self.starts.len(), self.edges.len());
        self.starts.push(start);
        for &to in vertices {
            if !to.equals_2d(from) {
                self.edges.push(Edge { from, to, path, winding });
                from = to;
            }
        }
        if self.edges.len() == start {
            self.edges.push(Edge { from, to: from, path, winding });
        }
    }

    pub(super) fn add_polygon(&mut self, rings: &[Vec<Coord>]) {
        for (number, ring) in rings.iter().enumerate() {
            self.add_path(ring, ring_winding(ring, number == 0));
        }
    }

    pub(super) fn indexed(self) -> EdgeIndex {
        let tree = Tree::new(self.edges.iter().map(Edge::bounds).collect());
        EdgeIndex { edges: self.edges, starts: self.starts, tree }
    }
}

/// Counts how often rings wind around a point, by the edges that pass to its right.
#[derive(Default)]
pub(super) struct Windings {
    count: i64,
    is_on_ring: bool,
}

impl Windings {
    #[inline]
    pub(super) fn add(&mut self, from: Coord, to: Coord, winding: i8, at: Coord) {
        if (from.y > at.y) != (to.y > at.y) {
            let (side, upward) = (side(from, to, at), if to.y > from.y { 1 } else { -1 });
            self.is_on_ring |= side == 0;
            self.count += if side == upward { i64::from(upward * winding) } else { 0 };
        } else if from.y == at.y || to.y == at.y {
            self.is_on_ring |= is_on_segment(from, to, at);
        }
    }

    /// The same for the point that is infinitely near the start of a segment, on it. Edges along the segment count as if
    /// the point were a little to their right.
    pub(super) fn add_near(&mut self, edge: &Edge, [start, end]: [Coord; 2]) {
        let is_above = |at: Coord| at.y > start.y || at.y == start.y && end.y < start.y;
        if is_above(edge.from) != is_above(edge.to) {
            let upward = if edge.to.y > edge.from.y { 1 } else { -1 };
            let side = match side(edge.from, edge.to, start) {
                0 => side(edge.from, edge.to, end),
                side => side,
            };
            self.count += if side == upward { i64::from(upward * edge.winding) } else { 0 };
        }
    }

    pub(super) fn add_ring(&mut self, ring: &[Coord], is_shell: bool, at: Coord) {
        let mut own = Windings::default();
        ring.windows(2).for_each(|ends| own.add(ends[0], ends[1], 1, at));
        self.is_on_ring |= own.is_on_ring;
        if own.count != 0 {
            self.count += own.count * i64::from(ring_winding(ring, is_shell));
        }
    }

    pub(super) fn location(&self) -> Location {
        match self {
            Windings { is_on_ring: true, .. } => Location::Boundary,
            Windings { count: 0, .. } => Location::Exterior,
            _ => Location::Interior,
        }
    }
}

#[derive(Debug)]
pub(super) struct EdgeIndex {
    pub(super) edges: Vec<Edge>,
    pub(super) starts: Vec<usize>,
    pub(super) tree: Tree,
}

impl EdgeIndex {
    pub(super) fn of_shape(shape: &Shape) -> EdgeIndex {
        let mut list = EdgeList::default();
        shape.for_each_part(&mut |part| match part {
            Part::Point(at) => list.add_path(&[*at], 0),
            Part::Line(line) => list.add_path(line, 0),
            Part::Polygon(rings) => list.add_polygon(rings),
        });
        list.indexed()
    }

    pub(super) fn of_polygons(polygons: &[Rings]) -> EdgeIndex {
        let mut list = EdgeList::default();
        polygons.iter().for_each(|rings| list.add_polygon(rings));
        list.indexed()
    }

    /// Visits the edges of rings that may pass through a point or to its right.
    pub(super) fn for_each_on_ray(&self, at: Coord, mut visit: impl FnMut(&Edge)) {
        self.tree.for_each(&Bounds { low: [at.x, at.y], high: [f64::INFINITY, at.y] }, &mut |edge| {
            if self.edges[edge].winding != 0 {
                visit(&self.edges[edge]);
            }
        });
    }

    /// Locates a point in the polygons alone.
    pub(super) fn locate_in_area(&self, at: Coord) -> Location {
        let mut windings = Windings::default();
        self.for_each_on_ray(at, |edge| windings.add(edge.from, edge.to, edge.winding, at));
        windings.location()
    }

    /// Whether a segment leaves its start into a polygon. Edges along it must cancel each other.
    pub(super) fn is_entered_by(&self, segment: [Coord; 2]) -> bool {
        let mut windings = Windings::default();
        self.for_each_on_ray(segment[0], |edge| windings.add_near(edge, segment));
        windings.count != 0
    }

    pub(super) fn has_edge_at(&self, at: Coord) -> bool {
        self.tree.any(&Bounds::between(at, at), &mut |edge| {
            side(self.edges[edge].from, self.edges[edge].to, at) == 0
        })
    }

    /// Whether an edge meets one of the other index.
    pub(super) fn meets(&self, other: &EdgeIndex) -> bool {
        let (few, many) = if self.edges.len() < other.edges.len() { (self, other) } else { (other, self) };
        few.edges.iter().any(|edge| {
            many.tree.any(&edge.bounds(), &mut |near| meeting(edge.ends(), many.edges[near].ends()).is_some())
        })
    }

    /// Returns the positions of a path's edges.
    pub(super) fn path_range(&self, path: usize) -> std::ops::Range<usize> {
        self.starts[path]..self.starts.get(path + 1).copied().unwrap_or(self.edges.len())
    }

    /// Whether `test` holds for two own edges that meet, other than in the vertex between neighbours. The lower position is first.
    pub(super) fn any_meeting(&self, test: &mut dyn FnMut(usize, usize, Meeting) -> bool) -> bool {
        self.edges.iter().enumerate().any(|(i, edge)| {
            self.tree.any(&edge.bounds(), &mut |j| {
                let other = &self.edges[j];
                let are_neighbours = || {
                    edge.path == other.path
                        && (j == i + 1
                            || self.path_range(edge.path) == (i..j + 1) && other.to.equals_2d(edge.from))
                };
                j > i
                    && match meeting(edge.ends(), other.ends()) {
                        None => false,
                        Some(Meeting::Touch(_)) if are_neighbours() => false,
                        Some(how) => test(i, j, how),
                    }
            })
        })
    }
}
