//! Overlays, buffers and the other functions that compute a new `geometry` in the plane.

use sextant_spatial::planar::{self, Operation};
use sextant_spatial::{Error, Geometry};

use super::boxes::SpatialBox;
use super::predicates::parsed_pair;
use super::value::{geometry, optional_geometry, parsed, shape_of};
use crate::calling::args::{float, int, text};
use crate::calling::{Rows, SetReturningFunction, one_column};
use crate::extensions::{DeclaredFunction, declared};
use crate::{Datum, SqlResult, function};

const NO_GRID: f64 = -1.0;
const SUBDIVISION_VERTICES: i64 = 256;

/// An optional third argument is the size of the grid.
fn overlay(operation: Operation, a: &[Datum]) -> SqlResult<Datum> {
    geometry(planar::overlay(shape_of(&a[0])?, shape_of(&a[1])?, operation, a.get(2).map_or(NO_GRID, float))?)
}

/// Returns the geometries of an array, without its NULLs.
fn members(array: &Datum) -> SqlResult<Vec<&Geometry>> {
    let items = array.as_array().map_or(&[][..], |array| &array.items);
    items.iter().filter(|item| !item.is_null()).map(shape_of).collect()
}

fn union_of_array(a: &[Datum]) -> SqlResult<Datum> {
    match members(&a[0])?[..] {
        [only] => geometry(only.clone()),
        ref all => optional_geometry(planar::union_all(all, NO_GRID)?),
    }
}

fn buffer(input: &Datum, radius: &Datum, options: &str) -> SqlResult<Datum> {
    geometry(planar::buffer(shape_of(input)?, float(radius), options)?)
}

fn quarter_segments(count: &Datum) -> String {
    format!("quad_segs={}", int(count))
}

fn make_valid(input: &Datum, options: &str) -> SqlResult<Datum> {
    for option in options.split_whitespace() {
        let Some((name, value)) = option.split_once('=') else {
            return Err(Error::invalid(
                "Option string entry '".to_owned() + option + "' lacks separator '='",
            )
            .into());
        };
        let refused = |accepted: &str| {
            Error::invalid(format!("Unsupported value for '{name}', '{value}'. Use {accepted}"))
        };
        match (name.to_ascii_lowercase().as_str(), value.to_ascii_lowercase().as_str()) {
            // The method `linework` always keeps what has collapsed.
            ("method", "linework") | ("keepcollapsed", "true" | "false") => {}
            ("method", "structure") => {
                return Err(Error::unsupported("ST_MakeValid with method=structure").into());
            }
            ("method", _) => return Err(refused("'linework' or 'structure'.").into()),
            ("keepcollapsed", _) => return Err(refused("'true' or 'false'").into()),
            _ => return Err(Error::unsupported(format_args!("the option \"{name}\" of ST_MakeValid")).into()),
        }
    }
    geometry(planar::make_valid(shape_of(input)?)?)
}

fn subdivide(a: &[Datum]) -> SqlResult<Rows> {
    let (vertices_max, grid_size) =
        (a.get(1).map_or(SUBDIVISION_VERTICES, int), a.get(2).map_or(NO_GRID, float));
    let pieces = planar::subdivide(shape_of(&a[0])?, vertices_max, grid_size)?;
    Ok(Box::new(pieces.into_iter().map(|piece| Ok(vec![geometry(piece)?]))))
}

pub(super) const SUBDIVIDE: SetReturningFunction =
    one_column(function!("st_subdivide", [GEOMETRY, INT4, FLOAT8] -> GEOMETRY, |_, a| subdivide(a)));
pub(super) const SUBDIVIDE_1: SetReturningFunction =
    one_column(function!("st_subdivide", [GEOMETRY] -> GEOMETRY, |_, a| subdivide(a)));
