//! Distances between shapes.

use sextant_resources::{checkpoint, checkpoint_after};

use super::edges::EdgeIndex;
use super::predicates::start_within;
use super::segment::{Meeting, crossing, distance_to_segment, meeting, nearest_on_segment};
use super::tree::{Bounds, Goal, Tree};
use super::{Prepared, check_coordinates, vertices};
use crate::{Coord, Error, Geometry, Result, reserve_vertices};

/// Chooses a point on each of two segments.
type Choice = fn([Coord; 2], [Coord; 2]) -> [Coord; 2];

fn span([from, to]: [Coord; 2]) -> f64 {
    from.distance_2d(to)
}

fn nearest_of_segments(one: [Coord; 2], other: [Coord; 2]) -> [Coord; 2] {
    match meeting(one, other) {
        Some(Meeting::Cross) => [crossing(one, other); 2],
        Some(Meeting::Touch(at) | Meeting::Overlap(at, _)) => [at; 2],
        None => {
            let [a, b] = one.map(|at| [at, nearest_on_segment(other[0], other[1], at)]);
            let [c, d] = other.map(|at| [nearest_on_segment(one[0], one[1], at), at]);
            [b, c, d].into_iter().fold(a, |best, next| if span(next) < span(best) { next } else { best })
        }
    }
}

fn farthest_of_segments([a, b]: [Coord; 2], [c, d]: [Coord; 2]) -> [Coord; 2] {
    [[a, d], [b, c], [b, d]]
        .into_iter()
        .fold([a, c], |best, next| if span(next) > span(best) { next } else { best })
}

/// Returns the chosen points of the two edges for which they cost least.
pub(super) fn best_points(
    [one, other]: [&EdgeIndex; 2],
    choose: Choice,
    cost: fn([Coord; 2]) -> f64,
    bound: fn(&Bounds, &Bounds) -> f64,
    enough: f64,
) -> Option<[Coord; 2]> {
    let points = |i: usize, j: usize| choose(one.edges[i].ends(), other.edges[j].ends());
    let best = one.tree.best_pair(&other.tree, &Goal { bound, cost: &|i, j| cost(points(i, j)), enough });
    best.map(|best| points(best.items.0, best.items.1))
}

fn points_within(one: &Prepared, other: &Prepared, enough: f64) -> Result<Option<[Coord; 2]>> {
    match start_within(one, other).or_else(|| start_within(other, one)) {
        Some(at) => Ok(Some([at; 2])),
        None => Ok(best_points(
            [one.index()?, other.index()?],
            nearest_of_segments,
            span,
            Bounds::least_distance,
            enough,
        )),
    }
}

/// Returns the point of each shape that is nearest to the other, or `None` if one is empty.
pub fn closest_points(one: &Prepared, other: &Prepared) -> Result<Option<[Coord; 2]>> {
    points_within(one, other, 0.0)
}

pub fn distance(one: &Prepared, other: &Prepared) -> Result<Option<f64>> {
    Ok(closest_points(one, other)?.map(span))
}

pub fn is_within_distance(one: &Prepared, other: &Prepared, limit: f64) -> Result<bool> {
    Ok(points_within(one, other, limit)?.is_some_and(|points| span(points) <= limit))
}

pub fn farthest_points(one: &Prepared, other: &Prepared) -> Result<Option<[Coord; 2]>> {
    let bound = |a: &Bounds, b: &Bounds| -a.greatest_distance(b);
    let indexes = [one.index()?, other.index()?];
    Ok(best_points(indexes, farthest_of_segments, |points| -span(points), bound, f64::NEG_INFINITY))
}

/// Adds vertices to a path that divide each segment into parts of about this fraction.
fn densified(path: &[Coord], fraction: Option<f64>) -> Result<Vec<Coord>> {
    let parts = fraction.map_or(1.0, |fraction| (1.0 / fraction).round_ties_even());
    reserve_vertices(parts * path.len() as f64)?;
    let steps = path
        .windows(2)
        .flat_map(|ends| (0..parts as usize).map(|step| ends[0].towards(ends[1], step as f64 / parts)));
    Ok(steps.chain(path.last().copied()).collect())
}

fn check_fraction(function: &str, fraction: Option<f64>) -> Result<()> {
    if fraction.is_none_or(|fraction| fraction > 0.0 && fraction <= 1.0) {
        return Ok(());
    }
    Err(Error::invalid(format!("{function}: IllegalArgumentException: Fraction is not in range (0.0 - 1.0]")))
}

/// Returns the greatest distance from a vertex of one shape to the edges of the other.
pub fn hausdorff_distance(one: &Prepared, other: &Prepared, fraction: Option<f64>) -> Result<Option<f64>> {
    if one.dimension.is_none() || other.dimension.is_none() {
        return Ok(None);
    }
    check_fraction("GEOSHausdorffDistanceDensify", fraction)?;
    let mut greatest = 0.0_f64;
    for (from, to) in [(one.index()?, other.index()?), (other.index()?, one.index()?)] {
        reserve_vertices(fraction.map_or(0.0, |fraction| from.edges.len() as f64 / fraction))?;
        for edge in &from.edges {
            for at in densified(&edge.ends(), fraction)? {
                greatest = greatest.max(distance_to_edges(to, at, greatest));
            }
        }
    }
    Ok(Some(greatest))
}

fn distance_to_edges(index: &EdgeIndex, at: Coord, enough: f64) -> f64 {
    checkpoint();
    let cost = |edge: usize, _| distance_to_segment(index.edges[edge].from, index.edges[edge].to, at);
    let goal = Goal { bound: Bounds::least_distance, cost: &cost, enough };
    index.tree.best_pair(&Tree::new(vec![Bounds::between(at, at)]), &goal).map_or(0.0, |best| best.cost)
}

/// Returns the discrete Fréchet distance of the two sequences of vertices. Its time grows with the product of their lengths.
pub fn frechet_distance(one: &Geometry, other: &Geometry, fraction: Option<f64>) -> Result<Option<f64>> {
    if one.shape.is_empty() || other.shape.is_empty() {
        return Ok(None);
    }
    check_fraction("GEOSFrechetDistance", fraction)?;
    check_coordinates(&one.shape).and(check_coordinates(&other.shape))?;
    let (one, other) =
        (densified(&vertices(&one.shape), fraction)?, densified(&vertices(&other.shape), fraction)?);
    let mut row = vec![f64::INFINITY; other.len()];
    for (number, own) in one.iter().enumerate() {
        checkpoint_after(other.len() * size_of::<Coord>());
        let (mut diagonal, mut left) = (if number == 0 { 0.0 } else { f64::INFINITY }, f64::INFINITY);
        for (cell, theirs) in row.iter_mut().zip(&other) {
            left = own.distance_2d(*theirs).max(cell.min(left).min(diagonal));
            diagonal = std::mem::replace(cell, left);
        }
    }
    Ok(row.last().copied())
}
