//! Geohashes, whose bits halve the ranges of longitude and latitude in turn.

use super::outer_envelope;
use crate::{Coord, Envelope, Error, Result, Shape};

const ALPHABET: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";
const CHARACTER_BITS: usize = 5;
const POINT_CHARACTERS: usize = 20;
/// No two floats need a longer hash to be told apart.
const CHARACTERS_MAX: i32 = 1000;
const WORLD: [[f64; 2]; 2] = [[-180.0, 180.0], [-90.0, 90.0]];

/// The ranges of longitude and latitude that remain, and which of them the next bit halves.
struct Cell {
    ranges: [[f64; 2]; 2],
    axis: usize,
}

impl Cell {
    fn middle(&self) -> f64 {
        let [low, high] = self.ranges[self.axis];
        (low + high) / 2.0
    }

    fn halve(&mut self, keeps_upper: bool) {
        self.ranges[self.axis][usize::from(!keeps_upper)] = self.middle();
        self.axis ^= 1;
    }
}

/// Returns the length of the longest hash whose cell has the box in its interior.
fn fitting_length(Envelope { low, high }: Envelope) -> usize {
    if low.equals_2d(high) {
        return POINT_CHARACTERS;
    }
    let (mut cell, mut bits) = (Cell { ranges: WORLD, axis: 0 }, 0);
    // The loop ends, because the box has a width or a height, and the cell's middle gets into it.
    while low.ordinates()[cell.axis] > cell.middle() || high.ordinates()[cell.axis] < cell.middle() {
        cell.halve(low.ordinates()[cell.axis] > cell.middle());
        bits += 1;
    }
    bits / CHARACTER_BITS
}

/// Returns the hash of the centre of a shape's box, or `None` for an empty shape. Without a positive length, the hash covers the box.
pub fn write(shape: &Shape, length: i32) -> Result<Option<String>> {
    let Some(envelope @ Envelope { low, high }) = outer_envelope(shape) else { return Ok(None) };
    if !(low.x >= -180.0 && low.y >= -90.0 && high.x <= 180.0 && high.y <= 90.0) {
        let corners = format!("({} {}, {} {})", low.x, low.y, high.x, high.y);
        return Err(Error::invalid(format!("Geohash requires inputs in decimal degrees, got {corners}.")));
    }
    if length > CHARACTERS_MAX {
        return Err(Error::limit(format!("a geohash cannot have more than {CHARACTERS_MAX} characters")));
    }
    let length = if length > 0 { length as usize } else { fitting_length(envelope) };
    sextant_resources::reserve(length);
    let (centre, mut cell) = (low.towards(high, 0.5).ordinates(), Cell { ranges: WORLD, axis: 0 });
    let character = |_| {
        sextant_resources::checkpoint();
        let index = (0..CHARACTER_BITS).fold(0, |index, _| {
            let is_upper = centre[cell.axis] >= cell.middle();
            cell.halve(is_upper);
            index << 1 | usize::from(is_upper)
        });
        char::from(ALPHABET[index])
    };
    Ok(Some((0..length).map(character).collect()))
}

/// Returns the cell of the first `length` characters, or of all if that is negative.
pub fn read(hash: &str, length: i32) -> Result<Envelope> {
    let mut cell = Cell { ranges: WORLD, axis: 0 };
    for character in hash.chars().take(usize::try_from(length).unwrap_or(usize::MAX)) {
        sextant_resources::checkpoint();
        let index = ALPHABET.iter().position(|own| char::from(*own) == character.to_ascii_lowercase());
        let index = index
            .ok_or_else(|| Error::invalid(format!("decode_geohash_bbox: Invalid character '{character}'")))?;
        (0..CHARACTER_BITS).rev().for_each(|bit| cell.halve(index >> bit & 1 == 1));
    }
    let [[west, east], [south, north]] = cell.ranges;
    Ok(Envelope { low: Coord::xy(west, south), high: Coord::xy(east, north) })
}
