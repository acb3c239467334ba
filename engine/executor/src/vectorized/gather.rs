//! Runs a pipeline ahead of a consumer that needs rows, such as a hash table or index lookups. The rows keep the order of a serial
//! scan. When memory is full, the pipeline pauses until the consumer has taken them. Once a chunk falls back, the row executor
//! produces the remaining rows.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use sextant_catalog::RowBatch;
use sextant_expr::{EvalCx, Expr};
use sextant_planner::Work;
use sextant_tables::table::RowId;
use sextant_values::{Datum, SqlError, SqlResult};

use super::code::Typed;
use super::compile::Compiler;
use super::drive::{Driven, Sink, drive};
use super::eval::Chunk;
use super::parallel::Parallelism;
use super::streamed_join::StreamedJoin;
use super::{Pipeline, ROWS, RowFallback, VectorResult, tree};
use crate::ExecCx;
use crate::node::Node;
use crate::spill::{hash_budget, row_size};

/// A resumed pipeline pauses after this many bytes of rows, so that they are still in the CPU cache for the consumer.
pub(super) const RESUMED_BYTES: usize = 2 << 20;

/// A chunk whose rows take more bytes than this falls back, because a join has multiplied them.
const CHUNK_BYTES_MAX: usize = 6 << 20;

/// The output columns of a pipeline, with `None` for those that are always NULL.
pub(super) type Outputs = Arc<[Option<Typed>]>;

/// Compiles the output expressions of a pipeline. Returns `None` if one of them computes a value.
pub(super) fn outputs(pipeline: &Pipeline, given: &[Expr], eval: &EvalCx<'_>) -> Option<Outputs> {
    let is_unread = |n| pipeline.scan.needed_columns.get(n) == Some(&false) && n < pipeline.scan.width();
    output_columns(pipeline.compiler(eval), given, is_unread)
}

/// Like [`outputs`], for stages above any source, whose unread columns are NULL.
pub(super) fn output_columns(
    compiler: Compiler<'_>,
    given: &[Expr],
    is_unread: impl Fn(usize) -> bool,
) -> Option<Outputs> {
    let output = |expr: &Expr| match expr {
        Expr::Column(n) => Some(compiler.column(*n).filter(|_| !is_unread(*n))),
        Expr::Const(Datum::Null) => Some(None),
        _ => None,
    };
    given.iter().map(output).collect()
}

/// The first rows of a pipeline.
pub(super) struct Gathered {
    pub(super) pipeline: Pipeline,
    outputs: Outputs,
    /// Whether the pipeline paused because memory was full, and can resume at `rest`.
    can_resume: bool,
    batches: VecDeque<RowBatch>,
    /// The id of the first table row that has not been processed.
    pub(super) rest: Option<RowId>,
    /// The number of rows that the workers found, including any after `rest`.
    pub(super) found: usize,
    stage_rows: Vec<u64>,
    work: Work,
    workers: usize,
}

/// Runs a pipeline through the joins whose hash tables are built, and stops soon after `most` rows. With a `most`, the workers
/// continue to count rows when memory is full.
pub(super) async fn gather(
    pipeline: Pipeline,
    outputs: Outputs,
    most: Option<usize>,
    cx: &ExecCx<'_>,
) -> SqlResult<Gathered> {
    gather_from(pipeline, outputs, (most, None), cx).await
}

/// Like [`gather`], from the row `resume_at` on. A pipeline that has filled the memory once continues with one worker, because its consumer
/// then does most of the work.
async fn gather_from(
    pipeline: Pipeline,
    outputs: Outputs,
    (most, resume_at): (Option<usize>, Option<RowId>),
    cx: &ExecCx<'_>,
) -> SqlResult<Gathered> {
    let rows = pipeline.scan.table.store.max_stored_rows().await?;
    let workers = match resume_at {
        Some(_) => Parallelism::NONE.reserve(),
        None => Parallelism::of_work(rows, pipeline.row_cost(), cx).reserve(),
    };
    let limit = hash_budget(cx).limit().min(if resume_at.is_some() { RESUMED_BYTES } else { usize::MAX });
    let (room, found) = (limit / workers.count(), Arc::<AtomicUsize>::default());
    let new_sink = || RowSink {
        outputs: outputs.clone(),
        batches: Vec::new(),
        dropped: None,
        room,
        found: found.clone(),
        most,
    };
    let (driven, work) = Work::of(drive(pipeline, (&workers, resume_at), new_sink, cx)).await;
    let Driven { pipeline, sinks, gaps, stage_rows } = driven?;
    let rest = gaps.iter().map(|(from, _)| *from).chain(sinks.iter().filter_map(|sink| sink.dropped)).min();
    let can_resume = most.is_none() && rest != resume_at && sinks.iter().any(|sink| sink.room == 0);
    let is_kept = |id: RowId| rest.is_none_or(|rest| id < rest);
    let mut batches: Vec<_> =
        sinks.into_iter().flat_map(|sink| sink.batches).filter(|(id, _)| is_kept(*id)).collect();
    batches.sort_unstable_by_key(|(id, _)| *id);
    let batches = batches.into_iter().map(|(_, batch)| batch).collect();
    let stage_rows = stage_rows.before(rest);
    Ok(Gathered {
        pipeline,
        outputs,
        can_resume,
        batches,
        rest,
        found: found.load(Relaxed),
        stage_rows,
        work,
        workers: workers.count(),
    })
}

