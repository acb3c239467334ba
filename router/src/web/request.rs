//! Translates the JSON of a request into messages of the extended protocol, which end with one Sync. This module is pure, and knows
//! no SQL types: every parameter is text of an unspecified type.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::borrow::Cow;
use std::fmt;

use bytes::{BufMut, Bytes, BytesMut};
use serde::Deserialize;
use serde::de::{Deserializer as _, SeqAccess, Visitor};
use serde_json::value::RawValue;
use sextant_pgwire::backend::message;
use sextant_pgwire::packet::put_text;

const QUERIES_MAX: usize = 10_000;
/// PostgreSQL's limit on the dimensions of an array.
const DIMENSIONS_MAX: usize = 6;

/// The headers of a request that concern its statements.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Modes<'a> {
    pub(super) is_array_mode: bool,
    pub(super) isolation: Option<&'a str>,
    pub(super) read_only: Option<bool>,
    pub(super) deferrable: Option<bool>,
}

/// The form that the response must have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Shape {
    /// Whether the queries are between the router's own BEGIN and COMMIT.
    pub(super) is_batch: bool,
    /// For each query, whether its rows are arrays instead of objects.
    pub(super) array_modes: Vec<bool>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", expecting = "an object with \"query\" or \"queries\"")]
struct Body<'a> {
    query: Option<String>,
    #[serde(borrow)]
    params: Option<&'a RawValue>,
    array_mode: Option<bool>,
    #[serde(borrow)]
    queries: Option<&'a RawValue>,
}

/// Returns the messages for the body of a request without special headers.
///
/// # Errors
/// What is wrong with the body.
pub fn translate_request(body: &[u8]) -> Result<Bytes, String> {
    translate(body, Modes::default()).map(|(messages, _)| messages)
}

pub(super) fn translate(body: &[u8], modes: Modes<'_>) -> Result<(Bytes, Shape), String> {
    let invalid = |error: serde_json::Error| format!("the body is not a valid request: {error}");
    let (begin, mut out) = (begin(modes)?, BytesMut::with_capacity(body.len() + 64));
    let body: Body<'_> =
        serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body)).map_err(invalid)?;
    let mut shape = Shape { is_batch: body.queries.is_some(), array_modes: Vec::new() };
    let mut add = |out: &mut BytesMut, one: Body<'_>| match one {
        _ if shape.array_modes.len() == QUERIES_MAX => Err(format!("a batch may have {QUERIES_MAX} queries")),
        Body { query: Some(query), queries: None, params, array_mode } => {
            shape.array_modes.push(array_mode.unwrap_or(modes.is_array_mode));
            statement(out, &query, params)
        }
        _ => Err("the body must have either \"query\", or \"queries\" with a \"query\" in each".to_owned()),
    };
    match body.queries.filter(|_| body.query.is_none()) {
        Some(queries) => {
            statement(&mut out, &begin, None)?;
            for_each_element(queries, &mut |one| {
                add(&mut out, serde_json::from_str(one.get()).map_err(invalid)?)
            })?;
            statement(&mut out, "commit", None)?;
        }
        None if begin != "begin" => {
            return Err("the headers Neon-Batch-* need a body with \"queries\"".to_owned());
        }
        None => add(&mut out, body)?,
    }
    message(&mut out, b'S', |_| {});
    Ok((out.freeze(), shape))
}

fn begin(modes: Modes<'_>) -> Result<String, String> {
    let isolation = match modes.isolation {
        None => "",
        Some("ReadUncommitted") => " isolation level read uncommitted",
        Some("ReadCommitted") => " isolation level read committed",
        Some("RepeatableRead") => " isolation level repeatable read",
        Some("Serializable") => " isolation level serializable",
        Some(_) => {
            return Err("Neon-Batch-Isolation-Level must be ReadUncommitted, ReadCommitted, RepeatableRead or Serializable".to_owned());
        }
    };
    // The value false is the driver's default, and must not override the role's.
    let flag = |value: Option<bool>, words| if value == Some(true) { words } else { "" };
    Ok(format!(
        "begin{isolation}{}{}",
        flag(modes.read_only, " read only"),
        flag(modes.deferrable, " deferrable")
    ))
}

/// Appends Parse, Bind, Describe and Execute for the unnamed statement and portal.
fn statement(out: &mut BytesMut, text: &str, params: Option<&RawValue>) -> Result<(), String> {
    check_text(text)?;
    message(out, b'P', |out| {
        ["", text].into_iter().for_each(|text| put_text(out, text));
        out.put_u16(0);
    });
    let mut bound = Ok(());
    message(out, b'B', |out| {
        // Two empty names, no formats, and the place for the number of values.
        out.put_bytes(0, 6);
        let (count_at, mut count) = (out.len() - 2, 0u16);
        let mut put = |value: &RawValue| {
            count = count.checked_add(1).ok_or("a query may have 65535 parameters")?;
            put_parameter(out, value)
        };
        bound = params.map_or(Ok(()), |params| for_each_element(params, &mut put));
        out[count_at..count_at + 2].copy_from_slice(&count.to_be_bytes());
        out.put_u16(0);
    });
    message(out, b'D', |out| out.put_slice(b"P\0"));
    message(out, b'E', |out| out.put_bytes(0, 5));
    bound
}

fn check_text(text: &str) -> Result<(), String> {
    if text.contains('\0') {
        Err("a query or a parameter contains a zero byte, which SQL does not allow".to_owned())
    } else {
        Ok(())
    }
}

