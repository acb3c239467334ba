//! Raises the cluster's level before a definition is stored that an engine of release 0.3.0 cannot use: a
//! column that is a nested array, or a key whose function does not reduce to one expression.

use sextant_catalog::{CatalogSnapshot, IndexColumn, IndexExpr, Language, Relation, RoutineInfo, TypeKind};
use sextant_expr::immutable::index_expr_tree;
use sextant_expr::{Callee, Expr, aggregates};
use sextant_parser::ast::{self, ExprKind};
use sextant_parser::plpgsql::{SqlFragment, Statement, StatementKind};
use sextant_parser::{Node, parse_query, walk_query};
use sextant_redo::FeatureLevel;
use sextant_session::routine_body::{BodyKind, parsed_body};
use sextant_values::{SqlResult, oids};

use super::Ddl;

/// The depth to which release 0.3.0 follows the calls in a key.
const OLD_CALL_DEPTH_MAX: usize = 12;

impl Ddl<'_> {
    /// Raises the level if the transaction's catalog changes from index `first` on need it.
    pub(super) async fn adopt_level_of_changes(
        &mut self,
        first: usize,
        before: &CatalogSnapshot,
    ) -> SqlResult<()> {
        let Some(others) = self.db.catalog.replication.get().cloned() else { return Ok(()) };
        let view = self.view();
        let changed = self.db.catalog.changed_oids(self.txn, first, before);
        let is_new = |test: fn(&CatalogSnapshot, u32) -> bool| {
            changed.iter().any(|oid| test(&view, *oid) && !test(before, *oid))
        };
        let what = if is_new(has_nested_array) {
            "store arrays of a domain over an array"
        } else if is_new(has_interpreted_key) {
            "have keys that call such a function"
        } else {
            return Ok(());
        };
        others.adopt_level(FeatureLevel::DISASTER_RECOVERY, what).await
    }
}

fn has_nested_array(view: &CatalogSnapshot, oid: u32) -> bool {
    let columns = match (view.relation(oid), view.type_info(oid).map(|info| &info.kind)) {
        (Some(relation), _) => relation.columns(),
        (_, Some(TypeKind::Composite(fields))) => &fields[..],
        _ => return false,
    };
    columns.iter().any(|column| column.ty.is_nested_array())
}

/// Whether a key of this table or index, or a key that calls this function, needs the level.
fn has_interpreted_key(view: &CatalogSnapshot, oid: u32) -> bool {
    let is_interpreted = |key: &IndexExpr| has_interpreted_call(view, index_expr_tree(key), &[]);
    match view.relation(oid) {
        Some(Relation::Index(index)) => {
            let mut keys = index.columns.iter().filter_map(IndexColumn::expression).chain(&index.predicate);
            keys.any(|key| is_interpreted(key))
        }
        Some(Relation::Table(table)) => table.index_expressions().any(|key| is_interpreted(key)),
        None if view.is_called_by_key(oid) => {
            let tables = view.relations().filter_map(|relation| view.table(relation.oid()));
            let mut keys = tables.flat_map(|table| table.index_expressions());
            keys.any(|key| key.routines().iter().any(|one| one.oid == oid) && is_interpreted(key))
        }
        _ => false,
    }
}

/// `callers` has the OIDs of the functions in whose bodies `expr` is.
fn has_interpreted_call(view: &CatalogSnapshot, expr: &Expr, callers: &[u32]) -> bool {
    expr.any_subexpr(&mut |part| {
        let Expr::Routine(call) = part else { return false };
        let (callee, oid) = (&call.callee, call.callee.routine.oid);
        callers.contains(&oid)
            || callers.len() >= OLD_CALL_DEPTH_MAX
            || is_interpreted_callee(view, callee)
            || callee
                .known_body()
                .is_some_and(|body| has_interpreted_call(view, body, &[callers, &[oid]].concat()))
    })
}

