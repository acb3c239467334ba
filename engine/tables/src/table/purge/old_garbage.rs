//! Vacuums every table of a volume once, because builds before format 25 left garbage that the undo log does not name.
//!
//! The pass starts when no such build can write again and all their transactions have ended. It visits the tables, and the indexes
//! of each, in the order of their roots, and keeps its position in the control page.

use std::collections::BTreeSet;
use std::sync::Weak;
use std::sync::atomic::Ordering;
use std::time::Duration;

use sextant_pages::buffer::{BufferPool, Step, StorageError, using_reserve};
use sextant_pages::mtr::MiniTxn;
use sextant_pages::space::{RootSlots, is_local};
use sextant_redo::PageId;

use super::{CleanupTarget, LeafWalk, Purge, Sweep, TableLookup};
use crate::table::{Index, VacuumReport};
use crate::txn::{METRICS, TransactionSystem, TxnError};

const INTERVAL: Duration = Duration::from_millis(250);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(30);

/// The place before which everything has been swept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    /// The root of a table.
    table: u64,
    /// The root of one of its indexes, or [`ROWS`].
    part: u64,
    /// The first eight bytes of a key.
    pub(super) key: u64,
}

const ROWS: u64 = u64::MAX;
const END: Position = Position { table: u64::MAX, part: 0, key: 0 };

impl Position {
    fn load(pool: &BufferPool) -> Step<Position> {
        let [table, part, key] = RootSlots::OLD_GARBAGE.map(|slot| RootSlots::get(pool, slot));
        Ok(Position { table: table?, part: part?, key: key? })
    }

    pub(super) async fn store(self, pool: &BufferPool) -> Result<(), StorageError> {
        let step = |mtr: &mut MiniTxn<'_>| {
            let mut slots = RootSlots::OLD_GARBAGE.into_iter().zip([self.table, self.part, self.key]);
            slots.try_for_each(|(slot, value)| RootSlots::set(mtr, slot, value))
        };
        pool.write(step).await.map(drop)
    }
}

impl Purge {
    /// Finds out whether the writer's volume may have old garbage. One that has had no transaction has none.
    pub(crate) async fn open(system: &TransactionSystem) -> Result<(), StorageError> {
        let pool = system.pool();
        if pool.has_aging_format()
            && pool.run(|| RootSlots::get(pool, RootSlots::TXID_HIGH_WATER)).await? == 0
        {
            END.store(pool).await?;
        }
        let is_swept = pool.run(|| Position::load(pool)).await? == END;
        system.purge.has_swept_old_garbage.store(is_swept, Ordering::Release);
        Ok(())
    }
}

/// Runs until the pass is complete. `first_id` is the first transaction id of this engine.
pub(super) async fn run(system: Weak<TransactionSystem>, first_id: u64) {
    let (mut pause, mut ended_at, mut swept) = (INTERVAL, None, BTreeSet::new());
    loop {
        tokio::time::sleep(std::mem::replace(&mut pause, INTERVAL)).await;
        let Some(system) = system.upgrade().filter(|system| !system.purge.has_swept_old_garbage()) else {
            return;
        };
        if system.ended_below().0 < first_id
            || *ended_at.get_or_insert(system.pool().store().last()) > system.horizon()
            || !(system.pool().has_aging_format() && system.purge.knows_all_tables())
        {
            continue;
        }
        match using_reserve(sweep_tables(&system, &mut swept)).await {
            Ok(()) | Err(TxnError::LockNotAvailable) => {}
            Err(TxnError::Storage(StorageError::Volume(error))) if !error.is_retryable() => return,
            Err(error) => {
                METRICS.purge_failures.inc();
                tracing::warn!(%error, "could not remove the dead rows from before the upgrade, which keep their space; will retry");
                pause = PAUSE_AFTER_FAILURE;
            }
        }
    }
}

/// Sweeps the remaining tables. The stored position stays at the first one that fails, and the later ones are noted in `swept`.
async fn sweep_tables(system: &TransactionSystem, swept: &mut BTreeSet<PageId>) -> Result<(), TxnError> {
    let pool = system.pool();
    let start = pool.run(|| Position::load(pool)).await?;
    let mut roots = system.table_roots();
    roots.retain(|root| root.0 >= start.table && !is_local(*root) && !swept.contains(root));
    roots.sort_unstable();
    METRICS.tables_to_sweep.set(roots.len() as i64);
    let mut result = Ok(());
    for root in roots {
        let done = match system.find_table(root) {
            TableLookup::Found(target) => sweep_table(&target, start, result.is_ok()).await,
            // The table has been dropped, or this engine has created it.
            TableLookup::Absent => Ok(()),
            TableLookup::Unknown => Err(TxnError::LockNotAvailable),
        };
        match (done, &result) {
            (Ok(()), Ok(())) => Position { table: root.0 + 1, part: 0, key: 0 }.store(pool).await?,
            (Ok(()), Err(_)) => _ = swept.insert(root),
            (Err(error @ TxnError::Storage(StorageError::Volume(_))), _) => return Err(error),
            (Err(TxnError::LockNotAvailable), Err(_)) => continue,
            (Err(error), _) => {
                result = Err(error);
                continue;
            }
        }
        METRICS.tables_to_sweep.dec();
    }
    result?;
    END.store(pool).await?;
    system.purge.has_swept_old_garbage.store(true, Ordering::Release);
    Ok(())
}

async fn sweep_table(target: &CleanupTarget, start: Position, stores_position: bool) -> Result<(), TxnError> {
    let (sweep, tree) = (Sweep::in_background(target, true).await?, target.table.tree);
    let position = |part: u64| Position { table: tree.root.0, part, key: 0 }.max(start);
    let walk = |tree, at| if stores_position { LeafWalk::resumed(tree, at) } else { LeafWalk::new(tree) };
    let mut indexes: Vec<&Index> = target.indexes.iter().collect();
    indexes.sort_unstable_by_key(|index| index.tree.root);
    let mut report = VacuumReport::default();
    for index in indexes {
        let at = position(index.tree.root.0);
        if at.part == index.tree.root.0 {
            sweep.index(index, walk(index.tree, at), None, &mut report).await?;
            if stores_position {
                position(at.part + 1).store(sweep.pool()).await?;
            }
        }
    }
    sweep.all_rows(walk(tree, position(ROWS)), &target.indexes, &mut report).await?;
    sweep.all_values(&mut report).await?;
    report.count();
    target.table.stats.record_vacuum(true);
    Ok(())
}
