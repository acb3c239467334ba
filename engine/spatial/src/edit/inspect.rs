//! Properties and descriptions of shapes.

use std::fmt::Write;

use crate::{Coord, Envelope, Geometry, Part, Shape};

/// Returns 0 for points, 1 for lines and 2 for polygons, even if they are empty. A collection has the greatest of its members.
#[must_use]
pub fn dimension(shape: &Shape) -> i32 {
    match shape {
        Shape::Point(_) | Shape::MultiPoint(_) => 0,
        Shape::LineString(_) | Shape::MultiLineString(_) => 1,
        Shape::Polygon(_) | Shape::MultiPolygon(_) => 2,
        Shape::Collection(all) => all.iter().map(dimension).max().unwrap_or(0),
    }
}

/// Tells whether each line and ring ends where it starts, in X, Y and Z. A shape with an empty member is not closed.
#[must_use]
pub fn is_closed(shape: &Shape) -> bool {
    fn path_is_closed(path: &[Coord]) -> bool {
        path.first().zip(path.last()).is_some_and(|(first, last)| first.equals_2d(*last) && first.z == last.z)
    }
    fn all_are_closed(paths: &[Vec<Coord>]) -> bool {
        !paths.is_empty() && paths.iter().all(|path| path_is_closed(path))
    }
    match shape {
        Shape::Point(at) => at.is_some(),
        Shape::LineString(line) => path_is_closed(line),
        Shape::Polygon(paths) | Shape::MultiLineString(paths) => all_are_closed(paths),
        Shape::MultiPoint(all) => !all.is_empty() && all.iter().all(Option::is_some),
        Shape::MultiPolygon(all) => !all.is_empty() && all.iter().all(|rings| all_are_closed(rings)),
        Shape::Collection(all) => !all.is_empty() && all.iter().all(is_closed),
    }
}

#[must_use]
pub fn ring_count(shape: &Shape) -> usize {
    let mut count = 0;
    shape.for_each_part(&mut |part| {
        if let Part::Polygon(rings) = part {
            count += rings.len();
        }
    });
    count
}

/// Returns the number of direct members, with the empty ones. A single shape is its own member.
#[must_use]
pub fn member_count(shape: &Shape) -> usize {
    match shape {
        Shape::Point(_) | Shape::LineString(_) | Shape::Polygon(_) => 1,
        Shape::MultiPoint(all) => all.len(),
        Shape::MultiLineString(all) => all.len(),
        Shape::MultiPolygon(all) => all.len(),
        Shape::Collection(all) => all.len(),
    }
}

/// Returns a copy of one member, counted from zero.
#[must_use]
pub fn member(shape: &Shape, index: usize) -> Option<Shape> {
    match shape {
        Shape::Point(_) | Shape::LineString(_) | Shape::Polygon(_) => (index == 0).then(|| shape.clone()),
        Shape::MultiPoint(all) => all.get(index).copied().map(Shape::Point),
        Shape::MultiLineString(all) => all.get(index).cloned().map(Shape::LineString),
        Shape::MultiPolygon(all) => all.get(index).cloned().map(Shape::Polygon),
        Shape::Collection(all) => all.get(index).cloned(),
    }
}

/// Returns the first vertex of the first member, if that has one.
#[must_use]
pub fn first_vertex(shape: &Shape) -> Option<Coord> {
    match shape {
        Shape::Point(at) => *at,
        Shape::LineString(line) => line.first().copied(),
        Shape::Polygon(paths) | Shape::MultiLineString(paths) => paths.first()?.first().copied(),
        Shape::MultiPoint(all) => *all.first()?,
        Shape::MultiPolygon(all) => all.first()?.first()?.first().copied(),
        Shape::Collection(all) => first_vertex(all.first()?),
    }
}

/// Returns the smallest box around this one whose ordinates have single precision. PostGIS stores such boxes, and some of its
/// results show it.
#[must_use]
pub fn single_precision_box(envelope: Envelope) -> Envelope {
    fn down(value: f64) -> f64 {
        let near = value as f32;
        f64::from(if f64::from(near) > value { near.next_down() } else { near })
    }
    let rounded = |at: Coord, round: fn(f64) -> f64| Coord {
        x: round(at.x),
        y: round(at.y),
        z: round(at.z),
        m: round(at.m),
    };
    Envelope { low: rounded(envelope.low, down), high: rounded(envelope.high, |value| -down(-value)) }
}

/// Tells whether PostGIS stores a box with the shape. It does not for a single point or segment.
#[must_use]
pub fn has_stored_box(shape: &Shape) -> bool {
    match shape {
        Shape::Point(_) => false,
        Shape::LineString(line) => line.len() > 2,
        Shape::MultiPoint(all) if all.len() == 1 => false,
        Shape::MultiLineString(all) if all.len() == 1 => shape.vertex_count() > 2,
        _ => !shape.is_empty(),
    }
}

/// Returns the number of bytes that PostGIS reports for the geometry.
#[must_use]
pub fn memory_size(geometry: &Geometry) -> usize {
    const HEADER: usize = 8;
    fn polygon_headers(rings: &[Vec<Coord>]) -> usize {
        HEADER + (4 * rings.len()).next_multiple_of(8)
    }
    fn headers(shape: &Shape) -> usize {
        match shape {
            Shape::Point(_) | Shape::LineString(_) => HEADER,
            Shape::Polygon(rings) => polygon_headers(rings),
            Shape::MultiPoint(_) | Shape::MultiLineString(_) => HEADER + HEADER * member_count(shape),
            Shape::MultiPolygon(all) => {
                HEADER + all.iter().map(|rings| polygon_headers(rings)).sum::<usize>()
            }
            Shape::Collection(all) => HEADER + all.iter().map(headers).sum::<usize>(),
        }
    }
    // The two corners of the box have half the precision, and so take the room of one vertex.
    let vertices = geometry.shape.vertex_count() + usize::from(has_stored_box(&geometry.shape));
    HEADER + headers(&geometry.shape) + vertices * 8 * geometry.dimensions.count()
}

/// Returns the text of ST_Summary.
#[must_use]
pub fn summary(geometry: &Geometry, is_geography: bool) -> String {
    let flags = |has_box: bool| -> String {
        let all =
            [geometry.dimensions.has_z, geometry.dimensions.has_m, has_box, is_geography, geometry.srid != 0];
        "ZMBGS".chars().zip(all).filter_map(|(letter, is_set)| is_set.then_some(letter)).collect()
    };
    let mut out = String::new();
    describe(&geometry.shape, &flags(has_stored_box(&geometry.shape)), &flags(false), 0, &mut out);
    out
}

fn describe(shape: &Shape, flags: &str, member_flags: &str, indent: usize, out: &mut String) {
    sextant_resources::checkpoint();
    let ending = |count: usize| match count {
        0 => "s",
        1 => ":",
        _ => "s:",
    };
    let _ = write!(out, "{:indent$}{}[{flags}]", "", shape.kind().name());
    match shape {
        Shape::Point(_) => {}
        Shape::LineString(line) => {
            let _ = write!(out, " with {} points", line.len());
        }
        Shape::Polygon(rings) => {
            let _ = write!(out, " with {} ring{}", rings.len(), ending(rings.len()));
            for (index, ring) in rings.iter().enumerate() {
                let _ = write!(out, "\n   ring {index} has {} points", ring.len());
            }
        }
        _ => {
            let count = member_count(shape);
            let _ = write!(out, " with {count} element{}", ending(count));
            for one in (0..count).filter_map(|index| member(shape, index)) {
                out.push('\n');
                describe(&one, member_flags, member_flags, indent + 2, out);
            }
        }
    }
}
