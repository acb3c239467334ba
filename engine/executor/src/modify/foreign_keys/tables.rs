//! Locks the tables that a check or an action needs, and returns their definitions as they are after the wait.
//!
//! The link of a queued event was bound without a lock on the other table, so that table must not be read through it.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, TableInfo};
use sextant_query::bind::{ForeignKeyCache, ForeignKeyGraph, ForeignKeyLink, LinkId};
use sextant_tables::txn::{LockWait, TableLock};
use sextant_values::{Datum, SqlResult};

use crate::ExecCx;

/// Locks one table of a link, and returns the current form of the link, or `None` if the constraint is gone.
pub(super) async fn lock_link(
    cache: &ForeignKeyCache,
    link: &Arc<ForeignKeyLink>,
    (table, mode): (u32, TableLock),
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Arc<ForeignKeyLink>>> {
    cx.txn.lock_table(table, mode, LockWait::Block).await?;
    cx.db.catalog.wait_for_rebuilt_indexes(cx.txn).await;
    if link.validity.is_current(&cx.db.catalog, Some(&*cx.txn)) {
        return Ok(Some(link.clone()));
    }
    Box::pin(bind_link(cache, link.id(), (table, mode), cx)).await
}

pub(super) async fn bind_link(
    cache: &ForeignKeyCache,
    id: LinkId,
    lock: (u32, TableLock),
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<Arc<ForeignKeyLink>>> {
    let bound = cx.lock_and_bind(&cache.link(id), lock, move |binder| binder.bind_link(id)).await?;
    Ok((*bound).clone())
}

/// Locks a table that an action modifies, and returns its constraints and triggers.
pub(super) async fn lock_for_action(
    cache: &ForeignKeyCache,
    oid: u32,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Arc<ForeignKeyGraph>> {
    cx.lock_and_bind(&cache.graph(oid), (oid, TableLock::RowExclusive), move |binder| {
        match binder.catalog_snapshot.table(oid).cloned() {
            Some(table) => binder.foreign_key_graph(&table, None),
            None => Ok(ForeignKeyGraph::default()),
        }
    })
    .await
}

/// Returns the links to the tables that may hold the referenced row. The referenced table of `link` must be locked.
pub(super) async fn referenced_leaves(
    cache: &ForeignKeyCache,
    link: &Arc<ForeignKeyLink>,
    key: &[Datum],
    cx: &mut ExecCx<'_>,
) -> SqlResult<Vec<Arc<ForeignKeyLink>>> {
    if link.referenced_table.partitioning.is_none() {
        return Ok(vec![link.clone()]);
    }
    let find = |view: &CatalogSnapshot| link.referenced_partitions(view, key);
    let id = |referenced: u32| LinkId { referenced, ..link.declared_id() };
    Box::pin(lock_leaves(cache, &find, &id, TableLock::RowShare, cx)).await
}

/// Returns the links from the tables that may hold referencing rows. The referencing table of `link` must be locked.
pub(super) async fn referencing_leaves(
    cache: &ForeignKeyCache,
    link: &Arc<ForeignKeyLink>,
    key: &[Datum],
    mode: TableLock,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Vec<Arc<ForeignKeyLink>>> {
    if link.referencing_table.partitioning.is_none() {
        return Ok(vec![link.clone()]);
    }
    let find = |view: &CatalogSnapshot| link.referencing_partitions(view, key);
    let id = |referencing: u32| LinkId { referencing, ..link.declared_id() };
    Box::pin(lock_leaves(cache, &find, &id, mode, cx)).await
}

/// Locks the partitions that `find` returns, until no wait has changed its answer, and returns the links of the leaves. Each link
/// has the root table at its other end, so that the number of links is not the product of the numbers of partitions.
async fn lock_leaves(
    cache: &ForeignKeyCache,
    find: &(dyn Fn(&CatalogSnapshot) -> Vec<Arc<TableInfo>> + Sync),
    id: &(dyn Fn(u32) -> LinkId + Sync),
    mode: TableLock,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Vec<Arc<ForeignKeyLink>>> {
    let mut locked: Vec<Arc<TableInfo>> = Vec::new();
    loop {
        let view = cx.db.catalog.view(Some(cx.txn));
        let found = find(&view);
        if found.iter().map(|table| table.oid).eq(locked.iter().map(|table| table.oid)) {
            break;
        }
        for table in &found {
            cx.txn.lock_table(table.oid, mode, LockWait::Block).await?;
        }
        locked = found;
        if cx.db.catalog.version(Some(&*cx.txn)) == view.version {
            break;
        }
    }
    locked.retain(|table| table.partitioning.is_none());
    let mut links = Vec::with_capacity(locked.len());
    for leaf in locked {
        links.extend(bind_link(cache, id(leaf.oid), (leaf.oid, mode), cx).await?);
    }
    Ok(links)
}
