//! Converts SQL text to and from the format stored in catalog rows.
//!
//! | format | written | read by |
//! | --- | --- | --- |
//! | 1 | by version 0.1.0, in a dialect with different operator precedence and fewer reserved words | `format1` |
//! | 2 | by all later versions, as [`sextant_parser`] renders trees, and marked by a trailing space | [`sextant_parser`] |
//!
//! Engines that know only format 1 ignore the trailing space. During a rolling upgrade, such an engine may read what a newer one
//! wrote, so format 2 adds parentheses wherever the dialects differ and means the same to both.
//!
//! In memory, all text is in format 2 without the trailing space. A row keeps its stored text until the row is changed for another
//! reason.

use sextant_parser::ast::Query;
use sextant_values::SqlResult;

use super::format1;

/// Converts an expression's text to the form stored in a catalog row.
pub fn to_stored(text: &str) -> String {
    format!("{text} ")
}

/// Converts an expression from a catalog row to format 2. Text that cannot be parsed is returned unchanged, and raises an error
/// when it is used.
pub fn from_stored(stored: &str) -> String {
    match stored.strip_suffix(' ') {
        Some(text) => text.to_owned(),
        None => format1::expression(stored).map_or_else(|| stored.to_owned(), |expr| expr.to_string()),
    }
}

/// Parses a view's query from a catalog row.
pub(crate) fn query_from_stored(stored: &str) -> SqlResult<Query> {
    match stored.strip_suffix(' ') {
        Some(text) => super::parse_stored_query(text),
        None => format1::query(stored).map_or_else(|| super::parse_stored_query(stored), Ok),
    }
}

/// Converts a list of expressions to the form in which a catalog column such as `indexprs` holds it.
pub fn list_to_stored(texts: &[String]) -> String {
    serde_json::Value::from_iter(texts.iter().map(|text| to_stored(text))).to_string()
}

/// Converts a catalog column that holds one expression or a list of them.
pub fn list_from_stored(stored: &str) -> Vec<String> {
    let texts = serde_json::from_str(stored).unwrap_or_else(|_| vec![stored.to_owned()]);
    texts.iter().map(|text| from_stored(text)).collect()
}
