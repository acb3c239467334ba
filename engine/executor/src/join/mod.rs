//! Hybrid hash join. The right rows are loaded into a hash table, which the left rows probe as they arrive. A join without keys
//! treats all rows as having the same empty key.
//!
//! If the right rows exceed the memory budget, both sides spill to partitions by the hash of their keys, and each pair of
//! partitions is joined recursively with a different hash. Some partitions stay in memory; their number shrinks as more right rows
//! arrive. A partition that no hash can split, because it has a single key, uses a block nested loop: each block holds as many
//! left rows as fit, and the right rows are read from disk once per block.
//!
//! | module | purpose |
//! | --- | --- |
//! | `rows` | keys of input rows, and output rows |
//! | `table` | the in-memory hash table |
//! | `build` | loading right rows into the hash table or into partitions |
//! | `key_filter` | a Bloom filter over the keys of spilled right rows |
//! | `probe` | probing the hash table with left rows |
//! | `blocks` | the block nested loop join |
//!
//! If the right side has a suitable index and the left side has few rows, each left row does an index lookup instead ([`IndexLookupJoin`]).
//! If the consumer may stop early, the first left rows do so in any case, and the hash table is built only for the rest.
//!
//! A full join marks the matched right rows and returns the others after the last left row. Semi and anti joins return only left
//! columns.
//!
//! Invariant: a left join returns each unmatched left row exactly once. In `probe`, a row sees all right rows with its key in one
//! pass, because equal keys share a partition. In `blocks`, a row's match flag lives as long as its block.

mod blocks;
mod build;
mod key_filter;
mod probe;
mod rows;
mod table;

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::JoinKind;
use sextant_planner::{IndexLookupJoin, Instrumentation, Join, LookupTarget};
use sextant_values::SqlResult;

use self::blocks::BlockNestedLoop;
use self::build::{Build, Fit};
use self::probe::Probe;
use super::ExecCx;
use super::apply::ApplyNode;
use super::node::Node;
use super::scan::{FIRST_ROWS, ROWS_PER_LOOKUP};
use super::spill::{LEVELS, Source, SpilledRun, budget, hash_budget_at};

/// The maximum number of left rows that an adaptive join buffers while it chooses between index lookups and a hash join.
const LOOKUP_ROWS_MAX: usize = 10_000;

/// The executor node for a join.
pub struct JoinNode {
    join: Arc<Join>,
    pass: Option<Pass>,
    /// The pairs of inputs that remain to be joined after the current pass.
    later: Vec<Pair>,
    watch: Option<Instrumentation>,
    /// Whether the choice between hash join and index lookups has been made.
    is_decided: bool,
    /// The node that performs the index lookups, if they were chosen.
    lookups: Option<Box<ApplyNode>>,
    /// The number of further left rows that do lookups before the hash join takes over.
    first_lookups: usize,
    /// The number of rows that a consumer that stops early probably needs.
    first_rows: usize,
    /// Whether the consumer may stop early.
    is_on_demand: bool,
}

/// A left input and a right input that must be joined with each other.
struct Pair {
    left: Side,
    right: Side,
    /// The number of times that these rows have been partitioned.
    level: u32,
}

enum Side {
    Node(Box<Node>),
    Stored(SpilledRun),
}

enum Pass {
    Probe(Box<Probe>),
    Blocks(Box<BlockNestedLoop>),
}

