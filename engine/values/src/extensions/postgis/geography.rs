//! The measures and predicates of `geography`, and the functions that measure a `geometry` on a spheroid.

use sextant_spatial::geodetic::{self, Prepared, Spheroid};
use sextant_spatial::{Coord, Error, Kind, Shape};

use super::spheroid::SpheroidValue;
use super::value::{Spatial, check_same_srid, geography, pair, shape_of, spatial};
use crate::calling::args::{float, int, text};
use crate::extensions::{DeclaredFunction, declared};
use crate::{Datum, SqlResult};

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("geog1, geog2, use_spheroid=true", "st_distance", [GEOGRAPHY, GEOGRAPHY, BOOL] -> FLOAT8, |_, a| distance(a, a[2].is_true()))
        .costly(),
    declared!("geog1, geog2, tolerance, use_spheroid=true", "st_dwithin", [GEOGRAPHY, GEOGRAPHY, FLOAT8, BOOL] -> BOOL, |_, a| is_within(a))
        .costly(),
    declared!("geog1, geog2", "st_intersects", [GEOGRAPHY, GEOGRAPHY] -> BOOL, |_, a| {
        relation("geography_dwithin", &a[0], &a[1], geodetic::intersects)
    })
    .costly(),
    declared!("geog1, geog2", "st_covers", [GEOGRAPHY, GEOGRAPHY] -> BOOL, |_, a| {
        relation("geography_covers", &a[0], &a[1], geodetic::covers)
    })
    .costly(),
    declared!("geog1, geog2", "st_coveredby", [GEOGRAPHY, GEOGRAPHY] -> BOOL, |_, a| {
        relation("geography_coveredby", &a[1], &a[0], geodetic::covers)
    })
    .costly(),
    declared!("geog, use_spheroid=true", "st_area", [GEOGRAPHY, BOOL] -> FLOAT8, |_, a| {
        Ok(Datum::Float8(geodetic::area(shape_of(&a[0])?, &figure(spatial(&a[0])?, a[1].is_true())?)?))
    })
    .costly(),
    declared!("geog, use_spheroid=true", "st_length", [GEOGRAPHY, BOOL] -> FLOAT8, |_, a| {
        length_unless(a, [Kind::Polygon, Kind::MultiPolygon])
    })
    .costly(),
    declared!("geog, use_spheroid=true", "st_perimeter", [GEOGRAPHY, BOOL] -> FLOAT8, |_, a| {
        length_unless(a, [Kind::LineString, Kind::MultiLineString])
    })
    .costly(),
    declared!("geog1, geog2", "st_azimuth", [GEOGRAPHY, GEOGRAPHY] -> FLOAT8, |_, a| azimuth(spatial(&a[0])?, spatial(&a[1])?)),
    declared!("geog, distance, azimuth", nullable "st_project", [GEOGRAPHY, FLOAT8, FLOAT8] -> GEOGRAPHY, |_, a| project(a)),
    declared!(", use_spheroid=true", "st_centroid", [GEOGRAPHY, BOOL] -> GEOGRAPHY, |_, a| {
        geography(geodetic::centroid(shape_of(&a[0])?, &figure(spatial(&a[0])?, a[1].is_true())?)?)
    })
    .costly(),
    declared!("geog, max_segment_length", "st_segmentize", [GEOGRAPHY, FLOAT8] -> GEOGRAPHY, |_, a| {
        geography(geodetic::segmentize(spatial(&a[0])?.to_geometry()?, float(&a[1]))?)
    })
    .costly(),
    declared!("", "st_buffer", [GEOGRAPHY, FLOAT8] -> GEOGRAPHY, |_, a| buffer(a, "")).costly(),
    declared!("", "st_buffer", [GEOGRAPHY, FLOAT8, INT4] -> GEOGRAPHY, |_, a| buffer(a, &format!("quad_segs={}", int(&a[2])))).costly(),
    declared!("", "st_buffer", [GEOGRAPHY, FLOAT8, TEXT] -> GEOGRAPHY, |_, a| buffer(a, text(&a[2]))).costly(),
    declared!("", "st_intersection", [GEOGRAPHY, GEOGRAPHY] -> GEOGRAPHY, |_, a| {
        geography(geodetic::intersection(shape_of(&a[0])?, shape_of(&a[1])?)?)
    })
    .costly(),
    declared!("geom1, geom2", "st_distancesphere", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| {
        distance(&[as_geography(&a[0])?, as_geography(&a[1])?], false)
    })
    .costly(),
    declared!("geom1, geom2, radius", "st_distancesphere", [GEOMETRY, GEOMETRY, FLOAT8] -> FLOAT8, |_, a| {
        distance_on(a, &Spheroid::new(float(&a[2]), 0.0)?)
    })
    .costly(),
    declared!("geom1, geom2", "st_distancespheroid", [GEOMETRY, GEOMETRY, SPHEROID] -> FLOAT8, |_, a| {
        distance_on(a, &a[2].argument::<SpheroidValue>()?.spheroid()?)
    })
    .costly(),
    declared!("", "st_lengthspheroid", [GEOMETRY, SPHEROID] -> FLOAT8, |_, a| length_on(a)).costly(),
    // In spite of its name, this function counts Z in PostGIS too.
    declared!("", "st_length2dspheroid", [GEOMETRY, SPHEROID] -> FLOAT8, |_, a| length_on(a)).costly(),
];

