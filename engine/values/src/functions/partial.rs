//! The functions that need only a part of their first argument, computed from its stored form.

use super::args::{int, int4_from_usize, text};
use super::{Function, bytes, json, jsonb, strings};
use crate::json::{Document, Located};
use crate::large::{ByteSource, LargeSource};
use crate::stored::corrupt_row_error;
use crate::{Datum, SqlResult, oids};

/// What a function reads of its first argument.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartialRead {
    ByteCount,
    CharCount,
    Bytes,
    Byte,
    Chars,
    Left,
    Right,
    /// A member or element, or the value at a path.
    JsonPart {
        is_path: bool,
        as_text: bool,
    },
    JsonHasKey,
    JsonType,
    JsonArrayLength,
    StoredSize,
    Compression,
}

/// A call, with the number of its arguments after the first. In a chain, each call applies to the result of the one before it.
pub type ChainedRead = (PartialRead, usize);

impl PartialRead {
    /// Returns `None` if the function needs the whole value.
    #[must_use]
    pub fn of<Run>(function: &Function<Run>) -> Option<PartialRead> {
        let (first, rest) = function.args.split_first()?;
        let takes_integers = rest.iter().all(|ty| ty.oid == oids::INT4);
        let part = |is_path, as_text| PartialRead::JsonPart { is_path, as_text };
        Some(match (first.oid, function.name) {
            (oids::JSONB, "->" | "jsonb_object_field" | "jsonb_array_element") => part(false, false),
            (oids::JSONB, "->>" | "jsonb_object_field_text" | "jsonb_array_element_text") => {
                part(false, true)
            }
            (oids::JSONB, "#>" | "jsonb_extract_path") => part(true, false),
            (oids::JSONB, "#>>" | "jsonb_extract_path_text") => part(true, true),
            (oids::JSONB, "?" | "jsonb_exists") => PartialRead::JsonHasKey,
            (oids::JSONB, "jsonb_typeof") => PartialRead::JsonType,
            (oids::JSONB, "jsonb_array_length") => PartialRead::JsonArrayLength,
            _ if !takes_integers => return None,
            (oids::TEXT | oids::BYTEA, "octet_length") | (oids::BYTEA, "length") => PartialRead::ByteCount,
            (oids::TEXT, "length" | "char_length" | "character_length") => PartialRead::CharCount,
            (oids::BYTEA, "substr" | "substring") => PartialRead::Bytes,
            (oids::BYTEA, "get_byte") => PartialRead::Byte,
            (oids::TEXT, "substr" | "substring") => PartialRead::Chars,
            (oids::TEXT, "left") => PartialRead::Left,
            (oids::TEXT, "right") => PartialRead::Right,
            (_, "pg_column_size") => PartialRead::StoredSize,
            (_, "pg_column_compression") => PartialRead::Compression,
            _ => return None,
        })
    }

    /// Whether the result depends on how the value is stored.
    #[must_use]
    pub fn describes_storage(self) -> bool {
        matches!(self, PartialRead::StoredSize | PartialRead::Compression)
    }

    /// Whether this read can continue a chain that ends with `inner`.
    #[must_use]
    pub fn can_follow(self, inner: PartialRead) -> bool {
        matches!(inner, PartialRead::JsonPart { as_text: false, .. }) && !self.describes_storage()
    }
}

