//! Runs an aggregation over a scan, possibly through joins, on the [vectorized](crate::vectorized) path as far as possible. Rows
//! that the vectorized path cannot handle go through the row executor, into the same groups.

use sextant_query::aggregates::PartialAggregate;
use sextant_query::expr::EvalCx;
use sextant_query::plan::Work;
use sextant_query::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::spill::Budget;
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, key};

use super::Pass;
use super::slot::state_cx;
use crate::ExecCx;
use crate::node::Node;
use crate::spill::hash_budget;
use crate::vectorized::parallel::ParallelOutcome;
use crate::vectorized::{BatchOutcome, PartialAggregation, PartialGroup, VectorAggregation, parallel, tree};

/// Hands the input back to the row executor, together with the right rows that the vectorized joins loaded
/// from it. If all rows were consumed, the input becomes an exhausted node, so that no join runs again.
fn end(program: VectorAggregation, is_done: bool, input: &mut Node) {
    if is_done {
        *input = Node::One(true);
    } else {
        tree::restore(program.into_pipeline(), input);
    }
}

/// The smallest memory budget for vectorized aggregation, in bytes. With less, the groups of a single batch may not fit.
const MEMORY_MIN: usize = 1 << 20;

impl Pass {
    /// Aggregates the input on the vectorized path until it ends or the row executor must take over. Returns the width of the rows
    /// that went through the row executor, if any did.
    pub(super) async fn fold(&mut self, input: &mut Node, cx: &mut ExecCx<'_>) -> SqlResult<Option<usize>> {
        let paths = cx.ctx.execution_paths();
        let is_wanted = match paths.vectorized {
            ExecutionPathSwitch::Auto if paths.spill == ExecutionPathSwitch::Force => false,
            ExecutionPathSwitch::Auto => {
                hash_budget(cx).limit() >= MEMORY_MIN && tree::is_large(input).await?
            }
            ExecutionPathSwitch::Force => true,
            ExecutionPathSwitch::Off => false,
        };
        if !is_wanted {
            return Ok(None);
        }
        let Some(program) = self.program(input, cx) else { return Ok(None) };
        let (nodes, mut workers) = (tree::statistics(input), Vec::new());
        let (width, work) = Work::of(self.fold_program(program, input, &mut workers, cx)).await;
        // The stages run interleaved, so each is charged with the work of the whole pipeline.
        for (stage, (seen, before)) in nodes.into_iter().enumerate().filter(|_| !workers.is_empty()) {
            let rows = workers.iter().filter_map(|stage_rows: &Vec<u64>| stage_rows.get(stage)).sum();
            seen.record_pipeline((before, work), rows, workers.len() - 1);
        }
        width
    }

    /// Appends to `workers`, for each worker that ran, the rows of each stage of the pipeline.
    async fn fold_program(
        &mut self,
        mut program: VectorAggregation,
        input: &mut Node,
        workers: &mut Vec<Vec<u64>>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<usize>> {
        if !tree::build_hash_tables(program.pipeline(), input, cx).await? {
            tree::restore(program.into_pipeline(), input);
            return Ok(None);
        }
        let Some(scanner) = input.scanner() else { return Ok(None) };
        let budget = hash_budget(cx);
        match parallel::aggregate_in_parallel(program, (scanner.scan(), cx), &budget).await? {
            Ok(ParallelOutcome { program, partials: foldings, fallback_ranges: left }) => {
                let is_done = left.is_empty();
                scanner.read_parts(left, cx);
                for folding in foldings {
                    workers.push(folding.stage_rows.clone());
                    self.join_all(program.partial_groups(folding), cx).await?;
                }
                end(program, is_done, input);
                Ok(None)
            }
            Err(program) => self.fold_alone(program, budget, input, workers, cx).await,
        }
    }

    async fn fold_alone(
        &mut self,
        program: VectorAggregation,
        budget: Budget,
        input: &mut Node,
        workers: &mut Vec<Vec<u64>>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<usize>> {
        let (mut folding, mut width, mut is_done) = (PartialAggregation::new(&program, budget), None, false);
        while let Some(scanner) = input.scanner() {
            if !scanner.fill(cx).await? {
                is_done = true;
                break;
            }
            match scanner.with_rows(|batch, taken| folding.take(&program, batch, taken)) {
                Some(BatchOutcome::Taken) => {}
                Some(BatchOutcome::FallBackForBatch) => {
                    // Disable spilling. The vectorized state may already hold a row's group, and spilling the
                    // row would output that group twice.
                    self.may_partition = false;
                    while !input.is_at_batch_boundary()
                        && let Some(batch) = input.next_boxed(cx).await?
                    {
                        width = Some(batch.width());
                        self.take(&batch, cx).await?;
                    }
                    self.may_partition = true;
                    if self.budget.is_full() {
                        break;
                    }
                }
                Some(BatchOutcome::FallBackForAll) | None => break,
            }
        }
        workers.push(folding.stage_rows.clone());
        self.join_all(program.partial_groups(folding), cx).await?;
        end(program, is_done, input);
        Ok(width)
    }

    fn program(&self, input: &Node, cx: &ExecCx<'_>) -> Option<VectorAggregation> {
        let (pipeline, given) = tree::pipeline(input, cx)?;
        VectorAggregation::new(pipeline, &given, &self.plan, &cx.eval_context())
    }

    async fn join_all(
        &mut self,
        mut groups: impl Iterator<Item = PartialGroup>,
        cx: &ExecCx<'_>,
    ) -> SqlResult<()> {
        while self.join_some(&mut groups, cx)? {
            yielding::yield_if_due().await;
        }
        Ok(())
    }

    /// Merges vectorized groups into this pass until the time slice ends. Returns false when no groups are left.
    fn join_some(
        &mut self,
        groups: &mut impl Iterator<Item = PartialGroup>,
        cx: &ExecCx<'_>,
    ) -> SqlResult<bool> {
        let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
        while !pace.should_yield() {
            let Some((keys, parts)) = groups.next() else { return Ok(false) };
            self.join(keys, parts, &eval)?;
        }
        Ok(true)
    }

    fn join(
        &mut self,
        keys: Vec<Datum>,
        parts: Vec<Option<PartialAggregate>>,
        eval: &EvalCx<'_>,
    ) -> SqlResult<()> {
        let group = self.group_with(keys);
        for ((slot, call), part) in self.groups[group].slots.iter_mut().zip(&self.plan.calls).zip(parts) {
            if let Some(part) = part {
                slot.state.join(part, &state_cx(call, eval))?;
            }
        }
        Ok(())
    }

    /// Returns the index of the group with these keys. A missing group is created even if it exceeds the memory budget, because
    /// the vectorized state already held its keys in memory.
    fn group_with(&mut self, keys: Vec<Datum>) -> usize {
        if keys.is_empty() {
            return 0;
        }
        let mut bytes = Vec::with_capacity(16);
        for (value, (_, ty)) in keys.iter().zip(&self.plan.group_keys) {
            key::encode(value, *ty, KeyOrder::default(), &mut bytes);
        }
        if let Some(n) = self.by_key.get(&bytes) {
            return *n;
        }
        self.add_group(bytes, keys)
    }
}
