//! Parallel vectorized aggregation. Workers claim ranges of row ids on demand, so faster workers process more of them. The
//! session's own thread is one worker. The others run on blocking threads, which are limited process-wide to one fewer than the
//! number of processors, so that short statements still get CPU time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::thread::available_parallelism;

use sextant_pages::buffer::PageUsage;
use sextant_query::plan::Scan;
use sextant_query::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::spill::Budget;
use sextant_tables::table::{RowBatch, RowId, Table, TableScan};
use sextant_tables::txn::{Snapshot, TxnError};
use sextant_values::{SqlError, SqlResult};
use sextant_volume::statement;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::ROWS;
use super::aggregate::{BatchOutcome, PartialAggregation, VectorAggregation};
use crate::ExecCx;

/// The maximum number of row ids in a range. At the start of each range, a worker waits for uncached pages.
const PIECE: u64 = 256 * ROWS as u64;
/// The minimum number of ranges per worker.
const PIECES: u64 = if cfg!(test) { 4 } else { 12 };
/// The number of rows required for each additional worker. Smaller tables are read by one worker.
const ROWS_MIN: u64 = if cfg!(test) { 2 * ROWS as u64 } else { 128 * ROWS as u64 };

/// The number of additional workers under `sextant.debug_parallel = force`. They do not count against the process-wide worker
/// limit.
const FORCED_WORKERS: usize = 2;

/// The semaphore that limits the number of additional workers in the whole process.
static STARTED_WORKER_COUNT: std::sync::LazyLock<Semaphore> = std::sync::LazyLock::new(|| {
    let processors = available_parallelism().map_or(1, usize::from);
    Semaphore::new(if cfg!(test) { 2 } else { processors - 1 })
});

/// The maximum number of additional workers for one statement.
static ALLOWED: AtomicUsize = AtomicUsize::new(usize::MAX);

/// Sets the maximum number of processors that one statement may use.
pub fn set_max_processors(processors: usize) {
    ALLOWED.store(processors.saturating_sub(1), Ordering::Relaxed);
}

/// The state shared by all workers of one aggregation.
struct Shared {
    program: VectorAggregation,
    table: Table,
    snapshot: Snapshot,
    /// When filters are pushed down to storage: always, never, or once the table has proved too large for the
    /// cache.
    storage_filters: ExecutionPathSwitch,
    /// The first row id that no worker has claimed.
    next: AtomicU64,
    /// One past the table's last row id.
    end: u64,
    piece: u64,
    /// Set when a worker cannot continue. The others then stop after their current range.
    stops: AtomicBool,
    /// Set when the statement no longer waits for the workers, which then stop at once.
    is_over: AtomicBool,
}

/// A worker's partial aggregation, and the row id ranges that it left to the row executor.
type Done = (PartialAggregation, Vec<(RowId, RowId)>);

/// A guard that stops the workers when the statement's future is dropped.
struct Stop(Arc<Shared>);

impl Drop for Stop {
    fn drop(&mut self) {
        self.0.is_over.store(true, Ordering::Relaxed);
    }
}

/// The result of a parallel aggregation.
pub(crate) struct ParallelOutcome {
    pub(crate) program: VectorAggregation,
    pub(crate) partials: Vec<PartialAggregation>,
    /// The half-open row id ranges that the row executor must still process.
    pub(crate) fallback_ranges: Vec<(RowId, RowId)>,
}

