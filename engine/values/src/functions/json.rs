//! The functions and operators that json and jsonb share, which differ only in the `json_` or `jsonb_` name prefix.

use std::sync::Arc;

use smallvec::SmallVec;

use super::{CallContext, Function, Rows, ScalarBody, SetReturningBody, SetReturningFunction, one_column};
use crate::json::{
    Document, Json, JsonContents, Number, append_json_with_newlines, datum_to_node, populate_record,
    without_nulls,
};
use crate::{Datum, SqlError, SqlResult, SqlType, function, sqlstate};

const NO_ROW_TYPE: &str = "Provide a non-null record argument, or call the function in the FROM clause using a column \
                           definition list.";

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn document(a: &[Datum]) -> SqlResult<Document<'_>> {
    Document::of(&a[0])
}

fn is_jsonb(a: &[Datum]) -> bool {
    matches!(a[0], Datum::Jsonb(_))
}

/// Converts an extracted JSON value to a datum, or to NULL if nothing was found.
fn part(found: Option<Document<'_>>) -> SqlResult<Datum> {
    found.map_or(Ok(Datum::Null), Document::datum)
}

/// Converts an extracted JSON value to text, or to NULL if nothing was found.
pub(super) fn text_part(found: Option<Document<'_>>) -> SqlResult<Datum> {
    Ok(match found {
        None => Datum::Null,
        Some(Document::Encoded(Json::Number(Number::Integer(n)))) => {
            Datum::text(itoa::Buffer::new().format(n))
        }
        Some(Document::Encoded(Json::String(text))) => Datum::text(text),
        Some(other) => other.to_sql_text()?.map_or(Datum::Null, Datum::text),
    })
}

fn member(a: &[Datum]) -> SqlResult<Option<Document<'_>>> {
    document(a)?.member(a[1].as_str().unwrap_or_default())
}

fn element(a: &[Datum]) -> SqlResult<Option<Document<'_>>> {
    let (json, n) = (document(a)?, a[1].as_i64().unwrap_or_default());
    match json {
        // jsonb treats a scalar as a one-element array.
        Document::Encoded(scalar) if !scalar.is_container() => Ok(matches!(n, 0 | -1).then_some(json)),
        json => json.element(n),
    }
}

/// Returns the JSON value at a path, which is given as a text array or as the remaining arguments.
fn at_path(a: &[Datum]) -> SqlResult<Option<Document<'_>>> {
    let steps = match a.get(1) {
        Some(Datum::Array(path)) => &path.items[..],
        _ => &a[1..],
    };
    match steps.iter().map(Datum::as_str).collect::<Option<SmallVec<[&str; 8]>>>() {
        Some(path) => document(a)?.at_path(&path),
        None => Ok(None),
    }
}

fn type_name(a: &[Datum]) -> SqlResult<Datum> {
    Ok(Datum::text(match document(a)? {
        Document::Encoded(json) => json.type_name(),
        // The text has been validated, so its first character decides.
        Document::JsonText(text) => match text.trim_ascii_start().as_bytes().first() {
            Some(b'{') => "object",
            Some(b'[') => "array",
            Some(b'"') => "string",
            Some(b't' | b'f') => "boolean",
            Some(b'n') => "null",
            _ => "number",
        },
    }))
}

pub(super) fn array_length(a: &[Datum]) -> SqlResult<Datum> {
    length_of(document(a)?)
}

pub(super) fn length_of(array: Document<'_>) -> SqlResult<Datum> {
    let len = match array {
        Document::Encoded(Json::Array(items)) => items.len(),
        json => match json.contents()? {
            JsonContents::Array(items) => items.len(),
            JsonContents::Object(_) => return Err(invalid("cannot get array length of a non-array")),
            _ => return Err(invalid("cannot get array length of a scalar")),
        },
    };
    Ok(Datum::Int4(len as i32))
}

fn column(values: Vec<Datum>) -> Rows {
    Box::new(values.into_iter().map(|value| Ok(vec![value])))
}

