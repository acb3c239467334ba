//! Blocks of PL/pgSQL that only choose a value, as the expression that they come to. So they can be computed where no statement can run:
//! in an index.

use std::fmt::Write;

use sextant_parser::plpgsql::{Block, Statement, StatementKind as K};
use sextant_values::SqlType;

use crate::bind::is_polymorphic;

/// The text of a query that gives what the block returns as a `result`; `None` where it takes more than IF and RETURN.
pub(super) fn as_query(block: &Block, result: SqlType) -> Option<String> {
    // Each value by itself, not by way of a type that all of them have in common.
    let cast = match SqlType::from_oid(result.oid).filter(|ty| !is_polymorphic(*ty)) {
        Some(ty) => format!("::pg_catalog.\"{}\"", ty.catalog_name()),
        None => String::new(),
    };
    let is_plain = block.declarations.is_empty() && block.handlers.is_empty() && block.label.is_none();
    Some(format!("SELECT {}", returned(&block.body, &cast).filter(|_| is_plain)?))
}

/// What statements return, if each way through them ends with a RETURN.
fn returned(mut statements: &[Statement], cast: &str) -> Option<String> {
    let mut whens = String::new();
    // A piece may end with a comment.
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