impl Gathered {
    /// Makes `node`, whose rows these are, return them without computing them again.
    pub(super) fn replace(self, node: &mut Node, cx: &ExecCx<'_>) {
        tree::record(tree::statistics(node), self.work, &self.stage_rows, self.workers);
        let mut input = std::mem::replace(node, Node::One(true));
        let rest = match self.rest {
            None => Node::Spent(Box::new(input)),
            Some(rest) if self.can_resume => {
                PausedPipeline::node(Paused::Scan(self.pipeline, self.outputs, rest), input)
            }
            Some(rest) => {
                tree::restore(self.pipeline, &mut input);
                if let Some(scanner) = input.scanner() {
                    scanner.read_parts(vec![(rest, RowId(u64::MAX))], cx);
                }
                input
            }
        };
        *node = Node::ReadAhead(self.batches, Some(Box::new(rest)));
    }
}

/// The executor node for the remaining rows of a pipeline that has filled its memory.
pub struct PausedPipeline {
    /// The pipeline, until it resumes.
    state: Option<Paused>,
    /// The tree from which the pipeline was made, or after resuming, the node for the remaining rows.
    input: Node,
}

/// What a paused pipeline needs to continue.
pub(super) enum Paused {
    /// A pipeline over a table, with the first row that it has not read.
    Scan(Pipeline, Outputs, RowId),
    Stream(StreamedJoin),
}

impl PausedPipeline {
    pub(super) fn node(state: Paused, input: Node) -> Node {
        Node::PausedPipeline(Box::new(PausedPipeline { state: Some(state), input }))
    }

    /// Runs the pipeline until it pauses again, and returns the node for all remaining rows.
    pub(crate) async fn resume(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Node> {
        match self.state.take() {
            Some(Paused::Scan(pipeline, outputs, rest)) => {
                gather_from(pipeline, outputs, (None, Some(rest)), cx).await?.replace(&mut self.input, cx)
            }
            Some(Paused::Stream(join)) => join.advance(&mut self.input, cx).await?,
            None => return Err(SqlError::internal("a vectorized pipeline was resumed after an error")),
        }
        Ok(self.input.detach())
    }
}

struct RowSink {
    outputs: Outputs,
    /// The rows of each chunk, with the id of its first table row.
    batches: Vec<(RowId, RowBatch)>,
    /// The first table row that was only counted.
    dropped: Option<RowId>,
    /// The free memory, in bytes.
    room: usize,
    found: Arc<AtomicUsize>,
    most: Option<usize>,
}

impl Sink for RowSink {
    fn take(&mut self, chunk: Chunk<'_>) -> VectorResult<()> {
        let (id, len) = (chunk.row_id(0), chunk.len());
        match (self.room > 0).then(|| rows_of(chunk, &self.outputs)) {
            Some(Ok((batch, bytes))) => {
                self.room = self.room.saturating_sub(bytes);
                self.batches.push((id, batch));
            }
            _ if self.most.is_none() => return Err(RowFallback),
            _ => (self.room, self.dropped) = (0, self.dropped.or(Some(id))),
        }
        self.found.fetch_add(len, Relaxed);
        Ok(())
    }

    fn allows_gaps(&self) -> bool {
        false
    }

    async fn make_room(&mut self, _: bool) -> SqlResult<bool> {
        Ok(self.most.is_none_or(|most| self.found.load(Relaxed) <= most))
    }
}

/// Returns the output rows of a chunk, and their size in bytes.
pub(super) fn rows_of<'a>(
    mut chunk: Chunk<'a>,
    outputs: &'a [Option<Typed>],
) -> VectorResult<(RowBatch, usize)> {
    outputs.iter().flatten().try_for_each(|output| chunk.load(&output.code))?;
    let vectors = outputs
        .iter()
        .map(|output| output.as_ref().map(|output| Ok((output.code.eval(&chunk)?, output.ty))).transpose());
    let vectors = vectors.collect::<VectorResult<Vec<_>>>()?;
    let (mut batch, mut bytes) = (RowBatch::new(outputs.len()), 0);
    batch.reserve(chunk.len().min(ROWS));
    for n in 0..chunk.len() {
        batch.push_with(|row| {
            for vector in &vectors {
                row.push(vector.as_ref().map_or(Ok(Datum::Null), |(vector, ty)| vector.datum(n, *ty))?);
            }
            VectorResult::Ok(true)
        })?;
        bytes += row_size(batch.row(n));
        if bytes > CHUNK_BYTES_MAX {
            return Err(RowFallback);
        }
    }
    Ok((batch, bytes))
}
