//! Divides edges along their great circles.

use sextant_resources::checkpoint;

use super::sphere::{Arc, Vector};
use super::{SPHERE_RADIUS, check_all_finite};
use crate::{Coord, Error, Geometry, Result, Shape, reserve_vertices};

/// Halves each edge until no piece is longer than `length_max` metres on the sphere.
pub fn segmentize(mut geometry: Geometry, length_max: f64) -> Result<Geometry> {
    if matches!(geometry.shape, Shape::Point(_) | Shape::MultiPoint(_)) || geometry.shape.is_empty() {
        return Ok(geometry);
    }
    if length_max.is_nan() || length_max <= 0.0 {
        return Err(Error::invalid("ptarray_segmentize_sphere: maximum segment length must be positive"));
    }
    check_all_finite(&geometry.shape)?;
    let angle_max = length_max / SPHERE_RADIUS;
    let mut count = 0.0;
    geometry.shape.for_each_path(&mut |path| {
        count += 1.0
            + path
                .windows(2)
                .inspect(|_| checkpoint())
                .map(|ends| halvings(ends[0], ends[1], angle_max).exp2())
                .sum::<f64>();
    });
    reserve_vertices(count)?;
    divide_shape(&mut geometry.shape, angle_max)?;
    Ok(geometry)
}

fn halvings(from: Coord, to: Coord, angle_max: f64) -> f64 {
    (Vector::of(from).angle(Vector::of(to)) / angle_max).log2().ceil().max(0.0)
}

fn divide_shape(shape: &mut Shape, angle_max: f64) -> Result<()> {
    let divide = |path: &mut Vec<Coord>| divide_path(path, angle_max).map(|divided| *path = divided);
    match shape {
        Shape::Point(_) | Shape::MultiPoint(_) => Ok(()),
        Shape::LineString(line) => divide(line),
        Shape::Polygon(paths) | Shape::MultiLineString(paths) => paths.iter_mut().try_for_each(divide),
        Shape::MultiPolygon(all) => all.iter_mut().flatten().try_for_each(divide),
        Shape::Collection(all) => all.iter_mut().try_for_each(|one| divide_shape(one, angle_max)),
    }
}

fn divide_path(path: &[Coord], angle_max: f64) -> Result<Vec<Coord>> {
    let mut divided = Vec::with_capacity(path.len());
    for ends in path.windows(2) {
        if ends[0] != ends[1] {
            let arc = Arc::new(Vector::of(ends[0]), Vector::of(ends[1]))?;
            divide_edge(
                (ends[0], arc.start),
                (ends[1], arc.end),
                halvings(ends[0], ends[1], angle_max) as u32,
                &mut divided,
            );
        }
    }
    divided.extend(path.last());
    // Repeated vertices are dropped, unless too few for a line or a ring would remain.
    let is_closed = path.first() == path.last();
    Ok(if is_closed && divided.len() < path.len().min(4) { path.to_vec() } else { divided })
}

/// Appends the start of each piece.
fn divide_edge(from: (Coord, Vector), to: (Coord, Vector), halvings: u32, out: &mut Vec<Coord>) {
    checkpoint();
    let Some(remaining) = halvings.checked_sub(1) else { return out.push(from.0) };
    let direction = (from.1 + to.1).unit();
    let Coord { x, y, .. } = direction.to_degrees();
    let middle = (Coord { x, y, ..from.0.towards(to.0, 0.5) }, direction);
    divide_edge(from, middle, remaining, out);
    divide_edge(middle, to, remaining, out);
}
