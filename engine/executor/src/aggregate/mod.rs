//! Hash aggregation. Groups are returned in the order of their first rows. When memory has no room for another group, rows of new
//! groups spill to partitions, which are aggregated one at a time after the in-memory groups. The arguments of order-sensitive
//! aggregate calls go through one sort shared by all groups, as do DISTINCT arguments that do not fit in memory.

mod folded;
mod group_key;
mod slot;
mod sorted;
pub(crate) mod user_defined;

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::EvalCx;
use sextant_expr::rel::AggregateCall;
use sextant_planner::{Aggregation, Plan};
use sextant_tables::spill::Budget;
use sextant_tables::yielding::YieldCheck;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlError, SqlResult, key};

use self::folded::VectorizedGroups;
use self::group_key::KeySource;
use self::slot::{STATE_BYTES, Slot, compute_args, is_sorted, put_args, put_slot_number};
pub(super) use self::slot::{accepts, plain_args, state_cx, with_args};
use self::sorted::SortedInputs;
use self::user_defined::RunAggregate;
use super::ExecCx;
use super::eval::{evaluate, yield_between_rows};
use super::node::{BATCH, Node};
use super::spill::{LEVELS, Partitions, SpilledRowReader, SpilledRun, hash_budget_at, row_size};
use super::vectorized::{Cutoff, may_stream, tree};
use crate::key_index::{KeyIndex, Missing};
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
                // An aggregation that is rescanned usually has few rows in each run.
                let tries_stream = self.spent_input.is_none() && may_stream(&input, cx);
                let tries_scan = tree::is_worthwhile(&mut input, cx).await?;
                if (tries_scan || tries_stream)
                    && let Some(groups) =
                        Box::pin(pass.fold(&mut input, (tries_scan, tries_stream), cx)).await?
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
    /// The encoded keys of `groups`, with the same numbers. It is empty without GROUP BY.
    by_key: KeyIndex,
    sources: Vec<KeySource>,
    /// The grouping keys of the current row that had to be computed.
    computed: Vec<Datum>,
    /// The encoded grouping keys of the current row.
    key: Vec<u8>,
    partitions: Option<Partitions>,
    /// The slots and arguments seen so far, for the DISTINCT aggregates whose input order does not matter.
    seen: KeyIndex,
    /// The buffer for a key of `seen`.
    seen_key: Vec<u8>,
    sorted: SortedInputs,
}

impl Pass {
    /// Creates a pass. The first pass starts with the groups that exist even when the input is empty, such as
    /// the single group of a query without GROUP BY.
    fn new(plan: Arc<Aggregation>, budget: Budget, is_first: bool) -> Pass {
        let (mut groups, mut by_key, mut key) = (Vec::new(), KeyIndex::default(), Vec::new());
        for keys in plan.empty_input_groups.iter().filter(|_| is_first) {
            put_group_key(keys, &plan, &mut key);
            if plan.group_keys.is_empty() || by_key.insert(&key) {
                groups.push(Group::new(keys.clone(), &plan.calls));
            }
        }
        Pass {
            sorted: SortedInputs::new(&plan.calls, budget.empty_with_same_limit()),
            sources: plan.group_keys.iter().map(|(key, _)| KeySource::of(key)).collect(),
            plan,
            budget,
            level: 0,
            groups,
            by_key,
            computed: Vec::new(),
            key,
            partitions: None,
            seen: KeyIndex::default(),
            seen_key: Vec::new(),
        }
    }

