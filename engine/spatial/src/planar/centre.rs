//! The centroid of a shape, and a point that is certainly on it.

use sextant_resources::checkpoint_after;

use super::{Parts, check_coordinates, signed_area, without_m};
use crate::{Coord, Geometry, Part, Result, Shape};

/// A weighted sum of positions.
#[derive(Default)]
struct Mass {
    x: f64,
    y: f64,
    weight: f64,
}

impl Mass {
    fn add(&mut self, x: f64, y: f64, weight: f64) {
        *self = Mass { x: self.x + x * weight, y: self.y + y * weight, weight: self.weight + weight };
    }

    /// `count` is the number of vertices whose sum each position was.
    fn centre(&self, count: f64) -> Option<Coord> {
        (self.weight != 0.0).then(|| Coord::xy(self.x / count / self.weight, self.y / count / self.weight))
    }
}

/// Returns the centre of mass of the parts with the greatest dimension that have any extent.
fn centre_of_mass(shape: &Shape) -> Option<Coord> {
    let [mut areas, mut lines, mut points]: [Mass; 3] = Default::default();
    shape.for_each_part(&mut |part| {
        let Part::Polygon(rings) = part else { return };
        let apex = rings[0][0];
        for (number, ring) in rings.iter().enumerate() {
            let sign = if (signed_area(ring) > 0.0) == (number == 0) { 1.0 } else { -1.0 };
            for (a, b) in ring.iter().zip(ring.iter().skip(1)) {
                let weight = (a.x - apex.x) * (b.y - apex.y) - (b.x - apex.x) * (a.y - apex.y);
                areas.add(apex.x + a.x + b.x, apex.y + a.y + b.y, sign * weight);
            }
        }
    });
    areas.centre(3.0).or_else(|| {
        shape.for_each_path(&mut |path| {
            path.windows(2).for_each(|ends| {
                lines.add(ends[0].x + ends[1].x, ends[0].y + ends[1].y, ends[0].distance_2d(ends[1]))
            });
            path.iter().take(1).for_each(|at| points.add(at.x, at.y, 1.0));
        });
        lines.centre(2.0).or(points.centre(1.0))
    })
}

#[must_use]
pub fn centroid(input: &Geometry) -> Geometry {
    match centre_of_mass(&input.shape) {
        None => input.with_shape(Shape::Point(None)),
        centre => input.with_flat_shape(Shape::Point(centre)),
    }
}

/// Returns the width and the middle of the widest stretch of a polygon on a horizontal line near its centre.
pub(super) fn widest_stretch(rings: &[Vec<Coord>]) -> (f64, Coord) {
    let heights = || rings.iter().flatten().map(|at| at.y);
    let (low, high) = (heights().fold(f64::INFINITY, f64::min), heights().fold(f64::NEG_INFINITY, f64::max));
    let middle = (low + high) / 2.0;
    // The line runs between the heights of two vertices, so that it passes through none.
    let below = heights().filter(|y| *y <= middle).fold(low, f64::max);
    let y = (below + heights().filter(|y| *y > middle).fold(high, f64::min)) / 2.0;
    let edges = rings.iter().flat_map(|ring| ring.iter().zip(ring.iter().skip(1)));
    let mut crossings: Vec<f64> = edges
        .filter(|(a, b)| (a.y > y) != (b.y > y))
        .map(|(a, b)| if a.x == b.x { a.x } else { a.x + (y - a.y) / ((b.y - a.y) / (b.x - a.x)) })
        .collect();
    checkpoint_after(size_of_val(&crossings[..]));
    crossings.sort_by(f64::total_cmp);
    let stretches =
        crossings.as_chunks().0.iter().map(|[from, to]| (to - from, Coord::xy((from + to) / 2.0, y)));
    stretches.fold((0.0, rings[0][0]), |best, next| if next.0 > best.0 { next } else { best })
}

/// Returns a point within a polygon, or else the vertex nearest to the centroid, preferring the inner vertices of lines.
pub fn point_on_surface(input: &Geometry) -> Result<Geometry> {
    if input.shape.is_empty() {
        return Ok(input.with_shape(Shape::Point(None)));
    }
    check_coordinates(&input.shape)?;
    let Parts { points, lines, polygons } = Parts::of(&input.shape);
    let stretches = polygons.iter().map(|rings| widest_stretch(rings));
    if let Some((_, at)) = stretches.reduce(|best, next| if next.0 > best.0 { next } else { best }) {
        return Ok(input.with_flat_shape(Shape::Point(Some(at))));
    }
    let centre = centre_of_mass(&input.shape).unwrap_or_default();
    let nearest = |candidates: &mut dyn Iterator<Item = &Coord>| {
        candidates.min_by(|a, b| a.distance_2d(centre).total_cmp(&b.distance_2d(centre))).copied()
    };
    let at = nearest(&mut lines.iter().flat_map(|line| line.get(1..line.len() - 1).unwrap_or_default()))
        .or_else(|| nearest(&mut lines.iter().flatten()))
        .or_else(|| nearest(&mut points.iter()));
    Ok(without_m(input, Shape::Point(at)))
}
