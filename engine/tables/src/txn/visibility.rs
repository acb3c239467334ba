//! Determines which version of a row a reader sees, and rebuilds older versions from undo records.
//!
//! Each function that returns a `Step` is synchronous, uses only cached pages, and is rerun after a
//! missing page has been fetched.

use std::borrow::Cow;

use sextant_pages::btree::Tree;
use sextant_pages::buffer::{Step, StorageError};

use super::undo::read_record;
use super::version::Header;
use super::{Outcome, SavedWalk, Snapshot, TransactionSystem, TxId, VersionWalk};

/// The newest version of a row that is not rolled back.
#[derive(Debug)]
pub(crate) struct CurrentVersion<'a> {
    pub(crate) header: Header,
    /// The status of the version's transaction: committed or in progress.
    pub(crate) outcome: Outcome,
    /// The version's row bytes.
    pub(crate) row: Cow<'a, [u8]>,
}

/// The result of a visibility check of one row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VisibilityResult {
    /// The header of the visible version, or `None` if the row is deleted or does not exist in the snapshot.
    pub(crate) visible: Option<Header>,
    /// The concurrent transaction that wrote the oldest version which the snapshot skipped. SSI records a conflict with it.
    pub(crate) skipped_writer: Option<TxId>,
}

impl TransactionSystem {
    /// Returns the commit status of a transaction.
    pub(crate) fn outcome(&self, id: TxId) -> Step<Outcome> {
        self.commits.outcome(self.pool(), id)
    }

    /// Whether the snapshot sees a version whose transaction has the given outcome.
    pub(crate) fn is_visible(snapshot: &Snapshot, header: &Header, outcome: Outcome) -> bool {
        match outcome {
            Outcome::Committed(lsn) => lsn <= snapshot.lsn,
            Outcome::InProgress | Outcome::Aborted => {
                header.command < snapshot.command && snapshot.own.contains(header.txid)
            }
        }
    }

    /// Returns the commit status of a transaction, if it is known without reading a page.
    pub(crate) fn cached_outcome(&self, id: TxId) -> Option<Outcome> {
        self.commits.cached_outcome(id)
    }

    /// Whether the snapshot sees this version, or `None` if that cannot be determined without reading a page.
    pub(crate) fn cached_visibility(&self, snapshot: &Snapshot, header: &Header) -> Option<bool> {
        let outcome = self.commits.recent_outcome(header.txid)?;
        Some(Self::is_visible(snapshot, header, outcome))
    }

    /// Replaces `row` with the bytes of the previous version and returns its header. Returns `None` if there is no previous
    /// version.
    pub(crate) fn previous_version(
        &self,
        tree: &Tree,
        row_id: u64,
        newer: &Header,
        row: &mut Vec<u8>,
    ) -> Step<Option<Header>> {
        let Some(at) = newer.undo else {
            return Ok(None);
        };
        read_record(self.pool(), at, |record| {
            if (record.writer, record.root, record.row) != (newer.txid, tree.root, row_id) {
                return Err("a row version points to an undo record that belongs to a different version");
            }
            if !record.rebuild(row) {
                return Err("an undo record cannot be applied to the row version that points to it");
            }
            Ok(Some(record.old))
        })
    }

    /// Moves a walk to the version that the snapshot sees.
    pub(crate) fn visible(&self, snapshot: &Snapshot, walk: &mut VersionWalk) -> Step<VisibilityResult> {
        walk.takes_shortcuts = snapshot.takes_shortcuts();
        let found = walk.skip_while(self, |header, outcome| !Self::is_visible(snapshot, header, outcome))?;
        Ok(VisibilityResult {
            visible: found.map(|_| walk.header).filter(|header| !header.deleted),
            skipped_writer: walk.skipped_writer.filter(|writer| !snapshot.own.contains(*writer)),
        })
    }

    /// Returns the newest version that is not rolled back, or `None` if the row's insertion was rolled back.
    pub(crate) fn current<'a>(
        &self,
        tree: &Tree,
        row_id: u64,
        value: &'a [u8],
        saved: &mut SavedWalk,
    ) -> Step<Option<CurrentVersion<'a>>> {
        let (header, bytes) = split(tree, value)?;
        let outcome = self.outcome(header.txid)?;
        if outcome != Outcome::Aborted {
            return Ok(Some(CurrentVersion { header, outcome, row: Cow::Borrowed(bytes) }));
        }
        let walk = VersionWalk::resume(saved, tree, row_id, value)?;
        let found = walk.skip_aborted(self)?;
        Ok(found.map(|outcome| CurrentVersion {
            header: walk.header,
            outcome,
            row: walk.bytes.clone().into(),
        }))
    }

    /// Runs [`VersionWalk::visit`] on a row's stored `value`. The caller must hold a registered snapshot.
    pub(crate) async fn each_version(
        &self,
        tree: &Tree,
        row_id: u64,
        value: &[u8],
        mut visit: impl FnMut(&Header, Outcome, &[u8]) -> Step<bool> + Send,
    ) -> Result<(), StorageError> {
        let mut walk = VersionWalk::new(tree, row_id, value)?;
        self.pool().run(|| walk.visit(self, &mut visit)).await
    }
}

/// Splits a stored value into its version header and row bytes, or fails with a corruption error.
pub(crate) fn split<'a>(tree: &Tree, value: &'a [u8]) -> Result<(Header, &'a [u8]), StorageError> {
    Header::split(value)
        .ok_or(StorageError::Corrupt { page: tree.root, what: "a row is shorter than its version header" })
}
