//! Parallel workers. The session's own thread is one worker. The others run on blocking threads, which are limited process-wide to
//! one fewer than the number of processors, so that short statements still get CPU time.

use std::future::poll_fn;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::task::Poll;
use std::thread::available_parallelism;

use sextant_pages::buffer::PageUsage;
use sextant_resources::sync::Mutex;
use sextant_resources::{Delegation, Stop};
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_values::{SqlError, SqlResult};
use sextant_volume_interface::{BoxFuture, statement};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::JoinHandle;

use super::ROWS;
use crate::ExecCx;

/// The number of rows required for each additional worker. Smaller tables are read by one worker, unless their rows are costly.
pub(super) const ROWS_PER_WORKER: u64 = 128 * ROWS as u64;
/// The work that pays for starting a worker, in vectorized operations on one row. It takes about a millisecond.
const COST_OF_WORKER: u64 = 256 * ROWS as u64;

/// The number of additional workers under `sextant.debug_parallel = force`. They do not count against the process-wide worker
/// limit.
const FORCED_WORKERS: usize = 2;

/// The semaphore that limits the number of additional workers in the whole process.
static FREE_WORKERS: LazyLock<Semaphore> =
    LazyLock::new(|| Semaphore::new(available_parallelism().map_or(1, usize::from) - 1));

/// The maximum number of additional workers for one statement.
static ALLOWED: AtomicUsize = AtomicUsize::new(usize::MAX);

/// Sets the maximum number of processors that one statement may use.
pub fn set_max_processors(processors: usize) {
    ALLOWED.store(processors.saturating_sub(1), Ordering::Relaxed);
}

/// The number of additional workers that an operator asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Parallelism {
    UpTo(usize),
    Forced,
}

impl Parallelism {
    pub(super) const NONE: Parallelism = Parallelism::UpTo(0);

    /// Returns the parallelism for reading a table of this many rows.
    pub(super) fn of(rows: u64, cx: &ExecCx<'_>) -> Parallelism {
        let is_disabled = || {
            ["max_parallel_workers_per_gather", "max_parallel_workers"]
                .iter()
                .any(|name| cx.ctx.session().numeric_setting(name) == Some(0.0))
        };
        match cx.ctx.execution_paths().parallel {
            _ if cx.snapshot.is_tracked() => Parallelism::NONE,
            ExecutionPathSwitch::Force => Parallelism::Forced,
            ExecutionPathSwitch::Auto if !is_disabled() => {
                Parallelism::UpTo((rows / ROWS_PER_WORKER) as usize)
            }
            ExecutionPathSwitch::Auto | ExecutionPathSwitch::Off => Parallelism::NONE,
        }
    }

    /// Like [`Parallelism::of`], for rows that each cost `row_cost` vectorized operations. Each further worker requires twice the
    /// work, so that a short statement does not take all processors.
    pub(super) fn of_work(rows: u64, row_cost: u64, cx: &ExecCx<'_>) -> Parallelism {
        let workers = (rows.saturating_mul(row_cost) / COST_OF_WORKER + 1).ilog2();
        Parallelism::of(rows.max(u64::from(workers) * ROWS_PER_WORKER), cx)
    }

    /// Reserves as many of the workers as are free.
    pub(super) fn reserve(self) -> Workers {
        Workers(match self {
            Parallelism::Forced => vec![None; FORCED_WORKERS],
            Parallelism::UpTo(wanted) => {
                let wanted = wanted.min(ALLOWED.load(Ordering::Relaxed));
                (0..wanted)
                    .map_while(|_| FREE_WORKERS.try_acquire().ok())
                    .map(|permit| Some(Arc::new(permit)))
                    .collect()
            }
        })
    }
}

/// The right to run one additional worker. A running job shares it, because the job may outlive a cancelled statement.
type Permit = Option<Arc<SemaphorePermit<'static>>>;

