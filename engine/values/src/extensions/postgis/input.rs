//! The functions that read shapes from WKT, WKB, GeoJSON, geohashes and encoded polylines.

use sextant_spatial::formats::{self, geohash, geojson, polyline, wkb, wkt};
use sextant_spatial::{Dimensions, Envelope, Error, Geometry, Kind, Shape, edit};

use super::boxes::SpatialBox;
use super::value::{WGS84, geography, geometry};
use crate::calling::args::{bytes, int, text};
use crate::extensions::{DeclaredFunction, declared};
use crate::{DataType, Datum, SqlResult, SqlType};

/// Applies the optional second argument, which overrides an SRID in the input.
fn with_srid(read: Geometry, a: &[Datum]) -> Geometry {
    Geometry { srid: a.get(1).map_or(read.srid, |srid| int(srid) as i32), ..read }
}

fn from_text(a: &[Datum]) -> SqlResult<Geometry> {
    Ok(with_srid(wkt::read(text(&a[0]))?, a))
}

fn from_wkb(a: &[Datum]) -> SqlResult<Geometry> {
    match bytes(&a[0]) {
        [] => Err(Error::invalid("Unable to parse WKB").into()),
        bytes => Ok(with_srid(wkb::read(bytes)?, a)),
    }
}

/// Returns NULL for a shape of another type. For PostGIS, that includes a shape with M but no Z, whose type is such as `POINTM`.
fn only(kind: Kind, read: Geometry) -> SqlResult<Datum> {
    let is_of_type = read.shape.kind() == kind && (read.dimensions.has_z || !read.dimensions.has_m);
    if is_of_type { geometry(read) } else { Ok(Datum::Null) }
}

fn from_geojson(json: &str) -> SqlResult<Datum> {
    geometry(geojson::read(json, WGS84)?)
}

/// Returns what `result` makes of the cell of a geohash. Only the length may be NULL.
fn from_geohash(a: &[Datum], result: fn(Envelope) -> SqlResult<Datum>) -> SqlResult<Datum> {
    let length = a[1].as_i64().map_or(-1, |length| length as i32);
    a[0].as_str().map_or(Ok(Datum::Null), |hash| result(geohash::read(hash, length)?))
}

