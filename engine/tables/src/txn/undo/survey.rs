//! Reads new undo records, and files what their transactions' outcomes require: retention for snapshots, repair or purge.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use foldhash::HashMap;
use sextant_pages::buffer::StorageError;
use sextant_redo::{Lsn, PAGE_SIZE, PageId};

use super::backlog::{BATCH_TASKS, Task};
use super::page::{copy_records, undecodable};
use super::record::UndoRecord;
use super::space::UndoPage;
use super::{Batch, Garbage};
use crate::txn::{Outcome, Readers, TransactionSystem, TxId};
use crate::yielding;

/// Records of a page: those in a range of bytes, or else all that are new.
type Part = (Arc<UndoPage>, Option<Range<usize>>);

/// The records that have not been filed yet.
#[derive(Default)]
pub(super) struct Survey {
    unread: VecDeque<Part>,
    /// The records of each running transaction.
    waiting: HashMap<TxId, Vec<Part>>,
}

/// What consecutive records of ended transactions require for one table.
#[derive(Default)]
struct Needs {
    /// The newest commit that replaced a version.
    retain_until: Option<Lsn>,
    /// The newest commit that left garbage.
    purge_at: Lsn,
    dead_by_commit: u64,
    dead_by_abort: u64,
    oldest_aborted: Option<TxId>,
    has_repairs: bool,
    /// The last change that was counted. It may have several records.
    counted: Option<(TxId, u64)>,
}

impl Needs {
    /// Adds a record. `commit` is `None` if its transaction aborted.
    fn add(&mut self, record: &UndoRecord<'_>, commit: Option<Lsn>, garbage: Option<Garbage<'_>>) {
        if record.note().is_none() {
            self.retain_until = self.retain_until.max(commit);
            self.has_repairs |= commit.is_none();
        }
        if commit.is_none() {
            self.oldest_aborted = Some(self.oldest_aborted.map_or(record.writer, |id| id.min(record.writer)));
        }
        let Some(garbage) = garbage else { return };
        let change = (record.writer, record.row);
        let rows = if let Garbage::Rows(count) = garbage { count.max(1) } else { 1 };
        let rows = rows - u64::from(self.counted.replace(change) == Some(change));
        match commit {
            Some(lsn) => {
                (self.purge_at, self.dead_by_commit) = (self.purge_at.max(lsn), self.dead_by_commit + rows)
            }
            None => self.dead_by_abort += rows,
        }
    }
}

/// Consecutive records of a page.
struct Run {
    bytes: Range<usize>,
    /// The transaction that must end before the records can be filed.
    waits_for: Option<TxId>,
    tables: HashMap<PageId, Needs>,
}

impl TransactionSystem {
    /// Files the records of all transactions that have ended. A page that cannot be read is left for the next call.
    pub(crate) async fn survey_undo(&self) -> Result<(), StorageError> {
        let mut survey = self.backlog.survey.lock().await;
        let Survey { unread, waiting } = &mut *survey;
        self.undo.adopt(self.pool()).await?;
        unread.extend(
            waiting.extract_if(|id, _| self.commits.active.get(*id).is_none()).flat_map(|(_, parts)| parts),
        );
        unread.extend(self.undo.take_written().into_iter().map(|page| (page, None)));
        let mut result = Ok(());
        for n in 0..unread.len() {
            yielding::yield_if_due().await;
            if n % BATCH_TASKS == 0 {
                let pages: Vec<PageId> = unread.iter().take(BATCH_TASKS).map(|(page, _)| page.id).collect();
                self.shared_pool().prefetch(&pages, 0);
            }
            // The part stays queued while it is read, because the caller may be cancelled.
            let Some((page, bytes)) = unread.front().cloned() else { break };
            let bytes = bytes.unwrap_or_else(|| page.surveyed.load(Ordering::Relaxed)..PAGE_SIZE);
            let runs = match self.read_runs(page.id, bytes).await {
                Ok(runs) => runs,
                Err(error @ StorageError::Volume(_)) => return Err(error),
                Err(error) => {
                    result = Err(error);
                    unread.rotate_left(1);
                    continue;
                }
            };
            unread.pop_front();
            for run in runs {
                page.surveyed.fetch_max(run.bytes.end, Ordering::Relaxed);
                match run.waits_for {
                    Some(id) => waiting.entry(id).or_default().push((page.clone(), Some(run.bytes))),
                    None => self.file(&page, run),
                }
            }
        }
        result
    }

