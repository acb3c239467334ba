//! The intersection matrix of the dimensionally extended nine-intersection model (DE-9IM).

use std::collections::{HashMap, HashSet};
use std::fmt;

use sextant_resources::checkpoint;

use super::arrangement::{Arrangement, Place};
use super::edges::{EdgeIndex, Windings};
use super::fill::dissolve;
use super::noding::{Crossings, UncutCrossing};
use super::segment::{Key, key, side};
use super::tree::Bounds;
use super::{Location, Parts, Prepared, Rings, shared_edges};
use crate::{Coord, Error, Kind, Result};

/// Says which ends of lines belong to their boundary, by the number of ends in one point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum BoundaryRule {
    /// The OGC's rule.
    Odd,
    Any,
    Several,
    One,
}

/// The dimension of the intersection of each two of interior, boundary and exterior, as `F`, `0`, `1` or `2`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Matrix([u8; 9]);

impl Matrix {
    /// Reads a matrix. Missing entries are `F`.
    pub fn parse(text: &str) -> Result<Matrix> {
        let mut entries = [b'F'; 9];
        for (entry, symbol) in entries.iter_mut().zip(text.chars()) {
            if !"FfTt*012".contains(symbol) {
                return Err(Error::invalid(format!(
                    "GEOSRelatePatternMatch: IllegalArgumentException: Unknown dimension symbol: {symbol}"
                )));
            }
            *entry = (symbol as u8).to_ascii_uppercase();
        }
        Ok(Matrix(entries))
    }

    /// Compares the matrix with a pattern that a user wrote.
    pub fn matches_pattern(self, pattern: &str) -> Result<bool> {
        if pattern.len() != self.0.len() {
            return Err(Error::invalid(format!(
                "GEOSRelatePattern: IllegalArgumentException: Should be length 9, is [{pattern}] instead"
            )));
        }
        Ok(self.matches(pattern))
    }

    pub(super) fn matches(self, pattern: &str) -> bool {
        self.0.into_iter().zip(pattern.bytes()).all(|(entry, wanted)| match wanted {
            b'*' => true,
            b'T' => !matches!(entry, b'F' | b'*'),
            _ => entry == wanted,
        })
    }

    /// Adds what follows from two edges that cross away from all vertices.
    fn add_crossing(&mut self, are_rings: [bool; 2]) {
        let edges = are_rings.map(|is_ring| if is_ring { Location::Boundary } else { Location::Interior });
        self.raise(edges, 0);
        let sides = |shape: usize| {
            [Location::Interior, Location::Exterior].into_iter().filter(move |_| are_rings[shape])
        };
        sides(1).for_each(|side| self.raise([edges[0], side], 1));
        for own in sides(0) {
            self.raise([own, edges[1]], 1);
            sides(1).for_each(|side| self.raise([own, side], 2));
        }
    }

    fn raise(&mut self, [one, other]: [Location; 2], dimension: u8) {
        let entry = &mut self.0[one as usize * 3 + other as usize];
        *entry = if *entry == b'F' { b'0' + dimension } else { (b'0' + dimension).max(*entry) };
    }
}

impl fmt::Display for Matrix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.0))
    }
}

/// One shape of a relation. A collection counts as the union of its members.
struct Operand {
    parts: Parts,
    points: HashSet<Key>,
    line_boundary: HashSet<Key>,
    overlap: Option<Overlap>,
}

/// The polygons of a collection, of which one can cover the rings of another.
struct Overlap {
    members: EdgeIndex,
    /// For each ring, the number of its polygon.
    owners: Vec<usize>,
    merged: EdgeIndex,
}

impl Overlap {
    fn new(members: &[Rings], merged: &[Rings]) -> Overlap {
        let rings =
            members.iter().enumerate().flat_map(|(owner, rings)| rings.iter().map(move |ring| (owner, ring)));
        Overlap {
            members: EdgeIndex::of_polygons(members),
            owners: rings.filter(|(_, ring)| !ring.is_empty()).map(|(owner, _)| owner).collect(),
            merged: EdgeIndex::of_polygons(merged),
        }
    }

    /// Whether a point on a ring is within the union. Its crossings are rounded, so it is asked only where polygons touch.
    fn covers(&self, at: Coord) -> bool {
        let mut windings: HashMap<usize, Windings> = HashMap::new();
        self.members.for_each_on_ray(at, |edge| {
            windings.entry(self.owners[edge.path]).or_default().add(edge.from, edge.to, edge.winding, at);
        });
        let count = |location| windings.values().filter(|own| own.location() == location).count();
        count(Location::Interior) > 0
            || count(Location::Boundary) > 1 && self.merged.locate_in_area(at) == Location::Interior
    }
}

