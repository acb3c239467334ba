//! Values in PostgreSQL's binary format (the `*send` and `*recv` functions), big-endian.

use bytes::{BufMut, BytesMut};

use super::string::char_byte;
use super::text::char_of_byte;
use super::{
    Bits, Datum, FormatContext, Inet, Interval, Multirange, NoCatalog, Numeric, SqlError, SqlResult, SqlType,
    TimeTz, TypeCatalog, USECS_PER_DAY, array, coerce_length, decode_text, described_datum, hstore, lsn,
    oids, range, record, sqlstate, tid, to_text,
};
use crate::numeric::{Groups, NUMERIC_NEGATIVE};
use crate::types::ARRAY_TYPE_OID_OFFSET;
use crate::xid::PgSnapshot;

const NUMERIC_NAN: u16 = 0xC000;
const NUMERIC_INFINITY: u16 = 0xD000;
const NUMERIC_MINUS_INFINITY: u16 = 0xF000;
/// The address family codes that PostgreSQL uses for IPv4 and IPv6.
const FAMILIES: [u8; 2] = [2, 3];
/// The version byte that precedes the text in the binary format of jsonb, jsonpath and ltree.
pub(crate) const TEXT_FORMAT_VERSION: u8 = 1;

/// Appends the binary form of a value. Appends nothing for NULL, which the protocol encodes in the length field.
pub fn encode_binary(datum: &Datum, ty: SqlType, out: &mut BytesMut) {
    match datum {
        Datum::Null | Datum::Large(_) => {}
        Datum::Bool(b) => out.put_u8(u8::from(*b)),
        Datum::Int2(n) => out.put_i16(*n),
        Datum::Int4(n) => out.put_i32(*n),
        Datum::Int8(n) if ty.oid == oids::TID => {
            let (block, offset) = tid::to_block_and_offset(*n);
            out.put_u32(block);
            out.put_u16(offset);
        }
        Datum::Int8(n) if matches!(ty.oid, oids::PG_LSN | oids::XID8) => {
            out.put_u64(lsn::lsn_from_stored(*n))
        }
        Datum::Int8(n) => out.put_i64(*n),
        Datum::Oid(n) => out.put_u32(*n),
        Datum::Float4(f) => out.put_f32(*f),
        Datum::Float8(f) => out.put_f64(*f),
        Datum::Text(s) if ty.oid == oids::CHAR => out.put_u8(char_byte(s)),
        Datum::Text(s) if ty.oid == oids::HSTORE => hstore::encode(s, out),
        Datum::Text(_) if ty.is_snapshot() => out.put_slice(&PgSnapshot::from_datum(datum).encode()),
        Datum::Text(s) if ty.oid == oids::XML => out.put_slice(crate::xml::output(s).as_bytes()),
        Datum::Text(s) => out.put_slice(s.as_bytes()),
        Datum::Enum(label) => out.put_slice(label.name.as_bytes()),
        Datum::Bytea(b) => out.put_slice(b),
        Datum::Date(d) => out.put_i32(*d),
        Datum::Timestamp(n) | Datum::TimestampTz(n) | Datum::Time(n) | Datum::Money(n) => out.put_i64(*n),
        Datum::TimeTz(time) => {
            out.put_i64(time.time);
            out.put_i32(time.west);
        }
        Datum::Interval(interval) => {
            out.put_i64(interval.micros);
            out.put_i32(interval.days);
            out.put_i32(interval.months);
        }
        Datum::Bits(bits) => {
            out.put_u32(bits.len());
            out.put_slice(bits.bytes());
        }
        Datum::Numeric(n) => encode_numeric(n, out),
        Datum::Uuid(id) => out.put_slice(id),
        Datum::Inet(inet) => {
            let bytes = inet.bytes();
            let family = FAMILIES[usize::from(bytes.len() > 4)];
            out.put_slice(&[family, inet.bits(), u8::from(ty.oid == oids::CIDR), bytes.len() as u8]);
            out.put_slice(bytes);
        }
        Datum::MacAddr(address) => out.put_slice(address),
        Datum::MacAddr8(address) => out.put_slice(address),
        Datum::Range(of) => range::encode(of, out),
        Datum::Multirange(of) => of.encode(out),
        Datum::Jsonb(_) => {
            out.put_u8(TEXT_FORMAT_VERSION);
            out.put_slice(to_text(datum, ty, &FormatContext::default()).as_bytes());
        }
        described_datum!() => datum.described().into_iter().for_each(|value| value.write_binary(out)),
        Datum::Array(_) | Datum::Record(_) => encode_binary_declared(datum, (ty, ty.oid), &NoCatalog, out),
    }
}

