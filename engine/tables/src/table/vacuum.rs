//! Vacuum, which reads a whole table and its indexes. It removes all garbage, whether or not the undo log names it, and merges
//! sparse pages.

use std::ops::Bound;

use sextant_pages::buffer::PrefetchWindow;

use super::index::split_entry;
use super::method::{IndexStorage, Vacuum};
use super::purge::{LeafWalk, Sweep};
use super::scan::row_of;
use super::values::{end_of_rows, last_of_row};
use super::{CoveringIndex, Index, Table};
use crate::stats::progress::{self, Command};
use crate::txn::version::Header;
use crate::txn::{METRICS, Outcome, TxnError};

/// The optional passes of a vacuum. Without them, it still removes the index entries and large values of the dead rows that it finds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VacuumPasses {
    /// Whether every index is read in full.
    pub indexes: bool,
    /// Whether all large values are visited.
    pub large_values: bool,
}

/// The counts from one vacuum or cleanup pass.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct VacuumReport {
    /// The number of rows examined.
    pub rows_seen: u64,
    /// The number of dead rows removed.
    pub rows_removed: u64,
    /// The number of index entries examined.
    pub entries_seen: u64,
    /// The number of index entries removed.
    pub entries_removed: u64,
    /// The number of large values removed.
    pub values_removed: u64,
}

impl VacuumReport {
    pub(super) fn count(&self) {
        METRICS.vacuumed_rows.inc_by(self.rows_removed);
        METRICS.vacuumed_index_entries.inc_by(self.entries_removed);
        METRICS.vacuumed_values.inc_by(self.values_removed);
    }
}

impl Table {
    /// Vacuums a table and all of its indexes without blocking readers or writers. The caller must exclude DDL and other vacuums
    /// of the table ([`crate::txn::TableLock::ShareUpdateExclusive`]).
    pub async fn vacuum(&self, indexes: &[Index]) -> Result<VacuumReport, TxnError> {
        self.vacuum_with_visibility_maps(indexes, &[]).await
    }

    /// Like [`Table::vacuum`], and builds the visibility maps of those indexes that are also in `covering`.
    pub async fn vacuum_with_visibility_maps(
        &self,
        indexes: &[Index],
        covering: &[CoveringIndex],
    ) -> Result<VacuumReport, TxnError> {
        let passes = VacuumPasses { indexes: true, large_values: true };
        Ok(self.vacuum_and_count(indexes, covering, passes).await?.0)
    }

    /// Like [`Table::vacuum_with_visibility_maps`], with the given passes. It also returns the number of live rows.
    pub async fn vacuum_and_count(
        &self,
        indexes: &[Index],
        covering: &[CoveringIndex],
        passes: VacuumPasses,
    ) -> Result<(VacuumReport, u64), TxnError> {
        let _reporting =
            progress::begin(Command::Vacuum, self.system.database_oid(), self.oid, "vacuuming indexes");
        self.shared.visibility.retain(indexes);
        let (sweep, mut report) = (Sweep::begin(self).await?, VacuumReport::default());
        sweep.backlog(indexes, &mut report).await?;
        (report.rows_seen, report.entries_seen) = (report.rows_removed, report.entries_removed);
        for index in indexes.iter().filter(|_| passes.indexes) {
            let covering = covering.iter().find(|one| one.index.oid == index.oid);
            sweep.index(index, LeafWalk::new(index.tree), covering, &mut report).await?;
        }
        self.begin_reported_scan("scanning heap").await?;
        let live = sweep.all_rows(LeafWalk::new(self.tree), indexes, &mut report).await?;
        progress::enter_phase("performing final cleanup");
        if passes.large_values {
            sweep.all_values(&mut report).await?;
        }
        report.count();
        Ok((report, live))
    }
}

impl Sweep<'_> {
    /// Removes the stale entries of an index. With `covering`, it also builds the index's visibility map.
    pub(super) async fn index(
        &self,
        index: &Index,
        mut walk: LeafWalk,
        covering: Option<&CoveringIndex>,
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        if let Some(method) = index.method() {
            return method
                .vacuum(IndexStorage { index, table: self.table }, Vacuum { sweep: self, report })
                .await;
        }
        let mut build = covering.map(|covering| (covering, self.table.shared.visibility.begin_build(index)));
        let mut row_prefetch = PrefetchWindow::default();
        while let Some(entries) = walk.next(self).await? {
            let mut stale = Vec::new();
            for (at, (entry, value)) in entries.iter().enumerate() {
                if let Some(upcoming) = row_prefetch.advance(at..entries.len()) {
                    let rows: Vec<_> = entries[upcoming]
                        .iter()
                        .filter_map(|(entry, _)| Some(split_entry(entry)?.1))
                        .collect();
                    self.table.prefetch_rows_by_id(&rows).await?;
                }
                report.entries_seen += 1;
                let Some((key, row)) = split_entry(entry) else { continue };
                if let Some((covering, map)) = &mut build
                    && self.prepare_entry(covering, entry, value).await?
                {
                    map.passed.insert(row);
                } else if !self.is_entry_needed(index, key, row).await? {
                    stale.push((row, key.to_vec()));
                } else if let Some((_, map)) = &mut build {
                    map.failed.insert(row);
                }
            }
            let removed = self.entries(index, stale.clone()).await?;
            report.entries_removed += removed;
            if let Some((_, map)) = build.as_mut().filter(|_| removed < stale.len() as u64) {
                stale.iter().for_each(|(row, _)| map.failed.insert(*row));
            }
        }
        if let Some((_, map)) = build {
            map.finish(self.table, self.horizon).await?;
        }
        Ok(())
    }

    /// Removes the dead rows, and returns the number of live ones.
    pub(super) async fn all_rows(
        &self,
        mut walk: LeafWalk,
        indexes: &[Index],
        report: &mut VacuumReport,
    ) -> Result<u64, TxnError> {
        let mut live = 0;
        while let Some(rows) = walk.next(self).await? {
            self.table.report_leaf(rows.iter().filter_map(|(key, _)| row_of(key)));
            report.rows_seen += rows.len() as u64;
            let suspects: Vec<[u8; 8]> = rows
                .iter()
                .filter(|(_, value)| !self.is_alive(value))
                .filter_map(|(key, _)| key.first_chunk().copied())
                .collect();
            self.rows(&suspects, indexes, report).await?;
            live += rows.iter().filter(|(_, value)| self.counts_as_live(value)).count() as u64;
        }
        Ok(live)
    }

    /// Estimates from a row's newest version whether a new snapshot sees the row.
    fn counts_as_live(&self, value: &[u8]) -> bool {
        Header::split(value).is_some_and(|(header, _)| match self.table.system.cached_outcome(header.txid) {
            Some(Outcome::InProgress | Outcome::Aborted) => header.undo.is_some(),
            Some(Outcome::Committed(_)) | None => !header.deleted,
        })
    }

    /// Removes unreferenced large values, visiting each row that has any without reading their contents.
    pub(super) async fn all_values(&self, report: &mut VacuumReport) -> Result<(), TxnError> {
        let mut from = Bound::Included(end_of_rows().to_vec());
        while let Some(row) = self.table.next_with_values(from).await? {
            report.values_removed += self.values(row, None).await?;
            let last = last_of_row(row);
            self.table.tree.merge_sparse(self.pool(), &last, &last).await?;
            from = Bound::Excluded(last);
        }
        Ok(())
    }
}
