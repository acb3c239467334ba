//! Runs the hash joins above an index scan or index lookups on vectors, for a consumer that needs all their rows,
//! such as a sort or another join's hash table. The rows keep the order that the row executor gives them.

use sextant_catalog::RowBatch;
use sextant_planner::Work;
use sextant_values::SqlResult;

use super::build::build_stream_tables;
use super::drive::Sink;
use super::eval::Chunk;
use super::gather::{Outputs, Paused, RESUMED_BYTES, output_columns, rows_of};
use super::rounds::{RoundEnd, Rounds, RowOrder};
use super::stream::{is_plain, may_stream, own_exprs};
use super::{PausedPipeline, VectorResult, stream, tree};
use crate::ExecCx;
use crate::node::Node;
use crate::spill::hash_budget;

/// Returns the highest join of a tree, if its left rows may be read before its right ones and in advance.
pub(super) fn find<'n>(node: &'n mut Node, cx: &ExecCx<'_>) -> Option<&'n mut Node> {
    let depth = tree::spine(node).position(|node| matches!(node, Node::Join(_)))?;
    let is_suitable = |node: &Node| match node {
        // A join that is rescanned keeps its own hash table.
        Node::Join(join) => !join.is_rescanned(),
        Node::Project(_) | Node::Filter(..) => own_exprs(node).iter().all(is_plain),
        Node::Scan(scanner) => scanner.scan().locking.is_none() && scanner.scan().filter.iter().all(is_plain),
        Node::ReadAhead(..) => true,
        _ => false,
    };
    let join = (0..depth).try_fold(node, |node, _| tree::below_mut(node))?;
    (tree::spine(join).all(is_suitable) && may_stream(join, cx)).then_some(join)
}

/// Makes `node` return its rows from vectorized stages, if it hashes and has enough left rows.
pub(super) async fn start(node: &mut Node, cx: &mut ExecCx<'_>) -> SqlResult<()> {
    let (stages, opening) = Work::of(stream::open(node, cx)).await;
    let Some(mut stages) = stages?.filter(|_| tree::has_join(node)) else { return Ok(()) };
    let outputs = {
        let eval = cx.eval_context();
        tree::add_stages(node, &mut stages, &eval)
            .and_then(|given| output_columns(stages.compiler(&eval), &given, |_| false))
    };
    let Some(outputs) = outputs else { return Ok(()) };
    let (stages, building) = Work::of(build_stream_tables(stages, node, cx)).await;
    let Some(stages) = stages? else { return Ok(()) };
    let rounds = Rounds::new(stages, RowOrder::AcrossSinks);
    StreamedJoin { rounds, outputs, setup: Some(opening.plus(building)) }.advance(node, cx).await
}

/// The state of the joins between two rounds.
pub(super) struct StreamedJoin {
    rounds: Rounds,
    outputs: Outputs,
    /// The work before the first round, until it has been recorded for EXPLAIN.
    setup: Option<Work>,
}

impl StreamedJoin {
    /// Runs a round, and replaces `node` by one that returns its output and then the remaining rows.
    pub(super) async fn advance(mut self, node: &mut Node, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (room, mut sinks) = (RESUMED_BYTES.min(hash_budget(cx).limit() / 2).max(1), Vec::new());
        let new_sink = || OutputRows { outputs: self.outputs.clone(), batches: Vec::new(), room };
        let (end, work) = Work::of(self.rounds.run(node, (&mut sinks, new_sink), cx)).await;
        let work = self.setup.take().map_or(work, |setup| setup.plus(work));
        let counts = std::mem::take(&mut self.rounds.counts);
        tree::record(tree::statistics(node), work, &counts, self.rounds.workers);
        let rest = match end? {
            RoundEnd::SourceEnded => Node::Spent(Box::new(node.detach())),
            RoundEnd::Passed | RoundEnd::SinkFull => {
                PausedPipeline::node(Paused::Stream(self), node.detach())
            }
            RoundEnd::Fallback => self.rounds.restore(node).map(|()| node.detach())?,
        };
        let batches = sinks.into_iter().flat_map(|sink| sink.batches).collect();
        *node = Node::ReadAhead(batches, Some(Box::new(rest)));
        Ok(())
    }
}

/// The rows that one worker has produced in a round.
struct OutputRows {
    outputs: Outputs,
    batches: Vec<RowBatch>,
    /// The free memory, in bytes.
    room: usize,
}

impl Sink for OutputRows {
    fn take(&mut self, chunk: Chunk<'_>) -> VectorResult<()> {
        let (batch, bytes) = rows_of(chunk, &self.outputs)?;
        self.room = self.room.saturating_sub(bytes);
        self.batches.push(batch);
        Ok(())
    }

    async fn make_room(&mut self, _: bool) -> SqlResult<bool> {
        Ok(self.room > 0)
    }
}
