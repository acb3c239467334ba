//! Conversion of SQL values to JSON (`datum_to_json`, `datum_to_jsonb`).

use std::borrow::Cow;

use super::{Jsonb, Node, quote, write};
use crate::{
    Array, DateStyle, Datum, FormatContext, FormatSettings, Record, SqlError, SqlResult, SqlType, hstore,
    oids, sqlstate, to_text,
};

/// Appends a value as JSON text, like to_json(). SQL NULL becomes JSON null.
pub fn append_json(datum: &Datum, ty: SqlType, f: &FormatContext<'_>, out: &mut String) -> SqlResult<()> {
    sextant_resources::checkpoint();
    append_json_with_newlines(datum, ty, f, false, out)
}

/// Like [`append_json`], but if `lines` is set, puts each top-level element or field on its own line.
pub(crate) fn append_json_with_newlines(
    datum: &Datum,
    ty: SqlType,
    f: &FormatContext<'_>,
    lines: bool,
    out: &mut String,
) -> SqlResult<()> {
    let comma = if lines { ",\n " } else { "," };
    match datum {
        Datum::Null => out.push_str("null"),
        Datum::Bool(b) => out.push_str(if *b { "true" } else { "false" }),
        Datum::Int4(n) if ty.oid == oids::INT4 => out.push_str(itoa::Buffer::new().format(*n)),
        Datum::Int8(n) if ty.oid == oids::INT8 => out.push_str(itoa::Buffer::new().format(*n)),
        Datum::Jsonb(json) => write(json.root(), out),
        Datum::Text(text) if ty.oid == oids::JSON => out.push_str(text),
        Datum::Text(text) if ty.oid == oids::HSTORE => {
            out.push_str(&hstore::json(&hstore::parse(text)?, false))
        }
        Datum::Text(text) if ty.oid != oids::XML => quote(text, out),
        Datum::Array(array) => append_array(array, &array.items, 0, f, comma, out)?,
        Datum::Record(record) => append_record(record, f, comma, out)?,
        Datum::Custom(value) if let Some(text) = value.json_text() => out.push_str(&text?),
        _ => {
            let text = scalar_text(datum, ty, f);
            if is_number(ty, &text) { out.push_str(&text) } else { quote(&text, out) }
        }
    }
    Ok(())
}

/// Appends one array dimension as a JSON array, recursing into the inner dimensions.
fn append_array(
    array: &Array,
    items: &[Datum],
    dimension: usize,
    f: &FormatContext<'_>,
    comma: &str,
    out: &mut String,
) -> SqlResult<()> {
    out.push('[');
    let is_last = dimension + 1 >= array.dims.len();
    let count = array.dims.get(dimension).map_or(1, |dim| dim.len.max(1) as usize);
    for (n, part) in items.chunks((items.len() / count).max(1)).enumerate() {
        out.push_str(if n > 0 { comma } else { "" });
        match part {
            [item] if is_last => append_json(item, array.element, f, out)?,
            part => append_array(array, part, dimension + 1, f, ",", out)?,
        }
    }
    out.push(']');
    Ok(())
}

fn append_record(record: &Record, f: &FormatContext<'_>, comma: &str, out: &mut String) -> SqlResult<()> {
    out.push('{');
    for (n, (value, field)) in record.values.iter().zip(&record.shape.fields).enumerate() {
        out.push_str(if n > 0 { comma } else { "" });
        quote(&field.name, out);
        out.push(':');
        append_json(value, field.ty, f, out)?;
    }
    out.push('}');
    Ok(())
}

/// Whether a value's text is a valid JSON number, which NaN and the infinities are not.
fn is_number(ty: SqlType, text: &str) -> bool {
    crate::types::numeric_promotion_rank(ty.oid).is_some() && text.ends_with(|c: char| c.is_ascii_digit())
}

/// Returns the text of a scalar. Dates and timestamps use ISO 8601, regardless of `DateStyle`.
fn scalar_text(datum: &Datum, ty: SqlType, f: &FormatContext<'_>) -> String {
    if !matches!(ty.oid, oids::DATE | oids::TIMESTAMP | oids::TIMESTAMPTZ) {
        return to_text(datum, ty, f);
    }
    let text = if f.styles.date_style == DateStyle::Iso {
        to_text(datum, ty, f)
    } else {
        let styles = FormatSettings { date_style: DateStyle::Iso, ..f.styles.clone() };
        to_text(datum, ty, &FormatContext { styles: &styles, ..*f })
    };
    let Some((date, time)) = text.split_once(' ').filter(|_| ty.oid != oids::DATE) else { return text };
    let (time, era) = time.split_once(' ').unwrap_or((time, ""));
    let zone = time.rfind(['+', '-']).filter(|_| ty.oid == oids::TIMESTAMPTZ);
    let minutes = if zone.is_some_and(|at| !time[at..].contains(':')) { ":00" } else { "" };
    let blank = if era.is_empty() { "" } else { " " };
    [date, "T", time, minutes, blank, era].concat()
}

