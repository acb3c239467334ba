//! Index key encoding, in which the `memcmp` order of the bytes matches SQL order, including multiple columns, NULLs and DESC.
//!
//! Each column is a marker byte (1 for a value; lower or higher for NULL) followed by the value. No value's encoding is a proper
//! prefix of another's of the same type, so columns can be concatenated. For DESC, the value's bytes are inverted. Equal values
//! have equal bytes (1.0 and 1.00, 0 and -0, char(n) with different padding), which hash aggregation also relies on.
//!
//! The stored keys of a `tid` are an exception: they keep only equality, so sorts use [`encode_for_sort`].

use super::{Bound, Datum, Numeric, Range, SqlType, TextOrder, json, oids, tid, trim_blanks};
use crate::described_datum;
use crate::key_bytes::{encode_bytes, encode_float};

/// The sort direction and NULL placement of one key column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct KeyOrder {
    /// Whether the column is sorted DESC.
    pub descending: bool,
    /// Whether NULLs sort before all values. By default, PostgreSQL treats NULL as the largest value, so NULLs come first only for
    /// DESC.
    pub nulls_first: bool,
}

const VALUE: u8 = 1;
const NULL_FIRST: u8 = 0;
const NULL_LAST: u8 = 2;
/// The terminator after the last element of an array, record or multirange.
const END: u8 = 0;

/// Appends one key column: the NULL marker, or the order-preserving encoding of the value.
#[inline]
pub fn encode(datum: &Datum, ty: SqlType, order: KeyOrder, out: &mut Vec<u8>) {
    encode_column::<false>(datum, ty, order, out);
}

/// Like [`encode`], for a key that is not stored. It also keeps the order of `tid` values.
#[inline]
pub fn encode_for_sort(datum: &Datum, ty: SqlType, order: KeyOrder, out: &mut Vec<u8>) {
    encode_column::<true>(datum, ty, order, out);
}

/// Whether the stored keys of a type sort like its values.
#[must_use]
pub fn keeps_order(ty: SqlType) -> bool {
    ty.oid != oids::TID
}

#[inline]
fn encode_column<const FOR_SORT: bool>(datum: &Datum, ty: SqlType, order: KeyOrder, out: &mut Vec<u8>) {
    if datum.is_null() {
        out.push(if order.nulls_first { NULL_FIRST } else { NULL_LAST });
        return;
    }
    out.push(VALUE);
    let start = out.len();
    encode_value::<FOR_SORT>(datum, ty, out);
    if order.descending {
        for b in &mut out[start..] {
            *b = !*b;
        }
    }
}

/// Appends an encoding for equality tests: equal values have equal bytes, even integers of different widths. It does not preserve
/// order.
#[inline]
pub fn encode_for_equality(datum: &Datum, ty: SqlType, out: &mut Vec<u8>) {
    match datum.as_i64() {
        Some(n) => encode(&Datum::Int8(n), SqlType::INT8, KeyOrder::default(), out),
        None => encode(datum, ty.for_equality_comparison(), KeyOrder::default(), out),
    }
}

/// How the end of an encoded value is found.
enum Extent {
    Fixed(usize),
    /// The value ends with the terminator of [`encode_bytes`].
    Terminated,
    /// A collation's sort key and then the text itself, each with that terminator.
    SortKeyAndText,
}

fn extent(ty: SqlType) -> Option<Extent> {
    Some(match ty.oid {
        oids::BOOL => Extent::Fixed(1),
        oids::INT2 => Extent::Fixed(2),
        oids::INT4 | oids::DATE => Extent::Fixed(4),
        oids::INT8 | oids::TIMESTAMP | oids::TIMESTAMPTZ => Extent::Fixed(8),
        oids::UUID => Extent::Fixed(16),
        oids::TEXT | oids::VARCHAR | oids::BPCHAR if ty.text_order() == TextOrder::BYTES => {
            Extent::Terminated
        }
        oids::TEXT | oids::VARCHAR | oids::BPCHAR if ty.text_order().has_text_after_sort_key() => {
            Extent::SortKeyAndText
        }
        _ if ty.is_enum() => Extent::Terminated,
        _ => return None,
    })
}

