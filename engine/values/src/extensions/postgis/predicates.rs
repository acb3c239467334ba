//! Predicates, validity and measures of `geometry`.
//!
//! The stored boxes decide most pairs, and that of a point is the point, so that neither case decodes a value.

use std::f64::consts::TAU;

use sextant_spatial::planar::{self, BoundaryRule, Defect, Matrix, Predicate, Prepared};
use sextant_spatial::{Coord, Envelope, Error, Geometry, Kind, Shape};

use super::value::{Spatial, check_same_srid, optional_geometry, pair, parsed, shape_of, spatial};
use crate::calling::args::{float, int, text};
use crate::extensions::{DeclaredFunction, declared};
use crate::{Datum, SqlResult};

const VALID: &str = "Valid Geometry";

fn point_of(value: &Spatial) -> Option<Coord> {
    value.envelope_2d().filter(|_| value.kind() == Kind::Point).map(|envelope| envelope.low)
}

fn is_polygonal(value: &Spatial) -> bool {
    matches!(value.kind(), Kind::Polygon | Kind::MultiPolygon)
}

fn holds(predicate: Predicate, one: &Spatial, other: &Spatial) -> SqlResult<bool> {
    let (Some(own), Some(theirs)) = (one.envelope_2d(), other.envelope_2d()) else {
        return Ok(predicate == Predicate::Equals && one.is_empty() && other.is_empty());
    };
    if !(if predicate.needs_containment() { own.contains_2d(theirs) } else { own.intersects_2d(theirs) }) {
        return Ok(false);
    }
    Ok(match (point_of(one), point_of(other)) {
        (Some(_), Some(_)) => predicate == Predicate::Intersects || predicate.needs_containment(),
        (None, Some(at)) if is_polygonal(one) => {
            predicate.holds_for_point(one.prepared()?.locate_in_area(at))
        }
        (Some(at), None) if is_polygonal(other) && !predicate.needs_containment() => {
            predicate.holds_for_point(other.prepared()?.locate_in_area(at))
        }
        _ => predicate.holds(one.prepared()?, other.prepared()?)?,
    })
}

fn test(function: &str, predicate: Predicate, a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = pair(function, a)?;
    holds(predicate, one, other).map(Datum::Bool)
}

/// The same with the arguments exchanged.
fn test_converse(function: &str, predicate: Predicate, a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = (spatial(&a[1])?, spatial(&a[0])?);
    check_same_srid(function, one, other)?;
    holds(predicate, one, other).map(Datum::Bool)
}

fn disjoint(a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = pair("disjoint", a)?;
    Ok(Datum::Bool(!holds(Predicate::Intersects, one, other)?))
}

fn ordering_equals(a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = (shape_of(&a[0])?, shape_of(&a[1])?);
    Ok(Datum::Bool(one.dimensions == other.dimensions && one.shape == other.shape))
}

fn prepared_pair<'a>(function: &str, a: &'a [Datum]) -> SqlResult<(&'a Prepared, &'a Prepared)> {
    let (one, other) = pair(function, a)?;
    Ok((one.prepared()?, other.prepared()?))
}

fn matrix(function: &str, a: &[Datum], rule: i64) -> SqlResult<Matrix> {
    let (one, other) = prepared_pair(function, a)?;
    let rule = match rule {
        1 => BoundaryRule::Odd,
        2 => BoundaryRule::Any,
        3 => BoundaryRule::Several,
        4 => BoundaryRule::One,
        _ => return Err(Error::invalid(format!("GEOSRelate: Invalid boundary node rule {rule}")).into()),
    };
    Ok(planar::relate(one, other, rule)?)
}

fn matrix_text(a: &[Datum], rule: i64) -> SqlResult<Datum> {
    Ok(Datum::text(matrix("relate_full", a, rule)?.to_string()))
}

fn has_relation(a: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::Bool(matrix("relate_pattern", a, 1)?.matches_pattern(&text(&a[2]).to_ascii_uppercase())?))
}

fn tolerance(datum: &Datum) -> SqlResult<f64> {
    match float(datum) {
        ..0.0 => Err(Error::invalid("Tolerance cannot be less than zero").into()),
        tolerance => Ok(tolerance),
    }
}

fn box_distance(one: Envelope, other: Envelope) -> f64 {
    let dx = (one.low.x - other.high.x).max(other.low.x - one.high.x).max(0.0);
    let dy = (one.low.y - other.high.y).max(other.low.y - one.high.y).max(0.0);
    (dx * dx + dy * dy).sqrt()
}

