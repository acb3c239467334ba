//! Moves the rows that an earlier release has routed by other rules, such as those for the case of `citext`.
//!
//! Until a table is done, statements search all its partitions. The work is due as long as the table records
//! other versions, so the next writer continues it after a crash.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use sextant_catalog::{CatalogSnapshot, ObjectAddress, TableInfo, stored};
use sextant_executor::modify::moving::move_misplaced_row;
use sextant_query::bind::{Binder, RowConstraints};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::table::{LockOutcome, RowBatch, RowId, TableScan};
use sextant_tables::txn::{Isolation, LockWait, RowLock, TableLock, Transaction};
use sextant_tables::yielding;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::routines::plain_cx;

/// The numbers of rows that one transaction reads and moves.
const READ_MAX: usize = 20_000;
const MOVED_MAX: usize = 500;
/// How long a move waits for a lock, while other writers queue behind it.
const LOCK_TIMEOUT: Duration = Duration::from_millis(200);
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(3600);

/// Corrects all tables with an outdated placement. Those that fail are retried in the background.
pub(crate) async fn place_old_rows(db: &Arc<OpenDatabase>) {
    if !place_all(db).await {
        tokio::spawn(retry(Arc::downgrade(db)));
    }
}

async fn retry(db: Weak<OpenDatabase>) {
    let mut pause = FIRST_PAUSE;
    loop {
        tokio::time::sleep(pause).await;
        let Some(db) = db.upgrade().filter(|db| !db.is_dropped()) else { return };
        if place_all(&db).await {
            return;
        }
        pause = PAUSE_MAX.min(2 * pause);
    }
}

/// Returns whether all tables are done.
async fn place_all(db: &Arc<OpenDatabase>) -> bool {
    let view = db.catalog.view(None);
    let due: Vec<_> =
        view.tables_for_maintenance().filter(|table| view.has_outdated_placement(table)).collect();
    let mut is_done = true;
    for level in due {
        let outcome = Box::pin(place_table(db, level.oid)).await;
        is_done &= outcome.is_ok();
        let (table, database) = (level.name.as_str(), db.name().unwrap_or_default());
        match outcome {
            Ok(()) => tracing::info!(table, database = &*database, "old partitions were verified"),
            Err(error) => tracing::error!(
                table,
                database = &*database,
                %error,
                "a row could not move to its partition, so queries read all partitions; run sextant check"
            ),
        }
    }
    is_done
}

async fn place_table(db: &Arc<OpenDatabase>, oid: u32) -> SqlResult<()> {
    let tables = db.catalog.view(None).table_and_descendants(oid);
    // A transaction that the earlier release has prepared may still add rows.
    db.txns.begin(Isolation::ReadCommitted).wait_for_lockers(&tables, TableLock::Share).await?;
    let mut failure = None;
    for table in tables {
        let mut progress = Progress { table, read: None, failure: None };
        while !db.is_dropped() {
            match progress.advance(db).await {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) if error.sqlstate != sqlstate::LOCK_NOT_AVAILABLE => return Err(error),
                Err(_) => tokio::time::sleep(FIRST_PAUSE).await,
            }
        }
        failure = failure.or(progress.failure);
    }
    if failure.is_some() || db.is_dropped() {
        return failure.map_or(Ok(()), Err);
    }
    // Older snapshots see the moved rows in their former partitions.
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let moved = txn.snapshot_lsn();
    txn.end_statement();
    txn.wait_for_older_snapshots(moved).await?;
    txn.lock_table(oid, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
    let Some(table) = db.catalog.view(None).table(oid).cloned() else { return Ok(()) };
    txn.begin_statement();
    db.catalog.record_placement(&mut txn, &table).await?;
    db.catalog.commit_ddl_step(txn).await
}

/// The state of the work on one partition.
struct Progress {
    table: u32,
    /// The definition with which rows were last read, and the next row. A rewrite gives the rows new IDs.
    read: Option<(Arc<TableInfo>, RowId)>,
    /// The reason why a row could not move.
    failure: Option<SqlError>,
}

