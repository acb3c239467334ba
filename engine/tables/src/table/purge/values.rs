//! Removes large values that no possibly visible version of their row references. Such a value is never referenced again,
//! because a writer takes references only from the current version.

use sextant_pages::buffer::Step;
use sextant_values::large;

use super::Sweep;
use crate::table::RowId;
use crate::table::values::damaged_list;
use crate::txn::version::Header;
use crate::txn::visibility::split;
use crate::txn::{Outcome, TxId, TxnError};

/// The writer and number of a large value.
type Name = (TxId, u32);

impl Sweep<'_> {
    /// Removes a row's unreferenced large values, and returns their number. It may start new turns.
    pub(in crate::table) async fn values(&self, row: RowId) -> Result<u64, TxnError> {
        self.step().await?;
        let mut names = Vec::new();
        for name in self.table.values_of(row).await? {
            // Once the value's writer has ended, the row that is read below reflects that transaction's update.
            if self.pool().run(|| self.table.system.outcome(name.0)).await? != Outcome::InProgress {
                names.push(name);
            }
        }
        if let Some(value) = self.table.stored(row).await? {
            let needed = self.pool().run(|| self.needed_values(row, &value)).await?;
            names.retain(|name| needed.binary_search(name).is_err());
        }
        self.remove_values(row, names).await
    }

    /// Returns the sorted names of the values that a stored row needs.
    fn needed_values(&self, row: RowId, value: &[u8]) -> Step<Vec<Name>> {
        let (system, tree, mut needed) = (&self.table.system, &self.table.tree, Vec::new());
        let mut add = |header: &Header, bytes: &[u8]| -> Step<()> {
            if header.large {
                let refs = large::unfetched_refs(bytes).ok_or_else(|| damaged_list(tree))?;
                needed.extend(refs.iter().map(|at| (TxId(at.writer), at.number)));
            }
            Ok(())
        };
        system.each_version(tree, row.0, value, |header, outcome, bytes| {
            add(header, bytes)?;
            Ok(!matches!(outcome, Outcome::Committed(lsn) if lsn <= self.horizon))
        })?;
        // A rolled-back insertion keeps its values until it is removed, because its index keys are computed from them.
        let (head, bytes) = split(tree, value)?;
        let mut bytes = bytes.to_vec();
        let header = system.unhide(tree, row.0, head, &mut bytes)?;
        add(&header, &bytes)?;
        needed.sort_unstable();
        Ok(needed)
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