fn elements(a: &[Datum], as_text: bool) -> SqlResult<Rows> {
    let suffix = if as_text { "_text" } else { "" };
    let items = match document(a)?.contents()? {
        JsonContents::Array(items) => items,
        other => {
            let is_object = matches!(other, JsonContents::Object(_));
            return Err(invalid(match (is_jsonb(a), is_object) {
                (true, true) => "cannot extract elements from an object".to_owned(),
                (true, false) => "cannot extract elements from a scalar".to_owned(),
                (false, true) => format!("cannot call json_array_elements{suffix} on a non-array"),
                (false, false) => format!("cannot call json_array_elements{suffix} on a scalar"),
            }));
        }
    };
    let value = |item: Document<'_>| if as_text { text_part(Some(item)) } else { item.datum() };
    Ok(column(items.into_iter().map(value).collect::<SqlResult<_>>()?))
}

fn each(a: &[Datum], as_text: bool) -> SqlResult<Rows> {
    let members = match document(a)?.contents()? {
        JsonContents::Object(members) => members,
        _ if is_jsonb(a) => {
            let suffix = if as_text { "_text" } else { "" };
            return Err(invalid(format!("cannot call jsonb_each{suffix} on a non-object")));
        }
        JsonContents::Array(_) => return Err(invalid("cannot deconstruct an array as an object")),
        _ => return Err(invalid("cannot deconstruct a scalar")),
    };
    let row = |(key, value): (std::borrow::Cow<'_, str>, Document<'_>)| {
        let value = if as_text { text_part(Some(value)) } else { value.datum() };
        Ok(vec![Datum::text(key), value?])
    };
    let rows: Vec<Vec<Datum>> = members.into_iter().map(row).collect::<SqlResult<_>>()?;
    Ok(Box::new(rows.into_iter().map(Ok)))
}

fn keys(a: &[Datum]) -> SqlResult<Rows> {
    let name = if is_jsonb(a) { "jsonb_object_keys" } else { "json_object_keys" };
    match document(a)?.contents()? {
        JsonContents::Object(members) => {
            Ok(column(members.into_iter().map(|(key, _)| Datum::text(key)).collect()))
        }
        JsonContents::Array(_) => Err(invalid(format!("cannot call {name} on an array"))),
        _ => Err(invalid(format!("cannot call {name} on a scalar"))),
    }
}

/// Builds one record from each JSON object, using the row type of the first argument.
fn records(cx: &CallContext<'_>, a: &[Datum], name: &str, objects: &[Document<'_>]) -> SqlResult<Vec<Datum>> {
    let base = a[0].as_record();
    let shape = match (base, cx.declared) {
        (Some(record), declared) => {
            // Check the row type even if there are no objects and thus no rows.
            declared.map_or(Ok(()), |declared| record.shape.check_column_definitions(declared))?;
            Arc::clone(&record.shape)
        }
        (None, Some(declared)) => Arc::clone(declared),
        _ if cx.result.is_composite() => cx.row_shape(cx.result)?,
        _ if cx.result.is_row() => {
            let message = format!("could not determine row type for result of {name}");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).hint(NO_ROW_TYPE));
        }
        _ => {
            let message = format!("first argument of {name} must be a row type");
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        }
    };
    objects.iter().map(|object| populate_record(*object, &shape, base, cx)).collect()
}

fn record(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let name = if matches!(a[1], Datum::Jsonb(_)) { "jsonb_populate_record" } else { "json_populate_record" };
    if a[1].is_null() {
        return Ok(a[0].clone());
    }
    let mut records = records(cx, a, name, &[Document::of(&a[1])?])?;
    Ok(records.pop().unwrap_or_default())
}

/// Implements `jsonb_populate_record_valid`.
fn fits_record(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let of_row = CallContext { result: cx.types[0], ..*cx };
    match record(&of_row, a) {
        // Data exceptions and violated constraints of domains show that the value does not fit.
        Err(error) if !matches!(&error.sqlstate[..2], "22" | "23") => Err(error),
        outcome => Ok(Datum::Bool(outcome.is_ok())),
    }
}

fn record_set(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let name =
        if matches!(a[1], Datum::Jsonb(_)) { "jsonb_populate_recordset" } else { "json_populate_recordset" };
    if a[1].is_null() {
        return Ok(column(Vec::new()));
    }
    records(cx, a, name, &objects(Document::of(&a[1])?, name)?).map(column)
}

