//! The functions that implement SQL/JSON syntax. The binder passes the clauses as a first argument of [`options`] bits.

use std::collections::HashSet;

use super::{CallContext, Function, Rows, ScalarBody, SetReturningFunction, one_column};
use crate::json::{Document, Event, Json, Jsonb, Scanner, append_json, json_key, json_to_datum, quote};
use crate::jsonpath::{PathEvaluation, ResultMode};
use crate::{Datum, SqlError, SqlResult, SqlType, decode_text, function, oids, sqlstate};

/// The clauses of a call, as bits.
pub mod options {
    pub const ABSENT_ON_NULL: i32 = 1;
    pub const UNIQUE_KEYS: i32 = 1 << 1;
    /// The kinds of values that IS JSON accepts.
    pub const SCALAR: i32 = 1 << 2;
    pub const ARRAY: i32 = 1 << 3;
    pub const OBJECT: i32 = 1 << 4;
    /// The query function, if it is not JSON_QUERY.
    pub const EXISTS: i32 = 1 << 5;
    pub const VALUE: i32 = 1 << 6;
    pub const WRAPPER: i32 = 1 << 7;
    pub const CONDITIONAL_WRAPPER: i32 = 1 << 8;
    pub const OMIT_QUOTES: i32 = 1 << 9;
    pub const ERROR_ON_EMPTY: i32 = 1 << 10;
    pub const ERROR_ON_ERROR: i32 = 1 << 11;
}

fn has(a: &[Datum], option: i32) -> bool {
    matches!(a[0], Datum::Int4(bits) if bits & option != 0)
}

fn type_of(cx: &CallContext<'_>, n: usize) -> SqlType {
    cx.types.get(n).copied().unwrap_or(SqlType::TEXT)
}

/// Returns the error for a key that occurs twice under WITH UNIQUE KEYS.
#[must_use]
pub fn duplicate_key(key: &str) -> SqlError {
    let mut quoted = String::new();
    quote(key, &mut quoted);
    SqlError::new("22030", format!("duplicate JSON object key value: {quoted}"))
}

/// Implements JSON_OBJECT. The arguments after the options alternate between keys and values.
fn object(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (mut text, mut keys) = ("{".to_owned(), HashSet::new());
    for n in (2..a.len()).step_by(2) {
        if a[n - 1].is_null() {
            return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, "null value not allowed for object key"));
        }
        let key = json_key(&a[n - 1], type_of(cx, n - 1), cx)?;
        if has(a, options::UNIQUE_KEYS) && !keys.insert(key.clone()) {
            return Err(duplicate_key(&key));
        }
        if !(a[n].is_null() && has(a, options::ABSENT_ON_NULL)) {
            text.push_str(if text.len() > 1 { ", " } else { "" });
            quote(&key, &mut text);
            text.push_str(" : ");
            append_json(&a[n], type_of(cx, n), cx, &mut text)?;
        }
    }
    Ok(Datum::text(text + "}"))
}

fn array_of<'d>(
    cx: &CallContext<'_>,
    items: impl Iterator<Item = (&'d Datum, SqlType)>,
    skips_null: bool,
) -> SqlResult<Datum> {
    let mut text = "[".to_owned();
    for (item, ty) in items.filter(|(item, _)| !(skips_null && item.is_null())) {
        text.push_str(if text.len() > 1 { ", " } else { "" });
        append_json(item, ty, cx, &mut text)?;
    }
    Ok(Datum::text(text + "]"))
}

fn array(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    array_of(
        cx,
        a.iter().enumerate().skip(1).map(|(n, item)| (item, type_of(cx, n))),
        has(a, options::ABSENT_ON_NULL),
    )
}

/// Implements JSON_ARRAY of a query, whose rows arrive as an array. Without rows, the result is NULL.
fn array_of_rows(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    match a[0].as_array().filter(|rows| !rows.items.is_empty()) {
        Some(rows) => array_of(cx, rows.items.iter().map(|item| (item, rows.element)), true),
        None => Ok(Datum::Null),
    }
}

