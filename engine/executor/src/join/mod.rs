//! Joins. The right rows are held in memory by their keys, and the left rows look for theirs as they come; so it stays as long as
//! the right rows fit what the operator may hold. A join without keys is one whose rows all have the same, empty key.
//!
//! When they do not fit, both sides are written to partitions by the hash of their keys, and each pair of partitions is joined
//! like the whole, with another hash. Some partitions stay in memory, fewer and fewer as right rows come. What another hash
//! cannot divide, because it has one key only, is joined in blocks: as many left rows as fit are held, and all right rows pass
//! by from disk, once for each block.
//!
//! | module | idea |
//! | --- | --- |
//! | `rows` | keys of input rows, and output rows |
//! | `table` | rows in memory by key |
//! | `build` | right rows on their way into memory, or to partitions |
//! | `on_disk` | keys of those that went to disk |
//! | `probe` | left rows looking for theirs |
//! | `blocks` | right rows passing by blocks of left rows |
//!
//! Where an index leads to the right rows and left rows are few, each looks up its own instead ([`Lookup`]).
//!
//! A full join marks the right rows that were found, and gives the others when all left rows have looked. Semi and anti joins give left
//! rows alone.
//!
//! What must hold: a left row that finds nothing comes out of a left join once. In `probe` a row sees all right rows of its key
//! in one pass, for equal keys share a partition; in `blocks` the mark of having found one lives as long as the row's block.

mod blocks;
mod build;
mod on_disk;
mod probe;
mod rows;
mod table;

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_query::plan::{Join, Lookup, Watch};
use sextant_values::SqlResult;

use self::blocks::Blocks;
use self::build::{Build, Fit};
use self::probe::Probe;
use super::Cx;
use super::apply::ApplyNode;
use super::node::Node;
use super::scan::ROWS_PER_LOOKUP;
use super::spill::{LEVELS, Source, Stored, budget, hash_budget_at};

/// So many left rows at most are held to see whether they are few.
const FEW_MAX: usize = 10_000;

/// A join being run.
pub struct JoinNode {
    join: Arc<Join>,
    pass: Option<Pass>,
    /// What is to be joined after the pass at hand.
    later: Vec<Pair>,
    watch: Option<Watch>,
    /// Whether it is known how the right rows are found; and what looks them up, if that is the way.
    is_decided: bool,
    lookups: Option<Box<ApplyNode>>,
}

/// Rows of both sides that have to be joined.
struct Pair {
    left: Side,
    right: Side,
    /// How often they have been partitioned.
    level: u32,
}

enum Side {
    Node(Box<Node>),
    Stored(Stored),
}

enum Pass {
    Probe(Box<Probe>),
    Blocks(Box<Blocks>),
}

impl JoinNode {
    pub(super) fn new(left: Node, right: Node, join: Arc<Join>, watch: Option<&Watch>) -> JoinNode {
        // The empty key cannot be divided.
        let level = if join.keys.is_empty() { LEVELS } else { 0 };
        let (left, right) = (Side::Node(Box::new(left)), Side::Node(Box::new(right)));
        let later = vec![Pair { left, right, level }];
        let is_decided = join.lookup.is_none();
        JoinNode { join, pass: None, later, watch: watch.cloned(), is_decided, lookups: None }
    }

    /// The join and its sides, before it has begun.
    pub(super) fn fresh(&self) -> Option<(&Arc<Join>, &Node, &Node)> {
        match &self.later[..] {
            [Pair { left: Side::Node(left), right: Side::Node(right), .. }]
                if self.pass.is_none() && self.lookups.is_none() =>
            {
                Some((&self.join, left, right))
            }
            _ => None,
        }
    }

    /// Its sides under the same condition.
    pub(super) fn sides_mut(&mut self) -> Option<(&mut Node, &mut Node)> {
        match &mut self.later[..] {
            [Pair { left: Side::Node(left), right: Side::Node(right), .. }] => Some((left, right)),
            _ => None,
        }
    }

    /// Reads left rows until it is known whether they are few.
    async fn decide(&mut self, lookup: &Lookup, cx: &mut Cx<'_>) -> SqlResult<()> {
        self.is_decided = true;
        let Some(Pair { left: Side::Node(left), .. }) = self.later.first_mut() else { return Ok(()) };
        let look_up = |left: Node| {
            let (right, apply) = (lookup.right.clone(), lookup.apply.clone());
            Some(Box::new(ApplyNode::new(left, right, apply, self.watch.as_ref())))
        };
        if lookup.always {
            self.lookups = look_up(std::mem::replace(&mut **left, Node::One(true)));
            self.later.clear();
            return Ok(());
        }
        let few = few(lookup).await?;
        let (mut first, mut count) = (VecDeque::new(), 0);
        while count <= few {
            let Some(batch) = left.next_boxed(cx).await? else {
                self.lookups = look_up(Node::Ahead(first, None));
                self.later.clear();
                return Ok(());
            };
            count += batch.len();
            first.push_back(batch);
        }
        let rest = std::mem::replace(&mut **left, Node::One(true));
        **left = Node::Ahead(first, Some(Box::new(rest)));
        Ok(())
    }

    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> SqlResult<Option<RowBatch>> {
        if !self.is_decided {
            let join = self.join.clone();
            if let Some(lookup) = &join.lookup {
                Box::pin(self.decide(lookup, cx)).await?;
            }
        }
        if let Some(lookups) = &mut self.lookups {
            return lookups.next(cx).await;
        }
        loop {
            if let Some(pass) = &mut self.pass {
                let batch = match pass {
                    Pass::Probe(probe) => probe.next(cx).await?,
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

/// So many left rows are few: each looks up its own.
pub(super) async fn few(lookup: &Lookup) -> SqlResult<usize> {
    let rows = lookup.table.store.rows_at_most().await?;
    Ok(usize::try_from(rows / ROWS_PER_LOOKUP).map_or(FEW_MAX, |few| few.min(FEW_MAX)))
}

/// Reads the right side; how the pair is joined depends on how much that is.
async fn begin(join: &Arc<Join>, mut pair: Pair, cx: &mut Cx<'_>) -> SqlResult<Pass> {
    let budget = if join.keys.is_empty() { budget(cx) } else { hash_budget_at(cx, pair.level) };
    let block = budget.block();
    let mut build = Build::new(join.clone(), budget, pair.level);
    let mut right = pair.right.source(join.right_width, block);
    let mut fit = Fit::Yes;
    while fit == Fit::Yes
        && let Some(batch) = right.next(cx).await?
    {
        fit = build.take(batch, cx).await?;
    }
    let left = pair.left.source(join.left_width, block);
    if fit == Fit::Yes {
        let (table, divided) = build.finish().await?;
        return Ok(Pass::Probe(Box::new(Probe::new(join.clone(), left, table, divided))));
    }
    let (stored, budget) = match pair.right {
        Side::Stored(stored) => (stored, build.into_budget()),
        Side::Node(_) => build.store(right, cx).await?,
    };
    Ok(Pass::Blocks(Box::new(Blocks::new(join.clone(), left, stored, budget))))
}

impl Side {
    /// Its rows; those of a node once, those that were written as often as they are asked for.
    fn source(&mut self, width: usize, block: usize) -> Source {
        match self {
            Side::Node(node) => Source::Node(std::mem::replace(node, Box::new(Node::One(true)))),
            Side::Stored(stored) => Source::Stored(stored.read(width, block)),
        }
    }
}
