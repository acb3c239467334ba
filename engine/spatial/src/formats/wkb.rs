//! Well-known binary, in the ISO dialect and in PostGIS's extended one, and its hexadecimal form.

use sextant_resources::{checkpoint, checkpoint_after};

use super::{is_closed, nested, wkt};
use crate::{Coord, Dimensions, Error, Geometry, Kind, Result, Shape, reserve_vertices};

const HAS_Z: u32 = 0x8000_0000;
const HAS_M: u32 = 0x4000_0000;
const HAS_SRID: u32 = 0x2000_0000;
const TYPE_BITS: u32 = 0x0FFF_FFFF;
/// The length of an empty line, which is the shortest member of a collection.
const MEMBER_BYTES_MIN: usize = 9;
/// The ordinates of an empty point.
const MISSING: f64 = f64::from_bits(0x7FF8_0000_0000_0000);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Dialect {
    /// Z and M add 1000 and 2000 to the type, and there is no SRID.
    Iso,
    /// Z, M and the SRID are flags of the type.
    Extended,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ByteOrder {
    Little,
    Big,
}

/// What precedes the counts and coordinates of a shape.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Header {
    pub kind: Kind,
    pub dimensions: Dimensions,
    pub srid: i32,
    /// The header's length in bytes.
    pub len: usize,
}

#[must_use]
pub fn header(bytes: &[u8]) -> Option<Header> {
    Reader::new(bytes, false).header().ok()
}

/// Reads either dialect, and checks that lines and rings have enough vertices and that rings are closed.
pub fn read(bytes: &[u8]) -> Result<Geometry> {
    Reader::new(bytes, true).geometry()
}

/// Reads either dialect without checking lines and rings.
pub fn read_stored(bytes: &[u8]) -> Result<Geometry> {
    Reader::new(bytes, false).geometry()
}

fn truncated() -> Error {
    Error::invalid("WKB structure does not match expected size!")
}

struct Reader<'b> {
    rest: &'b [u8],
    is_big_endian: bool,
    dimensions: Dimensions,
    checks_paths: bool,
}

impl<'b> Reader<'b> {
    fn new(rest: &'b [u8], checks_paths: bool) -> Reader<'b> {
        Reader { rest, is_big_endian: false, dimensions: Dimensions::XY, checks_paths }
    }

    fn geometry(mut self) -> Result<Geometry> {
        let Header { kind, dimensions, srid, .. } = self.header()?;
        self.dimensions = dimensions;
        // A vertex in memory has all four ordinates.
        sextant_resources::reserve(self.rest.len().saturating_mul(2));
        Ok(Geometry { srid, dimensions, shape: self.shape(kind, 0)? })
    }

    fn take(&mut self, len: usize) -> Result<&'b [u8]> {
        self.rest.split_off(..len).ok_or_else(truncated)
    }

    fn integer(&mut self) -> Result<u32> {
        let (bytes, rest) = self.rest.split_first_chunk().ok_or_else(truncated)?;
        self.rest = rest;
        Ok(if self.is_big_endian { u32::from_be_bytes(*bytes) } else { u32::from_le_bytes(*bytes) })
    }

    fn header(&mut self) -> Result<Header> {
        self.is_big_endian = match self.take(1)? {
            [0] => true,
            [1] => false,
            _ => return Err(Error::invalid("Invalid endian flag value encountered.")),
        };
        let code = self.integer()?;
        let (thousands, number) = ((code & TYPE_BITS) / 1000, (code & TYPE_BITS) % 1000);
        if thousands > 3 {
            return Err(Error::invalid(format!("Unknown WKB type ({})!", code & TYPE_BITS)));
        }
        let kind = Kind::from_number(number).ok_or_else(|| {
            match wkt::OMITTED_TYPES.iter().find(|(own, _)| *own == number) {
                Some((_, name)) => wkt::omitted_type(name),
                None => Error::invalid(format!(
                    "Unknown WKB type ({number})! Full WKB type number was ({}).",
                    code & TYPE_BITS
                )),
            }
        })?;
        let dimensions = Dimensions {
            has_z: code & HAS_Z != 0 || thousands & 1 != 0,
            has_m: code & HAS_M != 0 || thousands & 2 != 0,
        };
        let (srid, len) =
            if code & HAS_SRID == 0 { (0, 5) } else { (self.integer()?.cast_signed().max(0), 9) };
        Ok(Header { kind, dimensions, srid, len })
    }

