//! Vectorized aggregation over a pipeline. Each worker accumulates its rows into groups of its own, and collects the arguments of
//! each DISTINCT count in a set of pairs of argument and group.
//!
//! The row executor can continue groups that are in memory, but neither spilled groups nor those sets. If rows fall back in
//! such an aggregation, the row executor therefore starts again with the whole table.

use std::slice;
use std::sync::Arc;

use sextant_expr::{EvalCx, Expr};
use sextant_planner::{Aggregation, Work};
use sextant_tables::spill::Budget;
use sextant_tables::yielding;
use sextant_values::SqlResult;

use super::build::{build_hash_tables, build_stream_tables};
use super::calls::{Call, CallInput, Operation};
use super::code::{Typed, VectorExpr};
use super::compile::Compiler;
use super::drive::{Driven, Sink, drive};
use super::eval::Chunk;
use super::groups::{Groups, is_full};
use super::keys::{COLUMNS_MAX, Keys, group_of_pair};
use super::parallel::{Parallelism, ROWS_PER_WORKER};
use super::rounds::{RoundEnd, Rounds, RowOrder};
use super::{MergedGroups, Pipeline, ROWS, VectorResult, stream, tree};
use crate::ExecCx;
use crate::node::Node;
use crate::spill::hash_budget;

/// After a fallback, the row executor reads all of a table with at most this many rows, so that they keep their order.
const SMALL_ROWS: u64 = 4 * ROWS as u64;

/// A group takes about this many times more memory in the row executor, which takes the groups of a stream over when they are many.
const ROW_GROUP_FACTOR: usize = 4;

/// The memory that a DISTINCT count needs for a chunk, as a multiple of the chunk's rows: for the computed arguments, their keys, the
/// pairs and the growth of the set.
const CHUNK_COPIES: usize = 8;

/// The compiled grouping keys and calls of an aggregation.
#[derive(Clone)]
pub(crate) struct VectorAggregation {
    pub(super) keys: Arc<[Typed]>,
    pub(super) calls: Arc<[Call]>,
}

impl VectorAggregation {
    /// Compiles an aggregation whose input columns are the expressions `given` over the pipeline's columns. Returns `None` if it
    /// cannot be vectorized.
    pub(crate) fn new(
        pipeline: &Pipeline,
        given: &[Expr],
        plan: &Aggregation,
        eval: &EvalCx<'_>,
    ) -> Option<VectorAggregation> {
        VectorAggregation::compile(pipeline.compiler(eval), given, plan)
    }

    fn compile(compiler: Compiler<'_>, given: &[Expr], plan: &Aggregation) -> Option<VectorAggregation> {
        if plan.group_keys.len() > COLUMNS_MAX
            || plan.empty_input_groups.len() != usize::from(plan.group_keys.is_empty())
        {
            return None;
        }
        let keys = plan.group_keys.iter().map(|(key, ty)| {
            let mut key = key.clone();
            key.substitute_columns(given);
            compiler.typed(&key, *ty)
        });
        let calls = plan.calls.iter().map(|call| {
            let mut call = call.clone();
            call.args.iter_mut().chain(&mut call.filter).for_each(|expr| expr.substitute_columns(given));
            Call::new(&call, &compiler)
        });
        Some(VectorAggregation { calls: calls.collect::<Option<_>>()?, keys: keys.collect::<Option<_>>()? })
    }

