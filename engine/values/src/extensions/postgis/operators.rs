//! The operators, which compare boxes or measure distances. Like PostGIS, they round each box outwards to single precision.

use sextant_spatial::{Envelope, geodetic, planar};

use super::boxes::SpatialBox;
use super::value::{Spatial, pair, spatial};
use crate::calling::{Function, ScalarBody};
use crate::{DataType, Datum, SqlResult, function};

/// The low and the high end of a box in one dimension.
pub(super) type Extent = [f64; 2];

/// The extent in a dimension that a value lacks, which overlaps all others.
const UNBOUNDED: Extent = [f64::MIN, f64::MAX];

pub(super) fn rounded([low, high]: Extent) -> [f32; 2] {
    let (near_low, near_high) = (low as f32, high as f32);
    [
        if f64::from(near_low) > low { near_low.next_down() } else { near_low },
        if f64::from(near_high) < high { near_high.next_up() } else { near_high },
    ]
}

fn extents(Envelope { low, high }: Envelope) -> [Extent; 4] {
    [[low.x, high.x], [low.y, high.y], [low.z, high.z], [low.m, high.m]]
}

/// Returns the extents in X and Y of a geometry or a box, or `None` for an empty geometry.
pub(super) fn planar_extents(datum: &Datum) -> Option<[Extent; 2]> {
    let envelope = match datum.downcast::<Spatial>() {
        Some(value) => value.envelope_2d()?,
        None => datum.downcast::<SpatialBox>()?.envelope,
    };
    let [x, y, ..] = extents(envelope);
    Some([x, y])
}

/// The same in X, Y, Z and M.
pub(super) fn all_extents(datum: &Datum) -> SqlResult<Option<[Extent; 4]>> {
    let (envelope, has_z, has_m) = match datum.downcast::<SpatialBox>() {
        Some(given) => (Some(given.envelope), given.is_3d, false),
        None => {
            let whole = spatial(datum)?.geometry()?;
            (whole.shape.envelope(), whole.dimensions.has_z, whole.dimensions.has_m)
        }
    };
    Ok(envelope
        .map(extents)
        .map(|[x, y, z, m]| [x, y, if has_z { z } else { UNBOUNDED }, if has_m { m } else { UNBOUNDED }]))
}

/// Returns the extents of a geography on the unit sphere, or those of a box.
pub(super) fn geocentric_extents(datum: &Datum) -> SqlResult<Option<[Extent; 3]>> {
    match datum.downcast::<SpatialBox>().map(|given| extents(given.envelope)) {
        Some([x, y, z, _]) => Ok(Some([x, y, z])),
        None => Ok(spatial(datum)?.geodetic()?.bounds()),
    }
}

type Test = fn([f32; 2], [f32; 2]) -> bool;

const OVERLAPS: Test = |a, b| a[0] <= b[1] && b[0] <= a[1];
const CONTAINS: Test = |a, b| a[0] <= b[0] && b[1] <= a[1];
const IS_BEFORE: Test = |a, b| a[1] < b[0];
const IS_AFTER: Test = |a, b| a[0] > b[1];
const ENDS_NO_LATER: Test = |a, b| a[1] <= b[1];
const STARTS_NO_EARLIER: Test = |a, b| a[0] >= b[0];

fn holds_in_all<const N: usize>(
    a: Option<[Extent; N]>,
    b: Option<[Extent; N]>,
    test: Test,
) -> SqlResult<Datum> {
    Ok(Datum::Bool(
        a.zip(b).is_some_and(|(a, b)| a.into_iter().zip(b).all(|(a, b)| test(rounded(a), rounded(b)))),
    ))
}

fn in_plane(a: &Datum, b: &Datum, test: Test) -> SqlResult<Datum> {
    holds_in_all(planar_extents(a), planar_extents(b), test)
}

fn along_axis(a: &[Datum], axis: usize, test: Test) -> SqlResult<Datum> {
    let extent = |datum| planar_extents(datum).map(|both| [both[axis]]);
    holds_in_all(extent(&a[0]), extent(&a[1]), test)
}

fn overlaps_in_all_dimensions(a: &[Datum]) -> SqlResult<Datum> {
    holds_in_all(all_extents(&a[0])?, all_extents(&a[1])?, OVERLAPS)
}

fn box_distance(a: &[Datum]) -> f64 {
    let Some((a, b)) = planar_extents(&a[0]).zip(planar_extents(&a[1])) else { return f32::MAX.into() };
    let gap = |axis: usize| {
        let (a, b) = (rounded(a[axis]).map(f64::from), rounded(b[axis]).map(f64::from));
        (a[0] - b[1]).max(b[0] - a[1]).max(0.0)
    };
    (gap(0) * gap(0) + gap(1) * gap(1)).sqrt()
}