/// Validates JSON text, and its keys if they must be unique. Returns the option bit of its kind.
fn scan(text: &str, unique_keys: bool) -> SqlResult<i32> {
    let (mut scanner, mut objects, mut kind) = (Scanner::new(text), Vec::new(), None);
    while let Some(event) = scanner.event()? {
        kind.get_or_insert(match event {
            Event::ObjectStart => options::OBJECT,
            Event::ArrayStart => options::ARRAY,
            _ => options::SCALAR,
        });
        match event {
            Event::ObjectStart => objects.push(HashSet::new()),
            Event::ObjectEnd => drop(objects.pop()),
            Event::Key(raw) if unique_keys => {
                let key = scanner.unescaped(raw)?;
                if let Some(key) = objects.last_mut().and_then(|keys| keys.replace(key)) {
                    return Err(duplicate_key(&key));
                }
            }
            // PostgreSQL then decodes all strings, which rejects `\u0000` and unpaired surrogates.
            Event::String(raw) if unique_keys => drop(scanner.unescaped(raw)?),
            _ => {}
        }
    }
    Ok(kind.unwrap_or_default())
}

fn is_json(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    match scan(a[1].as_str().unwrap_or_default(), has(a, options::UNIQUE_KEYS)) {
        Err(error) if !error.is_invalid_input() => Err(error),
        scanned => Ok(Datum::Bool(scanned.is_ok_and(|kind| has(a, kind)))),
    }
}

fn search(
    cx: &CallContext<'_>,
    (root, variables): (&Jsonb, &Datum),
    path: &Datum,
    wanted: ResultMode,
) -> SqlResult<(Option<bool>, Vec<Jsonb>)> {
    let (Datum::JsonPath(path), Datum::Jsonb(variables)) = (path, variables) else {
        return Ok((None, Vec::new()));
    };
    let (root, variables) = (root.root(), variables.root());
    PathEvaluation { path, root, variables, silent: false, zoned: true, formatting: cx.formatting }
        .search(wanted)
}

/// Implements JSON_EXISTS, JSON_VALUE and JSON_QUERY. The arguments are the options, the document, the path, the variables, and
/// the results ON EMPTY and ON ERROR.
fn query(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (Datum::Jsonb(root), Datum::JsonPath(_)) = (&a[1], &a[2]) else { return Ok(Datum::Null) };
    match find(cx, root, a) {
        Ok(Some(value)) => Ok(value),
        Ok(None) if has(a, options::ERROR_ON_EMPTY) => {
            Err(SqlError::new("22035", "no SQL/JSON item found for specified path"))
        }
        Ok(None) => Ok(a[4].clone()),
        Err(error) if has(a, options::ERROR_ON_ERROR) || !error.is_invalid_input() => Err(error),
        Err(_) => Ok(a[5].clone()),
    }
}

/// Returns the result of a query function, or `None` if the path finds nothing.
fn find(cx: &CallContext<'_>, root: &Jsonb, a: &[Datum]) -> SqlResult<Option<Datum>> {
    if has(a, options::EXISTS) {
        let exists = search(cx, (root, &a[3]), &a[2], ResultMode::Any)?.0.unwrap_or_default();
        let text =
            if cx.result.oid == oids::INT4 { u8::from(exists).to_string() } else { exists.to_string() };
        return decode_text(&text, cx.result, cx).map(Some);
    }
    let (is_value, is_json) = (has(a, options::VALUE), matches!(cx.result.oid, oids::JSON | oids::JSONB));
    let mode = if is_value && !is_json { ResultMode::AllWithSqlTimes } else { ResultMode::All };
    let mut items = search(cx, (root, &a[3]), &a[2], mode)?.1;
    let item = match items.len() {
        0 => return Ok(None),
        count if has(a, options::WRAPPER) || count > 1 && has(a, options::CONDITIONAL_WRAPPER) => {
            Jsonb::array(&items)?
        }
        1 => items.remove(0),
        _ if is_value => return Err(SqlError::new("22034", NOT_SCALAR)),
        _ => {
            return Err(SqlError::new(
                "22034",
                "JSON path expression in JSON_QUERY must return single item when no wrapper is requested",
            )
            .hint("Use the WITH WRAPPER clause to wrap SQL/JSON items into an array."));
        }
    };
    let json = item.root();
    let document = Document::Encoded(json);
    match json {
        _ if is_value && json.is_container() => Err(SqlError::new("2203F", NOT_SCALAR)),
        Json::Null if is_value => Ok(Datum::Null),
        Json::Bool(truth) if is_value && !is_json => {
            decode_text(if truth { "t" } else { "f" }, cx.result, cx)
        }
        Json::String(text) if has(a, options::OMIT_QUOTES) || is_value && !is_json => {
            decode_text(text, cx.result, cx)
        }
        Json::String(_) | Json::Null => decode_text(&document.to_json_text(), cx.result, cx),
        _ => json_to_datum(document, cx.result, cx, ""),
    }
    .map(Some)
}

