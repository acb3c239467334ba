//! A transaction's access to the undo log.

use std::ops::Range;

use sextant_redo::{PAGE_SIZE, PageId};

use super::page::append_leading;
use super::{Notes, UndoSlot, UndoSpace};
use crate::table::Table;
use crate::txn::{METRICS, Transaction, TxId, TxnError};

/// The most row ids that a note covers in advance.
const ROWS_AHEAD_MAX: u64 = 256;
/// The number of tables for which a transaction remembers its last note of insertions.
const TABLES_MAX: usize = 16;
/// The log bytes that are reserved for an undo page besides its new notes.
const NOTES_LOG_OVERHEAD: usize = 128;

/// The row ids that a transaction or subtransaction may use without another note.
struct NotedRows {
    root: PageId,
    by: TxId,
    rows: Range<u64>,
}

#[derive(Default)]
pub(in crate::txn) struct UndoWriter {
    /// The page for tables of the volume, and the page for temporary tables.
    slots: [Option<UndoSlot>; 2],
    noted: Vec<NotedRows>,
}

impl UndoWriter {
    /// Returns the pages. This must precede the end of the transaction, so that a later survey finds all its records.
    pub(in crate::txn) fn give_back(&mut self, space: &UndoSpace) {
        self.slots.iter_mut().filter_map(Option::take).for_each(|slot| space.give_back(slot));
    }
}

impl Transaction {
    /// Returns the undo page for changes of a table, and acquires one if necessary.
    pub(crate) async fn undo_slot(&mut self, table: &Table) -> Result<&UndoSlot, TxnError> {
        let local = table.tree.is_local();
        if local && let Some(session) = self.session_key() {
            table.shared.owner.lock().session = Some(session);
        }
        let held = self.undo.slots[usize::from(local)].take();
        let slot = match held.or_else(|| self.system.undo.take_open(self.system.number, local)) {
            Some(slot) => slot,
            None => Box::pin(self.start_undo_page(table)).await?,
        };
        Ok(self.undo.slots[usize::from(local)].insert(slot))
    }

    async fn start_undo_page(&mut self, table: &Table) -> Result<UndoSlot, TxnError> {
        let system = &self.system;
        if let Some(delay) = system.backlog.queue(table.tree.root).and_then(|queue| queue.writer_delay()) {
            METRICS.purge_delays.inc();
            tokio::time::sleep(delay).await;
        }
        Ok(system.undo.take_empty(system.pool(), system.number, table.tree.is_local()).await?)
    }

    /// Gives up the undo page for changes of a table, because it is full.
    pub(crate) fn seal_undo(&mut self, table: &Table) {
        if let Some(slot) = self.undo.slots[usize::from(table.tree.is_local())].take() {
            self.system.undo.seal(slot);
        }
    }

    /// Logs the purge notes that `fill` adds.
    pub(crate) async fn write_notes(
        &mut self,
        table: &Table,
        fill: impl FnOnce(&mut Notes),
    ) -> Result<(), TxnError> {
        let mut notes = Notes::new(self.id_for_write().await?, table.tree.root);
        fill(&mut notes);
        let mut rest = &notes.bytes[..];
        while !rest.is_empty() {
            let slot = self.undo_slot(table).await?;
            let (pool, log) = (table.system.pool(), (rest.len().min(PAGE_SIZE) + NOTES_LOG_OVERHEAD) as u64);
            let (len, _) = pool.write_with_reservation(log, |mtr| append_leading(mtr, slot, rest)).await?;
            rest = &rest[len..];
            if !rest.is_empty() {
                self.seal_undo(table);
            }
        }
        Ok(())
    }

    /// Returns the row ids to note before `by` inserts `rows`, or `None` if its last note covers them. While insertions follow
    /// each other closely, each note reaches further ahead.
    pub(crate) fn rows_to_note(&self, table: &Table, by: TxId, rows: Range<u64>) -> Option<Range<u64>> {
        let last = self.undo.noted.iter().find(|noted| noted.root == table.tree.root && noted.by == by);
        let Some(NotedRows { rows: last, .. }) = last else { return Some(rows) };
        if last.start <= rows.start && rows.end <= last.end {
            return None;
        }
        let len = last.end - last.start;
        let ahead = if rows.start <= last.end + len { ROWS_AHEAD_MAX.min(2 * len) } else { 0 };
        Some(rows.start..rows.end.max(rows.start + ahead))
    }

    /// Remembers that a result of [`Transaction::rows_to_note`] has been logged.
    pub(crate) fn record_noted_rows(&mut self, table: &Table, by: TxId, rows: Range<u64>) {
        let (noted, root) = (&mut self.undo.noted, table.tree.root);
        noted.retain(|noted| noted.root != root);
        noted.truncate(TABLES_MAX - 1);
        noted.insert(0, NotedRows { root, by, rows });
    }
}
