//! Encoding and decoding of table rows. Updating a fixed-size column changes only that column's bytes, which keeps the redo small.
//! Adding a column needs no table rewrite, because each row records its column count. [`sextant_layout::row`] defines the layout.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::sync::Arc;

use bytes::BytesMut;
use sextant_layout::row::{
    ColumnLocation, FLAG_LARGE_VALUES, FLAG_WIDE_OFFSETS, FLAGS_MASK, RowOffsets, end_offset_size, header,
    is_null, null_bit,
};

use super::large::{self, Deferral, LargeValueLocation, POINTER_BYTES};
use super::{
    Datum, FormatContext, Inet, Interval, Jsonb, SqlError, SqlResult, SqlType, Text, TimeTz, TypeCategory,
    UserTypes, decode_binary, encode_binary, nested, oids, trim_blanks,
};
use crate::binary::{decode_numeric, encode_numeric};
use crate::described_datum;
use crate::stored::{corrupt_row_error, head};
use crate::text::characters;
use crate::{Numeric, as_utf8};

/// The largest column count that the row header can hold. Table creation enforces PostgreSQL's lower limit of 1600.
const MAX_COLUMNS: usize = !FLAGS_MASK as usize;

/// A shorter jsonb value is cheaper to decode than to defer.
const DEFERRED_JSON_BYTES_MIN: usize = 256;

/// Whether the row has any out-of-line or compressed values.
#[inline]
#[must_use]
pub fn has_large_values(row: &[u8]) -> bool {
    header(row).is_some_and(|header| header & FLAG_LARGE_VALUES != 0)
}

/// Returns the length of a type's values in a row, or 0 if it varies.
#[must_use]
pub fn fixed_len(ty: SqlType) -> usize {
    if ty.is_fixed_length() { ty.len() as usize } else { 0 }
}

fn offsets_of(types: &[SqlType]) -> RowOffsets {
    RowOffsets::new(types.iter().copied().map(fixed_len))
}

/// Encodes a single value as it would be stored in a row, for storage outside a row. Dropped fields get no slots.
#[must_use]
pub fn encode_value(datum: &Datum, ty: SqlType) -> Vec<u8> {
    let mut bytes = Vec::new();
    if ty.is_fixed_length() {
        bytes.resize(ty.len() as usize, 0);
        put_fixed(datum, &mut bytes);
    } else {
        put_var(datum, ty, &UserTypes::default(), &mut bytes);
    }
    bytes
}

/// Decodes a value that [`encode_value`] encoded.
pub fn decode_value(bytes: &[u8], ty: SqlType, user_types: &UserTypes) -> SqlResult<Datum> {
    if ty.is_fixed_length() { get_fixed(bytes, ty, user_types) } else { get_var(bytes, ty, user_types) }
}

/// The physical layout of a table's rows. Columns are only ever appended to it, never removed.
#[derive(Debug, Clone)]
pub struct RowLayout {
    types: Vec<SqlType>,
    /// For each column, its value in rows written before the column was added (like `attmissingval`).
    missing: Vec<Datum>,
    places: RowOffsets,
    /// The user-defined types that the columns use, including nested ones.
    user_types: Arc<UserTypes>,
    /// For each column, how one scan returns it. It is empty in the catalog's layouts.
    deferrals: Vec<Deferral>,
}

impl RowLayout {
    /// Creates a layout from each column's type and its value in rows written before the column was added.
    #[must_use]
    pub fn new(columns: impl IntoIterator<Item = (SqlType, Datum)>) -> RowLayout {
        let (types, missing): (Vec<_>, Vec<_>) = columns.into_iter().unzip();
        let places = offsets_of(&types);
        RowLayout { types, missing, places, user_types: Arc::default(), deferrals: Vec::new() }
    }

    /// Returns the layout with the user-defined types needed to decode its columns.
    #[must_use]
    pub fn with_user_types(self, user_types: UserTypes) -> RowLayout {
        RowLayout { user_types: Arc::new(user_types), ..self }
    }