/// Builds one row from each JSON object, using the column definition list of the query.
fn declared(cx: &CallContext<'_>, name: &str, objects: &[Document<'_>]) -> SqlResult<Rows> {
    let shape = cx.declared.ok_or_else(|| {
        let message = format!("could not determine row type for result of {name}");
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).hint(NO_ROW_TYPE)
    })?;
    objects
        .iter()
        .map(|object| populate_record(*object, shape, None, cx))
        .collect::<SqlResult<_>>()
        .map(column)
}

fn to_record(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let name = if is_jsonb(a) { "jsonb_to_record" } else { "json_to_record" };
    if a[0].is_null() {
        // The function does not return a set, so NULL is one row of NULLs.
        return Ok(Box::new(std::iter::once(Ok(vec![Datum::Null]))));
    }
    declared(cx, name, &[document(a)?])
}

fn to_record_set(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let name = if is_jsonb(a) { "jsonb_to_recordset" } else { "json_to_recordset" };
    declared(cx, name, &objects(document(a)?, name)?)
}

/// Returns the elements of a JSON array, and checks that each is an object.
fn objects<'a>(array: Document<'a>, name: &str) -> SqlResult<Vec<Document<'a>>> {
    let is_object = |item: &Document<'_>| match item {
        Document::JsonText(text) => text.starts_with('{'),
        Document::Encoded(json) => matches!(json, Json::Object(_)),
    };
    match array.contents()? {
        JsonContents::Array(items) if items.iter().all(is_object) => Ok(items),
        JsonContents::Array(_) => Err(invalid(format!("argument of {name} must be an array of objects"))),
        _ if matches!(array, Document::Encoded(_)) => {
            Err(invalid(format!("cannot call {name} on a non-array")))
        }
        JsonContents::Object(_) => Err(invalid(format!("cannot call {name} on an object"))),
        JsonContents::Scalar => Err(invalid(format!("cannot call {name} on a scalar"))),
    }
}

fn to_json(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (mut text, lines) = (String::new(), a.get(1).is_some_and(Datum::is_true));
    append_json_with_newlines(&a[0], cx.types[0], cx, lines, &mut text)?;
    Ok(Datum::text(text))
}

/// Declares the functions that json and jsonb share. Each entry is the type (`$ty`) followed by the SQL names of its functions.
macro_rules! common {
    ($($ty:ident $element:literal $element_text:literal $field:literal $field_text:literal $path:literal $path_text:literal
       $type:literal $length:literal $strip:literal $populate:literal;)*) => {
        &[$(
            function!("->", [$ty, TEXT] -> $ty, |_, a| part(member(a)?)),
            function!("->", [$ty, INT4] -> $ty, |_, a| part(element(a)?)),
            function!("->>", [$ty, TEXT] -> TEXT, |_, a| text_part(member(a)?)),
            function!("->>", [$ty, INT4] -> TEXT, |_, a| text_part(element(a)?)),
            function!("#>", [$ty, TEXT_ARRAY] -> $ty, |_, a| part(at_path(a)?)),
            function!("#>>", [$ty, TEXT_ARRAY] -> TEXT, |_, a| text_part(at_path(a)?)),
            function!($element, [$ty, INT4] -> $ty, |_, a| part(element(a)?)),
            function!($element_text, [$ty, INT4] -> TEXT, |_, a| text_part(element(a)?)),
            function!($field, [$ty, TEXT] -> $ty, |_, a| part(member(a)?)),
            function!($field_text, [$ty, TEXT] -> TEXT, |_, a| text_part(member(a)?)),
            Function { strict: true, ..function!($path, variadic [$ty, TEXT] -> $ty, |_, a| part(at_path(a)?)) },
            Function { strict: true, ..function!($path_text, variadic [$ty, TEXT] -> TEXT, |_, a| text_part(at_path(a)?)) },
            function!($type, [$ty] -> TEXT, |_, a| type_name(a)),
            function!($length, [$ty] -> INT4, |_, a| array_length(a)),
            function!($strip, [$ty] -> $ty, |_, a| without_nulls(document(a)?, false)),
            function!($strip, [$ty, BOOL] -> $ty, |_, a| without_nulls(document(a)?, a[1].is_true())),
            Function { strict: false, ..function!(stable $populate, [ANYELEMENT, $ty] -> ANYELEMENT, record) },
        )*]
    };
}

