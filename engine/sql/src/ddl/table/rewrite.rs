//! Table rewrites, for an ALTER TABLE that changes stored bytes: a column type change, or a new column whose value differs between
//! rows.
//!
//! As in PostgreSQL, the copied rows belong to this transaction, so an older snapshot sees the table as empty. Where PostgreSQL needs
//! no rewrite, `reencode` keeps the older row versions.

use std::sync::Arc;

use sextant_catalog::{TableInfo, relation, stored, validate_exclusion};
use sextant_executor::{ExecCx, enforce_check_constraints};
use sextant_expr::Expr;
use sextant_query::bind::RowConstraints;
use sextant_tables::table::{RowBatch, RowId, RowVersionScan, TableScan};
use sextant_values::{Datum, SqlResult};

use super::alter::contains_nulls_error;
use super::check::existing_row_violation;
use crate::ddl::Ddl;
use crate::routines::plain_cx;

/// Copied rows are written out once their string data reaches this many bytes.
const REWRITE_BATCH_BYTES: usize = 1 << 20;

impl Ddl<'_> {
    /// Rewrites a locked table to match `changed`. `values` computes the changed columns from the old row. The other columns,
    /// generated ones included, keep their values. Checks NOT NULL, and the CHECK constraints on the changed columns.
    pub(crate) async fn rewrite(
        &mut self,
        table: &Arc<TableInfo>,
        changed: TableInfo,
        values: &[(usize, Expr)],
    ) -> SqlResult<Arc<TableInfo>> {
        let changed = self.empty_copy(table, changed).await?;
        let rules = self.rules_of_rewrite(&changed, values)?;
        let snapshot = self.txn.snapshot();
        let mut scan = TableScan::new(self.txn.unbounded_snapshot());
        let mut batch = RowBatch::new();
        while scan.next_batch(&table.store, &mut batch).await? {
            let (mut copies, mut strings) = (sextant_catalog::RowBatch::new(changed.columns.len()), 0);
            for (id, bytes) in batch.iter() {
                let old = stored::decode(table, id, bytes, |_| true).await?;
                let mut cx = plain_cx(self.db, self.ctx, self.txn, &snapshot);
                let new = with_new_values(&mut cx, &old, &changed, values).await?;
                check_new_row(&mut cx, &new, &changed, &rules).await?;
                strings += new.iter().map(Datum::heap_bytes).sum::<usize>();
                copies.push(new);
                if strings >= REWRITE_BATCH_BYTES {
                    self.store_copies(&changed, &copies).await?;
                    (copies, strings) = (sextant_catalog::RowBatch::new(changed.columns.len()), 0);
                }
            }
            self.store_copies(&changed, &copies).await?;
        }
        self.finish_copy(table, changed).await
    }

    /// Rewrites a locked table whose values keep their meaning but are stored differently in `changed`. Older snapshots still see
    /// their rows. `values` must not fail, because it also converts deleted rows. NOT NULL and CHECK constraints are not checked.
    pub(crate) async fn reencode(
        &mut self,
        table: &Arc<TableInfo>,
        changed: TableInfo,
        values: &[(usize, Expr)],
    ) -> SqlResult<Arc<TableInfo>> {
        let changed = self.empty_copy(table, changed).await?;
        let (mut scan, snapshot) = (RowVersionScan::default(), self.txn.snapshot());
        while let Some(mut histories) = scan.next_batch(&table.store).await? {
            let first = changed.store.allocate_row_ids(histories.len() as u64).await?;
            for (id, history) in (first.0..).map(RowId).zip(&mut histories) {
                let old_id = history.row_id;
                for bytes in history.rows_mut() {
                    let old = stored::decode(table, old_id, bytes, |_| true).await?;
                    let mut cx = plain_cx(self.db, self.ctx, self.txn, &snapshot);
                    let new = with_new_values(&mut cx, &old, &changed, values).await?;
                    *bytes = stored::encode_new_row(self.txn, &changed, id, &new).await?;
                }
            }
            changed.store.insert_reencoded(self.txn, first, histories).await?;
        }
        self.finish_copy(table, changed).await
    }

    async fn store_copies(
        &mut self,
        changed: &TableInfo,
        copies: &sextant_catalog::RowBatch,
    ) -> SqlResult<()> {
        relation::insert_unindexed(self.txn, changed, copies).await?;
        changed.store.stats.discount_copied_rows(copies.len() as u64);
        Ok(())
    }

    async fn empty_copy(&mut self, table: &TableInfo, changed: TableInfo) -> SqlResult<TableInfo> {
        self.refuse_blocking_rewrite(table)?;
        self.db.catalog.create_empty_copy(self.txn, table, without_missing_values(changed)).await
    }

    /// Builds the indexes of the filled copy `changed`, and makes it replace `table`.
    async fn finish_copy(&mut self, table: &Arc<TableInfo>, changed: TableInfo) -> SqlResult<Arc<TableInfo>> {
        self.txn.begin_statement();
        self.db.catalog.fill_indexes(self.txn, &changed, self.ctx.maintenance_memory()).await?;
        for index in changed.indexes.iter().filter(|index| index.exclusion.is_some()) {
            validate_exclusion(self.txn, &changed, index).await?;
        }
        self.db.catalog.alter_table(self.txn, table, changed).await
    }

    /// Checks the privileges that `values` need, and returns the constraints to check for each rewritten row.
    pub(super) fn rules_of_rewrite(
        &mut self,
        changed: &TableInfo,
        values: &[(usize, Expr)],
    ) -> SqlResult<RowConstraints> {
        values.iter().try_for_each(|(_, value)| self.binder()?.require_calls(value))?;
        // Skip NOT VALID constraints, which existing rows need not satisfy.
        let checks = changed.checks.iter().filter(|check| check.valid).cloned().collect();
        let mut rules = self.binder()?.bind_row_constraints(&TableInfo { checks, ..changed.clone() })?;
        // The rows already satisfy the constraints on unchanged columns, whose functions must not run as the current role.
        rules.checks.retain(|check| {
            let mut columns = Vec::new();
            check.condition.collect_columns(&mut columns);
            values.iter().any(|(n, _)| columns.contains(n))
        });
        Ok(rules)
    }
}