    #[must_use]
    pub fn user_types(&self) -> &UserTypes {
        &self.user_types
    }

    /// Makes this the layout of a scan that defers the reading of some columns.
    pub fn set_deferrals(&mut self, deferrals: Vec<Deferral>) {
        self.deferrals = deferrals;
    }

    #[must_use]
    pub fn deferral(&self, column: usize) -> Deferral {
        self.deferrals.get(column).copied().unwrap_or_default()
    }

    /// Decodes the bytes of a variable-length column that is not large.
    #[inline]
    fn decode_var(&self, column: usize, stored: &[u8]) -> SqlResult<Datum> {
        let ty = self.types[column];
        if ty.oid == oids::JSONB
            && stored.len() >= DEFERRED_JSON_BYTES_MIN
            && self.deferral(column) == Deferral::Unread
        {
            return Ok(Datum::Bytea(stored.into()));
        }
        get_var(stored, ty, &self.user_types)
    }

    /// Returns an upper bound of the bytes that a value takes in the variable-length part of a row.
    #[must_use]
    pub fn value_size_bound(&self, column: usize, datum: &Datum) -> usize {
        self.var_size(datum, &self.places.column_locations[column])
    }

    #[inline(always)]
    fn var_size(&self, datum: &Datum, location: &ColumnLocation) -> usize {
        match (location, datum) {
            (ColumnLocation::Fixed { .. }, _) => 0,
            (_, Datum::Text(s)) => s.len(),
            _ => other_var_size(datum, &self.user_types),
        }
    }

    /// Returns an upper bound of a row's encoded size in bytes.
    #[must_use]
    pub fn size_bound(&self, row: &[Datum]) -> usize {
        let size = |(datum, location): (&Datum, &ColumnLocation)| match datum {
            Datum::Large(_) => POINTER_BYTES,
            _ => self.var_size(datum, location),
        };
        let values: usize = row.iter().zip(&self.places.column_locations).map(size).sum();
        2 + self.places.var_data_offset(true) + values
    }

    /// Returns the column offsets for rows that have all columns.
    #[inline]
    #[must_use]
    pub fn offsets(&self) -> &RowOffsets {
        &self.places
    }

    #[inline]
    #[must_use]
    pub fn column_type(&self, column: usize) -> SqlType {
        self.types[column]
    }

    /// Returns the number of columns.
    #[inline]
    #[must_use]
    pub fn column_count(&self) -> usize {
        self.types.len()
    }

    /// Chooses the columns to move out of line so that the row fits in `limit` bytes. It takes the longest values first, and only
    /// as many as needed.
    #[must_use]
    pub fn choose_out_of_line_columns(&self, row: &[Datum], limit: usize) -> Vec<usize> {
        let sizes =
            || row.iter().zip(&self.places.column_locations).map(|(datum, at)| self.var_size(datum, at));
        let mut total = self.size_bound(row);
        if total <= limit {
            return Vec::new();
        }
        let mut longest: Vec<(usize, usize)> = sizes()
            .enumerate()
            .map(|(n, size)| (size, n))
            .filter(|(size, _)| *size > POINTER_BYTES)
            .collect();
        longest.sort_unstable_by_key(|(size, n)| (Reverse(*size), *n));
        let mut moved = Vec::new();
        for (size, n) in longest {
            if total <= limit {
                break;
            }
            total -= size - POINTER_BYTES;
            moved.push(n);
        }
        moved
    }

