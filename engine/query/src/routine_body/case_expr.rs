//! Converts a PL/pgSQL block that consists only of IF and RETURN into a CASE expression. Such a function can then be evaluated
//! where no statement can run, as in an index expression.

use std::fmt::Write;

use sextant_parser::plpgsql::{Block, Statement, StatementKind as K};
use sextant_values::SqlType;

use crate::bind::is_polymorphic;

/// Returns the text of a query that computes the block's return value as type `result`, or `None` if the block uses more than IF
/// and RETURN.
pub(super) fn as_query(block: &Block, result: SqlType) -> Option<String> {
    // Cast each branch separately, so that the values do not pass through a common type.
    let cast = match SqlType::from_oid(result.oid).filter(|ty| !is_polymorphic(*ty)) {
        Some(ty) => format!("::pg_catalog.\"{}\"", ty.catalog_name()),
        None => String::new(),
    };
    let is_plain = block.declarations.is_empty() && block.handlers.is_empty() && block.label.is_none();
    Some(format!("SELECT {}", returned(&block.body, &cast).filter(|_| is_plain)?))
}

/// Returns an expression for the value that the statements return, if every path ends in a RETURN.
fn returned(mut statements: &[Statement], cast: &str) -> Option<String> {
    let mut whens = String::new();
    // An expression's text may end in a comment, so a newline precedes each closing parenthesis.
    let last = loop {
        let (first, rest) = statements.split_first()?;
        match &first.kind {
            K::Return(Some(value)) => break format!("({}\n){cast}", value.text),
            K::If { branches, otherwise } => {
                for (condition, body) in branches {
                    write!(whens, " WHEN ({}\n) THEN {}", condition.text, returned(body, cast)?).ok()?;
                }
                statements = if otherwise.is_empty() { rest } else { otherwise };
            }
            _ => return None,
        }
    };
    Some(if whens.is_empty() { last } else { format!("CASE{whens} ELSE {last} END") })
}
