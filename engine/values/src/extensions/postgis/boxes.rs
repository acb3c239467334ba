//! The types `box2d` and `box3d`, and the functions that make and enlarge boxes.

use bytes::BytesMut;
use sextant_spatial::formats::write_number;
use sextant_spatial::{Coord, Dimensions, Envelope, Error, Geometry, Kind, Shape, edit};

use super::value::{Spatial, geometry, pair, spatial};
use crate::calling::args::float;
use crate::extensions::{DeclaredFunction, declared};
use crate::{DataType, Datum, FormatContext, SqlError, SqlResult, SqlType};

/// A box, whose corners are not always in order. Only one with three dimensions has an SRID, which its text omits.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct SpatialBox {
    pub(super) envelope: Envelope,
    pub(super) srid: i32,
    pub(super) is_3d: bool,
}

impl SpatialBox {
    pub(super) fn new(envelope: Envelope, srid: i32, is_3d: bool) -> SpatialBox {
        let corner = |at: Coord| Coord { z: if is_3d { at.z } else { 0.0 }, m: 0.0, ..at };
        SpatialBox {
            envelope: Envelope { low: corner(envelope.low), high: corner(envelope.high) },
            srid: if is_3d { srid } else { 0 },
            is_3d,
        }
    }

    /// Returns the box around a value, or `None` if that is empty.
    pub(super) fn around(value: &Spatial, is_3d: bool) -> SqlResult<Option<SpatialBox>> {
        let envelope = if is_3d && value.dimensions().has_z {
            value.geometry()?.shape.envelope()
        } else {
            value.envelope_2d()
        };
        Ok(envelope.map(|envelope| SpatialBox::new(envelope, value.srid(), is_3d)))
    }

    pub(super) fn union(self, other: SpatialBox) -> SpatialBox {
        SpatialBox { envelope: self.envelope.union(other.envelope), ..self }
    }

    /// Returns the point, line or polygon that the box covers.
    pub(super) fn to_geometry(self) -> SqlResult<Geometry> {
        let Envelope { low, high } = self.envelope;
        let corner = |x: Coord, y: Coord, z: Coord| Coord { x: x.x, y: y.y, z: z.z, m: 0.0 };
        let ring = |second, fourth| Shape::Polygon(vec![vec![low, second, high, fourth, low]]);
        let shape = match (low.x == high.x, low.y == high.y, low.z == high.z) {
            _ if !self.is_3d => edit::envelope_shape(self.envelope),
            (true, true, true) => Shape::Point(Some(low)),
            (false, true, true) | (true, false, true) | (true, true, false) => {
                Shape::LineString(vec![low, high])
            }
            (false, false, true) => ring(corner(low, high, low), corner(high, low, low)),
            (true, false, false) => ring(corner(low, high, low), corner(low, low, high)),
            (false, true, false) => ring(corner(high, low, low), corner(low, low, high)),
            (false, false, false) => {
                return Err(
                    Error::unsupported("the polyhedral surface around a box3d that has a volume").into()
                );
            }
        };
        Ok(Geometry { srid: self.srid, dimensions: Dimensions { has_z: self.is_3d, has_m: false }, shape })
    }
}

fn in_order(Envelope { low, high }: Envelope) -> Envelope {
    Envelope { low, high: low }.union(Envelope { low: high, high })
}

fn parse_corners(text: &str, is_3d: bool) -> Option<Envelope> {
    let (name, rest) = text.trim().split_once('(')?;
    let (low, high) = rest
        .strip_suffix(')')?
        .split_once(',')
        .filter(|_| name.eq_ignore_ascii_case(if is_3d { "box3d" } else { "box" }))?;
    let corner = |text: &str| match text
        .split_whitespace()
        .take(4)
        .map(|word| word.parse().ok())
        .collect::<Option<Vec<f64>>>()?[..]
    {
        [x, y] => Some(Coord::xy(x, y)),
        [x, y, z] if is_3d => Some(Coord { x, y, z, m: 0.0 }),
        _ => None,
    };
    Some(in_order(Envelope { low: corner(low)?, high: corner(high)? }))
}

