//! Tilings of the plane with squares and hexagons.

use std::ops::RangeInclusive;

use super::assemble::rectangle;
use super::inspect::single_precision_box;
use crate::{Coord, Envelope, Error, Result, Shape};

/// The shape of a tiling's cells. Hexagons have a flat top, and those in odd columns lie half a cell higher.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Tiling {
    Squares,
    Hexagons,
}

/// The corners of a hexagon around its centre, in units of its edge and of its height.
const HEXAGON: [(f64, f64); 7] =
    [(-1.0, 0.0), (-0.5, -0.5), (0.5, -0.5), (1.0, 0.0), (0.5, 0.5), (-0.5, 0.5), (-1.0, 0.0)];

impl Tiling {
    /// Returns one cell. `size` is the length of its edges.
    #[must_use]
    pub fn cell(self, size: f64, column: i32, row: i32, origin: Coord) -> Shape {
        let (i, j) = (f64::from(column), f64::from(row));
        match self {
            Tiling::Squares => {
                let corner = |i: f64, j: f64| Coord::xy(origin.x + size * i, origin.y + size * j);
                rectangle(corner(i, j), corner(i + 1.0, j + 1.0))
            }
            Tiling::Hexagons => {
                // The sums are exact, so that neighbours get identical corners.
                let (height, j) = (size * 3f64.sqrt(), j + 0.5 * f64::from(column & 1));
                let corner = |(x, y): (f64, f64)| {
                    Coord::xy(origin.x + size * (1.5 * i + x), origin.y + height * (j + y))
                };
                Shape::Polygon(vec![HEXAGON.into_iter().map(corner).collect()])
            }
        }
    }

    /// Returns the column and row of each cell whose box meets the bounds. `size` must be positive.
    pub fn cells(
        self,
        size: f64,
        bounds: Envelope,
    ) -> Result<impl Iterator<Item = (i32, i32)> + Send + use<>> {
        let Envelope { low, high } = single_precision_box(bounds);
        let covering = |low: f64, high: f64| numbers(low.floor(), high.floor());
        let (columns, even_rows, odd_rows) = match self {
            Tiling::Squares => {
                let rows = covering(low.y / size, high.y / size)?;
                (covering(low.x / size, high.x / size)?, rows.clone(), rows)
            }
            Tiling::Hexagons => {
                let (step, height) = (1.5 * size, size * 3f64.sqrt());
                (
                    numbers(((low.x - size) / step).ceil(), ((high.x + size) / step).floor())?,
                    covering(low.y / height + 0.5, high.y / height + 0.5)?,
                    covering(low.y / height, high.y / height)?,
                )
            }
        };
        Ok(columns.flat_map(move |column| {
            let rows = if column & 1 == 0 { even_rows.clone() } else { odd_rows.clone() };
            rows.map(move |row| (column, row))
        }))
    }
}

fn numbers(first: f64, last: f64) -> Result<RangeInclusive<i32>> {
    let fits = |number: f64| (f64::from(i32::MIN)..=f64::from(i32::MAX)).contains(&number);
    if fits(first) && fits(last) {
        Ok(first as i32..=last as i32)
    } else {
        Err(Error::limit("the cell numbers of the grid are out of range for type integer; use larger cells"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn odd_columns_of_hexagons_have_their_own_rows() {
        let bounds = Envelope { low: Coord::xy(-2.0, -2.0), high: Coord::xy(2.0, 2.0) };
        let cells: Vec<_> = Tiling::Hexagons.cells(1.0, bounds).unwrap().collect();
        assert_eq!(cells.len(), 17);
        assert_eq!(cells[..4], [(-2, -1), (-2, 0), (-2, 1), (-1, -2)]);
        assert!(Tiling::Squares.cells(1e-20, bounds).is_err());
    }
}
