//! Geometric measurements (area, center, length), conversions between shapes, translation and rotation.

use smallvec::{SmallVec, smallvec};

use super::{Point, Shape, same};
use crate::{SqlError, SqlResult, sqlstate};

fn out_of_range() -> SqlError {
    SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, "value out of range: overflow")
}

/// Returns the slope of the line through two points, which is infinite for a vertical line.
pub(crate) fn slope(a: Point, b: Point) -> f64 {
    if same(a.x, b.x) {
        f64::INFINITY
    } else if same(a.y, b.y) {
        0.0
    } else {
        (a.y - b.y) / (a.x - b.x)
    }
}

/// Returns the slope of a line perpendicular to the line through two points.
pub(super) fn inverse_slope(a: Point, b: Point) -> f64 {
    if same(a.x, b.x) {
        0.0
    } else if same(a.y, b.y) {
        f64::INFINITY
    } else {
        (a.x - b.x) / (b.y - a.y)
    }
}

/// Returns the line through `point` with the given slope.
pub(crate) fn line_through(point: Point, slope: f64) -> Shape {
    if slope.is_infinite() {
        Shape::Line([-1.0, 0.0, point.x])
    } else if slope == 0.0 {
        Shape::Line([0.0, -1.0, point.y])
    } else {
        // Adding zero turns -0 into 0.
        Shape::Line([slope, -1.0, (point.y - slope * point.x) + 0.0])
    }
}

fn middle(a: Point, b: Point) -> Point {
    Point::new((a.x + b.x) / 2.0, (a.y + b.y) / 2.0)
}

impl Point {
    pub(crate) fn plus(self, by: Point) -> Point {
        Point::new(self.x + by.x, self.y + by.y)
    }

    pub(crate) fn minus(self, by: Point) -> Point {
        Point::new(self.x - by.x, self.y - by.y)
    }

    /// Multiplies two points as complex numbers, which rotates and scales.
    pub(crate) fn times(self, by: Point) -> Point {
        Point::new(self.x * by.x - self.y * by.y, self.x * by.y + self.y * by.x)
    }

    pub(crate) fn divided_by(self, by: Point) -> SqlResult<Point> {
        let size = by.x * by.x + by.y * by.y;
        if size == 0.0 {
            return Err(SqlError::new(sqlstate::DIVISION_BY_ZERO, "division by zero"));
        }
        let x = (self.x * by.x + self.y * by.y) / size;
        let y = (self.y * by.x - self.x * by.y) / size;
        if x.is_finite() && y.is_finite() { Ok(Point::new(x, y)) } else { Err(out_of_range()) }
    }
}

impl Shape {
    /// Returns the bounding box, or `None` for an infinite line.
    pub(crate) fn bounds(&self) -> Option<[Point; 2]> {
        let points = match self {
            Shape::Point(point) => return Some([*point, *point]),
            Shape::Box(corners) => return Some(*corners),
            Shape::Circle(center, radius) => {
                let by = Point::new(*radius, *radius);
                return Some([center.plus(by), center.minus(by)]);
            }
            _ => self.points(),
        };
        let first = *points.first()?;
        let wider = |[high, low]: [Point; 2], point: &Point| {
            let high = Point::new(high.x.max(point.x), high.y.max(point.y));
            [high, Point::new(low.x.min(point.x), low.y.min(point.y))]
        };
        Some(points.iter().fold([first, first], wider))
    }

    /// Returns the area, or `None` for an open path or another shape without an area.
    pub(crate) fn area(&self) -> Option<f64> {
        match self {
            Shape::Box([high, low]) => Some((high.x - low.x) * (high.y - low.y)),
            Shape::Circle(_, radius) => Some(radius * radius * std::f64::consts::PI),
            Shape::Path(points, true) | Shape::Polygon(points) => {
                let next = points.iter().cycle().skip(1);
                let twice = points.iter().zip(next).map(|(a, b)| a.x * b.y - a.y * b.x).sum::<f64>();
                Some(twice.abs() / 2.0)
            }
            _ => None,
        }
    }

    /// Returns the center of a circle, line segment, box or polygon.
    pub(crate) fn center(&self) -> Option<Point> {
        match self {
            Shape::Circle(center, _) => Some(*center),
            Shape::Segment([a, b]) | Shape::Box([a, b]) => Some(middle(*a, *b)),
            Shape::Polygon(points) => {
                let count = points.len() as f64;
                let sum = points.iter().fold(Point::new(0.0, 0.0), |sum, point| sum.plus(*point));
                Some(Point::new(sum.x / count, sum.y / count))
            }
            _ => None,
        }
    }

    /// Returns the edges of a path, polygon, box or line segment.
    pub(super) fn edges(&self) -> SmallVec<[[Point; 2]; 8]> {
        let (points, closed) = match self {
            Shape::Segment(ends) => return smallvec![*ends],
            Shape::Box([high, low]) => {
                let (left, right) = (Point::new(low.x, high.y), Point::new(high.x, low.y));
                return smallvec![[*low, left], [left, *high], [*high, right], [right, *low]];
            }
            Shape::Path(points, closed) => (points, *closed),
            Shape::Polygon(points) => (points, true),
            _ => return SmallVec::new(),
        };
        // The closing edge comes first, so that lengths are summed in PostgreSQL's order.
        let closing =
            points.last().zip(points.first()).filter(|_| closed).map(|(last, first)| [*last, *first]);
        closing.into_iter().chain(points.windows(2).map(|pair| [pair[0], pair[1]])).collect()
    }

    /// Returns the total length of the edges.
    pub(crate) fn length(&self) -> f64 {
        self.edges().iter().map(|[a, b]| a.distance_to(*b)).sum()
    }

    /// Returns the number of points.
    pub(crate) fn point_count(&self) -> usize {
        self.points().len()
    }

    /// Returns the shape with `f` applied to each of its points.
    #[inline(always)]
    pub(crate) fn map_points(&self, mut f: impl FnMut(Point) -> SqlResult<Point>) -> SqlResult<Shape> {
        Ok(match self {
            Shape::Box([high, low]) => Shape::box_from_corners(f(*high)?, f(*low)?),
            Shape::Path(points, closed) => {
                let mut points = points.clone();
                for point in &mut points {
                    *point = f(*point)?;
                }
                Shape::Path(points, *closed)
            }
            Shape::Circle(center, radius) => Shape::Circle(f(*center)?, *radius),
            Shape::Point(point) => Shape::Point(f(*point)?),
            other => other.clone(),
        })
    }

    /// Approximates a circle by a regular polygon with `corners` vertices.
    pub(crate) fn polygon_of_circle(center: Point, radius: f64, corners: usize) -> Shape {
        let step = 2.0 * std::f64::consts::PI / corners as f64;
        let corner = |n: usize| {
            let angle = step * n as f64;
            Point::new(center.x - radius * angle.cos(), center.y + radius * angle.sin())
        };
        Shape::Polygon((0..corners).map(corner).collect())
    }

    /// Implements `circle(polygon)`: the center is the mean of the vertices, and the radius is their mean distance from it.
    pub(crate) fn approximating_circle(&self) -> Option<Shape> {
        let center = self.center()?;
        let far = self.points().iter().map(|point| point.distance_to(center)).sum::<f64>();
        Some(Shape::Circle(center, far / self.point_count() as f64))
    }
}
