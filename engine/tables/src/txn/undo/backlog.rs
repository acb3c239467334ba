//! The unfinished work of the undo log, by table. A task only points to records, so memory grows with pages and not with rows.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use foldhash::HashMap;
use sextant_pages::buffer::StorageError;
use sextant_redo::{Lsn, PageId};
use sextant_resources::sync::Mutex;

use super::reclaim::Retained;
use super::space::UndoPage;
use super::survey::Survey;
use super::throttle::Throttle;
use super::unfinished::{Unfinished, UnfinishedMark};
use crate::txn::{SavedWalk, TxId};

/// The most tasks in a batch.
pub(super) const BATCH_TASKS: usize = 64;
/// The pause after a failed batch, which doubles up to [`RETRY_DOUBLINGS_MAX`] times.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const RETRY_DOUBLINGS_MAX: u32 = 8;

/// The records of one table in a part of an undo page, either of committed or of aborted transactions.
#[derive(Clone)]
pub(super) struct Task {
    pub(super) page: Arc<UndoPage>,
    pub(super) bytes: Range<usize>,
    pub(super) dead_rows: u64,
    /// Present if the transactions aborted.
    pub(super) aborted: Option<Arc<AbortedMark>>,
    /// Set when the task is queued.
    pub(super) unfinished: Option<Arc<UnfinishedMark>>,
    /// The number of times that one of its rows has failed.
    pub(super) failures: u32,
}

fn retry_time(earlier_failures: u32) -> Instant {
    Instant::now() + RETRY_PAUSE * (1_u32 << earlier_failures.min(RETRY_DOUBLINGS_MAX))
}

/// The rows that work on some tasks has left out, because their versions or large values could not be read.
#[derive(Default)]
pub(crate) struct DamagedRows {
    pub(crate) rows: BTreeSet<u64>,
    /// The error of the last one.
    pub(crate) error: Option<StorageError>,
}

impl DamagedRows {
    pub(crate) fn add(&mut self, row: u64, error: StorageError) {
        self.rows.insert(row);
        self.error = Some(error);
    }
}

/// A task with a row that has failed. It waits apart, so that the other tasks of its table go on.
struct Postponed {
    task: Task,
    is_repair: bool,
    until: Instant,
}

type AbortedCounts = Arc<Mutex<BTreeMap<TxId, usize>>>;

/// A guard that says that versions of an aborted transaction, or of later ones, may remain.
pub(super) struct AbortedMark(TxId, AbortedCounts);

impl Drop for AbortedMark {
    fn drop(&mut self) {
        let mut counts = self.1.lock();
        match counts.get_mut(&self.0) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = counts.remove(&self.0),
        }
    }
}

/// The backlog of a volume.
#[derive(Default)]
pub(crate) struct Backlog {
    queues: Mutex<HashMap<PageId, Arc<Queue>>>,
    aborted: AbortedCounts,
    pub(super) survey: tokio::sync::Mutex<Survey>,
    pub(super) retained: Mutex<Retained>,
    pub(super) purged_below: AtomicU64,
    /// The next value of `purged_below`, and the LSN that all snapshots must pass first.
    pub(super) next_purged_below: Mutex<Option<(TxId, Lsn)>>,
}

impl Backlog {
    /// Returns the queue of the table with this root, if it has work.
    pub(crate) fn queue(&self, root: PageId) -> Option<Arc<Queue>> {
        self.queues.lock().get(&root).cloned()
    }

    pub(super) fn queue_or_new(&self, root: PageId) -> Arc<Queue> {
        self.queues
            .lock()
            .entry(root)
            .or_insert_with(|| Arc::new(Queue { root, state: Mutex::default() }))
            .clone()
    }

    /// Returns the queues that have work, and discards the others.
    pub(crate) fn queues(&self) -> Vec<Arc<Queue>> {
        let mut queues = self.queues.lock();
        queues.retain(|_, queue| Arc::strong_count(queue) > 1 || !queue.is_empty());
        queues.values().cloned().collect()
    }

    /// Discards the work for a tree that no snapshot can read any more.
    pub(crate) fn forget(&self, root: PageId) {
        let _dropped_after_unlocking = self.queues.lock().remove(&root);
    }

    pub(super) fn mark_aborted(&self, id: TxId) -> Arc<AbortedMark> {
        *self.aborted.lock().entry(id).or_default() += 1;
        Arc::new(AbortedMark(id, self.aborted.clone()))
    }

    pub(super) fn oldest_aborted(&self) -> Option<TxId> {
        self.aborted.lock().keys().next().copied()
    }
}

/// The backlog of one table.
pub(crate) struct Queue {
    pub(crate) root: PageId,
    state: Mutex<QueueState>,
}

#[derive(Default)]
struct QueueState {
    /// The tasks of purge, by the horizon at which they are due and a serial number.
    tasks: BTreeMap<(Lsn, u64), Task>,
    serial: u64,
    repairs: VecDeque<Task>,
    /// The walk of a repair that has used up its turn.
    unfinished_repair: SavedWalk,
    postponed: Vec<Postponed>,
    /// The sum over `tasks` and the running batches.
    dead_rows: u64,
    running: usize,
    /// The number of consecutive failed batches, and the time of the next attempt.
    failures: Option<(u32, Instant)>,
    throttle: Throttle,
    unfinished: Unfinished,
}

impl QueueState {
    fn insert(&mut self, due: Lsn, task: Task) {
        self.serial += 1;
        self.tasks.insert((due, self.serial), task);
    }

    fn postpone(&mut self, mut task: Task, is_repair: bool) {
        let until = retry_time(task.failures);
        task.failures += 1;
        self.postponed.push(Postponed { task, is_repair, until });
    }
}

