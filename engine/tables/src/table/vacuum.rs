//! Vacuum, which removes dead rows, stale index entries and unreferenced large values.
//!
//! Index entries are removed first, then rows, then values. Whatever a crash leaves behind is removed by the next pass.

use std::ops::Bound;

use sextant_pages::buffer::PrefetchWindow;

use super::index::split_entry;
use super::leaves::{copy_leaf, copy_rows};
use super::method::{IndexStorage, Vacuum};
use super::prefetch::TreePrefetch;
use super::scan::row_of;
use super::sweep::{Sweep, SweepOutcome};
use super::values::{end_of_rows, last_of_row};
use super::{CoveringIndex, Index, Table};
use crate::stats::progress::{self, Command};
use crate::txn::version::Header;
use crate::txn::{Isolation, METRICS, Outcome, TxnError};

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
    pub(super) fn take(&mut self, swept: &SweepOutcome) {
        if let SweepOutcome::Removed(more) = swept {
            self.rows_removed += more.rows_removed;
            self.entries_removed += more.entries_removed;
            self.values_removed += more.values_removed;
        }
    }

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
        let _reporting =
            progress::begin(Command::Vacuum, self.system.database_oid(), self.oid, "vacuuming indexes");
        self.shared.visibility.retain(indexes);
        let mut txn = self.system.begin(Isolation::RepeatableRead);
        txn.begin_statement();
        let lost = self.shared.garbage.overflow_count();
        let sweep = Sweep { table: self, owner: txn.owner(), horizon: self.system.horizon() };
        let mut report = VacuumReport::default();
        for index in indexes {
            let covering = covering.iter().find(|one| one.index.oid == index.oid);
            match index.method() {
                None => sweep.index(index, covering, &mut report).await?,
                Some(method) => {
                    method
                        .vacuum(
                            IndexStorage { index, table: self },
                            Vacuum { sweep: &sweep, report: &mut report },
                        )
                        .await?
                }
            }
        }
        self.begin_reported_scan("scanning heap").await?;
        sweep.table(indexes, &mut report).await?;
        progress::enter_phase("performing final cleanup");
        sweep.all_values(&mut report).await?;
        self.shared.garbage.clear_overflow(lost);
        report.count();
        Ok(report)
    }
}

impl Sweep<'_> {
    /// Removes the stale entries of an index. With `covering`, it also builds the index's visibility map.
    pub(super) async fn index(
        &self,
        index: &Index,
        covering: Option<&CoveringIndex>,
        report: &mut VacuumReport,
    ) -> Result<(), TxnError> {
        let mut build = covering.map(|covering| (covering, self.table.shared.visibility.begin_build(index)));
        let (mut from, mut ahead) = (Some(Bound::Unbounded), TreePrefetch::default());
        let mut row_prefetch = PrefetchWindow::default();
        while let Some(start) = from {
            ahead.next(&self.table.system, &index.tree, &start);
            let (entries, next) = copy_leaf(self.pool(), &index.tree, start).await?;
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
                    continue;
                }
                let swept = self.entry(index, key, row).await?;
                report.take(&swept);
                if let Some((_, map)) = &mut build
                    && !matches!(swept, SweepOutcome::Removed(_))
                {
                    map.failed.insert(row);
                }
            }
            from = next;
            tokio::task::yield_now().await;
        }
        if let Some((_, map)) = build {
            map.finish(self.table, self.horizon).await?;
        }
        Ok(())
    }

    /// Whether a row's newest version is known, without reading a page, to be neither deleted nor rolled back.
    fn is_alive(&self, value: &[u8]) -> bool {
        let is_there = |id| !matches!(self.table.system.cached_outcome(id), None | Some(Outcome::Aborted));
        Header::split(value).is_some_and(|(header, _)| !header.deleted && is_there(header.txid))
    }

    async fn table(&self, indexes: &[Index], report: &mut VacuumReport) -> Result<(), TxnError> {
        let (mut from, mut ahead) = (Some(Bound::Unbounded), TreePrefetch::default());
        while let Some(start) = from {
            ahead.next(&self.table.system, &self.table.tree, &start);
            let (rows, next) = copy_rows(self.pool(), &self.table.tree, start).await?;
            self.table.report_leaf(rows.iter().filter_map(|(key, _)| row_of(key)));
            for (key, value) in rows {
                report.rows_seen += 1;
                if self.is_alive(&value) {
                    continue;
                }
                if let Some(row) = row_of(&key) {
                    report.take(&self.row(row, indexes).await?);
                }
            }
            from = next;
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Removes unreferenced large values, visiting each row that has any without reading their contents.
    async fn all_values(&self, report: &mut VacuumReport) -> Result<(), TxnError> {
        let mut from = Bound::Included(end_of_rows().to_vec());
        while let Some(row) = self.table.next_with_values(from).await? {
            report.take(&self.values(row).await?);
            from = Bound::Excluded(last_of_row(row));
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}