/// Returns the text of a string, and the JSON of any other value. A number keeps all its digits.
fn text_of(value: &RawValue) -> Result<Cow<'_, str>, String> {
    if !value.get().starts_with('"') {
        return Ok(value.get().into());
    }
    let text: String = serde_json::from_str(value.get())
        .map_err(|error| format!("a parameter is not valid text: {error}"))?;
    check_text(&text).map(|()| text.into())
}

fn put_parameter(out: &mut BytesMut, value: &RawValue) -> Result<(), String> {
    out.put_i32(-1);
    let start = out.len();
    match value.get() {
        "null" => return Ok(()),
        json if json.starts_with('[') => put_array(out, value, 1)?,
        _ => out.put_slice(text_of(value)?.as_bytes()),
    }
    let len = i32::try_from(out.len() - start).map_err(|_| "a parameter is too long")?;
    out[start - 4..start].copy_from_slice(&len.to_be_bytes());
    Ok(())
}

/// Appends an array literal.
fn put_array(out: &mut BytesMut, array: &RawValue, depth: usize) -> Result<(), String> {
    if depth > DIMENSIONS_MAX {
        return Err(format!("an array may have {DIMENSIONS_MAX} dimensions"));
    }
    out.put_u8(b'{');
    let start = out.len();
    for_each_element(array, &mut |element| {
        if out.len() > start {
            out.put_u8(b',');
        }
        match element.get().as_bytes()[0] {
            b'[' => put_array(out, element, depth + 1)?,
            b'"' | b'{' => {
                out.put_u8(b'"');
                for byte in text_of(element)?.bytes() {
                    out.extend(matches!(byte, b'"' | b'\\').then_some(b'\\').into_iter().chain([byte]));
                }
                out.put_u8(b'"');
            }
            _ => out.put_slice(element.get().as_bytes()),
        }
        Ok(())
    })?;
    out.put_u8(b'}');
    Ok(())
}

type Each<'f> = &'f mut dyn FnMut(&RawValue) -> Result<(), String>;

/// Calls `each` for the elements of an array, without a list of them in memory.
fn for_each_element(array: &RawValue, each: Each<'_>) -> Result<(), String> {
    struct Elements<'f>(Each<'f>, &'f mut Result<(), String>);

    impl<'de> Visitor<'de> for Elements<'_> {
        type Value = ();

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an array")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
            while self.1.is_ok()
                && let Some(element) = elements.next_element()?
            {
                *self.1 = self.0(element);
            }
            Ok(())
        }
    }

    let mut done = Ok(());
    let parsed = serde_json::Deserializer::from_str(array.get())
        .deserialize_seq(Elements(&mut |element| each(element), &mut done));
    done.and(parsed.map_err(|_| "\"params\" and \"queries\" must be arrays".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conversation::placement::messages;

    #[test]
    fn values_become_text_and_arrays_a_literal() {
        let body = br#"{"query": "q", "params": ["a\"b", null, 12345678901234567890.10, true, {"k": 1}, [["x\\", null], [1, {"a":"b"}]]]}"#;
        let translated = translate_request(body).expect("valid");
        let bind = messages(&translated).nth(1).expect("a Bind");
        let Ok(sextant_pgwire::frontend::FrontendMessage::Bind(bind)) =
            sextant_pgwire::frontend::decode(bind[0], &bind[5..])
        else {
            panic!("no Bind")
        };
        let values: Vec<_> = bind
            .parameters
            .iter()
            .map(|value| value.map_or("NULL".into(), String::from_utf8_lossy))
            .collect();
        assert_eq!(
            values,
            [
                "a\"b",
                "NULL",
                "12345678901234567890.10",
                "true",
                r#"{"k": 1}"#,
                r#"{{"x\\",null},{1,"{\"a\":\"b\"}"}}"#
            ]
        );
    }

    #[test]
    fn a_batch_is_one_request_in_one_block() {
        let modes = Modes { isolation: Some("Serializable"), read_only: Some(true), ..Modes::default() };
        let (translated, shape) =
            translate(br#"{"queries": [{"query": "a"}, {"query": "b", "arrayMode": true}]}"#, modes)
                .expect("valid");
        let tags: String = messages(&translated).map(|message| char::from(message[0])).collect();
        assert_eq!(
            (tags, shape),
            ("PBDE".repeat(4) + "S", Shape { is_batch: true, array_modes: vec![false, true] })
        );
        assert!(translated[6..].starts_with(b"begin isolation level serializable read only\0"));
        assert!(translate(br#"{"query": "a"}"#, modes).is_err(), "the modes would be ignored");
    }

    #[test]
    fn a_wrong_body_is_refused() {
        let many = format!(r#"{{"query": "q", "params": [{}0]}}"#, "0,".repeat(65_535));
        for body in [
            "",
            "[]",
            "{}",
            r#"{"query": 1}"#,
            r#"{"query": "a\u0000"}"#,
            r#"{"query": "q", "params": ["\u0000"]}"#,
            r#"{"query": "q", "params": ["\ud800"]}"#,
            r#"{"query": "q", "params": {}}"#,
            r#"{"query": "q", "queries": []}"#,
            r#"{"queries": [{"queries": []}]}"#,
            r#"{"query": "q", "params": [[[[[[[[1]]]]]]]]}"#,
            &many,
        ] {
            assert!(translate_request(body.as_bytes()).is_err(), "{body:.60}");
        }
    }
}