/// Applies a chain of calls to a large value. `args` are their further arguments, in order.
pub async fn read_large(
    source: &mut impl LargeSource,
    chain: &[ChainedRead],
    args: &[Datum],
) -> SqlResult<Datum> {
    if args.iter().any(Datum::is_null) {
        return Ok(Datum::Null);
    }
    let (len, n, count) = (source.byte_count(), args.first().map_or(0, int), args.get(1).map(int));
    let distance = n.unsigned_abs() as usize;
    let chars = match chain.first().map(|(read, _)| *read) {
        Some(PartialRead::ByteCount) => return int4_from_usize(len),
        Some(PartialRead::CharCount) => return int4_from_usize(source.char_count().await?),
        Some(PartialRead::StoredSize) => {
            return int4_from_usize(source.compression().await?.map_or(len, |(_, size)| size));
        }
        Some(PartialRead::Compression) => {
            return Ok(source
                .compression()
                .await?
                .map_or(Datum::Null, |(method, _)| Datum::text(method.sql_name())));
        }
        Some(PartialRead::Bytes) => {
            let range = strings::substring_range(n, count)?;
            return Ok(Datum::Bytea(source.bytes(range.start.min(len)..range.end.min(len)).await?.into()));
        }
        Some(PartialRead::Byte) => {
            let at = bytes::index(n, len)?;
            return Ok(Datum::Int4(source.bytes(at..at + 1).await?[0].into()));
        }
        Some(PartialRead::Chars) => strings::substring_range(n, count)?,
        Some(PartialRead::Left) if n < 0 => 0..source.char_count().await?.saturating_sub(distance),
        Some(PartialRead::Left) => 0..distance,
        Some(PartialRead::Right) if n < 0 => distance..len.max(distance),
        Some(PartialRead::Right) => source.char_count().await?.saturating_sub(distance)..len,
        _ => return read_json(source, chain, args).await,
    };
    let range = source.char_offset(chars.start).await?..source.char_offset(chars.end).await?;
    std::str::from_utf8(source.bytes(range).await?).map(Datum::text).map_err(|_| corrupt_row_error())
}

/// Like [`read_large`], for a jsonb value that is stored uncompressed in its row.
pub fn read_inline_json(stored: &[u8], chain: &[ChainedRead], args: &[Datum]) -> SqlResult<Datum> {
    match chain {
        [(PartialRead::StoredSize, _)] => super::numbers::size_with_header(stored.len()),
        [(PartialRead::Compression, _)] => Ok(Datum::Null),
        _ if args.iter().any(Datum::is_null) => Ok(Datum::Null),
        _ => super::json_reader::read_inline(stored, chain, args),
    }
}

async fn read_json(
    source: &mut impl ByteSource,
    chain: &[ChainedRead],
    mut args: &[Datum],
) -> SqlResult<Datum> {
    let len = source.byte_count();
    let mut at = Located::at(source, 0..len).await?;
    for (read, count) in chain {
        let (own, later) = args.split_at(*count);
        args = later;
        let PartialRead::JsonPart { is_path, as_text } = *read else {
            return describe_json(source, at, *read, own).await;
        };
        let steps = if let [Datum::Array(path)] = own { &path.items[..] } else { own };
        for step in steps {
            let next = match step {
                Datum::Text(index) if is_path && at.is_array() => match index.trim_start().parse::<i32>() {
                    Ok(n) => at.element(source, n.into()).await?,
                    Err(_) => None,
                },
                Datum::Text(key) => at.member(source, key).await?,
                Datum::Null => None,
                index if at.is_array() || at.is_object() => at.element(source, int(index)).await?,
                // jsonb treats a scalar as a one-element array.
                index => matches!(int(index), 0 | -1).then_some(at),
            };
            let Some(next) = next else { return Ok(Datum::Null) };
            at = next;
        }
        if as_text {
            let part = at.decode(source).await?;
            return json::text_part(Some(Document::Encoded(part.root())));
        }
    }
    at.decode(source).await.map(Datum::Jsonb)
}

async fn describe_json(
    source: &mut impl ByteSource,
    at: Located,
    read: PartialRead,
    args: &[Datum],
) -> SqlResult<Datum> {
    let key = args.first().map_or("", text);
    Ok(match read {
        PartialRead::JsonHasKey if at.is_object() => Datum::Bool(at.find_key(source, key).await?.is_some()),
        PartialRead::JsonHasKey => Datum::Bool(jsonb::has(at.decode(source).await?.root(), key)),
        PartialRead::JsonType if at.is_object() => Datum::text("object"),
        PartialRead::JsonType if at.is_array() => Datum::text("array"),
        PartialRead::JsonType => Datum::text(at.decode(source).await?.root().type_name()),
        _ if at.is_array() => int4_from_usize(at.count)?,
        _ => json::array_length(&[Datum::Jsonb(at.decode(source).await?)])?,
    })
}