impl Queue {
    fn is_empty(&self) -> bool {
        let state = self.state.lock();
        state.tasks.is_empty() && state.repairs.is_empty() && state.postponed.is_empty()
    }

    pub(super) fn push(&self, due: Lsn, mut task: Task) {
        let mut state = self.state.lock();
        task.unfinished = Some(state.unfinished.add(due));
        state.dead_rows += task.dead_rows;
        state.insert(due, task);
    }

    pub(super) fn push_repair(&self, mut task: Task) {
        let mut state = self.state.lock();
        task.unfinished = Some(state.unfinished.add(Lsn::ZERO));
        state.repairs.push_back(task);
    }

    /// Returns the oldest repairs, which stay queued until [`Queue::remove_repairs`].
    pub(super) fn oldest_repairs(&self) -> Vec<Task> {
        self.state.lock().repairs.iter().take(BATCH_TASKS).cloned().collect()
    }

    /// Removes the oldest repairs, and postpones those for which `has_failed` is true.
    pub(super) fn remove_repairs(&self, has_failed: &[bool]) {
        let mut state = self.state.lock();
        for has_failed in has_failed {
            if let Some(task) = state.repairs.pop_front().filter(|_| *has_failed) {
                state.postpone(task, true);
            }
        }
    }

    /// Exchanges the saved walk of the oldest repairs.
    pub(super) fn replace_unfinished_repair(&self, walk: SavedWalk) -> SavedWalk {
        std::mem::replace(&mut self.state.lock().unfinished_repair, walk)
    }

    /// Queues the postponed tasks whose pause is over.
    pub(super) fn resume_postponed(&self) {
        let (mut state, now) = (self.state.lock(), Instant::now());
        let due: Vec<Postponed> = state.postponed.extract_if(.., |one| one.until <= now).collect();
        for Postponed { task, is_repair, .. } in due {
            if is_repair { state.repairs.push_back(task) } else { state.insert(Lsn::ZERO, task) }
        }
    }

    /// Returns `watched` while that task is unfinished, and otherwise the oldest unfinished one. A task is identified by the horizon
    /// at which it is due, and a number.
    pub(crate) fn next_to_watch(&self, watched: Option<(Lsn, u64)>) -> Option<(Lsn, u64)> {
        self.state.lock().unfinished.next_to_watch(watched)
    }

    pub(crate) fn dead_rows(&self) -> u64 {
        self.state.lock().dead_rows
    }

    /// Returns the number of batches that the waiting tasks fill.
    pub(crate) fn batch_count(&self) -> usize {
        self.state.lock().tasks.len().div_ceil(BATCH_TASKS)
    }

    /// Returns the number of running batches.
    pub(crate) fn running(&self) -> usize {
        self.state.lock().running
    }

    /// Whether a task is due, and the pause after a failure is over.
    pub(crate) fn is_ready(&self, horizon: Lsn) -> bool {
        let state = self.state.lock();
        state.tasks.keys().next().is_some_and(|(due, _)| *due <= horizon)
            && state.failures.is_none_or(|(_, retry)| retry <= Instant::now())
    }

    /// Takes the oldest tasks that are due.
    pub(crate) fn take(self: &Arc<Self>, horizon: Lsn) -> Option<Batch> {
        let (mut state, mut tasks) = (self.state.lock(), Vec::new());
        while tasks.len() < BATCH_TASKS
            && let Some(first) = state.tasks.first_entry().filter(|first| first.key().0 <= horizon)
        {
            tasks.push(first.remove());
        }
        if tasks.is_empty() {
            return None;
        }
        state.running += 1;
        Some(Batch { queue: self.clone(), horizon, tasks })
    }

    /// Postpones the next batch, and returns the number of consecutive failures.
    pub(crate) fn record_failure(&self) -> u32 {
        let mut state = self.state.lock();
        let before = state.failures.map_or(0, |(count, _)| count);
        state.failures = Some((before + 1, retry_time(before)));
        before + 1
    }

    /// Adjusts the back-pressure. There is none if purge cannot work on the table, because it would not help.
    pub(crate) fn sample(&self, horizon: Lsn, is_paused: bool) {
        let mut state = self.state.lock();
        let is_stalled = is_paused || state.failures.is_some();
        let due = if is_stalled { 0 } else { state.tasks.range(..=(horizon, u64::MAX)).count() };
        let tasks = state.tasks.len();
        state.throttle.observe(tasks, due);
    }

    pub(super) fn writer_delay(&self) -> Option<Duration> {
        self.state.lock().throttle.delay()
    }
}

/// Tasks that are being purged. Unless they are finished, they return to their queue, after the others that were due.
pub(crate) struct Batch {
    pub(crate) queue: Arc<Queue>,
    horizon: Lsn,
    pub(super) tasks: Vec<Task>,
}

impl Batch {
    /// Ends the batch, and postpones the tasks for which `has_failed` is true. Returns whether one of them had failed before.
    pub(super) fn finish(mut self, has_failed: &[bool]) -> bool {
        let (mut state, mut has_failed_again) = (self.queue.state.lock(), false);
        for (task, has_failed) in self.tasks.drain(..).zip(has_failed) {
            if *has_failed {
                has_failed_again |= task.failures > 0;
                state.postpone(task, false);
            } else {
                state.dead_rows -= task.dead_rows;
            }
        }
        state.failures = None;
        has_failed_again
    }
}

impl Drop for Batch {
    fn drop(&mut self) {
        let mut state = self.queue.state.lock();
        state.running -= 1;
        for task in self.tasks.drain(..) {
            state.insert(self.horizon, task);
        }
    }
}
