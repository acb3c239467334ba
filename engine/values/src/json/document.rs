//! A common read interface for json, which is parsed from its original text, and jsonb, which is read from its binary form.

use std::borrow::Cow;

use super::parts::Parts;
use super::{Event, Json, Jsonb, Node, Scanner, quote, write};
use crate::{Datum, SqlError, SqlResult};

/// A json or jsonb value, or a part of one.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Document<'a> {
    /// A json value, as its original text.
    JsonText(&'a str),
    /// A jsonb value.
    Encoded(Json<'a>),
}

/// The top-level contents of a JSON value.
#[derive(Debug, Clone)]
pub(crate) enum JsonContents<'a> {
    Scalar,
    Array(Vec<Document<'a>>),
    Object(Vec<(Cow<'a, str>, Document<'a>)>),
}

impl<'a> Document<'a> {
    /// Wraps a json or jsonb function argument.
    pub(crate) fn of(datum: &'a Datum) -> SqlResult<Document<'a>> {
        match datum {
            Datum::Text(text) => Ok(Document::JsonText(text)),
            Datum::Jsonb(json) => Ok(Document::Encoded(json.root())),
            _ => Err(SqlError::internal("JSON function called with a non-JSON argument")),
        }
    }

    /// Converts the value to a json or jsonb datum, matching its source type.
    pub(crate) fn datum(self) -> SqlResult<Datum> {
        Ok(match self {
            Document::JsonText(text) => Datum::text(text),
            Document::Encoded(Json::Array(items)) => Datum::Jsonb(Jsonb::from_container(items.bytes())),
            Document::Encoded(Json::Object(members)) => Datum::Jsonb(Jsonb::from_container(members.bytes())),
            Document::Encoded(json) => Datum::Jsonb(Node::from(json).encode()?),
        })
    }

    /// Returns the value as JSON text.
    pub(crate) fn to_json_text(self) -> Cow<'a, str> {
        match self {
            Document::JsonText(text) => Cow::Borrowed(text),
            Document::Encoded(json) => {
                let mut text = String::new();
                write(json, &mut text);
                Cow::Owned(text)
            }
        }
    }

    /// Returns the value as `->>` does: a string is unquoted, and JSON null is `None`.
    pub(crate) fn to_sql_text(self) -> SqlResult<Option<Cow<'a, str>>> {
        match self {
            Document::Encoded(Json::Null) => Ok(None),
            Document::Encoded(Json::String(text)) => Ok(Some(Cow::Borrowed(text))),
            Document::JsonText(text) => {
                let mut scanner = Scanner::new(text);
                match scanner.event()? {
                    Some(Event::Null) => Ok(None),
                    Some(Event::String(raw)) => scanner.unescaped(raw).map(Some),
                    _ => Ok(Some(Cow::Borrowed(text))),
                }
            }
            Document::Encoded(_) => Ok(Some(self.to_json_text())),
        }
    }

    /// Returns the top-level elements or members.
    pub(crate) fn contents(self) -> SqlResult<JsonContents<'a>> {
        Ok(match self {
            Document::JsonText(text) => return opened(text),
            Document::Encoded(json) => match json {
                Json::Array(items) => JsonContents::Array(items.iter().map(Document::Encoded).collect()),
                Json::Object(members) => {
                    let member = |(key, value)| (Cow::Borrowed(key), Document::Encoded(value));
                    JsonContents::Object(members.iter().map(member).collect())
                }
                _ => JsonContents::Scalar,
            },
        })
    }

    /// Returns the value of an object member, or `None` if it is absent or this is not an object.
    pub(crate) fn member(self, key: &str) -> SqlResult<Option<Document<'a>>> {
        match self {
            Document::Encoded(Json::Object(members)) => Ok(members.get(key).map(Document::Encoded)),
            Document::Encoded(_) => Ok(None),
            Document::JsonText(text) => {
                let Some(mut parts) = Parts::of(text).filter(|parts| parts.is_object) else {
                    return Ok(None);
                };
                // The last of several members with one key counts.
                let mut found = None;
                while let Some((own, value)) = parts.next_member()? {
                    if own == key {
                        found = Some(Document::JsonText(value));
                    }
                }
                Ok(found)
            }
        }
    }

    /// Returns the array element at the 0-based index `n`. A negative index counts from the end.
    pub(crate) fn element(self, n: i64) -> SqlResult<Option<Document<'a>>> {
        let place = |len: usize| usize::try_from(if n < 0 { n + len as i64 } else { n }).ok();
        match self {
            Document::Encoded(Json::Array(items)) => {
                Ok(place(items.len()).and_then(|n| items.get(n)).map(Document::Encoded))
            }
            Document::Encoded(_) => Ok(None),
            Document::JsonText(_) => Ok(match self.contents()? {
                JsonContents::Array(items) => place(items.len()).and_then(|n| items.get(n).copied()),
                _ => None,
            }),
        }
    }

    /// Returns the value at a path of object keys and array indexes.
    pub(crate) fn at_path(self, path: &[&str]) -> SqlResult<Option<Document<'a>>> {
        let mut at = self;
        for step in path {
            let is_array = match at {
                Document::Encoded(json) => matches!(json, Json::Array(_)),
                Document::JsonText(text) => text.trim_start().starts_with('['),
            };
            let next = match is_array.then(|| step.trim_start().parse::<i32>()) {
                Some(Ok(n)) => at.element(n.into())?,
                Some(Err(_)) => None,
                None => at.member(step)?,
            };
            let Some(next) = next else { return Ok(None) };
            at = next;
        }
        Ok(Some(at))
    }
}

