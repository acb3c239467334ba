//! Conversions between datums and shapes, and from one geometric type to another.

use super::{Point, Shape};
use crate::{Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

pub(crate) fn shape(datum: &Datum) -> SqlResult<&Shape> {
    match datum {
        Datum::Shape(shape) => Ok(shape),
        _ => Err(SqlError::internal("geometric function called with a non-geometric argument")),
    }
}

pub(crate) fn shape_datum(shape: Shape) -> SqlResult<Datum> {
    Ok(Datum::Shape(shape.into()))
}

pub(crate) fn shape_or_null(shape: Option<Shape>) -> SqlResult<Datum> {
    shape.map_or(Ok(Datum::Null), shape_datum)
}

/// Returns the two corners of a box or the two endpoints of a line segment.
pub(crate) fn ends(datum: &Datum) -> SqlResult<[Point; 2]> {
    match shape(datum)? {
        Shape::Segment(ends) | Shape::Box(ends) => Ok(*ends),
        _ => Err(SqlError::internal("geometric argument is not a box or a line segment")),
    }
}

pub(crate) fn path(of: &Shape, closed: Option<bool>) -> SqlResult<Datum> {
    match of {
        Shape::Path(points, own) => shape_datum(Shape::Path(points.clone(), closed.unwrap_or(*own))),
        Shape::Polygon(points) => shape_datum(Shape::Path(points.clone(), true)),
        _ => Err(SqlError::internal("geometric argument cannot be converted to a path")),
    }
}

pub(crate) fn polygon(of: &Shape, corners: i64) -> SqlResult<Datum> {
    let invalid = |message: &str| Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    match of {
        Shape::Box([high, low]) => shape_datum(Shape::Polygon(vec![
            *low,
            Point::new(low.x, high.y),
            *high,
            Point::new(high.x, low.y),
        ])),
        Shape::Path(_, false) => invalid("open path cannot be converted to polygon"),
        Shape::Path(points, true) => shape_datum(Shape::Polygon(points.clone())),
        Shape::Circle(_, radius) if *radius == 0.0 => {
            Err(SqlError::unsupported("cannot convert circle with radius zero to polygon"))
        }
        Shape::Circle(..) if !(2..=100_000).contains(&corners) => {
            invalid("must request at least 2 points, and at most 100000")
        }
        Shape::Circle(center, radius) => {
            shape_datum(Shape::polygon_of_circle(*center, *radius, corners as usize))
        }
        _ => Err(SqlError::internal("geometric argument cannot be converted to a polygon")),
    }
}

pub(crate) fn bounds(of: &Shape) -> SqlResult<Datum> {
    // box(circle) is the inscribed box, not the bounding box.
    if let Shape::Circle(center, radius) = of {
        let by = Point::new(radius / 2_f64.sqrt(), radius / 2_f64.sqrt());
        return shape_datum(Shape::Box([center.plus(by), center.minus(by)]));
    }
    shape_or_null(of.bounds().map(Shape::Box))
}

/// Converts a shape to another geometric type, for the casts and for the functions that are named after the types.
pub(crate) fn convert_shape(value: &Datum, to: SqlType) -> SqlResult<Datum> {
    let of = shape(value)?;
    match (of, to.oid) {
        (_, oids::POINT) => shape_or_null(of.center().map(Shape::Point)),
        (_, oids::LSEG) => shape_datum(Shape::Segment(ends(value)?)),
        (_, oids::BOX) => bounds(of),
        (_, oids::PATH) => path(of, None),
        (_, oids::POLYGON) => polygon(of, 12),
        (Shape::Box([high, low]), oids::CIRCLE) => {
            let center = Point::new((high.x + low.x) / 2.0, (high.y + low.y) / 2.0);
            shape_datum(Shape::Circle(center, (high.x - center.x).hypot(high.y - center.y)))
        }
        _ => shape_or_null(of.approximating_circle()),
    }
}
