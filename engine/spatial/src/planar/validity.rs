//! Validity and simplicity, as the OGC defines them.

use std::collections::{BTreeMap, HashMap, HashSet};

use sextant_resources::checkpoint;

use super::edges::{EdgeIndex, EdgeList, Windings};
use super::segment::{Key, Meeting, crossing, is_left_of_corner, key, side};
use super::tree::Bounds;
use super::{Location, Parts, Rings, check_coordinates, vertices, without_repeats};
use crate::{Coord, Result, Shape};

const TOO_FEW_POINTS: &str = "Too few points in geometry component";
const SELF_INTERSECTION: &str = "Self-intersection";
const DISCONNECTED: &str = "Interior is disconnected";

/// Why and where a shape is invalid.
#[derive(Debug, Clone, Copy, PartialEq)]
#[non_exhaustive]
pub struct Defect {
    pub reason: &'static str,
    pub at: Coord,
}

fn defect(reason: &'static str, at: Coord) -> Option<Defect> {
    Some(Defect { reason, at })
}

/// Returns a defect of a shape, if it has one. `allows_inverted_rings` accepts a ring that touches itself to form a hole.
pub fn find_defect(shape: &Shape, allows_inverted_rings: bool) -> Result<Option<Defect>> {
    if let Some(at) = vertices(shape).into_iter().find(|at| !(at.x.is_finite() && at.y.is_finite())) {
        return Ok(defect("Invalid Coordinate", at));
    }
    check_coordinates(shape)?;
    Ok(shape_defect(shape, allows_inverted_rings))
}

fn shape_defect(shape: &Shape, allows_inverted_rings: bool) -> Option<Defect> {
    checkpoint();
    match shape {
        Shape::Point(_) | Shape::MultiPoint(_) => None,
        Shape::LineString(line) => too_short(line, 2),
        Shape::MultiLineString(lines) => lines.iter().find_map(|line| too_short(line, 2)),
        Shape::Polygon(rings) => polygons_defect(std::slice::from_ref(rings), allows_inverted_rings),
        Shape::MultiPolygon(all) => polygons_defect(all, allows_inverted_rings),
        Shape::Collection(all) => all.iter().find_map(|one| shape_defect(one, allows_inverted_rings)),
    }
}

fn too_short(path: &[Coord], least: usize) -> Option<Defect> {
    defect(TOO_FEW_POINTS, *path.first().filter(|_| without_repeats(path).len() < least)?)
}

pub(super) fn polygons_defect(polygons: &[Rings], allows_inverted_rings: bool) -> Option<Defect> {
    let mut shells = Vec::new();
    for rings in polygons {
        let shell = shells.len();
        for ring in rings {
            let (Some(first), Some(last)) = (ring.first(), ring.last()) else { continue };
            if !first.equals_2d(*last) {
                return defect("Ring is not closed", *first);
            }
            if let Some(found) = too_short(ring, 4) {
                return Some(found);
            }
            shells.push(shell);
        }
    }
    let area = Area { index: EdgeIndex::of_polygons(polygons), shells };
    let mut touches = Touches::default();
    area.crossing_defect(allows_inverted_rings, &mut touches)
        .or_else(|| area.nesting_defect())
        .or(touches.cut)
}

/// The rings of a polygon or multi-polygon.
struct Area {
    index: EdgeIndex,
    /// For each ring, the number of its polygon's shell.
    shells: Vec<usize>,
}

/// The graph of a polygon's rings and the points where they touch. A cycle in it cuts off a part of the interior.
#[derive(Default)]
struct Touches {
    /// The first ring that was seen in each point of each polygon.
    first_rings: HashMap<(usize, Key), usize>,
    seen: HashSet<(usize, Key)>,
    parents: HashMap<usize, usize>,
    cut: Option<Defect>,
}

impl Touches {
    fn root(&mut self, mut ring: usize) -> usize {
        while let Some(&parent) = self.parents.get(&ring) {
            let above = self.parents.get(&parent).copied().unwrap_or(parent);
            self.parents.insert(ring, above);
            ring = above;
        }
        ring
    }

    fn add(&mut self, shell: usize, ring: usize, at: Coord) {
        let first = *self.first_rings.entry((shell, key(at))).or_insert(ring);
        if self.seen.insert((ring, key(at))) && first != ring {
            let (one, other) = (self.root(first), self.root(ring));
            if one == other {
                self.cut = self.cut.or(defect(DISCONNECTED, at));
            } else {
                self.parents.insert(other, one);
            }
        }
    }
}

impl Area {
    /// Returns a point on an edge between its neighbours along the ring.
    fn corner(&self, position: usize, at: Coord) -> [Coord; 3] {
        let edges = &self.index.edges;
        let (edge, ring) = (&edges[position], self.index.path_range(edges[position].path));
        let previous = if position == ring.start { ring.end - 1 } else { position - 1 };
        let next = if position + 1 == ring.end { ring.start } else { position + 1 };
        [
            if at.equals_2d(edge.from) { edges[previous].from } else { edge.from },
            at,
            if at.equals_2d(edge.to) { edges[next].to } else { edge.to },
        ]
    }

