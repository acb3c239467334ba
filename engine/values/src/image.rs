//! The layout of values in PostgreSQL's memory on x86-64. The catalogs describe it, and `*<` sorts by it.

use std::cmp::Ordering;

use bytes::BytesMut;

use crate::string::char_byte;
use crate::{Array, Datum, Numeric, Range, Shape, SqlType, TypeCategory, lsn, oids, tid};

/// The size of the length that precedes a value of variable size.
const HEADER: usize = 4;

/// Whether PostgreSQL holds the values of a type in a machine word.
#[must_use]
pub fn is_passed_by_value(ty: SqlType) -> bool {
    matches!(ty.len(), 1 | 2 | 4 | 8) && ty.oid != oids::MACADDR8
}

/// Returns the alignment of a type in bytes.
#[must_use]
pub fn alignment(ty: SqlType) -> usize {
    if matches!(ty.category(), TypeCategory::Array | TypeCategory::Range)
        && let Some(inner) = ty.element().or_else(|| Some(ty.range_family()?.2))
    {
        return alignment(inner).max(4);
    }
    match (ty.oid, ty.len()) {
        (oids::MACADDR8, _) => 4,
        (oids::UUID, _) | (_, 1 | 64 | -2) => 1,
        (oids::TID, _) | (_, 2) => 2,
        (_, 8 | 12 | 16) => 8,
        _ if ty.is_row() || ty.is_snapshot() || ty.category() == TypeCategory::Geometric => 8,
        _ => 4,
    }
}

/// Compares two values by their bytes in PostgreSQL. Returns `None` for a type whose layout is not known.
pub(crate) fn compare(a: &Datum, b: &Datum, ty: SqlType) -> Option<Ordering> {
    match (a, b) {
        (Datum::Text(a), Datum::Text(b)) if ty.oid == oids::TEXT => Some(a.as_bytes().cmp(b.as_bytes())),
        _ if is_passed_by_value(ty) => Some(word(a, ty)?.cmp(&word(b, ty)?)),
        _ => Some(bytes(a, ty)?.cmp(&bytes(b, ty)?)),
    }
}

fn word(value: &Datum, ty: SqlType) -> Option<u64> {
    Some(match value {
        Datum::Bool(b) => u64::from(*b),
        Datum::Int2(n) => n.cast_unsigned().into(),
        Datum::Int4(n) | Datum::Date(n) => n.cast_unsigned().into(),
        Datum::Int8(n) if matches!(ty.oid, oids::PG_LSN | oids::XID8) => lsn::lsn_from_stored(*n),
        Datum::Int8(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) | Datum::Time(n) | Datum::Money(n) => {
            n.cast_unsigned()
        }
        Datum::Float4(f) => f.to_bits().into(),
        Datum::Float8(f) => f.to_bits(),
        Datum::Oid(n) => u64::from(*n),
        Datum::Enum(label) => label.oid.into(),
        Datum::Text(text) => char_byte(text).into(),
        _ => return None,
    })
}

/// Returns the bytes of a value without its header.
fn bytes(value: &Datum, ty: SqlType) -> Option<Vec<u8>> {
    Some(match value {
        _ if is_passed_by_value(ty) => word(value, ty)?.to_le_bytes()[..ty.len() as usize].to_vec(),
        Datum::Text(text) if ty.oid == oids::NAME => text.bytes().chain([0; 64]).take(64).collect(),
        Datum::Text(text) if ty.is_string() || matches!(ty.oid, oids::JSON | oids::XML) => {
            text.as_bytes().to_vec()
        }
        Datum::Int8(n) if ty.oid == oids::TID => {
            let (block, offset) = tid::to_block_and_offset(*n);
            [(block >> 16) as u16, block as u16, offset].map(u16::to_le_bytes).concat()
        }
        Datum::TimeTz(of) => [&of.time.to_le_bytes()[..], &of.west.to_le_bytes()].concat(),
        Datum::Interval(of) => {
            [&of.micros.to_le_bytes()[..], &of.days.to_le_bytes(), &of.months.to_le_bytes()].concat()
        }
        Datum::Bytea(own) => own.to_vec(),
        Datum::Uuid(own) => own.to_vec(),
        Datum::MacAddr(own) => own.to_vec(),
        Datum::MacAddr8(own) => own.to_vec(),
        Datum::Inet(inet) => {
            let family = if inet.bytes().len() == 4 { 2 } else { 3 };
            [&[family, inet.bits()][..], inet.bytes()].concat()
        }
        Datum::Bits(bits) => [&bits.len().to_le_bytes()[..], bits.bytes()].concat(),
        Datum::Numeric(n) => of_numeric(n),
        Datum::Shape(shape) => of_shape(shape)?,
        Datum::Array(array) => of_array(array)?,
        Datum::Range(range) => of_range(range, ty)?,
        _ => return None,
    })
}