pub(super) static ALL: &[Function<ScalarBody>] = common! {
    JSON "json_array_element" "json_array_element_text" "json_object_field" "json_object_field_text" "json_extract_path"
        "json_extract_path_text" "json_typeof" "json_array_length" "json_strip_nulls" "json_populate_record";
    JSONB "jsonb_array_element" "jsonb_array_element_text" "jsonb_object_field" "jsonb_object_field_text" "jsonb_extract_path"
        "jsonb_extract_path_text" "jsonb_typeof" "jsonb_array_length" "jsonb_strip_nulls" "jsonb_populate_record";
};

/// The functions that convert any SQL value to JSON.
pub(super) static TO_JSON_FUNCTIONS: &[Function<ScalarBody>] = &[
    Function {
        strict: false,
        ..function!(stable "jsonb_populate_record_valid", [ANYELEMENT, JSONB] -> BOOL, fits_record)
    },
    function!(stable "to_json", [ANYELEMENT] -> JSON, to_json),
    function!(stable "array_to_json", [ANYARRAY] -> JSON, to_json),
    function!(stable "array_to_json", [ANYARRAY, BOOL] -> JSON, to_json),
    function!(stable "row_to_json", [RECORD] -> JSON, to_json),
    function!(stable "row_to_json", [RECORD, BOOL] -> JSON, to_json),
    function!(stable "to_jsonb", [ANYELEMENT] -> JSONB, |cx, a| {
        datum_to_node(&a[0], cx.types[0], cx)?.encode().map(Datum::Jsonb)
    }),
];

const fn rows(
    function: Function<SetReturningBody>,
    columns: &'static [(&'static str, SqlType)],
) -> SetReturningFunction {
    SetReturningFunction { function, columns }
}

const TEXT_VALUE: &[(&str, SqlType)] = &[("value", SqlType::TEXT)];
const TEXT_PAIR: &[(&str, SqlType)] = &[("key", SqlType::TEXT), ("value", SqlType::TEXT)];
const JSON_PAIR: &[(&str, SqlType)] = &[("key", SqlType::TEXT), ("value", SqlType::JSON)];
const JSONB_PAIR: &[(&str, SqlType)] = &[("key", SqlType::TEXT), ("value", SqlType::JSONB)];

pub(super) static ROWS: &[SetReturningFunction] = &[
    rows(
        function!("json_array_elements", [JSON] -> JSON, |_, a| elements(a, false)),
        &[("value", SqlType::JSON)],
    ),
    rows(
        function!("jsonb_array_elements", [JSONB] -> JSONB, |_, a| elements(a, false)),
        &[("value", SqlType::JSONB)],
    ),
    rows(function!("json_array_elements_text", [JSON] -> TEXT, |_, a| elements(a, true)), TEXT_VALUE),
    rows(function!("jsonb_array_elements_text", [JSONB] -> TEXT, |_, a| elements(a, true)), TEXT_VALUE),
    rows(function!("json_each", [JSON] -> RECORD, |_, a| each(a, false)), JSON_PAIR),
    rows(function!("jsonb_each", [JSONB] -> RECORD, |_, a| each(a, false)), JSONB_PAIR),
    rows(function!("json_each_text", [JSON] -> RECORD, |_, a| each(a, true)), TEXT_PAIR),
    rows(function!("jsonb_each_text", [JSONB] -> RECORD, |_, a| each(a, true)), TEXT_PAIR),
    rows(function!("json_object_keys", [JSON] -> TEXT, |_, a| keys(a)), &[]),
    rows(function!("jsonb_object_keys", [JSONB] -> TEXT, |_, a| keys(a)), &[]),
    one_column(Function { strict: false, ..function!(stable "json_to_record", [JSON] -> RECORD, to_record) }),
    one_column(Function {
        strict: false,
        ..function!(stable "jsonb_to_record", [JSONB] -> RECORD, to_record)
    }),
    one_column(function!(stable "json_to_recordset", [JSON] -> RECORD, to_record_set)),
    one_column(function!(stable "jsonb_to_recordset", [JSONB] -> RECORD, to_record_set)),
    rows(
        Function {
            strict: false,
            ..function!(stable "json_populate_recordset", [ANYELEMENT, JSON] -> ANYELEMENT, record_set)
        },
        &[],
    ),
    rows(
        Function {
            strict: false,
            ..function!(stable "jsonb_populate_recordset", [ANYELEMENT, JSONB] -> ANYELEMENT, record_set)
        },
        &[],
    ),
];
