//! Sends the changes of a foreign table to its server.
//!
//! Invariant: all rows are computed before the first is sent, so that the statement never reads its own changes.

use std::collections::HashSet;

use sextant_catalog::RowBatch;
use sextant_expr::foreign::{remote_format, remote_literal};
use sextant_planner::{Instrumentation, Plan};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult, TypeCatalog};

use super::{Action, ForeignChange, Method};
use crate::modify::constraints::violated_check_option;
use crate::modify::dml::{ModifyProgress, ModifyTable};
use crate::projection::project;
use crate::{ExecCx, Node, ReturnedRows, ReturnedRowsBuilder};

/// The most statements that one message to the server has.
const STATEMENTS_MAX: usize = 256;
/// The size from which a statement or a message takes no further rows.
const MESSAGE_BYTES: usize = 1 << 20;

/// The statements of one message to the server.
#[derive(Default)]
struct Message {
    sql: String,
    /// For each statement, the columns that follow the changed row for RETURNING.
    joined: Vec<Vec<Datum>>,
}

impl Message {
    fn push(&mut self, statement: &str, joined: Vec<Datum>) {
        self.sql.push_str(if self.sql.is_empty() { "" } else { "; " });
        self.sql.push_str(statement);
        self.joined.push(joined);
    }

    fn is_full(&self) -> bool {
        self.joined.len() >= STATEMENTS_MAX || self.sql.len() >= MESSAGE_BYTES
    }
}

impl ForeignChange {
    pub(in crate::modify) async fn run(
        &self,
        modify: &ModifyTable,
        cx: &mut ExecCx<'_>,
        watch: Option<&Instrumentation>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let what = match self.action {
            Action::Insert { .. } => "inserts",
            Action::Update(_) => "updates",
            Action::Delete => "deletes",
        };
        self.relation.check_allowed("updatable", what)?;
        let mut message = Message::default();
        match &self.method {
            Method::Direct(clauses) => {
                let values = cx.values(&clauses.args, &[]).await?;
                message.push(&self.statement(&clauses.render(&values, &remote_format(cx.ctx))), Vec::new());
            }
            Method::Rows(plan) => {
                let mut rows = self.new_rows(plan, cx, watch).await?;
                while let Some((statement, joined)) = self.next_statement(&mut rows, cx.ctx).await? {
                    message.push(&statement, joined);
                    if message.is_full() {
                        self.send(std::mem::take(&mut message), modify, cx, changed).await?;
                    }
                }
            }
        }
        self.send(message, modify, cx, changed).await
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
        while let Some(batch) = node.next_boxed(cx).await? {
            let mut rows = RowBatch::new(batch.width());
            for old in batch.rows() {
                yielding::yield_if_due_amortized().await;
                if old.len() > width + 1 && !seen.insert(old[width].as_str().unwrap_or_default().to_owned()) {
                    continue;
                }
                let mut new = old.to_vec();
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

    /// Returns the statement for the next rows, and the columns that follow the table's in the row of an UPDATE or DELETE.
    async fn next_statement(
        &self,
        rows: &mut ReturnedRows,
        catalog: &dyn TypeCatalog,
    ) -> SqlResult<Option<(String, Vec<Datum>)>> {
        let Some(mut row) = rows.next_row().await? else { return Ok(None) };
        let (relation, width) = (&self.relation, self.relation.table.columns.len());
        let location = row.get(width).and_then(Datum::as_str).unwrap_or("false");
        let clauses = match &self.action {
            Action::Delete => format!(" WHERE {location}"),
            Action::Update(assignments) => {
                let set =
                    |n: usize| format!("{} = {}", relation.remote_column(n), self.literal(&row, n, catalog));
                let sets: Vec<String> = assignments.iter().map(|(n, _)| set(*n)).collect();
                format!(" SET {} WHERE {location}", sets.join(", "))
            }
            Action::Insert { skips_conflicts } => {
                let conflict = if *skips_conflicts { " ON CONFLICT DO NOTHING" } else { "" };
                self.values_clause(&row, rows, catalog).await? + conflict
            }
        };
        Ok(Some((self.statement(&clauses), row.split_off(width))))
    }

    /// Returns the column list and the VALUES of an INSERT of `first`, and of as many of `rest` as `batch_size` allows.
    async fn values_clause(
        &self,
        first: &[Datum],
        rest: &mut ReturnedRows,
        catalog: &dyn TypeCatalog,
    ) -> SqlResult<String> {
        let columns: Vec<usize> = self.relation.table.live_columns().map(|(n, _)| n).collect();
        if columns.is_empty() {
            return Ok(" DEFAULT VALUES".to_owned());
        }
        let tuple = |row: &[Datum]| {
            columns.iter().map(|n| self.literal(row, *n, catalog)).collect::<Vec<_>>().join(", ")
        };
        let mut sql = format!(" ({}) VALUES ({})", self.relation.remote_list(&columns), tuple(first));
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
    fn literal(&self, row: &[Datum], n: usize, catalog: &dyn TypeCatalog) -> String {
        match &self.relation.table.columns[n] {
            column if column.generated => "DEFAULT".to_owned(),
            column => remote_literal(&row[n], column.ty, &remote_format(catalog)),
        }
    }

    /// Runs the statements of a message, and applies WITH CHECK OPTION and RETURNING to the rows that the server has stored.
    async fn send(
        &self,
        message: Message,
        modify: &ModifyTable,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        if message.joined.is_empty() {
            return Ok(());
        }
        let returned = self.returned.as_deref().unwrap_or_default();
        let results = cx.routines.change_foreign_rows(&self.relation, (&message.sql, returned), cx).await?;
        for ((count, rows), joined) in results.into_iter().zip(message.joined) {
            changed.count += count;
            for mut row in rows {
                yielding::yield_if_due_amortized().await;
                if let Some(violation) = violated_check_option(&modify.view_checks, &row, cx).await? {
                    return Err(violation);
                }
                if !modify.returning.is_empty() {
                    row.extend_from_slice(&joined);
                    let one = RowBatch::from_row(row);
                    let output = project(&one, &mut 0, &modify.returning, cx).await?;
                    changed.returned.push_batch(output, cx).await?;
                }
            }
        }
        Ok(())
    }
}
