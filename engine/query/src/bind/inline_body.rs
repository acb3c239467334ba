//! Converts the body of a function to a query that the binder can inline. A PL/pgSQL block that consists only of IF and RETURN
//! becomes a CASE expression. Such a function can then be evaluated where no statement can run, as in an index expression.

use std::fmt::Write;
use std::sync::Arc;

use sextant_catalog::{Language, NameResolver, RoutineInfo};
use sextant_expr::Callee;
use sextant_parser::ast;
use sextant_parser::plpgsql::{Block, Statement, StatementKind as K};
use sextant_session::routine_body::{BodyKind, parsed_body};
use sextant_session::{ParsedStatement, Variables, is_polymorphic};
use sextant_values::SqlType;
use sextant_values::functions::Volatility;

use super::Binder;
use super::routine::INLINED_CALLS_MAX;

/// The maximum nesting depth of functions whose tables are locked with the calling statement.
const LOCKED_BODIES_DEPTH_MAX: usize = 4;

impl Binder<'_> {
    /// Locks the tables of a SQL function together with the statement's own, if PostgreSQL would try to inline the function. Such a
    /// function reads with the statement's snapshot, in which a table that is rewritten during a later lock wait would be empty.
    pub(super) fn lock_tables_of_body(&mut self, callee: &Callee) {
        let routine = &callee.routine;
        let is_inlined = routine.language == Language::Sql
            && callee.inlined_body.is_none()
            && routine.volatility != Volatility::Volatile
            && !(routine.gives_rows && routine.strict || routine.definer)
            && routine.settings.is_empty();
        if !is_inlined
            || self.describe_only
            || self.direct >= LOCKED_BODIES_DEPTH_MAX
            || self.inlined_calls > 2 * INLINED_CALLS_MAX
        {
            return;
        }
        let (Some(db), Some(query)) = (self.db, body_as_query(routine)) else { return };
        let Ok(mut inner) = Binder::new(db, self.ctx, self.catalog_snapshot.clone(), &[]) else { return };
        let names = NameResolver::new(Some(&self.catalog_snapshot), &[]);
        inner.variables = Some(Arc::new(Variables::from_arguments(routine, &callee.arg_types, &names)));
        (inner.direct, inner.inlined_calls) = (self.direct + 1, self.inlined_calls);
        // An error in the body is raised when the function runs.
        let _ = inner.bind_query(&query);
        self.inlined_calls = inner.inlined_calls;
        self.function_table_locks.extend(inner.table_locks.into_iter().chain(inner.function_table_locks));
    }
}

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
            let text = block_as_query(&function.block, routine.result.ty)?;
            sextant_session::parse::refuse_reserved_names(&text, false).ok()?;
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
