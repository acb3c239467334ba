//! A geometry with the index that repeated tests need.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

use sextant_resources::checkpoint_after;

use super::edges::{EdgeIndex, Windings};
use super::{check_coordinates, dimension};
use crate::{Coord, Geometry, Part, Result};

/// The number of vertices up to which a scan locates a point as fast as the index does.
const SCAN_VERTICES_MAX: usize = 48;
/// The number of scans that cost about as much as building the index.
const SCANS_MAX: usize = 24;

/// Where a point is in relation to a shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Location {
    Interior,
    Boundary,
    Exterior,
}

#[derive(Debug)]
pub struct Prepared {
    geometry: Geometry,
    vertices: usize,
    /// The greatest dimension of a part, or `None` for an empty shape.
    pub(super) dimension: Option<u8>,
    scans: AtomicUsize,
    index: OnceLock<EdgeIndex>,
}

impl Prepared {
    #[must_use]
    pub fn new(geometry: Geometry) -> Prepared {
        Prepared {
            vertices: geometry.shape.vertex_count(),
            dimension: dimension(&geometry.shape),
            geometry,
            scans: AtomicUsize::new(0),
            index: OnceLock::new(),
        }
    }

    #[must_use]
    pub fn geometry(&self) -> &Geometry {
        &self.geometry
    }

    pub(super) fn index(&self) -> Result<&EdgeIndex> {
        if let Some(index) = self.index.get() {
            return Ok(index);
        }
        check_coordinates(&self.geometry.shape)?;
        // It is built outside the cell, so that no thread waits for one that may be interrupted.
        let index = EdgeIndex::of_shape(&self.geometry.shape);
        Ok(self.index.get_or_init(|| index))
    }

    /// Locates a point in the shape's polygons. Its points and lines do not count.
    pub fn locate_in_area(&self, at: Coord) -> Location {
        if self.dimension != Some(2) {
            return Location::Exterior;
        }
        if self.vertices > SCAN_VERTICES_MAX
            && (self.index.get().is_some() || self.scans.fetch_add(1, Ordering::Relaxed) >= SCANS_MAX)
            && let Ok(index) = self.index()
        {
            return index.locate_in_area(at);
        }
        checkpoint_after(self.vertices * size_of::<Coord>());
        let mut all = Windings::default();
        self.geometry.shape.for_each_part(&mut |part| {
            let Part::Polygon(rings) = part else { return };
            for (number, ring) in rings.iter().enumerate() {
                all.add_ring(ring, number == 0, at);
            }
        });
        all.location()
    }
}
