//! The functions that report the properties of a geometry or return its parts.

use sextant_spatial::edit::{self, Piece};
use sextant_spatial::{Coord, Dimensions, Envelope, Error, Geometry, Kind, Shape};

use super::value::{geometry, optional_geometry, shape_of, spatial};
use crate::calling::args::{int, int4_from_usize};
use crate::calling::{Function, Rows, SetReturningBody, SetReturningFunction};
use crate::extensions::{DeclaredFunction, declared};
use crate::{Array, Datum, SqlResult, SqlType};

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("", "geometrytype", [GEOMETRY] -> TEXT, |_, a| type_name(&a[0])),
    declared!("", "geometrytype", [GEOGRAPHY] -> TEXT, |_, a| type_name(&a[0])),
    declared!("", "st_geometrytype", [GEOMETRY] -> TEXT, |_, a| {
        Ok(Datum::text(format!("ST_{}", spatial(&a[0])?.kind().name())))
    }),
    declared!("geom", "st_srid", [GEOMETRY] -> INT4, |_, a| Ok(Datum::Int4(spatial(&a[0])?.srid()))),
    declared!("geog", "st_srid", [GEOGRAPHY] -> INT4, |_, a| Ok(Datum::Int4(spatial(&a[0])?.srid()))),
    declared!("", "st_x", [GEOMETRY] -> FLOAT8, |_, a| Ok(nullable_float(x_of(&a[0])?))),
    declared!("", "st_y", [GEOMETRY] -> FLOAT8, |_, a| Ok(nullable_float(y_of(&a[0])?))),
    declared!("", "st_z", [GEOMETRY] -> FLOAT8, |_, a| {
        let has_z = spatial(&a[0])?.dimensions().has_z;
        Ok(nullable_float(vertex("ST_Z", &a[0])?.filter(|_| has_z).map(|at| at.z)))
    }),
    declared!("", "st_m", [GEOMETRY] -> FLOAT8, |_, a| {
        let has_m = spatial(&a[0])?.dimensions().has_m;
        Ok(nullable_float(vertex("ST_M", &a[0])?.filter(|_| has_m).map(|at| at.m)))
    }),
    declared!("geometry", "st_coorddim", [GEOMETRY] -> INT2, |_, a| ordinate_count(&a[0])),
    declared!("", "st_ndims", [GEOMETRY] -> INT2, |_, a| ordinate_count(&a[0])),
    declared!("", "st_zmflag", [GEOMETRY] -> INT2, |_, a| {
        Ok(Datum::Int2(edit::zm_flag(spatial(&a[0])?.dimensions())))
    }),
    declared!("", "st_dimension", [GEOMETRY] -> INT4, |_, a| Ok(Datum::Int4(edit::dimension(shape(&a[0])?)))),
    declared!("", "st_isempty", [GEOMETRY] -> BOOL, |_, a| Ok(Datum::Bool(spatial(&a[0])?.is_empty()))),
    declared!("", "st_iscollection", [GEOMETRY] -> BOOL, |_, a| {
        Ok(Datum::Bool(spatial(&a[0])?.kind() > Kind::Polygon))
    }),
    declared!("", "st_isclosed", [GEOMETRY] -> BOOL, |_, a| Ok(Datum::Bool(edit::is_closed(shape(&a[0])?)))),
    // Curves are refused on input, so that no value has an arc.
    declared!("geometry", "st_hasarc", [GEOMETRY] -> BOOL, |_, _| Ok(Datum::Bool(false))),
    declared!("", "st_ispolygoncw", [GEOMETRY] -> BOOL, |_, a| {
        Ok(Datum::Bool(edit::is_oriented(shape(&a[0])?, true)))
    }),
    declared!("", "st_ispolygonccw", [GEOMETRY] -> BOOL, |_, a| {
        Ok(Datum::Bool(edit::is_oriented(shape(&a[0])?, false)))
    }),
    declared!("", "st_npoints", [GEOMETRY] -> INT4, |_, a| int4_from_usize(shape(&a[0])?.vertex_count())),
    declared!("", "st_numpoints", [GEOMETRY] -> INT4, |_, a| {
        line(shape(&a[0])?).map_or(Ok(Datum::Null), |line| int4_from_usize(line.len()))
    }),
    declared!("", "st_nrings", [GEOMETRY] -> INT4, |_, a| int4_from_usize(edit::ring_count(shape(&a[0])?))),
    declared!("", "st_numgeometries", [GEOMETRY] -> INT4, |_, a| {
        int4_from_usize(if spatial(&a[0])?.is_empty() { 0 } else { edit::member_count(shape(&a[0])?) })
    }),
    declared!("", "st_numinteriorrings", [GEOMETRY] -> INT4, |_, a| hole_count(&a[0])),
    declared!("", "st_numinteriorring", [GEOMETRY] -> INT4, |_, a| hole_count(&a[0])),
    declared!("", "st_geometryn", [GEOMETRY, INT4] -> GEOMETRY, |_, a| {
        if spatial(&a[0])?.is_empty() {
            return Ok(Datum::Null);
        }
        part(&a[0], &|shape| edit::member(shape, index(int(&a[1]))?))
    }),
    declared!("", "st_pointn", [GEOMETRY, INT4] -> GEOMETRY, |_, a| {
        part(&a[0], &|shape| point_n(shape, int(&a[1])))
    }),
    declared!("", "st_startpoint", [GEOMETRY] -> GEOMETRY, |_, a| {
        part(&a[0], &|shape| edit::first_vertex(shape).map(|at| Shape::Point(Some(at))))
    }),
    declared!("", "st_endpoint", [GEOMETRY] -> GEOMETRY, |_, a| part(&a[0], &|shape| point_n(shape, -1))),
    declared!("", "st_exteriorring", [GEOMETRY] -> GEOMETRY, |_, a| {
        part(&a[0], &|shape| Some(Shape::LineString(rings(shape)?.first().cloned().unwrap_or_default())))
    }),
    declared!("", "st_interiorringn", [GEOMETRY, INT4] -> GEOMETRY, |_, a| {
        part(&a[0], &|shape| rings(shape)?.get(index(int(&a[1]))? + 1).cloned().map(Shape::LineString))
    }),
    declared!("", "st_envelope", [GEOMETRY] -> GEOMETRY, |_, a| envelope(&a[0])),
    declared!("geom, fits=false", "st_boundingdiagonal", [GEOMETRY, BOOL] -> GEOMETRY, |_, a| {
        part(&a[0], &|shape| Some(diagonal(shape, matches!(a[1], Datum::Bool(true)))))
    }),
    declared!("", "st_boundary", [GEOMETRY] -> GEOMETRY, |_, a| {
        part(&a[0], &|shape| Some(edit::boundary(shape.clone())))
    }),
    declared!("", "st_points", [GEOMETRY] -> GEOMETRY, |_, a| part(&a[0], &|shape| Some(edit::points(shape)))),
    declared!("", "st_summary", [GEOMETRY] -> TEXT, |_, a| {
        Ok(Datum::text(edit::summary(shape_of(&a[0])?, false)))
    }),
    declared!("", "st_summary", [GEOGRAPHY] -> TEXT, |_, a| {
        Ok(Datum::text(edit::summary(shape_of(&a[0])?, true)))
    }),
    declared!("", "st_memsize", [GEOMETRY] -> INT4, |_, a| int4_from_usize(edit::memory_size(shape_of(&a[0])?))),
    declared!("", "postgis_hasbbox", [GEOMETRY] -> BOOL, |_, a| {
        Ok(Datum::Bool(edit::has_stored_box(shape(&a[0])?)))
    }),
];