/// Whether [`first_column`] supports a type.
#[must_use]
pub fn can_split(ty: SqlType) -> bool {
    extent(ty).is_some()
}

/// Returns the first column of an encoded key, or `None` if its type is not supported or the key is too short.
#[must_use]
pub fn first_column(key: &[u8], ty: SqlType, order: KeyOrder) -> Option<&[u8]> {
    let length = match (extent(ty)?, key.split_first()?) {
        (Extent::Fixed(length), (&VALUE, _)) => length,
        (Extent::Terminated, (&VALUE, value)) => terminated_length(value, order)?,
        (Extent::SortKeyAndText, (&VALUE, value)) => {
            let sort_key = terminated_length(value, order)?;
            sort_key + terminated_length(&value[sort_key..], order)?
        }
        _ => 0,
    };
    key.get(..=length)
}

/// Returns the length of a byte string from [`encode_bytes`], including its terminator.
fn terminated_length(bytes: &[u8], order: KeyOrder) -> Option<usize> {
    let end = if order.descending { [0xff; 2] } else { [0; 2] };
    Some(bytes.windows(2).position(|pair| pair == end)? + end.len())
}

/// Whether [`decode`] supports a type. The keys of most other types omit something, such as the scale of a `numeric`.
#[must_use]
pub fn can_decode(ty: SqlType) -> bool {
    can_split(ty) && ty.oid != oids::BPCHAR && !ty.is_enum()
}

/// Decodes a column that [`first_column`] returned. Returns `None` if its type is not supported or its bytes are invalid.
#[must_use]
pub fn decode(column: &[u8], ty: SqlType, order: KeyOrder) -> Option<Datum> {
    let (&VALUE, value) = column.split_first()? else { return Some(Datum::Null) };
    let mask = if order.descending { u64::MAX } else { 0 };
    let int4 = || Some((u32::from_be_bytes(value.try_into().ok()?) ^ mask as u32 ^ 1 << 31).cast_signed());
    let int8 = || Some((u64::from_be_bytes(value.try_into().ok()?) ^ mask ^ 1 << 63).cast_signed());
    Some(match ty.oid {
        oids::BOOL => Datum::Bool(value.first()? ^ mask as u8 != 0),
        oids::INT2 => {
            Datum::Int2((u16::from_be_bytes(value.try_into().ok()?) ^ mask as u16 ^ 1 << 15).cast_signed())
        }
        oids::INT4 => Datum::Int4(int4()?),
        oids::DATE => Datum::Date(int4()?),
        oids::INT8 => Datum::Int8(int8()?),
        oids::TIMESTAMP => Datum::Timestamp(int8()?),
        oids::TIMESTAMPTZ => Datum::TimestampTz(int8()?),
        oids::UUID => Datum::Uuid(<[u8; 16]>::try_from(value).ok()?.map(|byte| byte ^ mask as u8)),
        oids::TEXT | oids::VARCHAR => {
            let start =
                if ty.text_order() == TextOrder::BYTES { 0 } else { terminated_length(value, order)? };
            // Text contains no zero byte, so nothing in it is escaped.
            let text = value.get(start..value.len().checked_sub(2)?)?;
            match order.descending {
                false => Datum::text(str::from_utf8(text).ok()?),
                true => Datum::text(String::from_utf8(text.iter().map(|byte| !byte).collect()).ok()?),
            }
        }
        _ => return None,
    })
}