const NOT_SCALAR: &str = "JSON path expression in JSON_VALUE must return single scalar item";

/// The row paths of JSON_TABLE in the order in which they are written, each with the index of the path that it is nested in.
struct TablePlan<'a> {
    cx: &'a CallContext<'a>,
    variables: &'a Datum,
    paths: Vec<(Option<usize>, &'a Datum)>,
    raises_errors: bool,
}

impl TablePlan<'_> {
    /// Adds the rows that the path at `level` finds in `parent`. Sibling paths form a union, which is outer-joined to the parent.
    fn expand(
        &self,
        level: usize,
        parent: &Jsonb,
        row: &mut Vec<Datum>,
        rows: &mut Vec<Vec<Datum>>,
    ) -> SqlResult<()> {
        let items = match search(self.cx, (parent, self.variables), self.paths[level].1, ResultMode::All) {
            Err(error) if !self.raises_errors && error.is_invalid_input() => Vec::new(),
            found => found?.1,
        };
        for (item, number) in items.iter().zip(1..) {
            sextant_resources::checkpoint();
            (row[1 + 2 * level], row[2 + 2 * level]) = (Datum::Jsonb(item.clone()), Datum::Int4(number));
            let before = rows.len();
            for nested in (level + 1..self.paths.len()).filter(|nested| self.paths[*nested].0 == Some(level))
            {
                self.expand(nested, item, row, rows)?;
            }
            if rows.len() == before {
                rows.push(row.clone());
            }
        }
        (row[1 + 2 * level], row[2 + 2 * level]) = (Datum::Null, Datum::Null);
        Ok(())
    }
}

/// Finds the rows of JSON_TABLE. The arguments are the options, the document, the variables, and for each path its parent's index
/// and itself. Each row holds the variables, and for each path the current item and its number.
fn table(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let paths: Vec<_> =
        a[3..].chunks_exact(2).map(|pair| (pair[0].as_i64().map(|n| n as usize), &pair[1])).collect();
    let (mut row, mut rows) = (vec![Datum::Null; 1 + 2 * paths.len()], Vec::new());
    row[0] = a[2].clone();
    if let (Datum::Jsonb(root), Some(_), false) = (&a[1], cx.declared, paths.is_empty()) {
        TablePlan { cx, variables: &a[2], paths, raises_errors: has(a, options::ERROR_ON_ERROR) }
            .expand(0, root, &mut row, &mut rows)?;
    }
    Ok(Box::new(rows.into_iter().map(Ok)))
}

/// The binder chooses a `_stable` variant if the result depends on settings such as the time zone.
pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("_json_object", variadic [ANY] -> JSON, object),
    function!(stable "_json_object_stable", variadic [ANY] -> JSON, object),
    function!("_json_array", variadic [ANY] -> JSON, array),
    function!(stable "_json_array_stable", variadic [ANY] -> JSON, array),
    function!("_json_array_of_rows", [ANYARRAY] -> JSON, array_of_rows),
    function!("_json_parse", [INT4, TEXT] -> JSON, |_, a| {
        scan(a[1].as_str().unwrap_or_default(), has(a, options::UNIQUE_KEYS)).map(|_| a[1].clone())
    }),
    function!("_is_json", [INT4, TEXT] -> BOOL, is_json),
    function!(nullable "_json_query", [INT4, JSONB, JSONPATH, JSONB, ANYELEMENT, ANYELEMENT] -> ANYELEMENT, query),
    function!(stable nullable "_json_query_stable", [INT4, JSONB, JSONPATH, JSONB, ANYELEMENT, ANYELEMENT] -> ANYELEMENT, query),
];

pub(super) static ROWS: &[SetReturningFunction] =
    &[one_column(function!(stable "_json_table", variadic [INT4, JSONB, JSONB, ANY] -> RECORD, table))];
