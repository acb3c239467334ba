//! From a statement to something that can be executed again and again.
//!
//! | module | job |
//! | --- | --- |
//! | `task` | what there is to do |
//! | `copied` | COPY TO: the rows that it writes |
//! | `lock` | what is locked before anything is read |
//! | `execution` | one run |
//! | `secret` | what its errors must not show |
//! | `apart` | statements that have transactions of their own |

mod apart;
mod copied;
mod execution;
mod lock;
pub(crate) mod rule_steps;
mod secret;
mod task;

use std::sync::Arc;

pub use apart::{change_databases, create_database, index_concurrently, rename_database};
pub use execution::{Execution, execute};
use lock::lock_for_planning;
pub(crate) use lock::lock_tables;
use sextant_catalog::{CatalogView, Names, RoutineInfo, is_temporary};
use sextant_executor::subquery::Before;
use sextant_parser::ast;
use sextant_query::bind::{Binder, Use};
use sextant_query::database::statement_stats::Tally;
use sextant_query::session::debug_switches::REWRITES;
use sextant_query::{
    Column, OpenDatabase, ParsedStatement, RowPlace, SessionContext, SessionInfo, StatementKind, plan,
};
use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};
use task::Task;
pub(crate) use task::{may_use_language, undefined_language};

use self::rule_steps::{Parameters, Steps};

/// A statement that is ready to be executed, any number of times.
pub struct Prepared {
    /// Types of the parameters $1, $2 ...
    pub parameters: Vec<SqlType>,
    /// Columns of the result; empty for statements without rows.
    pub columns: Vec<Column>,
    /// What it is.
    pub kind: StatementKind,
    task: Task,
    before: Before,
    /// Of a cursor: the tables whose rows' ids come behind the columns.
    places: Vec<u32>,
    /// What is locked before anything is read.
    tables: Vec<(u32, TableLock)>,
    /// NOWAIT of LOCK TABLE.
    wait: LockWait,
    /// Where it is told how long it takes; `None` for what is not counted.
    tally: Option<Arc<Tally>>,
    /// The catalog that it was made for.
    view: Arc<CatalogView>,
    /// The session as it was then.
    session: Arc<SessionInfo>,
    statement: ParsedStatement,
    /// The variables that its parameters stand for, in a routine.
    pub(crate) used: Vec<Use>,
    /// The role whose rights were looked at, and why it may not run the statement.
    role: u32,
    /// `row_security` was on.
    secured: bool,
    /// Whether `session_replication_role` was `replica`, where that matters.
    is_replica: Option<bool>,
    denied: Option<SqlError>,
}

impl Prepared {
    /// Whether this is a query that may lock rows.
    pub(crate) fn locks_rows(&self) -> bool {
        matches!(self.task, Task::Query(_))
            && self.tables.iter().any(|(_, lock)| *lock == TableLock::RowShare)
    }

    /// Whether this is DDL, DO or LOCK, which leave PL/pgSQL's FOUND unchanged.
    pub(crate) fn is_utility(&self) -> bool {
        matches!(self.task, Task::Ddl | Task::Do(_) | Task::Lock)
    }

    /// The version of the catalog that it was made for.
    pub(crate) fn version(&self) -> u64 {
        self.view.version
    }

    /// How the values of parameters are read that name things of the catalog, along a search path.
    #[must_use]
    pub fn names<'a>(&'a self, path: &'a [String]) -> Names<'a> {
        Names::new(Some(&self.view), path)
    }

    /// The text that it was made from.
    #[must_use]
    pub fn text(&self) -> &Arc<str> {
        &self.statement.text
    }

    /// The tables that rows of a cursor's query come from, as far as they can be told.
    #[must_use]
    pub fn tables_told(&self) -> &[u32] {
        &self.places
    }

    /// Where a row of a cursor's query comes from.
    #[must_use]
    pub fn places(&self, row: &[Datum]) -> Vec<RowPlace> {
        let ids = row.iter().skip(self.columns.len()).map(Datum::as_i64);
        self.places.iter().zip(ids).map(|(table, row)| RowPlace { table: *table, row }).collect()
    }

    /// The parameters' types by their OIDs in `pg_type`.
    pub fn parameter_oids(&self) -> impl Iterator<Item = u32> {
        self.parameters.iter().map(|ty| self.view.type_oid(*ty))
    }

    /// True for a query whose WITH changes rows.
    #[must_use]
    pub fn changes_rows(&self) -> bool {
        !self.before.changes.is_empty()
    }