/// Like [`encode_binary`], but arrays and rows name the types of their parts by `pg_type` OID, as drivers expect. `declared` is the
/// `pg_type` OID of the value, which may be an array of a domain.
#[inline]
pub fn encode_binary_declared(
    datum: &Datum,
    (ty, declared): (SqlType, u32),
    catalog: &dyn TypeCatalog,
    out: &mut BytesMut,
) {
    match datum {
        Datum::Array(items) => {
            let element = declared.checked_sub(ARRAY_TYPE_OID_OFFSET).filter(|_| declared != ty.oid);
            array::encode(items, element.unwrap_or_else(|| catalog.type_oid(items.element)), catalog, out);
        }
        Datum::Record(row) => record::encode(row, catalog, out),
        _ => encode_binary(datum, ty, out),
    }
}

pub(crate) fn encode_numeric(n: &Numeric, out: &mut impl BufMut) {
    let sign = match (n.is_nan(), n.is_infinite(), n.is_negative()) {
        (true, ..) => NUMERIC_NAN,
        (_, true, false) => NUMERIC_INFINITY,
        (_, true, true) => NUMERIC_MINUS_INFINITY,
        (.., true) => NUMERIC_NEGATIVE,
        _ => 0,
    };
    n.with_digits(|weight, groups| {
        let header = [groups.len() as u16, weight as u16, sign, n.scale() as u16];
        out.put_u64(header.into_iter().fold(0u64, |all, word| all << 16 | u64::from(word)));
        for group in groups {
            out.put_u16(*group);
        }
    });
}

pub(crate) fn invalid_binary(ty: SqlType) -> SqlError {
    SqlError::new(sqlstate::INVALID_BINARY, format!("incorrect binary data format for type {}", ty.name()))
}

/// A cursor over the binary form of a value that contains other values, such as an array or a record.
pub(crate) struct Reader<'b> {
    rest: &'b [u8],
    ty: SqlType,
}

