//! A self-describing encoding of rows, for temporary files and for the keys of cached results. It is valid within one process only.

use std::sync::Arc;

use bytes::BytesMut;
use sextant_values::collation::{Collation, TextOrder};
use sextant_values::large::LargeRef;
use sextant_values::row::{decode_value, encode_value};
use sextant_values::{
    Array, Bits, Datum, Dimension, EnumLabel, FormatContext, Interval, Numeric, RowField, RowShape, SqlError,
    SqlResult, SqlType, TimeTz, UserTypes, decode_binary, encode_binary,
};

/// Encodes values as bytes. Two encodings are equal only if the values are equal.
pub fn encode_values(values: &[Datum]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(16 * values.len());
    encode_row(values, &mut bytes);
    bytes
}

fn damaged() -> SqlError {
    SqlError::corrupt("a temporary file contains a corrupt row")
}

/// Appends an encoded row. Each column is a tag byte followed by the value, and strings are prefixed with their length.
pub fn encode_row(row: &[Datum], out: &mut Vec<u8>) {
    for datum in row {
        match datum {
            Datum::Null => out.push(0),
            Datum::Int4(n) => out.extend_from_slice(&tagged::<4, 5>(3, n.to_le_bytes())),
            Datum::Int8(n) => out.extend_from_slice(&tagged::<8, 9>(4, n.to_le_bytes())),
            _ => put(datum, out),
        }
    }
}

/// Returns a tag followed by a value, so that both are appended at once.
#[inline(always)]
fn tagged<const VALUE: usize, const BOTH: usize>(kind: u8, value: [u8; VALUE]) -> [u8; BOTH] {
    let mut both = [kind; BOTH];
    both[1..].copy_from_slice(&value);
    both
}

fn put(datum: &Datum, out: &mut Vec<u8>) {
    let mut fixed = |kind: u8, bytes: &[u8]| {
        out.push(kind);
        out.extend_from_slice(bytes);
    };
    match datum {
        Datum::Null => fixed(0, &[]),
        Datum::Bool(b) => fixed(1, &[u8::from(*b)]),
        Datum::Int2(n) => fixed(2, &n.to_le_bytes()),
        Datum::Int4(n) => fixed(3, &n.to_le_bytes()),
        Datum::Int8(n) => fixed(4, &n.to_le_bytes()),
        Datum::Float4(f) => fixed(5, &f.to_le_bytes()),
        Datum::Float8(f) => fixed(6, &f.to_le_bytes()),
        Datum::Oid(n) => fixed(7, &n.to_le_bytes()),
        Datum::Date(n) => fixed(8, &n.to_le_bytes()),
        Datum::Timestamp(n) => fixed(9, &n.to_le_bytes()),
        Datum::TimestampTz(n) => fixed(10, &n.to_le_bytes()),
        Datum::Text(s) => put_string(11, s.as_bytes(), out),
        Datum::Bytea(b) => put_string(12, b, out),
        Datum::Numeric(n) if let Some((unscaled, scale)) = n.to_unscaled_and_scale() => {
            fixed(40, &unscaled.to_le_bytes());
            out.extend_from_slice(&scale.to_le_bytes());
        }
        Datum::Numeric(_) => {
            let mut bytes = BytesMut::new();
            encode_binary(datum, SqlType::NUMERIC, &mut bytes);
            put_string(13, &bytes, out);
        }
        Datum::Enum(label) => {
            fixed(15, &label.oid.to_le_bytes());
            out.extend_from_slice(&label.sort_order.to_le_bytes());
            for part in [&*label.key, label.name.as_bytes(), label.of.as_bytes()] {
                put_bytes(part, out);
            }
        }
        Datum::Uuid(id) => fixed(16, id),
        Datum::Jsonb(_) => put_string(30, &encode_value(datum, SqlType::JSONB), out),
        sextant_values::described_datum!() => {
            let ty = datum.described().map_or(SqlType::UNKNOWN, |value| value.stored_type());
            fixed(39, &ty.oid.to_le_bytes());
            put_bytes(&encode_value(datum, ty), out);
        }
        Datum::Inet(_) => put_string(32, &encode_value(datum, SqlType::INET), out),
        Datum::MacAddr(address) => fixed(33, address),
        Datum::MacAddr8(address) => fixed(34, address),
        Datum::Range(range) => {
            fixed(35, &range.element.oid.to_le_bytes());
            put_bytes(&encode_value(datum, SqlType::ANYRANGE), out);
        }
        Datum::Multirange(of) => {
            fixed(36, &of.element.oid.to_le_bytes());
            put_bytes(&encode_value(datum, SqlType::ANYMULTIRANGE), out);
        }
        Datum::Time(n) => fixed(24, &n.to_le_bytes()),
        Datum::Money(n) => fixed(25, &n.to_le_bytes()),
        Datum::TimeTz(time) => {
            fixed(26, &time.time.to_le_bytes());
            out.extend_from_slice(&time.west.to_le_bytes());
        }
        Datum::Interval(Interval { months, days, micros }) => {
            fixed(27, &months.to_le_bytes());
            out.extend_from_slice(&days.to_le_bytes());
            out.extend_from_slice(&micros.to_le_bytes());
        }
        Datum::Bits(bits) => {
            fixed(28, &bits.len().to_le_bytes());
            put_bytes(bits.bytes(), out);
        }
        Datum::Array(array) => {
            out.push(17);
            put_type(array.element, out);
            out.push(array.dims.len() as u8);
            for n in array.dims.iter().flat_map(|dim| [dim.len, dim.lower]) {
                out.extend_from_slice(&n.to_le_bytes());
            }
            array.items.iter().for_each(|item| put(item, out));
        }
        Datum::Record(record) => {
            out.push(18);
            put_type(record.shape.ty, out);
            out.extend_from_slice(&(record.values.len() as u32).to_le_bytes());
            for (value, field) in record.values.iter().zip(&record.shape.fields) {
                put_bytes(field.name.as_bytes(), out);
                put_type(field.ty, out);
                put(value, out);
            }
        }
        Datum::Large(at) => {
            fixed(14, &at.writer.to_le_bytes());
            out.extend_from_slice(&at.number.to_le_bytes());
            out.extend_from_slice(&at.len.to_le_bytes());
        }
    }
}

