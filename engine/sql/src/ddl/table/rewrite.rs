//! Table rewrites, for an ALTER TABLE that changes stored bytes: a column type change, or a new column whose value differs between
//! rows.
//!
//! As in PostgreSQL, the copied rows belong to this transaction, so an older snapshot sees the table as empty.

use std::sync::Arc;

use sextant_catalog::{TableInfo, relation, stored, validate_exclusion};
use sextant_executor::{EnforceConstraints, check_row};
use sextant_query::bind::RowConstraints;
use sextant_query::expr::Expr;
use sextant_tables::table::{RowBatch, TableScan};
use sextant_values::{Datum, SqlResult};

use super::alter::contains_nulls_error;
use super::check::existing_row_violation;
use crate::ddl::Ddl;
use crate::routines::plain_cx;

/// Copied rows are written out once their string data reaches this many bytes.
const REWRITE_BATCH_BYTES: usize = 1 << 20;

impl Ddl<'_> {
    /// Rewrites a locked table to match `changed`. `values` computes the changed columns from the old row. Recomputes generated
    /// columns and checks NOT NULL and CHECK constraints.
    pub(crate) async fn rewrite(
        &mut self,
        table: &Arc<TableInfo>,
        mut changed: TableInfo,
        values: &[(usize, Expr)],
    ) -> SqlResult<Arc<TableInfo>> {
        // Every rewritten row stores all columns, so no missing values are needed.
        changed.columns.iter_mut().for_each(|column| column.missing = Datum::Null);
        changed.layout = TableInfo::row_layout_for(&changed.columns);
        // Existing rows need not satisfy a NOT VALID constraint.
        let checks = changed.checks.iter().filter(|check| check.valid).cloned().collect();
        let rules = self.binder()?.row_constraints(&TableInfo { checks, ..changed.clone() })?;
        let changed = self.db.catalog.create_empty_copy(self.txn, table, changed).await?;
        let mut scan = TableScan::new(self.txn.unbounded_snapshot());
        let mut batch = RowBatch::new();
        while scan.next_batch(&table.store, &mut batch).await? {
            let (mut copies, mut strings) = (sextant_catalog::RowBatch::new(changed.columns.len()), 0);
            for (id, bytes) in batch.iter() {
                let old = stored::decode(table, id, bytes, |_| true).await?;
                let new = self.copied(&old, &changed, values, &rules).await?;
                strings += new.iter().map(Datum::heap_bytes).sum::<usize>();
                copies.push(new);
                if strings >= REWRITE_BATCH_BYTES {
                    relation::insert_unindexed(self.txn, &changed, &copies).await?;
                    (copies, strings) = (sextant_catalog::RowBatch::new(changed.columns.len()), 0);
                }
            }
            relation::insert_unindexed(self.txn, &changed, &copies).await?;
        }
        self.txn.begin_statement();
        self.db.catalog.fill_indexes(self.txn, &changed, self.ctx.maintenance_memory()).await?;
        for index in changed.indexes.iter().filter(|index| index.exclusion.is_some()) {
            validate_exclusion(self.txn, &changed, index).await?;
        }
        self.db.catalog.alter_table(self.txn, table, changed).await
    }

    async fn copied(
        &mut self,
        old: &[Datum],
        changed: &TableInfo,
        values: &[(usize, Expr)],
        rules: &RowConstraints,
    ) -> SqlResult<Vec<Datum>> {
        let snapshot = self.txn.snapshot();
        let mut cx = plain_cx(self.db, self.ctx, self.txn, &snapshot);
        let mut new = old.to_vec();
        new.resize(changed.columns.len(), Datum::Null);
        cx.eval_with_retry(&mut |eval| {
            for (n, value) in values {
                new[*n] = value.eval(old, eval)?.into_owned();
            }
            Ok(())
        })
        .await?;
        rules.complete(&mut new, &mut cx).await?;
        if let Some((n, _)) = changed.live_columns().find(|(n, c)| c.not_null && new[*n].is_null()) {
            return Err(contains_nulls_error(changed, n));
        }
        for check in &rules.checks {
            let asked = check_row(changed, std::slice::from_ref(check), &new, &mut cx).await;
            asked.map_err(|error| existing_row_violation(error, changed, check))?;
        }
        Ok(new)
    }
}
