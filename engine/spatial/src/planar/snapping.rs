//! Snap rounding, which moves shapes to a grid without making edges cross.
//!
//! The cell around each vertex and each crossing is hot. Every edge is bent through the centres of the hot cells that it passes.

use sextant_resources::{checkpoint, reserve};

use super::edges::{Edge, EdgeList};
use super::noding::{Noded, progress};
use super::segment::{by_position, side};
use super::tree::{Bounds, Tree};
use super::{Parts, without_repeats};
use crate::{Coord, Result, reserve_vertices};

/// The greatest number of a cell whose corners are still floats.
const CELL_MAX: f64 = (1_u64 << 51) as f64;

/// A square grid through the origin.
#[derive(Debug, Clone, Copy)]
pub(super) struct Grid {
    pub(super) cells_per_unit: f64,
}

/// Rounds halves upwards.
pub(super) fn rounded(value: f64) -> f64 {
    if value - value.floor() >= 0.5 { value.ceil() + 0.0 } else { value.floor() + 0.0 }
}

fn centre(at: Coord) -> Coord {
    Coord { x: rounded(at.x), y: rounded(at.y), ..at }
}

fn paths(parts: &mut Parts) -> impl Iterator<Item = &mut Vec<Coord>> {
    parts.lines.iter_mut().chain(parts.polygons.iter_mut().flatten())
}

fn for_each_vertex(parts: &mut Parts, change: &mut dyn FnMut(&mut Coord)) {
    parts.points.iter_mut().for_each(&mut *change);
    paths(parts).flatten().for_each(change);
}

/// Whether an edge passes through the cell around a centre. A cell has its left and lower side, but not the other two.
fn passes(edge: &Edge, centre: Coord) -> bool {
    let Bounds { low, high } = edge.bounds();
    let (left, right, bottom, top) = (centre.x - 0.5, centre.x + 0.5, centre.y - 0.5, centre.y + 0.5);
    let sides = [(left, bottom), (left, top), (right, bottom), (right, top)]
        .map(|(x, y)| side(edge.from, edge.to, Coord::xy(x, y)));
    (low[0] < right && high[0] >= left && low[1] < top && high[1] >= bottom)
        && (sides[0] == 0 || sides.contains(&1) && sides.contains(&-1))
}

impl Grid {
    /// Returns the grid with this cell size, unless the size is not positive or is finer than the shapes' floats.
    pub(super) fn new(size: f64, shapes: &mut [Parts; 2]) -> Option<Grid> {
        let cells_per_unit = Some(1.0 / size).filter(|cells| cells.is_normal() && size > 0.0)?;
        let mut magnitude = 0.0_f64;
        for parts in shapes {
            for_each_vertex(parts, &mut |at| magnitude = magnitude.max(at.x.abs()).max(at.y.abs()));
        }
        (magnitude * cells_per_unit < CELL_MAX).then_some(Grid { cells_per_unit })
    }

    /// Rounds two shapes, and measures them in cells from now on. Lines and rings may collapse.
    pub(super) fn snap(self, shapes: &mut [Parts; 2]) -> Result<()> {
        let mut list = EdgeList::default();
        for parts in shapes.iter_mut() {
            for_each_vertex(parts, &mut |at| {
                (at.x, at.y) = (at.x * self.cells_per_unit, at.y * self.cells_per_unit)
            });
            parts.points.iter_mut().for_each(|at| *at = centre(*at));
            paths(parts).for_each(|path| list.add_path(path, 0));
        }
        let mut hot: Vec<Coord> = Noded::new(list)?.pieces.iter().flat_map(Edge::ends).map(centre).collect();
        hot.sort_by(by_position);
        let hot = without_repeats(&hot);
        let cell = |at: &Coord| Bounds { low: [at.x - 0.5, at.y - 0.5], high: [at.x + 0.5, at.y + 0.5] };
        let (tree, mut total) = (Tree::new(hot.iter().map(cell).collect()), 0);
        for path in shapes.iter_mut().flat_map(paths) {
            let mut bent: Vec<Coord> = path.iter().take(1).copied().map(centre).collect();
            for ends in path.windows(2).filter(|ends| !ends[0].equals_2d(ends[1])) {
                checkpoint();
                let (edge, start) = (Edge { from: ends[0], to: ends[1], path: 0, winding: 0 }, bent.len());
                tree.for_each(&edge.bounds(), &mut |cell| {
                    bent.extend(Some(hot[cell]).filter(|at| passes(&edge, *at)))
                });
                bent[start..].sort_by(|a, b| progress(&edge, *a, *b));
                total += bent.len() - start;
                reserve((bent.len() - start) * size_of::<Coord>());
                if total > crate::VERTICES_MAX {
                    return reserve_vertices(total as f64);
                }
            }
            *path = without_repeats(&bent);
        }
        Ok(())
    }

    /// Measures a result in the original unit again.
    pub(super) fn restore(self, parts: &mut Parts) {
        for_each_vertex(parts, &mut |at| {
            (at.x, at.y) = (at.x / self.cells_per_unit, at.y / self.cells_per_unit)
        });
    }
}
