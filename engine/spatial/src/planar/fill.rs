//! Assembles polygons from overlapping rings, with `i_overlay`'s engine for 64-bit integers.

use std::collections::HashMap;

use i_overlay::core::fill_rule::FillRule;
use i_overlay::core::overlay::{ContourDirection, IntOverlayOptions, Overlay, ShapeType};
use i_overlay::core::overlay_rule::OverlayRule;
use i_overlay::core::solver::Solver;
use i_overlay::i_float::int::point::IntPoint;

use super::edges::{EdgeList, ring_winding};
use super::noding::Noded;
use super::snapping::{Grid, rounded};
use super::tree::{Bounds, Tree};
use super::validity::polygons_defect;
use super::{Operation, Rings, check_coordinate, without_repeats};
use crate::{Coord, Envelope, Error, Result, guarded};

/// The bits of the finest grid that the library can handle. Nearly every input vertex is on it.
const FINE_BITS: i32 = 60;
/// The bits of a grid whose points are all floats.
const COARSE_BITS: i32 = 52;
/// The number of vertices up to which the library is quick however often their edges cross.
const TANGLED_VERTICES_MAX: usize = 500;
/// The number of polygons that a union merges in one step.
const GROUP_POLYGONS: usize = 8;

/// Returns the grid that has this many bits for coordinates up to a magnitude.
fn grid_with_bits(bits: i32, magnitude: f64) -> Grid {
    let exponent = magnitude.max(1e-200).log2().floor() as i32 + 1;
    Grid { cells_per_unit: 2.0_f64.powi(bits - exponent) }
}

/// Two sets of closed rings, and what to make of them.
pub(super) struct Fill<'r> {
    pub(super) rings: [&'r [Vec<Coord>]; 2],
    pub(super) operation: Operation,
    pub(super) rule: FillRule,
}

impl Fill<'_> {
    /// Returns valid polygons with clockwise shells.
    pub(super) fn polygons(&self) -> Result<Vec<Rings>> {
        let magnitude = self.vertices().fold(0.0_f64, |most, at| most.max(at.x.abs()).max(at.y.abs()));
        // Rounding a new vertex to floats can move it across an edge. Then the input must move instead, by its last bit.
        match self.on_grid(grid_with_bits(FINE_BITS, magnitude), true)? {
            (polygons, is_exact) if is_exact || polygons_defect(&polygons, false).is_none() => Ok(polygons),
            _ => Ok(self.on_grid(grid_with_bits(COARSE_BITS, magnitude), false)?.0),
        }
    }

    fn vertices(&self) -> impl Iterator<Item = &Coord> {
        self.rings.into_iter().flatten().flatten()
    }

    /// Also returns whether all vertices of the result are input vertices that were on the grid already.
    fn on_grid(&self, grid: Grid, restores_input: bool) -> Result<(Vec<Rings>, bool)> {
        let cell = |at: &Coord| [at.x, at.y].map(|ordinate| rounded(ordinate * grid.cells_per_unit) as i64);
        let count = self.vertices().count();
        let shapes = guarded(count, || {
            let options = IntOverlayOptions {
                output_direction: ContourDirection::Clockwise,
                ogc: true,
                ..IntOverlayOptions::keep_all_points()
            };
            let mut overlay = Overlay::<i64>::new_custom(count, options, Solver::AUTO);
            for (rings, role) in self.rings.into_iter().zip([ShapeType::Subject, ShapeType::Clip]) {
                for ring in rings {
                    overlay
                        .add_path_iter(ring.iter().skip(1).map(cell).map(|[x, y]| IntPoint::new(x, y)), role);
                }
            }
            let rule = match self.operation {
                Operation::Intersection => OverlayRule::Intersect,
                Operation::Union => OverlayRule::Union,
                Operation::Difference => OverlayRule::Difference,
                Operation::SymmetricDifference => OverlayRule::Xor,
            };
            overlay.overlay(rule, self.rule)
        })?;
        let mut inputs = HashMap::with_capacity(count);
        for at in self.vertices() {
            sextant_resources::checkpoint();
            inputs.entry(cell(at)).or_insert(at);
        }
        let (mut is_exact, mut height) = (true, self.vertices().next().map_or(0.0, |at| at.z));
        let mut ring_of = |contour: &Vec<IntPoint<i64>>| {
            let mut ring = Vec::with_capacity(contour.len() + 1);
            for point in contour {
                sextant_resources::checkpoint();
                let own =
                    Coord::xy(point.x as f64 / grid.cells_per_unit, point.y as f64 / grid.cells_per_unit);
                let input = inputs.get(&[point.x, point.y]);
                is_exact &= input.is_some_and(|input| input.equals_2d(own));
                height = input.map_or(height, |input| input.z);
                ring.push(
                    input.filter(|_| restores_input).map_or(Coord { z: height, ..own }, |input| **input),
                );
            }
            ring.extend(ring.first().copied());
            without_repeats(&ring)
        };
        let polygons = shapes.iter().map(|shape| shape.iter().map(&mut ring_of).collect()).collect();
        Ok((polygons, is_exact))
    }
}