    /// Whether it changes rows of the session's temporary tables alone, which a read-only transaction may.
    #[must_use]
    pub fn changes_own_tables(&self) -> bool {
        let mut changed = self.tables.iter().filter(|(_, lock)| *lock >= TableLock::RowExclusive).peekable();
        changed.peek().is_some() && changed.all(|(oid, _)| is_temporary(&self.view, *oid))
    }

    /// What errors call it if it takes more than reading: `CREATE TABLE`, `SELECT FOR UPDATE`.
    #[must_use]
    pub fn writing(&self) -> Option<String> {
        let tag = match self.kind {
            StatementKind::Ddl => {
                self.statement.tree.as_deref().and_then(sextant_query::parse::tag::of_definition)
            }
            _ => None,
        };
        let of_query = || self.changes_rows().then_some("SELECT").or(self.locking_clause());
        tag.or_else(|| self.kind.writing().or_else(of_query).map(str::to_owned))
    }

    /// How a query that runs locks rows, wherever it says so.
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

    /// The procedure of a CALL, and the call as it is written.
    pub(crate) fn procedure(&self) -> Option<(&RoutineInfo, &ast::FunctionCall)> {
        match (&self.task, self.statement.tree.as_deref()?) {
            (Task::Call(bound), ast::Statement::Call(call)) => Some((&bound.callee.routine, call)),
            _ => None,
        }
    }

    /// True when the catalog has changed since. [`execute`] makes the plan anew by itself, and fails with 0A000 when the
    /// result's columns are no longer the same.
    pub fn is_stale(&self, db: &OpenDatabase, txn: Option<&Transaction>) -> bool {
        !matches!(self.task, Task::Ddl) && db.catalog.version(txn) != self.view.version
    }

    /// Takes the locks that [`prepare`] takes, for a plan that was cached. False if the catalog has changed, so that it is stale.
    ///
    /// # Errors
    /// A lock timeout or a deadlock.
    pub async fn lock(&self, db: &OpenDatabase, txn: &mut Transaction) -> SqlResult<bool> {
        lock_for_planning(db, txn, &self.kind, &self.tables, self.view.version).await
    }

    /// True when the session had other settings when it was made: its names may mean other tables now, and its constants other times.
    #[must_use]
    pub fn is_of_other_settings(&self, ctx: &SessionContext) -> bool {
        let (then, now) = (&self.session, ctx.shared_session());
        !Arc::ptr_eq(then, now)
            && (then.search_path != now.search_path
                || then.styles != now.styles
                || then.settings.get(REWRITES) != now.settings.get(REWRITES))
    }

    /// Makes sure that a newer plan of the same statement gives what clients were told of this one: columns of these names and
    /// types.
    ///
    /// # Errors
    /// 0A000, with the routine by which drivers know that preparing the statement anew helps.
    pub fn check_successor(&self, newer: &Prepared) -> SqlResult<()> {
        let told = |plan: &Prepared| plan.columns.iter().map(|c| (c.name.clone(), c.ty)).collect::<Vec<_>>();
        if told(self) == told(newer) && self.parameters == newer.parameters && self.used == newer.used {
            return Ok(());
        }
        let message = "cached plan must not change result type";
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).routine("RevalidateCachedQuery"))
    }

    /// A change that has become several statements by rules.
    pub(crate) fn of_rules(
        ctx: &SessionContext,
        view: Arc<CatalogView>,
        statement: &ParsedStatement,
        steps: Steps,
        parameters: Parameters,
    ) -> Prepared {
        Prepared {
            parameters: parameters.types,
            columns: steps.columns(),
            kind: statement.kind.clone(),
            task: Task::Rules(steps),
            before: Before { subqueries: Vec::new(), changes: Vec::new() },
            places: Vec::new(),
            tables: Vec::new(),
            wait: LockWait::Block,
            tally: None,
            view,
            session: ctx.shared_session().clone(),
            statement: statement.clone(),
            used: parameters.used,
            role: ctx.role(),
            secured: ctx.is_secured(),
            is_replica: Some(ctx.is_replica()),
            denied: None,
        }
    }
}

