//! Cuts shapes along boxes.

use sextant_resources::checkpoint;

use super::fill::{box_ring, combine};
use super::overlay::overlay_parts;
use super::segment::side;
use super::{Operation, Parts, check_coordinate, check_coordinates, signed_area, without_m, without_repeats};
use crate::{Coord, Envelope, Error, Geometry, Kind, Result, Shape};

/// The number of halvings after which a piece is accepted as it is.
const DEPTH_MAX: usize = 50;

/// Returns what a box contains of the parts, in their own dimensions.
fn clipped(mut parts: Parts, bounds: Envelope, grid_size: f64) -> Result<Parts> {
    parts.points.retain(|at| bounds.contains_2d(Envelope { low: *at, high: *at }));
    let stretches = parts.lines.iter().flat_map(|line| clipped_line(line, bounds));
    parts.lines = stretches.map(|line| without_repeats(&line)).filter(|line| line.len() > 1).collect();
    let area = Parts { polygons: std::mem::take(&mut parts.polygons), ..Parts::default() };
    if grid_size > 0.0 {
        parts = overlay_parts([parts, Parts::default()], Operation::Union, grid_size)?;
    }
    if !area.polygons.is_empty() {
        let frame = [vec![box_ring(bounds)]];
        parts.polygons = if grid_size > 0.0 {
            let frame = Parts { polygons: frame.to_vec(), ..Parts::default() };
            overlay_parts([area, frame], Operation::Intersection, grid_size)?.polygons
        } else {
            combine([&area.polygons, &frame], Operation::Intersection)?
        };
    }
    Ok(parts)
}

/// Returns the stretches of a line within a box. Unlike an overlay, it does not cut the line where it crosses itself.
fn clipped_line(line: &[Coord], Envelope { low, high }: Envelope) -> Vec<Vec<Coord>> {
    let mut stretches: Vec<Vec<Coord>> = Vec::new();
    let mut is_open = false;
    for ends in line.windows(2) {
        checkpoint();
        let limits = [(0, low.x, 1.0), (0, high.x, -1.0), (1, low.y, 1.0), (1, high.y, -1.0)];
        let inner = limits.into_iter().try_fold([ends[0], ends[1]], |[from, to], (axis, limit, sign)| {
            let [start, end] = [from, to].map(|at| (at.ordinates()[axis] - limit) * sign);
            let cut = from.towards(to, start / (start - end));
            let cut = if axis == 0 { Coord { x: limit, ..cut } } else { Coord { y: limit, ..cut } };
            (start >= 0.0 || end >= 0.0)
                .then_some([if start < 0.0 { cut } else { from }, if end < 0.0 { cut } else { to }])
        });
        match (inner, stretches.last_mut()) {
            (Some([_, to]), Some(stretch)) if is_open => stretch.push(to),
            (Some(inner), _) => stretches.push(inner.to_vec()),
            (None, _) => {}
        }
        is_open = inner.is_some_and(|[_, to]| to.equals_2d(ends[1]));
    }
    stretches
}

/// Returns the part of a shape within a box. Points and lines on the box's edges are dropped, unless all of the shape is in the box.
pub fn clip_by_box(input: &Geometry, bounds: Envelope) -> Result<Geometry> {
    match input.shape.envelope() {
        Some(own) if bounds.contains_2d(own) => return Ok(input.clone()),
        Some(own) if bounds.intersects_2d(own) => {}
        _ => return Ok(input.with_shape(Shape::empty(input.shape.kind()))),
    }
    check_coordinates(&input.shape).and(check_coordinate(bounds.low)).and(check_coordinate(bounds.high))?;
    let mut parts = clipped(Parts::of(&input.shape), bounds, -1.0)?;
    let frame = box_ring(bounds);
    let is_on_frame =
        |path: &[Coord]| frame.windows(2).any(|edge| path.iter().all(|at| side(edge[0], edge[1], *at) == 0));
    parts.points.retain(|at| !is_on_frame(&[*at]));
    let stretches = parts.lines.iter().flat_map(|line| line.chunk_by(|a, b| !is_on_frame(&[*a, *b])));
    parts.lines = stretches.filter(|stretch| stretch.len() > 1).map(<[Coord]>::to_vec).collect();
    Ok(without_m(input, parts.into_shape(Kind::Collection)))
}

/// Cuts a shape into pieces with at most this many vertices.
pub fn subdivide(input: &Geometry, vertices_max: i64, grid_size: f64) -> Result<Vec<Geometry>> {
    if input.shape.is_empty() {
        return Ok(Vec::new());
    }
    let Some(vertices_max) = usize::try_from(vertices_max).ok().filter(|most| *most >= 5) else {
        return Err(Error::invalid(
            "lwgeom_subdivide_prec: cannot subdivide to fewer than 5 vertices per output",
        ));
    };
    check_coordinates(&input.shape)?;
    let (mut pieces, mut pending) = (Vec::new(), vec![(input.shape.clone(), 0)]);
    while let Some((shape, depth)) = pending.pop() {
        checkpoint();
        let Some(bounds) = shape.envelope() else { continue };
        if shape.kind() > Kind::MultiPoint {
            pending.extend(shape.into_members().into_iter().rev().map(|member| (member, depth)));
        } else if shape.vertex_count() <= vertices_max
            || depth > DEPTH_MAX
            || bounds.low.equals_2d(bounds.high)
        {
            pieces.push(if depth == 0 { input.with_shape(shape) } else { without_m(input, shape) });
        } else {
            let [lower, upper] = halves(&shape, bounds);
            let first = clipped(Parts::of(&shape), lower, grid_size)?;
            let mut second = clipped(Parts::of(&shape), upper, grid_size)?;
            // What lies on the cut goes to the lower half alone.
            let is_in_lower = |at: &Coord| lower.contains_2d(Envelope { low: *at, high: *at });
            second.points.retain(|at| !is_in_lower(at));
            second.lines.retain(|line| !line.iter().all(is_in_lower));
            for half in [second, first].map(|half| half.into_shape(Kind::Collection)) {
                // A coarse grid can undo the cut.
                let is_smaller = half.envelope().is_none_or(|own| !own.contains_2d(bounds));
                pending.push((half, if is_smaller { depth + 1 } else { DEPTH_MAX + 1 }));
            }
        }
    }
    Ok(pieces)
}

/// Divides a box across its longer side. A polygon is cut at a vertex near the middle, which adds fewer new ones.
fn halves(shape: &Shape, bounds: Envelope) -> [Envelope; 2] {
    let axis = usize::from(bounds.high.x - bounds.low.x <= bounds.high.y - bounds.low.y);
    let (low, high) = (bounds.low.ordinates()[axis], bounds.high.ordinates()[axis]);
    let mut cut = (low + high) / 2.0;
    if let Shape::Polygon(rings) = shape {
        // If most vertices are in holes, a cut through the largest opens it.
        let hole = rings.iter().skip(1).max_by(|a, b| signed_area(a).abs().total_cmp(&signed_area(b).abs()));
        let ring = hole.filter(|_| shape.vertex_count() >= 2 * rings[0].len()).unwrap_or(&rings[0]);
        let nearest = ring
            .iter()
            .map(|at| at.ordinates()[axis])
            .min_by(|a, b| (a - cut).abs().total_cmp(&(b - cut).abs()));
        cut = nearest.filter(|at| low < *at && *at < high).unwrap_or(cut);
    }
    let moved = |at: Coord| if axis == 0 { Coord { x: cut, ..at } } else { Coord { y: cut, ..at } };
    [Envelope { high: moved(bounds.high), ..bounds }, Envelope { low: moved(bounds.low), ..bounds }]
}
