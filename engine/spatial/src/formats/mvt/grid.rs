//! Converts shapes to the integer coordinates of a tile.

use super::clip;
use crate::{Coord, Dimensions, Envelope, Error, Geometry, Kind, Part, Result, Shape};

/// The coordinate system of one tile, whose Y axis points down.
#[derive(Debug, Clone, Copy)]
pub struct Grid {
    scale: Coord,
    offset: Coord,
    /// Half the size of a cell, in the units of the input.
    half_cell: Coord,
    /// The tile with its buffer, if shapes are clipped.
    window: Option<Envelope>,
}

impl Grid {
    /// Divides `bounds` into `extent` cells each way. With a `buffer`, shapes are clipped that many cells outside the tile.
    pub fn new(bounds: Envelope, extent: i32, buffer: Option<i32>) -> Result<Grid> {
        let (width, height, extent) =
            (bounds.high.x - bounds.low.x, bounds.high.y - bounds.low.y, f64::from(extent));
        if !(width > 0.0 && height > 0.0) {
            return Err(Error::invalid("ST_AsMVTGeom: Geometric bounds are too small"));
        }
        if extent <= 0.0 {
            return Err(Error::invalid("ST_AsMVTGeom: Extent must be greater than 0"));
        }
        let scale = Coord::xy(extent / width, -(extent / height));
        // PostGIS takes the buffer as unsigned.
        let buffer = buffer.map(|cells| f64::from(cells.cast_unsigned()));
        Ok(Grid {
            scale,
            offset: Coord::xy(-bounds.low.x * scale.x, -bounds.high.y * scale.y),
            half_cell: Coord::xy(width / extent / 2.0, height / extent / 2.0),
            window: buffer.map(|cells| Envelope {
                low: Coord::xy(-cells, -cells),
                high: Coord::xy(extent + cells, extent + cells),
            }),
        })
    }

    fn snap(&self, at: Coord) -> Coord {
        let cell = |value: f64, scale: f64, offset: f64| (value * scale + offset).round_ties_even() + 0.0;
        Coord { x: cell(at.x, self.scale.x, self.offset.x), y: cell(at.y, self.scale.y, self.offset.y), ..at }
    }

    /// Whether a shape of this type and box is sure to leave nothing in the tile, so that it need not be decoded.
    #[must_use]
    pub fn excludes(&self, kind: Kind, Envelope { low, high }: Envelope) -> bool {
        let is_tiny = high.x - low.x < self.half_cell.x && high.y - low.y < self.half_cell.y;
        let snapped =
            Envelope { low: self.snap(Coord::xy(low.x, high.y)), high: self.snap(Coord::xy(high.x, low.y)) };
        (is_tiny && !matches!(kind, Kind::Point | Kind::MultiPoint | Kind::Collection))
            || self.window.is_some_and(|window| !window.intersects_2d(snapped))
    }

    /// Returns the parts of the highest dimension in tile coordinates, or `None` if nothing is left of them. Polygons are valid.
    pub fn convert(&self, geometry: &Geometry) -> Result<Option<Geometry>> {
        let (mut points, mut lines, mut polygons) = (Vec::new(), Vec::new(), Vec::new());
        geometry.shape.for_each_part(&mut |part| match part {
            Part::Point(at) => points.push(self.snap(*at)),
            Part::Line(line) => lines.push(self.path(line)),
            Part::Polygon(rings) => {
                polygons.push(rings.iter().map(|ring| self.path(ring)).collect::<Vec<_>>())
            }
        });
        let mut vertices = points.iter().chain(lines.iter().chain(polygons.iter().flatten()).flatten());
        if !vertices.all(|at| at.x.is_finite() && at.y.is_finite()) {
            return Err(Error::invalid("ST_AsMVTGeom: a coordinate is not finite in the tile"));
        }
        let dimensions = if polygons.is_empty() { geometry.dimensions } else { Dimensions::XY };
        let mut members: Vec<Shape> = if !polygons.is_empty() {
            clip::polygons(polygons, self.window)?.into_iter().map(Shape::Polygon).collect()
        } else if !lines.is_empty() {
            lines.retain(|line| line.len() > 1);
            if let Some(window) =
                self.window.filter(|window| lines.iter().flatten().any(|at| !clip::contains(*window, *at)))
            {
                lines = clip::lines(&lines, window);
            }
            lines.into_iter().map(Shape::LineString).collect()
        } else {
            // As in PostGIS, points on the window's edge remain only if nothing is outside it.
            if let Some(Envelope { low, high }) =
                self.window.filter(|window| points.iter().any(|at| !clip::contains(*window, *at)))
            {
                points.retain(|at| low.x < at.x && at.x < high.x && low.y < at.y && at.y < high.y);
            }
            points.sort_by(|a, b| a.x.total_cmp(&b.x).then(a.y.total_cmp(&b.y)));
            points.dedup_by(|a, b| a.equals_2d(*b));
            points.into_iter().map(|at| Shape::Point(Some(at))).collect()
        };
        let shape = if members.len() > 1 { Some(Shape::collect(members)) } else { members.pop() };
        Ok(shape.map(|shape| Geometry { srid: geometry.srid, dimensions, shape }))
    }

    /// Snaps a line or ring, and leaves out the vertices that repeat the one before or lie on the way to the next.
    fn path(&self, path: &[Coord]) -> Vec<Coord> {
        sextant_resources::checkpoint_after(size_of_val(path));
        let mut kept: Vec<Coord> = Vec::with_capacity(path.len());
        for next in path.iter().map(|at| self.snap(*at)) {
            match kept.as_mut_slice() {
                [.., last] if last.equals_2d(next) => {}
                [.., before, last] if is_on_the_way(*before, *last, next) => *last = next,
                _ => kept.push(next),
            }
        }
        kept
    }
}

fn is_on_the_way(from: Coord, at: Coord, to: Coord) -> bool {
    let (ax, ay, bx, by) = (at.x - from.x, at.y - from.y, to.x - at.x, to.y - at.y);
    ax * by == ay * bx && ax * bx + ay * by > 0.0
}
