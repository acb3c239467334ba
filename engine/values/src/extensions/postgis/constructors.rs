//! The functions that build a geometry from numbers or from other geometries.

use sextant_spatial::edit::{self, Tiling};
use sextant_spatial::{Coord, Dimensions, Error, Geometry, Kind, Shape, VERTICES_MAX, reserve_vertices};

use super::value::{geometry, optional_geometry, pair, shape_of, spatial};
use crate::calling::args::{float, int};
use crate::calling::{Rows, SetReturningFunction};
use crate::extensions::{DeclaredFunction, declared};
use crate::{Datum, SqlResult, SqlType};

const XY: Dimensions = Dimensions::XY;
pub(super) const XYZ: Dimensions = Dimensions { has_z: true, has_m: false };
pub(super) const XYM: Dimensions = Dimensions { has_z: false, has_m: true };
pub(super) const XYZM: Dimensions = Dimensions { has_z: true, has_m: true };

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("", "st_point", [FLOAT8, FLOAT8] -> GEOMETRY, |_, a| point(a, XY)),
    declared!(", , srid", "st_point", [FLOAT8, FLOAT8, INT4] -> GEOMETRY, |_, a| point(a, XY)),
    declared!("xcoordinate, ycoordinate, zcoordinate, srid=0", "st_pointz",
        [FLOAT8, FLOAT8, FLOAT8, INT4] -> GEOMETRY, |_, a| point(a, XYZ)),
    declared!("xcoordinate, ycoordinate, mcoordinate, srid=0", "st_pointm",
        [FLOAT8, FLOAT8, FLOAT8, INT4] -> GEOMETRY, |_, a| point(a, XYM)),
    declared!("xcoordinate, ycoordinate, zcoordinate, mcoordinate, srid=0", "st_pointzm",
        [FLOAT8, FLOAT8, FLOAT8, FLOAT8, INT4] -> GEOMETRY, |_, a| point(a, XYZM)),
    declared!("", "st_makepoint", [FLOAT8, FLOAT8] -> GEOMETRY, |_, a| point(a, XY)),
    declared!("", "st_makepoint", [FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| point(a, XYZ)),
    declared!("", "st_makepoint", [FLOAT8, FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| point(a, XYZM)),
    declared!("", "st_makepointm", [FLOAT8, FLOAT8, FLOAT8] -> GEOMETRY, |_, a| point(a, XYM)),
    declared!("geom1, geom2", "st_makeline", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| line_of_two(a)),
    declared!("", "st_makeline", [GEOMETRY_ARRAY] -> GEOMETRY, |_, a| {
        optional_geometry(edit::make_line(elements(&a[0])?)?)
    }),
    declared!("", "st_linefrommultipoint", [GEOMETRY] -> GEOMETRY, |_, a| {
        if spatial(&a[0])?.kind() != Kind::MultiPoint {
            return Err(Error::invalid("makeline: input must be a multipoint").into());
        }
        optional_geometry(edit::make_line(decoded(a)?)?)
    }),
    declared!("", "st_makepolygon", [GEOMETRY] -> GEOMETRY, |_, a| geometry(polygon(&a[0], Vec::new())?)),
    declared!("", "st_makepolygon", [GEOMETRY, GEOMETRY_ARRAY] -> GEOMETRY, |_, a| {
        if let Some(hole) = a[1].as_array().and_then(|holes| holes.items.iter().position(Datum::is_null)) {
            return Err(Error::invalid(format!("Hole {hole} is not a line")).into());
        }
        geometry(polygon(&a[0], elements(&a[1])?)?)
    }),
    declared!("", "st_polygon", [GEOMETRY, INT4] -> GEOMETRY, |_, a| {
        geometry(Geometry { srid: int(&a[1]) as i32, ..polygon(&a[0], Vec::new())? })
    }),
    declared!(", , , , =0", "st_makeenvelope", [FLOAT8, FLOAT8, FLOAT8, FLOAT8, INT4] -> GEOMETRY, |_, a| {
        let shape = edit::rectangle(Coord::xy(float(&a[0]), float(&a[1])), Coord::xy(float(&a[2]), float(&a[3])));
        geometry(Geometry { srid: int(&a[4]) as i32, dimensions: XY, shape })
    }),
    declared!("geom1, geom2", nullable "st_collect", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| collect_two(a)),
    declared!("", "st_collect", [GEOMETRY_ARRAY] -> GEOMETRY, |_, a| {
        optional_geometry(edit::collect(elements(&a[0])?)?)
    }),
    declared!("size, cell_i, cell_j, origin=010100000000000000000000000000000000000000", "st_square",
        [FLOAT8, INT4, INT4, GEOMETRY] -> GEOMETRY, |_, a| cell("ST_Square", Tiling::Squares, a)),
    declared!("size, cell_i, cell_j, origin=010100000000000000000000000000000000000000", "st_hexagon",
        [FLOAT8, INT4, INT4, GEOMETRY] -> GEOMETRY, |_, a| cell("ST_Hexagon", Tiling::Hexagons, a)),
];

const GRID_COLUMNS: &[(&str, SqlType)] =
    &[("geom", SqlType::GEOMETRY), ("i", SqlType::INT4), ("j", SqlType::INT4)];

pub(super) const SQUARE_GRID: SetReturningFunction = SetReturningFunction {
    function: crate::function!("st_squaregrid", [FLOAT8, GEOMETRY] -> RECORD, |_, a| grid(Tiling::Squares, a)),
    columns: GRID_COLUMNS,
};
pub(super) const HEXAGON_GRID: SetReturningFunction = SetReturningFunction {
    function: crate::function!("st_hexagongrid", [FLOAT8, GEOMETRY] -> RECORD, |_, a| grid(Tiling::Hexagons, a)),
    columns: GRID_COLUMNS,
};

/// Returns the point whose ordinates are the first arguments. A further argument is the SRID.
fn point(args: &[Datum], dimensions: Dimensions) -> SqlResult<Datum> {
    let count = dimensions.count();
    let at = Coord {
        x: float(&args[0]),
        y: float(&args[1]),
        z: if dimensions.has_z { float(&args[2]) } else { 0.0 },
        m: if dimensions.has_m { float(&args[count - 1]) } else { 0.0 },
    };
    geometry(Geometry {
        srid: args.get(count).map_or(0, int) as i32,
        dimensions,
        shape: Shape::Point(Some(at)),
    })
}

/// Decodes the values that are not NULL.
fn decoded(values: &[Datum]) -> SqlResult<Vec<Geometry>> {
    let (mut all, mut vertices) = (Vec::with_capacity(values.len()), 0);
    for value in values.iter().filter(|value| !matches!(value, Datum::Null)) {
        sextant_resources::checkpoint();
        let one = spatial(value)?.to_geometry()?;
        // The elements of an array can share one value, so that their copies are far larger than the array.
        vertices += one.shape.vertex_count();
        if vertices > VERTICES_MAX {
            reserve_vertices(vertices as f64)?;
        }
        all.push(one);
    }
    Ok(all)
}

fn elements(array: &Datum) -> SqlResult<Vec<Geometry>> {
    decoded(array.as_array().map_or(&[][..], |array| &array.items))
}

fn line_of_two(args: &[Datum]) -> SqlResult<Datum> {
    if spatial(&args[0])?.kind().max(spatial(&args[1])?.kind()) > Kind::LineString {
        return Err(Error::invalid("Input geometries must be points or lines").into());
    }
    pair("LWGEOM_makeline", args)?;
    optional_geometry(edit::make_line(decoded(args)?)?)
}

fn polygon(shell: &Datum, holes: Vec<Geometry>) -> SqlResult<Geometry> {
    Ok(edit::make_polygon(spatial(shell)?.to_geometry()?, holes)?)
}

fn collect_two(args: &[Datum]) -> SqlResult<Datum> {
    if let [Datum::Null, only] | [only, Datum::Null] = args {
        return Ok(only.clone());
    }
    let (one, other) = pair("LWGEOM_collect", args)?;
    if one.dimensions() != other.dimensions() {
        return Err(Error::invalid("Cannot ST_Collect geometries with differing dimensionality.").into());
    }
    optional_geometry(edit::collect(decoded(args)?)?)
}

fn cell(function: &str, tiling: Tiling, args: &[Datum]) -> SqlResult<Datum> {
    let origin = shape_of(&args[3])?;
    let Shape::Point(Some(at)) = origin.shape else {
        let problem =
            if origin.shape.is_empty() { "origin point is empty" } else { "origin argument is not a point" };
        return Err(Error::invalid(format!("{function}: {problem}")).into());
    };
    geometry(origin.with_flat_shape(tiling.cell(
        float(&args[0]),
        int(&args[1]) as i32,
        int(&args[2]) as i32,
        at,
    )))
}

fn grid(tiling: Tiling, args: &[Datum]) -> SqlResult<Rows> {
    let (size, bounds) = (float(&args[0]), spatial(&args[1])?);
    let Some(envelope) = bounds.envelope_2d().filter(|_| size > 0.0) else {
        return Ok(Box::new(std::iter::empty()));
    };
    let srid = bounds.srid();
    Ok(Box::new(tiling.cells(size, envelope)?.map(move |(column, row)| -> SqlResult<Vec<Datum>> {
        let shape = tiling.cell(size, column, row, Coord::default());
        Ok(vec![geometry(Geometry { srid, dimensions: XY, shape })?, Datum::Int4(column), Datum::Int4(row)])
    })))
}
