//! Reads well-known text.

use sextant_resources::checkpoint;

use super::{OMITTED_TYPES, keyword, mismatched_members, omitted_type};
use crate::formats::{is_closed, nested};
use crate::{Coord, Dimensions, Error, Geometry, Kind, Result, Shape};

/// Reads either dialect, with an optional `SRID=n;`.
pub fn read(text: &str) -> Result<Geometry> {
    // A vertex takes at least four characters.
    sextant_resources::reserve(text.len().saturating_mul(size_of::<Coord>() / 4));
    let (srid, rest) = split_srid(text)?;
    let mut reader = Reader::new(rest);
    let (shape, dimensions) = reader.tagged_shape(0)?;
    reader.skip_spaces();
    if reader.rest.is_empty() { Ok(Geometry { srid, dimensions, shape }) } else { Err(syntax_error()) }
}

/// Returns the number of a leading `SRID=n;`, or zero, and the text after it.
pub(in crate::formats) fn split_srid(text: &str) -> Result<(i32, &str)> {
    let mut reader = Reader::new(text);
    if !reader.accept("SRID=") {
        return Ok((0, text));
    }
    let (number, rest) = reader.rest.split_once(';').ok_or_else(syntax_error)?;
    let srid = number.trim_end_matches(SPACES).parse::<i64>().ok().filter(|_| !number.starts_with('+'));
    Ok(((srid.ok_or_else(syntax_error)? as i32).max(0), rest))
}

const SPACES: [char; 4] = [' ', '\t', '\n', '\r'];

fn syntax_error() -> Error {
    Error::invalid("parse error - invalid geometry")
}

fn mixed_dimensions() -> Error {
    Error::invalid("can not mix dimensionality in a geometry")
}

fn too_few_points() -> Error {
    Error::invalid("geometry requires more points")
}

struct Reader<'t> {
    rest: &'t str,
    /// The `Z`, `M` or `ZM` of the current shape.
    tag: Option<Dimensions>,
    /// The dimensions of the current point, line or polygon, once it has a vertex.
    found: Option<Dimensions>,
}

