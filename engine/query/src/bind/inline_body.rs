//! The bodies of SQL functions that the binder reads together with the calling statement.

use std::sync::Arc;

use sextant_catalog::{Language, NameResolver, RoutineInfo};
use sextant_expr::Callee;
use sextant_parser::ast;
use sextant_session::routine_body::{BodyKind, parsed_body_for};
use sextant_session::{ParsedStatement, SessionContext, Variables};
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
        let (Some(db), Some(query)) = (self.db, body_as_query(routine, self.ctx)) else { return };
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

/// Returns a function's body as a single query, if it is one SQL query.
pub(super) fn body_as_query(routine: &RoutineInfo, ctx: &SessionContext) -> Option<ast::Query> {
    match &parsed_body_for(routine, ctx).ok()?.kind {
        BodyKind::Sql(_) if routine.language != Language::Sql => None,
        BodyKind::Sql(statements) => match &statements[..] {
            [ParsedStatement { tree: Some(tree), .. }] => match &**tree {
                ast::Statement::Query(query) => Some((**query).clone()),
                _ => None,
            },
            _ => None,
        },
        BodyKind::Block(_) => None,
    }
}
