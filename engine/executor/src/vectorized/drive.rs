//! Runs a pipeline over its table, and passes the chunks to one sink for each worker. Workers claim ranges of row ids on demand, so
//! faster workers process more of them. The ranges of the chunks that fall back are collected for the row executor.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Instant;

use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::txn::Snapshot;
use sextant_tables::yielding;
use sextant_values::{SqlError, SqlResult};

use super::datums::TextArena;
use super::eval::Chunk;
use super::parallel::Workers;
use super::probe::FOUND_MAX;
use super::stages::Stages;
use super::{Pipeline, ROWS, VectorResult, count_omitted_rows};
use crate::ExecCx;

/// The maximum number of row ids in a range. At the start of each range, a worker waits for uncached pages.
const PIECE: u64 = 256 * ROWS as u64;
/// The number of ranges per worker, unless they would be too long or shorter than a chunk.
const PIECES: u64 = 24;
/// The number of chunks that may fall back to the row executor without ending vectorization.
const ODD_MAX: usize = 4;
/// Beyond `ODD_MAX`, vectorization ends once more than one in this many chunks has fallen back.
const ODD_SHARE: usize = 8;
/// The most rows in a worker's first chunk. Chunks grow while they fit in a time slice, because scalar code may be slow.
const FIRST_ROWS: usize = 32;
/// The number of pairs that a join without an equality tests in about one time slice.
const FIRST_PAIRS: usize = 128 * ROWS;

/// The consumer of one worker's chunks.
pub(super) trait Sink: Send + 'static {
    /// Takes a chunk, which is not empty. On fallback, the sink is unchanged.
    fn take(&mut self, chunk: Chunk<'_>) -> VectorResult<()>;

    /// Whether the sink can take further chunks after one has fallen back.
    fn allows_gaps(&self) -> bool {
        true
    }

    /// Returns how many bytes of stored rows a chunk may have, if the sink keeps several copies of their values.
    fn chunk_bytes_max(&self) -> Option<usize> {
        None
    }

    /// Makes room for the next chunk, or returns false. `has_gaps` says whether a chunk of any worker has fallen back.
    fn make_room(&mut self, has_gaps: bool) -> impl Future<Output = SqlResult<bool>> + Send;
}

/// The result of running a pipeline.
pub(super) struct Driven<S> {
    pub(super) pipeline: Pipeline,
    pub(super) sinks: Vec<S>,
    /// The half-open row id ranges that the row executor must still process, in order.
    pub(super) gaps: Vec<(RowId, RowId)>,
    pub(super) stage_rows: StageRows,
}

/// The rows that each stage of a pipeline has removed and produced outside the gaps, by the first row id of each worker's range.
#[derive(Default)]
pub(super) struct StageRows(Vec<(RowId, Vec<u64>)>);

impl StageRows {
    /// Returns the totals of the ranges that start before `end`, or of all.
    pub(super) fn before(&self, end: Option<RowId>) -> Vec<u64> {
        let mut totals = Vec::new();
        for (_, counts) in self.0.iter().filter(|(from, _)| end.is_none_or(|end| *from < end)) {
            add_counts(&mut totals, counts);
        }
        totals
    }
}

/// The state shared by all workers.
struct Shared {
    pipeline: Pipeline,
    snapshot: Snapshot,
    storage_filters: ExecutionPathSwitch,
    /// Whether the rows that storage nodes filter out are counted.
    is_instrumented: bool,
    /// The first row of a single worker that does not read the whole table.
    resume_at: Option<RowId>,
    /// The first row id that no worker has claimed.
    next: AtomicU64,
    /// One past the table's last row id.
    end: u64,
    piece: u64,
    has_gaps: AtomicBool,
    /// Set when a worker cannot continue. The others then stop too.
    stops: AtomicBool,
}

