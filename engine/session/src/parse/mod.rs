//! Parses SQL text into statements. [`sextant_parser`] builds the syntax trees, and this module extracts what the session needs to
//! know about them.
//!
//! | module | job |
//! | --- | --- |
//! | `kind` | classifies statements |
//! | `column_names` | the names of output columns that have no alias |
//! | `copy` | the options of COPY |
//! | `nested_execute` | EXECUTE nested in another statement |
//! | `passwords` | masks the passwords in SQL text |
//! | `relative_times` | literals such as `'now'` |
//! | `reserved_names` | the names that only stored definitions may use |
//! | `tag` | command tags |
//! | `vacuum` | the options of VACUUM and ANALYZE |

mod column_names;
mod copy;
pub mod explain;
mod kind;
mod nested_execute;
mod passwords;
mod relative_times;
mod reserved_names;
mod settings_update;
pub mod tag;
mod vacuum;

use std::sync::Arc;

pub use column_names::{bound_column_name, implied_column_name, output_name};
pub use copy::select_from_table;
pub use kind::{boolean_option, setting_value, spelled_lock};
pub(crate) use passwords::without_connection_string;
pub use passwords::without_passwords;
pub use relative_times::may_have_relative_time;
pub use reserved_names::refuse_reserved_names;
use sextant_parser::{SyntaxError, ast};
use sextant_values::{SqlError, SqlResult};

use crate::statement::ParsedStatement;

/// Converts a byte offset to a 1-based character position.
pub fn char_position(source: &str, at: usize) -> Option<usize> {
    source.get(..at).map(|before| before.chars().count() + 1)
}

/// Parses a query string into its statements, in order. An empty string has none. As in PostgreSQL, an error in any statement
/// rejects the whole string.
pub fn parse(sql: &str) -> SqlResult<Vec<ParsedStatement>> {
    sextant_resources::interruptible(|| refuse_reserved_names(sql, false))??;
    parse_generated(sql)
}

/// Like [`parse`], for text that the engine wrote, which may refer to objects by OID.
pub fn parse_generated(sql: &str) -> SqlResult<Vec<ParsedStatement>> {
    sextant_resources::interruptible(|| classify_all(sql, sextant_parser::parse(sql)))?
}

/// Like [`parse`], but treats backslashes in ordinary strings as escapes, for `standard_conforming_strings = off`.
///
/// # Errors
/// As [`parse`].
pub fn parse_with_backslashes(sql: &str) -> SqlResult<Vec<ParsedStatement>> {
    sextant_resources::interruptible(|| {
        refuse_reserved_names(sql, true)?;
        classify_all(sql, sextant_parser::parse_with_backslashes(sql))
    })?
}

fn classify_all(
    sql: &str,
    parsed: Result<Vec<sextant_parser::SpannedStatement>, SyntaxError>,
) -> SqlResult<Vec<ParsedStatement>> {
    let parsed = parsed.map_err(|error| refused(sql, error))?;
    let source: Arc<str> = sql.into();
    let one = |one: sextant_parser::SpannedStatement| {
        let is_all = one.text.len() == source.len();
        let text = if is_all { source.clone() } else { source[one.text.clone()].into() };
        statement(&source, text, one.statement)
    };
    parsed.into_iter().map(one).collect()
}

/// Builds a parsed statement from a generated tree. Its text is only shown, and never parsed.
///
/// # Errors
/// As [`parse`], for a statement that is not supported.
pub fn from_tree(tree: ast::Statement) -> SqlResult<ParsedStatement> {
    let text: Arc<str> = tree.to_string().into();
    statement(&text, text.clone(), tree)
}

/// Builds a parsed statement from a tree whose positions refer to `source`.
fn statement(source: &Arc<str>, text: Arc<str>, statement: ast::Statement) -> SqlResult<ParsedStatement> {
    let text = without_connection_string(&statement).map_or(text, Arc::from);
    let (kind, tree) = kind::of(source, statement)?;
    let tree = tree.map(Arc::new);
    Ok(ParsedStatement {
        text,
        kind,
        tree,
        source: source.clone(),
        returns_row_ids: false,
        variables: None,
        rule_expansion: None,
    })
}

fn refused(sql: &str, error: SyntaxError) -> SqlError {
    let refused = SqlError::new(error.code.sqlstate(), error.message);
    let refused = match error.at.and_then(|at| char_position(sql, at)) {
        Some(position) => refused.position(position),
        None => refused,
    };
    match error.hint {
        Some(hint) => refused.hint(hint),
        None => refused,
    }
}

#[cfg(test)]
mod tests;
