//! Points and great-circle arcs on the unit sphere.

use std::ops::{Add, Mul, Sub};

use crate::{Coord, Error, Result};

/// Points whose chord is no longer than this coincide. It is some tens of nanometres on the Earth, and absorbs rounding errors.
pub(super) const TOLERANCE: f64 = 1e-14;

/// A geocentric vector.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Vector(pub(super) [f64; 3]);

impl Vector {
    pub(super) const AXES: [Vector; 3] =
        [Vector([1.0, 0.0, 0.0]), Vector([0.0, 1.0, 0.0]), Vector([0.0, 0.0, 1.0])];

    /// Returns the unit vector of a longitude and a latitude in degrees.
    pub(super) fn of(at: Coord) -> Vector {
        let (sin_longitude, cos_longitude) = at.x.to_radians().sin_cos();
        let (sin_latitude, cos_latitude) = at.y.to_radians().sin_cos();
        Vector([cos_latitude * cos_longitude, cos_latitude * sin_longitude, sin_latitude])
    }

    pub(super) fn to_degrees(self) -> Coord {
        let [x, y, z] = self.0;
        Coord::xy(y.atan2(x).to_degrees(), z.atan2(x.hypot(y)).to_degrees())
    }

    pub(super) fn dot(self, other: Vector) -> f64 {
        self.0[0] * other.0[0] + self.0[1] * other.0[1] + self.0[2] * other.0[2]
    }

    pub(super) fn cross(self, other: Vector) -> Vector {
        let ([a, b, c], [x, y, z]) = (self.0, other.0);
        Vector([b * z - c * y, c * x - a * z, a * y - b * x])
    }

    pub(super) fn length(self) -> f64 {
        self.dot(self).sqrt()
    }

    /// Returns the vector of length one in this direction. Zero stays zero.
    pub(super) fn unit(self) -> Vector {
        let length = self.length();
        if length > 0.0 { Vector(self.0.map(|ordinate| ordinate / length)) } else { self }
    }

    pub(super) fn chord(self, other: Vector) -> f64 {
        (self - other).length()
    }

    /// Returns the angle between unit vectors. This form is accurate for near points and for opposite ones.
    pub(super) fn angle(self, other: Vector) -> f64 {
        2.0 * self.chord(other).atan2((self + other).length())
    }

    /// Returns the area of the triangle with two other points, which is positive if they are counter-clockwise.
    pub(super) fn triangle_area(self, b: Vector, c: Vector) -> f64 {
        2.0 * self.dot((b - self).cross(c - self)).atan2(1.0 + self.dot(b) + self.dot(c) + b.dot(c))
    }
}

impl Add for Vector {
    type Output = Vector;

    fn add(self, other: Vector) -> Vector {
        Vector([self.0[0] + other.0[0], self.0[1] + other.0[1], self.0[2] + other.0[2]])
    }
}

impl Sub for Vector {
    type Output = Vector;

    fn sub(self, other: Vector) -> Vector {
        Vector([self.0[0] - other.0[0], self.0[1] - other.0[1], self.0[2] - other.0[2]])
    }
}

impl Mul<f64> for Vector {
    type Output = Vector;

    fn mul(self, factor: f64) -> Vector {
        Vector([self.0[0] * factor, self.0[1] * factor, self.0[2] * factor])
    }
}

/// A geocentric box: the least and the greatest value on each axis.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bounds(pub(super) [[f64; 2]; 3]);

impl Bounds {
    pub(super) fn of(point: Vector) -> Bounds {
        Bounds(point.0.map(|ordinate| [ordinate; 2]))
    }

    pub(super) fn union(self, other: Bounds) -> Bounds {
        Bounds(
            [0, 1, 2]
                .map(|axis| [self.0[axis][0].min(other.0[axis][0]), self.0[axis][1].max(other.0[axis][1])]),
        )
    }

    /// Returns the shortest distance between the boxes, which no chord between their contents undercuts.
    pub(super) fn gap(&self, other: &Bounds) -> f64 {
        let gap = |axis: usize| {
            (self.0[axis][0] - other.0[axis][1]).max(other.0[axis][0] - self.0[axis][1]).max(0.0)
        };
        Vector([gap(0), gap(1), gap(2)]).length()
    }

    pub(super) fn extent(&self) -> Vector {
        Vector(self.0.map(|[low, high]| high - low))
    }

    /// Whether the box touches the plane through the origin that has this unit normal.
    pub(super) fn touches_plane(&self, normal: Vector) -> bool {
        let centre = Vector(self.0.map(|[low, high]| f64::midpoint(low, high)));
        centre.dot(normal).abs() <= self.extent().dot(Vector(normal.0.map(f64::abs))) / 2.0 + TOLERANCE
    }
}

