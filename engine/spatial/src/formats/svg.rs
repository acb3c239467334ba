//! Writes the attributes of SVG circles and the data of SVG paths. The Y axis of SVG points down.

use super::number::write_numbers;
use super::{write_number, write_separated};
use crate::{Coord, Error, Geometry, Result, Shape};

/// Returns the text of `ST_AsSVG`. With `is_relative`, each vertex of a path is an offset from the one before it.
pub fn write(geometry: &Geometry, is_relative: bool, decimals: i32) -> Result<String> {
    let mut out = String::new();
    if geometry.shape.is_empty() {
        return Ok(out);
    }
    if geometry.shape.nesting() > 1 {
        return Err(Error::invalid("assvg_geom_size: 'GeometryCollection' geometry type not supported."));
    }
    Writer { is_relative, decimals: decimals.max(0) }.shape(&geometry.shape, &mut out);
    Ok(out)
}

struct Writer {
    is_relative: bool,
    decimals: i32,
}

impl Writer {
    fn point(&self, at: &Option<Coord>, out: &mut String) {
        let Some(at) = at else { return };
        out.push_str(if self.is_relative { "x=\"" } else { "cx=\"" });
        write_number(at.x, self.decimals, out);
        out.push_str(if self.is_relative { "\" y=\"" } else { "\" cy=\"" });
        write_number(-at.y, self.decimals, out);
        out.push('"');
    }

    fn path(&self, path: &[Coord], out: &mut String) {
        // Offsets are taken between rounded vertices, so that their errors do not add up.
        let scale = 10_f64.powf(self.decimals.into());
        let rounded = |value: f64| (value * scale).round() / scale;
        let mut pen = Coord::default();
        out.push_str("M ");
        for (index, at) in path.iter().enumerate() {
            sextant_resources::checkpoint();
            out.push_str(match index {
                0 => "",
                1 if self.is_relative => " l ",
                1 => " L ",
                _ => " ",
            });
            let step =
                if self.is_relative { Coord::xy(rounded(at.x) - pen.x, rounded(at.y) - pen.y) } else { *at };
            pen = Coord::xy(pen.x + step.x, pen.y + step.y);
            write_numbers(&[step.x, -step.y], ' ', self.decimals, out);
        }
    }

    fn polygon(&self, rings: &[Vec<Coord>], out: &mut String) {
        write_separated(rings, " ", out, |ring, out| {
            self.path(ring.split_last().map_or(&[], |(_, open)| open), out);
            out.push_str(if self.is_relative { " z" } else { " Z" });
        });
    }

    fn shape(&self, shape: &Shape, out: &mut String) {
        match shape {
            Shape::Point(at) => self.point(at, out),
            Shape::LineString(line) => self.path(line, out),
            Shape::Polygon(rings) => self.polygon(rings, out),
            Shape::MultiPoint(all) => write_separated(all, ",", out, |at, out| self.point(at, out)),
            Shape::MultiLineString(all) => write_separated(all, " ", out, |line, out| self.path(line, out)),
            Shape::MultiPolygon(all) => write_separated(all, " ", out, |rings, out| self.polygon(rings, out)),
            Shape::Collection(all) => write_separated(all, ";", out, |member, out| self.shape(member, out)),
        }
    }
}