impl Operand {
    fn pair(prepared: [&Prepared; 2], rule: BoundaryRule) -> Result<[Operand; 2]> {
        let shapes = prepared.map(|one| &one.geometry().shape);
        shapes.into_iter().try_for_each(super::check_coordinates)?;
        let mut parts = shapes.map(Parts::of);
        let members = [0, 1].map(|at| {
            let polygons = &parts[at].polygons;
            (shapes[at].kind() == Kind::Collection && polygons.len() > 1).then(|| polygons.clone())
        });
        shared_edges::cut(&mut parts, members.each_ref().map(Option::is_some))?;
        let ([first, second], [own, theirs]) = (parts, members);
        Ok([Operand::new(first, own, rule)?, Operand::new(second, theirs, rule)?])
    }

    /// `members` are the polygons of a collection that has several, without any cuts.
    fn new(mut parts: Parts, members: Option<Vec<Rings>>, rule: BoundaryRule) -> Result<Operand> {
        let mut overlap = None;
        if let Some(members) = members {
            let merged = dissolve(parts.polygons)?;
            overlap = Some(Overlap::new(&members, &merged));
            parts.polygons = merged;
        }
        let mut ends: HashMap<Key, usize> = HashMap::new();
        for line in &parts.lines {
            checkpoint();
            if line.iter().all(|at| at.equals_2d(line[0])) {
                parts.points.push(line[0]);
            }
            line.first()
                .into_iter()
                .chain(line.last())
                .for_each(|at| *ends.entry(key(*at)).or_default() += 1);
        }
        ends.retain(|_, count| match rule {
            BoundaryRule::Odd => *count % 2 == 1,
            BoundaryRule::Any => true,
            BoundaryRule::Several => *count > 1,
            BoundaryRule::One => *count == 1,
        });
        let points = parts.points.iter().map(|at| key(*at)).collect();
        Ok(Operand { parts, points, line_boundary: ends.into_keys().collect(), overlap })
    }

    fn locate_vertex(&self, at: Coord, place: Place) -> Location {
        match locate_link(place) {
            Location::Interior if place.sides == [false; 2] && self.line_boundary.contains(&key(at)) => {
                Location::Boundary
            }
            Location::Exterior if self.points.contains(&key(at)) => Location::Interior,
            location => location,
        }
    }
}

fn locate_link(place: Place) -> Location {
    match place {
        Place { is_on_ring: true, .. } => Location::Boundary,
        _ if place.is_covered() => Location::Interior,
        _ => Location::Exterior,
    }
}

fn place_of_point(prepared: &Prepared, operand: &Operand, at: Coord) -> Result<Place> {
    let index = prepared.index()?;
    let location = match prepared.locate_in_area(at) {
        Location::Boundary if operand.overlap.as_ref().is_some_and(|overlap| overlap.covers(at)) => {
            Location::Interior
        }
        location => location,
    };
    let is_on_line = index.tree.any(&Bounds::between(at, at), &mut |edge| {
        let edge = &index.edges[edge];
        edge.winding == 0 && side(edge.from, edge.to, at) == 0
    });
    Ok(Place {
        is_on_line,
        is_on_ring: location == Location::Boundary,
        sides: [location == Location::Interior; 2],
    })
}

pub fn relate(one: &Prepared, other: &Prepared, rule: BoundaryRule) -> Result<Matrix> {
    let operands = Operand::pair([one, other], rule)?;
    // What a crossing implies is known only if no other part of the same shape can cover it.
    let is_mixed = operands.iter().any(|one| !one.parts.lines.is_empty() && !one.parts.polygons.is_empty());
    let crossings = if is_mixed { Crossings::Cut } else { Crossings::List };
    let arrangement = Arrangement::new([&operands[0].parts, &operands[1].parts], crossings)?;
    let mut matrix = Matrix(*b"FFFFFFFF2");
    for UncutCrossing { paths, are_rings, .. } in &arrangement.noded.uncut {
        if paths.map(|path| path >= arrangement.second_start) == [false, true] {
            matrix.add_crossing(*are_rings);
        }
    }
    for link in &arrangement.links {
        matrix.raise(link.places.map(locate_link), 1);
        for side in 0..2 {
            let locate =
                |place: Place| if place.sides[side] { Location::Interior } else { Location::Exterior };
            matrix.raise(link.places.map(locate), 2);
        }
    }
    let mut add_vertex = |at: Coord, places: [Place; 2]| {
        matrix.raise([0, 1].map(|shape| operands[shape].locate_vertex(at, places[shape])), 0);
    };
    let is_special =
        |at| arrangement.noded.is_node(at) || operands.iter().any(|one| one.line_boundary.contains(&key(at)));
    let mut exact_points: Vec<Coord> = operands.iter().flat_map(|one| &one.parts.points).copied().collect();
    for (at, places) in arrangement.vertices(&is_special).into_values() {
        // A link that is crossed knows only the place of its start.
        if arrangement.noded.uncut.is_empty() {
            add_vertex(at, places);
        } else {
            exact_points.push(at);
        }
    }
    for at in exact_points {
        add_vertex(at, [place_of_point(one, &operands[0], at)?, place_of_point(other, &operands[1], at)?]);
    }
    Ok(matrix)
}