fn flat_geometry(shape: Shape) -> SqlResult<Datum> {
    geometry(Geometry { srid: 0, dimensions: Dimensions::XY, shape })
}

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("", "st_geomfromtext", [TEXT] -> GEOMETRY, |_, a| geometry(from_text(a)?)),
    declared!("", "st_geomfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| geometry(from_text(a)?)),
    declared!("", "st_geometryfromtext", [TEXT] -> GEOMETRY, |_, a| geometry(from_text(a)?)),
    declared!("", "st_geometryfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| geometry(from_text(a)?)),
    declared!("", "st_wkttosql", [TEXT] -> GEOMETRY, |_, a| geometry(from_text(a)?)),
    declared!("", "st_geomfromewkt", [TEXT] -> GEOMETRY, |_, a| geometry(formats::read_text(text(&a[0]))?)),
    declared!("", "geomfromewkt", [TEXT] -> GEOMETRY, |_, a| geometry(formats::read_text(text(&a[0]))?)),
    declared!("", "st_geomfromwkb", [BYTEA] -> GEOMETRY, |_, a| geometry(from_wkb(a)?)),
    declared!("", "st_geomfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| geometry(from_wkb(a)?)),
    declared!("wkb", "st_wkbtosql", [BYTEA] -> GEOMETRY, |_, a| geometry(from_wkb(a)?)),
    declared!("", "st_geomfromewkb", [BYTEA] -> GEOMETRY, |_, a| geometry(from_wkb(a)?)),
    declared!("", "geomfromewkb", [BYTEA] -> GEOMETRY, |_, a| geometry(from_wkb(a)?)),
    declared!("", "st_geogfromtext", [TEXT] -> GEOGRAPHY, |_, a| geography(from_text(a)?)),
    declared!("", "st_geographyfromtext", [TEXT] -> GEOGRAPHY, |_, a| geography(from_text(a)?)),
    declared!("", "st_geogfromwkb", [BYTEA] -> GEOGRAPHY, |_, a| geography(wkb::read_stored(bytes(&a[0]))?)),
    declared!("", "st_geomfromgeojson", [TEXT] -> GEOMETRY, |_, a| from_geojson(text(&a[0]))),
    declared!("", "st_geomfromgeojson", [JSON] -> GEOMETRY, |_, a| from_geojson(text(&a[0]))),
    declared!("", "st_geomfromgeojson", [JSONB] -> GEOMETRY, |cx, a| from_geojson(&crate::text::to_text(&a[0], SqlType::JSONB, cx))),
    declared!(", =NULL", nullable "st_geomfromgeohash", [TEXT, INT4] -> GEOMETRY, |_, a| {
        from_geohash(a, |cell| flat_geometry(edit::envelope_shape(cell)))
    }),
    declared!(", =NULL", nullable "st_pointfromgeohash", [TEXT, INT4] -> GEOMETRY, |_, a| {
        from_geohash(a, |cell| flat_geometry(Shape::Point(Some(cell.low.towards(cell.high, 0.5)))))
    }),
    declared!(", =NULL", nullable "st_box2dfromgeohash", [TEXT, INT4] -> BOX2D, |_, a| {
        from_geohash(a, |envelope| Ok(SpatialBox { envelope, srid: 0, is_3d: false }.into_datum()))
    }),
    declared!("txtin, nprecision=5", "st_linefromencodedpolyline", [TEXT, INT4] -> GEOMETRY, |_, a| {
        geometry(polyline::read(text(&a[0]), int(&a[1]) as i32)?)
    }),
    declared!("", "st_pointfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::Point, from_text(a)?)),
    declared!("", "st_pointfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::Point, from_text(a)?)),
    declared!("", "st_pointfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::Point, from_wkb(a)?)),
    declared!("", "st_pointfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::Point, from_wkb(a)?)),
    declared!("", "st_linefromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::LineString, from_text(a)?)),
    declared!("", "st_linefromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::LineString, from_text(a)?)),
    declared!("", "st_linefromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::LineString, from_wkb(a)?)),
    declared!("", "st_linefromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::LineString, from_wkb(a)?)),
    declared!("", "st_linestringfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::LineString, from_wkb(a)?)),
    declared!("", "st_linestringfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::LineString, from_wkb(a)?)),
    declared!("", "st_polyfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::Polygon, from_text(a)?)),
    declared!("", "st_polyfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::Polygon, from_text(a)?)),
    declared!("", "st_polygonfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::Polygon, from_text(a)?)),
    declared!("", "st_polygonfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::Polygon, from_text(a)?)),
    declared!("", "st_polyfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::Polygon, from_wkb(a)?)),
    declared!("", "st_polyfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::Polygon, from_wkb(a)?)),
    declared!("", "st_polygonfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::Polygon, from_wkb(a)?)),
    declared!("", "st_polygonfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::Polygon, from_wkb(a)?)),
    declared!("", "st_mpointfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::MultiPoint, from_text(a)?)),
    declared!("", "st_mpointfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::MultiPoint, from_text(a)?)),
    declared!("", "st_multipointfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::MultiPoint, from_text(a)?)),
    declared!("", "st_mpointfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::MultiPoint, from_wkb(a)?)),
    declared!("", "st_mpointfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::MultiPoint, from_wkb(a)?)),
    declared!("", "st_multipointfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::MultiPoint, from_wkb(a)?)),
    declared!("", "st_multipointfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::MultiPoint, from_wkb(a)?)),
    declared!("", "st_mlinefromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::MultiLineString, from_text(a)?)),
    declared!("", "st_mlinefromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::MultiLineString, from_text(a)?)),
    declared!("", "st_multilinestringfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::MultiLineString, from_text(a)?)),
    declared!("", "st_multilinestringfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::MultiLineString, from_text(a)?)),
    declared!("", "st_mlinefromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::MultiLineString, from_wkb(a)?)),
    declared!("", "st_mlinefromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::MultiLineString, from_wkb(a)?)),
    declared!("", "st_multilinefromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::MultiLineString, from_wkb(a)?)),
    declared!("", "st_mpolyfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::MultiPolygon, from_text(a)?)),
    declared!("", "st_mpolyfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::MultiPolygon, from_text(a)?)),
    declared!("", "st_multipolygonfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::MultiPolygon, from_text(a)?)),
    declared!("", "st_multipolygonfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::MultiPolygon, from_text(a)?)),
    declared!("", "st_mpolyfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::MultiPolygon, from_wkb(a)?)),
    declared!("", "st_mpolyfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::MultiPolygon, from_wkb(a)?)),
    declared!("", "st_multipolyfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::MultiPolygon, from_wkb(a)?)),
    declared!("", "st_multipolyfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::MultiPolygon, from_wkb(a)?)),
    declared!("", "st_geomcollfromtext", [TEXT] -> GEOMETRY, |_, a| only(Kind::Collection, from_text(a)?)),
    declared!("", "st_geomcollfromtext", [TEXT, INT4] -> GEOMETRY, |_, a| only(Kind::Collection, from_text(a)?)),
    declared!("", "st_geomcollfromwkb", [BYTEA] -> GEOMETRY, |_, a| only(Kind::Collection, from_wkb(a)?)),
    declared!("", "st_geomcollfromwkb", [BYTEA, INT4] -> GEOMETRY, |_, a| only(Kind::Collection, from_wkb(a)?)),
];