fn is_within_distance(a: &[Datum]) -> SqlResult<Datum> {
    let (limit, (one, other)) = (tolerance(&a[2])?, pair("LWGEOM_dwithin", a)?);
    if let (Some(from), Some(to)) = (point_of(one), point_of(other)) {
        return Ok(Datum::Bool(from.distance_2d(to) <= limit));
    }
    let boxes = one.envelope_2d().zip(other.envelope_2d());
    Ok(Datum::Bool(
        boxes.is_some_and(|(own, theirs)| box_distance(own, theirs) <= limit)
            && planar::is_within_distance(one.prepared()?, other.prepared()?, limit)?,
    ))
}

fn nullable_float(value: Option<f64>) -> Datum {
    value.map_or(Datum::Null, Datum::Float8)
}

fn distance(a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = pair("ST_Distance", a)?;
    Ok(nullable_float(match (point_of(one), point_of(other)) {
        (Some(from), Some(to)) => Some(from.distance_2d(to)),
        _ => planar::distance(one.prepared()?, other.prepared()?)?,
    }))
}

fn greatest_distance(function: &str, a: &[Datum]) -> SqlResult<Option<f64>> {
    let (one, other) = prepared_pair(function, a)?;
    Ok(planar::farthest_points(one, other)?.map(|[from, to]| from.distance_2d(to)))
}

fn distance_3d(function: &str, a: &[Datum]) -> SqlResult<Option<f64>> {
    let (one, other) = prepared_pair(function, a)?;
    Ok(planar::distance_3d(one, other)?)
}

fn is_at_most(limit: f64, distance: Option<f64>) -> SqlResult<Datum> {
    Ok(Datum::Bool(distance.is_some_and(|distance| distance <= limit)))
}

fn hausdorff_distance(a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = prepared_pair("hausdorffdistance", a)?;
    Ok(nullable_float(planar::hausdorff_distance(one, other, a.get(2).map(float))?))
}

fn frechet_distance(a: &[Datum]) -> SqlResult<Datum> {
    let (one, other) = pair("ST_FrechetDistance", a)?;
    let fraction = Some(float(&a[2])).filter(|fraction| *fraction > 0.0);
    Ok(nullable_float(planar::frechet_distance(one.geometry()?, other.geometry()?, fraction)?))
}

type PointSearch = fn(&Prepared, &Prepared) -> sextant_spatial::Result<Option<[Coord; 2]>>;

/// Returns a shape that is made of one point of each argument.
fn between(
    function: &str,
    a: &[Datum],
    search: PointSearch,
    make: fn([Coord; 2]) -> Shape,
) -> SqlResult<Datum> {
    let (one, other) = prepared_pair(function, a)?;
    optional_geometry(search(one, other)?.map(|points| one.geometry().with_flat_shape(make(points))))
}

fn line(ends: [Coord; 2]) -> Shape {
    Shape::LineString(ends.to_vec())
}

/// Returns arguments that must be points with one SRID. `if_empty` is the message for an empty one.
fn points(a: &[Datum], if_empty: &str) -> SqlResult<Vec<Coord>> {
    let point = |datum| match spatial(datum)? {
        value if value.kind() != Kind::Point => {
            Err(Error::invalid("Argument must be POINT geometries").into())
        }
        value if value.srid() != spatial(&a[0])?.srid() => {
            Err(Error::invalid("Operation on mixed SRID geometries").into())
        }
        value => point_of(value).ok_or_else(|| Error::invalid(if_empty).into()),
    };
    a.iter().map(point).collect()
}

fn azimuth(a: &[Datum]) -> SqlResult<Datum> {
    let ends = points(a, "Error extracting point")?;
    Ok(nullable_float(planar::azimuth(ends[0], ends[1])))
}

/// Returns the clockwise angle from one direction to another.
fn angle_between([a, b]: [Coord; 2], [c, d]: [Coord; 2]) -> Option<f64> {
    let angle = planar::azimuth(c, d)? - planar::azimuth(a, b)?;
    Some(if angle < 0.0 { angle + TAU } else { angle })
}

fn angle_of_points(a: &[Datum]) -> SqlResult<Datum> {
    let given = if spatial(&a[3])?.is_empty() { &a[..3] } else { a };
    Ok(nullable_float(match points(given, "Empty geometry")?[..] {
        [first, corner, last] => angle_between([corner, first], [corner, last]),
        [a, b, c, d] => angle_between([a, b], [c, d]),
        _ => None,
    }))
}

