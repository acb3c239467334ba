//! Text input and output of values, as used by the simple query protocol, COPY, literals and casts.

use std::cell::Cell;
use std::fmt::Write;

use bytes::{BufMut, BytesMut};

use super::ascii_digits::write_hex;
use super::float_output::{write_float4, write_float8};
use super::string::char_byte;
use super::{
    Bits, Datum, FormatContext, IntervalFields, Multirange, Numeric, SqlError, SqlResult, SqlType, Text,
    TimeTz, array, datetime, described_datum, hstore, json, lsn, money, network, oids, range, record,
    sqlstate, tid, uuid, xid, xml,
};

thread_local! {
    /// An empty buffer for the text of a short value.
    static SCRATCH: Cell<String> = const { Cell::new(String::new()) };
}

/// The largest capacity that [`SCRATCH`] keeps.
const SCRATCH_BYTES_MAX: usize = 512;

/// Appends the text form of a value. Appends nothing for NULL, which the protocol encodes in the length field.
pub fn encode_text(datum: &Datum, ty: SqlType, f: &FormatContext<'_>, out: &mut BytesMut) {
    sextant_resources::checkpoint();
    match datum {
        // Strings and integers dominate query results, so write them without an intermediate `String`.
        Datum::Text(s) if ty.oid != oids::XML => out.put_slice(s.as_bytes()),
        Datum::Int2(n) => put_integer(i64::from(*n), out),
        Datum::Int4(n) => put_integer(i64::from(*n), out),
        Datum::Int8(n) if !matches!(ty.oid, oids::TID | oids::PG_LSN | oids::XID8) => put_integer(*n, out),
        Datum::Numeric(n) => {
            // Writing to a growing buffer cannot fail.
            let _ = write!(out, "{n}");
        }
        _ => with_text(datum, ty, f, |text| out.put_slice(text.as_bytes())),
    }
}

/// Calls `then` with the text form of a value, which is built in the thread's buffer.
#[inline]
fn with_text<T>(datum: &Datum, ty: SqlType, f: &FormatContext<'_>, then: impl FnOnce(&str) -> T) -> T {
    let mut text = SCRATCH.take();
    append_text(datum, ty, f, &mut text);
    let result = then(&text);
    if text.capacity() <= SCRATCH_BYTES_MAX {
        text.clear();
        SCRATCH.replace(text);
    }
    result
}

fn put_integer(n: i64, out: &mut BytesMut) {
    out.put_slice(itoa::Buffer::new().format(n).as_bytes());
}

/// Like [`to_text`], but shares a string and does not allocate for a short number.
pub(crate) fn output(datum: &Datum, ty: SqlType, f: &FormatContext<'_>) -> Text {
    match datum {
        Datum::Text(text) if ty.oid != oids::XML => text.clone(),
        Datum::Int2(n) => itoa::Buffer::new().format(*n).into(),
        Datum::Int4(n) => itoa::Buffer::new().format(*n).into(),
        Datum::Int8(n) if ty.oid == oids::INT8 => itoa::Buffer::new().format(*n).into(),
        Datum::Numeric(n) => Text::from_display(n),
        _ => with_text(datum, ty, f, |text| Text::from(text)),
    }
}

/// Returns the text form of a value, or an empty string for NULL.
#[must_use]
pub fn to_text(datum: &Datum, ty: SqlType, f: &FormatContext<'_>) -> String {
    let mut text = String::new();
    append_text(datum, ty, f, &mut text);
    text
}

