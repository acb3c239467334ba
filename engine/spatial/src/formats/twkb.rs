//! Writes Tiny WKB: scaled integer ordinates, as differences from the vertex before.

use super::varint::{self, zigzag};
use crate::{Coord, Error, Geometry, Result, Shape};

const HAS_BOX: u8 = 1;
const HAS_SIZE: u8 = 2;
const HAS_MORE_DIMENSIONS: u8 = 8;
const IS_EMPTY: u8 = 16;
const DECIMALS_MAX: i32 = 7;

/// Returns the decimals for X and Y that keep about a metre.
#[must_use]
pub fn default_decimals(srid: i32) -> i32 {
    if crate::reference::is_geographic(srid) == Some(true) { 5 } else { 0 }
}

/// Returns a shape with the given decimals for X and Y, for Z and for M, and optionally with its size and box.
pub fn write(geometry: &Geometry, decimals: [i32; 3], has_sizes: bool, has_boxes: bool) -> Result<Vec<u8>> {
    let ([xy, z, m], dimensions) = (decimals, geometry.dimensions);
    if !(-DECIMALS_MAX..=DECIMALS_MAX).contains(&xy) {
        return Err(Error::invalid(
            "lwgeom_write_to_buffer: X/Z precision cannot be greater than 7 or less than -7",
        ));
    }
    for (name, decimals, is_present) in [("Z", z, dimensions.has_z), ("M", m, dimensions.has_m)] {
        if is_present && !(0..=DECIMALS_MAX).contains(&decimals) {
            return Err(Error::invalid(format!(
                "lwgeom_write_to_buffer: {name} precision cannot be negative or greater than 7"
            )));
        }
    }
    let axes = [(0, xy, true), (1, xy, true), (2, z, dimensions.has_z), (3, m, dimensions.has_m)];
    let layout = Layout {
        // PostGIS keeps the scales in single precision, which shows with negative decimals.
        axes: axes
            .iter()
            .filter(|axis| axis.2)
            .map(|(index, decimals, _)| (*index, (10_f64.powi(*decimals) as f32).into()))
            .collect(),
        decimals: zigzag(xy.into()) as u8,
        more_dimensions: (dimensions.count() > 2).then(|| {
            u8::from(dimensions.has_z)
                | u8::from(dimensions.has_m) << 1
                | (z as u8 & 7) << 2
                | (m as u8 & 7) << 5
        }),
        has_sizes,
        has_boxes,
    };
    let mut out = Vec::new();
    layout.shape(&geometry.shape, &mut out);
    Ok(out)
}

struct Layout {
    /// The index and the scale of each ordinate that is written.
    axes: Vec<(usize, f64)>,
    decimals: u8,
    more_dimensions: Option<u8>,
    has_sizes: bool,
    has_boxes: bool,
}

/// The counts and vertices of one shape.
#[derive(Default)]
struct Body {
    bytes: Vec<u8>,
    last: [i64; 4],
}

impl Layout {
    fn scaled(&self, at: &Coord) -> [i64; 4] {
        let mut scaled = [0; 4];
        for (value, (index, scale)) in scaled.iter_mut().zip(&self.axes) {
            *value = (at.ordinates()[*index] * scale).round() as i64;
        }
        scaled
    }

    fn vertex(&self, scaled: [i64; 4], body: &mut Body) {
        sextant_resources::checkpoint();
        for (value, last) in scaled.into_iter().zip(body.last).take(self.axes.len()) {
            varint::write(zigzag(value.wrapping_sub(last)), &mut body.bytes);
        }
        body.last = scaled;
    }

    /// Leaves out repeated vertices while more than `vertices_min` remain.
    fn path(&self, path: &[Coord], vertices_min: usize, body: &mut Body) {
        let mut spare = path.len().saturating_sub(vertices_min);
        let mut vertices: Vec<_> = path.iter().map(|at| self.scaled(at)).collect();
        vertices.dedup_by(|next, last| {
            let is_dropped = next == last && spare > 0;
            spare -= usize::from(is_dropped);
            is_dropped
        });
        varint::write(vertices.len() as u64, &mut body.bytes);
        vertices.into_iter().for_each(|scaled| self.vertex(scaled, body));
    }

    fn polygon(&self, rings: &[Vec<Coord>], body: &mut Body) {
        list(rings, body, |ring, body| self.path(ring, 4, body));
    }

    fn shape(&self, shape: &Shape, out: &mut Vec<u8>) {
        let (envelope, mut body) = (shape.envelope(), Body::default());
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        out.push(shape.kind() as u8 | self.decimals << 4);
        out.push(
            envelope.map_or(IS_EMPTY, |_| flag(self.has_boxes, HAS_BOX))
                | flag(self.has_sizes, HAS_SIZE)
                | flag(self.more_dimensions.is_some(), HAS_MORE_DIMENSIONS),
        );
        out.extend(self.more_dimensions);
        if let Some(envelope) = envelope.filter(|_| self.has_boxes) {
            for (low, high) in
                self.scaled(&envelope.low).into_iter().zip(self.scaled(&envelope.high)).take(self.axes.len())
            {
                varint::write(zigzag(low), &mut body.bytes);
                varint::write(zigzag(high.wrapping_sub(low)), &mut body.bytes);
            }
        }
        match shape {
            _ if envelope.is_none() => {}
            Shape::Point(at) => at.iter().for_each(|at| self.vertex(self.scaled(at), &mut body)),
            Shape::LineString(line) => self.path(line, 2, &mut body),
            Shape::Polygon(rings) => self.polygon(rings, &mut body),
            Shape::MultiPoint(all) => {
                let points: Vec<_> = all.iter().flatten().collect();
                list(&points, &mut body, |at, body| self.vertex(self.scaled(at), body));
            }
            Shape::MultiLineString(all) => list(all, &mut body, |line, body| self.path(line, 2, body)),
            Shape::MultiPolygon(all) => list(all, &mut body, |rings, body| self.polygon(rings, body)),
            Shape::Collection(all) => {
                list(all, &mut body, |member, body| self.shape(member, &mut body.bytes))
            }
        }
        if self.has_sizes {
            varint::write(body.bytes.len() as u64, out);
        }
        out.extend(body.bytes);
    }
}

fn list<T>(items: &[T], body: &mut Body, write: impl Fn(&T, &mut Body)) {
    varint::write(items.len() as u64, &mut body.bytes);
    items.iter().for_each(|item| write(item, body));
}
