//! The type `cube`: a box of any number of dimensions, given by two opposite corners.

use bytes::{BufMut, BytesMut};

use crate::binary::invalid_binary;
use crate::key_bytes::encode_zero_padded;
use crate::{DataType, Datum, FormatContext, SqlError, SqlResult, SqlType, decode_text, sqlstate, to_text};

pub(super) const DIMENSIONS_MAX: usize = 100;
/// The bit in the header of the binary format that marks a point, which has only one corner.
const POINT: u32 = 1 << 31;

/// A cube, as the coordinates of its two corners in each dimension. They are in the order in which they were written.
#[derive(Debug, Clone)]
pub(in crate::extensions) struct Cube(pub(in crate::extensions) Vec<[f64; 2]>);

impl PartialEq for Cube {
    fn eq(&self, other: &Cube) -> bool {
        let bits = |cube: &Cube| cube.0.as_flattened().iter().map(|n| n.to_bits()).collect::<Vec<_>>();
        bits(self) == bits(other)
    }
}

impl Cube {
    pub(super) fn new(dimensions: Vec<[f64; 2]>) -> SqlResult<Cube> {
        if dimensions.len() > DIMENSIONS_MAX {
            return Err(
                SqlError::new(sqlstate::PROGRAM_LIMIT, "can't extend cube").detail(too_many_dimensions())
            );
        }
        Ok(Cube(dimensions))
    }

    /// Returns the lower and upper coordinate in a dimension, which are 0 beyond the last.
    pub(in crate::extensions) fn extent(&self, dimension: usize) -> [f64; 2] {
        self.0.get(dimension).map_or([0.0; 2], |[a, b]| if a < b { [*a, *b] } else { [*b, *a] })
    }

    pub(in crate::extensions) fn is_point(&self) -> bool {
        self.0.iter().all(|[a, b]| a == b || a.is_nan() && b.is_nan())
    }

    /// Returns the extents of two cubes in each dimension that either has.
    pub(super) fn extents_beside<'c>(&'c self, other: &'c Cube) -> impl Iterator<Item = [[f64; 2]; 2]> + 'c {
        (0..self.0.len().max(other.0.len())).map(|n| [self.extent(n), other.extent(n)])
    }

    /// Returns the gap between two cubes in each dimension.
    pub(super) fn gaps<'c>(&'c self, other: &'c Cube) -> impl Iterator<Item = f64> + 'c {
        self.extents_beside(other).map(|[a, b]| (b[0] - a[1]).max(a[0] - b[1]).max(0.0))
    }

    pub(in crate::extensions) fn distance(&self, other: &Cube) -> f64 {
        self.gaps(other).fold(0.0, |sum, gap| sum + gap * gap).sqrt()
    }

    /// Moves every side outward by `radius`. A positive radius also adds dimensions, up to `dimensions`.
    pub(in crate::extensions) fn enlarged(&self, radius: f64, dimensions: usize) -> Cube {
        let count = self.0.len().max(if radius > 0.0 { dimensions.min(DIMENSIONS_MAX) } else { 0 });
        let enlarge = |[low, high]: [f64; 2]| match [low - radius, high + radius] {
            [low, high] if low > high => [(low + high) / 2.0; 2],
            extent => extent,
        };
        Cube((0..count).map(|n| enlarge(self.extent(n))).collect())
    }
}

fn too_many_dimensions() -> String {
    format!("A cube cannot have more than {DIMENSIONS_MAX} dimensions.")
}

fn invalid_input(detail: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_TEXT, "invalid input syntax for cube").detail(detail.into())
}

/// Parses coordinates that are separated by commas.
fn parse_coordinates(text: &str) -> SqlResult<Vec<f64>> {
    if text.split(',').count() > DIMENSIONS_MAX {
        return Err(invalid_input(too_many_dimensions()));
    }
    let coordinate = |text: &str| match decode_text(text, SqlType::FLOAT8, &FormatContext::default()) {
        // Unlike in a float, NaN cannot have a sign.
        Ok(Datum::Float8(number)) if !(number.is_nan() && text.contains(['+', '-'])) => Ok(number),
        Err(error) if error.sqlstate == sqlstate::NUMERIC_OUT_OF_RANGE => Err(error),
        _ => Err(invalid_input(format!("syntax error at or near \"{}\"", text.trim()))),
    };
    text.split(',').map(coordinate).collect()
}

