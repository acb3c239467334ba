//! Parses routine bodies, once per definition, and caches the result with the definition.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_catalog::{Language, RoutineBody, RoutineInfo};
use sextant_parser::plpgsql;
use sextant_values::{SqlError, SqlResult};

use crate::ParsedStatement;
use crate::parse::parse;

/// The parsed body of a routine.
pub struct ParsedBody {
    /// A unique ID, under which the plans of the body's statements are cached.
    pub number: u64,
    pub kind: BodyKind,
    /// Whether the body may end a transaction, because its text contains COMMIT, ROLLBACK or CALL.
    pub may_end_transaction: bool,
}

pub enum BodyKind {
    Sql(Vec<ParsedStatement>),
    Block(plpgsql::Function),
}

static NEXT_BODY_NUMBER: AtomicU64 = AtomicU64::new(0);

impl ParsedBody {
    fn new(kind: BodyKind, may_end: bool) -> Arc<ParsedBody> {
        Arc::new(ParsedBody {
            number: NEXT_BODY_NUMBER.fetch_add(1, Ordering::Relaxed),
            kind,
            may_end_transaction: may_end,
        })
    }
}

/// Returns the parsed body of a routine, parsing it on first use.
pub fn parsed_body(routine: &RoutineInfo) -> SqlResult<Arc<ParsedBody>> {
    routine.program.get_or_init(|| parse_body(routine)).clone()
}

pub fn parse_body(routine: &RoutineInfo) -> SqlResult<Arc<ParsedBody>> {
    match (&routine.body, routine.language) {
        (RoutineBody::Aggregate(_) | RoutineBody::Rule(_), _) => {
            let what = routine.kind_name();
            Err(SqlError::internal(format!("{what} \"{}\" was called as a function", routine.name)))
        }
        (RoutineBody::Operator(of), _) => {
            parse(&format!("SELECT {}", of.call)).map(|all| ParsedBody::new(BodyKind::Sql(all), false))
        }
        (RoutineBody::Cast(of), _) => {
            let call = of.call.as_deref().unwrap_or("$1");
            parse(&format!("SELECT {call}")).map(|all| ParsedBody::new(BodyKind::Sql(all), false))
        }
        (RoutineBody::Text(text), Language::PlPgSql) => parse_plpgsql_block(text),
        (RoutineBody::Text(text), Language::Sql) => {
            parse(text).map(|all| ParsedBody::new(BodyKind::Sql(all), false))
        }
        (RoutineBody::Statements(texts, _), _) => {
            let one = |text: &String| Ok(parse(text)?.into_iter().next());
            let all = texts.iter().filter_map(|text| one(text).transpose()).collect::<SqlResult<_>>()?;
            Ok(ParsedBody::new(BodyKind::Sql(all), false))
        }
    }
}

pub fn parse_plpgsql_block(text: &str) -> SqlResult<Arc<ParsedBody>> {
    // Omit the error position, because it refers to the body and not to the client's statement.
    let refused = |error: sextant_parser::SyntaxError| SqlError::new(error.code.sqlstate(), error.message);
    let lower = text.to_ascii_lowercase();
    let may_end = ["commit", "rollback", "call"].iter().any(|word| lower.contains(word));
    plpgsql::parse(text).map(|function| ParsedBody::new(BodyKind::Block(function), may_end)).map_err(refused)
}