impl<'t> Reader<'t> {
    fn new(rest: &'t str) -> Reader<'t> {
        Reader { rest, tag: None, found: None }
    }

    /// Skips white space, and returns the next byte.
    fn skip_spaces(&mut self) -> Option<u8> {
        let spaces =
            self.rest.bytes().take_while(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r')).count();
        self.rest = &self.rest[spaces..];
        self.rest.bytes().next()
    }

    /// Consumes a token if it is next. Keywords need no space between them.
    fn accept(&mut self, token: &str) -> bool {
        self.skip_spaces();
        let found =
            self.rest.split_at_checked(token.len()).filter(|(start, _)| start.eq_ignore_ascii_case(token));
        found.map(|(_, rest)| self.rest = rest).is_some()
    }

    fn expect(&mut self, token: &str) -> Result<()> {
        if self.accept(token) { Ok(()) } else { Err(syntax_error()) }
    }

    fn number(&mut self) -> Result<f64> {
        self.skip_spaces();
        let len =
            self.rest.bytes().position(|byte| matches!(byte, b' ' | b',' | b')' | b'\t' | b'\n' | b'\r'));
        let (word, rest) = self.rest.split_at(len.ok_or_else(syntax_error)?);
        self.rest = rest;
        // Rust also accepts a plus sign, infinities and an exponent right after the point.
        let is_allowed = match word.strip_prefix('-').unwrap_or(word).as_bytes() {
            digits @ [b'0'..=b'9' | b'.', ..] => !digits
                .iter()
                .position(|byte| *byte == b'.')
                .is_some_and(|point| matches!(digits.get(point + 1), Some(b'e' | b'E'))),
            _ => word.eq_ignore_ascii_case("nan"),
        };
        word.parse().ok().filter(|_| is_allowed).ok_or_else(syntax_error)
    }

    fn optional_number(&mut self) -> Result<Option<f64>> {
        if matches!(self.skip_spaces(), Some(b',' | b')')) { Ok(None) } else { self.number().map(Some) }
    }

    fn vertex(&mut self) -> Result<Coord> {
        let (x, y, mut z, mut m) =
            (self.number()?, self.number()?, self.optional_number()?, self.optional_number()?);
        if !matches!(self.skip_spaces(), Some(b',' | b')')) {
            return Err(syntax_error());
        }
        if m.is_none() && self.tag.is_some_and(|tag| !tag.has_z) {
            m = z.take();
        }
        let own = Dimensions { has_z: z.is_some(), has_m: m.is_some() };
        if *self.found.get_or_insert(self.tag.unwrap_or(own)) != own {
            return Err(mixed_dimensions());
        }
        Ok(Coord { x, y, z: z.unwrap_or(0.0), m: m.unwrap_or(0.0) })
    }

    /// Reads one or more items in parentheses.
    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        self.expect("(")?;
        let mut items = Vec::new();
        loop {
            checkpoint();
            items.push(item(self)?);
            if !self.accept(",") {
                return self.expect(")").map(|()| items);
            }
        }
    }

    fn point(&mut self) -> Result<Option<Coord>> {
        self.expect("(")?;
        let at = self.vertex()?;
        if self.accept(")") {
            return Ok(Some(at));
        }
        while self.accept(",") {
            checkpoint();
            self.vertex()?;
        }
        Err(Error::invalid("geometry has too many points"))
    }

    /// Reads a member of a multi-point, whose parentheses are optional.
    fn member_point(&mut self) -> Result<Option<Coord>> {
        let is_enclosed = self.accept("(");
        let at = self.vertex()?;
        if is_enclosed {
            self.expect(")")?;
        }
        Ok(Some(at))
    }

    fn line(&mut self) -> Result<Vec<Coord>> {
        Some(self.list(Self::vertex)?).filter(|line| line.len() >= 2).ok_or_else(too_few_points)
    }

    fn polygon(&mut self) -> Result<Vec<Vec<Coord>>> {
        self.list(|reader| match reader.list(Self::vertex)? {
            ring if ring.len() < 4 => Err(too_few_points()),
            ring if !is_closed(&ring) => Err(Error::invalid("geometry contains non-closed rings")),
            ring => Ok(ring),
        })
    }

    /// Reads the members of a multi-shape. Without a tag, an empty member has only X and Y.
    fn members<T: Default>(&mut self, read: fn(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut common = self.tag;
        self.list(|reader| {
            reader.found = None;
            let member = if reader.accept("EMPTY") { T::default() } else { read(reader)? };
            let own = reader.dimensions();
            if *common.get_or_insert(own) == own { Ok(member) } else { Err(mismatched_members()) }
        })
    }

    /// Reads the members of a collection. Its tag overrides that of an empty member.
    fn collection(&mut self, depth: usize) -> Result<Vec<Shape>> {
        let (tag, mut common) = (self.tag, self.tag);
        let members = self.list(|reader| {
            let (member, own) = reader.tagged_shape(depth)?;
            match tag {
                _ if *common.get_or_insert(own) == own => Ok(member),
                Some(_) if member.is_empty() => Ok(member),
                Some(_) => Err(mixed_dimensions()),
                None => Err(mismatched_members()),
            }
        })?;
        (self.tag, self.found) = (tag, common);
        Ok(members)
    }

    fn dimensions(&self) -> Dimensions {
        self.tag.or(self.found).unwrap_or_default()
    }

    fn tagged_shape(&mut self, depth: usize) -> Result<(Shape, Dimensions)> {
        let Some(kind) = Kind::ALL.into_iter().find(|kind| self.accept(keyword(*kind))) else {
            return Err(OMITTED_TYPES
                .iter()
                .find(|(_, name)| self.accept(name))
                .map_or_else(syntax_error, |(_, name)| omitted_type(name)));
        };
        let tag = [("ZM", true, true), ("Z", true, false), ("M", false, true)]
            .into_iter()
            .find(|(name, ..)| self.accept(name));
        (self.tag, self.found) = (tag.map(|(_, has_z, has_m)| Dimensions { has_z, has_m }), None);
        let shape = match kind {
            _ if self.accept("EMPTY") => Shape::empty(kind),
            Kind::Point => Shape::Point(self.point()?),
            Kind::LineString => Shape::LineString(self.line()?),
            Kind::Polygon => Shape::Polygon(self.polygon()?),
            Kind::MultiPoint => Shape::MultiPoint(self.members(Self::member_point)?),
            Kind::MultiLineString => Shape::MultiLineString(self.members(Self::line)?),
            Kind::MultiPolygon => Shape::MultiPolygon(self.members(Self::polygon)?),
            Kind::Collection => Shape::Collection(self.collection(nested(depth)?)?),
        };
        Ok((shape, self.dimensions()))
    }
}
