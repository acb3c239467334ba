//! Parses JSON. serde_json does not serve, because without a feature that would apply to all crates it rounds numbers inexactly.

use std::borrow::Cow;

use crate::{Error, NESTING_MAX, Result};

/// A collection takes two levels, and the coordinates of a multi-polygon in it five.
const DEPTH_MAX: usize = 2 * NESTING_MAX + 5;

pub(super) enum Value<'t> {
    Null,
    /// A number, or a boolean as 0 or 1.
    Number(f64),
    String(Cow<'t, str>),
    Array(Vec<Value<'t>>),
    Object(Vec<(Cow<'t, str>, Value<'t>)>),
}

impl<'t> Value<'t> {
    /// Parses the first value of the text. PostGIS ignores what follows it.
    pub(super) fn parse(text: &'t str) -> Result<Value<'t>> {
        sextant_resources::reserve(text.len().saturating_mul(size_of::<Value<'_>>() / 2));
        Parser { rest: text, len: text.len() }.value(0)
    }

    /// Returns the member with this name in any case, unless it is null.
    pub(super) fn member(&self, name: &str) -> Option<&Value<'t>> {
        let Value::Object(members) = self else { return None };
        let (_, value) = members.iter().rfind(|(own, _)| own.eq_ignore_ascii_case(name))?;
        (!matches!(value, Value::Null)).then_some(value)
    }

    pub(super) fn as_str(&self) -> Option<&str> {
        if let Value::String(text) = self { Some(text) } else { None }
    }

    pub(super) fn items(&self) -> Option<&[Value<'t>]> {
        if let Value::Array(items) = self { Some(items) } else { None }
    }
}

struct Parser<'t> {
    rest: &'t str,
    len: usize,
}

impl<'t> Parser<'t> {
    fn error(&self, problem: &str) -> Error {
        let problem = if self.rest.is_empty() { "unexpected end of data" } else { problem };
        Error::invalid(format!("{problem} (at offset {})", self.len - self.rest.len()))
    }

    fn accept(&mut self, token: char) -> bool {
        self.rest = self.rest.trim_ascii_start();
        self.rest.strip_prefix(token).map(|rest| self.rest = rest).is_some()
    }

    /// Reads a string after its opening quote.
    fn string(&mut self) -> Result<Cow<'t, str>> {
        let mut is_escaped = false;
        let end = self.rest.bytes().position(|byte| {
            let is_end = byte == b'"' && !is_escaped;
            is_escaped = byte == b'\\' && !is_escaped;
            is_end
        });
        let Some(end) = end else {
            self.rest = "";
            return Err(self.error(""));
        };
        let raw = &self.rest[..end];
        let text = if raw.contains('\\') {
            Cow::Owned(
                serde_json::from_str(&format!("\"{raw}\""))
                    .map_err(|_| self.error("invalid string sequence"))?,
            )
        } else {
            Cow::Borrowed(raw)
        };
        self.rest = &self.rest[end + 1..];
        Ok(text)
    }

    /// Reads items up to the closing bracket. PostGIS allows a comma after the last one.
    fn list<T>(&mut self, end: char, problem: &str, item: impl Fn(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut items = Vec::new();
        while !self.accept(end) {
            sextant_resources::checkpoint();
            items.push(item(self)?);
            if !self.accept(',') && !self.rest.starts_with(end) {
                return Err(self.error(problem));
            }
        }
        Ok(items)
    }

    fn member(&mut self, depth: usize) -> Result<(Cow<'t, str>, Value<'t>)> {
        if !self.accept('"') {
            return Err(self.error("quoted object property name expected"));
        }
        let name = self.string()?;
        if !self.accept(':') {
            return Err(self.error("object property name separator ':' expected"));
        }
        Ok((name, self.value(depth)?))
    }

    fn value(&mut self, depth: usize) -> Result<Value<'t>> {
        if depth > DEPTH_MAX {
            return Err(Error::limit(format!("GeoJSON cannot be nested more than {DEPTH_MAX} deep")));
        }
        if self.accept('[') {
            return self
                .list(']', "array value separator ',' expected", |parser| parser.value(depth + 1))
                .map(Value::Array);
        }
        if self.accept('{') {
            return self
                .list('}', "object value separator ',' expected", |parser| parser.member(depth + 1))
                .map(Value::Object);
        }
        if self.accept('"') {
            return self.string().map(Value::String);
        }
        let len = self
            .rest
            .bytes()
            .take_while(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'+'))
            .count();
        let (word, rest) = self.rest.split_at(len);
        let value = match word {
            "null" => Value::Null,
            "true" => Value::Number(1.0),
            "false" => Value::Number(0.0),
            // An integer has no negative zero.
            "-0" => Value::Number(0.0),
            _ => Value::Number(word.parse().map_err(|_| self.error("unexpected character"))?),
        };
        self.rest = rest;
        Ok(value)
    }
}
