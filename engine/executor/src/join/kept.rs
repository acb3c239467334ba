//! What a join keeps between its runs in a tree that is [rescanned](crate::rescan).
//!
//! If the right rows are the same in each run, their hash table is kept. If only the left rows are, as when a table is joined to the
//! working table of a recursive CTE, they are kept by key, and each run reads only those that can match. Either must fit in memory.

use std::collections::VecDeque;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::rel::JoinKind;
use sextant_planner::{Join, NodeCounter, Plan};
use sextant_tables::yielding;
use sextant_values::SqlResult;

use super::build::{Build, Fit};
use super::rows::{InputRow, join_key};
use super::table::Table;
use super::{JoinNode, Pair, Pass, Side};
use crate::ExecCx;
use crate::dependence::Dependence;
use crate::node::{BATCH, Node};
use crate::rescan::Rescan;
use crate::spill::{LEVELS, Source, hash_budget};

/// The left rows are kept once they have been the same for this many rescans, because hashing them costs about as many scans.
const RESCANS_BEFORE_KEEPING_LEFT: usize = 4;

/// The state of a join that outlives a run.
pub(super) struct Kept {
    pub(super) left: KeptSide,
    pub(super) right: KeptSide,
    /// The number of left rows that have used index lookups while the right rows were the same.
    lookups: usize,
}

/// One input of a join between two runs.
pub(super) struct KeptSide {
    dependence: Dependence,
    node: Option<Node>,
    /// All rows by their keys.
    pub(super) table: Option<Table>,
    /// The number of rescans since the rows may last have changed.
    stable_rescans: usize,
    is_too_large: bool,
}

impl KeptSide {
    fn new(dependence: Dependence) -> KeptSide {
        KeptSide { dependence, node: None, table: None, stable_rescans: 0, is_too_large: false }
    }

    /// Keeps the input's node, unless it is only a placeholder.
    pub(super) fn keep(&mut self, node: Option<&mut Node>) {
        if let Some(node) = node.filter(|node| !matches!(node, Node::One(_) | Node::ReadAhead(_, None))) {
            self.node = Some(node.detach());
        }
    }

    /// Like [`KeptSide::keep`], for an input that has been hashed. If its rows never change, it will not run again.
    pub(super) fn retire(&mut self, node: Option<&mut Node>) {
        self.keep(node.filter(|_| self.dependence != Dependence::Nothing));
    }

    /// Returns the input for the next run, and discards rows that may have changed.
    fn renewed(&mut self, plan: &Plan, how: Rescan<'_>) -> Side {
        self.stable_rescans += 1;
        if !how.preserves(self.dependence) {
            (self.table, self.stable_rescans) = (None, 0);
        }
        Side::Node(Box::new(how.renewed(self.node.take(), plan)))
    }
}

impl Kept {
    fn new((left, right): (&Plan, &Plan), join: &Join) -> Kept {
        let keys = || join.hash_keys.iter();
        Kept {
            left: KeptSide::new(Dependence::of(left).and(keys().map(|(key, ..)| key))),
            right: KeptSide::new(Dependence::of(right).and(keys().map(|(_, key, _)| key))),
            lookups: 0,
        }
    }

    /// Whether this run should find its left rows by the keys of its right rows.
    pub(super) fn looks_up_left_rows(&self, join: &Join) -> bool {
        self.left.stable_rescans >= RESCANS_BEFORE_KEEPING_LEFT
            && !self.left.is_too_large
            && self.right.stable_rescans == 0
            && matches!(join.kind, JoinKind::Inner | JoinKind::Semi)
            && !join.hash_keys.is_empty()
            && join.index_lookup.is_none()
    }

    /// Replaces `left` with those of its rows whose keys are in `right`, in their order.
    pub(super) async fn narrow_left(
        &mut self,
        join: &Join,
        left: &mut Source,
        right: &Table,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        if self.left.table.is_some() {
            cx.count(NodeCounter::HashReuses, 1);
        } else {
            self.left.table = load_left(join, left, cx).await?;
            self.left.is_too_large = self.left.table.is_none();
        }
        let Some(table) = &self.left.table else { return Ok(()) };
        let mut matches = Vec::new();
        for key in right.keys() {
            yielding::yield_if_due_amortized().await;
            matches.extend(std::iter::successors(table.first(key), |n| table.after(*n)));
        }
        matches.sort_unstable();
        let mut batches = VecDeque::new();
        for rows in matches.chunks(BATCH) {
            yielding::yield_if_due_amortized().await;
            let mut batch = RowBatch::new(join.left_width);
            rows.iter().for_each(|n| batch.push(table.row(*n).iter().cloned()));
            batches.push_back(batch);
        }
        self.left.keep(left.node_mut());
        *left = Source::Node(Box::new(Node::ReadAhead(batches, None)));
        Ok(())
    }
}

