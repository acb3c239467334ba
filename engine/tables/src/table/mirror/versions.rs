//! Transfers the versions of one row that the copy lacks and that a snapshot may see.

use sextant_redo::Lsn;
use sextant_values::row::has_large_values;
use sextant_values::{SqlError, SqlResult};

use super::{Mirror, RowConverter};
use crate::table::modify::Change;
use crate::table::{RowBytes, RowId, row_key};
use crate::txn::version::{FLAG_MOVED, Header};
use crate::txn::{Outcome, Transaction, TxId, TxnError};
use crate::yielding;

/// The most versions of a row that are transferred at once. Older ones are left out.
const VERSIONS_MAX: usize = 4096;

/// What the rows of one step share.
pub(super) struct Pass<'a> {
    pub(super) horizon: Lsn,
    /// Later commits count as undecided, so that a transaction's outcome cannot change between two of its versions.
    pub(super) cutoff: Lsn,
    pub(super) converter: &'a dyn RowConverter,
}

pub(super) struct Version {
    pub(super) header: Header,
    pub(super) bytes: Vec<u8>,
}

impl Version {
    pub(super) fn decode(value: &[u8]) -> Option<Version> {
        Header::split(value).map(|(header, bytes)| Version { header, bytes: bytes.to_vec() })
    }
}

/// Whether an error comes from the contents of a version, and not from a cancel, a lock or a lack of resources. That includes the
/// loss of a large value, which purge may remove as soon as no snapshot sees the version.
fn is_caused_by_contents(error: &SqlError) -> bool {
    !matches!(error.sqlstate.get(..2), Some("40" | "53" | "55" | "57" | "58"))
}

impl Mirror {
    /// Brings a row of the copy up to date. `value` is the stored row in the source, and `head` its newest version in the copy.
    pub(super) async fn transfer(
        &mut self,
        txn: &mut Transaction,
        pass: &Pass<'_>,
        row: RowId,
        value: Option<Vec<u8>>,
        mut head: Option<Version>,
    ) -> SqlResult<()> {
        yielding::yield_if_due_amortized().await;
        let known = head.as_ref().map(|head| head.header);
        let is_move =
            value.as_ref().and_then(|value| value.first()).is_some_and(|flags| flags & FLAG_MOVED != 0);
        let mut missing = match (value, known) {
            (_, Some(Header { deleted: true, .. })) | (None, None) => Vec::new(),
            (Some(value), _) => {
                self.versions_after(pass, row, &value, known.map(|header| header.txid)).await?
            }
            // Purge has removed the row, so no snapshot can tell who deleted it.
            (None, Some(header)) => {
                vec![(Lsn::ZERO, Version { header: Header { deleted: true, ..header }, bytes: Vec::new() })]
            }
        };
        self.throttle.earn(missing.len().max(1));
        while let Some((_, Version { header, bytes })) = missing.pop() {
            if head.is_some() {
                self.write_new_rows().await?;
            }
            if header.deleted {
                if head.is_some() {
                    self.replace(txn, row, header, None, is_move).await?;
                }
                break;
            }
            let previous = head.as_ref().map(|head| &head.bytes[..]);
            let bytes = match (pass.converter.convert(txn, row, &bytes, previous).await, missing.last()) {
                (Ok(bytes), _) => bytes,
                // The user may have corrected this very value in order to change the type.
                (Err(error), Some((replaced_at, _))) if is_caused_by_contents(&error) => {
                    self.complete_from = self.complete_from.max(*replaced_at);
                    continue;
                }
                (Err(error), _) => return Err(error),
            };
            let header = Header { large: has_large_values(&bytes), undo: None, ..header };
            match head.is_some() {
                true => self.replace(txn, row, header, Some(&bytes[..]), false).await?,
                false => self.unwritten.push((row_key(row.0), header.encode_with_row(&bytes))),
            }
            let new = Version { header, bytes };
            for index in &mut self.indexes {
                index.update(txn, &self.copy, row, head.as_ref(), &new).await?;
            }
            head = Some(new);
        }
        Ok(())
    }

    /// Returns the last version of each commit that followed the version of `known`, newest first, with the commit's LSN.
    async fn versions_after(
        &mut self,
        pass: &Pass<'_>,
        row: RowId,
        value: &[u8],
        known: Option<TxId>,
    ) -> Result<Vec<(Lsn, Version)>, TxnError> {
        let (system, tree) = (&self.source.system, &self.source.tree);
        let (mut versions, mut is_undecided) = (Vec::<(Lsn, Version)>::new(), false);
        system
            .each_version(tree, row.0, value, |header, outcome, bytes| match outcome {
                _ if Some(header.txid) == known => Ok(false),
                Outcome::Committed(lsn) if lsn <= pass.cutoff => {
                    if versions.last().is_none_or(|(newer, _)| *newer != lsn) {
                        versions.push((lsn, Version { header: *header, bytes: bytes.to_vec() }));
                    }
                    Ok(lsn > pass.horizon && versions.len() < VERSIONS_MAX)
                }
                _ => {
                    is_undecided = true;
                    Ok(true)
                }
            })
            .await?;
        if is_undecided {
            self.undecided.insert(row.0);
        }
        if let Some((oldest, _)) = versions.get(VERSIONS_MAX - 1) {
            self.complete_from = self.complete_from.max(*oldest);
        }
        Ok(versions)
    }

    /// Updates or deletes a row of the copy in the name of the writer in `header`.
    async fn replace(
        &self,
        txn: &mut Transaction,
        row: RowId,
        header: Header,
        bytes: Option<&[u8]>,
        is_move: bool,
    ) -> Result<(), TxnError> {
        let new = bytes.map(|bytes| RowBytes { bytes, large: header.large });
        let own = txn.own_ids().clone();
        self.copy
            .apply(txn, Change { row, new, by: header.txid, own, command: header.command, is_move })
            .await
    }
}
