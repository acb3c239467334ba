//! Removes index entries whose key no possibly visible version of their row has.

use std::cell::Cell;
use std::hash::BuildHasher;

use foldhash::quality::FixedState;
use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::{Step, StepInterruption, StorageError};

use super::Sweep;
use super::claims::Claim;
use super::references::{Item, References};
use crate::table::method::IndexStorage;
use crate::table::method::points::TAG_BYTES;
use crate::table::values::FetchedValues;
use crate::table::{Index, KeyBuffer, RowId, SortedPrefetch, row_key};
use crate::txn::TxnError;
use crate::txn::version::Header;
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

/// Stands for the keys of a version if they cannot be computed. It is no hash.
const UNKNOWN_KEYS: Item = Item::MAX;

/// Hashes a key. A collision only keeps an entry.
fn item_of(key: &[u8]) -> Item {
    FixedState::default().hash_one(key).into()
}

/// Whether a version may have this key, or a vector with this tag.
fn may_have(references: &References, key: &[u8]) -> bool {
    references.contains(item_of(key)) || references.contains(UNKNOWN_KEYS)
}

impl Sweep<'_> {
    /// Returns the keys of a row version, or `None` if they cannot be computed.
    pub(in crate::table) fn keys(
        &self,
        index: &Index,
        row: RowId,
        header: &Header,
        bytes: &[u8],
        fetched: &mut FetchedValues,
    ) -> Step<Option<Vec<Vec<u8>>>> {
        HAS_KEY_FAILED.set(false);
        let keys = match index.keys(self.table, row, header, bytes, fetched) {
            Err(StepInterruption::Failed(StorageError::KeySourceTooLarge { .. })) => return Ok(None),
            keys => keys?,
        };
        Ok((!HAS_KEY_FAILED.get()).then(|| keys.into_iter().map(|key| key.bytes).collect()))
    }

    /// Passes `decide` the keys of the versions that a snapshot may still see, given the row's stored `value`.
    async fn with_needed_keys<T>(
        &self,
        index: &Index,
        (row, value): (RowId, Option<&[u8]>),
        decide: impl FnOnce(&References) -> T,
    ) -> Result<T, TxnError> {
        let (mut fetched, has_tags) = (FetchedValues::default(), !index.has_plain_entries());
        let items_of = |header: &Header, bytes: &[u8]| {
            if header.deleted {
                return Ok(Vec::new());
            }
            let Some(keys) = self.keys(index, row, header, bytes, &mut fetched)? else {
                return Ok(vec![UNKNOWN_KEYS]);
            };
            let tags = keys.iter().filter_map(|key| key.get(..TAG_BYTES).filter(|_| has_tags));
            Ok(keys.iter().map(Vec::as_slice).chain(tags).map(item_of).collect())
        };
        let kept = &self.table.shared.references;
        let mut references = kept.take(row, Some(index));
        self.update_references(&mut references, (row, value), items_of).await?;
        let decision = decide(&references);
        kept.put(row, Some(index), references, self.horizon);
        Ok(decision)
    }

    /// Whether a version of the row that a snapshot may still see has this key, or a vector with this tag.
    pub(in crate::table) async fn is_entry_needed(
        &self,
        index: &Index,
        key: &[u8],
        row: RowId,
    ) -> Result<bool, TxnError> {
        let value = self.table.stored(row).await?;
        self.with_needed_keys(index, (row, value.as_deref()), |needed| may_have(needed, key)).await
    }

    /// Claims an entry for removal by the caller, unless it is needed.
    pub(in crate::table) async fn claim_if_obsolete(
        &self,
        index: &Index,
        key: &[u8],
        row: RowId,
    ) -> Result<Option<Claim<'_>>, TxnError> {
        let claim = self.table.shared.claims.claim(index, &[(row, key.to_vec())]);
        Ok((!self.is_entry_needed(index, key, row).await?).then_some(claim))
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
            let mut obsolete = Vec::new();
            for of_row in some.chunk_by(|a, b| a.0 == b.0) {
                yielding::yield_if_due_amortized().await;
                let copy = |found: Option<&[u8]>| found.map(<[u8]>::to_vec);
                let step = || {
                    prefetch.on_miss(
                        self.table.tree.lookup_near(self.pool(), &rows[at], &mut near, copy),
                        &rows[at..],
                    )
                };
                let (row, value) = (of_row[0].0, self.pool().run(step).await?);
                let collect = |needed: &References| {
                    obsolete.extend(of_row.iter().filter(|(_, key)| !may_have(needed, key)).cloned());
                };
                let examined = self.with_needed_keys(index, (row, value.as_deref()), collect).await;
                self.unless_damaged(row, examined)?;
                at += of_row.len();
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
