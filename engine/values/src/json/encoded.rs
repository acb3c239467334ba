//! The binary encoding of jsonb, used both in memory and in rows. Members and elements are located through an offset table, so an
//! access reads only the part of a large document that it needs.
//!
//! ```text
//! value    u8 kind, then
//!   0..2   null, false, true: nothing
//!   3      an integer: 1, 2, 4 or 8 bytes
//!   4      another number: numeric as stored in rows
//!   5      a string: UTF-8
//!   6      an array: u16 depth, u32 length, u32 end of each element, the elements
//!   7      an object: u16 depth, u32 length, u32 end of each key, u32 end of each value, the keys, the values
//! ```
//! Numbers are little-endian. End offsets are relative to the end of the offset table. Keys are unique and sorted by length, then
//! bytewise. A container without nested containers has depth 1.
//!
//! A stored value is checked only at its top level, because checksums protect its pages. The views read any bytes without a panic,
//! and never nest deeper than the top level declares.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use super::{DEPTH_MAX, Node, compare, write};
use crate::binary::decode_numeric;
use crate::string::as_utf8;
use crate::{Numeric, SqlType};

pub(super) const NULL: u8 = 0;
pub(super) const FALSE: u8 = 1;
pub(super) const TRUE: u8 = 2;
pub(super) const INTEGER: u8 = 3;
pub(super) const NUMERIC: u8 = 4;
pub(super) const STRING: u8 = 5;
pub(super) const ARRAY: u8 = 6;
pub(super) const OBJECT: u8 = 7;
/// The size of a container header in bytes: kind, depth and length.
pub(super) const CONTAINER_HEADER_BYTES: usize = 7;

/// A jsonb value.
#[derive(Clone)]
pub struct Jsonb(Arc<[u8]>);

impl Jsonb {
    pub(super) fn new(bytes: Vec<u8>) -> Jsonb {
        Jsonb(bytes.into())
    }

    /// Copies the bytes stored in a row. Returns `None` if their top level is not valid jsonb.
    pub(crate) fn from_stored(bytes: &[u8]) -> Option<Jsonb> {
        has_sound_top(bytes).then(|| Jsonb(bytes.into()))
    }

    /// Like [`Jsonb::from_stored`], for a part of the bytes that are stored in a row.
    pub(crate) fn from_stored_part(json: Json<'_>) -> Option<Jsonb> {
        match json {
            Json::Array(Elements(table)) | Json::Object(Members(table)) => Jsonb::from_stored(table.0),
            scalar => Node::from(scalar).encode().ok().filter(|json| has_sound_top(json.bytes())),
        }
    }

    /// Copies an object or array out of the value that contains it.
    pub(super) fn from_container(bytes: &[u8]) -> Jsonb {
        Jsonb(bytes.into())
    }

    /// Returns the binary encoding.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Whether one value is a clone of the other.
    #[must_use]
    pub fn is_same_object(&self, other: &Jsonb) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// Returns a view of the top-level value.
    #[must_use]
    pub fn root(&self) -> Json<'_> {
        Json::of(&self.0)
    }
}

impl PartialEq for Jsonb {
    fn eq(&self, other: &Jsonb) -> bool {
        compare(self.root(), other.root(), crate::TextOrder::BYTES).is_eq()
    }
}

impl fmt::Debug for Jsonb {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = String::new();
        write(self.root(), &mut text);
        f.write_str(&text)
    }
}