    /// Returns the stored bytes of a variable-length column.
    #[must_use]
    pub fn stored_bytes<'d>(&self, column: usize, datum: &'d Datum) -> Cow<'d, [u8]> {
        match datum {
            Datum::Text(s) if self.types[column].is_blank_padded() => trim_blanks(s).as_bytes().into(),
            Datum::Text(s) => s.as_bytes().into(),
            Datum::Bytea(b) => (&**b).into(),
            Datum::Jsonb(json) => json.bytes().into(),
            other => {
                let mut bytes = Vec::new();
                put_var(other, self.types[column], &self.user_types, &mut bytes);
                bytes.into()
            }
        }
    }

    /// Whether the stored form of a variable-length column exceeds `limit` bytes.
    #[must_use]
    pub fn is_longer_than(&self, column: usize, datum: &Datum, limit: usize) -> bool {
        match datum {
            Datum::Large(at) => at.len as usize > limit,
            // The estimate is an upper bound, so the value is encoded only if the estimate exceeds the limit.
            _ => {
                self.value_size_bound(column, datum) > limit && self.stored_bytes(column, datum).len() > limit
            }
        }
    }

    /// Appends the encoded row. `row` must have a value of the right type, or an out-of-line pointer, for each column.
    pub fn encode(&self, row: &[Datum], out: &mut Vec<u8>) -> SqlResult<()> {
        if row.len() != self.types.len() || row.len() > MAX_COLUMNS {
            return Err(SqlError::internal("a row's number of columns does not match its table's layout"));
        }
        let start = out.len();
        let var_bytes: usize =
            row.iter().zip(&self.places.column_locations).map(|(datum, at)| self.var_size(datum, at)).sum();
        let wide = var_bytes > usize::from(u16::MAX);
        let (end_size, data) = (end_offset_size(wide), self.places.var_data_offset(wide));
        out.resize(start + data, 0);
        let mut flags = row.len() as u16 | if wide { FLAG_WIDE_OFFSETS } else { 0 };
        let mut large = Vec::new();
        for (n, (datum, ty)) in row.iter().zip(&self.types).enumerate() {
            match datum {
                Datum::Null => {
                    let (at, mask) = null_bit(n);
                    out[start + at] |= mask;
                }
                Datum::Large(at) => large.push((n, *at)),
                _ => {}
            }
            match self.places.column_locations[n] {
                ColumnLocation::Fixed { at, .. } => put_fixed(datum, &mut out[start + at..]),
                ColumnLocation::Var { ordinal } => {
                    put_var(datum, *ty, &self.user_types, out);
                    let end = (out.len() - start - data) as u32;
                    let at = start + self.places.end_offsets_start + ordinal * end_size;
                    out[at..at + end_size].copy_from_slice(&end.to_le_bytes()[..end_size]);
                }
            }
        }
        if !large.is_empty() {
            flags |= FLAG_LARGE_VALUES;
            large::put_pointers(&large, out);
        }
        out[start..start + 2].copy_from_slice(&flags.to_le_bytes());
        Ok(())
    }

    /// Returns the layout of rows that consist of these columns only.
    #[must_use]
    pub fn of_columns(&self, columns: &[usize]) -> RowLayout {
        let narrow = RowLayout::new(columns.iter().map(|n| (self.types[*n], Datum::Null)));
        RowLayout { user_types: self.user_types.clone(), ..narrow }
    }

    /// Opens a row for reading its columns.
    pub fn read<'a>(&'a self, bytes: &'a [u8]) -> SqlResult<RowReader<'a>> {
        let flags = header(bytes).ok_or_else(|| SqlError::corrupt("row is shorter than its header"))?;
        let count = usize::from(flags & !FLAGS_MASK);
        if count > self.types.len() {
            return Err(SqlError::corrupt("row has more columns than its table"));
        }
        // Offsets depend on the column count, so compute separate offsets for a row that was written before columns were added.
        let older = (count < self.types.len()).then(|| offsets_of(&self.types[..count]));
        let large = match flags & FLAG_LARGE_VALUES {
            0 => Vec::new(),
            _ => large::large_columns(bytes).ok_or_else(corrupt_row_error)?,
        };
        Ok(RowReader { layout: self, bytes, older, wide: flags & FLAG_WIDE_OFFSETS != 0, large })
    }

    /// Decodes the columns in `wanted` into `out`, NULL for the others.
    pub fn decode_into(&self, bytes: &[u8], wanted: &[bool], out: &mut Vec<Datum>) -> SqlResult<()> {
        self.decode_columns(bytes, wanted.iter().copied(), out)
    }

    /// Decodes every column.
    pub fn decode(&self, bytes: &[u8]) -> SqlResult<Vec<Datum>> {
        let mut row = Vec::with_capacity(self.types.len());
        self.decode_columns(bytes, std::iter::repeat(true), &mut row)?;
        Ok(row)
    }

    fn decode_columns(
        &self,
        bytes: &[u8],
        wanted: impl Iterator<Item = bool>,
        out: &mut Vec<Datum>,
    ) -> SqlResult<()> {
        let start = out.len();
        out.resize_with(start + self.types.len(), || Datum::Null);
        let places = out[start..].iter_mut().zip(wanted).enumerate();
        // Most rows have all columns and no flags.
        if header(bytes).map(usize::from) != Some(self.types.len()) {
            let row = self.read(bytes)?;
            for (n, (place, _)) in places.filter(|(_, (_, is_wanted))| *is_wanted) {
                *place = row.get(n)?;
            }
            return Ok(());
        }
        for (n, (place, is_wanted)) in places {
            if !is_wanted || is_null(bytes, n).ok_or_else(corrupt_row_error)? {
                continue;
            }
            let ty = &self.types[n];
            match self.places.column_locations[n] {
                ColumnLocation::Fixed { at, .. } => {
                    let stored = bytes.get(at..).ok_or_else(corrupt_row_error)?;
                    match ty.oid {
                        oids::INT4 => fill(place, Datum::Int4(i32::from_le_bytes(head(stored)?))),
                        oids::INT8 => fill(place, Datum::Int8(i64::from_le_bytes(head(stored)?))),
                        oids::FLOAT8 => fill(place, Datum::Float8(f64::from_le_bytes(head(stored)?))),
                        oids::DATE => fill(place, Datum::Date(i32::from_le_bytes(head(stored)?))),
                        oids::TIMESTAMP => fill(place, Datum::Timestamp(i64::from_le_bytes(head(stored)?))),
                        oids::TIMESTAMPTZ => {
                            fill(place, Datum::TimestampTz(i64::from_le_bytes(head(stored)?)))
                        }
                        _ => fill(place, get_fixed(stored, *ty, &self.user_types)?),
                    }
                }
                ColumnLocation::Var { ordinal } => {
                    let stored =
                        self.places.var_column_bytes(bytes, ordinal, false).ok_or_else(corrupt_row_error)?;
                    match ty.oid {
                        oids::TEXT | oids::VARCHAR | oids::BPCHAR => {
                            fill(place, Datum::Text(Text::default()));
                            if let Datum::Text(text) = place {
                                read_text(stored, ty, text).ok_or_else(corrupt_row_error)?;
                            }
                        }
                        oids::NUMERIC if let Some(number) = Numeric::from_short_binary(stored) => {
                            fill(place, Datum::Numeric(number))
                        }
                        _ => fill(place, self.decode_var(n, stored)?),
                    }
                }
            }
        }
        Ok(())
    }
}

