//! Writes GeoJSON.

use std::fmt::Write;

use crate::formats::number::write_numbers;
use crate::formats::{outer_envelope, spatial_ordinates, write_separated};
use crate::{Coord, Envelope, Error, Geometry, Result, Shape};

/// The greatest number of decimals in a `bbox`, whose numbers are padded with zeros.
const BOX_DECIMALS_MAX: i32 = 300;

/// Returns a geometry object, with the members `crs` and `bbox` if they are asked for. M is left out.
pub fn write(geometry: &Geometry, decimals: i32, crs: Option<&str>, has_box: bool) -> Result<String> {
    let (shape, writer) = (&geometry.shape, Writer { decimals, width: spatial_ordinates(geometry) });
    if shape.nesting() > 1 && !shape.is_empty() {
        return Err(Error::invalid("GeoJson: geometry not supported."));
    }
    let mut members = crs.map_or_else(String::new, |name| {
        format!(r#""crs":{{"type":"name","properties":{{"name":"{name}"}}}},"#)
    });
    if has_box && !matches!(shape, Shape::Collection(all) if all.is_empty()) {
        let Envelope { low, high } =
            outer_envelope(shape).unwrap_or(Envelope { low: Coord::default(), high: Coord::default() });
        let numbers = [&low.ordinates()[..writer.width], &high.ordinates()[..writer.width]].concat();
        let places = usize::try_from(decimals.min(BOX_DECIMALS_MAX)).unwrap_or(6);
        members.push_str(r#""bbox":"#);
        array(&numbers, &mut members, |number, out| {
            let _ = write!(out, "{number:.places$}");
        });
        members.push(',');
    }
    let mut out = String::with_capacity(80);
    writer.object(shape, &members, &mut out);
    Ok(out)
}

fn array<T>(items: &[T], out: &mut String, write: impl FnMut(&T, &mut String)) {
    out.push('[');
    write_separated(items, ",", out, write);
    out.push(']');
}

struct Writer {
    decimals: i32,
    width: usize,
}

impl Writer {
    fn position(&self, at: Option<&Coord>, out: &mut String) {
        out.push('[');
        if let Some(at) = at {
            write_numbers(&at.ordinates()[..self.width], ',', self.decimals, out);
        }
        out.push(']');
    }

    fn path(&self, path: &[Coord], out: &mut String) {
        array(path, out, |at, out| self.position(Some(at), out));
    }

    fn paths(&self, paths: &[Vec<Coord>], out: &mut String) {
        array(paths, out, |path, out| self.path(path, out));
    }

    fn object(&self, shape: &Shape, members: &str, out: &mut String) {
        let contents =
            if matches!(shape, Shape::Collection(_)) { r#""geometries":"# } else { r#""coordinates":"# };
        out.extend([r#"{"type":""#, shape.kind().name(), "\",", members, contents]);
        match shape {
            _ if shape.is_empty() => out.push_str("[]"),
            Shape::Point(at) => self.position(at.as_ref(), out),
            Shape::LineString(line) => self.path(line, out),
            Shape::Polygon(paths) | Shape::MultiLineString(paths) => self.paths(paths, out),
            Shape::MultiPoint(all) => array(all, out, |at, out| self.position(at.as_ref(), out)),
            Shape::MultiPolygon(all) => array(all, out, |rings, out| self.paths(rings, out)),
            Shape::Collection(all) => array(all, out, |member, out| self.object(member, "", out)),
        }
        out.push('}');
    }
}