/// A borrowed view of a jsonb value or of a value nested in one.
#[derive(Debug, Clone, Copy)]
pub enum Json<'a> {
    Null,
    Bool(bool),
    Number(Number<'a>),
    String(&'a str),
    Array(Elements<'a>),
    Object(Members<'a>),
}

/// A number inside a jsonb value.
#[derive(Debug, Clone, Copy)]
pub enum Number<'a> {
    /// An integer that fits in 64 bits.
    Integer(i64),
    /// Any other number, in the binary format of numeric.
    Numeric(&'a [u8]),
}

impl Number<'_> {
    /// Converts the number to a `Numeric`.
    pub(crate) fn numeric(self) -> Numeric {
        match self {
            Number::Integer(n) => n.into(),
            Number::Numeric(bytes) => decode_numeric(bytes, SqlType::NUMERIC).unwrap_or(Numeric::NAN),
        }
    }
}

impl<'a> Json<'a> {
    pub(crate) fn empty_object() -> Json<'a> {
        Json::of(&[OBJECT, 1, 0, 0, 0, 0, 0])
    }

    /// Creates a view of an encoded value. Damaged bytes give arbitrary values, but no panic.
    #[inline]
    pub(crate) fn of(bytes: &'a [u8]) -> Json<'a> {
        let Some((kind, rest)) = bytes.split_first() else { return Json::Null };
        match *kind {
            FALSE | TRUE => Json::Bool(*kind == TRUE),
            INTEGER => Json::Number(Number::Integer(integer(rest).unwrap_or_default())),
            NUMERIC => Json::Number(Number::Numeric(rest)),
            STRING => Json::String(as_utf8(rest).unwrap_or_default()),
            ARRAY => Json::Array(Elements(Table(bytes))),
            OBJECT => Json::Object(Members(Table(bytes))),
            _ => Json::Null,
        }
    }

    /// Whether the value is an object or an array.
    pub(crate) fn is_container(self) -> bool {
        matches!(self, Json::Array(_) | Json::Object(_))
    }

    /// Returns the type name, as jsonb_typeof() does.
    pub(crate) fn type_name(self) -> &'static str {
        match self {
            Json::Null => "null",
            Json::Bool(_) => "boolean",
            Json::Number(_) => "number",
            Json::String(_) => "string",
            Json::Array(_) => "array",
            Json::Object(_) => "object",
        }
    }

    /// Returns the nesting depth of objects and arrays, which is 0 for a scalar.
    pub(super) fn depth(self) -> usize {
        match self {
            Json::Array(Elements(table)) | Json::Object(Members(table)) => table.depth(),
            _ => 0,
        }
    }
}

/// Decodes a little-endian integer of 1, 2, 4 or 8 bytes.
fn integer(bytes: &[u8]) -> Option<i64> {
    Some(match bytes.len() {
        1 => i64::from(i8::from_le_bytes(bytes.try_into().ok()?)),
        2 => i64::from(i16::from_le_bytes(bytes.try_into().ok()?)),
        4 => i64::from(i32::from_le_bytes(bytes.try_into().ok()?)),
        8 => i64::from_le_bytes(bytes.try_into().ok()?),
        _ => return None,
    })
}

/// An encoded object or array, with its header and offset table.
#[derive(Clone, Copy)]
struct Table<'a>(&'a [u8]);

impl<'a> Table<'a> {
    #[inline]
    fn word(self, at: usize) -> usize {
        self.0.get(at..at + 4).and_then(|word| word.first_chunk()).map_or(0, |word| u32::from_le_bytes(*word))
            as usize
    }

    fn depth(self) -> usize {
        self.0
            .get(1..3)
            .and_then(|word| word.first_chunk())
            .map_or(0, |word| u16::from_le_bytes(*word))
            .into()
    }

    fn len(self) -> usize {
        // The limit holds for all sound values, and bounds the loops over damaged ones.
        self.word(3).min(self.0.len())
    }

    /// Returns the bytes of entry `n` in a table of `parts` entries.
    #[inline]
    fn part(self, n: usize, parts: usize) -> &'a [u8] {
        sextant_resources::checkpoint();
        self.uncounted_part(n, parts)
    }

    #[inline]
    fn uncounted_part(self, n: usize, parts: usize) -> &'a [u8] {
        let start = if n == 0 { 0 } else { self.word(CONTAINER_HEADER_BYTES + 4 * (n - 1)) };
        let (end, data) = (self.word(CONTAINER_HEADER_BYTES + 4 * n), CONTAINER_HEADER_BYTES + 4 * parts);
        self.0.get(data + start..data + end).unwrap_or_default()
    }

    /// Returns the bytes of the entries at `positions` in a table of `parts` entries.
    #[inline]
    fn entries(self, positions: Range<usize>, parts: usize) -> Entries<'a> {
        let start = positions.start.checked_sub(1).map_or(0, |n| self.word(CONTAINER_HEADER_BYTES + 4 * n));
        let data = self.0.get(CONTAINER_HEADER_BYTES + 4 * parts..).unwrap_or_default();
        Entries { table: self, positions, data, start }
    }

    /// Returns a view of an element or of a member's value. A damaged one that is as deep as this container reads as null.
    #[inline]
    fn child(self, bytes: &'a [u8]) -> Json<'a> {
        match bytes {
            [ARRAY | OBJECT, ..] if Table(bytes).depth() >= self.depth() => Json::Null,
            _ => Json::of(bytes),
        }
    }

    /// Whether the depth is within the limit, and the last of `parts` entries ends where the bytes do.
    fn has_sound_header(self, parts: usize) -> bool {
        let data = CONTAINER_HEADER_BYTES + 4 * parts;
        let end = if parts == 0 { 0 } else { self.word(data - 4) };
        (1..=DEPTH_MAX).contains(&self.depth()) && data + end == self.0.len()
    }
}

