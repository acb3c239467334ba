//! Functions and operators of geometric types.

use super::args::{float, int};
use super::{CallContext, Function, ScalarBody};
use crate::geometry::convert::{
    bounds, convert_shape, ends, path, polygon, shape, shape_datum, shape_or_null,
};
use crate::geometry::{Point, Shape, line_through, slope};
use crate::{Datum, SqlError, SqlResult, function, sqlstate};

fn number(n: Option<f64>) -> SqlResult<Datum> {
    Ok(n.map_or(Datum::Null, Datum::Float8))
}

fn asked(a: &[Datum], f: fn(&Shape, &Shape) -> bool) -> SqlResult<Datum> {
    Ok(Datum::Bool(f(shape(&a[0])?, shape(&a[1])?)))
}

#[inline(always)]
fn point(datum: &Datum) -> SqlResult<Point> {
    match shape(datum)? {
        Shape::Point(point) => Ok(*point),
        other => other.center().ok_or_else(|| SqlError::internal("geometric argument has no center")),
    }
}

/// Applies `f` to each point of a shape and the point argument, for the translation operators.
fn moved(a: &[Datum], f: impl Fn(Point, Point) -> SqlResult<Point>) -> SqlResult<Datum> {
    let by = point(&a[1])?;
    let of = shape(&a[0])?;
    let moved = of.map_points(|point| f(point, by))?;
    shape_datum(moved)
}

/// Multiplies or divides a shape by a point. The radius of a circle is scaled along with its center.
fn stretched(a: &[Datum], divide: bool) -> SqlResult<Datum> {
    let by = point(&a[1])?;
    let factor = by.x.hypot(by.y);
    let of =
        shape(&a[0])?.map_points(|point| if divide { point.divided_by(by) } else { Ok(point.times(by)) })?;
    shape_datum(match of {
        Shape::Circle(center, radius) if divide => Shape::Circle(center, radius / factor),
        Shape::Circle(center, radius) => Shape::Circle(center, radius * factor),
        other => other,
    })
}

fn joined(a: &[Datum]) -> SqlResult<Datum> {
    match (shape(&a[0])?, shape(&a[1])?) {
        (Shape::Path(a, false), Shape::Path(b, false)) => {
            shape_datum(Shape::Path([&a[..], &b[..]].concat(), false))
        }
        _ => Ok(Datum::Null),
    }
}

fn converted(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    convert_shape(&a[0], cx.result)
}

fn closest(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    shape_or_null(shape(&a[1])?.nearest_to_shape(shape(&a[0])?).map(Shape::Point))
}

/// Declares a boolean operator for each of the given pairs of geometric types.
macro_rules! asks {
    ($symbol:literal, $f:expr; $($a:ident $b:ident),*) => {
        &[$(function!($symbol, [$a, $b] -> BOOL, |_, a| asked(a, $f))),*]
    };
}

/// Declares relative-position operators, such as `<<` (strictly left of).
macro_rules! beside {
    ($($symbol:literal),*) => {
        &[$(asks!($symbol, |a, b| a.has_relative_position($symbol, b); BOX BOX, POLYGON POLYGON, CIRCLE CIRCLE)),*]
    };
}

/// Declares operators that compare shapes by size.
macro_rules! sizes {
    ($($symbol:literal $f:expr),*) => {
        &[$(asks!($symbol, |a, b| a.compare_size(b).is_some_and($f);
            BOX BOX, LSEG LSEG, PATH PATH, CIRCLE CIRCLE)),*]
    };
}

macro_rules! distances {
    ($($a:ident $b:ident),*) => {
        &[$(function!("<->", [$a, $b] -> FLOAT8, |_, a| number(shape(&a[0])?.distance(shape(&a[1])?)))),*]
    };
}

pub(super) static POSITION_OPERATORS: &[&[Function<ScalarBody>]] =
    beside!["<<", "&<", ">>", "&>", "<<|", "&<|", "|>>", "|&>"];

pub(super) static SIZE_COMPARISONS: &[&[Function<ScalarBody>]] = sizes! {
    "<" std::cmp::Ordering::is_lt, "<=" std::cmp::Ordering::is_le, ">" std::cmp::Ordering::is_gt,
    ">=" std::cmp::Ordering::is_ge
};

