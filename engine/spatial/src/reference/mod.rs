//! Coordinate systems, and transformations between them.
//!
//! The systems of EPSG and ESRI are built in. A change of datum uses the most accurate Helmert transformation whose area contains the
//! vertex. There are no grids, neither for datums nor for geoids.

mod datum;
mod registry;
mod system;

pub use registry::{Description, descriptions};
pub use system::System;

use self::registry::Entry;
use crate::{Coord, Error, Geometry, Result, guarded};

/// The greatest relative difference between the radii of two ellipsoids of one planet.
const SAME_BODY_TOLERANCE: f64 = 0.005;

/// Returns the authority and the code of a built-in system.
#[must_use]
pub fn authority(srid: i32) -> Option<(&'static str, i32)> {
    Entry::find(srid).map(|entry| (entry.authority, srid))
}

/// Whether a built-in system has longitudes and latitudes.
pub(crate) fn is_geographic(srid: i32) -> Option<bool> {
    Entry::find(srid).map(|entry| entry.definition.starts_with("+proj=longlat"))
}

/// Returns the semi-major and the semi-minor axis of a built-in system's ellipsoid.
pub(crate) fn axes(srid: i32) -> Result<Option<(f64, f64)>> {
    Ok(System::built_in(srid)?.map(|system| (system.datum.major_axis, system.datum.minor_axis)))
}

/// Transforms a geometry to another SRID. The result is `None` if the SRIDs differ and one of them is not built in.
pub fn transform(geometry: Geometry, to_srid: i32) -> Result<Option<Geometry>> {
    if geometry.srid == to_srid {
        return Ok(Some(geometry));
    }
    let Some((source, target)) = Entry::find(geometry.srid).zip(Entry::find(to_srid)) else {
        return Ok(None);
    };
    convert(geometry, source.system()?, target.system()?, to_srid).map(Some)
}

/// Transforms a geometry between two systems, and labels it with `srid`.
pub fn convert(mut geometry: Geometry, source: &System, target: &System, srid: i32) -> Result<Geometry> {
    if (source.datum.major_axis / target.datum.major_axis - 1.0).abs() > SAME_BODY_TOLERANCE {
        return Err(Error::invalid(
            "could not form projection: the coordinate systems belong to different celestial bodies",
        ));
    }
    let has_z = geometry.dimensions.has_z;
    guarded(geometry.shape.vertex_count(), || {
        let mut outcome = Ok(());
        geometry.shape.for_each_vertex_mut(&mut |at| {
            if outcome.is_ok() {
                outcome = convert_vertex(*at, source, target)
                    .map(|new| *at = Coord { z: if has_z { new.z } else { 0.0 }, ..new });
            }
        });
        outcome
    })??;
    Ok(Geometry { srid, ..geometry })
}

fn convert_vertex(at: Coord, source: &System, target: &System) -> Result<Coord> {
    if !(at.x.is_finite() && at.y.is_finite()) {
        return Err(system::invalid_coordinate());
    }
    let position = source.unproject((at.x, at.y, if at.z.is_finite() { at.z } else { 0.0 }))?;
    let (x, y, z) = match source.datum.convert(position, &target.datum) {
        None if source.is_degrees() && target.is_degrees() => (at.x, at.y, at.z),
        None => target.project(position)?,
        Some((x, y, height)) => {
            target.project((x, y, if source.is_geocentric() { height } else { position.2 }))?
        }
    };
    if !(x.is_finite() && y.is_finite()) {
        return Err(system::outside_domain());
    }
    // A horizontal system says nothing about heights, so they stay.
    let z = match (source.metres_per_height, target.metres_per_height) {
        _ if source.is_geocentric() || target.is_geocentric() => z,
        (Some(from), Some(to)) => at.z * (from / to),
        _ => at.z,
    };
    Ok(Coord { x, y, z, m: at.m })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Dimensions, ErrorKind, Shape};

    fn transformed(x: f64, y: f64, from: i32, to: i32) -> Result<Coord> {
        let point =
            Geometry { srid: from, dimensions: Dimensions::XY, shape: Shape::Point(Some(Coord::xy(x, y))) };
        Ok(transform(point, to)?.unwrap().shape.envelope().unwrap().low)
    }

    #[test]
    fn the_files_agree_and_are_sorted() {
        let all = descriptions();
        assert!(all.len() > 9000 && all.is_sorted_by(|a, b| a.srid < b.srid));
        assert!(all.iter().find(|one| one.srid == 32633).unwrap().wkt.contains("UTM zone 33N"));
        assert_eq!(authority(900_913), Some(("EPSG", 900_913)));
    }

    #[test]
    fn web_mercator_is_exact() {
        assert_eq!(transformed(0.0, 0.0, 4326, 3857), Ok(Coord::xy(0.0, 0.0)));
        assert_eq!(
            transformed(1.0, 52.0, 4326, 3857),
            Ok(Coord::xy(111_319.490_793_273_57, 6_800_125.454_397_307))
        );
    }

    #[test]
    fn datums_meridians_and_units_change() {
        assert!(
            transformed(1.0, 52.0, 4326, 27700).unwrap().distance_2d(Coord::xy(606_031.822_8, 237_755.863_2))
                < 1e-3
        );
        assert!(
            transformed(1.0, 52.0, 4326, 4807)
                .unwrap()
                .distance_2d(Coord::xy(-1.484_887_095, 57.777_869_709))
                < 1e-7
        );
    }

    #[test]
    fn what_is_unknown_is_refused() {
        for definition in ["+proj=wintri", "+proj=longlat +nadgrids=conus", "+proj=longlat +lon_wrap=180"] {
            assert_eq!(System::parse(definition).unwrap_err().kind, ErrorKind::Unsupported);
        }
    }
}
