//! The progress of a table rewrite, for `pg_stat_progress_cluster`. The session reports it as a vacuum of the table, and the
//! table's statistics hold the rest.

use std::sync::Arc;

use super::progress::{self, Command, ProgressSlot, Reporting};
use super::{DatabaseStats, TableStats};
use crate::table::Table;

/// What a rewrite reports in addition to its [`progress::Progress`].
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct RewriteProgress {
    pub command: &'static str,
    /// The OID of the index that orders the rows, or 0.
    pub index: u32,
    pub indexes_built: u64,
}

impl DatabaseStats {
    /// Returns the progress of a table's rewrite, if one is running.
    #[must_use]
    pub fn rewrite_progress(&self, table: u32) -> Option<RewriteProgress> {
        let stats = self.tables.lock().get(&table)?.upgrade()?;
        *stats.rewrite.lock()
    }
}

/// Shows a rewrite as running until it is dropped.
#[must_use]
pub struct RewriteReport {
    stats: Arc<TableStats>,
    _reporting: Reporting,
}

impl RewriteReport {
    pub fn begin(table: &Table, command: &'static str, index: u32) -> RewriteReport {
        *table.stats.rewrite.lock() = Some(RewriteProgress { command, index, indexes_built: 0 });
        let reporting =
            progress::begin(Command::Vacuum, table.system.database_oid(), table.oid, "initializing");
        RewriteReport { stats: table.stats.clone(), _reporting: reporting }
    }

    pub fn begin_scan(&self) {
        progress::begin_table_scan("seq scanning heap");
    }

    /// Counts rows of a scan that does not report its leaves.
    pub fn count_rows(&self, rows: usize) {
        progress::update(|progress| progress.rows_done += rows as u64);
    }

    pub fn enter_phase(&self, phase: &'static str) {
        progress::enter_phase(phase);
    }

    /// Runs the build of `count` indexes, whose own reports would hide the rewrite.
    pub async fn build_indexes<F: Future>(&self, count: usize, build: F) -> F::Output {
        self.enter_phase("rebuilding index");
        let built = ProgressSlot::default().scope(build).await;
        if let Some(rewrite) = self.stats.rewrite.lock().as_mut() {
            rewrite.indexes_built += count as u64;
        }
        built
    }
}

impl Drop for RewriteReport {
    fn drop(&mut self) {
        *self.stats.rewrite.lock() = None;
    }
}
