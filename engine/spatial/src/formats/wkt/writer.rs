//! Writes well-known text.

use super::keyword;
use crate::formats::number::write_numbers;
use crate::formats::write_separated;
use crate::{Coord, Dimensions, Geometry, Shape};

/// Returns the text of `ST_AsEWKT` if `is_extended`, and otherwise that of `ST_AsText`. Their default for `decimals` is 15.
#[must_use]
pub fn write(geometry: &Geometry, is_extended: bool, decimals: i32) -> String {
    let mut out =
        if is_extended && geometry.srid != 0 { format!("SRID={};", geometry.srid) } else { String::new() };
    Writer { is_extended, decimals, dimensions: geometry.dimensions }.shape(&geometry.shape, &mut out);
    out
}

struct Writer {
    is_extended: bool,
    decimals: i32,
    dimensions: Dimensions,
}

fn list<T>(items: &[T], out: &mut String, write: impl FnMut(&T, &mut String)) {
    if items.is_empty() {
        return out.push_str(if out.ends_with([' ', ',', '(']) { "EMPTY" } else { " EMPTY" });
    }
    out.push('(');
    write_separated(items, ",", out, write);
    out.push(')');
}

impl Writer {
    fn vertex(&self, at: &Coord, out: &mut String) {
        let ordinates = [at.x, at.y, if self.dimensions.has_z { at.z } else { at.m }, at.m];
        write_numbers(&ordinates[..self.dimensions.count()], ' ', self.decimals, out);
    }

    fn path(&self, path: &[Coord], out: &mut String) {
        list(path, out, |at, out| self.vertex(at, out));
    }

    fn paths(&self, paths: &[Vec<Coord>], out: &mut String) {
        list(paths, out, |path, out| self.path(path, out));
    }

    fn shape(&self, shape: &Shape, out: &mut String) {
        out.push_str(keyword(shape.kind()));
        out.push_str(match (self.is_extended, self.dimensions.has_z, self.dimensions.has_m) {
            (true, false, true) => "M",
            (false, true, true) => " ZM ",
            (false, true, false) => " Z ",
            (false, false, true) => " M ",
            _ => "",
        });
        match shape {
            Shape::Point(at) => self.path(at.as_slice(), out),
            Shape::LineString(line) => self.path(line, out),
            Shape::Polygon(paths) | Shape::MultiLineString(paths) => self.paths(paths, out),
            Shape::MultiPoint(all) => list(all, out, |at, out| match at {
                Some(at) if self.is_extended => self.vertex(at, out),
                _ => self.path(at.as_slice(), out),
            }),
            Shape::MultiPolygon(all) => list(all, out, |rings, out| self.paths(rings, out)),
            Shape::Collection(all) => list(all, out, |member, out| self.shape(member, out)),
        }
    }
}
