//! Mapbox vector tiles: the bounds of a tile, shapes in its coordinates, and the encoding of a layer.

mod clip;
mod grid;
mod layer;

pub use grid::Grid;
pub use layer::{Layer, Value};

use crate::{Coord, Envelope, Error, Result};

/// Returns the box of a tile within the bounds of all tiles. Y counts from the top, and `margin` is a fraction of the tile's size.
pub fn tile_envelope(
    zoom: i32,
    x: i32,
    y: i32,
    Envelope { low, high }: Envelope,
    margin: f64,
) -> Result<Envelope> {
    let invalid = |problem: String| Err(Error::invalid(format!("ST_TileEnvelope: {problem}")));
    let (width, height) = (high.x - low.x, high.y - low.y);
    if margin < -0.5 {
        return invalid(format!("Margin must not be less than -50%, margin={margin:.6}"));
    }
    if width <= 0.0 || height <= 0.0 {
        return invalid("Geometric bounds are too small".into());
    }
    if !(0..32).contains(&zoom) {
        return invalid(format!("Invalid tile zoom value, {zoom}"));
    }
    let tiles = f64::from(1_u32 << zoom);
    for (name, number) in [("x", x), ("y", y)] {
        if number < 0 || f64::from(number) >= tiles {
            return invalid(format!("Invalid tile {name} value, {number}"));
        }
    }
    let (x, y, tile_width, tile_height) = (f64::from(x), f64::from(y), width / tiles, height / tiles);
    // The margin may pass the date line, as long as the box is no wider than the world, but not the poles.
    let (west, east) = if 1.0 + 2.0 * margin > tiles {
        (low.x, high.x)
    } else {
        (low.x + tile_width * (x - margin), low.x + tile_width * (x + 1.0 + margin))
    };
    let (south, north) = (high.y - tile_height * (y + 1.0 + margin), high.y - tile_height * (y - margin));
    Ok(Envelope { low: Coord::xy(west, south.max(low.y)), high: Coord::xy(east, north.min(high.y)) })
}
