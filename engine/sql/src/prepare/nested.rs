//! Runs a statement of a routine in the routine's own context. Unlike an [`Execution`](super::Execution), it
//! takes no locks, replans only after REINDEX and cannot be left open, so it copies nothing.

use std::sync::Arc;
use std::time::Instant;

use sextant_executor::{ExecCx, FirstRow, PendingCteEvents, PlainInsert, ReturnedRowsBuilder, SubplanCache};
use sextant_expr::Expr;
use sextant_planner::Plan;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::{Datum, SqlError, SqlResult};

use super::task::Task;
use super::{PreparedPlan, prepare_again};
use crate::routines::plain_cx;
use crate::row_details::reveal_to_session;

/// What the caller does with the rows of a query.
pub(crate) enum RowUse<'a> {
    /// It keeps the first. The query stops after this many, if a number is given.
    First(Option<usize>),
    All(&'a mut ReturnedRowsBuilder),
}

impl PreparedPlan {
    /// Whether the transaction is known to hold the statement's table locks.
    pub(crate) fn is_locked(&self, txn: &Transaction) -> bool {
        txn.has_recently_locked(&self.tables)
    }

    /// Whether the statement needs no preparation before [`PreparedPlan::run_nested`].
    pub(crate) fn can_run_nested(
        &self,
        db: &OpenDatabase,
        ctx: &SessionContext,
        txn: &mut Transaction,
    ) -> bool {
        if !matches!(self.task, Task::Query(_) | Task::Change(_) | Task::Call(_)) || db.is_replica() {
            return false;
        }
        txn.accept_durable_catalog(true);
        let version = db.catalog.version(Some(txn));
        let has_transaction_snapshot = || {
            let catalog = db.catalog.snapshot_for_system_relations(txn);
            txn.current_snapshot_lsn().is_some()
                && catalog.as_ref().map(Arc::as_ptr) == ctx.catalog_at_snapshot().map(Arc::as_ptr)
        };
        self.validity.catalog_version() == version
            && matches!(ctx.catalog_snapshot(), Some(view) if view.version == version)
            && self.is_locked(txn)
            && self.partition_locks.is_none()
            && self.denied.is_none()
            && !self.has_modifying_cte()
            && !self.is_planned_for_other_role(ctx)
            && !matches!(ctx.execution_paths().auto_explain, Some(log) if log.includes_nested)
            && match txn.isolation().uses_transaction_snapshot() {
                true => has_transaction_snapshot(),
                false => ctx.catalog_at_snapshot().is_none(),
            }
    }

    /// Runs the statement, with a new snapshot unless it gets its caller's.
    pub(crate) async fn run_nested(
        &self,
        (db, ctx, txn): (&Arc<OpenDatabase>, &SessionContext, &mut Transaction),
        caller_snapshot: Option<&Snapshot>,
        params: &[Datum],
        wanted: RowUse<'_>,
    ) -> SqlResult<FirstRow> {
        let (began, version) = (Instant::now(), self.validity.catalog_version());
        if caller_snapshot.is_none() && !ctx.computes_key() {
            db.txns.ensure_current_writer().await?;
        }
        db.catalog.wait_until_durable_for(txn).await?;
        let own_snapshot;
        let snapshot = match caller_snapshot {
            Some(snapshot) => snapshot,
            None => {
                txn.begin_statement();
                own_snapshot = txn.snapshot();
                &own_snapshot
            }
        };
        let custom = if db.catalog.has_rebuilt_index(txn, &self.validity).await {
            let (declared, first) = (self.parameter_types_for_replanning(), self.first_catalog.clone());
            let again =
                Box::pin(prepare_again(db, ctx, Some(txn), &self.statement, &declared, first)).await?;
            self.check_same_result_columns(&again)?;
            Some(again)
        } else if self.wants_custom_plan(ctx)? {
            Box::pin(self.custom_plan(db, ctx, txn, params)).await?
        } else {
            None
        };
        let (plan, cache) = (custom.as_deref().unwrap_or(self), SubplanCache::default());
        let subqueries = plan.before.register_subqueries(&cache);
        let mut cx = plain_cx(db, ctx, txn, snapshot);
        (cx.params, cx.subquery_results, cx.subplan_cache) = (params, &subqueries[..], Some(&cache));
        let ran = match plan.first_row(wanted, &mut cx).await {
            Ok(ran) => ran,
            Err(error) => return Err(reveal_to_session(db, ctx, Some(txn), error)),
        };
        if db.catalog.version(Some(txn)) != version {
            self.check_not_altered(db, txn, (params, &cache))?;
            self.check_row_types(db, txn)?;
        }
        if let Some(tally) = &self.tally {
            tally.record_execution(began.elapsed(), ran.count);
        }
        Ok(ran)
    }

