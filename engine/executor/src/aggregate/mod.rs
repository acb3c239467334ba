//! Hash aggregation. Groups are returned in the order of their first rows. When memory has no room for another group, rows of new
//! groups spill to partitions, which are aggregated one at a time after the in-memory groups. The arguments of order-sensitive
//! aggregate calls go through one sort shared by all groups, as do DISTINCT arguments that do not fit in memory.

mod folded;
mod slot;
pub(crate) mod user_defined;

use std::collections::HashMap;
use std::sync::Arc;

use foldhash::fast::RandomState;
use sextant_catalog::RowBatch;
use sextant_expr::EvalCx;
use sextant_expr::rel::AggregateCall;
use sextant_expr::row_codec::{decode_row_into, encode_row};
use sextant_planner::{Aggregation, Plan};
use sextant_tables::spill::{Budget, Sorter};
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlError, SqlResult, key};

use self::folded::VectorizedGroups;
use self::slot::{DistinctCheck, OVERHEAD, Slot, is_sorted, put_sort_key};
pub(super) use self::slot::{accepts, compute_args, plain_args, state_cx, with_args};
use self::user_defined::RunAggregate;
use super::ExecCx;
use super::eval::{evaluate, yield_between_rows};
use super::node::{BATCH, Node};
use super::spill::{LEVELS, Partitions, Row, SpilledRowReader, SpilledRun, hash_budget_at, row_size};
use super::vectorized::{Cutoff, tree};
use crate::rescan::Rescan;

/// The executor node for hash aggregation.
pub struct AggregateNode {
    input: Option<Node>,
    /// In a node that has been rescanned, the place for the input after its last row.
    spent_input: Option<Node>,
    plan: Arc<Aggregation>,
    groups: std::vec::IntoIter<Group>,
    /// The groups, if the vectorized path has aggregated all rows.
    vectorized: Option<Box<VectorizedGroups>>,
    /// Spilled partitions that are still to be aggregated.
    stored: Vec<SpilledRun>,
    /// The number of columns in the spilled rows.
    width: usize,
}

struct Group {
    keys: Vec<Datum>,
    slots: Vec<Slot>,
}

impl Group {
    fn new(keys: Vec<Datum>, calls: &[AggregateCall]) -> Group {
        Group { keys, slots: calls.iter().map(Slot::new).collect() }
    }
}

impl AggregateNode {
    pub(super) fn new(input: Node, plan: Arc<Aggregation>) -> AggregateNode {
        let groups = Vec::new().into_iter();
        AggregateNode {
            input: Some(input),
            spent_input: None,
            plan,
            groups,
            vectorized: None,
            stored: Vec::new(),
            width: 0,
        }
    }

    /// Returns to the start, if this is the node for `plan`.
    pub(super) fn rescan(&mut self, input: &Plan, plan: &Arc<Aggregation>, how: Rescan<'_>) -> bool {
        let is_own = Arc::ptr_eq(&self.plan, plan);
        if is_own {
            let input = how.renewed(self.input.take().or(self.spent_input.take()), input);
            *self = AggregateNode {
                spent_input: Some(Node::One(true)),
                ..AggregateNode::new(input, plan.clone())
            };
        }
        is_own
    }

    /// Frees the input after its last row, unless a rescan will need it.
    fn retire(&mut self, input: Node) {
        if let Some(place) = &mut self.spent_input {
            *place = input;
        }
    }

    pub(super) fn plan(&self) -> &Aggregation {
        &self.plan
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.input.is_none() && self.vectorized.is_none() && self.groups.len() == 0 && self.stored.is_empty()
    }