/// Parses a corner in parentheses at the start of a text, and returns it with the rest.
fn parse_corner(text: &str) -> SqlResult<(Vec<f64>, &str)> {
    let parts = text.trim_start().strip_prefix('(').and_then(|rest| rest.split_once(')'));
    let (inside, rest) = parts.ok_or_else(|| invalid_input("A corner must be in parentheses."))?;
    Ok((if inside.trim().is_empty() { Vec::new() } else { parse_coordinates(inside)? }, rest.trim_start()))
}

impl DataType for Cube {
    fn input(text: &str, _: SqlType) -> SqlResult<Cube> {
        let point = |corner: Vec<f64>| Ok(Cube(corner.into_iter().map(|n| [n; 2]).collect()));
        let text = text.trim();
        let bracketed = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
        if bracketed.is_none() && !text.starts_with('(') {
            return point(parse_coordinates(text)?);
        }
        let (first, rest) = parse_corner(bracketed.unwrap_or(text))?;
        if rest.is_empty() && bracketed.is_none() {
            return point(first);
        }
        let unexpected = |rest: &str| invalid_input(format!("syntax error at or near \"{rest}\""));
        match parse_corner(rest.strip_prefix(',').ok_or_else(|| unexpected(rest))?)? {
            (second, "") if second.len() == first.len() => {
                Ok(Cube(first.into_iter().zip(second).map(Into::into).collect()))
            }
            (_, "") => Err(invalid_input("The corners have different dimensions.")),
            (_, rest) => Err(unexpected(rest)),
        }
    }

    fn output(&self, f: &FormatContext<'_>, out: &mut String) {
        for corner in 0..if self.is_point() { 1 } else { 2 } {
            let coordinates =
                self.0.iter().map(|both| to_text(&Datum::Float8(both[corner]), SqlType::FLOAT8, f));
            out.push_str(if corner == 0 { "(" } else { ",(" });
            out.push_str(&coordinates.collect::<Vec<_>>().join(", "));
            out.push(')');
        }
    }

    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<Cube> {
        let (header, rest) = bytes.split_first_chunk().ok_or_else(|| invalid_binary(ty))?;
        let header = u32::from_be_bytes(*header);
        let count = (header & !POINT) as usize;
        let second = if header & POINT == 0 { count } else { 0 };
        if count > DIMENSIONS_MAX || rest.len() != 8 * (count + second) {
            return Err(invalid_binary(ty));
        }
        let numbers = rest.as_chunks().0;
        Ok(Cube((0..count).map(|n| [numbers[n], numbers[second + n]].map(f64::from_be_bytes)).collect()))
    }

    fn send(&self, out: &mut BytesMut) {
        let is_point = self.is_point();
        out.put_u32(self.0.len() as u32 | if is_point { POINT } else { 0 });
        for corner in 0..if is_point { 1 } else { 2 } {
            self.0.iter().for_each(|both| out.put_f64(both[corner]));
        }
    }

    /// Cubes sort by their lower coordinates, then by their upper ones, and then by their number of dimensions.
    fn encode_key(&self, out: &mut Vec<u8>) {
        for side in 0..2 {
            encode_zero_padded((0..self.0.len()).map(|n| (n as u32, self.extent(n)[side])), out);
        }
        out.push(self.0.len() as u8);
    }

    fn sql_type(&self) -> SqlType {
        SqlType::CUBE
    }

    fn heap_bytes(&self) -> usize {
        4 + size_of_val(&self.0[..])
    }

    fn check(&self, ty: SqlType) -> SqlResult<()> {
        if ty.oid == SqlType::EARTH.oid {
            crate::extensions::earthdistance::check_on_surface(self)
        } else {
            Ok(())
        }
    }
}
