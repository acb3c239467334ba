//! The formats in which shapes are read and written.

mod number;
pub mod wkb;
pub mod wkt;

pub use number::write_number;

use crate::{Error, Geometry, NESTING_MAX, Result};

/// Reads the text form of a value: hexadecimal WKB or WKT, each with an optional `SRID=n;`, or GeoJSON.
pub fn read_text(text: &str) -> Result<Geometry> {
    match wkt::split_srid(text)? {
        // Like PostGIS, this does not check rings and lines, so that each value that was dumped can be restored.
        (srid, hex) if hex.starts_with('0') => {
            let geometry = wkb::read_stored(&wkb::read_hex(hex)?)?;
            Ok(Geometry { srid: if srid == 0 { geometry.srid } else { srid }, ..geometry })
        }
        _ => wkt::read(text),
    }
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
fn is_closed(ring: &[crate::Coord]) -> bool {
    let bits = |at: &crate::Coord| (at.x.to_bits(), at.y.to_bits());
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
