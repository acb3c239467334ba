//! Functions that build shapes from other shapes.

use sextant_resources::checkpoint;

use super::paths::{Role, is_closed_2d};
use crate::{Coord, Dimensions, Envelope, Error, Geometry, Kind, Result, Shape, reserve_vertices};

/// Checks the SRIDs and the size of the result. `function` is the name that PostGIS has in the message.
fn check_inputs(function: &str, all: &[Geometry]) -> Result<()> {
    let srid = all.first().map_or(0, |first| first.srid);
    if let Some(other) = all.iter().find(|one| one.srid != srid) {
        let name = other.shape.kind().name();
        return Err(Error::invalid(format!(
            "{function}: Operation on mixed SRID geometries {name} {} != {srid}",
            other.srid
        )));
    }
    reserve_vertices(all.iter().map(|one| one.shape.vertex_count() as f64).sum())
}

/// Returns 1 for M, 2 for Z, and their sum for both.
#[must_use]
pub fn zm_flag(dimensions: Dimensions) -> i16 {
    2 * i16::from(dimensions.has_z) + i16::from(dimensions.has_m)
}

/// Returns the multi-shape or collection of all geometries, or `None` if there are none.
pub fn collect(all: Vec<Geometry>) -> Result<Option<Geometry>> {
    check_inputs("LWGEOM_collect_garray", &all)?;
    let Some(&Geometry { srid, dimensions, .. }) = all.first() else { return Ok(None) };
    if let Some(other) = all.iter().find(|one| one.dimensions != dimensions) {
        let (expected, found) = (zm_flag(dimensions), zm_flag(other.dimensions));
        return Err(Error::invalid(format!(
            "lwcollection_construct: mixed dimension geometries: {expected}/{found}"
        )));
    }
    Ok(Some(Geometry {
        srid,
        dimensions,
        shape: Shape::collect(all.into_iter().map(|one| one.shape).collect()),
    }))
}

/// Returns the line through all points, multipoints and lines, or `None` if there are none. Other types are skipped.
pub fn make_line(mut all: Vec<Geometry>) -> Result<Option<Geometry>> {
    all.retain(|one| matches!(one.shape.kind(), Kind::Point | Kind::MultiPoint | Kind::LineString));
    check_inputs("LWGEOM_makeline_garray", &all)?;
    let Some(srid) = all.first().map(|first| first.srid) else { return Ok(None) };
    let dimensions = Dimensions {
        has_z: all.iter().any(|one| one.dimensions.has_z),
        has_m: all.iter().any(|one| one.dimensions.has_m),
    };
    let mut vertices: Vec<Coord> = Vec::new();
    for one in all {
        checkpoint();
        match one.shape {
            Shape::LineString(line) if !line.is_empty() => {
                if one.dimensions != dimensions {
                    return Err(Error::invalid(
                        "ptarray_append_ptarray: appending mixed dimensionality is not allowed",
                    ));
                }
                let is_joined =
                    vertices.last().zip(line.first()).is_some_and(|(end, start)| end.equals_2d(*start));
                vertices.extend(line.into_iter().skip(usize::from(is_joined)));
            }
            points => points.for_each_path(&mut |path| vertices.extend_from_slice(path)),
        }
    }
    Ok(Some(Geometry { srid, dimensions, shape: Shape::LineString(vertices) }))
}

/// Returns the polygon with these closed lines as its rings.
pub fn make_polygon(shell: Geometry, holes: Vec<Geometry>) -> Result<Geometry> {
    let Geometry { srid, dimensions, .. } = shell;
    let mut rings = Vec::with_capacity(1 + holes.len());
    for (index, one) in std::iter::once(shell).chain(holes).enumerate() {
        checkpoint();
        let Shape::LineString(ring) = one.shape else {
            let subject =
                index.checked_sub(1).map_or_else(|| "Shell".to_owned(), |hole| format!("Hole {hole}"));
            return Err(Error::invalid(format!("{subject} is not a line")));
        };
        let subject = if index == 0 { "shell" } else { "holes" };
        if one.srid != srid {
            return Err(Error::invalid("lwpoly_from_lwlines: mixed SRIDs in input lines"));
        }
        if ring.len() < Role::Shell.vertices_min() {
            return Err(Error::invalid(format!(
                "lwpoly_from_lwlines: {subject} must have at least 4 points"
            )));
        }
        if !is_closed_2d(&ring) {
            return Err(Error::invalid(format!("lwpoly_from_lwlines: {subject} must be closed")));
        }
        if one.dimensions != dimensions {
            return Err(Error::invalid("lwpoly_construct: mixed dimensioned rings"));
        }
        rings.push(ring);
    }
    Ok(Geometry { srid, dimensions, shape: Shape::Polygon(rings) })
}

/// Returns the polygon with these opposite corners, even if it has no area.
#[must_use]
pub fn rectangle(from: Coord, to: Coord) -> Shape {
    let corners = [(from.x, from.y), (from.x, to.y), (to.x, to.y), (to.x, from.y), (from.x, from.y)];
    Shape::Polygon(vec![corners.into_iter().map(|(x, y)| Coord::xy(x, y)).collect()])
}

/// Returns a box in X and Y as a polygon, or as a point or line if it has no area.
#[must_use]
pub fn envelope_shape(envelope: Envelope) -> Shape {
    let (low, high) =
        (Coord::xy(envelope.low.x, envelope.low.y), Coord::xy(envelope.high.x, envelope.high.y));
    match (low.x == high.x, low.y == high.y) {
        (true, true) => Shape::Point(Some(low)),
        (false, false) => rectangle(low, high),
        _ => Shape::LineString(vec![low, high]),
    }
}