fn planar_distance(a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = pair("ST_Distance", a)?;
    let distance = match one.point().zip(other.point()) {
        Some((one, other)) => Some(one.distance_2d(other)),
        None => planar::distance(one.prepared()?, other.prepared()?)?,
    };
    Ok(distance.map_or(Datum::Null, Datum::Float8))
}

fn sphere_distance(a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = pair("geography_distance_knn", a)?;
    Ok(geodetic::sphere_distance(one.geodetic()?, other.geodetic()?)?.map_or(Datum::Null, Datum::Float8))
}

fn compare(a: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::Int4(spatial(&a[0])?.compare(spatial(&a[1])?) as i32))
}

pub(super) const FUNCTIONS: &[Function<ScalarBody>] = &[
    function!("geometry_overlaps", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| in_plane(&a[0], &a[1], OVERLAPS)),
    function!("geometry_contains", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| in_plane(&a[0], &a[1], CONTAINS)),
    function!("geometry_within", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| in_plane(&a[1], &a[0], CONTAINS)),
    function!("geometry_same", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| {
        let single = |datum| planar_extents(datum).map(|both| both.map(rounded));
        Ok(Datum::Bool(single(&a[0]) == single(&a[1])))
    }),
    function!("geometry_left", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| along_axis(a, 0, IS_BEFORE)),
    function!("geometry_right", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| along_axis(a, 0, IS_AFTER)),
    function!("geometry_overleft", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| along_axis(a, 0, ENDS_NO_LATER)),
    function!("geometry_overright", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| along_axis(a, 0, STARTS_NO_EARLIER)),
    function!("geometry_below", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| along_axis(a, 1, IS_BEFORE)),
    function!("geometry_above", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| along_axis(a, 1, IS_AFTER)),
    function!("geometry_overbelow", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| along_axis(a, 1, ENDS_NO_LATER)),
    function!("geometry_overabove", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| along_axis(a, 1, STARTS_NO_EARLIER)),
    function!("geometry_overlaps_nd", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| overlaps_in_all_dimensions(a)),
    function!("geometry_distance_centroid", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| planar_distance(a)),
    function!("geometry_distance_box", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| Ok(Datum::Float8(box_distance(a)))),
    function!("geography_overlaps", [GEOGRAPHY, GEOGRAPHY] -> BOOL, |_, a| {
        holds_in_all(geocentric_extents(&a[0])?, geocentric_extents(&a[1])?, OVERLAPS)
    }),
    function!("geography_distance_knn", [GEOGRAPHY, GEOGRAPHY] -> FLOAT8, |_, a| sphere_distance(a)),
    function!("geometry_cmp", [GEOMETRY, GEOMETRY] -> INT4, |_, a| compare(a)),
    function!("geography_cmp", [GEOGRAPHY, GEOGRAPHY] -> INT4, |_, a| compare(a)),
    // PostGIS casts the box to a polyhedral surface, which Sextant lacks.
    function!("geometry_overlaps", [GEOMETRY, BOX3D] -> BOOL, |_, a| in_plane(&a[0], &a[1], OVERLAPS)),
    function!("geometry_overlaps_nd", [GEOMETRY, BOX3D] -> BOOL, |_, a| overlaps_in_all_dimensions(a)),
    // Without these, a box2d would fit both other overloads.
    function!("geometry_overlaps", [GEOMETRY, BOX2D] -> BOOL, |_, a| in_plane(&a[0], &a[1], OVERLAPS)),
    function!("geometry_overlaps_nd", [GEOMETRY, BOX2D] -> BOOL, |_, a| overlaps_in_all_dimensions(a)),
];

pub(super) const OPERATORS: &[(&str, &str)] = &[
    ("&&", "geometry_overlaps"),
    ("~", "geometry_contains"),
    ("@", "geometry_within"),
    ("~=", "geometry_same"),
    ("<<", "geometry_left"),
    (">>", "geometry_right"),
    ("&<", "geometry_overleft"),
    ("&>", "geometry_overright"),
    ("<<|", "geometry_below"),
    ("|>>", "geometry_above"),
    ("&<|", "geometry_overbelow"),
    ("|&>", "geometry_overabove"),
    ("&&&", "geometry_overlaps_nd"),
    ("<->", "geometry_distance_centroid"),
    ("<#>", "geometry_distance_box"),
    ("&&", "geography_overlaps"),
    ("<->", "geography_distance_knn"),
];