/// Returns the rings of polygons, turned so that the interior is on their left.
pub(super) fn oriented_rings(polygons: &[Rings]) -> Vec<Vec<Coord>> {
    let numbered = polygons.iter().flat_map(|rings| rings.iter().enumerate());
    numbered
        .map(|(number, ring)| {
            if ring_winding(ring, number == 0) > 0 {
                ring.clone()
            } else {
                ring.iter().rev().copied().collect()
            }
        })
        .collect()
}

/// The same for polygons that may be invalid. Large ones are noded here, where the number of crossings is limited.
pub(super) fn untangled_rings(polygons: &[Rings]) -> Result<Vec<Vec<Coord>>> {
    polygons.iter().flatten().flatten().try_for_each(|at| check_coordinate(*at))?;
    if polygons.iter().flatten().map(Vec::len).sum::<usize>() <= TANGLED_VERTICES_MAX {
        return Ok(oriented_rings(polygons));
    }
    let mut list = EdgeList::default();
    polygons.iter().for_each(|rings| list.add_polygon(rings));
    let [rings, _] = Noded::new(list)?.rings(usize::MAX);
    Ok(rings)
}

/// Overlays two sets of polygons. Those of one set may overlap.
pub(super) fn combine(sets: [&[Rings]; 2], operation: Operation) -> Result<Vec<Rings>> {
    let mut list = EdgeList::default();
    let [second_start, _] = sets.map(|polygons| {
        polygons.iter().for_each(|rings| list.add_polygon(rings));
        list.starts.len()
    });
    combine_noded(&Noded::new(list)?, second_start, operation)
}

/// The same for rings that are noded already. Those of the second set begin with the path `second_start`.
pub(super) fn combine_noded(noded: &Noded, second_start: usize, operation: Operation) -> Result<Vec<Rings>> {
    let rings = noded.rings(second_start);
    Fill { rings: [&rings[0], &rings[1]], operation, rule: FillRule::NonZero }.polygons()
}

/// Returns the union of polygons. Near ones are merged first, so that the edges within the result vanish before they all cross.
pub(super) fn dissolve(mut polygons: Vec<Rings>) -> Result<Vec<Rings>> {
    fn merged(polygons: &[Rings]) -> Result<Vec<Rings>> {
        if polygons.len() <= GROUP_POLYGONS {
            return combine([polygons, &[]], Operation::Union);
        }
        let mut quarters = Vec::new();
        for quarter in polygons.chunks(polygons.len().div_ceil(4)) {
            quarters.extend(merged(quarter)?);
        }
        combine([&quarters, &[]], Operation::Union)
    }
    let shells =
        polygons.iter().map(|rings| rings.first().map_or(Bounds::EMPTY, |shell| Bounds::around(shell)));
    let ordered: Vec<Rings> =
        Tree::new(shells.collect()).order().map(|position| std::mem::take(&mut polygons[position])).collect();
    merged(&ordered)
}

/// Returns the ring around a box, clockwise from its lower left corner.
pub(super) fn box_ring(Envelope { low, high }: Envelope) -> Vec<Coord> {
    [(low.x, low.y), (low.x, high.y), (high.x, high.y), (high.x, low.y), (low.x, low.y)]
        .map(|(x, y)| Coord::xy(x, y))
        .to_vec()
}

/// Returns the parts of polygons within a box, as valid polygons with integer coordinates and clockwise shells. As in
/// PostGIS, what an even number of rings surround is outside.
pub fn clip_to_grid(polygons: &[Vec<Vec<Coord>>], bounds: Envelope) -> Result<Vec<Vec<Vec<Coord>>>> {
    let (rings, frame) = (untangled_rings(polygons)?, [box_ring(bounds)]);
    let fill = Fill { rings: [&rings, &frame], operation: Operation::Intersection, rule: FillRule::EvenOdd };
    check_coordinate(bounds.low).and(check_coordinate(bounds.high))?;
    let unit = Grid { cells_per_unit: 1.0 };
    let is_far = |at: &Coord| at.x.abs().max(at.y.abs()) >= 2.0_f64.powi(COARSE_BITS);
    if !fill.vertices().any(is_far) {
        return Ok(fill.on_grid(unit, false)?.0);
    }
    // The input is too large for the grid, but its part within the box is not.
    let clipped = oriented_rings(&fill.polygons()?);
    if clipped.iter().chain(&frame).flatten().any(is_far) {
        return Err(Error::limit("the bounds of a tile are too large"));
    }
    Ok(Fill { rings: [&clipped, &frame], ..fill }.on_grid(unit, false)?.0)
}