    /// Aggregates the rows of `input`, from which `pipeline` was made. Returns the groups, if any work was done, and whether they
    /// cover all rows. If they do not, `input` produces the other rows.
    pub(crate) async fn run(
        self,
        pipeline: Pipeline,
        input: &mut Node,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<(MergedGroups, bool)>> {
        let nodes = tree::statistics(input);
        let (pipeline, building) = Work::of(build_hash_tables(pipeline, input, cx)).await;
        let Some(pipeline) = pipeline? else { return Ok(None) };
        let rows = pipeline.scan.table.store.max_stored_rows().await?;
        // Workers divide the memory for groups and must merge them, which pays only for a large table.
        let parallelism = if self.keys.is_empty() && self.calls.iter().all(Call::merges_exactly) {
            let of_calls: u64 = self.calls.iter().flat_map(Call::codes).map(VectorExpr::cost).sum();
            Parallelism::of_work(rows, pipeline.row_cost() + of_calls, cx)
        } else {
            Parallelism::of(rows, cx)
        };
        // As in PostgreSQL, floats are added in the order of the rows unless the plan is parallel.
        let is_ordered = self.calls.iter().any(Call::adds_floats)
            && (rows < ROWS_PER_WORKER || parallelism == Parallelism::NONE);
        let workers = if is_ordered { Parallelism::NONE } else { parallelism }.reserve();
        let budget = hash_budget(cx);
        let budget = budget.divided_by((budget.limit() / tree::MEMORY_MIN).clamp(1, workers.count()));
        let new_sink = || PartialAggregation::new(&self, budget.empty_with_same_limit(), is_ordered);
        let (driven, work) = Work::of(drive(pipeline, (&workers, None), new_sink, cx)).await;
        let Driven { pipeline, sinks, gaps, stage_rows } = driven?;
        let is_complete = gaps.is_empty();
        if !is_complete {
            tree::restore(pipeline, input);
            match input.scanner() {
                Some(scanner)
                    if rows > SMALL_ROWS && sinks.iter().all(PartialAggregation::can_be_continued) =>
                {
                    scanner.read_parts(gaps, cx)
                }
                _ => return Ok(None),
            }
        }
        tree::record(nodes, building.plus(work), &stage_rows.before(None), workers.count());
        Ok(Some((MergedGroups::new(self, sinks, &workers, budget).await?, is_complete)))
    }

    /// Like [`VectorAggregation::run`], for an `input` that no sequential scan feeds. Its rows can be read only once, so the
    /// aggregation must be one that the row executor can continue.
    pub(crate) async fn run_on_stream(
        plan: &Aggregation,
        input: &mut Node,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<(MergedGroups, bool)>> {
        let is_suitable = plan.group_keys.iter().all(|(key, _)| stream::is_plain(key))
            && plan.calls.iter().all(|call| {
                !call.distinct && call.user_defined.is_none() && call.exprs().all(stream::is_plain)
            });
        if !is_suitable {
            return Ok(None);
        }
        let (stages, opening) = Work::of(stream::open(input, cx)).await;
        let Some(mut stages) = stages? else { return Ok(None) };
        let program = {
            let eval = cx.eval_context();
            tree::add_stages(input, &mut stages, &eval)
                .and_then(|given| VectorAggregation::compile(stages.compiler(&eval), &given, plan))
        };
        let Some(program) = program else { return Ok(None) };
        let budget = hash_budget(cx).divided_by(ROW_GROUP_FACTOR);
        let new_sink = || PartialAggregation::new(&program, budget.empty_with_same_limit(), true);
        let mut sinks = vec![new_sink()];
        if !sinks[0].can_be_continued() {
            return Ok(None);
        }
        let nodes = tree::statistics(input);
        let (stages, building) = Work::of(build_stream_tables(stages, input, cx)).await;
        let Some(stages) = stages? else { return Ok(None) };
        let order =
            if program.calls.iter().any(Call::adds_floats) { RowOrder::Serial } else { RowOrder::Any };
        let (mut rounds, mut end, mut work) =
            (Rounds::new(stages, order), RoundEnd::Passed, opening.plus(building));
        while end == RoundEnd::Passed {
            let (ended, more) = Work::of(rounds.run(input, (&mut sinks, &new_sink), cx)).await;
            (end, work) = (ended?, work.plus(more));
        }
        tree::record(nodes, work, &rounds.counts, rounds.workers);
        let is_complete = end == RoundEnd::SourceEnded;
        if !is_complete {
            rounds.restore(input)?;
        }
        let groups = MergedGroups::new(program, sinks, &Parallelism::NONE.reserve(), budget).await?;
        Ok(Some((groups, is_complete)))
    }
}

/// The groups and DISTINCT sets of one worker.
pub(super) struct PartialAggregation {
    program: VectorAggregation,
    pub(super) groups: Groups,
    /// The set of each DISTINCT count, with the number of its call.
    pub(super) sets: Vec<(usize, Groups)>,
    pub(super) budget: Budget,
    /// Whether each group must get its rows in their order.
    is_ordered: bool,
}

impl PartialAggregation {
    fn new(program: &VectorAggregation, budget: Budget, is_ordered: bool) -> PartialAggregation {
        let mut groups = Groups::new(&program.calls);
        if program.keys.is_empty() {
            let mut only = Keys::default();
            only.push(&[]);
            groups.find(&only);
        }
        let distinct =
            program.calls.iter().enumerate().filter(|(_, call)| call.operation == Operation::CountDistinct);
        let sets = distinct.map(|(n, _)| (n, Groups::new(&Arc::default()))).collect();
        PartialAggregation { program: program.clone(), groups, sets, budget, is_ordered }
    }

    /// Whether the row executor can add rows to these groups.
    fn can_be_continued(&self) -> bool {
        self.sets.is_empty() && !self.groups.has_spilled()
    }

    /// Counts each pair of a completely merged set in its group.
    pub(super) async fn count_distinct(&mut self, call: usize, pairs: &Keys) -> SqlResult<()> {
        let mut keys = Keys::default();
        for from in (0..pairs.len()).step_by(ROWS) {
            let some = from..pairs.len().min(from + ROWS);
            let groups = if self.program.keys.is_empty() {
                vec![0; some.len()]
            } else {
                keys.clear();
                some.for_each(|n| keys.push(group_of_pair(pairs.get(n))));
                self.groups.find(&keys)
            };
            self.groups.totals[call].add(&self.program.calls[call], &CallInput::all_rows(), &groups);
            if is_full(&mut self.budget, self.groups.held())? && self.groups.can_spill() {
                self.groups.spill(&self.budget).await?;
            }
            yielding::yield_if_due().await;
        }
        Ok(())
    }
}

/// Returns the pairs of a DISTINCT argument and its group for the `len` rows of a chunk.
fn pairs(
    call: &Call,
    input: Option<CallInput<'_, '_>>,
    groups: Option<&Keys>,
    len: usize,
) -> VectorResult<Keys> {
    let mut pairs = Keys::default();
    let Some(input) = input else { return Ok(pairs) };
    let arguments = Keys::encode(slice::from_ref(&call.arg), slice::from_ref(&input.arg), len)?;
    for n in (0..len).filter(|n| input.counts(*n)) {
        pairs.push_pair(arguments.get(n), groups.map_or(&[], |groups| groups.get(n)));
    }
    Ok(pairs)
}

impl Sink for PartialAggregation {
    fn take(&mut self, chunk: Chunk<'_>) -> VectorResult<()> {
        let (VectorAggregation { keys, calls }, len, mut chunk) = (&self.program, chunk.len(), chunk);
        for code in keys.iter().map(|key| &key.code).chain(calls.iter().flat_map(Call::codes)) {
            chunk.load(code)?;
        }
        let vectors = keys.iter().map(|key| key.code.eval(&chunk)).collect::<VectorResult<Vec<_>>>()?;
        let keys = (!keys.is_empty()).then(|| Keys::encode(keys, &vectors, len)).transpose()?;
        let mut inputs = calls.iter().map(|call| call.input(&chunk)).collect::<VectorResult<Vec<_>>>()?;
        let distinct =
            self.sets.iter().map(|(n, _)| pairs(&calls[*n], inputs[*n].take(), keys.as_ref(), len));
        let distinct = distinct.collect::<VectorResult<Vec<_>>>()?;
        // Nothing fails from here on.
        self.sets.iter_mut().zip(&distinct).for_each(|((_, set), pairs)| _ = set.find(pairs));
        let groups = keys.map_or_else(|| vec![0; len], |keys| self.groups.find(&keys));
        for ((total, call), input) in self.groups.totals.iter_mut().zip(&**calls).zip(&inputs) {
            input.iter().for_each(|input| total.add(call, input, &groups));
        }
        Ok(())
    }

    fn allows_gaps(&self) -> bool {
        !self.is_ordered && self.can_be_continued()
    }

    fn chunk_bytes_max(&self) -> Option<usize> {
        self.budget.limit().checked_div(CHUNK_COPIES * self.sets.len())
    }

    async fn make_room(&mut self, has_gaps: bool) -> SqlResult<bool> {
        let mut has_spilled = false;
        loop {
            let held = self.groups.held() + self.sets.iter().map(|(_, set)| set.held()).sum::<usize>();
            if !is_full(&mut self.budget, held)? {
                return Ok(true);
            }
            let sets = self.sets.iter_mut().map(|(_, set)| set).filter(|set| set.keys().len() > 0);
            match sets.max_by_key(|set| set.held()) {
                Some(set) if set.held() > self.groups.held() => {
                    set.spill(&self.budget).await?;
                    // Otherwise each set would keep as much memory as the whole budget allows.
                    set.free_empty_table();
                    has_spilled = true;
                }
                _ if has_spilled => return Ok(true),
                _ if self.is_ordered || has_gaps || !self.groups.can_spill() => return Ok(false),
                _ => return self.groups.spill(&self.budget).await.map(|()| true),
            }
        }
    }
}
