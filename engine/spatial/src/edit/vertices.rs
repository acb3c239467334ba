//! Functions that move, insert or remove single vertices.

use super::paths::{change_paths, drop_collapsed};
use crate::{Coord, Dimensions, Error, Geometry, Result, Shape};

/// Returns the vertex with zero for each ordinate that the dimensions lack.
fn restricted(at: Coord, dimensions: Dimensions) -> Coord {
    Coord { z: if dimensions.has_z { at.z } else { 0.0 }, m: if dimensions.has_m { at.m } else { 0.0 }, ..at }
}

/// Replaces each vertex. Ordinates that the geometry lacks stay zero.
fn move_vertices(geometry: &mut Geometry, moved: &dyn Fn(Coord) -> Coord) {
    let dimensions = geometry.dimensions;
    geometry.shape.for_each_vertex_mut(&mut |at| *at = restricted(moved(*at), dimensions));
}

/// Gives the geometry other dimensions. New ordinates get the values `z` and `m`.
pub fn force_dimensions(geometry: &mut Geometry, dimensions: Dimensions, z: f64, m: f64) {
    let old = std::mem::replace(&mut geometry.dimensions, dimensions);
    move_vertices(geometry, &|at| Coord {
        z: if old.has_z { at.z } else { z },
        m: if old.has_m { at.m } else { m },
        ..at
    });
}

/// Applies an affine map. Each row has the factors of X, Y and Z, and an offset.
pub fn affine(geometry: &mut Geometry, rows: [[f64; 4]; 3]) {
    move_vertices(geometry, &|at| {
        let [x, y, z] = rows.map(|[a, b, c, offset]| a * at.x + b * at.y + c * at.z + offset);
        Coord { x, y, z, m: at.m }
    });
}

/// Multiplies each ordinate's distance from the origin by its factor.
pub fn scale(geometry: &mut Geometry, factors: Coord, origin: Coord) {
    move_vertices(geometry, &|at| Coord {
        x: (at.x - origin.x) * factors.x + origin.x,
        y: (at.y - origin.y) * factors.y + origin.y,
        z: (at.z - origin.z) * factors.z + origin.z,
        m: at.m * factors.m,
    });
}

/// Exchanges the two ordinates that the letters name.
pub fn swap_ordinates(geometry: &mut Geometry, names: &str) -> Result<()> {
    let &[one, other] = names.as_bytes() else {
        return Err(Error::invalid(format!(
            "Invalid ordinate specification. Need two letters from the set (x,y,z,m). Got '{names}'"
        )));
    };
    let position = |name: u8| {
        let found = b"xyzm".iter().position(|letter| letter.eq_ignore_ascii_case(&name));
        found.ok_or_else(|| {
            Error::invalid(format!("Invalid ordinate name '{}'. Expected x,y,z or m", char::from(name)))
        })
    };
    let (one, other) = (position(one)?, position(other)?);
    if !geometry.dimensions.has_m && [one, other].contains(&3) {
        return Err(Error::invalid("Geometry does not have an M ordinate"));
    }
    if !geometry.dimensions.has_z && [one, other].contains(&2) {
        return Err(Error::invalid("Geometry does not have a Z ordinate"));
    }
    move_vertices(geometry, &|at| {
        let mut ordinates = at.ordinates();
        ordinates.swap(one, other);
        let [x, y, z, m] = ordinates;
        Coord { x, y, z, m }
    });
    Ok(())
}

/// Moves longitudes from the range -180 to 180 into the range 0 to 360, and back.
pub fn shift_longitude(geometry: &mut Geometry) {
    geometry.shape.for_each_vertex_mut(&mut |at| {
        if at.x < 0.0 {
            at.x += 360.0;
        } else if at.x > 180.0 {
            at.x -= 360.0;
        }
    });
}

/// Rounds each ordinate whose cell size is positive, and removes the vertices and parts that collapse.
pub fn snap_to_grid(geometry: &mut Geometry, origin: Coord, sizes: Coord) {
    if sizes == Coord::default() || geometry.shape.is_empty() {
        return;
    }
    let snapped = |value: f64, origin: f64, size: f64| {
        if size > 0.0 { ((value - origin) / size).round_ties_even() * size + origin } else { value }
    };
    move_vertices(geometry, &|at| Coord {
        x: snapped(at.x, origin.x, sizes.x),
        y: snapped(at.y, origin.y, sizes.y),
        z: snapped(at.z, origin.z, sizes.z),
        m: snapped(at.m, origin.m, sizes.m),
    });
    change_paths(&mut geometry.shape, &mut |path, _| path.dedup());
    drop_collapsed(&mut geometry.shape);
}

fn line_argument(shape: &mut Shape) -> Result<&mut Vec<Coord>> {
    match shape {
        Shape::LineString(line) => Ok(line),
        _ => Err(Error::invalid("First argument must be a LINESTRING")),
    }
}

fn point_argument(shape: &Shape, ordinal: &str) -> Result<Coord> {
    match shape {
        Shape::Point(Some(at)) => Ok(*at),
        Shape::Point(None) => Err(Error::invalid(format!("{ordinal} argument must not be an empty POINT"))),
        _ => Err(Error::invalid(format!("{ordinal} argument must be a POINT"))),
    }
}

/// Inserts a vertex into a line before a position that counts from zero. The position -1 is the end.
pub fn add_point(geometry: &mut Geometry, point: &Shape, position: i64) -> Result<()> {
    let line = line_argument(&mut geometry.shape)?;
    let at = restricted(point_argument(point, "Second")?, geometry.dimensions);
    let index = if position == -1 { Some(line.len()) } else { usize::try_from(position).ok() };
    let index = index
        .filter(|index| *index <= line.len())
        .ok_or_else(|| Error::invalid("LWGEOM_addpoint: Invalid offset"))?;
    line.insert(index, at);
    Ok(())
}

/// Replaces a vertex of a line. A negative position counts from the end.
pub fn set_point(geometry: &mut Geometry, point: &Shape, position: i64) -> Result<()> {
    let at = restricted(point_argument(point, "Third")?, geometry.dimensions);
    let line = line_argument(&mut geometry.shape)?;
    let last = line.len().checked_sub(1).ok_or_else(|| Error::invalid("Line has no points"))?;
    let index = if position < 0 { position + line.len() as i64 } else { position };
    let vertex = usize::try_from(index).ok().and_then(|index| line.get_mut(index));
    *vertex.ok_or_else(|| Error::invalid(format!("abs(Point index) out of range (-)(0..{last})")))? = at;
    Ok(())
}

/// Removes a vertex of a line.
pub fn remove_point(geometry: &mut Geometry, position: i64) -> Result<()> {
    let line = line_argument(&mut geometry.shape)?;
    match usize::try_from(position).ok().filter(|index| *index < line.len()) {
        None if !line.is_empty() => {
            Err(Error::invalid(format!("Point index out of range (0..{})", line.len() - 1)))
        }
        Some(index) if line.len() > 2 => {
            line.remove(index);
            Ok(())
        }
        _ => Err(Error::invalid("Can't remove points from a single segment line")),
    }
}
