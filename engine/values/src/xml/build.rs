//! Maps SQL names and values to XML, as SQL/XML defines it.

use std::fmt::Write;

use base64::Engine;

use super::Declaration;
use crate::json::json_key;
use crate::{Datum, FormatContext, SqlResult, SqlType, oids, to_text};

/// The length of a line of base64 text.
const BASE64_LINE: usize = 72;

/// Converts an SQL identifier to an XML name.
#[must_use]
pub fn name_from_identifier(identifier: &str) -> String {
    let mut name = String::with_capacity(identifier.len());
    for (at, c) in identifier.char_indices() {
        let is_kept = match c {
            ':' => at > 0,
            '_' => !identifier[at..].starts_with("_x"),
            _ => c.is_alphabetic() || at > 0 && (c.is_numeric() || matches!(c, '.' | '-')),
        };
        if is_kept { name.push(c) } else { _ = write!(name, "_x{:04X}_", u32::from(c)) }
    }
    name
}

/// Appends text as character data.
pub(crate) fn escape_text(text: &str, out: &mut String) {
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '\r' => out.push_str("&#x0d;"),
            c => out.push(c),
        }
    }
}

/// Appends ` name="value"`.
pub(crate) fn write_attribute(name: &str, value: &str, out: &mut String) {
    _ = write!(out, " {name}=\"");
    for c in value.chars() {
        match c {
            '"' => out.push_str("&quot;"),
            '\t' | '\n' | '\r' => _ = write!(out, "&#{};", u32::from(c)),
            c => escape_text(c.encode_utf8(&mut [0; 4]), out),
        }
    }
    out.push('"');
}

/// Returns a scalar in the lexical form of its XML Schema type, without escapes.
pub(crate) fn schema_text(value: &Datum, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<String> {
    Ok(match value {
        Datum::Bytea(bytes) if f.styles.xml_binary_hex => {
            bytes.iter().map(|byte| format!("{byte:02X}")).collect()
        }
        Datum::Bytea(bytes) => {
            let lines =
                bytes.chunks(BASE64_LINE / 4 * 3).map(|line| base64::prelude::BASE64_STANDARD.encode(line));
            lines.collect::<Vec<_>>().join("\r\n")
        }
        // JSON uses the same forms for these types.
        Datum::Bool(_) | Datum::Date(_) | Datum::Timestamp(_) | Datum::TimestampTz(_) => {
            json_key(value, ty, f)?
        }
        _ => to_text(value, ty, f),
    })
}

/// Appends a value as the content of an element.
pub(crate) fn write_content(
    value: &Datum,
    ty: SqlType,
    f: &FormatContext<'_>,
    out: &mut String,
) -> SqlResult<()> {
    match value {
        Datum::Array(array) => {
            for item in array.items.iter().filter(|item| !item.is_null()) {
                sextant_resources::checkpoint();
                out.push_str("<element>");
                write_content(item, array.element, f, out)?;
                out.push_str("</element>");
            }
        }
        Datum::Bytea(_) => out.push_str(&schema_text(value, ty, f)?),
        _ if ty.oid == oids::XML => out.push_str(&to_text(value, ty, f)),
        _ => escape_text(&schema_text(value, ty, f)?, out),
    }
    Ok(())
}

/// Concatenates values and merges their declarations. Returns NULL if all are NULL.
#[must_use]
pub fn concatenate(values: &[Datum]) -> Datum {
    let mut parts = values.iter().filter_map(Datum::as_str).map(Declaration::split);
    let Some((mut merged, first)) = parts.next() else { return Datum::Null };
    let mut text = first.to_owned();
    for (declaration, rest) in parts {
        merged.version = merged.version.filter(|version| declaration.version == Some(version));
        merged.standalone = merged.standalone.zip(declaration.standalone).map(|(a, b)| a && b);
        text.push_str(rest);
    }
    Datum::text(merged.to_text() + &text)
}
