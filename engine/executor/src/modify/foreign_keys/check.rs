//! Foreign key checks: that a referenced key exists, and that a removed key is no longer referenced.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::{ForeignAction, TableInfo, stored};
use sextant_expr::rel::RowLocking;
use sextant_query::bind::{ForeignKeyCache, ForeignKeyLink, LinkId};
use sextant_tables::table::RowId;
use sextant_tables::txn::{Isolation, LockWait, RowLock, Snapshot, TableLock, TxnError};
use sextant_values::{Datum, SqlResult, sqlstate};

use super::errors::{not_there, refers_to_nothing, restricted, still_needed};
use super::periods;
use super::rows::{first_referencing_row, indexed_parent_rows, parent_rows, same_key};
use super::tables::{bind_link, lock_link, referenced_leaves, referencing_leaves};
use crate::ExecCx;
use crate::lock::lock_row;

/// Returns the key that a referencing row requires in the referenced table, or `None` if the key contains a NULL. Under MATCH
/// FULL, a partly NULL key is an error.
pub fn referenced_key(link: &ForeignKeyLink, row: &[Datum]) -> SqlResult<Option<Vec<Datum>>> {
    let key = link.key_from_referencing_row(row)?;
    if is_exempt(link, &key) {
        return Ok(None);
    }
    reject_partly_null(link, &key)?;
    Ok(Some(key))
}

/// Whether the NULLs in a referencing key exempt it from the constraint.
pub(super) fn is_exempt(link: &ForeignKeyLink, key: &[Datum]) -> bool {
    if link.foreign_key.full { key.iter().all(Datum::is_null) } else { key.iter().any(Datum::is_null) }
}

/// Fails with `23503` if a key that is not exempt contains a NULL.
fn reject_partly_null(link: &ForeignKeyLink, key: &[Datum]) -> SqlResult<()> {
    if key.iter().any(Datum::is_null) {
        let mixed = "MATCH FULL does not allow mixing of null and nonnull key values.";
        return Err(refers_to_nothing(link).detail(mixed));
    }
    Ok(())
}

/// Fails with `23503` if the snapshot sees no referenced row with this key. Takes no locks.
pub async fn check_key_visible(link: &ForeignKeyLink, key: &[Datum], snapshot: &Snapshot) -> SqlResult<()> {
    for holder in link.link_for_key(key).into_iter().chain(link.partition_links()) {
        let rows = parent_rows(holder, key, snapshot).await?;
        let periods = || {
            rows.iter().filter_map(|(_, row)| holder.key_from_referenced_row(row).pop()).collect::<Vec<_>>()
        };
        if !rows.is_empty()
            && (!link.has_period() || key.last().is_some_and(|own| own.is_covered_by(&periods())))
        {
            return Ok(());
        }
    }
    Err(not_there(link, key))
}

/// Locks the referenced row with this key FOR KEY SHARE. Fails with `23503` if there is no such row.
pub(super) async fn lock_referenced_row(
    cache: &ForeignKeyCache,
    queued: &Arc<ForeignKeyLink>,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    reject_partly_null(queued, key)?;
    let lock = (queued.referenced_table.oid, TableLock::RowShare);
    let Some(link) = lock_link(cache, queued, lock, cx).await? else { return Ok(()) };
    let key = link.adopt_key(queued, key)?;
    let is_present = match link.referenced_table.partitioning {
        None => lock_key(&link, &key, cx).await?,
        Some(_) => Box::pin(lock_key_in_partitions(cache, &link, &key, cx)).await?,
    };
    if is_present { Ok(()) } else { Err(not_there(&link, &key)) }
}

