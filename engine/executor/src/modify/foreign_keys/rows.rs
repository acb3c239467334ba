//! Finds the referenced and referencing rows of a foreign key, and compares key values.

use sextant_catalog::{IndexColumn, IndexInfo, relation, stored};
use sextant_query::bind::{ForeignKeyLink, as_integer};
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::txn::Snapshot;
use sextant_values::{Datum, FormatContext, SqlResult, compare, key, to_text};

use crate::{ExecCx, Node};

/// Returns the referenced row with this key, if there is one.
pub(super) async fn parent_rows(
    link: &ForeignKeyLink,
    key: &[Datum],
    snapshot: &Snapshot,
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    let found = indexed_parent_rows(link, key, snapshot).await?;
    if found.is_empty() && link.referenced_index.is_outdated() {
        return Box::pin(scan_for_parent_rows(link, key, snapshot)).await;
    }
    Ok(found)
}

/// Like [`parent_rows`], but may miss a row that an earlier release has indexed by other rules.
pub(super) async fn indexed_parent_rows(
    link: &ForeignKeyLink,
    key: &[Datum],
    snapshot: &Snapshot,
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    // Use the index only if its collations define equality as the columns' collations do. Otherwise it could
    // miss an equal key or return an unequal one.
    let has_columns_equality = |part: &IndexColumn| {
        part.column().is_some_and(|n| {
            link.referenced_table.columns[n].ty.text_order().has_same_equality(part.ty.text_order())
        })
    };
    if link.has_period() || !link.referenced_index.columns.iter().all(has_columns_equality) {
        return Box::pin(scan_for_parent_rows(link, key, snapshot)).await;
    }
    let Some(values) = in_order(&link.referenced_index, &link.foreign_key.parent_columns, key) else {
        return Ok(Vec::new());
    };
    relation::find_by_key_limited(
        snapshot,
        &link.referenced_table,
        &link.referenced_index,
        &values,
        usize::MAX,
    )
    .await
}

async fn scan_for_parent_rows(
    link: &ForeignKeyLink,
    key: &[Datum],
    snapshot: &Snapshot,
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    let (table, mut scan) = (&link.referenced_table, TableScan::new(snapshot.clone()));
    let (mut batch, mut found) = (RowBatch::new(), Vec::new());
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            let row =
                stored::decode(table, id, bytes, |n| link.foreign_key.parent_columns.contains(&n)).await?;
            let is_match = if link.has_period() { super::periods::overlaps } else { same_key };
            if is_match(link, &link.key_from_referenced_row(&row), key) {
                found.push((id, row));
            }
        }
    }
    Ok(found)
}

/// Returns a row whose newest version references this key.
pub(super) async fn first_referencing_row(
    link: &ForeignKeyLink,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<RowId>> {
    let newest = cx.txn.unbounded_snapshot();
    let Some(mut rows) = ReferencingRows::new(link, key, &newest) else { return Ok(None) };
    rows.node.hint_one_row();
    rows.next_id(cx).await
}

/// A scan of the rows that reference one key, of which there may be any number.
pub(super) struct ReferencingRows<'a> {
    node: Node,
    values: Vec<Datum>,
    snapshot: &'a Snapshot,
    /// The rest of the last batch, in reverse order.
    found: Vec<RowId>,
}

impl<'a> ReferencingRows<'a> {
    /// Returns `None` if the referencing columns cannot hold the key.
    pub(super) fn new(
        link: &ForeignKeyLink,
        key: &[Datum],
        snapshot: &'a Snapshot,
    ) -> Option<ReferencingRows<'a>> {
        let values = link.search_values(key)?;
        Some(ReferencingRows { node: Node::new(&link.search_plan(key)), values, snapshot, found: Vec::new() })
    }

    pub(super) async fn next_id(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowId>> {
        if self.found.is_empty() && !self.node.is_exhausted() {
            let mut cx =
                ExecCx { snapshot: self.snapshot, params: &self.values, epq_rows: &[], ..cx.reborrow() };
            let Some(rows) = self.node.fetch(&mut cx).await? else { return Ok(None) };
            let ids = rows.rows().filter_map(|row| row.last()?.as_i64());
            self.found.extend(ids.map(|id| RowId(id.cast_unsigned())));
            self.found.reverse();
        }
        Ok(self.found.pop())
    }
}

/// Converts a key to the order and types of an index's leading columns. Returns `None` if a value is out of range for its column.
pub(super) fn in_order(index: &IndexInfo, columns: &[usize], key: &[Datum]) -> Option<Vec<Datum>> {
    let leading = index.columns.iter().take(columns.len());
    leading
        .map(|part| {
            let at = columns.iter().position(|n| part.column() == Some(*n))?;
            as_integer(key.get(at)?, part.ty)
        })
        .collect()
}

pub(super) fn same_key(link: &ForeignKeyLink, a: &[Datum], b: &[Datum]) -> bool {
    let ty = |n: &usize| link.referenced_table.columns[*n].ty;
    let mut pairs = a.iter().zip(b).zip(link.foreign_key.parent_columns.iter().map(ty));
    pairs.all(|((a, b), ty)| compare(a, b, ty).is_some_and(std::cmp::Ordering::is_eq))
}

/// Whether two equal keys also have the same text form.
pub(super) fn same_text(link: &ForeignKeyLink, a: &[Datum], b: &[Datum]) -> bool {
    let text = |value: &Datum, n: usize| {
        to_text(value, link.referenced_table.columns[n].ty, &FormatContext::default())
    };
    let mut pairs = a.iter().zip(b).zip(&link.foreign_key.parent_columns);
    pairs.all(|((a, b), n)| a.as_i64().is_some() || text(a, *n) == text(b, *n))
}

pub(super) fn encoded(link: &ForeignKeyLink, values: &[Datum]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (value, n) in values.iter().zip(&link.foreign_key.parent_columns) {
        key::encode(value, link.referenced_table.columns[*n].ty, Default::default(), &mut bytes);
    }
    bytes
}
