//! Changes of datum by Helmert transformations, with WGS 84 in the middle.

use std::f64::consts::PI;

const RADIANS_PER_ARC_SECOND: f64 = PI / 180.0 / 3600.0;
const WORLD: [f64; 4] = [-180.0, -90.0, 180.0, 90.0];

/// A longitude and a latitude in radians and a height, or geocentric X, Y and Z.
pub(super) type Position = (f64, f64, f64);

/// A transformation to WGS 84, and the area for which it is meant.
#[derive(Debug, Clone, Copy)]
pub(super) struct Shift {
    /// West, south, east and north, in degrees.
    area: [f64; 4],
    /// Three translations in metres, three rotations of the position vector in arc seconds, and a scale in parts per million.
    helmert: [f64; 7],
}

impl Shift {
    pub(super) const NONE: Shift = Shift { area: WORLD, helmert: [0.0; 7] };

    pub(super) fn parse(record: &str) -> Option<Shift> {
        let numbers: Vec<f64> = record.split(' ').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        let (area, helmert) = numbers.split_first_chunk()?;
        Some(Shift { area: *area, helmert: helmert.try_into().ok()? })
    }

    /// Parses the value of `+towgs84`, which has three or seven numbers.
    pub(super) fn from_towgs84(value: &str) -> Option<Shift> {
        let mut numbers: Vec<f64> =
            value.split(',').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        if numbers.len() == 3 {
            numbers.resize(7, 0.0);
        }
        Some(Shift { area: WORLD, helmert: numbers.try_into().ok()? })
    }

    fn applies_at(&self, (longitude, latitude, _): Position) -> bool {
        let ([west, south, east, north], x, y) = (self.area, longitude.to_degrees(), latitude.to_degrees());
        (south..=north).contains(&y)
            && if west <= east { west <= x && x <= east } else { west <= x || x <= east }
    }

    fn rotated(&self, (x, y, z): Position, sign: f64) -> Position {
        let [rx, ry, rz] = [3, 4, 5].map(|index| self.helmert[index] * RADIANS_PER_ARC_SECOND * sign);
        (x - rz * y + ry * z, rz * x + y - rx * z, -ry * x + rx * y + z)
    }

    fn forward(&self, position: Position) -> Position {
        let ([dx, dy, dz, .., ppm], (x, y, z)) = (self.helmert, self.rotated(position, 1.0));
        let scale = 1.0 + ppm * 1e-6;
        (x * scale + dx, y * scale + dy, z * scale + dz)
    }

    fn inverse(&self, (x, y, z): Position) -> Position {
        let [dx, dy, dz, .., ppm] = self.helmert;
        let scale = 1.0 + ppm * 1e-6;
        self.rotated(((x - dx) / scale, (y - dy) / scale, (z - dz) / scale), -1.0)
    }
}

/// An ellipsoid and its position.
#[derive(Debug, Clone)]
pub(super) struct Datum {
    pub(super) major_axis: f64,
    pub(super) minor_axis: f64,
    /// The best shift comes first, and the last applies everywhere. Without any, longitudes and latitudes are taken over unchanged.
    pub(super) shifts: Vec<Shift>,
}

impl Datum {
    fn shift_at(&self, position: Position) -> Option<&Shift> {
        self.shifts.iter().find(|shift| shift.applies_at(position)).or(self.shifts.last())
    }

    /// Returns a geographic position in another datum, or `None` if it is the same there.
    pub(super) fn convert(&self, position: Position, target: &Datum) -> Option<Position> {
        let (own, other) = (self.shift_at(position)?, target.shift_at(position)?);
        // The ellipsoids of GRS 80 and WGS 84 differ by a tenth of a millimetre, and count as one.
        let has_same_axes = (self.major_axis - target.major_axis).abs() < 1e-3
            && (self.minor_axis - target.minor_axis).abs() < 1e-3;
        (own.helmert != other.helmert || !has_same_axes)
            .then(|| target.geographic(other.inverse(own.forward(self.geocentric(position)))))
    }

    fn squared_eccentricity(&self) -> f64 {
        1.0 - (self.minor_axis / self.major_axis).powi(2)
    }

    fn geocentric(&self, (longitude, latitude, height): Position) -> Position {
        let ((sine, cosine), e2) = (latitude.sin_cos(), self.squared_eccentricity());
        let normal_radius = self.major_axis / (1.0 - e2 * sine * sine).sqrt();
        let from_axis = (normal_radius + height) * cosine;
        (
            from_axis * longitude.cos(),
            from_axis * longitude.sin(),
            (normal_radius * (1.0 - e2) + height) * sine,
        )
    }

    /// Uses Bowring's formula, which is exact to a micrometre near the surface.
    fn geographic(&self, (x, y, z): Position) -> Position {
        let (a, b, e2, from_axis) =
            (self.major_axis, self.minor_axis, self.squared_eccentricity(), x.hypot(y));
        let (sine, cosine) = (z * a).atan2(from_axis * b).sin_cos();
        let latitude = (z + e2 / (1.0 - e2) * b * sine.powi(3)).atan2(from_axis - e2 * a * cosine.powi(3));
        let (sine, cosine) = latitude.sin_cos();
        (y.atan2(x), latitude, from_axis * cosine + z * sine - a * (1.0 - e2 * sine * sine).sqrt())
    }
}
