//! Functions that add vertices to lines and rings.

use sextant_resources::checkpoint;

use super::paths::{Role, change_paths, segments};
use crate::{Coord, Error, Kind, Result, Shape, reserve_vertices};

/// Divides each segment into equal ones that are no longer than `length_max`. Repeated vertices are removed.
pub fn segmentize(shape: &mut Shape, length_max: f64) -> Result<()> {
    if matches!(shape.kind(), Kind::Point | Kind::MultiPoint) {
        return Ok(());
    }
    if length_max <= 0.0 {
        return Err(Error::invalid(format!(
            "ST_Segmentize: invalid max_distance {length_max} (must be >= 0)"
        )));
    }
    let pieces = |start: Coord, end: Coord| (start.distance_2d(end) / length_max).ceil().max(1.0);
    let mut count = 0.0;
    shape.for_each_path(&mut |path| {
        count += 1.0 + segments(path).map(|(start, end)| pieces(start, end)).sum::<f64>()
    });
    reserve_vertices(count)?;
    change_paths(shape, &mut |path, _| {
        let mut divided: Vec<Coord> = path.first().copied().into_iter().collect();
        for (start, end) in segments(path) {
            let count = pieces(start, end);
            for step in 1..count as u32 {
                checkpoint();
                let between = |from: f64, to: f64| from + (to - from) * f64::from(step) / count;
                divided.push(Coord {
                    x: between(start.x, end.x),
                    y: between(start.y, end.y),
                    z: between(start.z, end.z),
                    m: between(start.m, end.m),
                });
            }
            if start != end || path.len() == 2 {
                divided.push(end);
            }
        }
        *path = divided;
    });
    Ok(())
}

/// Cuts corners by Chaikin's method. Lines always keep their ends, and rings do if `preserves_ends` is set.
pub fn smooth(shape: &mut Shape, iterations: i64, preserves_ends: bool) -> Result<()> {
    if matches!(shape.kind(), Kind::Point | Kind::MultiPoint) {
        return Ok(());
    }
    if !(1..=5).contains(&iterations) {
        return Err(Error::invalid("Number of iterations must be between 1 and 5 : LWGEOM_ChaikinSmoothing"));
    }
    reserve_vertices(shape.vertex_count() as f64 * f64::from(1u32 << iterations))?;
    for _ in 0..iterations {
        change_paths(shape, &mut |path, role| {
            let &[first, _, .., last] = path.as_slice() else { return };
            let mut cut: Vec<Coord> = segments(path)
                .flat_map(|(start, end)| [start.towards(end, 0.25), start.towards(end, 0.75)])
                .collect();
            if preserves_ends || role == Role::Line {
                if let [start, .., end] = cut.as_mut_slice() {
                    (*start, *end) = (first, last);
                }
            } else {
                cut.extend_from_within(..1);
            }
            *path = cut;
        });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::paths::path;
    use super::*;
    use crate::ErrorKind;

    #[test]
    fn the_size_of_a_divided_line_is_checked_first() {
        let mut line = Shape::LineString(path(&[(0, 0), (0, 0), (6, 0)]));
        assert_eq!(segmentize(&mut line, 1e-300).unwrap_err().kind, ErrorKind::Limit);
        segmentize(&mut line, 2.5).unwrap();
        assert_eq!(line, Shape::LineString(path(&[(0, 0), (2, 0), (4, 0), (6, 0)])));
    }

    #[test]
    fn a_smoothed_ring_can_keep_its_start() {
        let mut polygon = Shape::Polygon(vec![path(&[(0, 0), (8, 8), (16, 0), (0, 0)])]);
        smooth(&mut polygon, 1, true).unwrap();
        assert_eq!(polygon, Shape::Polygon(vec![path(&[(0, 0), (6, 6), (10, 6), (14, 2), (12, 0), (0, 0)])]));
    }
}
