//! Buffers and intersections, which are computed in a projection that suits the place and the size of the shapes.

use super::Prepared;
use super::sphere::{Bounds, Vector};
use crate::reference::{self, System};
use crate::{Coord, Geometry, Result, planar};

const WGS84: i32 = 4326;

/// Returns the area within `radius` metres of a shape, in WGS 84. `options` are those of [`planar::buffer`].
pub fn buffer(geometry: &Geometry, radius: f64, options: &str) -> Result<Geometry> {
    let plane = projection_for(&[geometry])?;
    unprojected(planar::buffer(&projected(geometry, &plane)?, radius, options)?, &plane)
}

/// Returns the common part of two shapes, in WGS 84.
pub fn intersection(one: &Geometry, other: &Geometry) -> Result<Geometry> {
    let plane = projection_for(&[one, other])?;
    unprojected(planar::intersection(&projected(one, &plane)?, &projected(other, &plane)?)?, &plane)
}

fn projected(geometry: &Geometry, plane: &System) -> Result<Geometry> {
    let srid = if geometry.srid == 0 { WGS84 } else { geometry.srid };
    reference::convert(geometry.clone(), System::required(srid)?, plane, 0)
}

fn unprojected(geometry: Geometry, plane: &System) -> Result<Geometry> {
    reference::convert(geometry, plane, System::required(WGS84)?, WGS84)
}

fn projection_for(geometries: &[&Geometry]) -> Result<System> {
    let mut all: Option<Bounds> = None;
    for geometry in geometries {
        all = all.into_iter().chain(Prepared::new(geometry)?.tight_bounds()).reduce(Bounds::union);
    }
    System::parse(&format!("{} +datum=WGS84", all.map_or_else(|| "+proj=merc".to_owned(), projection_around)))
}

/// Chooses among the same zones as PostGIS, so that results have the same vertices.
fn projection_around(Bounds([xs, ys, zs]): Bounds) -> String {
    let corners =
        [0, 1, 2, 3, 4, 5, 6, 7].map(|n: usize| Vector([xs[n & 1], ys[n >> 1 & 1], zs[n >> 2]]).unit());
    let Coord { x: longitude, y: latitude, .. } =
        corners.into_iter().fold(Vector::default(), |sum, one| sum + one).to_degrees();
    let spread = |between: &dyn Fn(Vector, Vector) -> f64| {
        corners.iter().flat_map(|a| corners.iter().map(|b| between(*a, *b))).fold(0.0, f64::max)
    };
    let level = |Vector([x, y, _])| Vector([x, y, 0.0]).unit();
    let width = spread(&|a, b| level(a).angle(level(b)).to_degrees());
    let height = spread(&|a, b| a.to_degrees().y - b.to_degrees().y);
    let middle_of_zone = |degrees: f64, size: f64| ((degrees / size).floor() + 0.5) * size;
    if latitude.abs() > 70.0 && height < 45.0 {
        return if latitude > 0.0 { "+proj=laea +lat_0=90 +lon_0=-40" } else { "+proj=laea +lat_0=-90" }
            .to_owned();
    }
    if width < 6.0 {
        let zone = ((longitude + 180.0) / 6.0).floor().min(59.0) + 1.0;
        return format!("+proj=utm +zone={zone}{}", if latitude < 0.0 { " +south" } else { "" });
    }
    let band = middle_of_zone(latitude, 30.0);
    let zone_width = match band.abs() {
        ..30.0 => 30.0,
        30.0..60.0 => 45.0,
        _ => 90.0,
    };
    if height < 25.0 && width < zone_width {
        return format!("+proj=laea +lat_0={band} +lon_0={}", middle_of_zone(longitude, zone_width));
    }
    // The central meridian only moves the plane sideways. This one keeps the cut away from a shape that crosses the date line.
    format!(
        "+proj=merc +lon_0={}",
        if width < 180.0 && xs[0] < 0.0 && ys[0] < 0.0 && ys[1] > 0.0 && longitude.abs() > 90.0 {
            180
        } else {
            0
        }
    )
}
