//! The geometric types: point, line, lseg, box, path, polygon and circle.
//!
//! | file | purpose |
//! | --- | --- |
//! | `data_type` | the type descriptor |
//! | `text` | text input and output |
//! | `relations` | relative position, containment, intersection and distance |
//! | `measures` | area, center, length, conversions, translation and rotation |
//!
//! As in PostgreSQL, coordinates that differ by at most 1e-6 are equal.

mod data_type;
mod measures;
mod relations;
mod text;

use bytes::{BufMut, BytesMut};
pub(crate) use measures::{line_through, slope};

use crate::{SqlType, oids};

/// The tolerance within which two coordinates are equal.
pub(crate) const EPSILON: f64 = 1e-6;

fn same(a: f64, b: f64) -> bool {
    a == b || (a - b).abs() <= EPSILON
}

fn less(a: f64, b: f64) -> bool {
    a + EPSILON < b
}

fn up_to(a: f64, b: f64) -> bool {
    a <= b + EPSILON
}

/// A point in the plane.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Point {
    pub x: f64,
    pub y: f64,
}

impl Point {
    pub(crate) const fn new(x: f64, y: f64) -> Point {
        Point { x, y }
    }

    fn approx_eq(self, other: Point) -> bool {
        if (self.x - other.x).abs() > EPSILON {
            return false;
        }
        if [self.x, self.y, other.x, other.y].iter().any(|n| n.is_nan()) {
            let alike = |a: f64, b: f64| a == b || (a.is_nan() && b.is_nan());
            return alike(self.x, other.x) && alike(self.y, other.y);
        }
        same(self.x, other.x) && same(self.y, other.y)
    }

    fn distance_to(self, other: Point) -> f64 {
        length(self.x - other.x, self.y - other.y)
    }
}

/// Computes the hypotenuse with PostgreSQL's algorithm. `f64::hypot` is more accurate, but can differ in the last digit.
fn length(x: f64, y: f64) -> f64 {
    let (x, y) = (x.abs(), y.abs());
    if x.is_infinite() || y.is_infinite() {
        return f64::INFINITY;
    }
    let (long, short) = if x < y { (y, x) } else { (x, y) };
    if short == 0.0 {
        return long;
    }
    let ratio = short / long;
    long * (1.0 + ratio * ratio).sqrt()
}

/// A value of one of the geometric types.
#[derive(Debug, Clone, PartialEq)]
pub enum Shape {
    Point(Point),
    /// An infinite line, as the coefficients of Ax + By + C = 0.
    Line([f64; 3]),
    /// An `lseg`, as its two endpoints.
    Segment([Point; 2]),
    /// A `box`, as its upper right and lower left corners.
    Box([Point; 2]),
    /// A `path`, as its points and whether it is closed.
    Path(Vec<Point>, bool),
    Polygon(Vec<Point>),
    /// A `circle`, as its center and radius.
    Circle(Point, f64),
}

impl Shape {
    /// Creates a box from any two opposite corners.
    pub(crate) fn box_from_corners(a: Point, b: Point) -> Shape {
        Shape::Box([Point::new(a.x.max(b.x), a.y.max(b.y)), Point::new(a.x.min(b.x), a.y.min(b.y))])
    }

    /// Whether two shapes have the same coordinates bit for bit.
    pub(crate) fn is_identical_to(&self, other: &Shape) -> bool {
        let bits = |point: &Point| (point.x.to_bits(), point.y.to_bits());
        let are_same = |a: &[Point], b: &[Point]| a.iter().map(bits).eq(b.iter().map(bits));
        match (self, other) {
            (Shape::Point(a), Shape::Point(b)) => bits(a) == bits(b),
            (Shape::Line(a), Shape::Line(b)) => a.map(f64::to_bits) == b.map(f64::to_bits),
            (Shape::Segment(a), Shape::Segment(b)) | (Shape::Box(a), Shape::Box(b)) => are_same(a, b),
            (Shape::Path(a, a_closed), Shape::Path(b, b_closed)) => a_closed == b_closed && are_same(a, b),
            (Shape::Polygon(a), Shape::Polygon(b)) => are_same(a, b),
            (Shape::Circle(a, r), Shape::Circle(b, s)) => bits(a) == bits(b) && r.to_bits() == s.to_bits(),
            _ => false,
        }
    }

    /// Returns the SQL type of the shape.
    #[must_use]
    pub fn ty(&self) -> SqlType {
        match self {
            Shape::Point(_) => SqlType::POINT,
            Shape::Line(_) => SqlType::LINE,
            Shape::Segment(_) => SqlType::LSEG,
            Shape::Box(_) => SqlType::BOX,
            Shape::Path(..) => SqlType::PATH,
            Shape::Polygon(_) => SqlType::POLYGON,
            Shape::Circle(..) => SqlType::CIRCLE,
        }
    }

    /// Returns the points that define the shape.
    fn points(&self) -> &[Point] {
        match self {
            Shape::Point(point) | Shape::Circle(point, _) => std::slice::from_ref(point),
            Shape::Segment(ends) | Shape::Box(ends) => ends,
            Shape::Path(points, _) | Shape::Polygon(points) => points,
            Shape::Line(_) => &[],
        }
    }

