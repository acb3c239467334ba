//! Builds the executable plan for each kind of statement.

use std::time::Instant;

use sextant_catalog::{CatalogSnapshot, Language, ObjectAddress, PrivilegeSet};
use sextant_executor::explain::ExplainSections;
use sextant_executor::explain::{Explain, ExplainTarget};
use sextant_executor::subquery::InitPlans;
use sextant_executor::{InsteadOfPlan, ModifyTable};
use sextant_expr::RoutineCall;
use sextant_parser::ast;
use sextant_planner::{Plan, ReachableScans};
use sextant_query::bind::{Binder, BoundInsteadOfDml};
use sextant_session::parse::explain::ExplainOptions;
use sextant_session::session::debug_switches::RewriteMode;
use sextant_session::{Column, SessionContext};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::rule_steps::RuleSteps;
use crate::ddl::CatalogUpdate;
use crate::routines::DoBlock;

/// The work that executing a prepared statement performs.
pub(super) enum Task {
    Query(Plan),
    Change(Box<ModifyTable>),
    Instead(Box<InsteadOfPlan>),
    /// A data-modifying statement that rules have rewritten into several.
    Rules(RuleSteps),
    Explain(Box<(Explain, sextant_executor::explain::ExplainSections)>),
    Call(RoutineCall),
    Do(DoBlock),
    Ddl,
    Lock,
    /// FETCH or MOVE inside a routine.
    Fetch,
}

impl Task {
    pub(super) fn reachable_scans<'p>(&self, before: &'p InitPlans) -> ReachableScans<'p> {
        let mut scans = before.reachable_scans();
        match self {
            Task::Query(plan) => scans.add_plan(plan),
            Task::Change(change) => change.add_scans(&mut scans),
            Task::Instead(change) => change.add_scans(&mut scans),
            Task::Explain(explain) => match &explain.0.target {
                ExplainTarget::Query(plan) => scans.add_plan(plan),
                ExplainTarget::Change(change) => change.add_scans(&mut scans),
            },
            Task::Call(call) => scans.add_exprs(&call.args),
            // These prepare their queries separately.
            Task::Rules(_) | Task::Do(_) | Task::Ddl | Task::Lock | Task::Fetch => {
                return ReachableScans::new(&[]);
            }
        }
        scans
    }
}

/// Builds the task for a change to a view that INSTEAD OF triggers carry out.
fn instead(mut bound: BoundInsteadOfDml, rewrites: RewriteMode) -> (Task, Vec<Column>) {
    let columns = std::mem::take(&mut bound.returning.columns);
    (Task::Instead(Box::new(InsteadOfPlan::new(bound, rewrites))), columns)
}

