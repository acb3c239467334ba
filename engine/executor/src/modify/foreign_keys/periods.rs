//! Checks foreign keys with a PERIOD. The referenced rows with equal other columns must together cover the period of each referencing row.

use std::sync::Arc;

use sextant_expr::rel::RowLocking;
use sextant_query::bind::{ForeignKeyCache, ForeignKeyLink};
use sextant_tables::table::RowId;
use sextant_tables::txn::{LockWait, RowLock, Snapshot, TxnError};
use sextant_values::{Datum, SqlResult};

use super::check::{lock_newest, referenced_key};
use super::errors::not_there;
use super::rows::same_key;
use super::tables::referenced_leaves;
use crate::lock::lock_row;
use crate::{ExecCx, Node};

/// Returns the ID and the period of each referenced or referencing row that overlaps `key`.
async fn overlapping_rows(
    (link, of_referenced): (&ForeignKeyLink, bool),
    key: &[Datum],
    snapshot: &Snapshot,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Vec<(RowId, Datum)>> {
    let Some(values) = link.overlap_values(key, of_referenced) else { return Ok(Vec::new()) };
    let (mut node, mut found) = (Node::new(&*link.overlap_plan(of_referenced)?), Vec::new());
    let mut cx = ExecCx { snapshot, params: &values, epq_rows: &[], ..cx.reborrow() };
    while let Some(rows) = node.next_boxed(&mut cx).await? {
        found.extend(
            rows.rows().filter_map(|row| Some((RowId(row[1].as_i64()?.cast_unsigned()), row[0].clone()))),
        );
    }
    Ok(found)
}

/// Whether two keys are equal apart from their periods, which overlap.
pub(super) fn overlaps(link: &ForeignKeyLink, a: &[Datum], b: &[Datum]) -> bool {
    let (Some((own, a)), Some((other, b))) = (a.split_last(), b.split_last()) else { return false };
    same_key(link, a, b) && own.overlaps_period(other)
}

fn is_covered(key: &[Datum], periods: &[Datum]) -> bool {
    key.last().is_some_and(|period| period.is_covered_by(periods))
}

/// Locks the referenced rows that overlap a key FOR SHARE, and returns whether they cover it.
pub(super) async fn lock_covering_rows(
    link: &ForeignKeyLink,
    key: &[Datum],
    snapshot: &Snapshot,
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    // A period is not part of a unique index, so FOR KEY SHARE would not keep an UPDATE from changing it.
    let locking = RowLocking {
        lock: RowLock::Share,
        wait_policy: LockWait::Block,
        skip_locked: false,
        skip_updated: false,
    };
    let (table, columns) = (&link.referenced_table, &link.foreign_key.parent_columns);
    let (mut periods, mut bytes) = (Vec::new(), Vec::new());
    for (id, _) in overlapping_rows((link, true), key, snapshot, cx).await? {
        if lock_row(cx, table, locking, id, &mut bytes).await?.is_some() {
            let row = sextant_catalog::stored::decode(table, id, &bytes, |n| columns.contains(&n)).await?;
            let mut own = link.key_from_referenced_row(&row);
            if overlaps(link, &own, key) {
                periods.extend(own.pop());
            }
        }
    }
    Ok(is_covered(key, &periods))
}

/// Whether a row overlaps the referenced key `removed`, and is no longer covered.
pub(super) async fn has_uncovered_row(
    cache: &ForeignKeyCache,
    link: &Arc<ForeignKeyLink>,
    removed: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    let newest = cx.txn.unbounded_snapshot();
    for (id, _) in overlapping_rows((link, false), removed, &newest, cx).await? {
        // This waits for a transaction that is deleting the row.
        let Some(row) = lock_newest(&link.referencing_table, id, &link.foreign_key.columns, cx).await? else {
            if cx.txn.isolation().uses_transaction_snapshot() {
                return Err(TxnError::Serialization.into());
            }
            continue;
        };
        let key = link.key_from_referencing_row(&row)?;
        if !overlaps(link, &key, removed) {
            continue;
        }
        let mut is_covered = false;
        // The partition key lacks the period, so one partition has all covering rows.
        for leaf in referenced_leaves(cache, link, &key, cx).await? {
            let newest = cx.txn.unbounded_snapshot();
            is_covered |= lock_covering_rows(&leaf, &key, &newest, cx).await?;
        }
        if !is_covered {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Fails with `23503` if a row of the link's referencing table is not covered. Locks no rows.
pub(super) async fn validate(link: &Arc<ForeignKeyLink>, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let plan = sextant_planner::plan(link.all_referencing_keys(), cx.ctx.execution_paths().rewrites);
    let (mut node, snapshot) = (Node::new(&plan), cx.snapshot);
    let (cache, mut row) =
        (ForeignKeyCache::default(), vec![Datum::Null; link.referencing_table.columns.len()]);
    while let Some(rows) = node.next_boxed(cx).await? {
        for values in rows.into_rows() {
            link.foreign_key.columns.iter().zip(values).for_each(|(n, value)| row[*n] = value);
            let Some(key) = referenced_key(link, &row)? else { continue };
            let mut found = Vec::new();
            for leaf in referenced_leaves(&cache, link, &key, cx).await? {
                found.extend(overlapping_rows((&leaf, true), &key, snapshot, cx).await?);
            }
            if !is_covered(&key, &found.into_iter().map(|(_, period)| period).collect::<Vec<_>>()) {
                return Err(not_there(link, &key));
            }
        }
    }
    Ok(())
}
