//! Text to statements: [`sextant_parser`] reads trees, and what the session must know of them is told from them.
//!
//! | module | job |
//! | --- | --- |
//! | `kind` | what a statement is |
//! | `copy` | COPY's options |
//! | `executed` | EXECUTE within another statement |
//! | `tag` | what PostgreSQL calls a statement |

mod copy;
mod executed;
pub mod explain;
mod kind;
pub mod tag;

use std::sync::Arc;

pub use copy::all_rows;
pub use executed::ExecutedWithin;
pub use kind::{boolean, setting_value};
use sextant_parser::{SyntaxError, ast};
use sextant_values::{SqlError, SqlResult};

use crate::bind::position;
use crate::statement::ParsedStatement;

/// Parses a query string: its statements in order, none when it is empty. An error in any of them refuses all, as
/// PostgreSQL does.
pub fn parse(sql: &str) -> SqlResult<Vec<ParsedStatement>> {
    told(sql, sextant_parser::parse(sql))
}

/// The same where plain strings have escapes: `standard_conforming_strings` is off.
///
/// # Errors
/// As [`parse`].
pub fn parse_with_backslashes(sql: &str) -> SqlResult<Vec<ParsedStatement>> {
    told(sql, sextant_parser::parse_with_backslashes(sql))
}

fn told(
    sql: &str,
    parsed: Result<Vec<sextant_parser::Parsed>, SyntaxError>,
) -> SqlResult<Vec<ParsedStatement>> {
    let parsed = parsed.map_err(|error| refused(sql, error))?;
    let source: Arc<str> = sql.into();
    let one = |one: sextant_parser::Parsed| {
        let is_all = one.text.len() == source.len();
        let text = if is_all { source.clone() } else { source[one.text.clone()].into() };
        statement(&source, text, one.statement)
    };
    parsed.into_iter().map(one).collect()
}

/// A statement whose places refer to `source`.
fn statement(source: &Arc<str>, text: Arc<str>, statement: ast::Statement) -> SqlResult<ParsedStatement> {
    let (kind, tree) = kind::of(source, statement)?;
    let tree = tree.map(Arc::new);
    Ok(ParsedStatement {
        text,
        kind,
        tree,
        source: source.clone(),
        with_places: false,
        variables: None,
        fired: None,
    })
}

fn refused(sql: &str, error: SyntaxError) -> SqlError {
    let refused = SqlError::new(error.code.sqlstate(), error.message);
    let refused = match error.at.and_then(|at| position(sql, at)) {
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
