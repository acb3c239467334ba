//! Linear referencing: positions on a line by the fraction of its length in the plane, or by M.

use sextant_resources::checkpoint;

use super::paths::{segments, squared_distance};
use crate::{Coord, Error, Geometry, Kind, Result, Shape, reserve_vertices};

fn length(line: &[Coord]) -> f64 {
    segments(line).map(|(start, end)| start.distance_2d(end)).sum()
}

fn check_fraction(fraction: f64, ordinal: &str) -> Result<()> {
    if (0.0..=1.0).contains(&fraction) {
        return Ok(());
    }
    Err(Error::invalid(format!("line_interpolate_point: {ordinal} arg isn't within [0,1]")))
}

/// Returns the point at a fraction of a line, or if `repeats` is set, those at all multiples of the fraction.
pub fn interpolate_points(shape: &Shape, fraction: f64, repeats: bool) -> Result<Shape> {
    check_fraction(fraction, "2nd")?;
    let Shape::LineString(line) = shape else {
        return Err(Error::invalid("line_interpolate_point: 1st arg isn't a line"));
    };
    if line.is_empty() || fraction == 0.0 {
        return Ok(Shape::Point(line.first().copied()));
    }
    if fraction == 1.0 {
        return Ok(Shape::Point(line.last().copied()));
    }
    let count = if repeats { (1.0 / fraction).floor() } else { 1.0 };
    reserve_vertices(count)?;
    let (count, total) = (count as usize, length(line));
    let mut points = Vec::with_capacity(count);
    let (mut wanted, mut passed) = (fraction, 0.0);
    for (start, end) in segments(line) {
        let share = start.distance_2d(end) / total;
        while points.len() < count && wanted < passed + share {
            checkpoint();
            points.push(Some(start.towards(end, (wanted - passed) / share)));
            wanted += fraction;
        }
        passed += share;
    }
    if points.len() < count {
        points.push(line.last().copied());
    }
    Ok(if let [only] = points[..] { Shape::Point(only) } else { Shape::MultiPoint(points) })
}

/// Returns the first point of a line that is nearest to `target`, after its fraction of the length. An empty line has none.
#[must_use]
pub fn locate_point(line: &[Coord], target: Coord) -> Option<(f64, Coord)> {
    let (mut nearest, mut nearest_along, mut least) = (*line.first()?, 0.0, f64::INFINITY);
    let mut passed = 0.0;
    for (start, end) in segments(line) {
        let along = ((target.x - start.x) * (end.x - start.x) + (target.y - start.y) * (end.y - start.y))
            / squared_distance(start, end);
        let foot = match along {
            1.0.. => end,
            0.0.. => start.towards(end, along),
            _ => start,
        };
        let distance = squared_distance(foot, target);
        if distance < least {
            (nearest, nearest_along, least) = (foot, passed + start.distance_2d(foot), distance);
        }
        passed += start.distance_2d(end);
    }
    // PostGIS places the point at the end of a single segment without length.
    let fraction = if passed == 0.0 { f64::from(u8::from(line.len() == 2)) } else { nearest_along / passed };
    Some((fraction, nearest))
}

/// Returns the part of a line or multiline between two fractions of its length, or `None` if it is empty.
pub fn substring(shape: &Shape, from: f64, to: f64) -> Result<Option<Shape>> {
    check_fraction(from, "2nd")?;
    check_fraction(to, "3rd")?;
    if from > to {
        return Err(Error::invalid("2nd arg must be smaller then 3rd arg"));
    }
    let lines = match shape {
        Shape::LineString(line) => std::slice::from_ref(line),
        Shape::MultiLineString(lines) => lines.as_slice(),
        _ => return Err(Error::invalid("line_substring: 1st arg isn't a line")),
    };
    if shape.is_empty() {
        return Ok(None);
    }
    // The sum has the order of the walk below, so that the fraction 1 reaches the last vertex exactly.
    let total: f64 =
        lines.iter().flat_map(|line| segments(line)).map(|(start, end)| start.distance_2d(end)).sum();
    let mut passed = 0.0;
    let mut parts: Vec<Shape> =
        lines.iter().filter_map(|line| part_between(line, from * total, to * total, &mut passed)).collect();
    Ok(if shape.kind() == Kind::LineString {
        parts.pop()
    } else if parts.iter().any(|part| part.kind() == Kind::Point) {
        Some(Shape::Collection(parts))
    } else {
        Some(Shape::collect(parts))
    })
}