impl DataType for SpatialBox {
    fn input(text: &str, ty: SqlType) -> SqlResult<SpatialBox> {
        let is_3d = ty.oid == SqlType::BOX3D.oid;
        let example = if is_3d { "BOX3D(xmin ymin zmin,xmax ymax zmax)" } else { "BOX(xmin ymin,xmax ymax)" };
        let invalid = || {
            Error::invalid(format!("{} parser - couldn't parse.  It should look like: {example}", ty.name()))
        };
        Ok(SpatialBox::new(parse_corners(text, is_3d).ok_or_else(invalid)?, 0, is_3d))
    }

    fn output(&self, _: &FormatContext<'_>, out: &mut String) {
        out.push_str(if self.is_3d { "BOX3D" } else { "BOX" });
        for (corner, first_separator) in [(self.envelope.low, '('), (self.envelope.high, ',')] {
            for (n, ordinate) in corner.ordinates().into_iter().take(2 + usize::from(self.is_3d)).enumerate()
            {
                out.push(if n == 0 { first_separator } else { ' ' });
                write_number(ordinate, 15, out);
            }
        }
        out.push(')');
    }

    /// PostGIS has no binary format for boxes. This one is the SRID, and X, Y and Z of the low and the high corner.
    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<SpatialBox> {
        let parsed = || {
            let (srid, numbers) = bytes.split_first_chunk()?;
            let (&[x, y, z, high_x, high_y, high_z], []) = numbers.as_chunks() else { return None };
            let corner = |ordinates: [[u8; 8]; 3]| {
                let [x, y, z] = ordinates.map(f64::from_be_bytes);
                Coord { x, y, z, m: 0.0 }
            };
            let envelope = Envelope { low: corner([x, y, z]), high: corner([high_x, high_y, high_z]) };
            Some(SpatialBox::new(envelope, i32::from_be_bytes(*srid), ty.oid == SqlType::BOX3D.oid))
        };
        parsed().ok_or_else(|| {
            SqlError::new(crate::sqlstate::INVALID_BINARY, format!("a binary {} has 52 bytes", ty.name()))
        })
    }

    fn send(&self, out: &mut BytesMut) {
        out.extend_from_slice(&self.srid.to_be_bytes());
        for corner in [self.envelope.low, self.envelope.high] {
            out.extend([corner.x, corner.y, corner.z].into_iter().flat_map(f64::to_be_bytes));
        }
    }

    fn encode_key(&self, out: &mut Vec<u8>) {
        self.store(out);
    }

    fn sql_type(&self) -> SqlType {
        if self.is_3d { SqlType::BOX3D } else { SqlType::BOX2D }
    }

    fn heap_bytes(&self) -> usize {
        size_of::<SpatialBox>()
    }
}

pub(super) fn box_of(datum: &Datum) -> SqlResult<SpatialBox> {
    datum.argument().copied()
}

/// Converts a geometry or the other kind of box to the box type `to`.
pub(super) fn to_box(datum: &Datum, to: SqlType) -> SqlResult<Datum> {
    let is_3d = to.oid == SqlType::BOX3D.oid;
    let converted = match datum.downcast::<SpatialBox>() {
        Some(other) => Some(SpatialBox::new(in_order(other.envelope), other.srid, is_3d)),
        None => SpatialBox::around(spatial(datum)?, is_3d)?,
    };
    Ok(converted.map_or(Datum::Null, SpatialBox::into_datum))
}

fn from_corners(a: &[Datum], is_3d: bool) -> SqlResult<Datum> {
    let name = if is_3d { "BOX3D_construct" } else { "BOX2D_construct" };
    let (first, second) = pair(name, a)?;
    let corner = |point: &Spatial| match SpatialBox::around(point, true)? {
        _ if point.kind() != Kind::Point => {
            Err(Error::invalid(format!("{name}: arguments must be points")).into())
        }
        None => Err(Error::invalid(format!("{name}: args can not be empty points")).into()),
        Some(around) => SqlResult::Ok(around.envelope.low),
    };
    let envelope = Envelope { low: corner(first)?, high: corner(second)? };
    Ok(SpatialBox::new(if is_3d { envelope } else { in_order(envelope) }, first.srid(), is_3d).into_datum())
}

/// Returns the margins in X, Y, Z and M. A single one applies to all.
fn margins(given: &[Datum]) -> Coord {
    let margin = |n: usize| given.get(if given.len() == 1 { 0 } else { n }).map_or(0.0, float);
    Coord { x: margin(0), y: margin(1), z: margin(2), m: margin(3) }
}