    /// Returns the approximate memory usage in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        size_of::<Shape>() + std::mem::size_of_val(self.points())
    }

    /// Appends the shape in PostgreSQL's binary format.
    pub fn encode(&self, out: &mut BytesMut) {
        match self {
            Shape::Line(numbers) => numbers.iter().for_each(|n| out.put_f64(*n)),
            Shape::Path(points, closed) => {
                out.put_u8(u8::from(*closed));
                out.put_i32(points.len() as i32);
            }
            Shape::Polygon(points) => out.put_i32(points.len() as i32),
            _ => {}
        }
        for point in self.points() {
            out.put_f64(point.x);
            out.put_f64(point.y);
        }
        if let Shape::Circle(_, radius) = self {
            out.put_f64(*radius);
        }
    }

    /// Decodes a shape of type `ty` from PostgreSQL's binary format. Returns `None` for invalid input.
    #[must_use]
    #[inline(always)]
    pub fn decode(bytes: &[u8], ty: SqlType) -> Option<Shape> {
        let (head, rest) = match ty.oid {
            oids::PATH => bytes.split_at_checked(5)?,
            oids::POLYGON => bytes.split_at_checked(4)?,
            _ => (&[][..], bytes),
        };
        let (numbers, []) = rest.as_chunks::<8>() else { return None };
        let number = |n: usize| f64::from_be_bytes(numbers[n]);
        let point = |n: usize| Point::new(number(2 * n), number(2 * n + 1));
        let points = |count: &[u8]| {
            let count = u32::from_be_bytes(count.try_into().ok()?) as usize;
            (count > 0 && numbers.len() == 2 * count).then(|| (0..count).map(point).collect::<Vec<_>>())
        };
        Some(match (ty.oid, numbers.len()) {
            (oids::POINT, 2) => Shape::Point(point(0)),
            (oids::LINE, 3) if number(0) != 0.0 || number(1) != 0.0 => Shape::Line([0, 1, 2].map(number)),
            (oids::LSEG, 4) => Shape::Segment([point(0), point(1)]),
            (oids::BOX, 4) => Shape::box_from_corners(point(0), point(1)),
            (oids::CIRCLE, 3) if number(2) >= 0.0 || number(2).is_nan() => Shape::Circle(point(0), number(2)),
            (oids::PATH, _) => Shape::Path(points(&head[1..])?, head[0] != 0),
            (oids::POLYGON, _) => Shape::Polygon(points(head)?),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Datum, FormatContext, decode_text, to_text};

    fn read(text: &str, ty: SqlType) -> Datum {
        decode_text(text, ty, &FormatContext::default()).unwrap()
    }

    #[test]
    fn shapes_are_read_and_written_as_postgresql_does() {
        for (ty, text, shown) in [
            (SqlType::POINT, " ( 1.5 , -2 ) ", "(1.5,-2)"),
            (SqlType::POINT, "1,2", "(1,2)"),
            (SqlType::LSEG, "(1,2),(3,4)", "[(1,2),(3,4)]"),
            (SqlType::LSEG, "1,2,3,4", "[(1,2),(3,4)]"),
            (SqlType::BOX, "((1,4),(3,2))", "(3,4),(1,2)"),
            (SqlType::PATH, "[(1,2),(3,4)]", "[(1,2),(3,4)]"),
            (SqlType::PATH, "( (1,2) , (3,4) )", "((1,2),(3,4))"),
            (SqlType::PATH, "1,2,3,4", "((1,2),(3,4))"),
            (SqlType::POLYGON, "(1,2),(3,4),(5,0)", "((1,2),(3,4),(5,0))"),
            (SqlType::CIRCLE, "<(1,2),3>", "<(1,2),3>"),
            (SqlType::CIRCLE, "((1,2),3)", "<(1,2),3>"),
            (SqlType::CIRCLE, "1,2,3", "<(1,2),3>"),
            (SqlType::LINE, "{1,-1,0}", "{1,-1,0}"),
            (SqlType::LINE, "(0,0),(1,1)", "{1,-1,0}"),
            (SqlType::LINE, "[(2,0),(2,5)]", "{-1,0,2}"),
        ] {
            let value = read(text, ty);
            assert_eq!(to_text(&value, ty, &FormatContext::default()), shown, "{text}");
            let Datum::Shape(shape) = &value else { panic!("{value:?}") };
            let mut bytes = BytesMut::new();
            shape.encode(&mut bytes);
            assert_eq!(Shape::decode(&bytes, ty).as_ref(), Some(&**shape), "{text}");
            assert_eq!(Shape::decode(&bytes[1..], ty), None);
        }
        for (ty, text) in [
            (SqlType::POINT, "(1,2"),
            (SqlType::POINT, "1"),
            (SqlType::POINT, "(1,2),3"),
            (SqlType::BOX, "[(1,2),(3,4)]"),
            (SqlType::PATH, "(1,2),3"),
            (SqlType::PATH, ""),
            (SqlType::CIRCLE, "<(1,2),-3>"),
            (SqlType::LINE, "{0,0,1}"),
            (SqlType::LINE, "(1,1),(1,1)"),
        ] {
            assert!(decode_text(text, ty, &FormatContext::default()).is_err(), "{text}");
        }
    }
}
