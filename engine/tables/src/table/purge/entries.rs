//! Removes index entries whose key no possibly visible version of their row has.

use std::cell::Cell;

use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::{Step, StepInterruption, StorageError};

use super::Sweep;
use super::claims::Claim;
use crate::table::method::IndexStorage;
use crate::table::{Index, KeyBuffer, RowId, SortedPrefetch, row_key};
use crate::txn::version::Header;
use crate::txn::{Outcome, TxnError};
use crate::yielding;

/// The most entries in one claim.
const CLAIMED_MAX: usize = 1024;

thread_local! {
    static HAS_KEY_FAILED: Cell<bool> = const { Cell::new(false) };
}

/// Reports, from inside a [`crate::table::KeyExtractor`], that it returns no key because of an error. The row then keeps its entries.
pub fn report_key_failure() {
    HAS_KEY_FAILED.set(true);
}

/// Sorted keys, or `None` if they cannot be computed.
type Keys = Option<Vec<Vec<u8>>>;

/// Whether one of the keys may begin with `prefix`.
fn may_have(keys: &Keys, prefix: &[u8]) -> bool {
    keys.as_ref().is_none_or(|keys| {
        keys.get(keys.partition_point(|key| key.as_slice() < prefix))
            .is_some_and(|key| key.starts_with(prefix))
    })
}

/// Whether `key` may be one of the keys.
fn may_contain(keys: &Keys, key: &[u8]) -> bool {
    keys.as_ref().is_none_or(|keys| keys.binary_search_by(|own| own.as_slice().cmp(key)).is_ok())
}

impl Sweep<'_> {
    /// Returns the keys of a row version.
    pub(super) fn keys(&self, index: &Index, row: RowId, header: &Header, bytes: &[u8]) -> Step<Keys> {
        HAS_KEY_FAILED.set(false);
        let keys = match index.keys(self.table, row, header, bytes) {
            Err(StepInterruption::Failed(StorageError::KeySourceTooLarge { .. })) => return Ok(None),
            keys => keys?,
        };
        Ok((!HAS_KEY_FAILED.get()).then(|| keys.into_iter().map(|key| key.bytes).collect()))
    }

    /// Returns the keys of all versions of a row that a snapshot may still see.
    pub(in crate::table) fn needed_keys(
        &self,
        index: &Index,
        row: RowId,
        near: &mut PositionHint,
    ) -> Step<Keys> {
        let (tree, mut needed, mut is_known) = (&self.table.tree, Vec::new(), true);
        if let Some(value) =
            tree.lookup_near(self.pool(), &row_key(row.0), near, |found| found.map(<[u8]>::to_vec))?
        {
            self.table.system.each_version(tree, row.0, &value, |header, outcome, bytes| {
                if !header.deleted {
                    let keys = self.keys(index, row, header, bytes)?;
                    is_known &= keys.is_some();
                    needed.extend(keys.unwrap_or_default());
                }
                Ok(!matches!(outcome, Outcome::Committed(lsn) if lsn <= self.horizon))
            })?;
        }
        needed.sort_unstable();
        Ok(is_known.then_some(needed))
    }

    /// Whether a version of the row that a snapshot may still see has a key that begins with `prefix`.
    pub(in crate::table) async fn is_entry_needed(
        &self,
        index: &Index,
        prefix: &[u8],
        row: RowId,
    ) -> Result<bool, TxnError> {
        let keys = self.pool().run(|| self.needed_keys(index, row, &mut PositionHint::default())).await?;
        Ok(may_have(&keys, prefix))
    }

    /// Claims an entry for removal by the caller, unless it is needed.
    pub(in crate::table) async fn claim_if_obsolete(
        &self,
        index: &Index,
        prefix: &[u8],
        row: RowId,
    ) -> Result<Option<Claim<'_>>, TxnError> {
        let claim = self.table.shared.claims.claim(index, &[(row, prefix.to_vec())]);
        Ok((!self.is_entry_needed(index, prefix, row).await?).then_some(claim))
    }

    /// Removes those of the entries that are not needed, and returns their number. It may start new turns.
    pub(in crate::table) async fn entries(
        &self,
        index: &Index,
        mut entries: Vec<(RowId, Vec<u8>)>,
    ) -> Result<u64, TxnError> {
        entries.sort_unstable();
        entries.dedup();
        let rows: Vec<[u8; 8]> = entries.iter().map(|(row, _)| row_key(row.0)).collect();
        let mut prefetch = SortedPrefetch::new(&self.table.system, self.table.tree);
        let (mut near, mut at, mut removed) = (PositionHint::default(), 0, 0);
        for some in entries.chunks(if index.has_plain_entries() { CLAIMED_MAX } else { 1 }) {
            self.step().await?;
            let _claim = self.table.shared.claims.claim(index, some);
            let (mut obsolete, mut examined, mut needed) = (Vec::new(), None, None);
            for (row, key) in some {
                if examined.replace(*row) != Some(*row) {
                    yielding::yield_if_due_amortized().await;
                    let step = || prefetch.on_miss(self.needed_keys(index, *row, &mut near), &rows[at..]);
                    needed = self.pool().run(step).await?;
                }
                if !may_contain(&needed, key) {
                    obsolete.push((*row, key.clone()));
                }
                at += 1;
            }
            removed += self.remove_entries(index, &obsolete).await?;
        }
        Ok(removed)
    }

    /// Removes entries that are claimed or whose rows are dead, and returns how many existed.
    pub(super) async fn remove_entries(
        &self,
        index: &Index,
        entries: &[(RowId, Vec<u8>)],
    ) -> Result<u64, TxnError> {
        let Some(method) = index.method().filter(|method| !method.has_plain_entries()) else {
            let mut sorted = KeyBuffer::default();
            entries.iter().for_each(|(row, key)| sorted.add(*row, key, false));
            sorted.sort().await;
            let keys: Vec<&[u8]> = sorted.entries().map(|(entry, _)| entry).collect();
            return self.remove_sorted(index.tree, &keys).await;
        };
        let mut removed = 0;
        for (row, key) in entries {
            removed += u64::from(method.remove(IndexStorage { index, table: self.table }, *row, key).await?);
        }
        Ok(removed)
    }
}
