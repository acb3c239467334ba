//! Keeps the edges that two shapes share identical while the polygons of one shape are merged.
//!
//! Merging cuts an edge in the rounded point where another polygon crosses it, which bends the edge. If the other
//! shape kept its straight copy, a collection would no longer cover its own member.

use std::collections::{HashMap, HashSet};

use sextant_resources::{checkpoint_after, reserve};

use super::Parts;
use super::edges::{Edge, EdgeIndex};
use super::noding::{CUTS_MAX, progress, too_many_cuts};
use super::segment::{Key, Meeting, crossing, segment_key};
use crate::{Coord, Result};

type Segment = (Key, Key);

/// Adds to both shapes, as vertices, the points where polygons that will be merged cross a shared edge.
pub(super) fn cut(shapes: &mut [Parts; 2], is_merged: [bool; 2]) -> Result<()> {
    if is_merged == [false; 2] {
        return Ok(());
    }
    let [own, theirs] = shapes.each_ref().map(segments);
    let shared: HashSet<Segment> = own.intersection(&theirs).copied().collect();
    if shared.is_empty() {
        return Ok(());
    }
    let (mut cuts, mut count) = (HashMap::<Segment, Vec<Coord>>::new(), 0);
    for (parts, _) in shapes.iter().zip(is_merged).filter(|(_, is_merged)| *is_merged) {
        let index = EdgeIndex::of_polygons(&parts.polygons);
        let is_too_large = index.any_meeting(&mut |i, j, how| {
            let edges = [&index.edges[i], &index.edges[j]];
            let keys = edges.map(|edge| segment_key(edge.from, edge.to));
            if how == Meeting::Cross && keys.iter().any(|key| shared.contains(key)) {
                let at = crossing(edges[0].ends(), edges[1].ends());
                reserve(2 * size_of::<Coord>());
                keys.into_iter().for_each(|key| cuts.entry(key).or_default().push(at));
                count += 2;
            }
            count > CUTS_MAX
        });
        if is_too_large {
            return Err(too_many_cuts());
        }
    }
    for parts in shapes {
        for path in parts.lines.iter_mut().chain(parts.polygons.iter_mut().flatten()) {
            *path = with_cuts(path, &cuts);
        }
    }
    Ok(())
}

fn segments(parts: &Parts) -> HashSet<Segment> {
    let mut segments = HashSet::new();
    for path in parts.lines.iter().chain(parts.polygons.iter().flatten()) {
        reserve(path.len() * size_of::<Segment>());
        checkpoint_after(size_of_val(path.as_slice()));
        segments.extend(path.windows(2).map(|ends| segment_key(ends[0], ends[1])));
    }
    segments
}

fn with_cuts(path: &[Coord], cuts: &HashMap<Segment, Vec<Coord>>) -> Vec<Coord> {
    checkpoint_after(size_of_val(path));
    let mut vertices: Vec<Coord> = path.first().copied().into_iter().collect();
    for ends in path.windows(2) {
        let edge = Edge { from: ends[0], to: ends[1], path: 0, winding: 0 };
        let mut own = cuts.get(&segment_key(edge.from, edge.to)).cloned().unwrap_or_default();
        own.sort_by(|a, b| progress(&edge, *a, *b));
        vertices.extend(own);
        vertices.push(edge.to);
    }
    vertices
}
