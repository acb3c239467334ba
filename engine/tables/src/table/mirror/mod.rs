//! A copy of a table that follows the table while other transactions write to it, for an online rewrite.
//!
//! | module | purpose |
//! | --- | --- |
//! | `changes` | the ids of changed rows, and back-pressure on their writers |
//! | `versions` | the transfer of one row's versions |
//! | `indexes` | the entries and unique checks of the copy's indexes |
//!
//! Invariants:
//! - A row has the same id in both trees. The copy gets only committed versions, under the ids of their writers.
//! - Once the scan has passed a row, either the copy has its newest committed version, or its id is in `watch`, `round` or
//!   `undecided`.

mod changes;
mod indexes;
mod versions;

use std::ops::Bound;
use std::time::Instant;

use roaring::RoaringTreemap;
use sextant_pages::btree::RunEntry;
use sextant_redo::Lsn;
use sextant_values::SqlResult;
use sextant_volume_interface::BoxFuture;

pub(super) use self::changes::ChangedRows;
use self::changes::Watch;
pub use self::changes::WriteThrottle;
use self::indexes::MirrorIndex;
use self::versions::{Pass, Version};
use super::leaves::copy_rows;
use super::pacing::keep_pace;
use super::prefetch::TreePrefetch;
use super::purge::PurgePause;
use super::run::put_run;
use super::scan::row_of;
use super::{RowId, SortedPrefetch, Table, row_key};
use crate::stats::DatabaseStats;
use crate::txn::{Snapshot, Transaction, TxnError};

/// The number of leaves that are copied under one snapshot.
const LEAVES_PER_STEP: usize = 32;
/// The number of changed rows that are copied under one snapshot.
const ROWS_PER_STEP: usize = 512;
/// The same before a deadline, which cannot interrupt the reads and index insertions of a step.
const ROWS_PER_SHORT_STEP: usize = 32;

/// Converts rows of a table into rows of its copy.
pub trait RowConverter: Sync {
    /// Encodes the version `bytes` for the copy, and writes its large values there. `previous` is the copy's newest version.
    fn convert<'a>(
        &'a self,
        txn: &'a mut Transaction,
        row: RowId,
        bytes: &'a [u8],
        previous: Option<&'a [u8]>,
    ) -> BoxFuture<'a, SqlResult<Vec<u8>>>;
}

/// Fills the copy of a table and keeps it up to date. It cannot be used after an error.
pub struct Mirror {
    source: Table,
    copy: Table,
    indexes: Vec<MirrorIndex>,
    /// The start of the scan's next leaf, or `None` after the scan.
    scan_from: Option<Bound<Vec<u8>>>,
    /// The first row id that was allocated after the watch began.
    scan_end: RowId,
    prefetch: TreePrefetch,
    watch: Watch,
    throttle: WriteThrottle,
    /// The rows that the current round has not reached yet.
    round: RoaringTreemap,
    /// The rows that had an uncommitted version when they were read.
    undecided: RoaringTreemap,
    /// New rows of the copy that are not written yet, in ascending order.
    unwritten: Vec<([u8; 8], Vec<u8>)>,
    complete_from: Lsn,
    /// Purge cannot reach the copy yet. The pause keeps its backlog from slowing the mirror down.
    _pause: PurgePause,
}

impl Mirror {
    /// Starts to mirror `source` in the empty table `copy`. The caller must hold SHARE UPDATE EXCLUSIVE.
    pub async fn begin(source: &Table, copy: &Table, throttle: &WriteThrottle) -> Result<Mirror, TxnError> {
        let watch = Watch::begin(source, throttle.clone());
        Ok(Mirror {
            source: source.clone(),
            // The table's statistics have counted each change already.
            copy: Table { stats: DatabaseStats::new().table(copy.oid), ..copy.clone() },
            indexes: Vec::new(),
            scan_from: Some(Bound::Unbounded),
            scan_end: source.allocate_row_ids(0).await?,
            prefetch: TreePrefetch::default(),
            watch,
            throttle: throttle.clone(),
            round: RoaringTreemap::new(),
            undecided: RoaringTreemap::new(),
            unwritten: Vec::new(),
            complete_from: Lsn::ZERO,
            _pause: copy.pause_purge().await,
        })
    }

    /// Whether the scan or the current round has rows left.
    #[must_use]
    pub fn has_work(&self) -> bool {
        self.scan_from.is_some() || !self.round.is_empty()
    }

    /// Starts a round over the rows that have changed since the previous one.
    pub fn begin_round(&mut self) {
        self.round |= self.watch.take();
    }

