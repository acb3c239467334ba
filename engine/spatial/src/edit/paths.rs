//! The traversal that the editing functions share.

use sextant_resources::checkpoint;

use crate::{Coord, Shape};

/// What a sequence of vertices is in its shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Line,
    Shell,
    Hole,
}

impl Role {
    /// Returns the least number of vertices of a well-formed path.
    pub(super) fn vertices_min(self) -> usize {
        if self == Role::Line { 2 } else { 4 }
    }

    pub(super) fn of_ring(index: usize) -> Role {
        if index == 0 { Role::Shell } else { Role::Hole }
    }
}

/// Visits each line and ring, at any depth.
pub(super) fn change_paths(shape: &mut Shape, change: &mut dyn FnMut(&mut Vec<Coord>, Role)) {
    let mut visit = |path: &mut Vec<Coord>, role: Role| {
        checkpoint();
        change(path, role);
    };
    match shape {
        Shape::Point(_) | Shape::MultiPoint(_) => {}
        Shape::LineString(line) => visit(line, Role::Line),
        Shape::MultiLineString(all) => all.iter_mut().for_each(|line| visit(line, Role::Line)),
        Shape::Polygon(rings) => {
            rings.iter_mut().enumerate().for_each(|(index, ring)| visit(ring, Role::of_ring(index)))
        }
        Shape::MultiPolygon(all) => {
            for (index, ring) in all.iter_mut().flat_map(|rings| rings.iter_mut().enumerate()) {
                visit(ring, Role::of_ring(index));
            }
        }
        Shape::Collection(all) => all.iter_mut().for_each(|one| change_paths(one, change)),
    }
}

/// Removes the lines and rings with too few vertices, the holes of such a shell, and all empty members.
pub(super) fn drop_collapsed(shape: &mut Shape) {
    fn drop_rings(rings: &mut Vec<Vec<Coord>>) {
        if rings.first().is_some_and(|shell| shell.len() < Role::Shell.vertices_min()) {
            rings.clear();
        }
        rings.retain(|ring| ring.len() >= Role::Hole.vertices_min());
    }
    match shape {
        Shape::LineString(line) if line.len() < Role::Line.vertices_min() => line.clear(),
        Shape::Point(_) | Shape::LineString(_) => {}
        Shape::Polygon(rings) => drop_rings(rings),
        Shape::MultiPoint(all) => all.retain(Option::is_some),
        Shape::MultiLineString(all) => all.retain(|line| line.len() >= Role::Line.vertices_min()),
        Shape::MultiPolygon(all) => {
            all.iter_mut().for_each(drop_rings);
            all.retain(|rings| !rings.is_empty());
        }
        Shape::Collection(all) => {
            all.iter_mut().for_each(drop_collapsed);
            all.retain(|one| !one.is_empty());
        }
    }
}

/// Returns the ends of each segment.
pub(super) fn segments(path: &[Coord]) -> impl Iterator<Item = (Coord, Coord)> {
    path.windows(2).map(|ends| {
        checkpoint();
        (ends[0], ends[1])
    })
}

pub(super) fn is_closed_2d(path: &[Coord]) -> bool {
    path.first().zip(path.last()).is_some_and(|(first, last)| first.equals_2d(*last))
}

pub(super) fn squared_distance(one: Coord, other: Coord) -> f64 {
    let (dx, dy) = (other.x - one.x, other.y - one.y);
    dx * dx + dy * dy
}

#[cfg(test)]
pub(super) fn path(vertices: &[(i32, i32)]) -> Vec<Coord> {
    vertices.iter().map(|&(x, y)| Coord::xy(x.into(), y.into())).collect()
}