/// A job with its permit, until a thread takes it.
type WaitingJob<T> = Arc<Mutex<Option<(BoxFuture<'static, SqlResult<T>>, Permit)>>>;

/// The session and the additional workers that it has reserved.
pub(super) struct Workers(Vec<Permit>);

/// A guard that stops the workers when the statement no longer waits for them.
struct AbandonOnDrop(Delegation);

impl Drop for AbandonOnDrop {
    fn drop(&mut self) {
        self.0.abandon();
    }
}

impl Workers {
    pub(super) fn count(&self) -> usize {
        self.0.len() + 1
    }

    /// Runs at most [`Workers::count`] jobs at the same time, and returns their results in the same order. The session
    /// takes back a job whose thread has not started when its own ends, so that it does not wait for a busy processor.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        jobs: Vec<impl Future<Output = SqlResult<T>> + Send + 'static>,
    ) -> SqlResult<Vec<T>> {
        let (guard, mut jobs) = (AbandonOnDrop(Delegation::of_current_session()), jobs.into_iter());
        let Some(own) = jobs.next() else { return Ok(Vec::new()) };
        let mut others = Vec::new();
        for (n, job) in jobs.enumerate() {
            let job: BoxFuture<'static, SqlResult<T>> = Box::pin(job);
            let waiting = Arc::new(Mutex::new(Some((job, self.0.get(n).cloned().flatten()))));
            others.push((start(waiting.clone(), guard.0.clone()), waiting));
        }
        let mut results = vec![own.await?];
        for (thread, waiting) in others {
            if let Some(job) = take_back(&waiting) {
                results.push(job.await?);
                continue;
            }
            let ended = thread.await.ok().flatten();
            let (result, pages) =
                ended.ok_or_else(|| SqlError::internal("a parallel worker exited unexpectedly"))?;
            pages.charge();
            results.push(result?);
        }
        Ok(results)
    }
}

/// Returns a job that has not started. A forced worker has no permit, and always runs its job.
fn take_back<T>(waiting: &WaitingJob<T>) -> Option<BoxFuture<'static, SqlResult<T>>> {
    waiting.lock().take_if(|(_, permit)| permit.is_some()).map(|(job, _)| job)
}

/// Runs a job on another thread, which returns `None` if the session has taken it back.
fn start<T: Send + 'static>(
    waiting: WaitingJob<T>,
    delegation: Delegation,
) -> JoinHandle<Option<(SqlResult<T>, PageUsage)>> {
    #[cfg(feature = "testing")]
    super::counters::PARALLEL_WORKERS_STARTED.set(super::counters::PARALLEL_WORKERS_STARTED.get() + 1);
    let (runtime, statement) = (Handle::current(), statement::current_id());
    tokio::task::spawn_blocking(move || {
        let (mut job, _permit) = waiting.lock().take()?;
        let delegation = &delegation;
        // A job yields after each time slice, as the session's code does, and that is where it is stopped.
        let job = poll_fn(move |cx| match delegation.is_abandoned() {
            true => Poll::Ready(Err(Stop::Interrupted.into())),
            false => job.as_mut().poll(cx),
        });
        Some(delegation.run(|| runtime.block_on(statement::with_statement_id(statement, PageUsage::of(job)))))
    })
}

#[cfg(test)]
mod tests {
    use std::thread;

    use tokio::runtime::Builder;

    use super::*;

    #[test]
    fn the_session_runs_a_job_whose_thread_has_not_started() {
        static PERMITS: Semaphore = Semaphore::const_new(1);
        let runtime = Builder::new_current_thread().max_blocking_threads(1).build().unwrap();
        // The only blocking thread is busy until the test ends.
        let (_release, held) = std::sync::mpsc::channel::<()>();
        let _busy = runtime.spawn_blocking(move || held.recv());
        let workers = Workers(vec![Some(Arc::new(PERMITS.try_acquire().unwrap()))]);
        let job = |n: usize| async move { SqlResult::Ok((n, thread::current().id())) };
        let results = runtime.block_on(workers.run(vec![job(0), job(1)])).unwrap();
        assert_eq!(results, [(0, thread::current().id()), (1, thread::current().id())]);
        drop(workers);
        assert_eq!(PERMITS.available_permits(), 1);
    }
}
