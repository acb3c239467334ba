//! The casts between the extension's types, and to and from PostgreSQL's own.

use sextant_spatial::{Coord, Dimensions, Error, Geometry, Shape};

use super::boxes::{SpatialBox, box_of, to_box};
use super::value::{Spatial, geography, geometry, shape_of, spatial};
use crate::calling::args::{bytes, text};
use crate::cast::Context::{self, Assignment, Explicit, Implicit};
use crate::extensions::ExtensionCast;
use crate::geometry::Point;
use crate::{DataType, Datum, Shape as BuiltinShape, SqlError, SqlResult, SqlType, json};

const fn cast(
    from: SqlType,
    to: SqlType,
    context: Context,
    convert: fn(&Datum, SqlType) -> SqlResult<Datum>,
) -> ExtensionCast {
    ExtensionCast { from, to, context, convert }
}

fn from_bytes(datum: &Datum, to: SqlType) -> SqlResult<Datum> {
    Spatial::receive(bytes(datum), to).map(Spatial::into_datum)
}

fn to_bytes(datum: &Datum, _: SqlType) -> SqlResult<Datum> {
    Ok(Datum::Bytea(spatial(datum)?.ewkb().into()))
}

fn to_json(datum: &Datum, to: SqlType) -> SqlResult<Datum> {
    let text = super::output::json_of(shape_of(datum)?)?;
    Ok(if to.oid == SqlType::JSON.oid { Datum::text(text) } else { Datum::Jsonb(json::Node::parse(&text)?) })
}

fn from_builtin(datum: &Datum, _: SqlType) -> SqlResult<Datum> {
    let vertex = |point: &Point| Coord::xy(point.x, point.y);
    let shape = match datum.argument::<BuiltinShape>()? {
        BuiltinShape::Point(point) => Shape::Point(Some(vertex(point))),
        BuiltinShape::Path(points, _) => Shape::LineString(points.iter().map(vertex).collect()),
        BuiltinShape::Polygon(points) => {
            let closing = points.first().filter(|first| points.last() != Some(first));
            Shape::Polygon(vec![points.iter().chain(closing).map(vertex).collect()])
        }
        _ => return Err(SqlError::internal("a geometric value of the wrong type was cast to geometry")),
    };
    geometry(Geometry { srid: 0, dimensions: Dimensions::XY, shape })
}

fn point(at: &Coord) -> Point {
    Point { x: at.x, y: at.y }
}

fn to_builtin(datum: &Datum, to: SqlType) -> SqlResult<Datum> {
    let shape = &shape_of(datum)?.shape;
    Ok(match (shape, to.catalog_name()) {
        (Shape::Point(_), "point") | (Shape::LineString(_), "path") | (Shape::Polygon(_), "polygon")
            if shape.is_empty() =>
        {
            Datum::Null
        }
        (Shape::Point(Some(at)), "point") => BuiltinShape::Point(point(at)).into_datum(),
        (Shape::LineString(line), "path") => {
            BuiltinShape::Path(line.iter().map(point).collect(), false).into_datum()
        }
        (Shape::Polygon(rings), "polygon") => {
            BuiltinShape::Polygon(rings.iter().take(1).flatten().map(point).collect()).into_datum()
        }
        (_, name) => {
            return Err(Error::invalid(format!("a {} cannot be cast to {name}", shape.kind().name())).into());
        }
    })
}

fn to_builtin_box(datum: &Datum, _: SqlType) -> SqlResult<Datum> {
    let around = to_box(datum, SqlType::BOX2D)?.downcast::<SpatialBox>().map(|around| around.envelope);
    Ok(around.map_or(Datum::Null, |around| {
        BuiltinShape::box_from_corners(point(&around.low), point(&around.high)).into_datum()
    }))
}

pub(super) const ALL: &[ExtensionCast] = {
    use SqlType as T;
    &[
        cast(T::GEOMETRY, T::GEOGRAPHY, Implicit, |datum, _| geography(spatial(datum)?.to_geometry()?)),
        cast(T::GEOGRAPHY, T::GEOMETRY, Explicit, |datum, _| geometry(spatial(datum)?.to_geometry()?)),
        cast(T::TEXT, T::GEOMETRY, Implicit, |datum, to| {
            Spatial::input(text(datum), to).map(Spatial::into_datum)
        }),
        cast(T::GEOMETRY, T::TEXT, Implicit, |datum, _| Ok(Datum::text(spatial(datum)?.to_hex()))),
        cast(T::BYTEA, T::GEOMETRY, Implicit, from_bytes),
        cast(T::BYTEA, T::GEOGRAPHY, Implicit, from_bytes),
        cast(T::GEOMETRY, T::BYTEA, Implicit, to_bytes),
        cast(T::GEOGRAPHY, T::BYTEA, Implicit, to_bytes),
        cast(T::GEOMETRY, T::JSON, Explicit, to_json),
        cast(T::GEOMETRY, T::JSONB, Explicit, to_json),
        cast(T::GEOMETRY, T::BOX2D, Implicit, to_box),
        cast(T::GEOMETRY, T::BOX3D, Implicit, to_box),
        cast(T::BOX2D, T::BOX3D, Implicit, to_box),
        cast(T::BOX3D, T::BOX2D, Implicit, to_box),
        cast(T::BOX2D, T::GEOMETRY, Implicit, |datum, _| geometry(box_of(datum)?.to_geometry()?)),
        cast(T::BOX3D, T::GEOMETRY, Implicit, |datum, _| geometry(box_of(datum)?.to_geometry()?)),
        cast(T::GEOMETRY, T::BOX, Assignment, to_builtin_box),
        cast(T::BOX3D, T::BOX, Implicit, to_builtin_box),
        cast(T::POINT, T::GEOMETRY, Explicit, from_builtin),
        cast(T::PATH, T::GEOMETRY, Explicit, from_builtin),
        cast(T::POLYGON, T::GEOMETRY, Explicit, from_builtin),
        cast(T::GEOMETRY, T::POINT, Explicit, to_builtin),
        cast(T::GEOMETRY, T::PATH, Explicit, to_builtin),
        cast(T::GEOMETRY, T::POLYGON, Explicit, to_builtin),
    ]
};
