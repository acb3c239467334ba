//! Checks new PL/pgSQL code by compiling it, and tells the client where an error in a body is.

use std::sync::Arc;

use sextant_catalog::{Language, RoutineInfo};
use sextant_plpgsql::{CallTypes, ExtraCheck};
use sextant_query::bind::{Binder, body_text};
use sextant_session::Notice;
use sextant_session::routine_body::{ParsedBody, parse_plpgsql_block, parsed_body_for};
use sextant_values::{SqlError, SqlResult};

/// The parsed block of a DO statement.
pub(crate) struct DoBlock {
    pub(super) body: Arc<ParsedBody>,
    pub(super) text: String,
    /// The result of [`offset_of`] for the query string.
    pub(super) offset: Option<usize>,
}

impl DoBlock {
    pub(crate) fn parse(text: &str, source: &str) -> SqlResult<DoBlock> {
        let offset = offset_of(text, source);
        let body = parse_plpgsql_block(text).map_err(|error| in_statement(error, text, offset))?;
        Ok(DoBlock { body, text: text.to_owned(), offset })
    }
}

/// Returns the number of characters before a body in the query string `source`, if that spells it in the same
/// way.
fn offset_of(body: &str, source: &str) -> Option<usize> {
    source.find(body).map(|start| source[..start].chars().count())
}

/// Moves the position of an error from a body to the statement that contains it at `offset`.
pub(super) fn in_statement(error: SqlError, body: &str, offset: Option<usize>) -> SqlError {
    match error.position.zip(offset) {
        Some((position, offset)) => error.position(offset + position),
        None => error.in_internal_query(body),
    }
}

/// Describes an error in the body of a routine that is being called.
pub(super) fn compilation_error(error: SqlError, routine: &RoutineInfo) -> SqlError {
    let body = body_text(routine);
    let line =
        1 + body.chars().take(error.position.unwrap_or(0)).filter(|character| *character == '\n').count();
    let error = error.in_internal_query(body);
    match routine.language {
        Language::PlPgSql => error.with_context_line(format!(
            "compilation of PL/pgSQL function \"{}\" near line {line}",
            routine.name
        )),
        _ => error,
    }
}

/// Describes an error in a body that has compiled before. The catalog has changed, so no place in the text is
/// at fault.
pub(super) fn recompilation_error(error: SqlError, routine: &RoutineInfo) -> SqlError {
    error.without_position().with_context_line(format!("compilation of function \"{}\"", routine.name))
}

/// Checks the body of a routine that the statement `source` creates, and returns the warnings about it.
pub(crate) fn check_body(binder: &Binder<'_>, routine: &RoutineInfo, source: &str) -> SqlResult<Vec<Notice>> {
    let text = body_text(routine);
    let placed = |error: SqlError| match error.position {
        Some(_) => in_statement(error, text, offset_of(text, source)),
        None => compilation_error(error, routine),
    };
    let types = CallTypes {
        arguments: routine.inputs().map(|input| input.of.ty).collect(),
        columns: routine.result_columns(),
        ..CallTypes::returning(routine.result.ty)
    };
    let body = parsed_body_for(routine, binder.ctx).map_err(placed)?;
    let code =
        sextant_resources::interruptible(|| binder.compile_routine(Some(routine), (text, &body), &types))?;
    let check = ExtraCheck::read(binder.ctx, "shadowed_variables");
    let warnings = code.map_err(placed)?.shadowing_warnings.into_iter();
    warnings.filter_map(|warning| check.report(placed(warning.fields)).transpose()).collect()
}