/// Converts a SQL value to a jsonb tree node, like to_jsonb().
pub(crate) fn datum_to_node<'a>(datum: &'a Datum, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Node<'a>> {
    sextant_resources::checkpoint();
    Ok(match datum {
        Datum::Null => Node::Null,
        Datum::Bool(b) => Node::Bool(*b),
        Datum::Int2(n) => Node::Integer((*n).into()),
        Datum::Int4(n) => Node::Integer((*n).into()),
        Datum::Int8(n) if !matches!(ty.oid, oids::TID | oids::PG_LSN | oids::XID8) => Node::Integer(*n),
        Datum::Numeric(n) if n.is_finite() => Node::Number(n.clone()),
        Datum::Jsonb(json) => json.root().into(),
        Datum::Text(text) if ty.oid == oids::JSON => Node::read(text)?,
        Datum::Text(text) if ty.oid == oids::HSTORE => {
            let value = |value: Option<String>| value.map_or(Node::Null, |text| Node::String(text.into()));
            Node::Object(
                hstore::parse(text)?.into_iter().map(|(name, text)| (name.into(), value(text))).collect(),
            )
        }
        Datum::Text(text) => Node::String(Cow::Borrowed(text)),
        Datum::Array(array) => array_node(array, &array.items, 0, f)?,
        Datum::Record(record) => {
            let mut members = Vec::with_capacity(record.values.len());
            for (value, field) in record.values.iter().zip(&record.shape.fields) {
                members.push((Cow::Borrowed(field.name.as_str()), datum_to_node(value, field.ty, f)?));
            }
            Node::Object(members)
        }
        Datum::Custom(value) if let Some(text) = value.json_text() => Node::read(&text?)?.into_owned(),
        _ => {
            let text = scalar_text(datum, ty, f);
            if is_number(ty, &text) { Node::number(&text)? } else { Node::String(Cow::Owned(text)) }
        }
    })
}

fn array_node<'a>(
    array: &'a Array,
    items: &'a [Datum],
    dimension: usize,
    f: &FormatContext<'_>,
) -> SqlResult<Node<'a>> {
    let is_last = dimension + 1 >= array.dims.len();
    let count = array.dims.get(dimension).map_or(1, |dim| dim.len.max(1) as usize);
    let part = |part: &'a [Datum]| match part {
        [item] if is_last => datum_to_node(item, array.element, f),
        part => array_node(array, part, dimension + 1, f),
    };
    let parts = items.chunks((items.len() / count).max(1)).map(part);
    Ok(Node::Array(parts.collect::<SqlResult<_>>()?))
}

impl Jsonb {
    /// Converts a SQL value to jsonb, like to_jsonb(). SQL NULL becomes JSON null.
    pub fn from_datum(datum: &Datum, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Jsonb> {
        datum_to_node(datum, ty, f)?.encode()
    }

    /// Builds a jsonb array from its elements.
    pub fn array(items: &[Jsonb]) -> SqlResult<Jsonb> {
        Node::Array(items.iter().map(|item| item.root().into()).collect()).encode()
    }

    /// Builds a jsonb object from its members. The last duplicate key wins.
    pub fn object(members: &[(String, Jsonb)]) -> SqlResult<Jsonb> {
        let members = members.iter().map(|(key, value)| (key.as_str().into(), value.root().into()));
        Node::Object(members.collect()).encode()
    }
}

/// Converts a SQL value to a JSON object key. Only scalars are allowed.
pub fn json_key(datum: &Datum, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<String> {
    match datum {
        Datum::Array(_) | Datum::Record(_) | Datum::Jsonb(_) => Err(not_scalar()),
        Datum::Text(_) if ty.oid == oids::JSON => Err(not_scalar()),
        Datum::Bool(b) => Ok(b.to_string()),
        _ => Ok(scalar_text(datum, ty, f)),
    }
}

fn not_scalar() -> SqlError {
    let message = "key value must be scalar, not array, composite, or json";
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{RowField, RowShape, decode_text};

    #[test]
    fn values_become_json_and_parts_a_whole() {
        let f = FormatContext::default();
        let field = |name: &str, ty| RowField { name: name.to_owned(), ty };
        let texts = SqlType::TEXT_ARRAY;
        let fields =
            vec![field("a b", SqlType::TIMESTAMPTZ), field("c", texts), field("d", SqlType::NUMERIC)];
        let shape = RowShape { ty: SqlType::RECORD, fields };
        let read = |text: &str, ty| decode_text(text, ty, &f).unwrap();
        let values = vec![
            read("2024-05-28 12:22:35.5+00", SqlType::TIMESTAMPTZ),
            read("{{x,NULL},{\"\\\"\",z}}", texts),
            read("NaN", SqlType::NUMERIC),
        ];
        let row = Datum::record(shape.into(), values);
        let mut text = String::new();
        append_json(&row, SqlType::RECORD, &f, &mut text).unwrap();
        assert_eq!(text, r#"{"a b":"2024-05-28T12:22:35.5+00:00","c":[["x",null],["\"","z"]],"d":"NaN"}"#);
        let json = Jsonb::from_datum(&row, SqlType::RECORD, &f).unwrap();
        assert_eq!(json, Node::parse(&text).unwrap());
        let all = Jsonb::array(&[json.clone(), Jsonb::object(&[("k".to_owned(), json)]).unwrap()]).unwrap();
        assert_eq!(all, Node::parse(&format!("[{text}, {{\"k\": {text}}}]")).unwrap());
    }
}
