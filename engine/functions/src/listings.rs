//! Functions that list what is built into the server, for client tools: keywords, and the references
//! between the catalogs.

use sextant_parser::{KeywordCategory, keywords};
use sextant_values::functions::{CallContext, SetReturningFunction};
use sextant_values::{Array, Datum, SqlResult, SqlType, function};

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

/// Returns the rows of `pg_get_catalog_foreign_keys`, whose columns are the words of each line of the list.
fn catalog_foreign_keys(cx: &CallContext<'_>) -> Vec<SqlResult<Vec<Datum>>> {
    let value = |(n, word): (usize, &str)| match n {
        0 | 2 => cx
            .formatting
            .catalog
            .object_named(SqlType::REGCLASS, &format!("pg_catalog.{word}"))
            .map(Datum::Oid),
        1 | 3 => {
            Ok(Datum::array(Array::from_items(SqlType::TEXT, word.split(',').map(Datum::text).collect())))
        }
        _ => Ok(Datum::Bool(word == "t")),
    };
    include_str!("catalog_foreign_keys.txt")
        .lines()
        .map(|line| line.split(' ').enumerate().map(value).collect())
        .collect()
}

pub(super) static ROWS: &[SetReturningFunction] = &[
    SetReturningFunction {
        function: function!("pg_get_keywords", [] -> RECORD, |_, _| {
            Ok(Box::new(keywords().map(keyword_row).map(Ok)))
        }),
        columns: &[
            ("word", SqlType::TEXT),
            ("catcode", SqlType::CHAR),
            ("barelabel", SqlType::BOOL),
            ("catdesc", SqlType::TEXT),
            ("baredesc", SqlType::TEXT),
        ],
    },
    SetReturningFunction {
        function: function!(stable "pg_get_catalog_foreign_keys", [] -> RECORD, |cx, _| {
            Ok(Box::new(catalog_foreign_keys(cx).into_iter()))
        }),
        columns: &[
            ("fktable", SqlType::REGCLASS),
            ("fkcols", SqlType::TEXT_ARRAY),
            ("pktable", SqlType::REGCLASS),
            ("pkcols", SqlType::TEXT_ARRAY),
            ("is_array", SqlType::BOOL),
            ("is_opt", SqlType::BOOL),
        ],
    },
];
