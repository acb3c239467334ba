//! The `ctid` of a row version: the row's id, and a stamp that follows from the version's header
//! ([decision 82](../../../../docs/decisions/0082-ctid-names-a-row-version.md)).
//!
//! Invariants:
//! - A version keeps its transaction, command and undo pointer for as long as it is in its tree or in an undo record.
//! - The stamp of an update differs from that of the version which it replaces ([`pad_undo`]).

use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::Step;
use sextant_values::tid;

use super::row_id::last_row_id;
use super::{RowId, Table, row_key};
use crate::txn::undo::{NewerVersion, encode};
use crate::txn::version::Header;
use crate::txn::{Outcome, Snapshot, Transaction, TransactionSystem, TxId, TxnError};

/// The number of stamps that the writer of a version selects from. The parity of the undo pointer doubles them.
const WRITER_CLASSES: u64 = tid::STAMP_MAX as u64 / 2;
/// The weight of a command against that of a transaction. It is coprime to [`WRITER_CLASSES`] and near its golden section, so that
/// nearby commands of nearby transactions fall into different classes.
const COMMAND_WEIGHT: u64 = 78;

fn writer_class(txid: TxId, command: u32) -> u64 {
    (txid.0 % WRITER_CLASSES + u64::from(command) * COMMAND_WEIGHT) % WRITER_CLASSES
}

fn stamp(header: &Header) -> u16 {
    let Some(undo) = header.undo else { return 0 };
    (1 + writer_class(header.txid, header.command) + u64::from(undo.offset % 2) * WRITER_CLASSES) as u16
}

fn ctid(row: RowId, version: Option<Header>) -> i64 {
    tid::of_version(row.0, version.as_ref().map_or(0, stamp))
}

/// Appends padding to `undo` if `newer` would otherwise get the stamp of `old`. `next_offset` returns where its undo record would
/// begin. The padding is a record of odd length to which no version points, and which gives purge nothing to do.
pub(super) fn pad_undo(
    (newer, command): (NewerVersion<'_>, u32),
    old: &Header,
    next_offset: impl FnOnce() -> Step<usize>,
    undo: &mut Vec<u8>,
) -> Step<()> {
    let Some(old_undo) = old.undo else { return Ok(()) };
    if newer.is_deletion
        || writer_class(newer.writer, command) != writer_class(old.txid, old.command)
        || next_offset()? % 2 != usize::from(old_undo.offset % 2)
    {
        return Ok(());
    }
    let (start, newer) = (undo.len(), NewerVersion { bytes: &[], ..newer });
    let unused = Header { large: false, undo: None, ..*old };
    encode(newer, &unused, &[], undo);
    if (undo.len() - start).is_multiple_of(2) {
        undo.truncate(start);
        encode(newer, &unused, &[0], undo);
    }
    Ok(())
}

impl Table {
    /// Returns a handle that tells the executor's scans to output the `ctid` of each row in place of its id.
    #[must_use]
    pub fn with_ctids(&self) -> Table {
        Table { reports_ctids: true, ..self.clone() }
    }

    /// Whether this handle comes from [`Table::with_ctids`].
    #[must_use]
    pub fn reports_ctids(&self) -> bool {
        self.reports_ctids
    }

    /// Returns the `ctid` of the version of each row that the snapshot has seen. Neighbours in a leaf share a page access, and
    /// `near` speeds up the lookup of nearby leaves.
    pub async fn visible_ctids(
        &self,
        snapshot: &Snapshot,
        rows: &[RowId],
        near: &mut PositionHint,
    ) -> Result<Vec<i64>, TxnError> {
        let is_seen = |header: &Header, outcome| TransactionSystem::is_visible(snapshot, header, outcome);
        let mut ctids = Vec::with_capacity(rows.len());
        while let rest @ [first, ..] = &rows[ctids.len()..] {
            let before = ctids.len();
            self.tree.lookup_adjacent(
                self.system.pool(),
                rest.iter().map(|row| row_key(row.0)),
                near,
                |key, value| {
                    let newest = Header::split(value).map(|(header, _)| header).filter(|header| {
                        header.undo.is_none()
                            || self
                                .system
                                .cached_outcome(header.txid)
                                .is_some_and(|outcome| is_seen(header, outcome))
                    });
                    ctids.extend(newest.map(|_| ctid(RowId(u64::from_be_bytes(key)), newest)));
                    newest.is_some()
                },
            );
            if ctids.len() == before {
                ctids.push(Box::pin(self.ctid_of_newest(*first, is_seen)).await?);
            }
        }
        Ok(ctids)
    }

    /// Returns the `ctid` of the version that a statement has locked or written. See [`Table::version_writer`].
    pub async fn working_ctid(
        &self,
        txn: &Transaction,
        snapshot: &Snapshot,
        row: RowId,
    ) -> Result<i64, TxnError> {
        Ok(ctid(row, self.working_version(txn, snapshot, row).await?))
    }

    /// Returns the `ctid` that a locked row had before the snapshot's statement changed it.
    pub async fn replaced_ctid(&self, snapshot: &Snapshot, row: RowId) -> Result<i64, TxnError> {
        let is_earlier = |header: &Header, outcome| {
            !header.deleted && (matches!(outcome, Outcome::Committed(_)) || header.command < snapshot.command)
        };
        self.ctid_of_newest(row, is_earlier).await
    }

    async fn ctid_of_newest(
        &self,
        row: RowId,
        is_wanted: impl Fn(&Header, Outcome) -> bool + Send + Sync,
    ) -> Result<i64, TxnError> {
        let found = self.newest_version(row, |header, outcome| !is_wanted(header, outcome)).await?;
        Ok(ctid(row, found.map(|found| found.header)))
    }

    /// Returns the number of blocks up to the last `ctid` that any snapshot may see.
    pub async fn ctid_block_count(&self) -> Result<u64, TxnError> {
        if self.is_foreign() {
            return Ok(0);
        }
        let last = last_row_id(self.system.pool(), &self.tree).await?;
        Ok(if last == 0 { 0 } else { tid::block_count(last) })
    }
}
