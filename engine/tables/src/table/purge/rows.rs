//! Removes dead rows. A dead row never changes again, so it needs no claim, and may be removed in a later turn.

use sextant_pages::btree::PositionHint;
use sextant_pages::buffer::{Step, StepInterruption, StorageError};

use super::Sweep;
use crate::table::values::{ALL_WRITERS, FetchedValues};
use crate::table::{Index, RowId, SortedPrefetch, VacuumReport, row_key};
use crate::txn::version::Header;
use crate::txn::{Outcome, SavedWalk, TxnError, VersionWalk};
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
        let (mut dead, mut near) = (DeadRows::new(indexes), PositionHint::default());
        for (at, key) in keys.iter().enumerate() {
            if at % ROWS_PER_STEP == 0 {
                self.step().await?;
            }
            let (row, mut walk) = (RowId(u64::from_be_bytes(*key)), None);
            let step = || prefetch.on_miss(self.is_dead(row, &mut near, &mut walk), &keys[at..]);
            let is_dead = self.unless_damaged(row, self.pool().run(step).await.map_err(TxnError::from))?;
            let Some(VersionWalk { header, bytes, .. }) =
                walk.filter(|_| is_dead == Some(true)).map(|walk| *walk)
            else {
                continue;
            };
            for (index, entries) in indexes.iter().zip(&mut dead.entries) {
                let mut fetched = FetchedValues::default();
                for key in
                    self.pool().run(|| self.last_keys(index, row, &header, &bytes, &mut fetched)).await?
                {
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

    /// Whether no snapshot sees a row. If so, `saved` stands at the version whose keys no purge note names: the last of a deleted
    /// row, or the first of a rolled-back one.
    fn is_dead(&self, row: RowId, near: &mut PositionHint, saved: &mut SavedWalk) -> Step<bool> {
        let tree = &self.table.tree;
        if saved.is_none() {
            let start = |found: Option<&[u8]>| found.map(|value| VersionWalk::new(tree, row.0, value));
            *saved = tree.lookup_near(self.pool(), &row_key(row.0), near, start)?.transpose()?.map(Box::new);
        }
        let Some(walk) = saved else { return Ok(false) };
        Ok(match walk.skip_aborted(&self.table.system)? {
            Some(Outcome::Committed(lsn)) => walk.header.deleted && lsn <= self.horizon,
            Some(_) => false,
            None => true,
        })
    }

    fn last_keys(
        &self,
        index: &Index,
        row: RowId,
        header: &Header,
        bytes: &[u8],
        fetched: &mut FetchedValues,
    ) -> Step<Vec<Vec<u8>>> {
        match self.keys(index, row, header, bytes, fetched) {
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
            report.values_removed +=
                self.remove_values(row, self.table.values_of(row, ALL_WRITERS).await?).await?;
        }
        report.rows_removed += self.remove_sorted(self.table.tree, &dead.keys).await?;
        Ok(())
    }
}
