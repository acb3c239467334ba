//! Conversion of JSON to SQL values (`populate_record`).

use std::borrow::Cow;
use std::sync::Arc;

use super::{Document, Json, JsonContents, Number};
use crate::array::Dimension;
use crate::{
    Array, Datum, FormatContext, Record, RowShape, SqlError, SqlResult, SqlType, decode_text, oids, sqlstate,
};

/// Converts a JSON object to a record. A field without a matching key takes its value from `base`, or is NULL.
pub(crate) fn populate_record(
    document: Document<'_>,
    shape: &Arc<RowShape>,
    base: Option<&Record>,
    f: &FormatContext<'_>,
) -> SqlResult<Datum> {
    // A jsonb object is searched where it is.
    let (encoded, members) = match document {
        Document::Encoded(Json::Object(encoded)) => (Some(encoded), Vec::new()),
        _ => (None, sorted_members(document)?),
    };
    let mut values = Vec::with_capacity(shape.fields.len());
    for (n, field) in shape.fields.iter().enumerate() {
        let found = match encoded {
            Some(encoded) => encoded.get(&field.name).map(Document::Encoded),
            None => {
                let at = members.partition_point(|(key, _)| key.as_ref() < field.name.as_str());
                members.get(at).filter(|(key, _)| *key == field.name).map(|(_, value)| *value)
            }
        };
        let before = base.and_then(|base| base.values.get(n));
        values.push(match found {
            // A nested record also takes its missing fields from the base value.
            Some(value)
                if let Some(row) = before.and_then(Datum::as_record)
                    && matches!(value.contents()?, JsonContents::Object(_)) =>
            {
                populate_record(value, &row.shape, Some(row), f)?
            }
            Some(value) => json_to_datum(value, field.ty, f, &field.name)?,
            None => before.cloned().unwrap_or_default(),
        });
    }
    Ok(Datum::record(Arc::clone(shape), values))
}

