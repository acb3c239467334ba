//! The hashes by which rows are routed to hash partitions. They are those of PostgreSQL's extended hash functions on x86-64.
//!
//! Invariants: equal values have equal hashes, and a hash never changes, because it decides where a stored row belongs.

mod lookup3;

pub use lookup3::hash_bytes_extended;

use crate::json::Json;
use crate::key::KeyOrder;
use crate::string::char_byte;
use crate::{Bound, Datum, Numeric, Range, SqlType, hstore, key, lsn, oids, tid, trim_blanks};

/// PostgreSQL's HASH_PARTITION_SEED.
const SEED: u64 = 0x7A5B_2236_7996_DCFD;

/// Returns PostgreSQL's hash of a value in a partition key. A type that PostgreSQL cannot hash uses its index key.
pub fn partition_hash(value: &Datum, ty: SqlType) -> u64 {
    match value {
        Datum::Null => 0,
        Datum::Bool(b) => of_word(u32::from(*b)),
        Datum::Int2(n) => of_integer(i64::from(*n)),
        Datum::Int4(n) | Datum::Date(n) => of_integer(i64::from(*n)),
        Datum::Oid(n) => of_word(*n),
        Datum::Enum(label) => of_word(label.oid),
        Datum::Int8(n) if ty.oid == oids::TID => {
            let (block, offset) = tid::to_block_and_offset(*n);
            of_bytes([(block >> 16) as u16, block as u16, offset].map(u16::to_le_bytes).as_flattened())
        }
        Datum::Int8(n) if matches!(ty.oid, oids::PG_LSN | oids::XID8) => {
            of_integer(lsn::lsn_from_stored(*n).cast_signed())
        }
        Datum::Int8(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) | Datum::Time(n) => of_integer(*n),
        Datum::TimeTz(time) => of_integer(time.time) ^ of_word(time.west.cast_unsigned()),
        Datum::Interval(interval) => of_integer(interval.total_micros() as i64),
        Datum::Float4(f) => float_hash(f64::from(*f), SEED),
        Datum::Float8(f) => float_hash(*f, SEED),
        Datum::Numeric(n) => of_numeric(n),
        Datum::Text(text) if ty.oid == oids::CHAR => of_integer(char_byte(text).cast_signed().into()),
        Datum::Text(text) if ty.oid == oids::HSTORE => of_hstore(text),
        Datum::Text(text) if ty.text_order().is_deterministic() => of_text(text, ty),
        Datum::Bytea(bytes) => of_bytes(bytes),
        Datum::Uuid(bytes) => of_bytes(bytes),
        Datum::MacAddr(bytes) => of_bytes(bytes),
        Datum::MacAddr8(bytes) => of_bytes(bytes),
        Datum::Inet(inet) => {
            let family = if inet.bytes().len() == 4 { 2 } else { 3 };
            of_bytes(&[&[family, inet.bits()][..], inet.bytes()].concat())
        }
        Datum::Jsonb(document) => of_jsonb(document.root()),
        Datum::Range(range) => of_range(range),
        Datum::Multirange(all) => of_sequence(1, all.ranges().iter().map(of_range)),
        Datum::Array(array) if ty.oid == oids::OIDVECTOR => {
            let words =
                array.items.iter().filter_map(Datum::as_i64).flat_map(|oid| (oid as u32).to_le_bytes());
            of_bytes(&words.collect::<Vec<u8>>())
        }
        Datum::Array(array) => {
            let element = SqlType { collation: ty.collation, ..array.element };
            of_sequence(1, array.items.iter().map(|item| partition_hash(item, element)))
        }
        Datum::Record(record) => {
            let fields = record.values.iter().zip(&record.shape.fields);
            of_sequence(0, fields.map(|(value, field)| partition_hash(value, field.ty)))
        }
        other => of_index_key(other, ty),
    }
}

/// Returns the hash that tables from before format 26 use. For most types it is not PostgreSQL's.
pub fn legacy_partition_hash(value: &Datum, ty: SqlType) -> u64 {
    match value {
        Datum::Int2(_)
        | Datum::Int4(_)
        | Datum::Date(_)
        | Datum::Oid(_)
        | Datum::Enum(_)
        | Datum::Bytea(_) => partition_hash(value, ty),
        Datum::Int8(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) => of_integer(*n),
        Datum::Text(text) if ty.text_order().is_deterministic() => of_text(text, ty),
        other => of_index_key(other, ty),
    }
}

/// Folds a 64-bit integer into the 32 bits that are hashed. A value that fits in 32 bits is unchanged.
pub fn fold_int8_for_hash(n: i64) -> u32 {
    let (low, high) = (n as u32, (n >> 32) as u32);
    low ^ if n >= 0 { high } else { !high }
}

fn of_word(word: u32) -> u64 {
    lookup3::hash_word(word, SEED)
}

fn of_bytes(bytes: &[u8]) -> u64 {
    hash_bytes_extended(bytes, SEED)
}

fn of_integer(n: i64) -> u64 {
    integer_hash(n, SEED)
}

pub(crate) fn integer_hash(n: i64, seed: u64) -> u64 {
    lookup3::hash_word(fold_int8_for_hash(n), seed)
}

