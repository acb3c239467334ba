//! Spatial relationships between shapes: position, containment, intersection and distance.

use std::cmp::Ordering;

use super::measures::{inverse_slope, line_through, slope};
use super::{Point, Shape, length, less, same, up_to};

/// Returns the intersection of two lines, or `None` if they are parallel.
fn crossing([a1, b1, c1]: [f64; 3], [a2, b2, c2]: [f64; 3]) -> Option<Point> {
    let point = if !same(b1, 0.0) {
        if same(a2, a1 * (b2 / b1)) {
            return None;
        }
        let x = (b1 * c2 - b2 * c1) / (a1 * b2 - a2 * b1);
        Point::new(x, -(a1 * x + c1) / b1)
    } else if !same(b2, 0.0) {
        if same(a1, a2 * (b1 / b2)) {
            return None;
        }
        let x = (b2 * c1 - b1 * c2) / (a2 * b1 - a1 * b2);
        Point::new(x, -(a2 * x + c2) / b2)
    } else {
        return None;
    };
    // Adding zero turns -0 into 0.
    Some(Point::new(point.x + 0.0, point.y + 0.0))
}

fn line_of([a, b]: [Point; 2]) -> [f64; 3] {
    match line_through(a, slope(a, b)) {
        Shape::Line(line) => line,
        _ => [0.0; 3],
    }
}

/// Whether a point lies on a segment.
fn is_on(point: Point, [a, b]: [Point; 2]) -> bool {
    sextant_resources::checkpoint();
    same(point.distance_to(a) + point.distance_to(b), a.distance_to(b))
}

/// Returns the intersection of two line segments, if any.
pub(crate) fn segment_intersection(one: [Point; 2], other: [Point; 2]) -> Option<Point> {
    let point = crossing(line_of(one), line_of(other))?;
    (is_on(point, one) && is_on(point, other)).then_some(point)
}

/// Returns the point on a line that is closest to `point`.
fn nearest_of_line(point: Point, line: [f64; 3]) -> Point {
    sextant_resources::checkpoint();
    let [a, b, _] = line;
    let upright = if same(a, 0.0) {
        f64::INFINITY
    } else if same(b, 0.0) {
        0.0
    } else {
        b / a
    };
    match line_through(point, upright) {
        Shape::Line(upright) => crossing(line, upright).unwrap_or(point),
        _ => point,
    }
}

/// Returns the point on a line segment that is closest to `point`.
pub(crate) fn closest_point_on_segment(point: Point, segment: [Point; 2]) -> Point {
    let [a, b] = segment;
    let Shape::Line(upright) = line_through(point, inverse_slope(a, b)) else { return a };
    match crossing(line_of(segment), upright).filter(|foot| is_on(*foot, segment)) {
        Some(foot) => foot,
        None if point.distance_to(a) < point.distance_to(b) => a,
        None => b,
    }
}

/// Returns the point of the segment `on` that is closest to the segment `to`, and their distance.
fn closest_to_segment(on: [Point; 2], to: [Point; 2]) -> (Point, f64) {
    if let Some(point) = segment_intersection(on, to) {
        return (point, 0.0);
    }
    let [a, b] = to.map(|end| {
        let foot = closest_point_on_segment(end, on);
        (foot, end.distance_to(foot))
    });
    let [c, d] = on.map(|end| (end, end.distance_to(closest_point_on_segment(end, to))));
    [b, c, d].into_iter().fold(a, nearer)
}

/// Returns the first of two points with their distances, unless the second is nearer.
fn nearer(first: (Point, f64), second: (Point, f64)) -> (Point, f64) {
    if second.1 < first.1 || first.1.is_nan() { second } else { first }
}

/// Whether a point is inside a polygon or on its boundary, by the ray casting test.
fn is_within(point: Point, polygon: &Shape) -> bool {
    sextant_resources::checkpoint();
    let sides = polygon.edges();
    // The tolerance of `is_on` grows with the length of a side, which PostgreSQL's does not for polygons.
    let is_on_side = |side: &[Point; 2]| {
        let [a, b] = side.map(|end| Point::new(end.x - point.x, end.y - point.y));
        let is_along_axis = same(a.y, 0.0) && same(b.y, 0.0);
        side.iter().any(|end| end.approx_eq(point))
            || (is_along_axis || same(a.x * b.y - a.y * b.x, 0.0)) && is_on(point, *side)
    };
    if sides.iter().any(is_on_side) {
        return true;
    }
    let crosses = |[a, b]: &&[Point; 2]| {
        (a.y > point.y) != (b.y > point.y) && point.x < (b.x - a.x) * (point.y - a.y) / (b.y - a.y) + a.x
    };
    sides.iter().filter(crosses).count() % 2 == 1
}

