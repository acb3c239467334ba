//! Rows that were deleted because an UPDATE moved them to another partition.
//!
//! A deletion says so in its header, except in a volume of an earlier format, which needs this module.
//! Only a statement that began before the moving transaction committed needs to
//! know, and such a statement runs in this process. Moves are therefore kept in memory until every snapshot sees that commit.

use foldhash::{HashMap, HashSet};
use sextant_pages::buffer::StorageError;
use sextant_resources::sync::Mutex;

use super::{Outcome, TransactionSystem, TxId};

/// The rows that each transaction has moved, as table OID and row id.
#[derive(Default)]
pub(crate) struct Moves(Mutex<HashMap<TxId, HashSet<(u32, u64)>>>);

impl Moves {
    pub(crate) fn add(&self, by: TxId, table: u32, row: u64) {
        self.0.lock().entry(by).or_default().insert((table, row));
    }

    /// Returns the moves of one transaction.
    pub(super) fn of(&self, by: TxId) -> Vec<(TxId, u32, u64)> {
        self.0.lock().get(&by).into_iter().flatten().map(|(table, row)| (by, *table, *row)).collect()
    }

    pub(crate) fn contains(&self, by: TxId, table: u32, row: u64) -> bool {
        self.0.lock().get(&by).is_some_and(|rows| rows.contains(&(table, row)))
    }
}

impl TransactionSystem {
    /// Forgets the moves of transactions that rolled back, or that every snapshot sees.
    pub(super) async fn forget_moves(&self) -> Result<(), StorageError> {
        let movers: Vec<TxId> = self.moves.0.lock().keys().copied().collect();
        let horizon = self.horizon();
        for id in movers {
            match self.pool().run(|| self.outcome(id)).await? {
                Outcome::InProgress => {}
                Outcome::Committed(lsn) if lsn > horizon => {}
                Outcome::Committed(_) | Outcome::Aborted => _ = self.moves.0.lock().remove(&id),
            }
        }
        Ok(())
    }
}
