//! The formats in which shapes are read and written.

pub mod geohash;
pub mod geojson;
pub mod markup;
pub mod mvt;
mod number;
pub mod polyline;
pub mod svg;
#[cfg(test)]
mod tests;
pub mod twkb;
mod varint;
pub mod wkb;
pub mod wkt;

pub use number::write_number;

use crate::{Coord, Envelope, Error, Geometry, NESTING_MAX, Part, Result, Shape, reference};

/// Reads the text form of a value: hexadecimal WKB or WKT, each with an optional `SRID=n;`, or GeoJSON.
pub fn read_text(text: &str) -> Result<Geometry> {
    match wkt::split_srid(text)? {
        // Like PostGIS, this does not check rings and lines, so that each value that was dumped can be restored.
        (srid, hex) if hex.starts_with('0') => {
            let geometry = wkb::read_stored(&wkb::read_hex(hex)?)?;
            Ok(Geometry { srid: if srid == 0 { geometry.srid } else { srid }, ..geometry })
        }
        _ if text.starts_with('{') => geojson::read(text, 0),
        _ => wkt::read(text),
    }
}

/// Returns the name of a coordinate system, such as `EPSG:4326` or, as a URN, `urn:ogc:def:crs:EPSG::4326`.
#[must_use]
pub fn crs_name(srid: i32, is_urn: bool) -> Option<String> {
    let (authority, code) = reference::authority(srid)?;
    Some(if is_urn { format!("urn:ogc:def:crs:{authority}::{code}") } else { format!("{authority}:{code}") })
}

/// Returns the number of ordinates in a format that has no M.
fn spatial_ordinates(geometry: &Geometry) -> usize {
    2 + usize::from(geometry.dimensions.has_z)
}

/// Returns the box of a shape without the holes of its polygons, whose Z may be outside it.
fn outer_envelope(shape: &Shape) -> Option<Envelope> {
    let mut envelope = None;
    shape.for_each_part(&mut |part| {
        let path = match part {
            Part::Point(at) => std::slice::from_ref(at),
            Part::Line(line) => line,
            Part::Polygon(rings) => rings.first().map_or(&[][..], Vec::as_slice),
        };
        envelope = envelope
            .into_iter()
            .chain(path.iter().map(|at| Envelope { low: *at, high: *at }))
            .reduce(Envelope::union);
    });
    envelope
}

/// Returns the depth of the members of a collection that is at `depth`.
fn nested(depth: usize) -> Result<usize> {
    if depth >= NESTING_MAX {
        return Err(Error::limit(format!(
            "geometry collections cannot be nested more than {NESTING_MAX} deep"
        )));
    }
    Ok(depth + 1)
}

/// Whether a ring ends where it starts. PostGIS compares the bits of X and Y, so NaN equals itself, and the two zeros differ.
fn is_closed(ring: &[Coord]) -> bool {
    let bits = |at: &Coord| (at.x.to_bits(), at.y.to_bits());
    ring.first().map(bits) == ring.last().map(bits)
}

/// Writes each item, with a separator between them.
fn write_separated<T>(
    items: &[T],
    separator: &str,
    out: &mut String,
    mut write: impl FnMut(&T, &mut String),
) {
    for (index, item) in items.iter().enumerate() {
        sextant_resources::checkpoint();
        if index > 0 {
            out.push_str(separator);
        }
        write(item, out);
    }
}
