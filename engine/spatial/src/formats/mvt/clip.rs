//! Clips lines and polygons with integer coordinates to a tile.

use sextant_resources::checkpoint;

use crate::{Coord, Envelope, Result, planar};

/// Up to this magnitude, the cross products of integer coordinates are exact in a float.
const EXACT_MAX: f64 = (1 << 24) as f64;
/// The average number of other edges with which an edge is compared before the overlay is left to decide.
const COMPARISONS_PER_EDGE: usize = 32;
/// The coordinates that a tile can encode.
const ENCODABLE: Envelope = Envelope {
    low: Coord::xy(i32::MIN as f64, i32::MIN as f64),
    high: Coord::xy(i32::MAX as f64, i32::MAX as f64),
};

type Polygon = Vec<Vec<Coord>>;

/// Returns a bit for each side of the window beyond which the vertex lies.
fn sides_passed(Envelope { low, high }: Envelope, at: Coord) -> u8 {
    u8::from(at.x < low.x)
        | u8::from(at.x > high.x) << 1
        | u8::from(at.y < low.y) << 2
        | u8::from(at.y > high.y) << 3
}

pub(super) fn contains(window: Envelope, at: Coord) -> bool {
    sides_passed(window, at) == 0
}

/// Returns the pieces of the lines in the window.
pub(super) fn lines(lines: &[Vec<Coord>], window: Envelope) -> Vec<Vec<Coord>> {
    let mut pieces: Vec<Vec<Coord>> = Vec::new();
    for line in lines {
        let mut is_continued = false;
        for (from, to) in line.iter().zip(line.iter().skip(1)) {
            checkpoint();
            let inside = clip_edge(*from, *to, window);
            match (inside, pieces.last_mut()) {
                (Some([_, end]), Some(piece)) if is_continued => piece.push(end),
                (Some(ends), _) => pieces.push(ends.to_vec()),
                (None, _) => {}
            }
            is_continued = inside.is_some() && contains(window, *to);
        }
    }
    pieces.iter_mut().for_each(|piece| piece.dedup_by(|a, b| a.equals_2d(*b)));
    pieces.retain(|piece| piece.len() > 1);
    pieces
}

/// Returns the snapped ends of the part of an edge that passes through the window's interior.
fn clip_edge(from: Coord, to: Coord, Envelope { low, high }: Envelope) -> Option<[Coord; 2]> {
    // A position on the edge is kept as a fraction, so that a crossing halfway between two cells is exact.
    let (mut enters, mut leaves) = ((0.0, 1.0), (1.0, 1.0));
    let value = |(distance, length): (f64, f64)| distance / length;
    for (start, end, low, high) in [(from.x, to.x, low.x, high.x), (from.y, to.y, low.y, high.y)] {
        if start.max(end) <= low || start.min(end) >= high {
            return None;
        }
        if start != end {
            let (near, far) = if start < end { (low, high) } else { (high, low) };
            let (near, far) = ((near - start, end - start), (far - start, end - start));
            enters = if value(near) > value(enters) { near } else { enters };
            leaves = if value(far) < value(leaves) { far } else { leaves };
        }
    }
    let snapped = |(distance, length): (f64, f64)| {
        let ordinate =
            |start: f64, end: f64| (start + (end - start) * distance / length).round_ties_even() + 0.0;
        let (x, y) =
            (ordinate(from.x, to.x).max(low.x).min(high.x), ordinate(from.y, to.y).max(low.y).min(high.y));
        Coord { x, y, ..if distance == length { to } else { from.towards(to, distance / length) } }
    };
    (value(enters) < value(leaves)).then(|| [snapped(enters), snapped(leaves)])
}

