//! Sends the changes of a foreign table to its server.
//!
//! Invariant: all rows are computed before the first is sent, so that the statement never reads its own changes.
//! A BEFORE ROW trigger does see them, and so does a volatile routine in the source of an INSERT.

use std::collections::HashSet;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::Expr;
use sextant_expr::foreign::{ForeignRelation, remote_literal, with_remote_format};
use sextant_planner::{Instrumentation, Plan};
use sextant_query::bind::{BoundCheck, ForeignKeyGraph};
use sextant_session::SessionContext;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};

use super::{Action, ForeignChange, Method};
use crate::modify::dml::{ModifyProgress, ModifyTable};
use crate::modify::foreign_keys::AfterEventQueue;
use crate::modify::triggers::FireTriggers;
use crate::modify::write_checks::check_views;
use crate::projection::project;
use crate::{ExecCx, Node, ReturnedRows, ReturnedRowsBuilder};

/// The most statements that one message to the server has.
const STATEMENTS_MAX: usize = 256;
/// The size from which a statement or a message takes no further rows.
const MESSAGE_BYTES: usize = 1 << 20;

/// The local work for each changed row.
#[derive(Clone, Copy)]
pub(super) struct Effects<'a> {
    pub(super) graph: &'a ForeignKeyGraph,
    /// Whether the rows have already passed their BEFORE triggers.
    pub(super) has_fired_before: bool,
    /// The statement and the index of this table among its leaves, if it is a partition of the target.
    pub(super) partition: Option<(&'a ModifyTable, usize)>,
    pub(super) view_checks: &'a [BoundCheck],
    pub(super) returning: &'a [Expr],
}

/// What is kept of a row of an UPDATE or DELETE until the server has changed it.
#[derive(Default)]
struct Pending {
    /// The columns that follow the changed row for RETURNING.
    joined: Vec<Datum>,
    /// The old row, if a trigger needs it.
    old: Option<Vec<Datum>>,
}

/// The statements of one message to the server.
#[derive(Default)]
struct Message {
    sql: String,
    /// One entry for each statement.
    pending: Vec<Pending>,
}

impl Message {
    fn push(&mut self, statement: &str, pending: Pending) {
        self.sql.push_str(if self.sql.is_empty() { "" } else { "; " });
        self.sql.push_str(statement);
        self.pending.push(pending);
    }

    fn is_full(&self) -> bool {
        self.pending.len() >= STATEMENTS_MAX || self.sql.len() >= MESSAGE_BYTES
    }
}

/// Inserts rows of COPY FROM that have passed their BEFORE triggers, and queues their AFTER triggers in `keys`. Returns how many
/// the server has stored.
pub async fn copy_to_foreign_table(
    (relation, graph): (Arc<ForeignRelation>, &ForeignKeyGraph),
    rows: RowBatch,
    keys: &mut AfterEventQueue,
    cx: &mut ExecCx<'_>,
) -> SqlResult<u64> {
    let change =
        ForeignChange::of_given_rows((relation, graph), Action::Insert { skips_conflicts: false }, None);
    change.check_allowed()?;
    let mut changed = ModifyProgress::new(0, std::mem::take(keys));
    let effects =
        Effects { graph, has_fired_before: true, partition: None, view_checks: &[], returning: &[] };
    change.send_rows(ReturnedRows::from_batches(vec![rows]), effects, cx, &mut changed).await?;
    *keys = changed.keys;
    Ok(changed.count)
}

impl ForeignChange {
    pub(super) fn check_allowed(&self) -> SqlResult<()> {
        let what = match self.action {
            Action::Insert { .. } => "inserts",
            Action::Update(_) => "updates",
            Action::Delete => "deletes",
        };
        self.relation.check_allowed("updatable", what)
    }

