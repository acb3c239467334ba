//! The figure of the Earth, and the geodesics between two points on it.

use std::borrow::Cow;
use std::f64::consts::{PI, TAU};
use std::sync::LazyLock;

use geographiclib_rs::{DirectGeodesic, Geodesic, InverseGeodesic, PolygonArea, Winding};
use sextant_resources::checkpoint;

use super::check_finite;
use super::sphere::Vector;
use crate::{Coord, Error, Result, reference};

const WGS84_MAJOR_AXIS: f64 = 6_378_137.0;
const WGS84_FLATTENING: f64 = 1.0 / 298.257_223_563;
/// The mean radius of WGS 84 in metres.
pub const SPHERE_RADIUS: f64 = mean_radius(WGS84_MAJOR_AXIS, WGS84_FLATTENING);

static WGS84_GEODESIC: LazyLock<Geodesic> =
    LazyLock::new(|| Geodesic::new(WGS84_MAJOR_AXIS, WGS84_FLATTENING));

const fn mean_radius(major_axis: f64, flattening: f64) -> f64 {
    (2.0 * major_axis + (major_axis - major_axis * flattening)) / 3.0
}

/// An ellipsoid of revolution, or a sphere.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Spheroid {
    major_axis: f64,
    flattening: f64,
}

impl Spheroid {
    const WGS84: Spheroid = Spheroid { major_axis: WGS84_MAJOR_AXIS, flattening: WGS84_FLATTENING };

    /// An inverse flattening of zero gives a sphere.
    pub fn new(major_axis: f64, inverse_flattening: f64) -> Result<Spheroid> {
        if !(major_axis.is_finite()
            && major_axis > 0.0
            && (inverse_flattening == 0.0 || inverse_flattening > 1.0))
        {
            return Err(Error::parameter(
                "a spheroid needs a positive radius, and an inverse flattening that is zero or greater than one",
            ));
        }
        Ok(Spheroid {
            major_axis,
            flattening: if inverse_flattening == 0.0 { 0.0 } else { 1.0 / inverse_flattening },
        })
    }

    /// Returns the spheroid of a built-in coordinate system. That of the unknown SRID is WGS 84.
    pub fn of_srid(srid: i32) -> Result<Spheroid> {
        if matches!(srid, 0 | 4326) {
            return Ok(Spheroid::WGS84);
        }
        super::check_srid(srid)?;
        let (major_axis, minor_axis) = reference::axes(srid)?.ok_or_else(|| {
            Error::unsupported(format_args!(
                "measuring on the spheroid of SRID {srid}, which is not built in,"
            ))
        })?;
        Ok(Spheroid { major_axis, flattening: (major_axis - minor_axis) / major_axis })
    }

    /// Returns the sphere with the same mean radius.
    #[must_use]
    pub fn to_sphere(self) -> Spheroid {
        Spheroid { major_axis: self.radius(), flattening: 0.0 }
    }

    pub(super) fn radius(&self) -> f64 {
        if self.flattening == 0.0 { self.major_axis } else { mean_radius(self.major_axis, self.flattening) }
    }

    /// Returns the least and the greatest angle on the sphere that a geodesic of this length can span. They follow from the radii of
    /// curvature at the poles and at the equator, with a margin for rounding.
    pub(super) fn angles_of(&self, length: f64) -> (f64, f64) {
        let (angle, ratio) = (length / self.major_axis, 1.0 - self.flattening);
        (angle * ratio * (1.0 - 1e-7), angle / (ratio * ratio) * (1.0 + 1e-7))
    }

    fn geodesic(&self) -> Cow<'static, Geodesic> {
        if *self == Spheroid::WGS84 {
            Cow::Borrowed(&WGS84_GEODESIC)
        } else {
            Cow::Owned(Geodesic::new(self.major_axis, self.flattening))
        }
    }

    /// Returns the length of the geodesic between two finite points.
    pub(super) fn distance(&self, from: Coord, to: Coord) -> f64 {
        if self.flattening == 0.0 {
            return Vector::of(from).angle(Vector::of(to)) * self.major_axis;
        }
        self.geodesic().inverse(from.y, from.x, to.y, to.x)
    }

    /// Returns the area of the smaller side of a ring of finite points.
    pub(super) fn ring_area(&self, ring: &[Coord]) -> f64 {
        let geodesic = self.geodesic();
        let mut polygon = PolygonArea::new(&geodesic, Winding::CounterClockwise);
        let Some((_, vertices)) = ring.split_last().filter(|(_, vertices)| vertices.len() >= 3) else {
            return 0.0;
        };
        for at in vertices {
            checkpoint();
            polygon.add_point(at.y, at.x);
        }
        polygon.compute(true).1.abs()
    }

    /// Returns the direction in which the geodesic leaves `from`, in radians clockwise from north. Equal points have none.
    pub fn azimuth(&self, from: Coord, to: Coord) -> Result<Option<f64>> {
        if check_finite(from)?.equals_2d(check_finite(to)?) {
            return Ok(None);
        }
        let (degrees, _, _): (f64, f64, f64) = self.geodesic().inverse(from.y, from.x, to.y, to.x);
        Ok(Some(degrees.to_radians().rem_euclid(TAU) + 0.0))
    }

    /// Returns the end of a geodesic. A negative length leads in the opposite direction.
    pub fn project(&self, from: Coord, length: f64, azimuth: f64) -> Result<Coord> {
        let from = check_finite(from)?;
        if length.is_nan() || !azimuth.is_finite() {
            return Err(Error::parameter("the distance and the azimuth must be finite"));
        }
        let length_max = PI * self.radius();
        if length.abs() > length_max {
            return Err(Error::invalid(format!(
                "Distance must not be greater than {:.5}e+07",
                length_max / 1e7
            )));
        }
        let (latitude, longitude) =
            self.geodesic().direct(from.y, from.x, azimuth.rem_euclid(TAU).to_degrees(), length);
        Ok(Coord::xy(longitude, latitude))
    }
}
