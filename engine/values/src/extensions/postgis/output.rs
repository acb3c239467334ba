//! The functions that write shapes as WKT, WKB, GeoJSON, GML, KML, SVG, TWKB, geohashes and encoded polylines.

use sextant_spatial::formats::markup::{self, Language};
use sextant_spatial::formats::wkb::{self, ByteOrder, Dialect};
use sextant_spatial::formats::{crs_name, geohash, geojson, polyline, svg, twkb, wkt};
use sextant_spatial::{Error, Geometry, reference};

use super::value::{WGS84, parsed, shape_of, spatial};
use crate::calling::CallContext;
use crate::calling::args::{int, text};
use crate::extensions::{DeclaredFunction, declared};
use crate::json::{append_json, quote};
use crate::{Datum, SqlResult, SqlType};

const DECIMALS: i32 = 15;
const GEOJSON_DECIMALS: i32 = 9;

const GEOJSON_BOX: i32 = 1;
const GEOJSON_SHORT_CRS: i32 = 2;
const GEOJSON_LONG_CRS: i32 = 4;
const GEOJSON_CRS_UNLESS_WGS84: i32 = 8;

const GML_LONG_CRS: i32 = 1;
const GML_WITHOUT_DIMENSION: i32 = 2;
const GML_PLAIN_LINES: i32 = 4;
const GML_UNUSED: i32 = 8;
const GML_LATITUDE_FIRST: i32 = 16;
const GML_BOX: i32 = 32;

/// Returns an integer argument, or the default if it is absent or NULL.
pub(super) fn int_or(a: &[Datum], index: usize, default: i32) -> i32 {
    a.get(index).and_then(Datum::as_i64).map_or(default, |value| value as i32)
}

fn optional_text(text: Option<String>) -> Datum {
    text.map_or(Datum::Null, Datum::text)
}

fn as_wkt(a: &[Datum], is_extended: bool) -> SqlResult<Datum> {
    Ok(Datum::text(wkt::write(shape_of(&a[0])?, is_extended, int_or(a, 1, DECIMALS))))
}

/// Passes the WKB of the first argument, in the byte order that the second names, to `result`.
fn as_wkb(a: &[Datum], dialect: Dialect, result: fn(&[u8]) -> Datum) -> SqlResult<Datum> {
    if a[0].is_null() {
        return Ok(Datum::Null);
    }
    let value = spatial(&a[0])?;
    let is_big_endian = a
        .get(1)
        .and_then(Datum::as_str)
        .is_some_and(|name| name.starts_with("XDR") || name.starts_with("xdr"));
    if dialect == Dialect::Extended && !is_big_endian {
        return Ok(result(value.ewkb()));
    }
    let mut out = Vec::with_capacity(value.ewkb().len());
    wkb::write(
        value.geometry()?,
        dialect,
        if is_big_endian { ByteOrder::Big } else { ByteOrder::Little },
        &mut out,
    );
    Ok(result(&out))
}

fn bytea(bytes: &[u8]) -> Datum {
    Datum::Bytea(bytes.into())
}

fn hex(bytes: &[u8]) -> Datum {
    let mut out = String::new();
    wkb::write_hex(bytes, &mut out);
    Datum::text(out)
}

/// Returns the result of the cast to `json`.
pub(super) fn json_of(geometry: &Geometry) -> SqlResult<String> {
    Ok(geojson::write(geometry, DECIMALS, crs_name(geometry.srid, false).as_deref(), false)?)
}

fn geojson_text(value: &Datum, decimals: i32, options: i32) -> SqlResult<String> {
    let geometry = shape_of(value)?;
    let (srid, decimals) =
        (geometry.srid, if spatial(value)?.is_geography() { decimals.max(0) } else { decimals });
    let has_crs = options & (GEOJSON_SHORT_CRS | GEOJSON_LONG_CRS) != 0
        || (options & GEOJSON_CRS_UNLESS_WGS84 != 0 && srid != WGS84);
    let unknown = || Error::invalid(format!("SRID {srid} unknown in spatial_ref_sys table"));
    let crs = (has_crs && srid != 0)
        .then(|| crs_name(srid, options & GEOJSON_LONG_CRS != 0).ok_or_else(unknown))
        .transpose()?;
    Ok(geojson::write(geometry, decimals, crs.as_deref(), options & GEOJSON_BOX != 0)?)
}