/// Runs a pipeline over all rows of its table or, with a single worker, over those from `resume_at` on.
pub(super) async fn drive<S: Sink>(
    pipeline: Pipeline,
    (workers, resume_at): (&Workers, Option<RowId>),
    new_sink: impl Fn() -> S,
    cx: &ExecCx<'_>,
) -> SqlResult<Driven<S>> {
    let count = workers.count() as u64;
    let ids = pipeline.scan.table.store.row_count_upper_bound().await?;
    let share = ids / count + 1;
    let piece = if count == 1 { share } else { (share / PIECES).clamp(ROWS as u64, PIECE).min(share) };
    let shared = Arc::new(Shared {
        pipeline,
        snapshot: cx.snapshot.clone(),
        storage_filters: cx.ctx.execution_paths().storage_filters,
        is_instrumented: cx.statistics.is_some(),
        resume_at,
        // Each worker starts with a preassigned range.
        next: AtomicU64::new(1 + count * piece),
        end: ids + 1,
        piece,
        has_gaps: AtomicBool::new(false),
        stops: AtomicBool::new(false),
    });
    let chunk_rows = first_chunk_rows(&shared.pipeline.stages);
    let jobs = (0..count)
        .map(|n| {
            Worker::new(new_sink(), chunk_rows).work(shared.clone(), (count > 1).then_some(1 + n * piece))
        })
        .collect();
    let (mut sinks, mut gaps, mut stage_rows) = (Vec::new(), Vec::new(), StageRows::default());
    for worker in workers.run(jobs).await? {
        sinks.push(worker.sink);
        gaps.extend(worker.gaps);
        stage_rows.0.extend(worker.stage_rows.0);
    }
    let shared =
        Arc::into_inner(shared).ok_or_else(|| SqlError::internal("a parallel worker is still running"))?;
    let unclaimed = shared.next.into_inner();
    if unclaimed < shared.end {
        gaps.push((RowId(unclaimed), RowId(shared.end)));
    }
    gaps.sort_unstable();
    Ok(Driven { pipeline: shared.pipeline, sinks, gaps, stage_rows })
}

/// Returns the number of rows for a worker's first chunk. A statement cannot be interrupted within a chunk.
pub(super) fn first_chunk_rows(stages: &Stages) -> usize {
    (FIRST_PAIRS / stages.pairs_per_row().max(1)).clamp(1, FIRST_ROWS)
}

/// Returns the number of rows for the chunk that follows one of at most `rows` rows, which started at `began` and whose stages had
/// these `counts`. A chunk must fit in a time slice, and its joins must stay well below the rows at which they fall back.
pub(super) fn next_chunk_rows(rows: usize, began: Instant, counts: &[u64]) -> usize {
    let most = counts.iter().skip(1).step_by(2).max().map_or(0, |most| *most as usize);
    if began.elapsed() > yielding::TIME_SLICE || most > FOUND_MAX / 2 {
        rows.div_ceil(2)
    } else if most > FOUND_MAX / 4 {
        rows
    } else {
        ROWS.min(2 * rows)
    }
}

pub(super) fn add_counts(totals: &mut Vec<u64>, counts: &[u64]) {
    totals.resize(totals.len().max(counts.len()), 0);
    totals.iter_mut().zip(counts).for_each(|(total, count)| *total += count);
}

struct Worker<S> {
    sink: S,
    gaps: Vec<(RowId, RowId)>,
    stage_rows: StageRows,
    /// The rows of each stage in the current range.
    counts: Vec<u64>,
    chunks: usize,
    chunk_rows: usize,
}

impl<S: Sink> Worker<S> {
    fn new(sink: S, chunk_rows: usize) -> Worker<S> {
        Worker {
            sink,
            gaps: Vec::new(),
            stage_rows: StageRows::default(),
            counts: Vec::new(),
            chunks: 0,
            chunk_rows,
        }
    }

    /// Reads one range after another from the row id `first` on, or else the whole table.
    async fn work(mut self, shared: Arc<Shared>, first: Option<u64>) -> SqlResult<Worker<S>> {
        let (mut scan, mut batch) = (TableScan::new(shared.snapshot.clone()), RowBatch::new());
        if shared.is_instrumented {
            count_omitted_rows(&shared.pipeline.scan, &mut scan);
        }
        let Some(mut from) = first else {
            if let Some(from) = shared.resume_at {
                scan.set_range(from, RowId(u64::MAX));
            }
            // Only a scan without a range takes the predicate lock of a serializable transaction.
            self.read(&shared, &mut scan, &mut batch, RowId(u64::MAX)).await?;
            self.stage_rows.0.push((RowId(0), std::mem::take(&mut self.counts)));
            return Ok(self);
        };
        while from < shared.end {
            let end = RowId(shared.end.min(from + shared.piece));
            scan.set_range(RowId(from), end);
            self.read(&shared, &mut scan, &mut batch, end)
                .await
                .inspect_err(|_| shared.stops.store(true, Relaxed))?;
            self.stage_rows.0.push((RowId(from), std::mem::take(&mut self.counts)));
            if shared.stops.load(Relaxed) {
                break;
            }
            // Skip the ids of deleted rows, of which an old table may have billions.
            shared.next.fetch_max(scan.next_possible_row().0, Relaxed);
            from = shared.next.fetch_add(shared.piece, Relaxed);
        }
        Ok(self)
    }

