//! The storage format of arrays, composite values and ranges inside a row. Nested values are stored like columns: for example, an
//! enum label is stored by OID, so that it can be renamed.
//!
//! ```text
//! array       u8 dimensions, i32 length and i32 lower bound of each, then the elements
//! row         u16 slots, then their values; the slot of a dropped field is skipped, and written as NULL
//! value       u32 length (all bits set: NULL), then the bytes as stored in a column
//! range       u8 flags: 1 empty, 2 lower inclusive, 4 upper inclusive; unless empty, both bound values (NULL if infinite)
//! multirange  its ranges, each prefixed with its length like a value
//! ```
//! Numbers are little-endian.

use std::sync::Arc;

use crate::array::{DIMENSIONS_MAX, Dimension};
use crate::row::{put_fixed, put_var};
use crate::stored::corrupt_row_error;
use crate::{
    Array, Bound, Datum, Multirange, Numeric, Range, Record, SqlResult, SqlType, Text, UserTypes, as_utf8,
    oids,
};

const NULL: u32 = u32::MAX;

/// Estimates the stored size of a value in bytes.
pub(crate) fn estimated_stored_size(datum: &Datum, user_types: &UserTypes) -> usize {
    let all = |values: &[Datum]| {
        values.iter().map(|value| 20 + estimated_stored_size(value, user_types)).sum::<usize>()
    };
    match datum {
        Datum::Array(array) => 1 + 8 * array.dims.len() + all(&array.items),
        Datum::Record(record) => 2 + 4 * user_types.dropped_slots_max() + all(&record.values),
        Datum::Range(range) => range_size(range, user_types),
        Datum::Multirange(of) => of.ranges().iter().map(|range| 4 + range_size(range, user_types)).sum(),
        other => other.heap_bytes(),
    }
}

fn range_size(range: &Range, user_types: &UserTypes) -> usize {
    let bounds = range.bounds.iter().flat_map(|(lower, upper)| [&lower.value, &upper.value]);
    let size = |value: &Datum| estimated_stored_size(value, user_types);
    1 + bounds.map(|value| 20 + value.as_ref().map_or(0, size)).sum::<usize>()
}

/// Appends an array, a composite value, a range or a multirange in storage format.
pub(crate) fn encode_nested(datum: &Datum, ty: SqlType, user_types: &UserTypes, out: &mut Vec<u8>) {
    match datum {
        Datum::Array(array) => {
            out.push(array.dims.len() as u8);
            for n in array.dims.iter().flat_map(|dim| [dim.len, dim.lower]) {
                out.extend_from_slice(&n.to_le_bytes());
            }
            let element = stored_type(array.element, ty.element());
            array.items.iter().for_each(|item| put_value(item, element, user_types, out));
        }
        Datum::Record(record) => put_row(record, ty, user_types, out),
        Datum::Range(range) => put_range(range, user_types, out),
        Datum::Multirange(of) => {
            for range in of.ranges() {
                let start = out.len() + 4;
                out.extend_from_slice(&[0; 4]);
                put_range(range, user_types, out);
                let len = (out.len() - start) as u32;
                out[start - 4..start].copy_from_slice(&len.to_le_bytes());
            }
        }
        _ => {}
    }
}

/// Returns the type with which an element or field is encoded. An anonymous row must get the slots of the type that will decode it.
fn stored_type(own: SqlType, declared: Option<SqlType>) -> SqlType {
    declared.filter(|ty| ty.is_row() || ty.is_array()).unwrap_or(own)
}

