//! Buffers the updates and deletions of a long statement, so that a leaf gets its new versions with one log record. Their rows are
//! already locked. The buffer is part of that of [`super::bulk_insert`], whose invariants apply.
//!
//! A unique key is checked late, but must have the result that it would have had at once. So the buffer is flushed:
//! - before a row gives up a key that a buffered row may have taken;
//! - before a row is written on its own, if buffered rows take or give up keys.
//!
//! A row is buffered only if its new unique keys are free. Otherwise it must wait or fail before later rows are locked.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::quality::FixedState;
use sextant_catalog::relation::{self, DeferrableKeys, DeferrableUpdate};
use sextant_catalog::{IndexInfo, TableInfo, TriggerEventSet};
use sextant_expr::Expr;
use sextant_session::SessionContext;
use sextant_session::session::fast_paths::FastPath;
use sextant_tables::table::{KeyChange, KeyProbe, KeyState, RowId};
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::bulk_insert::{self, PendingIndexKeys, UNBUFFERED_ROWS, flush_pending_keys};
use super::dml::{ModifyKind, ModifyProgress, ModifyTable};
use super::target::TargetRows;
use crate::ExecCx;
use crate::node::{BATCH, BATCH_BYTES};

/// The encoded new versions of locked rows, with `None` for a deletion.
pub(super) struct UnwrittenChanges {
    pub(super) table: Arc<TableInfo>,
    rows: Vec<(RowId, Option<Vec<u8>>)>,
    /// The highest id in `rows`.
    highest: RowId,
    /// Whether one of the rows may give up a unique key.
    frees_unique_keys: bool,
    /// Whether the deleted rows move to other partitions, as all that an UPDATE deletes do.
    is_move: bool,
    /// The keys that these versions change, by the position of their index among the table's.
    keys: BTreeMap<usize, Vec<KeyChange>>,
    /// The approximate memory that `keys` holds, in bytes.
    key_bytes: usize,
}

impl ModifyTable {
    /// Returns the keys that buffered updates may change, or `None` if the statement must not buffer its next row.
    #[inline]
    pub(super) fn buffering(&self, changed: &mut ModifyProgress, cx: &ExecCx<'_>) -> Option<DeferrableKeys> {
        if changed.count < UNBUFFERED_ROWS {
            return None;
        }
        *changed.buffering.get_or_insert_with(|| self.choose_buffering(cx))
    }

    fn choose_buffering(&self, cx: &ExecCx<'_>) -> Option<DeferrableKeys> {
        // A DELETE must never come back to a row, and RETURNING may read the `xmin` or `ctid` of the new version.
        if matches!(&self.kind, ModifyKind::Delete(rows) if !matches!(rows, TargetRows::Scan(..)))
            || self.returning.iter().any(Expr::is_costly)
            || self.returns_ctid()
            || !cx.ctx.allows_fast_path(FastPath::BulkChange)
        {
            return None;
        }
        // An upsert looks unique keys up, and the keys of a MERGE's new rows are not known until they are written.
        let unique = matches!(&self.kind, ModifyKind::Update(_, sets) if !sets.has_side_effects())
            && !self.returning.iter().any(Expr::has_side_effects);
        Some(DeferrableKeys { unique, inverted: bulk_insert::can_buffer_postings(cx.txn) })
    }

    /// Whether a row may move between two leaf tables together with later ones, because nothing needs its new id or runs in between.
    pub(super) fn can_move_later(
        &self,
        (from, to): (usize, usize),
        row: &[Datum],
        changed: &mut ModifyProgress,
        cx: &ExecCx<'_>,
    ) -> bool {
        let graphs = [self.graph_of(from), self.graph_of(to), &self.foreign_key_graph];
        self.buffering(changed, cx).is_some_and(|allowed| allowed.unique)
            && self.returning.is_empty()
            && self.view_checks.is_empty()
            && graphs.iter().all(|graph| graph.tables.is_empty() && graph.triggers.is_empty())
            && !row.iter().any(|value| matches!(value, Datum::Large(_)) || value.is_compressed_in_row())
            && self.leaf_tables.get(from).table.store.can_flag_moves()
    }