/// Replaces a NULL, which needs no destructor.
#[inline(always)]
fn fill(null: &mut Datum, value: Datum) {
    std::mem::forget(std::mem::replace(null, value));
}

/// Replaces a string by a stored one, and restores the padding of char(n). Returns `None` for damaged bytes.
#[inline(always)]
pub(crate) fn read_text(bytes: &[u8], ty: &SqlType, text: &mut Text) -> Option<()> {
    let stored = as_utf8(bytes)?;
    if ty.is_blank_padded() {
        text.assign_padded(stored, ty.max_characters().unwrap_or(0).saturating_sub(characters(stored)));
    } else {
        text.assign(stored);
    }
    Some(())
}

/// A reader that decodes individual columns of one row.
pub struct RowReader<'a> {
    layout: &'a RowLayout,
    bytes: &'a [u8],
    older: Option<RowOffsets>,
    wide: bool,
    large: Vec<(usize, LargeValueLocation)>,
}

impl RowReader<'_> {
    /// Decodes column `n` (0-based). Returns [`Datum::Large`] for an out-of-line value that has not been fetched.
    pub fn get(&self, n: usize) -> SqlResult<Datum> {
        let places = self.older.as_ref().unwrap_or(&self.layout.places);
        let Some(slot) = places.column_locations.get(n) else {
            return self.layout.missing.get(n).cloned().ok_or_else(corrupt_row_error);
        };
        if is_null(self.bytes, n).ok_or_else(corrupt_row_error)? {
            return Ok(Datum::Null);
        }
        let (ty, user_types) = (self.layout.types[n], &*self.layout.user_types);
        match *slot {
            ColumnLocation::Fixed { at, .. } => {
                get_fixed(self.bytes.get(at..).ok_or_else(corrupt_row_error)?, ty, user_types)
            }
            ColumnLocation::Var { ordinal } => match self.large.iter().find(|(column, _)| *column == n) {
                None => self.layout.decode_var(
                    n,
                    places.var_column_bytes(self.bytes, ordinal, self.wide).ok_or_else(corrupt_row_error)?,
                ),
                Some((_, LargeValueLocation::Elsewhere(at))) => Ok(Datum::Large(*at)),
                Some((_, LargeValueLocation::Here(range))) => {
                    get_var(self.bytes.get(range.clone()).ok_or_else(corrupt_row_error)?, ty, user_types)
                }
            },
        }
    }
}

