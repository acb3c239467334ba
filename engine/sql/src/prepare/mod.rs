//! Binds and plans a parsed statement into a reusable prepared statement.
//!
//! | module | job |
//! | --- | --- |
//! | `task` | the plan for each kind of statement |
//! | `custom_plan` | plans for particular parameter values |
//! | `role_plans` | plans for other roles than the one that prepared the statement |
//! | `template`, `shared_plan` | one plan for statements that differ only in their literals |
//! | `auto_explain` | logging the plans of slow statements |
//! | `copy_to` | the query of COPY TO |
//! | `lock` | the locks taken before anything is read |
//! | `execution` | one execution of a prepared statement |
//! | `nested` | repeated statements of routines |
//! | `rule_steps` | statements rewritten by rules |
//! | `own_transaction` | statements that manage their own transactions |

pub(crate) mod auto_explain;
mod copy_to;
mod custom_plan;
mod execution;
mod lock;
mod nested;
mod own_transaction;
mod role_plans;
pub(crate) mod rule_steps;
mod shared_plan;
mod task;
mod template;

use std::borrow::Cow;
use std::sync::Arc;

pub use execution::{Execution, execute};
use lock::lock_for_planning;
pub(crate) use lock::lock_tables;
pub(crate) use nested::RowUse;
pub use own_transaction::{
    create_database, create_or_drop_database, rename_database, run_concurrent_index_ddl,
};
use sextant_catalog::{
    CatalogSnapshot, LookupRecorder, NameResolver, PlanValidity, RoutineInfo, is_temporary,
};
use sextant_executor::SubplanCache;
use sextant_executor::subquery::InitPlans;
use sextant_parser::ast;
use sextant_planner::{PartitionLocks, PartitionRecorder};
use sextant_query::bind::{AssignedConstants, Binder};
use sextant_resources::interruptible;
use sextant_resources::sync::LocalArc;
use sextant_session::database::statement_stats::StatementStatsEntry;
use sextant_session::session::debug_switches::RewriteMode;
use sextant_session::{
    Column, OpenDatabase, ParsedStatement, RowLocation, SessionContext, SessionInfo, StatementKind,
    ValueDomain, VariableUse, WriterNeed,
};
use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::types::ARRAY_TYPE_OID_OFFSET;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};
pub use shared_plan::{GeneralStatement, SharedPlan};
use task::Task;
pub(crate) use task::{check_language_usage, undefined_language};
pub use template::Template;

use self::custom_plan::CustomPlanHistory;
use self::role_plans::RolePlans;
use self::rule_steps::{RuleParameters, RuleSteps};

/// A planned statement that can be executed any number of times.
pub struct PreparedPlan {
    /// The types of the parameters `$1`, `$2` and so on.
    pub parameters: Vec<SqlType>,
    /// The OIDs of the parameter types that the client declared, and of the domains that were inferred.
    declared: Box<[u32]>,
    /// The result columns. Empty for statements that return no rows.
    pub columns: Vec<Column>,
    /// The domains of the result columns, as far as they are known.
    pub(crate) column_domains: Vec<ValueDomain>,
    /// The kind of statement.
    pub kind: StatementKind,
    task: Task,
    before: InitPlans,
    /// For a cursor query, the tables whose row IDs follow the result columns in each row. An entry of 0 stands for a column with
    /// the OID of the partition or child table that holds the preceding row.
    source_row_locations: Vec<u32>,
    /// The table locks to take before anything is read.
    tables: Vec<(u32, TableLock)>,
    /// The locks on partitions, which depend on the parameters. `None` if no partitioned table is scanned.
    partition_locks: Option<PartitionLocks>,
    /// The tables whose row types the statement uses beside a routine that may wait for DDL.
    watched_row_types: Vec<u32>,
    /// Whether to wait for locks. Only LOCK TABLE ... NOWAIT does not.
    wait: LockWait,
    /// The statement's `pg_stat_statements` counters, or `None` if it is not tracked.
    tally: Option<Arc<StatementStatsEntry>>,
    /// The catalog snapshot that the statement was planned with.
    view: Arc<CatalogSnapshot>,
    /// The catalog snapshot of the statement's first plan, if this is a later one.
    first_catalog: Option<Arc<CatalogSnapshot>>,
    pub(crate) validity: Arc<PlanValidity>,
    /// The session's state at planning time.
    session: Arc<SessionInfo>,
    rewrites: RewriteMode,
    statement: ParsedStatement,
    /// The routine variables that the parameters refer to, if the statement is in a routine.
    pub(crate) used: Vec<VariableUse>,
    /// The role whose privileges were checked.
    role: u32,
    /// Whether `row_security` was on at planning time.
    secured: bool,
    /// Whether `session_replication_role` was `replica`, or `None` if the plan does not depend on it.
    is_replica: Option<bool>,
    /// The error with which each execution is denied: that of an assigned constant, or a missing privilege.
    denied: Option<SqlError>,
    /// What the statement needs of the writer. Only a session that takes offers works it out.
    writer_need: WriterNeed,
    pub(crate) assigned_constants: AssignedConstants,
    custom_plans: CustomPlanHistory,
    role_plans: RolePlans,
}

