//! Executes a prepared statement and returns its rows in batches.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sextant_catalog::{RowBatch, recovery_conflict};
use sextant_executor::{
    ExecCx, FirstRow, ModifyTable, Node, PendingCteEvents, ReturnedRows, ReturnedRowsBuilder, SubplanCache,
};
use sextant_expr::SubquerySlot;
use sextant_planner::{Instrumentation, Plan};
use sextant_redo::Lsn;
use sextant_resources::sync::LocalArc;
use sextant_session::{Notice, OpenDatabase, SessionContext, StatementKind};
use sextant_tables::txn::{CursorLabel, LockWait, Snapshot, SuspendedStatement, Transaction, TxnError};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::auto_explain::PlanLog;
use super::lock::lock_tables;
use super::task::Task;
use super::{PreparedPlan, prepare_again};
use crate::cursors::{self, RoutineCursor};
use crate::ddl::{DdlInput, Params, run as run_ddl};
use crate::routines::{plain_cx, run_block};
use crate::row_details::reveal_to_session;
use crate::row_layouts::{RowConverter, changed_row_type};

/// One execution of a prepared statement.
pub struct Execution {
    db: LocalArc<OpenDatabase>,
    ctx: SessionContext,
    prepared: Arc<PreparedPlan>,
    params: Vec<Datum>,
    snapshot: Option<Snapshot>,
    cursor_label: Option<Box<CursorLabel>>,
    subqueries: Vec<SubquerySlot>,
    /// The cache is large, and a query without nodes needs none.
    remembered: Option<Box<SubplanCache>>,
    state: State,
    rows: u64,
    /// The command tag, if the statement is DDL.
    tag: Cow<'static, str>,
    notices: Vec<Notice>,
    /// The execution time so far, or `None` once the statement has finished or failed.
    worked: Option<Duration>,
    /// The calling statement's snapshot, if this statement runs inside a non-volatile function.
    seen: Option<Snapshot>,
    /// For a query with a locking clause, the saved state of the statement that started it. A cursor's later fetches lock rows as
    /// of that statement.
    opened_in: Option<SuspendedStatement>,
    plan_log: Option<Box<PlanLog>>,
    /// See [`Execution::expect_rows`].
    expected_rows: Option<usize>,
}

enum State {
    Start,
    Query(Node),
    Returned(ReturnedRows),
    Done,
}

/// Creates an execution of a prepared statement. `params` must have the types of [`PreparedPlan::parameters`] or be NULL.
///
/// Nothing runs until the first [`Execution::next_batch`], which locks the tables and then takes the snapshot by calling
/// [`Transaction::begin_statement`]. A snapshot that lasts for the whole transaction is taken before the locks.
#[must_use]
pub fn execute(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    _txn: &mut Transaction,
    prepared: &Arc<PreparedPlan>,
    params: Vec<Datum>,
) -> Execution {
    Execution::new(LocalArc::of(db), ctx, prepared, params)
}

impl Execution {
    /// Like [`execute`], with the session's own reference to the database.
    #[must_use]
    pub fn new(
        db: LocalArc<OpenDatabase>,
        ctx: &SessionContext,
        prepared: &Arc<PreparedPlan>,
        params: Vec<Datum>,
    ) -> Execution {
        Execution {
            db,
            ctx: ctx.clone(),
            prepared: prepared.clone(),
            params,
            snapshot: None,
            cursor_label: None,
            subqueries: Vec::new(),
            remembered: None,
            state: State::Start,
            rows: 0,
            tag: Cow::Borrowed(""),
            notices: Vec::new(),
            worked: Some(Duration::ZERO),
            seen: None,
            opened_in: None,
            plan_log: None,
            expected_rows: None,
        }
    }