/// Appends the text form of a value.
pub(crate) fn append_text(datum: &Datum, ty: SqlType, f: &FormatContext<'_>, s: &mut String) {
    match datum {
        Datum::Null => {}
        Datum::Bool(b) => s.push(if *b { 't' } else { 'f' }),
        Datum::Int2(n) => s.push_str(itoa::Buffer::new().format(*n)),
        Datum::Int4(n) => s.push_str(itoa::Buffer::new().format(*n)),
        Datum::Int8(n) if ty.oid == oids::TID => {
            let (block, offset) = tid::to_block_and_offset(*n);
            // Writing to a string cannot fail.
            let _ = write!(s, "({block},{offset})");
        }
        Datum::Int8(n) if ty.oid == oids::PG_LSN => s.push_str(&lsn::text(*n)),
        Datum::Int8(n) if ty.oid == oids::XID8 => s.push_str(&xid::xid8_from_stored(*n).to_string()),
        Datum::Int8(n) => s.push_str(itoa::Buffer::new().format(*n)),
        Datum::Oid(n) => s.push_str(&oid_text(*n, ty, f)),
        Datum::Float4(n) => write_float4(*n, f.styles.float_digits, s),
        Datum::Float8(n) => write_float8(*n, f.styles.float_digits, s),
        Datum::Text(t) if ty.oid == oids::XML => s.push_str(&xml::output(t)),
        Datum::Text(t) => s.push_str(t),
        Datum::Enum(label) => s.push_str(&label.name),
        Datum::Bytea(b) if f.styles.bytea_escape => s.push_str(&escaped_bytes(b)),
        Datum::Bytea(b) => {
            s.push_str("\\x");
            write_hex(b, s);
        }
        Datum::Date(d) => datetime::write_date(*d, f.styles, s),
        Datum::Timestamp(t) => datetime::write_timestamp(*t, None, f.styles, s),
        Datum::TimestampTz(t) => datetime::write_timestamp(*t, Some(f.timezone()), f.styles, s),
        Datum::Time(t) => datetime::write_time(*t, s),
        Datum::TimeTz(t) => datetime::write_timetz(*t, s),
        Datum::Interval(i) => datetime::write_interval(*i, f.styles.interval_style, s),
        Datum::Bits(bits) => bits.write(s),
        Datum::Money(cents) => s.push_str(&money::text(*cents)),
        Datum::Numeric(n) => drop(write!(s, "{n}")),
        Datum::Uuid(id) => uuid::write(id, s),
        Datum::Array(items) if ty.is_int2vector_or_oidvector() => array::write_vector(items, f, s),
        Datum::Jsonb(value) => {
            s.reserve(value.bytes().len());
            json::write(value.root(), s);
        }
        described_datum!() => datum.described().into_iter().for_each(|value| value.write_text(f, s)),
        Datum::Inet(inet) => network::write(*inet, ty.oid == oids::CIDR, s),
        Datum::MacAddr(address) => network::write_mac(address, s),
        Datum::MacAddr8(address) => network::write_mac(address, s),
        Datum::Range(of) => range::write(of, f, s),
        Datum::Multirange(of) => of.write(f, s),
        Datum::Array(items) => array::write(items, f, s),
        Datum::Record(row) => record::write(row, f, s),
        Datum::Large(_) => s.push_str("..."),
    }
}

/// Appends a value inside an array, row or range. It is quoted if `needs_quotes` says so for its text. Inside the quotes, a quote
/// or backslash follows `escape`, or else is doubled.
#[inline]
pub(crate) fn append_nested(
    (datum, ty): (&Datum, SqlType),
    f: &FormatContext<'_>,
    (needs_quotes, escape): (impl Fn(&[u8]) -> bool, Option<char>),
    out: &mut String,
) {
    sextant_resources::checkpoint();
    let start = out.len();
    append_text(datum, ty, f, out);
    let text = &out.as_bytes()[start..];
    if !text.is_empty() && !needs_quotes(text) {
        return;
    }
    // Quoting can double the text at each level of nesting.
    sextant_resources::reserve(2 * text.len());
    if text.iter().any(|byte| matches!(byte, b'"' | b'\\')) {
        let text = out.split_off(start);
        out.push('"');
        for c in text.chars() {
            sextant_resources::checkpoint();
            if matches!(c, '"' | '\\') {
                out.push(escape.unwrap_or(c));
            }
            out.push(c);
        }
    } else {
        out.insert(start, '"');
    }
    out.push('"');
}

/// Formats an OID: as the object's name for reg* types, and as a number otherwise.
fn oid_text(oid: u32, ty: SqlType, f: &FormatContext<'_>) -> String {
    match ty.is_oid_alias() {
        true if oid == 0 && !ty.is_operator_oid_alias() => "-".to_owned(),
        true => f.catalog.object_name(ty, oid).unwrap_or_else(|| oid.to_string()),
        false => oid.to_string(),
    }
}

/// Formats bytes for `bytea_output = 'escape'`: printable ASCII as is, and other bytes as three-digit octal escapes.
pub(crate) fn escaped_bytes(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for &byte in bytes {
        match byte {
            b'\\' => text.push_str("\\\\"),
            b' '..=b'~' => text.push(char::from(byte)),
            _ => {
                let _ = write!(text, "\\{byte:03o}");
            }
        }
    }
    text
}