impl PreparedPlan {
    /// Whether this is a query that may lock rows.
    pub(crate) fn locks_rows(&self) -> bool {
        matches!(self.task, Task::Query(_))
            && self.tables.iter().any(|(_, lock)| *lock == TableLock::RowShare)
    }

    /// Whether this is DDL, DO or LOCK, which leave PL/pgSQL's FOUND unchanged.
    pub(crate) fn is_utility(&self) -> bool {
        matches!(self.task, Task::Ddl | Task::Do(_) | Task::Lock)
            && !matches!(self.kind, StatementKind::Update)
    }

    /// Returns the newest catalog snapshot in which the plan is known to be valid, for resolving names in
    /// parameter and result values.
    #[must_use]
    pub fn catalog_snapshot(&self) -> Arc<CatalogSnapshot> {
        self.validity.catalog_snapshot()
    }

    /// Like [`PreparedPlan::catalog_snapshot`], for code that runs with every statement.
    #[must_use]
    pub fn local_catalog_snapshot(&self) -> LocalArc<CatalogSnapshot> {
        self.validity.local_catalog_snapshot()
    }

    /// Returns the catalog snapshot of the statement's first plan, for [`prepare_again`].
    #[must_use]
    pub fn first_catalog(&self) -> Arc<CatalogSnapshot> {
        self.first_catalog.as_ref().unwrap_or(&self.view).clone()
    }

    /// Returns a resolver for the catalog objects that existed at planning time, using the search path `path`.
    #[must_use]
    pub fn name_resolver<'a>(&'a self, path: &'a [String]) -> NameResolver<'a> {
        NameResolver::new(Some(&self.view), path)
    }

    /// Returns the statement's SQL text.
    #[must_use]
    pub fn text(&self) -> &Arc<str> {
        &self.statement.text
    }

    /// Returns the OIDs of the tables that the rows of a cursor's query can be traced to.
    #[must_use]
    pub fn cursor_source_tables(&self) -> &[u32] {
        &self.source_row_locations
    }

    /// Returns the table rows that a result row of a cursor's query came from.
    #[must_use]
    pub fn source_row_locations(&self, row: &[Datum]) -> Vec<RowLocation> {
        let mut locations: Vec<RowLocation> = Vec::new();
        for (table, value) in self.source_row_locations.iter().zip(row.iter().skip(self.columns.len())) {
            match (table, locations.last_mut()) {
                (0, Some(last)) => last.table = value.as_i64().map_or(last.table, |leaf| leaf as u32),
                _ => {
                    let row = value.as_i64().and_then(sextant_values::tid::row_number);
                    locations.push(RowLocation { table: *table, row: row.map(u64::cast_signed) });
                }
            }
        }
        locations
    }

    /// Returns the `pg_type` OIDs of the parameter types.
    pub fn parameter_oids(&self) -> impl Iterator<Item = u32> {
        self.parameters
            .iter()
            .enumerate()
            .map(|(n, ty)| self.parameter_domain(n).unwrap_or_else(|| self.view.type_oid(*ty)))
    }

