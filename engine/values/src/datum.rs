//! The in-memory representation of a SQL value.

use std::sync::Arc;

use super::growth::CHECKED_BYTES_MIN;
use super::large::LargeRef;
use super::{
    Array, Bits, DescribedValue, EnumLabel, Inet, Interval, JsonPath, Jsonb, Multirange, Numeric, Range,
    Record, Shape, SqlError, SqlResult, Text, TimeTz, TsQuery, TsVector, sqlstate,
};

/// A SQL value. It does not carry its SQL type, which the plan supplies. All string types (text, varchar, char(n), name, "char")
/// use [`Datum::Text`]. In memory, char(n) is padded with spaces to its declared length.
///
/// `==` tests whether two values are identical, so that no function can tell them apart: `0` differs from `-0`, and `1.0` from
/// `1.00`. SQL equality is [`compare`](crate::compare).
#[derive(Debug, Default)]
pub enum Datum {
    /// NULL of any type.
    #[default]
    Null,
    /// A `boolean`.
    Bool(bool),
    /// A `smallint`.
    Int2(i16),
    /// An `integer`.
    Int4(i32),
    /// A `bigint`.
    Int8(i64),
    /// A `real`.
    Float4(f32),
    /// A `double precision` value.
    Float8(f64),
    /// An `oid` or a value of a `reg*` type.
    Oid(u32),
    /// A value of any string type, or a `json` value, which keeps its original text.
    Text(Text),
    /// A label of an enum type.
    Enum(Arc<EnumLabel>),
    Bytea(Arc<[u8]>),
    /// A `date`, in days since 2000-01-01.
    Date(i32),
    /// A `timestamp` without time zone, in microseconds since 2000-01-01 00:00.
    Timestamp(i64),
    /// A `timestamptz`, in microseconds since 2000-01-01 00:00 UTC.
    TimestampTz(i64),
    /// A `time`, in microseconds since midnight.
    Time(i64),
    /// A `time with time zone`.
    TimeTz(TimeTz),
    Interval(Interval),
    /// A `bit` or `varbit` value.
    Bits(Arc<Bits>),
    /// A `money` value, in cents.
    Money(i64),
    Numeric(Numeric),
    Uuid([u8; 16]),
    Jsonb(Jsonb),
    JsonPath(Arc<JsonPath>),
    /// A geometric value: point, line, lseg, box, path, polygon or circle.
    Shape(Arc<Shape>),
    TsVector(Arc<TsVector>),
    TsQuery(Arc<TsQuery>),
    /// A value of a type that an extension defines.
    Custom(Arc<dyn DescribedValue>),
    /// An `inet` or `cidr` value.
    Inet(Inet),
    MacAddr([u8; 6]),
    MacAddr8([u8; 8]),
    Range(Arc<Range>),
    Multirange(Arc<Multirange>),
    Array(Arc<Array>),
    /// A value of a composite type or of `record`.
    Record(Arc<Record>),
    /// A reference to an out-of-line value (like a TOAST pointer) that has not been fetched. It occurs only when a row is updated
    /// without changing this column; expressions never see it.
    Large(LargeRef),
}

impl Clone for Datum {
    /// Copies a plain value without a call. A derived `Clone` is too large to be inlined.
    #[inline]
    fn clone(&self) -> Datum {
        if self.is_plain() {
            // SAFETY: a plain value consists of fields that are `Copy`.
            return unsafe { std::ptr::read(self) };
        }
        self.clone_by_variant()
    }
}