/// Binds and plans a statement. Returns the task and the result columns.
pub(super) fn task(binder: &mut Binder<'_>, tree: &ast::Statement) -> SqlResult<(Task, Vec<Column>)> {
    let rewrites = binder.ctx.execution_paths().rewrites;
    Ok(match tree {
        ast::Statement::Query(query) => {
            let bound = binder.bind_client_query(query)?;
            (Task::Query(sextant_planner::plan(bound.rel, rewrites)), bound.columns)
        }
        ast::Statement::Insert(insert) => {
            if let Some(bound) = binder.bind_instead_of_insert(insert)? {
                return Ok(instead(bound, rewrites));
            }
            let mut bound = binder.bind_insert(insert)?;
            let columns = std::mem::take(&mut bound.returning.columns);
            (Task::Change(Box::new(ModifyTable::plan_insert(bound, rewrites))), columns)
        }
        ast::Statement::Update(update) => {
            if let Some(update) = CatalogUpdate::of(update)
                && binder.catalog_snapshot.is_superuser(binder.ctx.role())
            {
                // Bind the query only to infer its parameter types.
                binder.bind_query(&update.query)?;
                return Ok((Task::Ddl, Vec::new()));
            }
            if let Some(bound) = binder.bind_instead_of_update(update)? {
                return Ok(instead(bound, rewrites));
            }
            let mut bound = binder.bind_update(update)?;
            let columns = std::mem::take(&mut bound.returning.columns);
            (Task::Change(Box::new(ModifyTable::plan_update(bound, rewrites))), columns)
        }
        ast::Statement::Delete(delete) => {
            if let Some(bound) = binder.bind_instead_of_delete(delete)? {
                return Ok(instead(bound, rewrites));
            }
            let mut bound = binder.bind_delete(delete)?;
            let columns = std::mem::take(&mut bound.returning.columns);
            (Task::Change(Box::new(ModifyTable::plan_delete(bound, rewrites))), columns)
        }
        ast::Statement::Merge(merge) => {
            let mut bound = binder.bind_merge(merge)?;
            let columns = std::mem::take(&mut bound.returning.columns);
            (Task::Change(Box::new(ModifyTable::plan_merge(bound, rewrites))), columns)
        }
        ast::Statement::Explain(explain) => {
            let (options, further) =
                ExplainOptions::parse_all(&explain.options, binder.catalog_snapshot.postgres_version())?;
            let (began, bytes_before) = (Instant::now(), sextant_resources::thread_heap_bytes());
            let declared = binder.param_types.len();
            if further.generic_plan {
                binder.parameter_values = &[];
            }
            let (task, columns) = task(binder, &explain.statement)?;
            if further.generic_plan {
                binder.param_types.truncate(declared);
            }
            let bytes =
                sextant_resources::thread_heap_bytes().wrapping_sub(bytes_before).max(0).unsigned_abs();
            let types = || columns.iter().map(|column| column.ty).collect();
            let sections = ExplainSections::new(
                further.memory.then_some(bytes),
                further.serializes_binary.map(|binary| (binary, types())),
            );
            let explained = match task {
                Task::Query(plan) => ExplainTarget::Query(plan),
                Task::Change(change) => ExplainTarget::Change(change),
                _ => return Err(SqlError::unsupported("EXPLAIN of this statement")),
            };
            let column = options.result_column();
            binder.result_domains.clear();
            let explain = Explain { target: explained, options, planning_time: began.elapsed() };
            (Task::Explain(Box::new((explain, sections))), vec![column])
        }
        ast::Statement::LockTable(_) => (Task::Lock, Vec::new()),
        ast::Statement::Call(call) => {
            let call = binder.bind_procedure_call(call)?;
            let columns = call
                .callee
                .result_shape
                .iter()
                .flat_map(|shape| shape.fields.iter())
                .map(|field| Column::new(&*field.name, field.ty));
            let columns = columns.collect();
            (Task::Call(call), columns)
        }
        ast::Statement::Do(block) => {
            let language = block.language.as_deref().unwrap_or("plpgsql");
            match Language::from_name(language) {
                Some(Language::PlPgSql) => {
                    check_language_usage(&binder.catalog_snapshot, binder.ctx, Language::PlPgSql)?;
                    let text = binder.ctx.with_conforming_strings(block.body.clone());
                    (Task::Do(DoBlock::parse(&text, binder.source_text())?), Vec::new())
                }
                Some(_) => {
                    let message = format!("language \"{language}\" does not support inline code execution");
                    return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
                }
                None => return Err(undefined_language(language)),
            }
        }
        ast::Statement::CreateTableAs(create) => {
            // Bind the query only to infer its parameter types.
            if let (ast::CreateTableSource::Query(query, _), false) =
                (&create.source, create.materialized_view)
            {
                binder.bind_query(query)?;
            }
            (Task::Ddl, Vec::new())
        }
        _ => (Task::Ddl, Vec::new()),
    })
}

/// Returns error 42704 for a language that does not exist.
pub(crate) fn undefined_language(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("language \"{name}\" does not exist"))
}

/// Fails with 42501 without the USAGE privilege on a language.
pub(crate) fn check_language_usage(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    language: Language,
) -> SqlResult<()> {
    let on = ObjectAddress::Language(language.oid());
    if view.privileges_on(ctx.role(), on).contains(PrivilegeSet::USAGE) {
        Ok(())
    } else {
        Err(view.permission_denied(on))
    }
}
