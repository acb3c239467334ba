//! Google's encoded polylines: the differences of scaled latitudes and longitudes, in groups of five bits.

use super::varint::zigzag;
use crate::{Coord, Dimensions, Error, Geometry, Result, Shape, reserve_vertices};

const SRID: i32 = 4326;
const DEFAULT_DECIMALS: i32 = 5;
/// Added to each group, to make it a printable character.
const OFFSET: u8 = 63;
const CONTINUES: u8 = 0x20;

fn scale(decimals: i32) -> f64 {
    10_f64.powf(if decimals < 0 { DEFAULT_DECIMALS } else { decimals }.into())
}

/// Encodes a line or a multi-point.
pub fn write(geometry: &Geometry, decimals: i32) -> Result<String> {
    if geometry.srid != SRID {
        return Err(Error::invalid("Only SRID 4326 is supported."));
    }
    if !matches!(geometry.shape, Shape::LineString(_) | Shape::MultiPoint(_)) {
        return Err(Error::invalid(format!(
            "lwgeom_to_encoded_polyline: '{}' geometry type not supported",
            geometry.shape.kind().name()
        )));
    }
    let (scale, mut last, mut out) = (scale(decimals), [0_i64; 2], String::new());
    geometry.shape.for_each_path(&mut |path| {
        for at in path {
            sextant_resources::checkpoint();
            for (last, value) in last.iter_mut().zip([at.y, at.x]) {
                let scaled = (value * scale).round() as i64;
                let mut bits = zigzag(scaled.wrapping_sub(std::mem::replace(last, scaled)));
                while bits >= CONTINUES.into() {
                    out.push(char::from((bits as u8 % CONTINUES + CONTINUES) + OFFSET));
                    bits >>= 5;
                }
                out.push(char::from(bits as u8 + OFFSET));
            }
        }
    });
    Ok(out)
}

pub fn read(text: &str, decimals: i32) -> Result<Geometry> {
    fn difference(bytes: &mut std::str::Bytes<'_>) -> Result<i64> {
        let mut bits = 0_u64;
        for (shift, byte) in (0..u64::BITS).step_by(5).zip(bytes) {
            let Some(group) = byte.checked_sub(OFFSET).filter(|group| *group < 2 * CONTINUES) else { break };
            bits |= u64::from(group % CONTINUES) << shift;
            if group < CONTINUES {
                return Ok((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed());
            }
        }
        Err(Error::invalid("the encoded polyline is incomplete or has an invalid character"))
    }
    reserve_vertices((text.bytes().filter(|byte| *byte < OFFSET + CONTINUES).count() / 2) as f64)?;
    let (scale, mut bytes, mut line) = (scale(decimals), text.bytes(), Vec::new());
    let (mut latitude, mut longitude) = (0_i64, 0_i64);
    while bytes.len() > 0 {
        sextant_resources::checkpoint();
        latitude = latitude.wrapping_add(difference(&mut bytes)?);
        longitude = longitude.wrapping_add(difference(&mut bytes)?);
        line.push(Coord::xy(longitude as f64 / scale, latitude as f64 / scale));
    }
    line.dedup();
    Ok(Geometry { srid: SRID, dimensions: Dimensions::XY, shape: Shape::LineString(line) })
}
