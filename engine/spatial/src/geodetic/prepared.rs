//! A shape on the sphere with an index of its edges, and the test for a point in its polygons.

use std::f64::consts::TAU;

use sextant_resources::{checkpoint, reserve};

use super::check_finite;
use super::sphere::{Arc, Bounds, TOLERANCE, Vector};
use super::tree::{Branch, Edge, Tree};
use crate::{Coord, Geometry, Part, Result, Shape};

/// Two perpendicular points, from which crossings are counted. Every point is far from one of them and from its antipode. They are
/// arbitrary, so that no real edge passes through them.
const ORIGINS: [Vector; 2] = [
    Vector([0.381_655_320_486_716_2, -0.691_372_946_105_823_7, -0.613_467_707_429_741_5]),
    Vector([0.875_465_864_372_951_3, 0.483_279_961_628_407_9, 0.000_001_370_219_5]),
];

/// A shape whose edges are great-circle arcs. The inside of a ring is the smaller of its two sides.
#[derive(Debug)]
pub struct Prepared(Content);

#[derive(Debug)]
enum Content {
    Empty,
    Point { at: Coord, edge: [Edge; 1], bounds: Bounds },
    Indexed(Indexed),
}

#[derive(Debug)]
struct Indexed {
    tree: Tree,
    /// A vertex of each point, line and ring.
    anchors: Vec<Vector>,
    has_polygons: bool,
    /// The numbers of the polygons that contain each of the [`ORIGINS`].
    around_origins: [Vec<u32>; 2],
    /// The box of the edges and of the insides of polygons.
    bounds: Bounds,
}

#[derive(Default)]
struct Builder {
    edges: Vec<Edge>,
    anchors: Vec<Vector>,
    polygons: u32,
    around_origins: [Vec<u32>; 2],
}

impl Builder {
    fn add_path(&mut self, path: &[Coord], polygon: Option<u32>) -> Result<()> {
        let Some((first, rest)) = path.split_first() else { return Ok(()) };
        let (anchor, edges_before) = (Vector::of(check_finite(*first)?), self.edges.len());
        let mut previous = anchor;
        for at in rest.iter().chain(polygon.map(|_| first)) {
            checkpoint();
            let next = Vector::of(check_finite(*at)?);
            if next != previous {
                self.edges.push(Edge { arc: Arc::new(previous, next)?, polygon });
            }
            previous = next;
        }
        if self.edges.len() == edges_before {
            self.edges.push(Edge { arc: Arc::point(anchor), polygon: None });
        }
        self.anchors.push(anchor);
        Ok(())
    }

    fn add_polygon(&mut self, rings: &[Vec<Coord>]) -> Result<()> {
        let mut is_around = [false; 2];
        for ring in rings {
            let first_edge = self.edges.len();
            self.add_path(ring, Some(self.polygons))?;
            for (is_around, origin) in is_around.iter_mut().zip(ORIGINS) {
                // The triangles from a point's antipode add up to the side of the ring on which the point is not.
                let apex = origin.unit() * -1.0;
                let area: f64 = self.edges[first_edge..]
                    .iter()
                    .map(|edge| apex.triangle_area(edge.arc.start, edge.arc.end))
                    .sum();
                *is_around ^= area.abs() > TAU;
            }
        }
        for (polygons, is_around) in self.around_origins.iter_mut().zip(is_around) {
            polygons.extend(is_around.then_some(self.polygons));
        }
        self.polygons += 1;
        Ok(())
    }
}

impl Indexed {
    fn encloses(&self, point: Vector) -> bool {
        let which = usize::from(point.dot(ORIGINS[0]).abs() > point.dot(ORIGINS[1]).abs());
        let ray = Arc::between(point, ORIGINS[which].unit());
        let mut changes = self.around_origins[which].clone();
        self.tree.root().for_each_near(&ray, &ray.bounds(), &mut |edge| {
            changes.extend(edge.polygon.filter(|_| edge.arc.crossing(&ray).is_some()));
        });
        changes.sort_unstable();
        changes.chunk_by(|a, b| a == b).any(|of_polygon| of_polygon.len() % 2 == 1)
    }
}

