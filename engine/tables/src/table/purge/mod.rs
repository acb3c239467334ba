//! Purge, which removes dead rows, stale index entries and unreferenced large values. It works from the undo log, so its cost
//! follows the number of changes and not the size of a table. Vacuum uses the same removals.
//!
//! | module | purpose |
//! | --- | --- |
//! | `workers` | the background tasks |
//! | `batch` | the purge of some undo records |
//! | `sweep`, `walk` | access to a table under short snapshots, and passes over whole trees |
//! | `rows`, `entries`, `values` | the three kinds of removal |
//! | `references` | which keys and values the versions of a row still need |
//! | `claims` | the ordering of an entry's removal with its insertion |
//! | `old_garbage` | the single pass over a volume of an earlier format |
//!
//! Invariants:
//! - Purge takes no row or table lock.
//! - A dead row is removed after its index entries and large values, so that a repeated purge can still find them.

mod batch;
mod claims;
mod entries;
mod old_garbage;
mod references;
mod rows;
mod sweep;
mod values;
mod walk;
mod workers;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use sextant_redo::PageId;
use sextant_resources::sync::Mutex;

pub(super) use self::claims::Claims;
pub use self::entries::report_key_failure;
pub(super) use self::references::KeptReferences;
pub(super) use self::sweep::{Gate, PurgePause, Sweep};
pub(super) use self::walk::LeafWalk;
use super::{Index, Table};
use crate::txn::{DatabaseNumber, TransactionSystem};

/// A table and all of its indexes, as input to purge.
#[derive(Debug, Clone)]
pub struct CleanupTarget {
    pub table: Table,
    pub indexes: Vec<Index>,
}

/// The result of looking for a table in the newest committed catalog of a database.
#[derive(Debug)]
pub enum TableLookup {
    Found(CleanupTarget),
    Absent,
    /// The database is not open, or is being dropped.
    Unknown,
}

/// A callback that lists the current tables according to the newest committed catalog.
pub type ListTablesFn = Box<dyn Fn() -> Vec<CleanupTarget> + Send + Sync>;

type FindTableFn = Arc<dyn Fn(u32) -> TableLookup + Send + Sync>;

/// The state of purge in a volume.
#[derive(Default)]
pub(crate) struct Purge {
    catalogs: Mutex<BTreeMap<DatabaseNumber, FindTableFn>>,
    knows_all_tables: AtomicBool,
    has_swept_old_garbage: AtomicBool,
}

impl Purge {
    pub(crate) fn knows_all_tables(&self) -> bool {
        self.knows_all_tables.load(Ordering::Acquire)
    }

    pub(crate) fn has_swept_old_garbage(&self) -> bool {
        self.has_swept_old_garbage.load(Ordering::Acquire)
    }

    /// Starts the background tasks, which run until the transaction system is dropped. No transaction may have begun.
    pub(crate) fn spawn(system: &Arc<TransactionSystem>) {
        tokio::spawn(workers::run(Arc::downgrade(system)));
        tokio::spawn(old_garbage::run(Arc::downgrade(system), system.next_id()));
    }
}

impl TransactionSystem {
    /// Starts to purge the tables of this database. `find` looks a table up by its OID.
    pub fn purge_in_background(&self, find: impl Fn(u32) -> TableLookup + Send + Sync + 'static) {
        self.purge.catalogs.lock().insert(self.number, Arc::new(find));
    }

    /// Like [`TransactionSystem::purge_in_background`], for the tables that `tables` lists.
    pub fn clean_in_background(self: &Arc<Self>, tables: ListTablesFn) {
        self.purge_in_background(move |oid| {
            let listed = tables().into_iter().find(|target| target.table.oid == oid);
            listed.map_or(TableLookup::Unknown, TableLookup::Found)
        });
    }

    /// Declares that every table of every database has had a handle. Undo records of any other tree belong to a dropped table.
    pub fn declare_all_tables_open(&self) {
        self.purge.knows_all_tables.store(true, Ordering::Release);
    }

    /// Purges all that is due in the listed tables.
    #[cfg(test)]
    pub(crate) async fn clean(
        &self,
        tables: &ListTablesFn,
    ) -> Result<super::VacuumReport, crate::txn::TxnError> {
        let mut report = super::VacuumReport::default();
        for target in tables() {
            Sweep::begin(&target.table).await?.backlog(&target.indexes, &mut report).await?;
        }
        Ok(report)
    }

    /// Looks for the committed table whose tree has this root.
    fn find_table(&self, root: PageId) -> TableLookup {
        let Some(owner) = self.tree_owner(root) else { return TableLookup::Absent };
        let is_shared = owner.database == DatabaseNumber::SHARED;
        let count = if is_shared { usize::MAX } else { 1 };
        let catalogs: Vec<FindTableFn> = {
            let all = self.purge.catalogs.lock();
            let own = all
                .range(owner.database..)
                .take(count)
                .filter(|(number, _)| is_shared || **number == owner.database);
            own.map(|(_, find)| find.clone()).collect()
        };
        let mut result = TableLookup::Unknown;
        for find in catalogs {
            match find(owner.oid) {
                TableLookup::Found(target) if target.table.tree.root == root => {
                    return TableLookup::Found(target);
                }
                TableLookup::Found(_) | TableLookup::Absent => result = TableLookup::Absent,
                TableLookup::Unknown => {}
            }
        }
        result
    }
}

impl Table {
    /// Whether the table may have dead rows, index entries or large values that await purge.
    #[must_use]
    pub fn has_garbage(&self) -> bool {
        self.garbage_count() > 0
    }

    /// Returns the number of rows that ended transactions have left dead, or with obsolete index entries or large values. It is
    /// an estimate for rolled-back insertions, and follows a transaction's end after a fraction of a second.
    #[must_use]
    pub fn garbage_count(&self) -> u64 {
        self.system.backlog.queue(self.tree.root).map_or(0, |queue| queue.dead_rows())
    }
}
