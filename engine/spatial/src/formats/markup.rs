//! Writes the XML formats GML 2, GML 3 and KML, which share their structure.

use super::number::write_numbers;
use super::{outer_envelope, spatial_ordinates, write_separated};
use crate::{Coord, Envelope, Error, Geometry, Kind, Result, Shape};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Language {
    Gml2,
    Gml3,
    Kml,
}

#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Options<'o> {
    pub language: Language,
    pub decimals: i32,
    /// The namespace prefix of all elements, or an empty one.
    pub prefix: &'o str,
    /// The `srsName` of the outermost element.
    pub crs: Option<&'o str>,
    /// The `id` of the shapes. It and the following options apply only to GML 3.
    pub id: Option<&'o str>,
    pub omits_dimension: bool,
    /// Whether a line is a `LineString` instead of a `Curve`.
    pub has_plain_lines: bool,
    pub has_latitude_first: bool,
}

impl<'o> Options<'o> {
    #[must_use]
    pub fn new(language: Language, decimals: i32, prefix: &'o str) -> Options<'o> {
        Options {
            language,
            decimals,
            prefix,
            crs: None,
            id: None,
            omits_dimension: false,
            has_plain_lines: false,
            has_latitude_first: false,
        }
    }
}

/// Returns the element of a shape, or `None` for an empty one.
pub fn write(geometry: &Geometry, options: Options<'_>) -> Result<Option<String>> {
    if geometry.shape.is_empty() {
        return Ok(None);
    }
    if options.language == Language::Kml && geometry.shape.kind() == Kind::Collection {
        return Err(Error::invalid("lwgeom_to_kml2: 'GeometryCollection' geometry type not supported"));
    }
    let (writer, mut out) = (Writer::new(geometry, options), String::new());
    writer.shape(&geometry.shape, &writer.crs_attribute(), &mut out);
    Ok(Some(out))
}

/// Returns the box of a shape in GML.
#[must_use]
pub fn write_envelope(geometry: &Geometry, options: Options<'_>) -> String {
    let (writer, mut out) = (Writer::new(geometry, options), String::new());
    let (name, crs) = (if writer.is_gml3 { "Envelope" } else { "Box" }, writer.crs_attribute());
    match reported_envelope(&geometry.shape) {
        None => writer.empty_element(name, &crs, &mut out),
        Some(Envelope { low, high }) if writer.is_gml3 => {
            writer.element(name, &(crs + writer.dimension), &mut out, &|out| {
                writer.element("lowerCorner", "", out, &|out| writer.vertices(&[low], out));
                writer.element("upperCorner", "", out, &|out| writer.vertices(&[high], out));
            })
        }
        Some(Envelope { low, high }) => {
            writer.element(name, &crs, &mut out, &|out| writer.coordinates("", &[low, high], out))
        }
    }
    out
}

/// Returns the box that PostGIS stores with a shape, which is rounded outwards to single precision. One point or edge has an exact one.
fn reported_envelope(shape: &Shape) -> Option<Envelope> {
    let is_exact = match shape {
        Shape::Point(_) => true,
        Shape::MultiPoint(all) => all.len() == 1,
        Shape::LineString(line) => line.len() <= 2,
        Shape::MultiLineString(all) => matches!(all.as_slice(), [line] if line.len() <= 2),
        _ => false,
    };
    let upwards = |value: f64| {
        let nearest = value as f32;
        f64::from(if f64::from(nearest) < value { nearest.next_up() } else { nearest })
    };
    let rounded = |at: Coord, sign: f64| {
        let [x, y, z, m] = at.ordinates().map(|value| sign * upwards(sign * value));
        Coord { x, y, z, m }
    };
    outer_envelope(shape).map(|exact| {
        if is_exact {
            exact
        } else {
            Envelope { low: rounded(exact.low, -1.0), high: rounded(exact.high, 1.0) }
        }
    })
}

struct Writer<'o> {
    options: Options<'o>,
    is_gml3: bool,
    width: usize,
    /// The prefix with its colon.
    prefix: String,
    /// The attributes `id` and `srsDimension`, if they are written.
    id: String,
    dimension: &'static str,
}

