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
//! | `kept` | the state that outlives a run, if the join is rescanned |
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
mod kept;
mod key_filter;
mod probe;
mod rows;
mod table;

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::JoinKind;
use sextant_planner::{IndexLookupJoin, Instrumentation, Join, LookupTarget, NodeCounter};
use sextant_session::session::fast_paths::FastPath;
use sextant_values::SqlResult;

use self::blocks::BlockNestedLoop;
use self::build::{Build, Fit};
use self::kept::Kept;
use self::probe::Probe;
use self::table::Table;
use super::ExecCx;
use super::apply::ApplyNode;
use super::node::Node;
use super::scan::FIRST_ROWS;
use super::spill::{LEVELS, Source, SpilledRun, budget, hash_budget_at, row_size};
use crate::rescan::RepeatedTree;
use crate::vectorized::{run_ahead, tree};

/// The left rows that an adaptive join may always buffer while it chooses between index lookups and a hash join.
const ALWAYS_BUFFERED: usize = 10_000;

/// After this many right rows, a join tests whether it has any left row. A smaller right side, which may be empty, is read first.
const ROWS_BEFORE_LEFT_TEST: usize = 1000;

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
    /// The nodes of the right side that earlier lookups have used.
    lookup_tree: RepeatedTree,
    /// The state that outlives a run, from the first rescan on.
    kept: Option<Box<Kept>>,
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
        let level = first_level(&join);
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
            lookup_tree: RepeatedTree::default(),
            kept: None,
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
    fn lookups_for(&mut self, left: Node, lookup: &IndexLookupJoin) -> Box<ApplyNode> {
        let mut lookups =
            ApplyNode::new(left, lookup.right_plan.clone(), lookup.apply.clone(), self.watch.as_ref())
                .with_tree(std::mem::take(&mut self.lookup_tree));
        if self.is_on_demand {
            lookups.hint_row_count(self.first_rows);
        }
        Box::new(lookups)
    }

    /// Returns the join and its two inputs, or `None` if execution has started.
    pub(super) fn unstarted_inputs(&self) -> Option<(&Arc<Join>, &Node, &Node)> {
        match &self.later[..] {
            [Pair { left: Side::Node(left), right: Side::Node(right), .. }]
                if self.pass.is_none() && self.lookups.is_none() && !self.uses_kept_rows() =>
            {
                Some((&self.join, left, right))
            }
            _ => None,
        }
    }

    /// Whether the join has been rescanned, and so keeps what it can for its next run.
    pub(super) fn is_rescanned(&self) -> bool {
        self.kept.is_some()
    }

    /// Returns mutable references to the two inputs, or `None` if execution has started.
    pub(super) fn sides_mut(&mut self) -> Option<(&mut Node, &mut Node)> {
        match &mut self.later[..] {
            [Pair { left: Side::Node(left), right: Side::Node(right), .. }] => Some((left, right)),
            _ => None,
        }
    }

    /// Chooses between index lookups and a hash join by buffering left rows until they end or exceed the threshold. If memory is
    /// full before that, the rows do lookups until they reach the threshold.
    async fn decide(&mut self, lookup: &IndexLookupJoin, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        self.is_decided = true;
        let Some(Pair { left: Side::Node(left), .. }) = self.later.first_mut() else { return Ok(()) };
        if lookup.always_uses_lookup {
            let left = std::mem::replace(&mut **left, Node::One(true));
            self.lookups = Some(self.lookups_for(left, lookup));
            self.retire_inputs();
            return Ok(());
        }
        let few = lookup_threshold(lookup).await?;
        if self.is_on_demand && !matches!(lookup.target, LookupTarget::Catalog { .. }) {
            self.first_lookups = few.min(lookup.break_even_rows) + 1;
            return Ok(());
        }
        let (mut first, mut count, mut bytes) = (VecDeque::new(), 0, 0);
        while count <= few {
            if bytes > 0 && bytes >= hash_budget_at(cx, 0).limit() {
                self.first_lookups = few.saturating_add(1);
                break;
            }
            let Some(batch) = left.next_boxed(cx).await? else {
                self.lookups = Some(self.lookups_for(Node::ReadAhead(first, None), lookup));
                self.retire_inputs();
                return Ok(());
            };
            count += batch.len();
            if count > ALWAYS_BUFFERED {
                bytes += batch.rows().map(row_size).sum::<usize>();
            }
            first.push_back(batch);
        }
        let rest = std::mem::replace(&mut **left, Node::One(true));
        **left = Node::ReadAhead(first, Some(Box::new(rest)));
        Ok(())
    }

    /// Starts the lookups for the next batch of left rows, unless it is too large.
    async fn look_up_next_batch(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (allowed, join) = (std::mem::take(&mut self.first_lookups), self.join.clone());
        let (Some(lookup), Some(Pair { left: Side::Node(left), .. })) =
            (&join.index_lookup, self.later.first_mut())
        else {
            return Ok(());
        };
        let Some(batch) = left.next_boxed(cx).await? else {
            self.retire_inputs();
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
        if !self.is_decided && self.kept.is_some() {
            Box::pin(self.hash_after_many_lookups(cx)).await?;
        }
        if !self.is_decided {
            let join = self.join.clone();
            if let Some(lookup) = &join.index_lookup {
                Box::pin(self.decide(lookup, cx)).await?;
            }
        }
        while self.lookups.is_some() || self.first_lookups > 0 {
            if let Some(lookups) = &mut self.lookups {
                cx.count(NodeCounter::Lookups, 1);
                if let Some(batch) = Box::pin(lookups.next(cx)).await? {
                    return Ok(Some(batch));
                }
            }
            self.retire_lookups();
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
            self.retire_pass();
            if let Some(Pass::Probe(probe)) = self.pass.take() {
                self.later.extend(Box::pin(probe.finish()).await?);
            }
            let Some(pair) = self.later.pop() else { return Ok(None) };
            self.pass = Some(Box::pin(self.begin(pair, cx)).await?);
        }
    }

    /// Reads the right input and, depending on its size, starts a hash probe or a block nested loop.
    async fn begin(&mut self, mut pair: Pair, cx: &mut ExecCx<'_>) -> SqlResult<Pass> {
        let join = self.join.clone();
        let budget = if join.hash_keys.is_empty() { budget(cx) } else { hash_budget_at(cx, pair.level) };
        let (block, is_first) = (budget.block_size(), matches!(pair.right, Side::Node(_)));
        let mut left = pair.left.source(join.left_width, block);
        let mut right = pair.right.source(join.right_width, block);
        if let Some(kept) = self.kept.as_mut().filter(|_| is_first) {
            (left, right) = (left.kept(), right.kept());
            if let Some(table) = kept.right.table.take() {
                cx.count(NodeCounter::HashReuses, 1);
                kept.right.keep(right.node_mut());
                return self.probe_whole_table(left, table, cx).await;
            }
        }
        cx.count(NodeCounter::HashBuilds, 1);
        if let Some(node) = right.node_mut()
            && (tree::has_join(node) || tree::is_sequential(node, cx))
        {
            run_ahead(node, cx).await?;
        }
        let (mut build, mut fit) = (Build::new(join.clone(), budget, pair.level), Fit::Yes);
        let may_end_early = is_first
            && self.kept.is_none()
            && join.kind != JoinKind::Full
            && cx.ctx.allows_fast_path(FastPath::EmptySide);
        let mut rows_before_test = may_end_early.then_some(ROWS_BEFORE_LEFT_TEST);
        while fit == Fit::Yes
            && let Some(batch) = right.next(cx).await?
        {
            rows_before_test = rows_before_test.map(|rows| rows.saturating_sub(batch.len()));
            if rows_before_test.take_if(|rows| *rows == 0).is_some() && !has_rows(&mut left, cx).await? {
                FastPath::EmptySide.count_use();
                break;
            }
            fit = build.take(batch, cx).await?;
        }
        if fit == Fit::No {
            let (stored, budget) = match pair.right {
                Side::Stored(stored) => (stored, build.into_budget()),
                Side::Node(_) => build.store(right, cx).await?,
            };
            return Ok(Pass::Blocks(Box::new(BlockNestedLoop::new(join, left, stored, budget))));
        }
        if let Some(kept) = &mut self.kept {
            kept.right.retire(right.node_mut());
        }
        match build.finish().await? {
            (table, None) if is_first => self.probe_whole_table(left, table, cx).await,
            (table, divided) => Ok(Pass::Probe(Box::new(Probe::new(join, left, table, divided)))),
        }
    }

    /// Starts the probe of a hash table that holds all right rows.
    async fn probe_whole_table(
        &mut self,
        mut left: Source,
        table: Table,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Pass> {
        if table.len() == 0 && matches!(self.join.kind, JoinKind::Inner | JoinKind::Semi) {
            // No left row can match, so their keys are not evaluated.
            left.close();
        } else if let Some(kept) = &mut self.kept
            && !self.is_on_demand
            && kept.looks_up_left_rows(&self.join)
        {
            Box::pin(kept.narrow_left(&self.join, &mut left, &table, cx)).await?;
        }
        let mut probe = Box::new(Probe::new(self.join.clone(), left, table, None));
        probe.has_all_right_rows = true;
        Ok(Pass::Probe(probe))
    }
}

/// Whether an input has rows. It keeps those that the test has read.
async fn has_rows(input: &mut Source, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
    let Some(first) = input.next(cx).await? else { return Ok(false) };
    if let Some(node) = input.node_mut() {
        let rest = std::mem::replace(node, Node::One(true));
        *node = Node::ReadAhead([first].into(), Some(Box::new(rest)));
    }
    Ok(true)
}

/// Returns the partitioning level of a join's inputs. A join without keys cannot be partitioned, so it starts at the last.
fn first_level(join: &Join) -> u32 {
    if join.hash_keys.is_empty() { LEVELS } else { 0 }
}

/// Returns the largest number of left rows for which index lookups are preferred to a hash join.
pub(super) async fn lookup_threshold(lookup: &IndexLookupJoin) -> SqlResult<usize> {
    let row_ids = match &lookup.target {
        LookupTarget::Table(table) => table.store.row_count_upper_bound().await?,
        LookupTarget::Query | LookupTarget::Catalog { .. } => 0,
    };
    Ok(lookup.max_left_rows(row_ids))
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