/// Aggregates a whole table with several workers. Returns the program as `Err` if parallelism is not possible or not worthwhile,
/// or if no worker is free.
pub(crate) async fn aggregate_in_parallel(
    program: VectorAggregation,
    (scan, cx): (&Scan, &ExecCx<'_>),
    budget: &Budget,
) -> SqlResult<Result<ParallelOutcome, VectorAggregation>> {
    let (table, snapshot) = (&scan.table.store, cx.snapshot);
    let rows = table.row_count_upper_bound().await?;
    if program.is_ordered() || snapshot.is_tracked() {
        return Ok(Err(program));
    }
    let permits = permits(rows, cx.ctx.execution_paths().parallel);
    if permits.is_empty() {
        return Ok(Err(program));
    }
    #[cfg(feature = "testing")]
    super::counters::PARALLEL_WORKERS_STARTED
        .set(super::counters::PARALLEL_WORKERS_STARTED.get() + permits.len());
    let workers = permits.len() + 1;
    let piece = PIECE.min(rows / (PIECES * workers as u64) + 1);
    // Each worker starts with a preassigned range.
    let first_of = |worker: usize| 1 + worker as u64 * piece;
    let shared = Arc::new(Shared {
        program,
        table: table.clone(),
        snapshot: snapshot.clone(),
        storage_filters: cx.ctx.execution_paths().storage_filters,
        next: AtomicU64::new(first_of(workers)),
        end: rows + 1,
        piece,
        stops: AtomicBool::new(false),
        is_over: AtomicBool::new(false),
    });
    let stop = Stop(shared.clone());
    let other = |(n, permit)| begin(&shared, permit, first_of(n + 1), budget.divided_by(workers));
    let others: Vec<_> = permits.into_iter().enumerate().map(other).collect();
    let mut done = vec![work(&shared, first_of(0), budget.divided_by(workers)).await];
    for other in others {
        let (result, pages) = other
            .await
            .map_err(|_| SqlError::internal("a parallel aggregation worker exited unexpectedly"))?;
        pages.charge();
        done.push(result);
    }
    drop(stop);
    let (mut foldings, mut left) = (Vec::new(), Vec::new());
    for worker in done {
        let (folding, rows) = worker?;
        foldings.push(folding);
        left.extend(rows);
    }
    // These rows were never claimed, because a worker stopped the aggregation early.
    let next = shared.next.load(Ordering::Relaxed);
    if next < shared.end {
        left.push((RowId(next), RowId(shared.end)));
    }
    left.sort_unstable();
    let shared = Arc::into_inner(shared)
        .ok_or_else(|| SqlError::internal("a parallel aggregation worker is still running"))?;
    Ok(Ok(ParallelOutcome { program: shared.program, partials: foldings, fallback_ranges: left }))
}

/// Acquires permits for additional workers, and returns one entry per worker.
fn permits(rows: u64, switch: ExecutionPathSwitch) -> Vec<Option<SemaphorePermit<'static>>> {
    let wanted = match switch {
        ExecutionPathSwitch::Auto => usize::try_from(rows / ROWS_MIN).unwrap_or(usize::MAX),
        ExecutionPathSwitch::Force => return std::iter::repeat_with(|| None).take(FORCED_WORKERS).collect(),
        ExecutionPathSwitch::Off => 0,
    };
    let wanted = wanted.min(ALLOWED.load(Ordering::Relaxed));
    (0..wanted).map_while(|_| STARTED_WORKER_COUNT.try_acquire().ok()).map(Some).collect()
}

fn begin(
    shared: &Arc<Shared>,
    permit: Option<SemaphorePermit<'static>>,
    first: u64,
    budget: Budget,
) -> tokio::task::JoinHandle<(Result<Done, TxnError>, PageUsage)> {
    let (shared, runtime) = (shared.clone(), Handle::current());
    let statement = statement::current_id();
    tokio::task::spawn_blocking(move || {
        let work = PageUsage::of(work(&shared, first, budget));
        let done = runtime.block_on(statement::with_statement_id(statement, work));
        drop(permit);
        done
    })
}

/// Aggregates one row id range after another, starting with the range at `first`.
async fn work(shared: &Shared, first: u64, budget: Budget) -> Result<Done, TxnError> {
    let (mut folding, mut left) = (PartialAggregation::new(&shared.program, budget), Vec::new());
    let (mut scan, mut batch) = (TableScan::new(shared.snapshot.clone()), RowBatch::new());
    let later = std::iter::from_fn(|| {
        (!shared.stops.load(Ordering::Relaxed))
            .then(|| shared.next.fetch_add(shared.piece, Ordering::Relaxed))
    });
    for from in std::iter::once(first).chain(later).take_while(|from| *from < shared.end) {
        let end = shared.end.min(from + shared.piece);
        scan.set_range(RowId(from), RowId(end));
        while !shared.is_over.load(Ordering::Relaxed) {
            scan.offer_or_force_pushdown(shared.storage_filters == ExecutionPathSwitch::Force, || {
                shared.program.pipeline.storage_selection(shared.storage_filters)
            });
            if !scan.next_rows(&shared.table, &mut batch, ROWS).await? {
                break;
            }
            let mut taken = 0;
            while taken < batch.len() {
                let next = folding.take(&shared.program, &batch, &mut taken);
                if next == BatchOutcome::Taken {
                    break;
                }
                let Some(first) = batch.id(taken) else { break };
                if next == BatchOutcome::FallBackForAll {
                    shared.stops.store(true, Ordering::Relaxed);
                    left.push((first, RowId(end)));
                    return Ok((folding, left));
                }
                taken = batch.len().min(taken + ROWS);
                left.push((first, batch.id(taken).unwrap_or_else(|| after_last(&batch))));
            }
        }
    }
    Ok((folding, left))
}

/// Returns the row id that follows the batch's last row.
fn after_last(batch: &RowBatch) -> RowId {
    batch.id(batch.len().wrapping_sub(1)).map_or(RowId(0), |last| RowId(last.0 + 1))
}