impl JoinNode {
    pub(super) fn new(left: Node, right: Node, join: Arc<Join>, watch: Option<&Instrumentation>) -> JoinNode {
        // A join without keys cannot be partitioned, so it starts at the maximum partitioning depth.
        let level = if join.hash_keys.is_empty() { LEVELS } else { 0 };
        let (left, right) = (Side::Node(Box::new(left)), Side::Node(Box::new(right)));
        let later = vec![Pair { left, right, level }];
        let is_decided = join.index_lookup.is_none();
        JoinNode {
            join,
            pass: None,
            later,
            watch: watch.cloned(),
            is_decided,
            lookups: None,
            first_lookups: 0,
            first_rows: FIRST_ROWS,
            is_on_demand: false,
        }
    }

    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        self.is_on_demand = true;
        if let Some((left, _)) = self.sides_mut() {
            left.hint_early_stop(false);
        }
    }

    pub(super) fn hint_row_count(&mut self, count: usize) {
        self.first_rows = count;
        if self.join.index_lookup.is_some()
            && let Some((left, _)) = self.sides_mut()
        {
            left.hint_row_count(count);
        }
    }

    /// Returns the node that looks up the matches of the rows of `left`.
    fn lookups_for(&self, left: Node, lookup: &IndexLookupJoin) -> Box<ApplyNode> {
        let mut lookups =
            ApplyNode::new(left, lookup.right_plan.clone(), lookup.apply.clone(), self.watch.as_ref());
        if self.is_on_demand {
            lookups.hint_row_count(self.first_rows);
        }
        Box::new(lookups)
    }

    /// Returns the join and its two inputs, or `None` if execution has started.
    pub(super) fn unstarted_inputs(&self) -> Option<(&Arc<Join>, &Node, &Node)> {
        match &self.later[..] {
            [Pair { left: Side::Node(left), right: Side::Node(right), .. }]
                if self.pass.is_none() && self.lookups.is_none() =>
            {
                Some((&self.join, left, right))
            }
            _ => None,
        }
    }

    /// Returns mutable references to the two inputs, or `None` if execution has started.
    pub(super) fn sides_mut(&mut self) -> Option<(&mut Node, &mut Node)> {
        match &mut self.later[..] {
            [Pair { left: Side::Node(left), right: Side::Node(right), .. }] => Some((left, right)),
            _ => None,
        }
    }

    /// Chooses between index lookups and a hash join by buffering left rows until they end or exceed the threshold.
    async fn decide(&mut self, lookup: &IndexLookupJoin, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        self.is_decided = true;
        let Some(Pair { left: Side::Node(left), .. }) = self.later.first_mut() else { return Ok(()) };
        if lookup.always_uses_lookup {
            let left = std::mem::replace(&mut **left, Node::One(true));
            self.lookups = Some(self.lookups_for(left, lookup));
            self.later.clear();
            return Ok(());
        }
        let few = lookup_threshold(lookup).await?;
        if self.is_on_demand && !matches!(lookup.target, LookupTarget::Catalog { .. }) {
            self.first_lookups = few.min(lookup.break_even_rows) + 1;
            return Ok(());
        }
        let (mut first, mut count) = (VecDeque::new(), 0);
        while count <= few {
            let Some(batch) = left.next_boxed(cx).await? else {
                self.lookups = Some(self.lookups_for(Node::ReadAhead(first, None), lookup));
                self.later.clear();
                return Ok(());
            };
            count += batch.len();
            first.push_back(batch);
        }
        let rest = std::mem::replace(&mut **left, Node::One(true));
        **left = Node::ReadAhead(first, Some(Box::new(rest)));
        Ok(())
    }

    /// Starts the lookups for the next batch of left rows, unless it is too large.
    async fn look_up_next_batch(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let allowed = std::mem::take(&mut self.first_lookups);
        let (Some(lookup), Some(Pair { left: Side::Node(left), .. })) =
            (&self.join.index_lookup, self.later.first_mut())
        else {
            return Ok(());
        };
        let Some(batch) = left.next_boxed(cx).await? else {
            self.later.clear();
            return Ok(());
        };
        if batch.len() >= allowed {
            let rest = std::mem::replace(&mut **left, Node::One(true));
            **left = Node::ReadAhead([batch].into(), Some(Box::new(rest)));
            return Ok(());
        }
        self.first_lookups = allowed - batch.len();
        self.lookups = Some(self.lookups_for(Node::ReadAhead([batch].into(), None), lookup));
        Ok(())
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        if !self.is_decided {
            let join = self.join.clone();
            if let Some(lookup) = &join.index_lookup {
                Box::pin(self.decide(lookup, cx)).await?;
            }
        }
        while self.lookups.is_some() || self.first_lookups > 0 {
            if let Some(lookups) = &mut self.lookups
                && let Some(batch) = lookups.next(cx).await?
            {
                return Ok(Some(batch));
            }
            self.lookups = None;
            if self.first_lookups > 0 {
                self.look_up_next_batch(cx).await?;
            }
        }
        loop {
            if let Some(pass) = &mut self.pass {
                let batch = match pass {
                    Pass::Probe(probe) => probe.next(cx, self.is_on_demand).await?,
                    Pass::Blocks(blocks) => Box::pin(blocks.next(cx)).await?,
                };
                if batch.is_some() {
                    return Ok(batch);
                }
            }
            if let Some(Pass::Probe(probe)) = self.pass.take() {
                self.later.extend(Box::pin(probe.finish()).await?);
            }
            let Some(pair) = self.later.pop() else { return Ok(None) };
            self.pass = Some(Box::pin(begin(&self.join, pair, cx)).await?);
        }
    }
}

