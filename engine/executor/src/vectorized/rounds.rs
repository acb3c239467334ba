//! Passes the rows of a [stream](super::stream) through its stages. In each round, the session reads rows from
//! the source, and then workers take consecutive shares of them. The workers are free between rounds, so that
//! the source can use them for its own index lookups.

use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use sextant_catalog::RowBatch;
use sextant_tables::yielding;
use sextant_values::{SqlError, SqlResult};

use super::datums::{DecodedRows, TextArena};
use super::drive::{Sink, add_counts, first_chunk_rows, next_chunk_rows};
use super::eval::Chunk;
use super::parallel::{Parallelism, ROWS_PER_WORKER};
use super::stages::Stages;
use super::stream::{lost_source, source_of};
use super::{ROWS, tree};
use crate::ExecCx;
use crate::node::Node;
use crate::spill::{hash_budget, row_size};

/// Smaller batches, such as those of a scan that locks rows, are joined, because each chunk has a fixed cost.
const BATCH_ROWS_MIN: usize = 64;
/// The number of rows in a round that justify an additional worker.
const SHARE_ROWS: usize = 4 * ROWS;
/// A round that workers may share ends after this many rows.
const ROUND_ROWS: usize = 3 * SHARE_ROWS;

/// What the consumer of a stream requires of the order in which its sinks get the rows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RowOrder {
    Any,
    /// The sinks of a round together have the first rows, in order. Each round must start with empty sinks.
    AcrossSinks,
    /// One sink gets all rows.
    Serial,
}

/// The reason why a round has ended. The source returns the rows that no sink has taken.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RoundEnd {
    Passed,
    SourceEnded,
    SinkFull,
    Fallback,
}

/// Stages whose hash tables are built, and the progress of their stream.
pub(super) struct Rounds {
    stages: Arc<Stages>,
    order: RowOrder,
    chunk_rows: usize,
    /// The rows that each stage has removed and produced.
    pub(super) counts: Vec<u64>,
    /// The most workers that a round has had.
    pub(super) workers: usize,
}

impl Rounds {
    pub(super) fn new(stages: Stages, order: RowOrder) -> Rounds {
        // Without a join, handing rows to a worker costs more than it saves.
        let order = if stages.join_count() == 0 { RowOrder::Serial } else { order };
        let chunk_rows = first_chunk_rows(&stages);
        Rounds { stages: Arc::new(stages), order, chunk_rows, counts: Vec::new(), workers: 1 }
    }