    pub(in crate::modify) async fn run(
        &self,
        modify: &ModifyTable,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        self.check_allowed()?;
        let effects = Effects {
            graph: &modify.foreign_key_graph,
            has_fired_before: false,
            partition: None,
            view_checks: &modify.view_checks,
            returning: &modify.returning,
        };
        match &self.method {
            Method::Direct(clauses) => {
                let values = cx.values(&clauses.args, &[]).await?;
                let sql =
                    self.statement(&with_remote_format(cx.ctx, |format| clauses.render(&values, format)));
                self.send(Message { sql, pending: vec![Pending::default()] }, effects, cx, changed).await
            }
            Method::Rows(plan)
                if matches!(self.action, Action::Insert { .. }) && plan.can_see_earlier_row_changes() =>
            {
                let mut source = modify.source_node(plan, watch);
                while let Some(batch) = source.next_boxed(cx).await? {
                    self.send_rows(ReturnedRows::from_batches(vec![batch]), effects, cx, changed).await?;
                }
                Ok(())
            }
            Method::Rows(plan) => {
                let rows = self.new_rows(plan, cx, watch).await?;
                self.send_rows(rows, effects, cx, changed).await
            }
        }
    }

    /// Whether each result of [`ForeignChange::new_rows`] ends with the old row.
    pub(super) fn keeps_old_rows(&self) -> bool {
        self.row_triggers.any() && !matches!(self.action, Action::Insert { .. })
    }

    /// Each row has the table's columns, then those that follow them for RETURNING, and then the old row if that is kept.
    pub(super) async fn send_rows(
        &self,
        mut rows: ReturnedRows,
        effects: Effects<'_>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let (width, mut message) = (self.relation.table.columns.len(), Message::default());
        let triggers = effects.graph.triggers.get(&self.relation.table.oid);
        let before = triggers.filter(|_| self.row_triggers.before && !effects.has_fired_before);
        if matches!(self.action, Action::Update(_)) {
            changed.keys.assigned_columns = Some(self.assigned_columns().into());
        }
        while let Some(mut row) = rows.next_row().await? {
            yielding::yield_if_due_amortized().await;
            let old = self.keeps_old_rows().then(|| row.split_off(row.len() - width));
            let joined = row.split_off(width);
            if let Some(triggers) = before {
                let (event, set) = (self.events()[0], changed.keys.assigned_columns.as_deref());
                let fired = triggers.fire_before_row(event, old.as_deref(), Some(row), set, cx);
                let Some(kept) = Box::pin(fired).await? else { continue };
                row = kept;
            }
            if let (Some((modify, leaf)), Action::Update(_)) = (effects.partition, &self.action) {
                modify.check_updated_foreign_row(leaf, &row, cx).await?;
            }
            let statement = self.row_statement((&row, &joined), &mut rows, cx.ctx).await?;
            message.push(&statement, Pending { joined, old });
            if message.is_full() || before.is_some() {
                self.send(std::mem::take(&mut message), effects, cx, changed).await?;
            }
        }
        self.send(message, effects, cx, changed).await
    }

    /// Returns the rows of the plan with the assignments applied, and with each target row only once.
    async fn new_rows(
        &self,
        plan: &Plan,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
    ) -> SqlResult<ReturnedRows> {
        let (mut node, width) = (Node::instrumented(plan, watch), self.relation.table.columns.len());
        let (mut all, mut seen) = (None, HashSet::new());
        let old_width = if self.keeps_old_rows() { width } else { 0 };
        while let Some(batch) = node.next_boxed(cx).await? {
            let mut rows = RowBatch::new(batch.width() + old_width);
            for old in batch.rows() {
                yielding::yield_if_due_amortized().await;
                if old.len() > width + 1 && !seen.insert(old[width].as_str().unwrap_or_default().to_owned()) {
                    continue;
                }
                let mut new = [old, &old[..old_width]].concat();
                if let Action::Update(assignments) = &self.action {
                    for (column, value) in assignments {
                        new[*column] = cx.value(value, old).await?;
                    }
                }
                rows.push(new);
            }
            if !rows.is_empty() {
                all.get_or_insert_with(|| ReturnedRowsBuilder::new(rows.width()))
                    .push_batch(rows, cx)
                    .await?;
            }
        }
        match all {
            Some(all) => all.finish().await,
            None => Ok(ReturnedRows::empty()),
        }
    }

