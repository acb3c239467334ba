//! Converts the body of a function to a query that the binder can inline. A PL/pgSQL block that consists only of IF and RETURN
//! becomes a CASE expression. Such a function can then be evaluated where no statement can run, as in an index expression.

use std::fmt::Write;

use sextant_catalog::{Language, RoutineInfo};
use sextant_parser::ast;
use sextant_parser::plpgsql::{Block, Statement, StatementKind as K};
use sextant_values::SqlType;
use sextant_values::functions::Volatility;

use super::is_polymorphic;
use crate::routine_body::{BodyKind, parsed_body};
use crate::statement::ParsedStatement;

/// Returns a function's body as a single query, if it is one SQL query or an immutable PL/pgSQL block of only IF and RETURN.
pub(super) fn body_as_query(routine: &RoutineInfo) -> Option<ast::Query> {
    match &parsed_body(routine).ok()?.kind {
        BodyKind::Sql(_) if routine.language != Language::Sql => None,
        BodyKind::Sql(statements) => match &statements[..] {
            [ParsedStatement { tree: Some(tree), .. }] => match &**tree {
                ast::Statement::Query(query) => Some((**query).clone()),
                _ => None,
            },
            _ => None,
        },
        BodyKind::Block(_) if routine.volatility != Volatility::Immutable => None,
        BodyKind::Block(function) => {
            // Do not inline a recursive function, because its body would be expanded repeatedly.
            let own_call = format!("{}(", routine.name);
            let text = block_as_query(&function.block, routine.result.ty)
                .filter(|text| !text.contains(&own_call))?;
            sextant_parser::parse_query(&text).ok()
        }
    }
}

/// Returns the text of a query that computes the block's return value as type `result`, or `None` if the block uses more than IF
/// and RETURN.
fn block_as_query(block: &Block, result: SqlType) -> Option<String> {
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