    /// Processes the rows of a scan that ends at `end`.
    async fn read(
        &mut self,
        shared: &Shared,
        scan: &mut TableScan,
        batch: &mut RowBatch,
        end: RowId,
    ) -> SqlResult<()> {
        let (pipeline, filters) = (&shared.pipeline, shared.storage_filters);
        loop {
            scan.offer_or_force_pushdown(filters == ExecutionPathSwitch::Force, || {
                pipeline.storage_selection(filters)
            });
            // A batch ends with a whole leaf, and should still fit in one chunk.
            if !scan.next_rows(&pipeline.scan.table.store, batch, ROWS * 3 / 4).await? {
                self.count_omitted_rows(scan, end);
                return Ok(());
            }
            if batch.is_empty() {
                self.count_omitted_rows(scan, end);
            }
            let mut at = 0;
            while let Some(first) = batch.id(at) {
                self.count_omitted_rows(scan, first);
                if shared.stops.load(Relaxed) || !self.sink.make_room(shared.has_gaps.load(Relaxed)).await? {
                    shared.stops.store(true, Relaxed);
                    self.gaps.push((first, end));
                    return Ok(());
                }
                let chunk = self.next_chunk(batch, at);
                let after = RowId(batch.get(chunk.end - 1).0.0 + 1);
                at = chunk.end;
                if !self.step(shared, batch, chunk) {
                    // The row executor counts the rows that storage omits in a gap.
                    scan.take_omitted_rows_before(after);
                    if !self.add_gap(shared, (first, after), end) {
                        return Ok(());
                    }
                }
                yielding::yield_if_due().await;
            }
        }
    }

    /// Returns the positions of the chunk that starts at `at`. It has at least one row.
    fn next_chunk(&self, batch: &RowBatch, at: usize) -> Range<usize> {
        let end = batch.len().min(at + self.chunk_rows);
        let Some(bytes_max) = self.sink.chunk_bytes_max() else { return at..end };
        let mut bytes = 0;
        let fills_chunk = |n: &usize| {
            bytes += batch.get(*n).1.len();
            bytes >= bytes_max
        };
        at..(at..end).find(fills_chunk).map_or(end, |last| last + 1)
    }

    /// Counts the rows before `end` that storage has filtered out as removed by the scan's filter.
    fn count_omitted_rows(&mut self, scan: &mut TableScan, end: RowId) {
        add_counts(&mut self.counts, &[scan.take_omitted_rows_before(end) as u64]);
    }

    /// Leaves the rows of a chunk to the row executor. Returns false if it also leaves all further rows up to `end`.
    fn add_gap(&mut self, shared: &Shared, (first, after): (RowId, RowId), end: RowId) -> bool {
        // Stop if many chunks would be processed twice, first here and then by the row executor.
        let goes_on = self.gaps.len() < ODD_MAX.max(self.chunks / ODD_SHARE) && self.sink.allows_gaps();
        self.gaps.push((first, if goes_on { after } else { end }));
        shared.has_gaps.store(true, Relaxed);
        shared.stops.fetch_or(!goes_on, Relaxed);
        goes_on
    }

    /// Processes the rows at these positions of a batch. Returns false if they fall back.
    fn step(&mut self, shared: &Shared, batch: &RowBatch, positions: Range<usize>) -> bool {
        #[cfg(feature = "testing")]
        super::counters::VECTORIZED_BATCHES.set(super::counters::VECTORIZED_BATCHES.get() + 1);
        let (began, texts, mut counts) = (Instant::now(), TextArena::default(), Vec::new());
        let chunk = shared.pipeline.chunk((batch, &texts), positions, &mut counts);
        let is_taken =
            chunk.and_then(|chunk| if chunk.len() == 0 { Ok(()) } else { self.sink.take(chunk) }).is_ok();
        if is_taken {
            add_counts(&mut self.counts, &counts);
        }
        self.chunks += 1;
        self.chunk_rows = next_chunk_rows(self.chunk_rows, began, &counts);
        is_taken
    }
}
