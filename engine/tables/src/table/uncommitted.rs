//! Lets an exclusion constraint examine rows whose transactions have not ended, like PostgreSQL's dirty snapshot.

use std::ops::{Bound, ControlFlow};

use sextant_pages::btree::{Direction, Resume};
use sextant_redo::Lsn;

use super::scan::row_of;
use super::values::is_value;
use super::{RowId, Table, row_key};
use crate::txn::version::Header;
use crate::txn::{Outcome, Snapshot, TxId, TxnError};

/// A version that a row has, or may have once its writer ends or rolls back to a savepoint.
#[derive(Debug)]
pub struct PossibleVersion {
    pub bytes: Vec<u8>,
    pub command: u32,
    /// The LSN of the commit, if the version is committed.
    pub commit: Option<Lsn>,
    writer: TxId,
}

/// The possible versions of a row, newest first and without deletions. Unless another transaction is changing the row, there is at
/// most one.
#[derive(Debug)]
pub struct PossibleVersions {
    pub versions: Vec<PossibleVersion>,
    /// The LSN of the newest commit that decided the row's state, which may be a deletion.
    pub commit: Lsn,
    row: RowId,
    /// The newest version, if another transaction has written it and is in progress.
    pending: Option<Header>,
}

/// A row that conflicts with another or not, depending on how a transaction ends.
#[derive(Debug, Clone, Copy)]
pub struct UndecidedRow {
    pub(super) row: RowId,
    pub(super) newest: Header,
    /// The writer and command of the oldest conflicting version, unless that is committed.
    pub(super) since: Option<(TxId, u32)>,
}

impl PossibleVersions {
    /// Whether another transaction is changing the row.
    #[must_use]
    pub fn is_changing(&self) -> bool {
        self.pending.is_some()
    }

    /// Describes a changing row, given the oldest of its versions that conflicts.
    #[must_use]
    pub fn undecided(&self, oldest: &PossibleVersion) -> Option<UndecidedRow> {
        let since = oldest.commit.is_none().then_some((oldest.writer, oldest.command));
        Some(UndecidedRow { row: self.row, newest: self.pending?, since })
    }
}

impl Table {
    /// Returns the possible versions of a row. The changes of the snapshot's own transaction count as final.
    pub async fn possible_versions(
        &self,
        snapshot: &Snapshot,
        row: RowId,
    ) -> Result<PossibleVersions, TxnError> {
        let none = || PossibleVersions { versions: Vec::new(), commit: Lsn::ZERO, row, pending: None };
        loop {
            let durable = self.system.pool().store().vdl();
            let Some(value) = self.stored(row).await? else { return Ok(none()) };
            let (mut found, mut newer) = (none(), None);
            let visit = |header: &Header, outcome, bytes: &[u8]| {
                let commit = if let Outcome::Committed(lsn) = outcome { Some(lsn) } else { None };
                let is_pending = commit.is_none() && !snapshot.own.contains(header.txid);
                // No rollback brings back a version that its own subtransaction has overwritten.
                if newer.replace(header.txid) != Some(header.txid) && !header.deleted {
                    let (command, writer) = (header.command, header.txid);
                    found.versions.push(PossibleVersion { bytes: bytes.to_vec(), command, commit, writer });
                }
                found.commit = commit.unwrap_or(Lsn::ZERO);
                found.pending = found.pending.or(is_pending.then_some(*header));
                Ok(is_pending)
            };
            self.system.each_version(&self.tree, row.0, &value, visit).await?;
            // A writer that committed after the row was copied may have changed it again in between.
            if found.commit <= durable || self.stored(row).await?.as_ref() == Some(&value) {
                return Ok(found);
            }
        }
    }

    /// Returns the ids of the next stored rows from `first` on, whether or not they are visible. The list is empty at the end.
    pub async fn row_ids_from(&self, first: RowId) -> Result<Vec<RowId>, TxnError> {
        let (pool, mut from) = (self.system.pool(), Bound::Included(row_key(first.0).to_vec()));
        loop {
            let step = || {
                let mut rows = Vec::new();
                let start = from.as_ref().map(Vec::as_slice);
                let resume = self.tree.scan_leaf(pool, start, Direction::Forward, &mut |key, _| {
                    if is_value(key) {
                        return ControlFlow::Break(());
                    }
                    rows.extend(row_of(key));
                    ControlFlow::Continue(())
                })?;
                Ok((rows, resume))
            };
            let (rows, resume): (Vec<RowId>, Resume) = pool.run(step).await?;
            match resume {
                Resume::Continue(next) if rows.is_empty() => from = next,
                _ => return Ok(rows),
            }
        }
    }
}