pub(super) const SUBDIVIDE_2: SetReturningFunction =
    one_column(function!("st_subdivide", [GEOMETRY, INT4] -> GEOMETRY, |_, a| subdivide(a)));

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("geom1, geom2, gridsize=-1", "st_intersection", [GEOMETRY, GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| overlay(Operation::Intersection, a)).costly(),
    declared!("geom1, geom2, gridsize=-1", "st_difference", [GEOMETRY, GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| overlay(Operation::Difference, a)).costly(),
    declared!("geom1, geom2, gridsize=-1", "st_symdifference", [GEOMETRY, GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| overlay(Operation::SymmetricDifference, a)).costly(),
    declared!("", "st_intersection", [TEXT, TEXT] -> GEOMETRY, |_, a| overlay(Operation::Intersection, &parsed_pair(a)?)).costly(),
    declared!("geom1, geom2", "st_symmetricdifference", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| overlay(Operation::SymmetricDifference, a)).costly(),
    declared!("geom1, geom2", "st_union", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| overlay(Operation::Union, a)).costly(),
    declared!("geom1, geom2, gridsize", "st_union", [GEOMETRY, GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| overlay(Operation::Union, a)).costly(),
    declared!("", "st_union", [GEOMETRY_ARRAY] -> GEOMETRY, |_, a| union_of_array(a)).costly(),
    declared!(", gridsize=-1", "st_unaryunion", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| geometry(planar::unary_union(shape_of(&a[0])?, float(&a[1]))?)).costly(),
    declared!("geom, radius, options=", "st_buffer", [GEOMETRY, FLOAT8, TEXT] -> GEOMETRY, |_, a| buffer(&a[0], &a[1], text(&a[2]))).costly(),
    declared!("geom, radius, quadsegs", "st_buffer", [GEOMETRY, FLOAT8, INT4] -> GEOMETRY, |_, a| buffer(&a[0], &a[1], &quarter_segments(&a[2]))).costly(),
    declared!("", "st_buffer", [TEXT, FLOAT8] -> GEOMETRY, |_, a| buffer(&parsed(&a[0])?, &a[1], "")).costly(),
    declared!("", "st_buffer", [TEXT, FLOAT8, INT4] -> GEOMETRY, |_, a| buffer(&parsed(&a[0])?, &a[1], &quarter_segments(&a[2]))).costly(),
    declared!("", "st_buffer", [TEXT, FLOAT8, TEXT] -> GEOMETRY, |_, a| buffer(&parsed(&a[0])?, &a[1], text(&a[2]))).costly(),
    declared!("", "st_convexhull", [GEOMETRY] -> GEOMETRY, |_, a| geometry(planar::convex_hull(shape_of(&a[0])?)?)).costly(),
    declared!("", "st_orientedenvelope", [GEOMETRY] -> GEOMETRY, |_, a| geometry(planar::oriented_envelope(shape_of(&a[0])?)?)).costly(),
    declared!("", "st_pointonsurface", [GEOMETRY] -> GEOMETRY, |_, a| geometry(planar::point_on_surface(shape_of(&a[0])?)?)).costly(),
    declared!("g", "st_node", [GEOMETRY] -> GEOMETRY, |_, a| geometry(planar::node_lines(shape_of(&a[0])?)?)).costly(),
    declared!("inputgeom, segs_per_quarter=48", "st_minimumboundingcircle", [GEOMETRY, INT4] -> GEOMETRY, |_, a| geometry(planar::bounding_circle(shape_of(&a[0])?, int(&a[1]))?)).costly(),
    declared!("", "st_centroid", [GEOMETRY] -> GEOMETRY, |_, a| geometry(planar::centroid(shape_of(&a[0])?))).costly(),
    declared!("", "st_centroid", [TEXT] -> GEOMETRY, |_, a| geometry(planar::centroid(shape_of(&parsed(&a[0])?)?))).costly(),
    declared!("", "st_simplifypreservetopology", [GEOMETRY, FLOAT8] -> GEOMETRY, |_, a| geometry(planar::simplify_preserving_topology(shape_of(&a[0])?, float(&a[1]))?)).costly(),
    declared!("", "st_linemerge", [GEOMETRY] -> GEOMETRY, |_, a| geometry(planar::merge_lines(shape_of(&a[0])?, false)?)).costly(),
    declared!("", "st_linemerge", [GEOMETRY, BOOL] -> GEOMETRY, |_, a| geometry(planar::merge_lines(shape_of(&a[0])?, matches!(a[1], Datum::Bool(true)))?)).costly(),
    declared!("", "st_polygonize", [GEOMETRY_ARRAY] -> GEOMETRY, |_, a| optional_geometry(planar::polygonize(&members(&a[0])?)?)).costly(),
    declared!("", "st_buildarea", [GEOMETRY] -> GEOMETRY, |_, a| optional_geometry(planar::build_area(shape_of(&a[0])?)?)).costly(),
    declared!("geom, box", "st_clipbybox2d", [GEOMETRY, BOX2D] -> GEOMETRY, |_, a| geometry(planar::clip_by_box(shape_of(&a[0])?, a[1].argument::<SpatialBox>()?.envelope)?)).costly(),
    declared!("", "st_makevalid", [GEOMETRY] -> GEOMETRY, |_, a| make_valid(&a[0], "")).costly(),
    declared!("geom, params", "st_makevalid", [GEOMETRY, TEXT] -> GEOMETRY, |_, a| make_valid(&a[0], text(&a[1]))).costly(),
    declared!("geom1, geom2", "st_split", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| geometry(planar::split(shape_of(&a[0])?, shape_of(&a[1])?)?)).costly(),
];
