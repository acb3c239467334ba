//! Duplicate elimination for SELECT DISTINCT and UNION. Each row is returned when it first occurs. Once the hash set is full,
//! unseen rows spill to partitions, which are processed last. An input that can be vectorized is grouped by an aggregation instead.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::Expr;
use sextant_planner::{Aggregation, Plan};
use sextant_tables::spill::Budget;
use sextant_values::{Datum, SqlResult, SqlType};

use super::ExecCx;
use super::aggregate::AggregateNode;
use super::node::{Node, put_row_key};
use super::spill::{LEVELS, Partitions, Source, SpilledRun, hash_budget, hash_budget_at};
use super::vectorized::{VectorAggregation, tree};
use crate::key_index::KeyIndex;
use crate::rescan::Rescan;

/// The executor node for hash-based duplicate elimination.
pub struct DistinctNode {
    source: Source,
    types: Arc<Vec<SqlType>>,
    seen: KeyIndex,
    key: Vec<u8>,
    budget: Option<Budget>,
    level: u32,
    partitions: Option<Partitions>,
    stored: Vec<SpilledRun>,
    width: usize,
    /// Whether an aggregation may still take over. It reads all rows before it returns one.
    may_aggregate: bool,
    /// Whether `source` is that aggregation.
    is_aggregated: bool,
}

impl DistinctNode {
    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.may_aggregate = false;
        if let Some(input) = self.source.node_mut() {
            input.hint_early_stop(false);
        }
    }

    pub(super) fn new(input: Node, types: Arc<Vec<SqlType>>) -> DistinctNode {
        DistinctNode {
            source: Source::Node(Box::new(input)),
            types,
            seen: KeyIndex::default(),
            key: Vec::new(),
            budget: None,
            level: 0,
            partitions: None,
            stored: Vec::new(),
            width: 0,
            may_aggregate: true,
            is_aggregated: false,
        }
    }

    pub(super) fn rescan(&mut self, input: &Plan, types: &Arc<Vec<SqlType>>, how: Rescan<'_>) {
        let old = self.source.node_mut().map(Node::detach);
        let fresh = DistinctNode::new(how.renewed(old, input), types.clone());
        *self = DistinctNode { source: fresh.source.kept(), ..fresh };
    }

    /// Puts an aggregation above the input, if that will be vectorized.
    async fn try_aggregation(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let Some(input) = self.source.node_mut() else { return Ok(()) };
        if self.types.is_empty() || !tree::is_worthwhile(input, cx).await? {
            return Ok(());
        }
        crate::vectorized::run_needed_subqueries(input, None, cx).await?;
        let Some((pipeline, given)) = tree::pipeline(input, cx) else { return Ok(()) };
        let group_keys = self.types.iter().enumerate().map(|(n, ty)| (Expr::Column(n), *ty)).collect();
        let plan = Aggregation { group_keys, calls: Vec::new(), empty_input_groups: Vec::new() };
        if given.len() == self.types.len()
            && VectorAggregation::new(&pipeline, &given, &plan, &cx.eval_context()).is_some()
        {
            let rows = input.detach();
            *input = Node::Aggregate(Box::new(AggregateNode::new(rows, Arc::new(plan))));
            self.is_aggregated = true;
        }
        Ok(())
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if std::mem::take(&mut self.may_aggregate) {
            self.try_aggregation(cx).await?;
        }
        if self.is_aggregated {
            return self.source.next(cx).await;
        }
        loop {
            let Some(mut batch) = self.source.next(cx).await? else {
                if !self.next_pass(cx).await? {
                    return Ok(None);
                }
                continue;
            };
            self.width = batch.width();
            let mut fresh = Vec::with_capacity(batch.len());
            for row in batch.rows() {
                let (is_fresh, full) = self.admit(row, cx)?;
                fresh.push(is_fresh);
                if let (Some(n), Some(partitions)) = (full, &mut self.partitions) {
                    Box::pin(partitions.flush(n)).await?;
                }
            }
            let mut fresh = fresh.into_iter();
            batch.retain(|_| SqlResult::Ok(fresh.next() == Some(true)))?;
            if !batch.is_empty() {
                return Ok(Some(batch));
            }
        }
    }

    /// Returns whether a row occurs for the first time and must be returned now. An unseen row that does not fit in the hash set
    /// spills to a partition instead, whose number is also returned if it must be flushed.
    #[inline]
    fn admit(&mut self, row: &[Datum], cx: &ExecCx<'_>) -> SqlResult<(bool, Option<usize>)> {
        put_row_key(row, &self.types, &mut self.key);
        let key = self.key.as_slice();
        let Err(missing) = self.seen.find(key) else { return Ok((false, None)) };
        let budget = self.budget.get_or_insert_with(|| hash_budget(cx));
        if !budget.is_full() || self.level >= LEVELS {
            self.seen.add(key, missing);
            budget.charge(KeyIndex::size_of(key));
            return Ok((true, None));
        }
        Ok((false, Partitions::started(&mut self.partitions, budget, self.level)?.push(key, row)))
    }

    /// Starts a pass over the next spilled partition. Returns false if none is left.
    async fn next_pass(&mut self, cx: &ExecCx<'_>) -> SqlResult<bool> {
        if let Some(partitions) = self.partitions.take() {
            self.stored.extend(partitions.finish().await?.into_iter().filter(|stored| stored.rows() > 0));
        }
        self.seen = KeyIndex::default();
        let next = self.stored.pop();
        let fresh = hash_budget_at(cx, next.as_ref().map_or(0, |stored| stored.level));
        if let Some(stored) = &next {
            self.level = stored.level;
            self.source = Source::Stored(stored.read(self.width, fresh.block_size()));
        }
        self.budget = Some(fresh);
        Ok(next.is_some())
    }
}