fn encode_value<const FOR_SORT: bool>(datum: &Datum, ty: SqlType, out: &mut Vec<u8>) {
    match datum {
        Datum::Null | Datum::Large(_) => {}
        Datum::Bool(b) => out.push(u8::from(*b)),
        Datum::Int2(n) => out.extend_from_slice(&(*n as u16 ^ 1 << 15).to_be_bytes()),
        Datum::Int4(n) | Datum::Date(n) => out.extend_from_slice(&(*n as u32 ^ 1 << 31).to_be_bytes()),
        Datum::Int8(n) if FOR_SORT && ty.oid == oids::TID => {
            out.extend_from_slice(&tid::sort_position(*n).to_be_bytes())
        }
        Datum::Int8(n) | Datum::Timestamp(n) | Datum::TimestampTz(n) | Datum::Time(n) | Datum::Money(n) => {
            out.extend_from_slice(&(*n as u64 ^ 1 << 63).to_be_bytes())
        }
        Datum::TimeTz(time) => {
            out.extend_from_slice(&(time.utc_micros() as u64 ^ 1 << 63).to_be_bytes());
            out.extend_from_slice(&(time.west as u32 ^ 1 << 31).to_be_bytes());
        }
        Datum::Interval(interval) => {
            out.extend_from_slice(&(interval.total_micros() as u128 ^ 1 << 127).to_be_bytes());
        }
        Datum::Bits(bits) => {
            encode_bytes(bits.bytes(), out);
            out.extend_from_slice(&bits.len().to_be_bytes());
        }
        Datum::Oid(n) => out.extend_from_slice(&n.to_be_bytes()),
        Datum::Float4(f) => encode_float(f64::from(*f), out),
        Datum::Float8(f) => encode_float(*f, out),
        Datum::Text(s) if ty.oid == oids::CITEXT => ty.text_order().encode(&crate::case::citext_form(s), out),
        Datum::Text(s) => {
            ty.text_order().encode(if ty.oid == oids::BPCHAR { trim_blanks(s) } else { s }, out)
        }
        Datum::Enum(label) => encode_bytes(&label.key, out),
        Datum::Bytea(b) => encode_bytes(b, out),
        Datum::Numeric(n) => encode_numeric(n, out),
        Datum::Uuid(id) => out.extend_from_slice(id),
        Datum::Inet(inet) => inet.encode_key(out),
        Datum::MacAddr(address) => out.extend_from_slice(address),
        Datum::MacAddr8(address) => out.extend_from_slice(address),
        Datum::Range(range) => encode_range(range, out),
        Datum::Multirange(of) => {
            for range in of.ranges() {
                out.push(VALUE);
                encode_range(range, out);
            }
            out.push(END);
        }
        described_datum!() => datum.described().into_iter().for_each(|value| value.write_key(out)),
        Datum::Jsonb(value) => json::encode_key(value.root(), ty.text_order(), out),
        Datum::Array(array) => {
            let element = SqlType { collation: ty.collation, ..array.element };
            array
                .items
                .iter()
                .for_each(|item| encode_column::<FOR_SORT>(item, element, KeyOrder::default(), out));
            // The terminator sorts below any element marker, so a shorter array comes first.
            out.push(END);
            out.push(array.dims.len() as u8);
            for n in array.dims.iter().flat_map(|dim| [dim.len, dim.lower]) {
                out.extend_from_slice(&(n as u32 ^ 1 << 31).to_be_bytes());
            }
        }
        Datum::Record(record) => {
            let fields = record.values.iter().zip(&record.shape.fields);
            fields.for_each(|(value, field)| {
                encode_column::<FOR_SORT>(value, field.ty, KeyOrder::default(), out)
            });
            out.push(END);
        }
    }
}

/// Encodes a range. The empty range sorts first and has no bounds. An infinite lower bound sorts first, an infinite upper bound
/// last, and an exclusive bound directly next to its value.
fn encode_range(range: &Range, out: &mut Vec<u8>) {
    let Some((lower, upper)) = &range.bounds else { return out.push(END) };
    out.push(VALUE);
    let mut put = |bound: &Bound, infinite: u8, excluded: u8| match &bound.value {
        Some(value) => {
            out.push(VALUE);
            encode_value::<false>(value, range.element, out);
            out.push(if bound.inclusive { 1 } else { excluded });
        }
        None => out.push(infinite),
    };
    put(lower, NULL_FIRST, 2);
    put(upper, NULL_LAST, 0);
}

