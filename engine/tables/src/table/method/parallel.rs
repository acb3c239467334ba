//! Runs the computations of an index build on all processors, without blocking the session's thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use sextant_values::{SqlError, SqlResult, sqlstate};
use tokio::sync::oneshot;

/// Makes the threads stop when the build is cancelled.
struct NextItem(Arc<AtomicUsize>);

impl Drop for NextItem {
    fn drop(&mut self) {
        self.0.store(usize::MAX / 2, Ordering::Relaxed);
    }
}

/// Returns `compute(n)` for each `n` below `count`. The calls begin in ascending order.
pub(super) async fn map<T: Send + 'static>(
    count: usize,
    compute: impl Fn(usize) -> T + Send + Sync + 'static,
) -> SqlResult<Vec<T>> {
    let (next, compute) = (NextItem(Arc::default()), Arc::new(compute));
    let mut workers = Vec::new();
    for _ in 0..std::thread::available_parallelism().map_or(1, usize::from).min(count.div_ceil(256)) {
        let (next, compute, (sender, receiver)) = (next.0.clone(), compute.clone(), oneshot::channel());
        let work = move || {
            let items =
                std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed)).take_while(|n| *n < count);
            let results: Vec<(usize, T)> = items.map(|n| (n, compute(n))).collect();
            drop(compute);
            _ = sender.send(results);
        };
        std::thread::Builder::new().name("index-build".to_owned()).spawn(work).map_err(|error| {
            SqlError::new(
                sqlstate::OUT_OF_MEMORY,
                format!("could not start a thread for the index build: {error}"),
            )
        })?;
        workers.push(receiver);
    }
    let mut results = Vec::with_capacity(count);
    for worker in workers {
        results.extend(worker.await.map_err(|_| SqlError::internal("a thread of the index build failed"))?);
    }
    results.sort_by_key(|(n, _)| *n);
    Ok(results.into_iter().map(|(_, result)| result).collect())
}
