//! The bodies of SQL functions that the binder reads together with the calling statement.

use std::sync::Arc;

use sextant_catalog::{Language, NameResolver, ObjectAddress, PrivilegeSet, RoutineInfo};
use sextant_expr::Callee;
use sextant_parser::ast;
use sextant_session::routine_body::{BodyKind, parsed_body_for};
use sextant_session::{ParsedStatement, SessionContext, Variables};
use sextant_values::functions::Volatility;

use super::Binder;
use super::routine::INLINED_CALLS_MAX;

/// The maximum nesting depth of functions whose tables are locked with the calling statement.
const LOCKED_BODIES_DEPTH_MAX: usize = 4;

/// Whether a function's declaration allows its query to become part of the calling statement.
pub(super) fn has_inlinable_declaration(routine: &RoutineInfo) -> bool {
    routine.language == Language::Sql
        && routine.volatility != Volatility::Volatile
        && !(routine.gives_rows && routine.strict || routine.definer)
        && routine.settings.is_empty()
}

impl Binder<'_> {
    /// Whether a call may disappear from the bound statement. It stays in a definition, in a key, in a query of
    /// the past, whose policies are compared with the present ones, and where the role may not make it.
    pub(super) fn may_inline(&self, routine: &RoutineInfo) -> bool {
        let (view, on) = (&self.catalog_snapshot, ObjectAddress::Routine(routine.oid));
        self.inlines_functions
            && !self.describe_only
            && self.stored_depth == 0
            && !routine.is_builtin()
            && !self.ctx.computes_key()
            && view.present().is_none()
            && self.session.is_none_or(|role| view.privileges_on(role, on).contains(PrivilegeSet::EXECUTE))
    }

    /// Locks the tables of a SQL function together with the statement's own, if PostgreSQL would try to inline the function. Such a
    /// function reads with the statement's snapshot, in which a table that is rewritten during a later lock wait would be empty.
    pub(super) fn lock_tables_of_body(&mut self, callee: &Callee) {
        let routine = &callee.routine;
        if !has_inlinable_declaration(routine)
            || callee.inlined_body.is_some()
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