impl PartialEq for Datum {
    fn eq(&self, other: &Datum) -> bool {
        use Datum as D;
        match (self, other) {
            (D::Null, D::Null) => true,
            (D::Float4(a), D::Float4(b)) => a.to_bits() == b.to_bits(),
            (D::Float8(a), D::Float8(b)) => a.to_bits() == b.to_bits(),
            (D::Jsonb(a), D::Jsonb(b)) => a.bytes() == b.bytes(),
            (D::Shape(a), D::Shape(b)) => a.is_identical_to(b),
            (D::Int4(a), D::Int4(b)) | (D::Date(a), D::Date(b)) => a == b,
            (D::Int8(a), D::Int8(b))
            | (D::Timestamp(a), D::Timestamp(b))
            | (D::TimestampTz(a), D::TimestampTz(b))
            | (D::Time(a), D::Time(b))
            | (D::Money(a), D::Money(b)) => a == b,
            (D::Bool(a), D::Bool(b)) => a == b,
            (D::Int2(a), D::Int2(b)) => a == b,
            (D::Oid(a), D::Oid(b)) => a == b,
            (D::Text(a), D::Text(b)) => a == b,
            (D::Enum(a), D::Enum(b)) => a == b,
            (D::Bytea(a), D::Bytea(b)) => a == b,
            (D::TimeTz(a), D::TimeTz(b)) => a == b,
            (D::Interval(a), D::Interval(b)) => a == b,
            (D::Bits(a), D::Bits(b)) => a == b,
            (D::Numeric(a), D::Numeric(b)) => a == b,
            (D::Uuid(a), D::Uuid(b)) => a == b,
            (D::Inet(a), D::Inet(b)) => a == b,
            (D::MacAddr(a), D::MacAddr(b)) => a == b,
            (D::MacAddr8(a), D::MacAddr8(b)) => a == b,
            (D::Range(a), D::Range(b)) => a == b,
            (D::Multirange(a), D::Multirange(b)) => a == b,
            (D::Array(a), D::Array(b)) => a == b,
            (D::Record(a), D::Record(b)) => a == b,
            (D::Large(a), D::Large(b)) => a == b,
            _ => self.described().zip(other.described()).is_some_and(|(a, b)| a.is_identical(b)),
        }
    }
}

impl Datum {
    /// Whether this is one of the common values that own no memory. Such a value need not be dropped.
    #[inline]
    #[must_use]
    pub fn is_plain(&self) -> bool {
        use Datum as D;
        match self {
            D::Null | D::Bool(_) | D::Int2(_) | D::Int4(_) | D::Int8(_) | D::Float4(_) | D::Float8(_) => true,
            D::Oid(_) | D::Date(_) | D::Timestamp(_) | D::TimestampTz(_) | D::Time(_) | D::Interval(_) => {
                true
            }
            D::Money(_) | D::TimeTz(_) | D::Uuid(_) | D::Inet(_) | D::MacAddr(_) | D::MacAddr8(_) => true,
            D::Numeric(n) => n.is_small(),
            _ => false,
        }
    }

    /// Like [`Vec::truncate`], without a call of the destructor for each plain value or short string.
    #[inline(never)]
    pub fn truncate_list(values: &mut Vec<Datum>, len: usize) {
        let Some(removed) = values.get_mut(len..) else { return };
        for value in removed {
            if !value.is_plain() && !matches!(&*value, Datum::Text(text) if text.is_inline()) {
                *value = Datum::Null;
            }
        }
        // SAFETY: the list does not grow. The values that it forgets own nothing.
        unsafe { values.set_len(len) };
    }

