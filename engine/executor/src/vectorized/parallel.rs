//! A fold by several workers. The table's row ids are dealt out in pieces, so that whoever is faster takes more of them. The session's own
//! thread is one worker; the others run on threads for blocking work, as many of them in the whole process as there are processors
//! less one: short statements keep theirs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::thread::available_parallelism;

use sextant_query::plan::Scan;
use sextant_query::session::debug_switches::Switch;
use sextant_tables::spill::Budget;
use sextant_tables::table::excerpt::Selection;
use sextant_tables::table::{RowBatch, RowId, Table, TableScan};
use sextant_tables::txn::{Snapshot, TxnError};
use sextant_values::{SqlError, SqlResult};
use sextant_volume::statement;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::fold::{Folding, Next, Program};
use super::{ROWS, selection};
use crate::Cx;

/// Rows of a piece, at most. At the start of each a worker waits for pages that are not in the cache.
const PIECE: u64 = 256 * ROWS as u64;
/// Pieces that each worker has, at least.
const PIECES: u64 = if cfg!(test) { 4 } else { 12 };
/// Tables with fewer rows are read by one.
const ROWS_MIN: u64 = if cfg!(test) { 2 * ROWS as u64 } else { 128 * ROWS as u64 };

/// Workers beside the session's own under `sextant.debug_parallel = force`. They need no permits.
const FORCED_WORKERS: usize = 2;

/// For each worker beside a session's own.
static WORKERS: std::sync::LazyLock<Semaphore> = std::sync::LazyLock::new(|| {
    let processors = available_parallelism().map_or(1, usize::from);
    Semaphore::new(if cfg!(test) { 2 } else { processors - 1 })
});

/// How many of them may work at a time.
static ALLOWED: AtomicUsize = AtomicUsize::new(usize::MAX);

/// Lets statements use so many processors each.
pub fn allow_processors(processors: usize) {
    ALLOWED.store(processors.saturating_sub(1), Ordering::Relaxed);
}

/// What all workers of a fold share.
struct Shared {
    program: Program,
    table: Table,
    snapshot: Snapshot,
    selection: Option<Arc<Selection>>,
    /// Storage filters also a table that fits the cache.
    forces_selection: bool,
    /// The first row id that is still to be dealt out, and the first that is none.
    next: AtomicU64,
    end: u64,
    piece: u64,
    /// One of them cannot go on: the others end with their pieces.
    stops: AtomicBool,
    /// Nobody waits for them any more.
    is_over: AtomicBool,
}

/// What a worker leaves behind: what it folded, and rows that have to be taken one by one, by their ids.
type Done = (Folding, Vec<(RowId, RowId)>);

/// Ends the others when the statement is dropped.
struct Stop(Arc<Shared>);

impl Drop for Stop {
    fn drop(&mut self) {
        self.0.is_over.store(true, Ordering::Relaxed);
    }
}

/// What came of a table.
pub(crate) struct Outcome {
    pub(crate) program: Program,
    pub(crate) foldings: Vec<Folding>,
    /// Rows that have to be taken one by one, from one id up to another.
    pub(crate) left: Vec<(RowId, RowId)>,
}

