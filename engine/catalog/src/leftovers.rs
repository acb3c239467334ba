//! Removes the state that objects leave outside the catalog when they are dropped or their creation is rolled back:
//! the counters of sequences, and the statistics of indexes.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU32, Ordering};

use sextant_redo::Lsn;
use sextant_tables::txn::{Isolation, Transaction};
use sextant_values::SqlResult;

use crate::Catalog;

/// The most counters that are removed while new sequences wait.
const REMOVED_AT_ONCE: usize = 256;

/// What one pass over a database leaves for the next.
#[derive(Default)]
pub(crate) struct Leftovers {
    state: tokio::sync::Mutex<Found>,
    /// Counters below this key stay, because a transaction that an earlier build has prepared does not list its own.
    pub(crate) kept_below: AtomicU32,
}

#[derive(Default)]
struct Found {
    /// The catalog's version, the next OID and the number of held OIDs at the last search.
    searched_at: (u64, u32, usize),
    unused_counters: HashSet<u32>,
    /// An older snapshot, on a replica for example, may still read these counters.
    unused_since: Lsn,
}

impl Catalog {
    /// Allocates the key of a sequence's counter, which is stored before the catalog refers to it.
    pub(crate) async fn allocate_counter(&self, txn: &mut Transaction) -> u32 {
        let file = self.allocate_oid();
        self.overlay(txn).held.lock().insert(file);
        // An earlier sequence may have had the same key.
        self.leftovers.state.lock().await.unused_counters.remove(&file);
        file
    }

    /// Runs one pass on the writer. It removes the counters that the previous pass has found unused.
    pub async fn remove_leftovers(&self) -> SqlResult<()> {
        // The snapshot keeps the tree of counters if the database is dropped meanwhile.
        let mut txn = self.system.begin(Isolation::RepeatableRead);
        txn.begin_statement();
        let (_snapshot, view) = (txn.snapshot(), self.view(None));
        if view.has_database_list() && view.database(view.current_database_oid()).is_none() {
            return Ok(());
        }
        loop {
            let mut found = self.leftovers.state.lock().await;
            if found.unused_counters.is_empty() {
                return self.find_leftovers(&mut found).await;
            }
            if self.system.horizon() < found.unused_since {
                return Ok(());
            }
            let some: Vec<u32> = found.unused_counters.iter().take(REMOVED_AT_ONCE).copied().collect();
            for file in some {
                self.sequences.remove(file).await?;
                found.unused_counters.remove(&file);
            }
        }
    }

    async fn find_leftovers(&self, found: &mut Found) -> SqlResult<()> {
        let (next, mut used, view) = (self.shared.oids.next(), self.shared.oids.held(), self.view(None));
        let now = (view.version, next, used.len());
        if found.searched_at == now {
            return Ok(());
        }
        for table in view.tables_for_maintenance() {
            table.store.forget_dropped_indexes(|oid| !used.contains(&oid) && view.relation(oid).is_none());
        }
        used.extend(view.sequence_counters());
        let kept_below = self.leftovers.kept_below.load(Ordering::Acquire);
        let mut unused_counters = self.sequences.files().await?;
        unused_counters.retain(|file| *file >= kept_below && !used.contains(file));
        *found = Found { searched_at: now, unused_counters, unused_since: self.system.pool().store().last() };
        Ok(())
    }
}