/// Splits JSON text into its top-level elements or members.
fn opened(text: &str) -> SqlResult<JsonContents<'_>> {
    let Some(mut parts) = Parts::of(text) else { return Ok(JsonContents::Scalar) };
    if !parts.is_object {
        return Ok(JsonContents::Array(parts.map(Document::JsonText).collect()));
    }
    let mut members = Vec::with_capacity(8);
    while let Some((key, value)) = parts.next_member()? {
        members.push((key, Document::JsonText(value)));
    }
    Ok(JsonContents::Object(members))
}

/// Implements `json_strip_nulls`: removes object members whose value is null, and with `in_arrays` also null elements.
pub(super) fn text_without_nulls(text: &str, in_arrays: bool) -> SqlResult<String> {
    rewrite_text(text, (true, in_arrays), &quote)
}

/// Replaces each string of a json value, except for the keys.
pub(crate) fn text_with_mapped_strings(text: &str, map: &dyn Fn(&str) -> String) -> SqlResult<String> {
    rewrite_text(text, (false, false), &|string, out| quote(&map(string), out))
}

/// Replaces each string of a jsonb value, except for the keys.
pub(crate) fn map_strings<'a>(json: Json<'a>, map: &dyn Fn(&str) -> String) -> Node<'a> {
    match json {
        Json::String(text) => Node::String(map(text).into()),
        Json::Array(items) => Node::Array(items.iter().map(|item| map_strings(item, map)).collect()),
        Json::Object(members) => {
            Node::Object(members.iter().map(|(key, value)| (key.into(), map_strings(value, map))).collect())
        }
        other => other.into(),
    }
}

/// Writes a json value again without white space. `write_string` writes the strings that are not keys.
fn rewrite_text(
    text: &str,
    (drops_null_members, drops_null_elements): (bool, bool),
    write_string: &dyn Fn(&str, &mut String),
) -> SqlResult<String> {
    let (mut scanner, mut out) = (Scanner::new(text), String::new());
    // Hold each key back until its value is known not to be null.
    let (mut key, mut is_first) = (None, true);
    while let Some(event) = scanner.event()? {
        if let Event::Key(raw) = event {
            key = Some(scanner.unescaped(raw)?);
            continue;
        }
        let pending = key.take();
        let drops_null =
            if pending.is_some() { drops_null_members } else { drops_null_elements && !out.is_empty() };
        if drops_null && event == Event::Null {
            continue;
        }
        let is_end = matches!(event, Event::ObjectEnd | Event::ArrayEnd);
        if !is_first && !is_end {
            out.push(',');
        }
        if let Some(key) = pending {
            quote(&key, &mut out);
            out.push(':');
        }
        match event {
            Event::String(raw) => write_string(&scanner.unescaped(raw)?, &mut out),
            _ => out.push_str(&text[scanner.start()..scanner.end()]),
        }
        is_first = matches!(event, Event::ObjectStart | Event::ArrayStart);
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_as_they_were_written() {
        let text = r#" {"a" : [1,  2], "b": {"c" : "\u00e4"}, "a": 1.0 } "#;
        let json = Document::JsonText(text);
        let shown = |path: &[&str]| json.at_path(path).unwrap().map(|part| part.to_json_text().into_owned());
        assert_eq!(shown(&["a"]).unwrap(), "1.0", "the last of two members counts");
        assert_eq!(shown(&["b"]).unwrap(), r#"{"c" : "\u00e4"}"#);
        assert_eq!(json.at_path(&["b", "c"]).unwrap().unwrap().to_sql_text().unwrap().unwrap(), "ä");
        assert_eq!(shown(&["b", "c", "0"]), None);
        let array = Document::JsonText("[1, [2, 3]]");
        assert_eq!(array.at_path(&["-1", "0"]).unwrap().unwrap().to_json_text(), "2");
        assert!(array.at_path(&["x"]).unwrap().is_none() && array.element(2).unwrap().is_none());
    }

    #[test]
    fn nulls_are_left_out_of_objects_alone() {
        let text = r#"{"a":null, "b":[null, {"c":null}], "d":"\u00e4", "e" : {"f":1, "g":null}}"#;
        assert_eq!(text_without_nulls(text, false).unwrap(), r#"{"b":[null,{}],"d":"ä","e":{"f":1}}"#);
    }
}
