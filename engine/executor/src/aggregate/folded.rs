//! Runs an aggregation over a scan, possibly through joins, on the [vectorized](crate::vectorized) path as far as possible. If that
//! path leaves rows to the row executor, its groups become the first groups of the row executor's pass.

use sextant_catalog::RowBatch;
use sextant_expr::EvalCx;
use sextant_expr::aggregates::PartialAggregate;
use sextant_planner::Aggregation;
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{Datum, SqlResult};

use super::slot::state_cx;
use super::{Pass, put_group_key};
use crate::ExecCx;
use crate::node::{BATCH, Node};
use crate::vectorized::{Cutoff, MergedGroups, VectorAggregation, run_ahead, run_needed_subqueries, tree};

/// The output of an aggregation that was vectorized for all its rows.
pub(super) struct VectorizedGroups {
    groups: MergedGroups,
    pub(super) cutoff: Cutoff,
}

impl VectorizedGroups {
    pub(super) async fn next(&mut self, plan: &Aggregation, cx: &ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let mut out = RowBatch::new(plan.group_keys.len() + plan.calls.len());
        while out.is_empty() && self.groups.fill().await? {
            yielding::yield_if_due().await;
            let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
            while out.len() < BATCH
                && !pace.should_yield()
                && let Some(group) = self.groups.next_group()
            {
                let value = |column| self.value(plan, group, column, &eval);
                if !self.cutoff.excludes(value)? {
                    let mut values = (0..out.width()).map(value);
                    out.push_with(|row| {
                        values.try_for_each(|value| value.map(|value| row.push(value))).map(|()| true)
                    })?;
                }
            }
        }
        Ok((!out.is_empty()).then_some(out))
    }

    /// Returns one output column of a group.
    fn value(&self, plan: &Aggregation, group: usize, column: usize, eval: &EvalCx<'_>) -> SqlResult<Datum> {
        let Some(n) = column.checked_sub(plan.group_keys.len()) else {
            return self.groups.key(group, column);
        };
        match self.groups.partial(group, n)? {
            Some(PartialAggregate::Rows(rows)) => Ok(Datum::Int8(rows)),
            Some(PartialAggregate::Value(value)) => Ok(value),
            part => {
                let call = &plan.calls[n];
                let (mut state, cx) = ((call.aggregate.run.init_state)(), state_cx(call, eval));
                part.map_or(Ok(()), |part| state.join(part, &cx))?;
                state.result(&cx)
            }
        }
    }
}

/// Aggregates the rows of a pipeline over a sequential scan. See [`VectorAggregation::run`] for the result.
async fn fold_scan(
    plan: &Aggregation,
    input: &mut Node,
    cx: &mut ExecCx<'_>,
) -> SqlResult<Option<(MergedGroups, bool)>> {
    run_needed_subqueries(input, Some(plan), cx).await?;
    let compiled = tree::pipeline(input, cx).and_then(|(pipeline, given)| {
        VectorAggregation::new(&pipeline, &given, plan, &cx.eval_context()).zip(Some(pipeline))
    });
    match compiled {
        Some((program, pipeline)) => program.run(pipeline, input, cx).await,
        None => run_ahead(input, cx).await.map(|()| None),
    }
}

impl Pass {
    /// Aggregates the input on the vectorized path. Returns `None` if this pass must take the rows that `input` still has. The flags
    /// say whether to try the input's sequential scan, and then whatever else produces its rows.
    pub(super) async fn fold(
        &mut self,
        input: &mut Node,
        (tries_scan, tries_stream): (bool, bool),
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<VectorizedGroups>> {
        let mut folded = if tries_scan { Box::pin(fold_scan(&self.plan, input, cx)).await? } else { None };
        if folded.is_none() && tries_stream {
            folded = VectorAggregation::run_on_stream(&self.plan, input, cx).await?;
        }
        let Some((mut groups, is_complete)) = folded else { return Ok(None) };
        if is_complete {
            return Ok(Some(VectorizedGroups { groups, cutoff: Cutoff::default() }));
        }
        while groups.fill().await? {
            yielding::yield_if_due().await;
            let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
            while !pace.should_yield()
                && let Some(group) = groups.next_group()
            {
                self.join(&groups, group, &eval)?;
            }
        }
        Ok(None)
    }

    /// Takes over a vectorized group, even if that exceeds the memory budget, because the group is in memory already.
    fn join(&mut self, groups: &MergedGroups, group: usize, eval: &EvalCx<'_>) -> SqlResult<()> {
        let keys = (0..self.plan.group_keys.len()).map(|n| groups.key(group, n));
        let keys = keys.collect::<SqlResult<Vec<_>>>()?;
        put_group_key(&keys, &self.plan, &mut self.key);
        let own = match self.by_key.find(&self.key) {
            _ if keys.is_empty() => 0,
            Ok(own) => own,
            Err(missing) => self.add_group(keys, missing),
        };
        for (n, (slot, call)) in self.groups[own].slots.iter_mut().zip(&self.plan.calls).enumerate() {
            if let Some(part) = groups.partial(group, n)? {
                slot.state.join(part, &state_cx(call, eval))?;
            }
        }
        Ok(())
    }
}