    /// Hints that the consumer discards the groups that sort after `cutoff`.
    pub(super) fn hint_cutoff(&mut self, cutoff: Cutoff) {
        if let Some(groups) = &mut self.vectorized {
            groups.cutoff = cutoff;
        }
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        loop {
            if let Some(groups) = &mut self.vectorized {
                return Box::pin(groups.next(&self.plan, cx)).await;
            }
            finish_user_defined(self.groups.as_mut_slice(), &self.plan.calls, cx).await?;
            let calls = &self.plan.calls;
            let mut out = RowBatch::new(self.plan.group_keys.len() + calls.len());
            {
                let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
                while out.len() < BATCH
                    && !pace.should_yield()
                    && let Some(group) = self.groups.next()
                {
                    out.push_with(|data| {
                        data.extend(group.keys);
                        for (slot, call) in group.slots.into_iter().zip(calls) {
                            let result = sextant_resources::interruptible(|| {
                                slot.state.result(&state_cx(call, &eval))
                            })??;
                            data.push(result.checked_size()?);
                        }
                        Ok::<_, SqlError>(true)
                    })?;
                }
            }
            if !out.is_empty() {
                return Ok(Some(out));
            }
            let level = self.stored.last().map_or(0, |stored| stored.level);
            let mut pass = Pass::new(self.plan.clone(), hash_budget_at(cx, level), self.input.is_some());
            if let Some(mut input) = self.input.take() {
                if tree::is_worthwhile(&mut input, cx).await?
                    && let Some(groups) = Box::pin(pass.fold(&mut input, cx)).await?
                {
                    self.vectorized = Some(Box::new(groups));
                    self.retire(input);
                    continue;
                }
                while !input.is_exhausted()
                    && let Some(batch) = input.next_boxed(cx).await?
                {
                    self.width = batch.width();
                    pass.take(&batch, cx).await?;
                }
                self.retire(input);
            } else if let Some(stored) = self.stored.pop() {
                pass.level = level;
                let mut rows: SpilledRowReader = stored.read(self.width, pass.budget.block_size());
                while let Some(batch) = Box::pin(rows.next()).await? {
                    pass.take(&batch, cx).await?;
                }
            } else {
                return Ok(None);
            }
            let (groups, later) = pass.finish(cx).await?;
            self.groups = groups.into_iter();
            self.stored.extend(later.into_iter().filter(|stored| stored.rows() > 0));
        }
    }
}

/// Runs the final functions of user-defined aggregates for the next batch of groups.
async fn finish_user_defined(
    groups: &mut [Group],
    calls: &[AggregateCall],
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    for (n, call) in calls.iter().enumerate() {
        let Some(made) = &call.user_defined else { continue };
        for group in groups.iter_mut().take(BATCH) {
            let keys = &group.keys;
            let direct = cx.values(&call.direct_args, keys).await?;
            if let Some(folded) = group.slots[n].state.folded() {
                folded.finish(made.active_functions(), (&direct, call.arg_types.len()), cx).await?;
            }
        }
    }
    Ok(())
}

/// The work that remains for the arguments of one call.
enum Remaining {
    Nothing,
    /// The transition function of a user-defined aggregate must run.
    Transition,
    Sort,
}

/// One pass of hash aggregation, which adds rows to in-memory groups and spills the rows of groups that do not fit.
struct Pass {
    plan: Arc<Aggregation>,
    budget: Budget,
    level: u32,
    groups: Vec<Group>,
    by_key: HashMap<Vec<u8>, usize, RandomState>,
    /// The grouping keys of the current row.
    keys: Vec<Datum>,
    /// The encoding of `keys`.
    key: Vec<u8>,
    partitions: Option<Partitions>,
    /// Sorts aggregate arguments by group, call and sort key.
    sorter: Sorter<Row>,
}

