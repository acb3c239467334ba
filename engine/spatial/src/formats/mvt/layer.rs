//! Encodes one layer of a tile as Protocol Buffers, after version 2.1 of the specification.

use std::collections::HashMap;

use crate::formats::varint::{self, zigzag};
use crate::{Coord, Error, Part, Result, Shape};

const VERSION: u64 = 2;

/// The first bytes of the fields: the field's number, and in the low three bits its wire type.
mod field {
    pub(super) const TILE_LAYER: u8 = 3 << 3 | 2;
    pub(super) const LAYER_NAME: u8 = 1 << 3 | 2;
    pub(super) const LAYER_FEATURE: u8 = 2 << 3 | 2;
    pub(super) const LAYER_KEY: u8 = 3 << 3 | 2;
    pub(super) const LAYER_VALUE: u8 = 4 << 3 | 2;
    pub(super) const LAYER_EXTENT: u8 = 5 << 3;
    pub(super) const LAYER_VERSION: u8 = 15 << 3;
    pub(super) const FEATURE_ID: u8 = 1 << 3;
    pub(super) const FEATURE_TAGS: u8 = 2 << 3 | 2;
    pub(super) const FEATURE_TYPE: u8 = 3 << 3;
    pub(super) const FEATURE_GEOMETRY: u8 = 4 << 3 | 2;
    pub(super) const VALUE_STRING: u8 = 1 << 3 | 2;
    pub(super) const VALUE_FLOAT: u8 = 2 << 3 | 5;
    pub(super) const VALUE_DOUBLE: u8 = 3 << 3 | 1;
    pub(super) const VALUE_UNSIGNED: u8 = 5 << 3;
    pub(super) const VALUE_SIGNED: u8 = 6 << 3;
    pub(super) const VALUE_BOOL: u8 = 7 << 3;
}

const MOVE_TO: u64 = 1;
const LINE_TO: u64 = 2;
const CLOSE_PATH: u64 = 7;

/// The value of an attribute.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Value<'v> {
    String(&'v str),
    Float(f32),
    Double(f64),
    Integer(i64),
    Bool(bool),
}

fn integer_field(field: u8, value: u64, out: &mut Vec<u8>) {
    out.push(field);
    varint::write(value, out);
}