fn of_index_key(value: &Datum, ty: SqlType) -> u64 {
    let mut bytes = Vec::new();
    key::encode(value, ty, KeyOrder::default(), &mut bytes);
    of_bytes(&bytes)
}

fn of_text(text: &str, ty: SqlType) -> u64 {
    match ty.oid {
        oids::BPCHAR => of_bytes(trim_blanks(text).as_bytes()),
        oids::CITEXT => of_bytes(crate::case::citext_form(text).as_bytes()),
        _ => of_bytes(text.as_bytes()),
    }
}

pub(crate) fn float_hash(f: f64, seed: u64) -> u64 {
    const QUIET_NAN: u64 = 0x7ff8 << 48;
    let bits = if f.is_nan() { QUIET_NAN } else { f.to_bits() };
    if f == 0.0 { seed } else { hash_bytes_extended(&bits.to_le_bytes(), seed) }
}

/// Hashes the significant base-10000 digits and their weight. The sign does not count.
fn of_numeric(n: &Numeric) -> u64 {
    if !n.is_finite() {
        return SEED;
    }
    if n.is_zero() {
        return SEED - 1;
    }
    let digits = n.digits();
    let bytes: Vec<u8> = digits.groups.iter().flat_map(|group| group.to_le_bytes()).collect();
    of_bytes(&bytes) ^ i64::from(digits.weight).cast_unsigned()
}

fn of_sequence(start: u64, parts: impl Iterator<Item = u64>) -> u64 {
    parts.fold(start, |sum, part| sum.wrapping_mul(31).wrapping_add(part))
}

/// Rotates each half of `sum` by one bit, and mixes `next` in.
fn followed_by(sum: u64, next: u64) -> u64 {
    let [high, low] = [(sum >> 32) as u32, sum as u32].map(|half| u64::from(half.rotate_left(1)));
    (high << 32 | low) ^ next
}

/// Hashes the flags of a range's binary format, and its finite bounds.
fn of_range(range: &Range) -> u64 {
    const EMPTY: u32 = 1;
    const LOWER_INCLUSIVE: u32 = 2;
    const LOWER_INFINITE: u32 = 8;
    let Some((lower, upper)) = &range.bounds else { return followed_by(of_word(EMPTY), 0) };
    let [(lower_flags, lower), (upper_flags, upper)] =
        [lower, upper].map(|bound: &Bound| match &bound.value {
            Some(value) => {
                (if bound.inclusive { LOWER_INCLUSIVE } else { 0 }, partition_hash(value, range.element))
            }
            None => (LOWER_INFINITE, 0),
        });
    followed_by(of_word(lower_flags | upper_flags << 1) ^ lower, upper)
}

const JSON_ARRAY: u64 = 0x4000_0000_4000_0000;
const JSON_OBJECT: u64 = 0x2000_0000_2000_0000;

fn of_jsonb(root: Json<'_>) -> u64 {
    match root {
        Json::Array(items) if items.len() == 0 => SEED,
        Json::Object(members) if members.len() == 0 => SEED,
        Json::Array(_) | Json::Object(_) => add_json(0, root),
        // PostgreSQL stores a scalar as an array of one element.
        scalar => add_json(JSON_ARRAY, scalar),
    }
}

fn add_json(sum: u64, json: Json<'_>) -> u64 {
    match json {
        Json::Null => followed_by(sum, SEED + 1),
        Json::Bool(b) => followed_by(sum, of_word(u32::from(b))),
        Json::Number(n) => followed_by(sum, of_numeric(&n.numeric())),
        Json::String(text) => followed_by(sum, of_bytes(text.as_bytes())),
        Json::Array(items) => items.iter().fold(sum ^ JSON_ARRAY, add_json),
        Json::Object(members) => members
            .iter()
            .fold(sum ^ JSON_OBJECT, |sum, (key, value)| add_json(add_json(sum, Json::String(key)), value)),
    }
}

/// Hashes the bytes that PostgreSQL stores for an hstore: the number of pairs, the end of each string, and the strings.
fn of_hstore(text: &str) -> u64 {
    const MARKED: u32 = 1 << 31;
    const NULL: u32 = 1 << 30;
    let pairs = hstore::parse(text).unwrap_or_default();
    let (mut words, mut strings) = (vec![pairs.len() as u32], String::new());
    for string in pairs.iter().flat_map(|(key, value)| [Some(key.as_str()), value.as_deref()]) {
        strings.push_str(string.unwrap_or_default());
        words.push(strings.len() as u32 | if string.is_none() { NULL } else { 0 });
    }
    words.iter_mut().take(2).for_each(|word| *word |= MARKED);
    of_bytes(&words.into_iter().flat_map(u32::to_le_bytes).chain(strings.bytes()).collect::<Vec<u8>>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_those_of_postgresql() {
        // The expected values come from hashint4extended(1, 8816678312871386365) and related functions.
        assert_eq!(of_word(1) as i64, 5_968_994_663_651_403_477);
        assert_eq!(of_bytes(b"hello") as i64, -2_635_279_551_741_001_039);
        assert_eq!(of_bytes(b"hello world, how are you") as i64, -5_693_038_418_912_497_156);
    }
}