    /// Whether the statement has a data-modifying CTE.
    #[must_use]
    pub fn has_modifying_cte(&self) -> bool {
        !self.before.modifying_ctes.is_empty()
    }

    /// Whether the statement modifies only the session's temporary tables, which is allowed in a read-only transaction.
    #[must_use]
    pub fn modifies_only_temporary_tables(&self) -> bool {
        let mut changed = self.tables.iter().filter(|(_, lock)| *lock >= TableLock::RowExclusive).peekable();
        changed.peek().is_some() && changed.all(|(oid, _)| is_temporary(&self.view, *oid))
    }

    /// Returns the statement's name for read-only errors, such as `CREATE TABLE` or `SELECT FOR UPDATE`, or `None` if it only
    /// reads.
    #[must_use]
    pub fn write_command_name(&self) -> Option<String> {
        let tag = match self.kind {
            StatementKind::Ddl => {
                self.statement.tree.as_deref().and_then(sextant_session::parse::tag::ddl_command_tag)
            }
            _ => None,
        };
        let of_query = || self.has_modifying_cte().then_some("SELECT").or(self.locking_clause());
        tag.or_else(|| self.kind.write_command_name().or_else(of_query).map(str::to_owned))
    }

    /// Returns a name such as `SELECT FOR UPDATE` if executing the query locks rows at any query level.
    fn locking_clause(&self) -> Option<&'static str> {
        use ast::LockStrength as S;
        let runs = matches!(
            self.kind,
            StatementKind::Query | StatementKind::CopyTo(_) | StatementKind::Explain(Some(_))
        );
        let locks =
            |(oid, lock): &(u32, TableLock)| *lock == TableLock::RowShare && !is_temporary(&self.view, *oid);
        if !runs || !self.tables.iter().any(locks) {
            return None;
        }
        let outermost = match self.statement.tree.as_deref() {
            Some(ast::Statement::Query(query)) => query.locking.first().map(|clause| clause.strength),
            _ => None,
        };
        Some(match outermost {
            Some(S::KeyShare) => "SELECT FOR KEY SHARE",
            Some(S::Share) => "SELECT FOR SHARE",
            Some(S::NoKeyUpdate) => "SELECT FOR NO KEY UPDATE",
            Some(S::Update) | None => "SELECT FOR UPDATE",
        })
    }

    /// Returns the procedure of a CALL and the call's syntax tree.
    pub(crate) fn procedure(&self) -> Option<(&RoutineInfo, &ast::FunctionCall)> {
        match (&self.task, self.statement.tree.as_deref()?) {
            (Task::Call(bound), ast::Statement::Call(call)) => Some((&bound.callee.routine, call)),
            _ => None,
        }
    }

    /// Whether something that the plan depends on has changed in the catalog. [`execute`] replans automatically, and fails with 0A000 if the result
    /// columns have changed.
    pub fn is_stale(&self, db: &OpenDatabase, txn: Option<&Transaction>) -> bool {
        !matches!(self.task, Task::Ddl) && !self.validity.is_current(&db.catalog, txn)
    }

    /// Takes the locks that [`prepare`] takes, for a cached plan. Returns false if the plan has become stale.
    ///
    /// # Errors
    /// A lock timeout or a deadlock.
    pub async fn lock(&self, db: &OpenDatabase, txn: &mut Transaction) -> SqlResult<bool> {
        lock_for_planning(db, txn, &self.kind, &self.tables, &self.validity).await
    }

    /// Whether the plan was made for another role, `row_security` or `session_replication_role`, which affect
    /// privileges and triggers.
    fn is_planned_for_other_role(&self, ctx: &SessionContext) -> bool {
        !Arc::ptr_eq(&self.session, ctx.session_info_arc())
            && (self.role, self.secured) != (ctx.role(), ctx.row_security_enabled())
            || self.has_other_replication_role(ctx)
    }

    /// Whether planning the statement now would use the same role and settings.
    #[must_use]
    pub fn fits_session(&self, ctx: &SessionContext) -> bool {
        !self.is_planned_for_other_role(ctx) && !self.has_stale_settings(ctx)
    }

    /// Fails with 55006 if a routine has restructured a table while the statement wrote it.
    fn check_not_altered(
        &self,
        db: &OpenDatabase,
        txn: &mut Transaction,
        (params, cache): (&[Datum], &SubplanCache),
    ) -> SqlResult<()> {
        if !matches!(self.task, Task::Change(_)) && !self.has_modifying_cte() || !self.is_stale(db, Some(txn))
        {
            return Ok(());
        }
        let scanned = self.partitions_to_lock(params);
        let written = self.tables.iter().chain(&scanned).filter(|(_, lock)| *lock >= TableLock::RowExclusive);
        db.catalog.check_not_altered_in_use(txn, &self.view, written.map(|(oid, _)| *oid))?;
        cache.opened_tables().check_not_altered(db, txn)
    }

    fn partitions_to_lock(&self, params: &[Datum]) -> Vec<(u32, TableLock)> {
        self.partition_locks.as_ref().map_or_else(Vec::new, |locks| locks.for_parameters(params))
    }

    /// Fails with 42804 if another transaction has changed the columns of a row type while the statement ran.
    fn check_row_types(&self, db: &OpenDatabase, txn: &mut Transaction) -> SqlResult<()> {
        let (committed, own) = (db.catalog.view(None), db.catalog.view(Some(txn)));
        for oid in &self.watched_row_types {
            let Some(bound) = self.view.table(*oid) else { continue };
            let differs = |view: &CatalogSnapshot| {
                let columns = |of: &'_ sextant_catalog::TableInfo| {
                    of.live_columns().map(|(_, column)| (column.name.clone(), column.ty)).collect::<Vec<_>>()
                };
                view.table(*oid).is_some_and(|now| !Arc::ptr_eq(now, bound) && columns(now) != columns(bound))
            };
            // A change that only this transaction sees is the statement's own.
            if differs(&committed) && differs(&own) {
                let message = format!(
                    "the columns of table \"{}\" changed while the statement used its row type",
                    bound.name
                );
                return Err(
                    SqlError::new(sqlstate::DATATYPE_MISMATCH, message).hint("Run the statement again.")
                );
            }
        }
        Ok(())
    }

    /// Whether settings that affect planning have changed, so that names may resolve to other tables or literals to other times.
    #[must_use]
    pub fn has_stale_settings(&self, ctx: &SessionContext) -> bool {
        let (then, now) = (&self.session, ctx.session_info_arc());
        !Arc::ptr_eq(then, now)
            && (then.search_path != now.search_path
                || then.styles != now.styles
                || then.settings.get("transform_null_equals") != now.settings.get("transform_null_equals")
                || self.rewrites != ctx.execution_paths().rewrites)
    }

    /// Returns the parameter types with which to plan the statement again: each declared domain, and otherwise the resolved type.
    pub fn parameter_types_for_replanning(&self) -> Vec<u32> {
        self.parameters.iter().enumerate().map(|(n, ty)| self.parameter_domain(n).unwrap_or(ty.oid)).collect()
    }

    /// Returns the OID of a parameter's type if that is a domain or an array of one.
    fn parameter_domain(&self, n: usize) -> Option<u32> {
        let oid = *self.declared.get(n)?;
        self.view.type_info(oid & !ARRAY_TYPE_OID_OFFSET)?.domain().map(|_| oid)
    }

    /// Checks that a newer plan of the same statement has the column names and types that were already described to the client.
    ///
    /// # Errors
    /// 0A000, with the routine name `RevalidateCachedQuery`, which tells drivers to prepare the statement again.
    pub fn check_same_result_columns(&self, newer: &PreparedPlan) -> SqlResult<()> {
        match self.parameters == newer.parameters && self.used == newer.used {
            true => self.check_same_columns(newer),
            false => Err(changed_result_type()),
        }
    }

    /// Like [`PreparedPlan::check_same_result_columns`], for a plan that may have other parameters.
    ///
    /// # Errors
    /// The same.
    pub fn check_same_columns(&self, newer: &PreparedPlan) -> SqlResult<()> {
        let is_same =
            self.columns.iter().map(|c| (&c.name, c.ty)).eq(newer.columns.iter().map(|c| (&c.name, c.ty)));
        if is_same { Ok(()) } else { Err(changed_result_type()) }
    }

    /// Builds the prepared form of a statement that rules have rewritten into several.
    pub(crate) fn from_rule_steps(
        ctx: &SessionContext,
        view: Arc<CatalogSnapshot>,
        statement: &ParsedStatement,
        steps: RuleSteps,
        (parameters, declared): (RuleParameters, &[u32]),
    ) -> PreparedPlan {
        let columns = steps.columns();
        PreparedPlan {
            parameters: parameters.types,
            declared: declared.into(),
            used: parameters.used,
            column_domains: steps.column_domains(),
            ..PreparedPlan::unbound(ctx, view, statement, (Task::Rules(steps), columns))
        }
    }

    /// Builds the prepared form of a routine's FETCH or MOVE, for one execution.
    pub(crate) fn for_fetch(
        ctx: &SessionContext,
        view: Arc<CatalogSnapshot>,
        statement: &ParsedStatement,
        columns: Vec<Column>,
    ) -> PreparedPlan {
        PreparedPlan::unbound(ctx, view, statement, (Task::Fetch, columns))
    }

    /// Whether the plan depends on `session_replication_role` and was made for another one.
    pub(crate) fn has_other_replication_role(&self, ctx: &SessionContext) -> bool {
        self.is_replica.is_some_and(|was| was != ctx.has_replica_replication_role())
    }

    /// Returns the statement that was planned.
    #[must_use]
    pub fn statement(&self) -> &ParsedStatement {
        &self.statement
    }

    /// Checks that DECLARE accepts the query.
    ///
    /// # Errors
    /// 0A000 if it modifies data.
    pub fn check_cursor_query(&self) -> SqlResult<()> {
        if self.has_modifying_cte() {
            let message = "DECLARE CURSOR must not contain data-modifying statements in WITH";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        Ok(())
    }

    /// Builds a plan whose task only runs other plans, which take their own locks and check their own privileges.
    fn unbound(
        ctx: &SessionContext,
        view: Arc<CatalogSnapshot>,
        statement: &ParsedStatement,
        (task, columns): (Task, Vec<Column>),
    ) -> PreparedPlan {
        PreparedPlan {
            parameters: Vec::new(),
            declared: Box::default(),
            columns,
            column_domains: Vec::new(),
            kind: statement.kind.clone(),
            task,
            before: InitPlans::default(),
            source_row_locations: Vec::new(),
            tables: Vec::new(),
            partition_locks: None,
            watched_row_types: Vec::new(),
            wait: LockWait::Block,
            tally: None,
            first_catalog: None,
            validity: Arc::new(PlanValidity::until_any_change(view.clone())),
            view,
            session: ctx.session_info_arc().clone(),
            rewrites: ctx.execution_paths().rewrites,
            statement: statement.clone(),
            used: Vec::new(),
            role: ctx.role(),
            secured: ctx.row_security_enabled(),
            is_replica: Some(ctx.has_replica_replication_role()),
            denied: None,
            writer_need: WriterNeed::None,
            assigned_constants: AssignedConstants::default(),
            custom_plans: CustomPlanHistory::default(),
            role_plans: RolePlans::default(),
        }
    }
}