fn put_row(record: &Record, ty: SqlType, user_types: &UserTypes, out: &mut Vec<u8>) {
    let shape = if user_types.dropped_slots_max() > 0 { user_types.shape_of(ty.oid) } else { None };
    let mut dropped = user_types.dropped_slots(ty).iter().copied().peekable();
    let (start, mut slot) = (out.len(), 0);
    out.extend_from_slice(&[0; 2]);
    for (n, (value, field)) in record.values.iter().zip(&record.shape.fields).enumerate() {
        while dropped.next_if_eq(&slot).is_some() {
            out.extend_from_slice(&NULL.to_le_bytes());
            slot += 1;
        }
        let declared = shape.and_then(|shape| shape.fields.get(n)).map(|field| field.ty);
        put_value(value, stored_type(field.ty, declared), user_types, out);
        slot += 1;
    }
    out[start..start + 2].copy_from_slice(&(slot as u16).to_le_bytes());
}

const EMPTY: u8 = 1;
const HAS_LOWER: u8 = 2;
const HAS_UPPER: u8 = 4;

fn put_range(range: &Range, user_types: &UserTypes, out: &mut Vec<u8>) {
    let Some((lower, upper)) = &range.bounds else { return out.push(EMPTY) };
    let flag = |bound: &Bound, flag: u8| if bound.inclusive { flag } else { 0 };
    out.push(flag(lower, HAS_LOWER) | flag(upper, HAS_UPPER));
    for bound in [lower, upper] {
        put_value(bound.value.as_ref().unwrap_or(&Datum::Null), range.element, user_types, out);
    }
}

/// Decodes a stored range or multirange of type `ty`.
pub(crate) fn decode_stored_range(bytes: &[u8], ty: SqlType) -> SqlResult<Datum> {
    let (family, _, element) = ty.range_family().ok_or_else(corrupt_row_error)?;
    let types = UserTypes::default();
    if family.oid == ty.oid {
        let mut range = Range::empty(element);
        read_range(bytes, &types, &mut range).ok_or_else(corrupt_row_error)?;
        return Ok(Datum::Range(range.into()));
    }
    let mut ranges = Multirange::new(element, Vec::new());
    read_multirange(bytes, &types, &mut ranges).ok_or_else(corrupt_row_error)?;
    Ok(Datum::Multirange(ranges.into()))
}

/// Splits off the bytes of the next value, which are `None` for NULL.
#[inline(always)]
fn next_value<'b>(rest: &mut &'b [u8]) -> Option<Option<&'b [u8]>> {
    let (len, others) = rest.split_first_chunk()?;
    let (value, others) = match u32::from_le_bytes(*len) {
        NULL => (None, others),
        len => others.split_at_checked(len as usize).map(|(value, others)| (Some(value), others))?,
    };
    *rest = others;
    Some(value)
}

/// Returns a value that [`Datum::overwrite`] turns into one of type `ty` without the general decoder, or else NULL.
#[inline]
fn placeholder(ty: SqlType) -> Datum {
    match ty.oid {
        oids::INT4 => Datum::Int4(0),
        oids::INT8 => Datum::Int8(0),
        oids::FLOAT8 => Datum::Float8(0.0),
        oids::DATE => Datum::Date(0),
        oids::TIMESTAMP => Datum::Timestamp(0),
        oids::TIMESTAMPTZ => Datum::TimestampTz(0),
        oids::UUID => Datum::Uuid([0; 16]),
        oids::NUMERIC => Datum::Numeric(Numeric::from_parts(0, 0)),
        oids::TEXT | oids::VARCHAR => Datum::Text(Text::default()),
        _ => Datum::Null,
    }
}

/// Like [`Datum::overwrite`], for a part of an array, row or range. An integer needs no call.
#[inline(always)]
fn read_part(part: &mut Datum, bytes: &[u8], ty: &SqlType, user_types: &UserTypes) -> Option<()> {
    if let Datum::Int4(n) = part {
        *n = i32::from_le_bytes(*bytes.first_chunk()?);
        return Some(());
    }
    read_other_part(part, bytes, ty, user_types)
}

#[inline(never)]
fn read_other_part(part: &mut Datum, bytes: &[u8], ty: &SqlType, user_types: &UserTypes) -> Option<()> {
    part.overwrite_by_ref(bytes, ty, user_types)
}

