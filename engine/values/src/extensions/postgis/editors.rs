//! The functions that return a changed copy of a geometry, and those of linear referencing.

use sextant_spatial::{Coord, Dimensions, Error, Geometry, Shape, edit};

use super::accessors::{nullable_float, x_of, y_of};
use super::constructors::{XYM, XYZ, XYZM};
use super::value::{geography, geometry, optional_geometry, pair, shape_of, spatial};
use crate::calling::args::{float, int, text};
use crate::extensions::{DeclaredFunction, declared};
use crate::{Datum, SqlResult};

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("geom, srid", "st_setsrid", [GEOMETRY, INT4] -> GEOMETRY, |_, a| geometry(with_srid(a)?)),
    declared!("geog, srid", "st_setsrid", [GEOGRAPHY, INT4] -> GEOGRAPHY, |_, a| geography(with_srid(a)?)),
    declared!("", "st_multi", [GEOMETRY] -> GEOMETRY, |_, a| geometry(edit::to_multi(copy(a)?))),
    declared!("", "st_forcecollection", [GEOMETRY] -> GEOMETRY, |_, a| {
        reshaped(a, &|shape| Ok(Shape::Collection(shape.into_members())))
    }),
    declared!("", "st_collectionextract", [GEOMETRY] -> GEOMETRY, |_, a| {
        reshaped(a, &|shape| edit::extract(shape, 0))
    }),
    declared!("", "st_collectionextract", [GEOMETRY, INT4] -> GEOMETRY, |_, a| {
        reshaped(a, &|shape| edit::extract(shape, int(&a[1])))
    }),
    declared!("", "st_collectionhomogenize", [GEOMETRY] -> GEOMETRY, |_, a| {
        reshaped(a, &|shape| Ok(edit::homogenize(shape)))
    }),
    declared!("", "st_force2d", [GEOMETRY] -> GEOMETRY, |_, a| forced(a, Dimensions::XY, 0.0, 0.0)),
    declared!("geom, zvalue=0.0", "st_force3d", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        forced(a, XYZ, float(&a[1]), 0.0)
    }),
    declared!("geom, zvalue=0.0", "st_force3dz", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        forced(a, XYZ, float(&a[1]), 0.0)
    }),
    declared!("geom, mvalue=0.0", "st_force3dm", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        forced(a, XYM, 0.0, float(&a[1]))
    }),
    declared!("geom, zvalue=0.0, mvalue=0.0", "st_force4d", [GEOMETRY, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        forced(a, XYZM, float(&a[1]), float(&a[2]))
    }),
    declared!("", "st_forcepolygoncw", [GEOMETRY] -> GEOMETRY, |_, a| {
        changed(a, &|g| edit::force_clockwise(&mut g.shape))
    }),
    declared!("", "st_forcerhr", [GEOMETRY] -> GEOMETRY, |_, a| {
        changed(a, &|g| edit::force_clockwise(&mut g.shape))
    }),
    // As in PostGIS, this reverses lines too.
    declared!("", "st_forcepolygonccw", [GEOMETRY] -> GEOMETRY, |_, a| {
        changed(a, &|g| {
            edit::force_clockwise(&mut g.shape);
            edit::reverse(&mut g.shape);
        })
    }),
    declared!("", "st_reverse", [GEOMETRY] -> GEOMETRY, |_, a| changed(a, &|g| edit::reverse(&mut g.shape))),
    declared!("geom", "st_normalize", [GEOMETRY] -> GEOMETRY, |_, a| changed(a, &edit::normalize)),
    declared!("", "st_flipcoordinates", [GEOMETRY] -> GEOMETRY, |_, a| {
        try_changed(a, &|g| edit::swap_ordinates(g, "xy"))
    }),
    declared!("geom, ords", "st_swapordinates", [GEOMETRY, TEXT] -> GEOMETRY, |_, a| {
        try_changed(a, &|g| edit::swap_ordinates(g, text(&a[1])))
    }),
    declared!("", "st_shiftlongitude", [GEOMETRY] -> GEOMETRY, |_, a| changed(a, &edit::shift_longitude)),
    declared!("geom1, geom2", "st_addpoint", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| add_point(a, -1)),
    declared!("geom1, geom2", "st_addpoint", [GEOMETRY, GEOMETRY, INT4] -> GEOMETRY, |_, a| {
        add_point(a, int(&a[2]))
    }),
    declared!("", "st_setpoint", [GEOMETRY, INT4, GEOMETRY] -> GEOMETRY, |_, a| {
        let point = shape_of(&a[2])?;
        try_changed(a, &|g| edit::set_point(g, &point.shape, int(&a[1])))
    }),
    declared!("", "st_removepoint", [GEOMETRY, INT4] -> GEOMETRY, |_, a| {
        try_changed(a, &|g| edit::remove_point(g, int(&a[1])))
    }),
    declared!("geom, tolerance=0.0", "st_removerepeatedpoints", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        changed(a, &|g| edit::remove_repeated_points(&mut g.shape, float(&a[1])))
    }),
    declared!("", "st_snaptogrid", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        snapped(a, Coord::default(), Coord::xy(float(&a[1]), float(&a[1])))
    }),
    declared!("", "st_snaptogrid", [GEOMETRY, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        snapped(a, Coord::default(), coordinates(&a[1..]))
    }),
    declared!("", "st_snaptogrid", [GEOMETRY, FLOAT8, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        snapped(a, coordinates(&a[1..3]), coordinates(&a[3..]))
    }),
    declared!("geom1, geom2", "st_snaptogrid",
        [GEOMETRY, GEOMETRY, FLOAT8, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        let origin = point_argument(&a[1], "Offset geometry must be a point")?;
        snapped(a, origin.unwrap_or_default(), coordinates(&a[2..]))
    }),
    declared!("", "st_segmentize", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        try_changed(a, &|g| edit::segmentize(&mut g.shape, float(&a[1])))
    }),
    declared!("", "st_simplify", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        optional_geometry(edit::simplify(shape_of(&a[0])?, float(&a[1]), false))
    }),
    declared!("", "st_simplify", [GEOMETRY, FLOAT8, BOOL] -> GEOMETRY, |_, a| {
        optional_geometry(edit::simplify(shape_of(&a[0])?, float(&a[1]), is_true(&a[2])))
    }),
    declared!("", "st_simplifyvw", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        changed(a, &|g| edit::simplify_by_area(&mut g.shape, float(&a[1])))
    }),
    declared!(", =1, =false", "st_chaikinsmoothing", [GEOMETRY, INT4, BOOL] -> GEOMETRY, |_, a| {
        try_changed(a, &|g| edit::smooth(&mut g.shape, int(&a[1]), is_true(&a[2])))
    }),
    // These three change only curves and surfaces, which are refused on input.
    declared!("geom, tol=32, toltype=0, flags=0", "st_curvetoline",
        [GEOMETRY, FLOAT8, INT4, INT4] -> GEOMETRY, |_, a| Ok(a[0].clone())),
    declared!("", "st_forcesfs", [GEOMETRY] -> GEOMETRY, |_, a| Ok(a[0].clone())),
    declared!(", version", "st_forcesfs", [GEOMETRY, TEXT] -> GEOMETRY, |_, a| Ok(a[0].clone())),
    declared!("", "st_affine", [GEOMETRY, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        let [xx, xy, yx, yy, dx, dy] = numbers(&a[1..]);
        mapped(a, [[xx, xy, 0.0, dx], [yx, yy, 0.0, dy], SAME_Z])
    }),
    declared!("", "st_affine", [
        GEOMETRY, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8, FLOAT8
    ] -> GEOMETRY, |_, a| {
        let [xx, xy, xz, yx, yy, yz, zx, zy, zz, dx, dy, dz] = numbers(&a[1..]);
        mapped(a, [[xx, xy, xz, dx], [yx, yy, yz, dy], [zx, zy, zz, dz]])
    }),
    declared!("", "st_translate", [GEOMETRY, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| translated(a)),
    declared!("", "st_translate", [GEOMETRY, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| translated(a)),
    declared!("", "st_scale", [GEOMETRY, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        scaled(a, Coord { z: 1.0, m: 1.0, ..coordinates(&a[1..]) }, Coord::default())
    }),
    declared!("", "st_scale", [GEOMETRY, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        scaled(a, Coord { m: 1.0, ..coordinates(&a[1..]) }, Coord::default())
    }),
    declared!("", "st_scale", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| {
        scaled(a, scale_factors(&a[1])?, Coord::default())
    }),
    declared!(", , origin", "st_scale", [GEOMETRY, GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| {
        // PostGIS ignores an origin that is not a point.
        let origin = if let Shape::Point(Some(at)) = shape_of(&a[2])?.shape { at } else { Coord::default() };
        scaled(a, scale_factors(&a[1])?, origin)
    }),
    declared!("", "st_transscale", [GEOMETRY, FLOAT8, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        let [dx, dy, xx, yy] = numbers(&a[1..]);
        mapped(a, [[xx, 0.0, 0.0, dx * xx], [0.0, yy, 0.0, dy * yy], SAME_Z])
    }),
    declared!("", "st_rotate", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| rotated(a, 0.0, 0.0)),
    declared!("", "st_rotate", [GEOMETRY, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        rotated(a, float(&a[2]), float(&a[3]))
    }),
    declared!("", "st_rotate", [GEOMETRY, FLOAT8, GEOMETRY] -> GEOMETRY, |_, a| {
        x_of(&a[2])?.zip(y_of(&a[2])?).map_or(Ok(Datum::Null), |(x, y)| rotated(a, x, y))
    }),
    declared!("", "st_rotatex", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        let (sin, cos) = float(&a[1]).sin_cos();
        mapped(a, [[1.0, 0.0, 0.0, 0.0], [0.0, cos, -sin, 0.0], [0.0, sin, cos, 0.0]])
    }),
    declared!("", "st_rotatey", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| {
        let (sin, cos) = float(&a[1]).sin_cos();
        mapped(a, [[cos, 0.0, sin, 0.0], [0.0, 1.0, 0.0, 0.0], [-sin, 0.0, cos, 0.0]])
    }),
    declared!("", "st_rotatez", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| rotated(a, 0.0, 0.0)),
    declared!("", "st_lineinterpolatepoint", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| interpolated(a, false)),
    declared!(", , repeat=true", "st_lineinterpolatepoints", [GEOMETRY, FLOAT8, BOOL] -> GEOMETRY, |_, a| {
        interpolated(a, is_true(&a[2]))
    }),
    declared!("geom1, geom2", "st_linelocatepoint", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| {
        let nearest = located(a, "LWGEOM_line_locate_point", "line_locate_point", "arg")?;
        Ok(nullable_float(nearest.map(|(fraction, _)| fraction)))
    }),
    declared!("", "st_linesubstring", [GEOMETRY, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        let line = shape_of(&a[0])?;
        let part = edit::substring(&line.shape, float(&a[1]), float(&a[2]))?;
        optional_geometry(part.map(|shape| line.with_shape(shape)))
    }),
    declared!("", "st_addmeasure", [GEOMETRY, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        try_changed(a, &|g| edit::add_measure(g, float(&a[1]), float(&a[2])))
    }),
    declared!("line, point", "st_interpolatepoint", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| measure_at(a)),
    declared!("geometry, measure, leftrightoffset=0.0", "st_locatealong",
        [GEOMETRY, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| {
        let measured = shape_of(&a[0])?;
        geometry(measured.with_shape(edit::locate_along(measured, float(&a[1]), float(&a[2]))?))
    }),
];

/// The row of an affine map that leaves Z as it is.
const SAME_Z: [f64; 4] = [0.0, 0.0, 1.0, 0.0];

fn is_true(datum: &Datum) -> bool {
    matches!(datum, Datum::Bool(true))
}

/// Returns the arguments as numbers, with zero for those that are missing.
fn numbers<const N: usize>(args: &[Datum]) -> [f64; N] {
    std::array::from_fn(|index| args.get(index).map_or(0.0, float))
}

fn coordinates(args: &[Datum]) -> Coord {
    let [x, y, z, m] = numbers(args);
    Coord { x, y, z, m }
}

fn point_argument(datum: &Datum, message: &str) -> SqlResult<Option<Coord>> {
    match shape_of(datum)?.shape {
        Shape::Point(at) => Ok(at),
        _ => Err(Error::invalid(message).into()),
    }
}

/// Returns a copy of the first argument.
fn copy(args: &[Datum]) -> SqlResult<Geometry> {
    spatial(&args[0])?.to_geometry()
}

fn changed(args: &[Datum], change: &dyn Fn(&mut Geometry)) -> SqlResult<Datum> {
    let mut result = copy(args)?;
    change(&mut result);
    geometry(result)
}

fn try_changed(
    args: &[Datum],
    change: &dyn Fn(&mut Geometry) -> sextant_spatial::Result<()>,
) -> SqlResult<Datum> {
    let mut result = copy(args)?;
    change(&mut result)?;
    geometry(result)
}

fn reshaped(args: &[Datum], change: &dyn Fn(Shape) -> sextant_spatial::Result<Shape>) -> SqlResult<Datum> {
    let Geometry { srid, dimensions, shape } = copy(args)?;
    geometry(Geometry { srid, dimensions, shape: change(shape)? })
}

fn with_srid(args: &[Datum]) -> SqlResult<Geometry> {
    Ok(Geometry { srid: int(&args[1]) as i32, ..copy(args)? })
}

fn forced(args: &[Datum], dimensions: Dimensions, z: f64, m: f64) -> SqlResult<Datum> {
    if spatial(&args[0])?.dimensions() == dimensions {
        return Ok(args[0].clone());
    }
    changed(args, &|g| edit::force_dimensions(g, dimensions, z, m))
}

fn add_point(args: &[Datum], position: i64) -> SqlResult<Datum> {
    let point = shape_of(&args[1])?;
    try_changed(args, &|g| edit::add_point(g, &point.shape, position))
}

fn snapped(args: &[Datum], origin: Coord, sizes: Coord) -> SqlResult<Datum> {
    changed(args, &|g| edit::snap_to_grid(g, origin, sizes))
}

fn mapped(args: &[Datum], rows: [[f64; 4]; 3]) -> SqlResult<Datum> {
    changed(args, &|g| edit::affine(g, rows))
}

fn translated(args: &[Datum]) -> SqlResult<Datum> {
    let [dx, dy, dz] = numbers(&args[1..]);
    mapped(args, [[1.0, 0.0, 0.0, dx], [0.0, 1.0, 0.0, dy], [0.0, 0.0, 1.0, dz]])
}

/// Rotates by the second argument around the point at `x` and `y`.
fn rotated(args: &[Datum], x: f64, y: f64) -> SqlResult<Datum> {
    let (sin, cos) = float(&args[1]).sin_cos();
    mapped(args, [[cos, -sin, 0.0, x - cos * x + sin * y], [sin, cos, 0.0, y - sin * x - cos * y], SAME_Z])
}

fn scaled(args: &[Datum], factors: Coord, origin: Coord) -> SqlResult<Datum> {
    changed(args, &|g| edit::scale(g, factors, origin))
}

/// Returns the ordinates of a point, with 1 for those that it lacks.
fn scale_factors(datum: &Datum) -> SqlResult<Coord> {
    let at = point_argument(datum, "Scale factor geometry parameter must be a point")?
        .ok_or_else(|| Error::invalid("Scale factor geometry parameter must not be empty"))?;
    let Dimensions { has_z, has_m } = spatial(datum)?.dimensions();
    Ok(Coord { z: if has_z { at.z } else { 1.0 }, m: if has_m { at.m } else { 1.0 }, ..at })
}

fn interpolated(args: &[Datum], repeats: bool) -> SqlResult<Datum> {
    let line = shape_of(&args[0])?;
    geometry(line.with_shape(edit::interpolate_points(&line.shape, float(&args[1]), repeats)?))
}

/// Locates the second argument on the first. The names and the noun are those in PostGIS's messages about SRIDs and about types.
fn located(args: &[Datum], srid_name: &str, type_name: &str, noun: &str) -> SqlResult<Option<(f64, Coord)>> {
    let refusal =
        |ordinal: &str, kind: &str| Error::invalid(format!("{type_name}: {ordinal} {noun} isn't a {kind}"));
    let Shape::LineString(line) = &shape_of(&args[0])?.shape else {
        return Err(refusal("1st", "line").into());
    };
    let Shape::Point(target) = shape_of(&args[1])?.shape else { return Err(refusal("2nd", "point").into()) };
    pair(srid_name, args)?;
    Ok(target.and_then(|target| edit::locate_point(line, target)))
}

fn measure_at(args: &[Datum]) -> SqlResult<Datum> {
    let nearest = located(args, "ST_InterpolatePoint", "ST_InterpolatePoint", "argument")?;
    if !spatial(&args[0])?.dimensions().has_m {
        return Err(
            Error::invalid("ST_InterpolatePoint only accepts geometries that have an M dimension").into()
        );
    }
    Ok(Datum::Float8(nearest.ok_or_else(|| Error::invalid("Input geometry is empty"))?.1.m))
}