/// Returns the largest number of left rows for which index lookups are preferred to a hash join.
pub(super) async fn lookup_threshold(lookup: &IndexLookupJoin) -> SqlResult<usize> {
    let rows = match &lookup.target {
        LookupTarget::Table(table) => table.store.row_count_upper_bound().await?,
        LookupTarget::Query => return Ok(LOOKUP_ROWS_MAX.min(lookup.break_even_rows)),
        LookupTarget::Catalog { max_rows, .. } => return Ok(LOOKUP_ROWS_MAX.min(*max_rows)),
    };
    Ok(usize::try_from(rows / ROWS_PER_LOOKUP).map_or(LOOKUP_ROWS_MAX, |few| few.min(LOOKUP_ROWS_MAX)))
}

/// Reads the right input and, depending on its size, starts a hash probe or a block nested loop.
async fn begin(join: &Arc<Join>, mut pair: Pair, cx: &mut ExecCx<'_>) -> SqlResult<Pass> {
    let budget = if join.hash_keys.is_empty() { budget(cx) } else { hash_budget_at(cx, pair.level) };
    let block = budget.block_size();
    let mut build = Build::new(join.clone(), budget, pair.level);
    let mut right = pair.right.source(join.right_width, block);
    let mut fit = Fit::Yes;
    while fit == Fit::Yes
        && let Some(batch) = right.next(cx).await?
    {
        fit = build.take(batch, cx).await?;
    }
    let mut left = pair.left.source(join.left_width, block);
    if fit == Fit::Yes {
        let (table, divided) = build.finish().await?;
        // No left row can match, so their keys are not evaluated.
        if table.len() == 0 && divided.is_none() && matches!(join.kind, JoinKind::Inner | JoinKind::Semi) {
            left = Source::Node(Box::new(Node::One(true)));
        }
        return Ok(Pass::Probe(Box::new(Probe::new(join.clone(), left, table, divided))));
    }
    let (stored, budget) = match pair.right {
        Side::Stored(stored) => (stored, build.into_budget()),
        Side::Node(_) => build.store(right, cx).await?,
    };
    Ok(Pass::Blocks(Box::new(BlockNestedLoop::new(join.clone(), left, stored, budget))))
}

impl Side {
    /// Returns a reader of this side's rows. A plan node can be read once, and spilled rows any number of times.
    fn source(&mut self, width: usize, block: usize) -> Source {
        match self {
            Side::Node(node) => Source::Node(std::mem::replace(node, Box::new(Node::One(true)))),
            Side::Stored(stored) => Source::Stored(stored.read(width, block)),
        }
    }
}
