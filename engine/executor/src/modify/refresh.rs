//! REFRESH MATERIALIZED VIEW CONCURRENTLY. Replaces a table's rows with a query's result, leaving identical rows in place.
//! Concurrent readers see the old rows.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::{IndexInfo, RowBatch, TableInfo, relation};
use sextant_planner::Plan;
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::table::{RowBatch as Stored, RowId, TableScan};
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, sqlstate, to_text};

use super::bulk_insert;
use super::returned::ReturnedRowsBuilder;
use crate::ExecCx;
use crate::node::Node;

/// A sparse bitmap of row ids.
#[derive(Default)]
struct Ids(BTreeMap<u64, Box<[u64; 64]>>);

impl Ids {
    fn place(RowId(id): RowId) -> (u64, usize, u64) {
        (id >> 12, (id >> 6 & 63) as usize, 1 << (id & 63))
    }

    /// Adds a row id. Returns false if it was already present.
    fn insert(&mut self, id: RowId) -> bool {
        let (block, word, bit) = Ids::place(id);
        let word = &mut self.0.entry(block).or_insert_with(|| Box::new([0; 64]))[word];
        let is_new = *word & bit == 0;
        *word |= bit;
        is_new
    }

    fn contains(&self, id: RowId) -> bool {
        let (block, word, bit) = Ids::place(id);
        self.0.get(&block).is_some_and(|words| words[word] & bit != 0)
    }
}

/// Deletes and inserts rows so that `table` holds exactly the result of `plan`. `key` is a unique index on plain columns.
pub async fn refresh_concurrently(
    table: &Arc<TableInfo>,
    key: &IndexInfo,
    plan: &Plan,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let width = table.columns.len();
    let (mut stay, mut come) = (Ids::default(), ReturnedRowsBuilder::new(width));
    let mut node = Node::new(plan);
    while let Some(batch) = node.next_boxed(cx).await? {
        let mut new = RowBatch::new(width);
        for row in batch.into_rows() {
            match same_row(table, key, &row, cx).await? {
                Some(id) if stay.insert(id) => {}
                Some(_) => return Err(twice(table, &row)),
                None => new.push(row),
            }
        }
        come.push_batch(new, cx).await?;
    }
    // Delete first, because obsolete rows may have the same keys as new rows.
    let mut scan = TableScan::new(cx.snapshot.clone());
    let mut batch = Stored::new();
    while scan.next_batch(&table.store, &mut batch).await? {
        let gone: Vec<RowId> = batch.iter().map(|(id, _)| id).filter(|id| !stay.contains(*id)).collect();
        for id in gone {
            if relation::lock(cx.txn, table, id).await? {
                table.store.delete(cx.txn, id).await?;
            }
        }
    }
    let mut come = come.finish().await?;
    while let Some(rows) = come.next_batch().await? {
        if cx.ctx.allows_fast_path(FastPath::BulkInsert) {
            bulk_insert::insert(cx.txn, table, &rows, None, cx.ctx.maintenance_memory()).await?;
            continue;
        }
        for row in rows.rows() {
            relation::insert(cx.txn, table, row).await?;
        }
    }
    bulk_insert::flush_pending_keys(cx.txn).await
}

/// Finds a stored row that is identical to `row`. A row with a NULL in its key never matches.
async fn same_row(
    table: &TableInfo,
    key: &IndexInfo,
    row: &[Datum],
    cx: &ExecCx<'_>,
) -> SqlResult<Option<RowId>> {
    let values: Vec<Datum> = key.columns.iter().map(|part| part.value(row)).collect::<SqlResult<_>>()?;
    if values.iter().any(Datum::is_null) {
        return Ok(None);
    }
    let found = relation::find_by_key(cx.snapshot, table, key, &values).await?;
    Ok(found.into_iter().find(|(_, there)| there == row).map(|(id, _)| id))
}

fn twice(table: &TableInfo, row: &[Datum]) -> SqlError {
    let plain = FormatContext::default();
    let shown = |(value, column): (&Datum, &sextant_catalog::ColumnInfo)| match value {
        Datum::Null => String::new(),
        value => to_text(value, column.ty, &plain),
    };
    let row: Vec<String> = row.iter().zip(&table.columns).map(shown).collect();
    let message = format!(
        "new data for materialized view \"{}\" contains duplicate rows without any null columns",
        table.name
    );
    SqlError::new(sqlstate::CARDINALITY_VIOLATION, message).detail(format!("Row: ({})", row.join(",")))
}