impl<'o> Writer<'o> {
    fn new(geometry: &Geometry, options: Options<'o>) -> Writer<'o> {
        let is_gml3 = options.language == Language::Gml3;
        let prefix = if options.prefix.is_empty() { String::new() } else { format!("{}:", options.prefix) };
        let id =
            options.id.filter(|_| is_gml3).map_or_else(String::new, |id| format!(r#" {prefix}id="{id}""#));
        let dimension = match (options.omits_dimension, geometry.dimensions.has_z) {
            (true, _) => "",
            (_, true) => r#" srsDimension="3""#,
            _ => r#" srsDimension="2""#,
        };
        Writer { options, is_gml3, width: spatial_ordinates(geometry), prefix, id, dimension }
    }

    fn crs_attribute(&self) -> String {
        self.options.crs.map_or_else(String::new, |name| format!(r#" srsName="{name}""#))
    }

    /// Announces the growth of the result, which repeats the prefix and the id without bounds.
    fn start(&self, name: &str, attributes: &str, out: &mut String) {
        let len = 2 * self.prefix.len() + attributes.len();
        if out.capacity() - out.len() < len {
            sextant_resources::reserve(2 * (out.len() + len));
        }
        sextant_resources::checkpoint_after(len);
        out.extend(["<", &self.prefix, name, attributes]);
    }

    fn element(&self, name: &str, attributes: &str, out: &mut String, contents: &dyn Fn(&mut String)) {
        self.start(name, attributes, out);
        out.push('>');
        contents(out);
        out.extend(["</", &self.prefix, name, ">"]);
    }

    fn empty_element(&self, name: &str, attributes: &str, out: &mut String) {
        self.start(name, attributes, out);
        out.push_str("/>");
    }

    fn vertices(&self, path: &[Coord], out: &mut String) {
        write_separated(path, " ", out, |at, out| {
            let ordinates = if self.is_gml3 && self.options.has_latitude_first {
                [at.y, at.x, at.z]
            } else {
                [at.x, at.y, at.z]
            };
            write_numbers(
                &ordinates[..self.width],
                if self.is_gml3 { ' ' } else { ',' },
                self.options.decimals,
                out,
            );
        });
    }

    fn coordinates(&self, gml3_name: &str, path: &[Coord], out: &mut String) {
        let (name, attributes) = if self.is_gml3 { (gml3_name, self.dimension) } else { ("coordinates", "") };
        self.element(name, attributes, out, &|out| self.vertices(path, out));
    }

    fn shape_element(
        &self,
        name: &str,
        crs: &str,
        is_empty: bool,
        out: &mut String,
        contents: &dyn Fn(&mut String),
    ) {
        let attributes = [crs, &self.id].concat();
        if is_empty && self.options.language != Language::Kml {
            self.empty_element(name, &attributes, out)
        } else {
            self.element(name, &attributes, out, contents)
        }
    }

    fn point(&self, at: &Option<Coord>, crs: &str, out: &mut String) {
        self.shape_element("Point", crs, at.is_none(), out, &|out| {
            self.coordinates("pos", at.as_slice(), out)
        });
    }

    fn line(&self, line: &[Coord], crs: &str, out: &mut String) {
        let positions = |out: &mut String| self.coordinates("posList", line, out);
        if self.is_gml3 && !self.options.has_plain_lines {
            let segment = |out: &mut String| self.element("LineStringSegment", "", out, &positions);
            self.shape_element("Curve", crs, line.is_empty(), out, &|out| {
                self.element("segments", "", out, &segment)
            });
        } else {
            self.shape_element("LineString", crs, line.is_empty(), out, &positions);
        }
    }

    fn polygon(&self, rings: &[Vec<Coord>], crs: &str, out: &mut String) {
        let (shell, hole) =
            if self.is_gml3 { ("exterior", "interior") } else { ("outerBoundaryIs", "innerBoundaryIs") };
        self.shape_element("Polygon", crs, rings.is_empty(), out, &|out| {
            for (index, ring) in rings.iter().enumerate() {
                let ring = |out: &mut String| {
                    self.element("LinearRing", "", out, &|out| self.coordinates("posList", ring, out))
                };
                self.element(if index == 0 { shell } else { hole }, "", out, &ring);
            }
        });
    }

    fn members<T>(
        &self,
        [name, member_name]: [&str; 2],
        all: &[T],
        crs: &str,
        out: &mut String,
        write: impl Fn(&T, &mut String),
    ) {
        if self.options.language == Language::Kml {
            return self
                .element("MultiGeometry", "", out, &|out| all.iter().for_each(|member| write(member, out)));
        }
        self.shape_element(name, crs, all.is_empty(), out, &|out| {
            all.iter().for_each(|member| self.element(member_name, "", out, &|out| write(member, out)));
        });
    }

    fn shape(&self, shape: &Shape, crs: &str, out: &mut String) {
        match shape {
            Shape::Point(at) => self.point(at, crs, out),
            Shape::LineString(line) => self.line(line, crs, out),
            Shape::Polygon(rings) => self.polygon(rings, crs, out),
            Shape::MultiPoint(all) => {
                self.members(["MultiPoint", "pointMember"], all, crs, out, |at, out| self.point(at, "", out))
            }
            Shape::MultiLineString(all) => {
                let names = if self.is_gml3 {
                    ["MultiCurve", "curveMember"]
                } else {
                    ["MultiLineString", "lineStringMember"]
                };
                self.members(names, all, crs, out, |line, out| self.line(line, "", out));
            }
            Shape::MultiPolygon(all) => {
                let names = if self.is_gml3 {
                    ["MultiSurface", "surfaceMember"]
                } else {
                    ["MultiPolygon", "polygonMember"]
                };
                self.members(names, all, crs, out, |rings, out| self.polygon(rings, "", out));
            }
            Shape::Collection(all) => {
                self.members(["MultiGeometry", "geometryMember"], all, crs, out, |member, out| {
                    self.shape(member, "", out)
                });
            }
        }
    }
}