fn angle_of_lines(a: &[Datum]) -> SqlResult<Datum> {
    let ends = |input: &Geometry| match &input.shape {
        Shape::LineString(line) => Some([*line.first()?, *line.last()?]),
        _ => None,
    };
    let Some((one, other)) = ends(shape_of(&a[0])?).zip(ends(shape_of(&a[1])?)) else {
        return Ok(Datum::Null);
    };
    pair("ST_Angle", a)?;
    Ok(nullable_float(angle_between(one, other)))
}

fn area(datum: &Datum) -> SqlResult<Datum> {
    Ok(Datum::Float8(planar::area(&shape_of(datum)?.shape)))
}

fn length(datum: &Datum, counts_z: bool) -> SqlResult<Datum> {
    Ok(Datum::Float8(planar::length(&shape_of(datum)?.shape, counts_z)))
}

fn perimeter(datum: &Datum, counts_z: bool) -> SqlResult<Datum> {
    Ok(Datum::Float8(planar::perimeter(&shape_of(datum)?.shape, counts_z)))
}

/// The lowest bit of the optional second argument allows ESRI's inverted rings.
fn defect(a: &[Datum]) -> SqlResult<Option<Defect>> {
    Ok(planar::find_defect(&shape_of(&a[0])?.shape, a.get(1).is_some_and(|flags| int(flags) & 1 == 1))?)
}

/// Prints a number as C's `%.15g` does.
fn significant_digits(value: f64) -> String {
    let scientific = format!("{value:.14e}");
    let Some((digits, Ok(exponent))) =
        scientific.split_once('e').map(|(digits, rest)| (digits, rest.parse::<i32>()))
    else {
        return scientific.to_ascii_lowercase();
    };
    let trimmed = |number: &str| {
        if number.contains('.') { number.trim_end_matches('0').trim_end_matches('.') } else { number }
            .to_owned()
    };
    match exponent {
        -4..15 => trimmed(&format!("{value:.*}", (14 - exponent) as usize)),
        _ => format!("{}e{exponent:+03}", trimmed(digits)),
    }
}

fn reason_with_location(a: &[Datum]) -> SqlResult<Datum> {
    let Some(Defect { reason, at, .. }) = defect(a)? else { return Ok(Datum::text(VALID)) };
    let count = 2 + usize::from(spatial(&a[0])?.dimensions().has_z);
    let ordinates: Vec<String> = at.ordinates().into_iter().take(count).map(significant_digits).collect();
    Ok(Datum::text(format!("{reason}[{}]", ordinates.join(" "))))
}

fn is_ring(a: &[Datum]) -> SqlResult<Datum> {
    let shape = &shape_of(&a[0])?.shape;
    Ok(Datum::Bool(match shape {
        _ if shape.is_empty() => false,
        Shape::LineString(line) => line[0].equals_2d(line[line.len() - 1]) && planar::is_simple(shape)?,
        _ => return Err(Error::invalid("ST_IsRing() should only be called on a linear feature").into()),
    }))
}