    fn vertex(&self, ordinates: &[[u8; 8]]) -> Coord {
        let decode = |bytes: &[u8; 8]| {
            if self.is_big_endian { f64::from_be_bytes(*bytes) } else { f64::from_le_bytes(*bytes) }
        };
        match ordinates {
            [x, y] => Coord::xy(decode(x), decode(y)),
            [x, y, z] if self.dimensions.has_z => Coord { z: decode(z), ..Coord::xy(decode(x), decode(y)) },
            [x, y, m] => Coord { m: decode(m), ..Coord::xy(decode(x), decode(y)) },
            [x, y, z, m] => Coord { x: decode(x), y: decode(y), z: decode(z), m: decode(m) },
            _ => Coord::default(),
        }
    }

    fn point(&mut self) -> Result<Option<Coord>> {
        let bytes = self.take(8 * self.dimensions.count())?;
        Ok(Some(self.vertex(bytes.as_chunks().0)).filter(|at| !(at.x.is_nan() && at.y.is_nan())))
    }

    fn path(&mut self) -> Result<Vec<Coord>> {
        let (count, width) = (self.integer()?, self.dimensions.count());
        if count > u32::MAX / 32 {
            return Err(Error::invalid(format!("Pointarray length ({}) is too large", count.cast_signed())));
        }
        let bytes = self.take(count as usize * 8 * width)?;
        checkpoint_after(bytes.len());
        Ok(bytes.as_chunks().0.chunks_exact(width).map(|ordinates| self.vertex(ordinates)).collect())
    }

    fn line(&mut self) -> Result<Vec<Coord>> {
        let line = self.path()?;
        if self.checks_paths && line.len() == 1 {
            return Err(Error::invalid("LineString must have at least two points"));
        }
        Ok(line)
    }

    /// Reads the number of items that follow, each of at least `item_bytes`.
    fn count(&mut self, item_bytes: usize) -> Result<usize> {
        let count = self.integer()? as usize;
        if count > self.rest.len() / item_bytes {
            return Err(truncated());
        }
        reserve_vertices(count as f64).map(|()| count)
    }

    fn polygon(&mut self) -> Result<Vec<Vec<Coord>>> {
        let count = self.count(4)?;
        let mut rings = Vec::with_capacity(count);
        for _ in 0..count {
            let ring = self.path()?;
            if self.checks_paths && ring.len() < 4 {
                return Err(Error::invalid("Polygon must have at least four points in each ring"));
            }
            if self.checks_paths && !is_closed(&ring) {
                return Err(Error::invalid("Polygon must have closed rings"));
            }
            rings.push(ring);
        }
        if rings.first().is_some_and(Vec::is_empty) {
            rings.clear();
        }
        Ok(rings)
    }

    /// Reads the members of a collection, or of a multi-shape that allows `only` one type.
    fn members<T>(
        &mut self,
        parent: Kind,
        only: Option<Kind>,
        read: impl Fn(&mut Self, Kind) -> Result<T>,
    ) -> Result<Vec<T>> {
        let count = self.count(MEMBER_BYTES_MIN)?;
        // The vector grows, because nested collections could each claim all the remaining bytes.
        let mut members = Vec::new();
        for _ in 0..count {
            checkpoint();
            let Header { kind, dimensions, .. } = self.header()?;
            if only.is_some_and(|only| only != kind) {
                return Err(Error::invalid(format!(
                    "{} cannot contain {} element",
                    parent.name(),
                    kind.name()
                )));
            }
            if dimensions != self.dimensions {
                return Err(wkt::mismatched_members());
            }
            members.push(read(self, kind)?);
        }
        Ok(members)
    }

    fn shape(&mut self, kind: Kind, depth: usize) -> Result<Shape> {
        Ok(match kind {
            Kind::Point => Shape::Point(self.point()?),
            Kind::LineString => Shape::LineString(self.line()?),
            Kind::Polygon => Shape::Polygon(self.polygon()?),
            Kind::MultiPoint => {
                Shape::MultiPoint(self.members(kind, Some(Kind::Point), |reader, _| reader.point())?)
            }
            Kind::MultiLineString => {
                Shape::MultiLineString(self.members(kind, Some(Kind::LineString), |reader, _| reader.line())?)
            }
            Kind::MultiPolygon => {
                Shape::MultiPolygon(self.members(kind, Some(Kind::Polygon), |reader, _| reader.polygon())?)
            }
            Kind::Collection => {
                let depth = nested(depth)?;
                Shape::Collection(self.members(kind, None, |reader, kind| reader.shape(kind, depth))?)
            }
        })
    }
}

pub fn write(geometry: &Geometry, dialect: Dialect, order: ByteOrder, out: &mut Vec<u8>) {
    let srid = Some(geometry.srid).filter(|srid| dialect == Dialect::Extended && *srid != 0);
    Writer { dialect, is_big_endian: order == ByteOrder::Big, dimensions: geometry.dimensions, out }
        .shape(&geometry.shape, srid);
}

struct Writer<'o> {
    dialect: Dialect,
    is_big_endian: bool,
    dimensions: Dimensions,
    out: &'o mut Vec<u8>,
}