/// Returns the spheroid of a value's SRID, or the sphere of the same size.
fn figure(value: &Spatial, uses_spheroid: bool) -> SqlResult<Spheroid> {
    let spheroid = Spheroid::of_srid(value.srid())?;
    Ok(if uses_spheroid { spheroid } else { spheroid.to_sphere() })
}

/// Returns the position of a point that is not empty, without decoding it.
fn position(value: &Spatial) -> Option<Coord> {
    value.envelope_2d().filter(|_| value.kind() == Kind::Point).map(|envelope| envelope.low)
}

fn as_geography(datum: &Datum) -> SqlResult<Datum> {
    geography(spatial(datum)?.to_geometry()?)
}

fn distance(args: &[Datum], uses_spheroid: bool) -> SqlResult<Datum> {
    let (one, other) = pair("geography_distance", args)?;
    let metres = geodetic::distance(one.geodetic()?, other.geodetic()?, &figure(one, uses_spheroid)?);
    // PostGIS rounds to ten nanometres.
    Ok(metres.map_or(Datum::Null, |metres| Datum::Float8((metres * 1e8).round() / 1e8)))
}

fn is_within(args: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = pair("geography_dwithin", args)?;
    let (limit, spheroid) = (float(&args[2]), figure(one, args[3].is_true())?);
    Ok(Datum::Bool(match position(one).zip(position(other)) {
        Some((from, to)) => geodetic::are_points_within(from, to, limit, &spheroid)?,
        None => geodetic::is_within(one.geodetic()?, other.geodetic()?, limit, &spheroid),
    }))
}

fn relation(
    function: &str,
    one: &Datum,
    other: &Datum,
    holds: fn(&Prepared, &Prepared) -> bool,
) -> SqlResult<Datum> {
    let (one, other) = (spatial(one)?, spatial(other)?);
    check_same_srid(function, one, other)?;
    Ok(Datum::Bool(holds(one.geodetic()?, other.geodetic()?)))
}

/// Returns zero for the excluded types. In a collection, both lines and rings count.
fn length_unless(args: &[Datum], excluded: [Kind; 2]) -> SqlResult<Datum> {
    let value = spatial(&args[0])?;
    if excluded.contains(&value.kind()) {
        return Ok(Datum::Float8(0.0));
    }
    Ok(Datum::Float8(geodetic::length(value.geometry()?, &figure(value, args[1].is_true())?)?))
}

fn azimuth(from: &Spatial, to: &Spatial) -> SqlResult<Datum> {
    if from.kind() != Kind::Point || to.kind() != Kind::Point {
        return Err(Error::invalid("ST_Azimuth(geography, geography) is only valid for point inputs").into());
    }
    let (start, end) = position(from)
        .zip(position(to))
        .ok_or_else(|| Error::invalid("ST_Azimuth(geography, geography) cannot work with empty points"))?;
    Ok(figure(from, true)?.azimuth(start, end)?.map_or(Datum::Null, Datum::Float8))
}

fn project(args: &[Datum]) -> SqlResult<Datum> {
    if args[0].is_null() || args[1].is_null() {
        return Ok(Datum::Null);
    }
    let (from, length) = (spatial(&args[0])?, float(&args[1]));
    if from.kind() != Kind::Point {
        return Err(Error::invalid("ST_Project(geography) is only valid for point inputs").into());
    }
    let start = position(from)
        .ok_or_else(|| Error::invalid("ST_Project(geography) cannot project from an empty start point"))?;
    if length == 0.0 {
        return Ok(args[0].clone());
    }
    let end =
        figure(from, true)?.project(start, length, if args[2].is_null() { 0.0 } else { float(&args[2]) })?;
    geography(from.geometry()?.with_flat_shape(Shape::Point(Some(end))))
}

fn buffer(args: &[Datum], options: &str) -> SqlResult<Datum> {
    geography(geodetic::buffer(shape_of(&args[0])?, float(&args[1]), options)?)
}

/// Measures between two values of `geometry`, whatever their SRID says. PostGIS returns -1 if one is empty.
fn distance_on(args: &[Datum], spheroid: &Spheroid) -> SqlResult<Datum> {
    let (one, other) = pair("geometry_distance_spheroid", args)?;
    Ok(Datum::Float8(geodetic::distance(one.geodetic()?, other.geodetic()?, spheroid).unwrap_or(-1.0)))
}

fn length_on(args: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::Float8(geodetic::length(
        shape_of(&args[0])?,
        &args[1].argument::<SpheroidValue>()?.spheroid()?,
    )?))
}
