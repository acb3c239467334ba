//! Access to a table for purge and vacuum, in short turns that each have a snapshot of their own.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use sextant_pages::btree::Tree;
use sextant_pages::buffer::{BufferPool, StorageError};
use sextant_pages::mtr::MiniTxn;
use sextant_redo::{Lsn, PAGE_SIZE};
use sextant_resources::sync::Mutex;
use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock};

use super::{CleanupTarget, TableLookup};
use crate::table::{Index, RowId, Shared, SortedPrefetch, Table};
use crate::txn::drops::Visit;
use crate::txn::undo::DamagedRows;
use crate::txn::{Pin, TxnError};
use crate::yielding;

/// The number of calls of [`Sweep::step`] in a turn.
const STEPS_PER_TURN: usize = 32;

/// Coordinates the sweeps of one table.
#[derive(Debug, Default)]
pub(in crate::table) struct Gate {
    turns: Arc<RwLock<()>>,
    pauses: AtomicUsize,
}

impl Gate {
    pub(super) fn is_paused(&self) -> bool {
        self.pauses.load(Ordering::SeqCst) > 0
    }
}

/// A guard that keeps background purge away from a table.
pub(in crate::table) struct PurgePause(Arc<Shared>);

impl Drop for PurgePause {
    fn drop(&mut self) {
        self.0.gate.pauses.fetch_sub(1, Ordering::SeqCst);
    }
}

impl Table {
    /// Pauses background purge, for work that reads versions which its own snapshot does not protect.
    pub(in crate::table) async fn pause_purge(&self) -> PurgePause {
        self.shared.gate.pauses.fetch_add(1, Ordering::SeqCst);
        let pause = PurgePause(self.shared.clone());
        drop(self.shared.gate.turns.write().await);
        pause
    }
}

/// The guards of one turn.
struct Turn {
    _gate: (Option<OwnedRwLockReadGuard<()>>, Option<OwnedRwLockWriteGuard<()>>),
    _visit: Option<Visit>,
    _snapshot: Arc<Pin>,
}

/// The context for removing dead items from a table.
///
/// A row that was copied in one turn must not be examined in another, because its older versions may be gone. In the background,
/// a turn fails with [`TxnError::LockNotAvailable`] if purge is paused or the table has other trees by then.
pub(in crate::table) struct Sweep<'a> {
    pub(in crate::table) table: &'a Table,
    /// The table's horizon when the sweep began.
    pub(in crate::table) horizon: Lsn,
    /// The indexes that the table must still have, unless the caller holds a table lock.
    expected: Option<&'a [Index]>,
    is_exclusive: bool,
    turn: Mutex<Option<Turn>>,
    steps: AtomicUsize,
    /// While a batch runs, the rows that it has left out.
    pub(super) damaged: Mutex<Option<DamagedRows>>,
}

impl Drop for Sweep<'_> {
    fn drop(&mut self) {
        self.table.shared.references.release(self.horizon);
    }
}

impl<'a> Sweep<'a> {
    /// Begins a sweep of a table that the caller has locked against DDL.
    pub(in crate::table) async fn begin(table: &'a Table) -> Result<Sweep<'a>, TxnError> {
        Sweep::with(table, None, true).await
    }

    /// Begins a sweep without a table lock. Sweeps that are not exclusive run in parallel. One of them may fail because another
    /// has just removed a large value, and must then be repeated.
    pub(super) async fn in_background(
        target: &'a CleanupTarget,
        is_exclusive: bool,
    ) -> Result<Sweep<'a>, TxnError> {
        Sweep::with(&target.table, Some(&target.indexes), is_exclusive).await
    }