pub(super) const DUMP: SetReturningFunction =
    dumping(crate::function!("st_dump", [GEOMETRY] -> RECORD, |_, a| {
        rows(&a[0], |shape| Ok(edit::dump(shape)))
    }));
pub(super) const DUMP_POINTS: SetReturningFunction =
    dumping(crate::function!("st_dumppoints", [GEOMETRY] -> RECORD, |_, a| {
        rows(&a[0], |shape| Ok(edit::dump_points(shape)))
    }));
pub(super) const DUMP_RINGS: SetReturningFunction =
    dumping(crate::function!("st_dumprings", [GEOMETRY] -> RECORD, |_, a| rows(&a[0], edit::dump_rings)));
pub(super) const DUMP_SEGMENTS: SetReturningFunction =
    dumping(crate::function!("st_dumpsegments", [GEOMETRY] -> RECORD, |_, a| {
        rows(&a[0], |shape| Ok(edit::dump_segments(shape)))
    }));

const fn dumping(function: Function<SetReturningBody>) -> SetReturningFunction {
    const COLUMNS: &[(&str, SqlType)] = &[("path", SqlType::INT4_ARRAY), ("geom", SqlType::GEOMETRY)];
    SetReturningFunction { function, columns: COLUMNS }
}

fn rows(datum: &Datum, split: fn(Shape) -> sextant_spatial::Result<Vec<Piece>>) -> SqlResult<Rows> {
    let Geometry { srid, dimensions, shape } = spatial(datum)?.to_geometry()?;
    Ok(Box::new(split(shape)?.into_iter().map(move |(path, shape)| -> SqlResult<Vec<Datum>> {
        let path = Array::from_items(SqlType::INT4, path.into_iter().map(Datum::Int4).collect());
        Ok(vec![Datum::array(path), geometry(Geometry { srid, dimensions, shape })?])
    })))
}