/// Replaces a range by a stored one of the same type. Returns `None` for damaged bytes.
#[inline(always)]
pub(crate) fn read_range(bytes: &[u8], user_types: &UserTypes, range: &mut Range) -> Option<()> {
    let (flags, mut rest) = bytes.split_first()?;
    if flags & EMPTY != 0 {
        range.bounds = None;
        return Some(());
    }
    let unbounded = || (Bound::lower(Datum::Null, false), Bound::upper(Datum::Null, false));
    let (lower, upper) = range.bounds.get_or_insert_with(unbounded);
    read_bound(next_value(&mut rest)?, flags & HAS_LOWER != 0, (&range.element, user_types), lower)?;
    read_bound(next_value(&mut rest)?, flags & HAS_UPPER != 0, (&range.element, user_types), upper)
}

#[inline(always)]
fn read_bound(
    stored: Option<&[u8]>,
    is_inclusive: bool,
    (element, user_types): (&SqlType, &UserTypes),
    bound: &mut Bound,
) -> Option<()> {
    bound.inclusive = stored.is_some() && is_inclusive;
    let Some(bytes) = stored else {
        bound.value = None;
        return Some(());
    };
    read_part(bound.value.get_or_insert_with(|| placeholder(*element)), bytes, element, user_types)
}

/// Like [`read_range`]. The ranges were sorted and merged before they were stored.
#[inline(never)]
pub(crate) fn read_multirange(mut rest: &[u8], user_types: &UserTypes, of: &mut Multirange) -> Option<()> {
    let (element, mut count) = (of.element, 0);
    let ranges = of.ranges_mut();
    while !rest.is_empty() {
        if count == ranges.len() {
            ranges.push(Range::empty(element));
        }
        read_range(next_value(&mut rest)??, user_types, &mut ranges[count])?;
        ranges[count].bounds.as_ref()?;
        count += 1;
    }
    ranges.truncate(count);
    Some(())
}

/// Replaces an array by a stored one of type `ty`. Returns `None` for damaged bytes.
#[inline(never)]
pub(crate) fn read_array(
    bytes: &[u8],
    ty: &SqlType,
    user_types: &UserTypes,
    array: &mut Array,
) -> Option<()> {
    let (element, (count, rest)) = (ty.element()?, bytes.split_first()?);
    let count = Some(usize::from(*count)).filter(|count| *count <= DIMENSIONS_MAX)?;
    let (dims, mut rest) = rest.split_at_checked(8 * count)?;
    let mut len = usize::from(!rest.is_empty());
    array.dims.clear();
    // An empty array has no dimensions.
    for &[a, b, c, d, e, f, g, h] in dims.as_chunks::<8>().0.iter().filter(|_| !rest.is_empty()) {
        let dim =
            Dimension { len: i32::from_le_bytes([a, b, c, d]), lower: i32::from_le_bytes([e, f, g, h]) };
        dim.lower.checked_add(dim.len)?;
        len = len.checked_mul(usize::try_from(dim.len).ok()?).filter(|len| *len <= rest.len() / 4)?;
        array.dims.push(dim);
    }
    if len > array.items.capacity() {
        array.items = Vec::with_capacity(len);
    }
    if len != array.items.len() {
        match element.oid {
            oids::INT4 => array.items.resize_with(len, || Datum::Int4(0)),
            oids::TEXT => array.items.resize_with(len, || Datum::Text(Text::default())),
            _ => array.items.resize_with(len, || placeholder(element)),
        }
    }
    if element.oid == oids::TEXT {
        for item in &mut array.items {
            match (next_value(&mut rest)?, item) {
                (Some(bytes), Datum::Text(text)) => text.assign(as_utf8(bytes)?),
                (Some(bytes), item) => item.overwrite_other(bytes, &element, user_types)?,
                (None, item) => *item = Datum::Null,
            }
        }
    } else {
        for item in &mut array.items {
            match next_value(&mut rest)? {
                Some(bytes) => read_part(item, bytes, &element, user_types)?,
                None => *item = Datum::Null,
            }
        }
    }
    sextant_resources::checkpoint_after(bytes.len());
    rest.is_empty().then_some(())
}