/// Folds all of a table, if it is worth more than one worker and there is another; the program comes back if not.
pub(crate) async fn fold(
    program: Program,
    (scan, cx): (&Scan, &Cx<'_>),
    budget: &Budget,
) -> SqlResult<Result<Outcome, Program>> {
    let (table, snapshot) = (&scan.table.store, cx.snapshot);
    let rows = table.rows_at_most().await?;
    if program.is_ordered() || snapshot.is_tracked() {
        return Ok(Err(program));
    }
    let permits = permits(rows, cx.ctx.paths().parallel);
    if permits.is_empty() {
        return Ok(Err(program));
    }
    #[cfg(feature = "testing")]
    super::counters::WORKERS.set(super::counters::WORKERS.get() + permits.len());
    let workers = permits.len() + 1;
    let piece = PIECE.min(rows / (PIECES * workers as u64) + 1);
    // Each worker begins with a piece of its own.
    let first_of = |worker: usize| 1 + worker as u64 * piece;
    let shared = Arc::new(Shared {
        program,
        table: table.clone(),
        snapshot: snapshot.clone(),
        selection: selection(scan, cx),
        forces_selection: cx.ctx.paths().storage_filters == Switch::Force,
        next: AtomicU64::new(first_of(workers)),
        end: rows + 1,
        piece,
        stops: AtomicBool::new(false),
        is_over: AtomicBool::new(false),
    });
    let stop = Stop(shared.clone());
    let other = |(n, permit)| begin(&shared, permit, first_of(n + 1), budget.part(workers));
    let others: Vec<_> = permits.into_iter().enumerate().map(other).collect();
    let mut done = vec![work(&shared, first_of(0), budget.part(workers)).await];
    for other in others {
        done.push(other.await.map_err(|_| SqlError::internal("a worker of an aggregation ended"))?);
    }
    drop(stop);
    let (mut foldings, mut left) = (Vec::new(), Vec::new());
    for worker in done {
        let (folding, rows) = worker?;
        foldings.push(folding);
        left.extend(rows);
    }
    // What nobody took because one had no more room.
    let next = shared.next.load(Ordering::Relaxed);
    if next < shared.end {
        left.push((RowId(next), RowId(shared.end)));
    }
    left.sort_unstable();
    let shared =
        Arc::into_inner(shared).ok_or_else(|| SqlError::internal("a worker of an aggregation goes on"))?;
    Ok(Ok(Outcome { program: shared.program, foldings, left }))
}

/// One entry for each worker that may run beside the session's own thread.
fn permits(rows: u64, switch: Switch) -> Vec<Option<SemaphorePermit<'static>>> {
    let wanted = match switch {
        Switch::Auto => usize::try_from(rows / ROWS_MIN).unwrap_or(usize::MAX),
        Switch::Force => return std::iter::repeat_with(|| None).take(FORCED_WORKERS).collect(),
        Switch::Off => 0,
    };
    let wanted = wanted.min(ALLOWED.load(Ordering::Relaxed));
    (0..wanted).map_while(|_| WORKERS.try_acquire().ok()).map(Some).collect()
}

fn begin(
    shared: &Arc<Shared>,
    permit: Option<SemaphorePermit<'static>>,
    first: u64,
    budget: Budget,
) -> tokio::task::JoinHandle<Result<Done, TxnError>> {
    let (shared, runtime) = (shared.clone(), Handle::current());
    let statement = statement::current();
    tokio::task::spawn_blocking(move || {
        let done = runtime.block_on(statement::on_behalf_of(statement, work(&shared, first, budget)));
        drop(permit);
        done
    })
}

/// Takes piece after piece, beginning with the one at row id `first`.
async fn work(shared: &Shared, first: u64, budget: Budget) -> Result<Done, TxnError> {
    let (mut folding, mut left) = (Folding::new(&shared.program, budget), Vec::new());
    let (mut scan, mut batch) = (TableScan::new(shared.snapshot.clone()), RowBatch::new());
    let later = std::iter::from_fn(|| {
        (!shared.stops.load(Ordering::Relaxed))
            .then(|| shared.next.fetch_add(shared.piece, Ordering::Relaxed))
    });
    for from in std::iter::once(first).chain(later).take_while(|from| *from < shared.end) {
        let end = shared.end.min(from + shared.piece);
        scan.go_to(RowId(from), RowId(end));
        while !shared.is_over.load(Ordering::Relaxed) {
            scan.select_with(shared.forces_selection, || shared.selection.clone());
            if !scan.next_rows(&shared.table, &mut batch, ROWS).await? {
                break;
            }
            let mut taken = 0;
            while taken < batch.len() {
                let next = folding.take(&shared.program, &batch, &mut taken);
                if next == Next::Taken {
                    break;
                }
                let Some(first) = batch.id(taken) else { break };
                if next == Next::End {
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

/// The id behind the last row's.
fn after_last(batch: &RowBatch) -> RowId {
    batch.id(batch.len().wrapping_sub(1)).map_or(RowId(0), |last| RowId(last.0 + 1))
}