fn shape(datum: &Datum) -> SqlResult<&Shape> {
    Ok(&shape_of(datum)?.shape)
}

/// Returns the chosen shape with the argument's SRID and dimensions, or NULL.
fn part(datum: &Datum, choose: &dyn Fn(&Shape) -> Option<Shape>) -> SqlResult<Datum> {
    let whole = shape_of(datum)?;
    optional_geometry(choose(&whole.shape).map(|shape| whole.with_shape(shape)))
}

fn type_name(datum: &Datum) -> SqlResult<Datum> {
    let value = spatial(datum)?;
    let mut name = value.kind().name().to_ascii_uppercase();
    if value.dimensions().has_m && !value.dimensions().has_z {
        name.push('M');
    }
    Ok(Datum::text(name))
}

fn ordinate_count(datum: &Datum) -> SqlResult<Datum> {
    Ok(Datum::Int2(spatial(datum)?.dimensions().count() as i16))
}

pub(super) fn nullable_float(value: Option<f64>) -> Datum {
    value.map_or(Datum::Null, Datum::Float8)
}

/// Returns the X and Y of a point without decoding it. `function` is the name for the message.
fn position(function: &str, datum: &Datum) -> SqlResult<Option<Coord>> {
    let value = spatial(datum)?;
    if value.kind() != Kind::Point {
        return Err(Error::invalid(format!("Argument to {function}() must have type POINT")).into());
    }
    Ok(value.envelope_2d().map(|envelope| envelope.low))
}

pub(super) fn x_of(datum: &Datum) -> SqlResult<Option<f64>> {
    Ok(position("ST_X", datum)?.map(|at| at.x))
}

pub(super) fn y_of(datum: &Datum) -> SqlResult<Option<f64>> {
    Ok(position("ST_Y", datum)?.map(|at| at.y))
}

/// Returns all ordinates of a point.
fn vertex(function: &str, datum: &Datum) -> SqlResult<Option<Coord>> {
    position(function, datum)?;
    Ok(edit::first_vertex(shape(datum)?))
}

/// Converts a position that counts from one.
fn index(position: i64) -> Option<usize> {
    usize::try_from(position).ok()?.checked_sub(1)
}

fn line(shape: &Shape) -> Option<&[Coord]> {
    if let Shape::LineString(line) = shape { Some(line.as_slice()) } else { None }
}

fn rings(shape: &Shape) -> Option<&[Vec<Coord>]> {
    if let Shape::Polygon(rings) = shape { Some(rings.as_slice()) } else { None }
}

fn hole_count(datum: &Datum) -> SqlResult<Datum> {
    rings(shape(datum)?).map_or(Ok(Datum::Null), |rings| int4_from_usize(rings.len().saturating_sub(1)))
}

/// Returns a vertex of a line. A negative position counts from the end.
fn point_n(shape: &Shape, position: i64) -> Option<Shape> {
    let line = line(shape)?;
    let position = if position < 0 { position + line.len() as i64 + 1 } else { position };
    line.get(index(position)?).map(|at| Shape::Point(Some(*at)))
}

fn envelope(datum: &Datum) -> SqlResult<Datum> {
    let value = spatial(datum)?;
    let Some(envelope) = value.envelope_2d() else { return Ok(datum.clone()) };
    geometry(Geometry {
        srid: value.srid(),
        dimensions: Dimensions::XY,
        shape: edit::envelope_shape(envelope),
    })
}

fn diagonal(shape: &Shape, is_exact: bool) -> Shape {
    let envelope =
        shape.envelope().map(|exact| if is_exact { exact } else { edit::single_precision_box(exact) });
    Shape::LineString(envelope.map_or_else(Vec::new, |Envelope { low, high }| vec![low, high]))
}
