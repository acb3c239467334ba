//! The background pass over the undo log: it surveys new records, repairs rows, and reuses the pages that nothing needs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use foldhash::HashMap;
use sextant_pages::buffer::StorageError;
use sextant_redo::{Lsn, PageId};

use super::Queue;
use super::repair::RepairTurn;
use super::space::UndoPage;
use crate::txn::{Readers, TransactionSystem, TxId};

/// The most batches of repairs for one table in one pass.
const REPAIR_BATCHES: usize = 8;

/// The counts from one undo reclamation pass.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReclaimReport {
    /// The number of pages that were emptied or freed.
    pub(crate) reclaimed: usize,
    /// The number of rows whose rolled-back newest version was overwritten.
    pub(crate) repaired: usize,
    /// Whether repairs were left for the next pass.
    pub(crate) has_more: bool,
}

/// Pages by the horizon at which they are no longer needed.
type PagesByHorizon = BTreeMap<(Lsn, PageId), Arc<UndoPage>>;

/// The pages with versions that snapshots may still read.
#[derive(Default)]
pub(super) struct Retained(HashMap<Readers, PagesByHorizon>);

impl Retained {
    pub(super) fn add(&mut self, readers: Readers, until: Lsn, page: &Arc<UndoPage>) {
        self.0.entry(readers).or_default().insert((until, page.id), page.clone());
    }

    fn release(&mut self, horizon_for: impl Fn(Readers) -> Lsn) {
        self.0.retain(|readers, pages| {
            *pages = pages.split_off(&(horizon_for(*readers), PageId(u64::MAX)));
            !pages.is_empty()
        });
    }
}

impl TransactionSystem {
    /// Runs one pass. A failure on one page or table does not stop the work on the others.
    pub(crate) async fn reclaim_undo(&self) -> Result<ReclaimReport, StorageError> {
        let _one = self.tidying.lock().await;
        let (ended, mut report) = (self.ended_below(), ReclaimReport::default());
        let mut result = self.survey_undo().await;
        for queue in self.backlog.queues() {
            result = result.and(self.settle_queue(&queue, &mut report).await);
        }
        self.backlog.retained.lock().release(|readers| self.horizon_for(readers));
        report.reclaimed = self.undo.recycle(self.pool()).await?;
        result?;
        self.advance_purged_below(ended);
        Ok(report)
    }

    /// Repairs rows of a table, or discards its backlog if it was freed before this engine started.
    async fn settle_queue(&self, queue: &Queue, report: &mut ReclaimReport) -> Result<(), StorageError> {
        let is_unknown = || self.purge.knows_all_tables() && self.tree_owner(queue.root).is_none();
        // No catalog has the tables on the drop list, but a replica or a prepared transaction may still need them.
        if is_unknown() && !self.is_on_drop_list(queue.root).await? {
            // The page may just have become the root of a new table, whose records must not be filed in between.
            let _no_survey = self.backlog.survey.lock().await;
            if is_unknown() {
                self.backlog.forget(queue.root);
            }
        }
        queue.resume_postponed();
        for _ in 0..REPAIR_BATCHES {
            match self.repair_some(queue, &mut report.repaired).await? {
                RepairTurn::Idle => return Ok(()),
                RepairTurn::Finished => {}
                RepairTurn::Unfinished => break,
            }
        }
        report.has_more = true;
        Ok(())
    }

    /// Advances [`TransactionSystem::purged_below`], given that the records of all transactions below `surveyed` are filed.
    fn advance_purged_below(&self, surveyed: TxId) {
        let below = self.backlog.oldest_aborted().map_or(surveyed, |oldest| oldest.min(surveyed));
        if !self.purge.has_swept_old_garbage() || below <= self.purged_below() {
            return;
        }
        let mut next = self.backlog.next_purged_below.lock();
        let (below, removed_at) = *next.get_or_insert((below, self.pool().store().last()));
        if self.horizon() >= removed_at && self.oldest_snapshot().is_none_or(|oldest| oldest > removed_at) {
            self.backlog.purged_below.fetch_max(below.0, Ordering::Release);
            *next = None;
        }
    }

    /// Returns an id below which the versions of all aborted transactions are durably gone, and no reader has a copy of one. It is
    /// 0 until this engine has purged what earlier ones left.
    #[must_use]
    pub fn purged_below(&self) -> TxId {
        TxId(self.backlog.purged_below.load(Ordering::Acquire))
    }
}
