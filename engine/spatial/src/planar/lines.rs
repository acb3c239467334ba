//! Joins lines at their ends, and cuts them where they meet.

use std::collections::{HashMap, HashSet};

use sextant_resources::checkpoint;

use super::edges::{Edge, EdgeList};
use super::noding::Noded;
use super::segment::{Key, by_position, key, segment_key};
use super::{Parts, check_coordinates, dimension, without_m, without_repeats};
use crate::{Coord, Error, Geometry, Kind, Result, Shape};

/// Joins lines wherever exactly two of them end, except at `stops`. `is_directed` joins only an end to a start.
pub(super) fn merged(lines: &[Vec<Coord>], is_directed: bool, stops: &HashSet<Key>) -> Vec<Vec<Coord>> {
    let lines: Vec<Vec<Coord>> =
        lines.iter().map(|line| without_repeats(line)).filter(|line| line.len() > 1).collect();
    // The ends of line n have the numbers 2n and 2n + 1.
    let ends: Vec<Coord> = lines.iter().flat_map(|line| [line[0], line[line.len() - 1]]).collect();
    let mut ends_at: HashMap<Key, Vec<usize>> = HashMap::new();
    ends.iter().enumerate().for_each(|(end, at)| ends_at.entry(key(*at)).or_default().push(end));
    let partner = |end: usize| match ends_at.get(&key(ends[end]))?[..] {
        [a, b] if !(stops.contains(&key(ends[end])) || is_directed && a % 2 == b % 2) => Some(a + b - end),
        _ => None,
    };
    let mut starts: Vec<usize> = (0..ends.len()).filter(|end| !is_directed || end % 2 == 0).collect();
    starts.sort_by(|a, b| by_position(&ends[*a], &ends[*b]));
    // What remains after the open chains are loops.
    starts.sort_by_cached_key(|end| partner(*end).is_some());
    let (mut is_used, mut result) = (vec![false; lines.len()], Vec::new());
    for start in starts {
        let (mut chain, mut next, mut forward_lead) = (vec![ends[start]], Some(start), 0_i64);
        while let Some(end) = next.filter(|end| !is_used[end / 2]) {
            checkpoint();
            is_used[end / 2] = true;
            if end % 2 == 0 {
                chain.extend(lines[end / 2].iter().skip(1));
            } else {
                chain.extend(lines[end / 2].iter().rev().skip(1));
            }
            forward_lead += if end % 2 == 0 { 1 } else { -1 };
            next = partner(end ^ 1);
        }
        if forward_lead < 0 {
            chain.reverse();
        }
        if chain.len() > 1 {
            result.push(chain);
        }
    }
    result
}

fn lineal(input: &Geometry, lines: Vec<Vec<Coord>>) -> Geometry {
    without_m(input, Parts { lines, ..Parts::default() }.into_shape(Kind::Collection))
}

pub fn merge_lines(input: &Geometry, is_directed: bool) -> Result<Geometry> {
    if input.shape.is_empty() {
        return Ok(input.clone());
    }
    check_coordinates(&input.shape)?;
    Ok(lineal(input, merged(&Parts::of(&input.shape).lines, is_directed, &HashSet::new())))
}

/// Cuts paths where they meet, and keeps each stretch once.
fn distinct_pieces(paths: &[Vec<Coord>]) -> Result<Vec<Edge>> {
    let mut list = EdgeList::default();
    paths.iter().for_each(|path| list.add_path(path, 0));
    let (mut pieces, mut seen) = (Noded::new(list)?.pieces, HashSet::new());
    pieces.retain(|piece| seen.insert(segment_key(piece.from, piece.to)));
    Ok(pieces)
}

/// Returns the distinct segments of the paths. A rounded crossing can cause new ones, so noding is repeated a few times.
pub(super) fn fully_noded(paths: &[Vec<Coord>]) -> Result<Vec<Vec<Coord>>> {
    const ROUNDS_MAX: usize = 5;
    let segments = |paths: &[Vec<Coord>]| -> Result<Vec<Vec<Coord>>> {
        Ok(distinct_pieces(paths)?.iter().map(|piece| piece.ends().to_vec()).collect())
    };
    let mut pieces = segments(paths)?;
    for _ in 1..ROUNDS_MAX {
        let finer = segments(&pieces)?;
        if finer == pieces {
            break;
        }
        pieces = finer;
    }
    Ok(pieces)
}

/// Returns the fewest lines that meet only in their ends, and still end wherever the input's lines do.
pub fn node_lines(input: &Geometry) -> Result<Geometry> {
    let is_lineal = matches!(input.shape, Shape::LineString(_) | Shape::MultiLineString(_));
    if !is_lineal && dimension(&input.shape) != Some(1) {
        return Err(Error::invalid("Noding geometries of dimension != 1 is unsupported"));
    }
    check_coordinates(&input.shape)?;
    let lines = Parts::of(&input.shape).lines;
    let stops = lines
        .iter()
        .flat_map(|line| line.first().into_iter().chain(line.last()))
        .map(|at| key(*at))
        .collect();
    let pieces: Vec<_> = distinct_pieces(&lines)?.iter().map(|piece| piece.ends().to_vec()).collect();
    Ok(lineal(input, merged(&pieces, false, &stops)))
}