pub(super) fn enlarged(Envelope { low, high }: Envelope, by: Coord) -> Envelope {
    let moved = |at: Coord, sign: f64| Coord {
        x: at.x + sign * by.x,
        y: at.y + sign * by.y,
        z: at.z + sign * by.z,
        m: at.m + sign * by.m,
    };
    Envelope { low: moved(low, -1.0), high: moved(high, 1.0) }
}

fn expand_box(a: &[Datum]) -> SqlResult<Datum> {
    let given = box_of(&a[0])?;
    Ok(SpatialBox::new(enlarged(given.envelope, margins(&a[1..])), given.srid, given.is_3d).into_datum())
}

fn expand_geometry(a: &[Datum]) -> SqlResult<Datum> {
    let value = spatial(&a[0])?;
    let (dimensions, srid) = (value.dimensions(), value.srid());
    let envelope =
        if dimensions == Dimensions::XY { value.envelope_2d() } else { value.geometry()?.shape.envelope() };
    let Some(Envelope { low, high }) = envelope.map(|envelope| enlarged(envelope, margins(&a[1..]))) else {
        return Ok(a[0].clone());
    };
    let ring = vec![low, Coord { y: high.y, ..low }, high, Coord { y: low.y, ..high }, low];
    geometry(Geometry { srid, dimensions, shape: Shape::Polygon(vec![ring]) })
}

fn combine(a: &[Datum], ty: SqlType) -> SqlResult<Datum> {
    let boxes =
        a.iter().filter(|one| !one.is_null()).map(|one| to_box(one, ty)).collect::<SqlResult<Vec<_>>>()?;
    let union =
        boxes.iter().filter_map(|one| one.downcast::<SpatialBox>().copied()).reduce(SpatialBox::union);
    Ok(union.map_or(Datum::Null, SpatialBox::into_datum))
}

fn limit(a: &[Datum], choose: fn(Envelope) -> f64) -> SqlResult<Datum> {
    Ok(Datum::Float8(choose(in_order(box_of(&a[0])?.envelope))))
}

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("geom1, geom2", "st_makebox2d", [GEOMETRY, GEOMETRY] -> BOX2D, |_, a| from_corners(a, false)),
    declared!("geom1, geom2", "st_3dmakebox", [GEOMETRY, GEOMETRY] -> BOX3D, |_, a| from_corners(a, true)),
    declared!("", "st_xmin", [BOX3D] -> FLOAT8, |_, a| limit(a, |of| of.low.x)),
    declared!("", "st_ymin", [BOX3D] -> FLOAT8, |_, a| limit(a, |of| of.low.y)),
    declared!("", "st_zmin", [BOX3D] -> FLOAT8, |_, a| limit(a, |of| of.low.z)),
    declared!("", "st_xmax", [BOX3D] -> FLOAT8, |_, a| limit(a, |of| of.high.x)),
    declared!("", "st_ymax", [BOX3D] -> FLOAT8, |_, a| limit(a, |of| of.high.y)),
    declared!("", "st_zmax", [BOX3D] -> FLOAT8, |_, a| limit(a, |of| of.high.z)),
    declared!("", "st_expand", [BOX2D, FLOAT8] -> BOX2D, |_, a| expand_box(a)),
    declared!("box, dx, dy", "st_expand", [BOX2D, FLOAT8, FLOAT8] -> BOX2D, |_, a| expand_box(a)),
    declared!("", "st_expand", [BOX3D, FLOAT8] -> BOX3D, |_, a| expand_box(a)),
    declared!("box, dx, dy, dz=0", "st_expand", [BOX3D, FLOAT8, FLOAT8, FLOAT8] -> BOX3D, |_, a| expand_box(a)),
    declared!("", "st_expand", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| expand_geometry(a)),
    declared!("geom, dx, dy, dz=0, dm=0", "st_expand", [GEOMETRY, FLOAT8, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| expand_geometry(a)),
    declared!("", nullable "st_combinebbox", [BOX2D, GEOMETRY] -> BOX2D, |cx, a| combine(a, cx.result)),
    declared!("", nullable "st_combinebbox", [BOX3D, GEOMETRY] -> BOX3D, |cx, a| combine(a, cx.result)),
    declared!("", nullable "st_combinebbox", [BOX3D, BOX3D] -> BOX3D, |cx, a| combine(a, cx.result)),
];
