//! The progress of COPY, CREATE INDEX and VACUUM, for the `pg_stat_progress_*` views.
//!
//! A session's task has one slot, into which every layer reports. Outside a session, reports have no effect.

use std::sync::Arc;

use sextant_resources::sync::Mutex;

/// A command that reports its progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Command {
    CopyFrom,
    CopyTo,
    /// The build of the index with this OID.
    CreateIndex {
        index: u32,
        is_concurrent: bool,
    },
    Vacuum,
}

/// How far a command has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    pub command: Command,
    /// Whether an index is built by REINDEX.
    pub is_reindex: bool,
    /// The OID of the database.
    pub database: u32,
    /// The OID of the table, or 0.
    pub table: u32,
    /// PostgreSQL's name for the current phase.
    pub phase: &'static str,
    /// The leaf pages of the table that have been read.
    pub blocks_done: u64,
    /// An estimate from the share of the table's row ids that those pages hold.
    pub blocks_total: u64,
    pub rows_done: u64,
    /// The rows that COPY FROM has left out.
    pub rows_excluded: u64,
    /// The bytes that COPY has received or sent.
    pub bytes: u64,
}

/// The place where a session publishes the progress of its current command.
#[derive(Debug, Clone, Default)]
pub struct ProgressSlot(Arc<Mutex<Option<Progress>>>);

tokio::task_local! {
    static SLOT: ProgressSlot;
    static IN_REINDEX: ();
}

/// Runs a REINDEX, so that the indexes that it builds are reported as such.
pub fn as_reindex<F: Future>(work: F) -> impl Future<Output = F::Output> {
    IN_REINDEX.scope((), work)
}

impl ProgressSlot {
    /// Runs a session, whose commands report into this slot.
    pub fn scope<F: Future>(&self, session: F) -> impl Future<Output = F::Output> + use<F> {
        SLOT.scope(self.clone(), session)
    }

    #[must_use]
    pub fn get(&self) -> Option<Progress> {
        *self.0.lock()
    }
}

/// Shows a command as running until it is dropped, and then the command that it was nested in.
#[must_use]
pub struct Reporting(Option<(ProgressSlot, Option<Progress>)>);

impl Drop for Reporting {
    fn drop(&mut self) {
        if let Some((slot, outer)) = &self.0 {
            *slot.0.lock() = *outer;
        }
    }
}

/// Starts to report the progress of a command.
pub fn begin(command: Command, database: u32, table: u32, phase: &'static str) -> Reporting {
    let progress = Progress {
        command,
        is_reindex: IN_REINDEX.try_with(|()| ()).is_ok(),
        database,
        table,
        phase,
        blocks_done: 0,
        blocks_total: 0,
        rows_done: 0,
        rows_excluded: 0,
        bytes: 0,
    };
    Reporting(SLOT.try_with(|slot| (slot.clone(), slot.0.lock().replace(progress))).ok())
}

/// Changes the progress of the current command, if there is one.
pub fn update(change: impl FnOnce(&mut Progress)) {
    let _ = SLOT.try_with(|slot| slot.0.lock().as_mut().map(change));
}

/// Starts a phase of the current command.
pub(crate) fn enter_phase(phase: &'static str) {
    update(|progress| progress.phase = phase);
}

/// Starts a phase in which the current command reads its whole table.
pub(crate) fn begin_table_scan(phase: &'static str) {
    update(|progress| {
        *progress = Progress { phase, blocks_done: 0, blocks_total: 0, rows_done: 0, ..*progress }
    });
}

/// Reports a leaf of the table with `rows` rows. `last` is the id of its last row, and `end` the highest one in the table.
pub(crate) fn count_leaf(rows: usize, last: u64, end: u64) {
    update(|progress| {
        progress.blocks_done += 1;
        progress.rows_done += rows as u64;
        let total = u128::from(progress.blocks_done) * u128::from(end.max(last)) / u128::from(last.max(1));
        progress.blocks_total = (total as u64).max(progress.blocks_done);
    });
}
