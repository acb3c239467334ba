//! Changes rows, and reports the changes for logical replication. Without a slot or a publication, this costs two atomic reads for each row.

use sextant_catalog::{TableInfo, relation};
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlResult};

use crate::ExecCx;

/// Reports rows that have just been inserted.
pub(super) async fn inserted<'r>(
    table: &TableInfo,
    rows: impl Iterator<Item = &'r [Datum]> + Send,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let capture = cx.db.capture();
    if capture.is_recording() { Box::pin(capture.inserted(cx.txn, table, rows)).await } else { Ok(()) }
}

/// Reports that a locked row is about to be deleted or, if `update` has its old and new version, updated.
pub(super) async fn changing(
    table: &TableInfo,
    id: RowId,
    update: Option<(&[Datum], &[Datum])>,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    if cx.txn.id().is_none() {
        Box::pin(cx.txn.assign_id()).await?;
    }
    let capture = cx.db.capture();
    if capture.watches_changes(cx.txn) {
        Box::pin(capture.changing(cx.txn, table, id, update)).await
    } else {
        Ok(())
    }
}

/// Updates a locked row.
pub(super) async fn update(
    table: &TableInfo,
    id: RowId,
    old: &[Datum],
    new: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    changing(table, id, Some((old, new)), cx).await?;
    relation::update(cx.txn, table, id, old, new).await
}

/// Deletes a locked row.
pub(super) async fn delete(table: &TableInfo, id: RowId, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    changing(table, id, None, cx).await?;
    table.store.delete(cx.txn, id).await?;
    Ok(())
}

/// Deletes a locked row that moves to another partition.
pub(super) async fn delete_moved(table: &TableInfo, id: RowId, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    changing(table, id, None, cx).await?;
    table.store.delete_for_partition_move(cx.txn, id).await?;
    Ok(())
}
