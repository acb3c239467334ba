//! Lengths, areas and centroids on the spheroid.

use sextant_resources::checkpoint;

use super::sphere::Vector;
use super::{Spheroid, check_all_finite};
use crate::{Coord, Error, Geometry, Kind, Part, Result, Shape};

/// Returns the length of all lines and rings. A difference in Z counts as a height.
pub fn length(geometry: &Geometry, spheroid: &Spheroid) -> Result<f64> {
    check_all_finite(&geometry.shape)?;
    let mut total = 0.0;
    geometry.shape.for_each_path(&mut |path| {
        for ends in path.windows(2) {
            checkpoint();
            total += spheroid.distance(ends[0], ends[1]).hypot(ends[1].z - ends[0].z);
        }
    });
    Ok(total)
}

pub fn area(geometry: &Geometry, spheroid: &Spheroid) -> Result<f64> {
    check_all_finite(&geometry.shape)?;
    let mut total = 0.0;
    geometry.shape.for_each_part(&mut |part| {
        if let Part::Polygon([shell, holes @ ..]) = part {
            total +=
                holes.iter().fold(spheroid.ring_area(shell), |rest, hole| rest - spheroid.ring_area(hole));
        }
    });
    Ok(total)
}

/// Returns the weighted mean of the points, of the ends of edges, or of triangles. As in PostGIS, the triangles join each edge to the
/// first vertex of the first polygon, and all count as positive. The result is therefore the true centroid only of a convex polygon.
pub fn centroid(geometry: &Geometry, spheroid: &Spheroid) -> Result<Geometry> {
    match geometry.shape.kind() {
        _ if geometry.shape.is_empty() => return Ok(geometry.with_flat_shape(Shape::empty(Kind::Collection))),
        Kind::Point => return Ok(geometry.clone()),
        Kind::Collection => return Err(Error::invalid("ST_Centroid(geography) unhandled geography type")),
        _ => check_all_finite(&geometry.shape)?,
    }
    let (mut sum, mut first) = (Vector::default(), None::<Coord>);
    let is_areal = matches!(geometry.shape.kind(), Kind::Polygon | Kind::MultiPolygon);
    let is_puntal = geometry.shape.kind() == Kind::MultiPoint;
    geometry.shape.for_each_path(&mut |path| {
        checkpoint();
        let Some(start) = path.first() else { return };
        let apex = *first.get_or_insert(*start);
        if is_puntal {
            sum = sum + Vector::of(*start);
        }
        for ends in path.windows(2) {
            checkpoint();
            let both = Vector::of(ends[0]) + Vector::of(ends[1]);
            sum = sum
                + if is_areal {
                    (both + Vector::of(apex)).unit() * spheroid.ring_area(&[ends[0], ends[1], apex, ends[0]])
                } else {
                    both * spheroid.distance(ends[0], ends[1])
                };
        }
    });
    // A shape without length or area has no weight.
    let centre = if sum == Vector::default() { first } else { Some(sum.to_degrees()) };
    Ok(geometry.with_flat_shape(Shape::Point(centre)))
}
