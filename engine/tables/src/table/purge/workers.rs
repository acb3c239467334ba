//! Hands the due batches of all tables to background workers, in turns.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use foldhash::HashMap;
use sextant_pages::buffer::{StorageError, using_reserve};
use sextant_redo::Lsn;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{CleanupTarget, Sweep, TableLookup};
use crate::table::{Index, VacuumReport};
use crate::txn::pace::Pace;
use crate::txn::undo::{Batch, Queue};
use crate::txn::{METRICS, TransactionSystem, TxnError};

const INTERVAL: Duration = Duration::from_millis(125);
/// The number of intervals between two samples for back-pressure.
const INTERVALS_PER_SAMPLE: u64 = 8;
/// The limits of the number of workers, which is otherwise that of the processors. One table gets at most half of them.
const WORKERS_MIN: usize = 3;
const WORKERS_MAX: usize = 16;

/// The backlog of a table, and the horizon up to which it is due.
type Due = (Arc<Queue>, Lsn);

struct Workers {
    limit: usize,
    running: JoinSet<Option<Due>>,
    ready: VecDeque<Due>,
}

pub(super) async fn run(system: Weak<TransactionSystem>) {
    let limit = std::thread::available_parallelism().map_or(1, usize::from).clamp(WORKERS_MIN, WORKERS_MAX);
    let mut workers = Workers { limit, running: JoinSet::new(), ready: VecDeque::new() };
    let mut pace = Pace::new(INTERVAL);
    for interval in 0_u64.. {
        let end = Instant::now() + pace.pause(&system);
        let Some(system) = system.upgrade() else { return };
        workers.refill(&system, interval % INTERVALS_PER_SAMPLE == 0);
        while Instant::now() < end {
            workers.start(&system);
            let Ok(Some(finished)) = timeout_at(end, workers.running.join_next()).await else { break };
            workers.ready.extend(finished.ok().flatten());
        }
        drop(system);
        sleep_until(end).await;
    }
}

impl Workers {
    /// Lists the tables that have due work. Those that are already waiting keep their places.
    fn refill(&mut self, system: &TransactionSystem, takes_sample: bool) {
        let places: HashMap<_, _> =
            self.ready.drain(..).enumerate().map(|(place, (queue, _))| (queue.root, place)).collect();
        let (mut horizons, mut dead_rows) = (HashMap::default(), 0);
        for queue in system.backlog.queues() {
            dead_rows += queue.dead_rows();
            let Some(shared) = system.shared_state_of(queue.root) else { continue };
            let readers = shared.owner.lock().readers();
            let horizon = *horizons.entry(readers).or_insert_with(|| system.horizon_for(readers));
            if takes_sample {
                queue.sample(horizon, shared.gate.is_paused());
            }
            if queue.is_ready(horizon) && !shared.gate.is_paused() {
                self.ready.push_back((queue, horizon));
            }
        }
        self.ready
            .make_contiguous()
            .sort_by_key(|(queue, _)| places.get(&queue.root).copied().unwrap_or(usize::MAX));
        METRICS.purge_backlog.set(i64::try_from(dead_rows).unwrap_or(i64::MAX));
    }

    fn start(&mut self, system: &TransactionSystem) {
        while self.running.len() < self.limit
            && let Some((queue, horizon)) = self.ready.pop_front()
        {
            if queue.is_ready(horizon)
                && let TableLookup::Found(target) = system.find_table(queue.root)
                && queue.running() < (if is_parallel(&target) { self.limit / 2 } else { 1 })
                && let Some(batch) = queue.take(horizon)
            {
                self.running.spawn(using_reserve(work(target, batch, horizon)));
                self.ready.push_back((queue, horizon));
            }
        }
    }
}

/// Whether several workers may purge the table at once. Index methods with a structure of their own expect one.
fn is_parallel(target: &CleanupTarget) -> bool {
    target.indexes.iter().all(Index::has_plain_entries)
}

/// Purges a batch. Returns its queue if the next batch can follow at once.
async fn work(target: CleanupTarget, batch: Batch, horizon: Lsn) -> Option<Due> {
    let (queue, mut report) = (batch.queue.clone(), VacuumReport::default());
    let result = match Sweep::in_background(&target, !is_parallel(&target)).await {
        Ok(sweep) => sweep.batch(batch, &target.indexes, &mut report).await,
        Err(error) => Err(error),
    };
    report.count();
    if report != VacuumReport::default() {
        target.table.stats.record_vacuum(true);
    }
    let report_failure = |error: TxnError| {
        METRICS.purge_failures.inc();
        let (database, table) = (target.table.system.database_oid(), target.table.oid);
        tracing::warn!(%error, database, table, "could not purge some dead rows of a table, which keep their space; will retry");
    };
    match result {
        Ok(damage) => {
            damage.into_iter().for_each(|error| report_failure(error.into()));
            return Some((queue, horizon));
        }
        Err(TxnError::LockNotAvailable) => {}
        // The engine reports the loss of its volume elsewhere.
        Err(TxnError::Storage(StorageError::Volume(_))) => _ = queue.record_failure(),
        Err(error) => {
            // A single failure may be a race with another worker, or with the drop of a temporary table.
            if queue.record_failure() > 1 {
                report_failure(error);
            }
        }
    }
    None
}
