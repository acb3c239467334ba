//! Lets an exclusion constraint examine the rows of transactions that hold no locks on their keys.

use super::{RowId, Table};
use crate::txn::{LockOwner, Outcome, TxnError};

impl Table {
    /// Returns the contents of the uncommitted versions of a row that any of `owners` wrote, including a deletion. A rollback to a
    /// savepoint can make each of them the newest. The caller must hold a snapshot.
    pub async fn uncommitted_versions(
        &self,
        row: RowId,
        owners: &[LockOwner],
    ) -> Result<Vec<Vec<u8>>, TxnError> {
        let Some(value) = self.stored(row).await? else { return Ok(Vec::new()) };
        let step = || {
            let mut versions = Vec::new();
            self.system.each_version(&self.tree, row.0, &value, |header, outcome, bytes| {
                let is_open = outcome == Outcome::InProgress;
                if is_open && self.system.owner_of(header.txid).is_some_and(|owner| owners.contains(&owner)) {
                    versions.push(bytes.to_vec());
                }
                Ok(is_open)
            })?;
            Ok(versions)
        };
        Ok(self.system.pool().run(step).await?)
    }
}