fn as_geojson(a: &[Datum]) -> SqlResult<Datum> {
    geojson_text(&a[0], int_or(a, 1, GEOJSON_DECIMALS), int_or(a, 2, 0)).map(Datum::text)
}

/// Writes a row as a GeoJSON feature. Its shape is the named column, or the first one of a spatial type.
fn as_feature(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let missing = || Error::parameter("geometry column is missing");
    let Datum::Record(row) = &a[0] else { return Err(missing().into()) };
    let (name, separator) = (text(&a[1]), if a[3].is_true() { ",\n " } else { ", " });
    let is_spatial = |ty: SqlType| ty.oid == SqlType::GEOMETRY.oid || ty.oid == SqlType::GEOGRAPHY.oid;
    let (mut shape, mut properties) = (None, String::new());
    for (field, value) in row.shape.fields.iter().zip(&row.values) {
        if shape.is_none() && is_spatial(field.ty) && (name.is_empty() || field.name == name) {
            shape = Some(value);
            continue;
        }
        properties.push_str(if properties.is_empty() { "" } else { separator });
        quote(&field.name, &mut properties);
        properties.push_str(": ");
        append_json(value, field.ty, cx, &mut properties)?;
    }
    let shape = match shape.ok_or_else(missing)? {
        Datum::Null => r#"{"type": null}"#.into(),
        value => geojson_text(value, int(&a[2]) as i32, GEOJSON_CRS_UNLESS_WGS84)?,
    };
    Ok(Datum::text(format!(r#"{{"type": "Feature", "geometry": {shape}, "properties": {{{properties}}}}}"#)))
}

/// Writes GML. The arguments are the shape and optionally the decimals, the options, the prefix and the id.
fn as_gml(version: Option<i64>, a: &[Datum]) -> SqlResult<Datum> {
    let language = match version {
        Some(2) => Language::Gml2,
        Some(3) => Language::Gml3,
        _ => return Err(Error::invalid("Only GML 2 and GML 3 are supported").into()),
    };
    if a[0].is_null() {
        return Ok(Datum::Null);
    }
    let (value, flags) = (spatial(&a[0])?, int_or(a, 2, 0));
    if value.is_geography() && flags & (GML_PLAIN_LINES | GML_UNUSED | GML_LATITUDE_FIRST | GML_BOX) != 0 {
        let message = format!(
            "Options {flags} passed to ST_AsGML(geography) but are only applicable to ST_AsGML(geometry)"
        );
        return Err(Error::invalid(message).into());
    }
    if flags & GML_UNUSED != 0 {
        return Err(Error::invalid(format!(
            "Options {flags} passed to ST_AsGML(geometry) sets unsupported value 8"
        ))
        .into());
    }
    let crs = crs_name(value.srid(), flags & GML_LONG_CRS != 0);
    let mut options = markup::Options::new(
        language,
        int_or(a, 1, DECIMALS),
        a.get(3).and_then(Datum::as_str).unwrap_or("gml"),
    );
    options.crs = crs.as_deref();
    options.id = a.get(4).and_then(Datum::as_str).filter(|id| !(id.is_empty() && value.is_geography()));
    options.omits_dimension = flags & GML_WITHOUT_DIMENSION != 0;
    options.has_plain_lines = flags & GML_PLAIN_LINES != 0;
    // In GML 3, the long name of a geographic system implies its official order of axes.
    let has_official_order = value.is_geography() && version == Some(3) && flags & GML_LONG_CRS != 0;
    options.has_latitude_first = flags & GML_LATITUDE_FIRST != 0 || has_official_order;
    if flags & GML_BOX != 0 {
        return Ok(Datum::text(markup::write_envelope(value.geometry()?, options)));
    }
    Ok(optional_text(markup::write(value.geometry()?, options)?))
}

fn as_kml(a: &[Datum]) -> SqlResult<Datum> {
    let value = spatial(&a[0])?;
    let options = markup::Options::new(Language::Kml, int_or(a, 1, DECIMALS), a.get(2).map_or("", text));
    let written = match value.srid() {
        0 => Err(Error::invalid("ST_AsKML: Input geometry has unknown (0) SRID")),
        srid if srid == WGS84 || value.is_geography() => markup::write(value.geometry()?, options),
        srid => {
            let unknown = || Error::invalid(format!("Cannot find SRID ({srid}) in spatial_ref_sys"));
            markup::write(&reference::transform(value.to_geometry()?, WGS84)?.ok_or_else(unknown)?, options)
        }
    };
    Ok(optional_text(written?))
}

fn as_svg(a: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::text(svg::write(shape_of(&a[0])?, int_or(a, 1, 0) != 0, int_or(a, 2, DECIMALS))?))
}

fn as_geohash(a: &[Datum]) -> SqlResult<Datum> {
    Ok(optional_text(geohash::write(&shape_of(&a[0])?.shape, int(&a[1]) as i32)?))
}

fn as_twkb(a: &[Datum]) -> SqlResult<Datum> {
    if a[0].is_null() {
        return Ok(Datum::Null);
    }
    let decimals =
        [int_or(a, 1, twkb::default_decimals(spatial(&a[0])?.srid())), int_or(a, 2, 0), int_or(a, 3, 0)];
    Ok(bytea(&twkb::write(shape_of(&a[0])?, decimals, a[4].is_true(), a[5].is_true())?))
}

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("", "st_astext", [GEOMETRY] -> TEXT, |_, a| as_wkt(a, false)),
    declared!("", "st_astext", [GEOMETRY, INT4] -> TEXT, |_, a| as_wkt(a, false)),
    declared!("", "st_astext", [GEOGRAPHY] -> TEXT, |_, a| as_wkt(a, false)),
    declared!("", "st_astext", [GEOGRAPHY, INT4] -> TEXT, |_, a| as_wkt(a, false)),
    declared!("", "st_astext", [TEXT] -> TEXT, |_, a| as_wkt(&[parsed(&a[0])?], false)),
    declared!("", "st_asewkt", [GEOMETRY] -> TEXT, |_, a| as_wkt(a, true)),
    declared!("", "st_asewkt", [GEOMETRY, INT4] -> TEXT, |_, a| as_wkt(a, true)),
    declared!("", "st_asewkt", [GEOGRAPHY] -> TEXT, |_, a| as_wkt(a, true)),
    declared!("", "st_asewkt", [GEOGRAPHY, INT4] -> TEXT, |_, a| as_wkt(a, true)),
    declared!("", "st_asewkt", [TEXT] -> TEXT, |_, a| as_wkt(&[parsed(&a[0])?], true)),
    declared!("", "st_asbinary", [GEOMETRY] -> BYTEA, |_, a| as_wkb(a, Dialect::Iso, bytea)),
    declared!("", "st_asbinary", [GEOMETRY, TEXT] -> BYTEA, |_, a| as_wkb(a, Dialect::Iso, bytea)),
    declared!("", "st_asbinary", [GEOGRAPHY] -> BYTEA, |_, a| as_wkb(a, Dialect::Iso, bytea)),
    declared!("", nullable "st_asbinary", [GEOGRAPHY, TEXT] -> BYTEA, |_, a| as_wkb(a, Dialect::Iso, bytea)),
    declared!("", "st_asewkb", [GEOMETRY] -> BYTEA, |_, a| as_wkb(a, Dialect::Extended, bytea)),
    declared!("", "st_asewkb", [GEOMETRY, TEXT] -> BYTEA, |_, a| as_wkb(a, Dialect::Extended, bytea)),
    declared!("", "st_ashexewkb", [GEOMETRY] -> TEXT, |_, a| as_wkb(a, Dialect::Extended, hex)),
    declared!("", "st_ashexewkb", [GEOMETRY, TEXT] -> TEXT, |_, a| as_wkb(a, Dialect::Extended, hex)),
    declared!("geom, maxdecimaldigits=9, options=8", "st_asgeojson", [GEOMETRY, INT4, INT4] -> TEXT, |_, a| as_geojson(a)),
    declared!("geog, maxdecimaldigits=9, options=0", "st_asgeojson", [GEOGRAPHY, INT4, INT4] -> TEXT, |_, a| as_geojson(a)),
    declared!("", "st_asgeojson", [TEXT] -> TEXT, |_, a| as_geojson(&[parsed(&a[0])?])),
    declared!(
        "r, geom_column=, maxdecimaldigits=9, pretty_bool=false",
        stable "st_asgeojson", [RECORD, TEXT, INT4, BOOL] -> TEXT, as_feature
    ),
    declared!("geom, maxdecimaldigits=15, options=0", nullable "st_asgml", [GEOMETRY, INT4, INT4] -> TEXT, |_, a| as_gml(Some(2), a)),
    declared!(
        "version, geom, maxdecimaldigits=15, options=0, nprefix=NULL, id=NULL",
        nullable "st_asgml", [INT4, GEOMETRY, INT4, INT4, TEXT, TEXT] -> TEXT, |_, a| as_gml(a[0].as_i64(), &a[1..])
    ),
    declared!(
        "geog, maxdecimaldigits=15, options=0, nprefix=gml, id=",
        "st_asgml", [GEOGRAPHY, INT4, INT4, TEXT, TEXT] -> TEXT, |_, a| as_gml(Some(2), a)
    ),
    declared!(
        "version, geog, maxdecimaldigits=15, options=0, nprefix=gml, id=",
        "st_asgml", [INT4, GEOGRAPHY, INT4, INT4, TEXT, TEXT] -> TEXT, |_, a| as_gml(a[0].as_i64(), &a[1..])
    ),
    declared!("", "st_asgml", [TEXT] -> TEXT, |_, a| as_gml(Some(2), &[parsed(&a[0])?])),
    declared!("geom, maxdecimaldigits=15, nprefix=", "st_askml", [GEOMETRY, INT4, TEXT] -> TEXT, |_, a| as_kml(a)),
    declared!("geog, maxdecimaldigits=15, nprefix=", "st_askml", [GEOGRAPHY, INT4, TEXT] -> TEXT, |_, a| as_kml(a)),
    declared!("", "st_askml", [TEXT] -> TEXT, |_, a| as_kml(&[parsed(&a[0])?])),
    declared!("geom, rel=0, maxdecimaldigits=15", "st_assvg", [GEOMETRY, INT4, INT4] -> TEXT, |_, a| as_svg(a)),
    declared!("geog, rel=0, maxdecimaldigits=15", "st_assvg", [GEOGRAPHY, INT4, INT4] -> TEXT, |_, a| as_svg(a)),
    declared!("", "st_assvg", [TEXT] -> TEXT, |_, a| as_svg(&[parsed(&a[0])?])),
    declared!("geom, maxchars=0", "st_geohash", [GEOMETRY, INT4] -> TEXT, |_, a| as_geohash(a)),
    declared!("geog, maxchars=0", "st_geohash", [GEOGRAPHY, INT4] -> TEXT, |_, a| as_geohash(a)),
    declared!("geom, nprecision=5", "st_asencodedpolyline", [GEOMETRY, INT4] -> TEXT, |_, a| {
        Ok(Datum::text(polyline::write(shape_of(&a[0])?, int(&a[1]) as i32)?))
    }),
    declared!(
        "geom, prec=NULL, prec_z=NULL, prec_m=NULL, with_sizes=NULL, with_boxes=NULL",
        nullable "st_astwkb", [GEOMETRY, INT4, INT4, INT4, BOOL, BOOL] -> BYTEA, |_, a| as_twkb(a)
    ),
];
