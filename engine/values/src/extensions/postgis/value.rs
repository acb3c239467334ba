//! The values of `geometry` and `geography`.
//!
//! A stored value is its box and its EWKB (docs/formats/engine-rows.md), so that a box test or a copy decodes nothing. A value keeps
//! what has been computed from it. A constant, or the outer row of a join, is therefore decoded and prepared only once.

use std::sync::OnceLock;

use bytes::BytesMut;
use sextant_spatial::formats::{self, wkb};
use sextant_spatial::planar::Prepared;
use sextant_spatial::{
    Coord, Dimensions, Envelope, Error, ErrorKind, Geometry, Kind, NESTING_MAX, Shape, geodetic,
    reserve_vertices,
};

use super::modifier::Modifier;
use crate::{DataType, Datum, FormatContext, SqlError, SqlResult, SqlType, sqlstate};

const IS_GEOGRAPHY: u8 = 1;
/// The flags are followed by the box in the plane: the low X and Y, and the high X and Y. Points and empty shapes have none.
const HAS_BOX: u8 = 2;
const BOX_BYTES: usize = 32;
/// The greatest SRID that a value can have.
pub(super) const SRID_MAX: i32 = 999_999;
pub(super) const WGS84: i32 = 4326;

impl From<Error> for SqlError {
    fn from(error: Error) -> SqlError {
        let code = match error.kind {
            ErrorKind::Parameter => sqlstate::INVALID_PARAMETER_VALUE,
            ErrorKind::Unsupported => sqlstate::FEATURE_NOT_SUPPORTED,
            ErrorKind::Limit => sqlstate::PROGRAM_LIMIT,
            _ => sqlstate::INTERNAL,
        };
        SqlError::new(code, error.message)
    }
}

/// Returns the SRID that a value gets for a number: zero for a negative one, and one of the reserved range for one that is too large.
pub(super) fn clamped_srid(srid: i64) -> i32 {
    const RESERVED_FIRST: i64 = 999_000;
    match i32::try_from(srid.max(0)) {
        Ok(srid) if srid <= SRID_MAX => srid,
        _ => (RESERVED_FIRST + srid % (i64::from(SRID_MAX) - RESERVED_FIRST)) as i32,
    }
}

#[derive(Debug)]
pub(super) struct Spatial {
    stored: Box<[u8]>,
    header: wkb::Header,
    envelope: Option<Envelope>,
    decoded: OnceLock<Geometry>,
    prepared: OnceLock<Box<Prepared>>,
    geodetic: OnceLock<Box<geodetic::Prepared>>,
}

impl PartialEq for Spatial {
    fn eq(&self, other: &Spatial) -> bool {
        self.stored == other.stored
    }
}

impl Spatial {
    fn new(mut geometry: Geometry, flags: u8) -> SqlResult<Spatial> {
        let vertices = geometry.shape.vertex_count();
        reserve_vertices(vertices as f64)?;
        if geometry.shape.nesting() > NESTING_MAX {
            return Err(Error::limit(format!(
                "geometry collections cannot be nested more than {NESTING_MAX} deep"
            ))
            .into());
        }
        geometry.srid = clamped_srid(geometry.srid.into());
        let mut stored = Vec::with_capacity(BOX_BYTES + 24 + vertices * 8 * geometry.dimensions.count());
        match geometry.shape.envelope().filter(|_| geometry.shape.kind() != Kind::Point) {
            Some(Envelope { low, high }) => {
                stored.push(flags | HAS_BOX);
                stored.extend([low.x, low.y, high.x, high.y].into_iter().flat_map(f64::to_le_bytes));
            }
            None => stored.push(flags),
        }
        wkb::write(&geometry, wkb::Dialect::Extended, wkb::ByteOrder::Little, &mut stored);
        Spatial::from_stored(stored.into())
            .ok_or_else(|| SqlError::internal("a geometry was encoded wrongly"))
    }

    fn from_stored(stored: Box<[u8]>) -> Option<Spatial> {
        let (flags, rest) = stored.split_first()?;
        let (corners, ewkb) = rest.split_at_checked(if flags & HAS_BOX == 0 { 0 } else { BOX_BYTES })?;
        let header = wkb::header(ewkb)?;
        let first_numbers = |bytes: &[u8]| {
            let [x, y, ..] = bytes.as_chunks().0 else { return None };
            Some(Coord::xy(f64::from_le_bytes(*x), f64::from_le_bytes(*y)))
        };
        let envelope = match header.kind {
            // WKB has NaN for the ordinates of an empty point.
            Kind::Point => first_numbers(ewkb.get(header.len..)?)
                .filter(|at| !(at.x.is_nan() && at.y.is_nan()))
                .map(|at| Envelope { low: at, high: at }),
            _ => first_numbers(corners)
                .and_then(|low| Some(Envelope { low, high: first_numbers(&corners[16..])? })),
        };
        Some(Spatial {
            stored,
            header,
            envelope,
            decoded: OnceLock::new(),
            prepared: OnceLock::new(),
            geodetic: OnceLock::new(),
        })
    }

