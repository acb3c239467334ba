//! The graph of two shapes' edges, in which each link knows its place in both shapes.

use std::collections::HashMap;

use sextant_resources::{checkpoint, reserve};

use super::Parts;
use super::edges::{Edge, EdgeList};
use super::noding::{Crossings, Noded};
use super::segment::{Key, key, segment_key};
use crate::{Coord, Result};

/// The place of a link or a vertex in one shape.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Place {
    pub(super) is_on_line: bool,
    pub(super) is_on_ring: bool,
    /// Whether a polygon covers the left and the right side.
    pub(super) sides: [bool; 2],
}

impl Place {
    pub(super) fn is_covered(self) -> bool {
        self.is_on_line || self.is_on_ring || self.sides != [false; 2]
    }

    fn add(&mut self, other: Place) {
        self.is_on_line |= other.is_on_line;
        self.is_on_ring |= other.is_on_ring;
        self.sides = [self.sides[0] | other.sides[0], self.sides[1] | other.sides[1]];
    }
}

/// A stretch that one or more edges share.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) edge: Edge,
    pub(super) places: [Place; 2],
    /// For each shape, the sum of the windings of its rings here.
    windings: [i64; 2],
}

pub(super) struct Arrangement {
    pub(super) noded: Noded,
    pub(super) links: Vec<Link>,
    /// The number of the second shape's first path.
    pub(super) second_start: usize,
}

impl Arrangement {
    /// The polygons of one shape must not overlap. Points are ignored.
    pub(super) fn new(shapes: [&Parts; 2], crossings: Crossings) -> Result<Arrangement> {
        let mut list = EdgeList::default();
        let [second_start, _] = shapes.map(|parts| {
            parts.lines.iter().for_each(|line| list.add_path(line, 0));
            parts.polygons.iter().for_each(|rings| list.add_polygon(rings));
            list.starts.len()
        });
        let noded = Noded::with(list, crossings)?;
        reserve(noded.pieces.len() * 3 * size_of::<Link>());
        let mut links: Vec<Link> = Vec::with_capacity(noded.pieces.len());
        let mut positions = HashMap::new();
        for piece in &noded.pieces {
            checkpoint();
            let position = if noded.is_node(piece.from) {
                *positions.entry(segment_key(piece.from, piece.to)).or_insert(links.len())
            } else {
                links.len()
            };
            if position == links.len() {
                links.push(Link { edge: *piece, places: Default::default(), windings: [0; 2] });
            }
            let link = &mut links[position];
            let winding = if link.edge.from.equals_2d(piece.from) { piece.winding } else { -piece.winding };
            let shape = usize::from(piece.path >= second_start);
            link.windings[shape] += i64::from(winding);
            let place = &mut link.places[shape];
            place.is_on_line |= winding == 0;
            place.is_on_ring |= winding != 0;
            place.sides = [link.windings[shape] > 0, link.windings[shape] < 0];
        }
        let mut arrangement = Arrangement { noded, links, second_start };
        for shape in (0..2).filter(|shape| !shapes[*shape].polygons.is_empty()) {
            arrangement.locate_links(shape);
        }
        Ok(arrangement)
    }

    /// Finds out which of the links that are not on a shape's rings start within its polygons.
    fn locate_links(&mut self, shape: usize) {
        let is_own_ring =
            |piece: &&Edge| piece.winding != 0 && usize::from(piece.path >= self.second_start) == shape;
        let edges = self.noded.pieces.iter().filter(is_own_ring).copied().collect();
        let area = EdgeList { edges, starts: Vec::new() }.indexed();
        let mut previous: Option<(Edge, bool)> = None;
        for link in self.links.iter_mut().filter(|link| link.windings[shape] == 0) {
            checkpoint();
            let (edge, place) = (link.edge, &mut link.places[shape]);
            if place.is_on_ring {
                // Either a gap has closed here, or a polygon has collapsed to a line.
                let is_inside = area.is_entered_by(edge.ends());
                *place = Place { is_on_line: !is_inside, is_on_ring: false, sides: [is_inside; 2] };
                continue;
            }
            let is_inside = match previous {
                Some((before, is_inside)) if self.noded.continues(&before, &edge) => is_inside,
                _ => area.is_entered_by(edge.ends()),
            };
            place.sides = [is_inside; 2];
            previous = Some((edge, is_inside));
        }
    }

    /// Returns the ends of links that `is_wanted` accepts, each with the places of all its links.
    pub(super) fn vertices(&self, is_wanted: &dyn Fn(Coord) -> bool) -> HashMap<Key, (Coord, [Place; 2])> {
        let mut vertices = HashMap::new();
        for link in &self.links {
            checkpoint();
            for at in link.edge.ends().into_iter().filter(|at| is_wanted(*at)) {
                let (_, places) = vertices.entry(key(at)).or_insert((at, link.places));
                places[0].add(link.places[0]);
                places[1].add(link.places[1]);
            }
        }
        vertices
    }
}
