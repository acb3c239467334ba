//! The extension `earthdistance`: great circle distances on a spherical earth. A value of type `earth` is a cube that is a point on
//! its surface, in meters from its center.

use std::f64::consts::{PI, TAU};

use super::cube::Cube;
use super::{EMPTY, ExtensionCast, ExtensionDefinition, type_names};
use crate::calling::args::float;
use crate::cast::Context;
use crate::{DataType, Datum, ExtensionType, Shape, SqlError, SqlResult, SqlType, function, sqlstate};

impl SqlType {
    pub const EARTH: SqlType = SqlType::from_oid_unchecked(15_022);
}

const RADIUS_METERS: f64 = 6_378_168.0;
const RADIUS_MILES: f64 = 3_958.747_716;
const RADIANS_PER_DEGREE: f64 = PI / 180.0;

/// Checks the constraints that the domain `earth` has in PostgreSQL.
pub(super) fn check_on_surface(cube: &Cube) -> SqlResult<()> {
    let is_on_surface = (cube.distance(&Cube(Vec::new())) / RADIUS_METERS - 1.0).abs() < 10e-7;
    let violated = match () {
        () if cube.0.len() > 3 => "not_3d",
        () if !cube.is_point() => "not_point",
        () if !is_on_surface => "on_surface",
        () => return Ok(()),
    };
    let message = format!("value for domain earth violates check constraint \"{violated}\"");
    Err(SqlError::new(sqlstate::CHECK_VIOLATION, message))
}

/// Converts the length of a chord to the distance along the surface.
fn chord_to_arc(chord: f64) -> f64 {
    2.0 * RADIUS_METERS * (chord / (2.0 * RADIUS_METERS)).clamp(0.0, 1.0).asin()
}

fn arc_to_chord(arc: f64) -> f64 {
    match arc / RADIUS_METERS {
        ..0.0 => 0.0,
        angle if angle > PI => 2.0 * RADIUS_METERS,
        _ => 2.0 * RADIUS_METERS * (arc / (2.0 * RADIUS_METERS)).sin(),
    }
}

fn from_degrees(a: &[Datum]) -> SqlResult<Datum> {
    let [latitude, longitude] = [0, 1].map(|n| float(&a[n]) * RADIANS_PER_DEGREE);
    let from_axis = RADIUS_METERS * latitude.cos();
    let point = [from_axis * longitude.cos(), from_axis * longitude.sin(), RADIUS_METERS * latitude.sin()];
    let cube = Cube(point.map(|coordinate| [coordinate; 2]).to_vec());
    check_on_surface(&cube)?;
    Ok(cube.into_datum())
}

fn coordinate(a: &[Datum], dimension: usize) -> SqlResult<f64> {
    Ok(a[0].argument::<Cube>()?.extent(dimension)[0])
}

/// Returns the distance in statute miles between two points, each a longitude and a latitude.
fn miles(a: &[Datum]) -> SqlResult<Datum> {
    let (Shape::Point(from), Shape::Point(to)) = (a[0].argument()?, a[1].argument()?) else {
        return Ok(Datum::Null);
    };
    let [from_longitude, from_latitude, to_longitude, to_latitude] =
        [from.x, from.y, to.x, to.y].map(|degrees| degrees / 360.0 * TAU);
    let longitudes = (from_longitude - to_longitude).abs();
    let across = (if longitudes > PI { TAU - longitudes } else { longitudes } / 2.0).sin();
    let along = ((from_latitude - to_latitude).abs() / 2.0).sin();
    let sine = (along * along + from_latitude.cos() * to_latitude.cos() * across * across).sqrt();
    Ok(Datum::Float8(2.0 * RADIUS_MILES * sine.clamp(0.0, 1.0).asin()))
}

const fn relabel(from: SqlType, to: SqlType) -> ExtensionCast {
    ExtensionCast { from, to, context: Context::Implicit, convert: |value, _| Ok(value.clone()) }
}

pub(super) static EXTENSION: ExtensionDefinition = ExtensionDefinition {
    number: 23,
    name: "earthdistance",
    version: "1.1",
    description: "distances between places, from latitude and longitude",
    requires: &["cube"],
    first_oid: 8800,
    types: &[ExtensionType::new::<Cube>(SqlType::EARTH, type_names!("earth"), true)],
    functions: &[
        function!("earth", [] -> FLOAT8, |_, _| Ok(Datum::Float8(RADIUS_METERS))),
        function!("sec_to_gc", [FLOAT8] -> FLOAT8, |_, a| Ok(Datum::Float8(chord_to_arc(float(&a[0]))))),
        function!("gc_to_sec", [FLOAT8] -> FLOAT8, |_, a| Ok(Datum::Float8(arc_to_chord(float(&a[0]))))),
        function!("ll_to_earth", [FLOAT8, FLOAT8] -> EARTH, |_, a| from_degrees(a)),
        function!("latitude", [EARTH] -> FLOAT8, |_, a| {
            Ok(Datum::Float8((coordinate(a, 2)? / RADIUS_METERS).clamp(-1.0, 1.0).asin() / RADIANS_PER_DEGREE))
        }),
        function!("longitude", [EARTH] -> FLOAT8, |_, a| {
            Ok(Datum::Float8(coordinate(a, 1)?.atan2(coordinate(a, 0)?) / RADIANS_PER_DEGREE))
        }),
        function!("earth_distance", [EARTH, EARTH] -> FLOAT8, |_, a| {
            Ok(Datum::Float8(chord_to_arc(a[0].argument::<Cube>()?.distance(a[1].argument()?))))
        }),
        function!("earth_box", [EARTH, FLOAT8] -> CUBE, |_, a| {
            Ok(a[0].argument::<Cube>()?.enlarged(arc_to_chord(float(&a[1])), 3).into_datum())
        }),
        function!("geo_distance", [POINT, POINT] -> FLOAT8, |_, a| miles(a)),
    ],
    operators: &[("<@>", "geo_distance")],
    casts: &[relabel(SqlType::EARTH, SqlType::CUBE), relabel(SqlType::CUBE, SqlType::EARTH)],
    ..EMPTY
};