impl Pass {
    /// Creates a pass. The first pass starts with the groups that exist even when the input is empty, such as
    /// the single group of a query without GROUP BY.
    fn new(plan: Arc<Aggregation>, budget: Budget, is_first: bool) -> Pass {
        let (mut groups, mut by_key) = (Vec::new(), HashMap::default());
        for keys in plan.empty_input_groups.iter().filter(|_| is_first) {
            let mut bytes = Vec::new();
            for (value, (_, ty)) in keys.iter().zip(&plan.group_keys) {
                key::encode(value, *ty, KeyOrder::default(), &mut bytes);
            }
            if !plan.group_keys.is_empty() {
                by_key.insert(bytes, groups.len());
            }
            groups.push(Group::new(keys.clone(), &plan.calls));
        }
        let sorter = Sorter::new(budget.empty_with_same_limit(), usize::MAX);
        let (keys, key, partitions) = (Vec::new(), Vec::new(), None);
        Pass { plan, budget, level: 0, groups, by_key, keys, key, partitions, sorter }
    }

    async fn take(&mut self, batch: &RowBatch, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (plan, eval) = (self.plan.clone(), cx.eval_context());
        let (mut pace, mut buffer, mut key) = (YieldCheck::default(), Vec::new(), Vec::new());
        for row in batch.rows() {
            yield_between_rows!(pace);
            self.keys.clear();
            self.key.clear();
            for (expr, ty) in &plan.group_keys {
                let value = evaluate!(cx, &eval, expr, row);
                key::encode(&value, *ty, KeyOrder::default(), &mut self.key);
                self.keys.push(value.into_owned());
            }
            let Some(group) = self.current_group() else {
                self.spill(row).await?;
                continue;
            };
            for (n, call) in plan.calls.iter().enumerate() {
                let only;
                let args = match plain_args(call, row) {
                    None if call.filter.is_none() && call.args.len() == 1 => {
                        only = evaluate!(cx, &eval, &call.args[0], row);
                        Some(std::slice::from_ref(&*only))
                    }
                    None => compute_args(call, row, &eval, cx, &mut buffer).await?,
                    plain => plain,
                };
                let Some(args) = args.filter(|args| accepts(call, args)) else { continue };
                let remaining = with_args(args, || self.add((group, n), call, args, &eval))?;
                match remaining {
                    Remaining::Nothing => {}
                    Remaining::Transition => {
                        let state = self.groups[group].slots[n].state.folded();
                        if let (Some(made), Some(folded)) = (&call.user_defined, state) {
                            self.budget.charge(folded.take(made.active_functions(), args, cx).await?);
                        }
                    }
                    Remaining::Sort => {
                        put_slot_number(group * plan.calls.len() + n, &mut key)?;
                        put_sort_key(call, args, row, &eval, cx, &mut key).await?;
                        if self.sorter.push_with(&key, |out| encode_row(args, out)) {
                            Box::pin(self.sorter.prune_or_spill()).await?;
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// Writes the current row to the partition of its key.
    async fn spill(&mut self, row: &[Datum]) -> SqlResult<()> {
        let partitions = match &mut self.partitions {
            Some(partitions) => partitions,
            None => self.partitions.insert(Partitions::new(&self.budget, self.level)?),
        };
        if let Some(full) = partitions.push(&self.key, row) {
            Box::pin(partitions.flush(full)).await?;
        }
        Ok(())
    }

    /// Returns the index of the current row's group, or `None` if the group is new and does not fit in memory.
    fn current_group(&mut self) -> Option<usize> {
        let Pass { plan, keys, key, .. } = self;
        if plan.group_keys.is_empty() {
            return Some(0);
        }
        if let Some(n) = self.by_key.get(key) {
            return Some(*n);
        }
        if self.budget.is_full() && self.level < LEVELS && !self.groups.is_empty() {
            return None;
        }
        let (key, keys) = (key.clone(), keys.split_off(0));
        Some(self.add_group(key, keys))
    }

    /// Adds a group, charges it to the memory budget and returns its number. `key` is the encoding of `keys`.
    fn add_group(&mut self, key: Vec<u8>, keys: Vec<Datum>) -> usize {
        let calls = &self.plan.calls;
        self.budget
            .charge(key.len() + row_size(&keys) + calls.len() * (size_of::<Slot>() + OVERHEAD) + OVERHEAD);
        self.groups.push(Group::new(keys, calls));
        self.by_key.insert(key, self.groups.len() - 1);
        self.groups.len() - 1
    }

    /// Adds the arguments of call `n` to a group, as far as that needs no waiting.
    #[inline]
    fn add(
        &mut self,
        (group, n): (usize, usize),
        call: &AggregateCall,
        args: &[Datum],
        eval: &EvalCx<'_>,
    ) -> SqlResult<Remaining> {
        let slot = &mut self.groups[group].slots[n];
        if is_sorted(call) {
            slot.sorted += 1;
            return Ok(Remaining::Sort);
        }
        Ok(match slot.check_distinct(call, args, !self.budget.is_full()) {
            DistinctCheck::Accepted(_) if call.user_defined.is_some() => Remaining::Transition,
            DistinctCheck::Accepted(taken) => {
                self.budget.charge(taken + slot.state.add(args, &state_cx(call, eval))?);
                Remaining::Nothing
            }
            DistinctCheck::Seen => Remaining::Nothing,
            DistinctCheck::Deferred => Remaining::Sort,
        })
    }

    /// Passes each ordered-set aggregate its direct arguments and the number of sorted rows that will follow.
    async fn announce(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        if !self.plan.calls.iter().any(AggregateCall::is_ordered_set) {
            return Ok(());
        }
        for Group { keys, slots } in &mut self.groups {
            for (slot, call) in slots.iter_mut().zip(&self.plan.calls) {
                if !call.is_ordered_set() {
                    continue;
                }
                let direct = cx.values(&call.direct_args, keys).await?;
                slot.state.expect(&direct, slot.sorted, &state_cx(call, &cx.eval_context()))?;
            }
        }
        Ok(())
    }

    /// Feeds the sorted arguments to their aggregates, then returns the in-memory groups and the spilled partitions.
    async fn finish(mut self, cx: &mut ExecCx<'_>) -> SqlResult<(Vec<Group>, Vec<SpilledRun>)> {
        self.announce(cx).await?;
        if !self.sorter.is_empty() {
            let (mut sorted, mut last) = (Box::pin(self.sorter.finish()).await?, Vec::new());
            let mut args = Vec::new();
            while let Some((key, encoded)) = sorted.next_encoded().await? {
                yielding::yield_if_due_amortized().await;
                let damaged =
                    || SqlError::internal("could not find the group that an aggregate's arguments belong to");
                let slot = u32::from_be_bytes(*key.first_chunk().ok_or_else(damaged)?) as usize;
                let (group, n) = (slot / self.plan.calls.len(), slot % self.plan.calls.len());
                let call = self.plan.calls.get(n).ok_or_else(damaged)?;
                if call.distinct {
                    if key == last.as_slice() {
                        continue;
                    }
                    key.clone_into(&mut last);
                }
                args.clear();
                decode_row_into(encoded, &mut args)?;
                let slot = self.groups.get_mut(group).and_then(|group| group.slots.get_mut(n));
                let slot = slot.ok_or_else(damaged)?;
                match &call.user_defined {
                    Some(made) => {
                        let folded = slot.state.folded().ok_or_else(damaged)?;
                        Box::pin(folded.take(made.active_functions(), &args, cx)).await?;
                    }
                    None => _ = slot.state.add(&args, &state_cx(call, &cx.eval_context()))?,
                }
            }
        }
        let stored = match self.partitions {
            Some(partitions) => Box::pin(partitions.finish()).await?,
            None => Vec::new(),
        };
        Ok((self.groups, stored))
    }
}

/// Starts a sort key with the number of a call's slot among those of all groups, so that the slot's inputs sort together.
fn put_slot_number(slot: usize, key: &mut Vec<u8>) -> SqlResult<()> {
    let slot = u32::try_from(slot)
        .map_err(|_| SqlError::internal("an aggregation has too many groups in memory"))?;
    key.clear();
    key.extend_from_slice(&slot.to_be_bytes());
    Ok(())
}