/// Returns an upper bound of the stored size of a variable-length value that is not a string.
fn other_var_size(datum: &Datum, user_types: &UserTypes) -> usize {
    match datum {
        Datum::Int8(_) => 8,
        Datum::Bytea(b) => b.len(),
        Datum::Jsonb(json) => json.bytes().len(),
        // These sizes are overestimates. At worst, the row uses wider column offsets than it needs.
        described_datum!() => datum.described().map_or(0, |value| value.size_bytes()),
        Datum::Numeric(n) => 8 + 2 * n.digit_count(),
        Datum::Range(_) | Datum::Multirange(_) | Datum::Array(_) | Datum::Record(_) => {
            nested::estimated_stored_size(datum, user_types)
        }
        Datum::Inet(_) => 18,
        Datum::Bits(bits) => 4 + bits.bytes().len(),
        _ => 0,
    }
}

pub(crate) fn put_fixed(datum: &Datum, out: &mut [u8]) {
    match datum {
        Datum::Bool(b) => out[0] = u8::from(*b),
        Datum::Int2(n) => out[..2].copy_from_slice(&n.to_le_bytes()),
        Datum::Int4(n) | Datum::Date(n) => out[..4].copy_from_slice(&n.to_le_bytes()),
        Datum::Int8(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) | Datum::Time(n) | Datum::Money(n) => {
            out[..8].copy_from_slice(&n.to_le_bytes())
        }
        Datum::TimeTz(time) => {
            out[..8].copy_from_slice(&time.time.to_le_bytes());
            out[8..12].copy_from_slice(&time.west.to_le_bytes());
        }
        Datum::Interval(interval) => {
            out[..8].copy_from_slice(&interval.micros.to_le_bytes());
            out[8..12].copy_from_slice(&interval.days.to_le_bytes());
            out[12..16].copy_from_slice(&interval.months.to_le_bytes());
        }
        Datum::Oid(n) => out[..4].copy_from_slice(&n.to_le_bytes()),
        Datum::Enum(label) => out[..4].copy_from_slice(&label.oid.to_le_bytes()),
        Datum::Float4(f) => out[..4].copy_from_slice(&f.to_le_bytes()),
        Datum::Float8(f) => out[..8].copy_from_slice(&f.to_le_bytes()),
        Datum::Uuid(id) => out[..16].copy_from_slice(id),
        Datum::MacAddr(address) => out[..6].copy_from_slice(address),
        Datum::MacAddr8(address) => out[..8].copy_from_slice(address),
        Datum::Null | Datum::Text(_) | Datum::Bytea(_) | Datum::Numeric(_) | Datum::Large(_) => {}
        Datum::Jsonb(_) | Datum::Inet(_) | Datum::Bits(_) | described_datum!() => {}
        Datum::Range(_) | Datum::Multirange(_) | Datum::Array(_) | Datum::Record(_) => {}
    }
}