/// Returns two texts as geometries.
pub(super) fn parsed_pair(a: &[Datum]) -> SqlResult<[Datum; 2]> {
    Ok([parsed(&a[0])?, parsed(&a[1])?])
}

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("geom1, geom2", "st_intersects", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("ST_Intersects", Predicate::Intersects, a)).costly(),
    declared!("geom1, geom2", "_st_intersects", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("ST_Intersects", Predicate::Intersects, a)).costly(),
    declared!("", "st_intersects", [TEXT, TEXT] -> BOOL, |_, a| test("ST_Intersects", Predicate::Intersects, &parsed_pair(a)?)).costly(),
    declared!("geom1, geom2", "st_contains", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("contains", Predicate::Contains, a)).costly(),
    declared!("geom1, geom2", "_st_contains", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("contains", Predicate::Contains, a)).costly(),
    declared!("geom1, geom2", "st_containsproperly", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("containsproperly", Predicate::ContainsProperly, a)).costly(),
    declared!("geom1, geom2", "_st_containsproperly", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("containsproperly", Predicate::ContainsProperly, a)).costly(),
    declared!("geom1, geom2", "st_covers", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("covers", Predicate::Covers, a)).costly(),
    declared!("geom1, geom2", "_st_covers", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("covers", Predicate::Covers, a)).costly(),
    declared!("", "st_covers", [TEXT, TEXT] -> BOOL, |_, a| test("covers", Predicate::Covers, &parsed_pair(a)?)).costly(),
    declared!("geom1, geom2", "st_coveredby", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test_converse("coveredby", Predicate::Covers, a)).costly(),
    declared!("geom1, geom2", "_st_coveredby", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test_converse("coveredby", Predicate::Covers, a)).costly(),
    declared!("", "st_coveredby", [TEXT, TEXT] -> BOOL, |_, a| test_converse("coveredby", Predicate::Covers, &parsed_pair(a)?)).costly(),
    declared!("geom1, geom2", "st_within", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test_converse("contains", Predicate::Contains, a)).costly(),
    declared!("geom1, geom2", "_st_within", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test_converse("contains", Predicate::Contains, a)).costly(),
    declared!("geom1, geom2", "st_crosses", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("crosses", Predicate::Crosses, a)).costly(),
    declared!("geom1, geom2", "_st_crosses", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("crosses", Predicate::Crosses, a)).costly(),
    declared!("geom1, geom2", "st_equals", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("ST_Equals", Predicate::Equals, a)).costly(),
    declared!("geom1, geom2", "_st_equals", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("ST_Equals", Predicate::Equals, a)).costly(),
    declared!("geom1, geom2", "st_overlaps", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("overlaps", Predicate::Overlaps, a)).costly(),
    declared!("geom1, geom2", "_st_overlaps", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("overlaps", Predicate::Overlaps, a)).costly(),
    declared!("geom1, geom2", "st_touches", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("touches", Predicate::Touches, a)).costly(),
    declared!("geom1, geom2", "_st_touches", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| test("touches", Predicate::Touches, a)).costly(),
    declared!("geom1, geom2", "st_disjoint", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| disjoint(a)).costly(),
    declared!("geom1, geom2", "st_orderingequals", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| ordering_equals(a)).costly(),
    declared!("geom1, geom2", "_st_orderingequals", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| ordering_equals(a)).costly(),
    declared!("geom1, geom2", "st_relate", [GEOMETRY, GEOMETRY] -> TEXT, |_, a| matrix_text(a, 1)).costly(),
    declared!("geom1, geom2", "st_relate", [GEOMETRY, GEOMETRY, INT4] -> TEXT, |_, a| matrix_text(a, int(&a[2]))).costly(),
    declared!("geom1, geom2", "st_relate", [GEOMETRY, GEOMETRY, TEXT] -> BOOL, |_, a| has_relation(a)).costly(),
    declared!("", "st_relatematch", [TEXT, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(Matrix::parse(text(&a[0]))?.matches_pattern(text(&a[1]))?))),
    declared!("geom1, geom2", "st_dwithin", [GEOMETRY, GEOMETRY, FLOAT8] -> BOOL, |_, a| is_within_distance(a)).costly(),
    declared!("geom1, geom2", "_st_dwithin", [GEOMETRY, GEOMETRY, FLOAT8] -> BOOL, |_, a| is_within_distance(a)).costly(),
    declared!("", "st_dwithin", [TEXT, TEXT, FLOAT8] -> BOOL, |_, a| is_within_distance(&[parsed(&a[0])?, parsed(&a[1])?, a[2].clone()])).costly(),
    declared!("geom1, geom2", "st_dfullywithin", [GEOMETRY, GEOMETRY, FLOAT8] -> BOOL, |_, a| is_at_most(tolerance(&a[2])?, greatest_distance("LWGEOM_dfullywithin", a)?)).costly(),
    declared!("geom1, geom2", "_st_dfullywithin", [GEOMETRY, GEOMETRY, FLOAT8] -> BOOL, |_, a| is_at_most(tolerance(&a[2])?, greatest_distance("LWGEOM_dfullywithin", a)?)).costly(),
    declared!("geom1, geom2", "st_3ddwithin", [GEOMETRY, GEOMETRY, FLOAT8] -> BOOL, |_, a| is_at_most(tolerance(&a[2])?, distance_3d("LWGEOM_dwithin3d", a)?)).costly(),
    declared!("geom1, geom2", "_st_3ddwithin", [GEOMETRY, GEOMETRY, FLOAT8] -> BOOL, |_, a| is_at_most(tolerance(&a[2])?, distance_3d("LWGEOM_dwithin3d", a)?)).costly(),
    declared!("geom1, geom2", "st_3dintersects", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| is_at_most(0.0, distance_3d("ST_3DIntersects", a)?)).costly(),
    declared!("geom1, geom2", "_st_3dintersects", [GEOMETRY, GEOMETRY] -> BOOL, |_, a| is_at_most(0.0, distance_3d("ST_3DIntersects", a)?)).costly(),
    declared!("", "st_isvalid", [GEOMETRY] -> BOOL, |_, a| Ok(Datum::Bool(defect(a)?.is_none()))).costly(),
    declared!("", "st_isvalid", [GEOMETRY, INT4] -> BOOL, |_, a| Ok(Datum::Bool(defect(a)?.is_none()))).costly(),
    declared!("", "st_isvalidreason", [GEOMETRY] -> TEXT, |_, a| reason_with_location(a)).costly(),
    declared!("", "st_isvalidreason", [GEOMETRY, INT4] -> TEXT, |_, a| Ok(Datum::text(defect(a)?.map_or(VALID, |defect| defect.reason)))).costly(),
    declared!("", "st_issimple", [GEOMETRY] -> BOOL, |_, a| Ok(Datum::Bool(planar::is_simple(&shape_of(&a[0])?.shape)?))).costly(),
    declared!("", "st_isring", [GEOMETRY] -> BOOL, |_, a| is_ring(a)).costly(),
    declared!("", "st_area", [GEOMETRY] -> FLOAT8, |_, a| area(&a[0])),
    declared!("", "st_area2d", [GEOMETRY] -> FLOAT8, |_, a| area(&a[0])),
    declared!("", "st_area", [TEXT] -> FLOAT8, |_, a| area(&parsed(&a[0])?)),
    declared!("", "st_length", [GEOMETRY] -> FLOAT8, |_, a| length(&a[0], false)),
    declared!("", "st_length2d", [GEOMETRY] -> FLOAT8, |_, a| length(&a[0], false)),
    declared!("", "st_3dlength", [GEOMETRY] -> FLOAT8, |_, a| length(&a[0], true)),
    declared!("", "st_perimeter", [GEOMETRY] -> FLOAT8, |_, a| perimeter(&a[0], false)),
    declared!("", "st_perimeter2d", [GEOMETRY] -> FLOAT8, |_, a| perimeter(&a[0], false)),
    declared!("", "st_3dperimeter", [GEOMETRY] -> FLOAT8, |_, a| perimeter(&a[0], true)),
    declared!("", "st_length", [TEXT] -> FLOAT8, |_, a| length(&parsed(&a[0])?, false)),
    declared!("geom1, geom2", "st_distance", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| distance(a)).costly(),
    declared!("", "st_distance", [TEXT, TEXT] -> FLOAT8, |_, a| distance(&parsed_pair(a)?)).costly(),
    declared!("geom1, geom2", "st_3ddistance", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| distance_3d("ST_3DDistance", a).map(nullable_float)).costly(),
    declared!("geom1, geom2", "st_maxdistance", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| greatest_distance("LWGEOM_maxdistance2d_linestring", a).map(nullable_float)).costly(),
    declared!("geom1, geom2", "_st_maxdistance", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| greatest_distance("LWGEOM_maxdistance2d_linestring", a).map(nullable_float)).costly(),
    declared!("geom1, geom2", "st_hausdorffdistance", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| hausdorff_distance(a)).costly(),
    declared!("geom1, geom2", "st_hausdorffdistance", [GEOMETRY, GEOMETRY, FLOAT8] -> FLOAT8, |_, a| hausdorff_distance(a)).costly(),
    declared!("geom1, geom2, =-1", "st_frechetdistance", [GEOMETRY, GEOMETRY, FLOAT8] -> FLOAT8, |_, a| frechet_distance(a)).costly(),
    declared!("geom1, geom2", "st_azimuth", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| azimuth(a)),
    declared!("pt1, pt2, pt3, pt4=0101000000000000000000F87F000000000000F87F", "st_angle", [GEOMETRY, GEOMETRY, GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| angle_of_points(a)),
    declared!("line1, line2", "st_angle", [GEOMETRY, GEOMETRY] -> FLOAT8, |_, a| angle_of_lines(a)),
    declared!("geom1, geom2", "st_closestpoint", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| between("LWGEOM_closestpoint", a, planar::closest_points, |[at, _]| Shape::Point(Some(at)))).costly(),
    declared!("geom1, geom2", "st_shortestline", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| between("LWGEOM_shortestline2d", a, planar::closest_points, line)).costly(),
    declared!("geom1, geom2", "st_longestline", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| between("LWGEOM_longestline2d", a, planar::farthest_points, line)).costly(),
    declared!("geom1, geom2", "_st_longestline", [GEOMETRY, GEOMETRY] -> GEOMETRY, |_, a| between("LWGEOM_longestline2d", a, planar::farthest_points, line)).costly(),
];
