//! Bodies of routines: read once for each definition, and kept with it.

mod choice;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_catalog::{Body, Language, RoutineInfo};
use sextant_parser::ast::{Query, Statement};
use sextant_parser::plpgsql;
use sextant_values::functions::Volatility;
use sextant_values::{SqlError, SqlResult};

use crate::ParsedStatement;
use crate::parse::parse;

/// What it says.
pub struct Code {
    /// By which plans of its statements are known.
    pub number: u64,
    pub kind: Kind,
    /// It may end transactions, as far as its text shows.
    pub may_end: bool,
}

pub enum Kind {
    Sql(Vec<ParsedStatement>),
    Block(plpgsql::Function),
}

static NUMBERS: AtomicU64 = AtomicU64::new(0);

impl Code {
    fn new(kind: Kind, may_end: bool) -> Arc<Code> {
        Arc::new(Code { number: NUMBERS.fetch_add(1, Ordering::Relaxed), kind, may_end })
    }
}

/// Returns the parsed body of a routine. It is parsed once for each definition.
pub fn code_of(routine: &RoutineInfo) -> SqlResult<Arc<Code>> {
    routine.program.get_or_init(|| read(routine)).clone()
}

/// The query that a function is, if it is nothing else: one of SQL, or an immutable one that only chooses a value.
pub(crate) fn only_query(routine: &RoutineInfo) -> Option<Query> {
    match &code_of(routine).ok()?.kind {
        Kind::Sql(_) if routine.language != Language::Sql => None,
        Kind::Sql(statements) => match &statements[..] {
            [ParsedStatement { tree: Some(tree), .. }] => match &**tree {
                Statement::Query(query) => Some((**query).clone()),
                _ => None,
            },
            _ => None,
        },
        Kind::Block(_) if routine.volatility != Volatility::Immutable => None,
        Kind::Block(function) => {
            // One that calls itself would be written out again and again.
            let own_call = format!("{}(", routine.name);
            let text = choice::as_query(&function.block, routine.result.ty)
                .filter(|text| !text.contains(&own_call))?;
            sextant_parser::parse_query(&text).ok()
        }
    }
}

pub fn read(routine: &RoutineInfo) -> SqlResult<Arc<Code>> {
    match (&routine.body, routine.language) {
        (Body::Aggregate(_) | Body::Rule(_), _) => {
            let what = routine.word();
            Err(SqlError::internal(format!("{what} \"{}\" was called as a function", routine.name)))
        }
        (Body::Operator(of), _) => {
            parse(&format!("SELECT {}", of.call)).map(|all| Code::new(Kind::Sql(all), false))
        }
        (Body::Cast(of), _) => {
            let call = of.call.as_deref().unwrap_or("$1");
            parse(&format!("SELECT {call}")).map(|all| Code::new(Kind::Sql(all), false))
        }
        (Body::Text(text), Language::PlPgSql) => read_block(text),
        (Body::Text(text), Language::Sql) => parse(text).map(|all| Code::new(Kind::Sql(all), false)),
        (Body::Statements(texts, _), _) => {
            let one = |text: &String| Ok(parse(text)?.into_iter().next());
            let all = texts.iter().filter_map(|text| one(text).transpose()).collect::<SqlResult<_>>()?;
            Ok(Code::new(Kind::Sql(all), false))
        }
    }
}

pub fn read_block(text: &str) -> SqlResult<Arc<Code>> {
    // Its place is one in the body, which is not what the client counts by.
    let refused = |error: sextant_parser::SyntaxError| SqlError::new(error.code.sqlstate(), error.message);
    let lower = text.to_ascii_lowercase();
    let may_end = ["commit", "rollback", "call"].iter().any(|word| lower.contains(word));
    plpgsql::parse(text).map(|function| Code::new(Kind::Block(function), may_end)).map_err(refused)
}