impl Prepared {
    pub fn new(geometry: &Geometry) -> Result<Prepared> {
        if let Shape::Point(Some(at)) = geometry.shape {
            let point = Vector::of(check_finite(at)?);
            return Ok(Prepared(Content::Point {
                at,
                edge: [Edge { arc: Arc::point(point), polygon: None }],
                bounds: Bounds::of(point),
            }));
        }
        let vertices = geometry.shape.vertex_count();
        reserve(vertices * size_of::<Edge>());
        let (mut builder, mut outcome) =
            (Builder { edges: Vec::with_capacity(vertices), ..Builder::default() }, Ok(()));
        geometry.shape.for_each_part(&mut |part| {
            if outcome.is_ok() {
                outcome = match part {
                    Part::Point(at) => builder.add_path(&[*at], None),
                    Part::Line(line) => builder.add_path(line, None),
                    Part::Polygon(rings) => builder.add_polygon(rings),
                };
            }
        });
        outcome?;
        let Builder { edges, anchors, polygons, around_origins } = builder;
        let Some(tree) = Tree::new(edges) else { return Ok(Prepared(Content::Empty)) };
        let mut indexed = Indexed {
            bounds: tree.root().bounds(),
            tree,
            anchors,
            has_polygons: polygons > 0,
            around_origins,
        };
        if indexed.has_polygons {
            // Within a polygon, an ordinate can only have an extreme where an axis pierces the sphere.
            for pole in Vector::AXES.into_iter().flat_map(|axis| [axis, axis * -1.0]) {
                if indexed.encloses(pole) {
                    indexed.bounds = indexed.bounds.union(Bounds::of(pole));
                }
            }
        }
        Ok(Prepared(Content::Indexed(indexed)))
    }

    /// Returns the geocentric box on the unit sphere: the least and the greatest X, Y and Z. An empty shape has none. The box has a
    /// margin, so that those of shapes that meet within the tolerance overlap, as at a pole or on the date line.
    #[must_use]
    pub fn bounds(&self) -> Option<[[f64; 2]; 3]> {
        Some(
            self.tight_bounds()?
                .0
                .map(|[low, high]| [(low - TOLERANCE).max(-1.0), (high + TOLERANCE).min(1.0)]),
        )
    }

    pub(super) fn tight_bounds(&self) -> Option<Bounds> {
        match &self.0 {
            Content::Empty => None,
            Content::Point { bounds, .. } | Content::Indexed(Indexed { bounds, .. }) => Some(*bounds),
        }
    }

    pub(super) fn as_point(&self) -> Option<Coord> {
        if let Content::Point { at, .. } = self.0 { Some(at) } else { None }
    }

    pub(super) fn root(&self) -> Option<Branch<'_>> {
        match &self.0 {
            Content::Empty => None,
            Content::Point { edge, bounds, .. } => Some(Branch::leaf(bounds, edge)),
            Content::Indexed(indexed) => Some(indexed.tree.root()),
        }
    }

    pub(super) fn anchors(&self) -> &[Vector] {
        match &self.0 {
            Content::Empty => &[],
            Content::Point { edge, .. } => std::slice::from_ref(&edge[0].arc.start),
            Content::Indexed(indexed) => &indexed.anchors,
        }
    }

    pub(super) fn has_polygons(&self) -> bool {
        matches!(&self.0, Content::Indexed(indexed) if indexed.has_polygons)
    }

    /// Whether a point is inside a polygon. For a point on a boundary, the answer is arbitrary.
    pub(super) fn encloses(&self, point: Vector) -> bool {
        let Content::Indexed(indexed) = &self.0 else { return false };
        indexed.has_polygons && indexed.bounds.gap(&Bounds::of(point)) <= TOLERANCE && indexed.encloses(point)
    }
}
