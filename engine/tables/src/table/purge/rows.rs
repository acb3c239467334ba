//! Removes dead rows. A dead row never changes again, so it needs no claim, and may be removed in a later turn.

use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::{Step, StepInterruption, StorageError};

use super::Sweep;
use crate::table::{Index, RowId, SortedPrefetch, VacuumReport, row_key};
use crate::txn::version::{HEADER_SIZE, Header};
use crate::txn::visibility::split;
use crate::txn::{Outcome, TxnError};
use crate::yielding;

/// The memory for the keys of dead rows, in bytes. The more are sorted together, the more share a leaf.
const KEY_BYTES_MAX: usize = 4 << 20;
/// The number of rows that count as one step of the sweep.
const ROWS_PER_STEP: usize = 64;

/// Dead rows in ascending order, with what must be removed before them.
struct DeadRows {
    keys: Vec<[u8; 8]>,
    with_values: Vec<RowId>,
    /// The entries in each index.
    entries: Vec<Vec<(RowId, Vec<u8>)>>,
    key_bytes: usize,
}

impl DeadRows {
    fn new(indexes: &[Index]) -> DeadRows {
        DeadRows {
            keys: Vec::new(),
            with_values: Vec::new(),
            entries: vec![Vec::new(); indexes.len()],
            key_bytes: 0,
        }
    }
}

impl Sweep<'_> {
    /// Whether a row's newest version is known, without reading a page, to be neither deleted nor rolled back.
    pub(in crate::table) fn is_alive(&self, value: &[u8]) -> bool {
        let is_there = |id| !matches!(self.table.system.cached_outcome(id), None | Some(Outcome::Aborted));
        Header::split(value).is_some_and(|(header, _)| !header.deleted && is_there(header.txid))
    }

    /// Removes those of the rows with these ascending keys that no snapshot can see. It may start new turns.
    pub(in crate::table) async fn rows(
        &self,
        keys: &[[u8; 8]],
        indexes: &[Index],
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        let mut prefetch = SortedPrefetch::new(&self.table.system, self.table.tree);
        let (mut dead, mut near, mut bytes) = (DeadRows::new(indexes), PositionHint::default(), Vec::new());
        for (at, key) in keys.iter().enumerate() {
            if at % ROWS_PER_STEP == 0 {
                self.step().await?;
            }
            let row = RowId(u64::from_be_bytes(*key));
            let step = || prefetch.on_miss(self.version_if_dead(row, &mut near, &mut bytes), &keys[at..]);
            let Some(header) = self.pool().run(step).await? else { continue };
            for (index, entries) in indexes.iter().zip(&mut dead.entries) {
                for key in self.pool().run(|| self.last_keys(index, row, &header, &bytes)).await? {
                    dead.key_bytes += key.len() + size_of::<(RowId, Vec<u8>)>();
                    entries.push((row, key));
                }
                yielding::yield_if_due_amortized().await;
            }
            dead.keys.push(*key);
            dead.with_values.extend(header.large.then_some(row));
            if dead.key_bytes >= KEY_BYTES_MAX {
                self.remove_dead(std::mem::replace(&mut dead, DeadRows::new(indexes)), indexes, report)
                    .await?;
            }
        }
        self.remove_dead(dead, indexes, report).await
    }

    /// Reads the version of a dead row whose keys no purge note names: the last of a deleted row, or the first of a rolled-back one.
    fn version_if_dead(
        &self,
        row: RowId,
        near: &mut PositionHint,
        bytes: &mut Vec<u8>,
    ) -> Step<Option<Header>> {
        let (system, tree) = (&self.table.system, &self.table.tree);
        let found = tree.lookup_near(self.pool(), &row_key(row.0), near, |found| {
            found?.clone_into(bytes);
            Some(())
        })?;
        if found.is_none() {
            return Ok(None);
        }
        let (head, _) = split(tree, bytes)?;
        bytes.drain(..HEADER_SIZE);
        let header = system.unhide(tree, row.0, head, bytes)?;
        let is_dead = match system.outcome(header.txid)? {
            Outcome::Committed(lsn) => header.deleted && lsn <= self.horizon,
            Outcome::Aborted => header.undo.is_none(),
            Outcome::InProgress => false,
        };
        Ok(is_dead.then_some(header))
    }

    fn last_keys(&self, index: &Index, row: RowId, header: &Header, bytes: &[u8]) -> Step<Vec<Vec<u8>>> {
        match self.keys(index, row, header, bytes) {
            // If the row's large values are missing, an earlier attempt removed them, and the index entries before them.
            Err(StepInterruption::Failed(StorageError::Corrupt { .. })) if header.large => Ok(Vec::new()),
            keys => Ok(keys?.unwrap_or_default()),
        }
    }

    async fn remove_dead(
        &self,
        dead: DeadRows,
        indexes: &[Index],
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        for (index, entries) in indexes.iter().zip(&dead.entries) {
            for some in entries.chunks(if index.has_plain_entries() { usize::MAX } else { 1 }) {
                report.entries_removed += self.remove_entries(index, some).await?;
                self.step().await?;
            }
        }
        for row in dead.with_values {
            report.values_removed += self.remove_values(row, self.table.values_of(row).await?).await?;
        }
        report.rows_removed += self.remove_sorted(self.table.tree, &dead.keys).await?;
        Ok(())
    }
}
