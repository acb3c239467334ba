//! Deparses SQL-standard function bodies, which are parsed when the function is created.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, NameResolver, RoutineBody, RoutineInfo, quote_if_needed, stored_expr,
};
use sextant_expr::EvalCx;
use sextant_functions::Style;
use sextant_parser::ast::{QueryBody, Statement};
use sextant_session::Variables;
use sextant_values::{SqlResult, SqlType};

use super::Deparser;
use crate::bind::Binder;

/// The names of a function and its arguments, for deparsing its body.
pub(super) struct Arguments {
    routine: String,
    names: Vec<Option<String>>,
}

impl Arguments {
    fn of(routine: &RoutineInfo) -> Arguments {
        let names = routine.inputs().map(|parameter| parameter.name.clone()).collect();
        Arguments { routine: routine.name.clone(), names }
    }
}

impl Deparser<'_> {
    /// Returns the printed name of a function argument, looked up by name or position. It is qualified with the function's name if
    /// any table is in scope.
    pub(super) fn argument(&self, names: &[String], place: Option<usize>) -> Option<String> {
        let of = self.arguments.as_ref()?;
        let name = match (names, place) {
            (_, Some(place)) => of.names.get(place)?.as_ref()?,
            ([.., name], None) => of.names.iter().flatten().find(|known| *known == name)?,
            _ => return None,
        };
        let is_near = self.levels.iter().any(|level| !level.entries.is_empty());
        Some(if is_near {
            format!("{}.{}", quote_if_needed(&of.routine), quote_if_needed(name))
        } else {
            quote_if_needed(name)
        })
    }
}

/// Returns a function's `RETURN` or `BEGIN ATOMIC` body, or `None` if the body is stored as a string.
pub(crate) fn body(
    cx: &EvalCx<'_>,
    state: &Arc<CatalogSnapshot>,
    routine: &RoutineInfo,
) -> SqlResult<Option<String>> {
    let RoutineBody::Statements(texts, is_return) = &routine.body else { return Ok(None) };
    let types: Vec<SqlType> = routine.inputs().map(|input| input.of.ty).collect();
    let variables =
        Arc::new(Variables::from_arguments(routine, &types, &NameResolver::new(Some(state), &[])));
    let mut text = String::new();
    for one in texts {
        let statement = stored_expr::parse_stored_statement(stored_expr::split_body_statement(one).0)?;
        let binder = Binder::new(cx.db()?, cx.ctx, state.clone(), &[])?;
        let notes = binder.notes_of_action(&statement, variables.clone());
        let mut deparser = Deparser::new(cx, state, notes, Style { pretty: false, wrap: 0 });
        deparser.arguments = Some(Arguments::of(routine));
        if let (true, Statement::Query(query)) = (is_return, &statement)
            && let QueryBody::Select(select) = &query.body
            && let [target] = &select.targets[..]
        {
            deparser.is_flat = true;
            let term = deparser.term(&target.value);
            deparser.write(&term, true);
            return Ok(Some(format!("RETURN {}", deparser.text)));
        }
        deparser.indent = 1;
        deparser.hides_names = true;
        deparser.action(&statement, Vec::new());
        text.push_str(&format!("{};\n", deparser.text));
    }
    Ok(Some(format!("BEGIN ATOMIC\n{text}END")))
}