/// Returns the line or point between two distances. `passed` is the distance at the line's start, and becomes that at its end.
fn part_between(line: &[Coord], from: f64, to: f64, passed: &mut f64) -> Option<Shape> {
    let (mut part, mut is_complete) = (Vec::<Coord>::new(), false);
    for (start, end) in segments(line) {
        let (before, length) = (*passed, start.distance_2d(end));
        *passed += length;
        let after = *passed;
        if is_complete || after < from || before > to || (length == 0.0 && part.is_empty()) {
            continue;
        }
        is_complete = after >= to;
        let at = |distance: f64| {
            if distance >= after { end } else { start.towards(end, (distance - before) / length) }
        };
        part.push(if from <= before { start } else { at(from) });
        part.push(at(to));
    }
    part.dedup();
    match part[..] {
        // The line is outside the range, or it has no length.
        [] => line.first().filter(|_| (from..=to).contains(&*passed)).map(|at| Shape::Point(Some(*at))),
        [only] => Some(Shape::Point(Some(only))),
        _ => Some(Shape::LineString(part)),
    }
}

/// Gives a line or multiline measures that grow with its length from `first` to `last`.
pub fn add_measure(geometry: &mut Geometry, first: f64, last: f64) -> Result<()> {
    match &mut geometry.shape {
        Shape::LineString(line) => measure_line(line, first, last),
        Shape::MultiLineString(lines) => {
            let total: f64 = lines.iter().map(|line| length(line)).sum();
            let measure = |distance: f64| first + (last - first) * distance / total;
            let mut passed = 0.0;
            for line in lines {
                let before = passed;
                passed += length(line);
                measure_line(line, measure(before), measure(passed));
            }
        }
        _ => return Err(Error::invalid("Only LINESTRING and MULTILINESTRING are supported")),
    }
    geometry.dimensions.has_m = true;
    Ok(())
}

fn measure_line(line: &mut [Coord], first: f64, last: f64) {
    let Some(mut previous) = line.first().copied() else { return };
    let (total, steps) = (length(line), (line.len() - 1).max(1) as f64);
    let mut passed = 0.0;
    for (index, at) in line.iter_mut().enumerate() {
        passed += previous.distance_2d(*at);
        previous = *at;
        at.m = first
            + if total > 0.0 {
                (last - first) * passed / total
            } else {
                (last - first) * index as f64 / steps
            };
    }
}

/// Returns the points that have this measure. Those of lines are moved to the left by `offset`.
pub fn locate_along(geometry: &Geometry, measure: f64, offset: f64) -> Result<Shape> {
    if !geometry.dimensions.has_m {
        return Err(Error::invalid("Input geometry does not have a measure dimension"));
    }
    let kind = geometry.shape.kind();
    if matches!(kind, Kind::Polygon | Kind::MultiPolygon | Kind::Collection) {
        return Err(Error::invalid(format!(
            "Only linear geometries are supported, {} provided.",
            kind.name()
        )));
    }
    let mut points = Vec::new();
    geometry.shape.for_each_path(&mut |path| {
        let mut found: Vec<Coord> = match path {
            [only] if only.m == measure => vec![*only],
            _ => segments(path)
                .filter_map(|(start, end)| point_with_measure(start, end, measure, offset))
                .collect(),
        };
        found.dedup();
        points.extend(found.into_iter().map(Some));
    });
    Ok(Shape::MultiPoint(points))
}

fn point_with_measure(start: Coord, end: Coord, measure: f64, offset: f64) -> Option<Coord> {
    if !(start.m.min(end.m)..=start.m.max(end.m)).contains(&measure) {
        return None;
    }
    let fraction = if start.m == end.m { 0.5 } else { (measure - start.m) / (end.m - start.m) };
    let mut at = Coord { m: measure, ..start.towards(end, fraction) };
    if offset != 0.0 && start != end {
        let (sine, cosine) = (end.y - start.y).atan2(end.x - start.x).sin_cos();
        at.x -= sine * offset;
        at.y += cosine * offset;
    }
    Some(at)
}

#[cfg(test)]
mod tests {
    use super::super::paths::path;
    use super::*;

    #[test]
    fn a_line_that_a_substring_only_touches_gives_a_point() {
        let lines = Shape::MultiLineString(vec![path(&[(0, 0), (1, 0)]), path(&[(2, 0), (3, 0)])]);
        let parts = vec![Shape::Point(Some(Coord::xy(1.0, 0.0))), Shape::LineString(path(&[(2, 0), (3, 0)]))];
        assert_eq!(substring(&lines, 0.5, 1.0), Ok(Some(Shape::Collection(parts))));
    }

    #[test]
    fn a_located_point_is_interpolated_again() {
        let line = path(&[(0, 0), (4, 0), (4, 0), (4, 4)]);
        assert_eq!(locate_point(&line, Coord::xy(9.0, 2.0)), Some((0.75, Coord::xy(4.0, 2.0))));
        assert_eq!(
            interpolate_points(&Shape::LineString(line), 0.75, false),
            Ok(Shape::Point(Some(Coord::xy(4.0, 2.0))))
        );
    }
}