    /// Creates a `geography`. An unknown SRID becomes 4326, and coordinates are moved into their ranges.
    fn new_geography(mut geometry: Geometry) -> SqlResult<Spatial> {
        if geometry.srid <= 0 {
            geometry.srid = WGS84;
        }
        geodetic::normalize(&mut geometry)?;
        Spatial::new(geometry, IS_GEOGRAPHY)
    }

    fn of_type(geometry: Geometry, ty: SqlType) -> SqlResult<Spatial> {
        let value = if ty.oid == SqlType::GEOGRAPHY.oid {
            Spatial::new_geography(geometry)
        } else {
            Spatial::new(geometry, 0)
        }?;
        Ok(value.adapted_to(ty)?.unwrap_or(value))
    }

    /// Returns the value as little-endian EWKB.
    pub(super) fn ewkb(&self) -> &[u8] {
        &self.stored[if self.stored[0] & HAS_BOX == 0 { 1 } else { 1 + BOX_BYTES }..]
    }

    pub(super) fn is_geography(&self) -> bool {
        self.stored[0] & IS_GEOGRAPHY != 0
    }

    pub(super) fn srid(&self) -> i32 {
        self.header.srid
    }

    pub(super) fn kind(&self) -> Kind {
        self.header.kind
    }

    pub(super) fn dimensions(&self) -> Dimensions {
        self.header.dimensions
    }

    /// Returns the exact box in X and Y, or `None` for an empty shape. That of a point gives its X and Y without decoding.
    pub(super) fn envelope_2d(&self) -> Option<Envelope> {
        self.envelope
    }

    /// Returns X and Y of a point that is not empty.
    pub(super) fn point(&self) -> Option<Coord> {
        self.envelope.filter(|_| self.kind() == Kind::Point).map(|envelope| envelope.low)
    }

    pub(super) fn to_hex(&self) -> String {
        let mut text = String::new();
        wkb::write_hex(self.ewkb(), &mut text);
        text
    }

    pub(super) fn is_empty(&self) -> bool {
        self.envelope.is_none()
    }

    /// Returns a new copy of the shape, to change it.
    pub(super) fn to_geometry(&self) -> SqlResult<Geometry> {
        Ok(wkb::read_stored(self.ewkb())?)
    }

    pub(super) fn geometry(&self) -> SqlResult<&Geometry> {
        cached(&self.decoded, || self.to_geometry())
    }

    /// Returns the shape with its indexes for predicates and distances in the plane.
    pub(super) fn prepared(&self) -> SqlResult<&Prepared> {
        Ok(cached(&self.prepared, || Ok(Box::new(Prepared::new(self.to_geometry()?))))?)
    }

    /// The same on the sphere.
    pub(super) fn geodetic(&self) -> SqlResult<&geodetic::Prepared> {
        Ok(cached(&self.geodetic, || Ok(Box::new(geodetic::Prepared::new(&self.to_geometry()?)?)))?)
    }

    /// Returns a number by which near shapes sort near each other: the position of the box's centre on a Hilbert curve.
    fn curve_position(&self) -> u64 {
        let Some(Envelope { low, high }) = self.envelope else { return 0 };
        let cell = |low: f64, high: f64| {
            let bits = ((low / 2.0 + high / 2.0) as f32 + 0.0).to_bits();
            if bits >> 31 == 1 { !bits } else { bits | 1 << 31 }
        };
        let (mut x, mut y, mut position) = (cell(low.x, high.x), cell(low.y, high.y), 0);
        for bit in (0..32).rev() {
            let (is_right, is_upper) = (x >> bit & 1, y >> bit & 1);
            position = position << 2 | u64::from((3 * is_right) ^ is_upper);
            if is_upper == 0 {
                (x, y) = if is_right == 1 { (!y, !x) } else { (y, x) };
            }
        }
        position
    }
}

/// Like `OnceLock::get_or_init`, but a failure or an interruption leaves the cell empty, and no thread waits for another.
fn cached<T>(cell: &OnceLock<T>, compute: impl FnOnce() -> SqlResult<T>) -> SqlResult<&T> {
    match cell.get() {
        Some(value) => Ok(value),
        None => compute().map(|value| cell.get_or_init(|| value)),
    }
}

impl DataType for Spatial {
    fn input(text: &str, ty: SqlType) -> SqlResult<Spatial> {
        Spatial::of_type(formats::read_text(text)?, ty)
    }

