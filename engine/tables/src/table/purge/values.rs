//! Removes large values that no possibly visible version of their row references. Such a value is never referenced again,
//! because a writer takes references only from the current version.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use sextant_pages::buffer::Step;
use sextant_values::large;

use super::Sweep;
use super::references::Item;
use crate::table::RowId;
use crate::table::values::{ALL_WRITERS, damaged_list};
use crate::txn::version::Header;
use crate::txn::{Outcome, TxId, TxnError, VersionWalk};

/// The writer and number of a large value.
type Name = (TxId, u32);

fn item_of((writer, number): Name) -> Item {
    Item::from(writer.0) << u32::BITS | Item::from(number)
}

fn name_of(item: Item) -> Name {
    (TxId((item >> u32::BITS) as u64), item as u32)
}

impl Sweep<'_> {
    /// Removes a row's unreferenced large values, and returns their number. It may start new turns.
    ///
    /// With `aborted`, it may leave out the values that are neither from those writers nor from a replaced version.
    pub(in crate::table) async fn values(
        &self,
        row: RowId,
        aborted: Option<&BTreeSet<TxId>>,
    ) -> Result<u64, TxnError> {
        self.step().await?;
        let kept = &self.table.shared.references;
        let mut references = kept.take(row, None);
        let mut aborted = aborted.filter(|_| references.has_versions());
        let (mut names, value) = loop {
            let mut names = Vec::new();
            for writer in aborted.into_iter().flatten() {
                names.extend(self.finished_values(row, *writer..=*writer).await?);
            }
            if aborted.is_none() {
                names = self.finished_values(row, ALL_WRITERS).await?;
            }
            // The writers of these values have ended, so the row reflects their updates.
            let value = self.table.stored(row).await?;
            let items_of = |header: &Header, bytes: &[u8]| self.values_in(header, bytes);
            let expired = self.update_references(&mut references, (row, value.as_deref()), items_of).await?;
            if expired.is_some() || aborted.take().is_none() {
                names.extend(expired.into_iter().flatten().map(name_of));
                break (names, value);
            }
        };
        names.retain(|name| !references.contains(item_of(*name)));
        // A rolled-back insertion keeps its values until it is removed, because its index keys are computed from them.
        if let Some(value) = value.filter(|_| !references.has_versions()) {
            let mut walk = VersionWalk::new(&self.table.tree, row.0, &value)?;
            let step = || {
                walk.skip_aborted(&self.table.system).and_then(|_| self.values_in(&walk.header, &walk.bytes))
            };
            let needed = self.pool().run(step).await?;
            names.retain(|name| !needed.contains(&item_of(*name)));
        }
        names.sort_unstable();
        names.dedup();
        let removed = self.remove_values(row, names).await?;
        // After a failure the expired values are forgotten, so the next attempt must start without references.
        kept.put(row, None, references, self.horizon);
        Ok(removed)
    }

    /// Lists the values that some writers have stored for a row, except for writers that are in progress.
    async fn finished_values(
        &self,
        row: RowId,
        writers: RangeInclusive<TxId>,
    ) -> Result<Vec<Name>, TxnError> {
        let mut names = Vec::new();
        for name in self.table.values_of(row, writers).await? {
            if self.pool().run(|| self.table.system.outcome(name.0)).await? != Outcome::InProgress {
                names.push(name);
            }
        }
        Ok(names)
    }

    fn values_in(&self, header: &Header, bytes: &[u8]) -> Step<Vec<Item>> {
        if !header.large {
            return Ok(Vec::new());
        }
        let refs = large::unfetched_refs(bytes).ok_or_else(|| damaged_list(&self.table.tree))?;
        Ok(refs.iter().map(|at| item_of((TxId(at.writer), at.number))).collect())
    }

    pub(super) async fn remove_values(&self, row: RowId, names: Vec<Name>) -> Result<u64, TxnError> {
        for name in &names {
            loop {
                let keys = self.table.some_chunks(row, *name).await?;
                if keys.is_empty() {
                    break;
                }
                self.remove_sorted(self.table.tree, &keys).await?;
                self.step().await?;
            }
        }
        Ok(names.len() as u64)
    }
}