fn put_value(datum: &Datum, ty: SqlType, user_types: &UserTypes, out: &mut Vec<u8>) {
    if datum.is_null() {
        return out.extend_from_slice(&NULL.to_le_bytes());
    }
    let start = out.len() + 4;
    out.extend_from_slice(&[0; 4]);
    if ty.is_fixed_length() {
        out.resize(start + ty.len() as usize, 0);
        put_fixed(datum, &mut out[start..]);
    } else {
        put_var(datum, ty, user_types, out);
    }
    let len = (out.len() - start) as u32;
    out[start - 4..start].copy_from_slice(&len.to_le_bytes());
}

/// Decodes a stored array or composite value of type `ty`.
pub(crate) fn decode_nested(bytes: &[u8], ty: SqlType, user_types: &UserTypes) -> SqlResult<Datum> {
    if let Some(element) = ty.element() {
        let mut array = Array::from_items(element, Vec::new());
        // Only an empty array has no dimension.
        array.dims = Vec::with_capacity(usize::from(bytes.len() > 1));
        read_array(bytes, &ty, user_types, &mut array).ok_or_else(corrupt_row_error)?;
        return Ok(Datum::array(array));
    }
    let shape = user_types.shape_of(ty.oid).ok_or_else(corrupt_row_error)?;
    let values = shape.fields.iter().map(|field| placeholder(field.ty)).collect();
    let mut record = Record { shape: Arc::clone(shape), values };
    read_record(bytes, &ty, user_types, &mut record).ok_or_else(corrupt_row_error)?;
    Ok(Datum::Record(Arc::new(record)))
}