/// Appends a type. The collation is included because array elements and record fields are compared by the type that their value
/// carries.
fn put_type(ty: SqlType, out: &mut Vec<u8>) {
    out.extend_from_slice(&ty.oid.to_le_bytes());
    out.extend_from_slice(&ty.typmod.to_le_bytes());
    out.extend_from_slice(&ty.collation.oid.to_le_bytes());
    out.extend_from_slice(&ty.collation.order.process_local_id().to_le_bytes());
}

fn put_string(kind: u8, bytes: &[u8], out: &mut Vec<u8>) {
    out.push(kind);
    put_bytes(bytes, out);
}

fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(&(bytes.len() as u32).to_le_bytes());
    out.extend_from_slice(bytes);
}

/// The unread remainder of an encoded row.
struct Rest<'b>(&'b [u8]);

impl<'b> Rest<'b> {
    fn fixed<const N: usize>(&mut self) -> SqlResult<[u8; N]> {
        let (head, rest) = self.0.split_first_chunk().ok_or_else(damaged)?;
        self.0 = rest;
        Ok(*head)
    }

    fn string(&mut self) -> SqlResult<&'b [u8]> {
        let len = u32::from_le_bytes(self.fixed()?) as usize;
        let (bytes, rest) = self.0.split_at_checked(len).ok_or_else(damaged)?;
        self.0 = rest;
        Ok(bytes)
    }

    #[inline(always)]
    fn datum(&mut self) -> SqlResult<Datum> {
        Ok(match self.fixed::<1>()?[0] {
            0 => Datum::Null,
            1 => Datum::Bool(self.fixed::<1>()?[0] != 0),
            2 => Datum::Int2(i16::from_le_bytes(self.fixed()?)),
            3 => Datum::Int4(i32::from_le_bytes(self.fixed()?)),
            4 => Datum::Int8(i64::from_le_bytes(self.fixed()?)),
            5 => Datum::Float4(f32::from_le_bytes(self.fixed()?)),
            6 => Datum::Float8(f64::from_le_bytes(self.fixed()?)),
            7 => Datum::Oid(u32::from_le_bytes(self.fixed()?)),
            8 => Datum::Date(i32::from_le_bytes(self.fixed()?)),
            9 => Datum::Timestamp(i64::from_le_bytes(self.fixed()?)),
            10 => Datum::TimestampTz(i64::from_le_bytes(self.fixed()?)),
            11 => Datum::text(self.text()?),
            12 => Datum::Bytea(self.string()?.into()),
            13 => {
                let plain = FormatContext::default();
                decode_binary(self.string()?, SqlType::NUMERIC, &plain).map_err(|_| damaged())?
            }
            40 => {
                let (unscaled, scale) =
                    (i64::from_le_bytes(self.fixed()?), u32::from_le_bytes(self.fixed()?));
                Datum::numeric(Numeric::from_parts(unscaled.into(), scale))
            }
            14 => Datum::Large(LargeRef {
                writer: u64::from_le_bytes(self.fixed()?),
                number: u32::from_le_bytes(self.fixed()?),
                len: u32::from_le_bytes(self.fixed()?),
            }),
            15 => Datum::Enum(Arc::new(EnumLabel {
                oid: u32::from_le_bytes(self.fixed()?),
                sort_order: f32::from_le_bytes(self.fixed()?),
                key: self.string()?.into(),
                name: self.text()?.into(),
                of: self.text()?.into(),
                // The enum label was already in use as a value when the row was encoded, so it does not count as an uncommitted
                // label.
                fresh: false,
            })),
            16 => Datum::Uuid(self.fixed()?),
            24 => Datum::Time(i64::from_le_bytes(self.fixed()?)),
            25 => Datum::Money(i64::from_le_bytes(self.fixed()?)),
            26 => Datum::TimeTz(TimeTz {
                time: i64::from_le_bytes(self.fixed()?),
                west: i32::from_le_bytes(self.fixed()?),
            }),
            27 => Datum::Interval(Interval {
                months: i32::from_le_bytes(self.fixed()?),
                days: i32::from_le_bytes(self.fixed()?),
                micros: i64::from_le_bytes(self.fixed()?),
            }),
            28 => {
                let len = u32::from_le_bytes(self.fixed()?);
                Datum::bits(Bits::new(len, self.string()?.to_vec()).ok_or_else(damaged)?)
            }
            17 => self.array()?,
            18 => self.record()?,
            30 => decode_value(self.string()?, SqlType::JSONB, &UserTypes::default())?,
            39 => {
                let ty = SqlType::from_oid_unchecked(u32::from_le_bytes(self.fixed()?));
                decode_value(self.string()?, ty, &UserTypes::default())?
            }
            32 => decode_value(self.string()?, SqlType::INET, &UserTypes::default())?,
            33 => Datum::MacAddr(self.fixed()?),
            34 => Datum::MacAddr8(self.fixed()?),
            kind @ (35 | 36) => {
                let element = SqlType::from_oid_unchecked(u32::from_le_bytes(self.fixed()?));
                // All range types with one subtype share a storage format.
                let (range, multirange, _) = element.user_range_type(0).range_family().ok_or_else(damaged)?;
                decode_value(
                    self.string()?,
                    if kind == 35 { range } else { multirange },
                    &UserTypes::default(),
                )?
            }
            _ => return Err(damaged()),
        })
    }

    fn ty(&mut self) -> SqlResult<SqlType> {
        Ok(SqlType {
            oid: u32::from_le_bytes(self.fixed()?),
            typmod: i32::from_le_bytes(self.fixed()?),
            collation: Collation {
                oid: u32::from_le_bytes(self.fixed()?),
                order: TextOrder::from_process_local_id(u16::from_le_bytes(self.fixed()?)),
            },
        })
    }

    #[inline(never)]
    fn array(&mut self) -> SqlResult<Datum> {
        let element = self.ty()?;
        let mut dims = Vec::new();
        for _ in 0..self.fixed::<1>()?[0] {
            let (len, lower) = (i32::from_le_bytes(self.fixed()?), i32::from_le_bytes(self.fixed()?));
            dims.push(Dimension { len, lower });
        }
        let count = if dims.is_empty() { 0 } else { dims.iter().map(|dim| dim.len as usize).product() };
        let items = (0..count).map(|_| self.datum()).collect::<SqlResult<_>>()?;
        Array::with_dims(element, dims, items).map(Datum::array)
    }

    #[inline(never)]
    fn record(&mut self) -> SqlResult<Datum> {
        let ty = self.ty()?;
        let (mut fields, mut values) = (Vec::new(), Vec::new());
        for _ in 0..u32::from_le_bytes(self.fixed()?) {
            let name = self.text()?.to_owned();
            fields.push(RowField { name, ty: self.ty()? });
            values.push(self.datum()?);
        }
        Ok(Datum::record(Arc::new(RowShape { ty, fields }), values))
    }

    fn text(&mut self) -> SqlResult<&'b str> {
        sextant_values::as_utf8(self.string()?).ok_or_else(damaged)
    }
}

pub fn decode_row(bytes: &[u8]) -> SqlResult<Vec<Datum>> {
    let mut row = Vec::new();
    decode_row_into(bytes, &mut row).map(|()| row)
}

pub fn decode_row_into(bytes: &[u8], out: &mut Vec<Datum>) -> SqlResult<()> {
    let mut rest = Rest(bytes);
    while !rest.0.is_empty() {
        out.push(rest.datum()?);
    }
    Ok(())
}