    /// Returns the next batch of rows, or `None` at the end. A data-modifying statement does all its work in the first call,
    /// before any RETURNING rows. After an error the transaction can only be rolled back.
    pub fn next_batch<'a>(
        &'a mut self,
        txn: &'a mut Transaction,
    ) -> BoxFuture<'a, SqlResult<Option<RowBatch>>> {
        // The future that starts a statement is large, and a running query does not need it.
        if matches!(self.state, State::Start) {
            return Box::pin(async move {
                let began = Instant::now();
                self.state = State::Done;
                let mut batch = self.begin(txn, true).await;
                if matches!(batch, Ok(None)) && !self.is_exhausted() {
                    batch = self.advance(txn).await;
                }
                self.finish_batch(batch, (began, None), txn)
            });
        }
        Box::pin(async move {
            let start = (Instant::now(), self.snapshot.as_ref().map(|snapshot| snapshot.lsn));
            let batch = self.advance(txn).await;
            self.finish_batch(batch, start, txn)
        })
    }

    /// Lists the opened query as the cursor `name` among the things that hold purge back, for as long as it has its snapshot.
    pub fn label_as_cursor(&mut self, name: &str) {
        self.cursor_label = self.snapshot.as_ref().map(|snapshot| Box::new(snapshot.label_as_cursor(name)));
    }

    /// Announces that the caller will probably read only `count` rows of a query. Later rows then have no side
    /// effects and raise no errors unless they are read.
    pub fn expect_rows(&mut self, count: usize) {
        self.expected_rows = Some(count);
    }

    /// Computes the remaining rows of a cursor as the role of `fetcher`.
    pub fn continue_as(&mut self, fetcher: &SessionContext) {
        self.ctx.continue_as(fetcher);
    }

    /// Computes the next rows with the role and settings of `ctx`, but still with the query's own catalog.
    pub(crate) fn continue_in(&mut self, ctx: &SessionContext) {
        let former = std::mem::replace(&mut self.ctx, ctx.clone());
        self.ctx.set_catalog_snapshot(self.prepared.catalog_snapshot());
        self.ctx.set_catalog_at_snapshot(former.catalog_at_snapshot().cloned());
    }

    /// Whether [`Execution::next_batch`] is known to have no more rows. May be false until that call has returned `None`.
    #[must_use]
    pub fn is_exhausted(&self) -> bool {
        matches!(self.state, State::Done)
    }

    /// Checks that a batch is still valid, and records its time for `pg_stat_statements`.
    fn finish_batch(
        &mut self,
        mut batch: SqlResult<Option<RowBatch>>,
        (began, snapshot): (Instant, Option<Lsn>),
        txn: &mut Transaction,
    ) -> SqlResult<Option<RowBatch>> {
        if self.db.is_replica()
            && snapshot
                .or(txn.current_snapshot_lsn())
                .is_some_and(|at| self.db.txns.is_snapshot_invalidated(at))
        {
            batch = Err(recovery_conflict());
        }
        if batch.is_ok() && !self.prepared.watched_row_types.is_empty() {
            batch = self.prepared.check_row_types(&self.db, txn).and(batch);
        }
        let worked = self.worked.map(|before| before + began.elapsed());
        self.worked = worked.filter(|_| batch.is_ok() && !self.is_exhausted());
        if let Some(time) = worked.filter(|_| batch.is_ok() && self.is_exhausted()) {
            if let Some(tally) = &self.prepared.tally {
                tally.record_execution(time, self.rows);
            }
            if let Some(log) = self.plan_log.take() {
                let prepared = &self.prepared;
                log.finish(&self.ctx, (prepared.text(), time), &prepared.before, |shown| {
                    match &prepared.task {
                        Task::Query(plan) => shown.add_plan(plan),
                        Task::Change(change) => change.explain(shown),
                        _ => {}
                    }
                });
            }
        }
        batch
    }

    async fn advance(&mut self, txn: &mut Transaction) -> SqlResult<Option<RowBatch>> {
        if let State::Returned(rows) = &mut self.state {
            let batch = rows.next_batch().await?;
            if batch.is_none() {
                self.state = State::Done;
            }
            return Ok(batch);
        }
        let (State::Query(node), Some(snapshot)) = (&mut self.state, &self.snapshot) else {
            return Ok(None);
        };
        if let Some(count) = self.expected_rows.take() {
            node.expect_rows(count);
        }
        let current = self.opened_in.clone().map(|opened_in| {
            let current = txn.suspend();
            txn.resume(opened_in);
            current
        });
        let mut cx = ExecCx {
            params: &self.params,
            subquery_results: &self.subqueries,
            subplan_cache: self.remembered.as_deref(),
            ..plain_cx(&self.db, &self.ctx, txn, snapshot)
        };
        let batch = node.fetch(&mut cx).await;
        if let Some(current) = current {
            txn.resume(current);
        }
        let batch = batch.map_err(|error| reveal_to_session(&self.db, &self.ctx, Some(txn), error))?;
        txn.record_read_dependency(self.ctx.sequence_lsn());
        self.rows += batch.as_ref().map_or(0, RowBatch::len) as u64;
        if batch.is_none() || node.is_exhausted() {
            self.state = State::Done;
            (self.snapshot, self.cursor_label, self.opened_in) = (None, None, None);
        }
        Ok(batch)
    }

    /// Takes a query's locks and snapshot immediately, so that [`Execution::next_batch`] returns rows as of this moment.
    pub fn open<'a>(&'a mut self, txn: &'a mut Transaction) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            self.begin_query(txn).await?;
            if let State::Query(node) = &mut self.state {
                node.hint_early_stop(false);
            }
            Ok(())
        })
    }

    /// Like [`Execution::open`], in a routine. Its query usually has its locks and a current catalog already.
    pub(crate) async fn open_nested(&mut self, txn: &mut Transaction) -> SqlResult<()> {
        if !matches!(self.prepared.task, Task::Query(_))
            || !self.prepared.can_run_nested(&self.db, &self.ctx, txn)
        {
            return self.open(txn).await;
        }
        if self.seen.is_none() && !self.ctx.computes_key() {
            self.db.txns.ensure_current_writer().await?;
        }
        self.db.catalog.wait_until_durable_for(txn).await?;
        if self.seen.is_none() {
            txn.begin_statement();
        }
        if self.db.catalog.has_rebuilt_index(txn, &self.prepared.validity).await {
            return self.open(txn).await;
        }
        let prepared = self.choose_plan(txn).await?;
        let Task::Query(plan) = &prepared.task else { return Err(SqlError::internal("a query has no plan")) };
        self.opened_in = prepared.locks_rows().then(|| txn.suspend());
        let snapshot = self.seen.take().unwrap_or_else(|| txn.snapshot());
        let mut node = self.start_query(plan, snapshot);
        node.hint_early_stop(false);
        self.state = State::Query(node);
        Ok(())
    }

    /// Like [`Execution::open`], for a query whose rows will all be read.
    pub fn begin_query<'a>(&'a mut self, txn: &'a mut Transaction) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            if matches!((&self.state, &self.prepared.task), (State::Start, Task::Query(_))) {
                self.state = State::Done;
                self.begin(txn, false).await?;
            }
            Ok(())
        })
    }

    /// Starts the statement. Queries and data changes start inline, and the rest in a boxed future, to keep this future small.
    /// A query may return its only row here if the caller `wants_rows` now.
    async fn begin(&mut self, txn: &mut Transaction, wants_rows: bool) -> SqlResult<Option<RowBatch>> {
        if matches!(self.prepared.task, Task::Fetch) {
            return Box::pin(self.fetch(txn)).await.map(|()| None);
        }
        // A key reads no stored data, and its computation cannot wait.
        if !self.ctx.computes_key() {
            self.db.txns.ensure_current_writer().await?;
        }
        let prepared = match self.db.is_replica() {
            true => {
                Box::pin(self.begin_on_replica(txn)).await?;
                self.choose_plan(txn).await?
            }
            false => self.begin_on_writer(txn).await?,
        };
        // DDL uses the current catalog. It is never replanned, so the catalog snapshot in its plan may be
        // stale.
        let is_ddl = matches!(prepared.task, Task::Ddl);
        self.ctx.set_catalog_snapshot(if is_ddl {
            self.db.catalog.snapshot_for(Some(txn)).into()
        } else {
            prepared.local_catalog_snapshot()
        });
        self.ctx
            .set_catalog_at_snapshot(self.db.catalog.snapshot_for_system_relations(txn).filter(|_| !is_ddl));
        self.opened_in = prepared.locks_rows().then(|| txn.suspend());
        if matches!(prepared.task, Task::Query(_) | Task::Change(_)) {
            self.plan_log = PlanLog::begin(&self.db, &self.ctx);
        }
        match &prepared.task {
            Task::Query(plan) if !prepared.has_modifying_cte() && self.plan_log.is_none() => {
                let snapshot = self.seen.take().unwrap_or_else(|| txn.snapshot());
                if wants_rows && let Some(batch) = self.only_row(plan, txn, &snapshot) {
                    return batch;
                }
                self.state = State::Query(self.start_query(plan, snapshot));
                Ok(None)
            }
            task => {
                let batch = match task {
                    Task::Change(change) => self.run_change(change, txn).await.map(|()| None),
                    _ => Box::pin(self.run_task(&prepared, txn)).await,
                };
                let batch =
                    batch.map_err(|error| reveal_to_session(&self.db, &self.ctx, Some(txn), error))?;
                let cache: &SubplanCache = self.remembered.get_or_insert_default();
                prepared.check_not_altered(&self.db, txn, (&self.params[..], cache))?;
                Ok(batch)
            }
        }
    }

    /// Switches to a custom plan if one is wanted. Returns the plan, unless the role may not run it.
    async fn choose_plan(&mut self, txn: &mut Transaction) -> SqlResult<Arc<PreparedPlan>> {
        if self.prepared.wants_custom_plan(&self.ctx)?
            && let Some(custom) =
                Box::pin(self.prepared.custom_plan(&self.db, &self.ctx, txn, &self.params)).await?
        {
            self.prepared = custom;
        }
        self.ctx.check_writer_need(self.prepared.writer_need)?;
        match &self.prepared.denied {
            Some(denied) => Err(denied.clone()),
            None => Ok(self.prepared.clone()),
        }
    }

    /// Returns the whole result of a query that needs no nodes, such as the lookup of a unique key in cached pages.
    fn only_row(
        &mut self,
        plan: &Plan,
        txn: &mut Transaction,
        snapshot: &Snapshot,
    ) -> Option<SqlResult<Option<RowBatch>>> {
        if !self.prepared.before.is_empty() {
            return None;
        }
        let mut cx = plain_cx(&self.db, &self.ctx, txn, snapshot);
        cx.params = &self.params;
        let ran = FirstRow::without_waiting(plan, &cx)?;
        Some(match ran {
            Ok(FirstRow { first, count }) => {
                txn.record_read_dependency(self.ctx.sequence_lsn());
                self.rows = count;
                Ok(first.map(RowBatch::from_row))
            }
            Err(error) => Err(reveal_to_session(&self.db, &self.ctx, Some(txn), error)),
        })
    }

    /// Builds the nodes of a query.
    fn start_query(&mut self, plan: &Plan, snapshot: Snapshot) -> Node {
        let cache: &SubplanCache = self.remembered.get_or_insert_default();
        self.subqueries = self.prepared.before.register_subqueries(cache);
        self.snapshot = Some(snapshot);
        Node::new(plan)
    }

    /// Moves a cursor, and keeps the rows that a FETCH passes. As in the session, a cursor that fails is closed.
    async fn fetch(&mut self, txn: &mut Transaction) -> SqlResult<()> {
        let StatementKind::Fetch { name, direction, is_move } = &self.prepared.kind else { return Ok(()) };
        let mut cursor = cursors::take_cursor(txn, name).ok_or_else(|| cursors::undefined_cursor(name))?;
        if *is_move {
            self.rows = cursor.move_to(*direction, &self.ctx, txn).await?.0;
        } else {
            let (step, count) = RoutineCursor::steps_of(*direction);
            let mut fetched = ReturnedRowsBuilder::new(self.prepared.columns.len());
            while self.rows < count
                && let (_, Some(row)) = cursor.move_to(step, &self.ctx, txn).await?
            {
                sextant_tables::yielding::yield_if_due_amortized().await;
                let (mut batch, snapshot) = (RowBatch::new(row.len()), txn.snapshot());
                batch.push(row);
                fetched.push_batch(batch, &plain_cx(&self.db, &self.ctx, txn, &snapshot)).await?;
                self.rows += 1;
            }
            self.state = State::Returned(fetched.finish().await?);
        }
        cursors::put_back(txn, name, cursor);
        Ok(())
    }

    async fn run_change(&mut self, change: &ModifyTable, txn: &mut Transaction) -> SqlResult<()> {
        let snapshot = self.seen.take().unwrap_or_else(|| txn.snapshot());
        let watch = self.plan_log.as_ref().and_then(|log| log.watch.as_ref());
        self.remembered = Some(new_cache(watch));
        let mut cx = ExecCx {
            params: &self.params,
            subplan_cache: self.remembered.as_deref(),
            has_modifying_cte: self.prepared.has_modifying_cte(),
            ..plain_cx(&self.db, &self.ctx, txn, &snapshot)
        };
        let mut made = PendingCteEvents::default();
        if !self.prepared.before.is_empty() {
            (self.subqueries, made) = Box::pin(self.prepared.before.start(&mut cx)).await?;
            cx.subquery_results = &self.subqueries;
        }
        let changed = match watch {
            Some(watch) => Box::pin(change.run_instrumented(&mut cx, watch, made)).await?,
            None => change.run(&mut cx, None, made).await?,
        };
        self.rows = changed.row_count;
        if !change.returning.is_empty() {
            self.state = State::Returned(changed.returned_rows);
        }
        Ok(())
    }

    async fn run_task(
        &mut self,
        prepared: &PreparedPlan,
        txn: &mut Transaction,
    ) -> SqlResult<Option<RowBatch>> {
        if let (Task::Ddl, Some(tree)) = (&prepared.task, &prepared.statement.tree) {
            let params = Params {
                types: &prepared.parameters,
                values: &self.params,
                variables: prepared.statement.variables.as_ref(),
                used: &prepared.used,
            };
            let given = DdlInput { statement: tree, source: &prepared.statement.source, params };
            self.tag = Box::pin(run_ddl(&self.db, &self.ctx, txn, given, &mut self.notices)).await?;
            self.rows = self.tag.split_once(' ').and_then(|(_, rows)| rows.parse().ok()).unwrap_or(0);
            return Ok(None);
        }
        if matches!(prepared.task, Task::Lock) {
            return Ok(None);
        }
        if let Task::Do(program) = &prepared.task {
            return Box::pin(run_block(&self.db, &self.ctx, txn, program)).await.map(|()| None);
        }
        if let Task::Rules(steps) = &prepared.task {
            let (count, returned) = Box::pin(steps.run(&self.db, &self.ctx, txn, &self.params)).await?;
            self.rows = count;
            self.state = State::Returned(returned);
            return Ok(None);
        }
        let snapshot = self.seen.take().unwrap_or_else(|| txn.snapshot());
        let mut cx = ExecCx { params: &self.params, ..plain_cx(&self.db, &self.ctx, txn, &snapshot) };
        cx.has_modifying_cte = prepared.has_modifying_cte();
        if let Task::Explain(explain) = &prepared.task {
            return Box::pin(explain.0.output_rows_with(&explain.1, &prepared.before, &mut cx))
                .await
                .map(Some);
        }
        let watch = self.plan_log.as_ref().and_then(|log| log.watch.as_ref());
        self.remembered = Some(new_cache(watch));
        cx.subplan_cache = self.remembered.as_deref();
        let mut made = PendingCteEvents::default();
        if !prepared.before.is_empty() {
            (self.subqueries, made) = Box::pin(prepared.before.start(&mut cx)).await?;
        }
        match &prepared.task {
            // Run the query to completion before the CTEs' queued triggers and checks. Functions in the query
            // must not see the triggers' changes, and may insert rows that the checks need.
            Task::Query(plan) if made.has_queued_events() => {
                let mut cx = ExecCx { subquery_results: &self.subqueries, ..cx.reborrow() };
                let returned = Box::pin(async {
                    let (mut node, mut returned) = (Node::instrumented(plan, watch), None);
                    while let Some(batch) = node.fetch(&mut cx).await? {
                        self.rows += batch.len() as u64;
                        returned
                            .get_or_insert_with(|| ReturnedRowsBuilder::new(batch.width()))
                            .push_batch(batch, &cx)
                            .await?;
                    }
                    made.run_queued(&mut cx).await?;
                    cx.txn.record_read_dependency(cx.ctx.sequence_lsn());
                    returned.unwrap_or_else(|| ReturnedRowsBuilder::new(0)).finish().await
                })
                .await?;
                self.state = State::Returned(returned);
                Ok(None)
            }
            Task::Query(plan) => {
                made.run_queued(&mut cx).await?;
                self.state = State::Query(Node::instrumented(plan, watch));
                self.snapshot = Some(snapshot);
                Ok(None)
            }
            Task::Instead(change) => {
                let mut cx = ExecCx { subquery_results: &self.subqueries, ..cx.reborrow() };
                let changed = Box::pin(change.run(&mut cx)).await?;
                made.run_queued(&mut cx).await?;
                self.rows = changed.row_count;
                self.state = State::Returned(changed.returned_rows);
                Ok(None)
            }
            Task::Call(call) => {
                let mut cx = ExecCx { subquery_results: &self.subqueries, ..cx.reborrow() };
                Box::pin(async {
                    let args = cx.values(&call.args, &[]).await?;
                    let mut rows = cx.routines.rows(&call.callee, args, None, &mut cx).await?;
                    if call.callee.result_shape.is_some() { rows.next_batch().await } else { Ok(None) }
                })
                .await
            }
            Task::Change(_)
            | Task::Ddl
            | Task::Lock
            | Task::Explain(_)
            | Task::Do(_)
            | Task::Rules(_)
            | Task::Fetch => Ok(None),
        }
    }

    /// Takes the locks and the snapshot, and replans if the catalog has changed. Returns the plan to run.
    async fn begin_on_writer(&mut self, txn: &mut Transaction) -> SqlResult<Arc<PreparedPlan>> {
        txn.accept_durable_catalog(!matches!(self.prepared.task, Task::Ddl));
        // Take the transaction's snapshot before waiting for locks, except for LOCK TABLE and DDL. After LOCK TABLE, a transaction
        // must see the commits that it waited for. DDL needs a snapshot that includes every catalog change.
        if matches!(
            self.prepared.task,
            Task::Query(_)
                | Task::Change(_)
                | Task::Explain(_)
                | Task::Call(_)
                | Task::Instead(_)
                | Task::Rules(_)
        ) {
            self.db.catalog.ensure_transaction_snapshot(txn).await?;
        }
        loop {
            if !self.prepared.tables.iter().all(|(oid, lock)| txn.try_lock_table(*oid, *lock)) {
                Box::pin(self.lock_tables(txn)).await?;
            }
            // The catalog may have changed during a lock wait.
            if self.prepared.is_stale(&self.db, Some(txn)) {
                self.prepare_again(txn).await?;
                continue;
            }
            if self.prepared.is_planned_for_other_role(&self.ctx) {
                self.prepare_for_role(txn).await?;
                continue;
            }
            let chosen = if self.prepared.partition_locks.is_none() {
                self.choose_plan(txn).await?
            } else if let Some(chosen) = Box::pin(self.lock_partitions(txn)).await? {
                chosen
            } else {
                continue;
            };
            self.db.catalog.wait_until_durable_for(txn).await?;
            // LOCK TABLE takes no snapshot, so that a transaction sees what was committed before the last of its locks.
            if self.seen.is_none() && !matches!(chosen.task, Task::Lock) {
                txn.begin_statement();
            }
            if matches!(chosen.task, Task::Ddl)
                || !self.db.catalog.has_rebuilt_index(txn, &chosen.validity).await
            {
                return Ok(chosen);
            }
        }
    }

    /// Chooses the plan and locks the partitions that it may read. Returns `None` if the plan is stale by then. This precedes the
    /// snapshot, in which a partition that is rewritten during the wait would be empty.
    async fn lock_partitions(&mut self, txn: &mut Transaction) -> SqlResult<Option<Arc<PreparedPlan>>> {
        let generic = self.prepared.clone();
        let chosen = self.choose_plan(txn).await?;
        let locks = sextant_resources::interruptible(|| chosen.partitions_to_lock(&self.params))?;
        lock_tables(txn, &locks).await?;
        if chosen.is_stale(&self.db, Some(txn)) {
            self.prepared = generic;
            self.prepare_again(txn).await?;
            return Ok(None);
        }
        Ok(Some(chosen))
    }

    /// Starts a statement on a replica, where the writer's catalog changes do not wait for local locks.
    async fn begin_on_replica(&mut self, txn: &mut Transaction) -> SqlResult<()> {
        self.lock_tables(txn).await?;
        if self.prepared.is_planned_for_other_role(&self.ctx) {
            self.prepare_for_role(txn).await?;
            self.lock_tables(txn).await?;
        }
        if matches!(self.prepared.task, Task::Lock) {
            return Ok(());
        }
        loop {
            if !self.prepared.validity.is_current(&self.db.catalog, Some(txn)) {
                self.prepare_again(txn).await?;
            } else if self.db.catalog.begin_statement(txn, self.prepared.validity.catalog_version())? {
                let snapshot = self.seen.as_ref().map(|seen| seen.lsn).or(txn.current_snapshot_lsn());
                let tables = self.prepared.tables.iter().map(|(oid, _)| *oid);
                return snapshot.map_or(Ok(()), |at| {
                    self.db.catalog.check_not_restructured_since(at, &self.prepared.view, tables)
                });
            }
        }
    }

    /// Makes the statement use its caller's snapshot, as statements in non-volatile functions do.
    pub(crate) fn set_snapshot(&mut self, seen: Option<Snapshot>) {
        self.seen = seen;
    }

    /// Returns the number of rows processed.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.rows
    }

    /// Forwards this statement's notices to the client, when it runs inside a routine or rule.
    pub(crate) fn forward_notices(&mut self) {
        std::mem::take(&mut self.notices).into_iter().for_each(|notice| self.ctx.queue_notice(notice));
    }

    async fn lock_tables(&self, txn: &mut Transaction) -> SqlResult<()> {
        let prepared = &self.prepared;
        if prepared.wait == LockWait::Block {
            return lock_tables(txn, &prepared.tables).await;
        }
        for (oid, lock) in &prepared.tables {
            txn.lock_table(*oid, *lock, LockWait::NoWait).await.map_err(|error| match error {
                TxnError::LockNotAvailable => {
                    let view = self.db.catalog.view(None);
                    let name = view.table(*oid).map_or_else(|| oid.to_string(), |t| t.name.clone());
                    let message = format!("could not obtain lock on relation \"{name}\"");
                    SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message)
                }
                other => other.into(),
            })?;
        }
        Ok(())
    }

    /// Switches to a plan for the current role.
    async fn prepare_for_role(&mut self, txn: &mut Transaction) -> SqlResult<()> {
        let other = self.prepared.clone();
        // The parameters of a stale plan may need a conversion.
        if other.is_stale(&self.db, Some(txn)) || !matches!(other.task, Task::Query(_) | Task::Change(_)) {
            return self.prepare_again(txn).await;
        }
        match other.role_plans.find(&self.db, &self.ctx, txn) {
            Some(known) => self.prepared = known,
            None => {
                self.prepare_again(txn).await?;
                other.role_plans.keep(&self.prepared);
            }
        }
        Ok(())
    }

    async fn prepare_again(&mut self, txn: &mut Transaction) -> SqlResult<()> {
        let declared = self.prepared.parameter_types_for_replanning();
        let statement = &self.prepared.statement;
        let first = self.prepared.first_catalog.clone();
        let again =
            Box::pin(prepare_again(&self.db, &self.ctx, Some(txn), statement, &declared, first)).await?;
        self.prepared.check_same_result_columns(&again)?;
        let (before, now) = (self.prepared.catalog_snapshot(), again.catalog_snapshot());
        // A routine's statement is bound with the columns that its variables had.
        if RowConverter::new(&before, &now).convert_all(&mut self.params, again.parameters.iter().copied())?
            && !again.used.is_empty()
        {
            return Err(changed_row_type());
        }
        self.prepared = again;
        Ok(())
    }

    /// Returns the command tag, such as "UPDATE 1". Valid once `next_batch` has returned `None`.
    #[must_use]
    pub fn command_tag(&self) -> String {
        self.command_tag_with(self.rows).into_owned()
    }

    /// Like [`Execution::command_tag`], with another number of rows.
    #[must_use]
    pub fn command_tag_with(&self, count: u64) -> Cow<'static, str> {
        // Most short statements have one row or none, and their tags need no formatting.
        macro_rules! counted {
            ($command:literal) => {
                match count {
                    0 => Cow::Borrowed(concat!($command, " 0")),
                    1 => Cow::Borrowed(concat!($command, " 1")),
                    more => Cow::Owned(format!(concat!($command, " {}"), more)),
                }
            };
        }
        match &self.prepared.kind {
            StatementKind::Insert => counted!("INSERT 0"),
            StatementKind::Update => counted!("UPDATE"),
            StatementKind::Delete => counted!("DELETE"),
            StatementKind::Merge => counted!("MERGE"),
            StatementKind::CopyTo(_) => counted!("COPY"),
            StatementKind::Explain(_) => Cow::Borrowed("EXPLAIN"),
            StatementKind::Lock => Cow::Borrowed("LOCK TABLE"),
            StatementKind::Call => Cow::Borrowed("CALL"),
            StatementKind::Do => Cow::Borrowed("DO"),
            StatementKind::Ddl => self.tag.clone(),
            _ => counted!("SELECT"),
        }
    }

    /// Returns the settings for formatting result values.
    #[must_use]
    pub fn formatting(&self) -> FormatContext<'_> {
        self.ctx.formatting(&self.ctx)
    }

    /// Whether [`Execution::take_notices`] would return any.
    #[inline]
    #[must_use]
    pub fn has_notices(&self) -> bool {
        self.ctx.has_notices() || !self.notices.is_empty()
    }

    /// Returns the notices raised since the previous call.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        let mut all = self.ctx.take_notices();
        all.append(&mut self.notices);
        all
    }
}

fn new_cache(watch: Option<&Instrumentation>) -> Box<SubplanCache> {
    match watch {
        Some(watch) => Box::new(SubplanCache::instrumented(watch)),
        None => Box::default(),
    }
}
