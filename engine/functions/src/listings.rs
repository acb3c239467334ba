//! Functions that list what is built into the server, for client tools: keywords.

use sextant_parser::{KeywordCategory, keywords};
use sextant_values::functions::SetReturningFunction;
use sextant_values::{Datum, SqlType, function};

fn keyword_row((word, category, is_bare_label): (&str, KeywordCategory, bool)) -> Vec<Datum> {
    let (code, about) = match category {
        KeywordCategory::Unreserved => ("U", "unreserved"),
        KeywordCategory::ColumnName => ("C", "unreserved (cannot be function or type name)"),
        KeywordCategory::TypeOrFunctionName => ("T", "reserved (can be function or type name)"),
        KeywordCategory::Reserved => ("R", "reserved"),
    };
    let label = if is_bare_label { "can be bare label" } else { "requires AS" };
    vec![
        Datum::text(word),
        Datum::text(code),
        Datum::Bool(is_bare_label),
        Datum::text(about),
        Datum::text(label),
    ]
}

pub(super) static ROWS: &[SetReturningFunction] = &[SetReturningFunction {
    function: function!("pg_get_keywords", [] -> RECORD, |_, _| Ok(Box::new(keywords().map(keyword_row).map(Ok)))),
    columns: &[
        ("word", SqlType::TEXT),
        ("catcode", SqlType::CHAR),
        ("barelabel", SqlType::BOOL),
        ("catdesc", SqlType::TEXT),
        ("baredesc", SqlType::TEXT),
    ],
}];