/// Replaces a record by a stored one of type `ty`. Returns `None` for damaged bytes, or if the record has another
/// version of the type's fields.
#[inline(never)]
pub(crate) fn read_record(
    bytes: &[u8],
    ty: &SqlType,
    user_types: &UserTypes,
    record: &mut Record,
) -> Option<()> {
    let shape = user_types.shape_of(ty.oid).filter(|shape| Arc::ptr_eq(shape, &record.shape))?;
    let (count, mut rest) = bytes.split_first_chunk::<2>()?;
    let (count, mut slot) = (usize::from(u16::from_le_bytes(*count)), 0);
    let mut dropped = user_types.dropped_slots(*ty).iter().copied().peekable();
    for (value, field) in record.values.iter_mut().zip(&shape.fields) {
        while slot < count && dropped.next_if_eq(&slot).is_some() {
            next_value(&mut rest)?;
            slot += 1;
        }
        // Fields that were added to the type after the value was stored are NULL.
        let stored = if slot < count { next_value(&mut rest)? } else { None };
        match stored {
            Some(bytes) => read_part(value, bytes, &field.ty, user_types)?,
            None => *value = Datum::Null,
        }
        slot += 1;
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::ROW_TYPE_OID_OFFSET;
    use crate::{EnumLabel, EnumType, FormatContext, RowField, RowShape, decode_text, to_text};

    #[test]
    fn definitions_before_and_after_a_drop_read_each_others_values() {
        let ty = SqlType::from_oid_unchecked(20_002 + ROW_TYPE_OID_OFFSET);
        let shape =
            |count: usize| Arc::new(RowShape { ty, ..RowShape::anonymous(&vec![SqlType::INT4; count]) });
        let old = UserTypes::new(Vec::new(), vec![shape(50)]);
        let new =
            UserTypes::new(Vec::new(), vec![shape(2)]).with_dropped_slots(vec![(ty.oid, (0..49).collect())]);
        let pass = |values: Vec<Datum>, writer: &UserTypes, reader: &UserTypes| {
            let (value, mut bytes) = (Datum::record(shape(values.len()), values), Vec::new());
            encode_nested(&value, ty, writer, &mut bytes);
            assert!(bytes.len() <= estimated_stored_size(&value, writer));
            decode_nested(&bytes, ty, reader).unwrap().as_record().unwrap().values.clone()
        };
        let pair = vec![Datum::Int4(7), Datum::Int4(8)];
        assert_eq!(pass((0..50).map(Datum::Int4).collect(), &old, &new), [Datum::Int4(49), Datum::Null]);
        assert_eq!(pass(pair.clone(), &new, &new), pair);
        assert_eq!(pass(pair, &new, &old)[48..], [Datum::Null, Datum::Int4(7)]);
    }

    #[test]
    fn a_stored_record_replaces_another_and_leaves_its_clones_alone() {
        let ty = SqlType::from_oid_unchecked(20_002 + ROW_TYPE_OID_OFFSET);
        let fields = [SqlType::INT4, SqlType::TEXT, SqlType::INT4_ARRAY];
        let types =
            UserTypes::new(Vec::new(), vec![Arc::new(RowShape { ty, ..RowShape::anonymous(&fields) })]);
        let f = FormatContext { catalog: &types, ..FormatContext::default() };
        let (mut slot, mut kept) = (Datum::Null, Vec::new());
        for (n, text) in ["(1,a,{1})", "(,,)", "(2,\"longer than the inline limit\",{})", "(3,b,{4})"]
            .into_iter()
            .enumerate()
        {
            let mut bytes = Vec::new();
            encode_nested(&decode_text(text, ty, &f).unwrap(), ty, &types, &mut bytes);
            slot.overwrite(&bytes, ty, &types).unwrap();
            assert_eq!(to_text(&slot, ty, &f), text);
            assert!(decode_nested(&bytes[..bytes.len() - 1], ty, &types).is_err());
            kept.extend((n == 2).then(|| slot.clone()));
        }
        assert_eq!(to_text(&kept[0], ty, &f), "(2,\"longer than the inline limit\",{})");
    }

    #[test]
    fn values_within_values_come_back_with_todays_names() {
        let label = |name: &str| EnumLabel {
            oid: 20_001,
            key: vec![1].into(),
            sort_order: 1.0,
            name: name.into(),
            of: "mood".into(),
            fresh: false,
        };
        let mood = EnumType::new(20_000, "mood", vec![label("ok")]);
        let field = |name: &str, ty| RowField { name: name.to_owned(), ty };
        let row = SqlType::from_oid_unchecked(20_002 + ROW_TYPE_OID_OFFSET);
        let moods = SqlType::from_oid_unchecked(20_000).array().unwrap();
        let fields = vec![field("a", SqlType::NUMERIC), field("b", moods), field("c", SqlType::INT2)];
        let shape = Arc::new(RowShape { ty: row, fields });
        let types = UserTypes::new(vec![Arc::new(mood.clone())], vec![shape.clone()]);
        let f = FormatContext { catalog: &types, ..FormatContext::default() };
        let rows = row.array().unwrap();
        let text = r#"{"(1.50,\"{ok,NULL}\",7)",NULL,"(,{},)"}"#;
        let value = decode_text(text, rows, &f).unwrap();
        let mut bytes = Vec::new();
        encode_nested(&value, rows, &types, &mut bytes);
        assert_eq!(decode_nested(&bytes, rows, &types).unwrap(), value);
        let renamed = UserTypes::new(
            vec![Arc::new(mood.with_name_and_labels("mood", vec![label("fine")]))],
            vec![shape],
        );
        let f = FormatContext { catalog: &renamed, ..FormatContext::default() };
        let now = to_text(&decode_nested(&bytes, rows, &renamed).unwrap(), rows, &f);
        assert_eq!(now, text.replace("ok", "fine"));
    }
}
