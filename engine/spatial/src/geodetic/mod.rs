//! Predicates and measures of shapes whose X and Y are a longitude and a latitude in degrees.
//!
//! Edges are great-circle arcs, and predicates work with geocentric vectors, so the poles and the date line are ordinary places.
//! Lengths and areas are those of geodesics on a [`Spheroid`].

mod local;
mod measures;
mod prepared;
mod relations;
mod segmentize;
mod sphere;
mod spheroid;
#[cfg(test)]
mod tests;
mod tree;

pub use local::{buffer, intersection};
pub use measures::{area, centroid, length};
pub use prepared::Prepared;
pub use relations::{are_points_within, covers, distance, intersects, is_within, sphere_distance};
pub use segmentize::segmentize;
pub use spheroid::{SPHERE_RADIUS, Spheroid};

use crate::{Coord, Error, Geometry, Result, Shape, reference};

/// An ordinate that passes its range by no more degrees than this is taken for a rounding error.
const RANGE_SLACK: f64 = 1e-10;

/// Moves longitudes and latitudes into their ranges. It fails if the SRID is known to have other coordinates.
pub fn normalize(geometry: &mut Geometry) -> Result<()> {
    check_srid(geometry.srid)?;
    geometry.shape.for_each_vertex_mut(&mut |at| {
        at.x = into_range(at.x, 180.0, |angle| angle);
        at.y =
            into_range(
                at.y,
                90.0,
                |angle| if angle.abs() > 90.0 { 180f64.copysign(angle) - angle } else { angle },
            );
    });
    Ok(())
}

/// `fold` receives an angle above -180 and up to 180 degrees.
fn into_range(degrees: f64, limit: f64, fold: fn(f64) -> f64) -> f64 {
    if degrees.abs() <= limit + RANGE_SLACK {
        return degrees.clamp(-limit, limit);
    }
    fold(match degrees % 360.0 {
        angle if angle > 180.0 => angle - 360.0,
        angle if angle <= -180.0 => angle + 360.0,
        angle => angle + 0.0,
    })
}

fn check_srid(srid: i32) -> Result<()> {
    if !matches!(srid, 0 | 4326) && reference::is_geographic(srid) == Some(false) {
        return Err(Error::parameter("Only lon/lat coordinate systems are supported in geography."));
    }
    Ok(())
}

fn check_finite(at: Coord) -> Result<Coord> {
    if at.x.is_finite() && at.y.is_finite() {
        Ok(at)
    } else {
        Err(Error::parameter("a longitude or a latitude is not a finite number"))
    }
}

fn check_all_finite(shape: &Shape) -> Result<()> {
    shape
        .envelope()
        .map_or(Ok(()), |envelope| check_finite(envelope.low).and(check_finite(envelope.high)).map(drop))
}