/// Converts a byte to a `"char"` value. A non-ASCII byte is held as a backslash and three octal digits.
pub(crate) fn char_of_byte(byte: u8) -> Datum {
    match byte {
        0 => Datum::text(""),
        1..0x80 => Datum::text(char::from(byte).encode_utf8(&mut [0; 4])),
        _ => Datum::text(format!("\\{byte:03o}")),
    }
}

/// Reads a value from its text form, as the type's input function does.
pub fn decode_text(text: &str, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Datum> {
    sextant_resources::checkpoint();
    Ok(match ty.oid {
        oids::BOOL => Datum::Bool(parse_bool(text)?),
        oids::INT2 => Datum::Int2(parse_integer(text, "smallint")?),
        oids::INT4 => Datum::Int4(parse_integer(text, "integer")?),
        oids::INT8 => Datum::Int8(parse_integer(text, "bigint")?),
        oids::OID | oids::XID | oids::CID => Datum::Oid(parse_oid(text)?),
        oids::TID => Datum::Int8(tid::parse(text)?),
        oids::PG_LSN => lsn::parse(text)?,
        oids::XID8 => xid::parse(text)?,
        _ if ty.is_snapshot() => Datum::text(xid::PgSnapshot::parse(text, ty.name())?.to_string()),
        oids::UUID => Datum::Uuid(uuid::parse(text)?),
        oids::JSON => {
            json::validate_json(text)?;
            Datum::text(text)
        }
        oids::JSONB => Datum::Jsonb(json::Node::parse(text)?),
        oids::INET => Datum::Inet(network::parse_inet(text)?),
        oids::CIDR => Datum::Inet(network::parse_cidr(text)?),
        oids::MACADDR => Datum::MacAddr(network::parse_macaddr(text)?),
        oids::MACADDR8 => Datum::MacAddr8(network::parse_macaddr8(text)?),
        oids::FLOAT4 => Datum::Float4(parse_float4(text)?),
        oids::FLOAT8 => Datum::Float8(parse_float8(text)?),
        oids::NUMERIC => {
            let n = Numeric::parse(text)?;
            Datum::numeric(match ty.precision_and_scale() {
                Some((p, s)) => n.apply_typmod(p, s)?,
                None => n,
            })
        }
        oids::HSTORE => Datum::text(hstore::text(&hstore::parse(text)?)),
        oids::TEXT | oids::CITEXT | oids::REFCURSOR | oids::PG_NODE_TREE | oids::UNKNOWN => Datum::text(text),
        oids::CSTRING => Datum::text(text),
        oids::XML => xml::parse(text, f.styles.xml_option)?,
        oids::ACLITEM => Datum::text(f.catalog.normalize_acl_item(text)?),
        oids::VARCHAR | oids::BPCHAR => coerce_length(Datum::text(text), ty, false)?,
        oids::NAME => Datum::text(truncated(text, 63)),
        oids::CHAR => char_of_byte(char_byte(text)),
        oids::BYTEA => Datum::Bytea(parse_bytea(text)?.into()),
        oids::DATE => Datum::Date(datetime::parse_date(text, f)?),
        oids::TIMESTAMP => coerce_length(Datum::Timestamp(datetime::parse_timestamp(text, f)?), ty, false)?,
        oids::TIMESTAMPTZ => {
            coerce_length(Datum::TimestampTz(datetime::parse_timestamptz(text, f)?), ty, false)?
        }
        oids::TIME => coerce_length(Datum::Time(datetime::parse_time(text, f)?), ty, false)?,
        oids::TIMETZ => coerce_length(Datum::TimeTz(datetime::parse_timetz(text, f)?), ty, false)?,
        oids::INTERVAL => Datum::Interval(datetime::parse_interval(text, ty, f.styles.interval_style)?),
        oids::BIT | oids::VARBIT => coerce_length(Datum::bits(Bits::parse(text)?), ty, false)?,
        oids::MONEY => Datum::Money(money::parse(text)?),
        oids::VOID => Datum::Null,
        _ if let Some(descriptor) = ty.descriptor() => (descriptor.input)(text, ty)?,
        _ => return parse_container_or_catalog_type(text, ty, f),
    })
}

/// Parses the types that `decode_text` does not handle directly: arrays, ranges, records, enums and reg* types.
fn parse_container_or_catalog_type(text: &str, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Datum> {
    if let Some(element) = ty.element() {
        if ty.is_int2vector_or_oidvector() {
            return array::parse_vector(text, element, f).map(Datum::array);
        }
        return array::parse(text, element, f).map(Datum::array);
    }
    if ty.range_element().is_some() {
        return range::parse(text, ty, f).map(|range| Datum::Range(range.into()));
    }
    if ty.multirange_element().is_some() {
        return Multirange::parse(text, ty, f).map(|ranges| Datum::Multirange(ranges.into()));
    }
    match ty {
        _ if ty.is_row() => record::parse(text, ty, f),
        _ if ty.is_enum() => f.enum_type(ty)?.parse_value(text),
        _ if ty.is_oid_alias() => match text {
            "-" if !ty.is_operator_oid_alias() => Ok(Datum::Oid(0)),
            digits if digits.bytes().all(|b| b.is_ascii_digit()) => parse_oid(digits).map(Datum::Oid),
            name => f.catalog.object_named(ty, name).map(Datum::Oid),
        },
        _ => {
            let message = format!("cannot accept a value of type {}", ty.name());
            Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
        }
    }
}

/// Truncates `text` to at most `bytes` bytes, at a character boundary.
fn truncated(text: &str, bytes: usize) -> &str {
    let mut end = text.len().min(bytes);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    &text[..end]
}

/// Applies the type modifier of `ty` to a value. `char(n)` is padded with spaces. A string that is too long for `varchar(n)` or
/// `char(n)` loses trailing spaces and otherwise raises 22001, unless the cast is explicit, which truncates (SQL:2016 6.13).
/// Times, intervals, numerics and bit strings are coerced to their declared precision or length. Other types are unchanged.
pub fn coerce_length(datum: Datum, ty: SqlType, explicit: bool) -> SqlResult<Datum> {
    if let Datum::Custom(value) = &datum {
        return match value.datum_adapted_to(ty)? {
            Some(adapted) => Ok(adapted),
            None => value.check_against(ty).map(|()| datum.clone()),
        };
    }
    if let Some(digits) = ty.time_precision() {
        return Ok(match datum {
            Datum::Timestamp(us) => Datum::Timestamp(datetime::round_to_precision(us, digits)),
            Datum::TimestampTz(us) => Datum::TimestampTz(datetime::round_to_precision(us, digits)),
            Datum::Time(us) => Datum::Time(datetime::round_to_precision(us, digits)),
            Datum::TimeTz(TimeTz { time, west }) => {
                Datum::TimeTz(TimeTz { time: datetime::round_to_precision(time, digits), west })
            }
            other => other,
        });
    }
    if let (Datum::Numeric(n), oids::NUMERIC, Some((precision, scale))) =
        (&datum, ty.oid, ty.precision_and_scale())
    {
        return n.apply_typmod(precision, scale).map(Datum::numeric);
    }
    match &datum {
        Datum::Interval(interval) if ty.oid == oids::INTERVAL => {
            return Ok(Datum::Interval(IntervalFields::of(ty).fit(*interval)));
        }
        Datum::Bits(bits) => {
            return bits.coerce_to_length(ty, explicit).map(|fit| fit.map_or(datum.clone(), Datum::bits));
        }
        _ => {}
    }
    let (Datum::Text(s), Some(limit)) = (&datum, ty.max_characters()) else {
        return Ok(datum);
    };
    // A string has at most as many characters as bytes, so most fit without counting.
    if s.len() <= limit && (ty.oid == oids::VARCHAR || (s.len() == limit && s.is_ascii())) {
        return Ok(datum);
    }
    let count = characters(s);
    if count > limit {
        let end = s.char_indices().nth(limit).map_or(s.len(), |(at, _)| at);
        if !explicit && s[end..].bytes().any(|b| b != b' ') {
            return Err(SqlError::new(
                sqlstate::STRING_TOO_LONG,
                format!("value too long for type {}", ty.name_with_modifier()),
            ));
        }
        return Ok(Datum::text(&s[..end]));
    }
    if ty.oid == oids::BPCHAR && count < limit {
        return Ok(Datum::text(padded(s, limit - count)));
    }
    Ok(datum)
}

/// Counts characters, with a fast path for ASCII strings.
pub(crate) fn characters(s: &str) -> usize {
    if crate::string::is_ascii(s.as_bytes()) { s.len() } else { s.chars().count() }
}

/// Appends `blanks` spaces to a string.
fn padded(s: &str, blanks: usize) -> Text {
    let mut padded = Text::default();
    padded.assign_padded(s, blanks);
    padded
}

fn parse_bool(text: &str) -> SqlResult<bool> {
    match text {
        "t" | "true" => return Ok(true),
        "f" | "false" => return Ok(false),
        _ => {}
    }
    let t = text.trim().to_ascii_lowercase();
    let is_prefix = |word: &str, at_least: usize| t.len() >= at_least && word.starts_with(&t);
    if t == "1" || t == "on" || is_prefix("true", 1) || is_prefix("yes", 1) {
        return Ok(true);
    }
    if t == "0" || is_prefix("off", 2) || is_prefix("false", 1) || is_prefix("no", 1) {
        return Ok(false);
    }
    Err(SqlError::invalid_text("boolean", text))
}

fn parse_integer<T: TryFrom<i64>>(text: &str, type_name: &str) -> SqlResult<T> {
    let too_big = || {
        SqlError::new(
            sqlstate::NUMERIC_OUT_OF_RANGE,
            format!("value \"{text}\" is out of range for type {type_name}"),
        )
    };
    let in_other_form = |_| {
        let plain = crate::number_syntax::to_plain_decimal(text.trim());
        plain.as_deref().unwrap_or(text.trim()).parse::<i64>()
    };
    match text.parse::<i64>().or_else(in_other_form) {
        Ok(n) => T::try_from(n).map_err(|_| too_big()),
        Err(e) => match e.kind() {
            std::num::IntErrorKind::PosOverflow | std::num::IntErrorKind::NegOverflow => Err(too_big()),
            _ => Err(SqlError::invalid_text(type_name, text)),
        },
    }
}

fn parse_oid(text: &str) -> SqlResult<u32> {
    let n: i64 = parse_integer(text, "oid")?;
    let wrapped = i32::try_from(n).ok().map(|n| n as u32);
    // Like oidin, which uses strtoul, accept negative 32-bit numbers.
    u32::try_from(n).ok().or(wrapped).ok_or_else(|| {
        SqlError::new(
            sqlstate::NUMERIC_OUT_OF_RANGE,
            format!("value \"{text}\" is out of range for type oid"),
        )
    })
}

fn float_syntax(text: &str, type_name: &str) -> SqlResult<f64> {
    // The library accepts PostgreSQL's spellings of infinity and NaN, but keeps the sign of NaN.
    let f: f64 = text.trim().parse().map_err(|_| SqlError::invalid_text(type_name, text))?;
    Ok(if f.is_nan() { f64::NAN } else { f })
}

fn float_range(text: &str, type_name: &str) -> SqlError {
    SqlError::new(
        sqlstate::NUMERIC_OUT_OF_RANGE,
        format!("\"{}\" is out of range for type {type_name}", text.trim()),
    )
}

fn names_infinity(text: &str) -> bool {
    text.to_ascii_lowercase().contains("inf")
}

/// Whether the mantissa has a nonzero digit, in which case a zero result means underflow.
fn has_digits(text: &str) -> bool {
    let mantissa = text.split(['e', 'E']).next().unwrap_or(text);
    mantissa.bytes().any(|b| (b'1'..=b'9').contains(&b))
}

pub(crate) fn parse_float8(text: &str) -> SqlResult<f64> {
    let f = float_syntax(text, "double precision")?;
    if (f.is_infinite() && !names_infinity(text)) || (f == 0.0 && has_digits(text)) {
        return Err(float_range(text, "double precision"));
    }
    Ok(f)
}

fn parse_float4(text: &str) -> SqlResult<f32> {
    let wide = float_syntax(text, "real")?;
    let f: f32 = if wide.is_finite() {
        text.trim().parse().map_err(|_| SqlError::invalid_text("real", text))?
    } else {
        wide as f32
    };
    if (f.is_infinite() && !names_infinity(text)) || (f == 0.0 && has_digits(text)) {
        return Err(float_range(text, "real"));
    }
    Ok(f)
}

fn parse_bytea(text: &str) -> SqlResult<Vec<u8>> {
    if let Some(hex) = text.strip_prefix("\\x") {
        return parse_hex(hex);
    }
    let bad = || SqlError::new("22P02", "invalid input syntax for type bytea");
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let Some((&b, tail)) = rest.split_first() {
        if b != b'\\' {
            bytes.push(b);
            rest = tail;
        } else if tail.first() == Some(&b'\\') {
            bytes.push(b'\\');
            rest = &tail[1..];
        } else {
            let octal = tail.get(..3).ok_or_else(bad)?;
            let octal = std::str::from_utf8(octal).map_err(|_| bad())?;
            bytes.push(u8::from_str_radix(octal, 8).map_err(|_| bad())?);
            rest = &tail[3..];
        }
    }
    Ok(bytes)
}

fn parse_hex(hex: &str) -> SqlResult<Vec<u8>> {
    let code = |message: String| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
    let mut bytes = Vec::with_capacity(hex.len() / 2);
    let digit = |byte: u8| char::from(byte).to_digit(16).map(|digit| digit as u8);
    bytes.extend(
        hex.as_bytes().as_chunks::<2>().0.iter().map_while(|[a, b]| Some(digit(*a)? << 4 | digit(*b)?)),
    );
    // The rest has white space or a fault.
    let mut high: Option<u8> = None;
    for c in hex[2 * bytes.len()..].chars().filter(|c| !c.is_ascii_whitespace()) {
        let digit = c.to_digit(16).ok_or_else(|| code(format!("invalid hexadecimal digit: \"{c}\"")))? as u8;
        match high.take() {
            None => high = Some(digit),
            Some(h) => bytes.push(h << 4 | digit),
        }
    }
    if high.is_some() {
        return Err(code("invalid hexadecimal data: odd number of digits".to_owned()));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, ty: SqlType) -> SqlResult<Datum> {
        decode_text(text, ty, &FormatContext::default())
    }

    fn code(text: &str, ty: SqlType) -> &'static str {
        read(text, ty).unwrap_err().sqlstate
    }

    #[test]
    fn floats_look_as_in_postgresql() {
        let shown = |n: f64| to_text(&Datum::Float8(n), SqlType::FLOAT8, &FormatContext::default());
        for (f, s) in [
            (0.1, "0.1"),
            (1.0, "1"),
            (1e15, "1e+15"),
            (123_456_789_012_345.0, "123456789012345"),
            (0.0001, "0.0001"),
            (0.00001, "1e-05"),
            (-2.5, "-2.5"),
            (1.5e300, "1.5e+300"),
        ] {
            assert_eq!(shown(f), s);
        }
        let single = to_text(&Datum::Float4(0.1), SqlType::FLOAT4, &FormatContext::default());
        assert_eq!(single, "0.1");
    }

    #[test]
    fn bad_input_has_postgresqls_codes() {
        assert_eq!(code("abc", SqlType::INT4), sqlstate::INVALID_TEXT);
        assert_eq!(code("", SqlType::INT4), sqlstate::INVALID_TEXT);
        assert_eq!(code("2147483648", SqlType::INT4), sqlstate::NUMERIC_OUT_OF_RANGE);
        assert_eq!(code("99999999999999999999", SqlType::INT8), sqlstate::NUMERIC_OUT_OF_RANGE);
        assert_eq!(code("maybe", SqlType::BOOL), sqlstate::INVALID_TEXT);
        assert_eq!(code("abcd", SqlType::VARCHAR.with_length(3)), sqlstate::STRING_TOO_LONG);
        assert_eq!(code("1e400", SqlType::FLOAT8), sqlstate::NUMERIC_OUT_OF_RANGE);
        assert_eq!(code("1e-50", SqlType::FLOAT4), sqlstate::NUMERIC_OUT_OF_RANGE);
        assert_eq!(code("\\x1", SqlType::BYTEA), sqlstate::INVALID_PARAMETER_VALUE);
        assert_eq!(code("\\9", SqlType::BYTEA), sqlstate::INVALID_TEXT);
    }

    #[test]
    fn lengths_are_kept() {
        let char3 = SqlType::BPCHAR.with_length(3);
        assert_eq!(read("a", char3).unwrap(), Datum::text("a  "));
        assert_eq!(read("abc   ", char3).unwrap(), Datum::text("abc"));
        assert_eq!(read("äöü", char3).unwrap(), Datum::text("äöü"));
        let varchar3 = SqlType::VARCHAR.with_length(3);
        assert_eq!(read("ab", varchar3).unwrap(), Datum::text("ab"));
        assert_eq!(read("abc  ", varchar3).unwrap(), Datum::text("abc"));
        let cut = coerce_length(Datum::text("abcdef"), varchar3, true).unwrap();
        assert_eq!(cut, Datum::text("abc"));
    }

    #[test]
    fn booleans_by_prefix() {
        for s in ["t", "TRUE", "yes", "on", "1", " y "] {
            assert_eq!(read(s, SqlType::BOOL).unwrap(), Datum::Bool(true));
        }
        for s in ["f", "fal", "no", "of", "0"] {
            assert_eq!(read(s, SqlType::BOOL).unwrap(), Datum::Bool(false));
        }
        assert!(read("o", SqlType::BOOL).is_err());
    }
}
