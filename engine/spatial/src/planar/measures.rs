//! Areas, lengths and directions.

use std::f64::consts::TAU;

use crate::{Coord, Part, Shape};

/// Returns the area within a closed ring, which is positive if the ring runs counter-clockwise.
#[must_use]
pub fn signed_area(ring: &[Coord]) -> f64 {
    // Measuring X from the first vertex keeps the products small far from the origin.
    let origin = ring.first().map_or(0.0, |first| first.x);
    ring.windows(3).fold(0.0, |sum, three| sum + (three[1].x - origin) * (three[2].y - three[0].y)) / 2.0
}

#[must_use]
pub fn area(shape: &Shape) -> f64 {
    let mut sum = 0.0;
    shape.for_each_part(&mut |part| {
        if let Part::Polygon([shell, holes @ ..]) = part {
            sum += holes.iter().fold(signed_area(shell).abs(), |rest, hole| rest - signed_area(hole).abs());
        }
    });
    sum
}

fn path_length(path: &[Coord], counts_z: bool) -> f64 {
    path.windows(2).fold(0.0, |sum, ends| {
        let (dx, dy) = (ends[1].x - ends[0].x, ends[1].y - ends[0].y);
        let dz = if counts_z { ends[1].z - ends[0].z } else { 0.0 };
        sum + (dx * dx + dy * dy + dz * dz).sqrt()
    })
}

/// Returns the length of a shape's lines.
#[must_use]
pub fn length(shape: &Shape, counts_z: bool) -> f64 {
    let mut sum = 0.0;
    shape.for_each_part(&mut |part| {
        if let Part::Line(line) = part {
            sum += path_length(line, counts_z);
        }
    });
    sum
}

/// Returns the length of a shape's rings.
#[must_use]
pub fn perimeter(shape: &Shape, counts_z: bool) -> f64 {
    let mut sum = 0.0;
    shape.for_each_part(&mut |part| {
        if let Part::Polygon(rings) = part {
            sum += rings.iter().fold(0.0, |sum, ring| sum + path_length(ring, counts_z));
        }
    });
    sum
}

/// Returns the direction in radians, clockwise from north, or `None` for equal points.
#[must_use]
pub fn azimuth(from: Coord, to: Coord) -> Option<f64> {
    (!from.equals_2d(to)).then(|| (TAU + (to.x - from.x).atan2(to.y - from.y)) % TAU)
}