pub(crate) fn get_fixed(bytes: &[u8], ty: SqlType, user_types: &UserTypes) -> SqlResult<Datum> {
    Ok(match ty.oid {
        oids::BOOL => Datum::Bool(head::<1>(bytes)?[0] != 0),
        oids::INT2 => Datum::Int2(i16::from_le_bytes(head(bytes)?)),
        oids::INT4 => Datum::Int4(i32::from_le_bytes(head(bytes)?)),
        oids::INT8 | oids::PG_LSN | oids::XID8 => Datum::Int8(i64::from_le_bytes(head(bytes)?)),
        oids::FLOAT4 => Datum::Float4(f32::from_le_bytes(head(bytes)?)),
        oids::FLOAT8 => Datum::Float8(f64::from_le_bytes(head(bytes)?)),
        oids::DATE => Datum::Date(i32::from_le_bytes(head(bytes)?)),
        oids::TIMESTAMP => Datum::Timestamp(i64::from_le_bytes(head(bytes)?)),
        oids::TIMESTAMPTZ => Datum::TimestampTz(i64::from_le_bytes(head(bytes)?)),
        oids::UUID => Datum::Uuid(head(bytes)?),
        oids::MACADDR => Datum::MacAddr(head(bytes)?),
        oids::MACADDR8 => Datum::MacAddr8(head(bytes)?),
        oids::TIME => Datum::Time(i64::from_le_bytes(head(bytes)?)),
        oids::MONEY => Datum::Money(i64::from_le_bytes(head(bytes)?)),
        oids::TIMETZ => Datum::TimeTz(TimeTz {
            time: i64::from_le_bytes(head(bytes)?),
            west: i32::from_le_bytes(head(bytes.get(8..).ok_or_else(corrupt_row_error)?)?),
        }),
        oids::INTERVAL => {
            let part = |at: usize| {
                bytes.get(at..).ok_or_else(corrupt_row_error).and_then(head).map(i32::from_le_bytes)
            };
            let micros = i64::from_le_bytes(head(bytes)?);
            Datum::Interval(Interval { micros, days: part(8)?, months: part(12)? })
        }
        _ if ty.is_oid() => Datum::Oid(u32::from_le_bytes(head(bytes)?)),
        _ if ty.is_enum() => {
            let unknown = || SqlError::corrupt("row refers to an unknown enum label");
            Datum::Enum(user_types.enum_label(ty, bytes).ok_or_else(unknown)?)
        }
        _ => return Err(corrupt_row_error()),
    })
}

pub(crate) fn put_var(datum: &Datum, ty: SqlType, user_types: &UserTypes, out: &mut Vec<u8>) {
    match datum {
        Datum::Text(s) if ty.is_blank_padded() => out.extend_from_slice(trim_blanks(s).as_bytes()),
        Datum::Text(s) => out.extend_from_slice(s.as_bytes()),
        Datum::Bytea(b) => out.extend_from_slice(b),
        // A tid is the only `Int8` datum that is stored as a variable-length column.
        Datum::Int8(n) => out.extend_from_slice(&n.to_le_bytes()),
        Datum::Jsonb(json) => out.extend_from_slice(json.bytes()),
        described_datum!() => datum.described().into_iter().for_each(|value| value.write_stored(out)),
        Datum::Numeric(n) => encode_numeric(n, out),
        Datum::Bits(_) => {
            let mut bytes = BytesMut::new();
            encode_binary(datum, ty, &mut bytes);
            out.extend_from_slice(&bytes);
        }
        Datum::Inet(inet) => {
            out.push(inet.bits());
            out.extend_from_slice(inet.bytes());
        }
        Datum::Range(_) | Datum::Multirange(_) | Datum::Array(_) | Datum::Record(_) => {
            nested::encode_nested(datum, ty, user_types, out)
        }
        _ => {}
    }
}