pub(crate) fn encode_numeric(n: &Numeric, out: &mut Vec<u8>) {
    const NEGATIVE: u8 = 1;
    const ZERO: u8 = 2;
    const POSITIVE: u8 = 3;
    const NAN: u8 = 4;
    if n.is_nan() || n.is_zero() {
        out.push(if n.is_zero() { ZERO } else { NAN });
        return;
    }
    let negative = n.is_negative();
    out.push(if negative { NEGATIVE } else { POSITIVE });
    let start = out.len();
    if n.is_infinite() {
        // These bytes make infinity sort above every finite number, even one with the largest weight.
        out.extend_from_slice(&[0xff; 4]);
    } else {
        n.with_digits(|weight, groups| {
            // PostgreSQL's numeric limit keeps the weight within 16 bits.
            out.extend_from_slice(&((weight + 0x8000) as u16).to_be_bytes());
            for group in groups {
                out.extend_from_slice(&(group + 1).to_be_bytes());
            }
        });
    }
    out.extend_from_slice(&[0, 0]);
    if negative {
        for b in &mut out[start..] {
            *b = !*b;
        }
    }
}

/// Returns the smallest byte string that is greater than every string starting with `prefix`, or `None` if there is none.
#[must_use]
pub fn prefix_successor(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|b| *b != 0xff)?;
    let mut next = prefix[..=last].to_vec();
    next[last] += 1;
    Some(next)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `encode_for_equality`")]
pub use self::encode_for_equality as encode_equal;
#[deprecated(since = "0.3.0", note = "renamed to `prefix_successor`")]
pub use self::prefix_successor as after_prefix;

#[cfg(test)]
mod tests {
    use std::cmp::Ordering;

    use proptest::prelude::*;

    use super::*;
    use crate::{Array, Bits, Interval, TimeTz, compare};

    fn key(d: &Datum, ty: SqlType, order: KeyOrder) -> Vec<u8> {
        let mut out = Vec::new();
        encode(d, ty, order, &mut out);
        out
    }

    fn arrays() -> impl Strategy<Value = Datum> {
        let item = prop::option::of(0i32..3).prop_map(|n| n.map_or(Datum::Null, Datum::Int4));
        let array = |(lower, items): (i32, Vec<Datum>)| {
            let mut array = Array::from_items(SqlType::INT4, items);
            array.dims.iter_mut().for_each(|dim| dim.lower = lower);
            Datum::array(array)
        };
        (0i32..2, prop::collection::vec(item, 0..3)).prop_map(array)
    }

    #[test]
    fn the_first_column_of_a_key_is_found() {
        let values = [
            (Datum::Bool(true), SqlType::BOOL),
            (Datum::Int2(-1), SqlType::INT2),
            (Datum::Int4(0), SqlType::INT4),
            (Datum::Int8(7), SqlType::INT8),
            (Datum::text(""), SqlType::TEXT),
            (Datum::text("a\0\0b\0"), SqlType::TEXT),
            (Datum::Null, SqlType::TEXT),
        ];
        for (value, ty) in values {
            for descending in [false, true] {
                let (order, mut key) = (KeyOrder { descending, nulls_first: descending }, Vec::new());
                encode(&value, ty, order, &mut key);
                let first = key.clone();
                encode(&Datum::Int4(0), SqlType::INT4, order, &mut key);
                assert_eq!(first_column(&key, ty, order), Some(&first[..]), "{value:?}");
            }
        }
        assert!(!can_split(SqlType::NUMERIC));
    }

    fn ranges() -> impl Strategy<Value = Datum> {
        let end = || {
            prop::option::of(0i64..4)
                .prop_map(|n| n.map_or(Datum::Null, |n| Datum::numeric(Numeric::from(n))))
        };
        (end(), any::<bool>(), end(), any::<bool>()).prop_map(|(low, from, high, to)| {
            let range = Range::new(SqlType::NUMERIC, Bound::lower(low, from), Bound::upper(high, to));
            Datum::Range(range.unwrap_or_else(|_| Range::empty(SqlType::NUMERIC)).into())
        })
    }

