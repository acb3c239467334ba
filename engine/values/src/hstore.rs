//! The hstore type. A value is held in its canonical text form, as PostgreSQL prints it: keys are unique and sorted by length
//! first.

use bytes::{BufMut, BytesMut};

use crate::json::{quote, validate_json};
use crate::{Array, Datum, SqlError, SqlResult, sqlstate};

/// The key-value pairs of an hstore. A value of `None` is NULL.
pub type Pairs = Vec<(String, Option<String>)>;

/// Sorts pairs into canonical order and removes duplicate keys, keeping the first of each.
pub fn normalize_pairs(mut pairs: Pairs) -> Pairs {
    pairs.sort_by(|(a, _), (b, _)| (a.len(), a).cmp(&(b.len(), b)));
    pairs.dedup_by(|(a, _), (b, _)| a == b);
    pairs
}

/// Returns the canonical text form, which is used for both output and storage.
#[must_use]
pub fn text(pairs: &Pairs) -> String {
    let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    let pair = |(name, value): &(String, Option<String>)| {
        format!("{}=>{}", quoted(name), value.as_deref().map_or("NULL".to_owned(), quoted))
    };
    pairs.iter().map(pair).collect::<Vec<_>>().join(", ")
}

/// Converts the pairs to a JSON object with string values. With `is_loose`, values that look like numbers or booleans are not
/// quoted.
pub(crate) fn json(pairs: &Pairs, is_loose: bool) -> String {
    let is_number = |text: &str| {
        text.starts_with(|c: char| c == '-' || c.is_ascii_digit())
            && text.ends_with(|c: char| c.is_ascii_digit())
            && validate_json(text).is_ok()
    };
    let mut out = String::from("{");
    for (n, (name, value)) in pairs.iter().enumerate() {
        out.push_str(if n == 0 { "" } else { ", " });
        quote(name, &mut out);
        out.push_str(": ");
        match value.as_deref() {
            None => out.push_str("null"),
            Some("t") if is_loose => out.push_str("true"),
            Some("f") if is_loose => out.push_str("false"),
            Some(value) if is_loose && is_number(value) => out.push_str(value),
            Some(value) => quote(value, &mut out),
        }
    }
    out + "}"
}

/// Builds a key-value pair from two text datums. A NULL key raises 22004.
pub(crate) fn key_value_pair(name: &Datum, value: &Datum) -> SqlResult<(String, Option<String>)> {
    let null = || SqlError::new(sqlstate::NULL_NOT_ALLOWED, "null value not allowed for hstore key");
    Ok((name.as_str().ok_or_else(null)?.to_owned(), value.as_str().map(str::to_owned)))
}

/// Builds an hstore from an array of alternating keys and values, or from a two-column array.
pub(crate) fn from_text_array(array: &Array) -> SqlResult<Datum> {
    let wrong = match &array.dims[..] {
        [one] if one.len % 2 != 0 => "array must have even number of elements",
        [_, columns] if columns.len != 2 => "array must have two columns",
        [_, _, _, ..] => "wrong number of array subscripts",
        _ => {
            let pairs = array.items.as_chunks().0.iter().map(|[name, value]| key_value_pair(name, value));
            return Ok(Datum::text(text(&normalize_pairs(pairs.collect::<SqlResult<_>>()?))));
        }
    };
    Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, wrong))
}

/// Parses an hstore literal such as `key => value, "key" => NULL`.
///
/// # Errors
/// 22P02 for invalid input.
pub fn parse(text: &str) -> SqlResult<Pairs> {
    let bad = || SqlError::invalid_text("hstore", text);
    let (mut rest, mut pairs) = (text.trim_ascii(), Vec::new());
    while !rest.is_empty() {
        let (name, _, behind) = word(rest).ok_or_else(bad)?;
        let behind = behind.trim_ascii_start().strip_prefix("=>").ok_or_else(bad)?;
        let (value, is_quoted, behind) = word(behind.trim_ascii_start()).ok_or_else(bad)?;
        let is_null = !is_quoted && value.eq_ignore_ascii_case("null");
        pairs.push((name, (!is_null).then_some(value)));
        rest = behind.trim_ascii_start();
        if !rest.is_empty() {
            rest = rest.strip_prefix(',').ok_or_else(bad)?.trim_ascii_start();
        }
    }
    Ok(normalize_pairs(pairs))
}

/// Parses one key or value. Returns its text, whether it was quoted, and the remaining input.
fn word(text: &str) -> Option<(String, bool, &str)> {
    sextant_resources::checkpoint();
    let is_quoted = text.starts_with('"');
    let mut chars = text.char_indices();
    if is_quoted {
        chars.next();
    }
    let mut out = String::new();
    while let Some((at, c)) = chars.next() {
        match c {
            '\\' => out.push(chars.next()?.1),
            '"' if is_quoted => return Some((out, true, &text[at + 1..])),
            _ if is_quoted => out.push(c),
            '=' if text[at..].starts_with("=>") => return (at > 0).then_some((out, false, &text[at..])),
            c if c.is_ascii_whitespace() || c == ',' => return (at > 0).then_some((out, false, &text[at..])),
            '"' => return None,
            c => out.push(c),
        }
    }
    (!is_quoted && !text.is_empty()).then_some((out, false, ""))
}

/// Appends PostgreSQL's binary form of an hstore, given its text form.
pub fn encode(kept: &str, out: &mut BytesMut) {
    let pairs = parse(kept).unwrap_or_default();
    out.put_i32(pairs.len() as i32);
    for (name, value) in &pairs {
        out.put_i32(name.len() as i32);
        out.put_slice(name.as_bytes());
        match value {
            Some(value) => {
                out.put_i32(value.len() as i32);
                out.put_slice(value.as_bytes());
            }
            None => out.put_i32(-1),
        }
    }
}

/// Decodes the binary form into the canonical text form. Returns `None` for invalid input.
#[must_use]
pub fn decode(mut bytes: &[u8]) -> Option<String> {
    let number = |bytes: &mut &[u8]| {
        let (head, rest) = bytes.split_first_chunk::<4>()?;
        *bytes = rest;
        Some(i32::from_be_bytes(*head))
    };
    let count = number(&mut bytes)?;
    let mut pairs = Vec::new();
    for _ in 0..count {
        let next = |bytes: &mut &[u8]| {
            let Ok(len) = usize::try_from(number(bytes)?) else { return Some(None) };
            let (text, rest) = bytes.split_at_checked(len)?;
            *bytes = rest;
            Some(Some(std::str::from_utf8(text).ok()?.to_owned()))
        };
        let name = next(&mut bytes)??;
        pairs.push((name, next(&mut bytes)?));
    }
    bytes.is_empty().then(|| text(&normalize_pairs(pairs)))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `normalize_pairs`")]
pub use self::normalize_pairs as of_pairs;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_read_and_written() {
        for (given, wanted) in [
            ("", ""),
            ("bb=>2, a=>1,a=>3", r#""a"=>"1", "bb"=>"2""#),
            (r#" "a b" => "x\"y" , c=>NULL, d=>"null""#, r#""c"=>NULL, "d"=>"null", "a b"=>"x\"y""#),
        ] {
            let shown = text(&parse(given).unwrap());
            assert_eq!(shown, wanted);
            let mut bytes = BytesMut::new();
            encode(&shown, &mut bytes);
            assert_eq!(decode(&bytes).as_deref(), Some(wanted));
        }
        for bad in ["a", "a=>", "a=>1 b=>2", "=>1", "\"a=>1", "a=>1,,b=>2"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