/// An iterator over the bytes of consecutive entries. They never overlap, so that a walk over damaged bytes visits each once.
#[derive(Clone)]
struct Entries<'a> {
    table: Table<'a>,
    positions: Range<usize>,
    data: &'a [u8],
    start: usize,
}

impl<'a> Iterator for Entries<'a> {
    type Item = &'a [u8];

    #[inline]
    fn next(&mut self) -> Option<&'a [u8]> {
        let end = self.table.word(CONTAINER_HEADER_BYTES + 4 * self.positions.next()?);
        sextant_resources::checkpoint();
        let entry = self.data.get(self.start..end).unwrap_or_default();
        self.start = self.start.max(end);
        Some(entry)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.positions.size_hint()
    }
}

impl ExactSizeIterator for Entries<'_> {}

/// A view of the elements of a jsonb array.
#[derive(Clone, Copy)]
pub struct Elements<'a>(Table<'a>);

/// A view of the members of a jsonb object, in key order.
#[derive(Clone, Copy)]
pub struct Members<'a>(Table<'a>);

impl<'a> Elements<'a> {
    pub(crate) fn len(self) -> usize {
        self.0.len()
    }

    /// Returns element `n` (0-based).
    pub(crate) fn get(self, n: usize) -> Option<Json<'a>> {
        (n < self.len()).then(|| self.0.child(self.0.part(n, self.len())))
    }

    pub(crate) fn iter(self) -> impl ExactSizeIterator<Item = Json<'a>> + Clone {
        let len = self.len();
        self.0.entries(0..len, len).map(move |bytes| self.0.child(bytes))
    }

    pub(super) fn bytes(self) -> &'a [u8] {
        self.0.0
    }
}

impl<'a> Members<'a> {
    pub(crate) fn len(self) -> usize {
        self.0.len()
    }

    fn key(self, n: usize) -> &'a [u8] {
        self.0.part(n, 2 * self.len())
    }

    /// Looks up a member's value by binary search on the keys.
    pub(crate) fn get(self, key: &str) -> Option<Json<'a>> {
        self.find(key.as_bytes())
    }

    /// Whether this object has each key of `other`, and `test` holds for each pair of an own value and the other's.
    pub(super) fn covers(self, other: Members<'_>, test: impl Fn(Json<'_>, Json<'_>) -> bool) -> bool {
        let len = other.len();
        let value = |n: usize| other.0.child(other.0.part(len + n, 2 * len));
        len <= self.len() && (0..len).all(|n| self.find(other.key(n)).is_some_and(|own| test(own, value(n))))
    }

    fn find(self, key: &[u8]) -> Option<Json<'a>> {
        let len = self.len();
        let (mut low, mut high) = (0, len);
        while low < high {
            let middle = low.midpoint(high);
            let found = self.0.uncounted_part(middle, 2 * len);
            // Keys are short, so a loop compares them faster than a call does.
            match found.len().cmp(&key.len()).then_with(|| found.iter().cmp(key.iter())) {
                std::cmp::Ordering::Less => low = middle + 1,
                std::cmp::Ordering::Greater => high = middle,
                std::cmp::Ordering::Equal => {
                    return Some(self.0.child(self.0.part(len + middle, 2 * len)));
                }
            }
        }
        None
    }

    pub(crate) fn iter(self) -> impl ExactSizeIterator<Item = (&'a str, Json<'a>)> + Clone {
        let len = self.len();
        let (keys, values) = (self.0.entries(0..len, 2 * len), self.0.entries(len..2 * len, 2 * len));
        keys.zip(values).map(move |(key, value)| (as_utf8(key).unwrap_or_default(), self.0.child(value)))
    }

    pub(super) fn bytes(self) -> &'a [u8] {
        self.0.0
    }

    /// Returns the byte offset of this object within `whole`, or 0 if it is `whole` itself or lies outside it.
    pub(crate) fn offset_in(self, whole: Json<'_>) -> i64 {
        let bytes = match whole {
            Json::Array(items) => items.bytes(),
            Json::Object(members) => members.bytes(),
            _ => return 0,
        };
        let place = (self.bytes().as_ptr() as usize).checked_sub(bytes.as_ptr() as usize);
        place.filter(|place| *place < bytes.len()).unwrap_or(0) as i64
    }
}

