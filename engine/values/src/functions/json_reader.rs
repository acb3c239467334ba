//! Reads a `jsonb` value where it is stored, without copying it. Only the parts that a call visits are decoded.

use super::args::{int, text};
use super::partial::{ChainedRead, PartialRead};
use super::{Function, json, jsonb};
use crate::json::{Document, Elements, Json, Jsonb, contains};
use crate::jsonpath::PathEvaluation;
use crate::stored::corrupt_row_error;
use crate::{Datum, FormatContext, SqlResult, oids};

/// A call that tests a value against its second argument.
#[derive(Debug, Clone, Copy)]
enum Test {
    Contains,
    IsContained,
    HasAnyKey,
    HasAllKeys,
    PathExists { silent: bool },
    PathMatches { silent: bool },
}

impl Test {
    fn of(name: &str, operand: &Datum) -> Option<Test> {
        // Dates in a path depend on the session's settings.
        let is_path = matches!(operand, Datum::JsonPath(path) if !path.uses_datetime());
        Some(match name {
            "@>" | "jsonb_contains" => Test::Contains,
            "<@" | "jsonb_contained" => Test::IsContained,
            "?|" => Test::HasAnyKey,
            "?&" => Test::HasAllKeys,
            "@?" | "jsonb_path_exists" if is_path => Test::PathExists { silent: name == "@?" },
            "@@" | "jsonb_path_match" if is_path => Test::PathMatches { silent: name == "@@" },
            _ => return None,
        })
    }

    fn apply(self, root: Json<'_>, operand: &Datum) -> SqlResult<Option<bool>> {
        let run = |path, silent| PathEvaluation {
            path,
            root,
            variables: Json::empty_object(),
            silent,
            zoned: false,
            formatting: FormatContext::default(),
        };
        Ok(match (self, operand) {
            (Test::Contains, Datum::Jsonb(part)) => Some(contains(root, part.root())),
            (Test::IsContained, Datum::Jsonb(whole)) => Some(contains(whole.root(), root)),
            (Test::HasAnyKey, _) => Some(jsonb::has_any(root, operand)),
            (Test::HasAllKeys, _) => Some(jsonb::has_all(root, operand)),
            (Test::PathExists { silent }, Datum::JsonPath(path)) => run(&**path, silent).exists()?,
            (Test::PathMatches { silent }, Datum::JsonPath(path)) => run(&**path, silent).matches()?,
            _ => None,
        })
    }
}

/// A chain of calls with constant arguments over a `jsonb` value, such as `doc -> 'owner' @> '{"level": 3}'`.
#[derive(Debug, Clone, Default)]
pub struct JsonReader {
    chain: Vec<ChainedRead>,
    args: Vec<Datum>,
    /// The last call, unless that is part of the chain.
    test: Option<(Test, Datum)>,
}

impl JsonReader {
    /// Appends a call on the result so far, with its further arguments. Returns `None` if the call needs a value of its own.
    #[must_use]
    pub fn followed_by<Run>(mut self, function: &Function<Run>, mut args: Vec<Datum>) -> Option<JsonReader> {
        if function.args.first()?.oid != oids::JSONB || args.iter().any(Datum::is_null) {
            return None;
        }
        if let Some(read) = PartialRead::of(function) {
            self.chain.push((read, args.len()));
            self.args.append(&mut args);
        } else {
            let operand = args.pop().filter(|_| args.is_empty())?;
            self.test = Some((Test::of(function.name, &operand)?, operand));
        }
        Some(self)
    }

    /// Applies the calls to the encoding of a value.
    pub fn read(&self, stored: &[u8]) -> SqlResult<Datum> {
        read_chain(stored, &self.chain, &self.args, self.test.as_ref())
    }

    /// Applies the calls to a value that a scan has returned. Returns `None` for a large value that has not been read.
    #[must_use]
    pub fn read_datum(&self, value: &Datum) -> Option<SqlResult<Datum>> {
        match value {
            Datum::Null => Some(Ok(Datum::Null)),
            Datum::Jsonb(json) => Some(self.read(json.bytes())),
            Datum::Bytea(deferred) => Some(self.read(deferred)),
            _ => None,
        }
    }
}

pub(super) fn read_inline(stored: &[u8], chain: &[ChainedRead], args: &[Datum]) -> SqlResult<Datum> {
    read_chain(stored, chain, args, None)
}

fn read_chain(
    stored: &[u8],
    chain: &[ChainedRead],
    mut args: &[Datum],
    test: Option<&(Test, Datum)>,
) -> SqlResult<Datum> {
    let mut at = Json::of(stored);
    for (read, count) in chain {
        let (own, later) = args.split_at(*count);
        args = later;
        let PartialRead::JsonPart { is_path, as_text } = *read else { return describe(at, *read, own) };
        let Some(part) = follow(at, is_path, own) else { return Ok(Datum::Null) };
        if as_text && part.is_container() {
            return json::text_part(Some(Document::Encoded(validated(part)?.root())));
        } else if as_text {
            return json::text_part(Some(Document::Encoded(part)));
        }
        at = part;
    }
    match test {
        Some((test, operand)) => Ok(test.apply(at, operand)?.map_or(Datum::Null, Datum::Bool)),
        None => validated(at).map(Datum::Jsonb),
    }
}

fn validated(json: Json<'_>) -> SqlResult<Jsonb> {
    Jsonb::from_stored_part(json).ok_or_else(corrupt_row_error)
}

/// Returns an element of an array. A negative index counts from the end.
fn element(items: Elements<'_>, n: i64) -> Option<Json<'_>> {
    items.get(usize::try_from(if n < 0 { n + items.len() as i64 } else { n }).ok()?)
}

/// Returns the part that the arguments of one call select.
#[inline]
fn follow<'j>(mut at: Json<'j>, is_path: bool, args: &[Datum]) -> Option<Json<'j>> {
    let steps = if let [Datum::Array(path)] = args { &path.items[..] } else { args };
    for step in steps {
        at = match (step, at) {
            (Datum::Text(key), Json::Object(members)) => members.get(key)?,
            (Datum::Text(index), Json::Array(items)) if is_path => {
                element(items, index.trim_start().parse::<i32>().ok()?.into())?
            }
            (Datum::Text(_) | Datum::Null, _) | (_, Json::Object(_)) => return None,
            (index, Json::Array(items)) => element(items, int(index))?,
            // jsonb treats a scalar as a one-element array.
            (index, scalar) => matches!(int(index), 0 | -1).then_some(scalar)?,
        };
    }
    Some(at)
}

fn describe(at: Json<'_>, read: PartialRead, args: &[Datum]) -> SqlResult<Datum> {
    match read {
        PartialRead::JsonHasKey => Ok(Datum::Bool(jsonb::has(at, args.first().map_or("", text)))),
        PartialRead::JsonType => Ok(Datum::text(at.type_name())),
        _ => json::length_of(Document::Encoded(at)),
    }
}