async fn lock_key_in_partitions(
    cache: &ForeignKeyCache,
    link: &Arc<ForeignKeyLink>,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    for leaf in referenced_leaves(cache, link, key, cx).await? {
        if lock_key(&leaf, key, cx).await? {
            return Ok(true);
        }
        if cx.txn.isolation() != Isolation::RepeatableRead || leaf.has_period() {
            continue;
        }
        // In a partitioned table, PostgreSQL 15 also accepts a row that is newer than the transaction's snapshot.
        let newest = cx.txn.unbounded_snapshot();
        for (id, _) in parent_rows(&leaf, key, &newest).await? {
            let row = lock_newest(&leaf.referenced_table, id, &leaf.foreign_key.parent_columns, cx).await?;
            if row.is_some_and(|row| same_key(&leaf, &leaf.key_from_referenced_row(&row), key)) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Locks the row with this key in the link's referenced table, and returns whether there is one.
async fn lock_key(link: &ForeignKeyLink, key: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<bool> {
    // As in PostgreSQL, a transaction at REPEATABLE READ or above can reference only rows that its snapshot sees.
    let snapshot = if cx.txn.isolation().uses_transaction_snapshot() {
        cx.txn.snapshot()
    } else {
        cx.txn.unbounded_snapshot()
    };
    if link.has_period() {
        return Box::pin(periods::lock_covering_rows(link, key, &snapshot, cx)).await;
    }
    let found = parent_rows(link, key, &snapshot).await?;
    let parent = &link.referenced_table;
    let locking = RowLocking {
        lock: RowLock::KeyShare,
        wait_policy: LockWait::Block,
        skip_locked: false,
        skip_updated: false,
    };
    let mut bytes = Vec::new();
    // An old snapshot may see both a row that has since been deleted and the transaction's own row with the same key. Locking the
    // deleted one raises the serialization failure.
    let mut is_present = false;
    for (id, _) in found {
        if lock_row(cx, parent, locking, id, &mut bytes).await?.is_some() {
            let wanted = |n| link.foreign_key.parent_columns.contains(&n);
            let row = stored::decode(parent, id, &bytes, wanted).await?;
            is_present |= same_key(link, &link.key_from_referenced_row(&row), key);
        }
    }
    Ok(is_present)
}

/// Locks a row FOR KEY SHARE and returns its newest version, whatever the isolation level, or `None` if it was deleted.
pub(super) async fn lock_newest(
    table: &TableInfo,
    id: RowId,
    columns: &[usize],
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Vec<Datum>>> {
    cx.txn.lock_row_id(table.oid, id.0, RowLock::KeyShare, LockWait::Block).await?;
    let (newest, mut bytes) = (cx.txn.unbounded_snapshot(), Vec::new());
    if !table.store.get(&newest, id, &mut bytes).await? {
        return Ok(None);
    }
    stored::decode(table, id, &bytes, |n| columns.contains(&n)).await.map(Some)
}

/// The deferred form of [`lock_referenced_row`], for a key that an earlier statement inserted. The check passes if the referencing
/// rows have since been deleted. If the referencing columns have an index, those rows are looked up first, which avoids a lock
/// wait. Otherwise they are looked up only if the referenced key is missing.
pub(crate) async fn lock_referenced_row_if_used(
    cache: &ForeignKeyCache,
    link: &Arc<ForeignKeyLink>,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    if link.referencing_index.is_some() && !is_referenced(cache, link, key, cx).await? {
        return Ok(());
    }
    lock_referenced_row_or_check_unused(cache, link, key, cx).await
}

/// Like [`lock_referenced_row`], but accepts a missing key that no row references any longer.
pub(super) async fn lock_referenced_row_or_check_unused(
    cache: &ForeignKeyCache,
    link: &Arc<ForeignKeyLink>,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let Err(error) = lock_referenced_row(cache, link, key, cx).await else { return Ok(()) };
    if error.sqlstate != sqlstate::FOREIGN_KEY_VIOLATION || is_referenced(cache, link, key, cx).await? {
        return Err(error);
    }
    Ok(())
}

/// Whether the table that queued a check still has a row with the key.
async fn is_referenced(
    cache: &ForeignKeyCache,
    queued: &Arc<ForeignKeyLink>,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    let lock = (queued.referencing_table.oid, TableLock::RowExclusive);
    let Some(link) = lock_link(cache, queued, lock, cx).await? else { return Ok(false) };
    let key = link.adopt_key(queued, key)?;
    Ok(first_referencing_row(&link, &key, cx).await?.is_some())
}

/// Like the check that a DELETE queues, for a caller without a plan.
pub async fn check_not_referenced(
    link: &ForeignKeyLink,
    key: &[Datum],
    action: ForeignAction,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let (cache, lock) = (ForeignKeyCache::default(), (link.referenced_table.oid, TableLock::RowShare));
    let Some(link) = bind_link(&cache, link.id(), lock, cx).await? else { return Ok(()) };
    check_removed_key(&cache, &link, key, action, cx).await
}

/// Fails with `23503` if a row still references a key that was deleted or updated.
pub(crate) async fn check_removed_key(
    cache: &ForeignKeyCache,
    queued: &Arc<ForeignKeyLink>,
    key: &[Datum],
    action: ForeignAction,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let lock = (queued.referencing_table.oid, TableLock::RowShare);
    let current = lock_link(cache, queued, lock, cx).await?;
    let is_outdated = !current.as_ref().is_some_and(|link| Arc::ptr_eq(link, queued));
    let detached = match is_outdated && queued.referencing_table.partitioning.is_some() {
        true => Box::pin(links_of_detached_partitions(cache, queued, cx)).await?,
        false => Vec::new(),
    };
    for link in current.into_iter().chain(detached) {
        if action == ForeignAction::NoAction
            && !link.has_period()
            && exists_again(cache, &link, key, cx).await?
        {
            return Ok(());
        }
        let mut leaves =
            VecDeque::from(referencing_leaves(cache, &link, key, TableLock::RowShare, cx).await?);
        while let Some(leaf) = leaves.pop_front() {
            let is_needed = match leaf.has_period() {
                true => Box::pin(periods::has_uncovered_row(cache, &leaf, key, cx)).await?,
                false => lock_referencing_row(&leaf, key, cx).await?,
            };
            if is_needed {
                let error = if action == ForeignAction::Restrict { restricted } else { still_needed };
                return Err(error(&link, key, &cx.db.catalog.view(Some(cx.txn))));
            }
            // A replaced tree lacks the rows that have been updated since.
            if cx.db.catalog.has_rebuilt_index(cx.txn, &leaf.validity).await {
                let lock = (leaf.referencing_table.oid, TableLock::RowShare);
                leaves.extend(lock_link(cache, &leaf, lock, cx).await?);
            }
        }
    }
    Ok(())
}

/// Returns the links of the referencing partitions that were detached after a check was queued. They keep the foreign key.
async fn links_of_detached_partitions(
    cache: &ForeignKeyCache,
    queued: &ForeignKeyLink,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Vec<Arc<ForeignKeyLink>>> {
    let (id, then) = (queued.id(), queued.validity.catalog_snapshot());
    let declared = cx.db.catalog.view(Some(cx.txn)).declared_foreign_keys_to(id.referenced);
    let mut links = Vec::new();
    for (table, key) in declared {
        let inherited = then.table(table.oid).map(|table| then.foreign_key_declaration(table, key.oid).1);
        if key.oid != id.constraint && inherited == Some(id.constraint) {
            let own = LinkId { constraint: key.oid, referencing: table.oid, ..id };
            links.extend(bind_link(cache, own, (table.oid, TableLock::RowShare), cx).await?);
        }
    }
    Ok(links)
}

async fn exists_again(
    cache: &ForeignKeyCache,
    link: &Arc<ForeignKeyLink>,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<bool> {
    for leaf in referenced_leaves(cache, link, key, cx).await? {
        let newest = cx.txn.unbounded_snapshot();
        if !indexed_parent_rows(&leaf, key, &newest).await?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Locks a row that references the key, and returns whether there is one. This waits for a transaction that is deleting the row.
async fn lock_referencing_row(link: &ForeignKeyLink, key: &[Datum], cx: &mut ExecCx<'_>) -> SqlResult<bool> {
    while let Some(id) = first_referencing_row(link, key, cx).await? {
        let mark = cx.txn.lock_count();
        if let Some(row) =
            Box::pin(lock_newest(&link.referencing_table, id, &link.foreign_key.columns, cx)).await?
            && same_key(link, &link.key_from_referencing_row(&row)?, key)
        {
            return Ok(true);
        }
        cx.txn.release_locks_since(mark);
        if cx.txn.isolation().uses_transaction_snapshot() {
            return Err(TxnError::Serialization.into());
        }
    }
    Ok(false)
}