pub(super) static PREDICATES_AND_DISTANCES: &[&[Function<ScalarBody>]] = &[
    asks!("=", |a, b| a.compare_size(b).is_some_and(std::cmp::Ordering::is_eq); BOX BOX, PATH PATH, CIRCLE CIRCLE),
    asks!("=", |a, b| a.is_same(b); LSEG LSEG, LINE LINE),
    asks!("<>", |a, b| !a.is_same(b); POINT POINT, LSEG LSEG),
    asks!("<>", |a, b| a.compare_size(b).is_some_and(std::cmp::Ordering::is_ne); CIRCLE CIRCLE),
    asks!("~=", |a, b| a.is_same(b); POINT POINT, BOX BOX, POLYGON POLYGON, CIRCLE CIRCLE),
    asks!("<<", |a, b| a.has_relative_position("<<", b); POINT POINT),
    asks!(">>", |a, b| a.has_relative_position(">>", b); POINT POINT),
    asks!("<<|", |a, b| a.has_relative_position("<<|", b); POINT POINT),
    asks!("|>>", |a, b| a.has_relative_position("|>>", b); POINT POINT),
    asks!("<^", |a, b| a.has_relative_position("<<|", b); POINT POINT),
    asks!(">^", |a, b| a.has_relative_position("|>>", b); POINT POINT),
    asks!("<^", |a, b| a.has_relative_position("<^", b); BOX BOX),
    asks!(">^", |a, b| b.has_relative_position("<^", a); BOX BOX),
    asks!("&&", |a, b| a.overlaps(b); BOX BOX, POLYGON POLYGON, CIRCLE CIRCLE),
    asks!("?#", |a, b| a.overlaps(b); BOX BOX, LINE BOX, LINE LINE, LSEG BOX, LSEG LINE, LSEG LSEG, PATH PATH),
    asks!("@>", |a, b| a.contains(b); BOX BOX, BOX POINT, PATH POINT, POLYGON POLYGON, POLYGON POINT,
        CIRCLE CIRCLE, CIRCLE POINT),
    asks!("<@", |a, b| b.contains(a); BOX BOX, POINT BOX, POINT PATH, POLYGON POLYGON, POINT POLYGON,
        CIRCLE CIRCLE, POINT CIRCLE, POINT LINE, POINT LSEG, LSEG BOX, LSEG LINE),
    asks!("?||", |a, b| a.is_parallel(b, false); LINE LINE, LSEG LSEG),
    asks!("?-|", |a, b| a.is_parallel(b, true); LINE LINE, LSEG LSEG),
    asks!("?-", |a, b| a.has_relative_position("&<|", b) && a.has_relative_position("|&>", b); POINT POINT),
    asks!("?|", |a, b| a.has_relative_position("&<", b) && a.has_relative_position("&>", b); POINT POINT),
    distances!(POINT POINT, POINT LINE, LINE POINT, POINT LSEG, LSEG POINT, POINT BOX, BOX POINT, POINT PATH, PATH POINT,
        POINT POLYGON, POLYGON POINT, POINT CIRCLE, CIRCLE POINT, LINE LINE, LSEG LSEG, LSEG LINE, LINE LSEG, BOX BOX,
        BOX LSEG, LSEG BOX, PATH PATH, POLYGON POLYGON, CIRCLE CIRCLE, CIRCLE POLYGON, POLYGON CIRCLE),
];