    /// Returns the select list of a query that consists of nothing else, and needs no lock or check.
    pub(crate) fn as_select_list(&self) -> Option<&[Expr]> {
        let Task::Query(Plan::Project(input, list)) = &self.task else { return None };
        let is_plain = self.before.is_empty()
            && self.tables.is_empty()
            && self.watched_row_types.is_empty()
            && self.denied.is_none();
        (is_plain && matches!(**input, Plan::One)).then_some(&list[..])
    }

    pub(crate) fn as_plain_insert(&self) -> Option<PlainInsert> {
        match &self.task {
            Task::Change(change) if self.before.is_empty() => change.as_plain_insert(),
            _ => None,
        }
    }

    /// Like [`PreparedPlan::run_nested`] for a plain INSERT, which reads nothing and cannot run DDL.
    pub(crate) async fn run_plain_insert(
        &self,
        (db, ctx, txn): (&Arc<OpenDatabase>, &SessionContext, &mut Transaction),
        insert: &PlainInsert,
        params: &[Datum],
    ) -> SqlResult<()> {
        let Task::Change(change) = &self.task else { return Err(SqlError::internal("INSERT has no plan")) };
        let began = Instant::now();
        db.catalog.wait_until_durable_for(txn).await?;
        txn.begin_statement();
        let snapshot = txn.snapshot();
        let mut cx = plain_cx(db, ctx, txn, &snapshot);
        cx.params = params;
        let inserted = change.run_plain_insert(insert, &mut cx).await;
        inserted.map_err(|error| reveal_to_session(db, ctx, Some(txn), error))?;
        if let Some(tally) = &self.tally {
            tally.record_execution(began.elapsed(), 1);
        }
        Ok(())
    }

    async fn first_row(&self, wanted: RowUse<'_>, cx: &mut ExecCx<'_>) -> SqlResult<FirstRow> {
        if let Some(denied) = &self.denied {
            return Err(denied.clone());
        }
        match &self.task {
            Task::Query(plan) => {
                let ran = match wanted {
                    RowUse::First(limit) => FirstRow::of_query(plan, limit, cx).await,
                    RowUse::All(rows) => {
                        rows.push_query(plan, cx).await.map(|count| FirstRow { first: None, count })
                    }
                };
                cx.txn.record_read_dependency(cx.ctx.sequence_lsn());
                ran
            }
            Task::Change(change) => {
                let mut changed = change.run(cx, None, PendingCteEvents::default()).await?;
                Ok(FirstRow { first: changed.returned_rows.next_row().await?, count: changed.row_count })
            }
            Task::Call(call) => {
                let args = cx.values(&call.args, &[]).await?;
                let mut rows = cx.routines.rows(&call.callee, args, None, cx).await?;
                let first = rows.next_row().await?.filter(|_| call.callee.result_shape.is_some());
                Ok(FirstRow { count: u64::from(first.is_some()), first })
            }
            _ => Err(SqlError::internal("a utility statement ran as a query")),
        }
    }
}
