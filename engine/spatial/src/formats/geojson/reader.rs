//! Reads GeoJSON. Like PostGIS, it does not check the lengths of lines and rings, or that rings are closed.

use super::syntax::Value;
use crate::formats::nested;
use crate::{Coord, Dimensions, Error, Geometry, Kind, Result, Shape, reference};

/// Reads a geometry object. It has `default_srid` unless it names a coordinate system, and zero if that is unknown.
pub fn read(text: &str, default_srid: i32) -> Result<Geometry> {
    let object = Value::parse(text)?;
    let mut reader = Reader { has_z: false };
    let shape = reader.shape(&object, 0)?;
    let crs = object.member("crs").filter(|crs| crs.member("type").is_some());
    let name = crs.and_then(|crs| crs.member("properties")?.member("name")?.as_str());
    let srid = name.map_or(default_srid, |name| srid_named(name).unwrap_or(0));
    Ok(Geometry { srid, dimensions: Dimensions { has_z: reader.has_z, has_m: false }, shape })
}

/// Looks up a name such as `EPSG:3857` or `urn:ogc:def:crs:EPSG::3857`.
fn srid_named(name: &str) -> Option<i32> {
    let (authority, rest) = name.strip_prefix("urn:ogc:def:crs:").unwrap_or(name).split_once(':')?;
    let code = rest.rsplit(':').next()?.parse().ok()?;
    reference::authority(code).filter(|(own, _)| own.eq_ignore_ascii_case(authority)).map(|_| code)
}

fn array<'v, 't>(value: &'v Value<'t>, problem: &str) -> Result<&'v [Value<'t>]> {
    value.items().ok_or_else(|| Error::invalid(format!("The 'coordinates' in GeoJSON {problem}")))
}

fn required<'v, 't>(object: &'v Value<'t>, name: &str) -> Result<&'v Value<'t>> {
    object.member(name).ok_or_else(|| Error::invalid(format!("Unable to find '{name}' in GeoJSON string")))
}

fn ordinate(value: &Value<'_>) -> f64 {
    match value {
        Value::Number(number) => *number,
        Value::String(text) => text.trim_ascii_start().parse().unwrap_or(0.0),
        _ => 0.0,
    }
}

struct Reader {
    has_z: bool,
}

impl Reader {
    fn position(&mut self, value: &Value<'_>) -> Result<Option<Coord>> {
        sextant_resources::checkpoint();
        match array(value, "are not sufficiently nested")? {
            [] => Ok(None),
            [_] => Err(Error::invalid("Too few ordinates in GeoJSON")),
            [x, y, rest @ ..] => {
                self.has_z |= !rest.is_empty();
                Ok(Some(Coord {
                    z: rest.first().map_or(0.0, ordinate),
                    ..Coord::xy(ordinate(x), ordinate(y))
                }))
            }
        }
    }

    fn path(&mut self, positions: &[Value<'_>]) -> Result<Vec<Coord>> {
        positions.iter().filter_map(|position| self.position(position).transpose()).collect()
    }

    fn polygon(&mut self, rings: &[Value<'_>]) -> Result<Vec<Vec<Coord>>> {
        let mut polygon = Vec::new();
        for ring in rings {
            match self.path(array(ring, "ring are not an array")?)? {
                shell if shell.is_empty() && polygon.is_empty() => break,
                hole if hole.is_empty() => {}
                ring => polygon.push(ring),
            }
        }
        Ok(polygon)
    }

    fn shape(&mut self, object: &Value<'_>, depth: usize) -> Result<Shape> {
        if matches!(object, Value::Null) || matches!(object, Value::Object(members) if members.is_empty()) {
            return Err(Error::invalid("invalid GeoJSON representation"));
        }
        let name = object
            .member("type")
            .ok_or_else(|| Error::invalid("unknown GeoJSON type"))?
            .as_str()
            .unwrap_or_default();
        let kind = Kind::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(name));
        let coordinates = || array(required(object, "coordinates")?, "are not an array");
        let members = || coordinates().map(<[_]>::iter);
        Ok(match kind.ok_or_else(|| Error::invalid("invalid GeoJson representation"))? {
            Kind::Point => {
                Shape::Point(coordinates().and_then(|_| self.position(required(object, "coordinates")?))?)
            }
            Kind::LineString => Shape::LineString(self.path(coordinates()?)?),
            Kind::Polygon => Shape::Polygon(self.polygon(coordinates()?)?),
            Kind::MultiPoint => {
                Shape::MultiPoint(members()?.map(|at| self.position(at)).collect::<Result<_>>()?)
            }
            Kind::MultiLineString => Shape::MultiLineString(
                members()?
                    .map(|line| self.path(array(line, "are not sufficiently nested")?))
                    .collect::<Result<_>>()?,
            ),
            Kind::MultiPolygon => Shape::MultiPolygon(
                members()?
                    .filter_map(Value::items)
                    .map(|rings| self.polygon(rings))
                    .collect::<Result<_>>()?,
            ),
            Kind::Collection => {
                let (members, depth) =
                    (required(object, "geometries")?.items().unwrap_or_default(), nested(depth)?);
                Shape::Collection(
                    members.iter().map(|member| self.shape(member, depth)).collect::<Result<_>>()?,
                )
            }
        })
    }
}