/// Binds and plans a statement whose kind says [`StatementKind::is_executed`]. `declared` are parameter types by OID, 0
/// to infer; it may be shorter than the parameters. `txn` is the session's transaction if there is one: what it changed
/// in the catalog is seen.
///
/// With a transaction, the statement's tables are locked, and it is bound again if the catalog changed before the locks were granted. So
/// a statement that waits for DDL sees that DDL's result, also where it would be an error without it.
pub async fn prepare(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    mut txn: Option<&mut Transaction>,
    statement: &ParsedStatement,
    declared: &[u32],
) -> SqlResult<Arc<Prepared>> {
    loop {
        let view = db.catalog.view(txn.as_deref_mut());
        let (version, mut named) = (view.version, Vec::new());
        let bound = bind(db, ctx, (txn.as_deref_mut(), view), (statement, declared), &mut named).await;
        let Some(txn) = txn.as_deref_mut() else { return bound };
        let tables = bound.as_ref().map_or(&named, |prepared| &prepared.tables);
        if lock_for_planning(db, txn, &statement.kind, tables, version).await? {
            return bound;
        }
    }
}

/// Binds and plans a statement in one state of the catalog. If that fails, `named` gets the tables that were resolved before.
async fn bind(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    (txn, view): (Option<&mut Transaction>, Arc<CatalogView>),
    (statement, declared): (&ParsedStatement, &[u32]),
    named: &mut Vec<(u32, TableLock)>,
) -> SqlResult<Arc<Prepared>> {
    // A statement of a routine knows what its parameters are.
    let has_own = statement.variables.as_ref().is_some_and(|variables| !variables.types.is_empty());
    let declared = if has_own { &[][..] } else { declared };
    if view.has_rules()
        && let Some(made) = Box::pin(rule_steps::prepared(db, ctx, txn, &view, (statement, declared))).await?
    {
        return Ok(made);
    }
    let mut binder = Binder::new(db, ctx, view.clone(), declared)?.of_text(&statement.source);
    binder.variables = statement.variables.clone();
    let tree = statement.tree.as_deref();
    let tree =
        tree.ok_or_else(|| SqlError::internal("a statement of the session was given to the planner"))?;
    if let Some(relation) = statement.fired.as_ref().and_then(|fired| fired.owned_by()) {
        binder.with_rule_of(relation);
    }
    copied::check_copied(statement, tree)?;
    let given = copied::given_columns(&binder, statement)?;
    let tree = given.as_ref().unwrap_or(tree);
    let bound = match tree {
        ast::Statement::Query(query) if statement.with_places => binder
            .query_with_places(query)
            .map(|bound| (Task::Query(plan::plan(bound.rel, ctx.paths().rewrites)), bound.columns)),
        tree => task::task(&mut binder, tree),
    };
    named.extend(binder.tables.iter().filter(|(oid, _)| *oid >= sextant_catalog::FIRST_USER_OID));
    let (task, mut columns) = bound?;
    let (tables, wait) = match tree {
        ast::Statement::LockTable(lock) => {
            let wait = if lock.wait == ast::LockWait::Error { LockWait::NoWait } else { LockWait::Block };
            (lock::lock_targets(&binder, lock)?, wait)
        }
        _ => (named.clone(), LockWait::Block),
    };
    let parameters = binder.finish_params()?;
    let denied = binder.check_rights().err();
    // A rule that did not count may do so in the other role.
    let is_replica = binder.is_replica.get().copied().or_else(|| view.has_rules().then(|| ctx.is_replica()));
    let places = std::mem::take(&mut binder.places);
    let used = std::mem::take(&mut binder.used);
    columns.iter_mut().for_each(|column| column.type_oid = view.type_oid(column.ty));
    let before = Before::new(binder.subqueries, binder.changes, ctx.paths().rewrites);
    let tally = matches!(task, Task::Query(_) | Task::Change(_)).then(|| db.statements.of(&statement.text));
    Ok(Arc::new(Prepared {
        tally,
        parameters,
        columns,
        kind: statement.kind.clone(),
        task,
        before,
        places,
        tables,
        wait,
        view,
        session: ctx.shared_session().clone(),
        statement: statement.clone(),
        used,
        role: ctx.role(),
        secured: ctx.is_secured(),
        is_replica,
        denied,
    }))
}

/// The OIDs of types that a statement names.
pub fn type_oids(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: Option<&mut Transaction>,
    types: &[ast::TypeName],
) -> SqlResult<Vec<u32>> {
    let binder = Binder::new(db, ctx, db.catalog.view(txn), &[])?;
    let oid = |ty| binder.type_named(ty).map(|of| of.user.map_or(of.ty.oid, |user| user.oid));
    types.iter().map(oid).collect()
}