fn changed_result_type() -> SqlError {
    let message = "cached plan must not change result type";
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).routine("RevalidateCachedQuery")
}

/// Binds and plans a statement for which [`StatementKind::needs_executor`] is true. `declared` holds parameter type OIDs, with 0 to
/// infer a type, and may be shorter than the parameter list. `txn` is the session's transaction, if any; its catalog changes are
/// visible.
///
/// With a transaction, the statement's tables are locked, and it is bound again if its plan became stale before the locks were
/// granted. So a statement that waits for DDL sees that DDL's result, even if it would have failed to bind without it.
pub async fn prepare(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: Option<&mut Transaction>,
    statement: &ParsedStatement,
    declared: &[u32],
) -> SqlResult<Arc<PreparedPlan>> {
    prepare_again(db, ctx, txn, statement, declared, None).await
}

/// Like [`prepare`], for a statement that may have been planned before, with the snapshot `first_catalog`. The statement can
/// still use the names of types, collations and enum labels that have been renamed since.
pub async fn prepare_again(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    mut txn: Option<&mut Transaction>,
    statement: &ParsedStatement,
    declared: &[u32],
    first_catalog: Option<Arc<CatalogSnapshot>>,
) -> SqlResult<Arc<PreparedPlan>> {
    statement.check_database(ctx)?;
    loop {
        let view = db.catalog.view(txn.as_deref_mut());
        let declared: Cow<'_, [u32]> = match first_catalog.as_deref() {
            Some(then) => {
                declared.iter().map(|oid| base_of_dropped_domain(*oid, then, &view).unwrap_or(*oid)).collect()
            }
            None => declared.into(),
        };
        let mut named = Vec::new();
        let bound = bind(
            db,
            ctx,
            (txn.as_deref_mut(), view.clone()),
            BindInput { statement, declared: &declared, parameter_values: &[] },
            first_catalog.clone(),
            &mut named,
        )
        .await;
        let Some(txn) = txn.as_deref_mut() else { return bound };
        let is_current = match &bound {
            Ok(prepared) => prepared.lock(db, txn).await?,
            Err(_) => {
                lock_for_planning(db, txn, &statement.kind, &named, &PlanValidity::until_any_change(view))
                    .await?
            }
        };
        if is_current {
            return bound;
        }
    }
}