    /// Prepares the update of a row of a leaf table for [`change_later`], if it can wait.
    #[inline]
    pub(super) fn deferred_update(
        &self,
        (leaf, id): (usize, RowId),
        versions: (&[Datum], &[Datum]),
        changed: &mut ModifyProgress,
        cx: &ExecCx<'_>,
    ) -> SqlResult<Option<DeferrableUpdate>> {
        let Some(mut allowed) = self.buffering(changed, cx) else { return Ok(None) };
        allowed.unique &= self.before_row_triggers(leaf, TriggerEventSet::UPDATE).is_none();
        relation::deferrable_update_of(&self.leaf_tables.get(leaf).table, id, versions, allowed)
    }
}

async fn is_free(txn: &mut Transaction, table: &TableInfo, index: &IndexInfo, key: &[u8]) -> SqlResult<bool> {
    let mut probe = KeyProbe::default();
    let state = index.store.probe_key(txn, &table.store, key, &mut probe).await?;
    Ok(state == KeyState::Free)
}

/// Whether no other row has, or may get, a unique key that an update gives its row.
pub(super) async fn are_new_keys_free(
    txn: &mut Transaction,
    table: &TableInfo,
    update: &DeferrableUpdate,
) -> SqlResult<bool> {
    for (at, change) in &update.keys {
        let index = &table.indexes[*at];
        if index.unique
            && let Some(key) = &change.new
            && !is_free(txn, table, index, key).await?
        {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Like [`are_new_keys_free`], for a row that is about to be inserted.
pub(super) async fn are_keys_free(
    txn: &mut Transaction,
    table: &TableInfo,
    row: &[Datum],
) -> SqlResult<bool> {
    let mut key = Vec::new();
    for index in &table.indexes {
        if !index.unique || !index.ready {
            continue;
        }
        key.clear();
        // The row raises this error when it is written on its own.
        let Ok(has_null) = index.encode_key(row, &mut key) else { return Ok(false) };
        if has_null == Some(false) && !is_free(txn, table, index, &key).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Hashes a key of the table's index at position `at`, if that index is unique.
fn unique_key_hash(table: &TableInfo, at: usize, key: Option<&[u8]>) -> Option<u64> {
    let index = &table.indexes[at];
    key.filter(|_| index.unique).map(|key| FixedState::default().hash_one((index.oid, key)))
}

fn unique_key_hashes(table: &TableInfo, row: &[Datum]) -> SqlResult<Vec<u64>> {
    let (mut hashes, mut key) = (Vec::new(), Vec::new());
    for (at, index) in table.indexes.iter().enumerate().filter(|(_, index)| index.unique && index.ready) {
        key.clear();
        let is_distinct = index.encode_key(row, &mut key)? == Some(false);
        hashes.extend(unique_key_hash(table, at, is_distinct.then_some(&key[..])));
    }
    Ok(hashes)
}

/// Whether a change may give up a unique key that a buffered row has taken, which is a violation that it would hide.
fn may_hide_violation(
    pending: &PendingIndexKeys,
    table: &TableInfo,
    update: Option<&DeferrableUpdate>,
) -> bool {
    let Some(update) = update else { return pending.takes_unique_keys() };
    let mut lost = update.keys.iter().filter_map(|(at, key)| unique_key_hash(table, *at, key.old.as_deref()));
    lost.any(|hash| pending.gained_unique_keys.contains(&hash))
}

/// Buffers the update of a locked row, or with `None` its deletion.
pub(super) async fn change_later(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    (id, update): (RowId, Option<DeferrableUpdate>),
    ctx: &SessionContext,
) -> SqlResult<()> {
    if may_hide_violation(PendingIndexKeys::of(txn), table, update.as_ref()) {
        flush_pending_keys(txn).await?;
    }
    buffer_change(txn, table, (id, update), false, ctx).await
}

/// Buffers the deletion of a locked row that moves to another partition.
pub(super) async fn move_out_later(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    (id, row): (RowId, &[Datum]),
    ctx: &SessionContext,
) -> SqlResult<()> {
    let lost = unique_key_hashes(table, row)?;
    let gained = &PendingIndexKeys::of(txn).gained_unique_keys;
    if lost.iter().any(|hash| gained.contains(hash)) {
        flush_pending_keys(txn).await?;
    }
    buffer_change(txn, table, (id, None), true, ctx).await
}

/// Buffers the insertion of a row that moves from the partition with the OID `source`.
pub(super) async fn move_in_later(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    (row, source): (&[Datum], u32),
    ctx: &SessionContext,
) -> SqlResult<()> {
    let gained = unique_key_hashes(table, row)?;
    bulk_insert::insert_later(txn, table, (row, Some(source)), ctx).await?;
    PendingIndexKeys::of(txn).gained_unique_keys.extend(gained);
    Ok(())
}

async fn buffer_change(
    txn: &mut Transaction,
    table: &Arc<TableInfo>,
    (id, update): (RowId, Option<DeferrableUpdate>),
    is_move: bool,
    ctx: &SessionContext,
) -> SqlResult<()> {
    FastPath::BulkChange.count_use();
    let is_closed = |some: &UnwrittenChanges| {
        some.table.oid != table.oid || some.rows.len() >= BATCH || some.key_bytes >= BATCH_BYTES
    };
    let mut pending = PendingIndexKeys::of(txn);
    if pending.changes.as_ref().is_some_and(is_closed) {
        Box::pin(write_changes(txn)).await?;
        if PendingIndexKeys::of(txn).is_full(ctx.maintenance_memory()) {
            flush_pending_keys(txn).await?;
        }
        pending = PendingIndexKeys::of(txn);
    }
    let changes = pending.changes.get_or_insert_with(|| UnwrittenChanges {
        table: table.clone(),
        rows: Vec::new(),
        highest: id,
        frees_unique_keys: false,
        is_move: false,
        keys: BTreeMap::new(),
        key_bytes: 0,
    });
    changes.highest = changes.highest.max(id);
    let Some(DeferrableUpdate { bytes, keys }) = update else {
        (changes.frees_unique_keys, changes.is_move) = (true, is_move);
        changes.rows.push((id, None));
        return Ok(());
    };
    for (at, key) in keys {
        changes.frees_unique_keys |= table.indexes[at].unique;
        pending.gained_unique_keys.extend(unique_key_hash(table, at, key.new.as_deref()));
        changes.key_bytes +=
            size_of::<KeyChange>() + key.old.iter().chain(&key.new).map(Vec::len).sum::<usize>();
        changes.keys.entry(at).or_default().push(key);
    }
    changes.rows.push((id, Some(bytes)));
    Ok(())
}

/// Whether the buffer must be flushed before a row that may take or give up a unique key is written on its own.
pub(super) fn affects_unique_keys(txn: &Transaction) -> bool {
    txn.attached::<PendingIndexKeys>().is_some_and(|pending| {
        pending.takes_unique_keys()
            || pending.changes.as_ref().is_some_and(|changes| changes.frees_unique_keys)
    })
}

/// Writes the buffered changes if one is for this row, which the statement is about to lock again.
pub(super) async fn write_change_of(txn: &mut Transaction, id: RowId) -> SqlResult<()> {
    let changes = txn.attached::<PendingIndexKeys>().and_then(|pending| pending.changes.as_ref());
    if changes.is_some_and(|changes| id <= changes.highest && changes.rows.iter().any(|(row, _)| *row == id))
    {
        Box::pin(write_changes(txn)).await?;
    }
    Ok(())
}

/// Writes the buffered versions in row order, and buffers their new index keys.
pub(super) async fn write_changes(txn: &mut Transaction) -> SqlResult<()> {
    let Some(UnwrittenChanges { table, mut rows, keys, is_move, .. }) =
        PendingIndexKeys::of(txn).changes.take()
    else {
        return Ok(());
    };
    for (index, changes) in &keys {
        table.indexes[*index].store.note_key_changes(txn, &table.store, changes).await?;
    }
    rows.sort_unstable_by_key(|(id, _)| *id);
    table.store.change_or_move_many(txn, &rows, is_move).await?;
    let pending = PendingIndexKeys::of(txn);
    keys.into_iter().try_for_each(|(index, changes)| pending.add_gained_keys((&table, index), changes))
}

/// Flushes the buffer at the end of an UPDATE, DELETE or MERGE, whose outcome so far is `result`.
pub(super) async fn finish(txn: &mut Transaction, result: SqlResult<()>) -> SqlResult<()> {
    let result = bulk_insert::finish(txn, result).await;
    if result.is_err() {
        bulk_insert::take_failed_row_number(txn);
    }
    result
}