/// Hashes all left rows. If they do not fit in memory, `left` still returns all that have a key.
async fn load_left(join: &Join, left: &mut Source, cx: &mut ExecCx<'_>) -> SqlResult<Option<Table>> {
    let (mut table, eval, mut key) = (Table::new(hash_budget(cx)), cx.eval_context(), Vec::new());
    while !table.budget.is_full() {
        let Some(mut batch) = left.next(cx).await? else { return Ok(Some(table)) };
        for row in 0..batch.len() {
            yielding::yield_if_due_amortized().await;
            key.clear();
            if join_key(join, InputRow::Left(batch.row(row)), &eval, cx, &mut key).await? {
                table.push(Some(&key[..]), &mut batch, row);
            }
        }
    }
    let rest = left.node_mut().map(|node| Box::new(node.detach()));
    *left = Source::Kept(Box::new(Node::ReadAhead(table.into_batches(), rest)), false);
    Ok(None)
}

impl JoinNode {
    /// Returns to the start, if this is the node for `join`.
    pub(crate) fn rescan(&mut self, plans: (&Plan, &Plan), join: &Arc<Join>, how: Rescan<'_>) -> bool {
        if !Arc::ptr_eq(&self.join, join) {
            return false;
        }
        self.kept.get_or_insert_with(|| Box::new(Kept::new(plans, join)));
        self.retire_inputs();
        self.retire_lookups();
        self.retire_pass();
        self.pass = None;
        let Some(kept) = &mut self.kept else { return false };
        let (left, right) = (kept.left.renewed(plans.0, how), kept.right.renewed(plans.1, how));
        if kept.right.stable_rescans == 0 {
            kept.lookups = 0;
        }
        self.later.push(Pair { left, right, level: super::first_level(join) });
        self.is_decided = join.index_lookup.is_none() || kept.right.table.is_some();
        self.first_lookups = 0;
        true
    }

    /// Whether the next run needs nothing but the row executor, because it uses kept rows.
    pub(super) fn uses_kept_rows(&self) -> bool {
        self.kept
            .as_ref()
            .is_some_and(|kept| kept.right.table.is_some() || kept.looks_up_left_rows(&self.join))
    }

    /// Ends the use of the inputs that have not been joined by hashing.
    pub(super) fn retire_inputs(&mut self) {
        if let (Some(kept), [Pair { left: Side::Node(left), right: Side::Node(right), .. }]) =
            (&mut self.kept, &mut self.later[..])
        {
            kept.left.keep(Some(&mut **left));
            kept.right.keep(Some(&mut **right));
        }
        self.later.clear();
    }

    /// Ends the current index lookups, and keeps their nodes for the next.
    pub(super) fn retire_lookups(&mut self) {
        let Some(lookups) = self.lookups.take() else { return };
        let (mut left, tree, runs) = lookups.into_parts();
        self.lookup_tree = tree;
        if let Some(kept) = &mut self.kept {
            kept.left.keep(Some(&mut left));
            kept.lookups += runs;
        }
    }

    /// Keeps the left input and the hash table of a pass that has all right rows.
    pub(super) fn retire_pass(&mut self) {
        if let Some(kept) = &mut self.kept
            && let Some(Pass::Probe(probe)) =
                self.pass.take_if(|pass| matches!(pass, Pass::Probe(probe) if probe.has_all_right_rows))
        {
            let (mut left, table) = probe.into_parts();
            kept.left.keep(left.node_mut());
            kept.right.table = Some(table).filter(|_| kept.right.dependence <= Dependence::OuterValues);
        }
    }

    /// Hashes the right rows for this and all later runs, once the lookups of the earlier ones have cost as much.
    pub(super) async fn hash_after_many_lookups(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let (Some(kept), Some(lookup), [Pair { right: Side::Node(right), .. }]) =
            (&mut self.kept, &self.join.index_lookup, &mut self.later[..])
        else {
            return Ok(());
        };
        if lookup.always_uses_lookup || kept.right.is_too_large || kept.lookups <= lookup.break_even_rows {
            return Ok(());
        }
        // At the last level, the build stops when memory is full.
        let mut build = Build::new(self.join.clone(), hash_budget(cx), LEVELS);
        let mut rows = right.detach();
        while let Some(batch) = rows.next_boxed(cx).await? {
            if build.take(batch, cx).await? == Fit::No {
                // The rows stay available, in case this run has too many left rows for lookups.
                kept.right.is_too_large = true;
                **right = Node::ReadAhead(build.into_batches(), Some(Box::new(rows)));
                return Ok(());
            }
        }
        cx.count(NodeCounter::HashBuilds, 1);
        kept.right.table = Some(build.finish().await?.0);
        self.is_decided = true;
        Ok(())
    }
}
