//! From and to the catalog's rows.
//!
//! | format | written | read by |
//! | --- | --- | --- |
//! | 1 | by version 0.1.0, in a dialect with other precedences and names that need no quotes | `format1` |
//! | 2 | by every later one, as [`sextant_parser`] renders trees; a blank at the end says so | [`sextant_parser`] |
//!
//! Engines that know format 1 alone do not see the blank. While a cluster is upgraded one of them may open what a newer one wrote,
//! so texts of format 2 have parentheses where the dialects differ, and mean the same to both.
//!
//! In memory every text is of format 2, without the blank. A row keeps its text until something else of it changes.

use sextant_parser::ast::Query;
use sextant_values::SqlResult;

use super::format1;

/// An expression as a row has it.
pub fn to_stored(text: &str) -> String {
    format!("{text} ")
}

/// What an expression in a row says. One that cannot be read stays as it is, and gives the error where it is needed.
pub fn from_stored(stored: &str) -> String {
    match stored.strip_suffix(' ') {
        Some(text) => text.to_owned(),
        None => format1::expression(stored).map_or_else(|| stored.to_owned(), |expr| expr.to_string()),
    }
}

/// The query of a view in a row.
pub(crate) fn query_from_stored(stored: &str) -> SqlResult<Query> {
    match stored.strip_suffix(' ') {
        Some(text) => super::query(text),
        None => format1::query(stored).map_or_else(|| super::query(stored), Ok),
    }
}