impl Writer<'_> {
    fn integer(&mut self, value: u32) {
        self.out.extend_from_slice(&if self.is_big_endian {
            value.to_be_bytes()
        } else {
            value.to_le_bytes()
        });
    }

    fn ordinate(&mut self, value: f64) {
        self.out.extend_from_slice(&if self.is_big_endian {
            value.to_be_bytes()
        } else {
            value.to_le_bytes()
        });
    }

    fn header(&mut self, kind: Kind, srid: Option<i32>) {
        let (z, m) = if self.dialect == Dialect::Iso { (1000, 2000) } else { (HAS_Z, HAS_M) };
        let flags = z * u32::from(self.dimensions.has_z) + m * u32::from(self.dimensions.has_m);
        self.out.push(u8::from(!self.is_big_endian));
        self.integer(kind as u32 + flags + srid.map_or(0, |_| HAS_SRID));
        if let Some(srid) = srid {
            self.integer(srid.cast_unsigned());
        }
    }

    fn vertex(&mut self, at: &Coord) {
        self.ordinate(at.x);
        self.ordinate(at.y);
        if self.dimensions.has_z {
            self.ordinate(at.z);
        }
        if self.dimensions.has_m {
            self.ordinate(at.m);
        }
    }

    fn point(&mut self, at: Option<Coord>) {
        self.vertex(&at.unwrap_or(Coord { x: MISSING, y: MISSING, z: MISSING, m: MISSING }));
    }

    fn path(&mut self, path: &[Coord]) {
        checkpoint_after(size_of_val(path));
        self.integer(path.len() as u32);
        path.iter().for_each(|at| self.vertex(at));
    }

    fn polygon(&mut self, rings: &[Vec<Coord>]) {
        let rings = if rings.first().is_some_and(Vec::is_empty) { &[] } else { rings };
        self.integer(rings.len() as u32);
        rings.iter().for_each(|ring| self.path(ring));
    }

    fn members<T>(&mut self, kind: Kind, members: &[T], write: impl Fn(&mut Self, &T)) {
        self.integer(members.len() as u32);
        for member in members {
            checkpoint();
            self.header(kind, None);
            write(self, member);
        }
    }

    fn shape(&mut self, shape: &Shape, srid: Option<i32>) {
        self.header(shape.kind(), srid);
        match shape {
            Shape::Point(at) => self.point(*at),
            // In this dialect PostGIS leaves out the members if all are empty.
            _ if self.dialect == Dialect::Iso && shape.is_empty() => self.integer(0),
            Shape::LineString(line) => self.path(line),
            Shape::Polygon(rings) => self.polygon(rings),
            Shape::MultiPoint(all) => self.members(Kind::Point, all, |writer, at| writer.point(*at)),
            Shape::MultiLineString(all) => {
                self.members(Kind::LineString, all, |writer, line| writer.path(line))
            }
            Shape::MultiPolygon(all) => {
                self.members(Kind::Polygon, all, |writer, rings| writer.polygon(rings))
            }
            Shape::Collection(all) => {
                self.integer(all.len() as u32);
                all.iter().for_each(|member| self.shape(member, None));
            }
        }
    }
}

/// Writes bytes as upper-case hexadecimal digits.
pub fn write_hex(bytes: &[u8], out: &mut String) {
    const CHUNK_BYTES: usize = 64;
    let digit = |value: u8| value + if value < 10 { b'0' } else { b'A' - 10 };
    out.reserve(2 * bytes.len());
    let mut buffer = [[0; 2]; CHUNK_BYTES];
    for chunk in bytes.chunks(CHUNK_BYTES) {
        for (digits, byte) in buffer.iter_mut().zip(chunk) {
            *digits = [digit(byte >> 4), digit(byte & 15)];
        }
        out.push_str(std::str::from_utf8(buffer[..chunk.len()].as_flattened()).unwrap_or_default());
    }
}

pub(super) fn read_hex(text: &str) -> Result<Vec<u8>> {
    let (pairs, []) = text.as_bytes().as_chunks::<2>() else {
        return Err(Error::invalid(format!(
            "Invalid hex string, length ({}) has to be a multiple of two!",
            text.len()
        )));
    };
    checkpoint_after(text.len());
    // Neither loop stops early, so that both are vectorised.
    if !text.bytes().fold(true, |is_valid, digit| is_valid & digit.is_ascii_hexdigit()) {
        let wrong = text.chars().find(|digit| !digit.is_ascii_hexdigit()).unwrap_or_default();
        return Err(Error::invalid(format!("Invalid hex character ({wrong}) encountered")));
    }
    let value = |digit: u8| (digit & 15) + 9 * (digit >> 6);
    Ok(pairs.iter().map(|[high, low]| value(*high) << 4 | value(*low)).collect())
}
