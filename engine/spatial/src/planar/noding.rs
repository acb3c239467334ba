//! Cuts edges where they meet.

use std::cmp::Ordering;
use std::collections::HashSet;

use sextant_resources::{checkpoint, reserve};

use super::edges::{Edge, EdgeList};
use super::segment::{Key, Meeting, crossing, key, side};
use crate::{Coord, Error, Result};

/// The greatest number of cuts. Edges can cross quadratically often.
pub(super) const CUTS_MAX: usize = 5_000_000;

pub(super) fn too_many_cuts() -> Error {
    Error::limit(format!("the edges of these geometries cross more than {CUTS_MAX} times"))
}

/// Paths whose edges meet only in their ends, apart from the rounding of crossings.
pub(super) struct Noded {
    /// The pieces of the edges, in the order of their paths. None has equal ends.
    pub(super) pieces: Vec<Edge>,
    /// The points where edges meet, other than as neighbours in a path.
    pub(super) nodes: HashSet<Key>,
    /// The pairs of edges that cross where there is no node.
    pub(super) uncut: Vec<UncutCrossing>,
}

/// What to do with edges that cross.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Crossings {
    /// Cuts them in the rounded point, which bends them slightly.
    Cut,
    /// Only lists them, so that all pieces are exact. Their ends become nodes.
    List,
}

pub(super) struct UncutCrossing {
    pub(super) paths: [usize; 2],
    pub(super) are_rings: [bool; 2],
    /// The point, if floats can express it.
    at: Option<Key>,
}

impl Noded {
    pub(super) fn new(list: EdgeList) -> Result<Noded> {
        Noded::with(list, Crossings::Cut)
    }

    pub(super) fn with(list: EdgeList, crossings: Crossings) -> Result<Noded> {
        let mut uncut = Vec::new();
        let index = list.indexed();
        let (mut cuts, mut nodes) = (Vec::<(usize, Coord)>::new(), HashSet::new());
        let is_too_large = index.any_meeting(&mut |i, j, how| {
            let points = match how {
                Meeting::Touch(at) => [Some(at), None],
                Meeting::Cross if crossings == Crossings::List => {
                    let edges = [&index.edges[i], &index.edges[j]];
                    let at = crossing(edges[0].ends(), edges[1].ends());
                    reserve(size_of::<UncutCrossing>());
                    uncut.push(UncutCrossing {
                        paths: edges.map(|edge| edge.path),
                        are_rings: edges.map(|edge| edge.winding != 0),
                        at: edges.iter().all(|edge| side(edge.from, edge.to, at) == 0).then(|| key(at)),
                    });
                    nodes.extend(edges.into_iter().flat_map(Edge::ends).map(key));
                    [None, None]
                }
                Meeting::Cross => [Some(crossing(index.edges[i].ends(), index.edges[j].ends())), None],
                Meeting::Overlap(first, last) => [Some(first), Some(last)],
            };
            for at in points.into_iter().flatten() {
                nodes.insert(key(at));
                for edge in [i, j] {
                    if !index.edges[edge].ends().iter().any(|end| end.equals_2d(at)) {
                        reserve(2 * size_of::<Edge>());
                        cuts.push((edge, at));
                    }
                }
            }
            cuts.len() + uncut.len() > CUTS_MAX
        });
        if is_too_large {
            return Err(too_many_cuts());
        }
        cuts.sort_by_key(|cut| cut.0);
        let mut groups = cuts.chunk_by_mut(|a, b| a.0 == b.0).peekable();
        let mut pieces = Vec::with_capacity(index.edges.len());
        for (position, edge) in index.edges.iter().enumerate() {
            checkpoint();
            let own = groups.next_if(|group| group[0].0 == position).unwrap_or_default();
            own.sort_by(|a, b| progress(edge, a.1, b.1));
            let mut from = edge.from;
            for to in own.iter().map(|cut| cut.1).chain([edge.to]) {
                if !to.equals_2d(from) {
                    pieces.push(Edge { from, to, ..*edge });
                    from = to;
                }
            }
        }
        uncut.retain(|crossing| crossing.at.is_none_or(|at| !nodes.contains(&at)));
        Ok(Noded { pieces, nodes, uncut })
    }

    pub(super) fn is_node(&self, at: Coord) -> bool {
        self.nodes.contains(&key(at))
    }

    /// Joins some of the pieces to lines that end at nodes.
    pub(super) fn lines(&self, pieces: &mut dyn Iterator<Item = &Edge>) -> Vec<Vec<Coord>> {
        let mut lines: Vec<Vec<Coord>> = Vec::new();
        let mut previous: Option<&Edge> = None;
        for piece in pieces {
            checkpoint();
            let continues = previous.is_some_and(|previous| self.continues(previous, piece));
            match lines.last_mut() {
                Some(line) if continues => line.push(piece.to),
                _ => lines.push(vec![piece.from, piece.to]),
            }
            previous = Some(piece);
        }
        lines
    }

    /// Whether a piece follows another in its path, with no node between them.
    pub(super) fn continues(&self, previous: &Edge, piece: &Edge) -> bool {
        previous.path == piece.path && previous.to.equals_2d(piece.from) && !self.is_node(piece.from)
    }

    /// Returns the rings of two shapes with their cuts as vertices, turned to have the interior on their left.
    pub(super) fn rings(&self, second_start: usize) -> [Vec<Vec<Coord>>; 2] {
        let mut rings = [Vec::new(), Vec::new()];
        for pieces in self.pieces.chunk_by(|a, b| a.path == b.path).filter(|pieces| pieces[0].winding != 0) {
            let mut ring = vec![pieces[0].from];
            ring.extend(pieces.iter().map(|piece| piece.to));
            if pieces[0].winding < 0 {
                ring.reverse();
            }
            rings[usize::from(pieces[0].path >= second_start)].push(ring);
        }
        rings
    }
}

/// Orders two points along an edge, without any rounding.
pub(super) fn progress(edge: &Edge, a: Coord, b: Coord) -> Ordering {
    let (dx, dy) = (edge.to.x - edge.from.x, edge.to.y - edge.from.y);
    let compare = |a: f64, b: f64, step: f64| (a * step.signum() + 0.0).total_cmp(&(b * step.signum() + 0.0));
    let (x, y) = (compare(a.x, b.x, dx), compare(a.y, b.y, dy));
    if dx.abs() >= dy.abs() { x.then(y) } else { y.then(x) }
}