/// Returns the type that a parameter has after its domain was dropped, if that happened between two snapshots.
fn base_of_dropped_domain(oid: u32, then: &CatalogSnapshot, now: &CatalogSnapshot) -> Option<u32> {
    let domain = oid & !ARRAY_TYPE_OID_OFFSET;
    then.type_info(domain)?.domain().filter(|_| now.type_info(domain).is_none())?;
    Some(then.user_value_type(oid)?.oid)
}

/// A statement with what is known about its parameters.
struct BindInput<'a> {
    statement: &'a ParsedStatement,
    declared: &'a [u32],
    /// The values for a custom plan, or an empty list for a generic plan.
    parameter_values: &'a [Datum],
}

/// Binds and plans a statement against one catalog snapshot. On failure, `named` holds the tables resolved up to that point.
async fn bind(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    (txn, view): (Option<&mut Transaction>, Arc<CatalogSnapshot>),
    BindInput { statement, declared, parameter_values }: BindInput<'_>,
    first_catalog: Option<Arc<CatalogSnapshot>>,
    named: &mut Vec<(u32, TableLock)>,
) -> SqlResult<Arc<PreparedPlan>> {
    // A statement inside a routine gets its parameter types from the routine's variables.
    let has_own = statement.variables.as_ref().is_some_and(|variables| !variables.types.is_empty());
    let declared = if has_own { &[][..] } else { declared };
    if view.has_rules()
        && let Some(made) =
            Box::pin(rule_steps::prepare_with_rules(db, ctx, txn, &view, (statement, declared))).await?
    {
        return Ok(made);
    }
    let (recorder, partitions) = (LookupRecorder::start(), PartitionRecorder::start());
    let mut binder = Binder::new(db, ctx, view.clone(), declared)?.with_statement(statement);
    binder.variables = statement.variables.clone();
    binder.parameter_values = parameter_values;
    binder.inlines_functions = true;
    binder.first_catalog.clone_from(&first_catalog);
    let tree = statement.tree.as_deref();
    let tree =
        tree.ok_or_else(|| SqlError::internal("a session-level statement unexpectedly reached the planner"))?;
    if let Some(fired) = &statement.rule_expansion {
        binder.enter_rule_expansion(fired);
    }
    copy_to::check_copied(statement, tree)?;
    let given = copy_to::table_query(&binder, statement)?;
    let tree = given.as_ref().unwrap_or(tree);
    let (bound, mut writer_need) = ctx.with_writer_need(|| {
        interruptible(|| match tree {
            ast::Statement::Query(query) if statement.returns_row_ids => {
                binder.bind_cursor_query(query).map(|bound| {
                    binder.result_domains = bound.domains;
                    (
                        Task::Query(sextant_planner::plan(bound.rel, ctx.execution_paths().rewrites)),
                        bound.columns,
                    )
                })
            }
            tree => task::task(&mut binder, tree),
        })
    });
    let bound = bound?;
    let locks = binder.table_locks.iter().chain(&binder.function_table_locks);
    named.extend(locks.filter(|(oid, _)| *oid >= sextant_catalog::FIRST_USER_OID));
    let (task, mut columns) = bound?;
    let (tables, wait) = match tree {
        ast::Statement::LockTable(lock) => {
            let wait = if lock.wait == ast::LockWait::Error { LockWait::NoWait } else { LockWait::Block };
            (lock::lock_targets(&binder, lock)?, wait)
        }
        _ => (named.clone(), LockWait::Block),
    };
    if matches!(task, Task::Lock) && tables.iter().any(|(_, lock)| *lock != TableLock::AccessShare) {
        writer_need = WriterNeed::Always;
    }
    let parameters = binder.finish_param_types()?;
    let mut declared = declared.to_vec();
    for (n, domain) in &binder.param_domains {
        declared.resize(declared.len().max(n + 1), 0);
        declared[*n] = *domain;
    }
    let watched_row_types = binder.row_types_to_watch();
    let assigned_constants = std::mem::take(&mut binder.assigned_constants);
    let denied = assigned_constants.first_error(&[]).or_else(|| binder.check_privileges().err());
    // If any rule exists, the plan depends on `session_replication_role`, which decides whether rules fire.
    let is_replica = binder
        .is_replica
        .get()
        .copied()
        .or_else(|| view.has_rules().then(|| ctx.has_replica_replication_role()));
    let places = std::mem::take(&mut binder.cursor_table_oids);
    let used = std::mem::take(&mut binder.used_variables);
    let column_domains = std::mem::take(&mut binder.result_domains);
    for column in columns.iter_mut().filter(|column| column.type_oid == column.ty.oid) {
        column.type_oid = view.type_oid(column.ty);
    }
    let observed = binder.observed_ctes();
    let before = interruptible(|| {
        InitPlans::new(binder.subqueries, binder.modifying_ctes, ctx.execution_paths().rewrites)
            .with_observed(&observed)
    })?;
    let validity = Arc::new(recorder.finish(view.clone()));
    let partition_locks =
        interruptible(|| partitions.finish(&view, &tables, || task.reachable_scans(&before)))?;
    let tally = matches!(task, Task::Query(_) | Task::Change(_))
        .then(|| db.statements.get_or_create(&statement.text));
    Ok(Arc::new(PreparedPlan {
        declared: declared.into(),
        tally,
        first_catalog,
        parameters,
        columns,
        column_domains,
        kind: statement.kind.clone(),
        task,
        before,
        source_row_locations: places,
        tables,
        partition_locks,
        watched_row_types,
        wait,
        validity,
        view,
        session: ctx.session_info_arc().clone(),
        rewrites: ctx.execution_paths().rewrites,
        statement: statement.clone(),
        used,
        role: ctx.role(),
        secured: ctx.row_security_enabled(),
        is_replica,
        denied,
        writer_need,
        assigned_constants,
        custom_plans: CustomPlanHistory::default(),
        role_plans: RolePlans::default(),
    }))
}

/// Resolves type names to OIDs.
pub fn type_oids(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: Option<&mut Transaction>,
    types: &[ast::TypeName],
) -> SqlResult<Vec<u32>> {
    let binder = Binder::new(db, ctx, db.catalog.view(txn), &[])?;
    let oid = |ty: &ast::TypeName| {
        // A binder without a source takes every name for stored text.
        ctx.names_in(None).local_name(&ty.name.parts)?;
        binder.resolve_type_name(ty).map(|of| match of.user_type {
            Some(user) if user.value_type().oid == of.ty.oid => user.oid,
            Some(element) => element.oid + ARRAY_TYPE_OID_OFFSET,
            None => of.ty.oid,
        })
    };
    types.iter().map(oid).collect()
}