    fn values() -> impl Strategy<Value = (Vec<Datum>, SqlType)> {
        fn list(
            s: impl Strategy<Value = Datum> + 'static,
            ty: SqlType,
        ) -> BoxedStrategy<(Vec<Datum>, SqlType)> {
            let with_null = prop_oneof![1 => Just(Datum::Null), 9 => s];
            (prop::collection::vec(with_null, 2..12), Just(ty)).boxed()
        }
        let finite = (any::<i64>(), 0u32..30).prop_map(|(n, s)| Numeric::from_parts(n.into(), s));
        let infinite =
            any::<bool>().prop_map(|up| if up { Numeric::INFINITY } else { Numeric::MINUS_INFINITY });
        let numeric = prop_oneof![9 => finite, 1 => infinite].prop_map(Datum::numeric);
        let interval = (-3i32..3, -90i32..90, any::<i64>()).prop_map(|(months, days, micros)| {
            Datum::Interval(Interval { months, days, micros: micros >> 16 })
        });
        let timetz = (0i64..3, -3i32..3)
            .prop_map(|(hour, west)| Datum::TimeTz(TimeTz { time: hour * 3_600_000_000, west: west * 3600 }));
        let bits = "[01]{0,20}".prop_map(|digits| Datum::bits(Bits::parse(&digits).unwrap()));
        prop_oneof![
            list(any::<i16>().prop_map(Datum::Int2), SqlType::INT2),
            list(any::<i32>().prop_map(Datum::Int4), SqlType::INT4),
            list(any::<i64>().prop_map(Datum::Int8), SqlType::INT8),
            list(any::<u32>().prop_map(Datum::Oid), SqlType::OID),
            list(any::<bool>().prop_map(Datum::Bool), SqlType::BOOL),
            list(any::<f64>().prop_map(Datum::Float8), SqlType::FLOAT8),
            list("[ab ]{0,4}".prop_map(Datum::text), SqlType::BPCHAR),
            list("[a-c\u{1}]{0,4}".prop_map(Datum::text), SqlType::TEXT),
            list(any::<Vec<u8>>().prop_map(|b| Datum::Bytea(b.into())), SqlType::BYTEA),
            list(any::<i64>().prop_map(Datum::Timestamp), SqlType::TIMESTAMP),
            list(numeric, SqlType::NUMERIC),
            list(interval, SqlType::INTERVAL),
            list(timetz, SqlType::TIMETZ),
            list(bits, SqlType::VARBIT),
            list(arrays(), SqlType::INT4.array().unwrap()),
            list(ranges(), SqlType::NUMRANGE),
        ]
    }

    proptest! {
        #[test]
        fn order_of_bytes_is_order_of_values((values, ty) in values(), descending: bool, nulls_first: bool) {
            let order = KeyOrder { descending, nulls_first };
            for a in &values {
                for b in &values {
                    let wanted = match (a.is_null(), b.is_null()) {
                        (true, true) => Ordering::Equal,
                        (true, false) => if nulls_first { Ordering::Less } else { Ordering::Greater },
                        (false, true) => if nulls_first { Ordering::Greater } else { Ordering::Less },
                        (false, false) => {
                            let up = compare(a, b, ty).unwrap();
                            if descending { up.reverse() } else { up }
                        }
                    };
                    let (mut ka, mut kb) = (key(a, ty, order), key(b, ty, order));
                    prop_assert_eq!(ka.cmp(&kb), wanted, "{:?} {:?}", a, b);
                    // The first column must still decide the order when more columns follow.
                    if wanted != Ordering::Equal {
                        ka.push(9);
                        kb.push(3);
                        prop_assert_eq!(ka.cmp(&kb), wanted);
                    }
                }
            }
        }

        #[test]
        fn after_prefix_is_the_least_above(prefix: Vec<u8>, tail: Vec<u8>) {
            if let Some(next) = prefix_successor(&prefix) {
                let inside = [prefix.clone(), tail].concat();
                prop_assert!(inside < next);
                prop_assert!(prefix < next);
            }
        }
    }

    #[test]
    fn equal_values_have_equal_keys() {
        let up = KeyOrder::default();
        let n = |s: &str| Datum::numeric(Numeric::parse(s).unwrap());
        assert_eq!(key(&n("1.0"), SqlType::NUMERIC, up), key(&n("1.000"), SqlType::NUMERIC, up));
        assert_eq!(
            key(&Datum::Float8(-0.0), SqlType::FLOAT8, up),
            key(&Datum::Float8(0.0), SqlType::FLOAT8, up)
        );
        assert_eq!(
            key(&Datum::text("a  "), SqlType::BPCHAR, up),
            key(&Datum::text("a"), SqlType::BPCHAR, up)
        );
    }
}