impl fmt::Debug for Elements<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl fmt::Debug for Members<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

/// Whether the bytes are a valid scalar, or a container with a valid header.
#[inline]
fn has_sound_top(bytes: &[u8]) -> bool {
    let Some((kind, rest)) = bytes.split_first() else { return false };
    match *kind {
        NULL | FALSE | TRUE => rest.is_empty(),
        INTEGER => matches!(rest.len(), 1 | 2 | 4 | 8),
        NUMERIC => {
            rest.len() >= 8 && rest.len() == 8 + 2 * usize::from(u16::from_be_bytes([rest[0], rest[1]]))
        }
        STRING => as_utf8(rest).is_some(),
        ARRAY => Table(bytes).has_sound_header(Table(bytes).len()),
        OBJECT => Table(bytes).has_sound_header(2 * Table(bytes).len()),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn members_are_found_in_bytes() {
        let text = r#"{"bb": 1, "a": [true, null, "x", 1.50, -70000], "c": {"d": {}}, "a": [300]}"#;
        let json = Node::parse(text).unwrap();
        assert_eq!(format!("{json:?}"), r#"{"a": [300], "c": {"d": {}}, "bb": 1}"#);
        let Json::Object(members) = json.root() else { panic!() };
        assert!(matches!(members.get("bb"), Some(Json::Number(Number::Integer(1)))));
        assert!(members.get("b").is_none() && members.get("d").is_none());
        assert_eq!(json.root().depth(), 3);
        assert_eq!(Jsonb::from_stored(json.bytes()).unwrap(), json);
    }

    #[test]
    fn small_documents_are_small() {
        assert_eq!(Node::parse(r#"{"a": 1}"#).unwrap().bytes().len(), 18);
        assert_eq!(Node::parse("[1, 2, 3]").unwrap().bytes().len(), 25);
    }

    #[test]
    fn a_value_that_is_cut_short_is_refused() {
        let json = Node::parse(r#"{"a": [1, "x"], "bb": {}}"#).unwrap();
        assert!((0..json.bytes().len()).all(|len| Jsonb::from_stored(&json.bytes()[..len]).is_none()));
    }

    /// Returns an array with the given depth and end offsets.
    fn forged_array(depth: u16, ends: &[usize], data: &[u8]) -> Vec<u8> {
        let mut bytes = vec![ARRAY];
        bytes.extend(depth.to_le_bytes());
        bytes.extend([ends.len()].iter().chain(ends).flat_map(|word| (*word as u32).to_le_bytes()));
        bytes.extend(data);
        bytes
    }

    #[test]
    fn damaged_bytes_neither_nest_deeper_than_declared_nor_repeat_their_parts() {
        let shown = |bytes: &[u8]| Jsonb::from_stored(bytes).map(|json| format!("{json:?}"));
        let deep = (0..50).fold(vec![TRUE], |inner, _| forged_array(1, &[inner.len()], &inner));
        assert_eq!(shown(&deep).unwrap(), "[null]");
        assert_eq!(shown(&forged_array(1001, &[1], &[TRUE])), None);
        assert_eq!(shown(&forged_array(1, &[1, 0, 1], &[TRUE])).unwrap(), "[true, null, null]");
    }

    proptest! {
        #[test]
        fn damaged_bytes_are_refused_or_read(at in 0usize..200, to: u8, cut in 0usize..200) {
            let text = r#"{"bb": 1, "a": [true, null, "xä", 1.50, -70000, [[]]], "c": {"d": {"e": 12345678901}}}"#;
            let mut bytes = Node::parse(text).unwrap().bytes().to_vec();
            let at = at % bytes.len();
            bytes[at] = to;
            if cut < bytes.len() && cut % 3 == 0 {
                bytes.truncate(cut);
            }
            let unchecked = Json::of(&bytes);
            super::super::contains(unchecked, unchecked);
            if let Some(json) = Jsonb::from_stored(&bytes) {
                let _ = format!("{json:?}");
                assert!(compare(json.root(), json.root(), crate::TextOrder::BYTES).is_eq());
                super::super::encode_key(json.root(), crate::TextOrder::BYTES, &mut Vec::new());
            }
        }
    }
}