/// Removes the values for columns that older rows lack, because every rewritten row stores all columns.
pub(super) fn without_missing_values(mut table: TableInfo) -> TableInfo {
    table.columns.iter_mut().for_each(|column| column.missing = Datum::Null);
    table.layout = TableInfo::row_layout_for(&table.columns);
    table
}

/// Converts the row `old` to the table definition `changed`, computing the altered columns from the
/// expressions in `values`.
pub(super) async fn with_new_values(
    cx: &mut ExecCx<'_>,
    old: &[Datum],
    changed: &TableInfo,
    values: &[(usize, Expr)],
) -> SqlResult<Vec<Datum>> {
    let mut new = old.to_vec();
    new.resize(changed.columns.len(), Datum::Null);
    stored::clear_dropped_columns(changed, &mut new);
    for (n, value) in values {
        new[*n] = cx.value(value, old).await?;
    }
    Ok(new)
}

/// Checks the constraints of a rewritten row.
pub(super) async fn check_new_row(
    cx: &mut ExecCx<'_>,
    new: &[Datum],
    changed: &TableInfo,
    rules: &RowConstraints,
) -> SqlResult<()> {
    let is_required = |n: usize| cx.db.catalog.snapshot_for(Some(cx.txn)).stores_no_null(changed, n);
    if let Some((n, _)) =
        changed.live_columns().find(|(n, c)| c.not_null && new[*n].is_null() && is_required(*n))
    {
        return Err(contains_nulls_error(changed, n));
    }
    for check in &rules.checks {
        let asked = enforce_check_constraints(changed, std::slice::from_ref(check), new, cx).await;
        asked.map_err(|error| existing_row_violation(error, changed, check))?;
    }
    Ok(())
}