    /// Adds the rows that had uncommitted versions to the round.
    pub fn retry_undecided(&mut self) {
        self.round |= std::mem::take(&mut self.undecided);
    }

    #[must_use]
    pub fn has_undecided_rows(&self) -> bool {
        !self.undecided.is_empty()
    }

    /// Returns the commit that all snapshots must see before the copy can replace the table, unless they do already. The copy
    /// lacks a version that is older.
    #[must_use]
    pub fn awaited_commit(&self) -> Option<Lsn> {
        (self.complete_from > self.source.system.horizon_of(&self.source.tree)).then_some(self.complete_from)
    }

    /// Copies some rows of the scan or of the round, as far as `snapshot` sees them. A round stops early at `deadline`.
    pub async fn step(
        &mut self,
        txn: &mut Transaction,
        snapshot: &Snapshot,
        converter: &dyn RowConverter,
        deadline: Option<Instant>,
    ) -> SqlResult<()> {
        let system = self.source.system.clone();
        system.check_size_limit(self.source.oid).await?;
        let pass = Pass { horizon: system.horizon_of(&self.source.tree), cutoff: snapshot.lsn, converter };
        match self.scan_from.is_some() {
            true => self.copy_leaves(txn, &pass).await?,
            false => self.copy_changed_rows(txn, &pass, deadline).await?,
        }
        self.write_new_rows().await?;
        keep_pace(system.pool()).await?;
        for index in &mut self.indexes {
            index.flush(txn, &self.copy).await?;
        }
        let (own, source) = (self.copy.allocate_row_ids(0).await?, self.source.allocate_row_ids(0).await?);
        self.copy.allocate_row_ids(source.0.saturating_sub(own.0)).await?;
        Ok(())
    }

    async fn copy_leaves(&mut self, txn: &mut Transaction, pass: &Pass<'_>) -> SqlResult<()> {
        for _ in 0..LEAVES_PER_STEP {
            let Some(start) = self.scan_from.take() else { break };
            self.prefetch.next(&self.source.system, &self.source.tree, &start);
            let (rows, next) = copy_rows(self.source.system.pool(), &self.source.tree, start).await?;
            self.source.report_leaf(rows.iter().filter_map(|(key, _)| row_of(key)));
            for (key, value) in rows {
                match row_of(&key) {
                    Some(row) if row >= self.scan_end => return Ok(()),
                    Some(row) => self.transfer(txn, pass, row, Some(value), None).await?,
                    None => {}
                }
            }
            self.scan_from = next;
        }
        Ok(())
    }

    async fn copy_changed_rows(
        &mut self,
        txn: &mut Transaction,
        pass: &Pass<'_>,
        deadline: Option<Instant>,
    ) -> SqlResult<()> {
        let count = if deadline.is_some() { ROWS_PER_SHORT_STEP } else { ROWS_PER_STEP };
        let keys: Vec<[u8; 8]> = self.round.iter().take(count).map(row_key).collect();
        let (values, heads) = (read_rows(&self.source, &keys).await?, read_rows(&self.copy, &keys).await?);
        for ((key, value), head) in keys.into_iter().zip(values).zip(heads) {
            let (row, head) = (u64::from_be_bytes(key), head.as_deref().and_then(Version::decode));
            self.round.remove(row);
            self.undecided.remove(row);
            self.transfer(txn, pass, RowId(row), value, head).await?;
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                break;
            }
        }
        Ok(())
    }

    async fn write_new_rows(&mut self) -> Result<(), TxnError> {
        let rows = std::mem::take(&mut self.unwritten);
        let run: Vec<RunEntry<'_>> = rows.iter().map(|(key, value)| (&key[..], &value[..])).collect();
        put_run(self.copy.system.pool(), &self.copy.tree, &run).await
    }

    /// Whether the copy has the row's newest committed version.
    fn is_current(&self, RowId(row): RowId) -> bool {
        !(self.round.contains(row) || self.undecided.contains(row) || self.watch.contains(row))
    }
}

/// Returns the stored values of the rows with these ascending keys.
async fn read_rows(table: &Table, keys: &[[u8; 8]]) -> Result<Vec<Option<Vec<u8>>>, TxnError> {
    let (pool, mut prefetch) = (table.system.pool(), SortedPrefetch::new(&table.system, table.tree));
    let mut values = Vec::with_capacity(keys.len());
    for (at, key) in keys.iter().enumerate() {
        let step =
            || prefetch.on_miss(table.tree.lookup(pool, key, |found| found.map(<[u8]>::to_vec)), &keys[at..]);
        values.push(pool.run(step).await?);
    }
    Ok(values)
}