fn is_interpreted_callee(view: &CatalogSnapshot, callee: &Callee) -> bool {
    let routine = &callee.routine;
    // The summary of a body that is no expression, as with an aggregate, has the form of a conjunction.
    let is_summarized =
        matches!(callee.body_in_index, Some(Expr::And(_))) && callee.result_type.oid != oids::BOOL;
    is_summarized && routine.language == Language::Sql
        || callee.result_shape.is_some()
        || callee.arg_types.iter().any(|ty| ty.is_row())
        || routine.set_clauses().any(|(name, _)| name != "search_path")
        || is_procedural(view, routine)
}

/// Whether the form of a body shows that it is more than one expression.
fn is_procedural(view: &CatalogSnapshot, routine: &RoutineInfo) -> bool {
    if routine.is_builtin() || !matches!(routine.language, Language::Sql | Language::PlPgSql) {
        return false;
    }
    parsed_body(routine).is_ok_and(|body| match &body.kind {
        BodyKind::Block(function) => {
            let block = &function.block;
            block.label.is_some()
                || !block.declarations.is_empty()
                || !block.handlers.is_empty()
                || returns_by_branches(view, &block.body).is_none()
        }
        BodyKind::Sql(statements) => {
            statements.len() > 1
                || statements.iter().any(|one| match one.tree.as_deref() {
                    Some(ast::Statement::Query(query)) => reads_rows(view, query),
                    _ => false,
                })
        }
    })
}

/// Whether every path reaches RETURN, or `None` if one reaches more than IF or RETURN with expressions.
fn returns_by_branches(view: &CatalogSnapshot, statements: &[Statement]) -> Option<bool> {
    for statement in statements {
        let returns = match &statement.kind {
            StatementKind::Return(Some(value)) if is_expression(view, value) => true,
            StatementKind::If { branches, otherwise }
                if branches.iter().all(|(test, _)| is_expression(view, test)) =>
            {
                branches.iter().try_fold(returns_by_branches(view, otherwise)?, |all, (_, body)| {
                    Some(returns_by_branches(view, body)? && all)
                })?
            }
            _ => return None,
        };
        if returns {
            return Some(true);
        }
    }
    Some(false)
}

fn is_expression(view: &CatalogSnapshot, fragment: &SqlFragment) -> bool {
    parse_query(&format!("SELECT {}", fragment.text)).is_ok_and(|query| !reads_rows(view, &query))
}

/// Whether a query is more than a select list without subqueries, aggregates, windows and sets.
fn reads_rows(view: &CatalogSnapshot, query: &ast::Query) -> bool {
    let ast::QueryBody::Select(select) = &query.body else { return true };
    let mut needs_query = false;
    walk_query(&mut query.clone(), &mut |node| {
        let Node::Expr(expr) = node else { return };
        needs_query |= match &expr.kind {
            ExprKind::Subquery(_)
            | ExprKind::ArrayQuery(_)
            | ExprKind::Exists { .. }
            | ExprKind::InQuery { .. } => true,
            ExprKind::Call(call) => may_need_query(view, call),
            ExprKind::Quantified(of) => matches!(of.right, ast::QuantifiedOperand::Query(_)),
            _ => false,
        };
    });
    needs_query
        || query.with.is_some()
        || query.limit.is_some()
        || !query.order_by.is_empty()
        || **select != ast::Select { targets: select.targets.clone(), ..ast::Select::default() }
}

/// Whether any function that a call may mean is an aggregate, a window function or returns a set.
fn may_need_query(view: &CatalogSnapshot, call: &ast::FunctionCall) -> bool {
    let name = call.name.name();
    call.over.is_some()
        || !call.within_group.is_empty()
        || !aggregates::overloads(name).is_empty()
        || sextant_functions::is_set_returning(name)
        || view.routines_named(name).iter().any(|routine| routine.gives_rows || routine.aggregate().is_some())
}
