//! The background tasks of the transaction system. One reclaims undo pages and repairs rows whose newest version was rolled
//! back. One logs the current time, one frees dropped trees, one deallocates free pages, and one reports the
//! minimum read point to storage. They block neither statements nor each other.

use std::sync::{Arc, Weak};
use std::time::Duration;

use sextant_pages::buffer::{StorageError, using_reserve};
use sextant_redo::Lsn;

use super::TransactionSystem;
use super::clock::log_current_second;
use super::metrics::METRICS;
use super::pace::Pace;
use crate::table::Purge;

const INTERVAL: Duration = Duration::from_millis(250);

/// Starts the background tasks, which run until the transaction system is dropped.
pub(super) fn spawn(system: &Arc<TransactionSystem>) {
    // A store without a feed has no replicas.
    if system.pool().store().feed().is_some() {
        system.replica_registry().begin_wait(system.pool().store().vdl());
    }
    tokio::spawn(tidy(Arc::downgrade(system)));
    tokio::spawn(reclaim(Arc::downgrade(system)));
    Purge::spawn(system);
    tokio::spawn(super::stalls::run(Arc::downgrade(system)));
    tokio::spawn(free(Arc::downgrade(system)));
    tokio::spawn(super::deallocator::run(Arc::downgrade(system)));
    tokio::spawn(super::commit_table::truncate::run(Arc::downgrade(system)));
    tokio::spawn(advance_read_floor(Arc::downgrade(system)));
}

/// Advances the minimum read point. This must not wait for a write, because a storage node that is short of space
/// accepts more log only after the point has let it free some.
async fn advance_read_floor(system: Weak<TransactionSystem>) {
    let (mut pace, mut before) = (Pace::new(INTERVAL), Lsn::ZERO);
    loop {
        tokio::time::sleep(pace.pause(&system)).await;
        let Some(system) = system.upgrade() else { return };
        // Pages are always read at the VDL, and old snapshots use undo records. The point can therefore advance
        // to the VDL of the previous pass: earlier reads have been answered by now, or are retried at a newer one.
        let store = system.pool().store();
        store.set_read_floor(system.replica_registry().min_read_point(before));
        before = store.vdl();
    }
}

async fn tidy(system: Weak<TransactionSystem>) {
    let (mut pace, mut clock) = (Pace::new(INTERVAL), None);
    loop {
        tokio::time::sleep(pace.pause(&system)).await;
        let Some(system) = system.upgrade() else {
            return;
        };
        if let Err(error) = log_current_second(system.pool(), &mut clock).await
            && ends(&error, "timestamp logging")
        {
            return;
        }
        if let Err(error) = system.observe().await
            && ends(&error, "maintenance")
        {
            return;
        }
    }
}

async fn reclaim(system: Weak<TransactionSystem>) {
    let (mut pace, mut has_more, mut has_failed) = (Pace::new(INTERVAL), false, false);
    loop {
        tokio::time::sleep(if std::mem::take(&mut has_more) { Duration::ZERO } else { pace.pause(&system) })
            .await;
        let Some(system) = system.upgrade() else { return };
        system.stalls.lock().begin_pass();
        let result = using_reserve(system.reclaim_undo()).await;
        if result.is_ok() {
            system.stalls.lock().complete_pass();
        }
        match &result {
            Ok(report) => has_more = report.has_more,
            Err(StorageError::Volume(error)) if !error.is_retryable() => return,
            Err(_) if has_failed => METRICS.purge_failures.inc(),
            Err(error) => {
                tracing::warn!(%error, "could not reclaim some undo pages, which keep their space; will retry")
            }
        }
        has_failed = result.is_err();
    }
}

async fn free(system: Weak<TransactionSystem>) {
    let mut pace = Pace::new(INTERVAL);
    loop {
        tokio::time::sleep(pace.pause(&system)).await;
        let Some(system) = system.upgrade() else {
            return;
        };
        if let Err(error) = system.free_dropped_trees().await
            && ends(&error, "freeing of dropped tables and indexes")
        {
            return;
        }
    }
}

/// Logs a failed pass, and returns whether the background task must stop.
pub(super) fn ends(error: &StorageError, what: &str) -> bool {
    match error {
        // The error is fatal, so end the task. The engine is stopping and reports the error elsewhere.
        StorageError::Volume(error) if !error.is_retryable() => true,
        error if error.is_retryable() => {
            tracing::warn!(%error, "background {what} failed; will retry");
            false
        }
        error => {
            tracing::error!(%error, "background {what} has stopped; space will not be reclaimed until the engine restarts");
            true
        }
    }
}

impl TransactionSystem {
    /// Runs one pass of the tasks that update the metrics and reclaim undo pages.
    #[cfg(test)]
    pub(crate) async fn run_maintenance(&self) -> Result<super::undo::ReclaimReport, StorageError> {
        self.observe().await?;
        self.reclaim_undo().await
    }

    /// Updates the metrics, and forgets what no snapshot needs.
    async fn observe(&self) -> Result<(), StorageError> {
        let horizon = self.horizon();
        let store = self.pool().store();
        if !self.replica_registry().awaits_replicas() {
            let lag = store.vdl().bytes_since(horizon);
            METRICS.oldest_snapshot_lag.set(i64::try_from(lag).unwrap_or(i64::MAX));
        }
        self.note_ended();
        self.measure_snapshots();
        METRICS.waiting.set(i64::try_from(self.waiter_count()).unwrap_or(i64::MAX));
        self.report_size().await;
        self.forget_moves().await
    }
}