    async fn read_runs(&self, page: PageId, bytes: Range<usize>) -> Result<Vec<Run>, StorageError> {
        let (mut runs, mut writer, mut running) = (Vec::<Run>::new(), None, None);
        let visit = |record: &UndoRecord<'_>, bytes: Range<usize>, outcome: Outcome| {
            if writer.replace(record.writer) != Some(record.writer) {
                // A committed transaction counts as running until it has published its catalog changes.
                let top = self.commits.active.get(record.writer).map(|active| active.id);
                running = match outcome {
                    Outcome::InProgress => top.or(Some(record.writer)),
                    Outcome::Committed(_) => top,
                    // Rolled-back subtransactions do not split the records of their transaction into many runs.
                    Outcome::Aborted => running.filter(|id: &TxId| *id < record.writer),
                };
            }
            if runs.last().is_none_or(|run| run.waits_for != running) {
                runs.push(Run { bytes: bytes.clone(), waits_for: running, tables: HashMap::default() });
            }
            let last = runs.len() - 1;
            runs[last].bytes.end = bytes.end;
            if running.is_none() {
                let commit = if let Outcome::Committed(lsn) = outcome { Some(lsn) } else { None };
                let garbage = record.garbage(commit.is_none()).map_err(|_| undecodable(page))?;
                runs[last].tables.entry(record.root).or_default().add(record, commit, garbage);
            }
            Ok(())
        };
        self.visit_records(page, bytes, visit).await?;
        Ok(runs)
    }

    fn file(&self, page: &Arc<UndoPage>, run: Run) {
        for (root, needs) in run.tables {
            let readers = match self.tree_owner(root) {
                Some(owner) => owner.readers(),
                // The table's database may not be open yet.
                None if page.is_inherited => Readers::Volume,
                // The table has been freed.
                None => continue,
            };
            let task = |dead_rows, aborted| Task {
                page: page.clone(),
                bytes: run.bytes.clone(),
                dead_rows,
                aborted,
                unfinished: None,
                failures: 0,
            };
            let aborted = needs.oldest_aborted.map(|id| self.backlog.mark_aborted(id));
            if let Some(until) = needs.retain_until {
                self.backlog.retained.lock().add(readers, until, page);
            }
            if needs.dead_by_commit > 0 {
                self.backlog.queue_or_new(root).push(needs.purge_at, task(needs.dead_by_commit, None));
            }
            if needs.dead_by_abort > 0 {
                self.backlog.queue_or_new(root).push(Lsn::ZERO, task(needs.dead_by_abort, aborted.clone()));
            }
            if needs.has_repairs {
                self.backlog.queue_or_new(root).push_repair(task(0, aborted));
            }
        }
    }

    /// Calls `visit` with each record in a part of a page, its place, and the outcome of its transaction.
    async fn visit_records(
        &self,
        page: PageId,
        bytes: Range<usize>,
        mut visit: impl FnMut(&UndoRecord<'_>, Range<usize>, Outcome) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        let copy = self.pool().run(|| copy_records(self.pool(), page, bytes.clone())).await?;
        let (mut at, mut known) = (0, None::<(TxId, Outcome)>);
        while at < copy.len() {
            let (record, len) = UndoRecord::decode(&copy[at..]).map_err(|_| undecodable(page))?;
            let outcome = match known {
                Some((writer, outcome)) if writer == record.writer => outcome,
                _ => self.pool().run(|| self.outcome(record.writer)).await?,
            };
            known = Some((record.writer, outcome));
            visit(&record, bytes.start + at..bytes.start + at + len, outcome)?;
            at += len;
        }
        Ok(())
    }

    /// Calls `visit` with each record of some tasks of the table at `root`.
    pub(super) async fn visit_tasks(
        &self,
        root: PageId,
        tasks: &[Task],
        mut visit: impl FnMut(&UndoRecord<'_>, &Task) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        let pages: Vec<PageId> = tasks.iter().map(|task| task.page.id).collect();
        self.shared_pool().prefetch(&pages, 0);
        for task in tasks {
            yielding::yield_if_due().await;
            let filter = |record: &UndoRecord<'_>, _: Range<usize>, outcome: Outcome| {
                let is_meant = record.root == root && (outcome == Outcome::Aborted) == task.aborted.is_some();
                if is_meant { visit(record, task) } else { Ok(()) }
            };
            self.visit_records(task.page.id, task.bytes.clone(), filter).await?;
        }
        Ok(())
    }

    /// Returns for each task whether it names one of the `failed` rows.
    pub(super) async fn tasks_with_rows(
        &self,
        root: PageId,
        tasks: &[Task],
        failed: &BTreeSet<u64>,
    ) -> Result<Vec<bool>, StorageError> {
        let mut found = vec![false; tasks.len()];
        for (task, found) in tasks.chunks(1).zip(&mut found).filter(|_| !failed.is_empty()) {
            let each = |record: &UndoRecord<'_>, task: &Task| {
                let garbage = record.garbage(task.aborted.is_some());
                let count = if let Ok(Some(Garbage::Rows(count))) = garbage { count } else { 1 };
                *found |= failed.range(record.row..record.row.saturating_add(count)).next().is_some();
                Ok(())
            };
            self.visit_tasks(root, task, each).await?;
        }
        Ok(found)
    }

    /// Ends a batch, but keeps the tasks that name a `failed` row for later. Returns whether one of them had failed before.
    pub(crate) async fn finish_batch(
        &self,
        batch: Batch,
        failed: &BTreeSet<u64>,
    ) -> Result<bool, StorageError> {
        let has_failed = self.tasks_with_rows(batch.queue.root, &batch.tasks, failed).await?;
        Ok(batch.finish(&has_failed))
    }

    /// Calls `visit` with each row id and possible garbage that a batch names, and with its writer if that has aborted.
    pub(crate) async fn visit_garbage(
        &self,
        batch: &Batch,
        mut visit: impl FnMut(u64, Garbage<'_>, Option<TxId>),
    ) -> Result<(), StorageError> {
        let each = |record: &UndoRecord<'_>, task: &Task| {
            if let Some(garbage) =
                record.garbage(task.aborted.is_some()).map_err(|_| undecodable(task.page.id))?
            {
                visit(record.row, garbage, task.aborted.as_ref().map(|_| record.writer));
            }
            Ok(())
        };
        self.visit_tasks(batch.queue.root, &batch.tasks, each).await
    }
}