/// Returns valid polygons within the window, without Z and M. Shells have a positive area and holes a negative one.
pub(super) fn polygons(mut polygons: Vec<Polygon>, window: Option<Envelope>) -> Result<Vec<Polygon>> {
    let window = window.filter(|window| ENCODABLE.contains_2d(*window)).unwrap_or(ENCODABLE);
    polygons.retain_mut(|rings| {
        rings.iter_mut().for_each(|ring| shorten(ring, window));
        let has_shell = rings.first().is_some_and(|shell| shell.len() > 3);
        rings.retain(|ring| ring.len() > 3);
        has_shell
    });
    let is_ready = match polygons.as_slice() {
        [] => true,
        [rings] => {
            matches!(rings.as_slice(), [ring] if ring.iter().all(|at| contains(window, *at)) && is_surely_simple(ring))
        }
        _ => false,
    };
    if !is_ready {
        polygons = planar::clip_to_grid(&polygons, window)?;
    }
    for (index, ring) in polygons.iter_mut().flat_map(|rings| rings.iter_mut().enumerate()) {
        if (planar::signed_area(ring) > 0.0) != (index == 0) {
            ring.reverse();
        }
    }
    Ok(polygons)
}

/// Closes a ring, and replaces each run of vertices beyond one side of the window by its ends. That changes nothing in the window.
fn shorten(ring: &mut Vec<Coord>, window: Envelope) {
    ring.iter_mut().for_each(|at| *at = Coord::xy(at.x, at.y));
    if ring.first() != ring.last() {
        ring.extend_from_within(..1);
    }
    if ring.iter().all(|at| contains(window, *at)) {
        return;
    }
    let mut kept: Vec<Coord> = Vec::with_capacity(ring.len());
    for next in ring.iter().copied() {
        match kept.as_mut_slice() {
            [.., before, last]
                if sides_passed(window, next)
                    & sides_passed(window, *before)
                    & sides_passed(window, *last)
                    != 0 =>
            {
                *last = next;
            }
            _ => kept.push(next),
        }
    }
    *ring = kept;
}

fn cross(a: Coord, b: Coord, c: Coord) -> f64 {
    (b.x - a.x) * (c.y - a.y) - (b.y - a.y) * (c.x - a.x)
}

/// Whether a closed ring without repeated neighbours neither touches nor crosses itself. It is false if that is costly to prove.
fn is_surely_simple(ring: &[Coord]) -> bool {
    if ring.iter().any(|at| at.x.abs().max(at.y.abs()) > EXACT_MAX) {
        return false;
    }
    let count = ring.len() - 1;
    let mut edges: Vec<(i32, usize)> =
        (0..count).map(|index| (ring[index].x.min(ring[index + 1].x) as i32, index)).collect();
    edges.sort_unstable();
    let mut comparisons = 0;
    for (position, (_, index)) in edges.iter().enumerate() {
        checkpoint();
        let (a, b, next) = (ring[*index], ring[index + 1], ring[(index + 1) % count + 1]);
        if cross(a, b, next) == 0.0 && (b.x - a.x) * (next.x - b.x) + (b.y - a.y) * (next.y - b.y) <= 0.0 {
            return false;
        }
        for (_, other) in
            edges[position + 1..].iter().take_while(|(left, _)| f64::from(*left) <= a.x.max(b.x))
        {
            let (c, d, distance) = (ring[*other], ring[other + 1], index.abs_diff(*other));
            let may_meet = distance != 1
                && distance != count - 1
                && c.y.min(d.y) <= a.y.max(b.y)
                && a.y.min(b.y) <= c.y.max(d.y);
            comparisons += 1;
            if comparisons > COMPARISONS_PER_EDGE * count
                || (may_meet
                    && cross(a, b, c) * cross(a, b, d) <= 0.0
                    && cross(c, d, a) * cross(c, d, b) <= 0.0)
            {
                return false;
            }
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_simple_rings_skip_the_overlay() {
        let is_simple = |ring: &[(u8, u8)]| {
            is_surely_simple(
                &ring.iter().map(|(x, y)| Coord::xy((*x).into(), (*y).into())).collect::<Vec<_>>(),
            )
        };
        assert!(is_simple(&[(0, 0), (4, 0), (4, 4), (2, 1), (0, 4), (0, 0)]));
        assert!(!is_simple(&[(0, 0), (4, 0), (4, 4), (2, 0), (0, 4), (0, 0)]));
        assert!(!is_simple(&[(0, 0), (4, 4), (4, 0), (0, 4), (0, 0)]));
        assert!(!is_simple(&[(0, 0), (4, 0), (2, 0), (0, 0)]));
    }
}