    async fn take(&mut self, batch: &RowBatch, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (plan, eval) = (self.plan.clone(), cx.eval_context());
        let (mut pace, mut buffer) = (YieldCheck::default(), Vec::new());
        for row in batch.rows() {
            yield_between_rows!(pace);
            self.computed.clear();
            self.key.clear();
            for (n, (expr, ty)) in plan.group_keys.iter().enumerate() {
                if let Some(value) = self.sources[n].value(row) {
                    key::encode(value, *ty, KeyOrder::default(), &mut self.key);
                    continue;
                }
                let value = evaluate!(cx, &eval, expr, row);
                key::encode(&value, *ty, KeyOrder::default(), &mut self.key);
                self.computed.push(value.into_owned());
            }
            let Some(group) = self.group_of(row) else {
                self.spill(row).await?;
                continue;
            };
            for (n, call) in plan.calls.iter().enumerate() {
                if self.sorted.source_of(n) != n {
                    continue;
                }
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
                        self.sorted.push((group, n, plan.calls.as_slice()), (args, row), &eval, cx).await?
                    }
                }
            }
        }
        Ok(())
    }

    /// Writes the current row to the partition of its key.
    async fn spill(&mut self, row: &[Datum]) -> SqlResult<()> {
        let partitions = Partitions::started(&mut self.partitions, &self.budget, self.level)?;
        if let Some(full) = partitions.push(&self.key, row) {
            Box::pin(partitions.flush(full)).await?;
        }
        Ok(())
    }

    /// Returns the index of the current row's group, or `None` if the group is new and does not fit in memory.
    #[inline]
    fn group_of(&mut self, row: &[Datum]) -> Option<usize> {
        if self.plan.group_keys.is_empty() {
            return Some(0);
        }
        let missing = match self.by_key.find(&self.key) {
            Ok(n) => return Some(n),
            Err(missing) => missing,
        };
        if self.budget.is_full() && self.level < LEVELS && !self.groups.is_empty() {
            return None;
        }
        let mut computed = self.computed.iter_mut().map(std::mem::take);
        let keys = self.sources.iter().map(|source| match source.value(row) {
            Some(value) => value.clone(),
            None => computed.next().unwrap_or_default(),
        });
        let keys = keys.collect();
        Some(self.add_group(keys, missing))
    }

    /// Adds the group whose encoded keys are in `self.key`, charges it to the memory budget and returns its number.
    fn add_group(&mut self, keys: Vec<Datum>, missing: Missing) -> usize {
        let calls = &self.plan.calls;
        let slots = size_of::<Vec<Slot>>() + calls.len() * (size_of::<Slot>() + STATE_BYTES);
        self.budget.charge(KeyIndex::size_of(&self.key) + row_size(&keys) + slots);
        self.groups.push(Group::new(keys, calls));
        self.by_key.add(&self.key, missing)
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
        if call.distinct {
            put_slot_number(group * self.plan.calls.len() + n, &mut self.seen_key)?;
            put_args(call, args, &mut self.seen_key);
            let Err(missing) = self.seen.find(&self.seen_key) else { return Ok(Remaining::Nothing) };
            if self.budget.is_full() {
                // There is no memory to remember the arguments, so the sort removes their duplicates.
                return Ok(Remaining::Sort);
            }
            self.seen.add(&self.seen_key, missing);
            self.budget.charge(KeyIndex::size_of(&self.seen_key));
        }
        if call.user_defined.is_some() {
            return Ok(Remaining::Transition);
        }
        self.budget.charge(slot.state.add(args, &state_cx(call, eval))?);
        Ok(Remaining::Nothing)
    }

    /// Feeds the sorted arguments to their aggregates, then returns the in-memory groups and the spilled partitions.
    async fn finish(self, cx: &mut ExecCx<'_>) -> SqlResult<(Vec<Group>, Vec<SpilledRun>)> {
        let Pass { plan, mut groups, partitions, mut sorted, .. } = self;
        sorted.announce(&mut groups, &plan.calls, cx).await?;
        if !sorted.is_empty() {
            Box::pin(sorted.feed(&mut groups, &plan.calls, cx)).await?;
        }
        let stored = match partitions {
            Some(partitions) => Box::pin(partitions.finish()).await?,
            None => Vec::new(),
        };
        Ok((groups, stored))
    }
}

/// Replaces the contents of `out` with the encoded keys of a group.
fn put_group_key(keys: &[Datum], plan: &Aggregation, out: &mut Vec<u8>) {
    out.clear();
    for (value, (_, ty)) in keys.iter().zip(&plan.group_keys) {
        key::encode(value, *ty, KeyOrder::default(), out);
    }
}
