//! The xml functions. Those whose names start with `_` implement SQL/XML syntax, such as XMLELEMENT.

use std::fmt::Write;

use super::{CallContext, Function, Rows, ScalarBody, SetReturningFunction, one_column};
use crate::xml::build::{escape_text, schema_text, write_attribute, write_content};
use crate::xml::xpath::{Item, Value, XPath};
use crate::xml::{self, Declaration, XmlOption};
use crate::{
    Array, Datum, RowField, SqlError, SqlResult, SqlType, TypeCategory, decode_text, function, oids,
    sqlstate, to_text,
};

fn text(datum: &Datum) -> &str {
    datum.as_str().unwrap_or_default()
}

fn escaped(text: &str) -> Datum {
    let mut out = String::new();
    escape_text(text, &mut out);
    Datum::text(out)
}

/// Implements XMLELEMENT. The arguments are the name, the number of attributes, their names and values, and the content.
fn element(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let first_content = (2 + 2 * a[1].as_i64().unwrap_or_default().unsigned_abs() as usize).min(a.len());
    let type_of = |n: usize| cx.types.get(n).copied().unwrap_or(SqlType::TEXT);
    let mut out = format!("<{}", text(&a[0]));
    for n in (3..first_content).step_by(2).filter(|n| !a[*n].is_null()) {
        write_attribute(text(&a[n - 1]), &schema_text(&a[n], type_of(n), cx)?, &mut out);
    }
    if a[first_content..].iter().all(Datum::is_null) {
        return Ok(Datum::text(out + "/>"));
    }
    out.push('>');
    for n in (first_content..a.len()).filter(|n| !a[*n].is_null()) {
        write_content(&a[n], type_of(n), cx, &mut out)?;
    }
    _ = write!(out, "</{}>", text(&a[0]));
    Ok(Datum::text(out))
}

/// Implements XMLFOREST. The arguments alternate between names and values.
fn forest(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let mut out = String::new();
    for (pair, types) in
        a.chunks_exact(2).zip(cx.types.chunks_exact(2)).filter(|(pair, _)| !pair[1].is_null())
    {
        _ = write!(out, "<{}>", text(&pair[0]));
        write_content(&pair[1], types[1], cx, &mut out)?;
        _ = write!(out, "</{}>", text(&pair[0]));
    }
    Ok(if out.is_empty() { Datum::Null } else { Datum::text(out) })
}

fn comment(content: &str) -> SqlResult<Datum> {
    match content.contains("--") || content.ends_with('-') {
        true => Err(SqlError::new("2200S", "invalid XML comment")),
        false => Ok(Datum::text(format!("<!--{content}-->"))),
    }
}

fn instruction(target: &str, content: Option<&str>) -> SqlResult<Datum> {
    let invalid =
        |code, detail: String| Err(SqlError::new(code, "invalid XML processing instruction").detail(detail));
    match content {
        _ if target.eq_ignore_ascii_case("xml") => invalid(
            sqlstate::SYNTAX_ERROR,
            format!("XML processing instruction target name cannot be \"{target}\"."),
        ),
        Some(content) if content.contains("?>") => {
            invalid("2200T", "XML processing instruction cannot contain \"?>\".".to_owned())
        }
        Some(content) => Ok(Datum::text(format!("<?{target} {}?>", content.trim_start_matches(' ')))),
        None => Ok(Datum::text(format!("<?{target}?>"))),
    }
}

/// Implements XMLROOT. The arguments are the value, the version and, unless it is to be kept, the standalone property.
fn root(a: &[Datum]) -> Datum {
    let Some((own, rest)) = a[0].as_str().map(Declaration::split) else { return Datum::Null };
    let standalone = a.get(2).map_or(own.standalone, |given| (!given.is_null()).then(|| given.is_true()));
    Datum::text(Declaration { version: a[1].as_str(), standalone }.to_text() + rest)
}

fn is_well_formed(value: &Datum, option: XmlOption) -> SqlResult<Datum> {
    match xml::validate(text(value), option) {
        Err(error) if !error.is_invalid_input() => Err(error),
        checked => Ok(Datum::Bool(checked.is_ok())),
    }
}