#[inline(always)]
pub(crate) fn decode_inet(bytes: &[u8]) -> Option<Inet> {
    let (bits, address) = bytes.split_first()?;
    Inet::from_bytes(address, *bits)
}

pub(crate) fn get_var(bytes: &[u8], ty: SqlType, user_types: &UserTypes) -> SqlResult<Datum> {
    match ty.oid {
        oids::TEXT | oids::VARCHAR => as_utf8(bytes).map(Datum::text).ok_or_else(corrupt_row_error),
        oids::BYTEA => Ok(Datum::Bytea(bytes.into())),
        oids::TID => Ok(Datum::Int8(i64::from_le_bytes(head(bytes)?))),
        oids::JSONB => Jsonb::from_stored(bytes).map(Datum::Jsonb).ok_or_else(corrupt_row_error),
        oids::NUMERIC => decode_numeric(bytes, ty).map(Datum::Numeric).map_err(|_| corrupt_row_error()),
        oids::BIT | oids::VARBIT => decode_binary(bytes, ty.without_modifier(), &FormatContext::default())
            .map_err(|_| corrupt_row_error()),
        oids::INET | oids::CIDR => decode_inet(bytes).map(Datum::Inet).ok_or_else(corrupt_row_error),
        _ if let Some(descriptor) = ty.descriptor() => {
            (descriptor.load)(bytes, ty).ok_or_else(corrupt_row_error)
        }
        _ if ty.is_array() || ty.is_row() => nested::decode_nested(bytes, ty, user_types),
        _ if ty.category() == TypeCategory::Range => nested::decode_stored_range(bytes, ty),
        _ => {
            let mut text = Text::default();
            read_text(bytes, &ty, &mut text).ok_or_else(corrupt_row_error)?;
            Ok(Datum::text(text))
        }
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `decode_value`")]
pub use self::decode_value as from_stored;
#[deprecated(since = "0.3.0", note = "renamed to `encode_value`")]
pub use self::encode_value as stored;
#[deprecated(since = "0.3.0", note = "renamed to `has_large_values`")]
pub use self::has_large_values as has_large;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn layout(types: &[SqlType]) -> RowLayout {
        RowLayout::new(types.iter().map(|t| (*t, Datum::Null)))
    }

    fn bytes(layout: &RowLayout, row: &[Datum]) -> Vec<u8> {
        let mut out = Vec::new();
        layout.encode(row, &mut out).unwrap();
        out
    }

    #[test]
    fn an_integer_update_changes_four_bytes_at_most() {
        let l = layout(&[SqlType::INT4, SqlType::TEXT, SqlType::INT4, SqlType::BPCHAR.with_length(84)]);
        let row = |n| [Datum::Int4(1), Datum::text("hello"), Datum::Int4(n), Datum::text(" ".repeat(84))];
        let (a, b) = (bytes(&l, &row(0)), bytes(&l, &row(-1)));
        assert_eq!(a.len(), b.len());
        assert_eq!(a.iter().zip(&b).filter(|(x, y)| x != y).count(), 4);
        assert_eq!(a.len(), 2 + 1 + 8 + 4 + 5, "char(n) is stored without its padding");
        assert_eq!(l.decode(&a).unwrap(), row(0));
    }

    #[test]
    fn a_whole_row_is_decoded_like_its_single_columns() {
        let columns = [
            ("-7", SqlType::INT4),
            ("-8", SqlType::INT8),
            ("0.1", SqlType::FLOAT8),
            ("1999-12-31", SqlType::DATE),
            ("1999-12-31 23:59:58.5", SqlType::TIMESTAMP),
            ("2026-01-02 03:04:05+06", SqlType::TIMESTAMPTZ),
            ("", SqlType::TEXT),
            ("longer than the inline limit", SqlType::VARCHAR),
            ("größe", SqlType::BPCHAR.with_length(100)),
            ("blanks  ", SqlType::BPCHAR),
            ("1200000.50", SqlType::NUMERIC),
        ];
        let l = layout(&columns.map(|(_, ty)| ty));
        let row = columns.map(|(text, ty)| crate::decode_text(text, ty, &FormatContext::default()).unwrap());
        let stored = bytes(&l, &row);
        assert_eq!(l.decode(&stored).unwrap(), row);
        for (n, value) in row.iter().enumerate() {
            assert_eq!(&l.read(&stored).unwrap().get(n).unwrap(), value);
        }
    }

    #[test]
    fn a_row_older_than_a_column_has_its_missing_value() {
        let old = layout(&[SqlType::INT4, SqlType::TEXT]);
        let row = bytes(&old, &[Datum::Int4(7), Datum::text("x")]);
        let new = RowLayout::new([
            (SqlType::INT4, Datum::Null),
            (SqlType::TEXT, Datum::Null),
            (SqlType::INT8, Datum::Int8(42)),
            (SqlType::TEXT, Datum::Null),
        ]);
        let decoded = new.decode(&row).unwrap();
        assert_eq!(decoded, [Datum::Int4(7), Datum::text("x"), Datum::Int8(42), Datum::Null]);
    }

    #[test]
    fn the_longest_values_go_elsewhere() {
        let l = layout(&[SqlType::TEXT, SqlType::INT4, SqlType::TEXT, SqlType::TEXT, SqlType::TEXT]);
        let text = |n: usize| Datum::text("x".repeat(n));
        let mut row = [text(900), Datum::Int4(1), text(5000), text(1500), Datum::Null];
        assert_eq!(l.choose_out_of_line_columns(&row, 8000), [0usize; 0]);
        assert_eq!(l.choose_out_of_line_columns(&row, 4000), [2]);
        assert_eq!(l.choose_out_of_line_columns(&row, 2000), [2, 3]);
        assert_eq!(l.choose_out_of_line_columns(&row, 10), [2, 3, 0], "no more can be done about it");
        let at = large::LargeRef { writer: 7, number: 1, len: 5000 };
        row[2] = Datum::Large(at);
        assert_eq!(l.choose_out_of_line_columns(&row, 4000), [0usize; 0]);
        let bytes = bytes(&l, &row);
        assert!(has_large_values(&bytes));
        assert_eq!(l.decode(&bytes).unwrap(), row);
        let mut filling = large::LargeValueInliner::new(&bytes).unwrap();
        let start = filling.buffer_mut().len();
        filling.buffer_mut().extend_from_slice("x".repeat(5000).as_bytes());
        filling.record_fetched(2, start);
        row[2] = text(5000);
        assert_eq!(l.decode(&filling.finish()).unwrap(), row);
    }

    #[test]
    fn long_values_use_wide_offsets() {
        let l = layout(&[SqlType::TEXT, SqlType::TEXT]);
        let row = [Datum::text("a".repeat(70_000)), Datum::text("b")];
        assert_eq!(l.decode(&bytes(&l, &row)).unwrap(), row);
    }

    proptest! {
        #[test]
        fn rows_come_back(a: Option<i32>, s in prop::option::of("[^\0]{0,50}"), c: Option<i64>, b: Option<Vec<u8>>,
                          n: Option<i64>, t: Option<bool>) {
            let l = layout(&[SqlType::INT4, SqlType::TEXT, SqlType::INT8, SqlType::BYTEA, SqlType::NUMERIC, SqlType::BOOL]);
            let row = [
                a.map_or(Datum::Null, Datum::Int4),
                s.map_or(Datum::Null, Datum::text),
                c.map_or(Datum::Null, Datum::Int8),
                b.map_or(Datum::Null, |b| Datum::Bytea(b.into())),
                n.map_or(Datum::Null, |n| Datum::numeric(crate::Numeric::from_parts(n.into(), 3))),
                t.map_or(Datum::Null, Datum::Bool),
            ];
            prop_assert_eq!(l.decode(&bytes(&l, &row)).unwrap(), row);
        }

        #[test]
        fn damaged_rows_are_errors(raw: Vec<u8>) {
            let l = layout(&[SqlType::INT4, SqlType::TEXT, SqlType::NUMERIC]);
            let _ = l.decode(&raw);
        }
    }
}
