//! Vectorized aggregation over a pipeline. Rows are loaded from their pages into vectors and then accumulated into their groups.

use sextant_query::aggregates::PartialAggregate;
use sextant_query::expr::{EvalCx, Expr};
use sextant_query::plan::Aggregation;
use sextant_tables::spill::Budget;
use sextant_tables::table::RowBatch;
use sextant_values::{Datum, SqlType};

use super::code::VectorExpr;
use super::compile::Compiler;
use super::groups::Groups;
use super::pipeline::Pipeline;
use super::semantics::for_equality;
use super::totals::{Accumulator, Call, Grouped};
use super::{ROWS, VectorResult};

/// The number of batches that may fall back to the row executor without ending vectorization.
const ODD_MAX: u32 = 4;
/// Beyond `ODD_MAX`, vectorization ends once more than one in this many batches has fallen back.
const ODD_SHARE: u32 = 8;
/// The estimated size in bytes of the row executor's aggregate state, into which each partial result is merged at the end.
const STATE: usize = 128;

/// A compiled vectorized aggregation: its input pipeline, grouping keys and aggregate calls.
pub(crate) struct VectorAggregation {
    pub(super) pipeline: Pipeline,
    keys: Vec<(VectorExpr, SqlType)>,
    calls: Vec<Call>,
    /// The initial, empty accumulators of the calls.
    totals: Vec<Accumulator>,
}

/// The groups and accumulators of one worker.
pub(crate) struct PartialAggregation {
    groups: Groups,
    totals: Vec<Accumulator>,
    budget: Budget,
    batches: u32,
    odd: u32,
    /// The rows that each stage of the pipeline has produced for the aggregated chunks.
    pub(crate) stage_rows: Vec<u64>,
}

/// How aggregation continues after a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BatchOutcome {
    /// All rows of the batch were aggregated.
    Taken,
    /// The remaining rows of this batch must go through the row executor.
    FallBackForBatch,
    /// All further rows must go through the row executor, because memory is full or vectorization cannot usefully continue.
    FallBackForAll,
}

/// The keys of a group, and the partial result of each aggregate call.
pub(crate) type PartialGroup = (Vec<Datum>, Vec<Option<PartialAggregate>>);

impl VectorAggregation {
    /// Compiles an aggregation whose input columns are the expressions `given` over the pipeline's columns. Returns `None` if it
    /// cannot be vectorized.
    pub(crate) fn new(
        pipeline: Pipeline,
        given: &[Expr],
        plan: &Aggregation,
        eval: &EvalCx<'_>,
    ) -> Option<VectorAggregation> {
        let compiler = Compiler { columns: pipeline.columns(), eval };
        let keys = plan.group_keys.iter().map(|(key, ty)| {
            let mut key = key.clone();
            key.substitute_columns(given);
            let (code, of) = compiler.compile(&key)?;
            // Use the compiled expression's type, because it carries the length to which char(n) values are padded.
            (of.oid == ty.oid && for_equality(*ty).is_some()).then_some((code, of))
        });
        let keys = keys.collect::<Option<_>>()?;
        let calls = plan.calls.iter().map(|call| {
            let mut call = call.clone();
            call.args.iter_mut().chain(&mut call.filter).for_each(|expr| expr.substitute_columns(given));
            Call::new(&call, &compiler)
        });
        let (calls, totals) = calls.collect::<Option<Vec<_>>>()?.into_iter().unzip();
        Some(VectorAggregation { pipeline, keys, calls, totals })
    }

    pub(crate) fn pipeline(&mut self) -> &mut Pipeline {
        &mut self.pipeline
    }

    pub(crate) fn into_pipeline(self) -> Pipeline {
        self.pipeline
    }

    /// Whether the result depends on the order of the input rows.
    pub(crate) fn is_ordered(&self) -> bool {
        self.totals.iter().any(Accumulator::is_ordered)
    }

    /// Returns the keys and partial results of a worker's groups. Some groups may have aggregated no rows.
    pub(crate) fn partial_groups(&self, folding: PartialAggregation) -> impl Iterator<Item = PartialGroup> {
        let PartialAggregation { groups, totals, .. } = folding;
        groups.into_values().into_iter().enumerate().map(move |(n, keys)| {
            (keys, self.calls.iter().zip(&totals).map(|(call, total)| total.part(call, n)).collect())
        })
    }
}

impl PartialAggregation {
    pub(crate) fn new(program: &VectorAggregation, budget: Budget) -> PartialAggregation {
        let groups = Groups::new(!program.keys.is_empty());
        PartialAggregation {
            groups,
            totals: program.totals.clone(),
            budget,
            batches: 0,
            odd: 0,
            stage_rows: Vec::new(),
        }
    }

    /// Aggregates the rows of a batch from position `taken` on, and advances `taken`.
    pub(crate) fn take(
        &mut self,
        program: &VectorAggregation,
        batch: &RowBatch,
        taken: &mut usize,
    ) -> BatchOutcome {
        while *taken < batch.len() {
            self.batches += 1;
            let end = batch.len().min(*taken + ROWS);
            let mut counts = Vec::new();
            if self.take_some(program, batch, *taken, &mut counts).is_err() {
                self.odd += 1;
                // Stop vectorizing in any of these cases:
                // - Most batches would be processed twice, first here and then by the row executor.
                // - An order-sensitive aggregate would receive later rows before the rows of this batch.
                // - The row executor needs a join's right rows, which the pipeline holds.
                let is_vain = self.odd > ODD_MAX && self.odd > self.batches / ODD_SHARE;
                let is_whole = is_vain || program.is_ordered() || program.pipeline.has_right_rows();
                return if is_whole { BatchOutcome::FallBackForAll } else { BatchOutcome::FallBackForBatch };
            }
            *taken = end;
            self.stage_rows.resize(counts.len(), 0);
            self.stage_rows.iter_mut().zip(counts).for_each(|(total, count)| *total += count as u64);
            if self.is_full() {
                return BatchOutcome::FallBackForAll;
            }
        }
        BatchOutcome::Taken
    }

    fn is_full(&mut self) -> bool {
        let of_each: usize = self.totals.iter().map(|total| total.held() + STATE).sum();
        self.budget.release(usize::MAX);
        self.budget.charge(self.groups.held() + self.groups.len() * of_each);
        self.budget.is_full()
    }

    /// Aggregates one chunk of rows. On fallback, none of its rows has been added.
    fn take_some(
        &mut self,
        program: &VectorAggregation,
        batch: &RowBatch,
        from: usize,
        counts: &mut Vec<usize>,
    ) -> VectorResult<()> {
        #[cfg(feature = "testing")]
        super::counters::VECTORIZED_BATCHES.set(super::counters::VECTORIZED_BATCHES.get() + 1);
        let mut chunk = program.pipeline.chunk(batch, from, counts)?;
        if chunk.len() == 0 {
            return Ok(());
        }
        let keys = program.keys.iter().map(|(code, _)| code);
        for code in keys.chain(program.calls.iter().flat_map(Call::codes)) {
            chunk.load(code)?;
        }
        let mut given =
            program.calls.iter().map(|call| call.given(&chunk)).collect::<VectorResult<Vec<_>>>()?;
        for (total, given) in self.totals.iter_mut().zip(&mut given) {
            total.prepare(given, chunk.len())?;
        }
        let groups = self.groups.find(&program.keys, &chunk)?;
        let to = Grouped { groups: &groups, count: self.groups.len(), len: chunk.len() };
        self.totals.iter_mut().zip(&given).for_each(|(total, given)| total.add(given, to));
        Ok(())
    }
}
