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

use std::fmt;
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

    /// Validates and wraps the bytes stored in a row. Returns `None` if they are not valid jsonb.
    pub(crate) fn from_stored(bytes: &[u8]) -> Option<Jsonb> {
        is_sound(bytes, DEPTH_MAX).then(|| Jsonb(bytes.into()))
    }

    /// Validates and copies a part of the bytes that are stored in a row.
    pub(crate) fn from_stored_part(json: Json<'_>) -> Option<Jsonb> {
        match json {
            Json::Array(Elements(table)) | Json::Object(Members(table)) => Jsonb::from_stored(table.0),
            scalar => Node::from(scalar).encode().ok().filter(|json| is_sound(json.bytes(), 0)),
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

    /// Whether the offset table is consistent with the data that follows it, and all keys and values are valid.
    fn is_sound(self, keys: usize, depth: usize) -> bool {
        let Some(size) = keys.checked_add(self.len()).and_then(|parts| parts.checked_mul(4)) else {
            return false;
        };
        let parts = self.0.get(CONTAINER_HEADER_BYTES..).and_then(|rest| rest.split_at_checked(size));
        let Some((ends, data)) = parts.filter(|_| (1..=depth).contains(&self.depth())) else { return false };
        let (mut start, below) = (0, self.depth() - 1);
        for (n, end) in ends.as_chunks::<4>().0.iter().enumerate() {
            let end = u32::from_le_bytes(*end) as usize;
            match data.get(start..end) {
                Some(key) if n < keys && as_utf8(key).is_some() => {}
                Some(value) if n >= keys && is_sound(value, below) => {}
                _ => return false,
            }
            start = end;
        }
        sextant_resources::checkpoint_after(size);
        start == data.len()
    }
}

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
        (n < self.len()).then(|| Json::of(self.0.part(n, self.len())))
    }

    pub(crate) fn iter(self) -> impl ExactSizeIterator<Item = Json<'a>> + Clone {
        let len = self.len();
        (0..len).map(move |n| Json::of(self.0.part(n, len)))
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
        let value = |n: usize| Json::of(other.0.part(len + n, 2 * len));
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
                    return Some(Json::of(self.0.part(len + middle, 2 * len)));
                }
            }
        }
        None
    }

    pub(crate) fn iter(self) -> impl ExactSizeIterator<Item = (&'a str, Json<'a>)> + Clone {
        let len = self.len();
        (0..len).map(move |n| {
            let key = as_utf8(self.key(n)).unwrap_or_default();
            (key, Json::of(self.0.part(len + n, 2 * len)))
        })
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

/// Whether the bytes are a valid jsonb value that nests no deeper than `depth`.
#[inline]
fn is_sound(bytes: &[u8], depth: usize) -> bool {
    let Some((kind, rest)) = bytes.split_first() else { return false };
    match *kind {
        NULL | FALSE | TRUE => rest.is_empty(),
        INTEGER => matches!(rest.len(), 1 | 2 | 4 | 8),
        NUMERIC => {
            rest.len() >= 8 && rest.len() == 8 + 2 * usize::from(u16::from_be_bytes([rest[0], rest[1]]))
        }
        STRING => as_utf8(rest).is_some(),
        ARRAY => Table(bytes).is_sound(0, depth),
        OBJECT => Table(bytes).is_sound(Table(bytes).len(), depth),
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
            }
        }
    }
}