/// The shorter great-circle arc between two points. A point is an arc without length.
#[derive(Debug, Clone, Copy)]
pub(super) struct Arc {
    pub(super) start: Vector,
    pub(super) end: Vector,
    /// The unit normal of the circle's plane, or zero for a point.
    pub(super) normal: Vector,
}

impl Arc {
    pub(super) fn point(at: Vector) -> Arc {
        Arc { start: at, end: at, normal: Vector::default() }
    }

    pub(super) fn new(start: Vector, end: Vector) -> Result<Arc> {
        if (start + end).length() <= TOLERANCE {
            return Err(Error::invalid("Antipodal (180 degrees long) edge detected!"));
        }
        Ok(Arc::between(start, end))
    }

    /// The same for points that are known not to be opposite.
    pub(super) fn between(start: Vector, end: Vector) -> Arc {
        // The sum and the difference are perpendicular, so their product loses no digits for a short arc.
        let normal = if start.chord(end) <= TOLERANCE {
            Vector::default()
        } else {
            (start + end).cross(end - start).unit()
        };
        Arc { start, end, normal }
    }

    pub(super) fn is_point(&self) -> bool {
        self.normal == Vector::default()
    }

    /// Whether the projection of a point onto the circle lies on the arc.
    pub(super) fn spans(&self, point: Vector) -> bool {
        !self.is_point()
            && (point - self.start).dot(self.normal.cross(self.start)) >= 0.0
            && (point - self.end).dot(self.normal.cross(self.end)) <= 0.0
    }

    /// Returns the point of the circle that is nearest to a point, or `None` if it is not on the arc.
    fn foot(&self, point: Vector) -> Option<Vector> {
        let projected = point - self.normal * point.dot(self.normal);
        (projected.length() > TOLERANCE).then(|| projected.unit()).filter(|foot| self.spans(*foot))
    }

    pub(super) fn nearest_to(&self, point: Vector) -> Vector {
        if self.is_point() {
            return self.start;
        }
        self.foot(point).unwrap_or_else(|| {
            if point.chord(self.start) <= point.chord(self.end) { self.start } else { self.end }
        })
    }

    /// Returns where this arc passes from one side of another to the other side. An end on the other's circle counts as to the right
    /// of it, so that a path crosses once at a vertex.
    pub(super) fn crossing(&self, other: &Arc) -> Option<Vector> {
        let (start_side, end_side) = (self.start.dot(other.normal), self.end.dot(other.normal));
        ((start_side > 0.0) != (end_side > 0.0))
            .then(|| (self.start * end_side.abs() + self.end * start_side.abs()).unit())
            .filter(|at| other.spans(*at))
    }

    /// Returns the points of this arc and another that are nearest to each other.
    pub(super) fn nearest_pair(&self, other: &Arc) -> (Vector, Vector) {
        if self.is_point() {
            return (self.start, other.nearest_to(self.start));
        }
        if other.is_point() {
            return (self.nearest_to(other.start), other.start);
        }
        if let Some(at) = self.crossing(other) {
            return (at, at);
        }
        let first = (self.start, other.nearest_to(self.start));
        [
            (self.end, other.nearest_to(self.end)),
            (self.nearest_to(other.start), other.start),
            (self.nearest_to(other.end), other.end),
        ]
        .into_iter()
        .fold(first, |best, pair| if pair.0.chord(pair.1) < best.0.chord(best.1) { pair } else { best })
    }

    pub(super) fn middle(&self) -> Vector {
        (self.start + self.end).unit()
    }

    /// Returns the box of the arc, which bulges beyond that of its ends.
    pub(super) fn bounds(&self) -> Bounds {
        let ends = Bounds::of(self.start).union(Bounds::of(self.end));
        if self.is_point() {
            return ends;
        }
        // An ordinate has an extreme within the arc if it rises at one end and falls at the other.
        let (start_direction, end_direction) = (self.normal.cross(self.start), self.normal.cross(self.end));
        let mut bounds = ends;
        for (axis, [low, high]) in bounds.0.iter_mut().enumerate() {
            let extreme = || self.normal.0[(axis + 1) % 3].hypot(self.normal.0[(axis + 2) % 3]);
            if start_direction.0[axis] > 0.0 && end_direction.0[axis] < 0.0 {
                *high = high.max(extreme());
            } else if start_direction.0[axis] < 0.0 && end_direction.0[axis] > 0.0 {
                *low = low.min(-extreme());
            }
        }
        bounds
    }
}