/// Returns the flags, scale and weight, in one word if they are small, and then the base-10000 digits.
fn of_numeric(n: &Numeric) -> Vec<u8> {
    let (digits, sign, scale) = (n.digits(), u16::from(n.is_negative()), n.scale() as u16);
    let weight = if digits.groups.is_empty() { 0 } else { digits.weight };
    let head = match weight {
        _ if n.is_nan() => vec![0xc000],
        _ if n.is_infinite() => vec![0xd000 | (sign << 13)],
        -64..64 if scale < 64 => vec![0x8000 | (sign << 13) | (scale << 7) | (weight as u16 & 0x7f)],
        _ => vec![(sign << 14) | scale, weight as u16],
    };
    let groups = digits.groups.iter().flat_map(|group| group.to_le_bytes());
    head.into_iter().flat_map(u16::to_le_bytes).chain(groups).collect()
}

fn of_shape(shape: &Shape) -> Option<Vec<u8>> {
    let mut out = match shape {
        Shape::Path(points, is_closed) => {
            [points.len() as u32, u32::from(*is_closed), 0].map(u32::to_le_bytes).concat()
        }
        Shape::Polygon(points) => {
            [(points.len() as u32).to_le_bytes().to_vec(), of_shape(&Shape::Box(shape.bounds()?))?].concat()
        }
        _ => Vec::new(),
    };
    // The binary format ends with the same numbers in the other byte order.
    let mut sent = BytesMut::new();
    shape.encode(&mut sent);
    out.extend(sent.rchunks_exact(8).rev().flat_map(|number| number.iter().rev()));
    Some(out)
}

/// Pads bytes that follow a header.
fn align(out: &mut Vec<u8>, to: usize) {
    out.resize((HEADER + out.len()).next_multiple_of(to) - HEADER, 0);
}

/// Appends a part of a larger value. If `may_pack` is set, a short part has a header of one byte.
fn push_part(value: &Datum, ty: SqlType, may_pack: bool, out: &mut Vec<u8>) -> Option<()> {
    let (part, has_header) = (bytes(value, ty)?, ty.len() < 0);
    if has_header && may_pack && part.len() < 127 {
        out.push(((part.len() as u8 + 1) << 1) | 1);
    } else {
        align(out, alignment(ty));
        if has_header {
            out.extend((((HEADER + part.len()) as u32) << 2).to_le_bytes());
        }
    }
    out.extend(part);
    Some(())
}

fn of_array(array: &Array) -> Option<Vec<u8>> {
    let head = [array.dims.len() as i32, 0, array.element.oid.cast_signed()];
    let dims = array.dims.iter().map(|dim| dim.len).chain(array.dims.iter().map(|dim| dim.lower));
    let mut out: Vec<u8> = head.into_iter().chain(dims).flat_map(i32::to_le_bytes).collect();
    if array.items.iter().any(Datum::is_null) {
        let present =
            |items: &[Datum]| items.iter().rfold(0_u8, |bits, item| (bits << 1) | u8::from(!item.is_null()));
        out.extend(array.items.chunks(8).map(present));
        align(&mut out, 8);
        let start = (HEADER + out.len()) as u32;
        out[4..8].copy_from_slice(&start.to_le_bytes());
    }
    for item in array.items.iter().filter(|item| !item.is_null()) {
        push_part(item, array.element, false, &mut out)?;
    }
    align(&mut out, alignment(array.element));
    Some(out)
}

fn of_range(range: &Range, ty: SqlType) -> Option<Vec<u8>> {
    const LOWER_INCLUSIVE: u8 = 2;
    const LOWER_INFINITE: u8 = 8;
    let (mut out, mut flags) = (ty.oid.to_le_bytes().to_vec(), u8::from(range.bounds.is_none()));
    for (side, bound) in range.bounds.iter().flat_map(|(lower, upper)| [lower, upper]).enumerate() {
        match &bound.value {
            Some(value) => {
                push_part(value, range.element, true, &mut out)?;
                flags |= if bound.inclusive { LOWER_INCLUSIVE << side } else { 0 };
            }
            None => flags |= LOWER_INFINITE << side,
        }
    }
    out.push(flags);
    Some(out)
}