    fn output(&self, _: &FormatContext<'_>, out: &mut String) {
        wkb::write_hex(self.ewkb(), out);
    }

    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<Spatial> {
        Spatial::of_type(wkb::read(bytes)?, ty)
    }

    fn send(&self, out: &mut BytesMut) {
        out.extend_from_slice(self.ewkb());
    }

    fn load(bytes: &[u8], _: SqlType) -> Option<Spatial> {
        Spatial::from_stored(bytes.into())
    }

    fn store(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.stored);
    }

    fn encode_key(&self, out: &mut Vec<u8>) {
        // EWKB states all its lengths, so that none is the prefix of another.
        out.push(u8::from(!self.is_empty()));
        out.extend_from_slice(&self.curve_position().to_be_bytes());
        out.extend_from_slice(self.ewkb());
    }

    fn compare(&self, other: &Spatial) -> std::cmp::Ordering {
        let position = |value: &Spatial| (!value.is_empty(), value.curve_position());
        position(self).cmp(&position(other)).then_with(|| self.ewkb().cmp(other.ewkb()))
    }

    fn sql_type(&self) -> SqlType {
        if self.is_geography() { SqlType::GEOGRAPHY } else { SqlType::GEOMETRY }
    }

    fn heap_bytes(&self) -> usize {
        size_of::<Spatial>() + self.stored.len()
    }

    fn check(&self, ty: SqlType) -> SqlResult<()> {
        Modifier::of(ty).map_or(Ok(()), |modifier| modifier.check(self))
    }

    fn adapted_to(&self, ty: SqlType) -> SqlResult<Option<Spatial>> {
        let adapted = Modifier::of(ty).map_or(Ok(None), |modifier| modifier.adapt(self))?;
        adapted.map(|geometry| Spatial::new(geometry, self.stored[0] & IS_GEOGRAPHY)).transpose()
    }

    /// The diagonal of the box. It has this value's type and SRID, but may not satisfy the column's other modifiers.
    fn outline(&self) -> Option<Datum> {
        let shape = match self.envelope {
            None => Shape::Point(None),
            Some(Envelope { low, high }) if low == high => Shape::Point(Some(low)),
            Some(Envelope { low, high }) => Shape::LineString(vec![low, high]),
        };
        let outline = Geometry { srid: self.srid(), dimensions: Dimensions::XY, shape };
        Spatial::new(outline, self.stored[0] & IS_GEOGRAPHY).ok().map(Spatial::into_datum)
    }

    fn to_json(&self) -> Option<SqlResult<String>> {
        (!self.is_geography()).then(|| super::output::json_of(self.geometry()?))
    }
}

/// Returns an argument of the type `geometry` or `geography`.
pub(super) fn spatial(datum: &Datum) -> SqlResult<&Spatial> {
    datum.argument()
}

/// Returns the decoded shape of such an argument.
pub(super) fn shape_of(datum: &Datum) -> SqlResult<&Geometry> {
    spatial(datum)?.geometry()
}

/// Returns the `geometry` for an argument of the type `text`.
pub(super) fn parsed(datum: &Datum) -> SqlResult<Datum> {
    Spatial::input(crate::calling::args::text(datum), SqlType::GEOMETRY).map(Spatial::into_datum)
}

/// Returns the first two arguments, which must have the same SRID. `function` is the name for the message.
pub(super) fn pair<'a>(function: &str, args: &'a [Datum]) -> SqlResult<(&'a Spatial, &'a Spatial)> {
    let (one, other) = (spatial(&args[0])?, spatial(&args[1])?);
    check_same_srid(function, one, other).map(|()| (one, other))
}

pub(super) fn check_same_srid(function: &str, one: &Spatial, other: &Spatial) -> SqlResult<()> {
    if one.srid() == other.srid() {
        return Ok(());
    }
    let describe = |value: &Spatial| format!("({}, {})", value.kind().name(), value.srid());
    Err(Error::invalid(format!(
        "{function}: Operation on mixed SRID geometries {} != {}",
        describe(one),
        describe(other)
    ))
    .into())
}

/// Returns a result of the type `geometry`.
pub(super) fn geometry(geometry: Geometry) -> SqlResult<Datum> {
    Spatial::new(geometry, 0).map(Spatial::into_datum)
}

/// The same, or NULL.
pub(super) fn optional_geometry(result: Option<Geometry>) -> SqlResult<Datum> {
    result.map_or(Ok(Datum::Null), geometry)
}

/// Returns a result of the type `geography`.
pub(super) fn geography(geometry: Geometry) -> SqlResult<Datum> {
    Spatial::new_geography(geometry).map(Spatial::into_datum)
}