/// Implements XMLSERIALIZE.
fn serialize(value: &Datum, is_document: bool) -> SqlResult<Datum> {
    match !is_document || is_well_formed(value, XmlOption::Document)?.is_true() {
        true => Ok(value.clone()),
        false => Err(SqlError::new("2200L", "not an XML document")),
    }
}

/// Reads an array whose elements alternate between prefixes and URIs.
fn namespaces(array: Option<&Datum>) -> SqlResult<Vec<(&str, &str)>> {
    let Some(array) = array.and_then(Datum::as_array).filter(|array| !array.dims.is_empty()) else {
        return Ok(Vec::new());
    };
    if !matches!(&array.dims[..], [_, pair] if pair.len == 2) {
        return Err(SqlError::new(sqlstate::DATA_EXCEPTION, "invalid array for XML namespace mapping")
            .detail("The array must be two-dimensional with length of the second axis equal to 2."));
    }
    let null = || SqlError::new(sqlstate::NULL_NOT_ALLOWED, "neither namespace name nor URI may be null");
    array.items.chunks_exact(2).map(|pair| pair[0].as_str().zip(pair[1].as_str()).ok_or_else(null)).collect()
}

/// Evaluates a path and passes the result to `f`. The arguments are the path, the document and optionally the namespaces.
fn with_result<T>(a: &[Datum], f: impl FnOnce(Value<'_>) -> T) -> SqlResult<T> {
    let path = XPath::parse(text(&a[0]), &namespaces(a.get(2))?)?;
    let marked = xml::mark_cdata(text(&a[1]));
    let document = xml::document(&marked)?;
    path.evaluate(document.root().into()).map(f)
}

fn to_xml(items: &[Item<'_>]) -> Datum {
    let mut out = String::new();
    items.iter().for_each(|item| item.write(&mut out));
    Datum::text(out)
}

fn xpath(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let items = with_result(a, |value| match value {
        Value::Nodes(items) => items.chunks(1).map(to_xml).collect(),
        Value::Number(number) => vec![Datum::text(to_text(&Datum::Float8(number), SqlType::FLOAT8, cx))],
        scalar => vec![escaped(&scalar.to_text())],
    })?;
    Ok(Datum::array(Array::from_items(SqlType::XML, items)))
}

fn exists(_: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    with_result(a, |value| Datum::Bool(!matches!(value, Value::Nodes(items) if items.is_empty())))
}

/// Converts the result of a column's path in XMLTABLE.
fn column_value(cx: &CallContext<'_>, value: &Value<'_>, column: &RowField) -> SqlResult<Datum> {
    let is_xml = column.ty.oid == oids::XML;
    match value {
        Value::Nodes(items) if items.is_empty() => Ok(Datum::Null),
        Value::Nodes(items) if is_xml => Ok(to_xml(items)),
        Value::Nodes(items) if items.len() > 1 => Err(SqlError::new(
            sqlstate::CARDINALITY_VIOLATION,
            "more than one value returned by column XPath expression",
        )),
        Value::Boolean(truth) if column.ty.category() == TypeCategory::Number => {
            decode_text(if *truth { "1" } else { "0" }, column.ty, cx)
        }
        _ if is_xml => Ok(escaped(&value.to_text())),
        _ => decode_text(&value.to_text(), column.ty, cx),
    }
}

/// Implements XMLTABLE. The arguments are the document, the row path, the number of namespaces, their prefixes and URIs, and the
/// path of each column. Each row is its number followed by the columns.
fn table(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let (Some(document), Some(shape)) = (a[0].as_str(), cx.declared) else {
        return Ok(Box::new(std::iter::empty()));
    };
    if a.iter().any(Datum::is_null) {
        return Err(SqlError::new(
            sqlstate::NULL_NOT_ALLOWED,
            "a path or namespace URI of XMLTABLE must not be null",
        ));
    }
    let count = a[2].as_i64().unwrap_or_default().unsigned_abs() as usize;
    let (pairs, paths) = a[3..].split_at_checked(2 * count).unwrap_or_default();
    let namespaces: Vec<(&str, &str)> =
        pairs.chunks_exact(2).map(|pair| (text(&pair[0]), text(&pair[1]))).collect();
    let paths =
        paths.iter().map(|path| XPath::parse(text(path), &namespaces)).collect::<SqlResult<Vec<_>>>()?;
    let marked = xml::mark_cdata(document);
    let document = xml::document(&marked)?;
    let Value::Nodes(items) = XPath::parse(text(&a[1]), &namespaces)?.evaluate(document.root().into())?
    else {
        return Ok(Box::new(std::iter::empty()));
    };
    let row = |(item, number): (Item<'_>, i32)| {
        let columns = paths
            .iter()
            .zip(shape.fields.iter().skip(1))
            .map(|(path, column)| column_value(cx, &path.evaluate(item)?, column));
        std::iter::once(Ok(Datum::Int4(number))).chain(columns).collect()
    };
    let rows: Vec<Vec<Datum>> = items.into_iter().zip(1..).map(row).collect::<SqlResult<_>>()?;
    Ok(Box::new(rows.into_iter().map(Ok)))
}

fn not_null(value: &Datum, column: &str) -> SqlResult<Datum> {
    match value {
        Datum::Null => Err(SqlError::new(
            sqlstate::NULL_NOT_ALLOWED,
            format!("null is not allowed in column \"{column}\""),
        )),
        value => Ok(value.clone()),
    }
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("xmlcomment", [TEXT] -> XML, |_, a| comment(text(&a[0]))),
    function!("xmltext", [TEXT] -> XML, |_, a| Ok(Datum::text(text(&escaped(text(&a[0]))).replace('"', "&quot;")))),
    function!(nullable "xmlconcat2", [XML, XML] -> XML, |_, a| Ok(xml::concatenate(a))),
    function!("xml_is_document", [XML] -> BOOL, |_, a| is_well_formed(&a[0], XmlOption::Document)),
    function!(stable "xml_is_well_formed", [TEXT] -> BOOL, |cx, a| is_well_formed(&a[0], cx.styles.xml_option)),
    function!("xml_is_well_formed_document", [TEXT] -> BOOL, |_, a| is_well_formed(&a[0], XmlOption::Document)),
    function!("xml_is_well_formed_content", [TEXT] -> BOOL, |_, a| is_well_formed(&a[0], XmlOption::Content)),
    function!("xpath", [TEXT, XML] -> XML_ARRAY, xpath),
    function!("xpath", [TEXT, XML, TEXT_ARRAY] -> XML_ARRAY, xpath),
    function!("xpath_exists", [TEXT, XML] -> BOOL, exists),
    function!("xpath_exists", [TEXT, XML, TEXT_ARRAY] -> BOOL, exists),
    function!("xmlexists", [TEXT, XML] -> BOOL, exists),
    function!("_xmlconcat", variadic [XML] -> XML, |_, a| Ok(xml::concatenate(a))),
    function!(stable "_xmlelement", variadic [TEXT, ANY] -> XML, element),
    function!(stable "_xmlforest", variadic [ANY] -> XML, forest),
    function!("_xmlparse", [TEXT, BOOL] -> XML, |_, a| xml::parse(text(&a[0]), XmlOption::from_is_document(a[1].is_true()))),
    function!("_xmlpi", [TEXT] -> XML, |_, a| instruction(text(&a[0]), None)),
    function!("_xmlpi", [TEXT, TEXT] -> XML, |_, a| instruction(text(&a[0]), a[1].as_str())),
    function!(nullable "_xmlroot", [XML, TEXT] -> XML, |_, a| Ok(root(a))),
    function!(nullable "_xmlroot", [XML, TEXT, BOOL] -> XML, |_, a| Ok(root(a))),
    function!("_xmlserialize", [XML, BOOL] -> TEXT, |_, a| serialize(&a[0], a[1].is_true())),
    function!(nullable "_xml_not_null", [ANYELEMENT, TEXT] -> ANYELEMENT, |_, a| not_null(&a[0], text(&a[1]))),
];

pub(super) static ROWS: &[SetReturningFunction] =
    &[one_column(function!(stable "_xmltable", variadic [XML, TEXT, INT4, TEXT] -> RECORD, table))];