pub(super) static ALL: &[Function<ScalarBody>] = &[
    // The binder generates this call for `point[0]`.
    function!("_coordinate", [POINT, INT4] -> FLOAT8, |_, a| {
        let point = point(&a[0])?;
        number([point.x, point.y].get(usize::try_from(int(&a[1])).unwrap_or(usize::MAX)).copied())
    }),
    function!("_corner", [BOX, INT4] -> POINT, |_, a| {
        let Shape::Box(corners) = shape(&a[0])? else { return Ok(Datum::Null) };
        let corner = usize::try_from(int(&a[1])).ok().and_then(|n| corners.get(n));
        corner.map_or(Ok(Datum::Null), |corner| shape_datum(Shape::Point(*corner)))
    }),
    // As in PostgreSQL, an assignment of NULL or to NULL changes nothing.
    function!(nullable "_with_coordinate", [POINT, INT4, FLOAT8] -> POINT, |_, a| {
        if a[1].is_null() {
            return Err(SqlError::new(crate::sqlstate::NULL_NOT_ALLOWED, "array subscript in assignment must not be null"));
        }
        if a[0].is_null() || a[2].is_null() {
            return Ok(a[0].clone());
        }
        let (old, new) = (point(&a[0])?, float(&a[2]));
        match int(&a[1]) {
            0 => shape_datum(Shape::Point(Point::new(new, old.y))),
            1 => shape_datum(Shape::Point(Point::new(old.x, new))),
            _ => Err(SqlError::new(crate::sqlstate::ARRAY_SUBSCRIPT_ERROR, "array subscript out of range")),
        }
    }),
    function!("+", [POINT, POINT] -> POINT, |_, a| moved(a, |a, b| Ok(a.plus(b)))),
    function!("+", [BOX, POINT] -> BOX, |_, a| moved(a, |a, b| Ok(a.plus(b)))),
    function!("+", [PATH, POINT] -> PATH, |_, a| moved(a, |a, b| Ok(a.plus(b)))),
    function!("+", [CIRCLE, POINT] -> CIRCLE, |_, a| moved(a, |a, b| Ok(a.plus(b)))),
    function!("+", [PATH, PATH] -> PATH, |_, a| joined(a)),
    function!("-", [POINT, POINT] -> POINT, |_, a| moved(a, |a, b| Ok(a.minus(b)))),
    function!("-", [BOX, POINT] -> BOX, |_, a| moved(a, |a, b| Ok(a.minus(b)))),
    function!("-", [PATH, POINT] -> PATH, |_, a| moved(a, |a, b| Ok(a.minus(b)))),
    function!("-", [CIRCLE, POINT] -> CIRCLE, |_, a| moved(a, |a, b| Ok(a.minus(b)))),
    function!("*", [POINT, POINT] -> POINT, |_, a| stretched(a, false)),
    function!("*", [BOX, POINT] -> BOX, |_, a| stretched(a, false)),
    function!("*", [PATH, POINT] -> PATH, |_, a| stretched(a, false)),
    function!("*", [CIRCLE, POINT] -> CIRCLE, |_, a| stretched(a, false)),
    function!("/", [POINT, POINT] -> POINT, |_, a| stretched(a, true)),
    function!("/", [BOX, POINT] -> BOX, |_, a| stretched(a, true)),
    function!("/", [PATH, POINT] -> PATH, |_, a| stretched(a, true)),
    function!("/", [CIRCLE, POINT] -> CIRCLE, |_, a| stretched(a, true)),
    function!("#", [BOX, BOX] -> BOX, |_, a| shape_or_null(shape(&a[0])?.intersection(shape(&a[1])?))),
    function!("#", [LSEG, LSEG] -> POINT, |_, a| shape_or_null(shape(&a[0])?.intersection(shape(&a[1])?))),
    function!("#", [LINE, LINE] -> POINT, |_, a| shape_or_null(shape(&a[0])?.intersection(shape(&a[1])?))),
    function!("#", [PATH] -> INT4, |_, a| Ok(Datum::Int4(shape(&a[0])?.point_count() as i32))),
    function!("#", [POLYGON] -> INT4, |_, a| Ok(Datum::Int4(shape(&a[0])?.point_count() as i32))),
    function!("##", [POINT, BOX] -> POINT, |_, a| shape_or_null(shape(&a[1])?.nearest_to(point(&a[0])?).map(Shape::Point))),
    function!("##", [POINT, LSEG] -> POINT, |_, a| shape_or_null(shape(&a[1])?.nearest_to(point(&a[0])?).map(Shape::Point))),
    function!("##", [POINT, LINE] -> POINT, |_, a| shape_or_null(shape(&a[1])?.nearest_to(point(&a[0])?).map(Shape::Point))),
    function!("##", [LINE, LSEG] -> POINT, closest),
    function!("##", [LSEG, LSEG] -> POINT, closest),
    function!("##", [LSEG, BOX] -> POINT, closest),
    function!("@@", [BOX] -> POINT, |_, a| shape_or_null(shape(&a[0])?.center().map(Shape::Point))),
    function!("@@", [LSEG] -> POINT, |_, a| shape_or_null(shape(&a[0])?.center().map(Shape::Point))),
    function!("@@", [POLYGON] -> POINT, |_, a| shape_or_null(shape(&a[0])?.center().map(Shape::Point))),
    function!("@@", [CIRCLE] -> POINT, |_, a| shape_or_null(shape(&a[0])?.center().map(Shape::Point))),
    function!("@-@", [LSEG] -> FLOAT8, |_, a| Ok(Datum::Float8(shape(&a[0])?.length()))),
    function!("@-@", [PATH] -> FLOAT8, |_, a| Ok(Datum::Float8(shape(&a[0])?.length()))),
    function!("?-", [LSEG] -> BOOL, |_, a| Ok(Datum::Bool(shape(&a[0])?.is_axis_aligned(false)))),
    function!("?-", [LINE] -> BOOL, |_, a| Ok(Datum::Bool(shape(&a[0])?.is_axis_aligned(false)))),
    function!("?|", [LSEG] -> BOOL, |_, a| Ok(Datum::Bool(shape(&a[0])?.is_axis_aligned(true)))),
    function!("?|", [LINE] -> BOOL, |_, a| Ok(Datum::Bool(shape(&a[0])?.is_axis_aligned(true)))),
    function!("area", [BOX] -> FLOAT8, |_, a| number(shape(&a[0])?.area())),
    function!("area", [PATH] -> FLOAT8, |_, a| number(shape(&a[0])?.area())),
    function!("area", [CIRCLE] -> FLOAT8, |_, a| number(shape(&a[0])?.area())),
    function!("center", [BOX] -> POINT, |_, a| shape_or_null(shape(&a[0])?.center().map(Shape::Point))),
    function!("center", [CIRCLE] -> POINT, |_, a| shape_or_null(shape(&a[0])?.center().map(Shape::Point))),
    function!("length", [LSEG] -> FLOAT8, |_, a| Ok(Datum::Float8(shape(&a[0])?.length()))),
    function!("length", [PATH] -> FLOAT8, |_, a| Ok(Datum::Float8(shape(&a[0])?.length()))),
    function!("width", [BOX] -> FLOAT8, |_, a| ends(&a[0]).map(|[high, low]| Datum::Float8(high.x - low.x))),
    function!("height", [BOX] -> FLOAT8, |_, a| ends(&a[0]).map(|[high, low]| Datum::Float8(high.y - low.y))),
    function!("diagonal", [BOX] -> LSEG, |_, a| shape_datum(Shape::Segment(ends(&a[0])?))),
    function!("bound_box", [BOX, BOX] -> BOX, |_, a| {
        let ([a, b], [c, d]) = (ends(&a[0])?, ends(&a[1])?);
        bounds(&Shape::Polygon(vec![a, b, c, d]))
    }),
    function!("slope", [POINT, POINT] -> FLOAT8, |_, a| Ok(Datum::Float8(slope(point(&a[0])?, point(&a[1])?)))),
    function!("radius", [CIRCLE] -> FLOAT8, |_, a| match shape(&a[0])? {
        Shape::Circle(_, radius) => Ok(Datum::Float8(*radius)),
        _ => Ok(Datum::Null),
    }),
    function!("diameter", [CIRCLE] -> FLOAT8, |_, a| match shape(&a[0])? {
        Shape::Circle(_, radius) => Ok(Datum::Float8(2.0 * radius)),
        _ => Ok(Datum::Null),
    }),
    function!("isclosed", [PATH] -> BOOL, |_, a| Ok(Datum::Bool(matches!(shape(&a[0])?, Shape::Path(_, true))))),
    function!("isopen", [PATH] -> BOOL, |_, a| Ok(Datum::Bool(matches!(shape(&a[0])?, Shape::Path(_, false))))),
    function!("pclose", [PATH] -> PATH, |_, a| path(shape(&a[0])?, Some(true))),
    function!("popen", [PATH] -> PATH, |_, a| path(shape(&a[0])?, Some(false))),
    function!("npoints", [PATH] -> INT4, |_, a| Ok(Datum::Int4(shape(&a[0])?.point_count() as i32))),
    function!("npoints", [POLYGON] -> INT4, |_, a| Ok(Datum::Int4(shape(&a[0])?.point_count() as i32))),
    function!("point", [FLOAT8, FLOAT8] -> POINT, |_, a| shape_datum(Shape::Point(Point::new(float(&a[0]), float(&a[1]))))),
    function!("point", [BOX] -> POINT, converted),
    function!("point", [LSEG] -> POINT, converted),
    function!("point", [POLYGON] -> POINT, converted),
    function!("point", [CIRCLE] -> POINT, converted),
    function!("line", [POINT, POINT] -> LINE, |_, a| {
        let (a, b) = (point(&a[0])?, point(&a[1])?);
        if Shape::Point(a).is_same(&Shape::Point(b)) {
            let message = "invalid line specification: must be two distinct points";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
        shape_datum(line_through(a, slope(a, b)))
    }),
    function!("lseg", [POINT, POINT] -> LSEG, |_, a| shape_datum(Shape::Segment([point(&a[0])?, point(&a[1])?]))),
    function!("lseg", [BOX] -> LSEG, converted),
    function!("box", [POINT, POINT] -> BOX, |_, a| shape_datum(Shape::box_from_corners(point(&a[0])?, point(&a[1])?))),
    function!("box", [POINT] -> BOX, converted),
    function!("box", [POLYGON] -> BOX, converted),
    function!("box", [CIRCLE] -> BOX, converted),
    function!("path", [POLYGON] -> PATH, converted),
    function!("polygon", [BOX] -> POLYGON, converted),
    function!("polygon", [PATH] -> POLYGON, converted),
    function!("polygon", [CIRCLE] -> POLYGON, converted),
    function!("polygon", [INT4, CIRCLE] -> POLYGON, |_, a| polygon(shape(&a[1])?, int(&a[0]))),
    function!("circle", [POINT, FLOAT8] -> CIRCLE, |_, a| {
        let radius = float(&a[1]);
        if radius < 0.0 {
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "a circle's radius cannot be negative"));
        }
        shape_datum(Shape::Circle(point(&a[0])?, radius))
    }),
    function!("circle", [BOX] -> CIRCLE, converted),
    function!("circle", [POLYGON] -> CIRCLE, converted),
];