fn bytes_field(field: u8, bytes: &[u8], out: &mut Vec<u8>) {
    integer_field(field, bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

/// The distinct keys or values, numbered and encoded in the order of their first use.
#[derive(Debug, Default)]
struct Dictionary {
    numbers: HashMap<Box<[u8]>, usize>,
    encoded: Vec<u8>,
}

impl Dictionary {
    fn number(&mut self, field: u8, entry: &[u8]) -> usize {
        self.numbers.get(entry).copied().unwrap_or_else(|| {
            let number = self.numbers.len();
            bytes_field(field, entry, &mut self.encoded);
            self.numbers.insert(entry.into(), number);
            number
        })
    }

    fn heap_bytes(&self) -> usize {
        2 * self.encoded.len() + 64 * self.numbers.len()
    }
}

/// A layer that is being built. The attributes of a feature are added before its shape.
#[derive(Debug, Default)]
pub struct Layer {
    name: String,
    extent: u32,
    keys: Dictionary,
    values: Dictionary,
    features: Vec<u8>,
    /// The attributes of the next feature.
    tags: Vec<u8>,
    /// Buffers that are kept to save allocations.
    message: Vec<u8>,
    commands: Vec<u8>,
}

impl Layer {
    #[must_use]
    pub fn new(name: &str, extent: u32) -> Layer {
        Layer { name: name.into(), extent, ..Layer::default() }
    }

    /// Returns the number of an attribute's name.
    pub fn key(&mut self, name: &str) -> usize {
        self.keys.number(field::LAYER_KEY, name.as_bytes())
    }

    pub fn add_attribute(&mut self, key: usize, value: Value<'_>) {
        let out = &mut self.message;
        out.clear();
        match value {
            Value::String(text) => bytes_field(field::VALUE_STRING, text.as_bytes(), out),
            Value::Float(number) => out.extend([field::VALUE_FLOAT].into_iter().chain(number.to_le_bytes())),
            Value::Double(number) => {
                out.extend([field::VALUE_DOUBLE].into_iter().chain(number.to_le_bytes()))
            }
            Value::Integer(number @ 0..) => integer_field(field::VALUE_UNSIGNED, number.cast_unsigned(), out),
            Value::Integer(number) => integer_field(field::VALUE_SIGNED, zigzag(number), out),
            Value::Bool(truth) => integer_field(field::VALUE_BOOL, truth.into(), out),
        }
        varint::write(key as u64, &mut self.tags);
        varint::write(self.values.number(field::LAYER_VALUE, out) as u64, &mut self.tags);
    }

    /// Completes a feature. Its shape must be in tile coordinates.
    pub fn add_feature(&mut self, id: Option<u64>, shape: &Shape) -> Result<()> {
        self.commands.clear();
        let geometry_type = Pen { x: 0, y: 0, out: &mut self.commands }.draw(shape)?;
        let out = &mut self.message;
        out.clear();
        if let Some(id) = id {
            integer_field(field::FEATURE_ID, id, out);
        }
        if !self.tags.is_empty() {
            bytes_field(field::FEATURE_TAGS, &self.tags, out);
            self.tags.clear();
        }
        integer_field(field::FEATURE_TYPE, geometry_type, out);
        bytes_field(field::FEATURE_GEOMETRY, &self.commands, out);
        bytes_field(field::LAYER_FEATURE, out, &mut self.features);
        Ok(())
    }

    #[must_use]
    pub fn heap_bytes(&self) -> usize {
        self.features.len() + self.keys.heap_bytes() + self.values.heap_bytes()
    }

    /// Returns a tile with this layer, or no bytes if it has no feature. Tiles are combined by concatenating them.
    #[must_use]
    pub fn to_tile(&self) -> Vec<u8> {
        let (mut head, mut tail, mut tile) = (Vec::new(), Vec::new(), Vec::new());
        if !self.features.is_empty() {
            bytes_field(field::LAYER_NAME, self.name.as_bytes(), &mut head);
            integer_field(field::LAYER_EXTENT, self.extent.into(), &mut tail);
            integer_field(field::LAYER_VERSION, VERSION, &mut tail);
            let pieces = [&head, &self.features, &self.keys.encoded, &self.values.encoded, &tail];
            let len: usize = pieces.iter().map(|piece| piece.len()).sum();
            sextant_resources::reserve(len);
            integer_field(field::TILE_LAYER, len as u64, &mut tile);
            tile.reserve_exact(len);
            pieces.into_iter().for_each(|piece| tile.extend_from_slice(piece));
        }
        tile
    }
}

/// Writes drawing commands, whose coordinates are relative to the vertex before.
struct Pen<'o> {
    x: i32,
    y: i32,
    out: &'o mut Vec<u8>,
}

impl Pen<'_> {
    fn command(&mut self, command: u64, count: usize) {
        varint::write((count as u64) << 3 | command, self.out);
    }

    fn vertex(&mut self, at: &Coord) {
        let (x, y) = (at.x as i32, at.y as i32);
        varint::write(zigzag(x.wrapping_sub(self.x).into()), self.out);
        varint::write(zigzag(y.wrapping_sub(self.y).into()), self.out);
        (self.x, self.y) = (x, y);
    }

    fn path(&mut self, path: &[Coord]) {
        let Some((first, rest)) = path.split_first() else { return };
        sextant_resources::checkpoint_after(size_of_val(path));
        self.command(MOVE_TO, 1);
        self.vertex(first);
        self.command(LINE_TO, rest.len());
        rest.iter().for_each(|at| self.vertex(at));
    }

    /// Draws a shape, and returns the number of its type.
    fn draw(&mut self, shape: &Shape) -> Result<u64> {
        let geometry_type = match shape {
            Shape::Point(_) | Shape::MultiPoint(_) => {
                self.command(MOVE_TO, shape.vertex_count());
                1
            }
            Shape::LineString(_) | Shape::MultiLineString(_) => 2,
            Shape::Polygon(_) | Shape::MultiPolygon(_) => 3,
            Shape::Collection(_) => {
                return Err(Error::invalid(
                    "encode_feature_geometry: 'GeometryCollection' geometry type not supported",
                ));
            }
        };
        shape.for_each_part(&mut |part| match part {
            Part::Point(at) => self.vertex(at),
            Part::Line(line) => self.path(line),
            Part::Polygon(rings) => {
                for (_, open) in rings.iter().filter_map(|ring| ring.split_last()) {
                    self.path(open);
                    self.command(CLOSE_PATH, 1);
                }
            }
        });
        Ok(geometry_type)
    }
}