impl Progress {
    /// Reads some rows and moves the misplaced ones. Returns whether more rows may follow.
    async fn advance(&mut self, db: &Arc<OpenDatabase>) -> SqlResult<bool> {
        let mut txn = db.txns.begin(Isolation::ReadCommitted);
        txn.set_lock_timeout(Some(LOCK_TIMEOUT));
        txn.lock_table(self.table, TableLock::AccessShare, LockWait::Block).await?;
        db.catalog.wait_until_durable().await?;
        let (ctx, view) = (SessionContext::new("", ""), db.catalog.view(None));
        let Some(table) = view.table(self.table).filter(|table| table.partitioning.is_none()) else {
            return Ok(false);
        };
        view.require_readable(table)?;
        let partition_constraint =
            Binder::new(db, &ctx, view.clone(), &[])?.constraints_to_verify(table).partition_constraint;
        let bounds = RowConstraints { partition_constraint, ..RowConstraints::default() };
        let mut next = match &self.read {
            Some((then, next)) if then.store.tree.root == table.store.tree.root => *next,
            _ => RowId(0),
        };
        txn.begin_statement();
        let mut scan = TableScan::for_range(txn.snapshot(), next, RowId(u64::MAX));
        let (key, mut batch, mut count, mut misplaced) =
            (bounds.referenced_columns(), RowBatch::new(), 0, Vec::new());
        while count < READ_MAX
            && misplaced.len() < MOVED_MAX
            && scan.next_batch(&table.store, &mut batch).await?
        {
            for (id, bytes) in batch.iter() {
                let row = stored::decode(table, id, bytes, |n| key.contains(&n)).await?;
                misplaced.extend((bounds.satisfies_partition_bounds(&row) != Ok(true)).then_some(id));
                (next, count) = (RowId(id.0 + 1), count + 1);
                yielding::yield_if_due_amortized().await;
            }
        }
        drop(scan);
        if !misplaced.is_empty() {
            lock_against_writes(db, &mut txn, self.table).await?;
            for id in misplaced {
                let savepoint = txn.set_savepoint();
                match Box::pin(move_row(db, &mut txn, self.table, id)).await {
                    Ok(()) => {}
                    Err(error) if error.sqlstate == sqlstate::LOCK_NOT_AVAILABLE => return Err(error),
                    Err(error) => {
                        txn.rollback_to_savepoint(savepoint);
                        self.failure = Some(error);
                    }
                }
                txn.release_savepoint(savepoint);
            }
            txn.commit().await?;
        }
        self.read = Some((table.clone(), next));
        Ok(count > 0)
    }
}

/// Locks a partition and its ancestors. A check of a key searches one partition after another, so it could
/// otherwise miss a row that moves.
async fn lock_against_writes(db: &OpenDatabase, txn: &mut Transaction, partition: u32) -> SqlResult<()> {
    let ancestors = db.catalog.view(None).partition_ancestors(partition);
    for oid in ancestors.into_iter().rev() {
        txn.lock_table(oid, TableLock::Exclusive, LockWait::Block).await?;
    }
    db.catalog.wait_until_durable().await?;
    txn.begin_statement();
    Ok(())
}

/// Moves a row if it is still misplaced. The constraints of its new partition run as that partition's owner.
async fn move_row(db: &Arc<OpenDatabase>, txn: &mut Transaction, table: u32, id: RowId) -> SqlResult<()> {
    let (mut ctx, view, mut bytes) = (SessionContext::new("", ""), db.catalog.view(None), Vec::new());
    let Some(from) = view.table(table) else { return Ok(()) };
    txn.begin_statement();
    let locked = from.store.lock_row(txn, id, RowLock::Update, LockWait::Block, &mut bytes).await?;
    bytes.clear();
    let newest = txn.unbounded_snapshot();
    if matches!(locked, LockOutcome::Gone) || !from.store.get(&newest, id, &mut bytes).await? {
        return Ok(());
    }
    let old = stored::decode(from, id, &bytes, |_| true).await?;
    let bounds = Binder::new(db, &ctx, view.clone(), &[])?.constraints_to_verify(from);
    let Some((target, new)) = bounds.route_from_ancestor(&old, |_| true)?.filter(|(oid, _)| *oid != table)
    else {
        return Ok(());
    };
    lock_against_writes(db, txn, target).await?;
    let now = db.catalog.view(None);
    let Some(to) = now.table(target).filter(|to| has_same_links(&now, from, to)) else {
        let message =
            format!("partition \"{}\" and a row's new partition differ in their constraints", from.name);
        return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
    };
    ctx.use_login_search_path(&now, now.owner_of(ObjectAddress::Relation(target, 0)));
    let owner = ctx.restricted_to_owner_of(&now, target)?;
    let rules = Binder::new(db, &owner, now.clone(), &[])?.bind_row_constraints(to)?;
    let snapshot = txn.snapshot();
    let mut cx = plain_cx(db, &owner, txn, &snapshot);
    move_misplaced_row((&**from, id, &old[..]), (&**to, &rules, new), &mut cx).await
}

/// Whether a row satisfies the foreign keys and exclusion constraints after a move if it did before.
fn has_same_links(view: &CatalogSnapshot, from: &Arc<TableInfo>, to: &Arc<TableInfo>) -> bool {
    let incoming = |of: &Arc<TableInfo>| -> BTreeSet<u32> {
        view.referencing_foreign_keys(of.oid).iter().map(|(_, key)| key.oid).collect()
    };
    let outgoing = |of: &Arc<TableInfo>| -> BTreeSet<u32> {
        of.foreign_keys.iter().map(|key| view.foreign_key_declaration(of, key.oid).1).collect()
    };
    incoming(from).is_subset(&incoming(to))
        && outgoing(to).is_subset(&outgoing(from))
        && to.indexes.iter().all(|index| index.exclusion.is_none())
}