    async fn with(
        table: &'a Table,
        expected: Option<&'a [Index]>,
        is_exclusive: bool,
    ) -> Result<Sweep<'a>, TxnError> {
        // Until its replicas have reported, a new writer cannot tell which versions are needed.
        if table.system.replica_registry().awaits_replicas() {
            return Err(TxnError::LockNotAvailable);
        }
        let (horizon, steps) = (table.system.horizon_of(&table.tree), AtomicUsize::new(0));
        let sweep = Sweep {
            table,
            horizon,
            expected,
            is_exclusive,
            turn: Mutex::new(None),
            steps,
            damaged: Mutex::new(None),
        };
        sweep.next_turn().await?;
        // Once the counter is set, the id of a row that this engine removes is not used again.
        table.shared.row_ids.seed(sweep.pool(), &table.tree).await?;
        Ok(sweep)
    }

    pub(in crate::table) fn pool(&self) -> &BufferPool {
        self.table.system.pool()
    }

    /// Passes on the result of the work on one row. Within a batch, damage yields `None`, so that the other rows are still purged.
    pub(super) fn unless_damaged<T>(
        &self,
        row: RowId,
        result: Result<T, TxnError>,
    ) -> Result<Option<T>, TxnError> {
        if let Err(TxnError::Storage(error @ StorageError::Corrupt { .. })) = &result
            && let Some(damaged) = &mut *self.damaged.lock()
        {
            damaged.add(row.0, error.clone());
            return Ok(None);
        }
        result.map(Some)
    }

    /// Ends the turn. Nothing may be read until the next one.
    pub(in crate::table) fn end_turn(&self) {
        *self.turn.lock() = None;
    }

    pub(in crate::table) async fn next_turn(&self) -> Result<(), TxnError> {
        self.end_turn();
        yielding::yield_if_due().await;
        let (system, turns) = (&self.table.system, self.table.shared.gate.turns.clone());
        let gate = match self.is_exclusive {
            true => (None, Some(turns.write_owned().await)),
            false => (Some(turns.read_owned().await), None),
        };
        let mut visit = None;
        if let Some(expected) = self.expected {
            visit = Some(system.visitors.enter().await);
            if self.table.shared.gate.is_paused() || !self.is_current(expected) {
                return Err(TxnError::LockNotAvailable);
            }
        }
        *self.turn.lock() = Some(Turn { _gate: gate, _visit: visit, _snapshot: system.pin() });
        Ok(())
    }

    /// Runs long, optional work on an index that reads no rows. It is skipped unless a table lock protects the index.
    pub(in crate::table) async fn between_turns(
        &self,
        work: impl Future<Output = Result<(), TxnError>>,
    ) -> Result<(), TxnError> {
        if self.expected.is_some() {
            return Ok(());
        }
        self.end_turn();
        let _pause = self.table.pause_purge().await;
        work.await?;
        self.next_turn().await
    }

    fn is_current(&self, expected: &[Index]) -> bool {
        let TableLookup::Found(now) = self.table.system.find_table(self.table.tree.root) else {
            return false;
        };
        let identity = |index: &Index| (index.oid, index.tree);
        Arc::ptr_eq(&now.table.shared, &self.table.shared)
            && now.indexes.iter().map(identity).eq(expected.iter().map(identity))
    }

    /// Counts a small piece of work, and starts the next turn after several.
    pub(in crate::table) async fn step(&self) -> Result<(), TxnError> {
        yielding::yield_if_due().await;
        match self.steps.fetch_add(1, Ordering::Relaxed) % STEPS_PER_TURN {
            0 => self.next_turn().await,
            _ => Ok(()),
        }
    }

    /// Removes ascending keys leaf by leaf, merges the leaves that became sparse, and returns how many keys existed.
    pub(super) async fn remove_sorted<K: AsRef<[u8]> + Sync>(
        &self,
        tree: Tree,
        keys: &[K],
    ) -> Result<u64, TxnError> {
        let mut prefetch = SortedPrefetch::new(&self.table.system, tree);
        let (mut at, mut removed, mut changed) = (0, 0, Vec::new());
        while at < keys.len() {
            let rest = &keys[at..];
            // Prefetching reads inner nodes, so it must not run under the latches of the removal.
            self.pool()
                .run(|| prefetch.on_miss(tree.lookup(self.pool(), rest[0].as_ref(), |_| ()), rest))
                .await?;
            let step = |mtr: &mut MiniTxn<'_>| {
                tree.delete_sorted(mtr, rest.iter().map(K::as_ref), |_, _, _| Ok(true))
            };
            let (deleted, _) = self.pool().write_with_reservation(PAGE_SIZE as u64 / 2, step).await?;
            changed.extend((deleted.removed > 0).then_some(at));
            (at, removed) = (at + deleted.done, removed + deleted.removed as u64);
            yielding::yield_if_due_amortized().await;
        }
        for at in changed {
            tree.merge_sparse(self.pool(), keys[at].as_ref(), keys[at].as_ref()).await?;
            yielding::yield_if_due_amortized().await;
        }
        Ok(removed)
    }
}