    /// Passes the next rows of the source of `node` to `sinks`, which gets a sink for each further worker.
    pub(super) async fn run<S: Sink>(
        &mut self,
        node: &mut Node,
        (sinks, new_sink): (&mut Vec<S>, impl Fn() -> S),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<RoundEnd> {
        let (source, is_serial) = (source_of(node)?, self.order == RowOrder::Serial);
        let (batches, rows) =
            read_round(source, if is_serial { BATCH_ROWS_MIN } else { ROUND_ROWS }, cx).await?;
        if batches.is_empty() {
            return Ok(RoundEnd::SourceEnded);
        }
        let workers = match is_serial {
            true => Parallelism::NONE,
            false => Parallelism::of((rows / SHARE_ROWS) as u64 * ROWS_PER_WORKER, cx),
        };
        let (workers, mut idle) = (workers.reserve(), std::mem::take(sinks).into_iter());
        let mut jobs = Vec::new();
        for batches in divide(batches, rows.div_ceil(workers.count())) {
            let (sink, chunk_rows) = (idle.next().unwrap_or_else(&new_sink), self.chunk_rows);
            let share = Share { sink, batches, taken: 0, chunk_rows, counts: Vec::new() };
            jobs.push(share.pass(self.stages.clone()));
        }
        self.workers = self.workers.max(jobs.len());
        let (mut end, mut remaining) = (RoundEnd::Passed, Vec::new());
        for (share, own_end) in workers.run(jobs).await? {
            if end != RoundEnd::Passed && self.order == RowOrder::AcrossSinks {
                remaining.extend(share.batches);
                continue;
            }
            if end == RoundEnd::Passed {
                (end, self.chunk_rows) = (own_end, share.chunk_rows);
            }
            add_counts(&mut self.counts, &share.counts);
            remaining.extend(rows_after(share.batches, share.taken));
            sinks.push(share.sink);
        }
        sinks.extend(idle);
        let Node::ReadAhead(waiting, _) = source else { return Err(lost_source()) };
        remaining.into_iter().rev().for_each(|batch| waiting.push_front(batch));
        Ok(end)
    }

    /// Puts the right rows of the joins back into `node`, so that the row executor can continue.
    pub(super) fn restore(self, node: &mut Node) -> SqlResult<()> {
        let running = || SqlError::internal("a parallel worker is still running");
        tree::restore_stages(Arc::into_inner(self.stages).ok_or_else(running)?, node);
        Ok(())
    }
}

/// Reads batches until they have `enough` rows or memory is full, and returns them with their number of rows.
async fn read_round(
    source: &mut Node,
    enough: usize,
    cx: &mut ExecCx<'_>,
) -> SqlResult<(Vec<RowBatch>, usize)> {
    let limit = hash_budget(cx).limit().min(sextant_resources::operator_limit()) / 2;
    let (mut batches, mut rows, mut bytes) = (Vec::<RowBatch>::new(), 0, 0);
    while rows < enough && bytes <= limit && !source.is_exhausted() {
        let Some(batch) = source.next_boxed(cx).await? else {
            *source = Node::ReadAhead([].into(), Some(Box::new(Node::Spent(Box::new(source.detach())))));
            break;
        };
        rows += batch.len();
        if rows < enough {
            bytes += batch.rows().map(row_size).sum::<usize>();
        }
        match batches.last_mut() {
            Some(last) if last.len() < BATCH_ROWS_MIN => batch.append_to(last, &[]),
            _ => batches.push(batch),
        }
    }
    Ok((batches, rows))
}

/// Divides batches into consecutive shares, all but the last of which have at least `least` rows.
fn divide(batches: Vec<RowBatch>, least: usize) -> Vec<Vec<RowBatch>> {
    let (mut shares, mut share, mut rows) = (Vec::new(), Vec::new(), 0);
    for batch in batches {
        if rows >= least {
            shares.push(std::mem::take(&mut share));
            rows = 0;
        }
        rows += batch.len();
        share.push(batch);
    }
    shares.push(share);
    shares
}

/// Returns the batches without their first `skipped` rows.
fn rows_after(batches: Vec<RowBatch>, mut skipped: usize) -> impl Iterator<Item = RowBatch> {
    batches.into_iter().filter_map(move |mut batch| {
        let own = skipped.min(batch.len());
        skipped -= own;
        batch.skip(own);
        (!batch.is_empty()).then_some(batch)
    })
}

/// The work of one worker in a round.
struct Share<S> {
    sink: S,
    batches: Vec<RowBatch>,
    /// The number of rows that have passed through the stages.
    taken: usize,
    chunk_rows: usize,
    counts: Vec<u64>,
}

impl<S: Sink> Share<S> {
    async fn pass(mut self, stages: Arc<Stages>) -> SqlResult<(Share<S>, RoundEnd)> {
        for batch in &self.batches {
            let mut at = 0;
            while at < batch.len() {
                if !self.sink.make_room(true).await? {
                    return Ok((self, RoundEnd::SinkFull));
                }
                let (began, end) = (Instant::now(), batch.len().min(at + self.chunk_rows));
                let Some(passed) = pass_chunk(&stages, (batch, at..end), &mut self.sink) else {
                    return Ok((self, RoundEnd::Fallback));
                };
                add_counts(&mut self.counts, &passed);
                self.taken += end - at;
                (at, self.chunk_rows) = (end, next_chunk_rows(self.chunk_rows, began, &passed));
                yielding::yield_if_due().await;
            }
        }
        Ok((self, RoundEnd::Passed))
    }
}

/// Returns the rows of each stage, or `None` if the chunk falls back.
fn pass_chunk(
    stages: &Stages,
    (batch, positions): (&RowBatch, Range<usize>),
    sink: &mut impl Sink,
) -> Option<Vec<u64>> {
    #[cfg(feature = "testing")]
    super::counters::VECTORIZED_BATCHES.set(super::counters::VECTORIZED_BATCHES.get() + 1);
    let (texts, mut counts) = (TextArena::default(), Vec::new());
    let mut chunk = Chunk::of_decoded(DecodedRows { batch, columns: &stages.columns }, &texts, positions);
    let is_taken =
        stages.apply(&mut chunk, &mut counts).is_ok() && (chunk.len() == 0 || sink.take(chunk).is_ok());
    is_taken.then_some(counts)
}