    /// Returns the statement for a row. That of an INSERT may take further ones from `rows`.
    async fn row_statement(
        &self,
        (row, joined): (&[Datum], &[Datum]),
        rows: &mut ReturnedRows,
        ctx: &SessionContext,
    ) -> SqlResult<String> {
        let relation = &self.relation;
        let location = joined.first().and_then(Datum::as_str).unwrap_or("false");
        let clauses = match &self.action {
            Action::Delete => format!(" WHERE {location}"),
            Action::Update(_) => {
                // A BEFORE trigger can change any column.
                let columns =
                    if self.row_triggers.before { relation.live_columns() } else { self.assigned_columns() };
                let set = |n: usize| format!("{} = {}", relation.remote_column(n), self.literal(row, n, ctx));
                let sets: Vec<String> = columns.into_iter().map(set).collect();
                format!(" SET {} WHERE {location}", sets.join(", "))
            }
            Action::Insert { skips_conflicts } => {
                let conflict = if *skips_conflicts { " ON CONFLICT DO NOTHING" } else { "" };
                // The rows of one statement share their joined columns.
                self.values_clause(row, Some(rows).filter(|_| joined.is_empty()), ctx).await? + conflict
            }
        };
        Ok(self.statement(&clauses))
    }

    /// Returns the column list and the VALUES of an INSERT of `first`, and of as many of `rest` as `batch_size` allows.
    async fn values_clause(
        &self,
        first: &[Datum],
        rest: Option<&mut ReturnedRows>,
        ctx: &SessionContext,
    ) -> SqlResult<String> {
        let columns = self.relation.live_columns();
        if columns.is_empty() {
            return Ok(" DEFAULT VALUES".to_owned());
        }
        let tuple =
            |row: &[Datum]| columns.iter().map(|n| self.literal(row, *n, ctx)).collect::<Vec<_>>().join(", ");
        let mut sql = format!(" ({}) VALUES ({})", self.relation.remote_list(&columns), tuple(first));
        let Some(rest) = rest.filter(|_| !self.row_triggers.before) else { return Ok(sql) };
        for _ in 1..self.relation.size_option("batch_size").unwrap_or(1) {
            let Some(row) = rest.next_row().await? else { break };
            sql.push_str(&format!(", ({})", tuple(&row)));
            if sql.len() >= MESSAGE_BYTES {
                break;
            }
        }
        Ok(sql)
    }

    /// Returns the value of a column as SQL. The server computes a generated column.
    fn literal(&self, row: &[Datum], n: usize, ctx: &SessionContext) -> String {
        match &self.relation.table.columns[n] {
            column if column.generated => "DEFAULT".to_owned(),
            column => with_remote_format(ctx, |format| remote_literal(&row[n], column.ty, format)),
        }
    }

    /// Runs the statements of a message, and applies `effects` to the rows that the server has stored.
    async fn send(
        &self,
        message: Message,
        effects: Effects<'_>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        if message.pending.is_empty() {
            return Ok(());
        }
        let returned = self.returned.as_deref().unwrap_or_default();
        let results = cx.routines.change_foreign_rows(&self.relation, (&message.sql, returned), cx).await?;
        for ((count, rows), Pending { joined, old }) in results.into_iter().zip(message.pending) {
            changed.count += count;
            for mut row in rows {
                yielding::yield_if_due_amortized().await;
                if self.row_triggers.after {
                    let new = (!matches!(self.action, Action::Delete)).then_some(&row[..]);
                    let table = self.relation.table.oid;
                    changed.keys.record_row_change(effects.graph, table, old.as_deref(), new, cx).await?;
                }
                let mut target = &self.relation.table;
                if let Some((modify, leaf)) = effects.partition {
                    (target, row) = (&modify.table, modify.leaf_tables.get(leaf).to_target_layout(row));
                }
                check_views(target, effects.view_checks, &row, cx).await?;
                if !effects.returning.is_empty() {
                    row.extend_from_slice(&joined);
                    let one = RowBatch::from_row(row);
                    let output = project(&one, &mut 0, effects.returning, cx).await?;
                    changed.returned.push_batch(output, cx).await?;
                }
            }
        }
        Ok(())
    }
}
