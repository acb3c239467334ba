//! The geometric types: point, line, lseg, box, path, polygon and circle.
//!
//! | file | purpose |
//! | --- | --- |
//! | `data_type` | the type descriptor |
//! | `text` | text input and output |
//! | `relations` | relative position, containment, intersection and distance |
//! | `measures` | area, center, length, conversions, translation and rotation |
//! | `convert` | the casts among the types |
//!
//! As in PostgreSQL, coordinates that differ by at most 1e-6 are equal.

pub(crate) mod convert;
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

/// Returns the upper right and lower left corners of the box with these opposite corners.
#[inline(always)]
fn corners(a: Point, b: Point) -> [Point; 2] {
    [Point::new(a.x.max(b.x), a.y.max(b.y)), Point::new(a.x.min(b.x), a.y.min(b.y))]
}

#[inline(always)]
fn decode_point([x, y]: &[[u8; 8]; 2]) -> Point {
    Point::new(f64::from_be_bytes(*x), f64::from_be_bytes(*y))
}

/// Replaces the points of a path or polygon by those that follow their count in `bytes`.
fn read_points(bytes: &[u8], points: &mut Vec<Point>) -> Option<()> {
    let (count, rest) = bytes.split_first_chunk::<4>()?;
    let count = u32::from_be_bytes(*count) as usize;
    if count == 0 || rest.len() != 16 * count {
        return None;
    }
    points.clear();
    points.extend(rest.as_chunks::<8>().0.as_chunks::<2>().0.iter().map(decode_point));
    Some(())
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
        Shape::Box(corners(a, b))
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
    pub fn decode(bytes: &[u8], ty: SqlType) -> Option<Shape> {
        let origin = Point::new(0.0, 0.0);
        let mut shape = match ty.oid {
            oids::POINT => Shape::Point(origin),
            oids::LINE => Shape::Line([0.0; 3]),
            oids::LSEG => Shape::Segment([origin; 2]),
            oids::BOX => Shape::Box([origin; 2]),
            oids::CIRCLE => Shape::Circle(origin, 0.0),
            oids::PATH => Shape::Path(Vec::new(), false),
            oids::POLYGON => Shape::Polygon(Vec::new()),
            _ => return None,
        };
        shape.read(bytes)?;
        Some(shape)
    }

    /// Replaces the shape by one of the same type in binary format. Returns `None` for invalid input.
    pub(crate) fn read(&mut self, bytes: &[u8]) -> Option<()> {
        let numbers: &[[u8; 8]] = if bytes.len().is_multiple_of(8) { bytes.as_chunks::<8>().0 } else { &[] };
        match (self, numbers) {
            (Shape::Point(point), &[x, y]) => *point = decode_point(&[x, y]),
            (Shape::Line(line), &[a, b, c]) => {
                *line = [f64::from_be_bytes(a), f64::from_be_bytes(b), f64::from_be_bytes(c)];
                return (line[0] != 0.0 || line[1] != 0.0).then_some(());
            }
            (Shape::Segment(ends), &[a, b, x, y]) => *ends = [decode_point(&[a, b]), decode_point(&[x, y])],
            (Shape::Box(ends), &[a, b, x, y]) => {
                *ends = corners(decode_point(&[a, b]), decode_point(&[x, y]))
            }
            (Shape::Circle(center, radius), &[x, y, r]) => {
                (*center, *radius) = (decode_point(&[x, y]), f64::from_be_bytes(r));
                return (*radius >= 0.0 || radius.is_nan()).then_some(());
            }
            (Shape::Path(points, closed), _) => {
                let (flag, rest) = bytes.split_first()?;
                *closed = *flag != 0;
                read_points(rest, points)?;
            }
            (Shape::Polygon(points), _) => read_points(bytes, points)?,
            _ => return None,
        }
        Some(())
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