impl<'b> Reader<'b> {
    pub(crate) fn new(bytes: &'b [u8], ty: SqlType) -> Reader<'b> {
        Reader { rest: bytes, ty }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    pub(crate) fn bad(&self) -> SqlError {
        invalid_binary(self.ty)
    }

    pub(crate) fn int(&mut self) -> SqlResult<i32> {
        let (head, rest) = self.rest.split_first_chunk().ok_or_else(|| invalid_binary(self.ty))?;
        self.rest = rest;
        Ok(i32::from_be_bytes(*head))
    }

    /// Reads a 32-bit count and rejects negative values.
    pub(crate) fn count(&mut self) -> SqlResult<usize> {
        usize::try_from(self.int()?).map_err(|_| self.bad())
    }

    /// Reads a length-prefixed value. Returns `None` for NULL.
    pub(crate) fn field(&mut self) -> SqlResult<Option<&'b [u8]>> {
        let len = self.int()?;
        if len == -1 {
            return Ok(None);
        }
        let len = usize::try_from(len).ok();
        let parts = len.and_then(|len| self.rest.split_at_checked(len));
        let (field, rest) = parts.ok_or_else(|| invalid_binary(self.ty))?;
        self.rest = rest;
        Ok(Some(field))
    }
}

fn fixed<const N: usize>(bytes: &[u8], ty: SqlType) -> SqlResult<[u8; N]> {
    bytes.try_into().map_err(|_| invalid_binary(ty))
}

pub(crate) fn utf8(bytes: &[u8]) -> SqlResult<&str> {
    let text = std::str::from_utf8(bytes).map_err(|_| {
        SqlError::new(sqlstate::CHARACTER_NOT_IN_REPERTOIRE, "invalid byte sequence for encoding \"UTF8\"")
    })?;
    if text.contains('\0') {
        return Err(SqlError::new(
            sqlstate::CHARACTER_NOT_IN_REPERTOIRE,
            "invalid byte sequence for encoding \"UTF8\": 0x00",
        ));
    }
    Ok(text)
}

/// Returns the text of a binary format that consists of a version byte and the text format.
pub(crate) fn versioned_text(bytes: &[u8], ty: SqlType) -> SqlResult<&str> {
    match bytes.split_first() {
        Some((&TEXT_FORMAT_VERSION, text)) => utf8(text),
        Some((version, _)) => {
            Err(SqlError::internal(format!("unsupported {} version number {version}", ty.name())))
        }
        None => Err(invalid_binary(ty)),
    }
}

/// Reads a value from its binary form.
pub fn decode_binary(bytes: &[u8], ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Datum> {
    Ok(match ty.oid {
        oids::BOOL => Datum::Bool(fixed::<1>(bytes, ty)?[0] != 0),
        oids::INT2 => Datum::Int2(i16::from_be_bytes(fixed(bytes, ty)?)),
        oids::INT4 => Datum::Int4(i32::from_be_bytes(fixed(bytes, ty)?)),
        oids::INT8 => Datum::Int8(i64::from_be_bytes(fixed(bytes, ty)?)),
        oids::FLOAT4 => Datum::Float4(f32::from_be_bytes(fixed(bytes, ty)?)),
        oids::FLOAT8 => Datum::Float8(f64::from_be_bytes(fixed(bytes, ty)?)),
        oids::HSTORE => hstore::decode(bytes).map(Datum::text).ok_or_else(|| invalid_binary(ty))?,
        oids::TEXT | oids::CITEXT | oids::REFCURSOR | oids::CSTRING | oids::UNKNOWN => {
            Datum::text(utf8(bytes)?)
        }
        oids::VARCHAR | oids::BPCHAR => coerce_length(Datum::text(utf8(bytes)?), ty, false)?,
        oids::JSON | oids::NAME | oids::XML | oids::ACLITEM | oids::PG_NODE_TREE => {
            decode_text(utf8(bytes)?, ty, f)?
        }
        oids::JSONB => decode_text(versioned_text(bytes, ty)?, ty, f)?,
        _ if let Some(descriptor) = ty.descriptor() => (descriptor.receive)(bytes, ty)?,
        oids::CHAR => char_of_byte(fixed::<1>(bytes, ty)?[0]),
        oids::TID => {
            let [a, b, c, d, e, f] = fixed(bytes, ty)?;
            Datum::Int8(tid::from_block_and_offset(
                u32::from_be_bytes([a, b, c, d]),
                u16::from_be_bytes([e, f]),
            ))
        }
        oids::PG_LSN | oids::XID8 => lsn::lsn_to_datum(u64::from_be_bytes(fixed(bytes, ty)?)),
        _ if ty.is_snapshot() => Datum::text(PgSnapshot::decode(bytes, ty.name())?.to_string()),
        oids::UUID => Datum::Uuid(fixed(bytes, ty)?),
        oids::MACADDR => Datum::MacAddr(fixed(bytes, ty)?),
        oids::MACADDR8 => Datum::MacAddr8(fixed(bytes, ty)?),
        oids::INET | oids::CIDR => {
            let [family, bits, _is_cidr, len, address @ ..] = bytes else { return Err(invalid_binary(ty)) };
            let is_sound = usize::from(*len) == address.len() && FAMILIES.contains(family);
            let inet =
                Inet::from_bytes(address, *bits).filter(|_| is_sound).ok_or_else(|| invalid_binary(ty))?;
            if ty.oid == oids::CIDR && inet.network() != inet {
                let error = SqlError::new(sqlstate::INVALID_BINARY, "invalid external \"cidr\" value");
                return Err(error.detail("Value has bits set to right of mask."));
            }
            Datum::Inet(inet)
        }
        oids::BYTEA => Datum::Bytea(bytes.into()),
        oids::DATE => Datum::Date(i32::from_be_bytes(fixed(bytes, ty)?)),
        oids::TIMESTAMP => coerce_length(Datum::Timestamp(i64::from_be_bytes(fixed(bytes, ty)?)), ty, false)?,
        oids::TIMESTAMPTZ => {
            coerce_length(Datum::TimestampTz(i64::from_be_bytes(fixed(bytes, ty)?)), ty, false)?
        }
        oids::TIME => coerce_length(Datum::Time(time_of_day(bytes, ty)?), ty, false)?,
        oids::TIMETZ => {
            let (time, west) = bytes.split_at_checked(8).ok_or_else(|| invalid_binary(ty))?;
            let west = i32::from_be_bytes(fixed(west, ty)?);
            if west.unsigned_abs() >= 16 * 3600 {
                return Err(SqlError::new("22009", "time zone displacement out of range"));
            }
            coerce_length(Datum::TimeTz(TimeTz { time: time_of_day(time, ty)?, west }), ty, false)?
        }
        oids::INTERVAL => {
            let bytes: [u8; 16] = fixed(bytes, ty)?;
            let micros = i64::from_be_bytes(fixed(&bytes[..8], ty)?);
            let part = |at: usize| fixed(&bytes[at..at + 4], ty).map(i32::from_be_bytes);
            let interval = Interval { micros, days: part(8)?, months: part(12)? };
            coerce_length(Datum::Interval(interval), ty, false)?
        }
        oids::MONEY => Datum::Money(i64::from_be_bytes(fixed(bytes, ty)?)),
        oids::BIT | oids::VARBIT => {
            let (len, digits) = bytes.split_at_checked(4).ok_or_else(|| invalid_binary(ty))?;
            let bits = Bits::new(u32::from_be_bytes(fixed(len, ty)?), digits.to_vec());
            coerce_length(Datum::bits(bits.ok_or_else(|| invalid_binary(ty))?), ty, false)?
        }
        oids::NUMERIC => {
            let n = decode_numeric(bytes, ty)?;
            Datum::numeric(match ty.precision_and_scale() {
                Some((p, s)) => n.apply_typmod(p, s)?,
                None => n,
            })
        }
        oids::VOID => Datum::Null,
        _ if ty.is_oid() => Datum::Oid(u32::from_be_bytes(fixed(bytes, ty)?)),
        _ if ty.is_enum() => f.enum_type(ty)?.parse_value(utf8(bytes)?)?,
        _ if ty.is_row() => record::decode(bytes, ty, f)?,
        _ if ty.range_element().is_some() => Datum::Range(range::decode(bytes, ty, f)?.into()),
        _ if ty.multirange_element().is_some() => Datum::Multirange(Multirange::decode(bytes, ty, f)?.into()),
        _ => match ty.element() {
            Some(element) => Datum::array(array::decode(bytes, element, f)?),
            None => return Err(SqlError::unsupported(format!("binary input for type {}", ty.name()))),
        },
    })
}

fn time_of_day(bytes: &[u8], ty: SqlType) -> SqlResult<i64> {
    let time = i64::from_be_bytes(fixed(bytes, ty)?);
    let is_time = (0..=USECS_PER_DAY).contains(&time);
    if is_time { Ok(time) } else { Err(SqlError::new(sqlstate::DATETIME_OVERFLOW, "time out of range")) }
}

pub(crate) fn decode_numeric(bytes: &[u8], ty: SqlType) -> SqlResult<Numeric> {
    if let Some(number) = Numeric::from_short_binary(bytes) {
        return Ok(number);
    }
    let word = |at: usize| -> SqlResult<u16> {
        let pair = bytes.get(at..at + 2).ok_or_else(|| invalid_binary(ty))?;
        Ok(u16::from_be_bytes([pair[0], pair[1]]))
    };
    let (count, weight, sign, scale) = (word(0)? as usize, word(2)? as i16, word(4)?, word(6)?);
    if bytes.len() != 8 + 2 * count || scale > 0x3fff {
        return Err(invalid_binary(ty));
    }
    let groups: Groups = bytes[8..].as_chunks::<2>().0.iter().map(|pair| u16::from_be_bytes(*pair)).collect();
    if groups.iter().any(|g| *g > 9999) {
        return Err(invalid_binary(ty));
    }
    match sign {
        0 => Ok(Numeric::from_digits(false, i32::from(weight), &groups, u32::from(scale))),
        NUMERIC_NEGATIVE => Ok(Numeric::from_digits(true, i32::from(weight), &groups, u32::from(scale))),
        NUMERIC_NAN => Ok(Numeric::NAN),
        NUMERIC_INFINITY => Ok(Numeric::INFINITY),
        NUMERIC_MINUS_INFINITY => Ok(Numeric::MINUS_INFINITY),
        _ => Err(invalid_binary(ty)),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn back(datum: &Datum, ty: SqlType) -> Datum {
        let mut out = BytesMut::new();
        encode_binary(datum, ty, &mut out);
        decode_binary(&out, ty, &FormatContext::default()).unwrap()
    }

    fn back_from_text(datum: &Datum, ty: SqlType) -> Datum {
        let f = FormatContext::default();
        decode_text(&to_text(datum, ty, &f), ty, &f).unwrap()
    }

    #[test]
    fn numeric_is_sent_as_postgresql_sends_it() {
        let mut out = BytesMut::new();
        encode_binary(&Datum::numeric(Numeric::parse("12345.678").unwrap()), SqlType::NUMERIC, &mut out);
        // 12345.678 is the base-10000 digits 1, 2345 and 6780, with weight 1 and scale 3.
        assert_eq!(&out[..], &[0, 3, 0, 1, 0, 0, 0, 3, 0, 1, 0x09, 0x29, 0x1a, 0x7c]);
    }

    #[test]
    fn wrong_lengths_are_refused() {
        let code =
            |bytes: &[u8], ty| decode_binary(bytes, ty, &FormatContext::default()).unwrap_err().sqlstate;
        assert_eq!(code(&[0; 3], SqlType::INT4), sqlstate::INVALID_BINARY);
        assert_eq!(code(&[0xff], SqlType::TEXT), sqlstate::CHARACTER_NOT_IN_REPERTOIRE);
    }

    proptest! {
        #[test]
        fn both_forms_come_back(a in any::<i16>(), b in any::<i32>(), c in any::<i64>(), d in any::<f64>(),
                                e in any::<f32>(), s in "[^\0]{0,40}", raw in any::<Vec<u8>>(),
                                unscaled in any::<i128>(), scale in 0u32..40) {
            let numeric = Datum::numeric(Numeric::from_parts(unscaled, scale));
            let mut cases = vec![
                (Datum::Int2(a), SqlType::INT2), (Datum::Int4(b), SqlType::INT4), (Datum::Int8(c), SqlType::INT8),
                (Datum::text(s.as_str()), SqlType::TEXT), (Datum::Bytea(raw.into()), SqlType::BYTEA),
                (numeric, SqlType::NUMERIC), (Datum::Date(b / 1000), SqlType::DATE),
                (Datum::Timestamp(c / 1000), SqlType::TIMESTAMP), (Datum::TimestampTz(c / 1000), SqlType::TIMESTAMPTZ),
                (Datum::Time(i64::from(b).abs()), SqlType::TIME), (Datum::Money(c), SqlType::MONEY),
                (Datum::Interval(Interval { months: b >> 4, days: b, micros: c >> 8 }), SqlType::INTERVAL),
                (Datum::TimeTz(TimeTz { time: i64::from(b).abs(), west: b % 50_000 }), SqlType::TIMETZ),
                (Datum::Bool(b > 0), SqlType::BOOL), (Datum::Uuid([b as u8; 16]), SqlType::UUID), (Datum::Oid(b as u32), SqlType::OID),
            ];
            if !d.is_nan() { cases.push((Datum::Float8(d), SqlType::FLOAT8)); }
            if !e.is_nan() { cases.push((Datum::Float4(e), SqlType::FLOAT4)); }
            for (datum, ty) in cases {
                prop_assert_eq!(&back(&datum, ty), &datum);
                prop_assert_eq!(&back_from_text(&datum, ty), &datum);
            }
        }

        #[test]
        fn no_bytes_panic(raw in any::<Vec<u8>>(), s in ".*") {
            for (ty, _) in SqlType::all() {
                let _ = decode_binary(&raw, ty, &FormatContext::default());
                let _ = decode_text(&s, ty, &FormatContext::default());
            }
        }
    }
}
