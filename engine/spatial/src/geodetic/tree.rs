//! A hierarchy of boxes over the edges of a shape.

use sextant_resources::{checkpoint, reserve};

use super::sphere::{Arc, Bounds, TOLERANCE, Vector};

const LEAF_EDGES: usize = 4;

#[derive(Debug, Clone, Copy)]
pub(super) struct Edge {
    pub(super) arc: Arc,
    /// The number of the polygon that the edge bounds, if any.
    pub(super) polygon: Option<u32>,
}

#[derive(Debug)]
struct Node {
    bounds: Bounds,
    first_edge: usize,
    end_edge: usize,
    children: Option<[usize; 2]>,
}

/// The edges of a shape, of which there is at least one.
#[derive(Debug)]
pub(super) struct Tree {
    edges: Vec<Edge>,
    /// Children precede their parent, so the root is last.
    nodes: Vec<Node>,
}

/// The state of a search for the nearest points of two shapes. Distances are chords.
pub(super) struct Search {
    /// Only a pair that is at most this far apart is of interest.
    pub(super) limit: f64,
    /// The search ends with a pair that is at most this far apart.
    pub(super) sufficient: f64,
    pub(super) found: Option<(Vector, Vector)>,
}

impl Search {
    fn is_over(&self) -> bool {
        self.found.is_some() && self.limit <= self.sufficient
    }

    pub(super) fn consider(&mut self, one: &Arc, other: &Arc) {
        let pair = one.nearest_pair(other);
        let chord = pair.0.chord(pair.1);
        if chord < self.limit || (chord == self.limit && self.found.is_none()) {
            (self.limit, self.found) = (chord, Some(pair));
        }
    }
}

/// A node of a tree, or a single point.
#[derive(Clone, Copy)]
pub(super) struct Branch<'t> {
    bounds: &'t Bounds,
    edges: &'t [Edge],
    children: Option<(&'t Tree, [usize; 2])>,
}

impl<'t> Branch<'t> {
    pub(super) fn leaf(bounds: &'t Bounds, edges: &'t [Edge]) -> Branch<'t> {
        Branch { bounds, edges, children: None }
    }

    pub(super) fn bounds(self) -> Bounds {
        *self.bounds
    }

    pub(super) fn edges(self) -> &'t [Edge] {
        self.edges
    }

    fn halves(self) -> Option<[Branch<'t>; 2]> {
        self.children.map(|(tree, children)| children.map(|child| tree.branch(child)))
    }

    /// Visits at least the edges that touch an arc.
    pub(super) fn for_each_near(self, arc: &Arc, bounds: &Bounds, visit: &mut dyn FnMut(&Edge)) {
        if self.bounds.gap(bounds) > TOLERANCE || !self.bounds.touches_plane(arc.normal) {
            return;
        }
        checkpoint();
        match self.halves() {
            Some(halves) => halves.into_iter().for_each(|half| half.for_each_near(arc, bounds, visit)),
            None => self.edges.iter().for_each(visit),
        }
    }

    /// Looks for the nearest points of the edges of two branches. The larger branch is divided, and its nearer half comes first.
    pub(super) fn search(self, other: Branch<'t>, search: &mut Search) {
        checkpoint();
        let is_larger = || self.bounds.extent().length() >= other.bounds.extent().length();
        let pairs = match (self.halves(), other.halves()) {
            (Some(halves), others) if others.is_none() || is_larger() => halves.map(|half| (half, other)),
            (_, Some(halves)) => halves.map(|half| (self, half)),
            _ => {
                return self
                    .edges
                    .iter()
                    .for_each(|one| other.edges.iter().for_each(|two| search.consider(&one.arc, &two.arc)));
            }
        };
        let gaps = pairs.map(|(one, two)| one.bounds.gap(two.bounds));
        for index in if gaps[0] <= gaps[1] { [0, 1] } else { [1, 0] } {
            // Once there is a pair, only a nearer one matters. This keeps shapes with many equal vertices from taking quadratic time.
            let is_promising = if search.found.is_some() {
                gaps[index] < search.limit
            } else {
                gaps[index] <= search.limit + TOLERANCE
            };
            if is_promising && !search.is_over() {
                pairs[index].0.search(pairs[index].1, search);
            }
        }
    }
}

impl Tree {
    pub(super) fn new(edges: Vec<Edge>) -> Option<Tree> {
        reserve(edges.len() * size_of::<Node>());
        let count = edges.len();
        let mut tree = Tree { edges, nodes: Vec::with_capacity(count / 2 + 1) };
        tree.add_node(0, count).map(|_| tree)
    }

    fn add_node(&mut self, first_edge: usize, end_edge: usize) -> Option<usize> {
        checkpoint();
        let edges = &mut self.edges[first_edge..end_edge];
        let (bounds, children) = if edges.len() <= LEAF_EDGES {
            (edges.iter().map(|edge| edge.arc.bounds()).reduce(Bounds::union)?, None)
        } else {
            let centre = |edge: &Edge| edge.arc.start + edge.arc.end;
            let extent = edges.iter().map(|edge| Bounds::of(centre(edge))).reduce(Bounds::union)?.extent().0;
            let axis = (0..3).max_by(|a, b| extent[*a].total_cmp(&extent[*b]))?;
            let half = edges.len() / 2;
            edges.select_nth_unstable_by(half, |a, b| centre(a).0[axis].total_cmp(&centre(b).0[axis]));
            let children =
                [self.add_node(first_edge, first_edge + half)?, self.add_node(first_edge + half, end_edge)?];
            (self.nodes[children[0]].bounds.union(self.nodes[children[1]].bounds), Some(children))
        };
        self.nodes.push(Node { bounds, first_edge, end_edge, children });
        Some(self.nodes.len() - 1)
    }

    fn branch(&self, index: usize) -> Branch<'_> {
        let node = &self.nodes[index];
        Branch {
            bounds: &node.bounds,
            edges: &self.edges[node.first_edge..node.end_edge],
            children: node.children.map(|two| (self, two)),
        }
    }

    pub(super) fn root(&self) -> Branch<'_> {
        self.branch(self.nodes.len() - 1)
    }
}
