//! Summarizes what has happened to a row since a statement's snapshot, for the errors of UPDATE and DELETE.

use super::{RowId, Table};
use crate::txn::version::Header;
use crate::txn::{Outcome, Transaction, TxnError};

/// The versions of a row that the current statement does not see.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecentChanges {
    /// The number that the statement, its functions and its triggers have written.
    pub own: u64,
    /// The number that other transactions have committed.
    pub others: u64,
    /// Whether the newest of those is a deletion, other than a move to another partition.
    pub is_deleted: bool,
}

impl Table {
    /// Counts the versions of a row that are newer than the snapshot of the current statement.
    pub async fn recent_changes(&self, txn: &mut Transaction, row: RowId) -> Result<RecentChanges, TxnError> {
        let (seen, statement, own) = (txn.snapshot_lsn(), txn.statement(), txn.own_ids().clone());
        let Some(value) = self.stored(row).await? else { return Ok(RecentChanges::default()) };
        let mut changes = RecentChanges::default();
        let visit = |header: &Header, outcome, _: &[u8]| {
            match outcome {
                Outcome::Committed(lsn) if lsn > seen => changes.others += 1,
                Outcome::InProgress if !own.contains(header.txid) => return Ok(true),
                Outcome::InProgress if header.command >= statement => changes.own += 1,
                _ => return Ok(false),
            }
            changes.is_deleted |= header.deleted && !self.is_move(row, header.txid, value[0]);
            Ok(true)
        };
        self.system.each_version(&self.tree, row.0, &value, visit).await?;
        Ok(changes)
    }
}