    #[inline(never)]
    fn clone_by_variant(&self) -> Datum {
        use Datum as D;
        match self {
            D::Null => D::Null,
            D::Bool(a) => D::Bool(*a),
            D::Int2(a) => D::Int2(*a),
            D::Int4(a) => D::Int4(*a),
            D::Int8(a) => D::Int8(*a),
            D::Float4(a) => D::Float4(*a),
            D::Float8(a) => D::Float8(*a),
            D::Oid(a) => D::Oid(*a),
            D::Date(a) => D::Date(*a),
            D::Timestamp(a) => D::Timestamp(*a),
            D::TimestampTz(a) => D::TimestampTz(*a),
            D::Time(a) => D::Time(*a),
            D::TimeTz(a) => D::TimeTz(*a),
            D::Interval(a) => D::Interval(*a),
            D::Money(a) => D::Money(*a),
            D::Uuid(a) => D::Uuid(*a),
            D::Inet(a) => D::Inet(*a),
            D::MacAddr(a) => D::MacAddr(*a),
            D::MacAddr8(a) => D::MacAddr8(*a),
            D::Large(a) => D::Large(*a),
            D::Text(a) => D::Text(a.clone()),
            D::Enum(a) => D::Enum(a.clone()),
            D::Bytea(a) => D::Bytea(a.clone()),
            D::Bits(a) => D::Bits(a.clone()),
            D::Numeric(a) => D::Numeric(a.clone()),
            D::Jsonb(a) => D::Jsonb(a.clone()),
            D::JsonPath(a) => D::JsonPath(a.clone()),
            D::Shape(a) => D::Shape(a.clone()),
            D::TsVector(a) => D::TsVector(a.clone()),
            D::TsQuery(a) => D::TsQuery(a.clone()),
            D::Custom(a) => D::Custom(a.clone()),
            D::Range(a) => D::Range(a.clone()),
            D::Multirange(a) => D::Multirange(a.clone()),
            D::Array(a) => D::Array(a.clone()),
            D::Record(a) => D::Record(a.clone()),
        }
    }

    #[inline]
    pub fn text(s: impl Into<Text>) -> Datum {
        sextant_resources::checkpoint();
        Datum::Text(s.into())
    }

    #[inline]
    #[must_use]
    pub fn numeric(n: Numeric) -> Datum {
        Datum::Numeric(n)
    }

    #[inline]
    #[must_use]
    pub fn is_null(&self) -> bool {
        matches!(self, Datum::Null)
    }

    /// Whether the value is boolean TRUE. NULL counts as false.
    #[inline]
    #[must_use]
    pub fn is_true(&self) -> bool {
        matches!(self, Datum::Bool(true))
    }

    /// Estimates the heap memory of a variable-length value, in bytes, excluding the `Datum` itself.
    /// An inline string or numeric counts too, because callers also take this for the width of the value.
    #[inline]
    #[must_use]
    pub fn heap_bytes(&self) -> usize {
        match self {
            Datum::Text(s) => s.len(),
            Datum::Numeric(n) => n.memory(),
            _ if self.is_plain() => 0,
            _ => self.shared_bytes(),
        }
    }

    #[inline(never)]
    fn shared_bytes(&self) -> usize {
        match self {
            Datum::Bytea(b) => b.len(),
            Datum::Bits(bits) => bits.bytes().len(),
            Datum::Jsonb(json) => json.bytes().len(),
            // The size of a path or query is costly to find, and is small.
            Datum::JsonPath(_) | Datum::TsQuery(_) => 0,
            Datum::Range(range) => in_range(range),
            Datum::Multirange(of) => {
                of.ranges().iter().map(|range| size_of::<Range>() + in_range(range)).sum()
            }
            Datum::Array(array) if array.element.is_fixed_length() => size_of_val(&array.items[..]),
            Datum::Array(array) => inside(&array.items),
            Datum::Record(record) => inside(&record.values),
            other => other.described().map_or(0, DescribedValue::size_bytes),
        }
    }

    /// Returns the string, or `None` if the datum is not text.
    #[inline]
    #[must_use]
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Datum::Text(s) => Some(s),
            _ => None,
        }
    }

    /// Returns an integer or an oid as `i64`, or `None` for any other value.
    #[inline]
    #[must_use]
    pub fn as_i64(&self) -> Option<i64> {
        match self {
            Datum::Int2(n) => Some(i64::from(*n)),
            Datum::Int4(n) => Some(i64::from(*n)),
            Datum::Int8(n) => Some(*n),
            Datum::Oid(n) => Some(i64::from(*n)),
            _ => None,
        }
    }
}