/// Returns the members of an object, sorted by key. The last of duplicate keys comes first.
fn sorted_members(document: Document<'_>) -> SqlResult<Vec<(Cow<'_, str>, Document<'_>)>> {
    let mut members = match document.contents()? {
        JsonContents::Object(members) => members,
        other => {
            let what = if matches!(other, JsonContents::Array(_)) { "an array" } else { "a scalar" };
            let message = format!("cannot call populate_composite on {what}");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
    };
    members.reverse();
    members.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(members)
}

/// Converts a JSON value to the SQL type `ty`. `key` identifies the value in error messages.
pub(crate) fn json_to_datum(
    document: Document<'_>,
    ty: SqlType,
    f: &FormatContext<'_>,
    key: &str,
) -> SqlResult<Datum> {
    sextant_resources::checkpoint();
    let is_string = match document {
        Document::Encoded(Json::Null) => return Ok(Datum::Null),
        Document::Encoded(json) => matches!(json, Json::String(_)),
        Document::JsonText(text) => text.trim_start().starts_with('"'),
    };
    // The text of a jsonb value is written only if the type reads it.
    let text = match document {
        Document::JsonText(_) => match document.to_sql_text()? {
            None => return Ok(Datum::Null),
            text => text,
        },
        Document::Encoded(_) => None,
    };
    match (ty.element(), document) {
        (_, Document::Encoded(_)) if ty.oid == oids::JSONB => document.datum(),
        _ if matches!(ty.oid, oids::JSON | oids::JSONB) => decode_text(&document.to_json_text(), ty, f),
        (Some(element), _) if !is_string => array_as(document, element, f, key),
        (None, _) if ty.is_row() && !is_string => populate_record(document, &f.row_shape(ty)?, None, f),
        (_, Document::Encoded(Json::Number(Number::Integer(n)))) => {
            decode_text(itoa::Buffer::new().format(n), ty, f)
        }
        (_, Document::Encoded(Json::String(string))) => decode_text(string, ty, f),
        _ => decode_text(&text.unwrap_or_else(|| document.to_json_text()), ty, f),
    }
}

fn array_as(document: Document<'_>, element: SqlType, f: &FormatContext<'_>, key: &str) -> SqlResult<Datum> {
    let JsonContents::Array(items) = document.contents()? else {
        let error = SqlError::new(sqlstate::INVALID_TEXT, "expected JSON array");
        return Err(error.hint(format!("See the value of key \"{key}\".")));
    };
    // A nested JSON array is an inner dimension, unless the element type is json or jsonb.
    let is_inner = |item: &Document<'_>| match item {
        Document::Encoded(json) => matches!(json, Json::Array(_)),
        Document::JsonText(text) => text.starts_with('['),
    };
    let is_json = matches!(element.oid, oids::JSON | oids::JSONB);
    if is_json || !items.iter().any(is_inner) {
        let values =
            items.iter().map(|item| json_to_datum(*item, element, f, key)).collect::<SqlResult<_>>()?;
        return Ok(Datum::array(Array::from_items(element, values)));
    }
    let malformed = || {
        let detail = "Multidimensional arrays must have sub-arrays with matching dimensions.";
        SqlError::new(sqlstate::INVALID_TEXT, "malformed JSON array").detail(detail)
    };
    let mut dims: Option<Vec<Dimension>> = None;
    let mut values = Vec::new();
    for item in items.iter().copied() {
        if !is_inner(&item) {
            return Err(malformed());
        }
        let inner = array_as(item, element, f, key)?;
        let inner = inner.as_array().ok_or_else(malformed)?;
        if dims.get_or_insert_with(|| inner.dims.clone()) != &inner.dims {
            return Err(malformed());
        }
        values.extend_from_slice(&inner.items);
    }
    let mut all = vec![Dimension { len: items.len() as i32, lower: 1 }];
    all.extend(dims.unwrap_or_default());
    Array::with_dims(element, all, values).map(Datum::array)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{RowField, UserTypes, to_text, types::ROW_TYPE_OID_OFFSET};

    #[test]
    fn objects_become_rows() {
        let field = |name: &str, ty| RowField { name: name.to_owned(), ty };
        let (ty, numbers) =
            (SqlType::from_oid_unchecked(ROW_TYPE_OID_OFFSET + 20_000), SqlType::INT4.array().unwrap());
        let fields = vec![field("x", SqlType::INT4), field("y", numbers), field("j", SqlType::JSON)];
        let shape = Arc::new(RowShape { ty, fields });
        let types = UserTypes::new(Vec::new(), vec![shape.clone()]);
        let f = FormatContext { catalog: &types, ..FormatContext::default() };
        let read =
            |text: &str, base: Option<&Record>| populate_record(Document::JsonText(text), &shape, base, &f);
        let shown = |text: &str| to_text(&read(text, None).unwrap(), ty, &f);
        assert_eq!(
            shown(r#"{"x": "5", "y": [[1,"2"],[3,null]], "j": {"a" : 1}, "q": 1}"#),
            r#"(5,"{{1,2},{3,NULL}}","{""a"" : 1}")"#
        );
        assert_eq!(shown(r#"{"x": 1, "y": "{7}", "x": null}"#), "(,{7},)");
        for text in [
            r#"{"x": "5", "y": [[1, "2"], [3, null]], "j": {"a": 1}}"#,
            r#"{"x": -7, "y": "{7}", "j": null}"#,
        ] {
            let json = crate::json::Node::parse(text).unwrap();
            let from_jsonb = populate_record(Document::Encoded(json.root()), &shape, None, &f);
            assert_eq!(from_jsonb.unwrap(), read(text, None).unwrap());
        }
        let base = read(r#"{"x": 9}"#, None).unwrap();
        let filled = read(r#"{"y": []}"#, base.as_record()).unwrap();
        assert_eq!(to_text(&filled, ty, &f), "(9,{},)");
        for (text, message) in [
            ("[1]", "cannot call populate_composite on an array"),
            (r#"{"y": 1}"#, "expected JSON array"),
            (r#"{"y": [[1],[2,3]]}"#, "malformed JSON array"),
            (r#"{"x": "a"}"#, "invalid input syntax for type integer: \"a\""),
        ] {
            assert_eq!(read(text, None).unwrap_err().message, message);
        }
    }
}
