//! Runs a tree of nodes again: the right side of a LATERAL join or of index lookups, a correlated subquery, or the recursive term of a
//! CTE. The nodes return to their start, and joins keep the hash tables whose rows cannot have changed.
//!
//! A node that runs once frees its input after the last row, and a running node may replace its input. A rescan therefore walks the plan
//! beside the tree, and builds whatever no longer matches. From its first rescan on, a node keeps its input.

use std::sync::Arc;

use sextant_planner::{Instrumentation, Plan};

use crate::dependence::Dependence;
use crate::node::{Node, repeats_select_list};

/// The circumstances of a rescan.
#[derive(Clone, Copy)]
pub(crate) struct Rescan<'w> {
    pub(crate) watch: Option<&'w Instrumentation>,
    /// Whether the outer values may differ from those of the previous run. Working tables always may.
    pub(crate) has_new_outer_values: bool,
}

impl Rescan<'_> {
    /// Whether rows with this dependence are the same as in the previous run.
    pub(crate) fn preserves(self, dependence: Dependence) -> bool {
        dependence == Dependence::Nothing
            || dependence == Dependence::OuterValues && !self.has_new_outer_values
    }

    /// Returns the node for the next run of `plan`, which is `old` as far as that can be reused.
    pub(crate) fn renewed(self, old: Option<Node>, plan: &Plan) -> Node {
        let mut node = old.unwrap_or(Node::One(true));
        node.rescan(plan, self);
        node
    }
}

/// The tree of a plan that runs several times.
#[derive(Default)]
pub(crate) struct RepeatedTree {
    node: Option<Node>,
    /// Whether the tree can be rescanned, once that has been needed. The nodes of a plan with ordered effects are set up
    /// for each other when they are built.
    is_reusable: Option<bool>,
}

impl RepeatedTree {
    /// Starts the next run, and returns the root. The caller must repeat its hints.
    pub(crate) fn start(&mut self, plan: &Plan, how: Rescan<'_>) -> &mut Node {
        if self.node.is_some() && !*self.is_reusable.get_or_insert_with(|| !plan.has_ordered_effects()) {
            self.node = None;
        }
        if let Some(node) = &mut self.node {
            node.rescan(plan, how);
        }
        self.node.get_or_insert_with(|| Node::instrumented(plan, how.watch))
    }

    /// Returns the root of the current run.
    pub(crate) fn running(&mut self) -> Option<&mut Node> {
        self.node.as_mut()
    }

    /// Prepares for many runs, so that even the first keeps its hash tables.
    pub(crate) fn expect_rescans(&mut self, plan: &Plan, watch: Option<&Instrumentation>) {
        self.node.get_or_insert_with(|| Node::instrumented(plan, watch));
    }
}

impl Node {
    /// Moves the node out of its place.
    pub(crate) fn detach(&mut self) -> Node {
        std::mem::replace(self, Node::One(true))
    }

    /// Returns the node, which was built for `plan`, to its start.
    pub(crate) fn rescan(&mut self, plan: &Plan, how: Rescan<'_>) {
        while let Node::ReadAhead(_, Some(rest)) | Node::Spent(rest) = self {
            *self = rest.detach();
        }
        let is_reset = match (&mut *self, plan) {
            (node, Plan::Project(input, exprs)) if repeats_select_list(input, exprs) => {
                return node.rescan(input, how);
            }
            (Node::Instrumented(watched), _) => watched.restart().reset(plan, how),
            // A projection is the only node that is never wrapped.
            (node, _) => (how.watch.is_none() || matches!(plan, Plan::Project(..))) && node.reset(plan, how),
        };
        if !is_reset {
            *self = Node::instrumented(plan, how.watch);
        }
    }

    /// Returns false if the node is not that of `plan`, or cannot be reset.
    fn reset(&mut self, plan: &Plan, how: Rescan<'_>) -> bool {
        match (self, plan) {
            (Node::One(is_done), Plan::One) => *is_done = false,
            (Node::Scan(scanner), Plan::Scan(scan)) if std::ptr::eq(scanner.scan(), &**scan) => {
                scanner.rescan()
            }
            (Node::Values { rows, at, .. }, Plan::Values(planned, _)) if Arc::ptr_eq(rows, planned) => {
                *at = 0
            }
            (Node::Functions(node), Plan::Functions(items, _)) => return node.rescan(items),
            (Node::WorkTableScan(node), Plan::WorkTableScan(table)) => return node.rescan(table),
            (Node::CteScan(node), Plan::CteScan(_, args)) => return node.rescan(args),
            (Node::Filter(node, own), Plan::Filter(input, filter)) if Arc::ptr_eq(own, filter) => {
                match &mut **node {
                    Node::RowAtATime(node, rows) => {
                        rows.clear();
                        node.rescan(input, how);
                    }
                    node => node.rescan(input, how),
                }
            }
            (Node::OneTimeFilter(node, own), Plan::Filter(input, filter))
                if filter.is_one_time_condition() =>
            {
                *own = Some(filter.clone());
                node.rescan(input, how);
            }
            (Node::DistinctOn(node, own, last), Plan::DistinctOn(input, keys)) if Arc::ptr_eq(own, keys) => {
                *last = None;
                node.rescan(input, how);
            }
            // A `ProjectSet` is set up by the projection above it.
            (Node::Project(_), Plan::Project(input, _)) if matches!(**input, Plan::ProjectSet(..)) => {
                return false;
            }
            (Node::Project(node), Plan::Project(input, exprs)) => return node.rescan(input, exprs, how),
            (Node::Join(node), Plan::Join(left, right, join)) => {
                return node.rescan((&**left, &**right), join, how);
            }
            (Node::Apply(node), Plan::Apply(left, _, apply)) => return node.rescan(left, apply, how),
            (Node::Recursive(node), Plan::Recursive(base, _, of)) => return node.rescan(base, of, how),
            (Node::Aggregate(node), Plan::Aggregate(input, of)) => return node.rescan(input, of, how),
            (Node::Distinct(node), Plan::Distinct(input, types)) => node.rescan(input, types, how),
            (Node::Sort(node), Plan::Sort(input, keys)) => node.rescan(input, keys, how),
            (Node::Window(node), Plan::Window(input, group)) => node.rescan(input, group, how),
            (Node::Limit(node), Plan::Limit(input, limit, offset)) => {
                node.rescan(input, (limit.clone(), offset.clone()), how);
            }
            _ => return false,
        }
        true
    }
}