    fn crossing_defect(&self, allows_inverted_rings: bool, touches: &mut Touches) -> Option<Defect> {
        let mut found = None;
        self.index.any_meeting(&mut |i, j, how| {
            let (one, other) = (&self.index.edges[i], &self.index.edges[j]);
            found = match how {
                Meeting::Cross => defect(SELF_INTERSECTION, crossing(one.ends(), other.ends())),
                Meeting::Overlap(at, _) => defect(SELF_INTERSECTION, at),
                Meeting::Touch(at) if one.path == other.path && !allows_inverted_rings => {
                    defect("Ring Self-intersection", at)
                }
                Meeting::Touch(at) => {
                    let (corner, [before, _, after]) = (self.corner(i, at), self.corner(j, at));
                    let is_left = is_left_of_corner(corner, before);
                    if one.path == other.path && is_left == (one.winding > 0) {
                        touches.cut = touches.cut.or(defect(DISCONNECTED, at));
                    } else if self.shells[one.path] == self.shells[other.path] {
                        [one.path, other.path]
                            .into_iter()
                            .for_each(|ring| touches.add(self.shells[ring], ring, at));
                    }
                    defect(SELF_INTERSECTION, at).filter(|_| is_left != is_left_of_corner(corner, after))
                }
            };
            found.is_some()
        });
        found
    }

    /// Returns the other rings around a ring. No rings may cross.
    fn rings_around(&self, ring: usize) -> Vec<usize> {
        let first = &self.index.edges[self.index.starts[ring]];
        let mut windings: BTreeMap<usize, Windings> = BTreeMap::new();
        self.index.for_each_on_ray(first.from, |edge| {
            windings.entry(edge.path).or_default().add(edge.from, edge.to, 1, first.from);
        });
        let enters = |other: usize| {
            self.index.tree.any(&Bounds::between(first.from, first.from), &mut |position| {
                let edge = &self.index.edges[position];
                let is_counter_clockwise = (edge.winding > 0) == (self.shells[other] == other);
                edge.path == other
                    && side(edge.from, edge.to, first.from) == 0
                    && is_left_of_corner(self.corner(position, first.from), first.to) == is_counter_clockwise
            })
        };
        windings.remove(&ring);
        windings.retain(|other, windings| match windings.location() {
            Location::Boundary => enters(*other),
            location => location == Location::Interior,
        });
        windings.into_keys().collect()
    }

    fn nesting_defect(&self) -> Option<Defect> {
        let (mut nested_hole, mut nested_shell) = (None, None);
        for (ring, &shell) in self.shells.iter().enumerate().filter(|_| self.shells.len() > 1) {
            let (around, at) = (self.rings_around(ring), self.index.edges[self.index.starts[ring]].from);
            if ring == shell {
                let depth: i64 =
                    around.iter().map(|other| if self.shells[*other] == *other { 1 } else { -1 }).sum();
                let is_nested = depth > 0 && !around.iter().any(|other| self.shells[*other] == shell);
                nested_shell = nested_shell.or(defect("Nested shells", at).filter(|_| is_nested));
            } else if !around.contains(&shell) {
                return defect("Hole lies outside shell", at);
            } else if around.iter().any(|other| *other != shell && self.shells[*other] == shell) {
                nested_hole = nested_hole.or(defect("Holes are nested", at));
            }
        }
        nested_hole.or(nested_shell)
    }
}

/// Whether a shape has no repeated points, and no lines or rings that meet themselves. Lines may share their ends.
pub fn is_simple(shape: &Shape) -> Result<bool> {
    check_coordinates(shape)?;
    if let Shape::Collection(all) = shape {
        return all.iter().try_fold(true, |so_far, one| Ok(so_far && is_simple(one)?));
    }
    let (parts, mut seen) = (Parts::of(shape), HashSet::new());
    Ok(parts.points.iter().all(|at| seen.insert(key(*at)))
        && are_simple(&parts.lines)
        && parts.polygons.iter().flatten().all(|ring| are_simple(std::slice::from_ref(ring))))
}

fn are_simple(lines: &[Vec<Coord>]) -> bool {
    let mut list = EdgeList::default();
    lines.iter().filter(|line| too_short(line, 2).is_none()).for_each(|line| list.add_path(line, 0));
    let index = list.indexed();
    let is_open_end = |position: usize, at: Coord| {
        let range = index.path_range(index.edges[position].path);
        let (start, end) = (index.edges[range.start].from, index.edges[range.end - 1].to);
        !start.equals_2d(end)
            && (position == range.start && at.equals_2d(start)
                || position + 1 == range.end && at.equals_2d(end))
    };
    !index.any_meeting(
        &mut |i, j, how| !matches!(how, Meeting::Touch(at) if is_open_end(i, at) && is_open_end(j, at)),
    )
}