impl Datum {
    /// Estimates the size of the value in bytes, without visiting the elements of an array.
    #[inline]
    #[must_use]
    pub fn estimated_bytes(&self) -> usize {
        match self {
            Datum::Text(s) => s.len(),
            Datum::Numeric(n) => n.memory(),
            _ if self.is_plain() => 0,
            _ => self.estimated_shared_bytes(),
        }
    }

    #[inline(never)]
    fn estimated_shared_bytes(&self) -> usize {
        match self {
            Datum::Array(array) => {
                let first = array.items.first().map_or(0, Datum::estimated_bytes);
                array.items.len().saturating_mul(size_of::<Datum>() + first)
            }
            Datum::Record(record) => {
                record.values.iter().map(|value| size_of::<Datum>() + value.estimated_bytes()).sum()
            }
            Datum::Multirange(of) => size_of_val(of.ranges()),
            other => other.shared_bytes(),
        }
    }

    /// Checks that the session has the memory to write out a new array or row. Its elements may share their memory, and so may be
    /// far larger as text or on disk. Also checks its depth, because a loop can nest anonymous rows without end.
    ///
    /// # Errors
    /// 53200 or 54001.
    #[inline(always)]
    pub fn checked_size(self) -> SqlResult<Datum> {
        if matches!(self, Datum::Array(_) | Datum::Record(_)) {
            self.check_nested_size()?;
        }
        Ok(self)
    }

    #[inline(never)]
    fn check_nested_size(&self) -> SqlResult<()> {
        let bytes = self.heap_bytes();
        if bytes > CHECKED_BYTES_MIN {
            sextant_resources::check_memory(bytes)?;
        }
        if bytes > ROW_DEPTH_MAX * size_of::<Datum>() && self.has_more_row_levels_than(ROW_DEPTH_MAX) {
            let message = "stack depth limit exceeded: rows are nested too deeply";
            let error = SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, message);
            return Err(error.hint(format!("The limit is {ROW_DEPTH_MAX}.")));
        }
        Ok(())
    }

    fn has_more_row_levels_than(&self, levels: usize) -> bool {
        let any =
            |values: &[Datum], levels| values.iter().any(|value| value.has_more_row_levels_than(levels));
        match self {
            Datum::Record(record) => levels == 0 || any(&record.values, levels - 1),
            Datum::Array(array) => !array.element.is_fixed_length() && any(&array.items, levels),
            _ => false,
        }
    }
}

/// The maximum nesting depth of rows in a value, which is compared, printed and dropped recursively.
const ROW_DEPTH_MAX: usize = 2000;

pub(crate) fn checked_float8(f: f64, infinite_ok: bool, zero_ok: bool) -> SqlResult<Datum> {
    float_range(f.is_infinite() && !infinite_ok, f == 0.0 && !zero_ok)?;
    Ok(Datum::Float8(f))
}

pub(crate) fn checked_float4(f: f32, infinite_ok: bool, zero_ok: bool) -> SqlResult<Datum> {
    float_range(f.is_infinite() && !infinite_ok, f == 0.0 && !zero_ok)?;
    Ok(Datum::Float4(f))
}

fn float_range(overflow: bool, underflow: bool) -> SqlResult<()> {
    let what = match (overflow, underflow) {
        (true, _) => "overflow",
        (_, true) => "underflow",
        _ => return Ok(()),
    };
    let message = format!("value out of range: {what}");
    Err(SqlError::new(sqlstate::NUMERIC_OUT_OF_RANGE, message))
}

/// Returns the heap bytes used by the bounds of a range.
fn in_range(range: &Range) -> usize {
    let bounds = range.bounds.iter().flat_map(|(lower, upper)| [&lower.value, &upper.value]).flatten();
    bounds.map(Datum::heap_bytes).sum()
}

/// Returns the bytes used by the elements of an array or the fields of a record.
fn inside(values: &[Datum]) -> usize {
    values.iter().map(|value| size_of::<Datum>() + value.heap_bytes()).sum()
}