impl Shape {
    /// Implements `~=`: whether two shapes have the same position and form.
    pub(crate) fn is_same(&self, other: &Shape) -> bool {
        let all =
            |a: &[Point], b: &[Point]| a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.approx_eq(*b));
        match (self, other) {
            (Shape::Circle(_, a), Shape::Circle(_, b)) if !(same(*a, *b) || a.is_nan() && b.is_nan()) => {
                false
            }
            // Polygons may start at any vertex and run in either direction.
            (Shape::Polygon(a), Shape::Polygon(b)) if a.len() == b.len() => {
                let back: Vec<Point> = b.iter().rev().copied().collect();
                (0..b.len()).any(|n| {
                    all(a, &[&b[n..], &b[..n]].concat()) || all(a, &[&back[n..], &back[..n]].concat())
                })
            }
            (Shape::Line([a, b, c]), Shape::Line([x, y, z])) => {
                // Lines are equal if their coefficients are proportional.
                let by = [(a, x), (b, y), (c, z)].into_iter().find(|(_, n)| !same(**n, 0.0));
                let by = by.map_or(1.0, |(own, other)| own / other);
                same(*a, by * x) && same(*b, by * y) && same(*c, by * z)
            }
            _ => all(self.points(), other.points()),
        }
    }

    /// Returns the minimum distance between two shapes. For two boxes, it is the distance between their centers.
    pub(crate) fn distance(&self, other: &Shape) -> Option<f64> {
        use Shape as S;
        Some(match (self, other) {
            (S::Point(a), S::Point(b)) => a.distance_to(*b),
            (S::Point(point), S::Line(line)) | (S::Line(line), S::Point(point)) => {
                point.distance_to(nearest_of_line(*point, *line))
            }
            (S::Line(a), S::Line(b)) => {
                if crossing(*a, *b).is_some() {
                    return Some(0.0);
                }
                let ratio = if !same(a[0], 0.0) && !a[0].is_nan() && !same(b[0], 0.0) {
                    a[0] / b[0]
                } else if !same(a[1], 0.0) && !same(b[1], 0.0) {
                    a[1] / b[1]
                } else {
                    1.0
                };
                (a[2] - ratio * b[2]).abs() / length(a[0], a[1])
            }
            (S::Circle(a, r), S::Circle(b, s)) => (a.distance_to(*b) - (r + s)).max(0.0),
            (S::Circle(center, radius), S::Point(point)) | (S::Point(point), S::Circle(center, radius)) => {
                (point.distance_to(*center) - radius).max(0.0)
            }
            (S::Circle(center, radius), shape @ S::Polygon(_))
            | (shape @ S::Polygon(_), S::Circle(center, radius)) => {
                (S::Point(*center).distance(shape)? - radius).max(0.0)
            }
            (S::Box(_), S::Box(_)) => self.center()?.distance_to(other.center()?),
            (S::Point(point), S::Polygon(_)) if is_within(*point, other) => 0.0,
            (S::Polygon(_), S::Point(point)) if is_within(*point, self) => 0.0,
            (S::Polygon(_), S::Polygon(_)) if self.overlaps(other) => 0.0,
            (S::Point(point), S::Box([high, low])) | (S::Box([high, low]), S::Point(point)) => {
                let nearest = Point::new(point.x.clamp(low.x, high.x), point.y.clamp(low.y, high.y));
                point.distance_to(nearest)
            }
            (S::Point(point), shape) | (shape, S::Point(point)) => {
                let sides = shape.edges();
                let far = sides.iter().map(|side| point.distance_to(closest_point_on_segment(*point, *side)));
                far.reduce(f64::min)?
            }
            (S::Line(line), S::Segment([a, b])) | (S::Segment([a, b]), S::Line(line)) => {
                let meets = crossing(*line, line_of([*a, *b])).is_some_and(|point| is_on(point, [*a, *b]));
                let far = |point: &Point| point.distance_to(nearest_of_line(*point, *line));
                if meets { 0.0 } else { far(a).min(far(b)) }
            }
            (S::Box(_), S::Segment(_)) | (S::Segment(_), S::Box(_)) if self.overlaps(other) => 0.0,
            (a, b) => {
                let (a, b) = (a.edges(), b.edges());
                let pairs =
                    a.iter().flat_map(|one| b.iter().map(move |other| closest_to_segment(*one, *other).1));
                pairs.reduce(f64::min)?
            }
        })
    }

    /// Implements `&&` and `?#`: whether two shapes have a point in common.
    pub(crate) fn overlaps(&self, other: &Shape) -> bool {
        match (self, other) {
            (Shape::Box([high, low]), Shape::Box([top, bottom])) => {
                up_to(low.x, top.x)
                    && up_to(bottom.x, high.x)
                    && up_to(low.y, top.y)
                    && up_to(bottom.y, high.y)
            }
            (Shape::Circle(a, r), Shape::Circle(b, s)) => up_to(a.distance_to(*b), r + s),
            (Shape::Line(a), Shape::Line(b)) => crossing(*a, *b).is_some(),
            (Shape::Line(line), shape) | (shape, Shape::Line(line)) => {
                let meets = |side: &[Point; 2]| {
                    crossing(*line, line_of(*side)).is_some_and(|point| is_on(point, *side))
                };
                shape.edges().iter().any(meets)
            }
            (Shape::Polygon(a), Shape::Polygon(b)) => {
                let within =
                    |points: &[Point], shape: &Shape| points.first().is_some_and(|p| is_within(*p, shape));
                self.has_overlapping_bounds(other)
                    && (self.crosses(other) || within(a, other) || within(b, self))
            }
            (Shape::Segment(ends), shape @ Shape::Box(_)) | (shape @ Shape::Box(_), Shape::Segment(ends)) => {
                Shape::box_from_corners(ends[0], ends[1]).overlaps(shape)
                    && (ends.iter().any(|end| shape.contains(&Shape::Point(*end))) || self.crosses(other))
            }
            (Shape::Path(..), Shape::Path(..)) => self.has_overlapping_bounds(other) && self.crosses(other),
            _ => self.crosses(other),
        }
    }

    fn has_overlapping_bounds(&self, other: &Shape) -> bool {
        self.bounds().zip(other.bounds()).is_none_or(|(a, b)| Shape::Box(a).overlaps(&Shape::Box(b)))
    }

    fn crosses(&self, other: &Shape) -> bool {
        let others = other.edges();
        self.edges().iter().any(|one| others.iter().any(|other| segment_intersection(*one, *other).is_some()))
    }

    /// Implements `@>`: whether every point of `other` lies in this shape.
    pub(crate) fn contains(&self, other: &Shape) -> bool {
        match (self, other) {
            (Shape::Box([high, low]), Shape::Box([top, bottom])) => {
                up_to(top.x, high.x)
                    && up_to(low.x, bottom.x)
                    && up_to(top.y, high.y)
                    && up_to(low.y, bottom.y)
            }
            (Shape::Box([high, low]), Shape::Point(point)) => {
                high.x >= point.x && low.x <= point.x && high.y >= point.y && low.y <= point.y
            }
            (Shape::Box(_), Shape::Segment([a, b])) => {
                self.contains(&Shape::Point(*a)) && self.contains(&Shape::Point(*b))
            }
            (Shape::Circle(a, r), Shape::Circle(b, s)) => up_to(a.distance_to(*b), r - s),
            (Shape::Circle(center, radius), Shape::Point(point)) => point.distance_to(*center) <= *radius,
            (Shape::Polygon(_), Shape::Point(point)) => is_within(*point, self),
            (Shape::Polygon(_), Shape::Polygon(points)) => {
                // Vertices may touch the boundary, but edges must not leave the polygon, which is checked at their midpoints.
                let middle = |[a, b]: &[Point; 2]| Point::new((a.x + b.x) / 2.0, (a.y + b.y) / 2.0);
                let bounds = self.bounds().zip(other.bounds());
                bounds.is_none_or(|(outer, inner)| Shape::Box(outer).contains(&Shape::Box(inner)))
                    && points.iter().all(|point| is_within(*point, self))
                    && other.edges().iter().all(|side| is_within(middle(side), self))
            }
            (Shape::Line([a, b, c]), Shape::Point(point)) => same(a * point.x + b * point.y + c, 0.0),
            (Shape::Line(_), Shape::Segment([a, b])) => {
                self.contains(&Shape::Point(*a)) && self.contains(&Shape::Point(*b))
            }
            (Shape::Segment(ends), Shape::Point(point)) => is_on(*point, *ends),
            (Shape::Path(_, closed), Shape::Point(point)) => {
                if *closed {
                    is_within(*point, self)
                } else {
                    self.edges().iter().any(|side| is_on(*point, *side))
                }
            }
            _ => false,
        }
    }

    /// Evaluates the relative-position operators `<<`, `&<`, `>>`, `&>`, `<<|`, `&<|`, `|>>` and `|&>`.
    #[inline(always)]
    pub(crate) fn has_relative_position(&self, symbol: &str, other: &Shape) -> bool {
        let (Some([high, low]), Some([top, bottom])) = (self.bounds(), other.bounds()) else { return false };
        // Polygons are compared exactly, without the epsilon tolerance.
        let exact = matches!(self, Shape::Polygon(_));
        let less = |a: f64, b: f64| if exact { a < b } else { less(a, b) };
        let up_to = |a: f64, b: f64| if exact { a <= b } else { up_to(a, b) };
        match symbol {
            "<<" => less(high.x, bottom.x),
            "&<" => up_to(high.x, top.x),
            ">>" => less(top.x, low.x),
            "&>" => up_to(bottom.x, low.x),
            "<<|" => less(high.y, bottom.y),
            "<^" => up_to(high.y, bottom.y),
            "&<|" => up_to(high.y, top.y),
            "|>>" => less(top.y, low.y),
            _ => up_to(bottom.y, low.y),
        }
    }

    /// Compares shapes for `<` and `=`: by area, by length for line segments, or by point count for paths.
    pub(crate) fn compare_size(&self, other: &Shape) -> Option<Ordering> {
        let size = |shape: &Shape| match shape {
            Shape::Segment([a, b]) => Some(a.distance_to(*b)),
            Shape::Path(points, _) => Some(points.len() as f64),
            shape => shape.area(),
        };
        let (a, b) = (size(self)?, size(other)?);
        if same(a, b) { Some(Ordering::Equal) } else { a.partial_cmp(&b) }
    }

    /// Whether two lines or segments are parallel (`?||`), or perpendicular (`?-|`) if `upright` is set.
    pub(crate) fn is_parallel(&self, other: &Shape, upright: bool) -> bool {
        let line = |shape: &Shape| match shape {
            Shape::Line(line) => Some(*line),
            Shape::Segment(ends) => Some(line_of(*ends)),
            _ => None,
        };
        let (Some([a, b, _]), Some([x, y, _])) = (line(self), line(other)) else { return false };
        let length = length(a, b) * length(x, y);
        same(if upright { a * x + b * y } else { a * y - b * x } / length, 0.0)
    }

    /// Whether a line or segment is horizontal (`?-`), or vertical (`?|`) if `upright` is set.
    pub(crate) fn is_axis_aligned(&self, upright: bool) -> bool {
        match self {
            Shape::Line([a, b, _]) => same(if upright { *b } else { *a }, 0.0),
            Shape::Segment([a, b]) if upright => same(a.x, b.x),
            Shape::Segment([a, b]) => same(a.y, b.y),
            _ => false,
        }
    }

    /// Implements `#`: returns the intersection of two boxes, segments or lines.
    pub(crate) fn intersection(&self, other: &Shape) -> Option<Shape> {
        match (self, other) {
            (Shape::Box([high, low]), Shape::Box([top, bottom])) if self.overlaps(other) => {
                Some(Shape::Box([
                    Point::new(high.x.min(top.x), high.y.min(top.y)),
                    Point::new(low.x.max(bottom.x), low.y.max(bottom.y)),
                ]))
            }
            (Shape::Segment(a), Shape::Segment(b)) => segment_intersection(*a, *b).map(Shape::Point),
            (Shape::Line(a), Shape::Line(b)) => crossing(*a, *b).map(Shape::Point),
            _ => None,
        }
    }

    /// Implements `##` for a line or a segment: returns the point of this segment or box that is closest to it. Parallel ones have
    /// none.
    pub(crate) fn nearest_to_shape(&self, other: &Shape) -> Option<Point> {
        match (self, other) {
            (Shape::Segment(ends), Shape::Line(line)) => {
                let [a, b, _] = *line;
                let line_slope = match (same(a, 0.0), same(b, 0.0)) {
                    (true, _) => 0.0,
                    (_, true) => f64::INFINITY,
                    _ => a / -b,
                };
                if slope(ends[0], ends[1]) == line_slope {
                    return None;
                }
                let [first, second] = ends.map(|end| (end, end.distance_to(nearest_of_line(end, *line))));
                let met = crossing(line_of(*ends), *line).filter(|point| is_on(*point, *ends));
                met.or(Some(nearer(second, first).0))
            }
            (Shape::Segment(on), Shape::Segment(to)) => {
                (slope(on[0], on[1]) != slope(to[0], to[1])).then(|| closest_to_segment(*on, *to).0)
            }
            (Shape::Box(_), Shape::Segment(to)) if other.overlaps(self) => {
                Some(closest_point_on_segment(self.center()?, *to))
            }
            (Shape::Box(_), Shape::Segment(to)) => {
                let edges = self.edges();
                // PostgreSQL prefers the left, the upper, the lower and the right edge, in this order.
                let all = [0, 1, 3, 2].map(|n: usize| closest_to_segment(edges[n], *to));
                all.into_iter().reduce(nearer).map(|(point, _)| point)
            }
            _ => None,
        }
    }

    /// Implements `##`: returns the point of this shape that is closest to `point`.
    pub(crate) fn nearest_to(&self, point: Point) -> Option<Point> {
        match self {
            Shape::Line(line) => Some(nearest_of_line(point, *line)),
            Shape::Box(_) if self.contains(&Shape::Point(point)) => Some(point),
            shape => {
                let feet = shape.edges().into_iter().map(|side| closest_point_on_segment(point, side));
                feet.min_by(|a, b| a.distance_to(point).total_cmp(&b.distance_to(point)))
            }
        }
    }
}
