//! Decodes a stored value into the memory of the value before it, so that a function can run over a column without an allocation
//! for each row.

use std::sync::Arc;

use crate::row::{decode_inet, decode_value, read_text};
use crate::{Datum, SqlType, TsQuery, UserTypes, nested};

impl Datum {
    /// Replaces this value, which is NULL or has type `ty`, by the one that `bytes` encodes. Returns `None` for damaged bytes, and
    /// the value is then arbitrary.
    #[inline(always)]
    pub fn overwrite(&mut self, bytes: &[u8], ty: SqlType, user_types: &UserTypes) -> Option<()> {
        self.overwrite_by_ref(bytes, &ty, user_types)
    }

    /// Like [`Datum::overwrite`], for loops. It does not copy the type.
    #[inline(always)]
    pub(crate) fn overwrite_by_ref(
        &mut self,
        bytes: &[u8],
        ty: &SqlType,
        user_types: &UserTypes,
    ) -> Option<()> {
        match self {
            Datum::Int4(n) | Datum::Date(n) => *n = i32::from_le_bytes(*bytes.first_chunk()?),
            Datum::Int8(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) | Datum::Time(n) => {
                *n = i64::from_le_bytes(*bytes.first_chunk()?);
            }
            Datum::Float8(f) => *f = f64::from_le_bytes(*bytes.first_chunk()?),
            Datum::Uuid(id) => *id = *bytes.first_chunk()?,
            Datum::TimeTz(of) => {
                let (time, west) = bytes.split_first_chunk()?;
                (of.time, of.west) = (i64::from_le_bytes(*time), i32::from_le_bytes(*west.first_chunk()?));
            }
            Datum::Interval(of) => {
                let (micros, rest) = bytes.split_first_chunk()?;
                let (days, months) = rest.split_first_chunk()?;
                (of.micros, of.days) = (i64::from_le_bytes(*micros), i32::from_le_bytes(*days));
                of.months = i32::from_le_bytes(*months.first_chunk()?);
            }
            Datum::Text(text) => read_text(bytes, ty, text)?,
            Datum::Numeric(n) => {
                if n.read_short_binary(bytes).is_none() {
                    return self.overwrite_other(bytes, ty, user_types);
                }
            }
            _ => return self.overwrite_other(bytes, ty, user_types),
        }
        Some(())
    }

    #[inline(never)]
    pub(crate) fn overwrite_other(
        &mut self,
        bytes: &[u8],
        ty: &SqlType,
        user_types: &UserTypes,
    ) -> Option<()> {
        if self.reuse(bytes, ty, user_types).is_none() {
            *self = decode_value(bytes, *ty, user_types).ok()?;
        }
        Some(())
    }

    /// Returns `None` if the memory is shared or does not fit, or the bytes need the general decoder.
    #[inline(always)]
    fn reuse(&mut self, bytes: &[u8], ty: &SqlType, user_types: &UserTypes) -> Option<()> {
        match self {
            Datum::Int2(n) => *n = i16::from_le_bytes(*bytes.first_chunk()?),
            Datum::Float4(f) => *f = f32::from_le_bytes(*bytes.first_chunk()?),
            Datum::Inet(inet) => *inet = decode_inet(bytes)?,
            Datum::Oid(n) => *n = u32::from_le_bytes(*bytes.first_chunk()?),
            Datum::MacAddr(address) => *address = *bytes.first_chunk()?,
            Datum::MacAddr8(address) => *address = *bytes.first_chunk()?,
            Datum::Enum(label) if bytes == label.oid.to_le_bytes() => {}
            Datum::Enum(label) => *label = user_types.enum_label(*ty, bytes)?,
            Datum::Bytea(own) if own.len() == bytes.len() => Arc::get_mut(own)?.copy_from_slice(bytes),
            Datum::Bits(bits) => Arc::get_mut(bits)?.read_stored(bytes)?,
            Datum::Shape(shape) => Arc::get_mut(shape)?.read(bytes)?,
            Datum::TsVector(vector) => Arc::get_mut(vector)?.read_sorted(bytes)?,
            Datum::TsQuery(query) => *Arc::get_mut(query)? = TsQuery::decode(bytes)?,
            Datum::Array(array) => nested::read_array(bytes, ty, user_types, Arc::get_mut(array)?)?,
            Datum::Record(record) => nested::read_record(bytes, ty, user_types, Arc::get_mut(record)?)?,
            Datum::Range(range) => nested::read_range(bytes, user_types, Arc::get_mut(range)?)?,
            Datum::Multirange(of) => nested::read_multirange(bytes, user_types, Arc::get_mut(of)?)?,
            _ => return None,
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::row::encode_value;
    use crate::{FormatContext, decode_text};

    #[test]
    fn each_value_replaces_any_other_and_leaves_its_clones_alone() {
        let numerics = SqlType::NUMERIC.array().unwrap();
        let samples: &[(SqlType, &[&str])] = &[
            (SqlType::TEXT, &["", "short", "longer than the inline limit", "größer als fünfzehn Bytes"]),
            (SqlType::BPCHAR.with_length(4), &["a", "abcd"]),
            (SqlType::NUMERIC, &["1.50", "NaN", "-1e60", "0"]),
            (SqlType::BYTEA, &["ab", "cd", "efg"]),
            (SqlType::TIMETZ, &["01:00+02", "23:00-03"]),
            (SqlType::INTERVAL, &["1 month 2 days 3 sec", "-4 years"]),
            (SqlType::TSQUERY, &["a", "a & (b | !c:*) & d", "a <-> (b <2> c) <3> d"]),
            (SqlType::VARBIT, &["", "101", "111111111"]),
            (SqlType::PATH, &["[(1,2),(3,4)]", "((1,2))"]),
            (SqlType::POLYGON, &["((1,2),(3,4),(5,0))", "((1,2))"]),
            (SqlType::BOX, &["(1,2),(3,4)", "(0,-1),(-2,7)"]),
            (SqlType::CIRCLE, &["<(1,2),3>", "<(4,5),0>"]),
            (SqlType::INET, &["10.1.2.3/8", "ffff::1"]),
            (SqlType::INT2, &["-1", "300"]),
            (SqlType::FLOAT4, &["-1.5", "3e20"]),
            (SqlType::INT4_ARRAY, &["{}", "{1,NULL}", "{NULL,-2,3}"]),
            (SqlType::TSVECTOR, &["", "a:1,2,3,4,5,6A b", "a_word_that_is_not_inline:7"]),
            (SqlType::TEXT_ARRAY, &["{}", "{a,NULL}", "[2:3][1:1]={{NULL},{b}}", "{x,y,z}"]),
            (numerics, &["{1.5,NaN}", "{1e60}"]),
            (SqlType::INT4RANGE, &["empty", "[1,5)", "(,3)", "[2,)"]),
            (SqlType::NUMMULTIRANGE, &["{}", "{(1,2],[3,4)}", "{(,0]}"]),
        ];
        for (ty, texts) in samples {
            let value = |text: &str| decode_text(text, *ty, &FormatContext::default()).unwrap();
            for (first, second) in texts.iter().flat_map(|a| texts.iter().map(move |b| (*a, *b))) {
                let (mut unique, mut shared) = (value(first), value(first));
                let clone = shared.clone();
                for slot in [&mut unique, &mut shared] {
                    slot.overwrite(&encode_value(&value(second), *ty), *ty, &UserTypes::default()).unwrap();
                    assert_eq!(*slot, value(second), "{first} {second}");
                }
                assert_eq!(clone, value(first));
            }
        }
    }
}
